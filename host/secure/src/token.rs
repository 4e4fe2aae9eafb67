//! The tokens of OAUTHBEARER (RFC 7628, RFC 7519). With keys, a token must be signed (KIP-768).
//! Without keys it must be unsigned, as for Kafka's default validator (KIP-255).

use std::{collections::BTreeSet, ops::Range};

use base64::{Engine, prelude::BASE64_URL_SAFE_NO_PAD as BASE64};
use ring::signature::{self, EcdsaKeyPair, KeyPair};
use serde_json::{Value, json};
use trial_model::{printable::printable, time::Timestamp};

use crate::{
    Settings, jaas,
    jwks::{self, decoded},
    keystore,
};

pub(crate) const KEYS: &str = "sasl.oauthbearer.jwks.endpoint.url";
pub(crate) const HANDLER: &str = "sasl.server.callback.handler.class";

/// What a server wants of a token.
#[derive(Clone, Debug, Default)]
pub(crate) struct TokenRules {
    keys: Option<Vec<Value>>,
    audiences: Vec<String>,
    issuer: Option<String>,
    subject_claim: Option<String>,
    scope_claim: Option<String>,
    required_scopes: String,
    /// How long before and after its validity a token is accepted.
    pub(crate) skew_ms: i64,
}

/// Whether a listener validates signatures. A broker needs a callback handler for that. In settings that declare no
/// listener, the keys are enough.
pub(crate) fn wants_signature(settings: &Settings) -> bool {
    match settings.get(&format!("oauthbearer.{HANDLER}")) {
        Some(class) if class.starts_with("org.apache.kafka.") => !class.contains("Unsecured"),
        None if settings.declared_listeners().next().is_some() => false,
        _ => settings.get(KEYS).is_some(),
    }
}

impl TokenRules {
    /// The rules of a listener's settings for OAUTHBEARER.
    pub(crate) fn of(settings: &Settings) -> Result<TokenRules, String> {
        if !wants_signature(settings) {
            let options = Settings(jaas::options(settings)?);
            let option = |name: &str| options.get(&format!("unsecuredValidator{name}")).map(str::to_owned);
            let skew = option("AllowableClockSkewMs").map_or(Ok(0), |it| it.parse::<u32>());
            return Ok(TokenRules {
                subject_claim: option("PrincipalClaimName"),
                scope_claim: option("ScopeClaimName"),
                required_scopes: option("RequiredScope").unwrap_or_default(),
                skew_ms: skew
                    .map_err(|_| "`unsecuredValidatorAllowableClockSkewMs`: expected a number")?
                    .into(),
                ..TokenRules::default()
            });
        }
        let url = settings.get(KEYS).unwrap_or_default();
        let path = url.strip_prefix("file://").or(url.strip_prefix("file:"));
        let path = path.ok_or_else(|| format!("`{KEYS}` is `{}`: expected file:PATH", printable(url)))?;
        let keys = serde_json::from_slice::<Value>(&keystore::without_byte_order_marks(&keystore::read(
            KEYS, path,
        )?))
        .ok()
        .and_then(|it| it["keys"].as_array().cloned());
        let text = |key: &str| settings.get(&format!("sasl.oauthbearer.{key}")).map(str::to_owned);
        Ok(TokenRules {
            keys: Some(
                keys.ok_or_else(|| format!("`{KEYS}`: {} is not a JSON Web Key Set", printable(path)))?,
            ),
            audiences: settings.list("sasl.oauthbearer.expected.audience").map(str::to_owned).collect(),
            issuer: text("expected.issuer"),
            subject_claim: text("sub.claim.name"),
            scope_claim: text("scope.claim.name"),
            required_scopes: String::new(),
            skew_ms: 1_000 * i64::from(settings.config()?.sasl_oauthbearer_clock_skew_seconds),
        })
    }

    /// The user of a token, and the time in which it is valid.
    pub(crate) fn read(&self, token: &str) -> Result<(String, Range<Timestamp>), &'static str> {
        const MALFORMED: &str = "the token is not a JWT";
        let (signed, signature) = token.rsplit_once('.').ok_or(MALFORMED)?;
        let json = |part: &str| serde_json::from_slice::<Value>(&decoded(part)?).ok();
        let (header, claims) =
            signed.split_once('.').and_then(|it| json(it.0).zip(json(it.1))).ok_or(MALFORMED)?;
        let end = time(&claims["exp"])?.ok_or("the token has no end")?;
        let scopes = texts(&claims[self.scope_claim.as_deref().unwrap_or("scope")]);
        let user = claims[self.subject_claim.as_deref().unwrap_or("sub")].as_str().unwrap_or_default();
        require(!user.trim().is_empty(), "the token has no subject")?;
        let (user, start) = if let Some(keys) = &self.keys {
            let key =
                jwks::select(keys, &header).ok_or("the issuer has no key for the token's `kid` and `alg`")?;
            decoded(signature)
                .and_then(|it| jwks::verify(key, header["alg"].as_str()?, signed.as_bytes(), &it))
                .ok_or("the token is not signed with a key of the issuer")?;
            require(texts(&header["crit"]).is_empty(), "the token has an unknown critical header")?;
            self.check_signed_claims(&claims, &scopes, end)?;
            (user.trim(), time(&claims["nbf"])?)
        } else {
            // Kafka's validator for unsigned tokens ignores `nbf`, `aud` and `iss`.
            let issued = time(&claims["iat"])?;
            require(
                header["alg"] == "none" && signature.is_empty(),
                "the token is signed, and the server has no keys",
            )?;
            require(issued < Some(end), "the token's `exp` is not after its `iat`")?;
            let has = |wanted| scopes.iter().any(|it| it.trim() == wanted);
            require(self.required_scopes.split_whitespace().all(has), "the token lacks a required scope")?;
            (user, issued)
        };
        Ok((user.into(), start.unwrap_or(Timestamp(0))..end))
    }

    fn check_signed_claims(
        &self,
        claims: &Value,
        scopes: &[&str],
        end: Timestamp,
    ) -> Result<(), &'static str> {
        let issued = time(&claims["iat"])?.ok_or("the token has no `iat`")?;
        require(
            issued <= end && time(&claims["nbf"])? <= Some(end),
            "the token's `exp` is before its `iat` or `nbf`",
        )?;
        let audiences = texts(&claims["aud"]);
        require(
            self.audiences.is_empty() && claims["aud"].is_null()
                || self.audiences.iter().any(|it| audiences.contains(&it.as_str())),
            "the token's `aud` is not in sasl.oauthbearer.expected.audience",
        )?;
        require(
            self.issuer.as_ref().is_none_or(|it| claims["iss"] == *it),
            "the token's `iss` is not sasl.oauthbearer.expected.issuer",
        )?;
        let distinct: BTreeSet<&str> =
            scopes.iter().map(|it| it.trim()).filter(|it| !it.is_empty()).collect();
        require(distinct.len() == scopes.len(), "the token has an empty or a repeated scope")
    }
}

fn require(holds: bool, otherwise: &'static str) -> Result<(), &'static str> {
    if holds { Ok(()) } else { Err(otherwise) }
}

/// A claim that is a text or a list of texts.
fn texts(claim: &Value) -> Vec<&str> {
    claim.as_array().into_iter().flatten().chain([claim]).filter_map(Value::as_str).collect()
}

fn time(claim: &Value) -> Result<Option<Timestamp>, &'static str> {
    require(claim.is_null() || claim.is_number(), "a time of the token is not a number")?;
    Ok(claim.as_f64().map(|seconds| Timestamp((seconds * 1_000.0) as i64)))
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
