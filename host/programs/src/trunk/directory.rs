//! Restores the real files of a run, with their names and inodes.
//!
//! A hard link keeps each inode. A saved file gets an mtime in 1970, which no program sees. So any later write shows, however
//! coarse the file system's clock is. A trunk that is a branch uses another second, so its own trunk restores those files, too.

use std::{
    collections::{BTreeMap, BTreeSet},
    fs::{self, File, Metadata},
    io,
    os::unix::fs::MetadataExt,
    path::{Path, PathBuf},
    time::{Duration, SystemTime, UNIX_EPOCH},
};

use rustix::fs::{SealFlags, fcntl_get_seals};

use super::{
    RealInode,
    backup::{Backup, Extent, holes},
    real_inode,
};
use crate::files::{extents, zero};

#[derive(Default)]
pub struct SavedFiles {
    pub root: PathBuf,
    /// All below the root. A directory has `None`.
    names: BTreeMap<PathBuf, Option<RealInode>>,
    files: BTreeMap<RealInode, SavedFile>,
    /// The files that can change without a new mtime.
    pub mapped: BTreeSet<RealInode>,
}

struct SavedFile {
    /// A path that no branch changes.
    path: PathBuf,
    metadata: Metadata,
    seals: Option<SealFlags>,
    extents: Vec<Extent>,
}

/// Visits all below a directory, except the backup. `visit` says whether the entry is still there.
fn walk(
    root: &Path,
    backup: &Path,
    mut visit: impl FnMut(&Path, &Metadata) -> io::Result<bool>,
) -> io::Result<()> {
    let mut left = vec![root.to_owned()];
    while let Some(directory) = left.pop() {
        for entry in fs::read_dir(directory)?.collect::<io::Result<Vec<_>>>()? {
            let (path, metadata) = (entry.path(), entry.metadata()?);
            if path != backup && visit(&path, &metadata)? && metadata.is_dir() {
                left.push(path);
            }
        }
    }
    Ok(())
}

fn mark_of(backup: &Backup) -> SystemTime {
    UNIX_EPOCH + Duration::from_secs(backup.depth.into())
}

fn inode_of_file(metadata: &Metadata) -> Option<RealInode> {
    (!metadata.is_dir()).then(|| real_inode(metadata))
}

impl SavedFiles {
    pub fn new<'a>(
        root: &Path,
        unnamed: impl Iterator<Item = &'a Path>,
        backup: &mut Backup,
    ) -> io::Result<SavedFiles> {
        let mut it = SavedFiles { root: root.into(), ..SavedFiles::default() };
        walk(root, &backup.all.clone(), |path, metadata| {
            it.names.insert(path.into(), inode_of_file(metadata));
            if let Some(inode) = inode_of_file(metadata).filter(|inode| !it.has(*inode)) {
                let link = backup.directory.join(it.files.len().to_string());
                fs::hard_link(path, &link)?;
                it.files.insert(inode, SavedFile::new(link, metadata.clone(), backup)?);
            }
            Ok(true)
        })?;
        for path in unnamed {
            let metadata = path.metadata()?;
            if it.mapped.insert(real_inode(&metadata)) && !it.has(real_inode(&metadata)) {
                it.files.insert(real_inode(&metadata), SavedFile::new(path.into(), metadata, backup)?);
            }
        }
        Ok(it)
    }

    pub fn has(&self, inode: RealInode) -> bool {
        self.files.contains_key(&inode)
    }

    pub fn inode_at(&self, path: &Path) -> Option<RealInode> {
        *self.names.get(path)?
    }

    /// Returns the files that may have had another content.
    pub fn restore(&self, backup: &Backup) -> io::Result<BTreeSet<RealInode>> {
        let (mut changed, mut found) = (self.mapped.clone(), BTreeSet::new());
        walk(&self.root, &backup.all, |path, metadata| {
            let Some((path, inode)) =
                self.names.get_key_value(path).filter(|it| *it.1 == inode_of_file(metadata))
            else {
                return if metadata.is_dir() { fs::remove_dir_all(path) } else { fs::remove_file(path) }
                    .and(Ok(false));
            };
            changed.extend(inode.filter(|_| metadata.mtime() != i64::from(backup.depth)));
            found.insert(path.as_os_str());
            Ok(true)
        })?;
        for (path, inode) in self.names.iter().filter(|it| !found.contains(it.0.as_os_str())) {
            inode.map_or_else(|| fs::create_dir(path), |it| fs::hard_link(&self.files[&it].path, path))?;
            changed.extend(inode);
        }
        let mut regular = changed.iter().map(|it| &self.files[it]).filter(|it| it.metadata.is_file());
        regular.try_for_each(|it| it.restore(backup))?;
        Ok(changed)
    }
}

impl SavedFile {
    fn new(path: PathBuf, metadata: Metadata, backup: &mut Backup) -> io::Result<SavedFile> {
        let mut it = SavedFile { path, metadata, seals: None, extents: Vec::new() };
        if it.metadata.is_file() {
            let file = File::open(&it.path)?;
            it.extents = extents(&file, 0..it.metadata.len())
                .map(|it| backup.save(&file, it))
                .collect::<io::Result<_>>()?;
            it.seals = fcntl_get_seals(&file).ok();
            file.set_modified(mark_of(backup))?;
        }
        Ok(it)
    }

    fn restore(&self, backup: &Backup) -> io::Result<()> {
        fs::set_permissions(&self.path, self.metadata.permissions())?;
        let (file, size) = (File::options().read(true).write(true).open(&self.path)?, self.metadata.len());
        if fcntl_get_seals(&file).ok() != self.seals {
            return Err(super::unsupported("a branch has sealed a memfd"));
        }
        if file.metadata()?.len() != size {
            file.set_len(size)?;
        }
        holes(&self.extents, 0..size).flat_map(|it| extents(&file, it)).try_for_each(|it| zero(&file, it))?;
        self.extents.iter().try_for_each(|it| backup.restore(&file, it))?;
        file.set_modified(mark_of(backup))
    }
}
