//! The bandwidth of machines, which all their connections share.
//!
//! A message that has travelled its link stays here until its bytes have passed the network interfaces of its sender and
//! its receiver. Connections get max-min fair rates, which TCP approaches: those at a full interface get equal shares, and
//! what one cannot use goes to the others. So a heartbeat does not wait behind the fetch response of another connection.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use trial_model::{machine::ConnectionId, time::Instant, units::NodeId};
use trial_scenario::faults::Direction;

use super::{
    Delivery, InterfaceLimit, LinkFaultKind, MessageFault, Network,
    link::{FULL, on_grid},
    queue::{Body, Due, Occurrence, Timer},
    saturation::Saturations,
};
use crate::director::workload::BuiltInClients;

/// One direction of a connection: its id, and whether it leads to the server.
type FlowId = (ConnectionId, bool);

/// The network interfaces that have a limit, and the packets that pass them.
#[derive(Clone, Debug, Default)]
pub(super) struct Interfaces {
    /// The limits without faults.
    limits: BTreeMap<(NodeId, Direction), InterfaceLimit>,
    flows: BTreeMap<FlowId, Flow>,
    /// The flows that have lost messages. No later message may arrive.
    aborted: BTreeSet<FlowId>,
    /// Up to when the flows have advanced.
    advanced: Instant,
    /// When the next packet is through, or the rates change.
    pub(super) due: Option<Instant>,
    pub(super) saturations: Saturations,
}

/// The packets that wait in one direction of a connection. There is at least one.
#[derive(Clone, Debug)]
struct Flow {
    from: NodeId,
    to: NodeId,
    /// Each with the time at which it began to wait.
    packets: VecDeque<(Instant, Occurrence)>,
    /// How much of the first packet is through, in billionths of a byte.
    sent: u128,
    /// Bytes per second.
    rate: u64,
    /// The interface that decides the rate, and how many flows use it.
    bottleneck: Option<(InterfaceLimit, usize)>,
}

/// The size of a packet's message, in billionths of a byte.
fn size_of_packet(packet: &Occurrence) -> u128 {
    match packet {
        Occurrence::Packet { body: Body::Data(_, message), .. } => message.shape().0 as u128 * 1_000_000_000,
        _ => 0,
    }
}

impl Flow {
    /// When the first packet is through. `None` while nothing is sent.
    fn due(&self, now: Instant) -> Option<Instant> {
        let left = size_of_packet(&self.packets.front()?.1).saturating_sub(self.sent);
        let nanos = u64::try_from(left.checked_div(self.rate.into())? + 1).ok()?;
        Some(on_grid(now.0.saturating_add(nanos)))
    }
}

impl Interfaces {
    /// Sends at the present rates until `now`. Returns the packets that are through.
    fn advance(&mut self, now: Instant) -> Vec<Due> {
        let passed = now.0 - std::mem::replace(&mut self.advanced, now).0;
        let mut through = Vec::new();
        for flow in self.flows.values_mut() {
            let since = flow.packets.front().map_or(now, |it| it.0);
            if let Some(bottleneck) = flow.bottleneck.filter(|_| now.0 - since.0 >= FULL) {
                self.saturations.note((flow.from, flow.to), bottleneck, since..now);
            }
            flow.sent += u128::from(flow.rate) * u128::from(passed);
            while let Some((_, what)) = flow.packets.pop_front_if(|it| size_of_packet(&it.1) <= flow.sent) {
                flow.sent -= size_of_packet(&what);
                through.push(Due { at: now, owner: flow.to, origin: flow.from, what });
            }
        }
        self.flows.retain(|_, flow| !flow.packets.is_empty());
        through
    }

    /// Discards the packets of the flows for which `is_over` holds.
    fn abort(&mut self, is_over: impl Fn(FlowId, &Flow) -> bool) {
        self.aborted.extend(self.flows.extract_if(.., |id, flow| is_over(*id, flow)).map(|(id, _)| id));
    }

    /// What a machine without power has not sent yet is lost.
    pub(super) fn power_lost(&mut self, node: NodeId) {
        self.abort(|_, flow| flow.from == node);
    }

    /// The limits or the connections have changed. The rates follow in the next microsecond.
    pub(super) fn changed(&mut self, now: Instant) {
        let next = (!self.flows.is_empty()).then(|| on_grid(now.0 + 1));
        self.due = self.due.into_iter().chain(next).min();
    }
}

/// Gives flows max-min fair rates. Each comes with the limited interfaces that it passes.
fn share_fairly(mut open: Vec<(&mut Flow, Vec<InterfaceLimit>)>) {
    let mut users: BTreeMap<InterfaceLimit, usize> = BTreeMap::new();
    open.iter().flat_map(|it| &it.1).for_each(|limit| *users.entry(*limit).or_default() += 1);
    // The bandwidth that each interface has left, and its flows without a rate.
    let mut left: BTreeMap<InterfaceLimit, (u64, u64)> =
        users.iter().map(|(limit, flows)| (*limit, (limit.bandwidth, *flows as u64))).collect();
    while let Some((rate, tightest)) =
        left.iter().filter_map(|(limit, (bytes, flows))| Some((bytes.checked_div(*flows)?, *limit))).min()
    {
        for (flow, limits) in open.extract_if(.., |it| it.1.contains(&tightest)) {
            (flow.rate, flow.bottleneck) = (rate.max(1), Some((tightest, users[&tightest])));
            for limit in limits {
                left.entry(limit).and_modify(|it| *it = (it.0 - rate, it.1 - 1));
            }
        }
    }
}

impl Network {
    /// Limits one direction of a machine's traffic for the whole run. The last call counts.
    pub fn limit_interface(&mut self, limit: InterfaceLimit) {
        self.interfaces.get_or_insert_default().limits.insert((limit.machine, limit.direction), limit);
    }

    /// `deliver`, for a network in which some machine has a limit.
    #[inline(never)]
    pub(super) fn deliver_with_limits(&mut self, now: Instant, mut take: &mut dyn FnMut(Delivery)) {
        while let Some(at) = self.next_due().filter(|at| *at <= now)
            && let Some(mut interfaces) = self.interfaces.take()
        {
            for packet in interfaces.advance(at) {
                self.occur(packet, &mut take);
            }
            while let Some(due) = self.queue.pop_due(at) {
                if let Some(due) = self.admit(&mut interfaces, due) {
                    self.occur(due, &mut take);
                }
            }
            self.set_rates(&mut interfaces, at);
            self.interfaces = Some(interfaces);
        }
    }

    /// Takes a packet that has to wait. Returns what happens at once.
    fn admit(&mut self, interfaces: &mut Interfaces, due: Due) -> Option<Due> {
        let (from, to) = (due.origin, due.owner);
        let (id, body) = match due.what {
            Occurrence::Packet { connection, to_server, ref body, .. } => ((connection, to_server), body),
            Occurrence::Timer { peer, connection, is_server, timer: Timer::Retransmit } => {
                let moves =
                    |way: bool| interfaces.flows.get(&(connection, way)).is_some_and(|it| it.rate > 0);
                if moves(true) || moves(false) {
                    let (me, peer) = (self.place(to), self.place(peer));
                    let (link, mut wire) = self.link(due.at, me, peer);
                    link.note_progress(&mut wire, connection, is_server);
                }
                return Some(due);
            }
            Occurrence::Timer { .. } => return Some(due),
        };
        match body {
            Body::Rst => {
                interfaces.abort(|other, _| other == id);
                return Some(due);
            }
            Body::Data(..) | Body::Fin if interfaces.aborted.contains(&id) => return None,
            Body::Data(..) | Body::Fin if interfaces.flows.contains_key(&id) => {}
            Body::Data(..) if !self.limits_between(&interfaces.limits, from, to).is_empty() => {}
            _ => return Some(due),
        }
        let new = Flow { from, to, packets: VecDeque::new(), sent: 0, rate: 0, bottleneck: None };
        interfaces.flows.entry(id).or_insert(new).packets.push_back((due.at, due.what));
        None
    }

    /// The limited interfaces on the way from one node to another. Of several limits of an interface, the lowest counts.
    fn limits_between(
        &self,
        fixed: &BTreeMap<(NodeId, Direction), InterfaceLimit>,
        from: NodeId,
        to: NodeId,
    ) -> Vec<InterfaceLimit> {
        // The audit reads all records with short timeouts. It is no load of the scenario.
        if self.combined.same_process(from, to)
            || BuiltInClients::include(from)
            || BuiltInClients::include(to)
        {
            return Vec::new();
        }
        let lowest = |(node, direction): (NodeId, Direction)| {
            let machine = self.combined.process_of(node);
            let of_faults = self.faults.values().filter_map(|fault| match fault.kind {
                LinkFaultKind::Interface(way, bandwidth) if way == direction && fault.is_on(from, to) => {
                    Some(InterfaceLimit { machine, direction, bandwidth, entry: None })
                }
                _ => None,
            });
            of_faults.chain(fixed.get(&(machine, direction)).copied()).min_by_key(|it| it.bandwidth)
        };
        [(from, Direction::Out), (to, Direction::In)].into_iter().filter_map(lowest).collect()
    }

    fn set_rates(&self, interfaces: &mut Interfaces, now: Instant) {
        let is_partitioned = |flow: &Flow| {
            let cut = LinkFaultKind::Messages(MessageFault::Cut);
            self.faults.values().any(|it| it.kind == cut && it.is_on(flow.from, flow.to))
        };
        // The sender has given the connection up.
        interfaces.abort(|(id, to_server), flow| {
            let is_closed =
                matches!(flow.packets.back(), Some((_, Occurrence::Packet { body: Body::Fin, .. })));
            is_partitioned(flow) && !is_closed && !self.has_end(flow.from, flow.to, id, !to_server)
        });
        let mut limited = Vec::new();
        for (&(id, to_server), flow) in &mut interfaces.flows {
            (flow.rate, flow.bottleneck) = (if is_partitioned(flow) { 0 } else { u64::MAX }, None);
            // A receiver that has closed the connection answers the next segment with a reset. The rest is never sent.
            if flow.rate > 0 && self.has_end(flow.to, flow.from, id, to_server) {
                let limits = self.limits_between(&interfaces.limits, flow.from, flow.to);
                limited.push((flow, limits));
            }
        }
        share_fairly(limited);
        interfaces.due = interfaces.flows.values().filter_map(|flow| flow.due(now)).min();
    }

    /// Whether a machine has its end of a connection with `peer`.
    fn has_end(&self, node: NodeId, peer: NodeId, id: ConnectionId, is_server: bool) -> bool {
        let place =
            |node: NodeId| Some((*self.places[node.role() as usize].get(node.nth() as usize)?)? as usize);
        let end = || self.machines[place(node)?].links.get(place(peer)?)?.as_ref()?.find(id, is_server);
        end().is_some()
    }
}
