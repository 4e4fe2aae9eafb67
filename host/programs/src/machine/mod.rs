//! A machine with one processor: which of its processes has the turn, and what they ask of each other.

mod files;
mod sockets;
mod processes;
mod ipc;
mod memory;
pub mod cpu;
mod branching;
mod polling;
pub mod debugger;
pub mod command;
pub mod exec;
pub mod rewriting;
mod inspection;
pub mod stalls;

use std::{collections::BTreeMap, io, path::PathBuf};

use rustix::io::Errno;
use trial_loader::{
    abi::process::SIGKILL,
    line::{self, Message, NEVER, Reply, SHORTEST_TURN, Signal, Turn},
};

use self::{ipc::Ipc, processes::Member};
use crate::{
    Container, Disk, Launch, Refusal, Report, Sockets, Stage, TracedCall, Trouble, process::Process,
};

/// A longer line of output is broken. The line of an assertion stays whole, up to the limit of all output.
const LONGEST_LINE: usize = 1 << 16;

type Tracer = Box<dyn FnMut(&TracedCall) + Send + Sync>;

/// A simulated machine that runs one command. Times are nanoseconds on its monotonic clock.
pub struct Machine {
    launch: Launch,
    /// Its image and its volumes. Set it before the first start.
    pub container: Container,
    /// The real place of its private directories.
    own: PathBuf,
    /// Its processes by their simulated ids, also those that have ended and were not waited for.
    processes: BTreeMap<i32, Member>,
    /// The process that runs the command. The machine stops when it ends.
    first: i32,
    last_id: i32,
    ipc: Ipc,
    /// The seed of its last start.
    seed: u64,
    chance: u64,
    /// The length of all turns.
    busy: u64,
    /// The processor works until then.
    busy_until: u64,
    /// Nothing reaches the machine before this time, and its turns begin at whole microseconds. The next turn takes the value.
    pub quiet_until: u64,
    /// The process that has taken its next turn by itself, and the time of that turn.
    resumed: Option<(i32, u64)>,
    /// The real CPU time of its processes that was counted since its last start.
    life_cpu: std::time::Duration,
    /// Its sockets.
    pub sockets: Sockets,
    /// The faults of its disk.
    pub disk: Disk,
    /// The stalls of its threads.
    pub stalls: stalls::Stalls,
    files: files::MachineFiles,
    /// The bytes after the last line of output, and of assertions.
    unfinished: [Vec<u8>; 2],
    printed: u64,
    reports: Vec<Report>,
    /// How many CPUs it shows from its next start on. Its threads still run one at a time.
    pub cpus: u32,
    /// Changes the arguments of a program that its processes execute. Set it before the first start.
    pub rewriter: Option<Box<dyn rewriting::Rewriter>>,
    tracer: Option<Tracer>,
    debugging: debugger::Debugging,
    command: Option<command::UserCommand>,
    execs: exec::Execs,
    watch: Option<inspection::Watch>,
    /// Gets a snapshot before [`Trouble::NeverRests`], and from [`show_hang`](Machine::show_hang).
    pub on_hang: Option<crate::SnapshotSink>,
    /// The function and the library of the loop behind [`Trouble::NeverRests`].
    pub stuck_in: String,
    /// The signals by which other processes of the command than the first have crashed. The caller takes them.
    pub crashes: Vec<u8>,
}

/// SplitMix64.
fn split_mix(state: &mut u64) -> u64 {
    *state = state.wrapping_add(0x9e37_79b9_7f4a_7c15);
    let mixed = (*state ^ *state >> 30).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    let mixed = (mixed ^ mixed >> 27).wrapping_mul(0x94d0_49bb_1331_11eb);
    mixed ^ mixed >> 31
}

impl From<io::Error> for Trouble {
    fn from(error: io::Error) -> Trouble {
        Trouble::Failed(error.to_string())
    }
}

impl Machine {
    /// A machine on which nothing runs yet.
    pub fn new(stage: &Stage, launch: Launch) -> Machine {
        Machine {
            own: stage.root.join(format!("machine-{}", launch.address)),
            sockets: Sockets::new(launch.address),
            disk: Disk::default(),
            stalls: Default::default(),
            files: Default::default(),
            launch,
            container: Container::default(),
            processes: BTreeMap::new(),
            first: 0,
            last_id: 100,
            ipc: Ipc::default(),
            seed: 0,
            chance: 0,
            busy: 0,
            busy_until: 0,
            quiet_until: 0,
            resumed: None,
            life_cpu: Default::default(),
            unfinished: Default::default(),
            printed: 0,
            reports: Vec::new(),
            cpus: 1,
            rewriter: None,
            tracer: None,
            debugging: Default::default(),
            command: None,
            execs: Default::default(),
            watch: None,
            on_hang: None,
            stuck_in: String::new(),
            crashes: Vec::new(),
        }
    }

    /// What the machine runs from its next start on.
    pub fn launch_mut(&mut self) -> &mut Launch {
        &mut self.launch
    }

    /// Gives `tracer` every system call, from the next start on. The run stays the same.
    pub fn trace_calls(&mut self, tracer: impl FnMut(&TracedCall) + Send + Sync + 'static) {
        self.tracer = Some(Box::new(tracer));
    }

    /// Starts the command. The seed decides the order of its threads and processes, and its random bytes.
    pub fn start(&mut self, stage: &mut Stage, seed: u64) {
        self.stop(stage);
        (self.seed, self.chance, self.first) = (seed, seed, self.last_id + 1);
        self.life_cpu = Default::default();
        self.rescan_files();
        let mut start = || -> Result<Process, Trouble> {
            self.files_of(stage, 0);
            crate::system_files::write_own(&self.own, &self.launch, &self.container)?;
            let launch = Launch { run: self.container.command(&self.launch.run), ..self.launch.clone() };
            let mut setup = launch.setup(stage, &self.own, Some(self.files.bell.clone()), &self.container)?;
            self.debugging.prepare(stage, &mut setup)?;
            (setup.cpus, setup.traces_calls) = (self.cpus, self.tracer.is_some());
            setup.rewritten_program = self.rewritten_program();
            setup.process_one = if self.container.is_process_one { self.first } else { 0 };
            let mut process = Process::start()?;
            process.send(&setup)?;
            Ok(process)
        };
        match start() {
            Ok(process) => _ = self.add_leader(process),
            Err(trouble) => self.reports.push(Report::Broken(trouble)),
        }
    }

    /// Whether the command runs.
    pub fn is_running(&self) -> bool {
        !self.processes.is_empty()
    }

    /// Kills all processes. Their sockets are gone without a report.
    pub fn stop(&mut self, stage: &mut Stage) {
        self.debugging.call(|it| self.processes.keys().for_each(|id| it.ended(*id, SIGKILL)));
        let members = std::mem::take(&mut self.processes).into_values();
        members.flat_map(|it| it.process).for_each(|mut process| self.count_cpu(stage, process.take_cpu()));
        self.resumed = None;
        self.sockets.forget_all();
        self.execs.machine_stopped();
        self.ipc = Ipc::default();
        self.files_of(stage, 0).stopped();
        self.container.empty_tmpfs(stage);
        if !self.unfinished[0].is_empty() {
            self.take_lines(0, b"\n");
        }
        if !self.unfinished[1].is_empty() {
            self.take_lines(1, b"\n");
        }
    }

    /// Sends a signal to the first process.
    pub fn signal(&mut self, number: i32) {
        self.send_signal(self.first, Signal { number, ..Signal::default() });
    }

    /// What has happened since the last call.
    pub fn take_reports(&mut self) -> Vec<Report> {
        self.divert_taps();
        self.debugging.has_reports = false;
        self.reports.append(&mut self.sockets.reports);
        std::mem::take(&mut self.reports)
    }

    /// When each living process wants its next turn.
    fn wishes(&self) -> impl Iterator<Item = (i32, u64)> {
        self.processes.iter().filter(|(_, it)| it.process.is_ok() && !it.row.is_stopped).map(|(id, it)| {
            let is_called = it.has_news
                || self.files.bell.has_rung()
                || !it.signals.is_empty()
                || self.sockets.woken.contains(id);
            (*id, if is_called { 0 } else { it.due })
        })
    }

    /// When [`run`](Machine::run) must be called next.
    pub fn due(&self) -> Option<u64> {
        match self.debugging.has_reports {
            true => Some(0),
            false => self.next_turn().map(|due| due.saturating_sub(self.debugging.ahead)),
        }
    }

    fn next_turn(&self) -> Option<u64> {
        let first =
            self.wishes().map(|(_, due)| due).chain(self.sockets.due()).min().filter(|due| *due != NEVER)?;
        Some(first.max(self.busy_until))
    }

    /// Gives one process its turn, if one is due. `wall_offset` is the wall clock minus the monotonic one.
    pub fn run(&mut self, stage: &mut Stage, now: u64, wall_offset: u64) {
        let (now, quiet_until) = (now + self.debugging.ahead, std::mem::take(&mut self.quiet_until));
        self.sockets.advance(now);
        if self.files.bell.take() {
            self.processes.values_mut().for_each(|it| it.has_news = true);
        }
        let mut due: Vec<i32> = self.wishes().filter(|(_, due)| *due <= now).map(|(id, _)| id).collect();
        if due.is_empty() || now < self.busy_until {
            return;
        }
        self.prefer_command(&mut due);
        let id = due[(self.draw() % due.len() as u64) as usize];
        self.note_wait_for_input(id, false);
        self.debugging.call(|it| it.takes_turn(id));
        self.busy_until = now + SHORTEST_TURN;
        let (has_news, seed) = (self.sockets.woken.remove(&id), self.draw());
        let member = self.member(id);
        member.row.started = member.row.started.min(now);
        let has_news = std::mem::take(&mut member.has_news) || has_news;
        let turn = Turn {
            now,
            wall_offset,
            has_news,
            signals: std::mem::take(&mut member.signals),
            notices: std::mem::take(&mut member.notices),
            process: id,
            seed,
            serves_debugger: std::mem::take(&mut self.debugging.has_sent),
            is_watched: self.watch.is_some(),
            offers_stalls: self.stalls.are_offered(now) && !self.execs.has(id) && self.command.is_none(),
            sockets: self.sockets.news_for(id),
            files: self.begin_file_turn(stage, now, wall_offset),
            quiet_until: self.quiet_for(stage, id, now, quiet_until),
        };
        let give_turn = if self.execs.has(id) { Self::give_turn_to_exec } else { Self::give_turn };
        if let Err(trouble) = give_turn(self, stage, &turn) {
            self.stop(stage);
            self.reports.push(Report::Broken(trouble));
        }
        self.busy += self.busy_until - now;
    }

    fn draw(&mut self) -> u64 {
        split_mix(&mut self.chance)
    }

    fn member(&mut self, id: i32) -> &mut Member {
        self.processes.get_mut(&id).expect("the process has the turn")
    }

    fn process(&mut self, id: i32) -> &mut Process {
        self.member(id).process.as_mut().expect("the process has the turn")
    }

    fn give_turn(&mut self, stage: &mut Stage, turn: &Turn) -> Result<(), Trouble> {
        let id = turn.process;
        self.process(id).begin_turn();
        if !self.has_taken(turn)? {
            self.process(id).send(turn)?;
        }
        loop {
            match self.process(id).receive(stage.keeps_waiting.as_deref())? {
                Message::Rest { now, until, touched, resumes } => {
                    self.resumed = (resumes != NEVER).then_some((id, resumes));
                    (self.busy_until, self.member(id).due) = (self.busy_until.max(now), until);
                    self.processes
                        .iter_mut()
                        .filter(|it| *it.0 != id)
                        .for_each(|(_, it)| it.has_news |= touched);
                    self.sockets.end_turn();
                    return Ok(());
                }
                Message::Exit { now, status } => {
                    self.busy_until = self.busy_until.max(now);
                    self.end(stage, id, status);
                    return Ok(());
                }
                Message::Print { bytes } if self.execs.has(id) => self.print_of_exec(id, false, &bytes)?,
                Message::Assert { bytes } if self.execs.has(id) => self.print_of_exec(id, true, &bytes)?,
                Message::Print { bytes } => self.print(0, &bytes)?,
                Message::Assert { bytes } => self.print(1, &bytes)?,
                Message::Trouble { trouble } => self.hear(stage, id, trouble)?,
                Message::Called { ends } => self.look_at_call(stage, id, ends)?,
                Message::Obeyed { .. } => return Err(io::Error::from(io::ErrorKind::InvalidData).into()),
                Message::GoFunctions { address, names } => {
                    let mut data = Vec::new();
                    line::Field::write(&self.process(id).go_functions(address, &names), &mut data);
                    self.stalls.has_goroutines |= self.process(id).go_text != 0;
                    self.reply(id, Ok(Reply { data, ..Reply::default() }))?;
                }
                Message::Refused { name } => {
                    self.reports
                        .push(Report::Refused(Refusal::Feature(String::from_utf8_lossy(&name).into_owned())));
                }
                Message::Traced { now, thread, number, arguments, path, result } => {
                    let path = String::from_utf8_lossy(&path).into_owned();
                    let call = TracedCall { now, process: id, thread, number, arguments, path, result };
                    self.tracer.iter_mut().for_each(|tracer| tracer(&call));
                }
                Message::Executes { path, arguments, directory, environment } => {
                    let mut execution = debugger::Execution { path, arguments };
                    self.rewrite(stage, id, &mut execution, (directory, environment))?;
                    self.hear_of_execution(id, execution)?
                }
                Message::Halted { why } => self.hear_of_halt(id, why)?,
                Message::AwaitsInput => self.note_wait_for_input(id, true),
                Message::OfFiles { message } => self.handle_files(stage, turn, message)?,
                Message::OfStalls { thread, message } => self.handle_stalls(stage, turn, thread, message)?,
                Message::OfSockets { message } => self.handle_sockets(turn, message)?,
                Message::OfProcesses { message: line::ProcessMessage::Answer { error, data } } => {
                    self.member(id).answer = Reply { result: error.into(), data, ..Reply::default() };
                    return Ok(());
                }
                Message::OfProcesses { message } => self.handle_processes(stage, turn, message)?,
            }
        }
    }

    fn reply(&mut self, id: i32, answer: Result<Reply, Errno>) -> io::Result<()> {
        let failed = |error: Errno| Reply { result: -i64::from(error.raw_os_error()), ..Reply::default() };
        self.process(id).send(&answer.unwrap_or_else(failed))
    }

    fn hear(&mut self, stage: &Stage, id: i32, trouble: line::Trouble) -> Result<(), Trouble> {
        Err(match trouble {
            line::Trouble::MissingCall { number } => {
                self.reports.push(Report::Refused(Refusal::Call(number)));
                return Ok(());
            }
            line::Trouble::CannotExecute { error } => {
                Trouble::CannotExecute(io::Error::from_raw_os_error(error).to_string())
            }
            line::Trouble::NeverRests { addresses } => {
                self.stuck_in = self.process(id).hottest_function(&addresses);
                self.show_hang(stage, Some(id));
                Trouble::NeverRests
            }
            line::Trouble::TooMuchMemory => Trouble::TooMuchMemory,
            line::Trouble::OldKernel => Trouble::OldKernel,
            line::Trouble::Panic { text } => {
                Trouble::Failed(format!("the loader {}", String::from_utf8_lossy(&text)))
            }
        })
    }

    fn print(&mut self, stream: usize, bytes: &[u8]) -> Result<(), Trouble> {
        self.printed += bytes.len() as u64;
        if self.printed > self.launch.output_limit {
            return Err(Trouble::TooMuchOutput);
        }
        self.take_lines(stream, bytes);
        Ok(())
    }

    fn take_lines(&mut self, stream: usize, bytes: &[u8]) {
        let line = &mut self.unfinished[stream];
        for part in bytes.split_inclusive(|byte| *byte == b'\n').flat_map(|part| part.chunks(LONGEST_LINE)) {
            line.extend_from_slice(part);
            let is_broken = stream == 0 && line.len() >= LONGEST_LINE && !line.ends_with(b"\n");
            if line.ends_with(b"\n") || is_broken {
                let text = String::from_utf8_lossy(line).trim_end().to_owned();
                self.reports.push(if stream == 0 { Report::Printed(text) } else { Report::Asserted(text) });
                line.clear();
                // The rest of a line must not look like a line that begins with `FAIL`.
                line.extend_from_slice(if is_broken { "…".as_bytes() } else { b"" });
            }
        }
    }
}
