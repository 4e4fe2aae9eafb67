//! `evacuate` and `spread`: plan which replicas move, and move them in batches.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use trial_model::{
    protocol::{
        admin::AdminRequest,
        procedure::{MoveGoal, MovePlan, Procedure},
    },
    units::NodeId,
};

use super::{ClusterChange, Mistake, Operation, Part, Parts, kind};
use crate::values::Bandwidth;

/// Moves all replicas off a broker.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Evacuate {
    /// The number of the broker.
    pub broker: u32,
    /// How many partitions move at once. Default: all.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub batch: Option<u32>,
    /// How fast each broker may send and fetch replicas that move, such as `"1MB/s"`. Default: no limit.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub throttle: Option<Bandwidth>,
}

/// Moves replicas until all brokers that run have about as many.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct SpreadReplicas {
    /// How many partitions move at once. Default: all.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub batch: Option<u32>,
    /// How fast each broker may send and fetch replicas that move, such as `"1MB/s"`. Default: no limit.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub throttle: Option<Bandwidth>,
}

/// The work of an operator who moves replicas and waits for the end.
pub(super) fn moving(goal: MoveGoal, batch: Option<u32>, throttle: Option<Bandwidth>) -> AdminRequest {
    let plan = MovePlan { goal, batch: batch.unwrap_or(u32::MAX), throttle: throttle.map(|it| it.0) };
    AdminRequest::Procedure(Box::new(Procedure::Move(plan)))
}

/// A batch or a throttle with which nothing moves.
pub(super) fn standstill(batch: Option<u32>, throttle: Option<Bandwidth>) -> Option<Mistake> {
    let zeros = [("batch", batch == Some(0)), ("throttle", throttle == Some(Bandwidth(0)))];
    let (key, _) = zeros.into_iter().find(|it| it.1)?;
    Some(Mistake {
        key,
        title: format!("nothing moves if `{key}` is zero"),
        label: "more than 0".into(),
        unknown: None,
    })
}

impl Operation for kind::Evacuate {
    type Fields = Evacuate;

    fn request(it: &Evacuate) -> AdminRequest {
        moving(MoveGoal::Off(NodeId::broker(it.broker)), it.batch, it.throttle)
    }

    fn parts(it: &mut Evacuate) -> Parts<'_> {
        vec![("broker", Part::Broker(&mut it.broker))]
    }

    fn change(_: &Evacuate) -> Option<ClusterChange<'_>> {
        Some(ClusterChange::Brokers)
    }

    fn mistake(it: &Evacuate) -> Option<Mistake> {
        standstill(it.batch, it.throttle)
    }
}

impl Operation for kind::Spread {
    type Fields = SpreadReplicas;

    fn request(it: &SpreadReplicas) -> AdminRequest {
        moving(MoveGoal::Even, it.batch, it.throttle)
    }

    fn parts(_: &mut SpreadReplicas) -> Parts<'_> {
        Vec::new()
    }

    fn change(_: &SpreadReplicas) -> Option<ClusterChange<'_>> {
        Some(ClusterChange::Brokers)
    }

    fn mistake(it: &SpreadReplicas) -> Option<Mistake> {
        standstill(it.batch, it.throttle)
    }
}
