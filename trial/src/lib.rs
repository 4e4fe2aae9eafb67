//! Trial runs a whole Kafka cluster on a simulated network and disk, breaks it, checks it, and replays it bit
//! for bit.
//!
//! The simulator itself is the crate `trial_sim`, whose names are exported here, too. This crate has the
//! tools around it, in reading order:
//!
//! - `scenario` loads scenario files and reports their mistakes.
//! - `explain` finds the wrong decision behind a failure, and compares runs.
//! - `story` tells a run in plain sentences.
//! - `lesson` teaches Kafka with runs.
//! - `export` writes runs in the formats of other tools.
//! - `picture` draws a cluster at any moment of a run.
//! - `view` makes a page to look at a run.
//! - `studio` makes a page that changes a scenario and runs it again; `site` makes such pages of the lessons.
//! - `museum` tells the stories of planted bugs, and shows that every check can fail.
//! - `search` finds failing scenarios, shrinks them and groups them.
//! - `remedy` tries which setting would have prevented an outage.
//! - `live` works with clusters on real sockets.
//! - `escape` puts users' text into other languages, such as XML.
//! - `report` and `cli` are what users see.

#![cfg_attr(target_family = "wasm", allow(dead_code, reason = "some helpers serve only the command line"))]

pub mod scenario;
pub mod explain;
pub mod story;
pub mod lesson;
pub mod export;
pub mod picture;
pub mod view;
pub mod studio;
#[cfg(not(target_family = "wasm"))]
pub mod site;
pub mod museum;
#[cfg(not(target_family = "wasm"))]
pub mod search;
#[cfg(not(target_family = "wasm"))]
pub mod remedy;
#[cfg(not(target_family = "wasm"))]
pub mod live;

mod escape;
pub mod report;
#[cfg(not(target_family = "wasm"))]
pub mod cli;
mod shown;

pub use explain::diff;
#[cfg(not(target_family = "wasm"))]
pub use live::{faults as real, recording};
#[cfg(not(target_family = "wasm"))]
pub use museum::gate;
pub(crate) use scenario::json;
#[cfg(not(target_family = "wasm"))]
pub use search::{bucket, bucket::Signature, fuzz, shrink};
pub use trial_sim::{
    Action, Digest, Engine, Fault, Options, Run, Scenario, Scheduling, check, clock, digest, director, disk,
    engine, history, judge, latency, mirror, names, network, nth_seed, panics, require, run, simulate, trace,
    world, world_event,
};
