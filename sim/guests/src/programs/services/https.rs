//! TLS for stubs, and how programs come to trust their certificates.

use std::{
    collections::BTreeSet,
    fs,
    io::{Read, Write},
    path::Path,
    sync::Arc,
};

use trial_programs::{Machine, Stage, TrustStores};
use trial_scenario::{Scenario, file::Program};
use trial_secure::{
    rustls::{ServerConfig, ServerConnection},
    stubs,
};

/// Where a program finds the certificate of the authority.
const CA_FILE: &str = "/tmp/stubs/ca.pem";
/// Its directory.
pub const CA_FOLDER: &str = "/tmp/stubs";
/// Those of OpenSSL and Go, curl, Python's requests, and Node.
const VARIABLES: [&str; 4] = ["SSL_CERT_FILE", "CURL_CA_BUNDLE", "REQUESTS_CA_BUNDLE", "NODE_EXTRA_CA_CERTS"];

struct StubTrust {
    /// The names of the files that the programs' own variables declare as trust stores.
    declared: BTreeSet<String>,
}

impl TrustStores for StubTrust {
    fn may_be_one(&self, name: &str) -> bool {
        stubs::may_be_trust_store(name) || self.declared.contains(name)
    }

    fn extended(&self, name: &str, content: &[u8]) -> Option<Vec<u8>> {
        stubs::with_authority(content, self.declared.contains(name))
    }
}

/// Puts the authority into the trust stores that programs open, if a stub speaks HTTPS.
pub fn extend_trust_stores(stage: &mut Stage, scenario: &Scenario) {
    if scenario.has_https() {
        let variables = scenario.programs().flat_map(Program::environment);
        let paths = variables.filter(|(name, _)| VARIABLES.contains(&name.as_str())).map(|(_, path)| path);
        let declared = paths.filter_map(|path| Some(path.rsplit('/').next()?.into())).collect();
        stage.extend_trust_stores(Box::new(StubTrust { declared }));
    }
}

/// Sets the variables that name the authority, unless the program has its own.
pub fn trust_stubs(program: &mut Program) {
    for name in VARIABLES.into_iter().filter(|name| !program.pass_env.iter().any(|it| it == name)) {
        program.env.entry(name.into()).or_insert_with(|| CA_FILE.into());
    }
}

/// Writes the authority's file on a machine that has just started. Fails with the end of a sentence.
pub fn write_authority(machine: &Machine) -> Result<(), String> {
    let (path, pem) = (machine.real_path(Path::new(CA_FILE)), stubs::authority_pem());
    fs::create_dir_all(machine.real_path(Path::new(CA_FOLDER))).ok();
    // An earlier process may have left a link there.
    fs::remove_file(&path).ok();
    let written = fs::File::create_new(path).and_then(|mut it| it.write_all(pem.as_bytes()));
    written.map_err(|error| format!("has no {CA_FILE}: {error}"))
}

/// The server's side of one connection.
pub struct TlsSession(ServerConnection);

impl TlsSession {
    /// The settings for all sessions of a server. A published port makes it `localhost`, too.
    pub fn config(mut hosts: Vec<String>) -> Result<Arc<ServerConfig>, String> {
        hosts.extend(["localhost", "127.0.0.1"].map(String::from));
        stubs::server_config(&hosts)
    }

    pub fn new(config: &Arc<ServerConfig>) -> Result<TlsSession, String> {
        let mut session = ServerConnection::new(config.clone()).map_err(|error| error.to_string())?;
        session.set_buffer_limit(None);
        Ok(TlsSession(session))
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
