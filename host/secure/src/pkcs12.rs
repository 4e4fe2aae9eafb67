//! Reads PKCS12 (RFC 7292) as `keytool` writes it since Java 11.0.12, and OpenSSL since 3.0: PBES2 with AES.
//!
//! The file's own checksum is not verified. A wrong password shows when a part is decrypted.

use std::num::NonZeroU32;

use aes::cipher::{BlockDecryptMut, KeyIvInit, block_padding::Pkcs7};
use ring::pbkdf2;
use rustls::pki_types::PrivatePkcs8KeyDer;
use yasna::{ASN1Result, BERReader, Tag, parse_ber};

use crate::keystore::Store;

const DATA: &[u64] = &[1, 2, 840, 113_549, 1, 7, 1];
const KEY_BAG: &[u64] = &[1, 2, 840, 113_549, 1, 12, 10, 1, 1];
const ENCRYPTED_KEY_BAG: &[u64] = &[1, 2, 840, 113_549, 1, 12, 10, 1, 2];
const CERTIFICATE_BAG: &[u64] = &[1, 2, 840, 113_549, 1, 12, 10, 1, 3];
const PBES2: &[u64] = &[1, 2, 840, 113_549, 1, 5, 13];
/// More would let a file keep the program busy for long.
const MOST_ITERATIONS: u32 = 1_000_000;

const DAMAGED: &str = "is damaged PKCS12";
const WRONG_PASSWORD: &str = "has another password";
const OLD_CIPHER: &str =
    "has an older cipher than AES. Write it anew with keytool of Java 17, or with OpenSSL 3";

type Outcome<T> = Result<T, &'static str>;

/// The elements of a sequence, each as it is encoded.
pub(crate) fn elements(sequence: &[u8]) -> Outcome<Vec<Vec<u8>>> {
    parsed(sequence, |it| it.collect_sequence_of(|element| element.read_der()))
}

fn parsed<T>(bytes: &[u8], read: impl FnOnce(BERReader<'_, '_>) -> ASN1Result<T>) -> Outcome<T> {
    parse_ber(bytes, read).map_err(|_| DAMAGED)
}

/// The first `N` elements of a sequence.
fn first<const N: usize>(sequence: &[u8]) -> Outcome<[Vec<u8>; N]> {
    elements(sequence)?.first_chunk().cloned().ok_or(DAMAGED)
}

fn oid(bytes: &[u8]) -> Outcome<Vec<u64>> {
    parsed(bytes, |it| Ok(it.read_oid()?.into_components()))
}

fn octets(bytes: &[u8]) -> Outcome<Vec<u8>> {
    parsed(bytes, |it| it.read_bytes())
}

/// A type, and a content with the tag 0. Containers, bags and certificates have this form.
fn typed(sequence: &[u8]) -> Outcome<(Vec<u64>, Vec<u8>)> {
    let [kind, content] = first(sequence)?;
    Ok((oid(&kind)?, parsed(&content, |it| it.read_tagged(Tag::context(0), |it| it.read_der()))?))
}

/// The certificates and the first key of a file.
pub(crate) fn read(file: &[u8], password: &str, key_password: &str) -> Outcome<Store> {
    let ([_, all], mut store) = (first(file)?, Store::default());
    for container in elements(&octets(&typed(&all)?.1)?)? {
        let bags = match typed(&container)? {
            (kind, content) if kind == DATA => elements(&octets(&content)?)?,
            (_, content) => {
                let [_, algorithm, secret] = first(&first::<2>(&content)?[1])?;
                let secret =
                    parsed(&secret, |it| it.read_tagged_implicit(Tag::context(0), |it| it.read_bytes()))?;
                elements(&decrypt(&algorithm, secret, password)?).map_err(|_| WRONG_PASSWORD)?
            }
        };
        for bag in bags {
            let (kind, content) = typed(&bag)?;
            match &kind[..] {
                CERTIFICATE_BAG => store.certificates.push(octets(&typed(&content)?.1)?.into()),
                _ if store.key.is_some() => {}
                KEY_BAG => store.key = Some(PrivatePkcs8KeyDer::from(content).into()),
                ENCRYPTED_KEY_BAG => {
                    store.key = Some(PrivatePkcs8KeyDer::from(decrypt_key(&content, key_password)?).into())
                }
                _ => {}
            }
        }
    }
    Ok(store)
}

/// The key in an `EncryptedPrivateKeyInfo`.
pub(crate) fn decrypt_key(encrypted: &[u8], password: &str) -> Outcome<Vec<u8>> {
    let [algorithm, secret] = first(encrypted)?;
    let key = decrypt(&algorithm, octets(&secret)?, password)?;
    elements(&key).map(|_| key).map_err(|_| WRONG_PASSWORD)
}

/// RFC 8018.
fn decrypt(algorithm: &[u8], mut secret: Vec<u8>, password: &str) -> Outcome<Vec<u8>> {
    let [kind, parameters] = first(algorithm)?;
    if oid(&kind)? != PBES2 {
        return Err(OLD_CIPHER);
    }
    let [derivation, cipher] = first(&parameters)?;
    let ([cipher, iv], derivation) = (first(&cipher)?, elements(&first::<2>(&derivation)?[1])?);
    let [salt, iterations, rest @ ..] = &derivation[..] else { return Err(DAMAGED) };
    let hash = rest.last().and_then(|it| oid(&first::<1>(it).ok()?[0]).ok()?.pop());
    let hash = match hash {
        None | Some(7) => pbkdf2::PBKDF2_HMAC_SHA1,
        Some(9) => pbkdf2::PBKDF2_HMAC_SHA256,
        Some(10) => pbkdf2::PBKDF2_HMAC_SHA384,
        Some(11) => pbkdf2::PBKDF2_HMAC_SHA512,
        Some(_) => return Err(OLD_CIPHER),
    };
    let iterations =
        NonZeroU32::new(parsed(iterations, |it| it.read_u32())?).filter(|it| it.get() <= MOST_ITERATIONS);
    let (iv, mut key) = (octets(&iv)?, [0; 32]);
    pbkdf2::derive(hash, iterations.ok_or(DAMAGED)?, &octets(salt)?, password.as_bytes(), &mut key);
    let plain = match oid(&cipher)?[..] {
        [2, 16, 840, 1, 101, 3, 4, 1, 2] => cbc::Decryptor::<aes::Aes128>::new_from_slices(&key[..16], &iv)
            .map(|it| it.decrypt_padded_mut::<Pkcs7>(&mut secret)),
        [2, 16, 840, 1, 101, 3, 4, 1, 42] => cbc::Decryptor::<aes::Aes256>::new_from_slices(&key, &iv)
            .map(|it| it.decrypt_padded_mut::<Pkcs7>(&mut secret)),
        _ => return Err(OLD_CIPHER),
    };
    Ok(plain.map_err(|_| DAMAGED)?.map_err(|_| WRONG_PASSWORD)?.to_vec())
}
