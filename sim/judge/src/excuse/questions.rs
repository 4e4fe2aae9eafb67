//! What the checks ask. Several excuses answer each question.

use std::collections::BTreeSet;

use trial_model::{
    time::Instant,
    units::{GroupId, NodeId, Offset, TopicPartition, TransactionalId},
};

use super::{
    damaged_files, deleted_topics, forgotten_deletions,
    late_ends::{self, LateEnds},
    lost_markers, lost_places,
    shared_epochs::{self, SharedEpochs},
    skipped_markers::SkippedMarkers,
    trusted_restarts,
};
use crate::{
    history::SentRecord,
    scene::Scene,
    state::{CommittedLoss, CoordinatedTransaction, Partition},
};

/// Records that may be lost.
impl Scene<'_> {
    /// Whether replicas of a partition may lack committed records.
    pub(crate) fn excuses_losses_in(&self, partition: &Partition) -> bool {
        self.has_old_minimum(partition)
            || self.has_old_positions(partition)
            || self.has_lost_too_many_replicas(partition)
            || self.grants(&trusted_restarts::EXCUSE, self.trusts_lossy_leader(partition))
    }

    /// The same for one replica, which may also have diverged, or be shorter because a file of its log was damaged.
    pub(crate) fn excuses_replica(&self, partition: &Partition, node: NodeId) -> bool {
        self.has_diverged(partition, node)
            || self.has_passed_forgotten(partition, node)
            || self.excuses_losses_in(partition)
            || self.grants(&trusted_restarts::EXCUSE, self.trusts_lossy(partition, node))
            || self.grants(&damaged_files::EXCUSE, partition.may_be_cut_on(node))
    }

    /// Whether the committed record at `offset` may be gone: it was lost at `since` or later, by more failures than the
    /// configuration protects from, by an unclean election that the topic allows, or by a damaged file of a leader.
    pub(crate) fn excuses_loss_at(&self, partition: &Partition, offset: Offset, since: Instant) -> bool {
        self.may_differ_at(partition, offset)
            || self.grants(&damaged_files::EXCUSE, partition.is_damaged_at(offset, since))
            || partition.losses.iter().any(|loss| loss.covers(offset, since) && self.excuses(partition, loss))
    }

    /// Whether an acknowledged record may be gone, or was never written. Never if the scenario expects `check` to fail.
    pub(crate) fn excuses_loss_of(&self, check: &str, sent: &SentRecord) -> bool {
        let (Some(place), Some(offset)) = (self.history.partitions.get(sent.place as usize), sent.acked_at)
        else {
            return false;
        };
        let known = self.cluster.partition(place.id).filter(|_| !self.setup.demands(check));
        known.is_some_and(|known| {
            self.excuses_loss_at(known, offset, sent.at) || self.went_to_former_topic(known, sent)
        }) || self.is_mixed_up(check, sent)
    }

    /// Whether a record of an idempotent producer may be in a partition twice.
    pub(crate) fn excuses_repeat_of(&self, partition: &Partition, sent: &SentRecord) -> bool {
        self.was_renumbered(partition.id.topic, sent)
            || self.may_forget_producer_of(partition, sent)
            || self.may_have_expired_before(partition, sent)
    }

    /// Whether a client may be told the end `offset` of a partition although it knew `before`. `isolated` clients read
    /// only committed records.
    pub(crate) fn excuses_lower_end(
        &self,
        partition: &Partition,
        before: Offset,
        offset: Offset,
        isolated: bool,
    ) -> bool {
        // A transaction whose marker was lost is open again. With `isolation.level=read_committed` the partition then
        // ends before that transaction, and not only before the lost records. The marker may have been anywhere behind it,
        // and a replica that has compacted the transaction away does not wait for it.
        let may_be_marker = |loss: &CommittedLoss| loss.to > offset && self.excuses(partition, loss);
        let last = Offset(before.0.saturating_sub(1));
        self.excuses_losses_in(partition)
            || self.excuses_loss_at(partition, offset, Instant::ZERO)
            || (isolated && self.excuses_loss_at(partition, last, Instant::ZERO))
            || (isolated && (self.grants(&lost_markers::EXCUSE, self.lacks_marker(partition)) || partition.losses.iter().any(may_be_marker)))
            || self.grants(&damaged_files::EXCUSE, isolated && partition.is_damaged_between(offset, before, Instant::ZERO))
            || self.grants(&forgotten_deletions::EXCUSE, isolated && partition.may_wait_for_deleted(offset))
            // The chosen leader has not begun yet, but may still lead by an earlier election.
            || self.gives_up_records(partition)
    }

    /// Whether a log may lack committed records. A coordinator then lacks what they said.
    pub(super) fn may_lack_records(&self, log: &Partition) -> bool {
        self.may_lack_records_since(log, Instant::ZERO)
    }

    /// The same for the records that were written at `since` or later.
    pub(super) fn may_lack_records_since(&self, log: &Partition, since: Instant) -> bool {
        let is_later = |loss: &CommittedLoss| {
            loss.by.at >= since || loss.strayed.is_some_and(|(_, until)| until >= since)
        };
        Scene { hearing: None, ..*self }.excuses_losses_in(log)
            || self.may_have_two_histories(log)
            || log.deleted
            || self.has_damaged_leader(log, since)
            || self.has_loss(log, is_later)
    }
}

/// What groups and processors may do again.
impl Scene<'_> {
    /// Whether a member may commit records of a partition that it has not read since `since`.
    pub(crate) fn excuses_early_commit(&self, member: NodeId, at: TopicPartition, since: Instant) -> bool {
        let known = self.cluster.partition(at);
        // The consumer may have passed markers that are lost since.
        known.is_some_and(|known| self.follows_loss(known, |loss| loss.by.at >= since))
            || self.knows_former_leader(member, at)
            || self.is_ambiguous(at.topic)
    }

    /// Whether a group may process records again that it has committed: the committed offsets may be gone, or a
    /// coordinator that had not heard of its successor has told old ones. The latter never if the scenario expects
    /// `check` to fail.
    fn excuses_repetition(&self, check: &str, group: &GroupId) -> bool {
        self.was_told_old_offset(group) && !self.setup.demands(check) || self.excuses_group(group)
    }

    /// Whether a group may count a record of a partition never or twice. `places` are the partitions of its results.
    pub(crate) fn excuses_count_of(
        &self,
        check: &str,
        group: &GroupId,
        (partition, offset): (TopicPartition, Offset),
        places: impl Iterator<Item = TopicPartition>,
    ) -> bool {
        // Results in a topic that is gone cannot be counted. A log that has lost records may have lost the record, its
        // results or their markers.
        let is_doubtful = |place: TopicPartition| {
            self.is_ambiguous(place.topic) || self.excuses_outcome_in(check, None, place)
        };
        self.excuses_repetition(check, group)
            || self.may_return_deleted(partition, offset)
            || places.chain([partition]).any(is_doubtful)
    }
}

/// Transactions that may end otherwise.
impl Scene<'_> {
    /// Whether the transactions of this id may end otherwise than they should, or not at all. Without an id, any
    /// transactions. Never if the scenario expects `check` to fail.
    pub(crate) fn excuses_outcomes(&self, check: &str, id: Option<&TransactionalId>) -> bool {
        let has = |ids: &BTreeSet<TransactionalId>| {
            self.setup.old_transactions && id.map_or(!ids.is_empty(), |id| ids.contains(id))
        };
        !self.setup.demands(check)
            && (self.has_unwritten_states()
                || self.grants(&late_ends::EXCUSE, has(&self.state::<LateEnds>().ids))
                || self.grants(&shared_epochs::EXCUSE, has(&self.state::<SharedEpochs>().ids))
                || self.has_lost_state_of(id)
                || self.has_lost_decision_of(id))
    }

    /// The same in one partition, which may itself have lost records and markers.
    pub(crate) fn excuses_outcome_in(
        &self,
        check: &str,
        id: Option<&TransactionalId>,
        partition: TopicPartition,
    ) -> bool {
        let known = self.cluster.partition(partition).filter(|_| !self.setup.demands(check));
        known.is_some_and(|it| self.may_lack_markers(it) || self.has_skipped_marker(it, id))
            || self.excuses_outcomes(check, id)
    }

    /// The same for the transaction of a record.
    pub(crate) fn excuses_outcome_of(&self, check: &str, sent: &SentRecord) -> bool {
        let id = self.history.transaction_of(sent).map(|it| &it.id);
        self.excuses_outcome_in(check, id, self.history.partitions[sent.place as usize].id)
    }

    /// Whether a client may wait for ever, for the end of a transaction of its own or of others. A client that
    /// is throttled or refused may wait, too.
    pub(crate) fn excuses_waiting(&self, check: &str, client: NodeId) -> bool {
        let member = self.setup.client(client).and_then(|client| client.member.as_ref());
        member.is_some_and(|member| self.may_have_pending_offsets(check, member))
            || self.excuses_absence(check, client)
    }

    /// Whether such a wait may also keep a member from rebalances. One that waits for pending offsets goes on polling.
    pub(crate) fn excuses_absence(&self, check: &str, client: NodeId) -> bool {
        let member = self.setup.client(client).and_then(|client| client.member.as_ref());
        !self.setup.demands(check) && member.is_some_and(|member| self.has_damaged_changelog(member))
            || self.excuses_throttled(check, client)
            || self.excuses_refused(check, client)
            || !self.setup.demands(check)
                && (self.has_expired_id(client) || self.needs_stranded_partition(client))
            || self.history.transactions.has_any(client)
                && self.excuses_outcomes(check, self.transactional_id_of(client).map(|it| &it.id))
    }

    /// Whether a processor cannot read `input`, because the restoration of its store waits for an open transaction.
    pub(crate) fn excuses_restoration(&self, check: &str, client: NodeId, input: TopicPartition) -> bool {
        let restoring = self.state::<SkippedMarkers>().restoring.get(&(client, input)).copied();
        let Some((changelog, end)) = restoring else { return false };
        let Some(log) = self.cluster.partition(changelog) else { return false };
        self.setup.client(client).is_some_and(|it| it.read_committed)
            && !self.setup.demands(check)
            && (self.waits_for_skipped_marker(log, end) || self.waits_for_late_timeout(log, end))
    }

    /// Whether a partition may not know the last records of a producer: it has lost records, or its topic was created
    /// anew.
    pub(crate) fn excuses_unknown_producer(&self, check: &str, partition: TopicPartition) -> bool {
        let Some(known) = self.cluster.partition(partition) else {
            return self.grants(&deleted_topics::EXCUSE, true);
        };
        self.confuses_topics(self.cluster.has_namesake(partition.topic))
            || self.grants(self.why_forgetful(known), self.has_had_forgetful_leader(known))
            || !self.setup.demands(check)
                && (self.excuses_losses_in(known)
                    || self.grants(
                        &lost_places::EXCUSE,
                        self.lacks_marker(known) || self.may_lack_records(known),
                    ))
    }

    /// What the coordinator knows of a producer's `transactional.id`.
    pub(crate) fn transactional_id_of(&self, producer: NodeId) -> Option<&CoordinatedTransaction> {
        let own = self.setup.client(producer)?.transactions.as_ref()?;
        self.cluster.transactions.all.iter().find(|known| known.id.as_str() == own.id)
    }

    /// Whether a producer was fenced although no other one has its `transactional.id`.
    pub(crate) fn excuses_fence_of(&self, producer: NodeId) -> bool {
        self.history.transactions.is_fenced(producer)
            && (self.has_new_coordinator(producer)
                || self.has_former_process(producer)
                || self.has_timed_out_by_old_rules(producer)
                || self.has_begun_late(producer)
                || self.was_aborted_unasked(producer)
                || self.was_renewed_unasked(producer))
    }
}
