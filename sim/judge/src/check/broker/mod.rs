//! A broker: its requests, quotas, log directories and shutdown.

pub(super) mod accepted_requests_take_effect;
pub(super) mod failed_directories_are_noticed;
pub(super) mod failed_directory_takes_only_its_replicas;
pub(super) mod fetches_are_served;
pub(super) mod log_moves_end;
pub(super) mod quotas_are_kept;
pub(super) mod refusals_have_a_cause;
pub(super) mod requests_are_answered;
pub(super) mod servers_do_their_duties;
pub(super) mod shutdown_completes;

use super::*;
