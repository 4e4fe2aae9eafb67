//! A file is damaged in a log that consumers read.

use trial_model::{
    event::{Event, EventKind},
    protocol::produce::Acks,
    time::Instant,
    units::{NodeId, Offset, TopicPartition},
};

use super::{Excuse, ExcuseState, Hooks, OnKafka};
use crate::{
    history::SentRecord,
    scene::Scene,
    setup::JudgeSetup,
    state::{DamagedRecords, Lookup, Partition, Replica},
};

pub(super) const EXCUSE: Excuse = Excuse {
    name: "damaged_files",
    is_bug: false,
    lasts: false,
    happens: "a file of a leader's log is damaged, or of a follower that consumers read from. Or a flipped bit raises its saved log start",
    then: "consumers skip the records that are missing there, also acknowledged ones, and stop at a damaged batch. A follower that has to copy it, or whose own last segment lacks a byte, stays out of the ISR, which may then be too small for writes",
    ticket: "",
    on_kafka: OnKafka::Seen("excuses/consumer-stops-at-a-damaged-batch"),
};

/// When coordinators have finished loading each log, and on which brokers.
#[derive(Default)]
pub(super) struct CoordinatorLoads(Lookup<TopicPartition, Vec<(NodeId, Instant)>>);

impl ExcuseState for CoordinatorLoads {
    fn hears(_: &JudgeSetup) -> Hooks {
        Hooks {
            after: &[
                EventKind::CoordinatorLoaded,
                EventKind::TransactionsLoaded,
                EventKind::ShareCoordinatorLoaded,
            ],
            ..Hooks::default()
        }
    }

    fn after(&mut self, scene: Scene<'_>, event: &Event) {
        if let Event::CoordinatorLoaded { partition, .. }
        | Event::TransactionsLoaded { partition, .. }
        | Event::ShareCoordinatorLoaded { partition, .. } = *event
            && scene.cluster.place(partition).is_some()
        {
            self.0.entry(partition).or_default().push((scene.node, scene.at));
        }
    }
}

impl Partition {
    /// Whether the replica on `node` may be elected although damage has shortened its log.
    pub(super) fn may_be_cut_on(&self, node: NodeId) -> bool {
        self.replica(node).is_some_and(Replica::may_lead_damaged)
    }

    /// Whether the replica on `node` cannot catch up, because its next fetch has a damaged batch, or its own log.
    fn waits_at_damage(&self, node: NodeId) -> bool {
        self.has_stale_index(node)
            || !self.damaged.is_empty() && self.replica(node).is_some_and(|it| self.stops_followers(it.end))
    }

    /// Whether the ISR stays below `min.insync.replicas`, because the other replicas cannot get past damage.
    fn is_stranded_by_damage(&self) -> bool {
        let Some(state) = self.truth.as_ref().filter(|it| it.isr.len() < self.needed_insync()) else {
            return false;
        };
        state.replicas.iter().filter(|node| !self.waits_at_damage(**node)).count() < self.needed_insync()
    }

    /// Whether the leader of such a partition hides the record at `next`. Its high watermark cannot reach its predecessor's.
    fn holds_back(&self, next: Offset) -> bool {
        let own = self.truth.as_ref().and_then(|state| self.replica(state.leader?)?.high_watermark);
        own.filter(|own| *own < self.high_watermark && self.is_stranded_by_damage()).is_some_and(|own| {
            self.transactions.next_readable(next, own, true).is_none_or(|first| {
                // The last stable offset stays at a transaction whose marker is hidden.
                self.transactions.has_one_across(first.next()) && self.transactions.has_one_across(own)
            })
        })
    }

    /// A coordinator reads its log only to load it. Afterwards, damage only matters if a follower cannot get past it.
    fn harms_coordinator(
        &self,
        loads: &[(NodeId, Instant)],
        damage: &DamagedRecords,
        written: Instant,
    ) -> bool {
        let elected = self.leaderships.iter().rfind(|it| it.node == damage.node).map(|it| it.at);
        let loaded = loads.iter().rfind(|it| it.0 == damage.node).map(|it| it.1);
        if loaded.is_some_and(|at| elected <= Some(at) && at < damage.since) {
            let mut replicas = self.truth.iter().flat_map(|it| &it.replicas);
            return damage.stops_readers
                && replicas.any(|node| self.replica(*node).is_none_or(|it| it.end < damage.to));
        }
        damage.stops_readers || written <= damage.replaced.unwrap_or(damage.since)
    }
}

impl Scene<'_> {
    /// Whether too few replicas get past damage for `acks=all`.
    pub(super) fn is_stranded_by_damage(&self, partition: &Partition) -> bool {
        self.grants(&EXCUSE, partition.is_stranded_by_damage())
    }

    /// Whether the replica on `node` cannot catch up, because its next fetch has a damaged batch.
    pub(crate) fn waits_at_damage(&self, partition: &Partition, node: NodeId) -> bool {
        self.grants(&EXCUSE, partition.waits_at_damage(node))
    }

    /// Whether consumers at `next` do not come past a damaged batch, of the leader or of a follower that they read from.
    pub(crate) fn stops_consumers(&self, partition: &Partition, next: Offset) -> bool {
        self.grants(&EXCUSE, partition.stops_consumers(next) || partition.holds_back(next))
    }

    /// Whether damage has taken a record at `offset` from a leader.
    pub(crate) fn was_damaged(&self, partition: TopicPartition, offset: Offset, sent: &SentRecord) -> bool {
        self.grants(
            &EXCUSE,
            self.cluster.partition(partition).is_some_and(|it| it.is_damaged_at(offset, sent.at)),
        )
    }

    /// Whether a record with acks=all cannot be acknowledged, because too many followers of its partition wait at a damaged
    /// batch.
    pub(crate) fn is_refused_by_damage(&self, sent: &SentRecord) -> bool {
        let needs_followers = self.setup.client(sent.node).is_some_and(|it| it.acks == Acks::All);
        let place = self.history.partitions.get(sent.place as usize).filter(|_| needs_followers);
        self.grants(
            &EXCUSE,
            place.and_then(|place| self.cluster.partition(place.id)).is_some_and(|known| {
                let replicas = known.truth.as_ref().map_or(&[][..], |state| &state.replicas);
                let waiting = replicas.iter().filter(|node| known.waits_at_damage(**node)).count();
                waiting > 0 && replicas.len() - waiting < known.needed_insync()
            }),
        )
    }

    /// Whether readers at `next` do not come past a damaged batch of the leader.
    pub(crate) fn is_hidden_by_damage(&self, partition: TopicPartition, next: Offset) -> bool {
        self.grants(&EXCUSE, self.cluster.partition(partition).is_some_and(|it| it.stops_readers(next)))
    }

    /// Whether a replica has led since its files were damaged. What it has told may lack records from `written` or later.
    pub(super) fn has_damaged_leader(&self, log: &Partition, written: Instant) -> bool {
        let loads = self.state::<CoordinatorLoads>();
        let has_served =
            |it: &&DamagedRecords| it.replaced.is_some() || log.has_served_since(it.node, it.since);
        log.damaged.iter().filter(has_served).any(|damage| {
            loads.0.get(&log.id).is_none_or(|loads| log.harms_coordinator(loads, damage, written))
        })
    }
}

#[cfg(test)]
mod tests {
    use trial_model::{
        disk::{FileKind, FileName},
        event::{Event, GroupState},
        protocol::ErrorCode,
        units::LeaderEpoch,
    };
    use trial_scenario::damage::Damage;
    use trial_trace::{
        stored::DamageDone,
        world_event::{Phase, WorldEvent},
    };

    use super::{Acks, Offset};
    use crate::{check::WorkResult, testing::*};

    /// The record @1 is missing on a broker. The consumer reads the records around it.
    #[test]
    fn a_consumer_skips_what_damage_has_taken_from_the_leader_or_its_follower() {
        for (damaged, fired) in [(1, 0), (2, 1), (3, 0)] {
            let mut bench = Bench::of("no_skipped_records").begun();
            bench.say(C1, Event::ReadReplicaChanged { partition: P, replica: Some(b(3)) });
            for nth in 0..3 {
                bench.replicated(nth, 1, nth as u32, &[2, 3]).send(P1, nth).read(C9, nth, P1, nth);
            }
            bench.hw(1, 1, 3, &[1, 2, 3]);
            let hit = Some((FileName::of_log(P, FileKind::Segment(Offset(0))), 9));
            let records = Some((Offset(1), Offset(2)));
            let done = Some(DamageDone { damage: Damage::FileMissing, records });
            bench.world(WorldEvent::DiskDamaged { node: b(damaged), hit, done });
            bench.read(C1, 0, P1, 0).read(C1, 2, P1, 2).finish();
            assert_eq!(bench.fired(), fired, "a file of broker {damaged} is damaged");
        }
    }

    /// The client knew the end 5, and is then told 2. One record is missing, which may have been a marker.
    #[test]
    fn a_missing_marker_may_end_the_stable_part_earlier() {
        for (missing, isolated, fired) in [(3, true, 0), (3, false, 1), (1, true, 1), (5, true, 1)] {
            let mut bench =
                Bench::with("end_offsets_never_decrease", |it| it.clients[1].read_committed = isolated)
                    .begun();
            for nth in 0..6 {
                bench.replicated(nth, 1, nth as u32, &[2, 3]);
            }
            bench.hw(1, 1, 6, &[1, 2, 3]).say(C1, listed(5, true));
            let hit = Some((FileName::of_log(P, FileKind::Segment(Offset(missing))), 0));
            let records = Some((Offset(missing), Offset(missing + 1)));
            let done = Some(DamageDone { damage: Damage::FileMissing, records });
            bench.world(WorldEvent::DiskDamaged { node: b(1), hit, done }).say(C1, listed(2, true));
            assert_eq!(bench.fired(), fired, "@{missing} is missing, isolated {isolated}");
        }
    }

    /// Both followers have only the record @0. The leader's batch @3 is damaged.
    #[test]
    fn a_follower_may_wait_anywhere_in_the_damaged_segment() {
        for (base, unsettled) in [(0, 0), (1, 0), (2, 1)] {
            let mut bench = Bench::of("writes_complete").begun();
            bench.replicated(0, 1, 7, &[2, 3]);
            for nth in 1..4 {
                bench.replicated(nth, 1, 7 + nth as u32, &[]);
            }
            let hit = Some((FileName::of_log(P, FileKind::Segment(Offset(base))), 9));
            let done =
                Some(DamageDone { damage: Damage::ByteFlipped, records: Some((Offset(3), Offset(4))) });
            bench.elect(1, 2, &[1]).world(WorldEvent::DiskDamaged { node: b(1), hit, done });
            bench.phase(Phase::Settle).send(P1, 0).wait(10);
            assert_eq!(bench.unsettled().len(), unsettled, "the segment begins at {base}");
        }
    }

    /// Both followers have only the record @0, and are out of the ISR.
    #[test]
    fn a_write_may_wait_only_if_the_followers_wait_at_a_damaged_batch() {
        let (writes, clients) = ("writes_complete", "clients_recover");
        for (check, acks, damaged, unsettled) in [
            (writes, Acks::All, 1, 0),
            (writes, Acks::All, 0, 1),
            (clients, Acks::All, 1, 0),
            (clients, Acks::All, 0, 1),
            (clients, Acks::Leader, 1, 1),
        ] {
            let mut bench = Bench::with(check, |it| it.clients[0].acks = acks).begun();
            bench.replicated(0, 1, 7, &[2, 3]).replicated(1, 1, 8, &[]).elect(1, 2, &[1]);
            let hit = Some((FileName::of_log(P, FileKind::Segment(Offset(0))), 9));
            let records = Some((Offset(damaged), Offset(damaged + 1)));
            let done = Some(DamageDone { damage: Damage::ByteFlipped, records });
            bench.world(WorldEvent::DiskDamaged { node: b(1), hit, done });
            bench.phase(Phase::Settle).send(P1, 0).wait(10);
            assert_eq!(
                bench.unsettled().len(),
                unsettled,
                "{check}, {acks:?}: the batch @{damaged} is damaged"
            );
        }
    }

    /// The topic may also have been created on demand, with `min.insync.replicas=1`.
    #[test]
    fn a_write_may_wait_for_a_larger_minimum_only_after_a_refusal() {
        let refused = Some(ErrorCode::NotEnoughReplicas);
        for (most, answers, unsettled) in
            [(2, &[refused][..], 0), (1, &[refused], 1), (2, &[], 1), (2, &[refused, None], 1)]
        {
            let mut bench = Bench::with("writes_complete", |it| {
                (it.topic_defaults.min_insync, it.topic_defaults.most_insync) = (1, most)
            })
            .begun();
            bench.replicated(0, 1, 7, &[2, 3]).replicated(1, 1, 8, &[]).elect(1, 2, &[1]);
            let hit = Some((FileName::of_log(P, FileKind::Segment(Offset(0))), 9));
            let done =
                Some(DamageDone { damage: Damage::ByteFlipped, records: Some((Offset(1), Offset(2))) });
            bench.world(WorldEvent::DiskDamaged { node: b(1), hit, done });
            for &error in answers {
                let (epoch, acks, isr) = (LeaderEpoch(2), Acks::All, set(&[1]));
                bench.say(
                    b(1),
                    Event::ProduceAnswered { partition: P, epoch, acks, base: None, end: None, error, isr },
                );
            }
            bench.phase(Phase::Settle).send(P1, 0).wait(10);
            assert_eq!(bench.unsettled().len(), unsettled, "{most}, {answers:?}");
        }
    }

    /// A group has committed up to the damaged batch @1. The cleaner has been there, too.
    #[test]
    fn a_group_may_wait_at_a_damaged_batch_where_the_cleaner_was() {
        for (damaged, fired) in [(1, 0), (2, 1)] {
            let mut bench = at_work(C1, WorkResult::Commit);
            bench.coordinates(1, 4).group(1, 4, GroupState::Stable, 1, &[C1]).owns(C1, 1, &[P]);
            for nth in 0..4 {
                bench.send(P1, nth).replicated(nth, 1, nth as u32, &[2, 3]);
                bench.hw(1, 1, nth + 1, &[1, 2, 3]).ack(P1, nth, nth);
            }
            bench.cleans(1, 3).accepts(1, 4, C1, 1, 1);
            let hit = Some((FileName::of_log(P, FileKind::Segment(Offset(0))), 9));
            let records = Some((Offset(1), Offset(2)));
            let done = Some(DamageDone { damage: Damage::ByteFlipped, records });
            bench.world(WorldEvent::DiskDamaged { node: b(damaged), hit, done });
            assert_eq!(bench.wait(60).fired(), fired, "a file of broker {damaged} is damaged");
        }
    }

    /// Broker 1 has loaded the log of its groups, and then loses a file of it.
    #[test]
    fn damage_takes_only_older_state_from_a_coordinator_that_loads_it() {
        let mut bench = Bench::of("generations_only_grow").begun();
        let before = bench.hosts(1, 1).replicated(0, 1, 7, &[2, 3]).wait(1).now();
        let hit = Some((FileName::of_log(P, FileKind::Segment(Offset(0))), 0));
        let done = Some(DamageDone { damage: Damage::FileMissing, records: Some((Offset(0), Offset(1))) });
        let after = bench.wait(1).world(WorldEvent::DiskDamaged { node: b(1), hit, done }).wait(1).now();
        let may_lack = |bench: &Bench| {
            let scene = bench.judge.scene();
            [before, after]
                .map(|written| scene.has_damaged_leader(scene.cluster.partition(P).unwrap(), written))
        };
        assert_eq!(may_lack(&bench), [false, false]);
        assert_eq!(may_lack(bench.elect(2, 2, &[1, 2, 3]).leads(2, 2).hosts(2, 2)), [false, false]);
        assert_eq!(may_lack(bench.elect(1, 3, &[1, 2, 3]).leads(1, 3).hosts(1, 3)), [true, false]);
    }
}
