//! Which Kafka each node of a scenario runs, and with which settings.

use std::{collections::BTreeMap, fs, path::Path, time::Duration};

use trial_kafka::{FirstRecord, Installation, ServerSettings, Witness};
use trial_model::{
    config::{MetadataVersion, Release, SecurityConfig},
    offsets_topic::OFFSETS_TOPIC,
    protocol::{
        Request,
        api::alter_client_quotas::AlterClientQuotasRequest,
        features::{ELIGIBLE_LEADERS, TRANSACTION_VERSION},
        quotas::{EntityName, QuotaEntity, QuotaKind, Requester},
        share::SHARE_STATE_TOPIC,
    },
    transaction::TRANSACTIONS_TOPIC,
    units::{NodeId, NodeRole},
};
use trial_programs::{Host, Stage};
use trial_scenario::{
    Scenario,
    broker_configs::{broker_config, controller_config},
    file::{Actor, Disk, Topology},
};

use super::{
    Cluster, Shared,
    combined::CombinedController,
    inspection::Inspection,
    listeners::{INTERNAL, Listeners},
    server::{Plan, Server},
};
use crate::programs::address_of;

/// The topics of coordinators, each with the setting for its number of partitions.
const COORDINATOR_TOPICS: [(&str, &str); 3] = [
    (OFFSETS_TOPIC, "offsets.topic.num.partitions"),
    (TRANSACTIONS_TOPIC, "transaction.state.log.num.partitions"),
    (SHARE_STATE_TOPIC, "share.coordinator.state.topic.num.partitions"),
];

/// Every Kafka that a node of the scenario runs at some time.
pub fn installations(
    scenario: &Scenario,
    tell: &mut dyn FnMut(&str),
) -> Result<BTreeMap<Option<Release>, Installation>, String> {
    let versions = scenario.installed_kafkas().into_iter();
    versions.map(|(release, version)| Ok((release, Installation::find(version, tell)?))).collect()
}

fn settings(topology: &Topology, node: NodeId) -> ServerSettings {
    let is_broker = node.role() == NodeRole::Broker;
    let of_all = if is_broker { &topology.broker_config } else { &topology.controller_config };
    let given = of_all.iter().chain(topology.node_config.get(&node.to_string()).into_iter().flatten());
    let mut keys: BTreeMap<String, String> =
        given.map(|(key, value)| (key.clone(), value.0.clone())).collect();
    if let Some(controller) = topology.combined_nodes().other_role(node).filter(|_| is_broker) {
        keys = settings(topology, controller).keys.into_iter().chain(keys).collect();
    }
    let controller = controller_config(topology, if is_broker { NodeId::controller(1) } else { node });
    match is_broker {
        true => keys.insert("broker.rack".into(), broker_config(topology, node).broker_rack.0.to_string()),
        false => controller
            .min_insync_replicas
            .0
            .and_then(|it| keys.insert("min.insync.replicas".into(), it.to_string())),
    };
    // A broker that starts before such a topic exists goes by the setting, and would find no coordinator.
    for (name, key) in COORDINATOR_TOPICS.into_iter().filter(|_| is_broker) {
        let topic = topology.topics.iter().find(|it| it.name == name);
        keys.extend(topic.map(|it| (key.into(), it.partition_count().to_string())));
    }
    // What a scenario does not name stays the default of the version that runs.
    let names =
        |key: &str| topology.broker_config.contains_key(key) || topology.controller_config.contains_key(key);
    let features = [
        names(TRANSACTION_VERSION).then_some((TRANSACTION_VERSION, controller.transaction_version)),
        (!controller.eligible_leader_replicas_enable).then_some((ELIGIBLE_LEADERS, 0)),
    ];
    let first = topology.first_metadata_version();
    ServerSettings {
        node,
        controllers: topology.voters().collect(),
        combined: topology.combined_nodes().0,
        first_voters: controller.controller_quorum_initial_controllers.min(topology.controllers) as usize,
        features: features.into_iter().flatten().collect(),
        metadata_version: (first < MetadataVersion::NEWEST).then(|| first.to_string()),
        first_records: Vec::new(),
        keys,
    }
}

/// The request that gives a new cluster the quotas of its scenario.
fn first_quotas(scenario: &Scenario) -> Option<Request> {
    let quotas = scenario.quota_setup()?.quotas.into_iter();
    // A default must not limit the clients that prepare and audit the run.
    let has_default = scenario
        .quotas()
        .map(|it| it.entity())
        .any(|it| [it.user, it.client_id].contains(&Some(EntityName::Default)));
    let internal = QuotaEntity { user: Some(EntityName::Named(INTERNAL.into())), client_id: None };
    let unlimited = QuotaKind::ALL.into_iter().map(|kind| (kind, Some(kind.one() << 30))).collect();
    let entries: Vec<_> = quotas
        .map(|(of, limits)| (of, limits.into_iter().map(|(kind, it)| (kind, Some(it))).collect()))
        .chain(has_default.then_some((internal, unlimited)))
        .collect();
    (!entries.is_empty())
        .then_some(Request::AlterClientQuotas(AlterClientQuotasRequest { entries, validate_only: false }))
}

/// The keys of the scenario's security.
fn security_keys(scenario: &Scenario) -> impl Iterator<Item = (String, String)> {
    let given = scenario
        .topology
        .security
        .iter()
        .flat_map(|it| &it.config)
        .map(|(key, value)| (key.clone(), value.0.clone()));
    let has_authorizer = scenario.security_config().has_authorizer();
    given.chain(
        has_authorizer.then(|| ("authorizer.class.name".into(), SecurityConfig::STANDARD_AUTHORIZER.into())),
    )
}

/// The ACLs of a new cluster.
fn first_acls(scenario: &Scenario) -> Vec<FirstRecord> {
    let listed = scenario.topology.security.iter().flat_map(|it| it.acls.iter().flatten());
    let acls: std::collections::BTreeSet<_> = listed.flat_map(|it| it.in_model()).collect();
    acls.iter().enumerate().map(|(nth, acl)| FirstRecord::acl(nth, acl)).collect()
}

fn client_names(scenario: &Scenario) -> BTreeMap<NodeId, [Requester; 2]> {
    let of_quotas = scenario.quota_setup().map(|it| it.clients).unwrap_or_default();
    let named = |(node, name): (NodeId, String)| {
        let plain =
            Requester { user: Requester::ANONYMOUS.into(), client_id: name.into(), may_be_refused: false };
        (
            node,
            of_quotas
                .get(&node)
                .map_or([plain.clone(), plain], |it| [it.producing.clone(), it.otherwise.clone()]),
        )
    };
    scenario.client_names().into_iter().map(named).collect()
}

/// The servers of a scenario, with formatted disks. With `warms_up` they list their classes.
pub fn cluster(
    scenario: &Scenario,
    seed: u64,
    keep: Option<&Path>,
    warms_up: bool,
) -> Result<Cluster, String> {
    let (topology, nodes) = (&scenario.topology, scenario.servers().collect::<Vec<_>>());
    let hosts: Vec<Host> =
        nodes.iter().map(|it| Host { address: address_of(*it), names: vec![it.to_string()] }).collect();
    let mut stage =
        Stage::empty(&hosts).map_err(|error| format!("the temporary directory cannot be used: {error}"))?;
    stage.set_seed(seed);
    topology.disk.writeback.into_iter().for_each(|it| stage.write_back_after(it.0));
    keep.map_or(Ok(()), fs::create_dir_all)
        .map_err(|error| format!("the servers' logs cannot be kept: {error}"))?;
    let kafka = scenario.kafka.clone().ok_or("the scenario names no Kafka")?;
    let installations = installations(scenario, &mut |_| ())?;
    let (mut witness, clients) = (Witness::default(), client_names(scenario));
    witness.nodes = nodes.iter().chain(clients.keys()).map(|it| (address_of(*it).to_string(), *it)).collect();
    for kafka in installations.values() {
        witness.missing.extend(kafka.missing_phrases()?);
    }
    witness.set_broker_config(broker_config(topology, NodeId::broker(1)));
    let assignments = scenario.planned_start().map(|it| it.assignments.clone()).unwrap_or_default();
    let shared = Shared {
        assignments,
        new_logs: super::new_logs::NewLogs::of(scenario),
        new_topics: super::new_topics::NewTopics::of(scenario),
        first_metadata: super::first_metadata::FirstMetadata::of(scenario),
        stage,
        witness,
        installations,
        kafka,
        listeners: Listeners::of(scenario),
        credentials: Default::default(),
        clients,
    };
    // The start of a family must not depend on the faults of one run.
    let is_in_family = trial_scenario::family::branch_time(seed).is_some();
    let longer = |of: fn(&Disk) -> Duration| of(&topology.disk).saturating_sub(of(&Disk::default()));
    let combined = topology.combined_nodes();
    let server = |node: &NodeId| -> Result<Server, String> {
        let mut settings = settings(topology, *node);
        settings.keys.extend(security_keys(scenario));
        if let Some(listeners) = &shared.listeners {
            settings.keys.extend(listeners.keys(*node)?);
            settings.first_records = [first_acls(scenario), listeners.credentials()].concat();
        }
        // The release may be older than any that the model knows.
        if shared.kafka.upgrade_from.is_some() && !topology.controller_config.contains_key("metadata.version")
        {
            settings.metadata_version = None;
        }
        let of_groups: Vec<Request> = (scenario.workload.iter())
            .filter_map(|it| {
                if let Actor::ShareConsumer(it) = it { settings.of_share_group(&it.group) } else { None }
            })
            .collect();
        let first =
            first_quotas(scenario).into_iter().chain(of_groups).filter(|_| *node == NodeId::broker(1));
        let controller = combined.other_role(*node);
        let plan = Plan {
            release: topology.release_of(*node),
            installed: scenario.first_kafka(*node),
            seed,
            inspection: Inspection::new(topology, *node),
            controller: controller.map(|it| CombinedController::new(topology, it)),
            may_lose_power: is_in_family || scenario.has_power_loss(),
            has_disk_faults: is_in_family || scenario.has_disk_faults(),
            slower: [longer(|it| it.write.mean.0), longer(|it| it.flush.mean.0)],
            listens_at_once: node.role() == NodeRole::Broker
                && broker_config(topology, *node).listeners_open_at_start,
            first_election: scenario.kafka.as_ref().and_then(|it| it.first_election),
            // The jump may expire a broker's session early. Without a linger, that record could reach the log.
            resigns_at_once: shared.kafka.resign_at_once
                && node.role() == NodeRole::Controller
                && !controller_config(topology, *node).controller_quorum_append_linger_ms.is_zero(),
            first_start: scenario.planned_start().and_then(|it| Some(it.brokers.get(&node.to_string())?.0)),
            first_requests: first.chain(settings.later()).collect(),
            log: keep.map(|it| it.join(format!("{node}.log"))),
            warms_up,
            settings,
        };
        Server::new(plan, &shared)
    };
    let processes = combined.processes(&nodes);
    let server_of =
        nodes.iter().map(|it| processes.partition_point(|other| *other < combined.process_of(*it))).collect();
    Ok(Cluster {
        servers: processes.iter().map(server).collect::<Result<_, _>>()?,
        server_of,
        shared,
        visitor: None,
        missing_lines: Vec::new(),
        fatal: Vec::new(),
    })
}
