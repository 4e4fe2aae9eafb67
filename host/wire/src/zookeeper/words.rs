//! The four-letter words. A client sends one in place of the size of its first frame, and gets a text.

use trial_model::zookeeper::ServerStatus;

/// The version whose protocol is spoken. Clients read it to learn what a server can do.
const VERSION: &str = "3.8.4-trial";
const NOT_SERVING: &str = "This ZooKeeper instance is not currently serving requests\n";

/// A four-letter word.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Word([u8; 4]);

impl Word {
    /// The word that a client has sent as the size of a frame, if it is one.
    pub fn of_size(size: i32) -> Option<Word> {
        Some(Word(size.to_be_bytes())).filter(|word| word.0.iter().all(u8::is_ascii_lowercase))
    }

    /// The answer of a server. `status` is `None` while it serves no clients. `servers` is the size of the ensemble.
    pub fn answer(self, status: Option<ServerStatus>, servers: usize) -> String {
        let mode = |it: ServerStatus| match it.followers {
            _ if servers == 1 => "standalone",
            Some(_) => "leader",
            None => "follower",
        };
        match (&self.0, status) {
            (b"ruok", _) => "imok".into(),
            (b"envi", _) => format!("Environment:\nzookeeper.version={VERSION}\n"),
            (b"isro", _) => status.map_or("null", |_| "rw").into(),
            (b"stat" | b"srvr" | b"mntr", None) => NOT_SERVING.into(),
            (b"stat" | b"srvr", Some(it)) => format!(
                "Zookeeper version: {VERSION}\nConnections: {}\nOutstanding: {}\nZxid: {}\nMode: {}\nNode count: {}\n",
                it.connections,
                it.outstanding,
                it.zxid,
                mode(it),
                it.znodes
            ),
            (b"mntr", Some(it)) => {
                let figures = [
                    ("num_alive_connections", Some(it.connections)),
                    ("outstanding_requests", Some(it.outstanding)),
                    ("znode_count", Some(it.znodes)),
                    ("watch_count", Some(it.watches)),
                    ("ephemerals_count", Some(it.ephemerals)),
                    ("global_sessions", Some(it.sessions)),
                    ("quorum_size", Some(servers as u64)),
                    ("synced_followers", it.followers.map(u64::from)),
                ];
                let lines =
                    figures.iter().filter_map(|(name, figure)| Some(format!("zk_{name}\t{}\n", (*figure)?)));
                format!("zk_version\t{VERSION}\nzk_server_state\t{}\n{}", mode(it), lines.collect::<String>())
            }
            (word, _) => {
                format!("{} is not executed because it is not in the whitelist.\n", word.escape_ascii())
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn answer(word: &[u8; 4], status: Option<ServerStatus>) -> String {
        Word::of_size(i32::from_be_bytes(*word)).expect("it is a word").answer(status, 3)
    }

    #[test]
    fn a_server_without_a_quorum_is_ok_but_has_no_figures() {
        assert_eq!([answer(b"ruok", None), answer(b"mntr", None)], ["imok", NOT_SERVING]);
        let leads = Some(ServerStatus { followers: Some(2), ..ServerStatus::default() });
        assert!(answer(b"stat", leads).contains("\nMode: leader\n"));
        assert!(answer(b"mntr", leads).ends_with("zk_synced_followers\t2\n"));
        assert_eq!(Word::of_size(1 << 24), None);
    }
}
