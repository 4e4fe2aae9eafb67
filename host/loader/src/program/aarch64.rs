//! Everything that depends on an arm64 processor: instructions, registers, signal frames, and the layouts of structs.

use alloc::{format, string::String, vec::Vec};
use core::{
    arch::{asm, global_asm},
    ops::Range,
    sync::atomic::{AtomicU64, Ordering::Relaxed},
};

use super::{
    Process,
    clocks::{self, SECOND, Timespec},
    entry, go_loops,
    kernel::{EINVAL, Stop, syscall},
    stalls::NextStep,
    steps,
    user::{Pod, UserPtr, bytes_of},
    vdso,
};
use crate::abi::{
    arch::{PC, SP},
    nr,
    process::AT_PAGESZ,
    threads::*,
};

/// The processor's name in `uname`.
pub const NAME: &[u8] = b"aarch64";
/// The address of the vDSO. It and the gap after it have room for a page of 64 KiB each.
pub const VDSO: u64 = 0x5fff_fffe_0000;
/// The program's memory ends here. The page from here on is never mapped, and the loader lies above it.
pub const USER_END: u64 = 0x5fff_ffff_0000;
/// Where the addresses of a process end on Linux.
pub const TASK_SIZE: u64 = 1 << 48;
/// The page of `go_loops`. Two instructions can load its addresses.
pub const GO_STUBS: u64 = 0x1fff_0000_0000;
/// No system call is patched.
pub const STUBS: Range<u64> = TASK_SIZE..TASK_SIZE;

const LR: usize = 30;
const PSTATE: usize = 33;
/// The bits of `pstate` that a program can change: NZCV and DIT.
const PROGRAM_FLAGS: u64 = 0xf100_0000;
/// Linux does not let a process set this bit. Within a handler, it says that `steps` runs the thread.
const SINGLE_STEP: u64 = 1 << 21;

pub const SVC: u32 = 0xd400_0001;
pub const BRK: u32 = 0xd420_0000;
const BR_X16: u32 = 0xd61f_0200;

global_asm!(
    ".globl _start",
    "_start: mov x0, sp",
    "bl {begin}",
    "leave_handler: mov x8, {sigreturn}",
    "svc 0",
    ".macro copy_upwards",
    "mov x3, x0",
    "1: cmp x2, 16",
    "b.lo 2f",
    "ldp x4, x5, [x1], 16",
    "stp x4, x5, [x3], 16",
    "sub x2, x2, 16",
    "b 1b",
    "2: cbz x2, 3f",
    "ldrb w4, [x1], 1",
    "strb w4, [x3], 1",
    "sub x2, x2, 1",
    "b 2b",
    "3:",
    ".endm",
    ".globl leave_handler, copy_user, copy_user_end, memcpy, memmove, memset",
    "copy_user: copy_upwards",
    "copy_user_end: mov x0, x2",
    "ret",
    "memmove: sub x3, x0, x1",
    "cmp x3, x2",
    "b.hs memcpy",
    "1: subs x2, x2, 1",
    "ldrb w4, [x1, x2]",
    "strb w4, [x0, x2]",
    "b.ne 1b",
    "ret",
    "memcpy: copy_upwards",
    "ret",
    "memset: dup v0.16b, w1",
    "1: cmp x2, 16",
    "b.lo 2f",
    "sub x2, x2, 16",
    "str q0, [x0, x2]",
    "b 1b",
    "2: cbz x2, 3f",
    "sub x2, x2, 1",
    "strb w1, [x0, x2]",
    "b 2b",
    "3: ret",
    begin = sym entry::begin,
    sigreturn = const nr::rt_sigreturn,
);

unsafe extern "C" {
    /// Copies until a page fault stops it. Returns how many bytes are left.
    pub fn copy_user(to: *mut u8, from: *const u8, length: usize) -> usize;
    fn copy_user_end();
    fn leave_handler();
}

/// A constructor of Rust's precompiled atomics names this. The loader runs no constructors.
#[unsafe(no_mangle)]
extern "C" fn getauxval(_: u64) -> u64 {
    0
}

/// A system call of the real kernel.
pub fn system_call(number: u64, [a, b, c, d, e, f]: [u64; 6]) -> i64 {
    let result;
    // SAFETY: the caller answers for the arguments, as with any kernel.
    unsafe {
        asm!("svc 0", in("x8") number, inlateout("x0") a => result, in("x1") b, in("x2") c, in("x3") d,
            in("x4") e, in("x5") f, options(nostack));
    }
    result
}

/// The code of a function that makes the system call whose number is its argument: `mov x8, x0`, `svc`, `ret`.
/// Signal handlers return to the rest, which unwinders know by its bytes: `mov x8, 139`, `svc`.
pub const TRAP: [u32; 5] = [0xaa00_03e8, SVC, 0xd65f_03c0, 0xd280_1168, SVC];

/// Where the handler of a `struct sigaction` returns to.
pub fn restorer(flags: u64, given: u64) -> u64 {
    if flags & SA_RESTORER != 0 { given } else { VDSO + vdso::CODE + 12 }
}

/// The version of the vDSO's symbols, and its ELF hash.
pub const VDSO_VERSION: (&[u8], u32) = (b"LINUX_2.6.39", 0x075f_cb89);
pub const VDSO_FUNCTIONS: [(&[u8], *const ()); 2] = [
    (b"__kernel_clock_gettime", clocks::quick_clock_gettime as *const ()),
    (b"__kernel_gettimeofday", clocks::quick_gettimeofday as *const ()),
];

/// The code of a jump to `target`: `ldr x16, target`, `br x16`.
pub fn jump(target: u64) -> Vec<u8> {
    [bytes_of(&[0x5800_0050, BR_X16]), target.as_bytes()].concat()
}

/// For a Go function with a large frame: its new first bytes, and the code at `stub` to which they jump. That counts
/// `counter` down, traps below zero, and goes on with the function.
pub fn counting_stub(start: [u32; 3], function: u64, stub: u64, counter: u64) -> Option<[Vec<u8>; 2]> {
    // `ldr x16, [x28, 16]`, `sub x17, sp, N` and `cmp x17, x16` move to the stub.
    if [start[0], start[1] & 0xffc0_03ff, start[2]] != [0xf940_0b90, 0xd100_03f1, 0xeb10_023f] {
        return None;
    }
    // `movz x16, N, lsl 32`, `movk x16, N`.
    let patch = [0xd2c0_0010 | ((stub >> 32) as u32) << 5, 0xf280_0010 | u32::from(stub as u16) << 5, BR_X16];
    // `adr x16, counter`, `ldr w17, [x16]`, `subs w17, w17, 1`, `str w17, [x16]`, `b.pl` over `brk`.
    let adr = 0x1000_0010 | ((counter - stub) as u32 / 4) << 5;
    let count = [adr, 0xb940_0211, 0x7100_0631, 0xb900_0211, 0x5400_0045, BRK];
    Some([patch.as_bytes().into(), [count.as_bytes(), start.as_bytes(), &jump(function + 12)].concat()])
}

/// Lets the processor see new instructions in the 16 aligned bytes at `address`, which is readable.
pub fn flush_code(address: u64) {
    // SAFETY: it changes only caches.
    unsafe {
        asm!("dc cvau, {0}", "dsb ish", "ic ivau, {0}", "dsb ish", "isb", in(reg) address, options(nostack))
    };
}

/// A handler of a real signal. The second argument is its `siginfo_t`.
pub type Handler = extern "C" fn(i32, &[u64; 16], &mut Frame);

/// The `Handler` of each signal.
static HANDLERS: [AtomicU64; 32] = [const { AtomicU64::new(0) }; 32];

/// Gives the real kernel a handler for a signal, or lets it ignore the signal. The timer never interrupts a handler.
pub fn handle(signal: i32, handler: Option<Handler>) {
    let entry = handler.map_or(crate::abi::process::SIG_IGN, |it| {
        HANDLERS[signal as usize].store(it as *const () as u64, Relaxed);
        on_signal as *const () as u64
    });
    let flags = SA_SIGINFO | SA_RESTORER | SA_ONSTACK | SA_RESTART | SA_NODEFER;
    let action = [entry, flags, leave_handler as *const () as u64, 1 << (SIGPROF - 1)];
    let _ = syscall!(rt_sigaction, signal, &action, 0, 8);
}

/// Calls the signal's handler as if the processor had a trap flag.
extern "C" fn on_signal(signal: i32, info: &mut [u64; 16], frame: &mut Frame) {
    if steps::is_under_way() {
        if signal == SIGPROF {
            return;
        }
        steps::end(&mut frame.0.registers, info);
        frame.set_single_step(true);
    }
    let registers = &mut frame.0.registers;
    if signal == SIGSYS {
        // Linux takes a first argument from -516 to -512 for an interrupted call's result. It then moves back to the
        // `svc`, or puts `-EINTR` there. The filter has saved the argument's low bits in `si_errno`.
        registers[PC] = info[2];
        if registers[0] as i64 == -4 {
            registers[0] = (info[0] >> 32) as i16 as u64;
        }
    } else if signal == SIGTRAP && info[1] as i32 != TRAP_TRACE && go_loops::is_counter(registers[PC]) {
        registers[PC] += 4;
    }
    // SAFETY: `handle` has stored it.
    let handler: Handler = unsafe { core::mem::transmute(HANDLERS[signal as usize].load(Relaxed)) };
    handler(signal, info, frame);
    if frame.0.registers[PSTATE] & SINGLE_STEP != 0 {
        frame.set_single_step(false);
        steps::begin(&mut frame.0.registers);
    }
}

/// Makes a reading of the counter a fault, from Linux 6.12 on. Switches pointer authentication off: its keys are random.
pub fn trap_instructions() {
    const ADDRESS_KEYS: u64 = 0xf;
    let _ = syscall!(prctl, PR_SET_TSC, PR_TSC_SIGSEGV);
    let _ = syscall!(prctl, PR_PAC_SET_ENABLED_KEYS, ADDRESS_KEYS, 0);
}

/// The bits of `AT_HWCAP` that a program may see. `cpuid` is not among them, so libraries do not look for RNDR or SVE.
const FEATURES: [(u32, &str); 8] = [
    (0, "fp"),
    (1, "asimd"),
    (3, "aes"),
    (4, "pmull"),
    (5, "sha1"),
    (6, "sha2"),
    (7, "crc32"),
    (8, "atomics"),
];
static REAL_FEATURES: AtomicU64 = AtomicU64::new(0);
static PAGE_SHIFT: AtomicU64 = AtomicU64::new(0);

fn features() -> impl Iterator<Item = (u32, &'static str)> {
    FEATURES.into_iter().filter(|it| REAL_FEATURES.load(Relaxed) >> it.0 & 1 != 0)
}

/// That of the real kernel: 4, 16 or 64 KiB.
pub fn page_size() -> u64 {
    1 << PAGE_SHIFT.load(Relaxed)
}

/// Takes the real auxiliary vector, before the first allocation. Returns what that of the program says about the processor.
pub fn learn_processor(real: impl Iterator<Item = [u64; 2]>) -> Vec<[u64; 2]> {
    for [key, value] in real {
        match key {
            AT_PAGESZ => PAGE_SHIFT.store(value.ilog2().into(), Relaxed),
            AT_HWCAP => REAL_FEATURES.store(value, Relaxed),
            _ => {}
        }
    }
    let frame = size_of::<HandlerFrame>() as u64 + 16;
    [[AT_HWCAP, features().map(|it| 1 << it.0).sum()], [AT_HWCAP2, 0], [AT_MINSIGSTKSZ, frame]].into()
}

/// One processor's part of `/proc/cpuinfo`.
pub fn cpuinfo(cpu: u32, _: u32) -> String {
    format!(
        "processor\t: {cpu}\nBogoMIPS\t: 2000.00\nFeatures\t: {}\nCPU implementer\t: 0x41\nCPU architecture: 8\n\
         CPU variant\t: 0x3\nCPU part\t: 0xd0c\nCPU revision\t: 1\n\n",
        Vec::from_iter(features().map(|it| it.1)).join(" ")
    )
}

/// x0 to x30, sp, pc and pstate.
pub type Registers = [u64; PSTATE + 1];

pod! {
    pub struct Stat {
        pub st_dev: u64, pub st_ino: u64, pub st_mode: u32, pub st_nlink: u32, pub st_uid: u32, pub st_gid: u32,
        pub st_rdev: u64, pub padding: u64, pub st_size: u64,
        /// With its padding.
        pub st_blksize: u64,
        pub st_blocks: u64, pub st_atim: Timespec, pub st_mtim: Timespec, pub st_ctim: Timespec, pub unused: u64,
    }

    /// A time of `struct semid64_ds`.
    pub struct SemaphoreTime { pub seconds: u64, pub padding: [u64; 0] }

    /// `struct ucontext`.
    struct UContext {
        uc_flags: u64,
        uc_link: u64,
        uc_stack: [u64; 3],
        uc_sigmask: u64,
        unused: [u64; 16],
        fault_address: u64,
        registers: Registers,
        padding: u64,
        /// Each begins with its magic number and its size. The first is `fpsimd_context`, and the last is empty.
        records: [u8; 4096],
    }

    /// `struct rt_sigframe`, and the x29 and x30 of the interrupted code.
    struct HandlerFrame { info: [u64; 16], context: UContext, frame_record: [u64; 2] }
}

const FPSIMD_MAGIC: u32 = 0x4650_8001;
const FPSIMD_SIZE: usize = 528;
const ESR_MAGIC: u32 = 0x4553_5201;
const SVE_MAGIC: u32 = 0x5356_4501;
const EMPTY_RECORD: usize = 16;

/// The frame of a real signal.
#[repr(transparent)]
pub struct Frame(UContext);

impl Frame {
    /// If the fault is that of `copy_user`, makes it return.
    pub fn recover_from_copy(&mut self) -> bool {
        let code = copy_user as *const () as u64..copy_user_end as *const () as u64;
        let is_copy = code.contains(&self.address());
        if is_copy {
            self.0.registers[PC] = code.end;
        }
        is_copy
    }

    /// The address of the next instruction.
    pub fn address(&self) -> u64 {
        self.0.registers[PC]
    }

    /// The values of the vector registers.
    pub fn vector_values(&mut self) -> [&[u8]; 1] {
        [&self.0.records[8..FPSIMD_SIZE]]
    }

    /// The registers, without the traces of single steps.
    pub fn registers(&self) -> Registers {
        let mut registers = self.0.registers;
        registers[PSTATE] &= PROGRAM_FLAGS;
        registers
    }

    /// Raises SIGTRAP after each instruction, or ends that.
    pub fn set_single_step(&mut self, is_on: bool) {
        self.0.registers[PSTATE] =
            self.0.registers[PSTATE] & !SINGLE_STEP | if is_on { SINGLE_STEP } else { 0 };
    }

    pub fn would_show_single_step(&self) -> bool {
        false
    }

    pub fn next_step(&self) -> NextStep {
        if UserPtr::<u32>::new(self.address()).read().is_ok() {
            NextStep::Counted
        } else {
            NextStep::Impossible
        }
    }
}

/// The registers of a thread.
#[derive(Clone)]
pub struct Context {
    registers: Registers,
    fault_address: u64,
    /// The records of its signal frame that every processor has, and that of SVE while the thread uses it.
    records: Vec<u8>,
    pub thread_pointer: u64,
}

impl Default for Context {
    fn default() -> Context {
        Context { registers: Pod::zeroed(), fault_address: 0, records: Vec::new(), thread_pointer: 0 }
    }
}

impl Context {
    fn read(&mut self, from: &UContext, is_fault: bool) {
        (self.registers, self.fault_address) =
            (from.registers, if is_fault { from.fault_address } else { 0 });
        self.registers[PSTATE] &= PROGRAM_FLAGS;
        self.records.clear();
        let mut rest = &from.records[..from.records.len() - EMPTY_RECORD];
        while let Some([magic, size @ (1..)]) = <[u32; 2]>::from_bytes(rest)
            && let Some(record) = rest.split_off(..size as usize)
        {
            let has_sve = magic == SVE_MAGIC && record.len() > EMPTY_RECORD;
            if magic == FPSIMD_MAGIC || magic == ESR_MAGIC && is_fault || has_sve {
                self.records.extend_from_slice(record);
            }
        }
    }

    fn write(&self, to: &mut UContext) {
        let of_kernel = to.registers[PSTATE] & !(PROGRAM_FLAGS | SINGLE_STEP);
        (to.registers, to.fault_address) = (self.registers, self.fault_address);
        to.registers[PSTATE] |= of_kernel;
        to.records[..self.records.len()].copy_from_slice(&self.records);
        to.records[self.records.len()..][..EMPTY_RECORD].fill(0);
    }

    /// `is_fault` says whether the program itself has caused a fault, and may see its details.
    pub fn save(&mut self, frame: &mut Frame, is_fault: bool) {
        self.read(&frame.0, is_fault);
        // SAFETY: it only reads a register. A program sets that without a system call.
        unsafe { asm!("mrs {}, tpidr_el0", out(reg) self.thread_pointer, options(nomem, nostack)) };
    }

    pub fn restore(&self, frame: &mut Frame) {
        self.write(&mut frame.0);
        steps::clear_monitor();
        // SAFETY: the loader has no thread-local variables.
        unsafe { asm!("msr tpidr_el0, {}", in(reg) self.thread_pointer, options(nomem, nostack)) };
    }

    /// The number and the arguments of the system call.
    pub fn call(&self) -> (u64, [u64; 6]) {
        (u64::from(self.registers[8] as u32), core::array::from_fn(|nth| self.registers[nth]))
    }

    /// The flags, the stack, the places of the parent's and the child's id, and the thread pointer of a `clone`.
    pub fn clone_arguments(&self) -> [u64; 5] {
        [0, 1, 2, 4, 3].map(|register| self.registers[register])
    }

    pub fn result(&self) -> u64 {
        self.registers[0]
    }

    /// Overwrites the first argument.
    pub fn set_result(&mut self, result: u64) {
        self.registers[0] = result;
    }

    /// Makes the thread repeat its system call.
    pub fn repeat_call(&mut self) {
        self.registers[PC] -= 4;
    }

    /// The general registers with the flags, and the vector registers.
    pub fn values(&self) -> (&[u64], &[u8]) {
        (&self.registers, &self.records)
    }

    pub fn set_values(&mut self, registers: &[u64], vectors: &[u8]) {
        self.registers.copy_from_slice(registers);
        self.records.copy_from_slice(vectors);
    }

    pub fn address(&self) -> u64 {
        self.registers[PC]
    }

    pub fn set_address(&mut self, address: u64) {
        self.registers[PC] = address;
    }

    /// Makes the thread call a C function, which returns to `back`.
    pub fn enter_function(&mut self, function: u64, arguments: &[u64], back: u64) -> Result<(), Stop> {
        self.registers[..8].get_mut(..arguments.len()).ok_or(EINVAL)?.copy_from_slice(arguments);
        (self.registers[LR], self.registers[PC]) = (back, function);
        self.registers[SP] &= !15;
        Ok(())
    }

    pub fn stack_pointer(&self) -> u64 {
        self.registers[SP]
    }

    pub fn set_stack_pointer(&mut self, address: u64) {
        self.registers[SP] = address;
    }

    /// Begins a new program.
    pub fn begin_at(&mut self, entry: u64, stack: u64) {
        self.registers.fill(0);
        (self.registers[PC], self.registers[SP], self.thread_pointer) = (entry, stack, 0);
        self.records.truncate(FPSIMD_SIZE);
        self.records[8..].fill(0);
    }

    /// Makes the thread call a signal handler on the stack below `top`. It returns through `restorer`. `uc_stack` is its
    /// `stack_t`.
    pub fn enter_handler(
        &mut self,
        top: u64,
        [handler, restorer]: [u64; 2],
        info: [u64; 16],
        uc_sigmask: u64,
        uc_stack: [u64; 3],
    ) -> Result<(), Stop> {
        let mut context = UContext { uc_sigmask, uc_stack, ..UContext::default() };
        self.write(&mut context);
        let at = (top & !15).wrapping_sub(size_of::<HandlerFrame>() as u64);
        UserPtr::new(at).write(HandlerFrame {
            info,
            context,
            frame_record: [self.registers[29], self.registers[LR]],
        })?;
        (self.registers[SP], self.registers[29]) = (at, (top & !15) - 16);
        self.enter_function(handler, &[info[0] & 0xff, at, at + size_of_val(&info) as u64], restorer)
    }

    /// `rt_sigreturn`. Returns the mask of signals and the `stack_t` from before the handler.
    pub fn leave_handler(&mut self) -> Result<(u64, [u64; 3]), Stop> {
        let HandlerFrame { context, .. } = UserPtr::new(self.registers[SP]).read()?;
        if !context.records.starts_with([FPSIMD_MAGIC, FPSIMD_SIZE as u32].as_bytes()) {
            return Err(EINVAL);
        }
        self.read(&context, false);
        Ok((context.uc_sigmask, context.uc_stack))
    }
}

impl Process {
    /// Carries out the instruction at which the current thread has a fault, if it reads the counter or its frequency.
    pub fn emulate_instruction(&mut self) -> bool {
        const MRS_CNTFRQ: u32 = 0xd53b_e000;
        const MRS_CNTVCT: u32 = 0xd53b_e040;
        const MRS_CNTVCTSS: u32 = 0xd53b_e0c0;
        let instruction: u32 = UserPtr::new(self.thread().context.address()).read().unwrap_or(0);
        let value = match instruction & !31 {
            MRS_CNTFRQ => SECOND,
            MRS_CNTVCT | MRS_CNTVCTSS => self.read_cycle_counter(),
            _ => return false,
        };
        let registers = &mut self.thread().context.registers;
        steps::set_register(registers, instruction, value);
        registers[PC] += 4;
        if self.clock.is_polled() {
            self.preempt(0);
        }
        true
    }
}
