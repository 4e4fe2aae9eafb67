//! The configurations of rustls for both sides.

use std::sync::Arc;

use rustls::{
    ClientConfig, RootCertStore, ServerConfig, crypto::CryptoProvider, server::WebPkiClientVerifier,
};
use trial_model::security::ClientAuth;

use crate::keystore::Store;

/// The name that a node asks for when it connects to another one. It tells their connections from those of clients.
pub const NODES: &str = "nodes.trial.invalid";
/// The first byte of a connection with TLS. No frame of Kafka is that large.
pub const FIRST_BYTE: u8 = 0x16;

#[expect(deprecated, reason = "it only lacks post-quantum key exchange, which no cluster for tests needs")]
pub(crate) fn provider() -> CryptoProvider {
    rustls::crypto::ring::default_provider()
}

fn roots(truststore: &Store) -> Result<RootCertStore, String> {
    let mut roots = RootCertStore::empty();
    roots.add_parsable_certificates(truststore.certificates.iter().cloned());
    if roots.is_empty() {
        Err("the truststore has no certificate that can be read".into())
    } else {
        Ok(roots)
    }
}

fn unusable(error: impl std::fmt::Display) -> String {
    format!("the keystore cannot be used: {error}")
}

const NO_KEY: &str = "it has no private key";

pub(crate) fn server(
    keystore: Store,
    truststore: Option<&Store>,
    auth: ClientAuth,
) -> Result<Arc<ServerConfig>, String> {
    let provider = Arc::new(provider());
    let builder = ServerConfig::builder_with_provider(Arc::clone(&provider))
        .with_safe_default_protocol_versions()
        .map_err(unusable)?;
    let builder = match auth {
        ClientAuth::None => builder.with_no_client_auth(),
        ClientAuth::Requested | ClientAuth::Required => {
            let truststore = truststore.ok_or("`ssl.client.auth` needs `ssl.truststore.location`")?;
            let verifier = WebPkiClientVerifier::builder_with_provider(roots(truststore)?.into(), provider);
            let verifier =
                if auth == ClientAuth::Requested { verifier.allow_unauthenticated() } else { verifier };
            builder.with_client_cert_verifier(verifier.build().map_err(unusable)?)
        }
    };
    let key = keystore.key.ok_or_else(|| unusable(NO_KEY))?;
    builder.with_single_cert(keystore.certificates, key).map(Arc::new).map_err(unusable)
}

pub(crate) fn client(keystore: Option<Store>, truststore: &Store) -> Result<Arc<ClientConfig>, String> {
    let builder =
        ClientConfig::builder_with_provider(provider().into()).with_safe_default_protocol_versions();
    let builder = builder.map_err(unusable)?.with_root_certificates(roots(truststore)?);
    let Some(keystore) = keystore else { return Ok(builder.with_no_client_auth().into()) };
    let key = keystore.key.ok_or_else(|| unusable(NO_KEY))?;
    builder.with_client_auth_cert(keystore.certificates, key).map(Arc::new).map_err(unusable)
}
