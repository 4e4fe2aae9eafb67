//! `describe_topic`: asks for the state of a topic's partitions.

use trial_model::protocol::{admin::AdminRequest, topics::DescribeTopicPartitionsRequest};

use super::{OfTopic, Operation, Part, Parts, kind};

impl Operation for kind::DescribeTopic {
    type Fields = OfTopic;

    fn request(it: &OfTopic) -> AdminRequest {
        let topics = Some(vec![it.topic.as_str().into()]);
        AdminRequest::DescribeTopicPartitions(DescribeTopicPartitionsRequest { topics })
    }

    fn parts(it: &mut OfTopic) -> Parts<'_> {
        vec![("topic", Part::Topic(&mut it.topic))]
    }
}
