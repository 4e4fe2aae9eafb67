//! The size and the blocks of a regular file, and the faults of the disk below it.

use std::{fs::File, io, ops::Range, os::unix::fs::FileExt, path::Path};

use rustix::fs::{FallocateFlags, fallocate};
use trial_loader::{
    abi::{errno::*, files::*, process::CAP_FSETID},
    line::{BLOCK, DiskOperation, LARGEST_FILE},
};

use super::{
    FileSystem, Result, attributes::drop_privileges, errno, inode::blocks_of, require, upper::extents,
};
use crate::{Disk, DiskFault, Report};

/// Every disk has 32 GiB free, unless a fault fills it.
const FREE_BLOCKS: u64 = 1 << 23;

/// Not every real file system can punch holes.
pub fn zero(file: &File, bytes: Range<u64>) -> io::Result<()> {
    let punch = FallocateFlags::PUNCH_HOLE | FallocateFlags::KEEP_SIZE;
    fallocate(file, punch, bytes.start, bytes.end - bytes.start).or_else(|_| {
        let mut parts = extents(file, bytes)
            .flat_map(|it| it.clone().step_by(BLOCK as usize).map(move |at| (at, it.end - at)));
        parts.try_for_each(|(at, left)| {
            file.write_all_at(&[0; BLOCK as usize][..left.min(BLOCK) as usize], at)
        })
    })
}

impl FileSystem {
    fn has_fault(&self, inode: u64, disk: &Disk, fault: DiskFault) -> bool {
        disk.has(|it| it == fault)
            && self.mirrored(inode).is_some_and(|path| disk.of(&path).any(|it| it == fault))
    }

    pub(super) fn is_full(&self, inode: u64, disk: &Disk) -> bool {
        self.has_fault(inode, disk, DiskFault::Full)
    }

    pub(super) fn free_blocks(&self, inode: u64, disk: &Disk) -> u64 {
        if self.is_full(inode, disk) { 0 } else { FREE_BLOCKS }
    }

    /// How much longer an operation takes, or its error. `drawn` is a random number.
    pub fn use_disk(&self, inode: u64, operation: DiskOperation, disk: &Disk, drawn: u64) -> Result<u64> {
        let path = if inode == 0 { Some("/".into()) } else { self.mirrored(self.known(inode)?) };
        if let DiskOperation::Write { offset, length } = operation
            && self.is_full(self.known(inode)?, disk)
        {
            // A write that stays within the file's own blocks needs no room. The rest of its last block counts as used.
            let (it, blocks) = (self.inode(inode), blocks_of(offset, length));
            let is_reserved = it.allocated.within(it.status.size.div_ceil(BLOCK)..u64::MAX).next().is_some();
            let fits = is_reserved || offset.saturating_add(length) <= it.status.size;
            require(fits && it.allocated.gaps(blocks).next().is_none(), ENOSPC)?;
        }
        path.map_or(Ok(0), |path| disk.access(&path, operation, drawn).ok_or(EIO))
    }

    fn content_changed(&mut self, inode: u64) {
        self.modify(inode);
        if !self.credentials.can(CAP_FSETID) {
            drop_privileges(&mut self.inode_mut(inode).status);
        }
        self.notify(inode, IN_MODIFY);
    }

    pub(super) fn wrote(&mut self, inode: u64, offset: u64, length: u64) {
        self.note_write(inode, offset + length);
        let it = self.inode_mut(inode);
        it.fill(blocks_of(offset, length));
        it.status.size = it.status.size.max(offset + length);
        self.content_changed(inode);
    }

    /// Writes to memory cannot be seen, so all mapped blocks count as written.
    pub(super) fn mapped(&mut self, inode: u64, offset: u64, length: u64) -> Result<()> {
        let it = self.inode_mut(inode);
        it.fill(blocks_of(offset, length.min(it.status.size.saturating_sub(offset))));
        it.mapped.insert(blocks_of(offset, length));
        self.modify(inode);
        // A trunk knows changed files by their mtime, and tmpfs sets none for a write to a mapping.
        self.open_stored(inode)?.set_modified(std::time::SystemTime::now()).map_err(errno)?;
        self.note_mapping(inode)
    }

    pub(super) fn truncate(&mut self, inode: u64, length: u64, is_open: bool) -> Result<()> {
        require(!self.inode(inode).is_directory(), EISDIR)?;
        require(self.inode(inode).is_regular(), EINVAL)?;
        if !is_open {
            self.check_mount(inode, b"")?;
            self.check(inode, W_OK)?;
        }
        require(length <= LARGEST_FILE, EFBIG)?;
        self.reshape(inode, length..u64::MAX, length)?;
        self.inode_mut(inode).resize(length);
        self.inode_mut(inode).flushes_at_close |= length == 0;
        Ok(())
    }

    /// Zeros the bytes `lost`, and sets the size.
    fn reshape(&mut self, inode: u64, lost: Range<u64>, size: u64) -> Result<()> {
        self.copy_up(inode)?;
        let (file, before) = (self.open_stored(inode)?, self.inode(inode).status.size);
        let lost = lost.start..lost.end.min(before);
        if size != before || !lost.is_empty() {
            self.before_reshape(inode, &file, lost.clone())?;
            file.set_len(size).map_err(errno)?;
            if lost.start < lost.end.min(size) {
                zero(&file, lost).map_err(errno)?;
            }
            let it = self.inode_mut(inode);
            it.status.size = size;
            let grown: Vec<_> = it.mapped.within(before.div_ceil(BLOCK)..size.div_ceil(BLOCK)).collect();
            grown.into_iter().for_each(|blocks| it.fill(blocks));
            self.save_if_mapped(inode)?;
        }
        self.content_changed(inode);
        Ok(())
    }

    /// `fallocate`. The real file stays sparse.
    pub(super) fn allocate(
        &mut self,
        inode: u64,
        mode: u64,
        offset: u64,
        length: u64,
        disk: &Disk,
    ) -> Result<()> {
        let end = offset.checked_add(length).filter(|end| *end <= LARGEST_FILE).ok_or(EFBIG)?;
        let (it, punches) = (self.inode(inode), mode & FALLOC_FL_PUNCH_HOLE != 0);
        let needed: u64 = it.allocated.gaps(blocks_of(offset, length)).map(|it| it.end - it.start).sum();
        require(punches || needed <= self.free_blocks(inode, disk), ENOSPC)?;
        let size = if mode & FALLOC_FL_KEEP_SIZE == 0 { it.status.size.max(end) } else { it.status.size };
        let lost = if mode & !FALLOC_FL_KEEP_SIZE == 0 { 0..0 } else { offset..end };
        self.reshape(inode, lost.clone(), size)?;
        let it = self.inode_mut(inode);
        it.punch(lost.start.div_ceil(BLOCK)..lost.end / BLOCK);
        if !punches {
            it.allocated.insert(blocks_of(offset, length));
        }
        Ok(())
    }

    pub(super) fn seek(&self, inode: u64, offset: u64, whence: u64) -> Result<u64> {
        let it = self.inode(inode);
        require(offset < it.status.size, ENXIO)?;
        let (blocks, start) =
            (blocks_of(offset, it.status.size - offset), |it: Range<u64>| offset.max(it.start * BLOCK));
        match whence {
            SEEK_DATA => it.written.within(blocks).next().map(start).ok_or(ENXIO),
            _ => Ok(it.written.gaps(blocks).next().map_or(it.status.size, start)),
        }
    }

    /// Inode 0 stands for all files.
    pub(super) fn synced(&mut self, inode: u64, blocks: Range<u64>, disk: &Disk) -> Result<()> {
        if inode == 0 {
            if !disk.has(|it| it == DiskFault::Lying) {
                self.write_back_all();
            }
            return Ok(());
        }
        self.reports.push(Report::Synced(self.shown(self.known(inode)?, b"")));
        if self.has_fault(inode, disk, DiskFault::Lying) { Ok(()) } else { self.sync_blocks(inode, blocks) }
    }

    /// The files that are mapped for sharing in `memory`, each with its blocks. `maps` is the real `/proc/PID/maps`.
    fn mappings(&self, maps: &str, memory: Range<u64>) -> Vec<(u64, Range<u64>)> {
        let number = |text| u64::from_str_radix(text, 16).ok();
        let mapping = |line| {
            let mut fields = str::splitn(line, 6, ' ');
            let (start, end) = fields.next()?.split_once('-')?;
            fields.next().filter(|it| it.ends_with('s'))?;
            let (start, end, offset) = (number(start)?, number(end)?, number(fields.next()?)?);
            let part = Some(start.max(memory.start)..end.min(memory.end)).filter(|it| !it.is_empty())?;
            let inode = self.inode_stored_at(Path::new(fields.last()?.trim_start()))?;
            Some((inode, blocks_of(offset + part.start - start, part.end - part.start)))
        };
        maps.lines().filter_map(mapping).collect()
    }

    /// `msync`.
    pub fn sync_memory(&mut self, maps: &str, memory: Range<u64>, disk: &Disk, drawn: u64) -> Result<()> {
        self.mappings(maps, memory).into_iter().try_for_each(|(inode, blocks)| {
            self.use_disk(inode, DiskOperation::Sync, disk, drawn)?;
            self.synced(inode, blocks, disk)
        })
    }
}
