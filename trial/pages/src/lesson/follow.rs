//! Follows a run: finds the event of each step of a lesson, and measures the lesson's figures.

use std::{
    cell::OnceCell,
    collections::BTreeMap,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
};

use trial_model::{event::Event, time::Instant, units::NodeId};
use trial_sim::{
    Run,
    trace::{
        Reader, Step,
        names::{RunNames, is_internal},
        world_event::{Phase, WorldEvent},
    },
    world::director::workload::BuiltInClients,
};

use super::{
    Guess, Lesson, LessonStep,
    figure::{Claim, Figure, Meter, Reading},
};

/// The event of a lesson's step.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Seen {
    /// When it happened.
    pub at: Instant,
    /// The event as a trace shows it: node, kind and text.
    pub event: String,
}

/// The steps and figures that a run has shown so far.
#[derive(Clone, Default)]
pub struct Follower(Arc<Mutex<Progress>>);

#[derive(Default)]
struct Progress {
    told: StepSearch,
    /// The one step of the variant that goes wrong.
    wrong: StepSearch,
    meters: BTreeMap<Figure, Meter>,
    /// The audit is no part of a lesson.
    is_over: bool,
}

/// Finds the events of steps, in their order.
#[derive(Default)]
struct StepSearch {
    steps: Vec<LessonStep>,
    seen: Vec<Seen>,
    /// How many events have matched the next step.
    matches: u32,
}

/// A follower of a lesson, and the reader that it needs during the run.
pub fn follow(lesson: &Lesson) -> (Follower, Box<dyn Reader>) {
    following(&lesson.steps, std::slice::from_ref(&lesson.wrong.step), lesson.figures())
}

/// The same for the figures of one guess.
pub fn follow_guess(guess: &Guess) -> (Follower, Box<dyn Reader>) {
    following(&[], &[], guess.claims.iter().map(|claim| &claim.figure).chain([&guess.figure]))
}

fn following<'a>(
    steps: &[LessonStep],
    wrong: &[LessonStep],
    figures: impl Iterator<Item = &'a Figure>,
) -> (Follower, Box<dyn Reader>) {
    let meters = figures.map(|figure| (figure.clone(), Meter::default())).collect();
    let progress =
        Progress { told: StepSearch::of(steps), wrong: StepSearch::of(wrong), meters, is_over: false };
    let follower = Follower(Arc::new(Mutex::new(progress)));
    (follower.clone(), Box::new(follower))
}

impl Follower {
    fn progress(&self) -> MutexGuard<'_, Progress> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// The events of the steps, in order. A step that did not happen ends the list.
    pub fn seen(&self) -> Vec<Seen> {
        self.progress().told.seen.clone()
    }

    /// The event of the step of the variant that goes wrong.
    pub(crate) fn seen_wrong(&self) -> Option<Seen> {
        self.progress().wrong.seen.first().cloned()
    }

    /// All figures of the lesson, at the end of the run.
    pub fn readings(&self, lesson: &Lesson, run: &Run) -> Vec<Reading> {
        let figures: Vec<Figure> = self.progress().meters.keys().cloned().collect();
        figures.iter().filter_map(|figure| self.reading(figure, &lesson.labels, run)).collect()
    }

    /// One of them. `labels` has the names of figures of events.
    pub fn reading(&self, figure: &Figure, labels: &BTreeMap<Figure, String>, run: &Run) -> Option<Reading> {
        let reading = self.progress().meters.get(figure)?.reading(figure, run);
        Some(Reading { label: figure.label(labels), ..reading })
    }

    /// A figure of the lesson, at the end of the run. `None` if the run has nothing to measure.
    pub fn measured(&self, figure: &Figure, run: &Run) -> Option<u64> {
        self.progress().meters.get(figure)?.reading(figure, run).value
    }

    /// Whether a claim of the lesson is true of the run.
    pub fn holds(&self, claim: &Claim, run: &Run) -> bool {
        claim.holds(self.measured(&claim.figure, run))
    }
}

/// An event as steps and figures describe it.
pub(super) struct ShownEvent<'a> {
    pub at: Instant,
    pub node: String,
    pub kind: &'a str,
    /// `None` for an event from outside.
    pub stated: Option<(NodeId, &'a Event)>,
    names: &'a RunNames,
    /// Most events are of another kind: their text is not needed.
    text: OnceCell<String>,
}

impl ShownEvent<'_> {
    pub fn text(&self) -> &str {
        self.text.get_or_init(|| self.stated.map_or(String::new(), |(_, it)| it.show(self.names).to_string()))
    }

    pub fn partition(&self) -> Option<String> {
        Some(self.names.partition_name(self.stated?.1.partition()?))
    }

    /// Whether it is about the metadata log or about one of Kafka's own topics.
    fn is_internal(&self) -> bool {
        let id = self.stated.and_then(|(_, event)| event.partition());
        id.is_some_and(|id| {
            id.is_metadata() || self.names.topic(id.topic).is_some_and(|it| is_internal(it.as_str()))
        })
    }
}

impl Progress {
    fn show(&mut self, event: &ShownEvent<'_>) {
        if self.is_over {
            return;
        }
        self.meters.iter_mut().for_each(|(figure, meter)| meter.show(figure, event));
        self.told.show(event);
        self.wrong.show(event);
    }
}

impl StepSearch {
    fn of(steps: &[LessonStep]) -> StepSearch {
        StepSearch { steps: steps.to_vec(), ..StepSearch::default() }
    }

    fn show(&mut self, event: &ShownEvent<'_>) {
        let Some(step) = self.steps.get(self.seen.len()).filter(|step| step.see == event.kind) else {
            return;
        };
        // Coordinators name the partition in which they keep their state.
        let is_of_log = !["group.", "txn.state"].iter().any(|it| event.kind.starts_with(it));
        let fits = step
            .partition
            .as_ref()
            .map_or(!(is_of_log && event.is_internal()), |it| Some(it) == event.partition().as_ref())
            && step.node.as_ref().is_none_or(|it| *it == event.node)
            && step.with.as_ref().is_none_or(|it| event.text().contains(it.as_str()));
        if !fits {
            return;
        }
        self.matches += 1;
        if self.matches == step.nth.unwrap_or(1) {
            self.matches = 0;
            let seen =
                Seen { at: event.at, event: format!("{}  {}  {}", event.node, event.kind, event.text()) };
            let later =
                self.steps[self.seen.len() + 1..].iter().take_while(|step| step.see.is_empty()).count();
            self.seen.extend(std::iter::repeat_n(seen, 1 + later));
        }
    }
}

impl Reader for Follower {
    fn step(&mut self, step: Step<'_>, names: &RunNames) {
        if BuiltInClients::include(step.node) {
            return;
        }
        let mut progress = self.progress();
        for event in step.events {
            let (node, kind, stated) =
                (names.node_name(step.node), event.kind().name(), Some((step.node, event)));
            progress.show(&ShownEvent { at: step.at, node, kind, stated, names, text: OnceCell::new() });
        }
    }

    fn world(&mut self, at: Instant, event: &WorldEvent, names: &RunNames) {
        let (kind, node) = match event {
            WorldEvent::FaultBegan { id, .. } => (id.as_str(), "fault".into()),
            WorldEvent::PhaseBegan(Phase::Audit) => return self.progress().is_over = true,
            _ => match event.trigger_kind().zip(event.node()) {
                Some((kind, node)) => (kind.name(), names.node_name(node)),
                None => return,
            },
        };
        self.progress().show(&ShownEvent { at, node, kind, stated: None, names, text: OnceCell::new() });
    }
}
