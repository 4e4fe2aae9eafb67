//! Which promises break as a consequence of another broken promise?
//!
//! For example, when an acknowledged record is lost, another record takes its offset. This breaks a second promise. A
//! scenario that expects the first violation need not list the second.

use std::collections::BTreeSet;

use super::promise::{CheckInfo, Kind};

/// For each check, the checks that can fail as a direct consequence. [`consequences_of`] adds the indirect ones.
const CONSEQUENCES: &[(&str, &[&str])] = &[
    // A replica without committed records may become leader.
    ("acks_all_needs_min_insync", &["committed_records_exist"]),
    ("leaders_fence_followers", &["no_truncation_below_high_watermark", "isr_members_agree"]),
    ("joining_replicas_have_caught_up", &["candidates_have_all_committed"]),
    ("committed_records_exist", &["candidates_have_all_committed"]),
    ("maximal_isr_covers_isr", &["isr_members_agree", "candidates_have_all_committed"]),
    ("high_watermark_in_bounds", &["isr_members_agree", "candidates_have_all_committed"]),
    ("isr_members_agree", &["candidates_have_all_committed"]),
    ("no_truncation_below_high_watermark", &["isr_members_agree", "candidates_have_all_committed"]),
    ("unclean_replica_is_excluded", &["candidates_have_all_committed"]),
    ("recovery_keeps_flushed", &["candidates_have_all_committed"]),
    ("failed_directory_takes_only_its_replicas", &["log_offsets_increase", "candidates_have_all_committed"]),
    (
        "recovery_keeps_undamaged",
        &["log_offsets_increase", "unclean_replica_is_excluded", "candidates_have_all_committed"],
    ),
    ("candidates_have_all_committed", &["leader_has_all_committed"]),
    // The new leader lacks committed records, and others take their offsets.
    (
        "leader_has_all_committed",
        &[
            "replicas_agree",
            "one_value_per_offset",
            "acked_records_are_readable",
            "end_offsets_never_decrease",
        ],
    ),
    ("log_offsets_increase", &["epoch_and_offset_name_one_record", "isr_members_agree", "no_duplicates"]),
    ("epoch_and_offset_name_one_record", &["replicas_agree", "isr_members_agree"]),
    ("epoch_cache_matches_log", &["replicas_agree"]),
    ("replicas_agree", &["one_value_per_offset", "acked_records_are_readable"]),
    (
        "acked_records_are_readable",
        &[
            "acked_offset_holds_the_record",
            "acked_records_are_read",
            "no_skipped_records",
            "groups_process_every_record",
        ],
    ),
    ("consumers_notice_truncation", &["no_skipped_records"]),
    // A record is appended twice, or not at all.
    ("producers_are_remembered", &["producer_state_matches_log", "no_duplicates"]),
    (
        "producer_ids_are_unique",
        &["producer_state_matches_log", "no_duplicates", "acked_records_are_readable"],
    ),
    (
        "producer_state_matches_log",
        &["no_duplicates", "acked_records_are_readable", "producers_fail_for_a_reason"],
    ),
    ("no_duplicates", &["acked_offset_holds_the_record", "sends_keep_their_order"]),
    ("no_phantom_records", &["acked_records_are_readable"]),
    ("no_skipped_records", &["acked_records_are_read", "groups_process_every_record"]),
    // Transactions.
    (
        "producer_epochs_only_grow",
        &["transactions_end_one_way", "producer_state_matches_log", "producers_fail_for_a_reason"],
    ),
    ("transactions_end_one_way", &["no_torn_transactions", "no_aborted_reads", "no_hanging_transactions"]),
    ("no_uncommitted_reads", &["no_aborted_reads", "no_torn_transactions"]),
    ("no_torn_transactions", &["no_skipped_records"]),
    // The metadata log.
    (
        "quorum_roles_are_valid",
        &["single_controller_per_epoch", "committed_metadata_is_durable", "quorum_leader_has_majority"],
    ),
    (
        "single_controller_per_epoch",
        &["epoch_and_offset_name_one_record", "committed_metadata_is_durable", "controller_state_is_valid"],
    ),
    ("committed_metadata_is_durable", &["quorum_leader_has_all_committed"]),
    (
        "quorum_leader_has_all_committed",
        // The controllers may have forgotten a topic, which brokers then delete.
        &[
            "quorum_high_watermark_is_monotone",
            "metadata_log_agrees",
            "metadata_images_agree",
            "controller_state_is_valid",
            "committed_records_exist",
            "partitions_have_leaders",
        ],
    ),
    ("quorum_high_watermark_is_monotone", &["metadata_log_agrees", "metadata_images_agree"]),
    ("metadata_log_agrees", &["metadata_images_agree"]),
    // ZooKeeper.
    ("zookeeper_commits_are_durable", &["zookeeper_has_one_history", "nodes_stay_up"]),
    (
        "zookeeper_has_one_history",
        &[
            "zookeeper_keeps_client_order",
            "watches_fire_before_new_data",
            "deposed_controllers_change_nothing",
        ],
    ),
    ("zookeeper_keeps_client_order", &["watches_fire_before_new_data", "controller_state_is_valid"]),
    ("ephemerals_end_with_sessions", &["controller_is_active"]),
    ("watches_fire_before_new_data", &["controller_is_active"]),
    (
        "deposed_controllers_change_nothing",
        &["epochs_increase", "single_leader_per_epoch", "partitions_have_leaders"],
    ),
    ("brokers_obey_newest_controller", &["metadata_never_goes_back", "partitions_have_leaders"]),
    // Consumer groups.
    ("one_coordinator_per_group", &["coordinator_state_matches_log", "one_owner_per_partition"]),
    ("coordinator_state_matches_log", &["committed_offsets_are_kept", "generations_only_grow"]),
    ("committed_offsets_are_kept", &["committed_offsets_never_go_back", "groups_begin_where_they_committed"]),
    ("commits_are_fenced", &["committed_offsets_never_go_back", "groups_process_every_record"]),
    ("commits_follow_processing", &["groups_process_every_record"]),
    ("results_count_once", &["stores_count_once"]),
    ("partition_epochs_are_valid", &["one_owner_per_partition"]),
    ("stable_groups_are_reconciled", &["groups_become_stable"]),
];

/// The checks of `catalogue` that may fail because those in `broken` do, without `broken` itself.
///
/// The catalogue lists liveness checks in causal order. If one fails, the liveness checks after it may fail because of
/// it, and acknowledged records may stay unread.
pub fn consequences_of(broken: &[&str], catalogue: &'static [CheckInfo]) -> BTreeSet<&'static str> {
    let mut found: BTreeSet<&'static str> = BTreeSet::new();
    let mut next: Vec<&str> = broken.to_vec();
    while let Some(name) = next.pop() {
        let effects =
            CONSEQUENCES.iter().filter(|(cause, _)| *cause == name).flat_map(|(_, effects)| *effects);
        let mut effects: Vec<&'static str> = effects.copied().collect();
        let mut liveness = catalogue.iter().filter(|info| info.kind == Kind::Liveness).map(|info| info.name);
        if liveness.any(|liveness| liveness == name) {
            effects.extend(liveness);
            effects.push("acked_records_are_read");
        }
        for effect in effects {
            if found.insert(effect) {
                next.push(effect);
            }
        }
    }
    found.retain(|name| !broken.iter().any(|known| known == name));
    found
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::check::CATALOGUE;

    #[test]
    fn every_name_is_a_check() {
        for (cause, effects) in CONSEQUENCES {
            for name in [cause].into_iter().chain(*effects) {
                assert!(CATALOGUE.iter().any(|info| info.name == *name), "there is no check `{name}`");
            }
        }
    }

    #[test]
    fn a_lost_record_leaves_its_offset_to_another() {
        let found = consequences_of(&["candidates_have_all_committed"], CATALOGUE);
        assert!(found.contains("acked_offset_holds_the_record") && !found.contains("generations_only_grow"));
        assert!(!found.contains("candidates_have_all_committed"));
    }

    #[test]
    fn nothing_works_without_a_leader_but_the_leader_does_not_depend_on_readers() {
        assert!(consequences_of(&["partitions_have_leaders"], CATALOGUE).contains("writes_complete"));
        assert!(!consequences_of(&["writes_complete"], CATALOGUE).contains("partitions_have_leaders"));
    }
}
