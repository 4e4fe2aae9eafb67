//! The process's end of the line to the simulator. The process ends when the line does.

use alloc::vec::Vec;

use super::{
    Process, Random,
    descriptors::line,
    kernel::{Answer, ENOSYS, Stop, answer, events_of, syscall},
};
use crate::{
    abi::threads::POLLHUP,
    computing::Computing,
    line::{Field, Message, NEVER, PACKET_SIZE, Reply, SHORTEST_TURN, Trouble, Turn, first_frame},
};

#[derive(Default)]
pub struct Line {
    /// Messages without a reply. They go with the next one that waits.
    unsent: Vec<u8>,
    /// Whether the simulator should hear of this turn's messages before time passes.
    is_due: bool,
    received: Vec<u8>,
    packet: Vec<u8>,
    /// How many processes the machine has, if that was the last reply. A JVM asks for each method that it compiles.
    pub process_count: Option<u64>,
    /// Whether another process of the machine may have news from this turn.
    pub touched: bool,
    /// Since the process last waited or sent a message.
    pub computing: Computing,
    has_sent_in_turn: bool,
    /// The last turn without its news.
    quiet_turn: Turn,
    /// Whether the simulator looks at each call of this turn that sends a message.
    is_watched: bool,
    has_sent: bool,
    is_mute: bool,
}

/// Sends a message before those that wait. So it does not change the run.
pub fn send_at_once(message: Message, descriptor: Option<i32>) {
    let mut line = Line::default();
    message.write_frame(&mut line.unsent);
    line.flush(descriptor);
}

impl Line {
    /// The line of a copy. It drops messages, and questions fail.
    pub fn mute() -> Line {
        Line { is_mute: true, ..Line::default() }
    }

    /// Sends a message that has no reply.
    pub fn tell(&mut self, message: impl Into<Message>) {
        message.into().write_frame(&mut self.unsent);
        (self.is_due, self.has_sent, self.has_sent_in_turn) = (true, true, true);
        if self.unsent.len() > 1 << 16 {
            self.flush(None);
        }
    }

    /// The same for a message that can wait. It does not change when the process rests.
    pub fn note(&mut self, message: impl Into<Message>) {
        let was_due = self.is_due;
        self.tell(message);
        self.is_due = was_due;
    }

    /// Whether the simulator has heard everything.
    pub fn is_quiet(&self) -> bool {
        !self.is_due && !self.touched
    }

    /// The turn that the simulator would give from `earliest` on, if that is certain.
    fn turn_without_simulator(&mut self, earliest: u64) -> Option<Turn> {
        let last = &self.quiet_turn;
        let now = earliest.max(last.now + SHORTEST_TURN).checked_next_multiple_of(SHORTEST_TURN)?;
        self.process_count = None;
        (now < last.quiet_until && !self.has_sent_in_turn && !self.touched)
            .then(|| Turn { now, ..last.clone() })
    }

    /// Sends a message, and returns the result of its reply.
    pub fn ask(&mut self, message: impl Into<Message>) -> Answer {
        answer(self.reply_to(message, None)?.result)
    }

    /// Sends a message, perhaps with a descriptor, and returns its reply.
    pub fn reply_to(&mut self, message: impl Into<Message>, descriptor: Option<i32>) -> Result<Reply, Stop> {
        if self.is_mute {
            return Err(ENOSYS);
        }
        (self.has_sent, self.has_sent_in_turn) = (true, true);
        message.into().write_frame(&mut self.unsent);
        self.flush(descriptor);
        let reply: Reply = self.receive();
        answer(reply.result).map(|_| reply)
    }

    fn flush(&mut self, mut descriptor: Option<i32>) {
        /// `SOL_SOCKET` and `SCM_RIGHTS`.
        const RIGHTS: u64 = 1 << 32 | 1;
        let mut rest = &self.unsent[..];
        while !rest.is_empty() && !self.is_mute {
            let part = [rest.as_ptr() as u64, rest.len().min(PACKET_SIZE) as u64];
            let control = [20, RIGHTS, descriptor.unwrap_or(0) as u64];
            let length = if descriptor.take().is_some() { size_of_val(&control) as u64 } else { 0 };
            let header = [0, 0, &raw const part as u64, 1, &raw const control as u64, length, 0];
            rest = &rest[syscall!(sendmsg, line(), &header, 0).unwrap_or_else(|_| end()) as usize..];
        }
        self.unsent.clear();
    }

    pub fn receive<T: Field>(&mut self) -> T {
        self.process_count = None;
        self.packet.resize(PACKET_SIZE, 0);
        loop {
            if let Some(mut frame) = first_frame(&self.received) {
                let length = frame.len() + 4;
                let value = T::read(&mut frame).expect("the simulator sends what the loader waits for");
                self.received.drain(..length);
                return value;
            }
            super::process::limits::note_blocking();
            match syscall!(read, line(), &mut self.packet[..], PACKET_SIZE) {
                Ok(length @ 1..) => self.received.extend_from_slice(&self.packet[..length as usize]),
                _ => end(),
            }
        }
    }
}

impl Process {
    /// The line comes as standard input.
    pub fn open_line(&mut self) {
        super::process::limits::allow_descriptors();
        if syscall!(dup3, 0, line(), 0).is_err() {
            end();
        }
        self.setup = self.line.receive();
    }

    /// Waits for the turn that gives a new process its id and its seed.
    pub fn take_first_turn(&mut self) {
        let turn = self.receive_turn();
        self.id = turn.process;
        self.thread().id = turn.process;
        self.seed(turn.seed);
        self.begin_turn(turn);
    }

    pub fn seed(&mut self, seed: u64) {
        let mut seeds = Random(seed);
        self.entropy = Random(seeds.next());
        self.scheduler.seed(seeds.next());
    }

    /// Gives the turn to the simulator until `until`, or until it has news.
    pub fn rest(&mut self, until: u64) {
        if super::process::limits::may_exceed_memory() {
            self.end_if_too_large();
        }
        self.tell_of_wait_for_input();
        if until > self.clock.now || self.line.has_sent_in_turn || self.line.touched {
            self.line.computing = Computing::default();
        }
        let own_turn = self.line.turn_without_simulator(until.max(self.clock.now));
        let touched = core::mem::take(&mut self.line.touched);
        let resumes = own_turn.as_ref().map_or(NEVER, |turn| turn.now);
        self.line.tell(Message::Rest { now: self.clock.now, until, touched, resumes });
        let turn = own_turn.unwrap_or_else(|| {
            self.line.flush(None);
            self.receive_turn()
        });
        self.begin_turn(turn);
    }

    /// In a watched turn, lets the simulator look at the current call.
    pub fn show_call(&mut self, ends: bool) {
        if self.line.is_watched && (self.line.has_sent || ends) {
            self.take_orders_after(Message::Called { ends });
            self.line.has_sent = false;
        }
    }

    /// Sends all messages and this one, and waits for an empty turn.
    pub fn take_orders_after(&mut self, message: Message) {
        self.line.note(message);
        self.line.flush(None);
        self.receive_turn();
    }

    fn receive_turn(&mut self) -> Turn {
        loop {
            let turn = self.line.receive();
            if !self.answers(&turn) {
                return turn;
            }
            self.line.flush(None);
        }
    }

    fn begin_turn(&mut self, turn: Turn) {
        let Turn { now, wall_offset, files, quiet_until, .. } = turn;
        self.line.quiet_turn = Turn { now, wall_offset, files, quiet_until, ..Turn::default() };
        self.line.has_sent_in_turn = false;
        (self.line.is_due, self.line.is_watched) = (false, turn.is_watched);
        self.stalls.are_offered = turn.offers_stalls;
        if turn.serves_debugger {
            self.scheduler.progress.excuse_calls();
        }
        self.begin_file_turn(turn.files);
        let jump = self.clock.begin_turn(turn.now, turn.wall_offset);
        if jump != 0 {
            let calls = self.threads.iter_mut().filter_map(|thread| thread.call.as_mut());
            for call in calls.filter(|call| call.follows_wall_clock && call.deadline != NEVER) {
                call.deadline = call.deadline.saturating_sub_signed(jump);
            }
        }
        self.scheduler.news += u64::from(turn.has_news);
        self.hear_of_sockets(turn.sockets);
        self.take_notices(turn.notices, jump);
        turn.signals.into_iter().for_each(|signal| self.post(None, signal));
    }

    /// Ends the process. `status` is that of `wait4`: a signal, or an exit code times 256.
    pub fn exit(&mut self, status: i32) -> ! {
        if self.line.is_mute {
            end();
        }
        self.show_call(true);
        self.release_robust_futexes();
        self.before_exit();
        self.line.tell(Message::Exit { now: self.clock.now, status });
        self.line.flush(None);
        end()
    }

    pub fn give_up(&mut self, trouble: Trouble) -> ! {
        if !self.line.is_mute {
            self.line.tell(Message::Trouble { trouble });
            self.line.flush(None);
            // No turn comes. The simulator looks at the process, and kills it.
            self.receive_turn();
        }
        end()
    }
}

/// Tells the simulator of a trouble and ends, whatever the loader is doing.
pub fn end_at_once(trouble: &Trouble) -> ! {
    send_at_once(Message::Trouble { trouble: trouble.clone() }, None);
    end()
}

/// Ends the process if the simulator is gone.
pub fn end_if_alone() {
    if events_of(line(), 0) & POLLHUP != 0 {
        end();
    }
}

pub fn end() -> ! {
    loop {
        let _ = syscall!(exit_group, 0);
    }
}
