//! The keys and partitions of the records that built-in producers send.

use super::Dice;
use crate::scenario::{
    Scenario,
    file::{Actor, KeyCount, Keys, Producer},
    values::Setting,
};

/// Each record has a key of its own.
pub const UNIQUE_KEYS: Keys = Keys::Cycle(KeyCount { count: 1_000_000 });

/// A producer notices added partitions after this time.
pub const METADATA_AGE: &str = "metadata.max.age.ms";

/// Takes over what was drawn for the same producer.
pub fn adopt(producer: &mut Producer, drawn: &Producer) {
    if producer.keys == Some(Keys::Any) {
        producer.keys = drawn.keys;
        if let Some(age) = drawn.config.get(METADATA_AGE) {
            producer.config.entry(METADATA_AGE.into()).or_insert_with(|| age.clone());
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
