//! The evidence that a rule needs, and the gaps that a run has in it.
//!
//! A rule declares its needs with `needs [..]` in `declare!`. A run reports its gaps, and names no rule. A rule that
//! needs what a gap lacks is not judged.

use serde::{Deserialize, Serialize};

/// A kind of evidence. If a rule lacks several, the first in this order is the reason.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Need {
    /// Running processes, which a recording lacks. Every `Inspect` needs them.
    Processes,
    /// The memory of servers. Every `Inspect` needs it that cannot observe Apache Kafka.
    Memory,
    /// The events that only the model's servers report. Every safety check needs them that hears one.
    InternalEvents,
    /// The locks of a share group, and its deliveries to members that are gone.
    ShareLocks,
    /// Commits of the quorum that follow a flush. A single voter of Kafka 4.3.1 counts its own copy before the flush.
    FlushedCommits,
    /// Apache Kafka's log lines about replication, metadata and log directories. Nearly every rule needs them.
    ClusterLines,
    /// Its lines about controlled shutdowns.
    ShutdownLines,
    /// Its lines about new segments.
    SegmentLines,
    /// Its lines about duplicate batches.
    DuplicateLines,
    /// Its lines about the log cleaner.
    CompactionLines,
    /// Its lines about transaction coordinators.
    TransactionLines,
    /// Its lines about group coordinators. Every rule needs them that needs one of the next two.
    CoordinatorLines,
    /// Its lines about the members of groups.
    GroupLines,
    /// Its lines about share partitions.
    ShareLines,
    /// Its lines about denied requests.
    AccessLines,
    /// Its lines about the replication quota.
    ThrottleLines,
    /// The requests and responses that programs exchange with Apache Kafka's brokers.
    Frames,
    /// The topics in the JoinGroup requests of programs.
    Subscriptions,
    /// The partitions in the SyncGroup responses to programs.
    Assignments,
    /// The records in the Produce requests of programs.
    Records,
    /// The lines that programs write for their assertions.
    Assertions,
    /// Steps in which a process reads each input when it arrives. Every monitor needs them.
    TimelyInputs,
    /// Responses that leave in the step that makes them. Every `Inspect` needs them that judges an API.
    TimelyResponses,
    /// A cluster in which only faults delay a client.
    Calm,
    /// A run that reaches its end. Every liveness check and every requirement needs it.
    WholeRun,
    /// The audit, which reads all partitions at the end.
    Audit,
    /// Programs that have done some of their work.
    ProgramWork,
    /// Requests after the faults. A scenario may end its clients before, and then does not ask whether a service recovers.
    NewInput,
}

impl Need {
    /// Whether a rule could report a false violation without it. Otherwise the rule can still be violated, and only cannot hold.
    pub fn prevents_false_violations(self) -> bool {
        self < Need::Assertions
    }

    /// Whether it consists of bytes of a program, which Trial has to decode.
    pub fn is_decoded(self) -> bool {
        (Need::Frames..=Need::Assertions).contains(&self)
    }
}

/// A set of needs.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Needs(u32);

impl Needs {
    pub(crate) const NONE: Needs = Needs(0);

    pub(crate) const fn with(self, need: Need) -> Needs {
        let implied = match need {
            Need::GroupLines | Need::ShareLines => 1 << Need::CoordinatorLines as u32,
            _ => 0,
        };
        Needs(self.0 | 1 << need as u32 | implied)
    }

    pub(crate) const fn with_if(self, need: Need, applies: bool) -> Needs {
        if applies { self.with(need) } else { self }
    }

    pub(crate) const fn without(self, need: Need) -> Needs {
        Needs(self.0 & !(1 << need as u32))
    }

    /// Whether the set has this need.
    pub const fn has(self, need: Need) -> bool {
        self.0 & 1 << need as u32 != 0
    }
}

/// Evidence that a run lacks.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Gap {
    /// What it lacks.
    pub need: Need,
    /// The cause, as a clause that can follow "because".
    pub why: String,
    /// If only one process lacks it: the check whose monitor has followed that process.
    pub monitored_by: Option<&'static str>,
}

impl Gap {
    /// A gap that concerns every rule with this need.
    pub fn new(need: Need, why: impl Into<String>) -> Gap {
        Gap { need, why: why.into(), monitored_by: None }
    }

    /// Whether the rule with this name needs what is missing.
    pub fn blinds(&self, rule: &str) -> bool {
        self.monitored_by.map_or_else(|| crate::check::needs(rule).has(self.need), |check| check == rule)
    }

    /// Whether the rule must not even look.
    pub fn misleads(&self, rule: &str) -> bool {
        self.need.prevents_false_violations() && self.blinds(rule)
    }

    /// The cause, and the checks that it turns off.
    pub fn warning(&self) -> String {
        let checks = crate::check::CATALOGUE.iter().map(|it| it.name);
        let off: Vec<&str> = checks.filter(|check| self.blinds(check)).collect();
        match off.len() {
            0 => format!("{}; its events are missing", self.why),
            1..=3 => format!("{}; not judged: {}", self.why, off.join(", ")),
            count => format!("{}; {count} checks need it, and are not judged", self.why),
        }
    }
}
