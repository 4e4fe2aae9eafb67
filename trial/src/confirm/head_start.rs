//! A start under load on Kafka. Its servers need longer to start than the model's, so they get a head start. Otherwise the
//! faults would meet clients that have done less.

use std::time::Duration;

use trial_model::{time::Instant, units::NodeId};
use trial_sim::{
    Run, Scenario,
    scenario::{
        file::{ClusterStart, Disk},
        values::Span,
    },
    simulate::controller_config,
};

use super::staging::{Start, before};

/// Kafka's first controller is active so long after its campaign, in milliseconds and flushes. This includes a margin: a broker
/// that misses it registers 100 ms later.
const ACTIVATION: (u64, u32) = (40, 30);
/// The same from the start of a broker to its registration, without `controller.quorum.append.linger.ms`.
const REGISTRATION: (u64, u32) = (135, 8);
/// A head start is a multiple of this, so that the times of both runs are easy to compare.
const STEP: Duration = Duration::from_millis(500);

/// Completes the planned start of a scenario for Kafka. `None` if it gets no head start.
pub(super) fn plan(scenario: &mut Scenario, start: &Start, run: &Run) -> Option<()> {
    let first_fault = run.faults.iter().find(|it| it.hit).map(|it| it.at);
    let calm_until = first_fault.unwrap_or(Instant::ZERO + scenario.phases.chaos.0);
    let is_possible = scenario.allows_head_start() && start.registered.values().all(|at| *at <= calm_until);
    let kafka = scenario.kafka.as_mut().filter(|_| scenario.phases.start == ClusterStart::UnderLoad)?;
    let planned = kafka.start.as_mut()?;
    planned.fetches_wait_until = Some(before(calm_until, Duration::ZERO));
    let activated = start.activated.filter(|_| is_possible)?;

    let (topology, controller) = (&scenario.topology, NodeId::controller(1));
    let flush = topology.disk.flush.mean.0.max(Disk::default().flush.mean.0);
    let [activation, registration] =
        [ACTIVATION, REGISTRATION].map(|(millis, flushes)| Duration::from_millis(millis) + flush * flushes);
    let registration =
        registration + controller_config(topology, controller).controller_quorum_append_linger_ms;
    let head_start = STEP * (1 + (activation.max(registration).as_millis() / STEP.as_millis()) as u32);
    planned.head_start = Some(Span(head_start));
    planned.fetches_wait_until = Some(before(calm_until + head_start, Duration::ZERO));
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
