//! The commands that a node accepts from its application or operator.

use alloc::{string::String, vec::Vec};
use core::time::Duration;

use bytes::Bytes;

use crate::{
    event::RecordTag,
    machine::{ConnectionId, Relayed},
    protocol::{
        NamedPartition, TopicName,
        admin::{AdminRequest, REQUEST_TIMEOUT},
        list_offsets::OffsetSpec,
        quotas::Requester,
        topics::{CreateTopicsRequest, NewTopic},
        transactions::TransactionResult,
    },
    security::{CredentialChange, Peer},
    time::Timestamp,
    units::Offset,
};

/// A record that an application sends.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct NewRecord {
    /// The application's own number for the record. Events repeat it.
    pub tag: RecordTag,
    /// The topic.
    pub topic: TopicName,
    /// The partition. `None` lets the partitioner choose.
    pub partition: Option<u32>,
    /// The key.
    pub key: Option<Bytes>,
    /// The value. `None` is a tombstone.
    pub value: Option<Bytes>,
    /// The headers, in order. A key may occur more than once.
    pub headers: Vec<(String, Bytes)>,
    /// The timestamp. `None` takes it from the producer's clock.
    pub timestamp: Option<Timestamp>,
}

/// The topics that a consumer subscribes to as a member of its group.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum TopicSubscription {
    /// These topics.
    Named(Vec<TopicName>),
    /// All topics whose whole name matches this regular expression ([`Pattern`](crate::client::pattern::Pattern)).
    Pattern(alloc::sync::Arc<str>),
}

/// When an application commits by itself, in addition to `enable.auto.commit`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum CommitTiming {
    /// Never.
    #[default]
    Never,
    /// Before it processes the records of a poll, with `commitSync`. If processing fails, the records are
    /// lost.
    Before,
    /// After it has processed the records of a poll, with `commitSync`. If processing fails, the records are
    /// read again.
    After,
    /// After it has processed the records of a poll, with `commitAsync`, so it polls again at once.
    AfterAsync,
}

/// How a consumer's application processes records.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ApplicationBehaviour {
    /// The processing time of one record.
    pub per_record: Duration,
    /// When the application commits.
    pub commits: CommitTiming,
}

/// A command to a node, for example from a scenario. A node ignores commands that are not for its role.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum NodeCommand {
    /// Producer: send a record.
    Send(NewRecord),
    /// Producer: send all waiting batches now, without waiting for `linger.ms`.
    Flush,
    /// Consumer: read exactly these partitions from now on. Partitions that stay assigned keep their
    /// position.
    Assign(Vec<NamedPartition>),
    /// Consumer: join the group with a subscription to these topics, and read the partitions that the group
    /// assigns. This ends a manual assignment.
    Subscribe(TopicSubscription, ApplicationBehaviour),
    /// Consumer: leave the group and stop reading.
    Unsubscribe,
    /// Consumer: commit the current positions. With `true` the application waits for the response.
    Commit(bool),
    /// Consumer: the application does not poll for this long.
    Stall(Duration),
    /// Consumer: continue at an offset.
    Seek(NamedPartition, Offset),
    /// Consumer: continue at an offset that ListOffsets finds: the start, the end, or the first record from a
    /// given time on.
    SeekTo(NamedPartition, OffsetSpec),
    /// Consumer: stop reading these partitions until `Resume`.
    Pause(Vec<NamedPartition>),
    /// Consumer: continue to read these partitions.
    Resume(Vec<NamedPartition>),
    /// Consumer: look up the end offset of a partition. An event reports it.
    EndOffset(NamedPartition),
    /// Any node: shut down cleanly, as after SIGTERM.
    Shutdown,
    /// Producer with `transactional.id`: begin a transaction. The records that follow belong to it.
    BeginTransaction,
    /// Producer with `transactional.id`: send the waiting records, and then commit or abort the transaction. The
    /// application waits for the outcome before it sends more.
    EndTransaction(TransactionResult),
    /// Admin: make this request, and report how it ended.
    Call(AdminRequest),
    /// Broker: the next requests of a connection come from this client. Quotas apply only to clients that are named.
    NameClient(ConnectionId, Requester),
    /// Broker: its threads have worked so long on the last request of a connection. Simulated threads need no command.
    Worked(ConnectionId, Duration),
    /// A mirror or its relay: the other one hands this over.
    Relayed(Relayed),
    /// Producer: ask for the metadata of these topics with one request. A send would ask for one topic, and wait.
    LookUp(Vec<TopicName>),
    /// Client: its background thread stands still from now on (`true`), or goes on.
    StallThread(bool),
    /// Server: the requests of a connection come from this peer. Without this command they are anonymous.
    Authenticated(ConnectionId, Peer),
    /// A simulated node with TLS or SASL: the next handshakes use other credentials.
    ChangeCredentials(CredentialChange),
}

impl NodeCommand {
    /// Admin: create topics with one request.
    pub fn create_topics(topics: Vec<NewTopic>) -> NodeCommand {
        let request = CreateTopicsRequest::new(topics, REQUEST_TIMEOUT);
        NodeCommand::Call(AdminRequest::CreateTopics(request))
    }
}
