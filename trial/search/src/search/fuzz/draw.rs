//! Draws a whole scenario from a seed: the cluster, its clients and its faults.
//!
//! Clusters are small, with extreme settings: tiny segments, one request in flight, short timeouts. The
//! result is a scenario with every fault written out, so it can be run, edited and shrunk like a scenario
//! written by hand. Kinds of fault are drawn as in swarm testing (Groce et al., ISSTA 2012): each seed leaves
//! out some kinds and weighs the others differently, because one kind of fault can hide bugs that show only
//! without it.

use std::collections::BTreeMap;

use serde_json::{Map, Value, json};
use trial_model::config::{BrokerConfig, ControllerConfig, DrawSet, TopicConfig};
use trial_sim::{
    check::{CATALOGUE, Finding, Kind},
    world::director::nemesis,
};

use super::{
    altering,
    area::{Area, Areas, Drawing, Stage, groups, transactions, zookeeper},
    cleaning, defaults,
    dice::Dice,
    faults::FaultTargets,
    hurried,
    kinds::FaultKind,
    spared, stalling,
    tempo::{Tempo, quorum_fetch},
    workload::workload,
};
use crate::scenario::{
    self, Scenario,
    file::{ClusterStart, Fault, Property},
    values::PartitionName,
};

/// The names of the drawn topics.
const TOPICS: [&str; 2] = ["orders", "clicks"];

/// Options for drawing scenarios.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct DrawOptions {
    /// Whether every kind of fault is equally likely; otherwise a seed leaves some kinds out.
    pub uniform: bool,
    /// Whether all faults begin at fixed times, rather than after an event or another fault.
    pub timed: bool,
    /// Whether any number of faults may happen at once. The cluster need not recover then, so only safety is
    /// checked.
    pub unlimited: bool,
    /// How short the cluster's timeouts are.
    pub tempo: Tempo,
    /// The areas that every cluster has; otherwise some have each.
    pub areas: Areas,
    /// Whether every message is encoded in Kafka's wire format.
    pub wire: bool,
}

impl DrawOptions {
    /// Whether every cluster has an area.
    pub fn has(self, area: &Area) -> bool {
        self.areas.has(area)
    }

    /// These options, with which every cluster also has the area of this name. Panics if there is no such area.
    #[must_use]
    pub fn with_area(self, name: &str) -> DrawOptions {
        let area = Area::named(name).unwrap_or_else(|| panic!("there is no area `{name}`"));
        DrawOptions { areas: self.areas.with(area), ..self }
    }

    /// The same as [`with_area`](Self::with_area) if `is_wanted`, and otherwise these options.
    #[must_use]
    pub fn with_area_if(self, name: &str, is_wanted: bool) -> DrawOptions {
        if is_wanted { self.with_area(name) } else { self }
    }

    /// The options for one seed of a campaign.
    pub(super) fn of_seed(self, seed: u64) -> DrawOptions {
        let areas =
            if transactions::are_drawn(seed) { self.areas.with(&transactions::AREA) } else { self.areas };
        DrawOptions { areas, ..self }
    }

    /// Whether every cluster gets trouble besides that of its strategy.
    pub(super) fn are_troubled(self) -> bool {
        self.unlimited || Area::ALL.iter().any(|area| area.brings_trouble() && self.has(area))
    }
}

/// Draws the scenario of `seed`. The run uses the same seed.
pub fn draw(seed: u64, options: DrawOptions) -> Scenario {
    let (mut scenario, targets) = cluster(seed, options);
    let mut dice = Dice::new(seed, "nemesis");
    let nemesis = drawn_nemesis(&targets, options, &mut dice);
    scenario.nemesis =
        crate::scenario::part_from_json(&nemesis).expect("every drawn nemesis is a valid scenario value");
    let drawn = nemesis::written_out(&scenario, seed);
    if options.timed {
        return drawn;
    }
    triggered(drawn, &targets, options, &mut Dice::new(seed, "triggered"))
}

/// Draws the cluster and the clients of a seed, with no faults but those of its areas. Also returns what faults can hit there.
pub fn cluster(seed: u64, options: DrawOptions) -> (Scenario, FaultTargets) {
    cluster_of(seed, options, &Shape::of(&mut Dice::new(seed, "shape")))
}

/// The same with a given shape.
pub(super) fn cluster_of(seed: u64, options: DrawOptions, shape: &Shape) -> (Scenario, FaultTargets) {
    let mut scenario = json!({
        "version": 1,
        "name": "drawn",
        "seed": format!("{seed:#x}"),
        "topology": topology(shape, options, &mut Dice::new(seed, "topology")),
        "workload": workload(shape, options, &mut Dice::new(seed, "workload")),
        "phases": { "start": start(seed, shape), "chaos": format!("{}s", shape.chaos), "settle": "60s" },
    });
    let drawing = Drawing { seed, options, shape, is_plain: false };
    cleaning::add_cleaning(&mut scenario, shape, groups::are_drawn(&drawing), &mut drawing.dice("cleaning"));
    defaults::of_created_topics(&mut scenario, shape, &mut drawing.dice("created topics"));
    altering::add_altering(&mut scenario, shape, &mut drawing.dice("altering"));
    shorten_first_election(&mut scenario, shape, &mut drawing.dice("first election"));
    hurried::shorten_clocks(&mut scenario, &mut drawing.dice("hurried"));
    let scenario = with_areas(&scenario, &drawing, true);
    let targets = FaultTargets::of(&scenario);
    (scenario, targets)
}

/// Most drawn clusters start under load, because bugs live there. A brief run has no time to wait.
fn start(seed: u64, shape: &Shape) -> ClusterStart {
    let waits = !shape.is_brief && Dice::new(seed, "cluster start").one_in(8);
    if waits { ClusterStart::Running } else { ClusterStart::UnderLoad }
}

/// Loads a scenario with clients of its own, and adds the other areas that `options` ask for.
pub(super) fn with_asked_areas(base: &Value, shape: &Shape, seed: u64, options: DrawOptions) -> Scenario {
    with_areas(base, &Drawing { seed, options, shape, is_plain: true }, false)
}

/// Loads a scenario, and adds the areas that apply. Panics if the result is invalid.
fn with_areas(base: &Value, drawing: &Drawing<'_>, adds_clients: bool) -> Scenario {
    let load = |text: String| {
        scenario::load(&text, &[])
            .unwrap_or_else(|problems| panic!("the drawn scenario is invalid: {text}\n{problems:#?}"))
    };
    let base = load(base.to_string());
    let mut scenario = base.clone();
    if adds_clients {
        drawing.add_areas(Stage::Clients, &mut scenario);
    }
    drawing.add_areas(Stage::Cluster, &mut scenario);
    if !drawing.is_plain {
        spared::add_faults(&mut scenario, drawing, &mut drawing.dice("spared"));
        stalling::add_faults(&mut scenario, drawing, &mut drawing.dice("stalling"));
    }
    drawing.add_areas(Stage::Last, &mut scenario);
    super::area::operators::prepare_upgrade(&mut scenario);
    if drawing.options.unlimited {
        scenario.properties = safety();
    }
    if drawing.options.wire {
        scenario.wire = Some(true);
    }
    if scenario != base {
        load(serde_json::to_string(&scenario).expect("the scenario can be written as JSON"));
    }
    scenario
}

/// Adds those of `faults` that are valid in the scenario, and drops the others. For example, a fault may name
/// the follower of a partition with one replica, or a link from a node to itself.
pub fn with(mut scenario: Scenario, faults: impl IntoIterator<Item = Fault>) -> Scenario {
    let known = scenario.faults.len();
    for mut fault in faults {
        zookeeper::adapt(&mut fault, &scenario);
        scenario.faults.push(fault);
    }
    // Loading costs as much as a short run, and mostly all are valid.
    if scenario.faults.len() > known + 1 && is_sound(&scenario) {
        return scenario;
    }
    for fault in scenario.faults.split_off(known) {
        scenario.faults.push(fault);
        if !is_sound(&scenario) {
            scenario.faults.pop();
        }
    }
    scenario
}

/// The safety checks, except `acked_records_are_read`. That check needs a cluster that has recovered.
pub(crate) fn unconditional_checks() -> impl Iterator<Item = &'static str> {
    let safety = CATALOGUE.iter().filter(|info| info.kind == Kind::Safety).map(|info| info.name);
    safety.filter(|name| *name != Finding::AckedRecordUnread.check())
}

/// These checks as the properties of a scenario.
pub fn safety() -> Vec<Property> {
    let named: serde_json::Value = unconditional_checks().map(|name| json!({ "check": name })).collect();
    crate::scenario::part_from_json(&named).expect("the names are those of the catalogue")
}

/// Whether a scenario is valid and stays the same when it is written and read back.
pub fn is_sound(scenario: &Scenario) -> bool {
    let text = serde_json::to_string(scenario).expect("the scenario can be written as JSON");
    scenario::load(&text, &[]).is_ok_and(|read| read == *scenario)
}

/// The main figures of a cluster, on which topology, workload and faults must agree.
pub struct Shape {
    controllers: u32,
    brokers: u32,
    pub topics: Vec<Topic>,
    /// The length of the chaos phase, in seconds.
    pub chaos: u64,
    /// When clients begin to do more than read and write, in milliseconds. The cluster has started by then.
    pub begins: u64,
    /// Whether the run must be cheap: the cluster starts at once, and has few records.
    pub is_brief: bool,
    /// Whether the network is slow. Producers then send less, because a consumer gets one tiny segment with
    /// each fetch and would not reach the end in time.
    pub far: bool,
}

pub struct Topic {
    pub name: &'static str,
    pub partitions: u32,
    pub replication: u32,
    pub min_insync: u32,
    /// `segment.bytes`, if set.
    segment: Option<u64>,
    /// Whether every record is flushed.
    flushes: bool,
    /// Whether it refuses large batches (`max.message.bytes`).
    pub refuses_large: bool,
    /// Whether it is deleted and created again while clients use it.
    pub comes_and_goes: bool,
}

impl Topic {
    /// The first topic, without special settings.
    fn plain(partitions: u32, replication: u32) -> Topic {
        Topic {
            name: TOPICS[0],
            partitions,
            replication,
            min_insync: (replication - 1).max(1),
            segment: None,
            flushes: false,
            refuses_large: false,
            comes_and_goes: false,
        }
    }
}

impl Shape {
    fn of(dice: &mut Dice) -> Shape {
        let brokers = dice.one(&[1, 2, 3, 3, 3, 3, 3, 4, 5]);
        let topic = |name, dice: &mut Dice| {
            let replication = dice.one(&[1, 2, 3, 3, 3, 3, 3]).min(brokers);
            Topic {
                name,
                partitions: dice.one(&[1, 1, 2, 3]),
                replication,
                min_insync: if dice.one_in(4) { 1 } else { (replication - 1).max(1) },
                segment: dice.one(&[None, Some(1_500), Some(3_000), Some(20_000)]),
                flushes: dice.one_in(3),
                refuses_large: dice.one_in(6),
                comes_and_goes: false,
            }
        };
        let topics = if dice.one_in(4) { 2 } else { 1 };
        let comes_and_goes = dice.one_in(8);
        let mut shape = Shape {
            controllers: dice.one(&[1, 3, 3, 3, 3, 5]),
            brokers,
            topics: TOPICS[..topics].iter().map(|name| topic(name, dice)).collect(),
            chaos: dice.one(&[6, 8, 12]),
            begins: 1_500,
            is_brief: false,
            far: dice.one_in(4),
        };
        if let Some(last) = shape.topics.last_mut() {
            last.comes_and_goes = comes_and_goes;
        }
        shape
    }

    /// A cluster for production with one topic, for one to two and a half minutes.
    pub(super) fn calm(dice: &mut Dice) -> Shape {
        let topic = Topic::plain(dice.one(&[1, 1, 2, 3]), 3);
        let (controllers, brokers) = (dice.one(&[1, 3, 3]), dice.one(&[3, 3, 4]));
        Shape {
            controllers,
            brokers,
            topics: vec![topic],
            chaos: dice.one(&[60, 100, 150]),
            begins: 10_000,
            is_brief: false,
            far: false,
        }
    }

    /// A cluster with one partition on all brokers, for some seconds.
    pub(super) fn drill(controllers: u32, brokers: u32, chaos: u64) -> Shape {
        let topic = Topic::plain(1, brokers);
        Shape { controllers, brokers, topics: vec![topic], chaos, begins: 500, is_brief: false, far: false }
    }

    /// The number of controllers.
    pub fn controllers(&self) -> u32 {
        self.controllers
    }

    /// A small cluster on a fast network, for five seconds.
    pub(super) fn tour(dice: &mut Dice) -> Shape {
        let mut shape = Shape { chaos: 5, begins: 1_000, far: false, is_brief: true, ..Shape::of(dice) };
        (shape.controllers, shape.brokers) = (shape.controllers.min(3), shape.brokers.clamp(2, 3));
        shape
    }

    /// The number of brokers.
    pub fn brokers(&self) -> u32 {
        self.brokers
    }

    /// A random partition.
    pub fn partition(&self, dice: &mut Dice) -> PartitionName {
        let all = self.topics.iter().flat_map(|topic| (0..topic.partitions).map(|nth| (topic.name, nth)));
        let all: Vec<(&str, u32)> = all.collect();
        let (topic, partition) = all[dice.between(0, all.len() as u64 - 1) as usize];
        PartitionName { topic: topic.into(), partition }
    }
}

const LAG: &str = "replica.lag.time.max.ms";
/// The shortest `broker.session.timeout.ms` on a network that loses packets. A lost packet is sent again after 200 ms. With
/// a shorter timeout, the controller would fence a broker every few seconds, and the cluster would never come to rest.
const SHORTEST_FAR_SESSION: u64 = 900;

fn topology(shape: &Shape, options: DrawOptions, dice: &mut Dice) -> Value {
    let times = options.tempo.times();
    let fetch_timeout = if dice.one_in(3) { Map::new() } else { quorum_fetch(dice.one(times.quorum_fetch)) };
    let heartbeat = match times.heartbeat {
        [only] => *only,
        several => dice.one(several),
    };
    let mut brokers = dice.settings_of(2, DrawSet::Base, BrokerConfig::KEYS);
    // Kafka does not start if a fetch may wait for longer than a follower may lag.
    if let Some(lag) = brokers.get(LAG).and_then(Value::as_u64).filter(|lag| *lag < 500) {
        brokers.entry("replica.fetch.wait.max.ms").or_insert_with(|| lag.into());
    }
    brokers.insert("broker.heartbeat.interval.ms".into(), heartbeat.into());
    brokers.extend(fetch_timeout.clone());
    let mut controllers = dice.settings_of(2, DrawSet::Base, ControllerConfig::KEYS);
    let session = heartbeat * dice.one(times.session);
    let session = if shape.far { session.max(SHORTEST_FAR_SESSION) } else { session };
    controllers.insert("broker.session.timeout.ms".into(), session.into());
    controllers.extend(fetch_timeout);
    // Frequent no-op records keep the metadata log growing, so a node that must catch up with it is always
    // slightly behind.
    if dice.one_in(8) {
        controllers.extend(dice.setting(ControllerConfig::KEYS, "metadata.max.idle.interval.ms"));
    }
    if dice.one_in(6) {
        controllers.insert("eligible.leader.replicas.enable".into(), false.into());
    }
    json!({
        "controllers": shape.controllers,
        "brokers": shape.brokers,
        "broker_config": brokers,
        "controller_config": controllers,
        "topics": shape.topics.iter().map(|topic| topic_of(topic, dice)).collect::<Vec<_>>(),
        "network": network(shape, dice),
        "disk": disk(dice),
    })
}

const FIRST_ELECTION: &str = "controller.quorum.first.election.timeout.ms";

/// One in eight clusters has a short timeout for the first election, like a cluster on real sockets.
fn shorten_first_election(scenario: &mut Value, shape: &Shape, dice: &mut Dice) {
    if let Some(config) = scenario["topology"]["controller_config"].as_object_mut()
        && (dice.one_in(8) || shape.is_brief)
    {
        config.extend(dice.setting(ControllerConfig::KEYS, FIRST_ELECTION));
    }
}

/// Most disks have default latencies. Some are slow at everything, or at flushes. They are never very slow: a
/// log of a thousand segments, read and flushed one by one, must recover before the run ends.
fn disk(dice: &mut Dice) -> Value {
    let slow = |mean: u64| json!({ "min": format!("{}us", mean * 500), "mean": format!("{mean}ms"), "max": format!("{}ms", mean * 4) });
    match dice.between(0, 5) {
        0 => json!({ "flush": slow(dice.one(&[3, 8])) }),
        1 => json!({ "read": slow(1), "write": slow(dice.one(&[1, 3])) }),
        _ => json!({}),
    }
}

fn network(shape: &Shape, dice: &mut Dice) -> Value {
    if shape.far {
        return json!({ "latency": { "min": "1ms", "mean": "10ms", "max": "100ms" }, "loss": "1/200" });
    }
    match dice.one_in(3) {
        true => json!({ "latency": { "min": "50us", "mean": "2ms", "max": "40ms" } }),
        false => json!({}),
    }
}

fn topic_of(topic: &Topic, dice: &mut Dice) -> Value {
    let mut config = dice.settings_of(3, DrawSet::Base, TopicConfig::KEYS);
    config.insert("min.insync.replicas".into(), topic.min_insync.into());
    if let Some(segment) = topic.segment {
        config.insert("segment.bytes".into(), segment.into());
    }
    if topic.flushes {
        config.insert("flush.messages".into(), 1.into());
    }
    if dice.one_in(10) {
        config.insert("message.timestamp.type".into(), "LogAppendTime".into());
    }
    if dice.one_in(5) {
        config.insert("unclean.leader.election.enable".into(), true.into());
    }
    // Some batches exceed this limit and are refused for good.
    if topic.refuses_large {
        config.extend(dice.setting(TopicConfig::KEYS, "max.message.bytes"));
    }
    if dice.one_in(8) {
        config.extend(dice.setting(TopicConfig::KEYS, "retention.bytes"));
        config.insert("file.delete.delay.ms".into(), 500.into());
    }
    json!({ "name": topic.name, "partitions": topic.partitions, "replication": topic.replication, "config": config })
}

/// Adds faults that are triggered by events.
fn triggered(scenario: Scenario, targets: &FaultTargets, options: DrawOptions, dice: &mut Dice) -> Scenario {
    let many = if options.unlimited { dice.between(1, 6) } else { dice.one(&[0, 1, 1, 2, 3, 4]) };
    // The kinds of fault that this seed uses.
    let some: Vec<FaultKind> = (0..dice.between(1, 4)).map(|_| dice.one(&FaultKind::SINGLE)).collect();
    let kinds = if options.uniform { &FaultKind::SINGLE[..] } else { &some };
    let faults = targets.chain("t", many, kinds, dice);
    with(scenario, faults)
}

/// The nemesis of a seed: which kinds of fault it draws, and how many of them.
fn drawn_nemesis(targets: &FaultTargets, options: DrawOptions, dice: &mut Dice) -> Value {
    let mut weights = BTreeMap::new();
    for kind in FaultKind::NEMESIS {
        let (drawn, left_out) = (dice.between(0, 5), dice.one_in(3));
        let weight = match (options.uniform, left_out) {
            (true, _) => 1,
            (_, true) => 0,
            _ => drawn,
        };
        if weight > 0 {
            weights.insert(kind, weight);
        }
    }
    if weights.is_empty() {
        weights.insert(FaultKind::Crash, 1);
    }
    let every: u64 = dice.one(&[150, 400, 1_000]);
    let lasts: u64 = dice.one(&[100, 500, 1_500]);
    let spread = |mean: u64| json!({ "min": format!("{}ms", mean / 10), "mean": format!("{mean}ms"), "max": format!("{}ms", mean * 6) });
    let ends = format!("{}ms", targets.chaos() - 1_000);
    let mut nemesis = json!({
        "between": ["2s", ends],
        "every": spread(every),
        "lasts": spread(lasts),
        "at_most": dice.between(1, 4),
        "weights": weights,
    });
    if options.unlimited {
        nemesis["at_most"] = 20.into();
        nemesis["keep"] = json!({ "controllers": "nothing", "brokers": "nothing" });
    }
    nemesis
}

#[cfg(test)]
mod tests {
    use trial_sim::nth_seed;

    use super::*;
    use crate::{
        scenario::file::{Disk, Network},
        search::fuzz::searched,
    };

    #[test]
    fn every_drawn_scenario_can_be_loaded_and_reads_back() {
        for index in 0..searched(250, 2_000) {
            let scenario = draw(
                nth_seed(1, index),
                DrawOptions {
                    uniform: index % 3 == 0,
                    timed: index % 6 == 0,
                    unlimited: index % 5 == 0,
                    tempo: [Tempo::Usual, Tempo::Brisk][(index % 7 % 2) as usize],
                    areas: [
                        ("mirror", index % 13 == 0),
                        ("groups", index % 2 == 0),
                        ("transactions", index % 9 < 2),
                        ("damage", index % 7 == 0),
                        ("costs", index % 11 == 0),
                        ("zookeeper", index % 17 == 0),
                        ("operators", index % 19 == 0),
                        ("racks", index % 11 == 0),
                        ("quotas", index % 11 == 0),
                    ]
                    .into_iter()
                    .filter_map(|(name, is_wanted)| Area::named(name).filter(|_| is_wanted))
                    .collect(),
                    wire: index % 11 == 0,
                },
            );
            assert!(scenario.nemesis.is_none(), "every fault is written out");
            let text = serde_json::to_string(&scenario).expect("the scenario can be written as JSON");
            let again = scenario::load(&text, &[]).unwrap_or_else(|problems| panic!("{text}\n{problems:#?}"));
            assert!(
                again == scenario,
                "the drawn scenario must be the same after writing and reading it: {text}"
            );
        }
    }

    #[test]
    fn every_kind_of_fault_is_drawn_by_some_seeds_and_left_out_by_others() {
        let mut kinds = BTreeMap::<String, u32>::new();
        for index in 0..300 {
            let scenario = draw(nth_seed(2, index), DrawOptions::default());
            let mut here: Vec<String> = Vec::new();
            for fault in &scenario.faults {
                let act = serde_json::to_value(&fault.act).expect("the value can be written as JSON");
                here.extend(act.as_object().and_then(|act| act.keys().next().cloned()));
            }
            here.sort();
            here.dedup();
            here.into_iter().for_each(|kind| *kinds.entry(kind).or_default() += 1);
        }
        for kind in [
            "crash",
            "shutdown",
            "pause",
            "network_partition",
            "slow_link",
            "lossy_link",
            "reset",
            "drop",
            "delay",
        ] {
            let times = kinds.get(kind).copied().unwrap_or(0);
            assert!((20..290).contains(&times), "{kind} in {times} of 300: {kinds:?}");
        }
    }

    #[test]
    fn no_member_commits_every_record_on_a_slow_disk_or_network() {
        let (mut waits, mut slow) = (0, 0);
        for index in 0..400 {
            let scenario = draw(nth_seed(3, index), DrawOptions::default().with_area("groups"));
            let topology = &scenario.topology;
            let is_slow = topology.disk != Disk::default() || topology.network != Network::default();
            let scenario = serde_json::to_value(&scenario).expect("the value can be written as JSON");
            let actors = scenario["workload"].as_array().expect("the scenario has a workload").iter();
            let one_by_one = actors.filter(|actor| {
                let member = &actor["consumer"];
                let one = member["config"]["max.poll.records"].to_string().trim_matches('"') == "1";
                one && (member["commits"] == "after" || member["commits"] == "before")
            });
            let any = one_by_one.count() > 0;
            waits += u32::from(any);
            slow += u32::from(is_slow);
            assert!(!any || !is_slow, "{scenario:#}");
        }
        assert!(waits > 10 && slow > 10, "{waits} wait for every commit, {slow} have a slow disk");
    }

    #[test]
    fn no_drawn_cluster_has_times_that_kafka_refuses() {
        for index in 0..300 {
            let options = DrawOptions { tempo: Tempo::Brisk, ..DrawOptions::default() };
            let topology = draw(nth_seed(5, index), options).topology;
            let config = trial_sim::simulate::broker_config(&topology, trial_model::units::NodeId::broker(1));
            let wrong = config.broken_orders().into_iter().next();
            assert!(wrong.is_none(), "{}", wrong.map(|order| order.to_string()).unwrap_or_default());
        }
    }

    #[test]
    fn some_topics_are_altered() {
        let altered = |index| !draw(nth_seed(6, index), DrawOptions::default()).altered_topics().is_empty();
        let many = (0..300).filter(|index| altered(*index)).count();
        assert!((10..70).contains(&many), "about one cluster in 10 has an operator: {many} of 300");
    }

    #[test]
    fn some_clusters_have_a_short_first_election_timeout() {
        let hurried = |index| {
            let scenario = draw(nth_seed(4, index), DrawOptions::default());
            scenario.topology.controller_config.contains_key(FIRST_ELECTION)
        };
        let many = (0..200).filter(|index| hurried(*index)).count();
        assert!(
            (10..60).contains(&many),
            "5 % to 30 % of the clusters must have a short first election timeout: {many} of 200"
        );
    }

    #[test]
    fn the_same_seed_draws_the_same() {
        let drawn = |seed| draw(seed, DrawOptions::default());
        assert_eq!(drawn(7), drawn(7));
        assert_ne!(drawn(7).faults, drawn(8).faults);
    }
}
