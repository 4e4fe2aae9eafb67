//! What the requests of a client show about the recovery of its service, in words.

use trial_judge::{
    check::{Finding, Label, Need, NotJudged, Reason, Violation},
    served::RecoveryTime,
};
use trial_model::{printable::printable, units::NodeId};
use trial_scenario::words::{brief, grouped, moment};
use trial_services::{
    client::{SentRequest, ServiceResult},
    recovery::{Breakdown, SHORTEST_STREAK},
};
use trial_world::World;

use super::{
    LoadRecovery, TestEnd,
    outages::{OF_APPLICATIONS, Outages},
};
use crate::ProgramOutcome;

/// A report names this many faults.
const FAULTS: usize = 3;

#[derive(Default)]
pub struct ServiceVerdict {
    recovery: Recovery,
    slowest: Option<RecoveryTime>,
    /// Why `time_to_recover` may have been missed, although `slowest` meets it.
    time_in_doubt: Option<String>,
    rejected_in_outages: u64,
}

#[derive(Default)]
enum Recovery {
    /// There was nothing to recover from, or the run has ended early.
    #[default]
    Untested,
    Recovered,
    Broken(Box<Violation>),
    /// No request shows it, and none speaks against it.
    Unseen(String),
    /// The run is inconclusive.
    InDoubt(String),
}

impl ServiceVerdict {
    pub(super) fn of(
        load: &LoadRecovery,
        sent: &[SentRequest],
        outages: &Outages,
        world: &World,
    ) -> ServiceVerdict {
        let (client, service) = (&load.client, load.service.as_deref().unwrap_or("the stub"));
        let without_input = |why: String| {
            let is_after_faults = |it: &SentRequest| outages.last_end().is_none_or(|end| it.sent >= end.0);
            let served = sent
                .iter()
                .rev()
                .take_while(|it| it.result() != ServiceResult::Failed && is_after_faults(it));
            let accepted = served.filter(|it| it.result() == ServiceResult::Accepted).count();
            let is_shown = accepted >= SHORTEST_STREAK || outages.0.is_empty();
            match sent.last().filter(|it| it.result() == ServiceResult::Failed) {
                Some(last) => {
                    Recovery::InDoubt(format!("{why}, and its last request failed ({})", last.status_text()))
                }
                None if outages.usual(sent).has_worsened
                    && sent
                        .iter()
                        .rev()
                        .take(SHORTEST_STREAK)
                        .any(|it| it.result() == ServiceResult::Failed) =>
                {
                    Recovery::InDoubt(format!("{why}, and {service} fails some requests after a clean start"))
                }
                None if is_shown => Recovery::Untested,
                None => Recovery::Unseen(why),
            }
        };
        let breakdown = load.test.as_ref().and_then(|it| it.breakdown(sent));
        let recovery = match (load.end, breakdown) {
            _ if sent.iter().all(|it| it.result() != ServiceResult::Accepted) => Recovery::Untested,
            (Some(TestEnd::Passed), _) => Recovery::Recovered,
            (Some(TestEnd::ClientEnded(key)), _) => without_input(format!("`{key}` has ended {client}")),
            (Some(TestEnd::ProgramEnds), _) => {
                without_input(format!("{client} sends no more, because a program has an `until`"))
            }
            (Some(TestEnd::ClientDown), _) => without_input(format!("{client} is down")),
            (Some(TestEnd::ClusterUnsettled), _) => Recovery::InDoubt(format!(
                "{service} does not serve {client}, but the cluster has not recovered either"
            )),
            (Some(TestEnd::OutOfPatience), Some(it)) if may_be_right(&it, sent, outages) => {
                let verb = if it.result == ServiceResult::Failed { "failed" } else { "rejected" };
                let (bad, all) = (grouped(it.bad as u64), grouped(it.sent as u64));
                let why =
                    format!("{service} has {verb} {bad} of {all} requests since {}", moment(it.first.sent));
                Recovery::InDoubt(format!("{why}. Last: {}", response(it.last)))
            }
            (Some(TestEnd::OutOfPatience), Some(it)) => {
                Recovery::Broken(Box::new(violation(load, &it, outages, world)))
            }
            (Some(TestEnd::OutOfPatience | TestEnd::Needless) | None, _) => Recovery::Untested,
        };
        let of_chaos = &sent[..load.test.as_ref().map_or(sent.len(), |it| it.first)];
        let marked = of_chaos.iter().zip(outages.in_outages(sent)).filter(|(_, is_in_outage)| *is_in_outage);
        let rejected_in_outages =
            marked.filter(|(it, _)| it.result() == ServiceResult::Rejected).count() as u64;
        let slowest = outages.slowest_recovery(sent);
        let is_late =
            |it: &RecoveryTime| load.limit.is_some_and(|limit| u128::from(it.took) > limit.as_nanos());
        let suspected = outages
            .slowest_suspected(sent)
            .filter(|it| is_late(it) && !slowest.as_ref().is_some_and(is_late));
        let time_in_doubt = suspected.map(|it| {
            format!(
                "{service} served fewer requests of {client} for {} after the faults, but too few preceded the first fault to rule out chance",
                brief(it.took)
            )
        });
        ServiceVerdict { recovery, slowest, time_in_doubt, rejected_in_outages }
    }

    pub fn report(self, client: &str, outcome: &mut ProgramOutcome) {
        let Some(totals) = outcome.requests.iter_mut().find(|it| it.client == client) else { return };
        (totals.slowest_recovery, totals.rejected_in_outages) = (self.slowest, self.rejected_in_outages);
        totals.recovery_not_judged = self.time_in_doubt;
        let (new, availability) = (totals.after_faults.sent(), totals.availability());
        let mut parts = Vec::new();
        if totals.unserved() > 0 && totals.counts.accepted > 0 {
            parts.push(format!("availability {availability}"));
        }
        match self.recovery {
            Recovery::Untested => {}
            Recovery::Recovered => {
                let known = self.slowest.filter(|_| totals.recovery_not_judged.is_none());
                parts.extend(known.map(|it| format!("time to recover {}", brief(it.took))));
                parts.push(format!("recovered, as {} new requests after the faults show", grouped(new)));
            }
            Recovery::Broken(violation) => outcome.unrecovered.push(*violation),
            Recovery::Unseen(why) => {
                outcome
                    .recovery_not_judged
                    .get_or_insert(NotJudged::new(Reason::Lacks(Need::NewInput), &why));
                totals.recovery_not_judged = Some(why);
            }
            Recovery::InDoubt(why) => {
                outcome.recovery_not_judged = Some(NotJudged::new(Reason::Undecided, &why));
                totals.recovery_not_judged = Some(why);
            }
        }
        outcome.notes.extend((!parts.is_empty()).then(|| format!("{client}: {}", parts.join("; "))));
    }
}

/// Whether a working service may treat the requests like that.
fn may_be_right(breakdown: &Breakdown<'_>, sent: &[SentRequest], outages: &Outages) -> bool {
    let Breakdown { result, last, sent: since, is_certain, .. } = *breakdown;
    let is_of_application = last.status.is_some_and(|it| OF_APPLICATIONS.contains(&it));
    !is_certain
        || result == ServiceResult::Rejected
            && (is_of_application || !outages.is_near(sent, sent.len() - since))
}

fn response(request: &SentRequest) -> String {
    let status = request.status.map_or(String::new(), |it| format!("{it} "));
    printable(format!("{status}{}", request.details).trim_end()).into()
}

fn violation(load: &LoadRecovery, breakdown: &Breakdown<'_>, outages: &Outages, world: &World) -> Violation {
    let Breakdown { result, first, last, bad, sent, instance, .. } = *breakdown;
    let service = load.service.as_deref().unwrap_or_default();
    let verb = if result == ServiceResult::Failed { "failed" } else { "were rejected" };
    let (count, all) = (grouped(bad as u64), grouped(sent as u64));
    let (finding, how) = match instance {
        None if bad == sent => {
            (Finding::ServiceStaysBroken, format!("does not recover: the last {count} requests {verb}"))
        }
        _ => {
            let place =
                instance.map_or(String::new(), |it| format!(" at {}", world.names.node_name(NodeId(it))));
            (
                Finding::ServiceStaysHalfBroken,
                format!("stays half broken: {count} of the last {all} requests {verb}{place}"),
            )
        }
    };
    let faults = outages.before(first);
    let after = faults.first().map_or("before any fault".into(), |it| {
        format!("after the fault at {}: {}", moment(it.at.0), it.what)
    });
    let headline = format!("{service} {how}. First: id {} at {}, {after}", first.id, moment(first.sent));
    let mut violation = Violation::new(finding, headline).by(last.peer.or(first.peer).map(NodeId));
    for it in faults.iter().take(FAULTS) {
        let until = if it.until > it.at { format!(", until {}", moment(it.until.0)) } else { String::new() };
        violation = violation.line(Label::Fault, format!("at {} {}{until}", moment(it.at.0), it.what));
    }
    for (label, it) in [(Label::First, first), (Label::Last, last)] {
        violation = violation
            .line(label, format!("at {} {}: {}", moment(it.sent), printable(&it.request), response(it)));
    }
    let waited = format!(
        "{} after the faults and the cluster's recovery. If {service} may take longer, require `time_to_recover` with that `max`",
        brief(load.patience.as_nanos() as u64)
    );
    let violation = Violation { at: world.now(), ..violation.line(Label::Waited, waited) };
    violation.identified(service, &format!("{service} {}", last.status_text()), service.into())
}
