//! Authentication and ACLs.

pub(super) mod decisions_follow_acls;
pub(super) mod refused_clients_recover;
pub(super) mod servers_agree_on_acls;
pub(super) mod sessions_end;
pub(super) mod valid_credentials_are_accepted;

use super::*;
