//! What a run has excused, and what it has not judged.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use trial_sim::{
    check::{Need, NotJudged, Reason, RuleOutcome},
    judge::excuse::{EXCUSES, Excused},
};

use super::{
    Summary, Verdict,
    summary::Broken,
    words::{counted, grouped, seconds},
};

/// What has become of a check that did not hold, and did not fail.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Leniency {
    /// The excuse covers these violations and no others.
    Excused,
    /// The excuse lasts. From the first violation on, it covers all of this partition, group or client.
    NotJudged,
}

impl Leniency {
    /// The word that reports use.
    pub const fn name(self) -> &'static str {
        match self {
            Leniency::Excused => "excused",
            Leniency::NotJudged => "not judged",
        }
    }
}

/// The violations of one check that one excuse has covered.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ExcusedCheck {
    /// The name of the excuse.
    pub excuse: String,
    /// How far it reaches.
    pub outcome: Leniency,
    /// How many violations there were.
    pub times: u64,
    /// The first one.
    #[serde(flatten)]
    pub first: Broken,
}

impl From<&Excused> for ExcusedCheck {
    fn from(it: &Excused) -> ExcusedCheck {
        let outcome = if it.excuse.lasts { Leniency::NotJudged } else { Leniency::Excused };
        ExcusedCheck {
            excuse: it.excuse.name.into(),
            outcome,
            times: it.times,
            first: Broken::from(&it.first),
        }
    }
}

impl ExcusedCheck {
    /// `not judged from 20.0 s on, by lost_markers: a transaction in orders-0 does not end`.
    pub fn sentence(&self) -> String {
        let times = if self.times > 1 { format!(" ({} times)", grouped(self.times)) } else { String::new() };
        format!("{}: {}{times}", self.opening(), self.first.headline)
    }

    fn opening(&self) -> String {
        let at = seconds(self.first.at, 1);
        match self.outcome {
            Leniency::Excused => format!("violation expected in Kafka ({})", self.excuse),
            Leniency::NotJudged => format!("not judged from {at} s on, by {}", self.excuse),
        }
    }
}

/// A report names so many rules that are not judged for one reason, and counts them if there are more.
const NAMED: usize = 3;

impl Summary {
    /// Every check and requirement with its outcome. The active ones come first.
    pub fn rules(&self) -> Vec<(&str, RuleOutcome)> {
        let mut names: Vec<&str> = self.checks.iter().map(String::as_str).collect();
        for name in self.broken().into_iter().chain(self.not_judged.iter().map(String::as_str)) {
            if !names.contains(&name) {
                names.push(name);
            }
        }
        let outcome =
            |name: &str| self.outcomes.get(name).cloned().unwrap_or_else(|| self.implied_outcome(name));
        names.into_iter().map(|name| (name, outcome(name))).collect()
    }

    /// The outcome of a check in a stored summary without `outcomes`.
    fn implied_outcome(&self, check: &str) -> RuleOutcome {
        let not_judged = |reason, why: &str| RuleOutcome::NotJudged(NotJudged { reason, why: why.into() });
        let is_in = |names: &[String]| names.iter().any(|name| name == check);
        match self.excused_checks().get(check) {
            _ if self.broken().contains(&check) => RuleOutcome::Violated,
            Some(it) if it.outcome == Leniency::Excused => RuleOutcome::Excused,
            Some(it) => not_judged(Reason::LastingExcuse, &format!("the excuse {} lasts", it.excuse)),
            None if is_in(&self.after_loss) => {
                not_judged(Reason::AfterFailure, "its violation follows from the reported loss")
            }
            None if is_in(&self.not_judged) => {
                not_judged(Reason::Lacks(Need::Memory), "Apache Kafka's servers show too little")
            }
            None => RuleOutcome::Held,
        }
    }

    /// A sentence for each reason for which rules are not judged, unless another line of the report tells it.
    pub(crate) fn not_judged_lines(&self) -> Vec<String> {
        let is_told = |why: &str| self.because.iter().chain(&self.of_programs).any(|line| line.contains(why));
        let mut all: Vec<(NotJudged, Vec<&str>)> = Vec::new();
        for (rule, outcome) in self.rules() {
            let RuleOutcome::NotJudged(it) = outcome else { continue };
            let is_news = match it.reason {
                Reason::Lacks(Need::WholeRun) | Reason::LastingExcuse | Reason::AfterFailure => false,
                // In a failed run, only rules that were off matter: they might have shown the cause.
                Reason::Lacks(need) => self.verdict != Verdict::Fail || need.prevents_false_violations(),
                Reason::KnownDifference => self.verdict == Verdict::Inconclusive,
                Reason::Undecided => true,
            };
            match all.iter_mut().find(|(known, _)| known.why == it.why) {
                Some((_, rules)) => rules.push(rule),
                None if is_news && !is_told(&it.why) => all.push((it, vec![rule])),
                None => {}
            }
        }
        let line = |(it, rules): &(NotJudged, Vec<&str>)| {
            let named = if rules.len() > NAMED { counted(rules.len(), "check") } else { rules.join(", ") };
            it.sentence(&named, rules.len() > 1)
        };
        all.iter().map(line).collect()
    }

    /// The checks that have needed an excuse and were not violated otherwise, each with its widest excuse.
    pub fn excused_checks(&self) -> BTreeMap<&str, &ExcusedCheck> {
        let (broken, mut checks) = (self.broken(), BTreeMap::<&str, &ExcusedCheck>::new());
        for it in self.excused.iter().filter(|it| !broken.contains(&it.first.check.as_str())) {
            let known = checks.entry(&it.first.check).or_insert(it);
            *known = if it.outcome > known.outcome { it } else { known };
        }
        checks
    }

    /// The result of all checks and goals: `135 checks passed, 4 violated as expected, 2 excused`.
    pub fn check_counts(&self) -> String {
        let mut text = format!("{} passed", counted(self.kept().0, "check"));
        let violated = self.broken().len();
        if violated > 0 {
            let how = if self.verdict == Verdict::Pass { " as expected" } else { "" };
            text += &format!(", {violated} violated{how}");
        }
        let missed = self.goals.iter().filter(|goal| goal.seen < goal.at_least).count();
        if missed > 0 {
            text += &format!(", {} not reached", counted(missed, "goal"));
        }
        text + &self.leniencies()
    }

    /// What follows the number of checks that held: `, 2 excused, 1 not judged`.
    pub(crate) fn leniencies(&self) -> String {
        let rules = self.rules();
        let excused = rules.iter().filter(|(_, outcome)| *outcome == RuleOutcome::Excused).count();
        let not_judged =
            rules.iter().filter(|(_, outcome)| matches!(outcome, RuleOutcome::NotJudged(_))).count();
        let told =
            [(Leniency::Excused, excused), (Leniency::NotJudged, not_judged)].map(|(outcome, count)| {
                if count == 0 { String::new() } else { format!(", {count} {}", outcome.name()) }
            });
        told.concat()
    }

    /// A line for each excuse, and each time from which it lasts, with its checks:
    /// `violation expected in Kafka (unclean_elections): no_duplicates (seen on Kafka 4.3.1)`.
    pub(crate) fn excuse_lines(&self) -> Vec<String> {
        let mut all: Vec<(&ExcusedCheck, Vec<&str>)> = Vec::new();
        for it in &self.excused {
            match all.iter_mut().find(|(first, _)| first.opening() == it.opening()) {
                Some((_, checks)) => checks.push(&it.first.check),
                None => all.push((it, vec![&it.first.check])),
            }
        }
        let rank = |of: &ExcusedCheck| self.excused.iter().position(|it| it.excuse == of.excuse);
        all.sort_by_key(|(first, _)| (rank(first), first.first.at));
        let line = |(first, checks): &(&ExcusedCheck, Vec<&str>)| {
            let known = EXCUSES.iter().find(|it| it.name == first.excuse);
            let on_kafka = known.map(|it| format!(" ({})", it.on_kafka)).unwrap_or_default();
            format!("{}: {}{on_kafka}", first.opening(), checks.join(", "))
        };
        all.iter().map(line).collect()
    }
}
