//! The calls that create, link and move files.

use alloc::vec::Vec;

use super::{
    paths::{Reached, Target},
    require,
};
use crate::{
    abi::{errno::*, files::*},
    line::{FileAction, PathAt},
    program::{Process, kernel::Answer, user::UserPtr},
};

impl Process {
    pub(super) fn change_file(&mut self, target: Target, action: FileAction) -> Answer {
        match (self.reach(target, &action)?, action) {
            (Reached::Done(outcome), _) => {
                self.pause_after_change();
                Ok(outcome.number())
            }
            (_, FileAction::Make { .. }) => Err(EEXIST),
            (_, FileAction::Rename { .. } | FileAction::Link { .. }) => Err(EXDEV),
            (_, FileAction::SetXattr { .. } | FileAction::RemoveXattr { .. }) => Err(EOPNOTSUPP),
            (Reached::Anonymous(descriptor), action) => self.change_anonymous(descriptor, &action),
            (_, FileAction::Remove { .. } | FileAction::Truncate { .. }) => Err(EACCES),
            _ => Err(EPERM),
        }
    }

    pub fn file_mode_mask(&self) -> u32 {
        self.files.umask
    }

    /// Returns the inode number.
    pub(super) fn make(&mut self, target: Target, mode: u32) -> Answer {
        self.change_file(target, FileAction::Make { mode: mode & !self.file_mode_mask(), target: Vec::new() })
    }

    pub(super) fn mknod(&mut self, target: Target, mode: u16) -> Answer {
        let kind = match u32::from(mode) & S_IFMT {
            0 => S_IFREG,
            kind @ (S_IFREG | S_IFIFO | S_IFSOCK | S_IFCHR | S_IFBLK) => kind,
            S_IFDIR => return Err(EPERM),
            _ => return Err(EINVAL),
        };
        self.make(target, kind | u32::from(mode)).and(Ok(0))
    }

    pub(super) fn symlink(&mut self, link: Target, target: UserPtr) -> Answer {
        let target = target.read_path()?;
        require(!target.is_empty(), ENOENT)?;
        self.change_file(link, FileAction::Make { mode: S_IFLNK | 0o777, target }).and(Ok(0))
    }

    fn new_name(&mut self, [directory, path]: [u64; 2]) -> Result<PathAt, Stop> {
        if let Target::Path(at) = self.target(directory, path, AT_SYMLINK_NOFOLLOW)? {
            Ok(at)
        } else {
            Err(ENOENT)
        }
    }

    pub(super) fn rename(&mut self, from: Target, to: [u64; 2], flags: u64) -> Answer {
        if flags & !RENAME_NOREPLACE == RENAME_WHITEOUT {
            return Err(self.refuse("renameat2 RENAME_WHITEOUT", EINVAL));
        }
        require(matches!(flags, 0 | RENAME_NOREPLACE | RENAME_EXCHANGE), EINVAL)?;
        let to = self.new_name(to)?;
        self.change_file(from, FileAction::Rename { to, flags })
    }

    pub(super) fn link(&mut self, [directory, path]: [u64; 2], to: [u64; 2], flags: u64) -> Answer {
        // Only root may use this flag.
        require(flags & AT_EMPTY_PATH == 0, ENOENT)?;
        let from = self.target(
            directory,
            path,
            if flags & AT_SYMLINK_FOLLOW == 0 { AT_SYMLINK_NOFOLLOW } else { 0 },
        )?;
        let to = self.new_name(to)?;
        self.change_file(from, FileAction::Link { to })
    }

    /// Creates the file of a Unix socket, or fails with `EADDRINUSE`. Returns its inode number, which is unique in the
    /// run. No real socket is bound to it.
    pub fn create_socket_file(&mut self, path: &[u8]) -> Answer {
        let target = self.target_at(AT_FDCWD, path.into(), AT_SYMLINK_NOFOLLOW)?;
        self.make(target, S_IFSOCK | 0o777).map_err(|error| if error == EEXIST { EADDRINUSE } else { error })
    }

    /// The inode number of a Unix socket's file. Another type of file gives `ECONNREFUSED`.
    pub fn find_socket_file(&mut self, path: &[u8]) -> Answer {
        let target = self.target_at(AT_FDCWD, path.into(), 0)?;
        let status = self.status_of(target)?;
        require(self.credentials.may_access(&status, W_OK), EACCES)?;
        require(status.kind() == S_IFSOCK, ECONNREFUSED).and(Ok(status.inode))
    }
}
