//! Transactions on a broker: the transaction coordinators that it hosts, the markers that it sends and appends, and
//! the verification of transactional batches.
//!
//! | file | job |
//! |---|---|
//! | `hosting.rs` | what a [`TransactionCoordinator`] needs of the broker that hosts it |
//! | `requests.rs` | the requests of clients and brokers about transactions |
//! | `sending.rs` | the coordinators' markers on their way to the leaders |
//! | `marking.rs` | WriteTxnMarkers: appends markers to the partitions that are led here |
//! | `verifying.rs` | asks the coordinator before the first batch of a transaction is appended (KIP-890) |
//! | `holding.rs` | verifications that wait for an earlier one |
//! | `offsets.rs` | TxnOffsetCommit |

mod hosting;
mod requests;
mod sending;
mod marking;
mod verifying;
mod holding;
mod offsets;

use alloc::vec::Vec;

use self::{holding::Unsent, marking::Marking, requests::PartitionsToAdd, verifying::Verifying};
pub(super) use self::{
    sending::SentMarker,
    verifying::{Permissions, needs_permission},
};
use super::{Broker, hosting::Hosted, replicas::Slot};
use crate::{
    duty::{Audit, duty},
    flat::{FlatMap, FlatSet},
    machine::{Caller, Effects},
    time::{Instant, Now},
    transaction::TransactionCoordinator,
    units::{NodeId, TopicId},
};

/// Everything that a broker keeps for transactions.
#[derive(Clone, Debug, Default)]
pub struct Transactions {
    /// The coordinators. A marker that waits for a high watermark is looked at together with them.
    hosted: Hosted<TransactionCoordinator>,
    /// AddPartitionsToTxn requests with several transactions that are not finished.
    adding: FlatMap<Caller, PartitionsToAdd>,
    /// Brokers with a WriteTxnMarkers request in flight.
    marking_at: FlatSet<NodeId>,
    /// Brokers that get no markers until this time, after an error.
    marks_again_at: FlatMap<NodeId, Instant>,
    /// WriteTxnMarkers requests that wait until their markers are committed.
    marking: FlatMap<u64, Marking>,
    /// Requests whose transaction is being verified.
    verifying: FlatMap<u64, Verifying>,
    /// Their verifications that wait for an overdue one.
    held: Vec<Unsent>,
    last_number: u64,
}

impl Transactions {
    fn next_number(&mut self) -> u64 {
        self.last_number += 1;
        self.last_number
    }

    /// A high watermark has moved: remembers it if a coordinator or a marker waits for it.
    pub fn high_watermark_moved(&mut self, slot: Slot) {
        if self.hosted.by_slot.contains_key(&slot) || self.marking.values().any(|it| it.waits_for(slot)) {
            self.hosted.advance(slot);
        }
    }

    /// Whether a topic is `__transaction_state`, to which clients may not produce.
    pub fn owns(&self, topic: TopicId) -> bool {
        self.hosted.owns(topic)
    }

    /// All transaction coordinators hosted here.
    pub fn iter(&self) -> impl Iterator<Item = &TransactionCoordinator> {
        self.hosted.by_slot.values()
    }
}

impl Broker {
    /// Continues everything about transactions that has become possible. Returns whether there was anything.
    pub(super) fn continue_transactions(&mut self, now: Now, effects: &mut Effects) -> bool {
        if let Some(slot) = self.transactions.hosted.next_advanced() {
            self.settle_markers(slot, effects);
            self.continue_hosted::<TransactionCoordinator>(now, slot, effects);
        } else if !self.continue_loopback(now, effects) {
            return self.send_markers(now, effects);
        }
        true
    }

    pub(super) fn audit_transactions(&self) -> Audit {
        use super::{Timer, peers::Purpose};
        let Transactions { marking_at, marks_again_at, marking, verifying, held, .. } = &self.transactions;
        let mut marked: Vec<NodeId> =
            self.peers.in_flight().filter(|it| matches!(it.1, Purpose::Markers(_))).map(|it| it.0).collect();
        marked.sort_unstable();
        duty!("send a broker one request with markers at a time", marked == marking_at.as_slice());
        let timed = |is_it: fn(&Timer) -> bool| self.timers.iter().map(|it| *it.0).filter(is_it);
        duty!(
            "time the back-off of markers",
            timed(|it| matches!(it, Timer::Markers(_)))
                .eq(marks_again_at.keys().map(|to| Timer::Markers(*to)))
        );
        duty!(
            "time exactly the uncommitted markers",
            timed(|it| matches!(it, Timer::Marking(_))).eq(marking.keys().map(|it| Timer::Marking(*it)))
        );
        let sent = self.peers.in_flight().filter(|it| matches!(it.1, Purpose::Verification(_))).count();
        let resting = timed(|it| matches!(it, Timer::Verification(_))).count();
        duty!("go on with a verification", verifying.len() == sent + resting + held.len());
        duty!(
            "send a verification",
            held.iter().all(|it| self.peers.verifications_at(it.coordinator).next().is_some())
        );
        self.transactions.iter().try_for_each(TransactionCoordinator::audit)?;
        self.audit_hosted::<TransactionCoordinator>()
    }
}
