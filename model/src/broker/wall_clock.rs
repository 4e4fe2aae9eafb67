//! The timeouts of a broker's requests and the lag of its followers follow the wall clock.
//!
//! A jump back prolongs them. A jump ahead does not wake a thread that waits for its only response, and that thread reads
//! the response first. Kafka: `NetworkClient.poll`, `Partition.getOutOfSyncReplicas`.

use super::{Broker, Timer};
use crate::time::{ClockJump, Now};

impl Broker {
    #[cold]
    pub(super) fn on_clock_jump(&mut self, now: Now, jump: ClockJump) {
        let wakes = now.monotonic + self.config.request_timeout_ms;
        let heartbeat_wakes = now.monotonic + self.config.broker_heartbeat_interval_ms;
        self.controller_channel.move_timeouts(jump, heartbeat_wakes, wakes);
        self.fetchers.move_timeouts(jump, wakes);
        self.move_peer_timeouts(jump, wakes);
        let timers = self.timers.clone();
        for (timer, at) in timers.iter().filter(|it| matches!(it.0, Timer::Forwarded(_))) {
            self.timers.set(jump.noticed(*at, wakes), *timer);
        }
        for slot in self.replicas.slots() {
            let Some(end) = self.replicas.get(slot).map(|it| it.partition.log.written()) else { continue };
            self.note_unnamed_fetches(slot, end);
            if let Some(leader) = self.replicas.get_mut(slot).and_then(|it| it.partition.leader_mut()) {
                leader.move_fetch_times(jump);
            }
        }
    }
}
