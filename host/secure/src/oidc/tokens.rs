//! The tokens of a grant, and the token of a client's `login`.

use serde_json::{Value, json};
use trial_model::{printable::printable, time::Timestamp};

use super::{
    ClientLogin, ClientToken, Provider,
    claims::{Claims, ClaimsTarget, Grant, add_audience},
    jwt,
    realm::{is_set, list, seconds, text},
    site::Site,
};

/// Keycloak's defaults for access tokens and refresh tokens, in seconds.
const LIFETIME: i64 = 300;
const SESSION_IDLE: i64 = 1_800;
/// The age of a login's new token, in seconds. A service whose clock is a little behind would reject a younger one.
const AGE: i64 = 10;
/// The user of a login in a realm without users.
const NEW_USER: &str = "trial";

impl Provider {
    /// A token without a request or a password. Fails with a sentence.
    pub fn log_in(&mut self, login: &ClientLogin, now: Timestamp) -> Result<ClientToken, String> {
        let found = self.site_of_issuer(&login.issuer).and_then(|site| Ok((grant_of(&site, login)?, site)));
        let (mut grant, site) = found.map_err(|why| printable(&why).to_string())?;
        let lifetime = self.lifetime(&site, &grant);
        self.now = now.0.div_euclid(1_000) - AGE.min(lifetime / 4);
        grant.session = grant.user["serviceAccountClientId"].is_null().then(|| self.new_id());
        let mut claims = self.access_claims(&site, &grant);
        claims.extend(login.claims.clone());
        self.troubles.clear();
        let in_use = now..Timestamp(self.now * 1_000 + lifetime * 500);
        Ok(ClientToken { text: jwt::signed(site.realm.name(), &claims), in_use })
    }

    /// The body of the token endpoint's response.
    pub(super) fn token_response(&mut self, site: &Site, grant: &Grant) -> Value {
        let (realm, lifetime) = (&*site.realm, self.lifetime(site, grant));
        let (access, scope) =
            (jwt::signed(realm.name(), &self.access_claims(site, grant)), grant.granted_scope(realm));
        let mut body = json!({
            "access_token": access,
            "token_type": "Bearer",
            "expires_in": lifetime,
            "refresh_expires_in": 0,
            "not-before-policy": 0,
            "scope": scope,
        });
        if grant.has_scope("openid") {
            let mut claims = grant.claims(realm, ClaimsTarget::IdToken, &mut self.troubles);
            claims.extend(self.common_claims(site, grant, "ID", lifetime));
            add_audience(&mut claims, grant.client_id());
            claims.insert("at_hash".into(), jwt::encoded(&jwt::hash(&access)[..16]).into());
            claims.extend(grant.nonce.clone().map(|it| ("nonce".into(), it.into())));
            body["id_token"] = jwt::signed(realm.name(), &claims).into();
        }
        if let Some(session) = &grant.session {
            let idle = seconds(&realm.json["ssoSessionIdleTimeout"]).unwrap_or(SESSION_IDLE);
            let is_offline = grant.has_scope("offline_access");
            let mut claims =
                self.common_claims(site, grant, if is_offline { "Offline" } else { "Refresh" }, idle);
            let (user, auth_time) = (&grant.user, grant.auth_time);
            let own = [
                ("sub", user["id"].clone()),
                ("username", user["username"].clone()),
                ("scope", scope.into()),
            ];
            let more = [("auth_time", auth_time.into()), ("audience", grant.audience.clone().into())];
            claims.extend(own.into_iter().chain(more).map(|(name, value)| (name.into(), value)));
            claims.retain(|name, value| !value.is_null() && !(is_offline && name == "exp"));
            body["refresh_token"] = jwt::sealed(realm.name(), &claims).into();
            body["refresh_expires_in"] = if is_offline { 0 } else { idle }.into();
            body["session_state"] = session.clone().into();
        }
        body
    }

    fn lifetime(&self, site: &Site, grant: &Grant) -> i64 {
        let fixed = self.settings.lifetime.map(|it| it.as_secs().min(u32::MAX.into()) as i64);
        let of_client = seconds(&grant.client["attributes"]["access.token.lifespan"]);
        fixed.or(of_client).or(seconds(&site.realm.json["accessTokenLifespan"])).unwrap_or(LIFETIME)
    }

    fn access_claims(&mut self, site: &Site, grant: &Grant) -> Claims {
        let mut claims = grant.claims(&site.realm, ClaimsTarget::AccessToken, &mut self.troubles);
        claims.extend(self.common_claims(site, grant, "Bearer", self.lifetime(site, grant)));
        claims.insert("scope".into(), grant.granted_scope(&site.realm).into());
        if !site.is_keycloak {
            // RFC 9068.
            claims.retain(|name, _| !name.ends_with("_access"));
            claims.insert("aud".into(), grant.audience.as_deref().unwrap_or(grant.client_id()).into());
            claims.insert("client_id".into(), grant.client_id().into());
        }
        claims.extend(self.settings.claims.clone());
        claims
    }

    fn common_claims(&mut self, site: &Site, grant: &Grant, kind: &str, lifetime: i64) -> Claims {
        let all: [(&str, Value); 7] = [
            ("iss", site.issuer.clone().into()),
            ("typ", kind.into()),
            ("azp", grant.client_id().into()),
            ("jti", self.new_id().into()),
            ("iat", self.now.into()),
            ("exp", (self.now + lifetime).into()),
            ("sid", grant.session.clone().into()),
        ];
        all.into_iter()
            .filter(|(_, value)| !value.is_null())
            .map(|(name, value)| (name.into(), value))
            .collect()
    }
}

fn grant_of(site: &Site, login: &ClientLogin) -> Result<Grant, String> {
    let realm = &*site.realm;
    let missing = |what: &str, name: &str, all: &str, key: &str| {
        let names = list(&realm.json[all]).iter().map(|it| text(&it[key]));
        let near = names.map(|it| (strsim::damerau_levenshtein(it, name), it)).min();
        let help = near.filter(|it| (1..3).contains(&it.0)).map(|it| format!(". Did you mean `{}`?", it.1));
        format!("the realm {} has no enabled {what} `{name}`{}", realm.name(), help.unwrap_or_default())
    };
    let id =
        login.client.as_deref().unwrap_or(if site.is_keycloak { realm.usual_client() } else { NEW_USER });
    let client = site.enabled_client(id).ok_or_else(|| missing("client", id, "clients", "clientId"))?;
    let user = match login.user.as_deref() {
        None if login.client.is_some() && is_set(&client["serviceAccountsEnabled"]) => {
            realm.service_account(id)
        }
        named => match named.or(realm.usual_user()) {
            Some(name) => {
                let user = realm.user(name).filter(|it| is_set(&it["enabled"]));
                user.ok_or_else(|| missing("user", name, "users", "username"))?
            }
            None => realm.new_user(NEW_USER),
        },
    };
    realm
        .scopes(&client, &login.scope)
        .map_err(|it| format!("the client {id} may not ask for the scope `{it}`"))?;
    Ok(Grant { client, user, scope: login.scope.clone(), ..Grant::default() })
}
