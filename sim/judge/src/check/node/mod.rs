//! What holds for every node.

pub(super) mod events_match_messages;
pub(super) mod limits_are_kept;
pub(super) mod no_panics;
pub(super) mod nodes_do_not_spin;
pub(super) mod nodes_stay_up;
pub(super) mod requests_time_out;

use super::*;
