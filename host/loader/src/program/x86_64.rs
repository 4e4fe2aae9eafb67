//! Everything that depends on the processor: instructions, registers, signal frames, and the numbers of system calls.

use alloc::vec::Vec;
use core::{
    arch::{asm, global_asm},
    sync::atomic::{AtomicBool, Ordering::Relaxed},
};

use super::kernel::{bytes, bytes_mut, get, put, real};

/// `e_machine` of the programs that can run.
pub const ELF_MACHINE: u16 = 62;
/// The processor's name in `uname`.
pub const NAME: &[u8] = b"x86_64";

pub use crate::abi::nr;

/// Flags of `open` whose values differ between processors.
pub const O_DIRECT: u64 = 0o40000;
pub const O_DIRECTORY: u64 = 0o200000;
pub const O_NOFOLLOW: u64 = 0o400000;

/// `struct stat`.
#[derive(Clone, Copy, Default)]
#[repr(C)]
pub struct Stat {
    pub device: u64,
    pub inode: u64,
    pub links: u64,
    pub mode: u32,
    pub user: u32,
    pub group: u32,
    padding: u32,
    pub special: u64,
    pub size: u64,
    pub block_size: u64,
    pub blocks: u64,
    pub accessed: [u64; 2],
    pub modified: [u64; 2],
    pub changed: [u64; 2],
    reserved: [u64; 3],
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
    begin = sym super::begin,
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

/// The code of a jump to `target`.
pub fn jump(target: u64) -> Vec<u8> {
    [&[0x48, 0xb8][..], &target.to_le_bytes(), &[0xff, 0xe0]].concat()
}

/// Gives the real kernel a handler for a signal.
pub fn handle(signal: u64, handler: u64) {
    // SA_SIGINFO, SA_RESTORER, SA_ONSTACK, SA_RESTART and SA_NODEFER.
    const FLAGS: u64 = 0x5c00_0004;
    let restorer: u64;
    // SAFETY: it only takes an address.
    unsafe { asm!("lea {}, [rip + leave_handler]", out(reg) restorer, options(nomem, nostack)) };
    let action = [handler, FLAGS, restorer, 0];
    let _ = real!(rt_sigaction, signal, &raw const action, 0, 8);
}

/// Makes `rdtsc` a fault.
pub fn trap_time_stamp_counter() {
    let _ = real!(prctl, 26, 2);
}

/// Whether the thread pointer can be set without a system call.
static WRITES_THREAD_POINTER: AtomicBool = AtomicBool::new(false);

pub fn learn_processor(auxiliary: &[[u64; 2]]) {
    const HWCAP2: u64 = 26;
    WRITES_THREAD_POINTER.store(auxiliary.iter().any(|it| it[0] == HWCAP2 && it[1] & 2 != 0), Relaxed);
}

const SET_FS: u64 = 0x1002;
const GET_FS: u64 = 0x1003;

/// `ucontext_t`, as the kernel has it.
#[derive(Clone, Copy, Default)]
#[repr(C)]
pub struct Frame {
    flags: u64,
    link: u64,
    stack: [u64; 3],
    registers: [u64; 23],
    /// The address of the other registers.
    vectors: u64,
    reserved: [u64; 8],
    mask: u64,
}

const R8: usize = 0;
const R9: usize = 1;
const R10: usize = 2;
const RDI: usize = 8;
const RSI: usize = 9;
const RDX: usize = 12;
const RAX: usize = 13;
const RCX: usize = 14;
const RSP: usize = 15;
const RIP: usize = 16;
const FLAGS: usize = 17;

impl Frame {
    /// If the fault is that of `copy_user`, makes it return.
    pub fn recover_from_copy(&mut self) -> bool {
        let is_copy = self.address() == copy_user_access as *const () as u64;
        if is_copy {
            self.registers[RIP] = copy_user_end as *const () as u64;
        }
        is_copy
    }

    /// The address of the next instruction.
    pub fn address(&self) -> u64 {
        self.registers[RIP]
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
    pub fn save(&mut self, frame: &Frame) {
        const HAS_SIZE: u32 = 0x4650_5853;
        let [magic, size]: [u32; 2] = get(frame.vectors + 464);
        self.registers = frame.registers;
        self.vectors.clear();
        self.vectors
            .extend_from_slice(bytes(frame.vectors, if magic == HAS_SIZE { size.into() } else { 512 }));
    }

    pub fn restore(&self, frame: &mut Frame) {
        frame.registers = self.registers;
        bytes_mut(frame.vectors, self.vectors.len() as u64).copy_from_slice(&self.vectors);
        if WRITES_THREAD_POINTER.load(Relaxed) {
            // SAFETY: the loader has no thread-local variables.
            unsafe { asm!("wrfsbase {}", in(reg) self.thread_pointer, options(nomem, nostack)) };
        } else {
            let _ = real!(arch_prctl, SET_FS, self.thread_pointer);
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

    pub fn set_result(&mut self, result: u64) {
        self.registers[RAX] = result;
    }

    /// Makes the thread repeat its system call.
    pub fn repeat_call(&mut self) {
        self.registers[RIP] -= 2;
    }

    pub fn stack_pointer(&self) -> u64 {
        self.registers[RSP]
    }

    pub fn set_stack_pointer(&mut self, address: u64) {
        self.registers[RSP] = address;
    }

    /// Begins a new program.
    pub fn begin_at(&mut self, entry: u64, stack: u64) {
        self.registers[..RSP].fill(0);
        (self.registers[RIP], self.registers[RSP], self.thread_pointer) = (entry, stack, 0);
        // The control words of the x87 and of SSE get their first values.
        self.vectors[..2].copy_from_slice(&0x37f_u16.to_le_bytes());
        self.vectors[24..28].copy_from_slice(&0x1f80_u32.to_le_bytes());
    }

    /// `arch_prctl`. Returns whether it knows the request.
    pub fn control(&mut self, request: u64, value: u64) -> bool {
        match request {
            SET_FS => self.thread_pointer = value,
            GET_FS => put(value, self.thread_pointer),
            _ => return false,
        }
        true
    }

    /// Makes the thread call a signal handler on the stack below `top`. It returns through `restorer`.
    pub fn enter_handler(&mut self, top: u64, [handler, restorer]: [u64; 2], info: [u64; 16], mask: u64) {
        const RED_ZONE: u64 = 128;
        const DIRECTION: u64 = 1 << 10;
        let size = self.vectors.len() as u64;
        let vectors = (top - RED_ZONE - size) & !63;
        bytes_mut(vectors, size).copy_from_slice(&self.vectors);
        let info_at = vectors - size_of_val(&info) as u64;
        let frame_at = (info_at - size_of::<Frame>() as u64) & !15;
        put(info_at, info);
        put(frame_at, Frame { registers: self.registers, vectors, mask, ..Frame::default() });
        put(frame_at - 8, restorer);
        let signal = info[0] & 0xff;
        let changed =
            [(RDI, signal), (RSI, info_at), (RDX, frame_at), (RAX, 0), (RSP, frame_at - 8), (RIP, handler)];
        changed.into_iter().for_each(|(register, value)| self.registers[register] = value);
        self.registers[FLAGS] &= !DIRECTION;
    }

    /// `rt_sigreturn`. Returns the mask of signals from before the handler.
    pub fn leave_handler(&mut self) -> u64 {
        let frame: Frame = get(self.registers[RSP]);
        let size = self.vectors.len() as u64;
        self.vectors.copy_from_slice(bytes(frame.vectors, size));
        self.registers = frame.registers;
        frame.mask
    }

    /// If the fault came from `rdtsc` or `rdtscp`, gives it `now` as its result and returns true.
    pub fn answer_time_stamp_counter(&mut self, info: u64, now: u64) -> bool {
        const SEGMENTATION_FAULT_BY_KERNEL: [i32; 3] = [11, 0, 0x80];
        if get::<[i32; 3]>(info) != SEGMENTATION_FAULT_BY_KERNEL {
            return false;
        }
        self.registers[RIP] += match get::<[u8; 3]>(self.registers[RIP]) {
            [0x0f, 0x31, _] => 2,
            [0x0f, 0x01, 0xf9] => {
                self.registers[RCX] = 0;
                3
            }
            _ => return false,
        };
        (self.registers[RAX], self.registers[RDX]) = (now & 0xffff_ffff, now >> 32);
        true
    }
}
