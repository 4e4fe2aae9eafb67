//! The measurements that `cargo museum bench --save` writes.

use std::{collections::BTreeMap, path::Path};

use serde::{Deserialize, Serialize};
use trial_library::{
    scenario::{json, values::Seed},
    shown::ShowPath,
};

/// The result of one strategy for one bug.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct StrategyFigures {
    /// The number of base seeds with which the bug was found, and the number that was tried. After more than half have
    /// found nothing, the others are skipped, because the median is known.
    pub found_of: (u64, u64),
    /// The CPU time limit for each base seed, in seconds.
    pub budget_s: f64,
    /// The median CPU time until the bug was found, in seconds. `None` if most base seeds found nothing.
    pub median_cpu_s: Option<f64>,
    /// The median number of runs, likewise.
    pub median_runs: Option<u64>,
    /// The CPU time of each base seed that found the bug, in seconds, ascending.
    pub cpu_s: Vec<f64>,
    /// The check that the fastest find violates.
    pub check: Option<String>,
    /// The kind of failure of that find.
    pub bucket: Option<String>,
    /// The seed of that find.
    pub seed: Option<Seed>,
    /// The number of faults in the shrunk repro. All strategies share one repro per bug.
    pub faults: Option<usize>,
    /// The number of other seeds, of fifty, with which the repro fails.
    pub strength: Option<usize>,
    /// The number of those seeds with which the repro passes if the bug is not planted.
    pub passes: Option<usize>,
    /// The number of runs that failed even without the bug. They do not count as finds.
    pub others: u64,
    /// How many runs fail only with the bug, but not in its way. They do not count as finds.
    #[serde(default)]
    pub foreign: u64,
    /// The first of these runs: kind of failure and seed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub other: Option<String>,
    /// Why the repro needs many faults or fails with few other seeds.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub note: Option<String>,
    /// Whether the search had `--no-hint`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub no_hint: bool,
}

/// The results by name of the bug and name of the strategy.
pub type Results = BTreeMap<String, BTreeMap<String, StrategyFigures>>;

/// The results in a file; empty if the file does not exist.
///
/// Fails if the file has another format.
pub fn read(path: &Path) -> Result<Results, String> {
    if !path.exists() {
        return Ok(Results::new());
    }
    parse(&json::text_of(path)?).map_err(|error| format!("{}: {error}", path.shown()))
}

fn parse(text: &str) -> Result<Results, String> {
    json::parse(text).map_err(|error| format!("it has no results of `cargo museum bench --save`: {error}"))
}

/// The strategy that found a bug soonest, with its figures. If none has a median, the one that found it from
/// most bases.
pub fn best(rows: &BTreeMap<String, StrategyFigures>) -> Option<(&str, &StrategyFigures)> {
    let rank = |row: &StrategyFigures| row.median_cpu_s.unwrap_or(f64::INFINITY);
    rows.iter()
        .min_by(|(_, a), (_, b)| rank(a).total_cmp(&rank(b)).then(b.found_of.0.cmp(&a.found_of.0)))
        .map(|(name, row)| (&name[..], row))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn row(found: u64, median_cpu_s: Option<f64>) -> StrategyFigures {
        StrategyFigures { found_of: (found, 5), median_cpu_s, ..StrategyFigures::default() }
    }

    #[test]
    fn the_strategy_that_finds_a_bug_soonest_is_the_best() {
        let rows = BTreeMap::from([
            ("guided".into(), row(2, None)),
            ("pct".into(), row(5, Some(3.5))),
            ("swarm".into(), row(5, Some(9.0))),
            ("uniform".into(), row(0, None)),
        ]);
        assert_eq!(best(&rows).map(|(name, _)| name), Some("pct"));
        let none = BTreeMap::from([("guided".into(), row(2, None)), ("uniform".into(), row(0, None))]);
        assert_eq!(
            best(&none).map(|(name, _)| name),
            Some("guided"),
            "found from some bases is better than never"
        );
        assert_eq!(best(&BTreeMap::new()), None);
    }

    #[test]
    fn another_format_is_refused_and_a_missing_file_is_empty() {
        assert_eq!(read(Path::new("no/such/results.json")), Ok(Results::new()));
        assert!(parse("[]").is_err_and(|why| why.contains("no results of `cargo museum bench")));
        let text = r#"{"a": {"swarm": {"found_of": [5, 5], "budget_s": 120.0, "median_cpu_s": 1.5,
            "median_runs": 9, "faults": 2, "cpu_s": [], "others": 0}}}"#;
        let results = parse(text).expect("the results can be read");
        assert_eq!(results["a"]["swarm"].faults, Some(2));
    }
}
