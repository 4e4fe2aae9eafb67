//! What clients did and learned: records that were sent, acknowledged, failed and read.
//!
//! All of this is visible from outside of the cluster. Black-box checks use nothing else. A record without a response,
//! or with an error that leaves open whether it was written, counts as unknown.

use std::{collections::VecDeque, ops::Range};

use trial_model::{
    event::{Event, Payload},
    protocol::{ErrorCode, TopicName},
    time::Instant,
    units::{NodeId, NodeRole, Offset, TopicId, TopicPartition},
};
use trial_trace::world_event::{Phase, WorldEvent};

use crate::{
    counts::CountedRecord,
    losses::{GivenUp, SilentRefusals},
    state::Lookup,
    transactions::{SentTransaction, SentTransactions, TransactionOutcome},
};

mod finding;
mod of_programs;

#[allow(unused_imports, reason = "only programs need it, and not every system has them")]
pub use finding::NAMED;
use finding::RecordIndex;
pub use finding::Value;

/// The result of sending a record.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SendOutcome {
    /// There is no response yet.
    InFlight,
    /// The producer was told that the record was appended.
    Acked,
    /// The producer gave up or its process ended. The record may be in the log.
    Unknown,
    /// The record is not in the log.
    Failed,
}

/// A record that a client sent.
#[derive(Clone, Copy, Debug)]
pub struct SentRecord {
    /// The producer.
    pub node: NodeId,
    /// The index of its partition in `History::partitions`.
    pub place: u32,
    /// The number of the record among all records of the producer.
    pub nth: u32,
    /// The record's value, which names it.
    pub value: Value,
    /// When it was sent.
    pub at: Instant,
    /// When its outcome was known.
    pub told: Instant,
    /// The result of sending it.
    pub outcome: SendOutcome,
    /// The offset in the acknowledgement, if there was one.
    pub acked_at: Option<Offset>,
    /// The first offset at which a client read it.
    pub read_at: Option<Offset>,
    /// Whether the auditor read it.
    pub audited: bool,
    /// Whether a consumer with `isolation.level=read_committed` read it.
    pub read_as_committed: bool,
    /// The index of its transaction in `History::transactions`, if it belongs to one.
    pub transaction: Option<u32>,
}

/// The history of one partition.
#[derive(Clone, Debug)]
pub struct Partition {
    /// The topic's id and the partition's number.
    pub id: TopicPartition,
    /// For each offset, the index plus one of the record that was read there; 0 if none was.
    read: Vec<u32>,
    /// The ranges of offsets that consumers have read through without a jump.
    passed: Vec<Range<Offset>>,
    /// The same for consumers with `isolation.level=read_committed`, which do not read all records.
    passed_as_committed: Vec<Range<Offset>>,
    /// Records of built-in clients without an outcome, oldest first. A program may hang, so its records say nothing about
    /// the cluster.
    pending: VecDeque<u32>,
    /// When a record was last acknowledged.
    pub last_ack: Instant,
    /// One past the largest offset that the auditor has read.
    pub audited_to: Offset,
    /// Whether the auditor has read a record of the prober. The auditor reads from the start, so it has then seen all
    /// earlier records.
    pub audit_complete: bool,
    /// Offsets that the auditor jumped over, because it had a position from a deleted topic with the same name.
    audit_gaps: Vec<Range<Offset>>,
    /// How many records of the prober were acknowledged.
    pub audit_acked: u32,
    /// Whether the leader has rejected one as too large.
    pub audit_too_large: bool,
}

impl Partition {
    /// Whether the audit has read through an offset.
    pub(crate) fn was_audited(&self, offset: Offset) -> bool {
        let jumped = self.audit_gaps.iter().any(|gap| gap.contains(&offset));
        !jumped && (self.audit_complete || offset < self.audited_to)
    }
}

/// Adds the range from `from` to `to` to `passed`.
fn pass(passed: &mut Vec<Range<Offset>>, from: Offset, to: Offset) {
    match passed.iter_mut().rev().find(|stretch| stretch.end == from) {
        Some(stretch) => stretch.end = to,
        None => passed.push(from..to),
    }
}

/// A consumer's position in a partition.
#[derive(Clone, Copy, Debug, Default)]
pub struct Position {
    /// The next offset to read. `None` if the consumer may continue anywhere.
    pub next: Option<Offset>,
    /// The last record that it has read, and the offset.
    pub(crate) last: Option<(u32, Offset)>,
    /// Whether the partition is assigned to the consumer.
    pub assigned: bool,
}

/// Details about the current event.
#[derive(Clone, Copy, Debug, Default)]
pub struct EventDetails {
    /// The record that the event is about.
    pub record: Option<u32>,
    /// In its place, the index of the sighting if a program has sent the value. It may repeat, so no check may rely on it.
    pub of_program: Option<u32>,
    /// The index of its partition.
    pub place: u32,
    /// The consumer's position before the event.
    pub expected: Option<Offset>,
    /// The record that it had read before this one, and the offset.
    pub previous: Option<(u32, Offset)>,
    /// The record that had been read at the same offset before.
    pub read_before: Option<u32>,
    /// The offset at which the record had been read before.
    pub first_read: Option<Offset>,
}

/// What a client has achieved since the settle phase began.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct SettleProgress {
    /// Records that it was told to send. Those of a transaction that began earlier do not count: it may have failed by then.
    pub sent: u32,
    /// Records that were acknowledged or read, and transactions that ended as the application has wanted it.
    pub done: u32,
    /// Records that failed with a retriable error, such as a timeout.
    pub timed_out: u32,
    /// When it sent the first one.
    pub first: Option<Instant>,
    /// The last transaction that could not be committed.
    failed: Option<u64>,
}

/// Everything that clients did and learned.
#[derive(Default)]
pub struct History {
    /// All records, in the order in which they were sent.
    pub records: Vec<SentRecord>,
    /// For each client, its records by the number that its application gave them.
    by_tag: Vec<RecordIndex>,
    /// For each prefix of values, the records by topic, number of digits and number.
    by_value: Vec<Vec<(TopicId, u8, RecordIndex)>>,
    /// All partitions, in the order in which they were first mentioned.
    pub partitions: Vec<Partition>,
    index: Lookup<TopicPartition, u32>,
    /// All topics, in the order in which they were created. A name may occur more than once, with different ids.
    topics: Vec<(TopicId, TopicName)>,
    /// Whether two topics have had the same name.
    renewed: bool,
    /// When each client first learned of a partition, once two topics have had the same name.
    learned: Lookup<(NodeId, TopicPartition), Instant>,
    /// Each consumer's positions, by the partition's index.
    positions: Lookup<NodeId, Vec<(u32, Position)>>,
    /// The texts in front of the numbers in values.
    prefixes: Vec<Vec<u8>>,
    /// The prefixes of values that go on after what identifies them, in ascending order.
    cut_prefixes: Vec<u32>,
    by_prefix: Lookup<Vec<u8>, u32>,
    /// The producers with `input`. The tags of their records are ids.
    with_input: Vec<NodeId>,
    /// Their values. The id may be anywhere in one, so all bytes count.
    inputs: Lookup<bytes::Bytes, Value>,
    /// The number of the last record of each producer.
    counts: Vec<(NodeId, u32)>,
    /// What each client has achieved since the settle phase began.
    pub since: Vec<(NodeId, SettleProgress)>,
    /// The clients of the audit.
    auditors: Vec<NodeId>,
    /// The consumers with `isolation.level=read_committed`.
    isolated: Vec<NodeId>,
    /// The transactions of the clients.
    pub transactions: SentTransactions,
    pub(super) touched: super::differences::Touched,
    /// The records that producers gave up before the audit.
    pub given_up: GivenUp,
    /// What leaders refused without telling the producer, because of `acks=0`.
    pub refusals: SilentRefusals,
    /// The records that processors have counted in their stores.
    pub counted: Vec<CountedRecord>,
    /// When processes of clients ended.
    ends: Vec<(NodeId, Instant)>,
    settling: Option<Instant>,
    /// Details about the current event.
    pub latest: EventDetails,
    /// What the user's programs have done besides sending records.
    pub programs: super::programs::ProgramHistory,
    /// How the requests of HTTP clients were served. It is known at the end of the run.
    pub served: Vec<super::served::RequestTotals>,
    of_programs: of_programs::ProgramRecords,
    pub wire: super::wire::Wire,
    /// When replicas have truncated which offsets.
    pub(super) truncations: Vec<(Instant, TopicPartition, Range<Offset>)>,
}

impl History {
    /// An empty history. `auditors` are the clients of the audit.
    pub fn new(auditors: Vec<NodeId>) -> History {
        History { auditors, ..History::default() }
    }

    /// The same history with these consumers, which read only committed records.
    pub(super) fn with_isolated(self, isolated: Vec<NodeId>) -> History {
        History { isolated, ..self }
    }

    /// The same history with these nodes, which run programs.
    pub(super) fn with_programs(self, nodes: Vec<NodeId>) -> History {
        History { programs: super::programs::ProgramHistory::of(nodes), ..self }
    }

    /// The same history with these producers, which have `input`.
    pub(super) fn with_input(self, with_input: Vec<NodeId>) -> History {
        History { with_input, ..self }
    }

    /// The transaction that a record belongs to, if it belongs to one.
    pub fn transaction_of(&self, sent: &SentRecord) -> Option<&SentTransaction> {
        self.transactions.all.get(sent.transaction? as usize)
    }

    /// Whether every consumer must read the record, also one with `isolation.level=read_committed`: it belongs to no
    /// transaction, or to one that was committed.
    pub(crate) fn is_for_all(&self, sent: &SentRecord) -> bool {
        self.transaction_of(sent).is_none_or(|it| it.outcome == TransactionOutcome::Committed)
    }

    /// Whether a client belongs to the audit.
    pub(crate) fn is_auditor(&self, node: NodeId) -> bool {
        self.auditors.contains(&node)
    }

    /// Whether the same process of a client sent both records.
    pub(crate) fn are_of_one_process(&self, one: &SentRecord, another: &SentRecord) -> bool {
        let between = one.at.min(another.at)..=one.at.max(another.at);
        let ended = |(node, at): &(NodeId, Instant)| *node == one.node && between.contains(at);
        one.node == another.node && !self.ends.iter().any(ended)
    }

    /// Whether the process of a client ended at this time.
    pub(super) fn has_ended_at(&self, node: NodeId, at: Instant) -> bool {
        self.ends.contains(&(node, at))
    }

    /// Whether a client has ever sent a record.
    pub(super) fn has_sent(&self, node: NodeId) -> bool {
        self.counts.iter().any(|(owner, _)| *owner == node)
    }

    /// The index of a partition in `partitions`.
    pub(super) fn place_of(&self, id: TopicPartition) -> Option<u32> {
        self.index.get(&id).copied()
    }

    /// The history of a partition.
    pub fn partition(&self, id: TopicPartition) -> Option<&Partition> {
        self.index.get(&id).and_then(|at| self.partitions.get(*at as usize))
    }

    /// The index of the record that was first read at `offset`. `place` is the partition's index.
    pub fn read(&self, place: u32, offset: Offset) -> Option<u32> {
        let read = &self.partitions.get(place as usize)?.read;
        read.get(offset.0 as usize)?.checked_sub(1)
    }

    /// All offsets of a partition at which a record was read, with these records.
    pub fn reads(&self, place: u32) -> impl Iterator<Item = (Offset, &SentRecord)> {
        let read = self.partitions.get(place as usize).map_or(&[][..], |partition| &partition.read);
        read.iter().enumerate().filter_map(|(offset, record)| {
            Some((Offset(offset as u64), self.records.get(record.checked_sub(1)? as usize)?))
        })
    }

    /// One past the largest offset at which a record was read.
    pub(crate) fn read_end(&self, place: u32) -> Offset {
        Offset(self.partitions.get(place as usize).map_or(0, |partition| partition.read.len() as u64))
    }

    /// Whether a consumer has read through an offset: its position was at or before the offset, and the next record
    /// that it read was at or after the offset. A consumer whose position was moved in between does not count.
    ///
    /// For example, a consumer at position 4 that reads the record at 6 next has read through 4, 5 and 6.
    pub(crate) fn was_passed(&self, place: u32, offset: Offset) -> bool {
        let passed = self.partitions.get(place as usize).map_or(&[][..], |partition| &partition.passed);
        passed.iter().any(|stretch| stretch.contains(&offset))
    }

    /// Whether a consumer with `isolation.level=read_committed` has read through an offset.
    pub(crate) fn was_passed_as_committed(&self, place: u32, offset: Offset) -> bool {
        let passed =
            self.partitions.get(place as usize).map_or(&[][..], |partition| &partition.passed_as_committed);
        passed.iter().any(|stretch| stretch.contains(&offset))
    }

    /// The oldest record of a partition without an outcome.
    pub(crate) fn oldest_pending(&self, place: u32) -> Option<&SentRecord> {
        let partition = self.partitions.get(place as usize)?;
        partition
            .pending
            .iter()
            .map(|at| &self.records[*at as usize])
            .find(|sent| sent.outcome == SendOutcome::InFlight && sent.place == place)
    }

    /// A consumer's positions in all partitions that it has read or was assigned.
    pub fn positions(&self, node: NodeId) -> impl Iterator<Item = (&Partition, Position)> {
        let list = self.positions.get(&node).map_or(&[][..], Vec::as_slice);
        list.iter().map(|(place, position)| (&self.partitions[*place as usize], *position))
    }

    /// Processes an event from outside.
    pub fn world(&mut self, at: Instant, event: &WorldEvent) {
        match event {
            WorldEvent::NodeStopped { node, how, .. } => {
                self.programs.output.node_stopped(at, *node, *how);
                for pending in self.partitions.iter().flat_map(|partition| &partition.pending) {
                    let sent = &mut self.records[*pending as usize];
                    if sent.node == *node && sent.outcome == SendOutcome::InFlight {
                        (sent.outcome, sent.told) = (SendOutcome::Unknown, at);
                    }
                }
                self.positions.remove(node);
                self.wire.ends(at, *node, None);
                self.transactions.stopped(at, *node);
                if node.role() == NodeRole::Client {
                    self.ends.push((*node, at));
                }
            }
            WorldEvent::PhaseBegan(Phase::Settle) => {
                self.settling = Some(at);
                self.since.clear();
            }
            _ => {}
        }
    }

    /// Processes an event of a client.
    pub fn apply(&mut self, now: Instant, node: NodeId, event: &Event) {
        self.latest = EventDetails::default();
        match event {
            Event::TopicCreated { topic, name, .. }
                if !self.topics.iter().any(|(known, _)| known == topic) =>
            {
                self.renewed |= self.topics.iter().any(|(_, known)| known == name);
                self.topics.push((*topic, name.clone()));
            }
            Event::RecordSent { tag, partition, value, .. } => self.sent(now, node, tag.0, *partition, value),
            Event::RecordAcked { tag, partition, offset } => {
                self.acked(now, node, tag.0, *partition, *offset)
            }
            Event::RecordFailed { tag, maybe_written, error, partition, .. } => {
                if !self.auditors.contains(&node) {
                    *self.given_up.entry(*error).or_default() += 1;
                } else if let (ErrorCode::MessageTooLarge, Some(partition)) = (error, partition) {
                    let place = self.place(*partition);
                    self.partitions[place as usize].audit_too_large = true;
                }
                let outcome = if *maybe_written { SendOutcome::Unknown } else { SendOutcome::Failed };
                let sent = self.set_outcome(now, node, tag.0, outcome).map(|at| self.records[at as usize].at);
                let first = self.settling.and_then(|_| self.since(node).first);
                if error.is_retriable() && first.is_some() && sent >= first {
                    self.since(node).timed_out += 1;
                }
            }
            Event::Delivered { partition, offset, value, .. } => {
                self.delivered(now, node, *partition, *offset, value)
            }
            Event::Assigned { partitions } | Event::PartitionsOwned { partitions, .. } => {
                let places: Vec<u32> = partitions.iter().map(|partition| self.place(*partition)).collect();
                let list = self.positions_of(node);
                list.retain(|(place, _)| places.contains(place));
                for place in places {
                    match list.iter_mut().find(|(known, _)| *known == place) {
                        Some((_, position)) => position.assigned = true,
                        None => list.push((place, Position { assigned: true, ..Position::default() })),
                    }
                }
            }
            Event::PositionMoved { partition, to, .. } => {
                let place = self.place(*partition);
                self.position(node, place).next = Some(*to);
                self.latest.place = place;
            }
            Event::MetadataLearned { partition, .. } => {
                if self.renewed {
                    self.learned.entry((node, *partition)).or_insert(now);
                }
            }
            Event::TruncationDetected { partition, .. } => {
                let place = self.place(*partition);
                self.position(node, place).next = None;
            }
            _ => {
                self.counted.extend(CountedRecord::of(node, event));
                self.transactions.apply(now, node, event);
                if self.settling.is_some() {
                    self.ends_transaction(node, event);
                }
            }
        }
    }

    /// An application that aborts its transactions gets on, too.
    fn ends_transaction(&mut self, node: NodeId, event: &Event) {
        match event {
            Event::TransactionFailed { nth, .. } => self.since(node).failed = Some(*nth),
            Event::TransactionEnded { nth, .. } => {
                let since = self.since(node);
                since.done += u32::from(since.failed != Some(*nth));
            }
            _ => {}
        }
    }

    /// The index of a partition, which is added if it is new.
    fn place(&mut self, id: TopicPartition) -> u32 {
        if let Some(at) = self.index.get(&id) {
            return *at;
        }
        let at = self.partitions.len() as u32;
        self.partitions.push(Partition {
            id,
            read: Vec::new(),
            passed: Vec::new(),
            passed_as_committed: Vec::new(),
            pending: VecDeque::new(),
            last_ack: Instant::ZERO,
            audited_to: Offset::ZERO,
            audit_complete: false,
            audit_gaps: Vec::new(),
            audit_acked: 0,
            audit_too_large: false,
        });
        self.index.insert(id, at);
        at
    }

    fn positions_of(&mut self, node: NodeId) -> &mut Vec<(u32, Position)> {
        self.positions.entry(node).or_default()
    }

    fn position(&mut self, node: NodeId, place: u32) -> &mut Position {
        let list = self.positions_of(node);
        let at = match list.iter().position(|(known, _)| *known == place) {
            Some(at) => at,
            None => {
                list.push((place, Position::default()));
                list.len() - 1
            }
        };
        &mut list[at].1
    }

    /// Forgets a consumer's positions in other topics with the same name as the topic of `id`. A consumer has only one
    /// position for all of them.
    fn forget_positions_in_namesakes(&mut self, node: NodeId, id: TopicPartition) {
        let known = self.positions_of(node).iter().map(|(place, _)| *place).collect::<Vec<u32>>();
        for place in known {
            if self.are_namesakes(id, self.partitions[place as usize].id) {
                self.position(node, place).next = None;
            }
        }
    }

    fn since(&mut self, node: NodeId) -> &mut SettleProgress {
        let at = match self.since.iter().position(|(owner, _)| *owner == node) {
            Some(at) => at,
            None => {
                self.since.push((node, SettleProgress::default()));
                self.since.len() - 1
            }
        };
        &mut self.since[at].1
    }

    fn sent(&mut self, now: Instant, node: NodeId, tag: u64, id: TopicPartition, payload: &Payload) {
        let place = self.place(id);
        self.latest.place = place;
        let value = if self.with_input.contains(&node) {
            self.input_value(tag, payload)
        } else {
            self.value(payload)
        };
        if let Some(known) = self.tagged(node, tag) {
            let sent = &self.records[known as usize];
            if sent.value == value && sent.place == place && sent.outcome == SendOutcome::InFlight {
                return;
            }
        }
        let nth = match self.counts.iter_mut().find(|(owner, _)| *owner == node) {
            Some((_, count)) => {
                *count += 1;
                *count
            }
            None => {
                self.counts.push((node, 0));
                0
            }
        };
        let at = self.records.len() as u32;
        let transaction = self.transactions.sent(node, at);
        self.records.push(SentRecord {
            node,
            place,
            nth,
            value,
            at: now,
            told: now,
            outcome: SendOutcome::InFlight,
            acked_at: None,
            read_at: None,
            audited: false,
            read_as_committed: false,
            transaction,
        });
        let client = node.nth() as usize;
        if self.by_tag.len() <= client {
            self.by_tag.resize_with(client + 1, RecordIndex::default);
        }
        self.by_tag[client].set(tag, at);
        if self.programs.has(node) {
            self.of_programs.sent(place, value);
        } else {
            self.name_value(id.topic, value, at);
            self.partitions[place as usize].pending.push_back(at);
        }
        self.latest.record = Some(at);
        let began = transaction.map_or(now, |at| self.transactions.all[at as usize].began);
        if self.settling.is_some_and(|settling| began >= settling) {
            let since = self.since(node);
            since.sent += 1;
            since.first.get_or_insert(now);
        }
    }

    fn set_outcome(&mut self, now: Instant, node: NodeId, tag: u64, outcome: SendOutcome) -> Option<u32> {
        let at = self.tagged(node, tag)?;
        let sent = &mut self.records[at as usize];
        (sent.outcome, sent.told) = (outcome, now);
        let records = &self.records;
        let partition = &mut self.partitions[records[at as usize].place as usize];
        while partition
            .pending
            .front()
            .is_some_and(|first| records[*first as usize].outcome != SendOutcome::InFlight)
        {
            partition.pending.pop_front();
        }
        self.latest.record = Some(at);
        self.latest.place = records[at as usize].place;
        Some(at)
    }

    fn acked(&mut self, now: Instant, node: NodeId, tag: u64, id: TopicPartition, offset: Option<Offset>) {
        if let Some(at) = self.tagged(node, tag)
            && self.are_namesakes(id, self.partitions[self.records[at as usize].place as usize].id)
        {
            self.follow(at, id);
        }
        let Some(at) = self.set_outcome(now, node, tag, SendOutcome::Acked) else { return };
        self.records[at as usize].acked_at = offset;
        let auditor = self.is_auditor(node);
        let place = self.place(id);
        if let Some(offset) = offset.filter(|_| self.programs.has(node)) {
            self.of_programs.acknowledged(place, offset, self.records[at as usize].value, at);
        }
        let partition = &mut self.partitions[place as usize];
        partition.last_ack = now;
        partition.audit_acked += u32::from(auditor);
        if self.settling.is_some() {
            self.since(node).done += 1;
        }
    }

    fn delivered(
        &mut self,
        _now: Instant,
        node: NodeId,
        id: TopicPartition,
        offset: Offset,
        payload: &Payload,
    ) {
        let place = self.place(id);
        let value = self.value(payload);
        let acknowledged = self.of_programs.acknowledged_at(place, offset, value);
        let record = match acknowledged {
            Some(_) => None,
            None => {
                let value = self.inputs.get(&payload.0).copied().unwrap_or(value);
                self.valued(id.topic, value).or_else(|| self.find_in_namesakes(id, value, offset))
            }
        };
        let auditor = self.is_auditor(node);
        if let Some(at) = acknowledged.filter(|_| auditor) {
            self.records[at as usize].audited = true;
        }
        let sighting = of_programs::Sighting { place, offset, value, is_audited: auditor };
        let of_program = if record.is_some() { None } else { self.of_programs.sighted(sighting) };
        let isolated = self.isolated.contains(&node);
        if self.settling.is_some() {
            self.since(node).done += 1;
        }
        let renewed = self.has_namesake(id);
        if renewed {
            self.forget_positions_in_namesakes(node, id);
        }
        let position = self.position(node, place);
        let expected = position.next.replace(offset.next());
        let previous = std::mem::replace(&mut position.last, record.map(|record| (record, offset)));
        let partition = &mut self.partitions[place as usize];
        let start = expected.map_or(offset, |expected| expected.min(offset));
        let passed = if isolated { &mut partition.passed_as_committed } else { &mut partition.passed };
        pass(passed, start, offset.next());
        let mut latest =
            EventDetails { record, of_program, place, expected, previous, ..EventDetails::default() };
        if let (Some(at), true) = (record, offset.0 < 1 << 28) {
            let slot = offset.0 as usize;
            if partition.read.len() <= slot {
                partition.read.resize(slot + 1, 0);
            }
            latest.read_before = partition.read[slot].checked_sub(1);
            if latest.read_before.is_none() {
                partition.read[slot] = at + 1;
            }
            let sent = &mut self.records[at as usize];
            if sent.place == place {
                latest.first_read = sent.read_at;
                sent.read_at.get_or_insert(offset);
                sent.audited |= auditor;
                sent.read_as_committed |= isolated;
            }
            if auditor {
                let wrote = sent.node;
                if renewed && partition.audited_to < start {
                    partition.audit_gaps.push(partition.audited_to..start);
                }
                partition.audited_to = partition.audited_to.max(offset.next());
                partition.audit_complete |= self.auditors.contains(&wrote);
            }
        }
        if auditor && of_program.is_some() {
            partition.audited_to = partition.audited_to.max(offset.next());
        }
        self.latest = latest;
    }
}

#[cfg(test)]
mod tests;
