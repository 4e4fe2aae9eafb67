//! Wrong decisions about transactions outside of their coordinator: those of partition leaders, group coordinators and
//! producers.

use std::collections::BTreeMap;

use trial_model::{
    event::{Event, ReplicaRole},
    protocol::{ApiKey, ErrorCode, transactions::TransactionResult},
    record::batch::ProducerStamp,
    time::Instant,
    units::{GroupId, LeaderEpoch, NodeId, Offset, ProducerEpoch, ProducerId, TopicPartition},
};
use trial_sim::{
    check::Violation,
    judge::mirror::Partition,
    trace::{InputKind, names::RunNames, world_event::WorldEvent},
};

use super::{
    super::record::{CausalTrace, EventSource},
    Mistake, Place, Wrong,
    search::Scene,
};
use crate::report::words::seconds;

/// A transaction in the log of a partition that has no marker yet.
#[derive(Clone, Copy)]
struct OpenTransaction {
    epoch: ProducerEpoch,
    first: Offset,
    entry: Option<usize>,
}

/// The transaction of an application.
#[derive(Clone, Copy, Default)]
struct ApplicationTransaction {
    /// Whether the application has asked to end it.
    ending: bool,
    /// The first record that could not be sent.
    failed: Option<(Instant, Option<usize>)>,
}

/// What a transaction commits for a group.
type PendingKey = (GroupId, TopicPartition);

/// An offset that a transaction commits.
#[derive(Clone, Copy)]
struct PendingOffset {
    producer: ProducerId,
    /// The event in which the coordinator accepted it.
    entry: usize,
    /// The coordinator's log, and where that ended then.
    log: Option<(TopicPartition, Offset)>,
}

/// What earlier events said.
#[derive(Default)]
pub(super) struct Memory {
    /// The open transaction of each producer in each log.
    open: BTreeMap<(TopicPartition, ProducerId), OpenTransaction>,
    /// The latest marker of each producer in each log: the epoch of its coordinator, and its event.
    markers: BTreeMap<(TopicPartition, ProducerId), (LeaderEpoch, Option<usize>)>,
    /// The last transaction that each producer has ended in each log, and the offset of its marker.
    ended: BTreeMap<(TopicPartition, ProducerId), (OpenTransaction, Offset)>,
    /// The transaction that each application has begun last and not ended.
    applications: BTreeMap<NodeId, ApplicationTransaction>,
    /// The client that has each producer id.
    clients: BTreeMap<ProducerId, NodeId>,
    /// The offset that a transaction has committed last.
    pending: BTreeMap<PendingKey, PendingOffset>,
    /// The pending offsets of partitions whose committed offset a client has asked for.
    asked: BTreeMap<(NodeId, TopicPartition), usize>,
}

impl Memory {
    pub(super) fn world(&mut self, event: &WorldEvent) {
        if let WorldEvent::NodeStopped { node, .. } = event {
            self.applications.remove(node);
            self.asked.retain(|(of, _), _| of != node);
        }
    }

    pub(super) fn look(&mut self, scene: &Scene<'_>, event: &Event) -> Option<Wrong> {
        match event {
            Event::TransactionBegan { partition, producer, epoch, first } => {
                let begun = OpenTransaction { epoch: *epoch, first: *first, entry: scene.noted() };
                self.open.insert((*partition, *producer), begun);
                began(scene, *partition, *producer, *first)
            }
            Event::Appended {
                partition,
                role: ReplicaRole::Leader,
                base,
                producer: Some(stamp),
                control: false,
                ..
            } => self.joined(scene, *partition, *stamp, *base),
            Event::MarkerAppended { partition, producer, coordinator, result, at, first, .. } => {
                let ended = first.is_some().then_some((*result, *at));
                self.marked(scene, (*partition, *producer), *coordinator, ended)
            }
            Event::DuplicateAnswered { partition, producer, base } => {
                self.repeated(scene, *partition, *producer, *base)
            }
            Event::ReadServed { partition, reader, replica: false, from, end, .. } => {
                served(scene, *partition, *reader, (*from, *end))
            }
            Event::OffsetPending { group, partition, offset, producer, .. } => {
                let log = log_end_of_coordinator(scene, group);
                let pending = PendingOffset { producer: *producer, entry: scene.entry, log };
                // What a former coordinator accepts is never committed.
                if log.is_none_or(|(log, _)| leads(scene, log)) {
                    self.pending.insert((group.clone(), *partition), pending);
                }
                self.accepted(scene, group, (*partition, *offset), *producer)
            }
            Event::PendingOffsetsEnded { group, producer, .. } => {
                self.pending.retain(|(of, _), it| of != group || it.producer != *producer);
                None
            }
            // A new coordinator may lack the last records of the former one.
            Event::CoordinatorLoaded { partition, end, .. } => {
                self.pending.retain(|_, it| it.log.is_none_or(|(log, at)| log != *partition || at < *end));
                None
            }
            Event::CommittedAsked { group, partitions } => {
                for partition in partitions {
                    match self.pending.get(&(group.clone(), *partition)) {
                        Some(it) => drop(self.asked.insert((scene.node, *partition), it.entry)),
                        None => drop(self.asked.remove(&(scene.node, *partition))),
                    }
                }
                None
            }
            Event::CommittedTold { group, partition, offset } => self.told(scene, group, *partition, *offset),
            _ => self.of_client(scene, event),
        }
    }

    /// A leader appends records to a transaction that another producer epoch has begun.
    fn joined(
        &self,
        scene: &Scene<'_>,
        id: TopicPartition,
        stamp: ProducerStamp,
        base: Offset,
    ) -> Option<Wrong> {
        let open = self.open.get(&(id, stamp.id)).filter(|open| open.epoch < stamp.epoch)?;
        if !leads(scene, id) || is_doubtful(scene, id) {
            return None;
        }
        let (by, name) = (scene.name(scene.node), scene.part(id));
        scene.wrong(
            Mistake::JoinedEndedTransaction,
            Some(id),
            format!(
                "{by} appended @{base} to {name}, as part of the transaction that begins @{}",
                open.first
            ),
            format!(
                "that transaction belongs to producer epoch {}, and the records to epoch {}",
                open.epoch, stamp.epoch
            ),
            "it belongs to the next transaction".into(),
            open.entry,
        )
    }

    /// A leader takes a new batch for one of an earlier transaction.
    fn repeated(
        &self,
        scene: &Scene<'_>,
        id: TopicPartition,
        stamp: ProducerStamp,
        base: Offset,
    ) -> Option<Wrong> {
        let (ended, marker) = self.ended.get(&(id, stamp.id))?;
        if stamp.epoch <= ended.epoch || !(ended.first..*marker).contains(&base) || is_doubtful(scene, id) {
            return None;
        }
        scene.wrong(
            Mistake::AnsweredNewAsDuplicate,
            Some(id),
            format!(
                "{} answered sequence {} of producer {} epoch {} as a duplicate @{base}",
                scene.name(scene.node),
                stamp.base_sequence,
                stamp.id,
                stamp.epoch
            ),
            format!("@{base} belongs to an earlier transaction, of producer epoch {}", ended.epoch),
            format!("@{base} is of epoch {}", ended.epoch),
            ended.entry,
        )
    }

    /// A leader appends a marker of a former coordinator.
    fn marked(
        &mut self,
        scene: &Scene<'_>,
        key: (TopicPartition, ProducerId),
        coordinator: LeaderEpoch,
        ended: Option<(TransactionResult, Offset)>,
    ) -> Option<Wrong> {
        if let (Some(open), Some((_, at))) = (self.open.remove(&key), ended) {
            self.ended.insert(key, (open, at));
        }
        let before = self.markers.insert(key, (coordinator, scene.noted()));
        let ((newer, entry), (result, at)) = (before.filter(|(it, _)| *it > coordinator)?, ended?);
        if !leads(scene, key.0) {
            return None;
        }
        scene.wrong(
            Mistake::AcceptedOldMarker,
            Some(key.0),
            format!(
                "{} ended a transaction in {} with {result} @{at}, for the coordinator of epoch {coordinator}",
                scene.name(scene.node),
                scene.part(key.0)
            ),
            format!("the last marker came from the coordinator of epoch {newer}"),
            format!("the coordinator is in epoch {newer}"),
            entry,
        )
    }

    /// A group coordinator accepts offsets from a producer whose partition another member already owns.
    fn accepted(
        &self,
        scene: &Scene<'_>,
        group: &GroupId,
        (id, offset): (TopicPartition, Offset),
        producer: ProducerId,
    ) -> Option<Wrong> {
        let client = *self.clients.get(&producer)?;
        let groups = &scene.cluster.groups;
        let since = groups.owner(client).map(|owner| owner.since);
        let now = groups.holders(group, id).find(|it| it.node != client && Some(it.since) > since)?;
        scene.wrong(
            Mistake::AcceptedFormerMember,
            Some(id),
            format!(
                "{} accepted @{offset} of {} for {group} from {}",
                scene.name(scene.node),
                scene.part(id),
                scene.name(client)
            ),
            format!("{} owns the partition since {}s", scene.name(now.node), seconds(now.since.0, 3)),
            format!("{} owns it", scene.name(now.node)),
            None,
        )
    }

    /// A client was told an offset that a transaction was about to replace.
    fn told(
        &mut self,
        scene: &Scene<'_>,
        group: &GroupId,
        id: TopicPartition,
        offset: Option<Offset>,
    ) -> Option<Wrong> {
        let asked = self.asked.remove(&(scene.node, id))?;
        let PendingOffset { producer, entry, .. } = *self.pending.get(&(group.clone(), id))?;
        let answered = scene.record.steps[scene.step].cause?;
        let coordinator = &scene.record.steps[answered];
        if entry != asked {
            return None;
        }
        let offset = offset.map_or("no offset".into(), |offset| format!("@{offset}"));
        let client = self.clients.get(&producer).map_or("a producer".into(), |node| scene.name(*node));
        Some(Wrong {
            mistake: Mistake::ToldUnstableOffset,
            place: Place::Step(answered),
            at: coordinator.at,
            node: coordinator.node,
            partition: Some(id),
            what: format!(
                "{} told {} that {group} has committed {offset} in {}",
                scene.name(coordinator.node),
                scene.name(scene.node),
                scene.part(id)
            ),
            but: format!("a transaction of {client} was about to commit another offset"),
            mark: "a transaction is about to replace it".into(),
            against: Some(entry),
        })
    }

    /// A producer goes on with a transaction that it should have aborted.
    fn of_client(&mut self, scene: &Scene<'_>, event: &Event) -> Option<Wrong> {
        let node = scene.node;
        match event {
            Event::TransactionOpened { .. } => {
                self.applications.insert(node, ApplicationTransaction::default());
                None
            }
            // A producer that is closing takes no record into its transaction.
            Event::RecordFailed { partition: None, error: ErrorCode::InvalidRequest, .. } => None,
            Event::RecordFailed { .. } => {
                if let Some(open) = self.applications.get_mut(&node) {
                    open.failed.get_or_insert((scene.at, scene.noted()));
                }
                None
            }
            Event::TransactionEnding { result, .. } => {
                if let Some(open) = self.applications.get_mut(&node) {
                    open.ending = true;
                    if *result == TransactionResult::Abort {
                        self.applications.remove(&node);
                    }
                }
                None
            }
            Event::TransactionFailed { .. } => {
                self.applications.remove(&node);
                None
            }
            Event::TransactionEnded { result: TransactionResult::Commit, .. } => {
                let (at, entry) = self.applications.remove(&node)?.failed?;
                scene.wrong(
                    Mistake::CommittedIncomplete,
                    None,
                    format!("{} committed its transaction", scene.name(node)),
                    format!("a record of the transaction had failed at {}s", seconds(at.0, 3)),
                    "one of its records had failed".into(),
                    entry,
                )
            }
            Event::ProducerEpochRaised { id, epoch } => {
                self.clients.insert(*id, node);
                let open = self.applications.get(&node).filter(|open| !open.ending)?;
                scene.wrong(
                    Mistake::RaisedEpochInTransaction,
                    None,
                    format!(
                        "{} got producer epoch {epoch} in the middle of a transaction and went on",
                        scene.name(node)
                    ),
                    "the coordinator has aborted everything that was sent before".into(),
                    "the first part is aborted".into(),
                    open.failed.and_then(|(_, entry)| entry),
                )
            }
            _ => None,
        }
    }
}

/// Whether the node that states an event is the elected leader of a partition.
fn leads(scene: &Scene<'_>, id: TopicPartition) -> bool {
    let truth = scene.cluster.partition(id).and_then(|partition| partition.truth.as_ref());
    truth.is_some_and(|truth| truth.leader == Some(scene.node))
}

/// The log of a group's coordinator, and where it ends on the node that states an event.
fn log_end_of_coordinator(scene: &Scene<'_>, group: &GroupId) -> Option<(TopicPartition, Offset)> {
    let (log, ..) = scene.cluster.groups.group(group)?.coordinator;
    Some((log, scene.cluster.partition(log)?.replica(scene.node)?.end))
}

/// Whether a partition or a coordinator has lost what it knew of transactions. These then end in any way.
fn is_doubtful(scene: &Scene<'_>, id: TopicPartition) -> bool {
    let lacks = |it: &Partition| !it.losses.is_empty() || scene.judged.may_lack_markers(it);
    scene.cluster.partition(id).is_some_and(lacks) || scene.judged.has_lost_transaction_state()
}

/// A leader begins a transaction although its coordinator does not count this partition to any transaction.
fn began(scene: &Scene<'_>, id: TopicPartition, producer: ProducerId, first: Offset) -> Option<Wrong> {
    let known = scene.cluster.transactions.of_producer(producer)?;
    // A new coordinator reports only what it changes.
    let is_former = scene.cluster.groups.is_former(known.by, known.coordinator);
    // A coordinator knows partitions by name, so it may have added this one while another topic, or none, had the name.
    let may_be_added = known.partitions.contains(&id) || scene.cluster.is_ambiguous(id.topic);
    if may_be_added || is_former || !leads(scene, id) || is_doubtful(scene, id) {
        return None;
    }
    let (by, name) = (scene.name(scene.node), scene.part(id));
    scene.wrong(
        Mistake::BeganEndedTransaction,
        Some(id),
        format!("{by} appended @{first} to {name} and began a transaction of {}", known.id),
        format!(
            "{} is {} since {}s at its coordinator, without this partition",
            known.id,
            known.state,
            seconds(known.at.0, 3)
        ),
        "its coordinator knows of no such transaction".into(),
        None,
    )
}

/// A leader returns records of an open transaction to a consumer that reads only committed ones.
fn served(
    scene: &Scene<'_>,
    id: TopicPartition,
    reader: NodeId,
    (from, end): (Offset, Offset),
) -> Option<Wrong> {
    let reads_committed = scene.setup.client(reader).is_some_and(|client| client.read_committed);
    if !reads_committed || end <= from || !leads(scene, id) {
        return None;
    }
    let partition = scene.cluster.partition(id)?;
    // A replica that has begun anew at the start of its leader's log does not know an older transaction.
    let is_known = |(_, first, _): &(_, Offset, _)| end > *first && !partition.may_return_deleted(*first);
    let (producer, first, since) = partition.transactions.first_open().filter(is_known)?;
    if is_doubtful(scene, id) {
        return None;
    }
    let known = scene.cluster.transactions.of_producer(producer);
    let of = known.map_or(format!("producer {producer}"), |known| known.id.to_string());
    scene.wrong(
        Mistake::ServedOpenTransaction,
        Some(id),
        format!(
            "{} returned @{from}..{end} of {} to {}, which reads committed records only",
            scene.name(scene.node),
            scene.part(id),
            scene.name(reader)
        ),
        format!("the transaction of {of} that begins @{first} is open since {}s", seconds(since.0, 3)),
        format!("@{first} is undecided"),
        None,
    )
}

/// The leader that added records to a transaction which had ended, if a transaction hangs and its coordinator had made no
/// wrong decision before.
pub(super) fn reopened(violation: &Violation, all: &[Wrong]) -> Option<Wrong> {
    let reopens = |wrong: &Wrong| {
        matches!(wrong.mistake, Mistake::BeganEndedTransaction | Mistake::JoinedEndedTransaction)
    };
    let ends_wrongly = |wrong: &Wrong| {
        matches!(
            wrong.mistake,
            Mistake::EndedOtherTransaction
                | Mistake::AbortedWithoutFencing
                | Mistake::DecidedTwice
                | Mistake::CompletedOpenTransaction
        )
    };
    let first = all.iter().find(|wrong| reopens(wrong) || ends_wrongly(wrong));
    first.filter(|wrong| violation.check == "no_hanging_transactions" && reopens(wrong)).cloned()
}

/// A leader that refuses a marker which it has already appended: the coordinator sends it again because it got no
/// answer.
pub(super) fn omitted(record: &CausalTrace, names: &RunNames, violation: &Violation) -> Option<Wrong> {
    if violation.check != "no_hanging_transactions" {
        return None;
    }
    let id = violation.partition?;
    let (marked, leader) =
        record.entries.iter().enumerate().rev().find_map(|(nth, entry)| match entry.event()? {
            (leader, Event::MarkerAppended { partition, .. }) if *partition == id => Some((nth, leader)),
            _ => None,
        })?;
    // The marker belongs to the transaction that the coordinator still ends.
    let decided = record.entries.iter().rposition(|entry| match entry.event() {
        Some((_, Event::TransactionStateChanged { state, partitions, .. })) => {
            state.is_prepared() && partitions.contains(&id)
        }
        _ => false,
    })?;
    if decided > marked {
        return None;
    }
    let stopped = record.entries[marked..].iter().any(|entry| {
        matches!(&entry.what, EventSource::Done(WorldEvent::NodeStopped { node, .. }) if *node == leader)
    });
    let since = record.entries[marked].step()?;
    let (step, refused) = record.steps.numbered().find(|(step, taken)| {
        *step > since
            && taken.node == leader
            && matches!(taken.input, InputKind::Request(ApiKey::WriteTxnMarkers, _))
    })?;
    let appends = record.stated(step).any(|(_, event)| matches!(event, Event::MarkerAppended { .. }));
    if stopped || appends {
        return None;
    }
    Some(Wrong {
        mistake: Mistake::RefusedMarker,
        place: Place::Step(step),
        at: refused.at,
        node: leader,
        partition: Some(id),
        what: format!(
            "{} refused the marker of a transaction in {}",
            names.node_name(leader),
            names.partition_name(id)
        ),
        but: format!(
            "it had appended the same marker at {}s, and the coordinator had got no answer",
            seconds(record.entries[marked].at.0, 3)
        ),
        mark: "it has the marker already".into(),
        against: Some(marked),
    })
}
