//! A topic is created again while an idempotent producer writes to it.

use trial_model::{
    event::{Event, EventKind},
    time::Instant,
    units::{NodeId, TopicId},
};

use super::{Excuse, ExcuseState, Hooks, OnKafka};
use crate::{history::SentRecord, scene::Scene, setup::JudgeSetup, state::Lookup};

pub(super) const EXCUSE: Excuse = Excuse {
    name: "renumbered_batches",
    is_bug: false,
    lasts: false,
    happens: "a topic is deleted and created again while an idempotent producer writes to it",
    then: "until all brokers have heard of it, the producer can write records to the new topic twice",
    ticket: "",
    on_kafka: OnKafka::NotConfirmed("its scenario depends on chance, and did not come about there"),
};

/// When each producer last raised its epoch.
#[derive(Default)]
pub(super) struct RaisedEpochs(Lookup<NodeId, Instant>);

impl ExcuseState for RaisedEpochs {
    fn hears(_: &JudgeSetup) -> Hooks {
        Hooks { after: &[EventKind::ProducerEpochRaised], ..Hooks::default() }
    }

    fn after(&mut self, scene: Scene<'_>, event: &Event) {
        if let Event::ProducerEpochRaised { epoch, .. } = event
            && epoch.0 > 0
        {
            self.0.insert(scene.node, scene.at);
        }
    }
}

impl Scene<'_> {
    /// Whether a producer may have given new numbers to a record that its topic already has.
    ///
    /// Suppose a topic is deleted and created again, and a broker has not heard of it. The producer sends some batches
    /// to the new topic and some to the old one, where their numbers do not fit. It then raises its epoch, gives all
    /// batches new numbers, and sends them again, also those that the new topic already has.
    pub(super) fn was_renumbered(&self, topic: TopicId, sent: &SentRecord) -> bool {
        let raised = self.state::<RaisedEpochs>().0.get(&sent.node).is_some_and(|at| *at >= sent.at);
        self.grants(&EXCUSE, self.cluster.has_namesake(topic) && raised)
    }
}

#[cfg(test)]
mod tests {
    use trial_model::{
        event::Event,
        units::{ProducerEpoch, ProducerId, TopicId},
    };

    use crate::testing::*;

    /// The producer has sent the record to the new topic, and something else to a broker that still has the old one.
    #[test]
    fn a_producer_may_repeat_itself_while_its_topic_is_created_anew() {
        for (renewed, raised, fired) in [(true, true, 0), (true, false, 1), (false, true, 1)] {
            let mut bench = Bench::of("no_duplicates").begun();
            bench.named("orders");
            if renewed {
                let (topic, name, at) = (TopicId(77), "orders".into(), bench.next_record());
                bench.say(c(1), Event::TopicCreated { topic, name, at, active: true });
            }
            bench.send(P1, 0);
            if raised {
                bench.say(P1, Event::ProducerEpochRaised { id: ProducerId(7), epoch: ProducerEpoch(1) });
            }
            bench.read(C1, 0, P1, 0).read(C1, 1, P1, 0);
            assert_eq!(bench.fired(), fired, "{renewed} {raised}");
        }
    }
}
