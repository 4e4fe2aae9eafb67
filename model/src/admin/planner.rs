//! Which replicas go to which brokers. A plan moves as few as it can, and no partition loses a rack unless it must.
//!
//! A new replica takes the place of the old one in the list, so preferred leaders move with their replicas.

use alloc::vec::Vec;
use core::fmt;

use super::procedures::Setback;
use crate::{
    protocol::{ErrorCode, NamedPartition, metadata::MetadataResponse, procedure::MoveGoal},
    units::NodeId,
};

/// The replicas of one partition, before and after.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct PlannedMove {
    pub(super) partition: NamedPartition,
    pub(super) from: Vec<NodeId>,
    pub(super) to: Vec<NodeId>,
}

/// `orders-0 to 2 3 4`
impl fmt::Display for PlannedMove {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} to", self.partition)?;
        self.to.iter().try_for_each(|broker| write!(f, " {}", broker.nth()))
    }
}

/// A cluster as a plan has changed it so far.
struct Planner<'a> {
    cluster: &'a MetadataResponse,
    partitions: Vec<PlannedMove>,
}

/// The partitions that must move. Only brokers that run get replicas. So while there are too few of them the plan fails with
/// `InvalidReplicationFactor`, and may be tried again.
pub(super) fn plan(goal: &MoveGoal, cluster: &MetadataResponse) -> Result<Vec<PlannedMove>, Setback> {
    let partitions =
        cluster.topics.iter().filter_map(|topic| Some((topic.name.as_ref()?, &topic.partitions)));
    let partitions = partitions.flat_map(|(topic, partitions)| {
        partitions.iter().map(|it| PlannedMove {
            partition: NamedPartition { topic: topic.clone(), partition: it.partition },
            from: it.replicas.clone(),
            to: it.replicas.clone(),
        })
    });
    let mut planner = Planner { cluster, partitions: partitions.collect() };
    match goal {
        MoveGoal::Replicas(partition, replicas) => {
            let known = planner.partitions.iter_mut().find(|it| it.partition == *partition);
            known.ok_or(Setback::Final(ErrorCode::UnknownTopicOrPartition))?.to.clone_from(replicas);
        }
        MoveGoal::Off(broker) => {
            planner.empty(*broker).ok_or(Setback::Again(ErrorCode::InvalidReplicationFactor))?
        }
        MoveGoal::Even => while planner.even_out().is_some() {},
    }
    Ok(planner.partitions.into_iter().filter(|it| it.from != it.to).collect())
}

impl Planner<'_> {
    fn load(&self, broker: NodeId) -> usize {
        self.partitions.iter().filter(|it| it.to.contains(&broker)).count()
    }

    /// Whether a replica that goes from `from` to `to` would share its rack with another one of the partition.
    fn shares_rack(&self, replicas: &[NodeId], from: NodeId, to: NodeId) -> bool {
        let rack = |broker| self.cluster.racks.iter().find(|it| it.0 == broker).map(|it| &it.1);
        rack(to).is_some() && replicas.iter().any(|other| *other != from && rack(*other) == rack(to))
    }

    fn replace(&mut self, nth: usize, from: NodeId, to: NodeId) {
        self.partitions[nth].to.iter_mut().filter(|it| **it == from).for_each(|it| *it = to);
    }

    /// Gives each replica of a broker to the emptiest other one. `None` if a partition has no broker left.
    fn empty(&mut self, broker: NodeId) -> Option<()> {
        for nth in 0..self.partitions.len() {
            let replicas = &self.partitions[nth].to;
            if replicas.contains(&broker) {
                let free = self.cluster.brokers.iter().filter(|it| !replicas.contains(it));
                let to = free.min_by_key(|it| (self.shares_rack(replicas, broker, *it), self.load(*it)))?;
                self.replace(nth, broker, to);
            }
        }
        Some(())
    }

    /// Moves one replica to a broker that has at least two fewer. `None` if there is no such move.
    fn even_out(&mut self) -> Option<()> {
        let mut loads: Vec<(usize, NodeId)> =
            self.cluster.brokers.iter().map(|it| (self.load(it), it)).collect();
        loads.sort_unstable();
        let pairs = loads
            .iter()
            .flat_map(|to| loads.iter().rev().filter(|from| from.0 > to.0 + 1).map(|from| (from.1, to.1)));
        let (nth, from, to) = { pairs }.find_map(|(from, to)| {
            let fits = |(_, it): &(usize, &PlannedMove)| {
                let keeps_racks = !self.shares_rack(&it.to, from, to) || self.shares_rack(&it.to, from, from);
                it.to.contains(&from) && !it.to.contains(&to) && keeps_racks
            };
            // The new broker gets its share of each topic, and of the preferred leaders.
            let has = |of: &PlannedMove| {
                self.partitions
                    .iter()
                    .filter(|it| it.partition.topic == of.partition.topic && it.to.contains(&to))
                    .count()
            };
            let leads = |broker| self.partitions.iter().filter(|it| it.to.first() == Some(&broker)).count();
            let needs_leader = leads(from) > leads(to) + 1;
            let fitting = self.partitions.iter().enumerate().filter(fits);
            let (nth, _) =
                fitting.min_by_key(|(_, it)| (has(it), (it.to.first() == Some(&from)) != needs_leader))?;
            Some((nth, from, to))
        })?;
        self.replace(nth, from, to);
        Some(())
    }
}

#[cfg(test)]
mod tests {
    use alloc::{
        string::{String, ToString},
        vec,
    };

    use super::*;
    use crate::protocol::{
        TopicRef,
        metadata::{PartitionMetadata, TopicMetadata},
    };

    /// The moves in a cluster whose brokers stand in these racks, and whose one topic has these replicas.
    fn moves(goal: &MoveGoal, racks: &[&str], replicas: &[[u32; 2]]) -> Option<Vec<String>> {
        let partition = |(partition, replicas): (u32, &[u32; 2])| PartitionMetadata {
            partition,
            error: None,
            leader: None,
            leader_epoch: Default::default(),
            replicas: replicas.map(NodeId::broker).into(),
            isr: Default::default(),
            offline: Default::default(),
        };
        let partitions = (0..).zip(replicas).map(partition).collect();
        let topic = TopicMetadata {
            topic: TopicRef::Name("t".into()),
            error: None,
            name: Some("t".into()),
            id: None,
            partitions,
        };
        let racks: Vec<_> = (1..).map(NodeId::broker).zip(racks.iter().map(|it| (*it).into())).collect();
        let cluster = MetadataResponse {
            brokers: racks.iter().map(|it| it.0).collect(),
            racks,
            topics: vec![topic],
            ..MetadataResponse::empty()
        };
        Some(plan(goal, &cluster).ok()?.iter().map(ToString::to_string).collect())
    }

    #[test]
    fn the_replicas_of_a_broker_go_to_free_racks() {
        let off = MoveGoal::Off(NodeId::broker(1));
        assert_eq!(
            moves(&off, &["a", "b", "b", "a"], &[[1, 2], [3, 1], [4, 2]]).unwrap(),
            ["t-0 to 4 2", "t-1 to 3 4"]
        );
        assert_eq!(moves(&off, &["a", "b"], &[[1, 2]]), None);
    }

    #[test]
    fn a_new_broker_gets_its_share_of_replicas_and_leaders() {
        let moved = moves(&MoveGoal::Even, &["a", "b", "c"], &[[1, 2], [2, 1], [1, 2]]).unwrap();
        assert_eq!(moved, ["t-0 to 1 3", "t-2 to 3 2"]);
        assert!(moves(&MoveGoal::Even, &["a", "b", "c"], &[[1, 2], [3, 1]]).unwrap().is_empty());
    }
}
