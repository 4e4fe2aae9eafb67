//! AddPartitionsToTxn, key 24: adds partitions to transactions. KIP-98, KIP-890.

use alloc::vec::Vec;
use core::hash::Hash;

use super::{AddPartitionsToTxn, Exchange, PER_PARTITION, Party, Route};
use crate::{
    protocol::rights::{NeedsRights, Rights, Verdict},
    security::Operation,
    units::TopicPartition,
};
use crate::{
    protocol::{ErrorCode, NamedPartition, transactions::TransactionVersion},
    units::{ProducerEpoch, ProducerId, TransactionalId},
};

/// The partitions that a transaction writes to.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct TransactionPartitions {
    /// The transactional id.
    pub transactional_id: TransactionalId,
    /// The producer id.
    pub producer: ProducerId,
    /// The producer epoch.
    pub epoch: ProducerEpoch,
    /// Whether to check only that the transaction has these partitions (since version 4, KIP-890).
    pub verify_only: bool,
    /// The partitions.
    pub partitions: Vec<NamedPartition>,
}

/// Adds partitions to transactions. Clients send it for one transaction (up to version 3), brokers for several
/// (since version 4).
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct AddPartitionsToTxnRequest {
    /// `V0` from clients, `V2` from brokers.
    pub version: TransactionVersion,
    /// The transactions.
    pub transactions: Vec<TransactionPartitions>,
}

/// One result for each transaction, in order.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct AddPartitionsToTxnResponse {
    /// An error for the whole request.
    pub error: Option<ErrorCode>,
    /// The results.
    pub transactions: Vec<TransactionPartitionsResult>,
}

/// The result for the partitions of one transaction.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct TransactionPartitionsResult {
    /// The transactional id.
    pub transactional_id: TransactionalId,
    /// The error of each partition that was not added. Either all partitions are added or none.
    pub partitions: Vec<(NamedPartition, Option<ErrorCode>)>,
}

impl Exchange for AddPartitionsToTxn {
    type Request = AddPartitionsToTxnRequest;
    type Response = AddPartitionsToTxnResponse;

    const ROUTES: &'static [Route] = &[(Party::Clients, Party::Brokers), (Party::Brokers, Party::Brokers)];

    fn refused(request: &AddPartitionsToTxnRequest, error: ErrorCode) -> AddPartitionsToTxnResponse {
        let refused = |it: &TransactionPartitions| TransactionPartitionsResult {
            transactional_id: it.transactional_id.clone(),
            partitions: it.partitions.iter().map(|it| (it.clone(), Some(error))).collect(),
        };
        let transactions = request.transactions.iter().map(refused).collect();
        AddPartitionsToTxnResponse { error: None, transactions }
    }

    fn size_of_request(request: &AddPartitionsToTxnRequest) -> usize {
        request.transactions.iter().map(|it| (1 + it.partitions.len()) * PER_PARTITION).sum()
    }
}

impl NeedsRights for AddPartitionsToTxn {
    /// If a client may not write one of the partitions, none of them is added.
    fn authorize(request: &mut Self::Request, rights: &mut Rights<'_>) -> Verdict<Self::Response> {
        if request.version.bumps_epoch() {
            let error = rights.cluster(Operation::ClusterAction).err();
            let refused =
                |_| Verdict::Refused(AddPartitionsToTxnResponse { error, transactions: Vec::new() });
            return error.map_or(Verdict::WHOLE, refused);
        }
        let mut ids = request.transactions.iter().map(|it| &it.transactional_id);
        if let Err(error) = ids.try_for_each(|id| rights.transactional_id(Operation::Write, id)) {
            return Verdict::Refused(Self::refused(request, error));
        }
        let (mut response, mut is_refused) =
            (Self::refused(request, ErrorCode::OperationNotAttempted), false);
        for (it, error) in response.transactions.iter_mut().flat_map(|it| &mut it.partitions) {
            let known = rights.image.topic_id(&it.topic).map(|id| TopicPartition::new(id, it.partition));
            if let Err(denied) = rights.topic(Operation::Write, &it.topic) {
                (*error, is_refused) = (Some(denied), true);
            } else if known.is_none_or(|it| rights.image.partition(it).is_none()) {
                *error = Some(ErrorCode::UnknownTopicOrPartition);
            }
        }
        if is_refused { Verdict::Refused(response) } else { Verdict::WHOLE }
    }
}
