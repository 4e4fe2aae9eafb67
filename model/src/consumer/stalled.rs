//! The application's thread alone, while the background thread stands still.
//!
//! A classic consumer reads its sockets in the application's calls, too. So it goes on to fetch, commit and join, but sends no
//! heartbeats and does not notice `max.poll.interval.ms`. With the other protocols only the background thread uses the
//! network: the application finishes its records, and its next call waits.

use super::Consumer;
use crate::{
    command::NodeCommand,
    config::GroupProtocolChoice,
    machine::{Effects, Input},
    time::Now,
};

impl Consumer {
    /// A step in which the background thread stands still, stops or goes on.
    #[cold]
    pub(super) fn step_apart(&mut self, now: Now, input: Input, effects: &mut Effects) {
        let mut calls = false;
        match input {
            Input::Told(command) => match *command {
                NodeCommand::StallThread(begins) => self.background.stall(begins),
                NodeCommand::Stall(long) => self.stall(now, long),
                _ => {
                    calls = self.application_uses_sockets();
                    self.background.unread.push_back(Input::Told(command));
                }
            },
            Input::Start | Input::Deadline => {}
            from_socket => self.background.unread.push_back(from_socket),
        }
        self.finish_processing(now, effects);
        if self.is_unattended() && !calls {
            return;
        }
        while let Some(input) = self.background.unread.pop_front() {
            self.handle(now, input, effects);
        }
        self.make_progress(now, effects);
    }

    fn application_uses_sockets(&self) -> bool {
        self.config.group_protocol == GroupProtocolChoice::Classic
    }

    /// Whether no thread looks at the sockets and the timeouts.
    #[inline]
    pub(super) fn is_unattended(&self) -> bool {
        let is_elsewhere = || self.group.as_ref().is_some_and(|it| it.poll_loop.is_elsewhere());
        self.background.is_stalled() && (!self.application_uses_sockets() || is_elsewhere())
    }
}
