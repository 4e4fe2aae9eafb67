//! Does `share.auto.offset.reset` decide only once, when a share group first reads a topic? (`SH-NoSkip`)

use trial_model::{
    event::{Event, EventKind},
    units::Offset,
};

use super::{Check, Finding, Found, Hears, Name, Scene, Violation, declare};

declare! {
    safety(share_groups_keep_their_start, "SH-NoSkip");
    about "Once a share group reads a topic, share.auto.offset.reset passes over no more of its records: neither with a new leader, nor in a partition that is added (KIP-932).";
    needs [ShareLines];
    judged_by Check: ShareGroupsKeepTheirStart;
    leads_to [share_groups_skip_nothing share_groups_finish];
    finds ResetsShareGroup "{node} lets {group} begin behind records of {partition}" as SkippedSharedRecords;
}

struct ShareGroupsKeepTheirStart;

impl Check for ShareGroupsKeepTheirStart {
    fn hears(&self) -> Hears {
        Hears { before: &[EventKind::SharePartitionLoaded], ..Hears::default() }
    }

    fn before(&mut self, scene: Scene<'_>, event: &Event, found: &mut Found) {
        let Event::SharePartitionLoaded { group, partition, start, is_reset: true } = event else { return };
        let (shares, Some(known)) = (&scene.cluster.shares, scene.cluster.partition(*partition)) else {
            return;
        };
        let log =
            shares.log(group, *partition).filter(|it| !it.was_reset_since_use() || it.replaced.is_some());
        let due = match log {
            Some(log) => log.first_open(),
            None if shares.was_added(group, known) => 0,
            None => return,
        };
        let there =
            known.replica(scene.node).map_or(known.committed_log.start, |it| it.start.max(it.cleaned));
        let Some(skipped) = known.transactions.next_readable(there.max(Offset(due)), *start, true) else {
            return;
        };
        let excuse = scene.excuse(|scene| match log {
            Some(log) => {
                scene.has_unwritten_start(INFO.name, group, log)
                    || scene.has_lost_share_state(INFO.name, group, Some(log))
                    || scene.is_initialized_again(INFO.name, log)
                    || scene.is_initialized_late(INFO.name, group, log)
            }
            None => scene.is_added_partition(INFO.name, group),
        });
        found.report_unless(excuse, INFO.name, |n| {
            let what = format!("let {group} begin at {} @{start}", Name(n, *partition));
            let but = format!("the group has read the topic before, and has not finished @{skipped}");
            Violation::of(Finding::ResetsShareGroup, n, scene.node, what, but)
                .in_partition(*partition)
                .of_group(group)
        });
    }
}
