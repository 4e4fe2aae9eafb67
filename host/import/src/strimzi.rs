//! Reads Strimzi's resources: `Kafka`, `KafkaNodePool`, `KafkaTopic` and `KafkaUser`, also as `kubectl get -o yaml` prints
//! them.

use std::{collections::BTreeMap, rc::Rc};

use super::{
    ExistingCluster, ExistingNode, ExistingTopic, ExistingZooKeeper, KafkaVersion, PropertiesError,
    WrittenSetting,
    files::{MOST_NODES, MOST_PARTITIONS, MOST_QUOTAS, MOST_SETTINGS},
    kind, listed, shown,
    yaml::Value,
};

const KINDS: [&str; 4] = ["Kafka", "KafkaNodePool", "KafkaTopic", "KafkaUser"];
/// The limits of a quota, by Strimzi's names and by Kafka's.
const LIMITS: [(&str, &str); 4] = [
    ("producerByteRate", "producer_byte_rate"),
    ("consumerByteRate", "consumer_byte_rate"),
    ("requestPercentage", "request_percentage"),
    ("controllerMutationRate", "controller_mutation_rate"),
];
/// The label that names the cluster of a node pool or topic.
const CLUSTER: &str = "strimzi.io/cluster";

/// A resource of Kubernetes.
#[derive(Clone, Copy)]
struct Resource<'a> {
    kind: &'a str,
    name: &'a str,
    whole: &'a Value,
}

impl<'a> Resource<'a> {
    /// Whether the resource belongs to the cluster, as far as it says.
    fn is_of(&self, cluster: Option<&str>) -> bool {
        let label = self.whole.at(&["metadata", "labels", CLUSTER]).and_then(Value::text);
        label.is_none() || cluster.is_none() || label == cluster
    }

    fn spec(&self, path: &[&str]) -> Option<&'a Value> {
        self.whole.get("spec")?.at(path)
    }

    /// Other operators have resources with the same kinds.
    fn is_strimzis(&self) -> bool {
        KINDS.contains(&self.kind)
            && self.whole.text_at(&["apiVersion"]).is_none_or(|it| it.contains("strimzi.io"))
    }

    /// A count in the resource's `spec`.
    fn count(&self, path: &[&str], least: u32, most: u32) -> Result<Option<u32>, PropertiesError> {
        let what =
            format!("`{}` of {} {}", path.last().copied().unwrap_or_default(), self.kind, shown(self.name));
        self.spec(path).map_or(Ok(None), |value| value.count(&what, least, most))
    }

    fn settings(&self, path: &[&str]) -> Vec<WrittenSetting> {
        self.spec(path).map(Value::settings).unwrap_or_default()
    }
}

/// All resources of the documents, with those in lists and in OpenShift's templates.
fn resources(documents: &[Rc<Value>]) -> Vec<Resource<'_>> {
    let with_items =
        documents.iter().flat_map(|document| match document.get("items").or(document.get("objects")) {
            Some(items) if !items.items().is_empty() => items.items(),
            _ => std::slice::from_ref(document),
        });
    let all = with_items.map(|whole| {
        let kind = whole.text_at(&["kind"]).unwrap_or("without a kind");
        let name = whole.text_at(&["metadata", "name"]).unwrap_or_default();
        Resource { kind, name, whole }
    });
    all.collect()
}

/// Adds the cluster of the resources. Those of other kinds, and of other clusters, are counted in a note.
pub(super) fn describe(
    documents: &[Rc<Value>],
    cluster: &mut ExistingCluster,
) -> Result<(), PropertiesError> {
    let (own, others): (Vec<_>, Vec<_>) = resources(documents).into_iter().partition(Resource::is_strimzis);
    if own.is_empty() {
        return Err(without_strimzi(&others));
    }
    let mut kafkas = own.iter().filter(|resource| resource.kind == "Kafka");
    let kafka = kafkas.next();
    let first = own.iter().find_map(|it| it.whole.text_at(&["metadata", "labels", CLUSTER]));
    let name = kafka.map(|kafka| kafka.name).or(first);
    let second = kafkas
        .next()
        .or_else(|| own.iter().find(|it| kafka.is_none() && it.kind == "KafkaNodePool" && !it.is_of(name)));
    if let Some(second) = second {
        let (first, name) = (shown(name.unwrap_or_default()), shown(second.name));
        return Err(second
            .whole
            .place()
            .error(format!("`{name}` is a second cluster, besides `{first}`: expected a single one")));
    }
    let (own, foreign): (Vec<&Resource<'_>>, Vec<_>) =
        own.iter().partition(|it| it.kind == "Kafka" || it.is_of(name));
    let of_kind = |kind: &'static str| own.iter().copied().filter(move |resource| resource.kind == kind);
    add_nodes(kafka, &of_kind("KafkaNodePool").collect::<Vec<_>>(), cluster)?;
    for topic in of_kind("KafkaTopic") {
        cluster.topics.push(ExistingTopic {
            place: topic.whole.place(),
            name: topic.whole.text_at(&["spec", "topicName"]).unwrap_or(topic.name).to_owned(),
            partitions: topic.count(&["partitions"], 1, MOST_PARTITIONS)?,
            replication: topic.count(&["replicas"], 1, MOST_NODES)?,
            settings: topic.settings(&["config"]),
            ..ExistingTopic::default()
        });
    }
    for user in of_kind("KafkaUser").take(MOST_QUOTAS + 1) {
        add_quota(user.name, user.spec(&["quotas"]), cluster);
        user.spec(&[]).map_or(Ok(()), |spec| cluster.add_strimzis_user(user.name, spec))?;
    }
    for (why, resources) in [("of other kinds", others.iter().collect()), ("of other clusters", foreign)] {
        let mut counts: BTreeMap<&str, usize> = BTreeMap::new();
        resources.iter().for_each(|resource| *counts.entry(resource.kind).or_default() += 1);
        if !counts.is_empty() {
            let kinds = listed(counts.iter().map(|(kind, count)| format!("{count} {kind}")));
            cluster.note(format!("resources {why} are left out: {kinds}"));
        }
    }
    Ok(())
}

fn without_strimzi(resources: &[Resource<'_>]) -> PropertiesError {
    let place = resources.first().map(|it| it.whole.place()).unwrap_or_default();
    let of_operator = resources
        .iter()
        .filter(|it| it.kind.starts_with("Kafka"))
        .find_map(|it| it.whole.text_at(&["apiVersion"]));
    let mut kinds: Vec<&str> = resources.iter().map(|it| it.kind).collect();
    kinds.sort_unstable();
    kinds.dedup();
    let operator = of_operator.map_or(String::new(), |api| format!(" of {}", shown(api)));
    let what = format!(
        "resources of Kubernetes ({}{operator}), without a Kafka, KafkaNodePool or KafkaTopic of Strimzi",
        listed(kinds)
    );
    kind::refusal(&place, &what)
}

fn add_quota(user: &str, limits: Option<&Value>, cluster: &mut ExistingCluster) {
    for (name, key) in LIMITS {
        if let Some(limit) = limits.and_then(|limits| limits.text_at(&[name])) {
            cluster.set_quota(Some(user), None, key, limit);
        }
    }
}

/// Without node pools, the cluster's resource has the number of brokers.
fn add_nodes(
    kafka: Option<&Resource<'_>>,
    pools: &[&Resource<'_>],
    cluster: &mut ExistingCluster,
) -> Result<(), PropertiesError> {
    let spec = |key: &str| kafka.and_then(|kafka| kafka.spec(&["kafka", key])).filter(|it| !it.is_null());
    let text = |key: &str, status: &str| {
        spec(key).and_then(Value::text).or_else(|| kafka?.whole.text_at(&["status", status]))
    };
    let annotation =
        |name: &str| kafka.and_then(|kafka| kafka.whole.text_at(&["metadata", "annotations", name]));
    let version = text("version", "kafkaVersion").and_then(KafkaVersion::parse);
    let common = spec("config").map(Value::settings).unwrap_or_default();
    if let Some(extra) = common.get(MOST_SETTINGS) {
        return Err(extra.place.error(format!("a node has at most {MOST_SETTINGS} settings")));
    }
    let node =
        |name: &str, is_broker: bool, count, storage: Option<&Value>, cluster: &mut ExistingCluster| {
            let mut settings = common.clone();
            settings.extend(storage.map(|it| disks(it, name, is_broker, cluster)).unwrap_or_default());
            ExistingNode { name: name.to_owned(), is_broker, is_controller: false, count, version, settings }
        };
    let pools = if annotation("strimzi.io/node-pools") == Some("disabled") { &[] } else { pools };
    for pool in pools.iter().take(2 * MOST_NODES as usize + 1) {
        let roles = pool.spec(&["roles"]).map(Value::one_or_more).unwrap_or_default();
        let has = |role: &str| roles.iter().any(|item| item.text() == Some(role));
        if let Some(item) =
            roles.iter().find(|item| !["broker", "controller"].contains(&item.text().unwrap_or_default()))
        {
            let role = shown(item.text().unwrap_or_default());
            return Err(item
                .place()
                .error(format!("`{role}` is no role of a node: expected broker or controller")));
        }
        let count = pool.count(&["replicas"], 0, MOST_NODES)?.unwrap_or(1);
        if count > 0 {
            let node = node(pool.name, has("broker"), count, pool.spec(&["storage"]), cluster);
            cluster.nodes.push(ExistingNode { is_controller: has("controller"), ..node });
            cluster.has_all_brokers |= has("broker");
        }
    }
    let Some(kafka) = kafka else {
        if !pools.is_empty() {
            cluster.note("the resource Kafka is missing, and with it the settings of the nodes");
        }
        return Ok(());
    };
    let is_kraft = annotation("strimzi.io/kraft") == Some("enabled");
    if !cluster.nodes.iter().any(|node| node.is_broker) {
        let has_pools = annotation("strimzi.io/node-pools") == Some("enabled");
        let count = kafka.count(&["kafka", "replicas"], 1, MOST_NODES)?.filter(|_| !has_pools);
        cluster.has_all_brokers |= count.is_some();
        if count.is_none() {
            cluster.note(
                "the KafkaNodePool of the brokers is missing, and with it their number and their disks",
            );
        }
        let node =
            node(kafka.name, true, count.unwrap_or(1), spec("storage").filter(|_| !has_pools), cluster);
        cluster.nodes.push(node);
    }
    if kafka.spec(&["zookeeper"]).is_some() && !is_kraft {
        let servers = kafka.count(&["zookeeper", "replicas"], 1, MOST_NODES)?;
        cluster.zookeeper =
            Some(ExistingZooKeeper { servers, settings: kafka.settings(&["zookeeper", "config"]) });
    }
    cluster.metadata_version = text("metadataVersion", "kafkaMetadataVersion").map(str::to_owned);
    cluster.has_unnamed_racks = spec("rack").is_some();
    match spec("quotas") {
        Some(quotas) if quotas.text_at(&["type"]) == Some("kafka") => {
            add_quota("<default>", Some(quotas), cluster)
        }
        Some(quotas) => {
            cluster.note(format!("{}: the quotas of Strimzi's own plugin are not simulated", quotas.place()))
        }
        None => {}
    }
    kafka.spec(&["kafka"]).into_iter().for_each(|spec| cluster.add_strimzis_security(spec));
    let parts = [("tieredStorage", spec("tieredStorage")), ("cruiseControl", kafka.spec(&["cruiseControl"]))];
    for (name, part) in parts {
        part.into_iter()
            .for_each(|part| cluster.note(format!("{}: `{name}` is not simulated", part.place())));
    }
    Ok(())
}

/// The settings for the volumes of a `storage`.
fn disks(
    storage: &Value,
    nodes: &str,
    is_broker: bool,
    cluster: &mut ExistingCluster,
) -> Vec<WrittenSetting> {
    let volumes = storage.get("volumes").map_or_else(|| vec![storage], Value::one_or_more);
    if volumes.iter().any(|volume| volume.text_at(&["type"]) == Some("ephemeral")) {
        cluster.note(format!(
            "`{}` has ephemeral storage: a new pod has an empty disk, as with the fault `lose_disk`",
            shown(nodes)
        ));
    }
    if volumes.len() < 2 || !is_broker {
        return Vec::new();
    }
    let dir = |volume: &&Value| format!("/var/lib/kafka/data-{}", volume.text_at(&["id"]).unwrap_or("0"));
    let place = storage.place();
    let all = WrittenSetting::new(&place, "log.dirs", &volumes.iter().map(dir).collect::<Vec<_>>().join(","));
    let of_metadata = volumes.iter().find(|volume| volume.get("kraftMetadata").is_some());
    [all]
        .into_iter()
        .chain(of_metadata.map(|it| WrittenSetting::new(&place, "metadata.log.dir", &dir(it))))
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn described(text: &str) -> Result<ExistingCluster, PropertiesError> {
        ExistingCluster::of_text(text, None)
    }

    const SHOP: &str = "\
apiVersion: v1
kind: List
items:
- kind: Kafka
  metadata: { name: shop }
  spec: { kafka: { version: 4.1.0, config: { min.insync.replicas: 2, num.partitions: '6' } } }
- kind: KafkaNodePool
  metadata: { name: brokers, labels: { strimzi.io/cluster: shop } }
  spec: { replicas: 5, roles: [broker] }
- kind: KafkaNodePool
  metadata: { name: controllers, labels: { strimzi.io/cluster: shop } }
  spec: { replicas: 3, roles: [controller] }
- kind: KafkaTopic
  metadata: { name: orders-7f, labels: { strimzi.io/cluster: shop } }
  spec: { topicName: Orders_7, partitions: 12, replicas: 3, config: { retention.ms: 1000 } }
- kind: KafkaTopic
  metadata: { name: elsewhere, labels: { strimzi.io/cluster: other } }
- kind: KafkaBridge
  metadata: { name: http }
";

    #[test]
    fn pools_topics_and_settings_belong_to_their_cluster() {
        let cluster = described(SHOP).expect("the file is fine");
        let nodes: Vec<_> = cluster
            .nodes
            .iter()
            .map(|it| (it.name.as_str(), it.is_broker, it.is_controller, it.count))
            .collect();
        assert_eq!(nodes, [("brokers", true, false, 5), ("controllers", false, true, 3)]);
        assert_eq!(cluster.nodes[1].get("num.partitions"), Some("6"));
        assert_eq!(cluster.topics.len(), 1);
        let topic = &cluster.topics[0];
        assert_eq!(
            (topic.name.as_str(), topic.partitions, topic.replication),
            ("Orders_7", Some(12), Some(3))
        );
        assert_eq!((topic.settings[0].key.as_str(), topic.settings[0].place.line), ("retention.ms", 15));
        assert_eq!(
            cluster.notes,
            [
                "resources of other kinds are left out: 1 KafkaBridge",
                "resources of other clusters are left out: 1 KafkaTopic"
            ]
        );
    }

    #[test]
    fn files_without_pools_are_read_too() {
        let old = described("kind: Kafka\nmetadata: {name: a}\nspec: {kafka: {replicas: 4, config: {}}}");
        let old = old.expect("the file is fine");
        assert_eq!((old.nodes[0].count, old.has_all_brokers), (4, true));
        let topics =
            described("kind: KafkaTopic\nmetadata: {name: a}\nspec: {partitions: -1}").expect("it is fine");
        assert_eq!((topics.topics[0].partitions, topics.has_all_brokers), (None, false));
    }

    #[test]
    fn mistakes_name_their_line() {
        let two = "kind: Kafka\nmetadata: {name: a}\n---\nkind: Kafka\nmetadata: {name: b}\n";
        for (text, line, reason) in [
            (two, 4, "`b` is a second cluster, besides `a`"),
            ("kind: KafkaNodePool\nspec:\n  replicas: many", 3, "cannot be `many`: expected 0 to 1000"),
            ("kind: KafkaNodePool\nspec:\n  roles: [Broker]", 3, "expected broker or controller"),
            ("# c\nkind: Deployment\n", 2, "expected a compose file"),
        ] {
            let error = described(text).expect_err("the text has a mistake");
            assert!(error.line == line && error.reason.contains(reason), "{error}");
        }
    }
}
