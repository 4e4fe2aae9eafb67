//! Shows the progress of a campaign: a bar on a terminal, otherwise a line every ten seconds.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::{Duration, Instant},
};

use indicatif::{ProgressBar, ProgressStyle};
use trial_model::event::EventKind;

use super::regressions::PastResults;
use crate::{
    cli::{Common, Format, Output, progress},
    report::{
        campaign::{Bucket, INCONCLUSIVE, NOT_CHECKED, Objection, ScenarioRuns},
        words::{clock, counted, grouped, long},
    },
    scenario::values::Seed,
    search::{
        fuzz::{FinishedRun, FoundFailure, InterestingRuns, Landmarks},
        hidden::HiddenKinds,
        one_bug::KindsSeen,
    },
};

/// The shortest time between two lines of progress, in the first minutes ...
const EVERY: Duration = Duration::from_secs(10);
/// ... and after `LONG`.
const LATER_EVERY: Duration = Duration::from_secs(60);
const LONG: Duration = Duration::from_secs(300);
/// How many rare kinds of events are shown.
const RARE: usize = 4;

/// Totals over all runs so far.
#[derive(Default)]
pub struct CampaignTotals {
    /// What running the past failures has shown.
    pub past: PastResults,
    /// The number of runs.
    pub runs: u64,
    /// The simulated time of all runs.
    pub simulated: Duration,
    /// How often each kind of event occurred. Kinds that never occurred are missing.
    pub events: BTreeMap<&'static str, u64>,
    /// How many runs have reached each goal of the programs' assertions.
    pub assertions: BTreeMap<String, u64>,
    /// The situations that runs reached. `None` if no run recorded them.
    pub landmarks: Option<Landmarks>,
    /// The number of runs and their real time, by scenario.
    pub scenarios: BTreeMap<String, (u64, Duration)>,
    /// What stands against the passes of each scenario, by requirement. Each has the index of the run that shows it.
    pub against: BTreeMap<String, BTreeMap<String, (u64, Objection)>>,
    /// The number of failing runs, by kind of failure and scenario.
    pub times: BTreeMap<String, BTreeMap<String, u64>>,
    /// What checks have reported in the runs of each kind of failure, as [`Failure::kind`] names it.
    pub noticed: BTreeMap<String, BTreeSet<String>>,
    /// Which kinds of failure belong together.
    pub kinds: KindsSeen,
    /// What the runs show beside their first violation.
    pub hidden: HiddenKinds,
    /// The runs that the next campaign should begin with. `None` if none are kept.
    pub interesting: Option<InterestingRuns>,
}

impl CampaignTotals {
    /// Adds a run.
    pub fn add(&mut self, tried: &FinishedRun) {
        self.runs += 1;
        self.kinds.add(tried);
        self.hidden.add(tried);
        self.simulated += tried.simulated;
        if let Some(coverage) = &tried.coverage {
            self.landmarks.get_or_insert_default().reach_all(coverage.landmarks);
        }
        if let Some(interesting) = &mut self.interesting {
            interesting.note(tried);
        }
        for (kind, count) in &tried.events {
            *self.events.entry(kind).or_default() += count;
        }
        for (goal, times) in &tried.assertions {
            *self.assertions.entry(goal.clone()).or_default() += u64::from(*times > 0);
        }
        let (runs, took) = self.scenarios.entry(tried.scenario.name.clone()).or_default();
        *runs += 1;
        *took += tried.took;
        if tried.failure.is_none() && !tried.against.is_empty() {
            self.add_objections(tried);
        }
        if let (Some(failure), Some(kind)) = (&tried.failure, tried.kind()) {
            self.noticed.entry(kind.clone()).or_default().insert(failure.kind());
            let of_kind = self.times.entry(kind).or_default();
            *of_kind.entry(tried.scenario.name.clone()).or_default() += 1;
        }
    }

    /// Of the runs that show the same, the first of the series is kept. The order in which runs end is random.
    fn add_objections(&mut self, tried: &FinishedRun) {
        let of_scenario = self.against.entry(tried.scenario.name.clone()).or_default();
        for (requirement, headline) in &tried.against {
            let shown = || Objection {
                requirement: requirement.clone(),
                runs: 0,
                seed: Seed(tried.seed),
                headline: headline.clone(),
            };
            let (index, known) =
                of_scenario.entry(requirement.clone()).or_insert_with(|| (tried.index, shown()));
            let runs = known.runs + 1;
            if tried.index < *index {
                (*index, *known) = (tried.index, shown());
            }
            known.runs = runs;
        }
    }

    /// The summary's entry for a scenario.
    pub fn ran(&self, name: &str, file: Option<String>, checks: Vec<String>) -> ScenarioRuns {
        let (runs, took) = self.scenarios.get(name).copied().unwrap_or_default();
        let took_ms = u64::try_from(took.as_millis()).unwrap_or(u64::MAX);
        let against = self.against.get(name).into_iter().flat_map(BTreeMap::values);
        let mut against: Vec<Objection> = against.map(|(_, objection)| objection.clone()).collect();
        let [inconclusive, unchecked] = [INCONCLUSIVE, NOT_CHECKED]
            .map(|name| against.extract_if(.., |it| it.requirement == name).next());
        ScenarioRuns {
            name: name.into(),
            file,
            runs,
            took_ms,
            checks,
            against,
            inconclusive,
            unchecked: unchecked.map_or(0, |it| it.runs),
        }
    }
}

/// The progress display of a campaign.
pub struct CampaignProgress {
    bar: ProgressBar,
    /// Print lines instead of a bar.
    lines: bool,
    began: Instant,
    /// When the last line was printed.
    last_line: Instant,
    /// The number of runs to do; `None` if time limits the campaign.
    runs: Option<u64>,
    /// The time limit, if there is one.
    time: Option<Duration>,
}

impl CampaignProgress {
    /// Starts the display.
    pub fn new(common: &Common, runs: Option<u64>, time: Option<Duration>) -> CampaignProgress {
        let shown = progress::shown(common);
        let millis = time.map_or(0, |time| u64::try_from(time.as_millis()).unwrap_or(u64::MAX));
        let bar = progress::bar(runs.unwrap_or(millis), shown);
        if let Ok(style) = ProgressStyle::with_template("  {bar:20}  {prefix}\n  {wide_msg}") {
            bar.set_style(style.progress_chars("━╸─"));
        }
        let lines = !shown && !common.quiet && !common.no_progress && common.format != Format::Json;
        let now = Instant::now();
        CampaignProgress { bar, lines, began: now, last_line: now, runs, time }
    }

    /// Shows the state after a run.
    pub fn tried(
        &mut self,
        seen: &CampaignTotals,
        found: &BTreeMap<String, FoundFailure>,
        output: &mut Output,
    ) {
        let took = self.began.elapsed();
        if !self.bar.is_hidden() {
            let at = if self.runs.is_some() {
                seen.runs
            } else {
                u64::try_from(took.as_millis()).unwrap_or(u64::MAX)
            };
            self.bar.set_position(at);
            self.bar.set_prefix(self.counter(seen, found.len(), took));
            self.bar.set_message(rare(seen));
        } else if self.lines && self.last_line.elapsed() >= if took > LONG { LATER_EVERY } else { EVERY } {
            self.last_line = Instant::now();
            output.note(&format!("  {}\n", self.counter(seen, found.len(), took)));
        }
    }

    /// Prints a kind of failure when it occurs for the first time.
    pub fn found(&self, kind: &str, tried: &FinishedRun, new: Option<bool>, output: &mut Output) {
        let mark = match new {
            Some(true) => "   new",
            Some(false) => "   known",
            None => "",
        };
        let faults = counted(tried.scenario.faults.len(), "fault");
        self.line(
            &format!(
                " FAIL ×1  {kind:<44} {faults:>9}   {}  seed {:#x}{mark}",
                tried.scenario.name, tried.seed
            ),
            output,
        );
    }

    /// The line for a kind of failure after it was confirmed and shrunk.
    pub fn examined(bucket: &Bucket) -> String {
        let how = match &bucket.shrunk {
            Some(cut) if cut.faults < bucket.faults => format!("shrunk {} → {}", bucket.faults, cut.faults),
            _ if !bucket.parts.is_empty() => "not deterministic".into(),
            _ if bucket.confirmed => "confirmed".into(),
            _ => "not confirmed".into(),
        };
        let faults = counted(bucket.least_faults(), "fault");
        format!(" FAIL ×{}  {:<44} {faults:>9}   {how}", grouped(bucket.seen()), bucket.kind)
    }

    /// Prints a line above the bar, or to standard error if there is no bar.
    pub fn line(&self, text: &str, output: &mut Output) {
        if !self.bar.is_hidden() {
            self.bar.println(text);
        } else if self.lines {
            output.note(&format!("{text}\n"));
        }
    }

    /// Prints the line for a kind of failure after it was confirmed and shrunk. Any thread may call this.
    pub fn examining(&self, bucket: &Bucket) {
        if !self.bar.is_hidden() {
            self.bar.println(CampaignProgress::examined(bucket));
        } else if self.lines {
            Output::new().note(&format!("{}\n", CampaignProgress::examined(bucket)));
        }
    }

    /// The time since the start.
    pub fn took(&self) -> Duration {
        self.began.elapsed()
    }

    /// Removes the bar.
    pub fn over(&self) {
        self.bar.finish_and_clear();
    }

    fn counter(&self, seen: &CampaignTotals, kinds: usize, took: Duration) -> String {
        let millis = u64::try_from(took.as_millis()).unwrap_or(u64::MAX).max(1);
        let all = self.runs.map_or(" runs".into(), |runs| format!("/{}", grouped(runs)));
        let rate = seen.runs.saturating_mul(1_000) / millis;
        let simulated = u64::try_from(seen.simulated.as_millis()).unwrap_or(u64::MAX);
        let eta = self.left(seen.runs, millis).map_or(String::new(), |left| format!("  eta {}", clock(left)));
        let found = if kinds == 0 { String::new() } else { format!("  {}", counted(kinds, "bucket")) };
        format!(
            "{}{all}  {rate} runs/s  {} simulated per s{eta}{found}",
            grouped(seen.runs),
            long(simulated.saturating_mul(1_000) / millis)
        )
    }

    /// The estimated remaining time, in milliseconds.
    fn left(&self, runs: u64, millis: u64) -> Option<u64> {
        let by_runs = self.runs.and_then(|all| {
            let left = u128::from(millis) * u128::from(all.saturating_sub(runs)) / u128::from(runs.max(1));
            u64::try_from(left).ok()
        });
        let by_time = self.time.and_then(|time| u64::try_from(time.as_millis()).ok());
        let by_time = by_time.map(|all| all.saturating_sub(millis));
        by_runs.into_iter().chain(by_time).min()
    }
}

/// The rarest kinds of events, beginning with those that never occurred.
fn rare(seen: &CampaignTotals) -> String {
    let mut kinds: Vec<(u64, &str)> = EventKind::ALL
        .iter()
        .map(|kind| (seen.events.get(kind.name()).copied().unwrap_or(0), kind.name()))
        .collect();
    kinds.sort_unstable();
    let never = kinds.iter().filter(|(count, _)| *count == 0).count();
    let shown = |(count, name): &(u64, &str)| match count {
        0 => format!("{name} 0 ◀ never"),
        1..10_000 => format!("{name} {}", grouped(*count)),
        _ => format!("{name} {}k", grouped(count / 1_000)),
    };
    // Some kinds that never occurred, and some that are rare.
    let blind = kinds.iter().take(never.min(2)).map(shown);
    let events: Vec<String> = blind.chain(kinds.iter().skip(never).take(RARE).map(shown)).collect();
    let more =
        if never > 2 { format!("  and {} more that never occurred", never - 2) } else { String::new() };
    format!("rare events  {}{more}", events.join("  "))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn events_that_never_occurred_come_first() {
        let mut seen = CampaignTotals::default();
        for kind in EventKind::ALL {
            seen.events.insert(kind.name(), 12_345);
        }
        seen.events.insert(EventKind::ALL[3].name(), 7);
        seen.events.remove(EventKind::ALL[5].name());
        let text = rare(&seen);
        let expected =
            format!("rare events  {} 0 ◀ never  {} 7  ", EventKind::ALL[5].name(), EventKind::ALL[3].name());
        assert!(text.starts_with(&expected) && text.contains(" 12k"), "unexpected output:\n{text}");
    }

    #[test]
    fn the_remaining_time_is_estimated() {
        let watch = |runs, time| CampaignProgress {
            bar: ProgressBar::hidden(),
            lines: false,
            began: Instant::now(),
            last_line: Instant::now(),
            runs,
            time,
        };
        assert_eq!(watch(Some(400), None).left(100, 1_000), Some(3_000));
        assert_eq!(watch(None, Some(Duration::from_secs(60))).left(100, 1_000), Some(59_000));
        assert_eq!(watch(Some(400), Some(Duration::from_secs(2))).left(100, 1_000), Some(1_000));
        let seen =
            CampaignTotals { runs: 100, simulated: Duration::from_secs(2_000), ..CampaignTotals::default() };
        assert_eq!(
            watch(Some(400), None).counter(&seen, 1, Duration::from_secs(2)),
            "100/400  50 runs/s  16 min simulated per s  eta 6.0s  1 bucket"
        );
    }
}
