//! The bandwidth of a machine: how its connections share it, and how a run tells of it.

use std::time::Duration;

use trial::{Engine, Options, Scheduling, simulate};
use trial_library::scenario::file::Direction::{self, In, Out};
use trial_model::{
    machine::{Channel, Outgoing},
    time::Instant,
    units::NodeId,
};
use trial_sim::{
    latency::Latency,
    network::{
        FaultId, InterfaceLimit, LinkFault, LinkFaultKind, MessageFault, Network, NetworkConfig, Segment,
        StreamEnd,
    },
};

const SECOND: u64 = 1_000_000_000;

/// Four machines, with `limits` in kB/s. Each transfer has a connection: its sender, its receiver, and its size in kB.
fn sending(limits: &[(u32, Direction, u64)], transfers: &[(u32, u32, usize)]) -> Network {
    let latency = Latency::fixed(Duration::from_micros(1));
    let mut network = Network::new(1, NetworkConfig { latency, bandwidth: None, ..NetworkConfig::default() });
    (1..=4).for_each(|nth| network.process_started(Instant::ZERO, NodeId(nth)));
    for &(machine, direction, rate) in limits {
        network.limit_interface(InterfaceLimit {
            machine: NodeId(machine),
            direction,
            bandwidth: rate * 1_000,
            entry: None,
        });
    }
    for (channel, &(from, to, size)) in (0..).zip(transfers) {
        // The header has 60 bytes.
        let bytes = Segment::Bytes(vec![0_u8; size * 1_000 - 60].into());
        network.connect(Instant::ZERO, NodeId(from), NodeId(to), Channel(channel), Some(bytes));
    }
    network
}

/// The receiver and the millisecond of each transfer that ends by this second. No connection may end.
fn arrivals(network: &mut Network, until: u64) -> Vec<(u32, u64)> {
    let (mut all, mut inputs) = (Vec::new(), Vec::new());
    while let Some(at) = network.next_due().filter(|at| at.0 <= until * SECOND) {
        network.advance(at, &mut inputs);
        all.extend(network.take_arrivals(|_| true).iter().map(|it| (it.to.0, at.0 / 1_000_000)));
    }
    assert!(inputs.is_empty(), "{inputs:?}");
    all
}

#[test]
fn connections_get_equal_shares_in_each_direction() {
    let mut network =
        sending(&[(1, Out, 10), (1, In, 20)], &[(1, 2, 89), (1, 2, 1), (1, 3, 10), (3, 1, 10), (4, 1, 30)]);
    assert_eq!(arrivals(&mut network, 99), [(2, 300), (1, 1_000), (1, 2_000), (3, 2_100), (2, 10_000)]);
}

#[test]
fn the_share_that_a_slow_receiver_cannot_use_goes_to_others() {
    let mut network = sending(&[(1, Out, 10), (2, In, 2)], &[(1, 2, 100), (1, 3, 80)]);
    assert_eq!(
        arrivals(&mut network, 99),
        [(3, 10_000), (2, 50_000)],
        "TCP gives up after 15 s without progress"
    );
}

#[test]
fn a_fault_hits_a_message_that_is_under_way() {
    for (kind, arrives) in
        [(LinkFaultKind::Interface(Out, 5_000), 12_000), (MessageFault::Cut.into(), 14_000)]
    {
        let mut network = sending(&[(1, Out, 10)], &[(1, 2, 100)]);
        let [from, to] = [1, 2].map(|nth| [NodeId(nth)].into_iter().collect());
        assert!(arrivals(&mut network, 1).is_empty());
        network.begin(FaultId(1), LinkFault { from, to, kind, since: Instant(SECOND) });
        assert!(arrivals(&mut network, 5).is_empty());
        network.end(FaultId(1), Instant(5 * SECOND));
        assert_eq!(arrivals(&mut network, 99), [(2, arrives)]);
    }
}

#[test]
fn a_reset_or_a_power_loss_frees_the_bandwidth_and_a_close_does_not() {
    let after = |end: fn(&mut Network, Instant)| {
        let mut network = sending(&[(1, In, 10)], &[(2, 1, 100), (3, 1, 20)]);
        assert!(arrivals(&mut network, 2).is_empty());
        end(&mut network, Instant(2 * SECOND));
        arrivals(&mut network, 11)
    };
    assert_eq!(after(|it, at| it.power_lost(at, NodeId(2))), [(1, 3_000)]);
    assert_eq!(
        after(|it, at| it.abort(at, NodeId(2), NodeId(1), StreamEnd::Client(Channel(0)))),
        [(1, 3_000)]
    );
    assert_eq!(
        after(|it, at| it.send(at, NodeId(2), Outgoing::Disconnect { peer: NodeId(1), channel: Channel(0) })),
        [(1, 4_000)]
    );
}

#[test]
fn a_run_names_the_saturated_machine_on_both_engines() {
    let mut it = trial_tests::scenario("outages/network-limit");
    let run = simulate(&it, 1, Options { timeline: true, acted: true, ..Options::default() });
    assert!(!run.kept() && run.violations.iter().all(|it| it.check == "lag"), "{:?}", run.violations);
    assert!(
        format!("{:?}", run.timeline).contains("the outbound bandwidth of broker-2 (250kB/s) was saturated")
    );
    assert!(run.acted.iter().any(|it| it.owner == "topology.network.machines.0.bandwidth"));
    let engine = Engine::Tasks(Scheduling { seed: 3, noise: 2 });
    assert_eq!(simulate(&it, 1, Options { engine, ..Options::default() }).digest, run.digest);
    it.topology.network.bandwidth = it.topology.network.machines.pop().map(|it| it.bandwidth);
    assert!(simulate(&it, 1, Options::default()).kept(), "no single link needs that much");
}

/// A fetch response takes longer than `request.timeout.ms`, again and again.
#[test]
fn a_stalled_consumer_is_no_mistake_of_its_broker() {
    let text = r#"{ "version": 1, "name": "stalled",
      "topology": { "controllers": 1, "brokers": 1, "topics": [{ "name": "orders" }],
        "network": { "machines": [{ "node": "broker-1", "bandwidth": "1kB/s", "direction": "out" }] } },
      "workload": [{ "producer": { "name": "shop", "topic": "orders", "rate": "1/s", "size": "100kB" } },
        { "consumer": { "name": "billing", "topic": "orders" } }],
      "phases": { "chaos": "5s", "settle": "10s" } }"#;
    let it = trial::scenario::load(text, &[]).expect("it is valid");
    let violations = simulate(&it, 1, Options::default()).violations;
    let told = format!("{:?}", violations[0].lines);
    assert!(told.contains("the outbound bandwidth of broker-1 (1kB/s) was saturated"), "{violations:?}");
}
