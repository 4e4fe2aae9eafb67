//! inotify. A watch hears of every process and machine that reaches its inode.

use std::{
    collections::{BTreeMap, VecDeque},
    os::fd::OwnedFd,
};

use trial_loader::abi::{errno::*, files::*};

use super::{Bell, EntryKey, FileSystem, Result, require};

/// `fs.inotify.max_queued_events`.
const MAX_QUEUED_EVENTS: usize = 16_384;
/// `fs.inotify.max_user_instances`.
const MAX_USER_INSTANCES: usize = 128;
/// The size of `struct inotify_event`. Names are padded to it.
const HEADER: usize = 16;

pub struct Inotify {
    /// The program's descriptor. It is readable exactly while there are events.
    eventfd: OwnedFd,
    bell: Bell,
    /// The watch descriptor and the mask for each inode.
    watches: BTreeMap<u64, (i32, u32)>,
    last_watch: i32,
    events: VecDeque<Vec<u8>>,
}

impl Inotify {
    fn push(&mut self, watch: i32, mask: u32, cookie: u32, name: &[u8]) {
        if self.events.len() >= MAX_QUEUED_EVENTS && mask != IN_Q_OVERFLOW {
            return self.push(-1, IN_Q_OVERFLOW, 0, b"");
        }
        let length = if name.is_empty() { 0 } else { (name.len() + 1).next_multiple_of(HEADER) };
        let mut event =
            [[watch as u32, mask, cookie, length as u32].map(u32::to_ne_bytes).as_flattened(), name].concat();
        event.resize(HEADER + length, 0);
        if self.events.back() != Some(&event) {
            self.events.push_back(event);
            let _ = rustix::io::write(&self.eventfd, &1_u64.to_ne_bytes());
            self.bell.ring();
        }
    }

    fn hear(&mut self, inode: u64, event: u32, cookie: u32, name: &[u8], is_unlinked: bool) {
        let Some(&(watch, mask)) = self.watches.get(&inode) else { return };
        if mask & event & IN_ALL_EVENTS != 0 && !(is_unlinked && mask & IN_EXCL_UNLINK != 0) {
            self.push(watch, event, cookie, name);
            if mask & IN_ONESHOT != 0 {
                self.remove(inode);
            }
        }
    }

    fn remove(&mut self, inode: u64) {
        if let Some((watch, _)) = self.watches.remove(&inode) {
            self.push(watch, IN_IGNORED, 0, b"");
        }
    }

    pub fn unwatch(&mut self, watch: i32) -> Result<()> {
        self.remove(*self.watches.iter().find(|it| it.1.0 == watch).ok_or(EINVAL)?.0);
        Ok(())
    }

    pub fn queued(&self) -> u64 {
        self.events.iter().map(|it| it.len() as u64).sum()
    }

    pub fn take(&mut self, room: u64) -> Result<Vec<u8>> {
        require(self.events.front().ok_or(EAGAIN)?.len() as u64 <= room, EINVAL)?;
        let mut bytes = Vec::new();
        while let Some(event) = self.events.pop_front_if(|it| (bytes.len() + it.len()) as u64 <= room) {
            bytes.extend(event);
        }
        if self.events.is_empty() {
            // The write keeps the read from blocking, whatever the program has done with the descriptor.
            let _ = rustix::io::write(&self.eventfd, &1_u64.to_ne_bytes());
            let _ = rustix::io::read(&self.eventfd, &mut [0; 8]);
        }
        Ok(bytes)
    }
}

impl FileSystem {
    pub fn new_inotify(&mut self, description: u64, eventfd: OwnedFd) -> Result<()> {
        let (machine, bell) = (self.caller.machine, self.namespace().bell.clone());
        require(self.inotifies.keys().filter(|it| it.0 == machine).count() < MAX_USER_INSTANCES, EMFILE)?;
        let it = Inotify { eventfd, bell, watches: BTreeMap::new(), last_watch: 0, events: VecDeque::new() };
        self.inotifies.insert((machine, description), it);
        self.add_description(description, 0, O_RDONLY);
        Ok(())
    }

    pub fn inotify_eventfds(&mut self) -> impl Iterator<Item = &mut OwnedFd> {
        self.inotifies.values_mut().map(|it| &mut it.eventfd)
    }

    pub(super) fn inotify(&mut self, description: u64) -> Result<&mut Inotify> {
        self.inotifies.get_mut(&(self.caller.machine, description)).ok_or(EINVAL)
    }

    pub(super) fn watch(&mut self, description: u64, inode: u64, mask: u32) -> Result<u64> {
        require(mask & IN_ONLYDIR == 0 || self.inode(inode).is_directory(), ENOTDIR)?;
        self.check(inode, R_OK)?;
        let Inotify { watches, last_watch, .. } = self.inotify(description)?;
        require(mask & IN_MASK_CREATE == 0 || !watches.contains_key(&inode), EEXIST)?;
        let (watch, known) = watches.entry(inode).or_insert_with(|| {
            *last_watch += 1;
            (*last_watch, 0)
        });
        *known = if mask & IN_MASK_ADD == 0 { mask } else { *known | mask };
        Ok(*watch as u64)
    }

    fn with_type(&self, inode: u64, event: u32) -> u32 {
        if self.inode(inode).is_directory() { event | IN_ISDIR } else { event }
    }

    /// Tells the watches of a file and of its directory.
    pub(super) fn notify(&mut self, inode: u64, event: u32) {
        let (event, it) = (self.with_type(inode, event), &self.inodes[&inode]);
        for (_, inotify) in
            self.inotifies.iter_mut().filter(|(id, _)| it.is_writable || id.0 == self.caller.machine)
        {
            inotify.hear(it.entry.0, event, 0, &it.entry.1, it.status.links == 0);
            inotify.hear(inode, event, 0, b"", it.status.links == 0);
        }
    }

    pub(super) fn notify_self(&mut self, inode: u64, event: u32) {
        self.inotifies.values_mut().for_each(|it| it.hear(inode, event, 0, b"", false));
    }

    pub(super) fn notify_entry(&mut self, (directory, name): &EntryKey, inode: u64, event: u32, cookie: u32) {
        let event = self.with_type(inode, event);
        self.inotifies.values_mut().for_each(|it| it.hear(*directory, event, cookie, name, false));
    }

    pub(super) fn notify_move(&mut self, inode: u64, from: &EntryKey, to: &EntryKey, replaced: Option<u64>) {
        self.renames = self.renames.wrapping_add(1);
        self.notify_entry(from, inode, IN_MOVED_FROM, self.renames);
        self.notify_entry(to, inode, IN_MOVED_TO, self.renames);
        replaced.into_iter().for_each(|it| self.notify_self(it, self.with_type(it, IN_ATTRIB)));
        self.notify_self(inode, IN_MOVE_SELF);
    }

    /// Ends the watches of a file that has no link, and is not open.
    pub(super) fn end_watches(&mut self, inode: u64) {
        if self.inode(inode).status.links == 0 && !self.descriptions.is_open(inode) {
            self.notify_self(inode, IN_DELETE_SELF);
            self.inotifies.values_mut().for_each(|it| it.remove(inode));
        }
    }
}
