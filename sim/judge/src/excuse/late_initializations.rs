//! A share coordinator takes each initialisation, also one that a later call has passed.

use trial_model::{
    event::{Event, EventKind},
    units::{GroupId, TopicPartition},
};

use super::{Excuse, ExcuseState, Hooks, OnKafka};
use crate::{
    scene::Scene,
    setup::JudgeSetup,
    state::{Lookup, shares::SharedLog},
};

pub(super) const EXCUSE: Excuse = Excuse {
    name: "late_initializations",
    is_bug: true,
    lasts: true,
    happens: "a group coordinator asks twice for the first state of a share partition, and one call arrives when the state is in use",
    then: "the share coordinator forgets what is done. The next leader may deliver those records again, or begin where `share.auto.offset.reset` says",
    ticket: "",
    on_kafka: OnKafka::Seen("excuses/late-initialisation-wipes-the-state"),
};

/// The attempts to initialise the state of each group and partition.
#[derive(Default)]
pub(super) struct Initializations(Lookup<(GroupId, TopicPartition), Attempts>);

#[derive(Default)]
struct Attempts {
    /// How often a broker has tried it.
    numbered: u32,
    /// The same for Kafka's requests. They do not show to which call they belong.
    unnumbered: u32,
    /// Whether a group coordinator has begun an initialisation after a leader had loaded the state.
    is_asked_in_use: bool,
}

impl ExcuseState for Initializations {
    fn hears(_: &JudgeSetup) -> Hooks {
        Hooks { after: &[EventKind::ShareInitializing], ..Hooks::default() }
    }

    fn after(&mut self, scene: Scene<'_>, event: &Event) {
        let Event::ShareInitializing { attempt, .. } = *event else { return };
        let Some(key) = event.group().cloned().zip(event.partition()) else { return };
        let is_in_use = scene.cluster.shares.log(&key.0, key.1).is_some_and(SharedLog::was_used);
        let attempts = self.0.entry(key).or_default();
        attempts.numbered += u32::from(attempt.is_some());
        attempts.unnumbered += u32::from(attempt.is_none());
        attempts.is_asked_in_use |= attempt == Some(1) && is_in_use;
    }
}

impl Scene<'_> {
    /// Whether a state was replaced by a call that was begun before its first use.
    pub(crate) fn is_initialized_late(&self, check: &str, group: &GroupId, log: &SharedLog) -> bool {
        let state = self.state::<Initializations>();
        let attempts = state.0.get(&(group.clone(), log.partition));
        let is_late = log.was_replaced()
            && attempts.is_some_and(|it| it.numbered.max(it.unnumbered) > 1 && !it.is_asked_in_use);
        self.grants(&EXCUSE, is_late && !self.setup.demands(check))
    }
}

#[cfg(test)]
mod tests {
    use trial_model::{event::Event, units::Offset};

    use crate::testing::*;

    #[test]
    fn only_a_call_that_was_begun_before_the_first_use_may_replace_a_state() {
        let asks = |attempt| Event::ShareInitializing { group: GROUP.into(), partition: P, attempt };
        // On Kafka, a call shows as a first attempt, and each of its requests as one without a number.
        let cases: [(&[_], &[_], _); 6] = [
            (&[Some(1)], &[Some(2)], true),
            (&[Some(1)], &[Some(1)], false),
            (&[Some(1)], &[], false),
            (&[Some(1), None], &[None], true),
            (&[Some(1), None], &[Some(1), None], false),
            (&[Some(1), None], &[], false),
        ];
        for (before, in_use, is_excused) in cases {
            let mut bench = Bench::of("share_groups_keep_their_start").begun();
            for attempt in before {
                bench.say(b(1), asks(*attempt));
            }
            bench.wait(1).loads_share(1, P, 0, false);
            bench.replicated(0, 1, 7, &[2, 3]).hw(1, 1, 1, &[1, 2, 3]).wait(1);
            for attempt in in_use {
                bench.say(b(1), asks(*attempt));
            }
            let at = Some(Offset(5));
            bench.say(
                b(1),
                Event::ShareSnapshotKept { group: GROUP.into(), partition: P, log: T, at, is_reset: true },
            );
            bench.wait(1).loads_share(2, P, 1, true);
            let result = if is_excused { (0, vec!["late_initializations"]) } else { (1, vec![]) };
            assert_eq!((bench.fired(), bench.excuses()), result, "{before:?}, then {in_use:?}");
        }
    }
}
