//! Finds the topics of the source, and gives the target their copies, as Kafka's `MirrorSourceConnector`.
//!
//! A round asks the source for its topics and their settings. Then it creates the copies in the target, adds partitions
//! to them, and changes their settings. Each response leads to the next request.

use alloc::{
    string::{String, ToString},
    vec::Vec,
};

use super::{
    Mirror,
    calls::{Call, Callee, Purpose},
};
use crate::{
    flat::FlatMap,
    protocol::{
        ErrorCode, NamedPartition, Request, Response, TopicName,
        admin::REQUEST_TIMEOUT,
        configs::{
            ConfigChange, ConfigOrigin, ConfigOwner, DescribeConfigsRequest, DescribeConfigsResponse,
            IncrementalAlterConfigsRequest,
        },
        metadata::{MetadataRequest, MetadataResponse},
        topics::{CreatePartitionsRequest, CreateTopicsRequest, NewTopic},
    },
    time::Now,
};

/// A topic of the source.
#[derive(Clone, Debug, Default)]
struct SourceTopic {
    partitions: u32,
    /// The settings that are copied. `None` for those that the topic does not set itself.
    settings: Vec<(&'static str, Option<String>)>,
}

/// What a round is for. Rounds that are due together are one round.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Round {
    /// It looks for new topics and partitions.
    pub finds: bool,
    /// It copies changed settings.
    pub configures: bool,
}

/// The topics that the mirror knows, and its round.
#[derive(Clone, Debug, Default)]
pub(super) struct Topics {
    known: FlatMap<TopicName, SourceTopic>,
    pub due: Round,
    round: Option<Round>,
    /// Whether a round has ended.
    pub are_found: bool,
}

impl Mirror {
    /// Begins a round if one is due, and the last one has ended.
    pub(super) fn look_for_topics(&mut self, now: Now) {
        if self.topics.round.is_none() && self.topics.due != Round::default() {
            self.topics.round = Some(core::mem::take(&mut self.topics.due));
            let all = MetadataRequest { topics: None, allow_auto_topic_creation: false };
            self.source.calls.call(now.monotonic, Purpose::Topics, Callee::Any, Request::Metadata(all));
        }
    }

    /// Takes the next step of a round.
    pub(super) fn topics_answered(&mut self, now: Now, call: Call, response: Response) {
        let Some(round) = self.topics.round else { return };
        // Brokers that have just started may not be enough for the replicas.
        let may_pass = |error: Option<ErrorCode>| {
            error.is_some_and(|it| it.is_retriable() || it == ErrorCode::InvalidReplicationFactor)
        };
        let request = match response {
            Response::Metadata(found) => return self.listed(now, round, &found),
            Response::DescribeConfigs(described) => self.described(&described),
            Response::CreateTopics(it)
                if it.topics.iter().any(|(_, it)| may_pass(it.as_ref().err().copied())) =>
            {
                return self.target.calls.repeat(now.monotonic, call);
            }
            Response::CreatePartitions(it) if it.topics.iter().any(|(_, it)| may_pass(it.err())) => {
                return self.target.calls.repeat(now.monotonic, call);
            }
            Response::CreateTopics(_) => {
                let totals = self.topics.known.iter().map(|(name, it)| (self.copy_name(name), it.partitions));
                Request::CreatePartitions(CreatePartitionsRequest::new(totals.collect(), REQUEST_TIMEOUT))
            }
            Response::CreatePartitions(_) if round.configures => self.configuration(),
            _ => return self.end_round(now),
        };
        self.target.calls.call(now.monotonic, Purpose::Topics, Callee::Any, request);
    }

    fn listed(&mut self, now: Now, round: Round, found: &MetadataResponse) {
        if round.finds {
            let named =
                found.topics.iter().filter_map(|it| Some((it.name.clone()?, it.partitions.len() as u32)));
            let copied =
                named.filter(|(name, partitions)| *partitions > 0 && self.config.copies(name.as_str()));
            let topic = |partitions| SourceTopic { partitions, settings: Vec::new() };
            self.topics.known = copied.map(|(name, partitions)| (name, topic(partitions))).collect();
        }
        if self.topics.known.is_empty() {
            return self.end_round(now);
        }
        let resources =
            self.topics.known.keys().map(|name| (ConfigOwner::Topic(name.clone()), None)).collect();
        let request = Request::DescribeConfigs(DescribeConfigsRequest { resources });
        self.source.calls.call(now.monotonic, Purpose::Topics, Callee::Any, request);
    }

    /// Learns the settings of the topics. Returns the request that creates their copies.
    fn described(&mut self, described: &DescribeConfigsResponse) -> Request {
        for (owner, entries) in &described.resources {
            let (ConfigOwner::Topic(name), Ok(entries)) = (owner, entries) else { continue };
            let Some(topic) = self.topics.known.get_mut(name) else { continue };
            let copied =
                entries.iter().filter(|entry| !entry.read_only && self.config.copies_setting(entry.key));
            topic.settings = copied
                .map(|entry| {
                    let own = entry.said.iter().find(|said| said.by == ConfigOrigin::Topic);
                    (entry.key, own.map(|own| own.value.clone()))
                })
                .collect();
        }
        let copies = self.topics.known.iter().map(|(name, topic)| NewTopic {
            name: self.copy_name(name),
            partitions: topic.partitions,
            replication_factor: self.config.replication_factor,
            assignment: Vec::new(),
            config: topic
                .settings
                .iter()
                .filter_map(|(key, it)| Some((key.to_string(), it.clone()?)))
                .collect(),
        });
        Request::CreateTopics(CreateTopicsRequest::new(copies.collect(), REQUEST_TIMEOUT))
    }

    /// The request that gives the copies the settings of their topics.
    fn configuration(&self) -> Request {
        let change = |(key, value): &(&str, Option<String>)| {
            (key.to_string(), value.clone().map_or(ConfigChange::Delete, ConfigChange::Set))
        };
        let resources = self.topics.known.iter().map(|(name, topic)| {
            (ConfigOwner::Topic(self.copy_name(name)), topic.settings.iter().map(change).collect())
        });
        let request = IncrementalAlterConfigsRequest { resources: resources.collect(), validate_only: false };
        Request::IncrementalAlterConfigs(request)
    }

    fn copy_name(&self, topic: &TopicName) -> TopicName {
        self.config.copy_of(topic.as_str()).as_str().into()
    }

    fn end_round(&mut self, now: Now) {
        (self.topics.round, self.topics.are_found) = (None, true);
        let partitions = self.topics.known.iter().flat_map(|(topic, it)| {
            (0..it.partitions).map(|partition| NamedPartition { topic: topic.clone(), partition })
        });
        self.copy_partitions(now, partitions.collect());
    }
}
