//! One connection of a built-in client to a real server. Its requests become frames at the server's machine.

use std::collections::{BTreeMap, VecDeque};

use bytes::{Bytes, BytesMut};
use trial_model::{
    protocol::{Request, Response, TopicRef, produce::Acks},
    units::CorrelationId,
};
use trial_wire::{
    Call, ClusterBook, FetchSession, FrameError, SIZE_BYTES, read_response, usual_version, write_request_as,
};

use crate::{Installation, frames::whole_frames, settings::allow_small_segments};

/// The first version of Produce that has the ids of topics. It came with Kafka 4.1.
const PRODUCE_BY_ID: i16 = 13;

/// The newest version of each API that a server speaks.
pub struct Versions {
    newest: BTreeMap<i16, i16>,
    has_only_large_segments: bool,
}

impl Versions {
    /// An ApiVersions request of version 0, which every server answers.
    pub const REQUEST: &[u8] = &[0, 0, 0, 10, 0, 18, 0, 0, 0, 0, 0, 0, 0xff, 0xff];

    /// Reads the response. `None` until it is whole.
    pub fn read(response: &[u8], kafka: &Installation) -> Option<Versions> {
        let frame = whole_frames(&mut BytesMut::from(response)).next()?;
        let rows = frame.get(SIZE_BYTES + 10..)?.as_chunks::<6>().0.iter();
        let newest = rows.map(|it| (i16::from_be_bytes([it[0], it[1]]), i16::from_be_bytes([it[4], it[5]])));
        Some(Versions { newest: newest.collect(), has_only_large_segments: kafka.is_at_least(4, 1) })
    }
}

/// The state of one such connection.
#[derive(Default)]
pub struct ClientLink {
    session: FetchSession,
    last: i32,
    unread: BytesMut,
    unanswered: VecDeque<(CorrelationId, Call, Request)>,
    /// What a name in a response to Produce stands for, if the server is too old for ids.
    ids: BTreeMap<TopicRef, TopicRef>,
}

impl ClientLink {
    /// The frame of a request, in the newest version that both sides speak.
    pub fn write(
        &mut self,
        client_id: &str,
        correlation: CorrelationId,
        mut request: Request,
        versions: &Versions,
        book: &ClusterBook,
    ) -> Result<Bytes, FrameError> {
        let key = request.api().code();
        let version =
            versions.newest.get(&key).zip(usual_version(&request)).map(|(theirs, ours)| ours.min(*theirs));
        let version = version.ok_or(FrameError::UnknownApi { key })?;
        if versions.has_only_large_segments {
            allow_small_segments(&mut request);
        }
        self.last += 1;
        let by_name = (version < PRODUCE_BY_ID).then(|| self.by_name(&request, book)).flatten();
        let sent = by_name.as_ref().unwrap_or(&request);
        let (frame, call) =
            write_request_as(client_id, self.last, sent, Some(version), &mut self.session, book)?;
        if !matches!(&request, Request::Produce(it) if it.acks == Acks::None) {
            self.unanswered.push_back((correlation, call, request));
        }
        Ok(frame)
    }

    /// A Produce request with the names of its topics in place of their ids.
    fn by_name(&mut self, request: &Request, book: &ClusterBook) -> Option<Request> {
        let mut request = matches!(request, Request::Produce(_)).then(|| request.clone())?;
        let Request::Produce(produce) = &mut request else { return None };
        for topic in produce.partitions.iter_mut().map(|it| &mut it.partition.topic) {
            if let TopicRef::Id(id) = *topic {
                *topic = TopicRef::Name(book.names.of(id)?);
                self.ids.insert(topic.clone(), TopicRef::Id(id));
            }
        }
        Some(request)
    }

    /// The responses that these bytes complete, each with its request. Fails with a sentence.
    pub fn read(&mut self, bytes: &[u8]) -> Result<Vec<(CorrelationId, Request, Response)>, String> {
        self.unread.extend_from_slice(bytes);
        let read = |frame: Bytes| {
            let (correlation, mut call, request) =
                self.unanswered.pop_front().ok_or("a response to no request")?;
            match read_response(&mut call, frame.slice(SIZE_BYTES..), &mut self.session) {
                Ok(response) => {
                    let (time, mut response) = response.without_throttle();
                    if let Response::Produce(it) = &mut response {
                        for topic in it.partitions.iter_mut().map(|it| &mut it.partition.topic) {
                            *topic = self.ids.get(topic).unwrap_or(topic).clone();
                        }
                    }
                    put_in_order(&request, &mut response);
                    Ok((correlation, request, response.throttled(time)))
                }
                Err(error) => Err(format!("a response to {}: {error}", request.api().name())),
            }
        };
        whole_frames(&mut self.unread).map(read).collect()
    }
}

/// The built-in clients take the partitions of a response in the order of the request. Kafka has an order of its own.
fn put_in_order(request: &Request, response: &mut Response) {
    fn order<A, B, K: PartialEq>(asked: &[A], of_asked: fn(&A) -> &K, told: &mut [B], of_told: fn(&B) -> &K) {
        told.sort_by_cached_key(|it| asked.iter().position(|asked| of_asked(asked) == of_told(it)));
    }
    match (request, response) {
        (Request::Produce(asked), Response::Produce(it)) => {
            order(&asked.partitions, |it| &it.partition, &mut it.partitions, |it| &it.partition)
        }
        (Request::Fetch(asked), Response::Fetch(it)) => {
            order(&asked.partitions, |it| &it.partition, &mut it.partitions, |it| &it.partition)
        }
        (Request::ListOffsets(asked), Response::ListOffsets(it)) => {
            order(&asked.partitions, |it| &it.partition, &mut it.partitions, |it| &it.partition)
        }
        (Request::OffsetForLeaderEpoch(asked), Response::OffsetForLeaderEpoch(it)) => {
            order(&asked.partitions, |it| &it.partition, &mut it.partitions, |it| &it.partition)
        }
        (Request::OffsetCommit(asked), Response::OffsetCommit(it)) => {
            order(&asked.offsets, |it| &it.0, &mut it.partitions, |it| &it.0)
        }
        _ => {}
    }
}
