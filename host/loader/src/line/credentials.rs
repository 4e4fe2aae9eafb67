//! The user, the groups and the capabilities of a process, as in `credentials(7)`.

use alloc::vec::Vec;

use super::{Field, FileStatus, USER};
use crate::abi::{
    files::{S_IFDIR, X_OK},
    process::{CAP_CHOWN, CAP_DAC_OVERRIDE, CAP_FOWNER, CAP_KILL, CAP_LAST_CAP},
};

/// In a call, it leaves an id as it is.
pub const SAME_ID: u32 = u32::MAX;
/// The set of all capabilities.
pub const CAP_FULL_SET: u64 = (2 << CAP_LAST_CAP) - 1;

/// The user ids, or the group ids.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Ids {
    pub real: u32,
    pub effective: u32,
    pub saved: u32,
    /// For access to files.
    pub fs: u32,
}

structs! {
    /// The default is [`USER`], without capabilities.
    Credentials {
        user: Ids,
        group: Ids,
        /// The supplementary groups, in ascending order.
        groups: Vec<u32>,
        effective: u64,
        permitted: u64,
        inheritable: u64,
        ambient: u64,
        /// The capabilities that the bounding set lacks.
        dropped: u64,
    }
}

impl Ids {
    pub fn all(id: u32) -> Ids {
        Ids { real: id, effective: id, saved: id, fs: id }
    }

    /// Whether a process may take this id without a capability.
    pub fn has(&self, id: u32) -> bool {
        [self.real, self.effective, self.saved].contains(&id)
    }
}

impl Default for Ids {
    fn default() -> Ids {
        Ids::all(USER)
    }
}

impl Field for Ids {
    fn write(&self, to: &mut Vec<u8>) {
        u32::write_all(&[self.real, self.effective, self.saved, self.fs], to);
    }

    fn read(from: &mut &[u8]) -> Option<Ids> {
        let mut next = || u32::read(from);
        Some(Ids { real: next()?, effective: next()?, saved: next()?, fs: next()? })
    }
}

impl Credentials {
    /// Root, with all capabilities.
    pub fn root() -> Credentials {
        let (ids, all) = (Ids::all(0), CAP_FULL_SET);
        Credentials { user: ids, group: ids, effective: all, permitted: all, ..Credentials::default() }
    }

    pub fn can(&self, capability: u64) -> bool {
        self.effective >> capability & 1 != 0
    }

    pub fn bounding(&self) -> u64 {
        CAP_FULL_SET & !self.dropped
    }

    pub fn is_in_group(&self, group: u32) -> bool {
        self.group.fs == group || self.groups.contains(&group)
    }

    /// Whether it has the rights of a file's owner.
    pub fn owns(&self, file: &FileStatus) -> bool {
        self.user.fs == file.owner || self.can(CAP_FOWNER)
    }

    /// Whether it has these of `R_OK`, `W_OK` and `X_OK`.
    pub fn may_access(&self, file: &FileStatus, access: u32) -> bool {
        let bits = match (self.user.fs == file.owner, self.is_in_group(file.group)) {
            (true, _) => file.mode >> 6,
            (_, true) => file.mode >> 3,
            _ => file.mode,
        };
        bits & access == access
            || self.can(CAP_DAC_OVERRIDE)
                && (access & X_OK == 0 || file.kind() == S_IFDIR || file.mode & 0o111 != 0)
    }

    pub fn may_chown(&self, file: &FileStatus, user: u32, group: u32) -> bool {
        let is_own_group = [SAME_ID, file.group].contains(&group) || self.is_in_group(group);
        self.can(CAP_CHOWN)
            || [user, group] == [SAME_ID; 2]
            || self.user.fs == file.owner && [SAME_ID, file.owner].contains(&user) && is_own_group
    }

    pub fn may_signal(&self, other: &Credentials) -> bool {
        let is_own = |id: u32| id == self.user.real || id == self.user.effective;
        self.can(CAP_KILL) || is_own(other.user.real) || is_own(other.user.saved)
    }
}
