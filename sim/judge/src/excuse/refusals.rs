//! May a leader refuse the transaction of a producer? Several excuses answer.

use trial_model::{
    event::{Event, EventKind},
    protocol::ErrorCode,
    time::Instant,
    units::{NodeId, ProducerEpoch, ProducerId},
};
use trial_trace::world_event::WorldEvent;

use super::{ExcuseState, Hooks};
use crate::{found::Found, scene::Scene, setup::JudgeSetup, state::Lookup, transactions::SentTransaction};

/// The identity of a producer: its id and its epoch.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Identity {
    pub id: ProducerId,
    pub epoch: ProducerEpoch,
    /// When the producer got it.
    pub since: Instant,
}

/// The identity of each client that runs.
#[derive(Default)]
pub(super) struct Identities(Lookup<NodeId, Identity>);

impl ExcuseState for Identities {
    fn hears(_: &JudgeSetup) -> Hooks {
        Hooks { applying: &[EventKind::ProducerEpochRaised], ..Hooks::default() }
    }

    fn applying(&mut self, scene: Scene<'_>, event: &Event, _: &mut Found) {
        if let Event::ProducerEpochRaised { id, epoch } = *event {
            self.0.insert(scene.node, Identity { id, epoch, since: scene.at });
        }
    }

    /// Forgets the identity of a former process. Its last step comes after its end, so this waits for the next start.
    fn after_world(&mut self, _: Scene<'_>, event: &WorldEvent) {
        if let WorldEvent::NodeStarted { node } = event {
            self.0.remove(node);
        }
    }
}

impl Scene<'_> {
    /// The identity of the scene's node, if it has one.
    pub(crate) fn identity(&self) -> Option<Identity> {
        self.state::<Identities>().0.get(&self.node).copied()
    }

    /// Whether the transaction of the scene's node may fail with `error`.
    pub(crate) fn excuses_refusal(&self, transaction: &SentTransaction, error: ErrorCode) -> bool {
        let Some(held) = self.identity() else { return false };
        self.has_late_marker((held.id, held.epoch), transaction, error)
            || self.has_late_batch(held.since, transaction, error)
            || self.has_overtaken_batch(transaction, error)
            || self.has_forgotten_batch(transaction, error)
            || self.has_forgotten_verification(transaction, error)
            || self.has_queued_verification(held.epoch, transaction, error)
            || self.has_lowered_version(transaction)
    }
}
