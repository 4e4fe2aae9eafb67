//! Scenario keys with two names. Files may use either. Trial writes the stored name, which earlier versions read, too.

/// The standard name, the stored name, and the stored names of the keys that can contain it.
pub const ALIASES: [(&str, &str, &[&str]); 7] = [
    ("produce_latency", "wait", &["require", "violates"]),
    ("no_duplicate_processing", "no_repeats", &["require", "violates"]),
    ("p50", "median", &["wait", "lag"]),
    ("max", "longest", &["wait", "lag", "controller_gap"]),
    ("max_records", "at_most", &["lag"]),
    ("network_partition", "cut", &["do", "weights"]),
    ("one_way_partition", "one_way_cut", &["weights"]),
];

/// The name that Trial writes: `wait` for `produce_latency`. Any other name is returned unchanged.
pub fn stored_name(name: &str) -> &str {
    ALIASES.iter().find(|it| it.0 == name).map_or(name, |it| it.1)
}

/// The documented name: `produce_latency` for `wait`. Any other name is returned unchanged.
pub fn standard_name(name: &str) -> &str {
    ALIASES.iter().find(|it| it.1 == name).map_or(name, |it| it.0)
}

/// The other name of `key` below `path`, if it has one there. For example, `max` has none in a range of durations.
pub fn other_name(path: &[String], key: &str) -> Option<&'static str> {
    let parent = stored_name(path.iter().rfind(|step| step.parse::<usize>().is_err())?);
    let alias = ALIASES.iter().find(|it| (it.0 == key || it.1 == key) && it.2.contains(&parent))?;
    Some(if alias.0 == key { alias.1 } else { alias.0 })
}
