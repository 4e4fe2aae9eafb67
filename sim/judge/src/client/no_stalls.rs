//! Does a client stand still although it has records and a leader?
//!
//! A paused partition and a slow application are silent, too. So a silence counts only if it begins with an error, or never
//! ends.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use trial_model::{
    event::{ConnectionFailure, Exchange},
    protocol::{ApiKey, NamedPartition, TopicName},
    time::Instant,
    units::{NodeId, Offset},
};
use trial_scenario::words::{grouped, moment, records};

use super::{
    ClientFinding,
    obstacles::is_long_poll,
    process::{Membership, PartitionRead, has_closed},
    rule::{
        Check, Context, Observation, RequestRef, Setback, first_record, is_commit, live_leader,
        partition_named, span,
    },
};
use crate::{findings::declare, found::Label, scene::Scene};

declare! {
    requirement(no_stalls);
    about "No program stops fetching while it has records and the cluster is available: for 30 s after an error, or for its last 60 s.";
    needs [Frames Subscriptions Assignments ProgramWork];
    leads_to [];
    finds ClientStalls "a client stalls";
}

/// Longer than the backoffs of libraries, and as long as `request.timeout.ms`.
const AFTER_SETBACK: Duration = Duration::from_secs(30);
const FOR_GOOD: Duration = Duration::from_secs(60);
/// A consumer leaves its group at most so long before its process ends.
const SHUTDOWN: Duration = Duration::from_secs(30);
/// So many attempts in vain show that a consumer wants records.
const ATTEMPTS: u64 = 5;

#[derive(Default)]
pub(crate) struct Watch {
    calm_since: Instant,
    /// Since when records wait in each partition.
    waiting: BTreeMap<NamedPartition, Instant>,
    committed: BTreeMap<NamedPartition, Offset>,
    /// The topics that it has sent records to.
    written: BTreeSet<TopicName>,
    /// When it last committed another offset, or sent a new record.
    worked_at: Instant,
    /// A failed Produce request after which it has sent none.
    unsent: Option<Unsent>,
    silent_producer: Option<ClientFinding>,
    /// The long silences that have not ended, and when each was last seen. They count if the process is stopped for good.
    silences: BTreeMap<NamedPartition, (Instant, ClientFinding)>,
    found: Option<ClientFinding>,
}

struct Unsent {
    request: RequestRef,
    partition: NamedPartition,
    records: u32,
    setback: Setback,
}

impl Unsent {
    fn of(request: RequestRef, exchange: &Exchange, setback: Setback) -> Option<Unsent> {
        let (partition, fields) = exchange.partitions.iter().find(|it| it.1.error == exchange.error())?;
        Some(Unsent { request, partition: partition.clone(), records: fields.records?, setback })
    }
}

impl Check for Watch {
    fn observe(&mut self, cx: Context<'_>, observation: Observation<'_>) {
        let now = cx.scene.at;
        match observation {
            Observation::Request(it) if matches!(it.api, ApiKey::Produce | ApiKey::EndTxn) => {
                (self.unsent, self.worked_at) = (None, now);
                self.written.extend(it.partitions.iter().map(|it| it.0.topic.clone()));
            }
            Observation::Request(it) if is_commit(it) => {
                for (partition, offset) in it.partitions.iter().filter_map(|it| Some((&it.0, it.1.offset?))) {
                    if self.committed.insert(partition.clone(), offset) != Some(offset) {
                        self.worked_at = now;
                    }
                }
            }
            Observation::Response { response, .. } if response.api == ApiKey::Produce => {
                if let Some(error) = response.error().filter(|it| it.is_retriable()) {
                    self.unsent =
                        Unsent::of(cx.cite(response), response, Setback::Error(cx.cite(response), error));
                }
            }
            // A client that closes the connection itself may have reached `delivery.timeout.ms`.
            Observation::Disconnect(it) if it.why != ConnectionFailure::Abandoned => {
                let mut lost = cx.process.pending.values().filter(|of| of.1.connection == it.connection);
                if let Some((at, request)) = lost.rfind(|of| of.1.api == ApiKey::Produce) {
                    self.unsent =
                        Unsent::of(cx.process.cite(*at, request), request, Setback::Connection(now, it));
                }
            }
            Observation::Tick { is_last } => {
                self.calm_since = self.calm_since.max(cx.calm_since());
                for (partition, read) in &cx.process.reads {
                    let stall = match self.of_consumer(cx, partition, read) {
                        Some((stall, is_stuck)) if is_stuck || is_last => Some(stall),
                        Some((silence, _)) => {
                            self.silences.insert(partition.clone(), (now, silence));
                            None
                        }
                        None => None,
                    };
                    let goes_on = |it: &ClientFinding| {
                        self.found
                            .as_ref()
                            .is_none_or(|first| (first.at, &first.partition) == (it.at, &it.partition))
                    };
                    if let Some(stall) = stall.filter(goes_on) {
                        self.found = Some(stall);
                    }
                }
                self.silences.retain(|partition, (seen, _)| {
                    let received = cx.process.reads[partition].received;
                    now.since(*seen) <= SHUTDOWN && received.is_none_or(|it| it.0.at < *seen)
                });
                self.silent_producer = self.of_producer(cx);
            }
            _ => {}
        }
    }

    fn finding(&self, scene: Scene<'_>) -> Option<ClientFinding> {
        let is_stopped = |(seen, it): &&(Instant, ClientFinding)| {
            let last = scene.history.wire.nodes.get(&it.node).and_then(|it| it.lives.last());
            last.is_some_and(|it| it.started <= *seen && it.ended.is_some() && it.status.is_none())
        };
        let silence = self.silences.values().find(is_stopped).map(|it| &it.1);
        self.found.as_ref().or(silence).or(self.silent_producer.as_ref()).cloned()
    }
}

/// The cause of a stall, if the client looks for the leader at an address that the leader has left.
fn former_address(scene: Scene<'_>, leader: NodeId) -> Option<String> {
    let address = scene.history.wire.nodes.get(&scene.node)?.former_address(leader, scene.at)?;
    Some(format!("it still dials {address}, the former address of {leader}"))
}

impl Watch {
    /// A framework may keep a changelog assigned and paused. On the wire, only the name tells it from a retry topic.
    fn is_changelog(&self, topic: &TopicName) -> bool {
        topic.as_str().contains("changelog")
            && self.written.contains(topic)
            && !self.committed.is_empty()
            && self.committed.keys().all(|it| it.topic != *topic)
    }

    /// A stall, and whether errors or repeated fetches show that it is no pause.
    fn of_consumer(
        &mut self,
        cx: Context<'_>,
        name: &NamedPartition,
        read: &PartitionRead,
    ) -> Option<(ClientFinding, bool)> {
        let (scene, now) = (cx.scene, cx.scene.at);
        let waits_since = self.waiting.remove(name);
        let partition = partition_named(scene, name)?;
        let is_recent = |at: Instant| now.since(at) < AFTER_SETBACK / 3;
        let is_trying = read.setbacks.is_some_and(|it| it.count >= ATTEMPTS && is_recent(it.last.at()));
        let owns = |it: &&Membership| it.assigned.contains(name) && !cx.process.is_closed(scene, it);
        let member = cx.process.members.iter().find(owns);
        // Without a group, a consumer that no longer asks may be done.
        if member.is_none() && !(is_trying && read.fetch.is_some()) {
            return None;
        }
        let group = member.and_then(|it| scene.history.programs.groups.get(&it.group));
        let committed = group.and_then(|it| it.committed.get(&partition.id)).copied();
        let stopped_at = read.fetch.map(|it| it.0.at).filter(|at| !is_recent(*at));
        let repeats = read.repeats >= ATTEMPTS && stopped_at.is_none();
        if !repeats && !is_trying && committed.is_none() && self.is_changelog(&name.topic) {
            return None;
        }
        let position = read.position().max(read.received.filter(|_| !repeats).map(|it| it.1));
        let from = position.or(read.reached.last().copied()).max(committed).unwrap_or_default();
        // Once it no longer fetches, the records that it has not committed wait, too.
        let from = committed.filter(|_| stopped_at.is_some()).unwrap_or(from);
        let next = first_record(
            partition,
            from..partition.high_watermark,
            read.read_committed || position.is_none(),
        )?;
        let waits_since = waits_since.or(stopped_at.filter(|_| Some(next) < position)).unwrap_or(now);
        // `fetch.min.bytes` can hold records back.
        let fetch = read.fetch.and_then(|it| cx.process.pending.get(&it.0.nth));
        let is_polling = !repeats && read.setbacks.is_none() && fetch.is_some_and(|it| is_long_poll(now, it));
        let received = read.received.map(|it| it.0);
        let waits_since =
            if is_polling { now } else { received.map_or(waits_since, |it| it.at.max(waits_since)) };
        self.waiting.insert(name.clone(), waits_since);

        let since = waits_since.max(self.calm_since);
        // The application may still work on what it has.
        let has_backlog = |(name, read): (&NamedPartition, &PartitionRead)| {
            let (from, end) =
                (self.committed.get(name).copied().unwrap_or_default(), read.received.map(|it| it.1));
            partition_named(scene, name)
                .zip(end)
                .is_some_and(|(it, end)| first_record(it, from..end, true).is_some())
        };
        let setback = read.setbacks.map(|it| it.first).or(member.and_then(|it| it.setback));
        if now.since(since) < AFTER_SETBACK {
            return None;
        }
        let has_failed = setback.is_some_and(|it| now.since(it.at()) >= AFTER_SETBACK);
        let is_stuck = repeats || (has_failed && (is_trying || !cx.process.reads.iter().any(has_backlog)));
        let idle_since = if has_backlog((name, read)) { since.max(self.worked_at) } else { since };
        if !is_stuck && now.since(idle_since) < FOR_GOOD {
            return None;
        }

        let leader = live_leader(scene, partition)?;
        let last = if repeats { received } else { read.fetch.map(|it| it.0) };
        let (at, request) = match read.setbacks {
            Some(it) => (it.first.at(), it.first.request()),
            None => last.map_or((waits_since, None), |it| (it.at, Some(it.nth))),
        };
        let what = format!(
            "stalls at {name} @{next} for {}, although it has records and a leader",
            span(now.since(waits_since))
        );
        let fetched = match read.fetch {
            Some((last, offset)) if repeats => {
                format!("{last}, from @{offset}: it got these records {} times", grouped(read.repeats + 1))
            }
            Some((last, offset)) if Some(next) < position => format!(
                "{last}, from @{offset}: it has the records before @{}, and has committed @{from}",
                position?
            ),
            Some((last, offset)) => format!("{last}, from @{offset}"),
            None => format!("no fetch since it was assigned at {}", moment(member?.assigned_at.0)),
        };
        let later = read.setbacks.filter(|it| it.count > 1);
        let (end, calm) = (partition.high_watermark, moment(self.calm_since.0));
        let log = format!(
            "at {} {leader} led, with high watermark {end}; the cluster was available from {calm}",
            moment(now.0)
        );
        let doubt = "unknown: a hung application, or a partition that stays paused, looks the same. \
                     If the pause is meant, do not require no_stalls";
        Some((
            cx.finding(INFO, at, request, &what)
                .about(name, Some(next))
                .stuck(since + AFTER_SETBACK)
                .line(Label::Fetched, fetched)
                .line(Label::Failed, setback.map(|it| it.to_string()))
                .line(
                    Label::Then,
                    later.map(|it| format!("{} more failed. The last: {}", grouped(it.count - 1), it.last)),
                )
                .line(Label::Log, log)
                .line(
                    Label::Cause,
                    former_address(scene, leader).or_else(|| (!is_stuck).then(|| doubt.to_string())),
                ),
            is_stuck,
        ))
    }

    fn of_producer(&self, cx: Context<'_>) -> Option<ClientFinding> {
        let (scene, Unsent { request, partition, records: count, setback }) =
            (cx.scene, self.unsent.as_ref()?);
        let since = setback.at().max(self.calm_since);
        if scene.at.since(since) < FOR_GOOD || has_closed(scene, request.connection) {
            return None;
        }
        let leader = live_leader(scene, partition_named(scene, partition)?)?;
        let (silence, count) = (span(scene.at.since(setback.at())), records((*count).into()));
        let what = format!(
            "sends no record for {silence} after a failed request, although {partition} has a leader"
        );
        Some(
            cx.finding(INFO, setback.at(), Some(request.nth), &what)
                .about(partition, None)
                .uncertain()
                .stuck(since + AFTER_SETBACK)
                .line(
                    Label::Sent,
                    format!("{request}, with {count} for {partition}: no acknowledgement, and no retry"),
                )
                .line(Label::Failed, setback.to_string())
                .line(Label::Leader, format!("{leader}; the cluster was available from {}", moment(since.0)))
                .line(
                    Label::Cause,
                    former_address(scene, leader).unwrap_or_else(|| {
                        "unknown: a producer whose last records have expired looks the same".to_string()
                    }),
                ),
        )
    }
}
