//! Records a cluster while it runs.

use std::{
    collections::HashMap,
    fs::{self, File},
    io::{BufWriter, Write},
    path::{Path, PathBuf},
    sync::{
        Mutex, MutexGuard, PoisonError,
        mpsc::{Receiver, RecvTimeoutError, Sender, channel},
    },
    thread::JoinHandle,
    time::{Duration, Instant as RealTime, SystemTime, UNIX_EPOCH},
};

use serde_json::json;
use trial_model::{event::Event, machine::Input, time::Instant, units::NodeId};
use trial_sim::trace::{self, InputKind, JsonLines, Reader, Step, names::RunNames, world_event::WorldEvent};

use super::{SCENARIO, TRACE};
use crate::{report::Build, scenario::Scenario, shown::ShowPath};

/// How often recorded lines are written to the file. If the process dies, the lines of at most twice this time are
/// lost.
const HAND_OVER: Duration = Duration::from_millis(500);

type Sink = zstd::Encoder<'static, BufWriter<File>>;

enum Line {
    Step(Instant, NodeId, InputKind, Vec<Event>),
    World(Instant, WorldEvent),
}

/// Records events from any thread. No event comes before its cause.
pub struct Recording {
    began: RealTime,
    state: Mutex<State>,
}

struct State {
    /// The time of the last line.
    last: Instant,
    /// The last input of each node.
    given: HashMap<NodeId, InputKind>,
    /// Where lines go to be written; `None` once the recording has ended.
    lines: Option<Sender<Line>>,
    writing: Option<JoinHandle<Result<u64, String>>>,
}

impl Recording {
    /// Starts a recording in the new directory `dir`. `scenario` describes the cluster and the clients that
    /// run.
    ///
    /// Fails if the directory is not empty or cannot be written.
    pub fn begin(dir: &Path, scenario: &Scenario) -> Result<Recording, String> {
        let (sink, path) = open(dir, scenario)?;
        let mut names = RunNames::default();
        for (node, name) in scenario.client_names() {
            names.call(node, &name);
        }
        let (lines, receiver) = channel();
        let writing = std::thread::spawn(move || write(&receiver, JsonLines::exact(sink), names, &path));
        let (given, writing) = (HashMap::new(), Some(writing));
        let state = State { last: Instant::ZERO, given, lines: Some(lines), writing };
        Ok(Recording { began: RealTime::now(), state: Mutex::new(state) })
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// The current time, later than at every earlier call.
    fn tick(&self, state: &mut State) -> Instant {
        let now = u64::try_from(self.began.elapsed().as_nanos()).unwrap_or(u64::MAX);
        state.last = Instant(now.max(state.last.0 + 1));
        state.last
    }

    /// Notes the input that a node is about to process.
    pub fn given(&self, node: NodeId, input: &Input) {
        self.state().given.insert(node, input.into());
    }

    /// Records the events of a node's step. Must be called before other nodes can learn of the step.
    pub fn stepped(&self, node: NodeId, events: &[Event]) {
        let mut state = self.state();
        let at = self.tick(&mut state);
        let input = state.given.get(&node).copied().unwrap_or(InputKind::Deadline);
        state.send(Line::Step(at, node, input, events.to_vec()));
    }

    /// Records an event of the world around the nodes, such as a crash.
    pub fn world(&self, event: WorldEvent) {
        let mut state = self.state();
        let at = self.tick(&mut state);
        state.send(Line::World(at, event));
    }

    /// Ends the recording. Returns how many lines it has, or why it could not be written. Later events are
    /// not recorded.
    pub fn end(&self) -> Result<u64, String> {
        let writing = {
            let mut state = self.state();
            state.lines = None;
            state.writing.take()
        };
        let Some(writing) = writing else { return Err("the recording has ended already".into()) };
        writing.join().unwrap_or_else(|_| Err("the recording's writer has panicked".into()))
    }
}

impl State {
    fn send(&mut self, line: Line) {
        if let Some(lines) = &self.lines {
            // If the writer has failed, `end` reports the error.
            let _ = lines.send(line);
        }
    }
}

/// Creates the directory of a recording with its scenario and the header of its trace.
fn open(dir: &Path, scenario: &Scenario) -> Result<(Sink, PathBuf), String> {
    let failed = |path: &Path, why: String| format!("{} cannot be written: {why}", path.shown());
    fs::create_dir_all(dir).map_err(|error| failed(dir, error.to_string()))?;
    let mut there = fs::read_dir(dir).map_err(|error| failed(dir, error.to_string()))?;
    if there.next().is_some() {
        return Err(format!("{} is not empty: a recording needs an empty directory", dir.shown()));
    }
    let path = dir.join(SCENARIO);
    let text = serde_json::to_string_pretty(&Scenario { schema: None, ..scenario.clone() });
    let text = text.map_err(|error| failed(&path, error.to_string()))?;
    fs::write(&path, text + "\n").map_err(|error| failed(&path, error.to_string()))?;
    let path = dir.join(TRACE);
    let begin = || -> std::io::Result<Sink> {
        let mut sink = zstd::Encoder::new(BufWriter::new(File::create(&path)?), 1)?;
        writeln!(sink, "{}", header(scenario))?;
        Ok(sink)
    };
    let sink = begin().map_err(|error| failed(&path, error.to_string()))?;
    Ok((sink, path))
}

/// Records a simulated run in the same format, so that it can be checked like a live cluster.
///
/// Fails as [`Recording::begin`] does. A later write error shows only when the recording is read.
pub fn simulated(dir: &Path, scenario: &Scenario) -> Result<Box<dyn Reader>, String> {
    let (sink, _) = open(dir, scenario)?;
    Ok(Box::new(JsonLines::exact(sink.auto_finish())))
}

fn header(scenario: &Scenario) -> serde_json::Value {
    let began = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    let mut header =
        trace::header(scenario, "nanoseconds since it began, which is in milliseconds since 1970");
    header["began"] = json!(u64::try_from(began.as_millis()).unwrap_or(u64::MAX));
    header["build"] = json!(Build::this());
    header["columns"]["w"] = json!("what was done");
    header
}

fn write(
    receiver: &Receiver<Line>,
    mut lines: JsonLines<Sink>,
    mut names: RunNames,
    path: &Path,
) -> Result<u64, String> {
    let mut nth = 0;
    let mut handed_over = RealTime::now();
    loop {
        let line = match receiver.recv_timeout(HAND_OVER) {
            Ok(line) => Some(line),
            Err(RecvTimeoutError::Timeout) => None,
            Err(RecvTimeoutError::Disconnected) => break,
        };
        match line {
            Some(Line::Step(at, node, input, events)) => {
                events.iter().for_each(|event| names.learn(event));
                nth += 1;
                lines.step(Step { at, node, nth, input, events: &events }, &names);
            }
            Some(Line::World(at, event)) => lines.world(at, &event, &names),
            None => {}
        }
        if handed_over.elapsed() >= HAND_OVER {
            lines.flush();
            handed_over = RealTime::now();
        }
    }
    let finish = || {
        let (many, sink) = lines.finish()?;
        sink.finish()?.into_inner().map_err(std::io::IntoInnerError::into_error)?.sync_all()?;
        Ok(many)
    };
    finish().map_err(|error: std::io::Error| format!("{} cannot be written: {error}", path.shown()))
}
