//! The disk of a node: two threads that carry out the model's operations on real files.
//!
//! One thread writes and reads, the other one flushes. A flush may take a second on a busy device, and records of other
//! files must not wait for it. A write is done when the operating system has the data, a flush when the device has it.
//!
//! The first log directory of a broker is its data directory. The others are in there: `disk-2`, `disk-3`.

use std::{
    collections::HashMap,
    fs, io,
    path::{Path, PathBuf},
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
        mpsc,
    },
    thread::{Builder, JoinHandle},
};

use trial_model::disk::{DiskDone, DiskError, DiskId, DiskReply, DiskRequest, DiskWork, FileName};
use trial_wire::TopicNames;

use crate::{
    files::{
        home::DataDirectory,
        operations::{OpenFiles, flush},
        order::{Order, is_flush},
        trouble::DiskTrouble,
    },
    system,
};

/// A node's disk: a queue to the threads that do the operations.
pub(crate) struct FileDisk {
    messages: mpsc::Sender<Message>,
    thread: Option<JoinHandle<()>>,
}

/// What the thread that writes is told.
enum Message {
    Work(DiskWork),
    Flushed(DiskRequest, io::Result<DiskDone>),
    /// No more work comes.
    End,
}

/// Set when the node is killed. Operations that have not started are then dropped, as a killed process would lose them.
/// Data that the operating system has taken stays, flushed or not.
pub(crate) type Killed = Arc<AtomicBool>;

impl FileDisk {
    /// Starts the threads. They call `reply` with the result of every operation, in order for each file. Once `killed` is
    /// set, they skip the operations that are still queued. They end when the disk is dropped, and keep the data directory
    /// locked until then.
    pub(crate) fn new(
        directory: DataDirectory,
        names: TopicNames,
        killed: Killed,
        trouble: Arc<DiskTrouble>,
        mut reply: impl FnMut(DiskReply) + Send + 'static,
    ) -> io::Result<FileDisk> {
        let (messages, received) = mpsc::channel();
        let (flushes, flusher) =
            start_flusher(directory.path.clone(), Arc::clone(&killed), messages.clone())?;
        let thread = Builder::new().name("disk".into()).spawn(move || {
            let mut disks: HashMap<DiskId, OpenFiles> = HashMap::new();
            let open = |disk: DiskId| {
                let root = root_of(&directory.path, disk);
                // If this fails, so does the first operation.
                let _ = fs::create_dir(&root).and_then(|()| system::sync_directory(&directory.path));
                OpenFiles::new(root, names.clone())
            };
            let mut done = |tag, file, outcome: io::Result<DiskDone>| {
                let outcome = outcome.map_err(|error| disk_error(file, &error, &trouble));
                reply(DiskReply { tag, file, outcome });
            };
            let (mut order, mut ends) = (Order::default(), false);
            let is_alive = || !killed.load(Ordering::Acquire);
            while !(ends && (order.is_idle() || !is_alive()))
                && let Ok(message) = received.recv()
            {
                let work = match message {
                    Message::Work(work) => work,
                    Message::Flushed(DiskRequest { tag, file, .. }, outcome) if is_alive() => {
                        done(tag, file, outcome);
                        order.flushed(file)
                    }
                    Message::Flushed(..) => continue,
                    Message::End => {
                        ends = true;
                        continue;
                    }
                };
                for request in work.into_iter().take_while(|_| is_alive()).filter_map(|it| order.admit(it)) {
                    let files = disks.entry(request.file.disk).or_insert_with(|| open(request.file.disk));
                    if is_flush(&request.op) {
                        // The flusher is gone only if it has panicked. The node then gets no more replies.
                        let _ = flushes.send(request);
                    } else {
                        let DiskRequest { tag, file, op } = request;
                        done(tag, file, files.perform(file.on(DiskId::FIRST), op));
                    }
                }
            }
            drop(flushes);
            let _ = flusher.join();
            drop(directory);
        })?;
        Ok(FileDisk { messages, thread: Some(thread) })
    }

    /// Queues operations without waiting for them.
    pub(crate) fn ask(&self, work: DiskWork) {
        // The thread is gone only if it has panicked. The node then gets no more replies.
        let _ = self.messages.send(Message::Work(work));
    }
}

/// Dropping the disk waits until all queued operations are done, or skipped because the node was killed.
impl Drop for FileDisk {
    fn drop(&mut self) {
        let _ = self.messages.send(Message::End);
        if let Some(thread) = self.thread.take() {
            let _ = thread.join();
        }
    }
}

fn root_of(directory: &Path, disk: DiskId) -> PathBuf {
    if disk.is_first() { directory.to_owned() } else { directory.join(disk.to_string()) }
}

/// Starts the thread that carries out flushes, in their order. It answers also those that it skips.
fn start_flusher(
    directory: PathBuf,
    killed: Killed,
    results: mpsc::Sender<Message>,
) -> io::Result<(mpsc::Sender<DiskRequest>, JoinHandle<()>)> {
    let (flushes, received) = mpsc::channel::<DiskRequest>();
    let thread = Builder::new().name("flusher".into()).spawn(move || {
        for request in received {
            let outcome = match killed.load(Ordering::Acquire) {
                true => Err(io::ErrorKind::Interrupted.into()),
                false => flush(
                    &root_of(&directory, request.file.disk),
                    request.file.on(DiskId::FIRST),
                    &request.op,
                ),
            };
            let _ = results.send(Message::Flushed(request, outcome));
        }
    })?;
    Ok((flushes, thread))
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

#[cfg(test)]
mod tests {
    use bytes::Bytes;
    use trial_model::{
        disk::{Content, DiskOp, FileKind},
        units::{NodeId, Offset, TopicId, TopicPartition},
    };

    use super::*;
    use crate::files::paths::path_of;

    type Tested = Result<(), Box<dyn std::error::Error>>;

    const LOG: FileName = FileName::of_log(TopicPartition::new(TopicId(3), 0), FileKind::Segment(Offset(0)));

    fn trouble() -> Arc<DiskTrouble> {
        Arc::new(DiskTrouble::new(PathBuf::new()))
    }

    fn append(text: &'static str) -> DiskOp {
        DiskOp::Append(Content::Bytes(Bytes::from_static(text.as_bytes())))
    }

    #[test]
    fn a_write_does_not_wait_for_the_flush_of_another_file() -> Tested {
        let directory = tempfile::tempdir()?;
        let locked = DataDirectory::open(directory.path().to_owned(), "lab", "lab", NodeId::broker(1))?;
        let (replies, received) = mpsc::channel();
        let reply = move |reply: DiskReply| _ = replies.send((reply.tag.0, reply.outcome.is_ok()));
        let disk = FileDisk::new(locked, TopicNames::default(), Killed::default(), trouble(), reply)?;
        let other = FileName::of_root(FileKind::HighWatermarks);
        let work = [(LOG, append("x")), (LOG, DiskOp::Flush), (LOG, append("y")), (other, append("z"))];
        let work = (0..).map(trial_model::disk::DiskTag).zip(work);
        disk.ask(work.map(|(tag, (file, op))| DiskRequest { tag, file, op }).collect());
        drop(disk);
        assert_eq!(received.iter().collect::<Vec<_>>(), [0, 3, 1, 2].map(|tag| (tag, true)));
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
