//! TLS with a real server in the simulation, in the name of its peer.
//!
//! The server keeps one keystore and one truststore. It is shown a certificate with the defect that the peer's has, and gets an
//! alert if the peer rejects its own.

use std::{
    io::{Read, Write},
    sync::Arc,
};

use rustls::{
    ClientConfig, ClientConnection, Connection, DigitallySignedStruct, Error, SignatureScheme,
    client::{
        Resumption,
        danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier},
    },
    pki_types::{CertificateDer, PrivatePkcs8KeyDer, ServerName, UnixTime},
    server::danger::ClientCertVerifier,
};
use trial_model::{
    security::{AuthFailure, Certificate, CertificateFault, ClientAuth},
    time::Timestamp,
    units::AuthorityName,
};

use crate::simulated::{AnyPeer, Fixed, chain, fixed_provider, keystore, session_that, truststore};

const TRUSTED: &str = "trusted";
/// In the year 2001.
const PAST: Timestamp = Timestamp(1_000_000_000_000);
/// In the year 2096.
const FUTURE: Timestamp = Timestamp(4_000_000_000_000);

/// The peer's end of one connection.
pub struct Tunnel(Connection);

/// The configs that give a server its keystore and its truststore.
pub fn store_configs(server: &str) -> Result<[(String, String); 6], String> {
    let (key, chain) = keystore(&certificate(server, None))?;
    let all = [
        ("ssl.keystore.key", key),
        ("ssl.keystore.certificate.chain", chain),
        ("ssl.keystore.type", "PEM".to_owned()),
        ("ssl.truststore.certificates", truststore(&[AuthorityName::from(TRUSTED)])?),
        ("ssl.truststore.type", "PEM".to_owned()),
        ("ssl.principal.mapping.rules", "RULE:^CN=(.*)$/$1/".to_owned()),
    ];
    Ok(all.map(|(key, value)| (key.to_owned(), value)))
}

fn certificate(subject: &str, defect: Option<CertificateFault>) -> Certificate {
    let has = |it: CertificateFault| defect == Some(it);
    Certificate {
        subject: subject.into(),
        issuer: AuthorityName::from(if has(CertificateFault::Untrusted) { "untrusted" } else { TRUSTED }),
        valid_from: has(CertificateFault::NotYetValid).then_some(FUTURE),
        expires: has(CertificateFault::Expired).then_some(PAST),
        issuer_expires: has(CertificateFault::IssuerExpired).then_some(PAST),
    }
}

/// The certificate that one side shows, and whether it rejects that of the other side.
fn side(name: &str, is_server: bool, failure: Option<&AuthFailure>) -> (Certificate, bool) {
    match failure {
        Some(AuthFailure::Certificate { of_server, fault, .. }) if *of_server == is_server => {
            (certificate(name, Some(*fault)), false)
        }
        _ => (certificate(name, None), failure.is_some()),
    }
}

impl Tunnel {
    /// The real server has connected to `host`. The handshake is to end with `failure`.
    pub fn as_server(host: &str, auth: ClientAuth, failure: Option<&AuthFailure>) -> Result<Tunnel, String> {
        let (own, refuses) = side(host, true, failure);
        Ok(Tunnel(Connection::Server(session_that(refuses, &own, &[host.to_owned()], auth)?)))
    }

    /// `user` has connected to the real server. The handshake is to end with `failure`.
    pub fn as_client(user: &str, failure: Option<&AuthFailure>) -> Result<Tunnel, String> {
        let failed = |error: Error| error.to_string();
        let ((own, refuses), provider) = (side(user, false, failure), fixed_provider());
        let algorithms = provider.signature_verification_algorithms;
        // With a host name, the key is one of Ed25519.
        let (owner, chain) = chain(&own, &["client".to_owned()])?;
        let mut config = ClientConfig::builder_with_details(provider.into(), Arc::new(Fixed))
            .with_safe_default_protocol_versions()
            .map_err(failed)?
            .dangerous()
            .with_custom_certificate_verifier(Arc::new(AnyPeer {
                auth: ClientAuth::None,
                algorithms,
                refuses,
            }))
            .with_client_auth_cert(chain, PrivatePkcs8KeyDer::from(owner.key.serialize_der()).into())
            .map_err(failed)?;
        config.resumption = Resumption::disabled();
        let name = ServerName::try_from("server").map_err(|error| error.to_string())?;
        let mut session = ClientConnection::new(Arc::new(config), name).map_err(failed)?;
        session.set_buffer_limit(None);
        Ok(Tunnel(Connection::Client(session)))
    }

    /// The plain text in bytes from the real server. `None` if either side has ended the session with an error.
    pub fn decrypt(&mut self, mut bytes: &[u8]) -> Option<Vec<u8>> {
        let mut plain = Vec::new();
        while !bytes.is_empty() && self.0.read_tls(&mut bytes).ok()? > 0 {
            self.0.process_new_packets().ok()?;
            // It ends with `WouldBlock`.
            let _ = self.0.reader().read_to_end(&mut plain);
        }
        Some(plain)
    }

    /// The bytes that are due for the real server. Plain text waits for the end of the handshake.
    pub fn encrypt(&mut self, plain: &[u8]) -> Vec<u8> {
        // The buffer has no limit.
        let _ = self.0.writer().write_all(plain);
        let mut bytes: Vec<u8> = Vec::new();
        while self.0.write_tls(&mut bytes).is_ok_and(|written| written > 0) {}
        bytes
    }
}

impl ServerCertVerifier for AnyPeer {
    fn verify_server_cert(
        &self,
        shown: &CertificateDer<'_>,
        chain: &[CertificateDer<'_>],
        _: &ServerName<'_>,
        _: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        self.verify_client_cert(shown, chain, now).map(|_| ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        of: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        ClientCertVerifier::verify_tls12_signature(self, message, of, signed)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        of: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        ClientCertVerifier::verify_tls13_signature(self, message, of, signed)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.algorithms.supported_schemes()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// What the server reads of the client's first request.
    fn received(failure: Option<&AuthFailure>) -> Option<Vec<u8>> {
        let mut client = Tunnel::as_client("shop", failure).unwrap();
        let mut server = Tunnel::as_server("broker-1", ClientAuth::Required, failure).unwrap();
        server.decrypt(&client.encrypt(&[7; 40_000]))?;
        client.decrypt(&server.encrypt(&[]))?;
        server.decrypt(&client.encrypt(&[]))
    }

    #[test]
    fn a_request_passes_unless_one_side_rejects_a_certificate() {
        assert_eq!(received(None), Some(vec![7; 40_000]));
        for of_server in [false, true] {
            let (shown, fault) = (certificate("shop", None), CertificateFault::Expired);
            assert_eq!(
                received(Some(&AuthFailure::Certificate { of_server, shown, fault, clock: PAST })),
                None
            );
        }
    }
}
