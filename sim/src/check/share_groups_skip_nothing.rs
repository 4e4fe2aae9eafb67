//! Does a share group get every record from its start on? (`SH-NoSkip`)

use trial_model::{
    event::{Event, EventKind},
    units::Offset,
};

use super::{Check, Finding, Found, Hears, Name, Scene, Violation, declare};

declare! {
    safety(share_groups_skip_nothing, "SH-NoSkip");
    about "A leader neither loads nor delivers behind a record that its share group has not finished, unless that record is deleted, compacted away or aborted (KIP-932).";
    judged_by Check: ShareGroupsSkipNothing;
    leads_to [share_groups_finish];
    finds SkipsSharedRecord "{node} passes over a record of {partition} in {group}" as SkippedSharedRecords;
}

struct ShareGroupsSkipNothing;

impl Check for ShareGroupsSkipNothing {
    fn hears(&self) -> Hears {
        Hears { before: &[EventKind::ShareAcquired, EventKind::SharePartitionLoaded], ..Hears::default() }
    }

    fn before(&mut self, scene: Scene<'_>, event: &Event, found: &mut Found) {
        let Some((group, partition)) = event.group().zip(event.partition()) else { return };
        let Some((log, known)) =
            scene.cluster.shares.log(group, partition).zip(scene.cluster.partition(partition))
        else {
            return;
        };
        let Some(replica) = known.replica(scene.node).filter(|_| !log.was_reset_since_use()) else { return };
        // A former leader may have deleted records that this one still has, and has then written a start behind them.
        let gone = known.committed_log.start.max(known.committed_log.cleaned);
        let there = log.began.max(replica.start.max(replica.cleaned).max(gone).0);
        let (goes_on, unfinished) = match *event {
            Event::SharePartitionLoaded { start, is_reset: false, .. } => {
                let mut before = log.records.range(there.min(start.0)..start.0);
                (start, before.find(|(_, it)| it.ended.is_none()).map(|(offset, _)| Offset(*offset)))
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
