//! When messages waited for the bandwidth of a machine.

use std::{collections::BTreeMap, ops::Range};

use trial_model::{
    time::Instant,
    units::{NodeId, NodeRole},
};

use super::{Network, link::FULL};
use crate::{
    acted::{ActedSetting, Harm, SettingEffect},
    check::{Label, Violation, Wait},
    judge::findings::Finding,
    scenario::{faults::Direction, values::Bandwidth},
    trace::names::RunNames,
    words::brief,
};

/// A message that takes so many nanoseconds can stall a node.
const STALL: u64 = 1_000_000_000;

/// The limit of one direction of a machine's network interface.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct InterfaceLimit {
    /// The machine. That of a combined node has the name of its broker.
    pub machine: NodeId,
    /// The direction.
    pub direction: Direction,
    /// Bytes per second.
    pub bandwidth: u64,
    /// Its index in `topology.network.machines`. `None` if a fault sets it.
    pub entry: Option<usize>,
}

/// A time in which the messages from one node to another waited for a network interface.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Saturation {
    /// The sender and the receiver.
    pub ends: (NodeId, NodeId),
    /// The interface.
    pub limit: InterfaceLimit,
    /// The time.
    pub during: Range<Instant>,
    /// The most connections that shared the interface.
    pub connections: usize,
    /// The longest wait of a message, in nanoseconds.
    pub longest: u64,
}

#[derive(Clone, Debug, Default)]
pub(super) struct Saturations(BTreeMap<(InterfaceLimit, NodeId, NodeId), Vec<Saturation>>);

impl Saturations {
    /// A message has waited `during` this time for an interface with so many connections.
    pub(super) fn note(
        &mut self,
        ends: (NodeId, NodeId),
        (limit, connections): (InterfaceLimit, usize),
        during: Range<Instant>,
    ) {
        let (known, longest) =
            (self.0.entry((limit, ends.0, ends.1)).or_default(), during.end.0 - during.start.0);
        match known.last_mut().filter(|it| during.start.0 <= it.during.end.0 + FULL) {
            Some(it) => {
                it.during.end = during.end;
                (it.connections, it.longest) = (it.connections.max(connections), it.longest.max(longest));
            }
            None => known.push(Saturation { ends, limit, during, connections, longest }),
        }
    }
}

impl Saturation {
    /// As the cause of a wait, in words.
    pub(crate) fn cause(&self, names: &RunNames) -> String {
        let Saturation { limit, connections, longest, .. } = self;
        format!(
            "the {} bandwidth of {} ({}) was saturated by {connections} connection{}: a message took up to {}",
            limit.direction.adjective(),
            names.node_name(limit.machine),
            Bandwidth(limit.bandwidth),
            if *connections == 1 { "" } else { "s" },
            brief(*longest)
        )
    }

    /// Takes the blame for a violation whose node waits for these messages. Neither it nor its peer has done wrong.
    pub(crate) fn explain(&self, violation: &mut Violation, names: &RunNames) {
        let (ends, at) = ([self.ends.0, self.ends.1], violation.at);
        let is_stalled =
            self.longest >= STALL && self.during.start <= at && at.0 <= self.during.end.0 + STALL;
        // A write also waits for the messages between its leader and a follower.
        let is_replication = violation.finding == Finding::HealthyPartitionUnwritable
            && ends.iter().all(|it| it.role() == NodeRole::Broker);
        let waits = |it: &mut Wait| {
            let is_own = ends.contains(&it.node);
            is_stalled && it.peer.map_or(is_own, |peer| ends.contains(&peer) && (is_own || is_replication))
        };
        if violation.evidence.wait.take_if(waits).is_some() {
            *violation = violation.clone().line(Label::Cause, self.cause(names));
            violation.headline = violation.headline.replace(" although the partition is healthy", "");
        }
    }

    /// The setting that has acted. `None` if a fault has set the limit.
    pub(in crate::world) fn setting(&self, names: &RunNames) -> Option<ActedSetting> {
        Some(ActedSetting {
            key: "network.machines.bandwidth".into(),
            owner: format!("topology.network.machines.{}.bandwidth", self.limit.entry?),
            value: Bandwidth(self.limit.bandwidth).to_string(),
            how: SettingEffect::Limited,
            what: format!("held {} messages back", self.limit.direction.adjective()),
            harms: vec![Harm::SlowWrites, Harm::SlowReads, Harm::SlowReplicas],
            nodes: vec![names.node_name(self.limit.machine)],
            times: 1,
            first: self.during.start.0,
            last: self.during.end.0,
            longest: self.longest,
            ..ActedSetting::default()
        })
    }
}

impl Network {
    /// All times in which messages waited for the bandwidth of a machine.
    pub fn saturations(&self) -> Vec<Saturation> {
        self.interfaces.iter().flat_map(|it| it.saturations.0.values().flatten().cloned()).collect()
    }
}
