//! What each descriptor of the program is, and the calls that copy, close and control one.

use alloc::vec::Vec;

use crate::line::{Message, SOCKET_BUFFER};
use crate::program::{
    Process,
    kernel::{
        Answer, EACCES, EAGAIN, EBADF, EINVAL, ENOTTY, Stop, TYPE_BITS, TYPE_PIPE, TYPE_SOCKET, pass, put,
        real, status,
    },
    x86_64::nr,
};

/// The line to the simulator. The program's descriptors are below it.
pub const LINE: i32 = 4095;
pub const NON_BLOCKING: u64 = 0o4000;
pub const CLOSE_ON_EXEC: u64 = 0o2000000;
/// How often a call that waits for the lock of a file asks again.
const LOCK_POLL: u64 = 1_000_000;

const DUPLICATE: u64 = 0;
const GET_DESCRIPTOR_FLAGS: u64 = 1;
const SET_DESCRIPTOR_FLAGS: u64 = 2;
pub const GET_FLAGS: u64 = 3;
pub const SET_FLAGS: u64 = 4;

#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub enum Kind {
    /// A file that is only read, a directory, or a descriptor that is not open.
    #[default]
    Plain,
    /// A file that is open for writing. `syncs` is O_SYNC or O_DSYNC.
    Written {
        syncs: bool,
    },
    /// A pipe, an eventfd or an epoll.
    Pipe,
    /// A Unix socket of the program.
    Local,
    /// A TCP socket, with its inode.
    Stream(u64),
    /// A UDP socket, with its inode.
    Datagrams(u64),
    Random,
    Output,
    Assertions,
    /// A signalfd, with its signals.
    Signals(u64),
    /// A timerfd, with the id of its timer.
    Timer(u64),
}

/// Outside `io`, use these in place of the variants for sockets.
impl Kind {
    pub fn is_socket(self) -> bool {
        matches!(self, Kind::Local | Kind::Stream(_) | Kind::Datagrams(_))
    }

    /// Whether reading or writing it is a way to talk to another thread.
    pub fn is_channel(self) -> bool {
        self.is_socket() || matches!(self, Kind::Pipe | Kind::Timer(_))
    }
}

#[derive(Clone, Copy, Default)]
struct Entry {
    kind: Kind,
    /// Whether another process may use the same pipe or socket.
    is_shared: bool,
}

#[derive(Default)]
pub struct Descriptors(Vec<Entry>);

impl Descriptors {
    fn entry(&self, descriptor: i32) -> Entry {
        self.0.get(descriptor as usize).copied().unwrap_or_default()
    }

    pub fn kind(&self, descriptor: i32) -> Kind {
        self.entry(descriptor).kind
    }

    pub fn all(&self) -> impl Iterator<Item = (i32, Kind)> {
        (0..).zip(self.0.iter().map(|entry| entry.kind))
    }

    /// Notes what a new descriptor is, and returns it.
    pub fn set(&mut self, descriptor: u64, kind: Kind) -> u64 {
        self.put(descriptor, Entry { kind, is_shared: kind == Kind::Local })
    }

    fn put(&mut self, descriptor: u64, entry: Entry) -> u64 {
        self.0.resize(self.0.len().max(descriptor as usize + 1), Entry::default());
        self.0[descriptor as usize] = entry;
        descriptor
    }

    pub fn share(&mut self, descriptor: u64) {
        self.0[descriptor as usize].is_shared = true;
    }

    pub fn share_all(&mut self) {
        self.0.iter_mut().for_each(|entry| entry.is_shared = true);
    }
}

/// Two connected Unix sockets. `flags` are for the first one.
pub fn socket_pair(is_datagram: bool, flags: u64) -> Result<[i32; 2], Stop> {
    let mut pair = [0_i32; 2];
    real!(socketpair, 1, (1 + u64::from(is_datagram)) | flags & CLOSE_ON_EXEC, 0, &raw mut pair)?;
    pair.into_iter().for_each(fix_send_buffer);
    real!(fcntl, pair[0], SET_FLAGS, flags & NON_BLOCKING)?;
    Ok(pair)
}

pub fn fix_send_buffer(socket: i32) {
    let size = SOCKET_BUFFER as i32;
    let _ = real!(setsockopt, socket, 1, 7, &raw const size, 4);
}

pub fn is_blocking(descriptor: i32) -> bool {
    real!(fcntl, descriptor, GET_FLAGS).is_ok_and(|flags| flags & NON_BLOCKING == 0)
}

impl Process {
    /// All three are really `/dev/null`. What the program writes goes over the line.
    pub fn open_standard_streams(&mut self) {
        let _ = real!(close_range, 0, LINE - 1, 0);
        for kind in [Kind::Plain, Kind::Output, Kind::Output] {
            let descriptor = real!(openat, 0, c"/dev/null".as_ptr(), 2).expect("there is /dev/null");
            self.descriptors.set(descriptor, kind);
        }
    }

    /// Notes that a pipe or a socket has changed, so that threads and processes which wait for it look again.
    pub fn touch(&mut self, descriptor: i32) {
        match self.descriptors.entry(descriptor) {
            Entry { kind: Kind::Stream(socket) | Kind::Datagrams(socket), .. } => {
                self.line.tell(crate::line::SocketMessage::Sent { socket });
            }
            Entry { kind: Kind::Pipe | Kind::Local, is_shared } => {
                self.scheduler.news += 1;
                self.line.touched |= is_shared;
            }
            _ => {}
        }
    }

    /// Finds out what a descriptor is that another process has sent, or that was opened by a path.
    pub fn classify(&mut self, descriptor: i32) {
        let Ok(it) = status(descriptor) else { return };
        let kind = match it.mode & TYPE_BITS {
            TYPE_SOCKET => match self
                .line
                .ask(crate::line::SocketMessage::Describe { socket: it.inode, takes_error: false })
            {
                Ok(0) => Kind::Stream(it.inode),
                Ok(_) => Kind::Datagrams(it.inode),
                Err(_) => Kind::Local,
            },
            TYPE_PIPE | 0 => Kind::Pipe,
            _ => Kind::Plain,
        };
        self.descriptors.put(descriptor as u64, Entry { kind, is_shared: true });
    }

    pub fn pipe(&mut self, to: u64, flags: u64) -> Answer {
        let mut pair = [0_i32; 2];
        real!(pipe2, &raw mut pair, flags)?;
        put(to, pair.map(|end| self.descriptors.set(end as u64, Kind::Pipe) as i32));
        Ok(0)
    }

    fn forget(&mut self, descriptor: i32) {
        self.touch(descriptor);
        self.files.forget(descriptor);
        let kind =
            self.descriptors.0.get_mut(descriptor as usize).map(core::mem::take).unwrap_or_default().kind;
        if let Kind::Stream(socket) | Kind::Datagrams(socket) = kind
            && self.descriptors.all().all(|(_, other)| other != kind)
        {
            self.line.tell(crate::line::SocketMessage::Released { socket });
        }
    }

    pub fn close(&mut self, descriptor: i32) -> Answer {
        if descriptor == LINE {
            return Err(EBADF);
        }
        let closed = real!(close, descriptor);
        self.forget(descriptor);
        closed
    }

    pub fn close_range(&mut self, first: u32, last: u32, flags: u64) -> Answer {
        const ONLY_AT_EXEC: u64 = 4;
        for descriptor in first..last.saturating_add(1).min(self.descriptors.0.len() as u32) {
            let _ = match flags & ONLY_AT_EXEC {
                0 => self.close(descriptor as i32),
                _ => real!(fcntl, descriptor, SET_DESCRIPTOR_FLAGS, 1),
            };
        }
        Ok(0)
    }

    pub fn close_for_exec(&mut self) {
        for descriptor in 0..self.descriptors.0.len() as i32 {
            if real!(fcntl, descriptor, GET_DESCRIPTOR_FLAGS) == Ok(1) {
                let _ = self.close(descriptor);
            }
        }
    }

    /// A copy of a descriptor, at the first free place from `lowest` on.
    pub fn duplicate(&mut self, descriptor: i32, lowest: u64, closes_on_exec: bool) -> Answer {
        let copy = real!(fcntl, descriptor, if closes_on_exec { 1030 } else { DUPLICATE }, lowest)?;
        Ok(self.descriptors.put(copy, self.descriptors.entry(descriptor)))
    }

    pub fn dup3(&mut self, descriptor: i32, place: i32, flags: u64) -> Answer {
        if place == LINE {
            return Err(EBADF);
        }
        let copy = real!(dup3, descriptor, place, flags)?;
        self.forget(place);
        Ok(self.descriptors.put(copy, self.descriptors.entry(descriptor)))
    }

    pub fn fcntl(&mut self, descriptor: i32, command: u64, value: u64) -> Answer {
        const GET_LOCK: u64 = 5;
        const WAIT_FOR_LOCK: u64 = 7;
        const SET_OWNER: u64 = 8;
        const WAIT_FOR_OPEN_FILE_LOCK: u64 = 38;
        const ASYNCHRONOUS: u64 = 0o20000;
        match command & 0xffff_ffff {
            DUPLICATE | 1030 => self.duplicate(descriptor, value, command != DUPLICATE),
            SET_FLAGS => real!(fcntl, descriptor, command, value & !ASYNCHRONOUS),
            GET_LOCK => {
                real!(fcntl, descriptor, command, value)?;
                // The holder's real id would differ between runs.
                put(value + 24, 1_i32);
                Ok(0)
            }
            // The command before it is the same without waiting.
            WAIT_FOR_LOCK | WAIT_FOR_OPEN_FILE_LOCK => {
                self.lock(real!(fcntl, descriptor, command - 1, value))
            }
            SET_OWNER => Ok(0),
            1..=3 | 6 | 36 | 37 | 1031..=1034 => real!(fcntl, descriptor, command, value),
            _ => Err(EINVAL),
        }
    }

    pub fn flock(&mut self, descriptor: i32, operation: u64) -> Answer {
        const NO_WAITING: u64 = 4;
        let locked = real!(flock, descriptor, operation | NO_WAITING);
        if operation & NO_WAITING != 0 { locked } else { self.lock(locked) }
    }

    /// The holder of a lock may be on another machine, which sends no news.
    fn lock(&mut self, attempt: Answer) -> Answer {
        if attempt != Err(EAGAIN) && attempt != Err(EACCES) {
            return attempt;
        }
        self.call().deadline = self.clock.now + LOCK_POLL;
        Err(Stop::Waits)
    }

    pub fn ioctl(&mut self, descriptor: i32, request: u64, value: u64) -> Answer {
        const BYTES_TO_READ: u64 = 0x541b;
        const SET_NON_BLOCKING: u64 = 0x5421;
        const KEEP_ON_EXEC: u64 = 0x5450;
        const CLOSE_AT_EXEC: u64 = 0x5451;
        match request & 0xffff_ffff {
            BYTES_TO_READ | SET_NON_BLOCKING | KEEP_ON_EXEC | CLOSE_AT_EXEC => {
                pass(nr::ioctl, &[descriptor as u64, request, value])
            }
            of_interfaces @ 0x8900..0x8a00 => self.describe_interfaces(of_interfaces, value),
            _ => status(descriptor).and(Err(ENOTTY)),
        }
    }
}
