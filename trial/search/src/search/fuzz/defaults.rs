//! Draws the defaults of topics, in clusters where clients ask for a deleted topic.

use serde_json::{Value, json};

use super::{dice::Dice, draw::Shape};

/// The settings with which brokers create topics that clients ask for. A topic that comes and goes may then return with
/// other settings than it had.
pub fn of_created_topics(scenario: &mut Value, shape: &Shape, dice: &mut Dice) {
    if !shape.topics.iter().any(|topic| topic.comes_and_goes) {
        return;
    }
    let (mut partitions, mut replicas) = (1, 1);
    for topic in &shape.topics {
        (partitions, replicas) = (partitions.max(topic.partitions), replicas.max(topic.replication));
    }
    let creates = !dice.one_in(4);
    let settings = [
        ("auto.create.topics.enable", json!(creates)),
        ("num.partitions", json!(dice.one(&[1, partitions, partitions]))),
        ("default.replication.factor", json!(dice.one(&[1, replicas, replicas]))),
    ];
    if let Some(config) = scenario["topology"]["broker_config"].as_object_mut() {
        config.extend(settings.map(|(key, value)| (key.to_owned(), value)));
    }
}

#[cfg(test)]
mod tests {
    use trial_sim::nth_seed;

    use super::super::draw::{DrawOptions, draw};

    #[test]
    fn some_clusters_create_topics_and_wait_between_assignments() {
        let (mut creates, mut waits) = (0, 0);
        for index in 0..400 {
            let scenario = draw(nth_seed(5, index), DrawOptions::default().with_area("groups"));
            let config = &scenario.topology.broker_config;
            let has = |key: &str, value: &str| config.get(key).is_some_and(|it| it.0 == value);
            creates += u32::from(has("auto.create.topics.enable", "true"));
            waits += u32::from(has("group.consumer.assignment.interval.ms", "1000"));
        }
        assert!(creates > 15 && waits > 15, "{creates} create topics, {waits} wait for a second");
    }
}
