//! Finds the drawn times at which runs fail: a stretch of one time, or of the time between two faults.

use std::collections::BTreeSet;

use super::{Point, SweptRun};
use crate::report::words::brief;

/// The share of sweeps in which pure noise may yield a window.
const SIGNIFICANCE: f64 = 0.01;

/// The p-value of Kuiper's statistic, scaled for the sample size. The first term of its series is enough in the tail.
fn p_value(statistic: f64) -> f64 {
    let square = statistic * statistic;
    if statistic > 1.0 { 2.0 * (4.0 * square - 1.0) * (-2.0 * square).exp() } else { 1.0 }
}

/// A time that differs from run to run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Measure {
    /// From the beginning of the second fault to that of the first.
    Gap(usize, usize),
    /// A drawn time.
    Drawn(usize),
}

impl Measure {
    /// In nanoseconds. `None` if a fault did not begin.
    pub(super) fn of(self, run: &SweptRun) -> Option<i64> {
        let began = |nth: usize| i64::try_from((*run.began.get(nth)?)?).ok();
        match self {
            Measure::Gap(one, other) => Some(began(one)? - began(other)?),
            Measure::Drawn(nth) => i64::try_from(*run.drawn.get(nth)?).ok(),
        }
    }

    /// The rank of each run, up to the direction. Measures with equal ranks are one test. `None` for a constant.
    fn ranks(self, runs: &[&SweptRun]) -> Option<Vec<Option<usize>>> {
        let ranks = |sign: i64| -> Vec<Option<usize>> {
            let values = || runs.iter().map(|it| Some(sign * self.of(it)?));
            let mut sorted: Vec<i64> = values().flatten().collect();
            sorted.sort_unstable();
            values().map(|it| it.map(|value| sorted.partition_point(|other| *other < value))).collect()
        };
        Some(ranks(1).min(ranks(-1))).filter(|all| all.iter().any(|it| *it != all[0]))
    }

    /// Its name on an axis.
    pub(super) fn name(self, point: &Point) -> String {
        match self {
            Measure::Gap(one, other) => {
                format!("the time from `{}` to `{}`", point.faults[other], point.faults[one])
            }
            Measure::Drawn(nth) => point.ranges[nth].clone(),
        }
    }
}

/// A stretch of a measure in which runs fail more often than chance explains.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct Window {
    pub(super) measure: Measure,
    pub(super) from: i64,
    pub(super) to: i64,
    /// The runs that fail and all runs: inside, then outside.
    counts: [(u64, u64); 2],
    /// The share of the failing runs that are inside, less that of the passing runs.
    score: f64,
}

impl Window {
    /// The window that parts failing from passing runs best. Of equal ones, that between the nearest faults.
    ///
    /// Each measure of each of the sweep's `points` is a test, so they share the significance level (Bonferroni).
    pub(super) fn find(point: &Point, runs: &[&SweptRun], points: usize) -> Option<Window> {
        let faults = runs.first()?.began.len().min(point.faults.len());
        let gaps = (0..faults).flat_map(|one| (0..one).map(move |other| Measure::Gap(one, other)));
        let measures = gaps.chain((0..point.ranges.len()).map(Measure::Drawn));
        let tests: BTreeSet<_> = measures.clone().filter_map(|it| it.ranks(runs)).collect();
        let level = SIGNIFICANCE / (tests.len() * points).max(1) as f64;
        let all = measures.filter_map(|it| Window::of(it, runs, level));
        let distance =
            |it: &Window| (matches!(it.measure, Measure::Drawn(_)), it.from.abs().max(it.to.abs()));
        let best = all.max_by(|one, other| {
            one.score.total_cmp(&other.score).then(distance(other).cmp(&distance(one)))
        })?;
        // A gap is told from the earlier fault to the later one.
        Some(match best.measure {
            Measure::Gap(one, other) if best.from + best.to < 0 => {
                Window { measure: Measure::Gap(other, one), from: -best.to, to: -best.from, ..best }
            }
            _ => best,
        })
    }

    fn of(measure: Measure, runs: &[&SweptRun], level: f64) -> Option<Window> {
        let bad = runs.iter().filter(|it| it.is_bad()).count() as i64;
        let good = runs.len() as i64 - bad;
        let mut values: Vec<(i64, bool)> =
            runs.iter().filter_map(|it| Some((measure.of(it)?, it.is_bad()))).collect();
        values.sort_unstable();
        // The stretch with the greatest sum. All failing runs together weigh as much as all passing ones.
        let (mut best, mut open) = ((0, 0, 0), (0, 0));
        for same in values.chunk_by(|one, other| one.0 == other.0) {
            let (at, weight) = (same[0].0, same.iter().map(|it| if it.1 { good } else { -bad }).sum::<i64>());
            open = if open.0 > 0 { (open.0 + weight, open.1) } else { (weight, at) };
            best = if open.0 > best.0 { (open.0, open.1, at) } else { best };
        }
        let (sum, from, to) = best;
        let (score, size) =
            (sum as f64 / (bad * good).max(1) as f64, ((bad * good) as f64 / runs.len() as f64).sqrt());
        let inside = || values.iter().filter(|it| (from..=to).contains(&it.0));
        let inside = (inside().filter(|it| it.1).count() as u64, inside().count() as u64);
        let counts = [inside, (bad as u64 - inside.0, runs.len() as u64 - inside.1)];
        (sum > 0 && p_value(score * (size + 0.155 + 0.24 / size)) < level).then_some(Window {
            measure,
            from,
            to,
            counts,
            score,
        })
    }

    /// `when `upgrade` begins 200 ms to 3.9 s after `deploy`: in 7 of 8 such runs, and in 0 of 42 others`
    pub(super) fn sentence(&self, point: &Point) -> String {
        let (from, to) = (brief(self.from.unsigned_abs()), brief(self.to.unsigned_abs()));
        let when = match self.measure {
            Measure::Gap(one, other) => {
                let before = if self.from < 0 { " before" } else { "" };
                format!(
                    "`{}` begins {from}{before} to {to} after `{}`",
                    point.faults[one], point.faults[other]
                )
            }
            Measure::Drawn(nth) => format!("{} is {from} to {to}", point.ranges[nth]),
        };
        let [(bad, inside), (other_bad, outside)] = self.counts;
        format!("when {when}: in {bad} of {inside} such runs, and in {other_bad} of {outside} others")
    }
}

#[cfg(test)]
mod tests {
    use trial_model::rng::Rng;

    use super::*;
    use crate::{report::Verdict, scenario::values::Seed};

    const SECOND: u64 = 1_000_000_000;

    fn run(fails: bool, drawn: &[u64], fixed: &[u64]) -> SweptRun {
        SweptRun {
            index: 0,
            point: 0,
            seed: Seed(0),
            verdict: if fails { Verdict::Fail } else { Verdict::Pass },
            broken: None,
            waits: None,
            delays: None,
            lost: 0,
            refused: 0,
            left: 0,
            drawn: drawn.iter().map(|it| it * SECOND).collect(),
            began: drawn.iter().chain(fixed).map(|it| Some(it * SECOND)).collect(),
        }
    }

    /// Of 1,000 sweeps with 40 runs a point and random times of faults, how many report a window.
    fn windows(faults: usize, points: usize, fails: fn(&mut Rng, &[u64]) -> bool) -> usize {
        let (mut rng, names) = (Rng::named(1, "noise"), vec![String::new(); faults]);
        let point =
            Point { values: Vec::new(), options: String::new(), faults: names.clone(), ranges: names };
        let mut has_window = || {
            let random_run = |_| {
                let times: Vec<u64> = (0..faults).map(|_| rng.below(10_000)).collect();
                run(fails(&mut rng, &times), &times, &[])
            };
            let runs: Vec<SweptRun> = (0..40).map(random_run).collect();
            Window::find(&point, &runs.iter().collect::<Vec<_>>(), points).is_some()
        };
        (0..1_000).filter(|_| (0..points).any(|_| has_window())).count()
    }

    #[test]
    fn noise_has_a_window_in_at_most_one_sweep_of_a_hundred() {
        for (faults, points) in [(2, 1), (4, 1), (6, 1), (1, 8)] {
            let found = windows(faults, points, |rng, _| rng.below(10) < 3);
            assert!(found <= 10, "{found} of 1,000 with {faults} faults and {points} points");
        }
    }

    #[test]
    fn a_true_window_is_found_among_several_faults() {
        let found = windows(4, 1, |_, times| times[1].abs_diff(times[3]) < 2_000);
        assert!(found >= 950, "{found} of 1,000");
    }

    /// Fifty runs. `early` is fixed at 5 s, `deploy` at 60 s, and `upgrade` begins at 40 s, 41 s …
    fn sentence(mut fails: impl FnMut(u64) -> bool) -> Option<String> {
        let runs: Vec<SweptRun> = (40..90).map(|at| run(fails(at), &[at], &[5, 60])).collect();
        let faults = ["upgrade", "early", "deploy"].map(String::from).into();
        let point = Point {
            values: Vec::new(),
            options: String::new(),
            faults,
            ranges: vec!["faults.0.when.at".into()],
        };
        Window::find(&point, &runs.iter().collect::<Vec<_>>(), 1).map(|it| it.sentence(&point))
    }

    #[test]
    fn a_window_is_told_from_the_nearest_fault() {
        assert_eq!(
            sentence(|at| (61..=67).contains(&at)).as_deref(),
            Some(
                "when `upgrade` begins 1.0 s to 7.0 s after `deploy`: in 7 of 7 such runs, and in 0 of 43 others"
            )
        );
        let around = sentence(|at| (58..=66).contains(&at)).expect("there is a window");
        assert!(around.contains("2.0 s before to 6.0 s after"), "{around}");
    }

    #[test]
    fn failures_by_chance_have_no_window() {
        let mut rng = Rng::named(1, "failures");
        let told = (0..500).filter(|_| sentence(|_| rng.below(5) == 0).is_some()).count();
        assert!(told <= 10, "{told} of 500");
        assert_eq!((sentence(|_| true), sentence(|_| false)), (None, None));
    }
}
