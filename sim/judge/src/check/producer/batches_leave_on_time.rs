//! Does a producer send, retry and expire a batch when its settings say so? (`WB-Batch`)
//!
//! Events do not show which records share a batch. So this follows the first batch after a partition had no open record.

use std::time::Duration;

use trial_model::{
    config::ProducerConfig,
    event::Event,
    flat::FlatMap,
    machine::{Input, command::NodeCommand},
    node::Role,
    protocol::{
        Request, Response,
        produce::{Acks, PartitionProduce},
    },
    time::Instant,
    units::{TopicId, TopicPartition},
};

use super::{Finding, Inspect, declare};
use crate::monitor::{Breach, InFlight, Process, ROUNDING, Sent, Step};

declare! {
    safety(batches_leave_on_time, "WB-Batch").early();
    about "A producer without transactions sends a batch after linger.ms, and sooner only if it is full or flushed. It backs off before a retry to the same leader. It expires the batch after delivery.timeout.ms, and no sooner.";
    judged_by Inspect: BatchesLeaveOnTime;
    leads_to [];
    relies_on Nothing;
    finds BatchMistimed "{node} does not time a batch by {detail}";
}

const LINGER: &str = "linger.ms";
const DELIVERY: &str = "delivery.timeout.ms";

fn demand(holds: bool, key: &'static str, but: &str) -> Result<(), Breach> {
    if holds {
        Ok(())
    } else {
        Err(Breach::new(Finding::BatchMistimed, "does not time a batch by", key, but))
    }
}

struct BatchesLeaveOnTime;

impl Inspect for BatchesLeaveOnTime {
    fn monitor(&self, process: Process<'_>) -> Option<Box<dyn Inspect>> {
        match process.role {
            Role::Producer(it) if it.transactional_id.0.is_empty() => {
                Some(Box::new(Batches { config: it.clone(), ..Batches::default() }))
            }
            _ => None,
        }
    }
}

#[derive(Default)]
struct Batches {
    config: ProducerConfig,
    topic: Option<TopicId>,
    queues: FlatMap<u32, Queue>,
    /// Set with a second topic id, or a topic that is gone. One queue may then have the records of two topics.
    is_off: bool,
    /// The records that the application has sent, and that are in no batch yet.
    blocked: usize,
    /// Batches that were begun by then need not linger: the application has flushed, or has lacked memory.
    hurried: Option<Instant>,
    /// Whether it has a producer id, as an acknowledgement shows.
    is_ready: bool,
    /// Until then it may wait for a connection, a throttle time or a new producer id.
    hindered_until: Instant,
    next_look: Instant,
}

#[derive(Default)]
struct Queue {
    /// The records without an outcome.
    open: u32,
    /// When the oldest of them began its batch, if that is known.
    begun: Option<Instant>,
    is_sent: bool,
    has_leader: bool,
    learned_at: Instant,
}

impl Batches {
    fn queue(&mut self, id: TopicPartition) -> &mut Queue {
        self.is_off |= *self.topic.get_or_insert(id.topic) != id.topic;
        self.queues.get_or_insert_with(id.partition, Queue::default)
    }

    fn backs_off(&mut self, now: Instant) {
        self.hindered_until = self.hindered_until.max(now + self.config.reconnect_backoff_max_ms);
    }

    /// A record has its outcome. Returns when the oldest batch of its partition was begun.
    fn ends(&mut self, id: TopicPartition) -> Option<Instant> {
        let queue = self.queue(id);
        queue.open = queue.open.saturating_sub(1);
        queue.begun.take()
    }

    fn reports(&mut self, now: Instant, event: &Event) -> Result<(), Breach> {
        match *event {
            Event::MetadataLearned { partition, leader, .. } => {
                let queue = self.queue(partition);
                (queue.has_leader, queue.learned_at) = (leader.is_some(), now);
            }
            Event::RecordSent { partition, .. } => {
                self.blocked = self.blocked.saturating_sub(1);
                let queue = self.queue(partition);
                if queue.open == 0 {
                    (queue.begun, queue.is_sent) = (Some(now), false);
                }
                queue.open += 1;
            }
            Event::RecordAcked { partition, .. } => {
                self.is_ready = true;
                self.ends(partition);
            }
            Event::RecordFailed { partition: None, .. } => {
                (self.blocked, self.hurried) = (self.blocked.saturating_sub(1), Some(now));
            }
            Event::RecordFailed { partition: Some(partition), error, .. } => {
                self.hindered_until = Instant::FOREVER;
                let is_young =
                    self.ends(partition).is_some_and(|at| now < at + self.config.delivery_timeout_ms);
                let may_retry = error.is_retriable() && self.config.retries >= i32::MAX.unsigned_abs();
                demand(
                    !(is_young && may_retry) || self.is_off,
                    DELIVERY,
                    "it gives up sooner, after a retriable error",
                )?;
            }
            Event::BatchRetried { partition, attempt: attempt @ 1.., .. } => {
                // The back-off doubles with each attempt. Jitter takes up to a fifth off it.
                let grown = self.config.retry_backoff_ms.saturating_mul(1 << (attempt - 1).min(16));
                let least = grown.min(self.config.retry_backoff_max_ms) / 5 * 4;
                let queue = self.queue(partition);
                let is_soon =
                    queue.begun.is_some_and(|at| queue.learned_at < at && now + ROUNDING < at + least);
                demand(
                    !is_soon || self.is_off,
                    "retry.backoff.ms",
                    "it retries sooner, and knows no new leader",
                )?;
            }
            Event::RecordsRenumbered { .. } => self.hindered_until = Instant::FOREVER,
            _ => {}
        }
        Ok(())
    }

    fn sends(&mut self, now: Instant, sent: &PartitionProduce) -> Result<(), Breach> {
        let Some(queue) = self.queues.get_mut(&sent.partition.partition) else { return Ok(()) };
        let is_first = !std::mem::replace(&mut queue.is_sent, true);
        let has_room = sent.batch.header().record_count == queue.open
            && sent.batch.size() < self.config.batch_size as usize;
        let is_soon =
            self.hurried < queue.begun && queue.begun.is_some_and(|at| now < at + self.config.linger_ms);
        demand(!(is_first && has_room && is_soon), LINGER, "it sends a batch sooner that is not full")
    }

    /// The producer must wake up for each batch.
    fn look(&self, step: &Step<'_>, in_flight: &InFlight) -> Result<(), Breach> {
        let deadline = (step.deadline)();
        let wakes_by = |due: Instant| deadline <= due.max(step.now) + ROUNDING;
        let is_idle = self.is_ready && in_flight.connections().iter().all(|it| it.1.is_empty());
        for queue in self.queues.values() {
            let Some(begun) = queue.begun else { continue };
            demand(
                wakes_by(begun + self.config.delivery_timeout_ms),
                DELIVERY,
                "it keeps a batch for longer",
            )?;
            if is_idle && queue.has_leader && !queue.is_sent {
                let due = self.hindered_until.max(begun + self.config.linger_ms);
                demand(wakes_by(due), LINGER, "it waits for longer, with a leader and no request in flight")?;
            }
        }
        Ok(())
    }
}

impl Inspect for Batches {
    fn takes(&mut self, now: Instant, input: &Input, _: Option<Sent>) {
        match input {
            Input::Told(command) if matches!(**command, NodeCommand::Send(_)) => self.blocked += 1,
            Input::Told(_) => self.hurried = self.hurried.max(Some(now)),
            Input::Disconnected { .. } => self.backs_off(now),
            Input::Response { response, .. } => {
                let (throttle, response) = response.throttle_and_rest();
                self.hindered_until = self.hindered_until.max(now + throttle);
                if let Response::Metadata(it) = response {
                    self.is_off |= self.topic.is_some() && it.topics.iter().any(|it| it.error.is_some());
                }
            }
            _ => {}
        }
    }

    fn stepped(&mut self, step: &Step<'_>, in_flight: &InFlight) -> Result<(), Breach> {
        if !self.is_off {
            step.events.iter().try_for_each(|event| self.reports(step.now, event))?;
        }
        if self.is_off {
            return Ok(());
        }
        if !in_flight.closed.is_empty() {
            self.backs_off(step.now);
        }
        self.hurried =
            if self.blocked > 0 { Some(Instant::FOREVER) } else { self.hurried.min(Some(step.now)) };
        for (_, request) in step.requests() {
            // With `acks=0`, the events have ended these batches already.
            if let Request::Produce(it) = request
                && it.acks != Acks::None
            {
                it.partitions.iter().try_for_each(|it| self.sends(step.now, it))?;
            }
        }
        if step.now < self.next_look {
            return Ok(());
        }
        self.next_look = step.now + Duration::from_millis(50);
        self.look(step, in_flight)
    }
}

#[cfg(test)]
mod tests {
    use trial_model::{
        event::{Payload, RecordTag},
        protocol::ErrorCode,
        time::Timestamp,
        units::{LeaderEpoch, NodeId},
    };

    use super::*;
    use crate::{monitor::testing::Script, testing::P};

    /// It has had a record acknowledged, and has just taken another.
    fn producer() -> Script {
        let tag = RecordTag(1);
        let sent =
            Event::RecordSent { tag, partition: P, value: Payload::of(None, None), timestamp: Timestamp(0) };
        Script::new(
            check(),
            Role::Producer(ProducerConfig { linger_ms: Duration::from_secs(1), ..ProducerConfig::default() }),
        )
        .says(Event::MetadataLearned { partition: P, leader: Some(NodeId::broker(1)), epoch: LeaderEpoch(0) })
        .says(sent.clone())
        .says(Event::RecordAcked { tag, partition: P, offset: None })
        .wait(10)
        .says(sent)
    }

    #[test]
    fn an_idle_producer_wakes_up_after_linger_ms() {
        assert_eq!([900, 910].map(|it| producer().wait(100).sleeps(it).breach()), [None, Some(LINGER)]);
    }

    #[test]
    fn a_batch_is_neither_retried_nor_expired_early() {
        let error = ErrorCode::RequestTimedOut;
        let retries = Event::BatchRetried { partition: P, attempt: 1, error, base_sequence: None };
        assert_eq!(
            [80, 70].map(|it| producer().wait(it).says(retries.clone()).breach()),
            [None, Some("retry.backoff.ms")]
        );
        let fails =
            Event::RecordFailed { tag: RecordTag(1), partition: Some(P), error, maybe_written: false };
        assert_eq!(
            [120_000, 119_000].map(|it| producer().wait(it).says(fails.clone()).breach()),
            [None, Some(DELIVERY)]
        );
    }
}
