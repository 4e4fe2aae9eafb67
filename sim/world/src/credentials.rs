//! The credentials on a node's machine. They outlast its processes.

use std::{collections::BTreeMap, sync::Arc};

use trial_model::{
    command::NodeCommand,
    security::{AccessSetup, AuthSetup, CredentialChange, Credentials, PasswordVersion},
    time::Timestamp,
    units::{AuthorityName, NodeId, UserName},
};

use super::{World, director::Control};
use trial_model::config::TextSetting;
use trial_scenario::{Scenario, file::Verify, own_nodes::BuiltInClients};
use trial_trace::clock::EPOCH;

/// What a node of a cluster with security starts with.
#[derive(Clone, Debug)]
pub struct NodeSecurity {
    /// The settings, and the first ACLs and passwords.
    pub access: Arc<AccessSetup>,
    /// The listeners.
    pub auth: Arc<AuthSetup>,
    /// What its next process reads.
    pub credentials: Credentials,
    /// All authorities, each with its end.
    pub authorities: Vec<(AuthorityName, Option<Timestamp>)>,
}

impl World {
    /// Changes the credentials of a node. With `on_restart`, a process that runs keeps those that it has. An authority
    /// without a name is the first one.
    pub(super) fn change_credentials(
        &mut self,
        node: NodeId,
        mut change: CredentialChange,
        on_restart: bool,
    ) {
        let index = self.index_of(node);
        let Some(own) = &mut self.slots[index].security else { return };
        if let CredentialChange::ExpireAuthority(name, ends) | CredentialChange::Issue(name, ends) =
            &mut change.clone()
            && let Some((name, known)) =
                own.authorities.iter_mut().find(|it| it.0 == *name || name.is_empty())
        {
            change = match change {
                CredentialChange::Issue(..) => CredentialChange::Issue(name.clone(), *known),
                _ => {
                    *known = *ends;
                    CredentialChange::ExpireAuthority(name.clone(), *ends)
                }
            };
        }
        own.credentials.apply(&change);
        if !on_restart {
            self.apply(Control::Tell(node, NodeCommand::ChangeCredentials(change)));
        }
    }

    /// What an operator does once faults are over: every node gets a certificate that does not end, trusts all authorities,
    /// and has the password that the servers have. `changed` are the passwords that operators have set.
    pub(super) fn mend_credentials(&mut self, changed: &BTreeMap<UserName, PasswordVersion>) {
        for index in 0..self.slots.len() {
            let (node, Some(own)) = (self.slots[index].id, &self.slots[index].security) else { continue };
            let user = own.credentials.user();
            let password = changed.get(user).or(own.auth.passwords.get(user)).copied().unwrap_or(1);
            let names: Vec<AuthorityName> = own.authorities.iter().map(|it| it.0.clone()).collect();
            let issuer = own.credentials.certificate.issuer.clone();
            let (certificate, trusts) =
                (CredentialChange::Issue(issuer.clone(), None), CredentialChange::Trust(names));
            for change in [
                CredentialChange::ExpireAuthority(issuer, None),
                certificate,
                trusts,
                CredentialChange::Password(password),
            ] {
                self.change_credentials(node, change, false);
            }
        }
    }
}

/// The listeners. `None` if the scenario has no security.
pub fn auth_setup(scenario: &Scenario) -> Option<AuthSetup> {
    let security = scenario.topology.security.as_ref()?;
    let ([clients, brokers, controllers], mut config) = (security.listeners(), scenario.security_config());
    if scenario.verify.is_some() {
        config.super_users = TextSetting(format!("{};User:{}", config.super_users.0, Verify::NAME).into());
    }
    let users =
        scenario.users().into_iter().map(str::to_owned).chain(scenario.servers().map(|it| it.to_string()));
    let BuiltInClients { setup, auditor, prober } = BuiltInClients::NODES;
    Some(AuthSetup {
        config,
        clients,
        brokers,
        controllers,
        passwords: users
            .map(|user| (user.as_str().into(), security.user(&user).map_or(1, |it| it.password)))
            .collect(),
        token_lifetime: security.token_lifetime(),
        epoch: EPOCH,
        exempt: [setup, auditor, prober].into_iter().collect(),
        trusts_servers: !security.config.contains_key("super.users"),
    })
}
