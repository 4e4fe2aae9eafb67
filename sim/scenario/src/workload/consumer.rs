//! `consumer`: clients that read records, and the steps of their applications.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{AboutActor, ActorKind, ActorParts, RunsAs};
use crate::{
    file::{Config, one},
    names::PartitionName,
    values::Span,
};

/// Clients that read records, alone or as members of a consumer group.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Consumer {
    /// Name of the client. If `count` is more than one, `c` becomes c-1, c-2 …
    pub name: String,
    /// The user that ACLs and quotas know the clients as. Default: `name` with SASL or client certificates, else `"ANONYMOUS"`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub user: Option<String>,
    /// Number of clients. Each reads all records, or its share if they are in a group. Default: 1.
    #[serde(default = "one")]
    pub count: u32,
    /// The topic to read, with all its partitions.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub topic: Option<String>,
    /// Single partitions to read in place of `topic`: `["orders-0", "orders-2"]`. An empty list waits for an `assign`
    /// step.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub partitions: Option<Vec<PartitionName>>,
    /// Makes the clients members of this consumer group (`group.id`). The group shares the partitions among its
    /// members, and reading continues at the committed offsets.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub group: Option<String>,
    /// Topics that the members of a group read, if there are several. Use it in place of `topic`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub topics: Vec<String>,
    /// A regular expression, such as `"orders-.*"`: the members of a group read all topics that match. Use it in place
    /// of `topic`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub pattern: Option<String>,
    /// Makes the client a static member with this `group.instance.id`. If `count` is more than one, `till` becomes
    /// till-1, till-2 …
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub instance: Option<String>,
    /// Time that the application needs for a record before it polls again. Default: none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub per_record: Option<Span>,
    /// When the members of a group commit their offsets. Default: `"auto"`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub commits: Option<CommitPolicy>,
    /// Where to begin. Members of a group continue at their committed offset if there is one. Default: `"earliest"`.
    #[serde(default)]
    pub from: Start,
    /// What the application does at given times: seek, pause, commit …
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub steps: Vec<ConsumerStep>,
    /// Kafka consumer configuration, such as `"max.poll.records": 100`.
    #[serde(default)]
    pub config: Config,
}

impl ActorKind for Consumer {
    fn about() -> AboutActor {
        AboutActor { runs_as: RunsAs::Model, is_load: true, is_stub: false }
    }

    fn name(&self) -> &str {
        &self.name
    }

    fn count(&self) -> u32 {
        self.count
    }

    fn user(&self) -> Option<&str> {
        self.user.as_deref()
    }

    fn group(&self) -> Option<&str> {
        self.group.as_deref()
    }

    fn consumer_config(&self) -> Option<&Config> {
        Some(&self.config)
    }

    fn parts(&mut self) -> ActorParts<'_> {
        ActorParts {
            user: Some(&mut self.user),
            count: Some(&mut self.count),
            configs: vec![&mut self.config],
        }
    }

    fn drop_topic(&mut self, topic: &str) -> bool {
        let read_others = self.topics.len() > 1;
        self.topics.retain(|name| name != topic);
        let reads = read_others || !self.topics.is_empty() || self.pattern.is_some() || self.topic.is_some();
        self.topic.as_deref() != Some(topic) && (reads || self.group.is_none())
    }
}

/// When a member of a group commits its offsets.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum CommitPolicy {
    /// The client commits automatically, every `auto.commit.interval.ms` (`enable.auto.commit`).
    Auto,
    /// The application commits synchronously before it processes the records of a poll. After a crash, records may be
    /// skipped.
    Before,
    /// The application commits synchronously after it has processed the records of a poll. After a crash, records may
    /// be processed twice.
    After,
    /// The application commits after it has processed the records of a poll, and does not wait for the response.
    AfterAsync,
    /// The application does not commit. A `commit` step still does.
    Never,
}

/// Where a consumer begins to read.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Start {
    /// At the start of the log.
    #[default]
    Earliest,
    /// At the high watermark: only records that are written later.
    Latest,
    /// At this offset in every partition.
    Offset(u64),
    /// At the first record that was written at this time of the run, such as `"5s"`, or later.
    Time(Span),
}

/// An action of the consumer's application at a given time.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ConsumerStep {
    /// Time of the run, such as `"4s"`.
    pub at: Span,
    /// The action.
    #[serde(rename = "do")]
    pub act: ConsumerAction,
}

/// An action of a consumer's application.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum ConsumerAction {
    /// Continues reading at a given offset.
    Seek(Seek),
    /// Continues reading at the first record of a given time or later.
    SeekToTime(SeekToTime),
    /// Continues reading at the start of the log.
    SeekToBeginning(OfPartitions),
    /// Continues reading at the high watermark.
    SeekToEnd(OfPartitions),
    /// Stops reading partitions until they are resumed.
    Pause(OfPartitions),
    /// Resumes reading of paused partitions.
    Resume(OfPartitions),
    /// Replaces the assignment: reads exactly these partitions.
    Assign(Assign),
    /// Asks the broker for the end offsets of partitions.
    EndOffset(OfPartitions),
    /// Commits the current positions. Only for members of a group.
    Commit(CommitNow),
    /// Stops polling for a while, as if a record took very long to process.
    Stall(Stall),
    /// Leaves the consumer group and stops reading.
    Unsubscribe(Nothing),
    /// Joins the consumer group again after `unsubscribe`.
    Subscribe(Nothing),
}

/// Commits the current positions.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct CommitNow {
    /// If true, the application waits for the response (`commitSync`). Default: false (`commitAsync`).
    #[serde(default)]
    pub sync: bool,
}

/// Stops polling for a while.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Stall {
    /// Time without a poll, such as `"10s"`.
    #[serde(rename = "for")]
    pub duration: Span,
}

/// An action without details: write `{}`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Nothing {}

/// Continues reading at a given offset.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Seek {
    /// The partition, such as `"orders-0"`.
    pub partition: PartitionName,
    /// The next offset to read.
    pub offset: u64,
}

/// Continues reading at a given time.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct SeekToTime {
    /// The partitions. Default: all that are assigned.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub partitions: Option<Vec<PartitionName>>,
    /// Time of the run, such as `"2s"`: reading continues at the first record written then or later.
    pub time: Span,
}

/// Some of the consumer's partitions.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct OfPartitions {
    /// The partitions. Default: all that are assigned.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub partitions: Option<Vec<PartitionName>>,
}

/// Replaces the assignment.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Assign {
    /// The partitions to read from now on. An empty list stops reading.
    pub partitions: Vec<PartitionName>,
}
