//! Fetch, key 1: reads logs, for consumers and for replicas. KIP-74 (size limits), KIP-101, KIP-227
//! (incremental fetches), KIP-320 (fencing), KIP-595 (diverging epochs, the metadata log), KIP-903 (the
//! follower's broker epoch), KIP-392 (reading from followers), KIP-951 (leader hints).

use alloc::{boxed::Box, sync::Arc, vec::Vec};
use core::{
    hash::{Hash, Hasher},
    time::Duration,
};

use super::{Exchange, Fetch, PER_PARTITION, Party, Route, needs};
use crate::{
    protocol::{
        ErrorCode, LeaderHint, PartitionRef, Rare, TopicRef,
        rights::Rights,
        transactions::{FetchedTransactions, IsolationLevel},
    },
    record::batch::{Batch, Batches},
    security::Operation,
    units::{BrokerEpoch, DirectoryId, LeaderEpoch, NodeId, Offset, TopicPartition},
};

/// The replica that sends a fetch.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ReplicaState {
    /// The replica's node.
    pub replica: NodeId,
    /// Its broker epoch, which distinguishes a restarted follower from its former process (KIP-903). `None`
    /// for voters and observers of the metadata log.
    pub broker_epoch: Option<BrokerEpoch>,
    /// The disk of a controller in a quorum that can change (KIP-853).
    pub directory: Rare<DirectoryId>,
}

/// Reads several partitions.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FetchRequest {
    /// The replica that fetches; `None` for a consumer.
    pub replica: Option<ReplicaState>,
    /// How long the broker may wait until it has `min_bytes`.
    pub max_wait: Duration,
    /// The broker responds at once when it has this many bytes.
    pub min_bytes: u32,
    /// The size limit for the whole response. The first batch is returned even if it is larger.
    pub max_bytes: u32,
    /// The partitions to read.
    pub partitions: Vec<PartitionFetch>,
    /// Whether this fetch continues the last one on the same connection (KIP-227). Then `partitions` contains
    /// only those that are new or changed. The others are read again as before. Kafka identifies such a
    /// session by a number; here it belongs to the connection.
    pub incremental: bool,
    /// Partitions of the last fetch that should no longer be read.
    pub forgotten: Vec<TopicPartition>,
    /// Which records a consumer may read. Replicas read everything.
    pub isolation: IsolationLevel,
    /// The consumer's `client.rack`. Only a consumer with a rack may read from followers (KIP-392).
    pub rack: Option<Arc<str>>,
}

/// Without a rack, only the other fields are hashed: a run without racks keeps its digest.
impl Hash for FetchRequest {
    fn hash<H: Hasher>(&self, state: &mut H) {
        let FetchRequest {
            replica,
            max_wait,
            min_bytes,
            max_bytes,
            partitions,
            incremental,
            forgotten,
            isolation,
            rack,
        } = self;
        (replica, max_wait, min_bytes, max_bytes, partitions, incremental, forgotten, isolation).hash(state);
        if let Some(rack) = rack {
            rack.hash(state);
        }
    }
}

/// How to read one partition.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct PartitionFetch {
    /// The partition.
    pub partition: PartitionRef,
    /// The leader epoch that the reader knows. If it is not the leader's, the fetch is refused (KIP-320).
    pub current_leader_epoch: Option<LeaderEpoch>,
    /// The first wanted offset. A follower also reports with this offset that it has *written* all earlier
    /// records; in a fetch of the metadata log, that it has *flushed* them.
    pub fetch_offset: Offset,
    /// The leader epoch of the record before `fetch_offset`. The leader uses it to detect a diverged log
    /// (KIP-595).
    pub last_fetched_epoch: Option<LeaderEpoch>,
    /// The log start of the replica.
    pub log_start: Option<Offset>,
    /// The size limit for this partition.
    pub max_bytes: u32,
}

/// The response to a fetch. A consumer gets a result for every partition. A follower gets results only for
/// partitions with news: records, an error, a diverged log, another high watermark or log start.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct FetchResponse {
    /// The results, in the order of the request.
    pub partitions: Vec<PartitionFetched>,
}

/// The result for one partition.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PartitionFetched {
    /// The partition.
    pub partition: PartitionRef,
    /// The error, if nothing was read.
    pub error: Option<ErrorCode>,
    /// The leader's high watermark.
    pub high_watermark: Offset,
    /// The leader's log start.
    pub log_start: Offset,
    /// Set if the reader's log has diverged: the reader must truncate to this epoch and offset, and fetch
    /// again (KIP-595).
    pub diverging_epoch: Option<EpochEnd>,
    /// Set if the log no longer contains the wanted offset: the reader must load this snapshot first
    /// (KIP-630). Metadata log only.
    pub snapshot: Option<EpochEnd>,
    /// The current leader, if the error is that this broker is not the leader or that the epoch is outdated.
    pub leader: Option<LeaderHint>,
    /// Whole batches. The first one may begin before the wanted offset.
    pub batches: Batches,
    /// Open and aborted transactions. `None` if all records below the high watermark are stable and no aborted
    /// transaction is among the batches; always `None` for replicas.
    pub transactions: Option<Box<FetchedTransactions>>,
    /// The follower that the consumer should read from instead of this leader (KIP-392).
    pub preferred_read_replica: Option<NodeId>,
}

/// Without transactions and preferred replicas, only the other fields are hashed: a run without them keeps its digest.
impl Hash for PartitionFetched {
    fn hash<H: Hasher>(&self, state: &mut H) {
        let PartitionFetched {
            partition,
            error,
            high_watermark,
            log_start,
            diverging_epoch,
            snapshot,
            leader,
            batches,
            transactions,
            preferred_read_replica,
        } = self;
        (partition, error, high_watermark, log_start, diverging_epoch, snapshot, leader, batches).hash(state);
        if let Some(transactions) = transactions {
            transactions.hash(state);
        }
        if let Some(replica) = preferred_read_replica {
            replica.hash(state);
        }
    }
}

/// A leader epoch and its end: one past its last record.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct EpochEnd {
    /// The leader epoch.
    pub epoch: LeaderEpoch,
    /// One past the last record of the epoch.
    pub end: Offset,
}

impl Exchange for Fetch {
    type Request = FetchRequest;
    type Response = FetchResponse;

    const ROUTES: &'static [Route] = &[
        (Party::Brokers, Party::Brokers),
        (Party::Clients, Party::Brokers),
        (Party::Brokers, Party::Controllers),
        (Party::Controllers, Party::Controllers),
    ];

    fn refused(request: &FetchRequest, error: ErrorCode) -> FetchResponse {
        let refused = |it: &PartitionFetch| PartitionFetched::refused(it.partition.clone(), error);
        FetchResponse { partitions: request.partitions.iter().map(refused).collect() }
    }

    fn size_of_request(request: &FetchRequest) -> usize {
        request.partitions.len() * PER_PARTITION
    }

    fn size_of_response(response: &FetchResponse) -> usize {
        let batches = |it: &PartitionFetched| it.batches.iter().map(Batch::size).sum::<usize>();
        response.partitions.iter().map(|it| PER_PARTITION + batches(it)).sum()
    }
}

// A broker asks `Fetch::may_read` for each partition of the session, because a request need not name them all.
needs! {
    Fetch(request, rights)
    whole if request.is_for_metadata() { rights.cluster(ClusterAction) } else { Ok(()) };
}

impl PartitionFetched {
    /// A result with an error, and nothing else.
    pub fn refused(partition: PartitionRef, error: ErrorCode) -> PartitionFetched {
        PartitionFetched {
            partition,
            error: Some(error),
            high_watermark: Offset::ZERO,
            log_start: Offset::ZERO,
            diverging_epoch: None,
            snapshot: None,
            leader: None,
            batches: Batches::default(),
            transactions: None,
            preferred_read_replica: None,
        }
    }
}

impl FetchRequest {
    /// Whether it reads the metadata log.
    pub fn is_for_metadata(&self) -> bool {
        matches!(&self.partitions[..], [only] if match &only.partition.topic {
            TopicRef::Id(_) => only.partition.by_id() == Some(TopicPartition::METADATA),
            TopicRef::Name(name) => name.as_str() == "__cluster_metadata",
        })
    }
}

impl Fetch {
    /// Whether a reader has the right to a partition. An unknown topic id is left to the broker, which refuses it.
    pub fn may_read(rights: &mut Rights<'_>, is_follower: bool, partition: &PartitionRef) -> bool {
        match is_follower {
            true => rights.cluster(Operation::ClusterAction).is_ok(),
            false => rights.partition(Operation::Read, partition) != Err(ErrorCode::TopicAuthorizationFailed),
        }
    }
}
