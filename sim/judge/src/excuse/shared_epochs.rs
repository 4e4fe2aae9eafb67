//! An operator lowers `transaction.version`, and two producers get the same epoch.

use std::collections::BTreeSet;

use trial_model::{
    event::{Event, EventKind},
    protocol::transactions::TransactionState,
    units::{NodeId, ProducerEpoch, ProducerId, TransactionalId},
};

use super::{Excuse, ExcuseState, Hooks, OnKafka};
use crate::{
    scene::Scene,
    setup::JudgeSetup,
    state::{CoordinatedTransactions, Lookup},
    transactions::decision,
};

pub(super) const EXCUSE: Excuse = Excuse {
    name: "shared_epochs",
    is_bug: true,
    lasts: true,
    happens: "an operator lowers `transaction.version`, and a producer that was replaced still asks for the end of its transaction",
    then: "it may get the epoch of its successor",
    ticket: "",
    on_kafka: OnKafka::NotConfirmed("its scenario was not played there"),
};

/// Whether a producer has got the epoch of its successor.
///
/// Suppose a producer that follows version 2 is replaced by one that does not yet. The successor ends a transaction,
/// and its epoch stays. If the first producer still asks for the end of its own transaction, the coordinator takes that
/// for a retry, and answers with the epoch of the successor.
#[derive(Default)]
pub(super) struct SharedEpochs {
    /// The first client that had each producer epoch, and whether a transaction has ended without raising that epoch.
    holders: Lookup<(ProducerId, ProducerEpoch), (NodeId, bool)>,
    /// The transactional ids to which this has happened.
    pub(super) ids: BTreeSet<TransactionalId>,
}

impl ExcuseState for SharedEpochs {
    fn hears(_: &JudgeSetup) -> Hooks {
        Hooks {
            before: &[EventKind::TransactionStateChanged, EventKind::ProducerEpochRaised],
            ..Hooks::default()
        }
    }

    fn before(&mut self, scene: Scene<'_>, event: &Event) {
        let (node, known) = (scene.node, &scene.cluster.transactions);
        match event {
            Event::TransactionStateChanged { transactional_id, state, producer, epoch, .. } => {
                if decision(*state).is_some()
                    && known.was_open(transactional_id, *epoch)
                    && let Some((_, ended)) = self.holders.get_mut(&(*producer, *epoch))
                {
                    *ended = true;
                }
            }
            Event::ProducerEpochRaised { id, epoch } => {
                let (holder, ended) = *self.holders.entry((*id, *epoch)).or_insert((node, false));
                // InitProducerId leaves the transactional id empty. Two producers never get one epoch that way.
                let own = known.of_producer(*id).filter(|it| it.state != TransactionState::Empty);
                self.ids.extend(own.filter(|_| ended && holder != node).map(|it| it.id.clone()));
            }
            _ => {}
        }
    }
}

impl CoordinatedTransactions {
    /// Whether the transaction was open in this epoch. A coordinator that aborts by itself raises the epoch.
    pub(super) fn was_open(&self, id: &TransactionalId, epoch: ProducerEpoch) -> bool {
        self.get(id).is_some_and(|known| known.state == TransactionState::Ongoing && known.epoch == epoch)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::*;

    /// The successor has ended a transaction in its epoch. The replaced producer then gets that epoch as an answer.
    #[test]
    fn a_replaced_producer_may_get_the_epoch_of_a_successor_with_older_rules() {
        use TransactionState::{Empty, Ongoing, PrepareAbort};
        let raised = || Event::ProducerEpochRaised { id: ProducerId(7), epoch: ProducerEpoch(6) };
        for (old, ends_in, last, fired) in [
            (true, 6, PrepareAbort, 0),
            (true, 7, PrepareAbort, 1),
            (true, 6, Empty, 1),
            (false, 6, PrepareAbort, 1),
        ] {
            let mut bench = Bench::with("producer_epochs_only_grow", |setup| setup.old_transactions = old);
            bench.txn_state(1, 1, Empty, 7, 6).say(P9, raised());
            bench.txn_state(1, 1, Ongoing, 7, 6).txn_state(1, 1, PrepareAbort, 7, ends_in);
            bench.txn_state(1, 1, last, 7, ends_in).say(P1, raised());
            assert_eq!(bench.fired(), fired, "{old} {ends_in} {last:?}");
        }
    }
}
