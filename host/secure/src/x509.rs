//! The fields of a certificate (RFC 5280). Unlike the parser of rustls, this one also reads version 1.

use rustls::pki_types::SignatureVerificationAlgorithm;

use crate::{
    der::{DAMAGED, Outcome, bits, content, elements, first, members, octets, oid, parsed},
    signatures::ALGORITHMS,
};

/// Names and keys stay encoded.
#[derive(Default)]
pub(crate) struct X509 {
    pub(crate) is_version_1: bool,
    pub(crate) issuer: Vec<u8>,
    pub(crate) subject: Vec<u8>,
    /// `notBefore` and `notAfter`, in seconds since 1970.
    pub(crate) validity: [i64; 2],
    /// `subjectPublicKeyInfo`. The next two fields are its parts.
    pub(crate) key_info: Vec<u8>,
    pub(crate) key_algorithm: Vec<u8>,
    pub(crate) key: Vec<u8>,
    /// How many CAs may stand below this one. `None` if it is no CA.
    pub(crate) path_length: Option<u32>,
    /// The first byte of `keyUsage`.
    pub(crate) key_usage: Option<u8>,
    pub(crate) extended_key_usage: Option<Vec<Vec<u64>>>,
    pub(crate) has_dns_names: bool,
    /// Whether it has name constraints, or a critical extension that is not read here.
    pub(crate) has_other_constraints: bool,
    signed: Vec<u8>,
    signature_algorithm: Vec<u8>,
    signature: Vec<u8>,
}

impl X509 {
    pub(crate) fn parse(der: &[u8]) -> Outcome<X509> {
        let [signed, algorithm, signature] = first(der)?;
        let fields = elements(&signed)?;
        let has_version = fields.first().is_some_and(|it| it.starts_with(&[0xa0]));
        let [_, _, issuer, validity, subject, key_info, rest @ ..] = &fields[usize::from(has_version)..]
        else {
            return Err(DAMAGED);
        };
        let ([from, until], [key_algorithm, key]) = (first(validity)?, first(key_info)?);
        let mut certificate = X509 {
            is_version_1: !has_version,
            issuer: issuer.clone(),
            subject: subject.clone(),
            validity: [seconds(&from)?, seconds(&until)?],
            key_info: key_info.clone(),
            key_algorithm: content(&key_algorithm)?,
            key: bits(&key)?,
            signed,
            signature_algorithm: content(&algorithm)?,
            signature: bits(&signature)?,
            ..X509::default()
        };
        if let Some(extensions) = rest.iter().find(|it| it.starts_with(&[0xa3])) {
            elements(&content(extensions)?)?.iter().try_for_each(|it| certificate.read_extension(it))?;
        }
        Ok(certificate)
    }

    fn read_extension(&mut self, extension: &[u8]) -> Outcome<()> {
        let [kind, critical @ .., value] = &elements(extension)?[..] else { return Err(DAMAGED) };
        let is_true = |flag: &Vec<u8>| parsed(flag, |it| it.read_bool()) == Ok(true);
        let value = octets(value)?;
        match oid(kind)?[..] {
            [2, 5, 29, 15] => self.key_usage = Some(bits(&value)?.first().copied().unwrap_or(0)),
            [2, 5, 29, 17] => self.has_dns_names = elements(&value)?.iter().any(|it| it.starts_with(&[0x82])),
            [2, 5, 29, 19] => {
                let parts = elements(&value)?;
                let length = parts.get(1).map_or(Ok(u32::MAX), |it| parsed(it, |it| it.read_u32()))?;
                self.path_length = parts.first().is_some_and(is_true).then_some(length);
            }
            [2, 5, 29, 30] => self.has_other_constraints = true,
            [2, 5, 29, 37] => {
                self.extended_key_usage =
                    Some(elements(&value)?.iter().map(|it| oid(it)).collect::<Outcome<_>>()?);
            }
            _ => self.has_other_constraints |= critical.iter().any(is_true),
        }
        Ok(())
    }

    /// Whether the key of this certificate has made `signature`.
    pub(crate) fn verifies(
        &self,
        algorithm: &dyn SignatureVerificationAlgorithm,
        message: &[u8],
        signature: &[u8],
    ) -> bool {
        *algorithm.public_key_alg_id() == *self.key_algorithm
            && algorithm.verify_signature(&self.key, message, signature).is_ok()
    }

    pub(crate) fn is_signed_by(&self, issuer: &X509) -> bool {
        let mut named =
            ALGORITHMS.all.iter().filter(|it| *it.signature_alg_id() == *self.signature_algorithm);
        self.issuer == issuer.subject && named.any(|it| issuer.verifies(*it, &self.signed, &self.signature))
    }

    /// The most specific CN of the subject.
    pub(crate) fn common_name(&self) -> Option<String> {
        elements(&self.subject).ok()?.iter().rev().flat_map(|it| members(it).unwrap_or_default()).find_map(
            |it| {
                let [kind, value] = first(&it).ok()?;
                String::from_utf8(content(&value).ok()?)
                    .ok()
                    .filter(|_| oid(&kind).is_ok_and(|it| it == [2, 5, 4, 3]))
            },
        )
    }
}

fn seconds(time: &[u8]) -> Outcome<i64> {
    parsed(time, |it| Ok(it.read_utctime()?.datetime().unix_timestamp()))
        .or_else(|_| parsed(time, |it| Ok(it.read_generalized_time()?.datetime().unix_timestamp())))
}
