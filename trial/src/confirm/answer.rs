//! Compares the runs on Kafka with those of the model, and gives one of three answers.

use std::collections::BTreeSet;

use serde::Serialize;
use trial_sim::Run;

use super::{Facts, Staged};
use crate::report::words::wrapped;

/// So many differences are told.
const TOLD: usize = 6;

/// What Kafka says to a run of the model.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Answer {
    /// It shows all that the run has found, and nothing that the model never does.
    Agrees,
    /// It does something that the model does with no seed.
    Parts,
    /// The run did not come about. This says nothing about the model.
    NotStaged,
}

/// A thing in which the two differ. `None` means that a run does not have it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Difference {
    /// Its name.
    pub what: String,
    /// What it is in the model.
    pub model: Option<String>,
    /// What it is on Kafka.
    pub kafka: Option<String>,
}

/// One run on Kafka.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Played {
    /// What this run says.
    pub answer: Answer,
    /// Why it is not staged.
    pub because: Option<String>,
    /// Where it parts from the model.
    pub differences: Vec<Difference>,
    /// The failures, excuses and losses that it has found.
    pub findings: Vec<String>,
    /// Its run directory.
    pub run: Option<String>,
}

/// The result of `trial confirm`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Confirmation {
    /// The name of the scenario.
    pub scenario: String,
    /// The version of Kafka.
    pub kafka: String,
    /// The answer of all runs together.
    pub answer: Answer,
    /// Why it is not staged.
    pub because: Option<String>,
    /// The failures, excuses and losses of the model's run.
    pub findings: Vec<String>,
    /// Those that only checks find which cannot judge Kafka.
    pub not_judged: Vec<String>,
    /// What the scenario for Kafka leaves out.
    pub left_out: Vec<String>,
    /// The runs on Kafka.
    pub runs: Vec<Played>,
}

fn told(facts: &Facts) -> Vec<String> {
    facts.findings().map(|name| format!("{name} {}", facts.get(name).unwrap_or_default())).collect()
}

impl Staged {
    /// What one run on Kafka says.
    pub fn compare(&mut self, run: &Run, facts: &Facts) -> Played {
        let has_hit = |id: &String| run.faults.iter().any(|it| it.id == *id && it.hit);
        let missing = self.steps.iter().find(|(id, _)| !has_hit(id)).map(|(id, trigger)| {
            let what = if run.faults.iter().any(|it| it.id == *id) { "hit nothing" } else { "never came" };
            format!("the fault `{id}` ({trigger}) {what}")
        });
        let trouble =
            run.violations.iter().find(|it| it.check == "programs_can_run").map(|it| it.headline.clone());
        let missing = trouble.or(missing);
        loop {
            let played = self.compare_facts(facts, missing.clone());
            // Another seed of the model may explain a difference, or show how rare a finding is.
            match (played.answer != Answer::Agrees && missing.is_none()).then(|| self.more.next()).flatten() {
                Some(other) => self.others.push(other),
                None => return played,
            }
        }
    }

    fn compare_facts(&self, facts: &Facts, missing_step: Option<String>) -> Played {
        let all = || self.others.iter().chain([&self.facts]);
        let mut seen = BTreeSet::new();
        let names = self
            .facts
            .findings()
            .chain(facts.names())
            .chain(self.facts.names())
            .filter(|it| seen.insert(*it));
        let differences =
            names.filter(|name| all().all(|model| model.get(name) != facts.get(name))).map(|name| {
                let [model, kafka] = [&self.facts, facts].map(|it| it.get(name).map(String::from));
                Difference { what: name.clone(), model, kafka }
            });
        let differences: Vec<Difference> = differences.filter(|_| missing_step.is_none()).collect();
        let by_chance = self.facts.findings().find(|name| facts.get(name).is_none()).map(|name| {
            let seeds = all().filter(|it| it.get(name).is_some()).count();
            format!("{name} did not come about; the model has it with {seeds} of {} seeds", all().count())
        });
        let unseen = self.unjudged.iter().find(|it| it.starts_with("the check "));
        let unseen = unseen.map(|it| format!("{it} fails in the model, and must look into a server"));
        let because = missing_step.or(by_chance).or(unseen).filter(|_| differences.is_empty());
        let answer = match because {
            _ if !differences.is_empty() => Answer::Parts,
            Some(_) => Answer::NotStaged,
            None => Answer::Agrees,
        };
        Played { answer, because, differences, findings: told(facts), run: None }
    }

    /// The answer of all runs. One run that agrees shows that Kafka can do what the model did. One that parts outweighs
    /// those that were not staged.
    pub fn confirmation(&self, scenario: &str, kafka: &str, runs: Vec<Played>) -> Confirmation {
        let best = runs.iter().min_by_key(|it| it.answer);
        Confirmation {
            scenario: scenario.into(),
            kafka: kafka.into(),
            answer: best.map_or(Answer::NotStaged, |it| it.answer),
            because: best.map_or(self.scenario.as_ref().err().cloned(), |it| it.because.clone()),
            findings: told(&self.facts),
            not_judged: self.unjudged.clone(),
            left_out: self.left_out.clone(),
            runs,
        }
    }
}

impl Difference {
    fn lines(&self) -> String {
        let is = |it: &Option<String>| it.clone().unwrap_or("no".into());
        format!("  {}\n      model   {}\n      Kafka   {}\n", self.what, is(&self.model), is(&self.kafka))
    }
}

impl Played {
    /// A line about the `nth` run.
    pub fn line(&self, nth: u32) -> String {
        let says = match (self.answer, self.differences.first()) {
            (Answer::Parts, Some(first)) => format!("differs in {}", first.what),
            (Answer::Agrees, _) => "agrees".into(),
            _ => format!("not reproduced: {}", self.because.as_deref().unwrap_or_default()),
        };
        format!(
            "  seed {nth}   {says}\n{}",
            self.run.iter().map(|it| format!("           {it}\n")).collect::<String>()
        )
    }
}

impl Confirmation {
    /// The answer, for people.
    pub fn text(&self) -> String {
        let note = |text: String| {
            wrapped(&text, 96, usize::MAX).iter().map(|it| format!("  {it}\n")).collect::<String>()
        };
        let mut text = match self.answer {
            Answer::Agrees => {
                let agree = self.runs.iter().filter(|it| it.answer == Answer::Agrees).count();
                let alike = "leaders, ISR and ELR, owners, committed offsets, open transactions and records are as in the model";
                let found = self.findings.iter().map(|it| note(format!("on both, {it}")));
                format!(
                    "Kafka does this too ({agree} of {})\n{}{}",
                    self.runs.len(),
                    found.collect::<String>(),
                    note(alike.into())
                )
            }
            Answer::Parts => {
                let all = self
                    .runs
                    .iter()
                    .find(|it| it.answer == Answer::Parts)
                    .map_or(&[][..], |it| &it.differences);
                let more = all
                    .len()
                    .checked_sub(TOLD + 1)
                    .map(|rest| format!("  … and {} more: --format json has all\n", rest + 1));
                format!(
                    "Kafka differs:\n{}",
                    all.iter().take(TOLD).map(Difference::lines).chain(more).collect::<String>()
                )
            }
            Answer::NotStaged => format!("not reproduced: {}\n", self.because.as_deref().unwrap_or_default()),
        };
        if !self.runs.is_empty() {
            text.extend(self.not_judged.iter().map(|it| note(format!("not judged on Kafka: {it}"))));
        }
        text
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn facts(leader: &str, loses: bool) -> Facts {
        let mut facts = Facts::default();
        facts.state("the leader", leader);
        loses.then(|| facts.finding("the loss", "happens"));
        facts
    }

    fn staged(facts: Facts, others: Vec<Facts>) -> Staged {
        let (left_out, steps, unjudged) = Default::default();
        Staged {
            scenario: Err(String::new()),
            left_out,
            facts,
            others,
            more: Box::new(std::iter::empty()),
            steps,
            unjudged,
        }
    }

    #[test]
    fn what_the_model_does_with_another_seed_is_no_difference() {
        let it = staged(facts("broker-1", false), vec![facts("broker-2", false)]);
        assert_eq!(it.compare_facts(&facts("broker-2", false), None).answer, Answer::Agrees);
        let other = it.compare_facts(&facts("none", false), None);
        assert_eq!(
            other.differences[0].lines(),
            "  the leader\n      model   broker-1\n      Kafka   none\n"
        );
        assert_eq!(it.compare_facts(&facts("broker-1", true), None).answer, Answer::Parts);
    }

    #[test]
    fn a_finding_that_kafka_lacks_is_never_an_agreement() {
        let without = facts("broker-1", false);
        let always = staged(facts("broker-1", true), vec![facts("broker-1", true)]);
        assert_eq!(always.compare_facts(&without, None).answer, Answer::Parts);
        let by_chance = staged(facts("broker-1", true), vec![without.clone()]).compare_facts(&without, None);
        assert_eq!(
            by_chance.because.as_deref(),
            Some("the loss did not come about; the model has it with 1 of 2 seeds")
        );
    }

    #[test]
    fn a_run_without_one_of_the_faults_neither_agrees_nor_parts() {
        let it = staged(facts("broker-1", false), Vec::new());
        for leader in ["broker-1", "none"] {
            assert_eq!(
                it.compare_facts(&facts(leader, false), Some("never came".into())).answer,
                Answer::NotStaged
            );
        }
    }
}
