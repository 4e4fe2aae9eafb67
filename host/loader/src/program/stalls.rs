//! Stalls a thread after a system call, or a number of instructions later. The simulator chooses where.
//!
//! The trap flag counts the instructions. It is set only in the real signal frame, and never in a saved context.
//!
//! A stalled thread may hold a lock, such as Python's GIL, so that no other thread can overtake it. Therefore it also gives
//! way to the first threads that it wakes afterwards, as with Linux's wakeup preemption.

use alloc::collections::BTreeMap;

use super::{
    Process, Random,
    arch::Frame,
    descriptors::Kind,
    kernel::{Answer, Stop},
    vdso::VDSO,
};
use crate::{
    abi::nr,
    line::{Field, HANDOVER, HANDOVERS, Message, StallMessage, StallOrder, ThreadWork},
};

/// A shorter wait is one for a lock: the thread goes on with the same work.
const IDLE: u64 = 500_000;
/// Stacks are aligned to this, so the rest of a stack pointer is the same in all threads that run the same code.
const STACK_ALIGNMENT: u64 = 2048;
/// An interpreter makes all its calls from one place. So many of them since a wait are different sites.
const TRANSFERS: u64 = 6;
/// A task goes on after this many sleeps and waits for a response.
const WAITS_IN_TASK: u64 = 3;
/// A process has a pool of workers once so many transfers came from another worker than the last one at their site.
const ALTERNATIONS: u64 = 16;

/// What the next instruction means for a count of single steps.
#[derive(PartialEq)]
pub enum NextStep {
    Counted,
    /// It has `rep`. Processors differ in how often that traps.
    Uncounted,
    /// `pushf` and `popf` would keep or clear the trap flag, and a long `rep` takes too many steps.
    Impossible,
}

#[derive(Default)]
pub struct Stalls {
    /// Whether the simulator wants to hear of sites in this turn.
    pub are_offered: bool,
    /// Whether the trap flag is set for a stall.
    pub is_stepping: bool,
    /// When the last stall ends.
    pub until: u64,
    are_refused: bool,
    /// The last worker at each site where a task transfers data.
    last_workers: BTreeMap<u32, u64>,
    /// Of calls on sockets, and of output.
    alternations: [u64; 2],
}

#[derive(Default)]
pub struct ThreadStall {
    /// The end of its stall. It is 0 once the thread runs again.
    pub until: u64,
    steps_left: Option<u32>,
    length: u64,
    handovers: u64,
    work: Option<ThreadWork>,
    transfers: u64,
    /// Its waits since it got its task.
    waits: u64,
}

impl Process {
    fn about_thread(&mut self, message: StallMessage) -> Message {
        Message::OfStalls { thread: self.thread().id, message }
    }

    /// The call of the current thread was attempted. Calls that only read files or map memory are no sites.
    #[allow(non_upper_case_globals, reason = "system calls have the names of the manual")]
    pub fn pass_site(&mut self, number: u64, arguments: [u64; 6], answer: Answer) {
        use nr::*;
        let (now, is_alone) = (self.clock.now, self.threads.len() < 2 || self.visit.is_some());
        let Some(call) = self.thread().call.as_ref().filter(|_| !is_alone) else { return };
        let (has_waited, was_idle, is_late) =
            (call.is_repeated, now - call.began >= IDLE, now >= call.deadline);
        if answer == Err(Stop::Waits) {
            return self.end_steps();
        }
        let kind = matches!(number, read | readv | write | writev | sendto | sendmsg | recvfrom | recvmsg)
            .then(|| self.descriptors.kind(arguments[0] as i32));
        let is_output = kind == Some(Kind::Output) || self.changes_file(number, arguments);
        let transfers = is_output || kind.is_some_and(Kind::is_socket) && answer.is_ok();
        let wakes = matches!(number, futex | clone | clone3) && matches!(answer, Ok(1..));
        if transfers {
            self.end_steps();
        }
        let stall = &mut self.thread().stall;
        let keeps_task =
            stall.work == Some(ThreadWork::Task) && number != futex && stall.waits < WAITS_IN_TASK;
        if was_idle && keeps_task {
            stall.waits += 1;
        } else if was_idle && !is_output {
            stall.waits = 0;
            let woken = if number == futex { ThreadWork::Task } else { ThreadWork::Input };
            (stall.work, stall.transfers) = (Some(if is_late { ThreadWork::Timer } else { woken }), 0);
        }
        stall.transfers = (stall.transfers + u64::from(transfers)).min(TRANSFERS);
        if wakes && stall.handovers > 0 {
            stall.handovers -= 1;
            let length = stall.length.min(HANDOVER);
            self.hold(length);
        } else if (has_waited || transfers || wakes) && stall.steps_left.is_none() {
            let work =
                if is_output { ThreadWork::Output } else { stall.work.clone().unwrap_or(ThreadWork::Task) };
            let begins_task = stall.work == Some(ThreadWork::Task) && stall.waits == 0;
            let site = self.site(number, &work);
            if is_output || transfers && begins_task {
                self.look_for_workers(site, is_output);
            }
            self.offer_stall(site, work);
        }
    }

    fn site(&mut self, number: u64, work: &ThreadWork) -> u32 {
        let thread = self.thread();
        let depth = thread.context.stack_pointer() % STACK_ALIGNMENT;
        let is_timer = u64::from(*work == ThreadWork::Timer);
        Random(number << 32 | depth << 16 | thread.stall.transfers << 1 | is_timer).next() as u32
    }

    fn look_for_workers(&mut self, site: u32, is_output: bool) {
        // Goroutines share a thread, and differ in their stacks. Libraries start one for each request to a socket.
        let worker = if is_output { self.thread().context.stack_pointer() } else { self.thread().id as u64 };
        let (thread, it) = (self.thread().id, &mut self.stalls);
        let alternations = &mut it.alternations[usize::from(is_output)];
        if *alternations < ALTERNATIONS
            && it.last_workers.insert(site, worker).is_some_and(|last| last != worker)
        {
            *alternations += 1;
            if *alternations == ALTERNATIONS {
                self.line.note(Message::OfStalls { thread, message: StallMessage::IsWorker { is_output } });
            }
        }
    }

    fn offer_stall(&mut self, site: u32, work: ThreadWork) {
        if !self.stalls.are_offered || self.stalls.are_refused {
            return;
        }
        let message = self.about_thread(StallMessage::Passes { site, work });
        if let Some(order) =
            self.line.reply_to(message, None).ok().and_then(|it| StallOrder::read(&mut &it.data[..]))
        {
            let stall = &mut self.thread().stall;
            (stall.steps_left, stall.length) = (Some(order.steps), order.length);
        }
    }

    fn end_steps(&mut self) {
        self.thread().stall.handovers = 0;
        if let Some(steps_left) = self.thread().stall.steps_left.take() {
            let message = self.about_thread(StallMessage::Missed { steps_left });
            self.line.note(message);
        }
    }

    fn hold(&mut self, length: u64) {
        let until = self.clock.now + length;
        (self.thread().stall.until, self.stalls.until) = (until, self.stalls.until.max(until));
    }

    /// Whether the current thread, which is in no call, has to stand. Its stall begins if it has made all its steps.
    pub fn stalls_now(&mut self) -> bool {
        let thread = self.thread();
        if thread.stall.steps_left.take_if(|left| *left == 0).is_some() {
            thread.stall.handovers = HANDOVERS;
            let length = thread.stall.length;
            self.hold(length);
            let message = self.about_thread(StallMessage::Begins);
            self.take_orders_after(message);
        }
        self.thread().stall.until > self.clock.now
    }

    /// The current thread goes on with this frame.
    pub fn resume_steps(&mut self, frame: &mut Frame) {
        if self.thread().stall.steps_left.is_some() && self.visit.is_none() {
            if frame.next_step() == NextStep::Impossible {
                return self.end_steps();
            }
            self.stalls.is_stepping = true;
            frame.set_single_step(true);
        }
    }

    /// The current thread has made one instruction. It never stalls in the vDSO.
    pub fn on_step_to_stall(&mut self, frame: &mut Frame) {
        let next = if frame.address() < VDSO { frame.next_step() } else { NextStep::Uncounted };
        let left = self.thread().stall.steps_left.get_or_insert(0);
        *left = match next {
            NextStep::Counted => left.saturating_sub(1),
            NextStep::Uncounted => *left,
            NextStep::Impossible => 0,
        };
        if *left == 0 {
            self.switch(frame, false, |process| process.preempt(0));
        } else if self.tracing.is_on {
            self.switch(frame, false, |_| ());
        }
    }

    /// The current thread has used up its patience. It may wait for a stalled thread, in a loop that counts and that `spins`
    /// cannot end. Lets that thread run, if there is one. The process then gets no further stall.
    pub fn yields_to_stalled(&mut self) -> bool {
        let Some(stalled) = self.threads.iter().position(|it| it.stall.until > 0) else { return false };
        self.threads[stalled].stall = ThreadStall::default();
        (self.current, self.line.computing, self.stalls.are_refused) = (stalled, Default::default(), true);
        true
    }
}
