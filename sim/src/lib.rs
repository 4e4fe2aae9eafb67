//! Simulates a Kafka cluster on a simulated network and disk, with faults, and checks every run.
//!
//! This crate has everything that a run needs, and no files, terminals or sockets. The crate `trial` adds what people
//! use: reading scenario files, searching, explaining, reports and the command line.
//!
//! `simulate` joins the crates below this one, which it exports as modules:
//!
//! - `scenario`: the types of a scenario file. It imports only the model.
//! - `trace`: the events of a run, and all that passes between the world and the judge.
//! - `world`: surrounds the nodes. `judge`: finds violations. Neither imports the other.
//! - `guests`: users' programs and Apache Kafka's servers, as nodes of the world.

pub mod acted;
mod redaction;
mod outcomes;

mod panics;
pub mod run;
pub mod simulate;

pub use trial_guests as guests;
pub use trial_judge::{self as judge, check};
pub use trial_scenario::{self as scenario, family, words};
pub use trial_trace::{self as trace, secrets};
pub use trial_world as world;
use trial_world::cpu;

pub use family::trunk_seed;
pub use judge::{history, require};
pub use run::{Engine, Options, Run, Scheduling};
pub use scenario::{
    Scenario,
    file::{Action, Fault},
};
pub use simulate::{nth_seed, simulate};
pub use trace::{digest, digest::Digest, names, world_event};
pub use world::{clock, director, disk, engine, latency, network};
