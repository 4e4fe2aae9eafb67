//! The listeners of a cluster with users.
//!
//! All are advertised with the same port, and the peer decides which one gets a connection. A client that has a user in the
//! model without a handshake logs in with PLAIN on a listener of its own.

use std::collections::BTreeMap;

use trial_kafka::{FirstRecord, PORT};
use trial_model::{
    protocol::quotas::Requester,
    security::{AuthSetup, ClientAuth, ListenerSecurity, Mechanism, ScramMechanism},
    units::{NodeId, NodeRole, UserName},
};
use trial_scenario::Scenario;
use trial_secure::simulated::{self, password};
use trial_world::{auth_setup, director::workload::BuiltInClients};

/// The super user that prepares and audits a run.
pub const INTERNAL: &str = "trial-internal";
const CLIENTS_PORT: u16 = PORT + 1;
const LOGIN_PORT: u16 = PORT + 2;

pub struct Listeners {
    auth: AuthSetup,
    /// The clients that log in without knowing it.
    logins: BTreeMap<NodeId, UserName>,
    super_users: String,
    /// The listeners that have SASL only on Kafka. Their sessions never end.
    with_added_login: Vec<&'static str>,
}

fn quoted(text: &str) -> String {
    format!("\"{}\"", text.replace('\\', "\\\\").replace('"', "\\\""))
}

impl Listeners {
    /// `None` if all nodes are anonymous.
    pub fn of(scenario: &Scenario) -> Option<Listeners> {
        let has_quotas = scenario.quotas().next().is_some();
        let mut auth = auth_setup(scenario).or_else(|| has_quotas.then(AuthSetup::default))?;
        let BuiltInClients { setup, auditor, prober } = BuiltInClients::NODES;
        let mut logins = BTreeMap::from([setup, auditor, prober].map(|it| (it, UserName::from(INTERNAL))));
        for client in scenario.all_clients().into_iter().filter(|_| has_quotas && auth.clients.is_open()) {
            let user = scenario.workload[client.actor].user().filter(|it| *it != Requester::ANONYMOUS);
            logins.extend(user.map(|it| (client.id, UserName::from(it))));
        }
        let mut super_users: Vec<String> = auth.config.super_users().map(String::from).collect();
        super_users.push(format!("User:{INTERNAL}"));
        let mut with_added_login = vec!["login"];
        if auth.trusts_servers && auth.config.has_authorizer() {
            // The authorizer must tell servers from anonymous clients.
            for (name, listener) in [("brokers", &mut auth.brokers), ("controller", &mut auth.controllers)] {
                if !listener.identifies() {
                    listener.sasl = Some(Mechanism::Plain);
                    with_added_login.push(name);
                }
            }
            super_users.extend(scenario.servers().map(|it| format!("User:{it}")));
        }
        Some(Listeners { auth, logins, super_users: super_users.join(";"), with_added_login })
    }

    /// The port that takes a connection, and the user that must be logged in first.
    pub fn route(&self, from: NodeId, to: NodeId) -> (u16, Option<UserName>) {
        match self.logins.get(&from) {
            _ if to.role() != NodeRole::Broker => (PORT, None),
            _ if from == to => (LOGIN_PORT, Some(INTERNAL.into())),
            Some(user) => (LOGIN_PORT, Some(user.clone())),
            None if from.role() == NodeRole::Client => (CLIENTS_PORT, None),
            None => (PORT, None),
        }
    }

    /// What a server wants on one of its ports.
    pub fn security(&self, server: NodeId, port: u16) -> ListenerSecurity {
        match port {
            _ if server.role() == NodeRole::Controller => self.auth.controllers,
            CLIENTS_PORT => self.auth.clients,
            LOGIN_PORT => ListenerSecurity { tls: None, sasl: Some(Mechanism::Plain) },
            _ => self.auth.brokers,
        }
    }

    /// The credentials of SCRAM that a new cluster has.
    pub fn credentials(&self) -> Vec<FirstRecord> {
        let used = [self.auth.clients.sasl, self.auth.brokers.sasl];
        let mut all = Vec::new();
        for hash in ScramMechanism::ALL.into_iter().filter(|it| used.contains(&Some(Mechanism::Scram(*it)))) {
            for (user, version) in self.auth.passwords.iter() {
                let credential = simulated::versioned_credential(hash, user, *version);
                all.push(FirstRecord::scram(
                    user,
                    hash,
                    &credential,
                    &simulated::server_keys(hash, &credential),
                ));
            }
        }
        all
    }

    /// The keys of a server.
    pub fn keys(&self, node: NodeId) -> Result<Vec<(String, String)>, String> {
        let auth = &self.auth;
        let of_brokers = [("BROKERS", PORT), ("CLIENTS", CLIENTS_PORT), ("LOGIN", LOGIN_PORT)]
            .map(|(name, port)| (name, port, self.security(NodeId::broker(1), port)));
        let (mut keys, mut protocols) = (Vec::new(), vec!["PLAINTEXT:PLAINTEXT".to_owned()]);
        let mut set = |key: &str, value: &str| keys.push((key.to_owned(), value.to_owned()));
        for (name, port, it) in of_brokers.into_iter().chain([("CONTROLLER", PORT, auth.controllers)]) {
            protocols.push(format!("{name}:{}", it.protocol().name()));
            if it.tls == Some(ClientAuth::Required) {
                set(&format!("listener.name.{name}.ssl.client.auth").to_lowercase(), "required");
            }
            if let Some(mechanism) = it.sasl {
                set(
                    &format!("listener.name.{name}.sasl.enabled.mechanisms").to_lowercase(),
                    mechanism.name(),
                );
                let key = format!("listener.name.{name}.{}.sasl.jaas.config", mechanism.name());
                set(&key.to_lowercase(), &self.jaas(node, mechanism, port));
            }
        }
        set("listener.security.protocol.map", &protocols.join(","));
        for name in &self.with_added_login {
            set(&format!("listener.name.{name}.plain.connections.max.reauth.ms"), "0");
        }
        set("super.users", &self.super_users);
        auth.controllers.sasl.into_iter().for_each(|it| set("sasl.mechanism.controller.protocol", it.name()));
        if node.role() == NodeRole::Broker {
            set("listeners", &of_brokers.map(|(name, port, _)| format!("{name}://{node}:{port}")).join(","));
            set(
                "advertised.listeners",
                &of_brokers.map(|(name, ..)| format!("{name}://{node}:{PORT}")).join(","),
            );
            set("inter.broker.listener.name", "BROKERS");
            auth.brokers
                .sasl
                .into_iter()
                .for_each(|it| set("sasl.mechanism.inter.broker.protocol", it.name()));
        }
        if [auth.clients, auth.brokers, auth.controllers].iter().any(|it| it.tls.is_some()) {
            keys.extend(trial_secure::tunnel::store_configs(&node.to_string())?);
        }
        Ok(keys)
    }

    fn jaas(&self, node: NodeId, mechanism: Mechanism, port: u16) -> String {
        let own =
            format!("username=\"{node}\" password=\"{}\"", password(&node.to_string().as_str().into(), 1));
        let module = match mechanism {
            Mechanism::Plain => {
                let users: BTreeMap<&UserName, u32> = match port {
                    LOGIN_PORT => self.logins.values().map(|user| (user, 1)).collect(),
                    _ => self.auth.passwords.iter().map(|(user, version)| (user, *version)).collect(),
                };
                let users = users.into_iter().map(|(user, version)| {
                    format!(
                        " {}={}",
                        quoted(&format!("user_{}", user.as_str())),
                        quoted(&password(user, version))
                    )
                });
                format!("plain.PlainLoginModule required {own}{}", users.collect::<String>())
            }
            Mechanism::Scram(_) => format!("scram.ScramLoginModule required {own}"),
            Mechanism::OAuthBearer => format!(
                "oauthbearer.OAuthBearerLoginModule required unsecuredLoginStringClaim_sub=\"{node}\" \
                 unsecuredLoginLifetimeSeconds=\"{}\" unsecuredValidatorAllowableClockSkewMs=\"{}\"",
                self.auth.token_lifetime.as_secs().max(1),
                u64::from(self.auth.config.sasl_oauthbearer_clock_skew_seconds) * 1_000
            ),
        };
        format!("org.apache.kafka.common.security.{module};")
    }
}
