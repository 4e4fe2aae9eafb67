//! Python's agent debugpy, and the messages of the Debug Adapter Protocol.

use std::{
    env, fs,
    path::{Path, PathBuf},
};

use serde_json::{Value, json};

use super::{
    Debuggee,
    agent::{AGENT_PORT, Package, Runtime},
    bridge::{Dialogue, Protocol, header_and_body},
};

pub const PYTHON: Runtime = Runtime {
    agent: "debugpy",
    commands: &["python", "pypy"],
    usual_port: 5678,
    chatter: &[],
    package,
    add_agent,
    protocol: |_| Box::new(Dap { is_leaving: false }),
    settings,
};

const PACKAGE: &str = "/trial/agent/site-packages/debugpy";
/// The requests that let the program go on.
const RESUMING: [&str; 5] = ["continue", "next", "stepIn", "stepOut", "goto"];

/// Looks in the program's virtual environment, then beside each directory of `PATH`. debugpy runs on any Python.
fn package(debuggee: &Debuggee) -> Result<Package, String> {
    let command = debuggee.execution.arguments.first().map(|it| String::from_utf8_lossy(it).into_owned());
    let in_path = env::split_paths(&env::var_os("PATH").unwrap_or_default())
        .map(|it| it.join("debugpy"))
        .collect::<Vec<_>>();
    let commands = in_path.into_iter().map(|it| it.canonicalize().unwrap_or(it));
    let commands = command.map(|it| debuggee.folder().join(it)).into_iter().chain(commands);
    let prefixes = commands.filter_map(|it| Some(it.parent()?.parent()?.to_owned()));
    let real =
        debuggee.places.iter().map(|it| it.0.clone()).chain(prefixes).find_map(|it| installed_below(&it));
    let real = real.ok_or("Python's debugger debugpy is missing; install it with `pip install debugpy`")?;
    Ok(Some((PACKAGE.into(), real)))
}

fn installed_below(prefix: &Path) -> Option<PathBuf> {
    let versions = fs::read_dir(prefix.join("lib")).ok()?.flatten();
    let places = versions.flat_map(|it| ["site-packages", "dist-packages"].map(|name| it.path().join(name)));
    places.map(|it| it.join("debugpy")).filter(|it| it.join("__main__.py").is_file()).max()
}

/// The index of the script, or of `-m` or `-c`. Splits an option such as `-um`.
fn find_target(arguments: &mut Vec<Vec<u8>>) -> usize {
    let mut at = 1;
    while let Some([b'-', letters @ ..]) = arguments.get(at).cloned().as_deref() {
        match letters.iter().position(|it| b"-mcWX".contains(it)).map(|nth| letters.split_at(nth)) {
            Some((before, [kind @ (b'm' | b'c'), value @ ..])) => {
                let parts = [[b"-", before].concat(), vec![b'-', *kind], value.to_vec()];
                arguments.splice(at..=at, parts.into_iter().filter(|it| !matches!(it[..], [] | [b'-'])));
                return at + usize::from(!before.is_empty());
            }
            Some((_, b"W" | b"X" | b"-check-hash-based-pycs")) => at += 2,
            _ => at += 1,
        }
    }
    at.min(arguments.len())
}

fn add_agent(arguments: &mut Vec<Vec<u8>>, waits: bool) {
    let (at, address) = (find_target(arguments), format!("0.0.0.0:{AGENT_PORT}"));
    let words = [PACKAGE, "--listen", &address, "--configure-subProcess", "False"];
    arguments.splice(at..at, words.into_iter().chain(waits.then_some("--wait-for-client")).map(Vec::from));
    arguments.insert(at.min(1), "-Xfrozen_modules=off".into());
}

fn settings(debuggee: &Debuggee, port: u16) -> String {
    let places = debuggee.places.iter().map(|(real, seen)| (real.to_string_lossy(), seen.to_string_lossy()));
    let mappings: Vec<Value> =
        places.clone().map(|it| json!({ "localRoot": it.0, "remoteRoot": it.1 })).collect();
    let launch = json!({
        "name": "Trial", "type": "debugpy", "request": "attach", "justMyCode": false,
        "connect": { "host": "127.0.0.1", "port": port }, "pathMappings": mappings,
    });
    let mappings = places.map(|(real, seen)| format!("{real}={seen}")).collect::<Vec<_>>().join(";");
    format!(
        "  VS Code   {launch}\n  IntelliJ  Attach to DAP: address 127.0.0.1:{port}, path mappings {mappings}"
    )
}

struct Dap {
    is_leaving: bool,
}

/// Copies the first message to `to`, and returns it with its length.
fn forward(bytes: &[u8], to: &mut Vec<u8>) -> Option<(Value, usize)> {
    let (header, body) = header_and_body(bytes)?;
    to.extend([header, body].concat());
    Some((serde_json::from_slice(body).unwrap_or_default(), header.len() + body.len()))
}

impl Protocol for Dap {
    fn debugger_sent(&mut self, bytes: &[u8], dialogue: &mut Dialogue) -> Option<usize> {
        // A web page can send an HTTP request to this port, and debugpy would take its body.
        bytes.starts_with(b"Content-Length:").then_some(())?;
        let (message, length) = forward(bytes, &mut dialogue.to_agent)?;
        self.is_leaving |= message["command"] == "disconnect";
        match message["command"].as_str().filter(|_| message["type"] == "request") {
            // The event `initialized` follows. The response comes only after `configurationDone`.
            Some("attach") => _ = dialogue.pending.insert(Dialogue::HANDSHAKE),
            Some(command) if RESUMING.contains(&command) => dialogue.is_suspended = false,
            Some(_) => dialogue.pending.extend(message["seq"].as_i64()),
            None => {}
        }
        Some(length)
    }

    fn agent_sent(&mut self, bytes: &[u8], dialogue: &mut Dialogue) -> Option<usize> {
        let (message, length) = forward(bytes, &mut dialogue.to_debugger)?;
        dialogue.pending.retain(|it| message["request_seq"] != *it);
        match message["event"].as_str().or(message["command"].as_str()).unwrap_or_default() {
            "initialized" => _ = dialogue.pending.remove(&Dialogue::HANDSHAKE),
            "configurationDone" => dialogue.is_attached = true,
            "stopped" => (dialogue.is_suspended, dialogue.has_stopped) = (true, true),
            // It also comes before the response to `disconnect`.
            "terminated" => dialogue.is_over = !self.is_leaving,
            command if RESUMING.contains(&command) && message["success"] == false => {
                dialogue.is_suspended = true
            }
            _ => {}
        }
        Some(length)
    }
}
