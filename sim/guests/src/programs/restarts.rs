//! Whether and when a program starts again after an exit, as Docker decides it.

use std::time::Duration;

use trial_scenario::supervision::RestartPolicy;

const FIRST_WAIT: Duration = Duration::from_millis(100);
const LONGEST_WAIT: Duration = Duration::from_secs(60);
/// After a process that has run for so long, the back-off begins anew. The count of restarts does not.
const LONG_LIFE: Duration = Duration::from_secs(10);

pub struct Restarts {
    pub policy: RestartPolicy,
    count: u32,
    wait: Duration,
}

impl Restarts {
    pub fn new(policy: RestartPolicy) -> Restarts {
        Restarts { policy, count: 0, wait: Duration::ZERO }
    }

    /// The wait before the next start. `None` if the program stays dead.
    pub fn after_exit(&mut self, status: i32, life: Duration) -> Option<Duration> {
        let restarts = match self.policy {
            RestartPolicy::No => false,
            RestartPolicy::OnFailure => status != 0,
            RestartPolicy::OnFailureUpTo(most) => status != 0 && self.count < most.get(),
            RestartPolicy::Always => true,
        };
        self.count = self.count.saturating_add(1);
        self.wait =
            if life >= LONG_LIFE { FIRST_WAIT } else { (self.wait * 2).clamp(FIRST_WAIT, LONGEST_WAIT) };
        restarts.then_some(self.wait)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_wait_doubles_up_to_a_minute_until_a_process_lasts() {
        let mut restarts = Restarts::new(RestartPolicy::Always);
        let mut wait = |life| restarts.after_exit(0, Duration::from_secs(life)).map(|it| it.as_millis());
        let waits: Vec<_> = [9; 12].into_iter().chain([10, 0]).filter_map(&mut wait).collect();
        assert_eq!(
            waits,
            [100, 200, 400, 800, 1600, 3200, 6400, 12800, 25600, 51200, 60000, 60000, 100, 200]
        );
    }
}
