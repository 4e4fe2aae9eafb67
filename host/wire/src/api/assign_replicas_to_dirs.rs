//! AssignReplicasToDirs (API key 73, KIP-858).

use std::ops::RangeInclusive;

use kacrab_protocol::generated::{
    assign_replicas_to_dirs_request::{
        AssignReplicasToDirsRequestData, DirectoryData, PartitionData, TopicData,
    },
    assign_replicas_to_dirs_response::AssignReplicasToDirsResponseData,
};
use trial_model::protocol::api::{AssignReplicasToDirs, assign_replicas_to_dirs::*};
use trial_model::units::TopicPartition;

use super::{Caller, Codec, Instead};
use crate::{
    book::ClusterBook,
    call::Call,
    convert::*,
    directories,
    frame::{FrameError, impl_messages},
};

impl_messages!(AssignReplicasToDirsRequestData, AssignReplicasToDirsResponseData);

impl Codec for AssignReplicasToDirs {
    type Node = Self;
    type RequestData = AssignReplicasToDirsRequestData;
    type ResponseData = AssignReplicasToDirsResponseData;

    const KEY: i16 = 73;
    const CONTROLLERS: Option<RangeInclusive<i16>> = Some(0..=0);

    fn read_request(
        data: AssignReplicasToDirsRequestData,
        call: &mut Call,
        _: Caller<'_>,
    ) -> Result<AssignReplicasToDirsRequest, Instead<AssignReplicasToDirsResponseData>> {
        let mut replicas = Vec::new();
        for (directory, topic) in
            data.directories.iter().flat_map(|it| it.topics.iter().map(|topic| (it.id, topic)))
        {
            let (disk, id) = (directories::disk(directory), call.foreign_ids.id(topic.topic_id));
            replicas.extend(
                topic.partitions.iter().map(|it| (disk, TopicPartition::new(id, it.partition_index as u32))),
            );
        }
        let broker_epoch = broker_epoch(data.broker_epoch).ok_or(FrameError::Malformed)?;
        Ok(AssignReplicasToDirsRequest { broker: some_node(data.broker_id)?, broker_epoch, replicas })
    }

    fn write_response(
        response: &AssignReplicasToDirsResponse,
        _: &Call,
        _: &ClusterBook,
    ) -> AssignReplicasToDirsResponseData {
        AssignReplicasToDirsResponseData { error_code: code(response.error), ..Default::default() }
    }

    fn write_request(
        request: &AssignReplicasToDirsRequest,
        call: &mut Call,
        _: &ClusterBook,
    ) -> AssignReplicasToDirsRequestData {
        let directory = |(disk, partitions): (_, Vec<TopicPartition>)| {
            let each = partitions.iter().map(|it| {
                (it.topic, PartitionData { partition_index: it.partition as i32, ..Default::default() })
            });
            let topic = |(id, partitions)| TopicData {
                topic_id: call.foreign_ids.uuid(id),
                partitions,
                ..Default::default()
            };
            let topics = by_topic(each).into_iter().map(topic).collect();
            DirectoryData { id: directories::of_log_dir(request.broker, disk), topics, ..Default::default() }
        };
        AssignReplicasToDirsRequestData {
            broker_id: request.broker.0 as i32,
            broker_epoch: request.broker_epoch.0 as i64,
            directories: by_topic(request.replicas.iter().copied()).into_iter().map(directory).collect(),
            ..Default::default()
        }
    }

    fn read_response(
        data: AssignReplicasToDirsResponseData,
        _: &mut Call,
    ) -> Result<AssignReplicasToDirsResponse, FrameError> {
        Ok(AssignReplicasToDirsResponse { error: error(data.error_code) })
    }

    #[cfg(test)]
    fn samples() -> Vec<(AssignReplicasToDirsRequest, AssignReplicasToDirsResponse)> {
        use crate::tests::samples::*;
        vec![(
            AssignReplicasToDirsRequest {
                broker: B1,
                broker_epoch: BrokerEpoch(8),
                replicas: vec![(
                    trial_model::disk::DiskId(1),
                    TopicPartition::new(trial_model::units::TopicId(5), 2),
                )],
            },
            AssignReplicasToDirsResponse { error: None },
        )]
    }
}
