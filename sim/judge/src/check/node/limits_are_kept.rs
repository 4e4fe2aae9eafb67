//! Does a node stay within the limits of its settings? (`WB-Limit`)

use std::{collections::BTreeMap, fmt::Debug, time::Duration};

use trial_model::{
    config::{ConsumerConfig, ProducerConfig},
    event::{Event, EventKind, MembershipEnd},
    log::Log,
    machine::{Channel, Input, Outgoing, command::NodeCommand},
    node::{Node, Role},
    protocol::{ApiKey, Request},
    time::{Instant, Timestamp},
    units::{Offset, Ratio},
};

use super::{Finding, Found, Inside, Inspect, declare};
use crate::monitor::{Breach, InFlight, Process, ROUNDING, Route, Sent, Step};

declare! {
    safety(limits_are_kept, "WB-Limit").early();
    about "A client keeps its limits for requests in flight, their size, retries and polls. It sends nothing during a reconnect back-off or a throttle time. A broker keeps segment.bytes, segment.ms and the thresholds of the cleaner.";
    judged_by Inspect: LimitsAreKept;
    leads_to [];
    relies_on Nothing;
    finds LimitNotKept "{node} does not keep {detail}";
}

struct LimitsAreKept;

fn breach(key: &'static str, but: String) -> Breach {
    Breach::new(Finding::LimitNotKept, "does not keep", key, but)
}

fn at_most<T: PartialOrd + Debug>(key: &'static str, value: T, limit: T) -> Result<(), Breach> {
    if value > limit { Err(breach(key, format!("{value:?} is more than {limit:?}"))) } else { Ok(()) }
}

impl Inspect for LimitsAreKept {
    fn monitor(&self, process: Process<'_>) -> Option<Box<dyn Inspect>> {
        let producer = process.producer().map(|(config, channel)| (config.clone(), channel));
        let consumer = process.consumer().cloned();
        if producer.is_none() && consumer.is_none() {
            return None;
        }
        let is_member = !matches!(process.role, Role::ShareConsumer(_)) && process.group().is_some();
        Some(Box::new(Limits { producer, consumer, is_member, ..Limits::default() }))
    }

    fn inspects(&self) -> &'static [EventKind] {
        &[EventKind::Appended, EventKind::LogCleaning]
    }

    fn inspect(&mut self, inside: Inside<'_>, found: &mut Found) {
        // An earlier event of the step may have had other settings.
        let (Node::Broker(broker), Some(last)) = (inside.state, inside.events.last()) else { return };
        let (Event::Appended { partition, .. } | Event::LogCleaning { partition, .. }) = *last else {
            return;
        };
        let Some(log) = broker.replica(partition).map(|it| &it.log) else { return };
        let kept = match *last {
            Event::Appended { base, max_timestamp, .. } => appends(log, base, max_timestamp),
            Event::LogCleaning { from, to, .. } => cleans(log, from, to, inside.now.wall),
            _ => Ok(()),
        };
        if let Err(breach) = kept {
            breach.in_partition(partition).report(inside.node, None, found);
        }
    }
}

fn age(time: Timestamp, now: Timestamp) -> Duration {
    Duration::from_millis(now.0.saturating_sub(time.0).max(0).unsigned_abs())
}

/// A segment takes its first batch whatever the limits are.
fn appends(log: &Log, base: Offset, time: Timestamp) -> Result<(), Breach> {
    let Some(active) = log.active() else { return Ok(()) };
    let span = active.first_timestamp.filter(|it| it.0 >= 0).map_or(Duration::ZERO, |first| age(first, time));
    let kept = at_most("segment.bytes", u64::from(active.size), log.config().segment_bytes)
        .and_then(|()| at_most("segment.ms", span, log.config().segment_ms));
    if kept.is_err() && log.cached().any(|earlier| (active.base..base).contains(&earlier.base_offset())) {
        kept
    } else {
        Ok(())
    }
}

/// The cleaner leaves young records alone, and takes a log only if it is dirty enough or overdue.
fn cleans(log: &Log, from: Offset, to: Offset, now: Timestamp) -> Result<(), Breach> {
    let (config, segments) = (log.config(), log.whole_segments());
    let (mut dirty, mut all) = (0_u128, 0_u128);
    for it in segments.iter().filter(|it| it.base < to) {
        all += u128::from(it.size);
        if it.end > from {
            dirty += u128::from(it.size);
            if it.newest_time().is_some_and(|time| age(time, now) < config.min_compaction_lag_ms) {
                return Err(breach(
                    "min.compaction.lag.ms",
                    format!("it cleans the younger segment @{}", it.base),
                ));
            }
        }
    }
    let mut begins = segments.iter().filter(|it| it.end > from).filter_map(|it| it.first_timestamp);
    let is_overdue = begins.any(|time| age(time, now) > config.max_compaction_lag_ms);
    let Ratio(part, whole) = config.min_cleanable_dirty_ratio;
    if from < to && (is_overdue || dirty * u128::from(whole) > all * u128::from(part)) {
        return Ok(());
    }
    Err(breach(
        "min.cleanable.dirty.ratio",
        format!("it cleans a log of which {dirty} of {all} bytes are dirty"),
    ))
}

/// Why a client must leave a connection alone.
#[derive(Default)]
struct Pause {
    failures: u32,
    reconnects_at: Instant,
    throttled_until: Instant,
}

#[derive(Default)]
struct Limits {
    producer: Option<(ProducerConfig, Channel)>,
    consumer: Option<ConsumerConfig>,
    /// Whether it has a consumer group, and has not been closed.
    is_member: bool,
    pauses: BTreeMap<Route, Pause>,
    /// When a poll last returned records.
    polled_at: Instant,
    /// How many of them are not processed yet.
    polled: u32,
}

impl Limits {
    /// The back-off doubles with each failure in a row. Jitter takes up to a fifth off it.
    fn lose(&mut self, now: Instant, route: Route) {
        let (first, most) = match (&self.producer, &self.consumer, route.1) {
            (Some((it, own)), _, channel) if *own == channel => {
                (it.reconnect_backoff_ms, it.reconnect_backoff_max_ms)
            }
            (_, Some(it), Channel::MAIN | Channel::GROUP) => {
                (it.reconnect_backoff_ms, it.reconnect_backoff_max_ms)
            }
            _ => return,
        };
        let pause = self.pauses.entry(route).or_default();
        pause.reconnects_at = now + first.saturating_mul(1 << pause.failures.min(16)).min(most) / 5 * 4;
        pause.failures += 1;
    }

    fn sends(
        &self,
        now: Instant,
        route: Route,
        request: &Request,
        in_flight: &InFlight,
    ) -> Result<(), Breach> {
        if let Some(pause) = self.pauses.get(&route) {
            for (key, until) in
                [("reconnect.backoff.ms", pause.reconnects_at), ("a throttle time", pause.throttled_until)]
            {
                if now + ROUNDING < until {
                    let (api, early) = (request.api().name(), until.since(now));
                    return Err(breach(key, format!("it sends {api} to {} {early:?} too soon", route.0)));
                }
            }
        }
        match (request, &self.producer) {
            (Request::Produce(it), Some((config, _))) => {
                let most = config.max_in_flight_requests_per_connection as usize;
                at_most(
                    "max.in.flight.requests.per.connection",
                    in_flight.count(route, ApiKey::Produce),
                    most,
                )?;
                // A single batch is sent whatever its size.
                let size = it.partitions.iter().filter(|_| it.partitions.len() > 1).map(|it| it.batch.size());
                at_most("max.request.size", size.sum::<usize>(), config.max_request_size as usize)
            }
            (Request::Fetch(_) | Request::Metadata(_), _) if route.1 == Channel::MAIN => at_most(
                "to one Fetch or Metadata request at a time",
                in_flight.count(route, request.api()),
                1,
            ),
            (Request::Heartbeat(_), _) => self.stays_member(now),
            (Request::ConsumerGroupHeartbeat(it), _) if it.epoch > 0 => self.stays_member(now),
            _ => Ok(()),
        }
    }

    fn stays_member(&self, now: Instant) -> Result<(), Breach> {
        match self.consumer.as_ref().filter(|_| self.is_member && self.polled > 0) {
            Some(it) => at_most("max.poll.interval.ms", now.since(self.polled_at), it.max_poll_interval_ms),
            None => Ok(()),
        }
    }

    fn reports(&mut self, now: Instant, event: &Event) -> Result<(), Breach> {
        match (event, &self.producer, &self.consumer) {
            (Event::BatchRetried { attempt, .. }, Some((it, _)), _) => {
                at_most("retries", *attempt, it.retries)?
            }
            (Event::Delivered { .. }, _, Some(it)) if self.is_member => {
                (self.polled_at, self.polled) = (now, self.polled + 1);
                at_most("max.poll.records", self.polled, it.max_poll_records)?;
            }
            (Event::Processed { .. }, ..) => self.polled = 0,
            (Event::MembershipLost { why: MembershipEnd::PollTooLate, .. }, _, Some(it))
                if now.since(self.polled_at) < it.max_poll_interval_ms =>
            {
                let but = format!("it leaves its group {:?} after a poll", now.since(self.polled_at));
                return Err(breach("max.poll.interval.ms", but));
            }
            _ => {}
        }
        Ok(())
    }
}

impl Inspect for Limits {
    fn takes(&mut self, now: Instant, input: &Input, answered: Option<Sent>) {
        match input {
            Input::Disconnected { peer, channel, .. } => self.lose(now, (*peer, *channel)),
            Input::Response {
                from,
                channel: channel @ (Channel::MAIN | Channel::GROUP | Channel::OUTPUT),
                response,
                ..
            } => {
                let (route, throttle) = ((*from, *channel), response.throttle_and_rest().0);
                if answered.is_some() && throttle > Duration::ZERO {
                    self.pauses.entry(route).or_default().throttled_until = now + throttle;
                }
                if let Some(pause) = self.pauses.get_mut(&route) {
                    pause.failures = 0;
                }
            }
            Input::Told(it) if matches!(**it, NodeCommand::Shutdown) => self.is_member = false,
            _ => {}
        }
    }

    fn stepped(&mut self, step: &Step<'_>, in_flight: &InFlight) -> Result<(), Breach> {
        for event in step.events {
            self.reports(step.now, event)?;
        }
        for mail in step.mail {
            match mail {
                Outgoing::Request { to, channel, request, .. } => {
                    self.sends(step.now, (*to, *channel), request, in_flight)?
                }
                Outgoing::Disconnect { peer, channel } | Outgoing::Withdraw { peer, channel } => {
                    self.lose(step.now, (*peer, *channel))
                }
                _ => {}
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use trial_model::protocol::{
        ErrorCode,
        produce::{Acks, ProduceRequest},
    };

    use super::*;
    use crate::monitor::testing::{Script, metadata};

    fn producer() -> Script {
        Script::new(check(), Role::Producer(ProducerConfig::default()))
    }

    #[test]
    fn only_requests_that_get_a_response_count_as_in_flight() {
        let after = |acks, count: u32| {
            let request =
                ProduceRequest { acks, timeout: Duration::ZERO, partitions: Vec::new(), transaction: None };
            (0..count).fold(producer(), |it, _| it.asks(Request::Produce(request.clone()))).breach()
        };
        assert_eq!([after(Acks::All, 5), after(Acks::None, 6)], [None, None]);
        assert_eq!(after(Acks::All, 6), Some("max.in.flight.requests.per.connection"));
    }

    #[test]
    fn the_back_off_grows_with_each_failure() {
        let again = |script: Script| script.loses_connection().wait(45).asks(metadata());
        assert_eq!(again(producer()).breach(), None);
        assert_eq!(again(again(producer())).breach(), Some("reconnect.backoff.ms"));
    }

    #[test]
    fn a_throttled_client_waits() {
        let response = metadata().refused(ErrorCode::InvalidTopic).throttled(Duration::from_secs(1));
        let after = |millis| {
            producer().asks(metadata()).hears(response.clone(), &[]).wait(millis).asks(metadata()).breach()
        };
        assert_eq!([after(1_000), after(900)], [None, Some("a throttle time")]);
    }
}
