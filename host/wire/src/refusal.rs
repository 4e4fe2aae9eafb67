//! Puts errors that a test has chosen into responses, in place of the node's own answer.
//!
//! [`refuse`] takes the chosen parts out of a request: some partitions, topics or groups, or everything. The node
//! handles the rest, and [`Refusal::write`] adds the refused parts to its response. Each error appears where this
//! version of the API has a field for it. The files of the APIs say what a request names, and where a response has
//! errors.

use std::collections::BTreeMap;

use bytes::Bytes;
use kacrab_protocol::KafkaString;
use trial_model::{
    protocol::{
        ErrorCode, NamedPartition, PartitionRef, Request, Response, TopicName, TopicRef,
        configs::ConfigOwner, metadata::TopicMetadata,
    },
    units::{GroupId, TopicId},
};

use crate::{
    api::api_versions,
    book::ClusterBook,
    call::{Call, Echo},
    convert::string,
    entry,
    frame::{self, FrameError},
    server::write_response,
    session::FetchSession,
    versions::Listener,
    vocabulary::{Api, KafkaError},
};

/// Chooses the parts of a request that get an error. A field that is `None` chooses everything.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RequestParts {
    /// This topic. Its id is needed for versions that have ids instead of names.
    pub topic: Option<(TopicName, Option<TopicId>)>,
    /// The partition with this number.
    pub partition: Option<u32>,
    /// This group. For FindCoordinator also this transactional id.
    pub group: Option<GroupId>,
}

impl RequestParts {
    pub(crate) fn has_topic(&self, topic: &TopicRef) -> bool {
        self.topic.as_ref().is_none_or(|(name, id)| match topic {
            TopicRef::Name(other) => other == name,
            TopicRef::Id(other) => Some(*other) == *id,
        })
    }

    pub(crate) fn has_name(&self, topic: &TopicName) -> bool {
        self.topic.as_ref().is_none_or(|(name, _)| name == topic)
    }

    pub(crate) fn has(&self, partition: &PartitionRef) -> bool {
        self.has_topic(&partition.topic) && self.partition.is_none_or(|it| it == partition.partition)
    }

    pub(crate) fn has_named(&self, partition: &NamedPartition) -> bool {
        self.has_name(&partition.topic) && self.partition.is_none_or(|it| it == partition.partition)
    }

    pub(crate) fn has_group(&self, group: &GroupId) -> bool {
        self.group.as_ref().is_none_or(|chosen| chosen == group)
    }

    pub(crate) fn has_settings_of(&self, owner: &ConfigOwner) -> bool {
        match owner {
            ConfigOwner::Topic(name) => self.has_name(name),
            ConfigOwner::Broker(_) | ConfigOwner::AllBrokers | ConfigOwner::Group(_) => self.topic.is_none(),
        }
    }

    /// Whether whole groups are chosen, not single topics or partitions.
    pub(crate) fn is_of_groups(&self) -> bool {
        self.topic.is_none() && self.partition.is_none()
    }
}

/// What the requests of an API can name.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct NamedParts {
    /// Topics.
    pub topics: bool,
    /// Partitions of topics.
    pub partitions: bool,
    /// Groups.
    pub groups: bool,
}

impl NamedParts {
    pub(crate) const NOTHING: NamedParts = NamedParts { topics: false, partitions: false, groups: false };
    pub(crate) const TOPICS: NamedParts = NamedParts { topics: true, ..Self::NOTHING };
    pub(crate) const PARTITIONS: NamedParts = NamedParts { partitions: true, ..Self::TOPICS };
    pub(crate) const GROUPS: NamedParts = NamedParts { groups: true, ..Self::NOTHING };
    pub(crate) const ALL: NamedParts = NamedParts { groups: true, ..Self::PARTITIONS };
}

/// What the requests of an API can name, and [`RequestParts`] can choose.
pub fn named_parts(api: Api) -> NamedParts {
    entry::find(api.key()).map_or(NamedParts::NOTHING, |api| api.names)
}

/// The parts of a request that get an error, and the rest of the request.
#[derive(Clone, Debug)]
pub struct Refusal {
    /// The request for the other parts. `None` if no part is left for the node.
    pub rest: Option<Request>,
    /// The response to the refused parts. It has [`PLACEHOLDER`] as their error.
    refused: Response,
    chosen: RequestParts,
    error: KafkaError,
    /// Whether every error field of the response gets the error. Needed where `refused` has no field for it.
    everywhere: bool,
}

/// Stands for the error until the frame is written, since the model does not know all of Kafka's errors. No node sends
/// this error.
pub(crate) const PLACEHOLDER: ErrorCode = ErrorCode::NetworkException;

/// What is known when a request is refused.
pub(crate) struct Refusing<'a> {
    pub(crate) call: &'a Call,
    pub(crate) session: &'a FetchSession,
    pub(crate) chosen: &'a RequestParts,
    pub(crate) error: KafkaError,
}

/// The response to the refused parts of a request, and the request for the rest: as in [`Refusal`].
pub(crate) struct Refused<Request, Response> {
    pub(crate) response: Response,
    pub(crate) rest: Option<Request>,
    pub(crate) everywhere: bool,
}

/// Refuses the chosen parts of a request. `session` is the fetch session that the request was read with. The session
/// must [remember its partitions](FetchSession::remembering).
///
/// `None` if the request has none of these parts, or has no response, or if only brokers and controllers send it.
pub fn refuse(
    call: &Call,
    request: &Request,
    session: &FetchSession,
    chosen: &RequestParts,
    error: KafkaError,
) -> Option<Refusal> {
    let api = entry::find(call.key)?;
    api.supported(Listener::Broker)?;
    let refused = (api.refuse)(request, &Refusing { call, session, chosen, error })?;
    let (rest, chosen, everywhere) = (refused.rest, chosen.clone(), refused.everywhere);
    Some(Refusal { rest, refused: refused.response, chosen, error, everywhere })
}

/// Divides a request by one of its lists. `None` if no element is chosen.
pub(crate) fn divide<Request: Clone, T>(
    request: &Request,
    list: impl Fn(&mut Request) -> &mut Vec<T>,
    is_chosen: impl Fn(&T) -> bool,
) -> Option<(Request, Option<Request>)> {
    let (mut chosen, mut rest) = (request.clone(), request.clone());
    list(&mut chosen).retain(|it| is_chosen(it));
    list(&mut rest).retain(|it| !is_chosen(it));
    let has_rest = !list(&mut rest).is_empty();
    (!list(&mut chosen).is_empty()).then_some((chosen, has_rest.then_some(rest)))
}

/// Replaces the answers with the same key, and adds the others. The result is sorted, so that the partitions of a topic
/// stand together.
pub(crate) fn replace<T, K: Ord>(answers: &mut Vec<T>, refused: Vec<T>, key: impl Fn(&T) -> K) {
    let all = std::mem::take(answers).into_iter().chain(refused).map(|it| (key(&it), it));
    *answers = all.collect::<BTreeMap<K, T>>().into_values().collect();
}

/// Puts the error into the metadata of a topic if it is chosen: into the chosen partition, or into the whole topic.
pub(crate) fn spoil(topic: &mut TopicMetadata, chosen: &RequestParts) {
    let named = topic.name.as_ref().is_some_and(|name| chosen.has_name(name));
    if !named && !chosen.has_topic(&topic.topic) {
        return;
    }
    let Some(number) = chosen.partition else {
        topic.error = Some(PLACEHOLDER);
        topic.partitions = [].into();
        return;
    };
    let mut partitions = topic.partitions.to_vec();
    for partition in partitions.iter_mut().filter(|it| it.partition == number) {
        partition.error = Some(PLACEHOLDER);
        partition.leader = None;
    }
    topic.partitions = partitions.into();
}

impl Refusal {
    /// Writes the response to `call`: the refused parts with their error, and the node's response to the rest, if
    /// there is one. The node may also have handled the whole request; its answers to the refused parts are then
    /// replaced.
    pub fn write(self, call: &Call, rest: Option<Response>, book: &ClusterBook) -> Result<Bytes, FrameError> {
        let Refusal { refused, chosen, error, everywhere, .. } = self;
        let api = entry::find(call.key).ok_or(FrameError::Unspeakable)?;
        let response = match rest {
            Some(response) if !everywhere => {
                let (throttle_time, response) = response.without_throttle();
                (api.join)(response, refused, &chosen).throttled(throttle_time)
            }
            _ => refused,
        };
        if let Echo::Listener(listener) = &call.echo
            && error == ErrorCode::UnsupportedVersion.into()
        {
            return frame::write_response_frame_as(call, 0, &api_versions::unsupported(*listener));
        }
        let injected = InjectedError { error, everywhere, version: call.version };
        (api.inject)(call, &write_response(call, &response, book)?, &injected)
    }
}

/// Writes an error into a response that was known without asking the node. `answer` is its frame, and `request` the
/// frame of its request without the size.
pub fn refuse_answer(
    request: &[u8],
    listener: Listener,
    answer: &Bytes,
    error: KafkaError,
) -> Result<Bytes, FrameError> {
    let (key, version, correlation) = frame::peek(request)?;
    let call = Call::new(key, version, correlation);
    if key == Api::API_VERSIONS.key() && error == ErrorCode::UnsupportedVersion.into() {
        return frame::write_response_frame_as(&call, 0, &api_versions::unsupported(listener));
    }
    let api = entry::find(key).ok_or(FrameError::UnknownApi { key })?;
    (api.inject)(&call, answer, &InjectedError { error, everywhere: true, version })
}

/// An error that takes the place of [`PLACEHOLDER`] in a response. With `everywhere` it replaces all other error codes,
/// too, even 0 for success.
pub(crate) struct InjectedError {
    error: KafkaError,
    everywhere: bool,
    /// The version of the response.
    pub(crate) version: i16,
}

impl InjectedError {
    /// Replaces an error code if it is to be replaced, and the message beside it, if there is a field for one.
    pub(crate) fn set(&self, code: &mut i16, message: Option<&mut Option<KafkaString>>) {
        if self.everywhere || *code == PLACEHOLDER.code() {
            *code = self.error.code();
            if let Some(message) = message {
                // Clients show the message in place of the error's name.
                *message = Some(string(&format!("{} (injected)", self.error)));
            }
        }
    }
}

/// Injects an error into a response. The fields with error codes follow, those of a list in brackets:
/// `inject!(error, data: error_code topics [error_code error_message])`.
macro_rules! inject {
    ($error:ident, $of:expr $(,)?) => {};
    ($error:ident, $of:ident: $($fields:tt)*) => { $crate::refusal::inject!($error, $of, $($fields)*) };
    ($error:ident, $of:expr, error_code error_message $($rest:tt)*) => {
        $error.set(&mut $of.error_code, Some(&mut $of.error_message));
        $crate::refusal::inject!($error, $of, $($rest)*);
    };
    ($error:ident, $of:expr, error_code $($rest:tt)*) => {
        $error.set(&mut $of.error_code, None);
        $crate::refusal::inject!($error, $of, $($rest)*);
    };
    ($error:ident, $of:expr, partition_error_code $($rest:tt)*) => {
        $error.set(&mut $of.partition_error_code, None);
        $crate::refusal::inject!($error, $of, $($rest)*);
    };
    ($error:ident, $of:expr, $list:ident [$($inner:tt)*] $($rest:tt)*) => {
        for element in &mut $of.$list {
            $crate::refusal::inject!($error, element, $($inner)*);
        }
        $crate::refusal::inject!($error, $of, $($rest)*);
    };
}
pub(crate) use inject;
