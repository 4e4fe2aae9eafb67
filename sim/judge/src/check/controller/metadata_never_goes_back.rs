//! Does the metadata of every node only move forward? (`WB-MetaMono`)

use trial_model::{
    event::{Event, EventKind},
    units::{LeaderEpoch, NodeId, TopicId},
};

use super::{Check, Finding, Found, Hears, Label, Mistake, Name, Scene, Violation, declare};
use crate::state::{Lookup, PerNodePartition};

declare! {
    safety(metadata_never_goes_back, "WB-MetaMono");
    about "Between restarts, the metadata offset of a node and the leader epochs that a broker or client uses never go back.";
    judged_by Check: MetadataNeverGoesBack::default();
    leads_to [];
    finds MetadataOffsetGoesBack "{node} goes back to older metadata: offset, then offset" ["knew" "then"];
    finds LeaderEpochGoesBack "{node} goes back to older metadata: epoch, then epoch" ["knew" "then"];
}

/// What a client learned last about a partition.
#[derive(Clone, Copy)]
struct Learned {
    epoch: LeaderEpoch,
    /// How often the client had started by then.
    life: u32,
    /// How often the topic's name had got another id by then, for this client. It then forgets all leader epochs of the
    /// topic. Suppose a topic was deleted and created again: brokers with old and new metadata may answer in turn.
    replaced: u32,
}

#[derive(Default)]
struct MetadataNeverGoesBack {
    learned: PerNodePartition<Learned>,
    /// The topic id that each client knows for a topic's name, and how often it changed. The key has the first topic of
    /// that name.
    ids: Lookup<(NodeId, TopicId), (TopicId, u32)>,
}

impl Check for MetadataNeverGoesBack {
    fn hears(&self) -> Hears {
        Hears {
            before: &[
                EventKind::MetadataApplied,
                EventKind::MetadataLearned,
                EventKind::LeaderStarted,
                EventKind::FollowerStarted,
            ],
            ..Hears::default()
        }
    }

    fn before(&mut self, scene: Scene<'_>, event: &Event, found: &mut Found) {
        let process = scene.cluster.process(scene.node);
        let wrong = match *event {
            Event::MetadataApplied { end, .. } => {
                let applied = process.map(|process| process.applied);
                applied.filter(|applied| *applied > end).map(|applied| {
                    (Finding::MetadataOffsetGoesBack, format!("offset {applied}"), format!("offset {end}"))
                })
            }
            Event::MetadataLearned { partition, epoch, .. } => {
                let life = process.map_or(0, |process| process.lives);
                let name = (scene.node, scene.cluster.first_namesake(partition.topic));
                let (id, replaced) = self.ids.entry(name).or_insert((partition.topic, 0));
                if *id != partition.topic {
                    (*id, *replaced) = (partition.topic, *replaced + 1);
                }
                let now = Learned { epoch, life, replaced: *replaced };
                let known = self.learned.entry(scene.node, partition).replace(now);
                // A client forgets the epochs of a deleted topic, and may then get them from a broker with older
                // metadata.
                let gone = || scene.cluster.is_deleted(partition.topic);
                let remembers = |known: &Learned| (known.life, known.replaced) == (life, now.replaced);
                let newer = known.filter(|known| remembers(known) && known.epoch > epoch && !gone());
                newer.map(|known| {
                    let known = known.epoch;
                    (Finding::LeaderEpochGoesBack, format!("epoch {known}"), format!("epoch {epoch}"))
                })
            }
            Event::LeaderStarted { partition, epoch, .. }
            | Event::FollowerStarted { partition, epoch, .. } => {
                let replica = scene.cluster.partition(partition).and_then(|known| known.replica(scene.node));
                let newer = replica.map(|replica| replica.epoch).filter(|known| *known > epoch);
                newer.map(|known| {
                    (Finding::LeaderEpochGoesBack, format!("epoch {known}"), format!("epoch {epoch}"))
                })
            }
            _ => return,
        };
        let Some((finding, known, now)) = wrong else { return };
        let node = scene.node;
        found.report(INFO.name, |n| {
            Violation::new(finding, format!("{} goes back to older metadata", Name(n, node)))
                .in_partition(event.partition())
                .because(format!("{known}, then {now}"))
                .by(node)
                .mistaken(
                    matches!(event, Event::MetadataLearned { .. }).then_some(Mistake::AcceptedOlderEpoch),
                )
                .told(
                    event
                        .partition()
                        .map_or(String::new(), |id| format!("took {now} for the newest of {}", Name(n, id))),
                    format!("it already knew {known}"),
                )
                .line(Label::Knew, known)
                .line(Label::Then, now)
        });
    }
}

#[cfg(test)]
mod tests {
    use trial_model::{
        event::Event,
        units::{LeaderEpoch, NodeId, Offset, TopicId, TopicPartition},
    };
    use trial_trace::world_event::Stop;

    use super::INFO;
    use crate::testing::*;

    fn applied(end: u64) -> Event {
        Event::MetadataApplied {
            end: Offset(end),
            epoch: LeaderEpoch(1),
            fingerprint: 1,
            from_snapshot: false,
        }
    }

    fn learned(epoch: u32) -> Event {
        Event::MetadataLearned { partition: P, leader: Some(b(1)), epoch: LeaderEpoch(epoch) }
    }

    #[test]
    fn going_back_without_a_restart_is_reported() {
        let mut bench = Bench::of(INFO.name);
        bench.say(b(1), applied(9)).say(b(1), applied(8)).say(C1, learned(4)).say(C1, learned(3));
        assert_eq!(bench.fired(), 2);
    }

    #[test]
    fn after_a_restart_older_metadata_passes() {
        let mut bench = Bench::of(INFO.name);
        bench.say(b(1), applied(9)).stop(b(1), Stop::Crash).start(b(1)).say(b(1), applied(8));
        bench.say(C1, learned(4)).stop(C1, Stop::Crash).start(C1).say(C1, learned(3)).say(P1, learned(2));
        assert_eq!(bench.fired(), 0);
    }

    #[test]
    fn a_broker_with_old_metadata_may_still_name_a_deleted_topic() {
        let mut bench = Bench::of(INFO.name);
        let (topic, name, controller) = (P.topic, || "orders".into(), NodeId::controller(1));
        bench.say(controller, Event::TopicCreated { topic, name: name(), at: Offset(8), active: true });
        bench.say(C1, learned(4));
        bench.say(controller, Event::TopicDeleted { topic, name: name(), at: Offset(9), active: true });
        bench.say(C1, learned(3));
        assert_eq!(bench.fired(), 0);
    }
    #[test]
    fn a_client_that_hears_of_the_former_topic_forgets_the_epochs_of_the_new_one() {
        let mut bench = Bench::of(INFO.name);
        let (old, new, controller) = (P.topic, TopicId(77), NodeId::controller(1));
        let create =
            |topic, at| Event::TopicCreated { topic, name: "orders".into(), at: Offset(at), active: true };
        let learned = |topic, epoch| Event::MetadataLearned {
            partition: TopicPartition::new(topic, 0),
            leader: None,
            epoch: LeaderEpoch(epoch),
        };
        bench.say(controller, create(old, 8));
        bench.say(
            controller,
            Event::TopicDeleted { topic: old, name: "orders".into(), at: Offset(9), active: true },
        );
        bench.say(controller, create(new, 10));
        bench.say(C1, learned(new, 2)).say(C1, learned(old, 7)).say(C1, learned(new, 1));
        assert_eq!(bench.fired(), 0);
        bench.say(C1, learned(new, 0));
        assert_eq!(bench.fired(), 1, "no other topic came between");
    }
}
