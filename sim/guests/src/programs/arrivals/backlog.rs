//! Which missing inputs a group of programs has yet to commit. While a live member holds one, it is not lost.

use std::collections::{BTreeMap, BTreeSet};

use trial_judge::ledger::{ConsumedState, Reader, ReaderKind};
use trial_model::{
    event::Event,
    time::Instant,
    units::{GroupId, NodeId, Offset, TopicPartition},
};
use trial_scenario::words::moment;
use trial_services::arrivals::{InputIndex, Search};
use trial_trace::names::VERIFY;

use super::verdict::Examination;

/// A record that waits for a group.
#[derive(Clone)]
pub struct Uncommitted {
    pub group: GroupId,
    /// The live program that has its partition.
    pub member: Option<NodeId>,
    partition: TopicPartition,
    offset: Offset,
    fetched: Option<Instant>,
}

/// Which records have which inputs.
#[derive(Default)]
struct Carriers {
    inputs: BTreeMap<(TopicPartition, Offset), Vec<u64>>,
    /// The records of programs in which no id is recognised.
    anonymous: BTreeSet<(TopicPartition, Offset)>,
}

impl Examination<'_> {
    /// A waiting record for each of the `missing` inputs that has one. One with a live member is preferred. `since` is
    /// when the programs were idle.
    pub fn backlog(
        &self,
        search: Search<'_>,
        missing: &BTreeSet<u64>,
        since: Instant,
    ) -> BTreeMap<u64, Uncommitted> {
        let mut waiting =
            if missing.is_empty() { Vec::new() } else { [self.uncommitted(), self.self_assigned()].concat() };
        if waiting.is_empty() {
            return BTreeMap::new();
        }
        waiting.sort_by_key(|it| it.member.is_none());
        let (carriers, mut all) = (self.carriers(search, since), BTreeMap::new());
        for record in &waiting {
            let ids = carriers.inputs.get(&(record.partition, record.offset)).into_iter().flatten();
            for id in ids.filter(|id| missing.contains(id)) {
                all.entry(*id).or_insert_with(|| record.clone());
            }
        }
        // An input that no record shows may be in one whose ids are of a kind that is not recognised.
        let is_anonymous = |it: &&Uncommitted| carriers.anonymous.contains(&(it.partition, it.offset));
        if let Some(record) = waiting.iter().find(is_anonymous).filter(|it| it.member.is_some()) {
            let shown: BTreeSet<u64> = carriers.inputs.into_values().flatten().collect();
            all.extend(missing.difference(&shown).map(|id| (*id, record.clone())));
        }
        all
    }

    /// `orders-0@4, which it fetched at 8.2 s`.
    pub fn waiting_record(&self, it: &Uncommitted) -> String {
        let fetched =
            it.fetched.map_or("not fetched yet".into(), |at| format!("fetched at {}", moment(at.0)));
        format!("{}@{}, {fetched}", self.scene.cluster.called(it.partition), it.offset)
    }

    fn uncommitted(&self) -> Vec<Uncommitted> {
        let (ledger, history, mut all) = (self.judge.ledger(), self.scene.history, Vec::new());
        for reader in ledger.readers() {
            let is_of_programs = reader.nodes.iter().any(|node| history.programs.has(*node));
            let Some(group) = reader.group.clone().filter(|_| is_of_programs) else { continue };
            let (is_shared, reader) =
                (reader.kind == ReaderKind::ShareGroup, Reader { due_until: None, ..reader });
            // A process that has begun after a record will never commit it.
            let is_waiting = |state, is_in_doubt: bool| state == ConsumedState::Pending && !is_in_doubt;
            for it in ledger.consumed(&reader).filter(|it| is_waiting(it.state, it.handling.is_in_doubt)) {
                let nth = it.record as usize;
                let Some(offset) = ledger.produced[nth].offset else { continue };
                let partition = history.partitions[history.records[nth].place as usize].id;
                let owned = (!is_shared).then_some(partition);
                all.push(Uncommitted {
                    group: group.clone(),
                    member: self.judge.client_watch.live_member(self.scene, &group, owned),
                    partition,
                    offset,
                    fetched: (it.handling.deliveries > 0).then_some(it.handling.at),
                });
            }
        }
        all
    }

    /// The records that wait for a running process which has a group id, and assigns itself its partitions.
    fn self_assigned(&self) -> Vec<Uncommitted> {
        let (scene, mut all) = (self.scene, Vec::new());
        for (&node, traffic) in scene.history.wire.nodes.iter().filter(|it| *it.0 != VERIFY) {
            let Some(life) = traffic.lives.last().filter(|it| it.ended.is_none()) else { continue };
            let Some(group) = traffic.coordinators.keys().find(|it| !traffic.joins.contains_key(*it)) else {
                continue;
            };
            for (&partition, fetches) in &traffic.fetches {
                let topic = scene.cluster.topic_name(partition.topic);
                let is_subscribed = traffic.subscriptions.iter().any(|it| Some(it.1.as_str()) == topic);
                let own = &fetches[fetches.partition_point(|it| it.at < life.started)..];
                let known = scene.cluster.partition(partition).filter(|_| !is_subscribed);
                let Some((first, known)) = own.first().zip(known) else { continue };
                let groups = scene.history.programs.groups.values().filter(|it| it.members.contains(&node));
                let committed = groups.filter_map(|it| it.committed.get(&partition).copied()).max();
                let from = committed.map_or(first.offsets.start, |it| it.max(first.offsets.start));
                all.extend((from.0..known.high_watermark.0).map(Offset).map(|offset| {
                    Uncommitted {
                        group: group.clone(),
                        member: Some(node),
                        partition,
                        offset,
                        fetched: own
                            .get(own.partition_point(|fetch| fetch.offsets.end <= offset))
                            .map(|fetch| fetch.at),
                    }
                }));
            }
        }
        all
    }

    fn carriers(&self, search: Search<'_>, since: Instant) -> Carriers {
        let (index, mut all) = (InputIndex::of(search), Carriers::default());
        let senders: BTreeSet<u32> = search.inputs.iter().map(|it| it.sender).collect();
        for entry in self.journal.entries.iter().filter(|it| senders.contains(&it.node.0)) {
            if let Event::RecordAcked { tag, partition, offset: Some(offset) } = entry.event {
                all.inputs.entry((partition, offset)).or_default().push(tag.0);
            }
        }
        for record in self.records() {
            let Some((_, offset)) = record.appended else { continue };
            let named = index.named_in(&record.row);
            // A later record is a heartbeat.
            all.anonymous
                .extend((named.is_empty() && record.sent < since).then_some((record.partition, offset)));
            let ids = named.into_iter().filter_map(|nth| search.inputs.get(nth)).map(|input| input.id);
            all.inputs.entry((record.partition, offset)).or_default().extend(ids);
        }
        all
    }
}
