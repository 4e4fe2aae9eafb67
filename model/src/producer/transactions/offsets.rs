//! Offsets of a consumer group that count together with the records of a transaction (`sendOffsetsToTransaction`,
//! KIP-447).
//!
//! With `transaction.version` 2 the producer sends them to the group's coordinator at once. With older versions it
//! first adds the group to the transaction.

use alloc::vec::Vec;

use super::{TransactionRequest, Transactions};
use crate::{
    machine::Effects,
    producer::{Producer, transactions::is_fenced},
    protocol::{
        ErrorCode, NamedPartition, Request,
        offsets::CommittedOffset,
        transactions::{AddOffsetsToTxnRequest, TxnOffsetCommitRequest, TxnOffsetCommitResponse},
    },
    time::Now,
    units::{GroupId, InstanceId, MemberId, ProducerEpoch, ProducerId},
};

/// The offsets that an application has read up to, and its membership in the group.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OffsetsToSend {
    /// The group.
    pub group: GroupId,
    /// The generation, or the member epoch in a KIP-848 group.
    pub generation: i32,
    /// The member id.
    pub member: MemberId,
    /// The `group.instance.id`.
    pub instance: Option<InstanceId>,
    /// The next offset to read of each partition.
    pub offsets: Vec<(NamedPartition, CommittedOffset)>,
}

/// Offsets on their way to the group's coordinator.
#[derive(Clone, Debug)]
pub(super) struct PendingOffsets {
    sent: OffsetsToSend,
    /// True if the group belongs to the transaction, or need not be added.
    added: bool,
}

impl PendingOffsets {
    /// Whether the producer still has to add the group to the transaction. That may begin the transaction.
    pub fn begins_transaction(&self) -> bool {
        !self.added
    }
}

impl Transactions {
    pub(super) fn send_offsets(&mut self, sent: OffsetsToSend) {
        if !sent.offsets.is_empty() {
            self.has_begun |= self.version.bumps_epoch();
            self.offsets = Some(PendingOffsets { sent, added: self.version.bumps_epoch() });
        }
    }

    /// The next request for the offsets.
    pub(super) fn next_for_offsets(&self) -> Option<TransactionRequest> {
        self.offsets.as_ref().map(|pending| match pending.added {
            true => TransactionRequest::CommitOffsets,
            false => TransactionRequest::AddOffsets,
        })
    }

    /// The group whose offsets are on their way.
    pub(super) fn group(&self) -> Option<&GroupId> {
        self.offsets.as_ref().map(|pending| &pending.sent.group)
    }

    pub(super) fn offsets_request(
        &self,
        purpose: TransactionRequest,
        (producer, epoch): (ProducerId, ProducerEpoch),
    ) -> Option<Request> {
        let (transactional_id, sent) = (self.id.clone(), &self.offsets.as_ref()?.sent);
        Some(match purpose {
            TransactionRequest::AddOffsets => {
                let group = sent.group.clone();
                Request::AddOffsetsToTxn(AddOffsetsToTxnRequest { transactional_id, producer, epoch, group })
            }
            _ => Request::TxnOffsetCommit(TxnOffsetCommitRequest {
                transactional_id,
                group: sent.group.clone(),
                producer,
                epoch,
                generation: sent.generation,
                member: sent.member.clone(),
                instance: sent.instance.clone(),
                offsets: sent.offsets.clone(),
                version: self.named().version,
            }),
        })
    }
}

impl Producer {
    /// The group belongs to the transaction now.
    pub(super) fn offsets_added(&mut self) {
        if let Some(transactions) = &mut self.transactions {
            transactions.has_begun = true;
            if transactions.is_ending() {
                transactions.offsets = None;
            }
            if let Some(pending) = &mut transactions.offsets {
                pending.added = true;
            }
        }
    }

    /// Handles the response to TxnOffsetCommit. Offsets that were refused for a while are sent again.
    pub(super) fn offsets_committed(
        &mut self,
        now: Now,
        response: TxnOffsetCommitResponse,
        effects: &mut Effects,
    ) {
        let Some(transactions) = &mut self.transactions else { return };
        let Some(pending) = &mut transactions.offsets else { return };
        let refused =
            response.partitions.iter().filter_map(|(partition, error)| Some((partition, (*error)?)));
        let refused: Vec<(&NamedPartition, ErrorCode)> = refused.collect();
        pending.sent.offsets.retain(|(named, _)| refused.iter().any(|(partition, _)| *partition == named));
        match refused.iter().map(|(_, error)| *error).find(|error| !error.is_retriable()) {
            Some(error) if is_fenced(error) => self.fail_for_good(now, error, effects),
            Some(
                error @ (ErrorCode::UnknownMemberId
                | ErrorCode::IllegalGeneration
                | ErrorCode::FencedInstanceId
                | ErrorCode::GroupAuthorizationFailed
                | ErrorCode::TransactionAbortable),
            ) => self.doom(now, error, effects),
            Some(error) => self.fail_for_good(now, error, effects),
            None if pending.sent.offsets.is_empty() => transactions.offsets = None,
            None => {
                let moved = |error: ErrorCode| {
                    matches!(
                        error,
                        ErrorCode::NotCoordinator
                            | ErrorCode::CoordinatorNotAvailable
                            | ErrorCode::RequestTimedOut
                    )
                };
                if refused.iter().any(|(_, error)| moved(*error)) {
                    transactions.group_coordinator = None;
                }
                transactions.retry_at = Some(now.monotonic + self.config.retry_backoff_ms);
            }
        }
    }
}
