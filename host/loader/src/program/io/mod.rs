//! The system calls about descriptors, pipes and sockets.
//!
//! - `descriptors`, `control`: what each descriptor is; `fcntl`, `ioctl` and `O_ASYNC`.
//! - `transfer`, `reading`, `splicing`: `read` and `write`; `sendfile`, `splice` and `tee`.
//! - `streams`: the standard streams of a command of the user.
//! - `polling`, `epoll`: waiting for several descriptors.
//! - `sockets`, `messages`, `ancillary`: the calls on sockets, which the simulator carries out.

pub mod descriptors;
mod control;
pub mod transfer;
mod reading;
mod streams;
mod splicing;
mod polling;
mod epoll;
mod sockets;
mod messages;
mod ancillary;

pub use self::ancillary::receive_descriptors;
use self::{
    descriptors::{Kind, status_flags},
    polling::Timeout,
    sockets::Output,
    transfer::Transfer,
};
use super::{Process, clocks::timeout, kernel::Answer, user::UserPtr};
use crate::{
    abi::{errno::*, nr::*},
    line::SocketCall,
};

#[allow(non_upper_case_globals, reason = "system calls have the names of the manual")]
impl Process {
    pub fn io_call(&mut self, number: u64, arguments: [u64; 6]) -> Answer {
        let is_new = !self.call().is_repeated;
        self.unpin_sockets(is_new);
        let answer = self.dispatch_io(number, arguments);
        self.unpin_sockets(answer != Err(Stop::Waits));
        answer
    }

    fn dispatch_io(&mut self, number: u64, arguments: [u64; 6]) -> Answer {
        let [a, b, c, d, e, f] = arguments;
        let descriptor = a as i32;
        match number {
            // Descriptors.
            close => self.linger(descriptor).and_then(|_| self.close(descriptor)),
            close_range => self.close_range(a as u32, b as u32, c as u32),
            dup => self.duplicate(descriptor, 0, false),
            dup2 if descriptor == b as i32 => status_flags(descriptor).and(Ok(descriptor as u64)),
            dup2 => self.dup3(descriptor, b as i32, 0),
            dup3 => self.dup3(descriptor, b as i32, c),
            fcntl => self.fcntl(descriptor, b as u32, c),
            ioctl => self.ioctl(descriptor, b as u32, c.into()),
            pipe => self.pipe(a.into(), 0),
            pipe2 => self.pipe(a.into(), b),
            eventfd => self.eventfd(a, 0),
            eventfd2 => self.eventfd(a, b),

            // Reading and writing.
            read => self.read(descriptor, &Transfer::of(b, c)?),
            readv => self.read(descriptor, &Transfer::of_list(b, c)?),
            write => self.write(descriptor, &Transfer::of(b, c)?),
            writev => self.write(descriptor, &Transfer::of_list(b, c)?),
            preadv2 | pwritev2 if d as i64 == -1 && self.kind_in_call(descriptor) != Kind::Plain => match f {
                0 => self.dispatch_io(if number == preadv2 { readv } else { writev }, arguments),
                _ => Err(self.refuse("flags of preadv2 or pwritev2 on a pipe or a socket", EOPNOTSUPP)),
            },
            sendfile => self.sendfile(descriptor, b as i32, c.into(), d),
            splice => self.splice((descriptor, b.into()), (c as i32, d.into()), e, f as u32),
            tee => self.between_pipes(descriptor, b as i32, c, d as u32, true),
            vmsplice => self.vmsplice(descriptor, &Transfer::of_list(b, c)?, d as u32),

            // Waiting for either.
            poll => self.poll(a.into(), b as u32, Timeout::milliseconds(c), [0; 2]),
            ppoll => self.poll(a.into(), b as u32, Timeout::Timespec(c.into()), [d, e]),
            select => self.select(a as i32, [b, c, d].map(UserPtr::new), Timeout::Timeval(e.into()), [0; 2]),
            pselect6 => {
                let mask = UserPtr::new(f).read_optional()?.unwrap_or_default();
                self.select(a as i32, [b, c, d].map(UserPtr::new), Timeout::Timespec(e.into()), mask)
            }
            epoll_create if a as i32 <= 0 => Err(EINVAL),
            epoll_create => self.epoll_create(0),
            epoll_create1 => self.epoll_create(a),
            epoll_ctl => self.epoll_ctl(descriptor, b as i32, c as i32, d.into()),
            epoll_wait => self.epoll_wait(descriptor, b.into(), c as i32, Timeout::milliseconds(d), [0; 2]),
            epoll_pwait => self.epoll_wait(descriptor, b.into(), c as i32, Timeout::milliseconds(d), [e, f]),
            epoll_pwait2 => {
                self.epoll_wait(descriptor, b.into(), c as i32, Timeout::Fixed(timeout(d.into())?), [e, f])
            }

            // Sockets.
            socket => self.socket(a as i32, b as i32, c as i32),
            socketpair => self.socketpair(a as i32, b as i32, c as i32, d.into()),
            bind => self.bind(descriptor, b.into(), c as u32),
            listen => self.ask_socket(descriptor, SocketCall::Listen { backlog: b as u32 }).and(Ok(0)),
            connect => self.connect(descriptor, b.into(), c as u32),
            accept => self.accept(descriptor, Output::at(b, c), 0),
            accept4 => self.accept(descriptor, Output::at(b, c), d as i32),
            shutdown => self.ask_socket(descriptor, SocketCall::Shutdown { how: b as i32 }).and(Ok(0)),
            getsockname | getpeername => {
                let name =
                    self.ask_socket(descriptor, SocketCall::Name { of_peer: number == getpeername })?.name;
                Output::at(b, c).write_name(&name)
            }
            setsockopt => self.setsockopt(descriptor, b as i32, c as i32, d.into(), e as i32),
            getsockopt => {
                let call = SocketCall::GetOption { level: b as i32, name: c as i32 };
                Output::at(d, e).write_option(&self.ask_socket(descriptor, call)?.bytes)
            }
            recvfrom => self.recvfrom(descriptor, &Transfer::of(b, c)?, d as i32, Output::at(e, f)),
            recvmsg => self.recvmsg(descriptor, b.into(), c as i32),
            recvmmsg => self.recvmmsg(descriptor, b.into(), c as u32, d as i32, e.into()),
            sendto => self.sendto(descriptor, &Transfer::of(b, c)?, d as i32, e.into(), f as u32),
            sendmsg => self.sendmsg(descriptor, b.into(), c as i32),
            sendmmsg => self.sendmmsg(descriptor, b.into(), c as u32, d as i32),

            // A process that SIGKILL has ended in this turn has closed its sockets.
            wait4 | waitid => self.file_call(number, arguments).inspect(|_| self.refresh_sockets()),
            _ => self.file_call(number, arguments),
        }
    }
}
