//! `trial diff`: compares two runs.

use std::path::Path;

use clap::Args;
use serde_json::json;
use trial_model::event::EventKind;
use trial_sim::Scenario;

use super::{
    Common, Exit, Format, Output,
    reports::{self, Findings},
    run_options::RunOptions,
    subject,
};
use crate::{
    explain::diff::{self, Difference, Moment, Side, compare},
    report::{
        failure::COLUMNS,
        test_report::{TestCase, TestReport},
    },
    scenario::values::Seed,
};

/// Compare two runs: the first event that differs, the state of the nodes at a given time, and what the clients got.
///
/// If one run has ZooKeeper and the other KRaft, shows how each replaces a leader, unless --only or --at is given.
#[derive(Args)]
pub struct Diff {
    /// First run: a run directory, a repro, or a scenario, optionally as FILE@SEED or FILE@SEED+BUG.
    a: String,
    /// Second run, in the same form. --set, --properties, --on and --plant change only this one.
    b: String,
    /// Compare the states at this moment: a time such as 3.066s or an event such as #21338. Default: where the
    /// failing run went wrong, else the first difference.
    #[arg(long, value_name = "T|#E")]
    at: Option<Moment>,
    /// Of the events that only one run has, print only those of this kind.
    #[arg(long, value_name = "KIND", value_parser = kind)]
    only: Option<EventKind>,
    /// Print at most this many of them.
    #[arg(long, value_name = "N", default_value_t = 12)]
    most: usize,
    #[command(flatten)]
    options: RunOptions,
}

fn kind(text: &str) -> Result<EventKind, String> {
    EventKind::from_name(text).ok_or_else(|| {
        let near = super::names::nearest(text, EventKind::ALL.iter().map(|kind| kind.name()));
        let near = near.map_or(String::new(), |near| near + " ");
        format!("there is no event `{text}`; {near}`trial list events` prints all")
    })
}

pub fn main(it: &Diff, common: &Common, output: &mut Output) -> Exit {
    match carry_out(it, common, output) {
        Ok(exit) | Err(exit) => exit,
    }
}

fn carry_out(it: &Diff, common: &Common, output: &mut Output) -> Result<Exit, Exit> {
    let (one, seed_a) = read(it, &it.a, false, common, output)?;
    let (other, seed_b) = read(it, &it.b, true, common, output)?;
    let side = |scenario: &Scenario, Seed(seed)| Side::of(&crate::search::planned(scenario, seed), seed);
    let (a, b) = (side(&one, seed_a), side(&other, seed_b));
    if let Some(Moment::Event(number)) = it.at {
        let most = a.record.entries.len().max(b.record.entries.len());
        if number >= most {
            let why = format!("--at: there is no event #{number}; the longer run has {most} events");
            return Err(output.fail(Exit::Usage, &why));
        }
    }
    let difference = compare(&a, &b, it.at, it.only);
    let inputs = difference.parting.as_ref().map(|_| input_differences(&one, &other, seed_a, seed_b));
    let mut document = as_json(&a, &b, &difference);
    let ways = [&one, &other].map(|it| it.topology.coordination);
    let heads = [format!("A: {}", ways[0]), format!("B: {}", ways[1])];
    let failovers = (ways[0] != ways[1]).then(|| diff::failovers([&a, &b], heads)).flatten();
    if let Some(sheet) = &failovers {
        let step =
            |(step, values): &(String, Vec<_>)| json!({ "step": step, "a": values[0], "b": values[1] });
        document["failover"] = sheet.rows.iter().map(step).collect();
    }
    let text = inputs.unwrap_or_default()
        + &match failovers.filter(|_| it.only.is_none() && it.at.is_none()) {
            Some(sheet) => format!("a leader is replaced\n{}{}", sheet.text(COLUMNS), diff::verdicts(&a, &b)),
            None => diff::show(&a, &b, &difference, it.most),
        };
    match common.format {
        Format::Human => output.say(&text),
        format => output.document(format, &document),
    }
    let case = TestCase { details: text, ..TestCase::passed("diff") };
    let tests = TestReport::of("trial diff", &one.name, vec![case]);
    Ok(Exit::Ok.or(reports::write(common, &Findings { tests, document }, output)))
}

fn read(
    it: &Diff,
    name: &str,
    is_last: bool,
    common: &Common,
    output: &mut Output,
) -> Result<(Scenario, Seed), Exit> {
    let (what, options) = it.options.of_side(Some(Path::new(name)), is_last, output)?;
    let subject = subject::find(what.as_deref(), common, output)?;
    let seeded = subject.seeded(&options, output)?;
    Ok((seeded.scenario, seeded.seed))
}

/// The differences between the two seeds and scenarios, one per line.
fn input_differences(one: &Scenario, other: &Scenario, seed_a: Seed, seed_b: Seed) -> String {
    let mut lines = Vec::new();
    if seed_a != seed_b {
        lines.push(format!("seed: {seed_a} and {seed_b}"));
    }
    let shown = |value: &Option<serde_json::Value>| match value {
        None => "nothing".to_string(),
        Some(value) => crate::report::words::shortened(&value.to_string(), 36),
    };
    lines.extend(diff::settings_apart(one, other).iter().map(|it| {
        let [a, b] = &it.values;
        format!("{}: {} and {}", it.path, shown(a), shown(b))
    }));
    let more = lines.len().saturating_sub(5);
    lines.truncate(5);
    let mut out = String::new();
    for line in lines {
        out.push_str(&crate::report::words::shortened(&format!("input  {line}"), 100));
        out.push('\n');
    }
    if more > 0 {
        out.push_str(&format!("input  … and {more} more\n"));
    }
    out
}

fn as_json(a: &Side, b: &Side, difference: &Difference) -> serde_json::Value {
    let side = |side: &Side| {
        json!({
            "trace": side.digest,
            "events": side.record.entries.len(),
            "clients": side.clients,
            "violates": side.violation.as_ref().map(|violation| violation.check),
            "at": side.violation.as_ref().map(|violation| violation.at.0),
        })
    };
    let parting = difference.parting.as_ref().map(|parting| {
        json!({ "same": parting.same, "until": parting.until.0, "a": parting.sides[0], "b": parting.sides[1] })
    });
    let state: Vec<_> = difference
        .state
        .iter()
        .map(|(node, what, [one, other])| json!({ "node": node, "what": what, "a": one, "b": other }))
        .collect();
    let only: Vec<_> = difference
        .only
        .iter()
        .map(|only| (["a", "b"][only.side], only))
        .map(|(side, only)| json!({ "side": side, "at": only.at.0, "event": only.entry, "text": only.text }))
        .collect();
    json!({ "a": side(a), "b": side(b), "parts": parting, "state": state, "only": only })
}
