//! The keys, partitions and batches of the records that built-in producers send.

use super::Dice;
use crate::scenario::{
    Scenario,
    file::{Actor, KeyCount, Keys, Producer, Requirement},
    values::Setting,
};

/// Each record has a key of its own.
pub const UNIQUE_KEYS: Keys = Keys::Cycle(KeyCount { count: 1_000_000 });

/// A producer notices added partitions after this time.
pub const METADATA_AGE: &str = "metadata.max.age.ms";

const LINGER: &str = "linger.ms";
/// In milliseconds. The last records must arrive within a second after the chaos phase.
pub const LONGEST_LINGER: u64 = 800;

/// Takes over what was drawn for the same producer.
pub fn adopt(producer: &mut Producer, drawn: &Producer) {
    if producer.keys == Some(Keys::Any) {
        producer.keys = drawn.keys;
        for key in [METADATA_AGE, LINGER] {
            if let Some(value) = drawn.config.get(key) {
                producer.config.entry(key.into()).or_insert_with(|| value.clone());
            }
        }
    }
}

pub fn producers(scenario: &mut Scenario) -> impl Iterator<Item = &mut Producer> {
    scenario.workload.iter_mut().filter_map(|it| if let Actor::Producer(it) = it { Some(it) } else { None })
}

/// Lets records without a key reach all partitions. The sticky partitioner moves on after `batch.size` bytes (KIP-794).
pub fn spread(scenario: &mut Scenario) {
    let has_input_key =
        |it: &Producer| it.input.as_ref().is_some_and(|it| it.key.is_some() || it.keys.is_some());
    for it in
        producers(scenario).filter(|it| it.keys.is_none() && it.partition.is_none() && !has_input_key(it))
    {
        it.config.entry("batch.size".into()).or_insert_with(|| Setting("512".into()));
    }
}

/// Draws the keys that the user has left open: few, many, hot or unique ones.
pub fn draw_keys(scenario: &mut Scenario, dice: &mut Dice) {
    let partitions = scenario.topology.topics.iter().map(|it| it.partition_count()).max().unwrap_or(1);
    for it in producers(scenario).filter(|it| it.keys == Some(Keys::Any)) {
        let count = KeyCount { count: (partitions * dice.one(&[8, 32])).min(1_000_000) };
        it.keys = Some(dice.one(&[Keys::Uniform(count), Keys::Cycle(count), Keys::Zipf(count), UNIQUE_KEYS]));
    }
}

/// Sends input that the user has left open in batches, unless its latency has a limit. A program's CPU time grows with its fetches.
pub fn batch(scenario: &mut Scenario, linger_ms: u64) {
    if scenario.require.iter().any(|it| matches!(it, Requirement::Wait(_) | Requirement::Lag(_))) {
        return;
    }
    let is_open =
        |it: &Producer| it.keys == Some(Keys::Any) && it.config.is_empty() && it.transactions.is_none();
    for it in producers(scenario).filter(|it| is_open(it)) {
        it.config.insert(LINGER.into(), Setting(linger_ms.to_string()));
    }
}
