//! A group coordinator initialises the state of a share group that is in use.

use super::{Excuse, OnKafka};
use crate::judge::{scene::Scene, state::shares::SharedLog};

pub(super) const EXCUSE: Excuse = Excuse {
    name: "repeated_initializations",
    is_bug: false,
    lasts: true,
    happens: "a group coordinator initialises a share partition again: it has lost its log, or `group.share.initialize.retry.interval.ms` is shorter than its attempts",
    then: "the share coordinator forgets what is done. The next leader may deliver those records again, or begin where `share.auto.offset.reset` says",
    ticket: "",
    on_kafka: OnKafka::Seen("excuses/share-group-is-initialised-again"),
};

impl Scene<'_> {
    /// Whether a state was replaced by an empty one, and no operator has asked for that.
    pub(super) fn is_initialized_again(&self, log: &SharedLog) -> bool {
        self.grants(&EXCUSE, log.is_initialized_again || log.replaced.is_some())
    }
}

#[cfg(test)]
mod tests {
    use trial_model::{event::Event, units::Offset};

    use crate::judge::testing::*;

    #[test]
    fn only_a_deleted_state_may_begin_anew_without_an_excuse() {
        for (at, excused) in [(Some(Offset(5)), vec!["repeated_initializations"]), (None, vec![])] {
            let mut bench = Bench::of("share_groups_keep_their_start").begun();
            bench
                .wait(1)
                .loads_share(1, P, 0, false)
                .replicated(0, 1, 7, &[2, 3])
                .hw(1, 1, 1, &[1, 2, 3])
                .wait(1);
            bench.say(
                b(1),
                Event::ShareSnapshotKept { group: GROUP.into(), partition: P, log: G, at, is_reset: true },
            );
            bench.wait(1).loads_share(2, P, 1, true);
            assert_eq!((bench.fired(), bench.excuses()), (0, excused));
        }
    }
}
