//! What faults have done to wall clocks.

use std::{collections::BTreeMap, time::Duration};

use trial_model::{
    time::Instant,
    units::{NodeId, NodeRole},
};
use trial_trace::world_event::WorldEvent;

use crate::setup::JudgeSetup;

#[derive(Default)]
pub struct Clocks {
    /// The id and the nodes of each active `clock_offset`.
    offsets: Vec<(String, Vec<NodeId>)>,
    /// When a server's clock is back at the latest time that its process has seen. Until then its timeouts may stand still.
    catches_up: BTreeMap<NodeId, Instant>,
}

impl Clocks {
    pub(super) fn world(&mut self, now: Instant, setup: &JudgeSetup, event: &WorldEvent) {
        let shift = |all: &[(String, i64)], id: &str| all.iter().find(|it| it.0 == id).map(|it| it.1);
        match event {
            WorldEvent::FaultBegan { id, nodes: Some(nodes) } => {
                let roles =
                    setup.combined.all_roles(&setup.combined.processes(&Vec::from_iter(nodes.iter())));
                if let Some(by) = shift(&setup.clock_jumps, id) {
                    self.shift(now, &roles, by);
                } else if let Some(by) = shift(&setup.clock_offsets, id) {
                    self.shift(now, &roles, by);
                    self.offsets.push((id.clone(), roles));
                }
            }
            WorldEvent::FaultEnded { id } => {
                let active = self.offsets.iter().position(|it| it.0 == *id);
                if let Some((at, by)) = active.zip(shift(&setup.clock_offsets, id)) {
                    let (_, roles) = self.offsets.remove(at);
                    self.shift(now, &roles, by.saturating_neg());
                }
            }
            WorldEvent::NodeStarted { node } | WorldEvent::NodeStopped { node, .. } => {
                self.catches_up.remove(node);
            }
            _ => {}
        }
    }

    fn shift(&mut self, now: Instant, nodes: &[NodeId], by: i64) {
        let span = Duration::from_nanos(by.unsigned_abs());
        for node in nodes.iter().filter(|it| matches!(it.role(), NodeRole::Broker | NodeRole::Controller)) {
            let behind = self.caught_up(*node).since(now);
            if by < 0 {
                self.catches_up.insert(*node, now + behind.saturating_add(span));
            } else if !behind.is_zero() {
                self.catches_up.insert(*node, now + behind.saturating_sub(span));
            }
        }
    }

    /// From when no jump back delays the timeouts of this server.
    pub(crate) fn caught_up(&self, server: NodeId) -> Instant {
        self.catches_up.get(&server).copied().unwrap_or(Instant::ZERO)
    }

    /// The same for all servers.
    pub(crate) fn all_caught_up(&self) -> Instant {
        self.catches_up.values().copied().max().unwrap_or(Instant::ZERO)
    }
}

#[cfg(test)]
mod tests {
    use trial_trace::world_event::{Stop, WorldEvent};

    use crate::testing::*;

    const MINUTE: i64 = 60_000_000_000;

    fn shifted(check: &'static str, fault: &str, voter: u32) -> Bench {
        let mut bench = Bench::with(check, |setup| {
            setup.clock_jumps = vec![("back".into(), -MINUTE), ("forth".into(), MINUTE)];
            setup.clock_offsets = vec![("behind".into(), -MINUTE), ("ahead".into(), MINUTE)];
        })
        .begun();
        bench.world(WorldEvent::FaultBegan { id: fault.into(), nodes: Some(voters(&[voter])) });
        bench.world(WorldEvent::FaultEnded { id: fault.into() });
        bench
    }

    #[test]
    fn a_leader_resigns_late_only_while_its_own_clock_catches_up() {
        for (voter, later, fired) in [(1, 0, 0), (2, 0, 1), (1, 60, 1)] {
            let mut bench = shifted("quorum_leader_has_majority", "back", voter);
            bench.wait(later).stop(c(2), Stop::Crash).stop(c(3), Stop::Crash).wait(30);
            assert_eq!(bench.fired(), fired, "{later} s after the jump of controller {voter}");
            assert_eq!(bench.wait(60).fired(), 1);
        }
    }

    #[test]
    fn writes_may_wait_only_while_a_clock_catches_up() {
        for (fault, later, fired) in
            [("back", 0, 0), ("back", 60, 1), ("forth", 0, 1), ("behind", 0, 1), ("ahead", 0, 0)]
        {
            let mut bench = shifted("writes_are_available", fault, 1);
            assert_eq!(bench.wait(later).send(P1, 0).wait(60).fired(), fired, "{later} s after `{fault}`");
        }
    }
}
