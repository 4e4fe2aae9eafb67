//! Turns a violation into a wrong decision: the event at which the check noticed it, and the fact that contradicts it.

use trial_model::{
    event::Event,
    time::Instant,
    units::{NodeId, TopicPartition},
};
use trial_sim::{
    check::{Finding, Label, Violation},
    trace::names::RunNames,
};

use super::{Mistake, Place, Wrong, committed_states};
use crate::explain::record::{CausalTrace, StepId};

/// The event at which a check noticed a violation.
pub(super) struct NoticedEvent<'a> {
    pub(super) record: &'a CausalTrace,
    pub(super) names: &'a RunNames,
    pub(super) at: Instant,
    pub(super) node: NodeId,
    pub(super) step: StepId,
    pub(super) event: &'a Event,
    /// Its place in the record.
    pub(super) entry: usize,
    /// The event that committed what the violation contradicts, if it is known.
    pub(super) against: Option<usize>,
}

/// The wrong decision behind a violation. For some findings, it has a mistake and a text of its own; for all others,
/// the headline of the violation.
pub(super) fn decision(noticed: &NoticedEvent<'_>, violation: &Violation) -> Wrong {
    let line = objection(violation);
    let plain = Wrong {
        mistake: Mistake::Noticed,
        place: Place::Entry(noticed.entry),
        at: noticed.at,
        node: noticed.node,
        partition: violation.partition,
        what: violation.headline.clone(),
        but: line.long(),
        mark: line.short(),
        against: noticed.against,
    };
    named(noticed, violation, &plain).unwrap_or(plain)
}

/// The decision, if the finding has a mistake and a text of its own.
fn named(noticed: &NoticedEvent<'_>, violation: &Violation, plain: &Wrong) -> Option<Wrong> {
    let NoticedEvent { record, names, node, event, .. } = noticed;
    let by = names.node_name(*node);
    let part = |id: TopicPartition| names.partition_name(id);
    let told = |mistake, what: String, but: String| {
        Some(Wrong { mistake, what: format!("{by} {what}"), but, ..plain.clone() })
    };
    match (violation.finding, event) {
        (Finding::ServesBeyondBound, Event::ReadServed { partition, from, end, reader, .. }) => told(
            Mistake::ServedUncommitted,
            format!("returned @{from}..{end} of {} to {}", part(*partition), names.node_name(*reader)),
            format!("only records {} were committed", violation.said(Label::Committed)?),
        ),
        (Finding::MetadataForgotten, Event::QuorumLeaderElected { .. }) => Some(Wrong {
            mark: "the controllers forget committed metadata".into(),
            ..told(
                Mistake::Noticed,
                "became the leader of the quorum without all committed metadata".into(),
                violation.said(Label::Cause)?.into(),
            )?
        }),
        (Finding::OwnEpochNotCached, Event::LeaderStarted { partition, epoch, log_end, .. }) => Some(Wrong {
            mark: format!("epoch {epoch} is not recorded"),
            ..told(
                Mistake::EpochStartNotRecorded,
                format!(
                    "became leader of {} and did not record where epoch {epoch} starts",
                    part(*partition)
                ),
                format!("the epoch starts at {log_end}, and its leader epoch cache does not have it"),
            )?
        }),
        (Finding::LastInSyncFenced, Event::LeaderElected { partition, state, .. }) => {
            let member = names.node_name(state.isr.iter().next()?);
            Some(Wrong {
                mark: format!("{member} is fenced"),
                ..told(
                    Mistake::KeptFencedInIsr,
                    format!("left {member} in the ISR of {} when it fenced it", part(*partition)),
                    format!(
                        "the ISR may become empty, because ELR is on; {member} may come back without its last records"
                    ),
                )?
            })
        }
        (Finding::AppendsInOldEpoch, Event::Appended { partition, base, end, epoch, .. }) => {
            // The election that the broker had already learned of.
            let before = &record.entries[..noticed.entry.min(record.entries.len())];
            let newer = before.iter().enumerate().rev().find_map(|(nth, entry)| match entry.event()?.1 {
                Event::LeaderElected { partition: id, state, .. }
                    if id == partition && state.leader_epoch > *epoch =>
                {
                    Some((nth, state.leader_epoch, state.leader))
                }
                _ => None,
            });
            let but = match newer {
                Some((_, epoch, Some(leader))) => {
                    format!("it had applied the election of {} for epoch {epoch}", names.node_name(leader))
                }
                _ => format!("it had applied {}", violation.said(Label::Applied)?),
            };
            let what = format!("appended @{base}..{end} to {} as leader of epoch {epoch}", part(*partition));
            let against = newer.map(|(nth, ..)| nth);
            let is_moved =
                committed_states(before).get(partition).is_some_and(|it| !it.replicas.contains(node));
            let (mistake, but) = match is_moved {
                true => (Mistake::KeptMovedReplica, format!("{but}, and its replica was moved away")),
                false => (Mistake::AppendedWhenDeposed, but),
            };
            Some(Wrong { against, ..told(mistake, what, but)? })
        }
        (Finding::SnapshotMissing, Event::LogStartMoved { to, .. }) => told(
            Mistake::DeletedMetadataWithoutSnapshot,
            format!("deleted its metadata log before {to}"),
            match violation.said(Label::Snapshot) {
                Some(covered) => format!("its newest snapshot has only the records {covered}"),
                None => "no snapshot has these records".into(),
            },
        ),
        (Finding::MetadataNotDurable, _) => told(
            Mistake::CommittedUnflushed,
            format!("committed metadata {}", violation.said(Label::Committed)?),
            format!("no majority of the voters had flushed it: {}", violation.said(Label::Flushed)?),
        ),
        (
            Finding::TransactionFailsWithoutReason,
            Event::TransactionFailed { transactional_id, error, .. },
        ) => {
            let answered = record.steps[noticed.step].cause?;
            let broker = &record.steps[answered];
            Some(Wrong {
                mistake: Mistake::RefusedCurrentProducer,
                place: Place::Step(answered),
                at: broker.at,
                node: broker.node,
                what: format!("{} told {by} {error} about {transactional_id}", names.node_name(broker.node)),
                but: "no other producer had taken its place, and its transaction had not timed out".into(),
                mark: "no other producer has come".into(),
                ..plain.clone()
            })
        }
        (Finding::AckedElsewhere, Event::RecordAcked { .. }) => {
            answer(noticed, *node, noticed.step, violation, plain)
        }
        (Finding::AckedElsewhere, Event::Delivered { value, .. }) => {
            // The check noticed the wrong offset when a consumer read the record. The leader had sent it to the
            // producer earlier.
            let sent = record.entries.iter().find_map(|entry| match entry.event()? {
                (client, Event::RecordSent { tag, value: other, .. }) if other == value => {
                    Some((client, *tag))
                }
                _ => None,
            });
            let (client, tag) = sent?;
            let told = record.entries.iter().find_map(|entry| match entry.event()? {
                (node, Event::RecordAcked { tag: other, .. }) if node == client && *other == tag => {
                    entry.step()
                }
                _ => None,
            })?;
            answer(noticed, client, told, violation, plain)
        }
        (finding, _) => {
            let (mistake, _, rule) = super::operated::rule(finding).filter(|it| it.1(event))?;
            Some(Wrong { mistake, but: rule.into(), mark: rule.into(), ..plain.clone() })
        }
    }
}

/// The answer of a leader that a client received in the step `told`, with a wrong offset.
fn answer(
    noticed: &NoticedEvent<'_>,
    client: NodeId,
    told: StepId,
    violation: &Violation,
    plain: &Wrong,
) -> Option<Wrong> {
    let NoticedEvent { record, names, .. } = noticed;
    let id = violation.partition?;
    let answered = record.steps[told].cause?;
    let (entry, base) = record.stated(answered).find_map(|(entry, event)| match event {
        Event::ProduceAnswered { partition, base: Some(base), .. } if *partition == id => {
            Some((entry, *base))
        }
        _ => None,
    })?;
    let leader = record.steps[answered].node;
    let read = violation.said(Label::Read)?;
    Some(Wrong {
        mistake: Mistake::AnsweredWrongOffset,
        place: Place::Entry(entry),
        at: record.steps[answered].at,
        node: leader,
        what: format!(
            "{} told {} that its batch is at @{base} of {}",
            names.node_name(leader),
            names.node_name(client),
            names.partition_name(id)
        ),
        but: format!("the record is at {read}"),
        mark: format!("it is at {read}"),
        ..plain.clone()
    })
}

/// What a violation can contradict.
pub(super) enum Committed {
    /// The records below the high watermark.
    Records,
    /// The leader, its epoch and the ISR.
    Isr,
}

/// What a violation contradicts. `None` for example for a group's generation.
pub(super) fn contradicts(violation: &Violation) -> Option<Committed> {
    if violation.group.is_some() {
        return None;
    }
    match objection(violation).label? {
        Label::Committed | Label::Counted | Label::Bound => Some(Committed::Records),
        Label::InSync | Label::Knew | Label::Applied => Some(Committed::Isr),
        _ => None,
    }
}

/// The part of a violation that contradicts a decision: a line with its label, or the reason in the headline.
struct Objection<'a> {
    label: Option<Label>,
    text: &'a str,
}

impl Objection<'_> {
    /// For a report.
    fn long(&self) -> String {
        match self.label {
            Some(label) if label != Label::Wrong => format!("{}: {}", label.text(), self.text),
            _ => self.text.into(),
        }
    }

    /// For the margin of a chain.
    fn short(&self) -> String {
        match self.label {
            Some(label) if label != Label::Wrong => format!("{} {}", label.text(), self.text),
            _ => self.text.into(),
        }
    }
}

/// The labels of lines that contradict a decision, the clearest first.
const OBJECTIONS: [Label; 14] = [
    Label::Wrong,
    Label::InSync,
    Label::Committed,
    Label::Counted,
    Label::Bound,
    Label::Content,
    Label::Before,
    Label::First,
    Label::Knew,
    Label::Applied,
    Label::Snapshot,
    Label::Position,
    Label::Offsets,
    Label::Read,
];

/// The part of a violation that contradicts the decision: the clearest of its lines, else the reason in its headline,
/// else any line.
fn objection(violation: &Violation) -> Objection<'_> {
    let said = |label: &Label| {
        let text = violation.said(*label).filter(|text| !text.is_empty())?;
        Some(Objection { label: Some(*label), text })
    };
    let reason = Some(Objection { label: None, text: &violation.reason }).filter(|it| !it.text.is_empty());
    let labelled = |it: &&(&'static str, String)| Label::ALL.iter().find(|label| label.text() == it.0);
    let any = || violation.lines.iter().find_map(|line| said(labelled(&line)?));
    let best = OBJECTIONS.iter().find_map(said).or(reason).or_else(any);
    best.unwrap_or(Objection { label: None, text: "" })
}
