//! What the simulation notes of every step while the run goes on.
//!
//! The simulation only writes the notes down. The thread of the observers reads them and builds the record, so that
//! neither waits for the other.

use std::{
    collections::VecDeque,
    hash::{Hash, Hasher},
};

use rustc_hash::FxHasher;
use trial_model::{
    disk::{DiskReply, DiskRequest, DiskTag, FileName},
    event::Payload,
    machine::{Channel, Input, Outgoing, command::NodeCommand},
    protocol::{
        ApiKey, PartitionRef, Request, Response, TopicRef, api::zab::ZabRequest, metadata::PartitionMetadata,
    },
    record::batch::Batch,
    time::Instant,
    units::{CorrelationId, NodeId, TopicPartition},
};

use super::{MessageContent, TimerChange};
use crate::{InputKind, channel_of};

/// The keys of so many records are noted. They only show which key goes to which partition.
const MOST_KEYS: usize = 2_000;

/// Identifies a message or disk operation that has not arrived yet.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) enum InFlight {
    Request(NodeId, NodeId, Channel, CorrelationId),
    Reply(NodeId, NodeId, Channel, CorrelationId),
    Disk(NodeId, FileName, DiskTag),
}

impl InFlight {
    /// The node that has sent the message or started the disk operation.
    pub(super) fn sender(&self) -> NodeId {
        match self {
            InFlight::Request(from, ..) | InFlight::Reply(from, ..) | InFlight::Disk(from, ..) => *from,
        }
    }
}

/// A part of a step.
pub(super) enum Note {
    /// A node receives an input.
    Given {
        node: NodeId,
        input: InputKind,
        /// The message or the disk reply, if it is one.
        message: Option<InFlight>,
        /// So much of `Unread::content` belongs to it.
        got: usize,
    },
    /// The node has processed the input.
    Stepped {
        at: Instant,
        node: NodeId,
        /// The number of the step among all steps of the node.
        nth: u64,
    },
    /// The step sends a message or starts a disk operation.
    Leaves(InFlight, Option<ApiKey>),
    /// So much of `Unread::content` belongs to the messages that the step sends.
    Sent(NodeId, usize),
    /// The election timer after the step. It may be the same as before.
    Timer(TimerChange),
}

/// Notes in the order in which they were written.
#[derive(Default)]
pub(super) struct Unread {
    pub(super) notes: VecDeque<Note>,
    /// The content of messages, as far as explanations use it.
    pub(super) content: VecDeque<MessageContent>,
}

/// What the simulation writes.
#[derive(Default)]
pub(super) struct Notes {
    pub(super) unread: Unread,
    /// The record takes no more notes.
    closed: bool,
    /// How many keys of records were noted.
    keys: usize,
}

impl Notes {
    /// Drops all notes. The record takes no more.
    pub(super) fn close(&mut self) {
        self.closed = true;
        self.unread = Unread::default();
    }

    /// A node receives an input.
    pub(super) fn given(&mut self, node: NodeId, input: &Input) {
        if self.closed {
            return;
        }
        let Unread { notes, content } = &mut self.unread;
        let before = content.len();
        match input {
            Input::Request { request, .. } => of_request(request, content),
            Input::Response { response, .. } => {
                of_response(response.throttle_and_rest().1, content);
                answers(response.throttle_and_rest().1, content);
            }
            Input::Told(command) => match &**command {
                NodeCommand::Send(record) if self.keys < MOST_KEYS => {
                    self.keys += 1;
                    let key = record.key.clone().map(Payload);
                    content.extend(key.map(|key| MessageContent::Key { tag: record.tag, key }));
                }
                NodeCommand::Stall(time) => content.push_back(MessageContent::Stall(*time)),
                _ => {}
            },
            _ => {}
        }
        let (message, got) = (in_flight_to(node, input), content.len() - before);
        notes.push_back(Note::Given { node, input: InputKind::from(input), message, got });
    }

    /// The node has processed the input.
    pub(super) fn stepped(&mut self, at: Instant, node: NodeId, nth: u64) {
        if !self.closed {
            self.unread.notes.push_back(Note::Stepped { at, node, nth });
        }
    }

    /// The election timer after the node's last step.
    pub(super) fn timer(&mut self, change: TimerChange) {
        if !self.closed {
            self.unread.notes.push_back(Note::Timer(change));
        }
    }

    /// The effects of the node's last step.
    pub(super) fn wants(&mut self, node: NodeId, mail: &[Outgoing], disk: &[DiskRequest]) {
        if self.closed {
            return;
        }
        let Unread { notes, content } = &mut self.unread;
        for outgoing in mail {
            let (message, api) = match outgoing {
                Outgoing::Request { to, channel, correlation, request } => {
                    let before = content.len();
                    of_request(request, content);
                    if content.len() > before {
                        notes.push_back(Note::Sent(node, content.len() - before));
                    }
                    (InFlight::Request(node, *to, *channel, *correlation), request.api())
                }
                Outgoing::Reply { to, connection, correlation, response } => {
                    (InFlight::Reply(node, *to, channel_of(*connection), *correlation), response.api())
                }
                Outgoing::Disconnect { .. }
                | Outgoing::Withdraw { .. }
                | Outgoing::Close { .. }
                | Outgoing::Mute { .. } => continue,
            };
            notes.push_back(Note::Leaves(message, Some(api)));
        }
        let operations = disk.iter().map(|request| InFlight::Disk(node, request.file, request.tag));
        notes.extend(operations.map(|operation| Note::Leaves(operation, None)));
    }
}

fn in_flight_to(node: NodeId, input: &Input) -> Option<InFlight> {
    match input {
        Input::Request { from, connection, correlation, .. } => {
            Some(InFlight::Request(*from, node, channel_of(*connection), *correlation))
        }
        Input::Response { from, channel, correlation, .. } => {
            Some(InFlight::Reply(*from, node, *channel, *correlation))
        }
        Input::Disk(DiskReply { tag, file, .. }) => Some(InFlight::Disk(node, *file, *tag)),
        _ => None,
    }
}

/// Appends the content of a request.
fn of_request(request: &Request, content: &mut VecDeque<MessageContent>) {
    match request {
        Request::Produce(produce) => content.extend(produce.partitions.iter().filter_map(|it| {
            Some(MessageContent::Batch {
                partition: partition(&it.partition)?,
                stamp: it.batch.header().producer,
                content: hash_of(it.batch.records()),
                crc: it.batch.header().crc,
                first: first_record(&it.batch),
                count: it.batch.header().record_count,
                transactional: it.batch.is_transactional(),
            })
        })),
        Request::Fetch(fetch) => content.extend(fetch.partitions.iter().filter_map(|it| {
            Some(MessageContent::Fetch {
                partition: partition(&it.partition)?,
                epoch: it.current_leader_epoch,
                offset: it.fetch_offset,
                replica: fetch.replica.is_some(),
            })
        })),
        Request::Vote(it) => content.push_back(MessageContent::VoteRequest { pre_vote: it.pre_vote }),
        Request::Zab(ZabRequest::Notify(it)) => {
            content.push_back(MessageContent::ZooKeeperVote(it.vote.leader))
        }
        Request::AlterPartition(proposed) => content.extend(
            proposed
                .partitions
                .iter()
                .map(|it| MessageContent::Proposal { partition: it.partition, isr: it.isr.clone() }),
        ),
        _ => {}
    }
}

/// Appends the content of a response.
fn of_response(response: &Response, content: &mut VecDeque<MessageContent>) {
    match response {
        Response::Produce(produced) => content.extend(
            produced
                .partitions
                .iter()
                .filter_map(|it| Some(MessageContent::Produced { partition: partition(&it.partition)? })),
        ),
        Response::Vote(it) if it.granted => content.push_back(MessageContent::VoteGranted),
        Response::Metadata(metadata) => content.extend(metadata.topics.iter().flat_map(|topic| {
            let of_topic = move |it: &PartitionMetadata| {
                Some(MessageContent::Leads {
                    partition: TopicPartition::new(topic.id?, it.partition),
                    leader: it.leader?,
                    epoch: it.leader_epoch,
                })
            };
            topic.partitions.iter().filter_map(of_topic)
        })),
        _ => {}
    }
}

/// Appends what a response says to a node that waits for it. Most responses without an error need no note.
fn answers(response: &Response, content: &mut VecDeque<MessageContent>) {
    let mut note = |partition, error, has_records| {
        content.push_back(MessageContent::Answered { partition, error, has_records })
    };
    let error = match response {
        Response::Fetch(all) => {
            return all
                .partitions
                .iter()
                .for_each(|it| note(partition(&it.partition), it.error, !it.batches.is_empty()));
        }
        Response::Produce(all) => {
            return all
                .partitions
                .iter()
                .for_each(|it| note(partition(&it.partition), it.result.as_ref().err().copied(), false));
        }
        Response::AlterPartition(all) if all.error.is_none() => {
            return all
                .partitions
                .iter()
                .for_each(|(id, it)| note(Some(*id), it.as_ref().err().copied(), false));
        }
        Response::AlterPartition(it) => it.error,
        Response::JoinGroup(it) => it.error,
        Response::SyncGroup(it) => it.error,
        Response::Heartbeat(it) => it.error,
        Response::ConsumerGroupHeartbeat(it) => it.error,
        Response::Vote(it) => it.error,
        Response::FetchSnapshot(it) => it.error,
        Response::BrokerHeartbeat(it) => it.result.as_ref().err().copied(),
        Response::BrokerRegistration(it) => it.result.err(),
        Response::InitProducerId(it) => it.result.err(),
        Response::EndTxn(it) => it.result.err(),
        Response::ListOffsets(all) => all.partitions.iter().find_map(|it| it.result.as_ref().err().copied()),
        Response::OffsetForLeaderEpoch(all) => {
            all.partitions.iter().find_map(|it| it.result.as_ref().err().copied())
        }
        Response::FindCoordinator(all) => all.coordinators.iter().find_map(|it| it.1.err()),
        Response::OffsetCommit(all) => all.partitions.iter().find_map(|it| it.1),
        Response::OffsetFetch(all) => all.groups.iter().find_map(|it| {
            it.error.or_else(|| it.partitions.iter().find_map(|it| it.1.as_ref().err().copied()))
        }),
        Response::AddPartitionsToTxn(all) => {
            all.transactions.iter().flat_map(|it| &it.partitions).find_map(|it| it.1)
        }
        Response::WriteTxnMarkers(all) => all.markers.iter().flat_map(|it| &it.1).find_map(|it| it.1),
        _ => None,
    };
    error.into_iter().for_each(|error| note(None, Some(error), false));
}

/// The partition, if the request names its topic by id.
fn partition(named: &PartitionRef) -> Option<TopicPartition> {
    match named.topic {
        TopicRef::Id(topic) => Some(TopicPartition::new(topic, named.partition)),
        TopicRef::Name(_) => None,
    }
}

/// A number that identifies a record by its payload.
pub fn fingerprint(payload: &Payload) -> u64 {
    let mut hasher = FxHasher::default();
    payload.hash(&mut hasher);
    // That covers the start. The id of an `input` may come later.
    if !payload.0.ends_with(&[b'.'; 32]) {
        hasher.write(&payload.0);
    }
    hasher.finish()
}

fn first_record(batch: &Batch) -> u64 {
    let Some(Ok(record)) = batch.decode_records().next() else { return 0 };
    fingerprint(&Payload::of(record.value, record.headers.into_iter().next().and_then(|it| it.value)))
}

fn hash_of(bytes: &[u8]) -> u64 {
    let mut hasher = FxHasher::default();
    hasher.write(bytes);
    hasher.finish()
}
