//! What Apache Kafka's own servers cannot have of a scenario's security.

use trial_model::security::{Mechanism, SecurityProtocol};

use super::{
    Scenario,
    file::{Action, Actor, Fault},
    kafka_limits::{Refused, refused},
    names::MechanismName,
    security::Listener,
    values::{NodeKind, Selector},
};

const NO_TLS: &str = "on Kafka, TLS needs built-in clients, and with quotas their login";

fn rotates(fault: &Fault) -> bool {
    matches!(fault.act, Action::RotateCertificate(_) | Action::ChangeTruststore(_))
}

fn names_clients(node: &Selector) -> bool {
    matches!(
        node,
        Selector::Client(_)
            | Selector::Set(..)
            | Selector::Any(NodeKind::Clients)
            | Selector::All(NodeKind::Clients)
    )
}

impl Scenario {
    /// Whether some listener has TLS, and keeps it on Kafka.
    pub fn has_tls_on_kafka(&self) -> bool {
        let listeners = self.topology.security.as_ref().map(|it| it.listeners()).unwrap_or_default();
        let clients = listeners[0];
        let needs_login = clients.tls.is_some() && !clients.identifies() && self.quotas().next().is_some();
        listeners.iter().any(|it| it.tls.is_some()) && !self.starts_commands() && !needs_login
    }

    /// Leaves out TLS that Kafka cannot have, and the rotation of certificates. Where a certificate names the user, PLAIN
    /// does. Returns these parts.
    pub(super) fn leave_out_tls(&mut self) -> Vec<Refused> {
        if self.has_tls_on_kafka() {
            return Vec::new();
        }
        let Some(security) = self.topology.security.as_deref_mut() else { return Vec::new() };
        let (wanted, mut left_out) = (security.listeners(), Vec::new());
        let listeners = [
            ("clients", &mut security.clients),
            ("brokers", &mut security.brokers),
            ("controllers", &mut security.controllers),
        ];
        for ((key, listener), it) in listeners.into_iter().zip(wanted).filter(|(_, it)| it.tls.is_some()) {
            let mechanism = Some(MechanismName(it.sasl.unwrap_or(Mechanism::Plain)));
            *listener = it
                .identifies()
                .then(|| Listener { mechanism, ..Listener::of(SecurityProtocol::SaslPlaintext) });
            left_out.push(refused(&["topology", "security", key], format!("TLS for {key}"), NO_TLS));
        }
        if security.authorities.iter().all(|it| it.expires.is_none()) {
            security.authorities.clear();
        }
        let triggers = self
            .faults
            .iter()
            .flat_map(|it| [it.when.step.clone(), it.when.event.as_ref().and_then(|it| it.after.clone())]);
        let followed: Vec<String> = triggers.flatten().collect();
        if self.faults.extract_if(.., |it| rotates(it) && !followed.contains(&it.id)).count() > 0 {
            left_out.push(refused(&["faults"], "the rotation of certificates", NO_TLS));
        }
        left_out
    }

    /// The parts of its security that a run cannot do without.
    pub(super) fn impossible_security(&self) -> Vec<Refused> {
        let mut all = Vec::new();
        let [clients, brokers, controllers] =
            self.topology.security.as_ref().map(|it| it.listeners()).unwrap_or_default();
        let has_named_acls = self.acls().any(|it| it.user != "*");
        let needs_login = !clients.identifies() && self.quotas().next().is_some();
        let cannot_log_in = |it: &Actor| it.user().is_some() && (has_named_acls || it.is_program());
        if let Some(nth) = self.workload.iter().position(cannot_log_in).filter(|_| needs_login) {
            all.push(refused(
                &["workload", &nth.to_string()],
                "this user for quotas",
                "give the listener for clients SASL",
            ));
        }
        let Some(security) = &self.topology.security else { return all };
        let lacks_tls = !self.has_tls_on_kafka();
        if lacks_tls
            && (!security.certificates.is_empty()
                || security.authorities.iter().any(|it| it.expires.is_some()))
        {
            all.push(refused(&["topology", "security"], "certificates that differ or expire", NO_TLS));
        }
        let has_tls = [clients, brokers, controllers].iter().any(|it| it.tls.is_some());
        let servers_have = |tokens: bool| {
            [brokers.sasl, controllers.sasl]
                .into_iter()
                .flatten()
                .any(|it| (it == Mechanism::OAuthBearer) == tokens)
        };
        for (nth, fault) in self.faults.iter().enumerate() {
            let why = match &fault.act {
                Action::ExpireCertificate(_) | Action::ExpireAuthority(_) if lacks_tls => NO_TLS,
                _ if rotates(fault) && !has_tls => NO_TLS,
                Action::UsePassword(it) if !names_clients(&it.node) && servers_have(false) => {
                    "a real server keeps its password"
                }
                Action::StopIssuer(it) if !names_clients(&it.node) && servers_have(true) => {
                    "a real server makes its own tokens"
                }
                _ => continue,
            };
            all.push(refused(
                &["faults", &nth.to_string(), "do"],
                format!("the fault {} of `{}`", fault.act.name(), fault.id),
                why,
            ));
        }
        all
    }
}
