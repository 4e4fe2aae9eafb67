//! An OpenID Connect provider without I/O, which stands in for Keycloak and others.
//!
//! - `realm_file`, `defaults`, `realm`: the clients, users and roles that it knows.
//! - `site`: which realm and endpoint a request is for, and the URLs of that realm.
//! - `endpoints`: all endpoints but those that issue tokens.
//! - `grants`: who gets tokens.
//! - `tokens`, `claims`, `jwt`: what tokens say, and their signatures.

mod realm_file;
mod defaults;
mod realm;
mod site;
mod endpoints;
mod grants;
mod tokens;
mod claims;
mod jwt;

use std::{
    collections::{BTreeMap, BTreeSet},
    ops::Range,
    sync::Arc,
    time::Duration,
};

use serde_json::{Map, Value, json};
use trial_http::{Request, Response};
use trial_model::{rng::Rng, time::Timestamp};

use self::{grants::AuthorizationCode, site::Endpoint};
pub use self::{
    realm::Realm,
    realm_file::{RealmFiles, with_variables},
};

/// The keys of a scenario's `oidc`.
pub struct ProviderSettings {
    /// Without one, it accepts every realm, client and user.
    pub realms: Vec<Arc<Realm>>,
    /// Whether its server has TLS.
    pub is_https: bool,
    /// What precedes `/realms`.
    pub path: Option<String>,
    /// A URL or a host name in place of that of a request.
    pub hostname: Option<String>,
    /// Whether only the issuer and the pages for browsers have `hostname`.
    pub backchannel_dynamic: bool,
    /// Whether a client may introspect a token that is for others.
    pub introspects_any_audience: bool,
    /// That of access tokens.
    pub lifetime: Option<Duration>,
    /// Further claims of access tokens.
    pub claims: Map<String, Value>,
}

/// A provider. Tokens are valid by their signatures, so it accepts those that another one with its settings has issued.
pub struct Provider {
    /// How many requests have got a token.
    pub issued: u64,
    settings: ProviderSettings,
    rng: Rng,
    /// Seconds since 1970.
    now: i64,
    /// The realms without a file that it has been asked for.
    open_realms: BTreeMap<String, Arc<Realm>>,
    codes: BTreeMap<String, AuthorizationCode>,
    /// The ids of the sessions that have ended, and of revoked tokens.
    ended: BTreeSet<String>,
    troubles: Vec<String>,
}

/// What a provider has done with a request.
pub struct ProviderAnswer {
    /// Its response.
    pub response: Response,
    /// The same in words, without a secret.
    pub details: String,
    /// What the user should know.
    pub troubles: Vec<String>,
}

/// The keys of a scenario's `login`.
pub struct ClientLogin {
    /// It names the realm.
    pub issuer: String,
    /// Default: the service account of `client`, or the realm's usual user.
    pub user: Option<String>,
    /// Default: the realm's usual client.
    pub client: Option<String>,
    /// Scopes, separated by spaces.
    pub scope: String,
    /// Further claims.
    pub claims: Map<String, Value>,
}

/// An access token of a login.
pub struct ClientToken {
    /// The JWT.
    pub text: String,
    /// At other times, its client needs a new one.
    pub in_use: Range<Timestamp>,
}

/// An error of OAuth (RFC 6749, section 5.2).
struct Rejection {
    status: u16,
    error: &'static str,
    description: String,
}

/// A response, and the words for it.
type Outcome = Result<(Response, String), Rejection>;

impl Rejection {
    fn new(status: u16, error: &'static str, description: impl Into<String>) -> Rejection {
        Rejection { status, error, description: description.into() }
    }
}

fn json_response(status: u16, body: &Value) -> Response {
    Response::new(status, "application/json", body.to_string())
}

impl Provider {
    /// `rng` gives the ids of tokens and sessions.
    pub fn new(settings: ProviderSettings, rng: Rng) -> Provider {
        let (open_realms, codes, ended, troubles) = Default::default();
        Provider { issued: 0, settings, rng, now: 0, open_realms, codes, ended, troubles }
    }

    /// `None` if the request is for no endpoint.
    pub fn handle(&mut self, request: &Request, now: Timestamp) -> Option<ProviderAnswer> {
        self.now = now.0.div_euclid(1_000);
        let (response, details) = match self.locate(request)? {
            Err(missing) => {
                self.troubles.push(missing.clone());
                (json_response(404, &json!({ "error": "Realm does not exist" })), missing)
            }
            Ok((_, endpoint)) if endpoint.needs_post() && request.method != "POST" => {
                (json_response(405, &json!({ "error": "HTTP 405 Method Not Allowed" })), "needs POST".into())
            }
            Ok((site, endpoint)) => {
                let outcome = match endpoint {
                    Endpoint::Health => Ok((json_response(200, &json!({ "status": "UP" })), "is up".into())),
                    Endpoint::Realm => Ok(site.description()),
                    Endpoint::Discovery => Ok(site.discovery()),
                    Endpoint::Keys => Ok(site.keys()),
                    Endpoint::Authorization => self.authorize(&site, request),
                    Endpoint::Token => self.grant(&site, request),
                    Endpoint::UserInfo => self.user_info(&site, request),
                    Endpoint::Introspection => self.introspect(&site, request),
                    Endpoint::Revocation => self.revoke(&site, request),
                    Endpoint::Logout => self.log_out(&site, request),
                };
                outcome.unwrap_or_else(|rejection| self.reject(endpoint, rejection))
            }
        };
        Some(ProviderAnswer { response, details, troubles: std::mem::take(&mut self.troubles) })
    }

    fn reject(&mut self, endpoint: Endpoint, rejection: Rejection) -> (Response, String) {
        let Rejection { status, error, description } = rejection;
        let details = format!("rejected a request with {error}: {description:.200}");
        self.troubles.push(details.clone());
        let response = match endpoint {
            Endpoint::UserInfo => {
                let challenge = format!("Bearer error=\"{error}\", error_description=\"{description}\"");
                Response { status, headers: vec![("WWW-Authenticate".into(), challenge)], body: Vec::new() }
            }
            Endpoint::Authorization => Response::new(status, "text/plain", description),
            _ => json_response(status, &json!({ "error": error, "error_description": description })),
        };
        (response, details)
    }

    fn new_id(&mut self) -> String {
        jwt::uuid(&format!("{} {}", self.rng.next_u64(), self.now))
    }
}
