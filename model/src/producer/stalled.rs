//! The application's thread alone, while the sender thread stands still.
//!
//! `send` appends until `buffer.memory` is used up, and calls end after `max.block.ms`. Nothing is sent, no response is read,
//! and no batch expires. When the sender goes on, it reads its sockets before it looks at its timeouts, as Kafka's
//! `NetworkClient.poll` does.

use super::{Producer, transactions::Transactions};
use crate::{
    command::NodeCommand,
    machine::{Effects, Input},
    museum::Bug,
    time::{Instant, Now, earliest},
};

impl Producer {
    /// A step in which the sender thread stands still, stops or goes on.
    #[cold]
    pub(super) fn step_apart(&mut self, now: Now, input: Input, effects: &mut Effects) {
        let newest = self.accumulator.newest();
        match input {
            Input::Told(command) => match *command {
                NodeCommand::StallThread(begins) => {
                    // BUG(sender-misses-wakeup, none: a mutant): a wake-up counts only while the sender waits for its sockets.
                    // One that comes just before is lost, so the sender sleeps until something else happens.
                    self.sender.oversleeps |=
                        self.sender.is_stalled() && self.museum.has(Bug::SenderMissesWakeup);
                    self.sender.stall(begins);
                }
                command => self.on_command(now, command, effects),
            },
            Input::Start | Input::Deadline => {}
            from_socket => self.sender.unread.push_back(from_socket),
        }
        self.expire_blocked(now, effects);
        self.run_application(now, effects);
        // The application wakes the sender for each new batch.
        self.sender.oversleeps &= self.sender.unread.is_empty() && self.accumulator.newest() <= newest;
        if self.sender.is_stalled() || self.sender.oversleeps {
            return;
        }
        while let Some(input) = self.sender.unread.pop_front() {
            self.handle(now, input, effects);
        }
        self.finish_step(now, effects);
    }

    /// When the call that the application waits for takes too long.
    pub(super) fn application_deadline(&self) -> Option<Instant> {
        earliest(self.blocked_until(), self.transactions.as_ref().and_then(Transactions::call_deadline))
    }
}
