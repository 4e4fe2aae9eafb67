//! Does a handshake fail only for a reason that the installed credentials show? (`SEC-Rotation`)

use std::collections::BTreeMap;

use trial_model::{
    event::{Event, EventKind},
    security::{AuthFailure, Credentials, Mechanism, PasswordVersion, ScramMechanism},
    time::Instant,
    units::{NodeId, Offset, UserName},
};

use super::{Check, Finding, Found, Hears, Name, Scene, Violation, declare};
use crate::state::Lookup;

declare! {
    safety(valid_credentials_are_accepted, "SEC-Rotation");
    about "A handshake fails only if a certificate, a truststore, a password or a token that its nodes had meanwhile was not valid. So no rotation, renewal or restart in the right order gives an error.";
    judged_by Check: ValidCredentialsAreAccepted::default();
    leads_to [brokers_are_unfenced metadata_converges partitions_have_leaders isr_is_full];
    relies_on Cluster;
    finds ValidCredentialsRefused "{node} fails to authenticate with valid credentials" as UsedOldCredentials;
}

#[derive(Default)]
struct ValidCredentialsAreAccepted {
    /// All credentials of each node, each with its beginning.
    installed: Lookup<NodeId, Vec<(Instant, Credentials)>>,
    /// The committed passwords of SCRAM, by the offset of their records.
    passwords: BTreeMap<(UserName, ScramMechanism, Offset), Option<PasswordVersion>>,
}

impl ValidCredentialsAreAccepted {
    /// The credentials that a node has had since then.
    fn since(&self, node: NodeId, from: Instant) -> impl Iterator<Item = &Credentials> + Clone {
        let all = self.installed.get(&node).map_or(&[][..], Vec::as_slice);
        all[all.partition_point(|(at, _)| *at < from).saturating_sub(1)..].iter().map(|(_, it)| it)
    }

    fn is_true(
        &self,
        scene: Scene<'_>,
        server: NodeId,
        user: &UserName,
        why: &AuthFailure,
        from: Instant,
    ) -> bool {
        let (mut own, other) = (self.since(scene.node, from), self.since(server, from));
        match why {
            AuthFailure::Certificate { of_server, shown, fault, clock } => {
                let (mut owner, mut judge) = if *of_server { (other, own) } else { (own, other) };
                owner.any(|it| it.certificate == *shown)
                    && judge.any(|it| shown.fault(&it.trusts, *clock) == Some(*fault))
            }
            AuthFailure::WrongPassword(applied) => {
                let Some(security) = &scene.setup.security else { return false };
                let wanted = match security.listener(scene.node, server).sasl {
                    Some(Mechanism::Scram(hash)) => {
                        let mut known = self
                            .passwords
                            .range((user.clone(), hash, Offset::ZERO)..(user.clone(), hash, *applied));
                        known.next_back().and_then(|(_, version)| *version)
                    }
                    _ => security.passwords.get(user).copied(),
                };
                // A server that has not read the first password of a user yet is too early.
                wanted.is_some() && own.any(|it| Some(it.password) != wanted)
            }
            // A token also ends by a wrong clock or on a slow way. `sessions_end` judges its time.
            AuthFailure::TokenExpired => true,
            AuthFailure::TooSoon(after) => after.as_secs() == 0,
            AuthFailure::NoToken => own.any(|it| !it.reaches_issuer),
            AuthFailure::NoCertificate | AuthFailure::WrongProtocol => false,
        }
    }
}

impl Check for ValidCredentialsAreAccepted {
    fn hears(&self) -> Hears {
        let after =
            &[EventKind::CredentialsInstalled, EventKind::PasswordChanged, EventKind::AuthenticationFailed];
        Hears { after, ..Hears::default() }
    }

    fn after(&mut self, scene: Scene<'_>, event: &Event, found: &mut Found) {
        match event {
            Event::CredentialsInstalled { credentials } => {
                self.installed.entry(scene.node).or_default().push((scene.at, (**credentials).clone()));
            }
            Event::PasswordChanged { user, mechanism, version, at, .. } => {
                self.passwords.insert((user.clone(), *mechanism, *at), *version);
            }
            // A program shows what it likes.
            Event::AuthenticationFailed { server, user, why, took }
                if !scene.setup.programs.contains(&scene.node) =>
            {
                // The node has measured the time on a clock that may drift.
                let from = Instant(scene.at.0.saturating_sub(2 * took.as_nanos() as u64));
                if !self.is_true(scene, *server, user, why, from) {
                    found.report(INFO.name, |n| {
                        let what = format!("failed to authenticate at {}: {why}", Name(n, *server));
                        let but = "what both nodes have installed is valid".into();
                        Violation::of(Finding::ValidCredentialsRefused, n, scene.node, what, but)
                            .naming([*server])
                    });
                }
            }
            _ => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use trial_model::{
        security::{Certificate, CertificateFault},
        time::Timestamp,
    };

    use super::*;
    use crate::testing::*;

    #[test]
    fn only_an_installed_certificate_may_be_the_reason() {
        let new = Certificate {
            subject: "broker-1".into(),
            issuer: "ca".into(),
            valid_from: None,
            expires: None,
            issuer_expires: None,
        };
        let old = Certificate { expires: Some(Timestamp(5)), ..new.clone() };
        for (installed, fired) in [(old.clone(), 0), (new, 1)] {
            let mut bench = Bench::secure(INFO.name);
            let trusts = vec!["ca".into()];
            let it = Credentials {
                certificate: installed,
                trusts,
                password: 1,
                reaches_issuer: true,
                reauthenticates: true,
            };
            for node in [b(1), c(1)] {
                bench.say(node, Event::CredentialsInstalled { credentials: Box::new(it.clone()) });
            }
            let (shown, fault) = (old.clone(), CertificateFault::Expired);
            let why =
                Box::new(AuthFailure::Certificate { of_server: false, shown, fault, clock: Timestamp(5) });
            bench.say(
                b(1),
                Event::AuthenticationFailed {
                    server: c(1),
                    user: "broker-1".into(),
                    why,
                    took: Duration::ZERO,
                },
            );
            assert_eq!(bench.fired(), fired);
        }
    }
}
