//! `create_topic`: creates a topic.

use trial_model::{
    protocol::{
        admin::{AdminRequest, REQUEST_TIMEOUT},
        topics::{CreateTopicsRequest, NewTopic},
    },
    units::NodeId,
};

use super::{ClusterChange, Operation, Part, Parts, kind};
use crate::file::Topic;

impl Operation for kind::CreateTopic {
    type Fields = Topic;

    fn request(it: &Topic) -> AdminRequest {
        AdminRequest::CreateTopics(CreateTopicsRequest::new(vec![new_topic(it)], REQUEST_TIMEOUT))
    }

    fn parts(it: &mut Topic) -> Parts<'_> {
        vec![("name", Part::NewTopic(it))]
    }

    fn change(it: &Topic) -> Option<ClusterChange<'_>> {
        Some(ClusterChange::NewTopic(it))
    }
}

/// A topic of the scenario as a request to create it.
pub fn new_topic(topic: &Topic) -> NewTopic {
    let assignment = topic.assignment.iter().flatten();
    // Kafka refuses a request that has both numbers and an assignment.
    let is_assigned = topic.assignment.is_some();
    let replication = u16::try_from(topic.replication).unwrap_or(u16::MAX);
    NewTopic {
        name: topic.name.as_str().into(),
        partitions: if is_assigned { u32::MAX } else { topic.partitions },
        replication_factor: if is_assigned { u16::MAX } else { replication },
        assignment: assignment
            .map(|replicas| replicas.iter().copied().map(NodeId::broker).collect())
            .collect(),
        config: topic.config.iter().map(|(key, setting)| (key.clone(), setting.0.clone())).collect(),
    }
}
