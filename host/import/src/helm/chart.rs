//! The version of Bitnami's chart: what it changes, and which one a file of values is for.

use std::{fmt, str::FromStr};

use super::{OF_OLD_CHART, Values};
use crate::{ExistingCluster, KafkaVersion};

/// A version of a Helm chart. A number that is left out is the highest.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct ChartVersion(u32, u32, u32);

const ANY: u32 = u32::MAX;
pub(super) const KRAFT_BY_DEFAULT: ChartVersion = ChartVersion(22, 0, 0);
pub(super) const TWO_POOLS: ChartVersion = ChartVersion(24, 0, 0);
pub(super) const LIVENESS_BY_PROCESS: ChartVersion = ChartVersion(28, 2, 6);
pub(super) const BUDGET_BY_DEFAULT: ChartVersion = ChartVersion(29, 1, 2);
pub(super) const ONLY_KRAFT: ChartVersion = ChartVersion(32, 0, 0);

/// The first minor version of the chart with each version of Kafka.
const KAFKA: [(u32, u32, &str); 21] = [
    (0, 0, "1.1"),
    (1, 0, "2.0"),
    (1, 3, "2.1"),
    (1, 9, "2.2"),
    (4, 0, "2.3"),
    (7, 1, "2.4"),
    (10, 3, "2.5"),
    (11, 8, "2.6"),
    (12, 5, "2.7"),
    (12, 18, "2.8"),
    (15, 0, "3.0"),
    (15, 1, "3.1"),
    (17, 0, "3.2"),
    (19, 0, "3.3"),
    (20, 1, "3.4"),
    (23, 0, "3.5"),
    (26, 0, "3.6"),
    (27, 0, "3.7"),
    (30, 0, "3.8"),
    (31, 0, "3.9"),
    (32, 0, "4.0"),
];

/// Values that only some versions have, beside the settings of [`OF_OLD_CHART`].
const BEFORE_24: &str = "replicaCount auth persistence livenessProbe readinessProbe startupProbe pdb terminationGracePeriodSeconds \
                         authorizerClassName superUsers allowEveryoneIfNoAclFound allowPlaintextListener advertisedListeners \
                         listenerSecurityProtocolMap interBrokerListenerName";
const SINCE_24: &str = "controller broker listeners.client listeners.controller listeners.interbroker listeners.external sasl tls";
const BEFORE_32: &str = "extraConfig extraConfigYaml controller.extraConfig broker.extraConfig controller.extraConfigYaml \
                         broker.extraConfigYaml kraft zookeeper externalZookeeper brokerRackAssignment";
const SINCE_32: &str = "overrideConfiguration controller.overrideConfiguration broker.overrideConfiguration kraftVersion \
                        defaultInitContainers brokerRackAwareness";

impl FromStr for ChartVersion {
    type Err = String;

    /// Takes `26.8.5`, `26`, and the ranges `26.x.x`, `~26.8.0` and `^26.0.0`.
    fn from_str(text: &str) -> Result<ChartVersion, String> {
        let fixed = if text.starts_with('^') {
            1
        } else if text.starts_with('~') {
            2
        } else {
            3
        };
        let parts = text.trim_start_matches(['v', '^', '~', '=', ' ']).split(['.', '-', '+']).take(fixed);
        let numbers: Option<Vec<u32>> =
            parts.take_while(|it| !["x", "X", "*"].contains(it)).map(|it| it.parse().ok()).collect();
        let numbers =
            numbers.filter(|it| !it.is_empty()).ok_or("expected the version of a chart, such as 26.8.5")?;
        let [major, minor, patch] = [0_usize, 1, 2].map(|nth| numbers.get(nth).copied().unwrap_or(ANY));
        Ok(ChartVersion(major, minor, patch))
    }
}

impl fmt::Display for ChartVersion {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.0)?;
        [self.1, self.2].iter().filter(|it| **it != ANY).try_for_each(|it| write!(f, ".{it}"))
    }
}

fn before_24() -> impl Iterator<Item = &'static str> {
    OF_OLD_CHART.into_iter().map(|it| it.0).chain(BEFORE_24.split(' '))
}

impl ChartVersion {
    pub(super) fn kafka(self) -> Option<KafkaVersion> {
        KafkaVersion::parse(
            KAFKA
                .iter()
                .rfind(|it| ChartVersion(it.0, it.1, 0) <= self)
                .filter(|_| self.0 <= ONLY_KRAFT.0)?
                .2,
        )
    }

    /// The two other charts never reached version 1.
    pub(super) fn is_only_bitnamis(self) -> bool {
        self.0 > 0
    }

    /// The values that this version ignores.
    fn lacks(self) -> Vec<&'static str> {
        let of_pools: Vec<_> =
            if self < TWO_POOLS { SINCE_24.split(' ').collect() } else { before_24().collect() };
        of_pools.into_iter().chain(if self < ONLY_KRAFT { SINCE_32 } else { BEFORE_32 }.split(' ')).collect()
    }

    /// The last version that fits the values and the tag of the image.
    fn guessed(values: &Values<'_>) -> ChartVersion {
        let count = |paths: &str| paths.split(' ').filter(|it| values.is_set(it)).count();
        let kafka = values.text("image.tag").and_then(KafkaVersion::parse);
        let has_kafka = |it: &ChartVersion| kafka.is_none() || it.kafka() <= kafka;
        let has_zookeeper =
            values.flag("zookeeper.enabled") == Some(true) || values.flag("kraft.enabled") == Some(false);
        let (old, new) =
            (before_24().filter(|it| values.is_set(it)).count(), count(SINCE_24) + count(SINCE_32));
        // Values outlive their chart, so a new one weighs more than old ones. ZooKeeper speaks for the old ones.
        let is_old = match kafka {
            _ if new == 0 => old > 0 || has_zookeeper,
            Some(kafka) => Some(kafka) < TWO_POOLS.kafka() && old > new,
            None => has_zookeeper && (old > new || !values.is_set("broker") && old > 0),
        };
        let is_kraft =
            values.flag("kraft.enabled") == Some(true) || values.flag("zookeeper.enabled") == Some(false);
        let needs_31 = has_zookeeper || count(BEFORE_32) > 0;
        let (first, last) = match is_old {
            true if is_kraft || values.get("kraft.enabled").is_some() || kafka >= TWO_POOLS.kafka() => {
                (22, 23)
            }
            true => (1, 21),
            false if count(SINCE_32) > 0 && !has_zookeeper => (32, 32),
            false if needs_31 && kafka < ONLY_KRAFT.kafka() => (24, 31),
            false => (24, 32),
        };
        (first..=last)
            .rev()
            .map(|it| ChartVersion(it, ANY, ANY))
            .find(has_kafka)
            .unwrap_or(ChartVersion(first, ANY, ANY))
    }

    /// Settles the version, and hides the values that it ignores.
    pub(super) fn settle(
        known: Option<ChartVersion>,
        values: &mut Values<'_>,
        cluster: &mut ExistingCluster,
    ) -> ChartVersion {
        let chart = known.unwrap_or_else(|| ChartVersion::guessed(values));
        if known.is_none() {
            cluster.note(format!(
                "Bitnami's chart {chart} is assumed, with its defaults: `--chart-version` names yours"
            ));
        } else if chart.0 > ONLY_KRAFT.0 {
            cluster.note(format!("chart {chart} is read as {}, the last one that Trial knows", ONLY_KRAFT.0));
        }
        let ignored = chart.lacks();
        let set = ignored
            .iter()
            .filter(|it| values.is_set(it) || **it == "persistence" && values.get(it).is_some());
        cluster.note_all(&format!("without effect, because chart {chart} does not have these values"), set);
        values.ignored = ignored;
        chart
    }
}
