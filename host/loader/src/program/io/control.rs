//! `fcntl` and `ioctl`, and the signals of `O_ASYNC`.

use alloc::{format, vec, vec::Vec};

use super::{
    descriptors::{Kind, status_flags},
    polling::real_events,
};
use crate::abi::{errno::*, io::*};
use crate::line::{Signal, SocketCall};
use crate::program::{
    Process,
    kernel::{Answer, syscall},
    user::UserPtr,
};

pod! {
    struct FOwnerEx {
        kind: i32,
        pid: i32,
    }

    struct Ifconf {
        ifc_len: i32,
        padding: i32,
        ifc_buf: UserPtr,
    }
}

/// Who gets a signal when a pipe or a socket is ready. The real kernel never hears of it.
#[derive(Default)]
pub struct Notification {
    /// The copies of one descriptor.
    pub descriptors: Vec<i32>,
    owner: FOwnerEx,
    /// `F_SETSIG`.
    signal: i32,
    /// With `O_ASYNC`: the events at the last look, and a number that grows with input.
    seen: Option<(u32, u64)>,
}

impl Process {
    pub fn fcntl(&mut self, descriptor: i32, command: u32, value: u64) -> Answer {
        /// `fs.pipe-max-size`.
        const LARGEST_PIPE: u32 = 1 << 20;
        let flags =
            if command != F_GETFL && self.is_open_file(descriptor) { 0 } else { status_flags(descriptor)? };
        let number = value as i32;
        let is_async = |it: &Notification| it.seen.is_some() && it.descriptors.contains(&descriptor);
        let was_async = self.descriptors.notifications.iter().any(is_async);
        match command {
            F_DUPFD | F_DUPFD_CLOEXEC => self.duplicate(descriptor, value, command == F_DUPFD_CLOEXEC),
            F_GETFD | F_SETFD | F_GETPIPE_SZ => syscall!(fcntl, descriptor, command, value),
            F_GETFL => Ok(if was_async { flags | FASYNC } else { flags }),
            F_SETFL => {
                syscall!(fcntl, descriptor, command, value & !FASYNC)?;
                if was_async == (value & FASYNC != 0) {
                    Ok(0)
                } else {
                    self.set_async(descriptor, !was_async)
                }
            }
            F_SETPIPE_SZ if number > LARGEST_PIPE as i32 => {
                syscall!(fcntl, descriptor, F_GETPIPE_SZ).and(Err(EPERM))
            }
            F_SETPIPE_SZ => syscall!(fcntl, descriptor, command, value).inspect(|_| self.touch(descriptor)),
            F_SETOWN if number < 0 => {
                self.set_owner(descriptor, FOwnerEx { kind: F_OWNER_PGRP, pid: number.wrapping_neg() })
            }
            F_SETOWN => self.set_owner(descriptor, FOwnerEx { kind: F_OWNER_PID, pid: number }),
            F_SETOWN_EX => self.set_owner(descriptor, UserPtr::new(value).read()?),
            F_GETOWN => Ok(self.notification(descriptor).owner.pid as u64),
            F_GETOWN_EX => UserPtr::new(value).write(self.notification(descriptor).owner).and(Ok(0)),
            F_GETSIG => Ok(self.notification(descriptor).signal as u64),
            F_SETSIG if !(0..=_NSIG).contains(&number) => Err(EINVAL),
            F_SETSIG => {
                self.notification(descriptor).signal = number;
                Ok(0)
            }
            _ => self.file_fcntl(descriptor, command.into(), value),
        }
    }

    pub fn ioctl(&mut self, descriptor: i32, request: u32, value: UserPtr<i32>) -> Answer {
        /// The second byte of a request names its driver.
        const OF_TERMINALS: u8 = b'T';
        const OF_SOCKETS: u8 = 0x89;
        if !self.is_open_file(descriptor) {
            status_flags(descriptor)?;
        }
        let (is_socket, driver) = (self.descriptors.kind(descriptor).is_socket(), (request >> 8) as u8);
        match request {
            FIONBIO | FIOCLEX | FIONCLEX => syscall!(ioctl, descriptor, request, value),
            FIOASYNC => self.set_async(descriptor, value.read()? != 0),
            FIOSETOWN | SIOCSPGRP if is_socket => self.fcntl(descriptor, F_SETOWN, value.read()? as u64),
            FIOGETOWN | SIOCGPGRP if is_socket => {
                value.write(self.notification(descriptor).owner.pid).and(Ok(0))
            }
            SIOCGIFCONF if is_socket => self.list_interfaces(descriptor, value.offset(0)),
            FIONREAD | TIOCOUTQ | SIOCOUTQNSD | SIOCATMARK if is_socket => {
                self.socket_ioctl(descriptor, request, value.offset(0), 0)
            }
            _ if is_socket && driver == OF_SOCKETS => {
                self.socket_ioctl(descriptor, request, value.offset(0), IFREQ_SIZE)
            }
            FIONREAD => syscall!(ioctl, descriptor, request, value),
            // No descriptor is a terminal.
            _ if matches!(driver, OF_TERMINALS | OF_SOCKETS)
                || self.descriptors.kind(descriptor).is_channel() =>
            {
                Err(ENOTTY)
            }
            // ext4 shares no blocks between files.
            FICLONE | FICLONERANGE => Err(EOPNOTSUPP),
            _ => Err(self.refuse(&format!("ioctl {request:#x}"), ENOTTY)),
        }
    }

    fn socket_ioctl(&mut self, descriptor: i32, request: u32, place: UserPtr, input: usize) -> Answer {
        let call = SocketCall::Ioctl { request, value: place.read_all(input as u64)? };
        place.write_all(&self.ask_socket(descriptor, call)?.bytes).and(Ok(0))
    }

    fn list_interfaces(&mut self, descriptor: i32, place: UserPtr<Ifconf>) -> Answer {
        let list = place.read()?;
        let mut all =
            self.ask_socket(descriptor, SocketCall::Ioctl { request: SIOCGIFCONF, value: Vec::new() })?.bytes;
        if !list.ifc_buf.is_null() {
            all.truncate(list.ifc_len.max(0) as usize / IFREQ_SIZE * IFREQ_SIZE);
            list.ifc_buf.write_all(&all)?;
        }
        place.write(Ifconf { ifc_len: all.len() as i32, ..list }).and(Ok(0))
    }

    fn notification(&mut self, descriptor: i32) -> &mut Notification {
        let all = &mut self.descriptors.notifications;
        let at = all.iter().position(|it| it.descriptors.contains(&descriptor)).unwrap_or_else(|| {
            all.push(Notification { descriptors: vec![descriptor], ..Notification::default() });
            all.len() - 1
        });
        &mut all[at]
    }

    fn is_owner(&self, FOwnerEx { kind, pid }: FOwnerEx) -> bool {
        kind == F_OWNER_PID && pid == self.id
            || kind == F_OWNER_TID && self.threads.iter().any(|it| it.id == pid)
    }

    fn set_owner(&mut self, descriptor: i32, owner: FOwnerEx) -> Answer {
        if !(F_OWNER_TID..=F_OWNER_PGRP).contains(&owner.kind) {
            return Err(EINVAL);
        }
        if owner.pid != 0 && !self.is_owner(owner) {
            return Err(self.refuse("F_SETOWN for other processes", EPERM));
        }
        self.notification(descriptor).owner = owner;
        Ok(0)
    }

    /// A file ignores the flag.
    fn set_async(&mut self, descriptor: i32, is_on: bool) -> Answer {
        let is_on = is_on && self.descriptors.kind(descriptor).is_channel();
        self.notification(descriptor).seen = is_on.then(|| self.progress(descriptor));
        Ok(0)
    }

    fn progress(&self, descriptor: i32) -> (u32, u64) {
        if let Kind::Socket(id) = self.descriptors.kind(descriptor) {
            return self.readiness(id, POLLIN | POLLOUT | POLLPRI, POLLIN);
        }
        let mut unread = 0_u32;
        let _ = syscall!(ioctl, descriptor, FIONREAD, &mut unread);
        let events = real_events(descriptor, POLLIN | POLLOUT);
        (events, if events & POLLIN != 0 { unread.into() } else { 0 })
    }

    /// Sends the signals for what has become ready.
    pub(super) fn notify_owners(&mut self) {
        for nth in 0..self.descriptors.notifications.len() {
            let Notification { ref descriptors, owner, signal, seen: Some(before) } =
                self.descriptors.notifications[nth]
            else {
                continue;
            };
            let (descriptor, (events, input)) = (descriptors[0], self.progress(descriptors[0]));
            self.descriptors.notifications[nth].seen = Some((events, input));
            if (events & !before.0 != 0 || input > before.1) && self.is_owner(owner) {
                let (code, band) = match events & (POLLIN | POLLHUP) {
                    0 => (POLL_OUT, POLLOUT | POLLWRNORM | POLLWRBAND),
                    _ => (POLL_IN, POLLIN | POLLRDNORM),
                };
                let signal = match signal {
                    0 => Signal { number: SIGIO, code: SI_KERNEL, ..Signal::default() },
                    number => Signal {
                        number,
                        code,
                        sender: band as i32,
                        value: descriptor.into(),
                        ..Signal::default()
                    },
                };
                self.post((owner.kind == F_OWNER_TID).then_some(owner.pid), signal);
            }
        }
    }
}
