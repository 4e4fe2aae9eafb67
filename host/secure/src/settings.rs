//! Kafka's keys for TLS and SASL: which listener has what, and the options of JAAS.

use std::collections::BTreeMap;

use trial_model::{
    config::{ConfigError, SecurityConfig},
    printable::printable,
    security::{ClientAuth, Mechanism, SecurityProtocol},
};

/// The keys that are read beside those of [`SecurityConfig`]. Each may have the prefix of a listener and a mechanism.
const KEYS: [&str; 23] = [
    "security.protocol",
    "sasl.enabled.mechanisms",
    "sasl.mechanism",
    "sasl.jaas.config",
    "sasl.oauthbearer.jwks.endpoint.url",
    "sasl.oauthbearer.expected.audience",
    "sasl.oauthbearer.expected.issuer",
    "sasl.oauthbearer.sub.claim.name",
    "ssl.client.auth",
    "ssl.principal.mapping.rules",
    "ssl.key.password",
    "ssl.keystore.type",
    "ssl.keystore.location",
    "ssl.keystore.password",
    "ssl.keystore.key",
    "ssl.keystore.certificate.chain",
    "ssl.truststore.type",
    "ssl.truststore.location",
    "ssl.truststore.password",
    "ssl.truststore.certificates",
    "security.inter.broker.protocol",
    "sasl.mechanism.inter.broker.protocol",
    "sasl.mechanism.controller.protocol",
];

/// Settings of a server or a client. They may contain secrets, so they cannot be printed.
#[derive(Clone, Default, PartialEq, Eq)]
pub struct Settings(pub BTreeMap<String, String>);

impl std::fmt::Debug for Settings {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_set().entries(self.0.keys()).finish()
    }
}

impl<K: Into<String>, V: Into<String>> FromIterator<(K, V)> for Settings {
    fn from_iter<I: IntoIterator<Item = (K, V)>>(settings: I) -> Settings {
        Settings(settings.into_iter().map(|(key, value)| (key.into(), value.into())).collect())
    }
}

/// What one listener wants.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ListenerSettings {
    /// Its protocol.
    pub protocol: SecurityProtocol,
    /// Its mechanisms, if it has SASL. Those that Trial lacks are left out.
    pub mechanisms: Vec<Mechanism>,
    /// What its TLS wants of clients.
    pub client_auth: ClientAuth,
}

/// The names of a server's listeners.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Listeners {
    /// The first one that is not only for servers.
    pub clients: Option<String>,
    /// `inter.broker.listener.name`
    pub brokers: Option<String>,
    /// The first of `controller.listener.names`.
    pub controllers: Option<String>,
}

impl Settings {
    /// The value of a key, unless it is empty.
    pub fn get(&self, key: &str) -> Option<&str> {
        self.0.get(key).map(|it| it.trim()).filter(|it| !it.is_empty())
    }

    fn list(&self, key: &str) -> impl Iterator<Item = &str> {
        self.get(key).unwrap_or_default().split(',').map(str::trim).filter(|it| !it.is_empty())
    }

    /// Whether a key is about security, whether Trial reads it or not.
    pub fn is_about_security(key: &str) -> bool {
        let starts = ["ssl.", "sasl.", "security.", "listener.name."];
        starts.iter().any(|it| key.starts_with(it)) || SecurityConfig::KEYS.iter().any(|it| it.name == key)
    }

    /// A sentence for each key about security that has no effect.
    pub fn without_effect(&self) -> Vec<String> {
        let known = || KEYS.into_iter().chain(SecurityConfig::KEYS.iter().map(|it| it.name));
        let unknown = self
            .0
            .keys()
            .filter(|key| Settings::is_about_security(key) && !known().any(|it| key.ends_with(it)));
        let sentence = |key: &String| match known().find(|it| strsim::damerau_levenshtein(it, key) <= 2) {
            Some(near) => format!("`{}` has no effect: did you mean `{near}`?", printable(key)),
            None => format!("`{}` has no effect", printable(key)),
        };
        unknown.map(sentence).collect()
    }

    /// The settings that the model has.
    pub fn config(&self) -> Result<SecurityConfig, String> {
        let mut config = SecurityConfig::default();
        for (key, value) in &self.0 {
            if let Err(error @ ConfigError::BadValue { .. }) = config.set(key, value) {
                return Err(format!("`{key}` is `{}`: {error}", printable(value)));
            }
        }
        Ok(config)
    }

    /// Which listener is for whom.
    pub fn listeners(&self) -> Listeners {
        let controllers: Vec<String> =
            self.list("controller.listener.names").map(str::to_uppercase).collect();
        let brokers = self.get("inter.broker.listener.name").or(self.get("security.inter.broker.protocol"));
        let brokers = brokers.map(str::to_uppercase);
        let all = self.list("listeners").chain(self.list("advertised.listeners"));
        let mut names = all.filter_map(|it| Some(it.split_once("://")?.0.to_uppercase()));
        let clients = names.find(|it| !controllers.contains(it) && Some(it) != brokers.as_ref());
        Listeners {
            clients: clients.or(brokers.clone()),
            brokers,
            controllers: controllers.into_iter().next(),
        }
    }

    /// The settings as one listener has them: its own win, without their prefixes. Without a name, those of all
    /// listeners count. Of the settings of JAAS, that of PLAIN is kept.
    pub fn of_listener(&self, name: Option<&str>) -> Settings {
        let mut own = self.clone();
        for (key, value) in &self.0 {
            let Some((listener, key)) = key.strip_prefix("listener.name.").and_then(|it| it.split_once('.'))
            else {
                continue;
            };
            if name.is_none_or(|name| name.eq_ignore_ascii_case(listener)) {
                let key =
                    ["plain.", "oauthbearer."].iter().find_map(|it| key.strip_prefix(it)).unwrap_or(key);
                if key != "sasl.jaas.config" || value.contains("PlainLoginModule") {
                    own.0.insert(key.to_owned(), value.clone());
                }
            }
        }
        let mut map = self.list("listener.security.protocol.map").filter_map(|it| it.split_once(':'));
        let mapped = name.and_then(|name| map.find(|it| it.0.eq_ignore_ascii_case(name))).map(|it| it.1);
        if let Some(protocol) = mapped.or(name.filter(|it| SecurityProtocol::named(it).is_some())) {
            own.0.entry("security.protocol".into()).or_insert(protocol.into());
        }
        own
    }

    /// What the listener with these settings wants.
    pub fn listener(&self) -> Result<ListenerSettings, String> {
        let wrong = |key: &str, value: &str, expected: &str| {
            format!("`{key}` is `{}`: expected {expected}", printable(value))
        };
        let name = self.get("security.protocol").unwrap_or("PLAINTEXT");
        let protocol = SecurityProtocol::named(name)
            .ok_or_else(|| wrong("security.protocol", name, "PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL"))?;
        let client_auth = match self.get("ssl.client.auth").unwrap_or("none") {
            "none" => ClientAuth::None,
            "requested" => ClientAuth::Requested,
            "required" => ClientAuth::Required,
            other => return Err(wrong("ssl.client.auth", other, "none, requested or required")),
        };
        let key = "sasl.enabled.mechanisms";
        let mechanisms: Vec<Mechanism> =
            self.list(key).filter_map(Mechanism::named).filter(|_| protocol.has_sasl()).collect();
        if protocol.has_sasl() && mechanisms.is_empty() {
            let expected = "some of PLAIN, SCRAM-SHA-256, SCRAM-SHA-512 and OAUTHBEARER";
            return Err(wrong(key, self.get(key).unwrap_or("GSSAPI"), expected));
        }
        Ok(ListenerSettings { protocol, mechanisms, client_auth })
    }

    /// The options of `sasl.jaas.config`, such as `username="ann"`.
    pub fn jaas(&self) -> BTreeMap<String, String> {
        let (mut rest, mut options) = (self.get("sasl.jaas.config").unwrap_or_default(), BTreeMap::new());
        while let Some((before, after)) = rest.split_once('=') {
            let (mut value, mut chars) = (String::new(), after.trim_start().chars());
            let quote = chars.clone().next().filter(|it| matches!(it, '"' | '\'')).and_then(|_| chars.next());
            while let Some(next) = chars.next() {
                match next {
                    '\\' => value.extend(chars.next()),
                    _ if quote.map_or(next.is_whitespace() || next == ';', |quote| next == quote) => break,
                    _ => value.push(next),
                }
            }
            options.insert(before.split_whitespace().last().unwrap_or_default().to_owned(), value);
            rest = chars.as_str();
        }
        options
    }
}
