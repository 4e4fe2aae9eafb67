//! A run with two clusters: the mirror's settings, and one result from the results of both worlds.

use std::time::Duration;

use trial_model::{
    config::{AutoOffsetReset, ConsumerConfig},
    mirror::{MirrorSetup, producer_defaults},
    node::Role,
    time::Instant,
    units::{NodeId, NodeSet},
};

use super::{AllNodes, overtime};
use crate::judge::excuse::Excused;
use crate::judge::require::Required;
use crate::{
    acted::{ActedSetting, add_mirror},
    check::{CATALOGUE, Judge, Violation, mirror_keeps_up},
    judge::{
        found::Label,
        totals::{MirrorTotal, Switch, mirrored},
    },
    run::{Options, Run},
    scenario::{Scenario, file::apply},
    trace::digest::Digest,
};

/// The requirements that the failover as a whole must meet, and not the source cluster that it gives up.
pub(super) const NOT_OF_SOURCE: [&str; 4] = ["no_loss", "no_gaps", "lag", "controller_gap"];

/// What the node `mirror` runs in the first cluster.
pub(super) fn mirror_role(scenario: &Scenario) -> Role {
    match mirror_setup(scenario) {
        Some(setup) if scenario.is_target() => Role::Mirror(Box::new(setup)),
        _ => Role::Relay,
    }
}

/// The settings of the mirror and its clients, if there is one.
pub(super) fn mirror_setup(scenario: &Scenario) -> Option<MirrorSetup> {
    let second = scenario.second_cluster.as_ref()?;
    let mut consumer = ConsumerConfig {
        auto_offset_reset: AutoOffsetReset::Earliest,
        allow_auto_create_topics: false,
        ..ConsumerConfig::default()
    };
    apply(&second.mirror.consumer_config, None, |key, value| consumer.set(key, value).is_ok());
    let mut producer = producer_defaults();
    apply(&second.mirror.producer_config, None, |key, value| producer.set(key, value).is_ok());
    let brokers = if second.is_source { second.topology.brokers } else { scenario.topology.brokers };
    let source: NodeSet = (1..=brokers).map(NodeId::broker).collect();
    Some(MirrorSetup { config: second.mirror.settings(), source, consumer, producer })
}

/// When the mirror ends at the latest: with the failover, or when both clusters have had their time to come to rest.
pub(super) fn mirror_ends(both: [&Scenario; 2]) -> Instant {
    let phases = both[0].phases;
    let waits = both.map(|it| overtime(it, &AllNodes::of(it))).into_iter().max().unwrap_or(Duration::ZERO);
    let stopped = both[0].failover().filter(|failover| !failover.keep_mirror);
    let origin = Instant::ZERO + both[0].head_start().unwrap_or_default();
    origin + stopped.map_or(phases.chaos.0 + phases.settle.0 / 2 + waits, |failover| failover.done().0)
}

/// The options of the second world. Readers see only the first one.
pub(super) fn options_of_other(scenario: &Scenario, options: &Options) -> Options {
    let Options { museum, until, stop_at_first, unjudged, reseed, .. } = *options;
    Options {
        museum,
        until,
        stop_at_first,
        unjudged,
        reseed,
        acted: options.acted,
        keep_files: options
            .keep_files
            .as_ref()
            .zip(scenario.aliases())
            .map(|(it, [_, alias])| it.join(alias)),
        without: options.without.clone(),
        ..Options::default()
    }
}

/// Compares the clusters' records. Returns the totals, and the requirements and checks that they break.
pub(super) fn compare(
    scenario: &Scenario,
    judges: [Option<&Judge>; 2],
) -> Option<(MirrorTotal, Vec<Violation>)> {
    let (first, second) = (judges[0]?, judges[1]?);
    let (source, target) = if scenario.is_target() { (second, first) } else { (first, second) };
    let config = scenario.second_cluster.as_ref()?.mirror.settings();
    let switch = scenario.failover().map(|it| Switch { stopped: (!it.keep_mirror).then(|| it.done()) });
    let (total, mut broken) = mirrored(source.books(), target.books(), &config, switch);
    broken.extend(mirror_keeps_up::across(source.books(), target.books(), &config));
    Some((total, broken))
}

/// Adds the run of the other cluster to that of the first, and what the comparison has found.
pub(super) fn add_other(
    run: &mut Run,
    other: Run,
    compared: Option<(MirrorTotal, Vec<Violation>)>,
    scenario: &Scenario,
    options: &Options,
) {
    let [_, alias] = scenario.aliases().unwrap_or_default();
    let digests = if scenario.is_target() { [other.digest, run.digest] } else { [run.digest, other.digest] };
    run.digest = Digest(*blake3::hash(digests.map(|it| it.0).as_flattened()).as_bytes());
    run.chains.extend(other.chains.into_iter().map(|(node, chain)| (format!("{alias}/{node}"), chain)));
    run.steps += other.steps;
    run.cpu += other.programs.cpu;
    run.programs.cpu += other.programs.cpu;
    run.programs.start_cpu += other.programs.start_cpu;
    run.programs.unkept = run.programs.unkept.take().or(other.programs.unkept);
    run.complete &= other.complete;
    run.goals.iter_mut().zip(other.goals).for_each(|(goal, other)| goal.seen += other.seen);
    run.unshown.extend(other.unshown);
    run.differences.extend(other.differences);
    run.acted.extend(other.acted.into_iter().map(|it| ActedSetting { cluster: Some(alias.clone()), ..it }));
    run.violations.extend(other.violations.into_iter().map(|it| from_afar(it, &alias)));
    run.after_loss.extend(other.after_loss);
    for (rule, why) in other.not_judged {
        run.not_judged.entry(rule).or_insert(why);
    }
    run.excused
        .extend(other.excused.into_iter().map(|it| Excused { first: from_afar(it.first, &alias), ..it }));
    run.against.extend(other.against.into_iter().map(|it| from_afar(it, &alias)));
    if scenario.failover().is_some() && !scenario.is_target() {
        // The groups have moved away, and go on in the target.
        run.lagging.clear();
    }
    let Some((total, broken)) = compared.filter(|_| run.complete) else { return };
    run.clients.mirror = Some(Box::new(MirrorTotal { other: alias, clients: other.clients, ..total }));
    let broken = broken.into_iter().filter(|it| !options.without.contains(it.check));
    let (required, usual): (Vec<Violation>, Vec<Violation>) =
        broken.map(|it| Violation { at: run.ended, ..it }).partition(|broken| {
            let mut judged = scenario.require.iter().map(|it| it.info()).chain(CATALOGUE.iter().copied());
            judged.any(|it| it.name == broken.check)
        });
    // What is said of both clusters together comes before what is said of one.
    let first = run.violations.iter().position(|it| required.iter().any(|new| new.check == it.check));
    let first = first.unwrap_or(run.violations.len());
    run.violations.splice(first..first, required);
    run.against.retain(|it| usual.iter().all(|new| new.check != it.check));
    run.against.splice(0..0, usual);
    if let Some(second) = scenario.second_cluster.as_ref().filter(|_| options.acted) {
        add_mirror(run, &second.mirror.settings());
    }
}

/// A violation in the other cluster. Its nodes and partitions have numbers that mean others here.
fn from_afar(violation: Violation, alias: &str) -> Violation {
    let headline = format!("in the cluster {alias}: {}", violation.headline);
    let (node, partition, group, offset) = (None, None, None, None);
    Violation { headline, node, partition, group, offset, named: NodeSet::new(), ..violation }
        .line(Label::Cluster, format!("run it with --cluster {alias} to explain and view that one"))
}
