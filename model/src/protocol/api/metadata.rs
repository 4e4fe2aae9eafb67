//! Metadata, key 3: topics and the leaders of their partitions. KIP-320 (leader epochs), KIP-516 (topic ids).

use alloc::{sync::Arc, vec::Vec};
use core::hash::{Hash, Hasher};

use super::{Exchange, Metadata, PER_PARTITION};
use crate::{
    protocol::rights::{NeedsRights, Rights, Sees, Verdict, insert_at, take_refused},
    security::{Operation, Resource},
};
use crate::{
    protocol::{ErrorCode, TopicName, TopicRef},
    units::{LeaderEpoch, NodeId, NodeSet, TopicId},
};

/// Asks for topics.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct MetadataRequest {
    /// The topics; `None` for all.
    pub topics: Option<Vec<TopicRef>>,
    /// Whether the broker may create unknown topics (`allow.auto.create.topics`).
    pub allow_auto_topic_creation: bool,
}

/// The metadata as the responding broker knows it. It may be outdated.
#[derive(Clone, Debug, Eq)]
pub struct MetadataResponse {
    /// The registered brokers that are not fenced, in order.
    pub brokers: NodeSet,
    /// The `broker.rack` of those brokers that have one, in order.
    pub racks: Vec<(NodeId, Arc<str>)>,
    /// The registered brokers that are fenced. Only the frames of DescribeCluster tell them (KIP-1073).
    pub fenced: NodeSet,
    /// The topics in the order of the request; in the order of their names if all were requested.
    pub topics: Vec<TopicMetadata>,
}

/// Compares what a Metadata frame carries, which leaves out the fenced brokers.
impl PartialEq for MetadataResponse {
    fn eq(&self, other: &MetadataResponse) -> bool {
        let MetadataResponse { brokers, racks, topics, fenced: _ } = self;
        (brokers, racks, topics) == (&other.brokers, &other.racks, &other.topics)
    }
}

/// Without racks, only brokers and topics are hashed: a run without racks keeps its digest.
impl Hash for MetadataResponse {
    fn hash<H: Hasher>(&self, state: &mut H) {
        let MetadataResponse { brokers, racks, topics, fenced: _ } = self;
        (brokers, topics).hash(state);
        if !racks.is_empty() {
            racks.hash(state);
        }
    }
}

/// One topic.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct TopicMetadata {
    /// The topic as in the request.
    pub topic: TopicRef,
    /// The error, if there is nothing more to say about the topic.
    pub error: Option<ErrorCode>,
    /// Its name, if known.
    pub name: Option<TopicName>,
    /// Its id, if known.
    pub id: Option<TopicId>,
    /// The partitions, in order. All clients that get the same answer share one list.
    pub partitions: Arc<[PartitionMetadata]>,
}

/// One partition.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct PartitionMetadata {
    /// The partition's number, from zero.
    pub partition: u32,
    /// `LeaderNotAvailable` if there is no leader or it is not alive.
    pub error: Option<ErrorCode>,
    /// The leader, if there is one.
    pub leader: Option<NodeId>,
    /// The leader epoch.
    pub leader_epoch: LeaderEpoch,
    /// The assigned replicas, the preferred leader first.
    pub replicas: Vec<NodeId>,
    /// The in-sync replicas.
    pub isr: NodeSet,
    /// The replicas on brokers that are fenced or not registered.
    pub offline: NodeSet,
}

impl Exchange for Metadata {
    type Request = MetadataRequest;
    type Response = MetadataResponse;

    fn refused(request: &MetadataRequest, error: ErrorCode) -> MetadataResponse {
        let refused = |topic: &TopicRef| TopicMetadata::refused(topic.clone(), error);
        let topics = request.topics.iter().flatten().map(refused).collect();
        MetadataResponse { topics, ..MetadataResponse::empty() }
    }

    fn size_of_response(response: &MetadataResponse) -> usize {
        response.topics.iter().map(|topic| (1 + topic.partitions.len()) * PER_PARTITION).sum()
    }
}

impl NeedsRights for Metadata {
    /// A topic that the request would create needs `Create`, too.
    fn authorize(request: &mut MetadataRequest, rights: &mut Rights<'_>) -> Verdict<MetadataResponse> {
        if request.topics.is_none() {
            return Verdict::WHOLE;
        }
        let needs_create = request.allow_auto_topic_creation
            && rights.creates_topics()
            && !rights.has_on_cluster(Operation::Create);
        let check = |topic: &TopicRef| {
            rights.topic_ref(Operation::Describe, topic)?;
            match topic {
                TopicRef::Name(name) if needs_create && !rights.knows(name) => {
                    rights.topic(Operation::Create, name)
                }
                _ => Ok(()),
            }
        };
        Verdict::Allowed(take_refused::<Self, _>(request, |it| it.topics.get_or_insert_default(), check))
    }

    fn insert(response: &mut MetadataResponse, at: usize, refused: MetadataResponse) {
        insert_at(&mut response.topics, at, refused.topics);
    }

    fn conceal(response: &mut MetadataResponse, sees: Sees<'_>) {
        response.topics.retain(|it| it.is_seen(sees));
    }
}

impl MetadataResponse {
    /// No brokers and no topics.
    pub fn empty() -> MetadataResponse {
        MetadataResponse {
            brokers: NodeSet::new(),
            racks: Vec::new(),
            fenced: NodeSet::new(),
            topics: Vec::new(),
        }
    }

    /// The rack of a broker, if it has one.
    pub fn rack_of(&self, broker: NodeId) -> Option<&Arc<str>> {
        self.racks.iter().find(|(it, _)| *it == broker).map(|(_, rack)| rack)
    }
}

impl TopicMetadata {
    /// Whether the receiver may learn of the topic.
    pub(super) fn is_seen(&self, sees: Sees<'_>) -> bool {
        self.name.as_ref().is_none_or(|name| sees(Operation::Describe, &Resource::topic(name)))
    }

    /// A topic with an error, and nothing else.
    pub fn refused(topic: TopicRef, error: ErrorCode) -> TopicMetadata {
        TopicMetadata { topic, error: Some(error), name: None, id: None, partitions: [].into() }
    }
}
