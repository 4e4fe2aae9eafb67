//! Share groups (KIP-932).

pub(super) mod acknowledgements_get_outcomes;
pub(super) mod deliveries_are_counted;
pub(super) mod last_delivery_is_alone;
pub(super) mod share_groups_finish;
pub(super) mod share_groups_keep_their_start;
pub(super) mod share_groups_skip_nothing;
pub(super) mod share_locks_end;
pub(super) mod share_state_is_pruned;
pub(super) mod shared_records_have_one_owner;
pub(super) mod shared_records_stay_done;

use super::*;
