//! The start of a share group is written only with its first acknowledgement.

use std::collections::BTreeSet;

use trial_model::{
    event::{Event, EventKind},
    units::{GroupId, TopicPartition},
};

use super::{Excuse, ExcuseState, Hooks, OnKafka};
use crate::{scene::Scene, setup::JudgeSetup, state::shares::SharedLog};

pub(super) const EXCUSE: Excuse = Excuse {
    name: "unwritten_starts",
    is_bug: true,
    lasts: false,
    happens: "a leader forgets a share partition before its first acknowledgement is written, and `share.auto.offset.reset` is not `earliest`",
    then: "the start is chosen again. The group never gets the records between the two starts, also those that a member held",
    ticket: "",
    on_kafka: OnKafka::Seen("excuses/share-group-begins-twice"),
};

/// The groups and partitions of which the share coordinator knows a start.
#[derive(Default)]
pub(super) struct WrittenStarts(BTreeSet<(GroupId, TopicPartition)>);

impl ExcuseState for WrittenStarts {
    fn hears(_: &JudgeSetup) -> Hooks {
        Hooks {
            after: &[EventKind::ShareSnapshotKept, EventKind::SharePartitionLoaded, EventKind::ShareWritten],
            ..Hooks::default()
        }
    }

    fn after(&mut self, _: Scene<'_>, event: &Event) {
        let Some(key) = event.group().cloned().zip(event.partition()) else { return };
        match event {
            Event::ShareSnapshotKept { is_reset: true, at: None, .. }
            | Event::SharePartitionLoaded { is_reset: true, .. } => _ = self.0.remove(&key),
            Event::SharePartitionLoaded { .. } | Event::ShareWritten { error: None, .. } => {
                _ = self.0.insert(key)
            }
            _ => {}
        }
    }
}

impl Scene<'_> {
    /// Whether the share coordinator knows no start of a partition that a group has begun to read.
    pub(crate) fn has_unwritten_start(&self, check: &str, group: &GroupId, log: &SharedLog) -> bool {
        let has_start = self.state::<WrittenStarts>().0.contains(&(group.clone(), log.partition));
        self.grants(&EXCUSE, !has_start && !self.setup.demands(check) && self.may_begin_late(group))
    }
}

#[cfg(test)]
mod tests {
    use trial_model::config::AutoOffsetReset::{Earliest, Latest};

    use crate::testing::*;

    #[test]
    fn only_an_unwritten_start_at_the_end_is_chosen_again() {
        for (is_reset, reset, fired) in [(true, Latest, 0), (false, Latest, 1), (true, Earliest, 1)] {
            let mut bench = Bench::with("share_groups_keep_their_start", |it| {
                (it.clients[1].shares, it.clients[1].reset) =
                    (Some((GROUP.into(), "orders".into())), Some(reset));
            })
            .begun();
            bench.wait(1).loads_share(1, P, 0, is_reset).replicated(0, 1, 7, &[2, 3]).hw(1, 1, 1, &[1, 2, 3]);
            assert_eq!(bench.loads_share(2, P, 1, true).fired(), fired);
        }
    }
}
