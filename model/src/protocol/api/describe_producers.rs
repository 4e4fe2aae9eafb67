//! DescribeProducers, key 61: describes the producers that partitions know.

use alloc::vec::Vec;
use core::hash::Hash;

use super::{DescribeProducers, Exchange, needs};
use crate::{
    protocol::{ErrorCode, NamedPartition},
    time::Timestamp,
    units::{LeaderEpoch, Offset, ProducerEpoch, ProducerId, Sequence},
};

/// Asks for the producers that a partition knows.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct DescribeProducersRequest {
    /// The partitions.
    pub partitions: Vec<NamedPartition>,
}

/// One result for each partition, in order.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct DescribeProducersResponse {
    /// The producers of each partition, ordered by id.
    pub partitions: Vec<(NamedPartition, Result<Vec<ActiveProducer>, ErrorCode>)>,
}

/// A producer that a partition knows.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct ActiveProducer {
    /// The producer id.
    pub id: ProducerId,
    /// The producer epoch.
    pub epoch: ProducerEpoch,
    /// The sequence of its last record. `None` if only a marker is left.
    pub last_sequence: Option<Sequence>,
    /// The timestamp of its last batch.
    pub last_timestamp: Timestamp,
    /// The coordinator epoch of its last marker.
    pub coordinator_epoch: Option<LeaderEpoch>,
    /// The first offset of its open transaction.
    pub transaction_start: Option<Offset>,
}

impl Exchange for DescribeProducers {
    type Request = DescribeProducersRequest;
    type Response = DescribeProducersResponse;

    fn refused(request: &DescribeProducersRequest, error: ErrorCode) -> DescribeProducersResponse {
        let partitions = request.partitions.iter().map(|partition| (partition.clone(), Err(error)));
        DescribeProducersResponse { partitions: partitions.collect() }
    }
}

needs! {
    DescribeProducers(request, rights)
    each it in partitions => partitions: rights.topic(Read, &it.topic);
}
