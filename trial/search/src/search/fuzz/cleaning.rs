//! Turns on log compaction in some drawn clusters.
//!
//! The seed decides whether a cluster gets compaction. With groups, their offsets topic is compacted, and sometimes an
//! ordinary topic, too. Without groups, an ordinary topic is compacted. The records of that topic get keys, and some
//! may be tombstones. Clusters without compaction are drawn exactly as if this file did not exist.

use serde_json::{Value, json};
use trial_model::config::{DrawSet, TopicConfig};

use super::{dice::Dice, draw::Shape};

/// One in this many seeds without groups compacts a topic.
const ONE_IN: u64 = 6;
/// One in this many seeds with groups compacts.
const WITH_GROUPS_ONE_IN: u64 = 6;

/// Turns on compaction in a drawn scenario, if its seed says so.
pub fn add_cleaning(scenario: &mut Value, shape: &Shape, groups: bool, dice: &mut Dice) {
    if !dice.one_in(if groups { WITH_GROUPS_ONE_IN } else { ONE_IN }) {
        return;
    }
    // Cleaning a segment takes six flushes and renames. On a slow disk, small segments would keep the cleaner
    // busy all the time.
    let is_slow = scenario["topology"]["disk"].as_object().is_some_and(|disk| !disk.is_empty());
    let (segments, rests): ([u64; 2], [u64; 3]) = match is_slow {
        true => ([8_000, 20_000], [1_000, 1_000, 3_000]),
        false => ([1_500, 4_000], [100, 300, 1_000]),
    };
    if let Some(config) = scenario["topology"]["broker_config"].as_object_mut() {
        config.insert("log.cleaner.backoff.ms".into(), dice.one(&rests).into());
        config.insert("log.cleaner.min.cleanable.ratio".into(), dice.one(&["0", "0.1", "0.5"]).into());
        if groups {
            config.insert("offsets.topic.segment.bytes".into(), dice.one(&segments).into());
        }
    }
    if !groups || dice.one_in(2) {
        compact(scenario, shape, segments, dice);
    }
}

/// Compacts the first topic. All its records get keys, because a compacted topic refuses records without one.
fn compact(scenario: &mut Value, shape: &Shape, segments: [u64; 2], dice: &mut Dice) {
    let topic = shape.topics[0].name;
    let count: u64 = dice.one(&[3, 8, 40]);
    let deletes = dice.one_in(2);
    for actor in scenario["workload"].as_array_mut().into_iter().flatten() {
        // An admin client that creates the topic again must create it compacted.
        let ops = actor.pointer_mut("/admin/ops").and_then(Value::as_array_mut);
        for op in ops.into_iter().flatten() {
            let again = op.get_mut("create_topic").filter(|it| it["name"] == topic);
            again.into_iter().for_each(|again| again["config"]["cleanup.policy"] = "compact".into());
        }
        let Some(producer) = actor.get_mut("producer").filter(|it| it["topic"] == topic) else { continue };
        producer["keys"] = json!({ "uniform": { "count": count } });
        if deletes {
            producer["tombstones"] = "1/5".into();
        }
    }
    let topics = scenario["topology"]["topics"].as_array_mut().into_iter().flatten();
    for known in topics.filter(|it| it["name"] == topic) {
        let Some(config) = known["config"].as_object_mut() else { continue };
        // With `retention.bytes`, both policies apply.
        let policy = if config.contains_key("retention.bytes") { "compact,delete" } else { "compact" };
        config.insert("cleanup.policy".into(), policy.into());
        config.insert("segment.bytes".into(), dice.one(&segments).into());
        config.extend(dice.settings_of(3, DrawSet::Compacted, TopicConfig::KEYS));
        // `__consumer_offsets` keeps its default. With a short time, a replica that fetches too slowly would miss
        // tombstones that are already deleted. Kafka permits that.
        config.extend(dice.setting(TopicConfig::KEYS, "delete.retention.ms"));
    }
}
