//! TLS for stubs, and how programs come to trust their certificates.

use std::{
    fs,
    io::{Read, Write},
    path::Path,
};

use trial_model::security::{Certificate, ClientAuth};
use trial_programs::Machine;
use trial_scenario::file::Program;
use trial_secure::{rustls::ServerConnection, simulated};

const AUTHORITY: &str = "Trial stubs";
/// Where a program finds the certificate of the authority.
const CA_FILE: &str = "/tmp/stubs/ca.pem";
/// Its directory.
pub const CA_FOLDER: &str = "/tmp/stubs";
/// Those of OpenSSL and Go, curl, Python's requests, and Node.
const VARIABLES: [&str; 4] = ["SSL_CERT_FILE", "CURL_CA_BUNDLE", "REQUESTS_CA_BUNDLE", "NODE_EXTRA_CA_CERTS"];

/// Sets the variables that name the authority, unless the program has its own.
pub fn trust_stubs(program: &mut Program) {
    for name in VARIABLES.into_iter().filter(|name| !program.pass_env.iter().any(|it| it == name)) {
        program.env.entry(name.into()).or_insert_with(|| CA_FILE.into());
    }
}

/// Writes the authority's file on a machine that has just started. Fails with the end of a sentence.
pub fn write_authority(machine: &Machine) -> Result<(), String> {
    let (path, pem) = (machine.real_path(Path::new(CA_FILE)), simulated::truststore(&[AUTHORITY.into()])?);
    fs::create_dir_all(machine.real_path(Path::new(CA_FOLDER))).ok();
    // An earlier process may have left a link there.
    fs::remove_file(&path).ok();
    let written = fs::File::create_new(path).and_then(|mut it| it.write_all(pem.as_bytes()));
    written.map_err(|error| format!("has no {CA_FILE}: {error}"))
}

/// The server's side of one connection.
pub struct TlsSession(ServerConnection);

impl TlsSession {
    pub fn new(hosts: &[String]) -> Result<TlsSession, String> {
        let (subject, issuer) = ("stub".into(), AUTHORITY.into());
        let own = Certificate { subject, issuer, valid_from: None, expires: None, issuer_expires: None };
        simulated::session(&own, hosts, ClientAuth::None).map(TlsSession)
    }

    /// The plain text that these bytes complete.
    pub fn decrypt(&mut self, mut bytes: &[u8]) -> Result<Vec<u8>, String> {
        let mut plain = Vec::new();
        while !bytes.is_empty() && self.0.read_tls(&mut bytes).is_ok_and(|read| read > 0) {
            let advice = |error| format!("TLS fails: {error}. Clients must use https, and trust {CA_FILE}");
            self.0.process_new_packets().map_err(advice)?;
            // It ends with `WouldBlock`.
            self.0.reader().read_to_end(&mut plain).ok();
        }
        Ok(plain)
    }

    /// The bytes for the client: those of the handshake, and this text.
    pub fn encrypt(&mut self, plain: &[u8]) -> Vec<u8> {
        let mut bytes = Vec::new();
        // The session has no limit, and writes to memory.
        self.0.writer().write_all(plain).ok();
        while self.0.write_tls(&mut bytes).is_ok_and(|written| written > 0) {}
        bytes
    }

    pub fn close(&mut self) {
        self.0.send_close_notify();
    }
}
