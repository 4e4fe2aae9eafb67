//! Files and directories. They are real, but their times, owners, numbers and order are the same in every run.

use alloc::{
    collections::{BTreeMap, VecDeque, btree_map},
    vec::Vec,
};

use crate::line::{Change, Message, USER};
use crate::program::{
    Process,
    clocks::{SECOND, to_timespec},
    descriptors::Kind,
    kernel::{
        Answer, EINVAL, ENOENT, EOPNOTSUPP, Stop, TYPE_BITS, TYPE_DIRECTORY, TYPE_FILE, TYPE_PIPE, copy_out,
        get, optional, pass, put, real, status, text, with_zero,
    },
    paths::{HERE, below, descriptor_named},
    transfer::Transfer,
    x86_64::{O_DIRECT, O_DIRECTORY, O_NOFOLLOW, Stat},
};

pub const NO_FOLLOWING: u64 = 0x100;
const EMPTY_PATH: u64 = 0x1000;
pub const CREATES: u64 = 0o100;
pub const EMPTIES: u64 = 0o1000;
const APPENDS: u64 = 0o2000;
const SYNCS: u64 = 0o4010000;
const UNNAMED: u64 = 0o20000000;

#[derive(Default)]
pub struct Files {
    /// The working directory, as the program sees it.
    pub directory: Vec<u8>,
    /// The names that Unix sockets were bound to.
    pub socket_names: BTreeMap<i32, Vec<u8>>,
    /// The entries that are left of each directory that is being read.
    listings: BTreeMap<i32, VecDeque<Vec<u8>>>,
    /// The inode that the program sees for each real device and inode.
    inodes: BTreeMap<(u64, u64), u64>,
    /// How many numbers `inodes` has given out.
    numbered: u64,
}

impl Files {
    pub fn forget(&mut self, descriptor: i32) {
        self.listings.remove(&descriptor);
        self.socket_names.remove(&descriptor);
    }
}

impl Process {
    pub fn open(&mut self, directory: u64, path: u64, flags: u64, mode: u64) -> Answer {
        let seen = self.seen_path(directory, text(path)?)?;
        if let Some(descriptor) = descriptor_named(&seen) {
            return self.duplicate(descriptor, 0, flags & CLOSE_ON_EXEC != 0);
        }
        let device = match &seen[..] {
            b"/dev/random" | b"/dev/urandom" => Some((c"/dev/urandom", Kind::Random)),
            b"/dev/null" => Some((c"/dev/null", Kind::Plain)),
            b"/dev/zero" => Some((c"/dev/zero", Kind::Plain)),
            seen if seen == self.setup.assertions => Some((c"/dev/null", Kind::Assertions)),
            seen if seen.starts_with(b"/dev/") && !seen.starts_with(b"/dev/shm") => return Err(ENOENT),
            _ => None,
        };
        if let Some((device, kind)) = device {
            let flags = flags & (3 | CLOSE_ON_EXEC | NON_BLOCKING | O_DIRECTORY);
            return Ok(self.descriptors.set(real!(openat, HERE, device.as_ptr(), flags)?, kind));
        }
        if flags & UNNAMED != 0 {
            return Err(EOPNOTSUPP);
        }
        let mut path = self.real_path(&seen);
        let changes = flags & (3 | CREATES | EMPTIES) != 0;
        if changes {
            self.change(
                Change::Open { creates: flags & CREATES != 0, empties: flags & EMPTIES != 0 },
                &path,
            )?;
        } else if flags & O_NOFOLLOW != 0 {
            path = self.past_hidden_link(path);
        }
        // Opening a named pipe must not wait for its other end. The real disk need not sync.
        let real_flags = (flags | NON_BLOCKING) & !(SYNCS | O_DIRECT);
        let descriptor = real!(openat, HERE, with_zero(&path).as_ptr(), real_flags, mode)?;
        let _ = real!(fcntl, descriptor, SET_FLAGS, flags & (APPENDS | NON_BLOCKING));
        let it = status(descriptor as i32)?;
        let kind = match it.mode & TYPE_BITS {
            TYPE_PIPE => Kind::Pipe,
            TYPE_FILE if changes => Kind::Written { syncs: flags & SYNCS != 0 },
            TYPE_FILE => {
                self.line.tell(crate::line::FileMessage::Read { path });
                Kind::Plain
            }
            _ => Kind::Plain,
        };
        self.descriptors.set(descriptor, kind);
        self.descriptors.share(descriptor);
        Ok(descriptor)
    }

    /// Writes at `offset`, or at the file's position.
    pub fn write_file(&mut self, descriptor: i32, it: &Transfer, offset: Option<u64>) -> Answer {
        let syncs = self.descriptors.kind(descriptor) == Kind::Written { syncs: true };
        if matches!(self.descriptors.kind(descriptor), Kind::Written { .. }) {
            self.wait_for_disk(descriptor, syncs)?;
        }
        if self.setup.announces_writes {
            let appends = real!(fcntl, descriptor, GET_FLAGS)? & APPENDS != 0;
            let start = if appends {
                Ok(status(descriptor)?.size)
            } else {
                offset.map_or_else(|| real!(lseek, descriptor, 0, 1), Ok)
            };
            self.announce_write(descriptor, start.unwrap_or(0), it.length())?;
        }
        let written = match offset {
            Some(offset) => real!(pwritev, descriptor, it.parts.as_ptr(), it.parts.len(), offset, 0)?,
            None => real!(writev, descriptor, it.parts.as_ptr(), it.parts.len())?,
        };
        self.stamp(descriptor);
        if syncs {
            self.line.ask(crate::line::FileMessage::Synced { descriptor })?;
        }
        Ok(written)
    }

    fn announce_write(&mut self, descriptor: i32, offset: u64, length: u64) -> Answer {
        match self.descriptors.kind(descriptor) {
            Kind::Written { .. } if self.setup.announces_writes => {
                self.line.ask(crate::line::FileMessage::WillWrite { descriptor, offset, length })
            }
            _ => Ok(0),
        }
    }

    /// Gives a file that was written the time of the simulation.
    fn stamp(&self, descriptor: i32) {
        if let Kind::Written { .. } = self.descriptors.kind(descriptor) {
            let times = [to_timespec(self.clock.wall()); 2];
            let _ = real!(utimensat, descriptor, 0, &raw const times, 0);
        }
    }

    pub fn ftruncate(&mut self, descriptor: i32, length: u64) -> Answer {
        self.announce_write(descriptor, length, u64::MAX - length)?;
        real!(ftruncate, descriptor, length).inspect(|_| self.stamp(descriptor))
    }

    pub fn truncate(&mut self, path: u64, length: u64) -> Answer {
        let descriptor = self.open(HERE, path, 1, 0)? as i32;
        let truncated = self.ftruncate(descriptor, length);
        self.close(descriptor).and(truncated)
    }

    /// Only the size of the file changes, whatever the real file system can do.
    pub fn fallocate(&mut self, descriptor: i32, mode: u64, offset: u64, length: u64) -> Answer {
        const KEEPS_SIZE: u64 = 1;
        match mode {
            0 if status(descriptor)?.size < offset + length => self.ftruncate(descriptor, offset + length),
            0 | KEEPS_SIZE => Ok(0),
            _ => Err(EOPNOTSUPP),
        }
    }

    /// A sync takes time. Many a crash needs this window.
    fn wait_for_disk(&mut self, descriptor: i32, is_sync: bool) -> Answer {
        let mut takes = 0;
        if !self.call().is_repeated && is_sync {
            takes += 500_000 + self.scheduler.draw(3_000_000);
        }
        if !self.call().is_repeated && self.setup.asks_disk && descriptor >= 0 {
            takes += self.line.ask(crate::line::FileMessage::Access { descriptor, is_sync })?;
        }
        self.wait_until(self.clock.now + takes, Ok(0))
    }

    /// `mmap`. Writes to the memory of a file cannot be seen, so a loss of power spares the file.
    pub fn map(&mut self, arguments @ [_, _, protection, flags, descriptor, _]: [u64; 6]) -> Answer {
        const WRITABLE: u64 = 2;
        const SHARED: u64 = 1;
        let descriptor = descriptor as i32;
        if self.setup.announces_writes
            && protection & WRITABLE != 0
            && flags & SHARED != 0
            && descriptor >= 0
            && matches!(self.descriptors.kind(descriptor), Kind::Written { .. })
        {
            self.line.ask(crate::line::FileMessage::Mapped { descriptor })?;
        }
        self.memory.map(arguments)
    }

    /// `fsync`. A descriptor of -1 stands for all files.
    pub fn sync(&mut self, descriptor: i32) -> Answer {
        if descriptor != -1 && !matches!(status(descriptor)?.mode & TYPE_BITS, TYPE_FILE | TYPE_DIRECTORY) {
            return Err(EINVAL);
        }
        self.wait_for_disk(descriptor, true)?;
        self.line.ask(crate::line::FileMessage::Synced { descriptor })
    }

    pub fn stat(&mut self, directory: u64, path: u64, to: u64, flags: u64) -> Answer {
        if flags & EMPTY_PATH != 0 && optional::<u8>(path).is_none_or(|first| first == 0) {
            return self.fstat(directory as i32, to);
        }
        let mut real_path = self.resolve(directory, path)?;
        if text(path)?.ends_with(b"/") {
            real_path.push(b'/');
        } else if flags & NO_FOLLOWING != 0 {
            real_path = self.past_hidden_link(real_path);
        }
        let mut it = Stat::default();
        real!(newfstatat, HERE, with_zero(&real_path).as_ptr(), &raw mut it, flags & NO_FOLLOWING)?;
        // Python compares the time of a source with that in its cache.
        self.put_status(it, real_path.ends_with(b".py"), to)
    }

    pub fn fstat(&mut self, descriptor: i32, to: u64) -> Answer {
        self.put_status(status(descriptor)?, false, to)
    }

    /// Real times differ between two checkouts. So a file that was written during the run shows the start of the program,
    /// and an older one shows 1 January 2025, unless it `keeps_time`. A time that a program has set stays.
    fn put_status(&mut self, mut it: Stat, keeps_time: bool, to: u64) -> Answer {
        const DAY: u64 = 86_400 * SECOND;
        const LONG_AGO: u64 = 1_735_689_600;
        let is_in_run = |[seconds, nanos]: [u64; 2]| {
            seconds.saturating_mul(SECOND).saturating_add(nanos).wrapping_sub(self.setup.began) < DAY
        };
        if is_in_run(it.modified) {
            it.modified = [self.clock.wall_at_start / SECOND, 0];
        } else if !is_in_run(it.changed) && !keeps_time {
            it.modified = [LONG_AGO, 0];
        }
        if it.mode & TYPE_BITS == TYPE_DIRECTORY {
            it.size = 4096;
        }
        // The simulator keeps links of its own, for a loss of power.
        it.links = it.links.min(1);
        let Files { inodes, numbered, .. } = &mut self.files;
        it.inode = *inodes.entry((it.device, it.inode)).or_insert_with(|| {
            *numbered += 1;
            1000 + *numbered
        });
        (it.device, it.user, it.group, it.accessed, it.changed) = (1, USER, USER, it.modified, it.modified);
        (it.block_size, it.blocks) = (4096, it.size.div_ceil(4096) * 8);
        put(to, it);
        Ok(0)
    }

    pub fn access(&mut self, directory: u64, path: u64, mode: u64) -> Answer {
        const WRITING: u64 = 2;
        const EROFS: Stop = Stop::Error(30);
        let path = self.resolve(directory, path)?;
        real!(faccessat, HERE, with_zero(&path).as_ptr(), mode & !WRITING)?;
        let is_writable = below(&path, &self.setup.own_files).is_some() || path.starts_with(b"/dev/");
        if mode & WRITING == 0 || is_writable { Ok(0) } else { Err(EROFS) }
    }

    /// Every file system is an ext4 of 64 GiB that is half full.
    pub fn statfs(&mut self, to: u64) -> Answer {
        put(
            to,
            [0xef53_u64, 4096, 1 << 24, 1 << 23, 1 << 23, 1 << 22, 1 << 21, 0, 255, 4096, 0x20, 0, 0, 0, 0],
        );
        Ok(0)
    }

    /// Lists a directory in the order of the names.
    pub fn getdents(&mut self, descriptor: i32, to: u64, room: u64) -> Answer {
        let left = match self.files.listings.entry(descriptor) {
            btree_map::Entry::Occupied(listing) => listing.into_mut(),
            btree_map::Entry::Vacant(place) => place.insert(entries_of(descriptor)?),
        };
        let mut written = 0;
        while let Some(entry) = left.pop_front_if(|entry| written + entry.len() as u64 <= room) {
            written += copy_out(&entry, to + written, u64::MAX);
        }
        if written == 0 && !left.is_empty() { Err(EINVAL) } else { Ok(written) }
    }

    pub fn lseek(&mut self, descriptor: i32, offset: u64, whence: u64) -> Answer {
        const TO_DATA: u64 = 3;
        // Where a file has holes depends on the real file system.
        if whence as u32 >= TO_DATA as u32 {
            return Err(EINVAL);
        }
        if whence as u32 == 0 {
            self.files.listings.remove(&descriptor);
        }
        real!(lseek, descriptor, offset, whence)
    }

    /// Makes a call of the form `call(directory, path, ..rest)` that changes the path.
    pub fn change_at(
        &mut self,
        change: Change,
        call: u64,
        [directory, path]: [u64; 2],
        rest: &[u64],
    ) -> Answer {
        let path = self.resolve(directory, path)?;
        if change == Change::Remove {
            self.forget_inode(&path);
        }
        self.change(change, &path)?;
        let path = with_zero(&path);
        pass(call, &[&[HERE, path.as_ptr() as u64], rest].concat())
    }

    /// The real file system may give the inode of a removed file to a new one, or may not.
    fn forget_inode(&mut self, path: &[u8]) {
        let mut it = Stat::default();
        if real!(newfstatat, HERE, with_zero(path).as_ptr(), &raw mut it, NO_FOLLOWING).is_ok() {
            self.files.inodes.remove(&(it.device, it.inode));
        }
    }

    pub fn rename(&mut self, from: [u64; 2], to: [u64; 2], flags: u64) -> Answer {
        const NO_REPLACING: u64 = 1;
        if flags & !NO_REPLACING != 0 {
            return Err(EINVAL);
        }
        let (from, to) = (self.resolve(from[0], from[1])?, self.resolve(to[0], to[1])?);
        if flags == NO_REPLACING && real!(faccessat, HERE, with_zero(&to).as_ptr(), 0).is_ok() {
            return Err(crate::program::kernel::EEXIST);
        }
        self.forget_inode(&to);
        self.change(Change::Rename { from: from.clone() }, &to)?;
        real!(renameat2, HERE, with_zero(&from).as_ptr(), HERE, with_zero(&to).as_ptr(), 0)
    }

    pub fn link(&mut self, from: [u64; 2], to: [u64; 2], flags: u64) -> Answer {
        let (from, to) = (self.resolve(from[0], from[1])?, self.resolve(to[0], to[1])?);
        self.change(Change::Attributes, &from)?;
        self.change(Change::Create, &to)?;
        real!(linkat, HERE, with_zero(&from).as_ptr(), HERE, with_zero(&to).as_ptr(), flags)
    }

    pub fn symlink(&mut self, target: u64, [directory, path]: [u64; 2]) -> Answer {
        let target =
            if get::<u8>(target) == b'/' { self.resolve(HERE, target)? } else { text(target)?.to_vec() };
        let path = self.resolve(directory, path)?;
        self.change(Change::Create, &path)?;
        real!(symlinkat, with_zero(&target).as_ptr(), HERE, with_zero(&path).as_ptr())
    }

    /// `utimensat`. `times` are the two `timespec`, or none for the present time.
    pub fn set_times(
        &mut self,
        directory: u64,
        path: u64,
        times: Option<[[u64; 2]; 2]>,
        flags: u64,
    ) -> Answer {
        const NOW: u64 = (1 << 30) - 1;
        let now = to_timespec(self.clock.wall());
        let times = times.unwrap_or([now; 2]).map(|time| if time[1] == NOW { now } else { time });
        match path {
            0 => self.change_open_file(
                directory,
                crate::program::x86_64::nr::utimensat,
                &[0, &raw const times as u64, 0],
            ),
            _ => {
                let rest = [&raw const times as u64, flags];
                self.change_at(
                    Change::Attributes,
                    crate::program::x86_64::nr::utimensat,
                    [directory, path],
                    &rest,
                )
            }
        }
    }

    /// Makes a call of the form `call(descriptor, ..rest)`. It has no effect unless the file is one of the run's.
    pub fn change_open_file(&mut self, descriptor: u64, call: u64, rest: &[u64]) -> Answer {
        let is_own = below(&crate::program::paths::path_of(descriptor)?, &self.setup.own_files).is_some();
        if is_own { pass(call, &[&[descriptor], rest].concat()) } else { Ok(0) }
    }
}

/// Each `struct linux_dirent64` of a directory, without what differs between file systems.
fn entries_of(descriptor: i32) -> Result<VecDeque<Vec<u8>>, Stop> {
    const NAME: usize = 19;
    const LINK: u8 = 10;
    let (mut entries, mut part) = (Vec::new(), alloc::vec![0_u8; 1 << 15]);
    while let length @ 1.. = real!(getdents64, descriptor, part.as_mut_ptr(), part.len())? {
        let mut rest = &part[..length as usize];
        while !rest.is_empty() {
            let size = usize::from(u16::from_ne_bytes([rest[16], rest[17]]));
            let name = rest[NAME..size].split(|byte| *byte == 0).next().unwrap_or_default();
            // The program must ask what a link is, because it may be a hidden one.
            let kind = if rest[18] == LINK { 0 } else { rest[18] };
            let mut entry =
                [&1_u64.to_ne_bytes()[..], &1_u64.to_ne_bytes(), &rest[16..18], &[kind], name].concat();
            entry.resize(size, 0);
            entries.push(entry);
            rest = &rest[size..];
        }
    }
    entries.sort_unstable_by(|one, other| one[NAME..].cmp(&other[NAME..]));
    Ok(entries.into())
}

const NON_BLOCKING: u64 = 0o4000;
const CLOSE_ON_EXEC: u64 = 0o2000000;
const GET_FLAGS: u64 = 3;
const SET_FLAGS: u64 = 4;
const LOCK_POLL: u64 = 1_000_000;
use crate::abi::errno::*;

impl Process {
    /// The commands of `fcntl` for locks, leases, seals and hints.
    pub fn file_fcntl(&mut self, descriptor: i32, command: u64, value: u64) -> Answer {
        match command {
            5 => real!(fcntl, descriptor, command, value).inspect(|_| put(value + 24, 1_i32)),
            7 | 38 => self.lock(real!(fcntl, descriptor, command - 1, value)),
            6 | 36 | 37 | 1033 | 1034 => real!(fcntl, descriptor, command, value),
            _ => Err(EINVAL),
        }
    }

    pub fn flock(&mut self, descriptor: i32, operation: u64) -> Answer {
        const NO_WAITING: u64 = 4;
        let locked = real!(flock, descriptor, operation | NO_WAITING);
        if operation & NO_WAITING != 0 { locked } else { self.lock(locked) }
    }

    /// The holder of a lock may be on another machine, which sends no news.
    fn lock(&mut self, attempt: Answer) -> Answer {
        if attempt != Err(EAGAIN) && attempt != Err(EACCES) {
            return attempt;
        }
        self.call().deadline = self.clock.now + LOCK_POLL;
        Err(Stop::Waits)
    }
}
