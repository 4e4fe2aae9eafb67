//! `setuid` and its kin, and `capabilities(7)`. The real process keeps its user.
//!
//! All threads share the credentials. On Linux, the C library and Go repeat each change in every thread.

use super::ensure;
use crate::{
    abi::{
        errno::*,
        files::{S_ISGID, S_ISUID, S_IXGRP},
        nr,
        process::*,
    },
    line::{CAP_FULL_SET, Credentials, FileStatus, Ids, ProcessMessage, SAME_ID},
    program::{Process, kernel::Answer, user::UserPtr},
};

/// The capabilities that follow the user id for files.
const CAP_FS_SET: u64 = 0x1_0800_021f;
const NGROUPS_MAX: u32 = 1 << 16;

/// The ids after a call that sets some.
fn changed_ids(number: u64, old: Ids, [a, b, c]: [u32; 3], is_privileged: bool) -> Result<Ids, Stop> {
    let or = |new: u32, old: u32| if new == SAME_ID { old } else { new };
    let (real, effective) = (or(a, old.real), or(b, old.effective));
    let (new, is_allowed) = match number {
        nr::setuid | nr::setgid if a == SAME_ID => return Err(EINVAL),
        nr::setuid | nr::setgid if is_privileged => (Ids::all(a), true),
        nr::setuid | nr::setgid => (Ids { effective: a, fs: a, ..old }, a == old.real || a == old.saved),
        nr::setreuid | nr::setregid => {
            let saved = if a != SAME_ID || or(b, old.real) != old.real { effective } else { old.saved };
            let is_allowed = [old.real, old.effective].contains(&real) && old.has(effective);
            (Ids { real, effective, saved, fs: effective }, is_allowed)
        }
        nr::setresuid | nr::setresgid => {
            let saved = or(c, old.saved);
            (
                Ids { real, effective, saved, fs: effective },
                old.has(real) && old.has(effective) && old.has(saved),
            )
        }
        _ => (Ids { fs: if is_privileged || old.has(a) { or(a, old.fs) } else { old.fs }, ..old }, true),
    };
    ensure(is_allowed || is_privileged, EPERM).and(Ok(new))
}

/// How many words the capability sets have in the version that a header names.
fn capability_words(header: UserPtr<u32>) -> Result<usize, Stop> {
    match header.read()? {
        _LINUX_CAPABILITY_VERSION_1 => Ok(3),
        _LINUX_CAPABILITY_VERSION_2 | _LINUX_CAPABILITY_VERSION_3 => Ok(6),
        _ => header.write(_LINUX_CAPABILITY_VERSION_3).and(Err(EINVAL)),
    }
}

pub fn write_ids(ids: Ids, places: [u64; 3]) -> Answer {
    let mut pairs = places.into_iter().zip([ids.real, ids.effective, ids.saved]);
    pairs.try_for_each(|(to, id)| UserPtr::new(to).write(id)).and(Ok(0))
}

impl Process {
    pub fn set_credentials(&mut self, credentials: Credentials) {
        if credentials != self.credentials {
            self.credentials = credentials.clone();
            self.files.forget_lookups();
            self.line.note(ProcessMessage::Becomes { credentials });
        }
    }

    pub(super) fn set_user(&mut self, number: u64, ids: [u32; 3]) -> Answer {
        let (mut it, old) = (self.credentials.clone(), self.credentials.user);
        it.user = changed_ids(number, old, ids, it.can(CAP_SETUID))?;
        if old.has(0) && !it.user.has(0) {
            it.ambient = 0;
            if !self.attributes.keeps_capabilities {
                (it.permitted, it.effective) = (0, 0);
            }
        }
        let (change, following) = match number {
            nr::setfsuid => ((old.fs, it.user.fs), CAP_FS_SET),
            _ => ((old.effective, it.user.effective), CAP_FULL_SET),
        };
        match change {
            (0, 1..) => it.effective &= !following,
            (1.., 0) => it.effective |= it.permitted & following,
            _ => {}
        }
        self.set_credentials(it);
        Ok(if number == nr::setfsuid { old.fs.into() } else { 0 })
    }

    pub(super) fn set_group(&mut self, number: u64, ids: [u32; 3]) -> Answer {
        let old = self.credentials.group;
        let group = changed_ids(number, old, ids, self.credentials.can(CAP_SETGID))?;
        self.set_credentials(Credentials { group, ..self.credentials.clone() });
        Ok(if number == nr::setfsgid { old.fs.into() } else { 0 })
    }

    pub(super) fn getgroups(&self, room: i32, to: UserPtr<u32>) -> Answer {
        let groups = &self.credentials.groups;
        ensure(room == 0 || room >= groups.len() as i32, EINVAL)?;
        if room > 0 && !groups.is_empty() {
            to.write_all(groups)?;
        }
        Ok(groups.len() as u64)
    }

    pub(super) fn setgroups(&mut self, count: u32, from: UserPtr<u32>) -> Answer {
        ensure(self.credentials.can(CAP_SETGID), EPERM)?;
        ensure(count <= NGROUPS_MAX, EINVAL)?;
        let mut groups = from.read_all(count.into())?;
        ensure(!groups.contains(&SAME_ID), EINVAL)?;
        groups.sort_unstable();
        self.set_credentials(Credentials { groups, ..self.credentials.clone() });
        Ok(0)
    }

    pub(super) fn capget(&mut self, header: UserPtr<u32>, to: UserPtr<u32>) -> Answer {
        let words = match capability_words(header) {
            Ok(_) | Err(EINVAL) if to.is_null() => return Ok(0),
            words => words?,
        };
        let it = self.row(header.at(1).read()?.try_into().map_err(|_| EINVAL)?)?.credentials;
        let halves =
            [0, 32].map(|shift| [it.effective, it.permitted, it.inheritable].map(|it| (it >> shift) as u32));
        to.write_all(&halves.as_flattened()[..words]).and(Ok(0))
    }

    pub(super) fn capset(&mut self, header: UserPtr<u32>, sets: UserPtr<u32>) -> Answer {
        let words = capability_words(header)?;
        ensure([0, self.thread().id as u32].contains(&header.at(1).read()?), EPERM)?;
        let (words, old) = (sets.read_all(words as u64)?, self.credentials.clone());
        let word = |nth: usize| u64::from(words.get(nth).copied().unwrap_or(0));
        let [effective, permitted, inheritable] =
            [0, 1, 2].map(|nth| (word(nth) | word(nth + 3) << 32) & CAP_FULL_SET);
        let addable = old.bounding() & if old.can(CAP_SETPCAP) { CAP_FULL_SET } else { old.permitted };
        ensure(inheritable & !(old.inheritable | addable) == 0, EPERM)?;
        ensure(permitted & !old.permitted == 0 && effective & !permitted == 0, EPERM)?;
        let ambient = old.ambient & permitted & inheritable;
        self.set_credentials(Credentials { effective, permitted, inheritable, ambient, ..old });
        Ok(0)
    }

    /// The options of `prctl` about the bounding set and the ambient set.
    pub(super) fn control_capabilities(&mut self, request: i32, value: u64, third: u64) -> Answer {
        let bit = |capability: u64| ensure(capability <= CAP_LAST_CAP, EINVAL).map(|_| 1_u64 << capability);
        let mut it = self.credentials.clone();
        match (request, value) {
            (PR_CAPBSET_READ, _) => return Ok((it.bounding() & bit(value)? != 0).into()),
            (PR_CAPBSET_DROP, _) => it.dropped |= ensure(it.can(CAP_SETPCAP), EPERM).and(bit(value))?,
            (_, PR_CAP_AMBIENT_IS_SET) => return Ok((it.ambient & bit(third)? != 0).into()),
            (_, PR_CAP_AMBIENT_RAISE) if it.permitted & it.inheritable & bit(third)? == 0 => {
                return Err(EPERM);
            }
            (_, PR_CAP_AMBIENT_RAISE) => it.ambient |= bit(third)?,
            (_, PR_CAP_AMBIENT_LOWER) => it.ambient &= !bit(third)?,
            (_, PR_CAP_AMBIENT_CLEAR_ALL) if third == 0 => it.ambient = 0,
            _ => return Err(EINVAL),
        }
        self.set_credentials(it);
        Ok(0)
    }

    /// What `execve` of this file does to the credentials. No file has capabilities.
    pub(super) fn take_credentials_of(&mut self, program: &FileStatus) {
        let (mut it, may_gain) = (self.credentials.clone(), !self.attributes.has_no_new_privileges);
        for (ids, bits, id) in
            [(&mut it.user, S_ISUID, program.owner), (&mut it.group, S_ISGID | S_IXGRP, program.group)]
        {
            let effective = if may_gain && program.mode & bits == bits { id } else { ids.effective };
            if effective != ids.effective {
                it.ambient = 0;
            }
            *ids = Ids { real: ids.real, ..Ids::all(effective) };
        }
        let of_root = if it.user.has(0) { it.bounding() | it.inheritable } else { 0 };
        it.permitted = it.ambient | if may_gain { of_root } else { of_root & it.permitted };
        it.effective = if it.user.effective == 0 { it.permitted } else { it.ambient };
        self.set_credentials(it);
    }

    /// Does `work` with the real ids in place of those for files, as `access` does.
    pub fn as_real_user(&mut self, work: impl FnOnce(&mut Process) -> Answer) -> Answer {
        let (own, mut real) = (self.credentials.clone(), self.credentials.clone());
        (real.user.fs, real.group.fs) = (real.user.real, real.group.real);
        if real != own {
            real.effective = if real.user.real == 0 { real.permitted } else { 0 };
        }
        self.set_credentials(real);
        let answer = work(self);
        self.set_credentials(own);
        answer
    }
}
