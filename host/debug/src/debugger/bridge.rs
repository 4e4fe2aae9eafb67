//! Carries bytes between a debugger and an agent, and lets the world stand while the program is suspended.
//!
//! An agent is part of the program, and needs turns to respond. The machine gets them alone. Only their length passes on
//! its clock, however long the user thinks.

use std::{
    collections::BTreeSet,
    sync::{Arc, Mutex},
};

use trial_programs::{Ending, Machine, SocketId, Stage};

use super::{
    Agent, Debuggee, Narrator,
    agent::AGENT_PORT,
    locked,
    port::{Peer, Port},
};

/// The most nanoseconds of the machine's clock for a response. An expression may wait for a broker, which stands.
const RESPONSE_TIME: u64 = 3_000_000_000;
/// The same for what the agent sends after its last response.
const AFTERMATH: u64 = 2_000_000;

/// Reads the messages of one connection. Each method handles the first message in `bytes` and returns its length, or
/// `None` if it is incomplete.
pub trait Protocol: Send {
    fn debugger_sent(&mut self, bytes: &[u8], dialogue: &mut Dialogue) -> Option<usize>;
    fn agent_sent(&mut self, bytes: &[u8], dialogue: &mut Dialogue) -> Option<usize>;
}

/// What a [`Protocol`] has learned, and what it passes on.
#[derive(Default)]
pub struct Dialogue {
    pub to_agent: Vec<u8>,
    pub to_debugger: Vec<u8>,
    /// The requests without a response.
    pub pending: BTreeSet<i64>,
    /// Whether the debugger has set its breakpoints, or has suspended the program.
    pub is_attached: bool,
    pub is_suspended: bool,
    /// Whether the program has just stopped at a breakpoint or after a step.
    pub has_stopped: bool,
    /// Whether the program is about to end.
    pub is_over: bool,
}

impl Dialogue {
    /// Stands for a handshake in `pending`.
    pub const HANDSHAKE: i64 = -1;
}

/// The header and the body of the first message of HTTP or DAP.
pub fn header_and_body(bytes: &[u8]) -> Option<(&[u8], &[u8])> {
    let header = &bytes[..bytes.windows(4).position(|it| it == b"\r\n\r\n")? + 4];
    let text = String::from_utf8_lossy(header).to_lowercase();
    let length = text.lines().find_map(|it| it.strip_prefix("content-length:")?.trim().parse().ok());
    Some((header, bytes[header.len()..].get(..length.unwrap_or(0))?))
}

struct Link {
    peer: Peer,
    socket: SocketId,
    protocol: Box<dyn Protocol>,
    dialogue: Dialogue,
    /// Incomplete messages.
    of_debugger: Vec<u8>,
    of_agent: Vec<u8>,
}

#[derive(Clone, Copy, PartialEq)]
enum Phase {
    /// No process waits for the debugger yet.
    Idle,
    Waiting,
    Attached,
    /// The user has left, and the run goes on to its end.
    Detached,
}

pub struct Bridge {
    agent: Arc<Mutex<Agent>>,
    debuggee: Debuggee,
    port: Port,
    pub narrator: Narrator,
    phase: Phase,
    /// The latest process that has waited for the debugger, as in [`Agent::process`].
    process: Option<(i32, bool)>,
    links: Vec<Link>,
    /// The nanoseconds that the machine has run alone.
    pub spent: u64,
}

impl Link {
    /// Returns whether the agent has got bytes.
    fn pass_on(&mut self, machine: &mut Machine) -> bool {
        let Link { protocol, dialogue, of_debugger, of_agent, .. } = self;
        while let Some(length) = protocol.debugger_sent(of_debugger, dialogue) {
            of_debugger.drain(..length);
        }
        while let Some(length) = protocol.agent_sent(of_agent, dialogue) {
            of_agent.drain(..length);
        }
        self.peer.send(&std::mem::take(&mut dialogue.to_debugger));
        let bytes = std::mem::take(&mut dialogue.to_agent);
        if !bytes.is_empty() {
            machine.sockets.receive(self.socket, &bytes);
        }
        !bytes.is_empty()
    }
}

impl Bridge {
    pub fn new(agent: Agent, debuggee: Debuggee, port: Port, narrator: Narrator) -> Bridge {
        let agent = Arc::new(Mutex::new(agent));
        Bridge {
            agent,
            debuggee,
            port,
            narrator,
            phase: Phase::Idle,
            process: None,
            links: Vec::new(),
            spent: 0,
        }
    }

    pub fn install(&self, machine: &mut Machine) {
        locked(&self.agent).show_package(machine);
        machine.set_debugger(self.agent.clone());
    }

    /// See [`Session::serve`](super::Session::serve).
    pub fn serve(&mut self, machine: &mut Machine, stage: &mut Stage, clocks: (u64, u64)) -> bool {
        // `spent` at the debugger's last message, and at the agent's last response.
        let (mut asked, mut answered, mut has_changed) = (self.spent, self.spent, false);
        while !(self.narrator.console.is_interrupted)() {
            has_changed |= self.hear_agent(machine);
            self.follow_process(machine);
            // A debugger that comes early waits for the program.
            if self.phase == Phase::Idle {
                break;
            }
            let stands = self.phase == Phase::Waiting || self.links.iter().any(|it| it.dialogue.is_suspended);
            let is_asked =
                self.links.iter().any(|it| !it.dialogue.pending.is_empty() || !it.of_agent.is_empty());
            let limit = if is_asked { asked + RESPONSE_TIME } else { answered + AFTERMATH };
            let turn =
                machine.time_to_next_turn(clocks.0).filter(|wait| self.spent.saturating_add(*wait) <= limit);
            if let Some((peer, bytes)) = self.port.receive(stands && turn.is_none()) {
                self.hear_debugger(machine, peer, &bytes);
                (asked, answered, has_changed) = (self.spent, self.spent, true);
            } else if !stands {
                break;
            } else if let Some(wait) = turn {
                machine.run_ahead(stage, clocks);
                (self.spent, has_changed) = (self.spent + wait, true);
                answered = if is_asked { self.spent } else { answered };
            } else if self.links.iter().any(|it| !it.dialogue.pending.is_empty()) {
                self.links.iter_mut().for_each(|it| it.dialogue.pending.clear());
                self.narrator.tell("does not respond to a request: it waits for a timer or another machine");
            }
        }
        has_changed
    }

    fn follow_process(&mut self, machine: &mut Machine) {
        let mut agent = locked(&self.agent);
        agent.waits = self.phase != Phase::Detached;
        let (process, runtime) = (agent.process, agent.runtime);
        drop(agent);
        let is_over = process != self.process || self.links.iter().any(|it| it.dialogue.is_over);
        match self.phase {
            Phase::Idle
                if process.is_some() && process != self.process && machine.sockets.listens(AGENT_PORT) =>
            {
                (self.phase, self.process) = (Phase::Waiting, process);
                self.narrator.invite(&self.port, || (runtime.settings)(&self.debuggee, self.port.number));
            }
            Phase::Waiting | Phase::Attached if is_over => self.end(machine, Phase::Idle, "has ended"),
            Phase::Waiting if self.links.iter().any(|it| it.dialogue.is_attached) => {
                self.phase = Phase::Attached;
                self.narrator.tell("has a debugger");
            }
            Phase::Attached if self.links.iter().all(|it| !it.dialogue.is_attached) => {
                self.end(machine, Phase::Detached, "goes on without the debugger");
            }
            _ => {}
        }
    }

    fn end(&mut self, machine: &mut Machine, next: Phase, what: &str) {
        while !self.links.is_empty() {
            self.close(machine, 0);
        }
        (self.phase, locked(&self.agent).waits) = (next, next != Phase::Detached);
        self.narrator.tell(what);
    }

    fn close(&mut self, machine: &mut Machine, index: usize) {
        let link = self.links.remove(index);
        link.peer.close();
        machine.sockets.end(link.socket, Ending::Closed);
    }

    /// Returns whether the machine has news.
    fn hear_agent(&mut self, machine: &mut Machine) -> bool {
        let mut has_news = false;
        for index in (0..self.links.len()).rev() {
            let link = &mut self.links[index];
            let (bytes, is_closed) = machine.read_tap(link.socket);
            link.of_agent.extend(bytes);
            has_news |= link.pass_on(machine) || is_closed || link.dialogue.is_over;
            if std::mem::take(&mut link.dialogue.has_stopped) {
                self.narrator.tell("has stopped, and the world with it");
            }
            if is_closed && !link.dialogue.is_over {
                self.close(machine, index);
            }
        }
        has_news
    }

    fn hear_debugger(&mut self, machine: &mut Machine, peer: Peer, bytes: &[u8]) {
        let is_open = self.phase != Phase::Detached && !bytes.is_empty();
        match self.links.iter().position(|it| it.peer == peer) {
            Some(index) if bytes.is_empty() => self.close(machine, index),
            Some(index) => self.links[index].of_debugger.extend(bytes),
            None if is_open
                && !peer.is_closed()
                && let Some(socket) = machine.tap(AGENT_PORT) =>
            {
                let protocol = (locked(&self.agent).runtime.protocol)(self.process.is_some_and(|it| it.1));
                let (dialogue, of_agent) = Default::default();
                self.links.push(Link {
                    peer,
                    socket,
                    protocol,
                    dialogue,
                    of_debugger: bytes.into(),
                    of_agent,
                });
            }
            None => peer.close(),
        }
    }
}
