//! What producers, coordinators and leaders say of transactions.

use trial_model::{
    event::{Event, ReplicaRole},
    protocol::transactions::{TransactionResult, TransactionState},
    time::Timestamp,
    units::{LeaderEpoch, NodeId, Offset, ProducerEpoch, ProducerId},
};

use super::{Bench, P, T, TXN, b, stamp};

impl Bench {
    /// The application begins its transaction number `nth`.
    pub fn opens(&mut self, node: NodeId, nth: u64) -> &mut Self {
        self.say(node, Event::TransactionOpened { transactional_id: TXN.into(), nth })
    }

    /// The application asks to end its transaction.
    pub fn ending(&mut self, node: NodeId, nth: u64, result: TransactionResult) -> &mut Self {
        self.say(node, Event::TransactionEnding { transactional_id: TXN.into(), nth, result })
    }

    /// The application is told how its transaction has ended.
    pub fn ended(&mut self, node: NodeId, nth: u64, result: TransactionResult) -> &mut Self {
        self.say(node, Event::TransactionEnded { transactional_id: TXN.into(), nth, result })
    }

    /// The transaction coordinator on a broker has written a state, in its leader epoch `coordinator`.
    pub fn txn_state(
        &mut self,
        nth: u32,
        coordinator: u32,
        state: TransactionState,
        producer: u64,
        epoch: u16,
    ) -> &mut Self {
        let event = Event::TransactionStateChanged {
            transactional_id: TXN.into(),
            by: T,
            coordinator: LeaderEpoch(coordinator),
            state,
            producer: ProducerId(producer),
            epoch: ProducerEpoch(epoch),
            partitions: vec![P],
        };
        self.say(b(nth), event)
    }

    /// A leader reports that a transaction begins at offset `first`.
    pub fn begins_txn(&mut self, nth: u32, producer: u64, epoch: u16, first: u64) -> &mut Self {
        let event = Event::TransactionBegan {
            partition: P,
            producer: ProducerId(producer),
            epoch: ProducerEpoch(epoch),
            first: Offset(first),
        };
        self.say(b(nth), event)
    }

    /// A leader reports that it has appended a marker of the coordinator in epoch `coordinator`.
    #[allow(clippy::too_many_arguments)]
    pub fn marker(
        &mut self,
        nth: u32,
        coordinator: u32,
        producer: u64,
        epoch: u16,
        result: TransactionResult,
        first: Option<u64>,
        at: u64,
    ) -> &mut Self {
        let event = Event::MarkerAppended {
            partition: P,
            producer: ProducerId(producer),
            epoch: ProducerEpoch(epoch),
            result,
            coordinator: LeaderEpoch(coordinator),
            first: first.map(Offset),
            at: Offset(at),
        };
        self.say(b(nth), event)
    }

    /// The control batch of a marker goes into the log of a leader, at offset `base`.
    pub fn append_marker(&mut self, nth: u32, base: u64, producer: u64, epoch: u16) -> &mut Self {
        let event = Event::Appended {
            partition: P,
            role: ReplicaRole::Leader,
            base: Offset(base),
            end: Offset(base + 1),
            epoch: LeaderEpoch(1),
            crc: 99,
            producer: stamp(producer, epoch, 0),
            control: true,
            max_timestamp: Timestamp(0),
        };
        self.say(b(nth), event)
    }
}
