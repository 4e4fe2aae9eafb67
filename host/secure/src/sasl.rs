//! The server's side of SASL on one connection: which frames may come when (KIP-43, KIP-152, KIP-368).
//!
//! Before authentication only one ApiVersions, the handshake and the messages of the mechanism are read. Anything else
//! ends the connection. [`SaslServer`] has no credentials: its caller decides about each [`Claim`], at once or later.

use std::{mem, ops::Range, sync::Arc, time::Duration};

use bytes::Bytes;
use trial_model::{
    printable::printable,
    security::{Mechanism, ScramCredential},
    time::Timestamp,
    units::UserName,
};
use trial_wire::sasl::{self, Reply, SaslRequest};

use crate::{
    scram::ScramServer,
    token::{self, TokenRules},
};

/// What a client says about itself. It may contain a secret, so it cannot be printed.
pub enum Claim {
    /// It wants this mechanism, which the listener has.
    Mechanism(Mechanism),
    /// It is this user of SCRAM. The decision is a [`Decision::Challenge`].
    ScramUser(UserName, trial_model::security::ScramMechanism),
    /// Whether it has proved the password of that challenge.
    ScramProof(bool, Mechanism),
    /// It is this user of PLAIN, with this password.
    Password(UserName, String),
    /// It has a well-formed token for this user, which is valid in this time.
    Token(UserName, Range<Timestamp>),
}

/// The answer to a [`Claim`].
#[derive(Debug)]
pub enum Decision {
    /// The mechanism may begin.
    Continue,
    /// The user has this credential. The text is the server's part of the nonce.
    Challenge(ScramCredential, String),
    /// The client is authenticated, for so long or for ever.
    Accepted(Option<Duration>),
    /// It is refused. The text says why: the server's user reads it, and the client does not.
    Refused(String),
}

/// What follows from a frame.
pub enum Received {
    /// It is an ordinary request, and may be served.
    Serve,
    /// [`SaslServer::decided`] must follow.
    Claim(Claim),
    /// This frame is the answer.
    Send(Bytes),
    /// The connection ends for this reason, after this frame if there is one.
    Close(Option<Bytes>, String),
}

/// SASL on one connection.
pub struct SaslServer {
    mechanisms: Vec<Mechanism>,
    tokens: Arc<TokenRules>,
    stage: Stage,
    /// Whether messages come without Kafka's headers, as after version 0 of the handshake.
    is_raw: bool,
    /// Writes the response to the last request.
    reply: Option<Reply>,
    /// The user that the present authentication is about.
    claimed: Option<UserName>,
    /// The user and the mechanism of the first authentication.
    session: Option<(UserName, Mechanism)>,
    /// Whether the session has an end. Only then the client may authenticate again.
    ends: bool,
}

enum Stage {
    /// The handshake is awaited. The client may still ask for versions, or has done so.
    Handshake {
        may_ask_versions: bool,
    },
    /// The first message of the mechanism is awaited.
    First(Mechanism),
    /// The last message of SCRAM is awaited.
    Proof(Mechanism, Box<ScramServer>),
    /// The decision is awaited. With it goes this last message of the server.
    Deciding(Mechanism, String),
    /// The client of OAUTHBEARER has been told of an error, and must acknowledge that.
    Failing(String),
    Authenticated,
}

impl SaslServer {
    /// A listener with these mechanisms, which takes unsigned tokens.
    pub fn new(mechanisms: Vec<Mechanism>) -> SaslServer {
        SaslServer::with_tokens(mechanisms, Arc::default())
    }

    pub(crate) fn with_tokens(mechanisms: Vec<Mechanism>, tokens: Arc<TokenRules>) -> SaslServer {
        let stage = Stage::Handshake { may_ask_versions: true };
        SaslServer {
            mechanisms,
            tokens,
            stage,
            is_raw: false,
            reply: None,
            claimed: None,
            session: None,
            ends: false,
        }
    }

    /// The user, unless an authentication is under way or has yet to begin.
    pub fn user(&self) -> Option<&UserName> {
        self.session.as_ref().filter(|_| matches!(self.stage, Stage::Authenticated)).map(|(user, _)| user)
    }

    /// Takes the next frame of the client, without the size in front.
    pub fn receive(&mut self, frame: &Bytes) -> Received {
        let is_between = !matches!(self.stage, Stage::Handshake { .. } | Stage::Authenticated);
        if self.is_raw && is_between {
            return self.message(frame);
        }
        match (sasl::read_request(frame), &mut self.stage) {
            (Ok(SaslRequest::Handshake(reply, name)), Stage::Handshake { .. }) => {
                self.handshake(reply, &name)
            }
            (Ok(SaslRequest::Handshake(reply, name)), Stage::Authenticated) if self.ends => {
                self.handshake(reply, &name)
            }
            (_, Stage::Authenticated) => Received::Serve,
            (Ok(SaslRequest::Versions), Stage::Handshake { may_ask_versions }) if *may_ask_versions => {
                // A client whose first version is too new asks again.
                *may_ask_versions = frame.get(2..4).is_some_and(|version| version > &[0, 4][..]);
                Received::Serve
            }
            (Ok(SaslRequest::Authenticate(reply, message)), _) if is_between => {
                self.reply = Some(reply);
                self.message(&message)
            }
            (Ok(SaslRequest::Handshake(reply, _)), _) => {
                Received::Close(Some(reply.out_of_turn()), "it repeats the handshake of SASL".into())
            }
            _ => Received::Close(
                None,
                "it sends a request without authentication. It needs a security.protocol with SASL".into(),
            ),
        }
    }

    fn handshake(&mut self, reply: Reply, name: &str) -> Received {
        let names: Vec<&str> = self.mechanisms.iter().map(|it| it.name()).collect();
        let Some(mechanism) = Mechanism::named(name).filter(|it| self.mechanisms.contains(it)) else {
            let shown: String = printable(name).chars().take(40).collect();
            return Received::Close(
                self.session.is_none().then(|| reply.handshake(false, &names)),
                format!("it wants the mechanism `{shown}`, and the listener has {}", names.join(", ")),
            );
        };
        (self.is_raw, self.reply, self.stage) =
            (reply.begins_raw_messages(), Some(reply), Stage::First(mechanism));
        Received::Claim(Claim::Mechanism(mechanism))
    }

    fn message(&mut self, message: &[u8]) -> Received {
        let text = str::from_utf8(message).unwrap_or_default();
        let claim = match mem::replace(&mut self.stage, Stage::Failing(String::new())) {
            Stage::First(mechanism) if self.session.as_ref().is_some_and(|it| it.1 != mechanism) => {
                Err("it changes its mechanism".into())
            }
            Stage::First(mechanism) => self.first_message(mechanism, text),
            Stage::Proof(_, scram) if scram.has_longer_nonce(text) => {
                Err("it repeats its nonce, as librdkafka before 2.6.1 does. Kafka 4.3 refuses that, too"
                    .into())
            }
            Stage::Proof(mechanism, scram) => {
                let last = scram.verify(text);
                let claim = Claim::ScramProof(last.is_some(), mechanism);
                self.stage = Stage::Deciding(mechanism, last.unwrap_or_default());
                Ok(claim)
            }
            Stage::Failing(why) => Err(why),
            _ => Err("it does not wait for the response".into()),
        };
        claim.map_or_else(|why| self.decided(Decision::Refused(why)), Received::Claim)
    }

    fn first_message(&mut self, mechanism: Mechanism, text: &str) -> Result<Claim, String> {
        let malformed = || format!("its message is not one of {}", mechanism.name());
        let (user, claim): (UserName, Claim) = match mechanism {
            Mechanism::Scram(hash) => {
                let scram = ScramServer::new(hash, text).ok_or_else(malformed)?;
                let user = UserName::from(scram.user.as_str());
                (self.claimed, self.stage) = (Some(user.clone()), Stage::Proof(mechanism, Box::new(scram)));
                return Ok(Claim::ScramUser(user, hash));
            }
            Mechanism::Plain => match text.split('\0').collect::<Vec<_>>()[..] {
                [acts_as, user, password]
                    if !user.is_empty()
                        && !password.is_empty()
                        && (acts_as.is_empty() || acts_as == user) =>
                {
                    (user.into(), Claim::Password(user.into(), password.into()))
                }
                _ => return Err(malformed()),
            },
            Mechanism::OAuthBearer => {
                let (token, acts_as) = token::in_message(text).ok_or_else(malformed)?;
                self.stage = Stage::Deciding(mechanism, String::new());
                let (user, valid) = self.tokens.read(token)?;
                if acts_as.is_some_and(|it| it != user) {
                    return Err("it wants to act as another user than that of its token".into());
                }
                (user.as_str().into(), Claim::Token(user.as_str().into(), valid))
            }
        };
        (self.claimed, self.stage) = (Some(user), Stage::Deciding(mechanism, String::new()));
        Ok(claim)
    }

    /// Takes the decision about the last claim. Returns [`Received::Send`] or [`Received::Close`].
    pub fn decided(&mut self, decision: Decision) -> Received {
        let changes_user = self.session.as_ref().is_some_and(|it| Some(&it.0) != self.claimed.as_ref());
        match (decision, &mut self.stage, &self.reply) {
            (Decision::Continue, Stage::First(_), Some(reply)) => Received::Send(
                reply.handshake(true, &self.mechanisms.iter().map(|it| it.name()).collect::<Vec<_>>()),
            ),
            (Decision::Challenge(credential, nonce), Stage::Proof(_, scram), _) => {
                let message = scram.challenge(credential, &nonce);
                self.send(message, None)
            }
            (Decision::Accepted(_), ..) if changes_user => self.refuse("it changes its user".into()),
            (Decision::Accepted(lifetime), Stage::Deciding(mechanism, last), _) => {
                let last = mem::take(last);
                self.session = self.claimed.clone().map(|user| (user, *mechanism));
                (self.stage, self.ends) = (Stage::Authenticated, lifetime.is_some());
                self.send(last, lifetime)
            }
            (Decision::Refused(why), Stage::Deciding(Mechanism::OAuthBearer, _), _) => {
                self.stage = Stage::Failing(why);
                self.send(r#"{"status":"invalid_token"}"#.into(), None)
            }
            (Decision::Refused(why), Stage::First(_), Some(reply)) => {
                Received::Close(Some(reply.out_of_turn()), why)
            }
            (Decision::Refused(why), ..) => self.refuse(why),
            _ => self.refuse("its authentication is out of order".into()),
        }
    }

    fn send(&self, message: String, lifetime: Option<Duration>) -> Received {
        Received::Send(match self.reply.as_ref().filter(|_| !self.is_raw) {
            Some(reply) => reply.message(message.into(), lifetime),
            None => sasl::raw_message(message.as_bytes()),
        })
    }

    fn refuse(&mut self, why: String) -> Received {
        self.stage = Stage::Failing(why.clone());
        Received::Close(self.refusal(), why)
    }

    /// The frame that refuses the client's last message, if it had a header. It does not tell whether the user exists.
    pub fn refusal(&self) -> Option<Bytes> {
        let told = "Authentication failed: the credentials are not accepted.";
        self.reply.as_ref().filter(|_| !self.is_raw).map(|it| it.failed(told))
    }
}
