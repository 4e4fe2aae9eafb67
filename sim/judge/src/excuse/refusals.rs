//! May a leader refuse the transaction of a producer? Several excuses answer, and each needs a memory of events.

use trial_model::{
    event::{Event, EventKind},
    protocol::ErrorCode,
    time::Instant,
    units::{NodeId, ProducerEpoch, ProducerId},
};

use super::{
    forgotten_batches::ForgottenBatches, forgotten_verifications::ForgottenVerifications,
    late_batches::LateBatches, late_markers::LateMarkers, lowered_version::LoweredVersion,
    overtaken_batches::RefusedBatches, queued_verifications::QueuedVerifications,
};
use crate::{
    judge::{scene::Scene, state::Lookup, transactions::SentTransaction},
    trace::world_event::WorldEvent,
};

/// The identity of a producer: its id and its epoch.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Identity {
    pub id: ProducerId,
    pub epoch: ProducerEpoch,
    /// When the producer got it.
    pub since: Instant,
}

/// What these excuses remember.
#[derive(Default)]
pub(crate) struct Refusals {
    /// The identity of each client that runs.
    pub held: Lookup<NodeId, Identity>,
    pub lowered: LoweredVersion,
    late_markers: LateMarkers,
    late_batches: LateBatches,
    refused_batches: RefusedBatches,
    forgotten_batches: ForgottenBatches,
    forgotten_verifications: ForgottenVerifications,
    queued_verifications: QueuedVerifications,
}

impl Refusals {
    /// The events for a check that asks: those that [`Refusals::hear`] needs, and those of transactions and their failures.
    pub(crate) const EVENTS: &[EventKind] = &[
        EventKind::ProducerEpochRaised,
        EventKind::TransactionRulesChanged,
        EventKind::MarkerAppended,
        EventKind::BatchRetried,
        EventKind::Recovered,
        EventKind::ReplicaStopped,
        EventKind::TransactionStateChanged,
        EventKind::TransactionsLoaded,
        EventKind::TransactionsUnloaded,
        EventKind::TransactionFailed,
        EventKind::TransactionCallTimedOut,
        EventKind::RecordFailed,
    ];

    /// Processes an event, before the judge applies it.
    pub(crate) fn hear(&mut self, scene: Scene<'_>, event: &Event) {
        match event {
            Event::ProducerEpochRaised { id, epoch } => {
                self.held.insert(scene.node, Identity { id: *id, epoch: *epoch, since: scene.at });
            }
            Event::TransactionRulesChanged { .. } => self.lowered.hear(scene, event),
            Event::MarkerAppended { .. } => self.late_markers.hear(scene, event),
            Event::Recovered { .. } => self.forgotten_batches.hear(scene, event),
            Event::ReplicaStopped { .. } => self.forgotten_verifications.hear(scene, event),
            Event::TransactionStateChanged { .. } => self.queued_verifications.hear(scene, event),
            Event::BatchRetried { .. } => {
                self.late_batches.hear(scene, event);
                self.refused_batches.hear(scene, event);
            }
            _ => {}
        }
    }

    /// Forgets the identity of a former process. Its last step comes after its end, so this waits for the next start.
    pub(crate) fn world(&mut self, event: &WorldEvent) {
        if let WorldEvent::NodeStarted { node } = event {
            self.held.remove(node);
        }
    }

    /// Whether the transaction of the scene's node may fail with `error`.
    pub(crate) fn excuses(&self, scene: Scene<'_>, transaction: &SentTransaction, error: ErrorCode) -> bool {
        let Some(held) = self.held.get(&scene.node) else { return false };
        self.late_markers.excuses(scene, (held.id, held.epoch), transaction, error)
            || self.late_batches.excuses(scene, held.since, transaction, error)
            || self.refused_batches.excuses(scene, transaction, error)
            || self.forgotten_batches.excuses(scene, &self.late_batches, transaction, error)
            || self.forgotten_verifications.excuses(scene, transaction, error)
            || self.queued_verifications.excuses(scene, held.epoch, transaction, error)
            || self.lowered.excuses(scene, transaction)
    }
}
