//! Writes a scenario for a cluster that the user already runs: from its files, or from its brokers.

use std::{collections::BTreeSet, fmt::Write};

use serde_json::{Value, json};
use trial_model::printable::printable;
use trial_serve::existing::{ClusterSettings, ExistingCluster, ExistingNode, Settings};

use super::{
    clients::{self, setting},
    plan::{FIRST_VOTERS, Plan, PlannedTopic, RACK, number, seconds_above_default},
    pods, security,
};
use crate::report::words::counted;

/// The greatest width of a line that is filled with several values.
const WIDTH: usize = 118;
/// How many topics get a producer.
const WRITTEN: usize = 5;

const ELECTION: &str = "controller.quorum.election.timeout.ms";
const FIRST_ELECTION: &str = "controller.quorum.first.election.timeout.ms";

/// A new scenario.
pub struct DescribedScenario {
    /// Its text.
    pub text: String,
    /// What it has, in a few words.
    pub summary: String,
    /// Remarks for the user, one sentence each.
    pub notes: Vec<String>,
}

/// Writes the scenario. `source` is the name of the file, or the address, that the cluster was read from.
pub fn scenario(
    cluster: &ExistingCluster,
    settings: &ClusterSettings,
    source: &str,
    name: &str,
    schema: Option<&str>,
) -> DescribedScenario {
    described(cluster, settings, true, |plan, notes| plan.text(source, name, schema, notes))
}

/// Writes only the `topology`, for programs. `listeners` has the fields of each listener.
pub(super) fn topology_of_stack(
    cluster: &ExistingCluster,
    settings: &ClusterSettings,
    listeners: &[String],
) -> DescribedScenario {
    described(cluster, settings, false, |mut plan, _| {
        if !plan.has_topics {
            plan.topics.clear();
        }
        let mut out = String::new();
        plan.topology(&mut out, listeners);
        out
    })
}

fn described(
    cluster: &ExistingCluster,
    settings: &ClusterSettings,
    combines: bool,
    write: impl FnOnce(Plan<'_>, &[String]) -> String,
) -> DescribedScenario {
    let mut settings = settings.clone();
    // The scenario has `racks` for them.
    settings.each_broker.iter_mut().for_each(|own| drop(own.remove(RACK)));
    settings.brokers.remove(RACK);
    let mut notes = [&cluster.notes[..], &settings.notes, &settings.security.1].concat();
    notes.extend(settings.security.0.iter().flat_map(security::notes));
    if cluster.voters_can_change {
        let voters = Plan::new(cluster, &settings, &mut Vec::new()).controllers;
        settings.controllers.insert(FIRST_VOTERS.into(), voters.to_string());
    }
    if cluster.zookeeper.is_none() && seconds_above_default(&settings, ELECTION) > 0 {
        settings.controllers.entry(FIRST_ELECTION.into()).or_insert_with(|| "1000".into());
        notes.push(format!("`{FIRST_ELECTION}` is added, so that the cluster runs from the start. Later elections have your timeout"));
    }
    notes.extend(pods::notes(cluster));
    if let Some(reset) = settings
        .consumer
        .as_mut()
        .and_then(|it| it.get_mut("auto.offset.reset"))
        .filter(|it| it.as_str() == "none")
    {
        *reset = "earliest".into();
        notes.push(
            "auto.offset.reset=earliest stands for none: the group has no committed offsets yet".into(),
        );
    }
    let starts_at_end = |own: &Settings| own.get("auto.offset.reset").is_none_or(|it| it == "latest");
    if combines && settings.consumer.as_ref().is_some_and(starts_at_end) {
        notes.push("the consumers skip the records from before their first assignment: auto.offset.reset is latest, Kafka's default".into());
    }
    let assumed = fit_internal_topics(cluster, &mut settings, &mut notes);
    let settings = &settings;
    let mut plan = Plan::new(cluster, settings, &mut notes);
    if !combines {
        plan.combined = 0;
    }
    if let Some(fields) = &settings.producer
        && fields.contains_key("transactional.id")
    {
        notes.push("the producers send transactions of 10 records, each under an id of its own".into());
    }
    let partitions: usize = plan.topics.iter().map(|topic| topic.partitions as usize).sum();
    let topics = match plan.has_topics {
        true => format!("{} with {}", counted(plan.topics.len(), "topic"), counted(partitions, "partition")),
        false => "no topics".into(),
    };
    let each = settings.each_broker.iter().chain(&settings.each_controller);
    let all = each.chain([&settings.brokers, &settings.controllers, &settings.zookeeper]);
    let all = all.chain(&settings.producer).chain(&settings.consumer);
    let is_setting = |key: &&String| {
        !["kafka.version", "metadata.version", FIRST_VOTERS, FIRST_ELECTION].contains(&key.as_str())
            && !assumed.contains(&key.as_str())
    };
    let keys: BTreeSet<&String> = all.flat_map(Settings::keys).filter(is_setting).collect();
    let voters = match cluster.zookeeper {
        Some(_) => format!("{} of ZooKeeper", counted(plan.controllers as usize, "server")),
        None => counted(plan.controllers as usize, "controller"),
    };
    let mut parts =
        vec![counted(plan.brokers as usize, "broker"), voters, topics, counted(keys.len(), "setting")];
    let of_brokers = |key: &'static str| {
        settings.each_broker.iter().chain([&settings.brokers]).filter_map(move |it| it.get(key))
    };
    let versions: BTreeSet<&str> = of_brokers("kafka.version").map(String::as_str).collect();
    parts.extend((!versions.is_empty()).then(|| format!("Kafka {}", Vec::from_iter(versions).join(" and "))));
    let racks: BTreeSet<&String> = plan.racks.iter().filter(|rack| !rack.is_empty()).collect();
    parts.extend((!racks.is_empty()).then(|| counted(racks.len(), "rack")));
    parts.extend(
        of_brokers("log.dirs")
            .map(|dirs| dirs.split(',').count())
            .max()
            .map(|most| format!("{most} disks a broker")),
    );
    parts.extend(cluster.voters_can_change.then(|| "voters that can change".to_owned()));
    parts.extend((!cluster.quotas.is_empty()).then(|| counted(cluster.quotas.len(), "quota")));
    parts.extend(settings.security.0.iter().flat_map(security::summary));
    parts.extend((plan.combined > 0).then(|| counted(plan.combined as usize, "combined node")));
    parts.extend(pods::summary(cluster));
    DescribedScenario { text: write(plan, &notes), summary: parts.join(", "), notes }
}

/// Kafka's defaults for its internal topics need three brokers. A smaller cluster sets other values, and these may be among the
/// settings that are not read. Returns the keys that get an assumed value.
fn fit_internal_topics(
    cluster: &ExistingCluster,
    settings: &mut ClusterSettings,
    notes: &mut Vec<String>,
) -> Vec<&'static str> {
    let brokers = Plan::new(cluster, settings, &mut Vec::new()).brokers;
    let mut keys = vec![
        "offsets.topic.replication.factor",
        "transaction.state.log.replication.factor",
        "transaction.state.log.min.isr",
    ];
    keys.retain(|key| {
        let is_set = settings.each_broker.iter().chain([&settings.brokers]).any(|it| it.contains_key(*key));
        !is_set && cluster.unread.may_have(key) && number(&settings.brokers, key) > brokers
    });
    settings.brokers.extend(keys.iter().map(|key| (key.to_string(), brokers.to_string())));
    if !keys.is_empty() {
        notes.push(format!(
            "not known, and assumed to be {brokers}, because Kafka's defaults need more brokers: {}",
            keys.join(", ")
        ));
    }
    keys
}

impl<'a> Plan<'a> {
    /// The whole file.
    fn text(&self, source: &str, name: &str, schema: Option<&str>, notes: &[String]) -> String {
        let source = printable(source);
        let first = &self.topics[self.first_written()].name;
        let about = format!(
            "The cluster of {source}, with a small workload. The leader of {first}-0 crashes, and returns after 15 \
             seconds."
        );
        let mut out = String::from("{\n");
        if let Some(schema) = schema {
            line(&mut out, 1, &format!("\"$schema\": {},", json!(schema)));
        }
        line(&mut out, 1, "\"version\": 1,");
        line(&mut out, 1, &format!("\"name\": {},", json!(name)));
        line(&mut out, 1, &format!("\"about\": {},\n", json!(about)));
        if !notes.is_empty() {
            line(&mut out, 1, "// Where this may differ from your cluster:");
            notes.iter().for_each(|note| comment(&mut out, note));
        }
        self.topology(&mut out, &[]);
        self.workload(&mut out);
        let crash = json!(format!("leader:{first}-0")).to_string();
        // The fault hits a cluster at work, and the cluster has the time that its own timeouts need.
        let above = |key| seconds_above_default(self.settings, key);
        let start =
            10 + 3 * above("broker.heartbeat.interval.ms") + 2 * above("group.initial.rebalance.delay.ms");
        let timeouts = [
            ELECTION,
            ELECTION,
            "controller.quorum.fetch.timeout.ms",
            "broker.session.timeout.ms",
            "zookeeper.session.timeout.ms",
            "broker.heartbeat.interval.ms",
        ];
        let settle = 30 + 2 * timeouts.into_iter().map(above).sum::<u64>();
        let faults = FAULTS
            .replace("@CHAOS@", &(start + 30).to_string())
            .replace("@SETTLE@", &settle.to_string())
            .replace("@START@", &start.to_string());
        out.push_str(&faults.replace("@RACK@", &self.rack_fails()).replace("@LEADER@", &crash));
        without_last_commas(&out)
    }

    fn topology(&self, out: &mut String, listeners: &[String]) {
        line(out, 1, "\"topology\": {");
        self.nodes(out);
        if !listeners.is_empty() {
            line(out, 2, "\"listeners\": [");
            listeners.iter().for_each(|it| line(out, 3, &format!("{{ {it} }},")));
            line(out, 2, "],");
        }
        for (key, common) in [
            ("broker_config", &self.settings.brokers),
            ("controller_config", &self.settings.controllers),
            ("zookeeper_config", &self.settings.zookeeper),
        ] {
            if !common.is_empty() {
                object(out, 2, key, common);
            }
        }
        let own = |kind: &'static str, each: &'a [Settings]| {
            let named = each.iter().zip(1..).filter(|(own, _)| !own.is_empty());
            named.map(move |(own, nth)| (format!("{kind}-{nth}"), own))
        };
        let each = own("broker", &self.settings.each_broker);
        let each: Vec<_> = each.chain(own("controller", &self.settings.each_controller)).collect();
        if !each.is_empty() {
            line(out, 2, "// Settings in which the nodes differ.");
            line(out, 2, "\"node_config\": {");
            each.iter().for_each(|(name, own)| object(out, 3, name, own));
            line(out, 2, "},");
        }
        if !self.cluster.quotas.is_empty() {
            line(
                out,
                2,
                "// They apply to a client with this `user`, or with this `client.id` in its `config`.",
            );
            line(out, 2, "\"quotas\": [");
            for quota in &self.cluster.quotas {
                let names = [("user", &quota.user), ("client_id", &quota.client_id)];
                let names = names.into_iter().filter_map(|(key, name)| Some((key, json!(name.as_ref()?))));
                let limits = quota.limits.iter().map(|(key, limit)| (key.as_str(), setting(limit)));
                line(out, 3, &format!("{{ {} }},", fields(names.chain(limits))));
            }
            line(out, 2, "],");
        }
        if let Some(security) = &self.settings.security.0 {
            security::write(out, security, self.brokers, self.controllers);
        }
        pods::write(out, self.cluster, self.controllers > self.combined);
        if !self.has_topics {
            line(out, 2, "// No topics are known. Put yours here.");
        }
        line(out, 2, "\"topics\": [");
        self.topics.iter().for_each(|topic| topic.write(out));
        line(out, 2, "]");
        line(out, 1, "},\n");
    }

    /// The numbers of nodes, and which of the user's nodes each stands for.
    fn nodes(&self, out: &mut String) {
        let nodes = &self.cluster.nodes;
        let has_zookeeper = self.cluster.zookeeper.is_some();
        let voters = if has_zookeeper { "zookeepers" } else { "controllers" };
        if has_zookeeper {
            line(out, 2, "\"coordination\": \"zookeeper\",");
        }
        if !self.knows_controllers {
            line(out, 2, &format!("// It is not known how many {voters} there are. Put your number here."));
        } else if self.combined == 0 && nodes.iter().any(|node| node.is_broker && node.is_controller) {
            line(
                out,
                2,
                "// Here controllers are nodes of their own, also if yours are brokers at the same time.",
            );
        }
        line(out, 2, &format!("\"{voters}\": {},", self.controllers));
        if self.cluster.has_all_brokers {
            filled(
                out,
                2,
                "// ",
                "// ",
                self.named_brokers().map(|(range, node)| {
                    let rack = node.get(RACK).map_or(String::new(), |rack| format!(" in rack {rack}"));
                    let is = if node.count == 1 {
                        format!("is {}", node.name)
                    } else {
                        format!("are `{}`", node.name)
                    };
                    printable(&format!("{range} {is}{rack}")).into_owned()
                }),
                ".",
            );
        } else {
            line(out, 2, "// It is not known how many brokers there are. Put your number here.");
        }
        line(out, 2, &format!("\"brokers\": {},", self.brokers));
        if self.combined > 0 {
            line(out, 2, "// So many of the first brokers share their process with a controller.");
            line(out, 2, &format!("\"combined\": {},", self.combined));
        }
        if !self.racks.is_empty() {
            filled(out, 2, "\"racks\": [", "", self.racks.iter().map(|rack| json!(rack).to_string()), "],");
        }
    }

    /// The user's brokers, with their names in the scenario: `broker-2`, or `broker-1 to broker-3` for nodes that are
    /// alike.
    fn named_brokers(&self) -> impl Iterator<Item = (String, &'a ExistingNode)> {
        let mut first = 1;
        self.cluster.nodes.iter().filter(|node| node.is_broker).map(move |node| {
            let last = first + node.count - 1;
            let range = if node.count == 1 {
                format!("broker-{first}")
            } else {
                format!("broker-{first} to broker-{last}")
            };
            first = last + 1;
            (range, node)
        })
    }

    /// A fault in a comment: a whole rack loses its power. Only if the racks are known.
    fn rack_fails(&self) -> String {
        let Some(rack) = self.racks.iter().find(|rack| !rack.is_empty()) else { return String::new() };
        let node = json!(format!("rack:{rack}"));
        format!(
            "    // All of rack {} loses its power:\n    \
             // {{ \"id\": \"dark\", \"when\": {{ \"at\": \"10s\" }}, \"do\": {{ \"crash\": {{ \"node\": {node}, \"lose_unsynced\": true }} }}, \"for\": \"15s\" }},\n",
            printable(rack)
        )
    }

    /// The position of the first topic that gets a producer.
    fn first_written(&self) -> usize {
        self.written().next().unwrap_or_default()
    }

    /// The topics that get a producer: applications do not write to those whose names begin with an underscore.
    fn written(&self) -> impl Iterator<Item = usize> + '_ {
        let is_own = |name: &str| !name.starts_with('_');
        let any = self.topics.iter().any(|topic| is_own(&topic.name));
        let all = self.topics.iter().enumerate().filter(move |(_, topic)| !any || is_own(&topic.name));
        all.take(WRITTEN).map(|(nth, _)| nth)
    }

    fn workload(&self, out: &mut String) {
        let topics: Vec<&PlannedTopic> = self.written().map(|nth| &self.topics[nth]).collect();
        line(out, 1, "\"workload\": [");
        if topics.len() < self.topics.len() {
            let (some, all) = (topics.len(), self.topics.len());
            line(
                out,
                2,
                &format!("// {some} of the {all} topics are written and read. Add those that you ask about."),
            );
        }
        let user =
            self.settings.security.0.as_ref().and_then(security::sample_user).map(|it| ("user", json!(it)));
        let more = |mut all: Vec<(&str, Value)>| {
            all.extend(user.clone());
            if all.is_empty() { String::new() } else { format!(", {}", fields(all)) }
        };
        let of_producers =
            more(self.settings.producer.as_ref().map(clients::new_producer).unwrap_or_default());
        for (topic, nth) in topics.iter().zip(1..) {
            let keys =
                if self.is_compacted(topic) { r#", "keys": { "uniform": { "count": 100 } }"# } else { "" };
            let producer =
                format!(r#""name": "p{nth}", "topic": {}, "rate": "20/s"{keys}"#, json!(topic.name));
            line(out, 2, &format!("{{ \"producer\": {{ {producer}{of_producers} }} }},"));
        }
        let needed = number(&self.settings.brokers, "offsets.topic.replication.factor");
        if needed <= self.brokers {
            let member = fields(clients::new_member(self.settings.consumer.as_ref())) + &more(Vec::new());
            let group = &format!(r#"{{ "consumer": {{ "name": "c", "count": 2, {member}, "topics": ["#);
            let names = topics.iter().map(|topic| json!(topic.name).to_string());
            filled(out, 2, group, "", names, "] } }");
        } else {
            let why = "No group: `__consumer_offsets` needs more brokers than there are";
            line(out, 2, &format!("// {why} (offsets.topic.replication.factor is {needed})."));
            for (topic, nth) in topics.iter().zip(1..) {
                let consumer = format!(r#""name": "c{nth}", "topic": {}"#, json!(topic.name));
                let own =
                    more(self.settings.consumer.as_ref().map(clients::new_lone_consumer).unwrap_or_default());
                line(out, 2, &format!("{{ \"consumer\": {{ {consumer}{own} }} }},"));
            }
        }
        line(out, 1, "],\n");
    }

    /// Whether the log cleaner works on the topic. Its records then need keys.
    fn is_compacted(&self, topic: &PlannedTopic) -> bool {
        let policy =
            topic.settings.get("cleanup.policy").or_else(|| self.settings.brokers.get("log.cleanup.policy"));
        policy.is_some_and(|policy| policy.contains("compact"))
    }
}

/// What goes wrong and how long it takes.
const FAULTS: &str = r#"  "faults": [
@RACK@    // The process dies. With "lose_unsynced": true the machine loses its power, and with it what is not flushed.
    { "id": "crash", "when": { "at": "@START@s" }, "do": { "crash": { "node": @LEADER@ } }, "for": "15s" }
  ],

  // Faults happen in the chaos phase. In the settle phase they end, and the cluster must recover.
  "phases": { "chaos": "@CHAOS@s", "settle": "@SETTLE@s" },

  // What your system needs, whatever Kafka promises. Others: trial list requirements
  "require": ["no_loss"],

  "expect": "pass"
}
"#;

impl PlannedTopic {
    fn write(&self, out: &mut String) {
        let config: serde_json::Map<String, Value> =
            self.settings.iter().map(|(key, value)| (key.clone(), setting(value))).collect();
        let config = if config.is_empty() {
            String::new()
        } else {
            format!(", \"config\": {}", spaced(&json!(config)))
        };
        let name = json!(self.name);
        if self.assignment.is_empty() {
            let counts =
                format!("\"partitions\": {}, \"replication\": {}", self.partitions, self.replication);
            return line(out, 3, &format!("{{ \"name\": {name}, {counts}{config} }},"));
        }
        let replicas = || self.assignment.iter().map(|replicas| spaced(&json!(replicas)));
        let whole = format!("{{ \"name\": {name}{config}, \"assignment\": [");
        if whole.len() + replicas().map(|list| list.len() + 2).sum::<usize>() <= WIDTH - 8 {
            return filled(out, 3, &whole, "", replicas(), "] },");
        }
        line(out, 3, &format!("{{ \"name\": {name}{config},"));
        filled(out, 4, "\"assignment\": [", "", replicas(), "] },");
    }
}

/// The fields of an object, without its braces.
pub(super) fn fields<'k>(all: impl IntoIterator<Item = (&'k str, Value)>) -> String {
    all.into_iter()
        .map(|(key, value)| format!("{}: {}", json!(key), spaced(&value)))
        .collect::<Vec<_>>()
        .join(", ")
}

/// A note as an entry of a list in a comment.
pub(super) fn comment(out: &mut String, note: &str) {
    let mut current = "// -".to_owned();
    for word in printable(note).split(' ') {
        if current.len() + word.len() + 3 > WIDTH && current.len() > 4 {
            line(out, 1, &current);
            current = "//  ".into();
        }
        current.extend([" ", word]);
    }
    line(out, 1, &current);
}

/// A note for the terminal. A long list is broken after its commas.
pub fn note_lines(note: &str) -> String {
    let mut out = String::from("note: ");
    let mut start = 0;
    for part in note.split_inclusive(", ") {
        if out.len() - start > WIDTH / 3 && note.len() > 2 * WIDTH && out.len() - start + part.len() > WIDTH {
            out.pop();
            start = out.len();
            out.push_str("\n      ");
        }
        out.push_str(part);
    }
    out + "\n"
}

/// JSON on one line, with the spaces that people write: `{ "a": [1, 2] }`.
pub(super) fn spaced(value: &Value) -> String {
    let joined = |parts: Vec<String>| parts.join(", ");
    match value {
        Value::Array(items) => format!("[{}]", joined(items.iter().map(spaced).collect())),
        Value::Object(map) if !map.is_empty() => {
            let entry = |(key, value): (&String, &Value)| format!("{}: {}", json!(key), spaced(value));
            format!("{{ {} }}", joined(map.iter().map(entry).collect()))
        }
        other => other.to_string(),
    }
}

pub(super) fn line(out: &mut String, depth: usize, text: &str) {
    let _ = writeln!(out, "{}{text}", "  ".repeat(depth));
}

/// An object with one setting a line.
pub(super) fn object(out: &mut String, depth: usize, name: &str, settings: &Settings) {
    line(out, depth, &format!("{}: {{", json!(name)));
    for (key, value) in settings {
        line(out, depth + 1, &format!("{}: {},", json!(key), setting(value)));
    }
    line(out, depth, "},");
}

/// Removes the commas behind the last entries of objects and lists.
pub(super) fn without_last_commas(text: &str) -> String {
    let mut out = String::with_capacity(text.len());
    let mut lines = text.lines().peekable();
    while let Some(line) = lines.next() {
        let is_last = lines.peek().is_some_and(|next| next.trim_start().starts_with(['}', ']']));
        let kept = line.strip_suffix(',').filter(|_| is_last && !line.trim_start().starts_with("//"));
        out.push_str(kept.unwrap_or(line));
        out.push('\n');
    }
    out
}

/// Values with commas between them, as many on each line as there is room for. `next` begins the lines after the first.
pub(super) fn filled(
    out: &mut String,
    depth: usize,
    first: &str,
    next: &str,
    values: impl Iterator<Item = String>,
    end: &str,
) {
    let mut current = first.to_owned();
    let mut values = values.peekable();
    while let Some(value) = values.next() {
        let value = if values.peek().is_some() { value + ", " } else { value };
        if 2 * depth + current.len() + value.len() > WIDTH && current.len() > first.len().max(next.len()) {
            line(out, depth, current.trim_end());
            current = format!("{}{next}", if next.is_empty() { "  " } else { "" });
        }
        current.push_str(&value);
    }
    line(out, depth, &format!("{current}{end}"));
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::scenario::{self, Scenario, file::Actor};

    fn described(text: &str) -> (DescribedScenario, Scenario) {
        let cluster = ExistingCluster::of_text(text, None).expect("the file is fine");
        let settings = cluster.settings().expect("the settings are fine");
        let described = super::scenario(&cluster, &settings, "my \"file\"", "mine", None);
        let loaded = scenario::load(&described.text, &[]);
        let loaded = loaded.unwrap_or_else(|problems| panic!("{problems:?}\n{}", described.text));
        assert!(!described.text.contains(",\n    ]") && !described.text.contains('@'), "{}", described.text);
        (described, loaded)
    }

    #[test]
    fn the_file_of_one_node_leaves_the_number_of_brokers_to_the_user() {
        for (text, brokers, controllers) in [
            (
                "process.roles=broker,controller\ncontroller.quorum.voters=1@a:1,2@b:1,3@c:1\nnum.partitions=6",
                3,
                3,
            ),
            ("offsets.topic.replication.factor=1\nlog.cleanup.policy=compact", 1, 1),
            ("broker.id=1\nzookeeper.connect=z:1,y:1\ndefault.replication.factor=5", 5, 2),
        ] {
            let (described, loaded) = described(text);
            assert_eq!(
                (loaded.topology.brokers, loaded.topology.voter_count()),
                (brokers, controllers),
                "{text}"
            );
            assert!(described.text.contains("how many brokers there are. Put your number here."));
            let Actor::Producer(producer) = &loaded.workload[0] else { panic!("a producer comes first") };
            assert_eq!(producer.keys.is_some(), text.contains("compact"), "compacted topics need keys");
        }
    }

    #[test]
    fn replicas_that_have_no_broker_are_left_out() {
        let text = "services:\n  k:\n    environment: { KAFKA_NODE_ID: 1, KAFKA_BROKER_RACK: a, KAFKA_LOG_ROLL_MS: 5,\n      \
                    KAFKA_CREATE_TOPICS: 'orders:6:3' }\n  l: { environment: { KAFKA_NODE_ID: 2 } }\n";
        let (described, loaded) = described(text);
        let topic = &loaded.topology.topics[0];
        assert_eq!((topic.partitions, topic.replication), (6, 2));
        let note = "orders would have 3 replicas, but there are only 2 brokers. Here it has 2";
        assert!(
            described.notes.iter().any(|it| it == note) && described.text.contains(note),
            "{}",
            described.text
        );
        assert_eq!(
            described.summary,
            "2 brokers, 3 controllers, 1 topic with 6 partitions, 1 setting, 1 rack"
        );
        assert!(
            described.text.contains("// broker-1 is k in rack a, broker-2 is l.\n"),
            "{}",
            described.text
        );
        assert!(described.text.contains("// All of rack a loses its power:\n"));
        assert!(loaded.topology.node_config.contains_key("broker-1"));
        // A group would find no coordinator, because its topic needs three brokers.
        assert!(matches!(&loaded.workload[1], Actor::Consumer(consumer) if consumer.group.is_none()));
    }

    #[test]
    fn a_cluster_with_many_topics_gets_a_small_workload() {
        let topic = |nth: usize| {
            format!("---\nkind: KafkaTopic\nmetadata: {{name: {}t{nth}}}\n", ["_", ""][nth.min(1)])
        };
        let (described, loaded) = described(&(0..9).map(topic).collect::<String>());
        assert_eq!(loaded.topology.topics.len(), 9);
        assert!(described.text.contains("// 5 of the 9 topics are written and read."));
        assert!(matches!(&loaded.workload[0], Actor::Producer(producer) if producer.topic == "t1"));
    }

    #[test]
    fn long_lists_are_filled_line_by_line() {
        let mut text = String::new();
        filled(&mut text, 1, "\"a\": [", "", (0..60).map(|nth| nth.to_string()), "] },");
        let lines: Vec<&str> = text.lines().collect();
        assert!(lines.len() == 3 && lines.iter().all(|line| line.len() <= WIDTH), "{text}");
        assert!(
            lines[0].ends_with(',') && lines[1].starts_with("    ") && lines[2].ends_with("59] },"),
            "{text}"
        );
    }
}
