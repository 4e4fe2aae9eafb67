//! What a restarted broker does while it waits for its registration.
//!
//! Kafka's `MetadataLoader` publishes the metadata once it has reached the high watermark. So the broker takes the roles
//! of its former process. Followers fetch without a broker epoch. No peer can reach a leader, because the port is closed,
//! but a group coordinator removes the members whose sessions expire.

use super::{Broker, replicas::Slot};
use crate::{
    controller::image::PartitionImage,
    group::Coordinator,
    machine::Effects,
    time::{Instant, Now},
};

impl Broker {
    /// Whether the replicas take their roles before the registration. A registration that nothing holds up comes first.
    /// A broker with a user's data always waits for it: early roles can make replicas diverge.
    pub(super) fn takes_former_roles(&self) -> bool {
        let former = self.metadata.image.broker(self.setup.id);
        !self.past.is_lasting
            && self.lifecycle.epoch().is_none()
            && former.is_some_and(|it| it.is_active() || self.lifecycle.has_failed())
            && self.quorum.leader_high_watermark().is_some_and(|end| end <= self.metadata.end)
    }

    /// Whether the replicas have roles, and the metadata lacks the registration of this process.
    pub(super) fn has_former_roles(&self) -> bool {
        !self.metadata.has_own_registration && self.metadata.is_published
    }

    /// The metadata names the former process as the leader. As in a run on Kafka, only a leader that peers can reach has
    /// events.
    pub(super) fn lead_unregistered(
        &mut self,
        now: Now,
        slot: Slot,
        image: &PartitionImage,
        effects: &mut Effects,
    ) {
        let Some(replica) = self.replicas.get_mut(slot) else { return };
        let partition = &mut replica.partition;
        self.fetchers.unfollow(partition.id());
        let leads = partition.leader().is_some_and(|it| it.epoch == image.leader_epoch);
        if !leads && self.coordinators.owns(partition.id().topic) {
            let events = effects.events.len();
            partition.lead(self.setup.id, &image.state(), now, self.setup.museum, effects);
            effects.events.truncate(events);
            self.start_hosted::<Coordinator>(slot, effects);
        }
    }

    /// Saves the high watermarks now if a coordinator writes at lost offsets, or may do so at its `deadline` before the
    /// periodic checkpoint. After another crash, the old checkpoint would cover these uncommitted records. Kafka always
    /// saves them when it first publishes metadata.
    pub(super) fn lower_saved_high_watermark(
        &mut self,
        now: Now,
        slot: Slot,
        deadline: Option<Instant>,
        effects: &mut Effects,
    ) {
        let Some(replica) = self.replicas.get(slot).filter(|_| self.has_former_roles()) else { return };
        let log = &replica.partition.log;
        let periodic = now.monotonic + self.config.replica_high_watermark_checkpoint_interval_ms;
        let may_write = log.written() < log.end() || deadline.is_some_and(|at| at < periodic);
        if may_write && self.checkpoints.shortened.contains(&replica.partition.id()) {
            self.write_high_watermarks(effects);
        }
    }

    /// The registration is applied. Followers tell their broker epoch for each partition, and leaders begin anew.
    pub(super) fn end_former_roles(&mut self, effects: &mut Effects) {
        for slot in self.replicas.slots() {
            let Some(replica) = self.replicas.get_mut(slot) else { continue };
            self.fetchers.name_in_next_fetch(replica.partition.id());
            if replica.partition.leader().is_some() {
                replica.partition.resign();
                self.stop_hosted::<Coordinator>(slot, effects);
            }
        }
    }
}
