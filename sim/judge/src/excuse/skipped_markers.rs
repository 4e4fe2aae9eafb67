//! A transaction ends while its coordinator knows no leader for one of its partitions.

use std::{collections::BTreeMap, ops::Range};

use trial_model::{
    event::{Event, EventKind, ReplicaRole},
    protocol::transactions::TransactionState,
    units::{NodeId, Offset, ProducerId, TopicPartition, TransactionalId},
};

use super::{Excuse, ExcuseState, Hooks, OnKafka};
use crate::{
    scene::Scene,
    setup::JudgeSetup,
    state::{Cluster, Partition},
};

pub(super) const EXCUSE: Excuse = Excuse {
    name: "skipped_markers",
    is_bug: true,
    lasts: true,
    happens: "a transaction ends while one of its partitions has no leader",
    then: "a coordinator of Kafka 4.3 skips the marker. The transaction stays open there, and consumers with `isolation.level=read_committed` wait forever, or its records belong to the next transaction of the producer",
    ticket: "KAFKA-20734",
    on_kafka: OnKafka::Seen("kafka/marker-for-a-partition-without-a-leader"),
};

/// The markers that were due while their coordinators knew no leader.
#[derive(Default)]
pub(super) struct SkippedMarkers {
    /// The offsets of the metadata log at which partitions had no leader.
    leaderless: Vec<(TopicPartition, Range<Offset>)>,
    /// The offset of the newest election. Every controller reports it.
    newest: Offset,
    skipped: Vec<Skipped>,
    /// The stores that are being restored, by processor and input: the changelog, and how far it must be read.
    pub(super) restoring: BTreeMap<(NodeId, TopicPartition), (TopicPartition, Offset)>,
}

impl ExcuseState for SkippedMarkers {
    fn hears(setup: &JudgeSetup) -> Hooks {
        if setup.has_zookeeper() {
            return Hooks::default();
        }
        Hooks {
            after: &[
                EventKind::LeaderElected,
                EventKind::TransactionStateChanged,
                EventKind::MetadataApplied,
                EventKind::TransactionsLoaded,
                EventKind::StoreRestoring,
                EventKind::StoreRestored,
                EventKind::StoreClosed,
            ],
            ..Hooks::default()
        }
    }

    fn after(&mut self, scene: Scene<'_>, event: &Event) {
        let Scene { node, cluster, .. } = scene;
        match event {
            Event::LeaderElected { partition, state, at, .. } if *at > self.newest => {
                self.newest = *at;
                if let Some((_, last)) = self.leaderless.iter_mut().rfind(|it| it.0 == *partition) {
                    last.end = last.end.min(*at);
                }
                self.leaderless.extend(state.leader.is_none().then_some((*partition, *at..Offset(u64::MAX))));
            }
            Event::TransactionStateChanged { transactional_id, state, .. } => {
                self.skipped.retain_mut(|it| {
                    let is_its = it.id == *transactional_id;
                    it.is_decided |= is_its && !state.is_prepared();
                    it.is_decided || !is_its
                });
                self.look_at(cluster, node);
            }
            Event::MetadataApplied { .. } | Event::TransactionsLoaded { .. } => self.look_at(cluster, node),
            Event::StoreRestoring { partition, changelog, end } => {
                self.restoring.insert((node, *partition), (*changelog, *end));
            }
            Event::StoreRestored { partition, .. } | Event::StoreClosed { partition, .. } => {
                self.restoring.remove(&(node, *partition));
            }
            _ => {}
        }
    }
}

#[derive(PartialEq)]
struct Skipped {
    id: TransactionalId,
    producer: ProducerId,
    partition: TopicPartition,
    /// Whether the transaction is known to have ended. A new coordinator may find a decision that no event has told.
    is_decided: bool,
}

impl Skipped {
    /// Whether its transaction may be the first open one, and keep the last stable offset below `end`.
    fn holds_readers_up(&self, partition: &Partition, end: Offset) -> bool {
        let log = &partition.transactions;
        log.may_be_open(self.producer, end) && log.first_open().is_none_or(|first| first.0 == self.producer)
    }
}

impl SkippedMarkers {
    fn look_at(&mut self, cluster: &Cluster, node: NodeId) {
        let Some(applied) = cluster.process(node).and_then(|it| it.applied.before()) else { return };
        let leaderless: Vec<TopicPartition> =
            self.leaderless.iter().filter(|it| it.1.contains(&applied)).map(|it| it.0).collect();
        if leaderless.is_empty() {
            return;
        }
        for known in cluster.transactions.all.iter().filter(|_| cluster.versions.is_newest(node)) {
            let log = cluster.partition(known.by).and_then(|it| it.replica(node));
            let Some(log) = log.filter(|it| it.role == Some(ReplicaRole::Leader)) else { continue };
            let is_decided = known.state.is_prepared();
            let is_inherited = known.state == TransactionState::Ongoing && known.coordinator < log.epoch;
            let is_due = |id: TopicPartition| {
                (is_decided || is_inherited)
                    && known.partitions.contains(&id)
                    && cluster
                        .partition(id)
                        .is_some_and(|it| !it.transactions.has_ended_since(known.producer, known.at))
            };
            for partition in leaderless.iter().filter(|id| is_due(**id)) {
                let skipped = Skipped {
                    id: known.id.clone(),
                    producer: known.producer,
                    partition: *partition,
                    is_decided,
                };
                if !self.skipped.contains(&skipped) {
                    self.skipped.push(skipped);
                }
            }
        }
    }
}

impl Scene<'_> {
    /// Whether a marker of this id was skipped in a partition, or one of another id whose transaction still holds readers up.
    /// Without an id, any marker.
    pub(super) fn has_skipped_marker(&self, partition: &Partition, id: Option<&TransactionalId>) -> bool {
        let is_open = |it: &Skipped| it.holds_readers_up(partition, Offset(u64::MAX));
        let state = self.state::<SkippedMarkers>();
        let mut here = state.skipped.iter().filter(|it| it.partition == partition.id);
        let is_skipped = here.any(|it| id.is_none_or(|id| *id == it.id) || is_open(it));
        self.grants(&EXCUSE, is_skipped && !self.setup.has_zookeeper())
    }

    /// Whether a skipped marker keeps the last stable offset of `log` below `end`.
    pub(super) fn waits_for_skipped_marker(&self, log: &Partition, end: Offset) -> bool {
        let state = self.state::<SkippedMarkers>();
        let mut skipped = state.skipped.iter();
        self.grants(&EXCUSE, skipped.any(|it| it.partition == log.id && it.holds_readers_up(log, end)))
    }
}

#[cfg(test)]
mod tests {
    use trial_model::{protocol::transactions::TransactionState::*, units::LeaderEpoch};
    use trial_trace::world_event::Phase;

    use super::*;
    use crate::testing::*;

    /// A transaction from @0 commits. With `applied` 1, its coordinator knows no leader.
    fn commits(bench: &mut Bench, applied: u64) {
        bench.leads_transactions(2, 1).txn_state(2, 1, Ongoing, 7, 3);
        bench.append_as(b(1), ReplicaRole::Leader, P, 0, 1, 5, stamp(7, 3, 0)).hw(1, 1, 1, &[1]);
        let (state, at) = (Box::new(bench.state(None, 2, &[1])), bench.next_record());
        bench.say(
            c(1),
            Event::LeaderElected { partition: P, from: Some(b(1)), state, unclean: false, at, active: true },
        );
        bench.elect(1, 3, &[1]).leads(1, 3);
        let end = Offset(at.0 + applied);
        bench.say(
            b(2),
            Event::MetadataApplied { end, epoch: LeaderEpoch(1), fingerprint: 0, from_snapshot: false },
        );
        bench.txn_state(2, 1, PrepareCommit, 7, 4).txn_state(2, 1, CompleteCommit, 7, 4);
    }

    /// The partition has a leader again before the transaction ends. Only the metadata of the coordinator counts.
    #[test]
    fn only_a_coordinator_that_knows_no_leader_may_skip_a_marker() {
        for (applied, reported) in [(0, 1), (1, 0), (2, 1)] {
            let mut bench = Bench::of("no_hanging_transactions").begun();
            commits(&mut bench, applied);
            assert_eq!(bench.phase(Phase::Settle).wait(60).unsettled().len(), reported, "{applied}");
        }
    }

    #[test]
    fn only_a_restoration_that_needs_the_skipped_marker_may_wait() {
        let (check, input) = ("consumers_reach_the_end", TopicPartition { partition: 7, ..P });
        for (applied, end, isolated, may_wait) in
            [(1, 1, true, true), (2, 1, true, false), (1, 0, true, false), (1, 1, false, false)]
        {
            let mut bench = Bench::with(check, |setup| setup.clients[1].read_committed = isolated).begun();
            let waits = |bench: &Bench, id| bench.judge.scene().excuses_restoration(check, C1, id);
            commits(&mut bench, applied);
            bench.say(C1, Event::StoreRestoring { partition: input, changelog: P, end: Offset(end) });
            assert_eq!(waits(&bench, input), may_wait, "{applied}, {end}, {isolated}");
            assert!(!waits(&bench, P), "another input");
            bench.say(C1, Event::StoreClosed { partition: input, lost: true });
            assert!(!waits(&bench, input));
        }
    }
}
