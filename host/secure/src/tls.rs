//! The configurations of rustls for both sides.

use std::sync::Arc;

use rustls::{
    ClientConfig, ServerConfig, SupportedCipherSuite,
    crypto::CryptoProvider,
    sign::{CertifiedKey, SingleCertAndKey},
};
use trial_model::{printable::printable, security::ClientAuth};

use crate::{Settings, keystore::Store, signatures, trust::TrustManager, x509::X509};

/// The name that a node asks for when it connects to another one. It tells their connections from those of clients.
pub const NODES: &str = "nodes.trial.invalid";
/// The first byte of a connection with TLS. No frame of Kafka is that large.
pub const FIRST_BYTE: u8 = 0x16;

#[expect(deprecated, reason = "it only lacks post-quantum key exchange, which no cluster for tests needs")]
pub(crate) fn provider() -> CryptoProvider {
    rustls::crypto::ring::default_provider()
}

/// The cipher suites that a listener's `ssl.enabled.protocols` and `ssl.cipher.suites` leave.
fn cipher_suites(settings: &Settings) -> Result<Vec<SupportedCipherSuite>, String> {
    let mut suites = provider().cipher_suites;
    let mut restrict = |key: &str, java_name: fn(&SupportedCipherSuite) -> String| {
        let Some(value) = settings.get(key) else { return Ok(()) };
        let mut expected: Vec<String> = suites.iter().map(java_name).collect();
        expected.dedup();
        suites.retain(|suite| settings.list(key).any(|it| it == java_name(suite)));
        match suites.is_empty() {
            true => {
                Err(format!("`{key}` is `{}`: expected some of {}", printable(value), expected.join(", ")))
            }
            false => Ok(()),
        }
    };
    restrict("ssl.enabled.protocols", |it| if it.tls13().is_some() { "TLSv1.3" } else { "TLSv1.2" }.into())?;
    restrict("ssl.cipher.suites", |it| it.suite().as_str().unwrap_or_default().replace("TLS13_", "TLS_"))?;
    Ok(suites)
}

fn identity(keystore: Store) -> Result<Arc<SingleCertAndKey>, String> {
    let unusable = |why| format!("the keystore cannot be used: {why}");
    let key = keystore.key.ok_or_else(|| unusable("it has no private key"))?;
    let leaf = keystore.certificates.first().and_then(|it| X509::parse(it).ok());
    let key = leaf.ok_or("its certificate is damaged").and_then(|it| signatures::signing_key(key, &it));
    Ok(Arc::new(CertifiedKey::new(keystore.certificates, key.map_err(unusable)?).into()))
}

pub(crate) fn server(
    keystore: Store,
    truststore: Option<&Store>,
    auth: ClientAuth,
    settings: &Settings,
) -> Result<Arc<ServerConfig>, String> {
    // rustls offers only the versions for which it has a suite.
    let provider = CryptoProvider { cipher_suites: cipher_suites(settings)?, ..provider() };
    let builder = ServerConfig::builder_with_provider(provider.into()).with_safe_default_protocol_versions();
    let builder = builder.map_err(|it| it.to_string())?;
    let builder = match auth {
        ClientAuth::None => builder.with_no_client_auth(),
        ClientAuth::Requested | ClientAuth::Required => {
            let mut trust =
                TrustManager::new(truststore.ok_or("`ssl.client.auth` needs `ssl.truststore.location`")?)?;
            trust.requires_certificate = auth == ClientAuth::Required;
            builder.with_client_cert_verifier(Arc::new(trust))
        }
    };
    Ok(builder.with_cert_resolver(identity(keystore)?).into())
}

pub(crate) fn client(
    keystore: Option<Store>,
    truststore: &Store,
    settings: &Settings,
) -> Result<Arc<ClientConfig>, String> {
    let mut trust = TrustManager::new(truststore)?;
    // Java turns the check off with an empty value, and librdkafka with `none`.
    trust.verifies_host = settings
        .0
        .get("ssl.endpoint.identification.algorithm")
        .is_none_or(|it| !matches!(it.trim(), "" | "none"));
    let builder =
        ClientConfig::builder_with_provider(provider().into()).with_safe_default_protocol_versions();
    let builder =
        builder.map_err(|it| it.to_string())?.dangerous().with_custom_certificate_verifier(Arc::new(trust));
    Ok(Arc::new(match keystore {
        Some(keystore) => builder.with_client_cert_resolver(identity(keystore)?),
        None => builder.with_no_client_auth(),
    }))
}
