//! Does a client send its recurring requests in time, and no more often than its settings say? (`WB-Pace`)
//!
//! A client that is too quick or too slow still gets its work done, so no other check notices it.

use std::time::Duration;

use trial_model::{
    config::GroupProtocolChoice,
    event::{CommitReason, Event, EventKind},
    machine::{Channel, Input, command::NodeCommand},
    node::Role,
    protocol::{ApiKey, ErrorCode, Request, Response, transactions::TransactionResult},
    time::Instant,
};

use super::{Finding, Inspect, declare};
use crate::monitor::{Breach, InFlight, Process, ROUNDING, Sent, Step};

declare! {
    safety(clients_keep_their_pace, "WB-Pace").early();
    about "A client sends heartbeats in time. It refreshes metadata that is old, or in doubt after an error. It does not repeat heartbeats, commits and failed requests faster than its intervals and back-offs allow.";
    judged_by Inspect: ClientsKeepTheirPace;
    leads_to [];
    relies_on Nothing;
    finds ClientTooSlow "{node} is late with {detail}";
    finds ClientTooQuick "{node} is too quick with {detail}";
}

/// News may cut a pause short, but not so many in a row.
const STREAK: u32 = 8;

struct ClientsKeepTheirPace;

impl Inspect for ClientsKeepTheirPace {
    fn monitor(&self, process: Process<'_>) -> Option<Box<dyn Inspect>> {
        let mut pace = match (process.consumer(), process.producer()) {
            (Some(it), _) => Pace {
                backoff: it.retry_backoff_ms.min(it.retry_backoff_max_ms) / 5 * 4,
                longest_backoff: it.retry_backoff_max_ms.saturating_add(it.reconnect_backoff_max_ms),
                metadata_age: it.metadata_max_age_ms,
                heartbeat: it.heartbeat_interval_ms,
                commit: it.auto_commit_interval_ms,
                ..Pace::default()
            },
            (_, Some((it, _))) => Pace {
                backoff: it.retry_backoff_ms.min(it.retry_backoff_max_ms) / 5 * 4,
                longest_backoff: it.retry_backoff_max_ms.saturating_add(it.reconnect_backoff_max_ms),
                metadata_age: it.metadata_max_age_ms,
                ..Pace::default()
            },
            _ => return None,
        };
        if let Role::Processor(it) = process.role {
            (pace.commit, pace.is_processor) = (it.commit_interval, true);
        }
        // Commits to ZooKeeper queue up without a sign.
        if process.consumer().is_some_and(|it| it.group_protocol == GroupProtocolChoice::ZooKeeper) {
            pace.commit = Duration::ZERO;
        }
        Some(Box::new(pace))
    }
}

/// Something that should not come before a time.
#[derive(Default)]
struct Pause {
    until: Option<Instant>,
    /// How many pauses in a row were cut short.
    cut: u32,
}

impl Pause {
    fn ends(&mut self, now: Instant, what: &'static str) -> Result<(), Breach> {
        let Some(until) = self.until.take() else { return Ok(()) };
        self.cut = if now + ROUNDING < until { self.cut + 1 } else { 0 };
        if self.cut < STREAK {
            return Ok(());
        }
        let but = format!("it is early {STREAK} times in a row, now by {:?}", until.since(now));
        Err(Breach::new(Finding::ClientTooQuick, "is too quick with", what, but))
    }
}

#[derive(Default)]
struct Pace {
    /// The least that jitter leaves of `retry.backoff.ms`.
    backoff: Duration,
    longest_backoff: Duration,
    metadata_age: Duration,
    heartbeat: Duration,
    commit: Duration,
    is_processor: bool,
    pauses: Vec<(ApiKey, Pause)>,
    commits: Pause,
    heartbeat_due: Option<Instant>,
    metadata_due: Option<Instant>,
    /// Whether it has sent a heartbeat since its membership or its coordinator was last in doubt.
    is_member: bool,
    /// A client that closes or was throttled may be late.
    may_be_late: bool,
    /// Whether the last response has set a time.
    is_news: bool,
}

impl Pace {
    fn pause(&mut self, api: ApiKey, until: Option<Instant>) {
        match self.pauses.iter_mut().find(|it| it.0 == api) {
            Some((_, pause)) => *pause = Pause { until, cut: until.map_or(0, |_| pause.cut) },
            None => self.pauses.push((api, Pause { until, cut: 0 })),
        }
    }

    fn hears(&mut self, now: Instant, sent: Sent, response: &Response) {
        let retry = now + self.backoff;
        let is_passing = |error: ErrorCode| {
            matches!(error, ErrorCode::CoordinatorLoadInProgress | ErrorCode::ConcurrentTransactions)
        };
        let until = match response {
            Response::Metadata(_) => {
                self.metadata_due = Some(now + self.metadata_age.saturating_add(self.longest_backoff));
                Some(retry)
            }
            Response::Heartbeat(it) if it.error.is_none() => {
                self.heartbeat_due = Some(now + self.heartbeat);
                Some(sent.at + self.heartbeat)
            }
            Response::ConsumerGroupHeartbeat(it) | Response::ShareGroupHeartbeat(it)
                if it.error.is_none() =>
            {
                self.heartbeat_due = Some(now + it.interval);
                it.assignment.is_none().then(|| sent.at + it.interval)
            }
            Response::ConsumerGroupHeartbeat(it) | Response::ShareGroupHeartbeat(it) => {
                it.error.is_some_and(is_passing).then_some(retry)
            }
            Response::FindCoordinator(it) => it.coordinators.iter().any(|it| it.1.is_err()).then_some(retry),
            Response::SyncGroup(it) if it.error.is_some() => return self.loses(now, Channel::GROUP),
            Response::JoinGroup(it) => it.error.is_some_and(is_passing).then_some(retry),
            Response::InitProducerId(it) => it.result.is_err_and(is_passing).then_some(retry),
            Response::EndTxn(it) => it.result.is_err_and(is_passing).then_some(retry),
            Response::Produce(it)
                if it.partitions.iter().any(|it| it.result == Err(ErrorCode::NotLeaderOrFollower)) =>
            {
                return self.doubts_metadata(now);
            }
            _ => return,
        };
        self.is_news = true;
        self.pause(sent.api, until);
    }

    fn doubts_metadata(&mut self, now: Instant) {
        // There is no time while a Metadata request is in flight.
        self.metadata_due = self.metadata_due.map(|_| now + self.longest_backoff);
        self.is_news = true;
    }

    fn loses(&mut self, now: Instant, channel: Channel) {
        match channel {
            Channel::MAIN => self.doubts_metadata(now),
            _ => (self.is_member, self.commits) = (false, Pause::default()),
        }
    }

    fn reports(&mut self, step: &Step<'_>) -> Result<(), Breach> {
        let mut commits = false;
        for event in step.events {
            match event {
                Event::CommitSent { why, .. } => commits |= self.is_processor || *why == CommitReason::Auto,
                Event::TransactionEnding { result: TransactionResult::Commit, .. } => {
                    commits |= self.is_processor
                }
                Event::MembershipLost { .. } | Event::CommitFailed { .. } => {
                    self.loses(step.now, Channel::GROUP)
                }
                Event::PartitionsOwned { .. } => self.commits = Pause::default(),
                Event::MetadataLearned { .. } => self.pause(ApiKey::Metadata, None),
                _ => {}
            }
        }
        if commits {
            self.commits.ends(step.now, "commits")?;
            // A commit may have waited for its connection, which shortens the time to the next.
            self.commits.until = Some(step.now + self.commit / 2);
        }
        Ok(())
    }
}

impl Inspect for Pace {
    fn takes(&mut self, now: Instant, input: &Input, answered: Option<Sent>) {
        match input {
            Input::Response { channel: Channel::MAIN | Channel::GROUP, response, .. } => {
                let (throttle, response) = response.throttle_and_rest();
                self.may_be_late |= !throttle.is_zero();
                if let Some(sent) = answered {
                    self.hears(now, sent, response);
                }
            }
            Input::Disconnected { channel, .. } => self.loses(now, *channel),
            Input::Told(it) => {
                self.may_be_late |= matches!(**it, NodeCommand::Shutdown | NodeCommand::Unsubscribe)
            }
            _ => {}
        }
    }

    fn stepped(&mut self, step: &Step<'_>, in_flight: &InFlight) -> Result<(), Breach> {
        for ((_, channel), request) in step.requests() {
            match request {
                _ if !matches!(channel, Channel::MAIN | Channel::GROUP) => continue,
                Request::Produce(_) | Request::Fetch(_) => continue,
                Request::Metadata(_) => self.metadata_due = None,
                Request::Heartbeat(_) => (self.is_member, self.heartbeat_due) = (true, None),
                Request::ConsumerGroupHeartbeat(it) => {
                    (self.is_member, self.heartbeat_due) = (it.epoch > 0, None)
                }
                Request::ShareGroupHeartbeat(it) => {
                    (self.is_member, self.heartbeat_due) = (it.epoch > 0, None)
                }
                Request::JoinGroup(_) | Request::LeaveGroup(_) => self.is_member = false,
                _ => {}
            }
            if let Some((api, pause)) = self.pauses.iter_mut().find(|it| it.0 == request.api()) {
                pause.ends(step.now, api.name())?;
            }
        }
        for ((_, channel), _) in &in_flight.closed {
            self.loses(step.now, *channel);
            // A producer that is closed asks for no metadata.
            self.metadata_due.take_if(|_| step.has(EventKind::TransactionCallTimedOut));
        }
        self.reports(step)?;
        self.heartbeat_due.take_if(|_| !self.is_member);
        let is_news = std::mem::take(&mut self.is_news);
        for (what, due) in [("a heartbeat", self.heartbeat_due), ("its metadata", self.metadata_due)] {
            if let Some(due) = due
                && (is_news || due < step.now)
                && !self.may_be_late
                && (step.deadline)().since(due) > ROUNDING
                && !step.has(EventKind::Halted)
            {
                let but = format!("the request is due at {due}s on its clock, and it sleeps for longer");
                return Err(Breach::new(Finding::ClientTooSlow, "is late with", what, but));
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use trial_model::{
        config::ConsumerConfig,
        protocol::api::heartbeat::{HeartbeatRequest, HeartbeatResponse},
    };

    use super::*;
    use crate::monitor::testing::{Script, metadata};

    fn consumer() -> Script {
        Script::new(check(), Role::Consumer(ConsumerConfig::default()))
    }

    fn beats(mut script: Script) -> Script {
        let request =
            HeartbeatRequest { group: "g".into(), generation: 1, member: "m".into(), instance: None };
        script.channel = Channel::GROUP;
        script
            .asks(Request::Heartbeat(request))
            .hears(Response::Heartbeat(HeartbeatResponse { error: None }), &[])
    }

    #[test]
    fn heartbeats_follow_their_interval() {
        let every = |millis| (0..10).fold(consumer(), |it, _| beats(it).wait(millis)).breach();
        assert_eq!([every(3_000), every(2_000)], [None, Some("HEARTBEAT")]);
        assert_eq!(beats(consumer()).wait(3_100).sleeps(1).breach(), Some("a heartbeat"));
        assert_eq!(beats(consumer()).loses_connection().wait(3_100).sleeps(1).breach(), None);
    }

    #[test]
    fn a_lost_connection_calls_for_new_metadata() {
        let informed = || consumer().asks(metadata()).hears(metadata().refused(ErrorCode::InvalidTopic), &[]);
        assert_eq!(informed().wait(5_000).sleeps(1).breach(), None);
        assert_eq!(informed().loses_connection().wait(5_000).sleeps(1).breach(), Some("its metadata"));
    }
}
