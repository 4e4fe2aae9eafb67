//! Do the epochs that the controller assigns only increase? (`WB-EpochMono`)

use trial_model::{
    event::{Event, EventKind, PartitionState},
    units::{BrokerEpoch, Incarnation, NodeId, Offset},
};

use super::{Check, Finding, Found, Hears, Label, Name, Scene, Violation, declare};

declare! {
    safety(epochs_increase, "WB-EpochMono");
    about "The controller never reuses a leader epoch, partition epoch or broker epoch. A process that registers again keeps its broker epoch.";
    judged_by Check: EpochsIncrease;
    leads_to [];
    relies_on Cluster;
    finds RegisteredProcessAgain "{node} gets a second broker epoch for one process" as RegisteredTwice
        but "the same process was registered already";
    finds ControllerLowersLeaderEpoch "the controller goes back in {partition}: leader epoch after"
        ["before" "after" "record"];
    finds ControllerRepeatsPartitionEpoch "the controller goes back in {partition}: partition epoch after"
        ["before" "after" "record"];
    finds ControllerRepeatsLeaderEpoch
        "the controller goes back in {partition}: another leader in leader epoch" ["before" "after" "record"];
    finds ControllerRepeatsBrokerEpoch "{node} gets broker epoch after" ["before" "after" "record"];
}

struct EpochsIncrease;

impl Check for EpochsIncrease {
    fn hears(&self) -> Hears {
        Hears {
            before: &[
                EventKind::LeaderElected,
                EventKind::IsrShrunk,
                EventKind::IsrExpanded,
                EventKind::PartitionChanged,
                EventKind::BrokerRegistered,
            ],
            ..Hears::default()
        }
    }

    fn before(&mut self, scene: Scene<'_>, event: &Event, found: &mut Found) {
        match event {
            Event::LeaderElected { state, at, .. }
            | Event::IsrShrunk { state, at, .. }
            | Event::IsrExpanded { state, at, .. }
            | Event::PartitionChanged { state, at, .. } => partition(scene, event, state, *at, found),
            Event::BrokerRegistered { broker, epoch, incarnation, at, .. } => {
                registered_again(scene, *broker, (*epoch, *incarnation), *at, found);
                registered(scene, *broker, *epoch, *at, found)
            }
            _ => {}
        }
    }
}

fn is_next(scene: Scene<'_>, at: Offset) -> bool {
    scene.cluster.is_news(scene.node, at) && at > scene.cluster.truth.0
}

fn partition(scene: Scene<'_>, event: &Event, state: &PartitionState, at: Offset, found: &mut Found) {
    let known = event.partition().and_then(|id| scene.cluster.partition(id));
    let Some((known, before)) = known.and_then(|known| Some((known, known.truth.as_ref()?))) else { return };
    if !is_next(scene, at) || state == before {
        return;
    }
    let (finding, wrong) = if state.leader_epoch < before.leader_epoch {
        let wrong = format!("leader epoch {} after {}", state.leader_epoch, before.leader_epoch);
        (Finding::ControllerLowersLeaderEpoch, wrong)
    } else if state.partition_epoch <= before.partition_epoch {
        let wrong = format!("partition epoch {} after {}", state.partition_epoch, before.partition_epoch);
        (Finding::ControllerRepeatsPartitionEpoch, wrong)
    } else if state.leader != before.leader && state.leader_epoch == before.leader_epoch {
        let wrong = format!("a second leader in leader epoch {}", state.leader_epoch);
        (Finding::ControllerRepeatsLeaderEpoch, wrong)
    } else {
        return;
    };
    found.report(INFO.name, |n| {
        let told = |state: &PartitionState| {
            format!(
                "leader {} epoch {}, partition epoch {}, isr {}",
                Name(n, state.leader),
                state.leader_epoch,
                state.partition_epoch,
                state.isr
            )
        };
        Violation::new(finding, format!("the controller reuses an epoch of {}", Name(n, known.id)))
            .in_partition(known.id)
            .because(wrong)
            .line(Label::Before, told(before))
            .line(Label::After, told(state))
            .line(Label::Record, at.to_string())
    });
}

fn registered(scene: Scene<'_>, broker: NodeId, epoch: BrokerEpoch, at: Offset, found: &mut Found) {
    let before = scene.cluster.broker(broker).and_then(|broker| broker.registered);
    // Each controller on ZooKeeper reports the registrations that it finds.
    let is_wrong =
        |before: &BrokerEpoch| *before > epoch || (*before == epoch && !scene.setup.has_zookeeper());
    let Some(before) = before.filter(|before| is_next(scene, at) && is_wrong(before)) else { return };
    found.report(INFO.name, |n| {
        Violation::new(
            Finding::ControllerRepeatsBrokerEpoch,
            format!("{} gets broker epoch {epoch} after {before}", Name(n, broker)),
        )
        .by(broker)
        .line(Label::Before, before.to_string())
        .line(Label::After, epoch.to_string())
        .line(Label::Record, at.to_string())
    });
}

/// A broker repeats a registration whose answer was lost. Kafka's `ClusterControlManager.registerBroker` knows the process by its
/// incarnation id, and only amends the registration (KAFKA-16952).
fn registered_again(
    scene: Scene<'_>,
    broker: NodeId,
    (epoch, process): (BrokerEpoch, Incarnation),
    at: Offset,
    found: &mut Found,
) {
    let known = scene.cluster.broker(broker).filter(|_| !scene.setup.has_zookeeper() && is_next(scene, at));
    let Some(before) = known.and_then(|it| it.epoch_of(process)).filter(|before| *before < epoch) else {
        return;
    };
    found.report(INFO.name, |n| {
        let what = format!("{} gets a second broker epoch although it has not restarted", Name(n, broker));
        Violation::new(Finding::RegisteredProcessAgain, what)
            .by(broker)
            .line(Label::Before, before.to_string())
            .line(Label::After, epoch.to_string())
            .line(Label::Record, at.to_string())
    });
}

#[cfg(test)]
mod tests {
    use trial_model::event::Event;

    use super::INFO;
    use crate::testing::*;

    #[test]
    fn a_reused_leader_epoch_is_reported() {
        let mut bench = Bench::of(INFO.name).begun();
        bench.elect(2, 1, &[1, 2, 3]);
        assert_eq!(bench.fired(), 1);
    }

    #[test]
    fn only_a_new_process_gets_a_new_broker_epoch() {
        let mut bench = Bench::of(INFO.name).begun();
        assert_eq!(bench.registered(1, 70).registered(1, 71).fired(), 0);
        assert_eq!(bench.registered(1, 71).fired(), 1);
    }

    #[test]
    fn controllers_that_report_the_same_record_later_pass() {
        let mut bench = Bench::of(INFO.name).begun();
        let old = Box::new(bench.state(Some(1), 1, &[1, 2]));
        let at = bench.next_record();
        let shrunk = Event::IsrShrunk { partition: P, from: set(&[1, 2, 3]), state: old, at, active: true };
        bench.say(c(1), shrunk.clone()).elect(2, 2, &[1, 2]).say(c(3), shrunk.clone()).say(c(2), shrunk);
        assert_eq!(bench.fired(), 0);
    }
}
