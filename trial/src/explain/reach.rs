//! Which promises can break because of a wrong decision, or because another promise is broken?
//!
//! A run can show several bugs. These tables keep a harmless mistake of one bug from being blamed for the damage of
//! another. They are generous: a promise that they leave out is taken for the sign of another bug.

use trial_sim::check::{CATALOGUE, Kind};

use super::Mistake;

type Checks = &'static [&'static str];

/// The metadata log.
const QUORUM: Checks = &[
    "single_controller_per_epoch",
    "metadata_log_agrees",
    "metadata_images_agree",
    "quorum_leader_has_all_committed",
    "quorum_high_watermark_is_monotone",
    "committed_metadata_is_durable",
    "quorum_leader_has_majority",
    "epoch_and_offset_name_one_record",
    "voters_catch_up",
];
/// Committed records on their replicas.
const REPLICAS: Checks = &[
    "leader_has_all_committed",
    "candidates_have_all_committed",
    "committed_records_exist",
    "maximal_isr_covers_isr",
    "isr_members_agree",
    "replicas_agree",
    "epoch_and_offset_name_one_record",
    "follower_high_watermark_is_shared",
    "no_truncation_below_high_watermark",
    "unclean_replica_is_excluded",
    "leaders_fence_followers",
    "joining_replicas_have_caught_up",
];
/// What producers wrote, as consumers read it.
const RECORDS: Checks = &[
    "acked_records_are_readable",
    "acked_records_are_read",
    "acked_offset_holds_the_record",
    "one_value_per_offset",
    "no_duplicates",
    "no_phantom_records",
    "sends_keep_their_order",
    "producer_state_matches_log",
    "producers_are_remembered",
    "producers_fail_for_a_reason",
    "no_torn_transactions",
    "transactions_end_one_way",
    "results_count_once",
    "stores_count_once",
];
/// Which records consumers get.
const READING: Checks = &[
    "acked_records_are_readable",
    "acked_records_are_read",
    "no_skipped_records",
    "consumers_notice_truncation",
    "reads_never_go_back",
    "commits_follow_processing",
    "committed_offsets_never_go_back",
    "groups_begin_where_they_committed",
    "groups_process_every_record",
    "no_torn_transactions",
    "results_count_once",
    "stores_count_once",
    "consumers_reach_the_end",
    "clients_make_progress",
];
/// What `read_committed` consumers see.
const ISOLATION: Checks = &["no_uncommitted_reads", "no_aborted_reads", "end_offsets_never_decrease"];
/// How transactions end.
const TRANSACTIONS: Checks =
    &["producer_epochs_only_grow", "no_hanging_transactions", "compaction_keeps_newest"];
/// What coordinators know of their groups.
const GROUPS: Checks = &[
    "coordinator_state_matches_log",
    "generations_only_grow",
    "rebalances_are_bounded",
    "one_owner_per_partition",
    "partition_epochs_are_valid",
    "stable_groups_are_reconciled",
    "commits_are_fenced",
    "committed_offsets_are_kept",
    "fenced_members_were_replaced",
    "members_leave_for_a_reason",
    "only_unused_offsets_expire",
    "coordinators_are_there",
    "groups_become_stable",
];
/// Clients that wait for ever.
const CLIENTS: Checks = &[
    "writes_complete",
    "writes_are_available",
    "planned_operations_are_brief",
    "clients_recover",
    "clients_make_progress",
];

/// The checks of damage to a log or to the metadata. Coordinators keep their state in logs, so every promise can break
/// afterwards, and nodes may panic.
const DAMAGE: Checks = &[
    "leader_has_all_committed",
    "committed_records_exist",
    "replicas_agree",
    "epoch_and_offset_name_one_record",
    "log_offsets_increase",
    "recovery_keeps_flushed",
    "recovery_keeps_undamaged",
    "failed_directory_takes_only_its_replicas",
    "single_leader_per_epoch",
    "controller_state_is_valid",
    "single_controller_per_epoch",
    "metadata_log_agrees",
    "metadata_images_agree",
    "quorum_leader_has_all_committed",
    "snapshot_covers_log_start",
    "zookeeper_has_one_history",
    "zookeeper_commits_are_durable",
    "zookeeper_keeps_client_order",
    "ephemerals_end_with_sessions",
    "watches_fire_before_new_data",
    "deposed_controllers_change_nothing",
    "brokers_obey_newest_controller",
];

/// What the servers of ZooKeeper promise by themselves.
const ZOOKEEPER: Checks = &["zookeeper_has_one_history", "zookeeper_commits_are_durable"];

/// Whether a check asks for something to happen once the faults are over.
pub fn is_liveness(check: &str) -> bool {
    CATALOGUE.iter().any(|it| it.name == check && it.kind == Kind::Liveness)
}

/// The place of a check in the catalogue. There a liveness check comes after those that it depends on.
fn place(check: &str) -> Option<usize> {
    CATALOGUE.iter().position(|it| it.name == check)
}

/// Whether a check can fail only in a cluster with a consumer group.
pub fn is_about_groups(check: &str) -> bool {
    const OTHERS: Checks = &[
        "one_coordinator_per_group",
        "commits_follow_processing",
        "committed_offsets_never_go_back",
        "groups_begin_where_they_committed",
    ];
    GROUPS.contains(&check) || OTHERS.contains(&check)
}

/// Whether the promise of `later` can break because that of `earlier` is broken, with no other broken promise in between.
pub fn can_follow(earlier: &str, later: &str) -> bool {
    if is_liveness(earlier) {
        let waits = is_liveness(later) && place(earlier) <= place(later);
        let of_groups = earlier == "groups_become_stable" && later == "members_leave_for_a_reason";
        return waits
            || of_groups
            || ["acked_records_are_read", "groups_process_every_record"].contains(&later);
    }
    let reach: &[Checks] = match earlier {
        _ if DAMAGE.contains(&earlier) => return true,
        "no_panics"
        | "metadata_never_goes_back"
        | "reassignments_keep_min_insync"
        | "dynamic_settings_apply"
        | "members_leave_for_a_reason"
        | "deleted_records_stay_deleted"
        | "brokers_support_the_features" => &[],
        "one_isr_proposal_in_flight" => &[&["isr_is_full"]],
        "only_lagging_replicas_are_throttled" => &[CLIENTS, &["consumers_reach_the_end", "isr_is_full"]],
        "epoch_cache_matches_log" => &[&["replicas_agree", "follower_high_watermark_is_shared"]],
        "follower_high_watermark_is_shared" => {
            &[REPLICAS, &["reads_stay_in_bound", "high_watermark_in_bounds", "end_offsets_never_decrease"]]
        }
        "high_watermark_in_bounds" | "leaders_step_down" | "acks_all_needs_min_insync" => {
            &[REPLICAS, RECORDS, READING, ISOLATION]
        }
        "epochs_increase" => &[
            REPLICAS,
            CLIENTS,
            &["isr_is_full", "partitions_have_leaders", "shutdown_completes", "one_value_per_offset"],
        ],
        "quorum_roles_are_valid" | "quorum_leader_has_majority" => {
            &[QUORUM, &["quorum_elects_leader", "brokers_are_unfenced", "metadata_converges"]]
        }
        "reads_stay_in_bound" => &[ISOLATION, &["one_value_per_offset", "no_phantom_records"]],
        "no_uncommitted_reads" | "no_aborted_reads" | "compaction_keeps_newest" => &[
            ISOLATION,
            &["no_torn_transactions", "transactions_end_one_way", "results_count_once", "stores_count_once"],
        ],
        "producer_ids_are_unique" | "producer_epochs_only_grow" | "producers_fail_for_a_reason" => {
            &[RECORDS, READING, ISOLATION, TRANSACTIONS, CLIENTS]
        }
        // A transaction that commits offsets fails at the wrong coordinator.
        "one_coordinator_per_group" => &[GROUPS, READING, &["producers_fail_for_a_reason"]],
        _ if QUORUM.contains(&earlier) => &[QUORUM],
        _ if REPLICAS.contains(&earlier) => &[REPLICAS, &["isr_is_full"]],
        _ if GROUPS.contains(&earlier) => &[GROUPS, READING],
        _ if RECORDS.contains(&earlier) => &[RECORDS, READING, ISOLATION, TRANSACTIONS, CLIENTS],
        _ => &[READING],
    };
    earlier == later || reach.iter().any(|checks| checks.contains(&later))
}

/// Whether a wrong decision can break the promise of a check.
pub fn can_break(mistake: Mistake, check: &str) -> bool {
    use Mistake::*;
    let reach: &[Checks] = match mistake {
        // What a user's system needs can be lost in any way.
        _ if CATALOGUE.iter().all(|it| it.name != check) => return true,
        // No other node can make ZooKeeper break a promise.
        _ if ZOOKEEPER.contains(&check) && mistake != Noticed => return false,
        // The cleaner must do right with any log.
        _ if check == "compaction_keeps_newest" && mistake != Noticed => return false,
        EpochStartNotRecorded => &[&["epoch_cache_matches_log", "replicas_agree"]],
        CommittedUnflushed | CommittedEarlierEpochs | VotedTwice => &[QUORUM],
        CampaignedAsObserver | LedWithoutElection => &[QUORUM, &["quorum_roles_are_valid"]],
        ServedUncommitted => {
            &[ISOLATION, &["reads_stay_in_bound", "one_value_per_offset", "no_phantom_records"]]
        }
        ServedOpenTransaction => &[
            ISOLATION,
            &["no_torn_transactions", "transactions_end_one_way", "results_count_once", "stores_count_once"],
        ],
        TruncatedCommitted
        | TruncatedAsLeader
        | KeptOtherRecords
        | AppendedAfterOtherRecords
        | CommittedWithoutWaiting
        | CountedWithoutRecords
        | ServedOtherEpoch
        | ProposedLaggingReplica
        | AddedLaggingBroker
        | AdoptedOtherIsr => &[REPLICAS, &["isr_is_full", "acked_records_are_readable"]],
        CommittedBelowMinInsync | AcknowledgedBelowMinInsync => &[REPLICAS, &["acks_all_needs_min_insync"]],
        ElectedOutsideIsr | AddedFencedBroker | KeptFencedInIsr => {
            &[REPLICAS, &["controller_state_is_valid"]]
        }
        AppendedWhenDeposed => &[REPLICAS, RECORDS, &["leaders_step_down"]],
        SkippedRecovery | KeptLeaderAfterUncleanShutdown => &[REPLICAS, RECORDS, DAMAGE, &["isr_is_full"]],
        ActiveBeforeReplay | RegisteredTwice if is_liveness(check) => return true,
        ActiveBeforeReplay | RegisteredTwice => {
            &[REPLICAS, DAMAGE, &["epochs_increase", "producer_ids_are_unique", "no_panics"]]
        }
        KeptOldPartitionEpoch => &[CLIENTS, &["isr_is_full"]],
        AcceptedOlderEpoch => &[&["metadata_never_goes_back"]],
        ToldLowerEnd => &[&["end_offsets_never_decrease"]],
        GaveProducerIdsTwice => &[RECORDS, &["producer_ids_are_unique"]],
        AppendedTwice | AnsweredWrongOffset | RenumberedAppended | RenumberedOutOfOrder
        | SentWithoutSequence | SentBeforeAnswer | ReusedSequence => &[RECORDS],
        AcceptedFormerMember | ToldUnstableOffset => &[READING],
        // The log lacks only a record that was never acknowledged, so no reader misses one.
        CommittedIncomplete => &[
            TRANSACTIONS,
            CLIENTS,
            &["no_torn_transactions", "transactions_end_one_way", "results_count_once", "stores_count_once"],
            &["producers_fail_for_a_reason", "groups_process_every_record"],
        ],
        EndedOtherTransaction
        | AbortedWithoutFencing
        | DecidedTwice
        | CompletedOpenTransaction
        | BeganEndedTransaction
        | JoinedEndedTransaction
        | AcceptedOldMarker
        | RaisedEpochInTransaction
        | AnsweredNewAsDuplicate
        | RefusedCurrentProducer => &[RECORDS, READING, ISOLATION, TRANSACTIONS, CLIENTS],
        // Nothing is known of the others.
        _ => return true,
    };
    reach.iter().any(|checks| checks.contains(&check))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::museum::stories;

    #[test]
    fn every_name_is_a_check() {
        let all = [QUORUM, REPLICAS, RECORDS, READING, ISOLATION, TRANSACTIONS, GROUPS, CLIENTS, DAMAGE];
        for name in all.concat() {
            assert!(CATALOGUE.iter().any(|it| it.name == name), "there is no check `{name}`");
        }
    }

    #[test]
    fn the_decision_of_each_story_can_break_the_promise_of_its_bug() {
        for story in stories() {
            let (bug, check) = (story.bug.0.slug(), story.bug.0.caught_by());
            assert!(story.decision.is_none_or(|it| can_break(it, check)), "{bug} cannot break {check}");
        }
    }

    #[test]
    fn only_damage_leads_to_everything() {
        assert!(
            can_follow("replicas_agree", "no_panics")
                && can_follow("replicas_agree", "generations_only_grow")
        );
        // The records would be lost before a consumer skips them, and a check would notice that.
        assert!(!can_follow("epoch_cache_matches_log", "no_skipped_records"));
        assert!(!can_break(Mistake::CommittedUnflushed, "no_panics"));
        assert!(!can_break(Mistake::CommittedIncomplete, "no_skipped_records"));
        assert!(!can_break(Mistake::AbortedWithoutFencing, "compaction_keeps_newest"));
    }
}
