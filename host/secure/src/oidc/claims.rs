//! The claims that the protocol mappers of a client and of its scopes make of a user.

use std::collections::BTreeSet;

use serde_json::{Map, Value, json};

use super::realm::{Realm, Role, flag, is_set, list, text, texts};

pub(super) type Claims = Map<String, Value>;

/// What the claims are for.
#[derive(Clone, Copy)]
pub(super) enum ClaimsTarget {
    AccessToken,
    IdToken,
    UserInfo,
}

/// Whom tokens are for.
#[derive(Clone, Default)]
pub(super) struct Grant {
    pub client: Value,
    pub user: Value,
    /// The scopes that were asked for.
    pub scope: String,
    /// A service account has none.
    pub session: Option<String>,
    /// When the user has sent the login form.
    pub auth_time: Option<i64>,
    pub nonce: Option<String>,
    /// The parameter `audience` or `resource`, which Keycloak does not have.
    pub audience: Option<String>,
}

impl Grant {
    pub fn client_id(&self) -> &str {
        text(&self.client["clientId"])
    }

    pub fn has_scope(&self, name: &str) -> bool {
        self.scope.split(' ').any(|it| it == name)
    }

    /// The value of `scope` in a token.
    pub fn granted_scope(&self, realm: &Realm) -> String {
        let scopes = realm.scopes(&self.client, &self.scope).unwrap_or_default();
        let named =
            scopes.into_iter().filter(|it| flag(&it["attributes"]["include.in.token.scope"]) != Some(false));
        let asked = self.scope.split_whitespace().filter(|it| realm.is_open || *it == "openid");
        let all: BTreeSet<&str> = asked.chain(named.map(|it| text(&it["name"]))).collect();
        Vec::from_iter(all).join(" ")
    }

    /// Adds a sentence to `notes` for each mapper of an unknown type.
    pub fn claims(&self, realm: &Realm, target: ClaimsTarget, notes: &mut Vec<String>) -> Claims {
        let scopes = realm.scopes(&self.client, &self.scope).unwrap_or_default();
        let (roles, mut claims) = (realm.roles(&self.user, &self.client, &scopes), Claims::new());
        for mapper in scopes.into_iter().chain([&self.client]).flat_map(|it| list(&it["protocolMappers"])) {
            let (kind, config) = (text(&mapper["protocolMapper"]), &mapper["config"]);
            let is_in = |name: &str| flag(&config[format!("{name}.token.claim")]);
            let applies = match target {
                // These two have no switch in older exports.
                ClaimsTarget::AccessToken => is_in("access").unwrap_or(matches!(
                    kind,
                    "oidc-audience-resolve-mapper" | "oidc-allowed-origins-mapper"
                )),
                ClaimsTarget::IdToken => is_in("id") == Some(true),
                ClaimsTarget::UserInfo => is_in("userinfo").or(is_in("id")) == Some(true),
            };
            let is_switchless = matches!(kind, "oidc-hardcoded-role-mapper" | "oidc-role-name-mapper");
            if (applies || is_switchless) && self.map(kind, config, &roles, &mut claims).is_none() {
                notes.push(format!("not supported: the mapper {kind} adds nothing to tokens"));
            }
        }
        claims.insert("sub".into(), self.user["id"].clone());
        claims
    }

    /// `None` for an unknown mapper.
    fn map(&self, kind: &str, config: &Value, roles: &BTreeSet<Role>, claims: &mut Claims) -> Option<()> {
        let (user, name) = (&self.user, text(&config["claim.name"]));
        let role_names = |client: Option<&str>, prefix: &str| {
            let own = roles.iter().filter(|role| role.client.as_deref() == client);
            Value::from_iter(own.map(|role| format!("{}{}", text(&config[prefix]), role.name)))
        };
        let owners: BTreeSet<&str> = roles.iter().filter_map(|it| it.client.as_deref()).collect();
        match kind.strip_prefix("oidc-")?.strip_suffix("-mapper")? {
            "sub" => {}
            "acr" => put(claims, "acr", "1".into()),
            "usermodel-attribute" | "usermodel-property" => {
                let key = text(&config["user.attribute"]);
                let is_property = ["id", "username", "email", "emailVerified", "firstName", "lastName"];
                let value = if is_property.contains(&key) { &user[key] } else { &user["attributes"][key] };
                put(claims, name, typed(value, config));
            }
            "full-name" => {
                let parts = [&user["firstName"], &user["lastName"]].map(text).join(" ");
                put(claims, "name", Some(parts.trim()).filter(|it| !it.is_empty()).into());
            }
            "hardcoded-claim" => put(claims, name, typed(&config["claim.value"], config)),
            "usersessionmodel-note" => match text(&config["user.session.note"]) {
                "AUTH_TIME" => put(claims, name, self.auth_time.into()),
                "clientId" | "client_id" => put(claims, name, user["serviceAccountClientId"].clone()),
                "clientHost" | "clientAddress" if self.session.is_none() => {
                    put(claims, name, "127.0.0.1".into())
                }
                _ => {}
            },
            "group-membership" => {
                let shown = |path: &str| match is_set(&config["full.path"]) {
                    true => format!("/{}", path.trim_start_matches('/')),
                    false => path.rsplit('/').next().unwrap_or_default().into(),
                };
                put(claims, name, texts(&user["groups"]).map(shown).collect());
            }
            "usermodel-realm-role" => {
                put(claims, name, role_names(None, "usermodel.realmRoleMapping.rolePrefix"))
            }
            "usermodel-client-role" => {
                let only = text(&config["usermodel.clientRoleMapping.clientId"]);
                for owner in owners.into_iter().filter(|it| only.is_empty() || only == *it) {
                    let name = name.replace("${client_id}", &owner.replace('.', "\\."));
                    put(claims, &name, role_names(Some(owner), "usermodel.clientRoleMapping.rolePrefix"));
                }
            }
            "audience-resolve" => owners
                .into_iter()
                .filter(|it| *it != self.client_id())
                .for_each(|it| add_audience(claims, it)),
            "audience" => {
                let named = ["client", "custom"].map(|it| text(&config[format!("included.{it}.audience")]));
                named.into_iter().filter(|it| !it.is_empty()).take(1).for_each(|it| add_audience(claims, it));
            }
            "allowed-origins" => put(claims, "allowed-origins", origins(&self.client).into_iter().collect()),
            // An address is made of attributes that few realms have.
            "address" => {}
            _ => return None,
        }
        Some(())
    }
}

pub(super) fn add_audience(claims: &mut Claims, audience: &str) {
    let known = claims.get("aud").into_iter().flat_map(texts);
    let all: BTreeSet<&str> = known.chain([audience]).collect();
    let value = if all.len() == 1 { json!(audience) } else { json!(all) };
    claims.insert("aud".into(), value);
}

/// `+` stands for the origins of the redirect URIs. So does a missing `webOrigins`.
fn origins(client: &Value) -> BTreeSet<String> {
    let mut all: BTreeSet<String> = texts(&client["webOrigins"]).map(String::from).collect();
    if all.remove("+") || client["webOrigins"].is_null() {
        let urls = texts(&client["redirectUris"]).filter(|it| it.starts_with("http"));
        all.extend(urls.map(|it| Vec::from_iter(it.split('/').take(3)).join("/")));
    }
    all
}

/// An attribute has a list of texts.
fn typed(value: &Value, config: &Value) -> Value {
    let one = |it: &Value| match (it.as_str(), text(&config["jsonType.label"])) {
        (Some(json), "long" | "int" | "boolean" | "JSON") => serde_json::from_str(json).unwrap_or_default(),
        _ => it.clone(),
    };
    match value {
        Value::Array(all) if is_set(&config["multivalued"]) => all.iter().map(one).collect(),
        Value::Array(all) => all.first().map(one).unwrap_or_default(),
        _ => one(value),
    }
}

/// A dot in the name leads into an object, unless it follows a backslash. Lists are joined, and an empty one is left out.
fn put(claims: &mut Claims, name: &str, value: Value) {
    if name.is_empty() || value.is_null() || value == json!([]) {
        return;
    }
    let escaped = name.replace("\\.", "\0");
    let mut keys = escaped.split('.').take(32).map(|it| it.replace('\0', "."));
    let mut place = claims.entry(keys.next().unwrap_or_default()).or_insert(Value::Null);
    for key in keys {
        if !place.is_object() {
            *place = json!({});
        }
        place = &mut place[key];
    }
    match (place, value) {
        (Value::Array(known), Value::Array(more)) => {
            let new = Vec::from_iter(more.into_iter().filter(|it| !known.contains(it)));
            known.extend(new);
        }
        (place, value) => *place = value,
    }
}
