//! Can ZooKeeper lose a committed transaction? (`WB-Zab-Durable`)

use std::collections::BTreeMap;

use trial_model::{
    disk::DiskError,
    event::{Event, EventKind},
    units::NodeSet,
    zookeeper::Zxid,
};

use super::{Check, Coordination, Finding, Found, Hears, Label, Name, Scene, Violation, declare};

declare! {
    safety(zookeeper_commits_are_durable, "WB-Zab-Durable").only_under(Coordination::ZooKeeper);
    about "A majority of ZooKeeper's servers has flushed a transaction before it counts. A server that stores an epoch has all transactions that earlier leaders have committed.";
    judged_by Check: ZooKeeperCommitsAreDurable::default();
    leads_to [zookeeper_has_one_history nodes_stay_up];
    finds ZooKeeperCommitsUnflushed "{node} commits before a majority has flushed";
    finds ZooKeeperEpochWithoutHistory "{node} has an epoch without committed transactions";
    finds ZooKeeperFileIncomplete "{node} cannot read what it has acknowledged";
}

/// The last transaction that the leader of each epoch has committed.
#[derive(Default)]
struct ZooKeeperCommitsAreDurable {
    committed: BTreeMap<u32, Zxid>,
}

impl Check for ZooKeeperCommitsAreDurable {
    fn hears(&self) -> Hears {
        Hears {
            before: &[EventKind::ZooKeeperApplied, EventKind::ZooKeeperFlushed, EventKind::DiskFailed],
            ..Hears::default()
        }
    }

    fn before(&mut self, scene: Scene<'_>, event: &Event, found: &mut Found) {
        let (ensemble, node) = (&scene.cluster.ensemble, scene.node);
        match event {
            _ if !ensemble.lossy.is_empty() => {}
            Event::ZooKeeperApplied { transaction } if transaction.call.zxid > ensemble.committed => {
                self.commits(scene, transaction.call.zxid, found);
            }
            Event::ZooKeeperFlushed { epoch, last } => {
                let earlier = self.committed.range(..*epoch).next_back();
                let Some((by, committed)) = earlier.filter(|(_, committed)| *committed > last) else {
                    return;
                };
                found.report(INFO.name, |n| {
                    let what = format!(
                        "{} has epoch {epoch} on its disk without committed transactions",
                        Name(n, node)
                    );
                    Violation::new(Finding::ZooKeeperEpochWithoutHistory, what)
                        .by(node)
                        .line(Label::Flushed, format!("up to {last}"))
                        .line(Label::Committed, format!("up to {committed}, by the leader of epoch {by}"))
                });
            }
            Event::DiskFailed { file, error: DiskError::Damaged } if node.is_zookeeper() => {
                let (_, last) = ensemble.servers.get(&node).map(|it| it.flushed).unwrap_or_default();
                found.report(INFO.name, |n| {
                    let what =
                        format!("{} cannot read the transactions that it has acknowledged", Name(n, node));
                    Violation::new(Finding::ZooKeeperFileIncomplete, what)
                        .by(node)
                        .line(Label::File, file.clone())
                        .line(Label::Acked, format!("up to {last}"))
                });
            }
            _ => {}
        }
    }
}

impl ZooKeeperCommitsAreDurable {
    /// The first server that applies a transaction is the leader that commits it.
    fn commits(&mut self, scene: Scene<'_>, zxid: Zxid, found: &mut Found) {
        let servers = &scene.cluster.ensemble.servers;
        let epoch = servers.get(&scene.node).map_or(0, |it| it.epoch);
        self.committed.insert(epoch, zxid);
        let holders = || servers.iter().filter(|(_, it)| it.flushed.1 >= zxid && it.flushed.0 >= epoch);
        if holders().count() >= scene.cluster.quorum.majority() {
            return;
        }
        found.report(INFO.name, |n| {
            let holders: NodeSet = holders().map(|(node, _)| *node).collect();
            let what = format!("{} commits {zxid} before a majority has flushed it", Name(n, scene.node));
            Violation::new(Finding::ZooKeeperCommitsUnflushed, what)
                .by(scene.node)
                .naming(holders.iter())
                .line(
                    Label::Flushed,
                    format!("{holders} of {} servers, in epoch {epoch}", scene.setup.controllers.len()),
                )
        });
    }
}

#[cfg(test)]
mod tests {
    use super::INFO;
    use crate::testing::*;

    #[test]
    fn a_commit_needs_a_majority_of_disks() {
        let mut bench = Bench::on_zookeeper(INFO.name);
        bench.has_flushed(1, 1, 2).has_flushed(2, 1, 1).applies(1, Applied::after(0, 1));
        assert_eq!(bench.fired(), 0);
        bench.applies(1, Applied::after(1, 2));
        assert_eq!(bench.fired(), 1);
    }

    #[test]
    fn a_new_epoch_needs_the_committed_transactions() {
        let mut bench = Bench::on_zookeeper(INFO.name);
        bench.has_flushed(1, 1, 1).has_flushed(2, 1, 1).applies(1, Applied::after(0, 1));
        bench.has_flushed(3, 1, 0).has_flushed(2, 2, 1);
        assert_eq!(bench.fired(), 0);
        bench.has_flushed(3, 2, 0);
        assert_eq!(bench.fired(), 1);
    }
}
