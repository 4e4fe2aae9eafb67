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

macro_rules! numbers {
    ($($name:ident $number:literal)*) => { $(pub const $name: u64 = $number;)* };
}

/// The numbers of system calls.
#[allow(non_upper_case_globals, reason = "these are the names of the manual")]
pub mod nr {
    numbers! {
        read 0 write 1 open 2 close 3 stat 4 fstat 5 lstat 6 poll 7 lseek 8 mmap 9 mprotect 10 munmap 11 brk 12
        rt_sigaction 13 rt_sigprocmask 14 rt_sigreturn 15 ioctl 16 pread64 17 pwrite64 18 readv 19 writev 20 access 21
        pipe 22 select 23 sched_yield 24 mremap 25 msync 26 mincore 27 madvise 28 shmget 29 shmat 30 shmctl 31 dup 32
        dup2 33 pause 34 nanosleep 35 getitimer 36 alarm 37 setitimer 38 getpid 39 sendfile 40 socket 41 connect 42
        accept 43 sendto 44 recvfrom 45 sendmsg 46 recvmsg 47 shutdown 48 bind 49 listen 50 getsockname 51
        getpeername 52 socketpair 53 setsockopt 54 getsockopt 55 clone 56 fork 57 vfork 58 execve 59 exit 60 wait4 61
        kill 62 uname 63 shmdt 67 fcntl 72 flock 73 fsync 74 fdatasync 75 truncate 76 ftruncate 77 getcwd 79 chdir 80
        fchdir 81 rename 82 mkdir 83 rmdir 84 creat 85 link 86 unlink 87 symlink 88 readlink 89 chmod 90 fchmod 91
        chown 92 fchown 93 lchown 94 umask 95 gettimeofday 96 getrlimit 97 getrusage 98 sysinfo 99 times 100 getuid 102
        getgid 104 setuid 105 setgid 106 geteuid 107 getegid 108 setpgid 109 getppid 110 getpgrp 111 setsid 112
        setreuid 113 setregid 114 getgroups 115 setgroups 116 setresuid 117 getresuid 118 setresgid 119 getresgid 120
        getpgid 121 getsid 124 capget 125 rt_sigpending 127 rt_sigtimedwait 128 rt_sigsuspend 130 sigaltstack 131
        utime 132 mknod 133 personality 135 statfs 137 fstatfs 138 getpriority 140 setpriority 141 sched_setparam 142
        sched_getparam 143 sched_setscheduler 144 sched_getscheduler 145 sched_get_priority_max 146
        sched_get_priority_min 147 mlock 149 munlock 150 mlockall 151 munlockall 152 prctl 157 arch_prctl 158
        setrlimit 160 sync 162 gettid 186 readahead 187 setxattr 188 lsetxattr 189 fsetxattr 190 getxattr 191
        lgetxattr 192 fgetxattr 193 listxattr 194 llistxattr 195 flistxattr 196 tkill 200 time 201 futex 202
        sched_setaffinity 203 sched_getaffinity 204 epoll_create 213 getdents64 217 set_tid_address 218 fadvise64 221
        timer_create 222 timer_settime 223 timer_gettime 224 timer_getoverrun 225 timer_delete 226 clock_gettime 228
        clock_getres 229 clock_nanosleep 230 exit_group 231 epoll_wait 232 epoll_ctl 233 tgkill 234 utimes 235 mbind 237
        set_mempolicy 238 get_mempolicy 239 waitid 247 openat 257 mkdirat 258 mknodat 259 fchownat 260 newfstatat 262
        unlinkat 263 renameat 264 linkat 265 symlinkat 266 readlinkat 267 fchmodat 268 faccessat 269 pselect6 270
        ppoll 271 set_robust_list 273 splice 275 sync_file_range 277 utimensat 280 epoll_pwait 281 signalfd 282
        timerfd_create 283 eventfd 284 fallocate 285 timerfd_settime 286 timerfd_gettime 287 accept4 288 signalfd4 289
        eventfd2 290 epoll_create1 291 dup3 292 pipe2 293 preadv 295 pwritev 296 perf_event_open 298 prlimit64 302
        syncfs 306 sendmmsg 307 getcpu 309 renameat2 316 getrandom 318 memfd_create 319 membarrier 324
        copy_file_range 326 preadv2 327 pwritev2 328 pkey_alloc 330 statx 332 rseq 334 io_uring_setup 425 pidfd_open 434
        clone3 435 close_range 436 openat2 437 faccessat2 439 epoll_pwait2 441 fchmodat2 452 mseal 462
    }
}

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
