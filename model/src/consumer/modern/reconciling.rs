//! How a member of a modern group takes over its assignment.
//!
//! Kafka's `AbstractMembershipManager.maybeReconcile`:
//! - Stop returning records of the partitions to revoke.
//! - With `enable.auto.commit`, commit their positions.
//! - Tell the application, and take over the new partitions.
//! - Confirm the assignment with the next heartbeat.
//!
//! If the client does not know a topic yet, its partitions follow once the metadata contains the topic.

use alloc::vec::Vec;

use super::{ModernState, Reconciliation};
use crate::{
    client::NamedPartition,
    consumer::{
        Consumer,
        group::{JoinPreparation, Membership},
    },
    event::CommitReason,
    flat::{FlatMap, FlatSet},
    machine::Effects,
    time::Now,
    units::TopicPartition,
};

impl Consumer {
    /// Takes the next step towards the assignment.
    pub(super) fn reconcile(&mut self, now: Now, effects: &mut Effects) {
        let Some(group) = &mut self.group else { return };
        let Membership::Modern(modern) = &mut group.membership else { return };
        if modern.state != ModernState::Reconciling {
            return;
        }
        if let Some(reconciliation) = &modern.reconciliation {
            if reconciliation.committed {
                self.take_over_assignment(now, effects);
            } else {
                // A failed commit is sent again, before more records are returned.
                self.send_commits(now, effects);
            }
            return;
        }
        let target: FlatSet<TopicPartition> = modern.target.clone();
        let owned = modern.owned.clone();
        let (told, heartbeat_in_flight) = (modern.told, group.heartbeat_in_flight);
        let mut owns = FlatMap::new();
        let mut unknown = false;
        for at in target {
            match self.name_of(at).or_else(|| owned.get(&at).cloned()) {
                Some(named) => {
                    owns.insert(at, named);
                }
                None => unknown = true,
            }
        }
        if unknown {
            self.view.want_update();
        }
        if told && owns.keys().eq(owned.keys()) {
            // Either everything is owned already, or the topics of the rest are still unknown.
            if !unknown && let Some(modern) = self.modern_mut() {
                modern.state = ModernState::Acknowledging;
            }
            return;
        }
        if told && heartbeat_in_flight && owns.keys().any(|at| !owned.contains_key(at)) {
            // Suppose the member learns the topic of partition 3 while a heartbeat is in flight. The
            // heartbeat does not list partition 3 as owned, so the coordinator may give the partition to
            // another member. The member therefore waits for the response. Kafka's member takes the partition
            // at once, and two members may own it for a while.
            return;
        }
        let gives_up: Vec<NamedPartition> =
            owned.iter().filter(|(at, _)| !owns.contains_key(at)).map(|(_, named)| named.clone()).collect();
        let commits = !gives_up.is_empty() && self.config.enable_auto_commit;
        if let Some(modern) = self.modern_mut() {
            modern.reconciliation = Some(Reconciliation { owns, committed: !commits });
        }
        for named in &gives_up {
            let at = self.index_of(named);
            self.partitions[at.0].pending = true;
            self.schedule(now.monotonic, at, effects);
        }
        if commits && self.commit(now, CommitReason::Revoked) {
            if let Some(group) = &mut self.group {
                group.preparation = JoinPreparation::Committing;
            }
            self.send_commits(now, effects);
        } else {
            self.revocation_commit_finished(now, effects);
        }
    }

    /// The commit before a revocation has succeeded or finally failed. The member continues at the
    /// application's next poll.
    pub(in crate::consumer) fn revocation_commit_finished(&mut self, now: Now, effects: &mut Effects) {
        let Some(group) = &mut self.group else { return };
        group.preparation = JoinPreparation::Needed;
        let polls = group.poll_loop.is_polling();
        let Some(reconciliation) = group.modern_mut().and_then(|modern| modern.reconciliation.as_mut())
        else {
            return;
        };
        reconciliation.committed = true;
        if polls {
            self.take_over_assignment(now, effects);
        }
    }

    /// Revokes and takes over partitions, now that the commit is done.
    fn take_over_assignment(&mut self, now: Now, effects: &mut Effects) {
        self.clear_pending();
        let Some(group) = &mut self.group else { return };
        let Membership::Modern(modern) = &mut group.membership else { return };
        let Some(reconciliation) = modern.reconciliation.take() else { return };
        let former = core::mem::replace(&mut modern.owned, reconciliation.owns);
        modern.told = true;
        modern.state = ModernState::Acknowledging;
        let kept: Vec<NamedPartition> =
            former.iter().filter(|(at, _)| modern.owned.contains_key(at)).map(|(_, it)| it.clone()).collect();
        let all: Vec<NamedPartition> = modern.owned.values().cloned().collect();
        group.owned_by = (group.member.clone(), group.generation);
        group.auto_commit_at = now.monotonic + self.config.auto_commit_interval_ms;
        if kept.len() < former.len() {
            self.set_owned(now, &kept, false, effects);
        }
        if kept.len() < all.len() || former.is_empty() {
            self.set_owned(now, &all, false, effects);
        }
    }

    /// Ends the pause of partitions that were about to be revoked.
    pub(super) fn clear_pending(&mut self) {
        for partition in &mut self.partitions {
            partition.pending = false;
        }
    }

    fn modern_mut(&mut self) -> Option<&mut super::ModernMembership> {
        self.group.as_mut()?.modern_mut()
    }

    /// The partition by its topic name. `None` if the topic is unknown.
    pub(crate) fn name_of(&self, at: TopicPartition) -> Option<NamedPartition> {
        let topic = self.view.by_id(at.topic)?;
        let view = self.view.view(topic);
        (view.id() == Some(at.topic))
            .then(|| NamedPartition { topic: view.name().clone(), partition: at.partition })
    }
}
