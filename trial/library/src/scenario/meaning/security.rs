//! Checks listeners, users, certificates and ACLs, and the faults and actions that change them.

use std::collections::BTreeSet;

use trial_model::{
    config::SecurityConfig,
    security::{ListenerSecurity, Mechanism},
};
use trial_sim::scenario::{
    file::Action,
    operations::set_password::SetPassword,
    security::{Acl, Security},
};

use super::{Checker, Problem, config, quotas::check_name, topology};
use crate::scenario::text::JsonLocation;

/// The largest number of users, of authorities, of entries of `certificates`, and of ACLs.
const MOST: usize = 5_000;

pub fn check(it: &mut Checker<'_>) {
    let scenario = it.scenario;
    let Some(security) = &scenario.topology.security else { return };
    let at = it.root.key("topology").key("security");
    if scenario.topology.has_zookeeper() {
        it.report_at(at, "`security` needs KRaft", "not with ZooKeeper");
    }
    if scenario.second_cluster.is_some() {
        it.report_at(at, "`security` needs a single cluster", "not with `second_cluster`");
    }
    let acls = security.acls.as_deref().unwrap_or_default();
    let counts = [
        ("users", security.users.len()),
        ("authorities", security.authorities.len()),
        ("certificates", security.certificates.len()),
        ("acls", acls.len()),
    ];
    if let Some((key, count)) = counts.into_iter().find(|(_, count)| *count > MOST) {
        return it.report_at(
            at.key(key),
            format!("`{key}` has at most {MOST} entries"),
            format!("these are {count}"),
        );
    }
    check_listeners(it, security, at);
    check_names(it, security.users.iter().map(|it| it.name.as_str()), at.key("users"));
    check_names(it, security.authorities.iter().map(|it| it.name.as_str()), at.key("authorities"));
    for (nth, certificate) in security.certificates.iter().enumerate() {
        let at = at.key("certificates").nth(nth);
        topology::needs_fixed_node(it, &certificate.node, at.key("node"));
        certificate.issuer.iter().for_each(|name| needs_authority(it, name, at.key("issuer")));
        needs_authorities(it, certificate.trusts.as_deref().unwrap_or_default(), at.key("trusts"));
    }
    for key in ["certificates", "authorities"].into_iter().filter(|key| at.key(key).nth(0).exists()) {
        needs(it, &format!("`{key}`"), TLS, at.key(key));
    }
    acls.iter().enumerate().for_each(|(nth, acl)| check_acl(it, acl, at.key("acls").nth(nth)));
    if security.token_lifetime().as_millis() < 100 {
        it.report_at(at.key("token_lifetime"), "a token cannot be so short-lived", "at least 100ms");
    }
    config::check(it, &security.config, at.key("config"), SecurityConfig::default());
}

fn check_listeners(it: &mut Checker<'_>, security: &Security, at: JsonLocation<'_>) {
    for (key, listener) in
        [("clients", security.clients), ("brokers", security.brokers), ("controllers", security.controllers)]
    {
        let Some(listener) = listener else { continue };
        let (at, protocol) = (at.key(key), listener.protocol.0);
        if listener.mechanism.is_some() && !protocol.has_sasl() {
            it.report_at(
                at.key("mechanism"),
                format!("{} has no SASL", protocol.name()),
                "needs SASL_SSL or SASL_PLAINTEXT",
            );
        }
        if listener.client_certificates == Some(true) && !protocol.has_tls() {
            it.report_at(
                at.key("client_certificates"),
                format!("{} has no TLS", protocol.name()),
                "needs SSL or SASL_SSL",
            );
        }
        if key == "controllers" && matches!(listener.mechanism.map(|it| it.0), Some(Mechanism::Scram(_))) {
            it.report_at(
                at.key("mechanism"),
                "Trial does not simulate SCRAM between controllers",
                "PLAIN or OAUTHBEARER",
            );
        }
    }
}

fn check_names<'a>(it: &mut Checker<'_>, names: impl Iterator<Item = &'a str>, at: JsonLocation<'_>) {
    let mut seen = BTreeSet::new();
    for (nth, name) in names.enumerate() {
        check_name(it, "name", Some(name), at.nth(nth));
        if !seen.insert(name) {
            it.report_at(at.nth(nth).key("name"), format!("`{name}` is listed twice"), "second time");
        }
    }
}

fn check_acl(it: &mut Checker<'_>, acl: &Acl, at: JsonLocation<'_>) {
    check_name(it, "user", Some(&acl.user), at);
    if let Some(name) = acl.user.strip_prefix("User:") {
        it.report_at(at.key("user"), "this is a principal, not a user", format!("write `{name}`"));
    } else if !["*", "ANONYMOUS"].contains(&acl.user.as_str()) {
        needs_user(it, &acl.user, at.key("user"));
    }
    let named = [("topic", &acl.topic), ("group", &acl.group), ("transactional_id", &acl.transactional_id)];
    named.iter().for_each(|(key, name)| check_name(it, key, name.as_deref(), at));
    if acl.allow.is_empty() && acl.deny.is_empty() {
        it.report_at(at, "this ACL has no operation", "needs `allow` or `deny`");
    }
    if !acl.cluster && named.iter().all(|(_, name)| name.is_none()) {
        it.report_at(
            at,
            "this ACL has no resource",
            "needs `topic`, `group`, `transactional_id` or `cluster`",
        );
    }
}

/// Checks `add_acl` and `remove_acl`.
pub fn check_change_of_acl(it: &mut Checker<'_>, acl: &Acl, at: JsonLocation<'_>) {
    if needs(it, "an ACL", ("", |_| true), at) {
        check_acl(it, acl, at);
    }
}

/// Checks `set_password`.
pub fn check_password(it: &mut Checker<'_>, set: &SetPassword, at: JsonLocation<'_>) {
    if !needs(it, "`set_password`", (" with SCRAM", |it| matches!(it.sasl, Some(Mechanism::Scram(_)))), at) {
        return;
    }
    needs_user(it, &set.user, at.key("user"));
    let used = it.scenario.topology.security.iter().flat_map(|it| it.listeners()).filter_map(|it| it.sasl);
    let used: BTreeSet<&str> =
        used.filter(|it| matches!(it, Mechanism::Scram(_))).map(Mechanism::name).collect();
    if !used.contains(set.mechanism().name()) {
        let label = format!("`mechanism` must be {}", Vec::from_iter(used).join(" or "));
        it.report_at(at, format!("no listener has passwords of {}", set.mechanism().name()), label);
    }
}

/// What a listener must have, in words and as a test.
type Feature = (&'static str, fn(&ListenerSecurity) -> bool);

const TLS: Feature = (" with TLS", |it| it.tls.is_some());

/// Checks a fault of credentials. Other faults pass.
pub fn check_fault(it: &mut Checker<'_>, action: &Action, at: JsonLocation<'_>) {
    let feature: Feature = match action {
        Action::ExpireCertificate(_)
        | Action::ExpireAuthority(_)
        | Action::RotateCertificate(_)
        | Action::ChangeTruststore(_) => TLS,
        Action::UsePassword(_) => {
            (" with PLAIN or SCRAM", |it| it.sasl.is_some_and(|it| it != Mechanism::OAuthBearer))
        }
        Action::StopIssuer(_) => (" with OAUTHBEARER", |it| it.sasl == Some(Mechanism::OAuthBearer)),
        _ => return,
    };
    if !needs(it, &format!("`{}`", action.name()), feature, at) {
        return;
    }
    match action {
        Action::ExpireAuthority(fault) => {
            fault.authority.iter().for_each(|name| needs_authority(it, name, at.key("authority")))
        }
        Action::RotateCertificate(fault) => {
            fault.issuer.iter().for_each(|name| needs_authority(it, name, at.key("issuer")))
        }
        Action::ChangeTruststore(fault) => needs_authorities(it, &fault.trusts, at.key("trusts")),
        _ => {}
    }
}

/// Reports `what` unless the scenario has a listener with this feature. Returns whether it has one.
fn needs(it: &mut Checker<'_>, what: &str, (with, has): Feature, at: JsonLocation<'_>) -> bool {
    let is_there = it.scenario.topology.security.as_ref().is_some_and(|it| it.listeners().iter().any(has));
    if !is_there {
        let problem =
            Problem::new(format!("{what} needs `topology.security`{with}"), at.bytes(), "has no effect");
        it.report(problem.with_help("docs/guides/security.md has examples".to_string()));
    }
    is_there
}

fn needs_user(it: &mut Checker<'_>, name: &str, at: JsonLocation<'_>) {
    let servers: Vec<String> = it.scenario.servers().map(|it| it.to_string()).collect();
    let mut users = it.scenario.users();
    users.extend(servers.iter().map(String::as_str));
    if !name.is_empty() && !users.contains(name) {
        let help = it.suggest(name, users).unwrap_or("list it in `topology.security.users`".into());
        it.report(
            Problem::new(format!("there is no user `{name}`"), at.bytes(), "unknown user").with_help(help),
        );
    }
}

fn needs_authorities(it: &mut Checker<'_>, names: &[String], at: JsonLocation<'_>) {
    names.iter().enumerate().for_each(|(nth, name)| needs_authority(it, name, at.nth(nth)));
}

fn needs_authority(it: &mut Checker<'_>, name: &str, at: JsonLocation<'_>) {
    let known = it.scenario.topology.security.as_ref().map(|it| it.authority_names()).unwrap_or_default();
    if !known.contains(&name) {
        let help = it.suggest(name, known).unwrap_or("list it in `topology.security.authorities`".into());
        it.report(
            Problem::new(format!("there is no authority `{name}`"), at.bytes(), "unknown authority")
                .with_help(help),
        );
    }
}
