//! A share group begins at the end of a partition that was added to its topic.

use trial_model::{config::AutoOffsetReset, units::GroupId};

use super::{Excuse, OnKafka};
use crate::scene::Scene;

pub(super) const EXCUSE: Excuse = Excuse {
    name: "added_partitions",
    is_bug: true,
    lasts: false,
    happens: "a topic gets a new partition while a share group reads it, and `share.auto.offset.reset` is not `earliest`",
    then: "the group never gets the records that were written there before its first ShareFetch",
    ticket: "KAFKA-20742",
    on_kafka: OnKafka::Seen("excuses/share-group-misses-an-added-partition"),
};

impl Scene<'_> {
    /// Whether a share group may skip the first records of an added partition.
    pub(crate) fn is_added_partition(&self, check: &str, group: &GroupId) -> bool {
        self.grants(&EXCUSE, !self.setup.demands(check) && self.may_begin_late(group))
    }

    /// False if the scenario gives a share group `earliest`. The setting of a program's group is not known.
    pub(super) fn may_begin_late(&self, group: &GroupId) -> bool {
        let mut members =
            self.setup.clients.iter().filter(|it| it.shares.as_ref().is_some_and(|it| it.0 == *group));
        members.all(|it| it.reset != Some(AutoOffsetReset::Earliest))
    }
}

#[cfg(test)]
mod tests {
    use trial_model::units::TopicPartition;

    use crate::testing::*;

    #[test]
    fn only_a_partition_that_is_younger_than_the_group_must_be_read_from_its_start() {
        for (is_added, excused) in [(true, vec!["added_partitions"]), (false, vec![])] {
            let mut bench = Bench::of("share_groups_keep_their_start");
            bench = if is_added { bench } else { bench.begun() };
            bench.wait(1).loads_share(1, TopicPartition::new(P.topic, 1), 0, true).wait(1);
            bench = if is_added { bench.begun() } else { bench };
            bench.replicated(0, 1, 7, &[2, 3]).hw(1, 1, 1, &[1, 2, 3]).loads_share(1, P, 1, true);
            assert_eq!((bench.fired(), bench.excuses()), (0, excused));
        }
    }
}
