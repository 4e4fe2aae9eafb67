//! What the nodes get of a scenario's security.

use std::sync::Arc;

use trial_model::{
    security::{AccessSetup, AuthSetup, Certificate, Credentials, Mechanism, ScramCredential},
    time::Timestamp,
    units::{NodeId, NodeRole, UserName},
};

use super::is_named_by;
use crate::world::auth_setup;
use crate::{
    scenario::{Scenario, file::Verify, values::Shift},
    trace::names::VERIFY,
    world::{NodeSecurity, clock::EPOCH},
};

fn time(at: Shift) -> Timestamp {
    Timestamp(EPOCH.0 + at.nanos() / 1_000_000)
}

/// Gives the security of each node. It has none if the scenario has none.
pub(super) fn of_nodes(scenario: &Scenario) -> impl Fn(NodeId) -> Option<Box<NodeSecurity>> {
    let shared = auth_setup(scenario).map(|auth| (Arc::new(access_setup(scenario, &auth)), Arc::new(auth)));
    let clients = if shared.is_some() { scenario.all_clients() } else { Vec::new() };
    move |node| {
        let (security, (access, auth)) = scenario.topology.security.as_ref().zip(shared.clone())?;
        let user = match clients.iter().find(|it| it.id == node) {
            Some(client) => scenario.user_of(&scenario.workload[client.actor]).to_owned(),
            None if node == VERIFY => Verify::NAME.into(),
            None if node.role() == NodeRole::Client => return None,
            None => node.to_string(),
        };
        let expires = |name: &str| security.authorities.iter().find(|it| it.name == name)?.expires.map(time);
        let names = security.authority_names();
        let own: Vec<_> =
            security.certificates.iter().rev().filter(|it| is_named_by(scenario, node, &it.node)).collect();
        let issuer = own.iter().find_map(|it| it.issuer.as_deref()).unwrap_or(names[0]);
        let trusts = own.iter().find_map(|it| it.trusts.clone()).unwrap_or(vec![names[0].into()]);
        let credentials = Credentials {
            certificate: Certificate {
                subject: user.as_str().into(),
                issuer: issuer.into(),
                valid_from: own.iter().find_map(|it| it.valid_from).map(time),
                expires: own.iter().find_map(|it| it.expires).map(time),
                issuer_expires: expires(issuer),
            },
            trusts: trusts.iter().map(|it| it.as_str().into()).collect(),
            password: 1,
            reaches_issuer: true,
            reauthenticates: security.user(&user).and_then(|it| it.reauthenticates).unwrap_or(true),
        };
        let authorities = names.iter().map(|name| ((*name).into(), expires(name))).collect();
        Some(Box::new(NodeSecurity { access, auth, credentials, authorities }))
    }
}

fn access_setup(scenario: &Scenario, auth: &AuthSetup) -> AccessSetup {
    let listed = scenario.topology.security.iter().flat_map(|it| it.acls.iter().flatten());
    let mut credentials: Vec<(UserName, _, _)> = Vec::new();
    for hash in trial_model::security::ScramMechanism::ALL {
        if [auth.clients.sasl, auth.brokers.sasl].contains(&Some(Mechanism::Scram(hash))) {
            credentials.extend(
                auth.passwords
                    .iter()
                    .map(|(user, version)| (user.clone(), hash, ScramCredential::of(*version))),
            );
        }
    }
    AccessSetup {
        config: auth.config.clone(),
        acls: listed.flat_map(|it| it.in_model()).collect(),
        credentials,
    }
}
