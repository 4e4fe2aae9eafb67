//! Reads the output of `kafka-topics --describe`, of every version of Kafka.

use std::collections::BTreeMap;

use super::{
    ExistingCluster, ExistingTopic, Place, PropertiesError, commands::settings_with_commas, listed, shown,
};

/// Whether a line describes a topic or a partition.
pub(super) fn is_of_topic(line: &str) -> bool {
    line.trim_start().starts_with("Topic:")
        && (line.contains("PartitionCount:") || line.contains("Partition:"))
}

/// The word behind a label. Pasted text may have spaces in place of tabs.
fn field<'a>(line: &'a str, label: &str) -> Option<&'a str> {
    let word = line.split_once(label)?.1.split_whitespace().next()?;
    (!word.ends_with(':')).then_some(word)
}

fn ids(text: &str) -> Option<Vec<i32>> {
    text.split_terminator(',').map(|id| id.parse().ok()).collect()
}

pub(super) fn add_topics(
    text: &str,
    file: Option<&str>,
    cluster: &mut ExistingCluster,
) -> Result<(), PropertiesError> {
    let mut topics: Vec<(ExistingTopic, BTreeMap<u32, Vec<i32>>)> = Vec::new();
    let mut unread = Vec::new();
    for (line, number) in text.lines().zip(1..).filter(|(line, _)| !line.trim().is_empty()) {
        let place = Place::new(file, number);
        let line = &line.split(',').map(str::trim).collect::<Vec<_>>().join(",");
        let Some(name) = field(line, "Topic:").filter(|_| is_of_topic(line)) else {
            unread.push(place.to_string());
            continue;
        };
        let count = |label: &str| {
            let written = field(line, label).unwrap_or_default();
            written.parse::<u32>().map_err(|_| {
                place.error(format!("expected a number behind `{label}`, not `{}`", shown(written)))
            })
        };
        if line.contains("PartitionCount:") {
            let settings = line.split_once("Configs:").map_or("", |it| it.1.trim_start());
            let topic = ExistingTopic {
                name: name.to_owned(),
                partitions: Some(count("PartitionCount:")?),
                replication: Some(count("ReplicationFactor:")?),
                settings: settings_with_commas(
                    settings.split("MarkedForDeletion:").next().unwrap_or_default(),
                    &place,
                ),
                place,
                ..ExistingTopic::default()
            };
            topics.push((topic, BTreeMap::new()));
            continue;
        }
        let Some((_, partitions)) = topics.last_mut().filter(|(topic, _)| topic.name == name) else {
            let reason =
                "expected the line with `PartitionCount` first: describe the topics without a filter";
            return Err(place.error(reason));
        };
        let replicas = field(line, "Replicas:").and_then(ids);
        let mut replicas =
            replicas.ok_or_else(|| place.error("expected brokers behind `Replicas:`, such as 1,2,3"))?;
        if line.contains("Adding Replicas:") || line.contains("Removing Replicas:") {
            let removed = field(line, "Removing Replicas:").map_or(Some(Vec::new()), ids);
            let removed =
                removed.ok_or_else(|| place.error("expected brokers behind `Removing Replicas:`"))?;
            replicas.retain(|id| !removed.contains(id));
            cluster.note(format!("replicas of {} are moving. Here they have arrived", shown(name)));
        }
        partitions.insert(count("Partition:")?, replicas);
    }
    for (mut topic, partitions) in topics {
        if topic.partitions.is_some_and(|count| partitions.keys().copied().eq(0..count)) {
            topic.assign(partitions.into_values().collect());
        } else {
            cluster.note(format!(
                "{} lacks lines of partitions. Here the controller places its replicas",
                shown(&topic.name)
            ));
        }
        cluster.topics.push(topic);
    }
    if !unread.is_empty() {
        cluster.note(format!("about no topic, and not read: {}", listed(unread)));
    }
    Ok(())
}
