//! The content of `/proc` and `/sys`. Nothing in it comes from the real machine.
//!
//! - `task`: the directory of a process or a thread.
//! - `system`: the other files of `/proc`.
//! - `settings`: `/proc/sys` and `/sys`.

mod task;
mod system;
mod settings;

use alloc::{
    format,
    string::{String, ToString},
    vec::Vec,
};

use crate::{
    abi::{errno::*, process::OOM_SCORE_ADJ_MAX},
    line::{Question, RemoteEntry},
    program::{
        Process,
        io::transfer::Transfer,
        kernel::Answer,
        process::{ensure, identity::TASK_COMM_LEN},
    },
};

/// What is at a path.
pub enum ProcEntry {
    File(Vec<u8>),
    /// With its names, without `.` and `..`.
    Directory(Vec<Vec<u8>>),
    Link(Vec<u8>),
    /// The link to one of this process's descriptors.
    Descriptor(i32),
}

type Found = Result<ProcEntry, Stop>;

fn file(text: impl Into<Vec<u8>>) -> Found {
    Ok(ProcEntry::File(text.into()))
}

fn link(target: impl Into<Vec<u8>>) -> Found {
    Ok(ProcEntry::Link(target.into()))
}

fn directory(names: impl IntoIterator<Item: ToString>) -> Found {
    Ok(ProcEntry::Directory(names.into_iter().map(|name| name.to_string().into()).collect()))
}

/// The first name of a relative path, and the rest.
fn split(path: &str) -> (&str, &str) {
    path.split_once('/').unwrap_or((path, ""))
}

/// A name that is a number, as Linux writes it.
fn number(name: &str) -> Result<i32, Stop> {
    name.parse().ok().filter(|it: &i32| *it >= 0 && it.to_string() == name).ok_or(ENOENT)
}

/// Such as `0-2,5`.
fn cpu_list(cpus: &[u32]) -> String {
    let run = |run: &[u32]| match run {
        [first, .., last] => format!("{first}-{last}"),
        _ => run[0].to_string(),
    };
    cpus.chunk_by(|one, next| one + 1 == *next).map(run).collect::<Vec<_>>().join(",")
}

/// Such as `0f,00000001`, on a machine with `count` CPUs.
fn cpu_mask(cpus: &[u32], count: u32) -> String {
    let digit = |nth: u32| {
        let bits: u32 = cpus.iter().filter(|cpu| *cpu / 4 == nth).map(|cpu| 1 << (cpu % 4)).sum();
        format!("{bits:x}{}", if nth > 0 && nth.is_multiple_of(8) { "," } else { "" })
    };
    (0..count.div_ceil(4)).rev().map(digit).collect()
}

impl Process {
    /// `path` is absolute, without `.` and `..`. It may lead through `/proc/self`, which itself is a link.
    pub fn proc_entry(&mut self, path: &[u8]) -> Found {
        let path = str::from_utf8(path).map_err(|_| ENOENT)?.trim_matches('/');
        let ("proc", inside) = split(path) else { return self.setting(path) };
        let thread = self.thread().id;
        match split(inside) {
            ("", _) => {
                let ids = self.rows(-1)?.into_iter().map(|it| it.id.to_string());
                directory(system::NAMES.split(' ').map(String::from).chain(ids))
            }
            ("sys", _) => self.setting(path),
            ("self", "") => link(self.id.to_string()),
            ("thread-self", "") => link(format!("{}/task/{thread}", self.id)),
            ("mounts" | "net", "") => link(format!("self/{inside}")),
            ("net", _) => self.task_entry(None, inside, true),
            ("self", rest) => self.task_entry(None, rest, true),
            ("thread-self", rest) => self.task_entry(Some(self.current), rest, true),
            (name, rest) => match number(name) {
                Ok(id) if id == self.id => self.task_entry(None, rest, true),
                Ok(id) if self.is_own(id) => self.task_entry(None, &format!("task/{inside}"), true),
                Ok(id @ 1..) => self.entry_of_other(id, rest),
                _ => self.system_file(inside),
            },
        }
    }

    /// The thread's index and the name of a file that this process can write. `path` has no symlinks.
    pub fn writable_proc_file<'a>(&self, path: &'a [u8]) -> Option<(usize, &'a str)> {
        let (process, rest) = split(str::from_utf8(path).ok()?.strip_prefix("/proc/")?);
        let (thread, name) = rest.strip_prefix("task/").map_or((process, rest), split);
        let index = self.threads.iter().position(|it| number(thread) == Ok(it.id))?;
        (self.is_own(number(process).ok()?) && matches!(name, "comm" | "oom_score_adj"))
            .then_some((index, name))
    }

    pub fn write_proc_file(&mut self, path: &[u8], it: &Transfer) -> Answer {
        let mut text = it.window(0, TASK_COMM_LEN as u64 - 1).gathered()?;
        text.truncate(text.iter().position(|byte| *byte == 0).unwrap_or(usize::MAX));
        match self.writable_proc_file(path).ok_or(EINVAL)? {
            (thread, "comm") => self.threads[thread].name = text,
            _ => {
                let score = String::from_utf8_lossy(&text).trim().parse().map_err(|_| EINVAL)?;
                ensure((-OOM_SCORE_ADJ_MAX..=OOM_SCORE_ADJ_MAX).contains(&score), EINVAL)?;
                ensure(score >= 0, EACCES)?;
                self.attributes.oom_score_adj = score;
            }
        }
        Ok(it.length())
    }

    fn entry_of_other(&mut self, process: i32, path: &str) -> Found {
        match self.ask_process(process, Question::Proc { path: path.into() }) {
            Ok(RemoteEntry::File { bytes }) => file(bytes),
            Ok(RemoteEntry::Directory { names }) => Ok(ProcEntry::Directory(names)),
            Ok(RemoteEntry::Link { target }) => link(target),
            Err(ESRCH | EPERM) => self.entry_without_program(process, path),
            Err(error) => Err(error),
        }
    }

    /// What another process finds below the directory of this one.
    pub(super) fn entry_for_other(&mut self, path: &[u8]) -> Result<RemoteEntry, Stop> {
        Ok(match self.task_entry(None, str::from_utf8(path).map_err(|_| ENOENT)?, false)? {
            ProcEntry::File(bytes) => RemoteEntry::File { bytes },
            ProcEntry::Directory(names) => RemoteEntry::Directory { names },
            ProcEntry::Link(target) => RemoteEntry::Link { target },
            ProcEntry::Descriptor(descriptor) => {
                RemoteEntry::Link { target: self.descriptor_path(descriptor)? }
            }
        })
    }

    /// `ENOENT`. It is a refusal if the name is among those that Linux always has in this directory.
    fn missing(&mut self, directory: &str, name: &str, of_linux: &str) -> Found {
        match of_linux.split(' ').any(|it| it == name) {
            true => Err(self.refuse(&format!("{directory}/{name}"), ENOENT)),
            false => Err(ENOENT),
        }
    }
}
