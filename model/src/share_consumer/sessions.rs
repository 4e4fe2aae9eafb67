//! The share sessions of a consumer: one with each leader, with one request in flight.
//!
//! An acknowledgement is sent once, in the session that has brought its record. The application learns its outcome, and a
//! record whose acknowledgement has failed may come again.
//!
//! Kafka: `ShareConsumeRequestManager` and `ShareSessionHandler`.

use alloc::{boxed::Box, vec::Vec};
use core::mem::take;

use super::{Purpose, ShareConsumer};
use crate::{
    event::Event,
    flat::{FlatMap, FlatSet},
    machine::Effects,
    museum::Bug,
    protocol::{
        ErrorCode, Request,
        share::{
            Acknowledgement, AcknowledgementBatch, ShareAcknowledgeRequest, ShareFetchRequest, ShareLimits,
            ShareResponse,
        },
    },
    time::Instant,
    units::{NodeId, Offset, TopicPartition},
};

/// What the application has said of offsets.
pub(super) type Acknowledgements = FlatMap<(TopicPartition, Offset), Acknowledgement>;

#[derive(Clone, Debug, Default)]
pub(super) struct Session {
    /// The epoch of the next request. Zero while the leader has no session.
    epoch: i32,
    partitions: FlatSet<TopicPartition>,
    is_busy: bool,
    pub(super) unsent: Acknowledgements,
    /// Whether those leave without waiting for a ShareFetch.
    pub(super) is_urgent: bool,
    /// The end of the back-off after an error.
    rests_until: Instant,
}

impl Session {
    /// The leader has no session any more.
    pub(super) fn forget(&mut self) {
        self.epoch = ShareAcknowledgeRequest::OPENS;
        self.partitions.clear();
    }

    pub(super) fn is_over(&self) -> bool {
        !self.is_busy && self.epoch <= 0
    }
}

/// The acknowledgements of each partition, as runs of offsets with the same kind.
fn runs(all: &Acknowledgements) -> FlatMap<TopicPartition, Vec<AcknowledgementBatch>> {
    let mut runs: FlatMap<TopicPartition, Vec<AcknowledgementBatch>> = FlatMap::new();
    for ((partition, offset), kind) in all {
        let (batches, offset) = (runs.entry(*partition).or_default(), offset.0.cast_signed());
        match batches.last_mut() {
            Some(last) if last.last + 1 == offset && last.kinds == [*kind as i8] => last.last = offset,
            _ => batches.push(AcknowledgementBatch {
                first: offset,
                last: offset,
                kinds: [*kind as i8].into(),
            }),
        }
    }
    runs
}

impl ShareConsumer {
    /// Sends each leader what is due: a ShareFetch while the application waits, or else acknowledgements.
    pub(super) fn continue_sessions(&mut self, now: Instant, effects: &mut Effects) {
        let mut led: FlatMap<NodeId, FlatSet<TopicPartition>> = FlatMap::new();
        let wants_records = self.poll.is_none() && !self.is_closing;
        for partition in self.membership.assigned.iter().filter(|_| wants_records) {
            match self
                .view
                .by_id(partition.topic)
                .and_then(|it| self.view.leadership(it, partition.partition).leader)
            {
                Some(leader) => drop(led.entry(leader).or_default().insert(*partition)),
                None => self.view.want_update(),
            }
        }
        led.keys().for_each(|leader| _ = self.sessions.entry(*leader).or_default());
        for leader in self.sessions.keys().copied().collect::<Vec<_>>() {
            self.continue_session(now, leader, led.remove(&leader), effects);
        }
    }

    fn continue_session(
        &mut self,
        now: Instant,
        leader: NodeId,
        wanted: Option<FlatSet<TopicPartition>>,
        effects: &mut Effects,
    ) {
        let Some(session) = self.sessions.get_mut(&leader).filter(|it| !it.is_busy) else { return };
        if session.epoch <= 0 && !session.unsent.is_empty() {
            let lost = take(&mut session.unsent);
            // BUG(share-acks-lost-when-leader-restarts, KAFKA-20330): does not tell the application.
            if !self.museum.has(Bug::ShareAcksLostWhenLeaderRestarts) {
                self.tell_outcome(&lost, |_| Some(ErrorCode::ShareSessionNotFound), effects);
            }
            return self.continue_session(now, leader, wanted, effects);
        }
        let closes = self.is_closing && session.epoch > 0;
        if wanted.is_none() && !closes && (!session.is_urgent || session.unsent.is_empty()) {
            return;
        }
        let rested = self.net.rests_until(now, leader).unwrap_or(now).max(session.rests_until);
        if now < rested {
            return self.wake_at(rested);
        }
        let sent = take(&mut session.unsent);
        let (mut partitions, renews) = (runs(&sent), sent.values().any(|it| *it == Acknowledgement::Renew));
        let (wanted, mut forgotten) = (wanted.filter(|_| !renews), Vec::new());
        if let Some(wanted) = &wanted {
            let known = core::mem::replace(&mut session.partitions, wanted.clone());
            wanted
                .iter()
                .filter(|it| !known.contains(*it))
                .for_each(|it| _ = partitions.entry(*it).or_default());
            // The leader adds each partition that a request names.
            let named: FlatSet<TopicPartition> = known.iter().chain(partitions.keys()).copied().collect();
            forgotten.extend(named.iter().filter(|it| !wanted.contains(*it)));
        }
        let epoch = if closes { ShareAcknowledgeRequest::CLOSES } else { session.epoch };
        (session.epoch, session.is_busy, session.is_urgent) = (epoch + 1, true, false);
        let (group, member, config) = (self.group.clone(), self.membership.id.clone(), &self.config.consumer);
        let session = ShareAcknowledgeRequest {
            group,
            member,
            epoch,
            renews,
            partitions: partitions.into_iter().collect(),
        };
        let limits = ShareLimits {
            max_wait: config.fetch_max_wait_ms,
            min_bytes: config.fetch_min_bytes,
            max_bytes: config.fetch_max_bytes,
            max_records: config.max_poll_records,
            batch_size: config.max_poll_records,
            is_exact: self.config.is_exact,
        };
        let request = match wanted {
            Some(_) => Request::ShareFetch(Box::new(ShareFetchRequest { session, forgotten, limits })),
            None => Request::ShareAcknowledge(session),
        };
        self.net.send(now, leader, request, Purpose::Session(sent), effects);
    }

    /// A request has failed, and the session with it.
    pub(super) fn end_session(
        &mut self,
        leader: NodeId,
        sent: Acknowledgements,
        error: ErrorCode,
        effects: &mut Effects,
    ) {
        let session = self.sessions.entry(leader).or_default();
        session.forget();
        session.is_busy = false;
        self.tell_outcome(&sent, |_| Some(error), effects);
    }

    pub(super) fn on_session_response(
        &mut self,
        now: Instant,
        leader: NodeId,
        sent: Acknowledgements,
        response: ShareResponse,
        effects: &mut Effects,
    ) {
        let session = self.sessions.entry(leader).or_default();
        session.is_busy = false;
        // BUG(share-acks-dropped-with-fetch-in-flight, KAFKA-18016): also forgets those that have not been sent.
        if self.museum.has(Bug::ShareAcksDroppedWithFetchInFlight) {
            session.unsent.clear();
        }
        if response.error.is_some() || response.partitions.iter().any(|it| it.error.is_some()) {
            session.rests_until = now + self.backoff.rest(0);
        }
        if let Some(error) = response.error {
            return self.end_session(leader, sent, error, effects);
        }
        let error_of =
            |partition| response.partitions.iter().find(|it| it.partition == partition)?.acknowledge_error;
        self.tell_outcome(&sent, error_of, effects);
        self.lock = if response.lock.is_zero() { self.lock } else { response.lock };
        for it in response.partitions.iter().filter(|it| it.error.is_some()) {
            let hint = self.view.by_id(it.partition.topic).zip(it.leader);
            if !hint.is_some_and(|(topic, hint)| {
                self.view.learn_hint(topic, it.partition.partition, hint, effects)
            }) {
                self.view.want_update();
            }
        }
        self.receive(leader, &response.partitions);
    }

    /// Calls the application's `AcknowledgementCommitCallback`.
    fn tell_outcome(
        &self,
        all: &Acknowledgements,
        error_of: impl Fn(TopicPartition) -> Option<ErrorCode>,
        effects: &mut Effects,
    ) {
        for (partition, batches) in runs(all) {
            for it in batches {
                let Some(kind) = Acknowledgement::from_code(it.kinds[0]) else { continue };
                let (first, last, error) =
                    (Offset(it.first.cast_unsigned()), Offset(it.last.cast_unsigned()), error_of(partition));
                effects.note(Event::ShareAcknowledged {
                    group: self.group.clone(),
                    partition,
                    first,
                    last,
                    kind,
                    error,
                });
            }
        }
    }
}
