//! The watches of one connection, and which change of a znode fires them.
//!
//! As in ZooKeeper 3.8, a znode has at most one watch on its data and one on its children, and the later one replaces the
//! earlier. A persistent watch takes both places. So `getData` with a watch ends a persistent watch on the same data.

use alloc::{collections::BTreeMap, string::String};

use crate::zookeeper::{WatchKind, WatcherType, ZnodeEvent};

/// The watches of one connection, by the paths of their znodes.
#[derive(Clone, Debug, Default)]
pub(super) struct Watches {
    data: BTreeMap<String, WatchKind>,
    children: BTreeMap<String, WatchKind>,
}

impl Watches {
    /// The number of watches. A persistent one counts twice, as in ZooKeeper.
    pub fn count(&self) -> usize {
        self.data.len() + self.children.len()
    }

    pub fn set(&mut self, kind: WatchKind, path: &str) {
        let of_type = match kind {
            WatchKind::Data | WatchKind::Exists => WatcherType::Data,
            WatchKind::Children => WatcherType::Children,
            WatchKind::Persistent | WatchKind::Recursive => WatcherType::Any,
        };
        for table in self.tables(of_type) {
            table.insert(path.into(), kind);
        }
    }

    /// Whether the znode has a watch of this type. With `removes` it has none afterwards.
    pub fn find(&mut self, of_type: WatcherType, path: &str, removes: bool) -> bool {
        let mut is_found = false;
        for table in self.tables(of_type) {
            is_found |= if removes { table.remove(path).is_some() } else { table.contains_key(path) };
        }
        is_found
    }

    /// Whether the client is told of this change. It is told once, however many watches fire. Those that are not
    /// persistent end.
    pub fn fire(&mut self, what: ZnodeEvent, path: &str) -> bool {
        let of_type = match what {
            ZnodeEvent::NodeCreated | ZnodeEvent::NodeDataChanged => WatcherType::Data,
            ZnodeEvent::NodeDeleted => WatcherType::Any,
            ZnodeEvent::NodeChildrenChanged => WatcherType::Children,
        };
        let mut fires = false;
        for table in self.tables(of_type).filter(|table| !table.is_empty()) {
            fires |= match table.get(path) {
                None | Some(WatchKind::Recursive) => false,
                Some(WatchKind::Persistent) => true,
                Some(_) => table.remove(path).is_some(),
            };
            // A recursive watch reports the child itself, and not that its parent's children have changed.
            fires |= what != ZnodeEvent::NodeChildrenChanged
                && with_ancestors(path).any(|it| table.get(it) == Some(&WatchKind::Recursive));
        }
        fires
    }

    fn tables(&mut self, of_type: WatcherType) -> impl Iterator<Item = &mut BTreeMap<String, WatchKind>> {
        let data = (of_type != WatcherType::Children).then_some(&mut self.data);
        data.into_iter().chain((of_type != WatcherType::Data).then_some(&mut self.children))
    }
}

/// `/a/b`, `/` and `/a` for `/a/b`.
fn with_ancestors(path: &str) -> impl Iterator<Item = &str> {
    [path].into_iter().chain(path.match_indices('/').map(|(at, _)| &path[..at.max(1)]))
}

#[cfg(test)]
mod tests {
    use super::*;
    use ZnodeEvent::*;

    fn with(kind: WatchKind) -> Watches {
        let mut watches = Watches::default();
        watches.set(kind, "/a");
        watches
    }

    #[test]
    fn each_kind_of_watch_fires_for_its_changes_once_or_always() {
        let changes = [
            (NodeCreated, "/ab"),
            (NodeCreated, "/a/b/c"),
            (NodeChildrenChanged, "/a"),
            (NodeDataChanged, "/a"),
            (NodeDeleted, "/a"),
            (NodeCreated, "/a"),
        ];
        for (kind, fired) in [
            (WatchKind::Data, [0, 0, 0, 1, 0, 0]),
            (WatchKind::Children, [0, 0, 1, 0, 0, 0]),
            (WatchKind::Persistent, [0, 0, 1, 1, 1, 1]),
            (WatchKind::Recursive, [0, 1, 0, 1, 1, 1]),
        ] {
            let mut watches = with(kind);
            assert_eq!(changes.map(|(what, path)| u8::from(watches.fire(what, path))), fired, "{kind:?}");
        }
    }

    #[test]
    fn a_checked_watch_fires_and_a_removed_one_does_not() {
        let mut watches = with(WatchKind::Persistent);
        assert!(watches.find(WatcherType::Data, "/a", false) && watches.fire(NodeDataChanged, "/a"));
        assert!(watches.find(WatcherType::Any, "/a", true) && !watches.fire(NodeDeleted, "/a"));
        assert!(!watches.find(WatcherType::Any, "/a", true));
        assert!(!with(WatchKind::Data).find(WatcherType::Children, "/a", false));
    }
}
