//! `open`, and the real descriptor that stands for each type of file.

use alloc::{format, string::String, vec::Vec};

use super::{
    paths::{Reached, Target, Unchanged, real_link},
    require,
    status::Stat,
    table::{Origin, REAL_FLAGS, Validity, replace_real},
};
use crate::{
    abi::{errno::*, files::*, nr},
    line::{FileAction, FileOutcome, FileRequest, FileStatus, Layer, PathAt, devices},
    program::{
        Process,
        io::descriptors::{Kind, line},
        kernel::{Answer, syscall, with_zero},
        process::procfs::ProcEntry,
        user::UserPtr,
    },
};

fn open_real(path: &[u8], flags: u64) -> Answer {
    syscall!(openat, AT_FDCWD, path, flags & (O_ACCMODE | O_CLOEXEC | O_PATH | REAL_FLAGS))
}

/// A descriptor for a file without real content. It only has a position, and a name by which its receiver knows it.
fn placeholder(inode: u64, flags: u64) -> Answer {
    if flags & O_PATH != 0 {
        return open_real(b"/dev/null\0", flags);
    }
    let name = format!("inode {inode}\0");
    let descriptor =
        syscall!(memfd_create, name.as_bytes(), if flags & O_CLOEXEC == 0 { 0 } else { MFD_CLOEXEC })?;
    syscall!(fcntl, descriptor, F_SETFL, flags & REAL_FLAGS).and(Ok(descriptor))
}

/// Opens a real FIFO without waiting. A writer is its own reader for a moment.
fn open_fifo(path: &[u8], flags: u64) -> Answer {
    let only_writes = flags & O_ACCMODE == O_WRONLY;
    let descriptor =
        open_real(path, O_NONBLOCK | if only_writes { flags & !O_ACCMODE | O_RDWR } else { flags })?;
    if only_writes {
        let writer =
            open_real(path, O_WRONLY | O_NONBLOCK).inspect_err(|_| _ = syscall!(close, descriptor))?;
        replace_real(descriptor as i32, writer).and(syscall!(close, writer))?;
    }
    syscall!(fcntl, descriptor, F_SETFL, flags & REAL_FLAGS).and(Ok(descriptor))
}

impl Process {
    pub(super) fn open(&mut self, directory: u64, path: u64, flags: u64, mode: u64) -> Answer {
        let thread = self.thread().id;
        if let Some(descriptor) = self.files.opening.remove(&thread) {
            return self.wait_for_peer(descriptor);
        }
        let flags = match flags & O_PATH {
            0 => flags & (2 * __O_TMPFILE - 1) | O_LARGEFILE,
            _ => flags & (O_PATH | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC),
        };
        let has = |all: u64| flags & all == all;
        require(
            !has(O_CREAT | O_DIRECTORY)
                && (!has(__O_TMPFILE) || has(O_TMPFILE) && flags & O_ACCMODE != O_RDONLY),
            EINVAL,
        )?;
        let target = self.target(
            directory,
            path,
            if has(O_NOFOLLOW) || has(O_CREAT | O_EXCL) { AT_SYMLINK_NOFOLLOW } else { 0 },
        )?;
        // Linux takes the descriptor before it changes the file.
        if flags & (O_CREAT | O_TRUNC) != 0 {
            syscall!(close, syscall!(dup, line())?)?;
        }
        let description = self.new_description();
        if flags & (O_ACCMODE | O_CREAT | O_TRUNC | O_PATH) == O_RDONLY
            && let Some(it) = self.unchanged(&target)?
        {
            return self.open_unchanged(it, description, flags);
        }
        match self.reach(
            target,
            &FileAction::Open { description, flags, mode: mode as u32 & 0o7777 & !self.files.umask },
        )? {
            Reached::Done(FileOutcome::File { status, real, layer, has_changed }) => {
                let opened = self.open_content(&status, &with_zero(&real), flags);
                let descriptor =
                    opened.inspect_err(|_| self.tell_files(FileRequest::Closed { description }))?;
                self.add_file(descriptor as i32, description, Origin::Inode, flags, layer, status);
                if has_changed {
                    self.pause_after_change();
                }
                let waits = status.kind() == S_IFIFO && flags & (O_NONBLOCK | O_PATH) == 0;
                if waits { self.wait_for_peer(descriptor as i32) } else { Ok(descriptor) }
            }
            Reached::Done(_) => Err(EIO),
            _ if has(O_CREAT | O_EXCL) => Err(EEXIST),
            Reached::MadeUp(path, entry) => self.open_made_up(path, &entry, flags),
            Reached::Anonymous(descriptor) => self.open_again(descriptor, flags),
        }
    }

    fn open_unchanged(
        &mut self,
        Unchanged { directory, name, real, status }: Unchanged,
        description: u64,
        flags: u64,
    ) -> Answer {
        require(flags & O_DIRECTORY == 0 || status.kind() == S_IFDIR, ENOTDIR)?;
        require(self.credentials.may_access(&status, R_OK), EACCES)?;
        let descriptor = self.open_content(&status, &real, flags)?;
        let layer = match (directory.is_writable, status.kind()) {
            (false, _) => Layer::ReadOnly,
            (true, S_IFREG) => Layer::Lower,
            (true, _) => Layer::Upper,
        };
        let file = self.add_file(descriptor as i32, description, Origin::Inode, flags, layer, status);
        file.path.get_or_init(|| [&directory.seen[..], &name].join(&b'/'));
        file.validity.set(Validity::Generation(self.files.news.generation));
        self.tell_files(FileRequest::Opened { description, directory: directory.inode, name });
        Ok(descriptor)
    }

    fn open_content(&mut self, status: &FileStatus, real: &[u8], flags: u64) -> Answer {
        let (descriptor, kind) = match (status.kind(), status.rdev) {
            (kind, _) if kind == S_IFDIR || flags & O_PATH != 0 => {
                (placeholder(status.inode, flags), Kind::Plain)
            }
            (S_IFREG, _) => (open_real(real, flags), Kind::Plain),
            (S_IFIFO, _) => (open_fifo(real, flags), Kind::Pipe),
            (_, devices::NULL) => (open_real(b"/dev/null\0", flags), Kind::Plain),
            (_, devices::ZERO | devices::FULL) => (open_real(b"/dev/zero\0", flags), Kind::Plain),
            (_, devices::RANDOM | devices::URANDOM) => (open_real(b"/dev/zero\0", flags), Kind::Random),
            (_, devices::ASSERTIONS) => (open_real(b"/dev/null\0", flags), Kind::Assertions),
            (_, devices::PTMX) => return Err(self.refuse("/dev/ptmx", ENODEV)),
            _ => return Err(ENXIO),
        };
        Ok(self.add_descriptor(descriptor?, kind))
    }

    pub(super) fn add_descriptor(&mut self, descriptor: u64, kind: Kind) -> u64 {
        self.descriptors.set(descriptor, kind);
        self.descriptors.share(descriptor);
        descriptor
    }

    fn wait_for_peer(&mut self, descriptor: i32) -> Answer {
        let (thread, description) = (self.thread().id, self.file(descriptor).ok_or(EBADF)?.description);
        let met = self.wait_if_refused(FileRequest::AwaitsPeer { description });
        met.inspect_err(|_| _ = self.files.opening.insert(thread, descriptor)).and(Ok(descriptor as u64))
    }

    /// Closes the FIFOs for which no thread waits any more.
    pub(super) fn give_up_interrupted_open(&mut self) {
        for (id, descriptor) in self.files.opening.clone() {
            let thread = self
                .threads
                .iter()
                .find(|it| it.id == id && it.call.as_ref().is_some_and(|it| it.is_repeated));
            if !thread.is_some_and(|it| matches!(it.context.call().0, nr::open | nr::openat | nr::creat)) {
                self.files.opening.remove(&id);
                let _ = self.close(descriptor);
                self.report_closed();
            }
        }
    }

    fn open_made_up(&mut self, path: Vec<u8>, entry: &ProcEntry, flags: u64) -> Answer {
        let (status, writes) = (self.owned_status(&path, entry), flags & O_ACCMODE != O_RDONLY);
        match status.kind() {
            S_IFDIR if writes => return Err(EISDIR),
            S_IFDIR => {}
            _ if flags & O_DIRECTORY != 0 => return Err(ENOTDIR),
            S_IFLNK if flags & O_PATH == 0 => return Err(ELOOP),
            _ if self.writable_proc_file(&path).is_some() => {}
            // Only root may write the others on Linux.
            _ if writes && status.owner != 0 => {
                let name =
                    String::from_utf8_lossy(path.rsplit(|byte| *byte == b'/').next().unwrap_or_default());
                return Err(self.refuse(&format!("a write to /proc/self/{name}"), EACCES));
            }
            _ => require(!writes, EACCES)?,
        }
        let descriptor = placeholder(0, flags)?;
        if let ProcEntry::File(bytes) = entry {
            let _ = syscall!(pwrite64, descriptor, &bytes[..], bytes.len(), 0);
        }
        self.add_file(descriptor as i32, 0, Origin::MadeUp(path), flags, Layer::ReadOnly, status);
        Ok(self.add_descriptor(descriptor, Kind::Plain))
    }

    /// Opens `/proc/self/fd/N` of a descriptor without a path.
    fn open_again(&mut self, descriptor: i32, flags: u64) -> Answer {
        require(flags & O_DIRECTORY == 0, ENOTDIR)?;
        let (link, real) = (real_link(descriptor), Stat::of_real(descriptor)?);
        let new = match real.st_mode & S_IFMT {
            S_IFREG if !real.is_unnamed_file() => return Err(EACCES),
            S_IFIFO => open_fifo(&link, flags & !O_PATH)?,
            S_IFREG | S_IFCHR => syscall!(
                openat,
                AT_FDCWD,
                &link[..],
                flags & (O_ACCMODE | O_CLOEXEC | O_TRUNC | REAL_FLAGS) | O_NOCTTY
            )?,
            _ => return Err(ENXIO),
        };
        Ok(self.add_descriptor(new, self.descriptors.kind(descriptor)))
    }

    pub(super) fn memfd_create(&mut self, name: UserPtr, flags: u64) -> Answer {
        // The machine has no huge pages.
        let flags = super::only(MFD_CLOEXEC | MFD_ALLOW_SEALING, flags)?;
        let descriptor = syscall!(memfd_create, name, flags)? as i32;
        self.add_descriptor(descriptor as u64, Kind::Plain);
        let status = self.anonymous_status(descriptor)?;
        self.add_file(descriptor, 0, Origin::Memfd, O_RDWR | O_LARGEFILE, Layer::ReadOnly, status);
        Ok(descriptor as u64)
    }

    /// A real descriptor, which the caller closes, the file's path without symlinks, and its status.
    /// `flags` are those of `execveat`.
    pub fn open_executable_at(
        &mut self,
        directory: i32,
        path: &[u8],
        flags: u64,
    ) -> Result<(i32, Vec<u8>, FileStatus), Stop> {
        let target = self.target_at(directory, path.into(), flags)?;
        let (real, found, status) = match self.reach(target, &FileAction::Execute)? {
            Reached::Done(FileOutcome::File { status, real, .. }) => {
                (with_zero(&real), Target::Path(PathAt::inode(status.inode)), status)
            }
            Reached::Anonymous(it) if Stat::of_real(it)?.st_mode & S_IFMT == S_IFREG => {
                (real_link(it), Target::Descriptor(it), FileStatus::default())
            }
            _ => return Err(EACCES),
        };
        let path = self.path_of(found)?;
        Ok((open_real(&real, O_RDONLY)? as i32, path, status))
    }
}
