//! The program's signals. The real kernel knows nothing of its handlers and masks.

use alloc::{collections::BTreeMap, vec::Vec};

use crate::line::{NEVER, Signal};
use crate::program::{
    Process,
    clocks::{span, to_timespec},
    descriptors::Kind,
    kernel::{Answer, EAGAIN, EINVAL, ESRCH, Stop, get, optional, put, real},
    x86_64::nr,
};

pub const IGNORE: u64 = 1;
pub const SET_MASK: u64 = 2;

const SIGKILL: i32 = 9;
const SIGSTOP: i32 = 19;
const SIGURG: i32 = 23;
/// SIGCHLD, SIGCONT, the four that stop a process, SIGURG and SIGWINCH.
const HARMLESS: [i32; 8] = [17, 18, 19, 20, 21, 22, 23, 28];

const ON_SIGNAL_STACK: u64 = 0x0800_0000;
const RESTARTS: u64 = 0x1000_0000;
const NOT_DEFERRED: u64 = 0x4000_0000;
const ONLY_ONCE: u64 = 0x8000_0000;

/// `struct sigaction`, as the kernel has it.
#[derive(Clone, Copy, Default)]
#[repr(C)]
struct Action {
    handler: u64,
    flags: u64,
    restorer: u64,
    mask: u64,
}

#[derive(Default)]
pub struct Signals {
    actions: BTreeMap<i32, Action>,
    /// Signals that wait, each with its thread if it is meant for one.
    pending: Vec<(Option<i32>, Signal)>,
}

impl Signals {
    fn action(&self, signal: i32) -> Action {
        self.actions.get(&signal).copied().unwrap_or_default()
    }

    fn pending_set(&self) -> u64 {
        self.pending.iter().fold(0, |set, (_, signal)| set | bit(signal.number))
    }

    /// A child of `fork` begins without pending signals.
    pub fn forget_pending(&mut self) {
        self.pending.clear();
    }

    /// A new program has no handlers. Ignored signals stay ignored.
    pub fn forget_handlers(&mut self) {
        self.actions.retain(|_, action| action.handler == IGNORE);
    }
}

fn bit(signal: i32) -> u64 {
    1 << (signal - 1)
}

fn blockable(mask: u64) -> u64 {
    mask & !bit(SIGKILL) & !bit(SIGSTOP)
}

/// `siginfo_t`.
fn info_of(signal: &Signal) -> [u64; 16] {
    let mut info = [0; 16];
    let sender = u64::from(signal.sender as u32) | u64::from(crate::line::USER) << 32;
    info[..4].copy_from_slice(&[
        signal.number as u64,
        u64::from(signal.code as u32),
        sender,
        signal.value as u64,
    ]);
    info
}

impl Process {
    /// Makes a signal pending, for one thread or for the process.
    pub fn post(&mut self, thread: Option<i32>, signal: Signal) {
        let is_pending = self.signals.pending.iter().any(|it| it.0 == thread && it.1.number == signal.number);
        if !is_pending || signal.number > 31 {
            self.signals.pending.push((thread, signal));
            self.update_signal_descriptors();
        }
    }

    /// Sends the current thread a signal of the kernel.
    pub fn raise(&mut self, number: i32) {
        let thread = self.thread().id;
        self.post(Some(thread), Signal { number, sender: self.id, ..Signal::default() });
    }

    /// The place among the pending signals of the next one that a thread takes. As on Linux, a signal for the process goes
    /// to its first thread unless that blocks it.
    pub fn signal_for(&self, index: usize) -> Option<usize> {
        self.signals.pending.iter().position(|(target, signal)| {
            let takes = |thread: &crate::program::threads::Thread| {
                let open = !thread.mask | thread.call.as_ref().map_or(0, |call| call.awaited);
                target.is_none_or(|id| id == thread.id) && open & bit(signal.number) != 0
            };
            self.threads.iter().position(takes) == Some(index)
        })
    }

    /// Drops the signals that are ignored, and ends the process at one that has no handler. Blocked signals wait.
    pub fn apply_default_actions(&mut self) {
        let mut at = 0;
        while let Some((target, signal)) = self.signals.pending.get(at) {
            let (number, handler) = (signal.number, self.signals.action(signal.number).handler);
            let mut threads = self.threads.iter().filter(|thread| target.is_none_or(|id| id == thread.id));
            if handler > IGNORE || threads.all(|thread| thread.mask & bit(number) != 0) {
                at += 1;
            } else if handler == IGNORE || HARMLESS.contains(&number) {
                self.take_signal(at);
            } else {
                self.exit(number);
            }
        }
    }

    fn take_signal(&mut self, at: usize) -> Signal {
        let (_, signal) = self.signals.pending.remove(at);
        self.update_signal_descriptors();
        signal
    }

    /// Lets the current thread enter the handler of a pending signal. `former_mask` is its mask after the handler, if that
    /// is not the present one.
    pub fn run_handler(&mut self, former_mask: Option<u64>) {
        self.apply_default_actions();
        if let Some(at) = self.signal_for(self.current) {
            let signal = self.take_signal(at);
            self.enter_handler(signal.number, info_of(&signal), former_mask);
        }
    }

    fn enter_handler(&mut self, signal: i32, info: [u64; 16], former_mask: Option<u64>) {
        let action = self.signals.action(signal);
        if action.flags & ONLY_ONCE != 0 {
            self.signals.actions.remove(&signal);
        }
        let thread = self.thread();
        let ([stack, size], pointer) = (thread.signal_stack, thread.context.stack_pointer());
        let changes_stack =
            action.flags & ON_SIGNAL_STACK != 0 && size != 0 && pointer.wrapping_sub(stack) >= size;
        let top = if changes_stack { stack + size } else { pointer };
        let mask = former_mask.unwrap_or(thread.mask);
        if thread
            .context
            .enter_handler(top, [action.handler, action.restorer], info, mask, [stack, 0, size])
            .is_err()
        {
            self.exit(11);
        }
        thread.mask |=
            blockable(action.mask) | if action.flags & NOT_DEFERRED != 0 { 0 } else { bit(signal) };
    }

    /// A fault of the current thread: a real signal.
    pub fn handle_fault(&mut self, signal: i32, info: [u64; 16]) {
        if self.signals.action(signal).handler <= IGNORE || self.thread().mask & bit(signal) != 0 {
            self.exit(signal);
        }
        self.enter_handler(signal, info, None);
    }

    /// Ends the wait of the current thread if a handler has to run.
    pub fn interrupt_if_signalled(&mut self, number: u64, arguments: [u64; 6]) {
        const EINTR: u64 = -4_i64 as u64;
        self.apply_default_actions();
        let Some(at) = self.signal_for(self.current) else { return };
        let action = self.signals.action(self.signals.pending[at].1.number);
        let (is_sync, now) = (matches!(number, nr::fsync | nr::fdatasync), self.clock.now);
        let thread = self.thread();
        let Some(call) = thread.call.take() else { return };
        let left = to_timespec(call.deadline.saturating_sub(now));
        match number {
            nr::nanosleep => put(arguments[1], left),
            nr::clock_nanosleep if arguments[1] == 0 => put(arguments[3], left),
            _ => {}
        }
        if call.done > 0 {
            thread.context.set_result(call.done);
        } else if is_sync || action.flags & RESTARTS != 0 && can_restart(number, call.deadline) {
            thread.context.repeat_call();
        } else {
            thread.context.set_result(EINTR);
        }
        self.run_handler(call.former_mask);
    }

    /// Gives the thread the mask at `address` until its call ends, unless that is null.
    pub fn mask_during_call(&mut self, address: u64) {
        if let Some(mask) = optional(address).filter(|_| !self.call().is_repeated) {
            let former = core::mem::replace(&mut self.thread().mask, blockable(mask));
            self.call().former_mask = Some(former);
        }
    }

    pub fn sigaction(&mut self, signal: i32, new: u64, old: u64) -> Answer {
        let new: Option<Action> = optional(new);
        if !(1..=64).contains(&signal) || new.is_some() && matches!(signal, SIGKILL | SIGSTOP) {
            return Err(EINVAL);
        }
        put(old, self.signals.action(signal));
        self.signals.actions.extend(new.map(|action| (signal, action)));
        Ok(0)
    }

    pub fn sigprocmask(&mut self, how: u64, new: u64, old: u64) -> Answer {
        let former = self.thread().mask;
        self.thread().mask = blockable(match (how, optional::<u64>(new)) {
            (_, None) => former,
            (0, Some(set)) => former | set,
            (1, Some(set)) => former & !set,
            (SET_MASK, Some(set)) => set,
            _ => return Err(EINVAL),
        });
        put(old, former);
        Ok(0)
    }

    pub fn sigaltstack(&mut self, new: u64, old: u64) -> Answer {
        const IN_USE: u64 = 1;
        const DISABLED: u64 = 2;
        let thread = self.thread();
        let [stack, size] = thread.signal_stack;
        if let Some([stack, flags, size]) = optional::<[u64; 3]>(new) {
            thread.signal_stack = if flags & DISABLED != 0 { [0, 0] } else { [stack, size] };
        }
        let is_in_use = thread.context.stack_pointer().wrapping_sub(stack) < size;
        put(old, [stack, if size == 0 { DISABLED } else { IN_USE * u64::from(is_in_use) }, size]);
        Ok(0)
    }

    pub fn sigreturn(&mut self) -> Answer {
        let thread = self.thread();
        thread.mask = blockable(thread.context.leave_handler()?.0);
        thread.call = None;
        Ok(0)
    }

    pub fn sigpending(&mut self, set: u64) -> Answer {
        put(set, self.signals.pending_set());
        Ok(0)
    }

    pub fn sigtimedwait(&mut self, set: u64, info: u64, timeout: u64) -> Answer {
        self.call().awaited = get(set);
        match self.take_signal_of(get(set)) {
            Some(signal) => {
                put(info, info_of(&signal));
                Ok(signal.number as u64)
            }
            None => self.wait_until(self.clock.now.saturating_add(span(timeout)), Err(EAGAIN)),
        }
    }

    fn take_signal_of(&mut self, set: u64) -> Option<Signal> {
        let id = self.thread().id;
        let is_wanted =
            |it: &(Option<i32>, Signal)| it.0.is_none_or(|to| to == id) && set & bit(it.1.number) != 0;
        let at = self.signals.pending.iter().position(is_wanted)?;
        Some(self.take_signal(at))
    }

    pub fn kill_thread(&mut self, id: i32, number: i32) -> Answer {
        const BY_TKILL: i32 = -6;
        if !(0..=64).contains(&number) {
            return Err(EINVAL);
        }
        if self.threads.iter().all(|thread| thread.id != id) {
            return Err(ESRCH);
        }
        // SIGURG is how Go takes the processor from a goroutine. Here a thread gives way only at a system call.
        if number != 0 && number != SIGURG {
            self.post(Some(id), Signal { number, code: BY_TKILL, sender: self.id, value: 0 });
        }
        Ok(0)
    }

    /// `signalfd`. It is a real eventfd, which is readable while one of its signals is pending.
    pub fn signalfd(&mut self, descriptor: i32, set: u64, flags: u64) -> Answer {
        let descriptor = if descriptor < 0 { real!(eventfd2, 0, flags)? } else { descriptor as u64 };
        self.descriptors.set(descriptor, Kind::Signals(get(set)));
        self.update_signal_descriptors();
        Ok(descriptor)
    }

    pub fn read_signal(&mut self, descriptor: i32, set: u64, [to, room]: [u64; 2]) -> Answer {
        const SIZE: u64 = 128;
        if room < SIZE {
            return Err(EINVAL);
        }
        let Some(signal) = self.take_signal_of(set) else { return self.would_wait(descriptor, 0, NEVER) };
        let mut info = [0; 32];
        (info[0], info[2], info[3], info[10]) =
            (signal.number, signal.code, signal.sender, signal.value as i32);
        put(to, info);
        Ok(SIZE)
    }

    fn update_signal_descriptors(&mut self) {
        let pending = self.signals.pending_set();
        for (descriptor, kind) in self.descriptors.all() {
            if let Kind::Signals(set) = kind {
                crate::program::timers::clear_counter(descriptor);
                if pending & set != 0 {
                    crate::program::timers::add_to_counter(descriptor, 1);
                    self.scheduler.news += 1;
                }
            }
        }
    }

    /// `pause` and `rt_sigsuspend`.
    pub fn suspend(&mut self, mask: u64) -> Answer {
        self.mask_during_call(mask);
        Err(Stop::Waits)
    }
}

/// Whether SA_RESTART repeats a call. Linux never repeats those that poll or sleep.
#[allow(non_upper_case_globals, reason = "system calls have the names of the manual")]
fn can_restart(number: u64, deadline: u64) -> bool {
    use nr::*;
    match number {
        flock | fcntl => true,
        read | readv | write | writev | recvfrom | recvmsg | sendto | sendmsg | sendfile | accept
        | accept4 | connect | wait4 | waitid | futex => deadline == NEVER,
        _ => false,
    }
}
