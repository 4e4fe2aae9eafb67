//! Clients get the errors, delays and closed connections that a test asks for, from brokers that go on working.

use std::{
    sync::{Arc, Mutex},
    time::{Duration, Instant},
};

use crate::client::{Client, Tested, batch, values};
use bytes::Bytes;
use tokio::{
    io::{AsyncReadExt, AsyncWriteExt},
    net::TcpStream,
};
use trial_model::{
    protocol::{
        ApiKey, ErrorCode, PartitionRef, Request, Response, TopicRef,
        fetch::{FetchRequest, FetchResponse, PartitionFetch},
        groups::HeartbeatRequest,
        metadata::MetadataRequest,
        produce::{Acks, PartitionProduce, ProduceRequest},
    },
    units::{GroupId, MemberId, NodeId, Offset, TopicId, TopicPartition},
};
use trial_serve::{Act, Api, Cluster, KafkaError, Layout, RequestFault, Watch};
use trial_wire::{ClusterBook, FetchSession, read_response, write_request};

/// One connection. Unlike [`Client`] it never tries again.
struct Connection {
    stream: TcpStream,
    from: NodeId,
    session: FetchSession,
    last: i32,
    /// Learns the ids of topics.
    book: ClusterBook,
}

impl Connection {
    async fn open(address: &str) -> Tested<Connection> {
        let stream = TcpStream::connect(address).await?;
        Ok(Connection {
            stream,
            from: NodeId::client(7),
            session: FetchSession::default(),
            last: 0,
            book: ClusterBook::default(),
        })
    }

    async fn ask(&mut self, request: &Request) -> Tested<Response> {
        self.ask_in(request, None).await
    }

    async fn ask_in(&mut self, request: &Request, version: Option<i16>) -> Tested<Response> {
        self.last += 1;
        let written = write_request(self.from, self.last, request, version, &mut self.session, &self.book);
        let (frame, mut call) = written?;
        self.stream.write_all(&frame).await?;
        let answer = tokio::time::timeout(Duration::from_secs(20), read_frame(&mut self.stream)).await??;
        Ok(read_response(&mut call, answer, &mut self.session)?)
    }

    /// Sends a record to partitions of a topic. Returns each partition's offset or error.
    async fn produce(&mut self, topic: &str, partitions: &[u32]) -> Tested<Vec<Result<Offset, ErrorCode>>> {
        let partitions = partitions.iter().map(|partition| PartitionProduce {
            partition: PartitionRef::named(topic.into(), *partition),
            batch: batch(&["a"]),
        });
        let timeout = Duration::from_secs(4);
        let request =
            ProduceRequest { acks: Acks::All, timeout, partitions: partitions.collect(), transaction: None };
        let Response::Produce(mut response) = self.ask(&Request::Produce(request)).await? else {
            return Err("an unexpected response".into());
        };
        response.partitions.sort_by_key(|it| it.partition.partition);
        Ok(response.partitions.into_iter().map(|it| it.result.map(|it| it.base_offset)).collect())
    }
}

async fn read_frame(stream: &mut TcpStream) -> std::io::Result<Bytes> {
    let size = stream.read_u32().await?;
    let mut answer = vec![0; size as usize];
    stream.read_exact(&mut answer).await?;
    Ok(answer.into())
}

/// A cluster of one broker with the topics `orders` and `payments`, of two partitions each.
async fn start(data: &std::path::Path) -> Tested<(Cluster, Connection)> {
    let cluster = Cluster::start(Layout::of(1, 1), data, Watch::default())?;
    cluster.ready().await?;
    let mut client = Client::new(&cluster.bootstrap());
    client.create_topic("orders", 2, 1).await?;
    client.create_topic("payments", 2, 1).await?;
    let connection = Connection::open(&cluster.bootstrap()).await?;
    Ok((cluster, connection))
}

const REFUSED: Result<Offset, ErrorCode> = Err(ErrorCode::NotLeaderOrFollower);

fn produce() -> RequestFault {
    RequestFault::new(ApiKey::Produce)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_next_requests_get_an_error_and_have_no_effect() -> Tested {
    let data = tempfile::tempdir()?;
    let (cluster, mut connection) = start(data.path()).await?;
    let number = cluster.inject(produce().error(ErrorCode::NotLeaderOrFollower).times(2).topic("orders"))?;
    assert_eq!(connection.produce("payments", &[0]).await?, [Ok(Offset(0))], "another topic");
    assert_eq!(connection.produce("orders", &[0, 1]).await?, [REFUSED, REFUSED]);
    assert_eq!(connection.produce("orders", &[0]).await?, [REFUSED]);
    assert_eq!(
        connection.produce("orders", &[0]).await?,
        [Ok(Offset(0))],
        "two were hit, and nothing appended"
    );
    let status = cluster.request_faults();
    assert_eq!(
        (status.len(), status[0].number, status[0].hits, status[0].is_pending()),
        (1, number, 2, false)
    );

    // One partition is refused, the other one works. `NONE` lets a request pass.
    cluster.inject(produce().error(KafkaError::NONE))?;
    cluster.inject(produce().error(ErrorCode::NotLeaderOrFollower).partition(1))?;
    assert_eq!(connection.produce("orders", &[0, 1]).await?, [Ok(Offset(1)), Ok(Offset(0))]);
    assert_eq!(connection.produce("orders", &[0, 1]).await?, [Ok(Offset(2)), REFUSED]);
    assert_eq!(connection.produce("orders", &[0, 1]).await?, [Ok(Offset(3)), Ok(Offset(1))]);
    assert!(cluster.shut_down().await);
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_connection_is_closed_before_or_after_the_records_are_appended() -> Tested {
    let data = tempfile::tempdir()?;
    let (cluster, mut connection) = start(data.path()).await?;
    cluster.inject(produce().close())?;
    cluster.inject(produce().close().after())?;
    cluster.inject(produce().error(ErrorCode::RequestTimedOut).after())?;
    for _ in 0..2 {
        assert!(connection.produce("orders", &[0]).await.is_err(), "there is no response");
        connection = Connection::open(&cluster.bootstrap()).await?;
    }
    assert_eq!(connection.produce("orders", &[0]).await?, [Err(ErrorCode::RequestTimedOut)]);
    assert_eq!(connection.produce("orders", &[0]).await?, [Ok(Offset(2))], "two of three were appended");
    assert!(cluster.shut_down().await);
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn responses_are_late_and_filters_hold() -> Tested {
    let data = tempfile::tempdir()?;
    let (mut cluster, mut connection) = start(data.path()).await?;
    let heartbeat = |group: &str| {
        let (group, member) = (GroupId(group.into()), MemberId("m".into()));
        Request::Heartbeat(HeartbeatRequest { group, generation: 1, member, instance: None })
    };
    let error = async |connection: &mut Connection, group: &str| match connection.ask(&heartbeat(group)).await
    {
        Ok(Response::Heartbeat(response)) => response.error,
        _ => None,
    };
    let late = Duration::from_millis(300);
    let beats = || RequestFault::new(ApiKey::Heartbeat).error(ErrorCode::RebalanceInProgress);
    cluster.inject(beats().group("mine").delay(late).always())?;
    cluster.inject(beats().client("somebody"))?;
    cluster.inject(beats().client("client-7").error(ErrorCode::FencedInstanceId))?;
    let began = Instant::now();
    assert_eq!(error(&mut connection, "mine").await, Some(ErrorCode::RebalanceInProgress));
    assert!(began.elapsed() >= late, "{:?}", began.elapsed());
    assert_eq!(error(&mut connection, "yours").await, Some(ErrorCode::FencedInstanceId));
    assert_eq!(error(&mut connection, "mine").await, Some(ErrorCode::RebalanceInProgress));
    let hits: Vec<u32> = cluster.request_faults().iter().map(|status| status.hits).collect();
    assert_eq!(hits, [2, 0, 1]);
    cluster.act(Act::Heal).await?;
    assert!(cluster.request_faults().is_empty());
    let ordinary = error(&mut connection, "mine").await;
    assert!(ordinary.is_some_and(|error| error != ErrorCode::RebalanceInProgress), "{ordinary:?}");
    let there = cluster.inject(beats().broker(NodeId::broker(2))).map_err(|error| error.to_string());
    assert_eq!(there, Err("there is no broker-2".to_owned()));
    assert!(cluster.shut_down().await);
    Ok(())
}

fn fetch(partitions: &[(TopicId, u64)], incremental: bool) -> Request {
    let fetch = |(topic, offset): &(TopicId, u64)| PartitionFetch {
        partition: TopicPartition::new(*topic, 0).into(),
        current_leader_epoch: None,
        fetch_offset: Offset(*offset),
        last_fetched_epoch: None,
        log_start: None,
        max_bytes: 1 << 20,
    };
    Request::Fetch(FetchRequest {
        replica: None,
        max_wait: Duration::from_secs(10),
        min_bytes: 1,
        max_bytes: 1 << 20,
        partitions: partitions.iter().map(fetch).collect(),
        incremental,
        forgotten: Vec::new(),
        isolation: Default::default(),
        rack: None,
    })
}

/// Each partition's error or values.
fn fetched(response: Response) -> Vec<Result<Vec<String>, ErrorCode>> {
    let Response::Fetch(FetchResponse { partitions }) = response else { return Vec::new() };
    let read = |batches: &[_]| batches.iter().flat_map(values).collect();
    partitions.iter().map(|it| it.error.map_or_else(|| Ok(read(&it.batches)), Err)).collect()
}

/// An incremental Fetch (KIP-227) names only what has changed. The fault finds the topic all the same, and the records
/// come with a later request.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_topic_is_refused_within_a_fetch_session() -> Tested {
    let data = tempfile::tempdir()?;
    let (cluster, mut connection) = start(data.path()).await?;
    let topics = Some(["orders", "payments"].map(|name| TopicRef::Name(name.into())).to_vec());
    let metadata = Request::Metadata(MetadataRequest { topics, allow_auto_topic_creation: false });
    let Response::Metadata(metadata) = connection.ask(&metadata).await? else {
        return Err("no metadata".into());
    };
    let ids: Vec<TopicId> = metadata.topics.iter().filter_map(|topic| topic.id).collect();
    let [orders, payments] = ids[..] else { return Err(format!("{metadata:?}").into()) };
    connection.produce("payments", &[0]).await?;
    let both = |offset| fetch(&[(orders, 0), (payments, offset)], false);
    assert_eq!(fetched(connection.ask(&both(0)).await?), [Ok(vec![]), Ok(vec!["a".to_owned()])]);

    connection.produce("orders", &[0]).await?;
    let began = Instant::now();
    cluster.inject(RequestFault::new(ApiKey::Fetch).error(ErrorCode::NotLeaderOrFollower).topic("orders"))?;
    let response = fetched(connection.ask(&fetch(&[(payments, 1)], true)).await?);
    assert_eq!(response, [Err(ErrorCode::NotLeaderOrFollower), Ok(vec![])]);
    assert!(began.elapsed() < Duration::from_secs(8), "an error does not wait for data");
    // The session has ended. A consumer then begins a new one.
    assert!(connection.ask(&fetch(&[], true)).await.is_err());
    connection = Connection { book: connection.book, ..Connection::open(&cluster.bootstrap()).await? };
    assert_eq!(fetched(connection.ask(&both(1)).await?), [Ok(vec!["a".to_owned()]), Ok(vec![])]);
    assert!(cluster.shut_down().await);
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn api_versions_is_refused_in_version_0() -> Tested {
    let data = tempfile::tempdir()?;
    let (cluster, mut connection) = start(data.path()).await?;
    cluster.inject(RequestFault::new(Api::API_VERSIONS).error(ErrorCode::UnsupportedVersion))?;
    let mut codes = Vec::new();
    for _ in 0..2 {
        // API key 18, version 0, correlation id 1, no client id.
        connection.stream.write_all(&[0, 0, 0, 10, 0, 18, 0, 0, 0, 0, 0, 1, 0xff, 0xff]).await?;
        let answer = read_frame(&mut connection.stream).await?;
        codes.push(answer[4..6].to_vec());
    }
    assert_eq!(codes, [[0, 35], [0, 0]]);
    assert!(cluster.shut_down().await);
    Ok(())
}

/// A test harness often waits for the port and then asks once.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_first_metadata_response_names_all_brokers() -> Tested {
    let data = tempfile::tempdir()?;
    let layout = Layout::of(3, 3);
    let three = || (1..=3).map(NodeId::broker).collect();
    for round in 0..2 {
        let cluster = Cluster::start(layout.clone(), data.path(), Watch::default())?;
        let request =
            Request::Metadata(MetadataRequest { topics: Some(vec![]), allow_auto_topic_creation: false });
        for address in cluster.bootstrap().split(',') {
            let response = Connection::open(address).await?.ask(&request).await?;
            let Response::Metadata(response) = response else { return Err("no metadata".into()) };
            assert_eq!(response.brokers, three(), "{address} in round {round}");
        }
        assert!(cluster.shut_down().await);
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_disconnected_client_is_reported_once_with_the_reason() -> Tested {
    let data = tempfile::tempdir()?;
    let reported: Arc<Mutex<Vec<String>>> = Arc::default();
    let reports = Arc::clone(&reported);
    let watch = Watch::default().refusals(move |node, client| {
        let client = format!("{:?}: {}", client.client, client.reason);
        reports.lock().expect("no test panicked").push(format!("{node} {client}"));
    });
    let cluster = Cluster::start(Layout::of(1, 1), data.path(), watch)?;
    cluster.ready().await?;
    // Produce 2 of the client `old`, twice, and HTTP.
    let produce = [0, 0, 0, 13, 0, 0, 0, 2, 0, 0, 0, 1, 0, 3, b'o', b'l', b'd'];
    for bytes in [&produce[..], &produce, b"GET / HTTP/1.1\r\n\r\n"] {
        let mut stream = TcpStream::connect(cluster.bootstrap()).await?;
        stream.write_all(bytes).await?;
        let closed = tokio::time::timeout(Duration::from_secs(5), stream.read(&mut [0])).await?;
        assert!(matches!(closed, Ok(0) | Err(_)), "{closed:?}");
    }
    assert!(cluster.shut_down().await);
    let reported = reported.lock().expect("no test panicked");
    assert_eq!(reported.len(), 2, "{reported:?}");
    assert!(reported[0].starts_with("broker-1 Some(\"old\"): it sent version 2 of Produce"), "{reported:?}");
    assert!(reported[1].starts_with("broker-1 None: it does not speak Kafka's protocol"), "{reported:?}");
    Ok(())
}
