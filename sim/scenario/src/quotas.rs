//! The quotas of a scenario, and the names by which brokers know its clients.

use schemars::JsonSchema;
use serde::{Deserialize, Deserializer, Serialize};
use trial_model::{
    protocol::quotas::{EntityName, QuotaChanges, QuotaEntity, QuotaKind, Requester},
    quota::{ClientNames, QuotaSetup},
};

use super::{
    Scenario,
    file::{Client, ClusterChange, Config},
    names::Setting,
};
use crate::own_nodes::MIRROR;

/// A limit in a file: left out, `null`, or a value.
pub type Limit = Option<Option<Setting>>;

/// Limits for a user, a client id, or both. Each broker applies them by itself. An operator removes a limit with `null`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct Quota {
    /// The user, or `"<default>"` for each user without a quota of its own. If left out, clients of all users count
    /// together.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub user: Option<String>,
    /// The `client.id`, or `"<default>"` for each one without a quota of its own. If left out, all clients of the user
    /// count together. A client's id is the name of its process, unless its configuration has a `client.id`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub client_id: Option<String>,
    /// Bytes a second that may be sent to one broker, such as `50000`.
    #[serde(skip_serializing_if = "Option::is_none", deserialize_with = "given")]
    pub producer_byte_rate: Limit,
    /// Bytes a second that may be fetched from one broker, such as `50000`.
    #[serde(skip_serializing_if = "Option::is_none", deserialize_with = "given")]
    pub consumer_byte_rate: Limit,
    /// Percent of one thread's time that requests may take at one broker, such as `2.5`. Needs `request_costs`.
    #[serde(skip_serializing_if = "Option::is_none", deserialize_with = "given")]
    pub request_percentage: Limit,
    /// Partitions a second that may be created and deleted, such as `0.5`.
    #[serde(skip_serializing_if = "Option::is_none", deserialize_with = "given")]
    pub controller_mutation_rate: Limit,
}

/// Tells `null` from a key that is left out.
fn given<'de, D: Deserializer<'de>>(d: D) -> Result<Limit, D::Error> {
    Option::deserialize(d).map(Some)
}

/// The largest value of a key. It fits a limit in millionths, and the floating-point numbers of Kafka's messages.
pub const LARGEST: u64 = 1_000_000_000_000;

/// The limit for the value of a key. `None` unless it is above zero, at most [`LARGEST`], and a whole number of the
/// limit's units.
pub fn limit_of(kind: QuotaKind, value: &Setting) -> Option<u64> {
    // Small numbers arrive with an exponent.
    let units = value.0.trim().parse::<f64>().ok().filter(|it| *it <= LARGEST as f64)? * kind.one() as f64;
    (units.round() >= 1.0 && (units - units.round()).abs() < 1e-3).then_some(units.round() as u64)
}

impl Quota {
    /// The user and client id that the quota applies to.
    pub fn entity(&self) -> QuotaEntity {
        let name = |name: &str| match name {
            EntityName::DEFAULT => EntityName::Default,
            name => EntityName::Named(name.into()),
        };
        QuotaEntity { user: self.user.as_deref().map(name), client_id: self.client_id.as_deref().map(name) }
    }

    /// The keys that it has, with their values.
    pub fn values(&self) -> impl Iterator<Item = (QuotaKind, Option<&Setting>)> {
        let Quota {
            producer_byte_rate,
            consumer_byte_rate,
            request_percentage,
            controller_mutation_rate,
            ..
        } = self;
        let values = [producer_byte_rate, consumer_byte_rate, request_percentage, controller_mutation_rate];
        QuotaKind::ALL
            .into_iter()
            .zip(values)
            .filter_map(|(kind, value)| Some((kind, value.as_ref()?.as_ref())))
    }

    /// The same for the nodes. The loader has checked the values.
    pub fn changes(&self) -> QuotaChanges {
        self.values().map(|(kind, value)| (kind, value.and_then(|value| limit_of(kind, value)))).collect()
    }
}

impl Scenario {
    /// The quotas of the topology, then those that operators set or remove.
    pub fn quotas(&self) -> impl Iterator<Item = &Quota> {
        let altered = self.admin_changes().filter_map(|change| match change {
            ClusterChange::Quota(quota) => Some(quota),
            _ => None,
        });
        self.topology.quotas.iter().chain(altered)
    }

    /// What the servers must know if the scenario has quotas. They apply to its own clients, and not to those that create
    /// its topics and audit the run.
    pub fn quota_setup(&self) -> Option<QuotaSetup> {
        self.quotas().next()?;
        let limits = |quota: &Quota| {
            quota.changes().into_iter().filter_map(|(kind, limit)| Some((kind, limit?))).collect()
        };
        let named = Requester::new(Requester::ANONYMOUS, trial_model::mirror::NAME);
        let mirror = (MIRROR, ClientNames { producing: named.clone(), otherwise: named });
        let clients = self.all_clients().into_iter().map(|client| (client.id, self.names_of(&client)));
        Some(QuotaSetup {
            quotas: self.topology.quotas.iter().map(|quota| (quota.entity(), limits(quota))).collect(),
            clients: clients.chain(self.second_cluster.is_some().then_some(mirror)).collect(),
        })
    }

    fn names_of(&self, client: &Client) -> ClientNames {
        let actor = &self.workload[client.actor];
        let named = |config: Option<&Config>| {
            let id =
                config.and_then(|it| it.get("client.id")).map(|it| it.0.trim()).filter(|it| !it.is_empty());
            Requester::new(self.user_of(actor), id.unwrap_or(&client.name))
        };
        let (producer, consumer) = (actor.producer_config(), actor.consumer_config());
        ClientNames { producing: named(producer.or(consumer)), otherwise: named(consumer.or(producer)) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn bytes_are_whole_and_shares_have_six_decimals() {
        let limit = |kind, text: &str| limit_of(kind, &Setting(text.into()));
        let (bytes, share) = (QuotaKind::ProducerByteRate, QuotaKind::RequestPercentage);
        assert_eq!(
            [limit(bytes, "50000"), limit(share, "0.07"), limit(share, "1e-6")],
            [50_000, 70_000, 1].map(Some)
        );
        for wrong in ["0", "-5", "1.5", "NaN", "inf", "1e13", "50kB"] {
            assert_eq!(limit(bytes, wrong), None, "{wrong}");
        }
        assert_eq!(limit(share, "0.0000015"), None);
    }
}
