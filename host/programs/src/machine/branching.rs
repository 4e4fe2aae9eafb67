//! A machine's part in a branch of the run: a new seed, and what the trunk must copy.

use std::path::Path;

use trial_loader::line::Notice;

use super::Machine;
use crate::process::Process;

impl Machine {
    /// Lets another seed decide from now on: the order of processes and threads, and random bytes. It causes no turn.
    pub fn reseed(&mut self, seed: u64) {
        self.chance = seed;
        for id in self.living_processes().map(|it| it.0).collect::<Vec<_>>() {
            let seed = self.draw();
            self.member(id).notices.push(Notice::Reseed { seed });
        }
    }

    /// Each with its simulated id.
    pub(crate) fn living_processes(&mut self) -> impl Iterator<Item = (i32, &mut Process)> {
        self.processes.iter_mut().filter_map(|(id, it)| Some((*id, it.process.as_mut().ok()?)))
    }

    /// The real paths of its System V shared memory.
    pub(crate) fn segment_paths(&self) -> impl Iterator<Item = &Path> {
        self.ipc.segment_paths()
    }

    /// Whether a debugger or a command of the user is attached.
    pub(super) fn is_attached(&self) -> bool {
        self.command.is_some() || self.debugging.call(|_| ()).is_some()
    }

    pub(crate) fn obstacle_to_fork(&self) -> Option<&'static str> {
        if self.is_attached() {
            return Some("a debugger or a command of the user is attached");
        }
        self.sockets.has_rights_in_flight().then_some("a descriptor is in flight on a Unix socket")
    }
}
