//! The events of a record at its consumers and their group coordinators.

use std::collections::{BTreeMap, BTreeSet};

use trial_model::{
    event::{Event, Exchange},
    protocol::{ApiKey, share::StateBatch, transactions::TransactionResult},
    units::{GroupId, MemberId, NodeId, Offset, ProducerId},
};
use trial_sim::trace::names::{RunNames, VERIFY};

use super::follower::{IT, RecordFollower, Sighting, Stage};

/// What one life of a client has done with the partition.
#[derive(Default)]
struct ConsumerProcess {
    /// The offset and the broker of its last fetch.
    position: Option<(Offset, Option<NodeId>)>,
    has_record: bool,
    /// The committed offset that it was told last. Some libraries ask again and again.
    learned: Option<Option<Offset>>,
    /// The groups in which it owns the partition.
    owns: BTreeSet<GroupId>,
    /// The numbers of its requests that commit past the record.
    commits: BTreeSet<u64>,
}

#[derive(Default)]
pub(super) struct Consumers {
    /// The clients that read the partition, with their groups.
    pub groups: BTreeMap<NodeId, Option<GroupId>>,
    /// The offsets that cross the record if their transactions commit.
    pub pending: BTreeMap<(GroupId, ProducerId), Offset>,
    /// The groups whose committed offset is past the record.
    past: BTreeSet<GroupId>,
    processes: BTreeMap<NodeId, ConsumerProcess>,
    /// The client of each member, and its life.
    members: BTreeMap<MemberId, (NodeId, u32)>,
    last_fetches: BTreeMap<NodeId, Sighting>,
}

impl Consumers {
    pub fn forget_process(&mut self, node: NodeId) {
        self.processes.remove(&node);
    }
}

impl RecordFollower {
    fn process(&mut self) -> &mut ConsumerProcess {
        self.consumers.processes.entry(self.node).or_default()
    }

    fn note_of(&mut self, group: &GroupId, stage: Stage, text: String) -> &mut Sighting {
        self.keep(Sighting { group: Some(group.clone()), ..self.sighting(stage, text) })
    }

    pub(super) fn consuming(&mut self, event: &Event, names: &RunNames) -> Option<()> {
        let own = self.name.offset;
        match event {
            Event::ProgramRequest { request } => return self.requests(request),
            Event::ProgramResponse { response } => return self.receives(response),
            Event::ProgramFetched { from, to, .. } if self.is_between(*from, *to) => {
                // A batch may begin before the fetch offset. The library drops those records.
                let (_, broker) = self.process().position.filter(|it| it.0 <= own)?;
                self.fetches(format!("fetches {IT} from {}", names.node_name(broker?)), broker);
            }
            Event::Delivered { offset, epoch, .. } if *offset == own => {
                let leader = self.logs.leaders.get(epoch).copied();
                self.fetches(format!("gets {IT} from poll"), leader);
            }
            Event::PositionMoved { to, why, .. } => self.moves(*to, None, &format!(" ({why})")),
            Event::Processed { from, to, .. } if self.is_between(*from, *to) && self.process().has_record => {
                self.note(Stage::Processed, "processes it".into());
            }
            Event::RecordForwarded { offset, .. } if *offset == own => {
                self.note(Stage::Processed, "sends its result".into());
            }
            Event::PartitionsOwned { group, partitions, .. } => {
                self.owns(group, partitions.iter().any(|id| self.name.is_in(*id, names)));
            }
            Event::CommitSent { group, offset, why, .. } => {
                self.commits(group, *offset, &format!(" ({why})"));
            }
            Event::CommitFailed { group, offset, error, .. } if self.crosses(group, *offset) => {
                self.note_of(group, Stage::CommitFailed, format!("gets {error} for its commit"));
            }
            Event::CommittedTold { group, offset, .. } => self.learns(group, *offset),
            Event::ShareProcessed { group, offset, has_failed, .. } if *offset == own => {
                self.note_of(
                    group,
                    Stage::Shared,
                    if *has_failed { "fails on it" } else { "processes it" }.into(),
                );
            }
            _ => {}
        }
        None
    }

    fn requests(&mut self, request: &Exchange) -> Option<()> {
        if matches!(request.api, ApiKey::JoinGroup | ApiKey::LeaveGroup) && self.part(request).is_none() {
            self.owns(request.fields.group.as_ref()?, false);
        }
        let offset = self.part(request)?.offset?;
        let how = match request.api {
            ApiKey::OffsetCommit => "",
            ApiKey::TxnOffsetCommit => " in a transaction",
            ApiKey::Fetch => {
                self.moves(offset, Some(request.broker), "");
                let last =
                    self.sighting(Stage::LastFetch, format!("sends its last fetch, for offset {offset}"));
                self.consumers.last_fetches.insert(self.node, Sighting { offset: Some(offset), ..last });
                return None;
            }
            _ => return None,
        };
        if self.commits(request.fields.group.as_ref()?, offset, how) {
            self.process().commits.insert(request.nth);
        }
        None
    }

    fn receives(&mut self, response: &Exchange) -> Option<()> {
        if matches!(response.api, ApiKey::Fetch | ApiKey::OffsetForLeaderEpoch | ApiKey::ListOffsets) {
            let error = self.part(response)?.error?;
            self.note(Stage::Rejected, format!("gets {error} for {:?}", response.api));
        }
        let (group, part) = (response.fields.group.as_ref()?, self.part(response));
        let error = response.fields.error.or(part.and_then(|it| it.error));
        if self.process().commits.remove(&response.nth) {
            self.note_of(group, Stage::CommitFailed, format!("gets {} for its commit", error?));
        } else if response.api == ApiKey::OffsetFetch && error.is_none() {
            self.learns(group, part?.offset);
        } else if response.fields.assigned.is_some() && response.api != ApiKey::ShareGroupHeartbeat {
            self.owns(group, part.is_some());
        }
        None
    }

    fn fetches(&mut self, text: String, broker: Option<NodeId>) {
        self.consumers.groups.entry(self.node).or_default();
        self.process().has_record = true;
        self.note(Stage::Fetched, text).version = self.logs.version_at(broker);
    }

    fn moves(&mut self, to: Offset, broker: Option<NodeId>, why: &str) {
        self.consumers.groups.entry(self.node).or_default();
        let own = self.name.offset;
        let before = self.process().position.replace((to, broker));
        if to > own && !self.process().has_record && before.is_none_or(|it| it.0 <= own) {
            self.note(Stage::Skipped, format!("continues past it from offset {to}{why}"));
        }
    }

    fn owns(&mut self, group: &GroupId, owns: bool) {
        if owns && self.process().owns.insert(group.clone()) {
            self.consumers.groups.insert(self.node, Some(group.clone()));
            self.note_of(group, Stage::Rebalanced, format!("is assigned {}", self.name.partition));
        } else if !owns && self.process().owns.remove(group) {
            self.note_of(group, Stage::Revoked, format!("revokes {} in a rebalance", self.name.partition));
        }
    }

    /// Whether an offset is on the other side of the record than the group's committed offset.
    fn crosses(&self, group: &GroupId, offset: Offset) -> bool {
        (offset > self.name.offset) != self.consumers.past.contains(group)
    }

    fn commits(&mut self, group: &GroupId, offset: Offset, how: &str) -> bool {
        self.consumers.groups.insert(self.node, Some(group.clone()));
        let crosses = self.crosses(group, offset);
        if crosses {
            self.note_of(group, Stage::CommitSent, format!("commits offset {offset}{how}")).offset =
                Some(offset);
        }
        crosses
    }

    fn learns(&mut self, group: &GroupId, offset: Option<Offset>) {
        // A new coordinator may lack a commit that the old one has appended.
        let is_back = offset <= Some(self.name.offset) && self.consumers.past.remove(group);
        if self.process().learned.replace(offset) == Some(offset) && !is_back {
            return;
        }
        let text =
            offset.map_or("gets no committed offset".into(), |it| format!("gets the committed offset {it}"));
        self.note_of(group, if is_back { Stage::Rewound } else { Stage::Rebalanced }, text);
    }

    pub(super) fn coordinating(&mut self, event: &Event, names: &RunNames) -> Option<()> {
        let has = |it: &StateBatch| (it.first..=it.last).contains(&self.name.offset);
        let (stage, text) = match event {
            Event::OffsetAccepted { group, offset, .. } if self.peer != Some(VERIFY) => {
                return self.stores(group, *offset);
            }
            Event::OffsetPending { group, offset, producer, .. } if self.crosses(group, *offset) => {
                self.consumers.pending.insert((group.clone(), *producer), *offset);
                return None;
            }
            Event::PendingOffsetsEnded { group, producer, result } => {
                let offset = self.consumers.pending.remove(&(group.clone(), *producer))?;
                if *result == TransactionResult::Commit {
                    return self.stores(group, offset);
                }
                (Stage::CommitFailed, format!("discards offset {offset} of an aborted transaction"))
            }
            Event::OffsetForgotten { group, why, .. } if self.consumers.past.remove(group) => {
                (Stage::Rewound, format!("removes the offset of group {group} ({why})"))
            }
            Event::RebalanceStarted { group, why, .. } => {
                (Stage::Rebalanced, format!("rebalances group {group}: {why}"))
            }
            Event::MemberAdded { member, node, .. } => {
                self.consumers.members.insert(member.clone(), (*node, self.life_of(*node)));
                return None;
            }
            Event::MemberRemoved { group, member, why } => {
                let (node, life) = self.consumers.members.remove(member)?;
                (
                    Stage::Rebalanced,
                    format!("removes {} (life {life}) from group {group}: {why}", names.node_name(node)),
                )
            }
            Event::ShareAcquired { client, records, .. } if has(records) => (
                Stage::Shared,
                format!("locks it for {} (delivery {})", names.node_name(*client), records.deliveries),
            ),
            Event::ShareLockExpired { records, .. } if has(records) => {
                (Stage::Shared, "lets its lock expire".into())
            }
            Event::ShareWritten { group, records, error: None, .. } if has(records) => {
                let (state, count) = (records.state.name(), records.deliveries);
                (Stage::Shared, format!("marks it as {state} in share group {group} (delivery {count})"))
            }
            _ => return None,
        };
        self.note_of(event.group()?, stage, text);
        None
    }

    fn stores(&mut self, group: &GroupId, offset: Offset) -> Option<()> {
        self.crosses(group, offset).then_some(())?;
        let (stage, side) = if self.consumers.past.remove(group) {
            (Stage::Rewound, "back before")
        } else {
            self.consumers.past.insert(group.clone());
            (Stage::Committed, "past")
        };
        self.note_of(group, stage, format!("moves group {group} {side} it, to offset {offset}")).offset =
            Some(offset);
        None
    }

    /// Gives the events of each consumer its group, and adds the last fetch of each program that never got past the record.
    pub(super) fn finish_reading(&mut self) {
        let last_fetches = std::mem::take(&mut self.consumers.last_fetches).into_values();
        self.sightings
            .extend(last_fetches.filter(|it| it.offset <= Some(self.name.offset)).map(|it| (it.number, it)));
        for it in self.sightings.values_mut().filter(|it| it.group.is_none()) {
            it.group = self.consumers.groups.get(&it.node).cloned().flatten();
        }
    }
}
