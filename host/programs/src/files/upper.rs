//! The real files of the run.
//!
//! The store has each content under its inode number. The mirror of a volume has hard links to them under the names that
//! the program sees, so that the simulator can read and write them by path. A mirror never has a symlink.

use std::{
    collections::BTreeSet,
    fs::{self, File},
    io::{self, Read, Seek},
    ops::Range,
    os::unix::fs::{MetadataExt, PermissionsExt},
    path::{Path, PathBuf},
};

use rustix::fs::{SeekFrom, seek};
use trial_loader::{
    abi::files::*,
    line::{DISK, LONG_AGO},
};

use super::{EntryKey, FileSystem, Result, as_path, errno, inode::blocks_of};

/// The parts of `bytes` in which a real file may have other bytes than zeros.
pub fn extents(file: &File, mut bytes: Range<u64>) -> impl Iterator<Item = Range<u64>> {
    std::iter::from_fn(move || {
        let start = seek(file, SeekFrom::Data(bytes.clone().next()?)).ok().filter(|it| *it < bytes.end)?;
        bytes.start = seek(file, SeekFrom::Hole(start)).ok()?.min(bytes.end);
        Some(start..bytes.start)
    })
}

pub(super) fn copy_sparse(from: &Path, to: &Path) -> io::Result<()> {
    let (from, mut to) = (File::open(from)?, File::create(to)?);
    let size = from.metadata()?.len();
    for extent in extents(&from, 0..size) {
        (&from).seek(io::SeekFrom::Start(extent.start))?;
        to.seek(io::SeekFrom::Start(extent.start))?;
        io::copy(&mut (&from).take(extent.end - extent.start), &mut to)?;
    }
    to.set_len(size)
}

impl FileSystem {
    pub(super) fn stored(&self, inode: u64) -> PathBuf {
        self.store.join(inode.to_string())
    }

    /// The inode whose content is at a real path.
    pub(super) fn inode_stored_at(&self, real: &Path) -> Option<u64> {
        // `/proc` adds the suffix for good when a branch of the run removes the file.
        let name = real.strip_prefix(&self.store).ok()?.to_str()?.trim_end_matches(" (deleted)");
        self.known(name.parse().ok()?).ok()
    }

    /// Where the content of a file is.
    pub(super) fn real(&self, inode: u64) -> PathBuf {
        let it = self.inode(inode);
        it.lower.as_ref().filter(|_| !it.is_stored).map_or_else(|| self.stored(inode), |it| it.real.clone())
    }

    pub(super) fn open_stored(&self, inode: u64) -> Result<File> {
        File::options().read(true).write(true).open(self.stored(inode)).map_err(errno)
    }

    /// Gives a regular file or a FIFO its place in the store.
    pub(super) fn copy_up(&mut self, inode: u64) -> Result<()> {
        if self.inode(inode).is_stored {
            return Ok(());
        }
        self.note_read(inode);
        let (it, stored) = (self.inode(inode), self.stored(inode));
        let (entry, is_lower) = (it.entry.clone(), it.lower.is_some());
        match (it.status.kind(), &it.lower) {
            (S_IFREG, Some(lower)) => copy_sparse(&lower.real, &stored).map_err(errno)?,
            (S_IFREG, None) => drop(File::create(stored).map_err(errno)?),
            (S_IFIFO, _) => rustix::fs::mkfifoat(rustix::fs::CWD, stored, 0o600.into()).map_err(errno)?,
            _ => return Ok(()),
        }
        self.inode_mut(inode).is_stored = true;
        if is_lower {
            self.generation += 1;
            self.diverge(entry.0);
            if self.inode(inode).status.links > 0 {
                self.add_to_mirror(&entry, inode);
            }
        }
        Ok(())
    }

    /// The place of a file in the mirror of its volume.
    pub(super) fn mirrored(&self, mut inode: u64) -> Option<PathBuf> {
        let mut names = Vec::new();
        while let (directory @ 1.., name) = &self.inode(inode).entry {
            names.push(as_path(name));
            inode = *directory;
        }
        Some([self.volumes.get(&inode)?.as_path()].into_iter().chain(names.into_iter().rev()).collect())
    }

    fn mirrored_entry(&self, (directory, name): &EntryKey) -> Option<PathBuf> {
        Some(self.mirrored(*directory)?.join(as_path(name)))
    }

    /// An error, such as a path that is too long, only hides the file from the simulator.
    pub(super) fn add_to_mirror(&self, entry: &EntryKey, inode: u64) {
        let (Some(path), it) = (self.mirrored_entry(entry), self.inode(inode)) else { return };
        if it.is_directory() && fs::create_dir_all(&path).is_ok() {
            it.entries.iter().for_each(|(name, child)| self.add_to_mirror(&(inode, name.clone()), *child));
        } else if it.is_regular() && it.is_stored && fs::hard_link(self.stored(inode), &path).is_err() {
            let _ = path.parent().map(fs::create_dir_all);
            let _ = fs::hard_link(self.stored(inode), &path);
        }
    }

    pub(super) fn remove_from_mirror(&self, entry: &EntryKey, inode: u64) {
        if let Some(path) = self.mirrored_entry(entry) {
            let _ = if self.inode(inode).is_directory() {
                fs::remove_dir_all(path)
            } else {
                fs::remove_file(path)
            };
        }
    }

    /// Takes over what the simulator has changed in the mirrors of the caller's volumes. It counts as synced.
    pub fn adopt_mirrors(&mut self) {
        let mounted = self.volumes.iter().filter(|it| self.namespace().mount_points.contains_key(it.0));
        let mut left: Vec<(u64, PathBuf)> = mounted.map(|(root, mirror)| (*root, mirror.clone())).collect();
        while let Some((directory, mirror)) = left.pop() {
            let real = fs::read_dir(&mirror).into_iter().flatten().flatten();
            let mut names: BTreeSet<Vec<u8>> = real.map(|it| it.file_name().into_encoded_bytes()).collect();
            let is_mirrored = |inode: u64| {
                self.inode(inode).lower.is_none()
                    && matches!(self.inode(inode).status.kind(), S_IFREG | S_IFDIR)
            };
            names.extend(
                self.inode(directory).entries.iter().filter(|it| is_mirrored(*it.1)).map(|it| it.0.clone()),
            );
            for name in names {
                let path = mirror.join(as_path(&name));
                if self.volumes.values().all(|it| *it != path)
                    && let Ok(Some(inode)) = self.adopt(&(directory, name), &path)
                    && self.inode(inode).is_directory()
                {
                    left.push((inode, path));
                }
            }
        }
    }

    /// Makes an entry agree with the mirror. Returns its inode.
    fn adopt(&mut self, entry: &EntryKey, path: &Path) -> Result<Option<u64>> {
        let real = match path.symlink_metadata() {
            Err(error) if error.kind() == io::ErrorKind::NotFound => None,
            real => Some(real.map_err(errno)?).filter(|it| it.is_dir() || it.is_file()),
        };
        let known = self.entry(entry).or_else(|| self.look_up_lower(entry.0, &entry.1).ok()?);
        let mut inode = known.filter(|inode| match &real {
            Some(real) if real.is_dir() => self.inode(*inode).is_directory(),
            Some(real) => self.stored(*inode).metadata().is_ok_and(|it| it.ino() == real.ino()),
            None => false,
        });
        if inode.is_none() {
            self.load(entry.0)?;
            if let Some(known) = known {
                self.commit(self.caller.machine);
                self.remove_all_below(known);
                self.detach(entry);
                self.notify_entry(entry, known, IN_DELETE, 0);
                self.free_if_unused(known);
            }
            let Some(real) = &real else { return Ok(None) };
            let permissions = if real.mode() & 0o100 == 0 { 0o644 } else { 0o755 };
            let new = self.new_inode(DISK, real.mode() & S_IFMT | permissions);
            if real.is_file() {
                fs::hard_link(path, self.stored(new)).map_err(errno)?;
                self.inode_mut(new).is_stored = true;
            }
            self.attach(entry, new);
            self.notify_entry(entry, new, IN_CREATE, 0);
            inode = Some(new);
        }
        if let (Some(inode), Some(real)) = (inode, real)
            && real.is_file()
            && real.len() != self.inode(inode).status.size
        {
            self.inode_mut(inode).resize(real.len());
            self.inode_mut(inode).fill(blocks_of(0, real.len()));
            self.make_durable(inode);
        }
        Ok(inode)
    }

    /// Copies the regular files that have changed in the volume with this mirror.
    pub fn keep_written(&self, mirror: &Path, to: &Path) -> io::Result<()> {
        self.keep_below(
            self.volumes.iter().filter(|it| it.1 == mirror).map(|it| (*it.0, to.to_owned())).collect(),
        )
    }

    /// The same for the machines' own disks.
    pub fn keep_disks(&self, to: &Path) -> io::Result<()> {
        self.keep_below(self.disks.iter().map(|(path, root)| (*root, to.join(path))).collect())
    }

    fn keep_below(&self, mut left: Vec<(u64, PathBuf)>) -> io::Result<()> {
        while let Some((inode, to)) = left.pop() {
            let it = self.inode(inode);
            left.extend(it.entries.iter().map(|(name, child)| (*child, to.join(as_path(name)))));
            if it.is_regular() && it.status.ctime != LONG_AGO {
                to.parent().map_or(Ok(()), fs::create_dir_all)?;
                copy_sparse(&self.real(inode), &to)?;
                fs::set_permissions(to, fs::Permissions::from_mode(it.status.mode & 0o755 | 0o600))?;
            }
        }
        Ok(())
    }
}
