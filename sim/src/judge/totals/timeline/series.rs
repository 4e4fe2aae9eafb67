//! Throughput, waits, lag and replicas in steps of time, and the moments to mark.

use trial_model::{event::GroupState, time::Instant};

use super::{ClientRecords, Past, Timeline, chronicle::Life};
use crate::{
    judge::{ledger::ProducedState, totals::Waits},
    trace::names::is_internal,
};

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
    /// The id of the fault, or the partition, or the group.
    pub name: String,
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

impl Past<'_> {
    pub(super) fn series<'c>(&self, clients: impl Iterator<Item = &'c ClientRecords>) -> Timeline {
        let ended = self.scene.at.0;
        let step = step_for(ended);
        let steps = (ended / step + 1) as usize;
        let nth = |at: Instant| ((at.0 / step) as usize).min(steps - 1);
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
        let (mut marks, mut changes) = (self.marks(), Vec::new());
        let is_of_user = |topic| self.around.names.topic(topic).is_some_and(|it| !is_internal(it.as_str()));
        for (id, past) in self.chronicle.partitions.iter().filter(|it| is_of_user(it.0.topic)) {
            let (mut before, mut leader) = ([0, 0], None);
            for (at, state) in &past.state.0 {
                let now = [state.isr.len() < state.replicas.len(), state.leader.is_none()].map(i64::from);
                changes.push((*at, [now[0] - before[0], now[1] - before[1]]));
                if leader.is_some_and(|it| it != state.leader) && state.leader.is_some() {
                    let name = self.around.names.partition_name(*id);
                    marks.push(Mark { kind: MarkKind::Election, name, from: at.0, until: at.0 });
                }
                (before, leader) = (now, Some(state.leader));
            }
        }
        changes.sort_by_key(|it| it.0);
        marks.sort_by_key(|it| it.from);
        let [short_isr, leaderless] = [0, 1].map(|which| {
            let (mut now, mut changes) = (0, changes.iter().peekable());
            let most_in = |step| {
                let mut most = now;
                while let Some((_, by)) = changes.next_if(|it| nth(it.0) == step) {
                    now += by[which];
                    most = most.max(now);
                }
                u64::try_from(most).unwrap_or(0)
            };
            (0..steps).map(most_in).collect()
        });
        Timeline {
            step,
            ended,
            clients: clients.map(of_client).collect(),
            short_isr,
            leaderless,
            marks,
            ..Timeline::default()
        }
    }

    /// The faults and the rebalances.
    fn marks(&self) -> Vec<Mark> {
        let ended = self.scene.at;
        let mark = |kind, name: &str, from: Instant, until: Instant| Mark {
            kind,
            name: name.into(),
            from: from.0,
            until: until.0,
        };
        let lasting =
            self.around.faults.iter().filter(|it| it.hit && !self.scene.setup.stops.contains(&it.id));
        let mut marks: Vec<Mark> =
            lasting.map(|it| mark(MarkKind::Fault, &it.id, it.at, it.ended.unwrap_or(it.at))).collect();
        for (node, past) in &self.chronicle.nodes {
            for (nth, (at, life)) in past.life.0.iter().enumerate() {
                if let Life::Down(how) = life
                    && let Some(fault) = self.stopper(*node, *at, *how)
                {
                    marks.push(mark(
                        MarkKind::Fault,
                        &fault.id,
                        *at,
                        past.life.0.get(nth + 1).map_or(ended, |it| it.0),
                    ));
                }
            }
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
        marks
    }
}
