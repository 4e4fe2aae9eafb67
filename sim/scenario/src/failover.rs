//! What the clients of the source cluster do in the target cluster after a failover.
//!
//! Producers write to a topic of the same name. Readers take that topic and the mirror's copy, `source.orders`.

use trial_model::config::MirrorConfig;

use super::{
    file::{Actor, Consumer, Failover, Producer, Scenario, Topic},
    names::PartitionName,
    values::Span,
};

impl Scenario {
    /// Whether a failover ends a client of the first cluster, or brings it there.
    pub fn moves(&self, actor: &Actor) -> bool {
        let Some(second) = self.second_cluster.as_ref().filter(|second| second.failover.is_some()) else {
            return false;
        };
        let is_application = |actor: &Actor| !matches!(actor, Actor::Admin(_));
        let has_namesake =
            || second.workload.iter().any(|it| is_application(it) && it.name() == actor.name());
        is_application(actor) && (!second.is_source || has_namesake())
    }
}

/// Adds the clients of `source` that `target` does not name itself, and the topics that they write to.
pub(super) fn receive_clients(target: &mut Scenario, source: &Scenario) {
    let Some(second) = &source.second_cluster else { return };
    let (Some(failover), config) = (second.failover, second.mirror.settings()) else { return };
    let is_new = |actor: &&Actor| second.workload.iter().all(|own| own.name() != actor.name());
    let arriving = source.workload.iter().filter(is_new).filter_map(|actor| match actor {
        Actor::Producer(it) => producer(it, failover).map(Actor::Producer),
        Actor::Admin(_) => None,
        other => Some(other.clone()),
    });
    let mut arriving: Vec<Actor> = arriving.collect();
    for topic in arriving.iter().filter_map(|actor| actor.output_topic()) {
        add_topic(target, source, topic);
    }
    let known: Vec<Topic> = target.topology.topics.iter().cloned().chain(target.mirror_topics()).collect();
    let topics = Topics { config: &config, known: &known };
    arriving.retain_mut(|actor| match actor {
        Actor::Consumer(it) => topics.reread(it),
        Actor::Processor(it) => {
            it.from = it.from.iter().flat_map(|topic| topics.of(topic)).map(|it| it.name.clone()).collect();
            !it.from.is_empty()
        }
        _ => true,
    });
    target.workload.extend(arriving);
}

/// A producer goes on with what it has left to send. `None` if it has finished.
fn producer(it: &Producer, failover: Failover) -> Option<Producer> {
    let sent = failover.at.0.saturating_sub(it.from.0).as_nanos() / it.rate.interval().as_nanos().max(1);
    let records = it.records.map(|records| records.saturating_sub(u64::try_from(sent).unwrap_or(u64::MAX)));
    let from = Span(it.from.0.max(failover.done().0));
    let goes_on = records != Some(0) && it.until.is_none_or(|until| until.0 > from.0);
    goes_on.then(|| Producer { from, records, ..it.clone() })
}

/// Gives the target a topic as the source has it, unless the scenario or the mirror creates one with this name.
fn add_topic(target: &mut Scenario, source: &Scenario, name: &str) {
    let copies = target.mirror_topics();
    let is_there = target.topology.topics.iter().chain(&copies).any(|topic| topic.name == name);
    let mut topics = source.topology.topics.iter().chain(source.created_topics());
    if let Some(topic) = topics.find(|topic| topic.name == name && !is_there) {
        let (partitions, replication) =
            (topic.partition_count(), topic.replication.min(target.topology.brokers));
        target.topology.topics.push(Topic { partitions, replication, assignment: None, ..topic.clone() });
    }
}

/// The topics of the target.
struct Topics<'a> {
    config: &'a MirrorConfig,
    known: &'a [Topic],
}

impl Topics<'_> {
    /// The topics that stand for one of the source: its copy, and the topic of the same name.
    fn of(&self, topic: &str) -> Vec<&Topic> {
        let mut names = vec![self.config.copy_of(topic), topic.into()];
        names.dedup();
        names.iter().filter_map(|name| self.known.iter().find(|it| it.name == *name)).collect()
    }

    /// Lets a consumer read these topics. Its steps stay behind. False if the target has nothing for it.
    fn reread(&self, it: &mut Consumer) -> bool {
        it.steps.clear();
        if let Some(pattern) = &mut it.pattern {
            let prefix = self.config.copy_of("").replace('.', r"\.");
            *pattern = format!("({prefix})?({pattern})").replace("()?", "");
            return true;
        }
        let whole: Vec<String> = it.topic.take().into_iter().chain(std::mem::take(&mut it.topics)).collect();
        let whole = whole.iter().flat_map(|topic| self.of(topic));
        if it.group.is_some() {
            it.topics = whole.map(|topic| topic.name.clone()).collect();
            return !it.topics.is_empty();
        }
        let named = |topic: &Topic, partition| PartitionName { topic: topic.name.clone(), partition };
        let all = whole.flat_map(|topic| (0..topic.partition_count()).map(move |nth| named(topic, nth)));
        let single = it.partitions.iter().flatten();
        let single =
            single.flat_map(|it| self.of(&it.topic).into_iter().map(|topic| named(topic, it.partition)));
        let partitions: Vec<PartitionName> = all.chain(single).collect();
        !it.partitions.insert(partitions).is_empty()
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    /// The target's scenario, as JSON.
    fn target(workload: Value, own: Value, config: Value) -> Value {
        let topology = |brokers, topics| json!({ "controllers": 1, "brokers": brokers, "topics": topics });
        let scenario = json!({
            "version": 1, "name": "two", "phases": { "chaos": "20s" }, "workload": workload,
            "topology": topology(3, json!([{ "name": "orders", "partitions": 2, "replication": 3 }])),
            "second_cluster": {
                "topology": topology(2, json!([])), "workload": own, "mirror": { "config": config },
                "failover": { "at": "10s", "downtime": "2s" },
            },
        });
        let scenario: Scenario = serde_json::from_value(scenario).expect("it is a scenario");
        let target = scenario.of_other_cluster().expect("it has two clusters");
        let back = target.of_other_cluster().and_then(|it| it.of_other_cluster());
        assert_eq!(back.as_ref(), Some(&target), "the clients are written out only once");
        serde_json::to_value(target).expect("a scenario is JSON")
    }

    fn shop() -> Value {
        json!({ "producer": { "name": "shop", "topic": "orders", "rate": "10/s", "records": 150 } })
    }

    #[test]
    fn readers_take_the_copy_and_the_topic_of_the_same_name() {
        let billing = json!({ "consumer": { "name": "billing", "group": "billing", "topic": "orders" } });
        let single = json!({ "consumer": { "name": "single", "partitions": ["orders-1"] } });
        let any = json!({ "consumer": { "name": "any", "group": "any", "pattern": "ord.*" } });
        let it = target(json!([shop(), billing, single, any]), json!([]), json!({}));
        assert_eq!(it["topology"]["topics"][0]["replication"], 2);
        let producer = &it["workload"][0]["producer"];
        assert_eq!((&producer["from"], &producer["records"]), (&json!("12s"), &json!(50)));
        assert_eq!(it["workload"][1]["consumer"]["topics"], json!(["source.orders", "orders"]));
        assert_eq!(it["workload"][2]["consumer"]["partitions"], json!(["source.orders-1", "orders-1"]));
        assert_eq!(it["workload"][3]["consumer"]["pattern"], r"(source\.)?(ord.*)");
    }

    #[test]
    fn with_the_same_names_the_mirror_creates_the_topic() {
        let policy = json!({ "replication.policy.class": "org.apache.kafka.connect.mirror.IdentityReplicationPolicy" });
        let billing = json!({ "consumer": { "name": "billing", "group": "billing", "topic": "orders" } });
        let it = target(json!([shop(), billing]), json!([]), policy);
        assert_eq!(it["topology"]["topics"], json!([]));
        assert_eq!(it["workload"][1]["consumer"]["topics"], json!(["orders"]));
    }

    #[test]
    fn an_entry_of_the_target_replaces_the_client_and_a_finished_producer_stays_away() {
        let own = json!({ "producer": { "name": "shop", "topic": "other", "rate": "1/s" } });
        let done =
            json!({ "producer": { "name": "done", "topic": "orders", "rate": "1/s", "until": "11s" } });
        let it = target(json!([shop(), done]), json!([own]), json!({}));
        assert_eq!(it["workload"].as_array().map(Vec::len), Some(1));
        assert_eq!(it["workload"][0]["producer"]["topic"], "other");
    }
}
