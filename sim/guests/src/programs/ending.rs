//! The end of a run with programs: they become idle, `verify` runs, and they are ended. Only then does the audit begin,
//! because it writes records of its own.
//!
//! Slow work can look like a heartbeat. So if `verify` starts between heartbeats and fails, it runs once more: when those
//! have ended, or the time is over. The same holds if it starts while a consumer has yet to commit its records, as a sink
//! does that uploads every five minutes.

use std::{sync::Arc, time::Duration};

use trial_judge::{Judge, Recovery, untested::untested, wire::WireFact};
use trial_model::time::Instant;
use trial_scenario::Scenario;
use trial_trace::names::VERIFY;
use trial_world::{Life, World};

use super::{
    Programs,
    activity::Activity,
    arrivals::{Arrivals, LONG_WAIT},
    guest::Guest,
};
use crate::judging::{ask_judge, tell_judge};

/// The programs are idle when they have done nothing new for this long, unless `verify` says otherwise.
const QUIET: Duration = Duration::from_secs(10);
/// They have this much longer than the settle phase to become idle. A group may wait for two sessions.
const OVERTIME: Duration = Duration::from_secs(120);
/// How often the ledger is asked whether quiet programs have work left.
const ASK_EVERY: Duration = Duration::from_secs(5);

/// How far the end of the run has come.
#[derive(Clone, Copy, PartialEq)]
enum Step {
    Waiting,
    /// The destinations of `arrives` are read.
    Reading,
    Verifying,
    Retiring,
    Over,
}

pub struct Ending {
    pub activity: Activity,
    scenario: Arc<Scenario>,
    /// `None` once they are judged.
    arrivals: Option<Arrivals>,
    step: Step,
    quiet: Duration,
    chaos_ends: Instant,
    /// For how long a write may still hang after that.
    overhang: Duration,
    /// When `verify` runs at the latest.
    deadline: Instant,
    asks_at: Instant,
    /// The programs are not idle before this.
    idle_from: Instant,
    /// The last look at the cluster.
    recovery: Option<(Instant, Recovery)>,
    /// Whether `verify` has failed between heartbeats, or while records waited.
    has_failed_early: bool,
    /// Whether records waited for a running program when `verify` started.
    had_backlog: bool,
}

impl Ending {
    /// Keeps what the trunk of a branch has seen.
    pub fn inherit(&mut self, former: Ending) {
        self.activity = former.activity;
        if let Some((own, former)) = self.arrivals.as_mut().zip(former.arrivals) {
            own.before_load = former.before_load;
        }
    }

    /// The chaos phase begins so late.
    pub(crate) fn postpone(&mut self, delay: Duration) {
        (self.chaos_ends, self.deadline) = (self.chaos_ends + delay, self.deadline + delay);
    }

    /// When the last effect of a fault is over. Ask this before [`Ending::await_input`].
    pub fn healed(&self) -> Instant {
        self.chaos_ends + self.overhang
    }

    /// Clients still send input at `now`, so the wait for idle programs begins later.
    pub(crate) fn await_input(&mut self, now: Instant) {
        let delay = Duration::from_secs(now.since(self.chaos_ends).as_secs());
        self.postpone(delay);
        (self.overhang, self.idle_from) = (self.overhang.saturating_sub(delay), now + self.quiet);
    }

    /// The last answer of the checks, if it will do. They are asked once a second while the run waits for programs anyway,
    /// and more seldom between two readings of `arrives`.
    pub fn recent_recovery(&self, now: Instant) -> Option<Recovery> {
        let (then, recovery) = self.recovery?;
        let second = |at: Instant| at.since(self.chaos_ends).as_secs();
        let is_idling = now < self.idle_from.min(self.deadline) && second(then) == second(now);
        let awaits_round =
            self.arrivals.as_ref().is_some_and(|it| now < it.next_round()) && now.since(then) < ASK_EVERY;
        (is_idling || awaits_round).then_some(recovery)
    }

    pub fn of(scenario: &Scenario, seed: u64) -> Ending {
        let chaos_ends = Instant::ZERO + scenario.phases.chaos.0;
        let quiet = scenario.verify.as_ref().and_then(|it| it.quiet).map_or(QUIET, |quiet| quiet.0);
        let overhangs = scenario.hanging_writes().map(|(fault, by)| {
            let ends = fault.when.at.zip(fault.lasts).map(|(at, lasts)| at.0 + fault.when.delay() + lasts.0);
            by.saturating_sub(ends.map_or(Duration::ZERO, |it| scenario.phases.chaos.0.saturating_sub(it)))
        });
        let overhang = overhangs.max().unwrap_or_default();
        let shared = Arc::new(scenario.clone());
        Ending {
            activity: Activity::default(),
            arrivals: Arrivals::of(&shared, seed, quiet),
            scenario: shared,
            step: Step::Waiting,
            quiet,
            chaos_ends,
            overhang,
            deadline: chaos_ends
                + overhang
                + scenario.phases.settle.0
                + OVERTIME
                + quiet.saturating_sub(QUIET),
            asks_at: Instant::ZERO,
            idle_from: Instant::ZERO,
            recovery: None,
            has_failed_early: false,
            had_backlog: false,
        }
    }
}

impl Programs {
    /// Goes on with the end of the run. Called whenever the checks were asked whether the cluster has settled.
    pub(super) fn advance_ending(&mut self, world: &mut World, recovery: Recovery) {
        if self.ending.recent_recovery(world.now()).is_none() {
            self.ending.recovery = Some((world.now(), recovery));
        }
        if !world.director.postponed.is_zero() {
            let delay = world.director.settles_from().since(self.ending.chaos_ends);
            self.ending.postpone(delay);
        }
        let verify = self.place_of(VERIFY);
        let mut starts_verify = false;
        let step = self.ending.step;
        match step {
            Step::Waiting if self.sends_new_input(world) => {}
            Step::Waiting if self.begins_to_verify(world) => {
                let ending = &mut self.ending;
                starts_verify = verify.is_some() && !ending.has_failed_early;
                ending.step = Step::Reading;
                // Without `arrives`, the step lasts no time.
                if ending.scenario.arrives().is_empty() {
                    self.read_arrivals(world);
                }
            }
            Step::Reading => self.read_arrivals(world),
            Step::Verifying if verify.is_none_or(|place| self.guests[place].is_done()) => {
                if !self.ending.has_failed_early
                    && holds_for_judge(world, |it| it.history().wire.provisional_failure.is_some())
                {
                    (self.ending.step, self.ending.has_failed_early) = (Step::Waiting, true);
                    if self.ending.had_backlog {
                        self.ending.deadline = world.now() + LONG_WAIT;
                    }
                } else {
                    self.ending.step = Step::Retiring;
                    self.guests.iter_mut().for_each(Guest::retire);
                    let all = self.guests.iter().map(|guest| world.index_of(guest.node));
                    let running: Vec<_> = all.filter(|it| world.slots[*it].life == Life::Up).collect();
                    running.into_iter().for_each(|index| world.wake(index));
                }
            }
            Step::Retiring if self.guests.iter().all(|guest| !guest.machine.is_running()) => {
                self.ending.step = Step::Over;
                world.director.let_audit_begin();
            }
            _ => {}
        }
        if starts_verify {
            world.begin_process(world.index_of(VERIFY));
        }
    }

    /// Starts the machine of `verify` with the stack, if `arrives` needs it before the load.
    pub(super) fn start_early_reader(&mut self, world: &mut World) {
        let reads = self.ending.scenario.reads_before_load();
        if reads && world.slots[world.index_of(VERIFY)].life != Life::Up {
            world.begin_process(world.index_of(VERIFY));
        }
    }

    /// Returns whether `arrives` knows what its destinations hold before the load.
    pub(super) fn read_seeded_rows(&mut self, world: &mut World) -> bool {
        let mut arrivals = self.ending.arrivals.take();
        let is_known = arrivals.as_mut().is_none_or(|it| it.read_seeded_rows(world, self));
        self.ending.arrivals = arrivals;
        is_known
    }

    /// Goes on with `arrives`. After that, starts the command of `verify`, unless that starts with its machine.
    fn read_arrivals(&mut self, world: &mut World) {
        if let Some(mut arrivals) = self.ending.arrivals.take()
            && !arrivals.advance(world, self)
        {
            self.ending.arrivals = Some(arrivals);
            return;
        }
        self.ending.step = Step::Verifying;
        let has_command = self.ending.scenario.verify.as_ref().is_some_and(|it| !it.run.is_empty());
        if let Some(place) = self.place_of(VERIFY).filter(|it| has_command && self.guests[*it].is_done()) {
            let index = world.index_of(VERIFY);
            self.guests[place].start_again(world.slots[index].clock.now(world.now()).monotonic);
            world.wake(index);
        }
    }

    /// Whether the programs are idle, or their time is over. If so, tells the judge.
    fn begins_to_verify(&mut self, world: &mut World) -> bool {
        let (now, Programs { guests, ending, services, outcome, .. }) = (world.now(), &mut *self);
        for guest in guests.iter_mut() {
            if guest.awaits_timeout(now) {
                ending.deadline = ending.deadline.max(now + OVERTIME);
            }
        }
        let Activity { worked, stirred, .. } = ending.activity;
        let active =
            (ending.chaos_ends + ending.overhang).max(if ending.has_failed_early { stirred } else { worked });
        let waiting = guests.iter_mut().filter(|it| it.node != VERIFY).map(|it| it.busy_until(now));
        let busy = waiting.fold(active.max(services.busy_until()), Instant::max).min(now);
        let (is_quiet, is_late) = (now.since(busy) >= ending.quiet, now >= ending.deadline);
        ending.idle_from = ending.asks_at.max(busy + ending.quiet);
        let is_running = guests.iter().any(|it| it.machine.is_running());
        // A producer's last record may be sent just after the chaos phase.
        let input_ends = ending.chaos_ends + Duration::from_secs(1);
        if !is_late {
            if !is_quiet || !world.director.was_at_rest() || now < ending.asks_at {
                return false;
            }
            let scenario = ending.scenario.clone();
            // A program that has done nothing may be slow to start.
            let has_work = move |judge: &Judge| {
                let ledger = judge.ledger();
                ledger.has_work_for_programs(busy.max(input_ends)) || untested(&scenario, &ledger).is_some()
            };
            if is_running && holds_for_judge(world, has_work) {
                ending.asks_at = now + ASK_EVERY;
                return false;
            }
        }
        let has_command = ending.scenario.verify.as_ref().is_some_and(|it| !it.run.is_empty());
        ending.had_backlog = is_late
            && has_command
            && !ending.has_failed_early
            && holds_for_judge(world, move |it| it.ledger().has_work_for_programs(input_ends));
        let provisional = ending.had_backlog || (!is_late && now.since(stirred) < ending.quiet);
        // A consumer of an endless stream may commit seldom.
        let grace = if is_quiet { ending.quiet } else { OVERTIME };
        let due_until = Instant(now.0.saturating_sub(grace.as_nanos() as u64)).max(input_ends);
        tell_judge(world, VERIFY, [WireFact::Verifies { due_until, provisional }]);
        outcome.never_rested = !is_quiet && !ending.has_failed_early;
        outcome.verified = (is_running && !is_late).then(|| (now, now.since(busy)));
        true
    }
}

fn holds_for_judge(world: &mut World, question: impl FnOnce(&Judge) -> bool + Send + 'static) -> bool {
    ask_judge(world, question).unwrap_or(false)
}
