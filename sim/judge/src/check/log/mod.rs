//! A replica's log: its files, recovery, retention, compaction and producer state.

pub(super) mod compaction_keeps_newest;
pub(super) mod deleted_records_stay_deleted;
pub(super) mod epoch_cache_matches_log;
pub(super) mod files_match_logs;
pub(super) mod log_offsets_increase;
pub(super) mod logs_are_maintained;
pub(super) mod only_old_records_expire;
pub(super) mod only_retries_are_duplicates;
pub(super) mod producer_state_matches_log;
pub(super) mod producers_are_remembered;
pub(super) mod records_are_found_by_time;
pub(super) mod recovery_keeps_flushed;
pub(super) mod recovery_keeps_undamaged;

use super::*;
