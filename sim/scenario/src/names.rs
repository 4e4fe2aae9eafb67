//! How a scenario names nodes, partitions, events, requests, bugs, checks and settings.

use std::{
    borrow::Cow,
    collections::BTreeSet,
    fmt,
    str::FromStr,
    sync::{Mutex, PoisonError},
};

use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::{
    Deserialize, Deserializer, Serialize, Serializer,
    de::{Error as _, Visitor},
};
use trial_model::{
    event::EventKind,
    museum::Bug,
    printable::printable,
    protocol::{ApiKey, ErrorCode, NamedPartition, api::Party},
    security::{Mechanism, Operation, SecurityProtocol},
    units::{NodeId, NodeRole},
};

use super::node_sets::SetKind;
use super::{
    request_costs::Preset,
    values::{bare_number, in_a_string},
};

/// A partition, named by its topic and number: `orders-0`.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct PartitionName {
    /// The topic's name.
    pub topic: String,
    /// The partition's number within the topic.
    pub partition: u32,
}

impl PartitionName {
    /// The partition as clients name it.
    pub fn named(&self) -> NamedPartition {
        NamedPartition { topic: self.topic.as_str().into(), partition: self.partition }
    }
}

impl FromStr for PartitionName {
    type Err = String;
    fn from_str(text: &str) -> Result<PartitionName, String> {
        let wrong =
            || format!("`{text}` is not a partition: write its topic and its number, such as \"orders-0\"");
        let (topic, number) = text.rsplit_once('-').ok_or_else(wrong)?;
        let partition = number.parse().map_err(|_| wrong())?;
        if topic.is_empty() || number.starts_with('+') {
            return Err(wrong());
        }
        Ok(PartitionName { topic: topic.into(), partition })
    }
}

impl fmt::Display for PartitionName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}-{}", self.topic, self.partition)
    }
}

in_a_string!(PartitionName, "^[a-zA-Z0-9._-]+-[0-9]+$", "a partition: \"orders-0\"");

/// A kind of node that a selector can draw from.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum NodeKind {
    /// Brokers.
    Brokers,
    /// Controllers. With ZooKeeper, its servers.
    Controllers,
    /// Clients.
    Clients,
    /// Brokers and controllers.
    Servers,
    /// All nodes.
    Nodes,
    /// Servers of ZooKeeper. Under KRaft, the controllers.
    ZooKeepers,
}

impl From<Party> for NodeKind {
    fn from(party: Party) -> NodeKind {
        match party {
            Party::Brokers => NodeKind::Brokers,
            Party::Controllers => NodeKind::Controllers,
            Party::Clients => NodeKind::Clients,
            Party::Servers => NodeKind::Servers,
        }
    }
}

impl NodeKind {
    /// Each kind with its name in the singular (`any:broker`) and in the plural (`all:brokers`).
    const NAMES: [(NodeKind, &str, &str); 6] = [
        (NodeKind::Brokers, "broker", "brokers"),
        (NodeKind::Controllers, "controller", "controllers"),
        (NodeKind::ZooKeepers, "zookeeper", "zookeepers"),
        (NodeKind::Clients, "client", "clients"),
        (NodeKind::Servers, "server", "servers"),
        (NodeKind::Nodes, "node", "nodes"),
    ];

    /// Whether a node is of this kind.
    pub fn has(self, node: NodeId) -> bool {
        match self {
            NodeKind::Nodes => true,
            NodeKind::Brokers => node.role() == NodeRole::Broker,
            NodeKind::Controllers | NodeKind::ZooKeepers => node.role() == NodeRole::Controller,
            NodeKind::Clients => node.role() == NodeRole::Client,
            NodeKind::Servers => node.role() != NodeRole::Client,
        }
    }
}

/// Names one or more nodes, directly or by their role. Roles are resolved when the fault begins. If one node is wanted
/// and several fit, the seed draws one.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Selector {
    /// `broker-2`: a broker by its number.
    Broker(u32),
    /// `controller-1`: a controller by its number. With ZooKeeper, that server of ZooKeeper.
    Controller(u32),
    /// `p1`: a client by its name.
    Client(String),
    /// `leader:orders-0`: the leader of a partition, by the committed metadata.
    Leader(PartitionName),
    /// `follower:orders-0`: one follower, drawn.
    Follower(PartitionName),
    /// `followers:orders-0`: all followers.
    Followers(PartitionName),
    /// `isr:orders-0`: all in-sync replicas.
    Isr(PartitionName),
    /// `controller:active`: the active controller.
    ActiveController,
    /// `controller:standby`: a controller that is not active, drawn.
    StandbyController,
    /// `coordinator:billing`: the coordinator of a consumer group.
    Coordinator(String),
    /// `any:broker`: one node of a kind, drawn from those that the fault does not already name.
    Any(NodeKind),
    /// `all:brokers`: all nodes of a kind.
    All(NodeKind),
    /// `rack:a`: all brokers of a rack.
    Rack(String),
    /// `all:rack-of:leader:orders-0`: all brokers in the racks of the selected brokers, and these brokers.
    RackOf(Box<Selector>),
    /// `victim:kill-leader`: the nodes that the named fault hit last.
    Victim(String),
    /// `rest`: in a cut, all nodes that no other side names.
    Rest,
    /// `zookeeper-1`: a server of ZooKeeper by its number. Under KRaft, that controller. A client of this name wins.
    ZooKeeper(u32),
    /// `zookeeper:leader`: the leader of ZooKeeper. Under KRaft, the active controller.
    ZooKeeperLeader,
    /// `zookeeper:follower`: another server of ZooKeeper, drawn.
    ZooKeeperFollower,
    /// `group:billing`, `app:shop`, `zone:a`: all nodes of a set that the scenario fixes.
    Set(SetKind, String),
    /// `txn-coordinator:pay-1`: the coordinator of a transactional id.
    TransactionCoordinator(String),
    /// `coordinator-of:app`: the coordinator of the group that a program named last.
    CoordinatorOf(String),
    /// `txn-coordinator-of:app`: the coordinator of the transactional id that a program named last.
    TransactionCoordinatorOf(String),
}

impl Selector {
    /// How each selector is written and what it means. `trial list selectors` shows this.
    pub const FORMS: &'static [(&'static str, &'static str)] = &[
        ("broker-2", "a broker by its number"),
        ("controller-1", "a controller by its number"),
        ("zookeeper-1", "a server of ZooKeeper by its number"),
        ("p1", "a client by its name; p1-2 is the second where count is more than one"),
        ("leader:orders-0", "the leader of a partition"),
        ("follower:orders-0", "one follower of a partition, chosen at random"),
        ("followers:orders-0", "all followers of a partition"),
        ("isr:orders-0", "all in-sync replicas of a partition"),
        ("controller:active", "the active controller; with ZooKeeper it is a broker"),
        ("controller:standby", "a controller that is not active, chosen at random"),
        ("zookeeper:leader", "the leader of ZooKeeper"),
        ("zookeeper:follower", "another server of ZooKeeper, chosen at random"),
        ("coordinator:GROUP", "the coordinator of a consumer group"),
        ("txn-coordinator:ID", "the coordinator of a transactional id"),
        ("coordinator-of:shop", "the coordinator of the group that a program named last"),
        ("txn-coordinator-of:shop", "the coordinator of the transactional id that a program named last"),
        (
            "any:broker",
            "one broker, chosen at random; also any:controller, any:zookeeper, any:client, any:server, any:node",
        ),
        (
            "all:brokers",
            "all brokers; also all:controllers, all:zookeepers, all:clients, all:servers, all:nodes",
        ),
        ("rack:a", "all brokers of a rack (broker.rack)"),
        ("zone:a", "the brokers of a rack, with the controllers and clients that stand there"),
        ("group:GROUP", "all built-in members of a consumer group"),
        ("app:shop", "all processes of an entry of the workload, also of a program"),
        ("all:rack-of:leader:orders-0", "all brokers in the rack of a broker, here of a leader"),
        ("victim:ID", "the nodes that the fault ID hit last"),
        ("rest", "in a network partition, all nodes that no other side names"),
    ];

    /// The selector that names a broker, a controller or a server of ZooKeeper.
    pub fn of_server(node: NodeId) -> Selector {
        match node.role() {
            NodeRole::Controller if node.is_zookeeper() => Selector::ZooKeeper(node.nth()),
            NodeRole::Controller => Selector::Controller(node.nth()),
            _ => Selector::Broker(node.nth()),
        }
    }

    /// The partition whose replicas it selects, if it does.
    pub fn partition(&self) -> Option<&PartitionName> {
        match self {
            Selector::Leader(p) | Selector::Follower(p) | Selector::Followers(p) | Selector::Isr(p) => {
                Some(p)
            }
            Selector::RackOf(of) => of.partition(),
            _ => None,
        }
    }

    /// Whether it can select several nodes at once.
    pub fn is_plural(&self) -> bool {
        matches!(
            self,
            Selector::Followers(_)
                | Selector::Isr(_)
                | Selector::All(_)
                | Selector::Rack(_)
                | Selector::RackOf(_)
                | Selector::Set(..)
                | Selector::Rest
        )
    }

    /// The node that it names itself, or whose rack it means: `broker-2` in `all:rack-of:broker-2`.
    pub fn innermost(&mut self) -> &mut Selector {
        match self {
            Selector::RackOf(of) => of.innermost(),
            other => other,
        }
    }
}

/// Begins the selector of the rack of another selector, after `all:`.
const RACK_OF: &str = "rack-of:";

impl FromStr for Selector {
    type Err = String;
    fn from_str(text: &str) -> Result<Selector, String> {
        let numbered = |prefix: &str| text.strip_prefix(prefix).and_then(|n| n.parse::<u32>().ok());
        if let Some((head, tail)) = text.split_once(':') {
            return match head {
                "leader" => Ok(Selector::Leader(tail.parse()?)),
                "follower" => Ok(Selector::Follower(tail.parse()?)),
                "followers" => Ok(Selector::Followers(tail.parse()?)),
                "isr" => Ok(Selector::Isr(tail.parse()?)),
                "coordinator" if !tail.is_empty() => Ok(Selector::Coordinator(tail.into())),
                "txn-coordinator" if !tail.is_empty() => Ok(Selector::TransactionCoordinator(tail.into())),
                "coordinator-of" if !tail.is_empty() => Ok(Selector::CoordinatorOf(tail.into())),
                "txn-coordinator-of" if !tail.is_empty() => {
                    Ok(Selector::TransactionCoordinatorOf(tail.into()))
                }
                "victim" if !tail.is_empty() => Ok(Selector::Victim(tail.into())),
                "rack" if !tail.is_empty() => Ok(Selector::Rack(tail.into())),
                "zone" if !tail.is_empty() => Ok(Selector::Set(SetKind::Zone, tail.into())),
                "group" if !tail.is_empty() => Ok(Selector::Set(SetKind::Group, tail.into())),
                "app" if !tail.is_empty() => Ok(Selector::Set(SetKind::App, tail.into())),
                "controller" => match tail {
                    "active" => Ok(Selector::ActiveController),
                    "standby" => Ok(Selector::StandbyController),
                    _ => Err(unknown("selector", text, &["controller:active", "controller:standby"])),
                },
                "zookeeper" => match tail {
                    "leader" => Ok(Selector::ZooKeeperLeader),
                    "follower" => Ok(Selector::ZooKeeperFollower),
                    _ => Err(unknown("selector", text, &["zookeeper:leader", "zookeeper:follower"])),
                },
                "any" => match NodeKind::NAMES.iter().find(|(_, one, _)| *one == tail) {
                    Some((group, ..)) => Ok(Selector::Any(*group)),
                    None => Err(unknown(
                        "selector",
                        text,
                        &NodeKind::NAMES.map(|(_, one, _)| format!("any:{one}")),
                    )),
                },
                "all" if tail.starts_with(RACK_OF) => match tail[RACK_OF.len()..].parse()? {
                    Selector::Rest => {
                        Err(format!("`{text}` names no node: write one such as all:rack-of:broker-1"))
                    }
                    of => Ok(Selector::RackOf(Box::new(of))),
                },
                "all" => match NodeKind::NAMES.iter().find(|(.., all)| *all == tail) {
                    Some((group, ..)) => Ok(Selector::All(*group)),
                    None => {
                        Err(unknown("selector", text, &NodeKind::NAMES.map(|(.., all)| format!("all:{all}"))))
                    }
                },
                _ => {
                    let heads = Selector::FORMS.iter().filter_map(|(form, _)| form.split_once(':'));
                    let mut forms: Vec<String> = Vec::new();
                    for form in heads.map(|(head, _)| format!("{head}:{tail}")) {
                        forms.extend((!forms.contains(&form)).then_some(form));
                    }
                    Err(unknown("selector", text, &forms))
                }
            };
        }
        if text == "rest" {
            return Ok(Selector::Rest);
        }
        if let Some(nth) = numbered("broker-") {
            return Ok(Selector::Broker(nth));
        }
        if let Some(nth) = numbered("controller-") {
            return Ok(Selector::Controller(nth));
        }
        if let Some(nth) = numbered("zookeeper-").filter(|nth| text.ends_with(&format!("-{nth}"))) {
            return Ok(Selector::ZooKeeper(nth));
        }
        let plain = |c: char| c.is_ascii_alphanumeric() || "._-".contains(c);
        if text.is_empty() || !text.chars().all(plain) {
            return Err(format!(
                "`{text}` is not a selector: write a node's name, \"leader:orders-0\", \"controller:active\" … (trial list selectors)"
            ));
        }
        Ok(Selector::Client(text.into()))
    }
}

impl fmt::Display for Selector {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let names = |group: &NodeKind| {
            NodeKind::NAMES.iter().find(|(g, ..)| g == group).map_or(("", ""), |(_, one, all)| (one, all))
        };
        match self {
            Selector::Broker(nth) => write!(f, "broker-{nth}"),
            Selector::Controller(nth) => write!(f, "controller-{nth}"),
            Selector::Client(name) => f.write_str(name),
            Selector::Leader(p) => write!(f, "leader:{p}"),
            Selector::Follower(p) => write!(f, "follower:{p}"),
            Selector::Followers(p) => write!(f, "followers:{p}"),
            Selector::Isr(p) => write!(f, "isr:{p}"),
            Selector::Coordinator(group) => write!(f, "coordinator:{group}"),
            Selector::TransactionCoordinator(id) => write!(f, "txn-coordinator:{id}"),
            Selector::CoordinatorOf(name) => write!(f, "coordinator-of:{name}"),
            Selector::TransactionCoordinatorOf(name) => write!(f, "txn-coordinator-of:{name}"),
            Selector::ActiveController => f.write_str("controller:active"),
            Selector::StandbyController => f.write_str("controller:standby"),
            Selector::Any(group) => write!(f, "any:{}", names(group).0),
            Selector::All(group) => write!(f, "all:{}", names(group).1),
            Selector::Rack(rack) => write!(f, "rack:{rack}"),
            Selector::RackOf(of) => write!(f, "all:{RACK_OF}{of}"),
            Selector::Set(kind, name) => write!(f, "{}:{name}", kind.word()),
            Selector::Victim(id) => write!(f, "victim:{id}"),
            Selector::Rest => f.write_str("rest"),
            Selector::ZooKeeper(nth) => write!(f, "zookeeper-{nth}"),
            Selector::ZooKeeperLeader => f.write_str("zookeeper:leader"),
            Selector::ZooKeeperFollower => f.write_str("zookeeper:follower"),
        }
    }
}

in_a_string!(
    Selector,
    r"^([a-zA-Z][a-zA-Z0-9_.:-]*|rack:.+)$",
    "a node, or a role that is resolved when the fault begins: \"broker-2\", \"leader:orders-0\", \"controller:active\""
);

/// Something that happens to a node from outside, so that the node cannot report it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[repr(u8)]
pub enum WorldKind {
    /// `node.start`: a process starts.
    Start,
    /// `node.crash`: a process dies.
    Crash,
    /// `node.pause`: a process is paused.
    Pause,
    /// `node.resume`: a paused process continues.
    Resume,
}

impl WorldKind {
    /// All kinds.
    pub const ALL: [WorldKind; 4] = [WorldKind::Start, WorldKind::Crash, WorldKind::Pause, WorldKind::Resume];

    /// The name as scenarios write it: `node.crash`.
    pub const fn name(self) -> &'static str {
        match self {
            WorldKind::Start => "node.start",
            WorldKind::Crash => "node.crash",
            WorldKind::Pause => "node.pause",
            WorldKind::Resume => "node.resume",
        }
    }

    /// What happened, in a sentence. `trial list events` shows this.
    pub const fn about(self) -> &'static str {
        match self {
            WorldKind::Start => "A process starts, for the first time or again.",
            WorldKind::Crash => "A process is killed by a fault.",
            WorldKind::Pause => "A process is paused.",
            WorldKind::Resume => "A paused process continues.",
        }
    }
}

/// The kind of an event that a fault or a `sometimes` goal waits for.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum TriggerKind {
    /// An event that a node reports.
    Node(EventKind),
    /// An event that happens to a node from outside.
    World(WorldKind),
}

impl From<EventKind> for TriggerKind {
    fn from(kind: EventKind) -> TriggerKind {
        TriggerKind::Node(kind)
    }
}

impl From<WorldKind> for TriggerKind {
    fn from(kind: WorldKind) -> TriggerKind {
        TriggerKind::World(kind)
    }
}

impl TriggerKind {
    /// The name as scenarios write it: `hw.advance`.
    pub const fn name(self) -> &'static str {
        match self {
            TriggerKind::Node(kind) => kind.name(),
            TriggerKind::World(kind) => kind.name(),
        }
    }

    /// All kinds, those that nodes report first.
    pub fn all() -> impl Iterator<Item = TriggerKind> {
        let model = EventKind::ALL.iter().copied().map(TriggerKind::Node);
        model.chain(WorldKind::ALL.into_iter().map(TriggerKind::World))
    }
}

/// Implements `FromStr`, `Display`, serde and JSON Schema for a name out of a fixed list. `$spell` gives the name of
/// an entry of `$all`.
macro_rules! in_a_list {
    ($name:ident, $what:literal, $all:expr, $spell:expr) => {
        impl FromStr for $name {
            type Err = String;
            fn from_str(text: &str) -> Result<$name, String> {
                let spell = $spell;
                $all.find(|it| spell(it) == text)
                    .ok_or_else(|| unknown($what, text, &$all.map(|it| spell(&it)).collect::<Vec<_>>()))
            }
        }

        impl fmt::Display for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                let spell = $spell;
                f.write_str(spell(self).as_ref())
            }
        }

        impl<'de> Deserialize<'de> for $name {
            fn deserialize<D: Deserializer<'de>>(d: D) -> Result<Self, D::Error> {
                Cow::<str>::deserialize(d)?.parse().map_err(D::Error::custom)
            }
        }

        impl Serialize for $name {
            fn serialize<S: Serializer>(&self, s: S) -> Result<S::Ok, S::Error> {
                s.collect_str(self)
            }
        }

        impl JsonSchema for $name {
            fn schema_name() -> Cow<'static, str> {
                stringify!($name).into()
            }
            fn json_schema(_: &mut SchemaGenerator) -> Schema {
                let spell = $spell;
                json_schema!({ "type": "string", "enum": $all.map(|it| spell(&it)).collect::<Vec<_>>() })
            }
        }
    };
}

/// Implements the text form of a name that only the judge knows. Any name is read; the loader rejects unknown ones, and
/// lists the known ones in the schema. So this crate is not compiled again when a check changes.
macro_rules! of_the_judge {
    ($name:ident, $spelled:path) => {
        impl $name {
            /// The name, which need not be known.
            pub fn new(text: &str) -> $name {
                $name(interned($spelled(text)))
            }
        }

        impl fmt::Display for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str(self.0)
            }
        }

        impl<'de> Deserialize<'de> for $name {
            fn deserialize<D: Deserializer<'de>>(d: D) -> Result<Self, D::Error> {
                Ok($name::new(&Cow::<str>::deserialize(d)?))
            }
        }

        impl Serialize for $name {
            fn serialize<S: Serializer>(&self, s: S) -> Result<S::Ok, S::Error> {
                s.serialize_str(self.0)
            }
        }

        impl JsonSchema for $name {
            fn schema_name() -> Cow<'static, str> {
                stringify!($name).into()
            }
            fn json_schema(_: &mut SchemaGenerator) -> Schema {
                json_schema!({ "type": "string" })
            }
        }
    };
}

/// The process keeps one copy of each name.
fn interned(name: &str) -> &'static str {
    static NAMES: Mutex<BTreeSet<&'static str>> = Mutex::new(BTreeSet::new());
    let mut names = NAMES.lock().unwrap_or_else(PoisonError::into_inner);
    names.get(name).copied().unwrap_or_else(|| {
        let name = &*String::leak(name.into());
        names.insert(name);
        name
    })
}

/// An error such as "unknown event `x`, expected one of `a`, `b`". The loader reads the names from it to suggest the
/// nearest one, so this wording is fixed.
pub fn unknown(what: &str, text: &str, names: &[impl AsRef<str>]) -> String {
    let names: Vec<_> = names.iter().map(|name| format!("`{}`", name.as_ref())).collect();
    format!("unknown {what} `{}`, expected one of {}", printable(text), names.join(", "))
}

in_a_list!(TriggerKind, "event", TriggerKind::all(), |kind: &TriggerKind| kind.name());

/// A kind of request by its name in Kafka's protocol: `FETCH`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Api(pub ApiKey);

in_a_list!(Api, "request", ApiKey::ALL.iter().copied().map(Api), |api: &Api| api.0.name());

/// An error code by its name in Kafka's protocol: `NOT_COORDINATOR`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ErrorName(pub ErrorCode);

in_a_list!(
    ErrorName,
    "error",
    (-1..i16::MAX).filter_map(ErrorCode::from_code).map(ErrorName),
    |it: &ErrorName| it.0.name()
);

in_a_list!(Preset, "preset", Preset::all(), |preset: &Preset| preset.name());

/// Kafka's `security.protocol`: `SASL_SSL`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ProtocolName(pub SecurityProtocol);

in_a_list!(
    ProtocolName,
    "protocol",
    SecurityProtocol::ALL.into_iter().map(ProtocolName),
    |it: &ProtocolName| it.0.name()
);

/// A mechanism of SASL: `SCRAM-SHA-512`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct MechanismName(pub Mechanism);

in_a_list!(
    MechanismName,
    "mechanism",
    Mechanism::ALL.into_iter().map(MechanismName),
    |it: &MechanismName| it.0.name()
);

/// An operation of an ACL, as `kafka-acls` takes it: `Write`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct OperationName(pub Operation);

in_a_list!(
    OperationName,
    "operation",
    Operation::ALL.iter().copied().map(OperationName),
    |it: &OperationName| it.0.name()
);

/// A historical bug by its name: `truncate-to-local-hw`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct BugName(pub Bug);

in_a_list!(BugName, "bug", Bug::ALL.iter().copied().map(BugName), |bug: &BugName| bug.0.slug());

/// The name of a check, such as `acked_records_are_readable`, of a requirement, such as `no_loss`, or `sometimes` for an
/// event that must occur.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct CheckName(pub &'static str);

impl CheckName {
    /// Stands for an event that must occur, not for a check.
    pub const SOMETIMES: CheckName = CheckName("sometimes");
}

of_the_judge!(CheckName, super::aliases::standard_name);

/// The name of an excuse, such as `lost_markers`, or `all`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ExcuseName(pub &'static str);

impl ExcuseName {
    /// Stands for every excuse.
    pub const ALL: ExcuseName = ExcuseName("all");

    /// Whether it names this excuse.
    pub fn means(self, excuse: &str) -> bool {
        self == ExcuseName::ALL || self.0 == excuse
    }
}

of_the_judge!(ExcuseName, std::convert::identity);

/// The value of a Kafka configuration key, as text.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Setting(pub String);

impl<'de> Deserialize<'de> for Setting {
    fn deserialize<D: Deserializer<'de>>(d: D) -> Result<Self, D::Error> {
        struct Text;
        impl Visitor<'_> for Text {
            type Value = Setting;
            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("a string, a number, true or false")
            }
            fn visit_str<E>(self, text: &str) -> Result<Setting, E> {
                Ok(Setting(text.into()))
            }
            fn visit_u64<E>(self, number: u64) -> Result<Setting, E> {
                Ok(Setting(number.to_string()))
            }
            fn visit_i64<E>(self, number: i64) -> Result<Setting, E> {
                Ok(Setting(number.to_string()))
            }
            /// Keeps the number as it was written. The key's own type reads the text without floating point.
            fn visit_f64<E>(self, number: f64) -> Result<Setting, E> {
                Ok(Setting(format!("{number:?}")))
            }
            fn visit_bool<E>(self, yes: bool) -> Result<Setting, E> {
                Ok(Setting(yes.to_string()))
            }
        }
        d.deserialize_any(Text)
    }
}

impl Serialize for Setting {
    fn serialize<S: Serializer>(&self, s: S) -> Result<S::Ok, S::Error> {
        match (self.0.parse::<bool>(), self.0.parse::<i64>()) {
            (Ok(yes), _) => s.serialize_bool(yes),
            (_, Ok(number)) if number.to_string() == self.0 => s.serialize_i64(number),
            _ => match self.0.parse::<f64>() {
                // A file's 4.0 is read as 4, so such a text stays a text.
                Ok(number)
                    if format!("{number:?}") == self.0 && number.is_finite() && !self.0.ends_with(".0") =>
                {
                    s.serialize_f64(number)
                }
                _ => s.serialize_str(&self.0),
            },
        }
    }
}

impl JsonSchema for Setting {
    fn schema_name() -> Cow<'static, str> {
        "Setting".into()
    }
    fn json_schema(_: &mut SchemaGenerator) -> Schema {
        json_schema!({ "type": ["string", "number", "boolean"], "description": "the value of a Kafka configuration key" })
    }
}

#[cfg(test)]
mod tests {
    use trial_model::units::Ratio;

    use super::*;

    #[test]
    fn a_setting_stays_as_it_was_written() {
        for json in ["\"all\"", "3", "-1", "0.5", "0.01", "\"4.0\"", "true"] {
            let setting: Setting = serde_json::from_str(json).expect(json);
            assert_eq!(serde_json::to_string(&setting).expect("the value can be written as JSON"), json);
        }
        let ratio: Setting = serde_json::from_str("0.25").expect("a number is a valid setting");
        let mut config = trial_model::config::TopicConfig::default();
        config.set("min.cleanable.dirty.ratio", &ratio.0).expect("min.cleanable.dirty.ratio accepts a ratio");
        assert_eq!(config.min_cleanable_dirty_ratio, Ratio(25, 100));
    }

    #[test]
    fn a_selector_reads_back() {
        for (form, _) in Selector::FORMS {
            let selector: Selector = form.parse().expect(form);
            assert_eq!(selector.to_string(), *form);
        }
        for text in [
            "",
            "leader:",
            "leader:orders",
            "any:brokers",
            "all:broker",
            "a b",
            "leadr:orders-0",
            "controller:idle",
            "rack:",
            "all:rack-of:",
            "all:rack-of:rest",
        ] {
            assert!(text.parse::<Selector>().is_err(), "the selector must be refused: {text}");
        }
    }
}
