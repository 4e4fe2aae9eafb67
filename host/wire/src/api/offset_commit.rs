//! OffsetCommit (API key 8).

use std::{ops::RangeInclusive, time::Duration};

use kacrab_protocol::generated::{
    offset_commit_request::{
        OffsetCommitRequestData, OffsetCommitRequestPartition, OffsetCommitRequestTopic,
    },
    offset_commit_response::{
        OffsetCommitResponseData, OffsetCommitResponsePartition, OffsetCommitResponseTopic,
    },
};
use trial_model::{
    protocol::{
        ErrorCode, NamedPartition, PartitionRef, TopicName, TopicRef,
        api::OffsetCommit,
        groups::NO_GENERATION,
        offsets::{CommittedOffset, OffsetCommitRequest, OffsetCommitResponse},
    },
    security::{Operation, ResourceType},
    units::{GroupId, InstanceId, MemberId},
};

use super::{Caller, Codec, Divided, Instead};
use crate::{
    book::ClusterBook,
    call::{Call, Echo},
    convert::*,
    frame::{FrameError, impl_messages},
    offsets::{BY_ID, MEMBERS, spelled},
    permissions::denial,
    refusal::{InjectedError, NamedParts, RequestParts, divide, inject, replace},
};

impl_messages!(OffsetCommitRequestData, OffsetCommitResponseData);

/// Since version 7 with the instance id of static members (KIP-345).
const STATIC: i16 = 7;

impl Codec for OffsetCommit {
    type Node = Self;
    type RequestData = OffsetCommitRequestData;
    type ResponseData = OffsetCommitResponseData;

    const KEY: i16 = 8;
    const BROKERS: Option<RangeInclusive<i16>> = Some(2..=10);
    const NAMES: NamedParts = NamedParts::ALL;

    fn read_request(
        data: OffsetCommitRequestData,
        call: &mut Call,
        Caller { book, .. }: Caller<'_>,
    ) -> Result<OffsetCommitRequest, Instead<OffsetCommitResponseData>> {
        let mut offsets = Vec::new();
        let mut refused = Vec::new();
        for topic in data.topics {
            let name = match call.version {
                BY_ID.. => call.name_topic(topic.topic_id, book),
                _ => Ok(TopicName(text(&topic.name))),
            };
            let name = match name {
                Ok(name) => name,
                Err(unknown) => {
                    let partitions = topic
                        .partitions
                        .iter()
                        .map(|it| partition(TopicRef::Id(unknown), it.partition_index));
                    refused.extend(partitions.map(|partition| (partition, ErrorCode::UnknownTopicId.code())));
                    continue;
                }
            };
            for commit in topic.partitions {
                let partition = named(&name, commit.partition_index);
                let offset = committed_offset(commit.committed_offset);
                let metadata = text_or_null(commit.committed_metadata.as_ref()).unwrap_or_default();
                let epoch = epoch(commit.committed_leader_epoch);
                offsets.push((partition, CommittedOffset { offset, epoch, metadata }));
            }
        }
        // Only a partition can carry the refusal of the group. So one of no topic stands in for unknown ids.
        if offsets.is_empty() && !refused.is_empty() {
            let nothing =
                CommittedOffset { offset: committed_offset(0), epoch: None, metadata: Default::default() };
            offsets.push((named(&TopicName::from(""), 0), nothing));
        }
        // Version 0 stores offsets in ZooKeeper, which a KRaft cluster lacks.
        if call.frame_version == 0 {
            let denied = denial(call, Operation::Read, ResourceType::Group, &data.group_id);
            let error = denied.or(Some(ErrorCode::UnsupportedVersion));
            let partitions = offsets.into_iter().map(|(partition, _)| (partition, error)).collect();
            return Err(Instead::Answer(Self::write_response(
                &OffsetCommitResponse { partitions },
                call,
                book,
            )));
        }
        call.echo = Echo::RefusedPartitions(refused);
        Ok(OffsetCommitRequest {
            group: GroupId(text(&data.group_id)),
            // Every negative number means "no generation".
            generation: data.generation_id_or_member_epoch.max(NO_GENERATION),
            member: MemberId(text(&data.member_id)),
            instance: text_or_null(data.group_instance_id.as_ref()).map(InstanceId),
            offsets,
            // -1 leaves the time to the broker.
            retention: (data.retention_time_ms != -1)
                .then(|| Duration::from_millis(data.retention_time_ms.max(0) as u64)),
            knows_member_epochs: call.version >= MEMBERS,
        })
    }

    fn write_response(
        response: &OffsetCommitResponse,
        call: &Call,
        _: &ClusterBook,
    ) -> OffsetCommitResponseData {
        let asked = response
            .partitions
            .iter()
            .filter(|(it, _)| call.version < BY_ID || !it.topic.as_str().is_empty());
        let reported = asked.map(|(partition, error)| (by_name(partition), code(*error)));
        let refused = match &call.echo {
            Echo::RefusedPartitions(refused) => refused.as_slice(),
            _ => &[],
        };
        let denial = response
            .partitions
            .iter()
            .filter_map(|it| it.1)
            .find(|it| *it == ErrorCode::GroupAuthorizationFailed);
        let refused = refused
            .iter()
            .map(|(partition, error)| (partition.clone(), denial.map_or(*error, ErrorCode::code)));
        let answers = reported.chain(refused).map(|(partition, error_code)| {
            let partition_index = partition.partition as i32;
            let topic = match &partition.topic {
                TopicRef::Name(name) => spelled(name, call),
                id @ TopicRef::Id(_) => id.clone(),
            };
            (topic, OffsetCommitResponsePartition { partition_index, error_code, ..Default::default() })
        });
        let topics = by_topic(answers).into_iter().map(|(topic, partitions)| {
            let (name, topic_id) = call.foreign_ids.name_and_id(&topic);
            OffsetCommitResponseTopic { name, topic_id, partitions, ..Default::default() }
        });
        OffsetCommitResponseData { topics: topics.collect(), ..Default::default() }
    }

    fn write_request(
        request: &OffsetCommitRequest,
        call: &mut Call,
        book: &ClusterBook,
    ) -> OffsetCommitRequestData {
        if call.version >= BY_ID {
            call.named_topics = book.names.ids(request.offsets.iter().map(|(partition, _)| &partition.topic));
        }
        let offsets = request.offsets.iter().map(|(partition, committed)| {
            let data = OffsetCommitRequestPartition {
                partition_index: partition.partition as i32,
                committed_offset: committed.offset.0 as i64,
                committed_leader_epoch: epoch_number(committed.epoch),
                committed_metadata: Some(string(&committed.metadata)),
                ..Default::default()
            };
            (partition.topic.clone(), data)
        });
        let topics = by_topic(offsets).into_iter().map(|(topic, partitions)| {
            let (name, topic_id) = call.foreign_ids.name_and_id(&spelled(&topic, call));
            OffsetCommitRequestTopic { name, topic_id, partitions, ..Default::default() }
        });
        let instance = request.instance.as_ref().filter(|_| call.version >= STATIC);
        OffsetCommitRequestData {
            group_id: string(request.group.as_str()),
            generation_id_or_member_epoch: request.generation,
            member_id: string(request.member.as_str()),
            group_instance_id: instance.map(|instance| string(instance.as_str())),
            topics: topics.collect(),
            retention_time_ms: request.retention.map_or(-1, |kept| kept.as_millis() as i64),
            ..Default::default()
        }
    }

    fn read_response(
        data: OffsetCommitResponseData,
        call: &mut Call,
    ) -> Result<OffsetCommitResponse, FrameError> {
        let mut partitions = Vec::new();
        for topic in &data.topics {
            let name = match call.version {
                BY_ID.. => call.name_of(topic.topic_id),
                _ => TopicName(text(&topic.name)),
            };
            let reported = topic.partitions.iter();
            partitions.extend(
                reported.map(|reported| (named(&name, reported.partition_index), error(reported.error_code))),
            );
        }
        Ok(OffsetCommitResponse { partitions })
    }

    /// Leader epochs since 6 (KIP-320), static members since 7 (KIP-345), member epochs since 9 (KIP-848). Since 10
    /// topics have ids instead of names, and the model's clients name topics.
    fn carrying(request: &OffsetCommitRequest) -> RangeInclusive<i16> {
        if request.knows_member_epochs { MEMBERS..=BY_ID - 1 } else { STATIC..=MEMBERS - 1 }
    }

    fn divide(request: &OffsetCommitRequest, chosen: &RequestParts) -> Option<Divided<OffsetCommitRequest>> {
        chosen.has_group(&request.group).then_some(())?;
        divide(request, |request| &mut request.offsets, |(it, _)| chosen.has_named(it))
    }

    fn join(answer: &mut OffsetCommitResponse, refused: OffsetCommitResponse, _: &RequestParts) {
        replace(&mut answer.partitions, refused.partitions, |it| it.0.clone());
    }

    fn inject(data: &mut OffsetCommitResponseData, error: &InjectedError) {
        inject!(error, data: topics [partitions [error_code]]);
    }

    #[cfg(test)]
    fn samples() -> Vec<(OffsetCommitRequest, OffsetCommitResponse)> {
        use crate::tests::samples::*;

        let request = OffsetCommitRequest {
            group: "g".into(),
            generation: 4,
            member: "m1".into(),
            instance: Some("i1".into()),
            offsets: vec![
                (at("a", 0), committed(7)),
                (at("a", 1), CommittedOffset { epoch: None, metadata: "".into(), ..committed(0) }),
                (at("b", 0), committed(9)),
            ],
            retention: None,
            knows_member_epochs: true,
        };
        let response = OffsetCommitResponse {
            partitions: vec![
                (at("a", 0), None),
                (at("a", 1), Some(ErrorCode::OffsetMetadataTooLarge)),
                (at("b", 0), None),
            ],
        };
        vec![(request, response)]
    }
}

fn by_name(partition: &NamedPartition) -> PartitionRef {
    PartitionRef { topic: TopicRef::Name(partition.topic.clone()), partition: partition.partition }
}
