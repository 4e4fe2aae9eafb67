//! The standard streams of a command that the user runs beside the program. They are pipes of the simulator.

use super::descriptors::Kind;
use crate::{
    abi::{
        files::{O_RDONLY, O_WRONLY},
        nr,
    },
    line::Message,
    program::{
        Process,
        kernel::{syscall, with_zero},
        user::UserPtr,
    },
};

/// The device and the inode of an open file.
fn identity(descriptor: i32) -> Option<[u64; 2]> {
    let mut status = [0_u64; 18];
    syscall!(fstat, descriptor, &mut status).ok().map(|_| [status[0], status[1]])
}

impl Process {
    pub(super) fn open_pipes_of_user(&mut self) {
        for (path, flags) in self.setup.streams.iter().zip([O_RDONLY, O_WRONLY, O_WRONLY]) {
            let descriptor = syscall!(openat, 0, &with_zero(path)[..], flags).expect("the pipe is open");
            self.descriptors.set(descriptor, Kind::Pipe);
        }
        self.descriptors.input = identity(0);
    }

    /// Tells the simulator if a thread waits for nothing but the user's input.
    pub fn tell_of_wait_for_input(&mut self) {
        let Some(input) = self.descriptors.input else { return };
        let blocked = self.threads.iter().filter(|it| it.call.is_some());
        let mut awaited = blocked.filter_map(|it| match it.context.call() {
            (nr::read | nr::readv | nr::splice, [descriptor, ..]) => Some(descriptor as i32),
            (nr::select | nr::pselect6, [1, ..]) => Some(0),
            (nr::poll | nr::ppoll, [list, 1, ..]) => UserPtr::new(list).read().ok(),
            _ => None,
        });
        if awaited.any(|it| identity(it) == Some(input)) {
            self.line.note(Message::AwaitsInput);
        }
    }
}
