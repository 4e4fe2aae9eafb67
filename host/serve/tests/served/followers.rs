//! A follower returns after its leader has deleted the records that it lacks.

use std::time::Duration;

use crate::client::{Client, Tested, batch, brisk};
use trial_model::{
    protocol::{
        PartitionRef, Request, Response,
        list_offsets::{ListOffsetsRequest, OffsetSpec, PartitionListOffsets, PartitionOffsets},
        produce::{Acks, PartitionProduce, ProduceRequest},
        topics::{DeleteRecordsRequest, NewTopic},
    },
    units::{NodeId, Offset},
};
use trial_serve::{Cluster, Layout, Watch};

const TOPIC: &str = "orders";
const LEADER: NodeId = NodeId::broker(1);
const FOLLOWER: NodeId = NodeId::broker(3);
const RETRY_BACKOFF: Duration = Duration::from_millis(50);
/// The limit for every wait in this file.
const TIMEOUT: Duration = Duration::from_secs(20);

/// Broker 1 leads every partition of the topic, and brokers 2 and 3 have replicas.
fn layout(partitions: usize) -> Layout {
    let mut layout = brisk(3, 1);
    for broker in layout.brokers.values_mut() {
        broker.replica_fetch_backoff_ms = Duration::from_millis(100);
    }
    layout.topics = vec![NewTopic {
        name: TOPIC.into(),
        partitions: 0,
        replication_factor: 0,
        assignment: vec![[1, 2, 3].map(NodeId::broker).into(); partitions],
        config: Vec::new(),
    }];
    layout
}

/// The topic, with a client and the address of its leader.
struct Topic {
    client: Client,
    leader: String,
    partitions: u32,
}

impl Topic {
    fn all(&self) -> impl Iterator<Item = PartitionRef> + use<> {
        (0..self.partitions).map(|number| PartitionRef::named(TOPIC.into(), number))
    }

    async fn ask(&mut self, request: Request) -> Tested<Response> {
        self.client.ask(&self.leader, &request).await
    }

    /// Appends records with old timestamps to every partition.
    async fn produce(&mut self, values: &[&str]) -> Tested {
        let partitions = self.all().map(|partition| PartitionProduce { partition, batch: batch(values) });
        let (acks, timeout) = (Acks::All, Duration::from_secs(4));
        let request = ProduceRequest { acks, timeout, partitions: partitions.collect(), transaction: None };
        let Response::Produce(response) = self.ask(Request::Produce(request)).await? else {
            return Err("an unexpected response".into());
        };
        let refused = response.partitions.iter().find_map(|partition| partition.result.err());
        refused.map_or(Ok(()), |error| Err(error.name().into()))
    }

    /// Waits until every partition has this many replicas in sync.
    async fn in_sync(&mut self, replicas: usize) -> Tested {
        let started = tokio::time::Instant::now();
        loop {
            let metadata = self.client.metadata(TOPIC).await?;
            let partitions = &metadata.topics.first().ok_or("no topic")?.partitions;
            let others = partitions.iter().filter(|partition| partition.isr.len() != replicas).count();
            if others == 0 && partitions.len() == self.partitions as usize {
                return Ok(());
            }
            if started.elapsed() > TIMEOUT {
                return Err(format!("the ISR of {others} partitions does not have {replicas} members").into());
            }
            tokio::time::sleep(RETRY_BACKOFF).await;
        }
    }

    /// Waits until every partition's log starts at `start`.
    async fn log_starts_at(&mut self, start: Offset) -> Tested {
        let started = tokio::time::Instant::now();
        loop {
            let spec = OffsetSpec::Earliest;
            let asked = self.all().map(|partition| PartitionListOffsets {
                partition,
                current_leader_epoch: None,
                spec,
            });
            let request = ListOffsetsRequest {
                replica: None,
                partitions: asked.collect(),
                isolation: Default::default(),
            };
            let Response::ListOffsets(response) = self.ask(Request::ListOffsets(request)).await? else {
                return Err("an unexpected response".into());
            };
            let begins = |partition: &PartitionOffsets| matches!(partition.result, Ok(Some(found)) if found.offset == start);
            if response.partitions.iter().all(begins) {
                return Ok(());
            }
            if started.elapsed() > TIMEOUT {
                return Err(format!("not all logs start at {start}: {response:?}").into());
            }
            tokio::time::sleep(RETRY_BACKOFF).await;
        }
    }

    /// Deletes all records below the high watermark.
    async fn delete_records(&mut self) -> Tested {
        let partitions = self.all().map(|partition| (partition, None)).collect();
        let request = DeleteRecordsRequest { partitions, timeout: Duration::from_secs(4) };
        let Response::DeleteRecords(response) = self.ask(Request::DeleteRecords(request)).await? else {
            return Err("an unexpected response".into());
        };
        let refused = response.partitions.iter().find_map(|(_, result)| result.err());
        refused.map_or(Ok(()), |error| Err(error.name().into()))
    }
}

/// Broker 3 has the first 2 records of each partition and is killed. Meanwhile the leader deletes all records below
/// offset 5. Then broker 3 is restarted and must get back into sync. If `disk_lost`, it restarts with an empty disk.
async fn returns(layout: Layout, by_retention: bool, disk_lost: bool) -> Tested {
    let data = tempfile::tempdir()?;
    let partitions = u32::try_from(layout.topics[0].assignment.len())?;
    let mut cluster = Cluster::start(layout, data.path(), Watch::default())?;
    cluster.ready().await?;
    let bootstrap = cluster.bootstrap();
    let leader = bootstrap.split(',').next().ok_or("broker 1 is listed")?.to_owned();
    let mut topic = Topic { client: Client::new(&bootstrap), leader, partitions };
    topic.in_sync(3).await?;
    assert_eq!(topic.client.leader(TOPIC).await?, LEADER);
    topic.produce(&["a", "b"]).await?;
    assert!(cluster.kill(FOLLOWER).await);
    if disk_lost {
        std::fs::remove_dir_all(data.path().join(FOLLOWER.to_string()))?;
    }
    topic.in_sync(2).await?;
    topic.produce(&["c", "d", "e"]).await?;
    if !by_retention {
        topic.delete_records().await?;
    }
    topic.log_starts_at(Offset(5)).await?;
    cluster.restart(FOLLOWER)?;
    topic.in_sync(3).await?;
    topic.produce(&["f"]).await?;
    assert!(cluster.shut_down().await, "every node shuts down cleanly");
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_follower_returns_after_delete_records() -> Tested {
    returns(layout(1), false, false).await?;
    returns(layout(50), false, false).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_follower_returns_after_retention() -> Tested {
    for partitions in [1, 50] {
        let mut layout = layout(partitions);
        for broker in layout.brokers.values_mut() {
            broker.log_retention_check_interval_ms = Duration::from_millis(200);
        }
        layout.topics[0].config = vec![("retention.ms".into(), "1".into())];
        returns(layout, true, false).await?;
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_follower_returns_with_an_empty_disk() -> Tested {
    returns(layout(2), false, true).await
}
