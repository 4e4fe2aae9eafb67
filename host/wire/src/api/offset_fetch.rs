//! OffsetFetch (API key 9).

use std::ops::RangeInclusive;

use kacrab_protocol::{
    KafkaString,
    generated::{
        offset_fetch_request::{
            OffsetFetchRequestData, OffsetFetchRequestGroup, OffsetFetchRequestTopic,
            OffsetFetchRequestTopics,
        },
        offset_fetch_response::{
            OffsetFetchResponseData, OffsetFetchResponseGroup, OffsetFetchResponsePartition,
            OffsetFetchResponsePartitions, OffsetFetchResponseTopic, OffsetFetchResponseTopics,
        },
    },
};
use trial_model::{
    protocol::{
        ErrorCode, Exchange, NamedPartition, TopicName,
        api::OffsetFetch,
        groups::NO_GENERATION,
        offsets::{CommittedOffset, GroupOffsetFetch, GroupOffsets, OffsetFetchRequest, OffsetFetchResponse},
    },
    security::{Operation, ResourceType},
    units::{GroupId, MemberId},
};

use super::{Caller, Codec, Instead};
use crate::{
    book::ClusterBook,
    call::{Call, Echo},
    convert::*,
    frame::{FrameError, impl_messages},
    offsets::{BY_ID, MEMBERS, committed, indexes, partitions, spelled},
    permissions::denial,
    refusal::{InjectedError, NamedParts, PLACEHOLDER, Refused, Refusing, RequestParts, inject, replace},
};

impl_messages!(OffsetFetchRequestData, OffsetFetchResponseData);

/// Since version 2 with an error for the whole group (KIP-88).
const WHOLE_ERROR: i16 = 2;
/// Since version 7 with `require_stable` (KIP-447).
const STABLE: i16 = 7;
/// Since version 8 for many groups (KIP-709).
const MANY_GROUPS: i16 = 8;

impl Codec for OffsetFetch {
    type Node = Self;
    type RequestData = OffsetFetchRequestData;
    type ResponseData = OffsetFetchResponseData;

    const KEY: i16 = 9;
    const BROKERS: Option<RangeInclusive<i16>> = Some(1..=10);
    const NAMES: NamedParts = NamedParts::ALL;

    fn read_request(
        mut data: OffsetFetchRequestData,
        call: &mut Call,
        Caller { book, .. }: Caller<'_>,
    ) -> Result<OffsetFetchRequest, Instead<OffsetFetchResponseData>> {
        if call.version >= BY_ID {
            name_topics(&mut data, call, book);
        }
        let groups = match call.version {
            MANY_GROUPS.. => data.groups.iter().map(read_wanted_group).collect(),
            _ => {
                let topics = data.topics.as_ref().map(|topics| {
                    partitions(topics.iter().map(|topic| (&topic.name, topic.partition_indexes.as_slice())))
                });
                if call.version < WHOLE_ERROR {
                    call.echo = Echo::OffsetFetch(topics.clone().unwrap_or_default());
                }
                vec![GroupOffsetFetch {
                    group: GroupId(text(&data.group_id)),
                    member: None,
                    epoch: NO_GENERATION,
                    partitions: topics,
                }]
            }
        };
        let request = OffsetFetchRequest { groups, require_stable: data.require_stable };
        // Version 0 reads offsets from ZooKeeper, which a KRaft cluster lacks.
        if call.frame_version == 0 {
            let denied = denial(call, Operation::Describe, ResourceType::Group, &data.group_id);
            let response = Self::refused(&request, denied.unwrap_or(ErrorCode::UnsupportedVersion));
            return Err(Instead::Answer(Self::write_response(&response, call, book)));
        }
        Ok(request)
    }

    fn write_response(
        response: &OffsetFetchResponse,
        call: &Call,
        book: &ClusterBook,
    ) -> OffsetFetchResponseData {
        if call.version >= MANY_GROUPS {
            let groups = response.groups.iter().map(|group| match call.version {
                BY_ID.. => write_group_by_id(group, call, book),
                _ => write_group(group, call),
            });
            return OffsetFetchResponseData { groups: groups.collect(), ..Default::default() };
        }
        let Some(group) = response.groups.first() else { return OffsetFetchResponseData::default() };
        let partition = |committed: CommittedPartition| OffsetFetchResponsePartition {
            partition_index: committed.index,
            committed_offset: committed.offset,
            committed_leader_epoch: committed.epoch,
            metadata: committed.metadata,
            error_code: committed.error,
            ..Default::default()
        };
        let topics =
            committed_by_topic(group, call).into_iter().map(|(name, partitions)| OffsetFetchResponseTopic {
                name,
                partitions: partitions.into_iter().map(partition).collect(),
                ..Default::default()
            });
        OffsetFetchResponseData {
            topics: topics.collect(),
            error_code: code(group.error),
            ..Default::default()
        }
    }

    fn write_request(
        request: &OffsetFetchRequest,
        call: &mut Call,
        book: &ClusterBook,
    ) -> OffsetFetchRequestData {
        if call.version >= BY_ID {
            let partitions = request.groups.iter().flat_map(|group| group.partitions.iter().flatten());
            call.named_topics = book.names.ids(partitions.map(|partition| &partition.topic));
        }
        let require_stable = call.version >= STABLE && request.require_stable;
        if call.version >= MANY_GROUPS {
            let groups = request.groups.iter().map(|wanted| write_wanted_group(wanted, call));
            return OffsetFetchRequestData { groups: groups.collect(), require_stable, ..Default::default() };
        }
        let Some(wanted) = request.groups.first() else { return OffsetFetchRequestData::default() };
        let topics = wanted.partitions.as_ref().map(|partitions| {
            let topics = indexes(partitions).into_iter();
            topics.map(|(name, partition_indexes)| OffsetFetchRequestTopic {
                name,
                partition_indexes,
                ..Default::default()
            })
        });
        OffsetFetchRequestData {
            group_id: string(wanted.group.as_str()),
            topics: topics.map(Iterator::collect),
            require_stable,
            ..Default::default()
        }
    }

    fn read_response(
        data: OffsetFetchResponseData,
        call: &mut Call,
    ) -> Result<OffsetFetchResponse, FrameError> {
        if call.version >= MANY_GROUPS {
            let groups = data.groups.iter().map(|group| read_group(group, call)).collect();
            return Ok(OffsetFetchResponse { groups });
        }
        let mut partitions = Vec::new();
        for topic in &data.topics {
            let name = TopicName(text(&topic.name));
            partitions.extend(topic.partitions.iter().map(|it| {
                let committed =
                    committed(it.committed_offset, it.committed_leader_epoch, it.metadata.as_ref());
                (named(&name, it.partition_index), result(it.error_code, committed))
            }));
        }
        // The response does not repeat the group's id.
        let group = GroupOffsets { group: GroupId::default(), error: error(data.error_code), partitions };
        Ok(OffsetFetchResponse { groups: vec![group] })
    }

    /// The response names the group since 8 (KIP-709). Member ids and epochs since 9 (KIP-848). Since 10 topics have
    /// ids instead of names, and the model's clients name topics.
    fn carrying(request: &OffsetFetchRequest) -> RangeInclusive<i16> {
        let member = request.groups.iter().any(|it| it.member.is_some() || it.epoch != NO_GENERATION);
        if member { MEMBERS..=BY_ID - 1 } else { MANY_GROUPS..=BY_ID - 1 }
    }

    /// Refuses whole groups, or those chosen partitions that the request names.
    fn refuse(
        request: &OffsetFetchRequest,
        Refusing { chosen, .. }: &Refusing<'_>,
    ) -> Option<Refused<OffsetFetchRequest, OffsetFetchResponse>> {
        let refused = |wanted: &GroupOffsetFetch| refuse_group(wanted, chosen);
        let groups: Vec<GroupOffsets> = request.groups.iter().filter_map(refused).collect();
        let all = groups.len() == request.groups.len() && chosen.is_of_groups();
        let rest = (!all).then(|| request.clone());
        let response = OffsetFetchResponse { groups };
        (!response.groups.is_empty()).then_some(Refused { response, rest, everywhere: false })
    }

    fn join(answer: &mut OffsetFetchResponse, refused: OffsetFetchResponse, _: &RequestParts) {
        for refused in refused.groups {
            let Some(group) = answer.groups.iter_mut().find(|it| it.group == refused.group) else { continue };
            match refused.error {
                Some(_) => *group = refused,
                None => replace(&mut group.partitions, refused.partitions, |it| it.0.clone()),
            }
        }
    }

    fn inject(data: &mut OffsetFetchResponseData, error: &InjectedError) {
        inject!(error, data: error_code topics [partitions [error_code]]
            groups [error_code topics [partitions [error_code]]]);
    }

    #[cfg(test)]
    fn samples() -> Vec<(OffsetFetchRequest, OffsetFetchResponse)> {
        use crate::tests::samples::*;

        let request = OffsetFetchRequest {
            groups: vec![
                GroupOffsetFetch {
                    member: Some("m1".into()),
                    epoch: 4,
                    partitions: Some(vec![at("a", 0), at("a", 1), at("b", 0)]),
                    ..wanted("g")
                },
                wanted("h"),
            ],
            require_stable: true,
        };
        let response = {
            let not_here = ErrorCode::NotCoordinator;
            OffsetFetchResponse {
                groups: vec![
                    GroupOffsets {
                        group: "g".into(),
                        error: None,
                        partitions: vec![
                            (at("a", 0), Ok(Some(committed(7)))),
                            (at("a", 1), Ok(None)),
                            (at("b", 0), Err(ErrorCode::UnstableOffsetCommit)),
                        ],
                    },
                    GroupOffsets { group: "h".into(), error: Some(not_here), partitions: Vec::new() },
                ],
            }
        };
        vec![(request, response)]
    }
}

/// Puts the names of the topics into a request that has their ids. Removes unknown topics, and notes them for the
/// response.
fn name_topics(data: &mut OffsetFetchRequestData, call: &mut Call, book: &ClusterBook) {
    let mut unknown = Vec::new();
    for group in &mut data.groups {
        let id = GroupId(text(&group.group_id));
        let Some(topics) = &mut group.topics else { continue };
        topics.retain_mut(|topic| match call.name_topic(topic.topic_id, book) {
            Ok(name) => {
                topic.name = string(name.as_str());
                true
            }
            Err(topic_id) => {
                unknown.push((id.clone(), topic_id, topic.partition_indexes.clone()));
                false
            }
        });
    }
    call.echo = Echo::UnknownTopics(unknown);
}

fn read_wanted_group(group: &OffsetFetchRequestGroup) -> GroupOffsetFetch {
    let topics = group.topics.as_ref().map(|topics| {
        partitions(topics.iter().map(|topic| (&topic.name, topic.partition_indexes.as_slice())))
    });
    GroupOffsetFetch {
        group: GroupId(text(&group.group_id)),
        member: text_or_null(group.member_id.as_ref()).map(MemberId),
        epoch: group.member_epoch.max(NO_GENERATION),
        partitions: topics,
    }
}

fn write_wanted_group(wanted: &GroupOffsetFetch, call: &Call) -> OffsetFetchRequestGroup {
    let topics = wanted.partitions.as_ref().map(|partitions| {
        let topics = by_topic(partitions.iter().map(|it| (&it.topic, it.partition as i32))).into_iter();
        topics.map(|(topic, partition_indexes)| {
            let (name, topic_id) = call.foreign_ids.name_and_id(&spelled(topic, call));
            OffsetFetchRequestTopics { name, topic_id, partition_indexes, ..Default::default() }
        })
    });
    let member = wanted.member.as_ref().filter(|_| call.version >= MEMBERS);
    OffsetFetchRequestGroup {
        group_id: string(wanted.group.as_str()),
        member_id: member.map(|member| string(member.as_str())),
        member_epoch: if call.version >= MEMBERS { wanted.epoch } else { NO_GENERATION },
        topics: topics.map(Iterator::collect),
        ..Default::default()
    }
}

/// The committed offset of one partition, as both message formats (before and since version 8) write it.
struct CommittedPartition {
    index: i32,
    offset: i64,
    epoch: i32,
    metadata: Option<KafkaString>,
    error: i16,
}

fn committed_partition(
    partition: &NamedPartition,
    result: &Result<Option<CommittedOffset>, ErrorCode>,
) -> CommittedPartition {
    let committed = result.as_ref().ok().and_then(Option::as_ref);
    CommittedPartition {
        index: partition.partition as i32,
        offset: offset_number(committed.map(|it| it.offset)),
        epoch: epoch_number(committed.and_then(|it| it.epoch)),
        metadata: Some(string(committed.map_or("", |it| &it.metadata))),
        error: error_of(result),
    }
}

/// The committed offsets of a group, by topic.
fn committed_by_topic(group: &GroupOffsets, call: &Call) -> Vec<(KafkaString, Vec<CommittedPartition>)> {
    let topic = |partition: &NamedPartition| string(partition.topic.as_str());
    match (group.error, &call.echo) {
        (Some(error), Echo::OffsetFetch(requested)) => {
            by_topic(requested.iter().map(|it| (topic(it), committed_partition(it, &Err(error)))))
        }
        _ => {
            by_topic(group.partitions.iter().map(|(it, result)| (topic(it), committed_partition(it, result))))
        }
    }
}

fn write_group(group: &GroupOffsets, call: &Call) -> OffsetFetchResponseGroup {
    let partition = |committed: CommittedPartition| OffsetFetchResponsePartitions {
        partition_index: committed.index,
        committed_offset: committed.offset,
        committed_leader_epoch: committed.epoch,
        metadata: committed.metadata,
        error_code: committed.error,
        ..Default::default()
    };
    let topics =
        committed_by_topic(group, call).into_iter().map(|(name, partitions)| OffsetFetchResponseTopics {
            name,
            partitions: partitions.into_iter().map(partition).collect(),
            ..Default::default()
        });
    OffsetFetchResponseGroup {
        group_id: string(group.group.as_str()),
        topics: topics.collect(),
        error_code: code(group.error),
        ..Default::default()
    }
}

/// As [`write_group`], with ids instead of names. A topic whose id is not known is left out, as in Kafka.
fn write_group_by_id(group: &GroupOffsets, call: &Call, book: &ClusterBook) -> OffsetFetchResponseGroup {
    let mut data = write_group(group, call);
    let names: Vec<TopicName> = data.topics.iter().map(|topic| TopicName(text(&topic.name))).collect();
    let missing = names.iter().filter(|name| call.id_of(name).is_none());
    let found = book.names.ids(missing);
    let id = |name: &TopicName| {
        call.id_of(name).or_else(|| found.iter().find(|(known, _)| known == name).map(|(_, id)| *id))
    };
    let topics = core::mem::take(&mut data.topics).into_iter().zip(&names).filter_map(|(topic, name)| {
        let topic_id = call.foreign_ids.uuid(id(name)?);
        Some(OffsetFetchResponseTopics { name: KafkaString::default(), topic_id, ..topic })
    });
    data.topics = topics.collect();
    if let (None, Echo::UnknownTopics(unknown)) = (group.error, &call.echo) {
        let refused = unknown.iter().filter(|(of, ..)| *of == group.group).map(|(_, id, partitions)| {
            let partition = |partition_index: &i32| OffsetFetchResponsePartitions {
                partition_index: *partition_index,
                committed_offset: -1,
                metadata: Some(KafkaString::default()),
                error_code: ErrorCode::UnknownTopicId.code(),
                ..Default::default()
            };
            OffsetFetchResponseTopics {
                topic_id: call.foreign_ids.uuid(*id),
                partitions: partitions.iter().map(partition).collect(),
                ..Default::default()
            }
        });
        data.topics.extend(refused);
    }
    data
}

fn read_group(group: &OffsetFetchResponseGroup, call: &mut Call) -> GroupOffsets {
    let mut partitions = Vec::new();
    for topic in &group.topics {
        let name = match call.version {
            BY_ID.. => call.name_of(topic.topic_id),
            _ => TopicName(text(&topic.name)),
        };
        partitions.extend(topic.partitions.iter().map(|it| {
            let committed = committed(it.committed_offset, it.committed_leader_epoch, it.metadata.as_ref());
            (named(&name, it.partition_index), result(it.error_code, committed))
        }));
    }
    GroupOffsets { group: GroupId(text(&group.group_id)), error: error(group.error_code), partitions }
}

/// An error for a whole group, or for those chosen partitions that the request names.
fn refuse_group(wanted: &GroupOffsetFetch, chosen: &RequestParts) -> Option<GroupOffsets> {
    if !chosen.has_group(&wanted.group) {
        return None;
    }
    let group = wanted.group.clone();
    if chosen.is_of_groups() {
        return Some(GroupOffsets { group, error: Some(PLACEHOLDER), partitions: Vec::new() });
    }
    let named = wanted.partitions.iter().flatten().filter(|it| chosen.has_named(it));
    let partitions: Vec<_> = named.map(|it| (it.clone(), Err(PLACEHOLDER))).collect();
    (!partitions.is_empty()).then_some(GroupOffsets { group, error: None, partitions })
}
