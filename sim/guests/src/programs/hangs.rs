//! Notices when a program hangs.

use std::time::Duration;

use trial_model::{event::Event, protocol::ApiKey, time::Instant, units::NodeId};
use trial_programs::SnapshotSink;
use trial_trace::names::VERIFY;
use trial_world::{TICK, World};

use super::{Programs, Surroundings, guest::Guest};
use crate::hang::{Hang, HangSymptom};

const SILENCE: Duration = Duration::from_secs(10);

#[derive(Default)]
pub struct Hangs {
    /// When the program last produced or fetched, or else sent its first request.
    worked: Option<Instant>,
    /// The first hang with the surest symptom.
    pub surest: Option<Hang>,
}

impl Hangs {
    pub fn hear(&mut self, now: Instant, events: &[Event]) {
        for event in events {
            if let Event::ProgramRequest { request } = event
                && (self.worked.is_none()
                    || matches!(request.api, ApiKey::Produce | ApiKey::Fetch | ApiKey::ShareFetch))
            {
                self.worked = Some(now);
            }
        }
    }
}

impl Guest {
    /// The program's time is over, and it is about to get SIGTERM.
    pub(super) fn note_hang_at_end(&mut self, around: &Surroundings<'_>) {
        let is_silent = self.hangs.worked.is_some_and(|it| around.now.since(it) >= SILENCE);
        if self.machine.is_running() && (self.node == VERIFY || is_silent) {
            self.note_hang(
                if self.node == VERIFY { HangSymptom::NeverEnds } else { HangSymptom::Silent },
                around,
            );
        }
    }

    pub(super) fn note_hang(&mut self, symptom: HangSymptom, around: &Surroundings<'_>) {
        if self.hangs.surest.as_ref().is_some_and(|it| it.symptom <= symptom) {
            return;
        }
        // The machine itself has shown an endless loop. The others are followed by a signal in this instant.
        let loops = symptom == HangSymptom::EndlessLoop;
        if symptom.is_sure() && !loops {
            self.machine.show_hang(around.stage, None);
        }
        let at = around.now.0.saturating_sub(if loops { 0 } else { TICK.as_nanos() as u64 });
        let program = around.names.node_name(self.node);
        self.hangs.surest = Some(Hang { node: self.node, program, at, symptom, stacks: Vec::new() });
    }
}

/// Gives each program a sink for a snapshot, when it surely hangs. The last one belongs to its [`Hang`].
pub fn on_hang(world: &mut World, sink_of: impl Fn(NodeId) -> SnapshotSink) {
    for guest in world.guests::<Programs>().into_iter().flat_map(|it| &mut it.guests) {
        guest.machine.on_hang = Some(sink_of(guest.node));
    }
}
