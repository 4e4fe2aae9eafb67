//! Shows the progress of a campaign: a bar on a terminal, otherwise a line every ten seconds.

use std::{
    collections::BTreeMap,
    time::{Duration, Instant},
};

use indicatif::{ProgressBar, ProgressStyle};
use trial_model::event::EventKind;

use crate::{
    campaign::totals::CampaignTotals,
    cli::{Common, Format, Output, progress},
    report::{
        campaign::Bucket,
        words::{clock, counted, grouped, long},
    },
    search::fuzz::{FinishedRun, FoundFailure},
};

/// The shortest time between two lines of progress, in the first minutes ...
const EVERY: Duration = Duration::from_secs(10);
/// ... and after `LONG`.
const LATER_EVERY: Duration = Duration::from_secs(60);
const LONG: Duration = Duration::from_secs(300);
/// How many rare kinds of events are shown.
const RARE: usize = 4;

/// The progress display of a campaign.
pub struct CampaignProgress {
    bar: ProgressBar,
    /// Print lines instead of a bar.
    lines: bool,
    pub began: Instant,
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
