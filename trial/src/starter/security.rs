//! Writes the `security` of a scenario for a cluster that the user already runs.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Value, json};
use trial_model::security::{
    Acl, ClientAuth, Mechanism, PatternType, Permission, ResourceType, SecurityProtocol,
};
use trial_serve::existing::ExistingSecurity;

use super::existing::{fields, filled, line, object};
use crate::report::words::counted;

/// So many users and so many ACLs are written. A scenario may have a few more.
const MOST: usize = 4_000;
const SAMPLE: &str = "sample";

/// The user of the small workload, if it needs one.
pub(super) fn sample_user(security: &ExistingSecurity) -> Option<&'static str> {
    let clients = security.listeners[0].as_ref().filter(|_| security.has_authorizer)?;
    (clients.protocol.has_sasl() || clients.protocol.has_tls() && clients.client_auth != ClientAuth::None)
        .then_some(SAMPLE)
}

/// The user of an ACL and the key of its resource, if a scenario can have it. It has no hosts.
fn fitted(acl: &Acl) -> Option<(&str, &'static str)> {
    let key = match acl.resource.kind {
        ResourceType::Topic => "topic",
        ResourceType::Group => "group",
        ResourceType::TransactionalId => "transactional_id",
        ResourceType::Cluster => "cluster",
        _ => return None,
    };
    let user =
        acl.principal.as_str().strip_prefix("User:").filter(|it| !it.is_empty() && !it.starts_with("User:"));
    user.filter(|_| acl.host.as_str() == "*" || acl.permission == Permission::Allow).map(|user| (user, key))
}

/// Remarks on what a scenario cannot have.
pub(super) fn notes(security: &ExistingSecurity) -> Vec<String> {
    let (kept, others): (Vec<&Acl>, Vec<_>) = security.acls.iter().partition(|it| fitted(it).is_some());
    let of_hosts = kept.iter().filter(|it| it.host.as_str() != "*").count();
    let has_scram = security.listeners[2]
        .iter()
        .flat_map(|it| it.mechanisms.first())
        .any(|it| matches!(it, Mechanism::Scram(_)));
    let notes = [
        (of_hosts > 0, format!("{} for single hosts: here for all", counted(of_hosts, "ACL"))),
        (
            !others.is_empty(),
            format!(
                "{} left out: about delegation tokens, users, or denied hosts",
                counted(others.len(), "ACL")
            ),
        ),
        (
            kept.len().max(security.users.len()) > MOST,
            format!("only the first {MOST} users and ACLs are taken"),
        ),
        (has_scram, "PLAIN stands for SCRAM between the controllers".into()),
        (
            security.has_authorizer && security.acls.is_empty(),
            "the ACLs of the cluster are not known: put them into `acls`".into(),
        ),
    ];
    notes.into_iter().filter(|it| it.0).map(|it| it.1).collect()
}

/// The parts of the summary.
pub(super) fn summary(security: &ExistingSecurity) -> impl Iterator<Item = String> {
    let protocol =
        security.listeners[0].as_ref().map(|it| it.protocol).filter(|it| *it != SecurityProtocol::Plaintext);
    protocol
        .map(|it| it.name().into())
        .into_iter()
        .chain(security.has_authorizer.then(|| counted(security.acls.len(), "ACL")))
}

pub(super) fn write(out: &mut String, security: &ExistingSecurity, brokers: u32, controllers: u32) {
    line(
        out,
        2,
        "// A scenario has no secrets. Every node has a valid certificate and password, until a fault takes them.",
    );
    line(out, 2, "\"security\": {");
    for (key, listener) in ["clients", "brokers", "controllers"].into_iter().zip(&security.listeners) {
        let Some(listener) = listener.as_ref().filter(|it| it.protocol != SecurityProtocol::Plaintext) else {
            continue;
        };
        let mechanism = listener
            .mechanisms
            .first()
            .filter(|it| key != "controllers" || !matches!(it, Mechanism::Scram(_)));
        let is_mutual = listener.client_auth != ClientAuth::None;
        let differs = listener.protocol.has_tls() && is_mutual == listener.protocol.has_sasl();
        let all = [
            Some(("protocol", json!(listener.protocol.name()))),
            mechanism.map(|it| ("mechanism", json!(it.name()))),
            differs.then(|| ("client_certificates", json!(is_mutual))),
        ];
        line(out, 3, &format!("\"{key}\": {{ {} }},", fields(all.into_iter().flatten())));
    }
    let acls = || security.acls.iter().filter_map(|acl| Some((acl, fitted(acl)?))).take(MOST);
    let mut users: BTreeSet<&str> =
        acls().map(|(_, (user, _))| user).filter(|it| !["*", "ANONYMOUS"].contains(it)).collect();
    let room = MOST.saturating_sub(users.len());
    users.extend(security.users.iter().map(String::as_str).take(room));
    // Its ACL is written even if no entry of the workload has this user.
    users.extend(sample_user(security));
    if !users.is_empty() {
        filled(
            out,
            3,
            "\"users\": [",
            "",
            users.iter().map(|it| format!("{{ \"name\": {} }}", json!(it))),
            "],",
        );
    }
    if security.has_authorizer {
        let mut grouped: BTreeMap<_, BTreeSet<&str>> = BTreeMap::new();
        for (acl, (user, key)) in acls() {
            grouped
                .entry((user, key, acl.resource.name.as_str(), acl.pattern, acl.permission))
                .or_default()
                .insert(acl.operation.name());
        }
        line(out, 3, "\"acls\": [");
        for ((user, key, name, pattern, permission), operations) in grouped {
            let all = [
                ("user", json!(user)),
                (if permission == Permission::Allow { "allow" } else { "deny" }, json!(operations)),
            ];
            let resource = (key, if key == "cluster" { Value::Bool(true) } else { json!(name) });
            let prefixed = (pattern == PatternType::Prefixed).then_some(("prefixed", Value::Bool(true)));
            line(out, 4, &format!("{{ {} }},", fields(all.into_iter().chain([resource]).chain(prefixed))));
        }
        line(out, 4, "// For the small workload. Give its entries one of your users to try its ACLs.");
        let user = sample_user(security).unwrap_or("ANONYMOUS");
        line(
            out,
            4,
            &format!(
                r#"{{ "user": "{user}", "allow": ["All"], "topic": "*", "group": "*", "transactional_id": "*" }}"#
            ),
        );
        line(out, 3, "],");
    }
    let mut config = security.config.clone();
    if let Some(users) = config.get_mut("super.users") {
        // Here the user of a server is its name.
        users.extend(
            (1..=brokers)
                .map(|it| format!(";User:broker-{it}"))
                .chain((1..=controllers).map(|it| format!(";User:controller-{it}"))),
        );
    }
    if !config.is_empty() {
        object(out, 3, "config", &config);
    }
    line(out, 2, "},");
}
