//! What the disk has of a file whose newer data is only in the page cache.

use std::{
    collections::{BTreeMap, BTreeSet},
    fs::File,
    io,
    ops::Range,
    os::unix::fs::FileExt,
};

use trial_loader::line::{BLOCK, FileStatus, FileTime, hash_name};

use super::{
    inode::{Inode, blocks_of},
    ranges::Ranges,
    upper::extents,
};

/// A disk writes this many bytes or none of them.
const SECTOR: usize = 512;
/// The ends of so many appends are kept.
const MOST_SIZES: usize = 64;
type Block = [u8; BLOCK as usize];
const ZEROS: Block = [0; BLOCK as usize];

pub struct Dirty {
    /// When the file first changed, on the writer's clock.
    pub since: u64,
    /// The size on the disk.
    pub size: u64,
    mtime: FileTime,
    /// Sizes that the file has had since.
    sizes: Vec<u64>,
    /// The blocks that may differ from the disk.
    changed: Ranges,
    /// What the disk has of those, unless it is zeros. Each block is saved once, however often it is written.
    saved: BTreeMap<u64, Box<Block>>,
}

fn read_block(file: &File, block: u64) -> io::Result<Block> {
    let mut bytes = ZEROS;
    file.read_at(&mut bytes, block * BLOCK).map(|_| bytes)
}

fn blocks_with_data(file: &File, blocks: Range<u64>) -> impl Iterator<Item = u64> {
    extents(file, blocks.start * BLOCK..blocks.end * BLOCK)
        .flat_map(|it| blocks_of(it.start, it.end - it.start))
}

impl Dirty {
    pub fn new(status: &FileStatus, since: u64) -> Dirty {
        Dirty {
            since,
            size: status.size,
            mtime: status.mtime,
            sizes: Vec::new(),
            changed: Ranges::default(),
            saved: BTreeMap::new(),
        }
    }

    pub fn saved_blocks(&self) -> usize {
        self.saved.len()
    }

    pub fn grows_to(&mut self, size: u64) {
        if size > self.sizes.last().copied().unwrap_or(self.size) {
            if self.sizes.len() == MOST_SIZES {
                self.sizes = self.sizes.iter().copied().step_by(2).collect();
            }
            self.sizes.push(size);
        }
    }

    /// Those of `blocks` that are on the disk, and not saved.
    pub fn unsaved(&self, blocks: Range<u64>) -> Vec<Range<u64>> {
        self.changed.gaps(blocks.start..blocks.end.min(self.size.div_ceil(BLOCK))).collect()
    }

    /// Saves blocks before they change. Returns false if it would hold more than `most`.
    pub fn save(&mut self, file: &File, blocks: Range<u64>, most: usize) -> io::Result<bool> {
        for gap in self.unsaved(blocks) {
            for block in blocks_with_data(file, gap.clone()) {
                let bytes = read_block(file, block)?;
                self.saved.extend((bytes != ZEROS).then(|| (block, Box::new(bytes))));
                if self.saved.len() > most {
                    return Ok(false);
                }
            }
            self.changed.insert(gap);
        }
        Ok(true)
    }

    /// These blocks are on the disk now. The file has `size` bytes.
    pub fn clean(&mut self, blocks: Range<u64>, size: u64) {
        self.size = self.size.max(size.min(blocks.end.saturating_mul(BLOCK)));
        self.sizes.retain(|it| *it > self.size);
        self.saved.retain(|block, _| !blocks.contains(block));
        self.changed.remove(blocks);
    }

    /// None of the newer data has reached the disk.
    pub fn lose_all(&self, file: &File, inode: &mut Inode) -> io::Result<()> {
        inode.status.mtime = self.mtime;
        self.restore(file, inode, self.size, |_| true)
    }

    /// The seed decides what has reached the disk. With `data=ordered`, appended data is there before the size is.
    /// Overwritten sectors arrive in any order.
    pub fn lose_some(&self, file: &File, inode: &mut Inode, seed: u64) -> io::Result<()> {
        let draw = |what: &[u8], below: u64| hash_name(seed, what) % below;
        let appended = inode.status.size.saturating_sub(self.size);
        let size = match self.sizes.get(draw(b"append", 2 * self.sizes.len() as u64 + 1) as usize) {
            Some(size) => *size,
            None => self.size.max((self.size + draw(b"size", appended + 1)) / BLOCK * BLOCK),
        };
        let unit = if draw(b"unit", 2) == 0 { SECTOR as u64 } else { BLOCK };
        // The last block is written before the size grows.
        let kept_from = if size > self.size { self.size / BLOCK * BLOCK } else { u64::MAX };
        match draw(b"share", 5) {
            0 | 1 => self.lose_all(file, inode),
            2 => Ok(()),
            _ => self
                .restore(file, inode, size, |at| at < kept_from && draw(&(at / unit).to_le_bytes(), 2) == 0),
        }
    }

    fn restore(
        &self,
        file: &File,
        inode: &mut Inode,
        size: u64,
        is_lost: impl Fn(u64) -> bool,
    ) -> io::Result<()> {
        let present = self.changed.within(0..u64::MAX).flat_map(|it| blocks_with_data(file, it));
        for block in present.chain(self.saved.keys().copied()).collect::<BTreeSet<u64>>() {
            let (old, new) = (self.saved.get(&block).map_or(&ZEROS, |it| it), read_block(file, block)?);
            let mut mixed = new;
            for at in (0..mixed.len()).step_by(SECTOR).filter(|at| is_lost(block * BLOCK + *at as u64)) {
                mixed[at..at + SECTOR].copy_from_slice(&old[at..at + SECTOR]);
            }
            if mixed != new {
                file.write_all_at(&mixed, block * BLOCK)?;
                inode.fill(block..block + 1);
            }
        }
        inode.resize(size);
        file.set_len(size)
    }
}
