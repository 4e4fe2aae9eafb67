//! What the other parts of the loader use of files. Files add their own hooks to `dup`, `close`, `fcntl` and `fork`.

#![allow(dead_code)]

use alloc::vec::Vec;

use super::paths::{HERE, path_of};
use crate::abi::files::*;
use crate::line::{Change, FileMessage};
use crate::program::{Process, io::transfer::Transfer, kernel::*};

impl Process {
    /// The target of `/proc/self/fd/N`.
    pub fn descriptor_path(&mut self, descriptor: i32) -> Result<Vec<u8>, Stop> {
        Ok(self.seen_of(&path_of(descriptor as u64)?))
    }

    pub fn working_directory(&mut self) -> Result<Vec<u8>, Stop> {
        Ok(self.files.directory.clone())
    }

    pub fn file_mode_mask(&self) -> u32 {
        0o22
    }

    /// A real descriptor, which the caller closes, and the file's path without symlinks. `flags` are those of `execveat`.
    pub fn open_executable_at(
        &mut self,
        directory: i32,
        path: &[u8],
        _flags: u64,
    ) -> Result<(i32, Vec<u8>), Stop> {
        let path = self.real_path(&self.seen_path(directory as u64, path)?);
        syscall!(faccessat, AT_FDCWD, &with_zero(&path)[..], X_OK)?;
        let file = syscall!(openat, AT_FDCWD, &with_zero(&path)[..], O_NONBLOCK)? as i32;
        self.line.tell(FileMessage::Read { path });
        Ok((file, self.descriptor_path(file)?))
    }

    /// Creates the file of a Unix socket, or fails with `EADDRINUSE`. Returns its inode number, which is unique in the
    /// run. No real socket is bound to it.
    pub fn create_socket_file(&mut self, path: &[u8]) -> Answer {
        let real = self.real_path(&self.seen_path(HERE, path)?);
        self.change(Change::Create, &real).map_err(|it| if it == EEXIST { EADDRINUSE } else { it })?;
        syscall!(mknodat, AT_FDCWD, &with_zero(&real)[..], S_IFSOCK | 0o777, 0)?;
        self.find_socket_file(path)
    }

    /// The inode number of a Unix socket's file. Another type of file gives `ECONNREFUSED`.
    pub fn find_socket_file(&mut self, path: &[u8]) -> Answer {
        let real = self.real_path(&self.seen_path(HERE, path)?);
        let file = syscall!(openat, AT_FDCWD, &with_zero(&real)[..], O_PATH)? as i32;
        let (it, _) = (status(file)?, syscall!(close, file));
        if it.mode & S_IFMT == S_IFSOCK { Ok(it.inode) } else { Err(ECONNREFUSED) }
    }

    /// Reads from a descriptor of `Kind::Plain` or `Kind::Written`, at `offset` or at its position.
    pub fn read_file(&mut self, descriptor: i32, it: &Transfer, offset: Option<u64>) -> Answer {
        syscall!(preadv2, descriptor, &it.parts[..], it.parts.len(), offset.unwrap_or(u64::MAX), 0, 0)
    }

    /// `write_file` for bytes of the loader. It may wait before it writes, but never afterwards.
    pub fn write_file_bytes(&mut self, descriptor: i32, bytes: &[u8], offset: Option<u64>) -> Answer {
        match offset {
            Some(offset) => syscall!(pwrite64, descriptor, bytes, bytes.len(), offset),
            None => syscall!(write, descriptor, bytes, bytes.len()),
        }
    }
}
