//! `delete_topic`: deletes a topic.

use trial_model::protocol::{
    admin::{AdminRequest, REQUEST_TIMEOUT},
    topics::DeleteTopicsRequest,
};

use super::{ClusterChange, OfTopic, Operation, Part, Parts, kind};

impl Operation for kind::DeleteTopic {
    type Fields = OfTopic;

    fn request(it: &OfTopic) -> AdminRequest {
        let names = vec![it.topic.as_str().into()];
        AdminRequest::DeleteTopics(DeleteTopicsRequest::named(names, REQUEST_TIMEOUT))
    }

    fn parts(it: &mut OfTopic) -> Parts<'_> {
        vec![("topic", Part::Topic(&mut it.topic))]
    }

    fn change(it: &OfTopic) -> Option<ClusterChange<'_>> {
        Some(ClusterChange::NoTopic(&it.topic))
    }
}
