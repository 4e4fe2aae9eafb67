//! Does a transaction end in the same way in all its partitions? (`WB-TxnLog`)

use trial_model::{
    event::{Event, EventKind},
    protocol::transactions::TransactionResult,
    time::Instant,
    units::{LeaderEpoch, ProducerEpoch, ProducerId, TopicPartition},
};

use super::{Check, Finding, Found, Hears, Label, Name, Scene, Violation, declare};
use crate::{
    state::{Lookup, TransactionalBatch},
    transactions::{TransactionOutcome, decision},
};

declare! {
    safety(transactions_end_one_way, "WB-TxnLog");
    about "A transaction ends in all its partitions as its coordinator has decided, and as reported to its application (KIP-98).";
    needs [TransactionLines WholeRun];
    judged_by Check: TransactionsEndOneWay::default();
    leads_to [no_torn_transactions no_aborted_reads no_hanging_transactions];
    finds MarkerContradictsDecision "{node} appends a marker to {partition} that contradicts the coordinator";
    finds MarkerWithoutDecision "{node} appends a marker to {partition} before the coordinator has decided";
    finds TransactionEndsOtherwise "a transaction of {node} ends in {partition} otherwise than it was told";
}

#[derive(Default)]
struct TransactionsEndOneWay {
    /// What a coordinator has decided that found the transaction in its log, by its first marker. No event has announced
    /// that decision.
    first_markers: Lookup<ProducerId, (LeaderEpoch, ProducerEpoch, TransactionResult)>,
    /// When the latest transaction of each producer began in each partition.
    began: Lookup<(TopicPartition, ProducerId), Instant>,
}

impl Check for TransactionsEndOneWay {
    fn hears(&self) -> Hears {
        Hears { after: &[EventKind::TransactionBegan, EventKind::MarkerAppended], ..Hears::default() }
    }

    fn after(&mut self, scene: Scene<'_>, event: &Event, found: &mut Found) {
        if let Event::TransactionBegan { partition, producer, .. } = *event {
            self.began.insert((partition, producer), scene.at);
        }
        // A marker for a partition without records of the transaction ends nothing.
        let Event::MarkerAppended { partition, producer, epoch, result, coordinator, first: Some(first), at } =
            *event
        else {
            return;
        };
        let known = scene.cluster.transactions.of_producer(producer);
        let (decided, by) = match known {
            // With ZooKeeper a broker may keep its epoch over a restart. It is a new coordinator then.
            Some(known)
                if known.coordinator == coordinator
                    && !scene.cluster.groups.was_restarted(known.by, coordinator, known.at) =>
            {
                (decision(known.state), format!("{} is {}", known.id, known.state))
            }
            // The coordinator has changed. The old one and the new one follow the same record of their log.
            Some(known) if known.coordinator > coordinator && decision(known.state).is_none() => return,
            // But the old one may have written more than it has reported. Then the last known decision is about an earlier
            // transaction.
            Some(known)
                if decision(known.state).is_some()
                    && known.epoch == epoch
                    && self.began.get(&(partition, producer)).is_none_or(|began| *began <= known.at) =>
            {
                (decision(known.state), format!("{} is {}", known.id, known.state))
            }
            _ => {
                let marker = (coordinator, epoch, result);
                let before = self.first_markers.entry(producer).or_insert(marker);
                if (before.0, before.1) != (coordinator, epoch) {
                    *before = marker;
                }
                (Some(before.2), format!("the first marker says {}", before.2))
            }
        };
        if decided == Some(result) {
            return;
        }
        let node = scene.node;
        let excuse = scene.excuse(|scene| {
            scene.is_deposed_in(partition)
                || scene.excuses_outcome_in(INFO.name, known.map(|it| &it.id), partition)
        });
        found.report_unless(excuse, INFO.name, |n| {
            let finding = match decided {
                Some(_) => Finding::MarkerContradictsDecision,
                None => Finding::MarkerWithoutDecision,
            };
            Violation::new(
                finding,
                format!("{} ends a transaction in {} by mistake", Name(n, node), Name(n, partition)),
            )
            .in_partition(partition)
            .by(node)
            .of_record(first)
            .line(Label::Marker, format!("@{at}: {result} of producer {producer} epoch {epoch}"))
            .line(Label::Told, by)
        });
    }

    fn finish(&mut self, scene: Scene<'_>, found: &mut Found) {
        for transaction in &scene.history.transactions.all {
            let told = match transaction.outcome {
                TransactionOutcome::Committed => TransactionResult::Commit,
                TransactionOutcome::Aborted => TransactionResult::Abort,
                _ => continue,
            };
            let ended = transaction.records.iter().filter_map(|at| {
                let sent = &scene.history.records[*at as usize];
                let partition = scene.history.partitions[sent.place as usize].id;
                let offset = sent.acked_at?;
                let batch = scene.cluster.partition(partition)?.transactions.at(offset)?;
                let TransactionalBatch::Ended { result, marker } = batch else { return None };
                let excuse = || {
                    scene.excuse(|scene| {
                        scene.excuses_loss_of(INFO.name, sent) || scene.excuses_outcome_of(INFO.name, sent)
                    })
                };
                (result != told).then(|| (partition, offset, result, marker, excuse()))
            });
            let Some((partition, offset, result, marker, excuse)) = ended.min_by_key(|it| it.4.is_some())
            else {
                continue;
            };
            found.report_unless(excuse, INFO.name, |n| {
                Violation::new(
                    Finding::TransactionEndsOtherwise,
                    format!(
                        "a transaction of {} ended in {} with {result}, not {told}",
                        Name(n, transaction.node),
                        Name(n, partition)
                    ),
                )
                .in_partition(partition)
                .by(transaction.node)
                .of_record(offset)
                .line(Label::Marker, format!("@{marker}: {result}"))
                .line(
                    Label::Told,
                    format!(
                        "number {} was {} at {}s",
                        transaction.nth,
                        transaction.outcome.name(),
                        transaction.told
                    ),
                )
            });
        }
    }
}

#[cfg(test)]
mod tests {
    use trial_model::protocol::transactions::{
        TransactionResult::{Abort, Commit},
        TransactionState::{CompleteCommit, Ongoing, PrepareAbort, PrepareCommit},
    };

    use super::INFO;
    use crate::testing::*;

    #[test]
    fn a_marker_follows_the_decision_of_its_coordinator() {
        for (state, fired) in [(PrepareCommit, 0), (PrepareAbort, 1), (Ongoing, 1), (CompleteCommit, 1)] {
            let mut bench = Bench::of(INFO.name).begun();
            bench.txn_state(1, 1, state, 7, 3).marker(1, 1, 7, 3, Commit, Some(0), 4);
            assert_eq!(bench.fired(), fired, "{state:?}");
        }
    }

    #[test]
    fn a_marker_that_ends_nothing_is_harmless() {
        let mut bench = Bench::of(INFO.name).begun();
        bench.txn_state(1, 1, CompleteCommit, 7, 3).marker(1, 1, 7, 3, Commit, None, 4);
        assert_eq!(bench.fired(), 0);
    }

    #[test]
    fn a_new_coordinator_finds_the_decision_in_its_log() {
        for (second, fired) in [(Commit, 0), (Abort, 1)] {
            let mut bench = Bench::of(INFO.name).begun();
            // The former coordinator died before it could report its decision.
            bench.txn_state(1, 1, Ongoing, 7, 3);
            bench.marker(1, 2, 7, 3, Commit, Some(0), 4).marker(1, 2, 7, 3, second, Some(2), 5);
            assert_eq!(bench.fired(), fired);
        }
    }

    /// The former coordinator has reported the end of an earlier transaction only.
    #[test]
    fn a_new_coordinator_may_end_a_transaction_that_began_after_the_last_known_decision() {
        for (began, fired) in [(0, 1), (2, 0)] {
            let mut bench = Bench::of(INFO.name).begun();
            let begins = |bench: &mut Bench| _ = bench.begins_txn(1, 7, 3, 5);
            if began == 0 {
                begins(&mut bench);
            }
            bench.wait(1).txn_state(1, 1, PrepareAbort, 7, 3).wait(1);
            if began > 0 {
                begins(&mut bench);
            }
            bench.marker(1, 2, 7, 3, Commit, Some(5), 6);
            assert_eq!(bench.fired(), fired, "began after {began} s");
        }
    }

    #[test]
    fn a_transaction_ends_as_its_application_was_told() {
        for (told, fired) in [(Commit, 0), (Abort, 1)] {
            let mut bench = Bench::of(INFO.name).begun();
            bench.txn_state(1, 1, PrepareCommit, 7, 3);
            bench.opens(P1, 1).send(P1, 0).append_as(b(1), Leader, P, 0, 1, 5, stamp(7, 3, 0)).ack(P1, 0, 0);
            bench.marker(1, 1, 7, 3, Commit, Some(0), 1).append_marker(1, 1, 7, 3).hw(1, 1, 2, &[1, 2, 3]);
            assert_eq!(bench.ending(P1, 1, told).ended(P1, 1, told).finish().fired(), fired);
        }
    }
}
