//! Node's inspector: HTTP, then the Chrome DevTools Protocol on a WebSocket.

use serde_json::{Value, json};
use trial_programs::WORKING_DIRECTORY;

use super::{
    Debuggee,
    agent::{AGENT_PORT, Runtime},
    bridge::{Dialogue, Protocol, header_and_body},
};

pub const NODE: Runtime = Runtime {
    agent: "Node's inspector",
    commands: &["node", "nodejs"],
    usual_port: 9229,
    chatter: &[
        "Debugger attached.",
        "Debugger ending on ws:",
        "For help, see: https://nodejs.org/",
        "Waiting for the debugger to",
    ],
    package: |_| Ok(None),
    add_agent,
    protocol: |has_waited| Box::new(Inspector { has_waited, is_upgraded: false }),
    settings,
};

/// The id of Trial's own requests.
const OWN: i32 = i32::MAX;
const FINAL_TEXT: u8 = 0x81;
const CLOSE: u8 = 0x88;
const MASKED: u8 = 0x80;

fn add_agent(arguments: &mut Vec<Vec<u8>>, waits: bool) {
    let option = format!("--inspect{}=0.0.0.0:{AGENT_PORT}", if waits { "-brk" } else { "" });
    let at = arguments.len().min(1);
    // A later option overrides an earlier one.
    let own = arguments[at..].iter().take_while(|it| it.starts_with(b"-")).count();
    arguments.extract_if(at..at + own, |it| it.starts_with(b"--inspect")).for_each(drop);
    arguments.splice(at..at, [option.into(), "--inspect-publish-uid=http".into()]);
}

fn settings(debuggee: &Debuggee, port: u16) -> String {
    let folder = debuggee.folder().to_string_lossy();
    let launch = json!({
        "name": "Trial", "type": "node", "request": "attach", "address": "127.0.0.1", "port": port,
        "restart": true, "localRoot": folder, "remoteRoot": WORKING_DIRECTORY,
    });
    format!(
        "  VS Code   {launch}\n  IntelliJ  Attach to Node.js/Chrome: host 127.0.0.1, port {port}, remote URL \
         file://{WORKING_DIRECTORY} for {folder}\n  terminal  node inspect 127.0.0.1:{port}"
    )
}

struct Inspector {
    has_waited: bool,
    is_upgraded: bool,
}

/// The message in the first frame, and the length of the frame. Node neither sends nor takes fragments.
fn first_frame(bytes: &[u8]) -> Option<(Value, usize)> {
    let ([_, second], rest) = bytes.split_first_chunk()?;
    let (length, rest) = match second & !MASKED {
        126 => rest.split_first_chunk().map(|(it, rest)| (u16::from_be_bytes(*it).into(), rest))?,
        127 => rest.split_first_chunk().map(|(it, rest)| (usize::from_be_bytes(*it), rest))?,
        length => (length.into(), rest),
    };
    let (mask, rest) = if second & MASKED == 0 { (&[0; 4], rest) } else { rest.split_first_chunk()? };
    let text: Vec<u8> =
        rest.get(..length)?.iter().zip(mask.iter().cycle()).map(|(it, mask)| it ^ mask).collect();
    Some((serde_json::from_slice(&text).unwrap_or_default(), bytes.len() - rest.len() + length))
}

fn ask(method: &str, params: &Value, dialogue: &mut Dialogue) {
    let text = json!({ "id": OWN, "method": method, "params": params }).to_string();
    dialogue
        .to_agent
        .extend([FINAL_TEXT, MASKED | text.len() as u8, 0, 0, 0, 0].into_iter().chain(text.bytes()));
}

impl Protocol for Inspector {
    fn debugger_sent(&mut self, bytes: &[u8], dialogue: &mut Dialogue) -> Option<usize> {
        if !self.is_upgraded {
            let (header, body) = header_and_body(bytes)?;
            dialogue.to_agent.extend([header, body].concat());
            dialogue.pending.insert(Dialogue::HANDSHAKE);
            return Some(header.len() + body.len());
        }
        let (message, length) = first_frame(bytes)?;
        dialogue.to_agent.extend(&bytes[..length]);
        dialogue.pending.extend(if bytes[0] == CLOSE {
            Some(Dialogue::HANDSHAKE)
        } else {
            message["id"].as_i64()
        });
        match message["method"].as_str() {
            Some("Runtime.runIfWaitingForDebugger") if self.has_waited => dialogue.is_attached = true,
            // As `--inspect-brk` does at the start, so that there is time to set breakpoints.
            Some("Debugger.enable") if !self.has_waited => {
                ask("Debugger.pause", &json!({}), dialogue);
                dialogue.is_attached = true;
            }
            _ => {}
        }
        Some(length)
    }

    fn agent_sent(&mut self, bytes: &[u8], dialogue: &mut Dialogue) -> Option<usize> {
        if !self.is_upgraded {
            let (header, body) = header_and_body(bytes)?;
            dialogue.to_debugger.extend([header, body].concat());
            dialogue.pending.clear();
            self.is_upgraded = header.starts_with(b"HTTP/1.1 101");
            // Node does not end while it has a debugger.
            if self.is_upgraded {
                ask("NodeRuntime.notifyWhenWaitingForDisconnect", &json!({ "enabled": true }), dialogue);
            }
            return Some(header.len() + body.len());
        }
        let (message, length) = first_frame(bytes)?;
        dialogue.pending.retain(|it| message["id"] != *it);
        match message["method"].as_str() {
            Some("Debugger.paused") => (dialogue.is_suspended, dialogue.has_stopped) = (true, true),
            Some("Debugger.resumed") => dialogue.is_suspended = false,
            Some("NodeRuntime.waitingForDisconnect") => dialogue.is_over = true,
            _ => {}
        }
        if message["id"] != OWN {
            dialogue.to_debugger.extend(&bytes[..length]);
        }
        Some(length)
    }
}
