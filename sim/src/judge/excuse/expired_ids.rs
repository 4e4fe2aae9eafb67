//! The transactional id of a producer expires.

use trial_model::units::NodeId;

use super::Excuse;
use crate::judge::promise::Scene;

pub(super) const EXCUSE: Excuse = Excuse {
    happens: "a producer begins no transaction for `transactional.id.expiration.ms`",
    then: "its next one fails with `INVALID_PRODUCER_ID_MAPPING`. A producer that always rests so long never commits",
    ticket: "KIP-98",
};

impl Scene<'_> {
    /// Whether the client has rested until its transactional id expired. It may do so again.
    pub(super) fn has_expired_id(&self, client: NodeId) -> bool {
        self.transactional_id_of(client).is_some_and(|it| self.cluster.transactions.expired.contains(&it.id))
    }
}

#[cfg(test)]
mod tests {
    use trial_model::protocol::transactions::TransactionState::{Dead, Empty, Ongoing};

    use crate::judge::testing::*;

    #[test]
    fn only_an_id_without_an_open_transaction_may_expire() {
        for (before, fired) in [(Empty, 0), (Ongoing, 1)] {
            let mut bench = Bench::of("writes_are_available").begun();
            bench.txn_state(1, 1, before, 7, 0).txn_state(1, 1, Dead, 7, 0);
            assert_eq!(bench.send(P1, 0).wait(60).fired(), fired);
        }
    }
}
