//! After the faults, a program must stop exiting with errors, whatever explains each exit.

use std::time::Duration;

use trial_judge::{
    check::{Finding, Label, NotJudged, Reason, Violation},
    programs::how_it_ends,
};
use trial_model::{
    event::Event,
    time::Instant,
    units::{NodeId, NodeRole},
};
use trial_scenario::words::{brief, grouped, moment};
use trial_trace::names::VERIFY;
use trial_world::{Life, World};

use super::NewInput;
use crate::{ProgramOutcome, programs::guest::Guest};

/// A process has left the loop when it has lived half as long again as the one before, and this much more.
const MARGIN: Duration = Duration::from_secs(2);
/// Or when it has lived for so long.
const STABLE: Duration = Duration::from_secs(120);

/// The latest exits of a program.
#[derive(Default)]
pub struct CrashLoop {
    started: Instant,
    /// The program that has last refused a connection of the present process.
    refused_by: Option<NodeId>,
    series: Option<ExitSeries>,
    /// Whether the run already has a verdict on the program's recovery.
    pub(super) is_reported: bool,
}

/// Exits with an error, one after the other.
#[derive(Clone, Copy)]
struct ExitSeries {
    first: Instant,
    count: u64,
    /// The status of the last process, and the program that has refused it.
    status: i32,
    refused_by: Option<NodeId>,
    /// How long the next process must live to end the series.
    ends_after: Duration,
}

impl CrashLoop {
    pub fn hear(&mut self, now: Instant, event: &Event) {
        match *event {
            Event::ProgramStarted {} => (self.started, self.refused_by) = (now, None),
            Event::ProgramDisconnected { peer, was_open: false, .. } if peer.role() == NodeRole::Client => {
                self.refused_by = Some(peer);
            }
            Event::ProgramEnded { status, asked } if asked || status == 0 => self.series = None,
            Event::ProgramEnded { status, .. } => {
                let life = now.since(self.started);
                let former = self.series.filter(|_| life < STABLE);
                self.series = Some(ExitSeries {
                    first: former.map_or(now, |it| it.first),
                    count: former.map_or(1, |it| it.count + 1),
                    status,
                    refused_by: self.refused_by,
                    ends_after: former.map_or(MARGIN, |_| (life + life / 2 + MARGIN).min(STABLE)),
                });
            }
            _ => {}
        }
    }
}

/// Returns whether a program without a probe has yet to leave a crash loop. One that stays dead is left to
/// `programs_do_not_fail`.
pub(super) fn awaits_crash_loops(
    world: &World,
    outcome: &mut ProgramOutcome,
    guests: &mut [Guest],
    new_input: &NewInput,
    ends_soon: bool,
) -> bool {
    let (Some(progress), mut awaits) = (&new_input.progress, false) else { return false };
    for guest in guests.iter_mut().filter(|it| it.node != VERIFY && !new_input.jobs.contains(&it.node)) {
        let Some(series) = guest.crash_loop.series else { continue };
        let is_up = world.slots[world.index_of(guest.node)].life == Life::Up && !guest.is_done();
        let is_running = guest.machine.is_running();
        let has_lasted = is_running && world.now().since(guest.crash_loop.started) >= series.ends_after;
        if guest.crash_loop.is_reported || guest.health.is_some() || !is_up || has_lasted {
            continue;
        }
        let late = world.now().since(progress.healed).checked_sub(new_input.patience);
        if late.is_none_or(|by| is_running && by < STABLE) {
            awaits = true;
            continue;
        }
        guest.crash_loop.is_reported = true;
        let name = world.names.node_name(guest.node);
        let refusal = series.refused_by.map_or(String::new(), |peer| {
            format!(" after {} has refused its connection", world.names.node_name(peer))
        });
        let headline = format!(
            "{name} stays in a crash loop: {} exits since {}. It {}{refusal}",
            grouped(series.count),
            moment(series.first.0),
            how_it_ends(series.status)
        );
        let doubt = match progress.has_settled {
            true => ends_soon.then_some("it may need a program that `until` has ended"),
            false => Some("the cluster has not recovered either"),
        };
        if let Some(doubt) = doubt {
            let why = format!("{headline}, but {doubt}");
            outcome.recovery_not_judged = Some(NotJudged::new(Reason::Undecided, &why));
            continue;
        }
        let waited = brief(new_input.patience.as_nanos() as u64);
        let violation = Violation::new(Finding::ServiceStaysBroken, headline)
            .by(Some(guest.node))
            .line(Label::Waited, format!("{waited} after the faults and the cluster's recovery"));
        let violation = Violation { at: world.now(), ..violation };
        outcome.unrecovered.push(violation.identified(
            &name,
            &format!("{name} crash loop"),
            name.as_str().into(),
        ));
    }
    awaits
}
