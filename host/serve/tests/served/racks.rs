//! Brokers in processes of their own, each started with its own `broker.rack`.

use std::time::Duration;

use trial_model::{
    protocol::{
        PartitionRef, Request, TopicRef,
        produce::{Acks, PartitionProduce, ProduceRequest},
    },
    rng::Rng,
    units::NodeId,
};
use trial_serve::{Cluster, Layout, Watch};

use crate::client::{Client, Tested, batch, free_ports};

/// A leader hint (KIP-951) must have the rack that Metadata has. Otherwise Java's consumer takes the leader for two nodes.
/// Their fetches then share one session, and reset it for ever.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_leader_hint_has_the_rack_that_the_leader_registered() -> Tested {
    let data = tempfile::tempdir()?;
    let port = free_ports(&mut Rng::named(0x4ac5, "ports"), 3)?;
    let layout = Layout { port, ..Layout::of(2, 1) };
    let mut processes = Vec::new();
    for node in layout.nodes() {
        let mut own = layout.clone();
        own.set("broker.rack", &format!("rack-of-{node}"))?;
        processes.push(Cluster::start_one(own, node, data.path(), Watch::default())?);
    }
    let address = |broker: NodeId| format!("127.0.0.1:{}", u32::from(port) + broker.nth() - 1);
    let brokers = [NodeId::broker(1), NodeId::broker(2)];
    let mut client = Client::new(&brokers.map(address).join(","));
    client.create_topic("orders", 1, 2).await?;
    let leader = client.leader("orders").await?;
    let follower = address(brokers[usize::from(leader == brokers[0])]);
    Client::new(&follower).leader("orders").await?;

    let partition = PartitionRef { topic: TopicRef::Name("orders".into()), partition: 0 };
    let request = Request::Produce(ProduceRequest {
        acks: Acks::All,
        timeout: Duration::from_secs(4),
        partitions: vec![PartitionProduce { partition, batch: batch(&["a"]) }],
        transaction: None,
    });
    let (_, frame) = client.exchange(&follower, &request).await?;
    assert!(String::from_utf8_lossy(&frame).contains(&format!("rack-of-{leader}")), "{frame:?}");
    Ok(())
}
