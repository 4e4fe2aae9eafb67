//! `poll` and `select`. The views answer for sockets, and the real kernel for everything else.

use alloc::{vec, vec::Vec};

use super::descriptors::{Kind, line};
use crate::abi::{errno::*, io::*, process::RLIMIT_NOFILE};
use crate::line::NEVER;
use crate::program::{
    Process,
    clocks::{self, Timespec, Timeval},
    kernel::{Answer, syscall},
    user::UserPtr,
};

pod! {
    pub struct Pollfd {
        fd: i32,
        events: u16,
        revents: u16,
    }
}

/// How long a call may wait. It writes the time that is left to the same place.
#[derive(Clone, Copy)]
pub enum Timeout {
    Fixed(u64),
    Timespec(UserPtr<Timespec>),
    Timeval(UserPtr<Timeval>),
}

impl Timeout {
    /// A negative one is for ever.
    pub fn milliseconds(timeout: u64) -> Timeout {
        Timeout::Fixed(u64::try_from(timeout as i32).map_or(NEVER, |timeout| timeout * 1_000_000))
    }

    fn nanoseconds(self) -> Answer {
        match self {
            Timeout::Fixed(time) => Ok(time),
            Timeout::Timespec(place) => clocks::timeout(place),
            // `select` takes more microseconds than a second has.
            Timeout::Timeval(place) => place.read_optional()?.map_or(Ok(NEVER), |it| {
                Timeval {
                    tv_sec: it.tv_sec.saturating_add(it.tv_usec / 1_000_000),
                    tv_usec: it.tv_usec % 1_000_000,
                }
                .nanoseconds()
            }),
        }
    }
}

/// How much later than its timeout a wait ends on an idle Linux: 0.1 %, and at most 100 ms. Kafka's `NetworkClient` relies on
/// that. It polls for `request.timeout.ms`, and once more for as long unless the timeout is exceeded.
fn timer_slack(timeout: u64) -> u64 {
    (timeout / 1_000).min(100_000_000)
}

/// Which of `events`, or which troubles, a real descriptor has now.
pub fn real_events(fd: i32, events: u32) -> u32 {
    let mut polled = Pollfd { fd, events: events as u16, revents: 0 };
    let _ = syscall!(ppoll, &mut polled, 1, &mut Timespec::default(), 0);
    polled.revents.into()
}

impl Process {
    /// Waits until `count` is above 0. `mask` has the address and the size of the signal mask meanwhile.
    pub(super) fn wait_until_ready(
        &mut self,
        timeout: Timeout,
        [mask, size]: [u64; 2],
        count: impl FnOnce(&mut Self) -> Answer,
    ) -> Answer {
        let time = timeout.nanoseconds()?;
        if mask != 0 && size != size_of::<u64>() as u64 {
            return Err(EINVAL);
        }
        self.mask_during_call(mask)?;
        let ready = count(self)?;
        if self.call().is_repeated && time != NEVER {
            let left = self.call().deadline.saturating_sub(self.clock.now + timer_slack(time));
            // The timeout may be in read-only memory.
            let _ = match timeout {
                Timeout::Fixed(_) => Ok(()),
                Timeout::Timespec(place) => place.write(Timespec::of(left)),
                Timeout::Timeval(place) => place.write(Timeval::of(left)),
            };
        }
        // `ppoll` and `pselect6` take a signal even if their time is up.
        if ready == 0 && mask != 0 && matches!(timeout, Timeout::Timespec(_)) {
            self.apply_default_actions();
            if self.signal_for(self.current).is_some() {
                return Err(Stop::Waits);
            }
        }
        if ready > 0 { Ok(ready) } else { self.wait_for_news(time.saturating_add(timer_slack(time)), Ok(0)) }
    }

    fn fill_revents(&mut self, list: &mut [Pollfd]) -> Result<(), Stop> {
        let wants_input = |it: &Pollfd| u32::from(it.events) == POLLIN;
        let simulated = |it: &Pollfd| match self.descriptors.kind(it.fd) {
            Kind::Socket(id) | Kind::Epoll(id) => Some(self.readiness(id, it.events.into(), 0).0 as u16),
            Kind::Pipe if wants_input(it) && self.descriptors.is_quiet(it.fd) => Some(0),
            _ => (it.fd == line()).then_some(POLLNVAL as u16),
        };
        let mut real: Vec<Pollfd> = list
            .iter()
            .map(|it| Pollfd { fd: if simulated(it).is_some() { -1 } else { it.fd }, revents: 0, ..*it })
            .collect();
        let count = real.len();
        if real.iter().any(|it| it.fd >= 0) {
            syscall!(ppoll, &mut real[..], count, &mut Timespec::default(), 0)?;
        }
        list.iter_mut().zip(real).for_each(|(it, real)| it.revents = simulated(it).unwrap_or(real.revents));
        for it in list.iter().filter(|it| it.revents == 0 && wants_input(it)) {
            if self.descriptors.is_private_pipe(it.fd) {
                self.descriptors.note_quiet(it.fd);
            }
        }
        Ok(())
    }

    pub fn poll(&mut self, place: UserPtr<Pollfd>, count: u32, timeout: Timeout, mask: [u64; 2]) -> Answer {
        if u64::from(count) > self.limit(RLIMIT_NOFILE) {
            return Err(EINVAL);
        }
        self.wait_until_ready(timeout, mask, |process| {
            let mut list = place.read_all(count.into())?;
            process.fill_revents(&mut list)?;
            place.write_all(&list)?;
            Ok(list.iter().filter(|it| it.revents != 0).count() as u64)
        })
    }

    pub fn select(
        &mut self,
        count: i32,
        places: [UserPtr<u64>; 3],
        timeout: Timeout,
        mask: [u64; 2],
    ) -> Answer {
        const EVENTS: [u32; 3] = [POLLIN | POLLHUP | POLLERR, POLLOUT | POLLERR, POLLPRI];
        // Linux looks no further than its table of descriptors, which doubles when it grows.
        let table = self.descriptors.all().count().next_power_of_two().max(64);
        let count = usize::try_from(count).or(Err(EINVAL))?.min(table);
        let mut sets = places.map(|place| vec![0_u64; if place.is_null() { 0 } else { count.div_ceil(64) }]);
        places.iter().zip(&mut sets).try_for_each(|(place, set)| place.read_into(set))?;
        let has = |set: &[u64], fd: usize| set.get(fd / 64).is_some_and(|word| word >> (fd % 64) & 1 != 0);
        let asked = (0..count).filter(|fd| sets.iter().any(|set| has(set, *fd)));
        let mut list: Vec<Pollfd> = asked
            .map(|fd| Pollfd { fd: fd as i32, events: (POLLIN | POLLOUT | POLLPRI) as u16, revents: 0 })
            .collect();
        self.fill_revents(&mut list)?;
        if !self.call().is_repeated && list.iter().any(|it| u32::from(it.revents) == POLLNVAL) {
            return Err(EBADF);
        }
        let mut ready = 0;
        for (set, events) in sets.iter_mut().zip(EVENTS) {
            let asked = set.clone();
            set.fill(0);
            for it in list
                .iter()
                .filter(|it| u32::from(it.revents) & (events | POLLNVAL) != 0 && has(&asked, it.fd as usize))
            {
                set[it.fd as usize / 64] |= 1 << (it.fd % 64);
                ready += 1;
            }
        }
        self.wait_until_ready(timeout, mask, |_| Ok(ready))?;
        places.iter().zip(&sets).try_for_each(|(place, set)| place.write_all(set)).and(Ok(ready))
    }
}
