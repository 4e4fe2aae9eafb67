//! Wrong decisions of controllers and quorum members: those that contradict committed metadata.

use std::collections::BTreeMap;

use trial_model::{
    event::{Event, QuorumRole},
    time::Instant,
    units::{
        BrokerEpoch, Incarnation, LeaderEpoch, NodeId, NodeRole, NodeSet, Offset, PartitionEpoch, ProducerId,
        TopicPartition,
    },
};
use trial_sim::trace::world_event::WorldEvent;

use super::{super::record::MessageContent, Mistake, Place, Wrong, search::Scene};

/// What earlier events said.
#[derive(Default)]
pub(super) struct Memory {
    /// The registration of every incarnation of a broker.
    registered: BTreeMap<(NodeId, Incarnation), (BrokerEpoch, Offset, usize)>,
    /// The last quorum epoch for which each controller was elected since it started, and its log end then.
    elected: BTreeMap<NodeId, (LeaderEpoch, Offset, usize)>,
    /// The last quorum epoch in which each controller was a candidate since it started.
    candidates: BTreeMap<NodeId, LeaderEpoch>,
    /// The vote of each voter in each epoch.
    votes: BTreeMap<(NodeId, LeaderEpoch), (NodeId, usize)>,
    /// The blocks of producer ids, and the broker that got each.
    blocks: Vec<(ProducerId, u32, NodeId, Offset, usize)>,
    /// A registration that left a broker the leader after an unclean shutdown. Dropped if the same step moves the
    /// leadership.
    suspended: Option<Wrong>,
    suspended_step: usize,
    /// The last ISR proposal for each partition: its event, its time and the leader.
    proposed: BTreeMap<TopicPartition, (usize, Instant, NodeId)>,
    /// The committed ISR of each partition epoch.
    isrs: BTreeMap<(TopicPartition, PartitionEpoch), NodeSet>,
}

impl Memory {
    pub(super) fn world(&mut self, event: &WorldEvent) {
        // The last step of a process comes after its end.
        if let WorldEvent::NodeStarted { node } = event {
            self.elected.remove(node);
            self.candidates.remove(node);
        }
    }

    pub(super) fn look(&mut self, scene: &Scene<'_>, event: &Event, news: bool) -> Option<Wrong> {
        let late = self.unchanged(scene, event);
        let found = match event {
            Event::LeaderElected { partition, state, unclean, .. } if news => {
                // An unclean election may choose any replica.
                let joins =
                    || (!*unclean).then(|| self.join(scene, *partition, &state.isr, state.leader)).flatten();
                elect(scene, *partition, state.leader, *unclean).or_else(joins)
            }
            Event::IsrExpanded { partition, from, state, .. } if news => {
                self.join(scene, *partition, &state.isr.minus(from), state.leader)
            }
            Event::IsrAdopted { partition, epoch, partition_epoch, isr } => {
                self.adopt(scene, *partition, (*epoch, *partition_epoch), isr)
            }
            Event::ControllerActivated { end, .. } => self.activate(scene, *end),
            Event::BrokerRegistered { broker, epoch, incarnation, clean, at, .. } if news => {
                self.register(scene, *broker, (*epoch, *at), *incarnation, *clean)
            }
            Event::BrokerFenced { broker, .. } if news => fence(scene, *broker),
            Event::ProducerIdsAllocated { broker, first, len, at, .. } if news => {
                self.allocate(scene, *broker, (*first, *len), *at)
            }
            Event::QuorumRoleChanged { role, epoch, .. } => self.role(scene, *role, *epoch),
            Event::QuorumVoted { epoch, candidate } => self.vote(scene, *epoch, *candidate),
            Event::QuorumHighWatermarkAdvanced { epoch, from, to, leader: true, .. } => {
                self.commit(scene, *epoch, (*from, *to))
            }
            _ => None,
        };
        match event {
            Event::QuorumLeaderElected { epoch, log_end, .. } => {
                self.elected.insert(scene.node, (*epoch, *log_end, scene.entry));
                self.votes.entry((scene.node, *epoch)).or_insert((scene.node, scene.entry));
            }
            Event::QuorumRoleChanged { role: QuorumRole::Candidate, epoch, .. } => {
                self.candidates.insert(scene.node, *epoch);
            }
            Event::IsrProposed { partition, .. } => {
                self.proposed.insert(*partition, (scene.entry, scene.at, scene.node));
            }
            Event::LeaderElected { partition, state, .. }
            | Event::IsrShrunk { partition, state, .. }
            | Event::IsrExpanded { partition, state, .. }
            | Event::PartitionChanged { partition, state, .. }
                if news =>
            {
                self.isrs.insert((*partition, state.partition_epoch), state.isr.clone());
            }
            _ => {}
        }
        late.or(found)
    }

    /// A leader adopts an ISR other than the committed one, or the committed ISR with an older partition epoch.
    fn adopt(
        &self,
        scene: &Scene<'_>,
        id: TopicPartition,
        (epoch, partition_epoch): (LeaderEpoch, PartitionEpoch),
        isr: &NodeSet,
    ) -> Option<Wrong> {
        let truth = scene.cluster.partition(id)?.truth.as_ref()?;
        let told = scene.truths.get(id);
        if truth.leader_epoch != epoch {
            return None;
        }
        if truth.partition_epoch == partition_epoch && truth.isr != *isr {
            let isr_is = truth.isr.to_string();
            return scene.wrong(
                Mistake::AdoptedOtherIsr,
                Some(id),
                format!("{} adopted {isr} as the committed ISR", scene.name(scene.node)),
                scene.told(told, &isr_is),
                isr_is,
                told,
            );
        }
        // The leader adopted the newest ISR, but with the number of an older partition epoch.
        let of_epoch = self.isrs.get(&(id, partition_epoch))?;
        if truth.partition_epoch <= partition_epoch || of_epoch == isr || truth.isr != *isr {
            return None;
        }
        let newer = truth.partition_epoch;
        scene.wrong(
            Mistake::KeptOldPartitionEpoch,
            Some(id),
            format!(
                "{} adopted the ISR {isr} of {} but kept partition epoch {partition_epoch}",
                scene.name(scene.node),
                scene.part(id)
            ),
            format!(
                "{}, and the controller refuses proposals for an older one",
                scene.told(told, &format!("it with partition epoch {newer}"))
            ),
            format!("it has partition epoch {newer}"),
            told,
        )
    }

    /// A controller becomes active before it has replayed its whole log.
    fn activate(&self, scene: &Scene<'_>, end: Offset) -> Option<Wrong> {
        // A controller may become active once it has replayed the first record of its own epoch. No later record exists
        // yet.
        let log_end = scene.cluster.quorum.log.replica(scene.node)?.end;
        if end >= log_end {
            return None;
        }
        scene.wrong(
            Mistake::ActiveBeforeReplay,
            None,
            format!("{} became active having replayed metadata up to {end}", scene.name(scene.node)),
            format!("its own log ends at {log_end}"),
            format!("its log ends at {log_end}"),
            None,
        )
    }

    fn register(
        &mut self,
        scene: &Scene<'_>,
        broker: NodeId,
        (epoch, at): (BrokerEpoch, Offset),
        incarnation: Incarnation,
        clean: bool,
    ) -> Option<Wrong> {
        let known = self.registered.insert((broker, incarnation), (epoch, at, scene.entry));
        if let Some((before, _, entry)) = known.filter(|(before, other, _)| *before != epoch && *other != at)
        {
            return scene.wrong(
                Mistake::RegisteredTwice,
                None,
                format!("{} gave {} another epoch, {epoch}", scene.name(scene.node), scene.name(broker)),
                format!("the same process was already registered with epoch {before}"),
                format!("registered with epoch {before}"),
                Some(entry),
            );
        }
        // After an unclean restart the broker must lose its leaderships. The step that registers the broker also writes
        // the records of the new elections.
        let led = scene.cluster.partitions.iter().find(|partition| {
            !partition.deleted && partition.truth.as_ref().is_some_and(|truth| truth.leader == Some(broker))
        })?;
        let first = scene.cluster.broker(broker).is_none_or(|broker| broker.registered.is_none());
        if clean || first {
            return None;
        }
        let truth = led.truth.as_ref()?;
        let told = scene.truths.get(led.id);
        self.suspended = scene.wrong(
            Mistake::KeptLeaderAfterUncleanShutdown,
            Some(led.id),
            format!(
                "{} registered {} again and left it leader of {} in epoch {}",
                scene.name(scene.node),
                scene.name(broker),
                scene.part(led.id),
                truth.leader_epoch
            ),
            format!("{} had crashed or lost power", scene.name(broker)),
            "it had an unclean shutdown".into(),
            told,
        );
        self.suspended_step = scene.step;
        None
    }

    /// Reports the suspended decision once the step is over, unless the step moved the leadership.
    fn unchanged(&mut self, scene: &Scene<'_>, event: &Event) -> Option<Wrong> {
        let suspended = self.suspended.as_ref()?;
        // The election of another leader follows the registration in the same step.
        let mends = matches!(event, Event::LeaderElected { partition, .. } if Some(*partition) == suspended.partition);
        if mends {
            self.suspended = None;
            return None;
        }
        let over = scene.node == suspended.node && scene.step != self.suspended_step;
        if over { self.suspended.take() } else { None }
    }

    fn allocate(
        &mut self,
        scene: &Scene<'_>,
        broker: NodeId,
        (first, len): (ProducerId, u32),
        at: Offset,
    ) -> Option<Wrong> {
        let end = |first: ProducerId, len: u32| i64::try_from(first.0).unwrap_or(i64::MAX) + i64::from(len);
        let start = |first: ProducerId| i64::try_from(first.0).unwrap_or(i64::MAX);
        let overlap = self.blocks.iter().copied().find(|(other, other_len, _, other_at, _)| {
            *other_at != at && start(first) < end(*other, *other_len) && start(*other) < end(first, len)
        });
        self.blocks.push((first, len, broker, at, scene.entry));
        let (other, other_len, owner, _, entry) = overlap?;
        scene.wrong(
            Mistake::GaveProducerIdsTwice,
            None,
            format!(
                "{} gave {} the producer ids {first}..+{len}",
                scene.name(scene.node),
                scene.name(broker)
            ),
            format!("{other}..+{other_len} already belonged to {}", scene.name(owner)),
            format!("{} has them", scene.name(owner)),
            Some(entry),
        )
    }

    fn role(&self, scene: &Scene<'_>, role: QuorumRole, epoch: LeaderEpoch) -> Option<Wrong> {
        let stands = matches!(role, QuorumRole::Prospective | QuorumRole::Candidate | QuorumRole::Leader);
        if stands && scene.node.role() != NodeRole::Controller {
            return scene.wrong(
                Mistake::CampaignedAsObserver,
                None,
                format!("{} became {role} in quorum epoch {epoch}", scene.name(scene.node)),
                "it is no voter".into(),
                "it is no voter".into(),
                None,
            );
        }
        let elected = self.elected.get(&scene.node).is_some_and(|(of, ..)| *of == epoch);
        // The election itself is reported after the role.
        let now = self.candidates.get(&scene.node) == Some(&epoch);
        if role != QuorumRole::Leader || elected || now || scene.cluster.quorum.voters.len() < 2 {
            return None;
        }
        scene.wrong(
            Mistake::LedWithoutElection,
            None,
            format!("{} kept leading quorum epoch {epoch} after a restart", scene.name(scene.node)),
            "it was not elected since its restart".into(),
            "it was not elected since its restart".into(),
            None,
        )
    }

    fn vote(&mut self, scene: &Scene<'_>, epoch: LeaderEpoch, candidate: NodeId) -> Option<Wrong> {
        let before = *self.votes.entry((scene.node, epoch)).or_insert((candidate, scene.entry));
        if before.0 == candidate {
            return None;
        }
        let (own, entry) = before;
        let had = if own == scene.node {
            "it leads that epoch itself".into()
        } else {
            format!("it had voted for {}", scene.name(own))
        };
        scene.wrong(
            Mistake::VotedTwice,
            None,
            format!("{} voted for {} in quorum epoch {epoch}", scene.name(scene.node), scene.name(candidate)),
            had.clone(),
            had,
            Some(entry),
        )
    }

    /// A quorum leader commits records that no majority has flushed, or only records of former epochs.
    fn commit(&self, scene: &Scene<'_>, epoch: LeaderEpoch, (from, to): (Offset, Offset)) -> Option<Wrong> {
        let quorum = &scene.cluster.quorum;
        let what = format!("{} committed metadata {from} → {to} in epoch {epoch}", scene.name(scene.node));
        if let Some((_, end, entry)) = self.elected.get(&scene.node).filter(|(of, ..)| *of == epoch)
            && to <= *end
            && to > from
        {
            return scene.wrong(Mistake::CommittedEarlierEpochs,
                None,
                what,
                format!(
                    "its epoch starts at {end}: these records are of former epochs, and another leader may truncate them"
                ),
                format!("its epoch starts at {end}"),
                Some(*entry),
            );
        }
        let log = &quorum.log;
        let members = quorum.members_for(scene.node);
        let majority = members.len() / 2 + 1;
        let flushed: NodeSet = members
            .iter()
            .filter(|node| log.replica(*node).is_some_and(|replica| replica.flushed >= to))
            .collect();
        // A voter that lost its disk since may have had the records when it was counted.
        let lost = log.replicas.iter().any(|replica| replica.lost_to.is_some() || replica.deceived);
        if flushed.len() >= majority || lost || to <= from {
            return None;
        }
        let names: Vec<String> = flushed.iter().map(|node| scene.name(node)).collect();
        let who = if names.is_empty() { "no voter".into() } else { format!("only {}", names.join(" and ")) };
        scene.wrong(
            Mistake::CommittedUnflushed,
            None,
            what,
            format!("{who} had flushed them: {majority} of {} must", members.len()),
            format!("{who} flushed {to}"),
            None,
        )
    }

    /// A controller adds to the ISR a broker that is fenced, shutting down or lacks committed records.
    fn join(
        &self,
        scene: &Scene<'_>,
        id: TopicPartition,
        more: &NodeSet,
        leader: Option<NodeId>,
    ) -> Option<Wrong> {
        let partition = scene.cluster.partition(id).filter(|partition| !partition.deleted)?;
        let told = scene.truths.get(id);
        let isr = partition.truth.as_ref().map_or_else(NodeSet::new, |truth| truth.isr.clone());
        for member in more.iter().filter(|member| !isr.contains(*member)) {
            let Some(broker) = scene.cluster.broker(member) else { continue };
            let what = format!(
                "{} added {} to the ISR of {}",
                scene.name(scene.node),
                scene.name(member),
                scene.part(id)
            );
            if broker.registered.is_some() && (broker.fenced || broker.leaving) {
                let how = if broker.fenced { "fenced" } else { "in controlled shutdown" };
                let but =
                    format!("{} is {how}, according to the controller's own records", scene.name(member));
                return scene.wrong(
                    Mistake::AddedFencedBroker,
                    Some(id),
                    what,
                    but,
                    format!("{} is {how}", scene.name(member)),
                    told,
                );
            }
            let Some(replica) = partition.replica(member) else { continue };
            let short = replica.open && !replica.holds(&partition.committed_log, partition.high_watermark);
            let excused = partition.excused
                || partition.conceded
                || scene.judged.excuses_replica(partition, member)
                || scene.setup.excuses(partition.lossy(), partition.min_insync());
            if short && scene.cluster.serves(member) && !excused {
                if let Some((entry, at, leader)) = self.proposer(scene, id, member) {
                    return Some(Wrong {
                        mistake: Mistake::ProposedLaggingReplica,
                        place: Place::Entry(entry),
                        at,
                        node: leader,
                        partition: Some(id),
                        what: format!(
                            "{} proposed {} for the ISR of {}",
                            scene.name(leader),
                            scene.name(member),
                            scene.part(id)
                        ),
                        but: format!(
                            "the log of {} ends at {}, but {} is committed",
                            scene.name(member),
                            replica.end,
                            partition.high_watermark
                        ),
                        mark: format!("it ends at {}, committed {}", replica.end, partition.high_watermark),
                        against: scene.marks.before(id, entry),
                    });
                }
                // A broker that joins the ISR as its leader was elected from outside.
                let (mistake, what) = if leader == Some(member) {
                    (
                        Mistake::ElectedOutsideIsr,
                        format!(
                            "{} elected {} for {}",
                            scene.name(scene.node),
                            scene.name(member),
                            scene.part(id)
                        ),
                    )
                } else {
                    (Mistake::AddedLaggingBroker, what)
                };
                return scene.wrong(
                    mistake,
                    Some(id),
                    what,
                    format!("its log ends at {}, but {} is committed", replica.end, partition.high_watermark),
                    format!("ends at {}, committed {}", replica.end, partition.high_watermark),
                    scene.marks.get(id),
                );
            }
        }
        None
    }

    /// The leader that proposed `member`, if the proposal has the broker epoch under which the member is registered:
    /// the controller had no reason to refuse such a proposal. `None` if the proposal has the epoch of an earlier
    /// process, because the controller should have refused it.
    fn proposer(
        &self,
        scene: &Scene<'_>,
        id: TopicPartition,
        member: NodeId,
    ) -> Option<(usize, Instant, NodeId)> {
        let registered = scene.cluster.broker(member)?.registered;
        let named = scene.steps_of(scene.node).find_map(|step| {
            step.got.iter().find_map(|got| match got {
                MessageContent::Proposal { partition, isr } if *partition == id => {
                    isr.iter().find(|(node, _)| *node == member).map(|(_, epoch)| *epoch)
                }
                _ => None,
            })
        })?;
        self.proposed.get(&id).copied().filter(|_| named.is_some() && named == registered)
    }
}

/// A controller elects a broker that may lack committed records.
fn elect(scene: &Scene<'_>, id: TopicPartition, leader: Option<NodeId>, unclean: bool) -> Option<Wrong> {
    let leader = leader?;
    let partition = scene.cluster.partition(id).filter(|partition| !partition.deleted)?;
    let truth = partition.truth.as_ref()?;
    if partition.candidates().any(|candidate| candidate == leader) || partition.rules.may_be_unclean() {
        return None;
    }
    // One record can take a new replica into the ISR, end its reassignment and elect it.
    if !unclean && partition.moving.is_some() {
        return None;
    }
    // KIP-966: once ISR and ELR are empty, the last known leader may be elected. A broker that registers after an
    // unclean shutdown leaves the ELR in the same batch of records.
    let nobody = truth.isr.is_empty() && (truth.elr.is_empty() || partition.is_exhausted());
    if unclean && (scene.setup.elr || scene.setup.elr_changes) && nobody {
        return None;
    }
    let told = scene.truths.get(id);
    let isr = truth.isr.to_string();
    scene.wrong(
        Mistake::ElectedOutsideIsr,
        Some(id),
        format!("{} elected {} for {}", scene.name(scene.node), scene.name(leader), scene.part(id)),
        format!(
            "{} was not in the ISR: {}, and unclean elections are not allowed",
            scene.name(leader),
            scene.told(told, &isr)
        ),
        format!("{isr} in sync"),
        told,
    )
}

/// With ELR, a controller fences a broker and leaves it in the ISR instead of moving it to the ELR.
fn fence(scene: &Scene<'_>, broker: NodeId) -> Option<Wrong> {
    let left = scene.cluster.partitions.iter().find(|partition| {
        !partition.deleted && partition.truth.as_ref().is_some_and(|truth| truth.isr.contains(broker))
    });
    let id = left.filter(|_| scene.setup.elr)?.id;
    let told = scene.truths.get(id);
    scene.wrong(
        Mistake::KeptFencedInIsr,
        Some(id),
        format!("{} fenced {}", scene.name(scene.node), scene.name(broker)),
        format!("{} is still in the ISR of {}, so it may be elected", scene.name(broker), scene.part(id)),
        "still in sync".into(),
        told,
    )
}
