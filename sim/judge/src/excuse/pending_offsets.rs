//! The log of a group coordinator loses the marker of a transaction.

use super::{Excuse, OnKafka};
use crate::{MemberInfo, scene::Scene};

pub(super) const EXCUSE: Excuse = Excuse {
    name: "pending_offsets",
    is_bug: true,
    lasts: true,
    happens: "the log of a group coordinator loses the marker of a transaction",
    then: "the offsets of the transaction stay pending, and members wait for them forever, until an operator ends it with `kafka-transactions`",
    ticket: "",
    on_kafka: OnKafka::NotConfirmed("its scenario was not played there"),
};

impl Scene<'_> {
    /// Whether committed offsets of a member's group may stay pending.
    pub(super) fn may_have_pending_offsets(&self, check: &str, member: &MemberInfo) -> bool {
        self.grants(
            &EXCUSE,
            self.cluster.groups.group(&member.group).is_some_and(|group| {
                let at = group.coordinator.0;
                let log = self.cluster.partition(at);
                log.is_some_and(|log| log.transactions.first_open().is_some())
                    && self.excuses_outcome_in(check, None, at)
            }),
        )
    }
}

#[cfg(test)]
mod tests {
    use trial_model::{
        event::{Event, GroupState},
        protocol::transactions::TransactionState::Ongoing,
        units::LeaderEpoch,
    };
    use trial_trace::world_event::Phase;

    use crate::testing::*;

    /// The log of the group has an open transaction @0. An unclean election may lose what follows.
    #[test]
    fn a_member_waits_for_offsets_whose_marker_is_lost() {
        let (reads, joins) = ("consumers_reach_the_end", "groups_become_stable");
        for (check, is_log, loses, unsettled) in
            [(reads, true, true, 0), (reads, true, false, 1), (reads, false, true, 1), (joins, true, true, 1)]
        {
            let mut bench = Bench::with(check, |setup| setup.topic_defaults.unclean = true).begun();
            bench.say(C1, Event::Assigned { partitions: vec![P] }).txn_state(1, 1, Ongoing, 7, 3);
            let (group, coordinator, members) = (GROUP.into(), LeaderEpoch(4), vec![member(C1)]);
            let (partition, state, generation) = (if is_log { P } else { G }, GroupState::Stable, 5);
            bench.say(
                b(1),
                Event::GroupStateChanged { group, partition, coordinator, state, generation, members },
            );
            for nth in 1..=2 {
                let role = if nth == 1 { Leader } else { Follower };
                bench.append_as(b(nth), role, P, 0, 1, 5, stamp(7, 3, 0));
            }
            bench.replicated(1, 1, 8, &[]).hw(1, 1, 2, &[1]);
            if loses {
                bench.elected(2, 2, &[2], true).leads(2, 2);
            }
            bench.phase(Phase::Settle).wait(5);
            let why = format!("{check}: it is the log of the group: {is_log}, it has lost records: {loses}");
            assert_eq!(bench.unsettled().len(), unsettled, "{why}");
        }
    }
}
