//! The node of an `http_client`: it makes requests at its rate, and reports their outcomes.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use trial_judge::served::{RequestCounts, RequestTotals};
use trial_model::{
    event::Event,
    machine::{Channel, DisconnectReason, Outgoing},
    printable::printable,
    time::Instant,
    units::NodeId,
};
use trial_scenario::{peaks::paced, values::Span, words::grouped, workload::http_client::HttpClient};
use trial_services::{
    client::{Client, ClientEffect, Outcome, QueuedRequest, SentRequest, ServiceResult},
    http::{Request, Url},
    ids,
    input::Generator,
};
use trial_world::network::{Arrival, Segment, StreamEnd};

use super::{Addresses, ServiceStep, TokenSource};

const TIMEOUT: Span = Span::millis(10_000);

pub struct LoadClient {
    pub client: Client,
    pub(super) tokens: Option<TokenSource>,
    config: HttpClient,
    generator: Arc<Generator>,
    seed: u64,
    port: u16,
    last_port: u16,
    /// How many requests it has made.
    made: u64,
    /// How many were due, but waited for earlier ones until the end.
    unsent: usize,
    /// Whether it is to make a request after the faults.
    has_new_request: bool,
    /// The index of the first such request.
    first_new: Option<usize>,
    /// When the next one is due. `None` after the last.
    pub next: Option<Instant>,
}

impl LoadClient {
    pub(super) fn new(
        config: &HttpClient,
        seed: u64,
        addresses: &Addresses,
        generator: Option<&Arc<Generator>>,
        tokens: Option<TokenSource>,
    ) -> Result<LoadClient, String> {
        let Url { host, port, .. } = Url::parse(&config.url)?;
        let instances = addresses.resolve(&host).iter().map(|it| it.0).collect();
        let client =
            Client::new(instances, config.timeout.unwrap_or(TIMEOUT).nanos(), config.id_from.clone());
        Ok(LoadClient {
            client: client.ok_or_else(|| format!("there is no host {host}"))?,
            tokens,
            config: config.clone(),
            generator: generator.ok_or("its input cannot be read")?.clone(),
            seed,
            port,
            last_port: 0,
            made: 0,
            unsent: 0,
            has_new_request: false,
            first_new: None,
            next: Some(Instant::ZERO),
        })
    }

    pub fn deadline(&self) -> Option<Instant> {
        self.client.deadline().map(Instant).into_iter().chain(self.next).min()
    }

    /// A burst does not wait for the next request at the usual rate. Returns when that is due now.
    pub fn begin_burst(&mut self, now: Instant, factor: u32) -> Option<Instant> {
        self.next = self.next.map(|next| next.min(now + paced(self.config.rate.interval(), factor)));
        self.next
    }

    pub fn busy_until(&self) -> Instant {
        let ended = || self.client.sent.iter().filter_map(|it| it.ended).max();
        Instant(self.client.deadline().or_else(ended).unwrap_or(0))
    }

    pub(super) fn step(&mut self, unread: Vec<Arrival>, step: &mut ServiceStep<'_>) -> Result<(), String> {
        let now = step.now;
        unread.into_iter().for_each(|it| self.read(now.0, it));
        let begins = step.chaos.start + self.config.from.unwrap_or_default().0;
        let ends = self.config.until.map_or(step.chaos.end, |it| step.chaos.end.min(step.chaos.start + it.0));
        if now >= ends {
            (self.next, self.unsent) = (None, self.unsent + self.client.drop_waiting());
            if let Some(id) = ids::id(step.node.nth(), self.made + 1).filter(|_| self.has_new_request) {
                self.has_new_request = false;
                self.first_new.get_or_insert(self.client.sent.len());
                self.make(id, step)?;
            }
        } else if now < begins {
            self.next = Some(begins);
        } else if self.next.is_some_and(|next| next <= now) {
            self.next = Some(ends.min(now + paced(self.config.rate.interval(), step.pace)));
            let is_wanted = self.config.requests.is_none_or(|most| self.made < most);
            match ids::id(step.node.nth(), self.made + 1).filter(|_| is_wanted) {
                None => self.next = None,
                Some(_) if step.pace == 0 => {}
                Some(id) if self.client.has_room() => self.make(id, step)?,
                Some(_) => self.unsent += 1,
            }
        }
        self.client.poll(now.0);
        std::mem::take(&mut self.client.effects).into_iter().for_each(|it| self.perform(it, step));
        Ok(())
    }

    /// Whether it has no request to send or to wait for.
    pub fn is_idle(&self) -> bool {
        self.client.is_idle() && !self.has_new_request
    }

    /// The key of the scenario that has ended it for good, `elapsed` after the stack was ready.
    pub fn ended_by(&self, elapsed: Duration) -> Option<&'static str> {
        let has_sent_all = self.made >= self.config.requests.unwrap_or(u64::MAX).min(ids::MOST);
        let is_late = self.config.until.is_some_and(|until| elapsed >= until.0);
        has_sent_all.then_some("requests").or(is_late.then_some("until"))
    }

    /// Lets it make one request after the faults. It must be idle.
    pub fn send_new_request(&mut self, now: Instant) {
        (self.has_new_request, self.next) = (true, Some(now));
    }

    fn read(&mut self, now: u64, arrival: Arrival) {
        let StreamEnd::Client(Channel(connection)) = arrival.end else { return };
        let error = match arrival.segment {
            Segment::Opened => return self.client.opened(connection),
            Segment::Bytes(bytes) => return self.client.receive(now, connection, &bytes),
            Segment::Finished | Segment::Ends(DisconnectReason::Closed) => None,
            Segment::Ends(DisconnectReason::Refused) => Some("connection refused"),
            Segment::Ends(DisconnectReason::Reset) => Some("connection reset"),
            Segment::Ends(DisconnectReason::TimedOut) => Some("timed out"),
            _ => return,
        };
        self.client.closed(now, connection, error);
    }

    fn make(&mut self, id: u64, step: &ServiceStep<'_>) -> Result<(), String> {
        let item = self.generator.item(self.seed, id, step.clock.wall.0)?;
        let url = Url::parse(&item.url)?;
        let (method, host) = (self.config.method.as_deref().unwrap_or("POST").into(), url.authority());
        let mut request = Request { method, target: url.target, headers: item.headers, body: item.value };
        let defaults =
            [("Host", &host[..]), ("User-Agent", "trial"), ("Accept", "*/*"), ("Connection", "close")];
        for (name, value) in
            defaults.into_iter().chain(self.generator.content_type().map(|it| ("Content-Type", it)))
        {
            if request.header(name).is_none() {
                request.headers.push((name.into(), value.into()));
            }
        }
        request.headers.extend(self.tokens.as_mut().map(|it| it.header(step.clock.wall)).transpose()?);
        self.made += 1;
        self.client.enqueue(QueuedRequest { id, key: item.key, url: item.url, request });
        Ok(())
    }

    fn perform(&mut self, effect: ClientEffect, step: &mut ServiceStep<'_>) {
        let (now, node) = (step.now, step.node);
        match effect {
            ClientEffect::Connect(peer, connection) => {
                self.last_port = (self.last_port + 1) % 28_000;
                let knock = Segment::Knock { from: 32_768 + self.last_port, to: self.port };
                step.network.connect(now, node, NodeId(peer), Channel(connection), Some(knock));
            }
            ClientEffect::Send(peer, connection, bytes) => {
                let end = StreamEnd::Client(Channel(connection));
                step.network.send_segment(now, node, NodeId(peer), end, Segment::Bytes(bytes.into()));
            }
            ClientEffect::Close(peer, connection) => {
                step.network.send(
                    now,
                    node,
                    Outgoing::Disconnect { peer: NodeId(peer), channel: Channel(connection) },
                );
            }
            ClientEffect::Began(index) => {
                let it = &self.client.sent[index];
                step.effects.note(Event::HttpRequest { id: it.id, request: printable(&it.request).into() });
            }
            ClientEffect::Ended(index) => {
                let it = &self.client.sent[index];
                step.effects.note(Event::HttpResponse {
                    id: it.id,
                    peer: it.peer.map(NodeId),
                    status: it.status,
                    accepted: (it.outcome != Outcome::Open).then_some(it.outcome == Outcome::Accepted),
                    details: printable(&it.details).into(),
                });
            }
        }
    }

    /// Why the run says nothing about the stack, if no request was accepted.
    pub fn why_untested(&self) -> Option<String> {
        let (name, sent) = (&self.config.name, &self.client.sent);
        if self.with(ServiceResult::Accepted).next().is_some() {
            return None;
        }
        let telling = sent.iter().max_by_key(|it| (it.status.is_some(), it.ended.is_some()));
        let Some(SentRequest { request, status, details, .. }) = telling else {
            return Some(format!("{name} has sent no request"));
        };
        let status = status.map_or(String::new(), |it| format!("{it} "));
        let text = format!("no request of {name} was accepted. {request}: {status}{details}");
        Some(printable(text.trim_end()).into())
    }

    /// The counts of its requests.
    pub fn totals(&self) -> RequestTotals {
        let counts = |requests: &[SentRequest]| {
            let count = |result| requests.iter().filter(|request| request.result() == result).count() as u64;
            RequestCounts {
                accepted: count(ServiceResult::Accepted),
                rejected: count(ServiceResult::Rejected),
                failed: count(ServiceResult::Failed),
            }
        };
        let sent = &self.client.sent;
        RequestTotals {
            client: self.config.name.clone(),
            counts: counts(sent),
            after_faults: counts(&sent[self.first_new.unwrap_or(sent.len())..]),
            unsent: self.unsent as u64,
            ..RequestTotals::default()
        }
    }

    /// `412 requests accepted, 9 rejected (422), 3 failed (2 × 500, 1 × no response)`, and a missing id.
    pub fn lines(&self) -> Vec<String> {
        let accepted = self.with(ServiceResult::Accepted).count();
        let mut line = format!("{} accepted", super::server::requests(accepted as u64));
        for (result, word) in [(ServiceResult::Rejected, "rejected"), (ServiceResult::Failed, "failed")] {
            let mut causes: BTreeMap<String, u64> = BTreeMap::new();
            self.with(result).for_each(|it| *causes.entry(it.status_text()).or_default() += 1);
            let told = causes.iter().map(|(cause, count)| match causes.len() {
                1 => cause.clone(),
                _ => format!("{} × {cause}", grouped(*count)),
            });
            if !causes.is_empty() {
                line += &format!(
                    ", {} {word} ({})",
                    grouped(causes.values().sum()),
                    Vec::from_iter(told).join(", ")
                );
            }
        }
        if self.unsent > 0 {
            line += &format!(", {} still queued at the end", grouped(self.unsent as u64));
        }
        let without_id = self
            .with(ServiceResult::Accepted)
            .find(|it| it.assigned_id.is_none())
            .zip(self.config.id_from.as_ref());
        let without_id = without_id
            .map(|(it, from)| format!("`id_from` finds no {from} in the response `{}`", it.details));
        [line].into_iter().chain(without_id).collect()
    }

    fn with(&self, result: ServiceResult) -> impl Iterator<Item = &SentRequest> {
        self.client.sent.iter().filter(move |it| it.result() == result)
    }
}
