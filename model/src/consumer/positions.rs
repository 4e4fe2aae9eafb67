//! The position in each partition, and whether it is still valid.
//!
//! Kafka's `SubscriptionState`. A position is an offset together with the leader epoch of the record before
//! it. After a leader change the consumer asks the new leader where this leader epoch ends. If it ends before
//! the position, the last read records are no longer in the log (KIP-320).

use core::time::Duration;

use super::{Consumer, LookupTarget, Schedule, nearest::PreferredReplica};
use crate::{
    client::cluster_view::TopicIndex,
    config::AutoOffsetReset,
    event::{Event, ReadFailure, SeekReason},
    flat::FlatSet,
    machine::Effects,
    museum::Bug,
    protocol::list_offsets::OffsetSpec,
    time::{Instant, Timestamp},
    units::{LeaderEpoch, NodeId, Offset, TopicId, TopicPartition},
};

/// The index of a partition in the consumer. A partition keeps its index when it is unassigned.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct PartitionIndex(pub usize);

/// A position in a partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Position {
    /// The offset of the next record to read.
    pub offset: Offset,
    /// The leader epoch of the record before this offset, if known.
    pub epoch: Option<LeaderEpoch>,
    /// The topic id and leader epoch for which the position was last valid.
    pub leader: Option<(TopicId, LeaderEpoch)>,
}

/// What has to be done before a partition can be fetched. Kafka's `FetchState`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FetchState {
    /// The partition was just assigned and has no position.
    Starting,
    /// The application seeks to this offset, and the topic is not known yet.
    Seeking(Offset),
    /// The partition needs the committed offset of the consumer's group.
    AwaitingCommitted {
        /// The number of the OffsetFetch request in flight, if any.
        asked: Option<u64>,
    },
    /// The partition needs an offset from its leader.
    Resetting {
        /// Which offset.
        to: ResetTarget,
        /// The reason.
        why: SeekReason,
        /// Whether the request is in flight.
        asked: bool,
    },
    /// The new leader has to confirm the position.
    Validating {
        /// Whether the request is in flight.
        asked: bool,
    },
    /// The partition can be fetched.
    Fetching,
    /// The partition has no valid position, and `auto.offset.reset` is `none`: the application has to seek.
    Stuck,
}

/// Which offset a partition needs from its leader.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ResetTarget {
    /// The earliest, the latest, or the first from a time on.
    Fixed(OffsetSpec),
    /// The first record that is younger than this when the request is sent (KIP-1106).
    Younger(Duration),
}

impl ResetTarget {
    /// What a request has to ask for that is sent now.
    pub fn spec(self, now: Timestamp) -> OffsetSpec {
        match self {
            ResetTarget::Fixed(spec) => spec,
            ResetTarget::Younger(than) => {
                // A timestamp has whole milliseconds, and the request must not miss a record.
                let millis = than.as_nanos().div_ceil(1_000_000);
                let time = now.0.saturating_sub(i64::try_from(millis).unwrap_or(i64::MAX));
                OffsetSpec::Time(Timestamp(time.max(0)))
            }
        }
    }
}

/// A partition that is or was assigned to this consumer.
#[derive(Clone, Debug)]
pub struct ConsumerPartition {
    /// The topic.
    pub topic: TopicIndex,
    /// The partition number.
    pub partition: u32,
    /// True if the partition is assigned.
    pub assigned: bool,
    /// True if the application has paused the partition.
    pub paused: bool,
    /// True if the partition is about to be revoked. It is then not fetched, and its records are not
    /// returned. This happens only with the modern protocol.
    pub pending: bool,
    /// True if fetched records wait for a poll. The partition is not fetched meanwhile.
    pub buffered: bool,
    /// What has to be done before the partition can be fetched.
    pub state: FetchState,
    /// The position, if there is one.
    pub position: Option<Position>,
    /// The follower that it is read from, if that is not the leader (KIP-392).
    pub preferred: Option<PreferredReplica>,
    /// The follower that the last fetch went to; `None` for the leader.
    pub read_from: Option<NodeId>,
    /// The number of failed requests in a row.
    pub failures: u32,
    /// After a failure: when the next request for this partition may be sent.
    pub retry_at: Instant,
    /// Only for `resume-at-stale-fetch-position`: the first offset of the records that were last returned.
    pub handed_from: Option<Offset>,
    /// Only for `stored-offset-survives-revoke`: the position when the partition was last revoked.
    pub stored: Option<Position>,
    /// The topic id and partition as last known.
    pub known: Option<TopicPartition>,
    pub(super) schedule: Schedule,
}

impl ConsumerPartition {
    /// A partition that is not assigned yet.
    pub fn new(topic: TopicIndex, partition: u32) -> ConsumerPartition {
        ConsumerPartition {
            topic,
            partition,
            assigned: false,
            paused: false,
            pending: false,
            buffered: false,
            state: FetchState::Starting,
            position: None,
            preferred: None,
            read_from: None,
            failures: 0,
            retry_at: Instant::ZERO,
            handed_from: None,
            stored: None,
            known: None,
            schedule: Schedule::Idle,
        }
    }
}

impl Consumer {
    /// Finds out what a partition needs next, given its state and its leader.
    pub(super) fn schedule(&mut self, now: Instant, at: PartitionIndex, effects: &mut Effects) {
        self.update_leader(at, effects);
        let partition = &self.partitions[at.0];
        let leader = self.view.leadership(partition.topic, partition.partition).leader;
        let reads = partition.state == FetchState::Fetching;
        let wants = match partition.state {
            _ if !partition.assigned => false,
            FetchState::Fetching => !partition.paused && !partition.buffered && !partition.pending,
            FetchState::Resetting { asked, .. } | FetchState::Validating { asked } => !asked,
            FetchState::Starting | FetchState::Seeking(_) => true,
            // Committed offsets come from the coordinator, not from the leader.
            FetchState::AwaitingCommitted { .. } | FetchState::Stuck => false,
        };
        let schedule = match leader {
            _ if !wants => Schedule::Idle,
            _ if partition.retry_at > now => Schedule::BackingOff(partition.retry_at),
            None => Schedule::Leaderless,
            Some(leader) if reads => Schedule::Fetch(self.read_replica(now, at, leader, effects)),
            Some(leader) => Schedule::LookUp(leader),
        };
        self.set_schedule(LookupTarget::Partition(at), schedule);
    }

    /// Updates the state of a partition after a change of its topic id or leader.
    fn update_leader(&mut self, at: PartitionIndex, effects: &mut Effects) {
        let partition = &mut self.partitions[at.0];
        let Some(known) = self.view.partition(partition.topic, partition.partition) else { return };
        partition.known = Some(known);
        if !partition.assigned {
            return;
        }
        let leadership = self.view.leadership(partition.topic, partition.partition);
        let leader = leadership.leader.and(leadership.epoch).map(|leader_epoch| (known.topic, leader_epoch));
        match partition.state {
            FetchState::Starting if self.group.is_some() => self.need_committed_offset(at),
            FetchState::Starting => self.reset(at, SeekReason::Reset, effects),
            FetchState::Seeking(offset) => {
                self.set_position(at, Position { offset, epoch: None, leader }, SeekReason::Asked, effects);
            }
            FetchState::Fetching | FetchState::Validating { .. } => {
                let Some(position) = &mut partition.position else { return };
                if leader.is_none() || position.leader == leader {
                    return;
                }
                position.leader = leader;
                partition.preferred = None;
                // BUG(no-truncation-check-after-leader-change, KIP-320): continues at the same offset after a
                // leader change, whatever records are there now.
                let checks = !self.museum.has(Bug::NoTruncationCheckAfterLeaderChange);
                partition.state = match position.epoch {
                    Some(_) if checks => FetchState::Validating { asked: false },
                    _ => FetchState::Fetching,
                };
            }
            FetchState::AwaitingCommitted { .. } | FetchState::Resetting { .. } | FetchState::Stuck => {}
        }
    }

    /// The partition with its topic id, even if the latest metadata came from a lagging broker that denies
    /// the topic.
    pub(super) fn known(&self, at: PartitionIndex) -> Option<TopicPartition> {
        let partition = &self.partitions[at.0];
        self.view.partition(partition.topic, partition.partition).or(partition.known)
    }

    /// An offset of the partition was written in this leader epoch. The leader may have changed since the metadata was
    /// received.
    pub(super) fn saw_epoch(
        &mut self,
        at: PartitionIndex,
        epoch: Option<LeaderEpoch>,
        effects: &mut Effects,
    ) {
        let partition = &self.partitions[at.0];
        if let Some(epoch) = epoch {
            self.view.saw_epoch((partition.topic, partition.partition), epoch, effects);
        }
    }

    /// Resets the position as `auto.offset.reset` says.
    pub(super) fn reset(&mut self, at: PartitionIndex, why: SeekReason, effects: &mut Effects) {
        let to = match self.config.auto_offset_reset {
            // BUG(out-of-range-resets-to-latest, none: a mutant): uses the setting only for the first position.
            _ if why == SeekReason::OutOfRange && self.museum.has(Bug::OutOfRangeResetsToLatest) => {
                ResetTarget::Fixed(OffsetSpec::Latest)
            }
            AutoOffsetReset::Earliest => ResetTarget::Fixed(OffsetSpec::Earliest),
            AutoOffsetReset::Latest => ResetTarget::Fixed(OffsetSpec::Latest),
            AutoOffsetReset::ByDuration(than) => ResetTarget::Younger(than),
            AutoOffsetReset::None => return self.report_no_position(at, why, effects),
        };
        self.partitions[at.0].state = FetchState::Resetting { to, why, asked: false };
    }

    /// `auto.offset.reset` is `none`: reports an error, and waits for the application to seek.
    pub(super) fn report_no_position(&mut self, at: PartitionIndex, why: SeekReason, effects: &mut Effects) {
        let partition = &mut self.partitions[at.0];
        partition.state = FetchState::Stuck;
        if let Some(partition) = self.known(at) {
            let error = match why {
                SeekReason::OutOfRange => ReadFailure::OffsetOutOfRange,
                SeekReason::Truncated => ReadFailure::LogTruncation,
                SeekReason::Reset | SeekReason::Asked | SeekReason::Committed => {
                    ReadFailure::NoOffsetForPartition
                }
            };
            effects.note(Event::ReadFailed { partition, error });
        }
    }

    /// Sets the position and starts to fetch.
    pub(super) fn set_position(
        &mut self,
        at: PartitionIndex,
        to: Position,
        why: SeekReason,
        effects: &mut Effects,
    ) {
        let partition = &mut self.partitions[at.0];
        let from = partition.position.map(|position| position.offset);
        partition.position = Some(to);
        partition.state = FetchState::Fetching;
        partition.failures = 0;
        if let Some(partition) = self.known(at) {
            effects.note(Event::PositionMoved { partition, from, to: to.offset, why });
        }
    }

    /// Finds out what a partition or an end offset query needs next.
    pub(super) fn schedule_target(&mut self, now: Instant, subject: LookupTarget, effects: &mut Effects) {
        match subject {
            LookupTarget::Partition(at) => self.schedule(now, at, effects),
            LookupTarget::End(which) => self.schedule_end(now, which),
        }
    }

    /// Sets what has to happen next, and keeps the lists of waiting lookups and fetches up to date.
    pub(super) fn set_schedule(&mut self, subject: LookupTarget, schedule: Schedule) {
        let slot = match subject {
            LookupTarget::Partition(at) => &mut self.partitions[at.0].schedule,
            LookupTarget::End(which) => match self.end_queries.get_mut(&which) {
                Some(end) => &mut end.schedule,
                None => return,
            },
        };
        let before = core::mem::replace(slot, schedule);
        if before == schedule {
            return;
        }
        match (before, subject) {
            (Schedule::Fetch(broker), LookupTarget::Partition(at)) => {
                if let Some(of) = self.fetchable.get_mut(&broker) {
                    of.remove(&at);
                }
            }
            (Schedule::LookUp(broker), _) => {
                if let Some(of) = self.lookups_by_broker.get_mut(&broker) {
                    of.remove(&subject);
                }
            }
            (Schedule::Leaderless, _) => {
                self.leaderless.remove(&subject);
            }
            (Schedule::BackingOff(_), _) => {
                self.backing_off.cancel(&subject);
            }
            (Schedule::Idle | Schedule::Fetch(_), _) => {}
        }
        match (schedule, subject) {
            (Schedule::Fetch(broker), LookupTarget::Partition(at)) => {
                self.fetchable.get_or_insert_with(broker, FlatSet::new).insert(at);
                self.brokers_to_ask.insert(broker);
            }
            (Schedule::LookUp(broker), _) => {
                self.lookups_by_broker.get_or_insert_with(broker, FlatSet::new).insert(subject);
                self.brokers_to_ask.insert(broker);
            }
            (Schedule::Leaderless, _) => {
                self.leaderless.insert(subject);
            }
            (Schedule::BackingOff(until), _) => self.backing_off.set(until, subject),
            (Schedule::Idle | Schedule::Fetch(_), _) => {}
        }
    }
}
