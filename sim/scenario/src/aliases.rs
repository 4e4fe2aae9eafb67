//! The older names of scenario keys and requirements. Stored files have them, so Trial reads both names. It writes the standard one.

use std::collections::BTreeMap;

use serde::{Deserialize, Deserializer};

/// The standard name, the older name, and the standard names of the keys that can contain it.
pub const ALIASES: [(&str, &str, &[&str]); 7] = [
    ("produce_latency", "wait", &["require", "violates"]),
    ("no_duplicate_processing", "no_repeats", &["require", "violates"]),
    ("p50", "median", &["produce_latency", "lag"]),
    ("max", "longest", &["produce_latency", "lag", "controller_gap"]),
    ("max_records", "at_most", &["lag"]),
    ("network_partition", "cut", &["do", "weights"]),
    ("one_way_partition", "one_way_cut", &["weights"]),
];

/// The older name: `wait` for `produce_latency`. Any other name is returned unchanged.
pub fn older_name(name: &str) -> &str {
    ALIASES.iter().find(|it| it.0 == name).map_or(name, |it| it.1)
}

/// The documented name: `produce_latency` for `wait`. Any other name is returned unchanged.
pub fn standard_name(name: &str) -> &str {
    ALIASES.iter().find(|it| it.1 == name).map_or(name, |it| it.0)
}

/// The other name of `key` below `path`, if it has one there. For example, `max` has none in a range of durations.
pub fn other_name(path: &[String], key: &str) -> Option<&'static str> {
    let parent = standard_name(path.iter().rfind(|step| step.parse::<usize>().is_err())?);
    let alias = ALIASES.iter().find(|it| (it.0 == key || it.1 == key) && it.2.contains(&parent))?;
    Some(if alias.0 == key { alias.1 } else { alias.0 })
}

/// For `deserialize_with`: reads a field of a stored result, and gives the checks in it their standard names.
pub fn check_names<'de, D: Deserializer<'de>, T: Deserialize<'de> + NamesChecks>(
    from: D,
) -> Result<T, D::Error> {
    T::deserialize(from).map(T::with_standard_names)
}

/// A value that names checks or requirements.
pub trait NamesChecks {
    /// The same value without older names.
    #[must_use]
    fn with_standard_names(self) -> Self;
}

impl NamesChecks for String {
    fn with_standard_names(self) -> String {
        standard_name(&self).into()
    }
}

impl NamesChecks for Vec<String> {
    fn with_standard_names(self) -> Self {
        self.into_iter().map(String::with_standard_names).collect()
    }
}

/// The keys are names.
impl<V> NamesChecks for BTreeMap<String, V> {
    fn with_standard_names(self) -> Self {
        self.into_iter().map(|(name, value)| (name.with_standard_names(), value)).collect()
    }
}

/// A name, and what the check has found.
impl NamesChecks for Option<(String, String)> {
    fn with_standard_names(self) -> Self {
        self.map(|(name, headline)| (name.with_standard_names(), headline))
    }
}
