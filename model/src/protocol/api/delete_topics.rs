//! DeleteTopics, key 20: deletes topics. KIP-516 (topic ids).

use alloc::{format, string::String, vec::Vec};
use core::time::Duration;

use super::{DeleteTopics, Exchange, Party, Route};
use crate::{
    protocol::{
        ErrorCode, Rare, TopicName, Unhashed,
        admin::{AdminCall, first_error},
    },
    units::TopicId,
};
use crate::{
    protocol::{
        TopicRef,
        rights::{NeedsRights, Rights, Verdict, insert_at, take_refused},
    },
    security::Operation,
};

/// Deletes topics.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct DeleteTopicsRequest {
    /// The topics that are named.
    pub topics: Vec<TopicName>,
    /// The topics that are identified by id.
    pub ids: Rare<Vec<TopicId>>,
    /// How long the controller may take.
    pub timeout: Duration,
}

impl DeleteTopicsRequest {
    /// A request that deletes the topics with these names.
    pub fn named(topics: Vec<TopicName>, timeout: Duration) -> DeleteTopicsRequest {
        DeleteTopicsRequest { topics, ids: Rare::default(), timeout }
    }
}

/// One result for each topic, in order.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct DeleteTopicsResponse {
    /// The topics that were named, with their ids if they are deleted.
    pub topics: Vec<(TopicName, Result<Unhashed<TopicId>, ErrorCode>)>,
    /// The topics that were identified by id, with their names if they are deleted.
    pub ids: Rare<Vec<(TopicId, Result<TopicName, ErrorCode>)>>,
}

impl Exchange for DeleteTopics {
    type Request = DeleteTopicsRequest;
    type Response = DeleteTopicsResponse;

    const ROUTES: &'static [Route] =
        &[(Party::Clients, Party::Brokers), (Party::Brokers, Party::Controllers)];

    fn refused(request: &DeleteTopicsRequest, error: ErrorCode) -> DeleteTopicsResponse {
        DeleteTopicsResponse {
            topics: request.topics.iter().map(|name| (name.clone(), Err(error))).collect(),
            ids: Rare(request.ids.iter().map(|id| (*id, Err(error))).collect()),
        }
    }

    fn refuse(response: &mut DeleteTopicsResponse, error: ErrorCode) {
        response.topics.iter_mut().for_each(|(_, result)| *result = Err(error));
        response.ids.0.iter_mut().for_each(|(_, result)| *result = Err(error));
    }

    fn has(response: &DeleteTopicsResponse, error: ErrorCode) -> bool {
        let named = response.topics.iter().filter_map(|(_, result)| result.as_ref().err());
        let by_id = response.ids.iter().filter_map(|(_, result)| result.as_ref().err());
        named.chain(by_id).any(|it| *it == error)
    }
}

impl NeedsRights for DeleteTopics {
    /// Only a client that may describe a topic learns whether it exists.
    fn authorize(
        request: &mut DeleteTopicsRequest,
        rights: &mut Rights<'_>,
    ) -> Verdict<DeleteTopicsResponse> {
        if rights.has_on_cluster(Operation::Delete) {
            return Verdict::WHOLE;
        }
        let ids = core::mem::take(&mut request.ids);
        let check = |name: &TopicName| {
            rights.topic(Operation::Describe, name)?;
            if rights.knows(name) {
                rights.topic(Operation::Delete, name)
            } else {
                Err(ErrorCode::UnknownTopicOrPartition)
            }
        };
        let mut refused = take_refused::<Self, _>(request, |it| &mut it.topics, check);
        let mut by_id = DeleteTopicsRequest { topics: Vec::new(), ids, timeout: request.timeout };
        let check = |id: &TopicId| rights.topic_ref(Operation::Delete, &TopicRef::Id(*id));
        refused.extend(take_refused::<Self, _>(&mut by_id, |it| &mut it.ids.0, check));
        request.ids = by_id.ids;
        Verdict::Allowed(refused)
    }

    fn insert(response: &mut DeleteTopicsResponse, at: usize, refused: DeleteTopicsResponse) {
        insert_at(&mut response.topics, at, refused.topics);
        insert_at(&mut response.ids.0, at, refused.ids.0);
    }
}

impl AdminCall for DeleteTopics {
    fn in_words(request: &DeleteTopicsRequest) -> String {
        match request.topics.as_slice() {
            [name] if request.ids.is_empty() => format!("delete topic {name}"),
            topics => format!("delete {} topics", topics.len() + request.ids.len()),
        }
    }

    fn result(response: &DeleteTopicsResponse) -> Result<(), ErrorCode> {
        let named = response.topics.iter().map(|(_, result)| result.as_ref().err().copied());
        first_error(named.chain(response.ids.iter().map(|(_, result)| result.as_ref().err().copied())))
    }
}
