//! Producer ids for idempotent producers (KIP-98, KIP-730).
//!
//! The controller gives the broker a block of ids, and the broker gives them out one by one. It asks for the
//! next block before the current one is used up. After a restart it asks for a new block, so no id is given
//! out twice.

use alloc::{collections::VecDeque, vec::Vec};

use crate::{
    machine::Caller,
    protocol::producer_ids::ProducerIdBlock,
    units::{CorrelationId, ProducerId},
};

/// The producer ids that this broker may give out, and the clients that wait for one.
#[derive(Clone, Debug, Default)]
pub struct ProducerIds {
    block: Option<ProducerIdBlock>,
    next_block: Option<ProducerIdBlock>,
    requested: Option<CorrelationId>,
    waiting: VecDeque<Caller>,
    /// A transaction coordinator needs an id and got none.
    wanted: bool,
}

impl ProducerIds {
    /// Takes the next free id, if there is one.
    pub fn take(&mut self) -> Option<ProducerId> {
        if self.block.is_none_or(|block| block.len == 0) {
            self.block = self.next_block.take();
        }
        let block = self.block.as_mut().filter(|block| block.len > 0)?;
        let id = block.first;
        block.first = ProducerId(id.0 + 1);
        block.len -= 1;
        Some(id)
    }

    /// As [`take`](Self::take). If there is no id, the next block is requested.
    pub fn take_or_want(&mut self) -> Option<ProducerId> {
        let id = self.take();
        self.wanted |= id.is_none();
        id
    }

    /// A client waits for an id.
    pub fn wait(&mut self, caller: Caller) {
        self.waiting.push_back(caller);
    }

    /// Takes out the client that has waited longest.
    pub fn next_waiting(&mut self) -> Option<Caller> {
        self.waiting.pop_front()
    }

    /// Takes out all waiting clients.
    pub fn all_waiting(&mut self) -> Vec<Caller> {
        self.waiting.drain(..).collect()
    }

    /// Puts a client back to the head of the queue.
    pub fn wait_first(&mut self, caller: Caller) {
        self.waiting.push_front(caller);
    }

    /// Whether to ask for another block: no second block is here or requested, and the current one is nearly
    /// used up or clients wait.
    pub fn needs_block(&self) -> bool {
        let low = self.block.is_some_and(|block| block.len <= LOW);
        self.requested.is_none()
            && self.next_block.is_none()
            && (low || self.wanted || !self.waiting.is_empty())
    }

    /// A block has been requested.
    pub fn requested(&mut self, correlation: CorrelationId) {
        self.requested = Some(correlation);
    }

    /// Whether this response belongs to the block request in flight. If so, no request is in flight any more.
    pub fn answers(&mut self, correlation: CorrelationId) -> bool {
        let answers = self.requested == Some(correlation);
        if answers {
            self.requested = None;
        }
        answers
    }

    /// The connection broke during the request. If the controller has allocated a block, its ids are never
    /// used.
    pub fn lost(&mut self) {
        self.requested = None;
    }

    /// Takes a new block.
    pub fn add(&mut self, block: ProducerIdBlock) {
        self.next_block = Some(block);
        self.wanted = false;
    }

    /// The request for a block that is not answered yet.
    pub fn in_flight(&self) -> Option<CorrelationId> {
        self.requested
    }
}

/// The next block is requested when this many ids are left: a tenth of Kafka's block size.
const LOW: u32 = 100;

#[cfg(test)]
mod tests {
    use super::*;

    fn block(first: u64, len: u32) -> ProducerIdBlock {
        ProducerIdBlock { first: ProducerId(first), len }
    }

    #[test]
    fn each_id_is_given_once_and_blocks_are_used_in_order() {
        let mut ids = ProducerIds::default();
        assert_eq!(ids.take(), None);
        ids.add(block(5, 2));
        assert_eq!(ids.take(), Some(ProducerId(5)));
        ids.add(block(9, 1));
        assert_eq!(ids.take(), Some(ProducerId(6)));
        assert_eq!(ids.take(), Some(ProducerId(9)));
        assert_eq!(ids.take(), None);
    }

    #[test]
    fn one_block_is_asked_for_at_a_time() {
        let mut ids = ProducerIds::default();
        assert!(!ids.needs_block(), "no producer id block is requested before a client needs one");
        ids.add(block(0, 50));
        ids.take();
        assert!(ids.needs_block());
        ids.requested(CorrelationId(3));
        assert!(!ids.needs_block());
        assert!(!ids.answers(CorrelationId(2)));
        assert!(ids.answers(CorrelationId(3)));
    }
}
