//! A coordinator with `transaction.version` 0 meets a producer that follows version 2.

use super::{Excuse, OnKafka};
use crate::judge::{scene::Scene, state::Cluster};

pub(super) const EXCUSE: Excuse = Excuse {
    name: "unwritten_states",
    is_bug: true,
    lasts: true,
    happens: "an operator changes `transaction.version` from 2 to 0, or from 0 to 2 and a producer learns of it before its coordinator",
    then: "coordinators cannot write the states of producers that have followed version 2. Their transactions stay open until another broker coordinates them",
    ticket: "",
    on_kafka: OnKafka::Seen("excuses/coordinator-goes-back-to-version-0"),
};

impl Cluster {
    /// Whether a running broker has not applied the first change of `transaction.version` yet.
    pub(crate) fn has_broker_at_first_level(&self) -> bool {
        let changed = self.transactions.first_level_change;
        changed.is_some_and(|at| self.brokers().any(|(_, it)| it.process.alive && it.process.applied <= at))
    }
}

impl Scene<'_> {
    /// Whether coordinators may be unable to complete transactions.
    pub(super) fn has_unwritten_states(&self) -> bool {
        self.grants(&EXCUSE, self.cluster.transactions.cannot_write)
    }
}

#[cfg(test)]
mod tests {
    use trial_model::{
        event::Event,
        protocol::{
            ErrorCode,
            features::TRANSACTION_VERSION,
            transactions::TransactionState::{CompleteAbort, PrepareAbort},
        },
        units::{LeaderEpoch, Offset},
    };

    use crate::{judge::testing::*, trace::world_event::Phase};

    #[test]
    fn a_coordinator_must_complete_a_transaction() {
        let mut bench = Bench::of("no_hanging_transactions").begun();
        bench.leads_transactions(1, 1).txn_state(1, 1, PrepareAbort, 7, 4).phase(Phase::Settle);
        assert_eq!(bench.unsettled().len(), 0, "the markers may still be on their way");
        assert_eq!(bench.wait(4).unsettled().len(), 1);
        bench.txn_state(1, 1, CompleteAbort, 7, 4);
        assert_eq!(bench.unsettled().len(), 0);
    }

    #[test]
    fn a_producer_may_be_refused_only_while_a_broker_does_not_know_the_raised_level() {
        for (informed, fired) in [(2, 0), (3, 1)] {
            let mut bench = Bench::of("no_hanging_transactions").begun();
            let (feature, at) = (TRANSACTION_VERSION.into(), bench.next_record());
            bench.say(c(1), Event::FeatureLevelChanged { feature, level: 2, at, active: true });
            for broker in 1..=informed {
                let (end, epoch) = (Offset(at.0 + 1), LeaderEpoch(1));
                bench.say(
                    b(broker),
                    Event::MetadataApplied { end, epoch, fingerprint: 0, from_snapshot: false },
                );
            }
            fails_with(&mut bench, ErrorCode::UnsupportedVersion);
            bench.leads_transactions(1, 1).txn_state(1, 1, PrepareAbort, 7, 4).phase(Phase::Settle);
            assert_eq!(bench.wait(4).unsettled().len(), fired, "{informed} brokers know the level");
        }
    }

    /// The coordinator cannot write that the transaction is complete.
    #[test]
    fn a_transaction_may_hang_if_the_level_is_lowered_to_0() {
        for (level, unsettled) in [(0, 0), (1, 1)] {
            let mut bench = Bench::of("no_hanging_transactions").begun();
            let (feature, at) = (TRANSACTION_VERSION.into(), bench.next_record());
            bench.say(c(1), Event::FeatureLevelChanged { feature, level, at, active: true });
            bench.leads_transactions(1, 1).txn_state(1, 1, PrepareAbort, 7, 4).phase(Phase::Settle);
            assert_eq!(bench.wait(4).unsettled().len(), unsettled, "level {level}");
        }
    }
}
