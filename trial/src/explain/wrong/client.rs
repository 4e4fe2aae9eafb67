//! Wrong decisions of clients, and wrong answers to them: those that contradict what the client knew.

use std::collections::{BTreeMap, VecDeque};

use trial_model::{
    event::Event,
    protocol::{ErrorCode, api::produce::Acks},
    record::batch::ProducerStamp,
    time::Instant,
    units::{LeaderEpoch, NodeId, Offset, ProducerId, TopicPartition},
};
use trial_sim::{check::ClientInfo, trace::world_event::WorldEvent};

use super::{
    super::record::{MessageContent, StepId},
    Mistake, Place, Wrong,
    search::Scene,
};
use crate::report::words::seconds;

/// A batch that was sent.
#[derive(Clone, Copy)]
struct SentBatch {
    stamp: ProducerStamp,
    content: u64,
    transactional: bool,
    step: StepId,
    at: Instant,
}

/// The latest batches that producers have sent to a partition.
#[derive(Default)]
struct SentBatches {
    order: VecDeque<SentBatch>,
    /// The last batch with each stamp.
    by_stamp: BTreeMap<ProducerStamp, SentBatch>,
    /// The last batch with each content.
    by_content: BTreeMap<(ProducerId, u64), SentBatch>,
}

/// How many batches are remembered of a partition: more than a producer sends within `delivery.timeout.ms`.
const REMEMBERED: usize = 16_384;

impl SentBatches {
    fn push(&mut self, batch: SentBatch) {
        self.order.push_back(batch);
        self.by_stamp.insert(batch.stamp, batch);
        self.by_content.insert((batch.stamp.id, batch.content), batch);
        if self.order.len() > REMEMBERED
            && let Some(old) = self.order.pop_front()
        {
            if self.by_stamp.get(&old.stamp).is_some_and(|batch| batch.step == old.step) {
                self.by_stamp.remove(&old.stamp);
            }
            let key = (old.stamp.id, old.content);
            if self.by_content.get(&key).is_some_and(|batch| batch.step == old.step) {
                self.by_content.remove(&key);
            }
        }
    }
}

/// A batch that its producer sent again under another sequence number.
#[derive(Clone, Copy)]
struct Renumbered {
    from: ProducerStamp,
    to: ProducerStamp,
    step: StepId,
    at: Instant,
}

/// A batch in the log of a partition.
#[derive(Clone, Copy)]
struct AppendedBatch {
    stamp: ProducerStamp,
    base: Offset,
    end: Offset,
    entry: Option<usize>,
}

/// What earlier events said.
#[derive(Default)]
pub(super) struct Memory {
    /// The leader epochs that each client has learned.
    epochs: BTreeMap<(NodeId, TopicPartition), (LeaderEpoch, usize)>,
    /// The end offsets that each client was told.
    ends: BTreeMap<(NodeId, TopicPartition), (Offset, usize)>,
    /// How many offsets each client was told since it started.
    answers: BTreeMap<NodeId, u64>,
    /// The batches that producers have sent.
    sent: BTreeMap<TopicPartition, SentBatches>,
    looked_at: StepId,
    /// For each partition, the last batches that got new sequence numbers.
    renumbered: BTreeMap<TopicPartition, VecDeque<Renumbered>>,
    /// For producers that may have only one request in flight: the content of the unanswered batch, and when it was
    /// sent.
    open: BTreeMap<(NodeId, TopicPartition), (u64, Instant)>,
    /// A batch that seems to have been sent too early. Dropped if the same step reports that the previous batch failed.
    suspended: Option<(StepId, Wrong)>,
    /// The last step in which a leader refused a batch as too large. The producer then splits it, and the first part
    /// keeps its sequence number.
    too_large: BTreeMap<TopicPartition, StepId>,
    /// The batches of each producer in each log.
    appended: BTreeMap<(TopicPartition, ProducerId), VecDeque<AppendedBatch>>,
}

impl Memory {
    /// Forgets what a stopped client knew.
    pub(super) fn world(&mut self, event: &WorldEvent) {
        if let WorldEvent::NodeStopped { node, .. } = event {
            self.epochs.retain(|(of, _), _| of != node);
            self.ends.retain(|(of, _), _| of != node);
            self.answers.remove(node);
            self.open.retain(|(of, _), _| of != node);
        }
    }

    pub(super) fn look(&mut self, scene: &Scene<'_>, event: &Event) -> Option<Wrong> {
        let sends = self.sends(scene);
        let found = match event {
            Event::MetadataLearned { partition, epoch, leader } => {
                self.learn(scene, *partition, *epoch, *leader)
            }
            Event::OffsetListed { partition, latest, offset, asked_after } => {
                let answers = self.answers.entry(scene.node).or_default();
                // Of two requests in flight, the later answer may have the older offset.
                let newest = *asked_after == *answers;
                *answers += 1;
                offset.filter(|_| *latest && newest).and_then(|offset| self.listed(scene, *partition, offset))
            }
            _ => None,
        };
        match event {
            Event::Appended { partition, base, end, epoch, producer: Some(stamp), .. }
                if !scene.is_past(*partition, *epoch) =>
            {
                let list = self.appended.entry((*partition, stamp.id)).or_default();
                if list.iter().rev().take(64).all(|other| other.stamp != *stamp) {
                    let entry = scene.noted();
                    list.push_back(AppendedBatch { stamp: *stamp, base: *base, end: *end, entry });
                    if list.len() > REMEMBERED {
                        list.pop_front();
                    }
                }
            }
            // Records that the new leader lacks are no longer in the log.
            Event::LeaderStarted { partition, log_end, .. } => {
                let of_partition = self.appended.iter_mut().filter(|((id, _), _)| id == partition);
                of_partition.for_each(|(_, list)| list.retain(|batch| batch.end <= *log_end));
            }
            Event::ProduceAnswered { partition, error: Some(ErrorCode::MessageTooLarge), .. } => {
                self.too_large.insert(*partition, scene.step);
            }
            // A response that names its topic without an id is not recorded.
            Event::RecordAcked { partition, .. } => {
                let is_earlier = |(_, at): &(u64, Instant)| *at < scene.at;
                if self.open.get(&(scene.node, *partition)).is_some_and(is_earlier) {
                    self.open.remove(&(scene.node, *partition));
                }
            }
            Event::RecordFailed { partition, .. } => {
                self.open.retain(|(of, id), _| *of != scene.node || partition.is_some_and(|it| it != *id));
                self.suspended.take_if(|(step, _)| *step == scene.step);
            }
            _ => {}
        }
        let early = self.suspended.take_if(|(step, _)| *step != scene.step).map(|(_, wrong)| wrong);
        sends.or(found).or(early)
    }

    /// Looks at every batch sent up to this event: does a batch reuse a sequence number, or send old records under a
    /// new number?
    fn sends(&mut self, scene: &Scene<'_>) -> Option<Wrong> {
        let steps = &scene.record.steps;
        let mut found = None;
        while self.looked_at < steps.len()
            && (steps[self.looked_at].at, self.looked_at) <= (scene.at, scene.step)
        {
            let step = &steps[self.looked_at];
            for got in &step.got {
                if let MessageContent::Produced { partition } = got {
                    self.open.remove(&(step.node, *partition));
                }
            }
            for sent in &step.sent {
                let MessageContent::Batch { partition, stamp, content, transactional, .. } = sent else {
                    continue;
                };
                self.queue(scene, *partition, self.looked_at, *content);
                let Some(stamp) = stamp else {
                    found = found.or_else(|| unnumbered(scene, *partition, self.looked_at));
                    continue;
                };
                let batch = SentBatch {
                    stamp: *stamp,
                    content: *content,
                    transactional: *transactional,
                    step: self.looked_at,
                    at: step.at,
                };
                found = found.or_else(|| self.send(scene, *partition, batch));
                self.sent.entry(*partition).or_default().push(batch);
            }
            self.looked_at += 1;
        }
        found
    }

    /// Notes a batch of a producer that may have only one request in flight. The previous batch must have been
    /// answered.
    fn queue(&mut self, scene: &Scene<'_>, id: TopicPartition, step: StepId, content: u64) {
        let by = &scene.record.steps[step];
        // With `acks=0` the leader does not answer.
        let has_answers = |client: &ClientInfo| client.acks != Acks::None;
        let client = scene.setup.client(by.node);
        let one = client.is_some_and(|client| client.max_in_flight == 1 && has_answers(client));
        if !one {
            return;
        }
        let Some((open, at)) = self.open.insert((by.node, id), (content, by.at)) else { return };
        let is_of_former_process = scene.cluster.process(by.node).is_some_and(|it| at < it.since);
        if open == content || is_of_former_process {
            return;
        }
        let wrong = Wrong {
            mistake: Mistake::SentBeforeAnswer,
            place: Place::Step(step),
            at: by.at,
            node: by.node,
            partition: Some(id),
            what: format!(
                "{} sent a batch to {} before the one before it was answered",
                scene.name(by.node),
                scene.part(id)
            ),
            but: format!(
                "the batch of {}s was still in flight, and max.in.flight.requests.per.connection is 1",
                seconds(at.0, 3)
            ),
            mark: format!("the batch of {}s has no answer", seconds(at.0, 3)),
            against: None,
        };
        self.suspended.get_or_insert((step, wrong));
    }

    fn send(&mut self, scene: &Scene<'_>, id: TopicPartition, batch: SentBatch) -> Option<Wrong> {
        let step = &scene.record.steps[batch.step];
        let before = self.sent.get(&id)?;
        let SentBatch { stamp, content, .. } = batch;
        let name = scene.name(step.node);
        let numbered = format!("sequence {} of epoch {}", stamp.base_sequence, stamp.epoch);
        // If a leader refused a batch as too large after `other` was sent, the producer may have split `other`. The
        // first part keeps the number.
        let may_be_split = |other: &SentBatch| self.too_large.get(&id).is_some_and(|at| *at > other.step);
        // The leader of an unclean election may have lost a batch, so the producer numbers it anew, or uses the number for
        // another one. A later election may restore the old copy.
        let lost = |known: &trial_sim::judge::mirror::Partition| {
            known.rules.may_be_unclean() && !known.losses.is_empty()
        };
        let has_lost = scene.cluster.partition(id).is_some_and(lost);
        // A transaction in which a batch has failed is aborted. Its next batches get the numbers of the failed one.
        let is_free = has_lost || batch.transactional;
        let same_number = before.by_stamp.get(&stamp).filter(|other| other.content != content && !is_free);
        if let Some(other) = same_number.filter(|other| !may_be_split(other)) {
            return Some(Wrong {
                mistake: Mistake::ReusedSequence,
                place: Place::Step(batch.step),
                at: step.at,
                node: step.node,
                partition: Some(id),
                what: format!("{name} sent new records to {} under {numbered}", scene.part(id)),
                but: format!(
                    "other records have had that sequence number since {}s, and may be in the log",
                    seconds(other.at.0, 3)
                ),
                mark: "the sequence is taken".into(),
                against: None,
            });
        }
        self.renumbers(scene, id, batch, has_lost)
    }

    /// A producer may have given a batch another number. That is wrong if it changes the order of its batches, or if the
    /// log already has the batch.
    fn renumbers(
        &mut self,
        scene: &Scene<'_>,
        id: TopicPartition,
        batch: SentBatch,
        has_lost: bool,
    ) -> Option<Wrong> {
        let step = &scene.record.steps[batch.step];
        let before = self.sent.get(&id)?;
        let SentBatch { stamp, content, .. } = batch;
        let name = scene.name(step.node);
        let other = *before.by_content.get(&(stamp.id, content)).filter(|other| other.stamp != stamp)?;
        let this = Renumbered { from: other.stamp, to: stamp, step: batch.step, at: step.at };
        if let Some(first) = self.note_renumbered(id, this) {
            return Some(Wrong {
                place: Place::Step(first.step),
                at: first.at,
                mistake: Mistake::RenumberedOutOfOrder,
                node: step.node,
                partition: Some(id),
                what: format!(
                    "{name} changed the order of its batches for {} when it gave them new sequences",
                    scene.part(id)
                ),
                but: format!(
                    "sequence {} became {}, but the later {} became {}",
                    this.from.base_sequence,
                    this.to.base_sequence,
                    first.from.base_sequence,
                    first.to.base_sequence
                ),
                mark: format!("an earlier batch got {}", this.to.base_sequence),
                against: None,
            });
        }
        // The log must not already have the batch under its old number.
        let there = self.appended.get(&(id, stamp.id))?;
        let AppendedBatch { base, end, entry, .. } =
            there.iter().rev().find(|held| held.stamp == other.stamp)?;
        // A producer may send to a deleted topic and to the new one with the same name, where its numbers do not fit.
        if has_lost || scene.cluster.has_namesake(id.topic) {
            return None;
        }
        let numbered = format!("sequence {} of epoch {}", stamp.base_sequence, stamp.epoch);
        Some(Wrong {
            mistake: Mistake::RenumberedAppended,
            place: Place::Step(batch.step),
            at: step.at,
            node: step.node,
            partition: Some(id),
            what: format!("{name} sent a batch to {} again with a new number, {numbered}", scene.part(id)),
            but: format!(
                "with its first number, {} of epoch {}, it was already @{base}..{end}",
                other.stamp.base_sequence, other.stamp.epoch
            ),
            mark: format!("it is already @{base}..{end}"),
            against: *entry,
        })
    }

    /// Remembers a batch with a new number. Returns an earlier one that has changed its place with this one.
    fn note_renumbered(&mut self, id: TopicPartition, this: Renumbered) -> Option<Renumbered> {
        let list = self.renumbered.entry(id).or_default();
        let overtaken = list.iter().find(|first| {
            (first.from.id, first.from.epoch, first.to.epoch)
                == (this.from.id, this.from.epoch, this.to.epoch)
                && first.from.base_sequence > this.from.base_sequence
                && first.to.base_sequence < this.to.base_sequence
        });
        if let Some(first) = overtaken {
            return Some(*first);
        }
        list.push_back(this);
        if list.len() > 64 {
            list.pop_front();
        }
        None
    }

    fn learn(
        &mut self,
        scene: &Scene<'_>,
        id: TopicPartition,
        epoch: LeaderEpoch,
        leader: Option<NodeId>,
    ) -> Option<Wrong> {
        // A client forgets the epochs of a topic when its name gets another id.
        let topic = scene.cluster.first_namesake(id.topic);
        if scene.cluster.has_namesake(topic) {
            let is_replaced =
                |it: &TopicPartition| it.topic != id.topic && scene.cluster.first_namesake(it.topic) == topic;
            self.epochs.retain(|(of, it), _| *of != scene.node || !is_replaced(it));
        }
        let known = self.epochs.insert((scene.node, id), (epoch, scene.entry));
        // A client forgets a deleted topic, and a broker with old metadata may tell it of the topic again.
        let (before, entry) =
            known.filter(|(before, _)| *before > epoch && !scene.cluster.is_deleted(id.topic))?;
        let led = leader.map_or_else(|| "no broker".into(), |leader| scene.name(leader));
        scene.wrong(
            Mistake::AcceptedOlderEpoch,
            Some(id),
            format!(
                "{} accepted {led} as the leader of {} in epoch {epoch}",
                scene.name(scene.node),
                scene.part(id)
            ),
            format!("it already knew epoch {before}"),
            format!("it knew epoch {before}"),
            Some(entry),
        )
    }

    /// A broker returns a lower end offset than the client already knew.
    fn listed(&mut self, scene: &Scene<'_>, id: TopicPartition, offset: Offset) -> Option<Wrong> {
        let partition = scene.cluster.partition(id)?;
        // A former leader that has not heard of an unclean election tells the end of a log that does not count.
        let heard = scene.cluster.groups.heard.get(scene.node, id);
        if heard.is_some_and(|(_, epoch)| !partition.lawful(*epoch)) {
            return None;
        }
        let known = self.ends.insert((scene.node, id), (offset, scene.entry));
        let (before, entry) = known.filter(|(before, _)| *before > offset)?;
        let isolated = scene.setup.client(scene.node).is_some_and(|client| client.read_committed);
        // The last stable offset goes back if a new leader lacks the marker of a transaction.
        let is_excused = isolated && !partition.losses.is_empty()
            || scene.judged.excuses_lower_end(partition, before, offset, isolated)
            || scene.cluster.is_ambiguous(id.topic);
        if partition.high_watermark < before || is_excused {
            return None;
        }
        let answered = scene.record.steps[scene.step].cause?;
        let by = &scene.record.steps[answered];
        Some(Wrong {
            mistake: Mistake::ToldLowerEnd,
            place: Place::Step(answered),
            at: by.at,
            node: by.node,
            partition: Some(id),
            what: format!(
                "{} told {} that {} ends at {offset}",
                scene.name(by.node),
                scene.name(scene.node),
                scene.part(id)
            ),
            but: format!("the client already knew {before}, which is committed"),
            mark: format!("committed up to {before}"),
            against: Some(entry),
        })
    }
}

/// An idempotent producer sends records without sequence numbers, so the leader cannot recognise a retry.
fn unnumbered(scene: &Scene<'_>, id: TopicPartition, step: StepId) -> Option<Wrong> {
    let by = &scene.record.steps[step];
    scene.setup.client(by.node).filter(|client| client.idempotent)?;
    Some(Wrong {
        mistake: Mistake::SentWithoutSequence,
        place: Place::Step(step),
        at: by.at,
        node: by.node,
        partition: Some(id),
        what: format!("{} sent records to {} without sequence numbers", scene.name(by.node), scene.part(id)),
        but: "the producer is idempotent, and the leader cannot recognise a retry of these records".into(),
        mark: "it is idempotent".into(),
        against: None,
    })
}
