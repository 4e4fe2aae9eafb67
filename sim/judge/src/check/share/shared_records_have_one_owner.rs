//! Does one member at a time hold a record? (`SH-OneOwner`)

use trial_model::event::{Event, EventKind};

use super::{Check, Finding, Found, Hears, Name, Scene, Violation, declare};
use crate::state::shares::{Hold, offsets};

declare! {
    safety(shared_records_have_one_owner, "SH-OneOwner");
    about "A leader delivers no record that a member of the same share group holds. A new leader knows no locks (KIP-932).";
    needs [ShareLocks];
    judged_by Check: SharedRecordsHaveOneOwner;
    leads_to [deliveries_are_counted last_delivery_is_alone share_locks_end share_groups_finish];
    finds DeliversHeldRecord "{node} delivers a record of {partition} that a member of {group} holds" as DeliveredHeldRecords;
}

struct SharedRecordsHaveOneOwner;

impl Check for SharedRecordsHaveOneOwner {
    fn hears(&self) -> Hears {
        Hears { before: &[EventKind::ShareAcquired], ..Hears::default() }
    }

    fn before(&mut self, scene: Scene<'_>, event: &Event, found: &mut Found) {
        let Event::ShareAcquired { group, partition, records, client, .. } = event else { return };
        let Some(log) = scene.cluster.shares.log(group, *partition) else { return };
        let Some(leader) = log.leaders.get(&scene.node) else { return };
        let Some((offset, held)) = leader.open.range(offsets(records)).find(|(_, it)| it.hold == Hold::Held)
        else {
            return;
        };
        found.report(INFO.name, |n| {
            let what = format!("delivered {} @{offset} to {}", Name(n, *partition), Name(n, *client));
            let but = format!("{} holds it until {}s", Name(n, held.client), held.until);
            Violation::of(Finding::DeliversHeldRecord, n, scene.node, what, but)
                .in_partition(*partition)
                .of_group(group)
        });
    }
}
