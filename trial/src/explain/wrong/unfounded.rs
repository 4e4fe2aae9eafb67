//! Steps that are lawful only with a reason, and had none: an expiry, a reset, the end of a broker.

use trial_model::event::{BrokerState, Event};
use trial_sim::check::Finding;

use super::{Mistake, operated::Rule};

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
        _ => return None,
    })
}
