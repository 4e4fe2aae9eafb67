//! Measures what a run reached: kinds of events, pairs of successive events, and the states they show.
//!
//! The measurement is a trace reader. A run without one pays nothing.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{Arc, Mutex, PoisonError},
};

use trial_model::{
    event::{Event, EventKind, QuorumRole, SeekReason, TruncateReason},
    protocol::{ErrorCode, TopicName},
    time::Instant,
    units::{LeaderEpoch, NodeId, NodeRole, Offset, TopicPartition},
};
use trial_sim::judge::state::Lookup;
use trial_sim::trace::{
    Reader, Step, is_chatter, is_conversation, is_echo,
    names::RunNames,
    world_event::{Phase, Stop, WorldEvent},
};

use super::landmarks::{Landmark, Landmarks};
use crate::scenario::Scenario;

/// A feature of a run, with the first time that the run showed it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Moment {
    /// The feature's number. It means the same in every run.
    pub feature: u64,
    /// When the run first showed it.
    pub at: Instant,
    /// The event that showed it, with its count among the run's events of that kind. `(LeaderElected, 3)` is
    /// the third election.
    pub event: Option<(EventKind, u32)>,
}

/// Everything that a run reached.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Coverage {
    /// Each feature once, in ascending order.
    pub moments: Vec<Moment>,
    /// The named situations among them.
    pub landmarks: Landmarks,
}

/// Measures the coverage of one run: pass `reader` to the run, then call `seen`.
pub struct Watcher {
    faults: BTreeMap<String, u32>,
    seen: Arc<Mutex<Coverage>>,
}

impl Watcher {
    /// A watcher for a run of `scenario`.
    pub fn of(scenario: &Scenario) -> Watcher {
        let kinds = scenario.faults.iter().map(|fault| (fault.id.clone(), super::kinds::number(&fault.act)));
        Watcher { faults: kinds.collect(), seen: Arc::default() }
    }

    /// The trace reader to pass to the run.
    pub fn reader(&self) -> Box<dyn Reader> {
        let mut reader = CoverageReader::default();
        reader.faults = self.faults.clone();
        reader.seen = self.seen.clone();
        Box::new(reader)
    }

    /// What the run reached. Call it after the run has ended and dropped its reader.
    pub fn seen(self) -> Coverage {
        std::mem::take(&mut self.seen.lock().unwrap_or_else(PoisonError::into_inner))
    }
}

/// The families of features. The number is in a feature's top four bits, so families never collide.
mod family {
    pub const EVENT: u64 = 1;
    pub const AFTER_ON_NODE: u64 = 2;
    pub const AFTER_ON_PARTITION: u64 = 3;
    pub const STATE: u64 = 4;
    pub const ROLE: u64 = 5;
    pub const UNDER_FAULT: u64 = 6;
    pub const SERVERS_DOWN: u64 = 7;
    pub const RECOVERY: u64 = 8;
    pub const OFTEN: u64 = 9;
}

fn feature(family: u64, parts: [u64; 3]) -> u64 {
    family << 60 | parts[0] << 40 | parts[1] << 20 | parts[2]
}

#[derive(Default)]
struct CoverageReader {
    /// The kind of each fault of the scenario, by its id.
    faults: BTreeMap<String, u32>,
    seen: Arc<Mutex<Coverage>>,
    /// When each feature was first seen, and the event that showed it.
    reached: Lookup<u64, (Instant, Option<(EventKind, u32)>)>,
    landmarks: Landmarks,
    counts: Lookup<EventKind, u32>,
    /// The last event of each node. Very frequent events (`is_chatter`) do not count.
    of_node: BTreeMap<NodeId, u64>,
    /// The last event about each partition, and the node that emitted it. Very frequent events do not count.
    of_partition: BTreeMap<TopicPartition, (u64, NodeId)>,
    roles: BTreeMap<NodeId, (QuorumRole, LeaderEpoch)>,
    /// The brokers that consider themselves leader of a partition.
    leading: BTreeMap<TopicPartition, BTreeMap<NodeId, LeaderEpoch>>,
    /// The last known end of each replica's log, and whether the log was truncated since its last append.
    logs: Lookup<(TopicPartition, NodeId), (Offset, bool)>,
    /// How each node last stopped.
    died: BTreeMap<NodeId, Stop>,
    down: BTreeSet<NodeId>,
    brokers: BTreeSet<NodeId>,
    /// The faults in progress, with their kinds.
    active: BTreeMap<String, u32>,
    /// The controllers that consider themselves active.
    controllers: BTreeSet<NodeId>,
    deleted: BTreeSet<TopicName>,
    /// Whether the audit phase has begun.
    audit: bool,
    /// The times of faults count from here.
    chaos_began: Instant,
}

impl Drop for CoverageReader {
    fn drop(&mut self) {
        for (kind, count) in &self.counts {
            // Counts fall into a few classes: one more of a common event is no new feature.
            let often = u64::from(32 - (*count).min(255).leading_zeros()) / 2;
            self.reached
                .entry(feature(family::OFTEN, [*kind as u64, often, 0]))
                .or_insert((Instant::ZERO, None));
        }
        let mut moments: Vec<Moment> = self
            .reached
            .iter()
            .map(|(feature, (at, event))| Moment {
                feature: *feature,
                at: Instant(at.0.saturating_sub(self.chaos_began.0)),
                event: *event,
            })
            .collect();
        moments.sort_unstable_by_key(|moment| moment.feature);
        *self.seen.lock().unwrap_or_else(PoisonError::into_inner) =
            Coverage { moments, landmarks: self.landmarks };
    }
}

impl Reader for CoverageReader {
    fn step(&mut self, step: Step<'_>, _: &RunNames) {
        // The audit phase tells nothing about the faults.
        if self.audit {
            return;
        }
        for event in step.events {
            if !is_echo(event) && !is_conversation(event) {
                self.event(step.at, step.node, event);
            }
        }
    }

    fn world(&mut self, at: Instant, event: &WorldEvent, _: &RunNames) {
        match event {
            WorldEvent::PhaseBegan(Phase::Chaos) => self.chaos_began = at,
            WorldEvent::NodeStarted { node } => {
                self.down.remove(node);
                if node.role() == NodeRole::Broker {
                    self.brokers.insert(*node);
                }
            }
            WorldEvent::NodeStopped { node, how, lost_disk: _ } => {
                self.died.insert(*node, *how);
                self.down.insert(*node);
                self.roles.remove(node);
                self.controllers.remove(node);
                for leaders in self.leading.values_mut() {
                    leaders.remove(node);
                }
                if self.brokers.iter().all(|broker| self.down.contains(broker)) {
                    self.landmarks.reach(Landmark::AllDown);
                }
                let last = self.of_node.remove(node).unwrap_or(0);
                let how = match how {
                    Stop::Crash => 1,
                    Stop::PowerLoss => 2,
                    Stop::Halted(_) => 3,
                };
                self.reach(at, None, feature(family::AFTER_ON_NODE, [role(*node), last, 0xf_0000 + how]));
            }
            WorldEvent::FaultBegan { id, .. } => {
                let kind = self.faults.get(id).copied().unwrap_or(0);
                self.active.insert(id.clone(), kind);
            }
            WorldEvent::FaultEnded { id } => {
                self.active.remove(id);
            }
            WorldEvent::PhaseBegan(phase) => self.audit = *phase == Phase::Audit,
            _ => {}
        }
    }
}

impl CoverageReader {
    fn reach(&mut self, at: Instant, event: Option<(EventKind, u32)>, feature: u64) {
        self.reached.entry(feature).or_insert((at, event));
    }

    fn event(&mut self, at: Instant, node: NodeId, event: &Event) {
        let kind = event.kind();
        let count = self.counts.entry(kind).or_default();
        *count += 1;
        let which = Some((kind, *count));
        let first = *count == 1;
        self.note_landmarks(node, event);
        if is_chatter(event) {
            if first {
                self.reach(at, which, feature(family::EVENT, [kind as u64, 0, 0]));
            }
            if let Some(state) = chatter_state(event) {
                self.reach(at, which, feature(family::STATE, [kind as u64, state, 0]));
            }
            return;
        }
        let detailed = kind as u64 | detail(event) << 7;
        let role = role(node);
        self.reach(at, which, feature(family::EVENT, [detailed, role, 1]));
        let last = self.of_node.insert(node, detailed).unwrap_or(0);
        self.reach(at, which, feature(family::AFTER_ON_NODE, [role, last, detailed]));
        if let Some(partition) = event.partition() {
            let (last, by) = self.of_partition.insert(partition, (detailed, node)).unwrap_or((0, node));
            self.reach(
                at,
                which,
                feature(family::AFTER_ON_PARTITION, [u64::from(by == node), last, detailed]),
            );
        }
        if let Some(state) = state(event) {
            self.reach(at, which, feature(family::STATE, [detailed, state, 1]));
        }
        if let Event::QuorumRoleChanged { role: to, epoch, leader } = event {
            let from = self.roles.insert(node, (*to, *epoch)).map_or(15, |(from, _)| from as u64);
            let parts = [role, from << 4 | *to as u64, u64::from(leader.is_some())];
            self.reach(at, which, feature(family::ROLE, parts));
        }
        if let Event::Recovered { end, clean, cut, partition, .. } = event {
            let died = match self.died.get(&node) {
                None => 0,
                Some(Stop::Crash) => 1,
                Some(Stop::PowerLoss) => 2,
                Some(Stop::Halted(_)) => 3,
            };
            let before = self.logs.get(&(*partition, node)).map_or(Offset(0), |(end, _)| *end);
            let lost = if *end < before { 1 + u64::from(end.0 == 0) } else { 0 };
            if died == 2 && lost == 2 {
                self.landmarks.reach(Landmark::RecoveredEmpty);
            }
            let parts = [u64::from(*clean) << 1 | u64::from(*cut > 0), died, lost];
            self.reach(at, which, feature(family::RECOVERY, parts));
        }
        let down = (self.down.len() as u64).min(3);
        self.reach(at, which, feature(family::SERVERS_DOWN, [detailed, role, down]));
        for fault in self.active.values() {
            let feature = feature(family::UNDER_FAULT, [kind as u64, u64::from(*fault), 0]);
            self.reached.entry(feature).or_insert((at, which));
        }
    }

    /// Tracks leaders, logs and controllers, and notes the landmarks that they show.
    fn note_landmarks(&mut self, node: NodeId, event: &Event) {
        let marks = &mut self.landmarks;
        match event {
            Event::LeaderStarted { partition, epoch, log_end, high_watermark, isr } => {
                if isr.len() == 1 {
                    marks.reach(Landmark::AloneInSync);
                }
                if high_watermark < log_end {
                    marks.reach(Landmark::StartsBehind);
                }
                if log_end.0 == 0 && epoch.0 > 1 {
                    marks.reach(Landmark::StartsEmpty);
                }
                let leaders = self.leading.entry(*partition).or_default();
                leaders.insert(node, *epoch);
                if leaders.len() > 1 {
                    marks.reach(Landmark::LeadsUnaware);
                }
            }
            Event::FollowerStarted { partition, leader, .. } => {
                if leader.is_none() {
                    marks.reach(Landmark::FollowsNobody);
                }
                self.leading.entry(*partition).or_default().remove(&node);
            }
            Event::Appended { partition, end, .. } => {
                self.logs.insert((*partition, node), (*end, false));
            }
            Event::Truncated { partition, to, why, high_watermark, .. } => {
                let was = self.logs.insert((*partition, node), (*to, true));
                if was.is_some_and(|(_, cut)| cut) {
                    marks.reach(Landmark::CutsTwice);
                }
                if to < high_watermark {
                    marks.reach(Landmark::CutBelowHw);
                }
                if *why == TruncateReason::OutOfRange {
                    marks.reach(Landmark::CutOutOfRange);
                }
            }
            Event::QuorumRoleChanged { role: QuorumRole::Candidate, epoch, .. } => {
                let rival = |(other, role): (&NodeId, &(QuorumRole, LeaderEpoch))| {
                    *other != node && *role == (QuorumRole::Candidate, *epoch)
                };
                if self.roles.iter().any(rival) {
                    marks.reach(Landmark::VoteSplit);
                }
            }
            Event::ControllerActivated { .. } => {
                self.controllers.insert(node);
                if self.controllers.len() > 1 {
                    marks.reach(Landmark::TwoControllers);
                }
            }
            Event::ControllerResigned { .. } => drop(self.controllers.remove(&node)),
            Event::TopicDeleted { name, .. } => drop(self.deleted.insert(name.clone())),
            Event::TopicCreated { name, .. } if self.deleted.contains(name) => {
                marks.reach(Landmark::TopicAgain);
            }
            _ => {
                if let Some(landmark) = landmark(event) {
                    marks.reach(landmark);
                }
            }
        }
    }
}

/// The landmark that an event shows by itself.
fn landmark(event: &Event) -> Option<Landmark> {
    Some(match event {
        Event::IsrAdopted { isr, .. } if isr.len() == 1 => Landmark::AloneInSync,
        Event::LeaderElected { state, .. } if state.leader.is_none() => Landmark::NoLeader,
        Event::LeaderElected { unclean: true, .. } => Landmark::Unclean,
        Event::PartitionChanged { state, .. } | Event::IsrShrunk { state, .. } if !state.elr.is_empty() => {
            Landmark::Eligible
        }
        Event::Recovered { cut, .. } if *cut > 0 => Landmark::TornTail,
        Event::Recovered { clean: true, .. } => Landmark::RecoveredClean,
        Event::IsrProposalFailed { retried: true, .. } => Landmark::ProposalRetried,
        Event::IsrProposalFailed { retried: false, .. } => Landmark::ProposalFenced,
        Event::DuplicateAnswered { .. } => Landmark::Duplicate,
        Event::BatchRetried { attempt, .. } if *attempt > 2 => Landmark::RetriedTwice,
        Event::RecordFailed { maybe_written: true, .. } => Landmark::PerhapsWritten,
        Event::ProducerEpochRaised { epoch, .. } if epoch.0 > 0 => Landmark::EpochRaised,
        Event::ProduceAnswered { error: Some(ErrorCode::NotEnoughReplicas), .. } => {
            Landmark::NotEnoughReplicas
        }
        Event::FetchRefused { error: ErrorCode::FencedLeaderEpoch, .. } => Landmark::FetchFenced,
        Event::FetchRefused { error: ErrorCode::UnknownLeaderEpoch, .. } => Landmark::FetchAhead,
        Event::LogStartMoved { why: trial_model::event::LogStartReason::Retention, .. } => {
            Landmark::RetentionCuts
        }
        Event::LogStartMoved { why: trial_model::event::LogStartReason::DeleteRecords, .. } => {
            Landmark::RecordsDeleted
        }
        Event::TruncationDetected { .. } => Landmark::ReaderTruncated,
        Event::PositionMoved { why: SeekReason::OutOfRange, .. } => Landmark::ReaderOutOfRange,
        Event::QuorumResigned { lost_majority: true, .. } => Landmark::LostMajority,
        Event::SnapshotLoaded { .. } => Landmark::SnapshotLoaded,
        Event::DiskFailed { .. } => Landmark::DiskFailed,
        _ => return None,
    })
}

fn role(node: NodeId) -> u64 {
    match node.role() {
        NodeRole::Broker => 1,
        NodeRole::Controller => 2,
        NodeRole::Client => 3,
    }
}

fn error(code: ErrorCode) -> u64 {
    u64::from(code.code() as u16 & 0xff)
}

/// The details that distinguish events of the same kind, in at most nine bits.
fn detail(event: &Event) -> u64 {
    match event {
        Event::FollowerStarted { leader, .. } => u64::from(leader.is_some()),
        Event::Truncated { why, .. } => *why as u64,
        Event::LogStartMoved { why, .. } => *why as u64,
        Event::Recovered { clean, cut, .. } => u64::from(*clean) << 1 | u64::from(*cut > 0),
        Event::IsrProposed { from, to, .. } => u64::from(to.len() < from.len()),
        Event::IsrProposalFailed { error: code, retried, .. } => error(*code) << 1 | u64::from(*retried),
        Event::BrokerStateChanged { state } => *state as u64,
        Event::LeaderElected { from, state, unclean, .. } => {
            u64::from(from.is_some()) << 2 | u64::from(state.leader.is_some()) << 1 | u64::from(*unclean)
        }
        Event::BrokerRegistered { clean, .. } => u64::from(*clean),
        Event::QuorumRoleChanged { role, .. } => *role as u64,
        Event::QuorumResigned { lost_majority, .. } => u64::from(*lost_majority),
        Event::ProducerEpochRaised { epoch, .. } => u64::from(epoch.0 > 0),
        Event::PositionMoved { why, .. } => *why as u64,
        Event::TruncationDetected { to, .. } => u64::from(to.is_some()),
        Event::ReadFailed { error, .. } => *error as u64,
        Event::AdminDone { error: code, .. } => code.map_or(0, error),
        Event::DiskFailed { error, .. } => *error as u64,
        Event::Halted { why } => *why as u64,
        _ => 0,
    }
}

/// The distance between two offsets in four classes: none, up to 3, up to 30, more.
fn gap(from: Offset, to: Offset) -> u64 {
    match to.0.saturating_sub(from.0) {
        0 => 0,
        1..=3 => 1,
        4..=30 => 2,
        _ => 3,
    }
}

/// The state that an event shows: the size of the ISR, how far the high watermark lags, how many leader
/// epochs there were.
fn state(event: &Event) -> Option<u64> {
    let size = |count: usize| count.min(7) as u64;
    let epochs = |epoch: LeaderEpoch| u64::from(epoch.0 > 1) + u64::from(epoch.0 > 3);
    Some(match event {
        Event::LeaderStarted { epoch, log_end, high_watermark, isr, .. } => {
            size(isr.len()) << 4 | gap(*high_watermark, *log_end) << 2 | epochs(*epoch)
        }
        Event::FollowerStarted { epoch, log_end, .. } => gap(Offset(0), *log_end) << 2 | epochs(*epoch),
        Event::Truncated { from, to, high_watermark, .. } => {
            gap(*to, *from) << 4 | gap(*to, *high_watermark) << 2 | u64::from(to.0 == 0)
        }
        Event::IsrProposed { from, to, .. } => size(from.len()) << 3 | size(to.len()),
        Event::LeaderElected { state, .. }
        | Event::IsrShrunk { state, .. }
        | Event::IsrExpanded { state, .. }
        | Event::PartitionChanged { state, .. } => {
            size(state.isr.len()) << 6 | size(state.elr.len()) << 3 | size(state.replicas.len())
        }
        _ => return None,
    })
}

/// The state that very common events show.
fn chatter_state(event: &Event) -> Option<u64> {
    Some(match event {
        Event::HighWatermarkAdvanced { from, to, isr, log_end, .. } => {
            (isr.len().min(7) as u64) << 4 | gap(*from, *to) << 2 | gap(*to, *log_end)
        }
        Event::ProduceAnswered { error: Some(code), .. } => 0x100 | error(*code),
        Event::FetchRefused { error: code, .. } => error(*code),
        Event::BatchRetried { attempt, error: code, .. } => u64::from((*attempt).min(3)) << 8 | error(*code),
        Event::RecordFailed { error: code, maybe_written, .. } => {
            u64::from(*maybe_written) << 8 | error(*code)
        }
        Event::ReadServed { replica, end, bound, .. } => u64::from(*replica) << 1 | u64::from(end < bound),
        _ => return None,
    })
}

#[cfg(test)]
mod tests {
    use trial_sim::{Engine, Options, simulate};

    use super::*;
    use crate::search::fuzz::draw::{DrawOptions, draw};

    fn watch(scenario: &Scenario, seed: u64) -> Coverage {
        let watcher = Watcher::of(scenario);
        let readers = vec![watcher.reader()];
        simulate(scenario, seed, Options { engine: Engine::Direct, readers, ..Options::default() });
        watcher.seen()
    }

    #[test]
    fn a_repeated_run_has_the_same_coverage_and_another_run_has_new_features() {
        let (one, other) = (draw(3, DrawOptions::default()), draw(4, DrawOptions::default()));
        let (seen, again, elsewhere) = (watch(&one, 3), watch(&one, 3), watch(&other, 4));
        assert_eq!(seen, again);
        assert!(seen.moments.is_sorted_by(|a, b| a.feature < b.feature), "each feature must be listed once");
        assert!(seen.moments.len() > 100, "{}", seen.moments.len());
        let features = |of: &Coverage| of.moments.iter().map(|it| it.feature).collect::<BTreeSet<u64>>();
        assert!(features(&elsewhere).difference(&features(&seen)).next().is_some());
    }

    #[test]
    fn a_run_without_its_faults_reaches_less() {
        let broken = draw(7, DrawOptions::default());
        assert!(broken.faults.len() > 3, "{}", broken.faults.len());
        let calm = Scenario { faults: Vec::new(), ..broken.clone() };
        let (broken, calm) = (watch(&broken, 7), watch(&calm, 7));
        assert!(calm.moments.len() < broken.moments.len(), "{} {}", calm.moments.len(), broken.moments.len());
        let first = |kind| {
            let at = |it: &&Moment| it.event == Some((kind, 1));
            broken.moments.iter().find(at).map(|moment| moment.at)
        };
        assert!(
            first(EventKind::LeaderStarted) > Some(Instant::ZERO),
            "the time of the first leader must be known"
        );
    }
}
