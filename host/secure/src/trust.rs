//! Decides whether a peer's certificate is trusted, as Java's trust manager does.
//!
//! rustls validates the usual chains. Java also accepts three kinds of leaf that the web has banned: one that is itself in the
//! truststore, one of version 1, and one with `CA:TRUE`. Those are validated here.

use std::sync::Arc;

use rustls::{
    CertificateError, DigitallySignedStruct, DistinguishedName, Error, RootCertStore, SignatureScheme,
    client::{
        danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier},
        verify_server_cert_signed_by_trust_anchor, verify_server_name,
    },
    crypto::{CryptoProvider, verify_tls13_signature_with_raw_key},
    pki_types::{CertificateDer, ServerName, UnixTime},
    server::{
        ParsedCertificate, WebPkiClientVerifier,
        danger::{ClientCertVerified, ClientCertVerifier},
    },
};

use crate::{keystore::Store, signatures::ALGORITHMS, tls, x509::X509};

const SERVER_AUTH: &[u64] = &[1, 3, 6, 1, 5, 5, 7, 3, 1];
const CLIENT_AUTH: &[u64] = &[1, 3, 6, 1, 5, 5, 7, 3, 2];
const ANY_PURPOSE: &[u64] = &[2, 5, 29, 37, 0];
const DIGITAL_SIGNATURE: u8 = 0x80;
const KEY_CERT_SIGN: u8 = 0x04;
/// Java's `jdk.tls.maxCertificateChainLength`.
const LONGEST_CHAIN: usize = 10;

#[derive(Debug)]
pub(crate) struct TrustManager {
    trusted: Vec<CertificateDer<'static>>,
    roots: Arc<RootCertStore>,
    of_clients: Arc<dyn ClientCertVerifier>,
    /// Whether a client needs a certificate.
    pub(crate) requires_certificate: bool,
    /// Whether a server's certificate must name its host.
    pub(crate) verifies_host: bool,
}

impl TrustManager {
    pub(crate) fn new(truststore: &Store) -> Result<TrustManager, String> {
        let mut roots = RootCertStore::empty();
        roots.add_parsable_certificates(truststore.trusted.iter().cloned());
        let roots = Arc::new(roots);
        let provider = CryptoProvider { signature_verification_algorithms: *ALGORITHMS, ..tls::provider() };
        let of_clients = WebPkiClientVerifier::builder_with_provider(Arc::clone(&roots), provider.into())
            .build()
            .map_err(|_| "the truststore has no trusted certificate: add one with `keytool -importcert`")?;
        Ok(TrustManager {
            trusted: truststore.trusted.clone(),
            roots,
            of_clients,
            requires_certificate: true,
            verifies_host: true,
        })
    }

    /// `usual` is the validation of rustls.
    fn validate(
        &self,
        leaf: &CertificateDer<'_>,
        others: &[CertificateDer<'_>],
        purpose: &[u64],
        now: UnixTime,
        usual: impl FnOnce() -> Result<(), Error>,
    ) -> Result<(), Error> {
        if self.trusted.contains(leaf) {
            return Ok(());
        }
        let leaf = parse(leaf)?;
        let has_purpose = leaf
            .extended_key_usage
            .as_ref()
            .is_none_or(|all| all.iter().any(|it| it == purpose || it == ANY_PURPOSE));
        if !has_purpose || !allows(&leaf, DIGITAL_SIGNATURE) {
            return Err(CertificateError::InvalidPurpose.into());
        }
        if leaf.is_version_1 || leaf.path_length.is_some() {
            self.validate_path(leaf, others, now.as_secs().cast_signed()).map_err(Error::from)
        } else {
            usual()
        }
    }

    /// Follows the issuers from a leaf to the truststore.
    fn validate_path(
        &self,
        mut last: X509,
        others: &[CertificateDer<'_>],
        now: i64,
    ) -> Result<(), CertificateError> {
        let anchors: Vec<X509> = self.trusted.iter().filter_map(|it| parse(it).ok()).collect();
        let mut others = others.iter().take(LONGEST_CHAIN).map(parse).collect::<Result<Vec<_>, _>>()?;
        let mut depth = 0;
        loop {
            match last.validity {
                [from, _] if now < from => return Err(CertificateError::NotValidYet),
                [_, until] if now > until => return Err(CertificateError::Expired),
                _ if last.has_other_constraints => return Err(CertificateError::UnhandledCriticalExtension),
                _ if anchors.iter().any(|it| last.is_signed_by(it)) => return Ok(()),
                _ => {}
            }
            let is_issuer = |it: &X509| {
                it.path_length >= Some(depth) && allows(it, KEY_CERT_SIGN) && last.is_signed_by(it)
            };
            last = others.remove(others.iter().position(is_issuer).ok_or(CertificateError::UnknownIssuer)?);
            depth += 1;
        }
    }
}

fn parse(certificate: &CertificateDer<'_>) -> Result<X509, CertificateError> {
    X509::parse(certificate).map_err(|_| CertificateError::BadEncoding)
}

fn allows(certificate: &X509, usage: u8) -> bool {
    certificate.key_usage.is_none_or(|it| it & usage != 0)
}

/// The CN counts if the certificate has no DNS name. It never stands for an IP address.
fn verify_host(certificate: &CertificateDer<'_>, host: &ServerName<'_>) -> Result<(), Error> {
    let fields = parse(certificate)?;
    let is_named = match host {
        ServerName::DnsName(host) if !fields.has_dns_names => fields.common_name().is_some_and(|name| {
            let wildcard = name.strip_prefix("*.").zip(host.as_ref().split_once('.').map(|it| it.1));
            let (name, host) = wildcard.unwrap_or((&name, host.as_ref()));
            name.eq_ignore_ascii_case(host)
        }),
        _ if fields.is_version_1 => false,
        _ => return verify_server_name(&ParsedCertificate::try_from(certificate)?, host),
    };
    if is_named { Ok(()) } else { Err(CertificateError::NotValidForName.into()) }
}

/// The methods that both traits of rustls have: the peer proves that it has the key of its certificate.
macro_rules! handshake_signatures {
    () => {
        fn verify_tls12_signature(
            &self,
            message: &[u8],
            certificate: &CertificateDer<'_>,
            signed: &DigitallySignedStruct,
        ) -> Result<HandshakeSignatureValid, Error> {
            let peer = parse(certificate)?;
            let mut named = ALGORITHMS.mapping.iter().filter(|it| it.0 == signed.scheme).flat_map(|it| it.1);
            match named.any(|it| peer.verifies(*it, message, signed.signature())) {
                true => Ok(HandshakeSignatureValid::assertion()),
                false => Err(CertificateError::BadSignature.into()),
            }
        }

        fn verify_tls13_signature(
            &self,
            message: &[u8],
            certificate: &CertificateDer<'_>,
            signed: &DigitallySignedStruct,
        ) -> Result<HandshakeSignatureValid, Error> {
            let key = parse(certificate)?.key_info.into();
            verify_tls13_signature_with_raw_key(message, &key, signed, &ALGORITHMS)
        }

        fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
            ALGORITHMS.supported_schemes()
        }
    };
}

impl ClientCertVerifier for TrustManager {
    fn client_auth_mandatory(&self) -> bool {
        self.requires_certificate
    }

    fn root_hint_subjects(&self) -> &[DistinguishedName] {
        self.of_clients.root_hint_subjects()
    }

    fn verify_client_cert(
        &self,
        leaf: &CertificateDer<'_>,
        others: &[CertificateDer<'_>],
        now: UnixTime,
    ) -> Result<ClientCertVerified, Error> {
        self.validate(leaf, others, CLIENT_AUTH, now, || {
            self.of_clients.verify_client_cert(leaf, others, now).map(drop)
        })?;
        Ok(ClientCertVerified::assertion())
    }

    handshake_signatures!();
}

impl ServerCertVerifier for TrustManager {
    fn verify_server_cert(
        &self,
        leaf: &CertificateDer<'_>,
        others: &[CertificateDer<'_>],
        host: &ServerName<'_>,
        _ocsp: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        self.validate(leaf, others, SERVER_AUTH, now, || {
            verify_server_cert_signed_by_trust_anchor(
                &leaf.try_into()?,
                &self.roots,
                others,
                now,
                ALGORITHMS.all,
            )
        })?;
        if self.verifies_host {
            verify_host(leaf, host)?;
        }
        Ok(ServerCertVerified::assertion())
    }

    handshake_signatures!();
}
