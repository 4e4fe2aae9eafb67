//! The result of a sweep as text, as CSV and as test cases.

use std::collections::BTreeMap;

use super::{
    Point, Sweep, SweptRun,
    figures::{Spread, Sums},
    window::Window,
};
use crate::{
    escape::csv::cell,
    report::{
        Verdict,
        failure::{COLUMNS, paragraph},
        test_report::{Outcome, TestCase, TestReport},
        words::{brief, counted, grouped, seconds, shortened, wrapped},
    },
};

const RECORDS: [&str; 3] = ["lost", "refused", "left"];
/// So many points are told in sentences.
const TOLD: usize = 4;

/// The text for people. `program` is how the reader starts Trial.
pub fn text(sweep: &Sweep, program: &str) -> String {
    let plan = &sweep.plan;
    let shards = sweep.shards.iter().map(u64::to_string).collect::<Vec<_>>().join(", ");
    let shards = if sweep.shards.len() as u64 == plan.of {
        String::new()
    } else {
        format!("   shard {shards} of {}", plan.of)
    };
    let (seeds, runs) = (counted(plan.seeds as usize, "seed"), counted(sweep.runs.len(), "run"));
    let mut out =
        format!("{}   {seeds} from {}   {runs}{shards}\n\n{}\n", plan.scenario, plan.base, table(sweep));
    let told: Vec<String> = (0..plan.points.len()).filter_map(|nth| likelihood(sweep, nth)).collect();
    // With more values, the table says it better.
    if told.len() <= TOLD && !told.is_empty() {
        told.iter()
            .flat_map(|it| wrapped(it, COLUMNS - 2, usize::MAX))
            .for_each(|line| out += &format!("  {line}\n"));
        out.push('\n');
    }
    if let Some(worst) = sweep.worst() {
        let what =
            worst.broken.as_ref().map_or(String::new(), |(check, headline)| format!("  {check}: {headline}"));
        let but = if worst.verdict == Verdict::Pass && worst.is_bad() { ", but" } else { "" };
        let what = format!("{}{but}{what}", worst.verdict.name());
        let lines = [("worst run", &what)]
            .into_iter()
            .chain(sweep.explanation.iter().map(|it| (it.0.as_str(), &it.1)));
        lines
            .flat_map(|(label, text)| paragraph(label, text, 3))
            .for_each(|line| out += &format!("{line}\n"));
        out += &format!("  again     {}\n", again(sweep, worst, program));
    }
    if (sweep.runs.len() as u64) < sweep.planned() {
        out += &format!("  stopped early: {} of {} runs were made\n", sweep.runs.len(), sweep.planned());
    }
    out
}

fn again(sweep: &Sweep, run: &SweptRun, program: &str) -> String {
    format!("{program} run {}{} --seed {}", sweep.arguments, sweep.plan.points[run.point].options, run.seed)
}

/// A row for each point. Columns without any figure are left out.
fn table(sweep: &Sweep) -> String {
    let points = &sweep.plan.points;
    let sums: Vec<Sums> = (0..points.len()).map(|nth| Sums::of(&sweep.runs_of(nth))).collect();
    // Two lines of head, then the cells.
    let mut columns: Vec<Vec<String>> = Vec::new();
    let mut column = |head: [&str; 2], cells: Vec<String>| {
        columns.push(head.map(String::from).into_iter().chain(cells).collect())
    };
    for (nth, (path, _)) in sweep.plan.varied.iter().enumerate() {
        column(["", last_key(path)], points.iter().map(|it| shortened(&it.values[nth], 24)).collect());
    }
    column(["", "pass"], sums.iter().map(|it| format!("{} of {}", it.passed, it.runs)).collect());
    type Times = (&'static str, fn(&Sums) -> Option<Spread>);
    let times: [Times; 2] = [("produce", |it| it.waits), ("e2e", |it| it.delays)];
    for (name, spread) in times.into_iter().filter(|(_, of)| sums.iter().any(|it| of(it).is_some())) {
        for (nth, head) in [[name, "p50"], [name, "p99"], [name, "max"]].into_iter().enumerate() {
            let figure =
                |it: &Sums| spread(it).map_or(String::new(), |it| brief([it.median, it.p99, it.worst][nth]));
            column(head, sums.iter().map(figure).collect());
        }
    }
    for nth in (0..RECORDS.len()).filter(|nth| *nth == 0 || sums.iter().any(|it| it.records[*nth] > 0)) {
        column(
            ["max", ["lost", "failed", "lag"][nth]],
            sums.iter().map(|it| grouped(it.records[nth])).collect(),
        );
    }
    let line = |row: usize| {
        let cell = |column: &Vec<String>| {
            let width = column.iter().map(|it| it.chars().count()).max().unwrap_or(0);
            format!("  {:>width$}", column[row])
        };
        columns.iter().map(cell).collect::<String>().trim_end().to_string() + "\n"
    };
    (0..points.len() + 2).map(line).collect()
}

/// `min.insync.replicas` of `topology.broker_config[min.insync.replicas]`. A path without such a key stays whole.
pub(super) fn last_key(path: &str) -> &str {
    path.strip_suffix(']').and_then(|it| it.rsplit_once('[')).map_or(path, |it| it.1)
}

/// The values of a point in words. Empty if nothing varies.
fn label(sweep: &Sweep, point: &Point) -> String {
    let all = sweep
        .plan
        .varied
        .iter()
        .zip(&point.values)
        .map(|((path, _), value)| format!("{}={value}", last_key(path)));
    all.collect::<Vec<_>>().join(", ")
}

/// How often the runs of a point do not pass cleanly, and when. `None` if all do.
fn likelihood(sweep: &Sweep, nth: usize) -> Option<String> {
    let (point, runs) = (&sweep.plan.points[nth], sweep.runs_of(nth));
    let mut kinds: BTreeMap<String, usize> = BTreeMap::new();
    for run in &runs {
        let Some((check, _)) = &run.broken else { continue };
        let kind = match run.verdict {
            Verdict::Fail => format!("{check} fails"),
            Verdict::Pass => format!("{check} would fail if it were required"),
            Verdict::Inconclusive => "the result is inconclusive".into(),
        };
        *kinds.entry(kind).or_default() += 1;
    }
    let often: Vec<String> = kinds
        .iter()
        .map(|(kind, times)| format!("{kind} in {times} of {}", counted(runs.len(), "run")))
        .collect();
    let when = match Window::find(point, &runs, sweep.plan.points.len()) {
        Some(window) if often.len() > 1 => format!(". Runs go wrong {}", window.sentence(point)),
        Some(window) => format!(", {}", window.sentence(point)),
        None if point.ranges.is_empty() || runs.iter().all(|it| it.is_bad()) => String::new(),
        None => "; no single window of the random times explains that".into(),
    };
    let with =
        Some(label(sweep, point)).filter(|it| !it.is_empty()).map_or(String::new(), |it| format!("{it}: "));
    (!often.is_empty()).then(|| format!("{with}{}{when}.", often.join("; ")))
}

/// A row for each run.
pub fn csv(sweep: &Sweep) -> String {
    let figures = ["produce_latency", "end_to_end_latency"]
        .into_iter()
        .flat_map(|it| ["p50", "p99", "max"].map(|figure| format!("{it}_{figure}_s")));
    let ranges = &sweep.plan.points[0].ranges;
    let head =
        sweep.plan.varied.iter().map(|it| cell(&it.0)).chain(["seed", "verdict", "check"].map(String::from));
    let head = head
        .chain(figures)
        .chain(RECORDS.map(String::from))
        .chain(ranges.iter().map(|it| cell(&format!("{it}_s"))));
    let row = |run: &SweptRun| {
        let point = &sweep.plan.points[run.point];
        let check = run.broken.as_ref().map_or(String::new(), |it| cell(&it.0));
        let times = [run.waits, run.delays].into_iter().flat_map(|it| {
            it.map_or([const { String::new() }; 3], |it| {
                [it.median, it.p99, it.longest].map(|it| seconds(it, 6))
            })
        });
        let drawn = |path| {
            point
                .ranges
                .iter()
                .zip(&run.drawn)
                .find(|it| it.0 == path)
                .map_or(String::new(), |it| seconds(*it.1, 6))
        };
        let cells = point.values.iter().map(|it| cell(it)).chain([
            run.seed.to_string(),
            run.verdict.name().into(),
            check,
        ]);
        let cells = cells.chain(times).chain([run.lost, run.refused, run.left].map(|it| it.to_string()));
        cells.chain(ranges.iter().map(drawn)).collect::<Vec<_>>().join(",") + "\n"
    };
    head.collect::<Vec<_>>().join(",") + "\n" + &sweep.runs.iter().map(row).collect::<String>()
}

/// A test case for each point. The first one has the whole text.
pub fn tested(sweep: &Sweep) -> TestReport {
    let case = |(nth, point): (usize, &Point)| {
        let runs = sweep.runs_of(nth);
        let outcome = match runs.iter().find(|it| it.verdict == Verdict::Fail) {
            Some(_) => Outcome::Failed,
            None if (sweep.runs.len() as u64) < sweep.planned() => Outcome::Undecided,
            None if runs.iter().all(|it| it.verdict == Verdict::Pass) => Outcome::Passed,
            None => Outcome::Undecided,
        };
        let name = Some(label(sweep, point)).filter(|it| !it.is_empty()).unwrap_or("sweep".into());
        let details = if nth == 0 { text(sweep, "trial") } else { String::new() };
        TestCase { details, ..TestCase::of(name, outcome, likelihood(sweep, nth).unwrap_or_default()) }
    };
    TestReport::of(
        "trial sweep",
        &sweep.plan.scenario,
        sweep.plan.points.iter().enumerate().map(case).collect(),
    )
}
