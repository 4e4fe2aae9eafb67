//! How a rule ends: held, violated, excused or not judged. Only a rule that has held counts as passed.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::needs::{Gap, Need};
use crate::{check, run::Run, words::moment};

/// The result of a check or a requirement in one run.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum RuleOutcome {
    /// It had all the evidence that it needs, and has found nothing.
    Held,
    /// It has found a violation.
    Violated,
    /// An excuse covers each of its violations.
    Excused,
    /// It has found no violation, and could have missed one.
    NotJudged(NotJudged),
}

/// Why a rule is not judged.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct NotJudged {
    /// The kind of reason.
    pub reason: Reason,
    /// The reason in words.
    pub why: String,
}

/// The kinds of reasons for which a rule is not judged.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Reason {
    /// The run lacks evidence that the rule needs.
    Lacks(Need),
    /// The evidence fits both a correct and a wrong system.
    Undecided,
    /// The rule has held in the model, and a known difference could break it on Kafka.
    KnownDifference,
    /// An excuse covers all that the rule finds from some time on.
    LastingExcuse,
    /// What the rule has found follows from a failure that another rule reports.
    AfterFailure,
}

impl NotJudged {
    pub(crate) fn new(reason: Reason, why: impl Into<String>) -> NotJudged {
        NotJudged { reason, why: why.into() }
    }

    /// The first kind of evidence that the rule needs and that one of the gaps lacks.
    pub(crate) fn by_gaps<'a>(rule: &str, gaps: impl IntoIterator<Item = &'a Gap>) -> Option<NotJudged> {
        let gap = gaps.into_iter().filter(|gap| gap.blinds(rule)).min_by_key(|gap| gap.need)?;
        Some(NotJudged::new(Reason::Lacks(gap.need), &gap.why))
    }

    /// `lag is not judged, because …`. `rules` are names, or a count of checks.
    pub fn sentence(&self, rules: &str, are_several: bool) -> String {
        let (why, verb) = (&self.why, if are_several { "are" } else { "is" });
        match self.reason {
            Reason::Undecided => format!("{rules} {verb} undecided: {why}"),
            Reason::KnownDifference => why.clone(),
            _ => format!("{rules} {verb} not judged, because {why}"),
        }
    }

    /// Whether bytes of a program could not be decoded.
    pub fn is_of_unreadable_bytes(&self) -> bool {
        matches!(self.reason, Reason::Lacks(need) if need.is_decoded())
    }
}

impl Run {
    /// The outcome of each rule that the scenario asks for. Empty if the run had no judge.
    pub fn outcomes(&self) -> BTreeMap<&'static str, RuleOutcome> {
        let rules = self.rules.iter().copied().chain(self.violations.iter().map(|it| it.check));
        rules.map(|rule| (rule, self.outcome(rule))).collect()
    }

    fn outcome(&self, rule: &str) -> RuleOutcome {
        let excuses = || self.excused.iter().filter(|it| it.first.check == rule);
        if self.violations.iter().any(|it| it.check == rule) {
            RuleOutcome::Violated
        } else if let Some(it) = excuses().find(|it| it.excuse.lasts) {
            let why = format!("the excuse {} lasts from {} on", it.excuse.name, moment(it.first.at.0));
            RuleOutcome::NotJudged(NotJudged::new(Reason::LastingExcuse, why))
        } else if excuses().next().is_some() {
            RuleOutcome::Excused
        } else if self.after_loss.contains(&rule) {
            RuleOutcome::NotJudged(NotJudged::new(
                Reason::AfterFailure,
                "its violation follows from the reported loss",
            ))
        } else {
            self.not_judged.get(rule).cloned().map_or(RuleOutcome::Held, RuleOutcome::NotJudged)
        }
    }

    /// The first requirement or check of programs that is not judged for a reason that `counts`, in a sentence. These rules
    /// are the user's own questions, so the run cannot pass without them.
    pub fn open_question(&self, counts: impl Fn(&NotJudged) -> bool) -> Option<String> {
        let mut own = self.rules.iter().filter(|rule| check::info(rule).is_some_and(|it| it.is_of_user()));
        own.find_map(|rule| match self.outcome(rule) {
            RuleOutcome::NotJudged(it) if it.reason == Reason::Lacks(Need::NewInput) => None,
            RuleOutcome::NotJudged(it) if counts(&it) => Some(it.sentence(rule, false)),
            _ => None,
        })
    }
}
