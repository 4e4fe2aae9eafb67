//! The faults of a machine's disk. Mapped memory escapes them until `msync`.

use std::{
    collections::BTreeMap,
    path::{Path, PathBuf},
};

use trial_loader::line::DiskOperation;

/// A fault of the files in a directory.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DiskFault {
    /// Writes and syncs take this many nanoseconds longer.
    Slow {
        /// Each write.
        write: u64,
        /// Each sync.
        sync: u64,
    },
    /// Writes, or syncs, fail with `EIO`.
    Errors {
        /// Whether it hits syncs.
        of_sync: bool,
        /// The probability, as a fraction.
        chance: (u64, u64),
    },
    /// Writes that need room fail with `ENOSPC`.
    Full,
    /// Syncs succeed, and keep nothing.
    Lying,
    /// Reads of the files that the run has written fail with `EIO`.
    ReadErrors {
        /// The probability, as a fraction.
        chance: (u64, u64),
    },
}

/// The faults that a disk has now.
#[derive(Default)]
pub struct Disk {
    faults: BTreeMap<u64, Vec<(PathBuf, DiskFault)>>,
}

impl Disk {
    /// Begins a fault of the files below a real path.
    pub fn begin(&mut self, id: u64, below: PathBuf, fault: DiskFault) {
        self.faults.entry(id).or_default().push((below, fault));
    }

    /// Ends all faults with this id.
    pub fn end(&mut self, id: u64) {
        self.faults.remove(&id);
    }

    pub(crate) fn of<'a>(&'a self, file: &'a Path) -> impl Iterator<Item = DiskFault> + 'a {
        self.faults.values().flatten().filter(move |(below, _)| file.starts_with(below)).map(|(_, it)| *it)
    }

    pub(crate) fn has(&self, is_meant: impl Fn(DiskFault) -> bool) -> bool {
        self.faults.values().flatten().any(|it| is_meant(it.1))
    }

    /// How much longer an operation takes, unless it fails. `drawn` is a random number.
    pub(crate) fn access(&self, file: &Path, operation: DiskOperation, drawn: u64) -> Option<u64> {
        use DiskOperation::{Read, Sync, Write};
        self.of(file).try_fold(0_u64, |takes, fault| match (fault, operation) {
            (DiskFault::Slow { write: more, .. }, Write { .. })
            | (DiskFault::Slow { sync: more, .. }, Sync) => Some(takes.saturating_add(more)),
            (DiskFault::Errors { of_sync: false, chance }, Write { .. })
            | (DiskFault::Errors { of_sync: true, chance }, Sync)
            | (DiskFault::ReadErrors { chance }, Read) => {
                (drawn % chance.1.max(1) >= chance.0).then_some(takes)
            }
            _ => Some(takes),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_fault_hits_the_files_below_its_directory_until_it_ends() {
        let mut disk = Disk::default();
        let write = DiskOperation::Write { offset: 0, length: 1 };
        disk.begin(1, "/a".into(), DiskFault::Errors { of_sync: false, chance: (1, 1) });
        disk.begin(2, "/".into(), DiskFault::Slow { write: 3, sync: 70 });
        assert_eq!(disk.access(Path::new("/a/log"), write, 0), None);
        assert_eq!(disk.access(Path::new("/a/log"), DiskOperation::Sync, 0), Some(70));
        assert_eq!(disk.access(Path::new("/ab/log"), write, 0), Some(3));
        disk.end(1);
        assert_eq!(disk.access(Path::new("/a/log"), write, 0), Some(3));
    }
}
