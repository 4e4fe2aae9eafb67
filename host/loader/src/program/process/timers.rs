//! Timers that send a signal or make a descriptor readable: `alarm`, `setitimer`, `timer_create`, `timerfd_create`.

use alloc::collections::BTreeMap;

use crate::line::{NEVER, Signal};
use crate::program::{
    Process,
    clocks::{SECOND, absolute, from_timespec, from_timeval, is_wall, to_timespec, to_timeval},
    descriptors::Kind,
    kernel::{Answer, EINVAL, READABLE, Stop, events_of, get, optional, put, real},
};

/// The timer of `alarm` and `setitimer`.
const ALARM: u64 = u64::MAX;
const SIGALRM: i32 = 14;

#[derive(Default)]
pub struct Timers {
    all: BTreeMap<u64, Timer>,
    created: u64,
}

struct Timer {
    due: u64,
    interval: u64,
    is_wall: bool,
    effect: Effect,
}

#[derive(Clone)]
enum Effect {
    Nothing,
    Signal(Option<i32>, Signal),
    /// Its descriptor, a real eventfd, counts.
    Count,
}

impl Timers {
    fn create(&mut self, clock: u64, effect: Effect) -> u64 {
        self.created += 1;
        self.all.insert(self.created, Timer { due: NEVER, interval: 0, is_wall: is_wall(clock), effect });
        self.created
    }

    pub fn delete(&mut self, id: u64) -> Answer {
        self.all.remove(&id).map(|_| 0).ok_or(EINVAL)
    }

    /// A child of `fork` has no timers.
    pub fn forget_all(&mut self) {
        self.all.clear();
    }

    /// A new program keeps the alarm, and the timers of its descriptors.
    pub fn forget_created(&mut self) {
        self.all.retain(|id, timer| *id == ALARM || matches!(timer.effect, Effect::Count));
    }
}

pub fn add_to_counter(descriptor: i32, count: u64) {
    let _ = real!(write, descriptor, &raw const count, 8);
}

pub fn clear_counter(descriptor: i32) {
    let mut count = 0_u64;
    if events_of(descriptor, READABLE) & READABLE != 0 {
        let _ = real!(read, descriptor, &raw mut count, 8);
    }
}

impl Process {
    /// Fires the timers that are due. Returns when the next one is.
    pub fn fire_timers(&mut self) -> u64 {
        let now = self.clock.now;
        while let Some((&id, timer)) = self.timers.all.iter_mut().find(|(_, timer)| timer.due <= now) {
            let count = (now - timer.due).checked_div(timer.interval).unwrap_or(0) + 1;
            timer.due =
                if timer.interval == 0 { NEVER } else { timer.due.saturating_add(count * timer.interval) };
            match timer.effect.clone() {
                Effect::Nothing => {}
                Effect::Signal(thread, signal) => self.post(thread, signal),
                Effect::Count => {
                    match self.descriptors.all().find(|(_, kind)| *kind == Kind::Timer(id)) {
                        Some((descriptor, _)) => add_to_counter(descriptor, count),
                        None => drop(self.timers.all.remove(&id)),
                    }
                    self.scheduler.news += 1;
                }
            }
        }
        self.timers.all.values().map(|timer| timer.due).min().unwrap_or(NEVER)
    }

    /// A timer's interval, and the time until it is due.
    fn setting_of(&self, id: u64) -> Result<[u64; 2], Stop> {
        let timer = self.timers.all.get(&id).ok_or(EINVAL)?;
        Ok([
            timer.interval,
            if timer.due == NEVER { 0 } else { timer.due.saturating_sub(self.clock.now).max(1) },
        ])
    }

    /// Sets the alarm. Returns its former setting.
    fn set_alarm(&mut self, [interval, after]: [u64; 2]) -> [u64; 2] {
        let former = self.setting_of(ALARM).unwrap_or_default();
        let due = if after == 0 { NEVER } else { self.clock.now.saturating_add(after) };
        let effect = Effect::Signal(None, Signal { number: SIGALRM, code: 0x80, ..Signal::default() });
        self.timers.all.insert(ALARM, Timer { due, interval, is_wall: false, effect });
        former
    }

    pub fn alarm(&mut self, seconds: u32) -> Answer {
        Ok(self.set_alarm([0, u64::from(seconds) * SECOND])[1].div_ceil(SECOND))
    }

    /// `setitimer`, or `getitimer` if `new` is null. The timers of processor time never fire.
    pub fn interval_timer(&mut self, which: u64, new: u64, old: u64) -> Answer {
        let former = match optional::<[[u64; 2]; 2]>(new) {
            _ if which != 0 => [0, 0],
            Some(setting) => self.set_alarm(setting.map(from_timeval)),
            None => self.setting_of(ALARM).unwrap_or_default(),
        };
        put(old, former.map(to_timeval));
        Ok(0)
    }

    pub fn timer_create(&mut self, clock: u64, event: u64, id: u64) -> Answer {
        const BY_TIMER: i32 = -2;
        let signal = |number: i32, value: i64| Signal { number, code: BY_TIMER, sender: 0, value };
        let effect = match optional::<[i32; 5]>(event) {
            _ if matches!(clock as i32, ..0 | 2 | 3) => Effect::Nothing,
            None => Effect::Signal(None, signal(SIGALRM, 0)),
            Some([_, _, _, 1, _]) => Effect::Nothing,
            Some([_, _, number @ 1..=64, how, thread]) => {
                Effect::Signal((how == 4).then_some(thread), signal(number, get(event)))
            }
            Some(_) => return Err(EINVAL),
        };
        put(id, self.timers.create(clock, effect) as i32);
        Ok(0)
    }

    pub fn timerfd_create(&mut self, clock: u64, flags: u64) -> Answer {
        let descriptor = real!(eventfd2, 0, flags)?;
        Ok(self.descriptors.set(descriptor, Kind::Timer(self.timers.create(clock, Effect::Count))))
    }

    /// `timer_settime`, or `timer_gettime` if `new` is null.
    pub fn set_timer(&mut self, id: u64, flags: u64, new: u64, old: u64) -> Answer {
        let former = self.setting_of(id)?;
        if let (Some(setting), Some(timer)) = (optional::<[[u64; 2]; 2]>(new), self.timers.all.get_mut(&id)) {
            let [interval, value] = setting.map(from_timespec);
            timer.interval = interval;
            timer.due = match value {
                0 => NEVER,
                _ if flags & 1 != 0 => absolute(&self.clock, timer.is_wall, new + 16),
                _ => self.clock.now.saturating_add(value),
            };
        }
        put(old, former.map(to_timespec));
        Ok(0)
    }

    /// The same for a descriptor.
    pub fn set_timerfd(&mut self, descriptor: i32, flags: u64, new: u64, old: u64) -> Answer {
        let Kind::Timer(id) = self.descriptors.kind(descriptor) else { return Err(EINVAL) };
        if new != 0 {
            clear_counter(descriptor);
        }
        self.set_timer(id, flags, new, old)
    }
}
