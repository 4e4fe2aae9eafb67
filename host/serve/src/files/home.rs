//! A node's data directory: locks it, and checks that it belongs to the node.
//!
//! A directory belongs to one node of one cluster, has one format, and is used by one process at a time.

use std::{
    fmt,
    fs::{self, File, TryLockError},
    io::{self, Write},
    path::{Path, PathBuf},
};

use trial_model::{
    protocol::ErrorCode,
    units::{NodeId, TopicPartition},
};

use crate::system;

/// The format of new data directories. Since format 2 the metadata log may contain the cluster's `min.insync.replicas`,
/// which older programs cannot read. Since format 3 committed offsets have the id of their topic, and groups are spread
/// over the partitions of `__consumer_offsets` as in Kafka. Since format 4 a cluster has an id besides its name. Since
/// format 5 logs may contain transactions, and producer snapshots are Kafka's. Since format 6 the metadata log may contain
/// the level of a feature, since format 7 racks and quotas, and since format 8 versions, log directories, voters
/// and the settings of running brokers. Since format 9 the log of ZooKeeper may contain containers and invalid requests.
/// Since format 10 the metadata log may contain ACLs and credentials of SCRAM. Since format 11 `__consumer_offsets` may
/// contain share groups, and the metadata log their settings.
const FORMAT: &str = "11";
/// Older formats that can still be opened. Opening a directory marks it with the current format.
const WITH_ID: [&str; 7] = ["4", "5", "6", "7", "8", "9", "10"];
/// The same for formats without an id. The cluster keeps its name as its id.
const WITHOUT_ID: [&str; 3] = ["1", "2", "3"];
const LOCK: &str = ".lock";
const PROPERTIES: &str = "trial.properties";

/// Why a node or a cluster cannot start.
#[derive(Debug)]
pub enum StartError {
    /// A port cannot be opened: it is in use, or not allowed.
    Bind {
        /// The host and port.
        address: String,
        /// The system's error.
        source: io::Error,
    },
    /// The layout's first port is too high: the ports of the other nodes count up from it and would exceed 65535. Or it
    /// is 0, although the nodes run in separate processes and need fixed ports.
    Port,
    /// Another process uses the data directory.
    InUse(PathBuf),
    /// The data directory belongs to another node or cluster, or has an unknown format.
    Foreign {
        /// The directory.
        directory: PathBuf,
        /// The format, cluster and node that it is marked with.
        found: String,
        /// The format, cluster and node that the directory must have for this node.
        expected: String,
    },
    /// A topic of the layout was refused.
    Topic {
        /// The topic's name.
        topic: String,
        /// The controller's error.
        error: ErrorCode,
    },
    /// The layout has no such node.
    NoSuchNode(String),
    /// A file or directory cannot be read or written.
    Io {
        /// The file or directory.
        path: PathBuf,
        /// The system's error.
        source: io::Error,
    },
}

impl StartError {
    pub(crate) fn bind(host: &str, port: u16, source: io::Error) -> StartError {
        StartError::Bind { address: format!("{host}:{port}"), source }
    }

    pub(crate) fn io(path: &Path) -> impl FnOnce(io::Error) -> StartError {
        let path = path.to_owned();
        move |source| StartError::Io { path, source }
    }
}

impl fmt::Display for StartError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            StartError::Bind { address, source } if source.kind() == io::ErrorKind::AddrInUse => {
                write!(f, "cannot listen on {address}: the port is in use by another process")
            }
            StartError::Bind { address, source } => write!(f, "cannot listen on {address}: {source}"),
            StartError::Port => f.write_str(
                "every node needs a port of its own, counted up from the first: choose a first port that leaves room \
                 for them below 65536, and not 0 if nodes run in separate processes",
            ),
            StartError::InUse(directory) => {
                write!(f, "{} is in use by another process", super::shown(directory))
            }
            StartError::Foreign { directory, found, expected } => {
                write!(
                    f,
                    "{} belongs to another node or cluster, or has an unknown format: it has {found}, but this node \
                     needs {expected}",
                    super::shown(directory)
                )
            }
            StartError::Topic { topic, error } => write!(f, "topic {topic} cannot be created: {error}"),
            StartError::NoSuchNode(name) => write!(f, "there is no node {name} in this cluster"),
            StartError::Io { path, source } => write!(f, "{}: {source}", super::shown(path)),
        }
    }
}

impl std::error::Error for StartError {
    fn source(&self) -> Option<&(dyn std::error::Error + 'static)> {
        match self {
            StartError::Bind { source, .. } | StartError::Io { source, .. } => Some(source),
            _ => None,
        }
    }
}

/// A data directory, locked until this value is dropped.
#[derive(Debug)]
pub(crate) struct DataDirectory {
    pub(crate) path: PathBuf,
    _lock: File,
}

impl DataDirectory {
    /// Locks the directory `path` for a node. Creates it if it does not exist.
    pub(crate) fn open(
        path: PathBuf,
        cluster: &str,
        cluster_id: &str,
        node: NodeId,
    ) -> Result<DataDirectory, StartError> {
        fs::create_dir_all(&path).map_err(StartError::io(&path))?;
        let lock_path = path.join(LOCK);
        let lock = File::create(&lock_path).map_err(StartError::io(&lock_path))?;
        match lock.try_lock() {
            Ok(()) => {}
            Err(TryLockError::WouldBlock) => return Err(StartError::InUse(path)),
            Err(TryLockError::Error(source)) => return Err(StartError::Io { path: lock_path, source }),
        }
        check_properties(&path, cluster, cluster_id, node)?;
        Ok(DataDirectory { path, _lock: lock })
    }
}

/// Checks that the directory belongs to this node and has a known format. Marks a new directory, or one of an older
/// format, with the current format.
fn check_properties(path: &Path, cluster: &str, id: &str, node: NodeId) -> Result<(), StartError> {
    let properties = path.join(PROPERTIES);
    let marked =
        |format: &&str| format!("version={format}\ncluster={cluster}\ncluster.id={id}\nnode.id={node}\n");
    let without_id = |format: &&str| format!("version={format}\ncluster.id={cluster}\nnode.id={node}\n");
    let ours = marked(&FORMAT);
    match fs::read_to_string(&properties) {
        Ok(text) if text == ours => return Ok(()),
        Ok(text) if WITH_ID.iter().map(marked).any(|older| text == older) => {}
        Ok(text) if id == cluster && WITHOUT_ID.iter().map(without_id).any(|older| text == older) => {}
        Ok(text) => {
            return Err(StartError::Foreign {
                directory: path.to_owned(),
                found: if text.trim().is_empty() {
                    format!("an empty {PROPERTIES}")
                } else {
                    one_line(&text)
                },
                expected: one_line(&ours),
            });
        }
        Err(error) if error.kind() == io::ErrorKind::NotFound => {}
        Err(source) => return Err(StartError::Io { path: properties, source }),
    }
    let write = || {
        let temporary = path.join("trial.properties.tmp");
        let mut file = File::create(&temporary)?;
        file.write_all(ours.as_bytes())?;
        file.sync_all()?;
        fs::rename(&temporary, &properties)?;
        system::sync_directory(path)
    };
    write().map_err(StartError::io(&properties))
}

/// The id of the cluster that the directory `path` belongs to, if that cluster has the name `cluster`.
pub(crate) fn cluster_id(path: &Path, cluster: &str) -> Option<String> {
    let text = fs::read_to_string(path.join(PROPERTIES)).ok()?;
    let value = |key: &str| text.lines().find_map(|line| line.strip_prefix(key)?.strip_prefix('='));
    let id = value("cluster.id")?;
    // Before format 4 the name was the id.
    (value("cluster").unwrap_or(id) == cluster).then(|| id.to_owned())
}

/// Those of `nodes` that have no metadata log below `data`, although others have one. Either their files were lost, or the
/// cluster did not have these nodes before.
pub(crate) fn without_data(data: &Path, nodes: impl Iterator<Item = NodeId>) -> Vec<NodeId> {
    let log = TopicPartition::METADATA.to_string();
    let has_data = |id: &NodeId| data.join(id.to_string()).join(&log).is_dir();
    let (with, without): (Vec<NodeId>, Vec<NodeId>) = nodes.partition(has_data);
    if with.is_empty() { Vec::new() } else { without }
}

fn one_line(text: &str) -> String {
    const MAX_CHARACTERS: usize = 200;
    let line = text.split_whitespace().collect::<Vec<_>>().join(" ");
    line.chars().take(MAX_CHARACTERS).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_directory_belongs_to_one_node_of_one_cluster() -> Result<(), Box<dyn std::error::Error>> {
        let directory = tempfile::tempdir()?;
        let path = directory.path().join("b");
        let open = |cluster, node| DataDirectory::open(path.clone(), cluster, "id-1", node);
        let home = open("lab", NodeId::broker(1))?;
        assert!(matches!(open("lab", NodeId::broker(1)), Err(StartError::InUse(_))));
        drop(home);
        let other = open("other", NodeId::broker(1)).expect_err("the directory belongs to another cluster");
        assert!(
            other.to_string().contains("cluster=lab"),
            "the error must name the cluster of the directory: {other}"
        );
        assert!(matches!(open("lab", NodeId::broker(2)), Err(StartError::Foreign { .. })));
        open("lab", NodeId::broker(1))?;
        let other = DataDirectory::open(path.clone(), "lab", "id-2", NodeId::broker(1));
        assert!(matches!(other, Err(StartError::Foreign { .. })), "another cluster of the same name");
        Ok(())
    }

    #[test]
    fn a_node_without_files_is_found_if_others_have_some() -> Result<(), Box<dyn std::error::Error>> {
        let data = tempfile::tempdir()?;
        let nodes = || [1, 2, 3].map(NodeId::broker).into_iter();
        fs::create_dir_all(data.path().join("broker-2/lost+found"))?;
        let open = |node: NodeId| {
            DataDirectory::open(data.path().join(node.to_string()), "lab", "lab", node).map(drop)
        };
        open(NodeId::broker(1))?;
        assert_eq!(without_data(data.path(), nodes()), [], "this is a new cluster");
        fs::create_dir(data.path().join("broker-1/__cluster_metadata-0"))?;
        assert_eq!(without_data(data.path(), nodes()), [NodeId::broker(2), NodeId::broker(3)]);
        let empty = data.path().join("broker-1").join(PROPERTIES);
        fs::write(empty, "")?;
        let error = open(NodeId::broker(1)).expect_err("the file names no node").to_string();
        assert!(error.contains("it has an empty trial.properties, but"), "{error}");
        Ok(())
    }

    #[test]
    fn a_directory_of_an_older_format_keeps_its_cluster_id() -> Result<(), Box<dyn std::error::Error>> {
        let directory = tempfile::tempdir()?;
        let path = directory.path();
        let properties = path.join(PROPERTIES);
        let marked =
            |format: &str| format!("version={format}\ncluster=lab\ncluster.id=lab\nnode.id=broker-1\n");
        let oldest = WITHOUT_ID.map(|format| format!("version={format}\ncluster.id=lab\nnode.id=broker-1\n"));
        for older in oldest.into_iter().chain(WITH_ID.map(marked)) {
            fs::write(&properties, older)?;
            assert_eq!(cluster_id(path, "lab").as_deref(), Some("lab"));
            assert_eq!(cluster_id(path, "other"), None);
            DataDirectory::open(path.to_owned(), "lab", "lab", NodeId::broker(1))?;
            assert_eq!(fs::read_to_string(&properties)?, marked(FORMAT), "it has the current format now");
            assert_eq!(cluster_id(path, "lab").as_deref(), Some("lab"));
        }
        fs::write(&properties, marked(&(FORMAT.parse::<u32>()? + 1).to_string()))?;
        let newer = DataDirectory::open(path.to_owned(), "lab", "lab", NodeId::broker(1));
        assert!(matches!(newer, Err(StartError::Foreign { .. })));
        Ok(())
    }
}
