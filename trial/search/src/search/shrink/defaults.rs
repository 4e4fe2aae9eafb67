//! Shrinking pass: resets settings to their defaults.

use trial_sim::{Scenario, scenario::quotas::Limit};

use super::{ddmin::ddmin, shrinker::Shrinker};
use crate::scenario::{
    file::{Config, Disk, Network, Quota, SecondCluster},
    values::Setting,
};

/// Resets racks, quotas, costs, configuration keys, network, disks and clocks to their defaults.
pub fn pass(shrinker: &mut Shrinker<'_>, now: &mut Scenario) {
    if now.topology.racks.is_some() {
        let mut candidate = now.clone();
        candidate.topology.racks = None;
        shrinker.adopt(now, candidate);
    }
    quotas(shrinker, now);
    if now.topology.request_costs.is_some() {
        let mut candidate = now.clone();
        candidate.topology.request_costs = None;
        shrinker.adopt(now, candidate);
    }
    pods(shrinker, now);
    config(shrinker, now);
    network(shrinker, now);
    disk(shrinker, now);
    let (base, clocks) = (now.clone(), now.topology.clocks.clone());
    ddmin(&clocks, |part| {
        let mut candidate = base.clone();
        candidate.topology.clocks = part.to_vec();
        shrinker.adopt(now, candidate)
    });
}

/// Removes the stated data and the pods, or else single probes.
fn pods(shrinker: &mut Shrinker<'_>, now: &mut Scenario) {
    let removals: [fn(&mut Scenario) -> Option<()>; 6] = [
        |it| it.topology.log_recovery.take().map(|_| ()),
        |it| it.topology.pods.take().map(|_| ()),
        |it| it.topology.pods.as_mut()?.controllers.take().map(|_| ()),
        |it| it.topology.pods.as_mut()?.brokers.as_mut()?.startup_probe.take().map(|_| ()),
        |it| it.topology.pods.as_mut()?.brokers.as_mut()?.liveness_probe.take().map(|_| ()),
        |it| it.topology.pods.as_mut()?.brokers.as_mut()?.readiness_probe.take().map(|_| ()),
    ];
    for remove in removals {
        let mut candidate = now.clone();
        if remove(&mut candidate).is_some() {
            shrinker.adopt(now, candidate);
        }
    }
}

/// Removes as many quotas as possible, then single limits, then the users of the clients.
fn quotas(shrinker: &mut Shrinker<'_>, now: &mut Scenario) {
    let (base, quotas) = (now.clone(), now.topology.quotas.clone());
    ddmin(&quotas, |part| {
        let mut candidate = base.clone();
        candidate.topology.quotas = part.to_vec();
        shrinker.adopt(now, candidate)
    });
    let limits: [fn(&mut Quota) -> &mut Limit; 4] = [
        |it| &mut it.controller_mutation_rate,
        |it| &mut it.request_percentage,
        |it| &mut it.consumer_byte_rate,
        |it| &mut it.producer_byte_rate,
    ];
    for (nth, limit) in (0..now.topology.quotas.len()).flat_map(|nth| limits.map(|limit| (nth, limit))) {
        let mut candidate = now.clone();
        let Some(quota) = candidate.topology.quotas.get_mut(nth) else { break };
        if limit(quota).take().is_some() && quota.values().next().is_some() {
            shrinker.adopt(now, candidate);
        }
    }
    if now.workload.iter().any(|actor| actor.user().is_some()) {
        let mut candidate = now.clone();
        candidate.workload.iter_mut().filter_map(|actor| actor.parts().user).for_each(|user| *user = None);
        shrinker.adopt(now, candidate);
    }
}

/// Removes as many configuration keys as possible from the nodes, topics and clients.
fn config(shrinker: &mut Shrinker<'_>, now: &mut Scenario) {
    let mut keys: Vec<(usize, String)> = Vec::new();
    let mut all = now.clone();
    for (place, config) in configs(&mut all).into_iter().enumerate() {
        keys.extend(config.keys().map(|key| (place, key.clone())));
    }
    let base = now.clone();
    ddmin(&keys, |part| {
        let mut candidate = base.clone();
        for (place, config) in configs(&mut candidate).into_iter().enumerate() {
            config.retain(|key: &String, _: &mut Setting| part.contains(&(place, key.clone())));
        }
        candidate.topology.node_config.retain(|_, config| !config.is_empty());
        shrinker.adopt(now, candidate)
    });
}

/// All configurations of a scenario, always in the same order.
fn configs(scenario: &mut Scenario) -> Vec<&mut Config> {
    let topology = &mut scenario.topology;
    let mut all = vec![&mut topology.broker_config, &mut topology.controller_config];
    all.extend(topology.node_config.values_mut());
    all.extend(topology.topics.iter_mut().map(|topic| &mut topic.config));
    all.extend(scenario.workload.iter_mut().flat_map(|actor| actor.parts().configs));
    if let Some(SecondCluster { mirror, .. }) = scenario.second_cluster.as_deref_mut() {
        all.extend([&mut mirror.config, &mut mirror.consumer_config, &mut mirror.producer_config]);
    }
    all
}

fn network(shrinker: &mut Shrinker<'_>, now: &mut Scenario) {
    let plainer: [fn(&mut Network); 8] = [
        |it| *it = Network::default(),
        |it| (it.within_racks, it.between_racks) = (None, None),
        |it| it.links.clear(),
        |it| it.machines.clear(),
        |it| it.loss = Network::default().loss,
        |it| it.bandwidth = None,
        |it| it.latency = Network::default().latency,
        |it| {
            let usual = Network::default();
            (it.retransmit, it.give_up, it.connect_timeout) =
                (usual.retransmit, usual.give_up, usual.connect_timeout);
        },
    ];
    for change in plainer {
        let mut candidate = now.clone();
        change(&mut candidate.topology.network);
        shrinker.adopt(now, candidate);
    }
    let (base, links) = (now.clone(), now.topology.network.links.clone());
    ddmin(&links, |part| {
        let mut candidate = base.clone();
        candidate.topology.network.links = part.to_vec();
        shrinker.adopt(now, candidate)
    });
    let (base, machines) = (now.clone(), now.topology.network.machines.clone());
    ddmin(&machines, |part| {
        let mut candidate = base.clone();
        candidate.topology.network.machines = part.to_vec();
        shrinker.adopt(now, candidate)
    });
}

fn disk(shrinker: &mut Shrinker<'_>, now: &mut Scenario) {
    let plainer: [fn(&mut Disk); 5] = [
        |it| *it = Disk::default(),
        |it| it.flush = Disk::default().flush,
        |it| (it.write, it.read) = (Disk::default().write, Disk::default().read),
        |it| it.writeback = None,
        |it| it.capacity = None,
    ];
    for change in plainer {
        let mut candidate = now.clone();
        change(&mut candidate.topology.disk);
        shrinker.adopt(now, candidate);
    }
}
