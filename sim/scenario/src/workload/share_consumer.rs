//! Members of share groups: applications that take single records, and acknowledge each.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use trial_model::{
    config::ConsumerConfig,
    share_consumer::{self as model, ShareConsumerConfig},
};

use super::{AboutActor, ActorKind, ActorParts, RunsAs};
use crate::{
    file::{Config, one},
    values::Span,
};

/// Members of a share group. Many of them can read one partition.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ShareConsumer {
    /// Name of the client. If `count` is more than one, `w` becomes w-1, w-2 …
    pub name: String,
    /// The user that ACLs and quotas know the clients as. Default: `name` with SASL or client certificates, else `"ANONYMOUS"`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub user: Option<String>,
    /// Number of members. Default: 1.
    #[serde(default = "one")]
    pub count: u32,
    /// The share group (`group.id`). Its settings are those of the brokers that begin with `group.share.`.
    pub group: String,
    /// The topic to read.
    pub topic: String,
    /// Time that the application needs for a record. Default: none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub per_record: Option<Span>,
    /// How records are acknowledged (`share.acknowledgement.mode`). Default: `"implicit"`.
    #[serde(default)]
    pub acknowledges: AcknowledgementMode,
    /// How many records a poll returns (`share.acquire.mode`). Default: `"batch_optimized"`.
    #[serde(default)]
    pub acquires: AcquireMode,
    /// Whether the application renews its locks after half of their time. It needs `"explicit"`. Default: false.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub renews: bool,
    /// Records that always fail. Default: none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub fails: Option<FailingRecords>,
    /// Kafka consumer configuration, such as `"max.poll.records": 10`.
    #[serde(default)]
    pub config: Config,
}

impl ActorKind for ShareConsumer {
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
        Some(&self.group)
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
        self.topic != topic
    }
}

/// How the application of a share consumer acknowledges.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum AcknowledgementMode {
    /// Each poll accepts all records of the last one.
    #[default]
    Implicit,
    /// The application accepts, releases or rejects each record. The next poll sends that.
    Explicit,
}

/// How many records a poll of a share consumer returns.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum AcquireMode {
    /// `max.poll.records`, and the rest of the last batch.
    #[default]
    BatchOptimized,
    /// At most `max.poll.records`.
    RecordLimit,
}

/// Records that fail in every delivery.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct FailingRecords {
    /// Of so many offsets in a partition, the last one fails: with 100 these are 99, 199 …
    pub every: u64,
    /// What the application then does.
    pub then: OnFailure,
}

/// What an application does with a record that fails.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum OnFailure {
    /// It ends its connections, and begins again. All records that it holds come back.
    Restart,
    /// It releases the record for another attempt. This needs `"explicit"`.
    Release,
    /// It rejects the record, which is then archived. This needs `"explicit"`.
    Reject,
}

impl ShareConsumer {
    /// The configuration of one of its processes, which has these settings.
    pub fn with(&self, consumer: ConsumerConfig) -> ShareConsumerConfig {
        let then = |it: OnFailure| match it {
            OnFailure::Restart => model::OnFailure::Restart,
            OnFailure::Release => model::OnFailure::Release,
            OnFailure::Reject => model::OnFailure::Reject,
        };
        ShareConsumerConfig {
            consumer,
            topics: vec![self.topic.as_str().into()],
            per_record: self.per_record.map(|it| it.0).unwrap_or_default(),
            is_explicit: self.acknowledges == AcknowledgementMode::Explicit,
            is_exact: self.acquires == AcquireMode::RecordLimit,
            renews: self.renews,
            fails: self.fails.map(|it| (it.every, then(it.then))),
        }
    }
}
