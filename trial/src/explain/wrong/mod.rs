//! Which decision was the wrong one?
//!
//! A decision is wrong if a node acts on a value that a committed value already contradicts. The files here look for
//! such decisions of replicas, controllers and clients, and for actions that a node omitted. All checks judge every
//! event as well. The first wrong decision about the same partition or record explains the failure: everything else
//! follows from it.
//!
//! Nothing here knows which bugs are planted.

mod mistake;
mod search;
mod replica;
mod controller;
mod client;
mod omitted;
mod operated;
mod unfounded;
mod records;
mod registration;
pub(super) mod outcome;
mod group;
mod coordinator;
mod transactional;
mod judged;
mod loss;
mod waiting;
mod queues;

use std::collections::BTreeMap;

use trial_model::{
    event::{Event, PartitionState},
    time::Instant,
    units::{NodeId, NodeRole, TopicPartition},
};
use trial_sim::{
    check::{JudgeSetup, Violation},
    trace::names::RunNames,
};

use self::judged::NoticedEvent;
pub use self::mistake::Mistake;
pub(super) use self::search::WrongSearch;
use super::record::{CausalTrace, StepId, TraceEntry};

/// A place in a record.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Place {
    /// An event.
    Entry(usize),
    /// A step, if no event reports the decision.
    Step(StepId),
}

/// A decision that a committed value contradicts.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Wrong {
    /// The kind of the decision.
    pub mistake: Mistake,
    /// Its place in the record.
    pub place: Place,
    /// When it was made.
    pub at: Instant,
    /// The node that made it.
    pub node: NodeId,
    /// The partition that it is about, if it is about one.
    pub partition: Option<TopicPartition>,
    /// The decision: `broker-1 moved the high watermark 1226 → 1227 on {1,2}`.
    pub what: String,
    /// The fact that contradicts the decision: `controller-1 had committed {1,2,3} at 3.060s`.
    pub but: String,
    /// The same in a few words, for the margin: `{1,2,3}`.
    pub mark: String,
    /// The position of the event that committed the contradicting value, if it is known.
    pub against: Option<usize>,
}

/// All wrong decisions in a record, in the order in which they were made.
pub fn suspects(record: &CausalTrace, setup: &JudgeSetup, names: &RunNames) -> Vec<Wrong> {
    WrongSearch::over(record, setup, names).found()
}

/// The first wrong decision that can have caused a violation; `anchor` is the event at which the check noticed it.
fn choose(
    record: &CausalTrace,
    names: &RunNames,
    violation: &Violation,
    anchor: Option<usize>,
    all: &[Wrong],
) -> Option<Wrong> {
    let omitted = loss::lost(record, names, violation)
        .or_else(|| outcome::proven(record, names, violation))
        .or_else(|| waiting::longest(record, names, violation))
        .or_else(|| omitted::omitted(record, names, violation))
        .or_else(|| operated::wrong(record, violation))
        .or_else(|| group::omitted(record, names, violation))
        .or_else(|| transactional::reopened(violation, all))
        .or_else(|| coordinator::omitted(record, names, violation))
        .or_else(|| transactional::omitted(record, names, violation));
    if let Some(omitted) = omitted {
        return Some(misled_by(&omitted, all).cloned().unwrap_or(omitted));
    }
    let past = anchor.and_then(|entry| record.entries[entry].step()).map(|step| record.past_of(&[step]));
    // The last step of each node that led to the violation. What the node decided before that is still in its memory or
    // on its disk.
    let mut latest: BTreeMap<NodeId, StepId> = BTreeMap::new();
    for (step, taken) in record.steps.numbered() {
        if past.as_ref().is_some_and(|past| past[step]) {
            latest.insert(taken.node, step);
        }
    }
    let reaches = |wrong: &Wrong| {
        let step = match wrong.place {
            Place::Entry(entry) => record.entries[entry].step(),
            Place::Step(step) => Some(step),
        };
        match (&past, step) {
            // Another node may have caused the violation in the same instant.
            (Some(_), Some(step)) => {
                latest.get(&wrong.node).is_some_and(|last| step <= *last) || wrong.at == violation.at
            }
            _ => true,
        }
    };
    let about = |wrong: &Wrong| match (wrong.partition, violation.partition) {
        (Some(one), Some(other)) => one == other || one.is_metadata(),
        _ => true,
    };
    // A wrong decision of a client explains only violations that name this client.
    let told = |wrong: &Wrong| wrong.node.role() != NodeRole::Client || violation.named.contains(wrong.node);
    let mut fitting = all.iter().filter(|wrong| wrong.at <= violation.at && about(wrong));
    let nearest = fitting.clone().find(|wrong| reaches(wrong) && told(wrong));
    let first = nearest.or_else(|| fitting.clone().find(|wrong| reaches(wrong)));
    let found = first
        .cloned()
        .or_else(|| fitting.next().cloned())
        .or_else(|| outcome::wrong(record, names, violation))
        .or_else(|| loss::permitted(record, names, violation))
        .or_else(|| itself(record, names, violation, anchor));
    // A consumer that reads a record twice has not caused the duplicate.
    let only_read = violation.check == "no_duplicates"
        && found.as_ref().is_none_or(|wrong| wrong.mistake == Mistake::Noticed);
    let repeated = only_read.then(|| records::repeated(record, names, violation)).flatten();
    repeated.or(found)
}

/// The earlier wrong decision of the node that seems to have omitted something. The node may have acted rightly on the
/// state that this decision left.
fn misled_by<'a>(omitted: &Wrong, all: &'a [Wrong]) -> Option<&'a Wrong> {
    let is_about =
        |it: &Wrong| it.partition.is_none_or(|id| id.is_metadata() || Some(id) == omitted.partition);
    let own = all.iter().filter(|it| it.node == omitted.node && it.at < omitted.at);
    own.filter(|_| omitted.mistake.is_inferred()).find(|it| it.mistake != Mistake::Noticed && is_about(it))
}

/// If no earlier decision was wrong, the event that the check noticed is itself the decision.
fn itself(
    record: &CausalTrace,
    names: &RunNames,
    violation: &Violation,
    anchor: Option<usize>,
) -> Option<Wrong> {
    let entry = anchor.filter(|entry| record.entries[*entry].at == violation.at)?;
    let (node, event) = record.entries[entry].event()?;
    let (at, step) = (violation.at, record.entries[entry].step()?);
    let noticed = NoticedEvent { record, names, at, node, step, event, entry, against: None };
    Some(judged::decision(&noticed, violation))
}

/// The newest committed state of each partition that these events report.
fn committed_states(entries: &[TraceEntry]) -> BTreeMap<TopicPartition, &PartitionState> {
    let mut newest = BTreeMap::new();
    for (_, event) in entries.iter().filter_map(TraceEntry::event) {
        match event {
            Event::LeaderElected { partition, state, .. }
            | Event::IsrShrunk { partition, state, .. }
            | Event::IsrExpanded { partition, state, .. }
            | Event::PartitionChanged { partition, state, .. } => {
                // A controller that starts again reports old records once more.
                let known: &mut &PartitionState = newest.entry(*partition).or_insert(&**state);
                if known.partition_epoch < state.partition_epoch {
                    *known = state;
                }
            }
            Event::TopicDeleted { topic, .. } => newest.retain(|it, _| it.topic != *topic),
            _ => {}
        }
    }
    newest
}

/// The offset of the metadata record that an event reports.
pub(super) fn committed_at(event: &Event) -> Option<trial_model::units::Offset> {
    match event {
        Event::LeaderElected { at, .. }
        | Event::IsrShrunk { at, .. }
        | Event::IsrExpanded { at, .. }
        | Event::PartitionChanged { at, .. }
        | Event::BrokerRegistered { at, .. }
        | Event::BrokerFenced { at, .. }
        | Event::BrokerUnfenced { at, .. }
        | Event::BrokerLeaving { at, .. }
        | Event::ProducerIdsAllocated { at, .. }
        | Event::FeatureLevelChanged { at, .. }
        | Event::QuotaChanged { at, .. }
        | Event::SettingChanged { at, .. }
        | Event::DirectoryAssigned { at, .. }
        | Event::DirectoriesOnline { at, .. }
        | Event::BrokerUnregistered { at, .. }
        | Event::TopicCreated { at, .. }
        | Event::TopicDeleted { at, .. } => Some(*at),
        _ => None,
    }
}
