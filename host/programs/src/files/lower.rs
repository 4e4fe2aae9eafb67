//! The real files from before the run. They get their inodes when they are looked up, and are only ever read.

use std::{
    fs, io,
    os::unix::fs::MetadataExt,
    path::{Path, PathBuf},
    sync::Arc,
};

use trial_image::Image;
use trial_loader::{
    abi::files::*,
    line::{FileStatus, LEFT_OUT, Shortcut, inode_below},
};

use super::{
    FileSystem, Result, as_bytes, as_path, errno,
    inode::{Inode, Lower, blocks_of},
    relocation,
};

/// A file of an image. Only its content is at the real path.
pub fn of_image(inode: u64, real: PathBuf, image: &Arc<Image>, number: usize) -> Inode {
    let file = image.file(number);
    let status = FileStatus::of_image(
        inode,
        [file.mode.into(), file.owner.into(), file.group.into(), file.mtime, file.size],
    );
    let lower =
        Some(Lower { real, is_users: false, is_loaded: false, in_image: Some((image.clone(), number)) });
    let mut it = Inode { status, lower, target: file.target.into(), ..Inode::default() };
    it.status.size += file.target.len() as u64;
    if it.is_regular() {
        it.fill(blocks_of(0, file.size));
    }
    it
}

impl FileSystem {
    /// The real directory, while `Inode::entries` lacks some of its entries.
    fn unloaded(&self, directory: u64) -> Option<&Lower> {
        self.inode(directory).lower.as_ref().filter(|it| !it.is_loaded)
    }

    pub(super) fn shortcut(&self, inode: u64) -> Option<Shortcut> {
        let (it, Lower { real, is_users, in_image, .. }) = (self.inode(inode), self.unloaded(inode)?);
        let differs = it.has_diverged
            || self.check(inode, X_OK).is_err()
            || in_image.is_none() && self.leads_to_hidden(real)
            || *is_users && relocation::may_rewrite_in(real);
        (!differs).then(|| Shortcut {
            inode,
            seen: self.path_of(inode),
            real: as_bytes(real).into(),
            is_users: *is_users,
            is_writable: it.is_writable,
            attributes: in_image
                .as_ref()
                .map_or(Vec::new(), |(image, it)| as_bytes(&image.attributes(*it)).into()),
        })
    }

    fn leads_to_hidden(&self, real: &Path) -> bool {
        self.hidden.iter().any(|it| as_bytes(it).starts_with(as_bytes(real)) && it.starts_with(real))
    }

    /// The real directories of the machine itself that have got an inode.
    pub fn system_directories(&self) -> impl Iterator<Item = &PathBuf> {
        let lowers = self.inodes.values().filter(|it| it.is_directory()).filter_map(|it| it.lower.as_ref());
        lowers.filter(|it| !it.is_users && it.in_image.is_none()).map(|it| &it.real)
    }

    /// A directory with nothing but hidden paths is hidden, too: the first run makes `target` for `target/trial`.
    pub fn is_hidden(&self, real: &Path, name: &[u8], is_users: bool) -> bool {
        let has_only_hidden = |mut entries: fs::ReadDir| {
            entries.all(|it| it.is_ok_and(|it| self.is_hidden(&it.path(), b"", false)))
        };
        is_users
            && (LEFT_OUT.contains(&name) && !relocation::is_cache_of_packages(real)
                || relocation::is_cache_with_paths(name))
            || self.leads_to_hidden(real)
                && (self.hidden.iter().any(|it| it == real) || fs::read_dir(real).is_ok_and(has_only_hidden))
    }

    pub(super) fn read_lower(
        &self,
        directory: u64,
        name: &[u8],
        real: PathBuf,
        is_users: bool,
    ) -> io::Result<Inode> {
        let it = real.symlink_metadata()?;
        let status = FileStatus::of_real(directory, name, is_users, (it.mode(), it.len(), it.mtime()));
        let mut inode = Inode { status, ..Inode::default() };
        if it.is_symlink() {
            let target = real.read_link()?;
            inode.target =
                as_bytes(&if is_users { self.relocation.of_symlink(&real, target) } else { target }).into();
            inode.status.size = inode.target.len() as u64;
        } else if it.is_file() {
            if is_users && let Some(content) = self.relocation.rewritten(&real) {
                fs::write(self.stored(status.inode), &content)?;
                (inode.is_stored, inode.status.size) = (true, content.len() as u64);
            }
            inode.fill(blocks_of(0, inode.status.size));
        }
        Ok(Inode { lower: Some(Lower { real, is_users, is_loaded: false, in_image: None }), ..inode })
    }

    pub(super) fn look_up_lower(&mut self, directory: u64, name: &[u8]) -> Result<Option<u64>> {
        let Some(lower) = self.unloaded(directory) else { return Ok(None) };
        let real = lower.real.join(as_path(name));
        let it = match &lower.in_image {
            Some((image, number)) => match image.look_up(*number, name) {
                Some(number) => of_image(inode_below(directory, name), real, image, number),
                None => return Ok(None),
            },
            None if self.is_hidden(&real, name, lower.is_users) => return Ok(None),
            None => match self.read_lower(directory, name, real, lower.is_users) {
                Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
                read => read.map_err(errno)?,
            },
        };
        let (inode, is_writable) = (it.status.inode, self.inode(directory).is_writable);
        self.inodes.insert(inode, Inode { entry: (directory, name.into()), is_writable, ..it });
        self.inode_mut(directory).entries.insert(name.into(), inode);
        self.extend_trust_store(inode, name);
        Ok(Some(inode))
    }

    /// The names in the real directory, each with its inode number and its type.
    pub(super) fn list_lower(&self, directory: u64) -> Result<Vec<(Vec<u8>, (u64, u32))>> {
        let Some(lower) = self.unloaded(directory) else { return Ok(Vec::new()) };
        if let Some((image, number)) = &lower.in_image {
            let files = image.entries(*number).map(|it| image.file(it));
            return Ok(files
                .map(|it| (it.name.into(), (inode_below(directory, it.name), it.mode & S_IFMT)))
                .collect());
        }
        let described = |entry: fs::DirEntry| {
            let name = entry.file_name().into_encoded_bytes();
            let kind = match entry.file_type().ok()? {
                it if it.is_file() => S_IFREG,
                it if it.is_dir() => S_IFDIR,
                _ => entry.metadata().ok()?.mode() & S_IFMT,
            };
            let inode = inode_below(directory, &name);
            (!self.is_hidden(&entry.path(), &name, lower.is_users)).then_some((name, (inode, kind)))
        };
        Ok(fs::read_dir(&lower.real).map_err(errno)?.flatten().filter_map(described).collect())
    }

    /// Takes over all entries of the real directory, so that they can change.
    pub(super) fn load(&mut self, directory: u64) -> Result<()> {
        for (name, _) in self.list_lower(directory)? {
            self.child(directory, &name)?;
        }
        self.inode_mut(directory).lower.iter_mut().for_each(|it| it.is_loaded = true);
        self.diverge(directory);
        Ok(())
    }

    /// Notes that the run depends on a real file. A rewritten one differs between checkouts that give the same run.
    /// The digest of an image stands for all its files.
    pub(super) fn note_read(&mut self, inode: u64) {
        let it = &self.inodes[&inode];
        if let Some(lower) = it.lower.as_ref().filter(|lower| it.is_regular() && lower.in_image.is_none()) {
            self.read.extend(if it.is_stored && !self.trust.extended.contains(&inode) {
                relocation::source_of_cache(&lower.real)
            } else {
                Some(lower.real.clone())
            });
        }
    }
}
