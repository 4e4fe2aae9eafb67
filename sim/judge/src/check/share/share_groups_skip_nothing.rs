//! Does a share group get every record from its start on? (`SH-NoSkip`)

use std::collections::BTreeMap;

use trial_model::{
    event::{Event, EventKind},
    units::{GroupId, Offset, TopicPartition},
};

use super::{Check, Finding, Found, Hears, Name, Scene, Violation, declare};

declare! {
    safety(share_groups_skip_nothing, "SH-NoSkip");
    about "A leader neither loads nor delivers behind a record that its share group has not finished, unless that record is deleted, compacted away or aborted (KIP-932).";
    needs [ShareLocks];
    judged_by Check: ShareGroupsSkipNothing::default();
    leads_to [share_groups_finish];
    finds SkipsSharedRecord "{node} passes over a record of {partition} in {group}" as SkippedSharedRecords;
}

#[derive(Default)]
struct ShareGroupsSkipNothing {
    /// The greatest log start of a broker while it had the share partition. It may have written a start behind records that
    /// its successor still has.
    deleted: BTreeMap<(GroupId, TopicPartition), Offset>,
}

impl Check for ShareGroupsSkipNothing {
    fn hears(&self) -> Hears {
        use EventKind::{LogStartMoved, ShareAcquired, SharePartitionLoaded};
        let after = &[LogStartMoved, SharePartitionLoaded];
        Hears { before: &[ShareAcquired, SharePartitionLoaded], after, ..Hears::default() }
    }

    fn after(&mut self, scene: Scene<'_>, event: &Event, _: &mut Found) {
        let Some(id) = event.partition() else { return };
        for (group, logs) in scene.cluster.shares.groups() {
            let has_it = logs.get(&id).is_some_and(|it| it.leaders.contains_key(&scene.node));
            let replica = scene.cluster.partition(id).and_then(|it| it.replica(scene.node));
            if let Some(replica) = replica.filter(|_| has_it) {
                let deleted = self.deleted.entry((group.clone(), id)).or_default();
                *deleted = replica.start.max(*deleted);
            }
        }
    }

    fn before(&mut self, scene: Scene<'_>, event: &Event, found: &mut Found) {
        let Some((group, partition)) = event.group().zip(event.partition()) else { return };
        let Some((log, known)) =
            scene.cluster.shares.log(group, partition).zip(scene.cluster.partition(partition))
        else {
            return;
        };
        let Some(replica) = known.replica(scene.node).filter(|_| !log.was_reset_since_use()) else { return };
        let deleted = self.deleted.get(&(group.clone(), partition)).copied().unwrap_or_default();
        let gone = deleted.max(known.committed_log.cleaned);
        let there = log.began.max(replica.start.max(replica.cleaned).max(gone).0);
        let (goes_on, unfinished) = match *event {
            Event::SharePartitionLoaded { start, is_reset: false, .. } => {
                let before = log.records.range(there.min(start.0)..start.0);
                let mut unfinished =
                    before.filter(|(_, it)| it.ended.is_none()).map(|(offset, _)| Offset(*offset));
                (start, unfinished.find(|it| !scene.hides_abort_from(INFO.name, group, partition, *it)))
            }
            Event::ShareAcquired { records, .. } => (records.first, None),
            _ => return,
        };
        let unread = || known.transactions.next_readable(Offset(there.max(log.end)), goes_on, true);
        let Some(skipped) = unfinished.or_else(unread) else { return };
        let excuse = scene.excuse(|scene| {
            scene.excuses_losses_in(known) || scene.excuses_outcome_in(INFO.name, None, partition)
        });
        found.report_unless(excuse, INFO.name, |n| {
            let what = format!("went on at {} @{goes_on}", Name(n, partition));
            let but = format!("{group} has not finished @{skipped}");
            Violation::of(Finding::SkipsSharedRecord, n, scene.node, what, but)
                .in_partition(partition)
                .of_group(group)
        });
    }
}

#[cfg(test)]
mod tests {
    use trial_model::event::LogStartReason;

    use super::*;
    use crate::testing::*;

    #[test]
    fn a_record_is_gone_if_a_leader_of_the_group_has_deleted_it_but_not_if_a_follower_has() {
        for (deleted_by, fired) in [(1, 0), (3, 1)] {
            let mut bench = Bench::of(INFO.name).begun();
            bench.wait(1).loads_share(1, P, 0, false);
            bench.replicated(0, 1, 7, &[2, 3]).hw(1, 1, 1, &[1, 2, 3]).wait(1);
            let (from, to, why) = (Offset(0), Offset(1), LogStartReason::Retention);
            bench.say(b(deleted_by), Event::LogStartMoved { partition: P, from, to, why });
            assert_eq!(bench.loads_share(2, P, 1, false).fired(), fired, "{deleted_by}");
        }
    }
}
