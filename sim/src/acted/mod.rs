//! Which settings have acted in a run?
//!
//! A watch reads the inputs, messages and events of each step, and compares them with the node's configs. It changes
//! nothing, and only runs that ask for it have one. Apache Kafka's servers are not watched, nor the configs of programs.
//!
//! - `rules`: the ways in which settings act, one row each. `passive`: the settings without a row, and why.
//! - `watch`: follows the processes, and counts the acts. `values`: the configs at that time.
//! - `requests`, `servers`, `clients`: recognise acts in messages, and in events about servers and about clients.
//! - `outcome`: the acts that only the end of a run shows, and the list of all.
//! - `bearing`: which acts lie on the way to a violation or a long wait.

mod rules;
mod passive;
mod watch;
mod values;
mod requests;
mod servers;
mod clients;
mod outcome;
mod bearing;

pub(crate) use self::outcome::add_mirror;
pub use self::{passive::PASSIVE, rules::recorded_keys, watch::SettingWatch};
pub use crate::trace::acted::{ActedSetting, Adjustment, Harm, SettingEffect, SettingScope};
