//! Simulates a Kafka cluster on a simulated network and disk, with faults, and checks every run.
//!
//! This crate has everything that a run needs, and no files, terminals or sockets. The crate `trial` adds what people
//! use: reading scenario files, searching, explaining, reports and the command line.
//!
//! Start with `simulate`, which runs a scenario, and `world`, which surrounds the nodes.

#[path = "../scenario/src/lib.rs"]
pub mod scenario;
#[path = "../world/src/lib.rs"]
pub mod world;
#[path = "../trace/src/lib.rs"]
pub mod trace;
#[path = "../judge/src/lib.rs"]
pub mod judge;
#[path = "../judge/src/check/mod.rs"]
pub mod check;
#[path = "../guests/src/lib.rs"]
pub mod guests;
pub mod acted;
#[path = "../trace/src/secrets/mod.rs"]
pub mod secrets;
mod redaction;
#[path = "../scenario/src/words.rs"]
pub mod words;

#[path = "../world/src/cpu.rs"]
mod cpu;
#[path = "../scenario/src/family.rs"]
pub mod family;
pub mod panics;
pub mod run;
pub mod simulate;

pub use family::trunk_seed;
pub use judge::{history, mirror, require};
pub use run::{Engine, Options, Run, Scheduling};
pub use scenario::{
    Scenario,
    file::{Action, Fault},
};
pub use simulate::{nth_seed, simulate};
pub use trace::{digest, digest::Digest, names, world_event};
pub use world::{clock, director, disk, engine, latency, network};
