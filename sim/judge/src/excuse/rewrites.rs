//! What follows if a leader writes lost offsets again in one leader epoch. `trusted_restarts` and `unregistered_leaders` lead
//! there. Replicas compare only epochs and offsets, so they do not notice it. Nor do they if the leader has `misread_epochs`.

use std::ops::Range;

use trial_model::{
    event::{Event, EventKind, ReplicaRole},
    time::Instant,
    units::{LeaderEpoch, NodeId, Offset, TopicPartition},
};

use super::{
    Excuse, ExcuseState, Hooks,
    misread_epochs::{self, MisreadEpochs},
    trusted_restarts, unregistered_leaders,
};
use crate::{
    found::Found,
    scene::Scene,
    setup::JudgeSetup,
    state::{CommittedLoss, Lookup, Partition, Replica},
};

/// What restarts that the controller has not heeded have done to each partition.
#[derive(Default)]
pub(super) struct Rewrites(Lookup<TopicPartition, RewrittenLog>);

impl ExcuseState for Rewrites {
    fn hears(_: &JudgeSetup) -> Hooks {
        Hooks {
            applying: &[
                EventKind::Appended,
                EventKind::LeaderStarted,
                EventKind::HighWatermarkAdopted,
                EventKind::Truncated,
            ],
            ..Hooks::default()
        }
    }

    fn applying(&mut self, scene: Scene<'_>, event: &Event, _: &mut Found) {
        let Scene { node, cluster, .. } = scene;
        match *event {
            Event::Appended { partition, role: ReplicaRole::Leader, base, end, epoch, .. }
                if cluster.writes_unregistered(node, partition) =>
            {
                let Some(log) = cluster.partition(partition) else { return };
                let own = self.0.entry(partition).or_default();
                own.resumes(log, node, epoch, base, &unregistered_leaders::EXCUSE);
                own.unregistered.insert((node, epoch), end);
            }
            Event::LeaderStarted { partition, epoch, log_end, .. } => {
                if let Some(log) = cluster.partition(partition) {
                    self.leader_starts(scene, log, epoch, log_end);
                }
            }
            Event::HighWatermarkAdopted { partition, to, .. } => {
                if let Some(own) = self.0.get_mut(&partition) {
                    own.exposes(node, to);
                }
            }
            Event::Truncated { partition, to, .. } => {
                if let Some((own, log)) = self.0.get_mut(&partition).zip(cluster.partition(partition)) {
                    own.truncates_rewritten(log, node, to);
                }
            }
            _ => {}
        }
    }
}

#[derive(Default)]
struct RewrittenLog {
    rewrites: Vec<Rewrite>,
    /// Each epoch in which an unregistered coordinator has written, and the end of those records. No event shows that it leads.
    unregistered: Lookup<(NodeId, LeaderEpoch), Offset>,
    has_needed_lost_epochs: bool,
    /// When leaders have begun that may lack committed records for one of these reasons.
    leaders: Vec<(Instant, NodeId, &'static Excuse)>,
}

/// Offsets that a leader has lost, and may assign again.
#[derive(Clone, Debug)]
struct Rewrite {
    excuse: &'static Excuse,
    epoch: LeaderEpoch,
    offsets: Range<Offset>,
    /// Whether another replica had some of the lost records.
    was_copied: bool,
    /// The follower with the diverged records, until it leads or its high watermark passes them. Its truncation ends the rewrite.
    unread_on: Option<NodeId>,
    /// The replicas that have truncated their diverged records, each with the committed offset that it must reach again.
    catching_up: Vec<(NodeId, Offset)>,
}

impl Rewrites {
    fn leader_starts(&mut self, scene: Scene<'_>, log: &Partition, epoch: LeaderEpoch, end: Offset) {
        let node = scene.node;
        let excuse = scene.trusts_lossy_leader(log).then_some(&trusted_restarts::EXCUSE);
        let known_from = scene.state::<MisreadEpochs>().lost.get(&(log.id, node)).copied();
        let is_trusted = scene.trusts(log, node);
        // Most partitions never need an entry.
        if excuse.is_none() && known_from.is_none() && !is_trusted && !self.0.contains_key(&log.id) {
            return;
        }
        let own = self.0.entry(log.id).or_default();
        let excuse = excuse.or(own.divergence(log, node).map(|it| it.excuse));
        own.leaders.extend(excuse.map(|it| (scene.at, node, it)));
        if is_trusted {
            own.resumes(log, node, epoch, end, &trusted_restarts::EXCUSE);
        }
        own.exposes(node, end);
        if let Some(known_from) = known_from {
            own.leads_without_epochs(log, node, known_from);
        }
    }
}

impl Replica {
    /// Whether it has lost records in a restart, and has not got them back.
    pub(super) fn lacks_lost_records(&self) -> bool {
        self.lossy || self.lost_to.is_some_and(|to| to > self.end)
    }
}

impl RewrittenLog {
    /// A restarted broker leads in `epoch`, with a log that ends at `from`.
    fn resumes(
        &mut self,
        log: &Partition,
        node: NodeId,
        epoch: LeaderEpoch,
        from: Offset,
        excuse: &'static Excuse,
    ) {
        let Some(own) = log.replica(node).filter(|it| it.lacks_lost_records()) else { return };
        let has_led = log.leaderships.iter().any(|it| (it.node, it.epoch) == (node, epoch))
            || self.unregistered.get(&(node, epoch)).is_some_and(|end| from < *end);
        let others = || log.replicas.iter().filter(|it| it.node != node);
        let ends = others().filter(|it| it.epoch <= epoch).map(|it| it.end);
        let to = ends.chain(own.lost_to).fold(log.committed_log.end, Offset::max);
        let was_copied = others().any(|it| it.end > from);
        let is_known = |it: &Rewrite| it.epoch == epoch && it.offsets.start <= from && to <= it.offsets.end;
        if has_led && from < to && !self.rewrites.iter().any(is_known) {
            self.rewrites.push(Rewrite {
                excuse,
                epoch,
                offsets: from..to,
                was_copied,
                unread_on: None,
                catching_up: Vec::new(),
            });
        }
    }

    /// If the new leader has lost its epochs before `known_from`, it cannot tell followers where their logs depart from its own.
    fn leads_without_epochs(&mut self, log: &Partition, leader: NodeId, known_from: Offset) {
        let unnoticed = log.replicas.iter().filter(|it| it.node != leader).filter_map(|follower| {
            let first = follower.departs(&log.committed_log).filter(|it| it.base < known_from)?;
            let offsets = first.base..follower.end.min(known_from);
            Some(Rewrite {
                excuse: &misread_epochs::EXCUSE,
                epoch: first.epoch,
                offsets,
                was_copied: true,
                unread_on: Some(follower.node),
                catching_up: Vec::new(),
            })
        });
        let before = self.rewrites.len();
        self.rewrites.extend(unnoticed);
        self.has_needed_lost_epochs |= self.rewrites.len() > before;
    }

    /// A replica that has diverged stays in the ISR while it truncates, and then lacks the committed records.
    fn truncates_rewritten(&mut self, log: &Partition, node: NodeId, to: Offset) {
        if let Some(at) = self.diverges_at(log, node) {
            self.rewrites[at].catching_up.push((node, log.high_watermark));
        }
        self.rewrites.retain(|it| it.unread_on != Some(node) || it.offsets.start < to);
    }

    /// The records of `node` below `end` may be read from now on.
    fn exposes(&mut self, node: NodeId, end: Offset) {
        for it in self.rewrites.iter_mut().filter(|it| it.offsets.start < end) {
            it.unread_on.take_if(|it| *it == node);
            it.catching_up.retain(|(other, committed)| *other != node || end < *committed);
        }
    }

    /// The rewrite because of which the replica on `node` differs from the committed log, or still has to copy it again.
    fn divergence(&self, log: &Partition, node: NodeId) -> Option<&Rewrite> {
        let end = log.replica(node)?.end;
        let lacks = |it: &&Rewrite| it.catching_up.iter().any(|it| it.0 == node && end < it.1);
        let rewrites = &self.rewrites;
        self.diverges_at(log, node).map(|at| &rewrites[at]).or_else(|| rewrites.iter().find(lacks))
    }

    /// The index of the rewrite at which the replica on `node` differs from the committed log, or may do so.
    fn diverges_at(&self, log: &Partition, node: NodeId) -> Option<usize> {
        self.rewrites.iter().position(|Rewrite { offsets, .. }| {
            log.replica(node).is_some_and(|replica| match replica.departs(&log.committed_log) {
                Some(first) => first.base < offsets.end && first.end > offsets.start,
                None => replica.opaque && replica.agreed < offsets.end,
            })
        })
    }
}

impl Partition {
    /// Whether one batch of the leader has the records at `first` and at `last`.
    fn has_in_one_batch(&self, first: Offset, last: Offset) -> bool {
        let leader = self.truth.as_ref().and_then(|state| self.replica(state.leader?));
        let batch = |offset| self.committed_log.at(offset);
        batch(first).is_some_and(|it| Some(it) == batch(last))
            || leader.is_some_and(|leader| leader.tail.iter().any(|it| it.base <= first && last < it.end))
    }
}

impl Scene<'_> {
    fn has_rewritten(&self, partition: &Partition, fits: impl FnOnce(&RewrittenLog) -> bool) -> bool {
        self.state::<Rewrites>().0.get(&partition.id).is_some_and(fits)
    }

    /// Whether a leader that has lost its epochs had a follower with other records.
    pub(crate) fn has_needed_lost_epochs(&self) -> bool {
        self.state::<Rewrites>().0.values().any(|it| it.has_needed_lost_epochs)
    }

    /// The excuse of a loss that such a restart has caused.
    pub(super) fn restart_behind(
        &self,
        partition: &Partition,
        loss: &CommittedLoss,
    ) -> Option<&'static Excuse> {
        let state = self.state::<Rewrites>();
        let leaders = &state.0.get(&partition.id)?.leaders;
        leaders.iter().find(|it| (it.0, it.1) == (loss.by.at, loss.by.node)).map(|it| it.2)
    }

    /// Whether a coordinator or a leader may have built its state from other records than the committed ones. This lasts if
    /// replicas have differed, because the judge cannot compare compacted batches.
    pub(super) fn may_have_two_histories(&self, log: &Partition) -> bool {
        self.has_rewritten(log, |own| {
            let differs = || log.replicas.iter().any(|it| own.divergence(log, it.node).is_some());
            own.rewrites.iter().any(|it| it.was_copied || differs())
        })
    }

    fn grants_rewrite(&self, partition: &Partition, fits: impl Fn(&Rewrite) -> bool) -> bool {
        self.has_rewritten(partition, |own| own.rewrites.iter().any(|it| self.grants(it.excuse, fits(it))))
    }

    /// Whether this leader epoch may have two records at `offset`.
    pub(crate) fn is_rewritten(&self, partition: &Partition, epoch: LeaderEpoch, offset: Offset) -> bool {
        self.grants_rewrite(partition, |it| it.epoch == epoch && it.offsets.contains(&offset))
    }

    /// Whether replicas may return different records at `offset`.
    pub(super) fn may_differ_at(&self, partition: &Partition, offset: Offset) -> bool {
        self.grants_rewrite(partition, |it| it.was_copied && it.offsets.contains(&offset))
    }

    /// Whether the replica on `node` first differs from the committed log at a rewritten offset.
    pub(crate) fn has_diverged(&self, partition: &Partition, node: NodeId) -> bool {
        self.has_rewritten(partition, |own| {
            own.divergence(partition, node).is_some_and(|it| self.grants(it.excuse, true))
        })
    }

    /// Whether a replica did so when it began to lead, at `since` or later. Its log has taken the place of the committed one.
    pub(crate) fn has_led_diverged(&self, partition: &Partition, since: Instant) -> bool {
        self.has_rewritten(partition, |own| {
            own.leaders.iter().any(|(at, _, excuse)| self.grants(excuse, *at >= since))
        })
    }

    /// Whether the follower on `node` cannot append the leader's next batch, because its own log ends inside it.
    pub(super) fn stops_at_rewrite(&self, partition: &Partition, node: NodeId) -> bool {
        self.grants_rewrite(partition, |it| {
            let end = partition.replica(node).map(|replica| replica.end);
            end.is_some_and(|end| {
                it.offsets.start < end
                    && end.before().is_some_and(|last| partition.has_in_one_batch(last, end))
            })
        })
    }

    /// Whether such a follower has left the high watermark inside the batch at `next`. A fetch returns only whole batches.
    pub(crate) fn waits_for_half_a_batch(&self, partition: &Partition, next: Offset) -> bool {
        let mark = partition.high_watermark;
        next < mark
            && partition.has_in_one_batch(next, mark)
            && partition.replicas.iter().any(|it| it.end == mark && self.stops_at_rewrite(partition, it.node))
    }
}

#[cfg(test)]
mod tests {
    use trial_model::time::Timestamp;
    use trial_trace::world_event::{Phase, Stop};

    use super::{Event, LeaderEpoch, Offset};
    use crate::testing::*;

    /// Broker 1 loses @1, and writes a batch from there to `end`. Its followers keep their @1, so the high watermark stays at 2.
    #[test]
    fn a_consumer_may_wait_only_before_a_rewritten_batch_that_the_high_watermark_cuts() {
        for (end, registers, waits_at) in [(3, false, vec![1]), (2, false, vec![]), (3, true, vec![])] {
            let mut bench = Bench::of("consumers_reach_the_end").begun();
            bench.named("__consumer_offsets").replicated(0, 1, 7, &[2, 3]).hw(1, 1, 1, &[1, 2, 3]);
            bench.replicated(1, 1, 8, &[2, 3]);
            bench.stop(b(1), Stop::PowerLoss).start(b(1)).recovered(1, 1, Some(7));
            if registers {
                bench.receives_broker_epoch(1);
            }
            let rewrite = Event::Appended {
                partition: P,
                role: Leader,
                base: Offset(1),
                end: Offset(end),
                epoch: LeaderEpoch(1),
                crc: 9,
                producer: None,
                control: false,
                max_timestamp: Timestamp(0),
            };
            bench.say(b(1), rewrite).elect(1, 2, &[1, 2, 3]).leads(1, 2).hw(1, 2, 2, &[1, 2, 3]);
            bench
                .say(C1, Event::Assigned { partitions: vec![P] })
                .read(C1, 0, P1, 0)
                .phase(Phase::Settle)
                .wait(5);
            assert!(bench.unsettled().is_empty(), "`partitions_have_leaders` judges an unregistered leader");
            bench.registered(1, 99).receives_broker_epoch(1).unfence(1);
            assert_eq!(bench.unsettled().is_empty(), waits_at == [1], "{end}, {registers}");
            let scene = bench.judge.scene();
            let partition = scene.cluster.partition(P).unwrap();
            let excused = (0..=end).filter(|next| scene.waits_for_half_a_batch(partition, Offset(*next)));
            assert_eq!(excused.collect::<Vec<_>>(), waits_at, "{end}, {registers}");
        }
    }
}
