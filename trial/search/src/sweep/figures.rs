//! What a sweep keeps of a run, and the sums of several runs.

use serde::{Deserialize, Serialize};
use trial_sim::scenario::aliases::check_names;
use trial_sim::{Run, Scenario, judge::totals::Waits};

use crate::{
    report::{Summary, Verdict, summary::Circumstances},
    scenario::values::Seed,
};

/// The beginnings of so many faults are kept.
const FAULTS: usize = 12;

/// A run of a sweep. Times are nanoseconds.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SweptRun {
    /// Its number in the whole sweep.
    pub index: u64,
    /// The number of its point.
    pub point: usize,
    /// Its seed.
    pub seed: Seed,
    /// Its verdict.
    pub verdict: Verdict,
    /// The check that fails or stands against a pass, and its headline.
    #[serde(deserialize_with = "check_names")]
    pub broken: Option<(String, String)>,
    /// The waits for acknowledgements: each figure of the producer for which it is highest.
    pub waits: Option<Waits>,
    /// The same for the time until groups have processed a record.
    pub delays: Option<Waits>,
    /// Acknowledged records that are gone.
    pub lost: u64,
    /// Records that producers gave up.
    pub refused: u64,
    /// Records that groups have left.
    pub left: u64,
    /// The times that the seed has drawn.
    pub drawn: Vec<u64>,
    /// If it has drawn any: when each of the scenario's first faults began.
    pub began: Vec<Option<u64>>,
}

fn highest(all: impl Iterator<Item = Waits>) -> Option<Waits> {
    all.reduce(|one, other| Waits {
        records: one.records + other.records,
        median: one.median.max(other.median),
        p99: one.p99.max(other.p99),
        longest: one.longest.max(other.longest),
    })
}

impl SweptRun {
    /// Keeps the figures of a run.
    pub fn of(index: u64, point: usize, scenario: &Scenario, run: &Run) -> SweptRun {
        let summary = Summary::of(scenario, run, &Circumstances::default());
        let broken = match summary.verdict {
            Verdict::Fail => summary.main_violation(&scenario.expect),
            _ => summary.objections().first(),
        };
        let because = summary.because.clone().filter(|_| summary.verdict != Verdict::Pass);
        let clients =
            || [Some(&run.clients), run.clients.mirror.as_ref().map(|it| &it.clients)].into_iter().flatten();
        let (producers, groups) =
            (|| clients().flat_map(|it| &it.producers), || clients().flat_map(|it| &it.groups));
        let faults = scenario.faults.iter().take(if scenario.ranges.is_empty() { 0 } else { FAULTS });
        SweptRun {
            index,
            point,
            seed: summary.seed,
            verdict: summary.verdict,
            broken: broken
                .map(|it| (it.check.clone(), it.headline.clone()))
                .or(because.map(|it| ("verdict".into(), it))),
            waits: highest(producers().filter_map(|it| it.overall())),
            delays: highest(groups().filter_map(|it| it.waits)),
            lost: producers().map(|it| it.lost).sum(),
            refused: producers().map(|it| it.refused).sum(),
            left: groups().map(|it| it.lag).sum(),
            drawn: scenario.ranges.iter().map(|it| it.drawn(run.seed).nanos()).collect(),
            began: faults
                .map(|fault| run.faults.iter().find(|it| it.id == fault.id).map(|it| it.at.0))
                .collect(),
        }
    }

    /// Whether a check fails, or something stands against the pass.
    pub(super) fn is_bad(&self) -> bool {
        self.verdict == Verdict::Fail || self.verdict == Verdict::Pass && self.broken.is_some()
    }

    /// The longest wait of any client.
    pub(super) fn longest(&self) -> Option<u64> {
        self.waits.iter().chain(&self.delays).map(|it| it.longest).max()
    }

    /// The worse run has the greater value.
    pub(super) fn badness(&self) -> (bool, bool, u64, u64, Option<u64>) {
        (self.verdict == Verdict::Fail, self.is_bad(), self.lost, self.refused + self.left, self.longest())
    }
}

/// The waits of several runs.
#[derive(Clone, Copy)]
pub(super) struct Spread {
    /// The median of the runs' medians.
    pub(super) median: u64,
    /// The median of the runs' 99th percentiles.
    pub(super) p99: u64,
    /// The longest wait in any run.
    pub(super) worst: u64,
}

impl Spread {
    fn of(all: &[Waits]) -> Option<Spread> {
        let middle = |figure: fn(&Waits) -> u64| Some(Waits::of(all.iter().map(figure).collect())?.median);
        let worst = all.iter().map(|it| it.longest).max()?;
        Some(Spread { median: middle(|it| it.median)?, p99: middle(|it| it.p99)?, worst })
    }
}

/// The figures of a point.
pub(super) struct Sums {
    pub(super) runs: u64,
    pub(super) passed: u64,
    pub(super) waits: Option<Spread>,
    pub(super) delays: Option<Spread>,
    /// The most records that one run has lost, refused and left.
    pub(super) records: [u64; 3],
}

impl Sums {
    pub(super) fn of(runs: &[&SweptRun]) -> Sums {
        let most = |figure: fn(&SweptRun) -> u64| runs.iter().map(|it| figure(it)).max().unwrap_or(0);
        Sums {
            runs: runs.len() as u64,
            passed: runs.iter().filter(|it| it.verdict == Verdict::Pass).count() as u64,
            waits: Spread::of(&runs.iter().filter_map(|it| it.waits).collect::<Vec<_>>()),
            delays: Spread::of(&runs.iter().filter_map(|it| it.delays).collect::<Vec<_>>()),
            records: [most(|it| it.lost), most(|it| it.refused), most(|it| it.left)],
        }
    }
}
