//! Records the events of a failing run, with their times.

use std::sync::{Arc, Mutex};

use trial_model::{event::EventKind, time::Instant};
use trial_sim::{
    Run, Scenario,
    trace::{Reader, Step, is_chatter, is_conversation, names::RunNames, world_event::WorldEvent},
};

use super::shrinker::Shrinker;
use crate::scenario::values::{PartitionName, TriggerKind, WorldKind};

/// An event that a fault could wait for.
#[derive(Clone, Debug, PartialEq)]
pub struct ObservedEvent {
    /// When it happened.
    pub at: Instant,
    /// Its kind.
    pub kind: TriggerKind,
    /// The partition that it is about, if any.
    pub partition: Option<PartitionName>,
    /// Whether its kind is very frequent.
    pub chatter: bool,
}

struct EventRecorder(Arc<Mutex<Vec<ObservedEvent>>>);

impl EventRecorder {
    fn note(&self, event: ObservedEvent) {
        self.0.lock().unwrap_or_else(std::sync::PoisonError::into_inner).push(event);
    }
}

impl Reader for EventRecorder {
    fn step(&mut self, step: Step<'_>, names: &RunNames) {
        // More logging would move a fault that waits for a printed line.
        for event in
            step.events.iter().filter(|it| it.kind() != EventKind::ProgramPrinted && !is_conversation(it))
        {
            let partition = event.partition().and_then(|it| {
                let topic = names.topic(it.topic)?.to_string();
                Some(PartitionName { topic, partition: it.partition })
            });
            let kind = TriggerKind::Node(event.kind());
            self.note(ObservedEvent { at: step.at, kind, partition, chatter: is_chatter(event) });
        }
    }

    fn world(&mut self, at: Instant, event: &WorldEvent, _names: &RunNames) {
        let kind = match event {
            WorldEvent::NodeStarted { .. } => WorldKind::Start,
            WorldEvent::NodeStopped { .. } => WorldKind::Crash,
            WorldEvent::Paused { .. } => WorldKind::Pause,
            WorldEvent::Resumed { .. } => WorldKind::Resume,
            _ => return,
        };
        self.note(ObservedEvent { at, kind: TriggerKind::World(kind), partition: None, chatter: false });
    }
}

/// Runs a scenario; returns the run and its events in order.
pub fn read(shrinker: &mut Shrinker<'_>, scenario: &Scenario) -> Option<(Run, Vec<ObservedEvent>)> {
    let all = Arc::new(Mutex::new(Vec::new()));
    let run = shrinker.watch(scenario, vec![Box::new(EventRecorder(all.clone()))])?;
    let observed = std::mem::take(&mut *all.lock().unwrap_or_else(std::sync::PoisonError::into_inner));
    Some((run, observed))
}
