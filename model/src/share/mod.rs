//! The records of share groups (KIP-932): which member has which, and which are done.
//!
//! The state of a share group lies in three places that fail separately:
//!
//! | place | knows | code |
//! |---|---|---|
//! | the group coordinator | the members, and the partitions that each reads | `group/share/` |
//! | the leader of each partition | which member holds which record, and until when. That is only in memory | `partition.rs`, `acquiring.rs` |
//! | a share coordinator | which records are done, and how often the others have come back | `coordinator.rs`, `record.rs` |
//!
//! `broker/shares/` connects them. `rules.rs` has the settings of a group.

mod rules;
mod partition;
mod acquiring;
pub mod record;
mod coordinator;
#[cfg(test)]
mod tests;

pub use self::{
    acquiring::Wanted,
    coordinator::{ShareContext, ShareCoordinator, StateKey},
    partition::{SharePartition, WriteId},
    rules::ShareRules,
};
