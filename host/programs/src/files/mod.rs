//! The files of a run: one table of inodes for all its machines.
//!
//! Names and attributes are in memory, and paths are resolved here. So the real user and the real file system do not
//! show. Only contents are real: a file from before the run is read in its place, and is copied up before it changes.
//!
//! - `inode`, `ranges`: what is known of one file.
//! - `mounts`, `walk`: what a machine sees, and how a path is resolved.
//! - `volumes`: the volumes and bind mounts of a container.
//! - `home`: saves a home directory for later runs.
//! - `lower`, `relocation`: the real files from before the run, without the paths and times of one checkout.
//! - `trust`: the trust stores among them, with one more authority.
//! - `upper`: the real files of the run.
//! - `sought`: the real paths that a run has looked for.
//! - `requests`: which function carries out which request.
//! - `names`, `attributes`, `contents`: the calls that change files.
//! - `descriptions`, `inotify`: open files with their locks, and watches.
//! - `journal`, `dirty`: what a power loss takes back.

mod inode;
mod ranges;
mod mounts;
mod walk;
mod volumes;
mod home;
mod lower;
mod relocation;
mod trust;
mod upper;
mod sought;
mod requests;
mod names;
mod attributes;
mod contents;
mod descriptions;
mod inotify;
mod journal;
mod dirty;

use std::{
    collections::{BTreeMap, BTreeSet},
    ffi::OsStr,
    io,
    os::unix::ffi::OsStrExt,
    path::{Path, PathBuf},
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
};

use trial_loader::{
    abi::errno::{EIO, Stop},
    line::{Credentials, FileTime},
};

pub use self::{
    contents::zero,
    mounts::{Mount, Source},
    relocation::Relocation,
    trust::TrustStores,
    upper::extents,
};
use self::{descriptions::Descriptions, inode::Inode, inotify::Inotify, journal::Journal, mounts::Namespace};
use crate::Report;

type Result<T> = std::result::Result<T, Stop>;
/// The address of a machine.
pub type MachineId = u32;
/// A directory, and a name in it.
type EntryKey = (u64, Vec<u8>);
/// An open file description.
type DescriptionId = (MachineId, u64);

/// The process whose request is carried out.
#[derive(Clone, Copy, Default)]
pub struct Caller {
    pub machine: MachineId,
    pub process: i32,
    /// Its monotonic clock.
    pub now: u64,
    pub wall: FileTime,
    pub may_lose_power: bool,
}

/// Tells a machine that its processes have news of a lock, a FIFO or a watch.
#[derive(Clone, Default)]
pub struct Bell(Arc<AtomicBool>);

impl Bell {
    fn ring(&self) {
        self.0.store(true, Ordering::Relaxed);
    }

    pub fn has_rung(&self) -> bool {
        self.0.load(Ordering::Relaxed)
    }

    pub fn take(&self) -> bool {
        self.0.swap(false, Ordering::Relaxed)
    }
}

#[derive(Default)]
pub struct FileSystem {
    /// The real directory with the contents of the run's files, each under its inode number.
    store: PathBuf,
    /// It orders the entries of directories.
    pub seed: u64,
    /// After this many nanoseconds, written data is on the disk without a sync.
    pub write_back: u64,
    /// Real paths that do not show.
    pub hidden: Vec<PathBuf>,
    /// Real files and directories that Trial has made, by the paths at which machines see them.
    pub shown: BTreeMap<PathBuf, PathBuf>,
    pub relocation: Relocation,
    pub trust: trust::Trust,
    /// The real files from before the run that were opened.
    pub read: BTreeSet<PathBuf>,
    /// The names that were looked up in each real directory of the user, with its path.
    sought: BTreeMap<u64, (PathBuf, BTreeSet<Vec<u8>>)>,
    pub generation: u64,
    pub caller: Caller,
    /// Those of the caller.
    pub credentials: Credentials,
    /// What the caller's machine has to report.
    pub reports: Vec<Report>,
    inodes: BTreeMap<u64, Inode>,
    last_inode: u64,
    /// The numbers of pipes and memfds, by their real device and inode.
    anonymous: BTreeMap<(MachineId, u64, u64), u64>,
    /// The root of each volume, with the real directory that mirrors it.
    volumes: BTreeMap<u64, PathBuf>,
    /// The parts of each machine's own disk, by the machine's name and their path on it.
    disks: BTreeMap<PathBuf, u64>,
    namespaces: BTreeMap<MachineId, Namespace>,
    descriptions: Descriptions,
    inotifies: BTreeMap<DescriptionId, Inotify>,
    /// The cookie of the last rename.
    renames: u32,
    last_change: EntryKey,
    journals: BTreeMap<MachineId, Journal>,
}

impl FileSystem {
    pub fn new(store: PathBuf) -> io::Result<FileSystem> {
        /// `vm.dirty_expire_centisecs`.
        const USUAL_WRITE_BACK: u64 = 30_000_000_000;
        std::fs::create_dir(&store)?;
        Ok(FileSystem { store, write_back: USUAL_WRITE_BACK, last_inode: 1000, ..FileSystem::default() })
    }

    /// The pipes of a branch keep their numbers. `new` has their real inodes by those of the trunk.
    pub fn replace_real_inodes(&mut self, new: &BTreeMap<(u64, u64), (u64, u64)>) {
        for ((machine, device, inode), number) in std::mem::take(&mut self.anonymous) {
            let (device, inode) = new.get(&(device, inode)).copied().unwrap_or((device, inode));
            self.anonymous.insert((machine, device, inode), number);
        }
    }
}

fn errno(error: impl Into<io::Error>) -> Stop {
    error.into().raw_os_error().map_or(EIO, Stop::Error)
}

fn require(holds: bool, error: Stop) -> Result<()> {
    if holds { Ok(()) } else { Err(error) }
}

pub fn as_path(bytes: &[u8]) -> &Path {
    Path::new(OsStr::from_bytes(bytes))
}

fn as_bytes(path: &Path) -> &[u8] {
    path.as_os_str().as_bytes()
}
