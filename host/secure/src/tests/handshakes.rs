//! TLS between this crate's client and its server, in memory.

use std::sync::Arc;

use rustls::{
    CertificateError, ClientConfig, ClientConnection, Connection, Error, ServerConnection,
    sign::{CertifiedKey, SingleCertAndKey},
};
use trial_model::security::ClientAuth;

use super::{jks, pkcs12};
use crate::{Settings, keystore::Store, tls};

fn store(file: &[u8]) -> Store {
    Store::parse(file, "secret", Some("secret")).unwrap()
}

/// The server is `localhost`, and trusts alice.
fn handshake(client: Arc<ClientConfig>, host: &'static str, version: &str) -> Result<(), Error> {
    let settings = Settings::from_iter([("ssl.enabled.protocols", version)]);
    let server =
        tls::server(store(&jks()), Some(&store(&pkcs12())), ClientAuth::Required, &settings).unwrap();
    let mut sides: [Connection; 2] = [
        ClientConnection::new(client, host.try_into().unwrap())?.into(),
        ServerConnection::new(server)?.into(),
    ];
    while sides.iter().any(|it| it.is_handshaking()) {
        let mut flight = Vec::new();
        sides[0].write_tls(&mut flight).unwrap();
        assert!(sides[1].read_tls(&mut &flight[..]).unwrap() > 0);
        sides[1].process_new_packets()?;
        sides.reverse();
    }
    Ok(())
}

fn alice(trusts: &[u8], identification: &str) -> Arc<ClientConfig> {
    let settings = Settings::from_iter([("ssl.endpoint.identification.algorithm", identification)]);
    tls::client(Some(store(&pkcs12())), &store(trusts), &settings).unwrap()
}

#[test]
fn a_client_checks_the_issuer_and_the_common_name() {
    assert_eq!(handshake(alice(&jks(), "https"), "localhost", ""), Ok(()));
    assert_eq!(handshake(alice(&jks(), "https"), "other", ""), Err(CertificateError::NotValidForName.into()));
    assert_eq!(handshake(alice(&jks(), ""), "other", ""), Ok(()));
    assert!(matches!(handshake(alice(&pkcs12(), ""), "localhost", ""), Err(Error::InvalidCertificate(_))));
}

#[test]
fn a_trusted_certificate_needs_its_private_key() {
    let key = rcgen::KeyPair::generate_for(&rcgen::PKCS_ECDSA_P256_SHA256).unwrap();
    let key = tls::provider().key_provider.load_private_key(key.into()).unwrap();
    let mut client = Arc::unwrap_or_clone(alice(&jks(), "https"));
    client.client_auth_cert_resolver =
        Arc::new(SingleCertAndKey::from(CertifiedKey::new(store(&pkcs12()).certificates, key)));
    for version in ["TLSv1.2", "TLSv1.3"] {
        assert_eq!(handshake(alice(&jks(), "https"), "localhost", version), Ok(()));
        assert_eq!(
            handshake(client.clone().into(), "localhost", version),
            Err(CertificateError::BadSignature.into())
        );
    }
}
