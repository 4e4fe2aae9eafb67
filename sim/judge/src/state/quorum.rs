//! The controllers' quorum and the metadata log.

use trial_model::{
    event::{Event, QuorumRole, ReplicaRole},
    time::Instant,
    units::{DirectoryId, LeaderEpoch, NodeId, NodeRole, NodeSet, Offset, TopicPartition},
};

use super::{HighWatermarkAdvance, Leadership, Partition, Process, partition::ProcessEnd};
use crate::setup::TopicRules;

/// One controller.
#[derive(Clone, Debug)]
pub struct Voter {
    /// Its node id.
    pub node: NodeId,
    /// Its process.
    pub process: Process,
    /// Its role, in its current process.
    pub role: QuorumRole,
    /// The quorum epoch of its role.
    pub epoch: LeaderEpoch,
    /// The quorum leader that it knows.
    pub leader: Option<NodeId>,
    /// The high watermark that its current process has reported.
    pub high_watermark: Offset,
    /// The quorum epoch in which it is the active controller, if it is.
    pub active: Option<LeaderEpoch>,
    /// If the voters can change (KIP-853): those in its log, each with its disk.
    pub known: Option<Vec<(NodeId, DirectoryId)>>,
    /// The id of its own disk in that case.
    pub disk: DirectoryId,
}

/// The controllers and the metadata log.
#[derive(Clone, Debug)]
pub struct Quorum {
    /// All controllers, by id.
    pub voters: Vec<Voter>,
    /// `__cluster_metadata`, with the copies of controllers and brokers.
    pub log: Partition,
    /// The end of the newest snapshot of each node.
    pub snapshots: Vec<(NodeId, Offset)>,
    /// The newest elections of quorum leaders: epoch, leader, votes, and the end of the leader's log.
    pub elections: Vec<(LeaderEpoch, NodeId, NodeSet, Offset)>,
    /// If the voters can change: those with which the newest record was committed.
    committers: Option<Vec<(NodeId, DirectoryId)>>,
    /// How much the only voter had flushed when it last stopped, if it had committed more.
    flushed: Option<Offset>,
}

impl Quorum {
    pub(super) fn new(controllers: &[NodeId]) -> Quorum {
        let mut voters: Vec<Voter> = controllers
            .iter()
            .map(|node| Voter {
                node: *node,
                process: Process::default(),
                role: QuorumRole::Unattached,
                epoch: LeaderEpoch(0),
                leader: None,
                high_watermark: Offset::ZERO,
                active: None,
                known: None,
                disk: DirectoryId::default(),
            })
            .collect();
        voters.sort_by_key(|voter| voter.node);
        let log = Partition::new(TopicPartition::METADATA, TopicRules::default());
        Quorum { voters, log, snapshots: Vec::new(), elections: Vec::new(), committers: None, flushed: None }
    }

    /// One controller.
    pub fn voter(&self, node: NodeId) -> Option<&Voter> {
        self.voters.iter().find(|voter| voter.node == node)
    }

    pub(super) fn voter_mut(&mut self, node: NodeId) -> Option<&mut Voter> {
        self.voters.iter_mut().find(|voter| voter.node == node)
    }

    /// The voters with which the newest record was committed. The other controllers are observers.
    pub fn members(&self) -> NodeSet {
        self.nodes_of(self.committers.as_deref())
    }

    /// The voters in the log of a controller.
    pub(crate) fn members_for(&self, controller: NodeId) -> NodeSet {
        self.nodes_of(self.voter(controller).and_then(|it| it.known.as_deref()))
    }

    fn nodes_of(&self, set: Option<&[(NodeId, DirectoryId)]>) -> NodeSet {
        set.map_or_else(
            || self.voters.iter().map(|it| it.node).collect(),
            |set| set.iter().map(|it| it.0).collect(),
        )
    }

    /// The number of voters in a majority.
    pub fn majority(&self) -> usize {
        self.committers.as_ref().map_or(self.voters.len(), Vec::len) / 2 + 1
    }

    /// Whether a majority of a set of voters has a property. A controller on another disk is no member.
    fn has_majority(&self, set: Option<&[(NodeId, DirectoryId)]>, has: impl Fn(&Voter) -> bool) -> bool {
        let members = self.voters.iter().filter(|it| set.is_none_or(|set| set.contains(&(it.node, it.disk))));
        members.filter(|it| has(it)).count() > set.map_or(self.voters.len(), <[_]>::len) / 2
    }

    /// Whether enough voters run to elect a leader.
    pub(crate) fn can_elect(&self) -> bool {
        self.has_majority(self.committers.as_deref(), |it| it.process.is_running())
    }

    /// A leader that a majority follows, counting the leader itself.
    pub fn leader(&self) -> Option<&Voter> {
        self.voters.iter().find(|voter| self.leads(voter) && self.is_followed(voter))
    }

    /// Whether a voter believes that it leads. Its process exists, but may be paused.
    pub fn leads(&self, voter: &Voter) -> bool {
        voter.process.alive && voter.role == QuorumRole::Leader
    }

    /// Whether a majority of the voters in its log supports a leader: the leader itself, and followers in its epoch that run
    /// and are not paused.
    pub(crate) fn is_followed(&self, leader: &Voter) -> bool {
        self.has_majority(leader.known.as_deref(), |voter| {
            let follows = (voter.role, voter.epoch, voter.leader)
                == (QuorumRole::Follower, leader.epoch, Some(leader.node));
            voter.node == leader.node || (voter.process.is_running() && follows)
        })
    }

    /// The end of the newest snapshot that `node` has reported.
    pub fn snapshot(&self, node: NodeId) -> Option<Offset> {
        self.snapshots.iter().find(|(owner, _)| *owner == node).map(|(_, end)| *end)
    }

    pub(super) fn apply(&mut self, now: Instant, node: NodeId, event: &Event) {
        match event {
            Event::QuorumRoleChanged { role, epoch, leader } => {
                if let Some(voter) = self.voter_mut(node) {
                    (voter.role, voter.epoch, voter.leader) = (*role, *epoch, *leader);
                    if *role != QuorumRole::Leader {
                        voter.active = None;
                    }
                }
                let replica = self.log.replica_mut(node);
                replica.epoch = *epoch;
                replica.role = Some(if *role == QuorumRole::Leader {
                    ReplicaRole::Leader
                } else {
                    ReplicaRole::Follower
                });
            }
            Event::QuorumLeaderElected { epoch, votes, log_end } => {
                self.flushed = None;
                self.elections.push((*epoch, node, votes.clone(), *log_end));
                if self.elections.len() > 256 {
                    self.elections.remove(0);
                }
                self.log.leader_started(
                    Leadership { at: now, node, epoch: *epoch, log_end: *log_end },
                    Offset::ZERO,
                );
            }
            Event::QuorumHighWatermarkAdvanced { epoch, from, to, leader, .. } => {
                self.log.replica_mut(node).high_watermark = Some(*to);
                if let Some(voter) = self.voter_mut(node) {
                    voter.high_watermark = *to;
                }
                if *leader && node.role() == NodeRole::Controller {
                    if *to > self.log.high_watermark {
                        self.committers = self.voter(node).and_then(|it| it.known.clone());
                    }
                    let counted = NodeSet::new();
                    self.log.advance_high_watermark(HighWatermarkAdvance {
                        at: now,
                        node,
                        epoch: *epoch,
                        from: *from,
                        to: *to,
                        counted,
                    });
                } else {
                    self.log.grown.clear();
                }
            }
            Event::VotersChanged { voters, own, .. } => {
                if self.committers.is_none() && !voters.is_empty() {
                    self.committers = Some(voters.clone());
                }
                if let Some(voter) = self.voter_mut(node) {
                    (voter.known, voter.disk) = (Some(voters.clone()), *own);
                }
            }
            Event::ControllerActivated { epoch, .. } => {
                if let Some(voter) = self.voter_mut(node) {
                    voter.active = Some(*epoch);
                }
            }
            Event::ControllerResigned { .. } => {
                if let Some(voter) = self.voter_mut(node) {
                    voter.active = None;
                }
            }
            Event::SnapshotWritten { end, .. } | Event::SnapshotLoaded { end, .. } => {
                self.has_snapshot(node, *end)
            }
            _ => {}
        }
    }

    /// The node has a snapshot that ends at `end`.
    pub(super) fn has_snapshot(&mut self, node: NodeId, end: Offset) {
        match self.snapshots.iter_mut().find(|(owner, _)| *owner == node) {
            Some((_, newest)) => *newest = (*newest).max(end),
            None => self.snapshots.push((node, end)),
        }
    }

    pub(super) fn stopped(&mut self, node: NodeId, end: ProcessEnd) {
        self.log.stopped(node, end);
        if end.lost_disk {
            self.snapshots.retain(|(owner, _)| *owner != node);
        }
        if self.majority() == 1 && self.members().contains(node) {
            // A disk that lies about its flushes is another cause.
            let own = self.log.replica(node).filter(|it| !end.lost_disk && !it.deceived);
            self.flushed = own.map(|it| it.flushed).filter(|it| *it < self.log.high_watermark);
        }
    }

    /// Whether a new leader whose log has this end lacks what the only voter has committed before the flush, and nothing else.
    pub(crate) fn lacks_early_commits(&self, end: Offset) -> bool {
        let unflushed = self.flushed.map(|it| it..self.log.high_watermark);
        self.majority() == 1 && unflushed.is_some_and(|it| it.contains(&end))
    }

    /// The process of a voter has done its last step.
    pub(super) fn forget_role(&mut self, node: NodeId) {
        if let Some(voter) = self.voter_mut(node) {
            (voter.role, voter.leader, voter.active) = (QuorumRole::Unattached, None, None);
            (voter.high_watermark, voter.epoch) = (Offset::ZERO, LeaderEpoch(0));
        }
    }
}
