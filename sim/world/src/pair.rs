//! Two clusters: two worlds that advance together, and the mirror that joins them.
//!
//! Each cluster has a world of its own, with its own network, faults and checks. The mirror is a node of the target's world,
//! and its relay a node of the source's. What they hand to each other takes a microsecond, and so does a crash, a start or a
//! pause that one of them passes on. So it does not matter which world goes first within an instant.
//!
//! The mirror starts when both clusters have their topics. It ends for good with a failover, or when both clusters are at
//! rest and it has nothing left to copy. The audits wait for that.

use std::{collections::VecDeque, time::Duration};

use trial_model::{
    command::NodeCommand,
    event::HaltReason,
    machine::{Input, Relayed},
    node::Node,
    time::{Instant, earliest},
};
use trial_trace::world_event::Stop;

use super::{Life, TICK, World, director::workload::MIRROR, engine::direct::Nodes};

/// How long the mirror must have had nothing to copy. The checks allow a consumer to lag for almost as long.
const QUIET: Duration = Duration::from_secs(4);

/// What reaches a world from the other one.
#[derive(Debug)]
pub(super) enum Signal {
    Relayed(Relayed),
    Started,
    Stopped(Stop),
    Paused(bool),
    /// The mirror begins its work.
    Begin,
    /// The mirror ends for good.
    Retire,
}

/// A world's side of the mirror.
#[derive(Debug, Default)]
pub(super) struct Gate {
    /// The signals for the other world, and when they arrive.
    outbox: Vec<(Instant, Signal)>,
    inbox: VecDeque<(Instant, Signal)>,
    received: u64,
    /// Whether the mirror's process in this world had nothing to copy after its last step. A relay never has.
    is_idle: bool,
}

/// How far the mirror is in its life.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Stage {
    Waiting,
    Working,
    Retired,
}

/// The second world, which the first one drives.
pub(super) struct Partner {
    world: World,
    nodes: Nodes,
    mirror: Stage,
    /// When the mirror ends at the latest.
    retires: Instant,
    /// When it last had something to copy.
    busy: Instant,
}

impl World {
    /// Joins the world of a second cluster to this one. The mirror ends at `retires` at the latest.
    pub fn join(&mut self, mut other: World, retires: Instant) {
        for world in [&mut *self, &mut other] {
            world.gate = Some(Box::default());
        }
        let (nodes, busy) = (Nodes::default(), Instant::ZERO);
        self.partner = Some(Box::new(Partner { world: other, nodes, mirror: Stage::Waiting, retires, busy }));
    }

    /// Takes back the world of the second cluster, when the run is over.
    pub fn take_partner(&mut self) -> Option<World> {
        Some(self.partner.take()?.world)
    }

    /// [`World::next_instant`] with a second world, which first runs up to that instant, or to its end.
    pub(super) fn next_instant_of_pair(&mut self) -> Option<Instant> {
        self.close_instant();
        self.run_partner();
        let next = self.begin_instant();
        if next.is_none() && self.director.is_complete() {
            self.run_partner();
        }
        next
    }

    fn run_partner(&mut self) {
        let Some(mut partner) = self.partner.take() else { return };
        while !self.ended || self.director.is_complete() {
            self.hand_over(&mut partner.world);
            partner.world.hand_over(self);
            partner.steer(self);
            let Some(theirs) = partner.world.next_due() else { break };
            if self.next_due().is_some_and(|ours| ours <= theirs) {
                break;
            }
            // The partner stays in its place, so that a panic of its nodes does not lose it.
            let Partner { world, nodes, .. } = &mut **self.partner.insert(partner);
            if world.begin_instant().is_some() {
                nodes.step(world);
                world.close_instant();
            }
            // The first violation of a run that stops there ends both worlds.
            self.ended |= world.ended && world.director.stops_at_first() && !world.director.is_complete();
            partner = self.partner.take().expect("it was just put there");
        }
        self.partner = Some(partner);
    }

    fn hand_over(&mut self, to: &mut World) {
        if let (Some(from), Some(to)) = (&mut self.gate, &mut to.gate) {
            to.inbox.extend(from.outbox.drain(..));
        }
    }

    /// Sends a signal to the other world, if there is one.
    pub(super) fn signal(&mut self, signal: Signal) {
        if let Some(gate) = &mut self.gate {
            gate.is_idle &= !matches!(signal, Signal::Stopped(_));
            gate.outbox.push((self.now + TICK, signal));
        }
    }

    /// Notes whether the mirror has something to copy after its step.
    pub(super) fn mirror_stepped(&mut self, node: &Node) {
        if let Some(gate) = &mut self.gate {
            gate.is_idle = if let Node::Mirror(mirror) = node { mirror.is_idle() } else { true };
        }
    }

    /// When the next signal arrives.
    #[inline]
    pub(super) fn next_signal(&self) -> Option<Instant> {
        self.gate.as_ref()?.inbox.front().map(|(due, _)| *due)
    }

    /// Carries out the signals that are due. What follows from them is not passed back.
    pub(super) fn take_signals(&mut self) {
        let Some(mut gate) = self.gate.take() else { return };
        let index = self.index_of(MIRROR);
        while let Some((_, signal)) = gate.inbox.pop_front_if(|(due, _)| *due <= self.now) {
            match signal {
                Signal::Relayed(_) if self.slots[index].life == Life::Down => {}
                Signal::Relayed(relayed) => {
                    gate.received += 1;
                    let input = Input::Told(NodeCommand::Relayed(relayed).into());
                    self.slots[index].receive(self.now, MIRROR, gate.received, input);
                    self.instant.ready.push(index);
                }
                Signal::Started => self.begin_process(index),
                Signal::Stopped(how) => {
                    gate.is_idle = false;
                    self.end_process(index, how, false);
                }
                Signal::Paused(paused) => self.set_paused(index, paused),
                Signal::Begin => {
                    self.director.admit_mirror();
                    self.begin_process(index);
                }
                Signal::Retire => {
                    self.director.retire_mirror();
                    self.end_process(index, Stop::Halted(HaltReason::Shutdown), false);
                }
            }
        }
        self.gate = Some(gate);
    }
}

impl Partner {
    /// Starts the mirror, or ends it. This waits until both worlds are done with an instant.
    fn steer(&mut self, first: &mut World) {
        let now = first.now.max(self.world.now);
        let next = earliest(first.next_due(), self.world.next_due());
        if self.mirror == Stage::Retired || next.is_none_or(|next| next <= now) {
            return;
        }
        let both = |holds: fn(&World) -> bool| holds(first) && holds(&self.world);
        if !both(|it| it.gate.as_ref().is_some_and(|gate| gate.is_idle) && it.director.is_past_chaos()) {
            self.busy = now;
        }
        let is_done = now.since(self.busy) >= QUIET && both(|it| it.director.was_at_rest());
        let retires = self.retires + first.director.postponed.max(self.world.director.postponed);
        let (at, signal): (Instant, fn() -> Signal) = if is_done || next >= Some(retires) {
            self.mirror = Stage::Retired;
            (if is_done { now } else { retires }, || Signal::Retire)
        } else if self.mirror == Stage::Waiting && both(|it| it.director.has_set_up_topics()) {
            self.mirror = Stage::Working;
            (now, || Signal::Begin)
        } else {
            return;
        };
        for gate in [&mut first.gate, &mut self.world.gate].into_iter().flatten() {
            gate.inbox.push_back((at + TICK, signal()));
        }
    }
}
