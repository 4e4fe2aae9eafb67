//! Which realm and endpoint a request is for, and the URLs and public documents of that realm.

use std::sync::Arc;

use serde_json::{Value, json};
use trial_http::{Request, Response, percent_decode};

use super::{
    Provider, json_response, jwt,
    realm::{Realm, list},
};

/// What precedes Keycloak's endpoints in a realm.
const PROTOCOL: &str = "/protocol/openid-connect";
/// More realms without a file are not kept.
const MOST_OPEN_REALMS: usize = 64;

#[derive(Clone, Copy, PartialEq)]
pub(super) enum Endpoint {
    Health,
    Realm,
    Discovery,
    Keys,
    Authorization,
    Token,
    UserInfo,
    Introspection,
    Revocation,
    Logout,
}

/// Each endpoint with its key in the discovery document, its path in Keycloak, and its paths in other providers. The
/// document names the first of those.
const ENDPOINTS: [(Endpoint, &str, &str, &str); 7] = [
    (
        Endpoint::Keys,
        "jwks_uri",
        "/certs",
        "/jwks /keys /jwks.json /.well-known/jwks.json /.well-known/jwks /.well-known/openid-configuration/jwks",
    ),
    (Endpoint::Authorization, "authorization_endpoint", "/auth", "/authorize /auth"),
    (Endpoint::Token, "token_endpoint", "/token", "/token"),
    (Endpoint::UserInfo, "userinfo_endpoint", "/userinfo", "/userinfo"),
    (Endpoint::Introspection, "introspection_endpoint", "/token/introspect", "/introspect /token/introspect"),
    (Endpoint::Revocation, "revocation_endpoint", "/revoke", "/revoke /revocation"),
    (Endpoint::Logout, "end_session_endpoint", "/logout", "/logout"),
];
const DOCUMENTS: [&str; 2] = ["/.well-known/openid-configuration", "/.well-known/oauth-authorization-server"];
/// What other providers put between their issuer and an endpoint.
const INFIXES: [&str; 6] = ["/oauth/v2", "/oidc/v1", "/oauth2", "/oauth", "/connect", "/v1"];
const HEALTH: [&str; 6] = ["", "/health", "/health/ready", "/health/live", "/healthz", "/isalive"];

/// A realm as one request sees it.
pub(super) struct Site {
    pub realm: Arc<Realm>,
    pub issuer: String,
    /// What takes the place of the issuer in the endpoints that services call.
    backchannel: String,
    pub is_keycloak: bool,
}

impl Endpoint {
    pub(super) fn needs_post(self) -> bool {
        matches!(self, Endpoint::Token | Endpoint::Introspection | Endpoint::Revocation)
    }

    /// `path` follows the name of the realm.
    fn of_keycloak(path: &str) -> Option<Endpoint> {
        match path {
            "" => Some(Endpoint::Realm),
            _ if DOCUMENTS.contains(&path) => Some(Endpoint::Discovery),
            _ => ENDPOINTS.iter().find(|row| path.strip_prefix(PROTOCOL) == Some(row.2)).map(|row| row.0),
        }
    }

    /// Also returns the path of the issuer.
    fn of_others(path: &str) -> Option<(&str, Endpoint)> {
        if let Some(before) = DOCUMENTS.iter().find_map(|it| path.strip_suffix(it)) {
            return Some((before, Endpoint::Discovery));
        }
        let endings = ENDPOINTS.iter().flat_map(|row| row.3.split(' ').map(|ending| (ending, row.0)));
        let matches = endings.filter_map(|(ending, endpoint)| Some((path.strip_suffix(ending)?, endpoint)));
        let (before, endpoint) = matches.min_by_key(|(before, _)| before.len())?;
        Some((INFIXES.iter().find_map(|it| before.strip_suffix(it)).unwrap_or(before), endpoint))
    }
}

impl Provider {
    /// `None` for no endpoint. The error is a sentence about an unknown realm.
    pub(super) fn locate(&mut self, request: &Request) -> Option<Result<(Site, Endpoint), String>> {
        let path = request.path().trim_end_matches('/');
        let fixed = self.settings.path.as_deref().map(|it| it.trim_end_matches('/'));
        let fixed = fixed.or((!self.settings.realms.is_empty()).then_some(""));
        let (root, name, endpoint) = match path.split_once("/realms/") {
            Some((root, rest)) if fixed.is_none_or(|it| it == root) => {
                let (name, below) = rest.split_at(rest.find('/').unwrap_or(rest.len()));
                (root, Some(name), Endpoint::of_keycloak(below)?)
            }
            None if HEALTH.contains(&path.strip_prefix(fixed.unwrap_or_default())?) => {
                ("", None, Endpoint::Health)
            }
            None if fixed.is_none() => {
                Endpoint::of_others(path).map(|(root, endpoint)| (root, None, endpoint))?
            }
            _ => return None,
        };
        let realm = match name {
            Some(name) => self.realm(&percent_decode(name)),
            None => Ok(self.open_realm("")),
        };
        Some(realm.map(|realm| (self.site(realm, request, root, name), endpoint)))
    }

    /// The site of the realm with this issuer. Fails with a sentence.
    pub(super) fn site_of_issuer(&mut self, issuer: &str) -> Result<Site, String> {
        let name = issuer.split_once("/realms/").map(|(_, name)| percent_decode(name));
        let realm = match &name {
            Some(name) => self.realm(name)?,
            None if self.settings.realms.is_empty() => self.open_realm(""),
            None => return Err("the issuer must end with /realms/NAME".into()),
        };
        Ok(Site { realm, issuer: issuer.into(), backchannel: issuer.into(), is_keycloak: name.is_some() })
    }

    fn site(&self, realm: Arc<Realm>, request: &Request, root: &str, name: Option<&str>) -> Site {
        let (settings, host) = (&self.settings, request.header("host").unwrap_or("localhost"));
        let scheme = if settings.is_https { "https" } else { "http" };
        let requested = format!("{scheme}://{host}{root}");
        let front = match realm.frontend_url().or(settings.hostname.as_deref()) {
            None => requested.clone(),
            // Keycloak's URL has its path already.
            Some(url) if url.contains('/') && name.is_some() => url.trim_end_matches('/').into(),
            Some(url) if url.contains('/') && root.is_empty() => url.into(),
            Some(url) if url.contains('/') => format!("{}{root}", url.trim_end_matches('/')),
            Some(fixed) => format!("{scheme}://{fixed}{}{root}", host.find(':').map_or("", |at| &host[at..])),
        };
        let is_dynamic = settings.backchannel_dynamic || settings.hostname.is_none();
        let below = name.map_or(String::new(), |name| format!("/realms/{name}"));
        let backchannel =
            format!("{}{below}", if is_dynamic { &requested } else { front.trim_end_matches('/') });
        Site { realm, issuer: front + &below, backchannel, is_keycloak: name.is_some() }
    }

    fn realm(&mut self, name: &str) -> Result<Arc<Realm>, String> {
        let all = &self.settings.realms;
        match all.iter().find(|it| it.name() == name) {
            Some(realm) => Ok(realm.clone()),
            None if all.is_empty() || name == "master" => Ok(self.open_realm(name)),
            None => {
                let names = Vec::from_iter(all.iter().map(|it| it.name())).join(", ");
                Err(format!("there is no realm `{name:.100}`. The realm files have {names:.200}"))
            }
        }
    }

    fn open_realm(&mut self, name: &str) -> Arc<Realm> {
        if self.open_realms.len() > MOST_OPEN_REALMS {
            self.open_realms.clear();
        }
        self.open_realms.entry(name.into()).or_insert_with(|| Arc::new(Realm::open(name))).clone()
    }
}

impl Site {
    pub fn discovery(&self) -> (Response, String) {
        let scopes = list(&self.realm.json["clientScopes"]).iter().map(|it| it["name"].clone());
        let mut document = json!({
            "issuer": self.issuer,
            "grant_types_supported": ["authorization_code", "client_credentials", "password", "refresh_token"],
            "response_types_supported": ["code"],
            "response_modes_supported": ["query"],
            "subject_types_supported": ["public"],
            "id_token_signing_alg_values_supported": ["RS256"],
            "token_endpoint_auth_methods_supported": ["client_secret_basic", "client_secret_post", "private_key_jwt"],
            "code_challenge_methods_supported": ["plain", "S256"],
            "scopes_supported": Value::from_iter(scopes.chain(["openid".into()])),
        });
        for (endpoint, key, of_keycloak, of_others) in ENDPOINTS {
            let is_for_browsers = matches!(endpoint, Endpoint::Authorization | Endpoint::Logout);
            let base = if is_for_browsers { self.issuer.trim_end_matches('/') } else { &self.backchannel };
            document[key] = match self.is_keycloak {
                true => format!("{base}{PROTOCOL}{of_keycloak}").into(),
                false => format!("{base}{}", of_others.split(' ').next().unwrap_or_default()).into(),
            };
        }
        (json_response(200, &document), format!("the issuer is {}", self.issuer))
    }

    pub fn keys(&self) -> (Response, String) {
        (json_response(200, &json!({ "keys": [jwt::public_key(self.realm.name())] })), "its key".into())
    }

    pub fn description(&self) -> (Response, String) {
        let body = json!({
            "realm": self.realm.name(),
            "public_key": jwt::public_key_info(),
            "token-service": format!("{}{PROTOCOL}", self.issuer),
            "account-service": format!("{}/account", self.issuer),
            "tokens-not-before": 0,
        });
        (json_response(200, &body), "its key".into())
    }
}
