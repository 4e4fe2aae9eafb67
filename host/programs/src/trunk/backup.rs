//! The bytes that a trunk restores after each branch. They are in one file, in the directory of the run.

use std::{
    fs::{self, File},
    io,
    ops::Range,
    os::unix::fs::FileExt,
    path::{Path, PathBuf},
};

use super::children::depth;

pub const PAGE: u64 = 4096;
const CHUNK: usize = 1 << 16;
const MOST_BYTES: u64 = 2 << 30;

pub struct Backup {
    /// It is removed with the trunk.
    pub directory: PathBuf,
    /// The directory that has the backups of all trunks of the run.
    pub all: PathBuf,
    /// See [`depth`].
    pub depth: u32,
    file: File,
    size: u64,
}

/// A saved part of a file or of memory.
pub struct Extent {
    range: Range<u64>,
    /// Its place in the backup.
    offset: u64,
}

/// The parts of `whole` between the extents.
pub fn holes(extents: &[Extent], whole: Range<u64>) -> impl Iterator<Item = Range<u64>> {
    let starts = [whole.start].into_iter().chain(extents.iter().map(|it| it.range.end));
    let ends = extents.iter().map(|it| it.range.start).chain([whole.end]);
    starts.zip(ends).map(|(start, end)| start..end).filter(|it| !it.is_empty())
}

impl Backup {
    pub fn new(root: &Path) -> io::Result<Backup> {
        let all = root.join("trunks");
        let directory = all.join(depth().to_string());
        // A trunk that is a branch itself is killed, and removes nothing.
        let _ = fs::remove_dir_all(&directory);
        fs::create_dir_all(&directory)?;
        Ok(Backup {
            file: File::create_new(directory.join("contents"))?,
            directory,
            all,
            depth: depth(),
            size: 0,
        })
    }

    pub fn save(&mut self, from: &File, range: Range<u64>) -> io::Result<Extent> {
        let (offset, length) = (self.size, range.end - range.start);
        self.size += length;
        if self.size > MOST_BYTES {
            return Err(super::unsupported("the programs have more than 2 GiB of files and shared memory"));
        }
        let mut bytes = vec![0; CHUNK.min(length as usize)];
        for done in (0..length).step_by(CHUNK) {
            bytes.truncate((length - done) as usize);
            from.read_exact_at(&mut bytes, range.start + done)?;
            self.file.write_all_at(&bytes, offset + done)?;
        }
        Ok(Extent { range, offset })
    }

    /// Writes only the pages that differ. So sealed files and the untouched pages of private mappings stay as they are.
    pub fn restore(&self, to: &File, Extent { range, offset }: &Extent) -> io::Result<()> {
        let length = range.end - range.start;
        let [mut saved, mut present] = [(); 2].map(|()| vec![0; CHUNK.min(length as usize)]);
        for done in (0..length).step_by(CHUNK) {
            saved.truncate((length - done) as usize);
            present.truncate(saved.len());
            self.file.read_exact_at(&mut saved, offset + done)?;
            to.read_exact_at(&mut present, range.start + done)?;
            let pages = saved.chunks(PAGE as usize).zip(present.chunks(PAGE as usize));
            for (nth, (page, _)) in (0..).zip(pages).filter(|(_, it)| it.0 != it.1) {
                to.write_all_at(page, range.start + done + nth * PAGE)?;
            }
        }
        Ok(())
    }
}

impl Drop for Backup {
    fn drop(&mut self) {
        if self.depth == depth() {
            let _ = fs::remove_dir_all(if self.depth == 0 { &self.all } else { &self.directory });
        }
    }
}
