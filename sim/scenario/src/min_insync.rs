//! The value of `min.insync.replicas` for topics that do not set it.
//!
//! With eligible leader replicas (KIP-966), the value comes from the controllers. Without them, each broker uses its
//! own value.
//!
//! A scenario may set the key for brokers alone. Its controllers then start with the brokers' value, as they would
//! with one `server.properties` for all nodes.

use std::{collections::BTreeSet, ops::RangeInclusive};

use trial_model::{
    protocol::features::{ELIGIBLE_LEADERS, Feature},
    units::NodeId,
};

use super::file::{Config, Topology};

const KEY: &str = "min.insync.replicas";
const ELR: &str = "eligible.leader.replicas.enable";
/// Kafka's default.
const DEFAULT: u32 = 1;

/// The value for controllers without a value in the scenario. Returns `None` if the scenario does not set the key for
/// any node.
pub(crate) fn of_silent_controllers(topology: &Topology) -> Option<u32> {
    let (brokers, controllers) = (set_for_brokers(topology), set_for_controllers(topology));
    if brokers.iter().chain(&controllers).all(Option::is_none) {
        return None;
    }
    // If the brokers have different values, the controllers get the one in `broker_config`, or else Kafka's default.
    let same = Some(brokers).filter(|values| values.len() == 1).and_then(|mut values| values.pop_first()?);
    Some(same.or_else(|| value(&topology.broker_config)).unwrap_or(DEFAULT))
}

/// The smallest and the largest value that may apply. With eligible leader replicas, they differ if the controllers
/// have different values, because the value of the first active controller applies. Without eligible leader replicas,
/// they differ if the brokers have different values.
pub fn of_cluster(topology: &Topology) -> RangeInclusive<u32> {
    with_elr(topology, has_elr(topology))
}

/// The same, for a time at which the cluster has eligible leader replicas or has none.
pub fn with_elr(topology: &Topology, has_elr: bool) -> RangeInclusive<u32> {
    let (set, otherwise) = if has_elr {
        (set_for_controllers(topology), of_silent_controllers(topology))
    } else {
        (set_for_brokers(topology), None)
    };
    let values: BTreeSet<u32> = set.into_iter().map(|value| value.or(otherwise).unwrap_or(DEFAULT)).collect();
    values.first().copied().unwrap_or(DEFAULT)..=values.last().copied().unwrap_or(DEFAULT)
}

/// A note to the user if the scenario sets a value for brokers that has no effect.
pub fn note(topology: &Topology) -> Option<String> {
    let (least, most) = of_cluster(topology).into_inner();
    let other =
        set_for_brokers(topology).into_iter().flatten().find(|value| *value != least || least != most);
    let ignored = other.filter(|_| has_elr(topology))?;
    let decided = if least == most {
        format!("{least}, the controllers' value, holds for the whole cluster")
    } else {
        format!("controllers have {least} to {most}, and the first active one decides for the whole cluster")
    };
    Some(format!("`{KEY}={ignored}` of brokers has no effect: {decided}"))
}

/// Whether the cluster begins with eligible leader replicas. They need KRaft.
pub fn has_elr(topology: &Topology) -> bool {
    !topology.has_zookeeper()
        && Feature::named(ELIGIBLE_LEADERS)
            .is_some_and(|it| it.first_level(topology.first_metadata_version()) > 0)
        && topology.controller_config.get(ELR).is_none_or(|setting| setting.0 != "false")
}

fn set_for_brokers(topology: &Topology) -> BTreeSet<Option<u32>> {
    let nodes = (1..=topology.brokers).map(NodeId::broker);
    nodes.map(|node| set_for(topology, &topology.broker_config, node)).collect()
}

fn set_for_controllers(topology: &Topology) -> BTreeSet<Option<u32>> {
    let nodes = (1..=topology.voter_count()).map(NodeId::controller);
    nodes.map(|node| set_for(topology, &topology.controller_config, node)).collect()
}

fn set_for(topology: &Topology, common: &Config, node: NodeId) -> Option<u32> {
    topology.node_config.get(&node.to_string()).and_then(value).or_else(|| value(common))
}

fn value(config: &Config) -> Option<u32> {
    config.get(KEY)?.0.parse().ok()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    /// The results of `of_silent_controllers` and `of_cluster`, and whether there is a note.
    fn outcome(brokers: &str, controllers: &str, nodes: serde_json::Value) -> (Option<u32>, u32, u32, bool) {
        let config = |text: &str| match text {
            "" => json!({}),
            "no elr" => json!({ ELR: false }),
            value => json!({ KEY: value }),
        };
        let topology: Topology = serde_json::from_value(json!({
            "controllers": 2, "brokers": 2, "node_config": nodes,
            "broker_config": config(brokers), "controller_config": config(controllers),
        }))
        .expect("the topology is valid");
        let holds = of_cluster(&topology);
        (of_silent_controllers(&topology), *holds.start(), *holds.end(), note(&topology).is_some())
    }

    #[test]
    fn controllers_without_a_value_get_that_of_the_brokers() {
        assert_eq!(outcome("", "", json!({})), (None, 1, 1, false));
        assert_eq!(outcome("2", "", json!({})), (Some(2), 2, 2, false));
        assert_eq!(outcome("", "2", json!({})).1, 2);
        assert_eq!(outcome("1", "2", json!({})), (Some(1), 2, 2, true));
        let each = json!({ "broker-1": { KEY: 3 }, "broker-2": { KEY: 3 } });
        assert_eq!(outcome("", "", each), (Some(3), 3, 3, false));
    }

    #[test]
    fn controllers_get_the_common_value_if_brokers_differ() {
        let one = || json!({ "broker-1": { KEY: 3 } });
        assert_eq!(outcome("2", "", one()), (Some(2), 2, 2, true));
        assert_eq!(outcome("", "", one()), (Some(1), 1, 1, true));
        assert_eq!(
            outcome("2", "no elr", one()),
            (Some(2), 2, 3, false),
            "without ELR each node must use its own value"
        );
    }

    #[test]
    fn any_of_several_controllers_may_decide() {
        let one = json!({ "controller-2": { KEY: 3 } });
        assert_eq!(outcome("2", "", one), (Some(2), 2, 3, true));
    }
}
