//! The state of each record for its producer.

use std::collections::VecDeque;

use serde::{Deserialize, Serialize};
use trial_model::{
    event::{Event, RecordTag},
    protocol::{produce::Acks, transactions::TransactionResult},
    time::Instant,
    units::{NodeId, Offset},
};

use super::Ledger;
use crate::{
    history::{History, SendOutcome, SentRecord},
    scene::Scene,
    state::{Lookup, TransactionalBatch},
    transactions::TransactionOutcome,
};

/// What has become of a record, for its producer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ProducedState {
    /// It was acknowledged, and is not known to be lost.
    Acknowledged,
    /// It was acknowledged, and is gone.
    Lost,
    /// It was acknowledged, and its transaction was aborted.
    Aborted,
    /// It was sent with `acks=0`, and is not known to be lost.
    Unconfirmed,
    /// It was sent with `acks=0`, and is not in the log.
    UnconfirmedLost,
    /// The producer got an error, and did not send it again.
    Rejected,
    /// The process ended before it got a response.
    Abandoned,
    /// It still has no response.
    Pending,
    /// A program has sent the same key and value again in another batch. That record counts in its place.
    Retried,
}

/// The entry of a record.
#[derive(Clone, Copy, Debug)]
pub struct ProducedRecord {
    pub(crate) state: ProducedState,
    /// Its offset, by the acknowledgement or by the audit.
    pub offset: Option<Offset>,
    /// Whether the audit has read it.
    pub(crate) is_audited: bool,
    /// Whether every reader can get it: it belongs to no transaction, or to a committed one.
    pub(crate) is_committed: bool,
    /// Whether it is a record of the audit, or the result of one. No total counts it.
    pub(crate) is_of_audit: bool,
    /// When the application asked to send it.
    pub(crate) from: Instant,
    /// When it got its response, or the process or the run ended.
    pub(crate) until: Instant,
}

/// A record that was rejected before it had a partition, or whose `send` never returned.
#[derive(Clone, Copy, Debug)]
pub struct UnplacedRecord {
    pub(crate) node: NodeId,
    pub(crate) state: ProducedState,
    pub(crate) from: Instant,
    pub(crate) until: Instant,
}

impl ProducedState {
    pub(crate) fn is_acknowledged(self) -> bool {
        matches!(self, Self::Acknowledged | Self::Lost | Self::Aborted)
    }

    /// The produce latency in nanoseconds. It is `u64::MAX` for a rejected record, and the time so far for one without a
    /// response. `None` if no response is due.
    pub(crate) fn latency(self, from: Instant, until: Instant) -> Option<u64> {
        match self {
            Self::Unconfirmed | Self::UnconfirmedLost | Self::Retried => None,
            Self::Rejected => Some(u64::MAX),
            Self::Acknowledged | Self::Lost | Self::Aborted | Self::Abandoned | Self::Pending => {
                Some(until.0.saturating_sub(from.0))
            }
        }
    }
}

/// What built-in producers report and the history does not keep.
#[derive(Debug, Default)]
pub struct Sending {
    /// Records whose `send` blocks, and since when.
    blocked: Lookup<(NodeId, RecordTag), Instant>,
    /// Records whose `send` has blocked, by their index in the history, and since when. In the order of the history.
    asked: Vec<(u32, Instant)>,
    unplaced: Vec<UnplacedRecord>,
}

impl Sending {
    /// The call of `send` for a record blocks since `at`.
    pub(crate) fn blocks(&mut self, at: Instant, node: NodeId, tag: RecordTag) {
        self.blocked.insert((node, tag), at);
    }

    /// Takes an event of a client, after the history.
    pub fn event(&mut self, now: Instant, node: NodeId, event: &Event, history: &History) {
        match event {
            Event::RecordSent { tag, .. } if !self.blocked.is_empty() => {
                self.asked.extend(history.latest.record.zip(self.blocked.remove(&(node, *tag))));
            }
            Event::RecordFailed { tag, .. } if history.latest.record.is_none() => {
                let from = self.blocked.remove(&(node, *tag)).unwrap_or(now);
                self.unplaced.push(UnplacedRecord { node, state: ProducedState::Rejected, from, until: now });
            }
            _ => {}
        }
    }

    /// The process of a client has ended.
    pub fn stopped(&mut self, until: Instant, node: NodeId) {
        let state = ProducedState::Abandoned;
        let own = self.blocked.extract_if(|(of, _), _| *of == node);
        self.unplaced.extend(own.map(|(_, from)| UnplacedRecord { node, state, from, until }));
    }

    /// In no particular order.
    fn unplaced(&self, up: Instant, until: Instant) -> Vec<UnplacedRecord> {
        let state = ProducedState::Pending;
        let blocked =
            self.blocked.iter().map(|(&(node, _), &from)| UnplacedRecord { node, state, from, until });
        let all = self.unplaced.iter().copied().chain(blocked);
        all.map(|it| UnplacedRecord { from: it.from.max(up), ..it }).collect()
    }
}

impl Ledger<'_> {
    pub(super) fn enter_produced(&mut self, sending: &Sending, up: Instant) {
        let (scene, history) = (self.scene, self.scene.history);
        let mut asked = sending.asked.iter().peekable();
        let mut first_ack = up;
        self.produced.reserve_exact(history.records.len());
        for (sent, record) in history.records.iter().zip(0..) {
            let (state, offset, until) = of_program(scene, sent).unwrap_or_else(|| of_built_in(scene, sent));
            // An acknowledgement before `up` shows that the cluster ran already. A program's latency begins with its request.
            let mut from = up;
            if until <= up && state.is_acknowledged() {
                let log = scene.cluster.partition(history.partitions[sent.place as usize].id);
                from = log
                    .filter(|_| !history.programs.has(sent.node))
                    .map_or(Instant::ZERO, |it| it.created_at);
                first_ack = first_ack.min(until);
            }
            self.produced.push(ProducedRecord {
                state,
                offset,
                is_audited: sent.audited,
                is_committed: true,
                is_of_audit: history.is_auditor(sent.node) || self.origins.is_of_audit(record),
                from: asked.next_if(|it| it.0 == record).map_or(sent.at, |it| it.1).max(from.min(first_ack)),
                until,
            });
        }
        self.unplaced = sending.unplaced(first_ack, scene.at);
        if !scene.setup.programs.is_empty() {
            self.enter_retries();
            self.enter_sightings();
        }
        self.enter_losses();
    }

    /// A library may put a record into a new batch when it retries, and an application may send it again. If a program
    /// repeats a key and value on purpose, only the timestamp tells a retry.
    fn enter_retries(&mut self) {
        let history = self.scene.history;
        let content_of = |sent: &SentRecord| {
            let it = history.wire.record(sent.node, sent.nth)?;
            let process = history.wire.nodes[&sent.node].end_of_process(sent.at);
            Some((it, (sent.node, process, history.partitions[sent.place as usize].id.topic, it.hash)))
        };
        let mut stored: Lookup<_, u32> = Lookup::default();
        for (sent, _) in history.records.iter().zip(&self.produced).filter(|it| it.1.state.is_acknowledged())
        {
            if let Some((_, content)) = content_of(sent) {
                *stored.entry(content).or_default() += 1;
            }
        }
        let mut open: Lookup<_, VecDeque<usize>> = Lookup::default();
        for (record, sent) in history.records.iter().enumerate() {
            let Some((it, content)) = content_of(sent) else { continue };
            let content = (content, (stored.get(&content) > Some(&1)).then_some(it.timestamp));
            let is_earlier = |first: &mut usize| history.records[*first].at < sent.at;
            if let Some(first) = open.get_mut(&content).and_then(|all| all.pop_front_if(is_earlier)) {
                self.produced[first].state = ProducedState::Retried;
                self.produced[record].from = self.produced[first].from;
            }
            if it.acks != Acks::None && !self.produced[record].state.is_acknowledged() {
                open.entry(content).or_default().push_back(record);
            }
        }
    }

    /// Finds the record behind each value of a program that was read. The values may repeat. So a sighting belongs to the
    /// record that was acknowledged at its offset, or else to the oldest one without an offset. Any other is a copy.
    fn enter_sightings(&mut self) {
        let history = self.scene.history;
        let (mut placed, mut last) = (Lookup::default(), Lookup::default());
        let mut open: Lookup<_, VecDeque<u32>> = Lookup::default();
        for ((sent, entry), record) in history.records.iter().zip(&self.produced).zip(0..) {
            if history.programs.has(sent.node) && entry.state != ProducedState::Retried {
                match entry.offset {
                    Some(offset) => drop(placed.insert((sent.place, sent.value, offset), record)),
                    None => open.entry((sent.place, sent.value)).or_default().push_back(record),
                }
                last.insert((sent.place, sent.value), record);
            }
        }
        let sightings = history.sightings();
        let mut order: Vec<usize> = (0..sightings.len()).collect();
        order.sort_by_key(|nth| (!sightings[*nth].is_audited, sightings[*nth].offset));
        self.sighted = vec![None; sightings.len()];
        for nth in order {
            let (it, value) = (sightings[nth], (sightings[nth].place, sightings[nth].value));
            let own = placed.get(&(it.place, it.value, it.offset)).copied();
            let own = own.or_else(|| open.get_mut(&value)?.pop_front());
            self.sighted[nth] = own.or(last.get(&value).copied());
            match own {
                _ if !it.is_audited => {}
                Some(record) => {
                    let entry = &mut self.produced[record as usize];
                    (entry.offset, entry.is_audited) = (Some(it.offset), true);
                }
                None => self.copies.extend(self.sighted[nth].map(|record| (record, it.offset))),
            }
        }
        for place in 0..history.partitions.len() as u32 {
            let offsets = (0..history.read_end(place).0).map(Offset);
            let read = offsets.filter_map(|offset| Some((history.read(place, offset)?, offset)));
            self.copies.extend(read.filter(|it| self.produced[it.0 as usize].offset != Some(it.1)));
        }
    }

    /// Compares what producers were promised with the logs.
    fn enter_losses(&mut self) {
        let (scene, history) = (self.scene, self.scene.history);
        // The producers and partitions of which a record with `acks=0` lies in the intact part of the log.
        let mut has_survivor: Lookup<(NodeId, u32), ()> = Lookup::default();
        for (sent, entry) in history.records.iter().zip(&mut self.produced) {
            let partition = &history.partitions[sent.place as usize];
            let is_of_program = history.programs.has(sent.node);
            // A program's record has its acknowledgement in the history only once its transaction is committed.
            let is_promised = sent.outcome == SendOutcome::Acked
                && history.transaction_of(sent).is_none_or(|it| it.outcome == TransactionOutcome::Committed);
            let logged = entry.offset.filter(|_| is_of_program || sent.transaction.is_some());
            let logged =
                logged.and_then(|offset| scene.cluster.partition(partition.id)?.transactions.at(offset));
            let has_ended =
                |how| matches!(logged, Some(TransactionalBatch::Ended { result, .. }) if result == how);
            entry.is_committed = is_promised
                || has_ended(TransactionResult::Commit)
                || (logged.is_none() && sent.transaction.is_none() && entry.is_audited);
            entry.state = match entry.state {
                ProducedState::Acknowledged if !entry.is_audited && is_gone(scene, sent) => {
                    ProducedState::Lost
                }
                ProducedState::Acknowledged if has_ended(TransactionResult::Abort) => {
                    if is_promised {
                        ProducedState::Lost
                    } else {
                        ProducedState::Aborted
                    }
                }
                ProducedState::Unconfirmed => {
                    if entry.offset.is_some_and(|offset| !scene.is_deleted(partition.id, offset)) {
                        has_survivor.insert((sent.node, sent.place), ());
                    }
                    // Retention may have deleted the record, unless an older one is still there.
                    let must_be_there = !scene.is_deleted(partition.id, Offset::ZERO)
                        || has_survivor.contains_key(&(sent.node, sent.place));
                    let is_lost = partition.audit_complete && must_be_there && !entry.is_audited;
                    if is_lost && !entry.is_of_audit { ProducedState::UnconfirmedLost } else { entry.state }
                }
                state => state,
            };
        }
    }
}

/// The state by the responses alone, the offset, and the end of the latency.
type Outcome = (ProducedState, Option<Offset>, Instant);

fn of_built_in(scene: Scene<'_>, sent: &SentRecord) -> Outcome {
    let expects_no_response = || scene.setup.client(sent.node).is_some_and(|it| it.acks == Acks::None);
    let state = match sent.outcome {
        SendOutcome::Acked if sent.acked_at.is_none() && expects_no_response() => ProducedState::Unconfirmed,
        SendOutcome::Acked => ProducedState::Acknowledged,
        SendOutcome::InFlight => ProducedState::Pending,
        SendOutcome::Unknown if scene.history.has_ended_at(sent.node, sent.told) => ProducedState::Abandoned,
        SendOutcome::Unknown | SendOutcome::Failed => ProducedState::Rejected,
    };
    let until = if state == ProducedState::Pending { scene.at } else { sent.told };
    (state, sent.acked_at.or(sent.read_at.filter(|_| sent.audited)), until)
}

fn of_program(scene: Scene<'_>, sent: &SentRecord) -> Option<Outcome> {
    let wire = &scene.history.wire;
    let it = wire.record(sent.node, sent.nth)?;
    let ended = wire.nodes[&sent.node].end_of_process(sent.at);
    // The end of the run ends every process. That does not excuse a record which waited until then.
    let has_died = ended.is_some_and(|ended| wire.verified_at.is_none_or(|at| ended < at || at < sent.at));
    // A process that was killed might have retried.
    let may_retry = has_died && ended != wire.nodes[&sent.node].exited_at();
    Some(match it.response {
        _ if it.acks == Acks::None => (ProducedState::Unconfirmed, None, sent.at),
        Some((at, Ok(offset))) => (ProducedState::Acknowledged, Some(offset), at),
        Some((at, Err(error))) if !(may_retry && error.is_retriable()) => (ProducedState::Rejected, None, at),
        _ if has_died => (ProducedState::Abandoned, None, ended?),
        _ => (ProducedState::Pending, None, ended.unwrap_or(scene.at)),
    })
}

/// Whether the audit misses an acknowledged record, or an election had lost it before retention reached its offset.
fn is_gone(scene: Scene<'_>, sent: &SentRecord) -> bool {
    let known = scene.cluster.partition(scene.history.partitions[sent.place as usize].id);
    let by_election = known.filter(|it| !it.deleted).zip(sent.acked_at).is_some_and(|(known, offset)| {
        // A second unclean election may have brought the record back.
        let mut later = known.losses.iter().filter(|loss| loss.from <= offset && sent.told <= loss.by.at);
        offset < known.committed_log.start
            && later.next().is_some_and(|loss| (loss.deleted..loss.to).contains(&offset))
            && later.next().is_none()
    });
    by_election || scene.is_missing(sent)
}

/// Whether the log says that the transaction of a record at this offset was aborted.
pub fn was_aborted(scene: Scene<'_>, sent: &SentRecord, offset: Option<Offset>) -> bool {
    if sent.transaction.is_none() && !scene.history.programs.has(sent.node) {
        return false;
    }
    let partition = scene.cluster.partition(scene.history.partitions[sent.place as usize].id);
    let batch = offset.or(sent.read_at).and_then(|offset| partition?.transactions.at(offset));
    matches!(batch, Some(TransactionalBatch::Ended { result: TransactionResult::Abort, .. }))
}
