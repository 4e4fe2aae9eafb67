//! `create_partitions`: adds partitions to a topic.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use trial_model::protocol::{
    admin::{AdminRequest, REQUEST_TIMEOUT},
    topics::CreatePartitionsRequest,
};

use super::{ClusterChange, Operation, Part, Parts, kind};

/// Adds partitions to a topic.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct CreatePartitions {
    /// Name of the topic.
    pub topic: String,
    /// The new total number of partitions, the existing ones included.
    pub total: u32,
}

impl Operation for kind::CreatePartitions {
    type Fields = CreatePartitions;

    fn request(it: &CreatePartitions) -> AdminRequest {
        let topics = vec![(it.topic.as_str().into(), it.total)];
        AdminRequest::CreatePartitions(CreatePartitionsRequest::new(topics, REQUEST_TIMEOUT))
    }

    fn parts(it: &mut CreatePartitions) -> Parts<'_> {
        vec![("topic", Part::Topic(&mut it.topic))]
    }

    fn change(it: &CreatePartitions) -> Option<ClusterChange<'_>> {
        Some(ClusterChange::MorePartitions(&it.topic, it.total))
    }
}
