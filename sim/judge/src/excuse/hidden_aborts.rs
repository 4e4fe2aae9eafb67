//! A follower writes too high a last stable offset into its transaction index, and later omits aborted transactions.
//!
//! Kafka: `ProducerStateManager.lastStableOffset` and `TransactionIndex.collectAbortedTxns`.

use std::{
    collections::{BTreeMap, BTreeSet},
    ops::Range,
};

use trial_model::{
    event::{Event, EventKind, ReplicaRole},
    protocol::transactions::TransactionResult,
    time::Instant,
    units::{GroupId, NodeId, Offset, ProducerId, TopicPartition},
};

use super::{Excuse, ExcuseState, Hooks, OnKafka};
use crate::{
    history::SentRecord,
    scene::Scene,
    setup::JudgeSetup,
    state::{Lookup, TransactionalBatch},
};

pub(crate) const EXCUSE: Excuse = Excuse {
    name: "hidden_aborts",
    is_bug: true,
    lasts: false,
    happens: "one fetch brings a follower an abort marker, that producer's next transaction, and then the start of another producer's",
    then: "that replica may return the aborted records in between as committed. For share groups and state stores, this is not confirmed",
    ticket: "",
    on_kafka: OnKafka::Seen("kafka/follower-hides-an-abort"),
};

/// What decides the transaction index of one replica.
#[derive(Default)]
struct Replica {
    end: Offset,
    /// The batches of one fetch are appended at the same instant.
    appended: Option<Instant>,
    /// The first offset of each open transaction.
    open: BTreeMap<ProducerId, Offset>,
    /// The fetch's abort markers that left no transaction open, until another producer begins one.
    markers: Vec<(ProducerId, Offset)>,
    /// From an abort marker to the last stable offset of its entry. A truncation behind the marker does not lower that.
    overstated: Vec<Range<Offset>>,
}

/// A partition with transactions.
#[derive(Default)]
struct Log {
    producers: BTreeSet<ProducerId>,
    /// The first offset of the transaction of each abort marker.
    aborted: BTreeMap<(Offset, ProducerId), Offset>,
    replicas: Lookup<NodeId, Replica>,
}

/// A part of an aborted transaction that a replica has served from behind an overstated entry.
struct Served {
    at: Instant,
    reader: NodeId,
    /// The share group that has acquired it.
    group: Option<GroupId>,
    partition: TopicPartition,
    /// The first offset of the transaction.
    first: Offset,
    offsets: Range<Offset>,
}

/// The aborted transactions that Kafka may omit from fetch responses.
#[derive(Default)]
pub(super) struct HiddenAborts {
    logs: Lookup<TopicPartition, Log>,
    served: Vec<Served>,
}

impl ExcuseState for HiddenAborts {
    fn hears(_: &JudgeSetup) -> Hooks {
        Hooks {
            after: &[
                EventKind::TransactionBegan,
                EventKind::MarkerAppended,
                EventKind::Appended,
                EventKind::ReadServed,
                EventKind::ShareAcquired,
            ],
            ..Hooks::default()
        }
    }

    fn after(&mut self, scene: Scene<'_>, event: &Event) {
        let Scene { at, node, setup, .. } = scene;
        match *event {
            Event::TransactionBegan { partition, producer, .. } => {
                self.logs.entry(partition).or_default().producers.insert(producer);
            }
            Event::MarkerAppended { partition, producer, result, first: Some(first), at, .. } => {
                let aborted = &mut self.logs.entry(partition).or_default().aborted;
                match result {
                    TransactionResult::Abort => aborted.insert((at, producer), first),
                    TransactionResult::Commit => aborted.remove(&(at, producer)),
                };
            }
            Event::Appended { partition, role, base, end, producer, control, .. } => {
                let Some(log) = self.logs.get_mut(&partition) else { return };
                let replica = log.replicas.entry(node).or_default();
                replica.appends(at, role, base..end);
                let Some(id) = producer.map(|it| it.id) else { return };
                if control {
                    replica.open.remove(&id);
                    if replica.open.is_empty() && log.aborted.contains_key(&(base, id)) {
                        replica.markers.push((id, base));
                    }
                } else if log.producers.contains(&id) {
                    replica.open.entry(id).or_insert(base);
                    let markers = replica.markers.extract_if(.., |it| it.0 != id);
                    replica.overstated.extend(markers.map(|(_, marker)| marker..base));
                }
            }
            Event::ReadServed { partition, reader, replica: false, from, end, .. } => {
                self.serves(at, node, (reader, None), partition, from..end);
            }
            Event::ShareAcquired { ref group, partition, client, records, .. }
                if setup.shares_read_committed =>
            {
                self.serves(at, node, (client, Some(group)), partition, records.first..records.last.next());
            }
            _ => {}
        }
    }
}

impl HiddenAborts {
    fn serves(
        &mut self,
        at: Instant,
        server: NodeId,
        (reader, group): (NodeId, Option<&GroupId>),
        partition: TopicPartition,
        read: Range<Offset>,
    ) {
        let Some(log) = self.logs.get(&partition) else { return };
        let Some(replica) = log.replicas.get(&server) else { return };
        // The search for aborted transactions stops at an entry by which all that is read was stable.
        let stops = replica.overstated.iter().filter(|it| it.start < read.end && read.end <= it.end);
        let Some(stop) = stops.map(|it| it.start).min() else { return };
        for (&(marker, _), &first) in log.aborted.range((stop.next(), ProducerId(0))..) {
            let offsets = read.start.max(first)..read.end.min(marker);
            if stop < first && !offsets.is_empty() {
                self.served.push(Served { at, reader, group: group.cloned(), partition, first, offsets });
            }
        }
    }
}

impl Replica {
    fn appends(&mut self, at: Instant, role: ReplicaRole, batch: Range<Offset>) {
        if self.appended.replace(at) != Some(at) || role == ReplicaRole::Leader {
            self.markers.clear();
        }
        if batch.start < self.end {
            self.open.retain(|_, first| *first < batch.start);
            self.overstated.retain(|it| it.start < batch.start);
        } else if batch.start > self.end {
            // Their markers may be in the gap.
            self.open.clear();
        }
        self.end = batch.end;
    }
}

impl Scene<'_> {
    /// Whether this reader was served a record without the news of its abort. Without a reader, whether any was. Never
    /// if the scenario expects `check` to fail.
    pub(crate) fn hides_abort_at(
        &self,
        check: &str,
        reader: Option<NodeId>,
        partition: TopicPartition,
        offset: Offset,
    ) -> bool {
        let is_reader = |node: NodeId| {
            reader.is_none_or(|it| it == node) && self.setup.client(node).is_some_and(|it| it.read_committed)
        };
        self.hides_abort(check, partition, |it| is_reader(it.reader) && it.offsets.contains(&offset))
    }

    /// The same for a share group. The next read may learn of the abort, and archive the record without an event.
    pub(crate) fn hides_abort_from(
        &self,
        check: &str,
        group: &GroupId,
        partition: TopicPartition,
        offset: Offset,
    ) -> bool {
        self.hides_abort(check, partition, |it| {
            it.group.as_ref() == Some(group) && it.offsets.contains(&offset)
        })
    }

    /// Whether a processor may have restored its store from an aborted record of the changelog before it sent `later`.
    pub(crate) fn restores_aborted(&self, check: &str, aborted: &SentRecord, later: &SentRecord) -> bool {
        self.hides_abort(check, self.history.partitions[aborted.place as usize].id, |it| {
            it.reader == later.node
                && (aborted.at..=later.at).contains(&it.at)
                && aborted.acked_at.or(aborted.read_at).is_none_or(|offset| it.offsets.contains(&offset))
        })
    }

    fn hides_abort(
        &self,
        check: &str,
        partition: TopicPartition,
        is_meant: impl Fn(&Served) -> bool,
    ) -> bool {
        let state = self.state::<HiddenAborts>();
        let mut served = state.served.iter();
        self.grants(
            &EXCUSE,
            served.any(|it| it.partition == partition && is_meant(it)) && !self.setup.demands(check),
        )
    }

    /// The aborted records that share groups and programs got as committed: the time, the reader and the first record of each
    /// read. No `consume.read` tells these.
    pub(crate) fn hidden_abort_reads(&self) -> Vec<(Instant, NodeId, TopicPartition, Offset)> {
        let read = |it: &Served| {
            let (at, offsets) =
                if it.group.is_some() { (it.at, it.offsets.clone()) } else { self.fetched_unwarned(it)? };
            let log = &self.cluster.partition(it.partition)?.transactions;
            let is_aborted = |offset: &Offset| {
                matches!(
                    log.at(*offset),
                    Some(TransactionalBatch::Ended { result: TransactionResult::Abort, .. })
                )
            };
            Some((
                at,
                it.reader,
                it.partition,
                (offsets.start.0..offsets.end.0).map(Offset).find(is_aborted)?,
            ))
        };
        self.state::<HiddenAborts>().served.iter().filter_map(read).collect()
    }

    /// When a program with `isolation.level=read_committed` got these records in a response that lacks their transaction.
    fn fetched_unwarned(&self, served: &Served) -> Option<(Instant, Range<Offset>)> {
        let fetches = self.history.wire.nodes.get(&served.reader)?.fetches.get(&served.partition)?;
        fetches.iter().filter(|it| it.read_committed && served.at <= it.at).find_map(|it| {
            let offsets = it.offsets.start.max(served.offsets.start)..it.offsets.end.min(served.offsets.end);
            (!offsets.is_empty() && it.last_aborted < Some(served.first)).then_some((it.at, offsets))
        })
    }

    /// The same for a record that was read.
    pub(crate) fn hides_abort_of(&self, check: &str, sent: &SentRecord) -> bool {
        let partition = self.history.partitions[sent.place as usize].id;
        sent.read_at.is_some_and(|offset| self.hides_abort_at(check, None, partition, offset))
    }
}

#[cfg(test)]
mod tests {
    use trial_model::{
        protocol::transactions::TransactionResult::{Abort, Commit},
        time::Timestamp,
        units::{LeaderEpoch, ProducerEpoch},
    };

    use super::*;
    use crate::testing::*;

    /// Broker 2 copies a log. `a` and `b` begin a transaction of that producer, `A` aborts it, `C` commits that of `a`,
    /// `.` is another record, and a space ends a fetch. Returns what is hidden when `server` serves the log up to `end`.
    fn hidden(log: &str, server: u32, end: u64) -> Vec<u64> {
        let mut hidden = HiddenAborts::default();
        let bench = Bench::of("no_aborted_reads");
        let scene = |at: u64, nth: u32| Scene { at: Instant(at), node: b(nth), ..bench.judge.scene() };
        let (partition, epoch, leader) = (P, ProducerEpoch(0), LeaderEpoch(1));
        let batches = log.split(' ').zip(0..).flat_map(|(it, nth)| it.chars().map(move |it| (it, nth)));
        let mut first = None;
        for ((batch, fetch), at) in batches.zip((0..).map(Offset)) {
            let (producer, control) = (ProducerId(u64::from(batch == 'b')), batch.is_uppercase());
            let mut say = |nth: u32, event: Event| hidden.after(scene(fetch, nth), &event);
            if control {
                let (result, coordinator) = (if batch == 'A' { Abort } else { Commit }, leader);
                say(1, Event::MarkerAppended { partition, producer, epoch, result, coordinator, first, at });
            } else if batch != '.' {
                first = if batch == 'a' { Some(at) } else { first };
                say(1, Event::TransactionBegan { partition, producer, epoch, first: at });
            }
            for (nth, role) in [(1, Leader), (2, Follower)] {
                let appended = Event::Appended {
                    partition,
                    role,
                    base: at,
                    end: at.next(),
                    epoch: leader,
                    crc: 0,
                    producer: stamp(producer.0, 0, 0),
                    control,
                    max_timestamp: Timestamp(0),
                };
                say(nth, appended);
            }
        }
        let (from, end, epoch) = (Offset::ZERO, Offset(end), leader);
        let read = Event::ReadServed { partition, reader: C1, replica: false, epoch, from, end, bound: end };
        hidden.after(scene(9, server), &read);
        hidden.served.iter().flat_map(|it| it.offsets.start.0..it.offsets.end.0).collect()
    }

    #[test]
    fn only_an_abort_behind_an_overstated_entry_is_hidden() {
        assert_eq!(hidden("aAaA.b", 2, 5), [2]);
        assert_eq!(hidden("a Aa..b A", 2, 4), [2, 3]);
        for (case, log, server, end) in [
            ("the leader's index is right", "aAaA.b", 1, 5),
            ("the read passes the other transaction", "aAaA.b", 2, 6),
            ("two fetches", "aAaA. b", 2, 5),
            ("no other producer", "aAaA.a", 2, 5),
            ("the other transaction was open before", "baAaAb", 2, 5),
            ("a commit has no entry", "aCaA.b", 2, 5),
            ("the second transaction is committed", "aAaC.b", 2, 5),
        ] {
            assert!(hidden(log, server, end).is_empty(), "{case}");
        }
    }
}
