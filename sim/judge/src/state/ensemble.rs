//! ZooKeeper's servers, and the broker that is the controller, according to their events.

use std::collections::BTreeMap;

use trial_model::{
    event::{Event, SessionState, ZooKeeperRole},
    units::{GroupId, LeaderEpoch, NodeId, NodeSet, Offset, TopicPartition},
    zookeeper::{SessionId, Zxid},
};

/// The offset that a member of a group in ZooKeeper writes for a partition.
type OffsetWrite = (GroupId, TopicPartition, Offset);

/// A server of ZooKeeper.
#[derive(Clone, Copy, Debug, Default)]
pub struct EnsembleServer {
    /// What its process does. Looking if there is none.
    pub role: ZooKeeperRole,
    /// The epoch of that role.
    pub epoch: u32,
    /// The server that it follows, or itself.
    pub leader: Option<NodeId>,
    /// `currentEpoch` and the last transaction on its disk.
    pub flushed: (u32, Zxid),
}

/// The state of ZooKeeper. Empty under KRaft.
#[derive(Clone, Debug, Default)]
pub struct Ensemble {
    /// The servers that have reported something.
    pub servers: BTreeMap<NodeId, EnsembleServer>,
    /// The servers whose disk was lost or damaged, or has lied about a flush. Zab promises nothing then.
    pub lossy: NodeSet,
    /// The newest transaction that a server has applied.
    pub committed: Zxid,
    /// The sessions that are not closed, with their clients.
    pub sessions: BTreeMap<SessionId, NodeId>,
    /// The session that each running client believes to have.
    believed: BTreeMap<NodeId, SessionId>,
    /// What each member has last sent for the znode of an offset.
    offsets: BTreeMap<(NodeId, String), OffsetWrite>,
    /// The broker that became the controller last, with its epoch, until it resigns or stops.
    pub controller: Option<(NodeId, LeaderEpoch)>,
}

impl Ensemble {
    /// The leader that `majority` servers follow, counting itself.
    pub fn leader(&self, majority: usize) -> Option<NodeId> {
        let mut leaders = self.servers.iter().filter(|(_, it)| it.role == ZooKeeperRole::Leading);
        let is_followed = |(node, leader): &(&NodeId, &EnsembleServer)| {
            let follows = |it: &&EnsembleServer| (it.leader, it.epoch) == (Some(**node), leader.epoch);
            self.servers.values().filter(follows).count() >= majority
        };
        leaders.find(is_followed).map(|(node, _)| *node)
    }

    /// Whether the present process of a client has a session that ZooKeeper has not closed.
    pub(crate) fn has_session(&self, client: NodeId) -> bool {
        self.believed.get(&client).is_some_and(|session| self.sessions.contains_key(session))
    }

    /// A member sends an offset of a partition of `topic`.
    pub(super) fn commits(&mut self, member: NodeId, topic: &str, write: OffsetWrite) {
        self.offsets
            .insert((member, format!("/consumers/{}/offsets/{topic}/{}", write.0, write.1.partition)), write);
    }

    /// Returns the member and its offset, if the event commits one.
    pub(super) fn apply(&mut self, node: NodeId, event: &Event) -> Option<(NodeId, OffsetWrite)> {
        match event {
            Event::ZooKeeperRoleChanged { role, epoch, leader } => {
                let server = self.servers.entry(node).or_default();
                (server.role, server.epoch, server.leader) = (*role, *epoch, *leader);
            }
            Event::ZooKeeperFlushed { epoch, last } => {
                self.servers.entry(node).or_default().flushed = (*epoch, *last)
            }
            Event::ZooKeeperApplied { transaction } if transaction.call.zxid > self.committed => {
                let call = &transaction.call;
                self.committed = call.zxid;
                match call.operation.as_str() {
                    "createSession" => drop(self.sessions.insert(call.session, transaction.client)),
                    "closeSession" => drop(self.sessions.remove(&call.session)),
                    "setData" if call.error.is_none() && !self.offsets.is_empty() => {
                        let write = self.offsets.get(&(transaction.client, call.path.clone()))?;
                        return Some((transaction.client, write.clone()));
                    }
                    _ => {}
                }
            }
            Event::ZooKeeperSessionChanged { session, state: SessionState::Connected, .. } => {
                self.believed.insert(node, *session);
            }
            Event::ControllerActivated { epoch, .. }
                if self.controller.is_none_or(|(_, known)| known < *epoch) =>
            {
                self.controller = Some((node, *epoch));
            }
            Event::ControllerResigned { .. } => drop(self.controller.take_if(|(known, _)| *known == node)),
            _ => {}
        }
        None
    }

    pub(super) fn stopped(&mut self, node: NodeId, lost_disk: bool) {
        self.believed.remove(&node);
        self.controller.take_if(|(known, _)| *known == node);
        if let Some(server) = self.servers.get_mut(&node) {
            (server.role, server.leader) = (ZooKeeperRole::Looking, None);
        }
        if lost_disk {
            self.damaged(node);
        }
    }

    pub(super) fn damaged(&mut self, node: NodeId) {
        if node.is_zookeeper() {
            self.lossy.insert(node);
        }
    }
}
