//! Turns the arguments of `trial fuzz` into a campaign with its limits.

use std::{collections::BTreeMap, path::Path, time::Duration};

use clap::ValueEnum;
use trial_model::museum::Museum;

use super::{Fuzz, corpus_dir::CorpusDir, kafka, known, pool::WorkerCommand, regressions};
use crate::{
    campaign::{meter, plan::Plan},
    cli::{
        Exit, Output,
        arguments::SeedArg,
        failures::{
            kept,
            list::{FOLDERS, FailureList},
        },
        input, named, nemesis, variables,
    },
    report::campaign::{CampaignSettings, Unreadable},
    scenario::{
        Scenario,
        values::{BugName, CheckName, Seed},
    },
    search::fuzz::{Area, Campaign, Corpus, Limits, Shard, StrategyKind},
    shown::ShowPath,
};

/// Preset limits and rules.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum Profile {
    /// For pull requests: 10 minutes, stops after 3 new kinds of failure, ignores known ones.
    Pr,
    /// For nightly runs: 2 hours, starts with a canary, heavy faults in half of the runs.
    Nightly,
}

/// The bug that `--canary` plants. Every random cluster can have it.
pub const CANARY: &str = "truncate-to-local-hw";
/// Maximum number of runs to find the canary before a nightly campaign.
pub const CANARY_RUNS: u64 = 400;
/// Default number of runs.
const RUNS: u64 = 1_000;

/// Builds the plan. Refuses arguments that contradict each other.
pub(super) fn of(it: &Fuzz, output: &mut Output) -> Result<Plan, Exit> {
    contradiction(it).map_err(|why| output.fail(Exit::Usage, &why))?;
    let (mut scenarios, files) = scenarios(it, output)?;
    let on_kafka = kafka::of_random_clusters(it, &scenarios, output)?;
    if it.wire {
        scenarios.iter_mut().for_each(|scenario| scenario.wire = Some(true));
    }
    let canary = it.canary.then(|| CANARY.parse::<BugName>()).and_then(Result::ok);
    let planted = it.options.plant.iter().copied().chain(canary);
    let museum = planted.fold(Museum::default(), |museum, bug| museum.with(bug.0));
    let turns = scenarios.len().max(1) as u64;
    let (runs, time) = runs_and_time(it, turns);
    if let Some(runs) = runs
        && it.shard.nth > runs
    {
        let why = format!("shard {} has nothing to do: the campaign has only {runs} runs", it.shard);
        return Err(output.fail(Exit::Usage, &why));
    }
    let stop_after = it.stop_after.or((it.profile == Some(Profile::Pr)).then_some(3));
    let (new_since, known) = known_failures(it, output)?;
    // A canary must be found even if it is a known failure.
    let kept = match (it.canary, it.no_regressions) {
        (true, _) => FailureList::default(),
        (false, true) => kept::readable_here(output)?,
        (false, false) => kept::here(output)?,
    };
    // Each run of a stack initialises its databases and starts its JVMs. An explored run may last for minutes.
    let usual = if scenarios.iter().any(|it| it.waits_for_stack() || it.explores()) { 600 } else { 60 };
    let usual = if it.options.on.wants_kafka() { 1_800 } else { usual };
    let run = it.run_timeout.map_or(Duration::from_secs(usual), |it| it.0);
    let limits = Limits { runs: runs.unwrap_or(u64::MAX), time, kinds: None, run };
    let cores = std::thread::available_parallelism().map_or(1, usize::from);
    let corpus = if scenarios.is_empty() && on_kafka.is_none() {
        past_failures(it, output)?
    } else {
        Corpus::default()
    };
    let corpus_dir = it
        .corpus
        .as_ref()
        .map(|dir| CorpusDir::open(dir, &scenarios, &mut |note| output.note(note)))
        .transpose();
    let corpus_dir = corpus_dir.map_err(|why| output.fail(Exit::Usage, &why))?;
    let corpus = corpus_dir.as_ref().map_or(corpus.clone(), |dir| corpus.and(dir.corpus()));
    if corpus.is_empty() && it.strategy == StrategyKind::Corpus {
        let places = FOLDERS.into_iter().map(str::to_string);
        let places: Vec<String> = places.chain(it.corpus.iter().map(|dir| dir.shown().to_string())).collect();
        let why = format!(
            "--strategy corpus needs scenarios in {} that should pass without a planted bug, and there are none",
            places.join(" or ")
        );
        return Err(output.fail(Exit::Usage, &why));
    }
    // Planted bugs with different needs take turns. The summary records what all of them need.
    let needs = it.areas.0.for_each_need(if scenarios.is_empty() { museum } else { Museum::CLOSED });
    let areas = Area::ALL.iter().copied().filter(|area| needs.iter().all(|need| need.has(area))).collect();
    let campaign = Campaign {
        base: base(it),
        corpus,
        strategy: it.strategy,
        unlimited: it.unlimited,
        areas,
        wire: it.wire,
        without: it.without_check.iter().map(|check| check.0).collect(),
        museum,
        shard: it.shard,
        jobs: it.jobs.map_or(cores, |jobs| usize::try_from(jobs).unwrap_or(usize::MAX)),
        limits,
        scenarios,
    };
    let worker_without_canary = it.canary.then(|| {
        let bugs = it.options.plant.iter().fold(Museum::default(), |museum, bug| museum.with(bug.0));
        worker_command(it, &Campaign { museum: bugs, ..campaign.clone() })
    });
    Ok(Plan {
        worker_without_canary: worker_without_canary
            .transpose()
            .map_err(|why| output.fail(Exit::Internal, &why))?,
        worker_command: worker_command(it, &campaign).map_err(|why| output.fail(Exit::Internal, &why))?,
        what: what(it, &campaign, new_since),
        campaign,
        stop_after: stop_after.map(|kinds| usize::try_from(kinds).unwrap_or(usize::MAX)),
        shrink: it
            .shrink_time
            .map_or(Duration::from_secs(if on_kafka.is_some() { 0 } else { 30 }), |it| it.0),
        kept,
        known,
        files,
        corpus_dir,
        required: it.require.of_excuses().collect(),
        canary_first: it.profile == Some(Profile::Nightly)
            && it.options.plant.is_empty()
            && !it.canary
            && on_kafka.is_none(),
        kafka: on_kafka,
        baseline: it.baseline.as_deref().map(crate::cli::on_kafka::anchored),
    })
}

/// A copy of the campaign with the canary planted. It ends when the canary is found.
pub(super) fn canary(plan: &Plan, it: &Fuzz) -> Result<(Campaign, WorkerCommand), String> {
    let bug: BugName = CANARY.parse()?;
    let mut campaign = plan.campaign.clone();
    // A given scenario may be unable to trigger the bug; random clusters can.
    campaign.scenarios.clear();
    campaign.museum = campaign.museum.with(bug.0);
    campaign.shard = Shard::WHOLE;
    campaign.limits = Limits { runs: CANARY_RUNS, time: None, kinds: Some(1), ..campaign.limits };
    let worker_command = worker_command(it, &campaign)?;
    Ok((campaign, worker_command))
}

/// The number of runs and the time after which the campaign ends. `turns` scenarios run in turn.
fn runs_and_time(it: &Fuzz, turns: u64) -> (Option<u64>, Option<Duration>) {
    let time = it.time.map(|time| time.0).or_else(|| match it.profile {
        // Another limit replaces the time of a profile.
        _ if it.seeds.is_some() || it.cpu_time.is_some() => None,
        Some(Profile::Pr) => Some(Duration::from_secs(600)),
        Some(Profile::Nightly) => Some(Duration::from_secs(7_200)),
        None => kafka::is_random(it).then_some(Duration::from_secs(600)),
    });
    let runs = match (it.seeds, time.or(it.cpu_time.map(|time| time.0))) {
        (Some(seeds), _) => Some(seeds.saturating_mul(turns)),
        (None, Some(_)) => None,
        (None, None) => Some(RUNS * turns),
    };
    (runs, time)
}

/// The past failures from which random clusters may be drawn. With `--no-regressions` there are none, but for the strategy
/// `corpus`, which needs them.
fn past_failures(it: &Fuzz, output: &mut Output) -> Result<Corpus, Exit> {
    let begins_there =
        it.strategy == StrategyKind::Corpus || it.strategy == StrategyKind::Portfolio && !it.no_regressions;
    if !begins_there {
        return Ok(Corpus::default());
    }
    let corpus = regressions::corpus(output)?;
    Ok(if regressions::go_first(it) { corpus.known() } else { corpus })
}

/// The base of the seeds. With `--profile` it comes from the current commit, so that every commit tries new seeds.
fn base(it: &Fuzz) -> u64 {
    let of_commit = || it.profile.and_then(|_| known::head()?.parse::<SeedArg>().ok());
    it.options.seed.or(it.base).or_else(of_commit).map_or(1, |base| base.0.0)
}

/// Refuses arguments that contradict each other.
fn contradiction(it: &Fuzz) -> Result<(), String> {
    if it.time.is_some_and(|time| time.0.is_zero()) {
        return Err("--time must be longer than 0s".into());
    }
    if it.cpu_time.is_some_and(|time| time.0.is_zero()) {
        return Err("--cpu-time must be longer than 0s".into());
    }
    if it.cpu_time.is_some() && !meter::can_measure() {
        return Err("--cpu-time needs /proc, as Linux has it: use --time".into());
    }
    for area in it.areas.0.iter() {
        if let Some((other, why)) = area.excludes.iter().find(|(other, _)| it.areas.0.has(other)) {
            return Err(format!("{} and {} cannot be used together: {why}", area.name, other.name));
        }
    }
    if it.run_timeout.is_some_and(|it| it.0.is_zero()) {
        return Err("--run-timeout must be longer than 0s".into());
    }
    if it.files.is_empty() && it.require.needs_scenario() {
        return Err("--require needs scenarios: random clusters may lose records by chance".into());
    }
    if it.corpus.is_some() && (it.canary || !it.options.plant.is_empty()) {
        return Err("--corpus keeps runs for the next campaign, and a planted bug would decide which; leave out one of them"
            .into());
    }
    if it.canary && it.new_since.is_some() {
        return Err("--canary with --new-since: a canary must be found even if it is a known failure".into());
    }
    kafka::contradiction(it)?;
    if it.canary && it.profile == Some(Profile::Pr) {
        return Err("--canary with --profile pr: a canary must be found even if it is a known failure".into());
    }
    Ok(())
}

type ScenarioFiles = BTreeMap<String, (String, String)>;

/// Reads the scenarios. Refuses two with the same name.
fn scenarios(it: &Fuzz, output: &mut Output) -> Result<(Vec<Scenario>, ScenarioFiles), Exit> {
    if let Some(path) = it.files.iter().find(|path| named::is_folder(path) && !path.exists()) {
        let why = format!(
            "there is no folder {} here; `trial new {}/NAME` makes a first scenario",
            path.shown(),
            crate::report::commands::path(path)
        );
        return Err(output.fail(Exit::Usage, &why));
    }
    let files = input::scenarios(&it.files).map_err(|why| output.fail(Exit::Usage, &why))?;
    let (mut scenarios, mut texts) = (Vec::new(), ScenarioFiles::new());
    for file in files {
        let loaded = input::load(&file, &nemesis::changes(it.nemesis.as_deref(), &it.options.set), output)?;
        let mut scenario = loaded.scenario;
        let own_bugs = scenario.plant.len();
        it.options.configure(&mut scenario, output)?;
        // The campaign plants its bugs itself.
        scenario.plant.truncate(own_bugs);
        variables::require(&scenario, output)?;
        it.require.add_to(&mut scenario, output)?;
        it.options.on.apply(&mut scenario, output)?;
        // Two folders may have scenarios of the same name.
        let folder = file.parent().and_then(Path::file_name).map(|folder| folder.to_string_lossy());
        if texts.contains_key(&scenario.name)
            && let Some(other) = folder.map(|folder| format!("{folder}-{}", scenario.name))
            && !texts.contains_key(&other)
        {
            scenario.name = other;
        }
        if let Some((other, _)) = texts.get(&scenario.name) {
            let why = format!(
                "{} and {other} have the same name `{}`: reports could not tell them apart",
                file.shown(),
                scenario.name
            );
            return Err(output.fail(Exit::Usage, &why));
        }
        texts.insert(scenario.name.clone(), (loaded.source.path, loaded.source.text));
        if let Some(name) = &it.nemesis {
            nemesis::put(&mut scenario, name).map_err(|why| output.fail(Exit::Usage, &why))?;
        }
        if it.profile == Some(Profile::Nightly) && it.nemesis.is_none() {
            let mut heavy = scenario.clone();
            nemesis::put(&mut heavy, "heavy").map_err(|why| output.fail(Exit::Usage, &why))?;
            scenarios.push(heavy);
        }
        scenarios.push(scenario);
    }
    Ok((scenarios, texts))
}

/// The failures that were known at another place, and this place.
fn known_failures(it: &Fuzz, output: &mut Output) -> Result<(Option<String>, Option<FailureList>), Exit> {
    let asked = it.new_since.clone();
    let place = match (asked, it.profile) {
        (Some(place), _) => place,
        (None, Some(Profile::Pr)) => {
            match known::merge_base() {
                Some(place) => place,
                None => {
                    output.note("git finds no merge base, so known failures count, too; set --new-since to ignore them\n");
                    return Ok((None, None));
                }
            }
        }
        (None, _) => return Ok((None, None)),
    };
    let mut damaged = Vec::new();
    let kinds = known::known(&place, &mut damaged).map_err(|why| match why {
        Unreadable::Damaged(why) => output.fail(Exit::Usage, &format!("--new-since: {why}")),
        Unreadable::OtherFormat(why) => output.fail(Exit::OtherFormat, &format!("--new-since: {why}")),
    })?;
    // No error: the change that is being tested may be the one that mends the file.
    for repro in damaged {
        output.note(&format!("note: --new-since: a damaged repro does not count as known: {}\n", repro.why));
    }
    Ok((Some(place), Some(kinds)))
}

fn worker_command(it: &Fuzz, campaign: &Campaign) -> Result<WorkerCommand, String> {
    let program = match &it.worker {
        Some(program) => program.clone(),
        None => std::env::current_exe()
            .map_err(|error| format!("the path of this program is unknown: {error}"))?,
    };
    let mut args =
        vec!["fuzz-worker".to_string(), "--run-timeout".into(), super::Span(campaign.limits.run).to_string()];
    args.extend(["--run-memory".into(), it.run_memory.to_string()]);
    for bug in campaign.museum.bugs().map(BugName) {
        args.extend(["--plant".into(), bug.to_string()]);
    }
    for check in &campaign.without {
        args.extend(["--without-check".into(), (*check).into()]);
    }
    Ok(WorkerCommand { program, args })
}

fn what(it: &Fuzz, campaign: &Campaign, new_since: Option<String>) -> CampaignSettings {
    let hash = |scenario: &Scenario| {
        let text = serde_json::to_string(scenario).unwrap_or_default();
        (scenario.name.clone(), blake3::hash(text.as_bytes()).to_hex()[..16].to_string())
    };
    let millis = |time: Duration| u64::try_from(time.as_millis()).unwrap_or(u64::MAX);
    CampaignSettings {
        base: Seed(campaign.base),
        scenarios: campaign.scenarios.iter().map(hash).collect(),
        strategy: if kafka::is_random(it) {
            "kafka".into()
        } else if campaign.scenarios.is_empty() {
            campaign.strategy.to_string()
        } else {
            String::new()
        },
        planted: campaign.museum.bugs().map(BugName).collect(),
        unlimited: campaign.unlimited,
        areas: campaign.areas,
        wire: campaign.wire,
        without: campaign.without.iter().map(|check| CheckName(check)).collect(),
        canary: it.canary,
        runs: (campaign.limits.runs != u64::MAX).then_some(campaign.limits.runs),
        time_ms: campaign.limits.time.map(millis),
        cpu_time_ms: it.cpu_time.map(|time| millis(time.0).max(1)),
        new_since,
    }
}
