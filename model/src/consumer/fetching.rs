//! Fetch: which partitions a consumer fetches from a broker, and how it handles the response.
//!
//! Kafka's `Fetcher`.

use alloc::vec::Vec;

use smallvec::SmallVec;

use super::{
    Consumer, SentRequest,
    aborted::Aborted,
    polling::CompletedFetch,
    positions::{ConsumerPartition, FetchState, PartitionIndex},
};
use crate::{
    client::is_invalid_metadata,
    event::SeekReason,
    machine::Effects,
    museum::Bug,
    protocol::{
        ErrorCode, LeaderHint, PartitionRef, Request,
        fetch::{FetchRequest, FetchResponse, PartitionFetch},
        transactions::IsolationLevel,
    },
    time::{Instant, Now},
    units::{NodeId, Offset},
};

impl Consumer {
    /// Fetches all partitions that can be fetched from a broker, unless a fetch from this broker is in
    /// flight.
    pub(super) fn fetch(&mut self, now: Now, broker: NodeId, effects: &mut Effects) {
        let Some(wanted) = self.fetchable.get(&broker) else { return };
        if wanted.is_empty() || self.fetching.contains(broker) {
            return;
        }
        let turn = self.next_in_turn.get(&broker).copied().unwrap_or(PartitionIndex(0));
        let wanted = wanted.as_slice();
        let mut partitions = Vec::with_capacity(wanted.len());
        let mut asked: SmallVec<(PartitionIndex, Offset), 2> = SmallVec::new();
        let (before, from) = wanted.split_at(wanted.partition_point(|at| *at < turn));
        // BUG(first-partition-only, none: a mutant): fetches only the first of the partitions that a broker
        // leads.
        let only = self.museum.has(Bug::FirstPartitionOnly).then(|| self.first_of(broker));
        for at in from.iter().chain(before).filter(|at| only.is_none_or(|it| it == **at)) {
            let partition = &self.partitions[at.0];
            let (Some(position), Some(known)) =
                (partition.position, self.view.partition(partition.topic, partition.partition))
            else {
                continue;
            };
            partitions.push(PartitionFetch {
                partition: PartitionRef::from(known),
                current_leader_epoch: self.view.leadership(partition.topic, partition.partition).epoch,
                fetch_offset: position.offset,
                last_fetched_epoch: None,
                log_start: None,
                max_bytes: self.config.max_partition_fetch_bytes,
            });
            asked.push((*at, position.offset));
        }
        let Some((first, _)) = asked.first() else { return };
        self.next_in_turn.insert(broker, PartitionIndex(first.0 + 1));
        let request = Request::Fetch(FetchRequest {
            replica: None,
            max_wait: self.config.fetch_max_wait_ms,
            min_bytes: self.config.fetch_min_bytes,
            max_bytes: self.config.fetch_max_bytes,
            partitions,
            incremental: false,
            forgotten: Vec::new(),
            isolation: self.config.isolation_level,
            rack: self.config.client_rack.filled(),
        });
        self.fetching.insert(broker);
        self.net.send(now.monotonic, broker, request, SentRequest::Fetch(asked), effects);
    }

    /// The first assigned partition that a broker leads.
    fn first_of(&self, broker: NodeId) -> PartitionIndex {
        let leads =
            |it: &ConsumerPartition| self.view.leadership(it.topic, it.partition).leader == Some(broker);
        PartitionIndex(self.partitions.iter().position(|it| it.assigned && leads(it)).unwrap_or(0))
    }

    /// Handles the response to Fetch.
    pub(super) fn fetched(
        &mut self,
        now: Now,
        from: NodeId,
        asked: SmallVec<(PartitionIndex, Offset), 2>,
        response: FetchResponse,
        effects: &mut Effects,
    ) {
        let isolation = self.config.isolation_level;
        self.fetching.remove(from);
        self.brokers_to_ask.insert(from);
        if let Some((first, _)) = asked.first().filter(|_| response.partitions.is_empty()) {
            // The fetch was throttled, so the same partition is still the first in turn.
            self.next_in_turn.insert(from, *first);
        }
        for ((at, offset), fetched) in asked.into_iter().zip(response.partitions) {
            let partition = &mut self.partitions[at.0];
            let wanted = partition.assigned && !partition.buffered && partition.state == FetchState::Fetching;
            // BUG(fetch-across-rebalance-moves-position, KAFKA-2342): accepts the response to a fetch from
            // before a rebalance, and moves the position there.
            if let Some(position) = partition.position.as_mut().filter(|_| wanted && self.group.is_some())
                && self.museum.has(Bug::FetchAcrossRebalanceMovesPosition)
            {
                position.offset = offset;
            }
            let here = partition.position.is_some_and(|position| position.offset == offset);
            let known = self.view.partition(partition.topic, partition.partition);
            let Some(known) = known.filter(|known| {
                // Ignores the records if the position has changed since the request, or if the topic was
                // deleted and created again.
                here && wanted && fetched.partition.by_id().is_none_or(|id| id == *known)
            }) else {
                continue;
            };
            match fetched.error {
                None => {
                    self.partitions[at.0].failures = 0;
                    if !fetched.batches.is_empty() {
                        let aborted = fetched.transactions.map(|it| Aborted::new(it.aborted));
                        let aborted = aborted.filter(|_| isolation == IsolationLevel::ReadCommitted);
                        let batches = fetched.batches.into_iter();
                        self.buffered.push_back(CompletedFetch { at, known, next: offset, batches, aborted });
                    }
                    if let Some(replica) = fetched.preferred_read_replica {
                        self.prefer_replica(now.monotonic, at, replica);
                    }
                    if self.partitions[at.0].preferred.is_some() {
                        self.schedule(now.monotonic, at, effects);
                    }
                }
                Some(error) => self.fetch_failed(now, at, error, fetched.leader, effects),
            }
        }
        match self.polls_at {
            // The application is still processing the last records.
            Some(_) => self.pause_buffered(now, effects),
            None => self.poll(now, effects),
        }
    }

    /// Handles the error of one partition: resets its position, or tries again later.
    fn fetch_failed(
        &mut self,
        now: Now,
        at: PartitionIndex,
        error: ErrorCode,
        leader: Option<LeaderHint>,
        effects: &mut Effects,
    ) {
        let (topic, number) = (self.partitions[at.0].topic, self.partitions[at.0].partition);
        if error == ErrorCode::OffsetOutOfRange && self.leave_replica(at) {
            // Only the leader knows whether the offset is out of range.
        } else if error == ErrorCode::OffsetOutOfRange {
            self.reset(at, SeekReason::OutOfRange, effects);
        } else {
            if is_invalid_metadata(error) || error == ErrorCode::OffsetNotAvailable {
                self.view.want_update();
                self.leave_replica(at);
            }
            let news = leader.is_some_and(|hint| self.view.learn_hint(topic, number, hint, effects));
            let partition = &mut self.partitions[at.0];
            if !news {
                partition.retry_at = now.monotonic + self.backoff.rest(partition.failures);
                partition.failures = partition.failures.saturating_add(1);
            } else {
                partition.retry_at = Instant::ZERO;
            }
        }
        self.schedule(now.monotonic, at, effects);
    }
}
