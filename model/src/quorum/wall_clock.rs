//! The quorum's timeouts follow the wall clock.
//!
//! A jump ahead ends them early, but only once a message or a timer wakes the member. After a jump back, the timers of the
//! present role stand still until the clock has caught up, even if they are reset. Kafka: `Timer.update`, `RequestManager`.

use super::{Quorum, Role};
use crate::time::{ClockWatch, Instant, Now};

/// What a member has seen of its wall clock.
#[derive(Clone, Debug, Default)]
pub(super) struct WallClock {
    is_ignored: bool,
    watch: ClockWatch,
    /// The latest time that the timers of the present role have seen. After a jump back it lies ahead.
    latest: Instant,
    /// When the member last read the clock.
    read: Instant,
    was_set_back: bool,
}

impl WallClock {
    /// The time for the timers of the present role.
    pub(super) fn of_role(&self, now: Now) -> Instant {
        self.latest.max(now.monotonic)
    }

    /// The end of a timer of the present role, if the next role takes over its remaining time.
    pub(super) fn taken_over(&self, until: Instant, now: Now) -> Instant {
        let stands = self.latest > now.monotonic && until != Instant::FOREVER;
        if stands { now.monotonic + until.since(self.latest) } else { until }
    }

    /// A new role has new timers.
    pub(super) fn change_role(&mut self) {
        self.latest = self.read;
    }
}

impl Quorum {
    /// Keeps all timeouts on the monotonic clock.
    pub(crate) fn ignore_clock_jumps(&mut self) {
        self.clock.is_ignored = true;
    }

    /// Moves the timeouts if the wall clock has jumped.
    pub(super) fn follow_wall_clock(&mut self, now: Now) {
        if let Some(jump) = self.clock.watch.jump(now).filter(|_| !self.clock.is_ignored) {
            let shift = |at: &mut Instant| *at = jump.moved(*at);
            shift(&mut self.clock.latest);
            self.clock.was_set_back |= !jump.back.is_zero();
            self.peers.timeouts().for_each(shift);
            match &mut self.role {
                Role::Unattached { until } => shift(until),
                Role::Prospective(tally) | Role::Candidate(tally) => shift(&mut tally.until),
                Role::Resigned(resigned) => shift(&mut resigned.until),
                Role::Follower(follower) => shift(&mut follower.until),
                Role::Leader(leader) => {
                    shift(&mut leader.majority_until);
                    shift(&mut leader.announce_at);
                    leader.change.iter_mut().for_each(|it| shift(&mut it.until));
                }
            }
        }
        (self.clock.read, self.clock.latest) = (now.monotonic, self.clock.of_role(now));
    }

    /// When the member reads a clock again that was set back. It may have been corrected by then.
    pub(super) fn clock_deadline(&self) -> Option<Instant> {
        self.clock.was_set_back.then(|| self.clock.read + self.config.fetch_timeout)
    }
}
