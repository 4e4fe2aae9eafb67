//! Carries out one of the model's disk operations on real files.

use std::{
    collections::HashMap,
    fs::{self, File, OpenOptions},
    io::{self, Write},
    path::{Path, PathBuf},
};

use bytes::Bytes;
use trial_model::disk::{Content, Dir, DiskDone, DiskOp, FileName};
use trial_wire::TopicNames;

use crate::{
    files::{
        named_links::NamedLinks,
        paths::{dir_path, file_named, log_named, path_of},
    },
    system,
};

/// How many files a node keeps open. A broker can have more files than a process may open.
const MAX_OPEN_FILES: usize = 512;

/// The files of one log directory.
pub(super) struct OpenFiles {
    root: PathBuf,
    open: HashMap<FileName, File>,
    buffer: Vec<u8>,
    links: NamedLinks,
}

impl OpenFiles {
    pub(super) fn new(root: PathBuf, names: TopicNames) -> OpenFiles {
        let links = NamedLinks::new(root.clone(), names);
        OpenFiles { root, open: HashMap::new(), buffer: Vec::new(), links }
    }

    pub(super) fn perform(&mut self, file: FileName, op: DiskOp) -> io::Result<DiskDone> {
        match op {
            DiskOp::Append(content) => {
                self.append(file, &content)?;
                self.links.add(file.dir);
                Ok(DiskDone::Written)
            }
            DiskOp::Replace(bytes) => {
                let mut handle = self.opened(file, true)?;
                handle.set_len(0)?;
                handle.write_all(&bytes)?;
                Ok(DiskDone::Written)
            }
            DiskOp::Truncate(len) => {
                let handle = self.opened(file, false)?;
                let now = handle.metadata()?.len();
                handle.set_len(len.min(now))?;
                Ok(DiskDone::Written)
            }
            DiskOp::Flush | DiskOp::SyncDir => flush(&self.root, file, &op),
            DiskOp::Read { at, len } => self.read(file, at, len).map(|bytes| DiskDone::Read(bytes.into())),
            DiskOp::Rename(suffix) => {
                let to = file.with(suffix);
                fs::rename(path_of(&self.root, file), path_of(&self.root, to))?;
                self.open.remove(&to);
                if let Some(handle) = self.open.remove(&file) {
                    self.open.insert(to, handle);
                }
                Ok(DiskDone::Written)
            }
            DiskOp::Remove => {
                self.open.remove(&file);
                ignore_missing(fs::remove_file(path_of(&self.root, file))).map(|()| DiskDone::Written)
            }
            DiskOp::List => {
                self.links.remove_broken();
                sync_dir(&self.root, Dir::Root)?;
                self.list().map(DiskDone::Listed)
            }
            DiskOp::RemoveDir => {
                self.open.retain(|open, _| open.dir != file.dir);
                if file.dir == Dir::Root {
                    return Err(io::ErrorKind::InvalidInput.into());
                }
                ignore_missing(fs::remove_dir_all(dir_path(&self.root, file.dir)))?;
                self.links.remove(file.dir);
                Ok(DiskDone::Written)
            }
        }
    }

    /// Opens a file, or returns it if it is already open. `make` creates a missing one.
    fn opened(&mut self, name: FileName, make: bool) -> io::Result<&File> {
        if !self.open.contains_key(&name) {
            if self.open.len() >= MAX_OPEN_FILES {
                // Closed files are opened again when they are next used.
                self.open.clear();
            }
            let path = path_of(&self.root, name);
            let mut options = OpenOptions::new();
            options.read(true).append(true).create(make);
            let handle = match options.open(&path) {
                Err(error) if error.kind() == io::ErrorKind::NotFound && make => {
                    fs::create_dir_all(dir_path(&self.root, name.dir))?;
                    options.open(&path)?
                }
                other => other?,
            };
            self.open.insert(name, handle);
        }
        self.open.get(&name).ok_or_else(|| io::ErrorKind::NotFound.into())
    }

    fn append(&mut self, file: FileName, content: &Content) -> io::Result<()> {
        let mut buffer = std::mem::take(&mut self.buffer);
        buffer.clear();
        let bytes: &[u8] = match content {
            Content::Bytes(bytes) => bytes,
            Content::Batch(batch) => {
                batch.encode_into(&mut buffer);
                &buffer
            }
        };
        let done = self.opened(file, true).and_then(|mut handle| handle.write_all(bytes));
        if buffer.capacity() <= 1 << 20 {
            self.buffer = buffer;
        }
        done
    }

    fn read(&mut self, file: FileName, at: u64, len: u64) -> io::Result<Bytes> {
        let handle = self.opened(file, false)?;
        let there = handle.metadata()?.len().saturating_sub(at).min(len);
        let mut bytes = vec![0; usize::try_from(there).map_err(io::Error::other)?];
        let mut read = 0;
        while read < bytes.len() {
            match system::read_at(handle, &mut bytes[read..], at + read as u64) {
                Ok(0) => break,
                Ok(more) => read += more,
                Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
                Err(error) => return Err(error),
            }
        }
        bytes.truncate(read);
        Ok(bytes.into())
    }

    /// All files that the model knows, with their sizes. Other files are ignored.
    fn list(&self) -> io::Result<Vec<(FileName, u64)>> {
        let mut found = Vec::new();
        for entry in fs::read_dir(&self.root)? {
            let entry = entry?;
            let name = entry.file_name();
            let Some(name) = name.to_str() else { continue };
            if !entry.file_type()?.is_dir() {
                let file = file_named(Dir::Root, name);
                found.extend(
                    file.map(|file| Ok::<_, io::Error>((file, entry.metadata()?.len()))).transpose()?,
                );
                continue;
            }
            let Some(log) = log_named(name) else { continue };
            for entry in fs::read_dir(entry.path())? {
                let entry = entry?;
                let name = entry.file_name();
                if let Some(file) = name.to_str().and_then(|name| file_named(Dir::Log(log), name)) {
                    found.push((file, entry.metadata()?.len()));
                }
            }
        }
        found.sort_unstable();
        Ok(found)
    }
}

/// Flushes a file or its directory below `root`. It needs no open file, so another thread can do it.
pub(super) fn flush(root: &Path, file: FileName, op: &DiskOp) -> io::Result<DiskDone> {
    let done = match op {
        DiskOp::SyncDir => sync_dir(root, file.dir),
        _ => ignore_missing(
            OpenOptions::new().append(true).open(path_of(root, file)).and_then(|it| it.sync_data()),
        ),
    };
    done.map(|()| DiskDone::Flushed)
}

fn sync_dir(root: &Path, dir: Dir) -> io::Result<()> {
    ignore_missing(system::sync_directory(&dir_path(root, dir)))?;
    if dir != Dir::Root {
        // The directory itself may be new, and its entry must be flushed, too.
        system::sync_directory(root)?;
    }
    Ok(())
}

fn ignore_missing(done: io::Result<()>) -> io::Result<()> {
    match done {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
        other => other,
    }
}

#[cfg(test)]
mod tests {
    use trial_model::{
        disk::{FileKind, Suffix},
        units::{Offset, TopicId, TopicPartition},
    };

    use super::*;

    type Tested = Result<(), Box<dyn std::error::Error>>;

    const LOG: FileName = FileName::of_log(TopicPartition::new(TopicId(3), 0), FileKind::Segment(Offset(0)));

    fn files(root: &std::path::Path) -> OpenFiles {
        OpenFiles::new(root.to_owned(), TopicNames::default())
    }

    fn append(text: &'static str) -> DiskOp {
        DiskOp::Append(Content::Bytes(Bytes::from_static(text.as_bytes())))
    }

    #[test]
    fn written_data_is_read_back() -> Tested {
        let directory = tempfile::tempdir()?;
        let mut files = files(directory.path());
        assert!(files.perform(LOG, DiskOp::Truncate(0)).is_err());
        files.perform(LOG, append("hello "))?;
        files.perform(LOG, append("world"))?;
        files.perform(LOG, DiskOp::Flush)?;
        files.perform(LOG, DiskOp::SyncDir)?;
        let read = |files: &mut OpenFiles, at, len| files.perform(LOG, DiskOp::Read { at, len });
        assert_eq!(read(&mut files, 6, 100)?, DiskDone::Read(Bytes::from_static(b"world").into()));
        assert_eq!(read(&mut files, 600, 100)?, DiskDone::Read(Bytes::new().into()));
        files.perform(LOG, DiskOp::Truncate(5))?;
        files.perform(LOG, DiskOp::Truncate(500))?;
        assert_eq!(read(&mut files, 0, 100)?, DiskDone::Read(Bytes::from_static(b"hello").into()));
        assert_eq!(files.perform(LOG, DiskOp::List)?, DiskDone::Listed(vec![(LOG, 5)]));
        files.perform(LOG, DiskOp::Replace(Bytes::from_static(b"new")))?;
        files.perform(LOG, append("er"))?;
        assert_eq!(read(&mut files, 0, 100)?, DiskDone::Read(Bytes::from_static(b"newer").into()));
        Ok(())
    }

    #[test]
    fn a_renamed_file_stays_open_under_its_new_name() -> Tested {
        let directory = tempfile::tempdir()?;
        let mut files = files(directory.path());
        let deleted = LOG.with(Suffix::Deleted);
        files.perform(LOG, append("old"))?;
        files.perform(LOG, DiskOp::Rename(Suffix::Deleted))?;
        files.perform(LOG, append("new"))?;
        files.perform(deleted, append("er"))?;
        assert_eq!(files.perform(LOG, DiskOp::List)?, DiskDone::Listed(vec![(LOG, 3), (deleted, 5)]));
        files.perform(deleted, DiskOp::Remove)?;
        files.perform(deleted, DiskOp::Remove)?;
        files.perform(LOG, DiskOp::RemoveDir)?;
        assert_eq!(files.perform(LOG, DiskOp::List)?, DiskDone::Listed(vec![]));
        assert!(files.perform(FileName::of_root(FileKind::QuorumState), DiskOp::RemoveDir).is_err());
        Ok(())
    }
}
