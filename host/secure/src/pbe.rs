//! Password-based encryption of keys and keystores: PBES2 (RFC 8018), the older schemes of PKCS12 (RFC 7292), and JKS.

use std::num::NonZeroU32;

use aes::cipher::{BlockCipherDecrypt, BlockModeDecrypt, InnerIvInit, KeyInit, block_padding::Pkcs7};
use ring::{digest, pbkdf2};

use crate::der::{DAMAGED, Outcome, elements, first, octets, oid, parsed};

/// More would let a file keep the program busy for long.
const MOST_ITERATIONS: u32 = 1_000_000;

pub(crate) const WRONG_PASSWORD: &str = "has another password";
const UNSUPPORTED: &str = "has an unsupported encryption: expected AES, 3DES or RC2 with SHA-1 or SHA-2";

/// The key in an `EncryptedPrivateKeyInfo`.
pub(crate) fn decrypt_key(encrypted: &[u8], password: &str) -> Outcome<Vec<u8>> {
    let [algorithm, secret] = first(encrypted)?;
    decrypt(&algorithm, &octets(&secret)?, password).map_err(|why| match why {
        WRONG_PASSWORD => "has another password for its key: see `ssl.key.password`",
        _ => why,
    })
}

/// Decrypts an ASN.1 sequence.
pub(crate) fn decrypt(algorithm: &[u8], secret: &[u8], password: &str) -> Outcome<Vec<u8>> {
    let parameters = || first(algorithm).map(|[_, parameters]| parameters);
    let plain = match oid(&first::<1>(algorithm)?[0])?[..] {
        [1, 2, 840, 113_549, 1, 5, 13] => pbes2(&parameters()?, secret, password),
        [1, 2, 840, 113_549, 1, 12, 1, scheme] => pkcs12(scheme, &parameters()?, secret, password),
        [1, 3, 6, 1, 4, 1, 42, 2, 17, 1, 1] => jks(secret, password),
        _ => Err(UNSUPPORTED),
    }?;
    elements(&plain).map(|_| plain).map_err(|_| WRONG_PASSWORD)
}

fn pbes2(parameters: &[u8], secret: &[u8], password: &str) -> Outcome<Vec<u8>> {
    let [derivation, cipher] = first(parameters)?;
    let ([cipher, iv], [function, derivation]) = (first(&cipher)?, first(&derivation)?);
    if oid(&function)? != [1, 2, 840, 113_549, 1, 5, 12] {
        return Err(UNSUPPORTED);
    }
    let [salt, count, rest @ ..] = &elements(&derivation)?[..] else { return Err(DAMAGED) };
    let hash = match rest.last().and_then(|it| oid(&first::<1>(it).ok()?[0]).ok()?.pop()) {
        None | Some(7) => pbkdf2::PBKDF2_HMAC_SHA1,
        Some(9) => pbkdf2::PBKDF2_HMAC_SHA256,
        Some(10) => pbkdf2::PBKDF2_HMAC_SHA384,
        Some(11) => pbkdf2::PBKDF2_HMAC_SHA512,
        Some(_) => return Err(UNSUPPORTED),
    };
    let (iv, mut key) = (octets(&iv)?, [0; 32]);
    pbkdf2::derive(hash, iterations(count)?, &octets(salt)?, password.as_bytes(), &mut key);
    match oid(&cipher)?[..] {
        [2, 16, 840, 1, 101, 3, 4, 1, 2] => cbc::<aes::Aes128>(&key[..16], &iv, secret),
        [2, 16, 840, 1, 101, 3, 4, 1, 42] => cbc::<aes::Aes256>(&key, &iv, secret),
        [1, 2, 840, 113_549, 3, 7] => cbc::<des::TdesEde3>(&key[..24], &iv, secret),
        _ => Err(UNSUPPORTED),
    }
}

/// `scheme` is the last number of the algorithm's identifier.
fn pkcs12(scheme: u64, parameters: &[u8], secret: &[u8], password: &str) -> Outcome<Vec<u8>> {
    let [salt, count] = first(parameters)?;
    let (salt, count) = (octets(&salt)?, iterations(&count)?);
    let (key, iv) = (|size| derive(1, size, password, &salt, count), derive(2, 8, password, &salt, count));
    match scheme {
        3 => cbc::<des::TdesEde3>(&key(24), &iv, secret),
        5 => cbc::<rc2::Rc2>(&key(16), &iv, secret),
        6 => cbc::<rc2::Rc2>(&key(5), &iv, secret),
        _ => Err(UNSUPPORTED),
    }
}

/// RFC 7292, appendix B.2. `purpose` is 1 for a key and 2 for an IV.
fn derive(purpose: u8, size: usize, password: &str, salt: &[u8], count: NonZeroU32) -> Vec<u8> {
    const BLOCK: usize = 64;
    let blocks =
        |it: &[u8]| Vec::from_iter(it.iter().copied().cycle().take(it.len().next_multiple_of(BLOCK)));
    let mut input = [blocks(salt), blocks(&utf16(&format!("{password}\0")))].concat();
    let mut derived = Vec::new();
    while derived.len() < size {
        let hash = (1..count.get()).fold(sha1(&[&[purpose; BLOCK], &input]), |hash, _| sha1(&[&hash]));
        for block in input.chunks_mut(BLOCK) {
            let mut carry = 1;
            for (byte, added) in block.iter_mut().zip(blocks(&hash)).rev() {
                [carry, *byte] = (u16::from(*byte) + u16::from(added) + u16::from(carry)).to_be_bytes();
            }
        }
        derived.extend(hash);
    }
    derived.truncate(size);
    derived
}

/// A key of JKS: a salt, the key XOR a chain of hashes, and a checksum.
fn jks(secret: &[u8], password: &str) -> Outcome<Vec<u8>> {
    let (salt, rest) = secret.split_first_chunk::<20>().ok_or(DAMAGED)?;
    let (encrypted, checksum) = rest.split_last_chunk::<20>().ok_or(DAMAGED)?;
    let password = utf16(password);
    let stream = std::iter::successors(Some(salt.to_vec()), |last| Some(sha1(&[&password, last])));
    let key: Vec<u8> =
        encrypted.iter().zip(stream.skip(1).flatten()).map(|(byte, mask)| byte ^ mask).collect();
    if sha1(&[&password, &key]) == checksum { Ok(key) } else { Err(WRONG_PASSWORD) }
}

fn cbc<C: BlockCipherDecrypt + KeyInit>(key: &[u8], iv: &[u8], secret: &[u8]) -> Outcome<Vec<u8>> {
    let mode = C::new_from_slice(key).and_then(|it| cbc::Decryptor::inner_iv_slice_init(it, iv));
    let (mode, mut buffer) = (mode.map_err(|_| DAMAGED)?, secret.to_vec());
    Ok(mode.decrypt_padded::<Pkcs7>(&mut buffer).map_err(|_| WRONG_PASSWORD)?.to_vec())
}

fn iterations(count: &[u8]) -> Outcome<NonZeroU32> {
    NonZeroU32::new(parsed(count, |it| it.read_u32())?)
        .filter(|it| it.get() <= MOST_ITERATIONS)
        .ok_or(DAMAGED)
}

pub(crate) fn sha1(parts: &[&[u8]]) -> Vec<u8> {
    digest::digest(&digest::SHA1_FOR_LEGACY_USE_ONLY, &parts.concat()).as_ref().to_vec()
}

pub(crate) fn utf16(text: &str) -> Vec<u8> {
    text.encode_utf16().flat_map(u16::to_be_bytes).collect()
}
