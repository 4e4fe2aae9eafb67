//! Who a client says it is, and which access control lists it may store. Access itself is not controlled.
//!
//! The schemes are those that ZooKeeper has without further settings: `world`, `auth`, `digest` and `ip`.

use std::net::Ipv4Addr;

use base64::{Engine, prelude::BASE64_STANDARD};
use trial_model::zookeeper::{Acl, KeeperError};

/// The most logins of one connection, and the most entries of a list. Each entry `auth` becomes one for each login.
const MOST: usize = 1_000;

/// The identities of a connection in the scheme `digest`: `USER:HASH`.
#[derive(Debug, Default)]
pub(super) struct Identities(Vec<String>);

impl Identities {
    /// Takes an `auth` request. Every password is right: it is a part of the identity.
    pub fn add(&mut self, scheme: &str, secret: &[u8]) -> Result<(), KeeperError> {
        match scheme {
            "ip" => Ok(()),
            "digest" if self.0.len() < MOST => {
                let login = String::from_utf8_lossy(secret);
                let hash = BASE64_STANDARD.encode(sha1_smol::Sha1::from(secret).digest().bytes());
                let identity = format!("{}:{hash}", login.split(':').next().unwrap_or_default());
                if !self.0.contains(&identity) {
                    self.0.push(identity);
                }
                Ok(())
            }
            _ => Err(KeeperError::AuthFailed),
        }
    }

    /// The list as it is stored: without repeated entries, and with the connection's identities in place of `auth`.
    pub fn resolve(&self, list: &[Acl]) -> Result<Vec<Acl>, KeeperError> {
        let mut stored = Vec::new();
        for (nth, entry) in list.iter().enumerate() {
            match entry.scheme.as_str() {
                _ if nth >= MOST || stored.len() >= MOST => return Err(KeeperError::InvalidAcl),
                _ if list[..nth].contains(entry) => {}
                "auth" if !self.0.is_empty() => {
                    let of = |id: &String| Acl { scheme: "digest".into(), id: id.clone(), ..*entry };
                    stored.extend(self.0.iter().map(of));
                }
                scheme if is_valid(scheme, &entry.id) => stored.push(entry.clone()),
                _ => return Err(KeeperError::InvalidAcl),
            }
        }
        if stored.is_empty() { Err(KeeperError::InvalidAcl) } else { Ok(stored) }
    }
}

fn is_valid(scheme: &str, id: &str) -> bool {
    match scheme {
        "world" => id == "anyone",
        "digest" => id.trim_end_matches(':').split(':').count() == 2,
        "ip" => {
            let (address, bits) = id.split_once('/').unwrap_or((id, "32"));
            address.parse::<Ipv4Addr>().is_ok() && bits.parse::<u8>().is_ok_and(|bits| bits <= 32)
        }
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn entry(scheme: &str, id: &str) -> Acl {
        Acl { permissions: 31, scheme: scheme.into(), id: id.into() }
    }

    #[test]
    fn a_list_needs_known_schemes_and_their_form_of_id() {
        let is_stored = |(scheme, id)| Identities::default().resolve(&[entry(scheme, id)]).is_ok();
        assert_eq!([("world", "anyone"), ("digest", "a:b"), ("ip", "10.0.0.0/8")].map(is_stored), [true; 3]);
        let invalid = [("world", "bob"), ("nope", "x"), ("auth", ""), ("digest", "a"), ("ip", "10.0.0.0/33")];
        assert_eq!(invalid.map(is_stored), [false; 5]);
    }

    #[test]
    fn auth_stands_for_the_logins_of_the_connection() {
        let mut identities = Identities::default();
        assert_eq!(identities.add("nope", b"a:b"), Err(KeeperError::AuthFailed));
        assert_eq!(identities.add("digest", b"super:test"), Ok(()));
        let stored = identities.resolve(&[entry("auth", ""), entry("auth", "")]);
        assert_eq!(stored, Ok(vec![entry("digest", "super:D/InIHSb7yEEbrWz8b9l71RjZJU=")]));
    }
}
