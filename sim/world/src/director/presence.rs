//! Which clients belong to a cluster at a given time: those that a failover moves, and the mirror.

use std::collections::VecDeque;

use trial_model::{command::NodeCommand, time::Instant, units::NodeId};
use trial_scenario::Scenario;

use super::{Control, plan::TICK, workload::MIRROR};

/// When clients come and go. In a scenario with one cluster, all are always there.
#[derive(Debug, Default)]
pub struct Presence {
    /// The clients that a failover moves.
    moving: Vec<NodeId>,
    /// From when to when they belong to this cluster.
    here: (Instant, Instant),
    /// What ends or starts their processes, in order.
    agenda: VecDeque<(Instant, Control)>,
    /// Whether the mirror has begun its work, and has not been stopped for good.
    pub(super) has_mirror: bool,
}

impl Presence {
    /// The comings and goings in the first cluster of a scenario.
    pub fn of(scenario: &Scenario) -> Presence {
        let Some(failover) = scenario.failover() else { return Presence::default() };
        let clients =
            scenario.clients().into_iter().filter(|it| scenario.moves(&scenario.workload[it.actor]));
        let moving: Vec<NodeId> = clients.map(|client| client.id).collect();
        let origin = Instant::ZERO + scenario.head_start().unwrap_or_default();
        let (at, done) = (origin + failover.at.0, origin + failover.done().0);
        let each =
            |at: Instant, control: fn(NodeId) -> Control| moving.iter().map(move |it| (at, control(*it)));
        let (here, agenda) = if scenario.is_target() {
            ((done, Instant::FOREVER), each(done, Control::Start).collect())
        } else {
            let asks = each(at, |node| Control::Tell(node, NodeCommand::Shutdown));
            let kills =
                each(done.max(at + TICK), |node| Control::Crash { node, power: false, lose_disk: false });
            ((Instant::ZERO, at), asks.chain(kills).collect())
        };
        Presence { moving, here, agenda, has_mirror: false }
    }

    /// Whether no process of a node may start at `now`, and its application does nothing.
    pub(super) fn is_away(&self, node: NodeId, now: Instant) -> bool {
        match node {
            MIRROR => !self.has_mirror,
            _ => self.moving.contains(&node) && !(self.here.0..self.here.1).contains(&now),
        }
    }

    #[inline]
    pub(super) fn next_due(&self) -> Option<Instant> {
        self.agenda.front().map(|(due, _)| *due)
    }

    /// Appends everything that is due at `now` to `out`.
    pub(super) fn due(&mut self, now: Instant, out: &mut Vec<Control>) {
        while let Some((_, control)) = self.agenda.pop_front_if(|(due, _)| *due <= now) {
            out.push(control);
        }
    }
}
