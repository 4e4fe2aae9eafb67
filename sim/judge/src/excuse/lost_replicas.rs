//! More disks lose data than `min.insync.replicas` protects from.

use super::{Excuse, OnKafka};
use crate::{
    JudgeSetup,
    scene::Scene,
    state::{LossyReplicas, Partition},
};

pub(super) const EXCUSE: Excuse = Excuse {
    name: "lost_replicas",
    is_bug: false,
    lasts: false,
    happens: "more disks lose data than `min.insync.replicas` protects from. A broker that shuts down before it is registered again, or with a log directory that has failed, or that is unregistered, counts, too: the controllers take this for a crash",
    then: "the last known leader leads again, and the records that it lacks are lost",
    ticket: "KIP-966",
    on_kafka: OnKafka::Seen("excuses/empty-log-knows-only-a-marker"),
};

impl JudgeSetup {
    /// Whether more replicas have lost records than the configuration protects from.
    ///
    /// With eligible leader replicas (KIP-966) records are lost only if `min_insync` disks acknowledged a flush and
    /// lost the data. Without them it takes `min_insync` replicas that lost records, or all members of an ISR that had
    /// shrunk below `min_insync`: the last replica standing.
    pub fn excuses(&self, lossy: LossyReplicas, min_insync: usize) -> bool {
        if self.elr {
            lossy.deceived >= min_insync
        } else {
            lossy.replicas >= min_insync || lossy.all_in_sync
        }
    }
}

impl Scene<'_> {
    /// Whether a partition has lost more replicas than its configuration protects from.
    ///
    /// Replicas count if their disks lost records: see [`JudgeSetup::excuses`]. With eligible leader replicas, crashes
    /// alone can be too many as well. Suppose `min.insync.replicas` brokers crashed, and ISR and ELR are empty. The
    /// controller then elects the last known leader, uncleanly. Records that this broker lacks are lost once it leads.
    pub(super) fn has_lost_too_many_replicas(&self, partition: &Partition) -> bool {
        self.grants(
            &EXCUSE,
            partition.excused || self.setup.excuses(partition.lossy(), partition.min_insync()),
        )
    }
}

#[cfg(test)]
mod tests {
    use trial_model::event::{BrokerState, Event, HaltReason};
    use trial_trace::world_event::Stop;

    use crate::testing::*;

    /// A record is committed on all three brokers. Then the brokers in `dead` crash, and those in `back` restart.
    /// Broker 2 has lost the record, is elected and leads.
    fn loses(dead: &[u32], back: &[u32], min_insync: usize, unclean: bool) -> u64 {
        let mut bench = Bench::with("leader_has_all_committed", |setup| {
            setup.elr = true;
            setup.topic_defaults.min_insync = min_insync;
        });
        bench = bench.begun();
        bench.replicated(0, 1, 7, &[2, 3]).hw(1, 1, 1, &[1, 2, 3]).shrink(1, 1, &[1, 2]);
        for nth in dead {
            bench.stop(b(*nth), Stop::PowerLoss);
        }
        for nth in back {
            bench.start(b(*nth)).recovered(*nth, u64::from(*nth != 2), None);
            bench.say(b(*nth), Event::BrokerStateChanged { state: BrokerState::Starting });
        }
        bench.elected(2, 2, &[2], unclean).leads(2, 2);
        bench.fired()
    }

    #[test]
    fn a_loss_is_excused_only_if_all_candidates_crashed() {
        assert_eq!(loses(&[1, 2], &[1, 2], 2, true), 0, "ISR and ELR are empty");
        assert_eq!(loses(&[1, 2], &[2], 2, true), 1, "broker 1 may return after a clean shutdown");
        assert_eq!(loses(&[2], &[2], 2, true), 1, "the loss must be reported if broker 1 is running");
        assert_eq!(loses(&[1, 2], &[1, 2], 3, true), 1, "with min.insync.replicas=3 it takes three crashes");
        assert_eq!(
            loses(&[1, 2], &[1, 2], 2, false),
            1,
            "the loss must be reported if all elections were clean"
        );
    }

    /// Broker 2 has lost the record. Broker 1 has it, and shuts down.
    #[test]
    fn a_shutdown_counts_as_a_crash_if_the_broker_was_not_registered() {
        for (registered, fired) in [(false, 0), (true, 1)] {
            let mut bench = Bench::with("leader_has_all_committed", |setup| {
                setup.elr = true;
                setup.topic_defaults.min_insync = 2;
            });
            bench = bench.begun();
            bench.replicated(0, 1, 7, &[2, 3]).hw(1, 1, 1, &[1, 2, 3]).shrink(1, 1, &[1, 2]);
            // It has just started.
            bench.stop(b(1), Stop::Halted(HaltReason::Shutdown)).start(b(1)).recovered(1, 1, None);
            if registered {
                bench.receives_broker_epoch(1);
            }
            bench.stop(b(1), Stop::Halted(HaltReason::Shutdown)).stop(b(2), Stop::PowerLoss);
            for nth in 1..=2 {
                bench.start(b(nth)).recovered(nth, u64::from(nth != 2), None);
                bench.say(b(nth), Event::BrokerStateChanged { state: BrokerState::Starting });
            }
            bench.elected(2, 2, &[2], true).leads(2, 2);
            assert_eq!(bench.fired(), fired, "registered: {registered}");
        }
    }

    #[test]
    fn the_controller_notices_a_crash_before_the_logs_are_recovered() {
        for (state, fired) in [(Some(BrokerState::Recovery), 0), (None, 1)] {
            let mut bench = Bench::with("leader_has_all_committed", |setup| {
                setup.elr = true;
                setup.topic_defaults.min_insync = 2;
            });
            bench = bench.begun();
            bench.replicated(0, 1, 7, &[2, 3]).hw(1, 1, 1, &[1, 2, 3]).shrink(1, 1, &[1, 2]);
            for nth in 1..=2 {
                bench.stop(b(nth), Stop::PowerLoss).start(b(nth));
                if let Some(state) = state {
                    bench.say(b(nth), Event::BrokerStateChanged { state });
                }
            }
            bench.elected(2, 2, &[2], true).recovered(2, 0, None).leads(2, 2);
            assert_eq!(bench.fired(), fired);
        }
    }

    /// Broker 1 gets its replica after its restart, and copies the record before it registers.
    #[test]
    fn a_crash_counts_for_a_replica_that_is_newer_than_it() {
        for (how, fired) in [(Stop::PowerLoss, 0), (Stop::Halted(HaltReason::Shutdown), 1)] {
            let mut bench = Bench::with("leader_has_all_committed", |setup| setup.elr = true);
            bench.join(1).join(2).join(3).stop(b(1), how).start(b(1));
            bench.elect(2, 1, &[1, 2]).leads(2, 1).follows(1, 1, 2);
            bench.append(b(2), Leader, 0, 1, 7).append(b(1), Follower, 0, 1, 7).hw(2, 1, 1, &[1, 2]);
            bench.stop(b(2), Stop::PowerLoss).start(b(2)).recovered(2, 0, None);
            bench.registered(1, 2).registered(2, 2).elected(2, 2, &[2], true).leads(2, 2);
            assert_eq!(bench.fired(), fired, "{how:?}");
        }
    }

    #[test]
    fn a_broker_that_crashes_while_it_joins_the_isr_counts_as_crashed() {
        let mut bench = Bench::with("leader_has_all_committed", |setup| {
            setup.elr = true;
            setup.topic_defaults.min_insync = 2;
        });
        bench = bench.begun();
        bench.replicated(0, 1, 7, &[2, 3]).hw(1, 1, 1, &[1, 2, 3]).shrink(1, 1, &[2, 3]);
        bench.stop(b(1), Stop::PowerLoss).expand(2, 1, &[1, 2, 3]).shrink(2, 1, &[1, 2]);
        bench.stop(b(2), Stop::PowerLoss);
        for nth in 1..=2 {
            bench.start(b(nth)).recovered(nth, 0, None);
            bench.say(b(nth), Event::BrokerStateChanged { state: BrokerState::Starting });
        }
        bench.elected(2, 2, &[2], true).leads(2, 2);
        assert_eq!(bench.fired(), 0);
    }

    #[test]
    fn a_permitted_loss_of_the_acknowledged_copy_is_excused() {
        for (unclean, fired) in [(true, 0), (false, 1)] {
            let mut bench = Bench::with("acked_offset_holds_the_record", |setup| setup.elr = true).begun();
            bench.replicated(0, 1, 7, &[2, 3]).send(P1, 0).hw(1, 1, 1, &[1, 2, 3]).read(C1, 0, P1, 0);
            for nth in 1..=3 {
                bench.stop(b(nth), Stop::PowerLoss).start(b(nth)).recovered(nth, 0, None);
                bench.say(b(nth), Event::BrokerStateChanged { state: BrokerState::Starting });
            }
            bench.wait(1).elected(2, 2, &[2], unclean).leads(2, 2).ack(P1, 0, 4);
            assert_eq!(bench.fired(), fired);
        }
    }
}
