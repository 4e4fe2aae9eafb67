//! Judges a recording: which checks fail?

use std::{collections::BTreeSet, path::Path, time::Duration};

use trial_model::{
    event::Event,
    time::Instant,
    units::{NodeId, NodeRole},
};
use trial_sim::{
    check::{self, Judge, Violation},
    simulate::{looked_at, setup_of},
    trace::{
        InputKind, Reader, Step,
        names::SharedNames,
        world_event::{Phase, WorldEvent},
    },
};

use super::{
    SCENARIO,
    read::{RecordedEvent, Trace, Unreadable},
};
use crate::{
    json,
    scenario::{self, Scenario},
    shown::ShowPath,
};

/// The result of checking a recording.
#[derive(Debug)]
pub struct RecordingResult {
    /// The violations.
    pub violations: Vec<Violation>,
    /// How many checks were judged.
    pub checks: usize,
    /// The checks that cannot run on a recording, because they look at the internal state of nodes.
    pub blind: Vec<&'static str>,
    /// Whether the cluster had time to settle, so that the checks for a settled cluster ran.
    pub rested: bool,
    /// Whether clients of the scenario ran, so that their responses were checked.
    pub clients: bool,
    /// How many events the recording has.
    pub events: u64,
    /// How long it lasted.
    pub lasted: Instant,
    /// When it began, in milliseconds since 1970.
    pub began: u64,
    /// Whether the recording ends in the middle.
    pub torn: bool,
}

/// Runs the checks on the recording in `dir`, and passes every step to `readers`. Checks that need the
/// internal state of nodes are left out. Also returns the scenario.
pub fn judge(dir: &Path, readers: &mut [Box<dyn Reader>]) -> Result<(Scenario, RecordingResult), Unreadable> {
    let path = dir.join(SCENARIO);
    let damaged = |why: &str| Unreadable::Damaged(format!("{}: {why}", path.shown()));
    let text = json::text_of(&path).map_err(Unreadable::Damaged)?;
    let scenario = scenario::load(&text, &[]).map_err(|problems| damaged(&json::first(&text, &problems)))?;
    let mut trace = Trace::open(dir)?;
    let (mut judge, began) = (RecordingJudge::of(&scenario), trace.began);
    for entry in trace.by_ref() {
        judge.take(entry?, readers);
    }
    let torn = trace.torn;
    Ok((scenario, judge.end(readers, began, torn)))
}

struct RecordingJudge {
    judge: Judge,
    names: SharedNames,
    /// The events of one node at one instant, collected until another node or instant follows.
    step: Option<(Instant, NodeId, Vec<Event>)>,
    last: Instant,
    /// When the settle phase began, and how long it must last.
    settles: (Option<Instant>, Duration),
    events: u64,
    checks: Vec<&'static str>,
    blind: Vec<&'static str>,
    clients: bool,
}

impl RecordingJudge {
    fn of(scenario: &Scenario) -> RecordingJudge {
        let names = SharedNames::default();
        for (node, name) in scenario.client_names() {
            names.get().call(node, &name);
        }
        let blind: BTreeSet<&'static str> = check::look_inside().into_iter().collect();
        let mut setup = setup_of(scenario);
        setup.except.extend(blind.iter().map(|name| (*name).to_owned()));
        let checks = looked_at(scenario, &blind);
        let named = looked_at(scenario, &BTreeSet::new());
        RecordingJudge {
            judge: Judge::new(setup, Box::new(names.clone())),
            names,
            step: None,
            last: Instant::ZERO,
            settles: (None, scenario.phases.settle.0 / 2),
            events: 0,
            checks,
            blind: blind.into_iter().filter(|name| named.contains(name)).collect(),
            clients: false,
        }
    }

    fn take(&mut self, entry: RecordedEvent, readers: &mut [Box<dyn Reader>]) {
        match entry {
            RecordedEvent::Stated(at, node, event) => {
                self.events += 1;
                self.clients |= node.role() == NodeRole::Client;
                match &mut self.step {
                    Some((when, of, events)) if (*when, *of) == (at, node) => events.push(event),
                    _ => {
                        self.take_step(readers);
                        self.step = Some((at, node, vec![event]));
                    }
                }
            }
            RecordedEvent::Done(at, event) => {
                self.take_step(readers);
                self.end_instant(at);
                match event {
                    WorldEvent::PhaseBegan(Phase::Settle) => self.settles.0 = Some(at),
                    // The audit begins once the cluster has settled or has had enough time.
                    WorldEvent::PhaseBegan(Phase::Audit) => self.settles.1 = Duration::ZERO,
                    _ => {}
                }
                self.judge.world(at, &event);
                let names = self.names.get();
                readers.iter_mut().for_each(|reader| reader.world(at, &event, &names));
            }
        }
    }

    fn end_instant(&mut self, at: Instant) {
        if at > self.last {
            self.judge.end_of_instant(self.last);
            self.last = at;
        }
    }

    fn take_step(&mut self, readers: &mut [Box<dyn Reader>]) {
        let Some((at, node, events)) = self.step.take() else { return };
        self.end_instant(at);
        events.iter().for_each(|event| self.names.get().learn(event));
        self.judge.step(at, node, &events);
        let names = self.names.get();
        let step = Step { at, node, nth: self.events, input: InputKind::Told, events: &events };
        readers.iter_mut().for_each(|reader| reader.step(step, &names));
    }

    fn end(mut self, readers: &mut [Box<dyn Reader>], began: u64, torn: bool) -> RecordingResult {
        self.take_step(readers);
        self.judge.end_of_instant(self.last);
        // As in a simulated run, the checks for a settled cluster run only if it had time to settle.
        let (since, least) = self.settles;
        let rested = !torn && since.is_some_and(|since| self.last >= since + least);
        if rested {
            self.judge.finish(self.last);
        }
        RecordingResult {
            violations: self.judge.violations().to_vec(),
            checks: self.checks.len() - self.judge.not_judged(&self.checks, &[]).len(),
            blind: self.blind,
            rested,
            clients: self.clients,
            events: self.events,
            lasted: self.last,
            began,
            torn,
        }
    }
}
