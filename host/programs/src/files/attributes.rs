//! Permissions, owners, times and extended attributes.

use trial_loader::{
    abi::{errno::*, files::*, process::CAP_FSETID},
    line::{BLOCK, FileStatus, FileTime, SAME_ID, USER},
};

use super::{FileSystem, Result, journal::Record, require};

/// Clears the bits that a write or a change of the owner clears.
pub fn drop_privileges(status: &mut FileStatus) {
    if status.kind() != S_IFDIR {
        status.mode &= !if status.mode & S_IXGRP == 0 { S_ISUID } else { S_ISUID | S_ISGID };
    }
}

impl FileSystem {
    /// Begins a change that watches hear of as `event`. `permission` counts after the errors of the mount.
    fn change_attributes(
        &mut self,
        inode: u64,
        event: u32,
        permission: Result<()>,
    ) -> Result<&mut FileStatus> {
        require(self.inode(inode).status.kind() != S_IFCHR, EPERM)?;
        self.check_mount(inode, b"")?;
        permission?;
        let it = self.inode(inode);
        self.record(inode, Record::Attributes { status: it.status, xattrs: it.xattrs.clone() });
        self.notify(inode, event);
        Ok(self.change(inode))
    }

    fn check_owner(&self, inode: u64) -> Result<()> {
        require(self.credentials.owns(&self.inode(inode).status), EPERM)
    }

    pub(super) fn chmod(&mut self, inode: u64, mut mode: u32) -> Result<()> {
        require(self.inode(inode).status.kind() != S_IFLNK, EOPNOTSUPP)?;
        if !self.credentials.is_in_group(self.inode(inode).status.group) && !self.credentials.can(CAP_FSETID)
        {
            mode &= !S_ISGID;
        }
        let status = self.change_attributes(inode, IN_ATTRIB, self.check_owner(inode))?;
        status.mode = status.kind() | mode & 0o7777;
        self.generation += u64::from(self.inode(inode).is_directory());
        Ok(())
    }

    pub(super) fn chown(&mut self, inode: u64, ids: [u32; 2]) -> Result<()> {
        // The real machine would not allow that either, so it is no refusal.
        require(self.inode(inode).is_writable || ids.iter().all(|id| matches!(*id, USER | SAME_ID)), EPERM)?;
        let permission =
            require(self.credentials.may_chown(&self.inode(inode).status, ids[0], ids[1]), EPERM);
        let status =
            self.change_attributes(inode, if ids == [SAME_ID; 2] { 0 } else { IN_ATTRIB }, permission)?;
        drop_privileges(status);
        for (id, new) in [&mut status.owner, &mut status.group].into_iter().zip(ids) {
            if new != SAME_ID {
                *id = new;
            }
        }
        self.generation += u64::from(self.inode(inode).is_directory());
        Ok(())
    }

    pub(super) fn set_times(&mut self, inode: u64, atime: FileTime, mtime: FileTime) -> Result<()> {
        /// ext4 has 34 bits for the seconds.
        const SECONDS: (i64, i64) = (i32::MIN as i64, i32::MIN as i64 + (1 << 34) - 1);
        let event = match (atime.nanos, mtime.nanos) {
            // Harmless: everybody may touch a device, and nothing reads its times.
            (UTIME_NOW, UTIME_NOW) if self.inode(inode).status.kind() == S_IFCHR => return Ok(()),
            (_, UTIME_OMIT) => IN_ACCESS,
            (UTIME_OMIT, _) => IN_MODIFY,
            _ => IN_ATTRIB,
        };
        let touches = [atime.nanos, mtime.nanos] == [UTIME_NOW; 2];
        let permission = self
            .check_owner(inode)
            .or_else(|error| if touches { self.check(inode, W_OK) } else { Err(error) });
        let status = self.change_attributes(inode, event, permission)?;
        for (time, wanted) in [(&mut status.atime, atime), (&mut status.mtime, mtime)] {
            *time = match wanted.nanos {
                UTIME_OMIT => *time,
                UTIME_NOW => status.ctime,
                nanos => FileTime { seconds: wanted.seconds.clamp(SECONDS.0, SECONDS.1), nanos },
            };
        }
        Ok(())
    }

    /// A file was read. The rule is `relatime`, but an unchanged file from before the run keeps its time.
    pub(super) fn note_access(&mut self, inode: u64, keeps_atime: bool) {
        const DAY: i64 = 86_400;
        let now = self.caller.wall;
        let status = &mut self.inode_mut(inode).status;
        let is_due =
            status.atime <= status.mtime.max(status.ctime) || now.seconds - status.atime.seconds >= DAY;
        if is_due && !keeps_atime && status.ctime != trial_loader::line::LONG_AGO {
            status.atime = now;
        }
        self.notify(inode, IN_ACCESS);
    }

    /// Only `user.` attributes exist. The disk is mounted without ACLs.
    fn check_xattr(&self, inode: u64, name: &[u8], access: u32) -> Result<()> {
        let denied = if access == W_OK { EPERM } else { ENODATA };
        require(!name.starts_with(b"trusted.") && !name.starts_with(b"security."), denied)?;
        require(name.starts_with(b"user."), EOPNOTSUPP)?;
        require(matches!(self.inode(inode).status.kind(), S_IFREG | S_IFDIR), denied)?;
        self.check(inode, access)?;
        require(name != b"user.", EINVAL)
    }

    pub(super) fn xattr(&self, inode: u64, name: &[u8]) -> Result<Vec<u8>> {
        self.check_xattr(inode, name, R_OK)?;
        self.inode(inode).xattrs.get(name).cloned().ok_or(ENODATA)
    }

    /// Sets an attribute, or removes it.
    pub(super) fn set_xattr(
        &mut self,
        inode: u64,
        name: Vec<u8>,
        value: Option<Vec<u8>>,
        flags: u64,
    ) -> Result<()> {
        /// What ext4 needs for an attribute besides its name and its value.
        const OVERHEAD: usize = 12;
        self.check_xattr(inode, &name, W_OK)?;
        let mut xattrs = self.inode(inode).xattrs.clone();
        match xattrs.remove(&name) {
            Some(_) => require(flags & XATTR_CREATE == 0, EEXIST)?,
            None => require(flags & XATTR_REPLACE == 0, ENODATA)?,
        }
        xattrs.extend(value.map(|value| (name, value)));
        require(
            xattrs.iter().map(|it| OVERHEAD + it.0.len() + it.1.len()).sum::<usize>() <= BLOCK as usize,
            ENOSPC,
        )?;
        self.change_attributes(inode, IN_ATTRIB, Ok(()))?;
        self.inode_mut(inode).xattrs = xattrs;
        Ok(())
    }
}
