//! What a user's system needs, whatever Kafka promises. Each file has one requirement, and this file lists them all.
//!
//! A scenario names its requirements in `require`. A broken one is reported as a violation, like that of a check. The
//! judge looks at the others, too, with limits that suit most systems. What it finds there fails no run, but the report
//! tells it.
//!
//! To add a requirement, write its file in this folder, declare it, and add a row to the list below for its variant of [`Requirement`].
//!
//! Its witness in `scenarios/gate/` shows that it can fail.

mod across;
mod availability;
mod controller_gap;
mod lag;
mod limited;
pub(super) mod no_excuse;
pub(super) mod no_client_findings;
pub(super) mod no_crash_loop;
mod no_failed_steps;
mod no_gaps;
mod no_kafka_bugs;
mod no_loss;
mod no_refusals;
mod no_rewinds;
mod no_duplicate_processing;
mod time_to_recover;
mod produce_latency;

use std::time::Duration;

use trial_model::event::EventNames;
use trial_scenario::values::Span;
use trial_trace::world_event::Phase;

pub(crate) use self::{
    across::across_clusters,
    lag::exceeded_by,
    limited::{Delay, LimitedLatencies},
    no_failed_steps::FailedCall,
};
use crate::{
    client::{self, ClientFinding, commits::Commits},
    excuse::Excused,
    findings::{Finding, declare},
    found::{Label, Violation},
    ledger::Ledger,
    scene::{Check, CheckInfo, Declared, Scene},
    totals::{Accounts, ClientTotals, Examples},
    undecided::undecided,
};
pub use trial_scenario::require::Requirement;

/// What a requirement can see: the whole run, and what its clients got.
#[derive(Clone, Copy)]
pub struct Outcome<'a> {
    /// The end of the run.
    pub scene: Scene<'a>,
    /// What the clients got.
    pub clients: &'a ClientTotals,
    /// For each group of the totals, the first record of each kind.
    pub(crate) examples: &'a [Examples],
    /// What the totals are made of.
    pub accounts: &'a Accounts,
    /// The state of every record.
    pub ledger: &'a Ledger<'a>,
    /// The violations that excuses have covered.
    pub excused: &'a [Excused],
    /// What the clients of programs did wrong.
    pub findings: &'a [ClientFinding],
    /// When they have committed.
    pub commits: &'a Commits,
}

/// What the judge knows of a requirement.
pub trait Required {
    /// Its name and what it demands.
    fn info(&self) -> CheckInfo;
}

/// A requirement, as lists show it.
macro_rules! requirements {
    (
        $($module:ident $name:ident;)*
        @client $($rule:ident $rule_name:ident;)*
    ) => {
        /// Every requirement.
        pub const REQUIREMENTS: &[CheckInfo] = &[$($module::INFO,)* $(client::$rule::INFO,)*];
        pub(crate) const DECLARED: &[Declared] = &[$($module::DECLARED,)* $(client::$rule::DECLARED,)*];

        type NewRule = fn() -> Box<dyn Check>;

        /// The rules about the clients of programs.
        pub(super) const CLIENT_RULES: &[(Declared, NewRule)] =
            &[$((client::$rule::DECLARED, || Box::new(client::$rule::Watch::default())),)*];

        impl Required for Requirement {
            fn info(&self) -> CheckInfo {
                match self {
                    $(Requirement::$name { .. } => $module::INFO,)*
                    $(Requirement::$rule_name => client::$rule::INFO,)*
                }
            }
        }

        impl Check for Requirement {
            fn doubt(&self, run: Outcome<'_>) -> Option<String> {
                undecided(self, run)
            }

            fn conclude(&self, run: Outcome<'_>, names: &dyn EventNames) -> Option<Violation> {
                match self {
                    $(Requirement::$name { .. } => $module::look(self, run, names),)*
                    $(Requirement::$rule_name => of_client(client::$rule::DECLARED, run),)*
                }
            }
        }

        /// Looks at a requirement that the scenario does not have.
        type Usual = fn(Outcome<'_>, &dyn EventNames) -> Option<Violation>;

        /// The name of every requirement, and in which way a run breaks it with the usual limits. A finding about
        /// a client comes first: it may be the cause of the others.
        pub(crate) const USUAL: &[(&str, Usual)] = &[
            $((client::$rule::INFO.name, |run, _| of_client(client::$rule::DECLARED, run)),)*
            $(($module::INFO.name, $module::usual),)*
        ];
    };
}

requirements! {
    no_loss NoLoss;
    no_kafka_bugs NoKafkaBugs;
    no_duplicate_processing NoRepeats;
    no_gaps NoGaps;
    produce_latency Wait;
    lag Lag;
    controller_gap ControllerGap;
    availability Availability;
    time_to_recover TimeToRecover;
    no_failed_steps NoFailedSteps;
    no_crash_loop NoCrashLoop;
    no_refusals NoRefusals;
    no_rewinds NoRewinds;
    no_excuse NoExcuse;
    no_client_findings NoClientFindings;
    @client
    no_stalls NoStalls;
    no_stale_brokers NoStaleBrokers;
    no_skipped_offsets NoSkippedOffsets;
    no_unfetched_commits NoUnfetchedCommits;
    no_zombie_commits NoZombieCommits;
    no_sequence_reuse NoSequenceReuse;
    no_busy_retries NoBusyRetries;
    no_missed_heartbeats NoMissedHeartbeats;
}

fn of_client(rule: Declared, run: Outcome<'_>) -> Option<Violation> {
    Some(
        run.findings
            .iter()
            .find(|it| it.requirement == rule.info.name && !it.uncertain)?
            .violation(rule.findings[0]),
    )
}

/// Whether a requirement can limit a latency.
pub(crate) fn limits_latency(requirement: &Requirement) -> bool {
    matches!(requirement, Requirement::Wait(_) | Requirement::Lag(_))
}

/// The latencies that a requirement limits.
pub(crate) fn limited_latencies(requirement: &Requirement, run: Outcome<'_>) -> Vec<LimitedLatencies> {
    match requirement {
        Requirement::Wait(limits) => produce_latency::limited_latencies(limits, run),
        Requirement::Lag(limits) => lag::limited_latencies(limits, run),
        _ => Vec::new(),
    }
}

/// If half of the records wait for longer than this, a report says so.
const SLOW: Duration = Duration::from_secs(1);

/// The violation with the record that shows it best, by its index in the history.
fn about(violation: Violation, run: Outcome<'_>, record: Option<u32>) -> Violation {
    let Some(record) = record else { return violation };
    let sent = &run.scene.history.records[record as usize];
    let partition = run.scene.history.partitions[sent.place as usize].id;
    violation.in_partition(partition).of_record(run.ledger.produced[record as usize].offset.or(sent.read_at))
}

/// The violation of a requirement about readers if this group never began to read, or without a name, if none did.
fn absent(finding: Finding, group: Option<&str>, run: Outcome<'_>) -> Option<Violation> {
    let all = || run.clients.groups.iter().zip(run.examples);
    let begun: Vec<String> = all().filter(|it| it.1.has_begun).map(|it| it.0.group.clone()).collect();
    let headline = match group {
        // A group need not appear in both of two clusters, nor before a run is cut short.
        _ if run.scene.setup.mirror.is_some() || run.scene.cluster.phase.0 != Phase::Audit => return None,
        Some(name) if begun.iter().all(|it| it != name) => format!("group {name} never began to read"),
        None if begun.is_empty() => "no consumer ever began to read".into(),
        _ => return None,
    };
    let violation = Violation::new(finding, headline);
    Some(if begun.is_empty() {
        violation
    } else {
        violation.line(Label::Group, format!("the run has {}", listed(&begun)))
    })
}

/// `(limit 15 s)`. The limit is not rounded.
pub(super) fn limit_note(limit: Span) -> String {
    match limit.nanos() {
        nanos if nanos.is_multiple_of(1_000_000_000) => format!("(limit {} s)", nanos / 1_000_000_000),
        nanos if nanos.is_multiple_of(1_000_000) => format!("(limit {} ms)", nanos / 1_000_000),
        _ => format!("(limit {limit})"),
    }
}

/// `billing`, `billing and mail`, or `billing, mail and 2 more`.
fn listed(names: &[String]) -> String {
    match names {
        [] => String::new(),
        [one] => one.clone(),
        [one, other] => format!("{one} and {other}"),
        [one, other, more @ ..] => format!("{one}, {other} and {} more", more.len()),
    }
}
