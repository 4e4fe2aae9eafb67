//! Which setting would have prevented an outage?
//!
//! - `settings`: the settings to try, one row each.
//! - `editing`: how a row changes a scenario.
//! - `racks`: the racks that faults suggest.
//! - `changes`: the same as `--set` options, and where a real cluster has these settings.
//! - `lab`: runs on all cores.
//! - `cost`: what a setting costs, compared with the same runs without it.
//! - `search`: which settings hold in how many runs.
//! - `show`: the result as text and as JSON.

mod settings;
mod editing;
mod racks;
mod changes;
mod lab;
mod cost;
mod search;
mod show;

pub use self::{
    cost::{Cost, Weight},
    lab::Progress,
    search::{Answer, Found, Limits, Question, Tried, search},
    settings::{REMEDIES, Remedy},
    show::{document, text},
};
