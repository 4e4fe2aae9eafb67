//! Requests to the cluster's brokers: waits until all of them are ready, creates topics, sets quotas, lists topics.

use std::{sync::Arc, time::Duration};

use trial_model::{
    protocol::{
        ErrorCode, Request, Response, TopicName, TopicRef,
        metadata::{MetadataRequest, MetadataResponse, TopicMetadata},
        quotas::{AlterClientQuotasRequest, DescribeClientQuotasRequest, DescribeClientQuotasResponse},
        topics::{CreateTopicsRequest, NewTopic},
    },
    units::{NodeId, NodeRole, NodeSet},
};
use trial_wire::{FetchSession, read_response, write_request};

use crate::{
    files::home::StartError,
    net::{
        frames::{self, FrameReader},
        streams::{self, AddressBook},
    },
    runtime::TcpStream,
};

/// The client that sends these requests. Users' clients count from one.
const SETUP: NodeId = NodeId::client(0);
/// How long a broker may take to respond.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(10);
/// The pause between two attempts.
pub(crate) const RETRY_BACKOFF: Duration = Duration::from_millis(10);
/// The largest expected response, in bytes.
const MAX_RESPONSE: usize = 16 << 20;

/// Waits until every broker serves requests, and creates the topics.
pub(crate) async fn until_ready(book: Arc<AddressBook>, topics: Vec<NewTopic>) -> Result<(), StartError> {
    let brokers = brokers_of(&book);
    wait_for(&book, brokers.as_slice(), Some(Vec::new()), |it| it.brokers == brokers).await;
    let created = create_topics(&book, brokers.as_slice(), &topics).await;
    created.map_err(|(topic, error)| StartError::Topic { topic: topic.to_string(), error })
}

fn brokers_of(book: &AddressBook) -> NodeSet {
    book.endpoints.keys().copied().filter(|id| id.role() == NodeRole::Broker).collect()
}

/// Creates topics, and waits until these brokers know them. Existing topics stay as they are.
///
/// Retries without a time limit, since brokers may still be starting. Fails only if a topic is invalid, and returns its
/// name and the error.
pub(crate) async fn create_topics(
    book: &AddressBook,
    brokers: &[NodeId],
    topics: &[NewTopic],
) -> Result<(), (TopicName, ErrorCode)> {
    if topics.is_empty() {
        return Ok(());
    }
    let mut missing = topics.to_vec();
    while !missing.is_empty() {
        for broker in brokers {
            let request = CreateTopicsRequest::new(missing.clone(), Duration::from_secs(5));
            let response = try_request(book, *broker, &Request::CreateTopics(request)).await;
            let Some(Response::CreateTopics(response)) = response else { continue };
            for (name, result) in response.topics {
                match result {
                    Ok(_) | Err(ErrorCode::TopicAlreadyExists) => missing.retain(|topic| topic.name != name),
                    // More brokers may still register.
                    Err(ErrorCode::InvalidReplicationFactor | ErrorCode::InvalidReplicaAssignment) => {}
                    Err(error) if error.is_retriable() => {}
                    Err(error) => return Err((name, error)),
                }
            }
            break;
        }
        if !missing.is_empty() {
            tokio::time::sleep(RETRY_BACKOFF).await;
        }
    }
    // The broker that created the topics may know them earlier than the others.
    let named = topics.iter().map(|topic| TopicRef::Name(topic.name.clone())).collect();
    wait_for(book, brokers, Some(named), |it| it.topics.iter().all(|topic| topic.error.is_none())).await;
    Ok(())
}

/// Waits until every broker sees all brokers, and a leader and a full ISR for each partition.
#[cfg(not(feature = "madsim"))]
pub(crate) async fn wait_for_replicas(book: &AddressBook) {
    let brokers = brokers_of(book);
    let is_whole = |it: &MetadataResponse| {
        let mut partitions = it.topics.iter().flat_map(|topic| topic.partitions.iter());
        it.brokers == brokers && partitions.all(|it| it.leader.is_some() && it.isr.len() == it.replicas.len())
    };
    wait_for(book, brokers.as_slice(), None, is_whole).await;
}

/// Asks each broker for the metadata of these topics, or of all, until its response is as wanted.
async fn wait_for(
    book: &AddressBook,
    brokers: &[NodeId],
    topics: Option<Vec<TopicRef>>,
    is_wanted: impl Fn(&MetadataResponse) -> bool,
) {
    let request = Request::Metadata(MetadataRequest { topics, allow_auto_topic_creation: false });
    for broker in brokers {
        while !matches!(try_request(book, *broker, &request).await, Some(Response::Metadata(it)) if is_wanted(&it))
        {
            tokio::time::sleep(RETRY_BACKOFF).await;
        }
    }
}

/// Sets and removes quotas, and waits until every broker knows them. Retries without a time limit. Fails with the error of
/// an entity that is refused.
pub(crate) async fn alter_quotas(
    book: &AddressBook,
    brokers: &[NodeId],
    request: &AlterClientQuotasRequest,
) -> Result<(), ErrorCode> {
    loop {
        if let Some(Response::AlterClientQuotas(response)) =
            ask_any(book, brokers, &Request::AlterClientQuotas(request.clone())).await
        {
            match response.entries.iter().find_map(|(_, result)| result.err()) {
                None => break,
                Some(error) if error.is_retriable() => {}
                Some(error) => return Err(error),
            }
        }
        tokio::time::sleep(RETRY_BACKOFF).await;
    }
    let all = Request::DescribeClientQuotas(DescribeClientQuotasRequest {
        user: None,
        client_id: None,
        strict: false,
    });
    for broker in brokers.iter().filter(|_| !request.validate_only) {
        while !matches!(try_request(book, *broker, &all).await, Some(Response::DescribeClientQuotas(known)) if has_all(&known, request))
        {
            tokio::time::sleep(RETRY_BACKOFF).await;
        }
    }
    Ok(())
}

/// Whether a broker has applied all changes of a request.
fn has_all(known: &DescribeClientQuotasResponse, request: &AlterClientQuotasRequest) -> bool {
    request.entries.iter().all(|(entity, changes)| {
        let limits = || known.entries.iter().flatten().filter(|it| it.0 == *entity).flat_map(|it| &it.1);
        changes.iter().all(|(kind, limit)| limits().find(|it| it.0 == *kind).map(|it| it.1) == *limit)
    })
}

/// All topics with their partitions. Empty if no broker responds.
#[cfg(not(feature = "madsim"))]
pub(crate) async fn topics(book: &AddressBook, brokers: &[NodeId]) -> Vec<TopicMetadata> {
    let request = Request::Metadata(MetadataRequest { topics: None, allow_auto_topic_creation: false });
    match ask_any(book, brokers, &request).await {
        Some(Response::Metadata(response)) => response.topics,
        _ => Vec::new(),
    }
}

/// Asks for a topic as a producer does, so that the brokers create it if their settings allow that. Waits for the new topic
/// as long as a request may take. `None` if it does not come.
#[cfg(feature = "madsim")]
pub(crate) async fn topic(book: &AddressBook, brokers: &[NodeId], name: TopicName) -> Option<TopicMetadata> {
    let topics = Some(vec![TopicRef::Name(name)]);
    let request = Request::Metadata(MetadataRequest { topics, allow_auto_topic_creation: true });
    let deadline = tokio::time::Instant::now() + REQUEST_TIMEOUT;
    while tokio::time::Instant::now() < deadline {
        let Response::Metadata(response) = ask_any(book, brokers, &request).await? else { return None };
        if let Some(topic) = response.topics.into_iter().find(|topic| !topic.partitions.is_empty()) {
            return Some(topic);
        }
        tokio::time::sleep(RETRY_BACKOFF).await;
    }
    None
}

/// The response of the first of `brokers` that responds within a second.
pub(crate) async fn ask_any(book: &AddressBook, brokers: &[NodeId], request: &Request) -> Option<Response> {
    for broker in brokers {
        let answer = tokio::time::timeout(Duration::from_secs(1), send_request(book, *broker, request));
        if let Ok(Some(response)) = answer.await {
            return Some(response);
        }
    }
    None
}

/// Sends one request to a broker. `None` if there is no valid response in time.
async fn try_request(book: &AddressBook, broker: NodeId, request: &Request) -> Option<Response> {
    tokio::time::timeout(REQUEST_TIMEOUT, send_request(book, broker, request)).await.ok().flatten()
}

async fn send_request(book: &AddressBook, broker: NodeId, request: &Request) -> Option<Response> {
    let endpoint = book.endpoints.get(&broker)?;
    let mut stream = TcpStream::connect((endpoint.host.as_str(), endpoint.port)).await.ok()?;
    let mut session = FetchSession::default();
    let (frame, mut call) = write_request(SETUP, 1, request, None, &mut session, book).ok()?;
    let (mut reader, mut writer) = streams::to_node(&mut stream, book).await.ok()?;
    frames::send(&mut writer, &frame).await.ok()?;
    let answer = FrameReader::new(MAX_RESPONSE).next(&mut reader).await.ok()?;
    read_response(&mut call, answer, &mut session).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn request_faults_recognise_these_requests() {
        assert_eq!(SETUP.to_string(), crate::faults::interference::SETUP_CLIENT);
    }
}
