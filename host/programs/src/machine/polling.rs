//! Lets a process that polls take many turns in one round trip.
//!
//! A turn says until when no news can come. A process that has sent nothing in its turn then begins the next one by itself.
//! The simulator still plays each of these turns, so the run stays the same.

use trial_loader::line::{SocketNews, Turn};

use super::Machine;
use crate::{Stage, Trouble};

impl Machine {
    /// Until when neither the machine nor its surroundings have news for a process whose turn begins.
    pub(super) fn quiet_for(&self, stage: &mut Stage, id: i32, now: u64, outside: u64) -> u64 {
        if outside <= now || self.resumed.is_some() {
            return 0;
        }
        let is_observed = self.watch.is_some() || self.tracer.is_some() || self.is_attached();
        if is_observed || self.stalls.are_planned() || !self.reports.is_empty() || !self.sockets.is_quiet() {
            return 0;
        }
        let others = self.wishes().filter(|(other, _)| *other != id).map(|(_, due)| due);
        // The kernel's write-back reads the real files, which a process that is ahead may have changed.
        let write_back = self.files_of(stage, 0).next_write_back();
        others.chain(self.sockets.due()).chain(write_back).fold(outside, u64::min)
    }

    /// Whether the process has begun this turn by itself.
    pub(super) fn has_taken(&mut self, turn: &Turn) -> Result<bool, Trouble> {
        let Some(resumed) = self.resumed.take() else { return Ok(false) };
        let has_news = turn.has_news
            || !turn.signals.is_empty()
            || !turn.notices.is_empty()
            || turn.sockets != SocketNews::default();
        match resumed == (turn.process, turn.now) && !has_news {
            true => Ok(true),
            false => Err(Trouble::Failed("a process that polls has missed an input".into())),
        }
    }
}
