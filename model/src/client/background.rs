//! The background thread of a client, which can stand still while the application's thread goes on.
//!
//! Kafka's producer has a sender thread. A classic consumer has a heartbeat thread, and one with `group.protocol=consumer`
//! a network thread. Unless a fault stalls it, that thread does its work in the same step as the application.

use alloc::collections::VecDeque;

use crate::{command::NodeCommand, machine::Input};

/// The state of a background thread.
#[derive(Clone, Debug, Default)]
pub struct BackgroundThread {
    /// How many faults stall it.
    stalls: u32,
    /// The inputs that wait for it, the oldest first.
    pub unread: VecDeque<Input>,
    /// Whether it has missed a wake-up. Only a planted bug sets this.
    pub oversleeps: bool,
}

impl BackgroundThread {
    /// Whether it stands still.
    #[inline]
    pub fn is_stalled(&self) -> bool {
        self.stalls > 0
    }

    /// Whether the step for `input` must tell the two threads apart.
    #[inline]
    pub fn matters_for(&self, input: &Input) -> bool {
        self.is_stalled() || matches!(input, Input::Told(it) if matches!(**it, NodeCommand::StallThread(_)))
    }

    /// A fault begins or ends. It may have begun in an earlier process.
    pub fn stall(&mut self, begins: bool) {
        self.stalls = if begins { self.stalls + 1 } else { self.stalls.saturating_sub(1) };
    }
}
