//! Adds processors to clusters with transactions, and faults that hit their instances.
//!
//! A processor reads the first topic and writes to a topic of its own. Some have a store, which each new owner of a
//! partition restores.

use trial_model::{config::ConsumerConfig, event::EventKind, protocol::ApiKey};

use crate::{
    scenario::{
        Scenario,
        file::{
            Actor, AdminAction, Config, EventPattern, Fault, Guarantee, KeyCount, Keys, Processor, Topic,
            Topology, When,
        },
        values::{Selector, Size, Span},
    },
    search::fuzz::{
        dice::Dice,
        draw::Shape,
        typed::{
            BROKERS, Settings, crash, cut, fault, fetch_several_batches, late, nth_event, on, pause,
            producers, setting, shutdown,
        },
    },
};

/// One in this many clusters with transactions has no processor.
const WITHOUT_ONE_IN: u64 = 2;
/// The name of the processor, and that of its group.
const NAME: &str = "sums";
/// The topic with its results.
const OUTPUT: &str = "totals";

/// Adds a processor to a drawn scenario, if its seed says so.
pub fn add(scenario: &mut Scenario, shape: &Shape, dice: &mut Dice) {
    let input = &shape.topics[0];
    // Kafka Streams ends when an input topic is deleted.
    if dice.one_in(WITHOUT_ONE_IN) || input.comes_and_goes {
        return;
    }
    let replicas = shape.brokers().min(3);
    configure_servers(&mut scenario.topology, replicas, dice);
    scenario.topology.topics.push(durable_topic(OUTPUT.into(), dice.one(&[1, 2]), replicas));
    // Kafka Streams also ends when an input topic with a store gets more partitions.
    let grows = scenario.admin_actions().any(|it| matches!(it, AdminAction::CreatePartitions(_)));
    let has_store = !grows && !dice.one_in(3);
    let mut processor = processor(shape, dice);
    if producers(scenario).any(|it| it.topic == input.name && it.size == Size(900)) {
        give_time(&mut processor.producer_config);
    }
    if has_store {
        processor.store = Some("counts".into());
        let keys = Keys::Uniform(KeyCount { count: dice.one(&[1, 4, 20]) });
        for producer in producers(scenario).filter(|it| it.topic == input.name) {
            producer.keys.get_or_insert(keys);
        }
        if dice.one_in(2) {
            scenario.topology.topics.push(changelog(input.partitions, replicas, dice));
        }
    }
    let is_replaceable = processor.count > 1 && processor.guarantee == Guarantee::ExactlyOnce;
    for nth in 1..=dice.between(0, 3) {
        let id = format!("processor{nth}");
        if is_replaceable && dice.one_in(3) {
            scenario.faults.extend(replaced_instance(
                &id,
                &processor,
                &scenario.topology.broker_config,
                dice,
            ));
        } else {
            scenario.faults.push(instance_fault(&id, &processor, dice));
        }
    }
    scenario.workload.push(Actor::Processor(processor));
}

/// The settings that the group of a processor needs, and those of topics that it creates. Settings that other groups
/// have drawn stay.
fn configure_servers(topology: &mut Topology, replicas: u32, dice: &mut Dice) {
    let settings = [
        ("offsets.topic.num.partitions", dice.one(&[1, 2])),
        ("offsets.topic.replication.factor", replicas),
        ("group.min.session.timeout.ms", 300),
        ("group.initial.rebalance.delay.ms", dice.one(&[0, 200])),
        ("group.consumer.session.timeout.ms", dice.one(&[700, 1_500])),
        ("group.consumer.heartbeat.interval.ms", dice.one(&[100, 300])),
        ("log.cleaner.backoff.ms", dice.one(&[300, 1_000])),
    ];
    for (key, value) in settings {
        topology.broker_config.entry(key.into()).or_insert_with(|| setting(value));
    }
    fetch_several_batches(&mut topology.broker_config);
    topology.controller_config.set("default.replication.factor", replicas);
}

fn processor(shape: &Shape, dice: &mut Dice) -> Processor {
    let mut consumer = dice.config(
        2,
        &[
            ("request.timeout.ms", &[1_000, 3_000]),
            ("metadata.max.age.ms", &[500, 5_000]),
            ("max.poll.records", &[5, 50]),
            ("retry.backoff.ms", &[5, 100]),
        ],
    );
    consumer.draw(ConsumerConfig::KEYS, "fetch.max.wait.ms", dice);
    consumer.set("max.poll.interval.ms", dice.one(&[6_000, 20_000]));
    consumer.draw(ConsumerConfig::KEYS, "default.api.timeout.ms", dice);
    if dice.one_in(3) {
        consumer.set("group.protocol", "consumer");
    } else {
        let strategy = dice.one(&["range", "cooperative-sticky", "cooperative-sticky"]);
        consumer.set("partition.assignment.strategy", strategy);
        consumer.draw(ConsumerConfig::KEYS, "session.timeout.ms", dice);
        consumer.draw(ConsumerConfig::KEYS, "heartbeat.interval.ms", dice);
    }
    let guarantee = if dice.one_in(4) { Guarantee::AtLeastOnce } else { Guarantee::ExactlyOnce };
    let mut producer = dice.config(2, &[("retry.backoff.ms", &[5, 100]), ("linger.ms", &[0, 20])]);
    // A batch must fit into a segment of the changelog: Kafka does not split batches.
    producer.set("batch.size", dice.one(&[500, 3_000]));
    if guarantee == Guarantee::ExactlyOnce {
        producer.set("transaction.timeout.ms", dice.one(&[5_000, 10_000, 20_000]));
    }
    // Each commit takes several round trips.
    let intervals: &[u64] = if shape.far { &[300, 1_000] } else { &[50, 100, 300, 1_000] };
    Processor {
        name: NAME.into(),
        user: None,
        count: dice.between(1, 3) as u32,
        from: vec![shape.topics[0].name.into()],
        to: OUTPUT.into(),
        store: None,
        guarantee,
        commit_every: Some(Span::millis(dice.one(intervals))),
        per_record: None,
        consumer_config: consumer,
        producer_config: producer,
    }
}

/// Lets a processor write the results of large records before its transactions time out. Each result repeats its record,
/// so a small batch has only one.
fn give_time(producer: &mut Config) {
    producer.set("batch.size", 3_000);
    if let Some(timeout) = producer.number("transaction.timeout.ms") {
        producer.set("transaction.timeout.ms", timeout.max(10_000));
    }
}

fn durable_topic(name: String, partitions: u32, replication: u32) -> Topic {
    let config = [("min.insync.replicas".into(), setting((replication - 1).max(1)))].into();
    Topic { name, partitions, replication, assignment: None, config }
}

/// The changelog topic, in small segments that are compacted often. Otherwise the processor creates it.
fn changelog(partitions: u32, replicas: u32, dice: &mut Dice) -> Topic {
    let mut topic = durable_topic(format!("{NAME}-counts-changelog"), partitions, replicas);
    topic.config.set("cleanup.policy", "compact");
    topic.config.set("segment.bytes", dice.one(&[4_000, 20_000]));
    topic.config.set("min.cleanable.dirty.ratio", dice.one(&["0.1", "0.5"]));
    topic
}

/// A random instance.
fn instance(processor: &Processor, dice: &mut Dice) -> Selector {
    let nth = dice.between(1, processor.count.into());
    Selector::Client(if processor.count > 1 { format!("{NAME}-{nth}") } else { NAME.into() })
}

/// A message that belongs to a commit is late, and meanwhile other instances take over the partitions.
fn replaced_instance(id: &str, processor: &Processor, brokers: &Config, dice: &mut Dice) -> [Fault; 2] {
    // After this time the group goes on without an instance.
    let session = processor.consumer_config.number("session.timeout.ms");
    let session = session.or(brokers.number("group.consumer.session.timeout.ms")).unwrap_or(3_000);
    let node = instance(processor, dice);
    let ending = nth_event(EventKind::TransactionEnding, dice.between(1, 6));
    let when = on(EventPattern { node: Some(node.clone()), ..ending });
    let (api, response, act, after) = if dice.one_in(2) {
        // An instance that dies leaves the end of its transaction to the coordinator.
        (ApiKey::WriteTxnMarkers, false, crash(node), dice.one(&[10, 50, 150]))
    } else {
        // One that stands still goes on with its next commit later.
        let every = processor.commit_interval().as_millis() as u64;
        (ApiKey::AddPartitionsToTxn, true, pause(node), every + dice.one(&[50, 150, 300]))
    };
    let message = late(BROKERS, BROKERS, api, response, session + dice.one(&[800, 1_500, 2_500]));
    let lasts = session + dice.one(&[200, 1_000]);
    [
        fault(id, when, message, after + 200),
        fault(format!("{id}-replaced"), When::after(id, Span::millis(after)), act, lasts),
    ]
}

/// A fault that hits an instance while it restores its store, commits, or has results without a commit.
fn instance_fault(id: &str, processor: &Processor, dice: &mut Dice) -> Fault {
    use EventKind::*;
    let node = instance(processor, dice);
    let act = match dice.below(8) {
        0..=2 => crash(node),
        // The group goes on without the instance, which does not know it when it continues.
        3..=5 => pause(node),
        6 => cut(node, BROKERS),
        _ => shutdown(node),
    };
    let (kind, most) = dice.one(&match processor.store {
        Some(_) => [(StoreRestoring, 3), (StoreRestored, 3), (RecordCounted, 200), (OffsetPending, 40)],
        None => [(RecordForwarded, 200), (TransactionEnding, 20), (PartitionsOwned, 4), (OffsetPending, 40)],
    });
    let event = nth_event(kind, dice.between(1, most));
    let when = When::on(event, Span::micros(dice.one(&[1, 300, 1_000, 3_000, 10_000, 50_000])));
    fault(id, when, act, dice.one(&[50, 300, 1_000, 4_000]))
}

#[cfg(test)]
mod tests {
    use trial_sim::nth_seed;

    use crate::{
        scenario::file::{Actor, Guarantee, Processor},
        search::fuzz::draw::{DrawOptions, draw, is_sound},
    };

    fn exactly_once(it: &Processor) -> bool {
        it.guarantee == Guarantee::ExactlyOnce
    }

    fn drawn(index: u64, options: DrawOptions) -> Vec<Processor> {
        let scenario = draw(nth_seed(1, index), options);
        assert!(is_sound(&scenario), "{scenario:?}");
        let processor = |actor| if let Actor::Processor(it) = actor { Some(it) } else { None };
        scenario.workload.into_iter().filter_map(processor).collect()
    }

    #[test]
    fn campaigns_with_transactions_draw_all_kinds_of_processors() {
        let options = DrawOptions::default().with_area("transactions");
        let all: Vec<Processor> = (0..300).flat_map(|index| drawn(index, options)).collect();
        let many = |is: fn(&Processor) -> bool| all.iter().filter(|it| is(it)).count();
        assert!((90..200).contains(&all.len()), "{} of 300", all.len());
        for (what, count) in [
            ("exactly once with a store", many(|it| exactly_once(it) && it.store.is_some())),
            ("exactly once without", many(|it| exactly_once(it) && it.store.is_none())),
            ("at least once with a store", many(|it| !exactly_once(it) && it.store.is_some())),
            ("at least once without", many(|it| !exactly_once(it) && it.store.is_none())),
            ("several instances", many(|it| it.count > 1)),
            ("one instance", many(|it| it.count == 1)),
        ] {
            assert!(count > 5, "{count} have {what}");
        }
    }

    #[test]
    fn other_campaigns_draw_no_processors() {
        assert!((0..100).all(|index| drawn(index, DrawOptions::default()).is_empty()));
    }
}
