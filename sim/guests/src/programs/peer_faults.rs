//! The faults of a program's lookups and connections: their beginning, their end, and what they have met.

use std::{collections::BTreeMap, net::Ipv4Addr, time::Duration};

use trial_judge::wire::WireFact;
use trial_model::{machine::ConnectionId, time::Instant, units::NodeId};
use trial_programs::{LookupFault, NameServer};
use trial_scenario::{
    faults::{
        break_connection::Breakage,
        dns_failure::{DnsError, NEGATIVE_TTL},
    },
    words::moment,
};
use trial_trace::names::VERIFY;
use trial_world::{
    World,
    director::stack_faults::{PeerFault, StackControl},
    network::{FaultId, Network, StreamEnd},
};

use super::{Programs, guest::Guest};
use crate::{contacts::Contacts, judging::tell_judge};

/// How long a correct client may wait on a half-open connection. JoinGroup has `max.poll.interval.ms` and 5 s.
const LONGEST_TIMEOUT: Duration = Duration::from_secs(310);

/// What one program has had to do with other nodes.
#[derive(Default)]
pub struct Peers {
    pub contacts: Contacts,
    /// All faults that have begun.
    pub faults: Vec<ActiveFault>,
    /// When it last dialled each address that a node has left.
    pub former_addresses: BTreeMap<(NodeId, Ipv4Addr), Instant>,
    /// When it was last seen to wait for each peer on a half-open connection, after the faults.
    half_open: BTreeMap<NodeId, Instant>,
    /// Until when it may remember a failed lookup.
    lookups_fail_until: Instant,
    /// The last [`WireFact::Hindered`].
    hindered_until: Instant,
}

pub struct ActiveFault {
    pub id: FaultId,
    name: String,
    began: Instant,
    pub fault: PeerFault,
    pub is_over: bool,
    /// When it first had an effect.
    pub hit: Option<Instant>,
    /// How many requests it has counted.
    pub requests: u32,
    /// The connection that it resets at its end.
    pub resets: Option<ConnectionId>,
}

impl ActiveFault {
    /// When its effect on one request ends.
    fn felt_until(&self) -> Option<Instant> {
        let PeerFault::Request(_, it) = &self.fault else { return None };
        Some(self.hit? + if let Breakage::Delay(by) = it.how { by.0 } else { Duration::ZERO })
    }

    /// Whether it keeps a connection silent until it ends.
    fn silences(&self) -> bool {
        let has_lost = matches!(self.fault, PeerFault::HalfOpen(_)) && self.hit.is_some();
        !self.is_over && (has_lost || self.resets.is_some())
    }
}

impl Peers {
    pub fn active(&mut self, id: FaultId) -> Option<&mut ActiveFault> {
        self.faults.iter_mut().find(|it| it.id == id && !it.is_over)
    }

    /// Ends a step. Returns until when a failed lookup may keep the program from its work.
    pub(crate) fn note_lookups(&mut self, now: Instant, server: &mut NameServer) -> Instant {
        let hits = std::mem::take(&mut server.hits);
        for id in &hits {
            if let Some(active) = self.active(FaultId(*id)) {
                active.hit.get_or_insert(now);
            }
        }
        if !hits.is_empty() {
            self.lookups_fail_until = now + NEGATIVE_TTL;
        }
        self.lookups_fail_until
    }
}

impl Guest {
    /// Until when the faults that are aimed at it have an effect, if that has changed.
    pub(super) fn hindrance(&mut self, now: Instant) -> Option<WireFact> {
        let (peers, of_requests) = (&mut self.connections.peers, &self.connections.observer.exchanges.faults);
        let is_held = peers.faults.iter().any(ActiveFault::silences)
            && self.connections.all.values().any(|it| it.turn.is_lost);
        let before = if peers.hindered_until == Instant::FOREVER { now } else { peers.hindered_until };
        let hits = peers.faults.iter().filter_map(ActiveFault::felt_until).chain(of_requests.last_hit());
        let until = if is_held {
            Instant::FOREVER
        } else {
            hits.fold(before.max(peers.lookups_fail_until), Instant::max)
        };
        (std::mem::replace(&mut peers.hindered_until, until) != until).then_some(WireFact::Hindered { until })
    }

    /// Whether it waits on a half-open connection, and a default timeout of Kafka's clients may still end that.
    pub(super) fn awaits_timeout(&mut self, now: Instant) -> bool {
        let peers = &mut self.connections.peers;
        let waiting = self.connections.all.iter().filter(|it| it.1.turn.is_lost && it.1.waits(now));
        peers.half_open.extend(waiting.map(|(key, _)| (key.0, now)));
        peers.half_open.values().any(|at| *at == now)
            && peers.faults.iter().any(|it| now.since(it.began) < LONGEST_TIMEOUT)
    }

    fn begin_peer_fault(
        &mut self,
        now: Instant,
        (id, name): (FaultId, String),
        fault: PeerFault,
        network: &mut Network,
    ) {
        let mut hit = None;
        match &fault {
            PeerFault::Dns(it) => {
                let rcode = match it.error {
                    DnsError::Nxdomain => Some(NameServer::NXDOMAIN),
                    DnsError::Servfail => Some(NameServer::SERVFAIL),
                    DnsError::Timeout => None,
                };
                self.machine
                    .sockets
                    .name_server
                    .faults
                    .insert(id.0, LookupFault { name: it.host.clone(), rcode });
            }
            PeerFault::HalfOpen(peers) => {
                for (&(peer, end), it) in &mut self.connections.all {
                    if let StreamEnd::Client(channel) = end
                        && it.is_open
                        && peers.contains(peer)
                        && let Some(connection) = network.connection(now, self.node, peer, channel)
                    {
                        network.sever(now, connection, Some(id));
                        (it.turn.is_lost, hit) = (true, Some(now));
                    }
                }
            }
            PeerFault::Request(..) => {}
        }
        let active =
            ActiveFault { id, name, began: now, fault, is_over: false, hit, requests: 0, resets: None };
        self.connections.peers.faults.push(active);
    }

    fn end_peer_fault(&mut self, now: Instant, id: FaultId, network: &mut Network) {
        let Some(active) = self.connections.peers.active(id) else { return };
        active.is_over = true;
        active.resets.into_iter().for_each(|it| network.reset(now, it));
        network.end(id, now);
        self.machine.sockets.name_server.faults.remove(&id.0);
    }
}

impl Programs {
    pub(super) fn apply_to_peers(&mut self, world: &mut World, node: NodeId, control: StackControl) {
        if node == VERIFY {
            return;
        }
        let (now, network) = (world.now(), &mut world.network);
        match (control, self.place_of(node)) {
            (StackControl::Admit(_), _) => return,
            (StackControl::Begin(id, name, fault), Some(place)) => {
                self.guests[place].begin_peer_fault(now, (id, name), fault, network)
            }
            (StackControl::End(id), Some(place)) => self.guests[place].end_peer_fault(now, id, network),
            (StackControl::Pace(_, Some(factor @ 2..)), None) => {
                let next = self.services.begin_burst(now, node, factor);
                return next.into_iter().for_each(|next| world.look_at(world.index_of(node), next));
            }
            (StackControl::Move, _) => {
                self.addresses.renumber(node);
                for guest in &mut self.guests {
                    guest.machine.sockets.address = self.addresses.present(guest.node);
                    guest.machine.sockets.name_server.hosts.clone_from(&self.addresses.hosts);
                }
            }
            _ => {}
        }
        let hindrance = self.place_of(node).and_then(|place| self.guests[place].hindrance(now));
        tell_judge(world, node, hindrance);
    }

    /// Adds to the outcome what the programs have used, and to each fault what it has met.
    pub(super) fn report_peers(&mut self, world: &mut World) {
        let mut faults = Vec::new();
        for guest in self.guests.iter_mut().filter(|it| it.node != VERIFY) {
            let (name, mut peers) =
                (world.names.node_name(guest.node), std::mem::take(&mut guest.connections.peers));
            for ((node, address), at) in peers.former_addresses {
                let (node, at) = (world.names.node_name(node), moment(at.0));
                self.outcome
                    .notes
                    .push(format!("{name} still dialled {address} at {at}, the former address of {node}"));
            }
            for (node, at) in peers.half_open {
                let (node, at) = (world.names.node_name(node), moment(at.0));
                self.outcome
                    .notes
                    .push(format!("{name} still waited at {at} on a half-open connection to {node}"));
            }
            peers.contacts.is_server = guest.machine.sockets.has_served();
            faults.append(&mut peers.faults);
            peers.contacts.names = std::mem::take(&mut guest.machine.sockets.name_server.asked);
            self.outcome.contacts.insert(name, peers.contacts);
        }
        // Of several instances, the one that was hit first counts.
        faults.sort_by_key(|it| (it.id, it.hit.unwrap_or(Instant::FOREVER)));
        faults.dedup_by_key(|it| it.id);
        for it in faults {
            let Some(record) = world.director.fault_record(&it.name, it.began) else { continue };
            record.hit = it.hit.is_some();
            record.what += &match (it.fault, it.hit) {
                (PeerFault::HalfOpen(_), Some(_)) => continue,
                (_, Some(at)) => format!(" (hit at {})", moment(at.0)),
                (PeerFault::Dns(_), None) => ": no effect, there was no such lookup".into(),
                (PeerFault::HalfOpen(_), None) => ": no effect, none was open".into(),
                (PeerFault::Request(_, it), None) if it.response => {
                    ": no effect, there was no such response".into()
                }
                (PeerFault::Request(..), None) => ": no effect, there was no such request".into(),
            };
        }
    }

    /// Whether a fault has waited for a request, a lookup or a connection, and has met none so far.
    pub(super) fn has_missed(&self, id: &str, since: Instant) -> bool {
        let hits = self.guests.iter().map(|it| &it.connections).flat_map(|of| {
            let own = of.peers.faults.iter().filter(|it| it.name == id && it.began == since);
            own.map(|it| it.hit.is_some()).chain(of.observer.exchanges.faults.has_hit(id, since))
        });
        hits.max() == Some(false)
    }
}
