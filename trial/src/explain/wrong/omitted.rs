//! Wrong decisions that no committed value contradicts. Mostly a node omitted an action, so the cluster does not
//! settle: the decision is the last time at which the node should have acted. Otherwise a node reported data as
//! durable, and the data was gone after a restart.

use trial_model::{
    event::Event,
    protocol::{ApiKey, ErrorCode},
    time::Instant,
    units::{NodeId, NodeRole, TopicPartition},
};
use trial_sim::{
    check::{Finding, Violation},
    trace::{InputKind, names::RunNames, world_event::WorldEvent},
};

use super::{
    super::record::{CausalTrace, EventSource, MessageContent, TraceEntry},
    Mistake, Place, Wrong, records, registration,
};
use crate::report::words::seconds;

/// A leader that has not proposed again within this time has given up.
const RETRY_WITHIN: std::time::Duration = std::time::Duration::from_secs(5);

pub(super) fn omitted(record: &CausalTrace, names: &RunNames, violation: &Violation) -> Option<Wrong> {
    match violation.check {
        "isr_is_full" | "writes_complete" | "writes_are_available" => {
            let id = violation.partition?;
            proposal(record, names, id)
                .or_else(|| out_of_range(record, names, id))
                .or_else(|| records::dropped(record, names, id))
                .or_else(|| metadata(record, names, violation))
        }
        "brokers_are_unfenced" => registration::unknown(record, names).or_else(|| heartbeat(record, names)),
        "recovery_keeps_flushed" => lost(record, names, violation),
        "shutdown_completes" => leave(record, names, violation.node?),
        "snapshot_covers_log_start" => snapshot(record, names, violation),
        "clients_recover" | "consumers_reach_the_end" => {
            metadata(record, names, violation).or_else(|| records::refused(record, names, violation))
        }
        _ => None,
    }
}

/// The last time that the node of a violation stopped.
fn death(record: &CausalTrace, violation: &Violation) -> Option<(usize, NodeId)> {
    record.entries.iter().enumerate().rev().find_map(|(nth, entry)| match &entry.what {
        EventSource::Done(WorldEvent::NodeStopped { node, .. })
            if entry.at <= violation.at && violation.node == Some(*node) =>
        {
            Some((nth, *node))
        }
        _ => None,
    })
}

/// Records that a node reported as written or flushed, and that were gone after its restart.
fn lost(record: &CausalTrace, names: &RunNames, violation: &Violation) -> Option<Wrong> {
    let of_power = match violation.finding {
        Finding::FlushedRecordsGone => true,
        Finding::WrittenRecordsGone => false,
        _ => return None,
    };
    let (died, node) = death(record, violation)?;
    let safe = |event: &Event| match event {
        // Recovery flushes the records that it keeps.
        Event::Flushed { partition, end } | Event::Recovered { partition, end, .. } if of_power => {
            Some((*partition, *end))
        }
        Event::Written { partition, end } if !of_power => Some((*partition, *end)),
        _ => None,
    };
    let (nth, end) = record.entries[..died].iter().enumerate().rev().find_map(|(nth, entry)| {
        let (of, event) = entry.event()?;
        let (partition, end) = safe(event)?;
        (of == node && Some(partition) == violation.partition).then_some((nth, end))
    })?;
    let (name, log) = (names.node_name(node), names.partition_name(violation.partition?));
    let recovered = matches!(record.entries[nth].event(), Some((_, Event::Recovered { .. })));
    let gone = format!(
        "when it stopped at {}s, some of these records were not on its disk",
        seconds(record.entries[died].at.0, 3)
    );
    if recovered {
        return Some(Wrong {
            mistake: Mistake::RecoveredAsFlushed,
            place: Place::Entry(nth),
            at: record.entries[nth].at,
            node,
            partition: violation.partition,
            what: format!("{name} recovered its log of {log} up to {end} and took the records for flushed"),
            but: gone,
            mark: "not on its disk".into(),
            against: None,
        });
    }
    let how = if of_power { "flushed" } else { "written" };
    Some(Wrong {
        mistake: Mistake::ReportedAsDurable,
        place: Place::Entry(nth),
        at: record.entries[nth].at,
        node,
        partition: violation.partition,
        what: format!("{name} reported its log of {log} as {how} up to {end}"),
        but: gone,
        mark: "not on its disk".into(),
        against: None,
    })
}

/// A snapshot that a node reported as written, and that was gone after its restart.
fn snapshot(record: &CausalTrace, names: &RunNames, violation: &Violation) -> Option<Wrong> {
    let (died, node) = death(record, violation)?;
    let (nth, end) =
        record.entries[..died].iter().enumerate().rev().find_map(|(nth, entry)| match entry.event()? {
            (of, Event::SnapshotWritten { end, .. }) if of == node => Some((nth, *end)),
            _ => None,
        })?;
    let has_it_again = |entry: &TraceEntry| match entry.event() {
        Some((of, Event::SnapshotLoaded { end: there, .. } | Event::SnapshotWritten { end: there, .. })) => {
            of == node && *there >= end && entry.at < violation.at
        }
        _ => false,
    };
    if record.entries[died..].iter().any(has_it_again) {
        return None;
    }
    Some(Wrong {
        mistake: Mistake::SnapshotNotDurable,
        place: Place::Entry(nth),
        at: record.entries[nth].at,
        node,
        partition: None,
        what: format!("{} reported its metadata snapshot @{end} as durable", names.node_name(node)),
        but: format!(
            "when it stopped at {}s, the snapshot was not on its disk",
            seconds(record.entries[died].at.0, 3)
        ),
        mark: "not on its disk".into(),
        against: None,
    })
}

/// An ISR proposal that failed with a retriable error and was never repeated.
fn proposal(record: &CausalTrace, names: &RunNames, id: TopicPartition) -> Option<Wrong> {
    let failed = record.entries.iter().enumerate().rev().find_map(|(nth, entry)| match entry.event()? {
        (node, Event::IsrProposalFailed { partition, retried: true, error, .. }) if *partition == id => {
            Some((nth, node, *error))
        }
        _ => None,
    });
    let (nth, node, error) = failed?;
    let later = record.entries[nth..].iter().any(
        |entry| matches!(entry.event(), Some((_, Event::IsrProposed { partition, .. })) if *partition == id),
    );
    let dead = record.entries[nth..].iter().any(
        |entry| matches!(&entry.what, EventSource::Done(WorldEvent::NodeStopped { node: of, .. }) if *of == node),
    );
    // A leader reports no event when it sends the same proposal again.
    let failed_at = record.entries[nth].at;
    let is_proposal =
        |got: &MessageContent| matches!(got, MessageContent::Proposal { partition, .. } if *partition == id);
    let resent = record.steps.iter().any(|step| step.at > failed_at && step.got.iter().any(is_proposal));
    let had_time = record.entries.last().is_some_and(|last| last.at.since(failed_at) >= RETRY_WITHIN);
    if later || dead || resent || !had_time {
        return None;
    }
    let proposed = record.entries[..nth].iter().rposition(
        |entry| matches!(entry.event(), Some((_, Event::IsrProposed { partition, .. })) if *partition == id),
    );
    Some(Wrong {
        mistake: Mistake::NeverProposedAgain,
        place: Place::Entry(nth),
        at: record.entries[nth].at,
        node,
        partition: Some(id),
        what: format!(
            "{} postponed its proposal for the ISR of {} after {error}",
            names.node_name(node),
            names.partition_name(id)
        ),
        but: "it never proposed again until the end of the run".into(),
        mark: "never proposed again".into(),
        against: proposed,
    })
}

/// A follower that never got records again after OFFSET_OUT_OF_RANGE.
fn out_of_range(record: &CausalTrace, names: &RunNames, id: TopicPartition) -> Option<Wrong> {
    /// A follower that was refused so shortly before the end of the run has not given up.
    const STILL_ASKS: std::time::Duration = std::time::Duration::from_secs(1);
    let (nth, leader, follower) =
        record.entries.iter().enumerate().rev().find_map(|(nth, entry)| match entry.event()? {
            (leader, Event::FetchRefused { partition, reader, error: ErrorCode::OffsetOutOfRange })
                if *partition == id && reader.role() == NodeRole::Broker =>
            {
                Some((nth, leader, *reader))
            }
            _ => None,
        })?;
    let over = record.entries[nth..].iter().any(|entry| match &entry.what {
        EventSource::Done(WorldEvent::NodeStopped { node, .. }) => *node == follower || *node == leader,
        EventSource::Done(_) => false,
        EventSource::Stated { node, event, .. } => match event {
            Event::ReadServed { partition, reader, .. } => *partition == id && *reader == follower,
            Event::Truncated { partition, .. } => *partition == id && *node == follower,
            _ => false,
        },
    });
    if over {
        return None;
    }
    let (follower_name, partition) = (names.node_name(follower), names.partition_name(id));
    let leader = names.node_name(leader);
    let end = record.entries.last()?.at;
    let (what, but, mark) = if end.since(record.entries[nth].at) < STILL_ASKS {
        let but =
            format!("{leader} refused it with {} until the end of the run", ErrorCode::OffsetOutOfRange);
        (format!("{follower_name} repeated a fetch of {partition}"), but, "still refused")
    } else {
        let what =
            format!("{follower_name} stopped fetching {partition} after {}", ErrorCode::OffsetOutOfRange);
        (
            what,
            format!("it never fetched it from {leader} again until the end of the run"),
            "never fetched again",
        )
    };
    Some(Wrong {
        mistake: Mistake::StoppedFetching,
        place: Place::Entry(nth),
        at: record.entries[nth].at,
        node: follower,
        partition: Some(id),
        what,
        but,
        mark: mark.into(),
        against: None,
    })
}

/// A controller that leaves a broker fenced although it has caught up.
fn heartbeat(record: &CausalTrace, names: &RunNames) -> Option<Wrong> {
    // The last broker that was fenced and stayed fenced until the end of the run.
    let fenced = record.entries.iter().enumerate().rev().find_map(|(nth, entry)| match entry.event()?.1 {
        Event::BrokerRegistered { broker, at, .. } | Event::BrokerFenced { broker, at, .. } => {
            let freed = record.entries[nth..].iter().any(|later| {
                matches!(later.event(), Some((_, Event::BrokerUnfenced { broker: other, .. })) if other == broker)
            });
            (!freed).then_some((nth, *broker, *at))
        }
        _ => None,
    });
    let (nth, broker, at) = fenced?;
    // The event at which the broker had applied its own registration.
    let applied = record.entries[nth..].iter().position(|entry| {
        matches!(entry.event(), Some((node, Event::MetadataApplied { end, .. })) if node == broker && *end > at)
    })? + nth;
    let since = record.entries[applied].at;
    let (step, _) = record.steps.numbered().find(|(_, step)| {
        step.at > since
            && matches!(step.input, InputKind::Request(ApiKey::BrokerHeartbeat, from) if from == broker)
    })?;
    let by = &record.steps[step];
    Some(Wrong {
        mistake: Mistake::LeftFenced,
        place: Place::Step(step),
        at: by.at,
        node: by.node,
        partition: None,
        what: format!(
            "{} left {} fenced after its heartbeat",
            names.node_name(by.node),
            names.node_name(broker)
        ),
        but: format!(
            "{} had applied its own registration at {}s and should have been unfenced",
            names.node_name(broker),
            seconds(since.0, 3)
        ),
        mark: "it has caught up".into(),
        against: Some(applied),
    })
}

/// A controller that does not let a broker shut down although it leads no partition any more.
fn leave(record: &CausalTrace, names: &RunNames, broker: NodeId) -> Option<Wrong> {
    if super::committed_states(&record.entries).values().any(|state| state.leader == Some(broker)) {
        return None;
    }
    let (asked, at) =
        record.entries.iter().enumerate().rev().find_map(|(nth, entry)| match entry.event()?.1 {
            Event::BrokerLeaving { broker: of, at, .. } if *of == broker => Some((nth, *at)),
            _ => None,
        })?;
    // The last metadata record that moved a leadership away from it.
    let moved = record.entries.iter().filter_map(|entry| match entry.event()?.1 {
        Event::LeaderElected { from: Some(from), at, .. } if *from == broker => Some(*at),
        _ => None,
    });
    let free = moved.max().map_or(at, |moved| moved.max(at));
    // When each other broker had applied that record.
    let mut others: std::collections::BTreeMap<NodeId, Option<usize>> = Default::default();
    for (nth, entry) in record.entries.iter().enumerate() {
        if let Some((node, Event::MetadataApplied { end, .. })) = entry.event()
            && node.role() == NodeRole::Broker
            && node != broker
        {
            let applied = others.entry(node).or_default();
            *applied = applied.or((*end > free).then_some(nth));
        }
    }
    let heartbeat =
        |of: NodeId, since: Instant| {
            record.steps.numbered().find(|(_, step)| {
            step.at > since
                && matches!(step.input, InputKind::Request(ApiKey::BrokerHeartbeat, from) if from == of)
        })
        .map(|(step, _)| step)
        };
    // Each broker reports in its next heartbeat what it has applied.
    let mut since = record.entries[asked].at;
    for (other, applied) in others {
        since = since.max(record.steps[heartbeat(other, record.entries[applied?].at)?].at);
    }
    let step = heartbeat(broker, since)?;
    let (by, broker) = (&record.steps[step], names.node_name(broker));
    Some(Wrong {
        mistake: Mistake::HeldUpShutdown,
        place: Place::Step(step),
        at: by.at,
        node: by.node,
        partition: None,
        what: format!("{} did not let {broker} shut down after its heartbeat", names.node_name(by.node)),
        but: format!(
            "it leads no partition, and by {}s all other brokers had reported that they know",
            seconds(since.0, 3)
        ),
        mark: "it leads no partition".into(),
        against: None,
    })
}

/// A client that ignores the leader that a metadata response names.
fn metadata(record: &CausalTrace, names: &RunNames, violation: &Violation) -> Option<Wrong> {
    let clients: Vec<NodeId> = record
        .steps
        .iter()
        .map(|step| step.node)
        .filter(|node| node.role() == NodeRole::Client)
        .collect::<std::collections::BTreeSet<_>>()
        .into_iter()
        .collect();
    for client in clients {
        let mut known: std::collections::BTreeMap<TopicPartition, NodeId> = Default::default();
        for (nth, step) in record.steps.numbered().filter(|(_, step)| step.node == client) {
            for (_, event) in record.stated(nth) {
                match event {
                    Event::MetadataLearned { partition, leader: Some(leader), .. } => {
                        known.insert(*partition, *leader);
                    }
                    Event::MetadataLearned { partition, leader: None, .. } => {
                        known.remove(partition);
                    }
                    _ => {}
                }
            }
            for got in &step.got {
                let MessageContent::Leads { partition, leader, epoch } = got else { continue };
                let about = violation.partition.is_none_or(|id| id == *partition);
                // An ignored leader counts only if the client knew an older topic of the same name: clients ignore
                // topics that they do not use.
                let name = names.topic(partition.topic);
                let namesake =
                    known.keys().any(|id| id.topic != partition.topic && names.topic(id.topic) == name);
                if about && namesake && !known.contains_key(partition) {
                    let told = names.partition_name(*partition);
                    return Some(Wrong {
                        mistake: Mistake::IgnoredRecreatedTopic,
                        place: Place::Step(nth),
                        at: step.at,
                        node: client,
                        partition: Some(*partition),
                        what: format!(
                            "{} was told that {} leads {told} in epoch {epoch}, and ignored it",
                            names.node_name(client),
                            names.node_name(*leader)
                        ),
                        but: "the topic was created again: the epochs of the old topic do not apply".into(),
                        mark: "it is a new topic".into(),
                        against: None,
                    });
                }
            }
        }
    }
    None
}
