//! A leader does not know an idempotent producer.

use std::collections::BTreeMap;

use trial_model::{
    event::{Event, EventKind},
    protocol::ErrorCode,
    time::Instant,
    units::{NodeId, Offset, TopicPartition},
};

use super::{Excuse, ExcuseState, Hooks, OnKafka, missing_snapshots::MissingSnapshots};
use crate::{
    found::Found,
    history::{SendOutcome, SentRecord},
    scene::Scene,
    setup::JudgeSetup,
    state::{Lookup, Partition},
};

pub(super) const EXCUSE: Excuse = Excuse {
    name: "forgotten_producers",
    is_bug: true,
    lasts: false,
    happens: "a follower has started after old records were deleted, or has recovered only a part of its log, and leads next",
    then: "it does not know the producers of these records, and takes a retry for new records: a duplicate despite idempotence",
    ticket: "",
    on_kafka: OnKafka::Seen("regressions/retry-is-appended-again-after-delete-records"),
};

/// The replicas that do not know all producers, and the requests that may still reach them.
#[derive(Default)]
pub(super) struct ForgottenProducers {
    /// When each replica first skipped records that were deleted, or recovered a log that begins behind them.
    forgetful: Lookup<TopicPartition, BTreeMap<NodeId, Instant>>,
    /// When producers sent a batch again whose request had got no answer.
    unanswered: Vec<(Instant, NodeId, TopicPartition)>,
}

impl ExcuseState for ForgottenProducers {
    fn hears(_: &JudgeSetup) -> Hooks {
        Hooks {
            applying: &[EventKind::Truncated, EventKind::Appended, EventKind::Recovered],
            after: &[EventKind::BatchRetried],
            ..Hooks::default()
        }
    }

    fn applying(&mut self, scene: Scene<'_>, event: &Event, _: &mut Found) {
        let (id, forgets) = match *event {
            Event::Truncated { partition, from, to, .. } => (partition, to > from),
            // All records were deleted, and the log starts again with a batch that begins before the log's start
            // (KAFKA-6975).
            Event::Appended { partition, base, .. } => {
                let replica = scene.cluster.partition(partition).and_then(|it| it.replica(scene.node));
                (partition, replica.is_some_and(|it| it.open && base < it.end))
            }
            // While a broker recovers its first segment, it deletes all producer snapshots. What it then reads does not
            // name the producers of records before the start.
            // If damage has shortened the log, the broker deletes the snapshots behind its end, also after a clean shutdown.
            Event::Recovered { partition, start, clean, ref damage, .. } => {
                let is_shortened = damage.0.iter().any(|it| it.to.is_none());
                (partition, (!clean || is_shortened) && start > Offset::ZERO)
            }
            _ => return,
        };
        if forgets {
            self.forgetful.entry(id).or_default().entry(scene.node).or_insert(scene.at);
        }
    }

    fn after(&mut self, scene: Scene<'_>, event: &Event) {
        if let Event::BatchRetried {
            partition,
            error: ErrorCode::RequestTimedOut | ErrorCode::NetworkException,
            ..
        } = event
        {
            self.unanswered.push((scene.at, scene.node, *partition));
        }
    }
}

impl Scene<'_> {
    /// Whether a replica has begun to lead at a time that `fits`, when it did not know all producers.
    fn has_forgetful_leader(&self, partition: &Partition, fits: impl Fn(Instant) -> bool) -> bool {
        let (own, snapshots) = (self.state::<ForgottenProducers>(), self.state::<MissingSnapshots>());
        let forgetful = [&own.forgetful, &snapshots.forgetful].map(|all| all.get(&partition.id));
        forgetful.into_iter().flatten().flatten().any(|(node, since)| {
            partition.leaderships.iter().any(|led| led.node == *node && led.at >= *since && fits(led.at))
        })
    }

    pub(super) fn has_had_forgetful_leader(&self, partition: &Partition) -> bool {
        self.has_forgetful_leader(partition, |_| true)
    }

    /// Whether any replica, leader or not, may not know all producers.
    pub(crate) fn has_forgetful_replica(&self, partition: &Partition) -> bool {
        self.state::<ForgottenProducers>().forgetful.contains_key(&partition.id)
            || self.may_forget_transactions(partition)
    }

    pub(super) fn why_forgetful(&self, partition: &Partition) -> &'static Excuse {
        if self.may_forget_transactions(partition) { &super::missing_snapshots::EXCUSE } else { &EXCUSE }
    }

    /// Whether a leader may take a repetition of this record for a new one.
    ///
    /// Followers rebuild producer state from the records that they copy. Suppose a follower starts after old records
    /// were deleted, or crashes and recovers what is left of its log, and becomes leader. It does not know their
    /// producer, so it accepts a retry, or a delayed request that the producer had given up, as new records.
    pub(super) fn may_forget_producer_of(&self, partition: &Partition, sent: &SentRecord) -> bool {
        let meets =
            |began: Instant| sent.at <= began && (sent.told >= began || self.may_still_come(partition, sent));
        self.grants(self.why_forgetful(partition), self.has_forgetful_leader(partition, meets))
    }

    /// Whether a request with this record has got no answer.
    pub(super) fn may_still_come(&self, partition: &Partition, sent: &SentRecord) -> bool {
        let all = &self.state::<ForgottenProducers>().unanswered;
        let since = all[all.partition_point(|it| it.0 < sent.at)..].iter();
        matches!(sent.outcome, SendOutcome::InFlight | SendOutcome::Unknown)
            || since.take_while(|it| it.0 <= sent.told).any(|it| (it.1, it.2) == (sent.node, partition.id))
    }
}

#[cfg(test)]
mod tests {
    use trial_model::{
        event::{DamageReason, Event, LogDamage, LogDamages, RecordTag},
        protocol::ErrorCode,
        units::Offset,
    };

    use crate::testing::*;

    /// A request that the producer gave up arrives at a broker whose log started anew behind the producer's records.
    #[test]
    fn a_leader_without_producer_state_may_accept_a_late_request_again() {
        for (maybe_written, fired) in [(true, 0), (false, 1)] {
            let mut bench = Bench::of("no_duplicates").begun();
            let (tag, partition, error) = (RecordTag(0), Some(P), ErrorCode::RequestTimedOut);
            bench.send(P1, 0).read(C1, 0, P1, 0);
            bench.say(P1, Event::RecordFailed { tag, partition, error, maybe_written }).wait(1);
            bench.truncate(2, 9, 0).elect(2, 2, &[2]).leads(2, 2).read(C1, 9, P1, 0);
            assert_eq!(bench.fired(), fired);
        }
    }

    /// A broker crashes or loses a file when the records of a producer are deleted, and leads later.
    #[test]
    fn a_recovered_broker_may_not_know_the_producer() {
        let missing = |to| vec![LogDamage { from: Offset(9), to, bytes: 1, why: DamageReason::Missing }];
        for (clean, start, damage, fired) in [
            (false, 4, vec![], 0),
            (true, 4, vec![], 1),
            (false, 0, vec![], 1),
            (true, 4, missing(None), 0),
            (true, 4, missing(Some(Offset(10))), 1),
            (true, 0, missing(None), 1),
        ] {
            let mut bench = Bench::of("no_duplicates").begun();
            bench.send(P1, 0).read(C1, 0, P1, 0).wait(1);
            let (start, end) = (Offset(start), Offset(9));
            let recovered = Event::Recovered {
                partition: P,
                start,
                end,
                clean,
                cut: 0,
                damage: LogDamages(damage),
                last_epoch: None,
                last_crc: None,
            };
            bench.say(b(2), recovered).elect(2, 2, &[2]).leads(2, 2).wait(1).ack(P1, 0, 9).read(C1, 9, P1, 0);
            assert_eq!(bench.fired(), fired, "{clean} {start}");
        }
    }

    #[test]
    fn only_a_record_that_was_sent_before_such_a_replica_leads_is_excused() {
        for (leader, is_sent_before, fired) in [(2, true, 0), (3, true, 1), (2, false, 1)] {
            let mut bench = Bench::of("no_duplicates").begun();
            if is_sent_before {
                bench.send(P1, 0);
            }
            bench.reset(2, 0, 1).elect(leader, 2, &[leader]).leads(leader, 2).send(P1, 0);
            assert_eq!(
                bench.read(C1, 1, P1, 0).read(C1, 2, P1, 0).fired(),
                fired,
                "{leader} {is_sent_before}"
            );
        }
    }

    /// The first copy was deleted. The current leader never had it, because its log started at a later offset.
    #[test]
    fn a_leader_that_never_had_the_deleted_records_accepts_them_again() {
        for (from, to, fired) in [(0, 1, 0), (2, 1, 1)] {
            let mut bench = Bench::of("sends_keep_their_order");
            bench.send(P1, 0).send(P1, 1).reset(2, from, to).elect(2, 2, &[2]).leads(2, 2).wait(1);
            bench.ack(P1, 0, 2).read(C1, 1, P1, 1).read(C1, 2, P1, 0).finish();
            assert_eq!(bench.fired(), fired);
        }
    }
}
