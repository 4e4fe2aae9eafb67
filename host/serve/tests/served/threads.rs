//! The network threads, the queue and the request handlers of a broker on real sockets.
//!
//! A disk that takes an hour keeps a thread waiting until the test heals it. So no test depends on the machine's speed.

use std::{net::SocketAddr, time::Duration};

use crate::client::{Client, Tested, batch};
use crate::scraping::{scrape, until};
use tokio::{io::AsyncWriteExt, net::TcpStream, task::JoinHandle, time::sleep};
use trial_model::{
    protocol::{
        PartitionRef, Request, TopicRef,
        fetch::{FetchRequest, PartitionFetch},
        metadata::MetadataRequest,
        produce::{Acks, PartitionProduce, ProduceRequest},
        quotas::{AlterClientQuotasRequest, EntityName, QuotaEntity, QuotaKind},
    },
    units::{NodeId, Offset},
};
use trial_serve::{Act, Cluster, Layout, SlowDisk, Watch};
use trial_wire::{ClusterBook, FetchSession, write_request};

const QUEUE: &str = "kafka_network_requestchannel_requestqueuesize{node=\"broker-1\"}";
const HANDLERS: &str = "kafka_server_kafkarequesthandlerpool_requesthandleravgidlepercent_count";
const NETWORK: &str = "kafka_server_socket_server_metrics_io_wait_time_ns_total";
/// How long a test watches that nothing moves.
const WHILE: Duration = Duration::from_millis(300);

/// A broker with the topic `orders`, whose disk has stopped.
struct Stalled {
    cluster: Cluster,
    metrics: SocketAddr,
    client: Client,
    _data: tempfile::TempDir,
}

impl Stalled {
    async fn with(settings: &[(&str, &str)]) -> Tested<Stalled> {
        let (data, mut layout) = (tempfile::tempdir()?, Layout::of(1, 1));
        layout.metrics = Some(([127, 0, 0, 1], 0).into());
        for (key, value) in [("broker.session.timeout.ms", "600000")].iter().chain(settings) {
            layout.set(key, value)?;
        }
        let mut cluster = Cluster::start(layout, data.path(), Watch::default())?;
        cluster.ready().await?;
        let mut client = Client::new(&cluster.bootstrap());
        client.create_topic("orders", 1, 1).await?;
        for value in ["a", "b", "c"] {
            client.produce("orders", Acks::All, batch(&[value])).await?;
        }
        let disk = SlowDisk { node: NodeId::broker(1), log: None, by: Duration::from_secs(3_600) };
        cluster.act(Act::SlowDisk(1, disk)).await?;
        let metrics = cluster.metrics().ok_or("there is a metrics server")?;
        Ok(Stalled { cluster, metrics, client, _data: data })
    }

    /// Sends requests on a new connection. The task ends when a response begins to arrive.
    async fn send(&self, requests: &[Request]) -> Tested<JoinHandle<bool>> {
        let mut stream = TcpStream::connect(self.cluster.bootstrap()).await?;
        let (mut session, book) = (FetchSession::default(), ClusterBook::default());
        for request in requests {
            let version = matches!(request, Request::Fetch(_)).then_some(12);
            let (frame, _) = write_request(NodeId::client(1), 1, request, version, &mut session, &book)?;
            stream.write_all(&frame).await?;
        }
        Ok(tokio::spawn(async move { stream.peek(&mut [0]).await.is_ok_and(|bytes| bytes > 0) }))
    }

    async fn value(&self, name: &str, labels: &str) -> Tested<f64> {
        let name = format!("{name}{{node=\"broker-1\"{labels}}}");
        Ok(*scrape(self.metrics).await?.get(&name).ok_or(name)?)
    }

    /// The milliseconds that all requests of a kind have spent in a part.
    async fn time(&self, request: &str, part: &str) -> Tested<f64> {
        let name = format!("kafka_network_requestmetrics_{part}timems_sum");
        self.value(&name, &format!(",request=\"{request}\"")).await
    }

    /// Waits until all threads of a kind are busy: their idle time stands still.
    async fn until_all_are_busy(&self, threads: &str) -> Tested {
        for _ in 0..200 {
            let before = self.value(threads, "").await?;
            sleep(WHILE).await;
            if self.value(threads, "").await? == before {
                return Ok(());
            }
        }
        Err(format!("{threads} still grows").into())
    }

    async fn heal(&mut self, waiting: impl IntoIterator<Item = JoinHandle<bool>>) -> Tested {
        let waiting: Vec<_> = waiting.into_iter().collect();
        assert!(!waiting.iter().any(JoinHandle::is_finished), "no request is answered before the disk is");
        self.cluster.act(Act::Heal).await?;
        for request in waiting {
            assert!(request.await?, "every request is answered in the end");
        }
        // A request counts after its response is sent.
        sleep(WHILE).await;
        until(self.metrics, "an empty queue", |now| now[QUEUE] == 0.0).await
    }
}

fn orders() -> PartitionRef {
    PartitionRef { topic: TopicRef::Name("orders".into()), partition: 0 }
}

fn produce(acks: Acks) -> Request {
    let partitions = vec![PartitionProduce { partition: orders(), batch: batch(&["more"]) }];
    Request::Produce(ProduceRequest {
        acks,
        timeout: Duration::from_secs(600),
        partitions,
        transaction: None,
    })
}

fn metadata() -> Request {
    Request::Metadata(MetadataRequest { topics: None, allow_auto_topic_creation: false })
}

fn fetch(offset: u64) -> Request {
    let partition = PartitionFetch {
        partition: orders(),
        current_leader_epoch: None,
        fetch_offset: Offset(offset),
        last_fetched_epoch: None,
        log_start: None,
        max_bytes: 1_000,
    };
    Request::Fetch(FetchRequest {
        replica: None,
        max_wait: Duration::from_secs(600),
        min_bytes: 1,
        max_bytes: 1 << 20,
        partitions: vec![partition],
        incremental: false,
        forgotten: Vec::new(),
        isolation: Default::default(),
        rack: None,
    })
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_slow_disk_holds_one_handler_for_each_producer() -> Tested {
    let mut broker = Stalled::with(&[("num.io.threads", "2")]).await?;
    let (first, parked) = (broker.send(&[produce(Acks::All)]).await?, broker.send(&[fetch(3)]).await?);
    sleep(WHILE).await;
    broker.client.metadata("orders").await?;

    let second = broker.send(&[produce(Acks::Leader)]).await?;
    broker.until_all_are_busy(HANDLERS).await?;
    let other = broker.send(&[metadata()]).await?;
    until(broker.metrics, "a request in the queue", |now| now[QUEUE] == 1.0).await?;
    sleep(WHILE).await;
    let idle = "kafka_server_kafkarequesthandlerpool_brokerrequesthandleravgidle_percent";
    assert!(broker.value(idle, "").await? < 1.0);
    broker.heal([first, parked, second, other]).await?;
    assert!(broker.time("Produce", "local").await? >= 1_200.0);
    assert!(broker.time("Metadata", "requestqueue").await? >= 300.0);
    assert!(broker.time("FetchConsumer", "remote").await? >= 300.0);
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_full_queue_stops_the_network_thread() -> Tested {
    let settings = [("num.io.threads", "1"), ("num.network.threads", "1"), ("queued.max.requests", "2")];
    let mut broker = Stalled::with(&settings).await?;
    let mut waiting = vec![broker.send(&[produce(Acks::All)]).await?];
    broker.until_all_are_busy(HANDLERS).await?;
    for _ in 0..5 {
        waiting.push(broker.send(&[metadata()]).await?);
    }
    broker.until_all_are_busy(NETWORK).await?;
    assert_eq!(scrape(broker.metrics).await?[QUEUE], 2.0);
    assert!(broker.value("kafka_network_socketserver_networkprocessoravgidle_percent", "").await? < 1.0);
    broker.heal(waiting).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_fetch_from_the_disk_holds_its_network_thread() -> Tested {
    let mut broker = Stalled::with(&[("num.network.threads", "1"), ("log.cache.bytes", "0")]).await?;
    let reading = broker.send(&[fetch(0)]).await?;
    broker.until_all_are_busy(NETWORK).await?;
    let other = broker.send(&[metadata()]).await?;
    sleep(WHILE).await;
    broker.heal([reading, other]).await?;
    assert!(broker.time("FetchConsumer", "responsesend").await? >= 600.0);

    // A batch that is larger than the fetch needs several reads. All count as sending.
    broker.client.produce("orders", Acks::All, batch(&[&"x".repeat(900_000)])).await?;
    broker.client.produce("orders", Acks::All, batch(&["last"])).await?;
    let disk = SlowDisk { node: NodeId::broker(1), log: None, by: WHILE };
    broker.cluster.act(Act::SlowDisk(2, disk)).await?;
    assert!(broker.send(&[fetch(3)]).await?.await?);
    let fetches =
        "kafka_network_requestmetrics_totaltimems_count{node=\"broker-1\",request=\"FetchConsumer\"}";
    until(broker.metrics, "two fetches", |now| now.get(fetches) == Some(&2.0)).await?;
    let remote = broker.time("FetchConsumer", "remote").await?;
    assert!(remote < 300.0, "{remote} ms");
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_producer_without_acks_holds_one_handler_at_a_time() -> Tested {
    let mut broker = Stalled::with(&[("num.io.threads", "2")]).await?;
    let mut requests = vec![produce(Acks::None); 5];
    requests.push(metadata());
    let producer = broker.send(&requests).await?;
    sleep(WHILE).await;
    broker.client.metadata("orders").await?;
    broker.heal([producer]).await?;
    assert_eq!(broker.client.read_all("orders").await?.len(), 3 + 5);
    let counted =
        broker.value("kafka_network_requestmetrics_totaltimems_count", ",request=\"Produce\"").await?;
    assert!(counted >= 8.0, "requests without a response count, too: {counted}");
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_time_at_the_disk_counts_for_request_percentage() -> Tested {
    let Stalled { mut cluster, mut client, _data, .. } = Stalled::with(&[]).await?;
    cluster.act(Act::Heal).await?;
    let entity = QuotaEntity { user: Some(EntityName::Named("ANONYMOUS".into())), client_id: None };
    // Two percent of the eleven windows are 220 ms.
    let entries = vec![(entity, vec![(QuotaKind::RequestPercentage, Some(2_000_000))])];
    cluster.act(Act::AlterQuotas(AlterClientQuotasRequest { entries, validate_only: false })).await?;
    cluster.act(Act::SlowDisk(2, SlowDisk { node: NodeId::broker(1), log: None, by: WHILE })).await?;
    let mut waits = Duration::ZERO;
    for request in [produce(Acks::Leader), metadata()] {
        waits += client.ask(&cluster.bootstrap(), &request).await?.without_throttle().0;
    }
    assert!(waits > Duration::ZERO, "the handler has waited 300 ms for the disk");
    Ok(())
}
