//! Which thread runs, and what the others wait for.
//!
//! A thread gives way at a system call, or in a loop that waits (`spins`). Calls that only read files or map memory take
//! no time and switch no thread, so a run stays the same when a library reads one file more.

use alloc::vec::Vec;

use super::{
    Process, Random,
    arch::{Context, Registers},
    futexes::{RobustListHead, Waiter},
    kernel::{Answer, Stop},
    progress::{CallKind, Progress},
    user::UserPtr,
};
use crate::{abi::nr, line::NEVER};

/// A process gives up its turn after this many nanoseconds, even if its threads could go on.
pub const SLICE: u64 = 1_000_000;
/// A process keeps its turn during a shorter sleep than this.
const SHORT_SLEEP: u64 = 100_000;

#[derive(Default)]
pub struct Thread {
    pub id: i32,
    pub context: Context,
    /// The system call that it is in.
    pub call: Option<Call>,
    /// The signals that it blocks.
    pub mask: u64,
    /// Its stack for signal handlers.
    pub signal_stack: super::signals::SignalStack,
    pub scheduling: crate::line::Scheduling,
    /// Where its id is cleared when it ends.
    pub id_address: u64,
    /// `comm`.
    pub name: Vec<u8>,
    /// Its CPU time.
    pub spent: u64,
    pub robust_list: UserPtr<RobustListHead>,
    /// How long it has been spinning, and when it looks at its condition again.
    pub spun: u64,
    pub spins_until: u64,
    /// Other registers mean that it has gone on to another wait.
    pub spins_with: Option<Registers>,
    pub stall: super::stalls::ThreadStall,
    /// How often it still goes last, because it has woken a compiler.
    pub deferrals: u32,
    pub has_ended: bool,
}

/// A system call that has no result yet.
#[derive(Default)]
pub struct Call {
    kind: CallKind,
    /// Whether it was attempted before.
    pub is_repeated: bool,
    /// The time of the first attempt.
    pub began: u64,
    pub deadline: u64,
    /// Whether news may end the wait.
    pub waits_for_news: bool,
    /// The signals that `rt_sigtimedwait` waits for.
    pub awaited: u64,
    /// The thread's own mask of signals, while the call has another.
    pub former_mask: Option<u64>,
    /// The bytes that it has transferred so far.
    pub done: u64,
    /// `Scheduler::news` at the last attempt.
    news_seen: u64,
    /// Whether signal handlers wait for its end, as they do for a disk.
    pub is_uninterruptible: bool,
    /// Whether the deadline moves when the wall clock is set.
    pub follows_wall_clock: bool,
    pub futex: Option<Waiter>,
    pub is_woken: bool,
}

#[derive(Default)]
pub struct Scheduler {
    order: Random,
    /// A thread gives way at one of this many turning points.
    patience: u64,
    /// Counts what may have changed a descriptor, a child process or shared memory.
    pub news: u64,
    pub progress: Progress,
    ends_turn: bool,
    /// Whether a compiler thread has just yielded. It may wait for any other thread.
    pub has_compiler_yielded: bool,
    /// Whether the current call has woken a compiler thread.
    pub has_woken_compiler: bool,
    /// An empty list whose memory is used again.
    able: Vec<usize>,
}

impl Scheduler {
    pub fn seed(&mut self, seed: u64) {
        self.order = Random(seed);
        self.patience = 2 << (self.order.next() % 5);
    }

    pub fn draw(&mut self, below: u64) -> u64 {
        self.order.next() % below
    }
}

impl Process {
    pub fn thread(&mut self) -> &mut Thread {
        &mut self.threads[self.current]
    }

    pub fn call(&mut self) -> &mut Call {
        self.thread().call.as_mut().expect("the thread is in a system call")
    }

    /// Carries out the call of the current thread. Afterwards the current thread, perhaps another one, can go on.
    pub fn carry_out_call(&mut self) {
        let (number, arguments) = self.thread().context.call();
        let kind = match self.changes_file(number, arguments) {
            true => CallKind::ChangesFile,
            false if self.is_turning_point(number, arguments) => CallKind::TurningPoint,
            false => CallKind::Free,
        };
        self.thread().call = Some(Call { kind, deadline: NEVER, began: self.clock.now, ..Call::default() });
        self.thread().spun = 0;
        let mut gives_way = false;
        if kind != CallKind::Free {
            let cost = self.scheduler.progress.turning_point(self.clock.now);
            self.spend(cost);
            let yields = matches!(number, nr::sched_yield | super::calls::SPIN);
            self.scheduler.has_compiler_yielded = yields && self.thread().is_compiler();
            gives_way = yields
                || self.thread().defers()
                || self.is_slice_over()
                || self.scheduler.draw(self.scheduler.patience) == 0;
        } else if let Some(cost) = self.scheduler.progress.free_call(number, arguments) {
            self.spend(cost);
            gives_way = true;
        }
        self.run_next(gives_way);
    }

    /// Lets the current thread compute for this long.
    pub fn spend(&mut self, nanoseconds: u64) {
        self.clock.pass(nanoseconds);
        self.thread().spent += nanoseconds;
    }

    /// Takes the CPU from the current thread, which is in no call and has computed for this long.
    pub fn preempt(&mut self, nanoseconds: u64) {
        self.spend(nanoseconds);
        self.run_next(true);
    }

    /// Ends the turn after this call, so that a fault or another process can come before the next one.
    pub fn yield_to_simulator(&mut self) {
        self.scheduler.ends_turn = true;
    }

    fn run_next(&mut self, mut gives_way: bool) {
        if self.visit.is_some() {
            return self.run_next_in_copy();
        }
        loop {
            if self.thread().call.is_some() {
                self.attempt();
                gives_way |= core::mem::take(&mut self.scheduler.has_woken_compiler);
            }
            if self.thread().has_ended {
                self.threads.remove(self.current);
            } else if self.thread().call.is_none()
                && !self.stalls_now()
                && !gives_way
                && !self.scheduler.ends_turn
            {
                self.thread().spins_until = 0;
                self.thread().stall.until = 0;
                return self.run_handler(None);
            }
            gives_way = false;
            self.current = self.choose();
        }
    }

    pub fn attempt(&mut self) {
        let (number, arguments) = self.thread().context.call();
        let traced = self.setup.traces_calls.then(|| super::calls::first_path(number, arguments));
        let answer = match self.visit {
            None => self.dispatch(number, arguments),
            Some(_) => self.dispatch_in_copy(number, arguments),
        };
        self.show_call(false);
        if let Some(path) = traced {
            self.trace_call(number, arguments, path, answer);
        }
        if answer == Err(crate::abi::errno::EMFILE) {
            self.note_lack_of_descriptors();
        }
        self.pass_site(number, arguments, answer);
        let (news, thread) = (self.scheduler.news, &mut self.threads[self.current]);
        // `execve` and `rt_sigreturn` have no result.
        let Some(call) = &mut thread.call else { return };
        (call.is_repeated, call.news_seen) = (true, news);
        let result = match answer {
            Ok(result) => {
                self.scheduler.progress.note_result(number, arguments, result, call.kind);
                result
            }
            Err(Stop::Error(error)) => -i64::from(error) as u64,
            Err(Stop::Waits) if call.is_uninterruptible => return,
            Err(Stop::Waits) => return self.interrupt_if_signalled(number, arguments),
        };
        thread.mask = call.former_mask.unwrap_or(thread.mask);
        thread.call = None;
        thread.context.set_result(result);
    }

    fn is_slice_over(&self) -> bool {
        self.clock.now - self.clock.turn_began >= SLICE
    }

    /// Draws one of the threads that can go on. Rests until there is one.
    fn choose(&mut self) -> usize {
        if core::mem::take(&mut self.scheduler.ends_turn) || self.is_slice_over() {
            self.rest(self.clock.now);
        }
        let mut able = core::mem::take(&mut self.scheduler.able);
        loop {
            let mut until = self.fire_timers();
            self.apply_default_actions();
            able.clear();
            for (index, thread) in self.threads.iter().enumerate() {
                match &thread.call {
                    None if thread.stall.until > self.clock.now => until = until.min(thread.stall.until),
                    None if thread.spins_until > self.clock.now && self.signal_for(index).is_none() => {
                        until = until.min(thread.spins_until);
                    }
                    Some(call)
                        if !self.is_due(call)
                            && (call.is_uninterruptible || self.signal_for(index).is_none()) =>
                    {
                        until = until.min(call.deadline);
                    }
                    _ => able.push(index),
                }
            }
            if !able.is_empty() {
                self.prefer_compilers(&mut able);
                let chosen = able[self.scheduler.draw(able.len() as u64) as usize];
                self.scheduler.able = able;
                return chosen;
            }
            self.scheduler.progress.rest();
            if until - self.clock.now < SHORT_SLEEP && self.line.is_quiet() && !self.is_slice_over() {
                self.clock.now = until;
            } else {
                self.rest(until);
            }
        }
    }

    fn is_due(&self, call: &Call) -> bool {
        call.is_woken
            || self.clock.now >= call.deadline
            || call.waits_for_news && call.news_seen != self.scheduler.news
    }

    /// Lets the call wait until `deadline`, and then gives it `answer`. Only the deadline of the first attempt counts.
    pub fn wait_until(&mut self, deadline: u64, answer: Answer) -> Answer {
        let now = self.clock.now;
        let call = self.call();
        if !call.is_repeated {
            call.deadline = deadline;
        }
        if now >= call.deadline { answer } else { Err(Stop::Waits) }
    }

    /// The same for a wait of `timeout` nanoseconds, which news may end.
    pub fn wait_for_news(&mut self, timeout: u64, answer: Answer) -> Answer {
        self.call().waits_for_news = true;
        self.wait_until(self.clock.now.saturating_add(timeout), answer)
    }
}
