//! Does `__share_group_state` stay bounded? (`SH-Pruned`)

use std::{collections::BTreeMap, time::Duration};

use trial_model::{
    event::{Event, EventKind},
    time::Instant,
    units::{GroupId, NodeId, Offset, TopicPartition},
};

use super::{Check, Cited, Finding, Found, Hears, Scene, Violation, declare, writes_complete::is_writable};

/// How often a coordinator prunes, and the offset and the time of its last snapshot of each group and partition.
type Snapshots = (Duration, BTreeMap<(GroupId, TopicPartition), (Offset, Instant)>);

declare! {
    liveness(share_state_is_pruned, "SH-Pruned");
    about "Once faults are over, a share coordinator deletes the records before its oldest snapshot within two of its intervals (KIP-932).";
    needs [ShareLocks];
    judged_by Check: ShareStateIsPruned::default();
    leads_to [];
    finds KeepsShareState "{node} does not prune {partition}" as KeptShareState;
}

#[derive(Default)]
struct ShareStateIsPruned {
    coordinators: BTreeMap<(TopicPartition, NodeId), Snapshots>,
}

impl Check for ShareStateIsPruned {
    fn hears(&self) -> Hears {
        Hears {
            after: &[EventKind::ShareCoordinatorLoaded, EventKind::ShareSnapshotKept],
            ..Hears::default()
        }
    }

    fn after(&mut self, scene: Scene<'_>, event: &Event, _: &mut Found) {
        match event {
            Event::ShareCoordinatorLoaded { partition, prunes_every, .. } => {
                self.coordinators.insert((*partition, scene.node), (*prunes_every, BTreeMap::new()));
            }
            Event::ShareSnapshotKept { group, partition, log, at, .. } => {
                let Some((_, snapshots)) = self.coordinators.get_mut(&(*log, scene.node)) else { return };
                match at {
                    Some(at) => snapshots.insert((group.clone(), *partition), (*at, scene.at)),
                    None => snapshots.remove(&(group.clone(), *partition)),
                };
            }
            _ => {}
        }
    }

    fn unsettled(&self, scene: Scene<'_>) -> Option<Violation> {
        self.coordinators.iter().find_map(|(&(log, node), (every, snapshots))| {
            let leads =
                |it: &&crate::state::Partition| it.truth.as_ref().is_some_and(|it| it.leader == Some(node));
            let known = scene.cluster.partition(log).filter(leads).filter(|it| is_writable(scene, it))?;
            let (oldest, since) =
                (snapshots.values().map(|it| it.0).min()?, snapshots.values().map(|it| it.1).max()?);
            let is_due = since + *every * 2 < scene.at;
            let start = known.replica(node).map(|it| it.start).filter(|start| is_due && *start < oldest)?;
            let (called, but) = (scene.cluster.called(log), format!("the log still begins at {start}"));
            let violation = Violation::new(
                Finding::KeepsShareState,
                format!("{node} needs {called} only from {oldest} on, but {but}"),
            );
            let last = Cited::last(&[EventKind::ShareSnapshotKept]).by(node);
            Some(
                violation
                    .by(node)
                    .in_partition(log)
                    .decided(last)
                    .told(format!("wrote a snapshot to {called}"), but),
            )
        })
    }
}
