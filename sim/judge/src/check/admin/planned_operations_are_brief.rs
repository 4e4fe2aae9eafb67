//! Does a planned operation hardly interrupt the writers? (`L-planned`)
//!
//! Kafka's documentation, "Graceful shutdown": a server "will migrate any partitions the server is the leader for to other
//! replicas prior to shutting down. This will make the leadership transfer faster and minimize the time each partition is
//! unavailable to a few milliseconds."

use trial_model::{event::EventKind, time::Instant, units::NodeSet};
use trial_scenario::file::Coordination;

use super::{Check, Cited, Finding, Found, Hears, Label, Mistake, Name, Scene, Violation, declare};

declare! {
    liveness(planned_operations_are_brief, "L-planned").only_under(Coordination::KRaft);
    about "In a cluster without other trouble, a controlled shutdown, a rolling restart, a preferred election or a change of settings holds writes up for no longer than clients and followers back off. Nothing waits for a timeout.";
    needs [ShutdownLines Calm];
    judged_by Check: PlannedOperationsAreBrief::default();
    leads_to [];
    finds HandoverStallsWrites "writes to {partition} wait during a planned operation"
        as Noticed but "a broker must leave the ISR first";
}

#[derive(Default)]
struct PlannedOperationsAreBrief {
    next: Instant,
    has_reported: bool,
    /// The producers with a batch that a later one has overtaken. They wait for `delivery.timeout.ms` in any cluster.
    overtaken: NodeSet,
}

impl Check for PlannedOperationsAreBrief {
    fn hears(&self) -> Hears {
        Hears { ticks: true, ..Hears::default() }
    }

    fn tick(&mut self, scene: Scene<'_>, found: &mut Found) {
        let calm = &scene.cluster.calm;
        let (Some(handover), Some(planned)) = (scene.setup.patience.handover, calm.planned) else { return };
        if self.has_reported || scene.at < self.next {
            return;
        }
        self.next = scene.at + std::time::Duration::from_millis(500);
        for (place, partition) in scene.history.partitions.iter().enumerate() {
            let Some(sent) = scene.history.oldest_pending(place as u32) else { continue };
            // A transaction also waits for its coordinator.
            let Some(client) = scene.setup.client(sent.node).filter(|it| it.transactions.is_none()) else {
                continue;
            };
            let (limit, since) = (handover + client.backoff, sent.at.max(partition.last_ack));
            let is_planned = calm.leaving.is_some() || planned + limit >= since;
            let has_worked = partition.last_ack > Instant::ZERO;
            if !calm.holds_for(sent.node) || !is_planned || !has_worked || scene.at.since(since) <= limit {
                continue;
            }
            if scene.excuses_overtaken(sent) {
                self.overtaken.insert(sent.node);
            }
            let excuse = scene.excuse(|scene| scene.excuses_wait_behind(self.overtaken.contains(sent.node)));
            self.has_reported = excuse.is_none();
            found.report_unless(excuse, INFO.name, |n| {
                let during = calm.leaving.map_or(format!("an election or a change at {planned}s"), |node| {
                    format!("the shutdown of {}", Name(n, node))
                });
                let state = scene.cluster.partition(partition.id).and_then(|it| it.truth.as_ref());
                let stays = calm.leaving.filter(|node| state.is_some_and(|it| it.isr.contains(*node)));
                Violation::new(
                    Finding::HandoverStallsWrites,
                    format!(
                        "writes to {} wait for more than {} ms during {during}",
                        Name(n, partition.id),
                        limit.as_millis()
                    ),
                )
                .in_partition(partition.id)
                .by(calm.leaving)
                .waiting(scene.wait_of(sent.node, partition.id))
                .decided(stays.map(|node| Cited::last(&[EventKind::BrokerStateChanged]).by(node)))
                .mistaken(stays.map(|_| Mistake::StoppedWithoutHandover))
                .line(
                    Label::Waits,
                    format!(
                        "{} of {}, sent {}s",
                        scene.history.show(sent.value),
                        Name(n, sent.node),
                        sent.at
                    ),
                )
                .line(Label::Last, format!("{}s, the last acknowledged write", partition.last_ack))
            });
            if self.has_reported {
                return;
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use trial_trace::world_event::WorldEvent;

    use super::INFO;
    use crate::testing::*;

    /// A record waits for so many seconds, while this fault hits broker-2.
    fn waits(fault: &str, seconds: u64) -> Bench {
        let mut bench = Bench::with(INFO.name, |setup| {
            setup.shutdowns = ["roll".into()].into();
            setup.clients[0].transactions = None;
        })
        .begun();
        bench.wait(1).send(P1, 0).ack(P1, 0, 0);
        bench.world(WorldEvent::FaultBegan { id: fault.into(), nodes: Some(set(&[2])) });
        bench.send(P1, 1).wait(seconds);
        bench
    }

    #[test]
    fn a_write_must_not_wait_for_a_timeout_during_a_shutdown() {
        assert_eq!(waits("roll", 4).fired(), 0);
        assert_eq!(waits("roll", 7).fired(), 1);
    }

    #[test]
    fn a_crash_or_a_small_isr_may_take_longer() {
        assert_eq!(waits("crash", 7).fired(), 0);
        assert_eq!(waits("roll", 1).shrink(1, 1, &[1]).wait(7).fired(), 0);
    }
}
