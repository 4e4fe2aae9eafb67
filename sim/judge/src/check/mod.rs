//! The checks: what must hold in every run. Each file has one check, each folder a subject, and this file lists them all.
//!
//! The engine passes the judge every event of the nodes and of the simulated world. The judge keeps the state of the
//! cluster (`state`) and of the clients (`history`) and asks the checks that listen to the event. Events of different
//! nodes come in a fixed order, `(at, node, nth)`, so that a verdict does not depend on the order in which nodes ran.
//!
//! To add a check, write its module in the folder of its subject, and add its name to the list below. "Adding a check" in
//! `docs/internals/extending.md` has all steps; `controller/epochs_increase.rs` is a small example.

mod partition;
mod log;
mod broker;
mod controller;
mod quorum;
mod zookeeper;
mod producer;
mod consumer;
mod transaction;
mod group;
mod share;
mod security;
mod admin;
mod mirror;
mod client;
mod node;
mod program;

use std::{collections::BTreeMap, sync::LazyLock};

use trial_model::{event::EventNames, time::Instant, units::NodeId};

pub use self::mirror::mirror_keeps_up;
// A check names another one without its folder: each folder imports all of these.
use trial_scenario::file::{Coordination, Topology};

use self::{
    admin::*, broker::*, client::*, consumer::*, controller::*, group::*, log::*, mirror::*, node::*,
    partition::*, producer::*, program::*, quorum::*, security::*, share::*, transaction::*, zookeeper::*,
};
pub use crate::{
    Judge,
    evidence::{Cited, Evidence, Wait},
    findings::Finding,
    found::{Found, Label, Name, Violation},
    inspector::Inspector,
    mistake::Mistake,
    needs::{Gap, Need, Needs},
    outcome::{NotJudged, Reason, RuleOutcome},
    outside::{Callers, Exchange, Outside, ShownLog},
    scene::{Answer, CheckInfo, Hears, Inside, Kind, Rest, Scene, Unsettled},
    setup::{
        ClientInfo, ClientKind, FirstStart, JudgeSetup, MemberInfo, Patience, RackInfo, TopicRules,
        TransactionInfo, WorkPlan, WorkResult,
    },
};
use crate::{
    findings::declare,
    require::{self, REQUIREMENTS},
    scene::{Check, Declared, Inspect, Watch},
};

impl Judge {
    /// A judge for a cluster that has not started yet, with all checks that `setup` enables.
    pub fn new(setup: JudgeSetup, names: Box<dyn EventNames>) -> Judge {
        Judge::by(all(), setup, names)
    }

    /// Reports a panic of a node as a violation.
    pub fn panicked(&mut self, at: Instant, node: NodeId, message: &str, location: &str) {
        no_panics::report(node, message, location, self.found_at(at));
    }
}

impl Inspector {
    /// An inspector for a cluster that has not started yet, with all checks that `setup` enables.
    pub fn new(setup: &JudgeSetup, names: Box<dyn EventNames>) -> Inspector {
        Inspector::by(all(), setup, names)
    }
}

/// The check or the requirement with this name.
pub fn info(name: &str) -> Option<CheckInfo> {
    CATALOGUE.iter().chain(REQUIREMENTS).find(|info| info.name == name).copied()
}

/// What the check with this name listens to.
pub fn hears(name: &str) -> Hears {
    all().iter().find(|(info, _)| info.name == name).map_or(Hears::default(), |(_, watch)| watch.hears())
}

/// The evidence that the check or the requirement with this name needs.
pub fn needs(name: &str) -> Needs {
    static NEEDS: LazyLock<BTreeMap<&str, Needs>> = LazyLock::new(|| {
        let checks = all().into_iter().map(|(info, watch)| (info.name, watch.needs(info)));
        checks.chain(REQUIREMENTS.iter().map(|info| (info.name, info.declared))).collect()
    });
    NEEDS.get(name).copied().unwrap_or_default()
}

/// The names of the checks that look into nodes' memory. They can judge a running simulation, but no recording of
/// events.
pub fn look_inside() -> Vec<&'static str> {
    CATALOGUE.iter().map(|info| info.name).filter(|name| needs(name).has(Need::Processes)).collect()
}

/// The evidence that every run on Apache Kafka's servers lacks.
pub fn gaps_on_kafka(topology: &Topology) -> Vec<Gap> {
    let hidden = [Need::Memory, Need::InternalEvents, Need::ShareLocks];
    let all = hidden.into_iter().chain((topology.controllers == 1).then_some(Need::FlushedCommits));
    all.map(|need| Gap::new(need, "Apache Kafka's servers show too little. files/ has their logs")).collect()
}

/// The names of the checks and requirements that need what one of the gaps lacks.
pub fn blinded_by(gaps: &[Gap]) -> Vec<&'static str> {
    let rules = CATALOGUE.iter().chain(REQUIREMENTS).map(|info| info.name);
    rules.filter(|rule| gaps.iter().any(|gap| gap.blinds(rule))).collect()
}

/// The names of the checks that cannot judge Apache Kafka's servers.
pub fn not_judged_on_kafka(topology: &Topology) -> Vec<&'static str> {
    let mut blind = blinded_by(&gaps_on_kafka(topology));
    blind.retain(|name| info(name).is_some_and(|it| it.applies_under(Coordination::KRaft)));
    blind
}

impl Finding {
    /// Every finding, check by check.
    pub const ALL: &[Finding] = &findings::<{ findings::<0>().1 }>().0;
}

/// The first `N` findings, and the number of all.
const fn findings<const N: usize>() -> ([Finding; N], usize) {
    let (mut all, mut count, mut check) = ([Finding::RunPanicked; N], 0, 0);
    while check < CHECKS.len() + require::DECLARED.len() {
        let of = if check < CHECKS.len() { CHECKS[check] } else { require::DECLARED[check - CHECKS.len()] };
        let mut rest = of.findings;
        while let [first, others @ ..] = rest {
            if count < N {
                all[count] = *first;
            }
            (rest, count) = (others, count + 1);
        }
        check += 1;
    }
    (all, count)
}

macro_rules! checks {
    ($($module:ident)*) => {
        /// Every check. The liveness checks are in causal order: a failed one may explain those after it.
        pub const CATALOGUE: &[CheckInfo] = &[$($module::INFO,)*];
        pub(crate) const CHECKS: &[Declared] = &[$($module::DECLARED,)*];

        fn all() -> Vec<(CheckInfo, Watch)> {
            vec![$(($module::INFO, $module::check().into()),)*]
        }
    };
}

checks! {
    no_panics
    leader_has_all_committed
    candidates_have_all_committed
    committed_records_exist
    maximal_isr_covers_isr
    isr_members_agree
    replicas_agree
    epoch_and_offset_name_one_record
    single_leader_per_epoch
    leaders_step_down
    leaders_fence_followers
    joining_replicas_have_caught_up
    acks_all_needs_min_insync
    high_watermark_in_bounds
    follower_high_watermark_is_shared
    no_truncation_below_high_watermark
    unclean_replica_is_excluded
    one_isr_proposal_in_flight
    leaders_adopt_committed_isr
    epoch_cache_matches_log
    controller_state_is_valid
    recovery_keeps_flushed
    recovery_keeps_undamaged
    log_offsets_increase
    compaction_keeps_newest
    only_old_records_expire
    deleted_records_stay_deleted
    reads_stay_in_bound
    producer_state_matches_log
    producers_are_remembered
    only_retries_are_duplicates
    producer_ids_are_unique
    metadata_never_goes_back
    metadata_images_agree
    epochs_increase
    controllers_replay_first
    single_controller_per_epoch
    metadata_log_agrees
    quorum_leader_has_all_committed
    quorum_high_watermark_is_monotone
    committed_metadata_is_durable
    quorum_roles_are_valid
    quorum_leader_has_majority
    snapshot_covers_log_start
    zookeeper_has_one_history
    zookeeper_commits_are_durable
    zookeeper_keeps_client_order
    ephemerals_end_with_sessions
    watches_fire_before_new_data
    deposed_controllers_change_nothing
    brokers_obey_newest_controller
    acked_records_are_readable
    one_value_per_offset
    no_duplicates
    acked_offset_holds_the_record
    sends_keep_their_order
    no_skipped_records
    consumers_notice_truncation
    reads_never_go_back
    resets_follow_the_policy
    acked_records_are_read
    end_offsets_never_decrease
    no_phantom_records
    no_uncommitted_reads
    no_aborted_reads
    no_torn_transactions
    transactions_end_one_way
    coordinators_decide_once
    leaders_guard_transactions
    broken_transactions_abort
    producer_epochs_only_grow
    producers_fail_for_a_reason
    one_coordinator_per_group
    coordinator_state_matches_log
    generations_only_grow
    rebalances_are_bounded
    one_owner_per_partition
    partition_epochs_are_valid
    stable_groups_are_reconciled
    commits_are_fenced
    pending_offsets_are_fenced
    committed_offsets_are_kept
    only_unused_offsets_expire
    committed_offsets_never_go_back
    groups_begin_where_they_committed
    commits_follow_processing
    groups_process_every_record
    fenced_members_were_replaced
    members_leave_for_a_reason
    results_count_once
    mirror_skips_nothing
    stores_count_once
    quotas_are_kept
    decisions_follow_acls
    servers_agree_on_acls
    sessions_end
    shared_records_stay_done
    shared_records_have_one_owner
    share_groups_keep_their_start
    share_groups_skip_nothing
    deliveries_are_counted
    last_delivery_is_alone
    valid_credentials_are_accepted
    reassignments_keep_min_insync
    only_lagging_replicas_are_throttled
    dynamic_settings_apply
    failed_directory_takes_only_its_replicas
    brokers_support_the_features
    nodes_do_not_spin
    requests_are_answered
    accepted_requests_take_effect
    refusals_have_a_cause
    files_match_logs
    logs_are_maintained
    preferred_leaders_return
    transactions_time_out
    records_are_found_by_time
    mirror_keeps_up
    requests_time_out
    limits_are_kept
    clients_keep_their_pace
    sends_get_outcomes
    operators_learn_the_outcome
    fetches_are_served
    events_match_messages
    servers_do_their_duties
    group_state_is_valid
    members_expire_on_time
    members_follow_the_protocol
    batches_leave_on_time
    client_state_is_valid
    zookeeper_keeps_in_touch
    programs_can_run
    programs_do_not_fail
    verify_passes
    inputs_arrive
    services_recover
    nodes_stay_up
    quorum_elects_leader
    zookeeper_elects_leader
    controller_is_active
    voters_catch_up
    brokers_are_unfenced
    metadata_converges
    shutdown_completes
    failed_directories_are_noticed
    log_moves_end
    partitions_have_leaders
    isr_is_full
    reassignments_end
    writes_complete
    writes_are_available
    planned_operations_are_brief
    coordinators_are_there
    no_hanging_transactions
    groups_become_stable
    consumers_reach_the_end
    share_locks_end
    acknowledgements_get_outcomes
    share_groups_finish
    share_state_is_pruned
    refused_clients_recover
    clients_recover
    clients_make_progress
    operators_finish
}
