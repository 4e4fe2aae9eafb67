//! Does every transaction end? (`L-txn`)

use trial_model::{
    event::EventKind, protocol::ApiKey, protocol::transactions::TransactionState, units::TopicPartition,
};

use super::{
    Check, Cited, Finding, Label, Mistake, Scene, Violation, Wait, declare, partitions_have_leaders::is_led,
};
use crate::state::CoordinatedTransaction;

declare! {
    liveness(no_hanging_transactions, "L-txn").waiting_for_clients();
    about "Once faults are over, every transaction ends in all its partitions, at the latest after transaction.timeout.ms, and its coordinator knows that it is complete. Until then, consumers with isolation.level=read_committed wait, and the producer cannot begin its next transaction.";
    needs [TransactionLines];
    judged_by Check: NoHangingTransactions;
    leads_to [];
    finds TransactionHangs "a transaction in {partition} does not end" as LeftTransactionOpen;
    finds TransactionIncomplete "a transactional id of {partition} is never complete"
        as LeftTransactionUnfinished;
}

struct NoHangingTransactions;

impl Check for NoHangingTransactions {
    fn unsettled(&self, scene: Scene<'_>) -> Option<Violation> {
        let cluster = scene.cluster;
        for partition in cluster.partitions.iter().filter(|it| !it.deleted && is_led(scene, it)) {
            let Some((producer, first, since)) = partition.transactions.first_open() else { continue };
            // An application may have just begun it.
            if scene.at.since(since) < scene.setup.patience.lag {
                continue;
            }
            let called = cluster.called(partition.id);
            let known = cluster.transactions.of_producer(producer);
            if scene.excuses_outcome_in(INFO.name, known.map(|it| &it.id), partition.id)
                || scene.is_stranded(partition)
            {
                continue;
            }
            let is_ongoing = known.is_some_and(|it| {
                it.state == TransactionState::Ongoing && it.partitions.contains(&partition.id)
            });
            let waits = !scene.setup.demands(INFO.name)
                && known.is_some_and(|it| scene.timeout_waits_for_wall_clock(it));
            if known.and_then(|it| cluster.partition(it.by)).is_some_and(|log| scene.is_stranded(log)) {
                continue;
            }
            if is_ongoing && (waits || scene.excuses_throttled_transaction(INFO.name)) {
                continue;
            }
            let state = match known {
                Some(known) if known.partitions.contains(&partition.id) => {
                    format!("{} is {} since {}s, with this partition", known.id, known.state, known.at)
                }
                Some(known) => {
                    format!("{} is {} since {}s, without this partition", known.id, known.state, known.at)
                }
                None => "no coordinator knows it".into(),
            };
            let hangs =
                Violation::new(Finding::TransactionHangs, format!("a transaction in {called} does not end"));
            return Some(
                left_by(scene, hangs, known)
                    .in_partition(partition.id)
                    .of_record(first)
                    .naming(known.map(|known| known.node))
                    .line(
                        Label::Transaction,
                        format!("producer {producer}, open since {since}s from @{first}"),
                    )
                    .line(Label::Told, state),
            );
        }
        incomplete(scene)
    }
}

/// Points to the last thing that a coordinator did about a transaction. One that loads a decision has to go on with it.
fn left_by(scene: Scene<'_>, hangs: Violation, known: Option<&CoordinatedTransaction>) -> Violation {
    let Some(it) = known
        .filter(|it| !matches!(it.state, TransactionState::CompleteCommit | TransactionState::CompleteAbort))
    else {
        return hangs;
    };
    let log = scene.cluster.partition(it.by).and_then(|log| log.truth.as_ref());
    let (decided, what) = match log.is_some_and(|log| log.leader_epoch > it.coordinator) {
        true => (
            Cited::last(&[EventKind::TransactionsLoaded]),
            format!("became coordinator of {}, which was {}", it.id, it.state),
        ),
        false => (
            Cited::last(&[EventKind::TransactionStateChanged]).until(it.at),
            format!("moved {} to {}", it.id, it.state),
        ),
    };
    let coordinator = log.and_then(|log| log.leader).filter(|_| it.state.is_prepared());
    hangs
        .decided(decided.of(it.by))
        .told(what, "the transaction never ended")
        .mistaken(coordinator.map(|_| Mistake::LeftTransactionUnfinished))
        .waiting(coordinator.map(|node| Wait::of(node, None, &[ApiKey::WriteTxnMarkers])))
}

/// A transaction whose outcome is decided, and whose coordinator does not complete it.
fn incomplete(scene: Scene<'_>) -> Option<Violation> {
    let cluster = scene.cluster;
    let is_led =
        |id: &TopicPartition| cluster.partition(*id).is_none_or(|it| it.deleted || is_led(scene, it));
    cluster.transactions.all.iter().find_map(|known| {
        let log = cluster.partition(known.by)?;
        // A later coordinator may have completed the transaction, and need not have reported it.
        let is_present = log.truth.as_ref().is_some_and(|truth| truth.leader_epoch == known.coordinator);
        if !known.state.is_prepared()
            || !is_present
            || scene.at.since(known.at) < scene.setup.patience.lag
            || !is_led(&known.by)
            || known.partitions.iter().any(|id| !is_led(id))
            || scene.excuses_outcomes(INFO.name, Some(&known.id))
            || known
                .partitions
                .iter()
                .chain([&known.by])
                .filter_map(|id| cluster.partition(*id))
                .any(|it| scene.is_stranded(it))
        {
            return None;
        }
        let headline =
            format!("{} does not complete the transaction of {}", cluster.called(known.by), known.id);
        let hangs = Violation::new(Finding::TransactionIncomplete, headline);
        let state = format!("{} is {} since {}s", known.id, known.state, known.at);
        Some(
            left_by(scene, hangs, Some(known))
                .in_partition(known.by)
                .naming([known.node])
                .line(Label::Told, state),
        )
    })
}

#[cfg(test)]
mod tests {
    use trial_model::protocol::transactions::{
        TransactionResult::Abort,
        TransactionState::{Ongoing, PrepareAbort},
    };
    use trial_trace::world_event::Phase;

    use super::INFO;
    use crate::testing::*;

    #[test]
    fn a_transaction_must_end_once_the_faults_are_over() {
        let mut bench = Bench::of(INFO.name).begun();
        bench.txn_state(1, 1, Ongoing, 7, 3).append_as(b(1), Leader, P, 0, 1, 5, stamp(7, 3, 0));
        bench.hw(1, 1, 1, &[1, 2, 3]).phase(Phase::Settle);
        assert_eq!(bench.unsettled().len(), 0, "it has just begun");
        assert_eq!(bench.wait(4).unsettled().len(), 1);
        bench.txn_state(1, 1, PrepareAbort, 7, 4).marker(1, 1, 7, 4, Abort, Some(0), 1);
        bench.append_marker(1, 1, 7, 4).hw(1, 1, 2, &[1, 2, 3]);
        assert_eq!(bench.unsettled().len(), 0);
    }
}
