//! Adds consumer groups, and draws what their members do. A group replaces the consumer of the first topic.

mod forgetting;
mod variety;

use trial_model::{
    config::{BrokerConfig, ConsumerConfig, DrawSet},
    protocol::ApiKey,
};

use super::{Applies, Area, Drawing, Stage};
use crate::{
    museum,
    scenario::{
        Scenario,
        file::{
            Actor, CommitNow, CommitPolicy, Config, Consumer, ConsumerAction, ConsumerStep, Nothing, Stall,
            Start,
        },
        values::Span,
    },
    search::fuzz::{
        altering,
        dice::Dice,
        draw::Shape,
        faults::FaultTargets,
        story::{LateMessage, Place},
        typed::{Settings, fetch_several_batches, has_modern_group, is_slow, members},
    },
};

pub static AREA: Area = Area {
    name: "groups",
    title: "groups",
    help: "Consumer groups.",
    one_in: 6,
    excludes: &[],
    dice: "groups",
    stage: Stage::Clients,
    applies: |_, _| Applies::ByChance,
    is_needed: museum::need_groups,
    fits: |scenario| !FaultTargets::of(scenario).members().is_empty(),
    add,
};

/// One in this many groups uses the protocol of KIP-848.
const MODERN_ONE_IN: u64 = 3;

/// One in this many groups has members that leave and rejoin often.
const UNSTEADY_ONE_IN: u64 = 4;

/// The settings that only members of a classic group have.
pub const CLASSIC_SETTINGS: [&str; 3] =
    ["session.timeout.ms", "heartbeat.interval.ms", "partition.assignment.strategy"];

const SUBSCRIBE: ConsumerAction = ConsumerAction::Subscribe(Nothing {});
const UNSUBSCRIBE: ConsumerAction = ConsumerAction::Unsubscribe(Nothing {});

/// Whether the cluster gets groups.
pub fn are_drawn(drawing: &Drawing<'_>) -> bool {
    AREA.roll(drawing, Applies::ByChance).is_some()
}

fn add(scenario: &mut Scenario, drawing: &Drawing<'_>, dice: &mut Dice) {
    let shape = drawing.shape;
    let (protocols, unsteady) = (&mut drawing.dice("groups/protocol"), &mut drawing.dice("groups/unsteady"));
    configure_brokers(&mut scenario.topology.broker_config, shape, dice, protocols);
    let first = member("m", "group", shape, dice, protocols);
    let mut added = Vec::new();
    if unsteady.one_in(UNSTEADY_ONE_IN) {
        added.push(unsteady_members(&first, shape, unsteady));
    }
    added.push(first);
    if dice.one_in(4) {
        added.push(member("n", "others", shape, dice, protocols));
    }
    let actors = &mut scenario.workload;
    actors
        .retain(|it| !matches!(it, Actor::Consumer(it) if it.topic.as_deref() == Some(shape.topics[0].name)));
    // The order of the clients decides their node ids, and so the run of a seed.
    let place = actors.iter().position(|it| it.name() == altering::OPERATOR).unwrap_or(actors.len());
    actors.splice(place..place, added.into_iter().map(Actor::Consumer));
    if is_slow(&scenario.topology) {
        members(scenario).for_each(commit_less_often);
    }
    if shape.topics.len() > 1 && dice.one_in(2) {
        for member in members(scenario) {
            member.topic = None;
            member.topics = shape.topics.iter().map(|topic| topic.name.into()).collect();
        }
    }
    variety::add(scenario, shape, &mut drawing.dice("groups/variety"));
    if has_modern_group(scenario) {
        let interval = drawing.dice("assignments").one(&[0, 50, 300, 1_000]);
        scenario.topology.broker_config.set("group.consumer.assignment.interval.ms", interval);
    }
    forgetting::add(scenario, shape, &mut drawing.dice("forgetting"));
}

/// `protocols` draws everything about KIP-848.
fn configure_brokers(config: &mut Config, shape: &Shape, dice: &mut Dice, protocols: &mut Dice) {
    config.extend(dice.config_of(3, DrawSet::Groups, BrokerConfig::KEYS));
    fetch_several_batches(config);
    config.draw(BrokerConfig::KEYS, "offsets.topic.num.partitions", dice);
    config.set("offsets.topic.replication.factor", shape.brokers().min(3));
    config.set("group.min.session.timeout.ms", 500);
    config.draw(BrokerConfig::KEYS, "group.consumer.session.timeout.ms", protocols);
    config.draw(BrokerConfig::KEYS, "group.consumer.heartbeat.interval.ms", protocols);
}

/// Keeps a member from waiting for a commit after every single record. On a slow disk or network, a thousand commits
/// would take longer than the settle phase.
fn commit_less_often(member: &mut Consumer) {
    let waits = matches!(member.commits, Some(CommitPolicy::After | CommitPolicy::Before));
    if waits && member.config.is("max.poll.records", "1") {
        member.config.set("max.poll.records", 20);
    }
}

/// Makes a member use the protocol of KIP-848. There the coordinator sets the session timeout and the
/// heartbeat interval, and computes the assignment.
fn use_modern_protocol(config: &mut Config, dice: &mut Dice) {
    config.retain(|key, _| !CLASSIC_SETTINGS.contains(&key.as_str()));
    config.set("group.protocol", "consumer");
    if dice.one_in(2) {
        config.set("group.remote.assignor", dice.one(&["uniform", "range"]));
    }
}

/// The KIP-848 counterpart of a classic group request; other requests stay as they are.
pub fn modern_request(api: ApiKey) -> ApiKey {
    match api {
        ApiKey::JoinGroup | ApiKey::SyncGroup | ApiKey::Heartbeat => ApiKey::ConsumerGroupHeartbeat,
        other => other,
    }
}

fn member(name: &str, group: &str, shape: &Shape, dice: &mut Dice, protocols: &mut Dice) -> Consumer {
    use CommitPolicy::{After, AfterAsync, Auto, Before};
    let mut config = dice.config_of(2, DrawSet::Groups, ConsumerConfig::KEYS);
    config.draw(ConsumerConfig::KEYS, "fetch.max.wait.ms", dice);
    // These timeouts bound how long a member waits for a lost JoinGroup response, and how long a rebalance
    // waits for a missing member.
    let interval = dice.value(ConsumerConfig::KEYS, "max.poll.interval.ms");
    config.set("max.poll.interval.ms", interval);
    config.draw(ConsumerConfig::KEYS, "session.timeout.ms", dice);
    config.draw(ConsumerConfig::KEYS, "heartbeat.interval.ms", dice);
    config.draw(ConsumerConfig::KEYS, "auto.commit.interval.ms", dice);
    config.draw(ConsumerConfig::KEYS, "default.api.timeout.ms", dice);
    let strategies =
        ["range", "roundrobin", "sticky", "cooperative-sticky", "cooperative-sticky", "range,sticky"];
    config.set("partition.assignment.strategy", dice.one(&strategies));
    if protocols.one_in(MODERN_ONE_IN) {
        use_modern_protocol(&mut config, protocols);
    }
    Consumer {
        name: name.into(),
        user: None,
        count: dice.between(1, 4) as u32,
        group: Some(group.into()),
        topic: Some(shape.topics[0].name.into()),
        topics: Vec::new(),
        partitions: None,
        pattern: None,
        from: Start::Earliest,
        commits: Some(dice.one(&[Auto, Auto, After, After, AfterAsync, Before])),
        per_record: dice.one_in(3).then(|| per_record(&mut config, interval, dice)),
        instance: dice.one_in(4).then(|| name.into()),
        steps: if dice.one_in(3) { steps(shape, dice) } else { Vec::new() },
        config,
    }
}

/// The time for a record. A member must process all records of a poll within `interval`, its `max.poll.interval.ms`, or
/// the group makes no progress.
fn per_record(config: &mut Config, interval: u64, dice: &mut Dice) -> Span {
    let many = !config.contains_key("max.poll.records");
    let micros = dice.one(&if many && interval <= 1_000 { [100, 1_000] } else { [1_000, 3_000] });
    // A poll has up to 500 records by default. They may take half of the interval.
    let fit = interval * 1_000 / 2 / micros;
    if many && fit < 500 {
        config.set("max.poll.records", fit);
    }
    Span::micros(micros)
}

fn step(at: u64, act: ConsumerAction) -> ConsumerStep {
    ConsumerStep { at: Span::millis(at), act }
}

fn stall(millis: u64) -> ConsumerAction {
    ConsumerAction::Stall(Stall { duration: Span::millis(millis) })
}

/// What the application does besides reading: it commits, stalls for too long, or leaves the group and
/// rejoins.
fn steps(shape: &Shape, dice: &mut Dice) -> Vec<ConsumerStep> {
    let mut steps = Vec::new();
    let mut at = dice.between(shape.begins, shape.begins + 2_500);
    while at < shape.chaos * 1_000 {
        let act = match dice.below(6) {
            0 | 1 => ConsumerAction::Commit(CommitNow { sync: dice.one_in(2) }),
            2 | 3 => stall(dice.one(&[300, 1_000, 2_500, 4_000])),
            4 => UNSUBSCRIBE,
            _ => ConsumerAction::Commit(CommitNow { sync: false }),
        };
        let left = act == UNSUBSCRIBE;
        steps.push(step(at, act));
        at += dice.between(100, 2_000);
        if left {
            steps.push(step(at, SUBSCRIBE));
            at += dice.between(100, 2_000);
        }
    }
    steps
}

/// More members of the group, which leave and rejoin in quick succession and stall right after an assignment.
fn unsteady_members(steady: &Consumer, shape: &Shape, dice: &mut Dice) -> Consumer {
    let (count, mut config) = (dice.between(1, 2) as u32, steady.config.clone());
    if config.contains_key("session.timeout.ms") && dice.one_in(2) {
        // The coordinator then keeps the member for longer than a rebalance waits for it.
        config.set("session.timeout.ms", 6_000);
    }
    let mut steps = Vec::new();
    let mut at = dice.between(shape.begins - 500, shape.begins + 1_500);
    while at < shape.chaos * 1_000 {
        for _ in 0..dice.between(1, 4) {
            steps.push(step(at, UNSUBSCRIBE));
            at += dice.one(&[1, 20, 100, 400]);
            steps.push(step(at, SUBSCRIBE));
            at += dice.one(&[1, 3, 10, 50, 300]);
            if dice.one_in(3) {
                let long = dice.one(&[300, 1_500, 4_000]);
                steps.push(step(at, stall(long)));
                at += dice.one(&[1, long, long]);
            }
        }
        at += dice.between(200, 3_000);
    }
    let instance = steady.instance.as_ref().map(|_| "u".into());
    Consumer { name: "u".into(), count, instance, steps, config, ..steady.clone() }
}

/// Messages of groups that a story may delay. The leader is the group coordinator if the story is about
/// `__consumer_offsets`.
pub const GROUP_MESSAGES: [LateMessage; 10] = [
    LateMessage::request(ApiKey::OffsetCommit),
    LateMessage::response(ApiKey::OffsetCommit),
    LateMessage::response(ApiKey::JoinGroup),
    LateMessage::request(ApiKey::SyncGroup),
    LateMessage::response(ApiKey::SyncGroup),
    LateMessage::request(ApiKey::Heartbeat),
    LateMessage::response(ApiKey::Heartbeat),
    LateMessage::response(ApiKey::OffsetFetch),
    LateMessage::request(ApiKey::Fetch).between(Place::Follower, Place::Leader),
    LateMessage::response(ApiKey::Fetch).between(Place::Leader, Place::Follower),
];
