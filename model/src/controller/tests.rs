//! Three controllers with a real quorum between them.
//!
//! Network and disks are reliable. Some tests cut single controllers off.

use alloc::{
    collections::{BTreeMap, BTreeSet},
    vec,
    vec::Vec,
};
use core::time::Duration;

use super::*;
use crate::{
    disk::{Content, DiskDone, DiskOp, DiskReply, DiskRequest, FileName},
    machine::{Channel, ConnectionId, DisconnectReason},
    museum::Museum,
    protocol::{
        broker_heartbeat::BrokerHeartbeatRequest,
        broker_registration::BrokerRegistrationRequest,
        producer_ids::{AllocateProducerIdsRequest, ProducerIdBlock},
        topics::{CreateTopicsRequest, NewTopic},
    },
    time::Timestamp,
    units::{BrokerEpoch, Incarnation, NodeId},
};

const MESSAGE: u64 = 200_000;
const DISK: u64 = 50_000;

/// The sender of the test's own requests: a broker that does not exist.
const BROKER: NodeId = NodeId::broker(1);

struct World {
    now: u64,
    seq: u64,
    agenda: BTreeMap<(u64, u64), (usize, Input)>,
    nodes: Vec<Controller>,
    disks: Vec<BTreeMap<FileName, Vec<u8>>>,
    wakes: Vec<Option<Instant>>,
    connections: BTreeMap<(NodeId, NodeId, Channel), ConnectionId>,
    ends: BTreeMap<ConnectionId, (NodeId, Channel)>,
    cut: BTreeSet<usize>,
    events: Vec<(usize, Event)>,
    replies: BTreeMap<u32, Response>,
    asked: u32,
    flush_time: u64,
}

impl World {
    fn new(controllers: u32, config: &ControllerConfig, museum: Museum) -> World {
        let voters: crate::units::NodeSet = (1..=controllers).map(NodeId::controller).collect();
        let node = |id| {
            let setup =
                NodeSetup { id, seed: 3, museum, voters: voters.clone(), bootstrap: Default::default() };
            Controller::new(setup, config.clone())
        };
        let nodes: Vec<Controller> = voters.iter().map(node).collect();
        let count = nodes.len();
        let mut world = World {
            now: 0,
            seq: 0,
            agenda: BTreeMap::new(),
            nodes,
            disks: vec![BTreeMap::new(); count],
            wakes: vec![None; count],
            connections: BTreeMap::new(),
            ends: BTreeMap::new(),
            cut: BTreeSet::new(),
            events: Vec::new(),
            replies: BTreeMap::new(),
            asked: 0,
            flush_time: DISK,
        };
        for nth in 0..count {
            world.post(0, nth, Input::Start);
        }
        world
    }

    fn post(&mut self, delay: u64, to: usize, input: Input) {
        self.seq += 1;
        self.agenda.insert((self.now + delay, self.seq), (to, input));
    }

    fn at(&self, id: NodeId) -> usize {
        id.nth() as usize - 1
    }

    fn run(&mut self, for_millis: u64) {
        self.run_for(for_millis * 1_000_000);
    }

    fn run_for(&mut self, nanos: u64) {
        let end = self.now + nanos;
        loop {
            let mail = self.agenda.first_key_value().map(|(key, _)| key.0);
            let wake = (0..self.nodes.len()).filter_map(|nth| Some((self.wakes[nth]?.0, nth))).min();
            let (due, step) = match (mail, wake) {
                (Some(mail), Some((wake, nth))) if wake < mail => (wake, Some(nth)),
                (Some(mail), _) => (mail, None),
                (None, Some((wake, nth))) => (wake, Some(nth)),
                (None, None) => (u64::MAX, None),
            };
            if due > end {
                self.now = end;
                return;
            }
            self.now = self.now.max(due);
            match step {
                Some(nth) => self.step(nth, Input::Deadline),
                None => {
                    if let Some((_, (nth, input))) = self.agenda.pop_first() {
                        self.step(nth, input);
                    }
                }
            }
        }
    }

    fn step(&mut self, nth: usize, input: Input) {
        let now = Now { monotonic: Instant(self.now), wall: Timestamp(self.now as i64 / 1_000_000) };
        let mut effects = Effects::new();
        self.nodes[nth].step(now, input, &mut effects);
        self.wakes[nth] = self.nodes[nth].deadline();
        for request in effects.disk {
            let takes = if matches!(request.op, DiskOp::Flush) { self.flush_time } else { DISK };
            let reply = self.disk(nth, request);
            self.post(takes, nth, Input::Disk(reply));
        }
        for mail in effects.mail {
            self.send(nth, mail);
        }
        self.events.extend(effects.events.into_iter().map(|event| (nth, event)));
    }

    fn disk(&mut self, nth: usize, request: DiskRequest) -> DiskReply {
        let DiskRequest { tag, file, op } = request;
        let files = &mut self.disks[nth];
        let done = match op {
            DiskOp::Append(content) => {
                let bytes = match content {
                    Content::Bytes(bytes) => bytes,
                    Content::Batch(batch) => batch.encode(),
                };
                files.entry(file).or_default().extend_from_slice(&bytes);
                DiskDone::Written
            }
            DiskOp::Replace(bytes) => {
                files.insert(file, bytes.to_vec());
                DiskDone::Written
            }
            DiskOp::Truncate(len) => {
                files.entry(file).or_default().truncate(len as usize);
                DiskDone::Written
            }
            DiskOp::Flush | DiskOp::SyncDir => DiskDone::Flushed,
            DiskOp::Read { at, len } => {
                let bytes = files.get(&file).map_or(&[][..], |bytes| bytes);
                let from = bytes.len().min(at as usize);
                let to = bytes.len().min(at.saturating_add(len) as usize);
                DiskDone::Read(Bytes::copy_from_slice(&bytes[from..to]).into())
            }
            DiskOp::Rename(suffix) => {
                if let Some(bytes) = files.remove(&file) {
                    files.insert(file.with(suffix), bytes);
                }
                DiskDone::Written
            }
            DiskOp::Remove => {
                files.remove(&file);
                DiskDone::Written
            }
            DiskOp::List => {
                DiskDone::Listed(files.iter().map(|(name, bytes)| (*name, bytes.len() as u64)).collect())
            }
            DiskOp::RemoveDir => {
                files.retain(|name, _| name.dir != file.dir);
                DiskDone::Written
            }
        };
        DiskReply { tag, file, outcome: Ok(done) }
    }

    fn send(&mut self, from: usize, mail: Outgoing) {
        let me = NodeId::controller(from as u32 + 1);
        match mail {
            Outgoing::Request { to, channel, correlation, request } => {
                let target = self.at(to);
                if self.cut.contains(&from) || self.cut.contains(&target) {
                    let why = DisconnectReason::TimedOut;
                    self.post(MESSAGE, from, Input::Disconnected { peer: to, channel, why });
                    return;
                }
                let fresh = ConnectionId(1_000 + self.connections.len() as u64);
                let connection = *self.connections.entry((me, to, channel)).or_insert(fresh);
                self.ends.insert(connection, (me, channel));
                self.post(MESSAGE, target, Input::Request { from: me, connection, correlation, request });
            }
            Outgoing::Reply { connection, correlation, response, .. } => match self.ends.get(&connection) {
                Some((to, channel)) => {
                    let (target, channel) = (self.at(*to), *channel);
                    if !self.cut.contains(&from) && !self.cut.contains(&target) {
                        self.post(
                            MESSAGE,
                            target,
                            Input::Response { from: me, channel, correlation, response },
                        );
                    }
                }
                None => {
                    self.replies.insert(correlation.0, *response);
                }
            },
            Outgoing::Disconnect { .. }
            | Outgoing::Withdraw { .. }
            | Outgoing::Close { .. }
            | Outgoing::Mute { .. } => {}
        }
    }

    /// Sends a request on a new connection. Returns the key of its reply in `replies`.
    fn ask(&mut self, nth: usize, request: Request) -> u32 {
        self.asked += 1;
        self.ask_on(nth, ConnectionId(self.asked.into()), request)
    }

    fn ask_on(&mut self, nth: usize, connection: ConnectionId, request: Request) -> u32 {
        self.asked += 1;
        let correlation = CorrelationId(self.asked);
        let request = request.into();
        self.post(0, nth, Input::Request { from: BROKER, connection, correlation, request });
        self.asked
    }

    fn active(&self) -> usize {
        let active: Vec<usize> = (0..self.nodes.len())
            .filter(|nth| self.nodes[*nth].is_active() && !self.cut.contains(nth))
            .collect();
        assert_eq!(active.len(), 1, "exactly one controller must be active");
        active[0]
    }

    fn register(&mut self, nth: usize) -> u32 {
        let incarnation = Incarnation(5);
        let request = BrokerRegistrationRequest {
            log_dirs: Default::default(),
            release: Default::default(),
            broker: BROKER,
            incarnation,
            previous_broker_epoch: None,
            rack: None,
        };
        self.ask(nth, Request::BrokerRegistration(request))
    }

    fn beat(&mut self, nth: usize, broker_epoch: BrokerEpoch) -> u32 {
        let request = heartbeat(broker_epoch);
        self.ask(nth, request)
    }

    /// Registers the broker and unfences it.
    fn serving(&mut self) -> BrokerEpoch {
        let active = self.active();
        let asked = self.register(active);
        self.run(500);
        let Some(Response::BrokerRegistration(response)) = self.replies.get(&asked) else {
            panic!("the controller must answer the registration")
        };
        let epoch = response.result.expect("the controller registers the new broker");
        self.beat(active, epoch);
        self.run(500);
        epoch
    }

    fn allocate(&mut self, nth: usize, broker_epoch: BrokerEpoch) -> u32 {
        self.ask(
            nth,
            Request::AllocateProducerIds(AllocateProducerIdsRequest { broker: BROKER, broker_epoch }),
        )
    }

    fn block(&self, asked: u32) -> Result<ProducerIdBlock, ErrorCode> {
        match self.replies.get(&asked) {
            Some(Response::AllocateProducerIds(response)) => response.result,
            other => panic!("expected an AllocateProducerIds response: {other:?}"),
        }
    }
}

fn heartbeat(broker_epoch: BrokerEpoch) -> Request {
    Request::BrokerHeartbeat(BrokerHeartbeatRequest {
        offline_log_dirs: Default::default(),
        broker: BROKER,
        broker_epoch,
        metadata_end: Offset(broker_epoch.0 + 1),
        want_fence: false,
        want_shutdown: false,
    })
}

fn world() -> World {
    let mut world = World::new(3, &ControllerConfig::default(), Museum::CLOSED);
    world.run(5_000);
    world
}

#[test]
fn one_controller_is_active_and_all_have_the_same_image() {
    let mut world = world();
    let epoch = world.serving();
    assert!(epoch.0 > 0);
    let images: Vec<_> = world.nodes.iter().map(|node| node.image().0.fingerprint()).collect();
    assert!(images.iter().all(|image| *image == images[0] && *image != 0));
    let unfenced = |event: &Event| matches!(event, Event::BrokerUnfenced { .. });
    let mut told: Vec<_> =
        world.events.iter().filter(|(_, event)| unfenced(event)).map(|(nth, _)| *nth).collect();
    told.sort_unstable();
    assert_eq!(told, [0, 1, 2], "every controller emits the event once");
}

#[test]
fn an_inactive_controller_refuses_requests() {
    let mut world = world();
    let other = (world.active() + 1) % 3;
    let asked = world.register(other);
    world.run(10);
    let Some(Response::BrokerRegistration(response)) = world.replies.get(&asked) else {
        panic!("the inactive controller must answer the registration")
    };
    assert_eq!(response.result, Err(ErrorCode::NotController));
}

#[test]
fn a_silent_broker_is_fenced_when_its_session_ends() {
    let mut world = world();
    world.serving();
    // The last heartbeat was half a second ago.
    world.run(8_400);
    assert!(world.nodes[0].image().0.broker(BROKER).is_some_and(|broker| !broker.fenced));
    // The controller looks for expired sessions eight times in a session timeout.
    world.run(1_300);
    assert!(world.nodes[0].image().0.broker(BROKER).is_some_and(|broker| broker.fenced));
}

#[test]
fn an_idle_controller_writes_no_op_records() {
    let mut world = world();
    let before = world.nodes[0].image().1;
    world.run(10_000);
    let written = world.nodes[0].image().1 - before;
    assert!(
        (18..=20).contains(&written.0),
        "an idle controller must write a no-op record every 500 ms: {written}"
    );
}

#[test]
fn a_deposed_controller_drops_uncommitted_records_and_refuses_their_requests() {
    let mut world = world();
    let epoch = world.serving();
    let old = world.active();
    let committed = world.nodes[old].image().0.clone();
    world.cut.insert(old);
    let asked = world.allocate(old, epoch);
    world.run(100);
    assert!(!world.replies.contains_key(&asked), "without a commit there is no reply");
    let speculative = world.nodes[old]
        .decides_from()
        .expect("the deposed controller still considers itself active")
        .next_producer_id();
    assert_eq!(speculative, ProducerId(1_000));
    world.run(10_000);
    assert_eq!(world.block(asked), Err(ErrorCode::NotController));
    assert_eq!(world.nodes[old].image().0, &committed);
    assert_eq!(world.nodes[old].decides_from(), None);

    // The new controller allocates the same block, since the first allocation was not committed.
    let new = world.active();
    assert_ne!(new, old);
    let asked = world.allocate(new, epoch);
    world.run(500);
    assert_eq!(world.block(asked), Ok(ProducerIdBlock { first: ProducerId(0), len: 1_000 }));
    world.cut.clear();
    world.run(5_000);
    let images: Vec<_> = world.nodes.iter().map(|node| node.image().0.fingerprint()).collect();
    assert!(images.iter().all(|image| *image == images[0]));
}

#[test]
fn requests_of_one_connection_are_answered_one_by_one() {
    let mut world = world();
    let epoch = world.serving();
    let active = world.active();
    let connection = ConnectionId(500);
    let block = AllocateProducerIdsRequest { broker: BROKER, broker_epoch: epoch };
    let first = world.ask_on(active, connection, Request::AllocateProducerIds(block));
    let second = world.ask_on(active, connection, heartbeat(epoch));
    world.run(20);
    assert!(!world.replies.contains_key(&first) && !world.replies.contains_key(&second));
    world.run(500);
    assert!(world.replies.contains_key(&first) && world.replies.contains_key(&second));
}

#[test]
fn a_restarted_controller_loads_a_snapshot() {
    let config =
        ControllerConfig { metadata_log_max_record_bytes_between_snapshots: 40, ..Default::default() };
    let mut world = World::new(3, &config, Museum::CLOSED);
    world.run(5_000);
    let epoch = world.serving();
    for _ in 0..10 {
        let active = world.active();
        world.allocate(active, epoch);
        world.beat(active, epoch);
        world.run(500);
    }
    assert!(world.events.iter().any(|(_, event)| matches!(event, Event::SnapshotWritten { .. })));
    // A controller restarts with its disk.
    let (old, before) = (world.active(), world.events.len());
    let image = world.nodes[old].image().0.clone();
    world.agenda.retain(|_, (nth, _)| *nth != old);
    world.nodes[old] = Controller::new(world.nodes[old].setup.clone(), config);
    world.post(0, old, Input::Start);
    world.run(5_000);
    assert_eq!(world.nodes[old].image().0, &image);
    // `MetadataApplied` does not show it if the next batch is applied in the same step.
    let is_load = |event: &Event| matches!(event, Event::SnapshotLoaded { .. });
    assert!(world.events[before..].iter().any(|(nth, event)| *nth == old && is_load(event)));
}

#[test]
fn ten_thousand_partitions_reach_every_controller() {
    let mut world = world();
    world.serving();
    let active = world.active();
    for nth in 0..10 {
        let name = alloc::format!("topic-{nth}").as_str().into();
        let topic =
            NewTopic { name, partitions: 1_000, replication_factor: 1, assignment: vec![], config: vec![] };
        world.ask(active, Request::CreateTopics(CreateTopicsRequest::new(vec![topic], Duration::ZERO)));
    }
    world.run(1_000);
    let partitions = |node: &Controller| node.image().0.held_by(BROKER).count();
    assert_eq!(world.nodes.iter().map(partitions).collect::<Vec<_>>(), [10_000; 3]);
}

#[cfg(feature = "museum")]
#[test]
fn planted_bug_allocates_a_block_twice_after_a_failover() {
    let museum = Museum::CLOSED.with(Bug::ProducerIdBlockServedTwice);
    let mut world = World::new(3, &ControllerConfig::default(), museum);
    world.run(5_000);
    let epoch = world.serving();
    let old = world.active();
    let blocks = [world.allocate(old, epoch), world.allocate(old, epoch)];
    world.run(500);
    assert_ne!(
        world.block(blocks[0]),
        world.block(blocks[1]),
        "the bug gives out the same block twice if the value comes from memory"
    );
    world.cut.insert(old);
    world.run(10_000);
    let new = world.active();
    let asked = world.allocate(new, epoch);
    world.run(500);
    assert_eq!(
        world.block(asked),
        world.block(blocks[1]),
        "the next block must follow the last one in the log"
    );
}

/// The active controller dies right after a commit, before the others learn the new high watermark.
fn block_after_a_failover(museum: Museum) -> [Result<ProducerIdBlock, ErrorCode>; 2] {
    let mut world = World::new(3, &ControllerConfig::default(), museum);
    world.run(5_000);
    let epoch = world.serving();
    let old = world.active();
    let first = world.allocate(old, epoch);
    while !world.replies.contains_key(&first) {
        world.run_for(DISK);
    }
    world.cut.insert(old);
    // Its last responses are lost, too.
    let gone = NodeId::controller(old as u32 + 1);
    world.agenda.retain(|_, (_, input)| !matches!(input, Input::Response { from, .. } if *from == gone));
    // Both remaining controllers get a request at once, so the next active one has a request waiting when it
    // becomes active.
    let mut second = None;
    while second.is_none() {
        let asked: Vec<u32> =
            (0..3).filter(|nth| *nth != old).map(|nth| world.allocate(nth, epoch)).collect();
        world.run(100);
        second =
            asked.into_iter().find(|asked| world.replies.contains_key(asked) && world.block(*asked).is_ok());
    }
    [world.block(first), world.block(second.unwrap_or_default())]
}

#[test]
fn a_controller_replays_all_committed_records_before_it_decides() {
    let [first, second] = block_after_a_failover(Museum::CLOSED);
    assert!(first.is_ok_and(|block| block.first == ProducerId(0)));
    assert!(second.is_ok_and(|block| block.first == ProducerId(1_000)));
}

#[cfg(feature = "museum")]
#[test]
fn planted_bug_decides_before_the_replay() {
    let [first, second] = block_after_a_failover(Museum::CLOSED.with(Bug::ControllerActiveBeforeReplay));
    assert_eq!(first, second);
}

#[test]
fn a_controller_hands_over_before_it_shuts_down() {
    let mut world = world();
    world.serving();
    let old = world.active();
    world.post(0, old, Input::Told(alloc::boxed::Box::new(NodeCommand::Shutdown)));
    world.run(3_000);
    let halted = |(nth, event): &(usize, Event)| *nth == old && matches!(event, Event::Halted { .. });
    assert!(world.events.iter().any(halted));
    let resigned =
        |(nth, event): &(usize, Event)| *nth == old && matches!(event, Event::ControllerResigned { .. });
    assert!(world.events.iter().any(resigned));
    assert!(!world.nodes[old].is_active());
    world.active();
}

#[test]
fn only_a_single_simulated_voter_answers_during_its_flush() {
    use crate::node::Node;
    for (voters, is_lasting, is_early) in [(1, false, true), (1, true, false), (3, false, false)] {
        let config =
            ControllerConfig { metadata_max_idle_interval_ms: Duration::ZERO, ..ControllerConfig::default() };
        let mut world = World::new(voters, &config, Museum::CLOSED);
        if is_lasting
            && let Node::Controller(it) =
                Node::Controller(Box::new(world.nodes[0].clone())).in_lasting_cluster()
        {
            world.nodes[0] = *it;
        }
        world.run(10_000);
        world.flush_time = 300_000_000;
        let asked = world.register(world.active());
        world.run(200);
        assert_eq!(world.replies.contains_key(&asked), is_early, "{voters} {is_lasting}");
        world.run(800);
        assert!(world.replies.contains_key(&asked));
    }
}
