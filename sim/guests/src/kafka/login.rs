//! The handshake of a built-in client as frames of SASL. The real server decides.

use std::{collections::VecDeque, time::Duration};

use trial_model::{
    protocol::{
        Request,
        security::{AuthenticateRequest, AuthenticateResponse},
    },
    security::{AuthFailure, Mechanism, ScramCredential},
    units::{CorrelationId, Offset, UserName},
};
use trial_secure::simulated::{self, ScramClient};
use trial_wire::{SIZE_BYTES, sasl::ClientStep};

/// The handshakes of one connection. No other request is unanswered when one begins.
#[derive(Default)]
pub struct Login {
    /// A step without an id is not the client's, which gets no answer.
    unanswered: VecDeque<(Option<CorrelationId>, AuthenticateRequest)>,
    unread: Vec<u8>,
    mechanism: Option<Mechanism>,
    scram: Option<ScramClient>,
    /// Whether SASL follows TLS.
    has_sasl: bool,
}

/// Gives a request real credentials in place of the model's.
pub fn with_real_credentials(mut request: Request) -> Request {
    if let Request::AlterUserScramCredentials(it) = &mut request {
        for change in &mut it.changes {
            let version = change.credential.as_ref().and_then(ScramCredential::version);
            if let Some((hash, version)) = change.mechanism.zip(version) {
                change.credential = Some(simulated::versioned_credential(hash, &change.user, version));
            }
        }
    }
    request
}

impl Login {
    /// The frames that log a user in with PLAIN. Requests may follow at once.
    pub fn plain(&mut self, user: UserName) -> Vec<u8> {
        let steps =
            [AuthenticateRequest::Mechanism(Mechanism::Plain), AuthenticateRequest::Password(user, 1)];
        steps.map(|step| self.write(None, step)).concat()
    }

    /// The frame whose response shows that the server has accepted the client's certificate.
    pub fn after_tls(&mut self, correlation: CorrelationId, has_sasl: bool) -> &'static [u8] {
        self.has_sasl = has_sasl;
        self.unanswered.push_back((Some(correlation), AuthenticateRequest::Certificate(None)));
        trial_kafka::Versions::REQUEST
    }

    /// Takes the step whose response the client awaits.
    pub fn take_unanswered(&mut self) -> Option<CorrelationId> {
        self.unanswered.pop_front()?.0
    }

    /// The frame of a step.
    pub fn write(&mut self, correlation: Option<CorrelationId>, step: AuthenticateRequest) -> Vec<u8> {
        let message = match (&step, self.mechanism) {
            (AuthenticateRequest::Mechanism(it), _) => self.mechanism.insert(*it).name().to_owned(),
            (AuthenticateRequest::Password(user, version), _) => {
                format!("\0{}\0{}", user.as_str(), simulated::password(user, *version))
            }
            (AuthenticateRequest::ScramUser(user), Some(Mechanism::Scram(hash))) => {
                self.scram.insert(ScramClient::new(hash, user.clone())).first()
            }
            (AuthenticateRequest::ScramProof(is_right), _) => {
                self.scram.take().map(|it| it.proof(*is_right)).unwrap_or_default()
            }
            (AuthenticateRequest::Token(user, ends), _) => {
                format!("n,,\u{1}auth=Bearer {}\u{1}\u{1}", simulated::unsigned_token(user, ends.0))
            }
            _ => String::new(),
        };
        let frame = on_wire(&step, &message).write("trial").map(|it| it.to_vec()).unwrap_or_default();
        self.unanswered.push_back((correlation, step));
        frame
    }

    /// The answers that these bytes complete, and the bytes of other responses.
    pub fn read(&mut self, bytes: &[u8]) -> (Vec<(CorrelationId, AuthenticateResponse)>, Vec<u8>) {
        self.unread.extend_from_slice(bytes);
        let mut answers = Vec::new();
        while let Some(end) =
            self.unread.first_chunk().map(|it| SIZE_BYTES + u32::from_be_bytes(*it) as usize)
            && end <= self.unread.len()
            && let Some((correlation, step)) = self.unanswered.pop_front()
        {
            let frame: Vec<u8> = self.unread.drain(..end).skip(SIZE_BYTES).collect();
            answers.extend(correlation.map(|it| (it, self.answer(&step, frame))));
        }
        (answers, if self.unanswered.is_empty() { std::mem::take(&mut self.unread) } else { Vec::new() })
    }

    fn answer(&mut self, step: &AuthenticateRequest, frame: Vec<u8>) -> AuthenticateResponse {
        if let AuthenticateRequest::Certificate(_) = step {
            return if self.has_sasl {
                AuthenticateResponse::Continue
            } else {
                AuthenticateResponse::Accepted(None)
            };
        }
        // The last field of SaslAuthenticate.
        let lifetime = frame.last_chunk().map(|it| i64::from_be_bytes(*it)).filter(|it| *it > 0);
        let message = on_wire(step, "").read_response(frame.into()).ok().and_then(Result::ok);
        let refused = |why| AuthenticateResponse::Refused(Box::new(why));
        match (step, message) {
            (AuthenticateRequest::Mechanism(_), Some(_)) => AuthenticateResponse::Continue,
            (AuthenticateRequest::Mechanism(_), None) => refused(AuthFailure::WrongProtocol),
            (AuthenticateRequest::Token(..), why) if why.as_ref().is_none_or(|it| !it.is_empty()) => {
                refused(AuthFailure::TokenExpired)
            }
            (_, None) => refused(AuthFailure::WrongPassword(Offset::ZERO)),
            (AuthenticateRequest::ScramUser(_), Some(challenge)) => {
                let version = self.scram.as_mut().map_or(0, |it| it.read_challenge(&challenge));
                AuthenticateResponse::Challenge(ScramCredential::of(version))
            }
            _ => AuthenticateResponse::Accepted(lifetime.map(|it| Duration::from_millis(it.unsigned_abs()))),
        }
    }
}

fn on_wire<'a>(step: &AuthenticateRequest, message: &'a str) -> ClientStep<'a> {
    match step {
        AuthenticateRequest::Mechanism(_) => ClientStep::Mechanism(message),
        _ => ClientStep::Message(message.as_bytes()),
    }
}
