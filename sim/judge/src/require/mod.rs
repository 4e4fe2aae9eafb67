//! What a user's system needs, whatever Kafka promises. Each file has one requirement, and this file lists them all.
//!
//! A scenario names its requirements in `require`. A broken one is reported as a violation, like that of a check. The
//! judge looks at the others, too, with limits that suit most systems. What it finds there fails no run, but the report
//! tells it.
//!
//! To add a requirement, write its file in this folder, declare it, and add a row to the list below.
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
mod no_repeats;
mod time_to_recover;
mod wait;

use std::time::Duration;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use trial_model::event::EventNames;

pub(crate) use self::{
    across::across_clusters,
    limited::{Delay, LimitedLatencies},
    no_failed_steps::FailedCall,
};
pub use self::{availability::AvailabilityLimit, time_to_recover::RecoveryLimit};
pub use self::{controller_gap::GapLimit, lag::LagLimits, wait::WaitLimits};
use crate::judge::{
    client::{self, ClientFinding, commits::Commits},
    excuse::Excused,
    findings::{Finding, declare},
    found::{Label, Violation},
    ledger::Ledger,
    scene::{Check, CheckInfo, Declared, Scene},
    totals::{Accounts, ClientTotals, Examples},
    undecided::undecided,
};
use crate::{
    scenario::{
        Scenario,
        values::{ExcuseName, Span},
    },
    trace::world_event::Phase,
};

/// What a requirement can see: the whole run, and what its clients got.
#[derive(Clone, Copy)]
pub(crate) struct Outcome<'a> {
    /// The end of the run.
    pub(crate) scene: Scene<'a>,
    /// What the clients got.
    pub(crate) clients: &'a ClientTotals,
    /// For each group of the totals, the first record of each kind.
    pub(crate) examples: &'a [Examples],
    /// What the totals are made of.
    pub(crate) accounts: &'a Accounts,
    /// The state of every record.
    pub(crate) ledger: &'a Ledger<'a>,
    /// The violations that excuses have covered.
    pub(crate) excused: &'a [Excused],
    /// What the clients of programs did wrong.
    pub(crate) findings: &'a [ClientFinding],
    /// When they have committed.
    pub(crate) commits: &'a Commits,
}

/// A requirement, as lists show it.
macro_rules! requirements {
    (
        $($(#[$about:meta])* $module:ident $name:ident $(($limits:ident))?;)*
        @client $($(#[$rule_about:meta])* $rule:ident $rule_name:ident;)*
    ) => {
        /// Something that the user's system needs, whatever Kafka promises.
        #[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
        #[serde(rename_all = "snake_case")]
        pub enum Requirement {
            $($(#[$about])* $name $(($limits))?,)*
            $($(#[$rule_about])* $rule_name,)*
        }

        /// Every requirement.
        pub const REQUIREMENTS: &[CheckInfo] = &[$($module::INFO,)* $(client::$rule::INFO,)*];
        pub(crate) const DECLARED: &[Declared] = &[$($module::DECLARED,)* $(client::$rule::DECLARED,)*];

        type NewRule = fn() -> Box<dyn Check>;

        /// The rules about the clients of programs.
        pub(super) const CLIENT_RULES: &[(Declared, NewRule)] =
            &[$((client::$rule::DECLARED, || Box::new(client::$rule::Watch::default())),)*];

        impl Requirement {
            /// Its name and what it demands.
            pub const fn info(&self) -> CheckInfo {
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
    /// No acknowledged record is lost.
    no_loss NoLoss;
    /// No known bug of Kafka 4.3.1 breaks a promise.
    no_kafka_bugs NoKafkaBugs;
    /// No group processes a record twice, or one of an aborted transaction.
    #[serde(alias = "no_duplicate_processing")]
    no_repeats NoRepeats;
    /// Every group processes each record: none is deleted unread.
    no_gaps NoGaps;
    /// Limits for produce latency, such as `{ "client": "shop", "p99": "500ms" }`.
    #[serde(alias = "produce_latency")]
    wait Wait(WaitLimits);
    /// Groups keep up with the producers, such as `{ "group": "billing", "max_records": 0 }`.
    lag Lag(LagLimits);
    /// The cluster is not without a controller for long, such as `{ "max": "30s" }`.
    controller_gap ControllerGap(GapLimit);
    /// Enough HTTP requests are served while faults happen, such as `{ "min": "99%" }`.
    availability Availability(AvailabilityLimit);
    /// HTTP requests stop failing soon after a fault has ended, such as `{ "max": "30s" }`.
    time_to_recover TimeToRecover(RecoveryLimit);
    /// Every step of an operator succeeds.
    no_failed_steps NoFailedSteps;
    /// No container of a pod fails three times in a row.
    no_crash_loop NoCrashLoop;
    /// No program uses an address, a file or a system call that the simulation refuses.
    no_refusals NoRefusals;
    /// Your programs never commit a smaller offset than their group has.
    no_rewinds NoRewinds;
    /// No check needs this excuse, such as `"lost_markers"`, or with `"all"` any excuse.
    no_excuse NoExcuse(ExcuseName);
    /// The Kafka clients of your programs do nothing wrong on the wire: all of the following.
    no_client_findings NoClientFindings;
    @client
    /// No program stalls although it has records and a leader.
    no_stalls NoStalls;
    /// No program keeps trying a dead or former leader or coordinator.
    no_stale_brokers NoStaleBrokers;
    /// No program moves its position past records that it never fetches.
    no_skipped_offsets NoSkippedOffsets;
    /// No program commits records that it has not fetched.
    no_unfetched_commits NoUnfetchedCommits;
    /// No program commits a partition that it has lost to another member.
    no_zombie_commits NoZombieCommits;
    /// No program reuses a sequence number for other records.
    no_sequence_reuse NoSequenceReuse;
    /// No program retries without backoff.
    no_busy_retries NoBusyRetries;
    /// No program stops its heartbeats while it is a member of a group.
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

impl Requirement {
    /// Whether it can limit a latency.
    pub(crate) fn limits_latency(&self) -> bool {
        matches!(self, Requirement::Wait(_) | Requirement::Lag(_))
    }

    /// The latencies that it limits.
    pub(crate) fn limited_latencies(&self, run: Outcome<'_>) -> Vec<LimitedLatencies> {
        match self {
            Requirement::Wait(limits) => wait::limited_latencies(limits, run),
            Requirement::Lag(limits) => lag::limited_latencies(limits, run),
            _ => Vec::new(),
        }
    }
}

impl Scenario {
    /// Adds a requirement, unless the scenario has it.
    pub fn require_once(&mut self, requirement: Requirement) {
        if !self.require.contains(&requirement) {
            self.require.push(requirement);
        }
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
