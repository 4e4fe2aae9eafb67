//! What requests cost the servers: how long their threads work on them.

use std::{collections::BTreeMap, fmt};

use schemars::{JsonSchema, Schema, json_schema};
use serde::{
    Deserialize, Deserializer, Serialize, Serializer,
    de::{Error, MapAccess, Visitor, value::MapAccessDeserializer},
};
use trial_model::threads;

use super::{names::Api, values::Span};

/// The names of the presets with their values. `tests/likeness/costs --record` measures them and writes the file.
const PRESETS: [(&str, &str); 1] = [("kafka-4.3.1", include_str!("presets/kafka-4.3.1.json"))];

/// Costs that were measured on a real Kafka, by their name: `kafka-4.3.1`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Preset(usize);

impl Preset {
    /// All presets.
    pub fn all() -> impl Iterator<Item = Preset> {
        (0..PRESETS.len()).map(Preset)
    }

    /// Its name in scenarios.
    pub fn name(self) -> &'static str {
        PRESETS[self.0].0
    }

    fn costs(self) -> RequestCosts {
        serde_json::from_str(PRESETS[self.0].1).expect("a preset is valid: a test reads it")
    }
}

/// How long the threads of brokers and controllers work on requests. With this section, even an empty one, they have
/// `num.network.threads`, `num.io.threads` and a queue of `queued.max.requests`. A thread that writes waits for its disk.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default, remote = "Self")]
#[schemars(!remote, transform = or_only_a_preset)]
pub struct RequestCosts {
    /// Measured costs, such as `"kafka-4.3.1"`. They hold for every value that this section leaves out.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub preset: Option<Preset>,
    /// Reading a request or sending a response, by a network thread. Default: nothing.
    #[serde(skip_serializing_if = "Cost::is_left_out")]
    pub network: Cost,
    /// The work of a request handler, by request: `{ "PRODUCE": { "each": "100us", "per_mb": "2ms" } }`.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub handlers: BTreeMap<Api, Cost>,
    /// The work of a request handler on all other requests. Default: nothing.
    #[serde(skip_serializing_if = "Cost::is_left_out")]
    pub others: Cost,
}

/// How long a thread works on a message.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct Cost {
    /// For each message, such as `"50us"`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub each: Option<Span>,
    /// For each MiB of the message, such as `"1ms"`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub per_mb: Option<Span>,
}

impl Cost {
    fn is_left_out(&self) -> bool {
        *self == Cost::default()
    }

    /// The same for the nodes, with the values of `preset` for those that are left out.
    fn over(self, preset: Cost) -> threads::Cost {
        let time = |own: Option<Span>, preset| own.or(preset).unwrap_or_default().0;
        threads::Cost { each: time(self.each, preset.each), per_mib: time(self.per_mb, preset.per_mb) }
    }
}

impl RequestCosts {
    /// The same for the nodes.
    pub fn in_model(&self) -> threads::RequestCosts {
        let preset = self.preset.map(Preset::costs).unwrap_or_default();
        let mut handlers: BTreeMap<Api, Cost> = preset.handlers.clone();
        handlers.extend(&self.handlers);
        let of_preset = |api: &Api| preset.handlers.get(api).copied().unwrap_or(preset.others);
        threads::RequestCosts {
            network: self.network.over(preset.network),
            others: self.others.over(preset.others),
            handling: handlers.iter().map(|(api, cost)| (api.0, cost.over(of_preset(api)))).collect(),
        }
    }
}

impl<'de> Deserialize<'de> for RequestCosts {
    fn deserialize<D: Deserializer<'de>>(d: D) -> Result<Self, D::Error> {
        struct Either;
        impl<'de> Visitor<'de> for Either {
            type Value = RequestCosts;
            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                write!(f, "a preset such as \"{}\", or an object with costs", PRESETS[0].0)
            }
            fn visit_str<E: Error>(self, name: &str) -> Result<RequestCosts, E> {
                Ok(RequestCosts { preset: Some(name.parse().map_err(E::custom)?), ..RequestCosts::default() })
            }
            fn visit_map<A: MapAccess<'de>>(self, fields: A) -> Result<RequestCosts, A::Error> {
                // The derived function: `remote = "Self"` makes it one of the type, and not of the trait.
                RequestCosts::deserialize(MapAccessDeserializer::new(fields))
            }
        }
        d.deserialize_any(Either)
    }
}

impl Serialize for RequestCosts {
    fn serialize<S: Serializer>(&self, s: S) -> Result<S::Ok, S::Error> {
        RequestCosts::serialize(self, s)
    }
}

/// Lets the schema accept the name of a preset in place of the object.
fn or_only_a_preset(schema: &mut Schema) {
    let about = schema.remove("description");
    *schema = json_schema!({ "description": about, "anyOf": [{ "$ref": "#/$defs/Preset" }, schema] });
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use trial_model::protocol::ApiKey;

    use super::*;

    fn costs(text: &str) -> threads::RequestCosts {
        let costs: RequestCosts = serde_json::from_str(text).expect("the costs are valid");
        let written = serde_json::to_string(&costs).expect("they can be written");
        assert_eq!(serde_json::from_str::<RequestCosts>(&written).ok().as_ref(), Some(&costs));
        costs.in_model()
    }

    fn of(costs: &threads::RequestCosts, api: ApiKey) -> Option<threads::Cost> {
        costs.handling.iter().find(|(known, _)| *known == api).map(|(_, cost)| *cost)
    }

    #[test]
    fn every_preset_has_costs_by_request_and_by_size() {
        for preset in Preset::all() {
            let costs = costs(&format!("{:?}", preset.name()));
            let produce = of(&costs, ApiKey::Produce).unwrap_or_default();
            let times =
                [costs.network.each, costs.network.per_mib, costs.others.each, produce.each, produce.per_mib];
            assert!(!times.contains(&Duration::ZERO), "{}: {costs:?}", preset.name());
        }
    }

    #[test]
    fn a_single_value_overrides_that_of_the_preset() {
        let preset = costs(r#""kafka-4.3.1""#);
        assert_eq!(costs(r#"{ "preset": "kafka-4.3.1" }"#), preset);
        let own = costs(
            r#"{ "preset": "kafka-4.3.1", "network": { "per_mb": "0s" },
                 "handlers": { "PRODUCE": { "each": "1s" }, "VOTE": { "per_mb": "2s" } } }"#,
        );
        let second = Duration::from_secs(1);
        assert_eq!(own.network, threads::Cost { per_mib: Duration::ZERO, ..preset.network });
        assert_eq!(
            of(&own, ApiKey::Produce),
            of(&preset, ApiKey::Produce).map(|it| threads::Cost { each: second, ..it })
        );
        assert_eq!(of(&own, ApiKey::Vote), Some(threads::Cost { per_mib: 2 * second, ..preset.others }));
        assert_eq!((of(&own, ApiKey::Fetch), own.others), (of(&preset, ApiKey::Fetch), preset.others));
    }
}
