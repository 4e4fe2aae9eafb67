//! `trial fuzz`: searches for failures with many seeds, random clusters and random faults.

mod areas;
mod plan;
pub mod regressions;
mod watch;
pub mod worker;

use std::{
    collections::{BTreeMap, BTreeSet},
    path::{Path, PathBuf},
    sync::{
        Mutex, OnceLock,
        atomic::{AtomicBool, Ordering},
    },
    time::{Duration, Instant},
};

use clap::Args;
use trial_model::printable::printable;
use trial_sim::{check::CATALOGUE, simulate::looked_at};

use super::{
    Common, Exit, Format, Output,
    arguments::SeedArg,
    campaign_reports,
    findings::{CampaignDir, KEPT_RUNS, run_file, text, write_file},
    input, interrupt, planted, reports,
    require::RequireArgs,
    run_options::RunOptions,
    variables::{self},
};
use crate::{
    campaign::{
        bugs, causes, corpus_dir, desk, known, plan::Plan, pool, standstill, totals::CampaignTotals, wire,
    },
    report::{
        Build,
        campaign::{Bucket, CampaignSummary, FILE, FORMAT, Regression, ScenarioRuns, base_text, human},
        repository::path_in_repository,
        words::counted,
    },
    scenario::values::{BugName, CheckName, Seed, Size, Span},
    search::fuzz::{BestRun, FinishedRun, FoundFailure, InterestingRuns, Proposal, Shard, StrategyKind},
    shown::ShowPath,
};
use causes::KnownCauses;
use desk::{ExaminedFailure, RunExecutor};
use plan::{CANARY, Profile};
use watch::CampaignProgress;

/// Search for failures: run random clusters, or given scenarios with many seeds and random faults.
#[derive(Args)]
pub struct Fuzz {
    /// Scenario files, or directories that contain them, run in turn. Without any, clusters are random.
    pub files: Vec<PathBuf>,
    #[command(flatten)]
    pub options: RunOptions,

    /// Number of runs for each scenario, over all shards. Default: 1,000, unless --time is given. With both, the
    /// campaign ends with the first that is reached.
    #[arg(long, value_name = "N", value_parser = input::count)]
    #[arg(help_heading = "How long")]
    seeds: Option<u64>,
    /// Time limit; runs in progress are completed. With --seeds, the first limit that is reached ends the campaign.
    #[arg(long, value_name = "T")]
    #[arg(help_heading = "How long")]
    time: Option<Span>,
    /// Stop after finding this many kinds of failure, not counting known ones.
    #[arg(long, value_name = "N", value_parser = input::count)]
    #[arg(help_heading = "How long")]
    stop_after: Option<u64>,
    /// Preset limits: pr (10 minutes, stops after 3 new kinds of failure, ignores known ones) or nightly (2 hours,
    /// starts with a canary, heavy faults in half of the runs).
    #[arg(long, value_name = "NAME", value_enum)]
    #[arg(help_heading = "How long")]
    profile: Option<Profile>,
    /// Time to shrink each kind of failure; 0s turns shrinking off.
    #[arg(long, value_name = "T", default_value = "30s")]
    #[arg(help_heading = "How long")]
    shrink_time: Span,

    /// Random faults for the given scenarios, in place of their own nemesis: none, light, default, heavy, or a JSON
    /// file.
    #[arg(long, value_name = "NAME|FILE", requires = "files")]
    #[arg(help_heading = "Given scenarios")]
    nemesis: Option<String>,

    #[command(flatten, next_help_heading = "Random clusters")]
    areas: areas::AreaArgs,
    /// How random clusters and faults are chosen.
    #[arg(long, value_name = "NAME", default_value_t = StrategyKind::default(), conflicts_with = "files")]
    #[arg(long_help = StrategyKind::help())]
    #[arg(hide = true)]
    strategy: StrategyKind,
    /// Allow any number of simultaneous faults in random clusters. These may be unable to recover, so only safety
    /// checks run.
    #[arg(long, conflicts_with = "files")]
    #[arg(hide = true)]
    unlimited: bool,

    #[command(flatten, next_help_heading = "What counts as a failure")]
    require: RequireArgs,
    /// Switch this check off (`trial list checks`).
    #[arg(long, value_name = "CHECK", value_parser = input::check_name)]
    #[arg(help_heading = "What counts as a failure")]
    without_check: Vec<CheckName>,
    /// Encode each message in Kafka's wire format and decode it again. A run fails if this changes a message.
    #[arg(long)]
    #[arg(hide = true)]
    wire: bool,
    /// Real time limit of a run. A run that exceeds it counts as a failure. On Kafka the default is 30m.
    #[arg(long, value_name = "T", default_value = "60s")]
    #[arg(default_value_ifs([("on", "kafka".into(), "30m"), ("kafka", clap::builder::ArgPredicate::IsPresent, "30m")]))]
    #[arg(help_heading = "What counts as a failure")]
    run_timeout: Span,
    /// Memory limit of a run. A run that exceeds it counts as a failure.
    #[arg(long, value_name = "SIZE", default_value = "2GiB")]
    #[arg(help_heading = "What counts as a failure")]
    run_memory: Size,

    /// Base from which the seeds are derived. Default: 1, or with --profile the current commit.
    #[arg(long)]
    #[arg(hide = true, conflicts_with = "seed")]
    base: Option<SeedArg>,
    /// Ignore kinds of failure that are known in this place: a campaign's directory or summary.json, a list of kinds, a
    /// checkout, or a git revision with its regressions/.
    #[arg(long, value_name = "PLACE|REF")]
    #[arg(help_heading = "From one campaign to the next")]
    new_since: Option<String>,
    /// Do not start with the scenarios in regressions/ and scenarios/regressions/.
    #[arg(long)]
    #[arg(help_heading = "From one campaign to the next")]
    no_regressions: bool,
    /// Begin with the runs that earlier campaigns kept in this directory, and keep there the runs that reach something
    /// new.
    #[arg(long, value_name = "DIR")]
    #[arg(help_heading = "From one campaign to the next")]
    corpus: Option<PathBuf>,

    /// Number of parallel runs. Default: the number of cores.
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(1..))]
    #[arg(help_heading = "Cores and machines")]
    jobs: Option<u64>,
    /// Run only this part of the campaign, such as 2/4; auto reads it from the job scheduler's environment.
    #[arg(long, value_name = "M/N|auto", default_value = "1/1")]
    #[arg(help_heading = "Cores and machines")]
    shard: Shard,
    /// The program to start for the runs. Default: this one.
    #[arg(long, value_name = "PROGRAM", hide = true)]
    #[arg(help_heading = "Cores and machines")]
    worker: Option<PathBuf>,

    /// Test the fuzzer itself: plant a known bug, and fail unless it is found.
    #[arg(long)]
    #[arg(help_heading = "Planted bugs")]
    canary: bool,
}

/// How often the summary is saved while the campaign runs.
const DRAFT_EVERY: Duration = Duration::from_secs(30);
/// After ctrl-c, the time that remains to confirm and save the failures found so far.
const GRACE: Duration = Duration::from_secs(5);

pub fn main(it: &Fuzz, common: &Common, output: &mut Output) -> Exit {
    match fuzz(it, common, output) {
        Ok(exit) | Err(exit) => exit,
    }
}

fn fuzz(it: &Fuzz, common: &Common, output: &mut Output) -> Result<Exit, Exit> {
    let plan = Plan::of(it, output)?;
    regressions::name_ignored(it, output);
    let old = if regressions::go_first(it) {
        let shard = plan.campaign.shard;
        regressions::all(shard.nth, shard.of, plan.campaign.museum, output)?
    } else {
        Vec::new()
    };
    let findings =
        CampaignDir::begin(&common.out, &plan.campaign).map_err(|why| output.fail(Exit::Usage, &why))?;
    variables::save(&it.options.env, findings.place()).map_err(|why| output.fail(Exit::Usage, &why))?;
    interrupt::listen();
    let examining = OnceLock::<Instant>::new();
    let keeps_waiting =
        || !interrupt::interrupted() || examining.get().is_some_and(|since| since.elapsed() < GRACE);
    let executor = RunExecutor {
        campaign: &plan.campaign,
        worker_command: plan.worker_command.clone(),
        worker_without_canary: plan.worker_without_canary.clone(),
        shrink: plan.shrink,
        keeps_waiting: &keeps_waiting,
        files: plan.files.clone(),
        causes: KnownCauses::default(),
        began: std::time::SystemTime::now(),
    };
    let past = crate::campaign::regressions::run(&executor, old, &plan.all_kept());
    if common.format == Format::Human && !common.quiet {
        output.say(&head(&plan, &past.fixed));
    }
    if plan.canary_first && !interrupt::interrupted() {
        canary(it, &plan, common, &keeps_waiting, output)?;
    }
    let mut watch = CampaignProgress::new(common, plan.runs_here(), plan.campaign.limits.time);
    let interesting = plan.corpus_dir.as_ref().map(|_| InterestingRuns::default());
    let mut seen = CampaignTotals { interesting, past, ..CampaignTotals::default() };
    // Without a failure, too, a campaign that is killed leaves what it has done.
    save_draft(&plan, &executor, &findings, &seen, &BTreeMap::new(), Duration::ZERO);
    let mut found = runs(&plan, &executor, common, &findings, &mut watch, &mut seen, output)?;
    bugs::uncover(&mut found, &mut seen, &executor, &plan, &findings, watch.took());
    save_draft(&plan, &executor, &findings, &seen, &found, watch.took());
    if let (Some(dir), Some(interesting)) = (&plan.corpus_dir, seen.interesting.take()) {
        match dir.save(&interesting) {
            Ok(kept) => watch.line(&kept, output),
            // The campaign continues, because its failures must still be saved.
            Err(why) => output.note(&format!("note: {why}\n")),
        }
    }
    // After ctrl-c, `GRACE` remains to save the failures.
    let interrupted = interrupt::interrupted();
    let _ = examining.set(Instant::now());
    let executor = RunExecutor { shrink: if interrupted { Duration::ZERO } else { plan.shrink }, ..executor };
    let examined = executor.examine(&findings, &found, &seen, &plan, &|bucket| watch.examining(bucket));
    watch.over();
    let buckets = examined.iter().map(|it| it.bucket.clone()).collect();
    let summary = summary(&plan, &seen, buckets, watch.took());
    report_results(&plan, &summary, &examined, &findings, common, output)
}

/// Runs the campaign. Returns the failures, by kind.
fn runs(
    plan: &Plan,
    executor: &RunExecutor<'_>,
    common: &Common,
    findings: &CampaignDir,
    watch: &mut CampaignProgress,
    seen: &mut CampaignTotals,
    output: &mut Output,
) -> Result<BTreeMap<String, FoundFailure>, Exit> {
    let enough = AtomicBool::new(false);
    let trouble = Mutex::new(None::<String>);
    let new_runner = || {
        let mut tries = executor.tries();
        let (enough, trouble) = (&enough, &trouble);
        move |proposal: &Proposal| match tries(&Proposal {
            // Only a run whose coverage is measured can be kept in the corpus.
            watched: proposal.watched || plan.corpus_dir.is_some(),
            scenario: plan.with_requirements(&proposal.scenario),
            ..proposal.clone()
        }) {
            Ok(tried) => tried,
            Err(why) => {
                enough.store(true, Ordering::Relaxed);
                trouble.lock().ok()?.get_or_insert(why);
                None
            }
        }
    };
    let going_on = || !interrupt::interrupted() && !enough.load(Ordering::Relaxed);
    let mut unsaved = BTreeSet::new();
    let mut drafted = Instant::now();
    let is_new = |kind: &str, seen: &CampaignTotals| {
        plan.is_new(kind, seen.noticed.get(kind).unwrap_or(&BTreeSet::new()))
    };
    let found = plan.campaign.run_by(new_runner, going_on, |tried, found| {
        seen.add(tried);
        if let Some(kind) = tried.kind() {
            let is_first = found.get(&kind).is_some_and(|found| found.times == 1);
            if is_first {
                watch.found(&kind, tried, is_new(&kind, seen), output);
            }
            if let Err((why, repro)) = save_failure(plan, findings, &kind, tried, found)
                && unsaved.insert(kind.clone())
            {
                print_unsaved(&kind, &why, &repro, common, output);
            }
            if is_first {
                save_draft(plan, executor, findings, seen, found, watch.took());
            }
            if let Some(most) = plan.stop_after
                && found.keys().filter(|kind| is_new(kind, seen) != Some(false)).count() >= most
            {
                enough.store(true, Ordering::Relaxed);
            }
        }
        if drafted.elapsed() > DRAFT_EVERY {
            drafted = Instant::now();
            save_draft(plan, executor, findings, seen, found, watch.took());
        }
        if common.format == Format::Jsonl {
            output.say(&line(tried));
        }
        watch.tried(seen, found, output);
    });
    match trouble.into_inner().ok().flatten() {
        // The failures found so far are saved in their buckets.
        Some(why) => Err(output.fail(Exit::Internal, &why)),
        None => Ok(found),
    }
}

/// Saves the summary as it is now, so that a campaign that is killed leaves one. It says that the campaign was interrupted.
/// An error is ignored: the campaign itself goes on, and reports the same error at its end.
fn save_draft(
    plan: &Plan,
    executor: &RunExecutor<'_>,
    findings: &CampaignDir,
    seen: &CampaignTotals,
    found: &BTreeMap<String, FoundFailure>,
    took: Duration,
) {
    let buckets = found.iter().map(|(kind, found)| executor.entry(kind, found, seen, plan)).collect();
    let mut draft = summary(plan, seen, buckets, took);
    draft.exit = exit_code(&draft).code();
    draft.interrupted = true;
    if draft.exit == 0 {
        draft.exit = Exit::Interrupted.code();
    }
    let _ = draft.text().and_then(|text| write_file(&findings.place().join(FILE), &text));
}

/// Saves a failing run at once, so that an interrupted campaign keeps it. If it cannot be saved, returns the reason
/// and the text of the repro.
fn save_failure(
    plan: &Plan,
    findings: &CampaignDir,
    kind: &str,
    tried: &FinishedRun,
    found: &BTreeMap<String, FoundFailure>,
) -> Result<(), (String, String)> {
    let found = found.get(kind);
    let is_best = found.is_some_and(|it| it.best.index == tried.index);
    let is_early = found.is_some_and(|it| it.times <= KEPT_RUNS);
    let failure = tried.failure.as_ref().filter(|_| is_best || is_early);
    let repro = failure.map(|it| text(&findings.repro(&plan.campaign, &BestRun::of(tried), it, kind)));
    let keep = |is_kept: bool, name: &str| {
        repro.as_ref().filter(|_| is_kept).map_or(Ok(()), |repro| findings.keep(kind, name, repro))
    };
    let kept = findings.note(kind, tried).and_then(|()| keep(is_best, "repro.json"));
    let kept = kept.and_then(|()| keep(is_early, &run_file(tried.index)));
    kept.map_err(|why| (why, repro.filter(|_| is_best).unwrap_or_default()))
}

/// Prints a repro that could not be saved, so that it is not lost.
fn print_unsaved(kind: &str, why: &str, repro: &str, common: &Common, output: &mut Output) {
    output.note(&format!("{why}\nthe repro of {kind} follows; save it as a file for `trial replay`\n"));
    // Standard error keeps the repro out of JSON output.
    if common.format == Format::Human { output.say(repro) } else { output.note(repro) }
}

/// Checks before a nightly campaign that the fuzzer finds a planted bug. Fails if it does not.
fn canary(
    it: &Fuzz,
    plan: &Plan,
    common: &Common,
    keeps_waiting: &(dyn Fn() -> bool + Sync),
    output: &mut Output,
) -> Result<(), Exit> {
    let (campaign, worker_command) = plan.canary(it).map_err(|why| output.fail(Exit::Internal, &why))?;
    let worker_without_canary = Some(plan.worker_command.clone());
    let executor = RunExecutor {
        campaign: &campaign,
        worker_command,
        worker_without_canary,
        shrink: Duration::ZERO,
        keeps_waiting,
        files: BTreeMap::new(),
        causes: KnownCauses::default(),
        began: std::time::SystemTime::now(),
    };
    let new_runner = || {
        let mut tries = executor.tries();
        move |proposal: &Proposal| tries(proposal).ok().flatten()
    };
    let mut tried = 0;
    let found = campaign.run_by(new_runner, || !interrupt::interrupted(), |_, _| tried += 1);
    if found.is_empty() && !interrupt::interrupted() {
        return Err(output.fail(Exit::Failed, &canary_missed(tried)));
    }
    if common.format == Format::Human && !common.quiet && !found.is_empty() {
        output.say(&format!("canary {CANARY} found after {}\n", counted(tried, "run")));
    }
    Ok(())
}

fn canary_missed(tried: usize) -> String {
    format!("the canary was missed: the planted bug {CANARY} was not found in {}", counted(tried, "run"))
}

fn summary(plan: &Plan, seen: &CampaignTotals, buckets: Vec<Bucket>, took: Duration) -> CampaignSummary {
    let millis = |time: Duration| u64::try_from(time.as_millis()).unwrap_or(u64::MAX);
    let mut summary = CampaignSummary {
        format: FORMAT,
        build: Build::this(),
        what: plan.what.clone(),
        of: plan.campaign.shard.of,
        shards: vec![plan.campaign.shard.nth],
        scenarios: ran(plan, seen),
        runs: seen.runs,
        simulated_ms: millis(seen.simulated),
        took_ms: millis(took),
        interrupted: interrupt::interrupted(),
        folder: path_in_repository(Path::new(".")).unwrap_or_default(),
        regressions: seen.past.fixed.clone(),
        gone: seen.past.gone.clone(),
        events: seen.events.iter().map(|(kind, count)| ((*kind).into(), *count)).collect(),
        assertions: seen.assertions.clone(),
        unreached: seen
            .landmarks
            .iter()
            .flat_map(|it| it.missing())
            .map(|landmark| landmark.about().to_string())
            .collect(),
        buckets,
        kinds: seen.kinds.clone(),
        exit: 0,
    };
    for bucket in &mut summary.buckets {
        let place = bucket.file.take();
        bucket.file = place.and_then(|(file, line)| Some((path_in_repository(Path::new(&file))?, line)));
    }
    summary.rank();
    summary.update_commands();
    summary.exit = exit_code(&summary).code();
    summary
}

/// The number of runs for each scenario, in the order of the command line.
fn ran(plan: &Plan, seen: &CampaignTotals) -> Vec<ScenarioRuns> {
    let drawn = plan.campaign.scenarios.is_empty().then(|| {
        let looks = |name: &str| !plan.campaign.without.contains(name);
        let is_unconditional = |name| crate::fuzz::unconditional_checks().any(|it| it == name);
        let all = CATALOGUE.iter().filter(|check| !plan.campaign.unlimited || is_unconditional(check.name));
        let all = all.filter(|check| looks(check.name)).map(|check| check.name.to_string());
        // A random cluster need not have work for each client.
        ScenarioRuns { inconclusive: None, ..seen.ran("drawn", None, all.collect()) }
    });
    let mut given: Vec<ScenarioRuns> = Vec::new();
    for scenario in &plan.campaign.scenarios {
        if given.iter().all(|ran| ran.name != scenario.name) {
            let file = plan.files.get(&scenario.name).map(|(file, _)| file.clone());
            let checks = looked_at(scenario, &plan.campaign.without);
            let checks = checks.into_iter().map(str::to_string).collect();
            given.push(seen.ran(&scenario.name, file, checks));
        }
    }
    drawn.into_iter().chain(given).collect()
}

/// The exit code of a campaign with these results.
pub fn exit_code(summary: &CampaignSummary) -> Exit {
    let parts = summary.buckets.iter().any(|bucket| !bucket.parts.is_empty());
    let found = summary.counted().next().is_some();
    match () {
        () if parts => Exit::NotDeterministic,
        () if summary.interrupted => Exit::Interrupted,
        () if summary.what.canary => {
            if found {
                Exit::Ok
            } else {
                Exit::Failed
            }
        }
        () if found || summary.regressed().any(|it| it.verdict == crate::report::Verdict::Fail) => {
            Exit::Failed
        }
        // Without a single run there is no reason to report success.
        () if summary.runs == 0 || summary.regressed().next().is_some() => Exit::Inconclusive,
        () if summary.is_inconclusive() => Exit::Inconclusive,
        () => Exit::Ok,
    }
}

/// Writes the result files, and prints the result.
fn report_results(
    plan: &Plan,
    summary: &CampaignSummary,
    examined: &[ExaminedFailure],
    findings: &CampaignDir,
    common: &Common,
    output: &mut Output,
) -> Result<Exit, Exit> {
    for it in examined {
        if let Some(why) = &it.unsaved {
            print_unsaved(&it.bucket.kind, why, &text(&it.repro), common, output);
        }
    }
    let written = campaign_reports::write_summary(findings.place(), summary);
    let place = findings.place();
    match common.format {
        Format::Human => {
            // The failures come last, where they are seen.
            if !common.quiet {
                output.say(&human::unreached(summary));
            }
            output.say(&human::text(summary, place));
            let bugs: Vec<BugName> = plan.campaign.museum.bugs().map(BugName).collect();
            if summary.buckets.is_empty()
                && !plan.what.canary
                && let Some(remark) = planted::not_found(&bugs)
            {
                output.say(&format!("{remark}\n"));
            }
            if summary.exit == 0 && plan.varies_only_seeds() {
                output.say("only the seeds differed; `--nemesis default` adds random faults\n");
            }
            output.say(&format!("results in {}\n", place.shown()));
        }
        Format::Json => {
            let text = summary.text().map_err(|why| output.fail(Exit::Internal, &why))?;
            output.say(&text);
        }
        Format::Jsonl => {}
    }
    let requested = reports::write_verdict(common, summary, output);
    if let Err(why) = written {
        // The disk may be full. The verdict does not depend on it.
        output.note(&format!("the results are not complete: {why}\n"));
    }
    if plan.what.canary && summary.exit == Exit::Failed.code() {
        let runs = usize::try_from(summary.runs).unwrap_or(usize::MAX);
        return Err(output.fail(Exit::Failed, &canary_missed(runs)));
    }
    Ok(exit_code(summary).or(requested))
}

fn head(plan: &Plan, regressions: &[Regression]) -> String {
    let campaign = &plan.campaign;
    let what = match campaign.scenarios.len() {
        0 => {
            let parts: Vec<&str> = campaign.areas.iter().map(|area| area.title).collect();
            let with = match parts.as_slice() {
                [] => String::new(),
                [only] => format!(" with {only}"),
                [first @ .., last] => format!(" with {} and {last}", first.join(", ")),
            };
            format!("random clusters{with}, {}", campaign.strategy)
        }
        many => counted(many, "scenario"),
    };
    let runs = plan.what.runs.map_or(String::new(), |runs| {
        format!("  {}", counted(usize::try_from(runs).unwrap_or(usize::MAX), "run"))
    });
    let planted: String = campaign.museum.bugs().map(BugName).map(|bug| format!("  planted {bug}")).collect();
    let without: String = campaign.without.iter().map(|check| format!("  without {check}")).collect();
    let known = match (&plan.what.new_since, plan.known_count()) {
        (Some(place), known) => format!("  new since {} ({known} known)", printable(place)),
        (None, 0) => String::new(),
        (None, known) => format!("  {}", counted(known, "known failure")),
    };
    let passed = regressions.iter().filter(|it| it.verdict == crate::report::Verdict::Pass).count();
    let regressions = match regressions.len() {
        0 => String::new(),
        all if all == passed => format!("  (regressions: {passed} passed)"),
        all => format!("  (regressions: {} of {all} FAILED)", all - passed),
    };
    format!(
        "base seed {}  {what}{runs}  {}  shard {}{planted}{without}{known}{regressions}\n",
        base_text(Seed(campaign.base)),
        counted(campaign.jobs, "job"),
        campaign.shard
    )
}

/// A run as a JSON line, for `--format jsonl`.
fn line(tried: &FinishedRun) -> String {
    let document = serde_json::json!({
        "index": tried.index,
        "seed": Seed(tried.seed),
        "scenario": tried.scenario.name,
        "strategy": tried.by,
        "steps": tried.steps,
        "simulated_ms": tried.simulated.as_millis() as u64,
        "took_ms": tried.took.as_millis() as u64,
        "trace": tried.digest.get(..8),
        "failure": tried.kind(),
        "headline": tried.failure.as_ref().map(|it| it.headline()),
    });
    format!("{document}\n")
}
