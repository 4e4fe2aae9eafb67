//! The only controller loses metadata that it has committed before the flush.

use trial_model::{
    event::Event,
    units::{NodeId, Offset, TopicId},
};

use super::{Excuse, OnKafka};
use crate::judge::{
    found::Violation,
    scene::{Kind, ReliesOn},
    state::{Cluster, Lookup},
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

/// What the only voter may lose.
#[derive(Default)]
pub(crate) struct EarlyCommits {
    /// The offset of the newest committed record of each scope.
    newest: Lookup<MetadataScope, Offset>,
    /// How much it had flushed when it last stopped, if it had committed more.
    flushed: Option<Offset>,
}

impl Cluster {
    /// Takes the end of a process, after the judge has applied it.
    pub(crate) fn note_unflushed_commits(&mut self, node: NodeId, lost_disk: bool) {
        let quorum = &self.quorum;
        if quorum.majority() == 1 && quorum.members().contains(node) {
            // A disk that lies about its flushes is another cause.
            let own = quorum.log.replica(node).filter(|it| !lost_disk && !it.deceived);
            self.early_commits.flushed =
                own.map(|it| it.flushed).filter(|it| *it < quorum.log.high_watermark);
        }
    }

    /// Whether a new quorum leader whose log has this end lacks early commits, and nothing else.
    pub(crate) fn lacks_early_commits(&self, end: Offset) -> bool {
        let unflushed = self.early_commits.flushed.map(|it| it..self.quorum.log.high_watermark);
        self.quorum.majority() == 1 && unflushed.is_some_and(|it| it.contains(&end))
    }

    /// Takes an event before the judge applies it. Returns what the controller forgets with it.
    #[inline]
    pub(crate) fn note_early_commits(&mut self, event: &Event) -> Option<Vec<MetadataScope>> {
        if let Some((scope, at)) = MetadataScope::of(event) {
            let newest = self.early_commits.newest.entry(scope).or_insert(at);
            *newest = at.max(*newest);
        }
        let Event::QuorumLeaderElected { log_end, .. } = *event else { return None };
        let is_lost = self.lacks_early_commits(log_end);
        self.early_commits.flushed = None;
        is_lost.then(|| self.forget_metadata_from(log_end))
    }

    fn forget_metadata_from(&mut self, from: Offset) -> Vec<MetadataScope> {
        // Other records will take these offsets. The first is the new leader's control record.
        self.truth.0 = self.truth.0.min(from);
        let lost = self.early_commits.newest.iter().filter(|it| *it.1 >= from).map(|it| *it.0);
        // A broker whose snapshot has lost records never reads those that replace them.
        let is_in_snapshot = self.quorum.snapshots.iter().any(|(_, end)| *end > from);
        lost.chain([if is_in_snapshot { MetadataScope::AllTopics } else { MetadataScope::Log }]).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::{MetadataScope::*, Violation};
    use crate::judge::{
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
