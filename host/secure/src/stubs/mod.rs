//! The TLS of simulated HTTPS servers, and their authority.
//!
//! - `keys`: their keys, which every library can verify.
//! - `bundles`: adds the authority to a trust store.

pub(crate) mod keys;
mod bundles;

use std::sync::{Arc, LazyLock};

use rustls::{
    ServerConfig,
    pki_types::CertificateDer,
    server::NoServerSessionStorage,
    sign::{CertifiedKey, SingleCertAndKey},
};

pub use self::bundles::{may_be_trust_store, with_authority};
use crate::{
    certificates::{Owner, certificate_pem},
    simulated::{Fixed, fixed_provider},
};

static AUTHORITY: LazyLock<Owner> = LazyLock::new(|| {
    Owner::authority("Trial stubs root", keys::for_certificates(keys::AUTHORITY)).expect("it has no host")
});
static ROOT: LazyLock<CertificateDer<'static>> =
    LazyLock::new(|| AUTHORITY.signed_by(&AUTHORITY).expect("its fields are fixed"));

/// The certificate of the authority, as PEM.
pub fn authority_pem() -> String {
    certificate_pem(&ROOT)
}

/// The settings of a server with these host names. Its sessions repeat every byte.
pub fn server_config(hosts: &[String]) -> Result<Arc<ServerConfig>, String> {
    let certificate =
        Owner::new("stub", keys::for_certificates(keys::SERVER), hosts)?.signed_by(&AUTHORITY)?;
    let identity = CertifiedKey::new(vec![certificate], Arc::new(keys::ServerKey));
    let mut config = ServerConfig::builder_with_details(fixed_provider().into(), Arc::new(Fixed))
        .with_safe_default_protocol_versions()
        .map_err(|error| error.to_string())?
        .with_no_client_auth()
        .with_cert_resolver(Arc::new(SingleCertAndKey::from(identity)));
    (config.session_storage, config.send_tls13_tickets) = (Arc::new(NoServerSessionStorage {}), 0);
    Ok(config.into())
}
