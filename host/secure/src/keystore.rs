//! Reads keystores and truststores: PEM (KIP-651), PKCS12 and JKS. The content of a file tells its type.

use std::{fs::File, io::Read};

use rustls::pki_types::{CertificateDer, PrivateKeyDer, PrivatePkcs8KeyDer, pem::PemObject};
use trial_model::printable::printable;

use crate::{Settings, jks, pbe, pkcs12};

/// The largest file that is read.
const LARGEST: u64 = 4 << 20;

/// The content of a store.
#[derive(Default)]
pub(crate) struct Store {
    /// The chain of the key. The owner's certificate comes first.
    pub(crate) certificates: Vec<CertificateDer<'static>>,
    /// What it trusts as a truststore. Of a key's chain in PKCS12 or JKS, Java trusts only the first certificate.
    pub(crate) trusted: Vec<CertificateDer<'static>>,
    pub(crate) key: Option<PrivateKeyDer<'static>>,
    /// Whether PKCS12 or JKS has a key, even if that was not read.
    pub(crate) has_key: bool,
}

pub(crate) enum StoreFormat {
    Jks,
    Pkcs12,
    Pem,
}

impl StoreFormat {
    pub(crate) fn of(file: &[u8]) -> StoreFormat {
        match file {
            [0xfe, 0xed, 0xfe, 0xed, ..] => StoreFormat::Jks,
            [0x30, ..] => StoreFormat::Pkcs12,
            _ => StoreFormat::Pem,
        }
    }
}

/// Editors put one before a text. In joined files, each part has its own.
pub(crate) fn without_byte_order_marks(text: &[u8]) -> Vec<u8> {
    String::from_utf8_lossy(text).replace('\u{feff}', "").into()
}

/// The bytes of a file that a setting names.
pub(crate) fn read(key: &str, path: &str) -> Result<Vec<u8>, String> {
    let mut bytes = Vec::new();
    match File::open(path).and_then(|file| file.take(LARGEST + 1).read_to_end(&mut bytes)) {
        Ok(size) if size as u64 <= LARGEST => Ok(bytes),
        Ok(_) => Err(format!("`{key}`: {} is larger than 4 MiB", printable(path))),
        Err(error) => Err(format!("`{key}`: cannot read {}: {error}", printable(path))),
    }
}

impl Store {
    /// The keystore of these settings, if they have one.
    pub(crate) fn keystore(settings: &Settings) -> Result<Option<Store>, String> {
        let password =
            settings.get("ssl.key.password").or(settings.get("ssl.keystore.password")).or(Some(""));
        Store::of(settings, "ssl.keystore", &["ssl.keystore.key", "ssl.keystore.certificate.chain"], password)
    }

    /// Their truststore, if they have one.
    pub(crate) fn truststore(settings: &Settings) -> Result<Option<Store>, String> {
        Store::of(settings, "ssl.truststore", &["ssl.truststore.certificates"], None)
    }

    fn of(
        settings: &Settings,
        prefix: &str,
        inline: &[&str],
        key_password: Option<&str>,
    ) -> Result<Option<Store>, String> {
        let location = format!("{prefix}.location");
        let texts: Vec<&str> = inline.iter().filter_map(|key| settings.get(key)).collect();
        let (name, bytes) = match settings.get(&location) {
            _ if !texts.is_empty() => (format!("`{}`", inline[0]), on_lines(&texts.concat()).into_bytes()),
            Some(path) => (format!("`{location}`: {}", printable(path)), read(&location, path)?),
            None => return Ok(None),
        };
        let password = settings.get(&format!("{prefix}.password")).unwrap_or_default();
        let store = Store::parse(&bytes, password, key_password);
        store.map(Some).map_err(|why| format!("{name} {why}"))
    }

    /// The error continues a sentence about the file. Without `key_password` no encrypted key is read.
    pub(crate) fn parse(bytes: &[u8], password: &str, key_password: Option<&str>) -> Result<Store, String> {
        let store = match StoreFormat::of(bytes) {
            StoreFormat::Jks => jks::read(bytes, password, key_password)?,
            StoreFormat::Pkcs12 => pkcs12::read(bytes, password, key_password)?,
            StoreFormat::Pem if matches!(bytes, [0xff, 0xfe, ..] | [0xfe, 0xff, ..]) => {
                return Err("is UTF-16: save it as UTF-8".into());
            }
            StoreFormat::Pem => {
                let bytes = &without_byte_order_marks(bytes)[..];
                let certificates: Vec<_> = CertificateDer::pem_slice_iter(bytes)
                    .collect::<Result<_, _>>()
                    .map_err(|_| "is damaged PEM")?;
                let key = match encrypted_key(bytes).zip(key_password) {
                    Some((key, password)) => {
                        Some(PrivatePkcs8KeyDer::from(pbe::decrypt_key(&key, password)?).into())
                    }
                    None => PrivateKeyDer::from_pem_slice(bytes).ok(),
                };
                Store { trusted: certificates.clone(), certificates, key, ..Store::default() }
            }
        };
        match store.certificates.is_empty() && store.trusted.is_empty() {
            true => Err("has no certificate: expected PEM, PKCS12 or JKS".into()),
            false => Ok(store),
        }
    }
}

/// A properties file joins the lines of PEM. This parts them again.
fn on_lines(pem: &str) -> String {
    pem.split("-----")
        .map(|part| match part.starts_with("BEGIN ") || part.starts_with("END ") {
            true => format!("-----{part}-----\n"),
            false => part.split_whitespace().map(|line| format!("{line}\n")).collect(),
        })
        .collect()
}

fn encrypted_key(pem: &[u8]) -> Option<Vec<u8>> {
    use base64::Engine;
    let after = str::from_utf8(pem).ok()?.split_once("-----BEGIN ENCRYPTED PRIVATE KEY-----")?.1;
    base64::prelude::BASE64_STANDARD
        .decode(after.split_once("-----")?.0.split_whitespace().collect::<String>())
        .ok()
}
