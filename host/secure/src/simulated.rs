//! Real TLS for a program in the simulation, made from the model's certificates. Nothing here is secret or random: each
//! key follows from a name, and the signatures of Ed25519 need no random number. So a seed repeats every byte.
//!
//! A chain has three certificates. The one in the middle has the end of the authority, because Java and rustls do not look
//! at the times of a root.

use std::{cell::RefCell, collections::BTreeMap, sync::Arc};

use rcgen::KeyPair;
use ring::{agreement, digest};
use rustls::{
    DigitallySignedStruct, DistinguishedName, Error, NamedGroup, ServerConfig, ServerConnection,
    SignatureScheme,
    client::danger::HandshakeSignatureValid,
    crypto::{
        self, ActiveKeyExchange, CryptoProvider, GetRandomFailed, SecureRandom, SharedSecret,
        SupportedKxGroup, WebPkiSupportedAlgorithms,
    },
    pki_types::{CertificateDer, PrivatePkcs8KeyDer, UnixTime},
    server::{
        NoServerSessionStorage,
        danger::{ClientCertVerified, ClientCertVerifier},
    },
};
use trial_model::{
    security::{Certificate, ClientAuth, PasswordVersion, ScramCredential, ScramMechanism},
    units::{AuthorityName, UserName},
};

use crate::certificates::{Owner, certificate_pem, not_made};
pub use crate::{
    scram::server_keys,
    simulated_client::{ScramClient, unsigned_token, versioned_credential},
};

/// What stands before the 32 bytes of a key of Ed25519 in PKCS8 (RFC 8410).
const PKCS8: [u8; 16] = [0x30, 0x2e, 2, 1, 0, 0x30, 5, 6, 3, 0x2b, 0x65, 0x70, 4, 0x22, 4, 0x20];

fn key(of: &str) -> Result<KeyPair, String> {
    let der = [&PKCS8[..], digest::digest(&digest::SHA256, of.as_bytes()).as_ref()].concat();
    KeyPair::try_from(&PrivatePkcs8KeyDer::from(der)).map_err(not_made)
}

/// The same for a key of P-256, and what stands between it and its public key (RFC 5915).
const PKCS8_P256: [&[u8]; 2] = [
    b"\x30\x81\x87\x02\x01\x00\x30\x13\x06\x07\x2a\x86\x48\xce\x3d\x02\x01\x06\x08\x2a\x86\x48\xce\x3d\x03\x01\x07\x04\x6d\x30\x6b\x02\x01\x01\x04\x20",
    b"\xa1\x44\x03\x42\x00",
];

/// Java's clients cannot read a key of Ed25519. Only the program signs with this one.
fn client_key(of: &str) -> Result<KeyPair, String> {
    let secret = digest::digest(&digest::SHA256, of.as_bytes());
    #[expect(deprecated, reason = "ring has no other way to a key that is not random")]
    let fixed = ring::test::rand::FixedSliceRandom { bytes: secret.as_ref() };
    let public = agreement::EphemeralPrivateKey::generate(&agreement::ECDH_P256, &fixed)
        .and_then(|it| it.compute_public_key());
    let public = public.map_err(|_| "a key cannot be made")?;
    let der = [PKCS8_P256[0], secret.as_ref(), PKCS8_P256[1], public.as_ref()].concat();
    KeyPair::try_from(&PrivatePkcs8KeyDer::from(der)).map_err(not_made)
}

fn root(name: &AuthorityName) -> Result<Owner, String> {
    Owner::authority(&format!("{name} root"), key(&format!("root/{name}"))?)
}

pub(crate) fn chain(
    of: &Certificate,
    hosts: &[String],
) -> Result<(Owner, Vec<CertificateDer<'static>>), String> {
    let issuer = Owner::authority(of.issuer.as_str(), key(&format!("authority/{}", of.issuer))?)?
        .valid(None, of.issuer_expires);
    let own_key = if hosts.is_empty() { client_key } else { key };
    let owner = Owner::new(of.subject.as_str(), own_key(&format!("owner/{}", of.subject))?, hosts)?
        .valid(of.valid_from, of.expires);
    let chain = vec![owner.signed_by(&issuer)?, issuer.signed_by(&root(&of.issuer)?)?];
    Ok((owner, chain))
}

/// A truststore as PEM.
pub fn truststore(trusts: &[AuthorityName]) -> Result<String, String> {
    trusts
        .iter()
        .map(|name| root(name).and_then(|it| it.signed_by(&it)).map(|it| certificate_pem(&it)))
        .collect()
}

/// The key of a client and its chain, as PEM.
pub fn keystore(of: &Certificate) -> Result<(String, String), String> {
    let (owner, chain) = chain(of, &[])?;
    Ok((owner.key_pem(), chain.iter().map(certificate_pem).collect()))
}

/// Whether a client has shown this certificate.
pub fn is_shown(session: &ServerConnection, certificate: &Certificate) -> bool {
    chain(certificate, &[]).is_ok_and(|(_, chain)| {
        session
            .peer_certificates()
            .is_some_and(|it| it.first() == chain.first() && it.get(1).is_none_or(|it| *it == chain[1]))
    })
}

/// The text of a simulated password.
pub fn password(user: &UserName, version: PasswordVersion) -> String {
    format!("{}-password-{version}", user.as_str())
}

/// The credential of such a password. Each takes milliseconds to make, and a program may log in for every request.
pub fn credential(hash: ScramMechanism, password: String, of: &ScramCredential) -> ScramCredential {
    type Made = BTreeMap<(ScramMechanism, String, Vec<u8>, i32), ScramCredential>;
    thread_local!(static MADE: RefCell<Made> = const { RefCell::new(BTreeMap::new()) });
    let make = |key: &(_, String, _, _)| crate::credential(hash, &key.1, &of.salt, of.iterations);
    MADE.with_borrow_mut(|made| {
        made.entry((hash, password, of.salt.to_vec(), of.iterations)).or_insert_with_key(make).clone()
    })
}

/// The reverse of [`password`]. Zero for any other text.
pub fn password_version(user: &UserName, text: &str) -> PasswordVersion {
    let version = text.rsplit_once('-').and_then(|it| it.1.parse().ok());
    version.filter(|it| password(user, *it) == text).unwrap_or(0)
}

/// The server's side of a new connection. It shows this certificate for these host names. It takes any certificate whose key
/// the client has: the simulated broker decides about it.
pub fn session(own: &Certificate, hosts: &[String], auth: ClientAuth) -> Result<ServerConnection, String> {
    session_that(false, own, hosts, auth)
}

/// The alert for a client whose certificate the broker refuses. `sent` is all that the client has sent to a [`session`].
///
/// rustls has no way to refuse later. A second session gets the same bytes, so it has the same keys, and refuses at once.
pub fn alert(own: &Certificate, hosts: &[String], mut sent: &[u8]) -> Result<Vec<u8>, String> {
    let (mut session, mut output) = (session_that(true, own, hosts, ClientAuth::Required)?, Vec::new());
    while session.read_tls(&mut sent).is_ok_and(|read| read > 0) && session.process_new_packets().is_ok() {}
    while session.write_tls(&mut output).is_ok_and(|written| written > 0) {}
    let mut last = &output[..];
    while let [_, _, _, high, low, rest @ ..] = last
        && let Some(next @ [_, ..]) = rest.get(usize::from(u16::from_be_bytes([*high, *low]))..)
    {
        last = next;
    }
    Ok(last.into())
}

pub(crate) fn fixed_provider() -> CryptoProvider {
    CryptoProvider { kx_groups: vec![&Fixed], secure_random: &Fixed, ..crate::tls::provider() }
}

pub(crate) fn session_that(
    refuses: bool,
    own: &Certificate,
    hosts: &[String],
    auth: ClientAuth,
) -> Result<ServerConnection, String> {
    let failed = |error: Error| error.to_string();
    let provider = fixed_provider();
    let verifier =
        Arc::new(AnyPeer { auth, algorithms: provider.signature_verification_algorithms, refuses });
    let builder = ServerConfig::builder_with_details(provider.into(), Arc::new(Fixed))
        .with_safe_default_protocol_versions();
    let (owner, chain) = chain(own, hosts)?;
    let key = PrivatePkcs8KeyDer::from(owner.key.serialize_der());
    let mut config = builder
        .map_err(failed)?
        .with_client_cert_verifier(verifier)
        .with_single_cert(chain, key.into())
        .map_err(failed)?;
    (config.session_storage, config.send_tls13_tickets) = (Arc::new(NoServerSessionStorage {}), 0);
    let mut session = ServerConnection::new(config.into()).map_err(failed)?;
    session.set_buffer_limit(None);
    Ok(session)
}

/// Takes the place of chance and of the clock.
#[derive(Debug)]
pub(crate) struct Fixed;

impl SecureRandom for Fixed {
    fn fill(&self, bytes: &mut [u8]) -> Result<(), GetRandomFailed> {
        bytes.fill(0x5a);
        Ok(())
    }
}

impl rustls::time_provider::TimeProvider for Fixed {
    fn current_time(&self) -> Option<UnixTime> {
        Some(UnixTime::since_unix_epoch(std::time::Duration::ZERO))
    }
}

impl SupportedKxGroup for Fixed {
    fn start(&self) -> Result<Box<dyn ActiveKeyExchange>, Error> {
        #[expect(deprecated, reason = "ring has no other way to a key that is not random")]
        let fixed = ring::test::rand::FixedByteRandom { byte: 0x5a };
        let private = agreement::EphemeralPrivateKey::generate(&agreement::X25519, &fixed)
            .map_err(|_| GetRandomFailed)?;
        Ok(Box::new(Exchange(private.compute_public_key().map_err(|_| GetRandomFailed)?, private)))
    }

    fn name(&self) -> NamedGroup {
        NamedGroup::X25519
    }
}

struct Exchange(agreement::PublicKey, agreement::EphemeralPrivateKey);

impl ActiveKeyExchange for Exchange {
    fn complete(self: Box<Self>, theirs: &[u8]) -> Result<SharedSecret, Error> {
        let theirs = agreement::UnparsedPublicKey::new(&agreement::X25519, theirs);
        let secret = agreement::agree_ephemeral(self.1, &theirs, |it| SharedSecret::from(it));
        secret.map_err(|_| rustls::PeerMisbehaved::InvalidKeyShare.into())
    }

    fn pub_key(&self) -> &[u8] {
        self.0.as_ref()
    }

    fn group(&self) -> NamedGroup {
        NamedGroup::X25519
    }
}

#[derive(Debug)]
pub(crate) struct AnyPeer {
    pub(crate) auth: ClientAuth,
    pub(crate) algorithms: WebPkiSupportedAlgorithms,
    pub(crate) refuses: bool,
}

impl ClientCertVerifier for AnyPeer {
    fn offer_client_auth(&self) -> bool {
        self.auth != ClientAuth::None
    }

    fn client_auth_mandatory(&self) -> bool {
        self.refuses
    }

    fn root_hint_subjects(&self) -> &[DistinguishedName] {
        &[]
    }

    fn verify_client_cert(
        &self,
        _: &CertificateDer<'_>,
        _: &[CertificateDer<'_>],
        _: UnixTime,
    ) -> Result<ClientCertVerified, Error> {
        let unknown =
            || rustls::CertificateError::Other(rustls::OtherError(Arc::new(std::fmt::Error))).into();
        (!self.refuses).then(ClientCertVerified::assertion).ok_or_else(unknown)
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        of: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        crypto::verify_tls12_signature(message, of, signed, &self.algorithms)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        of: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        crypto::verify_tls13_signature(message, of, signed, &self.algorithms)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.algorithms.supported_schemes()
    }
}
