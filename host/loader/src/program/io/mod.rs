//! The system calls about descriptors, pipes and sockets.

pub mod descriptors;
pub mod transfer;
mod reading;
pub mod polling;
pub mod sockets;

use self::{descriptors::Kind, polling::milliseconds, reading::Transfer};
use super::clocks::{from_timeval, span};
use super::{Process, kernel::*};
use crate::abi::nr::*;
use crate::line::NEVER;

#[allow(non_upper_case_globals, reason = "system calls have the names of the manual")]
impl Process {
    pub fn io_call(&mut self, number: u64, arguments: [u64; 6]) -> Answer {
        let [a, b, c, d, e, f] = arguments;
        let descriptor = a as i32;
        match number {
            // Descriptors.
            close => self.close(descriptor),
            close_range => self.close_range(a as u32, b as u32, c),
            dup => self.duplicate(descriptor, 0, false),
            dup2 if descriptor == b as i32 => status(descriptor).and(Ok(b)),
            dup2 => self.dup3(descriptor, b as i32, 0),
            dup3 => self.dup3(descriptor, b as i32, c),
            fcntl => self.fcntl(descriptor, b, c),

            ioctl => self.ioctl(descriptor, b, c),
            pipe => self.pipe(a, 0),
            pipe2 => self.pipe(a, b),
            eventfd | eventfd2 | epoll_create | epoll_create1 => {
                Ok(self.descriptors.set(pass(number, &arguments)?, Kind::Pipe))
            }

            // Reading, writing and waiting for either.
            read => self.read(descriptor, &Transfer::of(b, c)),
            readv => self.read(descriptor, &Transfer::of_list(b, c)),
            recvfrom => self.read(descriptor, &Transfer { flags: d, name: [e, f], ..Transfer::of(b, c) }),
            recvmsg => self.read(descriptor, &Transfer::of_header(b, c)),

            write => self.write(descriptor, &Transfer::of(b, c)),
            writev => self.write(descriptor, &Transfer::of_list(b, c)),
            sendto => self.write(descriptor, &Transfer { flags: d, name: [e, 0], ..Transfer::of(b, c) }),
            sendmsg => self.write(descriptor, &Transfer::of_header(b, c)),
            sendmmsg => self.sendmmsg(descriptor, b, c, d),

            sendfile => self.sendfile(descriptor, b as i32, c, d),
            poll => self.poll(a, b, milliseconds(c), 0),
            ppoll => self.poll(a, b, span(c), d),
            select => self.select(a, [b, c, d], optional(e).map_or(NEVER, from_timeval), 0),
            pselect6 => self.select(a, [b, c, d], span(e), optional(f).unwrap_or(0)),
            epoll_wait => self.epoll_wait([a, b, c], milliseconds(d), 0),
            epoll_pwait => self.epoll_wait([a, b, c], milliseconds(d), e),
            epoll_pwait2 => self.epoll_wait([a, b, c], span(d), e),
            epoll_ctl => pass(number, &arguments).inspect(|_| self.scheduler.news += 1),

            // Sockets.
            socket => self.socket(a, b),
            socketpair => self.socketpair(a, b, d),
            bind => self.bind(descriptor, b, c & 0xffff_ffff),
            listen => self.listen(descriptor),
            connect => self.connect(descriptor, b, c & 0xffff_ffff),
            accept => self.accept(descriptor, [b, c], 0),
            accept4 => self.accept(descriptor, [b, c], d),
            shutdown => self.shutdown(descriptor, b),
            getsockname | getpeername => self.name_of(number, descriptor, [b, c]),
            setsockopt => self.setsockopt(arguments),
            getsockopt => self.getsockopt(arguments),

            _ => self.file_call(number, arguments),
        }
    }
}
