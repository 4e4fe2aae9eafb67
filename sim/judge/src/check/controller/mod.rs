//! The controller, and the metadata that brokers get from it.

pub(super) mod brokers_are_unfenced;
pub(super) mod brokers_support_the_features;
pub(super) mod controller_is_active;
pub(super) mod controller_state_is_valid;
pub(super) mod controllers_replay_first;
pub(super) mod epochs_increase;
pub(super) mod metadata_converges;
pub(super) mod metadata_images_agree;
pub(super) mod metadata_never_goes_back;
pub(super) mod preferred_leaders_return;
pub(super) mod producer_ids_are_unique;

use super::*;
