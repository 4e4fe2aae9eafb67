//! The JVM's agent, and the suspend counts of the Java Debug Wire Protocol.

use std::collections::BTreeMap;

use serde_json::json;

use super::{
    Debuggee,
    agent::{AGENT_PORT, Runtime},
    bridge::{Dialogue, Protocol},
};

pub const JVM: Runtime = Runtime {
    agent: "the JDWP agent",
    commands: &["java"],
    usual_port: 5005,
    chatter: &[],
    package: |_| Ok(None),
    add_agent,
    protocol: |has_waited| Box::new(Jdwp { has_waited, ..Jdwp::default() }),
    settings,
};

const HANDSHAKE: usize = "JDWP-Handshake".len();
const HEADER: usize = 11;
const REPLY: u8 = 0x80;
// Command sets and commands.
const ALL_THREADS: [u8; 2] = [1, 4];
const VM_SUSPEND: [u8; 2] = [1, 8];
const VM_RESUME: [u8; 2] = [1, 9];
const THREAD_SUSPEND: [u8; 2] = [11, 2];
const THREAD_RESUME: [u8; 2] = [11, 3];
const COMPOSITE: [u8; 2] = [64, 100];
// Suspend policies.
const EVENT_THREAD: u8 = 1;
const ALL: u8 = 2;
// Kinds of events.
const SINGLE_STEP: u8 = 1;
const BREAKPOINT: u8 = 2;
const EXCEPTION: u8 = 4;
const VM_START: u8 = 90;
const VM_DEATH: u8 = 99;
/// The id of Trial's own commands.
const OWN: u32 = u32::MAX;

fn add_agent(arguments: &mut Vec<Vec<u8>>, waits: bool) {
    arguments.retain(|it| !it.starts_with(b"-agentlib:jdwp="));
    let suspend = if waits { 'y' } else { 'n' };
    let options =
        format!("transport=dt_socket,server=y,quiet=y,suspend={suspend},address=0.0.0.0:{AGENT_PORT}");
    arguments.insert(arguments.len().min(1), format!("-agentlib:jdwp={options}").into());
}

fn settings(_: &Debuggee, port: u16) -> String {
    let launch = json!({ "name": "Trial", "type": "java", "request": "attach", "hostName": "127.0.0.1", "port": port });
    format!(
        "  VS Code   {launch}\n  IntelliJ  Remote JVM Debug: host 127.0.0.1, port {port}\n  terminal  jdb -attach 127.0.0.1:{port}"
    )
}

#[derive(Default)]
struct Jdwp {
    has_waited: bool,
    has_debugger_greeted: bool,
    has_agent_greeted: bool,
    /// The suspend count of all threads but those in `threads`.
    others: u32,
    threads: BTreeMap<Vec<u8>, u32>,
}

struct Packet<'a> {
    whole: &'a [u8],
    id: u32,
    /// `None` for a reply.
    command: Option<[u8; 2]>,
    data: &'a [u8],
}

fn first_packet(bytes: &[u8]) -> Option<Packet<'_>> {
    let whole = bytes.get(..HEADER.max(u32::from_be_bytes(*bytes.first_chunk()?) as usize))?;
    let (id, command) = (u32::from_be_bytes(*whole[4..].first_chunk()?), [whole[9], whole[10]]);
    Some(Packet { whole, id, command: (whole[8] & REPLY == 0).then_some(command), data: &whole[HEADER..] })
}

fn own_packet(command: [u8; 2], data: &[u8]) -> Vec<u8> {
    [&((HEADER + data.len()) as u32).to_be_bytes()[..], &OWN.to_be_bytes(), &[0], &command, data].concat()
}

impl Jdwp {
    fn count(&mut self, thread: &[u8], by: i32) {
        let count = self.threads.entry(thread.into()).or_insert(self.others);
        *count = count.saturating_add_signed(by);
    }

    fn count_all(&mut self, by: i32) {
        self.threads.values_mut().chain([&mut self.others]).for_each(|it| *it = it.saturating_add_signed(by));
        self.threads.retain(|_, count| *count > 0 || self.others > 0);
    }

    /// A debugger may suspend all threads at once, and resume them one by one.
    fn is_suspended(&self) -> bool {
        self.threads.values().max().unwrap_or(&self.others) > &0
    }

    /// `data` has the policy, the number of events, and of the first one its kind, its request and its thread.
    fn note_events(&mut self, data: &[u8], dialogue: &mut Dialogue) {
        let [policy, _, _, _, _, kind, ..] = *data else { return };
        match policy {
            ALL => self.count_all(1),
            EVENT_THREAD => self.count(data.get(10..18).unwrap_or_default(), 1),
            _ => {}
        }
        dialogue.has_stopped |= policy != 0 && matches!(kind, SINGLE_STEP | BREAKPOINT | EXCEPTION);
        dialogue.is_over |= kind == VM_DEATH;
        dialogue.is_suspended = self.is_suspended();
        dialogue.is_attached = true;
        dialogue.pending.remove(&Dialogue::HANDSHAKE);
    }
}

impl Protocol for Jdwp {
    fn debugger_sent(&mut self, bytes: &[u8], dialogue: &mut Dialogue) -> Option<usize> {
        if !self.has_debugger_greeted {
            dialogue.to_agent.extend(bytes.get(..HANDSHAKE)?);
            dialogue.pending.insert(Dialogue::HANDSHAKE);
            self.has_debugger_greeted = true;
            return Some(HANDSHAKE);
        }
        let Packet { whole, id, command, data } = first_packet(bytes)?;
        match command {
            Some(VM_SUSPEND) => self.count_all(1),
            Some(VM_RESUME) => self.count_all(-1),
            Some(THREAD_SUSPEND) => self.count(data, 1),
            Some(THREAD_RESUME) => self.count(data, -1),
            _ => {}
        }
        dialogue.is_suspended = self.is_suspended();
        dialogue.pending.insert(id.into());
        dialogue.to_agent.extend(whole);
        Some(whole.len())
    }

    fn agent_sent(&mut self, bytes: &[u8], dialogue: &mut Dialogue) -> Option<usize> {
        if !self.has_agent_greeted {
            dialogue.to_debugger.extend(bytes.get(..HANDSHAKE)?);
            self.has_agent_greeted = true;
            // JDWP does not say when all breakpoints are set. So a running JVM is shown as one that has just started,
            // which a debugger resumes when it is ready.
            if !self.has_waited {
                dialogue.to_agent.extend([VM_SUSPEND, ALL_THREADS].map(|it| own_packet(it, &[])).concat());
            }
            return Some(HANDSHAKE);
        }
        let Packet { whole, id, command, data } = first_packet(bytes)?;
        match command {
            None if id == OWN => {
                if let Some(thread) = data.get(4..12) {
                    let start = [&[ALL, 0, 0, 0, 1, VM_START, 0, 0, 0, 0], thread].concat();
                    self.note_events(&start, dialogue);
                    dialogue.to_debugger.extend(own_packet(COMPOSITE, &start));
                }
                return Some(whole.len());
            }
            None => _ = dialogue.pending.remove(&id.into()),
            Some(COMPOSITE) => self.note_events(data, dialogue),
            Some(_) => {}
        }
        dialogue.to_debugger.extend(whole);
        Some(whole.len())
    }
}
