//! Consumer groups: coordinators, members and committed offsets.

pub(super) mod commits_are_fenced;
pub(super) mod commits_follow_processing;
pub(super) mod committed_offsets_are_kept;
pub(super) mod committed_offsets_never_go_back;
pub(super) mod coordinator_state_matches_log;
pub(super) mod coordinators_are_there;
pub(super) mod fenced_members_were_replaced;
pub(super) mod generations_only_grow;
pub(super) mod group_state_is_valid;
pub(super) mod groups_become_stable;
pub(super) mod groups_begin_where_they_committed;
pub(super) mod groups_process_every_record;
pub(super) mod members_expire_on_time;
pub(super) mod members_follow_the_protocol;
pub(super) mod members_leave_for_a_reason;
pub(super) mod one_coordinator_per_group;
pub(super) mod one_owner_per_partition;
pub(super) mod only_unused_offsets_expire;
pub(super) mod partition_epochs_are_valid;
pub(super) mod rebalances_are_bounded;
pub(super) mod stable_groups_are_reconciled;

use super::*;
