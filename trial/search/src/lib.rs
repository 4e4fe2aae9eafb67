//! Runs many variants of a scenario: to find a failure, to make it small, and to learn what prevents it. The crate `trial`
//! has the commands for this.
//!
//! - `search` finds failing scenarios, shrinks them and groups them.
//! - `campaign` runs a search in worker processes, and compares what it finds with the known failures.
//! - `remedy` tries which setting would have prevented an outage.
//! - `sweep` tries how often a scenario passes, and with which values.
//! - `confirm` plays a run of the model on Apache Kafka, and compares the two.
//! - `report` has the reports about campaigns and for CI systems. `saved` keeps the results of campaigns on the disk.
//! - `museum` says which clusters can show a planted bug.
//! - `interrupt` lets ctrl-c end a search without losing its results.

pub mod search;
pub mod campaign;
pub mod remedy;
pub mod sweep;
pub mod confirm;
pub mod report;
pub mod saved;
pub mod museum;
pub mod interrupt;

use search::{bucket::Signature, fuzz};
use trial_library::{escape, explain, scenario, scenario::json, shown};

#[cfg(test)]
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;
