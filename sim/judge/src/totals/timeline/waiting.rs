//! The node that a record waits for at one moment, by Kafka's protocol. `causes` says what holds that node up.

use std::{collections::BTreeSet, ops::Range, time::Duration};

use trial_model::{
    event::GroupState,
    protocol::{ErrorCode, produce::Acks},
    time::Instant,
    units::{GroupId, NodeId, Offset, TopicPartition},
};

use super::{ClientRecords, Hindrance, Past, chronicle::GroupPast};
use crate::{history::SendOutcome, state::Life};

/// A follower that lacks a younger record holds nothing up.
const REPLICATION: Duration = Duration::from_millis(10);
/// A younger commit holds nothing up.
const COMMIT: Duration = Duration::from_millis(20);
/// A younger result of a processor holds nothing up.
const RESULT: Duration = Duration::from_millis(500);
/// A node that was refused tries again within this time.
const BACK_OFF: Duration = Duration::from_millis(1_200);
/// A coordinator that stops this long before a member may be the reason why its leave is not known.
const HANDOVER: Duration = Duration::from_secs(10);

#[derive(Clone, Copy)]
pub(super) struct Record {
    pub(super) partition: TopicPartition,
    pub(super) offset: Option<Offset>,
    pub(super) producer: NodeId,
}

/// A record that a processor has sent.
pub(super) struct SlowResult {
    record: Record,
    /// When it was unacknowledged, and older than [`RESULT`].
    overdue: Range<Instant>,
}

/// A node that others wait for.
#[derive(Clone, Copy)]
pub(super) struct Awaited {
    pub(super) node: NodeId,
    /// The node that waits for it.
    pub(super) by: Option<NodeId>,
    /// What has hit the node before this moment is no cause.
    pub(super) since: Instant,
    /// Its name in the causes, such as `the former coordinator `.
    pub(super) role: &'static str,
}

pub(super) struct Waiting {
    pub(super) kind: Hindrance,
    pub(super) what: String,
    pub(super) awaited: Vec<Awaited>,
    /// The partition that the awaited nodes are behind in.
    pub(super) partition: Option<TopicPartition>,
}

impl Waiting {
    fn new(kind: Hindrance, what: String) -> Waiting {
        Waiting { kind, what, awaited: Vec::new(), partition: None }
    }

    fn of(mut self, nodes: impl IntoIterator<Item = NodeId>, by: Option<NodeId>, since: Instant) -> Waiting {
        self.awaited.extend(nodes.into_iter().map(|node| Awaited { node, by, since, role: "" }));
        self
    }

    pub(super) fn uncommitted(reader: &str) -> Waiting {
        Waiting::new(
            Hindrance::Application,
            format!("{reader} had fetched the record, and did not commit it"),
        )
    }
}

impl Past<'_> {
    pub(super) fn name(&self, node: NodeId) -> String {
        self.around.names.node_name(node)
    }

    fn names(&self, nodes: &[NodeId]) -> String {
        // A node that has started again may be a member twice.
        let nodes: BTreeSet<NodeId> = nodes.iter().copied().collect();
        let named: Vec<String> = nodes.iter().take(3).map(|it| self.name(*it)).collect();
        let more = if nodes.len() > 3 { format!(" and {} more", nodes.len() - 3) } else { String::new() };
        named.join(if nodes.len() == 2 { " and " } else { ", " }) + &more
    }

    /// `was down` or `was paused`. `None` if the node runs.
    fn absence(&self, node: NodeId, at: Instant) -> Option<&'static str> {
        match self.chronicle.life(node, at) {
            Some(Life::Runs) => {
                let ended = self.scene.history.wire.nodes.get(&node)?.end_of_process(at)?;
                (ended <= at).then_some("had exited")
            }
            Some(Life::Paused) => Some("was paused"),
            Some(Life::Down(_)) | None => Some("was down"),
        }
    }

    /// The refusal after which a node backs off.
    fn refused(&self, node: NodeId, at: Instant) -> Option<Waiting> {
        let (_, why) =
            self.chronicle.nodes.get(&node)?.refusal.until(at).last().filter(|it| at < it.0 + BACK_OFF)?;
        Some(Waiting::new(Hindrance::Refused, format!("{} was rejected: {why}", self.name(node))))
    }

    /// What keeps a client from the leader of a partition. `Ok` has the leader.
    fn way_to_leader(&self, client: NodeId, id: TopicPartition, at: Instant) -> Result<NodeId, Waiting> {
        let (me, partition) = (self.name(client), self.around.names.partition_name(id));
        if let Some(absence) = self.absence(client, at) {
            return Err(Waiting::new(Hindrance::Application, format!("{me} {absence}")).of(
                [client],
                None,
                at,
            ));
        }
        let quota = self.chronicle.nodes.get(&client).and_then(|it| it.quota.at(at));
        if let Some((_, quota)) = quota.filter(|it| at < it.0) {
            return Err(Waiting::new(Hindrance::Quota, format!("{me} was above its quota, {quota}")));
        }
        self.refused(client, at).map_or(Ok(()), Err)?;
        let known = self.chronicle.partitions.get(&id);
        let Some((since, state)) = known.and_then(|it| it.state.until(at).last()) else {
            return Err(Waiting::new(Hindrance::NoLeader, format!("{partition} did not exist yet")));
        };
        let Some(leader) = state.leader else {
            let waiting = Waiting::new(Hindrance::NoLeader, format!("{partition} had no leader"));
            return Err(waiting.of(state.replicas.iter().copied(), None, *since));
        };
        if let Some(absence) = self.absence(leader, at) {
            let what = format!("the leader {} {absence}, and was not replaced yet", self.name(leader));
            return Err(Waiting::new(Hindrance::NoLeader, what).of([leader], None, at).of(
                self.chronicle.controller.at(at).copied(),
                None,
                at,
            ));
        }
        self.refused(leader, at).map_or(Ok(()), Err)?;
        if self.chronicle.is_starting(leader, at) {
            let what = format!("the leader {} had restarted, and was not registered yet", self.name(leader));
            let since = self.chronicle.stop(leader, Instant::ZERO, at).map_or(at, |it| it.0);
            return Err(Waiting::new(Hindrance::NoLeader, what).of([leader], None, since));
        }
        match known.and_then(|it| it.believed.get(&client)?.until(at).last()) {
            Some((since, Some(former))) if *former != leader => {
                let what = format!("{me} still asked {}, the former leader", self.name(*former));
                Err(Waiting::new(Hindrance::FormerLeader, what).of([*former], Some(client), *since))
            }
            _ => Ok(leader),
        }
    }

    /// Whether the responses to a producer may wait for followers. A program can use `acks=all` in any request.
    pub(super) fn awaits_followers(&self, producer: NodeId) -> bool {
        self.scene.history.programs.has(producer)
            || self.scene.setup.client(producer).is_none_or(|it| it.acks == Acks::All)
    }

    /// On the way from the producer to the leader's log, or back.
    pub(super) fn sending(&self, record: Record, at: Instant) -> Waiting {
        let Record { partition, producer, .. } = record;
        let leader = match self.way_to_leader(producer, partition, at) {
            Ok(leader) => leader,
            Err(waiting) => return waiting,
        };
        let refusal = self.chronicle.partitions.get(&partition).and_then(|it| *it.refusal.at(at)?);
        if refusal == Some(ErrorCode::NotEnoughReplicas)
            && let Some(waiting) = self.short_isr(partition, at)
        {
            return waiting;
        }
        // A broker takes one request of a connection at a time. So an earlier record may stand in the way.
        let led = self.chronicle.partitions.iter().filter(|(_, it)| {
            it.believed.contains_key(&producer) && it.state.at(at).is_some_and(|it| it.leader == Some(leader))
        });
        let earlier =
            [partition].into_iter().chain(led.map(|it| *it.0)).find_map(|it| self.replicating(it, at));
        earlier.filter(|_| self.awaits_followers(producer)).unwrap_or_else(|| {
            // A program may have stopped asking.
            let how = if self.scene.history.programs.has(producer) {
                "had no acknowledgement from"
            } else {
                "waited for"
            };
            let what = format!("{} {how} {}", self.name(producer), self.name(leader));
            Waiting::new(Hindrance::Sending, what).of([leader], Some(producer), at)
        })
    }

    /// The replicas outside the ISR, if there are any.
    fn short_isr(&self, id: TopicPartition, at: Instant) -> Option<Waiting> {
        let states = self.chronicle.partitions.get(&id)?.state.until(at);
        let state = &states.last()?.1;
        let missing: Vec<NodeId> =
            state.replicas.iter().copied().filter(|it| !state.isr.contains(*it)).collect();
        let (partition, were) =
            (self.around.names.partition_name(id), if missing.len() == 1 { "was" } else { "were" });
        let what =
            format!("too few replicas of {partition} were in sync: {} {were} not", self.names(&missing));
        let waiting = missing.iter().fold(Waiting::new(Hindrance::ShortIsr, what), |waiting, node| {
            // The last change with this replica in the ISR lies before what has hit it.
            let since = states.iter().rfind(|it| it.1.isr.contains(*node)).map_or(Instant::ZERO, |it| it.0);
            let stop = self
                .chronicle
                .stop(*node, Instant::ZERO, at)
                .map(|it| it.0)
                .filter(|_| self.absence(*node, since).is_some());
            waiting.of([*node], state.leader, stop.map_or(since, |stop| stop.min(since)))
        });
        (!missing.is_empty()).then_some(Waiting { partition: Some(id), ..waiting })
    }

    /// What keeps the high watermark behind the leader's log end. `None` if it is not behind.
    pub(super) fn replicating(&self, id: TopicPartition, at: Instant) -> Option<Waiting> {
        let known = self.chronicle.partitions.get(&id)?;
        let (state, committed) =
            (known.state.at(at)?, known.high_watermark.at(at).copied().unwrap_or_default());
        let leader = state.leader.filter(|it| self.absence(*it, at).is_none())?;
        let before = Instant(at.0.saturating_sub(REPLICATION.as_nanos() as u64));
        if known.end(leader, before) <= committed {
            return None;
        }
        let behind: Vec<NodeId> =
            state.isr.iter().filter(|it| *it != leader && known.end(*it, at) <= committed).collect();
        let rules = self.around.names.topic(id.topic).map(|name| self.scene.setup.rules(name.as_str()));
        let is_short = rules.is_some_and(|it| state.isr.len() < it.min_insync);
        let followers = match (behind.is_empty(), is_short) {
            (false, _) => behind,
            (true, true) => return self.short_isr(id, at),
            (true, false) => {
                // A leader also waits for a replica that was in step a moment ago, so that it can join the ISR.
                let joins = |it: &&NodeId| {
                    !state.isr.contains(**it)
                        && self.absence(**it, at).is_none()
                        && known.end(**it, at) <= committed
                };
                let joining: Vec<NodeId> = state.replicas.iter().filter(joins).copied().collect();
                // Followers that have the record must say so by another fetch.
                let others =
                    if joining.is_empty() { state.isr.without(leader).iter().collect() } else { joining };
                Some(others).filter(|it: &Vec<NodeId>| !it.is_empty())?
            }
        };
        let many = if followers.len() == 1 { "follower" } else { "followers" };
        let joins = if state.isr.contains(followers[0]) { "" } else { " to join the ISR" };
        let what = format!("{} waited for its {many} {}{joins}", self.name(leader), self.names(&followers));
        // The leader may be slow to answer them.
        let first = followers.first().copied();
        let waiting =
            Waiting::new(Hindrance::Follower, what).of(followers, Some(leader), at).of([leader], first, at);
        Some(Waiting { partition: Some(id), ..waiting })
    }

    pub(super) fn owns(&self, node: NodeId, id: TopicPartition, at: Instant) -> bool {
        self.chronicle.nodes.get(&node).and_then(|it| it.owns.at(at)).is_some_and(|it| it.contains(&id))
    }

    /// The member that has got a partition last. One that is blocked has not given it up yet.
    fn owner<'n>(&self, members: &'n [NodeId], id: TopicPartition, at: Instant) -> Option<&'n NodeId> {
        let since = |node: &&NodeId| Some(self.chronicle.nodes.get(*node)?.owns.until(at).last()?.0);
        members.iter().rev().filter(|it| self.owns(**it, id, at)).max_by_key(since)
    }

    /// A member that is blocked in `commitSync` neither polls nor processes.
    fn committing(&self, reader: NodeId, at: Instant) -> Option<Waiting> {
        let member = self.scene.setup.client(reader)?.member.as_ref().filter(|it| it.commits)?;
        let since = self.chronicle.nodes.get(&reader)?.committing_since(at, member.commits_before)?;
        if at < since + COMMIT || self.absence(reader, at).is_some() {
            return None;
        }
        let coordinators = &self.chronicle.groups.get(&member.group)?.coordinator;
        let coordinator = *coordinators.at(at)?;
        let (me, name) = (self.name(reader), self.name(coordinator));
        if let Some(absence) = self.absence(coordinator, at) {
            let what = format!("{me} was blocked in a commit: its coordinator {name} {absence}");
            return Some(Waiting::new(Hindrance::Rebalance, what).of([coordinator], None, at));
        }
        let what = format!("{me} was blocked in a commit to its coordinator {name}");
        let mut waiting = Waiting::new(Hindrance::Fetch, what).of([coordinator], Some(reader), since).of(
            [reader],
            Some(coordinator),
            since,
        );
        let former = coordinators.at(since).copied().filter(|it| *it != coordinator);
        let role = "the former coordinator ";
        waiting.awaited.extend(former.map(|node| Awaited { node, by: Some(reader), since, role }));
        Some(waiting)
    }

    /// In the application.
    pub(super) fn processing(&self, client: &ClientRecords, id: TopicPartition, at: Instant) -> Waiting {
        let owner = self.owner(client.members(), id, at);
        owner.and_then(|it| self.committing(*it, at)).unwrap_or_else(|| {
            let what = format!("{} had the record, and processed those before it", client.name);
            Waiting { partition: Some(id), ..Waiting::new(Hindrance::Application, what) }
        })
    }

    /// Between the high watermark and the application.
    pub(super) fn reading(
        &self,
        client: &ClientRecords,
        record: Record,
        results: &[SlowResult],
        at: Instant,
    ) -> Waiting {
        let (id, none) = (record.partition, (Vec::new(), None));
        let (nodes, group) = client.readers.as_ref().unwrap_or(&none);
        let past = |node: &NodeId| self.chronicle.nodes.get(node);
        // A program does not say what it owns. It is the one that reads next.
        let next_read =
            |node: &&NodeId| Some(self.chronicle.partitions.get(&id)?.read.get(*node)?.since(at).first()?.0);
        let of_program = || {
            let next = nodes
                .iter()
                .filter(|it| self.scene.setup.programs.contains(it))
                .min_by_key(|it| next_read(it).unwrap_or(Instant::FOREVER));
            // A program that assigns its partitions itself has a group only for its commits.
            let has_members =
                |id: &&GroupId| self.chronicle.groups.get(*id).is_some_and(|it| !it.processes.is_empty());
            next.filter(|_| group.as_ref().filter(has_members).is_none_or(|it| self.is_settled(it, at)))
        };
        let reader = match (group, self.owner(nodes, id, at).or_else(of_program)) {
            (Some(_), Some(owner)) => *owner,
            (Some(group), None) => return self.unowned(group, nodes, at),
            (None, _) => nodes.first().copied().unwrap_or(record.producer),
        };
        if let Some(waiting) = self.restoring(reader, id, at) {
            return waiting;
        }
        let me = self.name(reader);
        let is_busy = group.is_some() && past(&reader).and_then(|it| it.is_busy.at(at)) == Some(&true);
        if is_busy && self.absence(reader, at).is_none() {
            let waiting = Waiting::new(Hindrance::Application, format!("{me} was busy with earlier records"));
            let busy = Waiting { partition: Some(id), ..waiting.of([reader], None, at) };
            return self.committing(reader, at).unwrap_or(busy);
        }
        let stable = self.chronicle.partitions.get(&id).and_then(|it| it.last_stable.at(at)).copied();
        let is_isolated = self.scene.setup.client(reader).is_some_and(|it| it.read_committed);
        if let Some(first) = stable.filter(|it| is_isolated && Some(*it) <= record.offset) {
            return Waiting::new(
                Hindrance::Transaction,
                format!("the transaction that began at @{first} was open"),
            );
        }
        let result = results.iter().find(|it| it.record.producer == reader && it.overdue.contains(&at));
        match self.way_to_leader(reader, id, at) {
            // A processor does not poll while its commit waits for its results. So it learns of no new leader, either.
            Ok(_) | Err(Waiting { kind: Hindrance::FormerLeader, .. }) if let Some(result) = result => {
                let it = self.sending(result.record, at);
                Waiting { what: format!("{me} had an unacknowledged result: {}", it.what), ..it }
            }
            Ok(_) if let Some(waiting) = self.committing(reader, at) => waiting,
            Ok(leader) => {
                let how = if self.scene.history.programs.has(reader) {
                    "had not fetched it"
                } else {
                    "waited for a fetch"
                };
                let what = format!("{me} {how} from {}", self.name(leader));
                Waiting::new(Hindrance::Fetch, what).of([leader], Some(reader), at).of(
                    [reader],
                    Some(leader),
                    at,
                )
            }
            Err(waiting) => waiting,
        }
    }

    /// The records of a group's processors that waited long for their acknowledgement.
    pub(super) fn slow_results(&self, client: &ClientRecords) -> Vec<SlowResult> {
        let history = self.scene.history;
        let is_processor = |node| client.members().contains(&node) && !history.programs.has(node);
        let results = history.records.iter().filter(|it| is_processor(it.node)).map(|it| SlowResult {
            record: Record {
                partition: history.partitions[it.place as usize].id,
                offset: it.acked_at,
                producer: it.node,
            },
            overdue: it.at + RESULT..if it.outcome == SendOutcome::InFlight {
                Instant::FOREVER
            } else {
                it.told
            },
        });
        results.filter(|it| !it.overdue.is_empty()).collect()
    }

    /// A processor reads an input only when it has restored the store of that partition.
    fn restoring(&self, reader: NodeId, input: TopicPartition, at: Instant) -> Option<Waiting> {
        let changelog = self.scene.changelog_of(reader, input)?.id;
        let restored = self.chronicle.nodes.get(&reader)?.restored.at(at);
        if restored.is_some_and(|it| it.contains(&input)) || self.absence(reader, at).is_some() {
            return None;
        }
        let (me, name) = (self.name(reader), self.around.names.partition_name(changelog));
        Some(match self.way_to_leader(reader, changelog, at) {
            Ok(leader) => Waiting::new(
                Hindrance::Application,
                format!("{me} restored its store from {name}"),
            )
            .of([leader], Some(reader), at),
            Err(it) => Waiting { what: format!("{me} could not restore its store: {}", it.what), ..it },
        })
    }

    /// The members that the coordinator counts although their process has ended or stands still, and when each joined.
    fn gone(&self, group: &GroupPast, at: Instant) -> Vec<(NodeId, Instant)> {
        let members =
            group.members.at(at).into_iter().flatten().filter_map(|it| group.processes.get(it).copied());
        let is_gone = |(node, joined): &(NodeId, Instant)| {
            self.absence(*node, at).is_some() || self.chronicle.stop(*node, *joined, at).is_some()
        };
        members.filter(is_gone).collect()
    }

    fn is_settled(&self, group: &GroupId, at: Instant) -> bool {
        self.chronicle
            .groups
            .get(group)
            .is_some_and(|it| it.state.at(at) == Some(&GroupState::Stable) && self.gone(it, at).is_empty())
    }

    /// No member owns the partition.
    fn unowned(&self, id: &GroupId, nodes: &[NodeId], at: Instant) -> Waiting {
        if nodes.iter().all(|it| self.absence(*it, at).is_some()) {
            return Waiting::new(Hindrance::Application, format!("no consumer read: no member of {id} ran"))
                .of(nodes.iter().copied(), None, at);
        }
        let group = self.chronicle.groups.get(id);
        let coordinators = group.map_or(&[][..], |it| it.coordinator.until(at));
        let (Some(group), Some((_, coordinator))) = (group, coordinators.last()) else {
            return Waiting::new(Hindrance::Rebalance, format!("no consumer read: {id} had not begun")).of(
                nodes.iter().copied(),
                None,
                at,
            );
        };
        // Each former coordinator, if it was replaced from `since` on.
        let with_former = |mut waiting: Waiting, since: Instant| {
            let since = Instant(since.0.saturating_sub(HANDOVER.as_nanos() as u64));
            let former = coordinators.windows(2).filter(|it| it[1].0 >= since);
            waiting.awaited.extend(former.map(|it| Awaited {
                node: it[0].1,
                by: None,
                since: it[0].0,
                role: "the former coordinator ",
            }));
            waiting
        };
        if let Some(absence) = self.absence(*coordinator, at) {
            let what = format!("no consumer read: the coordinator {} {absence}", self.name(*coordinator));
            return Waiting::new(Hindrance::Rebalance, what).of([*coordinator], None, at);
        }
        let gone = self.gone(group, at);
        if let Some(left) = gone
            .iter()
            .map(|(node, joined)| self.chronicle.stop(*node, *joined, at).map_or(at, |it| it.0))
            .min()
        {
            let names = self.names(&gone.iter().map(|it| it.0).collect::<Vec<_>>());
            let has_ended =
                gone.iter().any(|(node, joined)| self.chronicle.stop(*node, *joined, at).is_some());
            let state = if has_ended { "had left" } else { "was paused" };
            let what = format!("no consumer read: the coordinator waited for {names}, which {state}");
            let waiting =
                gone.iter().fold(Waiting::new(Hindrance::GoneMember, what), |it, (node, joined)| {
                    it.of([*node], None, *joined)
                });
            return with_former(waiting, left);
        }
        if group.state.at(at) == Some(&GroupState::Empty)
            && nodes.iter().any(|it| self.scene.history.programs.has(*it))
        {
            let waiting =
                Waiting::new(Hindrance::Application, format!("no consumer read: {id} had no member"));
            return waiting.of(nodes.iter().copied(), Some(*coordinator), at);
        }
        let stable = group.state.until(at).iter().rposition(|it| it.1 == GroupState::Stable);
        let began = stable.and_then(|nth| group.state.until(at).get(nth + 1)).map_or(at, |it| it.0);
        let is_busy =
            |node: &NodeId| self.chronicle.nodes.get(node).and_then(|it| it.is_busy.at(at)) == Some(&true);
        let what = match nodes.iter().copied().filter(is_busy).collect::<Vec<_>>() {
            busy if busy.is_empty() => format!("no consumer read: {id} rebalanced"),
            _ => format!("no consumer read: the rebalance of {id} waited for members that were busy"),
        };
        let waiting = Waiting::new(Hindrance::Rebalance, what).of(
            nodes.iter().copied(),
            Some(*coordinator),
            Instant(began.0.saturating_sub(1_000_000_000)),
        );
        with_former(waiting, began)
    }
}
