//! Verifies the signature of a token with a JSON Web Key Set (RFC 7517, RFC 7518).

use base64::{Engine, prelude::BASE64_URL_SAFE_NO_PAD};
use ring::{
    digest, hmac,
    signature::{self, RsaPublicKeyComponents, UnparsedPublicKey, VerificationAlgorithm},
};
use serde_json::Value;

use crate::signatures::verify_p521;

pub(crate) fn decoded(text: &str) -> Option<Vec<u8>> {
    BASE64_URL_SAFE_NO_PAD.decode(text.trim_end_matches('=')).ok()
}

/// The key for a token with this header. Kafka tries only one.
pub(crate) fn select<'a>(keys: &'a [Value], header: &Value) -> Option<&'a Value> {
    let (field, wanted) = match header["alg"].as_str()? {
        "ES256" => ("crv", "P-256"),
        "ES384" => ("crv", "P-384"),
        "ES512" => ("crv", "P-521"),
        "EdDSA" => ("kty", "OKP"),
        "HS256" | "HS384" | "HS512" => ("kty", "oct"),
        _ => ("kty", "RSA"),
    };
    let fits = |key: &&Value| {
        key[field] == wanted
            && header.get("kid").is_none_or(|it| key["kid"] == *it)
            && key.get("use").is_none_or(|it| it == "sig")
    };
    keys.iter().filter(fits).min_by_key(|key| key.get("alg").is_some_and(|it| header["alg"] != *it))
}

pub(crate) fn verify(key: &Value, algorithm: &str, message: &[u8], signature: &[u8]) -> Option<()> {
    let part = |name: &str| decoded(key[name].as_str()?);
    // Issuers in Java may write a number with a leading zero.
    let number = |name: &str| Some(Vec::from_iter(part(name)?.into_iter().skip_while(|it| *it == 0)));
    let point = || Some([vec![4], part("x")?, part("y")?].concat());
    let rsa = |padding| {
        RsaPublicKeyComponents { n: number("n")?, e: number("e")? }.verify(padding, message, signature).ok()
    };
    let curve = |curve: &'static dyn VerificationAlgorithm, key: Vec<u8>| {
        UnparsedPublicKey::new(curve, key).verify(message, signature).ok()
    };
    let mac = |hash| hmac::verify(&hmac::Key::new(hash, &part("k")?), message, signature).ok();
    match algorithm {
        "RS256" => rsa(&signature::RSA_PKCS1_2048_8192_SHA256),
        "RS384" => rsa(&signature::RSA_PKCS1_2048_8192_SHA384),
        "RS512" => rsa(&signature::RSA_PKCS1_2048_8192_SHA512),
        "PS256" => rsa(&signature::RSA_PSS_2048_8192_SHA256),
        "PS384" => rsa(&signature::RSA_PSS_2048_8192_SHA384),
        "PS512" => rsa(&signature::RSA_PSS_2048_8192_SHA512),
        "HS256" => mac(hmac::HMAC_SHA256),
        "HS384" => mac(hmac::HMAC_SHA384),
        "HS512" => mac(hmac::HMAC_SHA512),
        "ES256" => curve(&signature::ECDSA_P256_SHA256_FIXED, point()?),
        "ES384" => curve(&signature::ECDSA_P384_SHA384_FIXED, point()?),
        "ES512" => verify_p521(&point()?, &digest::SHA512, message, &signature.try_into().ok()?),
        "EdDSA" => curve(&signature::ED25519, part("x")?),
        _ => None,
    }
}
