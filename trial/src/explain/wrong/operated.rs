//! Wrong decisions about an operator's work. Each is the last event of one kind before the violation.

use trial_model::event::{Event, QuorumRole};
use trial_sim::check::{Finding, Violation};

use super::{super::record::CausalTrace, Mistake, Place, Wrong};

/// What a finding says about its cause: the mistake, its event, and the rule that it breaks.
pub(super) type Rule = (Mistake, fn(&Event) -> bool, &'static str);

pub(super) fn rule(finding: Finding) -> Option<Rule> {
    let moved = |it: &Event| matches!(it, Event::ReplicasMoved { .. });
    let throttled = |it: &Event| matches!(it, Event::ReplicaThrottled { .. });
    let applied = |it: &Event| matches!(it, Event::SettingsApplied {});
    Some(match finding {
        Finding::MoveShrinksIsr => (Mistake::EndedMoveEarly, moved, "replicas that stay are not in sync"),
        Finding::MoveWaitsNeedlessly => (
            Mistake::KeptMoveOpen,
            |it| matches!(it, Event::IsrExpanded { .. }),
            "only added replicas must be in sync",
        ),
        Finding::MovedReplicaStays => (Mistake::KeptMovedReplica, moved, "a removed replica must stop"),
        Finding::ConsumerThrottledAsReplica => {
            (Mistake::ThrottledConsumer, throttled, "the quota is for followers")
        }
        Finding::InSyncReplicaThrottled => {
            (Mistake::ThrottledInSync, throttled, "the ISR never waits for the quota")
        }
        Finding::SettingIgnored => (Mistake::IgnoredSetting, applied, "the metadata has another value"),
        Finding::RemovedSettingStays => (Mistake::KeptRemovedSetting, applied, "the setting was removed"),
        Finding::FailedDirectoryUnknown | Finding::OfflineReplicaInService => (
            Mistake::IgnoredFailedDirectory,
            |it| matches!(it, Event::LogDirFailed { .. }),
            "the metadata must lose it",
        ),
        Finding::OfflineReplicaCreatedAgain => (
            Mistake::CreatedOfflineReplica,
            |it| matches!(it, Event::LogPlaced { .. }),
            "the replica is offline",
        ),
        Finding::LogMoveNeverEnds => (
            Mistake::LeftLogMove,
            |it| matches!(it, Event::LogMoving { to: Some(_), .. }),
            "the copy never ends",
        ),
        Finding::ReplicaInOtherDirectory => (
            Mistake::KeptDirectoryUntold,
            |it| matches!(it, Event::LogMoving { to: None, .. }),
            "the metadata has the other disk",
        ),
        Finding::BrokerTooOld => (
            Mistake::RegisteredOldBroker,
            |it| matches!(it, Event::BrokerEpochReceived { .. }),
            "the controller must refuse it",
        ),
        Finding::OnlyVoterResigns => {
            let resigns =
                |it: &Event| matches!(it, Event::QuorumRoleChanged { role: QuorumRole::Resigned, .. });
            (Mistake::ResignedAlone, resigns, "it is a majority by itself")
        }
        _ => return super::unfounded::rule(finding),
    })
}

/// The wrong decision behind a violation of an operator's checks.
pub(super) fn wrong(record: &CausalTrace, violation: &Violation) -> Option<Wrong> {
    let (mistake, is_decision, rule) = rule(violation.finding)?;
    let mut earlier = record.entries.iter().enumerate().rev().filter(|(_, entry)| entry.at <= violation.at);
    let (nth, at, node) = earlier.find_map(|(nth, entry)| {
        let (node, event) = entry.event().filter(|(_, event)| is_decision(event))?;
        let is_there = event.partition().is_none_or(|it| violation.partition.is_none_or(|own| own == it));
        let is_by = violation.node.is_none_or(|it| it == node || it.role() != node.role());
        (is_there && is_by).then_some((nth, entry.at, node))
    })?;
    if !super::unfounded::is_shown(mistake, &record.entries[..nth], violation) {
        return None;
    }
    let (what, partition) = (violation.headline.clone(), violation.partition);
    Some(Wrong {
        mistake,
        place: Place::Entry(nth),
        at,
        node,
        partition,
        what,
        but: rule.into(),
        mark: rule.into(),
        against: None,
    })
}
