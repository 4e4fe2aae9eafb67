//! When programs commit, and what that tells of the time at which they processed a record.
//!
//! A record is processed between its fetch and its commit. The wire does not show whether it waited for a timer or for a
//! program that hung.

use std::collections::BTreeMap;

use trial_model::{
    event::Exchange,
    protocol::NamedPartition,
    time::Instant,
    units::{GroupId, Offset},
};

use super::rule::is_commit;
use crate::ledger::{Ledger, Reader};

#[derive(Default)]
pub struct Commits(BTreeMap<GroupId, BTreeMap<NamedPartition, Vec<CommitRequest>>>);

#[derive(Clone, Copy)]
struct CommitRequest {
    at: Instant,
    offset: Offset,
    /// Whether no commit of the partition up to this one has gone back.
    is_ascending: bool,
}

impl Commits {
    pub(super) fn request(&mut self, at: Instant, request: &Exchange) {
        let Some(id) = request.fields.group.as_ref().filter(|_| is_commit(request)) else { return };
        let group = self.0.entry(id.clone()).or_default();
        for (partition, fields) in &request.partitions {
            let Some(offset) = fields.offset else { continue };
            let sent = group.entry(partition.clone()).or_default();
            let is_ascending = sent.last().is_none_or(|it| it.is_ascending && it.offset <= offset);
            sent.push(CommitRequest { at, offset, is_ascending });
        }
    }

    /// The highest end-to-end latency that each record may have had, in nanoseconds.
    pub(crate) fn latencies(&self, ledger: &Ledger<'_>, reader: &Reader) -> Option<Vec<u64>> {
        let (scene, group) = (ledger.scene, self.0.get(reader.group.as_ref()?)?);
        let commit_of = |record: usize, fetched: Instant| {
            let id = scene.history.partitions[scene.history.records[record].place as usize].id;
            let name =
                NamedPartition { topic: scene.cluster.topic_name(id.topic)?.into(), partition: id.partition };
            let (sent, offset) = (group.get(&name)?, ledger.produced[record].offset?);
            let first =
                sent.partition_point(|it| it.at < fetched || (it.is_ascending && it.offset <= offset));
            sent[first..].iter().find(|it| it.offset > offset).copied()
        };
        let latencies = ledger.consumed(reader).filter_map(|it| {
            let (from, fetched) = it.latency?;
            let is_committed = it.handling.committed_at > fetched;
            let commit = is_committed.then(|| commit_of(it.record as usize, fetched)).flatten();
            Some(commit.map_or(fetched, |it| it.at).0.saturating_sub(from.0))
        });
        Some(latencies.collect())
    }
}
