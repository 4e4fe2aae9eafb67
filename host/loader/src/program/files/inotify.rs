//! inotify. The simulator has the watches and the events. The descriptor is an eventfd, so it can be polled.

use super::{paths::Reached, require, table::Origin};
use crate::{
    abi::{errno::*, files::*},
    line::{FileAction, FileRequest, FileStatus, Layer, NEVER},
    program::{
        Process,
        io::{descriptors::Kind, transfer::Transfer},
        kernel::{Answer, syscall},
    },
};

impl Process {
    pub(super) fn inotify_init(&mut self, flags: u64) -> Answer {
        let (descriptor, description) = (syscall!(eventfd2, 0, flags)? as i32, self.new_description());
        self.ask_files_with(FileRequest::NewInotify { description }, Some(descriptor))
            .inspect_err(|_| _ = syscall!(close, descriptor))?;
        self.add_file(
            descriptor,
            description,
            Origin::Inotify,
            O_RDONLY,
            Layer::ReadOnly,
            FileStatus::default(),
        );
        self.files.watches = true;
        Ok(self.add_descriptor(descriptor as u64, Kind::Pipe))
    }

    /// The description of an inotify instance.
    pub(super) fn inotify(&mut self, descriptor: i32) -> Answer {
        self.status_flags(descriptor)?;
        Ok(self.file(descriptor).filter(|it| it.origin == Origin::Inotify).ok_or(EINVAL)?.description)
    }

    pub(super) fn inotify_add_watch(&mut self, descriptor: i32, path: u64, mask: u32) -> Answer {
        const BOTH: u32 = IN_MASK_ADD | IN_MASK_CREATE;
        require(mask != 0 && mask & BOTH != BOTH, EINVAL)?;
        let description = self.inotify(descriptor)?;
        let target = self.target(
            AT_FDCWD as u64,
            path,
            if mask & IN_DONT_FOLLOW == 0 { 0 } else { AT_SYMLINK_NOFOLLOW },
        )?;
        match self.reach(target, &FileAction::Watch { description, mask })? {
            Reached::Done(outcome) => Ok(outcome.number()),
            _ => Err(self.refuse("inotify of /proc, /sys or a pipe", EACCES)),
        }
    }

    pub(super) fn inotify_rm_watch(&mut self, descriptor: i32, watch: i32) -> Answer {
        let description = self.inotify(descriptor)?;
        self.ask_files(FileRequest::Unwatch { description, watch }).and(Ok(0))
    }

    pub(super) fn read_events(&mut self, descriptor: i32, to: &Transfer) -> Answer {
        let description = self.inotify(descriptor)?;
        match self.ask_files(FileRequest::TakeEvents { description, room: to.length() }) {
            Err(EAGAIN) if self.status_flags(descriptor)? & O_NONBLOCK == 0 => {
                self.wait_for_news(NEVER, Ok(0))
            }
            events => to.scatter(&events?.bytes()),
        }
    }
}
