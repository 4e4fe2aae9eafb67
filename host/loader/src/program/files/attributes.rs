//! The calls about permissions, owners, times and extended attributes.

use alloc::vec::Vec;

use super::{
    only,
    paths::{Reached, Target},
    require,
    status::Stat,
};
use crate::{
    abi::{errno::*, files::*},
    line::{FileAction, FileStatus, FileTime},
    program::{
        Process,
        clocks::{Timespec, Timeval},
        kernel::{Answer, syscall},
        user::UserPtr,
    },
};

/// The access time and the modification time that a call sets. `None` is the present.
pub struct Times(Option<[FileTime; 2]>);

impl Times {
    pub fn of_seconds(times: UserPtr<[i64; 2]>) -> Result<Times, Stop> {
        Ok(Times(times.read_optional()?.map(|it| it.map(|seconds| FileTime { seconds, nanos: 0 }))))
    }

    pub fn of_timevals(times: UserPtr<[Timeval; 2]>) -> Result<Times, Stop> {
        let time = |it: Timeval| FileTime { seconds: it.tv_sec, nanos: it.tv_usec.saturating_mul(1000) };
        Ok(Times(times.read_optional()?.map(|it| it.map(time))))
    }

    pub fn of_timespecs(times: UserPtr<[Timespec; 2]>) -> Result<Times, Stop> {
        Ok(Times(
            times.read_optional()?.map(|it| it.map(|it| FileTime { seconds: it.tv_sec, nanos: it.tv_nsec })),
        ))
    }
}

fn xattr_name(name: UserPtr) -> Result<Vec<u8>, Stop> {
    Some(name.read_text(XATTR_NAME_MAX + 1)?)
        .filter(|it| (1..=XATTR_NAME_MAX).contains(&it.len()))
        .ok_or(ERANGE)
}

impl Process {
    pub(super) fn chmod(&mut self, target: Target, mode: u64) -> Answer {
        self.change_file(target, FileAction::Chmod { mode: mode as u32 })
    }

    pub(super) fn chown(&mut self, target: Target, user: u64, group: u64) -> Answer {
        self.change_file(target, FileAction::Chown { user: user as u32, group: group as u32 })
    }

    pub(super) fn set_times(&mut self, directory: u64, path: u64, Times(times): Times, flags: u64) -> Answer {
        let times @ [atime, mtime] = times.unwrap_or([FileTime { seconds: 0, nanos: UTIME_NOW }; 2]);
        if times.iter().all(|it| it.nanos == UTIME_OMIT) {
            return Ok(0);
        }
        let target = match path {
            0 if directory as i32 != AT_FDCWD => only(0, flags).and(self.target_of_open(directory as i32))?,
            _ => self.target(directory, path, flags)?,
        };
        require(
            times.iter().all(|it| matches!(it.nanos, 0..1_000_000_000 | UTIME_NOW | UTIME_OMIT)),
            EINVAL,
        )?;
        self.change_file(target, FileAction::SetTimes { atime, mtime })
    }

    /// Changes a pipe, a socket or a memfd. A device is one of the real machine, and must stay as it is.
    pub(super) fn change_anonymous(&mut self, descriptor: i32, action: &FileAction) -> Answer {
        let real = Stat::of_real(descriptor)?;
        let is_own = real.is_unnamed_file() || matches!(real.st_mode & S_IFMT, S_IFIFO | S_IFSOCK);
        match *action {
            FileAction::Truncate { length, .. } => syscall!(ftruncate, descriptor, length),
            FileAction::Allocate { mode, offset, length } => {
                syscall!(fallocate, descriptor, mode, offset, length)
            }
            FileAction::Chmod { mode } if is_own => syscall!(fchmod, descriptor, mode),
            // Every such file belongs to the caller.
            FileAction::Chown { user, group } => {
                let it = &self.credentials;
                let own = FileStatus { owner: it.user.fs, group: it.group.fs, ..FileStatus::default() };
                require(it.may_chown(&own, user, group), EPERM).and(Ok(0))
            }
            // Harmless: servers do this to their log, which may be standard output. No other user could open it.
            FileAction::Chmod { .. } | FileAction::SetTimes { .. } if !is_own => Ok(0),
            FileAction::SetTimes { .. } => Err(self.refuse("futimens of a pipe, a socket or a memfd", EPERM)),
            _ => Err(EPERM),
        }
    }

    pub(super) fn setxattr(
        &mut self,
        target: Target,
        name: UserPtr,
        value: UserPtr,
        size: u64,
        flags: u64,
    ) -> Answer {
        let (flags, name) = (only(XATTR_CREATE | XATTR_REPLACE, flags)?, xattr_name(name)?);
        require(size <= XATTR_SIZE_MAX, E2BIG)?;
        self.change_file(target, FileAction::SetXattr { name, value: value.read_all(size)?, flags })
    }

    pub(super) fn removexattr(&mut self, target: Target, name: UserPtr) -> Answer {
        self.change_file(target, FileAction::RemoveXattr { name: xattr_name(name)? })
    }

    /// Without a name it is `listxattr`.
    pub(super) fn getxattr(
        &mut self,
        target: Target,
        name: Option<UserPtr>,
        to: UserPtr,
        room: u64,
    ) -> Answer {
        let action = name
            .map(xattr_name)
            .transpose()?
            .map_or(FileAction::ListXattrs, |name| FileAction::GetXattr { name });
        let Reached::Done(outcome) = self.reach(target, &action)? else {
            return require(name.is_none(), EOPNOTSUPP).and(Ok(0));
        };
        let bytes = outcome.bytes();
        require(room == 0 || bytes.len() as u64 <= room, ERANGE)?;
        to.write_up_to(room, &bytes).and(Ok(bytes.len() as u64))
    }
}
