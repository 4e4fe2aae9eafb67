//! Finds the duties that a server at rest leaves undone for too long.

use std::{collections::BTreeMap, time::Duration};

use trial_model::{time::Instant, units::NodeId};
use trial_trace::world_event::WorldEvent;

/// Timers of a server may be so much later than its settings say.
const SLACK: Duration = Duration::from_millis(100);

/// Since when each duty of each server has been due at every look, on the server's own clock.
///
/// A duty must differ from the next one of its kind: it may have been done between two looks.
pub(crate) struct Overdue<Duty>(BTreeMap<NodeId, BTreeMap<Duty, Instant>>);

impl<Duty> Default for Overdue<Duty> {
    fn default() -> Self {
        Overdue(BTreeMap::new())
    }
}

impl<Duty: Ord + Clone> Overdue<Duty> {
    /// A new process has no duties yet.
    pub fn world(&mut self, event: &WorldEvent) {
        if let WorldEvent::NodeStarted { node } = event {
            self.0.remove(node);
        }
    }

    /// Takes the news that some duties are not due, between two looks.
    pub fn release(&mut self, node: NodeId, is_released: impl Fn(&Duty) -> bool) {
        if let Some(known) = self.0.get_mut(&node) {
            known.retain(|duty, _| !is_released(duty));
        }
    }

    /// Takes all duties that are due at a look, each with the time that the server has for it. Returns the least of those
    /// that have become overdue, and how long it has been due. No duty is returned twice.
    pub fn look(
        &mut self,
        node: NodeId,
        now: Instant,
        due: impl IntoIterator<Item = (Duty, Duration)>,
    ) -> Option<(Duty, Duration)> {
        let known = self.0.entry(node).or_default();
        let (before, mut overdue) = (std::mem::take(known), Vec::new());
        for (duty, patience) in due {
            let mut since = before.get(&duty).copied().unwrap_or(now);
            if now.since(since) > patience.saturating_add(SLACK) {
                overdue.push((duty.clone(), now.since(since)));
                since = Instant::FOREVER;
            }
            known.insert(duty, since);
        }
        overdue.into_iter().min()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_duty_is_overdue_once_and_only_if_it_was_due_at_every_look() {
        let (mut overdue, node, second) = (Overdue::default(), NodeId(1), Duration::from_secs(1));
        let looks = [(0, "ab"), (1, "a"), (2, "ba"), (3, "ab"), (4, "ab")].map(|(at, due)| {
            overdue.look(node, Instant::ZERO + second * at, due.chars().map(|duty| (duty, second)))
        });
        assert_eq!(looks, [None, None, Some(('a', second * 2)), None, Some(('b', second * 2))]);
    }
}
