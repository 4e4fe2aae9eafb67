//! Puts an operator to work in a cluster on KRaft. It moves replicas, changes settings, loses and fills log directories,
//! changes the voters, or upgrades the cluster.

use serde_json::Value;
use trial_model::{
    config::{BrokerConfig, Release},
    event::EventKind,
    units::NodeId,
};
use trial_sim::scenario::{
    faults::{FailDir, Upgrade},
    operations::{
        alter_settings::AlterBrokers,
        change_voter::OfController,
        move_all::{Evacuate, SpreadReplicas},
        move_log::MoveLog,
        reassign::{CancelReassignment, Reassign},
        unregister_broker::UnregisterBroker,
    },
};

use super::{Applies, Area, Drawing, Stage};
use crate::{
    museum,
    scenario::{
        Scenario,
        file::{Action, AdminAction, Crash, EventPattern, FeatureLevel, OnNode, When},
        values::{Bandwidth, Selector, Span},
    },
    search::fuzz::{
        dice::Dice,
        draw::Shape,
        typed::{
            self, ANY_BROKER, ANY_CONTROLLER, BROKERS, CONTROLLERS, Settings, admin, has_modern_group,
            nth_event, setting, shutdown, slow_disk,
        },
    },
};

pub static AREA: Area = Area {
    name: "operators",
    title: "operators",
    help: "An operator who moves replicas and logs, changes voters and settings, and upgrades.",
    one_in: 8,
    excludes: &[],
    dice: "operators",
    stage: Stage::Cluster,
    applies: |scenario, drawing| {
        if scenario.topology.has_zookeeper() { Applies::Never } else { drawing.usually() }
    },
    is_needed: museum::need_operators,
    fits: |scenario| scenario.workload.iter().any(|actor| actor.name() == NAME),
    add,
};

const NAME: &str = "maintainer";
const DIRS: [&str; 3] = ["/data/a", "/data/b", "/data/c"];
const RATES: [&str; 2] = ["leader.replication.throttled.rate", "follower.replication.throttled.rate"];

/// A cluster that gets its operator.
struct Work<'a> {
    scenario: &'a mut Scenario,
    shape: &'a Shape,
    /// The work begins between these times, in milliseconds.
    times: (u64, u64),
    dice: &'a mut Dice,
    steps: Vec<(u64, AdminAction)>,
}

fn add(scenario: &mut Scenario, drawing: &Drawing<'_>, dice: &mut Dice) {
    let mut work = Work { scenario, shape: drawing.shape, times: drawing.times(), dice, steps: Vec::new() };
    let jobs = [
        Work::move_replicas,
        Work::change_settings,
        Work::use_directories,
        Work::change_voters,
        Work::upgrade,
    ];
    // The versions before an upgrade have no share groups.
    let left_out = usize::from(drawing.options.has(&super::shares::AREA));
    let main = work.dice.one(&[0, 0, 1, 2, 2, 3, 4][..7 - left_out]);
    for (nth, job) in jobs.into_iter().enumerate().take(jobs.len() - left_out) {
        if nth == main || work.dice.one_in(6) {
            job(&mut work);
        }
    }
    work.steps.sort_by_key(|step| step.0);
    if !work.steps.is_empty() {
        work.scenario.workload.push(admin(NAME, work.steps));
    }
}

/// Raises each `segment.bytes` that would keep an upgraded broker from starting (KAFKA-19080).
pub fn prepare_upgrade(scenario: &mut Scenario) {
    fn raise(value: &mut Value, least: u64) {
        match value {
            Value::Array(all) => all.iter_mut().for_each(|it| raise(it, least)),
            Value::Object(all) => {
                if let Some(bytes) = all.get_mut("segment.bytes").filter(|it| !it.is_null()) {
                    *bytes = least.into();
                }
                all.values_mut().for_each(|it| raise(it, least));
            }
            _ => {}
        }
    }
    let least = Release::NEWEST.least_segment_bytes();
    if scenario.topology.release_of(NodeId::broker(1)).least_segment_bytes() < least {
        let mut value = serde_json::to_value(&*scenario).expect("a scenario can be written as JSON");
        raise(&mut value, least);
        *scenario = Scenario::from_json(&value).expect("only numbers have changed");
    }
}

impl Work<'_> {
    fn between(&mut self, least: u32, most: u32) -> u32 {
        self.dice.between(least.into(), most.into()) as u32
    }

    fn broker(&mut self) -> u32 {
        self.between(1, self.scenario.topology.brokers)
    }

    fn time(&mut self) -> u64 {
        self.dice.between(self.times.0, self.times.1)
    }

    fn step(&mut self, act: AdminAction) {
        let at = self.time();
        self.steps.push((at, act));
    }

    fn fault(&mut self, when: When, act: Action, lasts: u64) {
        let faults = &mut self.scenario.faults;
        faults.push(typed::fault(format!("op{}", faults.len() + 1), when, act, lasts));
    }

    fn fault_at(&mut self, at: u64, act: Action, lasts: u64) {
        self.fault(typed::at(at), act, lasts);
    }

    /// After an event, by one of `delays`.
    fn soon_after(&mut self, event: EventPattern, delays: &[u64]) -> When {
        When::on(event, Span::millis(self.dice.one(delays)))
    }

    fn crash(&mut self, node: Selector) -> Action {
        Action::Crash(Crash { node, lose_unsynced: self.dice.one_in(2) })
    }

    fn move_replicas(&mut self) {
        let brokers = (self.scenario.topology.brokers + 1).clamp(3, 5);
        self.scenario.topology.brokers = brokers;
        for _ in 0..self.dice.between(1, 5) {
            let partition = self.shape.partition(self.dice);
            let topic = self.shape.topics.iter().find(|topic| topic.name == partition.topic);
            let count = self.between(topic.map_or(1, |it| it.min_insync), brokers.min(4));
            let mut free: Vec<u32> = (1..=brokers).collect();
            let replicas =
                (0..count).map(|_| free.remove(self.dice.below(free.len() as u64) as usize)).collect();
            let throttle = self.dice.one(&[None, None, Some(20_000), Some(100_000)]).map(Bandwidth);
            let (batch, broker) = (Some(self.dice.one(&[1, 2, 50])), self.broker());
            let at = self.time();
            let act = match self.dice.below(8) {
                0 => AdminAction::Evacuate(Evacuate { broker, batch, throttle }),
                1 => AdminAction::Spread(SpreadReplicas { batch, throttle }),
                _ => AdminAction::Reassign(Reassign { partition: partition.clone(), replicas, throttle }),
            };
            self.steps.push((at, act));
            if self.dice.one_in(4) {
                let cancel = AdminAction::CancelReassignment(CancelReassignment { partition });
                self.steps.push((at + self.dice.one(&[5, 50, 500]), cancel));
            }
        }
        let (broker, at, lasts) = (self.broker(), self.time(), self.dice.one(&[300, 3_000]));
        let crash = self.crash(Selector::Broker(broker));
        match self.dice.below(4) {
            0 => {
                let moved = nth_event(EventKind::ReplicasMoved, self.dice.between(1, 8));
                let when = self.soon_after(moved, &[1, 5, 50]);
                self.fault(when, crash, lasts);
            }
            1 => self.fault_at(self.times.0, crash, self.times.1),
            2 => {
                // It stays down until the operator has had its answer.
                self.fault_at(at, shutdown(Selector::Broker(broker)), 3_000);
                self.steps.push((at + 700, AdminAction::UnregisterBroker(UnregisterBroker { broker })));
            }
            _ => {}
        }
    }

    /// Throttles all replicas, and changes the rates of one broker or of all.
    fn change_settings(&mut self) {
        for topic in &mut self.scenario.topology.topics {
            topic.config.set("leader.replication.throttled.replicas", "*");
            topic.config.set("follower.replication.throttled.replicas", "*");
        }
        for nth in 0..self.dice.between(2, 6) {
            let broker = self.broker();
            let broker = self.dice.one_in(2).then_some(broker);
            let (key, value) = match self.dice.below(6) {
                0 => ("log.cleaner.backoff.ms", 300),
                1 => ("message.max.bytes", 2_000_000),
                _ => (self.dice.one(&RATES), self.dice.one(&[10_000, 50_000])),
            };
            let change = |value| {
                AdminAction::AlterBrokers(AlterBrokers { broker, config: [(key.into(), value)].into() })
            };
            let at = if nth == 0 { self.times.0 } else { self.time() };
            self.steps.push((at, change(Some(setting(value)))));
            if self.dice.one_in(2) {
                self.steps.push((self.dice.between(at, self.times.1) + 1, change(None)));
            }
        }
    }

    fn use_directories(&mut self) {
        let dirs = &DIRS[..self.dice.between(2, 3) as usize];
        let brokers = &mut self.scenario.topology.broker_config;
        brokers.set("log.dirs", dirs.join(","));
        if !self.dice.one_in(3) {
            brokers.set("metadata.log.dir", "/metadata");
        }
        brokers.draw(BrokerConfig::KEYS, "log.dir.failure.timeout.ms", self.dice);
        if self.dice.one_in(3) {
            brokers.set("replica.alter.log.dirs.io.max.bytes.per.second", 100_000);
        }
        // Moves and failures meet on one broker.
        let (broker, target) = (self.broker(), self.dice.one(dirs));
        for _ in 0..self.dice.between(0, 8) {
            let (partition, dir) = (self.shape.partition(self.dice), self.dice.one(dirs).into());
            self.step(AdminAction::MoveLog(MoveLog { partition, broker, dir }));
        }
        let (node, lasts) = (Selector::Broker(broker), self.dice.one(&[200, 2_000, 20_000]));
        let fail =
            Action::FailDir(FailDir { node: node.clone(), dir: target.into(), full: self.dice.one_in(4) });
        let when = self.soon_after(EventPattern::of(EventKind::LogMoving), &[1, 10, 60, 110, 130, 160]);
        let at = self.time();
        let act = match self.dice.below(8) {
            0 => self.crash(node),
            1 => shutdown(Selector::Leader(self.shape.partition(self.dice))),
            2..=4 => fail,
            _ => return self.fault_at(at, fail, lasts),
        };
        self.fault(when, act, lasts);
    }

    /// Either voters come and go, or one of three loses its disk. Both together could lose a majority for good.
    fn change_voters(&mut self) {
        let (count, loses_disk) = (self.dice.one(&[3, 4, 4, 5]), self.dice.one_in(4));
        let first = if loses_disk { 3 } else { self.dice.one(&[1, 2, 3, 3]) };
        let joins = self.dice.one_in(4);
        let topology = &mut self.scenario.topology;
        topology.controllers = count;
        topology.controller_config.set("controller.quorum.initial.controllers", first);
        topology.controller_config.set("controller.quorum.auto.join.enable", joins);
        if loses_disk {
            let (controller, at) = (self.between(1, 3), self.time());
            self.fault_at(at, Action::LoseDisk(OnNode { node: Selector::Controller(controller) }), 200);
            let replace = AdminAction::ReplaceController(OfController { controller });
            return self.steps.extend((!joins).then_some((at + 500, replace)));
        }
        // Two voters never become one: if the leader removes itself then and crashes, no leader is ever elected.
        let leaves = self.between(1, 3);
        for _ in 0..self.dice.between(2, 7) {
            let controller = if self.dice.one_in(2) { leaves } else { self.between(first + 1, 5).min(count) };
            let stays = first < 3 || (controller <= first && controller != leaves);
            let adds = stays || self.dice.one_in(4) == (controller <= first);
            let change = if adds { AdminAction::AddController } else { AdminAction::RemoveController };
            self.step(change(OfController { controller }));
        }
        let node = self.dice.one(&[Selector::ActiveController, ANY_CONTROLLER, CONTROLLERS]);
        let act = if self.dice.one_in(2) { self.crash(node) } else { slow_disk(node, 30) };
        let when = self.soon_after(EventPattern::of(EventKind::AdminStep), &[1, 5, 20, 100]);
        self.fault(when, act, 500);
    }

    /// The levels are raised at any time, so often too early. A broker may go back, also when that is too late.
    fn upgrade(&mut self) {
        // Kafka 3.9 has no groups of KIP-848.
        let is_new = has_modern_group(self.scenario) || self.dice.one_in(3);
        let from = if is_new { self.dice.one(&["4.0", "4.1", "4.2"]) } else { "3.9" };
        let topology = &mut self.scenario.topology;
        topology.broker_config.set("kafka.version", from);
        topology.controller_config.set("kafka.version", from);
        let every = (self.times.1 - self.times.0) / 2 / u64::from(topology.brokers + topology.controllers);
        let mut order = [(CONTROLLERS, topology.controllers), (BROKERS, topology.brokers)];
        order.rotate_left(self.dice.below(2) as usize);
        let mut at = self.times.0;
        for (node, count) in order.into_iter().take(self.dice.one(&[1, 2, 2, 2])) {
            let upgrade =
                Upgrade { node, to: setting("4.3"), every: Some(Span::millis(every)), wait_for_isr: false };
            self.fault_at(at, Action::Upgrade(upgrade), every / 4 + 1);
            at += every * u64::from(count);
        }
        let levels = [
            ("metadata.version", "4.3"),
            ("transaction.version", "2"),
            ("group.version", "1"),
            ("eligible.leader.replicas.version", "1"),
        ];
        for (feature, level) in levels {
            let when = if self.dice.one_in(4) { self.time() } else { self.dice.between(at, self.times.1) };
            let raise =
                AdminAction::UpgradeFeature(FeatureLevel { feature: feature.into(), level: setting(level) });
            self.steps.extend(self.dice.one_in(2).then_some((when, raise)));
        }
        if self.dice.one_in(2) {
            let node = self.dice.one(&[ANY_BROKER, ANY_BROKER, ANY_CONTROLLER]);
            let when = self.dice.between(at, self.times.1);
            self.fault_at(
                when,
                Action::Upgrade(Upgrade { node, to: setting(from), every: None, wait_for_isr: false }),
                100,
            );
        }
    }
}

#[cfg(test)]
mod tests {
    use crate::search::fuzz::draw::{DrawOptions, draw};

    #[test]
    fn every_kind_of_work_is_drawn() {
        let drawn = (0..200).map(|seed| draw(seed, DrawOptions::default().with_area("operators")));
        let all: String = drawn.map(|it| serde_json::to_string(&it).expect("a scenario is JSON")).collect();
        let kinds = "reassign cancel_reassignment evacuate spread unregister_broker alter_brokers move_log fail_dir \
                     add_controller remove_controller replace_controller upgrade upgrade_feature";
        for kind in kinds.split_whitespace() {
            assert!(all.contains(&format!("\"{kind}\":")), "{kind}");
        }
        assert!(!all.contains("zookeepers\":"), "operators need KRaft");
    }
}
