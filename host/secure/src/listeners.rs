//! The listeners of a `server.properties`: which one the clients use, and which settings it has.

use trial_model::{
    printable::printable,
    security::{ClientAuth, Mechanism, SecurityProtocol},
};

use crate::Settings;

const PREFIX: &str = "listener.name.";
const PROTOCOL: &str = "security.protocol";
const PROTOCOL_MAP: &str = "listener.security.protocol.map";
const CLIENT_AUTH: &str = "ssl.client.auth";

/// The names of a server's listeners.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Listeners {
    /// All that are declared, except those of controllers.
    pub all: Vec<String>,
    /// The first that authenticates, or else the first with TLS, or else the first. The inter-broker listener comes last.
    pub clients: Option<String>,
    /// The inter-broker listener.
    pub brokers: Option<String>,
    /// The first of `controller.listener.names`.
    pub controllers: Option<String>,
}

impl Settings {
    /// Trial's own key that names the listener for clients.
    pub const LISTENER: &str = "listener.name";
    /// Further listeners are not read. Ranking them takes time for each.
    const MOST_LISTENERS: usize = 100;

    /// Which listener is for whom.
    pub fn listeners(&self) -> Listeners {
        let controllers: Vec<String> =
            self.list("controller.listener.names").map(str::to_uppercase).collect();
        let mut all = Vec::new();
        for name in self.declared_listeners() {
            if all.len() < Settings::MOST_LISTENERS && !all.contains(&name) && !controllers.contains(&name) {
                all.push(name);
            }
        }
        let brokers = self.get("inter.broker.listener.name").or(self.get("security.inter.broker.protocol"));
        let brokers = brokers.map(str::to_uppercase).or(all.iter().find(|it| *it == "PLAINTEXT").cloned());
        let rank = |name: &&String| match self.of_listener(Some(name)).listener() {
            _ if Some(*name) == brokers.as_ref() => 4,
            Ok(it) if it.protocol == SecurityProtocol::Plaintext => 3,
            // Its error must show. Otherwise a mistake would lead to a listener without security.
            Err(_) => 2,
            Ok(it) => u8::from(!it.protocol.has_sasl() && it.client_auth == ClientAuth::None),
        };
        let named = self.get(Settings::LISTENER).map(str::to_uppercase);
        let clients = named.or_else(|| all.iter().min_by_key(rank).or(brokers.as_ref()).cloned());
        Listeners { all, clients, brokers, controllers: controllers.into_iter().next() }
    }

    pub(crate) fn declared_listeners(&self) -> impl Iterator<Item = String> {
        let all = self.list("listeners").chain(self.list("advertised.listeners"));
        all.filter_map(|it| Some(it.split_once("://")?.0.to_uppercase()))
    }

    fn mapped_protocol<'a>(&'a self, name: &'a str) -> Option<&'a str> {
        let map = self.list(PROTOCOL_MAP).filter_map(|it| it.split_once(':'));
        let mapped = map.filter(|it| it.0.trim().eq_ignore_ascii_case(name)).last().map(|it| it.1.trim());
        let is_of_controllers = self.get(PROTOCOL_MAP).is_none()
            && self.list("controller.listener.names").any(|it| it.eq_ignore_ascii_case(name));
        mapped
            .or(SecurityProtocol::named(name).map(SecurityProtocol::name))
            .or(is_of_controllers.then_some("PLAINTEXT"))
    }

    /// A key with the prefix of a listener. Kafka wants the name in lower case.
    pub fn listener_key(name: &str, key: &str) -> String {
        format!("{PREFIX}{}.{key}", name.to_lowercase())
    }

    /// The listener in the prefix of a key, and the rest of the key.
    pub fn split_key(key: &str) -> Option<(&str, &str)> {
        key.strip_prefix(PREFIX)?.split_once('.')
    }

    /// The settings as one listener has them: its own win, without their prefix. Without a name, those of all listeners count.
    pub fn of_listener(&self, name: Option<&str>) -> Settings {
        let mut own = self.clone();
        if let Some(name) = name {
            own.0.insert(Settings::LISTENER.into(), name.into());
            // A broker ignores `security.protocol`. It counts in a file that declares no listener.
            let is_mapped = self.declared_listeners().next().is_some() || self.get(PROTOCOL).is_none();
            if let Some(protocol) = self.mapped_protocol(name).filter(|_| is_mapped) {
                own.0.insert(PROTOCOL.into(), protocol.into());
                // KIP-684: SASL_SSL takes this key only with the listener's prefix.
                if SecurityProtocol::named(protocol) == Some(SecurityProtocol::SaslSsl) {
                    own.0.remove(CLIENT_AUTH);
                }
            }
        }
        for (key, value) in &self.0 {
            if let Some((_, key)) =
                Settings::split_key(key).filter(|it| name.is_none_or(|name| name.to_lowercase() == it.0))
            {
                own.0.insert(key.into(), value.clone());
            }
        }
        own
    }

    /// The settings of a listener as one of its mechanisms has them.
    pub fn of_mechanism(&self, mechanism: Mechanism) -> Settings {
        let prefix = format!("{}.", mechanism.name().to_lowercase());
        let own = self.0.iter().filter_map(|(key, value)| Some((key.strip_prefix(&prefix)?, value)));
        self.0.iter().map(|(key, value)| (key.as_str(), value)).chain(own).collect()
    }

    /// Listeners for a message: `TOOLS (PLAINTEXT), APPS (SASL_SSL)`.
    pub fn with_protocols<'a>(&self, names: impl IntoIterator<Item = &'a String>) -> String {
        let described = |name: &String| match self.mapped_protocol(name) {
            Some(protocol) if protocol != name => format!("{name} ({protocol})"),
            _ => name.clone(),
        };
        printable(&Vec::from_iter(names.into_iter().map(described)).join(", ")).into_owned()
    }

    /// A sentence for each setting that seems to be for this listener, and does not count.
    pub fn listener_notes(&self, name: Option<&str>) -> Vec<String> {
        let (own, mut notes) = (self.of_listener(name), Vec::new());
        if self.get(CLIENT_AUTH).is_some_and(|it| it != "none") && own.get(CLIENT_AUTH).is_none() {
            let key = Settings::listener_key(name.unwrap_or_default(), CLIENT_AUTH);
            notes.push(format!("`{CLIENT_AUTH}` has no effect on SASL_SSL, as in Kafka: set `{key}`"));
        }
        if self.get(PROTOCOL).is_some_and(|it| Some(it) != own.get(PROTOCOL)) {
            notes.push(format!("`{PROTOCOL}` has no effect on a broker's listeners, as in Kafka"));
        }
        if own.listener().is_ok_and(|it| it.protocol.has_sasl()) {
            let unsupported = own.list("sasl.enabled.mechanisms").filter(|it| Mechanism::named(it).is_none());
            notes.extend(unsupported.take(10).map(|it| {
                format!("the mechanism `{it}` is left out: Trial has PLAIN, SCRAM-SHA-256, SCRAM-SHA-512 and OAUTHBEARER")
            }));
        }
        let controllers = self.list("controller.listener.names").map(str::to_owned);
        let known = self.declared_listeners().chain(controllers).chain(name.map(str::to_owned));
        let known: std::collections::BTreeSet<String> = known.map(|it| it.to_lowercase()).collect();
        let strays = self
            .0
            .keys()
            .filter(|key| name.is_some() && Settings::split_key(key).is_some_and(|it| !known.contains(it.0)));
        notes.extend(
            strays
                .map(|key| format!("`{key}` has no effect: expected the name of a listener, in lower case")),
        );
        notes.iter().map(|it| printable(it).into_owned()).collect()
    }
}
