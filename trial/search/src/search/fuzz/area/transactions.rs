//! Adds transactions, and faults that hit their coordinator between the decision and the markers.

mod processors;
mod older_clients;
mod upgrading;
mod impatient;

use trial_model::{
    config::{BrokerConfig, DrawSet, ProducerConfig},
    event::EventKind,
    protocol::ApiKey,
    transaction::TRANSACTIONS_TOPIC,
};

use super::{Applies, Area, Drawing, Stage};
use crate::{
    museum,
    scenario::{
        Scenario,
        file::{Acks, Actor, Config, EventPattern, Fault, Producer, TRANSACTIONAL_ID, Transactions, When},
        values::{Chance, NodeKind, PartitionName, Selector, Span},
    },
    search::fuzz::{
        dice::Dice,
        draw::Shape,
        faults::FaultTargets,
        story::{LateMessage, Place},
        typed::{
            BROKERS, CLIENTS, CONTROLLERS, Settings, consumers, crash, cut, fault, fetch_several_batches,
            is_slow, late, nth_event, on, pause, power_loss, producers,
        },
    },
};

pub static AREA: Area = Area {
    name: "transactions",
    title: "transactions",
    help: "Transactional producers, read_committed consumers and processors.",
    one_in: 6,
    excludes: &[],
    dice: "has transactions",
    stage: Stage::Clients,
    // The strategy rolls for them, and then asks for them: see `are_drawn`.
    applies: |_, _| Applies::OnRequest,
    is_needed: museum::need_transactions,
    fits: |scenario| FaultTargets::of(scenario).have_transactions(),
    add: |scenario, drawing, _| add(scenario, drawing),
};

const FIRST_EPOCH: &str = "transaction.first.producer.epoch";

/// Messages of transactions that a story may delay. The leader is the transaction coordinator if the story is about
/// `__transaction_state`.
pub const TRANSACTION_MESSAGES: [LateMessage; 10] = [
    LateMessage::response(ApiKey::InitProducerId),
    LateMessage::request(ApiKey::AddPartitionsToTxn)
        .between(Place::All(NodeKind::Brokers), Place::All(NodeKind::Brokers)),
    LateMessage::response(ApiKey::AddPartitionsToTxn)
        .between(Place::All(NodeKind::Brokers), Place::All(NodeKind::Brokers)),
    LateMessage::request(ApiKey::EndTxn),
    LateMessage::response(ApiKey::EndTxn),
    LateMessage::request(ApiKey::WriteTxnMarkers),
    LateMessage::response(ApiKey::WriteTxnMarkers),
    LateMessage::request(ApiKey::Produce),
    LateMessage::request(ApiKey::Fetch).between(Place::Follower, Place::Leader),
    LateMessage::response(ApiKey::Fetch).between(Place::Leader, Place::Follower),
];

/// Whether a seed of a campaign has transactions. A strategy must know that before it draws: `calm` and `drill` have
/// transactions of their own.
pub fn are_drawn(seed: u64) -> bool {
    Dice::new(seed, AREA.dice).one_in(AREA.one_in)
}

fn add(scenario: &mut Scenario, drawing: &Drawing<'_>) {
    add_writers(scenario, drawing.shape, &mut drawing.dice("transactions"));
    processors::add(scenario, drawing.shape, &mut drawing.dice("processors"));
    older_clients::add(scenario, &mut drawing.dice("older clients"));
    upgrading::add(scenario, &mut drawing.dice("upgrading"));
    impatient::add(scenario, &mut drawing.dice("impatient"));
}

/// Makes producers write transactions, at least the first one, and consumers read only committed records. One in three
/// clusters has two producers with the same `transactional.id`.
fn add_writers(scenario: &mut Scenario, shape: &Shape, dice: &mut Dice) {
    configure_brokers(&mut scenario.topology.broker_config, shape, dice);
    let is_slow = is_slow(&scenario.topology);
    for (nth, producer) in producers(scenario).enumerate() {
        if nth == 0 || !dice.one_in(3) {
            write_transactions(producer, is_slow, dice);
        }
    }
    for (nth, consumer) in consumers(scenario).enumerate() {
        if nth == 0 || !dice.one_in(3) {
            consumer.config.set("isolation.level", "read_committed");
        }
    }
    let writer = producers(scenario).next().expect("every drawn cluster has a producer").clone();
    let has_rival = dice.one_in(3);
    if has_rival {
        scenario.workload.push(Actor::Producer(rival(&writer, shape, dice)));
    } else if dice.one_in(3) {
        // An id has 32,766 epochs, more than a run has transactions. Not with a rival: once its producer id is
        // replaced, it gets INVALID_PRODUCER_ID_MAPPING, begins again and fences the other one, without end.
        scenario.topology.broker_config.set(FIRST_EPOCH, dice.one(&[32_755, 32_760, 32_763, 32_765]));
    }
    let session = scenario.topology.controller_config.number("broker.session.timeout.ms");
    for nth in 1..=dice.one(&[0, 1, 2, 3]) {
        let id = format!("txn{nth}");
        scenario.faults.extend(match dice.below(6) {
            0 | 1 => vec![late_message(&id, dice)],
            2 if shape.brokers() > 1 => match session {
                Some(session) if session <= 1_000 && dice.one_in(2) => {
                    returned_coordinator(&id, session, dice)
                }
                _ => replaced_coordinator(&id, &writer.name, dice),
            },
            _ => vec![coordinator_fault(&id, shape, dice)],
        });
    }
    // The coordinator aborts the transaction of a producer that starts again, and raises its epoch for that. The last
    // epoch is a special case.
    let restarts = scenario.faults.iter().any(|it| it.id.ends_with("-restarted"));
    if restarts && !has_rival && dice.one_in(2) {
        scenario.topology.broker_config.set(FIRST_EPOCH, 32_765);
    }
}

fn configure_brokers(config: &mut Config, shape: &Shape, dice: &mut Dice) {
    let replicas = shape.brokers().min(3);
    config.extend(dice.config_of(3, DrawSet::Transactions, BrokerConfig::KEYS));
    fetch_several_batches(config);
    config.draw(BrokerConfig::KEYS, "transaction.state.log.num.partitions", dice);
    config.set("transaction.state.log.replication.factor", replicas);
    // In one cluster of three, every broker that is down stops the coordinators.
    let spare = dice.one(&[0, 1, 1]);
    config.set("transaction.state.log.min.isr", (replicas - spare).max(1));
    config.draw(BrokerConfig::KEYS, "transaction.abort.timed.out.transaction.cleanup.interval.ms", dice);
}

/// Makes a producer write transactions. A transaction takes several round trips, so the producer does not end one after
/// every record, unless it sends few records.
fn write_transactions(producer: &mut Producer, is_slow: bool, dice: &mut Dice) {
    (producer.acks, producer.idempotent) = (Acks::All, None);
    let (records, lasts) = match dice.below(if is_slow { 3 } else { 5 }) {
        0 => (None, Some(1_000)),
        1 => (Some(50), None),
        2 => {
            producer.rate = "2/s".parse().expect("it is a rate");
            (Some(1), None)
        }
        3 => (None, Some(300)),
        _ => (Some(20), Some(500)),
    };
    let abort = if dice.one_in(3) { Chance::NEVER } else { Chance::percent(dice.one(&[10, 50])) };
    producer.transactions = Some(Transactions { records, lasts: lasts.map(Span::millis), abort });
    producer.config.draw(ProducerConfig::KEYS, "transaction.timeout.ms", dice);
}

/// Another producer with the `transactional.id` of `producer`. Whichever of them begins later fences the other.
fn rival(producer: &Producer, shape: &Shape, dice: &mut Dice) -> Producer {
    let from = Span::millis(dice.between(shape.begins, shape.chaos * 1_000 - 1_000));
    let mut rival = Producer { name: "rival".into(), from, until: None, ..producer.clone() };
    rival.config.set(TRANSACTIONAL_ID, &producer.name);
    rival
}

/// The first partition of the coordinators' log.
fn state_log() -> PartitionName {
    PartitionName { topic: TRANSACTIONS_TOPIC.into(), partition: 0 }
}

fn coordinator() -> Selector {
    Selector::Leader(state_log())
}

/// A coordinator has written a state. The first states are written when the producers begin.
fn some_state(dice: &mut Dice) -> EventPattern {
    nth_event(EventKind::TransactionStateChanged, dice.between(2, 60))
}

/// A fault that hits the coordinator right after it has written a state, mostly before all markers are written. Or it
/// hits a follower of the coordinator's log, so that the next state is not committed for a while.
fn coordinator_fault(id: &str, shape: &Shape, dice: &mut Dice) -> Fault {
    let node =
        if dice.one_in(3) && shape.brokers() > 1 { Selector::Follower(state_log()) } else { coordinator() };
    let act = match dice.below(6) {
        0..=2 => crash(node),
        3 => power_loss(node),
        4 => pause(node),
        _ => cut(node, BROKERS),
    };
    let when = When::on(some_state(dice), Span::micros(dice.one(&[1, 300, 1_000, 3_000, 10_000])));
    fault(id, when, act, dice.one(&[50, 300, 1_000, 3_000]))
}

/// A message that arrives after its sender has given it up, and has sent it again or gone on.
fn late_message(id: &str, dice: &mut Dice) -> Fault {
    let (api, sender) = dice.one(&[
        (ApiKey::EndTxn, CLIENTS),
        (ApiKey::EndTxn, CLIENTS),
        (ApiKey::InitProducerId, CLIENTS),
        (ApiKey::Produce, CLIENTS),
        (ApiKey::WriteTxnMarkers, BROKERS),
        (ApiKey::WriteTxnMarkers, BROKERS),
    ]);
    let act = late(sender, BROKERS, api, dice.one_in(3), dice.one(&[800, 1_200, 3_500]));
    let when = When::on(some_state(dice), Span::micros(dice.one(&[1, 20_000, 300_000])));
    // The message that is sent next must not be late, too.
    fault(id, when, act, dice.one(&[50, 300, 600]))
}

/// Markers or their answers are late, and meanwhile the controller replaces the coordinator. It may get its partition
/// back before they arrive. Sometimes the producer `writer` starts again just before, so that its transaction is aborted.
fn replaced_coordinator(id: &str, writer: &str, dice: &mut Dice) -> Vec<Fault> {
    let (response, by) = (dice.one_in(3), dice.one(&[1_200, 3_500, 6_000]));
    let markers = late(coordinator(), BROKERS, ApiKey::WriteTxnMarkers, response, by);
    let mut faults = vec![fault(id, on(some_state(dice)), markers, dice.one(&[100, 300, 700]))];
    let act = if dice.one_in(3) { crash(coordinator()) } else { cut(coordinator(), CONTROLLERS) };
    let when = When::after(id, Span::millis(dice.one(&[1, 50, 300])));
    faults.push(fault(format!("{id}-replaced"), when, act, dice.one(&[700, 1_500, 3_000])));
    if dice.one_in(2) {
        let when = When { step: Some(id.into()), ..When::default() };
        faults.push(fault(format!("{id}-restarted"), when, crash(Selector::Client(writer.into())), 20));
    }
    faults
}

/// An answer about markers is late. Meanwhile the coordinator loses its partition to another broker and gets it back, so
/// the answer is about a transaction that has ended since. `session` is the controllers' `broker.session.timeout.ms`.
fn returned_coordinator(id: &str, session: u64, dice: &mut Dice) -> Vec<Fault> {
    let when = on(nth_event(EventKind::MarkerAppended, dice.between(1, 20)));
    // The first coordinator must be in sync again before the second one goes.
    let back = session + 1_000;
    let by = back + session + dice.one(&[500, 1_000, 2_000]);
    let answer = late(coordinator(), BROKERS, ApiKey::WriteTxnMarkers, true, by);
    let away = |name: &str, after: u64| {
        let when = When::after(id, Span::millis(after));
        fault(format!("{id}-{name}"), when, cut(coordinator(), CONTROLLERS), session + 100)
    };
    vec![fault(id, when, answer, dice.one(&[50, 300])), away("away", 50), away("back", back)]
}

#[cfg(test)]
mod tests {
    use trial_sim::nth_seed;

    use crate::{
        scenario::file::Actor,
        search::fuzz::{
            StrategyKind,
            draw::{DrawOptions, draw, is_sound},
        },
    };

    #[test]
    fn every_cluster_has_transactions_if_the_campaign_asks_for_them() {
        let options = DrawOptions::default().with_area("transactions");
        let (mut rivals, mut hits) = (0, 0);
        for index in 0..300 {
            let kind = [StrategyKind::Swarm, StrategyKind::Story, StrategyKind::Pct, StrategyKind::Tour];
            let scenario = kind[index as usize % 4].draws(options, nth_seed(1, index));
            assert!(is_sound(&scenario), "{scenario:?}");
            let (mut writes, mut reads) = (false, false);
            for actor in &scenario.workload {
                match actor {
                    Actor::Producer(it) => writes |= it.transactions.is_some(),
                    Actor::Consumer(it) => reads |= it.config.contains_key("isolation.level"),
                    _ => {}
                }
            }
            assert!(writes && reads, "{scenario:?}");
            rivals += u32::from(scenario.workload.iter().any(|actor| actor.name() == "rival"));
            hits += u32::from(scenario.faults.iter().any(|fault| fault.id.starts_with("txn")));
        }
        assert!((50..150).contains(&rivals) && (150..280).contains(&hits), "{rivals} and {hits} of 300");
    }

    #[test]
    fn other_campaigns_draw_no_transactions() {
        let drawn = (0..100).map(|index| draw(nth_seed(1, index), DrawOptions::default()));
        let writes = |actor: &Actor| matches!(actor, Actor::Producer(it) if it.transactions.is_some());
        assert!(drawn.flat_map(|it| it.workload).all(|actor| !writes(&actor)));
    }
}
