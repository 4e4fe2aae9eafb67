//! An idempotent producer gives new sequence numbers to batches that may be in the log.

use std::collections::{BTreeMap, BTreeSet};

use trial_model::{
    event::{Event, EventKind},
    protocol::ErrorCode,
    record::batch::ProducerStamp,
    time::Instant,
    units::{NodeId, Offset, TopicPartition},
};
use trial_scenario::words::grouped;

use super::{Excuse, ExcuseState, Hooks, KafkaBug, OnKafka};
use crate::{evidence::Cited, findings::Finding, history::SentRecord, scene::Scene, setup::JudgeSetup};

pub(super) const EXCUSE: Excuse = Excuse {
    name: "new_numbers",
    is_bug: true,
    lasts: false,
    happens: "a batch of an idempotent producer fails, or is rejected as out of order by a leader that cannot know its place, while batches of the same partition are in the log without its knowledge. A controlled restart of the leader is enough: it then knows only the last batch",
    then: "the producer gives new sequence numbers to all its unacknowledged batches of the partition. They are in the log twice, or out of order",
    ticket: "KAFKA-14034",
    on_kafka: OnKafka::Seen("producers/idempotent-retry-meets-a-restart"),
};

/// One restart of the sequence numbers of one producer in one partition.
struct Renumbering {
    producer: NodeId,
    partition: TopicPartition,
    at: Instant,
    error: ErrorCode,
    /// The records, by their numbers among those of the producer.
    records: BTreeSet<u32>,
    /// The stamp of the first batch with the new numbers, and its offset once it is appended.
    first: (ProducerStamp, Option<Offset>),
    /// The leader, if it has started since the first of the records was sent.
    restarted: Option<NodeId>,
    /// Whether a correct leader can have caused it.
    has_reason: bool,
}

/// All restarts of sequence numbers that have changed the numbers of records.
#[derive(Default)]
pub(super) struct Renumberings(Vec<Renumbering>);

impl ExcuseState for Renumberings {
    fn hears(_: &JudgeSetup) -> Hooks {
        Hooks { before: &[EventKind::RecordsRenumbered, EventKind::Appended], ..Hooks::default() }
    }

    /// Notes which records get new numbers, and where the new numbers begin in the log.
    fn before(&mut self, scene: Scene<'_>, event: &Event) {
        let Scene { at, node, cluster, history, .. } = scene;
        match event {
            Event::RecordsRenumbered { partition, tags, stamp, error } => {
                let records = || tags.iter().filter_map(|tag| history.record_of(node, *tag));
                let since = records().map(|sent| sent.at).min().unwrap_or(at);
                let leader = cluster.partition(*partition).and_then(|it| it.truth.as_ref()?.leader);
                let is_rejected =
                    matches!(error, ErrorCode::OutOfOrderSequenceNumber | ErrorCode::UnknownProducerId);
                let has_reason =
                    !is_rejected || records().next().is_some_and(|it| scene.may_be_out_of_order(it));
                let renumbering = Renumbering {
                    producer: node,
                    partition: *partition,
                    at,
                    error: *error,
                    has_reason,
                    records: records().map(|sent| sent.nth).collect(),
                    first: (*stamp, None),
                    restarted: leader.filter(|it| cluster.process(*it).is_some_and(|it| it.since > since)),
                };
                self.0.push(renumbering);
            }
            Event::Appended { partition, base, producer: Some(stamp), .. } if stamp.base_sequence.0 == 0 => {
                let all = self.0.iter_mut();
                for it in all.filter(|it| (it.partition, it.first.0) == (*partition, *stamp)) {
                    it.first.1 = it.first.1.max(Some(*base));
                }
            }
            _ => {}
        }
    }
}

impl Renumbering {
    /// Whether it has renumbered this record for a reason, and the new numbers begin after `earlier`.
    fn parts(&self, partition: TopicPartition, sent: &SentRecord, earlier: Offset) -> bool {
        (self.producer, self.partition) == (sent.node, partition)
            && self.has_reason
            && self.records.contains(&sent.nth)
            && self.first.1.is_some_and(|first| earlier < first)
    }
}

impl Scene<'_> {
    /// The event in which a record last got a new sequence number, if it ever did.
    pub(crate) fn renumbering_of(&self, sent: &SentRecord) -> Option<Cited> {
        let state = self.state::<Renumberings>();
        let mut all = state.0.iter().rev();
        let it = all.find(|it| it.producer == sent.node && it.records.contains(&sent.nth))?;
        Some(Cited::last(&[EventKind::RecordsRenumbered]).by(it.producer).of(it.partition).until(it.at))
    }

    /// Whether a record may have a copy behind `earlier`, where it is already, or where a later record of its producer is.
    /// That takes new numbers for this very record, and `earlier` must have been written with old ones.
    pub(crate) fn excuses_copy_behind(&self, check: &str, sent: &SentRecord, earlier: Offset) -> bool {
        let partition = self.history.partitions[sent.place as usize].id;
        self.grants(
            &EXCUSE,
            !self.setup.demands(check)
                && self.state::<Renumberings>().0.iter().any(|it| it.parts(partition, sent, earlier)),
        )
    }

    /// The records that consumers have found twice or out of order because of new numbers, for each producer and partition.
    pub(super) fn renumbered_records(&self) -> Vec<KafkaBug> {
        let all = &self.state::<Renumberings>().0;
        let places: BTreeSet<_> = all.iter().map(|it| (it.producer, it.partition)).collect();
        places
            .into_iter()
            .filter_map(|(producer, partition)| self.renumbered_in(producer, partition))
            .collect()
    }

    fn renumbered_in(&self, producer: NodeId, partition: TopicPartition) -> Option<KafkaBug> {
        // After a loss, a record may have been read at two offsets of which only one is left.
        self.cluster.partition(partition).filter(|it| !it.has_lost_records())?;
        let reads = self.history.reads(self.history.place_of(partition)?);
        let all = &self.state::<Renumberings>().0;
        let (mut first_copies, mut newest) = (BTreeMap::new(), None::<(u32, Offset)>);
        let (mut twice, mut late, mut first) = (BTreeSet::new(), 0, None);
        for (offset, sent) in reads.filter(|(_, sent)| sent.node == producer) {
            let copy = Some(*first_copies.entry(sent.nth).or_insert(offset)).filter(|it| *it < offset);
            let later = newest.filter(|(nth, _)| *nth > sent.nth).map(|(_, at)| at);
            newest = newest.filter(|(nth, _)| *nth >= sent.nth).or(Some((sent.nth, offset)));
            let Some(earlier) = copy.or(later) else { continue };
            let Some(cause) = all.iter().find(|it| it.parts(partition, sent, earlier)) else { continue };
            first.get_or_insert((cause, offset));
            match copy {
                Some(_) => drop(twice.insert(sent.nth)),
                None => late += 1,
            }
        }
        let ((cause, offset), name) = (first?, &self.setup.client(producer)?.name);
        let (records, how) =
            if twice.is_empty() { (late, "out of order") } else { (twice.len() as u64, "twice") };
        let records = if records == 1 { "1 record".into() } else { format!("{} records", grouped(records)) };
        let restarted = cause.restarted.filter(|_| cause.error == ErrorCode::OutOfOrderSequenceNumber);
        let reason = restarted.map_or(String::new(), |it| format!("{it} had started again. "));
        Some(KafkaBug {
            finding: Finding::KafkaWritesAgain,
            partition,
            offset: Some(offset),
            what: format!(
                "{} has {records} of {name} {how}, despite idempotence",
                self.cluster.called(partition)
            ),
            why: format!(
                "{reason}After {} at {}s, {name} gave new sequence numbers to its open batches (KAFKA-14034)",
                cause.error, cause.at
            ),
            is_seen: restarted.is_some() && !twice.is_empty(),
        })
    }
}

#[cfg(test)]
mod tests {
    use trial_model::{
        event::{RecordTag, ReplicaRole},
        time::Timestamp,
        units::{LeaderEpoch, ProducerEpoch, ProducerId, Sequence},
    };

    use super::*;
    use crate::testing::*;

    /// Records 0 and 1 are sent. Those in `renumbered` get new numbers, which begin at `first`. Then `log` is read.
    fn fired(check: &'static str, renumbered: &[u64], first: u64, log: &[u64]) -> u64 {
        let mut bench = Bench::of(check).begun();
        bench.send(P1, 0).send(P1, 1);
        renumbers(&mut bench, renumbered, first, log)
    }

    fn renumbers(bench: &mut Bench, renumbered: &[u64], first: u64, log: &[u64]) -> u64 {
        let stamp = ProducerStamp { id: ProducerId(7), epoch: ProducerEpoch(1), base_sequence: Sequence(0) };
        let (tags, error) =
            (renumbered.iter().copied().map(RecordTag).collect(), ErrorCode::OutOfOrderSequenceNumber);
        bench.say(P1, Event::RecordsRenumbered { partition: P, tags, stamp, error });
        let appended = Event::Appended {
            partition: P,
            role: ReplicaRole::Leader,
            base: Offset(first),
            end: Offset(first + 1),
            epoch: LeaderEpoch(0),
            crc: 1,
            producer: Some(stamp),
            control: false,
            max_timestamp: Timestamp(0),
        };
        bench.say(b(1), appended);
        for (offset, record) in (0..).zip(log) {
            bench.read(C1, offset, P1, *record);
        }
        bench.finish();
        bench.fired()
    }

    #[test]
    fn only_a_renumbered_record_may_be_there_under_its_old_and_its_new_number() {
        assert_eq!(fired("no_duplicates", &[0], 1, &[0, 0]), 0);
        assert_eq!(fired("no_duplicates", &[1], 1, &[0, 0]), 1, "another record was renumbered");
        assert_eq!(fired("no_duplicates", &[0], 0, &[0, 0]), 1, "both copies have new numbers");
    }

    #[test]
    fn a_renumbered_record_may_follow_only_records_with_old_numbers() {
        assert_eq!(fired("sends_keep_their_order", &[0, 1], 1, &[1, 0]), 0);
        assert_eq!(fired("sends_keep_their_order", &[0, 1], 0, &[1, 0]), 1);
    }

    #[test]
    fn a_leader_may_reject_a_retry_only_if_it_has_loaded_its_log_since_the_first_attempt() {
        for (before, after, fired) in [(3, 1, 0), (3, 2, 1), (1, 3, 1)] {
            let mut bench = Bench::of("no_duplicates").begun();
            bench.send(P1, 0).ack(P1, 0, 0).recovered(before, 0, None).send(P1, 1).recovered(after, 0, None);
            assert_eq!(renumbers(&mut bench, &[1], 2, &[0, 1, 1]), fired, "{before} loads, then {after}");
        }
    }

    #[test]
    fn a_leader_may_reject_the_batch_behind_a_failed_one() {
        let mut bench = Bench::of("no_duplicates").begun();
        bench.send(P1, 0).send(P1, 1).fails(P1, 0);
        assert_eq!(renumbers(&mut bench, &[1], 1, &[1, 1]), 0);
    }
}
