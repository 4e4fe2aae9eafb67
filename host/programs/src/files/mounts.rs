//! What a machine sees: a root, and what is mounted on it. Two machines that mount one source share its inodes.

use std::{
    collections::BTreeMap,
    fs, io,
    path::{Path, PathBuf},
    sync::Arc,
};

use trial_image::Image;
use trial_loader::{
    abi::files::*,
    line::{DISK, FileStatus, LONG_AGO, PathAt, TMPFS, USER, inode_below},
};

use super::{
    Bell, EntryKey, FileSystem, as_bytes, as_path,
    inode::{Inode, Lower},
    lower,
};

/// A path that a machine sees, and what is there. Missing directories on the way are made up.
pub struct Mount(pub PathBuf, pub Source);

pub enum Source {
    /// A real file or directory, read-only.
    Real(PathBuf),
    /// The same for a virtual environment. Its real path does not show.
    Environment(PathBuf),
    /// A directory on a disk, with the real directory that mirrors it. It may begin as a copy of `lower`.
    Volume {
        mirror: PathBuf,
        lower: Option<PathBuf>,
        mode: u32,
    },
    /// The same as a copy of a directory that [`FileSystem::save_volume`] has written.
    Saved {
        mirror: PathBuf,
        real: PathBuf,
    },
    /// The same as a copy of an image.
    Image {
        mirror: PathBuf,
        image: Arc<Image>,
    },
    /// A file or a directory that the run has already.
    Bind(u64),
    /// A directory that is empty after each start.
    Tmpfs,
    /// An empty, read-only directory.
    Empty,
    /// A directory that each process makes up itself.
    OfTheProcess,
    Symlink(String),
    /// A character device, by its number.
    Device(u64),
}

#[derive(Default)]
pub struct Namespace {
    pub root: u64,
    /// By directory and name. `None` hides a name.
    pub mounts: BTreeMap<u64, BTreeMap<Vec<u8>, Option<u64>>>,
    /// Where each root is mounted. If several paths lead to one, the last lookup counts.
    pub mount_points: BTreeMap<u64, EntryKey>,
    pub bell: Bell,
    /// Whether it has volumes or an image.
    pub is_container: bool,
    /// The mount points of those volumes, and whether each is read-only.
    pub volumes: BTreeMap<EntryKey, bool>,
}

impl FileSystem {
    pub(super) fn namespace(&self) -> &Namespace {
        &self.namespaces[&self.caller.machine]
    }

    pub(super) fn namespace_mut(&mut self) -> &mut Namespace {
        self.namespaces.entry(self.caller.machine).or_default()
    }

    /// Gives the caller's machine a new name space. The first mount is the root. A later one covers an earlier one.
    pub fn mount_all(&mut self, mounts: &[Mount], bell: Bell) -> io::Result<()> {
        let former = std::mem::replace(self.namespace_mut(), Namespace { bell, ..Namespace::default() });
        for root in former.mount_points.into_keys() {
            if self.inode(root).status.device == TMPFS {
                self.remove_all_below(root);
            }
        }
        mounts.iter().try_for_each(|mount| self.mount(mount))
    }

    /// The same for a machine that has a name space. Only the paths that it lacks are mounted.
    pub fn mount_missing(&mut self, mounts: &[Mount]) -> io::Result<()> {
        for mount in mounts {
            let at = PathAt { start: 0, path: as_bytes(&mount.0).into(), follows: false };
            if matches!(mount.1, Source::Real(_) | Source::Environment(_))
                && self.walk(&at, false).ok().and_then(|it| it.inode).is_none()
            {
                self.mount(mount)?;
            }
        }
        Ok(())
    }

    pub fn mount(&mut self, mount @ Mount(seen, _): &Mount) -> io::Result<()> {
        let root = self.root_of(mount)?;
        let (Some(parent), Some(name)) = (seen.parent(), seen.file_name()) else {
            self.namespace_mut().root = root.ok_or(io::ErrorKind::NotFound)?;
            return Ok(());
        };
        let at = PathAt { start: 0, path: [as_bytes(parent), b"/"].concat(), follows: true };
        let find = |files: &mut FileSystem| files.walk(&at, false).ok().and_then(|it| it.inode);
        if find(self).is_none() {
            self.mount(&Mount(parent.into(), Source::Empty))?;
        }
        let directory = find(self).ok_or(io::ErrorKind::NotADirectory)?;
        let name = as_bytes(name.as_ref()).to_vec();
        self.diverge(directory);
        let namespace = self.namespace_mut();
        namespace.mount_points.extend(root.map(|root| (root, (directory, name.clone()))));
        namespace.mounts.entry(directory).or_default().insert(name, root);
        Ok(())
    }

    /// The root of the volume with this mirror. A new volume gets `root`.
    pub(super) fn volume(&mut self, seen: &[u8], mirror: &Path, mut root: Inode) -> io::Result<u64> {
        if let Some((known, _)) = self.volumes.iter().find(|it| it.1 == mirror) {
            return Ok(*known);
        }
        fs::create_dir_all(mirror)?;
        let (mut inode, own) = (root.status.inode, inode_below(u64::from(self.caller.machine) << 32, seen));
        while self.inodes.contains_key(&inode) {
            inode = inode_below(inode ^ own, seen);
        }
        (root.status.inode, root.status.links, root.is_writable) =
            (inode, 1 + u32::from(root.lower.is_none()), true);
        self.inodes.insert(inode, root);
        self.volumes.insert(inode, mirror.into());
        Ok(inode)
    }

    pub(super) fn root_of(&mut self, Mount(seen, source): &Mount) -> io::Result<Option<u64>> {
        let seen = as_bytes(seen);
        let made_up = |device, mode| Inode {
            status: FileStatus::new(device, inode_below(u64::from(mode), seen), mode, LONG_AGO),
            ..Inode::default()
        };
        let own = inode_below(u64::from(self.caller.machine) << 32, seen);
        let root = match source {
            Source::Real(real) | Source::Environment(real) => {
                let Ok(real) = real.canonicalize() else { return Ok(None) };
                // Two machines may see different files at one path.
                let is_free = |salt: &u64| {
                    let known = self.inodes.get(&inode_below(*salt, seen));
                    known.is_none_or(|it| it.lower.as_ref().is_some_and(|it| it.real == real))
                };
                let salt = (0..u64::MAX).find(is_free).unwrap_or_default();
                self.read_lower(salt, seen, real, matches!(source, Source::Environment(_)))?
            }
            Source::Volume { mirror, lower, mode } => {
                let mut it = made_up(DISK, S_IFDIR | mode);
                it.lower = lower.clone().map(|real| Lower {
                    real,
                    is_users: true,
                    is_loaded: false,
                    in_image: None,
                });
                (it.status.owner, it.status.group) = (USER, USER);
                return self.volume(seen, mirror, it).map(Some);
            }
            Source::Saved { mirror, real } => {
                let mut it = made_up(DISK, S_IFDIR | 0o755);
                it.lower =
                    Some(Lower { real: real.clone(), is_users: false, is_loaded: false, in_image: None });
                (it.status.owner, it.status.group) = (USER, USER);
                return self.volume(seen, mirror, it).map(Some);
            }
            Source::Image { mirror, image } => {
                let it = lower::of_image(own, image.contents.clone(), image, Image::ROOT);
                return self.volume(seen, mirror, it).map(Some);
            }
            Source::Bind(inode) => return Ok(Some(*inode)),
            Source::Tmpfs => {
                let status = FileStatus {
                    owner: USER,
                    group: USER,
                    links: 2,
                    ..FileStatus::new(TMPFS, own, S_IFDIR | 0o1777, LONG_AGO)
                };
                Inode { status, is_writable: true, ..Inode::default() }
            }
            Source::Empty => {
                made_up(if as_path(seen).starts_with("/dev") { TMPFS } else { DISK }, S_IFDIR | 0o755)
            }
            Source::OfTheProcess => Inode { target: seen.into(), ..made_up(TMPFS, S_IFDIR | 0o555) },
            Source::Symlink(target) => {
                let mut it = made_up(TMPFS, S_IFLNK | 0o777);
                (it.status.size, it.target) = (target.len() as u64, target.clone().into());
                it
            }
            Source::Device(number) => {
                let mut it = made_up(TMPFS, S_IFCHR | 0o666);
                it.status.rdev = *number;
                it
            }
        };
        Ok(Some(self.inodes.entry(root.status.inode).or_insert(root).status.inode))
    }
}
