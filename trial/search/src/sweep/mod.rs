//! How likely is it? One scenario with many seeds, for each value of one or two settings.
//!
//! - `figures`: what is kept of a run, and the sums of a value's runs.
//! - `window`: the times at which runs fail.
//! - `show`: the table, as text and as CSV.
//! - `picture`: the plot.

mod figures;
mod picture;
mod show;
mod window;

use serde::{Deserialize, Serialize};

pub use self::{
    figures::SweptRun,
    picture::picture,
    show::{csv, tested, text},
};
use crate::{report::Build, scenario::values::Seed};

/// The name of a sweep's result in its directory.
pub const FILE: &str = "sweep.json";
/// The version of that file's format.
pub const FORMAT: u32 = 1;

/// What a sweep is about. It is the same in all its shards.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SweepPlan {
    /// The scenario's name.
    pub scenario: String,
    /// A hash of the scenarios of all points.
    pub hash: String,
    /// The paths that vary, each with its values.
    pub varied: Vec<(String, Vec<String>)>,
    /// Each combination of values. The last path varies fastest.
    pub points: Vec<Point>,
    /// The seed from which the others follow. Each point has the same seeds.
    pub base: Seed,
    /// The number of seeds.
    pub seeds: u64,
    /// The number of shards.
    pub of: u64,
}

/// One combination of values.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Point {
    /// A value for each path.
    pub values: Vec<String>,
    /// The options that set them, each after a space.
    pub options: String,
    /// The ids of the scenario's faults.
    pub faults: Vec<String>,
    /// The paths of the times that a seed draws.
    pub ranges: Vec<String>,
}

/// The result of a sweep, or of some of its shards.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Sweep {
    /// [`FORMAT`].
    pub format: u32,
    /// The program that made the runs.
    pub build: Build,
    /// What it is about.
    pub plan: SweepPlan,
    /// The arguments of `trial run` that all runs share.
    pub arguments: String,
    /// The shards that it has, from 1.
    pub shards: Vec<u64>,
    /// The runs that reached their end, in their order.
    pub runs: Vec<SweptRun>,
    /// Where the time went in the worst run: labels and texts.
    pub explanation: Vec<(String, String)>,
}

impl Sweep {
    /// The runs of one point.
    fn runs_of(&self, point: usize) -> Vec<&SweptRun> {
        self.runs.iter().filter(|it| it.point == point).collect()
    }

    /// The run to look at first.
    pub fn worst(&self) -> Option<&SweptRun> {
        self.runs.iter().max_by_key(|it| (it.badness(), std::cmp::Reverse(it.index)))
    }

    /// How many runs its shards have to make.
    pub fn planned(&self) -> u64 {
        let all = self.plan.seeds.saturating_mul(self.plan.points.len() as u64);
        self.shards.iter().map(|nth| all.saturating_sub(nth - 1).div_ceil(self.plan.of)).sum()
    }

    /// Reads the text of [`FILE`].
    pub fn read(text: &str) -> Result<Sweep, String> {
        let sweep: Sweep = serde_json::from_str(text).map_err(|why| why.to_string())?;
        let SweepPlan { varied, points, of, .. } = &sweep.plan;
        let combinations = varied.iter().try_fold(1_usize, |all, it| all.checked_mul(it.1.len()));
        let fits = combinations == Some(points.len())
            && varied.len() <= 2
            && !points.is_empty()
            && points.iter().all(|it| it.values.len() == varied.len())
            && sweep.shards.iter().all(|nth| (1..=*of).contains(nth))
            && sweep.runs.iter().all(|it| it.point < points.len());
        if fits { Ok(sweep) } else { Err("its runs do not fit its plan".into()) }
    }

    /// Adds the runs of other shards.
    pub fn join(&mut self, other: Sweep) -> Result<(), String> {
        if other.plan != self.plan {
            return Err("it belongs to another sweep: the scenario, the values, the seeds or the number of shards differ".into());
        }
        if other.build != self.build {
            return Err(format!("it was made by {}, and the others by {}", other.build, self.build));
        }
        if let Some(twice) = other.shards.iter().find(|it| self.shards.contains(it)) {
            return Err(format!("shard {twice} of {} is given twice", self.plan.of));
        }
        let theirs = other.worst().map(|it| it.index);
        self.shards.extend(other.shards);
        self.shards.sort_unstable();
        self.runs.extend(other.runs);
        self.runs.sort_by_key(|it| it.index);
        if self.worst().map(|it| it.index) == theirs {
            self.explanation = other.explanation;
        }
        Ok(())
    }
}
