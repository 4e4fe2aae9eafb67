//! ApiVersions, Metadata and DescribeTopicPartitions, answered from the metadata that this broker has applied, which may
//! be old.

use alloc::{sync::Arc, vec::Vec};

use super::{Broker, metadata::Metadata};
use crate::{
    controller::image::{Image, PartitionImage, TopicImage},
    group::OFFSETS_TOPIC,
    machine::{Caller, Effects},
    protocol::share::SHARE_STATE_TOPIC,
    protocol::{
        ErrorCode, Request, Response, TopicName, TopicRef, Unhashed,
        features::ApiVersionsResponse,
        metadata::{MetadataRequest, MetadataResponse, PartitionMetadata, TopicMetadata},
        topics::{
            CreateTopicsRequest, DescribeTopicPartitionsRequest, DescribeTopicPartitionsResponse, NewTopic,
            TopicDescription,
        },
    },
    time::Now,
    transaction::TRANSACTIONS_TOPIC,
    units::{NodeId, TopicId, TopicPartition},
};

impl Broker {
    /// The response to ApiVersions.
    pub(super) fn versions(&self) -> ApiVersionsResponse {
        ApiVersionsResponse {
            epoch: self.metadata.end.before(),
            transaction_version: self.transaction_version(),
            levels: Unhashed(self.metadata.image.feature_levels(self.quorum.voters_can_change())),
            release: Unhashed(self.config.kafka_version),
        }
    }

    pub(super) fn describe_cluster(
        &mut self,
        now: Now,
        caller: Caller,
        request: MetadataRequest,
        effects: &mut Effects,
    ) {
        let creates = request.allow_auto_topic_creation && self.config.auto_create_topics_enable;
        let asked = request.topics.unwrap_or_else(|| {
            self.metadata.image.names().map(|(name, _)| TopicRef::Name(name.clone())).collect()
        });
        let topics: Vec<_> = asked.into_iter().map(|asked| self.metadata.describe(asked)).collect();
        if creates {
            topics.iter().for_each(|topic| self.create_unknown(now, topic));
        }
        let image = &self.metadata.image;
        let alive = || image.brokers().filter(|(_, broker)| !broker.fenced);
        let response = MetadataResponse {
            brokers: alive().map(|(id, _)| id).collect(),
            racks: alive().filter_map(|(id, broker)| Some((id, broker.rack.clone()?))).collect(),
            fenced: image.brokers().filter(|(_, broker)| broker.fenced).map(|(id, _)| id).collect(),
            topics,
        };
        self.answer(caller, Response::Metadata(response), effects);
    }

    /// Asks the controller to create a topic that a Metadata request names, if it does not exist. Until it exists,
    /// the client gets `UnknownTopicOrPartition` and asks again.
    fn create_unknown(&mut self, now: Now, topic: &TopicMetadata) {
        let missing = Some(ErrorCode::UnknownTopicOrPartition);
        let (TopicRef::Name(name), true) = (&topic.topic, topic.error == missing) else { return };
        if name.as_str() == OFFSETS_TOPIC {
            self.create_offsets_topic(now);
        } else if name.as_str() == TRANSACTIONS_TOPIC {
            self.create_transactions_topic(now);
        } else if name.as_str() == SHARE_STATE_TOPIC {
            self.create_share_topic(now);
        } else {
            let new = NewTopic {
                name: name.clone(),
                partitions: self.config.num_partitions,
                // The key allows no greater value.
                replication_factor: u16::try_from(self.config.default_replication_factor).unwrap_or(u16::MAX),
                assignment: Vec::new(),
                config: Vec::new(),
            };
            // Each request creates one topic, so that `forward_own` can recognise and drop a second
            // request for the same topic.
            let timeout = self.config.request_timeout_ms;
            self.forward_own(now, Request::CreateTopics(CreateTopicsRequest::new([new].into(), timeout)));
        }
    }

    pub(super) fn describe_topics(
        &mut self,
        caller: Caller,
        request: DescribeTopicPartitionsRequest,
        effects: &mut Effects,
    ) {
        let image = &self.metadata.image;
        let names: Vec<TopicName> =
            request.topics.unwrap_or_else(|| image.names().map(|(name, _)| name.clone()).collect());
        let topics = names.into_iter().map(|name| self.metadata.describe_fully(name)).collect();
        let response = DescribeTopicPartitionsResponse { topics };
        self.answer(caller, Response::DescribeTopicPartitions(response), effects);
    }
}

impl Metadata {
    fn describe_fully(&mut self, name: TopicName) -> TopicDescription {
        let metadata = self.describe(TopicRef::Name(name));
        let topic = metadata.id.and_then(|id| self.image.topic(id));
        let partitions = topic.map(|topic| topic.partitions.as_slice()).unwrap_or_default();
        let eligible = partitions
            .iter()
            .map(|partition| (partition.elr.clone(), partition.last_known_elr.clone()))
            .collect();
        TopicDescription { metadata, eligible }
    }

    fn describe(&mut self, asked: TopicRef) -> TopicMetadata {
        let id = match &asked {
            TopicRef::Id(id) => Some(*id),
            TopicRef::Name(name) => self.image.topic_id(name),
        };
        match id.and_then(|id| Some((id, self.image.topic(id)?))) {
            Some((id, topic)) => TopicMetadata {
                topic: asked,
                error: None,
                name: Some(topic.name.clone()),
                id: Some(id),
                partitions: self
                    .described
                    .entry(id)
                    .or_insert_with(|| partitions(&self.image, id, topic))
                    .clone(),
            },
            None => TopicMetadata {
                error: Some(match &asked {
                    TopicRef::Id(_) => ErrorCode::UnknownTopicId,
                    TopicRef::Name(name) if name.is_legal() => ErrorCode::UnknownTopicOrPartition,
                    TopicRef::Name(_) => ErrorCode::InvalidTopic,
                }),
                topic: asked,
                name: None,
                id: None,
                partitions: [].into(),
            },
        }
    }
}

fn partitions(image: &Image, id: TopicId, topic: &TopicImage) -> Arc<[PartitionMetadata]> {
    topic
        .partitions
        .iter()
        .zip(0..)
        .map(|(state, number)| partition(image, TopicPartition::new(id, number), state))
        .collect()
}

fn partition(image: &Image, of: TopicPartition, state: &PartitionImage) -> PartitionMetadata {
    let alive = |id: &NodeId| image.broker(*id).is_some_and(|broker| !broker.fenced);
    let leader = state.leader.filter(alive);
    PartitionMetadata {
        partition: of.partition,
        error: leader.is_none().then_some(ErrorCode::LeaderNotAvailable),
        leader,
        leader_epoch: state.leader_epoch,
        replicas: state.replicas.to_vec(),
        isr: state.isr.clone(),
        offline: state
            .replicas
            .iter()
            .filter(|id| !alive(id) || image.is_offline(**id, of))
            .copied()
            .collect(),
    }
}
