//! What happens when a replica's log, high watermark or ISR has changed.
//!
//! After a change, producers get their acknowledgement, waiting fetches are answered, and followers join or
//! leave the ISR. The broker looks only at the replica that changed and at the requests that wait for it.
//! Only the regular search for lagging followers goes through all replicas.
//!
//! The rules for the ISR are in `partition/isr.rs`, those for the high watermark in
//! `partition/high_watermark.rs`.

use super::{
    Broker, Timer,
    replicas::{Slot, Waiter},
};
use crate::{
    controller::image::Image,
    disk::DiskReply,
    event::Event,
    log::LogProgress,
    machine::{ConnectionId, Effects},
    museum::Bug,
    partition::leader::RemoteReplica,
    protocol::{ErrorCode, alter_partition::IsrProposal},
    time::Now,
    units::{NodeId, NodeSet, Offset},
};

/// Whether a follower is eligible for the ISR. Its broker must be neither fenced nor shutting down (KIP-841).
/// If the follower's fetches contain a broker epoch, this must be the epoch of the current registration
/// (KIP-903).
pub(super) fn is_eligible_for_isr(image: &Image, remote: &RemoteReplica) -> bool {
    image.broker(remote.id).is_some_and(|broker| {
        broker.is_active() && remote.broker_epoch.is_none_or(|epoch| epoch == broker.epoch)
    })
}

impl Broker {
    /// Takes the disk's reply to an operation on a log.
    pub(super) fn on_log_disk(&mut self, now: Now, slot: Slot, reply: &DiskReply, effects: &mut Effects) {
        let Some(replica) = self.replicas.get_mut(slot) else { return };
        let before = replica.partition.log.written();
        let outcome = replica.partition.log.on_disk(now, reply, &mut effects.disk, &mut effects.events);
        match outcome {
            Err(error) => self.disk_failed(now, reply, error, effects),
            Ok(LogProgress { written, flushed, cold, truncated, cleaned }) => {
                if truncated {
                    self.save_cleaned_offset(slot, effects);
                    self.on_truncated(now, slot, effects);
                }
                if cleaned {
                    self.on_cleaned(now, slot, effects);
                }
                if written {
                    self.on_written(now, slot, before, effects);
                }
                if flushed {
                    self.checkpoints.recovery_points_changed = true;
                }
                if let Some(done) = cold {
                    self.on_disk_read(now, slot, done, effects);
                }
                self.update_log_timer(Some(slot));
            }
        }
    }

    /// A truncation that needed the disk has finished.
    fn on_truncated(&mut self, now: Now, slot: Slot, effects: &mut Effects) {
        let Some(replica) = self.replicas.get_mut(slot) else { return };
        replica.partition.clamp_high_watermark();
        let partition = replica.partition.id();
        self.fetchers.name_in_next_fetch(partition);
        self.fetchers.on_written(partition);
        // Metadata that arrived during the truncation was postponed.
        self.reconcile(now, partition, effects);
    }

    /// The disk has written more records of a log. Before, the log was written up to `before`.
    fn on_written(&mut self, now: Now, slot: Slot, before: Offset, effects: &mut Effects) {
        let Some(replica) = self.replicas.get_mut(slot) else { return };
        let written = replica.partition.log.written();
        let partition = replica.partition.id();
        if replica.partition.leader().is_some() {
            self.note_unnamed_fetches(slot, before);
            self.acknowledge_written(slot, written, effects);
            self.wake_readers(slot, true);
            self.advance_high_watermark(now, slot, effects);
        } else if replica.partition.follower().is_some() {
            let settled = written == replica.partition.log.end();
            self.adopt_high_watermark(now, slot, effects);
            if settled {
                self.fetchers.on_written(partition);
            }
        }
    }

    /// Marks followers that had everything up to `end` as caught up at their last fetch. Incremental fetches
    /// (KIP-227) omit unchanged partitions, so these followers did not repeat their offset.
    pub(super) fn note_unnamed_fetches(&mut self, slot: Slot, end: Offset) {
        let Some(replica) = self.replicas.get_mut(slot) else { return };
        let Some(leader) = replica.partition.leader_mut() else { return };
        for (connection, _) in &replica.readers {
            let Some(session) = self.sessions.get(*connection) else { continue };
            let Some(state) = session.replica else { continue };
            if let Some(remote) = leader.remote_mut(state.replica) {
                remote.note_unnamed_fetch(end, session.asked_at);
            }
        }
    }

    /// Answers Produce requests with acks=1 whose batches are written.
    fn acknowledge_written(&mut self, slot: Slot, written: Offset, effects: &mut Effects) {
        while let Some(replica) = self.replicas.get_mut(slot)
            && replica.until_written.front().is_some_and(|waiter| waiter.until <= written)
            && let Some(waiter) = replica.until_written.pop_front()
        {
            self.settle_produce(slot, waiter, Ok(()), effects);
        }
    }

    /// Answers Produce requests with acks=all whose batches are committed.
    fn acknowledge_committed(&mut self, slot: Slot, effects: &mut Effects) {
        let museum = self.museum();
        while let Some(replica) = self.replicas.get_mut(slot)
            && let Some(waiter) = replica.until_committed.front()
            && let Some(result) = replica.partition.satisfies_acks_all(waiter.until, museum)
            && let Some(waiter) = replica.until_committed.pop_front()
        {
            self.settle_produce(slot, waiter, result.map_err(|error| (error, None)), effects);
        }
    }

    /// Moves a leader's high watermark as far as it may go. Wakes the requests that waited for it.
    pub(super) fn advance_high_watermark(&mut self, now: Now, slot: Slot, effects: &mut Effects) {
        if self.has_former_roles() {
            return;
        }
        let (museum, max_lag) = (self.museum(), self.config.replica_lag_time_max_ms);
        let Some(replica) = self.replicas.get_mut(slot) else { return };
        let image = &self.metadata.image;
        let eligible = |remote: &RemoteReplica| is_eligible_for_isr(image, remote);
        if replica.partition.advance_high_watermark(now, max_lag, eligible, museum, &mut effects.events) {
            self.checkpoints.high_watermarks_changed = true;
            self.coordinators.high_watermark_moved(slot);
            self.transactions.high_watermark_moved(slot);
            self.shares.high_watermark_moved(slot, replica.partition.id());
            let high_watermark = replica.partition.high_watermark();
            if let Some(to) = replica.partition.log.committed_to(high_watermark) {
                let (partition, epoch) =
                    (replica.partition.id(), replica.partition.epoch().unwrap_or_default());
                effects.note(Event::LastStableOffsetAdvanced { partition, epoch, to, high_watermark });
            }
            self.acknowledge_committed(slot, effects);
            self.wake_readers(slot, false);
        }
    }

    /// A follower takes over the leader's high watermark and log start, as far as its own log allows.
    pub(super) fn adopt_high_watermark(&mut self, now: Now, slot: Slot, effects: &mut Effects) {
        let Some(replica) = self.replicas.get_mut(slot) else { return };
        if replica.partition.adopt_high_watermark(&mut effects.events) {
            self.checkpoints.high_watermarks_changed = true;
            self.wake_consumers_in_rack(slot);
        }
        let Some(replica) = self.replicas.get_mut(slot) else { return };
        let Some(start) = replica.partition.follower().and_then(|follower| follower.leader_log_start) else {
            return;
        };
        if start > replica.partition.log.start() {
            replica.partition.advance_start(now, start, crate::event::LogStartReason::Leader, effects);
            self.checkpoints.log_starts_changed = true;
            // Tell the leader with the next fetch: a DeleteRecords request may wait for it.
            let partition = replica.partition.id();
            self.fetchers.name_in_next_fetch(partition);
        }
    }

    /// Wakes the readers for which a replica has new records. If `log_end_moved`, these are the followers.
    /// Otherwise the high watermark has moved, and these are the consumers. Followers are not woken for a new
    /// high watermark: their next response tells them.
    fn wake_readers(&mut self, slot: Slot, log_end_moved: bool) {
        let Some(replica) = self.replicas.get(slot) else { return };
        for (connection, at) in &replica.readers {
            let Some(session) = self.sessions.get_mut(*connection) else { continue };
            // BUG(consumers-not-woken, none: a mutant): only marks their partition.
            let wakes = log_end_moved || !self.setup.museum.has(Bug::ConsumersNotWoken);
            if session.replica.is_some() == log_end_moved && wakes {
                self.sessions.mark_changed(*connection, *at);
            } else if !log_end_moved {
                session.mark_changed(*at);
            }
        }
    }

    /// Wakes all readers of a replica, because its role or its log start has changed.
    pub(super) fn wake_all_readers(&mut self, slot: Slot) {
        let Some(replica) = self.replicas.get(slot) else { return };
        for (connection, at) in &replica.readers {
            self.sessions.mark_changed(*connection, *at);
        }
    }

    /// Removes a fetch session from the readers of a replica.
    pub(super) fn stop_reading(&mut self, connection: ConnectionId, at: u32, slot: Slot) {
        if let Some(replica) = self.replicas.get_mut(slot) {
            replica.readers.retain(|reader| *reader != (connection, at));
        }
    }

    /// Refuses all Produce and DeleteRecords requests that wait for a replica, because it no longer leads.
    pub(super) fn refuse_waiting_requests(&mut self, slot: Slot, error: ErrorCode, effects: &mut Effects) {
        let Some(replica) = self.replicas.get_mut(slot) else { return };
        let partition = replica.partition.id();
        let waiters: alloc::vec::Vec<Waiter> =
            replica.until_written.drain(..).chain(replica.until_committed.drain(..)).collect();
        let deletions = core::mem::take(&mut replica.until_deleted);
        let hint = self.leader_hint(partition, error);
        for waiter in waiters {
            self.settle_produce(slot, waiter, Err((error, hint)), effects);
        }
        for waiter in deletions {
            self.settle_delete_records(waiter, Err(error), effects);
        }
    }

    /// Proposes to add a follower to the ISR, if it may join.
    pub(super) fn maybe_expand_isr(&mut self, slot: Slot, replica: NodeId, effects: &mut Effects) {
        let museum = self.museum();
        let Some(held) = self.replicas.get(slot) else { return };
        let Some(leader) = held.partition.leader() else { return };
        let high_watermark = held.partition.high_watermark();
        let eligible = |remote: &RemoteReplica| is_eligible_for_isr(&self.metadata.image, remote);
        let isr = leader
            .remote(replica)
            .filter(|remote| !remote.is_from_old_epoch)
            .and_then(|remote| leader.propose_expand(remote, high_watermark, eligible, museum));
        if let Some(isr) = isr {
            self.propose_isr(slot, isr, effects);
        }
    }

    /// Checks all followers outside the ISR again with their next fetch, even if that fetch does not name the
    /// partition.
    pub(super) fn recheck_followers_outside_isr(&mut self, slot: Slot) {
        let Some(replica) = self.replicas.get(slot) else { return };
        let Some(isr) = replica.partition.isr() else { return };
        for (connection, at) in &replica.readers {
            let Some(session) = self.sessions.get_mut(*connection) else { continue };
            if session.replica.is_some_and(|state| !isr.maximal().contains(state.replica)) {
                session.check_with_next_fetch(*at);
            }
        }
    }

    /// Proposes to remove followers from the ISR that have lagged for longer than `replica.lag.time.max.ms`.
    pub(super) fn shrink_isrs(&mut self, now: Now, effects: &mut Effects) {
        let (museum, max_lag) = (self.museum(), self.config.replica_lag_time_max_ms);
        for slot in self.replicas.slots() {
            let Some(replica) = self.replicas.get(slot) else { continue };
            let Some(leader) = replica.partition.leader() else { continue };
            let end = replica.partition.log.written();
            if let Some(isr) = leader.propose_shrink(end, now.monotonic, max_lag, museum) {
                self.propose_isr(slot, isr, effects);
            }
        }
        self.set_isr_timer(now);
    }

    pub(super) fn set_isr_timer(&mut self, now: Now) {
        let interval = (self.config.replica_lag_time_max_ms / 2).max(core::time::Duration::from_millis(1));
        self.timers.set(now.monotonic + interval, Timer::IsrCheck);
    }

    /// Proposes an ISR to the controller.
    fn propose_isr(&mut self, slot: Slot, isr: NodeSet, effects: &mut Effects) {
        // The controller would reject it.
        if self.has_former_roles() {
            return;
        }
        let (museum, own_epoch) = (self.museum(), self.lifecycle.epoch());
        let Some(replica) = self.replicas.get_mut(slot) else { return };
        let partition = replica.partition.id();
        let Some(leader) = replica.partition.leader_mut() else { return };
        effects.note(Event::IsrProposed {
            partition,
            epoch: leader.epoch,
            partition_epoch: leader.partition_epoch,
            from: leader.isr.committed().clone(),
            to: isr.clone(),
        });
        let me = leader.me();
        let known_as = |id: NodeId| {
            if id == me { own_epoch } else { leader.remote(id).and_then(|remote| remote.broker_epoch) }
        };
        let proposal = IsrProposal {
            partition,
            leader_epoch: leader.epoch,
            partition_epoch: leader.partition_epoch,
            isr: isr.iter().map(|id| (id, known_as(id))).collect(),
        };
        leader.proposed(isr, museum);
        self.proposals.add(proposal);
    }

    /// A leader's ISR or the state of a follower's broker has changed: the high watermark may move, and
    /// followers may join the ISR with their next fetch. A waiting fetch does not count (Kafka:
    /// `Partition.updateFollowerFetchState`).
    pub(super) fn isr_changed(&mut self, now: Now, slot: Slot, effects: &mut Effects) {
        self.advance_high_watermark(now, slot, effects);
        self.acknowledge_committed(slot, effects);
        self.recheck_followers_outside_isr(slot);
    }

    /// Sets the timer of a log to the log's own deadline.
    pub(super) fn update_log_timer(&mut self, slot: Option<Slot>) {
        let Some(slot) = slot else { return };
        let Some(replica) = self.replicas.get_mut(slot) else { return };
        let wanted = replica.partition.log.deadline();
        if replica.wakes_at != wanted {
            replica.wakes_at = wanted;
            match wanted {
                Some(at) => self.timers.set(at, Timer::Log(slot)),
                None => {
                    self.timers.cancel(&Timer::Log(slot));
                }
            }
        }
    }

    pub(super) fn on_log_timer(&mut self, now: Now, slot: Slot, effects: &mut Effects) {
        let Some(replica) = self.replicas.get_mut(slot) else { return };
        replica.wakes_at = None;
        replica.partition.log.tick(now, &mut effects.disk, &mut effects.events);
        self.update_log_timer(Some(slot));
    }
}
