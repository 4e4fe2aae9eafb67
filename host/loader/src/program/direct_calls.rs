//! System calls without a signal.
//!
//! When a `syscall` of the C library has trapped often, an instruction of five bytes before it becomes a jump to a stub.
//! The stub has the instructions from there on, and then builds the frame that the kernel would have built. All other
//! bytes stay, so a thread that stands among them, or repeats its call, just traps.
//!
//! The timer is not blocked meanwhile. It cuts no real call short: Linux fires CPU timers on the way back to user space.

use alloc::{collections::BTreeMap, vec::Vec};
use core::{
    arch::global_asm,
    ops::Range,
    sync::atomic::{AtomicU64, Ordering::Relaxed},
};

use super::{
    Process,
    arch::Frame,
    kernel::{Answer, syscall},
    memory::MAPS,
    process::mappings::Origin,
    runtime,
    user::{UserPtr, page_size},
};
use crate::abi::{nr, threads::*};

/// Right below the first libraries, so that a jump of 32 bits reaches them.
pub const STUBS: Range<u64> = MAPS.start - 4 * page_size()..MAPS.start;
const STUB_SIZE: u64 = 64;
/// A patch costs about as much as this many traps.
const HOT: u32 = 12;
const JUMP_SIZE: usize = 5;
const SYSCALL_SIZE: u64 = 2;
const STACK_SIZE: u64 = 1 << 20;

/// The `ucontext` of the current call.
static FRAME: [AtomicU64; 38] = [const { AtomicU64::new(0) }; 38];
/// The top of the stack on which it is carried out.
static STACK: AtomicU64 = AtomicU64::new(0);

// `rcx` has the address after the `syscall`, as that instruction would leave it.
global_asm!(
    ".set frame_r11, 64",
    ".set frame_rip, 168",
    ".set frame_flags, 176",
    ".set frame_fpstate, 224",
    ".set xsave_features, 472",
    ".set xsave_in_use, 512",
    ".macro each_register saves",
    ".set place, 40",
    ".irp it, r8, r9, r10, r11, r12, r13, r14, r15, rdi, rsi, rbp, rbx, rdx, rax, rcx, rsp",
    ".if \\saves",
    "mov [rip + {frame} + place], \\it",
    ".else",
    "mov \\it, [rip + {frame} + place]",
    ".endif",
    ".set place, place + 8",
    ".endr",
    ".endm",
    ".globl direct_call",
    "direct_call: each_register 1",
    "mov rsp, [rip + {stack}]",
    "lea rbp, [rip + {frame}]",
    "pushfq",
    "pop rax",
    "cld",
    "mov [rbp + frame_flags], rax",
    "mov [rbp + frame_r11], rax",
    "mov [rbp + frame_rip], rcx",
    "mov rbx, [rbp + frame_fpstate]",
    "mov r12d, [rbx + xsave_features]",
    "mov eax, r12d",
    "xor edx, edx",
    "xsave64 [rbx]",
    // As in a signal's frame, the x87 and SSE registers always count.
    "or byte ptr [rbx + xsave_in_use], 3",
    "mov rdi, rbp",
    "call {handler}",
    // Only the kernel can set the trap flag for exactly the next instruction.
    "test dword ptr [rbp + frame_flags], 256",
    "jnz 2f",
    "mov eax, r12d",
    "xor edx, edx",
    "xrstor64 [rbx]",
    "push qword ptr [rbp + frame_flags]",
    "popfq",
    "each_register 0",
    "jmp qword ptr [rip + {frame} + frame_rip]",
    "2: mov rsp, rbp",
    "mov eax, {sigreturn}",
    "syscall",
    frame = sym FRAME,
    stack = sym STACK,
    handler = sym super::entry::on_direct_call,
    sigreturn = const nr::rt_sigreturn,
);

unsafe extern "C" {
    fn direct_call();
}

/// The patches of the current program.
#[derive(Default)]
pub struct DirectCalls {
    /// How often each `syscall` has trapped.
    traps: BTreeMap<u64, u32>,
    stubs: u64,
}

/// A thread that makes single steps must trap. At the end of a stub, this puts it back on its `syscall`.
pub fn leave_stub(frame: &mut Frame) {
    if frame.address() == direct_call as *const () as u64 {
        frame.go_to_call();
    }
}

impl Process {
    /// A call has come as a signal.
    pub fn count_trap(&mut self, frame: &mut Frame) {
        let call = frame.address() - SYSCALL_SIZE;
        let traps = self.memory.direct_calls.traps.entry(call).or_default();
        *traps = traps.saturating_add(1);
        if *traps == HOT && self.is_in_c_library(call) && prepare_frame(frame) {
            let _ = self.patch(call, frame.call_number());
        }
    }

    fn is_in_c_library(&self, address: u64) -> bool {
        let Some((_, mapping)) = self.memory.mappings.at(address) else { return false };
        let Origin::File(path) = &mapping.origin else { return false };
        let name = path.rsplit(|byte| *byte == b'/').next().unwrap_or_default();
        ["libc.so", "libc-2.", "libpthread"].iter().any(|it| name.starts_with(it.as_bytes()))
            && mapping.protection == PROT_READ | PROT_EXEC
            && !mapping.is_shared
            && address.wrapping_sub(MAPS.start) < 1 << 30
    }

    fn patch(&mut self, call: u64, number: u64) -> Answer {
        let before = UserPtr::<[u8; 24]>::new(call - 24).read()?;
        let stubs = &mut self.memory.direct_calls.stubs;
        let stub = STUBS.start + *stubs * STUB_SIZE;
        let Some(moved) = movable_end(&before, number).filter(|_| stub < STUBS.end) else { return Ok(0) };
        if *stubs == 0 && !runtime::map_at(STUBS.start, STUBS.end - STUBS.start) {
            return Ok(0);
        }
        *stubs += 1;
        let (after, entry) =
            ((call + SYSCALL_SIZE).to_le_bytes(), (direct_call as *const () as u64).to_le_bytes());
        // `mov rcx, after` and `jmp [rip]`.
        let code: Vec<u8> = [moved, &[0x48, 0xb9], &after, &[0xff, 0x25, 0, 0, 0, 0], &entry].concat();
        write_code(stub, &code)?;
        let place = call - moved.len() as u64;
        let distance = stub.wrapping_sub(place + JUMP_SIZE as u64) as u32;
        write_code(place, &[&[0xe9][..], &distance.to_le_bytes()].concat())
    }
}

/// Makes `FRAME` like a real one. Returns false on a processor without `xsave`.
fn prepare_frame(real: &mut Frame) -> bool {
    if STACK.load(Relaxed) == 0
        && let Some(words) = real.lasting_copy()
        && let bottom @ 1.. = runtime::pages(STACK_SIZE)
    {
        FRAME.iter().zip(words).for_each(|(it, word)| it.store(word, Relaxed));
        STACK.store(bottom + STACK_SIZE, Relaxed);
    }
    STACK.load(Relaxed) != 0
}

pub fn write_code(at: u64, code: &[u8]) -> Answer {
    let protect = |protection| {
        syscall!(mprotect, at / page_size() * page_size(), at % page_size() + code.len() as u64, protection)
    };
    // If the real machine forbids code that was written, this fails before anything has changed.
    protect(PROT_READ | PROT_WRITE | PROT_EXEC)?;
    UserPtr::new(at).write_all(code)?;
    protect(PROT_READ | PROT_EXEC)
}

/// The last instructions of `code`, from `mov eax, NUMBER` or `mov REGISTER, [rsp + N]` on. Both have five bytes.
fn movable_end(code: &[u8], number: u64) -> Option<&[u8]> {
    let is_first = |at: usize| match code[at - 1..] {
        // With this prefix, the register would be `r8d`.
        [0x41, ..] => false,
        [_, 0xb8, a, b, c, d, ..] => u64::from(u32::from_le_bytes([a, b, c, d])) == number,
        [_, 0x48 | 0x4c, 0x8b, modrm, 0x24, _, ..] => modrm & 0xc7 == 0x44,
        _ => false,
    };
    let first = (1..code.len()).rfind(|at| is_first(*at))?;
    are_moves(&code[first + JUMP_SIZE..]).then(|| &code[first..])
}

/// Whether `code` has only whole instructions that set a register, and do the same at any address.
fn are_moves(code: &[u8]) -> bool {
    let without_rex = if let [0x40..=0x4f, rest @ ..] = code { rest } else { code };
    match without_rex {
        [0x31 | 0x63 | 0x89 | 0x8b, 0xc0..=0xff, rest @ ..] => are_moves(rest),
        [0x8b, modrm, 0x24, _, rest @ ..] if modrm & 0xc7 == 0x44 => are_moves(rest),
        [0xb8..=0xbf, _, _, _, _, rest @ ..] if code[0] & 0xf8 != 0x48 => are_moves(rest),
        _ => code.is_empty(),
    }
}
