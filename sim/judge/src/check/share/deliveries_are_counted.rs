//! Does the count of deliveries rise, and end at the limit? (`SH-Limit`)

use trial_model::event::{Event, EventKind};

use super::{Check, Finding, Found, Hears, Name, Scene, Violation, declare};
use crate::state::shares::offsets;

declare! {
    safety(deliveries_are_counted, "SH-Limit");
    about "Each delivery of a record by the same leader has the next count, and none has a count above share.delivery.count.limit (KIP-932).";
    needs [ShareLocks];
    judged_by Check: DeliveriesAreCounted;
    leads_to [share_groups_finish];
    finds MiscountsDeliveries "{node} miscounts the deliveries of a record of {partition}" as MiscountedDeliveries;
}

struct DeliveriesAreCounted;

impl Check for DeliveriesAreCounted {
    fn hears(&self) -> Hears {
        Hears { before: &[EventKind::ShareAcquired], ..Hears::default() }
    }

    fn before(&mut self, scene: Scene<'_>, event: &Event, found: &mut Found) {
        let Event::ShareAcquired { group, partition, records, limit, .. } = event else { return };
        let Some(log) = scene.cluster.shares.log(group, *partition) else { return };
        let Some(leader) = log.leaders.get(&scene.node) else { return };
        let count = records.deliveries;
        // An operator may lower the limit below the count of a record that is available.
        let before = leader
            .open
            .range(offsets(records))
            .find(|(_, it)| count != it.count + 1 || it.count >= *limit && it.count >= it.limit);
        let Some((offset, before)) = before else { return };
        found.report(INFO.name, |n| {
            let what = format!("counted delivery {count} of {} @{offset}", Name(n, *partition));
            let but = format!("the last one was number {}, and the limit is {limit}", before.count);
            Violation::of(Finding::MiscountsDeliveries, n, scene.node, what, but)
                .in_partition(*partition)
                .of_group(group)
        });
    }
}
