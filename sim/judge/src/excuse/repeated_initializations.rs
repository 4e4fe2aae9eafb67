//! A group coordinator initialises the state of a share group that is in use.

use trial_model::{
    event::{Event, EventKind},
    group::OFFSETS_TOPIC,
    units::{GroupId, TopicPartition},
};

use super::{Excuse, ExcuseState, Hooks, OnKafka, lost_share_state::ShareStateLogs};
use crate::{
    scene::Scene,
    setup::JudgeSetup,
    state::{Lookup, shares::SharedLog},
};

pub(super) const EXCUSE: Excuse = Excuse {
    name: "repeated_initializations",
    is_bug: false,
    lasts: true,
    happens: "the log of a group coordinator loses committed records, and the coordinator initialises a share partition again",
    then: "the share coordinator forgets what is done. The next leader may deliver those records again, or begin where `share.auto.offset.reset` says. With a higher state epoch it refuses, and the group gets no records",
    ticket: "",
    on_kafka: OnKafka::Seen("excuses/share-group-is-initialised-again"),
};

/// For each group and partition, how many calls to initialise its state have begun since the last one that took effect.
#[derive(Default)]
pub(super) struct FruitlessCalls(Lookup<(GroupId, TopicPartition), u32>);

impl ExcuseState for FruitlessCalls {
    fn hears(_: &JudgeSetup) -> Hooks {
        Hooks { after: &[EventKind::ShareInitializing, EventKind::ShareSnapshotKept], ..Hooks::default() }
    }

    fn after(&mut self, _: Scene<'_>, event: &Event) {
        let Some(key) = event.group().cloned().zip(event.partition()) else { return };
        match event {
            Event::ShareInitializing { attempt: Some(1), .. } => *self.0.entry(key).or_default() += 1,
            Event::ShareSnapshotKept { is_reset: true, .. } => _ = self.0.remove(&key),
            _ => {}
        }
    }
}

impl Scene<'_> {
    /// Whether a state was replaced by an empty one, while a log of `__consumer_offsets` may lack records.
    pub(crate) fn is_initialized_again(&self, check: &str, log: &SharedLog) -> bool {
        self.grants(&EXCUSE, !self.setup.demands(check) && log.was_replaced() && self.may_lack_groups())
    }

    /// Whether the coordinator keeps trying to initialise a state that exists. One rejected partition fails the whole call.
    pub(crate) fn is_refused_initialization(&self, check: &str, group: &GroupId) -> bool {
        let (calls, kept) = (self.state::<FruitlessCalls>(), self.state::<ShareStateLogs>());
        let is_refused =
            calls.0.iter().any(|(key, calls)| key.0 == *group && *calls > 2 && kept.0.contains_key(key));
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

    use crate::testing::*;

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
