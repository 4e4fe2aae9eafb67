//! Is the controller's state of every partition valid? (`WB-Controller`)

use trial_model::{
    event::{Event, EventKind, PartitionState},
    time::Instant,
    units::{NodeId, NodeSet, TopicPartition},
};

use super::{Check, Cited, Finding, Found, Hears, Label, Mistake, Name, Scene, Violation, declare};
use crate::state::Partition;

declare! {
    safety(controller_state_is_valid, "WB-Controller");
    about "ISR and ELR are disjoint subsets of the replicas, the leader is unfenced and in the ISR, fenced brokers are not in the ISR, and elections are clean unless the topic allows others.";
    judged_by Check: ControllerStateIsValid::default();
    leads_to [];
    relies_on Cluster;
    finds ForbiddenUncleanElection "an unclean election for {partition}, which does not allow it" ["elected"]
        as ElectedOutsideIsr but "the topic does not allow unclean elections";
    finds StrangerInSync
        "the controller's state of {partition} makes no sense: somebody is in sync who is no replica"
        ["leader" "in sync" "wrong"];
    finds InIsrAndElr
        "the controller's state of {partition} makes no sense: {node} is in the ISR and in the ELR"
        ["leader" "in sync" "wrong"];
    finds NeedlessElr
        "the controller's state of {partition} makes no sense: the ELR is kept although enough are in sync"
        ["leader" "in sync" "wrong"];
    finds EmptyIsr "the controller's state of {partition} makes no sense: nobody is in sync"
        ["leader" "in sync" "wrong"];
    finds LeaderNotInSync
        "the controller's state of {partition} makes no sense: {node} leads and is not in sync"
        ["leader" "in sync" "wrong"];
    finds LeaderFenced "the controller's state of {partition} makes no sense: {node} leads and is fenced"
        ["leader" "in sync" "wrong"];
    finds FencedInSync "the controller's state of {partition} makes no sense: {node} is in sync and is fenced"
        ["leader" "in sync" "wrong"];
    finds LeavingInSync
        "the controller's state of {partition} makes no sense: {node} is in sync and is leaving"
        ["leader" "in sync" "wrong"];
    finds LastInSyncFenced
        "the controller's state of {partition} makes no sense: the only one in sync is fenced, and ELR is on"
        ["leader" "in sync" "wrong"] as KeptFencedInIsr
        but "with ELR the ISR may become empty; the broker may come back without its last records";
}

/// The partitions and brokers that changed in this instant. One decision of the controller writes several metadata
/// records, so the state is checked only at the end of the instant.
#[derive(Default)]
struct ControllerStateIsValid {
    partitions: Vec<TopicPartition>,
    brokers: Vec<NodeId>,
    /// When an ISR last grew.
    expanded: Option<Instant>,
}

impl Check for ControllerStateIsValid {
    fn hears(&self) -> Hears {
        Hears {
            after: &[
                EventKind::LeaderElected,
                EventKind::IsrShrunk,
                EventKind::IsrExpanded,
                EventKind::PartitionChanged,
                EventKind::BrokerFenced,
                EventKind::BrokerLeaving,
            ],
            truths: true,
            ..Hears::default()
        }
    }

    fn after(&mut self, scene: Scene<'_>, event: &Event, found: &mut Found) {
        match event {
            Event::BrokerFenced { broker, at, .. } | Event::BrokerLeaving { broker, at, .. } => {
                if *at == scene.cluster.truth.0 {
                    self.brokers.push(*broker);
                }
                return;
            }
            Event::LeaderElected { partition, state, unclean: true, at, .. }
                if *at == scene.cluster.truth.0 =>
            {
                let forbidden = |partition: &Partition| {
                    // KIP-966: once ISR and ELR are empty, the last known leader may be elected uncleanly.
                    let last = (scene.setup.elr || scene.setup.elr_changes)
                        .then(|| last_leader(partition))
                        .flatten();
                    !partition.rules.may_be_unclean() && (last.is_none() || last != state.leader)
                };
                if scene.cluster.partition(*partition).is_some_and(forbidden) {
                    found.report(INFO.name, |n| {
                        Violation::new(
                            Finding::ForbiddenUncleanElection,
                            format!(
                                "unclean leader election in {}, which does not allow it",
                                Name(n, *partition)
                            ),
                        )
                        .in_partition(*partition)
                        .against(Cited::state_of(*partition))
                        .line(Label::Elected, Name(n, state.leader).to_string())
                    });
                }
            }
            Event::IsrExpanded { .. } => self.expanded = Some(scene.at),
            _ => {}
        }
        self.partitions.extend(event.partition());
    }

    fn truth(&mut self, scene: Scene<'_>, found: &mut Found) {
        if !self.brokers.is_empty() {
            let brokers = std::mem::take(&mut self.brokers);
            let touched = scene.cluster.partitions.iter().filter(|partition| {
                let state = partition.truth.as_ref();
                state.is_some_and(|state| {
                    brokers.iter().any(|broker| state.isr.contains(*broker) || state.leader == Some(*broker))
                })
            });
            self.partitions.extend(touched.map(|partition| partition.id));
        }
        self.partitions.sort_unstable();
        self.partitions.dedup();
        for id in std::mem::take(&mut self.partitions) {
            let Some(partition) = scene.cluster.partition(id).filter(|partition| !partition.deleted) else {
                continue;
            };
            let Some(state) = &partition.truth else { continue };
            if let Some((finding, node, wrong)) = wrong(scene, partition, state) {
                found.report(INFO.name, |n| {
                    let is_added = self.expanded == Some(scene.at)
                        && matches!(finding, Finding::FencedInSync | Finding::LeavingInSync);
                    let is_kept =
                        scene.setup.elr && matches!(finding, Finding::FencedInSync | Finding::LeaderFenced);
                    let mistake = is_added
                        .then_some(Mistake::AddedFencedBroker)
                        .or(is_kept.then_some(Mistake::KeptFencedInIsr));
                    let replicas: NodeSet = state.replicas.iter().copied().collect();
                    Violation::new(finding, format!("the controller's state of {} is invalid", Name(n, id)))
                        .because(&*wrong)
                        .in_partition(id)
                        .by(node)
                        .mistaken(mistake)
                        .line(
                            Label::Leader,
                            format!("{} in epoch {}", Name(n, state.leader), state.leader_epoch),
                        )
                        .line(Label::InSync, format!("{} elr {} of {replicas}", state.isr, state.elr))
                        .line(Label::Wrong, wrong)
                });
            }
        }
    }
}

/// The last known leader before the newest election.
fn last_leader(partition: &Partition) -> Option<NodeId> {
    partition.elected.iter().rev().skip(1).find_map(|elected| elected.leader)
}

/// The first rule that a partition's state violates: the finding, the broker if only one violates the rule, and the
/// reason in words.
fn wrong(
    scene: Scene<'_>,
    partition: &Partition,
    state: &PartitionState,
) -> Option<(Finding, Option<NodeId>, String)> {
    let replicas: NodeSet = state.replicas.iter().copied().collect();
    let elr = scene.setup.elr;
    let broker = |node| scene.cluster.broker(node).filter(|broker| broker.registered.is_some());
    // Kafka keeps a broker in the ELR whose replica a move has removed.
    let was_replica = |node| replicas.contains(node) || partition.removed.were_replicas.contains(node);
    if !state.isr.is_subset(&replicas) || !state.elr.iter().all(was_replica) {
        return Some((
            Finding::StrangerInSync,
            None,
            "the ISR or the ELR has a broker that is no replica".into(),
        ));
    }
    if let Some(both) = state.isr.iter().find(|member| state.elr.contains(*member)) {
        return Some((Finding::InIsrAndElr, Some(both), format!("{both} is in the ISR and in the ELR")));
    }
    if elr && state.isr.len() >= partition.most_insync() && !state.elr.is_subset(&partition.removed.eligible)
    {
        return Some((
            Finding::NeedlessElr,
            None,
            "the ELR is not empty although min.insync.replicas are in the ISR".into(),
        ));
    }
    if !elr && !scene.setup.elr_changes && state.isr.is_empty() {
        return Some((Finding::EmptyIsr, None, "the ISR is empty".into()));
    }
    if let Some(leader) = state.leader {
        if !state.isr.contains(leader) {
            return Some((
                Finding::LeaderNotInSync,
                Some(leader),
                format!("{leader} is the leader but not in the ISR"),
            ));
        }
        if broker(leader).is_some_and(|broker| broker.fenced) {
            return Some((Finding::LeaderFenced, Some(leader), format!("{leader} is the leader but fenced")));
        }
    }
    let fenced = |member: &NodeId| broker(*member).is_some_and(|broker| broker.fenced);
    let leaving = |member: &NodeId| broker(*member).is_some_and(|broker| broker.leaving);
    // Without ELR, the last member stays in the ISR even when it is fenced.
    if state.isr.len() > 1 {
        if let Some(member) = state.isr.iter().find(|member| fenced(member) || leaving(member)) {
            let (finding, what) = if fenced(&member) {
                (Finding::FencedInSync, "fenced")
            } else {
                (Finding::LeavingInSync, "shutting down")
            };
            return Some((finding, Some(member), format!("{member} is in the ISR but {what}")));
        }
    } else if elr && state.isr.iter().any(|member| fenced(&member)) {
        return Some((
            Finding::LastInSyncFenced,
            None,
            "the only ISR member is fenced, although ELR is on".into(),
        ));
    }
    None
}

#[cfg(test)]
mod tests {
    use trial_model::event::Event;

    use super::INFO;
    use crate::testing::*;

    #[test]
    fn a_fenced_broker_in_the_isr_is_reported() {
        let mut bench = Bench::of(INFO.name).begun();
        bench.fence(3);
        assert_eq!(bench.fired(), 1);
    }

    #[test]
    fn records_of_one_decision_are_checked_together() {
        let mut bench = Bench::of(INFO.name).begun();
        let state = Box::new(bench.state(Some(1), 1, &[1, 2]));
        let (fenced_at, at) = (bench.next_record(), bench.next_record());
        let epoch = trial_model::units::BrokerEpoch(30);
        let now = trial_model::time::Instant(bench.now().0 + 1_000);
        let both = [
            Event::BrokerFenced { broker: b(3), epoch, at: fenced_at, active: true },
            Event::IsrShrunk { partition: P, from: set(&[1, 2, 3]), state, at, active: true },
        ];
        bench.judge.step(now, c(1), &both);
        bench.judge.end_of_instant(now);
        assert_eq!(bench.fired(), 0);
    }

    #[test]
    fn a_forbidden_unclean_election_is_reported() {
        let mut bench = Bench::of(INFO.name).begun();
        bench.elected(3, 2, &[3], true);
        assert_eq!(bench.fired(), 1);
        let mut bench = Bench::with(INFO.name, |setup| setup.topic_defaults.unclean = true).begun();
        bench.elected(3, 2, &[3], true);
        assert_eq!(bench.fired(), 0);
        // An operator may request an unclean election whatever the topic's configuration is (KIP-460).
        let mut bench =
            Bench::with(INFO.name, |setup| setup.topic_defaults.unclean_on_request = true).begun();
        bench.elected(3, 2, &[3], true);
        assert_eq!(bench.fired(), 0);
    }

    #[test]
    fn with_elr_the_last_known_leader_may_be_elected_uncleanly() {
        let mut bench = Bench::with(INFO.name, |setup| setup.elr = true).begun();
        bench.elected(1, 2, &[1], true);
        assert_eq!(bench.fired(), 0);
        bench.elected(3, 3, &[3], true);
        assert_eq!(bench.fired(), 1);
    }
}
