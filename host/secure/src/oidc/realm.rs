//! The clients, users, roles and scopes of a realm. They stay in the JSON of Keycloak's export.

use std::collections::BTreeSet;

use serde_json::{Value, json};

use super::{defaults, jwt};

/// A realm of Keycloak, or the one tenant of another provider.
pub struct Realm {
    pub(super) json: Value,
    /// Whether it has no file, and so accepts every client, user and scope.
    pub(super) is_open: bool,
}

/// A role of the realm, or of a client.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Role {
    pub client: Option<String>,
    pub name: String,
}

pub(super) fn list(value: &Value) -> &[Value] {
    value.as_array().map_or(&[], Vec::as_slice)
}

pub(super) fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

pub(super) fn texts(value: &Value) -> impl Iterator<Item = &str> {
    list(value).iter().chain([value]).filter_map(Value::as_str)
}

/// Keycloak also reads `"true"`.
pub(super) fn flag(value: &Value) -> Option<bool> {
    value.as_bool().or_else(|| value.as_str()?.parse().ok())
}

pub(super) fn is_set(value: &Value) -> bool {
    flag(value) == Some(true)
}

/// A positive number, which may be written as text.
pub(super) fn seconds(value: &Value) -> Option<i64> {
    let number = value.as_i64().or_else(|| value.as_str()?.parse().ok());
    number.filter(|it| (1..=i32::MAX.into()).contains(it))
}

fn roles_in(of_realm: &Value, of_clients: &Value) -> Vec<Role> {
    let own = texts(of_realm).map(|name| Role { client: None, name: name.into() });
    let others = of_clients.as_object().into_iter().flatten().flat_map(|(client, names)| {
        texts(names).map(|name| Role { client: Some(client.clone()), name: name.into() })
    });
    own.chain(others).collect()
}

fn named<'a>(all: &'a Value, key: &str, name: &str) -> Option<&'a Value> {
    list(all).iter().find(|it| it[key] == name)
}

impl Realm {
    pub(super) fn imported(mut json: Value) -> Realm {
        defaults::complete(&mut json);
        Realm { json, is_open: false }
    }

    pub(super) fn open(name: &str) -> Realm {
        Realm { is_open: true, ..Realm::imported(json!({ "realm": name, "enabled": true })) }
    }

    /// Its name.
    pub fn name(&self) -> &str {
        text(&self.json["realm"])
    }

    /// The URL that it has in place of the server's.
    pub fn frontend_url(&self) -> Option<&str> {
        self.json["attributes"]["frontendUrl"].as_str().filter(|it| !it.is_empty())
    }

    pub(super) fn client(&self, id: &str) -> Option<Value> {
        let made_up = || {
            json!({
                "clientId": id,
                "redirectUris": ["*"],
                "serviceAccountsEnabled": true,
                "directAccessGrantsEnabled": true,
                "protocolMappers": defaults::service_account_mappers(),
            })
        };
        named(&self.json["clients"], "clientId", id).cloned().or_else(|| self.is_open.then(made_up))
    }

    /// The user with this name or address.
    pub(super) fn user(&self, name: &str) -> Option<Value> {
        let by =
            |key: &str| list(&self.json["users"]).iter().find(|it| text(&it[key]).eq_ignore_ascii_case(name));
        let known = by("username").or_else(|| by("email")).cloned();
        let made_up = || (self.is_open && !name.is_empty()).then(|| self.new_user(name));
        known.or_else(made_up).map(|user| self.stored(user))
    }

    pub(super) fn users(&self) -> impl Iterator<Item = Value> {
        list(&self.json["users"]).iter().map(|user| self.stored(user.clone()))
    }

    pub(super) fn service_account(&self, client: &str) -> Value {
        let known = named(&self.json["users"], "serviceAccountClientId", client).cloned();
        let mut user = known.unwrap_or_else(|| self.new_user(&format!("service-account-{client}")));
        user["serviceAccountClientId"] = client.into();
        self.stored(user)
    }

    /// A user who has just registered.
    pub(super) fn new_user(&self, name: &str) -> Value {
        self.stored(
            json!({ "username": name, "enabled": true, "realmRoles": [self.json["defaultRole"]["name"]] }),
        )
    }

    /// As in Keycloak's database, a user has an id, and a name in lower case.
    fn stored(&self, mut user: Value) -> Value {
        let name = text(&user["username"]).to_lowercase();
        if !user["id"].is_string() {
            user["id"] = jwt::uuid(&format!("{}/{name}", self.name())).into();
        }
        user["emailVerified"] = is_set(&user["emailVerified"]).into();
        user["username"] = name.into();
        user
    }

    /// The roles of a user and of its groups, as far as a client with these scopes may see them.
    pub(super) fn roles(&self, user: &Value, client: &Value, scopes: &[&Value]) -> BTreeSet<Role> {
        let mut all = self.all_roles(user);
        if flag(&client["fullScopeAllowed"]) == Some(false) {
            let is_meant = |mapping: &&Value| {
                mapping["client"] == client["clientId"]
                    || scopes.iter().any(|scope| mapping["clientScope"] == scope["name"])
            };
            let mapped = |mappings: &Value, owner: Option<&String>| {
                let names = list(mappings).iter().filter(is_meant).flat_map(|it| texts(&it["roles"]));
                Vec::from_iter(names.map(|name| Role { client: owner.cloned(), name: name.into() }))
            };
            let mut direct = mapped(&self.json["scopeMappings"], None);
            for (owner, mappings) in self.json["clientScopeMappings"].as_object().into_iter().flatten() {
                direct.extend(mapped(mappings, Some(owner)));
            }
            let allowed = self.with_composites(direct);
            all.retain(|role| {
                allowed.contains(role) || role.client.as_deref() == client["clientId"].as_str()
            });
        }
        all
    }

    fn all_roles(&self, user: &Value) -> BTreeSet<Role> {
        let mut direct = roles_in(&user["realmRoles"], &user["clientRoles"]);
        for path in texts(&user["groups"]) {
            let mut level = &self.json["groups"];
            for name in path.split('/').filter(|it| !it.is_empty()) {
                let Some(group) = named(level, "name", name) else { break };
                direct.extend(roles_in(&group["realmRoles"], &group["clientRoles"]));
                level = &group["subGroups"];
            }
        }
        self.with_composites(direct)
    }

    fn with_composites(&self, mut open: Vec<Role>) -> BTreeSet<Role> {
        let (mut all, defined) = (BTreeSet::new(), &self.json["roles"]);
        while let Some(role) = open.pop() {
            let beside = role.client.as_ref().map_or(&defined["realm"], |client| &defined["client"][client]);
            let parts = named(beside, "name", &role.name).map(|it| &it["composites"]);
            if all.insert(role) {
                open.extend(parts.into_iter().flat_map(|it| roles_in(&it["realm"], &it["client"])));
            }
        }
        all
    }

    /// The client scopes that apply to a request. Fails with a scope that the client may not ask for.
    pub(super) fn scopes(&self, client: &Value, requested: &str) -> Result<Vec<&Value>, String> {
        let of = |own: &str, usual: &str| {
            let names = if client[own].is_array() { &client[own] } else { &self.json[usual] };
            Vec::from_iter(texts(names).filter_map(|name| named(&self.json["clientScopes"], "name", name)))
        };
        let mut all = of("defaultClientScopes", "defaultDefaultClientScopes");
        let optional = of("optionalClientScopes", "defaultOptionalClientScopes");
        for name in requested.split_whitespace().filter(|it| *it != "openid") {
            match optional.iter().find(|it| it["name"] == name) {
                _ if all.iter().any(|it| it["name"] == name) => {}
                Some(scope) => all.push(scope),
                None if self.is_open => {}
                None => return Err(name.into()),
            }
        }
        Ok(all)
    }

    /// The client to which a user's token is issued, unless a login names one.
    pub fn usual_client(&self) -> &str {
        let is_own = |client: &&Value| {
            !defaults::CLIENTS.contains(&text(&client["clientId"]))
                && flag(&client["enabled"]) != Some(false)
                && !is_set(&client["bearerOnly"])
        };
        let own = list(&self.json["clients"]).iter().filter(is_own);
        own.min_by_key(|it| !is_set(&it["publicClient"])).map_or("admin-cli", |it| text(&it["clientId"]))
    }

    /// The first enabled user with the most roles besides the default ones.
    pub fn usual_user(&self) -> Option<&str> {
        let users = list(&self.json["users"]).iter();
        let people = users.filter(|it| is_set(&it["enabled"]) && it["serviceAccountClientId"].is_null());
        let usual = self.all_roles(&self.new_user(""));
        let own_roles = |user: &&Value| std::cmp::Reverse(self.all_roles(user).difference(&usual).count());
        people.min_by_key(own_roles).map(|it| text(&it["username"]))
    }
}
