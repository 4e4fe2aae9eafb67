//! Kafka's keys for TLS and SASL: which of them are read, and what they ask of a client.

use std::collections::BTreeMap;

use trial_model::{
    config::{ConfigError, SecurityConfig},
    printable::printable,
    security::{ClientAuth, Mechanism, SecurityProtocol},
};

use crate::{jaas, token};

/// The keys that are read beside those of [`SecurityConfig`]. Each may have the prefix of a listener and a mechanism.
const KEYS: [&str; 27] = [
    Settings::LISTENER,
    "ssl.enabled.protocols",
    "ssl.cipher.suites",
    "sasl.oauthbearer.scope.claim.name",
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

impl Settings {
    /// The value of a key, unless it is empty.
    pub fn get(&self, key: &str) -> Option<&str> {
        self.0.get(key).map(|it| it.trim()).filter(|it| !it.is_empty())
    }

    pub(crate) fn list(&self, key: &str) -> impl Iterator<Item = &str> {
        self.get(key).unwrap_or_default().split(',').map(str::trim).filter(|it| !it.is_empty())
    }

    /// Whether a key is about security, whether Trial reads it or not.
    pub fn is_about_security(key: &str) -> bool {
        let starts =
            ["ssl.", "sasl.", "security.", "listener.name", "principal.builder.", "delegation.token."];
        starts.iter().any(|it| key.starts_with(it)) || SecurityConfig::KEYS.iter().any(|it| it.name == key)
    }

    /// A sentence for each key about security that has no effect.
    pub fn without_effect(&self) -> Vec<String> {
        let known = || KEYS.into_iter().chain(SecurityConfig::KEYS.iter().map(|it| it.name));
        let is_read = |key: &str, value: &str| {
            known().any(|it| key == it || Settings::split_key(key).is_some() && key.ends_with(it))
                || key.ends_with(&format!(".oauthbearer.{}", token::HANDLER))
                    && value.starts_with("org.apache.kafka.")
        };
        let sentence = |key: &String| {
            let own = Settings::split_key(key).map_or(key.as_str(), |it| it.1);
            let is_near =
                |it: &&str| it.len().abs_diff(own.len()) <= 2 && strsim::damerau_levenshtein(it, own) <= 2;
            match known().find(is_near) {
                Some(near) => Some(format!("`{}` has no effect: did you mean `{near}`?", printable(key))),
                None => {
                    Settings::is_about_security(key).then(|| format!("`{}` has no effect", printable(key)))
                }
            }
        };
        self.0.iter().filter(|it| !is_read(it.0, it.1)).filter_map(|it| sentence(it.0)).collect()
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

    /// What the listener with these settings wants.
    pub fn listener(&self) -> Result<ListenerSettings, String> {
        let wrong = |key: &str, value: &str, expected: &str| {
            format!("`{key}` is `{}`: expected {expected}", printable(value))
        };
        if let (Some(listener), None) = (self.get(Settings::LISTENER), self.get("security.protocol")) {
            return Err(format!(
                "`listener.security.protocol.map` has no protocol for {}",
                printable(listener)
            ));
        }
        let name = self.get("security.protocol").unwrap_or("PLAINTEXT");
        let protocol = SecurityProtocol::named(name)
            .ok_or_else(|| wrong("security.protocol", name, "PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL"))?;
        let client_auth = match self.get("ssl.client.auth").unwrap_or("none").to_lowercase().as_str() {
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

    /// The options of `sasl.jaas.config`, such as `username="ann"`. A malformed value has none.
    pub fn jaas(&self) -> BTreeMap<String, String> {
        jaas::options(self).unwrap_or_default()
    }
}
