//! The racks of a cluster: how a scenario file writes them, and which broker is in which rack.

use std::{borrow::Cow, collections::BTreeMap, fmt};

use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::{
    Deserialize, Deserializer, Serialize, Serializer,
    de::{Error, SeqAccess, Visitor},
};
use trial_model::units::{NodeId, NodeRole, NodeSet};

use super::{
    file::{Client, Config, Scenario, Topology},
    values::{Bandwidth, Chance, Spread},
};

/// Kafka's key for the rack of a broker.
pub const BROKER_RACK: &str = "broker.rack";

/// Kafka's key for the rack of a consumer.
pub(crate) const CLIENT_RACK: &str = "client.rack";

/// The racks of all brokers: their number, or a name for each broker.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Racks {
    /// So many racks, called `a`, `b`, `c` … The brokers take them in turn.
    Count(u32),
    /// The rack of each broker, that of broker-1 first. An empty name stands for no rack.
    Names(Vec<String>),
}

impl Racks {
    /// The rack of the broker with this number, counted from 1.
    pub fn of(&self, nth: u32) -> Option<String> {
        let place = nth.checked_sub(1)?;
        match self {
            Racks::Count(count) => Some(letters(place.checked_rem(*count)?)),
            Racks::Names(names) => names.get(place as usize).cloned(),
        }
    }
}

/// Links within racks, or between them. Values that are left out are those of the network.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct RackLinks {
    /// Time that a message travels one way, such as `"2ms"`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub latency: Option<Spread>,
    /// Capacity of each link in each direction, such as `"10MB/s"`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub bandwidth: Option<Bandwidth>,
    /// Probability that a TCP segment is lost.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub loss: Option<Chance>,
}

impl Scenario {
    /// The nodes of each rack: its brokers, and the consumers whose `client.rack` it is.
    pub fn nodes_by_rack(&self) -> BTreeMap<String, NodeSet> {
        let mut racks: BTreeMap<String, NodeSet> = BTreeMap::new();
        let with_rack = |client: Client| Some((client.id, self.workload[client.actor].rack()?.to_owned()));
        let clients = self.clients().into_iter().filter_map(with_rack);
        for (node, rack) in self.topology.racks().chain(clients).filter(|(_, rack)| !rack.is_empty()) {
            for role in self.topology.combined_nodes().roles(node) {
                racks.entry(rack.clone()).or_default().insert(role);
            }
        }
        racks
    }
}

/// The name of a rack by its place, counted from zero: `a` to `z`, then `aa`, `ab` …
fn letters(place: u32) -> String {
    let last = char::from(b'a' + (place % 26) as u8);
    match place / 26 {
        0 => last.into(),
        more => format!("{}{last}", letters(more - 1)),
    }
}

impl Topology {
    /// The rack in which a broker stands: the one that `racks` says, else its `broker.rack`. Faults and links go by it.
    pub fn rack_of(&self, broker: NodeId) -> Option<String> {
        self.place_of(broker).filter(|rack| !rack.is_empty()).or_else(|| self.broker_rack(broker))
    }

    /// The `broker.rack` of a broker: the rack that Kafka knows. It is the one that `racks` says, unless the configuration
    /// has another value. With an empty value, Kafka knows no rack.
    pub fn broker_rack(&self, broker: NodeId) -> Option<String> {
        let set = |config: &Config| config.get(BROKER_RACK).map(|setting| setting.0.trim().to_owned());
        let own = self.node_config.get(&broker.to_string()).and_then(set);
        let set = own.or_else(|| set(&self.broker_config)).or_else(|| self.place_of(broker));
        set.filter(|rack| !rack.is_empty())
    }

    fn place_of(&self, broker: NodeId) -> Option<String> {
        self.racks.as_ref()?.of(broker.nth()).filter(|_| broker.role() == NodeRole::Broker)
    }

    /// The rack of every broker that stands in one, in the order of brokers.
    pub fn racks(&self) -> impl Iterator<Item = (NodeId, String)> + '_ {
        (1..=self.brokers).map(NodeId::broker).filter_map(|broker| Some((broker, self.rack_of(broker)?)))
    }
}

impl<'de> Deserialize<'de> for Racks {
    fn deserialize<D: Deserializer<'de>>(d: D) -> Result<Self, D::Error> {
        struct Either;
        impl<'de> Visitor<'de> for Either {
            type Value = Racks;
            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("a number of racks such as 3, or the rack of each broker: [\"a\", \"a\", \"b\"]")
            }
            fn visit_u64<E: Error>(self, count: u64) -> Result<Racks, E> {
                Ok(Racks::Count(u32::try_from(count).unwrap_or(u32::MAX)))
            }
            fn visit_seq<A: SeqAccess<'de>>(self, mut list: A) -> Result<Racks, A::Error> {
                let mut names = Vec::new();
                while let Some(name) = list.next_element()? {
                    names.push(name);
                }
                Ok(Racks::Names(names))
            }
        }
        d.deserialize_any(Either)
    }
}

impl Serialize for Racks {
    fn serialize<S: Serializer>(&self, s: S) -> Result<S::Ok, S::Error> {
        match self {
            Racks::Count(count) => s.serialize_u32(*count),
            Racks::Names(names) => names.serialize(s),
        }
    }
}

impl JsonSchema for Racks {
    fn schema_name() -> Cow<'static, str> {
        "Racks".into()
    }
    fn json_schema(_: &mut SchemaGenerator) -> Schema {
        json_schema!({
            "description": "a number of racks, which the brokers take in turn, or the rack of each broker",
            "anyOf": [
                { "type": "integer", "minimum": 1 },
                { "type": "array", "items": { "type": "string" } }
            ]
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The rack of each broker, and its `broker.rack`; `-` for none.
    fn racks_of(topology: &str) -> [String; 2] {
        let topology: Topology = serde_json::from_str(topology).expect("the topology is valid");
        let of_all = |rack: &dyn Fn(NodeId) -> Option<String>| {
            let rack = |nth| rack(NodeId::broker(nth)).unwrap_or_else(|| "-".into());
            (1..=topology.brokers).map(rack).collect::<Vec<_>>().join(" ")
        };
        [of_all(&|node| topology.rack_of(node)), of_all(&|node| topology.broker_rack(node))]
    }

    #[test]
    fn brokers_take_racks_in_turn() {
        let racks = racks_of(r#"{ "controllers": 1, "brokers": 4, "racks": 3 }"#);
        assert_eq!(racks, ["a b c a", "a b c a"]);
        assert_eq!([0, 25, 26, 27, 701, 702].map(letters), ["a", "z", "aa", "ab", "zz", "aaa"]);
    }

    #[test]
    fn a_setting_hides_a_rack_from_kafka_but_not_from_faults() {
        let racks = racks_of(
            r#"{ "controllers": 1, "brokers": 3, "racks": ["x", "x", "y"],
                 "node_config": { "broker-2": { "broker.rack": "own" } } }"#,
        );
        assert_eq!(racks, ["x x y", "x own y"]);
        let racks = racks_of(
            r#"{ "controllers": 1, "brokers": 2, "racks": 2, "broker_config": { "broker.rack": "" } }"#,
        );
        assert_eq!(racks, ["a b", "- -"]);
        let racks = racks_of(
            r#"{ "controllers": 1, "brokers": 2, "broker_config": { "broker.rack": "all" },
                 "node_config": { "broker-2": { "broker.rack": "" } } }"#,
        );
        assert_eq!(racks, ["all -", "all -"]);
    }
}
