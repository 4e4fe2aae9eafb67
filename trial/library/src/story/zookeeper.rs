//! The sentences that differ in a cluster on ZooKeeper.

use trial_model::{
    event::{Event, MembershipEnd, SessionState, ZooKeeperRole},
    protocol::ErrorCode,
    time::Instant,
    units::{NodeId, NodeRole, NodeSet},
};
use trial_sim::{judge::state::Cluster, trace::names::RunNames};

use super::moment::Moment;
use crate::report::words::seconds;

/// What the story knows of ZooKeeper.
#[derive(Default)]
pub(super) struct ZooKeeper {
    /// The clients that have had a session.
    clients: NodeSet,
    /// The brokers that the controller counts as live.
    live: NodeSet,
}

impl ZooKeeper {
    /// `None` if the event is told as under KRaft. Otherwise its moment, if it is worth one.
    pub(super) fn event(
        &mut self,
        at: Instant,
        node: NodeId,
        event: &Event,
        names: &RunNames,
        before: &Cluster,
    ) -> Option<Option<Moment>> {
        let me = || names.node_name(node);
        let is_broker = node.role() == NodeRole::Broker;
        let has_served =
            || before.ensemble.servers.get(&node).is_some_and(|it| it.role != ZooKeeperRole::Looking);
        let (weight, text) = match event {
            Event::ZooKeeperRoleChanged { role: ZooKeeperRole::Looking, .. } if has_served() => {
                (64, format!("{} has lost ZooKeeper's leader or majority, and serves no clients.", me()))
            }
            Event::ZooKeeperRoleChanged { role: ZooKeeperRole::Looking, .. } => return Some(None),
            Event::ZooKeeperRoleChanged { role, .. } => {
                let text =
                    format!("{} leads ZooKeeper now. Every session has its whole timeout again.", me());
                return Some((*role == ZooKeeperRole::Leading).then(|| Moment::sentence(at, 80, text)));
            }
            Event::ZooKeeperSessionExpired { client, timeout, .. } => {
                let (client, silent) = (names.node_name(*client), seconds(timeout.as_nanos() as u64, 1));
                (
                    92,
                    format!(
                        "{client} has been silent for {silent} s: {} ends its session, and deletes its ephemeral znodes.",
                        me()
                    ),
                )
            }
            Event::ZooKeeperSessionChanged { state: SessionState::Expired, .. } => {
                (79, format!("{} reaches ZooKeeper again, and learns that its session has expired.", me()))
            }
            Event::ZooKeeperSessionChanged { .. } => {
                self.clients.insert(node);
                return Some(None);
            }
            Event::ControllerActivated { .. } if is_broker => {
                (80, format!("{} creates /controller: it is the controller now.", me()))
            }
            Event::ControllerResigned { .. } if is_broker => {
                (70, format!("{} is no longer the controller.", me()))
            }
            Event::BrokerFenced { broker, .. } if is_broker => {
                self.live.remove(*broker);
                (
                    75,
                    format!(
                        "The controller, {}, has seen that {} is gone from /brokers/ids.",
                        me(),
                        names.node_name(*broker)
                    ),
                )
            }
            // The metadata do not say whether a move begins or ends.
            Event::ReplicasMoved { partition, moved, .. } if is_broker => {
                let all: Vec<String> = moved.replicas.iter().map(|it| names.node_name(*it)).collect();
                (
                    88,
                    format!(
                        "The controller assigns {} to {}.",
                        names.partition_name(*partition),
                        all.join(", ")
                    ),
                )
            }
            // Each new controller reports all brokers.
            Event::BrokerUnfenced { broker, .. } if is_broker => {
                let text = format!(
                    "{} is in /brokers/ids again. The controller tells it its partitions.",
                    names.node_name(*broker)
                );
                return Some(self.live.insert(*broker).then(|| Moment::sentence(at, 50, text)));
            }
            Event::ControlRequestHandled {
                controller, error: Some(ErrorCode::StaleControllerEpoch), ..
            } => (
                77,
                format!(
                    "{} rejects a request of {}: it knows a newer controller.",
                    me(),
                    names.node_name(*controller)
                ),
            ),
            Event::MembershipLost { group, why: MembershipEnd::Refused, .. }
                if self.clients.contains(node) =>
            {
                (
                    85,
                    format!(
                        "{} cannot claim its share of group {group}: other members still own it (rebalance.max.retries).",
                        me()
                    ),
                )
            }
            _ => return None,
        };
        Some(Some(Moment::sentence(at, weight, text)))
    }
}
