//! The names of files on the platter, and changes of names that are not synced yet.

use rustc_hash::FxHashMap;
use trial_model::{
    disk::{Dir, FileName},
    rng::Rng,
    time::Instant,
    units::Ratio,
};

/// The index of a file's content.
pub(super) type InodeId = u32;

/// The names on the platter, and the changes since.
#[derive(Clone, Debug, Default)]
pub(super) struct PlatterNames {
    names: ByName<InodeId>,
    /// Unsynced changes by directory. A broker has thousands of directories and syncs one at a time.
    unsynced: ByDir<Vec<Unsynced>>,
    /// How many unsynced changes there are.
    count: usize,
    /// How many changes there have ever been.
    changes: u64,
    /// How many changes were left after the last sync or write-back.
    left: usize,
}

#[derive(Clone, Copy, Debug)]
struct Unsynced {
    at: Instant,
    /// The number of the change among all changes of the disk.
    nth: u64,
    change: Change,
}

/// A change of a name.
#[derive(Clone, Copy, Debug)]
pub(super) enum Change {
    Create(FileName, InodeId),
    Rename(FileName, FileName, InodeId),
    Remove(FileName, InodeId),
    RemoveDir(Dir),
}

impl PlatterNames {
    /// Records a change that the page cache has made.
    pub(super) fn change(&mut self, at: Instant, change: Change) {
        let dir = match change {
            Change::Create(name, _) | Change::Rename(name, ..) | Change::Remove(name, _) => name.dir,
            Change::RemoveDir(_) => Dir::Root,
        };
        self.changes += 1;
        self.count += 1;
        self.unsynced.entry(dir).or_default().push(Unsynced { at, nth: self.changes, change });
    }

    /// Removes a name from the platter at once, together with the changes that would bring it back.
    pub(super) fn lose(&mut self, name: FileName) {
        self.names.remove(&name);
        let Some(unsynced) = self.unsynced.get_mut(&name.dir) else { return };
        let before = unsynced.len();
        unsynced.retain(
            |it| !matches!(it.change, Change::Create(to, _) | Change::Rename(_, to, _) if to == name),
        );
        self.count -= before - unsynced.len();
    }

    /// Brings all changes in `dir` to the platter.
    pub(super) fn sync(&mut self, dir: Dir) {
        let mut settled = self.unsynced.remove(&dir).unwrap_or_default();
        if dir != Dir::Root
            && let Some(in_root) = self.unsynced.get_mut(&Dir::Root)
        {
            // The directory may have been removed and created again. Then its removal must reach the platter first.
            let is_removal = |it: &mut Unsynced| matches!(it.change, Change::RemoveDir(gone) if gone == dir);
            settled.extend(in_root.extract_if(.., is_removal));
        }
        self.settle(settled);
    }

    /// Brings all changes until `until` to the platter.
    pub(super) fn write_back(&mut self, until: Instant) {
        let lists = self.unsynced.values_mut();
        let settled = lists.flat_map(|list| list.extract_if(.., |it| it.at <= until)).collect();
        self.unsynced.retain(|_, list| !list.is_empty());
        self.settle(settled);
    }

    /// Whether many changes have come since the last sync or write-back.
    #[inline]
    pub(super) fn has_many_unsynced(&self) -> bool {
        self.count > 2 * self.left + 64
    }

    /// Keeps or loses each unsynced change at random.
    pub(super) fn lose_power(&mut self, rng: &mut Rng) {
        self.count = 0;
        let mut unsynced: Vec<Unsynced> =
            std::mem::take(&mut self.unsynced).into_values().flatten().collect();
        unsynced.sort_unstable_by_key(|it| it.nth);
        for Unsynced { change, .. } in unsynced {
            if rng.chance(Ratio(1, 2)) {
                self.apply(change);
            }
        }
    }

    /// All names on the platter, in order.
    pub(super) fn sorted(&self) -> Vec<(FileName, InodeId)> {
        let mut all: Vec<_> = self.names.iter().map(|(name, inode)| (*name, *inode)).collect();
        all.sort_unstable();
        all
    }

    /// All content that a name on the platter refers to, or may refer to after a power loss. In no particular order.
    pub(super) fn inodes(&self) -> impl Iterator<Item = InodeId> {
        let unsynced = self.unsynced.values().flatten().filter_map(|unsynced| match unsynced.change {
            Change::Create(_, inode) | Change::Rename(.., inode) | Change::Remove(_, inode) => Some(inode),
            Change::RemoveDir(_) => None,
        });
        self.names.values().copied().chain(unsynced)
    }

    /// Brings changes to the platter, in the order in which they were made. They must have been removed from
    /// `unsynced`.
    fn settle(&mut self, mut settled: Vec<Unsynced>) {
        self.count -= settled.len();
        settled.sort_unstable_by_key(|it| it.nth);
        for Unsynced { nth, change, .. } in settled {
            if let Change::RemoveDir(gone) = change
                && let Some(inside) = self.unsynced.get_mut(&gone)
            {
                // Earlier changes within the removed directory have no effect any more.
                let before = inside.len();
                inside.retain(|it| it.nth > nth);
                self.count -= before - inside.len();
            }
            self.apply(change);
        }
        self.left = self.count;
    }

    fn apply(&mut self, change: Change) {
        match change {
            Change::Create(name, inode) => {
                self.names.insert(name, inode);
            }
            Change::Rename(from, to, inode) => {
                if self.names.get(&from) == Some(&inode) {
                    self.names.remove(&from);
                } else {
                    // An earlier rename was lost, so the platter has another old name for the file. Remove that.
                    self.names.retain(|_, other| *other != inode);
                }
                self.names.insert(to, inode);
            }
            Change::Remove(name, inode) => {
                if self.names.get(&name) == Some(&inode) {
                    self.names.remove(&name);
                }
            }
            Change::RemoveDir(dir) => self.names.retain(|name, _| name.dir != dir),
        }
    }
}

/// A map by file name. Its order is arbitrary: sort the entries before anything depends on it.
pub(super) type ByName<T> = FxHashMap<FileName, T>;

/// A map by directory. Its order is arbitrary, too.
pub(super) type ByDir<T> = FxHashMap<Dir, T>;
