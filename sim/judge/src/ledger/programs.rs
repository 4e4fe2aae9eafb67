//! How far programs have read, as far as the wire shows it.
//!
//! A group has processed a record when a member has fetched it and the group has then committed it. A program that reads
//! without a group has processed what it has fetched.

use std::{collections::BTreeMap, ops::Range};

use trial_model::{
    time::Instant,
    units::{GroupId, NodeId, Offset, TopicId, TopicPartition},
};
use trial_trace::names::VERIFY;

use super::{
    Ledger, ProducedState, Reader, ReaderKind,
    consumed::{Handling, ReadPosition, due_from},
};
use crate::{
    require::Requirement,
    setup::ClientKind,
    wire::{ListedEnd, Traffic, WireFetch},
};

/// A record at one of its offsets.
struct LogEntry {
    offset: Offset,
    record: usize,
    handling: Handling,
    /// Whether it was fetched since it was last committed.
    is_fetched: bool,
}

fn within<'a>(
    log: &'a mut [LogEntry],
    offsets: &Range<Offset>,
) -> impl Iterator<Item = &'a mut LogEntry> + use<'a> {
    let (first, end) = (log.partition_point(|it| it.offset < offsets.start), offsets.end);
    log[first..].iter_mut().take_while(move |it| it.offset < end)
}

impl Ledger<'_> {
    /// The groups without a built-in member, then the programs that read without a group.
    pub(super) fn program_readers(&self) -> impl Iterator<Item = Reader> {
        let setup = self.scene.setup;
        let has_own = |id: &GroupId| setup.clients.iter().flat_map(|it| &it.member).any(|it| it.group == *id);
        let groups = self.scene.history.programs.groups.keys().filter(move |id| !has_own(id));
        let mut applications: BTreeMap<&str, Vec<NodeId>> = BTreeMap::new();
        for client in setup.programs.iter().filter(|it| **it != VERIFY).filter_map(|it| setup.client(*it)) {
            applications.entry(&client.application).or_default().push(client.node);
        }
        let alone = applications.into_iter().filter_map(|(name, nodes)| self.without_group(name, nodes));
        groups.filter_map(|id| self.program_group(id)).chain(alone)
    }

    fn traffic(&self, nodes: &[NodeId]) -> impl Iterator<Item = &Traffic> {
        nodes.iter().filter_map(|node| self.scene.history.wire.nodes.get(node))
    }

    /// The groups in which one of these nodes subscribes to a topic, or commits its offsets.
    fn groups_of(&self, nodes: &[NodeId], topic: TopicId) -> impl Iterator<Item = &GroupId> {
        let name = self.scene.cluster.topic_name(topic);
        let groups = self.scene.history.programs.groups.iter().filter(move |(id, group)| {
            let mut subscribed = self.traffic(nodes).flat_map(|it| &it.subscriptions);
            subscribed.any(|(group, topic)| group == *id && Some(topic.as_str()) == name)
                || (group.members.iter().any(|it| nodes.contains(it))
                    && group.committed.keys().any(|it| it.topic == topic))
        });
        groups.map(|(id, _)| id)
    }

    /// `None` for a group that only coordinates its members, as those of Kafka Connect do, or that a restart has replaced.
    pub(super) fn program_group(&self, id: &GroupId) -> Option<Reader> {
        let group = self.scene.history.programs.groups.get(id)?;
        let nodes: Vec<NodeId> = group.members.iter().copied().filter(|it| *it != VERIFY).collect();
        let subscribes = self.traffic(&nodes).flat_map(|it| &it.subscriptions).any(|it| it.0 == *id);
        if self.traffic(&nodes).all(|it| it.has_replaced(id)) {
            return None;
        }
        // Programs that assign partitions themselves may share a topic out among their groups.
        let is_of_others = |partition| {
            let all = self.scene.history.wire.nodes.iter();
            let mut fetchers =
                all.filter(|it| *it.0 != VERIFY && it.1.fetches.contains_key(&partition)).peekable();
            !subscribes && fetchers.peek().is_some() && fetchers.all(|it| !nodes.contains(it.0))
        };
        let reads = |partition: TopicPartition| {
            self.groups_of(&nodes, partition.topic).any(|it| it == id) && !is_of_others(partition)
        };
        (subscribes || !group.committed.is_empty())
            .then(|| self.reader(id.as_str(), Some(id), &nodes, &reads))
    }

    /// A program also reads topics that it writes, such as a changelog. It need not follow them to their end, unless a
    /// requirement can mean no other reader.
    fn without_group(&self, name: &str, nodes: Vec<NodeId>) -> Option<Reader> {
        let (history, required) = (self.scene.history, &self.scene.setup.required);
        let reads_input = |it: &Traffic| it.fetches.keys().any(|id| !it.written_topics.contains(&id.topic));
        let is_meant = required
            .iter()
            .any(|it| matches!(it, Requirement::NoGaps | Requirement::NoRepeats | Requirement::Lag(_)))
            && self.scene.setup.clients.iter().all(|it| it.auditor || it.kind != ClientKind::Consumer)
            && history
                .wire
                .nodes
                .iter()
                .all(|(node, it)| *node == VERIFY || (it.subscriptions.is_empty() && !reads_input(it)));
        let reads = |partition: TopicPartition| {
            self.traffic(&nodes).any(|it| it.fetches.contains_key(&partition))
                && (is_meant || self.traffic(&nodes).all(|it| !it.written_topics.contains(&partition.topic)))
                && self.groups_of(&nodes, partition.topic).next().is_none()
        };
        self.scene
            .history
            .partitions
            .iter()
            .any(|it| reads(it.id))
            .then(|| self.reader(name, None, &nodes, &reads))
    }

    fn reader(
        &self,
        name: &str,
        group: Option<&GroupId>,
        nodes: &[NodeId],
        reads: &dyn Fn(TopicPartition) -> bool,
    ) -> Reader {
        let (scene, history) = (self.scene, self.scene.history);
        let mut reader = Reader {
            name: name.into(),
            kind: if group.is_some() { ReaderKind::ProgramGroup } else { ReaderKind::Program },
            group: group.cloned(),
            nodes: nodes.to_vec(),
            positions: vec![None; history.partitions.len()],
            handled: vec![Handling::default(); history.records.len()],
            due_until: history.wire.due_until,
            ..Reader::default()
        };
        for (place, mut log) in self.logs().into_iter().enumerate() {
            let id = history.partitions[place].id;
            let Some(known) = scene.cluster.partition(id).filter(|it| !it.deleted && reads(id)) else {
                continue;
            };
            let mut fetches: Vec<&WireFetch> =
                self.traffic(nodes).filter_map(|it| it.fetches.get(&id)).flatten().collect();
            fetches.sort_by_key(|it| it.at);
            let committed = self.replay(&mut log, &fetches, group.map(|it| self.commits(it, id)));
            // The wire does not tell for which of its groups a process fetches.
            let groups = self.groups_of(nodes, id.topic).count().max(1) as u16;
            for LogEntry { record, handling, .. } in log.into_iter().filter(|it| it.handling.deliveries > 0) {
                let sum = &mut reader.handled[record];
                sum.at = if sum.deliveries == 0 { handling.at } else { sum.at.min(handling.at) };
                sum.committed_at = if sum.times == 0 { handling.committed_at } else { sum.committed_at };
                sum.is_in_doubt |= handling.is_in_doubt;
                sum.times = sum.times.saturating_add(handling.times);
                sum.deliveries = sum.deliveries.saturating_add(handling.deliveries.div_ceil(groups));
            }
            let of_topic = self.traffic(nodes).flat_map(|it| &it.fetches).filter(|it| it.0.topic == id.topic);
            let since = of_topic.filter_map(|it| Some(it.1.first()?.at)).min();
            reader.since = reader.since.into_iter().chain(since).min();
            let began = fetches.first().map_or(Offset::ZERO, |it| it.offsets.start);
            let is_earliest = self.begins_at_earliest(nodes, id, began);
            reader.has_unknown_start |= is_earliest.is_none();
            let is_owed_all = is_earliest == Some(true);
            reader.positions[place] = Some(ReadPosition {
                began,
                due_from: if is_owed_all { Instant::ZERO } else { due_from(scene, known, since) },
                next: fetches.last().map_or(committed, |it| it.offsets.start.max(committed)),
            });
        }
        reader
    }

    /// Whether programs took their first position from a search for the earliest offset. `None` if the wire does not tell.
    ///
    /// Some libraries always list both ends, which are equal in an empty log. Another partition of the topic then decides.
    fn begins_at_earliest(&self, nodes: &[NodeId], partition: TopicPartition, began: Offset) -> Option<bool> {
        let has_listed = |id, end| self.traffic(nodes).any(|it| it.listed.contains(&(id, end)));
        if began == Offset::ZERO || !has_listed(partition, ListedEnd::Earliest(began)) {
            return Some(false);
        }
        let of_topic =
            self.traffic(nodes).flat_map(|it| &it.fetches).filter(|it| it.0.topic == partition.topic);
        let first_positions =
            of_topic.filter_map(|(id, fetches)| Some((*id, fetches.first()?.offsets.start)));
        let decisive = first_positions.filter_map(|(id, offset)| {
            let is_earliest = has_listed(id, ListedEnd::Earliest(offset));
            (is_earliest != has_listed(id, ListedEnd::Latest(offset))).then_some(is_earliest)
        });
        decisive.max()
    }

    /// The records of each partition, in the order of their offsets.
    fn logs(&self) -> Vec<Vec<LogEntry>> {
        let history = self.scene.history;
        let mut logs: Vec<Vec<LogEntry>> = history.partitions.iter().map(|_| Vec::new()).collect();
        let stored = self.produced.iter().zip(0..).filter(|it| it.0.state != ProducedState::Lost);
        let stored = stored.filter_map(|(entry, record)| Some((record, entry.offset?)));
        for (record, offset) in stored.chain(self.copies.iter().copied()) {
            let (record, handling) = (record as usize, Handling::default());
            logs[history.records[record].place as usize].push(LogEntry {
                offset,
                record,
                handling,
                is_fetched: false,
            });
        }
        logs.iter_mut().for_each(|log| log.sort_by_key(|it| it.offset));
        logs
    }

    /// The commits by the coordinator's log, because a response may be lost. Then the last one that a member has seen
    /// acknowledged, if the events of coordinators lack it.
    fn commits(&self, id: &GroupId, partition: TopicPartition) -> Vec<(Instant, Offset)> {
        let progress = self.scene.cluster.groups.group(id).and_then(|it| it.progress_in(partition));
        let logged =
            progress.into_iter().flat_map(|it| &it.commits).filter(|it| !it.forgotten && !it.doubtful);
        let mut commits: Vec<_> = logged.map(|it| (it.at, it.offset)).collect();
        let acknowledged = self.scene.history.programs.groups[id].committed.get(&partition);
        let missing = acknowledged.filter(|offset| commits.iter().all(|it| it.1 < **offset));
        commits.extend(missing.map(|offset| (self.scene.at, *offset)));
        commits
    }

    /// Applies fetches and commits in the order of time. Returns the committed offset.
    fn replay(
        &self,
        log: &mut [LogEntry],
        fetches: &[&WireFetch],
        commits: Option<Vec<(Instant, Offset)>>,
    ) -> Offset {
        let (mut fetches, mut committed) = (fetches.iter().peekable(), Offset::ZERO);
        let has_group = commits.is_some();
        for commit in commits.into_iter().flatten().map(Some).chain([None]) {
            while let Some(fetch) = fetches.next_if(|it| commit.is_none_or(|(at, _)| it.at <= at)) {
                if fetch.is_first {
                    within(log, &(committed..fetch.offsets.start))
                        .for_each(|it| it.handling.is_in_doubt = it.is_fetched);
                }
                let is_returned = |it: &&mut LogEntry| {
                    // After a loss, another record gets the offset.
                    self.produced[it.record].from.min(self.scene.history.records[it.record].at) <= fetch.at
                        && (!fetch.read_committed || self.produced[it.record].is_committed)
                };
                for it in within(log, &fetch.offsets).filter(is_returned) {
                    let Handling { at, times, deliveries, is_in_doubt, .. } = &mut it.handling;
                    *is_in_doubt = false;
                    *at = if *deliveries == 0 { fetch.at } else { *at };
                    *deliveries = if has_group { deliveries.saturating_add(1) } else { 1 };
                    it.is_fetched = true;
                    // No commit will follow for a record below the committed offset.
                    *times = (*times).max((!has_group || it.offset < committed).into());
                }
            }
            let Some((at, offset)) = commit else { break };
            for it in within(log, &(committed..offset)) {
                if it.is_fetched && it.handling.times == 0 {
                    it.handling.committed_at = at;
                }
                it.handling.times =
                    it.handling.times.saturating_add(std::mem::take(&mut it.is_fetched).into());
            }
            committed = offset;
        }
        committed
    }
}
