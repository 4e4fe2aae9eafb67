//! `--stacks` and `--core`: takes a snapshot of a node's processes during a replay.

use std::{
    io::{self, BufRead},
    sync::{Arc, Mutex, PoisonError},
};

use serde::Deserialize;
use serde_json::{Value, json};
use trial_debug::{Report, Snapshot, SnapshotSink};
use trial_library::report::hangs;
use trial_model::{event::EventKind, time::Instant};
use trial_sim::guests::visit::{AfterVisit, Point};

use super::{
    Exit, Format, Moment, Output, Summary, TRACE, event_snapshot, same_digest,
    stop::{Lives, Stop, Target},
    trace_file,
};
use crate::{report::commands::quoted, shown::ShowPath};

/// Makes the text and the JSON for a snapshot.
pub(super) type Work = Arc<dyn Fn(&mut Snapshot) -> Result<(String, Value), String> + Send + Sync>;

/// The result of [`Work`], and whether a thread stood in a system call.
pub(super) type Examined = Result<((String, Value), bool), String>;

/// Where the snapshot is taken.
#[derive(Clone)]
struct Plan {
    stop: Stop,
    /// For an event of the node: the kinds of its events up to that one. They begin with `stop.event`'s step if that is
    /// known, else with the instant.
    kinds: Vec<String>,
    /// Whether a hang at any time takes the place of `stop`.
    prefers_hang: bool,
}

pub(super) fn stacks(target: &Target<'_>, at: Option<Moment>, output: &mut Output) -> Result<Exit, String> {
    let secrets = trial_sim::secrets::Secrets::of(&target.recording.scenario);
    let work = move |snapshot: &mut Snapshot| {
        let stacks = trial_debug::stacks(snapshot);
        Ok((secrets.redacted(&stacks.to_string()), secrets.redacted_json(stacks.to_json())))
    };
    show(target, at, Arc::new(work), output)
}

pub(super) fn core(target: &Target<'_>, at: Option<Moment>, output: &mut Output) -> Result<Exit, String> {
    let (directory, name) = (target.common.out.join("cores"), target.name.clone());
    let work = move |snapshot: &mut Snapshot| {
        let cores = trial_debug::write_core(snapshot, &directory, &name)
            // A core file has the program's secrets.
            .and_then(|cores| std::fs::write(directory.join(".gitignore"), "*\n").map(|()| cores))
            .map_err(|error| trial_library::saved::rundir::no_place(&directory, &error))?;
        let mut text = String::new();
        for core in &cores {
            text += &format!("\n{}: {}\n", core.path.shown(), core.command);
            for (words, install) in &core.readers {
                let command: Vec<_> = words.iter().map(|it| quoted(it)).collect();
                text += &format!("  {}\n", command.join(" "));
                text.extend(install.map(|how| format!("    {} is not installed: {how}\n", words[0])));
            }
        }
        Ok((
            text,
            cores
                .iter()
                .map(|it| json!({ "command": it.command, "core": it.path.to_string_lossy() }))
                .collect(),
        ))
    };
    show(target, at, Arc::new(work), output)
}

pub(super) fn examine(work: &Work, snapshot: io::Result<Snapshot>) -> Examined {
    let mut snapshot = snapshot.map_err(|error| format!("the processes cannot be copied: {error}"))?;
    Ok((work(&mut snapshot)?, snapshot.running.is_some()))
}

/// The moment that the report of a repro names for this node.
fn moment_of_repro(target: &Target<'_>) -> Option<Moment> {
    let recording = target.recording;
    let [program, at] = recording.scenario.origin.as_ref()?.focus.as_ref()?;
    at.parse().ok().filter(|_| *program == target.name && recording.is_of_this_code() && !recording.changed)
}

/// Replays the run and examines the snapshot. The flag is true if that is of a hang.
fn take(
    target: &Target<'_>,
    at: Option<Moment>,
    work: &Work,
) -> Result<(Plan, Summary, bool, Examined), String> {
    let plan_of = |stop: Stop| {
        let kinds = stop.event.iter().flat_map(|it| &it.events).map(|it| it.kind().name().into()).collect();
        Plan { stop, kinds, prefers_hang: at.is_none() }
    };
    let plan = match (Plan::of_recording(target, at), at.or_else(|| moment_of_repro(target))) {
        (Some(plan), _) => plan,
        (None, Some(Moment::Event(number))) => {
            let (stop, summary, examined) = event_snapshot::take(target, number, work.clone())?;
            let plan = plan_of(stop);
            let is_then = |at: u64| plan.kinds.is_empty() && at == plan.stop.at.0;
            let hangs = summary
                .hangs
                .iter()
                .any(|it| it.node == target.node && (plan.prefers_hang || is_then(it.at)));
            let stalls = summary.programs.stalls.iter().any(|it| is_then(it.at));
            match examined {
                Some(examined) if !hangs && !stalls => return Ok((plan, summary, false, examined)),
                _ => plan,
            }
        }
        (None, at) => plan_of(target.stop(at)?),
    };
    let taken = Arc::new(Mutex::new(None));
    let sink = |is_hang: bool| -> SnapshotSink {
        let (taken, work) = (taken.clone(), work.clone());
        Arc::new(move |snapshot| {
            let mut taken = taken.lock().unwrap_or_else(PoisonError::into_inner);
            if is_hang || taken.is_none() {
                *taken = Some((is_hang, examine(&work, snapshot)));
            }
        })
    };
    let (lives, summary, run) = plan.clone().replay(target, sink(false), sink(true));
    let taken = taken.lock().unwrap_or_else(PoisonError::into_inner).take();
    let (is_hang, result) = taken.ok_or_else(|| {
        let missed = target.missed(&plan.stop, &lives, &run);
        match same_digest(target.recording, &summary, false) {
            Some(false) => format!("{missed}\n{}", target.comparison(&summary).trim_end()),
            _ => missed,
        }
    })?;
    Ok((plan, summary, is_hang, result))
}

fn show(target: &Target<'_>, at: Option<Moment>, work: Work, output: &mut Output) -> Result<Exit, String> {
    let (plan, summary, is_hang, result) = take(target, at, &work)?;
    let ((mut text, processes), is_in_call) = result?;
    let hang = summary
        .hangs
        .iter()
        .find(|it| it.node == target.node && (is_hang && plan.prefers_hang || it.at == plan.stop.at.0));
    if text.is_empty() {
        text = "its command has not begun to run; choose a later moment\n".into();
    } else if !plan.kinds.is_empty() && !is_in_call && hang.is_none() {
        text.insert_str(0, "no thread is marked: this event was not traced to a system call\n");
    }
    match target.common.format {
        Format::Human => {
            let heading = hang.map_or_else(|| format!("{} {}", target.name, plan.stop), hangs::heading);
            output.say(&format!("{heading}\n{text}\n{}", target.comparison(&summary)));
        }
        format => {
            let (at, identical) =
                (hang.map_or(plan.stop.at.0, |it| it.at), same_digest(target.recording, &summary, false));
            output.document(
                format,
                &json!({ "node": target.name, "at": at, "processes": processes, "identical": identical, "replays": target.replays.get() }),
            );
        }
    }
    Ok(Exit::Ok)
}

/// A line of a trace.
#[derive(Deserialize)]
struct TraceLine {
    i: usize,
    t: u64,
    n: String,
    k: String,
}

impl Plan {
    fn at(at: u64, why: Option<String>, kinds: Vec<String>) -> Plan {
        Plan { stop: Stop { at: Instant(at), event: None, why }, kinds, prefers_hang: false }
    }

    /// A run directory tells the moment without a replay. The default is the one that its report names.
    fn of_recording(target: &Target<'_>, at: Option<Moment>) -> Option<Plan> {
        let recording = target.recording;
        let saved = recording.saved.as_ref().filter(|_| recording.is_of_this_code() && !recording.changed)?;
        let hang = saved
            .summary
            .hangs
            .iter()
            .find(|it| it.node == target.node)
            .map(|it| Moment::Time(Instant(it.at)));
        let focus = saved.summary.programs.focus.as_ref().filter(|it| it.program == target.name);
        let number = match at.or(hang).or_else(|| focus?.at.as_ref()?.parse().ok())? {
            Moment::Time(at) => return Some(Plan::at(at.0, None, Vec::new())),
            Moment::Event(number) => number,
        };
        let parse = |line: &String| serde_json::from_str::<TraceLine>(line).ok();
        let lines = || Some(trace_file::open(&saved.dir.join(TRACE)).ok()?.1.lines().map_while(Result::ok));
        let wanted = parse(&lines()?.nth(number)?).filter(|it| it.i == number)?;
        let start = format!("\"t\":{},\"n\":{},", wanted.t, json!(target.name));
        let own = lines()?
            .take(if wanted.n == target.name { number + 1 } else { 0 })
            .filter(|it| it.contains(&start));
        let kinds = own.filter_map(|it| Some(parse(&it)?.k)).collect();
        Some(Plan::at(wanted.t, Some(format!("event #{number}")), kinds))
    }

    /// Which reports may cause the event. A program can print thousands of lines at one time, so these are counted.
    fn filter(&self) -> impl FnMut(&Report) -> bool + use<> {
        let kind = self.kinds.last().cloned().unwrap_or_default();
        let mut left = self.kinds.iter().filter(|it| **it == kind).count();
        move |report| match report {
            _ if !kind.starts_with("program.") && !matches!(report, Report::Asserted(_)) => true,
            Report::Printed(_) => {
                left = left.wrapping_sub(1);
                kind == EventKind::ProgramPrinted.name() && left == 0
            }
            Report::Asserted(_) => kind == EventKind::ProgramAsserted.name(),
            _ => kind != EventKind::ProgramPrinted.name(),
        }
    }

    /// `sink` gets the best snapshot first: from within the call, else after the instant, else before it.
    fn replay(
        self,
        target: &Target<'_>,
        sink: SnapshotSink,
        on_hang: SnapshotSink,
    ) -> (Lives, Summary, trial_sim::Run) {
        let (mut before, mut is_watched, mut is_over) =
            (None::<io::Result<Snapshot>>, self.kinds.is_empty(), false);
        target.visit(&target.launch(), Vec::new(), Lives::default(), move |lives, visit| {
            lives.note(visit);
            let (Stop { at, event, .. }, machine) = (&self.stop, &mut *visit.machine);
            match visit.point {
                Point::BeforeStep(step) => {
                    machine.on_hang = (self.prefers_hang || visit.now == *at && self.kinds.is_empty())
                        .then(|| on_hang.clone());
                    machine.stalls.sink = (visit.now == *at && self.kinds.is_empty()).then(|| sink.clone());
                    if !is_watched && event.as_ref().map_or(visit.now == *at, |it| it.step == step) {
                        machine.watch_for_event(self.kinds.len() - 1, self.filter(), sink.clone());
                        is_watched = true;
                    }
                }
                Point::BeforeInstant(next) if next >= *at && !is_over => {
                    before = machine.is_running().then(|| machine.snapshot(visit.stage)).or(before.take());
                    is_over = next > *at && (is_watched || visit.now > *at);
                    before.take_if(|_| is_over).into_iter().for_each(&*sink);
                }
                _ => {}
            }
            AfterVisit::Continue
        })
    }
}
