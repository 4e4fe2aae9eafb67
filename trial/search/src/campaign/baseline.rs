//! `--baseline`: each run is repeated on another build of Kafka, and only what differs counts.

use std::{collections::BTreeMap, sync::Arc};

use serde::{Deserialize, Serialize};
use trial_model::printable::printable;
use trial_sim::check::Finding;

use crate::{
    report::{
        campaign::{INCONCLUSIVE, OF_EXCUSE},
        words::counted,
    },
    scenario::values::Seed,
    search::fuzz::{FAILS, Failure, FinishedRun, Proposal},
};

/// Counts of an event differ if one is twice the other, and this much more.
const EVENT_MARGIN: u64 = 20;

/// The same run on another Kafka.
pub fn on(kafka: &str, proposal: &Proposal) -> Proposal {
    let mut other = proposal.clone();
    Arc::make_mut(&mut other.scenario).kafka.iter_mut().for_each(|it| it.version = kafka.into());
    other
}

#[derive(Clone, Default, Serialize, Deserialize)]
struct Counts {
    baseline: u64,
    build: u64,
    /// A seed with which only one of them has the finding.
    #[serde(skip_serializing_if = "Option::is_none")]
    seed: Option<Seed>,
}

/// The runs of two builds. `baseline.json` has it.
#[derive(Default, Serialize, Deserialize)]
pub struct Comparison {
    runs: u64,
    same_traces: u64,
    /// The failing runs that fail no other check than on the baseline.
    shared_failures: u64,
    /// The number of runs with each failed check, excuse and broken requirement.
    findings: BTreeMap<String, Counts>,
    events: BTreeMap<String, Counts>,
}

fn findings(run: &FinishedRun) -> Vec<String> {
    let first = run.failure.iter().map(|it| format!("{FAILS}{}", it.check()));
    let mut all: Vec<String> = first.chain(run.against.iter().map(|it| it.0.clone())).collect();
    all.sort();
    all.dedup();
    all
}

impl Comparison {
    /// Counts both runs of a seed, and removes from `run` what the baseline has, too.
    pub fn add(&mut self, run: &mut FinishedRun, baseline: &FinishedRun) {
        let (own, theirs) = (findings(run), findings(baseline));
        self.runs += 1;
        self.same_traces += u64::from(run.digest == baseline.digest && !run.digest.is_empty());
        for name in own.iter().chain(theirs.iter().filter(|it| !own.contains(it))) {
            let counts = self.findings.entry(name.clone()).or_default();
            counts.build += u64::from(own.contains(name));
            counts.baseline += u64::from(theirs.contains(name));
            if own.contains(name) != theirs.contains(name) {
                // Runs end in any order.
                counts.seed = Some(Seed(counts.seed.map_or(run.seed, |it| it.0.min(run.seed))));
            }
        }
        run.events
            .iter()
            .for_each(|(kind, count)| self.events.entry((*kind).to_owned()).or_default().build += count);
        baseline
            .events
            .iter()
            .for_each(|(kind, count)| self.events.entry((*kind).to_owned()).or_default().baseline += count);
        // A run that could not be played has compared nothing.
        let is_judged = matches!(&run.failure, Some(it @ Failure::Broken { .. }) if it.check() != Finding::ProgramCannotRun.check());
        if is_judged && own.iter().all(|it| !it.starts_with(FAILS) || theirs.contains(it)) {
            (run.failure, run.cause, run.later) = (None, None, None);
            self.shared_failures += 1;
        }
        run.against.retain(|it| it.0 == INCONCLUSIVE || !theirs.contains(&it.0));
    }

    /// Adds the counts of another shard.
    pub fn join(&mut self, other: Comparison) {
        self.runs = self.runs.saturating_add(other.runs);
        self.same_traces = self.same_traces.saturating_add(other.same_traces);
        self.shared_failures = self.shared_failures.saturating_add(other.shared_failures);
        for (own, theirs) in [(&mut self.findings, other.findings), (&mut self.events, other.events)] {
            for (name, it) in theirs {
                let counts = own.entry(name).or_default();
                counts.baseline = counts.baseline.saturating_add(it.baseline);
                counts.build = counts.build.saturating_add(it.build);
                counts.seed = counts.seed.into_iter().chain(it.seed).min_by_key(|seed| seed.0);
            }
        }
    }

    /// A table of what differs.
    pub fn text(&self, baseline: &str) -> String {
        let label = |name: &str| match (name.strip_prefix(FAILS), name.strip_prefix(OF_EXCUSE)) {
            (Some(check), _) => format!("runs that fail {check}"),
            (_, Some(excuse)) => format!("runs that need the excuse {excuse}"),
            _ if name == INCONCLUSIVE => "inconclusive runs".into(),
            _ => format!("runs that would break {name}"),
        };
        let is_far = |it: &Counts| it.build.max(it.baseline) >= 2 * it.build.min(it.baseline) + EVENT_MARGIN;
        let findings =
            self.findings.iter().filter(|it| it.1.seed.is_some()).map(|(name, it)| (label(name), it));
        let events =
            self.events.iter().filter(|it| is_far(it.1)).map(|(kind, it)| (format!("events {kind}"), it));
        let row = |(what, it): (String, &Counts)| {
            let seed = it.seed.map_or(String::new(), |seed| format!("  seed {seed}"));
            format!("  {what:<54}{:>9}{:>7}{seed}\n", it.baseline, it.build)
        };
        let rows: String = findings.chain(events).map(row).collect();
        let head = format!(
            "baseline {}: {}, {} with the same trace, {} failed on both",
            printable(baseline),
            counted(self.runs as usize, "seed"),
            self.same_traces,
            self.shared_failures
        );
        match rows.is_empty() {
            true => format!("{head}; the results do not differ\n"),
            false => format!("{head}\n{:>65}{:>7}\n{rows}\n", "baseline", "build"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::search::fuzz::{DrawOptions, draw};

    fn failing(checks: &[&str]) -> FinishedRun {
        let broken = |check| Failure::Broken {
            signature: format!("{check}/0000").parse().unwrap(),
            headline: String::new(),
        };
        FinishedRun {
            index: 0,
            seed: 7,
            by: "",
            scenario: draw(1, DrawOptions::default()).into(),
            steps: 0,
            simulated: Default::default(),
            took: Default::default(),
            cpu: Default::default(),
            hits: Vec::new(),
            start: None,
            digest: checks.concat(),
            events: BTreeMap::new(),
            coverage: None,
            met: None,
            not_held: Default::default(),
            against: checks.iter().map(|it| (format!("{FAILS}{it}"), String::new())).collect(),
            assertions: BTreeMap::new(),
            requests: Default::default(),
            failure: checks.first().map(broken),
            cause: None,
            later: None,
        }
    }

    #[test]
    fn a_timeout_of_both_still_fails() {
        let [mut run, baseline] =
            [(); 2].map(|()| FinishedRun { failure: Some(Failure::TooLong), ..failing(&[]) });
        Comparison::default().add(&mut run, &baseline);
        assert_eq!(run.failure, Some(Failure::TooLong));
    }

    #[test]
    fn a_failure_of_both_does_not_count_and_hides_no_other() {
        let compared = |own: &[&str]| {
            let (mut it, mut run) = (Comparison::default(), failing(own));
            it.add(&mut run, &failing(&["isr_is_full"]));
            let text = it.text("4.3.1");
            (run.failure.is_some(), text.contains("isr_is_full"), text.contains("no_duplicates"))
        };
        assert_eq!(compared(&["isr_is_full"]), (false, false, false));
        assert_eq!(compared(&["isr_is_full", "no_duplicates"]), (true, false, true));
        assert_eq!(compared(&[]), (false, true, false));
    }
}
