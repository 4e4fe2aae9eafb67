//! The names of topics, for clients that address topics by id.
//!
//! ListOffsets, OffsetForLeaderEpoch and DeleteRecords have no field for topic ids in any version. The model's nodes
//! use names in these requests. Another client can pass its Metadata responses to
//! [`TopicNames::learn`](crate::TopicNames::learn) of the book's names. Then ids are replaced by names when a request
//! is written, and put back when the response is read.

use std::{
    collections::BTreeMap,
    sync::{Arc, PoisonError, RwLock},
};

use trial_model::{
    protocol::{TopicName, metadata::MetadataResponse},
    units::TopicId,
};

/// The names of topics by id, learned from Metadata responses. Clones share them.
#[derive(Clone, Debug, Default)]
pub struct TopicNames(Arc<RwLock<BTreeMap<TopicId, TopicName>>>);

impl TopicNames {
    /// Remembers the topics of a Metadata response.
    pub fn learn(&self, reported: &MetadataResponse) {
        let mut known = self.0.write().unwrap_or_else(PoisonError::into_inner);
        for topic in &reported.topics {
            if let (Some(id), Some(name)) = (topic.id, &topic.name)
                && known.get(&id) != Some(name)
            {
                known.insert(id, name.clone());
            }
        }
    }

    /// Replaces all topics by these.
    pub fn set(&self, topics: impl IntoIterator<Item = (TopicId, TopicName)>) {
        *self.0.write().unwrap_or_else(PoisonError::into_inner) = topics.into_iter().collect();
    }

    /// The ids of these topics, without those that are not known.
    pub(crate) fn ids<'a>(&self, names: impl Iterator<Item = &'a TopicName>) -> Vec<(TopicName, TopicId)> {
        let known = self.0.read().unwrap_or_else(PoisonError::into_inner);
        let mut wanted: BTreeMap<&TopicName, Option<TopicId>> = names.map(|name| (name, None)).collect();
        if !wanted.is_empty() {
            // A topic that was created again has the greatest of its ids.
            for (id, name) in known.iter() {
                if let Some(found) = wanted.get_mut(name) {
                    *found = Some(*id);
                }
            }
        }
        wanted.into_iter().filter_map(|(name, id)| Some((name.clone(), id?))).collect()
    }

    /// The names of all known topics, in their order.
    pub(crate) fn all(&self) -> Vec<TopicName> {
        let known = self.0.read().unwrap_or_else(PoisonError::into_inner);
        let mut names: Vec<TopicName> = known.values().cloned().collect();
        names.sort_unstable();
        names.dedup();
        names
    }

    /// How many topics are known.
    pub fn count(&self) -> usize {
        self.0.read().unwrap_or_else(PoisonError::into_inner).len()
    }

    /// The name of a topic, if it is known.
    pub fn of(&self, id: TopicId) -> Option<TopicName> {
        self.0.read().unwrap_or_else(PoisonError::into_inner).get(&id).cloned()
    }
}

#[cfg(test)]
mod tests {
    use trial_model::{
        protocol::{
            ErrorCode, PartitionRef, Request, Response, TopicRef,
            list_offsets::{
                ListOffsetsRequest, ListOffsetsResponse, OffsetSpec, PartitionListOffsets, PartitionOffsets,
            },
            metadata::TopicMetadata,
        },
        units::NodeId,
    };

    use super::*;
    use crate::{
        ClusterBook, FetchSession, FrameError, Listener, ReceivedRequest, SIZE_BYTES, read_request,
        read_response, write_request, write_response,
    };

    fn partition(topic: TopicRef) -> PartitionRef {
        PartitionRef { topic, partition: 3 }
    }

    fn asking(topic: TopicRef) -> Request {
        let spec = OffsetSpec::Earliest;
        let requested =
            PartitionListOffsets { partition: partition(topic), current_leader_epoch: None, spec };
        Request::ListOffsets(ListOffsetsRequest {
            replica: None,
            partitions: vec![requested],
            isolation: Default::default(),
        })
    }

    #[test]
    fn topic_ids_are_replaced_by_names_on_the_wire_and_put_back() {
        let (book, me) = (ClusterBook::default(), NodeId::client(1));
        let (id, name) = (TopicId(7), TopicName::from("orders"));
        let mut session = FetchSession::default();
        let mut write =
            |book: &ClusterBook| write_request(me, 1, &asking(TopicRef::Id(id)), None, &mut session, book);
        assert_eq!(
            write(&book).map(|_| ()),
            Err(FrameError::Unspeakable),
            "a request for an unknown topic id cannot be written"
        );
        let topic = TopicRef::Name(name.clone());
        let reported = TopicMetadata {
            topic: topic.clone(),
            error: None,
            name: Some(name),
            id: Some(id),
            partitions: [].into(),
        };
        book.names.learn(&MetadataResponse { topics: vec![reported], ..MetadataResponse::empty() });
        let (frame, mut call) = write(&book).expect("the topic's name is known");
        let mut theirs = FetchSession::default();
        let requested = read_request(frame.slice(SIZE_BYTES..), Listener::Broker, &mut theirs, &book);
        let Ok(ReceivedRequest::Node { call: answering, request, .. }) = requested else {
            panic!("the request must be decoded for the node: {requested:?}")
        };
        assert_eq!(request, asking(topic.clone()));
        let reported = |topic| {
            let result = Err(ErrorCode::NotLeaderOrFollower);
            let partitions = vec![PartitionOffsets { partition: partition(topic), result }];
            Response::ListOffsets(ListOffsetsResponse { partitions })
        };
        let frame = write_response(&answering, &reported(topic), &book).expect("the response can be encoded");
        let heard = read_response(&mut call, frame.slice(SIZE_BYTES..), &mut session);
        assert_eq!(heard, Ok(reported(TopicRef::Id(id))));
    }
}
