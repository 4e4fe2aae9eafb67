//! Clients that connect while `trial serve` still sets the cluster up.

use std::time::Duration;

use crate::client::{Client, Tested, free_ports};
use tokio::{net::TcpStream, sync::oneshot};
use trial_model::{
    protocol::{Request, Response, TopicRef, metadata::MetadataRequest, topics::NewTopic},
    rng::Rng,
    units::NodeId,
};
use trial_serve::{
    Layout, Watch,
    command::{self, CommandContext, OrderSender},
    console,
};

/// The first request finds the topics of the layout, and not a topic that it creates itself. It also meets the fault
/// that was ordered before the start.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_first_client_finds_the_topics_and_the_ordered_faults() -> Tested {
    let port = free_ports(&mut Rng::named(0xad31, "ports"), 4)?;
    let mut layout = Layout { port, ..Layout::of(3, 1) };
    layout.topics.push(NewTopic {
        name: "orders".into(),
        partitions: 6,
        replication_factor: 3,
        assignment: Vec::new(),
        config: Vec::new(),
    });
    let broker = layout.book()?.endpoints[&NodeId::broker(1)].port;
    let (hand, orders) = OrderSender::new();
    let nodes: Vec<_> = layout.nodes().collect();
    for order in console::understand_all(&["next 1 Metadata close".into()], &nodes)? {
        hand.order(order);
    }
    let (stop, stopped) = oneshot::channel::<()>();
    let serving = std::thread::spawn(move || {
        let data = tempfile::tempdir().expect("a directory can be created");
        let context = CommandContext { watch: Watch::default(), orders, say: &|_| (), ending: &|| () };
        let until = async { drop(stopped.await) };
        command::cluster(layout, data.path(), context, until, |_| ())
    });
    let request = Request::Metadata(MetadataRequest {
        topics: Some(vec![TopicRef::Name("orders".into())]),
        allow_auto_topic_creation: true,
    });
    let address = format!("127.0.0.1:{broker}");
    while TcpStream::connect(&address).await.is_err() {
        tokio::time::sleep(Duration::from_millis(5)).await;
    }
    let mut client = Client::new(&address);
    let closed = client.ask(&address, &request).await.expect_err("the fault closes the connection");
    assert!(!closed.is::<tokio::time::error::Elapsed>(), "{closed}");
    let Response::Metadata(response) = client.ask(&address, &request).await? else {
        return Err("the response has no metadata".into());
    };
    assert_eq!(response.topics[0].partitions.len(), 6, "{response:?}");
    let _ = stop.send(());
    serving.join().expect("the cluster does not panic")?;
    Ok(())
}
