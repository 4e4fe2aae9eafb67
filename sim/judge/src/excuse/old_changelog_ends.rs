//! A former leader tells an old end of a changelog.

use std::time::Duration;

use trial_model::{
    event::{Event, EventKind, ReplicaRole},
    time::Instant,
    units::{NodeId, Offset, TopicPartition},
};

use super::{Excuse, ExcuseState, Hooks, OnKafka};
use crate::{scene::Scene, setup::JudgeSetup};

pub(super) const EXCUSE: Excuse = Excuse {
    name: "old_changelog_ends",
    is_bug: true,
    lasts: false,
    happens: "a broker that was paused, or partitioned from the controllers, does not know that another one leads a changelog",
    then: "it tells an old end. The store of a `processor` is restored only up to there, and counts too little",
    ticket: "",
    on_kafka: OnKafka::Seen("excuses/store-is-restored-from-a-former-leader"),
};

/// How long the response of a leader that has stepped down may be under way.
const UNDER_WAY: Duration = Duration::from_secs(3);

/// The stores that were restored only up to an end that a former leader has told.
#[derive(Default)]
pub(super) struct OldChangelogEnds {
    partitions: Vec<TopicPartition>,
    /// The ends of the former leaders that have just stepped down, and when they did.
    recent: Vec<(TopicPartition, Offset, Instant)>,
}

impl ExcuseState for OldChangelogEnds {
    fn hears(_: &JudgeSetup) -> Hooks {
        Hooks { before: &[EventKind::FollowerStarted, EventKind::StoreRestoring], ..Hooks::default() }
    }

    fn before(&mut self, scene: Scene<'_>, event: &Event) {
        self.recent.retain(|(.., at)| scene.at.since(*at) <= UNDER_WAY);
        match *event {
            Event::FollowerStarted { partition, .. } => {
                self.recent
                    .extend(old_end(scene, partition, scene.node).map(|end| (partition, end, scene.at)));
            }
            Event::StoreRestoring { partition, changelog, end } => {
                let is_old = self.recent.iter().any(|it| (it.0, it.1) == (changelog, end))
                    || scene.cluster.brokers().any(|(node, _)| old_end(scene, changelog, node) == Some(end));
                self.partitions.extend(is_old.then_some(partition));
            }
            _ => {}
        }
    }
}

/// The end that a broker tells, if it still leads although its successor has committed more.
fn old_end(scene: Scene<'_>, changelog: TopicPartition, broker: NodeId) -> Option<Offset> {
    let known = scene.cluster.partition(changelog)?;
    let replica = known.replica(broker)?;
    let leads = replica.role == Some(ReplicaRole::Leader) && scene.cluster.alive(broker);
    let end = replica.high_watermark.unwrap_or_default();
    (leads && replica.epoch < known.newest_epoch()? && end < known.high_watermark).then_some(end)
}

impl Scene<'_> {
    /// Whether the store of a partition may count too little.
    pub(crate) fn has_old_changelog_end(&self, partition: TopicPartition) -> bool {
        let state = self.state::<OldChangelogEnds>();
        self.grants(&EXCUSE, state.partitions.contains(&partition))
    }
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;
    use trial_model::{
        event::{Event, Payload, RecordTag},
        protocol::transactions::TransactionResult::{self, Commit},
        units::{NodeId, Offset},
    };
    use trial_trace::world_event::Stop;

    use crate::testing::*;

    /// `c1` is the processor. It counts the record at `offset` in transaction number `nth`, which ends with `result`.
    fn counts(bench: &mut Bench, nth: u64, offset: u64, count: u64, result: TransactionResult) {
        bench.opens(C1, nth);
        counted(bench, C1, nth, offset, count);
        bench.ending(C1, nth, result).ended(C1, nth, result);
    }

    fn counted(bench: &mut Bench, node: NodeId, tag: u64, offset: u64, count: u64) {
        let key = Payload(Bytes::from_static(b"k1"));
        let event =
            Event::RecordCounted { partition: P, offset: Offset(offset), key, count, tag: RecordTag(tag) };
        bench.say(node, event).send(node, tag).ack(node, tag, tag);
    }

    /// The changelog ends at 2. Broker 1 knows only the first record, and not that it was replaced.
    #[test]
    fn a_former_leader_may_tell_an_old_end_of_the_changelog() {
        for (runs, end, count, fired) in
            [(true, 1, 1, 0), (false, 1, 1, 1), (true, 0, 1, 1), (true, 2, 1, 1), (true, 1, 3, 1)]
        {
            let mut bench = Bench::of("stores_count_once").begun();
            bench.replicated(0, 1, 7, &[2, 3]).hw(1, 1, 1, &[1, 2, 3]).elect(2, 2, &[2]).leads(2, 2);
            bench.append(b(2), Leader, 1, 2, 8).hw(2, 2, 2, &[2]);
            if !runs {
                bench.stop(b(1), Stop::Crash);
            }
            counts(&mut bench, 1, 3, 1, Commit);
            bench.say(C1, Event::StoreRestoring { partition: P, changelog: P, end: Offset(end) });
            counts(&mut bench, 2, 5, count, Commit);
            assert_eq!(bench.finish().fired(), fired, "broker 1 runs: {runs}, end {end}, count {count}");
        }
    }
}
