//! The work of operators: reassignments, dynamic configs and planned restarts.

pub(super) mod dynamic_settings_apply;
pub(super) mod only_lagging_replicas_are_throttled;
pub(super) mod operators_finish;
pub(super) mod operators_learn_the_outcome;
pub(super) mod planned_operations_are_brief;
pub(super) mod reassignments_end;
pub(super) mod reassignments_keep_min_insync;

use super::*;
