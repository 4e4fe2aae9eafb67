//! Finds the inputs in the rows of a destination.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;

use super::{Row, SentInput, rows::ids_in};
use crate::{client::Outcome, ids};

/// A shorter id of a server, such as 17, may also be a quantity or the id of something else.
const DISTINCTIVE: usize = 12;

/// What to look for.
#[derive(Clone, Copy)]
pub struct Search<'a> {
    /// The inputs of one entry of the workload. Those of each client are in the order of sending.
    pub inputs: &'a [SentInput],
    /// Those of the other entries. They may share the destination.
    pub others: &'a [SentInput],
    /// The JSON pointer to the id in a row.
    pub pointer: Option<&'a str>,
    /// Only rows with this text count.
    pub containing: Option<&'a str>,
    /// Whether the server assigns the ids.
    pub has_assigned_ids: bool,
    /// The rows that were there before the load.
    pub seeded: &'a [Row],
}

/// Which input is in which row. Numbers are indexes of `rows`.
pub struct Comparison<'a> {
    pub search: Search<'a>,
    pub rows: &'a [Row],
    /// The rows of each input.
    pub arrivals: Vec<Vec<usize>>,
    /// The rows with an id that no client has sent, and that id.
    pub(super) unsent: Vec<(usize, String)>,
    /// How many rows have no id.
    pub(super) anonymous: usize,
}

impl<'a> Search<'a> {
    pub fn compare(self, rows: &'a [Row]) -> Comparison<'a> {
        let (mut by_id, mut by_assigned) = (BTreeMap::new(), BTreeMap::new());
        for (nth, input) in self.inputs.iter().chain(self.others).enumerate() {
            by_id.insert(input.id, nth);
            if let Some(assigned) = &input.assigned_id {
                by_assigned.entry(assigned.as_str()).or_insert(nth);
            }
        }
        let sender = |id: u64| ids::split(id).map(|it| it.0);
        let senders: BTreeSet<_> = self.inputs.iter().map(|it| sender(it.id)).collect();
        let seeded: BTreeSet<_> =
            self.seeded.iter().filter_map(|it| Some(self.searched_part(it)?.0)).collect();
        let arrivals = vec![Vec::new(); self.inputs.len()];
        let mut result = Comparison { search: self, rows, arrivals, unsent: Vec::new(), anonymous: 0 };
        for (nth, row) in rows.iter().enumerate().filter(|it| self.counts(it.1)) {
            let Some((text, ids)) = self.searched_part(row) else {
                result.anonymous += 1;
                continue;
            };
            let mut found: BTreeSet<usize> = ids.iter().filter_map(|id| by_id.get(id)).copied().collect();
            if found.is_empty() && !by_assigned.is_empty() {
                found.extend(candidates(&text).filter_map(|it| by_assigned.get(it)));
            }
            found.range(..self.inputs.len()).for_each(|input| result.arrivals[*input].push(nth));
            // Beside a known id, another number of nine digits is just data.
            if found.is_empty() {
                match ids.iter().find(|id| !row.is_guessed && senders.contains(&sender(**id))) {
                    Some(id) => result.unsent.push((nth, id.to_string())),
                    None if self.pointer.is_some() && !seeded.contains(&text) => {
                        result.unsent.push((nth, text))
                    }
                    None => result.anonymous += 1,
                }
            }
        }
        result
    }

    pub fn counts(&self, row: &Row) -> bool {
        self.containing.is_none_or(|text| row.contains(text))
    }

    fn searched_part(&self, row: &Row) -> Option<(String, BTreeSet<u64>)> {
        let Some(pointer) = self.pointer else { return Some((row.text.clone(), row.ids.clone())) };
        let text = match row.json.as_ref()?.pointer(pointer)? {
            Value::Null => return None,
            Value::String(text) => text.clone(),
            other => other.to_string(),
        };
        let ids = ids_in(&text);
        Some((text, ids))
    }
}

impl Comparison<'_> {
    /// The inputs with this outcome, each with its rows.
    pub fn with(&self, outcome: Outcome) -> impl Iterator<Item = (&SentInput, &[usize])> {
        let all = self.search.inputs.iter().zip(self.arrivals.iter().map(Vec::as_slice));
        all.filter(move |it| it.0.outcome == outcome)
    }

    /// The accepted inputs that are in no row.
    pub fn missing(&self) -> impl Iterator<Item = &SentInput> {
        self.with(Outcome::Accepted).filter(|it| it.1.is_empty()).map(|it| it.0)
    }
}

impl SentInput {
    /// Whether a text names it beyond doubt.
    pub fn is_named_in(&self, text: &str) -> bool {
        ids_in(text).contains(&self.id)
            || self.assigned_id.as_ref().is_some_and(|id| candidates(text).any(|it| it == id))
    }
}

/// The parts of a text that may be a server's id: all of it, and each long word.
fn candidates(text: &str) -> impl Iterator<Item = &str> {
    let words = text.split(|it: char| !it.is_alphanumeric() && !"-_".contains(it));
    words.filter(|it| it.len() >= DISTINCTIVE).chain([text.trim().trim_matches('"')])
}

/// An id of the same form that the server has hardly assigned.
pub fn unassigned_id(assigned: &str) -> String {
    if assigned.parse::<u64>().is_ok() {
        return (i32::MAX - 1).to_string();
    }
    let kept = assigned.trim_end_matches(|it: char| it.is_ascii_alphanumeric());
    format!("{kept}{}", "9".repeat((assigned.len() - kept.len()).max(6)))
}
