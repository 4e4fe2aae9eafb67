//! A follower writes too high a last stable offset into its transaction index, and later omits aborted transactions.
//!
//! Kafka: `ProducerStateManager.lastStableOffset` and `TransactionIndex.collectAbortedTxns`.

use std::{
    collections::{BTreeMap, BTreeSet},
    ops::Range,
};

use trial_model::{
    event::{Event, ReplicaRole},
    protocol::transactions::TransactionResult,
    time::Instant,
    units::{NodeId, Offset, ProducerId, TopicPartition},
};

use super::{Excuse, OnKafka};
use crate::judge::{history::SentRecord, scene::Scene, setup::JudgeSetup, state::Lookup};

pub(super) const EXCUSE: Excuse = Excuse {
    name: "hidden_aborts",
    is_bug: true,
    lasts: false,
    happens: "one fetch brings a follower an abort marker, that producer's next transaction, and then the start of another producer's",
    then: "that replica may return the aborted records in between as committed",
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
    /// The fetch's first abort marker that left no transaction open, until another producer begins one.
    marker: Option<(ProducerId, Offset)>,
    /// From an abort marker to the last stable offset of its entry. Only that producer has transactions there.
    overstated: Vec<(ProducerId, Range<Offset>)>,
}

/// A partition with transactions.
#[derive(Default)]
struct Log {
    begun: BTreeSet<(ProducerId, Offset)>,
    /// The first offset of the transaction of each abort marker.
    aborted: BTreeMap<(ProducerId, Offset), Offset>,
    replicas: Lookup<NodeId, Replica>,
}

/// The aborted transactions that Kafka may omit from fetch responses.
#[derive(Default)]
pub(crate) struct HiddenAborts {
    logs: Lookup<TopicPartition, Log>,
    /// The parts of them that consumers with `isolation.level=read_committed` were served.
    served: Vec<(NodeId, TopicPartition, Range<Offset>)>,
}

impl HiddenAborts {
    /// Processes an event.
    #[inline]
    pub(in crate::judge) fn hear(&mut self, setup: &JudgeSetup, at: Instant, node: NodeId, event: &Event) {
        match *event {
            Event::TransactionBegan { partition, producer, first, .. } => {
                let log = self.logs.entry(partition).or_default();
                log.begun.insert((producer, first));
            }
            Event::MarkerAppended { partition, producer, result, first: Some(first), at, .. } => {
                let aborted = &mut self.logs.entry(partition).or_default().aborted;
                match result {
                    TransactionResult::Abort => aborted.insert((producer, at), first),
                    TransactionResult::Commit => aborted.remove(&(producer, at)),
                };
            }
            Event::Appended { partition, role, base, end, producer, control, .. } => {
                let Some(log) = self.logs.get_mut(&partition) else { return };
                let replica = log.replicas.entry(node).or_default();
                replica.appends(at, role, base..end);
                let Some(id) = producer.map(|it| it.id) else { return };
                if control {
                    replica.open.remove(&id);
                    if replica.open.is_empty() && log.aborted.contains_key(&(id, base)) {
                        replica.marker.get_or_insert((id, base));
                    }
                } else if log.begun.contains(&(id, base)) {
                    replica.open.insert(id, base);
                    if let Some((other, marker)) = replica.marker.take_if(|it| it.0 != id) {
                        replica.overstated.push((other, marker..base));
                    }
                }
            }
            Event::ReadServed { partition, reader, replica: false, from, end, .. } => {
                let Some(log) = self.logs.get(&partition) else { return };
                let Some(replica) = log.replicas.get(&node) else { return };
                // The search for aborted transactions stops at an entry by which all that is read was stable.
                let stop = replica.overstated.iter().find(|(_, it)| it.start < end && end <= it.end);
                if let Some((id, entry)) = stop
                    && setup.client(reader).is_some_and(|it| it.read_committed)
                {
                    let later = log.aborted.range((*id, entry.start.next())..=(*id, Offset(u64::MAX)));
                    let parts = later.map(|((_, marker), first)| from.max(*first)..end.min(*marker));
                    self.served.extend(parts.filter(|it| !it.is_empty()).map(|it| (reader, partition, it)));
                }
            }
            _ => {}
        }
    }

    /// Whether a consumer has fetched a part of such a transaction.
    pub(in crate::judge) fn has_served_any(&self) -> bool {
        !self.served.is_empty()
    }
}

impl Replica {
    fn appends(&mut self, at: Instant, role: ReplicaRole, batch: Range<Offset>) {
        if self.appended.replace(at) != Some(at) || role == ReplicaRole::Leader {
            self.marker = None;
        }
        if batch.start < self.end {
            self.open.retain(|_, first| *first < batch.start);
            self.overstated.retain(|(_, it)| it.start < batch.start);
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
        let is_served = self.history.hidden_aborts.served.iter().any(|(node, place, offsets)| {
            reader.is_none_or(|it| it == *node) && *place == partition && offsets.contains(&offset)
        });
        self.grants(&EXCUSE, is_served && !self.setup.demands(check))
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
    use crate::judge::testing::*;

    /// Broker 2 copies a log. `a` and `b` begin a transaction of that producer, `A` aborts it, `C` commits that of `a`,
    /// `.` is another record, and a space ends a fetch. Returns what is hidden when `server` serves the log up to `end`.
    fn hidden(log: &str, server: u32, end: u64) -> Vec<u64> {
        let mut hidden = HiddenAborts::default();
        Bench::with("no_aborted_reads", |setup| {
            setup.clients[1].read_committed = true;
            let (partition, epoch, leader) = (P, ProducerEpoch(0), LeaderEpoch(1));
            let batches = log.split(' ').zip(0..).flat_map(|(it, nth)| it.chars().map(move |it| (it, nth)));
            let mut first = None;
            for ((batch, fetch), at) in batches.zip((0..).map(Offset)) {
                let (producer, control) = (ProducerId(u64::from(batch == 'b')), batch.is_uppercase());
                let mut say = |nth: u32, event: Event| hidden.hear(setup, Instant(fetch), b(nth), &event);
                if control {
                    let (result, coordinator) = (if batch == 'A' { Abort } else { Commit }, leader);
                    say(
                        1,
                        Event::MarkerAppended { partition, producer, epoch, result, coordinator, first, at },
                    );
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
            let read =
                Event::ReadServed { partition, reader: C1, replica: false, epoch, from, end, bound: end };
            hidden.hear(setup, Instant(9), b(server), &read);
        });
        hidden.served.iter().flat_map(|(.., it)| it.start.0..it.end.0).collect()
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
