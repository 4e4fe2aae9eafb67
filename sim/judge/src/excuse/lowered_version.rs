//! An operator lowers `transaction.version` while a producer commits.

use trial_model::{
    event::{Event, EventKind},
    time::Instant,
    units::NodeId,
};

use super::{Excuse, ExcuseState, Hooks, OnKafka};
use crate::{found::Found, scene::Scene, setup::JudgeSetup, state::Lookup, transactions::SentTransaction};

pub(super) const EXCUSE: Excuse = Excuse {
    name: "lowered_version",
    is_bug: true,
    lasts: false,
    happens: "an operator lowers `transaction.version` while a producer commits, with records that it has not sent yet",
    then: "the transaction fails, perhaps with a fatal error",
    ticket: "",
    on_kafka: OnKafka::Seen("excuses/commit-follows-a-lower-version"),
};

/// When each producer last went back to the rules before `transaction.version` 2.
#[derive(Default)]
pub(super) struct LoweredVersion {
    at: Lookup<NodeId, Instant>,
}

impl ExcuseState for LoweredVersion {
    fn hears(_: &JudgeSetup) -> Hooks {
        Hooks { applying: &[EventKind::TransactionRulesChanged], ..Hooks::default() }
    }

    fn applying(&mut self, scene: Scene<'_>, event: &Event, _: &mut Found) {
        if let Event::TransactionRulesChanged { version, .. } = event
            && !version.bumps_epoch()
        {
            self.at.insert(scene.node, scene.at);
        }
    }
}

impl Scene<'_> {
    /// Whether the transaction may fail. Records that wait are sent by the old rules, but their partitions were not
    /// announced. So they are refused, and the coordinator has no transaction to abort.
    pub(crate) fn has_lowered_version(&self, transaction: &SentTransaction) -> bool {
        let state = self.state::<LoweredVersion>();
        self.grants(&EXCUSE, state.at.get(&transaction.node).is_some_and(|at| *at >= transaction.began))
    }
}

#[cfg(test)]
mod tests {
    use trial_model::protocol::ErrorCode::InvalidTxnState;
    use trial_model::{
        event::Event,
        protocol::transactions::{TransactionResult::Abort, TransactionState::Ongoing, TransactionVersion},
    };

    use crate::testing::*;

    /// The transaction began with the rules of version 2.
    #[test]
    fn a_lower_transaction_version_is_a_reason_for_the_present_transaction() {
        for (again, fired) in [(false, 0), (true, 1)] {
            let mut bench = Bench::of("producers_fail_for_a_reason");
            bench.txn_state(1, 1, Ongoing, 7, 3);
            holds(&mut bench, 7, 3).opens(P1, 1);
            let (transactional_id, version) = (TXN.into(), TransactionVersion::V0);
            bench.say(P1, Event::TransactionRulesChanged { transactional_id, version });
            if again {
                bench.ended(P1, 1, Abort).opens(P1, 2);
            }
            assert_eq!(fails_with(&mut bench, InvalidTxnState), fired);
        }
    }
}
