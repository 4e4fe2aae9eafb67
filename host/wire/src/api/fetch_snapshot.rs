//! FetchSnapshot (API key 59): reads a part of a snapshot of the metadata log.

use std::ops::RangeInclusive;

use kacrab_protocol::generated::{
    fetch_snapshot_request::{FetchSnapshotRequestData, PartitionSnapshot, SnapshotId, TopicSnapshot},
    fetch_snapshot_response::{self as message, FetchSnapshotResponseData},
};
use trial_model::protocol::{
    api::FetchSnapshot,
    fetch::EpochEnd,
    quorum::{FetchSnapshotRequest, FetchSnapshotResponse},
};

use super::{Caller, Codec, Instead};
use crate::{
    book::ClusterBook,
    call::Call,
    convert::*,
    directories,
    frame::{FrameError, impl_messages},
    quorum::TOPIC,
};

impl_messages!(FetchSnapshotRequestData, FetchSnapshotResponseData);

impl Codec for FetchSnapshot {
    type Node = Self;
    type RequestData = FetchSnapshotRequestData;
    type ResponseData = FetchSnapshotResponseData;

    const KEY: i16 = 59;
    const CONTROLLERS: Option<RangeInclusive<i16>> = Some(0..=1);

    fn read_request(
        data: FetchSnapshotRequestData,
        _: &mut Call,
        _: Caller<'_>,
    ) -> Result<FetchSnapshotRequest, Instead<FetchSnapshotResponseData>> {
        let mut requested = data.topics.into_iter().flat_map(|topic| topic.partitions);
        let requested = requested.next().ok_or(FrameError::Malformed)?;
        Ok(FetchSnapshotRequest {
            replica: some_node(data.replica_id)?,
            directory: trial_model::protocol::Rare(directories::directory(requested.replica_directory_id)),
            current_leader_epoch: epoch(requested.current_leader_epoch).ok_or(FrameError::Malformed)?,
            snapshot: snapshot(requested.snapshot_id.epoch, requested.snapshot_id.end_offset)?,
            // A negative position becomes one past the end. Both get the error `PositionOutOfRange`.
            position: u64::try_from(requested.position).unwrap_or(u64::MAX),
            max_bytes: bytes(data.max_bytes),
        })
    }

    fn write_response(
        response: &FetchSnapshotResponse,
        _: &Call,
        _: &ClusterBook,
    ) -> FetchSnapshotResponseData {
        let partition = message::PartitionSnapshot {
            error_code: code(response.error),
            snapshot_id: message::SnapshotId {
                end_offset: response.snapshot.end.0 as i64,
                epoch: response.snapshot.epoch.0 as i32,
                ..Default::default()
            },
            current_leader: message::LeaderIdAndEpoch {
                leader_id: number(response.leader),
                leader_epoch: response.epoch.0 as i32,
                ..Default::default()
            },
            size: response.size as i64,
            position: response.position as i64,
            unaligned_records: Some(response.bytes.clone()),
            ..Default::default()
        };
        FetchSnapshotResponseData {
            topics: vec![message::TopicSnapshot {
                name: TOPIC,
                partitions: vec![partition],
                ..Default::default()
            }],
            ..Default::default()
        }
    }

    fn write_request(
        request: &FetchSnapshotRequest,
        call: &mut Call,
        book: &ClusterBook,
    ) -> FetchSnapshotRequestData {
        let partition = PartitionSnapshot {
            current_leader_epoch: request.current_leader_epoch.0 as i32,
            snapshot_id: SnapshotId {
                end_offset: request.snapshot.end.0 as i64,
                epoch: request.snapshot.epoch.0 as i32,
                ..Default::default()
            },
            position: request.position as i64,
            replica_directory_id: directories::uuid(if call.version >= 1 {
                *request.directory
            } else {
                Default::default()
            }),
            ..Default::default()
        };
        FetchSnapshotRequestData {
            cluster_id: Some(string(&book.cluster)),
            replica_id: request.replica.0 as i32,
            max_bytes: bytes_number(request.max_bytes),
            topics: vec![TopicSnapshot { name: TOPIC, partitions: vec![partition], ..Default::default() }],
            ..Default::default()
        }
    }

    fn read_response(
        data: FetchSnapshotResponseData,
        _: &mut Call,
    ) -> Result<FetchSnapshotResponse, FrameError> {
        let top = error(data.error_code);
        let mut reported = data.topics.into_iter().flat_map(|topic| topic.partitions);
        let reported = reported.next().ok_or(FrameError::Malformed)?;
        Ok(FetchSnapshotResponse {
            error: top.or(error(reported.error_code)),
            epoch: epoch(reported.current_leader.leader_epoch).ok_or(FrameError::Malformed)?,
            leader: node(reported.current_leader.leader_id),
            snapshot: snapshot(reported.snapshot_id.epoch, reported.snapshot_id.end_offset)?,
            size: u64::try_from(reported.size).map_err(|_| FrameError::Malformed)?,
            position: u64::try_from(reported.position).map_err(|_| FrameError::Malformed)?,
            bytes: reported.unaligned_records.unwrap_or_default(),
        })
    }

    /// The replica's disk since 1 (KIP-853).
    fn carrying(request: &FetchSnapshotRequest) -> RangeInclusive<i16> {
        super::since(i16::from(request.directory != Default::default()))
    }

    #[cfg(test)]
    fn samples() -> Vec<(FetchSnapshotRequest, FetchSnapshotResponse)> {
        use crate::tests::samples::*;

        let request = FetchSnapshotRequest {
            directory: Default::default(),
            replica: B1,
            current_leader_epoch: E3,
            snapshot: EpochEnd { epoch: LeaderEpoch(2), end: Offset(44) },
            position: 12,
            max_bytes: 1 << 20,
        };
        let response = {
            let end = EpochEnd { epoch: LeaderEpoch(2), end: Offset(44) };
            FetchSnapshotResponse {
                error: None,
                epoch: E3,
                leader: Some(C1),
                snapshot: end,
                size: 100,
                position: 12,
                bytes: Bytes::from_static(b"records"),
            }
        };
        vec![(request, response)]
    }
}

fn snapshot(epoch: i32, end: i64) -> Result<EpochEnd, FrameError> {
    epoch_end(epoch, end).ok_or(FrameError::Malformed)
}
