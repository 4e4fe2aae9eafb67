//! Reads PKCS12 (RFC 7292) as Java does, and adds a trusted certificate.
//!
//! The file's own checksum is not verified. A wrong password shows when a part is decrypted.

use rustls::pki_types::{CertificateDer, PrivatePkcs8KeyDer};
use yasna::{Tag, construct_der, models::ObjectIdentifier};

use crate::{
    der::{Outcome, elements, first, members, octets, oid, parsed},
    keystore::Store,
    pbe,
    x509::X509,
};

const DATA: &[u64] = &[1, 2, 840, 113_549, 1, 7, 1];
const KEY_BAG: &[u64] = &[1, 2, 840, 113_549, 1, 12, 10, 1, 1];
const ENCRYPTED_KEY_BAG: &[u64] = &[1, 2, 840, 113_549, 1, 12, 10, 1, 2];
const CERTIFICATE_BAG: &[u64] = &[1, 2, 840, 113_549, 1, 12, 10, 1, 3];
const X509_CERTIFICATE: &[u64] = &[1, 2, 840, 113_549, 1, 9, 22, 1];
const FRIENDLY_NAME: &[u64] = &[1, 2, 840, 113_549, 1, 9, 20];
const ANY_KEY_USAGE: &[u64] = &[2, 5, 29, 37, 0];
/// A key and its certificate have the same value of this attribute.
const LOCAL_KEY_ID: &[u64] = &[1, 2, 840, 113_549, 1, 9, 21];
/// `keytool -importcert` marks a certificate with this attribute.
const TRUSTED_KEY_USAGE: &[u64] = &[2, 16, 840, 1, 113_894, 746_875, 1, 1];

/// The trusted certificates, and the first key with its chain. Without `key_password` no key is read.
pub(crate) fn read(file: &[u8], password: &str, key_password: Option<&str>) -> Outcome<Store> {
    let (mut store, mut key_id, mut certificates) = (Store::default(), None, Vec::new());
    for bag in bags(file, password)? {
        let ((kind, content), id) = (typed(&bag)?, attribute(&bag, LOCAL_KEY_ID));
        store.has_key |= matches!(&kind[..], KEY_BAG | ENCRYPTED_KEY_BAG);
        let key = match (&kind[..], key_password.filter(|_| store.key.is_none())) {
            (CERTIFICATE_BAG, _) => {
                let certificate = CertificateDer::from(octets(&typed(&content)?.1)?);
                if id.is_some() || attribute(&bag, TRUSTED_KEY_USAGE).is_some() {
                    store.trusted.push(certificate.clone());
                }
                certificates.push((id, X509::parse(&certificate)?, certificate));
                continue;
            }
            (KEY_BAG, Some(_)) => content,
            (ENCRYPTED_KEY_BAG, Some(password)) => pbe::decrypt_key(&content, password)?,
            _ => continue,
        };
        (store.key, key_id) = (Some(PrivatePkcs8KeyDer::from(key).into()), id);
    }
    // The bags have no order. The chain begins with the key's certificate, and follows the issuers.
    let mut next =
        certificates.iter().position(|it| it.0 == key_id).or((!certificates.is_empty()).then_some(0));
    while let Some(position) = next {
        let (_, last, certificate) = certificates.remove(position);
        store.certificates.push(certificate);
        next = certificates.iter().position(|it| last.issuer != last.subject && it.1.subject == last.issuer);
    }
    Ok(store)
}

/// The file with one more trusted certificate. It has no checksum, like the `cacerts` of a JDK.
pub(crate) fn with_trusted(file: &[u8], alias: &str, certificate: &[u8]) -> Outcome<Vec<u8>> {
    let identifier = |oid: &[u64]| construct_der(|it| it.write_oid(&ObjectIdentifier::from_slice(oid)));
    let sequence = |parts: &[Vec<u8>]| {
        construct_der(|it| it.write_sequence(|all| parts.iter().for_each(|part| all.next().write_der(part))))
    };
    let set = |parts: &[Vec<u8>]| {
        construct_der(|it| it.write_set_of(|all| parts.iter().for_each(|part| all.next().write_der(part))))
    };
    let tagged =
        |der: &[u8]| construct_der(|it| it.write_tagged(Tag::context(0), |inner| inner.write_der(der)));
    let wrapped = |kind: &[u64], bytes: &[u8]| {
        sequence(&[identifier(kind), tagged(&construct_der(|it| it.write_bytes(bytes)))])
    };
    let attributes = set(&[
        sequence(&[identifier(FRIENDLY_NAME), set(&[construct_der(|it| it.write_bmp_string(alias))])]),
        sequence(&[identifier(TRUSTED_KEY_USAGE), set(&[identifier(ANY_KEY_USAGE)])]),
    ]);
    let bag =
        sequence(&[identifier(CERTIFICATE_BAG), tagged(&wrapped(X509_CERTIFICATE, certificate)), attributes]);
    let [version, all] = first(file)?;
    let mut containers = elements(&octets(&typed(&all)?.1)?)?;
    containers.push(wrapped(DATA, &sequence(&[bag])));
    Ok(sequence(&[version, wrapped(DATA, &sequence(&containers))]))
}

fn bags(file: &[u8], password: &str) -> Outcome<Vec<Vec<u8>>> {
    let ([_, all], mut bags) = (first(file)?, Vec::new());
    for container in elements(&octets(&typed(&all)?.1)?)? {
        let plain = match typed(&container)? {
            (kind, content) if kind == DATA => octets(&content)?,
            (_, content) => {
                let [_, algorithm, secret] = first(&first::<2>(&content)?[1])?;
                let secret =
                    parsed(&secret, |it| it.read_tagged_implicit(Tag::context(0), |it| it.read_bytes()))?;
                pbe::decrypt(&algorithm, &secret, password)?
            }
        };
        bags.extend(elements(&plain)?);
    }
    Ok(bags)
}

/// A type, and a content with the tag 0. Containers, bags and certificates have this form.
fn typed(sequence: &[u8]) -> Outcome<(Vec<u64>, Vec<u8>)> {
    let [kind, content] = first(sequence)?;
    Ok((oid(&kind)?, parsed(&content, |it| it.read_tagged(Tag::context(0), |it| it.read_der()))?))
}

fn attribute(bag: &[u8], wanted: &[u64]) -> Option<Vec<u8>> {
    members(&first::<3>(bag).ok()?[2]).ok()?.iter().find_map(|it| {
        let [kind, values] = first(it).ok()?;
        (oid(&kind).ok()? == wanted).then_some(values)
    })
}
