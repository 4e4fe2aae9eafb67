//! The loader. It maps a program into its own process, and is that program's kernel.
//!
//! Syscall user dispatch turns each system call of the program into SIGSYS. The handler carries the call out, or lets the
//! thread wait. All threads of the program share one thread of the real kernel: a switch replaces the registers in the
//! signal frame. A call that waits is attempted again when something has changed.
//!
//! Files, pipes and epoll stay the real kernel's, and are asked without waiting. Only one process of a run works at a
//! time, so their answers repeat. A TCP socket is a Unix socket to the simulator.
//!
//! - `x86_64`: registers, numbers and layouts. Nothing else depends on the processor.
//! - `runtime`, `kernel`: what a C library would give, and the real kernel.
//! - `simulator`: the line to the simulator.
//! - `calls`: which function carries out which system call.
//! - `threads`, `signals`, `clocks`, `timers`, `memory`, `processes`, `identity`: the process.
//! - `descriptors`, `transfer`, `polling`, `sockets`, `paths`, `files`: its files and sockets.
//! - `image`, `vdso`: `execve`.

#[macro_use]
mod user;
mod x86_64;
mod runtime;
mod kernel;
mod simulator;
mod calls;
mod threads;
mod clocks;
mod vdso;
mod files;
mod io;
mod process;

use alloc::{boxed::Box, vec::Vec};

use self::{
    files::paths,
    io::{descriptors, transfer},
    kernel::{get, real},
    process::{identity, image, memory, signals, timers},
    x86_64::Frame,
};
use crate::line::{Setup, Trouble};

/// Everything that the loader knows of its process. `fork` copies it, and `execve` keeps it.
#[derive(Default)]
struct Process {
    setup: Setup,
    id: i32,
    line: simulator::Line,
    clock: clocks::Clock,
    threads: Vec<threads::Thread>,
    /// The index of the thread that runs, or whose call is attempted.
    current: usize,
    scheduler: threads::Scheduler,
    signals: signals::Signals,
    timers: timers::Timers,
    memory: memory::Memory,
    descriptors: descriptors::Descriptors,
    files: files::Files,
    /// What the program gets as random bytes.
    entropy: Random,
    /// The file that the process runs, as the program sees it.
    executable: Vec<u8>,
    /// What the real kernel has told the loader of the processor.
    auxiliary: Vec<[u64; 2]>,
}

/// A stream of random numbers: SplitMix64.
#[derive(Default)]
struct Random(u64);

impl Random {
    fn next(&mut self) -> u64 {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mixed = (self.0 ^ self.0 >> 30).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        let mixed = (mixed ^ mixed >> 27).wrapping_mul(0x94d0_49bb_1331_11eb);
        mixed ^ mixed >> 31
    }

    fn fill(&mut self, bytes: &mut [u8]) -> u64 {
        for part in bytes.chunks_mut(8) {
            part.copy_from_slice(&self.next().to_le_bytes()[..part.len()]);
        }
        bytes.len() as u64
    }
}

static mut PROCESS: *mut Process = core::ptr::null_mut();

/// The process. Only the ways into the loader call this: the signal handlers and the vDSO.
fn process() -> &'static mut Process {
    // SAFETY: `begin` sets it first. There is one real thread, and the program never runs while the loader does.
    unsafe { &mut *PROCESS }
}

/// The loader's `main`. `stack` has the arguments, the environment and the auxiliary vector.
extern "C" fn begin(stack: u64) -> ! {
    // SAFETY: nothing else runs yet.
    unsafe { PROCESS = Box::into_raw(Box::default()) };
    let process = process();
    let words = (1..).map(|nth| stack + nth * 8);
    let after_lists = words.filter(|at| get::<u64>(*at) == 0).nth(1).unwrap_or_default() + 8;
    let pairs = (0..).map(|nth| get::<[u64; 2]>(after_lists + nth * 16));
    process.auxiliary = pairs.take_while(|pair| pair[0] != 0).collect();
    x86_64::learn_processor(&process.auxiliary);

    process.open_line();
    process.open_standard_streams();
    identity::lift_real_limits();
    process.enter_first_directory();
    process.threads.push(threads::Thread::default());
    process.take_first_turn();
    vdso::map();
    install_handlers();
    process.take_over();
    // The handler of this call starts the program.
    vdso::trap(calls::START);
    unreachable!("the program has replaced this thread")
}

const SIGSYS: u64 = 31;
const SIGPIPE: u64 = 13;
const SIGPROF: u64 = 27;
/// SIGILL, SIGTRAP, SIGBUS, SIGFPE and SIGSEGV.
const FAULTS: [u64; 5] = [4, 5, 7, 8, 11];

fn install_handlers() {
    const STACK_SIZE: u64 = 1 << 20;
    let _ =
        real!(sigaltstack, &raw const *Box::leak(Box::new([runtime::pages(STACK_SIZE), 0, STACK_SIZE])), 0);
    x86_64::handle(SIGSYS, on_system_call as *const () as u64);
    x86_64::handle(SIGPROF, on_processor_second as *const () as u64);
    x86_64::handle(SIGPIPE, signals::IGNORE);
    FAULTS.into_iter().for_each(|signal| x86_64::handle(signal, on_fault as *const () as u64));
    let _ = real!(rt_sigprocmask, signals::SET_MASK, &raw const *Box::leak(Box::new(0_u64)), 0, 8);
}

impl Process {
    /// Makes the real kernel send the program's system calls here. A child of `fork` needs it again.
    fn take_over(&mut self) {
        const SET_SYSCALL_USER_DISPATCH: u64 = 59;
        const PROCESSOR_TIME: u64 = 2;
        if real!(prctl, SET_SYSCALL_USER_DISPATCH, 1, memory::LOADER, memory::LOADER_SIZE, 0).is_err() {
            self.give_up(Trouble::OldKernel);
        }
        x86_64::trap_time_stamp_counter();
        let each_second = [1_u64, 0, 1, 0];
        let _ = real!(setitimer, PROCESSOR_TIME, &raw const each_second, 0);
    }
}

extern "C" fn on_system_call(_: i32, _: u64, frame: &mut Frame) {
    let process = process();
    process.thread().context.save(frame);
    process.carry_out_call();
    process.thread().context.restore(frame);
}

/// A fault is the program's own, unless it has read the time stamp counter. A JVM has faults all the time.
extern "C" fn on_fault(signal: i32, info: u64, frame: &mut Frame) {
    if frame.recover_from_copy() {
        return;
    }
    let process = process();
    // The program has given the loader a bad pointer.
    if frame.address() >= memory::LOADER {
        process.exit(signal);
    }
    process.thread().context.save(frame);
    let now = process.clock.read(false);
    if !process.thread().context.answer_time_stamp_counter(info, now) {
        process.handle_fault(signal, get(info));
    }
    process.thread().context.restore(frame);
}

/// Ends a process that takes too much, or whose simulator is gone. It may interrupt the loader, so it changes nothing else.
extern "C" fn on_processor_second(_: i32, _: u64, _: &mut Frame) {
    let process = process();
    simulator::end_if_alone();
    process.line.seconds_in_turn += 1;
    if process.line.seconds_in_turn > process.setup.patience {
        simulator::end_at_once(&Trouble::NeverRests);
    }
    process.end_if_too_large();
}
