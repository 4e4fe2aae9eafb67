//! Does the controller give leaderships back to the preferred replicas? (`WB-Balance`)

use std::time::Duration;

use trial_model::{
    controller::{ActiveController, image::PartitionImage},
    units::{LeaderEpoch, NodeId, NodeRole, PartitionEpoch, TopicPartition},
};
use trial_trace::world_event::WorldEvent;

use super::{Callers, Finding, Found, Inside, Inspect, Label, Name, Outside, Rest, Violation, declare};
use crate::{outside::MARGIN, overdue::Overdue};

declare! {
    safety(preferred_leaders_return, "WB-Balance").early();
    about "With auto.leader.rebalance.enable, a preferred replica that is in sync leads again within leader.imbalance.check.interval.seconds. On ZooKeeper its broker must lack more than leader.imbalance.per.broker.percentage of its leaderships.";
    judged_by Inspect: PreferredLeadersReturn::default();
    leads_to [];
    finds PreferredLeaderNotElected "{node} does not elect the preferred leader of {partition}";
}

/// A new controller on ZooKeeper looks first after this time.
const FIRST_ON_ZOOKEEPER: Duration = Duration::from_secs(5);

/// A partition in one state, its preferred replica, and the epoch of the controller.
type Election = (TopicPartition, PartitionEpoch, NodeId, LeaderEpoch);

#[derive(Default)]
struct PreferredLeadersReturn(Overdue<Election>);

impl Inspect for PreferredLeadersReturn {
    fn world(&mut self, event: &WorldEvent) {
        self.0.world(event);
    }

    fn at_rest(&mut self, inside: Inside<'_>, _: Rest<'_>, found: &mut Found) {
        let node = inside.node;
        let active = inside.state.active_controller();
        let due = match active.filter(|it| it.config.auto_leader_rebalance_enable) {
            // The election may be on its way.
            Some(active) if !active.is_idle => return,
            Some(active) => due(active, node.role() == NodeRole::Broker),
            None => Vec::new(),
        };
        let Some(((id, _, preferred, _), waited)) = self.0.look(node, inside.now.monotonic, due) else {
            return;
        };
        tell(node, id, preferred, waited, found);
    }

    fn observes(&self) -> bool {
        true
    }

    fn observe(&mut self, outside: &Outside<'_>, _: Callers<'_>, found: &mut Found) {
        let Some(now) = outside.rest else { return };
        let due = match outside.active.filter(|it| it.config.auto_leader_rebalance_enable) {
            Some(active) if !active.is_idle => return,
            Some(active) => due(active, false),
            None => Vec::new(),
        };
        let due = due.into_iter().map(|(election, interval)| (election, interval.saturating_add(MARGIN)));
        if let Some(((id, _, preferred, _), waited)) = self.0.look(outside.node, now, due) {
            tell(outside.node, id, preferred, waited, found);
        }
    }
}

fn due(active: ActiveController<'_>, is_on_zookeeper: bool) -> Vec<(Election, Duration)> {
    let ActiveController { image, config, epoch, .. } = active;
    let partitions = || {
        image.topics().flat_map(|(topic, it)| {
            (0..).zip(&it.partitions).map(move |(nth, state)| (TopicPartition::new(topic, nth), state))
        })
    };
    let is_elsewhere = |state: &PartitionImage| state.leader != state.preferred();
    let lacks_many = |broker: NodeId| {
        let own = || partitions().filter(move |(_, state)| state.preferred() == Some(broker));
        let permitted = own().count() * config.leader_imbalance_per_broker_percentage as usize;
        own().filter(|(_, state)| is_elsewhere(state)).count() * 100 > permitted
    };
    let brokers = image.brokers().filter(|(id, it)| it.is_active() && (!is_on_zookeeper || lacks_many(*id)));
    let brokers: Vec<NodeId> = brokers.map(|(id, _)| id).collect();
    let interval = Duration::from_secs(config.leader_imbalance_check_interval_seconds);
    // The ISR of a partition without a leader may name a replica whose directory has failed.
    let waiting = partitions()
        .filter(|(_, state)| is_elsewhere(state) && state.leader.is_some() && state.moving.is_none());
    let due = waiting.filter_map(|(id, state)| {
        let preferred = state.preferred().filter(|it| state.isr.contains(*it) && brokers.contains(it))?;
        // A restarted broker joins the ISR before its registration says that a failed directory is back.
        if image.is_offline(preferred, id) {
            return None;
        }
        let patience = if is_on_zookeeper { interval.max(FIRST_ON_ZOOKEEPER) } else { interval };
        Some(((id, state.partition_epoch, preferred, epoch), patience))
    });
    due.filter(|_| !interval.is_zero()).collect()
}

fn tell(node: NodeId, id: TopicPartition, preferred: NodeId, waited: Duration, found: &mut Found) {
    found.report(INFO.name, |n| {
        let what = format!("does not let {} lead {} again", Name(n, preferred), Name(n, id));
        let but = "it is the preferred replica, and in sync".into();
        Violation::of(Finding::PreferredLeaderNotElected, n, node, what, but)
            .in_partition(id)
            .line(Label::Waited, format!("at least {} ms", waited.as_millis()))
    });
}
