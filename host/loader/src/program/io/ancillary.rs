//! Control messages, and the descriptors of `SCM_RIGHTS`.
//!
//! The real descriptors of a message wait in a real socket, the parcel. The simulator keeps it with the message.

use alloc::{vec, vec::Vec};

use super::{
    descriptors::{Kind, Temporary, socket_pair, status_flags},
    messages::Envelope,
};
use crate::abi::{errno::*, io::*};
use crate::line::{Control, Outcome, Right, SocketCall};
use crate::program::{
    Process,
    kernel::{Answer, Argument, syscall},
    user::{Pod, UserPtr, bytes_of},
};

const SCM_MAX_FD: usize = 253;
/// `net.core.optmem_max`.
const OPTMEM_MAX: u64 = 20_480;
const HEADER: usize = size_of::<Cmsghdr>();

pod! {
    struct Cmsghdr {
        cmsg_len: u64,
        cmsg_level: i32,
        cmsg_type: i32,
    }
}

fn encode(cmsg_level: i32, cmsg_type: i32, data: &[u8]) -> Vec<u8> {
    let header = Cmsghdr { cmsg_len: (HEADER + data.len()) as u64, cmsg_level, cmsg_type };
    let mut bytes = [header.as_bytes(), data].concat();
    bytes.resize(bytes.len().next_multiple_of(size_of::<u64>()), 0);
    bytes
}

impl Envelope {
    pub fn read(place: UserPtr, length: u64) -> Result<Envelope, Stop> {
        if length >= OPTMEM_MAX { Err(ENOBUFS) } else { Envelope::decode(&place.read_all(length)?) }
    }

    fn decode(mut bytes: &[u8]) -> Result<Envelope, Stop> {
        let mut envelope = Envelope::default();
        while let Some(Cmsghdr { cmsg_len, cmsg_level: level, cmsg_type: kind }) = Cmsghdr::from_bytes(bytes)
        {
            let data = bytes.get(HEADER..cmsg_len as usize).ok_or(EINVAL)?;
            match (level, kind) {
                (SOL_SOCKET, SCM_RIGHTS) => {
                    envelope.descriptors.extend(data.chunks(4).filter_map(i32::from_bytes))
                }
                _ => envelope.controls.push(Control { level, kind, data: data.into() }),
            }
            bytes = bytes.get((cmsg_len as usize).next_multiple_of(size_of::<u64>())..).unwrap_or_default();
        }
        if envelope.descriptors.len() > SCM_MAX_FD { Err(EINVAL) } else { Ok(envelope) }
    }
}

/// Gives `call` a real `struct msghdr` with one byte and a control buffer.
fn with_header(control: &mut [u8], call: impl FnOnce(&mut [u64; 7]) -> Answer) -> Answer {
    let (mut byte, length) = (0_u8, control.len() as u64);
    let part = [(&mut byte).register(), 1];
    call(&mut [0, 0, (&part).register(), 1, control.register(), length, 0])
}

fn unpack(socket: Temporary, most: usize, flags: i32) -> Result<Vec<Temporary>, Stop> {
    receive_descriptors(socket.0, most, flags)
}

/// Takes one byte with its descriptors from a real socket.
pub fn receive_descriptors(socket: i32, most: usize, flags: i32) -> Result<Vec<Temporary>, Stop> {
    let mut control = vec![0; HEADER + most * size_of::<i32>()];
    with_header(&mut control, |header| syscall!(recvmsg, socket, header, flags | MSG_DONTWAIT))?;
    control.truncate(Cmsghdr::from_bytes(&control).unwrap_or_default().cmsg_len as usize);
    Ok(Envelope::decode(&control)?.descriptors.into_iter().map(Temporary).collect())
}

/// The kinds that mean the same in every process.
const PORTABLE: [Kind; 5] = [Kind::Plain, Kind::Pipe, Kind::Random, Kind::Output, Kind::Assertions];

impl Process {
    /// Describes descriptors for their receiver, and puts them into a parcel.
    pub(super) fn pack_rights(
        &mut self,
        descriptors: &[i32],
    ) -> Result<(Vec<Right>, Option<Temporary>), Stop> {
        if descriptors.is_empty() {
            return Ok((Vec::new(), None));
        }
        let rights = descriptors.iter().map(|it| self.right_of(*it)).collect::<Result<_, _>>()?;
        // The other end of a pipe is concerned, too.
        self.descriptors.share_all();
        let [opening, parcel] = socket_pair(SOCK_STREAM)?.map(Temporary);
        with_header(&mut encode(SOL_SOCKET, SCM_RIGHTS, bytes_of(descriptors)), |header| {
            syscall!(sendmsg, opening.0, header, 0)
        })?;
        Ok((rights, Some(parcel)))
    }

    fn right_of(&mut self, descriptor: i32) -> Result<Right, Stop> {
        status_flags(descriptor)?;
        let kind = self.descriptors.kind(descriptor);
        match (kind, PORTABLE.iter().position(|it| *it == kind)) {
            (Kind::Socket(socket), _) => Ok(Right { socket, kind: 0 }),
            (_, Some(nth)) => Ok(Right { socket: 0, kind: nth as u8 }),
            _ => {
                Err(self
                    .refuse("SCM_RIGHTS with a descriptor that is no file, pipe, eventfd or socket", EINVAL))
            }
        }
    }

    /// Opens at most `most` of the descriptors that were just received, and closes the others.
    pub(super) fn adopt_rights(
        &mut self,
        rights: &[Right],
        most: usize,
        flags: i32,
    ) -> Result<Vec<i32>, Stop> {
        let mut adopted = Vec::new();
        if rights.is_empty() {
            return Ok(adopted);
        }
        // Without free descriptors Linux drops them, too.
        for (real, right) in
            self.open_parcel(most.min(rights.len()), flags).unwrap_or_default().into_iter().zip(rights)
        {
            // The parcel had a lower place.
            let descriptor = syscall!(
                fcntl,
                real.0,
                if flags & MSG_CMSG_CLOEXEC != 0 { F_DUPFD_CLOEXEC } else { F_DUPFD },
                0
            )?;
            self.descriptors.set(
                descriptor,
                if right.socket == 0 {
                    PORTABLE[usize::from(right.kind)]
                } else {
                    Kind::Socket(right.socket)
                },
            );
            self.descriptors.share(descriptor);
            adopted.push(descriptor as i32);
        }
        for right in &rights[adopted.len()..] {
            self.release_if_unused(right.socket);
            (self.scheduler.news, self.line.touched) = (self.scheduler.news + 1, true);
        }
        Ok(adopted)
    }

    fn open_parcel(&mut self, most: usize, flags: i32) -> Result<Vec<Temporary>, Stop> {
        let [theirs, ours] = socket_pair(SOCK_STREAM)?.map(Temporary);
        self.socket_call(0, SocketCall::Parcel, Some(theirs.0))?;
        drop(theirs);
        unpack(unpack(ours, 1, 0)?.pop().ok_or(EMFILE)?, most, flags & MSG_PEEK)
    }

    /// Fills `msg_control`. Returns its length, and sets `MSG_CTRUNC` if something does not fit.
    pub(super) fn write_controls(
        &mut self,
        outcome: &mut Outcome,
        place: UserPtr,
        room: u64,
        flags: i32,
    ) -> Answer {
        let (room, mut bytes, mut is_cut) =
            (if place.is_null() { 0 } else { room as usize }, Vec::new(), false);
        for Control { level, kind, data } in &outcome.controls {
            let fitting = room.checked_sub(bytes.len() + HEADER).map(|left| left.min(data.len()));
            is_cut |= fitting != Some(data.len());
            bytes.extend(fitting.into_iter().flat_map(|length| encode(*level, *kind, &data[..length])));
        }
        let adopted = self.adopt_rights(
            &outcome.rights,
            room.saturating_sub(bytes.len() + HEADER) / size_of::<i32>(),
            flags,
        )?;
        if !adopted.is_empty() {
            bytes.extend(encode(SOL_SOCKET, SCM_RIGHTS, bytes_of(&adopted)));
        }
        if is_cut || adopted.len() < outcome.rights.len() {
            outcome.flags |= MSG_CTRUNC;
        }
        place.write_up_to(room as u64, &bytes)
    }
}
