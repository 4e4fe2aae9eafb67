//! `read` and `write`. The real kernel is never let wait: the thread waits here.

use super::{
    descriptors::{Kind, is_blocking, line, status_flags},
    messages::Envelope,
    transfer::Transfer,
};
use crate::abi::{errno::*, io::*};
use crate::line::{Message, NEVER};
use crate::program::{
    Process,
    kernel::{Answer, syscall},
};

impl Process {
    /// The answer of a call that cannot go on now. `flags` may have `MSG_DONTWAIT`.
    pub fn would_wait(&mut self, descriptor: i32, flags: i32, timeout: u64) -> Answer {
        let done = self.call().done;
        let gives_up = if done > 0 { Ok(done) } else { Err(EAGAIN) };
        if self.may_block(descriptor, flags) { self.wait_for_news(timeout, gives_up) } else { gives_up }
    }

    pub(super) fn may_block(&mut self, descriptor: i32, flags: i32) -> bool {
        flags & MSG_DONTWAIT == 0 && (self.call().waits_for_news || is_blocking(descriptor))
    }

    /// Makes a real call on a pipe or an eventfd, with `O_NONBLOCK`. No other process runs meanwhile.
    pub(super) fn on_pipe(&mut self, descriptor: i32, call: impl FnOnce() -> Answer) -> Answer {
        let flags = status_flags(descriptor)?;
        let set =
            |to: u64| if flags & O_NONBLOCK == 0 { syscall!(fcntl, descriptor, F_SETFL, to) } else { Ok(0) };
        set(flags | O_NONBLOCK)?;
        let answer = call();
        set(flags)?;
        self.after_pipe_call(descriptor, answer)
    }

    /// The same for `preadv2` or `pwritev2`. Since Linux 6.4, one real call is enough for most pipes.
    fn transfer_on_pipe(&mut self, descriptor: i32, call: impl Fn(u64) -> Answer) -> Answer {
        match call(crate::abi::files::RWF_NOWAIT) {
            Err(EOPNOTSUPP) => self.on_pipe(descriptor, || call(0)),
            answer => self.after_pipe_call(descriptor, answer),
        }
    }

    fn after_pipe_call(&mut self, descriptor: i32, answer: Answer) -> Answer {
        match answer {
            Ok(1..) => self.touch(descriptor),
            Err(EPIPE) => self.raise(SIGPIPE),
            _ => {}
        }
        answer
    }

    pub fn read(&mut self, descriptor: i32, it: &Transfer) -> Answer {
        match self.kind_in_call(descriptor) {
            _ if descriptor == line() => Err(EBADF),
            Kind::Socket(_) if it.length() == 0 => Ok(0),
            Kind::Socket(_) => self.receive(descriptor, it, 0).map(|outcome| outcome.result as u64),
            Kind::Epoll(_) | Kind::Pidfd(_) => Err(EINVAL),
            Kind::Signals(set) => self.read_signal(descriptor, set, it),
            Kind::Pipe | Kind::Timer(_) => match self.transfer_on_pipe(descriptor, |flags| {
                syscall!(preadv2, descriptor, &it.parts[..], it.parts.len(), -1, 0, flags)
            }) {
                Err(EAGAIN) => self.would_wait(descriptor, 0, NEVER),
                answer => answer,
            },
            _ => self.read_file(descriptor, it, None),
        }
    }

    pub fn write(&mut self, descriptor: i32, it: &Transfer) -> Answer {
        match self.kind_in_call(descriptor) {
            _ if descriptor == line() => Err(EBADF),
            Kind::Output | Kind::Assertions | Kind::Random => {
                self.write_bytes(descriptor, &it.gathered()?, None)
            }
            Kind::Socket(_) => self.send(descriptor, it, 0, Envelope::default()),
            Kind::Pipe => self.write_pipe(descriptor, it),
            Kind::Epoll(_) | Kind::Signals(_) | Kind::Timer(_) | Kind::Pidfd(_) => Err(EINVAL),
            _ => self.write_file(descriptor, it, None),
        }
    }

    /// Writes bytes of the loader. A pipe or a socket takes those that fit, or fails with `EAGAIN`.
    pub(super) fn write_bytes(&mut self, descriptor: i32, bytes: &[u8], offset: Option<u64>) -> Answer {
        match self.descriptors.kind(descriptor) {
            Kind::Output => self.line.tell(Message::Print { bytes: bytes.into() }),
            Kind::Assertions => self.line.tell(Message::Assert { bytes: bytes.into() }),
            // Harmless: nobody can tell whether random bytes depend on these.
            Kind::Random => {}
            Kind::Socket(socket) => return self.send_once(socket, bytes.into(), 0, Envelope::default()),
            Kind::Pipe => {
                return self.on_pipe(descriptor, || syscall!(write, descriptor, bytes, bytes.len()));
            }
            Kind::Epoll(_) | Kind::Signals(_) | Kind::Timer(_) | Kind::Pidfd(_) => return Err(EINVAL),
            _ => return self.write_file_bytes(descriptor, bytes, offset),
        }
        Ok(bytes.len() as u64)
    }

    fn write_pipe(&mut self, descriptor: i32, it: &Transfer) -> Answer {
        loop {
            let done = self.call().done;
            let rest = it.window(done, u64::MAX).parts;
            match self.transfer_on_pipe(descriptor, |flags| {
                syscall!(pwritev2, descriptor, &rest[..], rest.len(), -1, 0, flags)
            }) {
                Ok(length) if done + length == it.length() => return Ok(it.length()),
                Ok(length) => self.call().done += length,
                Err(EAGAIN) => return self.would_wait(descriptor, 0, NEVER),
                Err(_) if done > 0 => return Ok(done),
                Err(error) => return Err(error),
            }
        }
    }
}
