//! Do the end offsets that a client is told never decrease? (`BB-endoffset`)

use trial_model::{
    event::{Event, EventKind},
    units::{NodeId, Offset, TopicPartition},
};

use super::{Check, Finding, Found, Hears, Label, Name, Scene, Violation, declare};
use crate::state::Lookup;

declare! {
    safety(end_offsets_never_decrease, "BB-endoffset");
    about "A client never receives a lower end offset of a partition than it knew when it asked (KIP-207).";
    judged_by Check: EndOffsetsNeverDecrease::default();
    leads_to [];
    finds EndOffsetDecreases "{node} is told that {partition} ends earlier than before" ["before" "then"]
        as ToldLowerEnd;
}

/// The end offsets that each client was told.
#[derive(Default)]
struct EndOffsetsNeverDecrease {
    /// For each client, how often it has started, and how many offsets it was told since.
    answers: Lookup<NodeId, (u32, u64)>,
    known_ends: Lookup<(NodeId, TopicPartition), KnownEnds>,
}

/// The end offsets of a partition that a client was told since it started and since the last permitted loss.
#[derive(Default)]
struct KnownEnds {
    life: u32,
    losses: usize,
    /// The end offsets that were higher than all earlier ones. The number in front of each says how many offsets the
    /// client had been told before.
    rises: Vec<(u64, Offset)>,
}

impl Check for EndOffsetsNeverDecrease {
    fn hears(&self) -> Hears {
        Hears { after: &[EventKind::OffsetListed], ..Hears::default() }
    }

    fn after(&mut self, scene: Scene<'_>, event: &Event, found: &mut Found) {
        let Event::OffsetListed { partition: id, latest, offset, asked_after } = *event else { return };
        let node = scene.node;
        let life = scene.cluster.process(node).map_or(0, |process| process.lives);
        let answers = self.answers.entry(node).or_insert((life, 0));
        if answers.0 != life {
            *answers = (life, 0);
        }
        let nth = answers.1;
        answers.1 += 1;
        let Some(offset) = offset.filter(|_| latest) else { return };
        let losses = scene.cluster.partition(id).map_or(0, |partition| partition.losses.len());
        let known_ends = self.known_ends.entry((node, id)).or_default();
        if (known_ends.life, known_ends.losses) != (life, losses) {
            *known_ends = KnownEnds { life, losses, rises: Vec::new() };
        }
        // Of two requests in flight, the one to a former leader may be answered last.
        let known = known_ends.rises.partition_point(|(before, _)| *before < asked_after);
        let before = known.checked_sub(1).map_or(Offset::ZERO, |at| known_ends.rises[at].1);
        let counts = !scene.knows_former_leader(node, id);
        if counts && known_ends.rises.last().is_none_or(|(_, most)| *most < offset) {
            known_ends.rises.push((nth, offset));
        }
        let isolated = scene.setup.client(node).is_some_and(|client| client.read_committed);
        if offset >= before {
            return;
        }
        // ListOffsets names a topic without its id, so the answer may be about a deleted topic of the same name.

        let excuse = scene.excuse(|scene| {
            scene.knows_former_leader(node, id)
                || scene.may_be_of_namesake(id, offset)
                || scene
                    .cluster
                    .partition(id)
                    .is_some_and(|known| scene.excuses_lower_end(known, before, offset, isolated))
        });
        found.report_unless(excuse, INFO.name, |n| {
            Violation::new(
                Finding::EndOffsetDecreases,
                format!("{} receives a lower end offset of {} than before", Name(n, node), Name(n, id)),
            )
            .in_partition(id)
            .by(node)
            .answered()
            .told(
                format!("responded to {} that {} ends at {offset}", Name(n, node), Name(n, id)),
                format!("the client already knew {before}"),
            )
            .line(Label::Before, before.to_string())
            .line(Label::Then, offset.to_string())
        });
    }
}

#[cfg(test)]
mod tests {
    use trial_model::{event::Event, units::Offset};
    use trial_trace::world_event::Stop;

    use super::INFO;
    use crate::testing::*;

    /// An answer to a request that was sent after `asked_after` other answers.
    fn answered(offset: u64, asked_after: u64) -> Event {
        Event::OffsetListed { partition: P, latest: true, offset: Some(Offset(offset)), asked_after }
    }

    #[test]
    fn a_lower_end_offset_is_reported() {
        let mut bench = Bench::of(INFO.name);
        bench.say(C1, listed(9, true)).say(C1, listed(8, true));
        assert_eq!(bench.fired(), 1);
    }

    #[test]
    fn start_offsets_other_clients_and_restarts_are_separate() {
        let mut bench = Bench::of(INFO.name);
        bench.say(C1, listed(9, true)).say(C1, listed(0, false)).say(C9, listed(8, true));
        bench.stop(C1, Stop::Crash).start(C1).say(C1, listed(8, true));
        assert_eq!(bench.fired(), 0);
    }

    #[test]
    fn a_late_answer_may_be_lower() {
        let mut bench = Bench::of(INFO.name);
        bench.say(C1, answered(5, 0)).say(C1, answered(9, 1)).say(C1, answered(8, 1));
        assert_eq!(bench.fired(), 0, "the third request was sent before the second answer");
        bench.say(C1, answered(4, 1));
        assert_eq!(bench.fired(), 1, "but after the first answer");
        bench.say(C1, answered(8, 4));
        assert_eq!(bench.fired(), 2, "the fifth request was sent after all answers");
    }
}
