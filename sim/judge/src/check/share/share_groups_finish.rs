//! Does a share group finish all its records? (`L-share`)

use std::collections::BTreeSet;

use trial_model::{
    event::EventKind,
    units::{GroupId, Offset},
};

use super::{
    Check, Cited, Finding, Found, Hears, Scene, Violation, declare, partitions_have_leaders::is_led,
    writes_complete::is_writable,
};
use crate::{lag::Lag, state::Partition};

declare! {
    liveness(share_groups_finish, "L-share").waiting_for_clients();
    about "Once faults are over, a share group with a running member acknowledges or archives every committed record of its topic, from its start on (KIP-932).";
    needs [ShareLines];
    judged_by Check: ShareGroupsFinish::default();
    leads_to [];
    finds LeavesSharedRecords "{group} does not finish the records of {partition}" as HeldRecordsBack;
}

#[derive(Default)]
struct ShareGroupsFinish {
    /// The high watermark of each partition as it was `patience.lag` ago.
    committed: Lag<Vec<Offset>>,
}

impl Check for ShareGroupsFinish {
    fn hears(&self) -> Hears {
        Hears { ticks: true, ..Hears::default() }
    }

    fn tick(&mut self, scene: Scene<'_>, _: &mut Found) {
        if scene.setup.clients.iter().any(|it| it.shares.is_some()) {
            let look = || scene.cluster.partitions.iter().map(|it| it.high_watermark).collect();
            self.committed.look(scene.at, scene.setup.patience.lag, look);
        }
    }

    fn unsettled(&self, scene: Scene<'_>) -> Option<Violation> {
        let (cluster, marks) = (scene.cluster, self.committed.then(scene.at, scene.setup.patience.lag)?);
        let mut internal =
            cluster.partitions.iter().filter(|it| cluster.is_internal(it.id.topic) && !it.deleted);
        if !internal.all(|it| is_led(scene, it) && is_writable(scene, it)) {
            return None;
        }
        // Each group is looked at once: `first_left` passes all its records.
        let mut seen = BTreeSet::new();
        for client in
            scene.setup.clients.iter().filter(|it| cluster.process(it.node).is_some_and(|it| it.is_running()))
        {
            let Some((group, topic)) = client.shares.as_ref().filter(|it| seen.insert(*it)) else { continue };
            let is_read = |it: &Partition| {
                !it.deleted && cluster.topic_name(it.id.topic) == Some(topic) && is_led(scene, it)
            };
            for (known, mark) in cluster.partitions.iter().zip(marks).filter(|(it, _)| is_read(it)) {
                let Some(left) = first_left(scene, group, known, known.high_watermark.min(*mark)) else {
                    continue;
                };
                let log = cluster.shares.log(group, known.id);
                let mut members = scene.setup.clients.iter().filter(|it| it.shares == client.shares);
                if members.any(|it| scene.excuses_waiting(INFO.name, it.node))
                    || scene.excuses_outcome_in(INFO.name, None, known.id)
                    || scene.is_refused_initialization(INFO.name, group)
                    // A leader that has read the state goes on, unless its writes are refused.
                    || log.is_none_or(|it| it.leaders.is_empty() || it.is_refused) && scene.has_lost_share_state(INFO.name, group, log)
                {
                    continue;
                }
                let (called, leader) =
                    (cluster.called(known.id), known.truth.as_ref().and_then(|it| it.leader));
                let violation = Violation::new(
                    Finding::LeavesSharedRecords,
                    format!("{group} has not finished {called} @{left}"),
                );
                let last =
                    Cited::last(&[EventKind::ShareAcquired, EventKind::SharePartitionLoaded]).of(known.id);
                let (what, but) =
                    (format!("last served {group} in {called}"), format!("@{left} is not done"));
                return Some(
                    violation.by(leader).in_partition(known.id).of_group(group).decided(last).told(what, but),
                );
            }
        }
        None
    }
}

/// The first record before `end` that a group has not finished.
fn first_left(scene: Scene<'_>, group: &GroupId, known: &Partition, end: Offset) -> Option<Offset> {
    let there = known.committed_log.start;
    let Some(log) = scene
        .cluster
        .shares
        .log(group, known.id)
        .filter(|it| !it.was_reset_since_use() || it.replaced.is_some())
    else {
        return known.transactions.next_readable(there, end, true);
    };
    let leader = known.truth.as_ref().and_then(|it| log.leaders.get(&it.leader?));
    let begins = there.0.max(log.began).max(leader.map_or(0, |it| it.start));
    let from = begins.max(known.committed_log.cleaned.0);
    let mut delivered = log.records.range(from.min(end.0)..end.0);
    let open = delivered.find(|(offset, it)| {
        (it.ended.is_none() || !it.is_settled && leader.is_some_and(|it| it.open.contains_key(offset)))
            && !scene.hides_abort_from(INFO.name, group, known.id, Offset(**offset))
    });
    let unread = |from: u64, end| known.transactions.next_readable(Offset(from.max(log.end)), end, true);
    // The cleaner may have removed all that is overdue. A group that goes on has then got later records.
    open.map(|(offset, _)| Offset(*offset))
        .or_else(|| unread(begins, end).and(unread(from, known.high_watermark)))
}
