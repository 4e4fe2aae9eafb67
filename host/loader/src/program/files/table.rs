//! The open files of the process. The real descriptor has the position, so `dup` and `fork` share it.

use alloc::{rc::Rc, vec::Vec};
use core::cell::{Cell, OnceCell, RefCell};

use super::{Files, require, status::Stat};
use crate::{
    abi::{errno::*, files::*, nr},
    line::{Dirent, FileAction, FileOutcome, FileRequest, FileStatus, Layer},
    program::{
        Process,
        io::{
            descriptors::{Kind, status_flags},
            transfer::Transfer,
        },
        kernel::{Answer, syscall, with_zero},
        process::limits::with_spare_descriptors,
        user::UserPtr,
    },
};

/// The status flags that the real descriptor has.
pub const REAL_FLAGS: u64 = O_APPEND | O_NONBLOCK;

#[derive(PartialEq)]
pub enum Origin {
    /// An inode of the simulator.
    Inode,
    /// An entry of `/proc` or `/sys`, by its path.
    MadeUp(Vec<u8>),
    Inotify,
    /// A real file that only descriptors lead to.
    Memfd,
}

/// As long as what the status of an open file is right.
#[derive(Clone, Copy, PartialEq)]
pub enum Validity {
    Version(u64),
    Generation(u64),
}

/// An open file description.
pub struct OpenFile {
    pub description: u64,
    pub origin: Origin,
    pub flags: Cell<u64>,
    pub layer: Cell<Layer>,
    /// The generation at which a file of `Layer::Lower` was last not copied up.
    pub checked: Cell<u64>,
    pub status: Cell<FileStatus>,
    pub validity: Cell<Validity>,
    /// The path of a file that cannot move.
    pub path: OnceCell<Vec<u8>>,
    /// The entries of a directory, as of its last rewind.
    pub listing: RefCell<Vec<Dirent>>,
}

impl OpenFile {
    pub fn inode(&self) -> u64 {
        self.status.get().inode
    }

    pub fn kind(&self) -> u32 {
        self.status.get().kind()
    }

    pub fn has(&self, flag: u64) -> bool {
        self.flags.get() & flag != 0
    }

    /// Whether it is a regular file in the run's directory.
    pub fn is_upper(&self) -> bool {
        self.layer.get() == Layer::Upper && self.kind() == S_IFREG
    }
}

pub fn may_read(flags: u64) -> bool {
    matches!(flags & (O_ACCMODE | O_PATH), O_RDONLY | O_RDWR)
}

pub fn may_write(flags: u64) -> bool {
    matches!(flags & O_ACCMODE, O_WRONLY | O_RDWR)
}

/// Lets the descriptor `place` refer to the file of `new`.
pub fn replace_real(place: i32, new: u64) -> Answer {
    syscall!(dup3, new, place, if syscall!(fcntl, place, F_GETFD)? == 0 { 0 } else { O_CLOEXEC })
}

impl Files {
    /// A descriptor is closed.
    pub fn forget(&mut self, descriptor: i32) {
        self.closed.extend(self.open.remove(&descriptor).and_then(|file| match file.origin {
            Origin::MadeUp(_) => None,
            _ if Rc::strong_count(&file) == 1 && file.origin != Origin::Memfd => {
                Some(FileRequest::Closed { description: file.description })
            }
            // Any `close` releases the record locks of the process.
            _ => Some(FileRequest::LocksChanged { inode: file.inode() }),
        }));
    }
}

impl Process {
    /// The number of the next description.
    pub(super) fn new_description(&mut self) -> u64 {
        self.files.descriptions = self.files.descriptions.wrapping_add(1);
        (self.id as u64) << 32 | u64::from(self.files.descriptions)
    }

    pub(super) fn add_file(
        &mut self,
        descriptor: i32,
        description: u64,
        origin: Origin,
        flags: u64,
        layer: Layer,
        status: FileStatus,
    ) -> Rc<OpenFile> {
        let file = Rc::new(OpenFile {
            description,
            origin,
            flags: Cell::new(flags & !(O_CREAT | O_EXCL | O_NOCTTY | O_TRUNC | O_CLOEXEC | REAL_FLAGS)),
            layer: Cell::new(layer),
            checked: Cell::new(self.files.news.generation),
            status: Cell::new(status),
            validity: Cell::new(Validity::Version(self.files.version)),
            path: OnceCell::new(),
            listing: RefCell::default(),
        });
        self.files.open.insert(descriptor, file.clone());
        file
    }

    /// The open file of a descriptor. One that has come over a Unix socket is recognised at its first use.
    pub(super) fn file(&mut self, descriptor: i32) -> Option<Rc<OpenFile>> {
        if let Some(file) = self.files.open.get(&descriptor) {
            return Some(file.clone());
        }
        if self.descriptors.kind(descriptor) != Kind::Plain {
            return None;
        }
        let real = Stat::of_real(descriptor).ok().filter(|it| it.st_mode & S_IFMT == S_IFREG)?;
        let (description, flags) = (self.new_description(), syscall!(fcntl, descriptor, F_GETFL).ok()?);
        Some(match self.ask_files(FileRequest::Received { description, descriptor, flags }) {
            Ok(FileOutcome::File { status, layer, .. }) => {
                let flags = if status.kind() == S_IFREG { flags } else { O_RDONLY };
                self.add_file(descriptor, description, Origin::Inode, flags, layer, status)
            }
            _ if !real.is_unnamed_file() => return None,
            _ => {
                let status = self.anonymous_status(descriptor).ok()?;
                self.add_file(descriptor, description, Origin::Memfd, flags, Layer::ReadOnly, status)
            }
        })
    }

    /// Whether a descriptor is known to be an open file, and not one of `O_PATH`. That spares a real call.
    pub fn is_open_file(&self, descriptor: i32) -> bool {
        self.files.open.get(&descriptor).is_some_and(|it| !it.has(O_PATH))
    }

    /// `F_GETFL`, but `EBADF` for `O_PATH`.
    pub fn status_flags(&mut self, descriptor: i32) -> Answer {
        let real = status_flags(descriptor)?;
        require(real & O_PATH == 0, EBADF)?;
        Ok(self.file(descriptor).map_or(real, |file| file.flags.get() | real & REAL_FLAGS))
    }

    /// Moves the descriptors of a file of the user's folder to its copy, if there is one or `copies_up` asks for it.
    pub(super) fn follow_copy_up(
        &mut self,
        descriptor: i32,
        file: &Rc<OpenFile>,
        copies_up: bool,
    ) -> Result<(), Stop> {
        let generation = self.files.news.generation;
        if file.layer.get() != Layer::Lower
            || file.has(O_PATH)
            || file.checked.replace(generation) == generation && !copies_up
        {
            return Ok(());
        }
        if let FileOutcome::File { real, layer: Layer::Upper, .. } =
            self.ask_inode(file.inode(), FileAction::Content { copies_up })?
        {
            let (position, flags) =
                (syscall!(lseek, descriptor, 0, SEEK_CUR)?, syscall!(fcntl, descriptor, F_GETFL)?);
            let new = with_spare_descriptors(|| {
                syscall!(openat, AT_FDCWD, &with_zero(&real)[..], flags & REAL_FLAGS)
            })?;
            let _ = syscall!(lseek, new, position, SEEK_SET);
            self.files
                .open
                .iter()
                .filter(|it| Rc::ptr_eq(it.1, file))
                .for_each(|it| _ = replace_real(*it.0, new));
            file.layer.set(Layer::Upper);
            syscall!(close, new)?;
        }
        Ok(())
    }

    /// Takes those calls about any descriptor that differ for a file. `io_call` gets all others.
    pub fn descriptor_call(&mut self, number: u64, arguments @ [a, b, c, ..]: [u64; 6]) -> Answer {
        self.give_up_interrupted_open();
        let (descriptor, command) = (a as i32, u64::from(b as u32));
        let is_about_descriptor = matches!(
            number,
            nr::read | nr::readv | nr::write | nr::fcntl | nr::ioctl | nr::dup | nr::dup2 | nr::dup3
        );
        let file = is_about_descriptor.then(|| self.files.open.get(&descriptor).cloned()).flatten();
        let is_plain = |file: &OpenFile| matches!(file.kind(), S_IFREG | S_IFDIR);
        let answer = match (number, command, file) {
            (nr::dup | nr::dup2 | nr::dup3, _, Some(file))
            | (nr::fcntl, F_DUPFD | F_DUPFD_CLOEXEC, Some(file)) => self
                .io_call(number, arguments)
                .inspect(|copy| drop(self.files.open.insert(*copy as i32, file))),
            (nr::fcntl, F_GETFL, Some(file)) if file.has(O_PATH) => Ok(file.flags.get()),
            (nr::fcntl, F_GETFL, Some(file)) if is_plain(&file) => self.status_flags(descriptor),
            (nr::fcntl, F_SETFL, Some(file)) if is_plain(&file) => {
                const OWN: u64 = O_DIRECT | O_NOATIME;
                syscall!(fcntl, descriptor, F_SETFL, c & REAL_FLAGS)
                    .inspect(|_| file.flags.set(file.flags.get() & !OWN | c & OWN))
            }
            (nr::read, _, Some(file)) if file.origin == Origin::Inotify => {
                self.read_events(descriptor, &Transfer::of(b, c)?)
            }
            (nr::readv, _, Some(file)) if file.origin == Origin::Inotify => {
                self.read_events(descriptor, &Transfer::of_list(b, c)?)
            }
            (nr::write, _, Some(file)) if file.origin == Origin::Inotify => Err(EBADF),
            (nr::ioctl, FIONREAD, Some(file)) if file.origin == Origin::Inotify => {
                let queued = self.ask_files(FileRequest::QueuedEvents { description: file.description })?;
                UserPtr::new(c).write(queued.number() as i32).and(Ok(0))
            }

            _ => self.io_call(number, arguments),
        };
        self.report_closed();
        answer
    }

    pub(super) fn report_closed(&mut self) {
        core::mem::take(&mut self.files.closed).into_iter().for_each(|request| self.tell_files(request));
    }
}
