//! Reads Java's keystore format JKS.

use bytes::Buf;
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
    if let Some((key, password)) = key.zip(key_password) {
        store.key = Some(PrivatePkcs8KeyDer::from(pbe::decrypt_key(key, password)?).into());
    }
    Ok(store)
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
