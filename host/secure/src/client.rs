//! A client that asks a cluster with TLS or SASL, by the settings of Java's clients or of librdkafka.

use std::{
    io::{Read, Write},
    sync::Arc,
};

use bytes::Bytes;
use rustls::{ClientConfig, ClientConnection, StreamOwned, pki_types::ServerName};
use trial_model::{
    printable::printable,
    security::{ClientAuth, Mechanism, SecurityProtocol},
};
use trial_wire::sasl::ClientStep;

use crate::{
    Settings,
    keystore::{self, Store},
    random_text, scram, tls,
};

/// The largest answer during authentication.
const LARGEST: usize = 512 << 10;
/// Where systems keep the authorities that they trust.
const SYSTEM_ROOTS: [&str; 3] =
    ["/etc/ssl/certs/ca-certificates.crt", "/etc/pki/tls/certs/ca-bundle.crt", "/etc/ssl/cert.pem"];

/// A connection that blocks.
pub trait Stream: Read + Write + Send {}

impl<T: Read + Write + Send> Stream for T {}

/// The credentials of a client.
#[derive(Clone, Default)]
pub struct ClientSecurity {
    /// The protocol.
    pub protocol: SecurityProtocol,
    /// `Required` if the client has a certificate.
    pub client_auth: ClientAuth,
    tls: Option<Arc<ClientConfig>>,
    /// The mechanism, the user and its password or token.
    sasl: Option<(Mechanism, String, String)>,
}

impl ClientSecurity {
    /// Reads the files that the settings name.
    pub fn of(settings: &Settings) -> Result<ClientSecurity, String> {
        let name = settings.get("security.protocol").unwrap_or("PLAINTEXT");
        let protocol = SecurityProtocol::named(name).ok_or_else(|| {
            format!(
                "`security.protocol` is `{}`: expected PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL",
                printable(name)
            )
        })?;
        let keys = if protocol.has_tls() { own_keys(settings)? } else { None };
        let client_auth = if keys.is_some() { ClientAuth::Required } else { ClientAuth::None };
        let tls = protocol.has_tls().then(|| tls::client(keys, &trusted(settings)?, settings)).transpose()?;
        Ok(ClientSecurity {
            protocol,
            client_auth,
            tls,
            sasl: protocol.has_sasl().then(|| login(settings)).transpose()?,
        })
    }

    /// The mechanism, if the client has SASL.
    pub fn mechanism(&self) -> Option<Mechanism> {
        self.sasl.as_ref().map(|it| it.0)
    }

    /// Carries out the handshakes on a new connection to `host`.
    pub fn connect(
        &self,
        mut stream: impl Stream + 'static,
        host: &str,
        client_id: &str,
    ) -> Result<Box<dyn Stream>, String> {
        let mut stream: Box<dyn Stream> = match &self.tls {
            None => Box::new(stream),
            Some(config) => {
                let failed = |error: &dyn std::fmt::Display| format!("TLS fails: {error}");
                let name = ServerName::try_from(host.trim_matches(['[', ']']).to_owned())
                    .map_err(|it| failed(&it))?;
                let mut session =
                    ClientConnection::new(Arc::clone(config), name).map_err(|it| failed(&it))?;
                session.complete_io(&mut stream).map_err(|it| failed(&it))?;
                Box::new(StreamOwned::new(session, stream))
            }
        };
        if let Some((mechanism, user, secret)) = &self.sasl {
            let mut ask = |step: ClientStep<'_>| exchange(&mut *stream, step, client_id);
            authenticate(&mut ask, *mechanism, user, secret)
                .map_err(|why| format!("{} fails: {}", mechanism.name(), printable(&why)))?;
        }
        Ok(stream)
    }
}

fn own_keys(settings: &Settings) -> Result<Option<Store>, String> {
    let keys = ["ssl.certificate.location", "ssl.key.location"];
    let files: Vec<Vec<u8>> = keys
        .iter()
        .filter_map(|key| Some(keystore::read(key, settings.get(key)?)))
        .collect::<Result<_, _>>()?;
    if files.is_empty() {
        return Store::keystore(settings);
    }
    let store = Store::parse(&files.join(&b'\n'), "", settings.get("ssl.key.password").or(Some("")));
    store.map(Some).map_err(|why| format!("`ssl.certificate.location` {why}"))
}

fn trusted(settings: &Settings) -> Result<Store, String> {
    if let Some(store) = Store::truststore(settings)? {
        return Ok(store);
    }
    let path = settings
        .get("ssl.ca.location")
        .or(SYSTEM_ROOTS.into_iter().find(|it| std::path::Path::new(it).exists()));
    let bytes = keystore::read("ssl.ca.location", path.ok_or("TLS needs `ssl.truststore.location`")?)?;
    Store::parse(&bytes, "", None).map_err(|why| format!("`ssl.ca.location` {why}"))
}

fn login(settings: &Settings) -> Result<(Mechanism, String, String), String> {
    let name = settings.get("sasl.mechanism").or(settings.get("sasl.mechanisms")).unwrap_or("GSSAPI");
    let mechanism = Mechanism::named(name).ok_or_else(|| {
        format!(
            "`sasl.mechanism` is `{}`: expected PLAIN, SCRAM-SHA-256, SCRAM-SHA-512 or OAUTHBEARER",
            printable(name)
        )
    })?;
    if mechanism == Mechanism::OAuthBearer {
        let key = "sasl.oauthbearer.token.endpoint.url";
        let path = settings.get(key).and_then(|it| it.strip_prefix("file://").or(it.strip_prefix("file:")));
        let token = keystore::read(
            key,
            path.ok_or(format!("OAUTHBEARER needs a token in a file: {key}=file:PATH"))?,
        )?;
        let token = keystore::without_byte_order_marks(&token);
        return Ok((mechanism, String::new(), String::from_utf8_lossy(&token).trim().into()));
    }
    let mut jaas = crate::jaas::options(settings)?;
    let mut option = |name: &str| {
        let value = jaas.remove(name).or(settings.get(&format!("sasl.{name}")).map(str::to_owned));
        value.ok_or(format!("SASL needs a {name}: in `sasl.jaas.config`, or as `sasl.{name}`"))
    };
    Ok((mechanism, option("username")?, option("password")?))
}

pub(crate) fn authenticate(
    ask: &mut dyn FnMut(ClientStep<'_>) -> Result<Bytes, String>,
    mechanism: Mechanism,
    user: &str,
    secret: &str,
) -> Result<(), String> {
    ask(ClientStep::Mechanism(mechanism.name()))?;
    let mut say = |message: &str| ask(ClientStep::Message(message.as_bytes()));
    match mechanism {
        Mechanism::Plain => say(&format!("\0{user}\0{secret}")).map(drop),
        Mechanism::OAuthBearer => match say(&format!("n,,\u{1}auth=Bearer {secret}\u{1}\u{1}"))?.is_empty() {
            true => Ok(()),
            false => say("\u{1}").and(Err("the token is rejected".into())),
        },
        Mechanism::Scram(hash) => {
            let first = scram::client_first(user, &random_text()?);
            let challenge = say(&first)?;
            let (last, expected) =
                scram::client_last(hash, secret, &first, &String::from_utf8_lossy(&challenge))
                    .ok_or("the server's challenge is malformed")?;
            if say(&last)? == expected { Ok(()) } else { Err("the server does not know the password".into()) }
        }
    }
}

fn exchange(stream: &mut dyn Stream, step: ClientStep<'_>, client_id: &str) -> Result<Bytes, String> {
    let lost = |error: std::io::Error| format!("the connection ends: {error}");
    let mut size = [0; 4];
    stream
        .write_all(&step.write(client_id).map_err(|it| it.to_string())?)
        .and_then(|()| stream.flush())
        .map_err(lost)?;
    stream.read_exact(&mut size).map_err(lost)?;
    let size = Some(u32::from_be_bytes(size) as usize).filter(|it| *it <= LARGEST);
    let mut frame = vec![0; size.ok_or("the response is not SASL. The listener may want TLS")?];
    stream.read_exact(&mut frame).map_err(lost)?;
    step.read_response(frame.into()).map_err(|it| it.to_string())?
}
