//! What a producer is promised, and what it must do.

pub(super) mod acked_offset_holds_the_record;
pub(super) mod acked_records_are_readable;
pub(super) mod batches_leave_on_time;
pub(super) mod clients_recover;
pub(super) mod no_duplicates;
pub(super) mod producers_fail_for_a_reason;
pub(super) mod sends_get_outcomes;
pub(super) mod sends_keep_their_order;
pub(super) mod writes_are_available;
pub(super) mod writes_complete;

use super::*;
