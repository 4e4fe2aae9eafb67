//! `nemesis.explore`: faults that are aimed at what the user's programs do.
//!
//! - `usage`: what the programs do. `learn` finds it out in one run.
//! - `peers`: the part about services, host names and a second instance.
//! - `themes`: the families of faults, one file and one row each.
//! - `schedule`: the faults of one run, while themes add them.
//! - `feed`: the keys, partitions and batches of the input. `distance`: the latency to the brokers.
//! - `openings`: the cases with which runs begin in turn.
//! - `planner`: writes a seed out as a scenario with plain faults.
//! - `met`: what the programs meet in a run. `feedback` chooses the next seeds by it.

pub(crate) mod usage;
pub(crate) mod learn;
pub(crate) mod peers;
pub(crate) mod themes;
pub mod schedule;
mod feed;
mod distance;
mod openings;
pub(crate) mod planner;
pub(crate) mod met;
pub(crate) mod feedback;

pub use self::{
    schedule::{Schedule, millis, secs},
    themes::Theme,
    usage::{Occasion, ProgramUsage, RequestUsage, Usage},
};
pub use super::fuzz::Dice;
pub use trial_sim::scenario::faults::explore::ThemeName;
