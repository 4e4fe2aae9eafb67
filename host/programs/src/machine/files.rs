//! What a machine does with the messages about files.

use std::{
    io,
    path::{Path, PathBuf},
};

use trial_loader::{
    abi::errno::Stop,
    line::{
        Credentials, Field, FileMessage, FileNews, FileOutcome, FileReply, FileRequest, FileTime, Reply,
        Turn, hash_name,
    },
};

use super::Machine;
use crate::{
    DiskFault, Report, Stage,
    files::{Bell, Caller, FileSystem},
};

/// What a machine keeps about its files.
#[derive(Default)]
pub(super) struct MachineFiles {
    pub bell: Bell,
    /// Whether the inodes agree with the real directories.
    pub has_adopted: bool,
    /// Its clocks when it last ran.
    now: u64,
    wall_offset: u64,
}

impl Machine {
    /// The run's files, for what a process of this machine does.
    pub(super) fn files_of<'a>(&self, stage: &'a mut Stage, process: i32) -> &'a mut FileSystem {
        let MachineFiles { now, wall_offset, .. } = self.files;
        let (machine, wall) =
            (self.launch.address.to_bits(), FileTime::from_nanos(now.wrapping_add(wall_offset)));
        stage.files.caller =
            Caller { machine, process, now, wall, may_lose_power: self.launch.may_lose_power };
        stage.files.credentials =
            self.processes.get(&process).map(|it| it.row.credentials.clone()).unwrap_or_default();
        &mut stage.files
    }

    /// Brings the files up to the time of a turn. Returns the news for it.
    pub(super) fn begin_file_turn(&mut self, stage: &mut Stage, now: u64, wall_offset: u64) -> FileNews {
        (self.files.now, self.files.wall_offset) = (now, wall_offset);
        let files = self.files_of(stage, 0);
        if !std::mem::replace(&mut self.files.has_adopted, true) {
            files.adopt_mirrors();
        }
        files.write_back_what_is_due();
        self.file_news(files)
    }

    fn file_news(&self, files: &FileSystem) -> FileNews {
        let counts = self.launch.server.as_ref().is_none_or(|it| it.has_disk_faults);
        FileNews {
            generation: files.generation,
            has_faults: counts && self.disk.has(|it| it != DiskFault::Lying),
            has_read_faults: counts && self.disk.has(|it| matches!(it, DiskFault::ReadErrors { .. })),
        }
    }

    pub(super) fn handle_files(
        &mut self,
        stage: &mut Stage,
        turn: &Turn,
        message: FileMessage,
    ) -> io::Result<()> {
        let (id, done) = (turn.process, |()| FileOutcome::Done);
        self.files.now = message.now;
        let files = self.files_of(stage, id);
        files.note_real_id(self.process(id).real_id());
        // Only now the process stands still, and the real files have what it has told.
        if message.is_question {
            files.write_back_what_is_due();
        }
        // It is not taken from the stream, so that reading one more file does not change the run.
        let drawn = hash_name(turn.seed, &message.now.to_le_bytes());
        let outcome = match message.request {
            FileRequest::SyncedMemory { address, length } => {
                let maps = self.process(id).maps();
                files.sync_memory(&maps, address..address.saturating_add(length), &self.disk, drawn).map(done)
            }
            FileRequest::Received { description, descriptor, flags } => {
                files.received(description, &self.process(id).open_file(descriptor).read_link()?, flags)
            }
            FileRequest::NewInotify { description } => {
                files.new_inotify(description, self.process(id).descriptor()?).map(done)
            }
            request => files.carry_out(request, &self.disk, drawn),
        };
        let is_server = self.launch.server.is_some();
        self.reports
            .extend(files.reports.drain(..).filter(|it| !(is_server && matches!(it, Report::Wrote(_)))));
        if !message.is_question {
            return Ok(());
        }
        let outcome = outcome.unwrap_or_else(|stop| {
            if let Stop::Error(error) = stop { FileOutcome::Failed { error } } else { FileOutcome::Done }
        });
        let mut data = Vec::new();
        FileReply { news: self.file_news(files), outcome }.write(&mut data);
        self.reply(id, Ok(Reply { data, ..Reply::default() }))
    }

    /// Whether a process is due because of a lock, a FIFO or a watch. A turn of another machine can cause that.
    pub fn has_file_news(&self) -> bool {
        self.files.bell.has_rung() && self.is_running()
    }

    /// The real place of a path in one of the machine's private directories. The program sees files that the caller adds,
    /// removes or resizes there from its next start on, or after [`rescan_files`](Machine::rescan_files).
    pub fn real_path(&self, seen: &Path) -> PathBuf {
        crate::mounts::inside(&self.own, seen)
    }

    /// Reads a file as the machine sees it, whatever its permissions. A relative path counts from the working directory.
    pub fn read_file(&self, stage: &mut Stage, seen: &Path) -> io::Result<Vec<u8>> {
        let files = self.files_of(stage, 0);
        files.credentials = Credentials::root();
        std::fs::read(files.content_at(&self.container.working_directory().join(seen))?)
    }

    /// Writes its home directory to the new directory `to`, for [`Container::home`](crate::Container::home).
    pub fn save_home(&self, stage: &Stage, to: &Path) -> io::Result<()> {
        stage.files.save_volume(&self.real_path(crate::mounts::HOME.as_ref()), to)
    }

    /// Lets the running program see what the caller has changed below [`real_path`](Machine::real_path).
    pub fn rescan_files(&mut self) {
        self.files.has_adopted = false;
    }

    /// Stops the machine. Of the changes of files that it has not synced, its seed decides which are lost.
    pub fn lose_power(&mut self, stage: &mut Stage, now: u64) {
        self.files.now = self.files.now.max(now + self.debugging.ahead);
        let seed = self.draw();
        // The disk goes first: no `close` flushes anything.
        self.files_of(stage, 0).lose_power(seed);
        self.stop(stage);
    }
}
