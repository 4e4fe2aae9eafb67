//! Apache Kafka's own servers on simulated machines. The simulated world gives them their turns and their network.
//! The crate is empty unless the target is Linux on x86-64 or arm64.
//!
//! - `installation`, `jar`, `logging`: Java, the jars of a version, and how its servers print.
//! - `archive`, `tool`: the archive of their classes, and Java outside a run.
//! - `settings`, `format`, `bootstrap`: the `server.properties` of a node, and its first disks.
//! - `frames`: the frames in the bytes of a connection.
//! - `placement`: a planned assignment for the topics that brokers create.
//! - `client_link`: the requests of a built-in client as bytes.
//! - `witness`: events, from what the servers print, write and answer.

#![cfg(all(target_os = "linux", any(target_arch = "x86_64", target_arch = "aarch64")))]

mod installation;
mod jar;
mod archive;
mod tool;
mod logging;
mod settings;
mod format;
mod bootstrap;
mod frames;
mod placement;
mod client_link;
mod witness;

pub use bootstrap::FirstRecord;
pub use client_link::{ClientLink, Versions};
pub use format::format;
pub use frames::{Conversation, Frame, Overheard};
pub use installation::Installation;
pub use placement::{names_topic, with_assignment};
pub use settings::{CONTROLLER_PORT, PORT, ServerSettings};
pub use witness::{PHRASES, Phrase, Subject, Witness, file_named};
