//! DeleteRecords, key 21: deletes the oldest records of partitions.

use alloc::{format, string::String, vec, vec::Vec};
use core::time::Duration;

use super::{DeleteRecords, Exchange, needs};
use crate::{
    protocol::{
        ErrorCode, NamedPartition, PartitionRef, TopicRef,
        admin::{AdminCall, AnsweredBy, first_error},
    },
    units::Offset,
};

/// Deletes the oldest records of partitions. This request goes to the leader of each partition.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct DeleteRecordsRequest {
    /// The partitions, each with the first offset to keep; `None` for the high watermark. Every version of
    /// the request needs the topic's name, not its id.
    pub partitions: Vec<(PartitionRef, Option<Offset>)>,
    /// How long the leader may wait for the replicas.
    pub timeout: Duration,
}

impl DeleteRecordsRequest {
    /// Deletes the records of one partition before an offset. `None` deletes everything below the high watermark.
    pub fn of(partition: NamedPartition, before: Option<Offset>, timeout: Duration) -> DeleteRecordsRequest {
        let partition = PartitionRef::named(partition.topic, partition.partition);
        DeleteRecordsRequest { partitions: vec![(partition, before)], timeout }
    }
}

/// One result for each partition, in order.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct DeleteRecordsResponse {
    /// The new log start, once all live replicas have reached it. `RequestTimedOut` if a live replica has not
    /// reached it in time; the leader's own log start has moved even then.
    pub partitions: Vec<(PartitionRef, Result<Offset, ErrorCode>)>,
}

impl Exchange for DeleteRecords {
    type Request = DeleteRecordsRequest;
    type Response = DeleteRecordsResponse;

    fn refused(request: &DeleteRecordsRequest, error: ErrorCode) -> DeleteRecordsResponse {
        let partitions = request.partitions.iter().map(|(partition, _)| (partition.clone(), Err(error)));
        DeleteRecordsResponse { partitions: partitions.collect() }
    }

    fn fits_a_frame(request: &DeleteRecordsRequest) -> bool {
        request.partitions.iter().all(|(partition, _)| partition.is_named())
    }
}

needs! {
    DeleteRecords(request, rights)
    each (it, _) in partitions => partitions: rights.partition(Delete, it);
}

impl AdminCall for DeleteRecords {
    fn in_words(request: &DeleteRecordsRequest) -> String {
        match request.partitions.as_slice() {
            [(partition, Some(before))] => format!("delete records of {partition} before {before}"),
            [(partition, None)] => format!("delete records of {partition}"),
            partitions => format!("delete records of {} partitions", partitions.len()),
        }
    }

    /// A request names partitions of one leader.
    fn answered_by(request: &DeleteRecordsRequest) -> AnsweredBy {
        match request.partitions.first() {
            Some((PartitionRef { topic: TopicRef::Name(topic), partition }, _)) => {
                AnsweredBy::Leader(NamedPartition { topic: topic.clone(), partition: *partition })
            }
            _ => AnsweredBy::AnyBroker,
        }
    }

    fn result(response: &DeleteRecordsResponse) -> Result<(), ErrorCode> {
        first_error(response.partitions.iter().map(|(_, result)| result.err()))
    }
}
