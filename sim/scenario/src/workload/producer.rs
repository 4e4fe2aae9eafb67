//! `producer`: clients that send records.

use std::{borrow::Cow, fmt};

use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::{Deserialize, Deserializer, Serialize, Serializer, de::Visitor};

use super::{AboutActor, ActorKind, ActorParts, RunsAs};
use crate::{
    file::{Config, one},
    input::{Input, Sender, Target},
    peaks::Peak,
    transactions::Transactions,
    values::{Chance, Rate, Size, Span},
};

/// Clients that send records.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Producer {
    /// Name of the client. If `count` is more than one, `p` becomes p-1, p-2 …
    pub name: String,
    /// The user that ACLs and quotas know the clients as. Default: `name` with SASL or client certificates, else `"ANONYMOUS"`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub user: Option<String>,
    /// Number of clients. Default: 1.
    #[serde(default = "one")]
    pub count: u32,
    /// The topic to send to.
    pub topic: String,
    /// The partition to send to. If left out, the producer's partitioner chooses.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub partition: Option<u32>,
    /// Replicas that must have a record before it counts as sent: `"all"`, `"1"` or `"0"`. Default: `"all"`.
    #[serde(default)]
    pub acks: Acks,
    /// Whether the producer is idempotent (`enable.idempotence`), so that retries make no duplicates. Default: true,
    /// unless `acks` rules it out.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub idempotent: Option<bool>,
    /// Unanswered requests per broker (`max.in.flight.requests.per.connection`). Default: 5, as in Kafka.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub max_in_flight: Option<u32>,
    /// Records that each of the clients sends, such as `"400/s"`.
    pub rate: Rate,
    /// Keys, values and headers that your programs can parse, such as `{ "samples": "orders.jsonl" }`. If left out, a value is
    /// the record's name.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub input: Option<Box<Input>>,
    /// How keys are chosen. If left out, records have no key.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub keys: Option<Keys>,
    /// Share of records that are tombstones: they have a key and no value, as compacted topics use to delete a key.
    /// Such a record carries its name in a header, so that checks can recognize it. Default: none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub tombstones: Option<Chance>,
    /// Size of a value, such as `"1KiB"`. Default: `"100B"`.
    #[serde(default = "hundred_bytes")]
    pub size: Size,
    /// Headers of every record, in this order. A key may appear twice.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub headers: Vec<Header>,
    /// Each client stops after this many records. Unlimited if left out.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub records: Option<u64>,
    /// Makes the clients send their records in transactions, such as `{ "records": 10, "abort": 0.1 }`. The
    /// `transactional.id` of a client is its name, unless `config` sets another: then all `count` clients have that one.
    /// The process of such a client starts at the time `from`, and fences an earlier producer with the same
    /// `transactional.id`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub transactions: Option<Transactions>,
    /// Times with another rate, such as `[{ "at": "60s", "for": "30s", "rate": "500/s" }]`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub peaks: Vec<Peak>,
    /// Time of the run at which the clients begin to send. Default: `"0s"`.
    #[serde(default)]
    pub from: Span,
    /// Time of the run at which they stop. Default: the end of the chaos phase.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub until: Option<Span>,
    /// Kafka producer configuration, such as `"linger.ms": 5`.
    #[serde(default)]
    pub config: Config,
}

impl ActorKind for Producer {
    fn about() -> AboutActor {
        AboutActor { runs_as: RunsAs::Model, is_load: true, is_stub: false }
    }

    fn name(&self) -> &str {
        &self.name
    }

    fn count(&self) -> u32 {
        self.count
    }

    fn user(&self) -> Option<&str> {
        self.user.as_deref()
    }

    fn output_topic(&self) -> Option<&str> {
        Some(&self.topic)
    }

    fn has_transactions(&self) -> bool {
        self.transactions.is_some()
    }

    fn producer_config(&self) -> Option<&Config> {
        Some(&self.config)
    }

    fn rate(&self) -> Option<Rate> {
        Some(self.rate)
    }

    fn sender(&self) -> Option<Sender<'_>> {
        Some(Sender { input: Some(self.input.as_deref()?), target: Target::Topic(&self.topic) })
    }

    fn parts(&mut self) -> ActorParts<'_> {
        ActorParts {
            user: Some(&mut self.user),
            count: Some(&mut self.count),
            configs: vec![&mut self.config],
        }
    }

    fn drop_topic(&mut self, topic: &str) -> bool {
        self.topic != topic
    }
}

/// Replicas that must have a record before the producer counts it as sent (`acks`).
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Acks {
    /// All in-sync replicas.
    #[default]
    All,
    /// The leader.
    Leader,
    /// None: the producer does not wait for an answer.
    None,
}

impl Acks {
    /// The value as Kafka's configuration spells it.
    pub const fn name(self) -> &'static str {
        match self {
            Acks::All => "all",
            Acks::Leader => "1",
            Acks::None => "0",
        }
    }
}

impl Serialize for Acks {
    fn serialize<S: Serializer>(&self, s: S) -> Result<S::Ok, S::Error> {
        s.serialize_str(self.name())
    }
}

/// Also reads Kafka's other name for `all`, which is `-1`, and numbers without quotes.
impl<'de> Deserialize<'de> for Acks {
    fn deserialize<D: Deserializer<'de>>(d: D) -> Result<Self, D::Error> {
        struct Text;
        impl Visitor<'_> for Text {
            type Value = Acks;
            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("\"all\", \"1\" or \"0\"")
            }
            fn visit_str<E: serde::de::Error>(self, text: &str) -> Result<Acks, E> {
                match text.trim() {
                    "all" | "-1" => Ok(Acks::All),
                    "1" => Ok(Acks::Leader),
                    "0" => Ok(Acks::None),
                    _ => Err(E::unknown_variant(text, &["all", "1", "0"])),
                }
            }
            fn visit_i64<E: serde::de::Error>(self, number: i64) -> Result<Acks, E> {
                self.visit_str(&number.to_string())
            }
            fn visit_u64<E: serde::de::Error>(self, number: u64) -> Result<Acks, E> {
                self.visit_str(&number.to_string())
            }
        }
        d.deserialize_any(Text)
    }
}

impl JsonSchema for Acks {
    fn schema_name() -> Cow<'static, str> {
        "Acks".into()
    }
    fn json_schema(_: &mut SchemaGenerator) -> Schema {
        json_schema!({
            "description": "Replicas that must have a record before the producer counts it as sent (`acks`).",
            "oneOf": [
                { "const": "all", "description": "All in-sync replicas." },
                { "const": "1", "description": "The leader." },
                { "const": "0", "description": "None: the producer does not wait for a response." },
                { "enum": ["-1", -1, 1, 0], "description": "Kafka's other spellings. -1 is `all`." }
            ]
        })
    }
}

/// How the keys of records are chosen. The keys are `k-0`, `k-1` …
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Keys {
    /// All keys are equally frequent.
    Uniform(KeyCount),
    /// The n-th key has the weight 1/n, so that the first keys are frequent and the last ones rare.
    Zipf(KeyCount),
    /// All keys in turn: `k-0`, `k-1` … and again from `k-0`.
    Cycle(KeyCount),
    /// `nemesis.explore` chooses few, many, hot or unique keys. Without it, 100 keys are equally frequent.
    Any,
}

/// How many keys there are.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct KeyCount {
    /// Number of different keys, such as `64`.
    pub count: u32,
}

/// A record header.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Header {
    /// Key of the header.
    pub key: String,
    /// Value of the header.
    pub value: String,
}

fn hundred_bytes() -> Size {
    Size(100)
}
