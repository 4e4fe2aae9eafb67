//! Which failure of a program does a repro of an earlier version stand for?
//!
//! Its name may fit many failures: `verify-fails-assertionerror`, or any name without an origin. So the repro is run, and
//! stands for the failure that it shows under that name.

use std::{path::Path, sync::OnceLock};

use trial_sim::{
    check::{Label, Violation},
    judge::failure::without_origin,
    run::{Engine, Options},
};

use super::occurs;
use crate::search::simulate;
use crate::{
    explain::{has_identity_hash, is_program_failure, name_of_violation},
    interrupt,
    report::{commands::program, files},
    scenario::{self, Scenario, file::Action},
    search::bucket::Signature,
    shown::ShowPath,
};

/// With at most this many seeds the repro is run.
const SEEDS: u64 = 20;

/// A repro whose failure may have another name now.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FormerRepro {
    text: String,
    /// Its cause, or `CHECK/HASH` if it names none.
    name: String,
    shown: OnceLock<Option<ShownFailure>>,
}

/// The failure that a repro shows.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ShownFailure {
    pub cause: String,
    pub signature: Signature,
    pub headline: String,
}

impl FormerRepro {
    /// `None` unless `name` is that of a program's failure, and may be from an earlier version.
    pub fn of(name: &str, text: &str) -> Option<FormerRepro> {
        let is_of_program = is_program_failure(name)
            || ["verify_passes/", "programs_do_not_fail/"].iter().any(|it| name.starts_with(it));
        (is_of_program && without_origin(name) == name).then(|| FormerRepro {
            text: text.into(),
            name: name.into(),
            shown: OnceLock::new(),
        })
    }

    /// Whether the repro in `file` shows this kind of failure. The first call runs it, and prints a note if its name is
    /// out of date.
    pub fn shows(&self, file: &Path, kind: &str) -> bool {
        if has_identity_hash(&self.name) && without_origin(kind) != self.name {
            return false;
        }
        let shown = self.shown.get_or_init(|| {
            let shown = self.run(file);
            match &shown {
                Some(it) if it.cause == self.name => {}
                Some(it) => eprintln!(
                    "note: {} has a name of an earlier version. It counts for the failure that it shows now: {}\n      \
                     `{} failures update` records that",
                    file.shown(),
                    it.headline,
                    program()
                ),
                None => eprintln!("note: {} does not show its failure now, so only its exact name counts", file.shown()),
            }
            shown
        });
        shown.as_ref().is_some_and(|it| it.cause == kind)
    }

    /// Runs the repro in `file`. `None` if it shows no failure that had its name.
    pub fn run(&self, file: &Path) -> Option<ShownFailure> {
        let mut repro = scenario::load(&self.text, &[]).ok()?;
        repro.anchor_folder(file);
        let is_edited = files::changed(&repro).iter().any(|it| Path::new(it).is_relative());
        let service = recorded_service(&repro);
        let is_of_service = |it: &&Violation| {
            let own = it.evidence.failure.as_ref().and_then(|failure| failure.service.as_ref());
            own.zip(service.as_ref()).is_none_or(|(own, recorded)| own == recorded)
        };
        (0..SEEDS).take_while(|_| !interrupt::interrupted()).find_map(|index| {
            let options = Options { engine: Engine::Direct, ..Options::default() };
            let run = simulate(&repro, occurs::seed_at(&repro, index).0, options);
            let signature = |it: &_| Signature::of_violation(it, &run.names);
            let has_name = |it: &_| {
                without_origin(&name_of_violation(it)) == self.name || signature(it).to_string() == self.name
            };
            let all = || run.violations.iter().filter(is_of_service);
            let found = all().find(|it| has_name(it));
            let found = found
                .or_else(|| all().find(|it| it.with_former_identity().as_ref().is_some_and(has_name)))?;
            // Suppose the bug was fixed, and another assertion fails with other seeds. The former name fits that one, too.
            let is_doubtful = index > 0
                && is_edited
                && [Label::RaisedAt, Label::Printed].iter().any(|it| found.said(*it).is_some());
            Some((!is_doubtful).then(|| ShownFailure {
                cause: name_of_violation(found),
                signature: signature(found),
                headline: found.headline.clone(),
            }))
        })?
    }
}

/// The service that failed when a repro was written. Its report pointed at that one, unless threads were stalled.
pub fn recorded_service(repro: &Scenario) -> Option<String> {
    let has_stalls = repro.faults.iter().any(|it| matches!(it.act, Action::Preempt(_)));
    let [instance, _] = repro.origin.as_ref()?.focus.as_ref().filter(|_| !has_stalls)?;
    service_of(repro, instance)
}

/// The name in the workload of a program's instance.
pub fn service_of(scenario: &Scenario, instance: &str) -> Option<String> {
    let client = scenario.all_clients().into_iter().find(|it| it.name == instance)?;
    Some(scenario.workload[client.actor].name().into())
}
