//! Puts an operator to work in some drawn clusters on KRaft. It moves replicas, changes settings, loses and fills log
//! directories, changes the voters, or upgrades the cluster.
//!
//! Clusters without such an operator are drawn exactly as if this file did not exist.

use serde_json::{Value, json};

use super::{dice::Dice, draw::Shape};
use crate::scenario::Scenario;

/// One in this many clusters has such an operator.
const OPERATORS_ONE_IN: u64 = 8;
const NAME: &str = "maintainer";
const DIRS: [&str; 3] = ["/data/a", "/data/b", "/data/c"];
const RATES: [&str; 2] = ["leader.replication.throttled.rate", "follower.replication.throttled.rate"];

/// A cluster that gets its operator.
struct Work<'a> {
    scenario: &'a mut Value,
    shape: &'a Shape,
    /// The work begins between these times, in milliseconds.
    times: (u64, u64),
    dice: &'a mut Dice,
    steps: Vec<(u64, Value)>,
}

/// Adds the operator, if `always` or the seed says so.
pub fn add_operators(scenario: &mut Value, shape: &Shape, always: bool, times: (u64, u64), dice: &mut Dice) {
    if (!dice.one_in(OPERATORS_ONE_IN) && !always) || !scenario["topology"]["coordination"].is_null() {
        return;
    }
    let mut work = Work { scenario, shape, times, dice, steps: Vec::new() };
    let jobs = [
        Work::move_replicas,
        Work::change_settings,
        Work::use_directories,
        Work::change_voters,
        Work::upgrade,
    ];
    let main = work.dice.one(&[0, 0, 1, 2, 2, 3, 4]);
    for (nth, job) in jobs.into_iter().enumerate() {
        if nth == main || work.dice.one_in(6) {
            job(&mut work);
        }
    }
    work.steps.sort_by_key(|step| step.0);
    let steps: Vec<Value> = work.steps.iter().map(|(at, act)| json!({ "at": ms(*at), "do": act })).collect();
    if let Some(workload) = scenario["workload"].as_array_mut().filter(|_| !steps.is_empty()) {
        workload.push(json!({ "admin": { "name": NAME, "steps": steps } }));
    }
}

/// Whether a scenario has an operator like those that are drawn here.
pub fn has_operator(scenario: &Scenario) -> bool {
    scenario.workload.iter().any(|actor| actor.name() == NAME)
}

fn ms(time: u64) -> String {
    format!("{time}ms")
}

impl Work<'_> {
    fn count(&self, of: &str) -> u64 {
        self.scenario["topology"][of].as_u64().unwrap_or(1)
    }

    fn time(&mut self) -> u64 {
        self.dice.between(self.times.0, self.times.1)
    }

    fn step(&mut self, act: Value) {
        let at = self.time();
        self.steps.push((at, act));
    }

    fn set(&mut self, of: &str, key: &str, value: impl Into<Value>) {
        self.scenario["topology"][of][key] = value.into();
    }

    /// Adds a fault, and returns its id.
    fn fault(&mut self, when: Value, act: Value, lasts: u64) -> String {
        let mut faults = self.scenario["faults"].as_array().cloned().unwrap_or_default();
        let id = format!("op{}", faults.len() + 1);
        faults.push(json!({ "id": id, "when": when, "do": act, "for": ms(lasts) }));
        self.scenario["faults"] = faults.into();
        id
    }

    fn fault_at(&mut self, at: u64, act: Value, lasts: u64) -> String {
        self.fault(json!({ "at": ms(at) }), act, lasts)
    }

    /// Adds a fault right after one of the first events of a kind.
    fn fault_on(&mut self, kind: &str, act: Value, lasts: u64) {
        let event = json!({ "kind": kind, "nth": self.dice.between(1, 8) });
        let when = json!({ "event": event, "delay": ms(self.dice.one(&[1, 5, 50])) });
        self.fault(when, act, lasts);
    }

    fn crash(&mut self, node: &str) -> Value {
        json!({ "crash": { "node": node, "lose_unsynced": self.dice.one_in(2) } })
    }

    fn move_replicas(&mut self) {
        let brokers = (self.count("brokers") + 1).clamp(3, 5);
        self.scenario["topology"]["brokers"] = brokers.into();
        for _ in 0..self.dice.between(1, 5) {
            let partition = self.shape.partition(self.dice);
            let topic = self.shape.topics.iter().find(|topic| partition.starts_with(topic.name));
            let count = self.dice.between(topic.map_or(1, |it| it.min_insync.into()), brokers.min(4));
            let mut free: Vec<u64> = (1..=brokers).collect();
            let replicas: Vec<u64> =
                (0..count).map(|_| free.remove(self.dice.below(free.len() as u64) as usize)).collect();
            let throttle = self.dice.one(&[None, None, Some("20KB/s"), Some("100KB/s")]);
            let (batch, broker) = (self.dice.one(&[1, 2, 50]), self.dice.between(1, brokers));
            let at = self.time();
            let act = match self.dice.below(8) {
                0 => json!({ "evacuate": { "broker": broker, "batch": batch, "throttle": throttle } }),
                1 => json!({ "spread": { "batch": batch, "throttle": throttle } }),
                _ => {
                    json!({ "reassign": { "partition": partition, "replicas": replicas, "throttle": throttle } })
                }
            };
            self.steps.push((at, act));
            if self.dice.one_in(4) {
                self.steps.push((
                    at + self.dice.one(&[5, 50, 500]),
                    json!({ "cancel_reassignment": { "partition": partition } }),
                ));
            }
        }
        let (broker, at, lasts) = (self.dice.between(1, brokers), self.time(), self.dice.one(&[300, 3_000]));
        let crash = self.crash(&format!("broker-{broker}"));
        match self.dice.below(4) {
            0 => self.fault_on("partition.reassign", crash, lasts),
            1 => drop(self.fault_at(self.times.0, crash, self.times.1)),
            2 => {
                // It stays down until the operator has had its answer.
                self.fault_at(at, json!({ "shutdown": { "node": format!("broker-{broker}") } }), 3_000);
                self.steps.push((at + 700, json!({ "unregister_broker": { "broker": broker } })));
            }
            _ => {}
        }
    }

    /// Throttles all replicas, and changes the rates of one broker or of all.
    fn change_settings(&mut self) {
        for topic in self.scenario["topology"]["topics"].as_array_mut().into_iter().flatten() {
            for key in ["leader.replication.throttled.replicas", "follower.replication.throttled.replicas"] {
                topic["config"][key] = "*".into();
            }
        }
        for nth in 0..self.dice.between(2, 6) {
            let broker = Some(self.dice.between(1, self.count("brokers"))).filter(|_| self.dice.one_in(2));
            let (key, value) = match self.dice.below(6) {
                0 => ("log.cleaner.backoff.ms", 300),
                1 => ("message.max.bytes", 2_000_000),
                _ => (self.dice.one(&RATES), self.dice.one(&[10_000, 50_000])),
            };
            let change = |value: Option<u64>| json!({ "alter_brokers": { "broker": broker, "config": { key: value } } });
            let at = if nth == 0 { self.times.0 } else { self.time() };
            self.steps.push((at, change(Some(value))));
            if self.dice.one_in(2) {
                self.steps.push((self.dice.between(at, self.times.1) + 1, change(None)));
            }
        }
    }

    fn use_directories(&mut self) {
        let dirs = &DIRS[..self.dice.between(2, 3) as usize];
        self.set("broker_config", "log.dirs", dirs.join(","));
        if !self.dice.one_in(3) {
            self.set("broker_config", "metadata.log.dir", "/metadata");
        }
        let timeout = self.dice.one(&[1_000, 600_000, 600_000]);
        self.set("broker_config", "log.dir.failure.timeout.ms", timeout);
        if self.dice.one_in(3) {
            self.set("broker_config", "replica.alter.log.dirs.io.max.bytes.per.second", 100_000);
        }
        // Moves and failures meet on one broker.
        let (broker, target) = (self.dice.between(1, self.count("brokers")), self.dice.one(dirs));
        for _ in 0..self.dice.between(0, 8) {
            let (partition, dir) = (self.shape.partition(self.dice), self.dice.one(dirs));
            self.step(json!({ "move_log": { "partition": partition, "broker": broker, "dir": dir } }));
        }
        let (node, lasts) = (format!("broker-{broker}"), self.dice.one(&[200, 2_000, 20_000]));
        let fail = json!({ "fail_dir": { "node": node, "dir": target, "full": self.dice.one_in(4) } });
        let on_move = |delay: u64| json!({ "event": { "kind": "log.move" }, "delay": ms(delay) });
        let (when, at) = (on_move(self.dice.one(&[1, 10, 60, 110, 130, 160])), self.time());
        let act = match self.dice.below(8) {
            0 => self.crash(&node),
            1 => json!({ "shutdown": { "node": format!("leader:{}", self.shape.partition(self.dice)) } }),
            2..=4 => fail,
            _ => return drop(self.fault_at(at, fail, lasts)),
        };
        self.fault(when, act, lasts);
    }

    /// Either voters come and go, or one of three loses its disk. Both together could lose a majority for good.
    fn change_voters(&mut self) {
        let (count, loses_disk) = (self.dice.one(&[3, 4, 4, 5]), self.dice.one_in(4));
        let first = if loses_disk { 3 } else { self.dice.one(&[1, 2, 3, 3]) };
        self.scenario["topology"]["controllers"] = count.into();
        self.set("controller_config", "controller.quorum.initial.controllers", first);
        let joins = self.dice.one_in(4);
        self.set("controller_config", "controller.quorum.auto.join.enable", joins);
        if loses_disk {
            let (controller, at) = (self.dice.between(1, 3), self.time());
            self.fault_at(at, json!({ "lose_disk": { "node": format!("controller-{controller}") } }), 200);
            return self.steps.extend(
                (!joins).then(|| (at + 500, json!({ "replace_controller": { "controller": controller } }))),
            );
        }
        // Two voters never become one: if the leader removes itself then and crashes, no leader is ever elected.
        let leaves = self.dice.between(1, 3);
        for _ in 0..self.dice.between(2, 7) {
            let controller =
                if self.dice.one_in(2) { leaves } else { self.dice.between(first + 1, 5).min(count) };
            let stays = first < 3 || (controller <= first && controller != leaves);
            let adds = stays || self.dice.one_in(4) == (controller <= first);
            self.step(json!({ if adds { "add_controller" } else { "remove_controller" }: { "controller": controller } }));
        }
        let node = self.dice.one(&["controller:active", "any:controller", "all:controllers"]);
        let act = if self.dice.one_in(2) {
            self.crash(node)
        } else {
            json!({ "slow_disk": { "node": node, "by": "30ms" } })
        };
        let when = json!({ "event": { "kind": "admin.step" }, "delay": ms(self.dice.one(&[1, 5, 20, 100])) });
        self.fault(when, act, 500);
    }

    /// The levels are raised at any time, so often too early. A broker may go back, also when that is too late.
    fn upgrade(&mut self) {
        // Kafka 3.9 has no groups of KIP-848.
        let is_modern = self.scenario["workload"].to_string().contains(r#""group.protocol":"consumer""#);
        let from =
            if is_modern || self.dice.one_in(3) { self.dice.one(&["4.0", "4.1", "4.2"]) } else { "3.9" };
        for of in ["broker_config", "controller_config"] {
            self.set(of, "kafka.version", from);
        }
        let every = (self.times.1 - self.times.0) / 2 / (self.count("brokers") + self.count("controllers"));
        let mut order = ["controllers", "brokers"];
        order.rotate_left(self.dice.below(2) as usize);
        let mut at = self.times.0;
        for nodes in &order[..self.dice.one(&[1, 2, 2, 2])] {
            self.fault_at(
                at,
                json!({ "upgrade": { "node": format!("all:{nodes}"), "to": "4.3", "every": ms(every) } }),
                every / 4 + 1,
            );
            at += every * self.count(nodes);
        }
        let levels = [
            ("metadata.version", "4.3"),
            ("transaction.version", "2"),
            ("group.version", "1"),
            ("eligible.leader.replicas.version", "1"),
        ];
        for (feature, level) in levels {
            let when = if self.dice.one_in(4) { self.time() } else { self.dice.between(at, self.times.1) };
            let raise = json!({ "upgrade_feature": { "feature": feature, "level": level } });
            self.steps.extend(self.dice.one_in(2).then_some((when, raise)));
        }
        if self.dice.one_in(2) {
            let (node, when) = (
                self.dice.one(&["any:broker", "any:broker", "any:controller"]),
                self.dice.between(at, self.times.1),
            );
            self.fault_at(when, json!({ "upgrade": { "node": node, "to": from } }), 100);
        }
    }
}

#[cfg(test)]
mod tests {
    use crate::search::fuzz::draw::{DrawOptions, draw};

    #[test]
    fn every_kind_of_work_is_drawn() {
        let drawn =
            (0..200).map(|seed| draw(seed, DrawOptions { operators: true, ..DrawOptions::default() }));
        let all: String = drawn.map(|it| serde_json::to_string(&it).expect("a scenario is JSON")).collect();
        let kinds = "reassign cancel_reassignment evacuate spread unregister_broker alter_brokers move_log fail_dir \
                     add_controller remove_controller replace_controller upgrade upgrade_feature";
        for kind in kinds.split_whitespace() {
            assert!(all.contains(&format!("\"{kind}\":")), "{kind}");
        }
        assert!(!all.contains("zookeepers\":"), "operators need KRaft");
    }
}
