//! Sending and receiving on sockets. The usual calls of a client need only the socket's view.

use alloc::vec::Vec;
use core::mem::offset_of;

use super::{
    sockets::{LARGEST_NAME, Output},
    transfer::{Iovec, Transfer},
};
use crate::abi::{errno::*, io::*};
use crate::line::{Control, Outcome, SocketCall, SocketMessage, SocketName};
use crate::program::{
    Process,
    clocks::{Timespec, timeout},
    kernel::Answer,
    user::UserPtr,
};

/// The most bytes in one message to the simulator. No datagram can be so large.
const LARGEST_PART: u64 = 1 << 19;

pod! {
    pub struct Msghdr {
        msg_name: UserPtr,
        msg_namelen: i32,
        padding: i32,
        msg_iov: UserPtr<Iovec>,
        msg_iovlen: u64,
        msg_control: UserPtr,
        msg_controllen: u64,
        msg_flags: i32,
        end_padding: i32,
    }

    pub struct Mmsghdr {
        msg_hdr: Msghdr,
        msg_len: u32,
        padding: u32,
    }
}

impl Msghdr {
    fn buffers(&self) -> Result<Transfer, Stop> {
        match self.msg_iovlen {
            _ if self.msg_namelen < 0 && !self.msg_name.is_null() => Err(EINVAL),
            count @ ..=UIO_MAXIOV => Transfer::of_list(self.msg_iov, count),
            _ => Err(EMSGSIZE),
        }
    }
}

/// What is sent with the first byte.
#[derive(Default, PartialEq)]
pub struct Envelope {
    pub to: SocketName,
    pub controls: Vec<Control>,
    pub descriptors: Vec<i32>,
}

/// Sending.
impl Process {
    pub fn sendto(
        &mut self,
        descriptor: i32,
        it: &Transfer,
        flags: i32,
        name: UserPtr,
        length: u32,
    ) -> Answer {
        let to = self.destination(name, if name.is_null() { 0 } else { length })?;
        self.send(descriptor, it, flags, Envelope { to, ..Envelope::default() })
    }

    pub fn sendmsg(&mut self, descriptor: i32, place: UserPtr<Msghdr>, flags: i32) -> Answer {
        self.view(descriptor)?;
        let header = place.read()?;
        let (buffers, length) =
            (header.buffers()?, if header.msg_name.is_null() { 0 } else { header.msg_namelen as u32 });
        let to = self.destination(header.msg_name, length.min(LARGEST_NAME))?;
        self.send(
            descriptor,
            &buffers,
            flags,
            Envelope { to, ..Envelope::read(header.msg_control, header.msg_controllen)? },
        )
    }

    pub fn sendmmsg(&mut self, descriptor: i32, list: UserPtr<Mmsghdr>, count: u32, flags: i32) -> Answer {
        let result = self.each_message(descriptor, list, count, |process, header| {
            let sent = process.sendmsg(descriptor, header, flags | MSG_DONTWAIT)?;
            Ok((sent, sent < header.read()?.buffers()?.length()))
        });
        if result == Err(EAGAIN) { self.wait_to_send(descriptor, flags) } else { result }
    }

    /// `transfer` returns the length of a message, and whether it is the last. `Call::done` counts the messages.
    fn each_message(
        &mut self,
        descriptor: i32,
        list: UserPtr<Mmsghdr>,
        count: u32,
        transfer: impl Fn(&mut Self, UserPtr<Msghdr>) -> Result<(u64, bool), Stop>,
    ) -> Answer {
        self.view(descriptor)?;
        while self.call().done < UIO_MAXIOV.min(count.into()) {
            let done = core::mem::take(&mut self.call().done);
            let result = transfer(self, list.at(done).offset(0));
            self.call().done = done + u64::from(result.is_ok());
            match result {
                Ok((length, _)) => {
                    list.at(done).offset(offset_of!(Mmsghdr, msg_len) as u64).write(length as u32)?
                }
                Err(error) if error == EAGAIN || done == 0 => return Err(error),
                Err(_) => {}
            }
            if !matches!(result, Ok((_, false))) {
                break;
            }
        }
        Ok(self.call().done)
    }

    pub(super) fn send(
        &mut self,
        descriptor: i32,
        it: &Transfer,
        mut flags: i32,
        mut envelope: Envelope,
    ) -> Answer {
        let (length, is_first) = (it.length(), self.call().done == 0);
        let is_plain = is_first && flags & (MSG_OOB | MSG_FASTOPEN) == 0 && envelope == Envelope::default();
        let view = self.view(descriptor)?;
        let socket = view.socket;
        if is_plain && (1..=view.room).contains(&length) {
            view.room -= length;
            self.line.tell(SocketMessage::Sent { socket, bytes: it.gathered()? });
            return Ok(length);
        }
        if !self.may_block(descriptor, flags) {
            flags |= MSG_DONTWAIT;
        }
        while !self.view(descriptor)?.is_full || length == 0 {
            let (done, events) = (self.call().done, self.view(descriptor)?.events);
            // The error is left for the next call.
            if done > 0 && events & POLLERR != 0 {
                return Ok(done);
            }
            let part = it.window(done, LARGEST_PART);
            let flags = if done + part.length() < length { flags & !MSG_OOB } else { flags };
            let (flags, envelope) = if done == 0 {
                (flags, core::mem::take(&mut envelope))
            } else {
                (flags | MSG_NOSIGNAL, Envelope::default())
            };
            match part.gathered().and_then(|bytes| self.send_once(socket, bytes, flags, envelope)) {
                Ok(sent) if done + sent == length || sent < part.length() && flags & MSG_DONTWAIT != 0 => {
                    return Ok(done + sent);
                }
                Ok(sent) => self.call().done += sent,
                Err(EAGAIN) => break,
                Err(error) => return if done > 0 { Ok(done) } else { Err(error) },
            }
        }
        self.wait_to_send(descriptor, flags)
    }

    pub(super) fn send_once(
        &mut self,
        socket: u64,
        bytes: Vec<u8>,
        flags: i32,
        envelope: Envelope,
    ) -> Answer {
        let Envelope { to, controls, descriptors } = envelope;
        let (rights, parcel) = self.pack_rights(&descriptors)?;
        let call = SocketCall::Send { bytes, flags, to, controls, rights };
        let sent = self.socket_call(socket, call, parcel.as_ref().map(|it| it.0)).map(|it| it.result as u64);
        if sent == Err(EPIPE)
            && flags & MSG_NOSIGNAL == 0
            && self.descriptors.sockets.views[&socket].is_stream
        {
            self.raise(SIGPIPE);
        }
        sent
    }
}

/// Receiving.
impl Process {
    pub fn recvfrom(&mut self, descriptor: i32, it: &Transfer, flags: i32, name: Output) -> Answer {
        let outcome = self.receive(descriptor, it, flags)?;
        name.write_name_if_asked(&outcome.name).and(Ok(outcome.result as u64))
    }

    pub fn recvmsg(&mut self, descriptor: i32, place: UserPtr<Msghdr>, flags: i32) -> Answer {
        self.view(descriptor)?;
        let mut header = place.read()?;
        let mut outcome = self.receive_with_rights(descriptor, &header.buffers()?, flags)?;
        header.msg_controllen =
            self.write_controls(&mut outcome, header.msg_control, header.msg_controllen, flags)?;
        place.write(Msghdr { msg_flags: outcome.flags | flags & MSG_CMSG_CLOEXEC, ..header })?;
        let name =
            Output { buffer: header.msg_name, length: place.offset(offset_of!(Msghdr, msg_namelen) as u64) };
        name.write_name_if_asked(&outcome.name).and(Ok(outcome.result as u64))
    }

    /// Linux looks at the timeout only after a message.
    pub fn recvmmsg(
        &mut self,
        descriptor: i32,
        list: UserPtr<Mmsghdr>,
        count: u32,
        flags: i32,
        time: UserPtr<Timespec>,
    ) -> Answer {
        let left = timeout(time)?.saturating_sub(self.clock.now - self.call().began);
        let mut result = self.each_message(descriptor, list, count, |process, header| {
            Ok((process.recvmsg(descriptor, header, flags & !MSG_WAITFORONE | MSG_DONTWAIT)?, left == 0))
        });
        if result == Err(EAGAIN) {
            let has_enough = flags & MSG_WAITFORONE != 0 && self.call().done > 0;
            result = self.wait_to_receive(descriptor, if has_enough { MSG_DONTWAIT } else { flags });
        }
        result.and_then(|count| time.write_optional(Timespec::of(left)).and(Ok(count)))
    }

    /// Descriptors that come with the bytes are closed.
    pub(super) fn receive(&mut self, descriptor: i32, it: &Transfer, flags: i32) -> Result<Outcome, Stop> {
        let outcome = self.receive_with_rights(descriptor, it, flags)?;
        self.adopt_rights(&outcome.rights, 0, flags).and(Ok(outcome))
    }

    fn receive_with_rights(&mut self, descriptor: i32, it: &Transfer, flags: i32) -> Result<Outcome, Stop> {
        let wants_all =
            flags & (MSG_WAITALL | MSG_PEEK | MSG_OOB) == MSG_WAITALL && self.view(descriptor)?.is_stream;
        loop {
            let done = self.call().done;
            let outcome = match self.receive_once(descriptor, &it.window(done, u64::MAX), flags) {
                Err(EAGAIN) if flags & MSG_ERRQUEUE == 0 => {
                    self.wait_to_receive(descriptor, flags).map(|_| Outcome::default())?
                }
                result => result?,
            };
            let done = done + outcome.result as u64;
            if !wants_all || outcome.result == 0 || done == it.length() || !outcome.rights.is_empty() {
                return Ok(Outcome { result: done as i64, ..outcome });
            }
            self.call().done = done;
        }
    }

    fn receive_once(&mut self, descriptor: i32, it: &Transfer, flags: i32) -> Result<Outcome, Stop> {
        let view = self.view(descriptor)?;
        if view.is_whole && view.unread.is_empty() && flags & (MSG_OOB | MSG_ERRQUEUE) == 0 {
            return Err(EAGAIN);
        }
        if view.is_whole && flags & (MSG_OOB | MSG_ERRQUEUE | MSG_PEEK | MSG_TRUNC) == 0 {
            let (socket, length) = (view.socket, it.scatter(&view.unread)?);
            view.unread.drain(..length as usize);
            self.line.tell(SocketMessage::Consumed { socket, length });
            return Ok(Outcome { result: length as i64, ..Outcome::default() });
        }
        let has_time = self.clock.now < self.call().deadline;
        let flags = if has_time && self.may_block(descriptor, flags) { flags } else { flags | MSG_DONTWAIT };
        let call = SocketCall::Receive { room: it.length(), flags, continues: self.call().done > 0 };
        let outcome = self.ask_socket(descriptor, call)?;
        it.scatter(&outcome.bytes)
            .or_else(|error| self.adopt_rights(&outcome.rights, 0, flags).and(Err(error)))?;
        Ok(outcome)
    }
}
