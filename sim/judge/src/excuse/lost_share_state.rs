//! The log of a share coordinator loses committed records.

use trial_model::{
    event::{Event, EventKind},
    protocol::share::SHARE_STATE_TOPIC,
    units::{GroupId, TopicPartition},
};

use super::{Excuse, ExcuseState, Hooks, OnKafka};
use crate::{
    scene::Scene,
    setup::JudgeSetup,
    state::{Lookup, shares::SharedLog},
};

pub(super) const EXCUSE: Excuse = Excuse {
    name: "lost_share_state",
    is_bug: false,
    lasts: true,
    happens: "a partition of `__share_group_state` loses committed records",
    then: "its share groups get records again that they have acknowledged. If the whole state of a group is lost, each acknowledgement fails with UNKNOWN_SERVER_ERROR, and the next leader delivers no records",
    ticket: "",
    on_kafka: OnKafka::Seen("excuses/power-loss-takes-acknowledgements"),
};

/// The partition of `__share_group_state` that has the state of each group and partition.
#[derive(Default)]
pub(super) struct ShareStateLogs(pub(super) Lookup<(GroupId, TopicPartition), TopicPartition>);

impl ExcuseState for ShareStateLogs {
    fn hears(_: &JudgeSetup) -> Hooks {
        Hooks { after: &[EventKind::ShareSnapshotKept], ..Hooks::default() }
    }

    fn after(&mut self, _: Scene<'_>, event: &Event) {
        let Some(key) = event.group().cloned().zip(event.partition()) else { return };
        if let Event::ShareSnapshotKept { log, .. } = *event {
            self.0.insert(key, log);
        }
    }
}

impl Scene<'_> {
    /// Whether the state of a share group in a partition may be gone. If no event has told which partition of
    /// `__share_group_state` has it, any of them counts.
    pub(crate) fn has_lost_share_state(&self, check: &str, group: &GroupId, log: Option<&SharedLog>) -> bool {
        let kept_in =
            log.and_then(|it| self.state::<ShareStateLogs>().0.get(&(group.clone(), it.partition)).copied());
        let mut logs = self.cluster.partitions.iter().filter(|it| {
            self.cluster.topic_name(it.id.topic) == Some(SHARE_STATE_TOPIC)
                && kept_in.is_none_or(|own| own == it.id)
        });
        self.grants(&EXCUSE, !self.setup.demands(check) && logs.any(|it| self.may_lack_records(it)))
    }
}

#[cfg(test)]
mod tests {
    use super::SHARE_STATE_TOPIC;
    use crate::testing::*;

    #[test]
    fn a_group_whose_state_is_gone_may_begin_again() {
        for (lost, fired) in [(true, 0), (false, 1)] {
            let mut bench = Bench::of("share_groups_keep_their_start").begun();
            bench.internal(G, SHARE_STATE_TOPIC, lost).wait(1).loads_share(1, P, 0, false);
            bench.replicated(0, 1, 7, &[2, 3]).hw(1, 1, 1, &[1, 2, 3]);
            assert_eq!(bench.loads_share(2, P, 1, true).fired(), fired, "the log is gone: {lost}");
        }
    }
}
