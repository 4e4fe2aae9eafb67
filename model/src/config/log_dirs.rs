//! `log.dirs` and `metadata.log.dir`: which disks a broker has.

use alloc::{format, string::String, sync::Arc, vec::Vec};

use super::{BrokerConfig, ConfigType, ConfigValue, values::words};
use crate::disk::DiskId;

/// The value of `log.dirs`. Empty for one directory without a name.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct LogDirList(Vec<Arc<str>>);

impl ConfigValue for LogDirList {
    const KIND: ConfigType = ConfigType::List;

    fn parse(text: &str) -> Option<Self> {
        let names: Vec<Arc<str>> = words(text).filter(|name| !name.is_empty()).map(Arc::from).collect();
        let differ = || names.iter().enumerate().all(|(nth, name)| !names[..nth].contains(name));
        (names.len() < DiskId::MOST && differ()).then_some(LogDirList(names))
    }

    fn show(&self) -> String {
        self.0.join(",")
    }

    fn number(&self) -> Option<i64> {
        None
    }

    fn expects(_: i64, _: i64) -> String {
        format!("up to {} different directories, with commas between", DiskId::MOST - 1)
    }
}

/// A directory of a broker, on a disk of its own.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LogDir {
    /// Its path, as the settings have it.
    pub name: Arc<str>,
    /// Whether it takes replicas. A `metadata.log.dir` outside `log.dirs` does not.
    pub is_for_replicas: bool,
}

impl BrokerConfig {
    /// The directory on each disk, by [`DiskId`]: first that of the metadata log. Empty for a broker with one disk.
    pub fn disks(&self) -> Vec<LogDir> {
        let names = &self.log_dirs.0;
        let Some(first) = names.first().map(|first| self.metadata_log_dir.filled().unwrap_or(first.clone()))
        else {
            return Vec::new();
        };
        let all = [&first].into_iter().chain(names.iter().filter(|name| **name != first));
        let all: Vec<LogDir> =
            all.map(|name| LogDir { name: name.clone(), is_for_replicas: names.contains(name) }).collect();
        if all.len() > 1 { all } else { Vec::new() }
    }

    /// The disk of the directory with this path, on a broker with several.
    pub fn disk_named(&self, name: &str) -> Option<DiskId> {
        self.disks().iter().position(|dir| *dir.name == *name).map(|index| DiskId(index as u8))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn disks(log_dirs: &str, metadata: &str) -> Vec<(String, bool)> {
        let mut config = BrokerConfig::default();
        config.set("log.dirs", log_dirs).unwrap();
        config.set("metadata.log.dir", metadata).unwrap();
        config.disks().iter().map(|it| (it.name.as_ref().into(), it.is_for_replicas)).collect()
    }

    #[test]
    fn the_metadata_log_is_on_the_first_disk() {
        assert_eq!(disks("/a", ""), []);
        assert_eq!(disks("/a, /b", "/b"), [("/b".into(), true), ("/a".into(), true)]);
        assert_eq!(disks("/a", "/m"), [("/m".into(), false), ("/a".into(), true)]);
        assert!(BrokerConfig::default().set("log.dirs", "/a,/a").is_err());
    }
}
