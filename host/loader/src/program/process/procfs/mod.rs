//! The content of `/proc` and `/sys`.

use alloc::{format, vec::Vec};

use crate::{abi::errno::*, line::STACK, program::Process};

/// What is at a path.
pub enum ProcEntry {
    File(Vec<u8>),
    /// With its names, without `.` and `..`.
    Directory(Vec<Vec<u8>>),
    Link(Vec<u8>),
    /// The link to one of this process's descriptors.
    Descriptor(i32),
}

impl Process {
    /// `path` is absolute, without `.` and `..`. It may lead through `/proc/self`, which itself is a link.
    pub fn proc_entry(&mut self, path: &[u8]) -> Result<ProcEntry, Stop> {
        let path = str::from_utf8(path).map_err(|_| ENOENT)?;
        let own = path.strip_prefix("/proc/self").or(path.strip_prefix(&format!("/proc/{}", self.id)));
        Ok(match (path, own) {
            ("/proc/self", _) => ProcEntry::Link(format!("{}", self.id).into()),
            ("/proc" | "/sys", _) | (_, Some("" | "/fd")) => ProcEntry::Directory(Vec::new()),
            (_, Some("/exe")) => ProcEntry::Link(self.executable.clone()),
            (_, Some("/maps")) => {
                ProcEntry::File(format!("{:x}-{:x} rw-p 00000000 00:00 0 [stack]\n", STACK.0, STACK.1).into())
            }
            _ => {
                ProcEntry::Descriptor(own.and_then(|it| it.strip_prefix("/fd/")?.parse().ok()).ok_or(ENOENT)?)
            }
        })
    }

    /// The soft limit of a resource.
    pub fn limit(&self, resource: u64) -> u64 {
        if resource == crate::abi::process::RLIMIT_NOFILE { 4095 } else { u64::MAX }
    }
}
