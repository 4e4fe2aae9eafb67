//! Reads the ASN.1 of keys, certificates and keystores.

use yasna::{ASN1Result, BERReader, parse_ber};

/// The error continues a sentence about a file.
pub(crate) type Outcome<T> = Result<T, &'static str>;

pub(crate) const DAMAGED: &str = "is damaged";

pub(crate) fn parsed<T>(bytes: &[u8], read: impl FnOnce(BERReader<'_, '_>) -> ASN1Result<T>) -> Outcome<T> {
    parse_ber(bytes, read).map_err(|_| DAMAGED)
}

/// The elements of a sequence, each as it is encoded.
pub(crate) fn elements(sequence: &[u8]) -> Outcome<Vec<Vec<u8>>> {
    parsed(sequence, |it| it.collect_sequence_of(|element| element.read_der()))
}

/// The elements of a set, each as it is encoded.
pub(crate) fn members(set: &[u8]) -> Outcome<Vec<Vec<u8>>> {
    parsed(set, |it| it.collect_set_of(|element| element.read_der()))
}

/// The first `N` elements of a sequence.
pub(crate) fn first<const N: usize>(sequence: &[u8]) -> Outcome<[Vec<u8>; N]> {
    elements(sequence)?.first_chunk().cloned().ok_or(DAMAGED)
}

/// A value without its tag and its length.
pub(crate) fn content(bytes: &[u8]) -> Outcome<Vec<u8>> {
    parsed(bytes, |it| Ok(it.read_tagged_der()?.value().to_vec()))
}

pub(crate) fn oid(bytes: &[u8]) -> Outcome<Vec<u64>> {
    parsed(bytes, |it| Ok(it.read_oid()?.into_components()))
}

pub(crate) fn octets(bytes: &[u8]) -> Outcome<Vec<u8>> {
    parsed(bytes, |it| it.read_bytes())
}

/// The bytes of a bit string.
pub(crate) fn bits(bytes: &[u8]) -> Outcome<Vec<u8>> {
    Ok(content(bytes)?.get(1..).ok_or(DAMAGED)?.to_vec())
}
