//! Moves replicas to other brokers, as `/admin/reassign_partitions` orders.
//!
//! A partition first has the new replicas beside the old ones. Once all wanted replicas are in the ISR, one of them leads,
//! and the others are deleted. The znode goes when all partitions have moved. An entry that names no partition, or no
//! valid replicas, is left out.

use alloc::{vec, vec::Vec};

use super::{
    Task, Then, ZooKeeperController,
    partitions::{NewStates, Told, in_next_epoch},
    znodes::{self, REASSIGN, ReassignData, Reassignment},
};
use crate::{
    controller::image::{Image, PartitionImage},
    units::{NodeId, TopicPartition},
    zookeeper::{Answer, Operation, ZnodeRead, ZnodeWrite},
};

/// The next state of a partition on its way to the replicas `wanted`. `None` if it has to wait.
fn next_state(image: &Image, state: &PartitionImage, wanted: &[NodeId]) -> Option<PartitionImage> {
    if state.is_unborn() {
        return None;
    }
    if wanted.iter().any(|it| !state.replicas.contains(it)) {
        let replicas =
            wanted.iter().chain(state.replicas.iter().filter(|it| !wanted.contains(it))).copied().collect();
        return Some(PartitionImage { replicas, ..in_next_epoch(state, state.leader, state.isr.clone()) });
    }
    if wanted.iter().any(|it| !state.isr.contains(*it)) {
        return None;
    }
    let may_lead = |it: &NodeId| wanted.contains(it) && image.broker(*it).is_some_and(|it| it.is_active());
    let leader = state.leader.iter().chain(wanted).copied().find(may_lead)?;
    Some(PartitionImage {
        replicas: wanted.into(),
        ..in_next_epoch(state, Some(leader), wanted.iter().copied().collect())
    })
}

impl ZooKeeperController {
    pub(super) fn read_reassignments(&mut self) {
        if self.active.is_some() {
            let watch = Operation::Read(ZnodeRead::Exists, REASSIGN.into(), true);
            self.call(
                [watch, Operation::Read(ZnodeRead::Data, REASSIGN.into(), false)],
                Then::SawReassignments,
            );
        }
    }

    pub(super) fn on_reassignments(&mut self, answers: &[Answer]) {
        let Some(active) = &mut self.active else { return };
        let wanted = |it: Reassignment| {
            let topic = active.image.topic_id(&it.topic.as_str().into())?;
            Some((TopicPartition::new(topic, it.partition), znodes::replicas(&it.replicas)?))
        };
        active.reassignments = answers[1].data().map(|(bytes, _)| {
            znodes::decode::<ReassignData>(bytes)
                .into_iter()
                .flat_map(|it| it.partitions)
                .filter_map(wanted)
                .collect()
        });
        self.next([Task::ContinueReassignments]);
    }

    pub(super) fn continue_reassignments(&mut self) {
        let Some(active) = &mut self.active else { return };
        let (Some(moving), image) = (&mut active.reassignments, &active.image) else { return };
        moving
            .retain(|it, wanted| image.partition(*it).is_some_and(|state| state.replicas[..] != wanted[..]));
        if moving.is_empty() {
            active.reassignments = None;
            return self.write([vec![ZnodeWrite::delete(REASSIGN)]], Then::Nothing);
        }
        let states = moving
            .iter()
            .filter_map(|(it, wanted)| Some((*it, next_state(image, image.partition(*it)?, wanted)?)));
        let states: Vec<_> = states.collect();
        self.write_states(NewStates { states, told: Told::All });
    }
}
