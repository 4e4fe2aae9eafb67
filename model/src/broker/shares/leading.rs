//! The share partitions of a leader: how it loads them, writes their changes and ends their locks.
//!
//! The first ShareFetch of a group makes the leader read the state. No lock is written down, so a new leader knows none.

use alloc::{collections::VecDeque, vec, vec::Vec};

use super::{Due, persister::Job, sessions::Pending};
use crate::{
    broker::{Broker, disk_reads::DiskReadPurpose, list_offsets::OffsetLookup, replicas::Slot},
    config::AutoOffsetReset,
    event::Event,
    log::ColdReadResult,
    machine::{Caller, ConnectionId, Effects},
    protocol::{
        ErrorCode,
        list_offsets::{OffsetSpec, PartitionListOffsets},
        share::{
            AcknowledgementBatch, RecordState, ShareState, ShareStateCall, ShareStateRequest, StateBatch,
        },
        transactions::IsolationLevel,
    },
    record::batch::Batches,
    share::{ShareCoordinator, SharePartition, StateKey, WriteId},
    time::{Now, Timestamp},
    units::{LeaderEpoch, MemberId, Offset, TopicPartition},
};

/// A share partition, from the first ShareFetch until the broker forgets it.
#[derive(Clone, Debug)]
pub(super) struct Led {
    /// Tells it from earlier ones of the same group and partition.
    pub(super) number: u64,
    pub(super) slot: Slot,
    leader_epoch: LeaderEpoch,
    /// The state that it was loaded from.
    loaded: ShareState,
    /// `None` while it is loaded, and after a failure.
    pub(super) records: Option<SharePartition>,
    /// The error with which the requests that wait for it end. It is then forgotten.
    pub(super) failure: Option<ErrorCode>,
    /// The connections whose ShareFetch waits for records, the oldest first.
    pub(super) waiting: VecDeque<ConnectionId>,
    /// The offset from which the disk is being read.
    pub(super) reading: Option<Offset>,
    /// What the disk has last read, and from which offset.
    pub(super) read: Option<(Offset, Batches)>,
}

impl Broker {
    /// Begins to load a share partition, unless the broker has it. Fails if the broker does not lead the partition.
    pub(super) fn lead_share(
        &mut self,
        now: Now,
        key: StateKey,
        effects: &mut Effects,
    ) -> Result<(), ErrorCode> {
        let slot = self.replicas.find(key.0).ok_or(ErrorCode::NotLeaderOrFollower)?;
        let leader = self.replicas.get(slot).and_then(|it| it.partition.leader());
        let leader_epoch = leader.ok_or(ErrorCode::NotLeaderOrFollower)?.epoch;
        if let Some(known) = self.shares.led.get(&key) {
            return known.failure.map_or(Ok(()), Err);
        }
        let (number, loaded, waiting) = (self.shares.next_number(), ShareState::default(), VecDeque::new());
        let led = Led {
            number,
            slot,
            leader_epoch,
            loaded,
            records: None,
            failure: None,
            waiting,
            reading: None,
            read: None,
        };
        self.shares.led.insert(key.clone(), led);
        let asked = ShareState { leader_epoch: leader_epoch.0.cast_signed(), ..ShareState::default() };
        let request = ShareStateRequest { group: key.1.clone(), partitions: vec![(key.0, asked)] };
        self.ask_state(now, ShareStateCall::Read.into(), request, Job::Load(key, number), effects);
        Ok(())
    }

    /// The share coordinator has answered the read. Without a start, `share.auto.offset.reset` decides. The leader writes
    /// that start only with the first acknowledgement.
    pub(super) fn on_state_read(
        &mut self,
        now: Now,
        (key, number): (&StateKey, u64),
        result: Result<ShareState, ErrorCode>,
        effects: &mut Effects,
    ) {
        let Some(led) = self.shares.led.get_mut(key).filter(|it| it.number == number) else { return };
        led.loaded = match result {
            Ok(state) => state,
            Err(error) => return self.drop_shares(|it, _| it == key, for_members(error)),
        };
        if let Some(start) = led.loaded.start {
            return self.start_share(key, Ok(start), effects);
        }
        let spec = match self.share_rules(&key.1).reset {
            AutoOffsetReset::Earliest => OffsetSpec::Earliest,
            AutoOffsetReset::ByDuration(age) => {
                OffsetSpec::Time(Timestamp(now.wall.0.saturating_sub(age.as_millis() as i64).max(0)))
            }
            AutoOffsetReset::Latest | AutoOffsetReset::None => OffsetSpec::Latest,
        };
        let asked = PartitionListOffsets { partition: key.0.into(), current_leader_epoch: None, spec };
        match self.find_offset(&asked, true, IsolationLevel::ReadUncommitted) {
            Ok(OffsetLookup::OnDisk(slot, read, _)) => {
                self.read_from_disk(slot, read, DiskReadPurpose::Share(number), effects)
            }
            Ok(OffsetLookup::Known(found)) => {
                self.start_share(key, found.map(|it| it.offset).ok_or(ErrorCode::OffsetNotAvailable), effects)
            }
            Err(error) => self.start_share(key, Err(error), effects),
        }
    }

    fn start_share(&mut self, key: &StateKey, start: Result<Offset, ErrorCode>, effects: &mut Effects) {
        let rules = self.share_rules(&key.1);
        match (start, self.shares.led.get_mut(key).filter(|it| it.failure.is_none())) {
            (Ok(start), Some(led)) => {
                let records = SharePartition::load(start, &core::mem::take(&mut led.loaded.batches), &rules);
                let (group, partition, is_reset) = (key.1.clone(), key.0, led.loaded.start.is_none());
                effects.note(Event::SharePartitionLoaded {
                    group,
                    partition,
                    start: records.start(),
                    is_reset,
                });
                led.records = Some(records);
                self.shares.wake(key);
            }
            (Err(error), _) => self.drop_shares(|it, _| it == key, error),
            (_, None) => {}
        }
    }

    /// The disk has read records for a share partition, or has looked for its start.
    pub(in crate::broker) fn on_share_read(
        &mut self,
        number: u64,
        answer: Result<ColdReadResult, ErrorCode>,
        effects: &mut Effects,
    ) {
        let Some((key, led)) = self.shares.led.iter_mut().find(|(_, it)| it.number == number) else { return };
        let key = key.clone();
        match (led.reading.take(), answer) {
            (Some(from), Ok(ColdReadResult::Batches(batches))) => led.read = Some((from, batches)),
            // The next attempt finds the new start of the log.
            (Some(_), Err(ErrorCode::OffsetOutOfRange)) => {}
            (None, Ok(ColdReadResult::Time(Some(found)))) => {
                self.start_share(&key, Ok(found.offset), effects)
            }
            (_, answer) => {
                self.start_share(&key, Err(answer.err().unwrap_or(ErrorCode::OffsetNotAvailable)), effects)
            }
        }
        self.shares.wake(&key);
    }

    /// Forgets share partitions with all their locks. The requests that wait for them get `error`.
    pub(super) fn drop_shares(&mut self, which: impl Fn(&StateKey, &Led) -> bool, error: ErrorCode) {
        let shares = &mut *self.shares;
        for (key, led) in shares.led.iter_mut().filter(|(key, led)| which(key, led)) {
            (led.failure, led.records) = (Some(error), None);
            shares.due.cancel(&Due::Lock(key.clone()));
            shares.ready.insert(key.clone());
            shares.has_work = true;
        }
    }

    /// The replica does not lead any more. As in Kafka, a ShareFetch that waits for its records waits on until it expires.
    pub(in crate::broker) fn stop_sharing(&mut self, slot: Slot, effects: &mut Effects) {
        self.stop_hosted::<ShareCoordinator>(slot, effects);
        for led in self.shares.led.values_mut().filter(|it| it.slot == slot && it.records.is_some()) {
            led.waiting.clear();
        }
        self.drop_shares(|_, led| led.slot == slot, ErrorCode::NotLeaderOrFollower);
    }

    /// Takes the acknowledgements of a request in a partition. Returns whether they are being written.
    pub(super) fn acknowledge(
        &mut self,
        now: Now,
        Pending { caller, group, member, .. }: &Pending,
        partition: TopicPartition,
        batches: &[AcknowledgementBatch],
        effects: &mut Effects,
    ) -> Result<bool, ErrorCode> {
        let (key, rules, write) =
            ((partition, group.clone()), self.share_rules(group), WriteId(self.shares.next_number()));
        let led = self
            .shares
            .led
            .get_mut(&key)
            .filter(|it| it.failure.is_none())
            .ok_or(ErrorCode::UnknownTopicOrPartition)?;
        let records = led.records.as_mut().ok_or(ErrorCode::InvalidRecordState)?;
        let mut written = records.acknowledge(member, batches, write, (now.monotonic, &rules))?;
        for records in written.extract_if(.., |it| it.state == RecordState::Acquired) {
            effects.note(Event::ShareRenewed { group: group.clone(), partition, records, lock: rules.lock });
        }
        Ok(self.write_state(now, &key, (write, written), Some(*caller), effects))
    }

    /// Releases the records of a member whose session has ended.
    pub(super) fn release_records(
        &mut self,
        now: Now,
        key: &StateKey,
        member: &MemberId,
        effects: &mut Effects,
    ) {
        let (rules, write) = (self.share_rules(&key.1), WriteId(self.shares.next_number()));
        let Some(records) = self.shares.led.get_mut(key).and_then(|it| it.records.as_mut()) else { return };
        let written = records.release(member, write, &rules);
        self.write_state(now, key, (write, written), None, effects);
    }

    pub(super) fn expire_locks(&mut self, now: Now, key: &StateKey, effects: &mut Effects) {
        let (rules, write) = (self.share_rules(&key.1), WriteId(self.shares.next_number()));
        let Some(records) = self.shares.led.get_mut(key).and_then(|it| it.records.as_mut()) else { return };
        let written = records.expire(now.monotonic, &rules);
        note_expired(key, &written, effects);
        self.write_state(now, key, (write, written), None, effects);
        self.shares.wake(key);
    }

    /// Sets the timer for the next lock of a share partition.
    pub(super) fn watch_locks(&mut self, key: &StateKey) {
        match self.shares.led.get(key).and_then(|it| it.records.as_ref()?.deadline()) {
            Some(at) => self.shares.due.set(at, Due::Lock(key.clone())),
            None => drop(self.shares.due.cancel(&Due::Lock(key.clone()))),
        }
    }

    /// Hands changed records to the share coordinator. Returns whether there are any.
    fn write_state(
        &mut self,
        now: Now,
        key: &StateKey,
        (write, batches): (WriteId, Vec<StateBatch>),
        waiting: Option<Caller>,
        effects: &mut Effects,
    ) -> bool {
        self.watch_locks(key);
        let Some(led @ Led { records: Some(records), .. }) =
            self.shares.led.get(key).filter(|_| !batches.is_empty())
        else {
            return false;
        };
        let (group, partition) = (key.1.clone(), key.0);
        batches.iter().for_each(|it| {
            effects.note(Event::ShareChanged { group: group.clone(), partition, records: *it })
        });
        let (state_epoch, leader_epoch) = (led.loaded.state_epoch, led.leader_epoch.0.cast_signed());
        let state = ShareState { state_epoch, leader_epoch, ..records.to_write(batches.clone()) };
        let job = Job::Write { key: key.clone(), number: led.number, write, batches, waiting };
        self.ask_state(
            now,
            ShareStateCall::Write.into(),
            ShareStateRequest { group, partitions: vec![(partition, state)] },
            job,
            effects,
        );
        true
    }

    /// A write has ended. Returns the error for the member.
    pub(super) fn on_state_written(
        &mut self,
        now: Now,
        (key, number): (&StateKey, u64),
        (write, batches): (WriteId, &[StateBatch]),
        error: Option<ErrorCode>,
        effects: &mut Effects,
    ) -> Option<ErrorCode> {
        let is_late = self.shares.led.get(key).is_none_or(|it| it.number != number);
        for records in batches.iter().copied() {
            effects.note(Event::ShareWritten {
                group: key.1.clone(),
                partition: key.0,
                records,
                error,
                is_late,
            });
        }
        let (rules, error) = (self.share_rules(&key.1), error.map(for_members));
        if let Some(records) =
            self.shares.led.get_mut(key).filter(|it| it.number == number).and_then(|it| it.records.as_mut())
        {
            note_expired(key, &records.written(write, error.is_some(), now.monotonic, &rules), effects);
            self.watch_locks(key);
            self.shares.wake(key);
        }
        if let Some(fence @ (ErrorCode::NotLeaderOrFollower | ErrorCode::UnknownTopicOrPartition)) = error {
            self.drop_shares(|_, led| led.number == number, fence);
        }
        error
    }
}

fn note_expired((partition, group): &StateKey, batches: &[StateBatch], effects: &mut Effects) {
    for records in batches.iter().copied() {
        effects.note(Event::ShareLockExpired { group: group.clone(), partition: *partition, records });
    }
}

/// What a member is told of the error of a share coordinator.
fn for_members(error: ErrorCode) -> ErrorCode {
    match error {
        ErrorCode::NotCoordinator
        | ErrorCode::CoordinatorNotAvailable
        | ErrorCode::CoordinatorLoadInProgress => ErrorCode::CoordinatorNotAvailable,
        ErrorCode::FencedLeaderEpoch | ErrorCode::FencedStateEpoch => ErrorCode::NotLeaderOrFollower,
        ErrorCode::UnknownTopicOrPartition => error,
        _ => ErrorCode::UnknownServerError,
    }
}
