//! How a rule ends: held, violated, excused or not judged. Only a rule that has held counts as passed.

use serde::{Deserialize, Serialize};

use super::needs::{Gap, Need};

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
    pub fn new(reason: Reason, why: impl Into<String>) -> NotJudged {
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
