//! Carries out the model's disk operations on real files.
//!
//! Each node has a thread that carries out its operations in the order of the requests. The model needs this order only
//! within each file. A write is done when the operating system has the data, a flush when the device has it.
//!
//! The first log directory of a broker is its data directory. The others are in there: `disk-2`, `disk-3`.

use std::{
    collections::HashMap,
    fs::{self, File, OpenOptions},
    io::{self, Write},
    path::PathBuf,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
        mpsc,
    },
    thread::JoinHandle,
};

use bytes::Bytes;
use trial_model::disk::{
    Content, Dir, DiskDone, DiskError, DiskId, DiskOp, DiskReply, DiskRequest, DiskWork, FileName,
};
use trial_wire::TopicNames;

use crate::{
    files::{
        home::DataDirectory,
        named_links::NamedLinks,
        paths::{dir_path, file_named, log_named, path_of},
        trouble::DiskTrouble,
    },
    system,
};

/// How many files a node keeps open. A broker can have more files than a process may open.
const MAX_OPEN_FILES: usize = 512;

/// A node's disk: a queue to the thread that does the operations.
pub(crate) struct FileDisk {
    work: Option<mpsc::Sender<DiskWork>>,
    thread: Option<JoinHandle<()>>,
}

/// Set when the node is killed. Operations that have not started are then dropped, as a killed process would lose them.
/// Data that the operating system has taken stays, flushed or not.
pub(crate) type Killed = Arc<AtomicBool>;

impl FileDisk {
    /// Starts the thread. It calls `reply` with the result of every operation, in order. Once `killed` is set, it skips
    /// the operations that are still queued. The thread ends when the disk is dropped, and keeps the data directory
    /// locked until then.
    pub(crate) fn new(
        directory: DataDirectory,
        names: TopicNames,
        killed: Killed,
        trouble: Arc<DiskTrouble>,
        mut reply: impl FnMut(DiskReply) + Send + 'static,
    ) -> io::Result<FileDisk> {
        let (work, operations) = mpsc::channel::<DiskWork>();
        let thread = std::thread::Builder::new().name("disk".into()).spawn(move || {
            let mut disks: HashMap<DiskId, OpenFiles> = HashMap::new();
            let open = |disk: DiskId| {
                let root = if disk.is_first() {
                    directory.path.clone()
                } else {
                    directory.path.join(disk.to_string())
                };
                // If this fails, so does the first operation.
                let _ = fs::create_dir(&root).and_then(|()| system::sync_directory(&directory.path));
                OpenFiles::new(root, names.clone())
            };
            for work in operations {
                for request in work {
                    if killed.load(Ordering::Acquire) {
                        break;
                    }
                    let DiskRequest { tag, file, op } = request;
                    let files = disks.entry(file.disk).or_insert_with(|| open(file.disk));
                    let outcome = files
                        .perform(file.on(DiskId::FIRST), op)
                        .map_err(|error| disk_error(file, &error, &trouble));
                    reply(DiskReply { tag, file, outcome });
                }
            }
            drop(directory);
        })?;
        Ok(FileDisk { work: Some(work), thread: Some(thread) })
    }

    /// Queues operations without waiting for them.
    pub(crate) fn ask(&self, work: DiskWork) {
        if let Some(operations) = &self.work {
            // The thread is gone only if it has panicked. The node then gets no more replies.
            let _ = operations.send(work);
        }
    }
}

/// Dropping the disk waits until all queued operations are done, or skipped because the node was killed.
impl Drop for FileDisk {
    fn drop(&mut self) {
        self.work = None;
        if let Some(thread) = self.thread.take() {
            let _ = thread.join();
        }
    }
}

fn disk_error(file: FileName, error: &io::Error, trouble: &DiskTrouble) -> DiskError {
    match error.kind() {
        io::ErrorKind::NotFound => DiskError::NotFound,
        kind => {
            tracing::error!(%file, %error, "a disk operation failed");
            trouble.refused(file, error);
            match kind {
                io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded => DiskError::Full,
                _ => DiskError::Io,
            }
        }
    }
}

struct OpenFiles {
    root: PathBuf,
    open: HashMap<FileName, File>,
    buffer: Vec<u8>,
    links: NamedLinks,
}

impl OpenFiles {
    fn new(root: PathBuf, names: TopicNames) -> OpenFiles {
        let links = NamedLinks::new(root.clone(), names);
        OpenFiles { root, open: HashMap::new(), buffer: Vec::new(), links }
    }

    fn perform(&mut self, file: FileName, op: DiskOp) -> io::Result<DiskDone> {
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
            DiskOp::Flush => match self.opened(file, false) {
                Ok(handle) => handle.sync_data().map(|()| DiskDone::Flushed),
                Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(DiskDone::Flushed),
                Err(error) => Err(error),
            },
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
                self.sync_dir(Dir::Root)?;
                self.list().map(DiskDone::Listed)
            }
            DiskOp::SyncDir => self.sync_dir(file.dir).map(|()| DiskDone::Flushed),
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

    fn sync_dir(&self, dir: Dir) -> io::Result<()> {
        let path = dir_path(&self.root, dir);
        ignore_missing(system::sync_directory(&path))?;
        if dir != Dir::Root {
            // The directory itself may be new, and its entry must be flushed, too.
            system::sync_directory(&self.root)?;
        }
        Ok(())
    }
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
        units::{NodeId, Offset, TopicId, TopicPartition},
    };

    use super::*;

    type Tested = Result<(), Box<dyn std::error::Error>>;

    const LOG: FileName = FileName::of_log(TopicPartition::new(TopicId(3), 0), FileKind::Segment(Offset(0)));

    fn files(root: &std::path::Path) -> OpenFiles {
        OpenFiles::new(root.to_owned(), TopicNames::default())
    }

    fn trouble() -> Arc<DiskTrouble> {
        Arc::new(DiskTrouble::new(PathBuf::new()))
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

    #[test]
    fn queued_operations_are_done_before_the_disk_is_dropped() -> Tested {
        let directory = tempfile::tempdir()?;
        let locked = DataDirectory::open(directory.path().to_owned(), "lab", "lab", NodeId::broker(1))?;
        let disk = FileDisk::new(locked, TopicNames::default(), Killed::default(), trouble(), |_| ())?;
        for tag in 0..100 {
            let tag = trial_model::disk::DiskTag(tag);
            disk.ask(vec![DiskRequest { tag, file: LOG, op: append("x") }]);
        }
        drop(disk);
        assert_eq!(fs::read(path_of(directory.path(), LOG))?.len(), 100);
        Ok(())
    }

    #[test]
    fn a_killed_node_leaves_only_what_was_already_written() -> Tested {
        let directory = tempfile::tempdir()?;
        let locked = DataDirectory::open(directory.path().to_owned(), "lab", "lab", NodeId::broker(1))?;
        let (killed, (replies, received)) = (Killed::default(), mpsc::channel());
        let flag = Arc::clone(&killed);
        let disk =
            FileDisk::new(locked, TopicNames::default(), Arc::clone(&killed), trouble(), move |reply| {
                // The node is killed after the third operation.
                flag.store(reply.tag.0 == 2, Ordering::Release);
                let _ = replies.send(reply.tag.0);
            })?;
        for tag in 0..100 {
            let tag = trial_model::disk::DiskTag(tag);
            disk.ask(vec![DiskRequest { tag, file: LOG, op: append("x") }]);
        }
        drop(disk);
        assert_eq!(fs::read(path_of(directory.path(), LOG))?, b"xxx");
        assert_eq!(received.iter().collect::<Vec<_>>(), [0, 1, 2]);
        DataDirectory::open(directory.path().to_owned(), "lab", "lab", NodeId::broker(1))?;
        Ok(())
    }
}
