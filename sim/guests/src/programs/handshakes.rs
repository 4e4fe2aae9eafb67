//! Real TLS and SASL on one connection of a program to a broker. The cryptography ends at the program's machine. Each step
//! travels to the broker as it does for the model's clients, and the broker decides.

use std::io::{Read, Write};

use bytes::{Bytes, BytesMut};
use trial_model::{
    event::Event,
    protocol::security::{AuthenticateRequest, AuthenticateResponse},
    security::{AuthFailure, Certificate, ClientAuth, ListenerSecurity, ScramMechanism},
    time::{Instant, Now},
    units::{NodeId, UserName},
};
use trial_secure::{Claim, Decision, Received, SaslServer, rustls::ServerConnection, simulated, tls};

use super::keys::Keys;

/// The handshakes of one connection.
pub struct Handshakes {
    broker: NodeId,
    /// The names in the broker's certificate.
    hosts: Vec<String>,
    tls: Tls,
    /// The broker's certificate, and what the program has sent in the handshake of TLS.
    opened: Option<(Certificate, Vec<u8>)>,
    client_auth: ClientAuth,
    sasl: Option<SaslServer>,
    /// The user that the program has named in SASL, with the hash of SCRAM.
    claimed: Option<(UserName, Option<ScramMechanism>)>,
    /// When the present handshake began, on the program's clock.
    began: Option<Instant>,
    /// The next step for the broker.
    pub step: Option<AuthenticateRequest>,
    /// The bytes for the program.
    pub output: Vec<u8>,
}

enum Tls {
    None,
    /// The broker's certificate is not known yet. The program has sent these bytes.
    Opening(Vec<u8>),
    /// The broker shows this certificate, until the program has accepted it.
    Session(Box<ServerConnection>, Option<Certificate>),
}

/// Why a connection ends.
pub enum Refusal {
    /// The program does not speak the protocol. This is the end of a sentence about it.
    Broken(String),
    /// Its authentication has failed.
    Failed(Box<Event>),
    /// A fault closes it.
    Injected,
}

impl From<String> for Refusal {
    fn from(why: String) -> Refusal {
        Refusal::Broken(why)
    }
}

impl Handshakes {
    pub fn new(broker: NodeId, listener: ListenerSecurity, hosts: Vec<String>) -> Handshakes {
        Handshakes {
            broker,
            hosts,
            tls: if listener.tls.is_some() { Tls::Opening(Vec::new()) } else { Tls::None },
            opened: None,
            client_auth: listener.tls.unwrap_or_default(),
            sasl: listener.sasl.map(|mechanism| SaslServer::new(vec![mechanism])),
            claimed: None,
            began: None,
            step: None,
            output: Vec::new(),
        }
    }

    /// Takes bytes of the program. `plain` gets what they say.
    pub fn take(
        &mut self,
        mut bytes: &[u8],
        plain: &mut BytesMut,
        keys: Option<&Keys>,
        now: Now,
    ) -> Result<(), Refusal> {
        let (session, shown) = match &mut self.tls {
            Tls::None => {
                plain.extend_from_slice(bytes);
                return Ok(());
            }
            Tls::Opening(sent) if sent.is_empty() && bytes.first() != Some(&tls::FIRST_BYTE) => {
                return Err("it does not speak TLS, which the listener wants".to_owned().into());
            }
            Tls::Opening(sent) => {
                if sent.is_empty() {
                    (self.step, self.began) = (Some(AuthenticateRequest::Hello), Some(now.monotonic));
                }
                sent.extend_from_slice(bytes);
                return Ok(());
            }
            Tls::Session(session, shown) => (session, shown),
        };
        self.opened.iter_mut().filter(|_| shown.is_some()).for_each(|it| it.1.extend_from_slice(bytes));
        while session.read_tls(&mut bytes).is_ok_and(|read| read > 0) {
            let processed = session.process_new_packets();
            while session.write_tls(&mut self.output).is_ok_and(|written| written > 0) {}
            let mut text = match processed {
                Ok(state) => vec![0; state.plaintext_bytes_to_read()],
                Err(error) => {
                    let judged = |shown: Certificate| Some((shown.fault(keys?.trusts(), now.wall)?, shown));
                    let Some((fault, shown)) = shown.take().and_then(judged) else {
                        return Err(format!("TLS fails: {error}. The folder {{security}} has ca.pem, and the settings of clients").into());
                    };
                    return Err(self.failed(
                        AuthFailure::Certificate { of_server: true, shown, fault, clock: now.wall },
                        keys,
                        now,
                    ));
                }
            };
            plain.extend(session.reader().read_exact(&mut text).map(|()| text).unwrap_or_default());
            if bytes.is_empty() {
                break;
            }
        }
        if !session.is_handshaking() && shown.take().is_some() {
            self.step = Some(AuthenticateRequest::Certificate(
                keys.and_then(|it| it.shown_in(session)).map(Box::new),
            ));
        }
        Ok(())
    }

    /// Hands a frame to the program.
    pub fn send(&mut self, frame: &[u8]) {
        let Tls::Session(session, _) = &mut self.tls else { return self.output.extend_from_slice(frame) };
        // The session has no limit, and writes to memory.
        let _ = session.writer().write_all(frame);
        while session.write_tls(&mut self.output).is_ok_and(|written| written > 0) {}
    }

    /// Whether SASL must see this frame only after all earlier requests have their responses.
    pub(crate) fn wants_silence(&self, frame: &[u8]) -> bool {
        self.sasl.as_ref().is_some_and(|it| it.user().is_none() || frame.starts_with(&[0, 17]))
    }

    /// Whether a frame is a request for the broker. Otherwise it belongs to SASL.
    pub fn passes(&mut self, frame: &Bytes, now: Now) -> Result<bool, Refusal> {
        let Some(sasl) = &mut self.sasl else { return Ok(true) };
        let received = sasl.receive(frame);
        self.began = self
            .began
            .or(Some(now.monotonic))
            .filter(|_| !matches!(received, Received::Serve) || sasl.user().is_none());
        self.carry_out(received)
    }

    fn carry_out(&mut self, received: Received) -> Result<bool, Refusal> {
        match received {
            Received::Serve => return Ok(true),
            Received::Send(frame) => self.send(&frame),
            Received::Close(frame, why) => {
                frame.iter().for_each(|frame| self.send(frame));
                return Err(why.into());
            }
            Received::Claim(claim) => self.step = Some(self.step_of(claim)),
        }
        Ok(false)
    }

    fn step_of(&mut self, claim: Claim) -> AuthenticateRequest {
        let (step, claimed) = match claim {
            Claim::Mechanism(mechanism) => return AuthenticateRequest::Mechanism(mechanism),
            Claim::ScramProof(is_right, _) => return AuthenticateRequest::ScramProof(is_right),
            Claim::ScramUser(user, hash) => {
                (AuthenticateRequest::ScramUser(user.clone()), (user, Some(hash)))
            }
            Claim::Token(user, valid) => (AuthenticateRequest::Token(user.clone(), valid.end), (user, None)),
            Claim::Password(user, text) => (
                AuthenticateRequest::Password(user.clone(), simulated::password_version(&user, &text)),
                (user, None),
            ),
        };
        self.claimed = Some(claimed);
        step
    }

    /// Takes the broker's answer to the step `asked`.
    pub fn hear(
        &mut self,
        asked: &AuthenticateRequest,
        answer: AuthenticateResponse,
        plain: &mut BytesMut,
        keys: Option<&Keys>,
        now: Now,
    ) -> Result<(), Refusal> {
        let is_of_tls = matches!(asked, AuthenticateRequest::Hello | AuthenticateRequest::Certificate(_));
        let decision = match (answer, &self.claimed) {
            (AuthenticateResponse::Certificate(shown), _) => {
                let session = simulated::session(&shown, &self.hosts, self.client_auth)?;
                self.opened = Some(((*shown).clone(), Vec::new()));
                let Tls::Opening(sent) =
                    std::mem::replace(&mut self.tls, Tls::Session(session.into(), Some(*shown)))
                else {
                    return Ok(());
                };
                return self.take(&sent, plain, keys, now);
            }
            (AuthenticateResponse::Refused(why), _) => {
                if let Some((own, sent)) = self.opened.as_ref().filter(|_| is_of_tls) {
                    self.output.extend(simulated::alert(own, &self.hosts, sent)?);
                }
                // The broker ends the connection at once. So a client of OAUTHBEARER is not asked to acknowledge the error.
                let told = self.sasl.as_mut().filter(|_| !is_of_tls).and_then(|it| it.refusal());
                told.iter().for_each(|frame| self.send(frame));
                return Err(self.failed(*why, keys, now));
            }
            (AuthenticateResponse::Continue, _) => Decision::Continue,
            (AuthenticateResponse::Accepted(lifetime), _) => Decision::Accepted(lifetime),
            (AuthenticateResponse::Challenge(known), Some((user, Some(hash)))) => {
                let real = known
                    .version()
                    .map(|it| simulated::credential(*hash, simulated::password(user, it), &known));
                Decision::Challenge(real.unwrap_or(known), "simulated".into())
            }
            (AuthenticateResponse::Challenge(_), _) => Decision::Refused("it has named no user".into()),
        };
        let Some(sasl) = self.sasl.as_mut().filter(|_| !is_of_tls) else { return Ok(()) };
        let received = sasl.decided(decision);
        self.carry_out(received).map(drop)
    }

    fn failed(&self, why: AuthFailure, keys: Option<&Keys>, now: Now) -> Refusal {
        let user =
            self.claimed.as_ref().map(|it| &it.0).or(keys.map(Keys::user)).cloned().unwrap_or_default();
        let took = now.monotonic.since(self.began.unwrap_or(now.monotonic));
        Refusal::Failed(Box::new(Event::AuthenticationFailed {
            server: self.broker,
            user,
            why: Box::new(why),
            took,
        }))
    }
}
