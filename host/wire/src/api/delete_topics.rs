//! DeleteTopics (API key 20).

use std::ops::RangeInclusive;

use kacrab_protocol::{
    KafkaUuid,
    generated::{
        delete_topics_request::{DeleteTopicState, DeleteTopicsRequestData},
        delete_topics_response::{DeletableTopicResult, DeleteTopicsResponseData},
    },
};
use trial_model::{
    protocol::{
        ErrorCode, Rare, Request, TopicName, TopicRef, Unhashed,
        api::DeleteTopics,
        topics::{DeleteTopicsRequest, DeleteTopicsResponse},
    },
    units::TopicId,
};

use super::{Caller, Codec, Divided, Instead, since};
use crate::{
    book::ClusterBook,
    call::{Call, Echo, RefusedTopic},
    convert::*,
    frame::{FrameError, impl_messages},
    messages, permissions,
    refusal::{InjectedError, NamedParts, RequestParts, inject, replace},
    topics::{message, refused},
};
use trial_model::security::{Operation, Resource};

impl_messages!(DeleteTopicsRequestData, DeleteTopicsResponseData);

impl Codec for DeleteTopics {
    type Node = Self;
    type RequestData = DeleteTopicsRequestData;
    type ResponseData = DeleteTopicsResponseData;

    const KEY: i16 = 20;
    const BROKERS: Option<RangeInclusive<i16>> = Some(1..=6);
    const CONTROLLERS: Option<RangeInclusive<i16>> = Some(1..=6);
    const NAMES: NamedParts = NamedParts::TOPICS;
    /// A response of the model does not say whether a topic was asked for by name or by id.
    const NEEDS_REQUEST: bool = true;

    fn read_request(
        data: DeleteTopicsRequestData,
        call: &mut Call,
        _: Caller<'_>,
    ) -> Result<DeleteTopicsRequest, Instead<DeleteTopicsResponseData>> {
        let mut topics: Vec<TopicName> = data.topic_names.iter().map(|name| name.as_str().into()).collect();
        let (mut ids, mut refused) = (Vec::new(), Vec::new());
        for DeleteTopicState { name, topic_id, .. } in data.topics {
            let why = match &name {
                Some(name) if topic_id.is_nil() => {
                    topics.push(name.as_str().into());
                    continue;
                }
                None if !topic_id.is_nil() => {
                    ids.push(call.foreign_ids.id(topic_id));
                    continue;
                }
                Some(_) => "The request has both the name and the id of a topic.",
                None => "The request has neither the name nor the id of a topic.",
            };
            let error = ErrorCode::InvalidRequest.code();
            refused.push(RefusedTopic { name, id: topic_id, error, why: why.into() });
        }
        call.echo = Echo::Topics(refused);
        Ok(DeleteTopicsRequest { topics, ids: Rare(ids), timeout: millis(data.timeout_ms) })
    }

    fn write_response(
        response: &DeleteTopicsResponse,
        call: &Call,
        book: &ClusterBook,
    ) -> DeleteTopicsResponseData {
        let uuid = |id| call.foreign_ids.uuid(id);
        // Clients know the error since version 3.
        let code = |code| match code {
            _ if call.version >= 3 || code != ErrorCode::TopicDeletionDisabled.code() => code,
            _ => ErrorCode::InvalidRequest.code(),
        };
        // If the request mentions a topic by name and by id, the result has both.
        let by_both = |name: &TopicName| match call.administrative.as_deref() {
            Some(Request::DeleteTopics(request)) if !request.ids.is_empty() => {
                let id = book.names.ids([name].into_iter()).first().map(|(_, id)| *id);
                id.filter(|id| request.ids.contains(id))
            }
            _ => None,
        };
        let named = response.topics.iter().map(|(name, result)| DeletableTopicResult {
            name: Some(string(name.as_str())),
            topic_id: result
                .as_ref()
                .ok()
                .map(|id| **id)
                .or_else(|| by_both(name))
                .map_or(KafkaUuid::ZERO, uuid),
            error_code: code(error_of(result)),
            error_message: message(name, result, call),
            ..Default::default()
        });
        // A client that may not delete a topic learns its name only if it may describe it.
        let seen = |id| {
            book.names.of(id).filter(|it| {
                call.rights.is_some() && permissions::allows(call, Operation::Describe, &Resource::topic(it))
            })
        };
        let by_id = response.ids.iter().map(|(id, result)| DeletableTopicResult {
            name: match result {
                Err(ErrorCode::TopicAuthorizationFailed) => seen(*id),
                _ => result.clone().ok(),
            }
            .map(|name| string(name.as_str())),
            topic_id: uuid(*id),
            error_code: error_of(result),
            error_message: result.as_ref().err().map(|error| string(&message_by_id(uuid(*id), *error))),
            ..Default::default()
        });
        let refused = refused(call).iter().map(|topic| DeletableTopicResult {
            name: topic.name.clone(),
            topic_id: topic.id,
            error_code: topic.error,
            error_message: Some(string(&topic.why)),
            ..Default::default()
        });
        DeleteTopicsResponseData {
            responses: named.chain(by_id).chain(refused).collect(),
            ..Default::default()
        }
    }

    fn write_request(
        request: &DeleteTopicsRequest,
        call: &mut Call,
        _: &ClusterBook,
    ) -> DeleteTopicsRequestData {
        let names = request.topics.iter().map(|name| string(name.as_str()));
        let mut data =
            DeleteTopicsRequestData { timeout_ms: millis_number(request.timeout), ..Default::default() };
        if call.version >= 6 {
            let state = |name| DeleteTopicState { name: Some(name), ..Default::default() };
            let by_id = request.ids.iter().map(|id| DeleteTopicState {
                name: None,
                topic_id: call.foreign_ids.uuid(*id),
                ..Default::default()
            });
            data.topics = names.map(state).chain(by_id).collect();
        } else {
            data.topic_names = names.collect();
        }
        data
    }

    fn read_response(
        data: DeleteTopicsResponseData,
        call: &mut Call,
    ) -> Result<DeleteTopicsResponse, FrameError> {
        let mut response = DeleteTopicsResponse { topics: Vec::new(), ids: Rare::default() };
        let asked_by_id: Vec<TopicId> = match call.administrative.as_deref() {
            Some(Request::DeleteTopics(request)) => request.ids.0.clone(),
            _ => Vec::new(),
        };
        for topic in data.responses {
            let id = call.foreign_ids.id(topic.topic_id);
            let name = topic.name.as_ref().map(|name| TopicName::from(name.as_str()));
            match name {
                Some(name) if !asked_by_id.contains(&id) => {
                    response.topics.push((name, result(topic.error_code, Unhashed(id))));
                }
                name => {
                    let result = result(topic.error_code, name.unwrap_or_else(|| "".into()));
                    response.ids.0.push((id, result));
                }
            }
        }
        Ok(response)
    }

    /// The deleted topic's id since 6.
    fn carrying(_: &DeleteTopicsRequest) -> RangeInclusive<i16> {
        since(6)
    }

    fn divide(request: &DeleteTopicsRequest, chosen: &RequestParts) -> Option<Divided<DeleteTopicsRequest>> {
        let is_chosen = |id: &TopicId| chosen.has_topic(&TopicRef::Id(*id));
        let (mut refused, mut rest) = (request.clone(), request.clone());
        refused.topics.retain(|name| chosen.has_name(name));
        refused.ids.0.retain(is_chosen);
        rest.topics.retain(|name| !chosen.has_name(name));
        rest.ids.0.retain(|id| !is_chosen(id));
        let is_empty = |request: &DeleteTopicsRequest| request.topics.is_empty() && request.ids.is_empty();
        let rest = (!is_empty(&rest)).then_some(rest);
        (!is_empty(&refused)).then_some((refused, rest))
    }

    fn join(answer: &mut DeleteTopicsResponse, refused: DeleteTopicsResponse, _: &RequestParts) {
        replace(&mut answer.topics, refused.topics, |it| it.0.clone());
        replace(&mut answer.ids.0, refused.ids.0, |it| it.0);
    }

    fn inject(data: &mut DeleteTopicsResponseData, error: &InjectedError) {
        inject!(error, data: responses [error_code error_message]);
    }

    #[cfg(test)]
    fn samples() -> Vec<(DeleteTopicsRequest, DeleteTopicsResponse)> {
        use crate::tests::samples::*;

        let request = DeleteTopicsRequest {
            topics: vec!["a".into(), "b".into()],
            ids: Rare(vec![TopicId(8), TopicId(7)]),
            timeout: MS(9),
        };
        let response = DeleteTopicsResponse {
            topics: vec![
                ("a".into(), Ok(Unhashed(TopicId(9)))),
                ("b".into(), Err(ErrorCode::UnknownTopicOrPartition)),
            ],
            ids: Rare(vec![(TopicId(8), Ok("c".into())), (TopicId(7), Err(ErrorCode::UnknownTopicId))]),
        };
        let by_name = DeleteTopicsRequest { ids: Rare::default(), ..request.clone() };
        let answered = DeleteTopicsResponse { ids: Rare::default(), ..response.clone() };
        vec![(request, response), (by_name, answered)]
    }
}

fn message_by_id(id: KafkaUuid, error: ErrorCode) -> String {
    match error {
        ErrorCode::UnknownTopicId => format!("There is no topic with the id {id}."),
        ErrorCode::InvalidRequest => format!("The request mentions the topic with the id {id} twice."),
        _ => messages::general(error),
    }
}
