//! The smallest client of Kafka: it writes and reads partition 0 of a topic. It knows nothing of Trial.

#![cfg(madsim)]

use std::{error::Error, time::Duration};

use bytes::{Bytes, BytesMut};
use kacrab_protocol::{
    frame::{RequestFrameSpec, decode_response_envelope, encode_request_frame},
    generated::{
        ApiKey, FetchRequestData, FetchResponseData, MetadataRequestData, MetadataResponseData,
        PartitionProduceData, ProduceRequestData, ProduceResponseData, TopicProduceData,
        fetch_request::{FetchPartition, FetchTopic},
    },
    record::{Record, RecordBatch, decode_batches},
};
use tokio::{
    io::{AsyncReadExt, AsyncWriteExt},
    net::TcpStream,
    time::{sleep, timeout},
};

type Result<T> = std::result::Result<T, Box<dyn Error + Send + Sync>>;

const PATIENCE: Duration = Duration::from_secs(2);
const BACKOFF: Duration = Duration::from_millis(100);
/// The version of all requests. They still name topics, and not their ids.
const VERSION: i16 = 11;

/// A client of one topic. It tries each call until it succeeds.
pub struct Client {
    brokers: Vec<String>,
    topic: String,
    leader: Option<TcpStream>,
}

impl Client {
    /// `bootstrap` has addresses with commas between them.
    pub fn new(bootstrap: &str, topic: &str) -> Client {
        Client {
            brokers: bootstrap.split(',').map(String::from).collect(),
            topic: topic.into(),
            leader: None,
        }
    }

    /// Writes a record. `acks` is 1 for the leader, or -1 for all replicas in sync.
    pub async fn send(&mut self, value: &str, acks: i16) {
        while !matches!(timeout(PATIENCE, self.produce(value, acks)).await, Ok(Ok(()))) {
            self.back_off().await;
        }
    }

    /// The values of all committed records.
    pub async fn read_all(&mut self) -> Vec<String> {
        loop {
            match timeout(PATIENCE, self.fetch()).await {
                Ok(Ok(values)) => return values,
                _ => self.back_off().await,
            }
        }
    }

    async fn back_off(&mut self) {
        self.leader = None;
        self.brokers.rotate_left(1);
        sleep(BACKOFF).await;
    }

    async fn leader(&mut self) -> Result<&mut TcpStream> {
        let stream = match self.leader.take() {
            Some(stream) => stream,
            None => {
                let mut any = TcpStream::connect(self.brokers[0].as_str()).await?;
                let request = MetadataRequestData { topics: None, ..Default::default() };
                let mut body = call(&mut any, ApiKey::Metadata, |to| request.write(to, VERSION)).await?;
                let known = MetadataResponseData::read(&mut body, VERSION)?;
                let topic = known.topics.iter().find(|it| it.name == Some(self.topic.clone().into()));
                let id = topic.and_then(|it| it.partitions.first()).ok_or("no such topic")?.leader_id;
                let broker = known.brokers.iter().find(|it| it.node_id == id).ok_or("no leader")?;
                TcpStream::connect(format!("{}:{}", broker.host, broker.port)).await?
            }
        };
        Ok(self.leader.insert(stream))
    }

    async fn produce(&mut self, value: &str, acks: i16) -> Result<()> {
        let partition = PartitionProduceData { records: Some(batch_of(value)?), ..Default::default() };
        let name = self.topic.clone().into();
        let topic = TopicProduceData { name, partition_data: vec![partition], ..Default::default() };
        let request =
            ProduceRequestData { acks, timeout_ms: 1_000, topic_data: vec![topic], ..Default::default() };
        let mut body = call(self.leader().await?, ApiKey::Produce, |to| request.write(to, VERSION)).await?;
        let response = ProduceResponseData::read(&mut body, VERSION)?;
        accepted(response.responses[0].partition_responses[0].error_code)
    }

    async fn fetch(&mut self) -> Result<Vec<String>> {
        let partition = FetchPartition { partition_max_bytes: 1 << 20, ..Default::default() };
        let topic = FetchTopic {
            topic: self.topic.clone().into(),
            partitions: vec![partition],
            ..Default::default()
        };
        let request = FetchRequestData { topics: vec![topic], ..Default::default() };
        let mut body = call(self.leader().await?, ApiKey::Fetch, |to| request.write(to, VERSION)).await?;
        let fetched = FetchResponseData::read(&mut body, VERSION)?.responses.remove(0).partitions.remove(0);
        accepted(fetched.error_code)?;
        let batches = decode_batches(&mut fetched.records.unwrap_or_default())?;
        let values = batches.into_iter().flat_map(|batch| batch.records).filter_map(|record| record.value);
        Ok(values.map(|value| String::from_utf8_lossy(&value).into_owned()).collect())
    }
}

fn accepted(error_code: i16) -> Result<()> {
    if error_code == 0 { Ok(()) } else { Err(format!("error {error_code}").into()) }
}

fn batch_of(value: &str) -> Result<Bytes> {
    let value = Some(Bytes::from(value.to_owned()));
    let record =
        Record { attributes: 0, timestamp_delta: 0, offset_delta: 0, key: None, value, headers: Vec::new() };
    let now = std::time::UNIX_EPOCH.elapsed()?.as_millis().try_into()?;
    let batch = RecordBatch {
        base_offset: 0,
        partition_leader_epoch: -1,
        magic: 2,
        attributes: 0,
        last_offset_delta: 0,
        first_timestamp: now,
        max_timestamp: now,
        producer_id: -1,
        producer_epoch: -1,
        base_sequence: -1,
        records: vec![record],
    };
    let mut bytes = BytesMut::new();
    batch.encode(&mut bytes)?;
    Ok(bytes.freeze())
}

/// Sends a request, and returns the body of its response.
async fn call(
    stream: &mut TcpStream,
    api_key: ApiKey,
    write: impl FnOnce(&mut BytesMut) -> kacrab_protocol::Result<()>,
) -> Result<Bytes> {
    let spec = RequestFrameSpec {
        api_key,
        api_version: VERSION,
        correlation_id: 0,
        client_id: "shop",
        capacity_hint: 0,
    };
    stream.write_all(&encode_request_frame(spec, write)?).await?;
    stream.flush().await?;
    let mut frame = vec![0; stream.read_u32().await? as usize];
    stream.read_exact(&mut frame).await?;
    Ok(decode_response_envelope(api_key, VERSION, frame.into())?.body)
}
