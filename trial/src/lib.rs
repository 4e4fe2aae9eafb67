//! Trial runs a whole Kafka cluster on a simulated network and disk, breaks it, checks it, and replays it bit
//! for bit.
//!
//! This crate is the program. It also exports the names of the crates below it: `trial_sim` simulates and judges,
//! `trial_library` loads scenarios and explains runs, `trial_search` looks for failures and remedies, and `trial_pages` makes
//! the pages. Its own parts, in reading order:
//!
//! - `museum` tells the stories of planted bugs, and shows that every check can fail.
//! - `live` works with clusters on real sockets.
//! - `report` draws plots as PNG, `view` has the page of a campaign, `studio` a web server.
//! - `saved` keeps results on the disk, `inspect` looks into runs, and `starter` writes a first scenario.
//! - `cli` reads the command line and prints.

pub mod museum;
pub mod live;
pub mod report;
pub mod view;
pub mod studio;
mod saved;
mod inspect;
mod starter;
pub mod cli;

pub use explain::diff;
pub use live::{faults as real, recording};
pub use museum::gate;
pub use search::{bucket, bucket::Signature, fuzz, shrink, simulate};
use trial_library::{escape, scenario::json, shown};
pub use trial_library::{explain, export, plot, scenario, story};
pub use trial_pages::{lesson, picture, site};
use trial_search::{campaign, interrupt};
pub use trial_search::{confirm, remedy, search, sweep};
pub use trial_sim::{
    Action, Digest, Engine, Fault, Options, Run, Scenario, Scheduling, acted, check, clock, digest, director,
    disk, engine, history, judge, latency, names, network, nth_seed, panics, require, run, simulate, trace,
    world, world_event,
};

#[cfg(test)]
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;
