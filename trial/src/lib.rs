//! Trial runs a whole Kafka cluster on a simulated network and disk, breaks it, checks it, and replays it bit
//! for bit.
//!
//! This page lists the whole public API: [`scenario::open`] reads a [`Scenario`], and [`simulate()`] runs it and returns a [`Run`].
//! `docs/guides/library.md` has examples, and names what is public in `trial_serve` and `trial_model`. All other names of
//! Trial's crates are internal, and may change in any commit.

// The public API: what `docs/guides/library.md` shows, and the types that it needs.
pub use trial_model::{
    museum::{Bug, Museum},
    time::Instant,
};
pub use trial_search::search::simulate;
pub use trial_sim::{
    Action, Digest, Engine, Fault, Options, Run, Scenario, Scheduling,
    check::Violation,
    nth_seed,
    trace::{Reader, Step, names::RunNames, world_event::WorldEvent},
};

/// Reads scenarios.
pub mod scenario {
    pub(crate) use trial_library::scenario::*;
    pub use trial_library::scenario::{
        UnusableScenario,
        diagnostic::Problem,
        load::{Change, load},
        open,
    };
}

// The program, in reading order. Only `main.rs` and Trial's own tests use the two modules that are `pub`.
// Clusters on real sockets.
#[doc(hidden)]
pub mod live;
// Plots as PNG, the page of a campaign, and the studio's web server.
mod report;
mod view;
mod studio;
// Results on the disk, looks into runs, and first scenarios.
mod saved;
mod inspect;
mod starter;
// Reads the command line and prints.
#[doc(hidden)]
pub mod cli;

// The parts of the crates below that the program uses.
use trial_library::{escape, explain, export, plot, scenario::json, shown, story};
use trial_pages::{lesson, site};
use trial_search::{campaign, confirm, interrupt, remedy, search, sweep};

#[cfg(test)]
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;
