//! `cargo museum bench`: measures how long each fuzzing strategy takes to find each planted bug.

mod hunt;
mod table;
mod watched;

use std::{
    collections::BTreeMap,
    fs,
    path::{Path, PathBuf},
    sync::{Arc, Mutex, PoisonError},
    time::Duration,
};

use clap::Args;
use trial_library::{
    arguments::SeedArg,
    exit::Exit,
    museum,
    names::bug_name,
    report::commands,
    scenario::{
        self, Scenario, json, named,
        values::{BugName, Seed, Span},
    },
    shown::ShowPath,
};
use trial_model::museum::Bug;
use trial_search::{
    campaign::failures::list::{FOLDERS, is_open},
    interrupt,
    search::{
        fuzz::{Corpus, StrategyKind},
        shrink::{SEEDS, written},
    },
};
use trial_sim::nth_seed;

use self::{
    hunt::{FailingRun, Hint, Hunt, ShrunkRun, essence, hunt},
    watched::Unfinished,
};
use super::{
    ToolError,
    results::{Results, StrategyFigures, read},
};

/// A run has at most a minute, and a failing one is repeated twice. After this time one of its steps will never end.
const HANGS: Duration = Duration::from_secs(5 * 60);

#[derive(Args)]
pub struct Bench {
    /// The bugs to search for. Default: all.
    #[arg(value_parser = bug_name)]
    bugs: Vec<BugName>,
    /// CPU time limit of each search; there is one search per bug, strategy and base seed.
    #[arg(long, value_name = "T", default_value = "120s")]
    budget: Span,
    /// Number of base seeds. The results are medians over them.
    #[arg(long, value_name = "N", default_value_t = 5, value_parser = clap::value_parser!(u64).range(1..))]
    bases: u64,
    /// Seed from which the base seeds are derived.
    #[arg(long, default_value = "1")]
    base: SeedArg,
    #[arg(help = format!("Fuzzing strategies: all, or some of {}", StrategyKind::names()))]
    #[arg(long, value_name = "A,B|all", default_value = "portfolio", value_delimiter = ',')]
    strategy: Vec<StrategyArg>,
    /// Put consumer groups into every random cluster, instead of one in six. On by itself for a planted bug of groups.
    #[arg(long)]
    groups: bool,
    /// Search as plain `trial fuzz` does outside a checkout: without the area of the bug, and without kept failures.
    #[arg(long, conflicts_with = "groups")]
    no_hint: bool,
    /// Number of parallel searches.
    #[arg(long, value_name = "N", default_value_t = 1, value_parser = clap::value_parser!(u16).range(1..))]
    jobs: u16,
    /// Time to shrink the failure found for each bug; 0s turns shrinking off.
    #[arg(long, value_name = "T", default_value = "60s")]
    shrink: Span,
    /// JSON file for the results, saved after every bug. Results in it that are at least as thorough are reused
    /// instead of measured again.
    #[arg(long, value_name = "FILE")]
    save: Option<PathBuf>,
    /// Directory for repros: a shrunk one for each bug, and the failures that also happen without the bug. If a bug is
    /// not searched for again and its shrinking ran out of time, shrinking continues.
    #[arg(long, value_name = "DIR")]
    repros: Option<PathBuf>,
}

/// An item of `--strategy`; `None` is `all`.
#[derive(Clone, Copy, Debug)]
struct StrategyArg(Option<StrategyKind>);

impl std::str::FromStr for StrategyArg {
    type Err = String;
    fn from_str(text: &str) -> Result<StrategyArg, String> {
        if text == "all" {
            Ok(StrategyArg(None))
        } else {
            text.parse().map(|manner| StrategyArg(Some(manner)))
        }
    }
}

pub(super) fn main(it: &Bench) -> Result<(), ToolError> {
    let mut results = match &it.save {
        Some(path) => read(path)?,
        None => Results::new(),
    };
    if results.values().flat_map(BTreeMap::values).any(|row| row.no_hint != it.no_hint) {
        let how = if it.no_hint { "without" } else { "with" };
        let why =
            format!("the file of --save has results that were measured {how} --no-hint; name another one");
        return Err(why.into());
    }
    if let Some(dir) = &it.repros {
        fs::create_dir_all(dir).map_err(|error| format!("{} cannot be made: {error}", dir.shown()))?;
    }
    interrupt::listen();
    let named: Vec<Bug> = it.bugs.iter().map(|bug| bug.0).collect();
    let mut bugs = if named.is_empty() { Bug::ALL.to_vec() } else { named };
    // No run passes without an unfixed bug and fails with it, so a search would only use up its budget.
    let unfixed = museum::unfixed();
    bugs.retain(|bug| !unfixed.contains(bug));
    if let Some(note) = museum::unfixed_note(&it.bugs) {
        eprintln!("{note}");
    }
    let manners: Vec<StrategyKind> =
        match it.strategy.iter().map(|strategy| strategy.0).collect::<Option<Vec<_>>>() {
            Some(manners) => manners,
            None => StrategyKind::ALL.to_vec(),
        };
    let corpus = Arc::new(if it.no_hint { Corpus::default() } else { fixed_failures()? });
    print!("{}", table::head());
    for bug in &bugs {
        let rows = results.entry(bug.slug().into()).or_default();
        let missing: Vec<StrategyKind> =
            manners.iter().copied().filter(|manner| !it.has(rows, *manner)).collect();
        let hunts = it.hunts(*bug, &missing, &corpus)?;
        if interrupt::interrupted() {
            // Incomplete measurements are dropped; earlier results are saved already.
            return Err(ToolError::interrupted());
        }
        if !hunts.is_empty() {
            it.record(*bug, hunts, rows)?;
        } else if let Some(find) = it.partly_shrunk(*bug, rows)? {
            it.shrink(*bug, &find, rows)?;
        }
        for manner in &manners {
            if let Some(row) = rows.get(manner.name()) {
                print!("{}", table::row_text(*bug, *manner, row));
            }
        }
        if let Some(path) = &it.save {
            save(path, &results)?;
        }
    }
    print!("{}", table::curve(&results, &bugs, &manners));
    let rows = bugs.iter().filter_map(|bug| results.get(bug.slug())).flat_map(BTreeMap::values);
    let rows: Vec<&StrategyFigures> = rows.filter(|row| row.others > 0).collect();
    if !rows.is_empty() {
        let others: u64 = rows.iter().map(|row| row.others).sum();
        let mut why = format!("{others} failing runs also fail without the planted bug");
        rows.iter().filter_map(|row| row.other.as_ref()).for_each(|other| why += &format!("\n  {other}"));
        return Err(ToolError { exit: Exit::Failed, why: why + "\nuse --repros DIR to save them" });
    }
    Ok(())
}

/// The corpus with which `trial fuzz` starts in this directory.
fn fixed_failures() -> Result<Corpus, String> {
    let mut scenarios = Vec::new();
    for folder in FOLDERS.iter().map(Path::new).filter(|folder| folder.is_dir()) {
        for file in named::files_below(folder)?.iter().filter(|file| !is_open(file)) {
            scenarios.push(scenario::open(file).map_err(|why| why.to_string())?);
        }
    }
    Ok(Corpus::of(scenarios))
}

impl Bench {
    /// True if the saved results for a strategy are at least as thorough as the ones that are asked for.
    fn has(&self, rows: &BTreeMap<String, StrategyFigures>, manner: StrategyKind) -> bool {
        rows.get(manner.name()).is_some_and(|row| {
            let (found, bases) = row.found_of;
            let enough = row.budget_s >= self.budget.0.as_secs_f64();
            bases >= self.bases && (found == bases || enough)
                || enough && median_finds_nothing(bases - found, self.bases)
        })
    }

    /// Searches for a bug with each strategy and base seed, in parallel.
    fn hunts(
        &self,
        bug: Bug,
        manners: &[StrategyKind],
        corpus: &Arc<Corpus>,
    ) -> Result<Vec<(StrategyKind, Vec<Hunt>)>, ToolError> {
        let Bench { bases, groups, budget, no_hint, .. } = *self;
        let hint = match (no_hint, groups) {
            (true, _) => Hint::None,
            (_, true) => Hint::AreaAndGroups,
            _ => Hint::Area,
        };
        let of = |manner: &StrategyKind| {
            let manner = *manner;
            (0..bases).map(move |nth| (manner, nth_seed(self.base.0.0, nth)))
        };
        let tasks: Arc<[(StrategyKind, u64)]> = manners.iter().flat_map(of).collect();
        let done = Arc::new(Mutex::new(BTreeMap::<(StrategyKind, usize), Hunt>::new()));
        let (searches, found, corpus) = (tasks.clone(), done.clone(), corpus.clone());
        let search = move |task: usize, is_alive: &dyn Fn()| {
            let (manner, base) = searches[task];
            let found = || found.lock().unwrap_or_else(PoisonError::into_inner);
            let without = found().iter().filter(|((of, _), it)| *of == manner && it.found.is_none()).count();
            // The remaining base seeds cannot change the median, and unsuccessful searches take longest.
            if !median_finds_nothing(without as u64, bases) {
                let hunt = hunt(bug, hint, manner, &corpus, base, budget.0, || {
                    is_alive();
                    !interrupt::interrupted()
                });
                found().insert((manner, task), hunt);
            }
        };
        let searched = watched::run((tasks.len(), self.jobs.into()), HANGS, interrupt::interrupted, search);
        searched.map_err(|why| match why {
            Unfinished::Interrupted => ToolError::interrupted(),
            Unfinished::Hangs(task) => {
                ToolError { exit: Exit::Internal, why: hangs(bug, groups, tasks[task]) }
            }
        })?;
        let mut done = done.lock().unwrap_or_else(PoisonError::into_inner);
        let of = |manner: &StrategyKind| {
            (*manner, (0..tasks.len()).filter_map(|task| done.remove(&(*manner, task))).collect())
        };
        Ok(manners.iter().map(of).collect())
    }

    /// Stores the results for a bug, and shrinks the find with the fewest faults.
    fn record(
        &self,
        bug: Bug,
        hunts: Vec<(StrategyKind, Vec<Hunt>)>,
        rows: &mut BTreeMap<String, StrategyFigures>,
    ) -> Result<(), String> {
        let finds = hunts.iter().flat_map(|(_, hunts)| hunts).filter_map(|hunt| hunt.found.as_ref());
        let smallest = finds.min_by_key(|find| find.scenario.faults.len()).cloned();
        if let Some(dir) = &self.repros {
            for other in hunts.iter().flat_map(|(_, hunts)| hunts).flat_map(|hunt| &hunt.others) {
                let mut scenario = Scenario::clone(&other.scenario);
                scenario.seed = Some(Seed(other.seed));
                let name = format!("{}-{}.repro.json", other.kind.replace('/', "-"), Seed(other.seed));
                write(&dir.join(name), &written(&scenario))?;
            }
        }
        for (manner, hunts) in hunts {
            let row = row(hunts, self.bases, self.budget.0);
            rows.insert(manner.name().into(), StrategyFigures { no_hint: self.no_hint, ..row });
        }
        smallest.map_or(Ok(()), |find| self.shrink(bug, &find, rows))
    }

    /// The repro of an earlier call whose shrinking ran out of time.
    fn partly_shrunk(
        &self,
        bug: Bug,
        rows: &BTreeMap<String, StrategyFigures>,
    ) -> Result<Option<FailingRun>, String> {
        let cut_short = rows.values().any(|row| row.note.as_deref() == Some(CUT_SHORT));
        let path = self.repros.as_ref().map(|dir| dir.join(format!("{}.repro.json", bug.slug())));
        let Some(path) = path.filter(|path| cut_short && path.exists()) else { return Ok(None) };
        let failed = |why: &dyn std::fmt::Display| format!("{} cannot be read: {why}", path.shown());
        let text = json::text_of(&path)?;
        let scenario = scenario::load(&text, &[]).map_err(|_| {
            failed(&format!("it is not a valid scenario; `trial check {}` tells why", commands::path(&path)))
        })?;
        let kind = rows.values().find_map(|row| row.bucket.clone()).unwrap_or_default();
        let seed = scenario.seed.ok_or_else(|| failed(&"it contains no seed"))?.0;
        Ok(Some(FailingRun { kind, seed, scenario: Arc::new(scenario) }))
    }

    /// Shrinks a find, and stores the size of the result.
    fn shrink(
        &self,
        bug: Bug,
        find: &FailingRun,
        rows: &mut BTreeMap<String, StrategyFigures>,
    ) -> Result<(), String> {
        if self.shrink.0.is_zero() {
            return Ok(());
        }
        let going_on = || !interrupt::interrupted();
        let Some(essence) = essence(bug, find, self.shrink.0, self.jobs.into(), going_on) else {
            return Ok(());
        };
        for row in rows.values_mut().filter(|row| row.found_of.0 > 0) {
            row.faults = Some(essence.scenario.faults.len());
            row.strength = Some(essence.strength);
            row.passes = Some(essence.passes);
            row.note = weakness(&essence, find);
        }
        match &self.repros {
            Some(dir) => write(&dir.join(format!("{}.repro.json", bug.slug())), &written(&essence.scenario)),
            None => Ok(()),
        }
    }
}

/// True if so many base seeds found nothing that the median is "not found".
fn median_finds_nothing(unsuccessful: u64, bases: u64) -> bool {
    unsuccessful * 2 > bases
}

/// The message for a search in which a run does not end.
fn hangs(bug: Bug, groups: bool, (strategy, base): (StrategyKind, u64)) -> String {
    let (bug, base, groups) = (bug.slug(), Seed(base), if groups { " --with groups" } else { "" });
    format!(
        "a run with {bug} does not end\n\
         a campaign ends such a run and keeps it: \
         trial fuzz --plant {bug}{groups} --strategy {strategy} --seed {base} --time 10m"
    )
}

/// The note for a repro that might still become smaller. Saved results contain this text.
const CUT_SHORT: &str = "shrinking was cut short: give --shrink more time";

/// The probable reason why a repro needs many faults or fails with few other seeds.
fn weakness(essence: &ShrunkRun, find: &FailingRun) -> Option<String> {
    let faults = essence.scenario.faults.len();
    if essence.cut_short && (faults > 4 || essence.strength < 40) {
        return Some(CUT_SHORT.into());
    }
    if faults > 4 {
        return Some(format!(
            "{faults} of {} faults are needed, each at its own time",
            find.scenario.faults.len()
        ));
    }
    if essence.strength < 40 {
        let timed = essence.scenario.faults.iter().filter(|fault| fault.when.at.is_some()).count();
        return Some(match timed {
            0 => "events trigger its faults, but the failure also needs one particular order of messages"
                .into(),
            _ => {
                "its faults begin at fixed times, and other seeds shift the events that they must hit".into()
            }
        });
    }
    (essence.passes < SEEDS)
        .then(|| format!("{} of {SEEDS} seeds also fail without the bug", SEEDS - essence.passes))
}

/// Summarizes the searches from `bases` base seeds. Skipped ones count as unsuccessful.
fn row(mut hunts: Vec<Hunt>, bases: u64, budget: Duration) -> StrategyFigures {
    let seconds = |time: Duration| (time.as_secs_f64() * 1_000.0).round() / 1_000.0;
    hunts.sort_by_key(|hunt| (hunt.found.is_none(), hunt.cpu));
    let found: Vec<&Hunt> = hunts.iter().filter(|hunt| hunt.found.is_some()).collect();
    let median = hunts.get(bases as usize / 2).filter(|hunt| hunt.found.is_some());
    let first = found.first().and_then(|hunt| hunt.found.as_ref());
    StrategyFigures {
        found_of: (found.len() as u64, hunts.len() as u64),
        budget_s: seconds(budget),
        median_cpu_s: median.map(|hunt| seconds(hunt.cpu)),
        median_runs: median.map(|hunt| hunt.runs),
        cpu_s: found.iter().map(|hunt| seconds(hunt.cpu)).collect(),
        check: first.map(|find| trial_library::bucket::check_of(&find.kind).into()),
        bucket: first.map(|find| find.kind.clone()),
        seed: first.map(|find| Seed(find.seed)),
        foreign: hunts.iter().map(|hunt| hunt.foreign).sum(),
        others: hunts.iter().map(|hunt| hunt.others.len() as u64).sum(),
        other: hunts
            .iter()
            .flat_map(|hunt| &hunt.others)
            .next()
            .map(|it| format!("{} with seed {}", it.kind, Seed(it.seed))),
        ..StrategyFigures::default()
    }
}

fn save(path: &Path, results: &Results) -> Result<(), String> {
    let text = serde_json::to_string_pretty(results).map_err(|error| error.to_string())? + "\n";
    write(path, &text)
}

/// Writes a file atomically: writes a temporary file and renames it.
fn write(path: &Path, text: &str) -> Result<(), String> {
    let failed = |error: std::io::Error| format!("{} cannot be written: {error}", path.shown());
    let beside = path.with_extension("part");
    fs::write(&beside, text).and_then(|()| fs::rename(&beside, path)).map_err(failed)
}

#[cfg(test)]
mod tests {
    use trial_search::search::fuzz;

    use super::*;

    fn hunted(cpu: u64, found: bool) -> Hunt {
        let scenario = Arc::new(fuzz::cluster(1, fuzz::DrawOptions::default()).0);
        let find = FailingRun { kind: "replicas_agree/3f7a".into(), seed: 7, scenario };
        Hunt {
            runs: cpu,
            cpu: Duration::from_secs(cpu),
            found: found.then_some(find),
            others: Vec::new(),
            foreign: 0,
        }
    }

    #[test]
    fn unsuccessful_searches_count_as_slowest() {
        let most = row(vec![hunted(9, false), hunted(2, true), hunted(5, true)], 3, Duration::from_secs(9));
        assert_eq!((most.found_of, most.median_cpu_s, most.median_runs), ((2, 3), Some(5.0), Some(5)));
        assert_eq!(most.check.as_deref(), Some("replicas_agree"));
        let few = row(vec![hunted(9, false), hunted(2, true), hunted(9, false)], 3, Duration::from_secs(9));
        assert_eq!((few.found_of, few.median_cpu_s, few.cpu_s), ((1, 3), None, vec![2.0]));
    }

    #[test]
    fn failures_without_the_bug_are_counted() {
        let mut hunt = hunted(2, true);
        hunt.others.extend(hunted(1, true).found);
        hunt.others.extend(hunted(1, true).found);
        let row = row(vec![hunt], 1, Duration::from_secs(9));
        assert_eq!((row.others, row.other.as_deref()), (2, Some("replicas_agree/3f7a with seed 0x7")));
    }

    #[test]
    fn skipped_base_seeds_count_as_unsuccessful() {
        let most = row(vec![hunted(2, true), hunted(9, false), hunted(9, false)], 4, Duration::from_secs(9));
        assert_eq!((most.found_of, most.median_cpu_s), ((1, 3), None));
        let found = row(vec![hunted(2, true), hunted(3, true), hunted(4, true)], 5, Duration::from_secs(9));
        assert_eq!(found.median_cpu_s, Some(4.0));
    }

    #[test]
    fn interrupted_shrinking_is_continued() {
        let dir = std::env::temp_dir().join(format!("trial-bench-{}", std::process::id()));
        fs::create_dir_all(&dir).expect("a directory for tests");
        let bench = Bench {
            no_hint: false,
            bugs: Vec::new(),
            budget: Span(Duration::ZERO),
            bases: 1,
            base: "1".parse().expect("`1` is a valid seed"),
            strategy: Vec::new(),
            groups: false,
            jobs: 1,
            shrink: Span(Duration::ZERO),
            save: None,
            repros: Some(dir.clone()),
        };
        let mut found = row(vec![hunted(2, true)], 1, Duration::from_secs(9));
        found.note = Some(CUT_SHORT.into());
        let mut rows = BTreeMap::from([("swarm".to_string(), found)]);
        let left = |rows: &_| bench.partly_shrunk(Bug::ALL[0], rows);
        assert!(left(&rows).expect("a missing file means that no hunt was interrupted").is_none());

        let path = dir.join(format!("{}.repro.json", Bug::ALL[0].slug()));
        let mut scenario =
            Scenario::clone(&hunted(1, true).found.expect("the hunt has found a scenario").scenario);
        scenario.seed = Some(Seed(7));
        fs::write(&path, written(&scenario)).expect("the test's file can be written");
        let find = left(&rows).expect("the saved scenario is valid").expect("its shrinking was cut short");
        assert_eq!((find.seed, find.kind.as_str()), (7, "replicas_agree/3f7a"));
        fs::write(&path, "{").expect("the test's file can be written");
        assert!(left(&rows).is_err_and(|why| why.contains("trial check")));
        rows.values_mut().for_each(|row| row.note = None);
        assert!(left(&rows).expect("a hunt that is complete reads no file").is_none());
        fs::remove_dir_all(dir).expect("the test's directory can be removed");
    }
}
