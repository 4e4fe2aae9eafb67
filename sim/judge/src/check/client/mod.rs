//! What holds for every kind of built-in client.

pub(super) mod client_state_is_valid;
pub(super) mod clients_keep_their_pace;
pub(super) mod clients_make_progress;

use super::*;
