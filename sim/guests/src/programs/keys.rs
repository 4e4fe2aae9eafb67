//! The certificates and the password of a program, as files on its machine.

use std::{fs, path::Path};

use trial_model::{
    security::{Certificate, ClientAuth, Credentials, ListenerSecurity, Mechanism},
    units::{AuthorityName, UserName},
};
use trial_secure::{ListenerSettings, client_settings, rustls::ServerConnection, simulated};

/// Where a program finds the files: `{security}`.
pub const FOLDER: &str = "/tmp/security";

/// What a program has been given.
pub struct Keys {
    pub listener: ListenerSecurity,
    credentials: Credentials,
    /// Each certificate that it has had: as its file says, and as faults have changed it since. The last one is the present.
    issued: Vec<(Certificate, Certificate)>,
}

impl Keys {
    pub fn new(listener: ListenerSecurity, credentials: &Credentials) -> Keys {
        let issued = vec![(credentials.certificate.clone(), credentials.certificate.clone())];
        Keys { listener, credentials: credentials.clone(), issued }
    }

    pub fn user(&self) -> &UserName {
        self.credentials.user()
    }

    pub fn trusts(&self) -> &[AuthorityName] {
        &self.credentials.trusts
    }

    pub fn password(&self) -> String {
        simulated::password(self.user(), self.credentials.password)
    }

    /// Takes the credentials that the machine has now. Returns whether the files must be written anew.
    pub fn update(&mut self, credentials: &Credentials) -> bool {
        if *credentials == self.credentials {
            return false;
        }
        let (old, new) = (&self.credentials.certificate, &credentials.certificate);
        let has_expired = new.issuer == old.issuer && new.expires.is_some() && new.expires != old.expires;
        for (_, since) in self.issued.iter_mut().filter(|it| it.1.issuer == new.issuer) {
            since.issuer_expires = new.issuer_expires;
            since.expires = if has_expired { new.expires } else { since.expires };
        }
        if self.issued.last().is_none_or(|it| it.1 != *new) {
            // A renewed certificate differs from its predecessor, so that the broker can tell them apart.
            let begins = trial_model::time::Timestamp(1_000_000_000_000 + 1_000 * self.issued.len() as i64);
            self.issued.push((Certificate { valid_from: Some(begins), ..new.clone() }, new.clone()));
        }
        self.credentials = credentials.clone();
        true
    }

    /// The certificate that the program has shown. One that it has brought along is from an authority that no broker trusts.
    pub(crate) fn shown_in(&self, session: &ServerConnection) -> Option<Certificate> {
        session.peer_certificates()?;
        let own = self.issued.iter().rev().find(|(written, _)| simulated::is_shown(session, written));
        let foreign = || Certificate {
            issuer: "an authority outside the scenario".into(),
            ..self.credentials.certificate.clone()
        };
        Some(own.map_or_else(foreign, |it| it.1.clone()))
    }

    /// Writes the files into the real place of [`FOLDER`].
    pub fn write(&self, folder: &Path) -> Result<(), String> {
        let (key, chain) =
            simulated::keystore(self.issued.last().map_or(&self.credentials.certificate, |it| &it.0))?;
        let listener = ListenerSettings {
            protocol: self.listener.protocol(),
            mechanisms: Vec::<Mechanism>::from_iter(self.listener.sasl),
            client_auth: self.listener.tls.unwrap_or(ClientAuth::None),
        };
        let [java, native] = client_settings(
            &listener,
            &format!("{FOLDER}/"),
            "client",
            self.user().as_str(),
            &self.password(),
        );
        let files = [
            ("ca.pem", simulated::truststore(self.trusts())?),
            ("client.pem", format!("{key}{chain}")),
            ("client.key", key),
            ("client.crt", chain),
            ("password", self.password()),
            ("client.properties", java),
            ("client.conf", native),
        ];
        let written = fs::create_dir_all(folder)
            .and_then(|()| files.iter().try_for_each(|(name, text)| fs::write(folder.join(name), text)));
        written.map_err(|error| format!("{FOLDER} cannot be written: {error}"))
    }
}
