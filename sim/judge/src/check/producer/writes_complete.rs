//! Is every write answered, and does every partition accept writes? (`L-write`)

use trial_model::{
    event::{Event, EventKind},
    time::Instant,
    units::{NodeId, TopicPartition},
};
use trial_trace::world_event::Phase;

use super::{
    Check, ClientKind, Finding, Found, Hears, Label, Scene, Violation, declare,
    partitions_have_leaders::is_led, quorum_elects_leader::can_elect,
};
use crate::state::{Lookup, Partition};

declare! {
    liveness(writes_complete, "L-write").waiting_for_clients();
    about "Once faults are over, no write waits for long, and the audit can write to every partition.";
    judged_by Check: WritesComplete::default();
    leads_to [];
    finds WriteUnanswered "{detail} of {partition} waits for its answer since" ["waits" "leader" "log"];
    finds AuditCannotWrite "{partition} has not been written by the audit; it is led" ["log"];
    finds AuditFindsNoLeader "{partition} has not been written by the audit; nobody leads it" ["log"];
}

#[derive(Default)]
struct WritesComplete {
    /// When each producer has last retried a batch of each partition.
    retried: Lookup<(NodeId, TopicPartition), Instant>,
}

/// Whether a partition has enough serving replicas for acks=all. The partition need not have a leader.
pub(crate) fn is_writable(scene: Scene<'_>, partition: &Partition) -> bool {
    let Some(state) = &partition.truth else { return false };
    let serves =
        |node| scene.cluster.serves_replica(node, partition.id) && !scene.waits_at_damage(partition, node);
    !partition.deleted
        && !scene.is_stranded(partition)
        && state.replicas.iter().filter(|node| serves(**node)).count() >= partition.needed_insync()
}

impl Check for WritesComplete {
    fn hears(&self) -> Hears {
        Hears { after: &[EventKind::BatchRetried], ..Hears::default() }
    }

    fn after(&mut self, scene: Scene<'_>, event: &Event, _: &mut Found) {
        if let Event::BatchRetried { partition, .. } = *event {
            self.retried.insert((scene.node, partition), scene.at);
        }
    }

    fn is_undecided(&self, scene: Scene<'_>) -> bool {
        scene.history.partitions.iter().zip(0..).any(|(partition, place)| {
            scene.history.oldest_pending(place).is_some_and(|sent| {
                let is_retried =
                    self.retried.get(&(sent.node, partition.id)).is_some_and(|at| *at >= sent.at);
                (is_retried || scene.at.since(sent.at) >= scene.setup.patience.lag)
                    && scene.cluster.partition(partition.id).is_some_and(|known| is_writable(scene, known))
                    && !scene.excuses_waiting(INFO.name, sent.node)
            })
        })
    }

    fn unsettled(&self, scene: Scene<'_>) -> Option<Violation> {
        let lag = scene.setup.patience.lag;
        for (place, partition) in scene.history.partitions.iter().enumerate() {
            let Some(known) = scene.cluster.partition(partition.id).filter(|known| is_writable(scene, known))
            else {
                continue;
            };
            let Some(sent) = scene.history.oldest_pending(place as u32) else { continue };
            if scene.excuses_waiting(INFO.name, sent.node) {
                continue;
            }
            let waited = scene.at.since(sent.at);
            // While the partition answers other writes, a producer may retry until its delivery timeout.
            let stuck = waited >= lag && partition.last_ack < sent.at;
            if (stuck || waited >= scene.setup.patience.delivery) && scene.cluster.alive(sent.node) {
                let value = scene.history.show(sent.value);
                let leader = known.truth.as_ref().and_then(|state| state.leader);
                return Some(
                    Violation::new(
                        Finding::WriteUnanswered,
                        format!(
                            "the write of {value} to {} has had no response since {}s",
                            scene.cluster.called(partition.id),
                            sent.at
                        ),
                    )
                    .detailed(&value)
                    .naming([Some(sent.node), leader].into_iter().flatten())
                    .in_partition(partition.id)
                    .waiting(scene.wait_of(sent.node, partition.id))
                    .line(Label::Waits, format!("{value} of {}, sent {}s", sent.node, sent.at))
                    .line(Label::Leader, leader.map_or("none".into(), |leader| leader.to_string()))
                    .line(Label::Log, format!("committed up to {}", known.high_watermark)),
                );
            }
        }
        let prober = |client: &super::ClientInfo| {
            client.auditor && client.kind == ClientKind::Producer && scene.cluster.alive(client.node)
        };
        if scene.cluster.phase.0 != Phase::Audit || !scene.setup.clients.iter().any(prober) {
            return None;
        }
        let unwritten = scene.cluster.partitions.iter().find(|known| {
            let acked = scene
                .history
                .partition(known.id)
                .is_some_and(|it| it.audit_acked > 0 || (it.audit_too_large && scene.setup.has_tiny_batches));
            let ours = !scene.cluster.is_internal(known.id.topic);
            ours && known.truth_since <= scene.cluster.phase.1 && is_writable(scene, known) && !acked
        })?;
        let (finding, led) = if is_led(scene, unwritten) {
            (Finding::AuditCannotWrite, "which has a leader")
        } else {
            (Finding::AuditFindsNoLeader, "which has no leader")
        };
        Some(
            Violation::new(
                finding,
                format!("the audit could not write to {}, {led}", scene.cluster.called(unwritten.id)),
            )
            .in_partition(unwritten.id)
            .waiting(
                scene
                    .setup
                    .clients
                    .iter()
                    .find(|it| prober(it))
                    .and_then(|it| scene.wait_of(it.node, unwritten.id)),
            )
            .line(Label::Log, format!("committed up to {}", unwritten.high_watermark)),
        )
    }
}

/// Whether the cluster can serve every client: the controllers can decide, and each partition has a leader and enough
/// replicas. One that is stranded holds up only the clients that need it.
pub(crate) fn is_healthy(scene: Scene<'_>) -> bool {
    let serves =
        |it: &Partition| it.deleted || (is_led(scene, it) && is_writable(scene, it)) || scene.is_stranded(it);
    can_elect(scene) && scene.cluster.partitions.iter().all(serves)
}

#[cfg(test)]
mod tests {
    use trial_trace::world_event::Phase;

    use super::INFO;
    use crate::testing::*;

    #[test]
    fn a_write_without_an_answer_is_reported() {
        let mut bench = Bench::of(INFO.name).begun();
        bench.send(P1, 0).phase(Phase::Settle);
        assert!(bench.unsettled().is_empty());
        bench.wait(10).finish();
        assert_eq!(bench.fired(), 1);
    }

    #[test]
    fn pending_writes_are_judged_at_the_given_time() {
        let mut bench = Bench::of(INFO.name).begun();
        bench.send(P1, 0).phase(Phase::Settle);
        let (now, lag) = (bench.now(), crate::check::Patience::default().lag);
        assert!(bench.judge.unsettled(now + lag / 2).is_empty());
        assert!(!bench.judge.unsettled(now + lag).is_empty(), "a write is late once the lag is over");
    }

    #[test]
    fn a_producer_may_retry_while_other_writes_are_answered() {
        let mut bench = Bench::of(INFO.name).begun();
        bench.send(P1, 0).send(P9, 1).ack(P9, 1, 0).phase(Phase::Settle).wait(40);
        assert!(bench.unsettled().is_empty());
        bench.wait(120).finish();
        assert_eq!(bench.fired(), 1);
    }

    #[test]
    fn a_run_does_not_end_during_a_retry() {
        use trial_model::{event::Event, protocol::ErrorCode};

        use crate::Recovery::{Settled, WaitsForClients};
        for (retries, waits, recovery) in
            [(false, 1, Settled), (true, 1, WaitsForClients), (false, 4, WaitsForClients)]
        {
            let mut bench = Bench::of(INFO.name).begun();
            bench.send(P1, 0).phase(Phase::Audit).send(P9, 1).ack(P9, 1, 0).wait(waits);
            if retries {
                let error = ErrorCode::RequestTimedOut;
                bench.say(P1, Event::BatchRetried { partition: P, attempt: 1, error, base_sequence: None });
            }
            assert_eq!(bench.judge.recovery(bench.now()), recovery);
            bench.ack(P1, 0, 1);
            assert_eq!(bench.judge.recovery(bench.now()), recovery, "consumers need time for a late record");
            bench.wait(4);
            assert_eq!(bench.judge.recovery(bench.now()), Settled);
        }
    }

    #[test]
    fn a_partition_that_the_audit_could_not_write_is_reported() {
        let mut bench = Bench::of(INFO.name).begun();
        bench.phase(Phase::Audit);
        assert_eq!(bench.unsettled().len(), 1);
        bench.send(P9, 0).ack(P9, 0, 0).finish();
        assert_eq!(bench.fired(), 0);
    }
}
