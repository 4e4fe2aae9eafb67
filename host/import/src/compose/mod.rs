//! Which cluster a compose project starts: its brokers, controllers and ZooKeeper, and what its commands create.

// From files to one tree.
mod project;
mod loader;
mod merging;
mod forms;
mod keys;
mod shapes;
mod scalars;
// From the tree to services.
pub(crate) mod service;
mod runtime;
mod words;
mod environment;
mod mounts;
mod hooks;
mod consistency;
#[cfg(test)]
mod recorded;
// From services to a cluster and programs.
mod dockerfile;
mod images;
mod edits;
pub(crate) mod container;
pub mod stack;

use std::{collections::BTreeSet, path::Path};

use container::Container;
pub(super) use images::Image;
use images::ImageFamily;
pub(super) use project::{ComposeFiles, files_in};
use service::Service;
pub(super) use shapes::RESOURCES;
use stack::{ComposeService, ComposeVolume, ServiceRole};

use super::{
    ExistingCluster, ExistingNode, ExistingZooKeeper, PropertiesError, WrittenSetting,
    commands::{self, ToolOptions},
    files::MOST_NODES,
    listed,
    rpk::RpkCommand,
    shell::{ShellCommand, program_name},
    shown,
};

/// The keys of `zoo.cfg`, with their variables behind `ZOOKEEPER_` or `ZOO_`.
const OF_ZOOKEEPER: [(&str, &str); 6] = [
    ("tickTime", "TICK_TIME"),
    ("initLimit", "INIT_LIMIT"),
    ("syncLimit", "SYNC_LIMIT"),
    ("minSessionTimeout", "MIN_SESSION_TIMEOUT"),
    ("maxSessionTimeout", "MAX_SESSION_TIMEOUT"),
    ("snapCount", "SNAP_COUNT"),
];

/// Asks for all services of a project.
pub(super) struct ServiceQuery {
    /// Whether they are to run. The project then needs no broker of Apache Kafka.
    pub(super) is_for_programs: bool,
    pub(super) found: Vec<ComposeService>,
}

/// Adds the nodes of the project to `cluster`, and returns the commands that its containers run.
pub(super) fn describe(
    files: &ComposeFiles<'_>,
    cluster: &mut ExistingCluster,
    query: Option<&mut ServiceQuery>,
) -> Result<Vec<ShellCommand>, PropertiesError> {
    let mut project = project::project(files)?;
    let mut services = Vec::from_iter(project.started.iter_mut().chain(&mut project.dormant));
    dockerfile::read_all(&mut services, &project.name, files.budget)?;
    let started = project.started.iter().filter(|service| service.replicas != Some(0));
    let containers = started.map(|it| Container::of(it, files.budget)).collect::<Result<Vec<_>, _>>()?;
    // A hook has the image and the variables of its service, but is no server.
    let is_server = |it: &Container<'_>| it.service.runtime.hook_of.is_none();
    let zookeepers: Vec<&Container<'_>> =
        containers.iter().filter(|it| is_server(it) && it.is_zookeeper()).collect();
    let mut nodes: Vec<(&Container<'_>, ExistingNode)> = Vec::new();
    let mut count = 0;
    let sure: Vec<&Container<'_>> = containers.iter().filter(|it| it.is_surely_node()).collect();
    let is_for_programs = query.as_ref().is_some_and(|it| it.is_for_programs);
    project
        .notes
        .iter()
        .chain(project.separated.iter().filter(|_| is_for_programs))
        .for_each(|it| cluster.note(it));
    for container in &containers {
        let is_node = is_server(container) && container.is_node() && !container.is_client_of(&sure);
        if is_for_programs && sure.is_empty() && is_server(container) && container.is_lookalike() {
            let image = shown(&container.service.image);
            cluster.note(format!("Apache Kafka stands in for {image}, without its settings and HTTP APIs"));
            nodes.push((container, container.stand_in()));
        }
        if is_node {
            count += container.service.replicas.unwrap_or(1);
            if count > 2 * MOST_NODES {
                return Err(container
                    .service
                    .place
                    .error(format!("a cluster has at most {MOST_NODES} brokers")));
            }
            let node = container.node(cluster)?;
            note_logs_outside(container.service, &node, cluster);
            nodes.push((container, node));
        }
        add_listed_topics(container, cluster);
        note_unread(container, is_node, cluster);
        if !is_node && stack::is_of_tools(container) {
            note_other_tools(container, cluster);
        }
        // The notes of a program come with it.
        if is_node || container.is_zookeeper() || uses_tools(container) {
            let service = container.service;
            service.runtime.notes.iter().for_each(|it| cluster.note(format!("{}: {it}", service.name)));
        }
    }
    let mut dormant = Vec::new();
    for service in &project.dormant {
        let container = Container::of(service, files.budget)?;
        if container.is_node() || container.is_zookeeper() || uses_tools(&container) {
            dormant.push(format!("{} (profile {})", service.name, service.profiles.join(" or ")));
        }
    }
    let dormant = (!dormant.is_empty()).then(|| {
        format!(
            "not started by default, and left out: {}. COMPOSE_PROFILES=NAME starts a profile",
            listed(dormant)
        )
    });
    nodes.sort_by_key(|it| it.1.rank());
    if let Some(query) = query {
        for container in &containers {
            let node = nodes.iter().map(|it| &it.1).find(|it| it.name == container.service.name);
            let before = nodes.iter().map(|it| &it.1).take_while(|it| it.name != container.service.name);
            let next = 1 + before.filter(|it| it.is_broker).map(|it| it.count).sum::<u32>();
            query.found.push(stack::service_of(container, node.zip(Some(next))));
        }
        let stopped = project.started.iter().filter(|it| it.replicas == Some(0)).map(|it| (it, Vec::new()));
        for (it, profiles) in stopped.chain(project.dormant.iter().map(|it| (it, it.profiles.clone()))) {
            let (name, role) = (it.name.clone(), ServiceRole::Dormant(profiles));
            query.found.push(ComposeService { name, role, ..ComposeService::default() });
        }
    }
    if nodes.is_empty() && is_for_programs {
        cluster.note("no service starts a broker. The programs find the cluster at kafka:9092");
        return Ok(containers.into_iter().flat_map(|container| container.commands).collect());
    }
    if nodes.is_empty() {
        return Err(without_broker(&containers, dormant));
    }
    dormant.into_iter().for_each(|note| cluster.note(note));
    let is_ensemble =
        zookeepers.iter().any(|it| it.service.variable(&["ZOO_SERVERS", "ZOOKEEPER_SERVERS"]).is_some());
    let choose = "`docker compose config SERVICE... > one.yml` writes a file with the services that you name";
    add_nodes(nodes, &zookeepers, is_ensemble, choose, cluster)?;
    Ok(containers.into_iter().flat_map(|container| container.commands).collect())
}

/// Adds at least one node, and ZooKeeper. `choose` says what to do if they are several clusters.
pub(crate) fn add_nodes(
    nodes: Vec<(&Container<'_>, ExistingNode)>,
    zookeepers: &[&Container<'_>],
    is_ensemble: bool,
    choose: &str,
    cluster: &mut ExistingCluster,
) -> Result<(), PropertiesError> {
    one_cluster(&nodes, zookeepers.len() > 1 && !is_ensemble, choose)?;
    cluster.has_all_brokers = true;
    cluster.nodes.extend(nodes.into_iter().map(|(_, node)| node));
    if let Some(first) = zookeepers.first() {
        if cluster.nodes.iter().all(|node| node.get("process.roles").is_some()) {
            cluster.note(format!("`{}` is left out: the brokers use KRaft", shown(&first.service.name)));
        } else {
            let servers =
                zookeepers.iter().map(|it| it.service.replicas.unwrap_or(1)).fold(0, u32::saturating_add);
            let setting = |(key, name): (&str, &str)| {
                let variable =
                    first.service.variable(&[&format!("ZOOKEEPER_{name}"), &format!("ZOO_{name}")])?;
                Some(WrittenSetting {
                    name: variable.name.clone(),
                    ..WrittenSetting::new(&variable.place, key, &variable.value)
                })
            };
            let of_files = first
                .mounted_texts()
                .into_iter()
                .flatten()
                .filter(|it| OF_ZOOKEEPER.iter().any(|known| known.0 == it.key));
            let settings = of_files.chain(OF_ZOOKEEPER.into_iter().filter_map(setting)).collect();
            let servers = (is_ensemble || zookeepers.len() == 1).then_some(servers);
            cluster.zookeeper = Some(ExistingZooKeeper { servers, settings });
        }
    }
    Ok(())
}

/// The log directories of a node, by its settings or its image. `None` if they are not known.
pub(crate) fn log_dirs<'a>(service: &Service, node: &'a ExistingNode) -> Option<&'a str> {
    let of_image = match Image::of(&service.image).family {
        _ if service.is_built || !service.words().is_empty() => None,
        ImageFamily::Apache if node.get("listeners").is_some() => Some("/tmp/kafka-logs"),
        ImageFamily::Confluent => Some("/var/lib/kafka/data"),
        ImageFamily::Bitnami => Some("/bitnami/kafka/data"),
        _ => None,
    };
    node.get("log.dirs")
        .or(node.get("log.dir"))
        .or(of_image)
        .filter(|it| it.starts_with('/') && !it.contains('$'))
}

/// Notes a volume that is meant for the logs, and does not hold them.
fn note_logs_outside(service: &Service, node: &ExistingNode, cluster: &mut ExistingCluster) {
    let volumes = &service.runtime.volumes;
    for dir in log_dirs(service, node).into_iter().flat_map(|it| it.split(',')).map(str::trim) {
        if let Some((_, ComposeVolume::Tmpfs)) = volumes.iter().rfind(|it| Path::new(dir).starts_with(it.0)) {
            let (name, dir) = (&service.name, shown(dir));
            cluster.note(format!(
                "{name}: each stop empties {dir}, which is a tmpfs. Here that takes the fault `lose_disk`"
            ));
        }
    }
    let for_data = volumes.iter().find(|(path, volume)| {
        matches!(volume, ComposeVolume::Named(_, false) | ComposeVolume::Bind(_, false))
            && ["data", "-logs", "/lib/kafka", "/bitnami", "/bitnami/kafka"]
                .iter()
                .any(|it| path.trim_end_matches('/').ends_with(*it))
    });
    let (Some((volume, _)), Some(dirs)) = (for_data, log_dirs(service, node)) else { return };
    if node.get("log.dirs").is_none() && cluster.unread.may_have("log.dirs") {
        return;
    }
    for dir in dirs.split(',').map(str::trim) {
        if !dir.is_empty() && !volumes.keys().any(|it| Path::new(dir).starts_with(it)) {
            cluster.note(format!(
"the log directory {} is outside the volume at {}: the logs are lost with `docker compose down`. Here that takes the fault `lose_disk`",
shown(dir), shown(volume)));
        }
    }
}

pub(crate) fn uses_tools(container: &Container<'_>) -> bool {
    let uses = |tool| container.commands.iter().any(|command| ToolOptions::of(command, tool).is_some());
    uses("kafka-topics") || uses("kafka-configs") || uses("kafka-acls")
}

/// The images of wurstmeister and Debezium create the topics that a variable lists. People set it for others, too.
pub(crate) fn add_listed_topics(container: &Container<'_>, cluster: &mut ExistingCluster) {
    let (service, family) = (container.service, container.image.family);
    let names: &[&str] = if family == ImageFamily::Shipped {
        &["KAFKA_CREATE_TOPICS", "CREATE_TOPICS"]
    } else {
        &["KAFKA_CREATE_TOPICS"]
    };
    let Some(list) = service.variable(names) else { return };
    if container.image.naming().is_some() && family != ImageFamily::Shipped {
        cluster.note(format!(
            "the topics of {} are taken, although the image {} does not create them",
            list.name,
            shown(&service.image)
        ));
    }
    let separator = service.variable(&["KAFKA_CREATE_TOPICS_SEPARATOR"]).map_or(",", |it| &it.value);
    commands::add_listed(&list.value, separator, &list.place, cluster);
}

/// Notes the tools of a job that change the cluster, and that `commands` does not know.
fn note_other_tools(container: &Container<'_>, cluster: &mut ExistingCluster) {
    const WRITING: &str =
        "kafka-delete-records kafka-leader-election kafka-streams-application-reset kafka-producer-perf-test";
    const CHANGES: &str =
        "--execute --delete --delete-offsets --alter --create -P add-controller remove-controller unregister";
    for command in &container.commands {
        let name = program_name(&command.words[0]);
        let is_known =
            ["kafka-topics", "kafka-configs", "kafka-acls", "kafka-reassign-partitions"].contains(&name);
        let is_tool = name.starts_with("kafka") || name == "kcat";
        let changes = name.ends_with("-producer")
            || WRITING.split(' ').any(|it| it == name)
            || CHANGES.split(' ').any(|it| command.words.iter().any(|word| word == it));
        if is_tool && !is_known && changes {
            let (place, name) = (&command.place, shown(name));
            cluster.note(format!("{place}: `{name}` is not read: Trial does not follow this tool"));
        }
    }
}

/// Notes what a container may do to the cluster beyond what is read.
pub(crate) fn note_unread(container: &Container<'_>, is_node: bool, cluster: &mut ExistingCluster) {
    let service = container.service;
    let (name, place) = (shown(&service.name), &service.place);
    let is_named = |words: &[&str]| words.iter().any(|word| service.name.contains(word));
    let sets_users = container.commands.iter().any(|it| {
        ["kafka-configs", "kafka-acls"].into_iter().any(|tool| ToolOptions::of(it, tool).is_some())
    });
    let prepares = is_named(&["topic"]) && !is_named(&["ui"])
        || is_named(&["kafka"]) && is_named(&["init", "setup", "create"]) && !sets_users;
    let creates = |it: &ShellCommand| {
        ToolOptions::of(it, "kafka-topics").is_some_and(|it| it.get("--create").is_some())
            || RpkCommand::of(it).is_some_and(|it| it.name() == "rpk topic create")
    };
    let creates = container.commands.iter().any(creates);
    if !(is_node
        || prepares
        || container.image.is_of_kafka()
        || service.mentions_topics
        || uses_tools(container))
    {
        return;
    }
    let mut is_explained = creates || service.variable(&["KAFKA_CREATE_TOPICS"]).is_some();
    for script in container.unread_scripts() {
        cluster.note(format!(
            "{}: the script {} is not among your files, and not read",
            script.place,
            shown(&script.words[0].replace(crate::shell::UNKNOWN, ""))
        ));
        cluster.unread.has_any_key |= is_node;
        is_explained = true;
    }
    if service.mentions_topics && !creates {
        cluster.note(format!("{place}: the command of `{name}` has `--create`, but no `kafka-topics` that would run it: its topics are left out"));
    } else if prepares && !is_node && !is_explained {
        cluster.note(format!(
            "{place}: `{name}` may create topics, but not with `kafka-topics`: they are not read"
        ));
    }
    if !is_node
        && service
            .variable(&["KAFKA_LISTENERS", "KAFKA_ADVERTISED_LISTENERS", "KAFKA_CFG_LISTENERS"])
            .is_some()
    {
        cluster.note(format!("{place}: `{name}` is not counted as a broker: its command starts none"));
    }
    if let Some(error) = service.unread.as_ref().filter(|_| !is_node) {
        cluster.note(error.to_string());
    }
    if !service.outside.unset.is_empty() {
        cluster
            .note(format!("variables without a value, taken as empty: {}", listed(&service.outside.unset)));
    }
    if !service.outside.of_shell.is_empty() {
        cluster.note(format!("variables taken from your shell: {}", listed(&service.outside.of_shell)));
    }
}

fn without_broker(containers: &[Container<'_>], dormant: Option<String>) -> PropertiesError {
    if let Some(other) = containers.iter().find(|it| it.image.family == ImageFamily::Lookalike) {
        let image = shown(&other.service.image);
        return other
            .service
            .place
            .error(format!("{image} is not Apache Kafka, and Trial does not simulate it"));
    }
    if let Some(error) = containers.iter().find_map(|it| it.service.unread.clone()) {
        return error;
    }
    let place = containers.first().map(|it| it.service.place.clone()).unwrap_or_default();
    let names = listed(containers.iter().map(|it| &it.service.name));
    let hint = dormant.map_or(String::new(), |dormant| format!("; {dormant}"));
    place.error(format!(
        "no service starts a broker: expected a known image of Kafka, or variables such as KAFKA_LISTENERS (services: {names}){hint}"
    ))
}

/// Refuses nodes of several clusters. `has_several_zookeepers` means servers that are no ensemble.
fn one_cluster(
    nodes: &[(&Container<'_>, ExistingNode)],
    has_several_zookeepers: bool,
    choose: &str,
) -> Result<(), PropertiesError> {
    fn id<'a>(container: &Container<'a>) -> Option<&'a str> {
        let names = ["CLUSTER_ID", "KAFKA_CLUSTER_ID", "KAFKA_KRAFT_CLUSTER_ID"];
        container
            .service
            .variable(&names)
            .filter(|it| !it.value.contains('$'))
            .map(|it| it.value.trim_matches(['"', '\'']))
    }
    fn addresses(list: Option<&str>) -> BTreeSet<&str> {
        let all = list.unwrap_or_default().split('/').next().unwrap_or_default().split(',');
        all.filter_map(|it| it.rsplit('@').next())
            .map(str::trim)
            .filter(|it| !it.is_empty() && !it.contains('$'))
            .collect()
    }
    fn quorum(node: &ExistingNode) -> BTreeSet<&str> {
        addresses(
            node.get("controller.quorum.voters").or_else(|| node.get("controller.quorum.bootstrap.servers")),
        )
    }
    let differ = |one: BTreeSet<&str>, other: BTreeSet<&str>| {
        !one.is_empty() && !other.is_empty() && one.is_disjoint(&other)
    };
    let (first_container, first) = &nodes[0];
    for (container, node) in &nodes[1..] {
        let [ours, theirs] = [first, node].map(|it| it.get("zookeeper.connect"));
        let [our_root, their_root] =
            [ours, theirs].map(|it| it.map(|it| it.split_once('/').map_or("", |it| it.1)));
        let is_sole_voter = |it: &ExistingNode| {
            it.is_controller && it.voters() == Some(1) && it.get("controller.quorum.voters").is_some()
        };
        let is_kraft = |it: &ExistingNode| it.get("process.roles").is_some();
        let why = match (id(first_container), id(container)) {
            (Some(one), Some(other)) if one != other => "its cluster id differs",
            _ if differ(quorum(first), quorum(node)) => "it has other controllers",
            _ if is_sole_voter(first) && is_sole_voter(node) => "each is its own only controller",
            _ if is_kraft(first) != is_kraft(node) && ours.is_some() != theirs.is_some() => {
                "only one has ZooKeeper"
            }
            _ if our_root.zip(their_root).is_some_and(|(one, other)| one != other) => {
                "it has another path in ZooKeeper"
            }
            _ if has_several_zookeepers && differ(addresses(ours), addresses(theirs)) => {
                "it has another ZooKeeper"
            }
            _ => continue,
        };
        return Err(container.service.place.error(format!(
            "`{}` belongs to a second cluster, besides that of `{}`: {why}. Expected a single one. {choose}",
            shown(&node.name),
            shown(&first.name)
        )));
    }
    Ok(())
}
