//! Runs a fuzzing campaign in worker processes, examines its failures, and compares them with the known ones.

pub mod plan;
pub mod stages;
pub mod pool;
pub mod wire;
pub mod standstill;
pub mod desk;
pub mod examine;
mod lengths;
mod replays;
pub(crate) mod first_run;
mod probation;
pub mod runs;
pub mod baseline;
pub mod totals;
pub mod hits;
pub mod meter;
mod process_tree;
pub mod summary;
pub mod causes;
pub(crate) mod bugs;
pub mod failures;
pub mod known;
pub mod regressions;
pub mod corpus_dir;
