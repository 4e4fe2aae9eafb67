//! Wrong decisions of replicas and their leaders: those that contradict committed records or the committed ISR.

use std::collections::{BTreeMap, VecDeque};

use trial_model::{
    event::{BrokerState, Event, HaltReason, ReplicaRole, TruncateReason},
    protocol::produce::Acks,
    record::batch::ProducerStamp,
    time::Instant,
    units::{LeaderEpoch, NodeId, NodeSet, Offset, Sequence, TopicPartition},
};
use trial_sim::{
    judge::mirror::{LoggedBatch, Partition, Replica},
    trace::world_event::{Stop, WorldEvent},
};

use super::{
    super::record::{MessageContent, message},
    Mistake, Place, Wrong,
    search::Scene,
};
use crate::report::words::seconds;

/// A batch in a log, and the event that appended it.
#[derive(Clone, Copy)]
struct AppendedBatch {
    base: Offset,
    end: Offset,
    stamp: ProducerStamp,
    entry: Option<usize>,
}

/// How many batches are remembered of each log. Of any producer, only the last five matter.
const REMEMBERED: usize = 4_096;

/// What earlier events said.
#[derive(Default)]
pub(super) struct Memory {
    /// The latest batches of idempotent producers in every log.
    logs: BTreeMap<(NodeId, TopicPartition), VecDeque<AppendedBatch>>,
    /// The proposed ISR of each partition, as long as the controller has not answered.
    proposed: BTreeMap<TopicPartition, Told<NodeSet>>,
    /// When each follower began to follow, and in which leader epoch.
    followed: BTreeMap<(NodeId, TopicPartition), Told<LeaderEpoch>>,
    /// When a leader last found that a follower's log has diverged.
    diverged: BTreeMap<(NodeId, TopicPartition), Instant>,
    /// The brokers that have not appended since they closed their logs. A power loss then takes nothing from them.
    closed: NodeSet,
}

/// What an event said, and when.
struct Told<T> {
    at: Instant,
    entry: usize,
    what: T,
}

impl Memory {
    pub(super) fn world(&mut self, event: &WorldEvent) {
        if let WorldEvent::NodeStopped { node, how: Stop::Halted(HaltReason::Shutdown), .. } = event {
            self.closed.insert(*node);
        }
        if let WorldEvent::NodeStopped { node, lost_disk: true, .. } = event {
            self.logs.retain(|(of, _), _| of != node);
        }
    }

    pub(super) fn look(&mut self, scene: &Scene<'_>, event: &Event) -> Option<Wrong> {
        let found = match event {
            Event::HighWatermarkAdvanced { partition, epoch, from, to, isr, .. } => {
                self.advance(scene, *partition, *epoch, (*from, *to), isr)
            }
            Event::Truncated { partition, from, to, why, high_watermark } => {
                cut(scene, *partition, (*from, *to), *why, *high_watermark)
            }
            Event::IsrProposed { partition, epoch, from, to, .. } => {
                propose(scene, *partition, *epoch, &to.minus(from))
            }
            Event::ProduceAnswered { partition, acks: Acks::All, error: None, isr, .. } => {
                answer(scene, *partition, isr)
            }
            Event::ReadServed { partition, replica: true, epoch, reader, .. } if !partition.is_metadata() => {
                serve(scene, *partition, *epoch, *reader)
            }
            // A broker may die between its marker of a clean shutdown and its end.
            Event::BrokerStateChanged { state: BrokerState::ShuttingDown } => {
                self.closed.insert(scene.node);
                None
            }
            Event::Recovered { partition, clean: true, .. } if !self.closed.contains(scene.node) => {
                recover(scene, *partition)
            }
            Event::Appended { partition, role, base, end, producer, .. } => {
                if !partition.is_metadata() {
                    self.closed.remove(scene.node);
                }
                self.append(scene, *partition, *role, (*base, *end), *producer)
            }
            Event::DuplicateAnswered { partition, producer, base } => {
                self.duplicate(scene, *partition, *producer, *base)
            }
            _ => None,
        };
        self.take(scene, event);
        found
    }

    fn take(&mut self, scene: &Scene<'_>, event: &Event) {
        let (node, entry) = (scene.node, scene.entry);
        match event {
            Event::Appended { partition, base, end, producer: Some(stamp), .. } => {
                let held = AppendedBatch { base: *base, end: *end, stamp: *stamp, entry: scene.noted() };
                let log = self.logs.entry((node, *partition)).or_default();
                log.push_back(held);
                if log.len() > REMEMBERED {
                    log.pop_front();
                }
            }
            Event::IsrProposed { partition, to, .. } => {
                self.proposed.insert(*partition, Told { at: scene.at, entry, what: to.clone() });
            }
            Event::IsrAdopted { partition, .. }
            | Event::IsrProposalFailed { partition, retried: false, .. }
            | Event::LeaderStarted { partition, .. } => {
                self.proposed.remove(partition);
            }
            Event::FollowerStarted { partition, epoch, .. } => {
                self.followed.insert((node, *partition), Told { at: scene.at, entry, what: *epoch });
            }
            Event::DivergenceFound { partition, reader, .. } => {
                self.diverged.insert((*reader, *partition), scene.at);
            }
            Event::Truncated { partition, to, .. } | Event::Recovered { partition, end: to, .. } => {
                let log = self.logs.entry((node, *partition)).or_default();
                log.retain(|held| held.end <= *to);
            }
            Event::ReplicaStopped { partition, deleted: true } => {
                self.logs.remove(&(node, *partition));
            }
            _ => {}
        }
    }

    /// A leader appends a batch that its log already has, or a follower appends after records that its leader does not
    /// have.
    fn append(
        &self,
        scene: &Scene<'_>,
        id: TopicPartition,
        role: ReplicaRole,
        (base, end): (Offset, Offset),
        stamp: Option<ProducerStamp>,
    ) -> Option<Wrong> {
        let log = self.logs.get(&(scene.node, id));
        // Markers and the offsets of a transaction have no sequence.
        let numbered = stamp.filter(|stamp| stamp.base_sequence != Sequence::NONE);
        // The broker may know neither the deleted records nor their producer any more.
        let may_forget = |partition: &Partition| partition.forgetful_since.is_some();
        let numbered = numbered.filter(|_| !scene.cluster.partition(id).is_some_and(may_forget));
        if let (ReplicaRole::Leader, Some(stamp)) = (role, numbered)
            && let Some(before) = log.and_then(|log| {
                // A broker recognises only the last five batches of a producer, so only these are compared.
                log.iter()
                    .rev()
                    .filter(|held| held.stamp.id == stamp.id)
                    .take(5)
                    .find(|held| held.stamp == stamp)
            })
            && !scene.cluster.partition(id).is_some_and(|it| scene.judged.may_have_expired_in(it))
        {
            return scene.wrong(
                Mistake::AppendedTwice,
                Some(id),
                format!("{} appended @{base}..{end} of {}", scene.name(scene.node), scene.part(id)),
                format!(
                    "its log already had the same batch (producer {}, sequence {}) @{}..{}",
                    stamp.id, stamp.base_sequence, before.base, before.end
                ),
                format!("the batch is already @{}..{}", before.base, before.end),
                before.entry,
            );
        }
        if role != ReplicaRole::Follower || id.is_metadata() {
            return None;
        }
        let partition = scene.cluster.partition(id)?;
        let replica = partition.replica(scene.node)?;
        let led = partition.leaderships.last()?;
        let other = diverged(partition, replica, Some(led.node)).filter(|other| other.end <= base)?;
        // A follower of an older epoch may still truncate.
        if replica.epoch != led.epoch || led.node == scene.node || partition.deleted {
            return None;
        }
        // A leader that was replaced before it started to lead commits nothing valid, and its followers may lack
        // records.
        if !partition.lawful(replica.epoch) {
            return None;
        }
        scene.wrong(
            Mistake::AppendedAfterOtherRecords,
            Some(id),
            format!(
                "{} appended @{base} of {} after its own @{}..{} of epoch {}",
                scene.name(scene.node),
                scene.part(id),
                other.base,
                other.end,
                other.epoch
            ),
            format!("the leader {} has different records there", scene.name(led.node)),
            format!("{} has a different record @{}", scene.name(led.node), other.base),
            scene.marks.get(id),
        )
    }

    /// A leader answers a batch as a duplicate although its log does not have it.
    fn duplicate(
        &self,
        scene: &Scene<'_>,
        id: TopicPartition,
        stamp: ProducerStamp,
        base: Offset,
    ) -> Option<Wrong> {
        let log = self.logs.get(&(scene.node, id));
        let there =
            log.is_some_and(|log| log.iter().any(|held| held.base == base && held.stamp.id == stamp.id));
        // Recovered and deleted batches are unknown here, so only offsets beyond the log end are proof.
        let known = scene.cluster.partition(id)?.replica(scene.node)?;
        let never = base >= known.end;
        if there || !never {
            return None;
        }
        scene.wrong(
            Mistake::AnsweredNewAsDuplicate,
            Some(id),
            format!(
                "{} answered sequence {} of producer {} as a duplicate @{base}",
                scene.name(scene.node),
                stamp.base_sequence,
                stamp.id
            ),
            format!("its log of {} ends at {}, so the batch was never appended", scene.part(id), known.end),
            format!("its log ends at {}", known.end),
            None,
        )
    }

    /// A leader moves its high watermark past records that a member of the ISR lacks.
    fn advance(
        &self,
        scene: &Scene<'_>,
        id: TopicPartition,
        epoch: LeaderEpoch,
        (from, to): (Offset, Offset),
        counted: &NodeSet,
    ) -> Option<Wrong> {
        let partition = scene.cluster.partition(id).filter(|partition| !partition.deleted)?;
        let moved = format!("{} moved the high watermark {from} → {to}", scene.name(scene.node));
        let told = scene.truths.get(id);
        let newest = partition.is_newest(scene.node, epoch);
        if let Some(truth) = partition.truth.as_ref().filter(|_| newest) {
            if !truth.isr.is_subset(counted) {
                let isr = truth.isr.to_string();
                return scene.wrong(
                    Mistake::CommittedWithoutWaiting,
                    Some(id),
                    format!("{moved} on {counted}"),
                    scene.told(told, &isr),
                    isr,
                    told,
                );
            }
            if truth.isr.len() < partition.min_insync() && counted.len() < partition.min_insync() {
                let min = partition.min_insync();
                return scene.wrong(
                    Mistake::CommittedBelowMinInsync,
                    Some(id),
                    format!("{moved} on {counted}"),
                    format!("{}, and min.insync.replicas is {min}", scene.told(told, &truth.isr.to_string())),
                    format!("{} in sync, min.insync {min}", truth.isr.len()),
                    told,
                );
            }
        }
        if !partition.lawful(epoch) {
            return None;
        }
        for member in counted.iter().filter(|member| *member != scene.node) {
            let Some(replica) = partition.replica(member) else { continue };
            let moved_on = replica.epoch > epoch || replica.lost_to.is_some_and(|lost| lost >= to);
            // The mirror's committed_log does not yet have the records that this event commits. So the member's log is also
            // compared with the leader's own log.
            let short = replica.end < to;
            let other = diverged(partition, replica, Some(scene.node)).filter(|first| first.end <= to);
            if !replica.open || replica.opaque || moved_on || !(short || other.is_some()) {
                continue;
            }
            return match other {
                Some(other) if !short => self.kept_other_records(scene, id, member, other, &moved),
                _ => self.short_member(scene, id, (member, replica.end, to), &moved),
            };
        }
        None
    }

    /// A member of the ISR does not have the records that a leader commits. Either the leader did not wait for the
    /// member, or it relied on a wrong fetch position of the member.
    fn short_member(
        &self,
        scene: &Scene<'_>,
        id: TopicPartition,
        (member, end, to): (NodeId, Offset, Offset),
        moved: &str,
    ) -> Option<Wrong> {
        let name = scene.name(member);
        let fetched = scene.steps_of(scene.node).find_map(|step| {
            step.got.iter().find_map(|got| match got {
                MessageContent::Fetch { partition, offset, replica: true, .. }
                    if *partition == id && message(step.input).is_some_and(|(_, from, _)| from == member) =>
                {
                    Some(*offset)
                }
                _ => None,
            })
        });
        if let Some(position) = fetched.filter(|position| *position >= to) {
            return scene.wrong(
                Mistake::CountedWithoutRecords,
                Some(id),
                format!("{moved} and counted {name}"),
                format!("{name} had fetched from {position}, but its log ends at {end}"),
                format!("{name} ends at {end}"),
                None,
            );
        }
        let proposal = self.proposed.get(&id).filter(|proposal| proposal.what.contains(member));
        let may_be = match proposal {
            Some(proposal) => {
                format!("{name} may be in the ISR since its proposal at {}s", seconds(proposal.at.0, 3))
            }
            None => format!("{name} is in the ISR"),
        };
        scene.wrong(
            Mistake::CommittedWithoutWaiting,
            Some(id),
            format!("{moved} without waiting for {name}"),
            format!("{may_be}, and its log ends at {end}"),
            format!("it did not wait for {name}, which ends at {end}"),
            proposal.map(|proposal| proposal.entry).or(scene.truths.get(id)),
        )
    }

    /// A member of the ISR has other records than the leader that counts it. Usually the follower should have truncated
    /// them; if the leader has noticed the difference, it should not have counted the follower.
    fn kept_other_records(
        &self,
        scene: &Scene<'_>,
        id: TopicPartition,
        member: NodeId,
        other: &LoggedBatch,
        moved: &str,
    ) -> Option<Wrong> {
        let name = scene.name(member);
        let began = self.followed.get(&(member, id));
        let noticed = self.diverged.get(&(member, id));
        if let Some(began) = began.filter(|began| noticed.is_none_or(|at| *at < began.at)) {
            return Some(Wrong {
                mistake: Mistake::KeptOtherRecords,
                place: Place::Entry(began.entry),
                at: began.at,
                node: member,
                partition: Some(id),
                what: format!(
                    "{name} followed {} in epoch {} without truncating its log of {}",
                    scene.name(scene.node),
                    began.what,
                    scene.part(id)
                ),
                but: format!("from @{} on, its records differ from those of the leader", other.base),
                mark: format!("its records differ from @{} on", other.base),
                against: None,
            });
        }
        scene.wrong(
            Mistake::CountedWithoutRecords,
            Some(id),
            format!("{moved} and counted {name}"),
            format!("the log of {name} has different records from @{} on", other.base),
            format!("{name} has different records from @{} on", other.base),
            None,
        )
    }
}

/// The first batch of a replica that differs from the committed log, or from the log of `leader`.
///
/// On ZooKeeper a leader may lose records and keep its leader epoch. No broker can notice a difference then, so none counts.
fn diverged<'a>(
    partition: &'a Partition,
    replica: &'a Replica,
    leader: Option<NodeId>,
) -> Option<&'a LoggedBatch> {
    let committed = &partition.committed_log;
    let from_leader = || parted(partition.replica(leader?)?, replica, committed.cleaned);
    replica.departs(committed).or_else(from_leader).filter(|_| !partition.trusts_restarted)
}

/// The first batch of `other` for which `one` has a different batch at the same offset, as far as both are known.
/// Batches before `cleaned` are left out: compaction may have changed them.
fn parted<'a>(one: &Replica, other: &'a Replica, cleaned: Offset) -> Option<&'a LoggedBatch> {
    other.tail.iter().filter(|batch| batch.base >= cleaned).find(|batch| {
        let there = one.tail.get(one.tail.partition_point(|entry| entry.end <= batch.base));
        there.is_some_and(|there| {
            there.base <= batch.base
                && (there.base, there.crc, there.epoch) != (batch.base, batch.crc, batch.epoch)
        })
    })
}

/// A replica truncates committed records: a follower that shares them with its leader, or the leader itself.
fn cut(
    scene: &Scene<'_>,
    id: TopicPartition,
    (from, to): (Offset, Offset),
    why: TruncateReason,
    high_watermark: Offset,
) -> Option<Wrong> {
    if why != TruncateReason::Diverged || to >= from {
        return None;
    }
    let partition = scene.cluster.partition(id).filter(|partition| !partition.deleted)?;
    let replica = partition.replica(scene.node).filter(|replica| !replica.opaque)?;
    let committed = partition.high_watermark.min(replica.agreed);
    // An unclean election gave up these records.
    let given_up = partition.rules.may_be_unclean() && partition.conceded;
    // A later leader committed the records without counting this replica, which still follows an earlier leader. The
    // earlier leader may have different records there.
    let did_not_count = |moved: &trial_sim::judge::mirror::HighWatermarkAdvance| {
        moved.epoch > replica.epoch && (id.is_metadata() || !moved.counted.contains(scene.node))
    };
    let earlier = partition.moved.as_ref().is_some_and(did_not_count)
        || partition.may_be_lacked_in(replica.epoch, to.max(partition.committed_log.need_agree_from()));
    let is_misled = partition.may_misread_epochs(scene.node);
    if given_up || earlier || is_misled || to.max(partition.committed_log.need_agree_from()) >= committed {
        return None;
    }
    let against = scene.marks.get(id);
    let what = format!("{} truncated its log of {} {from} → {to}", scene.name(scene.node), scene.part(id));
    let led = partition.leaderships.iter().rev().find(|led| led.epoch == replica.epoch);
    if let Some(led) = led.filter(|led| led.node == scene.node && replica.role == Some(ReplicaRole::Leader)) {
        return scene.wrong(
            Mistake::TruncatedAsLeader,
            Some(id),
            format!("{what} while it led the partition"),
            format!(
                "it has been the leader since {}s, and {} was committed",
                seconds(led.at.0, 3),
                range(to, committed)
            ),
            format!("it is the leader, committed up to {committed}"),
            against,
        );
    }
    let own = if to == high_watermark { ", its own high watermark" } else { "" };
    scene.wrong(
        Mistake::TruncatedCommitted,
        Some(id),
        what + own,
        format!("{} was committed, and its log had it", range(to, committed)),
        format!("committed up to {committed}"),
        against,
    )
}

fn range(from: Offset, to: Offset) -> String {
    if to.0 == from.0 + 1 { format!("@{from}") } else { format!("@{from}..{to}") }
}

/// A leader proposes for the ISR a broker that lacks records of earlier epochs, or whose log has diverged.
fn propose(scene: &Scene<'_>, id: TopicPartition, epoch: LeaderEpoch, more: &NodeSet) -> Option<Wrong> {
    let partition = scene.cluster.partition(id).filter(|partition| !partition.deleted)?;
    let led = partition.leaderships.iter().rev().find(|led| (led.node, led.epoch) == (scene.node, epoch))?;
    for member in more.iter() {
        let Some(replica) = partition.replica(member).filter(|replica| replica.open) else { continue };
        // Whether the proposed broker has restarted since the leader began to lead. The controller notices such a
        // restart by the broker epoch in the proposal.
        let fresh = scene.cluster.process(member).is_some_and(|process| process.since >= led.at);
        if replica.opaque || replica.epoch != epoch || fresh && replica.lost_to.is_some() {
            continue;
        }
        let short = replica.end < led.log_end;
        let parts = diverged(partition, replica, None).is_some();
        if !short && !parts {
            continue;
        }
        let has = if short {
            format!("ends at {}, but epoch {epoch} starts at {}", replica.end, led.log_end)
        } else {
            "has records that the leader does not have".into()
        };
        let mark = if short {
            format!("ends at {}, epoch starts at {}", replica.end, led.log_end)
        } else {
            "its log has diverged".into()
        };
        return scene.wrong(
            Mistake::ProposedLaggingReplica,
            Some(id),
            format!(
                "{} proposed {} for the ISR of {}",
                scene.name(scene.node),
                scene.name(member),
                scene.part(id)
            ),
            format!("the log of {} {has}", scene.name(member)),
            mark,
            None,
        );
    }
    None
}

/// A leader acknowledges acks=all writes with fewer than `min.insync.replicas` in sync.
fn answer(scene: &Scene<'_>, id: TopicPartition, isr: &NodeSet) -> Option<Wrong> {
    let partition = scene.cluster.partition(id).filter(|partition| !partition.deleted)?;
    let min = partition.min_insync();
    if isr.is_empty() || isr.len() >= min {
        return None;
    }
    scene.wrong(
        Mistake::AcknowledgedBelowMinInsync,
        Some(id),
        format!("{} acknowledged an acks=all write with {isr} in sync", scene.name(scene.node)),
        format!("min.insync.replicas of {} is {min}", scene.part(id)),
        format!("min.insync.replicas is {min}"),
        scene.truths.get(id),
    )
}

/// A leader answers the fetch of a follower that is in another leader epoch.
fn serve(scene: &Scene<'_>, id: TopicPartition, epoch: LeaderEpoch, reader: NodeId) -> Option<Wrong> {
    let asked = scene.record.steps[scene.step].got.iter().find_map(|got| match got {
        MessageContent::Fetch { partition, epoch, replica: true, .. } if *partition == id => *epoch,
        _ => None,
    })?;
    if asked == epoch {
        return None;
    }
    scene.wrong(
        Mistake::ServedOtherEpoch,
        Some(id),
        format!(
            "{}, leader in epoch {epoch}, answered a fetch of {}",
            scene.name(scene.node),
            scene.name(reader)
        ),
        format!("{} fetched as a follower in epoch {asked}", scene.name(reader)),
        format!("it fetched in epoch {asked}"),
        scene.truths.get(id),
    )
}

/// A broker skips recovery although a crash may have damaged its log.
fn recover(scene: &Scene<'_>, id: TopicPartition) -> Option<Wrong> {
    let process = scene.cluster.process(scene.node)?;
    let how = match process.ended? {
        Stop::Crash => "crashed",
        Stop::PowerLoss => "lost power",
        Stop::Halted(HaltReason::DiskFailed) => "halted after a disk failure",
        Stop::Halted(HaltReason::UnknownMetadataVersion) => "halted because it was too old",
        Stop::Halted(HaltReason::MetadataForgotten) => "halted because the controllers lacked metadata",
        Stop::Halted(HaltReason::Shutdown) => return None,
    };
    scene.wrong(
        Mistake::SkippedRecovery,
        Some(id),
        format!("{} skipped the recovery of its log of {}", scene.name(scene.node), scene.part(id)),
        format!("it had {how} before it restarted at {}s", seconds(process.since.0, 3)),
        format!("it had {how}"),
        None,
    )
}
