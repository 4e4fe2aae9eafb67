//! The user's programs.

pub(super) mod inputs_arrive;
pub(super) mod programs_can_run;
pub(super) mod programs_do_not_fail;
pub(super) mod services_recover;
pub(super) mod verify_passes;

use super::*;
