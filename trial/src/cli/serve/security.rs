//! The security of a served cluster: from `--secure`, or from the scenario.

use std::{path::Path, sync::Arc};

use serde_json::{Value, json};
use trial_model::{
    config::SecurityConfig,
    security::{ClientAuth, SecurityProtocol},
};
use trial_serve::{Layout, Secure, Security, SecuritySettings, secure_option};

use super::{Exit, Output, ServerArgs};
use crate::scenario::Scenario;

/// The key and the value of a `--set` or `--config` that is meant for `--secure`.
pub fn setting<'a>(place: &ServerArgs, text: &'a str) -> Option<(&'a str, &'a str)> {
    text.split_once('=').filter(|(key, _)| place.secure.is_some() && SecuritySettings::is_about_security(key))
}

/// Gives `layout` its security, if one is wanted. `--secure` wins over the scenario.
pub fn put(
    layout: &mut Layout,
    scenario: &Scenario,
    place: &ServerArgs,
    data: &Path,
    output: &mut Output,
) -> Result<Option<Arc<Security>>, Exit> {
    let texts = place.config.iter().chain(place.set.iter().map(|it| &it.1));
    let changes = texts.filter_map(|it| setting(place, it)).collect();
    let (wanted, source) = match &place.secure {
        Some(how) => (Some(secure_option(how, changes)), "--secure"),
        None => (of_scenario(scenario).map(Ok), "topology.security"),
    };
    let Some(wanted) = wanted else { return Ok(None) };
    let notes = wanted.and_then(|(wanted, notes)| layout.secure(&wanted, data).map(|()| notes));
    let notes = notes.map_err(|why| output.fail(Exit::Usage, &format!("{source}: {why}")))?;
    notes.iter().for_each(|note| output.note(&format!("note: {source}: {note}\n")));
    Ok(layout.security.clone())
}

/// The listener for clients, the users and the ACLs of a scenario, with a super user `admin`, and notes on the rest.
fn of_scenario(scenario: &Scenario) -> Option<(Secure, Vec<String>)> {
    let security = scenario.topology.security.as_ref()?;
    let (listener, config) = (security.listeners()[0], scenario.security_config());
    let protocol = security.clients.map_or(SecurityProtocol::Plaintext, |it| it.protocol.0);
    let keys = SecurityConfig::KEYS.iter().filter_map(|it| Some((it.name, config.get(it.name)?)));
    let settings =
        keys.chain(listener.sasl.map(|it| ("sasl.enabled.mechanisms", it.name().to_owned()))).chain([
            ("security.protocol", protocol.name().to_owned()),
            (
                "ssl.client.auth",
                if listener.tls == Some(ClientAuth::Required) { "required" } else { "none" }.to_owned(),
            ),
            ("super.users", format!("{};User:admin", config.super_users.0)),
        ]);
    let users = scenario.users().into_iter().filter(|it| *it != "admin");
    let wanted = Secure {
        settings: settings.collect(),
        users: std::iter::once("admin").chain(users).map(str::to_owned).collect(),
        acls: security.acls.iter().flatten().flat_map(|it| it.in_model()).collect(),
    };
    let simulated = [
        ("brokers", security.brokers.is_some()),
        ("controllers", security.controllers.is_some()),
        ("authorities", !security.authorities.is_empty()),
        ("certificates", !security.certificates.is_empty()),
        ("token_lifetime", security.token_lifetime.is_some()),
    ];
    let notes = simulated
        .iter()
        .filter(|it| it.1)
        .map(|(key, _)| format!("`{key}` has an effect only in a simulation"));
    Some((wanted, notes.collect()))
}

/// `facts` with what a test needs to connect.
pub fn facts(security: Option<&Security>, mut facts: Value) -> Value {
    if let Some(Security { listener, listener_name, made: (users, folder), .. }) = security {
        facts["security"] = json!({ "protocol": listener.protocol.name(), "listener": listener_name, "users": users, "folder": folder });
    }
    facts
}
