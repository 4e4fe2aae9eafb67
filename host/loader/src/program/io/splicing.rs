//! `sendfile`, `splice`, `tee` and `vmsplice`. They copy: what the real calls take at once depends on the page cache.

use alloc::{vec, vec::Vec};

use super::{
    descriptors::{Kind, Temporary, is_blocking, status_flags},
    transfer::{MAX_RW_COUNT, Transfer},
};
use crate::abi::{errno::*, io::*};
use crate::line::{NEVER, SocketCall};
use crate::program::{
    Process,
    kernel::{Answer, syscall},
    user::UserPtr,
};

/// The most that is copied at once.
const LARGEST_COPY: u64 = 1 << 20;
const SPLICE_F_ALL: u32 = SPLICE_F_MOVE | SPLICE_F_NONBLOCK | SPLICE_F_MORE | SPLICE_F_GIFT;

/// A descriptor, and the offset to use in place of its position.
type Place = (i32, UserPtr<i64>);

fn pipe_size(descriptor: i32) -> Option<u64> {
    syscall!(fcntl, descriptor, F_GETPIPE_SZ).ok()
}

fn offset_at(place: UserPtr<i64>) -> Result<Option<u64>, Stop> {
    place.read_optional()?.map(|it| u64::try_from(it).or(Err(EINVAL))).transpose()
}

fn check_modes(from: i32, to: i32) -> Result<(), Stop> {
    match (status_flags(from)?, status_flags(to)?) {
        (from, to) if from & O_ACCMODE == O_WRONLY || to & O_ACCMODE == O_RDONLY => Err(EBADF),
        (_, flags) if flags & O_APPEND != 0 && pipe_size(to).is_none() => Err(EINVAL),
        _ => Ok(()),
    }
}

impl Process {
    pub fn sendfile(&mut self, to: i32, from: i32, offset: UserPtr<i64>, length: u64) -> Answer {
        check_modes(from, to)?;
        match self.descriptors.kind(from) {
            kind if kind.is_channel() && !offset.is_null() => Err(ESPIPE),
            kind if (length as i64) < 0
                || kind.is_channel() && !(kind.is_socket() && pipe_size(to).is_some()) =>
            {
                Err(EINVAL)
            }
            // A file and a blocking socket take all.
            _ if self.descriptors.kind(to) != Kind::Pipe => loop {
                let done = self.call().done;
                match self.copy_once(
                    (from, offset),
                    (to, UserPtr::default()),
                    length.min(MAX_RW_COUNT) - done,
                ) {
                    Ok(0) => return Ok(done),
                    Ok(copied) => self.call().done += copied,
                    Err((EAGAIN, _)) => return self.wait_to_send(to, 0),
                    Err((error, _)) => return if done > 0 { Ok(done) } else { Err(error) },
                }
            },
            _ => self.copy_or_wait((from, offset), (to, UserPtr::default()), length, 0),
        }
    }

    pub fn splice(&mut self, from: Place, to: Place, length: u64, flags: u32) -> Answer {
        if length == 0 {
            return Ok(0);
        }
        check_modes(from.0, to.0)?;
        let has_offset = |it: Place| !it.1.is_null() && self.descriptors.kind(it.0).is_channel();
        match (pipe_size(from.0), pipe_size(to.0)) {
            _ if flags & !SPLICE_F_ALL != 0 => Err(EINVAL),
            (None, None) => Err(EINVAL),
            _ if has_offset(from) || has_offset(to) => Err(ESPIPE),
            (Some(_), Some(_)) => self.between_pipes(from.0, to.0, length, flags, false),
            (Some(size), _) | (_, Some(size)) => self.copy_or_wait(from, to, length.min(size), flags),
        }
    }

    /// `tee` if the source `keeps` its bytes, or else `splice`.
    pub fn between_pipes(&mut self, from: i32, to: i32, length: u64, flags: u32, keeps: bool) -> Answer {
        let call = || match keeps {
            true => syscall!(tee, from, to, length, flags | SPLICE_F_NONBLOCK),
            false => syscall!(splice, from, 0, to, 0, length, flags | SPLICE_F_NONBLOCK),
        };
        match self.on_pipe(to, call) {
            Err(EAGAIN) if flags & SPLICE_F_NONBLOCK == 0 && is_blocking(from) => {
                self.would_wait(to, 0, NEVER)
            }
            answer => answer.inspect(|_| self.touch(from)),
        }
    }

    pub fn vmsplice(&mut self, pipe: i32, it: &Transfer, flags: u32) -> Answer {
        match self.on_pipe(pipe, || {
            syscall!(vmsplice, pipe, &it.parts[..], it.parts.len(), flags | SPLICE_F_NONBLOCK)
        }) {
            Err(EAGAIN) if flags & SPLICE_F_NONBLOCK == 0 => self.wait_for_news(NEVER, Ok(0)),
            answer => answer,
        }
    }

    fn copy_or_wait(&mut self, from: Place, to: Place, length: u64, flags: u32) -> Answer {
        self.copy_once(from, to, length).or_else(|(error, cause)| match self.descriptors.kind(cause) {
            _ if error != EAGAIN => Err(error),
            Kind::Socket(_) if cause == to.0 => self.wait_to_send(cause, 0),
            Kind::Socket(_) => self.wait_to_receive(cause, 0),
            _ if flags & SPLICE_F_NONBLOCK != 0 => Err(EAGAIN),
            _ => self.would_wait(cause, 0, NEVER),
        })
    }

    /// The source loses only what the target has taken. An error comes with the descriptor that has caused it.
    fn copy_once(&mut self, from: Place, to: Place, length: u64) -> Result<u64, (Stop, i32)> {
        let mut bytes = self.peek(from, length.min(LARGEST_COPY)).map_err(|error| (error, from.0))?;
        if bytes.is_empty() {
            return Ok(0);
        }
        let mut write = || {
            let written = self.write_bytes(to.0, &bytes, offset_at(to.1)?)?;
            for place in [from.1, to.1] {
                place.write_optional((offset_at(place)?.unwrap_or(0) + written) as i64)?;
            }
            match self.descriptors.kind(from.0) {
                Kind::Socket(_) => self.take_bytes(from.0, written, 0).and(Ok(written)),
                Kind::Pipe => self.on_pipe(from.0, || syscall!(read, from.0, &mut bytes[..], written)),
                _ if from.1.is_null() => syscall!(lseek, from.0, written, SEEK_CUR).and(Ok(written)),
                _ => Ok(written),
            }
        };
        write().map_err(|error| (error, to.0))
    }

    fn take_bytes(&mut self, socket: i32, room: u64, flags: i32) -> Result<Vec<u8>, Stop> {
        let outcome = self.ask_socket(socket, SocketCall::Receive { room, flags, continues: false })?;
        self.adopt_rights(&outcome.rights, 0, flags).and(Ok(outcome.bytes))
    }

    fn peek(&mut self, (from, offset): Place, length: u64) -> Result<Vec<u8>, Stop> {
        let mut bytes = vec![0; length as usize];
        let read = match self.descriptors.kind(from) {
            Kind::Socket(_) => return self.take_bytes(from, length, MSG_PEEK),
            Kind::Random => self.entropy.fill(&mut bytes),
            Kind::Pipe => {
                let mut ends = [0_i32; 2];
                syscall!(pipe2, &mut ends, 0)?;
                let [reader, writer] = ends.map(Temporary);
                let copied = syscall!(tee, from, writer.0, length, SPLICE_F_NONBLOCK)?;
                syscall!(read, reader.0, &mut bytes[..], copied)?
            }
            _ => {
                let start = offset_at(offset)?.map_or_else(|| syscall!(lseek, from, 0, SEEK_CUR), Ok)?;
                self.read_file_bytes(from, &mut bytes, start)
                    .map_err(|it| if it == EIO { it } else { EINVAL })?
            }
        };
        bytes.truncate(read as usize);
        Ok(bytes)
    }
}
