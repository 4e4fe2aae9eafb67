//! Chooses where the threads of a machine stall.
//!
//! A site is the return from a system call at one place in the code. Sites take turns, however often threads pass them. A
//! single step costs as much as thousands of instructions, so the sites of threads that work on tasks get the most turns.

use std::{collections::BTreeMap, io};

use trial_loader::line::{HANDOVER, HANDOVERS, Reply, StallMessage, StallOrder, ThreadWork, Turn, to_data};

use super::{Machine, split_mix};
use crate::{SnapshotSink, Stage};

/// So many steps cost a site as much as one stall.
const STEPS_PER_TURN: u64 = 1024;
/// A stall comes at most this many instructions after its site.
const MOST_STEPS: u64 = 32_768;

/// A fault that stalls threads, one at a time.
#[derive(Clone, Copy, Debug)]
pub struct StallFault {
    /// The seed of all its choices.
    pub seed: u64,
    /// The longest stall, in nanoseconds.
    pub length: u64,
    /// How many single steps it may use.
    pub steps: u64,
    /// The site and the steps of its only stall. Without them, stalls are random.
    pub only: Option<(u32, u32)>,
}

/// A stall of a thread.
#[derive(Clone, Copy, Debug)]
pub struct ThreadStall {
    /// The site that the thread has passed.
    pub site: u32,
    /// Its instructions since then.
    pub steps: u32,
    /// In nanoseconds.
    pub length: u64,
    /// Whether it is the only one of its fault.
    pub is_only: bool,
}

impl ThreadStall {
    /// Its length with the handovers that may follow.
    pub fn longest_delay(&self) -> u64 {
        self.length + HANDOVERS * self.length.min(HANDOVER)
    }
}

/// The faults of a machine's scheduler.
#[derive(Default)]
pub struct Stalls {
    faults: BTreeMap<u64, ActiveFault>,
    /// For each thread that steps: its fault, and its coming stall.
    ordered: BTreeMap<i32, (u64, ThreadStall)>,
    /// The stalls that have begun. The caller takes them.
    pub begun: Vec<ThreadStall>,
    /// Gets a snapshot when the only stall of a fault begins.
    pub sink: Option<SnapshotSink>,
    /// Whether a fault has ended before that stall.
    pub has_missed: bool,
    /// Whether a process has started a thread.
    pub has_threads: bool,
    /// Whether several threads have taken turns at the same output.
    pub has_workers: bool,
    /// Whether several threads have taken turns at the same socket call. Those of a Kafka client do so, too.
    pub has_socket_workers: bool,
    /// Whether a process has Go's runtime.
    pub has_goroutines: bool,
}

struct ActiveFault {
    fault: StallFault,
    sites: BTreeMap<u32, Site>,
    /// No stall is ordered before this time.
    rests_until: u64,
    /// The length of all rests. The sites' clock stands during them.
    rested: u64,
}

struct Site {
    /// Its next turn, on the sites' clock.
    due: u64,
    first_thread: i32,
    is_shared: bool,
    /// The most instructions that were counted from here to the next wait or transfer, or 0.
    reach: u64,
}

impl Stalls {
    /// Begins a fault.
    pub fn begin(&mut self, id: u64, fault: StallFault) {
        self.faults.insert(id, ActiveFault { fault, sites: BTreeMap::new(), rests_until: 0, rested: 0 });
    }

    /// Ends a fault. A stall that is ordered keeps its length.
    pub fn end(&mut self, id: u64) {
        self.has_missed |= self.faults.remove(&id).is_some_and(|it| it.fault.only.is_some());
    }

    pub(super) fn are_planned(&self) -> bool {
        !self.faults.is_empty() || !self.ordered.is_empty() || !self.begun.is_empty()
    }

    pub(super) fn are_offered(&self, now: u64) -> bool {
        self.faults.values().any(|it| now >= it.rests_until)
    }

    fn order(&mut self, now: u64, thread: i32, site: u32, work: &ThreadWork) -> Option<StallOrder> {
        self.faults.iter_mut().filter(|it| now >= it.1.rests_until).find_map(|(id, it)| {
            let (steps, length) = match it.fault.only {
                Some((wanted, steps)) => (wanted == site).then_some((steps, it.fault.length))?,
                None => it.draw(now, thread, site, work)?,
            };
            let stall = ThreadStall { site, steps, length, is_only: it.fault.only.is_some() };
            it.fault.steps = it.fault.steps.checked_sub(steps.into())?;
            let rest = length + 2 * length.min(HANDOVER);
            (it.rests_until, it.rested) = (now + rest, it.rested + rest);
            self.ordered.insert(thread, (*id, stall));
            Some(StallOrder { steps, length })
        })
    }

    fn miss(&mut self, now: u64, thread: i32, steps_left: u32) {
        let Some((id, stall)) = self.ordered.remove(&thread) else { return };
        let Some(it) = self.faults.get_mut(&id) else { return };
        it.fault.steps += u64::from(steps_left);
        it.rested -= it.rests_until.saturating_sub(now);
        it.rests_until = now;
        if let Some(site) = it.sites.get_mut(&stall.site) {
            site.reach = site.reach.max((stall.steps - steps_left).into());
            site.due = (now - it.rested).midpoint(site.due).min(site.due);
        }
    }
}

impl ActiveFault {
    /// The steps and the length of a stall, if it is the site's turn.
    fn draw(&mut self, now: u64, thread: i32, site: u32, work: &ThreadWork) -> Option<(u32, u64)> {
        let StallFault { seed, length, steps: budget, .. } = &mut self.fault;
        let (clock, length) = (now - self.rested, *length);
        let mut below = |end: u64| split_mix(seed) % end.max(1);
        // Tasks that several threads share are those of a pool.
        let period = |is_shared| match work {
            ThreadWork::Output => 2 * length,
            ThreadWork::Task if is_shared => 2 * length,
            ThreadWork::Task => 16 * length,
            ThreadWork::Input => 32 * length,
            ThreadWork::Timer => 64 * length,
        };
        let site = self.sites.entry(site).or_insert_with(|| {
            // The code of a rebalance or a shutdown may run only once.
            let wait = if below(8) == 0 { 0 } else { below(period(false)) };
            Site { due: clock + wait, first_thread: thread, is_shared: false, reach: 0 }
        });
        site.is_shared |= thread != site.first_thread;
        if clock < site.due {
            return None;
        }
        let reach = match below(8) {
            0 => 0,
            drawn if drawn < 4 && period(site.is_shared) > 2 * length => 0,
            drawn if drawn < 7 && site.reach > 0 => site.reach,
            _ => MOST_STEPS >> below(8),
        };
        let steps = below(reach.min(*budget));
        site.due = clock + below(period(site.is_shared)) * (STEPS_PER_TURN + steps) / STEPS_PER_TURN;
        Some((steps as u32, length / [1, 2, 2, 2, 2, 8][below(6) as usize]))
    }
}

impl Machine {
    pub(super) fn handle_stalls(
        &mut self,
        stage: &Stage,
        turn: &Turn,
        thread: i32,
        message: StallMessage,
    ) -> io::Result<()> {
        match message {
            StallMessage::Passes { site, work } => {
                let data = self.stalls.order(turn.now, thread, site, &work).map(|it| to_data(&it));
                self.reply(turn.process, Ok(Reply { data: data.unwrap_or_default(), ..Reply::default() }))
            }
            StallMessage::Missed { steps_left } => {
                self.stalls.miss(turn.now, thread, steps_left);
                Ok(())
            }
            StallMessage::IsWorker { is_output } => {
                self.stalls.has_workers |= is_output;
                self.stalls.has_socket_workers |= !is_output;
                Ok(())
            }
            StallMessage::Begins => {
                let (id, stall) = self.stalls.ordered.remove(&thread).ok_or(io::ErrorKind::InvalidData)?;
                self.stalls.begun.push(stall);
                if stall.is_only {
                    self.stalls.faults.remove(&id);
                    if let Some(sink) = self.stalls.sink.clone() {
                        sink(self.snapshot_in_turn_of(stage, turn.process));
                    }
                }
                self.process(turn.process).send(&Turn::default())
            }
        }
    }
}
