//! The start of a stack: programs start in the order of `after`, and the chaos phase begins when all are ready.

use std::time::Duration;

use trial_model::time::Instant;

use super::{Programs, diagnosis::diagnose, guest::Guest, readiness::Readiness};
use crate::{
    scenario::readiness::Ready,
    words::moment,
    world::{World, director::LOOK_EVERY},
};

/// If a program has no probe, all must stay ready for this long. It may be about to exit, because it has tried its
/// database a moment too early.
const STEADY: Duration = Duration::from_secs(2);
/// Without `within`, a program never gets ready if it fails so often while no other program is starting.
const MOST_FAILURES: u32 = 5;

/// The programs that the chaos phase waits for.
pub(super) fn awaited(guests: &[Guest]) -> impl Iterator<Item = (&Guest, &Readiness)> {
    guests.iter().filter_map(|guest| Some((guest, guest.readiness.as_deref().filter(|it| it.is_awaited())?)))
}

fn is_hopeless(guest: &Guest, it: &Readiness) -> bool {
    let within = it.program.ready.as_ref().and_then(|it| it.within);
    guest.is_done()
        || it.probe.as_ref().is_some_and(|it| it.is_broken)
        || it.waited >= within.map_or(Ready::WITHIN, |it| it.0)
        || within.is_none() && it.failures - it.excused_failures >= MOST_FAILURES
}

impl World {
    /// Called at steady intervals, from the moment at which the cluster runs until the stack is ready.
    pub(in crate::world) fn look_at_stack(&mut self) {
        self.start_early_reader();
        let Some(mut programs) = self.programs.take() else { return };
        let is_ready = self.advance_stack(&mut programs) && self.read_seeded_rows(&mut programs);
        if is_ready {
            self.end_startup(&mut programs);
        }
        self.programs = Some(programs);
        if is_ready {
            self.director.begin_chaos(self.now, &self.names).into_iter().for_each(|it| self.apply(it));
        }
    }

    /// Returns whether the stack is ready.
    fn advance_stack(&mut self, programs: &mut Programs) -> bool {
        let (now, guests) = (self.now, &mut programs.guests);
        let unready = awaited(guests).filter(|(_, it)| !it.is_ready(now));
        let unready: Vec<String> = unready.map(|(_, it)| it.program.name.clone()).collect();
        // A program without a probe may always be starting.
        let starting = awaited(guests).filter(|(_, it)| it.passed.is_none() && it.stays_up(now));
        let starting: Vec<String> = starting.map(|(_, it)| it.program.name.clone()).collect();
        for guest in guests.iter_mut() {
            let Some(it) = guest.readiness.as_mut().filter(|it| it.is_awaited()) else { continue };
            if starting.iter().any(|name| *name != it.program.name) {
                it.excused_failures = it.failures;
            }
            if it.started.is_some() && !it.is_ready(now) {
                it.waited += LOOK_EVERY;
            }
            if guest.is_held && !it.program.after.iter().any(|name| unready.contains(name)) {
                let local = self.wake_guest(guest);
                guest.release(local);
            }
        }
        let hopeless = awaited(guests).filter(|(guest, it)| !it.is_ready(now) && is_hopeless(guest, it));
        // A program that cannot reach another one is seldom the cause.
        if let Some((guest, it)) = hopeless.min_by_key(|(_, it)| it.refused_by.is_some()) {
            (self.of_programs.unready, self.ended) =
                (Some(diagnose(now, guest, it, guests, &self.names)), true);
        }
        programs.ready_since = unready.is_empty().then(|| programs.ready_since.unwrap_or(now));
        programs.ready_since.is_some_and(|since| starting.is_empty() || now.since(since) >= STEADY)
    }

    fn end_startup(&mut self, programs: &mut Programs) {
        let mut all: Vec<_> = awaited(&programs.guests).collect();
        all.sort_by_key(|(_, it)| it.passed.unwrap_or(Instant::FOREVER));
        let told = |(guest, it): (&Guest, &Readiness)| {
            let when = it.passed.map_or("without a probe".into(), |at| format!("at {}", moment(at.0)));
            let starts =
                if it.failures == 0 { String::new() } else { format!(" ({} starts)", it.failures + 1) };
            format!("{} {when}{starts}", self.names.node_name(guest.node))
        };
        self.of_programs.readiness = all.into_iter().map(told).collect();
        self.of_programs.ready = Some(self.now);
        programs.ending.postpone(self.now.since(Instant::ZERO));
        for guest in &mut programs.guests {
            if let Some(it) = guest.readiness.take() {
                let local = self.wake_guest(guest);
                guest.count_from(local, &it.program);
            }
        }
    }

    /// Lets a program step in this instant. Returns the time on its clock.
    fn wake_guest(&mut self, guest: &Guest) -> Instant {
        let index = self.index_of(guest.node);
        self.instant.ready.push(index);
        self.slots[index].clock.now(self.now).monotonic
    }
}
