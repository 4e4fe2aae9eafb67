//! The commands `topic` and `topics`: create a topic, and list those of users.

use trial_model::{
    client::cluster_view::is_internal,
    config::TopicConfig,
    protocol::{TopicName, admin::REQUEST_TIMEOUT, topics::NewTopic},
    units::{NodeId, NodeRole},
};

use crate::{Cluster, console::nearest, setup};

const EXAMPLE: &str = "topic orders partitions=3 replication=3 min.insync.replicas=2";

/// Parses what follows the word `topic`. A topic has one partition, and three replicas or one on each broker.
pub(crate) fn parse(words: &[&str], nodes: &[NodeId]) -> Result<NewTopic, String> {
    let (name, settings) = words.split_first().ok_or(format!("`topic` needs a name, such as `{EXAMPLE}`"))?;
    let name = TopicName::from(*name);
    if !name.is_legal() {
        return Err(format!(
            "`{name}` is no name for a topic: expected up to 249 letters, digits, `.`, `_` and `-`"
        ));
    }
    let brokers = nodes.iter().filter(|id| id.role() == NodeRole::Broker).count();
    let brokers = u16::try_from(brokers).unwrap_or(u16::MAX - 1);
    let mut topic = NewTopic {
        name,
        partitions: 1,
        replication_factor: brokers.min(3),
        assignment: Vec::new(),
        config: Vec::new(),
    };
    for word in settings {
        let (key, value) =
            word.split_once('=').ok_or(format!("`{word}`: expected KEY=VALUE, as in `{EXAMPLE}`"))?;
        let up_to = |most: u16| {
            let number = value.parse().ok().filter(|number| (1..=most).contains(number));
            number.ok_or(format!("{word}: expected a number from 1 to {most}"))
        };
        let keys = || TopicConfig::KEYS.iter().map(|it| it.name);
        match key {
            // The controller creates no more with one request.
            "partitions" => topic.partitions = up_to(10_000)?.into(),
            "replication" => topic.replication_factor = up_to(brokers)?,
            _ if keys().any(|known| known == key) => {
                TopicConfig::default().set(key, value).map_err(|why| format!("{word}: {why}"))?;
                topic.config.push((key.into(), value.into()));
            }
            _ => {
                let near = nearest(key, keys().chain(["partitions", "replication"]));
                let hint = near
                    .map_or("`trial list config` has the keys".into(), |it| format!("did you mean `{it}`?"));
                return Err(format!("a topic has no setting `{key}`: {hint}"));
            }
        }
    }
    Ok(topic)
}

/// Creates a topic, and waits until all brokers that run know it.
pub(crate) async fn create(cluster: &Cluster, topic: NewTopic) -> Result<String, String> {
    let name = topic.name.clone();
    if names(cluster).await.contains(&name) {
        return Err(format!("the topic {name} exists already"));
    }
    let (book, brokers) = (&cluster.shared.book, cluster.awake_brokers());
    if brokers.len() < usize::from(topic.replication_factor) {
        return Err(format!("{name} has more replicas than there are brokers that run"));
    }
    match tokio::time::timeout(REQUEST_TIMEOUT, setup::create_topics(book, &brokers, &[topic])).await {
        Ok(Ok(())) => Ok(format!("created {name}")),
        Ok(Err((_, error))) => Err(format!("cannot create {name}: {error}")),
        Err(_) => Err(format!("cannot create {name}: the request timed out")),
    }
}

/// The topics that are not Kafka's own, by name.
pub(crate) async fn names(cluster: &Cluster) -> Vec<TopicName> {
    let topics = setup::topics(&cluster.shared.book, &cluster.awake_brokers()).await;
    let mut names: Vec<_> =
        topics.into_iter().filter_map(|it| it.name).filter(|it| !is_internal(it)).collect();
    names.sort();
    names
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parsed(line: &str) -> Result<NewTopic, String> {
        let nodes = [NodeId::broker(1), NodeId::broker(2), NodeId::controller(1)];
        parse(&line.split_whitespace().collect::<Vec<_>>(), &nodes)
    }

    #[test]
    fn a_topic_fits_the_brokers_and_takes_settings() {
        let topic = parsed("orders retention.ms=5 partitions=4").expect("is valid");
        assert_eq!((topic.partitions, topic.replication_factor), (4, 2));
        assert_eq!(topic.config, [("retention.ms".to_owned(), "5".to_owned())]);
    }

    #[test]
    fn errors_say_what_was_expected() {
        for (line, why) in [
            ("", "`topic` needs a name"),
            ("a/b", "`a/b` is no name for a topic"),
            ("a 3", "`3`: expected KEY=VALUE"),
            ("a replication=3", "replication=3: expected a number from 1 to 2"),
            ("a partitions=0", "from 1 to 10000"),
            ("a partition=2", "did you mean `partitions`?"),
            ("a retention.ms=soon", "retention.ms"),
        ] {
            let error = parsed(line).expect_err(line);
            assert!(error.contains(why), "{line}: {error}");
        }
    }
}
