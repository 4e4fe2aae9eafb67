//! Short ways to write the settings, faults and clients of a drawn scenario. All times are in milliseconds.

use std::fmt::Display;

use trial_model::{config::ConfigKey, event::EventKind, protocol::ApiKey};

use super::dice::Dice;
use crate::scenario::{
    Scenario,
    file::{
        Action, Actor, Admin, AdminAction, AdminStep, Config, Consumer, Crash, Cut, DelayMessages, Disk,
        EventPattern, Fault, Network, OnNode, Producer, SlowNode, Topology, When,
    },
    values::{Api, Chance, NodeKind, Selector, Setting, Span, Spread},
};

pub const BROKERS: Selector = Selector::All(NodeKind::Brokers);
pub const CONTROLLERS: Selector = Selector::All(NodeKind::Controllers);
pub const CLIENTS: Selector = Selector::All(NodeKind::Clients);
pub const ANY_BROKER: Selector = Selector::Any(NodeKind::Brokers);
pub const ANY_CONTROLLER: Selector = Selector::Any(NodeKind::Controllers);
pub const ANY_CLIENT: Selector = Selector::Any(NodeKind::Clients);

/// Reads and writes Kafka settings.
pub trait Settings {
    fn set(&mut self, key: &str, value: impl Display);

    /// Sets a key to one of the values in its row of `table`.
    fn draw(&mut self, table: &[ConfigKey], key: &str, dice: &mut Dice) {
        self.set(key, dice.value(table, key));
    }

    /// The value of a key, if it is set to a whole number.
    fn number(&self, key: &str) -> Option<u64>;

    /// Whether a key is set to this value.
    fn is(&self, key: &str, value: &str) -> bool;
}

impl Settings for Config {
    fn set(&mut self, key: &str, value: impl Display) {
        self.insert(key.into(), setting(value));
    }

    fn number(&self, key: &str) -> Option<u64> {
        self.get(key)?.0.parse().ok()
    }

    fn is(&self, key: &str, value: &str) -> bool {
        self.get(key).is_some_and(|it| it.0 == value)
    }
}

pub fn setting(value: impl Display) -> Setting {
    Setting(value.to_string())
}

/// Whether the disks or the network differ from the defaults. Drawn ones are never faster.
pub fn is_slow(topology: &Topology) -> bool {
    topology.disk != Disk::default() || topology.network != Network::default()
}

/// Lets replicas copy more than one batch per fetch. Otherwise they would never catch up with a coordinator's log.
pub fn fetch_several_batches(brokers: &mut Config) {
    if brokers.is("replica.fetch.max.bytes", "1") {
        brokers.remove("replica.fetch.max.bytes");
    }
}

pub fn producers(scenario: &mut Scenario) -> impl Iterator<Item = &mut Producer> {
    scenario.workload.iter_mut().filter_map(|it| if let Actor::Producer(it) = it { Some(it) } else { None })
}

pub fn consumers(scenario: &mut Scenario) -> impl Iterator<Item = &mut Consumer> {
    scenario.workload.iter_mut().filter_map(|it| if let Actor::Consumer(it) = it { Some(it) } else { None })
}

/// The consumers that are in a group.
pub fn members(scenario: &mut Scenario) -> impl Iterator<Item = &mut Consumer> {
    consumers(scenario).filter(|it| it.group.is_some())
}

/// Whether a consumer or a processor uses the protocol of KIP-848.
pub fn has_modern_group(scenario: &Scenario) -> bool {
    scenario.workload.iter().any(|actor| match actor {
        Actor::Consumer(it) => it.config.is("group.protocol", "consumer"),
        Actor::Processor(it) => it.consumer_config.is("group.protocol", "consumer"),
        _ => false,
    })
}

/// An operator that acts at given times.
pub fn admin(name: &str, steps: impl IntoIterator<Item = (u64, AdminAction)>) -> Actor {
    let steps = steps.into_iter().map(|(at, act)| AdminStep { at: Span::millis(at), act }).collect();
    Actor::Admin(Admin { name: name.into(), user: None, steps, every: None, ops: Vec::new() })
}

/// An operator that draws one of `ops` at an interval.
pub fn random_admin(name: &str, every: u64, ops: Vec<AdminAction>) -> Actor {
    let every = Some(Span::millis(every));
    Actor::Admin(Admin { name: name.into(), user: None, steps: Vec::new(), every, ops })
}

pub fn fault(id: impl Into<String>, when: When, act: Action, lasts: u64) -> Fault {
    Fault { id: id.into(), when, act, lasts: Some(Span::millis(lasts)), times: None }
}

pub fn at(time: u64) -> When {
    When::at(Span::millis(time))
}

/// At an event, without delay.
pub fn on(event: EventPattern) -> When {
    When { event: Some(event), ..When::default() }
}

/// The `nth` event of a kind, counted from one.
pub fn nth_event(kind: EventKind, nth: u64) -> EventPattern {
    EventPattern { nth: Some(nth as u32), ..EventPattern::of(kind) }
}

/// A duration that is always the same.
pub fn fixed(time: u64) -> Spread {
    Spread::fixed(Span::millis(time))
}

pub fn crash(node: Selector) -> Action {
    Action::Crash(Crash { node, lose_unsynced: false })
}

pub fn power_loss(node: Selector) -> Action {
    Action::Crash(Crash { node, lose_unsynced: true })
}

pub fn shutdown(node: Selector) -> Action {
    Action::Shutdown(OnNode { node })
}

pub fn pause(node: Selector) -> Action {
    Action::Pause(OnNode { node })
}

pub fn slow_node(node: Selector, by: u64) -> Action {
    Action::SlowNode(SlowNode { node, by: fixed(by) })
}

pub fn slow_disk(node: Selector, by: u64) -> Action {
    Action::SlowDisk(SlowNode { node, by: fixed(by) })
}

pub fn cut(one: Selector, other: Selector) -> Action {
    Action::Cut(Cut { sides: vec![vec![one], vec![other]], one_way: false })
}

/// Delays every request of a kind from `client` to `server`, or else every response to such a request.
pub fn late(client: Selector, server: Selector, api: ApiKey, response: bool, by: u64) -> Action {
    let (from, to) = if response { (server, client) } else { (client, server) };
    Action::Delay(DelayMessages {
        from,
        to,
        api: Some(Api(api)),
        response,
        chance: Chance::ALWAYS,
        by: fixed(by),
    })
}
