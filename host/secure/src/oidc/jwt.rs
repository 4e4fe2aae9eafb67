//! Signs and reads the provider's tokens (RFC 7519).

use base64::{
    Engine,
    prelude::{BASE64_STANDARD, BASE64_URL_SAFE_NO_PAD as BASE64},
};
use ring::{digest, hmac, signature::RSA_PKCS1_SHA256};
use serde_json::{Map, Value, json};

use crate::{jwks, stubs::keys::ServerKey};

pub(super) fn hash(text: &str) -> Vec<u8> {
    digest::digest(&digest::SHA256, text.as_bytes()).as_ref().into()
}

pub(super) fn encoded(bytes: &[u8]) -> String {
    BASE64.encode(bytes)
}

/// The UUID that follows from a text.
pub(super) fn uuid(text: &str) -> String {
    let hex: String = hash(text).iter().map(|it| format!("{it:02x}")).collect();
    format!("{}-{}-4{}-a{}-{}", &hex[..8], &hex[8..12], &hex[13..16], &hex[17..20], &hex[20..32])
}

/// Each realm has its own `kid`, so its key set fits no token of another realm.
pub(super) fn public_key(realm: &str) -> Value {
    let key = ServerKey::components();
    let (id, n, e) = (encoded(&hash(realm)), encoded(&key.n), encoded(&key.e));
    json!({ "kid": id, "kty": "RSA", "alg": "RS256", "use": "sig", "n": n, "e": e })
}

/// The same key as Keycloak's page of a realm shows it.
pub(super) fn public_key_info() -> String {
    BASE64_STANDARD.encode(ServerKey::key_info())
}

/// A token that anybody can verify.
pub(super) fn signed(realm: &str, claims: &Map<String, Value>) -> String {
    let message = message(realm, "RS256", claims);
    format!("{message}.{}", encoded(&ServerKey::sign(&RSA_PKCS1_SHA256, message.as_bytes())))
}

/// A token that only the provider can verify. So no service takes a refresh token for an access token.
pub(super) fn sealed(realm: &str, claims: &Map<String, Value>) -> String {
    let message = message(realm, "HS512", claims);
    format!("{message}.{}", encoded(seal(realm, &message).as_ref()))
}

/// The claims of a token that the realm has signed or sealed.
pub(super) fn verified(realm: &str, token: &str) -> Option<Value> {
    let (message, signature) = token.rsplit_once('.')?;
    let (key, signature) = (public_key(realm), jwks::decoded(signature)?);
    if seal(realm, message).as_ref() != signature {
        part(token, 0).filter(|header| header["kid"] == key["kid"])?;
        jwks::verify(&key, "RS256", message.as_bytes(), &signature)?;
    }
    part(token, 1)
}

/// The header or the claims of any token, unverified.
pub(super) fn part(token: &str, nth: usize) -> Option<Value> {
    serde_json::from_slice(&jwks::decoded(token.split('.').nth(nth)?)?).ok()
}

fn message(realm: &str, algorithm: &str, claims: &Map<String, Value>) -> String {
    let header = json!({ "alg": algorithm, "typ": "JWT", "kid": encoded(&hash(realm)) });
    [header, json!(claims)].map(|it| encoded(it.to_string().as_bytes())).join(".")
}

fn seal(realm: &str, message: &str) -> hmac::Tag {
    hmac::sign(&hmac::Key::new(hmac::HMAC_SHA512, realm.as_bytes()), message.as_bytes())
}
