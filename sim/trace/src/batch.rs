//! Collects steps until there are enough to show them to the observers at once.

use std::{any::Any, ops::Range, sync::Arc};

use trial_model::{
    event::{Event, RecordTag},
    time::Instant,
    units::{NodeId, NodeRole},
};

use crate::{InputKind, Step};

/// A message to the observer from a watch or from guests. The world only carries it.
pub type Aside = Arc<dyn Any + Send + Sync>;

/// A batch is shown when its steps and events together reach this number.
///
/// The simulation and the checks each need more code than fits into a processor's nearest cache. So it is faster to
/// simulate many steps and then judge them all than to judge each step before the next one is simulated.
const FULL: usize = 1_024;

/// The steps of some instants, ordered by time, then by node, then by the node's own order.
#[derive(Clone, Default)]
pub struct Batch {
    steps: Vec<BatchedStep>,
    /// The events of all steps. Each step has a range of them.
    pub events: Vec<Event>,
    /// How many events of the trace come before these.
    pub earlier: usize,
    /// How many of the steps belong to closed instants.
    closed: usize,
    /// What watches and guests have for the observer.
    pub asides: Vec<Aside>,
    /// The events that create topics.
    pub named: Vec<Event>,
    /// The records whose `send` blocks, and since when.
    pub blocked: Vec<(Instant, NodeId, RecordTag)>,
}

/// A step with events. An instant in which no node reported an event has a single entry without events.
#[derive(Clone)]
struct BatchedStep {
    at: Instant,
    node: NodeId,
    nth: u64,
    input: InputKind,
    events: Range<u32>,
}

impl Batch {
    /// Adds a step of the current instant. Takes the events out of `events`.
    #[inline]
    pub fn add(&mut self, at: Instant, node: NodeId, nth: u64, input: InputKind, events: &mut Vec<Event>) {
        let first = self.events.len() as u32;
        self.events.append(events);
        self.steps.push(BatchedStep { at, node, nth, input, events: first..self.events.len() as u32 });
    }

    /// Closes the instant `at`. Returns the index of its first step, for [`Batch::since`].
    #[inline]
    pub fn close_instant(&mut self, at: Instant) -> usize {
        let first = self.closed;
        match self.steps.len() - first {
            0 => {
                let events = 0..0;
                self.steps.push(BatchedStep {
                    at,
                    node: NodeId(0),
                    nth: 0,
                    input: InputKind::Deadline,
                    events,
                });
            }
            1 => {}
            _ => self.steps[first..].sort_unstable_by_key(|step| (step.node, step.nth)),
        }
        self.closed = self.steps.len();
        first
    }

    /// Reorders the instant that has just been closed. In a combined server of Apache Kafka, the broker applies metadata
    /// in the instant in which its controller commits it.
    pub fn put_controllers_first(&mut self, first: usize) {
        self.steps[first..].sort_by_key(|step| step.node.role() != NodeRole::Controller);
    }

    /// The closed steps from index `first` on that have events.
    pub fn since(&self, first: usize) -> impl Iterator<Item = Step<'_>> {
        let steps = self.steps[first..self.closed].iter().filter(|step| !step.events.is_empty());
        steps.map(|step| self.step(step))
    }

    /// The steps of all closed instants, each with a flag that is true for the last step of its instant.
    pub fn instants(&self) -> impl Iterator<Item = (Step<'_>, bool)> {
        self.steps[..self.closed].iter().enumerate().map(|(nth, step)| {
            let ends = self.steps[..self.closed].get(nth + 1).is_none_or(|next| next.at != step.at);
            (self.step(step), ends)
        })
    }

    fn step(&self, step: &BatchedStep) -> Step<'_> {
        let &BatchedStep { at, node, nth, input, ref events } = step;
        Step { at, node, nth, input, events: &self.events[events.start as usize..events.end as usize] }
    }

    /// Whether it is time to show the batch.
    pub fn is_full(&self) -> bool {
        self.steps.len() + self.events.len() >= FULL
    }

    /// Takes out the closed instants and leaves the steps of the current one. `empty` is an empty batch whose memory is
    /// used for them.
    pub fn take(&mut self, empty: Batch) -> Batch {
        let mut taken = std::mem::replace(self, empty);
        if taken.closed < taken.steps.len() {
            self.steps.extend(taken.steps.drain(taken.closed..));
            let first = self.steps[0].events.start;
            self.events.extend(taken.events.drain(first as usize..));
            for step in &mut self.steps {
                step.events = step.events.start - first..step.events.end - first;
            }
        }
        self.earlier = taken.earlier + taken.events.len();
        taken
    }

    /// Empties the batch and keeps its memory.
    pub fn clear(&mut self) {
        self.steps.clear();
        self.events.clear();
        self.closed = 0;
        self.asides.clear();
        self.named.clear();
        self.blocked.clear();
    }
}

#[cfg(test)]
mod tests {
    use trial_model::units::{Offset, TopicPartition};

    use super::*;

    fn written(ends: &[u64]) -> Vec<Event> {
        let event = |end: &u64| Event::Written { partition: TopicPartition::default(), end: Offset(*end) };
        ends.iter().map(event).collect()
    }

    fn shown(batch: &Batch) -> Vec<(u64, u32, u64, usize, bool)> {
        let steps = batch.instants();
        steps.map(|(step, ends)| (step.at.0, step.node.0, step.nth, step.events.len(), ends)).collect()
    }

    #[test]
    fn steps_of_an_instant_are_ordered_by_node() {
        let mut batch = Batch::default();
        for (node, nth, ends) in [(2, 7, &[1, 2][..]), (1, 4, &[3]), (1, 3, &[4, 5, 6])] {
            batch.add(Instant(1), NodeId(node), nth, InputKind::Disk, &mut written(ends));
        }
        assert_eq!(batch.close_instant(Instant(1)), 0);
        assert_eq!(batch.close_instant(Instant(2)), 3, "an instant in which no node acts has no steps");
        assert_eq!(
            shown(&batch),
            [(1, 1, 3, 3, false), (1, 1, 4, 1, false), (1, 2, 7, 2, true), (2, 0, 0, 0, true)]
        );
        let events: Vec<Event> = batch.since(0).flat_map(|step| step.events.to_vec()).collect();
        assert_eq!(events, written(&[4, 5, 6, 3, 1, 2]));
    }

    #[test]
    fn the_current_instant_stays_in_the_batch() {
        let mut batch = Batch::default();
        batch.add(Instant(1), NodeId(1), 1, InputKind::Disk, &mut written(&[1, 2]));
        batch.close_instant(Instant(1));
        batch.add(Instant(2), NodeId(2), 1, InputKind::Disk, &mut written(&[3]));
        batch.add(Instant(2), NodeId(1), 2, InputKind::Disk, &mut written(&[4, 5]));
        assert_eq!(shown(&batch.take(Batch::default())), [(1, 1, 1, 2, true)]);
        batch.close_instant(Instant(2));
        assert_eq!(shown(&batch), [(2, 1, 2, 2, false), (2, 2, 1, 1, true)]);
        let events: Vec<Event> = batch.since(0).flat_map(|step| step.events.to_vec()).collect();
        assert_eq!(events, written(&[4, 5, 3]));
    }
}
