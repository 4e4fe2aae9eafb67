//! Reads the values of the common Helm charts of Kafka: Bitnami's, Confluent's `cp-kafka`, and the former `incubator/kafka`.
//!
//! Values do not say which chart they are for. The charts' names hardly overlap, so one reader takes them all.

mod chart;
mod release;
mod security;
mod pods;

use std::{cell::RefCell, collections::BTreeSet, path::Path};

pub use chart::ChartVersion;
pub(crate) use release::{HelmRelease, ParentChart, is_known_chart, switch};

use super::{
    ExistingCluster, ExistingNode, ExistingTopic, ExistingZooKeeper, KafkaVersion, Place, PropertiesError,
    WrittenSetting,
    commands::settings_with_commas,
    compose::Image,
    dotenv::Variable,
    files::{Budget, MOST_NODES, MOST_PARTITIONS},
    last_of_each, lines, listed,
    shell::{Shell, ShellCommand},
    variables::{self, Naming},
    yaml::Value,
};

/// The values of Bitnami's chart before version 24 that are settings, each with the chart's default if Kafka's differs.
const OF_OLD_CHART: [(&str, &str, Option<&str>); 21] = [
    ("autoCreateTopicsEnable", "auto.create.topics.enable", None),
    ("defaultReplicationFactor", "default.replication.factor", None),
    ("deleteTopicEnable", "delete.topic.enable", Some("false")),
    ("logFlushIntervalMessages", "log.flush.interval.messages", Some("10000")),
    ("logFlushIntervalMs", "log.flush.interval.ms", Some("1000")),
    ("logRetentionBytes", "log.retention.bytes", Some("1073741824")),
    ("logRetentionCheckIntervalMs", "log.retention.check.interval.ms", None),
    ("logRetentionHours", "log.retention.hours", None),
    ("logSegmentBytes", "log.segment.bytes", None),
    ("logsDirs", "log.dirs", None),
    ("maxMessageBytes", "message.max.bytes", Some("1000012")),
    ("numIoThreads", "num.io.threads", None),
    ("numNetworkThreads", "num.network.threads", None),
    ("numPartitions", "num.partitions", None),
    ("numRecoveryThreadsPerDataDir", "num.recovery.threads.per.data.dir", None),
    ("offsetsTopicReplicationFactor", "offsets.topic.replication.factor", Some("1")),
    ("socketReceiveBufferBytes", "socket.receive.buffer.bytes", None),
    ("socketRequestMaxBytes", "socket.request.max.bytes", None),
    ("socketSendBufferBytes", "socket.send.buffer.bytes", None),
    ("transactionStateLogMinIsr", "transaction.state.log.min.isr", Some("1")),
    ("transactionStateLogReplicationFactor", "transaction.state.log.replication.factor", Some("1")),
];
/// Values that only these charts have.
const TELLING: [&str; 11] = [
    "broker.replicaCount",
    "configurationOverrides",
    "controller.controllerOnly",
    "controller.extraConfig",
    "controller.overrideConfiguration",
    "externalZookeeper",
    "kraft.enabled",
    "listeners.client",
    "overrideConfiguration",
    "provisioning.topics",
    "auth.clientProtocol",
];
/// Values that other charts have, too. Two of them tell Bitnami's chart of Kafka.
const TYPICAL: [&str; 8] = [
    "externalAccess",
    "listeners",
    "logPersistence",
    "metrics.jmx",
    "metrics.kafka",
    "provisioning",
    "sasl",
    "zookeeper",
];

fn is_within(path: &str, outer: &str) -> bool {
    path.strip_prefix(outer).is_some_and(|rest| rest.is_empty() || rest.starts_with('.'))
}

fn at<'a>(values: &'a Value, path: &str) -> Option<&'a Value> {
    values.at(&path.split('.').collect::<Vec<_>>()).filter(|value| !value.is_null())
}

/// Whether these are values of a chart of Kafka. `is_named` tells that their key says so.
fn is_of_chart(values: &Value, is_named: bool) -> bool {
    let has = |path: &str| at(values, path).is_some();
    let image = ["image.repository", "image"].iter().find_map(|path| at(values, path)?.text());
    let has_image = image.is_some_and(|image| Image::of(image).naming().is_some());
    let has_count = ["replicaCount", "replicas", "brokers", "controller.replicaCount"].into_iter().any(has);
    // Values for Strimzi's resources have `version` or `storage`, and other applications have ZooKeeper, too.
    let is_foreign = has("version") || has("storage") || image.is_some() && !has_image;
    let is_pool = |it: &Value| {
        it.entries()
            .iter()
            .all(|it| !["ingressClass", "ingressClassResource", "service", "image"].contains(&&*it.key))
    };
    let has_pool = has("controller.replicaCount") && at(values, "controller").is_some_and(is_pool);
    let has_setting = OF_OLD_CHART.iter().any(|it| has(it.0));
    let tells = TELLING.into_iter().any(has) || has_setting && (has_count || is_named);
    let sets = |path: &str| {
        at(values, path).and_then(Value::text).is_some_and(|it| it.contains("replica") || it.contains("log."))
    };
    tells
        && !has("kafka.bootstrapServers")
        && (!is_foreign || has("kraft.enabled") || has("provisioning.topics"))
        || !is_foreign
            && (has_pool
                || TYPICAL.into_iter().filter(|path| has(path)).count() > 1
                || sets("extraConfig")
                || has_count && (has_image || is_named || has("zookeeper")))
}

/// The values of the chart of Kafka: the whole document, or those of a subchart. `None` if it has none.
pub(super) fn chart_values(document: &Value) -> Option<&Value> {
    let mut subcharts = release::USUAL_PATHS.into_iter().filter_map(|path| at(document, path));
    subcharts.find(|it| is_of_chart(it, true)).or_else(|| is_of_chart(document, false).then_some(document))
}

/// Whether the path or the `Chart.yaml` beside it says that values are those of Kafka's chart, and they do not contradict it.
pub(super) fn is_named_as_values(path: &Path, document: &Value) -> bool {
    if ParentChart::beside(path, None).ok().flatten().is_some_and(|it| it.has_values_in(document)) {
        return true;
    }
    let stem = path.file_stem().unwrap_or_default().to_string_lossy();
    let is_named = ["kafka-values", "values-kafka"].contains(&&*stem.replace(['_', '.'], "-"))
        || stem == "values" && path.parent().is_some_and(|it| it.ends_with("kafka"));
    let image = ["image.repository", "image"].iter().find_map(|path| at(document, path)?.text());
    is_named
        && image.is_none_or(|it| it.ends_with("kafka") && !it.starts_with("apache/"))
        && [
            "replicaCount",
            "controller",
            "broker",
            "persistence",
            "listeners",
            "zookeeper",
            "extraConfig",
            "extraEnvVars",
        ]
        .iter()
        .any(|it| document.get(it).is_some())
}

/// The values of several files. A later file wins.
pub(super) struct Values<'a> {
    pub(super) files: Vec<&'a Value>,
    /// The paths that were asked for.
    asked: RefCell<BTreeSet<String>>,
    /// The paths that the chart's version does not have.
    ignored: Vec<&'static str>,
}

impl<'a> Values<'a> {
    fn all(&self, path: &str) -> Vec<&'a Value> {
        self.asked.borrow_mut().insert(path.to_owned());
        self.files.iter().filter(|_| !self.is_ignored(path)).filter_map(|values| at(values, path)).collect()
    }

    fn is_ignored(&self, path: &str) -> bool {
        self.ignored.iter().any(|it| is_within(path, it))
    }

    fn is_set(&self, path: &str) -> bool {
        self.files.iter().any(|it| at(it, path).is_some_and(|it| !it.is_blank()))
    }

    pub(super) fn get(&self, path: &str) -> Option<&'a Value> {
        self.all(path).pop()
    }

    pub(super) fn text(&self, path: &str) -> Option<&'a str> {
        self.get(path)?.text().map(str::trim).filter(|text| !text.is_empty())
    }

    pub(super) fn flag(&self, path: &str) -> Option<bool> {
        self.text(path).map(|_| self.get(path).and_then(switch) == Some(true))
    }

    fn count(&self, path: &str, least: u32, most: u32) -> Result<Option<u32>, PropertiesError> {
        self.get(path).map_or(Ok(None), |value| value.count(&format!("`{path}`"), least, most))
    }

    /// Settings as a map, which files add to, or as the text of a `server.properties`.
    fn settings(
        &self,
        path: &str,
        cluster: &mut ExistingCluster,
    ) -> Result<Vec<WrittenSetting>, PropertiesError> {
        let mut all: Vec<WrittenSetting> = self.all(path).into_iter().flat_map(Value::settings).collect();
        if let Some((value, text)) = self.get(path).and_then(|value| Some((value, value.text()?))) {
            let first = value.place();
            // A text of several lines begins below its `|`.
            let skipped = usize::from(!text.contains('\n'));
            let within =
                |line: usize| Place { line: first.line + line.saturating_sub(skipped), ..first.clone() };
            let settings =
                lines::properties(text, None).map_err(|error| within(error.line).error(error.reason))?;
            all = settings
                .into_iter()
                .map(|it| WrittenSetting { place: within(it.place.line), ..it })
                .collect();
        }
        for template in all.extract_if(.., |it| it.key.contains("{{") || it.value.contains("{{")) {
            let text = format!("{}: a template is not read", template.place);
            match template.key.contains("{{") {
                true => cluster.note_unread(text),
                false => cluster.note_unread_value(&template.key, text),
            }
        }
        Ok(all)
    }

    /// Variables as a list of `name` and `value`, or as a map.
    fn variables(&self, path: &str, cluster: &mut ExistingCluster) -> Vec<Variable> {
        let of_maps = self.all(path).into_iter().flat_map(Value::settings);
        let mut all: Vec<Variable> =
            of_maps.map(|it| Variable { place: it.place, name: it.key, value: it.value }).collect();
        for item in self.get(path).map(Value::items).unwrap_or_default() {
            let name = item.text_at(&["name"]).unwrap_or_default().to_owned();
            match item.text_at(&["value"]).filter(|value| !value.contains("{{") && !value.contains("$(")) {
                Some(value) => all.push(Variable { place: item.place(), name, value: value.to_owned() }),
                None => cluster.note_unread_value(
                    &name,
                    format!("{}: the value of {name} is not in this file", item.place()),
                ),
            }
        }
        all
    }

    /// Adds the paths below `prefix` that are set, and that nothing asked for.
    fn add_unread(&self, value: &Value, prefix: &str, all: &mut BTreeSet<String>) {
        let asked = self.asked.borrow();
        for entry in value.entries().iter().filter(|it| !it.value.is_blank()) {
            let path = format!("{prefix}{}", entry.key);
            if asked.contains(&path) || self.is_ignored(&path) || entry.key == "containerPort" {
                continue;
            }
            if entry.value.is_map() && asked.iter().any(|it| is_within(it, &path)) {
                self.add_unread(&entry.value, &format!("{path}."), all);
            } else {
                all.insert(path);
            }
        }
    }

    /// Names each unread value. Those that cannot change a run are only counted, if they are many.
    fn note_unread(&self, cluster: &mut ExistingCluster) {
        let mut all = BTreeSet::new();
        self.files.iter().for_each(|it| self.add_unread(it, "", &mut all));
        // The values of a pool without nodes have no effect.
        for pool in ["controller", "broker"]
            .into_iter()
            .filter(|pool| cluster.nodes.iter().all(|it| it.name != *pool))
        {
            all.retain(|path| !is_within(path, pool));
        }
        let (of_security, others): (Vec<_>, Vec<_>) =
            all.into_iter().partition(|path| security::SECTIONS.iter().any(|it| is_within(path, it)));
        let (harmless, others): (Vec<_>, Vec<_>) = others
            .into_iter()
            .partition(|path| HARMLESS.split(' ').any(|it| path.to_lowercase().contains(it)));
        cluster.note_all("security values that are not read", of_security);
        cluster.note_all("values that are not read", others);
        if !harmless.is_empty() {
            cluster.note(format!(
                "values about images, names, access and monitoring are left out: {}",
                crate::first_of(harmless, 6)
            ));
        }
    }
}

/// Parts of the paths of values that cannot change a run.
const HARMLESS: &str = "global image annotations labels nameoverride service securitycontext metrics jmx prometheus rbac networkpolicy \
                        externalaccess clusterdomain log4j volumepermissions accessmodes mountpath hostnetwork hostipc containerports";

/// Adds the cluster of the values, and returns the commands that its provisioning runs.
pub(super) fn describe(
    release: &HelmRelease,
    budget: &Budget,
    cluster: &mut ExistingCluster,
) -> Result<Vec<ShellCommand>, PropertiesError> {
    let release::InstalledChart { files, outer, version, is_cp_kafka } = release.installed(cluster)?;
    let mut values = Values { files, asked: RefCell::default(), ignored: Vec::new() };
    let has = |path: &str| values.files.iter().any(|it| at(it, path).is_some());
    if values.flag("enabled") == Some(false) {
        cluster.note("`enabled: false` has no effect: no `condition` of a parent chart names it");
    }
    let is_bitnamis =
        ["controller", "broker", "kraft", "replicaCount", "listeners.client"].into_iter().any(has)
            || version.is_some_and(ChartVersion::is_only_bitnamis);
    let is_confluents = is_cp_kafka
        || !is_bitnamis && ["configurationOverrides", "brokers", "replicas", "imageTag"].into_iter().any(has);
    let chart = (!is_confluents).then(|| ChartVersion::settle(version, &mut values, cluster));
    if let Some(chart) = chart {
        bitnamis(&values, chart, cluster)?;
        security::add(&values, chart < chart::TWO_POOLS, cluster)?;
    } else {
        confluents(&values, outer, cluster)?;
    }
    pods::add(&values, chart, cluster)?;
    cluster.has_all_brokers = true;
    for path in
        ["existingConfigmap", "existingSecretConfig", "secretConfig", "extraEnvVarsCM", "extraEnvVarsSecret"]
    {
        for path in ["", "controller.", "broker."].map(|pool| format!("{pool}{path}")) {
            if values.text(&path).is_some() {
                cluster.note_unread(format!("the settings behind `{path}` are not read"));
            }
        }
    }
    let commands = topics(&values, budget, cluster)?;
    values.note_unread(cluster);
    Ok(commands)
}

fn bitnamis(
    values: &Values<'_>,
    chart: ChartVersion,
    cluster: &mut ExistingCluster,
) -> Result<(), PropertiesError> {
    let is_old = chart < chart::TWO_POOLS;
    let version = values.text("image.tag").and_then(KafkaVersion::parse).or(chart.kafka());
    cluster.voters_can_change = chart >= chart::ONLY_KRAFT && values.text("kraftVersion") != Some("0");
    let naming = Naming::Bitnami { has_aliases: version.is_none_or(|it| it.major < 4) };
    let settings_of = |pool: &str, cluster: &mut ExistingCluster| {
        let mut all = Vec::new();
        // The `config` of a pool replaces the common one. Before version 32, either replaces `extraConfig`, too.
        let config = [pool, ""].map(|it| format!("{it}config")).into_iter().find(|it| values.is_set(it));
        let extra = ["", pool].into_iter().flat_map(|prefix| {
            ["extraConfig", "extraConfigYaml", "overrideConfiguration"].map(|it| format!("{prefix}{it}"))
        });
        for path in config.clone().into_iter().chain(extra) {
            let settings = values.settings(&path, cluster)?;
            if config.is_some() && path.contains("extraConfig") && !settings.is_empty() {
                cluster.note(format!("`{path}` has no effect beside `config`"));
            } else {
                all.extend(settings);
            }
        }
        let given = ["", pool].map(|prefix| values.variables(&format!("{prefix}extraEnvVars"), cluster));
        let found = variables::settings(&given.concat(), naming);
        if !found.misnamed.is_empty() {
            cluster.note(format!(
                "without effect, because the image takes names with CFG_: {}",
                listed(found.misnamed)
            ));
        }
        Ok::<_, PropertiesError>(last_of_each([all, found.settings].concat()))
    };
    let (is_kraft, own_zookeeper) = (values.flag("kraft.enabled"), values.flag("zookeeper.enabled"));
    let external = values.get("externalZookeeper.servers").map(Value::one_or_more).unwrap_or_default();
    let external = external
        .iter()
        .filter_map(|it| it.text())
        .flat_map(|it| it.split(','))
        .filter(|it| !it.is_empty())
        .count();

    let is_named = own_zookeeper == Some(true) || external > 0 || is_kraft == Some(false);
    let has_zookeeper = is_kraft != Some(true) && (is_named || chart < chart::KRAFT_BY_DEFAULT);
    if has_zookeeper {
        let own = values.count("zookeeper.replicaCount", 1, MOST_NODES)?.or(Some(1));
        let servers = if external > 0 {
            u32::try_from(external).ok()
        } else {
            own.filter(|_| own_zookeeper != Some(false))
        };
        let setting = |key: &str| {
            let value = values.get(&format!("zookeeper.{key}"))?;
            Some(WrittenSetting::new(&value.place(), key, value.text()?))
        };
        let settings = ["tickTime", "initLimit", "syncLimit", "maxSessionTimeout"]
            .into_iter()
            .filter_map(setting)
            .collect();
        cluster.zookeeper = Some(ExistingZooKeeper { servers, settings });
    }
    cluster.has_unnamed_racks = values.text("brokerRackAssignment").is_some()
        || values.flag("brokerRackAwareness.enabled") == Some(true);
    let node = |name: &str, count, settings| ExistingNode {
        name: name.into(),
        is_broker: true,
        is_controller: false,
        count,
        version,
        settings,
    };
    if is_old {
        let (mut settings, mut assumed) = (Vec::new(), Vec::new());
        let own = settings_of("", cluster)?;
        for (name, key, default) in OF_OLD_CHART {
            match (values.get(name).zip(values.text(name)), default) {
                // The chart writes large numbers as `_1073741824`, so that Helm leaves them alone.
                (Some((value, text)), _) => settings.push(WrittenSetting {
                    name: name.into(),
                    ..WrittenSetting::new(&value.place(), key, text.trim_start_matches('_'))
                }),
                (None, Some(default)) if own.iter().all(|it| it.key != key) => {
                    settings.push(WrittenSetting::new(&Place::default(), key, default));
                    assumed.push(format!("{key}={default}"));
                }
                (None, _) => {}
            }
        }
        if !assumed.is_empty() {
            cluster.note(format!("the chart itself sets {}", listed(assumed)));
        }
        settings.extend(own);
        let count = values.count("replicaCount", 1, MOST_NODES)?.unwrap_or(1);
        cluster.nodes.push(ExistingNode { is_controller: !has_zookeeper, ..node("kafka", count, settings) });
        return Ok(());
    }
    let controllers =
        values.count("controller.replicaCount", 0, MOST_NODES)?.unwrap_or(if has_zookeeper { 0 } else { 3 });
    let brokers = values.count("broker.replicaCount", 0, MOST_NODES)?.unwrap_or(0);
    let is_broker = values.flag("controller.controllerOnly") != Some(true);
    let pools = [
        ExistingNode {
            is_broker,
            is_controller: true,
            ..node("controller", controllers, settings_of("controller.", cluster)?)
        },
        node("broker", brokers, settings_of("broker.", cluster)?),
    ];
    cluster.nodes.extend(pools.into_iter().filter(|pool| pool.count > 0));
    if !cluster.nodes.iter().any(|pool| pool.is_broker) {
        return Err(values.files[0]
            .place()
            .error("these values have no broker: expected `broker.replicaCount` above 0"));
    }
    Ok(())
}

/// `cp-kafka` and `incubator/kafka`: both run Confluent's image on ZooKeeper.
fn confluents(
    values: &Values<'_>,
    outer: Vec<&Value>,
    cluster: &mut ExistingCluster,
) -> Result<(), PropertiesError> {
    let version = values.text("imageTag").and_then(KafkaVersion::of_confluent);
    let mut settings = values.settings("configurationOverrides", cluster)?;
    let given = ["customEnv", "envOverrides"].map(|path| values.variables(path, cluster));
    settings.extend(variables::settings(&given.concat(), Naming::Plain).settings);
    let count =
        values.count("brokers", 1, MOST_NODES)?.or(values.count("replicas", 1, MOST_NODES)?).unwrap_or(3);
    if let Some(disks) = values.get("persistence.disksPerBroker") {
        let dirs = (0..disks.count("`disksPerBroker`", 1, 100)?.unwrap_or(1))
            .map(|nth| format!("/opt/kafka/data-{nth}/logs"));
        settings.push(WrittenSetting::new(&disks.place(), "log.dirs", &dirs.collect::<Vec<_>>().join(",")));
    }
    let whole = Values { files: outer, asked: RefCell::default(), ignored: Vec::new() };
    let own = values.count("cp-zookeeper.servers", 1, MOST_NODES)?.or(values.count(
        "zookeeper.replicaCount",
        1,
        MOST_NODES,
    )?);
    let is_external = values.text("cp-zookeeper.url").or(values.text("zookeeper.url")).is_some();
    let servers =
        whole.count("cp-zookeeper.servers", 1, MOST_NODES)?.or(own).or(Some(3)).filter(|_| !is_external);
    cluster.zookeeper = Some(ExistingZooKeeper { servers, settings: Vec::new() });
    cluster.nodes.push(ExistingNode {
        name: "kafka".into(),
        is_broker: true,
        is_controller: false,
        count,
        version,
        settings,
    });
    cluster.note("the chart cp-kafka or incubator/kafka is assumed. Both run on ZooKeeper");
    Ok(())
}

fn topics(
    values: &Values<'_>,
    budget: &Budget,
    cluster: &mut ExistingCluster,
) -> Result<Vec<ShellCommand>, PropertiesError> {
    let list = |path: &str| values.get(path).map(Value::items).unwrap_or_default();
    let is_provisioned = values.flag("provisioning.enabled") == Some(true);
    let provisioned = list("provisioning.topics");
    if !is_provisioned && !provisioned.is_empty() {
        cluster.note("`provisioning.topics` is left out: `provisioning.enabled` is not true");
    }
    let partitions = values.count("provisioning.numPartitions", 1, MOST_PARTITIONS)?.unwrap_or(1);
    let replication = values.count("provisioning.replicationFactor", 1, MOST_NODES)?.unwrap_or(1);
    for topic in provisioned.iter().filter(|_| is_provisioned).chain(list("topics")) {
        let place = topic.place();
        let Some(name) = topic.text_at(&["name"]).filter(|name| !name.contains("{{")) else {
            cluster.note(format!("{place}: this topic is not read: expected its `name`, without a template"));
            continue;
        };
        let count =
            |key: &str, most| topic.get(key).map_or(Ok(None), |it| it.count(&format!("`{key}`"), 1, most));
        let settings = match topic.text_at(&["config"]) {
            Some(text) => settings_with_commas(text, &place),
            None => topic.get("config").map(Value::settings).unwrap_or_default(),
        };
        cluster.topics.push(ExistingTopic {
            name: name.to_owned(),
            partitions: count("partitions", MOST_PARTITIONS)?.or(Some(partitions)),
            replication: count("replicationFactor", MOST_NODES)?.or(is_provisioned.then_some(replication)),
            settings,
            place,
            ..ExistingTopic::default()
        });
    }
    let mut shell = Shell::new(&[], &|_, _| Ok(None), budget);
    let scripts = ["preScript", "extraProvisioningCommands", "postScript"]
        .map(|key| values.get(&format!("provisioning.{key}")));
    for script in scripts.into_iter().flatten().flat_map(Value::one_or_more).filter(|_| is_provisioned) {
        shell
            .execute(&["sh", "-c", script.text().unwrap_or_default()].map(str::to_owned), &script.place())?;
    }
    Ok(shell.commands)
}
