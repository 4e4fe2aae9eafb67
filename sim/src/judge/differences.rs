//! The known differences from Apache Kafka, and whether a run has touched one.
//!
//! `docs/reference/differences.md` has a row for each.

use std::{fmt, time::Duration};

use trial_model::{
    event::{BrokerState, Event, ReplicaRole},
    time::Instant,
    units::NodeId,
};

use super::{scene::Scene, state::Cluster};
use crate::{
    scenario::{Scenario, damage::Damage},
    trace::world_event::{Stop, WorldEvent},
};

/// A case in which a run on Kafka may end otherwise.
#[derive(Debug)]
pub struct Difference {
    /// Its key in `result.json`.
    pub name: &'static str,
    /// What happens.
    pub case: &'static str,
    /// What Kafka then does.
    pub kafka: &'static str,
    /// Whether a run that has ended had the case.
    shows: fn(&Scenario, Scene<'_>) -> bool,
}

/// Every known difference.
pub const DIFFERENCES: &[Difference] = &[
    Difference {
        name: "early_commits",
        case: "the only controller flushes slowly, or loses power during a flush",
        kafka: "Kafka commits before the flush, and can lose committed metadata",
        shows: |_, scene| scene.history.touched.has_awaited_flush,
    },
    Difference {
        name: "damaged_checkpoints",
        case: "a byte of a checkpoint is damaged",
        kafka: "on Kafka another byte may be hit, which decides whether the broker starts",
        shows: |_, scene| scene.history.touched.has_damaged_checkpoint,
    },
    Difference {
        name: "waiting_members",
        case: "several members of a share group wait for a record",
        kafka: "on Kafka another one may get it",
        shows: |_, scene| {
            let members = || scene.setup.clients.iter().filter_map(|it| it.shares.as_ref());
            members().enumerate().any(|(nth, one)| members().take(nth).any(|other| other == one))
        },
    },
    Difference {
        name: "busy_servers",
        case: "a running broker is fenced in a cluster with `request_costs`",
        kafka: "Kafka's own servers compute in no simulated time",
        shows: |scenario, scene| {
            scenario.topology.request_costs.is_some() && scene.history.touched.has_fenced_running
        },
    },
];

impl fmt::Display for Difference {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}; {}", self.case, self.kafka)
    }
}

/// The differences that a run of the model has touched.
pub(crate) fn touched_by(scenario: &Scenario, scene: Scene<'_>) -> Vec<&'static Difference> {
    DIFFERENCES.iter().filter(|it| scenario.kafka.is_none() && (it.shows)(scenario, scene)).collect()
}

/// A shorter flush changes nothing that a report shows.
const SLOW_FLUSH: Duration = Duration::from_millis(100);

/// What the end of a run no longer shows.
#[derive(Default)]
pub(super) struct Touched {
    /// The only voter, and since when it has records that are not committed.
    flushing: Option<(NodeId, Instant)>,
    has_awaited_flush: bool,
    has_fenced_running: bool,
    has_damaged_checkpoint: bool,
}

impl Touched {
    #[inline]
    pub(super) fn hear(&mut self, cluster: &Cluster, now: Instant, node: NodeId, event: &Event) {
        match *event {
            Event::Appended { partition, role: ReplicaRole::Leader, .. }
                if partition.is_metadata() && cluster.quorum.majority() == 1 =>
            {
                self.flushing = Some((node, now));
            }
            Event::QuorumHighWatermarkAdvanced { leader: true, .. } => {
                self.has_awaited_flush |=
                    self.flushing.take().is_some_and(|(_, since)| now.since(since) > SLOW_FLUSH);
            }
            Event::BrokerFenced { broker, .. } => {
                self.has_fenced_running |= cluster
                    .broker(broker)
                    .is_some_and(|it| it.process.is_running() && it.state == Some(BrokerState::Running));
            }
            _ => {}
        }
    }

    pub(super) fn world(&mut self, event: &WorldEvent) {
        if let WorldEvent::DiskDamaged { hit: Some((file, _)), done, .. } = event {
            self.has_damaged_checkpoint |= file.to_string().ends_with("-checkpoint")
                && done.is_none_or(|it| matches!(it.damage, Damage::ByteFlipped | Damage::ByteMissing));
        }
        if let WorldEvent::NodeStopped { node, how: Stop::PowerLoss, .. } = *event {
            self.has_awaited_flush |= self.flushing.is_some_and(|(voter, _)| voter == node);
        }
    }
}
