//! The RSA keys of stubs. They are public: only a program inside a simulation trusts them.
//!
//! Ed25519 would need no stored key, but Java before 15 lacks it, and verifiers of tokens expect RS256. The keys do not follow
//! from the seed, because a run changes its seed when it branches, and programs keep the keys that they have fetched.

use std::sync::LazyLock;

use base64::{Engine, prelude::BASE64_STANDARD};
use ring::signature::{self, RsaEncoding, RsaKeyPair, RsaPublicKeyComponents};
use rustls::{
    SignatureAlgorithm, SignatureScheme,
    pki_types::PrivatePkcs8KeyDer,
    sign::{Signer, SigningKey},
};

pub(super) const AUTHORITY: &str = include_str!("authority.base64");
/// It signs handshakes and tokens.
pub(super) const SERVER: &str = include_str!("server.base64");

static PAIR: LazyLock<RsaKeyPair> =
    LazyLock::new(|| RsaKeyPair::from_pkcs8(&pkcs8(SERVER)).expect("the file has a key"));

fn pkcs8(text: &str) -> Vec<u8> {
    BASE64_STANDARD.decode(text.split_whitespace().collect::<String>()).expect("the file is base64")
}

pub(super) fn for_certificates(text: &str) -> rcgen::KeyPair {
    let der = PrivatePkcs8KeyDer::from(pkcs8(text));
    rcgen::KeyPair::from_pkcs8_der_and_sign_algo(&der, &rcgen::PKCS_RSA_SHA256).expect("the file has a key")
}

/// The server's key. Equal messages get equal signatures.
#[derive(Debug)]
pub(crate) struct ServerKey;

impl ServerKey {
    pub(crate) fn components() -> RsaPublicKeyComponents<Vec<u8>> {
        PAIR.public().into()
    }

    /// The public key as `SubjectPublicKeyInfo`.
    pub(crate) fn key_info() -> Vec<u8> {
        rcgen::PublicKeyData::subject_public_key_info(&for_certificates(SERVER))
    }

    pub(crate) fn sign(padding: &'static dyn RsaEncoding, message: &[u8]) -> Vec<u8> {
        #[expect(deprecated, reason = "ring has no other way to a salt that is not random")]
        let salt = ring::test::rand::FixedByteRandom { byte: 0x5a };
        let mut signature = vec![0; PAIR.public().modulus_len()];
        PAIR.sign(padding, &salt, message, &mut signature).expect("the signature has the size of the key");
        signature
    }
}

impl SigningKey for ServerKey {
    fn choose_scheme(&self, offered: &[SignatureScheme]) -> Option<Box<dyn Signer>> {
        let known: [(_, &'static dyn RsaEncoding); 2] = [
            (SignatureScheme::RSA_PSS_SHA256, &signature::RSA_PSS_SHA256),
            (SignatureScheme::RSA_PKCS1_SHA256, &signature::RSA_PKCS1_SHA256),
        ];
        let (scheme, padding) = known.into_iter().find(|(scheme, _)| offered.contains(scheme))?;
        Some(Box::new(HandshakeSigner { scheme, padding }))
    }

    fn algorithm(&self) -> SignatureAlgorithm {
        SignatureAlgorithm::RSA
    }
}

#[derive(Debug)]
struct HandshakeSigner {
    scheme: SignatureScheme,
    padding: &'static dyn RsaEncoding,
}

impl Signer for HandshakeSigner {
    fn sign(&self, message: &[u8]) -> Result<Vec<u8>, rustls::Error> {
        Ok(ServerKey::sign(self.padding, message))
    }

    fn scheme(&self) -> SignatureScheme {
        self.scheme
    }
}
