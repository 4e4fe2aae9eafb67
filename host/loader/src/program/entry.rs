//! The ways into the loader: its start, and the handlers of real signals. Each borrows the one [`Process`].

use core::{
    cell::{RefCell, UnsafeCell},
    sync::atomic::{AtomicU64, Ordering::Relaxed},
};

use super::{
    Process,
    arch::{self, Frame, STUBS},
    calls,
    clocks::SECOND,
    kernel::syscall,
    runtime::{self, LOADER, LOADER_SIZE},
    simulator,
    threads::Thread,
    vdso::{self, VDSO},
};
use crate::{
    abi::threads::*,
    line::{Halt, Trouble},
};

/// How often in a second of CPU time the real timer looks at the program.
const TICKS_PER_SECOND: u64 = 100;

struct Only(UnsafeCell<RefCell<Option<Process>>>);

// SAFETY: there is one real thread. A signal handler that has interrupted the loader's code does not touch the cell.
unsafe impl Sync for Only {}

static PROCESS: Only = Only(UnsafeCell::new(RefCell::new(None)));

fn cell() -> &'static RefCell<Option<Process>> {
    // SAFETY: only `begin_again` writes it.
    unsafe { &*PROCESS.0.get() }
}

pub fn with_process<T>(work: impl FnOnce(&mut Process) -> T) -> T {
    work(cell().borrow_mut().as_mut().expect("`begin` has made the process"))
}

/// The loader's `main`.
///
/// # Safety
///
/// `stack` is the first stack pointer, with the arguments, the environment and the auxiliary vector.
pub unsafe extern "C" fn begin(stack: *const u64) -> ! {
    // SAFETY: each of the three lists ends with a zero, and nothing is read beyond the last one.
    let word = |nth: usize| unsafe { stack.add(nth).read() };
    let after_lists = (1..).filter(|nth| word(*nth) == 0).nth(1).unwrap_or_default() + 1;
    let pairs = (after_lists..).step_by(2).map(|nth| [word(nth), word(nth + 1)]);
    let auxiliary = arch::learn_processor(pairs.take_while(|pair| pair[0] != 0));
    cell().replace(Some(Process {
        auxiliary,
        #[cfg(target_arch = "x86_64")]
        cpu: super::cpuid::Cpu::real(),
        ..Process::default()
    }));
    install_handlers();
    with_process(|process| {
        process.open_line();
        process.open_standard_streams();
        super::process::limits::lift_real_limits();
        process.enter_first_directory();
        process.threads.push(Thread::default());
        process.take_first_turn();
        vdso::map();
        process.take_over();
    });
    // The handler of this call starts the program.
    vdso::trap(calls::START);
    unreachable!("the program has replaced this thread")
}

/// Abandons the handler in which a copy was forked, and enters a new one.
pub fn begin_again(process: Process) -> ! {
    // SAFETY: the functions that have borrowed the cell never go on.
    unsafe { PROCESS.0.get().write(RefCell::new(Some(process))) };
    let _ = syscall!(rt_sigprocmask, SIG_SETMASK, &0_u64, 0, 8);
    vdso::trap(calls::START);
    unreachable!("a visitor has replaced this thread")
}

fn install_handlers() {
    const STACK_SIZE: u64 = 1 << 20;
    let _ = syscall!(sigaltstack, &[runtime::pages(STACK_SIZE), 0, STACK_SIZE], 0);
    arch::handle(SIGSYS, Some(on_system_call));
    arch::handle(SIGPROF, Some(on_tick));
    for signal in [SIGPIPE, SIGXFSZ] {
        arch::handle(signal, None);
    }
    for signal in [SIGILL, SIGTRAP, SIGBUS, SIGFPE, SIGSEGV] {
        arch::handle(signal, Some(on_fault));
    }
    let _ = syscall!(rt_sigprocmask, SIG_SETMASK, &0_u64, 0, 8);
}

impl Process {
    /// Makes the real kernel send the program's system calls here. A child of `fork` needs it again.
    pub fn take_over(&mut self) {
        if super::trapping::trap_system_calls().is_err() {
            self.give_up(Trouble::OldKernel);
        }
        arch::trap_instructions();
        let _ = syscall!(setitimer, ITIMER_PROF, &[[0, 1_000_000 / TICKS_PER_SECOND]; 2], 0);
    }

    /// Stops the current thread, does `work`, and goes on with the thread that is current then.
    pub fn switch(&mut self, frame: &mut Frame, is_fault: bool, work: impl FnOnce(&mut Process)) {
        self.spins.note_progress(frame);
        if core::mem::take(&mut self.stalls.is_stepping) || self.tracing.is_on {
            frame.set_single_step(false);
        }
        self.thread().context.save(frame, is_fault);
        work(self);
        if self.tracing.is_on {
            self.resume_traced(frame);
            return self.resume_steps(frame);
        }
        self.thread().context.restore(frame);
        self.resume_steps(frame);
        if self.thread().spun > 0 && self.visit.is_none() {
            self.spins.look_again(frame);
        }
    }
}

extern "C" fn on_system_call(_: i32, _: &[u64; 16], frame: &mut Frame) {
    with_process(|process| {
        process.spins.note_progress(frame);
        #[cfg(target_arch = "x86_64")]
        process.count_trap(frame);
    });
    on_direct_call(frame);
}

pub extern "C" fn on_direct_call(frame: &mut Frame) {
    with_process(|process| process.switch(frame, false, Process::carry_out_call));
}

/// Most faults are the program's own. A JVM has them all the time.
extern "C" fn on_fault(signal: i32, info: &[u64; 16], frame: &mut Frame) {
    #[cfg(target_arch = "x86_64")]
    super::direct_calls::leave_stub(frame);
    let (at, code, address) = (frame.address(), info[1] as i32, info[2]);
    // A single step passes through the loader's clocks and stubs.
    if (signal, code) == (SIGTRAP, TRAP_TRACE)
        && [LOADER..LOADER + LOADER_SIZE, STUBS].iter().any(|it| it.contains(&at))
        || frame.recover_from_copy()
    {
        return;
    }
    assert!(!(LOADER..LOADER + LOADER_SIZE).contains(&at), "signal {signal} at {at:#x}, about {address:#x}");
    with_process(|process| match signal {
        SIGTRAP if code == TRAP_TRACE && process.stalls.is_stepping => process.on_step_to_stall(frame),
        SIGTRAP if code == TRAP_TRACE && process.spins.is_looking() => process.on_single_step(frame),
        SIGTRAP if code == TRAP_TRACE && process.tracing.is_on => process.switch(frame, false, |_| ()),
        SIGSEGV if process.visit.is_some() && process.takes_fault_in_copy(frame, address) => {}
        SIGSEGV if process.spins.note_write(address) => {}
        SIGTRAP if super::go_loops::is_counter(at) => process.switch(frame, false, Process::preempt_go),
        _ => process.switch(frame, true, |process| {
            let is_emulated = (signal, code) == (SIGSEGV, SI_KERNEL) && process.emulate_instruction();
            if !is_emulated && process.halt(Halt::Signal { number: signal }) {
                process.handle_fault(signal, *info);
            }
        }),
    });
}

/// The real CPU time since the last call, in nanoseconds. A child of `fork` begins at zero.
fn cpu_time_of_tick() -> u64 {
    static LAST: AtomicU64 = AtomicU64::new(0);
    let mut time = [0_u64; 2];
    let _ = syscall!(clock_gettime, CLOCK_THREAD_CPUTIME_ID, &mut time);
    let now = time[0] * SECOND + time[1];
    now.saturating_sub(LAST.swap(now, Relaxed))
}

/// Looks for a loop that waits, and ends a process that takes too much or whose simulator is gone. When it comes differs
/// between runs, so it changes nothing that the program can see.
extern "C" fn on_tick(_: i32, _: &[u64; 16], frame: &mut Frame) {
    super::process::limits::note_tick();
    let cpu_time = cpu_time_of_tick();
    if frame.address() >= VDSO || STUBS.contains(&frame.address()) {
        return;
    }
    with_process(|process| {
        if process.visit.is_some() {
            return process.switch(frame, false, Process::tick_in_copy);
        }
        // The time of single steps is not the program's.
        if process.stalls.is_stepping {
            return;
        }
        let ahead = process.line.computing.tick(cpu_time, process.clock.now);
        if process.spins.tick(frame).is_multiple_of(TICKS_PER_SECOND / 10) {
            simulator::end_if_alone();
            process.end_if_too_large();
            process.offer_halt(frame);
        }
        if ahead > process.setup.patience.max(1).saturating_mul(SECOND) {
            process.switch(frame, false, |it| {
                if !it.yields_to_stalled() {
                    it.give_up(Trouble::NeverRests { addresses: it.spins.samples.into() })
                }
            });
        }
    });
}
