//! After the faults, a program must pass its readiness probe again.

use std::time::Duration;

use trial_judge::check::{Finding, Label, NotJudged, Reason, Violation};
use trial_model::{event::Event, printable::printable, time::Instant};
use trial_scenario::words::{brief, moment};
use trial_world::{Life, World};

use super::{NewInput, Progress};
use crate::{
    ProgramOutcome,
    programs::{Surroundings, guest::Guest, probe::Probe, readiness::Readiness},
};

/// The probe of a program that has passed it while the stack started.
pub struct Health {
    service: String,
    pub probe: Probe,
    state: HealthState,
    /// Whether the faults have healed. Only then does the probe send requests or run commands.
    is_active: bool,
}

#[derive(Clone, Copy, PartialEq)]
enum HealthState {
    Passed,
    /// Its process has ended, or is about to.
    Stopped,
    /// A new process has started at this time of the world.
    Starting(Instant),
    /// Its process has passed before the faults healed.
    Unconfirmed,
}

impl Health {
    /// `None` for a program without a probe, or one that ends by design.
    pub fn of(it: Readiness) -> Option<Box<Health>> {
        let probe = it.probe.filter(|_| it.passed.is_some() && it.program.until.is_none())?;
        Some(Box::new(Health {
            service: it.program.name,
            probe,
            state: HealthState::Passed,
            is_active: false,
        }))
    }

    pub fn stop(&mut self) {
        self.state = HealthState::Stopped;
        self.probe.stop();
    }

    fn hear(&mut self, now: Instant, local: Instant, event: &Event) {
        match event {
            Event::ProgramStarted {} => {
                (self.state, self.probe.failure) = (HealthState::Starting(now), None);
                if self.is_active {
                    self.probe.begin(local);
                }
            }
            Event::ProgramEnded { status: 0, .. } if self.state == HealthState::Passed => {}
            Event::ProgramEnded { .. } => self.stop(),
            _ => {}
        }
    }
}

impl Guest {
    /// Ends a step after the stack has started.
    pub(in crate::programs) fn watch_health(&mut self, events: &[Event], around: &mut Surroundings<'_>) {
        let Some(mut it) = self.health.take() else { return };
        let local = around.clock.monotonic;
        if matches!(it.state, HealthState::Starting(_) | HealthState::Unconfirmed)
            && (self.machine.is_running() || it.probe.ready.log.is_some())
            && it.probe.passes(local, events, self, around.stage)
        {
            it.probe.stop();
            it.state = HealthState::Passed;
        }
        events.iter().for_each(|event| it.hear(around.now, local, event));
        self.health = Some(it);
    }
}

/// Goes on with the probes. Returns whether one has yet to pass. A program that stays dead is left
/// to `programs_do_not_fail`.
pub(super) fn awaits_probes(
    world: &mut World,
    outcome: &mut ProgramOutcome,
    guests: &mut [Guest],
    new_input: &NewInput,
    ends_soon: bool,
    had_faults: bool,
) -> bool {
    let (Some(progress), mut awaits) = (&new_input.progress, false) else { return false };
    for guest in guests {
        let Some(mut it) = guest.health.take() else { continue };
        let is_up = world.slots[world.index_of(guest.node)].life == Life::Up && !guest.is_done();
        let patience = new_input.patience.max(it.probe.ready.time_limit());
        let can_repeat = is_up && guest.machine.is_running() && it.probe.ready.log.is_none();
        // An idle program takes no step in which its port could be seen.
        let listens = it.probe.ready.port.is_some_and(|port| guest.machine.sockets.is_reachable(port));
        if had_faults && can_repeat && !listens && !it.is_active && it.state == HealthState::Passed {
            it.state = HealthState::Unconfirmed;
        }
        if is_up && it.state != HealthState::Passed {
            if world.now().since(progress.healed) >= patience {
                report_unhealthy(world, outcome, guest, &it, patience, progress, ends_soon);
                guest.crash_loop.is_reported = true;
                continue;
            }
            if !it.is_active && it.state != HealthState::Stopped {
                it.probe.begin_at_once(guest.wake(world));
            }
            (it.is_active, awaits) = (true, true);
        }
        guest.health = Some(it);
    }
    awaits
}

fn report_unhealthy(
    world: &World,
    outcome: &mut ProgramOutcome,
    guest: &Guest,
    it: &Health,
    patience: Duration,
    progress: &Progress,
    ends_soon: bool,
) {
    let (name, waited) = (world.names.node_name(guest.node), brief(patience.as_nanos() as u64));
    let headline = match it.state {
        HealthState::Starting(at) => {
            format!("{name} does not get ready again after its restart at {}", moment(at.0))
        }
        HealthState::Unconfirmed => format!("{name} does not pass its probe again after the faults"),
        _ => format!("{name} does not get ready again: each new process ends"),
    };
    let last = it.probe.failure.as_ref().map_or(String::new(), |why| format!(". Last attempt: {why}"));
    let probe = printable(&format!("waits until {}{last}", it.probe.condition())).into_owned();
    let doubt = match it.probe.ready.log {
        Some(_) => Some("it may print the line of `ready.log` only at its first start"),
        None if !progress.has_settled => Some("the cluster has not recovered either"),
        None => ends_soon.then_some("it may need a program that `until` has ended"),
    };
    if let Some(doubt) = doubt {
        let why = format!("{headline}, but {doubt}");
        outcome.recovery_not_judged = Some(NotJudged::new(Reason::Undecided, &why));
        return;
    }
    let waited = format!(
        "{waited} after the faults and the cluster's recovery. If {name} may take longer, raise `ready.within`"
    );
    let violation = Violation::new(Finding::ServiceStaysBroken, headline)
        .by(Some(guest.node))
        .line(Label::Probe, probe)
        .line(Label::Waited, waited);
    let service = &it.service;
    let violation = Violation { at: world.now(), ..violation };
    outcome.unrecovered.push(violation.identified(
        service,
        &format!("{service} unready"),
        service.as_str().into(),
    ));
}
