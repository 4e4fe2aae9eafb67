//! The facts of a run: all that is compared between the model and Kafka.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{Arc, Mutex, MutexGuard, PoisonError},
};

use trial_model::{event::Event, time::Instant};
use trial_sim::{
    Run,
    names::RunNames,
    trace::{Reader, Step},
    world_event::WorldEvent,
};

use super::staging::Start;

/// What each thing is in one run, by its name.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Facts {
    all: BTreeMap<String, String>,
    /// The facts that a run is looked at for: failures, excuses, and harm to records. Kafka must show them to agree.
    findings: BTreeSet<String>,
}

impl Facts {
    /// What a thing is. `None` if the run does not have it.
    pub fn get(&self, name: &str) -> Option<&str> {
        self.all.get(name).map(String::as_str)
    }

    /// The names of all things, the findings first.
    pub fn names(&self) -> impl Iterator<Item = &String> {
        self.findings.iter().chain(self.all.keys().filter(|it| !self.findings.contains(*it)))
    }

    /// The names of the findings.
    pub fn findings(&self) -> impl Iterator<Item = &String> {
        self.findings.iter()
    }

    pub(super) fn state(&mut self, name: &str, is: &str) {
        self.all.insert(name.into(), is.into());
    }

    pub(super) fn finding(&mut self, name: &str, is: &str) {
        self.findings.insert(name.into());
        self.state(name, is);
    }
}

/// What the events of a run have told so far.
#[derive(Clone, Default)]
pub struct Watched(Arc<Mutex<Heard>>);

#[derive(Default)]
struct Heard {
    start: Start,
    /// The result of each call of an operator, the last time that he made it.
    calls: BTreeMap<String, &'static str>,
    /// The errors with which acknowledgements have failed in share groups.
    refused: BTreeSet<&'static str>,
    /// The greatest count of deliveries that the application of a share group has seen.
    deliveries: BTreeMap<String, u16>,
}

impl Watched {
    /// Returns the reader for the run, too.
    pub fn new() -> (Watched, Box<dyn Reader>) {
        let watched = Watched::default();
        (watched.clone(), Box::new(watched))
    }

    fn heard(&self) -> MutexGuard<'_, Heard> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) fn start(&self) -> Start {
        self.heard().start.clone()
    }

    /// The facts of the run that was watched. It must have had the option `end_state`.
    pub fn facts(&self, run: &Run) -> Facts {
        let mut facts = Facts { all: run.end_state.clone(), findings: BTreeSet::new() };
        for (call, result) in &self.heard().calls {
            facts.state(&format!("the answer to `{call}`"), result);
        }
        for error in &self.heard().refused {
            facts.state(&format!("an acknowledgement that fails with {error}"), "is there");
        }
        for (group, most) in &self.heard().deliveries {
            facts.state(&format!("the greatest count of deliveries in {group}"), &most.to_string());
        }
        for it in run.clients.groups.iter().filter(|it| it.given_up > 0) {
            facts.finding(&format!("a record that {} gives up", it.group), "is there");
            facts.state(
                &format!("the number of records that {} gives up", it.group),
                &it.given_up.to_string(),
            );
        }
        for error in run.given_up.keys() {
            facts.state(&format!("a record that fails with {}", error.name()), "is there");
        }
        if run.clients.producers.iter().any(|it| it.unanswered > 0) {
            facts.state("a record without an answer", "is there");
        }
        if run.acknowledged() > 0 {
            facts.state("an acknowledged record", "is there");
        }
        run.lost.iter().for_each(|it| {
            facts.finding(&format!("the loss of acknowledged records in {}", it.partition), "happens")
        });
        for it in run.against.iter().filter(|it| !["no_loss", "no_excuse"].contains(&it.check)) {
            // Whether a wait passes a limit depends on chance, and does no harm to records.
            let add = if ["wait", "lag"].contains(&it.check) { Facts::state } else { Facts::finding };
            add(&mut facts, &format!("the requirement {}", it.check), "is broken");
        }
        run.excused
            .iter()
            .for_each(|it| facts.finding(&format!("the excuse {}", it.excuse.name), "is needed"));
        run.violations.iter().for_each(|it| facts.finding(&format!("the check {}", it.check), "fails"));
        facts
    }
}

impl Reader for Watched {
    fn step(&mut self, step: Step<'_>, names: &RunNames) {
        let mut heard = self.heard();
        for event in step.events {
            heard.start.hear(step.at, step.node, event);
            match event {
                Event::AdminDone { what, error } if names.node_name(step.node) != "setup" => {
                    heard.calls.insert(what.clone(), error.map_or("success", |it| it.name()));
                }
                Event::ShareAcknowledged { error: Some(error), .. } => {
                    heard.refused.insert(error.name());
                }
                Event::ShareProcessed { group, deliveries, .. } => {
                    let most = heard.deliveries.entry(group.to_string()).or_default();
                    *most = (*most).max(*deliveries);
                }
                _ => {}
            }
        }
    }

    fn world(&mut self, _: Instant, _: &WorldEvent, _: &RunNames) {}
}
