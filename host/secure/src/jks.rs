//! Reads Java's keystore format JKS, and adds a trusted certificate.

use bytes::{Buf, BufMut};
use rustls::pki_types::{CertificateDer, PrivatePkcs8KeyDer};

use crate::{
    der::{DAMAGED, Outcome},
    keystore::Store,
    pbe,
};

const KEY_ENTRY: u32 = 1;
const TRUSTED_ENTRY: u32 = 2;
/// The format puts this text between the password and the content.
const CHECKSUM_SALT: &[u8] = b"Mighty Aphrodite";

/// Without a password the checksum is not verified, as in Java. Without `key_password` no key is read.
pub(crate) fn read(file: &[u8], password: &str, key_password: Option<&str>) -> Outcome<Store> {
    let (content, checksum) = file.split_last_chunk::<20>().ok_or(DAMAGED)?;
    let (mut store, key) = entries(content).ok_or(DAMAGED)?;
    if !password.is_empty() && pbe::sha1(&[&pbe::utf16(password), CHECKSUM_SALT, content]) != checksum {
        return Err(pbe::WRONG_PASSWORD);
    }
    store.has_key = key.is_some();
    if let Some((key, password)) = key.zip(key_password) {
        store.key = Some(PrivatePkcs8KeyDer::from(pbe::decrypt_key(key, password)?).into());
    }
    Ok(store)
}

/// The file with one more trusted certificate.
pub(crate) fn with_trusted(file: &[u8], password: &str, alias: &str, certificate: &[u8]) -> Option<Vec<u8>> {
    let mut content = file.split_last_chunk::<20>()?.0.to_vec();
    let count: &mut [u8; 4] = content.get_mut(8..)?.first_chunk_mut()?;
    *count = u32::from_be_bytes(*count).checked_add(1)?.to_be_bytes();
    let put = |content: &mut Vec<u8>, bytes: &[u8], width: usize| {
        content.put_uint(bytes.len() as u64, width);
        content.put_slice(bytes);
    };
    content.put_u32(TRUSTED_ENTRY);
    put(&mut content, alias.as_bytes(), 2);
    // The time of its creation.
    content.put_u64(0);
    put(&mut content, b"X.509", 2);
    put(&mut content, certificate, 4);
    content.extend(pbe::sha1(&[&pbe::utf16(password), CHECKSUM_SALT, &content]));
    Some(content)
}

/// The certificates, and the first key, which is still encrypted.
fn entries(content: &[u8]) -> Option<(Store, Option<&[u8]>)> {
    let rest = &mut content.strip_prefix(b"\xfe\xed\xfe\xed\0\0\0\x02")?;
    let (mut store, mut first_key) = (Store::default(), None);
    for _ in 0..rest.try_get_u32().ok()? {
        let (kind, _alias, _created) = (rest.try_get_u32().ok()?, field(rest, 2)?, rest.try_get_u64().ok()?);
        match kind {
            TRUSTED_ENTRY => store.trusted.push(certificate(rest)?),
            KEY_ENTRY => {
                let (key, count) = (field(rest, 4)?, rest.try_get_u32().ok()?);
                let chain: Vec<_> = (0..count).map(|_| certificate(rest)).collect::<Option<_>>()?;
                store.trusted.extend(chain.first().cloned());
                if first_key.is_none() {
                    (first_key, store.certificates) = (Some(key), chain);
                }
            }
            _ => return None,
        }
    }
    Some((store, first_key))
}

fn certificate(rest: &mut &[u8]) -> Option<CertificateDer<'static>> {
    let _type = field(rest, 2)?;
    Some(field(rest, 4)?.to_vec().into())
}

/// Bytes behind a length of `width` bytes.
fn field<'a>(rest: &mut &'a [u8], width: usize) -> Option<&'a [u8]> {
    let length = usize::try_from(rest.try_get_uint(width).ok()?).ok()?;
    rest.split_off(..length)
}
