//! The endpoints that take a token: userinfo, introspection (RFC 7662), revocation (RFC 7009) and logout.

use serde_json::{Value, json};
use trial_http::{Request, Response};

use super::{
    Outcome, Provider, Rejection,
    claims::ClaimsTarget,
    grants::Parameters,
    json_response, jwt,
    realm::{is_set, text, texts},
    site::Site,
};

impl Provider {
    pub(super) fn user_info(&mut self, site: &Site, request: &Request) -> Outcome {
        let bearer = request.header("authorization").and_then(|it| it.split_once(' '));
        let bearer = bearer.filter(|(scheme, _)| scheme.eq_ignore_ascii_case("bearer")).map(|it| it.1.trim());
        let parameters = Parameters::of(request);
        let invalid = |why| Rejection::new(401, "invalid_token", why);
        let token = bearer.or(parameters.get("access_token")).ok_or_else(|| invalid("Token not provided"))?;
        let claims = self.active(site, token).map_err(invalid)?;
        let grant = site.grant_of(&claims).filter(|_| claims["typ"] == "Bearer");
        let grant = grant.ok_or_else(|| invalid("Token verification failed"))?;
        if !grant.has_scope("openid") {
            return Err(Rejection::new(403, "insufficient_scope", "Missing openid scope"));
        }
        let info = grant.claims(&site.realm, ClaimsTarget::UserInfo, &mut self.troubles);
        Ok((json_response(200, &info.into()), format!("about {}", text(&grant.user["username"]))))
    }

    pub(super) fn introspect(&mut self, site: &Site, request: &Request) -> Outcome {
        let parameters = Parameters::of(request);
        let client = self.authenticate(site, request, &parameters)?;
        if is_set(&client["publicClient"]) {
            return Err(Rejection::new(403, "invalid_request", "Client not allowed."));
        }
        let id = text(&client["clientId"]);
        let takes_all = site.realm.is_open
            || self.settings.introspects_any_audience
            || is_set(&client["attributes"]["allow.token.introspection.without.audience.check"]);
        let claims = self.active(site, parameters.get("token").unwrap_or_default()).and_then(|claims| {
            let is_meant = takes_all || texts(&claims["aud"]).any(|it| it == id);
            if is_meant { Ok(claims) } else { Err("its audience lacks the client that asks") }
        });
        match claims {
            Ok(mut claims) => {
                let user = site.grant_of(&claims).map(|it| it.user["username"].clone());
                (claims["active"], claims["username"]) = (true.into(), user.unwrap_or_default());
                (claims["client_id"], claims["token_type"]) = (claims["azp"].clone(), claims["typ"].clone());
                Ok((json_response(200, &claims), "the token is active".into()))
            }
            Err(why) => {
                let details = format!("a token that {id} has introspected is not active: {why}");
                self.troubles.push(details.clone());
                Ok((json_response(200, &json!({ "active": false })), details))
            }
        }
    }

    pub(super) fn revoke(&mut self, site: &Site, request: &Request) -> Outcome {
        let parameters = Parameters::of(request);
        let client = self.authenticate(site, request, &parameters)?;
        if let Ok(claims) = self.active(site, parameters.get("token").unwrap_or_default()) {
            if claims["azp"] != client["clientId"] {
                return Err(Rejection::new(400, "invalid_request", "Unmatching clients"));
            }
            self.ended.insert(text(&claims[if claims["typ"] == "Bearer" { "jti" } else { "sid" }]).into());
        }
        Ok((Response { status: 200, ..Response::default() }, "revoked a token".into()))
    }

    pub(super) fn log_out(&mut self, site: &Site, request: &Request) -> Outcome {
        let parameters = Parameters::of(request);
        let claims = match parameters.get("refresh_token") {
            Some(token) => {
                let client = self.authenticate(site, request, &parameters)?;
                Some(self.refresh_claims(site, &client, token)?)
            }
            None => parameters.get("id_token_hint").and_then(|it| jwt::verified(site.realm.name(), it)),
        };
        self.ended.extend(claims.and_then(|it| it["sid"].as_str().map(String::from)));
        Ok((Response { status: 204, ..Response::default() }, "ended a session".into()))
    }

    /// The claims of a token that is valid now, or why it is not.
    pub(super) fn active(&self, site: &Site, token: &str) -> Result<Value, &'static str> {
        let claims = jwt::verified(site.realm.name(), token).filter(Value::is_object);
        let claims = claims.ok_or("Token verification failed")?;
        let has_ended = |key: &str| claims[key].as_str().is_some_and(|id| self.ended.contains(id));
        // Other providers have one issuer, under whichever name they are asked.
        if site.is_keycloak && claims["iss"] != site.issuer {
            Err("Invalid token issuer")
        } else if claims["exp"].as_i64().is_some_and(|end| end < self.now) {
            Err("Token is not active")
        } else if has_ended("sid") || has_ended("jti") {
            Err("Session not active")
        } else {
            Ok(claims)
        }
    }

    pub(super) fn refresh_claims(
        &self,
        site: &Site,
        client: &Value,
        token: &str,
    ) -> Result<Value, Rejection> {
        let invalid = |why| Rejection::new(400, "invalid_grant", why);
        jwt::verified(site.realm.name(), token)
            .filter(|claims| matches!(text(&claims["typ"]), "Refresh" | "Offline"))
            .ok_or_else(|| invalid("Invalid refresh token"))?;
        let claims = self.active(site, token).map_err(invalid)?;
        if claims["azp"] != client["clientId"] {
            return Err(invalid("Invalid refresh token. Token client and authorized client don't match"));
        }
        Ok(claims)
    }
}
