//! One log of one server: its batches, its high watermark and its role, as the server's lines and files tell them.

use std::collections::{BTreeMap, BTreeSet};

use trial_model::{
    event::{Event, ReplicaRole, TruncateReason},
    protocol::{ErrorCode, transactions::TransactionResult},
    record::batch::Batch,
    units::{LeaderEpoch, NodeId, NodeSet, Offset, PartitionEpoch, ProducerId, TopicPartition},
};

use super::{files::LogFiles, lines::OfLog};

pub struct Replica {
    pub partition: TopicPartition,
    /// Its log directory, as the server names it.
    pub directory: String,
    pub files: LogFiles,
    pub batches: Vec<Batch>,
    /// The batches before the last cleaning. Empty if that has followed an aborted one.
    pub uncleaned: Vec<Batch>,
    /// How many cleanings have begun since the last that has ended.
    cleanings: u32,
    /// The nodes that have sent a Fetch since the role last changed or the log was truncated.
    pub readers: BTreeSet<NodeId>,
    pub start: Offset,
    pub end: Offset,
    pub high_watermark: Offset,
    pub role: Option<ReplicaRole>,
    pub epoch: LeaderEpoch,
    partition_epoch: PartitionEpoch,
    pub isr: NodeSet,
    /// The ISR that the leader has proposed, while it waits for the answer.
    proposed: Option<NodeSet>,
    /// How far it has last moved the high watermark as the leader, and the maximal ISR then.
    last_commit: (Offset, NodeSet),
    /// A proposal that the leader has forgotten. The broker may repeat its request, and prints nothing about the response.
    forgotten: Option<(PartitionEpoch, NodeSet)>,
    /// Whether its broker does not serve yet. It takes the roles of the metadata meanwhile, also those of its former process.
    pub is_closed: bool,
    /// The first offset of each open transaction.
    open: BTreeMap<ProducerId, Offset>,
    /// The offsets that are being cleaned.
    cleaning: (Offset, Offset),
    /// The leader epoch and the log end when the coordinator last aborted a state transition, by transactional id.
    pub aborted_transitions: BTreeMap<String, (LeaderEpoch, Offset)>,
}

/// The outcome in the marker of a transaction, and the epoch of its coordinator.
pub fn marker_of(batch: &Batch) -> Option<(TransactionResult, LeaderEpoch)> {
    let record =
        batch.decode_records().next().filter(|_| batch.is_control() && batch.is_transactional())?.ok()?;
    let result = if *record.key?.get(3)? == 1 { TransactionResult::Commit } else { TransactionResult::Abort };
    Some((result, LeaderEpoch(u32::from_be_bytes(*record.value?.get(2..)?.first_chunk()?))))
}

impl Replica {
    pub fn new(partition: TopicPartition, directory: &str, files: LogFiles) -> Replica {
        Replica {
            partition,
            directory: directory.into(),
            files,
            batches: Vec::new(),
            uncleaned: Vec::new(),
            cleanings: 0,
            readers: BTreeSet::new(),
            start: Offset::ZERO,
            end: Offset::ZERO,
            high_watermark: Offset::ZERO,
            role: None,
            epoch: LeaderEpoch(0),
            partition_epoch: PartitionEpoch(0),
            isr: NodeSet::new(),
            proposed: None,
            last_commit: (Offset::ZERO, NodeSet::new()),
            forgotten: None,
            is_closed: false,
            open: BTreeMap::new(),
            cleaning: Default::default(),
            aborted_transitions: BTreeMap::new(),
        }
    }

    pub fn leads(&self) -> bool {
        self.role == Some(ReplicaRole::Leader)
    }

    /// Reads a log that the server has loaded.
    pub fn recover(&mut self, start: Offset, end: Option<Offset>, clean: bool) -> Event {
        self.batches = self.files.read(Offset::ZERO, end.unwrap_or(Offset(u64::MAX)));
        if clean {
            self.files.skip_damage();
        }
        self.find_open_transactions();
        let last = self.batches.last().filter(|last| end.is_none_or(|end| last.end_offset() == end));
        (self.start, self.end) = (start, end.or(last.map(Batch::end_offset)).unwrap_or(start));
        self.high_watermark = start;
        let (last_epoch, last_crc) = (last.map(Batch::leader_epoch), last.map(|it| it.header().crc));
        let (partition, end, damage) = (self.partition, self.end, Default::default());
        Event::Recovered { partition, start, end, clean, cut: 0, damage, last_epoch, last_crc }
    }

    fn find_open_transactions(&mut self) {
        self.open.clear();
        for batch in self.batches.clone() {
            self.follow_transaction(&batch);
        }
    }

    /// The event of a leader whose batch begins or ends a transaction.
    fn follow_transaction(&mut self, batch: &Batch) -> Option<Event> {
        let stamp = batch.header().producer.filter(|_| batch.is_transactional())?;
        let (partition, producer, epoch, at) = (self.partition, stamp.id, stamp.epoch, batch.base_offset());
        if batch.is_control() {
            let ((result, coordinator), first) = (marker_of(batch)?, self.open.remove(&producer));
            return Some(Event::MarkerAppended {
                partition,
                producer,
                epoch,
                result,
                coordinator,
                first,
                at,
            });
        }
        (*self.open.entry(producer).or_insert(at) == at).then_some(Event::TransactionBegan {
            partition,
            producer,
            epoch,
            first: at,
        })
    }

    /// Reads the batches that the server has appended, and returns them.
    pub fn append(&mut self, end: Offset, events: &mut Vec<Event>) -> Vec<Batch> {
        let (partition, new) = (self.partition, self.files.read(self.end, end));
        for batch in &new {
            let header = batch.header();
            events.push(Event::Appended {
                partition,
                role: if self.leads() { ReplicaRole::Leader } else { ReplicaRole::Follower },
                base: header.base_offset,
                end: batch.end_offset(),
                epoch: header.leader_epoch,
                crc: header.crc,
                producer: header.producer,
                control: batch.is_control(),
                max_timestamp: header.max_timestamp,
            });
            events.extend(self.follow_transaction(batch).filter(|_| self.leads()));
        }
        events.extend((end > self.end).then_some(Event::Written { partition, end }));
        self.end = end;
        self.batches.extend(new.iter().cloned());
        new
    }

    /// The batches that end after `from`, and at `to` or before.
    pub fn between(&self, from: Offset, to: Offset) -> &[Batch] {
        let [from, to] = [from, to].map(|end| self.batches.partition_point(|it| it.end_offset() <= end));
        &self.batches[from.min(to)..to]
    }

    /// The event of a response with these batches. `None` if they may have been read in another epoch.
    pub fn served(&self, reader: NodeId, replica: bool, batches: &[Batch]) -> Option<Event> {
        let (from, end) = (batches.first()?.base_offset(), batches.last()?.end_offset());
        // A thread may read a batch before the thread that has appended it prints its line.
        let bound = if replica { self.end.max(end) } else { self.high_watermark };
        let Replica { partition, epoch, .. } = *self;
        self.readers.contains(&reader).then_some(Event::ReadServed {
            partition,
            reader,
            replica,
            epoch,
            from,
            end,
            bound,
        })
    }

    /// A segment is synced.
    pub fn flushed(&self, segment: Offset) -> Event {
        let next = self.files.segments().into_iter().find(|base| *base > segment.0);
        Event::Flushed { partition: self.partition, end: next.map_or(self.end, Offset).min(self.end) }
    }

    /// The leader asks the controller for another ISR. Its repeated requests are no new proposals.
    pub fn proposes(
        &mut self,
        epoch: LeaderEpoch,
        partition_epoch: PartitionEpoch,
        to: NodeSet,
    ) -> Option<Event> {
        let is_current = self.leads() && (epoch, partition_epoch) == (self.epoch, self.partition_epoch);
        let is_forgotten = self.forgotten.as_ref().is_some_and(|it| it.0 == partition_epoch && it.1 == to);
        let is_new = is_current && !is_forgotten && self.proposed.replace(to.clone()).as_ref() != Some(&to);
        is_new.then(|| Event::IsrProposed {
            partition: self.partition,
            epoch,
            partition_epoch,
            from: self.isr.clone(),
            to,
        })
    }

    fn truncate(&mut self, to: Offset, why: TruncateReason) -> Event {
        let (partition, from, high_watermark) = (self.partition, self.end, self.high_watermark);
        self.batches.retain(|it| why == TruncateReason::Diverged && it.end_offset() <= to);
        self.files.forget_place();
        self.find_open_transactions();
        self.start = if why == TruncateReason::Diverged { self.start.min(to) } else { to };
        (self.end, self.high_watermark) = (to, self.high_watermark.clamp(self.start, to));
        Event::Truncated { partition, from, to, why, high_watermark }
    }

    fn moves_high_watermark(&mut self, to: Offset) -> Option<Event> {
        let (partition, epoch, log_end) = (self.partition, self.epoch, self.end);
        let from = std::mem::replace(&mut self.high_watermark, to);
        match self.role? {
            ReplicaRole::Leader if self.is_closed => None,
            _ if partition.is_metadata() => (to > from).then(|| Event::QuorumHighWatermarkAdvanced {
                epoch,
                from,
                to,
                leader: self.leads(),
                log_end,
            }),
            ReplicaRole::Leader => (to != from).then(|| {
                let isr = self.proposed.as_ref().map_or(self.isr.clone(), |it| it.union(&self.isr));
                self.last_commit = (to, isr.clone());
                Event::HighWatermarkAdvanced { partition, epoch, from, to, isr, log_end }
            }),
            ReplicaRole::Follower => {
                (to != from).then_some(Event::HighWatermarkAdopted { partition, epoch, to, log_end })
            }
        }
    }

    /// The ISR by which a write up to `end` was answered. It may have shrunk before the response leaves.
    pub fn isr_for(&self, end: Option<Offset>) -> NodeSet {
        let (to, before) = &self.last_commit;
        if end.is_some_and(|end| end <= *to) && before.len() > self.isr.len() { before } else { &self.isr }
            .clone()
    }

    /// The event of a leader that others can reach.
    pub fn begins_to_lead(&self) -> Option<Event> {
        let Replica { partition, epoch, end: log_end, high_watermark, .. } = *self;
        (self.leads() && !self.is_closed).then(|| Event::LeaderStarted {
            partition,
            epoch,
            log_end,
            high_watermark,
            isr: self.isr.clone(),
        })
    }

    /// The event of a line that concerns only this log.
    pub fn hear(&mut self, said: &OfLog<'_>) -> Option<Event> {
        let (partition, log_end) = (self.partition, self.end);
        if matches!(
            said,
            OfLog::Leads { .. } | OfLog::Follows { .. } | OfLog::Truncates(_) | OfLog::BeginsAnew(_)
        ) {
            self.readers.clear();
        }
        Some(match *said {
            OfLog::HighWatermark(to) => return self.moves_high_watermark(to),
            OfLog::Restored(to) => {
                self.high_watermark = to;
                (log_end > Offset::ZERO).then_some(Event::HighWatermarkRestored { partition, to })?
            }
            OfLog::Leads { epoch, partition_epoch, ref isr } => {
                (self.role, self.epoch, self.proposed) = (Some(ReplicaRole::Leader), epoch, None);
                (self.partition_epoch, self.isr) = (partition_epoch, isr.clone());
                return self.begins_to_lead();
            }
            OfLog::Follows { epoch, leader } => {
                (self.role, self.epoch, self.proposed) = (Some(ReplicaRole::Follower), epoch, None);
                Event::FollowerStarted { partition, epoch, leader, log_end }
            }
            OfLog::IsrOfMetadata(partition_epoch, _) if partition_epoch == self.partition_epoch => {
                let to = self.proposed.take()?;
                self.forgotten = Some((partition_epoch, to.clone()));
                Event::IsrProposalForgotten { partition, partition_epoch, from: self.isr.clone(), to }
            }
            OfLog::Isr(partition_epoch, ref isr) | OfLog::IsrOfMetadata(partition_epoch, ref isr)
                if partition_epoch > self.partition_epoch =>
            {
                (self.partition_epoch, self.isr, self.proposed) = (partition_epoch, isr.clone(), None);
                (!self.is_closed).then(|| Event::IsrAdopted {
                    partition,
                    epoch: self.epoch,
                    partition_epoch,
                    isr: isr.clone(),
                })?
            }
            // With OPERATION_NOT_ATTEMPTED the broker itself refuses a second proposal, while the first is in flight.
            OfLog::IsrRefused(error, retried) => {
                self.proposed.take_if(|_| !retried && error != ErrorCode::OperationNotAttempted);
                Event::IsrProposalFailed { partition, epoch: self.epoch, error, retried }
            }
            OfLog::Duplicate(base) => {
                let producer = self.batches.iter().rfind(|it| it.base_offset() == base)?.header().producer?;
                Event::DuplicateAnswered { partition, producer, base }
            }
            // Kafka removes whole batches.
            OfLog::Truncates(to) => {
                let cut = self.batches.iter().find(|it| it.end_offset() > to);
                self.truncate(cut.map_or(to, |it| it.base_offset().min(to)), TruncateReason::Diverged)
            }
            // Two loggers say so, and a truncation below the first segment says so, too.
            OfLog::BeginsAnew(to) if (self.start, self.end) != (to, to) => self.truncate(
                to,
                if partition.is_metadata() { TruncateReason::Snapshot } else { TruncateReason::OutOfRange },
            ),
            OfLog::Rolled(base) => Event::SegmentRolled { partition, base },
            OfLog::Starts(to, why) => {
                Event::LogStartMoved { partition, from: std::mem::replace(&mut self.start, to), to, why }
            }
            OfLog::Cleans(from, to) => {
                (self.cleaning, self.cleanings) = ((from, to), self.cleanings + 1);
                Event::LogCleaning { partition, from, to }
            }
            _ => return None,
        })
    }

    /// A cleaning has ended.
    pub fn cleaned(&mut self) -> Event {
        let (from, to) = self.cleaning;
        let records = |it: &Replica| {
            it.between(Offset::ZERO, to).iter().map(|it| u64::from(it.header().record_count)).sum::<u64>()
        };
        let before = records(self);
        self.files.forget_place();
        let uncleaned = std::mem::replace(&mut self.batches, self.files.read(Offset::ZERO, self.end));
        self.uncleaned = if std::mem::take(&mut self.cleanings) == 1 { uncleaned } else { Vec::new() };
        let kept = records(self);
        Event::LogCleaned { partition: self.partition, from, to, kept, dropped: before.saturating_sub(kept) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_metadata_makes_a_leader_forget_its_proposal() {
        let (epoch, partition_epoch) = (LeaderEpoch(0), PartitionEpoch(0));
        let first = |brokers| (1..=brokers).map(NodeId::broker).collect::<NodeSet>();
        for (said, counted) in
            [(OfLog::IsrOfMetadata(partition_epoch, first(1)), 1), (OfLog::Isr(partition_epoch, first(1)), 2)]
        {
            let partition = TopicPartition::new(trial_model::units::TopicId(7), 0);
            let mut log = Replica::new(partition, "", LogFiles::of("orders-0".into()));
            log.hear(&OfLog::Leads { epoch, partition_epoch, isr: first(1) });
            log.proposes(epoch, partition_epoch, first(2));
            assert_eq!(log.hear(&said).is_some(), counted == 1);
            assert_eq!(log.proposes(epoch, partition_epoch, first(2)), None, "the request is repeated");
            let moved = log.hear(&OfLog::HighWatermark(Offset(1)));
            assert!(matches!(moved, Some(Event::HighWatermarkAdvanced { isr, .. }) if isr.len() == counted));
        }
    }

    #[test]
    fn a_write_is_answered_by_the_isr_that_committed_it() {
        let partition = TopicPartition::new(trial_model::units::TopicId(7), 0);
        let mut log = Replica::new(partition, "", LogFiles::of("orders-0".into()));
        let first = |count| (1..=count).map(NodeId::broker).collect();
        log.is_closed = false;
        log.hear(&OfLog::Leads { epoch: LeaderEpoch(0), partition_epoch: PartitionEpoch(0), isr: first(2) });
        log.hear(&OfLog::HighWatermark(Offset(1)));
        log.hear(&OfLog::Isr(PartitionEpoch(1), first(1)));
        assert_eq!([1, 2].map(|end| log.isr_for(Some(Offset(end))).len()), [2, 1]);
        log.hear(&OfLog::HighWatermark(Offset(2)));
        assert_eq!(log.isr_for(Some(Offset(2))).len(), 1);
    }

    #[test]
    fn a_proposal_counts_until_the_controller_refuses_it() {
        for (error, counted) in [(ErrorCode::OperationNotAttempted, 2), (ErrorCode::IneligibleReplica, 1)] {
            let partition = TopicPartition::new(trial_model::units::TopicId(7), 0);
            let mut log = Replica::new(partition, "", LogFiles::of("orders-0".into()));
            let (epoch, partition_epoch) = (LeaderEpoch(0), PartitionEpoch(0));
            log.is_closed = false;
            log.hear(&OfLog::Leads { epoch, partition_epoch, isr: (1..=1).map(NodeId::broker).collect() });
            log.proposes(epoch, partition_epoch, (1..=2).map(NodeId::broker).collect());
            log.hear(&OfLog::IsrRefused(error, false));
            let moved = log.hear(&OfLog::HighWatermark(Offset(1)));
            assert!(matches!(moved, Some(Event::HighWatermarkAdvanced { isr, .. }) if isr.len() == counted));
        }
    }
}
