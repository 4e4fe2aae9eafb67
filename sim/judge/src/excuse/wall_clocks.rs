//! The wall clock of a coordinator is set back.

use trial_model::{event::GroupState, protocol::transactions::TransactionState, units::Offset};

use super::{Excuse, OnKafka, late_beginnings::IdleCoordinators};
use crate::{
    scene::Scene,
    state::{CoordinatedTransaction, Partition, groups::Group},
};

pub(super) const EXCUSE: Excuse = Excuse {
    name: "wall_clocks",
    is_bug: false,
    lasts: false,
    happens: "the wall clock of the coordinator of a KIP-848 group or of a transaction is set back, or that of the next coordinator is behind",
    then: "the next assignment waits for as long: there is at most one per `group.consumer.assignment.interval.ms`, by wall clocks. An open transaction times out that much later, and `read_committed` consumers wait for it",
    ticket: "",
    on_kafka: OnKafka::Seen("regressions/transaction-timeout-waits-for-the-wall-clock"),
};

impl Scene<'_> {
    /// Whether the next assignment of a group may still wait until the coordinator's clock is as far as that of the
    /// last assignment.
    pub(crate) fn waits_for_wall_clock(&self, group: &Group) -> bool {
        self.grants(
            &EXCUSE,
            group.state == GroupState::Assigning && self.at.since(group.since) < self.setup.patience.clocks,
        )
    }

    /// Whether the run has ended before the coordinator's clock can have reached the timeout of this transaction, which has
    /// no outcome yet. Until the run ends, the judge waits for the abort.
    ///
    /// Kafka 4.3.1: `TransactionStateManager.timedOutTransactions` compares the wall clock with the start in the log.
    pub(crate) fn timeout_waits_for_wall_clock(&self, known: &CoordinatedTransaction) -> bool {
        let own = self.setup.clients.iter().filter_map(|client| client.transactions.as_ref());
        let timeout = own.filter(|it| it.id == known.id.to_string()).map(|it| it.timeout).max();
        let clocks = self.setup.patience.clocks;
        let began = self.state::<IdleCoordinators>().0.get(&known.id).map_or(known.at, |idle| idle.end);
        self.grants(
            &EXCUSE,
            self.is_over()
                && known.state == TransactionState::Ongoing
                && !clocks.is_zero()
                && self.at.since(began) < timeout.unwrap_or_default() + clocks,
        )
    }

    /// Whether such a transaction keeps the last stable offset of `log` below `end`.
    pub(super) fn waits_for_late_timeout(&self, log: &Partition, end: Offset) -> bool {
        let open = log.transactions.first_open().filter(|(_, first, _)| *first < end);
        let known = open.and_then(|(producer, ..)| self.cluster.transactions.of_producer(producer));
        known.is_some_and(|it| it.partitions.contains(&log.id) && self.timeout_waits_for_wall_clock(it))
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use trial_model::event::GroupState;
    use trial_trace::world_event::Phase;

    use crate::testing::*;

    #[test]
    fn only_an_undecided_transaction_may_wait_for_the_wall_clock() {
        use super::TransactionState::{Ongoing, PrepareAbort};
        for (clocks, state, fired) in
            [(0, Ongoing, 1), (2, Ongoing, 1), (300, Ongoing, 0), (300, PrepareAbort, 1)]
        {
            let mut bench = Bench::with("no_hanging_transactions", |setup| {
                setup.patience.clocks = Duration::from_secs(clocks)
            })
            .begun();
            bench.txn_state(1, 1, state, 7, 3).append_as(b(1), Leader, P, 0, 1, 5, stamp(7, 3, 0));
            bench.hw(1, 1, 1, &[1, 2, 3]).phase(Phase::Settle).wait(120);
            assert_eq!(bench.unsettled().len(), 1, "the judge waits while the run goes on");
            bench.finish();
            assert_eq!(bench.fired(), fired, "{state}, and the clocks were moved by {clocks} s");
        }
    }

    #[test]
    fn a_restoration_may_wait_for_such_a_transaction() {
        use trial_model::{event::Event, units::TopicPartition};
        let (check, input) = ("consumers_reach_the_end", TopicPartition { partition: 7, ..P });
        for (clocks, end, may_wait) in [(300, 1, true), (2, 1, false), (300, 0, false)] {
            let mut bench = Bench::with(check, |setup| {
                (setup.patience.clocks, setup.clients[1].read_committed) = (Duration::from_secs(clocks), true)
            })
            .begun();
            bench.txn_state(1, 1, super::TransactionState::Ongoing, 7, 3);
            bench.append_as(b(1), Leader, P, 0, 1, 5, stamp(7, 3, 0)).hw(1, 1, 1, &[1, 2, 3]);
            bench.say(C1, Event::StoreRestoring { partition: input, changelog: P, end: super::Offset(end) });
            bench.phase(Phase::Settle).wait(120).finish();
            assert_eq!(
                bench.judge.scene().excuses_restoration(check, C1, input),
                may_wait,
                "{clocks}, {end}"
            );
        }
    }

    #[test]
    fn an_assignment_may_wait_for_the_wall_clock() {
        for (clocks, reported) in [(0, 1), (2, 1), (60, 0)] {
            let mut bench = Bench::with("groups_become_stable", |setup| {
                setup.patience.clocks = Duration::from_secs(clocks)
            })
            .begun();
            joins_as_leader(&mut bench);
            bench.phase(Phase::Settle).wait(4).named("orders").coordinates(1, 4);
            bench.group(1, 4, GroupState::Assigning, 5, &[C1]).wait(4);
            assert_eq!(bench.unsettled().len(), reported, "the clocks were moved by {clocks} s");
        }
    }
}
