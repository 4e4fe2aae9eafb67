//! A partition loses the marker of a transaction.

use std::collections::BTreeSet;

use trial_model::{
    event::{Event, EventKind},
    units::TopicPartition,
};

use super::{Excuse, ExcuseState, Hooks, OnKafka};
use crate::{found::Found, scene::Scene, setup::JudgeSetup, state::Partition};

pub(super) const EXCUSE: Excuse = Excuse {
    name: "lost_markers",
    is_bug: true,
    lasts: true,
    happens: "a partition loses the marker of a transaction, or its leader was away while compaction removed it",
    then: "the transaction stays open there, and consumers with `isolation.level=read_committed` wait forever, or its records belong to the next transaction of the producer",
    ticket: "",
    on_kafka: OnKafka::Seen("excuses/unclean-election-loses-a-marker"),
};

/// The partitions of which a replica was away while compaction removed the marker of a transaction.
#[derive(Default)]
pub(super) struct CompactedMarkers(BTreeSet<TopicPartition>);

impl ExcuseState for CompactedMarkers {
    fn hears(_: &JudgeSetup) -> Hooks {
        Hooks { applying: &[EventKind::Appended], ..Hooks::default() }
    }

    fn applying(&mut self, scene: Scene<'_>, event: &Event, _: &mut Found) {
        let Event::Appended { partition: id, base, end, .. } = *event else { return };
        if scene.cluster.transactions.all.is_empty() {
            return;
        }
        let Some(partition) = scene.cluster.partition(id).filter(|it| base <= it.committed_log.cleaned)
        else {
            return;
        };
        let Some(replica) = partition.replica(scene.node) else { return };
        // A marker stays for `delete.retention.ms`, so that followers can copy it. Later, its batch may still be there, but
        // empty.
        let mut markers = partition.transactions.ends_within(replica.end, end);
        if markers.any(|marked| scene.at.since(marked) >= partition.rules.delete_retention) {
            self.0.insert(id);
        }
    }
}

impl Scene<'_> {
    /// Whether a partition may have lost markers, or other records of transactions.
    pub(crate) fn may_lack_markers(&self, partition: &Partition) -> bool {
        self.grants(&EXCUSE, self.lacks_marker(partition) || self.may_lack_records(partition))
            || self.grants(&super::missing_snapshots::EXCUSE, self.may_forget_transactions(partition))
    }

    /// Whether a replica was away while compaction removed the marker of a transaction. There the transaction is still
    /// open, or its records belong to the next transaction of the producer.
    pub(crate) fn lacks_marker(&self, partition: &Partition) -> bool {
        self.state::<CompactedMarkers>().0.contains(&partition.id)
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use trial_model::{
        event::{Event, ReplicaRole},
        protocol::transactions::{
            TransactionResult::{self, Abort},
            TransactionState::{self, Ongoing},
        },
    };
    use trial_trace::world_event::Phase;

    use crate::testing::*;

    /// Broker 3 was away while the marker @1 was compacted.
    #[test]
    fn a_replica_that_has_missed_a_compacted_marker_excuses_committed_reads() {
        for (isolated, away, reported) in [(true, 5, 0), (true, 0, 1), (false, 5, 1)] {
            let mut bench = Bench::with("consumers_reach_the_end", |setup| {
                setup.clients[1].read_committed = isolated;
                setup.topic_defaults.delete_retention = Duration::from_secs(1);
            })
            .begun();
            bench.say(C1, Event::Assigned { partitions: vec![P] });
            bench.txn_state(1, 1, TransactionState::Ongoing, 7, 3);
            bench.append_as(b(1), ReplicaRole::Leader, P, 0, 1, 5, stamp(7, 3, 0));
            bench.append_as(b(3), ReplicaRole::Follower, P, 0, 1, 5, stamp(7, 3, 0));
            bench.marker(1, 1, 7, 3, TransactionResult::Commit, Some(0), 1).append_marker(1, 1, 7, 3);
            bench.append(b(1), ReplicaRole::Leader, 2, 1, 8).hw(1, 1, 3, &[1, 2]).cleans(1, 2);
            bench.wait(away).append(b(3), ReplicaRole::Follower, 2, 1, 8).phase(Phase::Settle).wait(5);
            assert_eq!(bench.unsettled().len(), reported, "isolated: {isolated}, away for {away} s");
        }
    }

    /// Broker 3 was away, and the marker @1 was compacted meanwhile. An empty batch may have stayed there.
    #[test]
    fn a_replica_that_was_away_for_longer_than_delete_retention_ms_may_miss_a_marker() {
        for (retention, next, fired) in [(1, 2, 0), (1, 1, 0), (60, 2, 1)] {
            let mut bench = Bench::with("no_aborted_reads", |setup| {
                setup.clients[1].read_committed = true;
                setup.topic_defaults.delete_retention = Duration::from_secs(retention);
            })
            .begun();
            bench.txn_state(1, 1, Ongoing, 7, 3).append_as(b(1), Leader, P, 0, 1, 5, stamp(7, 3, 0));
            bench.append_as(b(3), Follower, P, 0, 1, 5, stamp(7, 3, 0)).marker(1, 1, 7, 3, Abort, Some(0), 1);
            bench.append_marker(1, 1, 7, 3).append(b(1), Leader, 2, 1, 8).hw(1, 1, 3, &[1, 2]).cleans(1, 2);
            bench.wait(5).append(b(3), Follower, next, 1, 8);
            bench.opens(P1, 1).send(P1, 0).ending(P1, 1, Abort).ended(P1, 1, Abort).read(C1, 0, P1, 0);
            assert_eq!(bench.fired(), fired, "delete.retention.ms is {retention} s, it goes on at {next}");
        }
    }

    /// Broker 3 first copies a record that it lacked, and then misses the marker @2.
    #[test]
    fn a_replica_may_copy_other_records_before_it_misses_a_marker() {
        for (away, fired) in [(5, 0), (0, 1)] {
            let mut bench = Bench::with("no_aborted_reads", |setup| {
                setup.clients[1].read_committed = true;
                setup.topic_defaults.delete_retention = Duration::from_secs(1);
            })
            .begun();
            bench.txn_state(1, 1, Ongoing, 7, 3).append_as(b(1), Leader, P, 0, 1, 5, stamp(7, 3, 0));
            bench.append_as(b(3), Follower, P, 0, 1, 5, stamp(7, 3, 0)).append(b(1), Leader, 1, 1, 6);
            bench.marker(1, 1, 7, 3, Abort, Some(0), 2).append_marker(1, 2, 7, 3).append(
                b(1),
                Leader,
                3,
                1,
                8,
            );
            bench.hw(1, 1, 4, &[1, 2]).cleans(1, 3).wait(away);
            bench.append(b(3), Follower, 1, 1, 6).append(b(3), Follower, 3, 1, 8);
            bench.opens(P1, 1).send(P1, 0).ending(P1, 1, Abort).ended(P1, 1, Abort).read(C1, 0, P1, 0);
            assert_eq!(bench.fired(), fired, "it was away for {away} s");
        }
    }
}
