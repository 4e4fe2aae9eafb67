//! Reading, writing, seeking and resizing a file.

use alloc::vec;

use super::{
    only,
    paths::Target,
    require,
    status::Stat,
    table::{OpenFile, Origin, Validity, may_read, may_write},
    unsigned,
};
use crate::{
    abi::{
        errno::*,
        files::*,
        process::{RLIMIT_FSIZE, SIGXFSZ},
    },
    line::{DiskOperation, FileAction, FileRequest, LARGEST_FILE, Layer, devices},
    program::{
        Process,
        io::{
            descriptors::Kind,
            transfer::{MAX_RW_COUNT, Transfer},
        },
        kernel::{Answer, syscall},
        process::procfs::ProcEntry,
        user::UserPtr,
    },
};

/// The offset that stands for the file's position.
const AT_POSITION: u64 = u64::MAX;

/// How many nanoseconds a read from a faulty disk takes.
const READ_TIME: u64 = 2_000;

fn position(descriptor: i32, offset: Option<u64>) -> Answer {
    offset.map_or_else(|| syscall!(lseek, descriptor, 0, SEEK_CUR), Ok)
}

/// `O_DIRECT` takes whole sectors.
fn check_alignment(file: &OpenFile, offset: u64, length: u64) -> Result<(), Stop> {
    require(!file.has(O_DIRECT) || (offset | length).is_multiple_of(512), EINVAL)
}

/// Harmless: `RWF_HIPRI` and `RWF_NOWAIT` change nothing, because all data is in the page cache.
fn transfer_flags(flags: u64) -> Answer {
    only(RWF_HIPRI | RWF_DSYNC | RWF_SYNC | RWF_NOWAIT | RWF_APPEND, flags).or(Err(EOPNOTSUPP))
}

impl Process {
    /// Reads from a descriptor of `Kind::Plain`, at `offset` or at its position.
    pub fn read_file(&mut self, descriptor: i32, it: &Transfer, offset: Option<u64>) -> Answer {
        if self.descriptors.kind(descriptor) == Kind::Random {
            /// Linux gives no more at once.
            const MOST: u64 = (1 << 25) - 1;
            let mut bytes = vec![0; it.length().min(MOST) as usize];
            self.entropy.fill(&mut bytes);
            return it.scatter(&bytes);
        }
        let read = |at: u64| syscall!(preadv2, descriptor, &it.parts[..], it.parts.len(), at, 0, 0);
        self.read_with(descriptor, it.length(), offset, read)
    }

    /// `read_file` into bytes of the loader.
    pub fn read_file_bytes(&mut self, descriptor: i32, bytes: &mut [u8], offset: u64) -> Answer {
        let length = bytes.len() as u64;
        self.read_with(descriptor, length, Some(offset), |at| {
            syscall!(pread64, descriptor, bytes, length, at)
        })
    }

    pub(super) fn preadv2(
        &mut self,
        descriptor: i32,
        it: &Transfer,
        offset: Option<u64>,
        flags: u64,
    ) -> Answer {
        transfer_flags(flags).and_then(|_| self.read_file(descriptor, it, offset))
    }

    fn read_with(
        &mut self,
        descriptor: i32,
        length: u64,
        offset: Option<u64>,
        read: impl FnOnce(u64) -> Answer,
    ) -> Answer {
        let at = offset.unwrap_or(AT_POSITION);
        let Some(file) = self.file(descriptor).filter(|it| may_read(it.flags.get())) else { return read(at) };
        require(file.kind() != S_IFDIR, EISDIR)?;
        if let Origin::MadeUp(path) = &file.origin
            && position(descriptor, offset)? == 0
            && let ProcEntry::File(bytes) = self.made_up_entry(path).or(Err(ESRCH))?
        {
            syscall!(ftruncate, descriptor, 0).and(syscall!(
                pwrite64,
                descriptor,
                &bytes[..],
                bytes.len(),
                0
            ))?;
        }
        if file.layer.get() == Layer::ReadOnly {
            return read(at);
        }
        self.follow_copy_up(descriptor, &file, false)?;
        if file.has(O_DIRECT) && position(descriptor, offset)? < Stat::of_real(descriptor)?.st_size {
            check_alignment(&file, position(descriptor, offset)?, length)?;
        }
        if self.files.news.has_read_faults && file.is_upper() {
            // The time decides whether a read fails, so it must pass.
            self.spend(READ_TIME);
            self.ask_files(FileRequest::UsesDisk { inode: file.inode(), operation: DiskOperation::Read })?;
        }
        let (done, status) = (read(at)?, file.status.get());
        if done > 0 {
            // An unchanged file of the folder keeps its access time.
            if file.validity.get() != Validity::Generation(self.files.news.generation) {
                self.files.next_version();
            }
            self.tell_files(FileRequest::Read { inode: status.inode, keeps_atime: file.has(O_NOATIME) });
        }
        Ok(done)
    }

    /// Writes to a descriptor of `Kind::Plain`. It may wait before it writes, but never afterwards.
    pub fn write_file(&mut self, descriptor: i32, it: &Transfer, offset: Option<u64>) -> Answer {
        self.pwritev2(descriptor, it, offset, 0)
    }

    /// `write_file` for bytes of the loader.
    pub fn write_file_bytes(&mut self, descriptor: i32, bytes: &[u8], offset: Option<u64>) -> Answer {
        self.write_with(descriptor, bytes.len() as u64, offset, 0, |length| match offset {
            Some(offset) => syscall!(pwrite64, descriptor, bytes, length, offset),
            None => syscall!(write, descriptor, bytes, length),
        })
    }

    pub(super) fn pwritev2(
        &mut self,
        descriptor: i32,
        it: &Transfer,
        offset: Option<u64>,
        flags: u64,
    ) -> Answer {
        if let Some(file) = self.file(descriptor).filter(|it| may_write(it.flags.get()))
            && let Origin::MadeUp(path) = &file.origin
        {
            return self.write_proc_file(path, it);
        }
        self.write_with(descriptor, it.length(), offset, transfer_flags(flags)?, |length| {
            let parts = it.window(0, length).parts;
            syscall!(
                pwritev2,
                descriptor,
                &parts[..],
                parts.len(),
                offset.unwrap_or(AT_POSITION),
                0,
                flags & RWF_APPEND
            )
        })
    }

    /// `write` gets the number of bytes that it may write.
    fn write_with(
        &mut self,
        descriptor: i32,
        length: u64,
        offset: Option<u64>,
        flags: u64,
        write: impl FnOnce(u64) -> Answer,
    ) -> Answer {
        require(!matches!(self.descriptors.kind(descriptor), Kind::Output | Kind::Assertions), ESPIPE)?;
        let Some(file) = self.file(descriptor).filter(|it| it.kind() != S_IFIFO) else {
            return write(length);
        };
        require(may_write(file.flags.get()), EBADF)?;
        require(file.status.get().rdev != devices::FULL, ENOSPC)?;
        if file.kind() != S_IFREG || length == 0 {
            return write(length);
        }
        let (inode, size) = (file.inode(), || Stat::of_real(descriptor).map(|it| it.st_size));
        let appends = flags & RWF_APPEND != 0 || syscall!(fcntl, descriptor, F_GETFL)? & O_APPEND != 0;
        let offset = if appends { size()? } else { position(descriptor, offset)? };
        self.check_file_size(offset + 1)?;
        let length = length.min(self.limit(RLIMIT_FSIZE).min(LARGEST_FILE) - offset);
        if !file.is_upper() {
            return write(length);
        }
        check_alignment(&file, offset, length)?;
        let syncs = file.has(O_DSYNC) || flags & (RWF_DSYNC | RWF_SYNC) != 0;
        self.wait_for_disk(
            inode,
            &[DiskOperation::Write { offset, length }, DiskOperation::Sync][..1 + usize::from(syncs)],
        )?;
        if self.setup.announces_writes && !appends && offset < size()? {
            self.ask_files(FileRequest::WillWrite { inode, offset, length })?;
        }
        let length = write(length)?;
        self.files.next_version();
        self.tell_files(FileRequest::Wrote { inode, offset, length });
        if syncs {
            self.tell_files(FileRequest::Synced { inode })
        } else {
            self.pause_after_change()
        }
        Ok(length)
    }

    fn check_file_size(&mut self, size: u64) -> Result<(), Stop> {
        require(size <= self.limit(RLIMIT_FSIZE), EFBIG).inspect_err(|_| self.raise(SIGXFSZ))?;
        require(size <= LARGEST_FILE, EFBIG)
    }

    /// The arrays have the source first.
    pub(super) fn copy_file_range(
        &mut self,
        ends: [i32; 2],
        offsets: [UserPtr<u64>; 2],
        length: u64,
        flags: u64,
    ) -> Answer {
        const MOST: u64 = 1 << 20;
        let (from_flags, to_flags) = (self.status_flags(ends[0])?, self.status_flags(ends[1])?);
        let given = [offsets[0].read_optional()?, offsets[1].read_optional()?];
        only(0, flags)?;
        let (from, to) =
            (self.status_of(Target::Descriptor(ends[0]))?, self.status_of(Target::Descriptor(ends[1]))?);
        require(from.kind() != S_IFDIR && to.kind() != S_IFDIR, EISDIR)?;
        require(from.kind() == S_IFREG && to.kind() == S_IFREG, EINVAL)?;
        require(may_read(from_flags) && may_write(to_flags) && to_flags & O_APPEND == 0, EBADF)?;
        require(from.device == to.device, EXDEV)?;
        let starts = [unsigned(position(ends[0], given[0])?)?, unsigned(position(ends[1], given[1])?)?];
        let length = length.min(from.size.saturating_sub(starts[0]));
        require(from.inode != to.inode || starts[0].abs_diff(starts[1]) >= length, EINVAL)?;
        let (mut bytes, mut copied) = (vec![0; length.min(MOST) as usize], 0);
        while let left @ 1.. = length.min(MAX_RW_COUNT) - copied {
            let read =
                self.read_file_bytes(ends[0], &mut bytes[..left.min(MOST) as usize], starts[0] + copied);
            match read.and_then(|read| {
                self.write_file_bytes(ends[1], &bytes[..read as usize], Some(starts[1] + copied))
            }) {
                Ok(written) => {
                    copied += written;
                    if written < MOST {
                        break;
                    }
                }
                Err(stop) if copied == 0 => return Err(stop),
                Err(_) => break,
            }
        }
        for ((end, offset), start) in ends.into_iter().zip(offsets).zip(starts) {
            if offset.is_null() {
                syscall!(lseek, end, start + copied, SEEK_SET).map(drop)
            } else {
                offset.write(start + copied)
            }?;
        }
        Ok(copied)
    }

    pub(super) fn lseek(&mut self, descriptor: i32, offset: u64, whence: u64) -> Answer {
        require(!self.descriptors.kind(descriptor).is_socket(), ESPIPE)?;
        let is_regular = |it: &alloc::rc::Rc<OpenFile>| {
            it.origin == Origin::Inode && it.kind() == S_IFREG && !it.has(O_PATH)
        };
        if let Some(file) = self.file(descriptor).filter(is_regular) {
            self.follow_copy_up(descriptor, &file, false)?;
            require(whence != SEEK_SET || offset <= LARGEST_FILE, EINVAL)?;
            // Where the real file has holes depends on the real file system.
            if let SEEK_DATA | SEEK_HOLE = whence {
                return syscall!(
                    lseek,
                    descriptor,
                    self.ask_inode(file.inode(), FileAction::Seek { offset, whence })?.number(),
                    SEEK_SET
                );
            }
        }
        syscall!(lseek, descriptor, offset, whence)
    }

    pub(super) fn ftruncate(&mut self, descriptor: i32, length: u64) -> Answer {
        require(may_write(self.status_flags(descriptor)?), EINVAL)?;
        self.truncate(Target::Descriptor(descriptor), length, true)
    }

    pub(super) fn truncate(&mut self, target: Target, length: u64, is_open: bool) -> Answer {
        if length > self.limit(RLIMIT_FSIZE) && length > self.status_of(target.clone())?.size {
            self.check_file_size(length)?;
        }
        self.change_file(target, FileAction::Truncate { length, is_open })
    }

    pub(super) fn fallocate(&mut self, descriptor: i32, mode: u64, offset: u64, length: u64) -> Answer {
        let flags = self.status_flags(descriptor)?;
        require(unsigned(offset).and(unsigned(length))? > 0, EINVAL)?;
        match (mode & !FALLOC_FL_KEEP_SIZE, mode & FALLOC_FL_KEEP_SIZE != 0) {
            (0 | FALLOC_FL_ZERO_RANGE, _) | (FALLOC_FL_PUNCH_HOLE, true) => {}
            (FALLOC_FL_COLLAPSE_RANGE, false) => {
                return Err(self.refuse("fallocate FALLOC_FL_COLLAPSE_RANGE", EOPNOTSUPP));
            }
            (FALLOC_FL_INSERT_RANGE, false) => {
                return Err(self.refuse("fallocate FALLOC_FL_INSERT_RANGE", EOPNOTSUPP));
            }
            _ => return Err(EOPNOTSUPP),
        }
        require(may_write(flags), EBADF)?;
        let status = self.status_of(Target::Descriptor(descriptor))?;
        require(status.kind() == S_IFREG, if status.kind() == S_IFIFO { ESPIPE } else { ENODEV })?;
        if mode & FALLOC_FL_KEEP_SIZE == 0 && offset + length > status.size {
            self.check_file_size(offset + length)?;
        }
        self.change_file(Target::Descriptor(descriptor), FileAction::Allocate { mode, offset, length })
    }
}
