//! Moves the replicas of a partition to other brokers (KIP-455).
//!
//! A partition first has the new replicas beside the old ones. They copy the log and join the ISR like any follower. The
//! change that brings the last of them into the ISR also removes the old ones, and their leader if need be.

use alloc::{boxed::Box, vec::Vec};

use super::{
    decide::View,
    image::{Image, PartitionImage},
    leaders::PartitionChangeBuilder,
    record::{Assignment, Reassignment, Record},
};
use crate::{
    event::Event,
    flat::FlatSet,
    museum::{Bug, Museum},
    protocol::{
        ErrorCode, NamedPartition, Request, Response,
        api::{alter_partition_reassignments::*, list_partition_reassignments::*},
    },
    units::{NodeId, NodeSet, TopicPartition},
};

impl Assignment {
    /// The assignment and the ISR after the end of the move. `None` if it has to go on.
    pub(super) fn completed(&self, isr: &NodeSet, museum: Museum) -> Option<(Assignment, NodeSet)> {
        let Reassignment { adding, removing } = self.moving.as_deref()?;
        let isr = isr.minus(removing);
        let replicas: Vec<NodeId> =
            self.replicas.iter().copied().filter(|it| !removing.contains(*it)).collect();
        // With fewer replicas than before, the ISR could shrink without need. So all that stay must be in it.
        // BUG(move-ends-below-min-isr, KAFKA-15665): waits only for the replicas that are added.
        let waits_for_all = adding.len() < removing.len() && !museum.has(Bug::MoveEndsBelowMinIsr);
        // BUG(move-waits-for-unmoved-replica, KAFKA-19975): waits for all that stay in every reassignment.
        let waits_for_all = waits_for_all || museum.has(Bug::MoveWaitsForUnmovedReplica);
        let shrinks_early = waits_for_all && replicas.iter().any(|it| !isr.contains(*it));
        let is_done = !isr.is_empty() && adding.is_subset(&isr) && !shrinks_early;
        is_done.then_some((Assignment { replicas, moving: None }, isr))
    }
}

/// AlterPartitionReassignments. Each partition is accepted or refused on its own.
pub(super) fn alter(
    view: View<'_>,
    request: &AlterPartitionReassignmentsRequest,
) -> (Vec<Record>, AlterPartitionReassignmentsResponse) {
    let may_change_replication_factor = request.may_change_replication_factor;
    let (mut records, mut asked) = (Vec::new(), FlatSet::new());
    let mut one = |named: &NamedPartition, wanted: Option<&[NodeId]>| {
        let (partition, state) = find(view, named).ok_or(ErrorCode::UnknownTopicOrPartition)?;
        // Two changes of the same partition would both start from the same state.
        if !asked.insert(partition) {
            return Err(ErrorCode::InvalidRequest);
        }
        let (assignment, isr) = match wanted {
            Some(wanted) => (begun(view, state, wanted, may_change_replication_factor)?, state.isr.clone()),
            None => {
                let is_old =
                    |it: &NodeId| state.moving.as_ref().is_none_or(|moving| !moving.adding.contains(*it));
                let can_elect = state
                    .replicas
                    .iter()
                    .any(|it| is_old(it) && view.is_active(*it) && !view.image.is_offline(*it, partition));
                cancelled(state, can_elect && view.settings(partition.topic).unclean)?
            }
        };
        let may_lead = |replica| view.is_active(replica);
        let builder = PartitionChangeBuilder::of(view, partition, state, &may_lead);
        records.extend(PartitionChangeBuilder { assignment: Some(assignment), isr, ..builder }.record());
        Ok(())
    };
    let partitions =
        request.partitions.iter().map(|(named, wanted)| (named.clone(), one(named, wanted.as_deref())));
    let response = AlterPartitionReassignmentsResponse {
        error: None,
        may_change_replication_factor,
        partitions: partitions.collect(),
    };
    (records, response)
}

/// An event for each partition in which an accepted request takes the place of a move that has not ended. No record has
/// what such a request asks for: see [`begun`].
pub(super) fn replaced(image: &Image, request: &Request, reply: Option<&Response>) -> Vec<Event> {
    let request = match request {
        Request::Forwarded(forwarded) => &forwarded.request,
        request => request,
    };
    let (Request::AlterPartitionReassignments(request), Some(Response::AlterPartitionReassignments(reply))) =
        (request, reply)
    else {
        return Vec::new();
    };
    let accepted = request.partitions.iter().zip(&reply.partitions).filter(|(_, (_, result))| result.is_ok());
    let event = |(named, wanted): &(NamedPartition, Option<Vec<NodeId>>)| {
        let partition = TopicPartition::new(image.topic_id(&named.topic)?, named.partition);
        image.partition(partition)?.moving.as_ref()?;
        Some(Event::MoveReplaced { partition, asked: wanted.as_ref()?.iter().copied().collect() })
    };
    accepted.filter_map(|(asked, _)| event(asked)).collect()
}

fn find<'a>(view: View<'a>, named: &NamedPartition) -> Option<(TopicPartition, &'a PartitionImage)> {
    let partition = TopicPartition::new(view.image.topic_id(&named.topic)?, named.partition);
    Some((partition, view.image.partition(partition)?))
}

/// The assignment on the way to the replicas `wanted`.
///
/// As in Kafka, a second request starts from all present replicas, and keeps a list of the first one if its own is empty.
fn begun(
    view: View<'_>,
    state: &PartitionImage,
    wanted: &[NodeId],
    may_change: bool,
) -> Result<Assignment, ErrorCode> {
    let (target, present): (NodeSet, NodeSet) =
        (wanted.iter().copied().collect(), state.replicas.iter().copied().collect());
    if wanted.is_empty()
        || target.len() != wanted.len()
        || wanted.iter().any(|it| view.image.broker(*it).is_none())
    {
        return Err(ErrorCode::InvalidReplicaAssignment);
    }
    let before = state.moving.as_deref().cloned().unwrap_or_default();
    // BUG(more-replicas-refused, none: a mutant): does not read what the request permits.
    let may_change = may_change && !view.museum.has(Bug::MoreReplicasRefused);
    if !may_change && present.minus(&before.removing).len() != wanted.len() {
        return Err(ErrorCode::InvalidReplicationFactor);
    }
    let (adding, removing) = (target.minus(&present), present.minus(&target));
    let replicas = wanted.iter().copied().chain(removing.iter()).collect();
    let or_before = |own: NodeSet, before: NodeSet| if own.is_empty() { before } else { own };
    let moving = Reassignment {
        adding: or_before(adding, before.adding),
        removing: or_before(removing, before.removing),
    };
    Ok(Assignment { replicas, moving: (moving != Reassignment::default()).then(|| Box::new(moving)) })
}

/// The assignment and the ISR without the replicas that were being added. If no replica is left in the ISR, the next
/// leader may lack committed records: only a topic that permits unclean elections accepts that.
fn cancelled(state: &PartitionImage, is_unclean: bool) -> Result<(Assignment, NodeSet), ErrorCode> {
    let Reassignment { adding, .. } = state.moving.as_deref().ok_or(ErrorCode::NoReassignmentInProgress)?;
    let replicas: Vec<NodeId> = state.replicas.iter().copied().filter(|it| !adding.contains(*it)).collect();
    let isr = state.isr.minus(adding);
    if replicas.is_empty() || isr.is_empty() && !is_unclean {
        return Err(ErrorCode::InvalidReplicaAssignment);
    }
    Ok((Assignment { replicas, moving: None }, isr))
}

/// ListPartitionReassignments.
pub(super) fn list(
    view: View<'_>,
    request: &ListPartitionReassignmentsRequest,
) -> ListPartitionReassignmentsResponse {
    let ongoing = |partition: NamedPartition| {
        let (_, state) = find(view, &partition)?;
        let Reassignment { adding, removing } = state.moving.as_deref()?.clone();
        Some(OngoingReassignment { partition, replicas: state.replicas.to_vec(), adding, removing })
    };
    let all = || {
        let moving = view.image.partitions().filter(|(_, state)| state.moving.is_some());
        let named = |(id, _): (TopicPartition, _)| {
            Some(NamedPartition { topic: view.image.topic(id.topic)?.name.clone(), partition: id.partition })
        };
        moving.filter_map(named).collect()
    };
    let asked: Vec<NamedPartition> = request.partitions.clone().unwrap_or_else(all);
    ListPartitionReassignmentsResponse {
        error: None,
        partitions: asked.into_iter().filter_map(ongoing).collect(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn set(brokers: &[u32]) -> NodeSet {
        brokers.iter().copied().map(NodeId::broker).collect()
    }

    fn moving(replicas: &[u32], adding: &[u32], removing: &[u32]) -> Assignment {
        let moving = Some(Box::new(Reassignment { adding: set(adding), removing: set(removing) }));
        Assignment { replicas: replicas.iter().copied().map(NodeId::broker).collect(), moving }
    }

    #[test]
    fn a_move_ends_when_all_new_replicas_are_in_sync() {
        let isr_after =
            |it: &Assignment, isr: &[u32]| it.completed(&set(isr), Museum::CLOSED).map(|(_, isr)| isr);
        let replaces = moving(&[4, 2, 3, 1], &[4], &[1]);
        assert_eq!(isr_after(&replaces, &[1, 2, 3]), None);
        assert_eq!(
            isr_after(&replaces, &[1, 2, 4]),
            Some(set(&[2, 4])),
            "it does not wait for a replica that stays"
        );
        let shrinks = moving(&[3, 4, 1, 2], &[4], &[1, 2]);
        assert_eq!(isr_after(&shrinks, &[1, 2, 4]), None, "with fewer replicas it does");
        assert_eq!(isr_after(&shrinks, &[1, 3, 4]), Some(set(&[3, 4])));
        assert_eq!(isr_after(&moving(&[2, 1], &[], &[1]), &[1]), None, "the last replica in sync stays");
    }

    #[test]
    fn a_move_is_not_cancelled_if_only_new_replicas_are_in_sync() {
        let Assignment { replicas, moving } = moving(&[4, 5, 1], &[4, 5], &[1]);
        let with_isr = |isr| PartitionImage {
            isr: set(isr),
            moving: moving.clone(),
            ..PartitionImage::unborn(&replicas)
        };
        let back = Assignment { replicas: [NodeId::broker(1)].into(), moving: None };
        assert_eq!(cancelled(&with_isr(&[1, 4]), false), Ok((back.clone(), set(&[1]))));
        assert_eq!(cancelled(&with_isr(&[4]), false), Err(ErrorCode::InvalidReplicaAssignment));
        assert_eq!(cancelled(&with_isr(&[4]), true), Ok((back, set(&[]))));
        assert_eq!(
            cancelled(&PartitionImage::unborn(&replicas), true),
            Err(ErrorCode::NoReassignmentInProgress)
        );
    }

    #[test]
    fn a_snapshot_has_the_move() {
        use crate::{
            controller::record::{PartitionChangeRecord, TopicRecord},
            units::{Offset, TopicId},
        };
        let (mut image, topic) = (Image::new(), TopicId(7));
        let partition = TopicPartition::new(topic, 0);
        for record in [
            Record::Topic(TopicRecord { name: "orders".into(), topic }),
            Record::Partition(
                PartitionImage::unborn(&[NodeId::broker(1), NodeId::broker(3)]).record(partition),
            ),
            Record::PartitionMove(PartitionChangeRecord::unchanged(partition), moving(&[2, 1], &[2], &[1])),
        ] {
            image.apply(Offset::ZERO, &record);
        }
        assert_eq!([1, 2, 3].map(|nth| image.held_by(NodeId::broker(nth)).count()), [1, 1, 0]);
        assert_eq!(Image::from_snapshot(&image.to_snapshot()), Ok(image));
    }
}
