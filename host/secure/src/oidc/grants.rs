//! Who gets tokens: the authentication of clients and users, and the grants of RFC 6749.

use base64::{Engine, prelude::BASE64_STANDARD};
use serde_json::Value;
use trial_http::{Request, Response, form_fields, percent_decode, percent_encode};

use super::{
    Outcome, Provider, Rejection,
    claims::Grant,
    json_response, jwt,
    realm::{flag, is_set, list, text, texts},
    site::Site,
};

/// How many seconds an authorization code is valid.
const CODE_LIFETIME: i64 = 60;

/// The fields of a request's body, and then those of its query.
pub(super) struct Parameters(Vec<(String, String)>);

/// What a user has allowed in the login form.
pub(super) struct AuthorizationCode {
    grant: Grant,
    redirect: String,
    /// That of PKCE (RFC 7636), and whether it is a hash.
    challenge: Option<(String, bool)>,
}

impl Parameters {
    pub fn of(request: &Request) -> Parameters {
        // Auth0 also takes JSON.
        let of_json = || {
            let Value::Object(fields) = serde_json::from_slice(&request.body).ok()? else { return None };
            Some(fields.into_iter().map(|(name, value)| (name, text(&value).into())).collect())
        };
        let query = form_fields(request.target.split_once('?').unwrap_or_default().1);
        Parameters([request.form().or_else(of_json).unwrap_or_default(), query].concat())
    }

    pub fn get(&self, name: &str) -> Option<&str> {
        self.0.iter().find(|(own, _)| own == name).map(|(_, value)| value.as_str())
    }

    fn owned(&self, name: &str) -> Option<String> {
        self.get(name).map(String::from)
    }
}

fn invalid_grant(why: &str) -> Rejection {
    Rejection::new(400, "invalid_grant", why)
}

/// The id and the secret in `Authorization: Basic`.
fn basic(request: &Request) -> Option<(String, String)> {
    let (scheme, encoded) = request.header("authorization")?.split_once(' ')?;
    let both =
        BASE64_STANDARD.decode(encoded.trim()).ok().filter(|_| scheme.eq_ignore_ascii_case("basic"))?;
    let (id, secret) = str::from_utf8(&both).ok()?.split_once(':')?;
    Some([id, secret].map(|it| percent_decode(&it.replace('+', " "))).into())
}

impl Provider {
    /// The token endpoint.
    pub(super) fn grant(&mut self, site: &Site, request: &Request) -> Outcome {
        let parameters = &Parameters::of(request);
        let missing = || Rejection::new(400, "invalid_request", "Missing form parameter: grant_type");
        let kind = parameters.get("grant_type").ok_or_else(missing)?;
        let decide = match kind {
            "client_credentials" => Provider::by_client_credentials,
            "password" => Provider::by_password,
            "refresh_token" => Provider::by_refresh_token,
            "authorization_code" => Provider::by_code,
            _ => return Err(Rejection::new(400, "unsupported_grant_type", "Unsupported grant_type")),
        };
        let client = self.authenticate(site, request, parameters)?;
        let grant = decide(self, site, site.requested_grant(client, parameters)?, parameters)?;
        self.issued += 1;
        let details =
            format!("{kind}: a token of {} for {}", text(&grant.user["username"]), grant.client_id());
        let mut response = json_response(200, &self.token_response(site, &grant));
        response.headers.push(("Cache-Control".into(), "no-store".into()));
        Ok((response, details))
    }

    /// The authorization endpoint. Its form is sent to the same URL.
    pub(super) fn authorize(&mut self, site: &Site, request: &Request) -> Outcome {
        let parameters = Parameters::of(request);
        let invalid = |why| Rejection::new(400, "invalid_request", why);
        let client = site.enabled_client(parameters.get("client_id").unwrap_or_default());
        let client = client.ok_or_else(|| invalid("Client not found"))?;
        let redirect = parameters.owned("redirect_uri").unwrap_or_default();
        let is_allowed = |pattern: &str| {
            let root = if pattern.starts_with('/') { text(&client["rootUrl"]) } else { "" };
            let whole = format!("{root}{pattern}");
            whole.strip_suffix('*').map_or(redirect == whole, |start| redirect.starts_with(start))
        };
        if redirect.is_empty() || !texts(&client["redirectUris"]).any(is_allowed) {
            return Err(invalid("Invalid parameter: redirect_uri"));
        }
        if parameters.get("response_type") != Some("code")
            || flag(&client["standardFlowEnabled"]) == Some(false)
        {
            return Err(Rejection::new(
                400,
                "unsupported_response_type",
                "Only the standard flow is supported",
            ));
        }
        let grant = site.requested_grant(client, &parameters)?;
        let Ok(user) = self.user(site, &parameters) else {
            let action = percent_encode(&request.target, |it| !b"\"<>".contains(&it)).replace('&', "&amp;");
            let inputs =
                r#"<input name="username"><input name="password" type="password"><input type="submit">"#;
            let page = format!(
                r#"<!DOCTYPE html><form id="kc-form-login" action="{action}" method="post">{inputs}</form>"#
            );
            return Ok((Response::new(200, "text/html", page), "the login form".into()));
        };
        let (code, session) = (self.new_id(), self.new_id());
        let state = parameters.owned("state").map(|it| ("state", it));
        let fields =
            [("code", code.clone()), ("session_state", session.clone()), ("iss", site.issuer.clone())];
        let query = fields.into_iter().chain(state).map(|(name, value)| {
            format!(
                "{name}={}",
                percent_encode(&value, |it| it.is_ascii_alphanumeric() || b"-._".contains(&it))
            )
        });
        let separator = if redirect.contains('?') { '&' } else { '?' };
        let location = format!("{redirect}{separator}{}", Vec::from_iter(query).join("&"));
        let details = format!("{} has logged in", text(&user["username"]));
        let (nonce, auth_time) = (parameters.owned("nonce"), Some(self.now));
        let grant = Grant { user, session: Some(session), nonce, auth_time, ..grant };
        let is_hashed = parameters.get("code_challenge_method") == Some("S256");
        let challenge = parameters.owned("code_challenge").map(|it| (it, is_hashed));
        self.codes.insert(code, AuthorizationCode { grant, redirect, challenge });
        Ok((
            Response { status: 302, headers: vec![("Location".into(), location)], body: Vec::new() },
            details,
        ))
    }

    /// The client that has sent a request.
    pub(super) fn authenticate(
        &mut self,
        site: &Site,
        request: &Request,
        parameters: &Parameters,
    ) -> Result<Value, Rejection> {
        let wrong = |error| Rejection::new(401, error, "Invalid client or Invalid client credentials");
        let asserted = parameters.get("client_assertion").and_then(|it| jwt::part(it, 1));
        let (id, secret) = basic(request).unzip();
        let id = id.or(parameters.owned("client_id")).or(asserted.as_ref().map(|it| text(&it["sub"]).into()));
        let client = id.and_then(|it| site.enabled_client(&it)).ok_or_else(|| wrong("invalid_client"))?;
        let secret = secret.or(parameters.owned("client_secret"));
        if is_set(&client["publicClient"]) || site.realm.is_open {
            return Ok(client);
        }
        // An export masks secrets, and Keycloak makes up a missing one.
        let is_unknown = client["secret"].as_str().is_none_or(|it| it.chars().all(|it| it == '*'));
        if asserted.is_some() && text(&client["clientAuthenticatorType"]).ends_with("jwt")
            || is_unknown && secret.is_some()
        {
            self.troubles
                .push(format!("not checked: the credentials of the client {}", text(&client["clientId"])));
        } else if secret.is_none_or(|it| client["secret"] != it) {
            return Err(wrong("unauthorized_client"));
        }
        Ok(client)
    }

    fn user(&mut self, site: &Site, parameters: &Parameters) -> Result<Value, Rejection> {
        let wrong = || invalid_grant("Invalid user credentials");
        let user = parameters.get("username").and_then(|it| site.realm.user(it)).ok_or_else(wrong)?;
        let typed = parameters.get("password").ok_or_else(wrong)?;
        match list(&user["credentials"]).iter().find(|it| it["type"] == "password").map(|it| &it["value"]) {
            _ if site.realm.is_open => {}
            Some(plain) if plain == typed => {}
            // Its hash takes a large part of a second.
            Some(Value::Null) => {
                self.troubles.push(format!("not checked: the hashed password of {}", text(&user["username"])))
            }
            _ => return Err(wrong()),
        }
        if is_set(&user["enabled"]) { Ok(user) } else { Err(invalid_grant("Account disabled")) }
    }

    fn by_client_credentials(
        &mut self,
        site: &Site,
        grant: Grant,
        _: &Parameters,
    ) -> Result<Grant, Rejection> {
        let unauthorized = |why| Err(Rejection::new(401, "unauthorized_client", why));
        if is_set(&grant.client["publicClient"]) {
            unauthorized("Public client not allowed to retrieve service account")
        } else if !is_set(&grant.client["serviceAccountsEnabled"]) {
            unauthorized("Client not enabled to retrieve service account")
        } else {
            Ok(Grant { user: site.realm.service_account(grant.client_id()), ..grant })
        }
    }

    fn by_password(
        &mut self,
        site: &Site,
        grant: Grant,
        parameters: &Parameters,
    ) -> Result<Grant, Rejection> {
        if !is_set(&grant.client["directAccessGrantsEnabled"]) {
            return Err(Rejection::new(
                400,
                "unauthorized_client",
                "Client not allowed for direct access grants",
            ));
        }
        Ok(Grant { user: self.user(site, parameters)?, session: Some(self.new_id()), ..grant })
    }

    fn by_refresh_token(
        &mut self,
        site: &Site,
        grant: Grant,
        parameters: &Parameters,
    ) -> Result<Grant, Rejection> {
        let claims =
            self.refresh_claims(site, &grant.client, parameters.get("refresh_token").unwrap_or_default())?;
        site.grant_of(&claims).ok_or_else(|| invalid_grant("Invalid refresh token"))
    }

    fn by_code(&mut self, _: &Site, asked: Grant, parameters: &Parameters) -> Result<Grant, Rejection> {
        let is_valid = |code: &AuthorizationCode| {
            code.grant.client == asked.client && code.grant.auth_time >= Some(self.now - CODE_LIFETIME)
        };
        let code = parameters.get("code").and_then(|it| self.codes.remove(it)).filter(is_valid);
        let AuthorizationCode { grant, redirect, challenge } =
            code.ok_or_else(|| invalid_grant("Code not valid"))?;
        let verifier = parameters.get("code_verifier").unwrap_or_default();
        let proof = |is_hashed| if is_hashed { jwt::encoded(&jwt::hash(verifier)) } else { verifier.into() };
        if parameters.get("redirect_uri") != Some(&redirect) {
            Err(invalid_grant("Incorrect redirect_uri"))
        } else if challenge.is_some_and(|(challenge, is_hashed)| challenge != proof(is_hashed)) {
            Err(invalid_grant("PKCE verification failed: Code mismatch"))
        } else {
            Ok(grant)
        }
    }
}

impl Site {
    pub fn enabled_client(&self, id: &str) -> Option<Value> {
        self.realm.client(id).filter(|client| !id.is_empty() && flag(&client["enabled"]) != Some(false))
    }

    /// What a client asks for, still without a user.
    fn requested_grant(&self, client: Value, parameters: &Parameters) -> Result<Grant, Rejection> {
        let scope = parameters.owned("scope").unwrap_or_default();
        if self.realm.scopes(&client, &scope).is_err() {
            return Err(Rejection::new(400, "invalid_scope", format!("Invalid scopes: {scope}")));
        }
        let audience = parameters.owned("audience").or(parameters.owned("resource"));
        Ok(Grant { client, scope, audience: audience.filter(|_| !self.is_keycloak), ..Grant::default() })
    }

    /// The grant for which a token was issued.
    pub fn grant_of(&self, claims: &Value) -> Option<Grant> {
        let client = self.enabled_client(text(&claims["azp"]))?;
        let named =
            ["preferred_username", "username"].iter().find_map(|it| self.realm.user(claims[it].as_str()?));
        let account = self.realm.service_account(text(&client["clientId"]));
        let mut users = [account].into_iter().chain(named).chain(self.realm.users());
        Some(Grant {
            user: users.find(|user| user["id"] == claims["sub"])?,
            client,
            scope: text(&claims["scope"]).into(),
            session: claims["sid"].as_str().map(String::from),
            auth_time: claims["auth_time"].as_i64(),
            nonce: None,
            audience: claims["audience"].as_str().map(String::from),
        })
    }
}
