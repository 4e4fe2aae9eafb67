//! An idempotent producer on a faulty network, with leaders that change at random.
//!
//! It must write every record at most once and in order, unless it has renumbered it, and report the outcome correctly.

use alloc::{
    collections::{BTreeMap, BTreeSet},
    vec::Vec,
};

use super::*;
use crate::{
    log::producers::{ProducerBatch, Producers, SequenceCheck},
    units::RecordCount,
};

/// The log of partition 0, which all leaders share, and the faults on the way to it.
struct World {
    script: Script<Producer>,
    rng: Rng,
    log: Vec<u64>,
    producers: Producers,
    /// Requests whose connection is broken. A broker may still read them, or not.
    on_broken_connections: Vec<Question>,
    leader: (u32, u32),
    ids: u64,
    sent: u64,
    acked: BTreeMap<u64, Option<u64>>,
    failed: BTreeMap<u64, bool>,
    renumbered: BTreeSet<u64>,
}

impl World {
    fn new(seed: u64) -> World {
        let mut short = config();
        short.delivery_timeout_ms = core::time::Duration::from_secs(3);
        short.request_timeout_ms = core::time::Duration::from_millis(800);
        World {
            script: Script::start(Producer::new(setup(Museum::CLOSED), short)),
            rng: Rng::named(seed, "chaos"),
            log: Vec::new(),
            producers: Producers::new(Offset(0)),
            on_broken_connections: Vec::new(),
            leader: (2, 5),
            ids: 70,
            sent: 0,
            acked: BTreeMap::new(),
            failed: BTreeMap::new(),
            renumbered: BTreeSet::new(),
        }
    }

    fn happens(&mut self, percent: u64) -> bool {
        self.rng.below(100) < percent
    }

    /// Appends a batch as a leader does.
    fn append(&mut self, question: &Question) -> Answer {
        let batch = batch(question);
        let stamp = batch.header().producer.expect("the batch of an idempotent producer has a producer id");
        let count = RecordCount(u64::from(batch.header().record_count));
        match self.producers.judge(stamp, count)? {
            SequenceCheck::Duplicate(known) => Ok(known.base.0),
            SequenceCheck::Next => {
                let base = self.log.len() as u64;
                let mut appended = batch.clone();
                appended.assign(Offset(base), LeaderEpoch(self.leader.1));
                self.producers.append(stamp.id, stamp.epoch, ProducerBatch::of(&appended, stamp));
                self.log.extend(values(question).iter().map(|value| {
                    value.trim_start_matches("record ").parse::<u64>().expect("every value is a number")
                }));
                Ok(base)
            }
        }
    }

    /// A broker answers the oldest request. With `without_faults`, nothing fails.
    fn serve(&mut self, without_faults: bool) {
        let Some(first) = self.script.questions.first() else { return };
        let to = first.to;
        let question = self.script.questions.remove(0);
        match &question.request {
            Request::Metadata(_) => {
                self.script.questions.insert(0, question);
                let leaders = [self.leader, (3, 5)];
                self.script.metadata(&leaders);
            }
            Request::InitProducerId(_) => {
                self.script.questions.insert(0, question);
                self.ids += 1;
                name(&mut self.script, self.ids, 0);
            }
            Request::Produce(_) if to.nth() != self.leader.0 => {
                let hint = LeaderHint {
                    leader: Some(NodeId::broker(self.leader.0)),
                    epoch: LeaderEpoch(self.leader.1),
                };
                let hint = (without_faults || self.happens(50)).then_some(hint);
                answer_with(&mut self.script, &question, Err(ErrorCode::NotLeaderOrFollower), hint);
            }
            _ => {
                let fate = if without_faults { 100 } else { self.rng.below(100) };
                let result = match fate {
                    0..12 => Err(ErrorCode::NotEnoughReplicas),
                    12..15 => Err(ErrorCode::InvalidRecord),
                    15..17 => Err(ErrorCode::UnknownServerError),
                    17..25 => self.append(&question).and(Err(ErrorCode::RequestTimedOut)),
                    25..30 => self.append(&question).and(Err(ErrorCode::NotLeaderOrFollower)),
                    30..32 => self.append(&question).and(Err(ErrorCode::UnknownServerError)),
                    _ => self.append(&question),
                };
                answer(&mut self.script, &question, result);
            }
        }
    }

    fn random_step(&mut self) {
        match self.rng.below(100) {
            0..30 => {
                self.sent += 1;
                let tag = self.sent;
                self.script.tell(NodeCommand::Send(record(tag)));
            }
            30..75 => self.serve(false),
            75..80 => {
                let broker = self.rng.between(1, 3) as u32;
                let lost = self.script.questions.iter().filter(|q| q.to == NodeId::broker(broker));
                self.on_broken_connections
                    .extend(lost.filter(|q| q.request.api() == ApiKey::Produce).cloned());
                self.script.disconnect(broker);
            }
            80..85 if !self.on_broken_connections.is_empty() => {
                let late = self.on_broken_connections.remove(0);
                // Skips requests with records that the producer has given up. No producer can prevent that a
                // broker reads such an old copy after it has refused the later batches; Kafka's cannot
                // either.
                let given_up = self.failed.keys().any(|tag| values(&late).contains(&format!("record {tag}")));
                if late.to.nth() == self.leader.0 && !given_up && self.happens(60) {
                    let _ = self.append(&late);
                }
            }
            85..88 => self.leader = (self.rng.between(1, 3) as u32, self.leader.1 + 1),
            _ => {
                let purpose: Vec<Question> = self.script.questions.clone();
                let millis = self.rng.between(1, 400);
                self.script.pass(millis);
                // A broker may still read requests that have timed out.
                let still: BTreeSet<_> = self.script.questions.iter().map(|q| q.correlation).collect();
                let gone = purpose.into_iter().filter(|q| !still.contains(&q.correlation));
                self.on_broken_connections.extend(gone.filter(|q| q.request.api() == ApiKey::Produce));
            }
        }
        self.collect_outcomes();
    }

    fn collect_outcomes(&mut self) {
        for event in self.script.take_events(EventKind::RecordAcked) {
            if let Event::RecordAcked { tag, offset, .. } = event {
                assert_eq!(
                    self.acked.insert(tag.0, offset.map(|o| o.0)),
                    None,
                    "each record must be reported once"
                );
            }
        }
        for event in self.script.take_events(EventKind::RecordsRenumbered) {
            if let Event::RecordsRenumbered { tags, .. } = event {
                self.renumbered.extend(tags.iter().map(|tag| tag.0));
            }
        }
        for (tag, _, maybe) in failed(&mut self.script) {
            assert_eq!(self.failed.insert(tag, maybe), None, "each record must be reported once");
        }
    }

    /// Runs without faults until the producer has nothing left to do.
    fn settle(&mut self) {
        for _ in 0..400 {
            self.serve(true);
            self.script.pass(20);
            self.collect_outcomes();
        }
        assert!(self.script.client.accumulator.is_empty(), "every batch has an outcome");
    }

    fn judge(&self, seed: u64) {
        assert!(
            self.log.iter().filter(|tag| !self.renumbered.contains(tag)).is_sorted_by(|a, b| a < b),
            "seed {seed}: records must be in order and unique: {:?}",
            self.log
        );
        for tag in 1..=self.sent {
            let at = self.log.iter().position(|logged| *logged == tag);
            match (self.acked.get(&tag), self.failed.get(&tag)) {
                (Some(offset), None) => {
                    assert!(at.is_some(), "seed {seed}: {tag} was acknowledged");
                    if let Some(offset) = offset {
                        assert_eq!(
                            self.log.get(*offset as usize),
                            Some(&tag),
                            "seed {seed}: {tag} must be at the acknowledged offset"
                        );
                    }
                }
                (None, Some(false)) => {
                    assert_eq!(at, None, "seed {seed}: {tag} was reported as certainly not written")
                }
                (None, Some(true)) => {}
                told => panic!("seed {seed}: {tag} has an unexpected outcome: {told:?}"),
            }
        }
    }
}

#[test]
fn records_are_written_at_most_once_and_in_order() {
    let (mut acked, mut unknown) = (0, 0);
    for seed in 0..200 {
        let mut world = World::new(seed);
        for _ in 0..250 {
            world.random_step();
        }
        world.settle();
        world.judge(seed);
        acked += world.acked.len();
        unknown += world.failed.values().filter(|maybe| **maybe).count();
    }
    assert!(
        acked > 5_000 && unknown > 200,
        "the faults must leave both successes and unknown outcomes: {acked}, {unknown}"
    );
}

#[test]
fn a_new_record_is_written_once_the_faults_have_ended() {
    for seed in 0..60 {
        let mut world = World::new(seed);
        for _ in 0..200 {
            world.random_step();
        }
        world.settle();
        world.sent += 1;
        world.script.tell(NodeCommand::Send(record(world.sent)));
        world.settle();
        assert!(
            world.acked.contains_key(&world.sent),
            "seed {seed}: a new record must be acknowledged once the faults have ended"
        );
    }
}
