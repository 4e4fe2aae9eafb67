//! A group coordinator initialises the state of a share group that is in use.

use trial_model::{group::OFFSETS_TOPIC, units::GroupId};

use super::{Excuse, OnKafka};
use crate::judge::{scene::Scene, state::shares::SharedLog};

pub(super) const EXCUSE: Excuse = Excuse {
    name: "repeated_initializations",
    is_bug: false,
    lasts: true,
    happens: "the log of a group coordinator loses committed records, and the coordinator initialises a share partition again",
    then: "the share coordinator forgets what is done. The next leader may deliver those records again, or begin where `share.auto.offset.reset` says. With a higher state epoch it refuses, and the group gets no records",
    ticket: "",
    on_kafka: OnKafka::Seen("excuses/share-group-is-initialised-again"),
};

impl Scene<'_> {
    /// Whether a state was replaced by an empty one, while a log of `__consumer_offsets` may lack records.
    pub(crate) fn is_initialized_again(&self, check: &str, log: &SharedLog) -> bool {
        self.grants(&EXCUSE, !self.setup.demands(check) && log.was_replaced() && self.may_lack_groups())
    }

    /// Whether the coordinator keeps trying to initialise a state that exists. One rejected partition fails the whole call.
    pub(crate) fn is_refused_initialization(&self, check: &str, group: &GroupId) -> bool {
        let mut logs = self.cluster.shares.groups().filter(|it| it.0 == group).flat_map(|it| it.1.values());
        let is_refused = logs.any(|it| it.kept_in.is_some() && it.fruitless_calls > 2);
        self.grants(&EXCUSE, !self.setup.demands(check) && is_refused && self.may_lack_groups())
    }

    fn may_lack_groups(&self) -> bool {
        let is_of_groups = |topic| self.cluster.topic_name(topic) == Some(OFFSETS_TOPIC);
        self.cluster.partitions.iter().any(|it| is_of_groups(it.id.topic) && self.may_lack_records(it))
    }
}

#[cfg(test)]
mod tests {
    use trial_model::{event::Event, units::Offset};

    use crate::judge::testing::*;

    #[test]
    fn a_state_begins_anew_only_after_a_deletion_or_a_lost_log() {
        let (initialized, excused) = (Some(Offset(5)), vec!["repeated_initializations"]);
        for (at, lost, result) in
            [(initialized, true, (0, excused)), (initialized, false, (1, vec![])), (None, false, (0, vec![]))]
        {
            let mut bench = Bench::of("share_groups_keep_their_start").begun();
            bench.internal(G, "__consumer_offsets", lost).wait(1).loads_share(1, P, 0, false);
            bench.replicated(0, 1, 7, &[2, 3]).hw(1, 1, 1, &[1, 2, 3]).wait(1);
            bench.say(
                b(1),
                Event::ShareSnapshotKept { group: GROUP.into(), partition: P, log: T, at, is_reset: true },
            );
            bench.wait(1).loads_share(2, P, 1, true);
            assert_eq!((bench.fired(), bench.excuses()), result);
        }
    }
}
