//! What each descriptor of the program is, and the calls that copy and close one.

use alloc::vec::Vec;

use super::{control::Notification, epoll::Epolls, sockets::Sockets};
use crate::abi::{errno::*, io::*};
use crate::program::{
    Process,
    clocks::result_of,
    kernel::{Answer, syscall},
    user::UserPtr,
};

pub use crate::program::process::limits::line;

#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub enum Kind {
    /// A file, a directory, or a descriptor that is not open.
    #[default]
    Plain,

    /// A pipe or an eventfd.
    Pipe,
    /// A socket, with its id in the simulator. The real descriptor only keeps the place and the flags.
    Socket(u64),
    /// An epoll, with its id in the simulator.
    Epoll(u64),
    Random,
    Output,
    Assertions,
    /// A signalfd, with its signals.
    Signals(u64),
    /// A timerfd, with the id of its timer.
    Timer(u64),
    /// A pidfd, with its process.
    Pidfd(i32),
}

impl Kind {
    pub fn is_socket(self) -> bool {
        matches!(self, Kind::Socket(_))
    }

    /// Whether reading or writing it is a way to talk to another thread.
    pub fn is_channel(self) -> bool {
        self.is_socket() || matches!(self, Kind::Pipe | Kind::Timer(_))
    }
}

#[derive(Clone, Copy, Default)]
struct Entry {
    kind: Kind,
    /// Whether another process may use the same pipe or epoll.
    is_shared: bool,
    /// `Descriptors::touches` when the real kernel last had no input for it.
    quiet_at: Option<u64>,
}

#[derive(Default)]
pub struct Descriptors {
    entries: Vec<Entry>,
    /// How often this process has changed a pipe or an epoll.
    touches: u64,
    pub(super) sockets: Sockets,
    pub(super) epolls: Epolls,
    pub(super) notifications: Vec<Notification>,
    /// The device and the inode of the user's input, in a command of the user.
    pub(super) input: Option<[u64; 2]>,
}

impl Descriptors {
    fn entry(&self, descriptor: i32) -> Entry {
        self.entries.get(descriptor as usize).copied().unwrap_or_default()
    }

    pub fn kind(&self, descriptor: i32) -> Kind {
        self.entry(descriptor).kind
    }

    pub fn all(&self) -> impl Iterator<Item = (i32, Kind)> {
        (0..).zip(self.entries.iter().map(|entry| entry.kind))
    }

    /// Notes what a new descriptor is, and returns it.
    pub fn set(&mut self, descriptor: u64, kind: Kind) -> u64 {
        self.put(descriptor, Entry { kind, ..Entry::default() })
    }

    fn put(&mut self, descriptor: u64, entry: Entry) -> u64 {
        self.entries.resize(self.entries.len().max(descriptor as usize + 1), Entry::default());
        self.entries[descriptor as usize] = entry;
        descriptor
    }

    pub fn is_shared(&self, descriptor: i32) -> bool {
        self.entry(descriptor).is_shared
    }

    /// Whether a pipe or an epoll is out of the reach of other processes, and of the user.
    fn is_private(&self, descriptor: i32) -> bool {
        !self.is_shared(descriptor) && self.input.is_none()
    }

    pub(super) fn is_private_pipe(&self, descriptor: i32) -> bool {
        self.kind(descriptor) == Kind::Pipe && self.is_private(descriptor)
    }

    /// The real kernel has no input for a private pipe, or for an epoll of such pipes.
    pub(super) fn note_quiet(&mut self, descriptor: i32) {
        self.entries[descriptor as usize].quiet_at = Some(self.touches);
    }

    /// Whether that still holds. Each waiting thread looks again at any news, so this spares most real polls.
    pub(super) fn is_quiet(&self, descriptor: i32) -> bool {
        self.entry(descriptor).quiet_at == Some(self.touches) && self.is_private(descriptor)
    }

    fn copy(&mut self, descriptor: i32, copy: u64) -> u64 {
        for it in self.notifications.iter_mut().filter(|it| it.descriptors.contains(&descriptor)) {
            it.descriptors.push(copy as i32);
        }
        self.put(copy, self.entry(descriptor))
    }

    pub fn share(&mut self, descriptor: u64) {
        self.entries[descriptor as usize].is_shared = true;
    }

    pub fn share_all(&mut self) {
        self.entries.iter_mut().for_each(|entry| entry.is_shared = true);
    }
}

/// Two real, connected Unix sockets.
pub fn socket_pair(kind: i32) -> Result<[i32; 2], Stop> {
    let mut pair = [0_i32; 2];
    syscall!(socketpair, AF_UNIX, kind, 0, &mut pair).map(|_| pair)
}

/// A real descriptor that the loader needs during one call.
pub struct Temporary(pub i32);

impl Temporary {
    /// Leaves it open.
    pub fn keep(self) -> u64 {
        core::mem::ManuallyDrop::new(self).0 as u64
    }
}

impl Drop for Temporary {
    fn drop(&mut self) {
        let _ = syscall!(close, self.0);
    }
}

/// `F_GETFL`, or `EBADF` if the program has no such descriptor.
pub fn status_flags(descriptor: i32) -> Answer {
    if descriptor == line() { Err(EBADF) } else { syscall!(fcntl, descriptor, F_GETFL) }
}

pub fn is_blocking(descriptor: i32) -> bool {
    status_flags(descriptor).is_ok_and(|flags| flags & O_NONBLOCK == 0)
}

impl Process {
    /// All three are really `/dev/null`. What the program writes goes over the line.
    pub fn open_standard_streams(&mut self) {
        let _ = syscall!(close_range, 0, line() - 1, 0);
        if !self.setup.streams.is_empty() {
            return self.open_pipes_of_user();
        }
        let errors = if self.setup.splits_output { Kind::Assertions } else { Kind::Output };
        for kind in [Kind::Plain, Kind::Output, errors] {
            let descriptor = syscall!(openat, 0, c"/dev/null", O_RDWR).expect("there is /dev/null");
            self.descriptors.set(descriptor, kind);
        }
    }

    /// Notes that a pipe or an epoll has changed, so that threads and processes which wait for it look again.
    pub fn touch(&mut self, descriptor: i32) {
        if let Entry { kind: Kind::Pipe | Kind::Epoll(_), is_shared, .. } = self.descriptors.entry(descriptor)
        {
            self.scheduler.news += 1;
            self.descriptors.touches += 1;
            self.line.touched |= is_shared;
            self.touch_fifo(descriptor);
            self.notify_owners();
        }
    }

    pub fn pipe(&mut self, to: UserPtr<[i32; 2]>, flags: u64) -> Answer {
        syscall!(pipe2, to, flags)?;
        for end in to.read()? {
            self.descriptors.set(end as u64, Kind::Pipe);
        }
        Ok(0)
    }

    pub fn eventfd(&mut self, count: u64, flags: u64) -> Answer {
        const EFD_SEMAPHORE: u64 = 1;
        let descriptor = syscall!(eventfd2, count, flags)?;
        if flags & EFD_SEMAPHORE != 0 {
            syscall!(fcntl, descriptor, F_SETSIG, crate::line::SEMAPHORE_MARK)?;
        }
        Ok(self.descriptors.set(descriptor, Kind::Pipe))
    }

    fn forget(&mut self, descriptor: i32) {
        self.descriptors.notifications.retain_mut(|it| {
            it.descriptors.retain(|it| *it != descriptor);
            !it.descriptors.is_empty()
        });
        self.touch(descriptor);
        self.files.forget(descriptor);
        let entry = self.descriptors.entries.get_mut(descriptor as usize).map(core::mem::take);
        if let Kind::Socket(id) | Kind::Epoll(id) = entry.unwrap_or_default().kind {
            self.release_if_unused(id);
        }
    }

    /// Linux lets a blocked transfer go on after `close`. Here it would go on with the next file that gets the number.
    fn end_transfers_on(&mut self, descriptor: i32) {
        use crate::abi::nr;
        for index in 0..self.threads.len() {
            let thread = &mut self.threads[index];
            let (number, [first, ..]) = thread.context.call();
            let is_meant =
                matches!(number, nr::read | nr::readv | nr::write | nr::writev) && first as i32 == descriptor;
            if let Some(call) = thread.call.take_if(|_| is_meant) {
                thread.context.set_result(if call.done > 0 {
                    call.done
                } else {
                    result_of(Err(EBADF)) as u64
                });
                self.refuse("close of a pipe on which another thread blocks", EBADF);
            }
        }
    }

    pub fn close(&mut self, descriptor: i32) -> Answer {
        if descriptor == line() {
            return Err(EBADF);
        }
        if let Kind::Pipe | Kind::Timer(_) | Kind::Signals(_) = self.descriptors.kind(descriptor) {
            self.end_transfers_on(descriptor);
        }
        let closed = syscall!(close, descriptor);
        self.forget(descriptor);
        closed
    }

    pub fn close_range(&mut self, first: u32, last: u32, flags: u32) -> Answer {
        if first > last || flags & !(CLOSE_RANGE_CLOEXEC | CLOSE_RANGE_UNSHARE) != 0 {
            return Err(EINVAL);
        }
        if flags & CLOSE_RANGE_UNSHARE != 0 && self.threads.len() > 1 {
            return Err(self.refuse("CLOSE_RANGE_UNSHARE with threads", EINVAL));
        }
        for descriptor in first..last.saturating_add(1).min(self.descriptors.entries.len() as u32) {
            let _ = match flags & CLOSE_RANGE_CLOEXEC {
                0 => self.close(descriptor as i32),
                _ => syscall!(fcntl, descriptor, F_SETFD, FD_CLOEXEC),
            };
        }
        Ok(0)
    }

    pub fn close_for_exec(&mut self) {
        for descriptor in 0..self.descriptors.entries.len() as i32 {
            if syscall!(fcntl, descriptor, F_GETFD) == Ok(FD_CLOEXEC) {
                let _ = self.close(descriptor);
            }
        }
    }

    /// A copy of a descriptor, at the first free place from `lowest` on.
    pub fn duplicate(&mut self, descriptor: i32, lowest: u64, closes_on_exec: bool) -> Answer {
        status_flags(descriptor)?;
        let copy =
            syscall!(fcntl, descriptor, if closes_on_exec { F_DUPFD_CLOEXEC } else { F_DUPFD }, lowest)?;
        Ok(self.descriptors.copy(descriptor, copy))
    }

    pub fn dup3(&mut self, descriptor: i32, place: i32, flags: u64) -> Answer {
        if place == line() || descriptor == line() {
            return Err(EBADF);
        }
        let copy = syscall!(dup3, descriptor, place, flags)?;
        self.forget(place);
        Ok(self.descriptors.copy(descriptor, copy))
    }
}
