//! A setting that has acted in a run: whose it is, what it did, and which change works against that.

use serde::{Deserialize, Serialize};

/// All the times that one setting has acted in one way. Times are nanoseconds.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ActedSetting {
    /// Kafka's name of the setting.
    pub key: String,
    /// Where it is set.
    pub scope: SettingScope,
    /// Whose it is within the scope. Empty for the servers of a cluster.
    pub owner: String,
    /// The alias of the other cluster, if it has acted there.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cluster: Option<String>,
    /// Its value then.
    pub value: String,
    /// Whether that is the default.
    pub is_default: bool,
    /// How it has acted.
    pub how: SettingEffect,
    /// The same as a clause without a subject: `deleted committed offsets`.
    pub what: String,
    /// The change that makes it act less.
    pub helps: Adjustment,
    /// What it can lead to directly.
    pub harms: Vec<Harm>,
    /// The nodes at which it has acted.
    pub nodes: Vec<String>,
    /// The topics that it has affected. Empty if it concerns no single topic.
    pub topics: Vec<String>,
    /// The applications and groups that it has affected. Empty if it concerns no single client.
    pub clients: Vec<String>,
    /// How often.
    pub times: u64,
    /// When it first acted, or began to hold something up.
    pub first: u64,
    /// When it last acted.
    pub last: u64,
    /// The longest time for which it held something up without a break.
    pub longest: u64,
    /// The violated checks and requirements to which the run shows its way.
    pub bears_on: Vec<String>,
    /// Whether it has held records or replicas up for long, with or without a violation.
    pub slows: bool,
}

/// Where a setting is set.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum SettingScope {
    /// The brokers' configs. With an owner, those of that group.
    Broker,
    /// The controllers' configs.
    Controller,
    /// `zoo.cfg`.
    Zookeeper,
    /// A topic's configs. The value may be the brokers' default.
    Topic,
    /// The producer of an entry of the workload, or of the mirror.
    Producer,
    /// Its consumer.
    Consumer,
    /// The quota of the clients that share it: `user alice`.
    Quota,
    /// The configs of security, and `acls` and `credentials`.
    Security,
    /// MirrorMaker's configs.
    Mirror,
    /// A field of the scenario. The owner is its path, as `--set` takes it.
    #[default]
    Scenario,
}

/// How a setting acts.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum SettingEffect {
    /// A timeout expired.
    #[default]
    Expired,
    /// A limit or a rule rejected something.
    Rejected,
    /// A limit or a throttle bounded the rate of work.
    Limited,
    /// Something waited for a timer.
    Delayed,
    /// Retention deleted something.
    Deleted,
    /// Data was kept on a disk that became full.
    Kept,
    /// A policy decided.
    Decided,
}

/// A change of a value. A value of `-1` for "no limit" counts as the highest.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Adjustment {
    /// A higher number.
    #[default]
    Raise,
    /// A lower number.
    Lower,
    /// This value.
    To(std::borrow::Cow<'static, str>),
    /// Another value, which the run does not show.
    Other,
}

/// What a user can suffer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Harm {
    /// Records are acknowledged late.
    SlowWrites,
    /// Sends or transactions fail.
    FailedWrites,
    /// Records are processed late, or not at all.
    SlowReads,
    /// Acknowledged records are lost.
    Loss,
    /// A group skips records.
    Gaps,
    /// Records are written or processed twice.
    Duplicates,
    /// The cluster has no active controller.
    NoController,
    /// Replicas catch up or move slowly.
    SlowReplicas,
    /// A server is down or fenced.
    Outage,
    /// An operator's request fails.
    FailedSteps,
}

impl ActedSetting {
    /// Whether it lies on the way to a violation or a long wait.
    pub fn matters(&self) -> bool {
        self.slows || !self.bears_on.is_empty()
    }

    /// Whether it can lead to a violation of this check or requirement, also indirectly.
    pub fn can_break(&self, check: &str) -> bool {
        use Harm::*;
        let harms: &[Harm] = match check {
            "produce_latency" => &[SlowWrites, FailedWrites, SlowReplicas, NoController, Outage],
            "lag" => &[SlowReads, SlowWrites, FailedWrites, Gaps, SlowReplicas, NoController, Outage],
            "no_loss" => &[Loss, SlowReplicas, Outage],
            "no_gaps" => &[Gaps, Loss, SlowReads],
            "no_duplicate_processing" | "no_rewinds" => &[Duplicates, Loss],
            "controller_gap" => &[NoController],
            _ => return true,
        };
        harms.iter().any(|it| self.harms.contains(it))
    }
}
