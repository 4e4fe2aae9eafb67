//! The start of a share group is written only with its first acknowledgement.

use super::{Excuse, OnKafka};
use crate::judge::{scene::Scene, state::shares::SharedLog};

pub(super) const EXCUSE: Excuse = Excuse {
    name: "unwritten_starts",
    is_bug: true,
    lasts: false,
    happens: "a leader forgets a share partition before its first acknowledgement is written, and `share.auto.offset.reset` is not `earliest`",
    then: "the start is chosen again. The group never gets the records between the two starts, also those that a member held",
    ticket: "",
    on_kafka: OnKafka::Seen("excuses/share-group-begins-twice"),
};

impl Scene<'_> {
    /// Whether the share coordinator knows no start of a partition that a group has begun to read.
    pub(crate) fn has_unwritten_start(&self, check: &str, log: &SharedLog) -> bool {
        self.grants(&EXCUSE, !log.has_start && !self.setup.demands(check))
    }
}

#[cfg(test)]
mod tests {
    use crate::judge::testing::*;

    #[test]
    fn a_start_that_the_coordinator_has_told_is_never_chosen_again() {
        for (is_reset, fired) in [(true, 0), (false, 1)] {
            let mut bench = Bench::of("share_groups_keep_their_start").begun();
            bench.wait(1).loads_share(1, P, 0, is_reset).replicated(0, 1, 7, &[2, 3]).hw(1, 1, 1, &[1, 2, 3]);
            assert_eq!(bench.loads_share(2, P, 1, true).fired(), fired);
        }
    }
}
