//! Elections that the controller looks for from time to time: leaderships return to the preferred replicas, and
//! partitions without a leader get one if their topic permits an unclean election.

use alloc::vec::Vec;

use super::{
    decide::View,
    image::PartitionImage,
    leaders::{Election, PartitionChangeBuilder},
    record::Record,
};
use crate::units::{TopicId, TopicPartition};

/// The most leaders that one decision moves, so that other requests are not delayed. Kafka:
/// `MAX_ELECTIONS_PER_IMBALANCE`.
pub(super) const MAX_ELECTIONS: usize = 1_000;

/// Elects preferred replicas that are in sync and active but do not lead.
///
/// Looks at every partition, once in `leader.imbalance.check.interval.seconds`.
pub(super) fn balance(view: View<'_>) -> Vec<Record> {
    let leads = |state: &PartitionImage| state.preferred().is_none_or(|it| state.leader == Some(it));
    elect_where(view, Election::Preferred, |_, state| !leads(state))
}

/// Elects a leader for partitions without one, if their topic permits an unclean election.
///
/// Usually a broker that comes or goes causes such an election. Suppose an operator sets
/// `unclean.leader.election.enable` because the last in-sync replica is lost for good: then no broker changes. So the
/// controller also looks at every partition, once in `unclean.leader.election.interval.ms`.
pub(super) fn elect_uncleanly(view: View<'_>) -> Vec<Record> {
    elect_where(view, Election::Unclean, |topic, state| {
        state.leader.is_none() && view.settings(topic).unclean
    })
}

fn elect_where(
    view: View<'_>,
    election: Election,
    needed: impl Fn(TopicId, &PartitionImage) -> bool,
) -> Vec<Record> {
    let may_lead = |replica| view.is_active(replica);
    let mut records = Vec::new();
    for (topic, image) in view.image.topics() {
        for (number, state) in (0u32..).zip(&image.partitions) {
            if !needed(topic, state) {
                continue;
            }
            let builder =
                PartitionChangeBuilder::of(view, TopicPartition::new(topic, number), state, &may_lead);
            records.extend(PartitionChangeBuilder { election, ..builder }.record());
            if records.len() >= MAX_ELECTIONS {
                return records;
            }
        }
    }
    records
}

#[cfg(test)]
mod tests {
    use alloc::{vec, vec::Vec};

    use crate::{
        controller::{
            decide::ControllerTask,
            fixture::{Cluster, broker},
        },
        protocol::{
            Request,
            configs::{ConfigChange, ConfigOwner, IncrementalAlterConfigsRequest},
        },
    };

    #[test]
    fn every_preferred_replica_that_is_in_sync_is_elected() {
        let mut cluster = Cluster::of(2);
        let partitions: Vec<_> = ["a", "b", "c"].map(|name| cluster.topic(name, &[1, 2], &[])).into();
        cluster.expire(1);
        cluster.ask(ControllerTask::BalanceLeaders);
        assert!(cluster.records.is_empty(), "the preferred replica is not alive");
        cluster.beat(1).expect("the controller accepts the broker's heartbeat");
        cluster.ask(ControllerTask::BalanceLeaders);
        assert!(cluster.records.is_empty(), "the preferred replica is not in sync");
        // A single leadership that is elsewhere is enough. Kafka's old limit for a broker has no effect.
        for (partition, back) in partitions.iter().zip([1, 2, 2]) {
            cluster.set_isr(partitions[0], &[1, 2]);
            cluster.ask(ControllerTask::BalanceLeaders);
            assert_eq!(cluster.state(*partition).leader, Some(broker(back)));
        }
    }

    #[test]
    fn a_partition_without_a_leader_gets_one_after_its_topic_permits_unclean_elections() {
        let mut cluster = Cluster::of(2);
        cluster.config.eligible_leader_replicas_enable = false;
        let partition = cluster.topic("orders", &[1, 2], &[]);
        cluster.expire(2);
        cluster.expire(1);
        cluster.beat(2).expect("the controller accepts the broker's heartbeat");
        cluster.ask(ControllerTask::ElectUncleanly);
        assert_eq!(cluster.state(partition).leader, None, "the topic does not permit it");
        let change = ("unclean.leader.election.enable".into(), ConfigChange::Set("true".into()));
        let resources = vec![(ConfigOwner::Topic("orders".into()), vec![change])];
        let request = IncrementalAlterConfigsRequest { resources, validate_only: false };
        cluster.ask(ControllerTask::Request(Request::IncrementalAlterConfigs(request)));
        assert_eq!(cluster.state(partition).leader, None, "the change alone elects no leader");
        cluster.ask(ControllerTask::ElectUncleanly);
        assert_eq!(cluster.state(partition).leader, Some(broker(2)));
    }
}
