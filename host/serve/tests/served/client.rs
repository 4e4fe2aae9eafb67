//! A small Kafka client for tests. It retries until it succeeds.

#![allow(dead_code, reason = "each test file uses a part of it")]

use std::{
    collections::HashMap,
    net::TcpListener,
    time::{Duration, UNIX_EPOCH},
};

use bytes::Bytes;
use tokio::{
    io::{AsyncReadExt, AsyncWriteExt},
    net::TcpStream,
};
use trial_model::{
    protocol::{
        ErrorCode, PartitionRef, Request, Response, TopicRef,
        fetch::{FetchRequest, PartitionFetch},
        metadata::{MetadataRequest, MetadataResponse},
        produce::{Acks, PartitionProduce, ProduceRequest},
        topics::{CreateTopicsRequest, NewTopic},
    },
    record::{
        batch::{Batch, ProducerStamp},
        codec::BatchBuilder,
    },
    rng::Rng,
    time::Timestamp,
    units::{NodeId, Offset},
};
use trial_serve::Layout;
use trial_wire::{ClusterBook, FetchSession, read_response, write_request};

pub type Error = Box<dyn std::error::Error + Send + Sync>;
pub type Tested<T = ()> = Result<T, Error>;

/// How long it retries.
const TIMEOUT: Duration = Duration::from_secs(60);
const RETRY_BACKOFF: Duration = Duration::from_millis(50);

/// A layout with short session timeouts, so that a dead leader is replaced within a second instead of nine.
pub fn brisk(brokers: u32, controllers: u32) -> Layout {
    let mut layout = Layout::of(brokers, controllers);
    for broker in layout.brokers.values_mut() {
        broker.broker_heartbeat_interval_ms = Duration::from_millis(100);
        broker.broker_session_timeout_ms = Duration::from_millis(1_000);
    }
    for controller in layout.controllers.values_mut() {
        controller.broker_session_timeout_ms = Duration::from_millis(1_000);
    }
    layout
}

/// The first of `many` consecutive free ports, below the range that the system gives to outgoing connections.
pub fn free_ports(rng: &mut Rng, many: usize) -> Tested<u16> {
    for _ in 0..100 {
        let first = 15_000 + u16::try_from(rng.next_u64() % 15_000)?;
        let ports = (first..).take(many);
        if ports.map_while(|port| TcpListener::bind(("127.0.0.1", port)).ok()).collect::<Vec<_>>().len()
            == many
        {
            return Ok(first);
        }
    }
    Err("no free ports".into())
}

/// The number in an environment variable, or `otherwise` if it is not set.
pub fn number(variable: &str, otherwise: u64) -> Tested<u64> {
    match std::env::var(variable) {
        Ok(text) => Ok(text.parse().map_err(|_| format!("{variable}={text} is not a whole number"))?),
        Err(_) => Ok(otherwise),
    }
}

pub fn batch(values: &[&str]) -> Batch {
    stamped(values, None)
}

pub fn stamped(values: &[&str], stamp: Option<ProducerStamp>) -> Batch {
    let mut batch = BatchBuilder::new();
    if let Some(stamp) = stamp {
        batch.producer(stamp);
    }
    // Retention would delete old records in the middle of a test.
    let now = UNIX_EPOCH.elapsed().unwrap_or_default().as_millis();
    for value in values {
        batch.push(Timestamp(now.try_into().unwrap_or(i64::MAX)), None, Some(value.as_bytes()), &[]);
    }
    batch.build()
}

/// The values of a batch's records.
pub fn values(batch: &Batch) -> Vec<String> {
    let records = batch.decode_records().map_while(Result::ok);
    records.map(|record| String::from_utf8_lossy(&record.value.unwrap_or_default()).into_owned()).collect()
}

pub struct Client {
    /// The addresses of all brokers, in order of their ids.
    addresses: Vec<String>,
    /// The brokers for requests that any broker can answer.
    any_broker: Vec<String>,
    streams: HashMap<String, TcpStream>,
    book: ClusterBook,
    next: i32,
}

impl Client {
    pub fn new(bootstrap: &str) -> Client {
        Client::with_some_brokers(bootstrap, bootstrap)
    }

    /// A client that sends requests for any broker only to `some`. `all` lists every broker in order.
    pub fn with_some_brokers(all: &str, some: &str) -> Client {
        let [addresses, any_broker] = [all, some].map(|text| text.split(',').map(str::to_owned).collect());
        Client { addresses, any_broker, streams: HashMap::new(), book: ClusterBook::default(), next: 0 }
    }

    /// The address of a broker.
    fn address(&self, broker: NodeId) -> Tested<String> {
        let nth = (broker.nth() as usize).checked_sub(1).ok_or("brokers count from one")?;
        Ok(self.addresses.get(nth).ok_or("an unknown broker")?.clone())
    }

    /// Sends a request once. After an error the connection is closed.
    pub async fn ask(&mut self, address: &str, request: &Request) -> Tested<Response> {
        let response =
            tokio::time::timeout(Duration::from_secs(5), self.send_request(address, request)).await;
        let outcome = response.unwrap_or_else(|late| Err(late.into()));
        if outcome.is_err() {
            self.streams.remove(address);
        }
        outcome
    }

    async fn send_request(&mut self, address: &str, request: &Request) -> Tested<Response> {
        Ok(self.exchange(address, request).await?.0)
    }

    /// The response to a request, and its frame.
    pub async fn exchange(&mut self, address: &str, request: &Request) -> Tested<(Response, Bytes)> {
        if !self.streams.contains_key(address) {
            self.streams.insert(address.to_owned(), TcpStream::connect(address).await?);
        }
        let stream = self.streams.get_mut(address).ok_or("it was connected")?;
        self.next += 1;
        let mut session = FetchSession::default();
        let version = if matches!(request, Request::Fetch(_)) { Some(12) } else { None };
        let (frame, mut call) =
            write_request(NodeId::client(1), self.next, request, version, &mut session, &self.book)?;
        stream.write_all(&frame).await?;
        let size = stream.read_u32().await?;
        let mut answer = vec![0; size as usize];
        stream.read_exact(&mut answer).await?;
        let answer = Bytes::from(answer);
        Ok((read_response(&mut call, answer.clone(), &mut session)?, answer))
    }

    /// Sends a request to each broker in turn until one responds.
    pub async fn ask_any_broker(&mut self, request: &Request) -> Tested<Response> {
        let started = tokio::time::Instant::now();
        loop {
            for address in self.any_broker.clone() {
                if let Ok(response) = self.ask(&address, request).await {
                    return Ok(response);
                }
            }
            if started.elapsed() > TIMEOUT {
                return Err("no broker responds".into());
            }
            tokio::time::sleep(RETRY_BACKOFF).await;
        }
    }

    pub async fn metadata(&mut self, topic: &str) -> Tested<MetadataResponse> {
        let topics = Some(vec![TopicRef::Name(topic.into())]);
        match self
            .ask_any_broker(&Request::Metadata(MetadataRequest { topics, allow_auto_topic_creation: false }))
            .await?
        {
            Response::Metadata(response) => Ok(response),
            _ => Err("an unexpected response".into()),
        }
    }

    /// The leader of a topic's first partition. Waits until there is one.
    pub async fn leader(&mut self, topic: &str) -> Tested<NodeId> {
        self.leader_of(topic, 1).await
    }

    /// The leader of a topic's first partition. Waits until there is one and this many replicas are in sync.
    pub async fn leader_of(&mut self, topic: &str, in_sync: usize) -> Tested<NodeId> {
        let started = tokio::time::Instant::now();
        loop {
            let metadata = self.metadata(topic).await?;
            let partition = metadata.topics.first().and_then(|topic| topic.partitions.first());
            let partition = partition.filter(|partition| partition.isr.len() >= in_sync);
            if let Some(leader) = partition.and_then(|partition| partition.leader) {
                return Ok(leader);
            }
            if started.elapsed() > TIMEOUT {
                return Err(format!("there is no leader: {metadata:?}").into());
            }
            tokio::time::sleep(RETRY_BACKOFF).await;
        }
    }

    /// Creates a topic, and waits until it has a leader.
    pub async fn create_topic(&mut self, name: &str, partitions: u32, replication_factor: u16) -> Tested {
        self.create_topic_with(name, partitions, replication_factor, &[]).await
    }

    /// Creates a topic with settings of its own, and waits until it has a leader.
    pub async fn create_topic_with(
        &mut self,
        name: &str,
        partitions: u32,
        replication_factor: u16,
        config: &[(&str, &str)],
    ) -> Tested {
        let topic = NewTopic {
            name: name.into(),
            partitions,
            replication_factor,
            assignment: Vec::new(),
            config: config.iter().map(|(key, value)| ((*key).into(), (*value).into())).collect(),
        };
        let timeout = Duration::from_secs(5);
        let request = Request::CreateTopics(CreateTopicsRequest::new(vec![topic], timeout));
        let started = tokio::time::Instant::now();
        loop {
            let Response::CreateTopics(response) = self.ask_any_broker(&request).await? else {
                return Err("an unexpected response".into());
            };
            match response.topics.first().ok_or("an empty response")?.1 {
                Ok(_) | Err(ErrorCode::TopicAlreadyExists) => break,
                Err(error) if started.elapsed() > TIMEOUT => return Err(error.name().into()),
                // More brokers may still register.
                Err(_) => tokio::time::sleep(RETRY_BACKOFF).await,
            }
        }
        self.leader(name).await.map(|_| ())
    }

    /// Sends a request to the leader of a topic's first partition, and retries on retriable errors. `done` extracts the
    /// result from a response.
    async fn ask_leader<T>(
        &mut self,
        topic: &str,
        request: &Request,
        done: impl Fn(Response) -> Tested<Result<T, ErrorCode>>,
    ) -> Tested<T> {
        let started = tokio::time::Instant::now();
        loop {
            let leader = self.leader(topic).await?;
            let address = self.address(leader)?;
            let why = match self.ask(&address, request).await {
                Ok(response) => match done(response)? {
                    Ok(done) => return Ok(done),
                    Err(error) if !error.is_retriable() => return Err(error.name().into()),
                    Err(error) => error.name().to_owned(),
                },
                Err(error) => error.to_string(),
            };
            if started.elapsed() > TIMEOUT {
                return Err(why.into());
            }
            tokio::time::sleep(RETRY_BACKOFF).await;
        }
    }

    /// Appends a batch to a topic's first partition. Returns its base offset.
    pub async fn produce(&mut self, topic: &str, acks: Acks, batch: Batch) -> Tested<Offset> {
        let partition = PartitionRef { topic: TopicRef::Name(topic.into()), partition: 0 };
        let request = ProduceRequest {
            acks,
            timeout: Duration::from_secs(4),
            partitions: vec![PartitionProduce { partition, batch }],
            transaction: None,
        };
        let done = |response| match response {
            Response::Produce(response) => {
                let partition = response.partitions.into_iter().next().ok_or("an empty response")?;
                Ok(partition.result.map(|produced| produced.base_offset))
            }
            _ => Err("an unexpected response".into()),
        };
        self.ask_leader(topic, &Request::Produce(request), done).await
    }

    /// The values of all records in a topic's first partition, up to the current high watermark.
    pub async fn read_all(&mut self, topic: &str) -> Tested<Vec<String>> {
        let mut read = Vec::new();
        let mut at = Offset(0);
        loop {
            let fetch = PartitionFetch {
                partition: PartitionRef { topic: TopicRef::Name(topic.into()), partition: 0 },
                current_leader_epoch: None,
                fetch_offset: at,
                last_fetched_epoch: None,
                log_start: None,
                max_bytes: 1 << 20,
            };
            let request = Request::Fetch(FetchRequest {
                replica: None,
                max_wait: Duration::from_millis(100),
                min_bytes: 1,
                max_bytes: 1 << 20,
                partitions: vec![fetch],
                incremental: false,
                forgotten: Vec::new(),
                isolation: Default::default(),
                rack: None,
            });
            let done = |response| match response {
                Response::Fetch(response) => {
                    let partition = response.partitions.into_iter().next().ok_or("an empty response")?;
                    Ok(partition.error.map_or(Ok((partition.batches, partition.high_watermark)), Err))
                }
                _ => Err("an unexpected response".into()),
            };
            let (batches, high_watermark) = self.ask_leader(topic, &request, done).await?;
            for batch in &batches {
                read.extend(values(batch));
                at = batch.end_offset();
            }
            if at >= high_watermark {
                return Ok(read);
            }
        }
    }
}
