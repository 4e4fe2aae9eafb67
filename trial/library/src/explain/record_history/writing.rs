//! The events of a record at its producer, in the logs, and in its transaction.

use std::collections::{BTreeMap, BTreeSet};

use trial_model::{
    event::{Event, Exchange, LogStartReason, Payload, RecordTag, ReplicaRole},
    protocol::{
        ApiKey,
        transactions::{TransactionResult, TransactionState},
    },
    record::batch::ProducerStamp,
    units::{LeaderEpoch, NodeId, Offset, ProducerId},
};
use trial_sim::trace::names::RunNames;

use super::follower::{IT, RecordFollower, Sighting, Stage};

/// A batch that has had the offset. After a change of leader, another one may get it.
#[derive(PartialEq, Eq)]
pub(super) struct StoredBatch {
    base: Offset,
    crc: u32,
    pub producer: Option<ProducerStamp>,
    pub is_control: bool,
}

#[derive(Default)]
pub(super) struct Logs {
    pub versions: Vec<StoredBatch>,
    /// The version in each replica's log.
    pub holders: BTreeMap<NodeId, usize>,
    /// The last version that each replica has appended, or that each program has got a response for.
    known: BTreeMap<NodeId, usize>,
    pub leaders: BTreeMap<LeaderEpoch, NodeId>,
    /// The greatest log end offset. `None` if the partition has never had a leader.
    pub end: Option<Offset>,
    /// The producers with an open transaction that began at the offset or before.
    pub open: BTreeSet<ProducerId>,
    /// The client that has sent the last version.
    writer: Option<NodeId>,
    acknowledged: Vec<Payload>,
    unacknowledged: BTreeMap<(NodeId, RecordTag), (Sighting, Payload)>,
    /// The Produce requests of programs that have no response yet.
    requests: BTreeMap<(NodeId, u64), (Sighting, Exchange)>,
}

impl Logs {
    pub fn leader(&self) -> Option<NodeId> {
        self.leaders.values().next_back().copied()
    }

    pub fn version_at(&self, node: Option<NodeId>) -> Option<usize> {
        let known = node.and_then(|node| self.known.get(&node));
        Some(known.copied().unwrap_or(self.versions.len().saturating_sub(1)))
    }
}

impl RecordFollower {
    pub(super) fn producing(&mut self, event: &Event, names: &RunNames) -> Option<()> {
        let node = self.node;
        match event {
            Event::RecordSent { tag, value, .. } => {
                let sent = self.sighting(Stage::Sent, format!("sends {IT}"));
                self.logs.unacknowledged.insert((node, *tag), (sent, value.clone()));
            }
            Event::RecordFailed { tag, .. } => drop(self.logs.unacknowledged.remove(&(node, *tag))),
            Event::RecordAcked { tag, offset, .. } => {
                let sent = self.logs.unacknowledged.remove(&(node, *tag));
                let (sent, value) = sent.filter(|_| *offset == Some(self.name.offset))?;
                let is_program = self.programs.contains(&node);
                let version = self.logs.version_at(if is_program { Some(node) } else { self.peer });
                if self.is_other_record(&sent, &value, version) {
                    let request = self.all(Stage::Sent).rfind(|it| it.node == node).filter(|_| is_program);
                    let request = self.keep(request.cloned().unwrap_or(sent));
                    request.text = request.text.replacen(IT, "another record", 1);
                    self.note(Stage::Misacknowledged, format!("gets this offset for {value}"));
                    return None;
                }
                self.logs.acknowledged.push(value.clone());
                if !is_program {
                    self.keep(sent).version = version;
                }
                self.note(Stage::Acknowledged, format!("gets the acknowledgement for {IT} ({value})"))
                    .version = version;
            }
            Event::ProgramRequest { request } if request.api == ApiKey::Produce => {
                let sequence =
                    self.part(request)?.sequence.map_or(String::new(), |it| format!(", sequence {it}"));
                let acks =
                    request.fields.acks.filter(|it| *it >= 0).map_or("all".into(), |it| it.to_string());
                let text =
                    format!("sends {IT} to {} (acks={acks}{sequence})", names.node_name(request.broker));
                let sent = self.sighting(Stage::Sent, text);
                self.logs.requests.insert((node, request.nth), (sent, (**request).clone()));
            }
            Event::ProgramResponse { response } if response.api == ApiKey::Produce => {
                let (sent, _) = self.logs.requests.remove(&(node, response.nth))?;
                let (part, version) = (self.part(response)?, self.logs.version_at(Some(response.broker)));
                if let Some(error) = part.error {
                    self.sightings.get(&sent.number)?;
                    self.note(Stage::Sent, format!("gets {error} for {IT}")).version = version;
                } else if self.is_between(part.offset?, part.end?) {
                    self.keep(sent).version = version;
                    self.logs.known.insert(node, version?);
                }
            }
            Event::ProgramRequest { request } if request.api == ApiKey::DeleteRecords => {
                let before = self.part(request)?.offset;
                if !self.logs.holders.is_empty() && before.is_none_or(|it| it > self.name.offset) {
                    let before = before.map_or("the high watermark".into(), |it| format!("offset {it}"));
                    self.note(Stage::DeleteRequested, format!("sends DeleteRecords up to {before}"));
                }
            }
            _ => {}
        }
        None
    }

    pub(super) fn storing(&mut self, event: &Event, names: &RunNames) -> Option<()> {
        let (offset, held) = (self.name.offset, self.logs.holders.get(&self.node).copied());
        let peer = self.peer;
        let sender = || peer.map_or(String::new(), |it| format!(" from {}", names.node_name(it)));
        match event {
            Event::Appended { role, base, end, epoch, crc, producer, control, .. } => {
                self.logs.end = self.logs.end.max(Some(*end));
                self.is_between(*base, *end).then_some(())?;
                let version = self.holds(StoredBatch {
                    base: *base,
                    crc: *crc,
                    producer: *producer,
                    is_control: *control,
                });
                if *role == ReplicaRole::Follower {
                    self.note(Stage::Replicated, format!("replicates {IT}")).version = version;
                    return None;
                }
                let text = format!("appends {IT}{} as leader (leader epoch {epoch})", sender());
                self.note(Stage::Appended, text).version = version;
                let sent = self.request_of(*producer, end.0 - base.0).filter(|_| !control);
                self.logs.writer = peer;
                self.keep(sent?).version = version;
            }
            Event::HighWatermarkAdvanced { from, to, isr, .. } if self.is_between(*from, *to) => {
                let version = Some(held?);
                self.note(Stage::Replicated, format!("moves the high watermark past {IT} (ISR {isr})"))
                    .version = version;
            }
            Event::DuplicateAnswered { base, producer, .. } if self.logs.versions[held?].base == *base => {
                let text = format!(
                    "discards a batch{} as a duplicate of sequence {}",
                    sender(),
                    producer.base_sequence
                );
                self.note(Stage::Deduplicated, text);
            }
            Event::LeaderStarted { epoch, log_end, .. } => {
                self.logs.end = self.logs.end.max(Some(*log_end));
                let is_new = self.logs.leader() != Some(self.node);
                self.logs.leaders.insert(*epoch, self.node);
                if *log_end <= offset && !self.logs.versions.is_empty() {
                    let text = format!("becomes leader without {IT} (log end offset {log_end})");
                    self.note(Stage::LeaderWithout, text).version = self.logs.version_at(None);
                } else if is_new {
                    self.note(Stage::Elected, format!("becomes leader (leader epoch {epoch})"));
                }
            }
            Event::Truncated { to, why, .. } if *to <= offset => {
                self.removes(Stage::Truncated, format!("truncates {IT} ({why})"));
            }
            Event::Recovered { end, .. } if *end <= offset => {
                self.removes(Stage::Truncated, format!("recovers its log without {IT}"));
            }
            Event::ReplicaStopped { deleted: true, .. } => {
                self.removes(Stage::Replicated, format!("deletes its replica with {IT}"));
            }
            Event::LogStartMoved { to, why, .. } if *to > offset => {
                let text = match why {
                    LogStartReason::DeleteRecords => format!("deletes {IT} on DeleteRecords{}", sender()),
                    LogStartReason::Leader => format!("deletes {IT}, as its leader did"),
                    _ => format!("deletes {IT} ({why})"),
                };
                self.removes(Stage::Deleted, text);
            }
            Event::TopicDeleted { name, active: true, .. } if *name == self.name.partition.topic => {
                self.logs.leaders.clear();
                std::mem::take(&mut self.logs.holders).first_key_value()?;
                self.note(Stage::Deleted, "deletes the topic".into());
            }
            Event::LogCleaned { to, dropped: 1.., .. }
                if *to > offset && self.logs.leader() == Some(self.node) =>
            {
                let version = Some(held?);
                self.note(Stage::Compacted, format!("compacts the log, which may remove {IT}")).version =
                    version;
            }
            _ => {}
        }
        None
    }

    /// Whether an acknowledged record was first sent after the append, and was taken for a duplicate.
    fn is_other_record(&self, sent: &Sighting, value: &Payload, version: Option<usize>) -> bool {
        let Some(appended) = self.all(Stage::Appended).find(|it| it.version == version) else { return false };
        let mut earlier = self.logs.unacknowledged.values().filter(|it| it.0.number < appended.number);
        sent.number > appended.number
            && self.all(Stage::Deduplicated).any(|it| it.number > sent.number)
            && !self.logs.acknowledged.contains(value)
            && earlier.all(|it| it.1 != *value)
    }

    fn holds(&mut self, batch: StoredBatch) -> Option<usize> {
        let versions = &mut self.logs.versions;
        let version = versions.iter().position(|it| *it == batch).unwrap_or(versions.len());
        versions.extend((version == versions.len()).then_some(batch));
        self.logs.holders.insert(self.node, version);
        self.logs.known.insert(self.node, version);
        Some(version)
    }

    pub(super) fn removes(&mut self, stage: Stage, text: String) {
        if let Some(version) = self.logs.holders.remove(&self.node) {
            self.note(stage, text).version = Some(version);
        }
    }

    /// The request of a program with the batch that is appended now, if only one fits. It may never get a response.
    fn request_of(&self, stamp: Option<ProducerStamp>, records: u64) -> Option<Sighting> {
        let mut fitting = self.logs.requests.values().filter(|(sent, request)| {
            let Some(part) = self.part(request) else { return false };
            let is_sender = stamp.map_or(self.peer == Some(sent.node), |it| {
                is_of(request, it.id) && part.sequence.map(i64::from) == Some(i64::from(it.base_sequence.0))
            });
            is_sender && request.broker == self.node && part.records.map(u64::from) == Some(records)
        });
        fitting.next().filter(|_| fitting.next().is_none()).map(|it| it.0.clone())
    }

    /// The end of the record's transaction, and of those that commit an offset past it.
    pub(super) fn transacting(&mut self, event: &Event) {
        let producer_of = |it: &StoredBatch| it.producer.map(|stamp| stamp.id);
        let own = self.logs.versions.last().and_then(producer_of).filter(|it| self.logs.open.contains(it));
        let is_awaited = |fits: &dyn Fn(ProducerId) -> bool| {
            own.into_iter().chain(self.consumers.pending.keys().map(|it| it.1)).any(fits)
        };
        let text = match event {
            Event::TransactionBegan { producer, first, .. } if *first <= self.name.offset => {
                return self.logs.open.extend([*producer]);
            }
            Event::MarkerAppended { producer, result, first, at, .. } => {
                self.logs.open.remove(producer);
                let held = self.logs.holders.get(&self.node).copied();
                if held.and_then(|it| producer_of(&self.logs.versions[it])) == Some(*producer)
                    && first.is_some_and(|first| self.is_between(first, *at))
                {
                    let stage =
                        if *result == TransactionResult::Abort { Stage::Aborted } else { Stage::Transaction };
                    self.note(stage, format!("appends the {result} marker for {IT}")).version = held;
                }
                return;
            }
            Event::TransactionEnding { result, .. }
                if own.is_some() && self.logs.writer == Some(self.node) =>
            {
                format!("asks to {result} the transaction")
            }
            Event::ProgramRequest { request }
                if request.api == ApiKey::EndTxn && is_awaited(&|id| is_of(request, id)) =>
            {
                format!(
                    "asks to {} the transaction",
                    if request.fields.commit == Some(true) { "commit" } else { "abort" }
                )
            }
            Event::TransactionStateChanged { transactional_id, state, producer, .. }
                if is_awaited(&|id| id == *producer) =>
            {
                match state {
                    TransactionState::PrepareCommit => {
                        format!("commits the transaction of {transactional_id}")
                    }
                    TransactionState::PrepareAbort => format!("aborts the transaction of {transactional_id}"),
                    _ => return,
                }
            }
            _ => return,
        };
        self.note(Stage::Transaction, text);
    }
}

fn is_of(request: &Exchange, producer: ProducerId) -> bool {
    request.fields.producer_id.map(i128::from) == Some(i128::from(producer.0))
}
