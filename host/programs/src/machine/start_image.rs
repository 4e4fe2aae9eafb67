//! Starts of a Python program that have their beginning in common with other runs.
//!
//! Until its first contact with the run, the process gets a clock, a process id and random bytes that depend only on the
//! [`StartImage`]. That holds in a plain run, too. So there is one run, and a frozen process only saves work: a branch
//! records the messages of that beginning, and keeps a copy of the process. A later branch answers the same messages. If
//! all answers are the same, it forks the copy.

use std::{fs::File, io::Read};

use trial_loader::{
    abi::errno::Stop,
    line::{
        FileMessage, FileNews, FileOutcome, FileReply, Message, Notice, ProcessMessage, Reply, Setup, Turn,
        hash_name, to_data,
    },
};

use super::Machine;
use crate::{
    Stage, Trouble,
    files::as_path,
    trunk::images::{Image, Recording},
};

const SECOND: u64 = 1_000_000_000;
/// Later lives are those of a crash loop.
const MOST_LIVES: u64 = 100;
/// The process ids of a life begin at a multiple of this, and its monotonic clock at a multiple of that.
const IDS_PER_LIFE: i32 = 1_000;
const TIME_PER_LIFE: u64 = 3_600 * SECOND;
/// The run changes no file before the contact, and no later turn has this generation.
const NO_NEWS: FileNews = FileNews { generation: u64::MAX, has_faults: false, has_read_faults: false };

/// What the starts with the same beginning have in common.
#[derive(Clone, Copy, Debug)]
pub struct StartImage {
    /// The seed of the random bytes. No other start in a run may have it.
    pub seed: u64,
    /// Which start of the machine it is, from 1 on.
    pub life: u64,
}

#[derive(Default)]
pub(super) struct Starts {
    /// The offset of the machine's time namespace.
    pub clock_ahead: u64,
    /// Set until the first turn of the command.
    pending: Option<PendingStart>,
    /// Set until its first contact.
    pub running: Option<RunningStart>,
}

#[derive(Clone, Copy)]
struct PendingStart {
    image: StartImage,
    /// A hash of its setup.
    setup: u64,
    directory: u64,
}

pub(super) struct RunningStart {
    /// The true time of its turn.
    began: u64,
    directory: u64,
    /// `None` if its messages cannot be repeated, or an image of it would be of no use.
    recording: Option<Recording>,
}

/// Whether a word of a text begins with `name`.
fn mentions(text: &[u8], name: &[u8]) -> bool {
    text.split(|it| !it.is_ascii_alphanumeric() && !b"._-".contains(it)).any(|it| it.starts_with(name))
}

impl RunningStart {
    /// Records a message, and gives it the true time.
    pub fn note(&mut self, message: &mut Message) {
        use ProcessMessage::{Attached, Becomes, Executed, Reaps};
        match message {
            Message::Frozen { is_python: true } => {}
            Message::OfFiles { .. }
            | Message::OfProcesses { message: Executed | Becomes { .. } | Reaps { .. } | Attached { .. } } => {
                self.recording.iter_mut().for_each(|it| it.messages.push(message.clone()));
            }
            Message::Traced { now, .. } => (*now, self.recording) = (*now + self.began, None),
            _ => self.recording = None,
        }
    }
}

impl Machine {
    /// Lets the command that is about to start use `start_image`, if it is one of Python. That moves its process id.
    pub(super) fn prepare_start_image(&mut self, stage: &mut Stage, setup: &Setup) {
        let first_id = |image: &StartImage| image.life as i32 * IDS_PER_LIFE;
        let image = self.start_image.filter(|it| it.life <= MOST_LIVES && self.last_id < first_id(it));
        self.starts.pending = image.filter(|_| self.may_run_python(stage, setup)).map(|image| {
            (self.last_id, self.first) = (first_id(&image) - 1, first_id(&image));
            PendingStart { image, setup: hash_name(0, &to_data(setup)), directory: setup.directory }
        });
    }

    /// Whether the command or its script names Python. Bash and other runtimes read the wall clock at once.
    fn may_run_python(&self, stage: &mut Stage, setup: &Setup) -> bool {
        let mut head = |path: &[u8]| {
            let (path, mut bytes) = (self.container.working_directory().join(as_path(path)), Vec::new());
            let file = stage.files.content_at(&path).and_then(File::open);
            let _ = file.and_then(|it| it.take(1 << 14).read_to_end(&mut bytes));
            bytes
        };
        let program = head(&setup.program);
        let is_shell = as_path(&setup.program).file_name() == Some("sh".as_ref());
        let script = match setup.arguments.get(1) {
            _ if program.starts_with(b"#!") => program,
            Some(path) if is_shell => head(path),
            _ => Vec::new(),
        };
        let first_line = script.split(|it| *it == b'\n').next().unwrap_or_default();
        let is_bash = setup.program.ends_with(b"/bash") || !is_shell && mentions(first_line, b"bash");
        !is_bash && setup.arguments.iter().chain([&script]).any(|it| mentions(it, b"python"))
    }

    pub(super) fn awaits_start_image(&self, id: i32) -> bool {
        self.starts.pending.is_some() && id == self.first
    }

    /// Brings the command to its first contact, and then gives it the turn.
    pub(super) fn give_first_turn(&mut self, stage: &mut Stage, turn: &Turn) -> Result<(), Trouble> {
        let PendingStart { image, setup, directory } =
            self.starts.pending.take().expect("it awaits an image");
        let origin = image.life * TIME_PER_LIFE;
        // A signal must come before its handler is set, and the monotonic clock never goes back.
        if !turn.signals.is_empty() || origin < turn.now + self.starts.clock_ahead {
            return self.give_turn(stage, turn);
        }
        let first = Turn {
            wall_offset: turn.wall_offset - turn.wall_offset % (60 * SECOND),
            process: turn.process,
            seed: image.seed,
            files: NO_NEWS,
            notices: vec![Notice::TimeNamespace { ahead: origin }, Notice::AwaitContact],
            ..Turn::default()
        };
        let start = RunningStart { began: turn.now, directory, recording: None };
        self.reach_contact(stage, &first, start, hash_name(setup, &to_data(&first)))?;
        self.starts.clock_ahead = origin - turn.now;
        let mut turn = turn.clone();
        turn.notices.push(Notice::TimeNamespace { ahead: self.starts.clock_ahead });
        self.give_turn(stage, &turn)
    }

    /// `key` stands for all that the process gets apart from answers.
    fn reach_contact(
        &mut self,
        stage: &mut Stage,
        turn: &Turn,
        mut start: RunningStart,
        key: u64,
    ) -> Result<(), Trouble> {
        let (id, may_repeat) = (turn.process, !stage.files.has_observers());
        if may_repeat && let Some(image) = stage.images.take(key) {
            let credentials = self.member(id).row.credentials.clone();
            if self.answers_alike(stage, turn, &start, &image)
                && let Ok(copy) = image.fork(id)
            {
                self.member(id).process = Ok(copy);
                stage.images.put(image);
                return Ok(());
            }
            self.files_of(stage, id).ended(id);
            self.member(id).row.credentials = credentials;
        }
        start.recording = (may_repeat && stage.images.are_of_use()).then(Recording::default);
        self.starts.running = Some(start);
        let result = self.give_turn(stage, turn);
        if let Some(recording) =
            self.starts.running.take().and_then(|it| it.recording).filter(|_| result.is_ok())
        {
            // Without the image, later branches only do more work.
            let _ = stage.images.add(key, recording, id, self.process(id));
        }
        result
    }

    /// Carries out the messages of an image, up to the first that gets another answer.
    fn answers_alike(&mut self, stage: &mut Stage, turn: &Turn, start: &RunningStart, image: &Image) -> bool {
        let Recording { messages, answers } = &image.recording;
        let mut answers = answers.iter();
        messages.iter().cloned().all(|message| match message {
            Message::OfFiles { message } => {
                let answer = self.answer_about_files(stage, turn.process, start, message);
                answer.is_none_or(|it| answers.next() == Some(&hash_name(0, &it)))
            }
            Message::OfProcesses { message } => self.handle_processes(stage, turn, message).is_ok(),
            _ => false,
        })
    }

    pub(super) fn handle_files_before_contact(
        &mut self,
        stage: &mut Stage,
        id: i32,
        message: FileMessage,
    ) -> std::io::Result<()> {
        let mut start = self.starts.running.take().expect("the process has had no contact");
        let answer = self.answer_about_files(stage, id, &start, message);
        if let Some((recording, answer)) = start.recording.as_mut().zip(answer.as_ref()) {
            recording.answers.push(hash_name(0, answer));
        }
        self.starts.running = Some(start);
        answer.map_or(Ok(()), |data| self.reply(id, Ok(Reply { data, ..Reply::default() })))
    }

    /// Returns the data of the reply to a question.
    fn answer_about_files(
        &mut self,
        stage: &mut Stage,
        id: i32,
        start: &RunningStart,
        message: FileMessage,
    ) -> Option<Vec<u8>> {
        self.files.now = start.began + message.now;
        let outcome =
            match self.files_of(stage, id).carry_out_before_contact(message.request, start.directory) {
                Ok(outcome) => outcome,
                Err(Stop::Error(error)) => FileOutcome::Failed { error },
                Err(Stop::Waits) => FileOutcome::Done,
            };
        message.is_question.then(|| to_data(&FileReply { news: NO_NEWS, outcome }))
    }
}
