//! Which thread runs, and what the others wait for.
//!
//! A thread gives way only at a system call. Calls about files and memory take no time and switch no thread, so a run
//! stays the same when a library reads one file more.

use alloc::vec::Vec;

use super::{
    Process, Random,
    clocks::{absolute, span},
    kernel::{Answer, EAGAIN, EINVAL, ENOSYS, ETIMEDOUT, Stop, get, put},
    x86_64::{Context, nr},
};
use crate::line::NEVER;

/// A process gives up its turn after this many nanoseconds, even if its threads could go on.
const SLICE: u64 = 1_000_000;
/// A process keeps its turn during a shorter sleep than this.
const SHORT_SLEEP: u64 = 100_000;
const MOST_THREADS: usize = 4096;

#[derive(Default)]
pub struct Thread {
    pub id: i32,
    pub context: Context,
    /// The system call that it is in.
    pub call: Option<Call>,
    /// The signals that it blocks.
    pub mask: u64,
    /// The address and the size of its stack for signal handlers.
    pub signal_stack: [u64; 2],
    /// Where its id is cleared when it ends.
    pub id_address: u64,
    has_ended: bool,
}

/// A system call that has no result yet.
#[derive(Default)]
pub struct Call {
    /// Whether it was attempted before.
    pub is_repeated: bool,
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
    /// The address of the futex that it waits for, and the bits.
    futex: Option<(u64, u32)>,
    is_woken: bool,
}

#[derive(Default)]
pub struct Scheduler {
    order: Random,
    /// A thread gives way at one of this many turning points.
    patience: u64,
    /// Counts what may have changed a descriptor, a child process or shared memory.
    pub news: u64,
    /// The turning points since all threads last waited.
    busy: u64,
    threads_started: i32,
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

    /// What a turning point costs. It grows while the process does not rest, so that a loop which polls is not slower
    /// than real time. A call that writes data is work, and no sign of such a loop.
    fn cost(&mut self, is_work: bool) -> u64 {
        self.busy += u64::from(!is_work);
        (self.busy.saturating_sub(200).max(1) * 2_000).min(SLICE)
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
        self.thread().call = Some(Call { deadline: NEVER, ..Call::default() });
        let mut gives_way = false;
        if self.is_turning_point(number, arguments) {
            // A thread wakes another with at most eight bytes.
            let writes_data = matches!(number, nr::write | nr::sendto) && arguments[2] > 8;
            self.clock
                .pass(self.scheduler.cost(writes_data || number == nr::futex && self.setup.has_busy_threads));
            let yields = matches!(number, nr::sched_yield | super::calls::SPIN);
            gives_way = yields || self.is_slice_over() || self.scheduler.draw(self.scheduler.patience) == 0;
        }
        loop {
            if self.thread().call.is_some() {
                self.attempt();
            }
            if self.thread().has_ended {
                self.threads.remove(self.current);
            } else if self.thread().call.is_none() && !gives_way {
                return self.run_handler(None);
            }
            gives_way = false;
            self.current = self.choose();
        }
    }

    fn attempt(&mut self) {
        let (number, arguments) = self.thread().context.call();
        let traced = self.setup.traces_calls.then(|| super::calls::first_path(number, arguments));
        let answer = self.dispatch(number, arguments);
        if let Some(path) = traced {
            self.trace_call(number, arguments, path, answer);
        }
        let news = self.scheduler.news;
        let thread = self.thread();
        // `execve` and `rt_sigreturn` have no result.
        let Some(call) = &mut thread.call else { return };
        (call.is_repeated, call.news_seen) = (true, news);
        let result = match answer {
            Ok(result) => result,
            Err(Stop::Error(error)) => -i64::from(error) as u64,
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
        if self.is_slice_over() {
            self.rest(self.clock.now);
        }
        let mut able = core::mem::take(&mut self.scheduler.able);
        loop {
            let mut until = self.fire_timers();
            self.apply_default_actions();
            able.clear();
            for (index, thread) in self.threads.iter().enumerate() {
                match &thread.call {
                    Some(call) if !self.is_due(call) && self.signal_for(index).is_none() => {
                        until = until.min(call.deadline);
                    }
                    _ => able.push(index),
                }
            }
            if !able.is_empty() {
                let chosen = able[self.scheduler.draw(able.len() as u64) as usize];
                self.scheduler.able = able;
                return chosen;
            }
            self.scheduler.busy = 0;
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

    pub fn futex(&mut self, [address, operation, value, timeout, _, bits]: [u64; 6]) -> Answer {
        const WAIT: u64 = 0;
        const WAKE: u64 = 1;
        const REQUEUE: u64 = 3;
        const COMPARE_AND_REQUEUE: u64 = 4;
        const WAIT_FOR_BITS: u64 = 9;
        const WAKE_BITS: u64 = 10;
        let (is_shared, is_wall) = (operation & 128 == 0, operation & 256 != 0);
        self.line.touched |= is_shared && matches!(operation & 127, WAKE | WAKE_BITS);
        let (deadline, bits) = match operation & 127 {
            WAIT => (self.clock.now.saturating_add(span(timeout)), u32::MAX),
            WAIT_FOR_BITS => (absolute(&self.clock, is_wall, timeout), bits as u32),
            WAKE => return Ok(self.wake(address, u32::MAX, value as i32)),
            WAKE_BITS => return Ok(self.wake(address, bits as u32, value as i32)),
            // A futex may wake a thread without a reason, so none need be moved.
            REQUEUE | COMPARE_AND_REQUEUE => return Ok(self.wake(address, u32::MAX, i32::MAX)),
            _ => return Err(ENOSYS),
        };
        let has_changed = get::<u32>(address) != value as u32;
        let call = self.call();
        // Another process cannot wake this thread by the address. Its wake is news, and the value tells the rest.
        if call.is_woken || call.is_repeated && is_shared && has_changed {
            return Ok(0);
        }
        if !call.is_repeated && has_changed {
            return Err(EAGAIN);
        }
        (call.futex, call.waits_for_news) = (Some((address, bits)), is_shared);
        self.wait_until(deadline, Err(ETIMEDOUT))
    }

    fn wake(&mut self, address: u64, bits: u32, most: i32) -> u64 {
        let calls = self.threads.iter_mut().filter_map(|thread| thread.call.as_mut());
        let waiting = calls.filter(|call| call.futex.is_some_and(|it| it.0 == address && it.1 & bits != 0));
        let mut woken = 0;
        for call in waiting.take(most.max(1) as usize) {
            (call.futex, call.is_woken) = (None, true);
            woken += 1;
        }
        woken
    }

    pub fn clone_call(&mut self) -> Answer {
        const THREAD: u64 = 0x10000;
        const SET_THREAD_POINTER: u64 = 0x80000;
        const PARENT_GETS_ID: u64 = 0x100000;
        const CLEARS_ID: u64 = 0x200000;
        const CHILD_GETS_ID: u64 = 0x1000000;
        const PIDFD_AND_NAMESPACES: u64 = 0x7e02_1000;
        /// Ids of threads begin here, above those of processes.
        const FIRST_ID: i32 = 1_000_000;
        let [flags, stack, parent_id, child_id, thread_pointer] = self.thread().context.clone_arguments();
        let when = |flag: u64, value: u64| if flags & flag != 0 { value } else { 0 };
        if flags & PIDFD_AND_NAMESPACES != 0 {
            return Err(EINVAL);
        }
        if flags & THREAD == 0 {
            let child = self.fork()?;
            if child == 0 {
                put(when(CHILD_GETS_ID, child_id), self.id);
                self.thread().id_address = when(CLEARS_ID, child_id);
                if stack != 0 {
                    self.thread().context.set_stack_pointer(stack);
                }
            } else {
                put(when(PARENT_GETS_ID, parent_id), child as i32);
            }
            return Ok(child);
        }
        if self.threads.len() >= MOST_THREADS {
            return Err(EAGAIN);
        }
        self.scheduler.threads_started += 1;
        let id = FIRST_ID + self.scheduler.threads_started;
        let (mut context, mask) = (self.thread().context.clone(), self.thread().mask);
        context.set_result(0);
        context.set_stack_pointer(stack);
        if flags & SET_THREAD_POINTER != 0 {
            context.thread_pointer = thread_pointer;
        }
        put(when(PARENT_GETS_ID, parent_id), id);
        put(when(CHILD_GETS_ID, child_id), id);
        self.threads.push(Thread {
            id,
            context,
            mask,
            id_address: when(CLEARS_ID, child_id),
            ..Thread::default()
        });
        Ok(id as u64)
    }

    pub fn end_thread(&mut self, code: u64) -> Answer {
        if self.threads.len() == 1 {
            self.exit((code as i32 & 0xff) << 8);
        }
        let address = self.thread().id_address;
        put(address, 0_i32);
        self.wake(address, u32::MAX, 1);
        self.thread().has_ended = true;
        Ok(0)
    }

    /// Only the current thread lives on after `fork` and `execve`.
    pub fn keep_only_this_thread(&mut self) {
        self.threads.swap(0, self.current);
        self.threads.truncate(1);
        self.current = 0;
        self.threads[0].id = self.id;
    }
}
