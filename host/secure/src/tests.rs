//! Known answers, whole authentications, and seeded damage to all that a stranger or a file can give to a parser.

mod handshakes;

use base64::{Engine, prelude::*};
use bytes::Bytes;
use trial_model::{
    rng::Rng,
    security::{Mechanism, ScramMechanism, SecurityProtocol},
    time::Timestamp,
};
use trial_wire::sasl::ClientStep;

use crate::{
    Claim, Received, Secure, Security, Settings, client,
    keystore::Store,
    principal::{self, MappingRules},
    scram::{self, ScramServer},
};

/// Before the end of every token that is made.
const NOW: Timestamp = Timestamp(1_700_000_000_000);
/// An EC key and its certificate for `CN=alice,O=Shop\, Inc`, written by OpenSSL 3 with the password `secret`.
const PKCS12: &str = include_str!("tests/alice.p12.base64");

pub(crate) fn pkcs12() -> Vec<u8> {
    BASE64_STANDARD.decode(PKCS12.split_whitespace().collect::<String>()).unwrap()
}

/// An EC key and its self-signed certificate for `CN=localhost`, written by keytool with the password `secret`.
pub(crate) fn jks() -> Vec<u8> {
    BASE64_STANDARD.decode(include_str!("tests/localhost.jks.base64").replace('\n', "")).unwrap()
}

struct Served {
    security: Security,
    data: tempfile::TempDir,
}

impl Served {
    fn new() -> Served {
        let data = tempfile::tempdir().unwrap();
        Served {
            security: Security::open(&Secure::made(SecurityProtocol::SaslSsl), data.path(), "localhost")
                .unwrap(),
            data,
        }
    }

    fn file(&self, name: &str) -> String {
        std::fs::read_to_string(self.data.path().join("security").join(name)).unwrap()
    }

    /// The password or the token of a user.
    fn secret(&self, mechanism: Mechanism, user: &str) -> String {
        match mechanism {
            Mechanism::OAuthBearer => self.file(&format!("{user}.token")),
            _ => self
                .file("users.properties")
                .lines()
                .find_map(|it| it.strip_prefix(&format!("{user}=")))
                .unwrap()
                .into(),
        }
    }

    /// The user that the server takes the client for. `spoil` changes each message of the client on its way.
    fn authenticate(
        &self,
        mechanism: Mechanism,
        user: &str,
        secret: &str,
        now: Timestamp,
        mut spoil: impl FnMut(&[u8]) -> Vec<u8>,
    ) -> Option<String> {
        let (mut server, mut is_closed) = (self.security.sasl().unwrap(), false);
        let mut ask = |step: ClientStep<'_>| {
            let spoiled = if let ClientStep::Message(message) = step { Some(spoil(message)) } else { None };
            let frame =
                spoiled.as_deref().map_or(step, ClientStep::Message).write("test").unwrap().slice(4..);
            let mut received = server.receive(&frame);
            if let Received::Claim(claim) = received {
                let known = &self.security.access.credentials;
                let credential = match &claim {
                    Claim::ScramUser(user, hash) => {
                        known.iter().find(|it| (&it.0, &it.1) == (user, hash)).map(|it| it.2.clone())
                    }
                    _ => None,
                };
                received = server.decided(self.security.decide(claim, credential, now));
            }
            is_closed |= !matches!(received, Received::Send(_));
            let Received::Send(frame) = received else { return Err("closed".into()) };
            step.read_response(frame.slice(4..)).unwrap()
        };
        let _ = client::authenticate(&mut ask, mechanism, user, secret);
        assert!(!is_closed || server.user().is_none(), "a closed connection has a user");
        server.user().map(ToString::to_string)
    }
}

/// `bytes` with a byte changed, put in or taken out, or without their end.
fn damaged(bytes: &[u8], rng: &mut Rng) -> Vec<u8> {
    let (mut bytes, at) = (bytes.to_vec(), rng.below(bytes.len().max(1) as u64) as usize);
    match rng.below(4) {
        _ if bytes.is_empty() => bytes.push(0),
        0 => bytes[at] ^= 1 << rng.below(8),
        1 => bytes.insert(at, *rng.pick(b",=.\0\x01\xff\\\"/ ").unwrap()),
        2 => drop(bytes.remove(at)),
        _ => bytes.truncate(at),
    }
    bytes
}

/// The example of RFC 7677.
#[test]
fn scram_gives_the_known_answers() {
    let (hash, first) = (ScramMechanism::Sha256, scram::client_first("user", "rOprNGfwEbeRWgbNEkqO"));
    let salt = BASE64_STANDARD.decode("W22ZaJ0SNY7soEsUEjb6gQ==").unwrap();
    let mut server = ScramServer::new(hash, &first).unwrap();
    let challenge =
        server.challenge(scram::credential(hash, "pencil", &salt, 4_096), "%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0");
    let (last, expected) = scram::client_last(hash, "pencil", &first, &challenge).unwrap();
    assert!(last.ends_with(",p=dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ="), "{last}");
    assert_eq!(expected, "v=6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4=");
    assert_eq!(server.verify(&last), Some(expected));
    assert!(
        server.has_longer_nonce(&last.replace("r=", "r=rOprNGfwEbeRWgbNEkqO"))
            && !server.has_longer_nonce(&last)
    );
}

#[test]
fn each_mechanism_takes_the_right_secret_and_no_other() {
    let (served, stranger) = (Served::new(), Served::new());
    for mechanism in Mechanism::ALL {
        let tried = |user, secret: String| served.authenticate(mechanism, user, &secret, NOW, <[u8]>::to_vec);
        assert_eq!(
            tried("alice", served.secret(mechanism, "alice")).as_deref(),
            Some("alice"),
            "{mechanism:?}"
        );
        assert_eq!(tried("alice", stranger.secret(mechanism, "alice")), None, "{mechanism:?}");
        assert_ne!(
            tried("admin", served.secret(mechanism, "bob")).as_deref(),
            Some("admin"),
            "{mechanism:?}"
        );
        assert_eq!(tried("admin", String::new()), None, "{mechanism:?}");
    }
}

#[test]
fn a_token_needs_its_signature_and_its_time() {
    let served = Served::new();
    let tried =
        |token: &str, now| served.authenticate(Mechanism::OAuthBearer, "", token, now, <[u8]>::to_vec);
    let (token, part) = (served.file("bob.token"), |json: &str| BASE64_URL_SAFE_NO_PAD.encode(json));
    let (parts, claims): (Vec<&str>, _) =
        (token.split('.').collect(), part(r#"{"sub":"admin","exp":9000000000}"#));
    assert_eq!(tried(&token, NOW).as_deref(), Some("bob"));
    assert_eq!(tried(&token, Timestamp(9_000_000_000_000)), None);
    assert_eq!(tried(&format!("{}.{claims}.{}", parts[0], parts[2]), NOW), None);
    assert_eq!(tried(&format!("{}.{claims}.", part(r#"{"alg":"none"}"#)), NOW), None);
}

#[test]
fn damaged_messages_let_nobody_in_without_the_secret_or_as_another_user() {
    let (served, stranger, mut rng) = (Served::new(), Served::new(), Rng::named(1, "sasl"));
    let mut refused = 0;
    for round in 0..600 {
        let mechanism = Mechanism::ALL[round % 4];
        let mut spoil =
            |message: &[u8]| if rng.below(3) == 0 { message.to_vec() } else { damaged(message, &mut rng) };
        let own = served.authenticate(mechanism, "bob", &served.secret(mechanism, "bob"), NOW, &mut spoil);
        assert!(own.as_ref().is_none_or(|it| it == "bob"), "round {round}: {own:?}");
        refused += u32::from(own.is_none());
        assert_eq!(
            served.authenticate(mechanism, "bob", &stranger.secret(mechanism, "bob"), NOW, &mut spoil),
            None,
            "round {round}"
        );
    }
    assert!((300..590).contains(&refused), "{refused}");
}

/// Each API in each version, and frames of chance.
#[test]
fn only_api_versions_is_served_before_authentication() {
    let (served, mut rng) = (Served::new(), Rng::named(1, "frames"));
    let headers = (-1..120_i16).flat_map(|key| {
        (0..20_i16)
            .map(move |version| [key.to_be_bytes(), version.to_be_bytes(), [0; 2], [0, 7], [0; 2]].concat())
    });
    let handshake = ClientStep::Mechanism("PLAIN").write("test").unwrap().slice(4..);
    for frame in headers.chain((0..2_000).map(|_| damaged(&handshake, &mut rng))).map(Bytes::from) {
        for has_begun in [false, true] {
            let mut server = served.security.sasl().unwrap();
            if has_begun {
                server.receive(&handshake);
            }
            let is_served = matches!(server.receive(&frame), Received::Serve);
            assert_eq!(is_served, !has_begun && frame.starts_with(&[0, 18]) && frame.len() >= 8, "{frame:?}");
            assert_eq!(server.user(), None);
        }
    }
}

#[test]
fn stores_are_read_with_their_passwords() {
    let store = Store::parse(&pkcs12(), "secret", Some("secret")).unwrap();
    assert!(store.key.is_some());
    assert_eq!(principal::subject(&store.certificates[0]).as_deref(), Some(r"CN=alice,O=Shop\, Inc"));
    assert_eq!(Store::parse(&pkcs12(), "other", None).err().as_deref(), Some("has another password"));
    assert!(Store::parse(&[0xfe, 0xed, 0xfe, 0xed, 0], "", None).is_err_and(|why| why == "is damaged"));
    let inline: Settings = [("ssl.truststore.certificates", Served::new().file("ca.pem").replace('\n', " "))]
        .into_iter()
        .collect();
    assert_eq!(Store::truststore(&inline).unwrap().unwrap().certificates.len(), 1);
}

#[test]
fn pem_with_a_byte_order_mark_and_crlf_is_read_like_a_clean_file() {
    let clean = Served::new().file("broker.pem");
    // Such files are also joined, as by `cat key.pem certificate.pem`.
    let saved = clean.replace("-----BEGIN", "\u{feff}-----BEGIN").replace('\n', "\r\n");
    let [clean, saved] = [clean, saved].map(|it| Store::parse(it.as_bytes(), "", Some("")).unwrap());
    assert!(saved.key.is_some());
    assert_eq!((saved.key, saved.certificates), (clean.key, clean.certificates));
    let wide = Store::parse(b"\xff\xfe-\0-\0", "", None).err();
    assert_eq!(wide.as_deref(), Some("is UTF-16: save it as UTF-8"));
}

#[test]
fn rules_and_options_are_read_as_kafka_reads_them() {
    let rules =
        MappingRules::parse(r"RULE:^CN=(.*?),OU=Services.*$/$1/L, RULE:^CN=(.*?),OU=(.*?)$/$1@$2/U").unwrap();
    let users = ["CN=Shop,OU=Services,O=X", "CN=ann,OU=hr", "O=X"].map(|it| rules.user(it));
    assert_eq!(users, [Some("shop".into()), Some("ANN@HR".into()), None]);
    let jaas = r#"a.PlainLoginModule required username="a b" password='x\'=;' user_ann=y;"#;
    let options = Settings::from_iter([("sasl.jaas.config", jaas)]).jaas();
    assert_eq!(
        Vec::from_iter(options.iter().map(|it| format!("{} {}", it.0, it.1))),
        ["password x'=;", "user_ann y", "username a b"]
    );
}

#[test]
fn damaged_files_and_settings_give_errors_without_secrets() {
    let (served, mut rng) = (Served::new(), Rng::named(1, "files"));
    let (pem, p12) = (served.file("alice.pem"), pkcs12());
    let certificate = Store::parse(&p12, "secret", Some("secret")).unwrap().certificates.remove(0);
    let mut errors = 0;
    for _ in 0..1_000 {
        for file in [pem.as_bytes(), &p12, &jks()] {
            let Err(why) = Store::parse(&damaged(file, &mut rng), "secret", Some("secret")) else { continue };
            assert!(why.len() < 100 && !why.contains("secret"), "{why}");
            errors += 1;
        }
        let subject = principal::subject(&damaged(&certificate, &mut rng));
        let mut text = |text: &str| String::from_utf8_lossy(&damaged(text.as_bytes(), &mut rng)).into_owned();
        let _ = MappingRules::parse(&text(r"RULE:^CN=(.*?),O=(.*)$/$1\/$2/L,DEFAULT"))
            .map(|it| it.user(&subject.unwrap_or_default()));
        let keys = [
            ("sasl.jaas.config", text(r#"m required user_a="b\"" c='d';"#)),
            ("listeners", text("A://:1,SSL://:2")),
            ("listener.security.protocol.map", text("A:SSL")),
        ];
        let settings = Settings::from_iter(keys);
        assert!(settings.jaas().len() <= 3);
        let _ = settings.of_listener(settings.listeners().clients.as_deref()).listener();
    }
    assert!(errors > 2_000, "{errors}");
}
