//! The main fields of the APIs that write, read and find records.

use trial_model::{
    event::PartitionFields,
    protocol::{
        NamedPartition, PartitionRef, Request, Response, TopicRef,
        api::share_acknowledge::{ShareAcknowledgeRequest, SharedPartition},
        fetch::{FetchRequest, PartitionFetched},
        list_offsets::OffsetSpec,
        metadata::TopicMetadata,
        produce::Acks,
        transactions::IsolationLevel,
    },
    units::Offset,
};

use super::{
    SessionPartitions,
    content::{Content, UNKNOWN_TOPIC, add_detail, add_leader, after, epoch, error, list, millis},
};

/// Since this version Metadata has leader epochs.
const LEADER_EPOCHS: i16 = 7;

/// A fetch has all partitions of its session.
pub fn fetch(request: &FetchRequest, session: &mut SessionPartitions, out: &mut Content<'_>) {
    if !request.incremental {
        session.clear();
    }
    for forgotten in request.forgotten.iter().map(|it| out.name(&(*it).into())) {
        // Before version 13 only the number of a forgotten partition is decoded.
        let has_number = |it: &NamedPartition| it.partition == forgotten.partition;
        if forgotten.topic.as_str() == UNKNOWN_TOPIC
            && session.keys().filter(|it| has_number(it)).count() == 1
        {
            session.retain(|it, _| !has_number(it));
        }
        session.remove(&forgotten);
    }
    for it in &request.partitions {
        let fields = PartitionFields {
            offset: Some(it.fetch_offset),
            leader_epoch: epoch(it.current_leader_epoch),
            epoch: epoch(it.last_fetched_epoch),
            ..PartitionFields::default()
        };
        session.insert(out.name(&it.partition), fields);
    }
    out.partitions = session.iter().map(|(partition, fields)| (partition.clone(), fields.clone())).collect();
    out.fields.read_committed = Some(request.isolation == IsolationLevel::ReadCommitted);
    out.fields.max_wait_ms = millis(request.max_wait);
    request.rack.iter().for_each(|rack| out.detail(format_args!("rack {rack}")));
}

pub fn request(request: &Request, out: &mut Content<'_>) {
    match request {
        Request::Produce(it) => {
            out.fields.acks = Some(match it.acks {
                Acks::None => 0,
                Acks::Leader => 1,
                Acks::All => -1,
            });
            out.fields.timeout_ms = millis(it.timeout);
            out.fields.transactional_id = it.transaction.as_ref().map(|it| it.transactional_id.clone());
            out.producer(
                it.partitions.iter().find_map(|it| it.batch.header().producer).map(|it| (it.id, it.epoch)),
            );
            for it in &it.partitions {
                let (header, fields) = (it.batch.header(), out.partition(&it.partition));
                fields.records = Some(header.record_count);
                fields.sequence = header.producer.map(|it| it.base_sequence.0 as i32);
            }
        }
        Request::ListOffsets(it) => {
            out.fields.read_committed = Some(it.isolation == IsolationLevel::ReadCommitted);
            for it in &it.partitions {
                let fields = out.partition(&it.partition);
                fields.leader_epoch = epoch(it.current_leader_epoch);
                fields.timestamp = Some(match it.spec {
                    OffsetSpec::Latest => -1,
                    OffsetSpec::Earliest => -2,
                    OffsetSpec::MaxTimestamp => -3,
                    OffsetSpec::Time(time) => time.0,
                });
            }
        }
        Request::OffsetForLeaderEpoch(it) => {
            for it in &it.partitions {
                let fields = out.partition(&it.partition);
                (fields.leader_epoch, fields.epoch) =
                    (epoch(it.current_leader_epoch), epoch(it.leader_epoch));
            }
        }
        Request::Metadata(it) => match &it.topics {
            Some(topics) => out.fields.topics = list(topics.iter().map(|it| out.topic(it))),
            None => out.detail("all topics"),
        },
        Request::DescribeTopicPartitions(it) => out.fields.topics = list(it.topics.iter().flatten()),
        Request::DeleteRecords(it) => {
            it.partitions.iter().for_each(|(partition, offset)| out.partition(partition).offset = *offset)
        }
        Request::ShareFetch(it) => {
            out.fields.max_wait_ms = millis(it.limits.max_wait);
            acknowledgements(&it.session, out);
        }
        Request::ShareAcknowledge(it) => acknowledgements(it, out),
        _ => {}
    }
}

fn acknowledgements(request: &ShareAcknowledgeRequest, out: &mut Content<'_>) {
    out.member_of(&request.group, &request.member, None);
    out.detail(format_args!("share session epoch {}", request.epoch));
    let name = |kind: &i8| {
        *["gap", "accept", "release", "reject", "renew"].get(*kind as usize).unwrap_or(&"invalid")
    };
    for (partition, batches) in &request.partitions {
        let fields = out.partition(&(*partition).into());
        for batch in batches {
            let mut kinds: Vec<&str> = batch.kinds.iter().map(name).collect();
            kinds.dedup();
            add_detail(
                &mut fields.details,
                format_args!("{} {}-{}", kinds.join("/"), batch.first, batch.last),
            );
        }
    }
}

pub fn response(response: &Response, version: i16, out: &mut Content<'_>) {
    match response {
        Response::Produce(it) => {
            for it in &it.partitions {
                let fields = out.partition(&it.partition);
                fields.error = error(&it.result);
                fields.offset = it.result.as_ref().ok().map(|it| it.base_offset);
                add_leader(fields, it.leader);
            }
        }
        Response::Fetch(it) => it.partitions.iter().for_each(|it| fetched(it, out.partition(&it.partition))),
        Response::ListOffsets(it) => {
            for it in &it.partitions {
                let fields = out.partition(&it.partition);
                fields.error = error(&it.result);
                if let Ok(Some(found)) = &it.result {
                    (fields.offset, fields.epoch) = (Some(found.offset), epoch(found.leader_epoch));
                }
            }
        }
        Response::OffsetForLeaderEpoch(it) => {
            for it in &it.partitions {
                let fields = out.partition(&it.partition);
                fields.error = error(&it.result);
                if let Ok(Some(found)) = &it.result {
                    (fields.end, fields.epoch) = (Some(found.end), epoch(found.epoch));
                }
            }
        }
        Response::Metadata(it) => {
            let brokers = list(it.brokers.iter().map(|it| it.nth()));
            out.detail(format_args!("brokers {}", brokers.as_deref().unwrap_or("none")));
            it.topics.iter().for_each(|it| leaders(it, version >= LEADER_EPOCHS, out));
        }
        Response::DescribeTopicPartitions(it) => {
            it.topics.iter().for_each(|it| leaders(&it.metadata, true, out))
        }
        Response::DeleteRecords(it) => {
            for (partition, result) in &it.partitions {
                let fields = out.partition(partition);
                (fields.error, fields.offset) = (result.err(), result.ok());
            }
        }
        Response::ShareFetch(it) | Response::ShareAcknowledge(it) => {
            out.fields.error = it.error;
            it.partitions.iter().for_each(|it| acquired(it, out.partition(&it.partition.into())));
        }
        _ => {}
    }
}

/// Markers of transactions have offsets, but do not count as records.
fn fetched(it: &PartitionFetched, fields: &mut PartitionFields) {
    fields.error = it.error;
    if it.error.is_some() {
        return add_leader(fields, it.leader);
    }
    fields.high_watermark = Some(it.high_watermark);
    if let (Some(first), Some(last)) = (it.batches.first(), it.batches.last()) {
        let with_data = it.batches.iter().filter(|batch| !batch.is_control());
        fields.records = Some(with_data.map(|batch| batch.header().record_count).sum());
        (fields.offset, fields.end) = (Some(first.base_offset()), Some(last.end_offset()));
    }
    let details = &mut fields.details;
    if let Some(transactions) = &it.transactions {
        let stable = transactions.last_stable_offset.filter(|stable| *stable < it.high_watermark);
        stable.iter().for_each(|it| add_detail(details, format_args!("last stable offset {it}")));
        let aborted = list(transactions.aborted.iter().map(|it| it.first_offset));
        aborted.iter().for_each(|it| add_detail(details, format_args!("aborted from {it}")));
    }
    it.preferred_read_replica.iter().for_each(|it| add_detail(details, format_args!("read from {it}")));
    it.diverging_epoch.iter().for_each(|it| add_detail(details, format_args!("diverges at {}", it.end)));
}

fn acquired(it: &SharedPartition, fields: &mut PartitionFields) {
    fields.error = it.error.or(it.acknowledge_error);
    add_leader(fields, it.leader.filter(|_| it.error.is_some()));
    if let (Some(first), Some(last)) = (it.acquired.first(), it.acquired.last()) {
        let count = |first: Offset, last: Offset| last.0.saturating_sub(first.0) as u32 + 1;
        fields.records = Some(it.acquired.iter().map(|it| count(it.first, it.last)).sum());
        (fields.offset, fields.end) = (Some(first.first), Some(after(last.last, 1)));
    }
}

fn leaders(it: &TopicMetadata, has_epochs: bool, out: &mut Content<'_>) {
    let topic = it.name.clone().map_or_else(|| it.topic.clone(), TopicRef::Name);
    out.outcome(&out.topic(&topic), it.error);
    let first = out.partitions.len();
    for it in it.partitions.iter() {
        let fields = out.partition(&PartitionRef { topic: topic.clone(), partition: it.partition });
        (fields.error, fields.leader) = (it.error, it.leader);
        fields.leader_epoch = epoch(it.leader_epoch).filter(|_| has_epochs);
    }
    out.partitions[first..].sort_by_key(|it| it.0.partition);
}
