//! Tests of the network: it must look like TCP to the nodes.

use std::collections::BTreeMap;

use trial_model::{
    machine::{Channel, ConnectionId, DisconnectReason, Input, Outgoing},
    protocol::{
        ApiKey, ErrorCode, PartitionRef, Request, Response, TopicRef,
        list_offsets::{ListOffsetsRequest, OffsetSpec, PartitionListOffsets},
        producer_ids::{AllocateProducerIdsRequest, InitProducerIdRequest, InitProducerIdResponse},
    },
    rng::Rng,
    time::Instant,
    units::{BrokerEpoch, CorrelationId, NodeId, NodeSet, Ratio, TopicId},
};

use super::*;

const A: NodeId = NodeId::broker(1);
const B: NodeId = NodeId::broker(2);

fn ms(n: u64) -> Instant {
    Instant(n * 1_000_000)
}

fn millis(n: u64) -> Duration {
    Duration::from_millis(n)
}

/// One millisecond in each direction.
fn config() -> NetworkConfig {
    NetworkConfig { latency: Latency::fixed(millis(1)), bandwidth: None, ..NetworkConfig::default() }
}

/// Running nodes and the inputs they have received.
struct Wiretap {
    network: Network,
    now: Instant,
    inputs: Vec<Delivery>,
}

impl Wiretap {
    fn new(config: NetworkConfig) -> Wiretap {
        let mut network = Network::new(7, config);
        network.process_started(Instant::ZERO, A);
        network.process_started(Instant::ZERO, B);
        Wiretap { network, now: Instant::ZERO, inputs: Vec::new() }
    }

    /// Opens a connection from A to B and sends request 0 on it. One second has passed.
    fn connected() -> Wiretap {
        let mut tap = Wiretap::new(config());
        tap.ask(0);
        tap.run_until(ms(1_000));
        assert_eq!(tap.take(), ["3 broker-2: request 0"]);
        assert_eq!(tap.network.next_due(), None);
        tap
    }

    fn run_until(&mut self, at: Instant) {
        while let Some(due) = self.network.next_due().filter(|due| *due <= at) {
            self.network.advance(due, &mut self.inputs);
        }
        self.now = at;
    }

    fn ask(&mut self, correlation: u32) {
        self.send(A, request(B, correlation));
    }

    fn answer(&mut self, connection: ConnectionId, correlation: u32) {
        self.send(B, reply(A, connection, correlation));
    }

    fn send(&mut self, from: NodeId, message: Outgoing) {
        self.network.send(self.now, from, message);
    }

    fn fault(&mut self, id: u32, from: NodeId, to: NodeId, kind: impl Into<LinkFaultKind>) {
        let fault = LinkFault { from: one(from), to: one(to), kind: kind.into(), since: self.now };
        self.network.begin(FaultId(id), fault);
    }

    fn end(&mut self, id: u32) {
        assert!(self.network.end(FaultId(id), self.now));
    }

    /// The inputs since the last call, with their times in milliseconds.
    fn take(&mut self) -> Vec<String> {
        self.inputs
            .drain(..)
            .map(|d| format!("{} {}: {}", d.at.0 / 1_000_000, d.to, show(&d.input)))
            .collect()
    }
}

fn one(node: NodeId) -> NodeSet {
    [node].into_iter().collect()
}

fn show(input: &Input) -> String {
    match input {
        Input::Request { correlation, .. } => format!("request {correlation}"),
        Input::Response { correlation, .. } => format!("response {correlation}"),
        Input::Disconnected { peer, why, .. } => format!("{why:?} by {peer}"),
        Input::Closed { .. } => "closed".to_owned(),
        other => panic!("the network must not make the input {other:?}"),
    }
}

fn request(to: NodeId, correlation: u32) -> Outgoing {
    let request = Request::InitProducerId(InitProducerIdRequest { current: None, transactional: None });
    let (correlation, request) = (CorrelationId(correlation), request.into());
    Outgoing::Request { to, channel: Channel::MAIN, correlation, request }
}

fn reply(to: NodeId, connection: ConnectionId, correlation: u32) -> Outgoing {
    let result = Err(ErrorCode::NotController);
    let response = Response::InitProducerId(InitProducerIdResponse { result });
    let (correlation, response) = (CorrelationId(correlation), response.into());
    Outgoing::Reply { to, connection, correlation, response }
}

fn first() -> ConnectionId {
    connection_id(A, B, Channel::MAIN, 1)
}

#[test]
fn a_request_opens_a_connection_and_messages_keep_their_order() {
    let mut tap = Wiretap::new(NetworkConfig { bandwidth: None, ..NetworkConfig::default() });
    for correlation in 0..50 {
        tap.ask(correlation);
    }
    tap.run_until(ms(100));
    let inputs: Vec<String> = tap.inputs.drain(..).map(|d| show(&d.input)).collect();
    assert_eq!(inputs, (0..50).map(|n| format!("request {n}")).collect::<Vec<_>>());
    for correlation in 0..50 {
        tap.answer(first(), correlation);
    }
    tap.run_until(ms(200));
    let inputs: Vec<String> = tap.inputs.drain(..).map(|d| show(&d.input)).collect();
    assert_eq!(inputs, (0..50).map(|n| format!("response {n}")).collect::<Vec<_>>());
}

#[test]
fn each_channel_has_its_own_connection() {
    let mut tap = Wiretap::connected();
    let Outgoing::Request { to, correlation, request, .. } = request(B, 1) else { unreachable!() };
    tap.send(A, Outgoing::Request { to, channel: Channel::FETCH, correlation, request });
    tap.run_until(ms(1_020));
    let Input::Request { connection, .. } = tap.inputs[0].input else {
        panic!("expected a request as the first input")
    };
    assert_ne!(connection, first());
    assert_eq!(channel_of(connection), Channel::FETCH);
    assert_eq!(client_of(connection), A);
}

/// ListOffsets cannot name a topic by its id. On real sockets the sender closes the connection. The simulation must do
/// the same, with frames and without.
#[test]
fn a_request_that_no_frame_can_carry_ends_its_connection() {
    let asking = |topic| {
        let partition = PartitionRef { topic, partition: 0 };
        let asked =
            PartitionListOffsets { partition, current_leader_epoch: None, spec: OffsetSpec::Earliest };
        let request =
            ListOffsetsRequest { replica: None, partitions: vec![asked], isolation: Default::default() };
        let (correlation, request) = (CorrelationId(1), Request::ListOffsets(request).into());
        Outgoing::Request { to: B, channel: Channel::MAIN, correlation, request }
    };
    for as_frames in [false, true] {
        let mut tap = Wiretap::new(config());
        if as_frames {
            tap.network.use_wire_protocol(&[A, B]);
        }
        tap.send(A, asking(TopicRef::Name("orders".into())));
        tap.run_until(ms(1_000));
        assert_eq!(tap.take(), ["3 broker-2: request 1"]);
        tap.send(A, asking(TopicRef::Id(TopicId(7))));
        tap.run_until(ms(2_000));
        assert_eq!(tap.take(), ["1000 broker-1: Closed by broker-2", "1001 broker-2: closed"]);
        // Also if it is the first request of a connection.
        tap.send(A, asking(TopicRef::Id(TopicId(7))));
        tap.run_until(ms(3_000));
        assert_eq!(tap.take(), ["2000 broker-1: Closed by broker-2"]);
        tap.send(A, asking(TopicRef::Name("orders".into())));
        tap.run_until(ms(4_000));
        assert_eq!(tap.take(), ["3003 broker-2: request 1"]);
    }
}

#[test]
fn a_machine_without_a_process_refuses_connections() {
    let mut tap = Wiretap::new(config());
    tap.network.process_stopped(Instant::ZERO, B);
    tap.ask(0);
    tap.run_until(ms(60_000));
    assert_eq!(tap.take(), ["2 broker-1: Refused by broker-2"]);
    tap.network.process_started(tap.now, B);
    tap.ask(1);
    tap.run_until(ms(61_000));
    assert_eq!(tap.take(), ["60003 broker-2: request 1"]);
}

#[test]
fn connecting_over_a_cut_times_out() {
    let mut tap = Wiretap::new(config());
    tap.fault(1, A, B, MessageFault::Cut);
    tap.ask(0);
    tap.run_until(ms(60_000));
    assert_eq!(tap.take(), ["10000 broker-1: TimedOut by broker-2"]);
}

#[test]
fn connecting_goes_on_after_a_short_cut() {
    let mut tap = Wiretap::new(config());
    tap.fault(1, B, A, MessageFault::Cut);
    tap.ask(0);
    tap.run_until(ms(2_000));
    assert!(tap.take().is_empty());
    tap.end(1);
    tap.run_until(ms(60_000));
    assert_eq!(tap.take(), ["3003 broker-2: request 0"]);
}

#[test]
fn the_kernel_of_a_killed_process_closes_its_connections() {
    let mut tap = Wiretap::connected();
    tap.network.process_stopped(tap.now, B);
    tap.run_until(ms(2_000));
    assert_eq!(tap.take(), ["1001 broker-1: Closed by broker-2"]);

    let mut tap = Wiretap::connected();
    tap.network.process_stopped(tap.now, A);
    tap.run_until(ms(2_000));
    assert_eq!(tap.take(), ["1001 broker-2: closed"]);
}

#[test]
fn a_machine_without_power_is_silent_and_the_sender_gives_up() {
    let mut tap = Wiretap::connected();
    tap.network.power_lost(tap.now, B);
    tap.run_until(ms(101_000));
    assert!(tap.take().is_empty(), "an idle half-open connection must show no input");
    tap.ask(1);
    tap.run_until(ms(201_000));
    assert_eq!(tap.take(), ["116001 broker-1: TimedOut by broker-2"]);
    tap.ask(2);
    tap.run_until(ms(301_000));
    assert_eq!(tap.take(), ["211000 broker-1: TimedOut by broker-2"]);
}

#[test]
fn a_restarted_machine_resets_unknown_connections() {
    let mut tap = Wiretap::connected();
    tap.network.power_lost(tap.now, B);
    tap.run_until(ms(6_000));
    tap.network.process_started(tap.now, B);
    tap.run_until(ms(9_000));
    assert!(tap.take().is_empty());
    tap.ask(1);
    tap.run_until(ms(11_000));
    assert_eq!(tap.take(), ["9002 broker-1: Reset by broker-2"]);
    tap.ask(2);
    tap.run_until(ms(12_000));
    assert_eq!(tap.take(), ["11003 broker-2: request 2"]);
}

#[test]
fn a_retransmission_after_a_restart_resets_the_connection() {
    let mut tap = Wiretap::connected();
    tap.network.power_lost(tap.now, B);
    tap.ask(1);
    tap.run_until(ms(2_000));
    tap.network.process_started(tap.now, B);
    tap.run_until(ms(11_000));
    // TCP sends again 200, 600 and 1,400 ms after the message should have arrived.
    assert_eq!(tap.take(), ["2403 broker-1: Reset by broker-2"]);
}

#[test]
fn a_restart_behind_a_cut_is_noticed_when_it_heals() {
    let mut tap = Wiretap::connected();
    tap.fault(1, A, B, MessageFault::Cut);
    tap.fault(2, B, A, MessageFault::Cut);
    tap.network.process_stopped(tap.now, B);
    tap.run_until(ms(6_000));
    assert!(tap.take().is_empty(), "the client must not notice the restart before its next message");
    tap.network.process_started(tap.now, B);
    tap.end(1);
    tap.end(2);
    tap.ask(1);
    tap.run_until(ms(31_000));
    assert_eq!(tap.take(), ["6002 broker-1: Reset by broker-2"]);
}

#[test]
fn a_one_way_cut_affects_one_direction() {
    let mut tap = Wiretap::connected();
    tap.fault(1, A, B, MessageFault::Cut);
    tap.ask(1);
    tap.answer(first(), 0);
    tap.run_until(ms(3_900));
    assert_eq!(tap.take(), ["1001 broker-1: response 0"]);
    tap.end(1);
    tap.run_until(ms(61_000));
    // TCP sends again after 0.2, 0.6, 1.4 and 3 s. The last attempt succeeds.
    assert_eq!(tap.take(), ["4001 broker-2: request 1"]);
}

#[test]
fn both_ends_give_up_during_a_long_cut() {
    let mut tap = Wiretap::connected();
    tap.fault(1, A, B, MessageFault::Cut);
    tap.ask(1);
    tap.answer(first(), 0);
    tap.run_until(ms(61_000));
    // B's answer has arrived at A, but no acknowledgement has arrived at B.
    let inputs = tap.take();
    assert_eq!(inputs[0], "1001 broker-1: response 0");
    assert_eq!(inputs[1..], ["16000 broker-1: TimedOut by broker-2", "16001 broker-2: closed"]);
}

#[test]
fn an_idle_answer_is_acknowledged() {
    let mut tap = Wiretap::connected();
    tap.answer(first(), 0);
    tap.run_until(ms(101_000));
    assert_eq!(tap.take(), ["1001 broker-1: response 0"]);
    assert_eq!(tap.network.next_due(), None, "an acknowledged response leaves no timer");
}

#[test]
fn a_burst_queues_for_the_bandwidth() {
    let mut tap = Wiretap::connected();
    tap.fault(1, A, B, LinkFaultKind::Bandwidth(8_800));
    for correlation in 1..=300 {
        tap.ask(correlation);
    }
    tap.run_until(ms(61_000));
    // 88 bytes take 10 ms, so the burst takes 3 s. That is slow, but TCP must not give up.
    let inputs = tap.take();
    assert_eq!(inputs.len(), 300);
    assert_eq!(inputs[0], "1011 broker-2: request 1");
    assert_eq!(inputs[299], "4001 broker-2: request 300");
}

#[test]
fn losses_delay_and_keep_the_order() {
    let mut tap = Wiretap::new(NetworkConfig { loss: Ratio(1, 4), ..config() });
    for correlation in 0..200 {
        tap.ask(correlation);
        let next = tap.now + millis(50);
        tap.run_until(next);
    }
    tap.run_until(ms(100_000));
    let inputs: Vec<String> = tap.inputs.drain(..).map(|d| show(&d.input)).collect();
    assert_eq!(inputs, (0..200).map(|n| format!("request {n}")).collect::<Vec<_>>());
}

#[test]
fn the_reset_after_a_loss_reaches_both_ends_through_a_network_partition() {
    let mut tap = Wiretap::connected();
    let (api, half) = (ApiKey::InitProducerId, MessageSide::Response);
    tap.run_until(ms(1_000));
    tap.fault(1, B, A, MessageFault::Drop { api, half, chance: Ratio::ALWAYS });
    tap.fault(2, B, A, LinkFaultKind::ResetAfterLoss(Duration::from_secs(2)));
    tap.answer(first(), 0);
    tap.end(1);
    tap.end(2);
    tap.fault(3, B, A, MessageFault::Cut);
    tap.run_until(ms(5_000));
    assert_eq!(tap.take(), ["3000 broker-1: Reset by broker-2", "3000 broker-2: closed"]);
}

#[test]
fn a_message_lost_for_good_takes_its_connection_with_it() {
    let mut tap = Wiretap::connected();
    let kind = MessageFault::Drop {
        api: ApiKey::InitProducerId,
        half: MessageSide::Response,
        chance: Ratio::ALWAYS,
    };
    tap.fault(1, B, A, kind);
    tap.answer(first(), 0);
    tap.run_until(ms(3_000));
    tap.end(1);
    tap.ask(1);
    tap.run_until(ms(4_000));
    assert_eq!(tap.take(), ["3001 broker-2: request 1"]);
    tap.answer(first(), 1);
    tap.run_until(ms(5_000));
    assert!(tap.take().is_empty(), "no message may arrive after a lost one of the same connection");
    // The client's request has timed out, and it uses another connection.
    tap.send(A, Outgoing::Disconnect { peer: B, channel: Channel::MAIN });
    tap.ask(2);
    tap.run_until(ms(61_000));
    assert_eq!(tap.take(), ["5001 broker-2: closed", "5003 broker-2: request 2"]);
}

#[test]
fn only_messages_of_the_named_kind_are_hit() {
    let mut tap = Wiretap::connected();
    let (api, by) = (ApiKey::AllocateProducerIds, millis(500));
    tap.fault(1, A, B, MessageFault::Delay { api, half: MessageSide::Request, chance: Ratio::ALWAYS, by });
    tap.ask(1);
    let request =
        Request::AllocateProducerIds(AllocateProducerIdsRequest { broker: A, broker_epoch: BrokerEpoch(0) });
    let correlation = CorrelationId(2);
    let request = request.into();
    tap.send(A, Outgoing::Request { to: B, channel: Channel::MAIN, correlation, request });
    tap.ask(3);
    tap.run_until(ms(6_000));
    let wanted = ["1001 broker-2: request 1", "1501 broker-2: request 2", "1501 broker-2: request 3"];
    assert_eq!(tap.take(), wanted);
}

#[test]
fn a_delay_hits_only_its_share_of_messages() {
    let mut tap = Wiretap::connected();
    let (api, chance) = (ApiKey::InitProducerId, Ratio(1, 2));
    tap.fault(1, A, B, MessageFault::Delay { api, half: MessageSide::Request, chance, by: millis(20) });
    let mut late = 0;
    for nth in 1..=100 {
        let asked = tap.now;
        tap.ask(nth);
        tap.run_until(Instant(asked.0 + 100_000_000));
        late += u32::from(tap.take() == [format!("{} broker-2: request {nth}", asked.0 / 1_000_000 + 21)]);
    }
    assert!((30..70).contains(&late), "about half of the 100 messages must be delayed: {late}");
}

#[test]
fn a_slow_link_may_deliver_an_old_request_after_its_retry() {
    let mut tap = Wiretap::connected();
    tap.fault(1, A, B, MessageFault::Slow(millis(700)));
    tap.ask(1);
    tap.send(A, Outgoing::Disconnect { peer: B, channel: Channel::MAIN });
    tap.end(1);
    tap.ask(1);
    tap.run_until(ms(3_000));
    let wanted = ["1003 broker-2: request 1", "1701 broker-2: request 1", "1701 broker-2: closed"];
    assert_eq!(tap.take(), wanted);
}

#[test]
fn a_closed_connection_still_sends_what_waits() {
    let mut tap = Wiretap::connected();
    tap.fault(1, A, B, MessageFault::Cut);
    tap.ask(1);
    tap.send(A, Outgoing::Disconnect { peer: B, channel: Channel::MAIN });
    tap.run_until(ms(1_500));
    tap.end(1);
    tap.run_until(ms(61_000));
    assert_eq!(tap.take(), ["1601 broker-2: request 1", "1601 broker-2: closed"]);
}

#[test]
fn closing_an_accepted_connection_tells_the_client_and_not_the_server() {
    let mut tap = Wiretap::connected();
    tap.answer(first(), 0);
    tap.send(B, Outgoing::Close { connection: first() });
    tap.answer(first(), 1);
    tap.run_until(ms(2_000));
    assert_eq!(tap.take(), ["1001 broker-1: response 0", "1001 broker-1: Closed by broker-2"]);
}

#[test]
fn a_response_on_a_closed_connection_is_dropped() {
    let mut tap = Wiretap::connected();
    tap.send(A, Outgoing::Disconnect { peer: B, channel: Channel::MAIN });
    tap.answer(first(), 0);
    tap.run_until(ms(2_000));
    assert_eq!(tap.take(), ["1001 broker-2: closed"]);
    tap.answer(first(), 1);
    tap.run_until(ms(3_000));
    assert!(tap.take().is_empty());
}

#[test]
fn both_ends_hear_of_a_reset_once() {
    let mut tap = Wiretap::connected();
    tap.fault(1, A, B, LinkFaultKind::ResetAll);
    tap.run_until(ms(2_000));
    assert_eq!(tap.take(), ["1000 broker-1: Reset by broker-2", "1000 broker-2: closed"]);
    tap.ask(1);
    tap.run_until(ms(3_000));
    assert_eq!(tap.take(), ["2003 broker-2: request 1"]);
    tap.fault(2, A, B, LinkFaultKind::Reset(Ratio::ALWAYS));
    tap.ask(2);
    tap.ask(3);
    tap.run_until(ms(4_000));
    assert_eq!(tap.take(), ["3000 broker-1: Reset by broker-2", "3001 broker-2: closed"]);
}

#[test]
fn times_are_rounded_up_to_microseconds() {
    let retransmit_after = Duration::from_nanos(100_000_500);
    let mut tap = Wiretap::new(NetworkConfig { retransmit_after, ..config() });
    tap.ask(0);
    tap.run_until(ms(1_000));
    tap.fault(1, A, B, MessageFault::Cut);
    tap.ask(1);
    tap.run_until(ms(1_050));
    tap.end(1);
    tap.run_until(ms(2_000));
    assert_eq!(tap.take(), ["3 broker-2: request 0", "1101 broker-2: request 1"]);
}

#[test]
fn a_link_can_have_its_own_properties() {
    let mut tap = Wiretap::new(config());
    let latency = Some(Latency::fixed(millis(40)));
    tap.network.set_links(&one(A), &one(B), LinkConfig { latency, ..LinkConfig::default() });
    tap.ask(0);
    tap.send(B, request(A, 1));
    tap.run_until(ms(1_000));
    assert_eq!(tap.take(), ["42 broker-1: request 1", "81 broker-2: request 0"]);
}

/// The inputs of every node if the nodes take their steps of each instant in the order that `shuffle` gives.
fn inputs_with_order(shuffle: &mut dyn FnMut(&mut [usize])) -> BTreeMap<NodeId, Vec<Delivery>> {
    const NODES: usize = 6;
    let config = NetworkConfig { loss: Ratio(1, 20), ..NetworkConfig::default() };
    let mut network = Network::new(42, config);
    let nodes: Vec<NodeId> = (1..=NODES as u32).map(NodeId::broker).collect();
    let mut dice: Vec<Rng> = nodes.iter().map(|n| Rng::named(5, &format!("{n}"))).collect();
    let mut order: Vec<usize> = (0..NODES).collect();
    shuffle(&mut order);
    order.iter().for_each(|n| network.process_started(Instant::ZERO, nodes[*n]));
    let mut inputs = BTreeMap::<NodeId, Vec<Delivery>>::new();
    let mut deliveries = Vec::new();
    for tick in 0..4_000u64 {
        let now = Instant(tick * 500_000);
        let everyone: NodeSet = nodes.iter().copied().collect();
        let since = now;
        match tick {
            500 => {
                let kind = LinkFaultKind::Lossy(Ratio(1, 2));
                let fault = LinkFault { from: one(nodes[0]), to: everyone.clone(), kind, since };
                network.begin(FaultId(1), fault);
            }
            1_000 => network.power_lost(now, nodes[2]),
            1_500 => {
                let kind = LinkFaultKind::ResetAll;
                let fault = LinkFault { from: everyone.clone(), to: everyone.clone(), kind, since };
                network.begin(FaultId(2), fault);
                network.process_started(now, nodes[2]);
            }
            2_000 => network.process_stopped(now, nodes[3]),
            2_500 => {
                let kind = LinkFaultKind::Reset(Ratio(1, 10));
                let fault = LinkFault { from: everyone.clone(), to: everyone.clone(), kind, since };
                network.begin(FaultId(3), fault);
                assert!(network.end(FaultId(1), now));
                network.process_started(now, nodes[3]);
            }
            _ => {}
        }
        network.advance(now, &mut deliveries);
        shuffle(&mut order);
        for n in &order {
            // Every node answers its requests, sends new ones, and sometimes closes a connection.
            let me = nodes[*n];
            for delivery in deliveries.iter().filter(|d| d.to == me) {
                if let Input::Request { from, connection, correlation, .. } = delivery.input {
                    network.send(now, me, reply(from, connection, correlation.0));
                }
            }
            let peer = nodes[dice[*n].below(NODES as u64) as usize];
            match dice[*n].below(60) {
                0 => network.send(now, me, Outgoing::Disconnect { peer, channel: Channel::MAIN }),
                1..30 => network.send(now, me, request(peer, tick as u32)),
                _ => {}
            }
        }
        for delivery in deliveries.drain(..) {
            inputs.entry(delivery.to).or_default().push(delivery);
        }
    }
    inputs
}

#[test]
fn the_order_of_nodes_within_an_instant_does_not_matter() {
    let straight = inputs_with_order(&mut |_| {});
    let seen = |wanted: fn(&Input) -> bool| straight.values().flatten().any(|d| wanted(&d.input));
    assert!(seen(|i| matches!(i, Input::Response { .. })));
    assert!(seen(|i| matches!(i, Input::Closed { .. })));
    assert!(seen(|i| matches!(i, Input::Disconnected { why: DisconnectReason::Reset, .. })));
    assert!(seen(|i| matches!(i, Input::Disconnected { why: DisconnectReason::Refused, .. })));
    for seed in 0..4 {
        let mut rng = Rng::named(seed, "shuffle");
        let shuffled = inputs_with_order(&mut |order| {
            for i in (1..order.len()).rev() {
                order.swap(i, rng.below(i as u64 + 1) as usize);
            }
        });
        assert_eq!(straight, shuffled);
    }
}

#[test]
fn a_fault_does_not_change_random_numbers_of_other_links() {
    let arrivals = |with_fault: bool| {
        let mut tap = Wiretap::new(NetworkConfig { loss: Ratio(1, 10), ..NetworkConfig::default() });
        let c = NodeId::client(1);
        tap.network.process_started(Instant::ZERO, c);
        if with_fault {
            tap.fault(1, A, B, LinkFaultKind::Lossy(Ratio(1, 2)));
        }
        for correlation in 0..50 {
            tap.ask(correlation);
            tap.send(c, request(B, correlation));
            let next = tap.now + millis(10);
            tap.run_until(next);
        }
        tap.run_until(ms(60_000));
        tap.inputs.retain(|d| d.from == c);
        tap.take()
    };
    let calm = arrivals(false);
    assert_eq!(calm.len(), 50);
    assert_eq!(calm, arrivals(true));
}
