//! Reads the real `/proc/PID/fdinfo/FD`, as `proc_pid_fdinfo(5)` describes it.

use std::{fs, io};

use rustix::fs::OFlags;

/// What all descriptors of one open file description show.
#[derive(Clone, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct FdInfo {
    pub position: u64,
    flags: u32,
    pub eventfd_id: Option<u64>,
    pub eventfd_count: u64,
    pub epoll_entries: Vec<EpollEntry>,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct EpollEntry {
    pub descriptor: i32,
    pub events: u32,
    pub data: u64,
}

pub struct RecordLock {
    /// `F_SETLK` or `F_OFD_SETLK`.
    pub command: i32,
    /// `F_RDLCK` or `F_WRLCK`.
    pub kind: i32,
    pub start: u64,
    /// 0 means up to the end of the file.
    pub length: u64,
}

impl FdInfo {
    pub fn read(real_id: i32, descriptor: i32) -> io::Result<(FdInfo, Vec<RecordLock>)> {
        parse(&fs::read_to_string(format!("/proc/{real_id}/fdinfo/{descriptor}"))?)
            .ok_or_else(|| super::unsupported("this kernel's /proc/PID/fdinfo has an unknown format"))
    }

    pub fn flags(&self) -> OFlags {
        OFlags::from_bits_retain(self.flags)
    }
}

fn parse(text: &str) -> Option<(FdInfo, Vec<RecordLock>)> {
    let (mut it, mut locks) = (FdInfo::default(), Vec::new());
    let hex = |word| u64::from_str_radix(word, 16).ok();
    for line in text.lines() {
        match line.split_whitespace().collect::<Vec<_>>()[..] {
            ["pos:", position] => it.position = position.parse().ok()?,
            ["flags:", flags] => it.flags = u32::from_str_radix(flags, 8).ok()? & !OFlags::CLOEXEC.bits(),
            ["eventfd-id:", id] => it.eventfd_id = Some(id.parse().ok()?),
            ["eventfd-count:", count] => it.eventfd_count = hex(count)?,
            ["tfd:", descriptor, "events:", events, "data:", data, ..] => {
                let (descriptor, events) = (descriptor.parse().ok()?, hex(events)? as u32);
                it.epoll_entries.push(EpollEntry { descriptor, events, data: hex(data)? });
            }
            ["lock:", _, class @ ("POSIX" | "OFDLCK"), _, access, _, _, start, last] => {
                let start = start.parse().ok()?;
                locks.push(RecordLock {
                    command: if class == "POSIX" { libc::F_SETLK } else { libc::F_OFD_SETLK },
                    kind: if access == "READ" { libc::F_RDLCK } else { libc::F_WRLCK },
                    start,
                    length: if last == "EOF" { 0 } else { last.parse::<u64>().ok()? + 1 - start },
                });
            }
            ["tfd:" | "lock:", ..] => return None,
            _ => {}
        }
    }
    Some((it, locks))
}
