//! Does the lock of a record end? (`SH-LockEnds`)

use std::time::Duration;

use trial_model::event::EventKind;

use super::{Check, Cited, Finding, Scene, Violation, declare};
use crate::state::shares::Hold;

/// How late a timer may be on a broker that is slow, or whose clock drifts.
const LATE: Duration = Duration::from_secs(2);

declare! {
    liveness(share_locks_end, "SH-LockEnds");
    about "Once faults are over, no member of a share group holds a record for longer than its lock lasts (KIP-932).";
    needs [ShareLocks];
    judged_by Check: ShareLocksEnd;
    leads_to [share_groups_finish];
    finds KeepsEndedLock "{node} keeps a lock in {partition} after its end" as KeptEndedLock;
}

struct ShareLocksEnd;

impl Check for ShareLocksEnd {
    fn unsettled(&self, scene: Scene<'_>) -> Option<Violation> {
        let logs =
            scene.cluster.shares.groups().flat_map(|(group, logs)| logs.iter().map(move |it| (group, it)));
        logs.flat_map(|(group, (partition, log))| log.leaders.iter().map(move |it| (group, *partition, it)))
            .find_map(|(group, partition, (node, leader))| {
                scene.cluster.process(*node).filter(|it| it.is_running())?;
                // A leader forgets the locks of records that are deleted.
                let start = scene.cluster.partition(partition)?.replica(*node)?.start;
                let (offset, held) = leader
                    .open
                    .range(start.0..)
                    .find(|(_, it)| it.hold == Hold::Held && it.until + LATE < scene.at)?;
                let what =
                    format!("locked {} @{offset} until {}s", scene.cluster.called(partition), held.until);
                let violation = Violation::new(
                    Finding::KeepsEndedLock,
                    format!("{node} has {what}, and the lock has not ended"),
                );
                let last = Cited::last(&[EventKind::ShareAcquired]).by(*node).of(partition).until(held.until);
                Some(
                    violation
                        .by(*node)
                        .in_partition(partition)
                        .of_group(group)
                        .decided(last)
                        .told(what, "the lock has not ended"),
                )
            })
    }
}
