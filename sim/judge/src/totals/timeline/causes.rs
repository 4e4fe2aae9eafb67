//! What holds up a node that others wait for: any fault that has hit it, a throttle, a full link, a queue, its disk.

use std::ops::Range;

use trial_model::{
    disk::DiskError,
    time::Instant,
    units::{NodeId, TopicPartition},
};
use trial_scenario::words::{brief, grouped, moment};
use trial_trace::{
    congestion::{MessageSide, Saturation},
    fault_record::FaultRecord,
    world_event::Stop,
};

use super::{
    Hindrance, Past,
    waiting::{Awaited, Waiting},
};
use crate::state::Life;

/// A throttle reports itself with each fetch that it holds back, so it may have done so this long ago. In nanoseconds.
const THROTTLE: u64 = 2_000_000_000;

/// How long a broker may take to shut down, in nanoseconds.
const HANDING_OVER: u64 = 5_000_000_000;

/// A group is looked at in so many moments of a wait. It has capacity if a member is idle in a quarter of them.
const LOOKS: u64 = 40;

/// A cause in words, and its kind if settings can do something about it.
type Cause = (Option<Hindrance>, String);

/// Whether failed requests of an API can cause such a wait.
fn can_hold_up(api: trial_model::protocol::ApiKey, kind: Hindrance) -> bool {
    use trial_model::protocol::ApiKey::*;
    match kind {
        Hindrance::Sending => matches!(api, Produce | Metadata | ApiVersions | InitProducerId),
        // The member still has the partition. Its application may wait for any other request.
        Hindrance::Fetch => !matches!(api, Heartbeat | LeaveGroup),
        _ => true,
    }
}

/// The nanoseconds that two times have in common.
fn overlap(one: &Range<Instant>, other: &Range<Instant>) -> u64 {
    one.end.min(other.end).0.saturating_sub(one.start.max(other.start).0)
}

impl Past<'_> {
    /// The kinds and the causes of a wait that lasts `during` this time. `members` are those of the group that waits.
    pub(super) fn causes(
        &self,
        waiting: &Waiting,
        members: &[NodeId],
        during: Range<Instant>,
    ) -> (Vec<Hindrance>, Vec<String>) {
        let mut found: Vec<Cause> = Vec::new();
        // Only a controller takes a dead follower out of the ISR.
        let is_down =
            |it: &Awaited| matches!(self.chronicle.life(it.node, during.start), Some(Life::Down(_)));
        if waiting.kind == Hindrance::NoLeader
            || waiting.kind == Hindrance::Follower && waiting.awaited.iter().any(is_down)
        {
            found.extend(self.without_controller(&during));
        }
        for it in &waiting.awaited {
            found.extend(self.throttle(waiting, it.node, &during));
            found.extend(self.refusal(it.node, &during));
            found.extend(self.former_address(it, &during));
        }
        for it in &waiting.awaited {
            found.extend(self.stopped(it, &during));
            found.extend(self.scene.cluster.pods.causes(it.node, &during).into_iter().map(|it| (None, it)));
            found.extend(self.faults(it, waiting.kind, during.end));
            found.extend(self.links(it, &during));
            found.extend(self.saturation(it, &during));
            found.extend(self.disk(it, during.start));
            found.extend(self.queue(it.node, &during));
        }
        found.extend(self.sole_coordinator(waiting, during.start));
        found.extend(self.skew(waiting, members, &during));
        if found.is_empty() {
            found.extend(self.without_fault(waiting, &during));
        }
        let mut kinds: Vec<Hindrance> = found.iter().filter_map(|it| it.0).chain([waiting.kind]).collect();
        kinds.sort_unstable();
        kinds.dedup();
        let mut causes: Vec<String> = Vec::new();
        for (_, cause) in found {
            causes.extend((!causes.contains(&cause)).then_some(cause));
        }
        (kinds, causes)
    }

    /// What can be said of a wait for a node that nothing has hit.
    fn without_fault(&self, waiting: &Waiting, during: &Range<Instant>) -> Option<Cause> {
        let (first, length) = (waiting.awaited.first()?, during.end.since(during.start));
        if waiting.kind == Hindrance::Follower && length <= (self.around.follower_pause)(first.node) {
            return Some((
                Some(Hindrance::Fetch),
                "no fault: the follower's next fetch was not due yet".into(),
            ));
        }
        let failed = first.by.and_then(|by| {
            let all = &self.scene.history.wire.nodes.get(&by)?.failed_connections;
            let meanwhile = || all.iter().filter(|it| during.contains(&it.0)).map(|it| it.1);
            let broker = meanwhile().next_back()?;
            let times = grouped(meanwhile().filter(|it| *it == broker).count() as u64);
            Some(format!(
                ". Failed connections of {} to {} meanwhile: {times}",
                self.name(by),
                self.name(broker)
            ))
        });
        let text = format!(
            "unknown: the trace shows nothing that held {} up{}",
            self.name(first.node),
            failed.unwrap_or_default()
        );
        [Hindrance::Follower, Hindrance::Fetch, Hindrance::Sending]
            .contains(&waiting.kind)
            .then_some((None, text))
    }

    /// The first time in a wait that a node was refused.
    fn refusal(&self, node: NodeId, during: &Range<Instant>) -> Option<Cause> {
        let (at, why) = self
            .chronicle
            .nodes
            .get(&node)?
            .refusal
            .since(during.start)
            .first()
            .filter(|it| it.0 < during.end)?;
        Some((
            Some(Hindrance::Refused),
            format!("{} was rejected at {}: {why}", self.name(node), moment(at.0)),
        ))
    }

    /// The faults that have hit a node up to `at`, the latest first.
    pub(super) fn faults_of(&self, node: NodeId, at: Instant) -> impl Iterator<Item = &FaultRecord> {
        let all = self.around.faults.iter().zip(&self.chronicle.victims).rev();
        let hits = move |(fault, nodes): &(&FaultRecord, &Option<_>)| {
            fault.hit
                && fault.at <= at
                && nodes.as_ref().is_some_and(|it: &trial_model::units::NodeSet| it.contains(node))
        };
        all.filter(hits).map(|it| it.0)
    }

    /// The lack of an active controller during most of a wait, and the faults that were on the controllers.
    fn without_controller(&self, during: &Range<Instant>) -> Vec<Cause> {
        let covers = |gap: &&Range<Instant>| 2 * overlap(gap, during) > overlap(during, during);
        let Some(gap) = self.controller_gaps.iter().find(covers) else { return Vec::new() };
        let text = format!("no controller was active from {} to {}", moment(gap.start.0), moment(gap.end.0));
        let (mut causes, since) = (vec![(None, text)], gap.start.max(during.start));
        for &node in
            self.chronicle.nodes.keys().filter(|it| it.role() == trial_model::units::NodeRole::Controller)
        {
            let it = Awaited { node, by: None, since, role: "" };
            causes.extend(self.stopped(&it, &(since..since)));
            causes.extend(self.faults(&it, Hindrance::NoLeader, since));
        }
        causes
    }

    /// The end of the node's process: the one that it was down for longest, or a recent one.
    fn stopped(&self, it: &Awaited, during: &Range<Instant>) -> Option<Cause> {
        let at = during.start;
        let is_down = matches!(self.chronicle.life(it.node, at), Some(Life::Down(_)));
        // A broker hands its partitions over first, and ends some seconds later.
        let soon = Instant(at.0 + HANDING_OVER);
        let until = if is_down {
            let all = self.chronicle.downtimes(it.node, self.scene.at).into_iter().filter(|it| it.1 > at);
            all.rev().max_by_key(|it| overlap(&(it.0..it.1), during)).map_or(at, |it| it.0)
        } else if it.role.is_empty() {
            soon.min(during.end)
        } else {
            soon
        };
        let (when, how) =
            self.chronicle.stop(it.node, if is_down { Instant::ZERO } else { it.since }, until)?;
        // A client that crashes has handed nothing over, so that is not why the wait began.
        let is_client = it.node.role() == trial_model::units::NodeRole::Client;
        if is_client && !is_down && when > at && !matches!(how, Stop::Halted(_)) {
            return None;
        }
        let (name, time) = (format!("{}{}", it.role, self.name(it.node)), moment(when.0));
        let Some(fault) = self.stopper(it.node, when, how) else {
            if self.kill_reason(it.node, when).is_some() {
                return Some((None, format!("the kubelet killed {name} at {time}")));
            }
            // A failed disk is a cause of its own.
            let reason = self.exit_reason(it.node, when, how).filter(|_| self.disk(it, when).is_none());
            let reason = reason.map_or(String::new(), |it| format!(" ({it})"));
            return Some((None, format!("{name} exited at {time}{reason}")));
        };
        let verb = match how {
            Stop::Crash => "crashed",
            Stop::PowerLoss => "lost its power",
            Stop::Halted(_) => "shut down",
        };
        let is_roll = self.scene.setup.rolls.contains(&fault.id);
        Some((is_roll.then_some(Hindrance::Roll), format!("{name} {verb} at {time} (fault `{}`)", fault.id)))
    }

    /// The faults of any kind that were active on the node, and those that failed the requests of a waiting producer.
    fn faults(&self, it: &Awaited, kind: Hindrance, until: Instant) -> Vec<Cause> {
        let side = |fault: &FaultRecord, node| fault.sides.iter().position(|side| side.contains(node));
        let parts = |fault: &FaultRecord| {
            fault.sides.is_empty()
                || it
                    .by
                    .is_none_or(|by| side(fault, by).is_some_and(|other| side(fault, it.node) != Some(other)))
        };
        // A fault of a program's links holds up no other client of the same broker.
        let is_of_others = |fault: &FaultRecord| {
            let is_other =
                |node| self.scene.setup.programs.contains(&node) && node != it.node && Some(node) != it.by;
            it.node.role() != trial_model::units::NodeRole::Client
                && fault.ends.iter().any(|end| end.iter().all(is_other))
        };
        let lasts = |fault: &&FaultRecord| {
            !self.scene.setup.stops.contains(&fault.id) && fault.ended.is_some_and(|ended| ended >= it.since)
        };
        let told = |fault: &FaultRecord| {
            (None, format!("{} at {} (fault `{}`)", fault.what, moment(fault.at.0), fault.id))
        };
        let failed_api = |fault: &FaultRecord| {
            self.scene.setup.failed_apis.iter().find(|it| it.0 == fault.id).map(|it| it.1)
        };
        let producer = it.by.filter(|_| kind == Hindrance::Sending).into_iter();
        let of_producer =
            producer.flat_map(|by| self.faults_of(by, until)).filter(|it| failed_api(it).is_some());
        let all = self
            .faults_of(it.node, until)
            .chain(of_producer)
            .filter(lasts)
            .filter(|it| parts(it) && !is_of_others(it));
        all.filter(|it| failed_api(it).is_none_or(|api| can_hold_up(api, kind))).take(2).map(told).collect()
    }

    /// A program dials an address that the broker has left.
    fn former_address(&self, it: &Awaited, during: &Range<Instant>) -> Option<Cause> {
        let (by, middle) = (it.by?, Instant(during.start.0.midpoint(during.end.0)));
        let address = self.scene.history.wire.nodes.get(&by)?.former_address(it.node, middle)?;
        Some((
            None,
            format!(
                "{} still dialled {address}, the former address of {}",
                self.name(by),
                self.name(it.node)
            ),
        ))
    }

    /// No other broker can take over from the awaited coordinator.
    fn sole_coordinator(&self, waiting: &Waiting, at: Instant) -> Option<Cause> {
        const TOPIC: &str = "__consumer_offsets";
        let coordinator = waiting.awaited.first().filter(|_| waiting.kind == Hindrance::Rebalance)?.node;
        let replicas = self
            .chronicle
            .partitions
            .iter()
            .filter(|it| self.around.names.topic(it.0.topic).is_some_and(|name| name.as_str() == TOPIC))
            .filter_map(|it| it.1.state.at(at))
            .filter(|it| it.replicas.contains(&coordinator))
            .map(|it| it.replicas.len());
        (replicas.max() == Some(1))
            .then(|| (None, format!("{TOPIC} has one replica, so no other broker could take over")))
    }

    /// Whether a member was idle while another one had the partition.
    fn has_capacity(&self, members: &[NodeId], id: TopicPartition, during: &Range<Instant>) -> bool {
        let is_idle = |node: NodeId, at: Instant| {
            self.chronicle.life(node, at) == Some(Life::Runs)
                && !self.owns(node, id, at)
                && self.chronicle.nodes.get(&node).and_then(|it| it.is_busy.at(at)) != Some(&true)
        };
        let step = overlap(during, during) / LOOKS;
        let looks = (0..LOOKS).map(|nth| Instant(during.start.0 + nth * step)).filter(|at| {
            members.iter().any(|it| self.owns(*it, id, *at)) && members.iter().any(|it| is_idle(*it, *at))
        });
        looks.count() as u64 >= LOOKS / 4
    }

    /// A member is behind in a partition that has got more than twice its share, while others have capacity.
    fn skew(&self, waiting: &Waiting, members: &[NodeId], during: &Range<Instant>) -> Option<Cause> {
        let at = during.start;
        let id = waiting.partition.filter(|_| waiting.kind == Hindrance::Application)?;
        let records = |it: &super::chronicle::PartitionPast| it.high_watermark.at(at).map_or(0, |it| it.0);
        let all =
            || self.chronicle.partitions.iter().filter(|it| it.0.topic == id.topic).map(|it| records(it.1));
        let (own, sum, partitions) =
            (records(self.chronicle.partitions.get(&id)?), all().sum::<u64>(), all().count() as u64);
        let name = self.around.names.partition_name(id);
        (own * partitions > 2 * sum && self.has_capacity(members, id, during)).then(|| {
            (None, format!("{name} had got {} % of the records of {partitions} partitions", own * 100 / sum))
        })
    }

    fn throttle(&self, waiting: &Waiting, node: NodeId, during: &Range<Instant>) -> Option<Cause> {
        let times = self.chronicle.partitions.get(&waiting.partition?)?.throttled.get(&node)?;
        let (last, ()) = times.until(during.end).last()?;
        let text = format!("the replication throttle held {} back", self.name(node));
        (last.0 + THROTTLE >= during.start.0).then_some((Some(Hindrance::Throttle), text))
    }

    /// A link between the two nodes that is full, and the move that fills it.
    fn links(&self, it: &Awaited, during: &Range<Instant>) -> Vec<Cause> {
        let Some(by) = it.by else { return Vec::new() };
        let between = self
            .around
            .full_links
            .iter()
            .filter(|link| [(by, it.node), (it.node, by)].contains(&(link.from, link.to)));
        let mut meanwhile =
            between.filter(|link| link.during.start <= during.end && during.start <= link.during.end);
        let Some(link) = meanwhile.next() else { return Vec::new() };
        let messages = link.largest.map_or("data".into(), |(api, side)| {
            format!("{} {}", api.name(), if side == MessageSide::Request { "requests" } else { "responses" })
        });
        let (from, to, wait) = (self.name(link.from), self.name(link.to), brief(link.longest));
        let full = format!("{messages} filled the link from {from} to {to}, for up to {wait} each");
        let is_moved = |past: &super::chronicle::PartitionPast| {
            past.adding
                .at(during.start)
                .into_iter()
                .chain(past.adding.at(during.end))
                .any(|it| it.contains(link.to))
        };
        let moved = self.chronicle.partitions.iter().find(|it| is_moved(it.1));
        let moved =
            moved.map(|(id, _)| format!("{} was being moved to {to}", self.around.names.partition_name(*id)));
        [(Some(Hindrance::FullLink), full)]
            .into_iter()
            .chain(moved.map(|it| (Some(Hindrance::Move), it)))
            .collect()
    }

    /// The bandwidth of a machine, if messages between the two nodes waited for it in a quarter of the time or more.
    fn saturation(&self, it: &Awaited, during: &Range<Instant>) -> Option<Cause> {
        let ways = [(it.by?, it.node), (it.node, it.by?)];
        let overlap = |it: &Saturation| {
            it.during.end.min(during.end).0.saturating_sub(it.during.start.max(during.start).0)
        };
        let between =
            || self.around.saturations.iter().filter(|it| ways.contains(&it.ends) && overlap(it) > 0);
        let text = between().max_by_key(|it| overlap(it))?.cause(self.around.names);
        let is_long = between().map(overlap).sum::<u64>() >= during.end.0.saturating_sub(during.start.0) / 4;
        is_long.then_some((Some(Hindrance::FullLink), text))
    }

    fn disk(&self, it: &Awaited, at: Instant) -> Option<Cause> {
        let node = self.chronicle.nodes.get(&it.node)?;
        let (when, error) = node.disk_error.until(at).last()?;
        // A new process has a disk that works, until it fails again.
        let has_restarted =
            node.life.until(at).iter().any(|(started, life)| started > when && *life == Life::Runs);
        let state = if *error == DiskError::Full { "was full" } else { "failed" };
        (!has_restarted)
            .then(|| (None, format!("a disk of {} {state} at {}", self.name(it.node), moment(when.0))))
    }

    /// A queue that stands still: that of the node, or that of the controller which has fenced it although it runs.
    fn queue(&self, node: NodeId, during: &Range<Instant>) -> Option<Cause> {
        let middle = Instant(during.start.0.midpoint(during.end.0));
        if let Some(stall) = self.requests.stall(node, middle) {
            return Some((
                Some(Hindrance::Queue),
                format!("requests waited in the queue of {}: {}", self.name(node), stall.cause()),
            ));
        }
        let (fenced, _) =
            self.chronicle.nodes.get(&node)?.is_fenced.until(during.start).last().filter(|it| it.1)?;
        let controller = *self.chronicle.controller.at(*fenced)?;
        let stall = self
            .requests
            .stall(controller, *fenced)
            .filter(|_| self.chronicle.life(node, *fenced) == Some(Life::Runs))?;
        let text = format!(
            "brokers were fenced, because their heartbeats waited in the queue of {}: {}",
            self.name(controller),
            stall.cause()
        );
        Some((Some(Hindrance::Queue), text))
    }
}
