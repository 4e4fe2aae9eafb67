//! Throughput, waits and lag in steps of time, and the moments to mark.

use trial_model::{
    event::{GroupState, HaltReason},
    time::Instant,
    units::NodeRole,
};
use trial_trace::world_event::Stop;

use super::{ClientRecords, Past, Timeline};
use crate::{ledger::ProducedState, totals::Waits};

/// A series has at most so many steps.
const STEPS: u64 = 320;

/// A producer or a group over time. Each list has an entry for each step.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ClientSeries {
    /// Its name.
    pub name: String,
    /// Whether it is a group, or a consumer without one.
    pub is_reader: bool,
    /// The records that were acknowledged, or processed for the first time.
    pub done: Vec<u64>,
    /// The waits of the records whose wait began in the step.
    pub waits: Vec<Option<Waits>>,
    /// The acknowledged records that a reader had not processed at the end of the step. Empty for a producer.
    pub lag: Vec<u64>,
}

/// Something that happened in a run. Times are nanoseconds.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Mark {
    /// Its kind.
    pub kind: MarkKind,
    /// The id of the fault, or the server, the partition or the group.
    pub name: String,
    /// Why the server's process ended, if that is known and no fault.
    pub reason: Option<String>,
    /// When it began.
    pub from: u64,
    /// When it ended.
    pub until: u64,
}

/// What a mark stands for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MarkKind {
    /// A fault lasts, or a node is down because of it.
    Fault,
    /// A server is down, and no fault has stopped it.
    Exit,
    /// A server is down, because the kubelet has killed it.
    Kill,
    /// No controller is active.
    NoController,
    /// A partition of the user gets another leader.
    Election,
    /// A group is not stable.
    Rebalance,
}

/// The shortest round step for a run of this length.
fn step_for(ended: u64) -> u64 {
    let seconds = [1, 2, 5, 10, 15, 30, 60, 120, 300, 600, 1_800, 3_600].map(|it| it * 1_000);
    let steps = [200, 500].into_iter().chain(seconds).map(|millis: u64| millis * 1_000_000);
    { steps }.find(|step| ended / step < STEPS).unwrap_or(ended / STEPS + 1)
}

/// The steps of a run's series.
#[derive(Clone, Copy)]
pub(super) struct Steps {
    length: u64,
    pub(super) count: usize,
}

impl Steps {
    pub(super) fn nth(self, at: Instant) -> usize {
        ((at.0 / self.length) as usize).min(self.count - 1)
    }

    /// The maximum in each step of a value that begins at zero. `changes` are in order.
    pub(super) fn maxima(self, changes: impl Iterator<Item = (Instant, u64)>) -> Vec<u64> {
        let (mut now, mut changes) = (0_u64, changes.peekable());
        let most_in = |step: usize| {
            let mut most = now;
            while let Some((_, value)) = changes.next_if(|it| self.nth(it.0) <= step) {
                (now, most) = (value, most.max(value));
            }
            most
        };
        (0..self.count).map(most_in).collect()
    }
}

impl Past<'_> {
    pub(super) fn steps(&self) -> Steps {
        let length = step_for(self.scene.at.0);
        Steps { length, count: (self.scene.at.0 / length + 1) as usize }
    }

    pub(super) fn series<'c>(&self, clients: impl Iterator<Item = &'c ClientRecords>) -> Timeline {
        let grid = self.steps();
        let (steps, nth) = (grid.count, |at: Instant| grid.nth(at));
        let of_client = |client: &ClientRecords| {
            let (mut done, mut waits, mut growth) =
                (vec![0; steps], vec![Vec::new(); steps], vec![0_i64; steps]);
            for it in &client.records {
                let told = self.ledger.produced[it.record as usize].until;
                growth[nth(told.min(it.until))] += 1;
                if it.has_arrived {
                    growth[nth(it.until)] -= 1;
                    done[nth(it.until)] += 1;
                }
                // A record without a response, or that a reader has left, counts with its wait so far.
                if client.readers.is_some()
                    || self.ledger.produced[it.record as usize].state != ProducedState::Rejected
                {
                    waits[nth(it.from)].push(it.took());
                }
            }
            let lag = growth.iter().filter(|_| client.readers.is_some()).scan(0, |lag, more| {
                *lag += more;
                u64::try_from(*lag).ok()
            });
            let waits = waits.into_iter().map(Waits::of).collect();
            ClientSeries {
                name: client.name.clone(),
                is_reader: client.readers.is_some(),
                done,
                waits,
                lag: lag.collect(),
            }
        };
        let [short_isr, leaderless, under_replicated, under_min_isr, offline] = self.partition_health();
        Timeline {
            step: grid.length,
            ended: self.scene.at.0,
            clients: clients.map(of_client).collect(),
            short_isr,
            leaderless,
            under_replicated,
            under_min_isr,
            offline,
            disks: self.disks(),
            marks: self.marks(),
            ..Timeline::default()
        }
    }

    /// All marks, in order.
    fn marks(&self) -> Vec<Mark> {
        let ended = self.scene.at;
        let mark = |kind, name: &str, from: Instant, until: Instant| Mark {
            kind,
            name: name.into(),
            reason: None,
            from: from.0,
            until: until.0,
        };
        let lasting =
            self.around.faults.iter().filter(|it| it.hit && !self.scene.setup.stops.contains(&it.id));
        let mut marks: Vec<Mark> =
            lasting.map(|it| mark(MarkKind::Fault, &it.id, it.at, it.ended.unwrap_or(it.at))).collect();
        for &node in self.chronicle.nodes.keys() {
            for (at, until, how) in self.chronicle.downtimes(node, ended) {
                // A combined controller ends with its broker, unless it fails itself.
                let follows = self.scene.setup.combined.process_of(node) != node
                    && matches!(how, Stop::Crash | Stop::Halted(HaltReason::Shutdown));
                if let Some(fault) = self.stopper(node, at, how) {
                    marks.push(mark(MarkKind::Fault, &fault.id, at, until));
                } else if node.role() != NodeRole::Client && !follows {
                    let kind = self.kill_reason(node, at).map_or(MarkKind::Exit, |_| MarkKind::Kill);
                    let reason = self.exit_reason(node, at, how);
                    marks.push(Mark { reason, ..mark(kind, &self.name(node), at, until) });
                }
            }
        }
        marks
            .extend(self.controller_gaps.iter().map(|it| mark(MarkKind::NoController, "", it.start, it.end)));
        // A shutdown may never finish, or end with a kill.
        for it in self.around.faults.iter().filter(|it| it.hit) {
            if !marks.iter().any(|mark| mark.kind == MarkKind::Fault && mark.name == it.id) {
                marks.push(mark(MarkKind::Fault, &it.id, it.at, it.at));
            }
        }
        for (id, _, past) in self.user_partitions() {
            let elected = past
                .state
                .0
                .windows(2)
                .filter(|it| it[1].1.leader.is_some() && it[0].1.leader != it[1].1.leader);
            let name = self.around.names.partition_name(id);
            marks.extend(elected.map(|it| mark(MarkKind::Election, &name, it[1].0, it[1].0)));
        }
        for (id, group) in &self.chronicle.groups {
            for (nth, (at, state)) in group.state.0.iter().enumerate() {
                if !matches!(state, GroupState::Stable | GroupState::Empty | GroupState::Dead) {
                    marks.push(mark(
                        MarkKind::Rebalance,
                        id.as_str(),
                        *at,
                        group.state.0.get(nth + 1).map_or(ended, |it| it.0),
                    ));
                }
            }
        }
        marks.sort_by_key(|it| it.from);
        marks
    }
}
