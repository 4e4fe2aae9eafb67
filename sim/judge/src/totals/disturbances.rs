//! When was the cluster disturbed by faults?
//!
//! A disturbance begins with a fault. It ends when the fault has ended and the cluster has recovered from it: all
//! brokers and controllers run, and every partition has its leader and all replicas in sync.
//!
//! In a start under load, clients work while the cluster still starts. That is no disturbance, so waiting counts only once
//! the cluster is up.

use trial_model::time::Instant;
use trial_trace::world_event::{Phase, WorldEvent};

use crate::scene::{Scene, is_led};

/// The disturbances of a run.
#[derive(Debug, Default)]
pub(crate) struct Disturbances {
    /// The faults that have ended, and the times in which the cluster had not recovered. In no order.
    spans: Vec<(Instant, Instant)>,
    /// The faults without an end so far. Some have none, such as a crash.
    faults: Vec<(String, Instant)>,
    /// Since when the cluster is known not to have recovered.
    unhealthy: Option<Instant>,
    /// Whether a fault has begun.
    has_begun: bool,
    /// Whether all faults have ended, apart from those that have no end.
    are_over: bool,
    /// When the cluster was up for the first time, or a fault kept it from that.
    up: Option<Instant>,
}

impl Disturbances {
    /// Takes an event of the simulated world.
    pub(super) fn world(&mut self, at: Instant, event: &WorldEvent) {
        match event {
            WorldEvent::FaultBegan { id, .. } => {
                self.has_begun = true;
                self.up.get_or_insert(at);
                // Until the next look at the cluster.
                self.unhealthy.get_or_insert(at);
                self.faults.push((id.clone(), at));
            }
            WorldEvent::FaultEnded { id } => {
                if let Some(nth) = self.faults.iter().position(|(fault, _)| fault == id) {
                    self.spans.push((self.faults.remove(nth).1, at));
                }
            }
            WorldEvent::PhaseBegan(Phase::Settle) => self.are_over = true,
            _ => {}
        }
    }

    /// Looks whether the cluster has recovered.
    pub(super) fn tick(&mut self, scene: Scene<'_>) {
        if self.up.is_none() {
            let has_topic =
                || scene.cluster.partitions.iter().any(|it| !scene.cluster.is_internal(it.id.topic));
            self.up = (has_topic() && has_recovered(scene)).then_some(scene.at);
        }
        if !self.has_begun {
            return;
        }
        match (self.unhealthy, has_recovered(scene)) {
            (None, false) => self.unhealthy = Some(scene.at),
            (Some(since), true) => {
                self.spans.push((since, scene.at));
                self.unhealthy = None;
            }
            _ => {}
        }
    }

    /// From when on waiting counts.
    pub(super) fn up(&self) -> Instant {
        self.up.unwrap_or(Instant::ZERO)
    }

    /// All disturbances up to `now`: apart from each other, and in order.
    pub(super) fn until(&self, now: Instant) -> Vec<(Instant, Instant)> {
        let mut spans = self.spans.clone();
        spans.extend(self.unhealthy.map(|since| (since, now)));
        // Faults that are still active when the run is cut short. A crash has no end either.
        let active = self.faults.iter().filter(|_| !self.are_over);
        spans.extend(active.map(|(_, at)| (*at, now)));
        spans.sort_unstable();
        let mut joined: Vec<(Instant, Instant)> = Vec::new();
        for (from, to) in spans {
            match joined.last_mut() {
                Some(last) if from <= last.1 => last.1 = last.1.max(to),
                _ => joined.push((from, to)),
            }
        }
        joined
    }
}

/// Whether something from `from` to `to` falls into one of the `disturbances`, which are apart and in order.
pub(super) fn touches(disturbances: &[(Instant, Instant)], from: Instant, to: Instant) -> bool {
    let next = disturbances.partition_point(|(_, end)| *end < from);
    disturbances.get(next).is_some_and(|(begin, _)| *begin <= to)
}

/// Whether all brokers and controllers run, and every partition has its leader and all replicas in sync.
fn has_recovered(scene: Scene<'_>) -> bool {
    let cluster = scene.cluster;
    let runs = |node| cluster.process(node).is_some_and(|process| process.is_running());
    scene.setup.controllers.iter().all(|node| runs(*node))
        && cluster.brokers().all(|(_, broker)| broker.process.is_running() && broker.serves())
        && cluster.partitions.iter().filter(|partition| !partition.deleted).all(|partition| {
            let in_sync = partition.truth.as_ref().is_none_or(|it| it.isr.len() == it.replicas.len());
            in_sync && is_led(scene, partition)
        })
}

#[cfg(test)]
mod tests {
    use trial_trace::world_event::Stop;

    use super::*;
    use crate::testing::*;

    fn seconds(spans: &[(Instant, Instant)]) -> Vec<(u64, u64)> {
        spans.iter().map(|(from, to)| (from.0 / 1_000_000_000, to.0 / 1_000_000_000)).collect()
    }

    #[test]
    fn a_crash_disturbs_until_the_broker_is_back() {
        let mut bench = Bench::of("isr_is_full").begun();
        bench.wait(10).world(WorldEvent::FaultBegan { id: "kill".into(), nodes: None });
        bench.stop(b(2), Stop::Crash).wait(5).join(2).wait(10).phase(Phase::Settle);
        let found = bench.judge.disturbances();
        assert_eq!(seconds(&found), [(10, 15)]);
        assert!(touches(&found, Instant(9_000_000_000), Instant(11_000_000_000)));
        assert!(!touches(&found, Instant(17_000_000_000), Instant(18_000_000_000)));
    }

    #[test]
    fn a_fault_disturbs_while_it_lasts_even_if_the_cluster_stays_healthy() {
        let mut bench = Bench::of("isr_is_full").begun();
        let slow = || "slow".to_string();
        bench.wait(10).world(WorldEvent::FaultBegan { id: slow(), nodes: None }).wait(20);
        bench.world(WorldEvent::FaultEnded { id: slow() }).wait(10).phase(Phase::Settle);
        assert_eq!(seconds(&bench.judge.disturbances()), [(10, 30)]);
    }
}
