//! Named random numbers for drawing scenarios.

use std::time::Duration;

use serde_json::{Map, Value};
use trial_model::{
    config::{ConfigKey, DrawSet, drawn_values},
    rng::Rng,
    units::Ratio,
};

use crate::scenario::{file::Config, values::Setting};

/// The random numbers for one part of a scenario. Every part has its own stream, so one more draw in a part
/// leaves the other parts as they are.
pub struct Dice {
    rng: Rng,
}

impl Dice {
    /// The stream of `part` under a seed.
    pub fn new(seed: u64, part: &str) -> Dice {
        Dice { rng: Rng::named(seed, &format!("draw/{part}")) }
    }

    /// One of the values, all equally likely. Panics if there are none.
    pub fn one<T: Clone>(&mut self, of: &[T]) -> T {
        self.rng.pick(of).expect("there is at least one value to choose from").clone()
    }

    /// One of the values, if there are any.
    pub fn pick<'a, T>(&mut self, of: &'a [T]) -> Option<&'a T> {
        self.rng.pick(of)
    }

    /// One of the values, each as likely as its weight says.
    pub fn weighted<'a, T>(&mut self, of: &'a [(u64, T)]) -> Option<&'a T> {
        let mut drawn = self.below(of.iter().map(|it| it.0).sum());
        for (weight, value) in of {
            let Some(rest) = drawn.checked_sub(*weight) else { return Some(value) };
            drawn = rest;
        }
        None
    }

    /// Whole milliseconds from `least` to `most`. Each doubling is equally likely.
    pub fn duration(&mut self, least: Duration, most: Duration) -> Duration {
        let least = (least.as_millis() as u64).max(1);
        let most = (most.as_millis() as u64).max(least);
        let low = least << self.below(most.div_ceil(least).next_power_of_two().ilog2().into());
        Duration::from_millis(self.between(low, (low * 2).min(most)))
    }

    /// True once in `n` times.
    pub fn one_in(&mut self, n: u64) -> bool {
        self.rng.chance(Ratio(1, n))
    }

    /// A number below `bound`; 0 if `bound` is 0.
    pub fn below(&mut self, bound: u64) -> u64 {
        self.rng.below(bound)
    }

    /// A number from `least` to `most`, both included.
    pub fn between(&mut self, least: u64, most: u64) -> u64 {
        self.rng.between(least, most)
    }

    /// Kafka settings. Each key is left at its default with a chance of one in `n`, or else set to one of its
    /// values.
    pub fn config(&mut self, n: u64, keys: &[(&str, &[u64])]) -> Config {
        as_config(self.settings(n, keys))
    }

    /// Like [`Dice::config`], as JSON.
    pub fn settings(&mut self, n: u64, keys: &[(&str, &[u64])]) -> Map<String, Value> {
        let mut settings = Map::new();
        for (key, values) in keys {
            if !self.one_in(n) {
                settings.insert((*key).into(), self.one(values).into());
            }
        }
        settings
    }

    /// Like [`Dice::config`], for the keys of `table` whose rows are in `set`.
    pub fn config_of(&mut self, n: u64, set: DrawSet, table: &[ConfigKey]) -> Config {
        as_config(self.settings_of(n, set, table))
    }

    /// Like [`Dice::config_of`], as JSON.
    pub fn settings_of(&mut self, n: u64, set: DrawSet, table: &[ConfigKey]) -> Map<String, Value> {
        set.keys(table).into_iter().flat_map(|key| self.settings(n, &[(key.name, key.values)])).collect()
    }

    /// One of the values in the row of `key`. Panics if the row has none.
    pub fn value(&mut self, table: &[ConfigKey], key: &str) -> u64 {
        self.one(drawn_values(table, key))
    }

    /// `key` with such a value, as JSON.
    pub fn setting(&mut self, table: &[ConfigKey], key: &str) -> Map<String, Value> {
        Map::from_iter([(key.into(), self.value(table, key).into())])
    }
}

fn as_config(settings: Map<String, Value>) -> Config {
    settings.into_iter().map(|(key, value)| (key, Setting(value.to_string()))).collect()
}
