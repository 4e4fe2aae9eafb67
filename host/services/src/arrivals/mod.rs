//! Compares the inputs that a client has sent with the rows of a destination.
//!
//! - `rows`: splits a destination into rows.
//! - `matching`: finds the inputs in those rows.
//! - `rules`: the rules, and what a report says about them.

mod rows;
mod matching;
mod rules;

pub use self::{
    matching::{Comparison, Search, unassigned_id},
    rows::{Row, excerpt},
    rules::{Breach, Rule, Rules},
};
use crate::client::Outcome;

/// A request or a record that a built-in client has sent.
#[derive(Clone, Debug)]
pub struct SentInput {
    pub id: u64,
    /// The number of the client's node.
    pub sender: u32,
    pub key: Option<String>,
    /// The id that the server has given it.
    pub assigned_id: Option<String>,
    pub outcome: Outcome,
    /// The response, or why there was none.
    pub response: String,
}

impl SentInput {
    /// `id 710000181`, with the server's id if it has one.
    pub fn name(&self) -> String {
        match &self.assigned_id {
            Some(assigned) => format!("id {} (the server's {})", self.id, excerpt(assigned)),
            None => format!("id {}", self.id),
        }
    }
}
