//! The tokens of OAUTHBEARER (RFC 7628, RFC 7519). With keys, a token must be signed with ES256 or RS256 (KIP-768).
//! Without keys it must be unsigned, as for Kafka's default validator (KIP-255).

use base64::{Engine, prelude::BASE64_URL_SAFE_NO_PAD as BASE64};
use ring::signature::{self, EcdsaKeyPair, KeyPair, RsaPublicKeyComponents, UnparsedPublicKey};
use serde_json::{Value, json};
use trial_model::{printable::printable, time::Timestamp};

use crate::{Settings, keystore};

const KEYS: &str = "sasl.oauthbearer.jwks.endpoint.url";

/// What a server wants of a token, beside its time.
#[derive(Clone, Debug, Default)]
pub(crate) struct TokenRules {
    keys: Option<Vec<Value>>,
    audiences: Vec<String>,
    issuer: Option<String>,
    subject_claim: Option<String>,
}

impl TokenRules {
    pub(crate) fn of(settings: &Settings) -> Result<TokenRules, String> {
        let keys = settings.get(KEYS).map(|url| {
            let path = url.strip_prefix("file://").or(url.strip_prefix("file:"));
            let path = path.ok_or_else(|| format!("`{KEYS}` is `{}`: expected file:PATH", printable(url)))?;
            let keys = serde_json::from_slice::<Value>(&keystore::read(KEYS, path)?)
                .ok()
                .and_then(|it| it["keys"].as_array().cloned());
            keys.ok_or_else(|| format!("`{KEYS}`: {} is not a JSON Web Key Set", printable(path)))
        });
        let text = |key: &str| settings.get(&format!("sasl.oauthbearer.{key}")).map(str::to_owned);
        Ok(TokenRules {
            keys: keys.transpose()?,
            audiences: text("expected.audience")
                .iter()
                .flat_map(|it| it.split(','))
                .map(|it| it.trim().into())
                .collect(),
            issuer: text("expected.issuer"),
            subject_claim: text("sub.claim.name"),
        })
    }

    /// The user of a token, and its end.
    pub(crate) fn read(&self, token: &str) -> Result<(String, Timestamp), &'static str> {
        const MALFORMED: &str = "the token is not a JWT";
        let (signed, signature) = token.rsplit_once('.').ok_or(MALFORMED)?;
        let json = |part: &str| serde_json::from_slice::<Value>(&decoded(part)?).ok();
        let (header, claims) =
            signed.split_once('.').and_then(|it| json(it.0).zip(json(it.1))).ok_or(MALFORMED)?;
        let is_signed = |key: &Value| {
            decoded(signature).and_then(|it| verify(key, header["alg"].as_str()?, signed, &it)).is_some()
        };
        match &self.keys {
            Some(keys) if !keys.iter().any(is_signed) => {
                return Err("the token is not signed with a key of the issuer");
            }
            None if header["alg"] != "none" || !signature.is_empty() => {
                return Err("the token is signed, and the server has no keys");
            }
            _ => {}
        }
        let is_for = |it: &String| {
            claims["aud"] == *it
                || claims["aud"].as_array().is_some_and(|all| all.iter().any(|one| one == it))
        };
        if !(self.audiences.is_empty() || self.audiences.iter().any(is_for))
            || self.issuer.as_ref().is_some_and(|it| claims["iss"] != *it)
        {
            return Err("the token has another audience or issuer");
        }
        let user = claims[self.subject_claim.as_deref().unwrap_or("sub")]
            .as_str()
            .filter(|it| !it.trim().is_empty());
        let ends = claims["exp"].as_f64().map(|seconds| Timestamp((seconds * 1_000.0) as i64));
        Ok((user.ok_or("the token has no subject")?.to_owned(), ends.ok_or("the token has no end")?))
    }
}

fn decoded(text: &str) -> Option<Vec<u8>> {
    BASE64.decode(text.trim_end_matches('=')).ok()
}

fn verify(key: &Value, algorithm: &str, signed: &str, signature: &[u8]) -> Option<()> {
    let part = |name: &str| decoded(key[name].as_str()?);
    match algorithm {
        "ES256" => UnparsedPublicKey::new(
            &signature::ECDSA_P256_SHA256_FIXED,
            [vec![4], part("x")?, part("y")?].concat(),
        )
        .verify(signed.as_bytes(), signature)
        .ok(),
        "RS256" => RsaPublicKeyComponents { n: part("n")?, e: part("e")? }
            .verify(&signature::RSA_PKCS1_2048_8192_SHA256, signed.as_bytes(), signature)
            .ok(),
        _ => None,
    }
}

/// Signs tokens with a key of P-256.
pub(crate) struct TokenIssuer(EcdsaKeyPair);

impl TokenIssuer {
    pub(crate) fn new(pkcs8: &[u8]) -> Result<TokenIssuer, String> {
        let key = EcdsaKeyPair::from_pkcs8(
            &signature::ECDSA_P256_SHA256_FIXED_SIGNING,
            pkcs8,
            &ring::rand::SystemRandom::new(),
        );
        key.map(TokenIssuer).map_err(|error| format!("the issuer's key cannot be read: {error}"))
    }

    /// Its public key, as a JSON Web Key Set.
    pub(crate) fn keys(&self) -> String {
        let [x, y] = [1..33, 33..65].map(|part| BASE64.encode(&self.0.public_key().as_ref()[part]));
        json!({ "keys": [{ "kty": "EC", "crv": "P-256", "alg": "ES256", "use": "sig", "kid": "trial", "x": x, "y": y }] }).to_string()
    }

    /// A token for the time between these seconds since 1970.
    pub(crate) fn issue(&self, user: &str, from: u64, until: u64) -> Result<String, String> {
        let parts = [
            json!({ "alg": "ES256", "typ": "JWT", "kid": "trial" }),
            json!({ "sub": user, "iat": from, "exp": until }),
        ];
        let signed = parts.map(|it| BASE64.encode(it.to_string())).join(".");
        let signature = self
            .0
            .sign(&ring::rand::SystemRandom::new(), signed.as_bytes())
            .map_err(|_| "a token cannot be signed")?;
        Ok(format!("{signed}.{}", BASE64.encode(signature)))
    }
}

/// The token in a client's first message, and the user that the client wants to act as.
pub(crate) fn in_message(message: &str) -> Option<(&str, Option<&str>)> {
    let (acts_as, pairs) = message.strip_prefix("n,")?.split_once(",\u{1}")?;
    let (scheme, token) = pairs.split('\u{1}').find_map(|it| it.strip_prefix("auth="))?.split_once(' ')?;
    scheme
        .eq_ignore_ascii_case("bearer")
        .then(|| (token.trim(), acts_as.strip_prefix("a=").filter(|it| !it.is_empty())))
}
