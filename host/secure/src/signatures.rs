//! The keys and signatures of TLS: those of rustls, and those that Java has besides.

use std::{
    fmt,
    sync::{Arc, LazyLock},
};

use p521::ecdsa::{
    self, Signature, VerifyingKey,
    signature::{Signer as _, hazmat::PrehashVerifier},
};
use ring::{
    digest,
    signature::{RSA_PKCS1_2048_8192_SHA1_FOR_LEGACY_USE_ONLY, UnparsedPublicKey},
};
use rustls::{
    SignatureAlgorithm, SignatureScheme,
    crypto::WebPkiSupportedAlgorithms,
    pki_types::{
        AlgorithmIdentifier, InvalidSignature, PrivateKeyDer, SignatureVerificationAlgorithm, alg_id,
    },
    sign::{Signer, SigningKey},
};

use crate::{
    der::{Outcome, first, octets},
    tls,
    x509::X509,
};

const P521_SCHEME: SignatureScheme = SignatureScheme::ECDSA_NISTP521_SHA512;

/// The first one also signs handshakes.
static ADDED: [&dyn SignatureVerificationAlgorithm; 4] = [
    &P521Verifier(alg_id::ECDSA_SHA512, &digest::SHA512),
    &P521Verifier(alg_id::ECDSA_SHA384, &digest::SHA384),
    &P521Verifier(alg_id::ECDSA_SHA256, &digest::SHA256),
    &RsaSha1Verifier,
];

/// All signatures that can be verified.
pub(crate) static ALGORITHMS: LazyLock<WebPkiSupportedAlgorithms> = LazyLock::new(|| {
    let usual = tls::provider().signature_verification_algorithms;
    WebPkiSupportedAlgorithms {
        all: [usual.all, &ADDED].concat().leak(),
        // TLS 1.2 does not tie a hash to a curve.
        mapping: Vec::from_iter(
            usual
                .mapping
                .iter()
                .map(|&(scheme, known)| {
                    let added =
                        ADDED.iter().filter(|it| it.signature_alg_id() == known[0].signature_alg_id());
                    (scheme, &*Vec::from_iter(known.iter().chain(added).copied()).leak())
                })
                .chain([(P521_SCHEME, &ADDED[..1])]),
        )
        .leak(),
    }
});

/// Loads the private key of a certificate.
pub(crate) fn signing_key(
    key: PrivateKeyDer<'static>,
    of: &X509,
) -> Result<Arc<dyn SigningKey>, &'static str> {
    const MISMATCH: &str = "its private key does not belong to its first certificate";
    let load = |key| tls::provider().key_provider.load_private_key(key);
    let is_on = |curve: AlgorithmIdentifier| *curve == *of.key_algorithm;
    if is_on(alg_id::ECDSA_P521) {
        let key = ec_scalar(&key).ok().and_then(|it| ecdsa::SigningKey::from_slice(&it).ok());
        let key = key.filter(|it| VerifyingKey::from(it).to_sec1_point(false).as_bytes() == of.key);
        return Ok(Arc::new(P521Key(key.ok_or(MISMATCH)?)));
    }
    if is_on(alg_id::ECDSA_P256) || is_on(alg_id::ECDSA_P384) {
        // ring needs the public point beside the scalar, and keytool does not store it.
        let scalar = ec_scalar(&key).map_err(|_| MISMATCH)?;
        let whole = yasna::construct_der(|it| {
            it.write_sequence(|it| {
                it.next().write_u8(1);
                it.next().write_bytes(&scalar);
                it.next().write_tagged(yasna::Tag::context(1), |it| {
                    it.write_bitvec_bytes(&of.key, 8 * of.key.len())
                });
            });
        });
        return load(PrivateKeyDer::Sec1(whole.into())).map_err(|_| MISMATCH);
    }
    let key = load(key)
        .map_err(|_| "expected a key of RSA with 2048, 3072 or 4096 bits, P-256, P-384, P-521 or Ed25519")?;
    if key.public_key().is_some_and(|it| *it == *of.key_info) { Ok(key) } else { Err(MISMATCH) }
}

/// RFC 5915.
fn ec_scalar(key: &PrivateKeyDer<'_>) -> Outcome<Vec<u8>> {
    let [_, scalar] = match key {
        PrivateKeyDer::Pkcs8(_) => first(&octets(&first::<3>(key.secret_der())?[2])?)?,
        _ => first(key.secret_der())?,
    };
    octets(&scalar)
}

pub(crate) fn verify_p521(
    key: &[u8],
    hash: &'static digest::Algorithm,
    message: &[u8],
    signature: &Signature,
) -> Option<()> {
    // The library refuses a hash as short as SHA-256. Leading zeros do not change its number.
    let mut padded = [0; 64];
    padded[64 - hash.output_len()..].copy_from_slice(digest::digest(hash, message).as_ref());
    VerifyingKey::from_sec1_bytes(key).ok()?.verify_prehash(&padded, signature).ok()
}

#[derive(Debug)]
struct P521Verifier(AlgorithmIdentifier, &'static digest::Algorithm);

impl SignatureVerificationAlgorithm for P521Verifier {
    fn verify_signature(&self, key: &[u8], message: &[u8], signature: &[u8]) -> Result<(), InvalidSignature> {
        Signature::from_der(signature)
            .ok()
            .and_then(|it| verify_p521(key, self.1, message, &it))
            .ok_or(InvalidSignature)
    }

    fn public_key_alg_id(&self) -> AlgorithmIdentifier {
        alg_id::ECDSA_P521
    }

    fn signature_alg_id(&self) -> AlgorithmIdentifier {
        self.0
    }
}

/// Java accepts SHA-1 in the certificates of a private CA.
#[derive(Debug)]
struct RsaSha1Verifier;

impl SignatureVerificationAlgorithm for RsaSha1Verifier {
    fn verify_signature(&self, key: &[u8], message: &[u8], signature: &[u8]) -> Result<(), InvalidSignature> {
        let key = UnparsedPublicKey::new(&RSA_PKCS1_2048_8192_SHA1_FOR_LEGACY_USE_ONLY, key);
        key.verify(message, signature).map_err(|_| InvalidSignature)
    }

    fn public_key_alg_id(&self) -> AlgorithmIdentifier {
        alg_id::RSA_ENCRYPTION
    }

    /// `sha1WithRSAEncryption`, with NULL as its parameter.
    fn signature_alg_id(&self) -> AlgorithmIdentifier {
        AlgorithmIdentifier::from_slice(b"\x06\x09\x2a\x86\x48\x86\xf7\x0d\x01\x01\x05\x05\x00")
    }
}

#[derive(Clone)]
struct P521Key(ecdsa::SigningKey);

impl fmt::Debug for P521Key {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("P521Key")
    }
}

impl SigningKey for P521Key {
    fn choose_scheme(&self, offered: &[SignatureScheme]) -> Option<Box<dyn Signer>> {
        if offered.contains(&P521_SCHEME) { Some(Box::new(self.clone())) } else { None }
    }

    fn algorithm(&self) -> SignatureAlgorithm {
        SignatureAlgorithm::ECDSA
    }
}

impl Signer for P521Key {
    fn sign(&self, message: &[u8]) -> Result<Vec<u8>, rustls::Error> {
        let signature: Signature =
            self.0.try_sign(message).map_err(|it| rustls::Error::General(it.to_string()))?;
        Ok(signature.to_der().as_bytes().to_vec())
    }

    fn scheme(&self) -> SignatureScheme {
        P521_SCHEME
    }
}
