//! `flock` and record locks. No lock is ever taken on a file of the real machine.

use alloc::vec::Vec;

use super::{
    require,
    table::{Origin, may_read, may_write},
};
use crate::{
    abi::{errno::*, files::*},
    line::{FileRequest, Layer},
    program::{
        Process,
        kernel::{Answer, syscall},
        user::UserPtr,
    },
};

pod! {
    pub struct Flock {
        l_type: i16,
        l_whence: i16,
        padding: u32,
        l_start: i64,
        l_len: i64,
        l_pid: i32,
        end_padding: u32,
    }
}

impl Process {
    /// `flock`.
    pub(super) fn lock_file(&mut self, descriptor: i32, operation: u64) -> Answer {
        require(matches!(operation & !LOCK_NB, LOCK_SH | LOCK_EX | LOCK_UN), EINVAL)?;
        self.status_flags(descriptor)?;
        // Harmless: a file without a path is shared through one description, whose locks never conflict.
        let Some(file) = self.file(descriptor).filter(|it| it.origin == Origin::Inode) else { return Ok(0) };
        let request = FileRequest::Flock { description: file.description, operation };
        if operation & LOCK_NB == 0 {
            self.wait_if_refused(request)
        } else {
            self.ask_files(request).and(Ok(0))
        }
    }

    /// The commands of `fcntl` for locks, leases, seals and hints.
    pub fn file_fcntl(&mut self, descriptor: i32, command: u64, value: u64) -> Answer {
        if !self.is_open_file(descriptor) {
            self.status_flags(descriptor)?;
        }
        match command {
            F_GETLK..=F_SETLKW | F_OFD_GETLK..=F_OFD_SETLKW => {
                self.lock_record(descriptor, command, value.into())
            }
            F_ADD_SEALS | F_GET_SEALS
                if self.file(descriptor).is_some_and(|it| it.origin == Origin::Memfd) =>
            {
                syscall!(fcntl, descriptor, command, value as u32)
            }
            F_GETLEASE => Ok(F_UNLCK as u64),
            F_SETLEASE => Err(self.refuse("fcntl F_SETLEASE", EINVAL)),
            // Harmless: no event is asked for.
            F_NOTIFY if value as u32 & !DN_MULTISHOT == 0 => Ok(0),
            F_NOTIFY => Err(self.refuse("fcntl F_NOTIFY", EINVAL)),
            // Harmless: the hint only places data on a flash disk.
            F_SET_RW_HINT => UserPtr::<u64>::new(value).read().and(Ok(0)),
            F_GET_RW_HINT => Err(self.refuse("fcntl F_GET_RW_HINT", EINVAL)),
            _ => Err(EINVAL),
        }
    }

    /// The lock commands of `fcntl`. The real kernel keeps the locks, on the run's own copy of the file.
    fn lock_record(&mut self, descriptor: i32, command: u64, at: UserPtr<Flock>) -> Answer {
        let file = self.file(descriptor);
        file.iter().try_for_each(|file| self.follow_copy_up(descriptor, file, true))?;
        let Some(inode) = file.filter(|it| it.is_upper() || it.origin == Origin::Memfd).map(|it| it.inode())
        else {
            return self.lock_record_without_rival(descriptor, command, at);
        };
        // Moving a descriptor to the copy closes one. Later that would release the locks.
        let lower =
            self.files.open.iter().filter(|it| it.1.layer.get() == Layer::Lower && it.1.inode() == inode);
        for (other, file) in lower.map(|it| (*it.0, it.1.clone())).collect::<Vec<_>>() {
            self.follow_copy_up(other, &file, false)?;
        }
        let (get, set) = if command >= F_OFD_GETLK { (F_OFD_GETLK, F_OFD_SETLK) } else { (F_GETLK, F_SETLK) };
        let mut lock = at.read()?;
        if command == get {
            syscall!(fcntl, descriptor, get, &mut lock)?;
            if lock.l_type != F_UNLCK && lock.l_pid > 0 {
                lock.l_pid = self.ask_files(FileRequest::Holder { real_id: lock.l_pid })?.number() as i32;
            }
            return at.write(lock).and(Ok(0));
        }
        match syscall!(fcntl, descriptor, set, &lock) {
            Err(EAGAIN) if command != set => {
                syscall!(fcntl, descriptor, get, &mut lock)?;
                // Linux looks for no deadlock among the locks of descriptions.
                self.wait_if_refused(FileRequest::AwaitsLock {
                    inode,
                    real_id: if command == F_SETLKW { lock.l_pid } else { 0 },
                })
            }
            locked => locked.inspect(|_| self.tell_files(FileRequest::LocksChanged { inode })),
        }
    }

    /// Harmless: a directory and a read-only file can only have read locks. Loggers lock a device or a pipe around one
    /// write, which no other process can interrupt here.
    fn lock_record_without_rival(&mut self, descriptor: i32, command: u64, at: UserPtr<Flock>) -> Answer {
        let (flags, lock) = (self.status_flags(descriptor)?, at.read()?);
        match lock.l_type {
            F_RDLCK | F_WRLCK if matches!(command, F_GETLK | F_OFD_GETLK) => {
                at.write(Flock { l_type: F_UNLCK, ..lock })
            }
            F_RDLCK => require(may_read(flags), EBADF),
            F_WRLCK => require(may_write(flags), EBADF),
            other => require(other == F_UNLCK, EINVAL),
        }?;
        Ok(0)
    }
}
