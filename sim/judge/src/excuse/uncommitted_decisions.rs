//! A new transaction coordinator acts on a decision that is not committed, and the decision is lost.
//!
//! Kafka: `TransactionStateManager.loadTransactionsForTxnTopicPartition`.

use trial_model::{
    event::{Event, EventKind, ReplicaRole},
    protocol::transactions::{TransactionResult, TransactionState},
    units::{LeaderEpoch, Offset, ProducerEpoch, ProducerId, TopicPartition, TransactionalId},
};

use super::{Excuse, ExcuseState, Hooks, OnKafka};
use crate::{
    scene::Scene,
    setup::JudgeSetup,
    state::{Cluster, CoordinatedTransaction},
    transactions::SentTransactions,
};

pub(super) const EXCUSE: Excuse = Excuse {
    name: "uncommitted_decisions",
    is_bug: true,
    lasts: true,
    happens: "a new transaction coordinator acts on an uncommitted decision to end a transaction or to add a partition, and the next coordinator lacks the decision",
    then: "the transaction may be committed in one partition, and be aborted or stay open in another, or fail with `INVALID_TXN_STATE`",
    ticket: "",
    on_kafka: OnKafka::Seen("excuses/second-failover-tears-a-transaction"),
};

/// A transactional id whose coordinator has begun with uncommitted records.
///
/// No event tells what these records say. A marker of that coordinator does, or a batch that it has admitted.
struct Inherited {
    id: TransactionalId,
    producer: ProducerId,
    log: TopicPartition,
    coordinator: LeaderEpoch,
    /// The end of the uncommitted records.
    end: Offset,
    /// Whether its last committed state is a decision. The markers may then follow from that one.
    was_prepared: bool,
    /// The result that the application had asked for by then.
    asked: Option<TransactionResult>,
    /// Whether the coordinator has loaded them.
    has_loaded: bool,
    /// Whether the coordinator has appended a record. A marker may then follow from its own decision.
    has_appended: bool,
    /// Whether a later leader has begun before `end`.
    is_lost: bool,
    /// What the coordinator's marker says.
    marked: Option<(ProducerEpoch, TransactionResult)>,
    /// Where the producer has begun to write, although no committed state has the partition.
    admitted: Vec<(TopicPartition, ProducerEpoch)>,
    /// The next decision that is committed.
    decided: Option<(ProducerEpoch, TransactionResult)>,
}

/// The decisions that coordinators may have loaded before they were committed.
#[derive(Default)]
pub(super) struct UncommittedDecisions {
    all: Vec<Inherited>,
}

impl ExcuseState for UncommittedDecisions {
    fn hears(_: &JudgeSetup) -> Hooks {
        Hooks {
            before: &[
                EventKind::LeaderStarted,
                EventKind::Appended,
                EventKind::MarkerAppended,
                EventKind::TransactionsLoaded,
                EventKind::TransactionBegan,
                EventKind::TransactionStateChanged,
            ],
            ..Hooks::default()
        }
    }

    fn before(&mut self, scene: Scene<'_>, event: &Event) {
        let (cluster, sent) = (scene.cluster, &scene.history.transactions);
        match *event {
            Event::LeaderStarted { partition, epoch, log_end, .. } => {
                self.begins(cluster, sent, partition, epoch, log_end);
            }
            Event::Appended { partition, role: ReplicaRole::Leader, epoch, .. } => {
                for it in &mut self.all {
                    it.has_appended |= (it.log, it.coordinator) == (partition, epoch);
                }
            }
            Event::MarkerAppended { producer, epoch, result, coordinator, .. } => {
                for it in &mut self.all {
                    let is_loaded = !it.was_prepared && (!it.has_appended || it.asked == Some(result));
                    if (it.producer, it.coordinator) == (producer, coordinator) && is_loaded {
                        it.marked = Some((epoch, result));
                    }
                }
            }
            Event::TransactionsLoaded { partition, epoch, .. } => {
                for it in &mut self.all {
                    it.has_loaded |= (it.log, it.coordinator) == (partition, epoch);
                }
            }
            Event::TransactionBegan { partition, producer, epoch, .. } => {
                for it in self.all.iter_mut().filter(|it| it.producer == producer && it.has_loaded) {
                    let has_it = |known: &CoordinatedTransaction| {
                        known.epoch == epoch && known.partitions.contains(&partition)
                    };
                    // The confirmation may arrive after the next coordinator has ended the transaction elsewhere.
                    if it.decided.is_none_or(|(decided, _)| epoch < decided)
                        && !cluster.transactions.get(&it.id).is_some_and(has_it)
                    {
                        it.admitted.push((partition, epoch));
                    }
                }
            }
            Event::TransactionStateChanged { ref transactional_id, state, epoch, ref partitions, .. } => {
                let result = match state {
                    TransactionState::PrepareCommit | TransactionState::CompleteCommit => {
                        TransactionResult::Commit
                    }
                    TransactionState::PrepareAbort | TransactionState::CompleteAbort => {
                        TransactionResult::Abort
                    }
                    _ => return,
                };
                self.all.retain(|it| it.is_lost || it.id != *transactional_id);
                for it in self.all.iter_mut().filter(|it| it.id == *transactional_id && it.decided.is_none())
                {
                    it.decided = Some((epoch, result));
                    let ended = cluster.transactions.get(&it.id).map(|known| known.epoch);
                    it.admitted.retain(|(partition, began)| {
                        ended != Some(*began) || !partitions.contains(partition)
                    });
                }
            }
            _ => {}
        }
    }
}

impl UncommittedDecisions {
    fn begins(
        &mut self,
        cluster: &Cluster,
        sent: &SentTransactions,
        log: TopicPartition,
        coordinator: LeaderEpoch,
        end: Offset,
    ) {
        let Some(committed) = cluster.partition(log).map(|it| it.high_watermark) else { return };
        self.all.retain(|it| it.is_lost || it.log != log || committed < it.end);
        for it in &mut self.all {
            it.is_lost |= it.log == log && it.coordinator < coordinator && end < it.end;
        }
        let asked =
            |id: &TransactionalId| sent.all.iter().rev().filter(|it| it.id == *id).find_map(|it| it.asked);
        let ids = cluster.transactions.all.iter().filter(|it| it.by == log && committed < end);
        self.all.extend(ids.map(|it| Inherited {
            id: it.id.clone(),
            producer: it.producer,
            log,
            coordinator,
            end,
            asked: asked(&it.id).filter(|(_, at)| *at >= it.at).map(|(result, _)| result),
            was_prepared: it.state.is_prepared(),
            has_loaded: false,
            has_appended: false,
            is_lost: false,
            marked: None,
            admitted: Vec::new(),
            decided: None,
        }));
    }
}

impl Scene<'_> {
    /// Whether a partition has a marker or a batch by a lost decision about this id, and no coordinator has decided
    /// the same again. Without an id, about any.
    pub(super) fn has_lost_decision_of(&self, id: Option<&TransactionalId>) -> bool {
        let state = self.state::<UncommittedDecisions>();
        let mut its = state.all.iter().filter(|it| id.is_none_or(|id| it.id == *id));
        let differs =
            |it: &Inherited| it.marked.is_some() && it.marked != it.decided || !it.admitted.is_empty();
        self.grants(&EXCUSE, its.any(|it| it.is_lost && differs(it)))
    }

    /// Whether a coordinator may have confirmed AddPartitionsToTxn by a lost state, and no transaction of this id has ended
    /// since. The next coordinator rejects the batch, or EndTxn, with `INVALID_TXN_STATE`.
    pub(crate) fn may_have_lost_partition_of(&self, id: &TransactionalId) -> bool {
        let state = self.state::<UncommittedDecisions>();
        let mut its = state.all.iter().filter(|it| it.id == *id);
        self.grants(
            &EXCUSE,
            self.setup.old_transactions && its.any(|it| it.has_loaded && it.is_lost && it.decided.is_none()),
        )
    }
}

#[cfg(test)]
mod tests {
    use trial_model::{
        protocol::transactions::{
            TransactionResult::Commit,
            TransactionState::{CompleteCommit, Empty, Ongoing, PrepareAbort, PrepareCommit},
        },
        time::Timestamp,
        transaction::TRANSACTIONS_TOPIC,
    };

    use super::*;
    use crate::testing::*;

    fn begins(epoch: u32, end: u64) -> Event {
        Event::LeaderStarted {
            partition: T,
            epoch: LeaderEpoch(epoch),
            log_end: Offset(end),
            high_watermark: Offset::ZERO,
            isr: set(&[1, 2, 3]),
        }
    }

    #[test]
    fn only_a_partition_that_no_committed_state_has_excuses() {
        for (partition, kept, fired) in [(G, 0, 0), (G, 1, 1), (P, 0, 1)] {
            let mut bench = Bench::of("transactions_end_one_way").begun();
            bench.internal(T, TRANSACTIONS_TOPIC, false).txn_state(1, 1, Ongoing, 7, 4);
            let loaded = Event::TransactionsLoaded {
                partition: T,
                epoch: LeaderEpoch(2),
                end: Offset(1),
                transactions: 1,
            };
            bench.say(b(2), begins(2, 1)).say(b(2), loaded);
            let (producer, epoch, first) = (ProducerId(7), ProducerEpoch(4), Offset::ZERO);
            bench.say(b(1), Event::TransactionBegan { partition, producer, epoch, first });
            bench.say(b(3), begins(3, kept)).txn_state(3, 3, PrepareAbort, 7, 5);
            bench.marker(1, 3, 7, 5, Commit, Some(0), 1);
            assert_eq!(bench.fired(), fired, "{partition:?} {kept}");
        }
    }

    #[test]
    fn only_a_decision_that_was_loaded_marked_and_lost_excuses() {
        for (case, before, loaded, appends, producer, kept, after, fired) in [
            ("lost", Ongoing, 1, false, 7, 0, PrepareAbort, 0),
            ("committed", PrepareCommit, 1, false, 7, 0, PrepareAbort, 1),
            ("nothing to load", Ongoing, 0, false, 7, 0, PrepareAbort, 1),
            ("its own decision", Ongoing, 1, true, 7, 0, PrepareAbort, 1),
            ("of another producer", Ongoing, 1, false, 8, 0, PrepareAbort, 1),
            ("kept", Ongoing, 1, false, 7, 1, PrepareAbort, 1),
            ("only a later record is lost", Ongoing, 2, false, 7, 1, CompleteCommit, 1),
            ("decided again", Ongoing, 1, false, 7, 0, PrepareCommit, 1),
        ] {
            let mut bench = Bench::of("transactions_end_one_way").begun();
            bench.internal(T, TRANSACTIONS_TOPIC, false).txn_state(1, 1, before, 7, 4);
            bench.say(b(2), begins(2, loaded));
            if appends {
                let own = Event::Appended {
                    partition: T,
                    role: ReplicaRole::Leader,
                    base: Offset(1),
                    end: Offset(2),
                    epoch: LeaderEpoch(2),
                    crc: 0,
                    producer: None,
                    control: false,
                    max_timestamp: Timestamp(0),
                };
                bench.say(b(2), own);
            }
            bench.marker(1, 2, producer, 5, Commit, None, 0).say(b(3), begins(3, kept));
            bench.txn_state(3, 3, after, 7, 5).txn_state(3, 3, Empty, 7, 6);
            bench.marker(1, 3, 7, 6, Commit, Some(1), 2);
            assert_eq!(bench.fired(), fired, "{case}");
        }
    }
}
