//! What the connections of a simulated cluster must prove.

use core::time::Duration;

use super::{Mechanism, PasswordVersion};
use crate::{
    config::SecurityConfig,
    flat::FlatMap,
    time::Timestamp,
    units::{NodeId, NodeRole, NodeSet, UserName},
};

/// Kafka's `security.protocol`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum SecurityProtocol {
    /// Nothing.
    #[default]
    Plaintext,
    /// TLS.
    Ssl,
    /// SASL.
    SaslPlaintext,
    /// TLS, then SASL.
    SaslSsl,
}

impl SecurityProtocol {
    /// All protocols.
    pub const ALL: [SecurityProtocol; 4] = [Self::Plaintext, Self::Ssl, Self::SaslPlaintext, Self::SaslSsl];

    /// Kafka's name: `SASL_SSL`.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Plaintext => "PLAINTEXT",
            Self::Ssl => "SSL",
            Self::SaslPlaintext => "SASL_PLAINTEXT",
            Self::SaslSsl => "SASL_SSL",
        }
    }

    /// The protocol with this name, in any case.
    pub fn named(name: &str) -> Option<SecurityProtocol> {
        Self::ALL.into_iter().find(|it| it.name().eq_ignore_ascii_case(name.trim()))
    }

    /// Whether it has TLS.
    pub const fn has_tls(self) -> bool {
        matches!(self, Self::Ssl | Self::SaslSsl)
    }

    /// Whether it has SASL.
    pub const fn has_sasl(self) -> bool {
        matches!(self, Self::SaslPlaintext | Self::SaslSsl)
    }
}

/// Kafka's `ssl.client.auth`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum ClientAuth {
    /// The server does not ask for a certificate.
    #[default]
    None,
    /// It checks a certificate if the client shows one.
    Requested,
    /// It refuses a client without one.
    Required,
}

/// What a listener wants.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ListenerSecurity {
    /// Whether it has TLS, and what that wants of the client.
    pub tls: Option<ClientAuth>,
    /// The mechanism, if it has SASL.
    pub sasl: Option<Mechanism>,
}

impl ListenerSecurity {
    /// Whether a connection needs no handshake.
    pub fn is_open(self) -> bool {
        self == ListenerSecurity::default()
    }

    /// Its protocol.
    pub fn protocol(self) -> SecurityProtocol {
        SecurityProtocol::ALL[usize::from(self.tls.is_some()) + 2 * usize::from(self.sasl.is_some())]
    }

    /// Whether the handshake gives the client a principal.
    pub fn identifies(self) -> bool {
        self.sasl.is_some() || self.tls.is_some_and(|it| it != ClientAuth::None)
    }
}

/// The listeners of a simulated cluster.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct AuthSetup {
    /// The settings.
    pub config: SecurityConfig,
    /// The listener of brokers for clients.
    pub clients: ListenerSecurity,
    /// The listener of brokers for brokers: `inter.broker.listener.name`.
    pub brokers: ListenerSecurity,
    /// The listener of controllers: `controller.listener.names`.
    pub controllers: ListenerSecurity,
    /// The users of PLAIN. Servers have them in their settings.
    pub passwords: FlatMap<UserName, PasswordVersion>,
    /// How long a token lasts.
    pub token_lifetime: Duration,
    /// The time on the issuer's clock when the simulation begins.
    pub epoch: Timestamp,
    /// The clients that need no handshake and have all rights: those that prepare and audit a run.
    pub exempt: NodeSet,
    /// Whether the servers have all rights, whatever `super.users` says.
    pub trusts_servers: bool,
}

impl AuthSetup {
    /// The listener to which one node connects at another.
    pub fn listener(&self, from: NodeId, to: NodeId) -> ListenerSecurity {
        match (from.role(), to.role()) {
            _ if self.exempt.contains(from) => ListenerSecurity::default(),
            (_, NodeRole::Controller) => self.controllers,
            (NodeRole::Client, _) => self.clients,
            _ => self.brokers,
        }
    }
}
