//! What a user's system needs, as a scenario states it. The judge has a rule for each variant.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{
    Scenario,
    values::{Chance, ExcuseName, Span},
};

/// Something that the user's system needs, whatever Kafka promises.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Requirement {
    /// No acknowledged record is lost.
    NoLoss,
    /// No known bug of Kafka 4.3.1 breaks a promise.
    NoKafkaBugs,
    /// No group processes a record twice, or one of an aborted transaction.
    #[serde(rename = "no_duplicate_processing", alias = "no_repeats")]
    NoRepeats,
    /// Every group processes each record: none is deleted unread.
    NoGaps,
    /// Limits for produce latency, such as `{ "client": "shop", "p99": "500ms" }`.
    #[serde(rename = "produce_latency", alias = "wait")]
    Wait(WaitLimits),
    /// Groups keep up with the producers, such as `{ "group": "billing", "max_records": 0 }`.
    Lag(LagLimits),
    /// The cluster is not without a controller for long, such as `{ "max": "30s" }`.
    ControllerGap(GapLimit),
    /// Enough HTTP requests are served while faults happen, such as `{ "min": "99%" }`.
    Availability(AvailabilityLimit),
    /// HTTP requests stop failing soon after a fault has ended, such as `{ "max": "30s" }`.
    TimeToRecover(RecoveryLimit),
    /// Every step of an operator succeeds.
    NoFailedSteps,
    /// No container of a pod fails three times in a row.
    NoCrashLoop,
    /// No program uses an address, a file or a system call that the simulation refuses.
    NoRefusals,
    /// Your programs never commit a smaller offset than their group has.
    NoRewinds,
    /// No check needs this excuse, such as `"lost_markers"`, or with `"all"` any excuse.
    NoExcuse(ExcuseName),
    /// The Kafka clients of your programs do nothing wrong on the wire: all of the following.
    NoClientFindings,
    /// No program stalls although it has records and a leader.
    NoStalls,
    /// No program keeps trying a dead or former leader or coordinator.
    NoStaleBrokers,
    /// No program moves its position past records that it never fetches.
    NoSkippedOffsets,
    /// No program commits records that it has not fetched.
    NoUnfetchedCommits,
    /// No program commits a partition that it has lost to another member.
    NoZombieCommits,
    /// No program reuses a sequence number for other records.
    NoSequenceReuse,
    /// No program retries without backoff.
    NoBusyRetries,
    /// No program stops its heartbeats while it is a member of a group.
    NoMissedHeartbeats,
}

/// How long acknowledgements may take, over the whole run. At least one limit is needed.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct WaitLimits {
    /// The producer, by its name in `workload`. Default: each of them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub client: Option<String>,
    /// Half of the records are acknowledged within this time, such as `"20ms"`.
    #[serde(default, skip_serializing_if = "Option::is_none", rename = "p50", alias = "median")]
    pub median: Option<Span>,
    /// 99 % of the records are acknowledged within this time, such as `"500ms"`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub p99: Option<Span>,
    /// Every record is acknowledged within this time, such as `"5s"`.
    #[serde(default, skip_serializing_if = "Option::is_none", rename = "max", alias = "longest")]
    pub longest: Option<Span>,
}

/// How far groups may be behind. At least one limit is needed.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct LagLimits {
    /// The consumer group, or the name of a consumer without a group. Default: each of them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub group: Option<String>,
    /// How many records may be left at the end of the run, such as `0`.
    #[serde(default, skip_serializing_if = "Option::is_none", rename = "max_records", alias = "at_most")]
    pub at_most: Option<u64>,
    /// Half of the records are processed within this time after they were sent, such as `"100ms"`.
    #[serde(default, skip_serializing_if = "Option::is_none", rename = "p50", alias = "median")]
    pub median: Option<Span>,
    /// 99 % of the records are processed within this time, such as `"5s"`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub p99: Option<Span>,
    /// Every record is processed within this time, such as `"30s"`.
    #[serde(default, skip_serializing_if = "Option::is_none", rename = "max", alias = "longest")]
    pub longest: Option<Span>,
}

/// How long the cluster may be without a controller.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct GapLimit {
    /// The longest time without a controller, such as `"30s"`. The first election does not count.
    #[serde(rename = "max", alias = "longest")]
    pub longest: Span,
}

/// The share of requests that must be served.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct AvailabilityLimit {
    /// The name of an `http_client`. Default: each of them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub client: Option<String>,
    /// The least share of its requests in the chaos phase that are accepted or rejected, such as `"99%"`.
    pub min: Chance,
}

/// How long a service may take to recover.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct RecoveryLimit {
    /// The name of an `http_client`. Default: each of them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub client: Option<String>,
    /// For how long requests may fail after the last active fault has ended, such as `"30s"`.
    pub max: Span,
}

impl RecoveryLimit {
    /// Whether it is about the `http_client` with this name.
    pub fn applies_to(&self, client: &str) -> bool {
        self.client.as_ref().is_none_or(|name| name == client)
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
