//! The only controller loses metadata that it has committed before the flush.

use trial_model::{
    event::{Event, EventKind},
    units::{Offset, TopicId},
};

use super::{Excuse, ExcuseState, Hooks, OnKafka};
use crate::{
    found::{Found, Violation},
    scene::{Kind, ReliesOn, Scene},
    setup::JudgeSetup,
    state::Lookup,
};

pub(crate) const EXCUSE: Excuse = Excuse {
    name: "early_commits",
    is_bug: true,
    lasts: true,
    happens: "the only controller loses power during a flush",
    then: "it may forget committed metadata. Checks that rely on it are not judged",
    ticket: "",
    on_kafka: OnKafka::Seen("kafka/only-controller-forgets-a-topic"),
};

/// What a metadata record changes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) enum MetadataScope {
    /// Only the metadata log.
    Log,
    /// A registration, an ACL, a password or a quota.
    Cluster,
    Topic(TopicId),
    /// Something on which each topic may rely.
    AllTopics,
}

impl MetadataScope {
    fn of(event: &Event) -> Option<(MetadataScope, Offset)> {
        Some(match *event {
            Event::TopicCreated { topic, at, .. } | Event::TopicDeleted { topic, at, .. } => {
                (Self::Topic(topic), at)
            }
            Event::LeaderElected { partition, at, .. }
            | Event::IsrShrunk { partition, at, .. }
            | Event::IsrExpanded { partition, at, .. }
            | Event::PartitionChanged { partition, at, .. }
            | Event::ReplicasMoved { partition, at, .. }
            | Event::DirectoryAssigned { partition, at, .. } => (Self::Topic(partition.topic), at),
            Event::BrokerRegistered { at, .. }
            | Event::BrokerFenced { at, .. }
            | Event::BrokerUnfenced { at, .. }
            | Event::BrokerLeaving { at, .. }
            | Event::BrokerUnregistered { at, .. }
            | Event::DirectoriesOnline { at, .. }
            | Event::QuotaChanged { at, .. }
            | Event::AclChanged { at, .. }
            | Event::PasswordChanged { at, .. } => (Self::Cluster, at),
            Event::ProducerIdsAllocated { at, .. }
            | Event::FeatureLevelChanged { at, .. }
            | Event::SettingChanged { at, .. } => (Self::AllTopics, at),
            _ => return None,
        })
    }

    /// Whether the loss of such a record can cause the violation.
    pub(crate) fn explains(self, violation: &Violation) -> bool {
        let check = crate::check::CHECKS.iter().find(|it| it.info.name == violation.check);
        match (self, check.and_then(|it| it.relies_on)) {
            (_, Some(ReliesOn::Nothing)) => false,
            (Self::Log, Some(ReliesOn::OwnTopic)) => violation.partition.is_some_and(|it| it.is_metadata()),
            (Self::Log, relies_on) => relies_on == Some(ReliesOn::Log),
            (Self::Cluster, Some(ReliesOn::Cluster)) => true,
            (Self::Cluster, _) => check.is_some_and(|it| it.info.kind == Kind::Liveness),
            (Self::Topic(topic), Some(ReliesOn::OwnTopic)) => {
                violation.partition.is_none_or(|it| it.topic == topic)
            }
            (Self::Topic(_) | Self::AllTopics, _) => true,
        }
    }
}

/// The offset of the newest committed metadata record of each scope.
#[derive(Default)]
pub(super) struct EarlyCommits(Lookup<MetadataScope, Offset>);

impl ExcuseState for EarlyCommits {
    fn hears(_: &JudgeSetup) -> Hooks {
        Hooks {
            applying: &[
                EventKind::TopicCreated,
                EventKind::TopicDeleted,
                EventKind::LeaderElected,
                EventKind::IsrShrunk,
                EventKind::IsrExpanded,
                EventKind::PartitionChanged,
                EventKind::ReplicasMoved,
                EventKind::DirectoryAssigned,
                EventKind::BrokerRegistered,
                EventKind::BrokerFenced,
                EventKind::BrokerUnfenced,
                EventKind::BrokerLeaving,
                EventKind::BrokerUnregistered,
                EventKind::DirectoriesOnline,
                EventKind::QuotaChanged,
                EventKind::AclChanged,
                EventKind::PasswordChanged,
                EventKind::ProducerIdsAllocated,
                EventKind::FeatureLevelChanged,
                EventKind::SettingChanged,
                EventKind::QuorumLeaderElected,
            ],
            ..Hooks::default()
        }
    }

    fn applying(&mut self, scene: Scene<'_>, event: &Event, found: &mut Found) {
        if let Some((scope, at)) = MetadataScope::of(event) {
            let newest = self.0.entry(scope).or_insert(at);
            *newest = at.max(*newest);
        }
        let quorum = &scene.cluster.quorum;
        if let Event::QuorumLeaderElected { log_end, .. } = *event
            && quorum.lacks_early_commits(log_end)
            && !scene.setup.demands("quorum_leader_has_all_committed")
        {
            found.forgotten.extend(self.0.iter().filter(|it| *it.1 >= log_end).map(|it| *it.0));
            // A broker whose snapshot has lost records never reads those that replace them.
            let is_in_snapshot = quorum.snapshots.iter().any(|(_, end)| *end > log_end);
            found.forgotten.push(if is_in_snapshot { MetadataScope::AllTopics } else { MetadataScope::Log });
        }
    }
}

#[cfg(test)]
mod tests {
    use super::{MetadataScope::*, Violation};
    use crate::{
        findings::Finding,
        testing::{G, P},
    };

    #[test]
    fn a_lost_record_explains_only_what_relies_on_it() {
        for (finding, explained) in [
            (Finding::WriteUnanswered, [false, true, true, true, true]),
            (Finding::TwoOwners, [false, false, true, true, true]),
            (Finding::LeaderLacksRecords, [false, false, false, true, true]),
            (Finding::ProducerMisleads, [false; 5]),
        ] {
            let violation = Violation::new(finding, "").in_partition(P);
            let scopes = [Log, Cluster, Topic(G.topic), Topic(P.topic), AllTopics];
            assert_eq!(scopes.map(|it| it.explains(&violation)), explained, "{finding:?}");
        }
    }
}
