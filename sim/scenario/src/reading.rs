//! Reads a scenario, or a part of one, from a JSON value.
//!
//! The compiler makes serde's code anew for each deserializer, and a copy for the whole scenario is large. So text becomes a
//! [`Value`] first, and all crates read it through a reference.

use serde::{Deserialize, de::DeserializeOwned};
use serde_json::Value;

use super::Scenario;

impl Scenario {
    /// Checks the types of the value, but not its meaning.
    pub fn from_json(value: &Value) -> serde_json::Result<Scenario> {
        Scenario::deserialize(value)
    }
}

/// Reads a part of a scenario, such as a fault. Unlike `serde_json::from_value`, it reuses the code of
/// [`Scenario::from_json`].
pub fn part_from_json<T: DeserializeOwned>(value: &Value) -> serde_json::Result<T> {
    T::deserialize(value)
}
