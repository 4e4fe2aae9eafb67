//! The values that random clusters give to settings.
//!
//! A row states the values, and the fuzzer decides which clusters get them. A generator that aims at one situation,
//! such as a drill, has values of its own.

use alloc::vec::Vec;

use super::{ConfigKey, row};

/// Values for a key, all equally likely.
#[derive(Clone, Copy, Debug)]
pub struct Draw {
    /// The values, in the unit of the key.
    pub values: &'static [u64],
    /// The sets that draw them. Without one, the fuzzer asks for the key by its name.
    pub(super) turns: &'static [Turn],
}

/// When a set draws a key.
#[derive(Clone, Copy, Debug)]
pub(super) struct Turn {
    pub set: DrawSet,
    /// The keys of a table are drawn in this order, from 1. So a row can move, and each seed keeps its scenario.
    pub nth: u8,
}

/// Keys that are drawn together. The fuzzer names only the set, so it draws a new key of a set at once.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DrawSet {
    /// For every node, topic or client of its kind in an ordinary random cluster.
    Base,
    /// For the servers of a cluster whose clocks of minutes, hours and days are short.
    Hurried,
    /// For the servers of a cluster that runs for minutes with Kafka's timeouts.
    Calm,
    /// For a compacted topic.
    Compacted,
    /// For a compacted topic that must be cleaned within a short time.
    Overdue,
    /// For the brokers and the members of consumer groups.
    Groups,
    /// For the brokers of a cluster with share groups.
    Shares,
    /// For the brokers of a cluster with transactions.
    Transactions,
}

/// A key of a [`DrawSet`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct DrawnKey {
    /// Kafka's name of the key.
    pub name: &'static str,
    /// The values that the set draws from.
    pub values: &'static [u64],
    /// Its turn in the set, from 1.
    pub nth: u8,
}

impl DrawSet {
    /// The keys of `table` that are in this set, in the order in which they are drawn.
    pub fn keys(self, table: &[ConfigKey]) -> Vec<DrawnKey> {
        let mut keys = Vec::new();
        for key in table {
            for draw in key.draws {
                let turns = draw.turns.iter().filter(|turn| turn.set == self);
                keys.extend(turns.map(|turn| DrawnKey {
                    name: key.name,
                    values: draw.values,
                    nth: turn.nth,
                }));
            }
        }
        keys.sort_unstable_by_key(|key| key.nth);
        keys
    }
}

/// The values of the first `drawn` clause in the row of `key`. Panics if there is none.
pub const fn drawn_values(table: &[ConfigKey], key: &str) -> &'static [u64] {
    row(table, key).draws.first().expect("the row of the key says `drawn`").values
}
