//! Timers that send a signal or make a descriptor readable: `alarm`, `setitimer`, `timer_create`, `timerfd_create`.

use alloc::collections::BTreeMap;

use super::{counters, ensure};
use crate::{
    abi::{
        errno::*,
        process::*,
        threads::{
            CLOCK_BOOTTIME, CLOCK_BOOTTIME_ALARM, CLOCK_MONOTONIC, CLOCK_MONOTONIC_COARSE,
            CLOCK_MONOTONIC_RAW, CLOCK_REALTIME, CLOCK_REALTIME_ALARM, CLOCK_REALTIME_COARSE, TIMER_ABSTIME,
        },
    },
    line::{NEVER, ProcessMessage, Signal},
    program::{
        Process,
        clocks::{ClockKind, SECOND, Timespec, Timeval, UPTIME},
        io::descriptors::Kind,
        kernel::Answer,
        user::UserPtr,
    },
};

pod! {
    pub struct Sigevent { sigev_value: i64, sigev_signo: i32, sigev_notify: i32, sigev_notify_thread_id: i32, rest: [i32; 11] }
}

/// `it_interval` and `it_value`.
type Itimerspec = [Timespec; 2];
type Itimerval = [Timeval; 2];

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum TimerId {
    Interval(i32),
    Posix(i32),
    /// The number is unique on the machine.
    Descriptor(u64),
}

#[derive(Default)]
pub struct Timers {
    all: BTreeMap<TimerId, Timer>,
    created: i32,
    descriptors_created: u32,
}

struct Timer {
    clock: ClockKind,
    /// On its own clock if that counts CPU time, and else on the simulator's.
    due: u64,
    interval: u64,
    follows_wall_clock: bool,
    /// `TFD_TIMER_CANCEL_ON_SET`.
    wants_cancel: bool,
    signal: Option<Signal>,
    /// That of the last delivered signal.
    overrun: i32,
    /// Whether another process may have its descriptor.
    is_shared: bool,
}

impl Timer {
    fn new(clock: ClockKind, signal: Option<Signal>) -> Timer {
        Timer {
            clock,
            signal,
            due: NEVER,
            interval: 0,
            follows_wall_clock: false,
            wants_cancel: false,
            overrun: 0,
            is_shared: false,
        }
    }

    fn counts_cpu_time(&self) -> bool {
        !matches!(self.clock, ClockKind::Wall | ClockKind::Monotonic)
    }
}

impl Timers {
    pub fn share(&mut self) {
        self.all.values_mut().for_each(|timer| timer.is_shared = true);
    }

    /// A child keeps only the timers of descriptors.
    pub fn after_fork(&mut self) {
        self.all.retain(|id, _| matches!(id, TimerId::Descriptor(_)));
        self.created = 0;
    }

    pub fn after_exec(&mut self) {
        self.all.retain(|id, _| !matches!(id, TimerId::Posix(_)));
    }

    /// Another process has set a shared timer, or has fired it.
    pub fn update(&mut self, id: u64, due: u64, interval: u64) {
        self.all.entry(TimerId::Descriptor(id)).and_modify(|it| (it.due, it.interval) = (due, interval));
    }

    pub fn note_delivery(&mut self, signal: &Signal) {
        if signal.code == SI_TIMER {
            self.all.entry(TimerId::Posix(signal.sender)).and_modify(|it| it.overrun = signal.overrun);
        }
    }

    pub fn overrun(&self, id: i32) -> Answer {
        self.all.get(&TimerId::Posix(id)).map(|it| it.overrun as u64).ok_or(EINVAL)
    }

    pub fn delete(&mut self, id: i32) -> Answer {
        self.all.remove(&TimerId::Posix(id)).map(|_| 0).ok_or(EINVAL)
    }
}

impl Process {
    fn time_of(&self, timer: &Timer) -> u64 {
        match timer.clock {
            ClockKind::Wall | ClockKind::Monotonic => self.clock.now,
            ClockKind::ProcessTime => self.clock.spent,
            ClockKind::ThreadTime(id) => self.threads.iter().find(|it| it.id == id).map_or(0, |it| it.spent),
        }
    }

    /// Fires the timers that are due. Returns when the next one is.
    pub fn fire_timers(&mut self) -> u64 {
        self.fire_due_timers();
        self.check_cpu_limit();
        // Time passes if the process stops.
        self.apply_default_actions();
        let running = self.timers.all.values().filter(|it| !it.counts_cpu_time());
        running.map(|timer| timer.due).min().unwrap_or(NEVER).max(self.clock.now)
    }

    fn fire_due_timers(&mut self) {
        while let Some((&id, timer)) = self.timers.all.iter().find(|(_, it)| it.due <= self.time_of(it)) {
            let Timer { due, interval, .. } = *timer;
            self.schedule(id, due, self.time_of(timer) - due, interval);
        }
    }

    /// Sets when a timer expires, and fires it if that time has come. It is `late` by then.
    fn schedule(&mut self, id: TimerId, mut due: u64, late: u64, interval: u64) {
        let Some(now) = self.timers.all.get(&id).map(|it| self.time_of(it)) else { return };
        let count = if due <= now { late.checked_div(interval).unwrap_or(0) + 1 } else { 0 };
        if count > 0 {
            due = late.checked_rem(interval).map_or(NEVER, |passed| now.saturating_add(interval - passed));
        }
        let Some(timer) = self.timers.all.get_mut(&id) else { return };
        (timer.due, timer.interval) = (due, interval);
        match (id, timer.signal.clone()) {
            (TimerId::Descriptor(number), _) => {
                let Some((descriptor, _)) = self.descriptors.all().find(|it| it.1 == Kind::Timer(number))
                else {
                    self.line.touched |= timer.is_shared;
                    self.timers.all.remove(&id);
                    return;
                };
                if timer.is_shared {
                    self.line.touched = true;
                    self.line.tell(ProcessMessage::Timer { id: number, due, interval });
                }
                if count > 0 {
                    counters::add(descriptor, count);
                    self.scheduler.news += 1;
                }
            }
            _ if count == 0 => {}
            (TimerId::Posix(number), Some(signal)) => {
                let count = i32::try_from(count).unwrap_or(i32::MAX);
                match self.signals.pending.iter_mut().find(|it| it.code == SI_TIMER && it.sender == number) {
                    Some(pending) => pending.overrun = pending.overrun.saturating_add(count),
                    None => self.post(None, Signal { overrun: count - 1, ..signal }),
                }
            }
            (_, signal) => signal.into_iter().for_each(|signal| self.post(None, signal)),
        }
    }

    /// The wall clock was set forward by `jump`.
    pub(super) fn move_wall_timers(&mut self, jump: i64) {
        for timer in self.timers.all.values_mut().filter(|it| it.follows_wall_clock && it.due != NEVER) {
            timer.due = timer.due.saturating_sub_signed(jump);
        }
        if self.timers.all.values().any(|it| it.follows_wall_clock && it.wants_cancel) {
            self.refuse("timerfd TFD_TIMER_CANCEL_ON_SET", ECANCELED);
        }
    }

    /// A timer's interval, and the time until it is due.
    fn setting_of(&mut self, id: TimerId) -> Result<[u64; 2], Stop> {
        self.fire_due_timers();
        let timer = self.timers.all.get(&id).ok_or(EINVAL)?;
        Ok([timer.interval, if timer.due == NEVER { 0 } else { timer.due - self.time_of(timer) }])
    }

    /// Returns the former setting.
    fn arm(&mut self, id: TimerId, flags: u64, [interval, value]: [u64; 2]) -> Result<[u64; 2], Stop> {
        let (former, is_absolute) = (self.setting_of(id)?, flags & TIMER_ABSTIME != 0);
        let now = self.time_of(&self.timers.all[&id]);
        let timer = self.timers.all.get_mut(&id).ok_or(EINVAL)?;
        let shown = match timer.clock {
            _ if !is_absolute => 0,
            ClockKind::Wall => self.clock.wall(),
            ClockKind::Monotonic => UPTIME + now,
            _ => now,
        };
        (timer.follows_wall_clock, timer.overrun) = (is_absolute && timer.clock == ClockKind::Wall, 0);
        timer.wants_cancel = flags & TFD_TIMER_CANCEL_ON_SET != 0;
        let due = if value == 0 { NEVER } else { now.saturating_add(value.saturating_sub(shown)) };
        let keeps_interval = value != 0 || matches!(id, TimerId::Descriptor(_));
        self.schedule(id, due, shown.saturating_sub(value), if keeps_interval { interval } else { 0 });
        Ok(former)
    }

    fn interval_timer(&mut self, which: i32) -> Result<TimerId, Stop> {
        let (clock, number) = match which {
            ITIMER_REAL => (ClockKind::Monotonic, SIGALRM),
            ITIMER_VIRTUAL => (ClockKind::ProcessTime, SIGVTALRM),
            ITIMER_PROF => (ClockKind::ProcessTime, SIGPROF),
            _ => return Err(EINVAL),
        };
        let signal = Signal { number, code: SI_KERNEL, ..Signal::default() };
        self.timers.all.entry(TimerId::Interval(which)).or_insert(Timer::new(clock, Some(signal)));
        Ok(TimerId::Interval(which))
    }

    pub(super) fn alarm(&mut self, seconds: u32) -> Answer {
        let id = self.interval_timer(ITIMER_REAL)?;
        let [_, left] = self.arm(id, 0, [0, u64::from(seconds) * SECOND])?;
        Ok((left.saturating_add(SECOND / 2) / SECOND).max(left.min(1)))
    }

    pub(super) fn getitimer(&mut self, which: i32, to: UserPtr<Itimerval>) -> Answer {
        let id = self.interval_timer(which)?;
        to.write(self.setting_of(id)?.map(Timeval::of)).and(Ok(0))
    }

    pub(super) fn setitimer(
        &mut self,
        which: i32,
        new: UserPtr<Itimerval>,
        old: UserPtr<Itimerval>,
    ) -> Answer {
        let [interval, value] = new.read_optional()?.unwrap_or_default().map(Timeval::nanoseconds);
        let id = self.interval_timer(which)?;
        old.write_optional(self.arm(id, 0, [interval?, value?])?.map(Timeval::of)).and(Ok(0))
    }

    pub(super) fn timer_create(&mut self, clock: i32, event: UserPtr<Sigevent>, to: UserPtr<i32>) -> Answer {
        let id = self.timers.created;
        let usual = Sigevent { sigev_value: id.into(), sigev_signo: SIGALRM, ..Sigevent::default() };
        let event = event.read_optional()?.unwrap_or(usual);
        let clock = match clock {
            CLOCK_MONOTONIC_RAW | CLOCK_MONOTONIC_COARSE | CLOCK_REALTIME_COARSE => Err(EOPNOTSUPP),
            CLOCK_REALTIME_ALARM | CLOCK_BOOTTIME_ALARM => Err(EPERM),
            _ => self.clock_kind(clock),
        }?;
        let Sigevent { sigev_signo: number, sigev_value: value, sigev_notify_thread_id: thread, .. } = event;
        let signal = Signal { number, code: SI_TIMER, sender: id, value, ..Signal::default() };
        let signal = match (event.sigev_notify, number) {
            (SIGEV_NONE, _) => None,
            (SIGEV_SIGNAL | SIGEV_THREAD, 1..=_NSIG) => Some(signal),
            (SIGEV_THREAD_ID, 1..=_NSIG) if self.is_own(thread) => Some(Signal { thread, ..signal }),
            _ => return Err(EINVAL),
        };
        ensure((self.timers.all.len() as u64) < self.limit(RLIMIT_SIGPENDING), EAGAIN)?;
        to.write(id)?;
        self.timers.created += 1;
        self.timers.all.insert(TimerId::Posix(id), Timer::new(clock, signal));
        Ok(0)
    }

    pub(super) fn timer_gettime(&mut self, id: TimerId, to: UserPtr<Itimerspec>) -> Answer {
        to.write(self.setting_of(id)?.map(Timespec::of)).and(Ok(0))
    }

    pub(super) fn timer_settime(
        &mut self,
        id: i32,
        flags: u64,
        new: UserPtr<Itimerspec>,
        old: UserPtr<Itimerspec>,
    ) -> Answer {
        let [interval, value] = new.read_optional()?.ok_or(EINVAL)?.map(Timespec::nanoseconds);
        let former = self.arm(TimerId::Posix(id), flags & TIMER_ABSTIME, [interval?, value?])?;
        old.write_optional(former.map(Timespec::of)).and(Ok(0))
    }

    pub(super) fn timerfd_create(&mut self, clock: i32, flags: u32) -> Answer {
        let clock = match clock {
            CLOCK_REALTIME | CLOCK_MONOTONIC | CLOCK_BOOTTIME => self.clock_kind(clock),
            CLOCK_REALTIME_ALARM | CLOCK_BOOTTIME_ALARM => Err(EPERM),
            _ => Err(EINVAL),
        }?;
        let descriptor = counters::create(flags.into())?;
        self.timers.descriptors_created += 1;
        // Now and then, the timers of closed descriptors are dropped.
        if self.timers.descriptors_created.is_multiple_of(64) {
            let is_open = |number| self.descriptors.all().any(|it| it.1 == Kind::Timer(number));
            self.timers.all.retain(|id, _| !matches!(id, TimerId::Descriptor(number) if !is_open(*number)));
        }
        let number = (self.id as u64) << 32 | u64::from(self.timers.descriptors_created);
        self.timers.all.insert(TimerId::Descriptor(number), Timer::new(clock, None));
        Ok(self.descriptors.set(descriptor, Kind::Timer(number)))
    }

    pub(super) fn timer_of(&self, descriptor: i32) -> Result<TimerId, Stop> {
        match self.descriptors.kind(descriptor) {
            Kind::Timer(number) => Ok(TimerId::Descriptor(number)),
            _ => counters::is_blocking(descriptor).and(Err(EINVAL)),
        }
    }

    pub(super) fn timerfd_settime(
        &mut self,
        descriptor: i32,
        flags: u64,
        new: UserPtr<Itimerspec>,
        old: UserPtr<Itimerspec>,
    ) -> Answer {
        let [interval, value] = new.read()?.map(Timespec::nanoseconds);
        ensure(flags & !(TFD_TIMER_ABSTIME | TFD_TIMER_CANCEL_ON_SET) == 0, EINVAL)?;
        let (setting, id) = ([interval?, value?], self.timer_of(descriptor)?);
        self.fire_due_timers();
        counters::clear(descriptor);
        old.write_optional(self.arm(id, flags, setting)?.map(Timespec::of)).and(Ok(0))
    }
}
