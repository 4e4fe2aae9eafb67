//! The only controller loses metadata that it has committed before the flush.

use trial_model::{
    event::Event,
    units::{NodeId, Offset, TopicId},
};

use super::{Excuse, OnKafka};
use crate::judge::{
    found::Violation,
    scene::Kind,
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

/// The checks that any lost record can break, also a no-op record.
const OF_THE_LOG: &str = "metadata_images_agree metadata_log_agrees quorum_high_watermark_is_monotone";

/// Those that rely on registrations, ACLs, passwords or quotas. The liveness checks do, too.
const OF_THE_CLUSTER: &str = "brokers_support_the_features controller_state_is_valid decisions_follow_acls \
    epochs_increase failed_directory_takes_only_its_replicas quotas_are_kept refused_clients_recover \
    unclean_replica_is_excluded valid_credentials_are_accepted";

/// Those that rely only on the topic that they name. The checks that no list has may rely on any topic.
const OF_ONE_TOPIC: &str = "acked_offset_holds_the_record acks_all_needs_min_insync candidates_have_all_committed \
    committed_records_exist compaction_keeps_newest consumers_notice_truncation deleted_records_stay_deleted \
    epoch_and_offset_name_one_record epoch_cache_matches_log follower_high_watermark_is_shared high_watermark_in_bounds \
    isr_members_agree joining_replicas_have_caught_up leader_has_all_committed leaders_adopt_committed_isr \
    leaders_fence_followers leaders_step_down log_offsets_increase maximal_isr_covers_isr no_duplicates \
    no_truncation_below_high_watermark one_value_per_offset only_retries_are_duplicates producer_state_matches_log \
    reads_never_go_back reads_stay_in_bound reassignments_keep_min_insync recovery_keeps_flushed replicas_agree \
    sends_keep_their_order single_leader_per_epoch";

/// Those that judge programs, elections of the quorum, or a node by what it knows itself.
const UNAFFECTED: &str = "acknowledgements_get_outcomes batches_leave_on_time broken_transactions_abort \
    clients_keep_their_pace committed_metadata_is_durable controller_is_active controllers_replay_first \
    dynamic_settings_apply events_match_messages fetches_are_served files_match_logs inputs_arrive limits_are_kept \
    logs_are_maintained members_expire_on_time members_follow_the_protocol no_panics nodes_do_not_spin \
    one_isr_proposal_in_flight only_lagging_replicas_are_throttled only_old_records_expire programs_can_run \
    programs_do_not_fail quorum_elects_leader quorum_leader_has_all_committed quorum_leader_has_majority \
    quorum_roles_are_valid rebalances_are_bounded records_are_found_by_time recovery_keeps_undamaged refusals_have_a_cause \
    requests_are_answered requests_time_out sends_get_outcomes servers_agree_on_acls servers_do_their_duties sessions_end \
    single_controller_per_epoch snapshot_covers_log_start transactions_time_out verify_passes";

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
    pub(in crate::judge) fn explains(self, violation: &Violation) -> bool {
        let is_in = |checks: &str| checks.split(' ').any(|it| it == violation.check);
        let is_liveness = || crate::check::info(violation.check).is_some_and(|it| it.kind == Kind::Liveness);
        match self {
            _ if is_in(UNAFFECTED) => false,
            Self::Log => {
                is_in(OF_THE_LOG)
                    || is_in(OF_ONE_TOPIC) && violation.partition.is_some_and(|it| it.is_metadata())
            }
            Self::Cluster => is_in(OF_THE_CLUSTER) || is_liveness(),
            Self::Topic(topic) => {
                !is_in(OF_ONE_TOPIC) || violation.partition.is_none_or(|it| it.topic == topic)
            }
            Self::AllTopics => true,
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
    pub(in crate::judge) fn note_unflushed_commits(&mut self, node: NodeId, lost_disk: bool) {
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
    pub(in crate::judge) fn note_early_commits(&mut self, event: &Event) -> Option<Vec<MetadataScope>> {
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
    use super::{MetadataScope::*, OF_ONE_TOPIC, OF_THE_CLUSTER, OF_THE_LOG, UNAFFECTED, Violation};
    use crate::judge::{
        findings::Finding,
        testing::{G, P},
    };

    #[test]
    fn the_lists_name_checks() {
        for name in [OF_THE_LOG, OF_THE_CLUSTER, OF_ONE_TOPIC, UNAFFECTED].join(" ").split(' ') {
            assert!(crate::check::info(name).is_some(), "there is no check `{name}`");
        }
    }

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
