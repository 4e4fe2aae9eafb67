//! The listeners, users and ACLs of an existing cluster. None of its secrets is kept.

use std::{collections::BTreeSet, path::Path};

use trial_model::{
    config::SecurityConfig,
    printable::printable,
    security::{
        Acl, ClientAuth, Mechanism, Operation, PatternType, Permission, Resource, ResourceType,
        SecurityProtocol,
    },
};
use trial_secure::{ClientSecurity, ListenerSettings};

use super::{ExistingCluster, PropertiesError, Settings, lines, shown, text_of, yaml::Value};

/// The security of a cluster.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ExistingSecurity {
    /// The listeners for clients, for brokers and of controllers, if they are known.
    pub listeners: [Option<ListenerSettings>; 3],
    /// Whether requests need rights.
    pub has_authorizer: bool,
    /// The settings that the model has, without the authorizer's class.
    pub config: Settings,
    /// The users.
    pub users: BTreeSet<String>,
    /// The ACLs.
    pub acls: Vec<Acl>,
}

impl ExistingSecurity {
    /// Whether a key of a node has a part in the result.
    pub fn reads(key: &str) -> bool {
        let ends = [
            "ssl.client.auth",
            "sasl.enabled.mechanisms",
            "inter.broker.protocol",
            "controller.protocol",
            "protocol.map",
        ];
        ends.iter().any(|it| key.ends_with(it)) || SecurityConfig::KEYS.iter().any(|it| it.name == key)
    }
}

impl ExistingCluster {
    /// The security, with what the settings of the first broker say. `None` if the cluster has none that Trial simulates.
    pub(super) fn whole_security(&self, notes: &mut Vec<String>) -> Option<ExistingSecurity> {
        let mut security = self.security.clone();
        let node = self.nodes.iter().find(|it| it.is_broker).or(self.nodes.first());
        let all: trial_secure::Settings =
            node.iter().flat_map(|it| &it.settings).map(|it| (&it.key, &it.value)).collect();
        let names = all.listeners();
        let named = [
            (names.clients, "sasl.mechanism"),
            (names.brokers, "sasl.mechanism.inter.broker.protocol"),
            (names.controllers, "sasl.mechanism.controller.protocol"),
        ];
        for (known, (name, key)) in
            security.listeners.iter_mut().zip(named).filter(|(known, _)| known.is_none())
        {
            let Some(name) = name else { continue };
            match all.of_listener(Some(&name)).listener() {
                Err(why) => notes.push(format!("the listener {} is left out: {why}", shown(&name))),
                Ok(mut listener) => {
                    let used =
                        all.get(key).and_then(Mechanism::named).filter(|_| listener.protocol.has_sasl());
                    listener.mechanisms = used.map_or(listener.mechanisms, |it| vec![it]);
                    *known = Some(listener);
                }
            }
        }
        for key in SecurityConfig::KEYS.iter().map(|it| it.name) {
            match all.get(key) {
                Some(class) if key == "authorizer.class.name" => {
                    security.has_authorizer = true;
                    notes.extend(
                        (!class.starts_with("org.apache.kafka.") && !class.starts_with("kafka."))
                            .then(|| format!("Kafka's own authorizer stands for {}", shown(class))),
                    );
                }
                Some(value) if SecurityConfig::default().set(key, value).is_err() => {
                    notes.push(format!("{key}={} is left out: Kafka would refuse it", shown(value)))
                }
                Some(value) => drop(security.config.insert(key.into(), value.into())),
                None => {}
            }
        }
        let has_listener =
            security.listeners.iter().flatten().any(|it| it.protocol != SecurityProtocol::Plaintext);
        let has_some = has_listener || security.has_authorizer || !security.users.is_empty();
        if has_some && self.zookeeper.is_some() {
            notes.push("TLS, SASL and ACLs are left out: Trial simulates them only with KRaft".into());
        }
        (has_some && self.zookeeper.is_none()).then_some(security)
    }

    /// Reads `listeners` and `authorization` of the `spec.kafka` of Strimzi.
    pub(super) fn add_strimzis_security(&mut self, kafka: &Value) {
        let kind = |listener: &Value| listener.text_at(&["authentication", "type"]).map(str::to_owned);
        let has_tls = |listener: &Value| listener.text_at(&["tls"]) == Some("true");
        let all = kafka.get("listeners").map(Value::items).unwrap_or_default();
        let chosen = all
            .iter()
            .find(|it| kind(it).is_some())
            .or(all.first().filter(|_| all.iter().all(|it| has_tls(it))));
        if let Some(listener) = chosen {
            let kind = kind(listener);
            let mechanism = match kind.as_deref() {
                None | Some("tls") => None,
                Some("oauth") => Some(Mechanism::OAuthBearer),
                Some(other) => Mechanism::named(&other.to_uppercase()).or_else(|| {
                    self.note(format!(
                        "{}: PLAIN stands for the authentication `{}`",
                        listener.place(),
                        shown(other)
                    ));
                    Some(Mechanism::Plain)
                }),
            };
            let is_it = |it: &SecurityProtocol| {
                it.has_tls() == has_tls(listener) && it.has_sasl() == mechanism.is_some()
            };
            self.security.listeners[0] = Some(ListenerSettings {
                protocol: SecurityProtocol::ALL.into_iter().find(is_it).unwrap_or_default(),
                mechanisms: mechanism.into_iter().collect(),
                client_auth: if kind.as_deref() == Some("tls") {
                    ClientAuth::Required
                } else {
                    ClientAuth::None
                },
            });
            if all.len() > 1 {
                self.note(format!(
                    "all clients use the listener `{}`",
                    shown(listener.text_at(&["name"]).unwrap_or_default())
                ));
            }
        }
        if let Some(authorization) = kafka.get("authorization").filter(|it| !it.is_null()) {
            self.security.has_authorizer = true;
            let users = authorization
                .get("superUsers")
                .map(Value::items)
                .unwrap_or_default()
                .iter()
                .filter_map(|it| it.text());
            let users: Vec<String> =
                users.map(|it| format!("User:{}", it.strip_prefix("CN=").unwrap_or(it))).collect();
            self.security.config.extend((!users.is_empty()).then(|| ("super.users".into(), users.join(";"))));
            if let Some(other) = authorization.text_at(&["type"]).filter(|it| *it != "simple") {
                self.note(format!(
                    "{}: Kafka's own authorizer stands for `{}`",
                    authorization.place(),
                    shown(other)
                ));
            }
        }
        if chosen.is_some() || self.security.has_authorizer {
            // Strimzi's servers always know each other by their certificates.
            let own = ListenerSettings {
                protocol: SecurityProtocol::Ssl,
                mechanisms: Vec::new(),
                client_auth: ClientAuth::Required,
            };
            self.security.listeners[1..].fill(Some(own));
        }
    }

    /// Reads the `spec` of a KafkaUser, but not its quotas.
    pub(super) fn add_strimzis_user(&mut self, name: &str, spec: &Value) -> Result<(), PropertiesError> {
        if name.is_empty() || spec.get("authentication").or(spec.get("authorization")).is_none() {
            return Ok(());
        }
        self.security.users.insert(name.to_owned());
        for rule in spec.at(&["authorization", "acls"]).map(Value::items).unwrap_or_default() {
            self.security.has_authorizer = true;
            let kind = named(
                rule.at(&["resource", "type"]).unwrap_or(rule),
                "type of resource",
                ResourceType::ALL,
                ResourceType::name,
            )?;
            let resource = if kind == ResourceType::Cluster {
                Some(Resource::CLUSTER)
            } else {
                rule.text_at(&["resource", "name"])
            };
            let resource = resource
                .filter(|it| !it.is_empty())
                .ok_or_else(|| rule.place().error("this ACL names no resource: expected `resource.name`"))?;
            let is_prefixed = rule.text_at(&["resource", "patternType"]) == Some("prefix");
            for operation in ["operations", "operation"]
                .iter()
                .filter_map(|key| rule.get(key))
                .flat_map(Value::one_or_more)
            {
                let operation = named(operation, "operation", Operation::ALL, Operation::name)?;
                self.security.acls.push(Acl {
                    pattern: if is_prefixed { PatternType::Prefixed } else { PatternType::Literal },
                    permission: if rule.text_at(&["type"]) == Some("deny") {
                        Permission::Deny
                    } else {
                        Permission::Allow
                    },
                    host: rule.text_at(&["host"]).unwrap_or("*").into(),
                    ..Acl::allowing(
                        format!("User:{name}").as_str().into(),
                        operation,
                        Resource::new(kind, resource),
                    )
                });
            }
        }
        Ok(())
    }
}

/// The one of `all` that `value` names.
fn named<T: Copy>(
    value: &Value,
    what: &str,
    all: &[T],
    name: fn(T) -> &'static str,
) -> Result<T, PropertiesError> {
    let text = value.text().unwrap_or_default();
    all.iter().copied().find(|it| name(*it).eq_ignore_ascii_case(text)).ok_or_else(|| {
        let expected = match crate::spelling::nearest(&shown(text), all.iter().map(|it| name(*it))) {
            Some(near) => format!("did you mean `{near}`?"),
            None => format!("expected one of {}", super::listed(all.iter().map(|it| name(*it)))),
        };
        value.place().error(format!("`{}` is no {what}: {expected}", shown(text)))
    })
}

/// All settings of a properties file, with their secrets. The error names the file.
pub fn security_settings(file: &Path) -> Result<trial_secure::Settings, String> {
    let name = printable(&file.to_string_lossy()).into_owned();
    let text = text_of(file).map_err(|error| format!("cannot read {name}: {error}"))?;
    let written = lines::properties(&text, Some(&name)).map_err(|error| error.to_string())?;
    Ok(written.into_iter().map(|it| (it.key, it.value)).collect())
}

/// A client with the settings of a file for Java's clients or for librdkafka.
pub fn client_security(file: &Path) -> Result<ClientSecurity, String> {
    ClientSecurity::of(&security_settings(file)?)
        .map_err(|why| format!("{}: {why}", printable(&file.to_string_lossy())))
}
