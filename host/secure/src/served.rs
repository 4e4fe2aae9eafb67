//! The security of a cluster on real sockets: what its clients must prove, and how its nodes know each other.

use std::{collections::BTreeMap, fmt, path::Path, sync::Arc, time::Duration};

use rustls::{ClientConfig, ServerConfig};
use trial_model::{
    config::SecurityConfig,
    printable::printable,
    security::{
        AccessSetup, Acl, ClientAuth, Mechanism, Operation, Resource, ResourceType, ScramCredential,
        ScramMechanism, SecurityProtocol,
    },
    time::Timestamp,
    units::{Principal, UserName},
};

use crate::{
    Claim, Decision, ListenerSettings, SaslServer, Settings,
    folder::Folder,
    jaas,
    keystore::Store,
    principal::{self, MappingRules},
    random, random_text, scram, tls,
    token::{self, TokenRules},
};

/// The names that the folder's own files have.
const RESERVED: [&str; 5] = ["ca", "broker", "issuer", "nodes", "users"];

/// The security that a user asks for.
#[derive(Clone, Debug, Default)]
pub struct Secure {
    /// Kafka's settings. They win over those that are made for the `users`.
    pub settings: Settings,
    /// The users for whom certificates, passwords and tokens are made. Without any, the settings must name all files.
    pub users: Vec<String>,
    /// The ACLs that a new cluster has.
    pub acls: Vec<Acl>,
}

impl Secure {
    /// A cluster with an authorizer and three users: `admin` is a super user, `alice` may use all topics, groups and
    /// transactional ids, and `bob` has no right.
    pub fn made(protocol: SecurityProtocol) -> Secure {
        let client_auth = if protocol == SecurityProtocol::Ssl { "required" } else { "none" };
        let settings = [
            ("security.protocol", protocol.name()),
            ("ssl.client.auth", client_auth),
            ("authorizer.class.name", SecurityConfig::STANDARD_AUTHORIZER),
            ("super.users", "User:admin"),
        ];
        let all = |kind| Acl::allowing("User:alice".into(), Operation::All, Resource::new(kind, "*"));
        Secure {
            settings: settings.into_iter().collect(),
            users: ["admin", "alice", "bob"].map(str::to_owned).into(),
            acls: [ResourceType::Topic, ResourceType::Group, ResourceType::TransactionalId].map(all).into(),
        }
    }

    /// Notes on the settings that have no effect, and on logins that will surprise.
    pub fn notes(&self) -> Vec<String> {
        let name = self.settings.listeners().clients;
        let mut notes =
            [self.settings.without_effect(), self.settings.listener_notes(name.as_deref())].concat();
        let own = self.settings.of_listener(name.as_deref());
        if let Some(class) =
            own.get("authorizer.class.name").filter(|it| *it != SecurityConfig::STANDARD_AUTHORIZER)
        {
            notes.push(format!("Kafka's StandardAuthorizer stands for {}", printable(class)));
        }
        let Some(listener) = own.listener().ok().filter(|_| self.users.is_empty()) else { return notes };
        if listener.protocol == SecurityProtocol::Plaintext {
            notes.push("the listener is PLAINTEXT: every client is User:ANONYMOUS".into());
        }
        if listener.mechanisms.iter().any(|it| matches!(it, Mechanism::Scram(_))) {
            notes.push("the file has no users of SCRAM: `kafka-configs` adds them, after a login with another mechanism".into());
        }
        for mechanism in listener.mechanisms {
            let own = own.of_mechanism(mechanism);
            notes.push(match mechanism {
                Mechanism::Plain if !own.jaas().keys().any(|it| it.starts_with("user_")) => {
                    "PLAIN has no user: expected user_NAME=\"PASSWORD\" in `sasl.jaas.config`. No JAAS file is read".into()
                }
                Mechanism::OAuthBearer if !token::wants_signature(&own) => format!(
                    "OAUTHBEARER accepts only unsigned tokens, of any audience and issuer. Signed ones need `{}` and `{}`",
                    token::KEYS,
                    printable(&Settings::listener_key(name.as_deref().unwrap_or("name"), &format!("oauthbearer.{}", token::HANDLER))),
                ),
                _ => continue,
            });
        }
        notes
    }
}

/// All that the nodes of a secure cluster need.
pub struct Security {
    /// What the listeners want of clients.
    pub listener: ListenerSettings,
    /// The name of that listener in the settings, if they have one.
    pub listener_name: Option<String>,
    /// What the model needs.
    pub access: Arc<AccessSetup>,
    /// TLS for clients, if the listeners have it.
    pub for_clients: Option<Arc<ServerConfig>>,
    /// TLS for the nodes: for the side that is asked, and for the side that asks. A node shows the certificate of `nodes.pem`.
    pub for_nodes: (Arc<ServerConfig>, Arc<ClientConfig>),
    /// The users that were made, and the folder with their files.
    pub made: (Vec<String>, String),
    passwords: BTreeMap<String, String>,
    /// Each mechanism may have its own `connections.max.reauth.ms`.
    sessions: BTreeMap<Mechanism, SecurityConfig>,
    rules: MappingRules,
    tokens: Arc<TokenRules>,
}

impl fmt::Debug for Security {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Security").field("listener", &self.listener).finish_non_exhaustive()
    }
}

impl Security {
    /// Reads the files that the settings name, and makes those that are missing in `data/security`. `host` is the name by
    /// which clients reach the cluster.
    pub fn open(wanted: &Secure, data: &Path, host: &str) -> Result<Security, String> {
        let is_plain = |user: &str| {
            user.chars().all(|it| it.is_ascii_alphanumeric() || "-_.@".contains(it)) && !user.starts_with('.')
        };
        if let Some(user) = wanted.users.iter().find(|it| !is_plain(it) || RESERVED.contains(&it.as_str())) {
            return Err(format!(
                "the user `{}` cannot have files of its own: give it another name",
                printable(user)
            ));
        }
        let folder = Folder::open(data)?;
        let listener_name = wanted.settings.listeners().clients;
        let mut settings = wanted.settings.of_listener(listener_name.as_deref());
        let mut passwords = BTreeMap::new();
        if !wanted.users.is_empty() {
            passwords = folder.fill(host, &wanted.users)?;
            for (key, value) in [
                ("ssl.keystore.location", folder.path("broker.pem")),
                ("ssl.truststore.location", folder.path("ca.pem")),
                ("ssl.principal.mapping.rules", "RULE:^CN=([^,]*)$/$1/,DEFAULT".into()),
                ("sasl.enabled.mechanisms", Mechanism::ALL.map(Mechanism::name).join(",")),
                ("sasl.oauthbearer.jwks.endpoint.url", format!("file:{}", folder.path("issuer.json"))),
            ] {
                settings.0.entry(key.into()).or_insert(value);
            }
        }
        let (listener, mut credentials) = (settings.listener()?, Vec::new());
        for (user, password) in &passwords {
            folder.write_clients(user, password, &listener)?;
            for hash in ScramMechanism::ALL {
                let credential =
                    scram::credential(hash, password, &random::<24>()?, *ScramCredential::ITERATIONS.start());
                credentials.push((user.as_str().into(), hash, credential));
            }
        }
        let (mut sessions, mut tokens) = (BTreeMap::new(), TokenRules::default());
        for &mechanism in &listener.mechanisms {
            let own = settings.of_mechanism(mechanism);
            let options = jaas::options(&own).map_err(|why| format!("{}: {why}", mechanism.name()))?;
            sessions.insert(mechanism, own.config()?);
            match mechanism {
                Mechanism::Plain => passwords.extend(
                    options.into_iter().filter_map(|(key, it)| Some((key.strip_prefix("user_")?.into(), it))),
                ),
                Mechanism::OAuthBearer => tokens = TokenRules::of(&own)?,
                Mechanism::Scram(_) => {}
            }
        }
        let nodes = folder.of_nodes()?;
        let nodes = || {
            Store::parse(nodes.as_bytes(), "", None)
                .map_err(|why| format!("{} {why}", printable(&folder.path("nodes.pem"))))
        };
        let for_clients = listener.protocol.has_tls().then(|| {
            let keystore = Store::keystore(&settings)?.ok_or("TLS needs `ssl.keystore.location`")?;
            tls::server(keystore, Store::truststore(&settings)?.as_ref(), listener.client_auth, &settings)
        });
        Ok(Security {
            access: Arc::new(AccessSetup {
                config: settings.config()?,
                acls: wanted.acls.clone(),
                credentials,
            }),
            for_clients: for_clients.transpose()?,
            for_nodes: (
                tls::server(nodes()?, Some(&nodes()?), ClientAuth::Required, &Settings::default())?,
                tls::client(Some(nodes()?), &nodes()?, &Settings::default())?,
            ),
            made: (wanted.users.clone(), folder.path("")),
            rules: MappingRules::parse(settings.get("ssl.principal.mapping.rules").unwrap_or("DEFAULT"))?,
            tokens: Arc::new(tokens),
            sessions,
            listener_name,
            listener,
            passwords,
        })
    }

    /// The user of a client that has passed TLS with this certificate, or without one.
    pub fn user_of(&self, certificate: Option<&[u8]>) -> Result<UserName, String> {
        let Some(certificate) = certificate else { return Ok(Principal::ANONYMOUS["User:".len()..].into()) };
        let subject =
            principal::subject(certificate).ok_or("the subject of its certificate cannot be read")?;
        let user = self.rules.user(&subject).map(|it| it.as_str().into());
        user.ok_or_else(|| format!("no rule of ssl.principal.mapping.rules matches {}", printable(&subject)))
    }

    /// SASL for a new connection, if the listeners have it.
    pub fn sasl(&self) -> Option<SaslServer> {
        let mechanisms = self.listener.mechanisms.clone();
        self.listener
            .protocol
            .has_sasl()
            .then(|| SaslServer::with_tokens(mechanisms, Arc::clone(&self.tokens)))
    }

    /// Decides about a claim at the time `now`. `credential` is what the node's metadata has for a user of SCRAM.
    pub fn decide(&self, claim: Claim, credential: Option<ScramCredential>, now: Timestamp) -> Decision {
        let mechanism = match claim {
            Claim::Mechanism(mechanism) | Claim::ScramProof(_, mechanism) => mechanism,
            Claim::ScramUser(_, hash) => Mechanism::Scram(hash),
            Claim::Password(..) => Mechanism::Plain,
            Claim::Token(..) => Mechanism::OAuthBearer,
        };
        let config = self.sessions.get(&mechanism).unwrap_or(&self.access.config);
        let accepted = |is_right: bool, left: Option<i64>, why: String| match is_right {
            true => Decision::Accepted(config.session_lifetime(left)),
            false => Decision::Refused(why),
        };
        match claim {
            Claim::Mechanism(_) => Decision::Continue,
            Claim::ScramUser(user, hash) => match (credential, random_text()) {
                (Some(credential), Ok(nonce)) => Decision::Challenge(credential, nonce),
                (_, Err(why)) => Decision::Refused(why),
                (None, _) => Decision::Refused(format!(
                    "{} has no credential for {}",
                    shown(&user),
                    Mechanism::Scram(hash).name()
                )),
            },
            Claim::ScramProof(is_right, _) => accepted(is_right, None, "its password is wrong".into()),
            Claim::Password(user, password) => {
                let is_right = self
                    .passwords
                    .get(user.as_str())
                    .is_some_and(|it| scram::are_equal(it.as_bytes(), password.as_bytes()));
                accepted(
                    is_right,
                    None,
                    format!("{} is no user of PLAIN, or has another password", shown(&user)),
                )
            }
            Claim::Token(user, valid) if valid.start.0.saturating_sub(now.0) > self.tokens.skew_ms => {
                Decision::Refused(format!("the token of {} is not valid yet", shown(&user)))
            }
            Claim::Token(user, valid) => {
                let left = valid.end.0.saturating_sub(now.0);
                accepted(
                    left > -self.tokens.skew_ms,
                    Some(left),
                    format!("the token of {} has expired", shown(&user)),
                )
            }
        }
    }

    /// How long a server waits before it tells a client that authentication has failed.
    pub fn failure_delay(&self) -> Duration {
        self.access.config.connection_failed_authentication_delay_ms
    }

    /// Lines for the user: what the listeners want, and how clients connect to `broker`.
    pub fn described(&self, broker: &str) -> String {
        let mechanisms: Vec<&str> = self.listener.mechanisms.iter().map(|it| it.name()).collect();
        let with =
            if mechanisms.is_empty() { String::new() } else { format!(" with {}", mechanisms.join(", ")) };
        let acls = if self.access.config.has_authorizer() { "ACLs decide" } else { "no authorizer" };
        let name =
            self.listener_name.as_ref().map_or(String::new(), |it| format!("; listener {}", printable(it)));
        let mut text = format!("  secure  {}{with}; {acls}{name}\n", self.listener.protocol.name());
        let (users, folder) = &self.made;
        let Some(user) = users.first() else { return text };
        let folder = printable(folder);
        text += &format!("  users   {}: passwords, keys and tokens in {folder}\n", users.join(", "));
        text += &format!(
            "  Java        kafka-topics.sh --bootstrap-server {broker} --command-config {folder}{user}.properties --list\n"
        );
        text + &format!("  librdkafka  kcat -b {broker} -F {folder}{user}.conf -L\n")
    }
}

/// A name that a stranger has sent, for a message.
fn shown(user: &UserName) -> String {
    user.to_string().chars().take(60).collect()
}
