//! The clients, roles and client scopes that Keycloak gives a realm whose file lacks them.

use serde_json::{Map, Value, json};

use super::realm::{list, text};

/// The clients that every realm has.
pub(super) const CLIENTS: [&str; 6] =
    ["account", "account-console", "admin-cli", "broker", "realm-management", "security-admin-console"];

/// `realm` is an object.
pub(super) fn complete(realm: &mut Value) {
    let has = |all: &Value, key: &str, name: &str| list(all).iter().any(|it| it[key] == name);
    let add = |all: &mut Value, new: Value| *all = [list(all), &[new]].concat().into();
    if !realm["roles"].is_object() {
        realm["roles"] = json!({});
    }
    if !realm["roles"]["client"].is_object() {
        realm["roles"]["client"] = json!({});
    }
    if !realm["defaultRole"]["name"].is_string() {
        let name = format!("default-roles-{}", text(&realm["realm"]).to_lowercase());
        realm["defaultRole"] = json!({ "name": name });
    }
    let name = text(&realm["defaultRole"]["name"]).to_owned();
    if !has(&realm["roles"]["realm"], "name", &name) {
        // Exports from before Keycloak 13 have `defaultRoles`.
        let own =
            [list(&realm["defaultRoles"]), &[json!("offline_access"), json!("uma_authorization")]].concat();
        let parts = json!({ "realm": own, "client": { "account": ["manage-account", "view-profile"] } });
        add(&mut realm["roles"]["realm"], json!({ "name": name, "composites": parts }));
    }
    if !has(&realm["roles"]["client"]["account"], "name", "manage-account") {
        let parts = json!({ "client": { "account": ["manage-account-links"] } });
        add(
            &mut realm["roles"]["client"]["account"],
            json!({ "name": "manage-account", "composites": parts }),
        );
    }
    if !has(&realm["clients"], "clientId", "admin-cli") {
        let client =
            json!({ "clientId": "admin-cli", "publicClient": true, "directAccessGrantsEnabled": true });
        add(&mut realm["clients"], client);
    }
    if realm["clientScopes"].is_null() {
        // A client gets these mappers when its service account is made.
        let users = realm["users"].clone();
        for client in realm["clients"].as_array_mut().into_iter().flatten() {
            if !has(&users, "serviceAccountClientId", text(&client["clientId"])) {
                service_account_mappers().into_iter().for_each(|it| add(&mut client["protocolMappers"], it));
            }
        }
        realm["clientScopes"] = client_scopes();
        realm["defaultDefaultClientScopes"] =
            json!(["acr", "basic", "email", "profile", "roles", "web-origins"]);
        realm["defaultOptionalClientScopes"] =
            json!(["address", "microprofile-jwt", "offline_access", "phone"]);
    }
}

/// The targets of a mapper.
const ALL: &str = "access.token id.token userinfo.token";
const TOKENS: &str = "access.token id.token";
const ACCESS: &str = "access.token";

fn mapper(kind: &str, targets: &str, config: &[(&str, &str)]) -> Value {
    let targets = targets.split(' ').map(|it| (format!("{it}.claim"), json!("true")));
    let mut config = Map::from_iter(targets.chain(config.iter().map(|it| (it.0.into(), it.1.into()))));
    config.entry("userinfo.token.claim").or_insert("false".into());
    json!({ "protocolMapper": format!("oidc-{kind}-mapper"), "config": config })
}

pub(super) fn service_account_mappers() -> [Value; 3] {
    ["client_id", "clientHost", "clientAddress"]
        .map(|it| mapper("usersessionmodel-note", TOKENS, &[("user.session.note", it), ("claim.name", it)]))
}

fn client_scopes() -> Value {
    let user = |attribute: &str, claim: &str| {
        mapper("usermodel-attribute", ALL, &[("user.attribute", attribute), ("claim.name", claim)])
    };
    let roles = |of: &str, targets: &str, claim: &str| {
        mapper(&format!("usermodel-{of}-role"), targets, &[("claim.name", claim), ("multivalued", "true")])
    };
    let auth_time = [("user.session.note", "AUTH_TIME"), ("claim.name", "auth_time")];
    let profile = vec![
        user("username", "preferred_username"),
        user("firstName", "given_name"),
        user("lastName", "family_name"),
        user("locale", "locale"),
        mapper("full-name", ALL, &[]),
    ];
    let all_roles = vec![
        roles("realm", ACCESS, "realm_access.roles"),
        roles("client", ACCESS, "resource_access.${client_id}.roles"),
        mapper("audience-resolve", ACCESS, &[]),
    ];
    // Each has whether the claim `scope` names it.
    let all = [
        ("acr", false, vec![mapper("acr", TOKENS, &[])]),
        ("address", true, vec![]),
        ("basic", false, vec![mapper("usersessionmodel-note", TOKENS, &auth_time)]),
        ("email", true, vec![user("email", "email"), user("emailVerified", "email_verified")]),
        ("microprofile-jwt", true, vec![user("username", "upn"), roles("realm", TOKENS, "groups")]),
        ("offline_access", true, vec![]),
        ("phone", true, vec![user("phoneNumber", "phone_number")]),
        ("profile", true, profile),
        ("roles", false, all_roles),
        ("web-origins", false, vec![mapper("allowed-origins", ACCESS, &[])]),
    ];
    let scopes = all.map(|(name, is_named, mappers)| {
        json!({ "name": name, "attributes": { "include.in.token.scope": is_named }, "protocolMappers": mappers })
    });
    json!(scopes)
}
