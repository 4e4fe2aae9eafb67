//! The metrics of a running cluster, under Kafka's names.

use std::{collections::BTreeMap, net::SocketAddr, time::Duration};

use crate::client::{Client, Tested, batch, brisk};
use crate::scraping::{get, scrape, sum, until};
use tokio::{io::AsyncWriteExt, net::TcpStream};
use trial_model::{protocol::produce::Acks, units::NodeId};
use trial_serve::{Act, Cluster, Watch};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_cluster_reports_metrics_under_kafkas_names() -> Tested {
    let data = tempfile::tempdir()?;
    let mut layout = brisk(3, 1);
    layout.metrics = Some(([127, 0, 0, 1], 0).into());
    let mut cluster = Cluster::start(layout, data.path(), Watch::default())?;
    cluster.ready().await?;
    let address = cluster.metrics().ok_or("there is a metrics server")?;
    let mut client = Client::new(&cluster.bootstrap());
    client.create_topic("orders", 1, 3).await?;
    let leader = client.leader_of("orders", 3).await?;
    client.produce("orders", Acks::All, batch(&["a", "b"])).await?;
    client.produce("orders", Acks::All, batch(&["c"])).await?;
    assert_eq!(client.read_all("orders").await?, ["a", "b", "c"]);

    let log_end = format!("kafka_log_log_logendoffset{{node=\"{leader}\",partition=\"0\",topic=\"orders\"}}");
    until(address, "the log's end", |now| now.get(&log_end) == Some(&3.0)).await?;
    let now = scrape(address).await?;
    let of = |name: &str, labels: &str| now.get(&format!("{name}{{{labels}}}")).copied().unwrap_or(f64::NAN);
    let topic = format!("node=\"{leader}\",topic=\"orders\"");
    assert_eq!(of("kafka_server_brokertopicmetrics_messagesin_total", &topic), 3.0);
    // The client repeats a request that a leader refuses while it starts.
    let requests = of("kafka_server_brokertopicmetrics_totalproducerequests_total", &topic);
    assert!(requests >= 2.0, "both requests count: {requests}");
    let bytes = of("kafka_server_brokertopicmetrics_bytesin_total", &topic);
    assert!(bytes > 130.0, "bytes in count both batches: {bytes}");
    assert_eq!(
        of("kafka_server_brokertopicmetrics_bytesout_total", &topic),
        bytes,
        "bytes out count both batches once"
    );
    let replicated = sum(&now, "kafka_server_brokertopicmetrics_replicationbytesout_total");
    assert!(replicated >= 2.0 * bytes, "replication bytes count both followers: {replicated}");
    let produce = format!("node=\"{leader}\",request=\"Produce\"");
    assert_eq!(of("kafka_network_requestmetrics_totaltimems_count", &produce), requests);
    assert_eq!(
        of("kafka_network_requestmetrics_requests_total", &format!("{produce},version=\"12\"")),
        requests
    );
    assert!(
        of("kafka_log_log_size", &format!("node=\"{leader}\",partition=\"0\",topic=\"orders\"")) >= bytes
    );
    assert!(of("kafka_server_socket_server_metrics_connection_count", &format!("node=\"{leader}\"")) >= 3.0);

    // As in Kafka, a fetch counts under `Fetch` and under the kind of its sender.
    for kind in ["Fetch", "FetchConsumer", "FetchFollower"] {
        let fetches = format!("node=\"{leader}\",request=\"{kind}\"");
        assert!(of("kafka_network_requestmetrics_remotetimems_count", &fetches) >= 1.0, "{kind}");
    }

    // The parts of the requests' time add up. With acks=all most of it is spent waiting for the followers.
    let time = |part: &str| of(&format!("kafka_network_requestmetrics_{part}timems_sum"), &produce);
    let parts = ["requestqueue", "local", "remote", "responsequeue", "responsesend"].map(time);
    assert!((parts.iter().sum::<f64>() - time("total")).abs() < 0.01, "{parts:?} {}", time("total"));
    assert!(time("remote") > 0.0 && time("local") > 0.0, "{parts:?}");

    // A slow node begins later with each request: the request waits in the queue.
    let queue = format!("kafka_network_requestmetrics_requestqueuetimems_sum{{{produce}}}");
    cluster.act(Act::Slow(leader, Duration::from_millis(30))).await?;
    client.produce("orders", Acks::All, batch(&["d"])).await?;
    cluster.act(Act::Slow(leader, Duration::ZERO)).await?;
    let waited = scrape(address).await?[&queue] - parts[0];
    assert!(waited >= 30.0, "{waited} ms");
    let size = format!("kafka_network_requestchannel_requestqueuesize{{node=\"{leader}\"}}");
    until(address, "an empty queue", |now| now.get(&size) == Some(&0.0)).await?;

    follows_brokers_that_die(&mut cluster, address, leader).await?;

    assert!(get(address, "/").await?.0.starts_with("HTTP/1.1 404"));
    let mut too_long = TcpStream::connect(address).await?;
    let _ = too_long.write_all(&[b'x'; 20_000]).await;
    assert!(get(address, "/metrics").await.is_ok());
    assert!(cluster.shut_down().await);
    Ok(())
}

/// The gauges of a cluster of three brokers while a follower and then the leader die.
async fn follows_brokers_that_die(cluster: &mut Cluster, address: SocketAddr, leader: NodeId) -> Tested {
    // Gauges may be a second old.
    let sums = |name: &'static str, value: f64| move |now: &BTreeMap<String, f64>| sum(now, name) == value;
    until(address, "active", sums("kafka_controller_kafkacontroller_activecontrollercount", 1.0)).await?;
    until(address, "whole", sums("kafka_server_replicamanager_underreplicatedpartitions", 0.0)).await?;

    // A follower crashes and is restarted.
    let follower = (1..=3).map(NodeId::broker).find(|node| *node != leader).ok_or("there are three")?;
    cluster.act(Act::Crash(follower)).await?;
    until(address, "under", sums("kafka_server_replicamanager_underreplicatedpartitions", 1.0)).await?;
    until(address, "shrunk", sums("kafka_server_replicamanager_isrshrinks_total", 1.0)).await?;
    until(address, "fenced", sums("kafka_controller_kafkacontroller_fencedbrokercount", 1.0)).await?;
    let partitions = scrape(address).await?;
    let gone = format!("kafka_server_replicamanager_partitioncount{{node=\"{follower}\"}}");
    assert!(!partitions.contains_key(&gone), "a dead broker has no gauges for its partitions");
    cluster.act(Act::Restart(follower)).await?;
    until(address, "expanded", sums("kafka_server_replicamanager_isrexpands_total", 1.0)).await?;
    cluster.act(Act::Crash(leader)).await?;
    let elected = "kafka_controller_controllerstats_leaderelectionrateandtimems_count";
    until(address, "elected", |now| sum(now, elected) >= 1.0).await?;
    Ok(())
}
