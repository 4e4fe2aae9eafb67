//! When programs commit, and what that tells of the time at which they processed a record.
//!
//! A record is processed between its fetch and its commit. If the commit comes in the program's usual rhythm, the record
//! has only waited for the timer. Suppose commits come every second: one that takes four raises a doubt. So does a commit that
//! leaves out a record which was already fetched.

use std::{collections::BTreeMap, time::Duration};

use trial_model::{
    event::Exchange,
    protocol::NamedPartition,
    time::Instant,
    units::{GroupId, NodeId, Offset},
};

use super::rule::is_commit;
use crate::judge::ledger::{Ledger, Reader};

/// Requests within this time are one commit: some libraries send one for each partition.
const TOGETHER: Duration = Duration::from_millis(50);
/// The default `auto.commit.interval.ms`. A slower rhythm hides too much to count.
const SLOWEST: Duration = Duration::from_secs(5);

#[derive(Default)]
pub(crate) struct Commits(BTreeMap<GroupId, GroupCommits>);

#[derive(Default)]
struct GroupCommits {
    /// The last commit of each member, and the one before.
    last: BTreeMap<(NodeId, Option<String>), (Instant, Instant)>,
    intervals: Vec<Duration>,
    sent: BTreeMap<NamedPartition, Vec<CommitRequest>>,
}

#[derive(Clone, Copy)]
struct CommitRequest {
    at: Instant,
    offset: Offset,
    /// When its member had committed before.
    previous: Instant,
    /// Whether no commit of the partition up to this one has gone back.
    is_ascending: bool,
}

fn median(mut all: Vec<Duration>) -> Duration {
    all.sort_unstable();
    all.get(all.len().saturating_sub(1) / 2).copied().unwrap_or_default()
}

impl Commits {
    pub(super) fn request(&mut self, at: Instant, node: NodeId, request: &Exchange) {
        let Some(id) = request.fields.group.as_ref().filter(|_| is_commit(request)) else { return };
        let group = self.0.entry(id.clone()).or_default();
        let (last, previous) =
            group.last.entry((node, request.fields.member.clone())).or_insert((at, Instant::ZERO));
        if at.since(*last) > TOGETHER {
            group.intervals.push(at.since(*last));
            (*last, *previous) = (at, *last);
        }
        for (partition, fields) in &request.partitions {
            let Some(offset) = fields.offset else { continue };
            let sent = group.sent.entry(partition.clone()).or_default();
            let is_ascending = sent.last().is_none_or(|it| it.is_ascending && it.offset <= offset);
            sent.push(CommitRequest { at, offset, previous: *previous, is_ascending });
        }
    }

    /// The rhythm of a group, and the end-to-end latency of each record that its commits give reason to fear, in nanoseconds.
    pub(crate) fn latencies(&self, ledger: &Ledger<'_>, reader: &Reader) -> Option<(Duration, Vec<u64>)> {
        let (scene, group) = (ledger.scene, self.0.get(reader.group.as_ref()?)?);
        let commit_of = |record: usize, fetched: Instant| {
            let id = scene.history.partitions[scene.history.records[record].place as usize].id;
            let name =
                NamedPartition { topic: scene.cluster.topic_name(id.topic)?.into(), partition: id.partition };
            let (sent, offset) = (group.sent.get(&name)?, ledger.produced[record].offset?);
            let first =
                sent.partition_point(|it| it.at < fetched || (it.is_ascending && it.offset <= offset));
            sent[first..].iter().find(|it| it.offset > offset).copied()
        };
        let records = ledger.consumed(reader).filter_map(|it| {
            let (from, fetched) = it.latency?;
            let is_committed = it.handling.committed_at > fetched;
            Some((from, fetched, is_committed.then(|| commit_of(it.record as usize, fetched)).flatten()))
        });
        let records: Vec<_> = records.collect();
        // A program that commits each record at once has long intervals if records are rare. They are no timer.
        let delay = median(records.iter().filter_map(|it| Some(it.2?.at.since(it.1))).collect());
        // A single commit may be that of the default timer.
        let interval = if group.intervals.is_empty() { SLOWEST } else { median(group.intervals.clone()) };
        let rhythm = interval.min(delay * 4).min(SLOWEST);
        let latencies = records.into_iter().map(|(from, fetched, commit)| {
            // A timer that fires in `poll` is a little late.
            let is_late = |it: &CommitRequest| it.at > fetched + rhythm * 6 / 5;
            let until =
                commit.map_or(fetched, |it| if is_late(&it) { it.at } else { it.previous.max(fetched) });
            until.0.saturating_sub(from.0)
        });
        Some((rhythm, latencies.collect()))
    }
}
