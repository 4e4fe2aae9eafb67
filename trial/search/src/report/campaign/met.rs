//! What the programs have met in a campaign, and what they never have. It says what "no failures" is worth.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use super::ScenarioRuns;
use crate::{
    report::{
        failure::paragraph,
        words::{counted, grouped},
    },
    scenario::{Scenario, values::Span},
    search::explore::{Usage, met::Met, themes::THEMES},
};

/// What the programs of a scenario have met. Each count is of runs, and 0 means never.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Encounters {
    /// The themes of `explore` that apply, and the runs in which one of their faults has hit.
    pub themes: BTreeMap<String, u64>,
    /// The other themes, each with the reason.
    pub not_tried: BTreeMap<String, String>,
    /// By the name of the program.
    pub programs: BTreeMap<String, ProgramEncounters>,
}

/// What one program has met.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct ProgramEncounters {
    /// By API and error code.
    pub errors: BTreeMap<String, BTreeMap<String, u64>>,
    /// The timeouts that its requests state.
    pub timeouts_ms: BTreeMap<String, u64>,
    /// Its longest fault of the theme `outages`.
    pub outage_ms: u64,
    /// By the hash of a line's template, or of an assertion.
    pub output: BTreeMap<String, u64>,
}

/// So many templates of a program are kept.
const TEMPLATES: usize = 5_000;

fn add_counts(all: &mut BTreeMap<String, u64>, more: &BTreeMap<String, u64>) {
    more.iter().for_each(|(key, runs)| *all.entry(key.clone()).or_default() += runs);
}

impl Encounters {
    /// What a scenario with `explore` could meet.
    pub fn possible(scenario: &Scenario, usage: &Usage) -> Encounters {
        let mut all = Encounters::default();
        for theme in THEMES {
            match theme.targets(usage, scenario) {
                Ok(_) => all.themes.extend([(theme.name.name().into(), 0)]),
                Err(why) => all.not_tried.extend([(theme.name.name().into(), why.into())]),
            }
        }
        for program in &usage.programs {
            let timeouts = program.timeouts.iter().map(|(key, time)| (key.clone(), time.as_millis() as u64));
            all.programs.entry(program.name.clone()).or_default().timeouts_ms = timeouts.collect();
        }
        all
    }

    /// Those of one run.
    pub fn of(met: &Met) -> Encounters {
        let themes = met.themes.iter().map(|it| (it.name().into(), 1)).collect();
        let mut all = Encounters { themes, ..Encounters::default() };
        for (name, met) in &met.programs {
            let it = all.programs.entry(name.clone()).or_default();
            for pair in met.possible.union(&met.errors) {
                let of_api = it.errors.entry(pair.0.name().into()).or_default();
                of_api.insert(pair.1.to_string(), met.errors.contains(pair).into());
            }
            it.outage_ms = met.outage_ms;
            it.output = met.output.iter().map(|hash| (format!("{hash:08x}"), 1)).collect();
        }
        all
    }

    /// Adds those of other runs. Their order has no effect.
    pub fn add(&mut self, more: &Encounters) {
        add_counts(&mut self.themes, &more.themes);
        self.not_tried.extend(more.not_tried.clone());
        for (name, more) in &more.programs {
            let it = self.programs.entry(name.clone()).or_default();
            more.errors
                .iter()
                .for_each(|(api, more)| add_counts(it.errors.entry(api.clone()).or_default(), more));
            it.timeouts_ms.extend(more.timeouts_ms.clone());
            it.outage_ms = it.outage_ms.max(more.outage_ms);
            add_counts(&mut it.output, &more.output);
            while it.output.len() > TEMPLATES {
                it.output.pop_last();
            }
        }
    }

    /// The lines about what was met, or about the rest.
    fn lines(&self, is_met: bool) -> Vec<String> {
        let mut lines = Vec::new();
        let mut add = |label: &str, prefix: &str, parts: Vec<String>, between: &str| {
            if !parts.is_empty() {
                lines.extend(paragraph(label, &format!("{prefix}{}", parts.join(between)), 8));
            }
        };
        let themes = self.themes.iter().filter(|it| (*it.1 > 0) == is_met);
        let shown = |(name, runs): (&String, &u64)| {
            if is_met { format!("{name} ({})", grouped(*runs)) } else { name.clone() }
        };
        add("faults", "", themes.map(shown).collect(), ", ");
        for (name, it) in &self.programs {
            let prefix = if self.programs.len() > 1 { format!("{name}: ") } else { String::new() };
            let timeouts = it.timeouts_ms.iter().filter(|of| (*of.1 < it.outage_ms) == is_met);
            let timeouts = timeouts.map(|(key, time)| format!("{key} ({})", Span::millis(*time)));
            add("outages", &format!("{prefix}longer than "), timeouts.collect(), ", ");
            add("errors", &prefix, it.errors_text(is_met), if is_met { ", " } else { "; " });
            if is_met && !it.output.is_empty() {
                let (all, rare) =
                    (counted(it.output.len(), "kind"), it.output.values().filter(|it| **it == 1).count());
                add(
                    "output",
                    &prefix,
                    vec![format!("{all} of lines and assertions, {rare} of them in only one run")],
                    "",
                );
            }
        }
        let reasons: BTreeSet<&String> = self.not_tried.values().filter(|_| !is_met).collect();
        for (nth, why) in reasons.into_iter().enumerate() {
            let themes: Vec<&str> =
                self.not_tried.iter().filter(|it| it.1 == why).map(|it| it.0.as_str()).collect();
            add(if nth == 0 { "not tried" } else { "" }, "", vec![themes.join(", "), why.clone()], ": ");
        }
        lines
    }
}

impl ProgramEncounters {
    /// How many error codes each API has met, or the names of the first that it has not.
    fn errors_text(&self, is_met: bool) -> Vec<String> {
        let of_api = |(api, all): (&String, &BTreeMap<String, u64>)| {
            let names: Vec<&str> =
                all.iter().filter(|it| (*it.1 > 0) == is_met).map(|it| it.0.as_str()).collect();
            Some(match names.len() {
                0 => return None,
                count if is_met => format!("{api} {count} of {}", all.len()),
                1 | 2 => format!("{api}: {}", names.join(", ")),
                count => format!("{api}: {} and {} more", names[0], count - 1),
            })
        };
        self.errors.iter().filter_map(of_api).collect()
    }
}

/// The text for a scenario. Empty without `explore`.
pub fn text(ran: &ScenarioRuns) -> String {
    let is_explored = |it: &&Encounters| it.themes.len() + it.not_tried.len() >= THEMES.len();
    let Some(met) = ran.met.as_ref().filter(is_explored) else { return String::new() };
    let heads = [
        (true, format!("{} has met, in {}", ran.name, counted(ran.runs as usize, "run"))),
        (false, format!("{} has never met (all of it is in {})", ran.name, super::FILE)),
    ];
    let parts =
        heads.into_iter().map(|(is_met, head)| (head, met.lines(is_met))).filter(|it| !it.1.is_empty());
    parts.map(|(head, lines)| format!("{head}\n{}\n", lines.join("\n"))).collect()
}
