//! The socket code of `trial serve` keeps acknowledged records while servers are killed at random. The clients are Trial's own.

#![cfg(madsim)]

use std::{
    collections::{BTreeMap, BTreeSet},
    hash::{DefaultHasher, Hash, Hasher},
    sync::{Arc, Mutex},
    thread,
    time::Duration,
};

use bytes::Bytes;
use madsim::{runtime::Runtime, time};
use trial_model::{
    command::{NewRecord, NodeCommand},
    config::{ConsumerConfig, ProducerConfig},
    event::{Event, RecordTag},
    node::Role,
    protocol::{NamedPartition, topics::NewTopic},
    rng::Rng,
    units::{NodeId, NodeRole, Offset, TopicPartition},
};
use trial_serve::{Layout, Watch, simulated::Cluster};

const SEEDS: u64 = 120;
/// How many records are sent.
const RECORDS: u64 = 400;
const EVERY: Duration = Duration::from_millis(15);
const PARTITIONS: u32 = 2;
const PRODUCER: NodeId = NodeId::client(2);
const CONSUMER: NodeId = NodeId::client(3);
/// How long a run may take until the last record is read.
const PATIENCE: Duration = Duration::from_secs(120);

/// The result of a run.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
struct RunResult {
    /// A hash of every event with its node and time.
    hash: u64,
    /// How many servers were killed.
    kills: u64,
    /// How many leader elections followed the first ones.
    elections: u64,
    acked: BTreeMap<u64, (TopicPartition, Offset)>,
    failed: Vec<u64>,
    read: BTreeMap<u64, Vec<(TopicPartition, Offset)>>,
    topic: bool,
}

impl RunResult {
    fn is_over(&self) -> bool {
        self.acked.len() as u64 == RECORDS && self.read.len() as u64 == RECORDS
    }

    /// What is wrong with the run; `None` if nothing is.
    fn wrong(&self) -> Option<String> {
        if !self.topic {
            return Some("there is no topic".into());
        }
        if let Some(tag) = self.failed.first() {
            return Some(format!("record {tag} was given up"));
        }
        for tag in 0..RECORDS {
            let Some(acked) = self.acked.get(&tag) else {
                return Some(format!("record {tag} was not acknowledged"));
            };
            let read = self.read.get(&tag).map_or(&[][..], Vec::as_slice);
            if read != [*acked] {
                return Some(format!("record {tag} was acknowledged at {acked:?} and read at {read:?}"));
            }
        }
        None
    }

    fn note(&mut self, hasher: &mut DefaultHasher, at: Duration, node: NodeId, event: &Event) {
        (at, node, event).hash(hasher);
        match event {
            Event::TopicCreated { .. } => self.topic = true,
            Event::LeaderElected { from: Some(_), .. } if node.role() == NodeRole::Controller => {
                self.elections += 1;
            }
            Event::RecordAcked { tag, partition, offset: Some(offset) } => {
                self.acked.insert(tag.0, (*partition, *offset));
            }
            Event::RecordFailed { tag, .. } => self.failed.push(tag.0),
            Event::Delivered { partition, offset, value, .. } => {
                let text = std::str::from_utf8(&value.0).ok().and_then(|text| text.parse().ok());
                let tag = text.expect("an event's value begins with its tag");
                self.read.entry(tag).or_default().push((*partition, *offset));
            }
            _ => {}
        }
    }
}

#[derive(Default)]
struct RunLog {
    result: RunResult,
    hasher: DefaultHasher,
}

/// Timeouts are shorter than Kafka's defaults, so that more elections happen.
fn layout(seed: u64) -> Layout {
    let (mut layout, mut dice) = (Layout::of(3, 3), Rng::named(seed, "threads"));
    layout.set("broker.heartbeat.interval.ms", "200").unwrap();
    layout.set("broker.session.timeout.ms", "1000").unwrap();
    // With few threads and a short queue, connections wait for each other.
    for key in ["num.network.threads", "num.io.threads", "queued.max.requests"] {
        layout.set(key, &(1 + dice.below(3)).to_string()).unwrap();
    }
    let (mut producer, mut consumer) = (ProducerConfig::default(), ConsumerConfig::default());
    producer.set("request.timeout.ms", "1000").unwrap();
    consumer.set("auto.offset.reset", "earliest").unwrap();
    layout.clients.extend([(PRODUCER, Role::Producer(producer)), (CONSUMER, Role::Consumer(consumer))]);
    layout.topics.push(NewTopic {
        name: "orders".into(),
        partitions: PARTITIONS,
        replication_factor: 3,
        assignment: Vec::new(),
        config: vec![("min.insync.replicas".into(), "2".into())],
    });
    layout
}

async fn live(seed: u64) -> RunResult {
    let (log, began) = (Arc::new(Mutex::new(RunLog::default())), time::Instant::now());
    let heard = Arc::clone(&log);
    let watch = Watch::new(move |node, event| {
        let RunLog { result, hasher } = &mut *heard.lock().unwrap();
        result.note(hasher, began.elapsed(), node, event);
    });
    let servers: Vec<NodeId> = layout(seed).nodes().collect();
    let cluster = Cluster::start(layout(seed), [10, 0, 0, 1].into(), watch);
    cluster.ready().await.unwrap();
    let kills = send_and_kill(&cluster, &servers, seed).await;
    let all = (0..PARTITIONS).map(|partition| NamedPartition { topic: "orders".into(), partition });
    cluster.tell(CONSUMER, NodeCommand::Assign(all.collect()));
    while !log.lock().unwrap().result.is_over() && began.elapsed() < PATIENCE {
        time::sleep(Duration::from_millis(100)).await;
    }
    // A duplicate would be read within this time.
    time::sleep(Duration::from_secs(2)).await;
    // madsim frees the memory of killed nodes only.
    servers.into_iter().chain([PRODUCER, CONSUMER]).for_each(|id| cluster.kill(id));
    time::sleep(Duration::from_millis(1)).await;
    let RunLog { result, hasher } = &*log.lock().unwrap();
    RunResult { hash: hasher.finish(), kills, ..result.clone() }
}

/// Sends all records. Meanwhile servers are killed and restarted, at most one broker and one controller at a time.
/// Returns how many were killed.
async fn send_and_kill(cluster: &Cluster, servers: &[NodeId], seed: u64) -> u64 {
    let (mut dice, mut which) = (Rng::named(seed, "kills"), Rng::named(seed, "victims"));
    let mut between = |least: u64, most: u64| Duration::from_millis(least + dice.below(most - least));
    let (mut next_kill, mut kills) = (time::Instant::now() + between(100, 800), 0);
    let mut back: Vec<(time::Instant, NodeId)> = Vec::new();
    for tag in 0..RECORDS {
        time::sleep(EVERY).await;
        cluster.tell(PRODUCER, NodeCommand::Send(record(tag)));
        let now = time::Instant::now();
        back.extract_if(.., |(due, _)| *due <= now).for_each(|(_, id)| cluster.restart(id));
        if now < next_kill {
            continue;
        }
        next_kill = now + between(100, 1_200);
        let alive: Vec<NodeId> = servers.iter().copied().filter(|id| cluster.is_running(*id)).collect();
        let victim = alive[which.below(alive.len() as u64) as usize];
        if back.iter().all(|(_, dead)| dead.role() != victim.role()) {
            cluster.kill(victim);
            kills += 1;
            back.push((now + between(50, 2_000), victim));
        }
    }
    time::sleep(Duration::from_millis(10)).await;
    back.into_iter().for_each(|(_, id)| cluster.restart(id));
    kills
}

/// Runs a seed on a thread of its own, because madsim and hash maps keep state in the thread.
fn run(seed: u64) -> thread::JoinHandle<RunResult> {
    thread::spawn(move || {
        let mut runtime = Runtime::with_seed_and_config(seed, Default::default());
        runtime.set_time_limit(PATIENCE * 2);
        runtime.block_on(live(seed))
    })
}

/// Each record is acknowledged, and read exactly once at its offset. The same seed gives the same run.
#[test]
fn acknowledged_records_survive_while_nodes_are_killed() {
    let (mut kills, mut elections, mut hashes) = (0, 0, BTreeSet::new());
    for seed in 0..SEEDS {
        let [result, again] =
            [run(seed), run(seed)].map(|it| it.join().unwrap_or_else(|_| panic!("seed {seed}")));
        assert_eq!(result.wrong(), None, "seed {seed}");
        assert_eq!(result.hash, again.hash, "seed {seed} gives another run the second time");
        (kills, elections) = (kills + result.kills, elections + result.elections);
        hashes.insert(result.hash);
    }
    assert_eq!(hashes.len() as u64, SEEDS, "every seed has a run of its own");
    assert!(kills >= SEEDS * 3 && elections >= SEEDS, "{kills} kills, {elections} elections");
}

fn record(tag: u64) -> NewRecord {
    NewRecord {
        tag: RecordTag(tag),
        topic: "orders".into(),
        partition: Some((tag % u64::from(PARTITIONS)) as u32),
        key: None,
        value: Some(Bytes::from(tag.to_string())),
        headers: Vec::new(),
        timestamp: None,
    }
}
