//! The calls that create, remove and move entries of directories. Errors come in Linux's order.

use trial_loader::{
    abi::{errno::*, files::*, process::CAP_MKNOD},
    line::PathAt,
};

use super::{EntryKey, FileSystem, Result, journal::Record, require, walk::Walked};
use crate::{Disk, Refusal, Report};

/// The most links to a file on ext4.
const EXT4_LINK_MAX: u32 = 65_000;

impl FileSystem {
    pub(super) fn entry(&self, (directory, name): &EntryKey) -> Option<u64> {
        self.inode(*directory).entries.get(name).copied()
    }

    /// A directory from before the run has one link, which says that its subdirectories are not counted.
    pub(super) fn attach(&mut self, entry: &EntryKey, inode: u64) {
        let it = self.inode(inode);
        let is_directory = it.is_directory();
        let links = match is_directory && it.lower.is_none() {
            true => 2 + it.entries.values().filter(|it| self.inode(**it).is_directory()).count() as u32,
            false => it.status.links + 1,
        };
        let it = self.inode_mut(inode);
        (it.entry, it.status.links) = (entry.clone(), links);
        let parent = self.inode_mut(entry.0);
        parent.entries.insert(entry.1.clone(), inode);
        parent.status.links += u32::from(is_directory && parent.lower.is_none());
    }

    pub(super) fn detach(&mut self, entry: &EntryKey) -> Option<u64> {
        let inode = self.inode_mut(entry.0).entries.remove(&entry.1)?;
        let status = &mut self.inode_mut(inode).status;
        let kind = status.kind();
        status.links = if kind == S_IFDIR { 0 } else { status.links - 1 };
        let parent = self.inode_mut(entry.0);
        parent.status.links -= u32::from(kind == S_IFDIR && parent.lower.is_none());
        self.generation += u64::from(matches!(kind, S_IFDIR | S_IFLNK));
        Some(inode)
    }

    /// Empties a directory, but not its mirror.
    pub(super) fn remove_all_below(&mut self, top: u64) {
        let mut left = vec![top];
        while let Some(&inode) = left.last() {
            match self.inode(inode).entries.first_key_value() {
                None => drop(left.pop()),
                Some((_, child)) if !self.inode(*child).entries.is_empty() => left.push(*child),
                Some((name, &child)) => {
                    self.detach(&(inode, name.clone()));
                    self.free_if_unused(child);
                }
            }
        }
    }

    /// Gives entries other inodes, in one step. Returns those that they had.
    pub(super) fn set_entries(
        &mut self,
        changes: &[(EntryKey, Option<u64>)],
    ) -> Vec<(EntryKey, Option<u64>)> {
        let before: Vec<_> = changes.iter().map(|(entry, _)| (entry.clone(), self.detach(entry))).collect();
        for (entry, inode) in &before {
            inode.iter().for_each(|inode| self.remove_from_mirror(entry, *inode));
        }
        for (entry, inode) in changes.iter().filter_map(|it| Some((&it.0, it.1?))) {
            self.attach(entry, inode);
            self.add_to_mirror(entry, inode);
        }
        before
    }

    /// The same as a call of the program, with times and a record in the journal.
    fn change_entries(&mut self, after: Vec<(EntryKey, Option<u64>)>) {
        let before = self.set_entries(&after);
        for (entry, inode) in before.iter().chain(&after) {
            self.modify(entry.0);
            inode.iter().for_each(|inode| _ = self.change(*inode));
        }
        self.last_change = after[0].0.clone();
        self.record(self.last_change.0, Record::Entries { before, after });
    }

    fn may_change(&mut self, at: &Walked) -> Result<()> {
        self.check_mount(at.directory, &at.name)?;
        require(self.inode(at.directory).status.links > 0, ENOENT)?;
        self.check(at.directory, W_OK | X_OK)?;
        let owns = |inode: u64| self.credentials.owns(&self.inode(inode).status);
        let is_sticky = self.inode(at.directory).status.mode & S_ISVTX != 0;
        require(!is_sticky || owns(at.directory) || at.inode.is_none_or(owns), EPERM)?;
        require(at.inode.is_none_or(|it| !self.namespace().mount_points.contains_key(&it)), EBUSY)?;
        self.load(at.directory)
    }

    fn may_remove(&mut self, at: &Walked, is_directory: bool) -> Result<()> {
        self.may_change(at)?;
        require(
            self.inode(at.existing()?).is_directory() == is_directory,
            if is_directory { ENOTDIR } else { EISDIR },
        )
    }

    fn check_empty(&mut self, inode: u64) -> Result<()> {
        if self.inode(inode).is_directory() {
            self.load(inode)?;
        }
        let has_volume = self.namespace().volumes.keys().any(|it| it.0 == inode);
        require(self.inode(inode).entries.is_empty() && !has_volume, ENOTEMPTY)
    }

    pub(super) fn make(&mut self, at: &Walked, mut mode: u32, target: Vec<u8>, disk: &Disk) -> Result<u64> {
        require(at.inode.is_none(), EEXIST)?;
        require(!at.has_slash || mode & S_IFMT == S_IFDIR, ENOENT)?;
        self.may_change(at)?;
        if matches!(mode & S_IFMT, S_IFCHR | S_IFBLK) {
            if self.credentials.can(CAP_MKNOD) {
                self.reports.push(Report::Refused(Refusal::Feature("mknod of a device".into())));
            }
            return Err(EPERM);
        }
        let parent = self.inode(at.directory).status;
        if mode & S_IFMT == S_IFDIR {
            // Only a directory needs a block at once.
            require(!self.is_full(at.directory, disk), ENOSPC)?;
            mode |= parent.mode & S_ISGID;
        }
        let inode = self.new_inode(parent.device, mode);
        if parent.mode & S_ISGID != 0 {
            self.inode_mut(inode).status.group = parent.group;
        }
        self.copy_up(inode)?;
        self.inode_mut(inode).status.size += target.len() as u64;
        self.inode_mut(inode).target = target;
        self.inode_mut(inode).writer = Some(self.caller.machine);
        self.change_entries(vec![(at.key(), Some(inode))]);
        self.notify_entry(&at.key(), inode, IN_CREATE, 0);
        Ok(inode)
    }

    pub(super) fn remove(&mut self, at: &Walked, is_directory: bool) -> Result<()> {
        let inode = match (&at.name[..], is_directory) {
            (b"" | b"." | b"..", false) => return Err(EISDIR),
            (b"", _) => return Err(EBUSY),
            (b".", _) => return Err(EINVAL),
            (b"..", _) => return Err(ENOTEMPTY),
            _ => at.existing()?,
        };
        require(
            is_directory || !at.has_slash,
            if self.inode(inode).is_directory() { EISDIR } else { ENOTDIR },
        )?;
        self.may_remove(at, is_directory)?;
        self.check_empty(inode)?;
        self.change_entries(vec![(at.key(), None)]);
        if !is_directory {
            self.notify_self(inode, IN_ATTRIB);
        }
        self.end_watches(inode);
        self.notify_entry(&at.key(), inode, IN_DELETE, 0);
        self.free_if_unused(inode);
        Ok(())
    }

    /// The second path of a call.
    fn walk_to(&mut self, to: &PathAt) -> Result<Walked> {
        Some(self.walk(to, true)?).filter(|it| it.redirected.is_none()).ok_or(EXDEV)
    }

    /// A machine's directories are one disk, but each volume of a container is a mount.
    fn check_same_mount(&self, one: u64, other: u64) -> Result<()> {
        let mount = |inode| {
            (self.inode(inode).status.device, self.inode(inode).is_writable, self.volume_above(inode))
        };
        require(mount(one) == mount(other), EXDEV)
    }

    pub(super) fn link(&mut self, inode: u64, to: &PathAt) -> Result<()> {
        let to = self.walk_to(to)?;
        require(to.inode.is_none(), EEXIST)?;
        require(!to.has_slash, ENOENT)?;
        self.may_change(&to)?;
        self.check_same_mount(inode, to.directory)?;
        let it = self.inode(inode);
        require(!it.is_directory(), EPERM)?;
        require(it.status.links > 0 || it.is_linkable, ENOENT)?;
        require(it.status.links < EXT4_LINK_MAX, EMLINK)?;
        self.copy_up(inode)?;
        self.inode_mut(inode).is_linkable = false;
        self.change_entries(vec![(to.key(), Some(inode))]);
        self.notify_self(inode, IN_ATTRIB);
        self.notify_entry(&to.key(), inode, IN_CREATE, 0);
        Ok(())
    }

    pub(super) fn rename(&mut self, from: &Walked, to: &PathAt, flags: u64) -> Result<()> {
        let to = &self.walk_to(to)?;
        self.check_same_mount(from.directory, to.directory)?;
        require(from.has_plain_name(), EBUSY)?;
        require(to.has_plain_name(), if flags == RENAME_NOREPLACE { EEXIST } else { EBUSY })?;
        let inode = from.existing()?;
        require(flags != RENAME_NOREPLACE || to.inode.is_none(), EEXIST)?;
        let exchanged = (flags == RENAME_EXCHANGE).then(|| to.existing()).transpose()?;
        let [moves_directory, hits_directory] =
            [inode, exchanged.unwrap_or(inode)].map(|it| self.inode(it).is_directory());
        require((moves_directory || !from.has_slash) && (hits_directory || !to.has_slash), ENOTDIR)?;
        require(!self.is_within(to.directory, inode), EINVAL)?;
        let replaces_ancestor = to.inode.is_some_and(|it| self.is_within(from.directory, it));
        require(!replaces_ancestor, if exchanged.is_some() { EINVAL } else { ENOTEMPTY })?;
        if to.inode == from.inode {
            return Ok(());
        }
        self.may_change(from)?;
        if to.inode.is_some() { self.may_remove(to, hits_directory) } else { self.may_change(to) }?;
        // The entry `..` of a directory changes.
        for moved in [inode].into_iter().chain(exchanged) {
            if from.directory != to.directory && self.inode(moved).is_directory() {
                self.check(moved, W_OK)?;
            }
        }
        let replaced = to.inode.filter(|_| exchanged.is_none());
        if let Some(replaced) = replaced {
            self.check_empty(replaced)?;
            self.flush_with_next_commit(inode);
        }
        self.change_entries(vec![(to.key(), Some(inode)), (from.key(), exchanged)]);
        self.notify_move(inode, &from.key(), &to.key(), replaced);
        exchanged.into_iter().for_each(|it| self.notify_move(it, &to.key(), &from.key(), None));
        replaced.into_iter().for_each(|it| self.free_if_unused(it));
        Ok(())
    }
}
