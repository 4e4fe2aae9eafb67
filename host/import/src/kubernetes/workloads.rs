//! The brokers, controllers and ZooKeeper servers that StatefulSets and Deployments run, and what Jobs create.

use super::{
    CHOOSE, Resource,
    containers::{Manifests, PodContainer},
    grace_seconds, selects,
};
use crate::{
    ExistingCluster, ExistingNode, ExistingPod, ExistingProbe, PropertiesError,
    compose::{self, container::Container},
    files::{Budget, MOST_NODES},
    pods::{self, PROBES},
    shell::ShellCommand,
    shown,
    yaml::Value,
};

/// Fields of a pod or container that can decide an outage, and that a scenario does not have.
const NOT_SIMULATED: [&[&str]; 5] = [
    &["resources", "limits"],
    &["lifecycle", "preStop"],
    &["lifecycle", "postStart"],
    &["affinity"],
    &["topologySpreadConstraints"],
];

impl<'a> PodContainer<'a> {
    fn is_server(&self) -> bool {
        !self.is_init && self.owner.kind != "Job"
    }

    /// An image of the user's own shows by its name and its port that it is a broker.
    fn is_node(&self, container: &Container<'_>) -> bool {
        let mut ports =
            self.written.items_at(&["ports"]).iter().filter_map(|it| it.text_at(&["containerPort"]));
        self.is_server()
            && (container.is_node()
                || container.may_be_kafka() && ports.any(|it| ["9092", "9093"].contains(&it)))
    }

    fn labels(&self) -> Option<&'a Value> {
        self.owner.spec(&["template"]).unwrap_or(self.owner.whole).at(&["metadata", "labels"])
    }

    /// What a connection to a port tests.
    fn check_of_port(&self, port: &str, node: &ExistingNode) -> Option<&'static str> {
        let mut ports = self.written.items_at(&["ports"]).iter();
        let declared = ports
            .find(|it| ["name", "containerPort"].into_iter().any(|key| it.text_at(&[key]) == Some(port)));
        let field = |key: &str| declared.and_then(|it| it.text_at(&[key])).unwrap_or(port);
        let mut listeners = node.get("listeners").unwrap_or_default().split(',').map(str::trim);
        let listener =
            listeners.find(|it| it.rsplit_once(':').is_some_and(|it| it.1 == field("containerPort")));
        let of_controllers = node.get("controller.listener.names").unwrap_or("CONTROLLER");
        match listener.and_then(|it| it.split(':').next()) {
            Some(name)
                if node.is_broker
                    && node.is_controller
                    && of_controllers.split(',').any(|it| it.trim() == name) =>
            {
                Some("controller_tcp")
            }
            Some(_) => Some("tcp"),
            None => ["jmx", "metrics"].iter().any(|it| field("name").contains(it)).then_some("process"),
        }
    }

    fn described_pod(
        &self,
        node: &ExistingNode,
        manifests: &Manifests<'_>,
        cluster: &mut ExistingCluster,
    ) -> Result<ExistingPod, PropertiesError> {
        self.owner.count(&["replicas"], 0, MOST_NODES)?;
        let mut pod = ExistingPod::of(node);
        for (probe, key) in pod.probes.iter_mut().zip(PROBES) {
            if let Some(written) = self.written.get(key).filter(|it| !it.entries().is_empty()) {
                *probe = Some(ExistingProbe::read(written, &|port| self.check_of_port(port, node), cluster)?);
            }
        }
        pod.grace_seconds = grace_seconds(Some(self.pod))?;
        pod.min_ready_seconds = pods::number(self.owner.spec(&[]), "minReadySeconds")?;
        if self.owner.kind == "StatefulSet" {
            pod.take_policy(node, self.owner.spec(&["podManagementPolicy"]), true)?;
            cluster.note_updates(node, self.owner.spec(&["updateStrategy"]));
        } else {
            cluster.note(format!(
                "the pods of a {} are replaced as those of a StatefulSet here",
                self.owner.kind
            ));
        }
        self.add_volumes(node, &mut pod, manifests, cluster)?;
        if self
            .written
            .at(&["lifecycle", "postStart", "exec"])
            .is_some_and(|it| it.settings().iter().any(|it| it.value.contains("kafka-")))
        {
            cluster.note(format!(
                "the topics, users and ACLs that `postStart` of `{}` creates are not read",
                shown(&node.name)
            ));
        }
        let is_set =
            |path: &&[&str]| self.written.at(path).or(self.pod.at(path)).is_some_and(|it| !it.is_blank());
        let unread = NOT_SIMULATED.into_iter().filter(is_set).map(|path| path.join("."));
        cluster.note_all(&format!("not simulated in the pods of `{}`", shown(&node.name)), unread);
        Ok(pod)
    }

    /// Takes the volumes that hold the log directories.
    fn add_volumes(
        &self,
        node: &ExistingNode,
        pod: &mut ExistingPod,
        manifests: &Manifests<'_>,
        cluster: &mut ExistingCluster,
    ) -> Result<(), PropertiesError> {
        let dirs = node.get("log.dirs").or(node.get("log.dir")).filter(|it| it.starts_with('/'));
        let is_known = (node.is_broker || node.is_controller) && !cluster.unread.may_have("log.dirs");
        let dirs = dirs.or(compose::log_dirs(&self.service, node).filter(|_| is_known));
        let (mut is_persistent, mut has_other) = (false, false);
        for mount in self.written.items_at(&["volumeMounts"]) {
            let path = mount.text_at(&["mountPath"]).unwrap_or_default();
            let volume = self.volume(mount);
            let mut templates = self
                .owner
                .whole
                .items_at(&["spec", "volumeClaimTemplates"])
                .iter()
                .map(|it| Resource::of(it));
            let template = templates.find(|it| Some(it.name) == mount.text_at(&["name"]));
            let is_transient = |it: &Value| {
                ["emptyDir", "ephemeral", "configMap", "secret", "projected", "downwardAPI"]
                    .iter()
                    .any(|key| it.get(key).is_some())
            };
            let persists = template.is_some() || volume.is_some_and(|it| !is_transient(it));
            if !dirs.map_or(persists, |dirs| {
                dirs.split(',').any(|dir| std::path::Path::new(dir.trim()).starts_with(path))
            }) {
                has_other |= persists;
                continue;
            }
            is_persistent |= persists;
            let name = volume.and_then(|it| it.text_at(&["persistentVolumeClaim", "claimName"]));
            let claim = name.and_then(|name| manifests.find("PersistentVolumeClaim", name, &self.owner));
            claim.iter().for_each(|it| manifests.mark_used(it));
            let size = template.or(claim).and_then(|it| it.spec(&["resources", "requests", "storage"]));
            if persists && size.is_none() && node.is_broker {
                cluster.note(format!("{}: the size of this volume is not in the files", mount.place()));
            }
            pod.add_volume(size.or(volume.and_then(|it| it.at(&["emptyDir", "sizeLimit"]))))?;
        }
        if !is_persistent && has_other {
            cluster.note(format!(
                "the log directory {} of `{}` is outside its persistent volume: a new pod has no data. Here that takes the fault `lose_disk`",
                shown(dirs.unwrap_or_default()),
                shown(&node.name)
            ));
        } else if !is_persistent {
            cluster.note_ephemeral(&node.name);
        }
        Ok(())
    }
}

pub(super) fn has_nodes(all: &[Resource<'_>], budget: &Budget) -> bool {
    let manifests = Manifests::new(all, budget);
    let mut containers = all.iter().flat_map(|it| manifests.containers(*it).unwrap_or_default());
    containers.any(|it| Container::of(&it.service, budget).is_ok_and(|container| it.is_node(&container)))
}

/// Adds the nodes, and returns the commands of all containers. `kafka` is the resource of an operator.
pub(super) fn describe<'a>(
    all: &[Resource<'a>],
    manifests: &Manifests<'a>,
    kafka: Option<&Resource<'_>>,
    cluster: &mut ExistingCluster,
) -> Result<Vec<ShellCommand>, PropertiesError> {
    let mut written: Vec<PodContainer<'a>> = Vec::new();
    for resource in all {
        written.extend(manifests.containers(*resource)?);
    }
    if kafka.is_none() && cluster.nodes.is_empty() {
        scale_up(&mut written, manifests.budget, cluster)?;
    }
    written.retain(|it| it.service.replicas != Some(0));
    let mut containers: Vec<Container<'_>> = Vec::new();
    for (nth, it) in written.iter().enumerate() {
        let mut container = Container::of(&it.service, manifests.budget)?;
        let of_pod = written[..nth]
            .iter()
            .zip(&containers)
            .rev()
            .take_while(|other| std::ptr::eq(other.0.pod, it.pod));
        for (_, init) in of_pod.filter(|other| other.0.is_init && !it.is_init) {
            container.follow(init)?;
        }
        containers.push(container);
    }
    let pairs = || written.iter().zip(&containers);
    let sure: Vec<&Container<'_>> =
        pairs().filter(|it| it.0.is_server() && it.1.is_surely_node()).map(|it| it.1).collect();
    let (mut nodes, mut zookeepers) = (Vec::new(), Vec::new());
    let mut servers: Vec<(&PodContainer<'_>, ExistingNode)> = Vec::new();
    for (it, container) in pairs() {
        let is_node = it.is_node(container) && !container.is_client_of(&sure);
        let is_zookeeper = it.is_server() && container.is_zookeeper() && kafka.is_none();
        let twin = servers
            .iter()
            .map(|other| other.0)
            .find(|other| other.owner.name == it.owner.name && !std::ptr::eq(other.pod, it.pod));
        if twin.is_some_and(|twin| is_zookeeper || twin.owner.whole.says_the_same(it.owner.whole)) {
            continue;
        }
        if is_node {
            let elsewhere =
                servers.iter().find(|other| other.1.is_broker && !other.0.owner.is_beside(&it.owner));
            if let Some(first) =
                twin.or(elsewhere.map(|other| other.0)).map(|other| other.owner).or(kafka.copied())
            {
                return Err(it.owner.second_cluster(&first));
            }
            let mut node = container.node(cluster)?;
            let has_quorum_port = it
                .written
                .items_at(&["ports"])
                .iter()
                .any(|it| it.text_at(&["containerPort"]) == Some("9093"));
            let has_zookeeper = node.get("zookeeper.connect").is_some()
                || node.version.is_some_and(|it| it.major < 3)
                || containers.iter().any(Container::is_zookeeper);
            if has_quorum_port && !has_zookeeper && node.get("process.roles").is_none() {
                cluster.note(format!("the roles of `{}` are not known. Because of its port 9093, it is broker and controller here", shown(&node.name)));
                node.is_controller = true;
            }
            servers.push((it, node.clone()));
            nodes.push((container, node));
            let unread = Vec::from_iter(it.references.iter().filter(|it| !*it.1).map(|it| it.0));
            cluster.unread.has_any_key |= !unread.is_empty();
            cluster.note_all(
                &format!(
                    "`{}` may take settings from these, which are missing or encoded",
                    shown(it.owner.name)
                ),
                unread,
            );
        } else if is_zookeeper {
            let (name, count) = (it.owner.name.to_owned(), it.service.replicas.unwrap_or(1));
            servers.push((it, ExistingNode { name, count, ..ExistingNode::default() }));
            zookeepers.push(container);
        }
        if is_node || compose::uses_tools(container) {
            manifests.mark_references(it);
        }
        compose::add_listed_topics(container, cluster);
        if is_node || it.service.mentions_topics || it.owner.kind == "Job" && !it.is_init {
            compose::note_unread(container, is_node, cluster);
        }
    }
    if !nodes.is_empty() {
        compose::add_nodes(nodes, &zookeepers, true, CHOOSE, cluster)?;
        servers.retain(|(_, node)| node.is_broker || node.is_controller || cluster.zookeeper.is_some());
        add_pods(&servers, manifests, cluster)?;
    }
    Ok(containers.into_iter().flat_map(|it| it.commands).collect())
}

/// If all nodes have `replicas: 0`, a script scales them later. A set gets one pod, or one for each of its voters.
fn scale_up(
    all: &mut [PodContainer<'_>],
    budget: &Budget,
    cluster: &mut ExistingCluster,
) -> Result<(), PropertiesError> {
    if all.iter().all(|it| it.service.replicas != Some(0)) {
        return Ok(());
    }
    let mut stopped: Vec<(usize, Option<u32>)> = Vec::new();
    for (nth, it) in all.iter().enumerate() {
        let container = Container::of(&it.service, budget)?;
        match (it.is_node(&container), it.service.replicas == Some(0)) {
            (true, false) => return Ok(()),
            (true, true) => {
                let node = container.node(&mut ExistingCluster::default())?;
                stopped.push((nth, node.voters().filter(|_| node.is_controller)));
            }
            (false, true) if it.is_server() && container.is_zookeeper() => stopped.push((nth, None)),
            _ => {}
        }
    }
    let sets_of_voters = stopped.iter().filter(|it| it.1.is_some()).count();
    for (nth, voters) in stopped {
        let (pod, count) = (all[nth].pod, voters.filter(|_| sets_of_voters == 1).unwrap_or(1).max(1));
        cluster.note(format!("`{}` has `replicas: 0`. Here it has {count}", shown(all[nth].owner.name)));
        for it in all.iter_mut().filter(|it| std::ptr::eq(it.pod, pod)) {
            it.service.replicas = Some(count);
        }
    }
    Ok(())
}

fn add_pods(
    servers: &[(&PodContainer<'_>, ExistingNode)],
    manifests: &Manifests<'_>,
    cluster: &mut ExistingCluster,
) -> Result<(), PropertiesError> {
    for (it, node) in servers {
        manifests.mark_used(&it.owner);
        let mut pod = it.described_pod(node, manifests, cluster)?;
        let mut budgets = manifests
            .all
            .iter()
            .filter(|other| other.kind == "PodDisruptionBudget" && other.is_beside(&it.owner));
        if let Some(budget) = budgets.find(|budget| selects(budget, it.labels())) {
            manifests.mark_used(budget);
            let selected = servers.iter().filter(|other| selects(budget, other.0.labels()));
            pod.max_unavailable =
                pods::max_unavailable(budget.spec(&[]), selected.map(|it| it.1.count.min(MOST_NODES)).sum())?;
        }
        cluster.pods.push(pod);
    }
    Ok(())
}
