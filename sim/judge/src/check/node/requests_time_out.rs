//! Does a node give up on a request when its timeout is over, and no sooner? (`WB-Timeout`)

use std::time::Duration;

use trial_model::{
    event::EventKind,
    machine::{Channel, Input},
    node::{Node, Role},
    protocol::{ApiKey, Response, admin::REQUEST_TIMEOUT},
    time::Instant,
    units::{NodeId, NodeRole},
};

use super::{Finding, Inspect, Rest, declare};
use crate::monitor::{Breach, InFlight, Process, ROUNDING, Route, Sent, Step};

declare! {
    safety(requests_time_out, "WB-Timeout").early();
    about "A node closes a connection on which a request has timed out. It closes none that it still needs before that.";
    judged_by Inspect: RequestsTimeOut;
    leads_to [];
    relies_on Nothing;
    finds RequestOutlivesTimeout "{node} waits longer than {detail}";
    finds ConnectionClosedEarly "{node} closes a connection before {detail}";
}

/// The least time between two looks at the requests of a client.
const BETWEEN_LOOKS: Duration = Duration::from_millis(100);

struct RequestsTimeOut;

impl Inspect for RequestsTimeOut {
    fn monitor(&self, process: Process<'_>) -> Option<Box<dyn Inspect>> {
        let is_client =
            process.producer().is_some() || process.consumer().is_some() || *process.role == Role::Admin;
        let next_look = if is_client { Instant::ZERO } else { Instant::FOREVER };
        Some(Box::new(Timeouts { role: process.role.clone(), next_look, controller: None }))
    }
}

struct Timeouts {
    role: Role,
    next_look: Instant,
    /// The controller to which a broker has a working connection for heartbeats.
    controller: Option<NodeId>,
}

impl Timeouts {
    /// The timeout of a connection, its key, and whether only that timeout makes the node close it.
    fn of(&self, (peer, channel): Route) -> Option<(Duration, &'static str, bool)> {
        const USUAL: &str = "request.timeout.ms";
        const QUORUM: &str = "controller.quorum.request.timeout.ms";
        // A member also closes its connection to a former coordinator.
        let is_main = channel == Channel::MAIN;
        Some(match (&self.role, channel) {
            (Role::Admin, _) => (REQUEST_TIMEOUT, USUAL, true),
            (Role::Producer(it), _) => (it.request_timeout_ms, USUAL, true),
            (Role::Processor(it), Channel::OUTPUT) => (it.producer.request_timeout_ms, USUAL, true),
            (Role::Processor(it), Channel::MAIN | Channel::GROUP) => {
                (it.consumer.request_timeout_ms, USUAL, is_main)
            }
            (Role::Consumer(it), Channel::MAIN | Channel::GROUP) => (it.request_timeout_ms, USUAL, is_main),
            // Its application may replace the consumer.
            (Role::ShareConsumer(it), _) => (it.consumer.request_timeout_ms, USUAL, false),
            (Role::Controller(it), Channel::FETCH | Channel::QUORUM) => {
                (it.controller_quorum_request_timeout_ms, QUORUM, true)
            }
            (Role::Broker(it), Channel::HEARTBEAT) => {
                // On a new connection, Kafka first waits as long for ApiVersions.
                let waits = if self.controller == Some(peer) { 1 } else { 2 };
                (it.broker_heartbeat_interval_ms * waits, "broker.heartbeat.interval.ms", true)
            }
            (Role::Broker(it) | Role::BrokerOnZooKeeper(it, _), _) => match channel {
                Channel::FETCH if peer.role() == NodeRole::Broker => (it.request_timeout_ms, USUAL, false),
                Channel::FETCH => (it.controller_quorum_request_timeout_ms, QUORUM, true),
                Channel::MAIN | Channel::TRANSACTIONS | Channel::SHARE => {
                    (it.request_timeout_ms, USUAL, true)
                }
                _ => return None,
            },
            _ => return None,
        })
    }

    /// The node must wake up for the first timeout.
    fn look(&self, step: &Step<'_>, in_flight: &InFlight) -> Result<(), Breach> {
        let deadline = (step.deadline)();
        for (route, open) in in_flight.connections() {
            // A JoinGroup may take as long as a rebalance.
            if let Some(sent) = open.iter().find(|it| it.api != ApiKey::JoinGroup)
                && let Some((timeout, key, _)) = self.of(*route)
                && deadline.since(sent.at)
                    > timeout * (1 + u32::from(is_verification(*route, sent)))
                        + self.followed(sent.back)
                        + ROUNDING
            {
                let but =
                    format!("its {} request to {} must time out after {timeout:?}", sent.api.name(), route.0);
                return Err(Breach::new(Finding::RequestOutlivesTimeout, "waits longer than", key, but));
            }
        }
        Ok(())
    }

    /// How far a jump of the wall clock may move a timeout. Only those of servers follow it.
    fn followed(&self, jump: Duration) -> Duration {
        match self.role {
            Role::Controller(_) | Role::Broker(_) | Role::BrokerOnZooKeeper(..) => jump,
            _ => Duration::ZERO,
        }
    }

    fn lose(&mut self, (peer, channel): Route) {
        self.controller.take_if(|it| *it == peer && channel == Channel::HEARTBEAT);
    }
}

/// Kafka may notice the timeout of a verification another timeout later.
fn is_verification((_, channel): Route, sent: &Sent) -> bool {
    channel == Channel::TRANSACTIONS && sent.api == ApiKey::AddPartitionsToTxn
}

impl Inspect for Timeouts {
    fn takes(&mut self, _: Instant, input: &Input, answered: Option<Sent>) {
        match input {
            Input::Response { from, channel: Channel::HEARTBEAT, .. } if answered.is_some() => {
                self.controller = Some(*from)
            }
            // Throttle times extend a client's timeouts.
            Input::Response { response, .. } if matches!(**response, Response::Throttled(_)) => {
                self.next_look = Instant::FOREVER
            }
            Input::Disconnected { peer, channel, .. } => self.lose((*peer, *channel)),
            _ => {}
        }
    }

    fn stepped(&mut self, step: &Step<'_>, in_flight: &InFlight) -> Result<(), Breach> {
        for (route, oldest) in &in_flight.closed {
            // After a call that has timed out, the application may close its producer.
            if let Some((timeout, key, true)) = self.of(*route)
                && oldest
                    .is_none_or(|it| step.now.since(it.at) + self.followed(it.ahead) + ROUNDING < timeout)
                && !step.has(EventKind::TransactionCallTimedOut)
            {
                let but = format!("no request to {} has waited for {timeout:?}", route.0);
                return Err(Breach::new(
                    Finding::ConnectionClosedEarly,
                    "closes a connection before",
                    key,
                    but,
                ));
            }
            self.lose(*route);
        }
        if step.now < self.next_look || step.has(EventKind::Halted) {
            return Ok(());
        }
        self.next_look = step.now + BETWEEN_LOOKS;
        self.look(step, in_flight)
    }

    fn rests(&mut self, step: &Step<'_>, in_flight: &InFlight, rest: Rest<'_>) -> Result<(), Breach> {
        match step.state {
            Node::Broker(it) if !it.is_serving() => Ok(()),
            _ if !rest.are_disks_sound => Ok(()),
            _ => self.look(step, in_flight),
        }
    }
}

#[cfg(test)]
mod tests {
    use trial_model::{machine::command::NodeCommand, protocol::ErrorCode};

    use super::*;
    use crate::monitor::testing::{Script, metadata};

    fn asking() -> Script {
        Script::new(check(), Role::Admin).asks(metadata()).wait(1_000)
    }

    #[test]
    fn a_client_wakes_up_for_the_timeout_of_an_open_request() {
        assert_eq!(asking().sleeps(29_000).breach(), None);
        assert_eq!(asking().sleeps(29_010).breach(), Some("request.timeout.ms"));
        let answered = asking().hears(metadata().refused(ErrorCode::InvalidTopic), &[]);
        let stalled = asking().takes(Input::Told(Box::new(NodeCommand::StallThread(true))));
        for script in [answered, stalled, asking().loses_connection()] {
            assert_eq!(script.wait(1_000).sleeps(60_000).breach(), None);
        }
    }

    #[test]
    fn only_a_timeout_closes_a_connection() {
        assert_eq!(asking().wait(29_000).disconnects().breach(), None);
        assert_eq!(asking().disconnects().breach(), Some("request.timeout.ms"));
    }
}
