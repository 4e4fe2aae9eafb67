//! The handshakes of the connections that a node opens. Kafka: `SslTransportLayer`, `SaslClientAuthenticator` and
//! `ExpiringCredentialRefreshingLogin`.

use alloc::{boxed::Box, collections::VecDeque, format, vec::Vec};
use core::time::Duration;

use super::Guarded;
use crate::{
    event::Event,
    flat::FlatMap,
    machine::{Channel, DisconnectReason, Effects, Input, NodeSetup, Outgoing},
    museum::{Bug, Museum},
    protocol::{
        Request,
        produce::Acks,
        security::{AuthenticateRequest, AuthenticateResponse},
    },
    rng::Rng,
    security::{AuthFailure, Certificate, ClientAuth, CredentialChange, Credentials, Mechanism},
    time::{Instant, Now, Timestamp},
    units::{CorrelationId, NodeId, NodeRole},
};

/// A connection, by its server and channel.
type Route = (NodeId, Channel);

/// Handshakes have correlation ids of their own, as in Kafka.
const FIRST_CORRELATION: u32 = 0x7000_0000;

#[derive(Clone, Debug)]
pub(super) struct ClientSide {
    links: FlatMap<Route, Link>,
    handshake_steps: u32,
    rng: Rng,
    /// When the present token was issued, by the monotonic clock.
    token: Option<Instant>,
    /// The certificate that the node shows to controllers.
    for_controllers: Certificate,
}

#[derive(Clone, Debug, Default)]
struct Link {
    handshake: Option<Handshake>,
    /// From when on the next request must wait for a new authentication.
    renews_at: Option<Instant>,
    /// The requests that wait for a handshake.
    held: Vec<Outgoing>,
    unanswered: VecDeque<CorrelationId>,
}

#[derive(Clone, Debug)]
struct Handshake {
    began: Instant,
    /// The last step, and its id.
    step: AuthenticateRequest,
    correlation: CorrelationId,
}

impl ClientSide {
    pub(super) fn new(setup: &NodeSetup, credentials: &Credentials) -> ClientSide {
        ClientSide {
            links: FlatMap::new(),
            handshake_steps: 0,
            rng: Rng::named(setup.seed, &format!("{}/sessions", setup.id)),
            token: None,
            for_controllers: credentials.certificate.clone(),
        }
    }

    pub(super) fn forget(&mut self, route: Route) {
        self.links.remove(&route);
    }

    pub(super) fn answered(&mut self, route: Route, correlation: CorrelationId) {
        if let Some(link) = self.links.get_mut(&route)
            && let Some(at) = link.unanswered.iter().position(|it| *it == correlation)
        {
            link.unanswered.drain(..=at);
        }
    }

    pub(super) fn changed(&mut self, change: &CredentialChange, now_has: &Credentials, museum: Museum) {
        // BUG(controller-link-keeps-old-certificate, KAFKA-13474): a new keystore does not reach the connections to the
        // controllers.
        let is_new = matches!(change, CredentialChange::Renew | CredentialChange::Issue(..));
        if !is_new || !museum.has(Bug::ControllerLinkKeepsOldCertificate) {
            let mut own = Credentials { certificate: self.for_controllers.clone(), ..now_has.clone() };
            own.apply(change);
            self.for_controllers = own.certificate;
        }
    }
}

impl Link {
    fn transmit(&mut self, mail: Outgoing, effects: &mut Effects) {
        if let Outgoing::Request { correlation, request, .. } = &mail
            && !matches!(&**request, Request::Produce(it) if it.acks == Acks::None)
        {
            self.unanswered.push_back(*correlation);
        }
        effects.mail.push(mail);
    }
}

impl Guarded {
    /// Sends a request of the node, or holds it until its connection is authenticated.
    pub(super) fn send(&mut self, now: Now, route: Route, mail: Outgoing, effects: &mut Effects) {
        let listener = self.setup.listener(self.id, route.0);
        if listener.is_open() {
            return effects.mail.push(mail);
        }
        let Some(link) = self.client.links.get_mut(&route) else {
            self.client.links.insert(route, Link { held: [mail].into(), ..Link::default() });
            let first = match (listener.tls, listener.sasl) {
                (None, Some(mechanism)) => AuthenticateRequest::Mechanism(mechanism),
                _ => AuthenticateRequest::Hello,
            };
            return self.ask(now, route, first, effects);
        };
        if link.handshake.is_none() && link.renews_at.is_none_or(|at| now.monotonic < at) {
            return link.transmit(mail, effects);
        }
        link.held.push(mail);
        self.renew_if_idle(now, route, effects);
    }

    /// Authenticates again if a request waits for that. The server reads the handshake only after its other responses.
    pub(super) fn renew_if_idle(&mut self, now: Now, route: Route, effects: &mut Effects) {
        let is_due =
            |link: &Link| link.handshake.is_none() && !link.held.is_empty() && link.unanswered.is_empty();
        if self.client.links.get(&route).is_some_and(is_due)
            && let Some(mechanism) = self.setup.listener(self.id, route.0).sasl
        {
            self.ask(now, route, AuthenticateRequest::Mechanism(mechanism), effects);
        }
    }

    fn ask(&mut self, now: Now, route: Route, step: AuthenticateRequest, effects: &mut Effects) {
        let Some(link) = self.client.links.get_mut(&route) else { return };
        self.client.handshake_steps = (self.client.handshake_steps + 1) % (1 << 27);
        let correlation = CorrelationId(FIRST_CORRELATION + self.client.handshake_steps);
        let began = link.handshake.as_ref().map_or(now.monotonic, |it| it.began);
        link.handshake = Some(Handshake { began, step: step.clone(), correlation });
        effects.request(route.0, route.1, correlation, Request::Authenticate(step));
    }

    /// Takes the server's answer to a step.
    pub(super) fn on_answer(
        &mut self,
        now: Now,
        route: Route,
        correlation: CorrelationId,
        answer: AuthenticateResponse,
        effects: &mut Effects,
    ) {
        let awaited = self.client.links.get(&route).and_then(|link| link.handshake.clone());
        let Some(Handshake { began, step, .. }) = awaited.filter(|it| it.correlation == correlation) else {
            return;
        };
        if let AuthenticateResponse::Accepted(lifetime) = answer {
            return self.accepted(now, route, lifetime, effects);
        }
        match self.next_step(now, route.0, &step, answer) {
            Ok(next) => self.ask(now, route, next, effects),
            Err(why) => {
                let ((server, channel), user) = (route, self.credentials.user().clone());
                let took = now.monotonic.since(began);
                effects.note(Event::AuthenticationFailed { server, user, why, took });
                self.client.forget(route);
                effects.mail.push(Outgoing::Disconnect { peer: server, channel });
                self.pass(
                    now,
                    Input::Disconnected { peer: server, channel, why: DisconnectReason::Closed },
                    effects,
                );
            }
        }
    }

    fn next_step(
        &mut self,
        now: Now,
        server: NodeId,
        last: &AuthenticateRequest,
        answer: AuthenticateResponse,
    ) -> Result<AuthenticateRequest, Box<AuthFailure>> {
        let (listener, own) = (self.setup.listener(self.id, server), &self.credentials);
        let user = own.user().clone();
        Ok(match (answer, last, listener.sasl) {
            (AuthenticateResponse::Refused(why), ..) => return Err(why),
            (AuthenticateResponse::Certificate(shown), ..) => {
                if let Some(fault) = shown.fault(&own.trusts, now.wall) {
                    let (shown, clock) = (*shown, now.wall);
                    return Err(AuthFailure::Certificate { of_server: true, shown, fault, clock }.into());
                }
                let is_to_controller =
                    self.id.role() == NodeRole::Broker && server.role() == NodeRole::Controller;
                let own = if is_to_controller { &self.client.for_controllers } else { &own.certificate };
                AuthenticateRequest::Certificate(
                    (listener.tls != Some(ClientAuth::None)).then(|| own.clone().into()),
                )
            }
            (AuthenticateResponse::Challenge(credential), ..) => {
                AuthenticateRequest::ScramProof(credential.version() == Some(own.password))
            }
            (_, AuthenticateRequest::Certificate(_), Some(mechanism)) => {
                AuthenticateRequest::Mechanism(mechanism)
            }
            (.., Some(Mechanism::Plain)) => AuthenticateRequest::Password(user, own.password),
            (.., Some(Mechanism::Scram(_))) => AuthenticateRequest::ScramUser(user),
            (.., Some(Mechanism::OAuthBearer)) => {
                self.refresh_token(now);
                let ends = self.client.token.ok_or(AuthFailure::NoToken)? + self.setup.token_lifetime;
                let millis = i64::try_from(ends.since(Instant::ZERO).as_millis()).unwrap_or(i64::MAX);
                AuthenticateRequest::Token(user, Timestamp(self.setup.epoch.0.saturating_add(millis)))
            }
            (.., None) => return Err(AuthFailure::WrongProtocol.into()),
        })
    }

    /// Kafka's client authenticates again after 85 to 95 percent of the session. It takes a lifetime of zero for none.
    fn accepted(&mut self, now: Now, route: Route, lifetime: Option<Duration>, effects: &mut Effects) {
        let lifetime = lifetime.filter(|it| !it.is_zero() && self.credentials.reauthenticates);
        let renews_in =
            lifetime.map(|it| (it / 1_000).saturating_mul(self.client.rng.between(850, 950) as u32));
        let Some(link) = self.client.links.get_mut(&route) else { return };
        (link.handshake, link.renews_at) = (None, renews_in.map(|it| now.monotonic + it));
        for mail in core::mem::take(&mut link.held) {
            link.transmit(mail, effects);
        }
    }

    /// Does what the client's thread has done until now: it gets a new token after 80 percent of the last one.
    pub(super) fn refresh_token(&mut self, now: Now) {
        if self.credentials.reaches_issuer {
            let period = (self.setup.token_lifetime / 5 * 4).as_nanos().max(1);
            let age = self.client.token.map_or(0, |issued| now.monotonic.since(issued).as_nanos() % period);
            self.client.token = Some(Instant(now.monotonic.0.saturating_sub(age as u64)));
        }
    }
}
