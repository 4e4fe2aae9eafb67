//! Applications that read topics and write results: what Kafka Streams and Connect do.

use std::time::Duration;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use trial_model::processor::{ProcessingGuarantee, changelog_topic};

use super::{
    AboutActor, ActorKind, ActorParts, RunsAs,
    consumer::{CommitPolicy, Consumer, Start},
};
use crate::{
    file::{Config, one},
    values::Span,
};

/// Applications that write a result to a topic for each record that they read.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Processor {
    /// Name of the application, and of its consumer group. If `count` is more than one, `sums` becomes sums-1, sums-2 …
    pub name: String,
    /// The user that ACLs and quotas know the clients as. Default: `name` with SASL or client certificates, else `"ANONYMOUS"`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub user: Option<String>,
    /// Number of instances. They share the partitions. Default: 1.
    #[serde(default = "one")]
    pub count: u32,
    /// The topics to read.
    pub from: Vec<String>,
    /// The topic that gets the results.
    pub to: String,
    /// Name of a state store, which counts the records of each key. The results contain the counts. Each new count also
    /// goes to the topic `NAME-STORE-changelog`, from which the next owner of a partition restores the store. Default: no
    /// store.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub store: Option<String>,
    /// What the application promises about its results (`processing.guarantee`). Default: `"at_least_once"`, as in Kafka
    /// Streams.
    #[serde(default)]
    pub guarantee: Guarantee,
    /// Time between commits (`commit.interval.ms`). Default: `"100ms"` with exactly once, otherwise `"30s"`, as in Kafka
    /// Streams.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub commit_every: Option<Span>,
    /// Time that the application needs for a record. Default: none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub per_record: Option<Span>,
    /// Kafka configuration of its consumer, such as `"max.poll.records": 100`.
    #[serde(default, skip_serializing_if = "Config::is_empty")]
    pub consumer_config: Config,
    /// Kafka configuration of its producer, such as `"transaction.timeout.ms": 5000`.
    #[serde(default, skip_serializing_if = "Config::is_empty")]
    pub producer_config: Config,
}

impl ActorKind for Processor {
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
        Some(&self.name)
    }

    fn output_topic(&self) -> Option<&str> {
        Some(&self.to)
    }

    fn has_transactions(&self) -> bool {
        self.guarantee == Guarantee::ExactlyOnce
    }

    fn producer_config(&self) -> Option<&Config> {
        Some(&self.producer_config)
    }

    fn consumer_config(&self) -> Option<&Config> {
        Some(&self.consumer_config)
    }

    fn parts(&mut self) -> ActorParts<'_> {
        ActorParts {
            user: Some(&mut self.user),
            count: Some(&mut self.count),
            configs: vec![&mut self.consumer_config, &mut self.producer_config],
        }
    }

    fn drop_topic(&mut self, topic: &str) -> bool {
        self.from.retain(|name| name != topic);
        self.to != topic && !self.from.is_empty()
    }
}

/// What an application promises about its results.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Guarantee {
    /// Each record has a result. After a failure it may have several.
    #[default]
    AtLeastOnce,
    /// Each record has exactly one result (Kafka's `exactly_once_v2`).
    #[serde(alias = "exactly_once_v2")]
    ExactlyOnce,
}

impl From<Guarantee> for ProcessingGuarantee {
    fn from(guarantee: Guarantee) -> ProcessingGuarantee {
        match guarantee {
            Guarantee::AtLeastOnce => ProcessingGuarantee::AtLeastOnce,
            Guarantee::ExactlyOnce => ProcessingGuarantee::ExactlyOnce,
        }
    }
}

impl Processor {
    /// The time between commits.
    pub fn commit_interval(&self) -> Duration {
        self.commit_every.map_or_else(
            || match self.guarantee {
                Guarantee::AtLeastOnce => Duration::from_secs(30),
                Guarantee::ExactlyOnce => Duration::from_millis(100),
            },
            |every| every.0,
        )
    }

    /// The name of the store's changelog topic, if there is a store.
    pub fn changelog(&self) -> Option<String> {
        self.store.as_ref().map(|store| changelog_topic(&self.name, store).as_str().into())
    }

    /// The reading half: a member of the application's group.
    pub fn consumer(&self) -> Consumer {
        Consumer {
            name: self.name.clone(),
            user: self.user.clone(),
            count: self.count,
            topic: None,
            partitions: None,
            group: Some(self.name.clone()),
            topics: self.from.clone(),
            pattern: None,
            instance: None,
            per_record: self.per_record,
            commits: Some(CommitPolicy::Never),
            from: Start::Earliest,
            steps: Vec::new(),
            config: self.consumer_config.clone(),
        }
    }
}
