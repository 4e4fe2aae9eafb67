//! What a consumer reads.

pub(super) mod acked_records_are_read;
pub(super) mod consumers_notice_truncation;
pub(super) mod consumers_reach_the_end;
pub(super) mod end_offsets_never_decrease;
pub(super) mod no_phantom_records;
pub(super) mod no_skipped_records;
pub(super) mod one_value_per_offset;
pub(super) mod reads_never_go_back;
pub(super) mod resets_follow_the_policy;

use super::*;
