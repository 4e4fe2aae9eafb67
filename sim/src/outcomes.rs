//! The outcome of each rule in a run.

use std::collections::BTreeMap;

use crate::{
    Run,
    check::{self, Need, NotJudged, Reason, RuleOutcome},
    words::moment,
};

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
