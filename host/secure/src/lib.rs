//! TLS and SASL for real Kafka clients, on sockets and as programs in the simulation. Also the TLS and the tokens of stubs.
//!
//! This crate has no socket of its own, and no cipher, hash or curve: those are in `ring` and RustCrypto. What a
//! principal may do is decided in the model. Errors are sentences for the user, and never contain a secret.
#![warn(missing_docs)]

// Kafka's settings, and the files that they name.
mod settings;
mod listeners;
mod providers;
mod jaas;
mod keystore;
mod der;
mod pbe;
mod pkcs12;
mod jks;
mod x509;
mod principal;

// The protocols.
pub mod tls;
mod signatures;
mod trust;
mod scram;
mod jwks;
mod token;
mod sasl;

// A served cluster, a simulated one, and a client.
mod certificates;
mod folder;
mod served;
pub mod simulated;
mod simulated_client;
pub mod tunnel;
mod client;

// Simulated HTTP servers.
pub mod stubs;
pub mod oidc;

#[cfg(test)]
mod tests;

pub use rustls;

pub use self::{
    client::{ClientSecurity, Stream},
    folder::client_settings,
    listeners::Listeners,
    sasl::{Claim, Decision, Received, SaslServer},
    scram::credential,
    served::{Secure, Security},
    settings::{ListenerSettings, Settings},
};

/// Random bytes from the operating system.
fn random<const N: usize>() -> Result<[u8; N], String> {
    let drawn = ring::rand::generate(&ring::rand::SystemRandom::new());
    drawn.map(ring::rand::Random::expose).map_err(|_| "the system gives no random numbers".into())
}

/// A text of letters, digits, `-` and `_` that cannot be guessed.
fn random_text() -> Result<String, String> {
    use base64::Engine;
    Ok(base64::prelude::BASE64_URL_SAFE_NO_PAD.encode(random::<18>()?))
}
