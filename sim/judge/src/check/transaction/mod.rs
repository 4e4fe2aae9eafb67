//! Transactions, and exactly-once processing.

pub(super) mod broken_transactions_abort;
pub(super) mod coordinators_decide_once;
pub(super) mod leaders_guard_transactions;
pub(super) mod no_aborted_reads;
pub(super) mod no_hanging_transactions;
pub(super) mod no_torn_transactions;
pub(super) mod no_uncommitted_reads;
pub(super) mod pending_offsets_are_fenced;
pub(super) mod producer_epochs_only_grow;
pub(super) mod results_count_once;
pub(super) mod stores_count_once;
pub(super) mod transactions_end_one_way;
pub(super) mod transactions_time_out;

use super::*;
