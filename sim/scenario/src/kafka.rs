//! A run on Apache Kafka's own servers.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use trial_model::event::{EventKind, Reporter};

use super::{
    Scenario,
    values::{Setting, Span},
};

/// Apache Kafka's own servers in place of the model's.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Kafka {
    /// A version that Maven gets, such as `"4.3.1"`, or the folder of a Kafka.
    pub version: String,
    /// The release with which all servers start, such as `"3.7.2"`. An `upgrade` to `"4.3"` installs `version`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub upgrade_from: Option<String>,
    /// Chooses other delays and another order of threads. The workload and the faults stay those of the seed. Default: 0.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub variant: Option<u32>,
    /// Which controller wins the first election, and when. Written by `trial confirm`. Default: random, as in Kafka.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub first_election: Option<FirstElection>,
    /// The times and the placement of the cluster's start. Written by `trial confirm`. Default: random, as in Kafka.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub start: Option<PlannedStart>,
    /// Whether a dedicated controller resigns at once after SIGTERM, unless `controller.quorum.append.linger.ms` is 0. Written by
    /// `trial confirm`. Default: up to 200 ms later, as in Kafka.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub resign_at_once: bool,
    /// `first_election` for the second cluster.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub second_cluster_election: Option<FirstElection>,
    /// `start` for the second cluster.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub second_cluster_start: Option<PlannedStart>,
}

/// The start of a cluster, as a run of the model had it.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct PlannedStart {
    /// How long the servers run before the clients start under load. The times of the workload, the faults, the phases,
    /// `consumers`, `topics` and `setup_done` count from then. Default: 0.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub head_start: Option<Span>,
    /// Until then, the fetches of followers wait while brokers create logs. Default: they are rejected, and back off.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub fetches_wait_until: Option<Span>,
    /// When each server first starts, by its name. Default: at once.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub brokers: BTreeMap<String, Span>,
    /// When consumers first start, by their names. Default: with the other clients.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub consumers: BTreeMap<String, Span>,
    /// When each topic is first requested in a start under load. Default: at once.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub topics: BTreeMap<String, Span>,
    /// The replicas of each partition of the topics that are created without an assignment. Default: random, as in Kafka.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub assignments: BTreeMap<String, Vec<Vec<u32>>>,
    /// The brokers in the first ISRs of each topic. While they start, its creation waits until they are unfenced.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub first_isr: BTreeMap<String, Vec<u32>>,
    /// When clients find their topics, by their names. A Metadata request that is up to 300 ms early waits until then.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub first_metadata: BTreeMap<String, Span>,
    /// The earliest time for a mirror, and for the automatic creation of topics. Default: when all topics exist.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub setup_done: Option<Span>,
    /// The earliest time for clients that wait for the cluster. Default: when it runs.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub clients: Option<Span>,
}

impl PlannedStart {
    /// The longest wait for `first_metadata`.
    pub const METADATA_WAIT: std::time::Duration = std::time::Duration::from_millis(300);
}

/// The first election of the controllers.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct FirstElection {
    /// The number of the controller whose timeout ends first.
    pub controller: u32,
    /// When it ends.
    pub at: Span,
}

impl Kafka {
    /// The version that the model follows.
    pub const MODELLED: &str = "4.3.1";

    /// The releases on which the checks are tested: the last patch of each minor release, and the modelled one.
    pub const SUPPORTED: [&str; 10] =
        ["3.5.2", "3.6.2", "3.7.2", "3.8.1", "3.9.2", "4.0.2", "4.1.2", "4.2.2", "4.3.1", "4.3.2"];

    /// The servers of a version.
    pub fn of(version: &str) -> Kafka {
        Kafka {
            version: version.into(),
            upgrade_from: None,
            variant: None,
            first_election: None,
            start: None,
            resign_at_once: false,
            second_cluster_election: None,
            second_cluster_start: None,
        }
    }

    /// The first two numbers of a version such as `4.3.1`. `None` for a folder.
    pub fn numbers_of(version: &str) -> Option<(u32, u32)> {
        let mut parts = version.splitn(3, '.');
        let numbers = (parts.next()?.parse().ok()?, parts.next()?.parse().ok()?);
        parts.next().filter(|it| !it.contains('/')).map(|_| numbers)
    }

    /// Whether a run on Kafka has the events of a kind. Those of ZooKeeper count, because no such run would have one.
    pub fn shows(kind: EventKind) -> bool {
        use EventKind::*;
        let hidden = [
            LastStableOffsetAdvanced,
            LogUncleanable,
            QuorumResigned,
            SnapshotWritten,
            SnapshotLoaded,
            RequestDone,
            QuotaUsed,
            SettingsApplied,
            AccessAllowed,
            PasswordChanged,
            CredentialsInstalled,
            Authenticated,
            AuthenticationFailed,
            SessionUsed,
            SessionEnded,
            SharePartitionDropped,
            ShareRenewed,
            ShareChanged,
            ShareLockExpired,
            ShareSnapshotKept,
        ];
        kind.reporter() == Reporter::Client || !hidden.contains(&kind)
    }
}

impl Scenario {
    /// The start that is planned for Kafka's servers.
    pub fn planned_start(&self) -> Option<&PlannedStart> {
        self.kafka.as_ref()?.start.as_ref()
    }

    /// The topics for which a planned start may have the replicas.
    pub fn topics_without_assignment(&self) -> Vec<String> {
        let declared = &self.topology.topics;
        let mut all =
            ["__consumer_offsets", "__transaction_state", "__share_group_state"].map(String::from).to_vec();
        all.extend(self.topics_of_clients().into_iter().map(|it| it.name));
        all.retain(|name| declared.iter().all(|it| it.name != *name));
        all.extend(declared.iter().filter(|it| it.assignment.is_none()).map(|it| it.name.clone()));
        all
    }

    /// Whether the servers can run before the scenario's times begin.
    pub fn allows_head_start(&self) -> bool {
        let of = |start: &Option<PlannedStart>| start.as_ref().and_then(|it| it.head_start);
        let is_shared = self.kafka.as_ref().is_none_or(|it| of(&it.start) == of(&it.second_cluster_start));
        self.phases.start == super::file::ClusterStart::UnderLoad
            && (self.second_cluster.is_none() || is_shared)
            && self.require.is_empty()
            && !self.starts_commands()
    }

    /// How long they do.
    pub fn head_start(&self) -> Option<std::time::Duration> {
        Some(self.planned_start()?.head_start?.0)
    }

    /// Names the features that are off by default in an older Kafka, so that the checks and the clients know.
    pub fn take_defaults_of(&mut self, version: &str) {
        let numbers: Vec<u32> = version.split('.').map_while(|it| it.parse().ok()).collect();
        let topology = &mut self.topology;
        let defaults = [
            ([4, 0], &mut topology.broker_config, "transaction.version", "0"),
            ([4, 1], &mut topology.controller_config, "eligible.leader.replicas.enable", "false"),
        ];
        for (_, config, key, off) in defaults.into_iter().filter(|(since, ..)| numbers[..] < since[..]) {
            config.entry(key.into()).or_insert(Setting(off.into()));
        }
    }
}
