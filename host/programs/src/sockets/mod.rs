//! The sockets of a machine: who has them, and who must hear of their changes. None of them is a real socket.
//!
//! - `socket`: one socket, and what `poll` says of it.
//! - `calls`: which function carries out which call.
//! - `addresses`: IP addresses and ports.
//! - `tcp`, `flow`: the states of a connection; its buffers, acknowledgements and timers.
//! - `network`: what the machine's caller does to connections with other machines.
//! - `udp`, `name_server`, `unix`, `netlink`: the other protocols.
//! - `receiving`: `recvmsg` for all of them.
//! - `options`, `interfaces`, `tables`: `getsockopt`, the `ioctl`s of interfaces, and `/proc/net`.

mod socket;
mod calls;
mod addresses;
mod tcp;
mod flow;
mod network;
mod udp;
mod name_server;
mod unix;
mod netlink;
mod receiving;
mod options;
mod interfaces;
mod tables;

use std::{
    collections::{BTreeMap, BTreeSet},
    net::Ipv4Addr,
    os::fd::OwnedFd,
    sync::Arc,
};

use rustix::io::{Errno, Result};
use trial_loader::line::{Interest, SocketNews, View};

use self::socket::{Edge, Packet, Protocol, Socket, State};
pub use self::{
    name_server::{LookupFault, NameServer},
    network::Ending,
};
use crate::{Refusal, Report};

const SECOND: u64 = 1_000_000_000;

/// A socket of a machine. The numbers count the sockets of all its processes, and are the same in every run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct SocketId(u64);

/// The sockets of a machine.
pub struct Sockets {
    /// The address of `eth0`. It may change while no process runs.
    pub address: Ipv4Addr,
    /// Answers its DNS queries.
    pub name_server: NameServer,
    /// Whether other machines also reach its TCP listeners on localhost, as if they were on the same host.
    pub shares_loopback: bool,
    all: BTreeMap<SocketId, Box<Socket>>,
    created: u64,
    last_port: u16,
    /// The ports at which a process has ever listened.
    listened: BTreeSet<u16>,
    /// Closed connections that still hold their port, and until when.
    time_wait: BTreeMap<addresses::Binding, u64>,
    /// When TCP must look at a socket again.
    timers: BTreeMap<SocketId, u64>,
    now: u64,
    wall_offset: u64,
    chance: u64,
    /// The process whose call is carried out.
    caller: i32,
    /// Its effective user and group.
    pub(crate) caller_ids: [u32; 2],
    /// The descriptors that the caller has just received.
    parcel: Option<Arc<OwnedFd>>,
    /// Whether descriptors were closed in flight during this turn. One may be the last end of a pipe.
    has_dropped_rights: bool,
    unheard: BTreeMap<i32, Unheard>,
    /// The processes with news.
    pub(crate) woken: BTreeSet<i32>,
    pub(crate) reports: Vec<Report>,
}

/// What a process has not heard yet.
#[derive(Clone, Default)]
struct Unheard {
    sockets: BTreeSet<SocketId>,
    interests: BTreeMap<(u64, u64, i32), Interest>,
}

impl Sockets {
    pub(crate) fn new(address: Ipv4Addr) -> Sockets {
        let (all, listened, time_wait, timers, unheard, woken, reports) = Default::default();
        Sockets {
            address,
            all,
            shares_loopback: false,
            name_server: NameServer::default(),
            created: 0,
            last_port: 0,
            listened,
            time_wait,
            timers,
            now: 0,
            wall_offset: 0,
            chance: 0,
            caller: 0,
            caller_ids: [0; 2],
            parcel: None,
            has_dropped_rights: false,
            unheard,
            woken,
            reports,
        }
    }

    /// Whether a process still holds a socket.
    pub fn has(&self, id: SocketId) -> bool {
        self.all.get(&id).is_some_and(|it| !it.holders.is_empty())
    }

    pub(crate) fn forget_all(&mut self) {
        (self.all, self.time_wait, self.timers, self.parcel, self.unheard, self.woken) = Default::default();
    }

    pub(crate) fn inherit(&mut self, parent: i32, child: i32) {
        for socket in self.all.values_mut().filter(|it| it.holders.contains(&parent)) {
            socket.holders.insert(child);
        }
        self.unheard.insert(child, self.unheard.get(&parent).cloned().unwrap_or_default());
    }

    /// A process is gone.
    pub(crate) fn release_all(&mut self, process: i32) {
        self.find_all(|it| it.holders.contains(&process))
            .into_iter()
            .for_each(|id| self.release(id, process));
        self.unheard.remove(&process);
        self.woken.remove(&process);
    }

    /// A process has ended its turn.
    pub(crate) fn end_turn(&mut self) {
        if std::mem::take(&mut self.has_dropped_rights) {
            self.woken.extend(self.unheard.keys());
        }
    }

    /// Whether nothing waits for the network, or for the end of the turn.
    pub(crate) fn is_quiet(&self) -> bool {
        self.reports.is_empty() && !self.has_dropped_rights
    }

    pub(crate) fn news_for(&mut self, process: i32) -> SocketNews {
        self.woken.remove(&process);
        let unheard = std::mem::take(self.unheard.entry(process).or_default());
        let view = |id: SocketId| match self.viewers(id).contains(&process) {
            true => self.view(id),
            false => View { socket: id.0, is_gone: true, ..View::default() },
        };
        SocketNews {
            views: unheard.sockets.into_iter().map(view).collect(),
            interests: unheard.interests.into_values().collect(),
        }
    }

    fn get(&self, id: SocketId) -> &Socket {
        &self.all[&id]
    }

    fn at(&mut self, id: SocketId) -> &mut Socket {
        self.all.get_mut(&id).expect("the socket is open")
    }

    /// The peer within the machine, unless it is closed.
    fn twin(&self, id: SocketId) -> Option<SocketId> {
        self.get(id).twin.filter(|twin| self.all.contains_key(twin))
    }

    fn find_all(&self, is_meant: impl Fn(&Socket) -> bool) -> Vec<SocketId> {
        self.all.iter().filter(|(_, it)| is_meant(it)).map(|(id, _)| *id).collect()
    }

    fn add(&mut self, socket: Socket) -> SocketId {
        self.created += 1;
        self.all.insert(SocketId(self.created), Box::new(socket));
        SocketId(self.created)
    }

    /// Gives the caller a socket.
    fn hold(&mut self, id: SocketId) {
        let caller = self.caller;
        self.at(id).holders.insert(caller);
        self.changed(id);
        self.twin(id).into_iter().for_each(|twin| self.changed(twin));
    }

    fn release(&mut self, id: SocketId, process: i32) {
        self.changed(id);
        self.at(id).holders.remove(&process);
        self.close_if_unused(id);
    }

    fn close_if_unused(&mut self, id: SocketId) {
        if !self.get(id).holders.is_empty() || self.get(id).in_flight > 0 {
            return;
        }
        match self.get(id).protocol {
            Protocol::Tcp => self.close_tcp(id),
            Protocol::Unix => self.close_unix(id),
            _ => {}
        }
        self.changed(id);
        self.timers.remove(&id);
        self.all.remove(&id);
    }

    /// The processes that have a socket, or an epoll that has watched it.
    fn viewers(&self, id: SocketId) -> Vec<i32> {
        let Some(socket) = self.all.get(&id) else { return Vec::new() };
        let epolls = socket.epolls.iter().filter_map(|epoll| self.all.get(epoll));
        epolls.chain([socket]).flat_map(|it| &it.holders).copied().collect()
    }

    /// The views of a socket are outdated.
    fn changed(&mut self, id: SocketId) {
        for process in self.viewers(id) {
            self.unheard.entry(process).or_default().sockets.insert(id);
        }
    }

    /// The same, and threads that wait for the socket must look again.
    fn wake(&mut self, id: SocketId, edge: Edge) {
        let Some(socket) = self.all.get_mut(&id) else { return };
        socket.edges[edge as usize] += 1;
        self.woken.extend(self.viewers(id));
        self.changed(id);
    }

    fn watch(&mut self, interest: Interest) {
        let (epoll, target) = (SocketId(interest.epoll), SocketId(interest.target));
        let Some(mut epolls) = self.all.get_mut(&target).map(|it| std::mem::take(&mut it.epolls)) else {
            return;
        };
        epolls.retain(|it| self.all.contains_key(it));
        epolls.insert(epoll);
        self.at(target).epolls = epolls;
        for process in self.viewers(epoll).into_iter().filter(|it| *it != self.caller) {
            let unheard = self.unheard.entry(process).or_default();
            unheard.sockets.insert(target);
            unheard.interests.insert((epoll.0, target.0, interest.descriptor), interest.clone());
            self.woken.insert(process);
        }
    }

    fn draw(&mut self, below: usize) -> usize {
        self.chance = self.chance.wrapping_add(1);
        (mix(self.chance) % below as u64) as usize
    }

    fn refuse<T>(&mut self, name: impl Into<String>, error: Errno) -> Result<T> {
        self.reports.push(Report::Refused(Refusal::Feature(name.into())));
        Err(error)
    }
}

/// The `nth` number of SplitMix64.
fn mix(nth: u64) -> u64 {
    let mixed = nth.wrapping_mul(0x9e37_79b9_7f4a_7c15);
    let mixed = (mixed ^ mixed >> 30).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    let mixed = (mixed ^ mixed >> 27).wrapping_mul(0x94d0_49bb_1331_11eb);
    mixed ^ mixed >> 31
}

/// The field at an offset of a C struct. `EINVAL` if the struct is too short.
fn field<const N: usize>(bytes: &[u8], offset: usize) -> Result<[u8; N]> {
    bytes.get(offset..).and_then(|rest| rest.first_chunk()).copied().ok_or(Errno::INVAL)
}

/// A C struct of `int`s.
fn integers(values: &[i32]) -> Vec<u8> {
    values.iter().flat_map(|it| it.to_ne_bytes()).collect()
}
