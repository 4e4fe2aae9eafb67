//! Does a record that a share group has finished stay away? (`SH-Final`)

use trial_model::event::{Event, EventKind};

use super::{Check, Finding, Found, Hears, Name, Scene, Violation, declare};
use crate::state::shares::{SharedRecord, offsets};

declare! {
    safety(shared_records_stay_done, "SH-Final");
    about "A record whose acknowledgement or archiving is written is never redelivered: not by its leader, and not by a leader that reads the state later (KIP-932).";
    needs [ShareLines];
    judged_by Check: SharedRecordsStayDone;
    leads_to [deliveries_are_counted];
    finds DeliversDoneRecord "{node} delivers a record of {partition} that {group} has finished" as DeliveredDoneRecords;
}

struct SharedRecordsStayDone;

impl Check for SharedRecordsStayDone {
    fn hears(&self) -> Hears {
        Hears { before: &[EventKind::ShareAcquired], ..Hears::default() }
    }

    fn before(&mut self, scene: Scene<'_>, event: &Event, found: &mut Found) {
        let Event::ShareAcquired { group, partition, records, client, .. } = event else { return };
        let Some(log) = scene.cluster.shares.log(group, *partition) else { return };
        let Some(leader) = log.leaders.get(&scene.node) else { return };
        // A former leader may not know yet what its successor has written.
        let is_done = |(offset, it): &(&u64, &SharedRecord)| {
            leader.done.contains(offset)
                || it.written_at.is_some_and(|at| log.reset_at < at && at < leader.loaded_at)
        };
        // A record that the coordinator has forgotten must not hide one that it knows.
        let done = log.records.range(offsets(records)).filter(is_done);
        let Some((offset, record)) = done.min_by_key(|(_, it)| (it.is_outranked(), it.forgotten_at)) else {
            return;
        };
        found.report_unless(
            scene.excuse(|scene| {
                scene.has_lost_share_state(INFO.name, group, Some(log))
                    || scene.is_initialized_again(INFO.name, log)
                    || scene.is_initialized_late(INFO.name, group, log)
                    || scene.is_behind_late_write(INFO.name, record, leader)
            }),
            INFO.name,
            |n| {
                let what = format!("delivered {} @{offset} to {}", Name(n, *partition), Name(n, *client));
                let (state, at) =
                    (record.ended.map_or("done", |it| it.name()), record.written_at.unwrap_or_default());
                let but = format!("it is {state} in {group} since {at}s");
                Violation::of(Finding::DeliversDoneRecord, n, scene.node, what, but)
                    .in_partition(*partition)
                    .of_group(group)
            },
        );
    }
}
