//! Prepares the files of a container before its command starts: volumes, bind mounts, and the directories that they need.

use std::{
    io::{self, ErrorKind},
    path::{Path, PathBuf},
};

use trial_loader::{
    abi::{errno::Stop, files::*},
    line::{BLOCK, Credentials, DISK, FileStatus, LONG_AGO, PathAt, TMPFS, USER, inode_below},
};

use super::{
    EntryKey, FileSystem, Mount, Source, as_bytes, as_path,
    inode::{Inode, Lower},
    walk::Walked,
};

pub(super) fn io_error(stop: Stop) -> io::Error {
    if let Stop::Error(number) = stop {
        io::Error::from_raw_os_error(number)
    } else {
        ErrorKind::Other.into()
    }
}

impl FileSystem {
    fn walk_path(&mut self, start: u64, path: &Path) -> io::Result<Walked> {
        self.namespaces.get(&self.caller.machine).ok_or(ErrorKind::NotFound)?;
        let at = self
            .walk(&PathAt { start, path: as_bytes(path).into(), follows: true }, false)
            .map_err(io_error)?;
        if at.redirected.is_some() { Err(ErrorKind::Unsupported.into()) } else { Ok(at) }
    }

    pub(super) fn inode_at(&mut self, start: u64, path: &Path) -> io::Result<u64> {
        self.walk_path(start, path)?.existing().map_err(io_error)
    }

    /// The real file with the content of a regular file.
    pub fn content_at(&mut self, path: &Path) -> io::Result<PathBuf> {
        let inode = self.inode_at(0, path)?;
        self.note_read(inode);
        if self.inode(inode).is_regular() {
            Ok(self.real(inode))
        } else {
            Err(io::Error::other("it is no regular file"))
        }
    }

    /// The file that `execvp` would run in this directory.
    pub fn find_command(&mut self, directory: u64, command: &str, path: &str) -> Option<PathBuf> {
        if command.contains('/') {
            return self.inode_at(directory, command.as_ref()).ok().map(|_| command.into());
        }
        path.split(':').map(|it| Path::new(it).join(command)).find(|it| {
            self.inode_at(directory, it)
                .is_ok_and(|it| self.inode(it).is_regular() && self.check(it, X_OK).is_ok())
        })
    }

    /// The user and the group of a directory that no program has made. In an image that is root.
    fn usual_owner(&self, near: u64) -> u32 {
        if self.inode(near).lower.as_ref().is_some_and(|it| it.in_image.is_some()) { 0 } else { USER }
    }

    /// `mkdir -p`. No power loss takes it back. On a read-only mount, the directories are made up.
    fn make_directories(&mut self, start: u64, path: &Path) -> io::Result<u64> {
        let owner = self.usual_owner(start);
        path.iter().try_fold(start, |directory, name| {
            let at = self.walk_path(directory, name.as_ref())?;
            if at.inode.is_none() && self.inode(at.directory).is_writable {
                self.load(at.directory).map_err(io_error)?;
                let device = self.inode(at.directory).status.device;
                let inode = self.new_inode(device, S_IFDIR);
                self.inode_mut(inode).status = FileStatus {
                    owner,
                    group: owner,
                    ..FileStatus::new(device, inode, S_IFDIR | 0o755, LONG_AGO)
                };
                self.set_entries(&[(at.key(), Some(inode))]);
            } else if at.inode.is_none() {
                self.mount(&Mount(self.path_to(&at), Source::Empty))?;
            }
            self.inode_at(directory, name.as_ref())
        })
    }

    fn path_to(&self, at: &Walked) -> PathBuf {
        as_path(&self.path_of(at.directory)).join(as_path(&at.name))
    }

    /// The inode of a working directory. If it is missing on a read-only mount, it becomes the volume with this mirror.
    pub fn enter(&mut self, path: &Path, mirror: &Path) -> io::Result<u64> {
        let is_missing = self.inode_at(0, path).is_err();
        let mut inode = self.make_directories(self.namespace().root, path)?;
        if is_missing && !self.inode(inode).is_writable {
            inode = self.volume_for(path, mirror)?;
            self.mount_volume(path, inode, false)?;
        }
        if self.inode(inode).is_directory() { Ok(inode) } else { Err(ErrorKind::NotADirectory.into()) }
    }

    /// The root of the volume with this mirror. A new one is a copy of the directory that the image has at `target`.
    pub fn volume_for(&mut self, target: &Path, mirror: &Path) -> io::Result<u64> {
        let (inode, owner) = (inode_below(0, as_bytes(target)), self.usual_owner(self.namespace().root));
        let (status, lower) = match self.inode_at(0, target).map(|it| self.inode(it)) {
            Ok(it @ Inode { lower: Some(lower), .. }) if it.is_directory() && lower.in_image.is_some() => {
                (FileStatus { inode, ..it.status }, Some(Lower { is_loaded: false, ..lower.clone() }))
            }
            _ => (
                FileStatus { owner, group: owner, ..FileStatus::new(DISK, inode, S_IFDIR | 0o755, LONG_AGO) },
                None,
            ),
        };
        self.volume(as_bytes(target), mirror, Inode { status, lower, ..Inode::default() })
    }

    /// The inode of a path in the volume with this mirror. As in Docker, it must exist.
    pub fn part_of_volume(&mut self, mirror: &Path, path: &Path) -> io::Result<u64> {
        let root =
            self.volumes.iter().find(|it| it.1 == mirror).map(|it| *it.0).ok_or(ErrorKind::NotFound)?;
        let inode = self.inode_at(root, path)?;
        self.inode_mut(inode).references += 1;
        Ok(inode)
    }

    /// The inode of a path in a volume. A missing one becomes a directory, as in Docker.
    pub fn bind_source(&mut self, volume: &Mount, path: &Path) -> io::Result<u64> {
        let root = self.root_of(volume)?.ok_or(ErrorKind::NotFound)?;
        let inode = self.make_directories(root, path)?;
        // The mount keeps the file, even if another machine removes it.
        self.inode_mut(inode).references += 1;
        Ok(inode)
    }

    /// Returns the mount point without symlinks.
    pub fn mount_volume(&mut self, target: &Path, root: u64, is_read_only: bool) -> io::Result<PathBuf> {
        self.make_directories(self.namespace().root, target.parent().unwrap_or(target))?;
        let at = self.walk_path(0, target)?;
        match (at.inode.map(|it| self.inode(it).is_directory()), self.inode(root).is_directory()) {
            _ if !at.has_plain_name() => return Err(ErrorKind::InvalidInput.into()),
            (Some(true), false) => return Err(ErrorKind::IsADirectory.into()),
            (Some(false), true) => return Err(ErrorKind::NotADirectory.into()),
            _ => {}
        }
        let place = self.path_to(&at);
        self.mount(&Mount(place.clone(), Source::Bind(root)))?;
        self.namespace_mut().volumes.insert(at.key(), is_read_only);
        Ok(place)
    }

    /// Removes all files of the caller's tmpfs at `target`, if that is mounted yet.
    pub fn empty_tmpfs(&mut self, target: &Path) {
        self.credentials = Credentials::root();
        if let Ok(root) = self.inode_at(0, target)
            && self.inode(root).status.device == TMPFS
        {
            self.remove_all_below(root);
        }
    }

    /// The bytes that files take in the caller's tmpfs at `target`, also those that are deleted and still open. Mapped
    /// blocks are left out, because the program may never have touched them.
    pub fn used_in_tmpfs(&mut self, target: &Path) -> u64 {
        self.credentials = Credentials::root();
        let Ok(root) = self.inode_at(0, target) else { return 0 };
        let created = self.inodes.range(..=self.last_inode);
        let inside = created.filter(|(number, file)| {
            let mut directories = self.entries_above(**number).map(|entry| entry.0);
            file.status.device == TMPFS
                && file.is_regular()
                && directories.find(|it| self.namespace().mount_points.contains_key(it)) == Some(root)
        });
        let unmapped = inside.flat_map(|(_, file)| {
            file.allocated.within(0..u64::MAX).flat_map(move |blocks| file.mapped.gaps(blocks))
        });
        unmapped.map(|blocks| (blocks.end - blocks.start) * BLOCK).sum()
    }

    /// Notes that what the caller sees at `seen` is a part of its own disk.
    pub fn add_to_disk(&mut self, name: PathBuf, seen: &Path) -> io::Result<()> {
        self.namespace_mut().is_container = true;
        self.inode_at(0, seen).map(|inode| _ = self.disks.insert(name, inode))
    }

    /// Shows the caller the own disks of all machines that have started.
    pub fn mount_disks(&mut self, below: &Path) -> io::Result<()> {
        self.namespace_mut().is_container = true;
        self.disks
            .clone()
            .into_iter()
            .try_for_each(|(name, it)| self.mount(&Mount(below.join(name), Source::Bind(it))))
    }

    /// The mount point of the container's volume that has an inode.
    pub(super) fn volume_above(&self, inode: u64) -> Option<&EntryKey> {
        let volumes = Some(&self.namespace().volumes).filter(|it| !it.is_empty())?;
        self.entries_above(inode).find(|it| volumes.contains_key(it))
    }

    pub(super) fn is_in_read_only_volume(&self, inode: u64) -> bool {
        self.volume_above(inode).is_some_and(|it| self.namespace().volumes[it])
    }
}
