//! What a program's requests and responses tell: what it has sent, was told, has fetched and has committed.
//!
//! The wire never shows what a program has processed. That takes `verify`.

use std::{
    collections::{BTreeMap, BTreeSet},
    hash::BuildHasher,
    sync::Arc,
    time::Duration,
};

use rustc_hash::FxBuildHasher;
use trial_judge::{
    history::NAMED,
    journal::ProgramBatch,
    needs::{Gap, Need},
    wire::{ListedEnd, RecordHash, WireFact},
};
use trial_model::{
    client::NamedPartition,
    event::{Event, Payload, RecordTag},
    machine::Effects,
    protocol::{
        ApiKey, PartitionRef, Request, Response, TopicRef,
        fetch::FetchResponse,
        list_offsets::OffsetSpec,
        produce::{Acks, PartitionProduce, ProduceRequest},
        transactions::{IsolationLevel, TransactionResult},
    },
    units::{GroupId, Offset, ProducerEpoch, ProducerId, Sequence, TopicPartition, TransactionalId},
};
use trial_trace::names::RunNames;

use super::exchanges::{ProgramExchanges, assignment, subscription};

/// `group.consumer.session.timeout.ms`, which a member of KIP-848 is not told.
const MODERN_SESSION: Duration = Duration::from_secs(45);

/// The names of the APIs that change a cluster have one of these.
const ADMIN_VERBS: [&str; 4] = ["CREATE_", "DELETE_", "ALTER_", "ELECT_"];

#[derive(Default)]
pub struct Observer {
    /// How many records the program has sent.
    sent: u64,
    /// The batches without an acknowledgement. A library sends the same records again.
    unacknowledged: BTreeMap<BatchName, Vec<Arc<SentBatch>>>,
    /// The batches of idempotent producers with an acknowledgement. franz-go ignores one that follows an error, and sends
    /// the batch again.
    acknowledged: BTreeSet<(BatchName, Numbering)>,
    /// The events that count when a transaction is committed.
    in_transaction: BTreeMap<TransactionalId, Vec<Event>>,
    committed: BTreeMap<(GroupId, TopicPartition), Offset>,
    /// The session timeout of each group that it is a member of.
    sessions: BTreeMap<GroupId, Duration>,
    /// The groups whose assignments are partitions.
    consumer_groups: BTreeSet<GroupId>,
    /// The groups in whose rebalance it waits.
    joining: BTreeSet<GroupId>,
    /// The content of the first batch with each sequence number.
    numbered: BTreeMap<(TopicPartition, Numbering), Vec<RecordHash>>,
    /// The last fetch offset of each partition. An incremental fetch does not repeat it.
    positions: BTreeMap<TopicPartition, Offset>,
    /// The end of the offsets that were last reported as fetched.
    fetched: BTreeMap<TopicPartition, Offset>,
    has_response: bool,
    /// What the judge has not got yet.
    pub facts: Vec<WireFact>,
    pub exchanges: ProgramExchanges,
}

/// A batch by its partition, the time of its first record, and the hash of its records.
type BatchName = (TopicPartition, i64, [u8; 32]);

/// The producer, its epoch and the first sequence number of a batch.
type Numbering = (ProducerId, ProducerEpoch, Sequence);

/// A batch in a request that waits for its response. The request holds a reference, until its response comes or its
/// connection ends.
pub struct SentBatch {
    name: BatchName,
    numbering: Option<Numbering>,
    first_tag: u64,
    records: u64,
}

/// What a response does not repeat of its request.
pub enum Asked {
    Nothing,
    Produce(Option<TransactionalId>, Vec<Arc<SentBatch>>),
    Commit(Option<TransactionalId>, GroupId, Vec<(NamedPartition, Offset)>),
    End(TransactionalId, TransactionResult),
    Heartbeat(GroupId),
    Assignment(GroupId),
    Offsets(Vec<(TopicPartition, OffsetSpec)>),
    Fetch(IsolationLevel, Vec<(TopicPartition, Offset)>),
}

fn known(partition: &PartitionRef, names: &RunNames) -> Option<TopicPartition> {
    let topic = match &partition.topic {
        TopicRef::Id(id) => *id,
        TopicRef::Name(name) => names.topic_named(name.as_str())?,
    };
    Some(TopicPartition { topic, partition: partition.partition })
}

impl Observer {
    /// The process is gone. Returns how long a group may still wait for it.
    pub fn forget_process(&mut self) -> Duration {
        // The session of a member that waits in a rebalance begins at its end, which may wait for another dead member.
        let waits =
            self.sessions.iter().map(|(group, it)| if self.joining.contains(group) { *it * 2 } else { *it });
        let session = waits.max().unwrap_or_default();
        let Observer { sent, facts, exchanges, .. } = std::mem::take(self);
        *self = Observer { sent, facts, exchanges, ..Observer::default() };
        session
    }

    /// Notes bytes that cannot be decoded. `what` follows the name of the program.
    pub(crate) fn cannot_read(&mut self, need: Need, what: impl Into<String>) {
        self.facts.push(WireFact::Unreadable(Gap::new(need, what)));
    }

    /// Notes a Produce request of which some records cannot be decoded.
    pub(crate) fn cannot_read_records(&mut self) {
        self.cannot_read(Need::Records, "sent records that cannot be decoded");
    }

    /// Notes a frame that a broker of Apache Kafka may have understood, although Trial has not.
    pub(crate) fn cannot_read_frame(&mut self, api: ApiKey) {
        use ApiKey::*;
        match api {
            Produce
            | Fetch
            | ListOffsets
            | Metadata
            | FindCoordinator
            | JoinGroup
            | SyncGroup
            | Heartbeat
            | LeaveGroup
            | ConsumerGroupHeartbeat
            | ShareGroupHeartbeat
            | OffsetCommit
            | OffsetFetch
            | InitProducerId
            | TxnOffsetCommit
            | EndTxn => {
                self.cannot_read(
                    Need::Frames,
                    format!("exchanged a {} frame that cannot be decoded", api.name()),
                );
            }
            _ => {}
        }
    }

    pub fn asks(&mut self, request: &Request, names: &RunNames, effects: &mut Effects) -> Asked {
        let commit =
            |id,
             group: &GroupId,
             offsets: &[(NamedPartition, trial_model::protocol::offsets::CommittedOffset)]| {
                let offsets = offsets.iter().filter(|(_, it)| !it.is_negative());
                Asked::Commit(
                    id,
                    group.clone(),
                    offsets.map(|(partition, it)| (partition.clone(), it.offset)).collect(),
                )
            };
        match request {
            Request::Produce(it) => {
                let mut batches = Vec::new();
                for part in &it.partitions {
                    let Some(partition) = known(&part.partition, names) else { continue };
                    let sent = self.sends(it, part, names, effects);
                    let (batch, first_tag) = (part.batch.clone(), sent.as_ref().map(|it| it.first_tag));
                    self.facts.push(WireFact::Batch(ProgramBatch { partition, batch, first_tag }));
                    batches.extend(sent);
                }
                return Asked::Produce(
                    it.transaction.as_ref().map(|it| it.transactional_id.clone()),
                    batches,
                );
            }
            Request::OffsetCommit(it) => return commit(None, &it.group, &it.offsets),
            Request::Fetch(it) => {
                let offsets = it
                    .partitions
                    .iter()
                    .filter_map(|it| Some((known(&it.partition, names)?, it.fetch_offset)));
                let offsets: Vec<_> = offsets.collect();
                self.positions.extend(offsets.iter().copied());
                return Asked::Fetch(it.isolation, offsets);
            }
            Request::ListOffsets(it) => {
                let specs =
                    it.partitions.iter().filter_map(|it| Some((known(&it.partition, names)?, it.spec)));
                return Asked::Offsets(specs.collect());
            }
            Request::ShareGroupHeartbeat(it) => {
                self.facts.extend(
                    it.topics.clone().map(|topics| WireFact::Shares { group: it.group.clone(), topics }),
                );
            }
            Request::TxnOffsetCommit(it) => {
                self.facts.push(WireFact::CommitsInTransaction(it.group.clone()));
                return commit(Some(it.transactional_id.clone()), &it.group, &it.offsets);
            }
            Request::EndTxn(it) => return Asked::End(it.transactional_id.clone(), it.result),
            // A new epoch aborts the open transaction.
            Request::InitProducerId(it) => {
                drop(it.transactional.as_ref().map(|(id, _)| self.in_transaction.remove(id)))
            }
            Request::JoinGroup(it) => {
                self.sessions.insert(it.group.clone(), it.session_timeout);
                if &*it.protocol_type == "consumer" {
                    let group = it.group.clone();
                    self.consumer_groups.insert(group.clone());
                    match subscription(&it.protocols) {
                        Some(known) => self.facts.push(WireFact::Subscribes { group, topics: known.topics }),
                        None => self.cannot_read(
                            Need::Subscriptions,
                            format!("joined group {group} with a subscription that cannot be decoded"),
                        ),
                    }
                }
                self.joining.insert(it.group.clone());
                effects.note(Event::ProgramRebalances { group: it.group.clone() });
            }
            Request::SyncGroup(it) => {
                self.joining.remove(&it.group);
                if self.consumer_groups.contains(&it.group) {
                    return Asked::Assignment(it.group.clone());
                }
            }
            Request::LeaveGroup(it) => drop(self.sessions.remove(&it.group)),
            Request::ConsumerGroupHeartbeat(it) if it.epoch == -1 => drop(self.sessions.remove(&it.group)),
            Request::ConsumerGroupHeartbeat(it) => {
                self.sessions.insert(it.group.clone(), MODERN_SESSION);
                self.facts.extend(
                    it.topics.clone().map(|topics| WireFact::Subscribes { group: it.group.clone(), topics }),
                );
                return Asked::Heartbeat(it.group.clone());
            }
            _ if ADMIN_VERBS.iter().any(|verb| request.api().name().contains(verb)) => {
                self.facts.push(WireFact::Administers)
            }
            _ => {}
        }
        Asked::Nothing
    }

    /// Reports the records of a batch, unless it was sent before. Returns it, unless it is acknowledged already.
    fn sends(
        &mut self,
        request: &ProduceRequest,
        it: &PartitionProduce,
        names: &RunNames,
        effects: &mut Effects,
    ) -> Option<Arc<SentBatch>> {
        let (partition, header) = (known(&it.partition, names)?, it.batch.header());
        let name = (partition, header.base_timestamp.0, *blake3::hash(it.batch.records()).as_bytes());
        let numbering = header.producer.map(|it| (it.id, it.epoch, it.base_sequence));
        if numbering.is_some_and(|numbering| self.acknowledged.contains(&(name, numbering))) {
            return None;
        }
        // Equal batches may be meant. While the first is in flight, only its sequence number makes the second a retry.
        let is_retried = |it: &&mut Arc<SentBatch>| {
            Arc::strong_count(it) == 1 || (numbering.is_some() && it.numbering == numbering)
        };
        if let Some(first) =
            self.unacknowledged.get_mut(&name).and_then(|all| all.iter_mut().find(is_retried))
        {
            *first = Arc::new(SentBatch { numbering, ..**first });
            return Some(first.clone());
        }
        let records: Vec<_> = it.batch.decode_records().map_while(Result::ok).collect();
        if records.len() != header.record_count as usize {
            self.cannot_read_records();
        }
        let batch =
            Arc::new(SentBatch { name, numbering, first_tag: self.sent, records: records.len() as u64 });
        let hash = |bytes: &[u8]| FxBuildHasher.hash_one(bytes);
        let hashes = records.iter().map(|it| RecordHash {
            key: it.key.as_deref().map(hash),
            value: it.value.as_deref().map_or(0, hash),
        });
        let hashes: Vec<RecordHash> = hashes.collect();
        // A batch that is split, or has grown, gives each record its old number.
        let reused = numbering.filter(|it| {
            let first = self.numbered.entry((partition, *it)).or_insert_with(|| hashes.clone());
            first.iter().zip(&hashes).any(|(old, new)| old != new)
        });
        let (first, tags) = (RecordTag(self.sent), self.sent..self.sent + batch.records);
        self.facts.push(WireFact::Sends {
            topic: partition.topic,
            first,
            acks: request.acks,
            records: hashes.into_iter().zip(records.iter().map(|it| it.timestamp)).collect(),
        });
        self.facts.extend(reused.map(|(.., sequence)| WireFact::ReusesSequence {
            partition,
            tags,
            sequence,
        }));
        for record in records {
            let (tag, header) =
                (RecordTag(self.sent), record.headers.into_iter().next().and_then(|it| it.value));
            self.sent += 1;
            let whole = Payload::of(record.value, header).0;
            let value = Payload(whole.slice(..whole.len().min(NAMED)));
            effects.note(Event::RecordSent { tag, partition, value, timestamp: record.timestamp });
            if request.acks == Acks::None {
                effects.note(Event::RecordAcked { tag, partition, offset: None });
            }
        }
        if request.acks != Acks::None {
            self.unacknowledged.entry(name).or_default().push(batch.clone());
        }
        Some(batch)
    }

    pub fn hears(&mut self, asked: Asked, response: &Response, names: &RunNames, effects: &mut Effects) {
        // A listener with SASL answers ApiVersions before the login.
        if !self.has_response && !matches!(response, Response::ApiVersions(_)) {
            self.has_response = true;
            self.facts.push(WireFact::HasResponse);
        }
        let (transaction, events): (_, Vec<Event>) = match (asked, response) {
            (Asked::Produce(transaction, batches), Response::Produce(it)) => {
                let mut events = Vec::new();
                for batch in batches {
                    let SentBatch { name: name @ (partition, ..), numbering, first_tag, records } = *batch;
                    let result =
                        it.partitions.iter().find(|it| known(&it.partition, names) == Some(partition));
                    self.facts.extend(result.map(|it| WireFact::Produced {
                        tags: first_tag..first_tag + records,
                        result: it.result.as_ref().map(|it| it.base_offset).map_err(|error| *error),
                    }));
                    let Some(Ok(produced)) = result.map(|it| &it.result) else { continue };
                    self.acknowledged.extend(numbering.map(|numbering| (name, numbering)));
                    let mut open = self.unacknowledged.remove(&name).unwrap_or_default();
                    let count = records * open.extract_if(.., |it| it.first_tag == first_tag).count() as u64;
                    self.unacknowledged.extend((!open.is_empty()).then_some((name, open)));
                    let offset = |nth| Some(Offset(produced.base_offset.0 + nth));
                    events.extend((0..count).map(|nth| Event::RecordAcked {
                        tag: RecordTag(first_tag + nth),
                        partition,
                        offset: offset(nth),
                    }));
                }
                (transaction, events)
            }
            (Asked::Commit(transaction, group, offsets), _) => {
                let results = match response {
                    Response::OffsetCommit(it) => &it.partitions,
                    Response::TxnOffsetCommit(it) => &it.partitions,
                    _ => return,
                };
                let accepted = offsets
                    .into_iter()
                    .filter(|(named, _)| results.iter().any(|it| it.0 == *named && it.1.is_none()));
                let event = |(named, offset): (NamedPartition, Offset)| {
                    let partition = TopicPartition {
                        topic: names.topic_named(named.topic.as_str())?,
                        partition: named.partition,
                    };
                    Some(Event::ProgramCommitted { group: group.clone(), partition, offset })
                };
                (transaction, accepted.filter_map(event).collect())
            }
            (Asked::End(id, result), Response::EndTxn(it)) if it.result.is_ok() => (
                None,
                self.in_transaction
                    .remove(&id)
                    .filter(|_| result == TransactionResult::Commit)
                    .unwrap_or_default(),
            ),
            (Asked::Heartbeat(group), Response::ConsumerGroupHeartbeat(it)) if it.assignment.is_some() => {
                // The broker resolves a pattern (KIP-848), so only the assignment names its topics.
                let topics = it.assignment.iter().flatten().filter_map(|(id, _)| names.topic(*id)).collect();
                self.facts.push(WireFact::Subscribes { group: group.clone(), topics });
                (None, vec![Event::ProgramRebalances { group }])
            }
            (Asked::Assignment(group), Response::SyncGroup(it))
                if it.error.is_none() && assignment(&it.assignment).is_none() =>
            {
                let what = format!("got an assignment in group {group} that cannot be decoded");
                return self.cannot_read(Need::Assignments, what);
            }
            (_, Response::FindCoordinator(it)) => {
                let found =
                    it.coordinators.iter().map(|(key, it)| WireFact::Coordinator(key.clone(), it.err()));
                return self.facts.extend(found);
            }
            (Asked::Offsets(specs), Response::ListOffsets(it)) => {
                let listed = it.partitions.iter().filter_map(|result| {
                    let (partition, offset) = (known(&result.partition, names)?, result.result.ok()??.offset);
                    match specs.iter().find(|spec| spec.0 == partition)?.1 {
                        OffsetSpec::Earliest => {
                            Some(WireFact::Listed(partition, ListedEnd::Earliest(offset)))
                        }
                        OffsetSpec::Latest => Some(WireFact::Listed(partition, ListedEnd::Latest(offset))),
                        _ => None,
                    }
                });
                return self.facts.extend(listed);
            }
            (Asked::Fetch(isolation, offsets), Response::Fetch(it)) => {
                self.fetches(isolation, &offsets, it, names);
                let event = |it: &trial_model::protocol::fetch::PartitionFetched| {
                    let (from, to) = (it.batches.first()?.base_offset(), it.batches.last()?.end_offset());
                    let with_data = it.batches.iter().filter(|batch| !batch.is_control());
                    let records = with_data.map(|batch| batch.header().record_count).sum();
                    Some(Event::ProgramFetched { partition: known(&it.partition, names)?, from, to, records })
                };
                (None, it.partitions.iter().filter_map(event).collect())
            }
            _ => return,
        };
        match transaction {
            Some(id) => self.in_transaction.entry(id).or_default().extend(events),
            None => effects.events.extend(events.into_iter().filter(|event| self.is_new(event))),
        }
    }

    /// Notes which offsets a fetch has returned. A batch may begin before the fetch offset.
    fn fetches(
        &mut self,
        isolation: IsolationLevel,
        asked: &[(TopicPartition, Offset)],
        response: &FetchResponse,
        names: &RunNames,
    ) {
        for it in response.partitions.iter().filter(|it| it.error.is_none()) {
            let Some(partition) = known(&it.partition, names) else { continue };
            let from =
                asked.iter().find(|it| it.0 == partition).map(|it| &it.1).or(self.positions.get(&partition));
            let Some(&from) = from else { continue };
            let end = it.batches.last().map_or(from, |batch| batch.end_offset());
            let before = self.fetched.insert(partition, end);
            if before != Some(end) || from < end {
                let read_committed = isolation == IsolationLevel::ReadCommitted;
                self.facts.push(WireFact::Fetched {
                    partition,
                    offsets: from..end,
                    read_committed,
                    last_aborted: it
                        .transactions
                        .iter()
                        .flat_map(|it| &it.aborted)
                        .map(|it| it.first_offset)
                        .max(),
                    is_first: before.is_none(),
                });
            }
        }
    }

    /// Many libraries commit the same offset again and again.
    fn is_new(&mut self, event: &Event) -> bool {
        let Event::ProgramCommitted { group, partition, offset } = event else { return true };
        self.committed.insert((group.clone(), *partition), *offset) != Some(*offset)
    }
}

#[cfg(test)]
mod tests {
    use trial_model::{
        protocol::{
            Rare,
            produce::{PartitionProduced, ProduceResponse, Produced},
        },
        record::{batch::ProducerStamp, codec::BatchBuilder},
        time::Timestamp,
        units::{ProducerEpoch, ProducerId, Sequence, TopicId},
    };

    use super::*;

    const P: TopicPartition = TopicPartition::new(TopicId(2), 0);

    /// How many events come of a batch that is sent and acknowledged twice.
    fn events_of_two_sends(producer: Option<ProducerStamp>) -> usize {
        let mut builder = BatchBuilder::new();
        builder.push(Timestamp(1), None, Some(b"payment"), &[]);
        let partition = PartitionRef { topic: TopicRef::Id(P.topic), partition: P.partition };
        let batch = builder.build().with_producer(producer);
        let partitions = vec![PartitionProduce { partition: partition.clone(), batch }];
        let request =
            ProduceRequest { acks: Acks::All, timeout: Duration::ZERO, partitions, transaction: None };
        let result = Ok(Produced { base_offset: Offset(7), log_append_time: None, log_start: Offset::ZERO });
        let (rejected, log_start) = (Rare::default(), Rare::default());
        let produced = PartitionProduced { partition, result, leader: None, rejected, log_start };
        let response = Response::Produce(ProduceResponse { partitions: vec![produced] });
        let (mut observer, mut effects, names) = (Observer::default(), Effects::new(), RunNames::default());
        for _ in 0..2 {
            let asked = observer.asks(&Request::Produce(request.clone()), &names, &mut effects);
            observer.hears(asked, &response, &names, &mut effects);
        }
        effects.events.len()
    }

    #[test]
    fn only_frames_that_rules_read_leave_a_gap() {
        let mut observer = Observer::default();
        observer.cannot_read_frame(ApiKey::DescribeConfigs);
        observer.cannot_read_frame(ApiKey::Fetch);
        let [WireFact::Unreadable(gap)] = &observer.facts[..] else { panic!("{:?}", observer.facts) };
        assert!(gap.misleads("lag") && !gap.blinds("controller_gap"));
    }

    #[test]
    fn a_batch_that_is_sent_again_after_its_acknowledgement_is_new_only_without_idempotence() {
        let stamp = ProducerStamp { id: ProducerId(1), epoch: ProducerEpoch(0), base_sequence: Sequence(0) };
        assert_eq!(events_of_two_sends(Some(stamp)), 2);
        assert_eq!(events_of_two_sends(None), 4);
    }
}
