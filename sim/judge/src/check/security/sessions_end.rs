//! Is nothing served after the end of a session? (`SEC-SessionEnds`)

use std::time::Duration;

use trial_model::{
    event::{Event, EventKind},
    units::NodeId,
};

use super::{Check, Finding, Found, Hears, Name, Scene, Violation, declare};
use crate::state::Lookup;

declare! {
    safety(sessions_end, "SEC-SessionEnds");
    about "A session of SASL ends with its token, or after connections.max.reauth.ms. A server reads no request of it after that (KIP-368).";
    judged_by Check: SessionsEnd::default();
    leads_to [];
    relies_on Nothing;
    finds SessionOutlivesItsEnd "{node} serves a session after its end" as KeptEndedSession;
}

#[derive(Default)]
struct SessionsEnd {
    /// How long the session of each connection may last, by its server.
    limits: Lookup<(NodeId, u64), Duration>,
}

impl Check for SessionsEnd {
    fn hears(&self) -> Hears {
        Hears { after: &[EventKind::Authenticated, EventKind::SessionUsed], ..Hears::default() }
    }

    fn after(&mut self, scene: Scene<'_>, event: &Event, found: &mut Found) {
        let Some(security) = &scene.setup.security else { return };
        match *event {
            Event::Authenticated { client, connection, token_left, .. }
                if security.listener(client, scene.node).sasl.is_some() =>
            {
                let by_token = token_left.map(|left| Duration::from_millis(left.try_into().unwrap_or(0)));
                let by_setting = Some(security.config.connections_max_reauth_ms).filter(|it| !it.is_zero());
                self.limits.extend(
                    by_token.into_iter().chain(by_setting).min().map(|it| ((scene.node, connection), it)),
                );
            }
            Event::SessionUsed { client, connection, age } => {
                let Some(limit) = self.limits.get(&(scene.node, connection)).filter(|limit| age >= **limit)
                else {
                    return;
                };
                found.report(INFO.name, |n| {
                    let what =
                        format!("served {} {} ms after its authentication", Name(n, client), age.as_millis());
                    let but = format!("its session had {} ms", limit.as_millis());
                    Violation::of(Finding::SessionOutlivesItsEnd, n, scene.node, what, but)
                });
            }
            _ => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::*;

    #[test]
    fn a_session_ends_with_its_token() {
        for (token_left, fired) in [(None, 0), (Some(1_001), 0), (Some(1_000), 1), (Some(-5), 1)] {
            let (mut bench, client, principal) =
                (Bench::secure(INFO.name), NodeId::client(1), "User:ann".into());
            bench.say(
                b(1),
                Event::Authenticated { client, connection: 7, principal, token_left, lifetime: None },
            );
            bench.say(b(1), Event::SessionUsed { client, connection: 7, age: Duration::from_secs(1) });
            assert_eq!(bench.fired(), fired, "{token_left:?}");
        }
    }
}
