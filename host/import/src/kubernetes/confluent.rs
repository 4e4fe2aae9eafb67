//! Reads the resources of Confluent for Kubernetes: `Kafka`, `KRaftController`, `Zookeeper` and `KafkaTopic`.

use trial_model::security::{ClientAuth, Mechanism, SecurityProtocol};
use trial_secure::ListenerSettings;

use super::{Resource, grace_seconds};
use crate::{
    ExistingCluster, ExistingNode, ExistingPod, ExistingProbe, ExistingTopic, ExistingZooKeeper,
    KafkaVersion, PropertiesError, WrittenSetting,
    files::{MOST_NODES, MOST_PARTITIONS},
    lines, pods, shown,
    yaml::Value,
};

const READ: &str = "replicas image configOverrides dataVolumeCapacity podTemplate pdb listeners tls authorization dependencies rackAssignment";

impl Resource<'_> {
    pub(super) fn is_confluents(&self) -> bool {
        ["Kafka", "KRaftController", "Zookeeper", "KafkaTopic"].contains(&self.kind)
            && self.whole.text_at(&["apiVersion"]).is_some_and(|it| it.starts_with("platform.confluent.io/"))
    }
}

pub(super) fn describe(all: &[Resource<'_>], cluster: &mut ExistingCluster) -> Result<(), PropertiesError> {
    let of_kind = |kind: &'static str| all.iter().filter(move |it| it.kind == kind && it.is_confluents());
    let kafka = of_kind("Kafka").next();
    for topic in of_kind("KafkaTopic") {
        let (place, name) =
            (topic.whole.place(), topic.whole.text_at(&["spec", "name"]).unwrap_or(topic.name));
        if topic
            .whole
            .text_at(&["spec", "kafkaClusterRef", "name"])
            .zip(kafka)
            .is_some_and(|(own, kafka)| own != kafka.name)
        {
            cluster.note(format!("{place}: {} is left out: it belongs to another cluster", shown(name)));
            continue;
        }
        cluster.topics.push(ExistingTopic {
            place,
            name: name.to_owned(),
            partitions: topic.count(&["partitionCount"], 1, MOST_PARTITIONS)?,
            replication: topic.count(&["replicas"], 1, MOST_NODES)?,
            settings: topic.settings(&["configs"]),
            ..ExistingTopic::default()
        });
    }
    let Some(kafka) = kafka else {
        cluster.note_all(
            "left out, because the resource Kafka is missing",
            of_kind("KRaftController").chain(of_kind("Zookeeper")).map(|it| it.kind),
        );
        return Ok(());
    };
    cluster.note(
        "the settings and probes that Confluent's operator adds are not in the files. Here Kafka's defaults hold: \
         `--from HOST:PORT` asks the brokers",
    );
    let brokers = node(kafka, cluster)?;
    cluster.nodes.push(brokers);
    cluster.has_all_brokers = true;
    cluster.note_unread(
        "the defaults of Confluent's operator are not read. Here podManagementPolicy is Parallel",
    );
    cluster.has_unnamed_racks = kafka.spec(&["rackAssignment"]).is_some();
    let [controllers, zookeeper] =
        ["KRaftController", "Zookeeper"].map(|kind| of_kind(kind).find(|it| it.is_beside(kafka)));
    let depends_on = |key: &str| kafka.spec(&["dependencies", key]).is_some();
    if !depends_on("kRaftController") && (depends_on("zookeeper") || zookeeper.is_some()) {
        let servers = zookeeper.map(|it| node(it, cluster)).transpose()?;
        cluster.zookeeper = Some(
            servers
                .map(|it| ExistingZooKeeper { servers: Some(it.count), settings: it.settings })
                .unwrap_or_default(),
        );
        cluster.note_all("left out, because the brokers use ZooKeeper", controllers.map(|it| it.kind));
    } else if let Some(controllers) = controllers {
        let node = node(controllers, cluster)?;
        cluster.nodes.push(node);
        cluster.security.listeners[2] =
            Some(listener(controllers.spec(&["listeners", "controller"]), cluster));
        cluster.note_all("left out, because the brokers use KRaft", zookeeper.map(|it| it.kind));
    }
    add_security(kafka, cluster);
    Ok(())
}

/// The nodes of a resource. `cluster` gets their pods.
fn node(resource: &Resource<'_>, cluster: &mut ExistingCluster) -> Result<ExistingNode, PropertiesError> {
    let mut settings = Vec::new();
    for line in resource.whole.items_at(&["spec", "configOverrides", "server"]) {
        let place = line.place();
        let text = line.text().ok_or_else(|| place.error("expected KEY=VALUE"))?;
        let found = lines::properties(text, None).map_err(|error| place.error(error.reason))?;
        settings.extend(found.iter().map(|it| WrittenSetting::new(&place, &it.key, &it.value)));
    }
    let image = resource.whole.text_at(&["spec", "image", "application"]).and_then(|it| it.split('@').next());
    let node = ExistingNode {
        name: resource.name.into(),
        is_broker: resource.kind == "Kafka",
        is_controller: resource.kind == "KRaftController",
        count: resource.count(&["replicas"], 1, MOST_NODES)?.unwrap_or(1),
        version: image.and_then(|it| KafkaVersion::of_confluent(it.rsplit_once(':')?.1)),
        settings,
    };
    let mut pod = ExistingPod::of(&node);
    for (probe, key) in pod.probes.iter_mut().zip(["startup", "liveness", "readiness"]) {
        if let Some(written) = resource.spec(&["podTemplate", "probe", key]) {
            *probe = Some(ExistingProbe::new("tcp", 0, 1, 3).with(Some(written))?);
        }
    }
    pod.grace_seconds = grace_seconds(resource.spec(&["podTemplate"]))?;
    if resource.whole.text_at(&["spec", "pdb", "enabled"]) != Some("false") {
        pod.max_unavailable = pods::max_unavailable(resource.spec(&["pdb"]), node.count)?.or(Some(1));
    }
    pod.add_volume(resource.spec(&["dataVolumeCapacity"]))?;
    cluster.pods.push(pod);
    resource.note_unread(&[], READ, cluster);
    resource.note_unread(&["podTemplate"], "probe terminationGracePeriodSeconds", cluster);
    Ok(node)
}

fn listener(written: Option<&Value>, cluster: &mut ExistingCluster) -> ListenerSettings {
    let text = |path: &[&str]| written.and_then(|it| it.text_at(path));
    let kind = text(&["authentication", "type"]);
    let mechanism = match kind {
        None | Some("mtls") => None,
        Some("plain" | "ldap") => Some(Mechanism::Plain),
        Some("oauth" | "bearer") => Some(Mechanism::OAuthBearer),
        Some(other) => {
            cluster.note(format!("PLAIN stands for the authentication `{}`", shown(other)));
            Some(Mechanism::Plain)
        }
    };
    if mechanism.is_some() {
        cluster.note("the users of SASL are in a Secret or a directory, and not read");
    }
    let is_mutual = kind == Some("mtls")
        || text(&["authentication", "mtls", "sslClientAuthentication"]) == Some("required");
    let has_tls = is_mutual || text(&["tls", "enabled"]) == Some("true");
    let is_it = |it: &SecurityProtocol| it.has_tls() == has_tls && it.has_sasl() == mechanism.is_some();
    ListenerSettings {
        protocol: SecurityProtocol::ALL.into_iter().find(is_it).unwrap_or_default(),
        mechanisms: mechanism.into_iter().collect(),
        client_auth: if is_mutual { ClientAuth::Required } else { ClientAuth::None },
    }
}

fn add_security(kafka: &Resource<'_>, cluster: &mut ExistingCluster) {
    let named = |name: &str| kafka.spec(&["listeners", name]);
    let mut all =
        Vec::from_iter(["external", "internal"].into_iter().filter_map(|name| Some((name, named(name)?))));
    let custom = kafka.whole.items_at(&["spec", "listeners", "custom"]);
    all.extend(custom.iter().map(|it| (it.text_at(&["name"]).unwrap_or("custom"), &**it)));
    let rank =
        |it: &Value| (it.get("authentication").is_none(), it.text_at(&["tls", "enabled"]) != Some("true"));
    if let Some(&(name, chosen)) = all.iter().min_by_key(|it| rank(it.1)) {
        cluster.security.listeners[0] = Some(listener(Some(chosen), cluster));
        if all.len() > 1 {
            cluster.note(format!("all clients use the listener `{}`", shown(name)));
        }
    }
    cluster.security.listeners[1] = Some(listener(named("replication").or(named("internal")), cluster));
    let Some(authorization) = kafka.spec(&["authorization"]) else { return };
    cluster.security.has_authorizer = true;
    let users = Vec::from_iter(authorization.items_at(&["superUsers"]).iter().filter_map(|it| it.text()));
    cluster.security.config.extend((!users.is_empty()).then(|| ("super.users".into(), users.join(";"))));
    if authorization.text_at(&["type"]) == Some("rbac") {
        cluster.note(format!(
            "{}: Kafka's own authorizer stands for `rbac`, without the role bindings",
            authorization.place()
        ));
    }
}
