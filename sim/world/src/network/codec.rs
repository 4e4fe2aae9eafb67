//! Sends every message through Kafka's frames and back: `"wire": true` in a scenario.
//!
//! Each end of a connection encodes and decodes as nodes on real sockets do, and the nodes receive the decoded
//! messages. Each connection speaks a version of each API that is drawn for it. The time that a message takes still
//! depends on the size that the model estimates, so the run is the same with and without frames.
//!
//! If a message changes on the way, the codec has lost something. That is a bug in the codec, so it panics, which ends
//! the run.
//!
//! A request that no version can carry ([`Request::fits_a_frame`]) does not get here. Its connection is closed, with
//! frames and without.

use std::fmt::Debug;

use bytes::Bytes;
use trial_model::{
    machine::ConnectionId,
    protocol::{ApiKey, Request, Response, produce::Acks},
    rng::Rng,
    units::{CorrelationId, NodeId, NodeRole},
};
use trial_wire::{
    Call, ClusterBook, Endpoint, FetchSession, LearnedTopicIds, Listener, ReceivedRequest, SIZE_BYTES,
    TopicNames, carrying, read_request, read_response, supported, write_request, write_response,
};

use super::queue::Message;

/// The part of the codec that all connections of a run share.
#[derive(Clone, Debug)]
pub(super) struct Codec {
    seed: u64,
    book: ClusterBook,
}

/// A message on its way: the frame, and the original to compare with.
#[derive(Clone, Debug)]
pub(super) struct Framed {
    /// The original.
    pub(super) sent: Message,
    /// The frame with its size in front, or why encoding failed. The receiver reports the error, because messages
    /// arrive in the same order on every engine.
    frame: Result<Bytes, String>,
}

/// The state that one end of a connection keeps between messages.
#[derive(Clone, Debug, Default)]
pub(super) struct End {
    session: FetchSession,
    /// The correlation id of the last request that was encoded.
    last: i32,
    /// Requests whose response has not been encoded or decoded yet.
    unanswered: Vec<(CorrelationId, Call)>,
    /// The random number that was drawn for each API. It selects the version.
    drawn: Vec<(ApiKey, u64)>,
}

/// The sender and the receiver of a message, and its connection.
#[derive(Clone, Copy, Debug)]
pub(super) struct Route {
    pub(super) connection: ConnectionId,
    pub(super) from: NodeId,
    pub(super) to: NodeId,
}

impl Codec {
    pub(super) fn new(seed: u64, nodes: &[NodeId]) -> Option<Codec> {
        // No node connects to these addresses, but some responses contain them.
        let endpoint = |node: &NodeId| (*node, Endpoint { host: node.to_string(), port: 9092 });
        Some(Codec {
            seed,
            book: ClusterBook {
                cluster: "trial".into(),
                log_dir: String::new(),
                eligible_leader_replicas: true,
                endpoints: nodes.iter().map(endpoint).collect(),
                racks: Default::default(),
                // Empty, as on real sockets: a decoded request refers to a topic as its frame does.
                names: TopicNames::default(),
                learned: LearnedTopicIds::default(),
            },
        })
    }
}

impl End {
    /// Encodes a request.
    pub(super) fn encode_request(
        &mut self,
        codec: &Codec,
        route: Route,
        correlation: CorrelationId,
        request: Box<Request>,
    ) -> Message {
        let frame = self.try_encode(codec, route, correlation, &request);
        Message::Framed(Box::new(Framed { sent: Message::Request(request), frame }))
    }

    fn try_encode(
        &mut self,
        codec: &Codec,
        route: Route,
        correlation: CorrelationId,
        request: &Request,
    ) -> Result<Bytes, String> {
        let drawn = self.drawn(codec, route, request.api());
        let version = version_for(request, listener_of(route.to, request.api()), drawn)?;
        self.last = self.last.wrapping_add(1);
        let encoded =
            write_request(route.from, self.last, request, Some(version), &mut self.session, &codec.book);
        let (frame, call) = encoded.map_err(|refused| format!("in version {version}: {refused}"))?;
        if !is_silent(request) {
            self.unanswered.push((correlation, call));
        }
        Ok(frame)
    }

    /// The random number for an API on this connection, drawn once.
    fn drawn(&mut self, codec: &Codec, route: Route, api: ApiKey) -> u64 {
        if let Some((_, drawn)) = self.drawn.iter().find(|(of, _)| *of == api) {
            return *drawn;
        }
        let name = format!("wire/{}→{}/{:x}/{}", route.from, route.to, route.connection.0, api.name());
        let drawn = Rng::named(codec.seed, &name).next_u64();
        self.drawn.push((api, drawn));
        drawn
    }

    /// Encodes the response to a request that was decoded here.
    pub(super) fn encode_response(
        &mut self,
        codec: &Codec,
        correlation: CorrelationId,
        response: Box<Response>,
    ) -> Message {
        let frame = match self.take(correlation) {
            Some(call) => {
                write_response(&call, &response, &codec.book).map_err(|refused| refused.to_string())
            }
            None => Err("it answers no request".into()),
        };
        Message::Framed(Box::new(Framed { sent: Message::Response(response), frame }))
    }

    /// Decodes a message. Panics if it is not equal to the original.
    pub(super) fn decode(
        &mut self,
        codec: &Codec,
        route: Route,
        correlation: CorrelationId,
        framed: Framed,
    ) -> Message {
        let Framed { sent, frame } = framed;
        let what = Checked { route, sent: &sent };
        let frame = frame.unwrap_or_else(|why| panic!("{what} cannot be encoded: {why}"));
        let frame = what.unsized_frame(frame);
        match &sent {
            Message::Request(whole) => {
                // The sender may not know yet that its connection has ended. It then continues its fetch session on
                // the next connection, until it learns of the end and opens a new session. Kafka would answer that
                // there is no such session, and the sender would open a new one, too.
                if matches!(&**whole, Request::Fetch(fetch) if fetch.incremental) && self.session.is_none() {
                    self.session = FetchSession::taken_over();
                }
                let decoded = self.decode_request(codec, correlation, frame, whole.api(), &what);
                Message::Request(what.unchanged(&**whole, decoded).into())
            }
            Message::Response(whole) => {
                let mut call = self
                    .take(correlation)
                    .unwrap_or_else(|| panic!("no request belongs to the response {what}"));
                let decoded = read_response(&mut call, frame, &mut self.session);
                let decoded = decoded.unwrap_or_else(|refused| panic!("{what} cannot be decoded: {refused}"));
                let ((told, mut decoded), (time, rest)) =
                    (decoded.without_throttle(), whole.throttle_and_rest());
                take_texts_over(&mut decoded, rest);
                // Old versions have no throttle time, and the run must be the same in all versions.
                let decoded = decoded.throttled(if call.has_throttle_time() { told } else { time });
                Message::Response(what.unchanged(&**whole, decoded).into())
            }
            Message::Framed(_) | Message::Segment(_) => {
                panic!("a decoded message must not contain another frame")
            }
        }
    }

    fn decode_request(
        &mut self,
        codec: &Codec,
        correlation: CorrelationId,
        frame: Bytes,
        api: ApiKey,
        what: &Checked<'_>,
    ) -> Request {
        let Route { from, to, .. } = what.route;
        match read_request(frame, listener_of(to, api), &mut self.session, &codec.book) {
            Ok(ReceivedRequest::Node { call, from: named, request }) => {
                // Members of groups give the name of their application, not that of their node.
                let known = from.role() == NodeRole::Client || named == Some(from);
                assert!(known, "{what} names {named:?} as its sender");
                if !is_silent(&request) {
                    self.unanswered.push((correlation, *call));
                }
                request
            }
            Ok(ReceivedRequest::Answer(_)) => panic!("{what} was answered without its node"),
            Err(refused) => panic!("{what} cannot be decoded: {refused}"),
        }
    }

    /// Takes out the request with this correlation id, if it waits for a response.
    fn take(&mut self, correlation: CorrelationId) -> Option<Call> {
        let at = self.unanswered.iter().position(|(of, _)| *of == correlation)?;
        Some(self.unanswered.remove(at).1)
    }
}

/// Selects one of the versions that `listener` supports and that lose nothing of `request`. `drawn` is a random number.
fn version_for(request: &Request, listener: Listener, drawn: u64) -> Result<i16, String> {
    let key = request.api().code();
    let spoken = supported(listener).iter().find(|spoken| spoken.key == key);
    let spoken = spoken.ok_or("the listener does not support its API")?;
    let carrying = carrying(request);
    let (first, last) = (spoken.min.max(*carrying.start()), spoken.max.min(*carrying.end()));
    match u64::try_from(last - first) {
        Ok(more) => Ok(first + (drawn % (more + 1)) as i16),
        Err(_) => Err(format!("no version from {} to {} can carry it", spoken.min, spoken.max)),
    }
}

/// The listener that a request goes to. Planted bugs can make a node send a request to a node of the wrong role. The
/// request is decoded all the same, as it would arrive without frames. Kafka would close the connection.
fn listener_of(node: NodeId, api: ApiKey) -> Listener {
    let (own, other) = match node.role() {
        NodeRole::Controller => (Listener::Controller, Listener::Broker),
        NodeRole::Broker | NodeRole::Client => (Listener::Broker, Listener::Controller),
    };
    let speaks = |listener| supported(listener).iter().any(|spoken| spoken.key == api.code());
    if speaks(own) { own } else { other }
}

/// Whether a request gets no response.
fn is_silent(request: &Request) -> bool {
    matches!(request, Request::Produce(request) if request.acks == Acks::None)
}

/// Describes a message in errors, and compares it with what was decoded.
struct Checked<'a> {
    route: Route,
    sent: &'a Message,
}

impl std::fmt::Display for Checked<'_> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let (api, which) = match self.sent {
            Message::Request(request) => (request.api().name(), "request"),
            Message::Response(response) => (response.api().name(), "response"),
            Message::Framed(_) | Message::Segment(_) => ("", "frame"),
        };
        write!(f, "the wire: the {api} {which} of {} to {}", self.route.from, self.route.to)
    }
}

impl Checked<'_> {
    /// Removes the size in front of the frame. Panics if it is wrong.
    fn unsized_frame(&self, mut frame: Bytes) -> Bytes {
        let size = frame.split_to(SIZE_BYTES.min(frame.len()));
        let size = size.first_chunk().map(|size| u32::from_be_bytes(*size) as usize);
        assert!(size == Some(frame.len()), "{self} has the size {size:?} in front of {} bytes", frame.len());
        frame
    }

    /// Returns the decoded message. Panics if it is not equal to the original.
    fn unchanged<T: PartialEq + Debug>(&self, original: &T, decoded: T) -> T {
        if decoded != *original {
            let (sent, decoded) = first_difference(&format!("{original:?}"), &format!("{decoded:?}"));
            panic!("{self} changed on the way: sent {sent}, decoded {decoded}");
        }
        decoded
    }
}

/// Copies what nodes do not read from the frame: the details of a refused batch, the synonyms of a setting, and the fetches
/// of a quorum.
fn take_texts_over(decoded: &mut Response, sent: &Response) {
    // The frame has the fetches of the listed replicas only, and a row also for a voter that has never fetched.
    if let (Response::DescribeQuorum(decoded), Response::DescribeQuorum(sent)) = (&mut *decoded, sent)
        && decoded
            .fetches
            .iter()
            .all(|(node, it)| it.last.0 < 0 || sent.fetches.get(node).is_some_and(|own| own.last == it.last))
    {
        decoded.fetches = sent.fetches.clone();
    }
    // Kafka lists only some synonyms of a setting, and spells defaults in the topic's units. The origin of the value that
    // counts must arrive, and so must a value that the topic sets itself.
    if let (Response::DescribeConfigs(decoded), Response::DescribeConfigs(sent)) = (&mut *decoded, sent) {
        let decoded = decoded.resources.iter_mut().flat_map(|(_, entries)| entries).flatten();
        for (decoded, sent) in decoded.zip(sent.resources.iter().flat_map(|(_, entries)| entries).flatten()) {
            let [one, other] = [&*decoded, sent].map(|it| {
                let said = it.said.first()?;
                Some((
                    said.by,
                    (said.by == trial_model::protocol::configs::ConfigOrigin::Topic).then_some(&said.value),
                ))
            });
            if one == other {
                decoded.said = sent.said.clone();
            }
        }
    }
    if let (Response::Produce(decoded), Response::Produce(sent)) = (decoded, sent) {
        for (decoded, sent) in decoded.partitions.iter_mut().zip(&sent.partitions) {
            decoded.rejected = sent.rejected.clone();
            decoded.log_start = sent.log_start;
        }
    }
}

/// The places where two texts begin to differ, with some text around them.
fn first_difference(one: &str, other: &str) -> (String, String) {
    const BEFORE: usize = 60;
    const AFTER: usize = 80;
    let same = one.chars().zip(other.chars()).take_while(|(a, b)| a == b).count();
    let cut = |text: &str| {
        let cut: String = text.chars().skip(same.saturating_sub(BEFORE)).take(BEFORE + AFTER).collect();
        format!("…{cut}…")
    };
    (cut(one), cut(other))
}

#[cfg(test)]
mod tests {
    use trial_model::{
        protocol::{
            ErrorCode,
            producer_ids::{InitProducerIdRequest, InitProducerIdResponse},
        },
        units::{ProducerEpoch, ProducerId},
    };

    use super::*;

    const CLIENT: NodeId = NodeId::client(7);
    const BROKER: NodeId = NodeId::broker(1);

    fn a_request() -> Request {
        Request::InitProducerId(InitProducerIdRequest {
            current: Some((ProducerId(12), ProducerEpoch(3))),
            transactional: None,
        })
    }

    fn a_response() -> Response {
        Response::InitProducerId(InitProducerIdResponse { result: Err(ErrorCode::NotController) })
    }

    /// Both ends of a connection.
    struct Line {
        codec: Codec,
        ours: End,
        theirs: End,
        there: Route,
        back: Route,
    }

    impl Line {
        fn new(connection: u64) -> Line {
            let connection = ConnectionId(connection);
            Line {
                codec: Codec::new(7, &[BROKER, CLIENT]).expect("this build has one"),
                ours: End::default(),
                theirs: End::default(),
                there: Route { connection, from: CLIENT, to: BROKER },
                back: Route { connection, from: BROKER, to: CLIENT },
            }
        }

        /// Sends a request that is changed by `spoil` on the way, and returns what is decoded.
        fn exchange(&mut self, correlation: u32, spoil: impl FnOnce(&mut Framed)) -> Message {
            let correlation = CorrelationId(correlation);
            let mut sent = self.ours.encode_request(&self.codec, self.there, correlation, a_request().into());
            let Message::Framed(framed) = &mut sent else { panic!("an encoded message must be a frame") };
            spoil(framed);
            self.theirs.decode(&self.codec, self.there, correlation, Framed::clone(framed))
        }
    }

    #[test]
    fn requests_and_responses_arrive_unchanged() {
        for connection in 0..20 {
            let mut line = Line::new(connection);
            for correlation in 0..3 {
                let Message::Request(decoded) = line.exchange(correlation, |_| ()) else {
                    panic!("expected a request")
                };
                assert_eq!(*decoded, a_request());
            }
            for correlation in [0, 1, 2].map(CorrelationId) {
                let response = line.theirs.encode_response(&line.codec, correlation, a_response().into());
                let Message::Framed(framed) = response else { panic!("an encoded message must be a frame") };
                let Message::Response(decoded) =
                    line.ours.decode(&line.codec, line.back, correlation, *framed)
                else {
                    panic!("expected a response")
                };
                assert_eq!(*decoded, a_response());
            }
            assert!(line.ours.unanswered.is_empty() && line.theirs.unanswered.is_empty());
        }
    }

    /// The message of the panic after `spoil` has changed a request on the way.
    fn panic_of(spoil: impl FnOnce(&mut Framed)) -> String {
        panic_in(|| drop(Line::new(1).exchange(0, spoil)))
    }

    /// The message of the panic. Empty without one.
    fn panic_in(body: impl FnOnce()) -> String {
        let panic = std::panic::catch_unwind(std::panic::AssertUnwindSafe(body)).err();
        panic.map_or(String::new(), |panic| *panic.downcast().expect("the message is formatted"))
    }

    #[test]
    fn a_changed_message_is_reported() {
        let lost = panic_of(|framed| {
            let other = Request::InitProducerId(InitProducerIdRequest { current: None, transactional: None });
            framed.sent = Message::Request(other.into());
        });
        assert!(
            lost.starts_with(
                "the wire: the INIT_PRODUCER_ID request of client-7 to broker-1 changed on the way: sent "
            ),
            "unexpected message: {lost}"
        );
        assert!(
            lost.contains("current: None") && lost.contains("ProducerId(12)"),
            "unexpected message: {lost}"
        );
    }

    #[test]
    fn an_unreadable_frame_is_reported() {
        let cut = panic_of(|framed| {
            let frame = framed.frame.clone().expect("the request can be encoded");
            framed.frame = Ok(frame.slice(..frame.len() - 1));
        });
        assert!(cut.contains(" has the size Some("), "unexpected message: {cut}");
        let garbled = panic_of(|framed| {
            framed.frame = Ok(Bytes::from_static(&[0, 0, 0, 9, 0, 22, 0, 4, 0, 0, 0, 1, 0]));
        });
        assert!(garbled.contains("cannot be decoded: "), "unexpected message: {garbled}");
        let unencoded = panic_of(|framed| framed.frame = Err("no room".into()));
        assert!(unencoded.ends_with("cannot be encoded: no room"), "unexpected message: {unencoded}");
    }

    #[test]
    fn a_response_without_a_request_is_reported() {
        let mut line = Line::new(1);
        let response = line.theirs.encode_response(&line.codec, CorrelationId(9), a_response().into());
        let Message::Framed(framed) = response else { panic!("an encoded message must be a frame") };
        let message = panic_in(|| {
            drop(line.ours.decode(&line.codec, line.back, CorrelationId(9), *framed));
        });
        assert!(
            message.ends_with("cannot be encoded: it answers no request"),
            "unexpected message: {message}"
        );
    }
}
