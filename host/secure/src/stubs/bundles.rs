//! Which files are trust stores, and their content with the authority of the stubs.
//!
//! A file counts if it has two roots and no private key. A chain has at most one root, and a further certificate would break
//! it. A store with one root is that of a private CA, with which the real API would not be trusted either.

use rustls::pki_types::{CertificateDer, pem::PemObject};

use super::{ROOT, authority_pem};
use crate::{
    jks,
    keystore::{Store, StoreFormat, without_byte_order_marks},
    pkcs12,
    x509::X509,
};

const ENDINGS: [&str; 9] = [".pem", ".crt", ".cer", ".cert", ".ca", ".jks", ".p12", ".pfx", ".pkcs12"];
const NAME_PARTS: [&str; 4] = ["cacert", "ca_cert", "ca-bundle", "truststore"];
/// That of Java's `cacerts`, and so of its copies.
const PASSWORD: &str = "changeit";
const ALIAS: &str = "trial-stubs";

/// Whether a file with this name is worth reading.
pub fn may_be_trust_store(name: &str) -> bool {
    let name = name.to_ascii_lowercase();
    ENDINGS.iter().any(|it| name.ends_with(it)) || NAME_PARTS.iter().any(|it| name.contains(it))
}

/// The file with the authority, if it is a trust store. One root is enough if the program has declared it as one.
pub fn with_authority(file: &[u8], is_declared: bool) -> Option<Vec<u8>> {
    let least = if is_declared { 1 } else { 2 };
    let is_trust_store = |store: &Store| !store.has_key && has_roots(store.trusted.iter().cloned(), least);
    match StoreFormat::of(file) {
        StoreFormat::Jks => {
            jks::read(file, PASSWORD, None).ok().filter(is_trust_store)?;
            jks::with_trusted(file, PASSWORD, ALIAS, &ROOT)
        }
        StoreFormat::Pkcs12 => {
            [PASSWORD, ""].iter().find_map(|it| pkcs12::read(file, it, None).ok()).filter(is_trust_store)?;
            pkcs12::with_trusted(file, ALIAS, &ROOT).ok()
        }
        StoreFormat::Pem => {
            let text = without_byte_order_marks(file);
            let is_bundle = !String::from_utf8_lossy(&text).contains("PRIVATE KEY-----")
                && has_roots(CertificateDer::pem_slice_iter(&text).map_while(Result::ok), least);
            is_bundle.then(|| [file, b"\n", authority_pem().as_bytes()].concat())
        }
    }
}

fn has_roots(certificates: impl Iterator<Item = CertificateDer<'static>>, least: usize) -> bool {
    let roots = certificates.filter(|it| X509::parse(it).is_ok_and(|it| it.issuer == it.subject));
    roots.take(least).count() == least
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{simulated, tests};

    fn roots(names: &[&str]) -> String {
        simulated::truststore(&Vec::from_iter(names.iter().map(|it| (*it).into()))).unwrap()
    }

    #[test]
    fn only_a_bundle_gets_the_authority() {
        let bundle = roots(&["one", "other"]);
        for text in [bundle.clone(), format!("\u{feff}{}", bundle.trim_end().replace('\n', "\r\n"))] {
            let extended = with_authority(text.as_bytes(), false).unwrap();
            let trusted = Store::parse(&extended, "", None).unwrap().trusted;
            assert!(extended.starts_with(text.as_bytes()));
            assert_eq!((trusted.len(), trusted.last()), (3, Some(&*ROOT)));
        }
        let (single, key) = (roots(&["one"]), super::super::AUTHORITY.key_pem());
        assert!(with_authority(single.as_bytes(), true).is_some());
        for other in [single.into_bytes(), (key + &bundle).into(), tests::jks(), tests::pkcs12(), b"0".into()]
        {
            assert_eq!(with_authority(&other, false), None);
        }
    }
}
