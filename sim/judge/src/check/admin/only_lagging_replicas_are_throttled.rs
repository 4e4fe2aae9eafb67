//! Does the throttle of a reassignment spare consumers and the ISR? (`WB-Throttle`)

use trial_model::{
    event::{Event, EventKind},
    node::Node,
    units::NodeRole,
};

use super::{Coordination, Finding, Found, Inside, Inspect, Name, Violation, declare};

declare! {
    safety(only_lagging_replicas_are_throttled, "WB-Throttle").only_under(Coordination::KRaft);
    about "The quota of replication holds back only followers that the leader does not have in its ISR (KIP-73).";
    judged_by Inspect: OnlyLaggingReplicasAreThrottled;
    leads_to [];
    relies_on Nothing;
    finds ConsumerThrottledAsReplica "{node} throttles a consumer like a replica" as ThrottledConsumer
        but "the quota is for followers";
    finds InSyncReplicaThrottled "{node} throttles a replica that is in sync" as ThrottledInSync
        but "the ISR never waits for the quota";
}

struct OnlyLaggingReplicasAreThrottled;

impl Inspect for OnlyLaggingReplicasAreThrottled {
    fn inspects(&self) -> &'static [EventKind] {
        &[EventKind::ReplicaThrottled]
    }

    fn inspect(&mut self, inside: Inside<'_>, found: &mut Found) {
        let Node::Broker(broker) = inside.state else { return };
        for event in inside.events {
            let &Event::ReplicaThrottled { partition, reader } = event else { continue };
            let isr = broker.replica(partition).and_then(|it| it.isr()).filter(|_| reader != inside.node);
            let (finding, who) = match isr {
                _ if reader.role() == NodeRole::Client => (Finding::ConsumerThrottledAsReplica, "a consumer"),
                Some(isr) if isr.committed().contains(reader) => (Finding::InSyncReplicaThrottled, "in sync"),
                _ => continue,
            };
            found.report(INFO.name, |n| {
                let (leader, reader, of) = (Name(n, inside.node), Name(n, reader), Name(n, partition));
                let what = format!("{leader} throttles the replication of {of} to {reader}, which is {who}");
                Violation::new(finding, what).in_partition(partition).by(inside.node)
            });
        }
    }
}
