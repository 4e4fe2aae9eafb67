//! The KRaft quorum and its metadata log.

pub(super) mod committed_metadata_is_durable;
pub(super) mod metadata_log_agrees;
pub(super) mod quorum_elects_leader;
pub(super) mod quorum_high_watermark_is_monotone;
pub(super) mod quorum_leader_has_all_committed;
pub(super) mod quorum_leader_has_majority;
pub(super) mod quorum_roles_are_valid;
pub(super) mod single_controller_per_epoch;
pub(super) mod snapshot_covers_log_start;
pub(super) mod voters_catch_up;

use super::*;
