//! The security of a scenario's cluster: listeners, users, certificates and ACLs. No scenario has a secret: a password is a
//! number, and a certificate is an issuer and two times.

use std::{collections::BTreeSet, time::Duration};

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use trial_model::{
    config::SecurityConfig,
    security::{
        self, ClientAuth, ListenerSecurity, Mechanism, Operation, PatternType, Permission, Resource,
        ResourceType, SecurityProtocol,
    },
    units::{NodeId, Principal},
};

use super::{
    Scenario,
    file::{Actor, ClusterChange, Config, Verify, apply, one},
    names::{MechanismName, OperationName, ProtocolName, Selector},
    values::{Shift, Span},
};

/// The authority of a cluster that names none.
pub const AUTHORITY: &str = "ca";

/// TLS, SASL and ACLs. Every node has a certificate and a password that are valid, unless the scenario says otherwise.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct Security {
    /// The brokers' listener for clients, such as `{ "protocol": "SASL_SSL", "mechanism": "SCRAM-SHA-512" }`. Default:
    /// PLAINTEXT.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub clients: Option<Listener>,
    /// Their listener for other brokers. Default: PLAINTEXT.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub brokers: Option<Listener>,
    /// The listener of the controllers. Default: PLAINTEXT.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub controllers: Option<Listener>,
    /// Users beside those of the workload, and users that differ.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub users: Vec<User>,
    /// The certificate authorities. The first one signs all certificates, and every node trusts it. Default: one named `ca`.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub authorities: Vec<Authority>,
    /// Certificates and truststores that differ. If several entries name a node, the last value counts.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub certificates: Vec<Certificate>,
    /// The ACLs that the cluster has from its start. With this key, even an empty one, the cluster has an authorizer.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub acls: Option<Vec<Acl>>,
    /// How long a token of OAUTHBEARER lasts. Default: `"1h"`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub token_lifetime: Option<Span>,
    /// Kafka's settings for all servers, such as `"connections.max.reauth.ms": 5000`. Without `super.users`, the servers may do
    /// everything.
    #[serde(skip_serializing_if = "Config::is_empty")]
    pub config: Config,
}

/// What a connection must prove.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Listener {
    /// Kafka's `security.protocol`.
    pub protocol: ProtocolName,
    /// The mechanism, if the protocol has SASL. Default: SCRAM-SHA-512, and PLAIN for controllers.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub mechanism: Option<MechanismName>,
    /// Whether TLS wants a certificate of the client (`ssl.client.auth=required`). Default: with SSL, but not with SASL_SSL.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub client_certificates: Option<bool>,
}

/// A user. Its principal is `User:` and its name.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct User {
    /// The name.
    pub name: String,
    /// Which of its passwords the servers have at the start: 1, 2 … Its clients begin with 1. Default: 1.
    #[serde(default = "one")]
    pub password: u32,
    /// Whether its client library authenticates again before its session ends (KIP-368). Default: true.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reauthenticates: Option<bool>,
}

/// A certificate authority.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Authority {
    /// The name.
    pub name: String,
    /// Time of the run at which it expires, such as `"20s"`. Default: never.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub expires: Option<Shift>,
}

/// The certificate and the truststore of some nodes.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Certificate {
    /// The node or nodes: `"broker-1"`, `"all:servers"` …
    pub node: Selector,
    /// The authority that has signed the certificate.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub issuer: Option<String>,
    /// Time of the run from which it is valid. Default: long ago.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub valid_from: Option<Shift>,
    /// Time of the run at which it expires, such as `"20s"`. Default: never.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub expires: Option<Shift>,
    /// The authorities in the truststore.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub trusts: Option<Vec<String>>,
}

/// Allows or denies operations to a user, as one call of `kafka-acls` does: `{ "user": "shop", "allow": ["Write"], "topic": "orders" }`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Acl {
    /// The user, or `"*"` for all.
    pub user: String,
    /// The operations that are allowed.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub allow: Vec<OperationName>,
    /// The operations that are denied, whatever other ACLs allow.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub deny: Vec<OperationName>,
    /// A topic, or `"*"` for all.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub topic: Option<String>,
    /// A group, or `"*"` for all.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub group: Option<String>,
    /// A transactional id, or `"*"` for all.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub transactional_id: Option<String>,
    /// Whether it is about the cluster.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub cluster: bool,
    /// Whether the names are the beginnings of names.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub prefixed: bool,
}

impl Acl {
    /// The same as Kafka has it: one ACL for each resource and operation.
    pub fn in_model(&self) -> Vec<security::Acl> {
        let named = [
            (ResourceType::Topic, self.topic.as_deref()),
            (ResourceType::Group, self.group.as_deref()),
            (ResourceType::TransactionalId, self.transactional_id.as_deref()),
            (ResourceType::Cluster, self.cluster.then_some(Resource::CLUSTER)),
        ];
        let mut all = Vec::new();
        for resource in named.into_iter().filter_map(|(kind, name)| Some(Resource::new(kind, name?))) {
            let is_prefixed = self.prefixed && resource.kind != ResourceType::Cluster;
            let pattern = if is_prefixed { PatternType::Prefixed } else { PatternType::Literal };
            let acl = |operation: Operation, permission| security::Acl {
                pattern,
                permission,
                ..security::Acl::allowing(
                    Principal::of(&self.user.as_str().into()),
                    operation,
                    resource.clone(),
                )
            };
            all.extend(self.allow.iter().map(|it| acl(it.0, Permission::Allow)));
            all.extend(self.deny.iter().map(|it| acl(it.0, Permission::Deny)));
        }
        all
    }
}

impl Listener {
    /// A listener with the defaults of this protocol.
    pub fn of(protocol: SecurityProtocol) -> Listener {
        Listener { protocol: ProtocolName(protocol), mechanism: None, client_certificates: None }
    }

    fn in_model(self, mechanism: Mechanism) -> ListenerSecurity {
        let protocol = self.protocol.0;
        let is_mutual = self.client_certificates.unwrap_or(!protocol.has_sasl());
        ListenerSecurity {
            tls: protocol.has_tls().then_some(if is_mutual {
                ClientAuth::Required
            } else {
                ClientAuth::None
            }),
            sasl: protocol.has_sasl().then(|| self.mechanism.map_or(mechanism, |it| it.0)),
        }
    }
}

impl Security {
    /// The mechanism of a listener that names none.
    pub(crate) const MECHANISM: Mechanism = Mechanism::Scram(security::ScramMechanism::Sha512);

    /// The listeners for clients, for brokers, and of controllers.
    pub fn listeners(&self) -> [ListenerSecurity; 3] {
        [
            (self.clients, Self::MECHANISM),
            (self.brokers, Self::MECHANISM),
            (self.controllers, Mechanism::Plain),
        ]
        .map(|(listener, mechanism)| listener.map(|it| it.in_model(mechanism)).unwrap_or_default())
    }

    /// The names of the authorities. There is at least one.
    pub fn authority_names(&self) -> Vec<&str> {
        let named: Vec<&str> = self.authorities.iter().map(|it| it.name.as_str()).collect();
        if named.is_empty() { vec![AUTHORITY] } else { named }
    }

    /// The entry of a user, if it has one.
    pub fn user(&self, name: &str) -> Option<&User> {
        self.users.iter().find(|it| it.name == name)
    }

    /// How long a token lasts.
    pub fn token_lifetime(&self) -> Duration {
        self.token_lifetime.map_or(Duration::from_secs(3_600), |it| it.0)
    }
}

impl Scenario {
    /// The ACLs of the topology, then those that operators add or remove.
    pub fn acls(&self) -> impl Iterator<Item = &Acl> {
        let changed = self
            .admin_changes()
            .filter_map(|it| if let ClusterChange::Acl(acl) = it { Some(acl) } else { None });
        self.topology.security.iter().flat_map(|it| it.acls.iter().flatten()).chain(changed)
    }

    /// The servers' settings. The loader has checked them.
    pub fn security_config(&self) -> SecurityConfig {
        let mut config = SecurityConfig::default();
        let Some(security) = &self.topology.security else { return config };
        let mut set = |key: &str, value: &str| config.set(key, value).is_ok();
        if security.acls.is_some() || self.acls().next().is_some() {
            set("authorizer.class.name", SecurityConfig::STANDARD_AUTHORIZER);
        }
        apply(&security.config, None, set);
        config
    }

    /// The user of an entry of the workload. Without a `user` it is its name, if the listener tells clients apart.
    pub fn user_of<'a>(&self, actor: &'a Actor) -> &'a str {
        let identifies = self.topology.security.as_ref().is_some_and(|it| it.listeners()[0].identifies());
        actor.user().unwrap_or(if identifies {
            actor.name()
        } else {
            trial_model::protocol::quotas::Requester::ANONYMOUS
        })
    }

    /// The users of clients: those that `security` lists, and those of the workload.
    pub fn users(&self) -> BTreeSet<&str> {
        let listed = self.topology.security.iter().flat_map(|it| &it.users).map(|it| it.name.as_str());
        listed
            .chain(self.workload.iter().map(|it| self.user_of(it)))
            .chain(self.verify.as_ref().map(|_| Verify::NAME))
            .collect()
    }

    /// The brokers and the controllers. The user of each is its name.
    pub fn servers(&self) -> impl Iterator<Item = NodeId> {
        (1..=self.topology.brokers).map(NodeId::broker).chain(self.topology.voters())
    }
}
