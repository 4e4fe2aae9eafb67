//! Everything that depends on an x86-64 processor: instructions, registers, signal frames, and the layouts of structs.

use alloc::{format, string::String, vec::Vec};
use core::{
    arch::{asm, global_asm},
    sync::atomic::{AtomicBool, Ordering::Relaxed},
};

use super::{
    Process,
    clocks::{self, Timespec},
    kernel::{Answer, EINVAL, EPERM, Stop, syscall},
    rdrand,
    stalls::NextStep,
    user::{UserPtr, bytes_of},
};
use crate::abi::{arch::ARCH_SET_FS, nr, threads::*};

/// The processor's name in `uname`.
pub const NAME: &[u8] = b"x86_64";
/// The address of the vDSO.
pub const VDSO: u64 = 0x5fff_ffff_0000;
/// The program's memory ends here. The page from here on is never mapped, and the loader lies above it.
pub const USER_END: u64 = 0x5fff_ffff_f000;
/// Where the addresses of a process end on Linux.
pub const TASK_SIZE: u64 = (1 << 47) - page_size();
/// The page of `go_loops`, below the place of any program.
pub const GO_STUBS: u64 = 0x1f_0000;

pub use super::direct_calls::STUBS;

pub const fn page_size() -> u64 {
    4096
}

global_asm!(
    ".globl _start",
    "_start: mov rdi, rsp",
    "call {begin}",
    "leave_handler: mov eax, {sigreturn}",
    "syscall",
    ".globl copy_user, copy_user_access, copy_user_end",
    "copy_user: mov rcx, rdx",
    "copy_user_access: rep movsb",
    "copy_user_end: mov rax, rcx",
    "ret",
    ".globl memcpy, memmove, memset",
    "memmove: mov rax, rdi",
    "sub rax, rsi",
    "cmp rax, rdx",
    "jae memcpy",
    "mov rax, rdi",
    "lea rdi, [rdi + rdx - 1]",
    "lea rsi, [rsi + rdx - 1]",
    "mov rcx, rdx",
    "std",
    "rep movsb",
    "cld",
    "ret",
    "memcpy: mov rax, rdi",
    "mov rcx, rdx",
    "rep movsb",
    "ret",
    "memset: mov r8, rdi",
    "mov eax, esi",
    "mov rcx, rdx",
    "rep stosb",
    "mov rax, r8",
    "ret",
    begin = sym super::entry::begin,
    sigreturn = const nr::rt_sigreturn,
);

unsafe extern "C" {
    /// Copies until a page fault stops it. Returns how many bytes are left.
    pub fn copy_user(to: *mut u8, from: *const u8, length: usize) -> usize;
    fn copy_user_access();
    fn copy_user_end();
}

/// A system call of the real kernel.
pub fn system_call(number: u64, [a, b, c, d, e, f]: [u64; 6]) -> i64 {
    let result;
    // SAFETY: the caller answers for the arguments, as with any kernel.
    unsafe {
        asm!("syscall", inlateout("rax") number => result, in("rdi") a, in("rsi") b, in("rdx") c, in("r10") d,
            in("r8") e, in("r9") f, lateout("rcx") _, lateout("r11") _, options(nostack));
    }
    result
}

/// The code of a function that makes the system call whose number is its argument.
pub const TRAP: [u8; 6] = [0x48, 0x89, 0xf8, 0x0f, 0x05, 0xc3];

/// Where the handler of a `struct sigaction` returns to.
pub fn restorer(_: u64, given: u64) -> u64 {
    given
}

/// The version of the vDSO's symbols, and its ELF hash.
pub const VDSO_VERSION: (&[u8], u32) = (b"LINUX_2.6", 0x03ae_75f6);
pub const VDSO_FUNCTIONS: [(&[u8], *const ()); 4] = [
    (b"__vdso_clock_gettime", clocks::quick_clock_gettime as *const ()),
    (b"__vdso_gettimeofday", clocks::quick_gettimeofday as *const ()),
    (b"__vdso_time", clocks::quick_time as *const ()),
    (b"__vdso_getcpu", getcpu as *const ()),
];

extern "C" fn getcpu(cpu: UserPtr<u32>, node: UserPtr<u32>) -> i64 {
    clocks::result_of(super::entry::with_process(|process| process.getcpu(cpu, node)))
}

/// The code of a jump to `target`.
pub fn jump(target: u64) -> Vec<u8> {
    [&[0x48, 0xb8][..], &target.to_le_bytes(), &[0xff, 0xe0]].concat()
}

/// For a Go function with a large frame: its new first bytes, and the code at `stub` to which they jump. That counts
/// `counter` down, traps below zero, and goes on with the function.
pub fn counting_stub(start: [u8; 12], function: u64, stub: u64, counter: u64) -> Option<[Vec<u8>; 2]> {
    let (stub, counter) = (stub as u32, counter as u32);
    // `lea r12, [rsp - N]` and `cmp r12, [r14 + 16]` move to the stub.
    let moved = match start {
        [0x4c, 0x8d, 0x64, 0x24, _, 0x4d, 0x3b, 0x66, 0x10, ..] => &start[..9],
        [0x4c, 0x8d, 0xa4, 0x24, _, _, _, _, 0x4d, 0x3b, 0x66, 0x10] => &start[..],
        _ => return None,
    };
    // `mov r12d, stub`, `jmp r12`.
    let patch = [&[0x41, 0xbc][..], &stub.to_le_bytes(), &[0x41, 0xff, 0xe4]].concat();
    // `dec dword ptr [counter]`, `jns` over `int3`, and at the end `jmp [rip]`.
    let count = [&[0xff, 0x0c, 0x25][..], &counter.to_le_bytes(), &[0x79, 0x01, 0xcc]].concat();
    let back = (function + moved.len() as u64).to_le_bytes();
    Some([patch, [&count, moved, &[0xff, 0x25, 0, 0, 0, 0], &back].concat()])
}

/// A handler of a real signal. The second argument is its `siginfo_t`.
pub type Handler = extern "C" fn(i32, &[u64; 16], &mut Frame);

/// Gives the real kernel a handler for a signal, or lets it ignore the signal. The timer never interrupts a handler.
pub fn handle(signal: i32, handler: Option<Handler>) {
    const SIG_IGN: u64 = 1;
    let restorer: u64;
    // SAFETY: it only takes an address.
    unsafe { asm!("lea {}, [rip + leave_handler]", out(reg) restorer, options(nomem, nostack)) };
    let flags = SA_SIGINFO | SA_RESTORER | SA_ONSTACK | SA_RESTART | SA_NODEFER;
    let action = [handler.map_or(SIG_IGN, |it| it as *const () as u64), flags, restorer, 1 << (SIGPROF - 1)];
    let _ = syscall!(rt_sigaction, signal, &action, 0, 8);
}

// From <asm/prctl.h> and <asm/hwcap2.h>, which `linux-raw-sys` lacks.
const ARCH_GET_FS: u64 = 0x1003;
const ARCH_SET_CPUID: u64 = 0x1012;
const HWCAP2_FSGSBASE: u64 = 2;

/// Makes `rdtsc` a fault, and `cpuid` if the processor can.
pub fn trap_instructions() {
    let _ = syscall!(prctl, PR_SET_TSC, PR_TSC_SIGSEGV);
    let _ = syscall!(arch_prctl, ARCH_SET_CPUID, 0);
}

/// Whether the thread pointer can be set without a system call.
static WRITES_THREAD_POINTER: AtomicBool = AtomicBool::new(false);

/// Takes the real auxiliary vector. Returns what that of the program says about the processor.
pub fn learn_processor(mut real: impl Iterator<Item = [u64; 2]>) -> Vec<[u64; 2]> {
    WRITES_THREAD_POINTER.store(real.any(|it| it[0] == AT_HWCAP2 && it[1] & HWCAP2_FSGSBASE != 0), Relaxed);
    [[AT_HWCAP, super::cpuid::LEAF_1_EDX.into()], [AT_HWCAP2, 0], [AT_MINSIGSTKSZ, XSAVE_ROOM + 752]].into()
}

/// The room for the vector registers in the program's signal frames. It is the same with and without AVX-512.
const XSAVE_ROOM: u64 = 2880;

/// x86-64-v3, as `cpuid` tells it.
const CPU_FLAGS: &str = "fpu vme de pse tsc msr pae mce cx8 apic sep mtrr pge mca cmov pat pse36 clflush mmx fxsr sse sse2 \
    ht syscall nx rdtscp lm constant_tsc nonstop_tsc cpuid pni pclmulqdq ssse3 fma cx16 sse4_1 sse4_2 movbe popcnt aes \
    xsave avx f16c lahf_lm abm 3dnowprefetch bmi1 avx2 bmi2 erms adx xsaveopt xsavec";

/// One processor's part of `/proc/cpuinfo`.
pub fn cpuinfo(cpu: u32, cpus: u32) -> String {
    format!(
        "processor\t: {cpu}\nvendor_id\t: GenuineIntel\ncpu family\t: 6\nmodel\t\t: 94\nmodel name\t: Simulated x86-64 CPU @ 1.00GHz\n\
         stepping\t: 3\nmicrocode\t: 0x1\ncpu MHz\t\t: 1000.000\ncache size\t: 8192 KB\nphysical id\t: 0\n\
         siblings\t: {cpus}\ncore id\t\t: {cpu}\ncpu cores\t: {cpus}\napicid\t\t: {cpu}\ninitial apicid\t: {cpu}\n\
         fpu\t\t: yes\nfpu_exception\t: yes\ncpuid level\t: 13\nwp\t\t: yes\nflags\t\t: {CPU_FLAGS}\nbugs\t\t:\n\
         bogomips\t: 2000.00\nclflush size\t: 64\ncache_alignment\t: 64\n\
         address sizes\t: 39 bits physical, 48 bits virtual\npower management:\n\n"
    )
}

pod! {
    pub struct Stat {
        pub st_dev: u64,
        pub st_ino: u64,
        pub st_nlink: u64,
        pub st_mode: u32,
        pub st_uid: u32,
        pub st_gid: u32,
        pub padding: u32,
        pub st_rdev: u64,
        pub st_size: u64,
        pub st_blksize: u64,
        pub st_blocks: u64,
        pub st_atim: Timespec,
        pub st_mtim: Timespec,
        pub st_ctim: Timespec,
        pub unused: [u64; 3],
    }

    /// A time of `struct semid64_ds`.
    pub struct SemaphoreTime { pub seconds: u64, pub padding: u64 }

    /// `struct ucontext`.
    struct UContext {
        uc_flags: u64,
        uc_link: u64,
        uc_stack: [u64; 3],
        registers: [u64; 23],
        fpstate: u64,
        reserved: [u64; 8],
        uc_sigmask: u64,
    }
}

/// The frame of a real signal. The real kernel makes it, or `direct_calls`.
#[repr(transparent)]
pub struct Frame(UContext);

const R8: usize = 0;
const R9: usize = 1;
const R10: usize = 2;
const RDI: usize = 8;
const RSI: usize = 9;
const RBX: usize = 11;
const RDX: usize = 12;
const RAX: usize = 13;
const RCX: usize = 14;
const RSP: usize = 15;
const RIP: usize = 16;
const FLAGS: usize = 17;
/// From here on, the registers describe the last fault.
const ERR: usize = 19;

const RED_ZONE: u64 = 128;

const CARRY_FLAG: u64 = 1;
/// Carry, parity, adjust, zero, sign and overflow.
const STATUS_FLAGS: u64 = 0x8d5;
const TRAP_FLAG: u64 = 1 << 8;
const DIRECTION_FLAG: u64 = 1 << 10;
const RESUME_FLAG: u64 = 1 << 16;

/// The general registers with the flags.
pub type Registers = [u64; FLAGS + 1];

impl Frame {
    /// If the fault is that of `copy_user`, makes it return.
    pub fn recover_from_copy(&mut self) -> bool {
        let is_copy = self.address() == copy_user_access as *const () as u64;
        if is_copy {
            self.0.registers[RIP] = copy_user_end as *const () as u64;
        }
        is_copy
    }

    /// The address of the next instruction.
    pub fn address(&self) -> u64 {
        self.0.registers[RIP]
    }

    pub fn call_number(&self) -> u64 {
        self.0.registers[RAX]
    }

    /// Goes on with the `syscall` whose end is in `rcx`.
    pub fn go_to_call(&mut self) {
        self.0.registers[RIP] = self.0.registers[RCX] - 2;
    }

    /// The words of the frame, with a new `xsave` area. `None` if it has none.
    pub fn lasting_copy(&mut self) -> Option<[u64; 38]> {
        let vectors = Some(self.vectors()).filter(|it| it.len() > 512)?;
        let fpstate @ 1.. = super::runtime::pages(vectors.len() as u64) else { return None };
        // SAFETY: the pages are new and large enough. The frame has only numbers.
        unsafe {
            (fpstate as *mut u8).copy_from_nonoverlapping(vectors.as_ptr(), vectors.len());
            Some(core::mem::transmute::<UContext, [u64; 38]>(UContext { fpstate, ..self.0 }))
        }
    }

    /// What `xsave` has written.
    fn vectors(&mut self) -> &mut [u8] {
        const FP_XSTATE_MAGIC1: u32 = 0x4650_5853;
        let area = self.0.fpstate as *mut u8;
        // SAFETY: the kernel has put the area beside the frame. It has 512 bytes, or the size that it states.
        unsafe {
            let [magic, size] = area.add(464).cast::<[u32; 2]>().read();
            core::slice::from_raw_parts_mut(area, if magic == FP_XSTATE_MAGIC1 { size as usize } else { 512 })
        }
    }

    /// The values of the vector registers, without the bookkeeping between them.
    pub fn vector_values(&mut self) -> [&[u8]; 2] {
        let all = &*self.vectors();
        [&all[32..416], all.get(576..832).unwrap_or_default()]
    }

    /// The registers, without the traces of single steps.
    pub fn registers(&self) -> Registers {
        let mut registers: Registers = core::array::from_fn(|nth| self.0.registers[nth]);
        registers[FLAGS] &= !(TRAP_FLAG | RESUME_FLAG);
        registers
    }

    /// Makes the processor raise SIGTRAP after each instruction, or ends that.
    pub fn set_single_step(&mut self, is_on: bool) {
        self.0.registers[FLAGS] = self.0.registers[FLAGS] & !TRAP_FLAG | if is_on { TRAP_FLAG } else { 0 };
    }

    /// Whether the next instruction would show the trap flag to the program, or clear it: `syscall`, `pushf` or `popf`.
    pub fn would_show_single_step(&self) -> bool {
        matches!(UserPtr::<[u8; 2]>::new(self.address()).read(), Ok([0x0f, 0x05] | [0x9c | 0x9d, _]) | Err(_))
    }

    pub fn next_step(&self) -> NextStep {
        const MOST_ROUNDS: u64 = 512;
        let byte = |nth: u64| UserPtr::<u8>::new(self.address().wrapping_add(nth)).read().unwrap_or(0);
        let prefixes =
            (0..4).take_while(|nth| matches!(byte(*nth), 0x40..=0x4f | 0x66 | 0xf2 | 0xf3)).count() as u64;
        match byte(prefixes) {
            0x9c | 0x9d => NextStep::Impossible,
            0xa4..=0xa7 | 0xaa..=0xaf if (0..prefixes).any(|nth| byte(nth) >= 0xf2) => {
                if self.0.registers[RCX] > MOST_ROUNDS { NextStep::Impossible } else { NextStep::Uncounted }
            }
            _ => NextStep::Counted,
        }
    }
}

/// The registers of a thread.
#[derive(Clone, Default)]
pub struct Context {
    registers: [u64; 23],
    /// What `xsave` has written.
    vectors: Vec<u8>,
    pub thread_pointer: u64,
}

impl Context {
    /// `is_fault` says whether the program itself has caused a fault, and may see its details.
    pub fn save(&mut self, frame: &mut Frame, is_fault: bool) {
        self.registers = frame.0.registers;
        if !is_fault {
            self.registers[FLAGS] &= !RESUME_FLAG;
            self.registers[ERR..].fill(0);
        }
        self.vectors.clear();
        self.vectors.extend_from_slice(frame.vectors());
    }

    pub fn restore(&self, frame: &mut Frame) {
        frame.0.registers = self.registers;
        frame.vectors().copy_from_slice(&self.vectors);
        if WRITES_THREAD_POINTER.load(Relaxed) {
            // SAFETY: the loader has no thread-local variables.
            unsafe { asm!("wrfsbase {}", in(reg) self.thread_pointer, options(nomem, nostack)) };
        } else {
            let _ = syscall!(arch_prctl, ARCH_SET_FS, self.thread_pointer);
        }
    }

    /// The number and the arguments of the system call.
    pub fn call(&self) -> (u64, [u64; 6]) {
        (self.registers[RAX], [RDI, RSI, RDX, R10, R8, R9].map(|register| self.registers[register]))
    }

    /// The flags, the stack, the places of the parent's and the child's id, and the thread pointer of a `clone`.
    pub fn clone_arguments(&self) -> [u64; 5] {
        [RDI, RSI, RDX, R10, R8].map(|register| self.registers[register])
    }

    pub fn result(&self) -> u64 {
        self.registers[RAX]
    }

    pub fn set_result(&mut self, result: u64) {
        self.registers[RAX] = result;
    }

    /// Makes the thread repeat its system call.
    pub fn repeat_call(&mut self) {
        self.registers[RIP] -= 2;
    }

    /// The general registers with the flags, and the vector registers.
    pub fn values(&self) -> (&[u64], &[u8]) {
        (&self.registers[..=FLAGS], &self.vectors)
    }

    pub fn address(&self) -> u64 {
        self.registers[RIP]
    }

    pub fn set_values(&mut self, registers: &[u64], vectors: &[u8]) {
        self.registers[..=FLAGS].copy_from_slice(registers);
        self.vectors.copy_from_slice(vectors);
    }

    pub fn set_address(&mut self, address: u64) {
        self.registers[RIP] = address;
    }

    /// Makes the thread call a C function, which returns to `back`.
    pub fn enter_function(&mut self, function: u64, arguments: &[u64], back: u64) -> Result<(), Stop> {
        let stack = (self.registers[RSP].wrapping_sub(RED_ZONE) & !15).wrapping_sub(8);
        [RDI, RSI, RDX, RCX, R8, R9].into_iter().zip(arguments).for_each(|(at, it)| self.registers[at] = *it);
        (self.registers[RSP], self.registers[RIP]) = (stack, function);
        self.registers[FLAGS] &= !DIRECTION_FLAG;
        UserPtr::new(stack).write(back)
    }

    pub fn stack_pointer(&self) -> u64 {
        self.registers[RSP]
    }

    pub fn set_stack_pointer(&mut self, address: u64) {
        self.registers[RSP] = address;
    }

    /// Gives the x87, SSE and AVX registers their first values.
    fn reset_vectors(&mut self) {
        self.vectors[..24].fill(0);
        self.vectors[32..416].fill(0);
        self.vectors.get_mut(576..832).unwrap_or_default().fill(0);
        self.vectors[..2].copy_from_slice(bytes_of(&[0x37f_u16]));
        self.vectors[24..28].copy_from_slice(bytes_of(&[0x1f80_u32]));
    }

    /// Begins a new program.
    pub fn begin_at(&mut self, entry: u64, stack: u64) {
        self.registers[..RSP].fill(0);
        (self.registers[RIP], self.registers[RSP], self.thread_pointer) = (entry, stack, 0);
        self.reset_vectors();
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
        let fpstate = top.wrapping_sub(RED_ZONE + XSAVE_ROOM.max(self.vectors.len() as u64)) & !63;
        UserPtr::new(fpstate).write_all(&self.vectors)?;
        let info_at = fpstate - size_of_val(&info) as u64;
        let frame_at = (info_at - size_of::<UContext>() as u64) & !15;
        let frame =
            UContext { registers: self.registers, fpstate, uc_sigmask, uc_stack, ..UContext::default() };
        UserPtr::new(info_at).write(info)?;
        UserPtr::new(frame_at).write(frame)?;
        UserPtr::new(frame_at - 8).write(restorer)?;
        let signal = info[0] & 0xff;
        let changed =
            [(RDI, signal), (RSI, info_at), (RDX, frame_at), (RAX, 0), (RSP, frame_at - 8), (RIP, handler)];
        changed.into_iter().for_each(|(register, value)| self.registers[register] = value);
        self.registers[FLAGS] &= !(DIRECTION_FLAG | TRAP_FLAG);
        self.reset_vectors();
        Ok(())
    }

    /// `rt_sigreturn`. Returns the mask of signals and the `stack_t` from before the handler.
    pub fn leave_handler(&mut self) -> Result<(u64, [u64; 3]), Stop> {
        let frame: UContext = UserPtr::new(self.registers[RSP]).read()?;
        UserPtr::new(frame.fpstate).read_into(&mut self.vectors)?;
        self.registers = frame.registers;
        Ok((frame.uc_sigmask, frame.uc_stack))
    }
}

impl Process {
    pub fn arch_prctl(&mut self, request: u64, value: u64) -> Answer {
        match request {
            ARCH_SET_FS if value >= USER_END => return Err(EPERM),
            ARCH_SET_FS => self.thread().context.thread_pointer = value,
            ARCH_GET_FS => UserPtr::new(value).write(self.thread().context.thread_pointer)?,
            0x1001..=ARCH_SET_CPUID => return Err(self.refuse("arch_prctl for GS or cpuid", EINVAL)),
            _ => return Err(EINVAL),
        }
        Ok(0)
    }

    /// Carries out the instruction at which the current thread has a fault, if it is `rdtsc`, `rdtscp`, `cpuid` or `rdrand`.
    pub fn emulate_instruction(&mut self) -> bool {
        let at = UserPtr::<[u8; 2]>::new(self.thread().context.registers[RIP]);
        let length = match at.read() {
            Ok([0x0f, 0xa2]) => {
                let registers = &mut self.threads[self.current].context.registers;
                let answer = self.cpu.answer(registers[RAX] as u32, registers[RCX] as u32, self.setup.cpus);
                [registers[RAX], registers[RBX], registers[RCX], registers[RDX]] = answer.map(u64::from);
                registers[RIP] += 2;
                return true;
            }
            Ok([rdrand::HLT, 0xc7])
                if let Some(number) = at.offset(2).read().ok().and_then(rdrand::register) =>
            {
                let value = self.rdrand();
                let registers = &mut self.thread().context.registers;
                registers[[RAX, RCX, RDX, RBX][usize::from(number)]] = value.into();
                registers[FLAGS] = registers[FLAGS] & !STATUS_FLAGS | CARRY_FLAG;
                registers[RIP] += 3;
                return true;
            }
            Ok([0x0f, 0x31]) => 2,
            Ok([0x0f, 0x01]) if at.offset::<u8>(2).read() == Ok(0xf9) => {
                self.thread().context.registers[RCX] = 0;
                3
            }
            _ => return false,
        };
        let now = self.read_cycle_counter();
        let registers = &mut self.thread().context.registers;
        (registers[RAX], registers[RDX]) = (now & 0xffff_ffff, now >> 32);
        registers[RIP] += length;
        if self.clock.is_polled() {
            self.preempt(0);
        }
        true
    }
}
