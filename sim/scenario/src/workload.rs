//! The clients of a scenario, and what they do. `processor` has those that read and write.

use std::{borrow::Cow, fmt};

use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::{Deserialize, Deserializer, Serialize, Serializer, de::Visitor};

use super::{
    file::{Config, one},
    names::PartitionName,
    operations::AdminAction,
    processor::Processor,
    program::Program,
    services::{HttpClient, HttpStub, SchemaRegistry},
    share_consumer::ShareConsumer,
    transactions::Transactions,
    values::{Chance, Rate, Size, Span},
};

/// One or more clients of the same kind.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Actor {
    /// Clients that send records.
    Producer(Producer),
    /// Clients that read records, alone or in a consumer group.
    Consumer(Consumer),
    /// A client that changes the cluster: creates topics, elects leaders …
    Admin(Admin),
    /// Applications that write a result to a topic for each record that they read.
    Processor(Processor),
    /// Your own program, unmodified, with its real Kafka client. The scenario then starts commands, as a script does.
    Program(Program),
    /// Members of a share group: they take single records, and acknowledge each.
    ShareConsumer(ShareConsumer),
    /// A client that sends HTTP requests to your programs.
    HttpClient(HttpClient),
    /// An HTTP server that stands in for an outside API.
    HttpStub(HttpStub),
    /// A schema registry for your programs.
    SchemaRegistry(SchemaRegistry),
}

impl Actor {
    /// The actor's name.
    pub fn name(&self) -> &str {
        match self {
            Actor::Producer(it) => &it.name,
            Actor::Consumer(it) => &it.name,
            Actor::Admin(it) => &it.name,
            Actor::Processor(it) => &it.name,
            Actor::Program(it) => &it.name,
            Actor::ShareConsumer(it) => &it.name,
            Actor::HttpClient(it) => &it.name,
            Actor::HttpStub(it) => &it.name,
            Actor::SchemaRegistry(it) => &it.name,
        }
    }

    /// The user of its clients, if the scenario names one.
    pub fn user(&self) -> Option<&str> {
        match self {
            Actor::Producer(it) => it.user.as_deref(),
            Actor::Consumer(it) => it.user.as_deref(),
            Actor::Admin(it) => it.user.as_deref(),
            Actor::Processor(it) => it.user.as_deref(),
            Actor::Program(it) => it.user.as_deref(),
            Actor::ShareConsumer(it) => it.user.as_deref(),
            Actor::HttpClient(_) | Actor::HttpStub(_) | Actor::SchemaRegistry(_) => None,
        }
    }

    /// The name of one of the actor's processes, counted from zero.
    pub fn process(&self, nth: u32) -> String {
        if self.count() == 1 && nth == 0 {
            self.name().into()
        } else {
            format!("{}-{}", self.name(), nth + 1)
        }
    }

    /// How many client processes the actor has.
    pub fn count(&self) -> u32 {
        match self {
            Actor::Producer(it) => it.count,
            Actor::Consumer(it) => it.count,
            Actor::Admin(_) | Actor::HttpClient(_) | Actor::HttpStub(_) | Actor::SchemaRegistry(_) => 1,
            Actor::Processor(it) => it.count,
            Actor::Program(it) => it.count,
            Actor::ShareConsumer(it) => it.count,
        }
    }
}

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
    pub input: Option<Box<super::input::Input>>,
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
    pub peaks: Vec<super::peaks::Peak>,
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

/// Clients that read records, alone or as members of a consumer group.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Consumer {
    /// Name of the client. If `count` is more than one, `c` becomes c-1, c-2 …
    pub name: String,
    /// The user that ACLs and quotas know the clients as. Default: `name` with SASL or client certificates, else `"ANONYMOUS"`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub user: Option<String>,
    /// Number of clients. Each reads all records, or its share if they are in a group. Default: 1.
    #[serde(default = "one")]
    pub count: u32,
    /// The topic to read, with all its partitions.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub topic: Option<String>,
    /// Single partitions to read in place of `topic`: `["orders-0", "orders-2"]`. An empty list waits for an `assign`
    /// step.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub partitions: Option<Vec<PartitionName>>,
    /// Makes the clients members of this consumer group (`group.id`). The group shares the partitions among its
    /// members, and reading continues at the committed offsets.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub group: Option<String>,
    /// Topics that the members of a group read, if there are several. Use it in place of `topic`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub topics: Vec<String>,
    /// A regular expression, such as `"orders-.*"`: the members of a group read all topics that match. Use it in place
    /// of `topic`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub pattern: Option<String>,
    /// Makes the client a static member with this `group.instance.id`. If `count` is more than one, `till` becomes
    /// till-1, till-2 …
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub instance: Option<String>,
    /// Time that the application needs for a record before it polls again. Default: none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub per_record: Option<Span>,
    /// When the members of a group commit their offsets. Default: `"auto"`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub commits: Option<CommitPolicy>,
    /// Where to begin. Members of a group continue at their committed offset if there is one. Default: `"earliest"`.
    #[serde(default)]
    pub from: Start,
    /// What the application does at given times: seek, pause, commit …
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub steps: Vec<ConsumerStep>,
    /// Kafka consumer configuration, such as `"max.poll.records": 100`.
    #[serde(default)]
    pub config: Config,
}

/// When a member of a group commits its offsets.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum CommitPolicy {
    /// The client commits automatically, every `auto.commit.interval.ms` (`enable.auto.commit`).
    Auto,
    /// The application commits synchronously before it processes the records of a poll. After a crash, records may be
    /// skipped.
    Before,
    /// The application commits synchronously after it has processed the records of a poll. After a crash, records may
    /// be processed twice.
    After,
    /// The application commits after it has processed the records of a poll, and does not wait for the response.
    AfterAsync,
    /// The application does not commit. A `commit` step still does.
    Never,
}

/// Where a consumer begins to read.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Start {
    /// At the start of the log.
    #[default]
    Earliest,
    /// At the high watermark: only records that are written later.
    Latest,
    /// At this offset in every partition.
    Offset(u64),
    /// At the first record that was written at this time of the run, such as `"5s"`, or later.
    Time(Span),
}

/// An action of the consumer's application at a given time.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ConsumerStep {
    /// Time of the run, such as `"4s"`.
    pub at: Span,
    /// The action.
    #[serde(rename = "do")]
    pub act: ConsumerAction,
}

/// An action of a consumer's application.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum ConsumerAction {
    /// Continues reading at a given offset.
    Seek(Seek),
    /// Continues reading at the first record of a given time or later.
    SeekToTime(SeekToTime),
    /// Continues reading at the start of the log.
    SeekToBeginning(OfPartitions),
    /// Continues reading at the high watermark.
    SeekToEnd(OfPartitions),
    /// Stops reading partitions until they are resumed.
    Pause(OfPartitions),
    /// Resumes reading of paused partitions.
    Resume(OfPartitions),
    /// Replaces the assignment: reads exactly these partitions.
    Assign(Assign),
    /// Asks the broker for the end offsets of partitions.
    EndOffset(OfPartitions),
    /// Commits the current positions. Only for members of a group.
    Commit(CommitNow),
    /// Stops polling for a while, as if a record took very long to process.
    Stall(Stall),
    /// Leaves the consumer group and stops reading.
    Unsubscribe(Nothing),
    /// Joins the consumer group again after `unsubscribe`.
    Subscribe(Nothing),
}

/// Commits the current positions.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct CommitNow {
    /// If true, the application waits for the response (`commitSync`). Default: false (`commitAsync`).
    #[serde(default)]
    pub sync: bool,
}

/// Stops polling for a while.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Stall {
    /// Time without a poll, such as `"10s"`.
    #[serde(rename = "for")]
    pub duration: Span,
}

/// An action without details: write `{}`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Nothing {}

/// Continues reading at a given offset.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Seek {
    /// The partition, such as `"orders-0"`.
    pub partition: PartitionName,
    /// The next offset to read.
    pub offset: u64,
}

/// Continues reading at a given time.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct SeekToTime {
    /// The partitions. Default: all that are assigned.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub partitions: Option<Vec<PartitionName>>,
    /// Time of the run, such as `"2s"`: reading continues at the first record written then or later.
    pub time: Span,
}

/// Some of the consumer's partitions.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct OfPartitions {
    /// The partitions. Default: all that are assigned.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub partitions: Option<Vec<PartitionName>>,
}

/// Replaces the assignment.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Assign {
    /// The partitions to read from now on. An empty list stops reading.
    pub partitions: Vec<PartitionName>,
}

/// A client that changes the cluster, at given times or at random.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Admin {
    /// Name of the client.
    pub name: String,
    /// The user that ACLs and quotas know the client as. Default: `name` with SASL or client certificates, else `"ANONYMOUS"`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub user: Option<String>,
    /// Operations at given times.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub steps: Vec<AdminStep>,
    /// Interval, such as `"2s"`, at which the client performs one of `ops`, until the chaos phase ends.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub every: Option<Span>,
    /// Operations to choose from at random. Needs `every`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub ops: Vec<AdminAction>,
}

/// An admin operation at a given time.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct AdminStep {
    /// Time of the run, such as `"4s"`.
    pub at: Span,
    /// The operation.
    #[serde(rename = "do")]
    pub act: AdminAction,
}

fn hundred_bytes() -> Size {
    Size(100)
}
