//! Makes an event of each request and response on a program's connection to a broker, and captures its frame.
//!
//! - `content`: the fields of a message, while they are collected.
//! - `records`, `groups`, `transactions`, `admin`: the fields of each API.
//! - `header`: what can be read of a frame that has no message of the model.

mod content;
mod records;
mod groups;
mod transactions;
mod admin;
mod header;

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use trial_model::{
    event::{Event, Exchange, MessageFields, PartitionFields},
    protocol::{ApiKey, NamedPartition, Request, Response},
    record::{batch::Batch, compression::decompress},
    units::{GroupId, NodeId},
};
use trial_scenario::faults::kafka_errors::{ERRORS, PossibleError};
use trial_trace::capture::{Captured, Flow, TcpContent};

pub use self::groups::{assignment, subscription};
use self::{
    content::{Content, millis},
    header::Header,
};
use super::{Surroundings, request_faults::RequestFaults};

/// The partitions of a fetch session. An incremental fetch names only the changes (KIP-227).
type SessionPartitions = BTreeMap<NamedPartition, PartitionFields>;

/// What the connections of a program share.
#[derive(Default)]
pub struct ProgramExchanges {
    requests: u64,
    /// The groups whose assignments are no partitions, such as those of Kafka Connect.
    other_groups: BTreeSet<GroupId>,
    /// The session of the last closed connection to each broker. Apache Kafka lets a new connection continue it.
    sessions: BTreeMap<NodeId, SessionPartitions>,
    /// The rows of [`ERRORS`] that fit one of its requests.
    fitting: BTreeSet<usize>,
    pub faults: RequestFaults,
}

impl ProgramExchanges {
    /// The errors that Kafka could have given to its requests.
    pub fn possible_errors(&self) -> impl Iterator<Item = &'static PossibleError> {
        let rows = self.fitting.iter().map(|row| &ERRORS[*row]);
        rows.filter(|it| {
            it.needs_api().is_none_or(|api| self.fitting.iter().any(|row| ERRORS[*row].api == api))
        })
    }
}

/// The exchanges on one connection.
pub struct Exchanges {
    pub flow: Flow,
    in_flight: VecDeque<InFlight>,
    session: Option<SessionPartitions>,
}

/// What the event of a response needs of its request.
struct InFlight {
    api: ApiKey,
    nth: u64,
    header: Option<Header>,
    /// Whether its bytes may be captured.
    is_public: bool,
    repeated: MessageFields,
    /// The partitions of a write or a commit.
    partitions: Vec<(NamedPartition, PartitionFields)>,
}

/// Adds to the capture of the run, if it has one.
pub fn capture(around: &Surroundings<'_>, what: impl FnOnce() -> Captured) {
    if let Some(capture) = &around.network.capture {
        capture.add(around.now, what());
    }
}

/// Whether a captured batch would have a secret that cannot be overwritten.
fn has_compressed_secret<'a>(batches: impl Iterator<Item = &'a Batch>, around: &Surroundings<'_>) -> bool {
    let Some(secrets) = around.network.capture.as_ref().map(|it| &it.secrets).filter(|it| !it.is_empty())
    else {
        return false;
    };
    batches.filter(|it| it.is_compressed()).any(|batch| {
        let records = decompress(batch.header().attributes & Batch::COMPRESSION, batch.records());
        records.is_none_or(|it| secrets.are_in(&it))
    })
}

fn fetches_compressed_secret(response: &Response, around: &Surroundings<'_>) -> bool {
    match response.throttle_and_rest().1 {
        Response::Fetch(it) => {
            has_compressed_secret(it.partitions.iter().flat_map(|it| it.batches.iter()), around)
        }
        Response::ShareFetch(it) => {
            has_compressed_secret(it.partitions.iter().flat_map(|it| it.batches.iter()), around)
        }
        _ => false,
    }
}

/// The API version of a request.
pub fn version_of(frame: &[u8]) -> i16 {
    Header::of(frame).map_or(0, |it| it.version)
}

/// The API of a request.
pub fn api_of(frame: &[u8]) -> Option<ApiKey> {
    Header::of(frame)?.api()
}

/// Adds to the details of the event of a request or a response.
pub fn annotate(event: Option<&mut Event>, text: std::fmt::Arguments<'_>) {
    if let Some(Event::ProgramRequest { request: it } | Event::ProgramResponse { response: it }) = event {
        content::add_detail(&mut it.fields.details, text);
    }
}

/// Whether a response or one of its parts has an error.
pub fn has_error(response: &Response, around: &Surroundings<'_>) -> bool {
    let mut content = Content::new(MessageFields::default(), around.names);
    collect(response.throttle_and_rest().1, 0, &BTreeSet::new(), &mut content);
    content.fields.error.is_some() || content.partitions.iter().any(|it| it.1.error.is_some())
}

fn collect(response: &Response, version: i16, other_groups: &BTreeSet<GroupId>, out: &mut Content<'_>) {
    records::response(response, version, out);
    groups::response(response, other_groups, out);
    transactions::response(response, out);
    admin::response(response, out);
}

fn sized(frame: &[u8]) -> TcpContent {
    TcpContent::Frame([&(frame.len() as u32).to_be_bytes()[..], frame].concat())
}

impl Exchanges {
    pub fn new(flow: Flow) -> Exchanges {
        Exchanges { flow, in_flight: VecDeque::new(), session: None }
    }

    /// The connection has ended. Returns how many requests are left without a response.
    pub fn end(&mut self, program: &mut ProgramExchanges) -> u32 {
        program.sessions.extend(self.session.take().map(|it| (self.flow.broker, it)));
        self.in_flight.len() as u32
    }

    /// `frame` has no size in front, and is empty for a step of TLS or SASL. An invalid frame has no `request`.
    pub fn request(
        &mut self,
        frame: &[u8],
        request: Option<&Request>,
        program: &mut ProgramExchanges,
        around: &Surroundings<'_>,
    ) -> Event {
        let header = Header::of(frame);
        let is_public = header.is_some_and(|it| !it.may_have_secret(frame))
            && !matches!(request, Some(Request::Produce(it)) if has_compressed_secret(it.partitions.iter().map(|it| &it.batch), around));
        if is_public {
            capture(around, || Captured::Sent(self.flow, sized(frame)));
        }
        let api = request.map(Request::api).or(header.and_then(Header::api)).unwrap_or(ApiKey::ApiVersions);
        let mut content = Content::new(MessageFields::default(), around.names);
        match request {
            Some(Request::Fetch(it)) => {
                let former = || program.sessions.remove(&self.flow.broker).unwrap_or_default();
                records::fetch(it, self.session.get_or_insert_with(former), &mut content);
            }
            Some(request) => {
                records::request(request, &mut content);
                groups::request(request, &mut program.other_groups, &mut content);
                transactions::request(request, &mut content);
                admin::request(request, &mut content);
            }
            None => {}
        }
        header.and_then(|it| it.name_besides(api)).into_iter().for_each(|name| content.detail(name));
        if let Some((request, header)) = request.zip(header) {
            let rows = ERRORS.iter().enumerate().filter(|(_, it)| it.api == api);
            program.fitting.extend(rows.filter(|(_, it)| it.fits(request, header.version)).map(|it| it.0));
        }
        program.requests += 1;
        let (nth, fields) = (program.requests, &content.fields);
        if fields.acks != Some(0) {
            let (group, transactional_id) = (fields.group.clone(), fields.transactional_id.clone());
            let repeated = MessageFields { group, transactional_id, ..MessageFields::default() };
            let writes = matches!(api, ApiKey::Produce | ApiKey::OffsetCommit | ApiKey::TxnOffsetCommit);
            let partitions = if writes { content.partitions.clone() } else { Vec::new() };
            self.in_flight.push_back(InFlight { api, nth, header, is_public, repeated, partitions });
        }
        Event::ProgramRequest { request: self.exchange(api, nth, content) }
    }

    /// Like [`request`](Self::request). `None` if no request waits for this frame.
    pub fn response(
        &mut self,
        frame: &[u8],
        response: Option<&Response>,
        program: &ProgramExchanges,
        around: &Surroundings<'_>,
    ) -> Option<Event> {
        let place =
            self.in_flight.iter().position(|it| it.header.is_none_or(|it| it.is_answered_by(frame)))?;
        let InFlight { api, nth, header, is_public, repeated, partitions } =
            self.in_flight.drain(..=place).next_back()?;
        if is_public && !response.is_some_and(|it| fetches_compressed_secret(it, around)) {
            capture(around, || Captured::Received(self.flow, sized(frame)));
        }
        let mut content = Content::new(repeated, around.names);
        header.and_then(|it| it.name_besides(api)).into_iter().for_each(|name| content.detail(name));
        match response.map(Response::throttle_and_rest) {
            Some((throttle, response)) => {
                content.fields.throttle_ms = millis(throttle).filter(|it| *it > 0);
                collect(response, header.map_or(0, |it| it.version), &program.other_groups, &mut content);
            }
            None => header?.read_error(frame, &mut content),
        }
        for (partition, fields) in &mut content.partitions {
            let Some((_, sent)) = partitions.iter().find(|it| it.0 == *partition) else { continue };
            fields.end = fields.offset.zip(sent.records).map(|(first, count)| content::after(first, count));
            (fields.offset, fields.records) = (fields.offset.or(sent.offset), sent.records);
        }
        Some(Event::ProgramResponse { response: self.exchange(api, nth, content) })
    }

    fn exchange(&self, api: ApiKey, nth: u64, content: Content<'_>) -> Box<Exchange> {
        let Content { fields, partitions, .. } = content;
        Box::new(Exchange {
            api,
            broker: self.flow.broker,
            connection: self.flow.connection,
            nth,
            fields,
            partitions,
        })
    }
}
