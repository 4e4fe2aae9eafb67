//! The result of a search as text and as JSON.

use serde_json::{Value, json};
use trial_model::printable::printable;
use trial_sim::{Scenario, acted::ActedSetting};

use super::{
    changes::in_cluster,
    cost::Weight,
    notes::notes,
    search::{Found, Tried},
};
use crate::report::{
    commands::set_option,
    waits,
    words::{counted, grouped, wrapped},
};
use trial_sim::judge::require::Required;

/// The width of the text.
const COLUMNS: usize = 100;
/// So many settings are listed.
const LISTED: usize = 6;

/// The text for people. `run` is the command that runs the scenario as it is.
pub fn text(found: &Found, scenario: &Scenario, run: &str) -> String {
    let Found { runs, broken, headline, .. } = found;
    let name = found.requirement.info().name;
    let others = runs - 1;
    let of = match others {
        0 => "the only run".into(),
        1 => format!("{broken} of 2 runs (this seed and another)"),
        _ => format!("{broken} of {runs} runs (this seed and {} others)", grouped(others as u64)),
    };
    let mut out = paragraph("", &format!("{name} is broken in {of}: {headline}"));
    if found.is_guessed {
        out += &paragraph("", "The scenario requires nothing. This is what its run shows.");
    }
    out.extend(found.wait.iter().map(waits::lines));
    out.push('\n');
    out += &table(found);
    out += &others_of(found);
    if let Some(best) = found.best() {
        let set: String = best.changes.iter().map(|change| format!(" {}", set_option(change))).collect();
        out += &format!("\n  try it    {run}{set}\n");
        let places: Vec<String> = best.changes.iter().map(|change| in_cluster(change, scenario)).collect();
        places.iter().enumerate().for_each(|(nth, place)| {
            out += &format!("  {:<10}{place}\n", if nth == 0 { "set it" } else { "" });
        });
        for acted in best.remedies.iter().filter_map(|it| it.acted()) {
            out += &paragraph("  because   ", &deed(acted));
        }
        let required = serde_json::to_string(&found.requirement).unwrap_or_default();
        let keep = match found.is_guessed {
            true => format!("put the setting into the scenario, and \"require\": [{required}]"),
            false => "put the setting into the scenario, and run that as a regression test".into(),
        };
        out += &format!("  keep it   {keep}\n");
    }
    let label = if found.best().is_some() { "  note      " } else { "  note            " };
    out.extend(notes(found, scenario).iter().map(|it| paragraph(label, it)));
    if found.is_cut_short {
        out += "\n  stopped early by a limit or ctrl-c: not all settings were tried in all runs\n";
    }
    out
}

/// `retention.ms=10000 deleted unread records`.
fn deed(it: &ActedSetting) -> String {
    let value = match it.value.as_str() {
        "" => String::new(),
        value if value.parse::<i64>() == Ok(i64::MAX) => ", which has no limit,".into(),
        value => format!("={value}"),
    };
    printable(&format!("{}{value} {}", it.key, it.what)).into_owned()
}

/// Text on as many lines as it needs, below a label.
fn paragraph(label: &str, text: &str) -> String {
    let indent = label.chars().count();
    let lines = wrapped(text, COLUMNS - indent, usize::MAX);
    let line =
        |(nth, line): (usize, &String)| format!("{:<indent$}{line}\n", if nth == 0 { label } else { "" });
    lines.iter().enumerate().map(line).collect()
}

/// The settings that are listed: the best ones, and behind them the best two that make records less safe.
fn listed(found: &Found) -> Vec<&Tried> {
    let (risks, others): (Vec<&Tried>, Vec<&Tried>) =
        found.tried.iter().partition(|it| it.weakens_durability());
    others.into_iter().take(LISTED).chain(risks.into_iter().take(2)).collect()
}

/// A line for each setting; a cure has its margin below it. The first line is the scenario as it is.
fn table(found: &Found) -> String {
    let tried = listed(found);
    if tried.is_empty() {
        return String::new();
    }
    let names = |it: &Tried| -> Vec<String> {
        let name =
            |(nth, it): (usize, &super::Proposal)| format!("{}{}", if nth > 0 { "+ " } else { "" }, it.name);
        it.remedies.iter().enumerate().map(name).collect()
    };
    let width =
        tried.iter().flat_map(|it| names(it)).map(|name| name.chars().count()).max().unwrap_or(0).max(8);
    let (gauge, before) = found.figure.as_ref().map(|(gauge, before)| (gauge, *before)).unzip();
    let figure = |it: Option<u64>| gauge.zip(it).map_or(String::new(), |(gauge, it)| gauge.text(it));
    let row = |name: &str, holds: &str, figure: &str, cost: &str| {
        let figure = if gauge.is_some() { format!("{figure:>7}  ") } else { String::new() };
        format!("  {name:<width$}  {holds:<8}  {figure}{cost}").trim_end().to_string() + "\n"
    };
    let mut out = row("setting", "holds in", gauge.map_or("", |it| it.name), "costs");
    out += &row("as it is", &format!("{} of {}", found.runs - found.broken, found.runs), &figure(before), "");
    let first_flawed = tried.iter().position(|it| !it.is_remedy());
    let first_risk = tried.iter().position(|it| it.weakens_durability());
    for (nth, it) in tried.into_iter().enumerate() {
        if Some(nth) == first_risk {
            out += "  not advised, because records are less safe:\n";
        } else if Some(nth) == first_flawed && !it.weakens_durability() {
            out += "  no cure:\n";
        }
        let costs = wrapped(&costs(it), COLUMNS.saturating_sub(width + 23).max(24), usize::MAX);
        let (names, holds, figure) = (names(it), format!("{} of {}", it.holds, it.runs), figure(it.figure));
        for nth in 0..names.len().max(costs.len()) {
            let [name, cost] = [&names, &costs].map(|texts| texts.get(nth).map_or("", String::as_str));
            out += &if nth == 0 { row(name, &holds, &figure, cost) } else { row(name, "", "", cost) };
        }
        out.extend(it.margin.iter().map(|it| format!("    {}\n", it.text())));
        out.extend(it.margin.iter().flat_map(|it| &it.magnitudes).map(|it| format!("    {}\n", it.text())));
        for id in it.margin.iter().flat_map(|it| &it.idle_faults) {
            out += &format!("    not tested against the fault `{}`, which hit nothing\n", printable(id));
        }
    }
    out
}

/// What a setting costs, in a few words. If it does not always help, also a seed that shows it.
fn costs(it: &Tried) -> String {
    let prices = it.remedies.iter().map(|it| it.price.to_string()).filter(|price| !price.is_empty());
    let broken = it.broken_with.filter(|_| it.holds > 0).map(|seed| format!("broken with seed {seed}"));
    let told = it.cost.told.iter().take(3).cloned();
    let hides = it.cost.weight == Weight::Idle && it.holds > 0;
    let flaws = [(it.is_luck, "holds by luck"), (hides, "hides the failure")];
    let flaws = flaws.into_iter().filter(|it| it.0).map(|it| it.1.to_string());
    let leaves = it.leaves.iter().filter(|_| it.holds > 0).map(|name| format!("{name} still fails"));
    let unjudged = (it.unjudged > 0).then(|| format!("not judged in {}", counted(it.unjudged, "run")));
    let doubts = it.in_doubt.iter().filter(|_| it.holds > 0).map(|name| format!("Kafka could break {name}"));
    let mut told: Vec<String> =
        flaws.chain(broken).chain(unjudged).chain(doubts).chain(leaves).chain(told).chain(prices).collect();
    told.dedup();
    if told.is_empty() { "nothing in these runs".into() } else { told.join(", ") }
}

/// What was tried and does not help, and what the scenario has already.
fn others_of(found: &Found) -> String {
    let mut out = String::new();
    let more = found.tried.len() - listed(found).len();
    if more > 0 {
        out += &format!("  … and {more} more\n");
    }
    if !found.tried.iter().any(Tried::is_remedy) {
        let name = found.requirement.info().name;
        let text = match (found.candidates, found.pairs) {
            (0, _) => "No change was tried.".to_string(),
            (all, 0) => format!("Tried {}, and found no cure for {name}.", counted(all, "change")),
            (all, chains) => format!(
                "Tried {}, {chains} of several settings, and found no cure for {name}.",
                counted(all, "change")
            ),
        };
        out += &paragraph("  ", &text);
        out.extend(found.acted.iter().take(3).map(|it| paragraph("  acted           ", &deed(it))));
    } else if found.tried.iter().filter(|it| it.is_remedy()).all(Tried::weakens_durability) {
        let name = found.requirement.info().name;
        let text = format!(
            "Only settings that make records less safe were found to keep {name} in every run. They are not recommended: first ask whether the limit is needed."
        );
        out += &paragraph("  ", &text);
    }
    for (label, names) in [
        ("held at first", found.unconfirmed.join(", ")),
        ("did not help", by_key(&found.useless)),
        ("set already", found.set_already.join(", ")),
    ] {
        if !names.is_empty() {
            out += &paragraph(&format!("  {label:<14}  "), &names);
        }
    }
    if out.is_empty() || found.tried.is_empty() { out } else { format!("\n{out}") }
}

/// A list of settings in which each key stands once: `linger.ms=50|0, acks=all`.
fn by_key(names: &[String]) -> String {
    let mut all: Vec<(&str, Vec<&str>, &str)> = Vec::new();
    for name in names {
        let (key, rest) = name.split_at(name.find('=').map_or(name.len(), |it| it + 1));
        let (value, role) = rest.split_at(rest.find(' ').unwrap_or(rest.len()));
        match all.iter_mut().find(|it| it.0 == key && it.2 == role) {
            Some(known) => known.1.push(value),
            None => all.push((key, vec![value], role)),
        }
    }
    all.iter()
        .map(|(key, values, role)| format!("{key}{}{role}", values.join("|")))
        .collect::<Vec<_>>()
        .join(", ")
}

/// The result for programs.
pub fn document(found: &Found, scenario: &Scenario) -> Value {
    let tried = |it: &Tried| {
        let margin = it.margin.as_ref().map(|it| {
            let magnitudes: Vec<Value> = it
                .magnitudes
                .iter()
                .map(|it| json!({ "of": it.of.name(), "holds_up_to": it.holds, "fails_at": it.fails }))
                .collect();
            json!({
                "text": it.text(),
                "of": if it.of_outages { "outages" } else { "runs" },
                "holds_up_to": it.nanos(it.holds),
                "fails_at": it.fails.map(|percent| it.nanos(percent)),
                "fails_if_later_by": it.fails_later.map(|by| crate::scenario::values::Span(by).nanos()),
                "magnitudes": magnitudes,
                "idle_faults": it.idle_faults,
            })
        });
        json!({
            "settings": it.remedies.iter().map(|it| &it.name).collect::<Vec<_>>(),
            "set": it.changes.iter().map(|it| json!({ "path": it.path, "value": it.value })).collect::<Vec<_>>(),
            "in_cluster": it.changes.iter().map(|it| in_cluster(it, scenario)).collect::<Vec<_>>(),
            "holds": it.holds,
            "not_judged": it.unjudged,
            "in_doubt": it.in_doubt,
            "runs": it.runs,
            "broken_with": it.broken_with,
            "figure": it.figure,
            "costs": it.cost.told,
            "prices": it.remedies.iter().map(|it| it.price).filter(|it| !it.is_empty()).collect::<Vec<_>>(),
            "remedy": it.is_remedy(),
            "margin": margin,
            "by_luck": it.is_luck,
            "breaks": it.breaks,
            "leaves": it.leaves,
            "weakens_durability": it.weakens_durability(),
        })
    };
    json!({
        "scenario": scenario.name,
        "requirement": found.requirement,
        "required": !found.is_guessed,
        "headline": found.headline,
        "figure": found.figure.as_ref().map(|(gauge, worst)| json!({ "name": gauge.name, "worst": worst })),
        "wait": found.wait,
        "broken": found.broken,
        "runs": found.runs,
        "tried": found.tried.iter().map(tried).collect::<Vec<_>>(),
        "without_effect": found.useless,
        "set_already": found.set_already,
        "recommended": found.best().map(tried),
        "notes": notes(found, scenario),
        "unconfirmed": found.unconfirmed,
        "acted": found.acted,
        "candidates": found.candidates,
        "pairs": found.pairs,
        "cut_short": found.is_cut_short,
    })
}
