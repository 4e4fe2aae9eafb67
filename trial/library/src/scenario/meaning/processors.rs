//! Checks applications that read topics and write results.

use trial_model::{
    config::{AcksSetting, BrokerConfig, ConsumerConfig, ProducerConfig, TopicConfig},
    producer::MOST_IN_FLIGHT,
};

use super::{
    Checker, Problem, config,
    topology::{SAME_METRICS, can_name_a_topic, name_in_metrics},
};
use crate::scenario::{
    file::{Actor, ClusterChange, Guarantee, Processor},
    text::JsonLocation,
};

pub fn check(it: &mut Checker<'_>, processor: &Processor, at: JsonLocation<'_>) {
    let name = &processor.name;
    if processor.from.is_empty() {
        it.report_at(at.key("from"), format!("`{name}` reads nothing"), "expected at least one topic");
    }
    for (nth, topic) in processor.from.iter().enumerate() {
        it.needs_topic(topic, at.key("from").nth(nth), &format!("`{name}` cannot read: "));
        if *topic == processor.to {
            let title = format!("`{name}` would read its own results for ever");
            let problem = Problem::new(title, at.key("to").bytes(), "expected another topic");
            it.report(problem.with_context(at.key("from").nth(nth).bytes(), "read here"));
        }
    }
    if processor.store.is_some() {
        store(it, processor, at);
    }
    it.needs_topic(&processor.to, at.key("to"), &format!("`{name}` cannot write: "));
    if processor.commit_every.is_some_and(|every| every.0.is_zero()) {
        it.report_at(at.key("commit_every"), format!("`{name}` would only commit"), "must be longer than 0s");
    }
    let consumer =
        config::check(it, &processor.consumer_config, at.key("consumer_config"), ConsumerConfig::default());
    super::zookeeper::processor(it, &consumer, at.key("consumer_config"));
    let set =
        config::check(it, &processor.producer_config, at.key("producer_config"), ProducerConfig::default());
    let is_idempotent = set.enable_idempotence && set.retries > 0 && set.acks == AcksSetting::All;
    if set.enable_idempotence && set.max_in_flight_requests_per_connection > MOST_IN_FLIGHT {
        let title =
            format!("the producer of `{name}` is idempotent, and cannot have so many requests in flight");
        let key = at.key("producer_config").key("max.in.flight.requests.per.connection");
        it.report_at(key, title, "at most 5, or set `enable.idempotence` to false");
    }
    if processor.guarantee == Guarantee::ExactlyOnce && !is_idempotent {
        let title = format!("`{name}` cannot process exactly once: its producer would not be idempotent");
        it.report_at(at.key("producer_config"), title, "contradicts `exactly_once`");
    }
}

/// Reports what keeps a processor from counting in its store.
fn store(it: &mut Checker<'_>, processor: &Processor, at: JsonLocation<'_>) {
    let name = &processor.name;
    let Some(changelog) = processor.changelog() else { return };
    if processor.store.as_ref().is_some_and(String::is_empty) || !can_name_a_topic(&changelog) {
        let title = format!("the store of `{name}` needs a topic `{changelog}`, which cannot exist");
        return it.report_at(at.key("store"), title, "letters, digits, `.`, `_`, `-`");
    }
    let has_same_metrics =
        |topic: &&str| *topic != changelog && name_in_metrics(topic) == name_in_metrics(&changelog);
    let other = it.index.topics().find(has_same_metrics).map(str::to_owned);
    if let Some(other) = other {
        let title =
            format!("the store of `{name}` needs a topic `{changelog}`, which cannot exist beside `{other}`");
        return it.report_at(at.key("store"), title, SAME_METRICS);
    }
    let [input] = processor.from.as_slice() else {
        let title = format!("`{name}` cannot count the records of several topics in one store");
        let problem = Problem::new(title, at.key("store").bytes(), "needs a single topic in `from`");
        return it.report(problem.with_context(at.key("from").bytes(), "topics to read"));
    };
    let producers = it.scenario.workload.iter().filter_map(|actor| match actor {
        Actor::Producer(producer) if producer.topic == *input => Some(producer),
        _ => None,
    });
    let mut producers = producers.peekable();
    if producers.peek().is_some()
        && producers.all(|producer| producer.keys.is_none() && producer.input.is_none())
    {
        let title = format!("`{name}` would count nothing: the records of `{input}` have no keys");
        let problem = Problem::new(title, at.key("store").bytes(), "counts the records of each key");
        it.report(problem.with_help(Some(format!("add `keys` to the producer of `{input}`"))));
    }
    let grows = |change| matches!(change, ClusterChange::MorePartitions(topic, _) if topic == input);
    if it.scenario.admin_changes().any(grows) {
        let title = format!("`{name}` cannot go on when `{input}` gets more partitions");
        it.report_at(at.key("store"), title, format!("`{changelog}` keeps its number of partitions"));
    }
    let Some((nth, declared)) = it.topic(&changelog) else { return };
    let (has, needs) =
        (declared.partition_count(), it.topic(input).map(|(_, topic)| topic.partition_count()));
    if let Some(needs) = needs.filter(|needs| *needs != has) {
        let title = format!("`{changelog}` must have {needs} partitions, as many as `{input}`");
        it.report_at(it.topics().nth(nth).key("partitions"), title, format!("not {has}"));
    }
    // Invalid settings are reported where they stand.
    let mut broker = BrokerConfig::default();
    for (key, setting) in &it.scenario.topology.broker_config {
        let _ = broker.set(key, &setting.0);
    }
    let mut config = TopicConfig::of_broker(&broker);
    for (key, setting) in &declared.config {
        let _ = config.set(key, &setting.0);
    }
    if !config.cleanup_policy.compacts() || config.cleanup_policy.deletes() {
        let title = format!("`{changelog}` would lose counts: Kafka Streams needs `cleanup.policy=compact`");
        it.report_at(it.topics().nth(nth).key("name"), title, "add this setting to its `config`");
    }
}
