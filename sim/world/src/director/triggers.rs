//! Counts the events that faults wait for.
//!
//! Faults that wait for the same kind of event, with the same node and content, share a counter. So the cost of an event
//! does not grow with the number of faults.

use std::collections::BTreeMap;

use trial_scenario::{
    file::EventPattern,
    values::{Selector, TriggerKind},
};

/// All counters of a run. Faults are named by their index in the plan.
#[derive(Default)]
pub struct Triggers {
    counters: Vec<Counter>,
    /// For each waiting fault: its counter, and the count that starts it.
    waiting: BTreeMap<usize, (usize, u64)>,
    /// The kinds of events that faults wait for.
    awaited: Vec<TriggerKind>,
}

/// Counts the events that match one pattern.
struct Counter {
    pattern: EventPattern,
    seen: u64,
    /// The faults that start at a count, and after how many events each of them starts again.
    due: BTreeMap<u64, Vec<(usize, Option<u64>)>>,
}

impl Triggers {
    /// Lets a fault wait for events. They count from now on, even if it has waited before.
    pub fn arm(&mut self, fault: usize, pattern: &EventPattern) {
        self.disarm(fault);
        let counter = self.counter_of(pattern);
        let every = pattern.every.unwrap_or(1).max(1).into();
        let (after, again) = match pattern.nth {
            Some(nth) => (nth.into(), None),
            None => (every, Some(every)),
        };
        self.wait(fault, counter, after, again);
        self.update_awaited();
    }

    fn counter_of(&mut self, pattern: &EventPattern) -> usize {
        let pattern = EventPattern { nth: None, every: None, after: None, from: None, ..pattern.clone() };
        // A selector that draws a node draws another one for each fault.
        let draws = matches!(
            pattern.node,
            Some(Selector::Any(_) | Selector::Follower(_) | Selector::StandbyController)
        );
        let shared = self.counters.iter().position(|it| it.pattern == pattern).filter(|_| !draws);
        shared.unwrap_or_else(|| {
            self.counters.push(Counter { pattern, seen: 0, due: BTreeMap::new() });
            self.counters.len() - 1
        })
    }

    fn wait(&mut self, fault: usize, counter: usize, after: u64, again: Option<u64>) {
        let at = self.counters[counter].seen + after;
        self.counters[counter].due.entry(at).or_default().push((fault, again));
        self.waiting.insert(fault, (counter, at));
    }

    /// A fault waits no longer.
    pub fn disarm(&mut self, fault: usize) {
        let Some((counter, at)) = self.waiting.remove(&fault) else { return };
        let due = &mut self.counters[counter].due;
        if let Some(faults) = due.get_mut(&at) {
            faults.retain(|(other, _)| *other != fault);
            if faults.is_empty() {
                due.remove(&at);
            }
        }
        self.update_awaited();
    }

    /// No fault waits any longer.
    pub fn clear(&mut self) {
        *self = Triggers::default();
    }

    /// Whether any fault waits for events of this kind.
    pub fn awaits(&self, kind: TriggerKind) -> bool {
        self.awaited.contains(&kind)
    }

    /// Whether no fault waits for an event.
    pub fn is_empty(&self) -> bool {
        self.awaited.is_empty()
    }

    /// Counts an event, and returns the faults that it starts, in order. `fits` says whether it has the content of a
    /// pattern. `is_at` says whether a selector means the event's node; it may draw random numbers of the given fault.
    pub fn count(
        &mut self,
        kind: TriggerKind,
        fits: impl Fn(&EventPattern) -> bool,
        mut is_at: impl FnMut(&Selector, usize) -> bool,
    ) -> Vec<usize> {
        let mut started = Vec::new();
        for (at, counter) in self.counters.iter_mut().enumerate() {
            let Some((_, first)) = counter.due.first_key_value().filter(|_| counter.pattern.kind == kind)
            else {
                continue;
            };
            let fault = first[0].0;
            if fits(&counter.pattern) && counter.pattern.node.as_ref().is_none_or(|node| is_at(node, fault)) {
                counter.seen += 1;
                let due = counter.due.remove(&counter.seen).into_iter().flatten();
                started.extend(due.map(|(fault, again)| (fault, at, again)));
            }
        }
        started.sort_unstable();
        for (fault, counter, again) in &started {
            self.waiting.remove(fault);
            if let Some(every) = again {
                self.wait(*fault, *counter, *every, *again);
            }
        }
        if !started.is_empty() {
            self.update_awaited();
        }
        started.into_iter().map(|(fault, ..)| fault).collect()
    }

    fn update_awaited(&mut self) {
        self.awaited.clear();
        for counter in self.counters.iter().filter(|counter| !counter.due.is_empty()) {
            if !self.awaited.contains(&counter.pattern.kind) {
                self.awaited.push(counter.pattern.kind);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{from_value, json};

    use super::*;

    fn pattern(rest: serde_json::Value) -> EventPattern {
        let mut pattern = json!({ "kind": "produce.ack" });
        pattern
            .as_object_mut()
            .expect("it is an object")
            .extend(rest.as_object().cloned().unwrap_or_default());
        from_value(pattern).expect("it is a pattern")
    }

    /// Counts acknowledgements in a partition, and returns which faults each of them starts.
    fn acks(triggers: &mut Triggers, partition: u32, count: usize) -> Vec<Vec<usize>> {
        let kind = pattern(json!({})).kind;
        let about = |it: &EventPattern| it.partition.as_ref().is_none_or(|it| it.partition == partition);
        (0..count).map(|_| triggers.count(kind, about, |_, _| false)).collect()
    }

    #[test]
    fn faults_that_wait_for_the_same_events_share_a_counter() {
        let mut triggers = Triggers::default();
        for (fault, nth) in [3, 1, 3, 2].into_iter().enumerate() {
            triggers.arm(fault, &pattern(json!({ "partition": "orders-0", "nth": nth })));
        }
        assert_eq!(triggers.counters.len(), 1);
        assert!(acks(&mut triggers, 1, 1)[0].is_empty(), "another partition does not count");
        assert_eq!(acks(&mut triggers, 0, 3), [vec![1], vec![3], vec![0, 2]]);
        assert!(triggers.is_empty());
    }

    #[test]
    fn a_fault_that_waits_again_counts_from_the_start() {
        let mut triggers = Triggers::default();
        triggers.arm(0, &pattern(json!({ "every": 2 })));
        triggers.arm(1, &pattern(json!({ "nth": 2 })));
        triggers.arm(2, &pattern(json!({})));
        assert_eq!(acks(&mut triggers, 0, 1), [vec![2]]);
        triggers.arm(1, &pattern(json!({ "nth": 2 })));
        assert_eq!(acks(&mut triggers, 0, 3), [vec![0, 2], vec![1, 2], vec![0, 2]]);
        triggers.disarm(2);
        assert_eq!(acks(&mut triggers, 0, 2), [vec![], vec![0]]);
    }
}
