//! A start under load on Kafka. Its servers need longer to start than the model's, so they get a head start. Otherwise the
//! faults would meet clients that have done less.

use std::{collections::BTreeMap, time::Duration};

use trial_model::{time::Instant, units::NodeId};
use trial_sim::{
    Run, Scenario,
    scenario::{
        file::{Actor, ClusterStart, Disk},
        kafka::PlannedStart,
        values::{Selector, Span},
    },
    simulate::controller_config,
};

use super::staging::{Start, before};

/// Kafka's first controller is active so long after its campaign, in milliseconds and flushes. This includes a margin: a broker
/// that misses it registers 100 ms later.
const ACTIVATION: (u64, u32) = (100, 30);
/// The same from the start of a broker to its registration, without `controller.quorum.append.linger.ms`.
const REGISTRATION: (u64, u32) = (135, 8);
/// A head start is a multiple of this, so that the times of both runs are easy to compare.
const STEP: Duration = Duration::from_millis(500);
/// A client has its first metadata at most so long after the brokers' registration, with two retries.
const FIRST_METADATA: Duration = Duration::from_millis(400);

/// When the first fault has hit more than clients.
fn calm_until(scenario: &Scenario, run: &Run) -> Instant {
    let spares_servers = |id: &str| {
        scenario.faults.iter().find(|it| it.id == id).cloned().is_some_and(|mut it| {
            let nodes = it.act.nodes();
            nodes.len() == 1 && matches!(*nodes[0], Selector::Client(_))
        })
    };
    let first_fault = run.faults.iter().find(|it| it.hit && !spares_servers(&it.id));
    first_fault.map_or(Instant::ZERO + scenario.phases.chaos.0, |it| it.at)
}

/// How long [`ACTIVATION`] and [`REGISTRATION`] take.
fn delays(scenario: &Scenario) -> (Duration, Duration) {
    let flush = scenario.topology.disk.flush.mean.0.max(Disk::default().flush.mean.0);
    let [activation, registration] =
        [ACTIVATION, REGISTRATION].map(|(millis, flushes)| Duration::from_millis(millis) + flush * flushes);
    let config = controller_config(&scenario.topology, NodeId::controller(1));
    (activation, registration + config.controller_quorum_append_linger_ms)
}

/// The head start that the first cluster needs. `None` if it can have none.
pub(super) fn needed(scenario: &Scenario, start: &Start, run: &Run) -> Option<Duration> {
    let (calm_until, (activation, registration)) = (calm_until(scenario, run), delays(scenario));
    let is_undisturbed = start.activated.is_some() && start.registered.values().all(|at| *at <= calm_until);
    (scenario.allows_head_start() && is_undisturbed)
        .then(|| STEP * (1 + (activation.max(registration).as_millis() / STEP.as_millis()) as u32))
}

/// When the consumers with a pattern have found their topics with their first metadata. They start then on Kafka: an earlier
/// response could lack the topics, and the next one comes after `metadata.max.age.ms`.
fn pattern_consumers(scenario: &Scenario, start: &Start, run: &Run) -> BTreeMap<String, Span> {
    let planned = scenario.clients().into_iter().filter_map(|client| {
        let Actor::Consumer(consumer) = &scenario.workload[client.actor] else { return None };
        let at = *start.informed.get(&client.id).filter(|_| consumer.pattern.is_some())?;
        let is_first = at <= *start.registered.values().max()? + FIRST_METADATA
            && run.faults.iter().all(|it| at < it.at)
            && consumer.steps.iter().all(|it| at < Instant::ZERO + it.at.0);
        is_first.then_some((client.name, before(at, Duration::ZERO)))
    });
    planned.collect()
}

/// When the clients that had to wait for their topics have found them, up to the first fault or just after it.
fn waiting_clients(scenario: &Scenario, start: &Start, calm_until: Instant) -> Vec<(String, Instant)> {
    let planned = scenario.clients().into_iter().filter_map(|client| {
        let config = match &scenario.workload[client.actor] {
            Actor::Producer(it) => &it.config,
            Actor::Consumer(it) => &it.config,
            Actor::ShareConsumer(it) => &it.config,
            _ => return None,
        };
        let timeout = config.get("request.timeout.ms").and_then(|it| it.0.parse::<u64>().ok());
        let can_wait = timeout.is_none_or(|it| Duration::from_millis(it) > PlannedStart::METADATA_WAIT);
        let at = *start.informed.get(&client.id)?;
        let has_waited = at > *start.registered.values().max()? + FIRST_METADATA;
        (can_wait && has_waited && at < calm_until + PlannedStart::METADATA_WAIT).then_some((client.name, at))
    });
    planned.collect()
}

/// Completes the planned start of a scenario for Kafka. `None` if it gets no head start.
pub(super) fn plan(
    scenario: &mut Scenario,
    start: &Start,
    run: &Run,
    head_start: Option<Duration>,
) -> Option<()> {
    let (calm_until, (activation, registration)) = (calm_until(scenario, run), delays(scenario));
    let consumers = pattern_consumers(scenario, start, run);
    let clients = waiting_clients(scenario, start, calm_until);
    let kafka = scenario.kafka.as_mut().filter(|_| scenario.phases.start == ClusterStart::UnderLoad)?;
    let planned = kafka.start.as_mut()?;
    planned.fetches_wait_until = Some(before(calm_until, Duration::ZERO));
    let (head_start, activated, controller) = (head_start?, start.activated?, NodeId::controller(1));
    (planned.head_start, planned.consumers) = (Some(Span(head_start)), consumers);
    planned.fetches_wait_until = Some(before(calm_until + head_start, Duration::ZERO));
    planned.first_metadata =
        clients.into_iter().map(|(name, at)| (name, before(at + head_start, Duration::ZERO))).collect();
    let brokers = start.registered.iter();
    planned.brokers =
        brokers.map(|(node, at)| (node.to_string(), before(*at + head_start, registration))).collect();
    let campaign = before(activated + head_start, activation);
    match &mut kafka.first_election {
        Some(election) => election.at = campaign,
        None => planned.brokers.extend([(controller.to_string(), campaign)]),
    }
    Some(())
}
