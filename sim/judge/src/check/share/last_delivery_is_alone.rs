//! Does a record that always fails take no others with it? (`SH-PoisonAlone`)

use trial_model::event::{Event, EventKind};

use super::{Check, Finding, Found, Hears, Name, Scene, Violation, declare};

declare! {
    safety(last_delivery_is_alone, "SH-PoisonAlone").without_log_lines();
    about "With a share.delivery.count.limit above 2, a record has its last delivery by itself. So a record that ends its application takes no others with it (KAFKA-17541).";
    judged_by Check: LastDeliveryIsAlone;
    leads_to [];
    finds RisksGoodRecords "{node} delivers several records of {partition} for the last time" as RiskedGoodRecords;
}

struct LastDeliveryIsAlone;

impl Check for LastDeliveryIsAlone {
    fn hears(&self) -> Hears {
        Hears { before: &[EventKind::ShareAcquired], ..Hears::default() }
    }

    fn before(&mut self, scene: Scene<'_>, event: &Event, found: &mut Found) {
        let Event::ShareAcquired { group, partition, records, client, limit, .. } = event else { return };
        if *limit > 2 && records.deliveries >= *limit && records.first < records.last {
            found.report(INFO.name, |n| {
                let what = format!(
                    "delivered {} {}..={} to {}",
                    Name(n, *partition),
                    records.first,
                    records.last,
                    Name(n, *client)
                );
                let but =
                    format!("this is delivery {limit} of {limit}: if one of them fails, all are archived");
                Violation::of(Finding::RisksGoodRecords, n, scene.node, what, but)
                    .in_partition(*partition)
                    .of_group(group)
            });
        }
    }
}
