//! The messages to the simulator about files, and the pauses in which a crash can come.

use alloc::vec::Vec;

use crate::{
    abi::errno::*,
    line::{
        Field, FileAction, FileMessage, FileNews, FileOutcome, FileReply, FileRequest, FileStatus, PathAt,
    },
    program::{Process, clocks::SECOND, kernel::Answer},
};

/// How long a change takes after which the process pauses.
const PAUSE: u64 = 20_000;

/// The end of a turn is dear, so it does not follow every change. The seed picks: nearly each of a few changes a second,
/// and about the square root of many.
#[derive(Default)]
pub struct Pauses {
    /// Counts the pauses. It is halved each second.
    recent: u64,
    second: u64,
}

impl FileOutcome {
    pub fn number(self) -> u64 {
        if let FileOutcome::Number { value } = self { value } else { 0 }
    }

    pub fn bytes(self) -> Vec<u8> {
        if let FileOutcome::Bytes { bytes } = self { bytes } else { Vec::new() }
    }

    pub fn status(self) -> Result<FileStatus, Stop> {
        if let FileOutcome::Status { status } = self { Ok(status) } else { Err(EIO) }
    }
}

impl Process {
    pub(super) fn ask_files(&mut self, request: FileRequest) -> Result<FileOutcome, Stop> {
        self.ask_files_with(request, None)
    }

    pub(super) fn ask_inode(&mut self, inode: u64, action: FileAction) -> Result<FileOutcome, Stop> {
        self.ask_files(FileRequest::At { at: PathAt::inode(inode), action })
    }

    pub(super) fn ask_files_with(
        &mut self,
        request: FileRequest,
        descriptor: Option<i32>,
    ) -> Result<FileOutcome, Stop> {
        use FileAction::{Access, Path, ReadLink, Shortcut, Stat};
        const MOST_STATUSES: usize = 1024;
        let result = |outcome| {
            if let FileOutcome::Failed { error } = outcome { Err(Stop::Error(error)) } else { Ok(outcome) }
        };
        let mut key = None;
        match &request {
            FileRequest::At { at, action: Stat } => match self.files.statuses.get(at) {
                Some(known) => return result(known.clone()),
                None => key = (self.files.statuses.len() < MOST_STATUSES).then(|| at.clone()),
            },
            FileRequest::At { action: Access { .. } | Path | ReadLink | Shortcut, .. } => {}
            _ => self.files.next_version(),
        }
        let reply = self
            .line
            .reply_to(FileMessage { now: self.clock.now, is_question: true, request }, descriptor)?;
        let FileReply { news, outcome } = Field::read(&mut &reply.data[..]).ok_or(EIO)?;
        self.take_file_news(news);
        self.files.statuses.extend(key.map(|at| (at, outcome.clone())));
        result(outcome)
    }

    /// The simulator hears of it before the next question, and before another process runs.
    pub(super) fn tell_files(&mut self, request: FileRequest) {
        // The simulator may save what a mapped file has now, so the program must not go on before.
        let flushes = matches!(request, FileRequest::Synced { .. } | FileRequest::Closed { .. });
        if self.files.watches || flushes && self.files.has_mapped && self.setup.announces_writes {
            let _ = self.ask_files(request);
        } else {
            self.line.note(FileMessage { now: self.clock.now, is_question: false, request });
        }
    }

    /// Other processes have run.
    pub fn begin_file_turn(&mut self, news: FileNews) {
        self.files.next_version();
        self.take_file_news(news);
    }

    /// Wakes the other machines, if a pipe has a name.
    pub fn touch_fifo(&mut self, descriptor: i32) {
        if self.file(descriptor).is_some_and(|it| it.kind() == crate::abi::files::S_IFIFO) {
            self.tell_files(FileRequest::FifoChanged);
        }
    }

    fn take_file_news(&mut self, news: FileNews) {
        if core::mem::replace(&mut self.files.news, news).generation != news.generation {
            self.files.shortcuts.clear();
        }
    }

    /// Waits for the bell of the machine if the simulator has said `EAGAIN`.
    pub(super) fn wait_if_refused(&mut self, request: FileRequest) -> Answer {
        match self.ask_files(request) {
            Err(EAGAIN) => self.wait_for_news(crate::line::NEVER, Ok(0)),
            outcome => outcome.map(FileOutcome::number),
        }
    }

    /// This call has changed a file.
    pub(super) fn pause_after_change(&mut self) {
        let (pauses, second) = (&mut self.files.pauses, self.clock.now / SECOND);
        pauses.recent >>= (second - core::mem::replace(&mut pauses.second, second)).min(63);
        if self.scheduler.draw(pauses.recent.saturating_sub(2).max(1)) == 0 {
            pauses.recent += 1;
            self.tell_files(FileRequest::PausesAfterChange);
            self.spend(PAUSE);
            self.yield_to_simulator();
        }
    }
}
