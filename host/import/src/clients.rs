//! Gives the settings in a client's properties to producers, to consumers, or to both.

use trial_model::config::{KeyOwner, KeySupport};

use super::{ExistingCluster, WrittenSetting, variables};

pub(super) const OWNERS: [KeyOwner; 2] = [KeyOwner::Producer, KeyOwner::Consumer];

/// Whether this kind of client has the key in Kafka 4.3.
pub(super) fn has(owner: KeyOwner, key: &str) -> bool {
    matches!(owner.support(key), KeySupport::Simulated | KeySupport::NotSimulated)
}

pub(super) fn is_only_of_clients(key: &str) -> bool {
    OWNERS.iter().any(|owner| has(*owner, key)) && !variables::is_kafkas(key)
}

/// The name of a file decides if brokers and clients have all its keys, such as `request.timeout.ms`.
pub(super) fn is_named_as_one(name: &str, settings: &[WrittenSetting]) -> bool {
    let is_shared = |it: &WrittenSetting| OWNERS.iter().any(|owner| has(*owner, &it.key));
    ["producer", "consumer", "client"].iter().any(|word| name.contains(word))
        && !settings.is_empty()
        && settings.iter().all(is_shared)
}

/// A file is for the kind of client whose own keys it has. Without such keys its name decides, or it is for both.
pub(super) fn add(settings: &[WrittenSetting], name: &str, cluster: &mut ExistingCluster) {
    let is_only_of = |own, other| settings.iter().any(|it| has(own, &it.key) && !has(other, &it.key));
    let [producer, consumer] = OWNERS;
    let (produces, consumes) = match (is_only_of(producer, consumer), is_only_of(consumer, producer)) {
        (false, false) => {
            (!name.contains("consumer"), !name.contains("producer") || name.contains("consumer"))
        }
        found => found,
    };
    for (owner, is_meant) in [(producer, produces), (consumer, consumes)] {
        settings
            .iter()
            .filter(|_| is_meant)
            .for_each(|setting| cluster.add_to_client(owner, setting, produces && consumes));
    }
}

impl ExistingCluster {
    /// Gives a setting to the producers or the consumers. One that `is_shared` is skipped if only the other kind has it.
    pub(super) fn add_to_client(&mut self, owner: KeyOwner, setting: &WrittenSetting, is_shared: bool) {
        let all = if owner == KeyOwner::Producer { &mut self.producer } else { &mut self.consumer };
        let all = all.get_or_insert_default();
        if is_shared && !has(owner, &setting.key) && OWNERS.iter().any(|other| has(*other, &setting.key)) {
            return;
        }
        let mut setting = setting.clone();
        let short = |class: &str| match class.trim().strip_prefix("org.apache.kafka.clients.consumer.") {
            Some("RangeAssignor") => "range".to_owned(),
            Some("RoundRobinAssignor") => "roundrobin".to_owned(),
            Some("StickyAssignor") => "sticky".to_owned(),
            Some("CooperativeStickyAssignor") => "cooperative-sticky".to_owned(),
            _ => class.to_owned(),
        };
        match setting.key.as_str() {
            "partition.assignment.strategy" => {
                setting.value = setting.value.split(',').map(short).collect::<Vec<_>>().join(",")
            }
            "partitioner.class"
                if setting.value == "org.apache.kafka.clients.producer.RoundRobinPartitioner" =>
            {
                (setting.key, setting.value) = ("partitioner".into(), "round_robin".into());
            }
            _ => {}
        }
        all.retain(|earlier| earlier.key != setting.key);
        all.push(setting);
    }
}
