//! Does every group and every transactional id have a coordinator? (`L-coord`)

use trial_model::transaction::TRANSACTIONS_TOPIC;

use super::{
    Check, Finding, Label, Scene, Violation, declare, partitions_have_leaders::is_led,
    writes_complete::is_writable,
};

declare! {
    liveness(coordinators_are_there, "L-coord").about_groups();
    about "Once faults are over, the leader of every partition of __consumer_offsets, __transaction_state and __share_group_state has loaded the partition and coordinates its groups or transactions.";
    needs [TransactionLines];
    judged_by Check: CoordinatorsAreThere;
    leads_to [];
    finds NoCoordinator "nobody looks after the groups of {partition}" ["leader"]
        as DidNotCoordinate at [LeaderStarted CoordinatorUnloaded TransactionsUnloaded]
        but "it leads the partition, and must load it";
}

struct CoordinatorsAreThere;

impl Check for CoordinatorsAreThere {
    fn unsettled(&self, scene: Scene<'_>) -> Option<Violation> {
        let cluster = scene.cluster;
        for partition in cluster.partitions.iter().filter(|it| !it.deleted) {
            // A coordinator first waits until the records before its epoch are committed. With too few replicas in sync
            // they never are.
            if !cluster.is_internal(partition.id.topic)
                || !is_led(scene, partition)
                || !is_writable(scene, partition)
            {
                continue;
            }
            let Some(state) = &partition.truth else { continue };
            let (Some(leader), epoch) = (state.leader, state.leader_epoch) else { continue };
            let hosted = cluster.groups.hosted.iter().any(|it| {
                it.until.is_none() && it.partition == partition.id && it.node == leader && it.epoch == epoch
            });
            if !hosted {
                let of_transactions = cluster.topic_name(partition.id.topic) == Some(TRANSACTIONS_TOPIC);
                let those = if of_transactions { "transactions" } else { "groups" };
                let what = format!("no broker coordinates the {those} of {}", cluster.called(partition.id));
                let unsettled = Violation::new(Finding::NoCoordinator, what)
                    .naming([leader])
                    .blaming(leader)
                    .in_partition(partition.id);
                return Some(unsettled.line(Label::Leader, format!("{leader}, epoch {epoch}")));
            }
        }
        None
    }
}

#[cfg(test)]
mod tests {
    use trial_trace::world_event::Phase;

    use super::INFO;
    use crate::testing::*;

    #[test]
    fn a_partition_without_a_coordinator_is_reported() {
        let mut bench = Bench::of(INFO.name).begun();
        bench.phase(Phase::Settle).named("orders");
        assert_eq!(bench.unsettled(), Vec::<String>::new());
        let mut bench = Bench::of(INFO.name).begun();
        bench.phase(Phase::Settle).named("__consumer_offsets");
        assert_eq!(bench.unsettled().len(), 1);
        bench.hosts(2, 1);
        assert_eq!(bench.unsettled().len(), 1, "broker 2 does not lead the partition");
        bench.hosts(1, 1);
        assert_eq!(bench.unsettled(), Vec::<String>::new());
    }

    #[test]
    fn a_coordinator_may_wait_while_too_few_replicas_are_in_sync() {
        let mut bench = Bench::of(INFO.name).begun();
        bench.phase(Phase::Settle).named("__consumer_offsets").fence(2);
        assert_eq!(bench.unsettled().len(), 1, "two of three replicas are enough");
        bench.fence(3);
        assert_eq!(bench.unsettled(), Vec::<String>::new());
    }
}
