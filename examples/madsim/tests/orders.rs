//! A shop sends orders while their leader is cut off from its followers, and then killed.

#![cfg(madsim)]

use std::time::Duration;

use madsim::{runtime::Handle, time::sleep};
use trial_madsim_example::Client;
use trial_model::{command::NodeCommand, protocol::topics::NewTopic, units::NodeId};
use trial_serve::{Layout, Watch, simulated::Cluster};

const ORDERS: usize = 100;

async fn cluster(brokers: u32) -> Cluster {
    let mut layout = Layout::of(brokers, 3);
    layout.topics.push(NewTopic {
        name: "orders".into(),
        partitions: 1,
        replication_factor: brokers as u16,
        assignment: Vec::new(),
        config: Vec::new(),
    });
    let cluster = Cluster::start(layout, [10, 92, 0, 1].into(), Watch::default());
    cluster.ready().await.unwrap();
    cluster
}

/// Starts the shop on a node of its own. It returns how many of its orders it cannot read back after a minute.
fn shop(cluster: &Cluster, acks: i16) -> madsim::task::JoinHandle<usize> {
    let mut client = Client::new(&cluster.bootstrap(), "orders");
    let node = Handle::current().create_node().name("shop").ip([10, 0, 0, 1].into()).build();
    node.spawn(async move {
        for order in 0..ORDERS {
            client.send(&order.to_string(), acks).await;
            sleep(Duration::from_millis(20)).await;
        }
        sleep(Duration::from_secs(60)).await;
        let read = client.read_all().await;
        (0..ORDERS).filter(|order| !read.contains(&order.to_string())).count()
    })
}

async fn lost_with_a_leader(acks: i16) -> usize {
    let cluster = cluster(3).await;
    let shop = shop(&cluster, acks);
    sleep(Duration::from_secs(1)).await;
    let leader = cluster.leader("orders", 0).await.unwrap();
    let brokers = || (1..=3).map(|nth| cluster.host(NodeId::broker(nth)));
    brokers().for_each(|other| cluster.cut(cluster.host(leader), other));
    sleep(Duration::from_secs(1)).await;
    cluster.kill(leader);
    sleep(Duration::from_secs(15)).await;
    brokers().for_each(|other| cluster.heal(cluster.host(leader), other));
    cluster.restart(leader);
    shop.await.unwrap()
}

#[madsim::test]
async fn no_order_is_lost_with_acks_all() {
    assert_eq!(lost_with_a_leader(-1).await, 0);
}

#[madsim::test]
async fn orders_are_lost_with_acks_1() {
    assert!(lost_with_a_leader(1).await > 0);
}

/// The orders that a single broker loses by this end, after the shop has sent all.
async fn lost_by(end: fn(&Cluster, NodeId)) -> usize {
    let (cluster, broker) = (cluster(1).await, NodeId::broker(1));
    let shop = shop(&cluster, -1);
    sleep(Duration::from_secs(5)).await;
    end(&cluster, broker);
    sleep(Duration::from_secs(10)).await;
    assert!(!cluster.is_running(broker));
    Handle::current().restart(cluster.host(broker));
    shop.await.unwrap()
}

#[madsim::test]
async fn a_killed_broker_keeps_what_it_has_not_flushed() {
    assert_eq!(lost_by(|cluster, broker| Handle::current().kill(cluster.host(broker))).await, 0);
}

#[madsim::test]
async fn a_broker_that_shuts_down_keeps_all() {
    assert_eq!(lost_by(|cluster, broker| cluster.tell(broker, NodeCommand::Shutdown)).await, 0);
}

#[test]
fn a_loss_of_power_can_take_what_was_not_flushed() {
    let lost = |seed| {
        let runtime = madsim::runtime::Runtime::with_seed_and_config(seed, Default::default());
        runtime.block_on(lost_by(Cluster::lose_power))
    };
    assert!((0..10).any(|seed| std::thread::spawn(move || lost(seed)).join().unwrap() > 0));
}
