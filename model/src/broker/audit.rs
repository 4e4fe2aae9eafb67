//! The audit of a broker at rest: each pending operation has a timer or a request, and a finished one leaves no state.

use super::{
    Broker, Timer,
    replicas::{Replica, Slot},
};
use crate::{
    duty::{Audit, duty},
    machine::Channel,
    units::NodeId,
};

impl Broker {
    /// The first duty that it has not done, although it is at rest. For checks.
    ///
    /// `is_asked` tells whether a request is in flight on a connection.
    pub fn audit(&self, is_asked: impl Fn(NodeId, Channel) -> bool) -> Result<(), &'static str> {
        if !self.is_serving() || self.halted {
            return Ok(());
        }
        let mut awaited = (self.fetchers.awaited().chain(self.controller_channel.awaited()))
            .chain(self.forwarding.awaited().chain(self.peers.awaited()));
        duty!(
            "give up a request that has ended",
            awaited.all(|(to, channel)| to == self.setup.id || is_asked(to, channel))
        );
        let tasks = [Timer::IsrCheck, Timer::RecoveryPoints, Timer::LogStarts, Timer::Retention];
        duty!("schedule its regular tasks", tasks.into_iter().all(|it| self.has_timer(it)));
        duty!("end its reads of the disk", self.disk_reads.is_empty());
        for (timer, _) in self.timers.iter() {
            if let Timer::Log(slot) | Timer::ProducerExpiration(slot) = *timer {
                duty!("cancel the timers of a removed replica", self.replicas.get(slot).is_some());
            }
        }
        for (slot, replica) in self.replicas.iter() {
            self.audit_replica(slot, replica)?;
            replica.partition.audit()?;
        }
        for coordinator in self.coordinators() {
            let replica = self.replica(coordinator.partition());
            let led = replica.filter(|it| it.epoch() == Some(coordinator.epoch()) && it.leader().is_some());
            led.map_or(Ok(()), |it| coordinator.audit(it.high_watermark(), it.log.end()))?;
        }
        self.sessions.audit(&self.replicas)?;
        self.fetchers.audit(&self.replicas)?;
        self.audit_hosted::<crate::group::Coordinator>()?;
        self.audit_proposals()?;
        self.audit_forwarding()?;
        self.audit_peers()?;
        self.audit_transactions()?;
        self.audit_shares()?;
        self.audit_throttling()?;
        self.audit_log_dirs()
    }

    pub(super) fn has_timer(&self, timer: Timer) -> bool {
        self.timers.get(&timer).is_some()
    }

    fn audit_replica(&self, slot: Slot, replica: &Replica) -> Audit {
        let Replica { partition, until_written, until_committed, until_deleted, wakes_at, .. } = replica;
        let log = &partition.log;
        duty!(
            "keep the timer of a log",
            *wakes_at == log.deadline() && *wakes_at == self.timers.get(&Timer::Log(slot))
        );
        duty!("schedule the expiry of producers", self.has_timer(Timer::ProducerExpiration(slot)));
        let is_committed = until_committed.iter().any(|it| it.until <= partition.high_watermark());
        duty!("acknowledge a write", until_written.is_empty() && !is_committed);
        let waits = !until_committed.is_empty() || !until_deleted.is_empty();
        duty!("reject the requests that wait for a former leader", !waits || partition.leader().is_some());
        // The checkpoint may still have the entry of a former log.
        duty!(
            "save how far a log is compacted",
            log.cleaned().0 == 0 || log.cleaned() == self.cleaned_offset(partition.id())
        );
        Ok(())
    }
}
