//! Verifications that wait for an earlier one to the same coordinator.
//!
//! Kafka's `AddPartitionsToTxnManager` has one request in flight to each broker. A broker serves a connection in order, so
//! that matters only if a response does not come.

use alloc::vec::Vec;
use core::time::Duration;

use super::super::{Broker, peers::Purpose};
use crate::{
    machine::Effects,
    protocol::{
        ErrorCode, Request,
        transactions::{AddPartitionsToTxnRequest, TransactionPartitions, TransactionVersion},
    },
    time::Now,
    units::NodeId,
};

/// A verification that is unanswered for so long holds later ones back.
const OVERDUE: Duration = Duration::from_secs(1);

/// A verification that is not sent yet.
#[derive(Clone, Debug)]
pub(super) struct Unsent {
    pub coordinator: NodeId,
    pub number: u64,
    pub transaction: TransactionPartitions,
}

impl Broker {
    /// Sends a verification, or holds it back. Only the newest one of a transactional id is held.
    pub(super) fn send_or_hold(&mut self, now: Now, new: Unsent, effects: &mut Effects) {
        self.wake_verifier(now);
        let is_blocked = (self.peers.verifications_at(new.coordinator))
            .filter_map(|number| self.transactions.verifying.get(&number))
            .any(|it| now.monotonic.since(it.since) >= OVERDUE);
        if !is_blocked {
            return self.send_verification(now, new, effects);
        }
        let held = &mut self.transactions.held;
        let Some(at) = held.iter().position(|it| {
            it.coordinator == new.coordinator
                && it.transaction.transactional_id == new.transaction.transactional_id
        }) else {
            return held.push(new);
        };
        let (before, epoch) = (held[at].transaction.epoch, new.transaction.epoch);
        let error =
            if before == epoch { ErrorCode::NetworkException } else { ErrorCode::InvalidProducerEpoch };
        let dropped = if epoch < before { new } else { core::mem::replace(&mut held[at], new) };
        self.verification_failed(now, dropped.number, error, effects);
    }

    /// Sends what is held for a coordinator, once no verification is in flight to it.
    pub(in crate::broker) fn send_held(&mut self, now: Now, coordinator: NodeId, effects: &mut Effects) {
        self.wake_verifier(now);
        if self.transactions.held.is_empty()
            || self.shutdown.is_some()
            || self.peers.verifications_at(coordinator).next().is_some()
        {
            return;
        }
        for it in core::mem::take(&mut self.transactions.held) {
            if it.coordinator == coordinator {
                self.send_verification(now, it, effects);
            } else {
                self.transactions.held.push(it);
            }
        }
    }

    /// The connection to a coordinator is lost. What is held for it meets the reconnect backoff, and fails, too.
    pub(in crate::broker) fn fail_held(&mut self, now: Now, coordinator: NodeId, effects: &mut Effects) {
        self.wake_verifier(now);
        let held = self.transactions.held.extract_if(.., |it| it.coordinator == coordinator);
        let numbers: Vec<u64> = held.map(|it| it.number).collect();
        for number in numbers {
            self.verification_failed(now, number, ErrorCode::NetworkException, effects);
        }
    }

    fn send_verification(&mut self, now: Now, it: Unsent, effects: &mut Effects) {
        let (version, transactions) = (TransactionVersion::V2, alloc::vec![it.transaction]);
        let request = Request::AddPartitionsToTxn(AddPartitionsToTxnRequest { version, transactions });
        self.ask_broker(now, it.coordinator, request, Purpose::Verification(it.number), effects);
    }
}
