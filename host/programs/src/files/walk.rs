//! Path resolution as in `path_resolution(7)`, the way back from an inode to its path, and the listing of a directory.

use std::collections::BTreeMap;

use trial_loader::{
    abi::{errno::*, files::*},
    line::{Dirent, PathAt, hash_name},
};

use super::{EntryKey, FileSystem, Result, as_path, require};
use crate::WORKING_DIRECTORY;

/// Linux follows at most this many symlinks in one path.
const MAXSYMLINKS: u32 = 40;
/// Bind mounts and the renames of another machine can make a directory its own ancestor.
const DEEPEST: usize = 1 << 16;

/// The end of a path.
#[derive(Default)]
pub struct Walked {
    pub directory: u64,
    /// The last component. It is empty for `/` and for an empty path.
    pub name: Vec<u8>,
    pub inode: Option<u64>,
    pub has_slash: bool,
    /// The absolute path, if it leads into a directory that the process makes up itself.
    pub redirected: Option<Vec<u8>>,
}

impl Walked {
    pub fn existing(&self) -> Result<u64> {
        self.inode.ok_or(ENOENT)
    }

    pub fn has_plain_name(&self) -> bool {
        !matches!(&self.name[..], b"" | b"." | b"..")
    }

    pub fn key(&self) -> EntryKey {
        (self.directory, self.name.clone())
    }
}

impl FileSystem {
    /// Only the last component may be missing. `is_entry` is for calls that create or remove it: they judge a slash at
    /// the end themselves.
    pub(super) fn walk(&mut self, at: &PathAt, is_entry: bool) -> Result<Walked> {
        let (mut path, mut done, mut links, mut directory) = (at.path.clone(), 0, 0, at.start);
        loop {
            if done == 0 {
                directory =
                    if path.starts_with(b"/") { self.namespace().root } else { self.known(directory)? };
            }
            done += path[done..].iter().take_while(|byte| **byte == b'/').count();
            let length = path[done..].iter().take_while(|byte| **byte != b'/').count();
            let (name, rest) = path[done..].split_at(length);
            if name.is_empty() {
                return Ok(Walked { directory, inode: Some(directory), ..Walked::default() });
            }
            require(self.inode(directory).is_directory(), ENOTDIR)?;
            self.check(directory, X_OK)?;
            let (is_last, has_slash) = (rest.iter().all(|byte| *byte == b'/'), !rest.is_empty());
            self.note_sought(directory, name);
            let inode = self.child(directory, name)?;
            let follows = !is_last || if has_slash { !is_entry } else { at.follows };
            match inode.map(|it| self.inode(it)) {
                Some(it) if it.is_directory() && !it.target.is_empty() => {
                    return Ok(Walked { redirected: Some([&it.target, rest].concat()), ..Walked::default() });
                }
                Some(it) if it.status.kind() == S_IFLNK && follows => {
                    require(links < MAXSYMLINKS, ELOOP)?;
                    (path, done, links) = ([&it.target, rest].concat(), 0, links + 1);
                }
                Some(it) if has_slash && !is_entry && !it.is_directory() => return Err(ENOTDIR),
                _ if is_last => {
                    return Ok(Walked { directory, name: name.into(), inode, has_slash, redirected: None });
                }
                _ => (directory, done) = (inode.ok_or(ENOENT)?, done + length),
            }
        }
    }

    pub(super) fn child(&mut self, directory: u64, name: &[u8]) -> Result<Option<u64>> {
        match name {
            b"." => return Ok(Some(directory)),
            b".." => return Ok(Some(self.parent(directory))),
            _ => require(name.len() <= NAME_MAX, ENAMETOOLONG)?,
        }
        if let Some(&root) = self.namespace().mounts.get(&directory).and_then(|it| it.get(name)) {
            if let Some(root) =
                root.filter(|it| self.namespace().is_container && !self.is_within(directory, *it))
            {
                self.namespace_mut().mount_points.insert(root, (directory, name.into()));
            }
            return Ok(root);
        }
        let Some(&inode) = self.inode(directory).entries.get(name) else {
            return self.look_up_lower(directory, name);
        };
        if self.namespace().is_container {
            self.namespace_mut().mount_points.remove(&inode);
        }
        let entry = &mut self.inode_mut(inode).entry;
        if entry.0 != directory || entry.1 != name {
            *entry = (directory, name.into());
        }
        Ok(Some(inode))
    }

    /// The entries from an inode up to the caller's root.
    pub(super) fn entries_above(&self, inode: u64) -> impl Iterator<Item = &EntryKey> {
        let entry_of = |inode: u64| {
            let own = Some(&self.inodes.get(&inode)?.entry).filter(|it| it.0 != 0);
            self.namespace().mount_points.get(&inode).or(own)
        };
        std::iter::successors(entry_of(inode), move |it| entry_of(it.0)).take(DEEPEST)
    }

    fn parent(&self, directory: u64) -> u64 {
        self.entries_above(directory).next().map_or(directory, |it| it.0)
    }

    /// Whether `directory` is `top`, or lies below it.
    pub(super) fn is_within(&self, directory: u64, top: u64) -> bool {
        directory == top || self.entries_above(directory).any(|it| it.0 == top)
    }

    pub(super) fn path_of(&self, inode: u64) -> Vec<u8> {
        let mut names: Vec<&[u8]> = self.entries_above(inode).map(|it| &it.1[..]).collect();
        names.reverse();
        [b"/", &names.join(&b'/')[..]].concat()
    }

    /// A path for a report. One in the working directory counts from it. `name` is empty, or an entry of `inode`.
    pub(super) fn shown(&self, inode: u64, name: &[u8]) -> String {
        let path = as_path(&self.path_of(inode)).join(as_path(name));
        let path = path.strip_prefix(WORKING_DIRECTORY).unwrap_or(&path).components().as_path();
        if path.as_os_str().is_empty() { ".".into() } else { path.to_string_lossy().into_owned() }
    }

    /// The entries in the order of a seeded hash of their names, as on ext4.
    pub(super) fn list(&mut self, directory: u64) -> Result<Vec<Dirent>> {
        let it = self.inode(directory);
        require(it.is_directory(), ENOTDIR)?;
        require(it.status.links > 0, ENOENT)?;
        let described = |inode: u64| (inode, self.inode(inode).status.kind());
        let mut all: BTreeMap<Vec<u8>, (u64, u32)> = self.list_lower(directory)?.into_iter().collect();
        all.extend(it.entries.iter().map(|(name, inode)| (name.clone(), described(*inode))));
        // What shows through a private directory has a name of the real machine.
        let namespace = self.namespace();
        let is_listed = |name: &Vec<u8>| {
            !it.is_writable
                || namespace.is_container
                    && (self.path_of(directory) != b"/tmp"
                        || namespace.volumes.contains_key(&(directory, name.clone())))
        };
        for (name, root) in
            namespace.mounts.get(&directory).into_iter().flatten().filter(|it| is_listed(it.0))
        {
            all.remove(name);
            all.extend(root.map(|root| (name.clone(), described(root))));
        }
        all.extend([(b".".into(), described(directory)), (b"..".into(), described(self.parent(directory)))]);
        let entry = |(name, (inode, kind)): (Vec<u8>, _)| Dirent {
            cookie: hash_name(self.seed, &name) >> 2,
            inode,
            kind,
            name,
        };
        let mut entries: Vec<Dirent> = all.into_iter().map(entry).collect();
        entries.sort_by_key(|it| it.cookie);
        self.note_access(directory, false);
        Ok(entries)
    }
}
