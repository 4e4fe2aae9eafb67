//! The `drill` strategy: one kind of race at a time, in the smallest cluster that has it.
//!
//! Some bugs need three or four things in one order. For example, a follower catches up, the leader's proposal is late, and the
//! follower loses its disk meanwhile. Faults that are drawn one by one hardly ever line up like this. A drill fixes the outline
//! of such a race, and draws its times, its faults and its settings. The outlines come from the history of Kafka's bugs.
//!
//! A new drill is one function, and one row in one of the lists.

mod clients;
mod groups;
mod log;
mod mirror;
mod operators;
mod quorum;
mod replicas;
mod transactions;

use serde_json::{Value, json};

use super::{
    area,
    dice::Dice,
    draw::{DrawOptions, Shape, with, with_asked_areas},
    tempo::quorum_fetch,
};
use crate::scenario::Scenario;

/// Draws one race.
type Outline = fn(&mut Dice) -> Drill;

/// The drills without consumer groups.
const DRILLS: &[Outline] = &[
    log::restarts,
    log::restarts,
    log::restarts,
    log::cleaning,
    log::long_log,
    replicas::there_and_back,
    replicas::there_and_back,
    replicas::late_proposal,
    replicas::slow_return,
    replicas::unclean_election,
    replicas::last_replicas,
    quorum::lonely_leader,
    quorum::late_answers,
    quorum::distant_shutdown,
    clients::failing_batches,
    clients::topic_created_again,
    clients::slow_requests,
];

/// The drills with a consumer group.
const GROUP_DRILLS: &[Outline] = &[
    groups::deposed_coordinator,
    groups::late_fetches,
    groups::death_in_rebalance,
    groups::stall_in_rebalance,
    groups::move_in_rebalance,
    groups::busy_owner,
    groups::deleted_topic,
];

/// The drills with transactions.
const TRANSACTION_DRILLS: &[Outline] =
    &[transactions::given_up, transactions::replaced_coordinator, transactions::replaced_instance];

/// The drills with an operator or a second cluster.
const OPERATOR_DRILLS: &[Outline] =
    &[operators::steps_meet, operators::steps_meet, operators::logs_move, mirror::quiet_clusters];

const BROKERS: &str = "all:brokers";
const CONTROLLERS: &str = "all:controllers";
const CLIENTS: &str = "all:clients";

/// Draws the scenario of `seed`. The run uses the same seed.
pub fn draw(seed: u64, options: DrawOptions) -> Scenario {
    let dice = &mut Dice::new(seed, "drill");
    let (has_groups, has_transactions) =
        (options.has(&area::groups::AREA), options.has(&area::transactions::AREA));
    let is_about_transactions = has_transactions && !dice.one_in(5);
    let is_about_groups =
        !is_about_transactions && if has_groups { !dice.one_in(4) } else { dice.one_in(10) };
    let outlines = match (is_about_transactions, is_about_groups) {
        (true, _) => TRANSACTION_DRILLS,
        (_, true) => GROUP_DRILLS,
        _ if !options.are_troubled() && Dice::new(seed, "drill/operators").one_in(6) => OPERATOR_DRILLS,
        _ => DRILLS,
    };
    let mut drill = dice.one(outlines)(dice);
    if has_groups && !is_about_groups {
        groups::add_group(&mut drill, dice);
    }
    if has_transactions && !is_about_transactions {
        transactions::add_writer(&mut drill);
    }
    drill.into_scenario(seed, options)
}

/// A cluster with the topic `orders`, its clients and its faults. Brokers are fenced after 300 ms.
struct Drill {
    topology: Value,
    /// The first is the producer `p`, the second the consumer `c`.
    workload: Vec<Value>,
    /// The steps of the admin client, each with its time in milliseconds.
    steps: Vec<(u64, Value)>,
    faults: Vec<Value>,
    /// The length of the chaos phase, in seconds.
    chaos: u64,
    second_cluster: Option<Value>,
}

impl Drill {
    /// One controller, and one partition on these brokers. The first of them leads.
    fn on(replicas: &[u32], chaos: u64) -> Drill {
        let topic = json!({
            "name": "orders",
            "replication": replicas.len(),
            "assignment": [replicas],
            "config": { "min.insync.replicas": (replicas.len() - 1).max(1) },
        });
        let topology = json!({
            "controllers": 1,
            "brokers": replicas.len(),
            "broker_config": { "broker.heartbeat.interval.ms": 50, "replica.fetch.backoff.ms": 20 },
            "controller_config": { "broker.session.timeout.ms": 300, "controller.quorum.first.election.timeout.ms": 5 },
            "topics": [topic],
        });
        let consumer = json!({ "consumer": { "name": "c", "topic": "orders", "config": {} } });
        let steps = vec![(500, json!({ "elect_leaders": {} }))];
        let workload = vec![producer("p", 40), consumer];
        Drill { topology, workload, steps, faults: Vec::new(), chaos, second_cluster: None }
    }

    fn set_topic(&mut self, key: &str, value: impl Into<Value>) {
        self.topology["topics"][0]["config"][key] = value.into();
    }

    /// Gives `orders` this many partitions, all on the same brokers.
    fn set_partitions(&mut self, many: usize) {
        let assignment = &mut self.topology["topics"][0]["assignment"];
        *assignment = vec![assignment[0].clone(); many].into();
    }

    /// Adds a topic with one partition.
    fn add_topic(&mut self, name: &str, replication: u32) {
        if let Some(topics) = self.topology["topics"].as_array_mut() {
            topics.push(json!({ "name": name, "partitions": 1, "replication": replication }));
        }
    }

    fn set_brokers(&mut self, key: &str, value: impl Into<Value>) {
        self.topology["broker_config"][key] = value.into();
    }

    fn set_controllers(&mut self, key: &str, value: impl Into<Value>) {
        self.topology["controller_config"][key] = value.into();
    }

    /// Sets `controller.quorum.fetch.timeout.ms` in `broker_config` or `controller_config`.
    fn set_quorum_fetch(&mut self, config: &str, timeout: u64) {
        for (key, value) in quorum_fetch(timeout) {
            self.topology[config][key] = value;
        }
    }

    /// The producer `p`.
    fn producer(&mut self) -> &mut Value {
        &mut self.workload[0]["producer"]
    }

    /// Adds a fault that lasts for some milliseconds.
    fn fault(&mut self, id: &str, when: Value, act: Value, lasts: u64) {
        self.faults.push(json!({ "id": id, "when": when, "do": act, "for": ms(lasts) }));
    }

    fn into_scenario(mut self, seed: u64, options: DrawOptions) -> Scenario {
        self.steps.sort_by_key(|(at, _)| *at);
        let steps: Vec<Value> =
            self.steps.iter().map(|(at, act)| json!({ "at": ms(*at), "do": act })).collect();
        self.workload.push(json!({ "admin": { "name": "admin", "steps": steps } }));
        let count = |nodes: &str| self.topology[nodes].as_u64().map_or(1, |many| many as u32);
        let shape = Shape::drill(count("controllers"), count("brokers"), self.chaos);
        let mut scenario = json!({
            "version": 1,
            "name": "drawn",
            "seed": format!("{seed:#x}"),
            "topology": self.topology,
            "workload": self.workload,
            "phases": { "start": "under_load", "chaos": format!("{}s", self.chaos), "settle": "60s" },
        });
        if let Some(second) = self.second_cluster {
            scenario["second_cluster"] = second;
        }
        let faults = self
            .faults
            .into_iter()
            .map(|it| crate::scenario::part_from_json(&it).expect("a drill writes valid faults"));
        with(with_asked_areas(&scenario, &shape, seed, options), faults)
    }
}

/// A producer that soon tries again.
fn producer(name: &str, rate: u64) -> Value {
    let config =
        json!({ "request.timeout.ms": 300, "metadata.max.age.ms": 100, "retry.backoff.max.ms": 100 });
    json!({ "producer": { "name": name, "topic": "orders", "rate": format!("{rate}/s"), "config": config } })
}

fn ms(millis: u64) -> String {
    format!("{millis}ms")
}

fn at(millis: u64) -> Value {
    json!({ "at": ms(millis) })
}

/// Some microseconds after the first event of a kind that follows the fault `after`.
fn on(kind: &str, after: &str, micros: u64) -> Value {
    json!({ "event": { "kind": kind, "after": after }, "delay": format!("{micros}us") })
}

fn crash(node: &str, loses_power: bool) -> Value {
    json!({ "crash": { "node": node, "lose_unsynced": loses_power } })
}

fn shutdown(node: &str) -> Value {
    json!({ "shutdown": { "node": node } })
}

fn cut(one: &str, others: &[&str]) -> Value {
    json!({ "network_partition": { "sides": [[one], others] } })
}

/// Loses a kind of request.
fn lose_requests(api: &str, from: &str, to: &str) -> Value {
    json!({ "drop": { "from": from, "to": to, "api": api } })
}

/// Loses the responses to a request.
fn lose_answers(api: &str, from: &str, to: &str) -> Value {
    json!({ "drop": { "from": from, "to": to, "api": api, "response": true } })
}

/// Delays a kind of request by some milliseconds.
fn delay_requests(api: &str, from: &str, to: &str, by: u64) -> Value {
    let by = json!({ "min": ms(by), "mean": ms(by), "max": ms(by) });
    json!({ "delay": { "from": from, "to": to, "api": api, "by": by } })
}

/// Delays the responses to a request by some milliseconds.
fn delay_answers(api: &str, from: &str, to: &str, by: u64) -> Value {
    let mut fault = delay_requests(api, from, to, by);
    fault["delay"]["response"] = true.into();
    fault
}

#[cfg(test)]
mod tests {
    use trial_model::museum::Bug;
    use trial_sim::{Options, simulate};

    use super::*;
    use crate::scenario::{file::Actor, values::BugName};

    #[test]
    fn every_fault_of_a_drill_is_valid() {
        for (nth, outline) in
            [DRILLS, GROUP_DRILLS, TRANSACTION_DRILLS, OPERATOR_DRILLS].concat().iter().enumerate()
        {
            for seed in 0..30 {
                let drill = outline(&mut Dice::new(seed, "drill"));
                let faults = drill.faults.clone();
                let scenario = drill.into_scenario(seed, DrawOptions::default());
                assert_eq!(scenario.faults.len(), faults.len(), "drill {nth}, seed {seed}: {faults:#?}");
            }
        }
    }

    #[test]
    fn every_drill_has_the_groups_and_transactions_that_the_campaign_asks_for() {
        let options = DrawOptions::default().with_area("groups").with_area("transactions");
        for seed in 0..100 {
            let workload = draw(seed, options).workload;
            let is_member = |actor: &Actor| matches!(actor, Actor::Consumer(it) if it.group.is_some());
            let writes_transactions = |actor: &Actor| match actor {
                Actor::Producer(it) => it.transactions.is_some(),
                other => matches!(other, Actor::Processor(_)),
            };
            assert!(
                workload.iter().any(is_member) && workload.iter().any(writes_transactions),
                "seed {seed}"
            );
        }
    }

    /// A change of the model's timing can make an outline miss its race, and every run would still pass.
    #[test]
    fn a_drill_reaches_its_race() {
        let races: [(Outline, Bug); 11] = [
            (replicas::last_replicas, Bug::MinIsrPerNode),
            (clients::slow_requests, Bug::ReorderWithoutIdempotence),
            (groups::death_in_rebalance, Bug::StaticJoinDuringCompletingGetsEmpty),
            (groups::death_in_rebalance, Bug::NoSyncTimeout),
            (groups::stall_in_rebalance, Bug::RejoinNotRetried),
            (groups::move_in_rebalance, Bug::OffsetFetchNotRetried),
            (groups::busy_owner, Bug::PartitionEpochLost),
            (groups::deleted_topic, Bug::PendingCommitLeak),
            (transactions::given_up, Bug::VerifyAppendRace),
            (transactions::replaced_coordinator, Bug::MarkerCoordinatorEpochUnchecked),
            (transactions::replaced_instance, Bug::ValidateThenAsyncAppend),
        ];
        for (outline, bug) in races {
            let shows_bug = |seed| {
                let plain =
                    outline(&mut Dice::new(seed, "drill")).into_scenario(seed, DrawOptions::default());
                let planted = Scenario { plant: vec![BugName(bug)], ..plain.clone() };
                let is_kept = |scenario| simulate(scenario, seed, Options::default()).kept();
                !is_kept(&planted) && is_kept(&plain)
            };
            assert!((0..300).any(shows_bug), "no drill shows {}", bug.slug());
        }
    }
}
