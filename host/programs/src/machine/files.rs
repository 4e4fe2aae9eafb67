//! What a machine does with the messages about files.

use std::{
    ffi::OsStr,
    io,
    os::unix::ffi::OsStrExt,
    path::{Path, PathBuf},
};

use crate::{Refusal, Report, Stage};
use rustix::io::Errno;
use trial_loader::line::{FileMessage, Reply, Turn};

use super::Machine;

impl Machine {
    pub(super) fn handle_files(
        &mut self,
        stage: &mut Stage,
        turn: &Turn,
        message: FileMessage,
    ) -> io::Result<()> {
        let id = turn.process;
        let writer = (self.launch.address, turn.now);
        let done = |()| Reply::default();
        let answer = match message {
            FileMessage::Change { change, path } => {
                let path = Path::new(OsStr::from_bytes(&path));
                let allowed = stage.allow(&change, path, self.launch.may_lose_power.then_some(writer));
                if allowed == Err(Errno::ROFS) {
                    self.reports.push(Report::Refused(Refusal::Write(self.seen(stage, path))));
                }
                allowed.map(done)
            }
            FileMessage::WillWrite { descriptor, offset, length } => Ok(done(stage.unsynced.before_write(
                writer,
                &self.process(id).open_file(descriptor),
                offset,
                length,
            )?)),
            FileMessage::Synced { descriptor } => {
                let file = (descriptor >= 0).then(|| self.process(id).open_file(descriptor));
                let path = file.as_ref().and_then(|file| file.read_link().ok());
                if !path.as_ref().is_some_and(|path| self.disk.lies_about(path)) {
                    stage.unsynced.synced(self.launch.address, file.as_deref());
                }
                self.reports.extend(path.map(|path| Report::Synced(self.seen(stage, &path))));
                Ok(Reply::default())
            }
            FileMessage::Access { descriptor, is_sync } => {
                let (file, drawn) = (self.process(id).open_file(descriptor).read_link()?, self.draw());
                let takes = self.disk.access(&file, is_sync, drawn);
                takes.map(|takes| Reply { result: takes as i64, ..Reply::default() })
            }
            FileMessage::Mapped { descriptor } => {
                stage.unsynced.spare(&self.process(id).open_file(descriptor));
                Ok(Reply::default())
            }
            FileMessage::Read { path } => {
                stage.note_read(Path::new(OsStr::from_bytes(&path)));
                return Ok(());
            }
        };
        self.reply(id, answer)
    }

    /// The real place of a path in one of the machine's private directories.
    pub fn real_path(&self, seen: &Path) -> PathBuf {
        crate::launch::inside(&self.own, seen)
    }

    /// Stops the machine, and takes back the changes of files that it has not synced.
    pub fn lose_power(&mut self, stage: &mut Stage, now: u64) {
        self.stop(stage);
        let (address, is_server) = (self.launch.address, self.launch.server.is_some());
        // A server's disk has written a part of what was appended: nothing, all, or some of it.
        stage.unsynced.lose(address, now, |appended| match if is_server { self.draw() % 4 } else { 0 } {
            0 => 0,
            1 => appended,
            _ => self.draw() % appended,
        });
    }

    /// A real path as the program sees it. Paths in the working directory count from it.
    fn seen(&self, stage: &Stage, real: &Path) -> String {
        let private = real
            .strip_prefix(&self.own)
            .or_else(|_| real.strip_prefix(&stage.root))
            .map(|it| Path::new("/").join(it));
        let shared = real
            .strip_prefix(stage.working_directory())
            .map(|it| if it == Path::new("") { ".".into() } else { it.into() });
        shared.or(private).unwrap_or_else(|_| real.into()).to_string_lossy().into_owned()
    }
}
