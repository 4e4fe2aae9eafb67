//! Makes certificates.

use base64::Engine;
use rcgen::{
    BasicConstraints, CertificateParams, DistinguishedName, DnType, ExtendedKeyUsagePurpose, IsCa, Issuer,
    KeyPair, KeyUsagePurpose,
};
use rustls::pki_types::CertificateDer;
use trial_model::time::Timestamp;

/// A key, and what the certificate for it says.
pub(crate) struct Owner {
    pub(crate) key: KeyPair,
    params: CertificateParams,
}

pub(crate) fn not_made(error: rcgen::Error) -> String {
    format!("a certificate cannot be made: {error}")
}

impl Owner {
    /// A server with these host names, or a client. The certificate is valid from 2000 to 2099.
    pub(crate) fn new(name: &str, key: KeyPair, hosts: &[String]) -> Result<Owner, String> {
        let mut params = CertificateParams::new(hosts).map_err(not_made)?;
        params.distinguished_name = DistinguishedName::new();
        params.distinguished_name.push(DnType::CommonName, name);
        (params.not_before, params.not_after) =
            (rcgen::date_time_ymd(2000, 1, 1), rcgen::date_time_ymd(2099, 1, 1));
        params.key_usages = vec![KeyUsagePurpose::DigitalSignature];
        params.extended_key_usages =
            vec![ExtendedKeyUsagePurpose::ServerAuth, ExtendedKeyUsagePurpose::ClientAuth];
        params.use_authority_key_identifier_extension = true;
        Ok(Owner { key, params })
    }

    /// An authority.
    pub(crate) fn authority(name: &str, key: KeyPair) -> Result<Owner, String> {
        let mut it = Owner::new(name, key, &[])?;
        it.params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        (it.params.key_usages, it.params.extended_key_usages) =
            (vec![KeyUsagePurpose::KeyCertSign], Vec::new());
        Ok(it)
    }

    /// The same with other times. A certificate has whole seconds, and is valid in its last one.
    pub(crate) fn valid(mut self, from: Option<Timestamp>, expires: Option<Timestamp>) -> Owner {
        let at = |seconds: i64| {
            rcgen::date_time_ymd(1970, 1, 1)
                + std::time::Duration::from_secs(seconds.clamp(0, 1 << 32) as u64)
        };
        self.params.not_before = from.map_or(self.params.not_before, |it| at(it.0.div_euclid(1_000)));
        self.params.not_after = expires.map_or(self.params.not_after, |it| at(it.0.div_euclid(1_000) - 1));
        self
    }

    /// Its certificate.
    pub(crate) fn signed_by(&self, issuer: &Owner) -> Result<CertificateDer<'static>, String> {
        let made = self.params.signed_by(&self.key, &Issuer::from_params(&issuer.params, &issuer.key));
        made.map(|it| it.der().clone()).map_err(not_made)
    }

    /// Its key as PEM.
    pub(crate) fn key_pem(&self) -> String {
        pem("PRIVATE KEY", self.key.serialized_der())
    }
}

/// A certificate as PEM.
pub(crate) fn certificate_pem(certificate: &CertificateDer<'_>) -> String {
    pem("CERTIFICATE", certificate)
}

pub(crate) fn pem(label: &str, der: &[u8]) -> String {
    let lines: String = der.chunks(48).map(|it| base64::prelude::BASE64_STANDARD.encode(it) + "\n").collect();
    format!("-----BEGIN {label}-----\n{lines}-----END {label}-----\n")
}
