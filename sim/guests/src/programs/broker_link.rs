//! One connection of a program to a broker. Its frames become the model's requests at the program's machine, so the
//! network carries values as for every other client, and faults can name an API.

use std::{collections::VecDeque, time::Duration};

use bytes::{Bytes, BytesMut};
use trial_model::{
    machine::{Channel, Effects},
    protocol::{
        ApiKey, Request, Response, features::ApiVersionsRequest, produce::Acks, security::AuthenticateRequest,
    },
    security::{ListenerSecurity, Peer},
    time::Instant,
    units::{CorrelationId, NodeId, Principal},
};
use trial_trace::capture::Flow;
use trial_wire::{
    Call, FetchSession, FrameError, Listener, ReceivedRequest, RequestReceiver, SIZE_BYTES,
    explain_unsupported_version, read_request, read_request_at, read_response, write_response,
};
use trial_world::index_of;

use super::{
    Surroundings,
    addresses::address_of,
    exchanges::{Exchanges, annotate, api_of, version_of},
    handshakes::{Handshakes, Refusal},
    keys::Keys,
    observer::{Asked, Observer},
    request_faults::Interference,
};

/// `socket.request.max.bytes`.
const LARGEST_REQUEST: usize = 100 << 20;
/// A healthy broker answers within this time, besides the wait that a fetch allows.
const SOON: Duration = Duration::from_secs(1);

/// Travels to the broker and back in place of a request that the broker does not get. So responses keep their order.
const STAND_IN: Request = Request::ApiVersions(ApiVersionsRequest);

/// Whether a request gets no response.
fn is_silent(request: &Request) -> bool {
    matches!(request, Request::Produce(it) if it.acks == Acks::None)
}

/// When the response to a request is overdue.
pub fn overdue_at(request: Option<&Request>, now: Instant) -> Instant {
    now + SOON + if let Some(Request::Fetch(fetch)) = request { fetch.max_wait } else { Duration::ZERO }
}

/// The request in a frame that is rejected only for its fetch session.
fn in_any_session(frame: &Bytes, around: &Surroundings<'_>) -> Option<Request> {
    match read_request(frame.clone(), Listener::Broker, &mut FetchSession::overheard(), around.book) {
        Ok(ReceivedRequest::Node { request, .. }) => Some(request),
        _ => None,
    }
}

/// The response as the program reads it, if that may differ from the broker's. Older versions have other error codes and
/// no leader hints, and invalid parts of a request never reach the broker.
fn as_written(mut call: Call, response: &Response, frame: &Bytes) -> Option<Response> {
    match response {
        Response::ApiVersions(_) | Response::Metadata(_) => None,
        Response::Fetch(it) if it.partitions.iter().all(|it| it.error.is_none()) => None,
        _ => read_response(&mut call, frame.slice(SIZE_BYTES..), &mut FetchSession::default()).ok(),
    }
}

pub struct BrokerLink {
    client: NodeId,
    broker: NodeId,
    channel: Channel,
    session: FetchSession,
    /// The beginning of the next frame.
    unread: BytesMut,
    last: CorrelationId,
    waiting: VecDeque<Waiting>,
    /// A fault closes the connection at one of `waiting`, so the broker reads no later request.
    is_closing: bool,
    handshakes: Handshakes,
    /// The principal that the program has named in TLS or SASL. The connection ends if the broker rejects it.
    principal: Principal,
    pub exchanges: Exchanges,
}

/// A request without a response yet.
struct Waiting {
    correlation: CorrelationId,
    overdue_at: Instant,
    answer: Answer,
}

enum Answer {
    /// If a fault leaves nothing of the request for the broker, an ApiVersions request makes the journey.
    OfBroker(Box<Call>, Asked, Option<Box<Interference>>),
    /// The answer does not depend on the broker. An ApiVersions request makes the journey for it.
    Known(Bytes),
    /// It is that to this step of TLS or SASL. No other frame is read until then.
    OfHandshake(AuthenticateRequest),
}

impl BrokerLink {
    pub fn new(flow: Flow, channel: Channel, listener: ListenerSecurity, hosts: Vec<String>) -> BrokerLink {
        let Flow { program: client, broker, connection, .. } = flow;
        let session = FetchSession::remembering().numbered(connection);
        BrokerLink {
            client,
            broker,
            channel,
            session,
            unread: BytesMut::new(),
            last: CorrelationId(0),
            waiting: VecDeque::new(),
            is_closing: false,
            handshakes: Handshakes::new(broker, listener, hosts),
            principal: Principal::ANONYMOUS.into(),
            exchanges: Exchanges::new(flow),
        }
    }

    pub fn is_overdue(&self, now: Instant) -> bool {
        self.waiting.front().is_some_and(|first| now >= first.overdue_at)
    }

    /// The bytes that the program gets now.
    pub fn take_output(&mut self) -> Vec<u8> {
        std::mem::take(&mut self.handshakes.output)
    }

    /// Sends the requests that `bytes` complete. Fails with the reason if a broker would close the connection.
    pub fn take(
        &mut self,
        bytes: &[u8],
        keys: Option<&Keys>,
        observer: &mut Observer,
        effects: &mut Effects,
        around: &Surroundings<'_>,
    ) -> Result<(), Refusal> {
        self.handshakes.take(bytes, &mut self.unread, keys, around.clock)?;
        self.send_requests(observer, effects, around)
    }

    fn send_requests(
        &mut self,
        observer: &mut Observer,
        effects: &mut Effects,
        around: &Surroundings<'_>,
    ) -> Result<(), Refusal> {
        loop {
            if let Some(step) = self.handshakes.step.take() {
                self.note_principal(&step);
                let request = Request::Authenticate(step.clone());
                effects.note(self.exchanges.request(&[], Some(&request), &mut observer.exchanges, around));
                self.send(request, Answer::OfHandshake(step), effects, around);
            }
            let Some(frame) = self.next_frame()? else { return Ok(()) };
            if !self.handshakes.passes(&frame, around.clock)? {
                continue;
            }
            let decoded = self.decode(frame.clone(), around);
            let mut note = |request: Option<&Request>| {
                effects.note(self.exchanges.request(&frame, request, &mut observer.exchanges, around))
            };
            match &decoded {
                Ok(ReceivedRequest::Node { request, .. }) => note(Some(request)),
                _ => note(in_any_session(&frame, around).as_ref()),
            }
            let lacks_records = match &decoded {
                Ok(ReceivedRequest::Node { call, .. }) => call.has_unread_batch(),
                Ok(ReceivedRequest::Answer(_)) => false,
                Err(_) => api_of(&frame) == Some(ApiKey::Produce),
            };
            if lacks_records {
                observer.cannot_read_records();
            }
            match decoded? {
                ReceivedRequest::Answer(frame) => {
                    self.send(STAND_IN, Answer::Known(frame), effects, around);
                }
                ReceivedRequest::Node { call, mut request, .. } => {
                    trial_wire::note_member_host(&mut request, address_of(self.client).into());
                    self.pass_on(call, request, version_of(&frame), observer, effects, around);
                }
            }
        }
    }

    /// Sends a request, or what a fault leaves of it. Its event is the last of `effects`.
    fn pass_on(
        &mut self,
        call: Box<Call>,
        request: Request,
        version: i16,
        observer: &mut Observer,
        effects: &mut Effects,
        around: &Surroundings<'_>,
    ) {
        let hit = if self.is_closing {
            None
        } else {
            observer.exchanges.faults.hit(&call, &request, version, &self.session, around)
        };
        if let Some(hit) = hit.as_ref().filter(|it| it.closes()) {
            annotate(effects.events.last_mut(), format_args!("the fault {} closes the connection", hit.id));
        }
        let asked = observer.asks(&request, around.names, effects);
        let Some(mut hit) = hit else {
            return self.send(request, Answer::OfBroker(call, asked, None), effects, around);
        };
        let (mut rest, closes) = (hit.for_broker(request), hit.closes());
        if let Some(silent) = rest.take_if(|it| is_silent(it)) {
            self.send(silent, Answer::Known(Bytes::new()), effects, around);
        }
        self.send(
            rest.unwrap_or(STAND_IN),
            Answer::OfBroker(call, asked, Some(Box::new(hit))),
            effects,
            around,
        );
        self.is_closing = closes;
    }

    fn note_principal(&mut self, step: &AuthenticateRequest) {
        self.principal = match step {
            AuthenticateRequest::Certificate(Some(shown)) => Principal::of(&shown.subject),
            AuthenticateRequest::ScramUser(user)
            | AuthenticateRequest::Password(user, _)
            | AuthenticateRequest::Token(user, _) => Principal::of(user),
            _ => return,
        };
    }

    /// Decodes a request with the broker's current release and ACLs.
    fn decode(&mut self, frame: Bytes, around: &Surroundings<'_>) -> Result<ReceivedRequest, String> {
        let broker = &around.slots[index_of(around.slots, self.broker)];
        let is_exempt = around.security.is_none_or(|it| it.auth.exempt.contains(self.client));
        let authorizer = broker.authorizer.clone().filter(|_| !is_exempt);
        let rights = authorizer.map(|it| (it, Peer::of(self.principal.clone())));
        let receiver = RequestReceiver { listener: Listener::Broker, release: Some(broker.release), rights };
        read_request_at(frame, receiver, &mut self.session, around.book).map_err(|error| match error {
            FrameError::UnknownVersion { key, version } => {
                explain_unsupported_version(key, version, Listener::Broker, broker.release)
            }
            error => error.to_string(),
        })
    }

    /// The next frame, if it is complete and may be read now.
    fn next_frame(&mut self) -> Result<Option<Bytes>, String> {
        let Some((size, rest)) = self.unread.split_first_chunk() else { return Ok(None) };
        let size = u32::from_be_bytes(*size) as usize;
        if size > LARGEST_REQUEST {
            return Err("it does not speak Kafka's protocol in plain text. The listener has TLS only if `topology.security.clients` says so".into());
        }
        let waits = |last: &Waiting| {
            matches!(last.answer, Answer::OfHandshake(_)) || self.handshakes.wants_silence(rest)
        };
        if rest.len() < size || self.waiting.back().is_some_and(waits) {
            return Ok(None);
        }
        Ok(Some(Bytes::copy_from_slice(&self.unread.split_to(SIZE_BYTES + size)[SIZE_BYTES..])))
    }

    fn send(&mut self, request: Request, answer: Answer, effects: &mut Effects, around: &Surroundings<'_>) {
        if self.is_closing {
            return;
        }
        self.last = self.last.next();
        if !is_silent(&request) {
            let overdue_at = overdue_at(Some(&request), around.now);
            self.waiting.push_back(Waiting { correlation: self.last, overdue_at, answer });
        }
        effects.request(self.broker, self.channel, self.last, request);
    }

    /// Takes a response, and goes on with the frames that have waited for it.
    pub fn answer(
        &mut self,
        correlation: CorrelationId,
        response: Response,
        keys: Option<&Keys>,
        observer: &mut Observer,
        effects: &mut Effects,
        around: &Surroundings<'_>,
    ) -> Result<(), Refusal> {
        let mut waiting = self.waiting.pop_front().filter(|first| first.correlation == correlation);
        if let Some(Waiting { answer: Answer::OfBroker(_, _, hit), .. }) = &mut waiting {
            *hit = hit.take().filter(|it| observer.exchanges.faults.confirms(it, &response, around));
        }
        let mut note = |frame: &[u8], response: Option<&Response>| {
            effects.events.extend(self.exchanges.response(frame, response, &observer.exchanges, around))
        };
        match (
            waiting.expect("a broker answers the requests of a connection in their order").answer,
            response,
        ) {
            (Answer::OfHandshake(asked), Response::Authenticate(answer)) => {
                note(&[], Some(&Response::Authenticate(answer.clone())));
                self.handshakes.hear(&asked, answer, &mut self.unread, keys, around.clock)?;
            }
            (Answer::OfHandshake(_), _) => unreachable!("a response fits its request"),
            (Answer::Known(frame), _) => {
                note(&frame[SIZE_BYTES..], None);
                self.handshakes.send(&frame);
            }
            (Answer::OfBroker(call, asked, Some(hit)), response) => {
                let id = hit.id.clone();
                let (frame, content) =
                    hit.write(&call, response, &mut self.session, around).ok_or(Refusal::Injected)?;
                note(
                    &frame[SIZE_BYTES..],
                    content.as_ref().filter(|it| !matches!(it, Response::ApiVersions(_))),
                );
                annotate(effects.events.last_mut(), format_args!("injected by the fault {id}"));
                if let Some(content) = &content {
                    observer.hears(asked, content, around.names, effects);
                }
                self.handshakes.send(&frame);
            }
            (Answer::OfBroker(call, asked, None), response) => {
                let frame =
                    write_response(&call, &response, around.book).expect("a response fits its request");
                note(
                    &frame[SIZE_BYTES..],
                    Some(as_written(*call, &response, &frame).as_ref().unwrap_or(&response)),
                );
                observer.hears(asked, &response, around.names, effects);
                self.handshakes.send(&frame);
            }
        }
        self.send_requests(observer, effects, around)
    }
}
