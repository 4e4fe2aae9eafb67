//! WriteTxnMarkers, key 27: writes the ends of transactions to their partitions. KIP-98, KIP-1228.

use alloc::vec::Vec;
use core::hash::Hash;

use super::{Exchange, PER_PARTITION, Party, Route, WriteTxnMarkers, needs};
use crate::{
    protocol::{
        ErrorCode, NamedPartition,
        transactions::{TransactionResult, TransactionVersion},
    },
    units::{LeaderEpoch, ProducerEpoch, ProducerId},
};

/// The end of a transaction, to be written to some of its partitions.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct TxnMarker {
    /// The producer id.
    pub producer: ProducerId,
    /// The producer epoch.
    pub epoch: ProducerEpoch,
    /// How the transaction ends.
    pub result: TransactionResult,
    /// The leader epoch of the coordinator's partition of `__transaction_state`. A partition refuses markers of
    /// an older one. An operator may leave it out.
    pub coordinator_epoch: Option<LeaderEpoch>,
    /// The rules of the transaction. With `V2` the marker's epoch must be greater than that of the records
    /// (KIP-1228).
    pub version: TransactionVersion,
    /// The partitions.
    pub partitions: Vec<NamedPartition>,
}

/// Writes the ends of transactions. Transaction coordinators send it to the leaders of the partitions.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct WriteTxnMarkersRequest {
    /// The markers.
    pub markers: Vec<TxnMarker>,
}

/// One result for each producer id.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct WriteTxnMarkersResponse {
    /// The error for each partition without the marker.
    pub markers: Vec<(ProducerId, Vec<(NamedPartition, Option<ErrorCode>)>)>,
}

impl Exchange for WriteTxnMarkers {
    type Request = WriteTxnMarkersRequest;
    type Response = WriteTxnMarkersResponse;

    const ROUTES: &'static [Route] = &[(Party::Brokers, Party::Brokers)];

    fn refused(request: &WriteTxnMarkersRequest, error: ErrorCode) -> WriteTxnMarkersResponse {
        let refused = |marker: &TxnMarker| {
            (marker.producer, marker.partitions.iter().map(|it| (it.clone(), Some(error))).collect())
        };
        WriteTxnMarkersResponse { markers: request.markers.iter().map(refused).collect() }
    }

    fn size_of_request(request: &WriteTxnMarkersRequest) -> usize {
        request.markers.iter().map(|marker| (1 + marker.partitions.len()) * PER_PARTITION).sum()
    }
}

// An operator sends it to abort a transaction that hangs (KIP-664).
needs! {
    WriteTxnMarkers(_request, rights)
    whole if rights.has_on_cluster(Alter) { Ok(()) } else { rights.cluster(ClusterAction) };
}
