//! ZooKeeper: the servers of an ensemble, and the client with which brokers and consumers use it.
//!
//! The specification is ZooKeeper 3.8, and "Zab: High-performance broadcast for primary-backup systems" (Junqueira, Reed,
//! Serafini, 2011). What Kafka keeps in it is in `controller/zookeeper/` and `consumer/zookeeper/`.
//!
//! | file, in reading order | job |
//! |---|---|
//! | `tree.rs` | the znodes and sessions, and what a transaction does to them |
//! | `storage.rs` | the transaction log, snapshots and epochs on the disk |
//! | `election.rs` | fast leader election |
//! | `server/` | a server: as a leader, as a follower, and for its clients |
//! | `client.rs` | a client: its session, its requests and its watches |

pub mod tree;
mod storage;
mod election;
mod server;
pub mod client;
#[cfg(test)]
mod tests;

pub use self::server::ZooKeeperServer;
pub use crate::{event::ZooKeeperCall, protocol::api::zookeeper::*};
