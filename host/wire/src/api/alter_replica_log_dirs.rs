//! AlterReplicaLogDirs (API key 34, KIP-113).

use std::ops::RangeInclusive;

use kacrab_protocol::generated::{
    alter_replica_log_dirs_request::{
        AlterReplicaLogDir, AlterReplicaLogDirTopic, AlterReplicaLogDirsRequestData,
    },
    alter_replica_log_dirs_response::{
        AlterReplicaLogDirPartitionResult, AlterReplicaLogDirTopicResult, AlterReplicaLogDirsResponseData,
    },
};
use trial_model::protocol::{
    NamedPartition, TopicName,
    api::{AlterReplicaLogDirs, alter_replica_log_dirs::*},
};

use super::{Caller, Codec, Instead};
use crate::{
    book::ClusterBook,
    call::Call,
    convert::*,
    frame::{FrameError, impl_messages},
    refusal::{InjectedError, inject},
};

impl_messages!(AlterReplicaLogDirsRequestData, AlterReplicaLogDirsResponseData);

impl Codec for AlterReplicaLogDirs {
    type Node = Self;
    type RequestData = AlterReplicaLogDirsRequestData;
    type ResponseData = AlterReplicaLogDirsResponseData;

    const KEY: i16 = 34;
    const BROKERS: Option<RangeInclusive<i16>> = Some(1..=2);

    fn read_request(
        data: AlterReplicaLogDirsRequestData,
        _: &mut Call,
        Caller { book, .. }: Caller<'_>,
    ) -> Result<AlterReplicaLogDirsRequest, Instead<AlterReplicaLogDirsResponseData>> {
        let mut partitions = Vec::new();
        for (path, topic) in
            data.dirs.iter().flat_map(|dir| dir.topics.iter().map(|topic| (&dir.path, topic)))
        {
            let (path, name) =
                (Some(text(path)).filter(|it| **it != book.log_dir), TopicName(text(&topic.name)));
            partitions.extend(topic.partitions.iter().map(|index| (named(&name, *index), path.clone())));
        }
        Ok(AlterReplicaLogDirsRequest { partitions })
    }

    fn write_response(
        response: &AlterReplicaLogDirsResponse,
        _: &Call,
        _: &ClusterBook,
    ) -> AlterReplicaLogDirsResponseData {
        let each = response.partitions.iter().map(|(it, result)| {
            let (partition_index, error_code) = (it.partition as i32, error_of(result));
            (
                &it.topic,
                AlterReplicaLogDirPartitionResult { partition_index, error_code, ..Default::default() },
            )
        });
        let topic = |(name, partitions): (&TopicName, _)| AlterReplicaLogDirTopicResult {
            topic_name: string(name.as_str()),
            partitions,
            ..Default::default()
        };
        AlterReplicaLogDirsResponseData {
            results: by_topic(each).into_iter().map(topic).collect(),
            ..Default::default()
        }
    }

    fn write_request(
        request: &AlterReplicaLogDirsRequest,
        _: &mut Call,
        book: &ClusterBook,
    ) -> AlterReplicaLogDirsRequestData {
        let dir = |(path, partitions): (&str, Vec<&NamedPartition>)| {
            let topics = by_topic(partitions.iter().map(|it| (&it.topic, it.partition as i32))).into_iter();
            let topic = |(name, partitions): (&TopicName, _)| AlterReplicaLogDirTopic {
                name: string(name.as_str()),
                partitions,
                ..Default::default()
            };
            AlterReplicaLogDir {
                path: string(path),
                topics: topics.map(topic).collect(),
                ..Default::default()
            }
        };
        let by_dir = by_topic(
            request.partitions.iter().map(|(it, path)| (path.as_deref().unwrap_or(&book.log_dir), it)),
        );
        AlterReplicaLogDirsRequestData { dirs: by_dir.into_iter().map(dir).collect(), ..Default::default() }
    }

    fn read_response(
        data: AlterReplicaLogDirsResponseData,
        _: &mut Call,
    ) -> Result<AlterReplicaLogDirsResponse, FrameError> {
        let partitions = data.results.iter().flat_map(|topic| {
            let name = TopicName(text(&topic.topic_name));
            topic
                .partitions
                .iter()
                .map(move |it| (named(&name, it.partition_index), result(it.error_code, ())))
        });
        Ok(AlterReplicaLogDirsResponse { partitions: partitions.collect() })
    }

    fn inject(data: &mut AlterReplicaLogDirsResponseData, error: &InjectedError) {
        inject!(error, data: results [partitions [error_code]]);
    }

    #[cfg(test)]
    fn samples() -> Vec<(AlterReplicaLogDirsRequest, AlterReplicaLogDirsResponse)> {
        use crate::tests::samples::*;
        let request = AlterReplicaLogDirsRequest {
            partitions: vec![(orders(0), Some("/a".into())), (orders(2), Some("/b".into()))],
        };
        let partitions =
            vec![(orders(0), Ok(())), (orders(2), Err(trial_model::protocol::ErrorCode::LogDirNotFound))];
        vec![(request, AlterReplicaLogDirsResponse { partitions })]
    }
}
