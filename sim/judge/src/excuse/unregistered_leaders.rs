//! With KRaft, a restarted coordinator leads in its old leader epoch until it has registered again.

use trial_model::units::Offset;

use super::{Excuse, OnKafka};
use crate::{findings::Finding, found::Violation, scene::Scene, state::Partition};

pub(super) const EXCUSE: Excuse = Excuse {
    name: "unregistered_leaders",
    is_bug: true,
    lasts: false,
    happens: "a coordinator loses records in a restart, and writes in its old leader epoch before it learns of its registration",
    then: "replicas differ at the lost offsets. A follower whose log ends inside a batch stops copying. Consumers may wait before that batch (not confirmed). A KIP-848 group may leave a partition unassigned until it rebalances (not confirmed). Any restarted broker that leads so may corrupt its leader epoch cache, and truncate the records of later epochs",
    ticket: "KIP-101",
    on_kafka: OnKafka::Seen("kafka/coordinator-writes-before-it-registers"),
};

/// The detail of a violation whose log has an older leader epoch behind the records at its offset.
pub(crate) const EPOCHS_GO_BACK: &str = "epochs go back";

impl Scene<'_> {
    /// Whether a former leader has noted its epoch at the end of a shortened log, and then copied an older epoch there, or
    /// behind its own records. The cache starts that one anew. The check names the offset only in these cases.
    pub(crate) fn excuses_epoch_start(&self, violation: &Violation) -> bool {
        if violation.detail == EPOCHS_GO_BACK {
            let place = violation.partition.and_then(|id| self.cluster.partition(id)).zip(violation.offset);
            return !self.setup.demands(violation.check)
                && place.is_some_and(|(log, at)| self.may_differ_at(log, at));
        }
        let fits = violation.finding == Finding::EpochCachedElsewhere && violation.offset.is_some();
        self.grants(&EXCUSE, fits && !self.setup.has_zookeeper() && !self.setup.demands(violation.check))
    }

    /// Whether the scene's broker may truncate to `to`, because it has led again in the epoch that ends there. No event shows
    /// that leadership. The broker must have crashed, and not have been in sync since.
    pub(crate) fn may_forget_epochs_from(&self, partition: &Partition, to: Offset) -> bool {
        let epoch_at = |offset| partition.committed_log.at(offset).map(|it| it.0);
        let ends_there = to.before().and_then(epoch_at)..epoch_at(to);
        let has_led = partition
            .leaderships
            .iter()
            .any(|it| it.node == self.node && ends_there.contains(&Some(it.epoch)));
        let has_crashed = partition.replica(self.node).is_some_and(|it| it.unclean);
        self.grants(&EXCUSE, has_led && has_crashed && !self.setup.has_zookeeper())
    }
}

#[cfg(test)]
mod tests {
    use trial_model::event::{BrokerState, Event};
    use trial_trace::world_event::Stop;

    use super::{EPOCHS_GO_BACK, Finding, Offset, Violation};
    use crate::testing::*;

    #[test]
    fn only_an_unregistered_coordinator_may_write_an_offset_again() {
        const OFFSETS: &str = "__consumer_offsets";
        for (topic, registers, fired) in [(OFFSETS, false, 0), (OFFSETS, true, 1), ("orders", false, 1)] {
            let mut bench = Bench::of("epoch_and_offset_name_one_record").begun();
            bench.named(topic).replicated(0, 1, 7, &[2, 3]);
            bench.stop(b(1), Stop::PowerLoss).start(b(1)).recovered(1, 0, None);
            if registers {
                bench.receives_broker_epoch(1);
            }
            assert_eq!(bench.append(b(1), Leader, 0, 1, 9).fired(), fired, "{topic}, {registers}");
        }
    }

    /// Broker 2 is elected while it starts, so it never reports that it leads.
    #[test]
    fn it_may_also_have_written_the_first_record_before_it_registered() {
        for (registers, fired) in [(false, 0), (true, 1)] {
            let mut bench = Bench::of("epoch_and_offset_name_one_record").begun();
            bench.named("__consumer_offsets").replicated(0, 1, 7, &[2, 3]);
            bench.stop(b(2), Stop::PowerLoss).start(b(2)).recovered(2, 1, Some(7));
            bench.elect(2, 2, &[2, 3]).append(b(2), Leader, 1, 2, 8);
            bench.stop(b(2), Stop::PowerLoss).start(b(2)).recovered(2, 1, Some(7));
            if registers {
                bench.receives_broker_epoch(2);
            }
            assert_eq!(bench.append(b(2), Leader, 1, 2, 9).fired(), fired, "{registers}");
        }
    }

    #[test]
    fn a_registered_coordinator_may_do_so_until_it_runs() {
        for (state, fired) in [(BrokerState::Starting, 0), (BrokerState::Running, 1)] {
            let mut bench = Bench::of("epoch_and_offset_name_one_record").begun();
            bench.named("__consumer_offsets").replicated(0, 1, 7, &[2, 3]);
            bench.stop(b(1), Stop::PowerLoss).start(b(1)).recovered(1, 0, None).receives_broker_epoch(1);
            bench.say(b(1), Event::BrokerStateChanged { state });
            assert_eq!(bench.append(b(1), Leader, 0, 1, 9).fired(), fired);
        }
    }

    /// Broker 1 has written @0 again.
    #[test]
    fn the_epochs_of_a_log_may_go_back_only_behind_a_rewritten_offset() {
        let mut bench = Bench::of("epoch_cache_matches_log").begun();
        bench.named("__consumer_offsets").replicated(0, 1, 7, &[2, 3]);
        bench.stop(b(1), Stop::PowerLoss).start(b(1)).recovered(1, 0, None).append(b(1), Leader, 0, 1, 9);
        for (detail, offset, is_excused) in [
            (EPOCHS_GO_BACK, Some(0), true),
            (EPOCHS_GO_BACK, Some(1), false),
            ("", Some(1), true),
            ("", None, false),
        ] {
            let wrong = Violation::new(Finding::EpochCachedElsewhere, "").in_partition(P).detailed(detail);
            let wrong = wrong.of_record(offset.map(Offset));
            assert_eq!(bench.judge.scene().excuses_epoch_start(&wrong), is_excused, "{detail}, {offset:?}");
        }
    }

    /// Broker 1 has led epoch 1, which ends at 1.
    #[test]
    fn a_restarted_broker_may_truncate_only_to_the_end_of_its_own_epoch() {
        for (broker, crashes, to, fired) in
            [(1, true, 1, 0), (1, true, 2, 1), (1, false, 1, 1), (2, true, 1, 1)]
        {
            let mut bench = Bench::of("no_truncation_below_high_watermark").begun();
            bench.replicated(0, 1, 7, &[2, 3]).elect(1, 2, &[1, 2, 3]).leads(1, 2);
            bench.replicated(1, 2, 8, &[2, 3]).replicated(2, 2, 9, &[2, 3]).hw(1, 2, 3, &[1, 2, 3]);
            if crashes {
                bench.stop(b(broker), Stop::PowerLoss).start(b(broker)).recovered(broker, 3, None);
            }
            bench.elect(3, 3, &[3]).leads(3, 3).follows(broker, 3, 3).truncate(broker, to, 3);
            assert_eq!(bench.fired(), fired, "broker {broker} truncates to {to}, after a crash: {crashes}");
        }
    }

    /// Broker 1 has another record @0. Broker 3 has another record @1, which was never lost.
    #[test]
    fn a_replica_may_differ_only_from_a_lost_offset_on() {
        let mut bench = Bench::of("replicas_agree").begun();
        bench.named("__consumer_offsets").replicated(0, 1, 7, &[2, 3]).hw(1, 1, 1, &[1, 2, 3]);
        bench.stop(b(1), Stop::PowerLoss).start(b(1)).recovered(1, 0, None).append(b(1), Leader, 0, 1, 9);
        bench.elect(2, 2, &[2]).leads(2, 2).append(b(2), Leader, 1, 2, 10).hw(2, 2, 2, &[2]);
        assert_eq!(bench.adopt(1, 2, 1).fired(), 0);
        assert_eq!(bench.append(b(3), Follower, 1, 2, 11).adopt(3, 2, 2).fired(), 1);
    }
}
