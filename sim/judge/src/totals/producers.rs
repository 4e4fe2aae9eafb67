//! What producers got: records that were acknowledged, refused and lost, and how long acknowledgements took.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use trial_model::{time::Instant, units::NodeId};
use trial_trace::names::MIRROR;

use super::{
    disturbances::{Disturbances, touches},
    queued::{QueuedPart, RecordWait, RequestHistory},
    timeline::{ClientRecords, WaitedRecord},
    waits::Waits,
};
use crate::{
    ledger::{Ledger, ProducedState},
    scene::Scene,
    setup::{ClientInfo, ClientKind},
};

/// What became of the records of a producer, or of a processor's results. All processes of one entry of the workload
/// count together.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ProducerTotal {
    /// The name of the entry.
    pub client: String,
    /// Records that were acknowledged. With `acks=0`, those that were sent.
    pub acknowledged: u64,
    /// Records for which the application got an error.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub refused: u64,
    /// Records without an answer, because the process ended first, or the run.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub unanswered: u64,
    /// Of `acknowledged`, the records that are gone at the end.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub lost: u64,
    /// How long acknowledgements took while no fault disturbed the cluster. The time in which `send` blocks counts, but not
    /// that before the cluster was up for the first time.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub waits: Option<Waits>,
    /// The same from the beginning of a fault until the cluster had recovered from it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub waits_in_faults: Option<Waits>,
    /// Both together. Missing unless there are both.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub all_waits: Option<Waits>,
    /// The part of the longest of `waits` that was spent in a request queue, if it is a notable one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub queued: Option<QueuedPart>,
    /// The same for `waits_in_faults`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub queued_in_faults: Option<QueuedPart>,
    /// How many records have ended in each state.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub ledger: BTreeMap<ProducedState, u64>,
}

impl ProducerTotal {
    /// How many records have ended in one of these states.
    pub fn count(&self, states: &[ProducedState]) -> u64 {
        states.iter().filter_map(|state| self.ledger.get(state)).sum()
    }

    /// Of `acknowledged`, the records that were sent with `acks=0`.
    pub fn unconfirmed(&self) -> u64 {
        self.count(&[ProducedState::Unconfirmed, ProducedState::UnconfirmedLost])
    }

    /// How long all acknowledgements took.
    pub fn overall(&self) -> Option<Waits> {
        self.all_waits.or(self.waits).or(self.waits_in_faults)
    }
}

pub(super) fn is_zero(number: &u64) -> bool {
    *number == 0
}

/// How often each state occurs.
pub(super) fn counted<State: Copy + Ord>(states: &[State]) -> BTreeMap<State, u64> {
    let mut counts = BTreeMap::new();
    states.chunk_by(State::eq).for_each(|same| *counts.entry(same[0]).or_default() += same.len() as u64);
    counts
}

/// The producers, and the processors that have sent anything.
pub(super) fn senders<'a>(scene: Scene<'a>) -> impl Iterator<Item = &'a ClientInfo> {
    let clients = scene.setup.clients.iter().filter(|client| !client.auditor && client.node != MIRROR);
    clients.filter(move |client| client.kind == ClientKind::Producer || scene.history.has_sent(client.node))
}

/// The waits of records, and the longest one with its record.
#[derive(Default)]
struct Waited {
    all: Vec<u64>,
    slowest: (u64, u32),
}

impl Waited {
    fn add(&mut self, record: u32, wait: u64) {
        self.all.push(wait);
        if wait > self.slowest.0 {
            self.slowest = (wait, record);
        }
    }

    fn queued(&self, ledger: &Ledger<'_>, requests: &RequestHistory) -> Option<QueuedPart> {
        let (took, record) = self.slowest;
        (took > 0).then(|| queued(ledger, requests, record, took)).flatten()
    }
}

/// The part of the `took` nanoseconds before a record's acknowledgement that it spent in a request queue.
pub(super) fn queued(
    ledger: &Ledger<'_>,
    requests: &RequestHistory,
    record: u32,
    took: u64,
) -> Option<QueuedPart> {
    let (scene, until) = (ledger.scene, ledger.produced[record as usize].until);
    let sent = &scene.history.records[record as usize];
    let partition = scene.history.partitions[sent.place as usize].id;
    let sending = Instant(until.0.saturating_sub(took))..until;
    requests.part_of(&RecordWait { partition, producer: sent.node, sending, reading: None })
}

/// The totals of all producers, in the order of the workload.
pub(super) fn producers(
    ledger: &Ledger<'_>,
    disturbances: &Disturbances,
    requests: &RequestHistory,
) -> Vec<ProducerTotal> {
    let (scene, disturbances) = (ledger.scene, disturbances.until(ledger.scene.at));
    let mut totals: Vec<(&str, Vec<ProducedState>, [Waited; 2])> = Vec::new();
    // The index of each client's total, by the client's number.
    let mut places: Vec<Option<usize>> = Vec::new();
    for client in senders(scene) {
        let at = totals.iter().position(|it| it.0 == client.application).unwrap_or_else(|| {
            totals.push((&client.application, Vec::new(), Default::default()));
            totals.len() - 1
        });
        let nth = client.node.nth() as usize;
        places.resize(places.len().max(nth + 1), None);
        places[nth] = Some(at);
    }
    let place_of = |node: NodeId| places.get(node.nth() as usize).copied().flatten();
    for ((sent, it), record) in scene.history.records.iter().zip(&ledger.produced).zip(0..) {
        let Some(at) = place_of(sent.node).filter(|_| !it.is_of_audit) else { continue };
        let (_, states, waits) = &mut totals[at];
        states.push(it.state);
        if it.state.is_acknowledged() {
            let is_disturbed = touches(&disturbances, it.from, it.until);
            waits[usize::from(is_disturbed)].add(record, it.until.0.saturating_sub(it.from.0));
        }
    }
    for it in &ledger.unplaced {
        place_of(it.node).into_iter().for_each(|at| totals[at].1.push(it.state));
    }
    let total = |(client, states, [calm, disturbed]): (&str, Vec<ProducedState>, [Waited; 2])| {
        use ProducedState::{Abandoned, Aborted, Acknowledged, Lost, Pending, Rejected, UnconfirmedLost};
        let it =
            ProducerTotal { client: client.into(), ledger: counted(&states), ..ProducerTotal::default() };
        ProducerTotal {
            acknowledged: it.count(&[Acknowledged, Lost, Aborted]) + it.unconfirmed(),
            refused: it.count(&[Rejected]),
            unanswered: it.count(&[Abandoned, Pending]),
            lost: it.count(&[Lost, UnconfirmedLost]),
            queued: calm.queued(ledger, requests),
            queued_in_faults: disturbed.queued(ledger, requests),
            all_waits: (!calm.all.is_empty() && !disturbed.all.is_empty())
                .then(|| Waits::of([&calm.all[..], &disturbed.all].concat()))
                .flatten(),
            waits: Waits::of(calm.all),
            waits_in_faults: Waits::of(disturbed.all),
            ..it
        }
    };
    totals.into_iter().map(total).collect()
}

/// The produce latency of a record.
#[derive(Clone, Copy)]
pub struct Latency {
    /// Its index in the history, if it got a partition.
    pub record: Option<u32>,
    pub state: ProducedState,
    /// See [`ProducedState::latency`].
    pub nanos: u64,
}

impl Ledger<'_> {
    /// The produce latencies of an application's records.
    pub(crate) fn latencies(&self, application: &str) -> impl Iterator<Item = Latency> {
        let nodes: Vec<NodeId> =
            senders(self.scene).filter(|it| it.application == application).map(|it| it.node).collect();
        let placed =
            self.scene.history.records.iter().zip(&self.produced).zip(0..).filter(|it| !it.0.1.is_of_audit);
        let placed =
            placed.map(|((sent, it), record)| (sent.node, Some(record), it.state, it.from, it.until));
        let all = placed.chain(self.unplaced.iter().map(|it| (it.node, None, it.state, it.from, it.until)));
        all.filter(move |it| nodes.contains(&it.0)).filter_map(|(_, record, state, from, until)| {
            Some(Latency { record, state, nanos: state.latency(from, until)? })
        })
    }
}

/// The records of each application that waited for a response, in the order of the workload.
pub(super) fn records(ledger: &Ledger<'_>) -> Vec<ClientRecords> {
    let mut applications: Vec<&str> = senders(ledger.scene).map(|it| it.application.as_str()).collect();
    applications.dedup();
    let waited = |record: u32| {
        let it = &ledger.produced[record as usize];
        WaitedRecord {
            record,
            from: it.from.min(it.until),
            until: it.until,
            has_arrived: it.state.is_acknowledged(),
        }
    };
    let of = |name: &str| {
        let records = ledger.latencies(name).filter_map(|it| it.record).map(waited).collect();
        ClientRecords { name: name.into(), readers: None, is_shared: false, records }
    };
    applications.into_iter().map(of).collect()
}

#[cfg(test)]
mod tests {
    use trial_model::{
        event::{Event, RecordTag},
        protocol::ErrorCode,
    };
    use trial_trace::world_event::WorldEvent;

    use crate::testing::*;

    fn milli(at: u64) -> u64 {
        at * 1_000_000
    }

    #[test]
    fn each_record_of_a_producer_has_one_fate() {
        let mut bench = Bench::of("no_panics").begun();
        bench.send(P1, 0).send(P1, 1).send(P1, 2).send(P1, 3).ack(P1, 0, 0).ack(P1, 1, 1).fails(P1, 2);
        let (tag, error) = (RecordTag(9), ErrorCode::UnknownTopicOrPartition);
        bench.say(P1, Event::RecordFailed { tag, partition: None, error, maybe_written: false }).crash(P1);
        // The audit finds only the first record.
        bench.send(P9, 0).ack(P9, 0, 1).read(C9, 0, P1, 0).read(C9, 1, P9, 0).finish();
        let totals = bench.judge.clients();
        let [total] = &totals.producers[..] else { panic!("there is one producer: {totals:?}") };
        assert_eq!((total.acknowledged, total.lost, total.refused, total.unanswered), (2, 1, 2, 1));
        assert_eq!(total.waits.map(|waits| (waits.records, waits.longest)), Some((2, milli(4))));
        assert_eq!(total.waits_in_faults, None);
    }

    #[test]
    fn the_time_in_which_send_blocks_counts_and_faults_have_figures_of_their_own() {
        let mut bench = Bench::of("no_panics").begun();
        bench.send(P1, 0).ack(P1, 0, 0).world(WorldEvent::FaultBegan { id: "slow".into(), nodes: None });
        let asked = bench.now();
        bench.judge.take_blocked(vec![(asked, P1, RecordTag(1))]);
        bench.wait(3).send(P1, 1).ack(P1, 1, 1).world(WorldEvent::FaultEnded { id: "slow".into() });
        bench.send(P1, 2).ack(P1, 2, 2).finish();
        let total = &bench.judge.clients().producers[0];
        assert_eq!(total.waits.map(|waits| (waits.records, waits.longest)), Some((2, milli(1))));
        let disturbed = total.waits_in_faults.expect("a record was sent during the fault");
        assert_eq!((disturbed.records, disturbed.longest), (1, milli(3_002)));
    }
}
