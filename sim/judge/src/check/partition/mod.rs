//! Replication: leaders, the ISR, high watermarks and leader epochs.

pub(super) mod acks_all_needs_min_insync;
pub(super) mod candidates_have_all_committed;
pub(super) mod committed_records_exist;
pub(super) mod epoch_and_offset_name_one_record;
pub(super) mod follower_high_watermark_is_shared;
pub(super) mod high_watermark_in_bounds;
pub(super) mod isr_is_full;
pub(super) mod isr_members_agree;
pub(super) mod joining_replicas_have_caught_up;
pub(super) mod leader_has_all_committed;
pub(super) mod leaders_adopt_committed_isr;
pub(super) mod leaders_fence_followers;
pub(super) mod leaders_step_down;
pub(super) mod maximal_isr_covers_isr;
pub(super) mod no_truncation_below_high_watermark;
pub(super) mod one_isr_proposal_in_flight;
pub(super) mod partitions_have_leaders;
pub(super) mod reads_stay_in_bound;
pub(super) mod replicas_agree;
pub(super) mod single_leader_per_epoch;
pub(super) mod unclean_replica_is_excluded;

use super::*;
