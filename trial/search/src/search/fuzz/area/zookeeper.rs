//! Puts a cluster on ZooKeeper. Some of its groups then live there, too.
//!
//! The strategies draw their faults as for KRaft, and [`adapt`] gives each the meaning that it has here.

use trial_model::{
    config::{BrokerConfig, DrawSet, ZooKeeperConfig},
    event::EventKind,
    protocol::ApiKey,
};
use trial_sim::scenario::operations::reassign::Reassign;

use super::{Area, Drawing, Stage, groups::CLASSIC_SETTINGS, operators};
use crate::{
    museum,
    scenario::{
        Scenario,
        file::{
            Action, AdminAction, Coordination, DelayMessages, DropMessages, EventPattern, Fault, Part, When,
        },
        values::{Api, Chance, NodeKind, Selector, Span, TriggerKind},
    },
    search::fuzz::{
        dice::Dice,
        typed::{
            ANY_BROKER, BROKERS, Settings, admin, at, crash, cut, fault, late, members, on, pause,
            power_loss, shutdown, slow_disk,
        },
    },
};

pub static AREA: Area = Area {
    name: "zookeeper",
    title: "ZooKeeper",
    help: "ZooKeeper in place of controllers.",
    one_in: 8,
    excludes: &[(&operators::AREA, "operators work only under KRaft")],
    dice: "zookeeper",
    stage: Stage::Cluster,
    applies: |_, drawing| drawing.unless_asked_for(&[&operators::AREA, &super::security::AREA]),
    is_needed: museum::need_zookeeper,
    fits: |scenario| scenario.topology.has_zookeeper(),
    add,
};

const ZOOKEEPERS: Selector = Selector::All(NodeKind::ZooKeepers);
/// The shortest session timeout. A client waits up to a second before it tries the next server, so a shorter session
/// seldom outlives its connection.
const SHORTEST_SESSION: u64 = 600;

/// The events of KRaft, each with those that mark a like moment with ZooKeeper.
const EVENTS: [(EventKind, &[EventKind]); 5] = [
    (EventKind::QuorumVoted, &[EventKind::ZooKeeperSynced, EventKind::ZooKeeperProposed]),
    (EventKind::QuorumLeaderElected, &[EventKind::ZooKeeperRoleChanged, EventKind::ZooKeeperSynced]),
    (EventKind::QuorumRoleChanged, &[EventKind::ZooKeeperSessionChanged, EventKind::ZooKeeperRoleChanged]),
    (EventKind::SnapshotWritten, &[EventKind::ZooKeeperWatchFired, EventKind::ZooKeeperProposed]),
    (EventKind::SnapshotLoaded, &[EventKind::ZooKeeperSessionExpired]),
];

fn add(scenario: &mut Scenario, drawing: &Drawing<'_>, dice: &mut Dice) {
    let topology = &mut scenario.topology;
    let voters = std::mem::take(&mut topology.controllers);
    topology.coordination = Coordination::ZooKeeper;
    topology.zookeepers = Some(if dice.one_in(2) { 3 } else { voters });
    // A lost packet is sent again after 200 ms. A third of the session must be enough for that.
    let least = if topology.network.loss == Chance::NEVER { SHORTEST_SESSION } else { 2_400 };
    let session = topology.controller_config.number("broker.session.timeout.ms").unwrap_or(0).max(least);
    topology.broker_config.set("zookeeper.session.timeout.ms", session);
    topology.broker_config.draw(BrokerConfig::KEYS, "controller.socket.timeout.ms", dice);
    topology.broker_config.draw(BrokerConfig::KEYS, "controlled.shutdown.retry.backoff.ms", dice);
    topology.zookeeper_config = dice.config_of(3, DrawSet::Base, ZooKeeperConfig::KEYS);
    let topics_stay = !scenario.admin_actions().any(|it| matches!(it, AdminAction::DeleteTopic(_)));
    if topics_stay && dice.one_in(3) {
        move_groups(scenario, drawing.shape.topics[0].name, session, dice);
    }
    if !dice.one_in(3) {
        scenario.faults.extend(incident(drawing.time(dice), session, dice));
    }
    let dice = &mut drawing.dice("zookeeper/moves");
    if !drawing.is_plain && dice.one_in(3) {
        let moves = (0..dice.between(1, 3)).map(|_| (drawing.time(dice), reassignment(drawing, dice)));
        let mut moves: Vec<_> = moves.collect();
        moves.sort_by_key(|it| it.0);
        scenario.workload.push(admin("mover", moves));
    }
}

/// Moves a partition to as many other brokers.
fn reassignment(drawing: &Drawing<'_>, dice: &mut Dice) -> AdminAction {
    let (shape, partition) = (drawing.shape, drawing.shape.partition(dice));
    let count =
        shape.topics.iter().find(|topic| topic.name == partition.topic).map_or(1, |it| it.replication);
    let mut free: Vec<u32> = (1..=shape.brokers()).collect();
    let replicas = (0..count).map(|_| free.remove(dice.below(free.len() as u64) as usize)).collect();
    AdminAction::Reassign(Reassign { partition, replicas, throttle: None })
}

/// The members of all groups become high-level consumers of Kafka 0.8.
fn move_groups(scenario: &mut Scenario, topic: &str, session: u64, dice: &mut Dice) {
    let backoff = dice.one(&[20, 200]);
    for member in members(scenario) {
        member.instance = None;
        if member.pattern.take().is_some() {
            member.topic = Some(topic.into());
        }
        let config = &mut member.config;
        config.retain(|key, _| !CLASSIC_SETTINGS.contains(&key.as_str()) && key != "group.remote.assignor");
        config.set("group.protocol", "zookeeper");
        config.set("zookeeper.session.timeout.ms", session);
        config.set("rebalance.backoff.ms", backoff);
        // A member that gives up leaves its partitions without an owner for good.
        config.set("rebalance.max.retries", 100_000);
    }
}

/// One of the troubles that clusters on ZooKeeper were known for. Times are in milliseconds.
fn incident(begins: u64, session: u64, dice: &mut Dice) -> Vec<Fault> {
    let first = |act, lasts| fault("zk1", at(begins), act, lasts);
    let second = |when, act, lasts| fault("zk2", when, act, lasts);
    let next = |kind: EventKind| EventPattern { after: Some("zk1".into()), ..EventPattern::of(kind) };
    let broker = dice.one(&[Selector::ActiveController, Selector::ActiveController, ANY_BROKER]);
    let server = dice.one(&[Selector::ZooKeeperLeader, Selector::Any(NodeKind::ZooKeepers)]);
    let (long, short) = (session * dice.one(&[3, 4, 6]) / 2, dice.one(&[20, 100, 400]));
    let soon = When::after("zk1", Span::millis(dice.one(&[1, 50, session / 2, session])));
    let late_requests = |by| late(BROKERS, ZOOKEEPERS, ApiKey::ZooKeeper, false, by);
    match dice.below(10) {
        // A live broker loses its session, perhaps while it is the controller and has work.
        0 => vec![first(cut(broker, ZOOKEEPERS), long), second(soon, crash(ANY_BROKER), short)],
        1 => vec![first(pause(broker), long)],
        // Requests arrive when their session or their controller is gone.
        2 => vec![
            first(late(broker, BROKERS, ApiKey::UpdateMetadata, false, long), long),
            second(soon, cut(Selector::Victim("zk1".into()), ZOOKEEPERS), long),
        ],
        // The requests or the responses that one server sends to the others are late.
        3 => {
            let response = dice.one_in(2);
            let (asks, answers) = if response { (ZOOKEEPERS, server) } else { (server, ZOOKEEPERS) };
            vec![
                first(late(asks, answers, ApiKey::Zab, response, dice.one(&[short, session])), long),
                second(soon, crash(ANY_BROKER), short),
            ]
        }
        // The answer to a write is lost.
        4 => vec![
            first(crash(ANY_BROKER), long),
            second(on(next(EventKind::ZooKeeperProposed)), crash(server), short),
        ],
        // A leader has proposals that no other server has.
        5 => vec![
            first(cut(Selector::ZooKeeperLeader, ZOOKEEPERS), long),
            second(soon, crash(ANY_BROKER), short),
        ],
        // A server fails while it catches up.
        6 => {
            let synced = When::on(next(EventKind::ZooKeeperSynced), Span::millis(dice.one(&[1, 10, 40])));
            vec![first(crash(server), long), second(synced, power_loss(ZOOKEEPERS), short)]
        }
        // The claims for a vacant /controller arrive while their sessions are being closed.
        7 => {
            let fired = on(next(EventKind::ZooKeeperWatchFired));
            vec![
                first(shutdown(Selector::ActiveController), long),
                second(fired.clone(), late_requests(session * 9 / 8), 50),
                fault("zk3", fired, slow_disk(ZOOKEEPERS, session / 10), long),
            ]
        }
        // A write arrives when its client has moved to another server.
        8 => vec![
            first(shutdown(ANY_BROKER), short),
            second(on(next(EventKind::IsrProposed)), late_requests(long), 50),
        ],
        // The controller hears of a broker late.
        _ => vec![
            first(late(broker, ZOOKEEPERS, ApiKey::ZooKeeper, true, dice.one(&[short, session / 2])), long),
            second(soon, shutdown(ANY_BROKER), 20),
        ],
    }
}

/// Gives a fault that was drawn for KRaft its meaning with ZooKeeper. Does nothing under KRaft.
pub fn adapt(fault: &mut Fault, scenario: &Scenario) {
    if !scenario.topology.has_zookeeper() {
        return;
    }
    let dice = &mut Dice::new(scenario.seed.map_or(0, |seed| seed.0), &format!("zookeeper/{}", fault.id));
    if let Some(event) = &mut fault.when.event
        && let Some((_, like)) = EVENTS.iter().find(|(kind, _)| event.kind == TriggerKind::Node(*kind))
    {
        event.kind = dice.one(like).into();
    }
    fault.act.adapt_to_zookeeper();
    if let Action::Drop(DropMessages { api, .. }) | Action::Delay(DelayMessages { api, .. }) = &mut fault.act
    {
        if *api == Some(Api(ApiKey::LeaderAndIsr)) && dice.one_in(2) {
            *api = Some(Api(ApiKey::UpdateMetadata));
        }
        return;
    }
    for (_, part) in fault.act.parts() {
        if let Part::Node(node @ Selector::ActiveController) = part
            && dice.one_in(2)
        {
            *node = Selector::ZooKeeperLeader;
        }
    }
}

#[cfg(test)]
mod tests {
    use trial_sim::nth_seed;

    use crate::search::fuzz::draw::{DrawOptions, draw, is_sound};

    #[test]
    fn one_cluster_in_eight_has_zookeeper_and_waits_for_no_event_of_kraft() {
        let (mut on_zookeeper, mut with_groups) = (0, 0);
        for index in 0..400 {
            let scenario = draw(nth_seed(3, index), DrawOptions::default());
            if !scenario.topology.has_zookeeper() {
                continue;
            }
            let text = serde_json::to_string(&scenario).expect("the scenario can be written as JSON");
            assert!(
                is_sound(&scenario) && !text.contains("\"kind\":\"quorum.") && !text.contains("VOTE"),
                "{text}"
            );
            on_zookeeper += 1;
            with_groups += u32::from(text.contains("rebalance.max.retries"));
        }
        assert!(
            (30..=70).contains(&on_zookeeper) && with_groups > 0,
            "{on_zookeeper} of 400, {with_groups} with groups"
        );
    }

    #[test]
    fn every_cluster_has_zookeeper_on_request() {
        let options = DrawOptions::default().with_area("zookeeper");
        assert!((0..100).all(|index| draw(nth_seed(3, index), options).topology.has_zookeeper()));
    }
}
