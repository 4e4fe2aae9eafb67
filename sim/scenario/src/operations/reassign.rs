//! `reassign` and `cancel_reassignment`: move the replicas of a partition to other brokers, or stop that.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use trial_model::{
    protocol::{
        admin::{AdminRequest, REQUEST_TIMEOUT},
        api::alter_partition_reassignments::AlterPartitionReassignmentsRequest,
        procedure::MoveGoal,
    },
    units::NodeId,
};

use super::{
    ClusterChange, Mistake, Operation, Part, Parts, kind,
    move_all::{moving, standstill},
};
use crate::{names::PartitionName, values::Bandwidth};

/// Moves the replicas of a partition, as `kafka-reassign-partitions --execute` does.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Reassign {
    /// The partition, such as `"orders-0"`.
    pub partition: PartitionName,
    /// The numbers of the brokers that are to have it, the preferred leader first.
    pub replicas: Vec<u32>,
    /// How fast each broker may send and fetch it, such as `"1MB/s"`. The operator then waits for the end, and removes the
    /// throttle. Default: no limit.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub throttle: Option<Bandwidth>,
}

/// Takes a partition back to the replicas that it had, as `kafka-reassign-partitions --cancel` does.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct CancelReassignment {
    /// The partition, such as `"orders-0"`.
    pub partition: PartitionName,
}

fn request(partition: &PartitionName, replicas: Option<Vec<NodeId>>) -> AdminRequest {
    AdminRequest::AlterPartitionReassignments(AlterPartitionReassignmentsRequest {
        partitions: vec![(partition.named(), replicas)],
        may_change_replication_factor: true,
        timeout: REQUEST_TIMEOUT,
    })
}

impl Operation for kind::Reassign {
    type Fields = Reassign;

    fn request(it: &Reassign) -> AdminRequest {
        let replicas = it.replicas.iter().copied().map(NodeId::broker).collect();
        match it.throttle {
            None => request(&it.partition, Some(replicas)),
            throttle => moving(MoveGoal::Replicas(it.partition.named(), replicas), None, throttle),
        }
    }

    fn mistake(it: &Reassign) -> Option<Mistake> {
        standstill(None, it.throttle)
    }

    fn parts(it: &mut Reassign) -> Parts<'_> {
        vec![("partition", Part::Partition(&mut it.partition))]
    }

    fn change(it: &Reassign) -> Option<ClusterChange<'_>> {
        Some(ClusterChange::Replicas(&it.replicas))
    }
}

impl Operation for kind::CancelReassignment {
    type Fields = CancelReassignment;

    fn request(it: &CancelReassignment) -> AdminRequest {
        request(&it.partition, None)
    }

    fn parts(it: &mut CancelReassignment) -> Parts<'_> {
        vec![("partition", Part::Partition(&mut it.partition))]
    }
}
