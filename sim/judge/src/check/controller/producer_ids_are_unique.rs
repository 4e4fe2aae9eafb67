//! Is every producer id given out only once? (`WB-PidUnique`)

use std::collections::BTreeMap;

use trial_model::{
    event::{Event, EventKind},
    units::{NodeId, Offset, ProducerEpoch, ProducerId},
};

use super::{Check, Cited, Finding, Found, Hears, Label, Name, Scene, Violation, declare};

declare! {
    safety(producer_ids_are_unique, "WB-PidUnique");
    about "No producer id is given out twice, and no two blocks of producer ids overlap.";
    judged_by Check: ProducerIdsAreUnique::default();
    leads_to [producer_state_matches_log no_duplicates acked_records_are_readable];
    finds ProducerIdGivenTwice "producer id is given twice" ["first" "second"];
    finds ProducerIdBlocksOverlap "producer ids from on are allocated twice" ["first" "second"]
        as GaveProducerIdsTwice;
}

/// The ids that were given out, and the blocks with the metadata record that allocated each.
#[derive(Default)]
struct ProducerIdsAreUnique {
    given: BTreeMap<ProducerId, (ProducerEpoch, NodeId, NodeId)>,
    blocks: BTreeMap<ProducerId, (u64, Offset, NodeId)>,
}

impl Check for ProducerIdsAreUnique {
    fn hears(&self) -> Hears {
        Hears { after: &[EventKind::ProducerIdGiven, EventKind::ProducerIdsAllocated], ..Hears::default() }
    }

    fn after(&mut self, scene: Scene<'_>, event: &Event, found: &mut Found) {
        match *event {
            Event::ProducerIdGiven { id, epoch, to } => {
                let before = self.given.insert(id, (epoch, scene.node, to));
                let Some((_, by, other)) = before.filter(|(known, ..)| *known >= epoch) else { return };
                let node = scene.node;
                found.report(INFO.name, |n| {
                    Violation::new(
                        Finding::ProducerIdGivenTwice,
                        format!("producer id {id} is given out twice"),
                    )
                    .line(Label::First, format!("by {} to {}", Name(n, by), Name(n, other)))
                    .line(Label::Second, format!("by {} to {}", Name(n, node), Name(n, to)))
                });
            }
            Event::ProducerIdsAllocated { broker, first, len, at, .. } => {
                let end = ProducerId(first.0 + u64::from(len));
                let overlapping = self.blocks.range(..end).next_back();
                let other = overlapping.map(|(base, block)| (*base, *block));
                let clash = other.filter(|(base, (end, record, _))| {
                    ProducerId(*end) > first && !(*base == first && *record == at)
                });
                if let Some((base, (end, _, owner))) = clash {
                    found.report(INFO.name, |n| {
                        Violation::new(
                            Finding::ProducerIdBlocksOverlap,
                            format!("producer ids from {first} on are allocated twice"),
                        )
                        .against(Cited::last(&[EventKind::ProducerIdsAllocated]))
                        .line(Label::First, format!("{base}..{end} to {}", Name(n, owner)))
                        .line(Label::Second, format!("{first}..+{len} to {}", Name(n, broker)))
                    });
                } else {
                    self.blocks.insert(first, (first.0 + u64::from(len), at, broker));
                }
            }
            _ => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use trial_model::{
        event::Event,
        units::{Offset, ProducerEpoch, ProducerId},
    };

    use super::INFO;
    use crate::testing::*;

    fn given(id: u64) -> Event {
        Event::ProducerIdGiven { id: ProducerId(id), epoch: ProducerEpoch(0), to: P1 }
    }

    fn block(first: u64, at: u64) -> Event {
        Event::ProducerIdsAllocated {
            broker: b(1),
            first: ProducerId(first),
            len: 1000,
            at: Offset(at),
            active: true,
        }
    }

    #[test]
    fn an_id_given_out_twice_is_reported() {
        let mut bench = Bench::of(INFO.name);
        bench.say(b(1), given(5)).say(b(2), given(5));
        assert_eq!(bench.fired(), 1);
    }

    #[test]
    fn a_block_reported_by_every_controller_counts_once() {
        let mut bench = Bench::of(INFO.name);
        bench.say(c(1), block(0, 40)).say(c(2), block(0, 40)).say(c(1), block(1000, 41)).say(b(1), given(6));
        assert_eq!(bench.fired(), 0);
        bench.say(c(1), block(1000, 45));
        assert_eq!(bench.fired(), 1);
    }
}
