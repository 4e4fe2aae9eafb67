//! Does a program work, or only show that it is alive? A periodic checkpoint and a heartbeat record are no work.

use std::{collections::BTreeMap, time::Duration};

use trial_judge::wire::{RecordHash, WireFact};
use trial_model::{
    event::Event,
    time::Instant,
    units::{NodeId, TopicId},
};
use trial_trace::{is_conversation, names::RunNames};

/// Events that follow each other within this time are one beat.
const BEAT: Duration = Duration::from_millis(400);
/// A rhythm is steady after so many like intervals.
const STEADY: u32 = 2;

/// The times of something that may be periodic.
#[derive(Default)]
struct Rhythm {
    /// When the last beat began.
    beat: Instant,
    last: Instant,
    interval: Duration,
    like_intervals: u32,
}

impl Rhythm {
    fn beats(&mut self, now: Instant) {
        if now.since(self.last) > BEAT {
            let interval = now.since(self.beat);
            let is_like = interval.abs_diff(self.interval) <= interval / 4;
            self.like_intervals = if is_like { self.like_intervals + 1 } else { 0 };
            (self.beat, self.interval) = (now, interval);
        } else if now.since(self.beat) > BEAT {
            self.like_intervals = 0;
        }
        self.last = now;
    }

    fn is_steady(&self) -> bool {
        self.like_intervals >= STEADY
    }
}

/// When the programs last did something new.
#[derive(Default)]
pub struct Activity {
    /// The last work.
    pub worked: Instant,
    /// The last work or heartbeat.
    pub stirred: Instant,
    syncs: BTreeMap<NodeId, Rhythm>,
    /// The records of each program in each topic, and the last one.
    records: BTreeMap<(TopicId, NodeId), (Rhythm, Option<RecordHash>)>,
    /// Whether the last record of each topic was a heartbeat.
    has_heartbeat: BTreeMap<TopicId, bool>,
}

impl Activity {
    /// Takes a step of a program.
    pub fn step(
        &mut self,
        now: Instant,
        node: NodeId,
        facts: &[WireFact],
        events: &[Event],
        names: &RunNames,
    ) {
        for fact in facts {
            let WireFact::Sends { topic, records, .. } = fact else { continue };
            let (rhythm, last) = self.records.entry((*topic, node)).or_default();
            rhythm.beats(now);
            let is_named = names.topic(*topic).is_some_and(|name| name.as_str().contains("heartbeat"));
            self.has_heartbeat.insert(
                *topic,
                is_named || (rhythm.is_steady() && records.iter().all(|it| Some(it.0) == *last)),
            );
            *last = records.last().map(|it| it.0);
        }
        for event in events.iter().filter(|it| !is_conversation(it)) {
            let is_periodic = match event {
                Event::ProgramPrinted { .. } | Event::ProgramAsserted { .. } | Event::ProgramWrote { .. } => {
                    continue;
                }
                Event::ProgramSynced { .. } => {
                    let rhythm = self.syncs.entry(node).or_default();
                    rhythm.beats(now);
                    rhythm.is_steady()
                }
                _ => event.partition().is_some_and(|it| self.has_heartbeat.get(&it.topic) == Some(&true)),
            };
            self.stirred = now;
            if !is_periodic {
                self.worked = now;
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn is_steady(millis: impl IntoIterator<Item = u64>) -> bool {
        let mut rhythm = Rhythm::default();
        millis.into_iter().for_each(|at| rhythm.beats(Instant(at * 1_000_000)));
        rhythm.is_steady()
    }

    #[test]
    fn only_short_beats_at_like_intervals_are_steady() {
        assert!(is_steady([1_000, 4_000, 4_010, 7_100, 10_000, 10_020]));
        assert!(!is_steady([1_000, 4_000, 5_000, 10_000]));
        assert!(!is_steady((1..100).map(|nth| nth * 100)), "work without a pause");
        assert!(!is_steady([3_000, 6_000, 9_000, 12_000, 12_300, 12_600]), "work that begins with a beat");
    }
}
