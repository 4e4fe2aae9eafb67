//! Reading and writing. The real kernel is never let wait: the thread waits here.

use alloc::vec::Vec;

use crate::line::{Message, NEVER};
use crate::program::{
    Process,
    clocks::from_timeval,
    descriptors::{Kind, is_blocking},
    kernel::{
        Answer, EAGAIN, ECONNREFUSED, ECONNRESET, EINVAL, EPIPE, READABLE, Stop, WRITABLE, bytes, bytes_mut,
        events_of, get, optional, put, real,
    },
};

const PEEK: u64 = 2;
const NO_WAITING: u64 = 0x40;
const WAITS_FOR_ALL: u64 = 0x100;
const NO_SIGNAL: u64 = 0x4000;
const SIGPIPE: i32 = 13;
const RECEIVE_TIMEOUT: u64 = 20;
const SEND_TIMEOUT: u64 = 21;
/// A pipe that is writable has room for this many bytes.
const PIPE_ROOM: u64 = 4096;

/// What one call reads or writes: `struct msghdr`, and its flags.
#[derive(Clone, Default)]
pub struct Transfer {
    /// The address and the length of each buffer.
    pub parts: Vec<[u64; 2]>,
    pub flags: u64,
    /// The address of the peer's address, and of its length.
    pub name: [u64; 2],
    /// The address of the program's `struct msghdr`, or null.
    pub header: u64,
}

impl Transfer {
    fn typed(&self) -> super::transfer::Transfer {
        let part = |it: &[u64; 2]| super::transfer::Iovec { iov_base: it[0].into(), iov_len: it[1] };
        super::transfer::Transfer { parts: self.parts.iter().map(part).collect() }
    }

    pub fn of(buffer: u64, length: u64) -> Transfer {
        Transfer { parts: alloc::vec![[buffer, length]], ..Transfer::default() }
    }

    pub fn of_list(list: u64, count: u64) -> Transfer {
        Transfer {
            parts: (0..count.min(1024)).map(|nth| get(list + nth * 16)).collect(),
            ..Transfer::default()
        }
    }

    pub fn of_header(header: u64, flags: u64) -> Transfer {
        let [name, _, list, count]: [u64; 4] = get(header);
        Transfer { flags, name: [name, header + 8], header, ..Transfer::of_list(list, count) }
    }

    pub fn length(&self) -> u64 {
        self.parts.iter().map(|[_, length]| length).sum()
    }

    pub fn gathered(&self) -> Vec<u8> {
        self.parts.iter().map(|[at, length]| bytes(*at, *length)).collect::<Vec<_>>().concat()
    }

    /// The buffers for at most `most` bytes after the first `skipped`.
    fn window(&self, mut skipped: u64, mut most: u64) -> Vec<[u64; 2]> {
        let cut = |[at, length]: &[u64; 2]| {
            let before = skipped.min(*length);
            let taken = most.min(length - before);
            (skipped, most) = (skipped - before, most - taken);
            [at + before, taken]
        };
        self.parts.iter().map(cut).collect()
    }

    /// A `struct msghdr` for the real kernel. Only Unix sockets have control messages.
    fn real_header(&self, parts: &[[u64; 2]], has_control: bool) -> [u64; 7] {
        let [control, length] = if has_control && self.header != 0 { get(self.header + 32) } else { [0, 0] };
        [0, 0, parts.as_ptr() as u64, parts.len() as u64, control, length, 0]
    }
}

/// `SO_RCVTIMEO` or `SO_SNDTIMEO` of a socket.
fn timeout_of(descriptor: i32, option: u64) -> u64 {
    let (mut time, mut length) = ([0_u64; 2], 16_u32);
    let _ = real!(getsockopt, descriptor, 1, option, &raw mut time, &raw mut length);
    if time == [0, 0] { NEVER } else { from_timeval(time) }
}

impl Process {
    /// The answer of a call that cannot go on now.
    pub fn would_wait(&mut self, descriptor: i32, flags: u64, timeout: u64) -> Answer {
        let done = self.call().done;
        let gives_up = if done > 0 { Ok(done) } else { Err(EAGAIN) };
        if flags & NO_WAITING != 0 || !is_blocking(descriptor) {
            gives_up
        } else {
            self.wait_for_news(timeout, gives_up)
        }
    }

    /// The same for a socket that has nothing to read.
    pub fn would_wait_to_read(&mut self, descriptor: i32, flags: u64) -> Answer {
        if flags & NO_WAITING != 0 || !is_blocking(descriptor) {
            return self.would_wait(descriptor, NO_WAITING, 0);
        }
        self.would_wait(descriptor, flags, timeout_of(descriptor, RECEIVE_TIMEOUT))
    }

    pub fn read(&mut self, descriptor: i32, it: &Transfer) -> Answer {
        let read_now = || real!(readv, descriptor, it.parts.as_ptr(), it.parts.len());
        match self.descriptors.kind(descriptor) {
            Kind::Stream(_) | Kind::Datagrams(_) | Kind::Local => self.receive(descriptor, it),
            Kind::Random => {
                Ok(it.parts.iter().map(|[at, length]| self.entropy.fill(bytes_mut(*at, *length))).sum())
            }
            Kind::Signals(set) => self.read_signal(descriptor, set, *it.parts.first().ok_or(EINVAL)?),
            Kind::Pipe | Kind::Timer(_) if events_of(descriptor, READABLE) == 0 && it.length() > 0 => {
                self.would_wait(descriptor, 0, NEVER)
            }
            Kind::Pipe => read_now().inspect(|_| self.touch(descriptor)),
            _ => read_now(),
        }
    }

    fn receive(&mut self, descriptor: i32, it: &Transfer) -> Answer {
        let kind = self.descriptors.kind(descriptor);
        let done = self.call().done;
        let parts = it.window(done, u64::MAX);
        let mut header = it.real_header(&parts, kind == Kind::Local);
        let length = match (real!(recvmsg, descriptor, &raw mut header, it.flags | NO_WAITING), kind) {
            (Err(EAGAIN), _) => return self.would_wait_to_read(descriptor, it.flags),
            (Ok(0) | Err(ECONNRESET), Kind::Stream(socket)) if done == 0 => {
                return self.error_of(socket).and(Ok(0));
            }
            (result, _) => result?,
        };
        match kind {
            Kind::Local => self.touch(descriptor),
            Kind::Datagrams(socket) => self.peer_name(socket, it.name).map(drop).unwrap_or_default(),
            _ => {}
        }
        if !matches!(kind, Kind::Datagrams(_)) && it.name[0] != 0 {
            put(it.name[1], 0_u32);
        }
        if it.header != 0 {
            put(it.header + 40, header[5]);
            put(it.header + 48, header[6] as u32);
            self.adopt_descriptors(header[4], header[5]);
        }
        self.call().done += length;
        if it.flags & (WAITS_FOR_ALL | PEEK) == WAITS_FOR_ALL && length > 0 && done + length < it.length() {
            return self.would_wait_to_read(descriptor, it.flags);
        }
        Ok(done + length)
    }

    /// Looks for SCM_RIGHTS among control messages.
    fn adopt_descriptors(&mut self, mut at: u64, length: u64) {
        let end = at + length;
        while at + 16 <= end {
            let size: u64 = get(at);
            if get::<[i32; 2]>(at + 8) == [1, 1] {
                (at + 16..at + size).step_by(4).for_each(|place| self.classify(get(place)));
            }
            at += size.max(16).next_multiple_of(8);
        }
    }

    pub fn write(&mut self, descriptor: i32, it: &Transfer) -> Answer {
        match self.descriptors.kind(descriptor) {
            Kind::Output => self.line.tell(Message::Print { bytes: it.gathered() }),
            Kind::Assertions => self.line.tell(Message::Assert { bytes: it.gathered() }),
            Kind::Random => {}
            Kind::Datagrams(socket) => self.send_datagram(socket, it)?,
            // A Unix socket could reach a server of the real machine by its name.
            Kind::Local if it.name[0] != 0 => return Err(ECONNREFUSED),
            Kind::Stream(_) | Kind::Local | Kind::Pipe => return self.send(descriptor, it),
            _ => return self.write_file(descriptor, &it.typed(), None),
        }
        Ok(it.length())
    }

    fn send(&mut self, descriptor: i32, it: &Transfer) -> Answer {
        let kind = self.descriptors.kind(descriptor);
        loop {
            let done = self.call().done;
            let sent = if kind != Kind::Pipe {
                let parts = it.window(done, u64::MAX);
                let header = it.real_header(&parts, kind == Kind::Local && done == 0);
                real!(sendmsg, descriptor, &raw const header, NO_WAITING | NO_SIGNAL)
            } else if events_of(descriptor, WRITABLE) != 0 {
                let parts = it.window(done, PIPE_ROOM);
                real!(writev, descriptor, parts.as_ptr(), parts.len())
            } else {
                Err(EAGAIN)
            };
            match sent {
                Ok(length) => self.call().done += length,
                Err(EAGAIN) => {
                    return self.would_wait(descriptor, it.flags, timeout_of(descriptor, SEND_TIMEOUT));
                }
                Err(_) if done > 0 => return Ok(done),
                Err(error) => return Err(self.failed_send(kind, it.flags, error)),
            }
            self.touch(descriptor);
            if self.call().done == it.length() {
                return Ok(it.length());
            }
        }
    }

    fn failed_send(&mut self, kind: Kind, flags: u64, error: Stop) -> Stop {
        if let Kind::Stream(socket) = kind
            && let Err(error) = self.error_of(socket)
        {
            return error;
        }
        if error == EPIPE && flags & NO_SIGNAL == 0 {
            self.raise(SIGPIPE);
        }
        error
    }

    /// As a copy: what the real call takes at once depends on the page cache.
    pub fn sendfile(&mut self, to: i32, from: i32, offset: u64, length: u64) -> Answer {
        let start = optional(offset).map_or_else(|| real!(lseek, from, 0, 1), Ok)?;
        let mut part = alloc::vec![0_u8; length.min(1 << 16) as usize];
        let read = real!(pread64, from, part.as_mut_ptr(), part.len(), start)?;
        let written = self.write(to, &Transfer::of(part.as_ptr() as u64, read))?;
        match offset {
            0 => real!(lseek, from, start + written, 0).map(drop)?,
            _ => put(offset, start + written),
        }
        Ok(written)
    }

    pub fn sendmmsg(&mut self, descriptor: i32, list: u64, count: u64, flags: u64) -> Answer {
        // Only datagrams never wait. Of other messages one is sent, as the call allows.
        let count =
            if let Kind::Datagrams(_) = self.descriptors.kind(descriptor) { count } else { count.min(1) };
        for header in (0..count).map(|nth| list + nth * 64) {
            put(header + 56, self.write(descriptor, &Transfer::of_header(header, flags))? as u32);
        }
        Ok(count)
    }
}
