//! Which setting would have prevented an outage?
//!
//! - `settings`: the settings to try, one row each.
//! - `editing`: how a row changes a scenario.
//! - `operating`: the same for quotas, throttles and rolls.
//! - `racks`: the racks that faults suggest.
//! - `changes`: the same as `--set` options, and where a real cluster has these settings.
//! - `outcome`: what is kept of a run, and the figure of a requirement.
//! - `concern`: the topics and the causes that a broken requirement is about.
//! - `cost`: what a setting costs, compared with the same runs without it.
//! - `search`: which settings hold in how many runs.
//! - `show`: the result as text and as JSON.

mod security;
mod settings;
mod editing;
mod operating;
mod racks;
mod changes;
mod outcome;
mod concern;
mod cost;
mod search;
mod show;

pub use self::{
    cost::{Cost, Weight},
    outcome::Gauge,
    search::{Answer, Found, Limits, Question, Tried, search},
    settings::{REMEDIES, Remedy},
    show::{document, text},
};
pub use crate::search::lab::Progress;
