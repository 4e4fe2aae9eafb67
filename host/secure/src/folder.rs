//! The folder `security` of a served cluster: its authority, its users, and the settings of their clients.
//!
//! Keys and passwords are made once and kept. Several processes may open the folder at the same time.

use std::{
    collections::BTreeMap,
    fs::{self, File},
    io::{self, Write},
    path::{Path, PathBuf},
    time::{SystemTime, UNIX_EPOCH},
};

use rcgen::KeyPair;
use rustls::pki_types::{PrivateKeyDer, pem::PemObject};
use trial_model::{printable::printable, security::Mechanism};

use crate::{
    ListenerSettings,
    certificates::{Owner, certificate_pem, not_made, pem},
    random_text, tls,
    token::TokenIssuer,
};

const YEAR: u64 = 365 * 24 * 3_600;

/// Every library of TLS has this curve, and ES256 needs it.
fn new_key() -> Result<KeyPair, String> {
    KeyPair::generate_for(&rcgen::PKCS_ECDSA_P256_SHA256).map_err(not_made)
}

/// The open folder. Other processes wait until it is dropped.
pub(crate) struct Folder {
    path: PathBuf,
    _lock: File,
}

impl Folder {
    pub(crate) fn open(data: &Path) -> Result<Folder, String> {
        let open = || -> io::Result<Folder> {
            let path = std::path::absolute(data.join("security"))?;
            fs::create_dir_all(&path)?;
            let lock = File::create(path.join(".lock"))?;
            lock.lock()?;
            Ok(Folder { path, _lock: lock })
        };
        open().map_err(|error| {
            format!("cannot open {}: {error}", printable(&data.join("security").to_string_lossy()))
        })
    }

    /// The path of one of its files.
    pub(crate) fn path(&self, name: &str) -> String {
        self.path.join(name).to_string_lossy().into_owned()
    }

    /// Only the owner can read the file. A client that reads it meanwhile gets the old text or the new one.
    fn write(&self, name: &str, text: &str) -> Result<(), String> {
        let (draft, mut options) = (self.path.join(".draft"), File::options());
        #[cfg(unix)]
        std::os::unix::fs::OpenOptionsExt::mode(&mut options, 0o600);
        let written = options
            .write(true)
            .create(true)
            .truncate(true)
            .open(&draft)
            .and_then(|mut it| it.write_all(text.as_bytes()));
        written
            .and_then(|()| fs::rename(draft, self.path.join(name)))
            .map_err(|error| format!("cannot write {}: {error}", printable(&self.path(name))))
    }

    /// The text of a file, which `make` makes if it is missing.
    fn kept(&self, name: &str, make: impl FnOnce() -> Result<String, String>) -> Result<String, String> {
        match fs::read_to_string(self.path.join(name)) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => {
                make().and_then(|text| self.write(name, &text).map(|()| text))
            }
            Ok(text) => Ok(text.trim_start_matches('\u{feff}').into()),
            read => read.map_err(|error| format!("cannot read {}: {error}", printable(&self.path(name)))),
        }
    }

    fn key(&self, name: &str) -> Result<KeyPair, String> {
        let text = self.kept(name, || Ok(pem("PRIVATE KEY", new_key()?.serialized_der())))?;
        let key =
            PrivateKeyDer::from_pem_slice(text.as_bytes()).ok().and_then(|it| KeyPair::try_from(&it).ok());
        key.ok_or_else(|| {
            format!("{} is damaged: remove the folder, and it is made anew", printable(&self.path(name)))
        })
    }

    /// The key and the certificate by which the nodes know each other.
    pub(crate) fn of_nodes(&self) -> Result<String, String> {
        self.kept("nodes.pem", || {
            let it = Owner::new("nodes", new_key()?, &[tls::NODES.into()])?;
            Ok(it.key_pem() + &certificate_pem(&it.signed_by(&it)?))
        })
    }

    /// Makes what is missing for a cluster on this host with these users. Returns their passwords.
    pub(crate) fn fill(&self, host: &str, users: &[String]) -> Result<BTreeMap<String, String>, String> {
        let authority = Owner::authority("Trial test CA", self.key("ca.key")?)?;
        self.kept("ca.pem", || Ok(certificate_pem(&authority.signed_by(&authority)?)))?;
        let hosts = ["localhost", "127.0.0.1", "::1", host.trim_matches(['[', ']'])].map(str::to_owned);
        let broker = Owner::new("broker", self.key("broker.key")?, &hosts)?;
        self.write("broker.pem", &(broker.key_pem() + &certificate_pem(&broker.signed_by(&authority)?)))?;
        let issuer = TokenIssuer::new(self.key("issuer.key")?.serialized_der())?;
        self.write("issuer.json", &issuer.keys())?;
        let known = self.kept("users.properties", || Ok(String::new()))?;
        let mut passwords: BTreeMap<String, String> =
            known.lines().filter_map(|it| it.split_once('=')).map(|it| (it.0.into(), it.1.into())).collect();
        let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default().as_secs();
        for user in users {
            passwords.entry(user.clone()).or_insert(random_text()?);
            let owner = Owner::new(user, self.key(&format!("{user}.key"))?, &[])?;
            let certificate =
                self.kept(&format!("{user}.crt"), || Ok(certificate_pem(&owner.signed_by(&authority)?)))?;
            self.write(&format!("{user}.pem"), &(owner.key_pem() + &certificate))?;
            self.write(&format!("{user}.token"), &issuer.issue(user, now, now + YEAR)?)?;
        }
        self.write(
            "users.properties",
            &passwords.iter().map(|(user, password)| format!("{user}={password}\n")).collect::<String>(),
        )?;
        passwords.retain(|user, _| users.contains(user));
        Ok(passwords)
    }

    /// Writes the settings with which a user connects to a listener: for Java, and for librdkafka.
    pub(crate) fn write_clients(
        &self,
        user: &str,
        password: &str,
        listener: &ListenerSettings,
    ) -> Result<(), String> {
        let [java, native] =
            client_settings(listener, &self.path("").replace('\\', "/"), user, user, password);
        self.write(&format!("{user}.properties"), &java)?;
        self.write(&format!("{user}.conf"), &native)
    }
}

/// The settings with which a user connects to a listener: for Java, and for librdkafka. The files of its certificate have
/// `name`. `folder` ends with a slash. A token is not among the settings.
pub fn client_settings(
    listener: &ListenerSettings,
    folder: &str,
    name: &str,
    user: &str,
    password: &str,
) -> [String; 2] {
    let mut java = format!("security.protocol={}\n", listener.protocol.name());
    let mut native = java.clone();
    let path = |name: &str| format!("{folder}{name}");
    if listener.protocol.has_tls() {
        java += &format!("ssl.truststore.type=PEM\nssl.truststore.location={}\n", path("ca.pem"));
        native += &format!("ssl.ca.location={}\n", path("ca.pem"));
    }
    if listener.protocol.has_tls() && listener.client_auth != trial_model::security::ClientAuth::None {
        let own = path(name);
        java += &format!("ssl.keystore.type=PEM\nssl.keystore.location={own}.pem\n");
        native += &format!("ssl.certificate.location={own}.crt\nssl.key.location={own}.key\n");
    }
    match listener.mechanisms.iter().filter(|it| **it != Mechanism::OAuthBearer).max() {
        Some(mechanism) => {
            let module = if *mechanism == Mechanism::Plain {
                "plain.PlainLoginModule"
            } else {
                "scram.ScramLoginModule"
            };
            let mechanism = mechanism.name();
            java += &format!(
                "sasl.mechanism={mechanism}\nsasl.jaas.config=org.apache.kafka.common.security.{module} required username=\"{user}\" password=\"{password}\";\n"
            );
            // librdkafka before 2.6.1 cannot do SCRAM with Kafka 4.3, and kcat of most systems is that old.
            let mechanism = if listener.mechanisms.contains(&Mechanism::Plain) {
                Mechanism::Plain.name()
            } else {
                mechanism
            };
            native +=
                &format!("sasl.mechanism={mechanism}\nsasl.username={user}\nsasl.password={password}\n");
        }
        None if listener.protocol.has_sasl() => {
            let lines = "sasl.mechanism=OAUTHBEARER\n";
            (java, native) = (java + lines, native + lines);
        }
        None => {}
    }
    [java, native]
}
