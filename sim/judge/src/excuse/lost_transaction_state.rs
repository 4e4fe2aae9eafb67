//! The log of a transaction coordinator loses committed records.

use trial_model::transaction::TRANSACTIONS_TOPIC;

use super::{Excuse, OnKafka};
use crate::{scene::Scene, state::Partition};
use trial_model::units::TransactionalId;

pub(super) const EXCUSE: Excuse = Excuse {
    name: "lost_transaction_state",
    is_bug: false,
    lasts: true,
    happens: "the log of a transaction coordinator loses committed records",
    then: "it goes back to old states and producer epochs. Leaders that know a newer epoch reject its markers, so transactions stay open, or they end otherwise than reported to their applications",
    ticket: "",
    on_kafka: OnKafka::Seen("excuses/transaction-coordinator-loses-its-disk"),
};

impl Scene<'_> {
    /// Whether the coordinator of this transactional id may have lost what it knew. Without an id, any coordinator.
    pub(super) fn has_lost_state_of(&self, id: Option<&TransactionalId>) -> bool {
        let log = id.and_then(|id| self.cluster.partition(self.cluster.transactions.get(id)?.by));
        self.grants(
            &EXCUSE,
            log.map_or_else(|| self.has_lost_transaction_state(), |log| self.may_lack_records(log)),
        )
    }

    /// Whether a transaction coordinator may have lost what it knew.
    pub(crate) fn has_lost_transaction_state(&self) -> bool {
        let coordinates = |it: &&Partition| self.cluster.topic_name(it.id.topic) == Some(TRANSACTIONS_TOPIC);
        let mut logs = self.cluster.partitions.iter().filter(coordinates);
        logs.any(|log| self.may_lack_records(log))
    }
}

#[cfg(test)]
mod tests {
    use trial_model::protocol::transactions::TransactionState::Empty;

    use super::TRANSACTIONS_TOPIC;
    use crate::testing::*;

    #[test]
    fn a_coordinator_whose_log_is_gone_may_go_back_to_an_old_epoch() {
        for (lost, fired) in [(true, 0), (false, 1)] {
            let mut bench = Bench::of("producer_epochs_only_grow");
            bench.internal(T, TRANSACTIONS_TOPIC, lost);
            bench.txn_state(1, 1, Empty, 7, 4).txn_state(1, 1, Empty, 7, 3);
            assert_eq!(bench.fired(), fired, "the log is gone: {lost}");
        }
    }
}
