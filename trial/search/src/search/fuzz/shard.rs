//! Shards: parts of a campaign that run on different machines.

use std::{fmt, str::FromStr};

/// One of several parts of a campaign. Every run belongs to exactly one part.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Shard {
    /// The number of this part, counted from 1.
    pub nth: u64,
    /// The number of parts.
    pub of: u64,
}

impl Shard {
    /// The whole campaign.
    pub const WHOLE: Shard = Shard { nth: 1, of: 1 };

    /// Whether this part has the run at `index` of the whole series.
    pub const fn has(self, index: u64) -> bool {
        index % self.of == self.nth - 1
    }

    /// The index in the whole series of this part's `nth` run, counted from 0.
    pub fn index(self, nth: u64) -> u64 {
        nth.saturating_mul(self.of).saturating_add(self.nth - 1)
    }

    /// The part that the environment of a scheduler names: parallel jobs of GitLab CI, CircleCI and
    /// Buildkite, a Slurm array, or a Kubernetes indexed Job with `TRIAL_SHARDS` set in addition.
    ///
    /// `read` returns an environment variable. Fails if only one of the two variables is set, if one is not a
    /// number, or if the part is out of range.
    pub(crate) fn of_environment(read: impl Fn(&str) -> Option<String>) -> Result<Shard, String> {
        // The variable with the part's number, the number of the first part, the variable with the count of
        // parts.
        const SCHEDULERS: [(&str, u64, &str); 6] = [
            ("TRIAL_SHARD", 1, "TRIAL_SHARDS"),
            ("CI_NODE_INDEX", 1, "CI_NODE_TOTAL"),
            ("CIRCLE_NODE_INDEX", 0, "CIRCLE_NODE_TOTAL"),
            ("BUILDKITE_PARALLEL_JOB", 0, "BUILDKITE_PARALLEL_JOB_COUNT"),
            ("SLURM_ARRAY_TASK_ID", 0, "SLURM_ARRAY_TASK_COUNT"),
            ("JOB_COMPLETION_INDEX", 0, "TRIAL_SHARDS"),
        ];
        for (name, first, total) in SCHEDULERS {
            let Some(nth) = read(name) else { continue };
            // The first index of a Slurm array is configurable.
            let first = read("SLURM_ARRAY_TASK_MIN")
                .filter(|_| name == "SLURM_ARRAY_TASK_ID")
                .map_or(Ok(first), |min| number(&min, "SLURM_ARRAY_TASK_MIN"))?;
            let of = read(total).ok_or_else(|| format!("{name} is set, but {total} is not"))?;
            let (nth, of) = (number(&nth, name)?, number(&of, total)?);
            let nth = nth.checked_sub(first).ok_or_else(|| format!("{name}={nth} is below {first}"))? + 1;
            return Shard::new(nth, of);
        }
        Err("no known scheduler sets the shard: write --shard 1/4, or set TRIAL_SHARD and TRIAL_SHARDS"
            .into())
    }

    fn new(nth: u64, of: u64) -> Result<Shard, String> {
        if nth == 0 || nth > of {
            return Err(format!("there is no shard {nth}/{of}: shards are counted from 1"));
        }
        Ok(Shard { nth, of })
    }
}

fn number(text: &str, what: &str) -> Result<u64, String> {
    text.trim().parse().map_err(|_| format!("{what}={text} is not a number"))
}

impl FromStr for Shard {
    type Err = String;
    fn from_str(text: &str) -> Result<Shard, String> {
        if text == "auto" {
            return Shard::of_environment(|name| std::env::var(name).ok());
        }
        let parts = text.split_once('/').and_then(|(nth, of)| Some((nth.parse().ok()?, of.parse().ok()?)));
        let (nth, of) = parts.ok_or_else(|| format!("`{text}` is not a shard: write 1/4, or auto"))?;
        Shard::new(nth, of)
    }
}

impl fmt::Display for Shard {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}", self.nth, self.of)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_run_belongs_to_exactly_one_shard() {
        for of in 1..7 {
            let parts: Vec<Shard> = (1..=of).map(|nth| Shard { nth, of }).collect();
            for index in 0..50 {
                assert_eq!(parts.iter().filter(|part| part.has(index)).count(), 1);
            }
            let mut all: Vec<u64> =
                parts.iter().flat_map(|part| (0..10).map(|nth| part.index(nth))).collect();
            all.sort_unstable();
            assert_eq!(all, (0..10 * of).collect::<Vec<_>>());
            assert!(parts.iter().all(|part| (0..10).all(|nth| part.has(part.index(nth)))));
        }
    }

    #[test]
    fn a_shard_is_parsed_or_taken_from_the_scheduler() {
        assert_eq!("2/4".parse(), Ok(Shard { nth: 2, of: 4 }));
        for text in ["0/4", "5/4", "1", "a/b", "1/0", "-1/4", ""] {
            assert!(text.parse::<Shard>().is_err(), "{text}");
        }
        let env = |pairs: &'static [(&str, &str)]| {
            Shard::of_environment(move |name| {
                pairs.iter().find(|(key, _)| *key == name).map(|(_, value)| (*value).to_string())
            })
        };
        assert_eq!(env(&[("CI_NODE_INDEX", "3"), ("CI_NODE_TOTAL", "4")]), Ok(Shard { nth: 3, of: 4 }));
        assert_eq!(
            env(&[("CIRCLE_NODE_INDEX", "3"), ("CIRCLE_NODE_TOTAL", "4")]),
            Ok(Shard { nth: 4, of: 4 })
        );
        let slurm =
            &[("SLURM_ARRAY_TASK_ID", "10"), ("SLURM_ARRAY_TASK_MIN", "8"), ("SLURM_ARRAY_TASK_COUNT", "4")];
        assert_eq!(env(slurm), Ok(Shard { nth: 3, of: 4 }));
        assert_eq!(env(&[("JOB_COMPLETION_INDEX", "0"), ("TRIAL_SHARDS", "4")]), Ok(Shard { nth: 1, of: 4 }));
        assert!(env(&[("JOB_COMPLETION_INDEX", "0")]).is_err_and(|why| why.contains("TRIAL_SHARDS")));
        assert!(env(&[("CI_NODE_INDEX", "9"), ("CI_NODE_TOTAL", "4")]).is_err());
        assert!(env(&[]).is_err());
    }
}
