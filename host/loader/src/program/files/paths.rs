//! Translates between the paths that the program sees and the real ones.
//!
//! The program sees the same paths in every run, wherever its files really are.

use alloc::{format, vec::Vec};

use crate::line::{Change, Message};
use crate::program::{
    Process,
    kernel::{Answer, EBADF, ENOENT, ERANGE, Stop, copy_out, real, text, with_zero},
};

/// AT_FDCWD.
pub const HERE: u64 = -100_i64 as u64;

/// What follows `directory` in `path`, if the path is in it or is the same.
pub fn below<'a>(path: &'a [u8], directory: &[u8]) -> Option<&'a [u8]> {
    path.strip_prefix(directory).filter(|rest| matches!(rest.first(), None | Some(b'/')))
}

/// The target of a real link.
pub fn target_of(link: &[u8]) -> Result<Vec<u8>, Stop> {
    let mut target = alloc::vec![0; 4096];
    let length = real!(readlinkat, HERE, with_zero(link).as_ptr(), target.as_mut_ptr(), target.len())?;
    target.truncate(length as usize);
    Ok(target)
}

/// The real path of an open file.
pub fn path_of(descriptor: u64) -> Result<Vec<u8>, Stop> {
    target_of(format!("/proc/self/fd/{}", descriptor as i32).as_bytes()).map_err(|_| EBADF)
}

impl Process {
    /// The absolute path that a program means, without `.` and `//`.
    ///
    /// In a mount, `..` is the directory above as the program sees it. Elsewhere the real kernel decides, because a link
    /// may lead there.
    pub fn seen_path(&self, directory: u64, path: &[u8]) -> Result<Vec<u8>, Stop> {
        let mut seen = match path.first().ok_or(ENOENT)? {
            b'/' => Vec::new(),
            _ if directory as i32 == HERE as i32 => self.files.directory.clone(),
            _ => self.seen_of(&path_of(directory)?),
        };
        if seen == b"/" {
            seen.clear();
        }
        for name in path.split(|byte| *byte == b'/').filter(|name| !matches!(name, [] | [b'.'])) {
            let is_mounted =
                || self.setup.mounts.iter().any(|it| it.seen != it.real && below(&seen, &it.seen).is_some());
            if name == b".." && is_mounted() {
                seen.truncate(seen.iter().rposition(|byte| *byte == b'/').unwrap_or(0));
            } else {
                seen.push(b'/');
                seen.extend_from_slice(name);
            }
        }
        if seen.is_empty() {
            seen.push(b'/');
        }
        match below(&seen, format!("/proc/{}", self.id).as_bytes()) {
            Some(rest) => Ok([b"/proc/self", rest].concat()),
            None => Ok(seen),
        }
    }

    pub fn real_path(&self, seen: &[u8]) -> Vec<u8> {
        if seen == b"/proc/self/exe" {
            return self.real_path(&self.executable);
        }
        if descriptor_named(seen).is_some() {
            return seen.to_vec();
        }
        let mut mounted =
            self.setup.mounts.iter().filter_map(|it| Some([&it.real, below(seen, &it.seen)?].concat()));
        mounted.next().unwrap_or_else(|| seen.to_vec())
    }

    /// How the program sees a real path.
    pub fn seen_of(&self, real: &[u8]) -> Vec<u8> {
        let mounts = self.setup.mounts.iter().filter_map(|it| Some((&it.seen, below(real, &it.real)?)));
        mounts
            .min_by_key(|(_, rest)| rest.len())
            .map_or_else(|| real.to_vec(), |(seen, rest)| [seen, rest].concat())
    }

    /// The real path for the C string at `path`.
    pub fn resolve(&self, directory: u64, path: u64) -> Result<Vec<u8>, Stop> {
        Ok(self.real_path(&self.seen_path(directory, text(path)?)?))
    }

    /// For calls that do not follow a link: the target of a hidden link, or else the path itself.
    pub fn past_hidden_link(&self, real: Vec<u8>) -> Vec<u8> {
        let target = below(&real, &self.setup.own_files).and_then(|_| target_of(&real).ok());
        target.filter(|target| target.starts_with(&self.setup.hidden_links)).unwrap_or(real)
    }

    /// Whether a real path leads to a file of the run, after all links.
    pub fn is_own_file(&self, real: &[u8]) -> bool {
        self.final_path(real).is_ok_and(|path| below(&path, &self.setup.own_files).is_some())
    }

    /// The real path without links.
    pub fn final_path(&self, real: &[u8]) -> Result<Vec<u8>, Stop> {
        const ONLY_PATH: u64 = 0o10000000;
        let file = real!(openat, HERE, with_zero(real).as_ptr(), ONLY_PATH)?;
        let path = path_of(file);
        let _ = real!(close, file);
        path
    }

    /// Asks the simulator before a real path is changed.
    pub fn change(&mut self, change: Change, real: &[u8]) -> Answer {
        self.line.ask(crate::line::FileMessage::Change { change, path: real.to_vec() })
    }

    pub fn enter_first_directory(&mut self) {
        self.enter(self.setup.directory.clone()).expect("the simulator has made the working directory");
    }

    /// `chdir`. The real process need not go there, because the loader makes every path absolute.
    pub fn enter(&mut self, seen: Vec<u8>) -> Answer {
        let path = self.final_path(&[&self.real_path(&seen), &b"/."[..]].concat())?;
        self.files.directory = self.seen_of(&path);
        Ok(0)
    }

    pub fn getcwd(&self, to: u64, room: u64) -> Answer {
        let path = with_zero(&self.files.directory);
        if room < path.len() as u64 { Err(ERANGE) } else { Ok(copy_out(&path, to, room)) }
    }

    pub fn readlink(&self, directory: u64, path: u64, to: u64, room: u64) -> Answer {
        let target = match &self.seen_path(directory, text(path)?)?[..] {
            b"/proc/self/exe" => self.executable.clone(),
            b"/proc/self/cwd" => self.files.directory.clone(),
            seen => self.seen_of(&target_of(&self.past_hidden_link(self.real_path(seen)))?),
        };
        Ok(copy_out(&target, to, room))
    }
}

/// The descriptor that a path such as `/dev/stdout` or `/proc/self/fd/3` stands for.
pub fn descriptor_named(seen: &[u8]) -> Option<i32> {
    match seen {
        b"/dev/stdin" => Some(0),
        b"/dev/stdout" => Some(1),
        b"/dev/stderr" => Some(2),
        _ => {
            let number = seen.strip_prefix(b"/dev/fd/").or_else(|| seen.strip_prefix(b"/proc/self/fd/"))?;
            core::str::from_utf8(number)
                .ok()?
                .parse()
                .ok()
                .filter(|it| *it != crate::program::descriptors::LINE)
        }
    }
}
