//! Steps that are lawful only with a reason, and had none: an expiry, a reset, the end of a broker.

use trial_model::event::{BrokerState, Event};
use trial_sim::check::{Finding, Violation};

use super::{Mistake, committed_states, operated::Rule};
use crate::explain::record::TraceEntry;

pub(super) fn rule(finding: Finding) -> Option<Rule> {
    Some(match finding {
        Finding::HandoverStallsWrites => (
            Mistake::StoppedWithoutHandover,
            |it| matches!(it, Event::BrokerStateChanged { state: BrokerState::ShuttingDown }),
            "it must leave the ISR first",
        ),
        Finding::SessionExpiresWithoutReason => (
            Mistake::ExpiredHealthyMember,
            |it| matches!(it, Event::MemberRemoved { .. }),
            "the member was not silent",
        ),
        Finding::ResetSkipsRecords
        | Finding::ResetBeforeTheEnd
        | Finding::ResetIntoTransaction
        | Finding::ResetWithoutPolicy => (
            Mistake::ResetElsewhere,
            |it| matches!(it, Event::PositionMoved { .. }),
            "its settings say otherwise",
        ),
        Finding::YoungRecordsExpire => (
            Mistake::ExpiredYoungRecords,
            |it| matches!(it, Event::LogStartMoved { .. }),
            "the newest record counts",
        ),
        Finding::LogStartGoesBack => (
            Mistake::RestoredDeletedRecords,
            |it| matches!(it, Event::Recovered { .. }),
            "the log start must be saved",
        ),
        Finding::UsedOffsetExpires | Finding::YoungOffsetExpires => (
            Mistake::ExpiredUsedOffset,
            |it| matches!(it, Event::OffsetForgotten { .. }),
            "only old, unused offsets expire",
        ),
        Finding::MisrememberedProducer => (
            Mistake::MisrememberedProducer,
            |it| matches!(it, Event::Recovered { .. } | Event::LogStartMoved { .. }),
            "it must keep what it knew of its producers",
        ),
        Finding::TrustedUncleanLog => (
            Mistake::TrustedUncleanLog,
            |it| matches!(it, Event::Recovered { clean: true, .. }),
            "it had not shut down",
        ),
        _ => return None,
    })
}

/// Whether the events `before` a step show that it broke its rule. Writes also wait if the broker did leave the ISR.
pub(super) fn is_shown(mistake: Mistake, before: &[TraceEntry], violation: &Violation) -> bool {
    match (mistake, violation.partition, violation.node) {
        (Mistake::StoppedWithoutHandover, Some(id), Some(broker)) => {
            committed_states(before).get(&id).is_some_and(|state| state.isr.contains(broker))
        }
        (Mistake::StoppedWithoutHandover, ..) => false,
        _ => true,
    }
}
