//! Does a client repeat a failing request or connection without a backoff?
//!
//! A few immediate retries are usual, such as at a new leader (KIP-951). Requests with new records or offsets are no retries.

use std::collections::BTreeMap;

use trial_model::{
    event::{ConnectionFailure, Event, Exchange},
    protocol::ApiKey,
};
use trial_scenario::words::{grouped, moment};

use super::{
    ClientFinding,
    retries::{AT_ONCE, Retries, Subject, Target},
    rule::{Check, Context, Disconnect, Observation, Setback, Streak, span},
};
use crate::{findings::declare, found::Label, scene::Scene};

declare! {
    requirement(no_busy_retries);
    about "No program repeats a failing request or connection 100 times in a row without a backoff, on one connection or on new ones.";
    needs [Frames ProgramWork];
    leads_to [];
    finds ClientRetriesWithoutBackoff "a client retries without backoff";
}

const RETRIES: u64 = 100;

#[derive(Default)]
pub(crate) struct Watch {
    loops: BTreeMap<Target, Retries>,
    /// The newest connection with a request.
    newest_connection: u32,
    /// The first long streak. The finding has only its subject, because a streak may have millions of attempts.
    found: Option<(Target, Streak, ClientFinding)>,
}

impl Check for Watch {
    fn observe(&mut self, cx: Context<'_>, observation: Observation<'_>) {
        let now = cx.scene.at;
        match observation {
            Observation::Request(request) => {
                self.newest_connection = self.newest_connection.max(request.connection);
                self.loops.values_mut().for_each(|it| it.request(now, request));
            }
            Observation::Response { request, response } => self.response(cx, request, response),
            Observation::Disconnect(it) => self.disconnect(cx, it),
            Observation::Other(Event::RecordSent { .. }) => {
                self.loops.retain(|target, _| target.api() != Some(ApiKey::Produce));
            }
            Observation::Tick { .. } => {
                let is_pending = |nth: &u64| cx.process.pending.contains_key(nth);
                self.loops.retain(|_, it| it.goes_on(now) || it.in_flight.iter().any(is_pending));
            }
            _ => {}
        }
    }

    fn finding(&self, _: Scene<'_>) -> Option<ClientFinding> {
        let (_, streak, mut finding) = self.found.clone()?;
        let (count, length) = (grouped(streak.count), span(streak.length()));
        finding.headline += &format!(": {count} attempts in {length}, from {}", moment(finding.at));
        Some(finding.line(Label::First, streak.first.to_string()).line(Label::Last, streak.last.to_string()))
    }
}

impl Watch {
    fn response(&mut self, cx: Context<'_>, request: &Exchange, response: &Exchange) {
        self.loops.values_mut().for_each(|it| it.answered(cx.scene.at, request.nth));
        let (target, api) = (Target::of(request), request.api);
        let Some(subject) = Subject::of(request, response) else {
            // A new client may ask for the metadata of other topics with success, before it fails.
            let has_succeeded = |of: &Target, it: &Retries| {
                of.reconnects()
                    && of.api() == Some(api)
                    && it.subject.as_ref().is_some_and(|subject| subject.topics == request.fields.topics)
            };
            return self.loops.retain(|of, it| *of != target && !has_succeeded(of, it));
        };
        let setback = Setback::Error(cx.cite(response), subject.error);
        let anew = Target::OnNewConnections { api, error: subject.error };
        if self.is_new(anew, request.connection) {
            self.fails(cx, anew, setback, Some(subject.clone()));
        }
        // Requests that were sent together are no retries of each other.
        if cx.process.pending.values().all(|it| Target::of(&it.1) != target) {
            self.fails(cx, target, setback, Some(subject));
        }
    }

    fn disconnect(&mut self, cx: Context<'_>, disconnect: Disconnect) {
        let (now, setback) = (cx.scene.at, Setback::Connection(cx.scene.at, disconnect));
        // The start of a connection is no event. So the round trip counts as a backoff here.
        if !disconnect.was_open {
            return self.fails(cx, Target::Connect(disconnect.broker), setback, None);
        }
        let lost = cx.process.pending.values().filter(|it| it.1.connection == disconnect.connection);
        // A client that gives a request up has waited for its timeout.
        if disconnect.why != ConnectionFailure::Abandoned {
            for (_, request) in lost {
                self.loops.values_mut().for_each(|it| it.answered(now, request.nth));
            }
            if self.is_new(Target::StayConnected, disconnect.connection) {
                self.fails(cx, Target::StayConnected, setback, None);
            }
        }
    }

    /// Whether a connection was first used after the last failure. Clients that fail side by side do not retry each other.
    fn is_new(&self, target: Target, connection: u32) -> bool {
        self.loops.get(&target).is_none_or(|it| connection > it.newest_connection)
    }

    fn fails(&mut self, cx: Context<'_>, target: Target, setback: Setback, subject: Option<Subject>) {
        let before = self.loops.remove(&target).filter(|it| it.subject == subject && it.goes_on(cx.scene.at));
        let streak = Streak::extended(before.map(|it| it.streak), setback);
        match &mut self.found {
            Some((of, known, _)) if *of == target && known.first.at() == streak.first.at() => *known = streak,
            // A pool that opens all its connections together has them refused within one round trip.
            None if streak.count > RETRIES && streak.length() > AT_ONCE * 2 => {
                let what = match setback {
                    Setback::Error(it, error) if target.reconnects() => {
                        format!("reconnects and retries {} after {error} without backoff", it.api.name())
                    }
                    Setback::Error(it, error) => {
                        format!("retries {} after {error} without backoff", it.api.name())
                    }
                    Setback::Connection(_, it) => format!("reconnects to {} without backoff", it.broker),
                };
                let mut finding =
                    cx.finding(INFO, streak.first.at(), streak.first.request(), &what).stuck(cx.scene.at);
                if let Some(partition) = subject.as_ref().and_then(|it| it.partition.as_ref()) {
                    finding = finding.about(partition, None);
                }
                self.found = Some((target, streak, finding));
            }
            _ => {}
        }
        self.loops.insert(target, Retries::new(target, subject, streak, self.newest_connection));
    }
}
