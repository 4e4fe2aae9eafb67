//! A coordinator with `transaction.version` 0 meets a producer that follows version 2.

use trial_model::{
    event::{Event, EventKind},
    protocol::{ErrorCode, features::TRANSACTION_VERSION},
    units::Offset,
};

use super::{Excuse, ExcuseState, Hooks, OnKafka};
use crate::{found::Found, scene::Scene, setup::JudgeSetup};

pub(super) const EXCUSE: Excuse = Excuse {
    name: "unwritten_states",
    is_bug: true,
    lasts: true,
    happens: "an operator changes `transaction.version` from 2 to 0, or from 0 to 2 and a producer learns of it before its coordinator",
    then: "coordinators cannot write the states of producers that have followed version 2. Their transactions stay open until another broker coordinates them",
    ticket: "",
    on_kafka: OnKafka::Seen("excuses/coordinator-goes-back-to-version-0"),
};

/// What operators have done to `transaction.version`.
#[derive(Default)]
pub(super) struct UnwrittenStates {
    /// Whether a coordinator with version 0 may have met a producer that follows version 2.
    cannot_write: bool,
    /// Whether an operator has ever set version 2.
    has_set_version_2: bool,
    /// The metadata record of the first change.
    first_change: Option<Offset>,
}

impl ExcuseState for UnwrittenStates {
    fn hears(_: &JudgeSetup) -> Hooks {
        Hooks {
            applying: &[EventKind::FeatureLevelChanged, EventKind::TransactionFailed],
            ..Hooks::default()
        }
    }

    fn applying(&mut self, scene: Scene<'_>, event: &Event, _: &mut Found) {
        match event {
            Event::FeatureLevelChanged { feature, level, at, .. }
                if scene.cluster.is_news(scene.node, *at) && feature == TRANSACTION_VERSION =>
            {
                self.has_set_version_2 |= *level >= 2;
                self.cannot_write |=
                    *level == 0 && (self.has_set_version_2 || !scene.setup.begins_with_old_transactions);
                self.first_change.get_or_insert(*at);
            }
            // A running broker may not have applied the first change yet.
            Event::TransactionFailed { error: ErrorCode::UnsupportedVersion, .. } => {
                self.cannot_write |= self.first_change.is_some_and(|at| {
                    scene.cluster.brokers().any(|(_, it)| it.process.alive && it.process.applied <= at)
                });
            }
            _ => {}
        }
    }
}

impl Scene<'_> {
    /// Whether coordinators may be unable to complete transactions.
    pub(super) fn has_unwritten_states(&self) -> bool {
        self.grants(&EXCUSE, self.state::<UnwrittenStates>().cannot_write)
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
    use trial_trace::world_event::Phase;

    use crate::testing::*;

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
