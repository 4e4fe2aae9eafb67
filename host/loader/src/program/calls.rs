//! Which function carries out which system call. A call that is not listed here never reaches the real kernel.

use alloc::vec::Vec;

use super::{Process, kernel::*, simulator::send_at_once, user::UserPtr};
use crate::{
    abi::{
        nr::*,
        threads::{CLOCK_MONOTONIC, SIGURG, TIMER_ABSTIME},
    },
    line::{Message, Trouble},
};

/// The loader's own call that starts the first program.
pub const START: u64 = 10_000;
/// The loader's own call for a thread that reads the clock in a loop.
pub const SPIN: u64 = 10_001;

#[allow(non_upper_case_globals, reason = "system calls have the names of the manual")]
impl Process {
    /// Whether a call takes time, and another thread may run after it.
    pub fn is_turning_point(&self, number: u64, [descriptor, ..]: [u64; 6]) -> bool {
        match number {
            futex | clone | clone3 | fork | vfork | wait4 | waitid | kill | sched_yield | SPIN | connect
            | accept | accept4 | sendmmsg | recvmmsg | splice | tee | vmsplice => true,
            poll | ppoll | select | pselect6 | epoll_wait | epoll_pwait | epoll_pwait2 | rt_sigtimedwait => {
                true
            }
            read | readv | write | writev | sendto | sendmsg | recvfrom | recvmsg | sendfile => {
                let kind = self.descriptors.kind(descriptor as i32);
                kind.is_channel()
            }
            semop | semtimedop | msgsnd | msgrcv => true,
            _ => self.clock.is_polled(),
        }
    }

    pub fn dispatch(&mut self, number: u64, arguments: [u64; 6]) -> Answer {
        let [a, b, c, ..] = arguments;
        match number {
            START => self.start(),
            SPIN | sched_yield => Ok(0),

            // Threads and processes.
            futex => self.futex(arguments),
            clone => self.clone_call(),
            clone3 => self.clone3(a.into(), b),
            exit => self.end_thread(a),
            set_tid_address => {
                self.thread().id_address = a;
                Ok(self.thread().id as u64)
            }
            gettid => Ok(self.thread().id as u64),
            set_robust_list => self.set_robust_list(a.into(), b),
            get_robust_list => self.get_robust_list(a as i32, b.into(), c.into()),
            membarrier => self.membarrier(a as u32, b as u32),
            #[cfg(target_arch = "x86_64")]
            arch_prctl => self.arch_prctl(a, b),

            // Clocks.
            clock_gettime => self.clock_gettime(a as i32, b.into()),
            clock_getres => self.clock_getres(a as i32, b.into()),
            gettimeofday => self.gettimeofday(a.into(), b.into()),
            time => self.time(a.into()),
            nanosleep => self.sleep(CLOCK_MONOTONIC, false, a.into()),
            clock_nanosleep => self.sleep(a as i32, b & TIMER_ABSTIME != 0, c.into()),

            rt_sigaction if a as i32 == SIGURG && b != 0 => {
                self.process_call(number, arguments).inspect(|_| self.count_go_loops(b.into()))
            }
            _ => self.descriptor_call(number, arguments),
        }
    }

    /// Tells the simulator of a call that ends, or begins to block.
    pub fn trace_call(&mut self, number: u64, arguments: [u64; 6], path: Vec<u8>, answer: Answer) {
        let result = match answer {
            Ok(result) => result as i64,
            Err(Stop::Error(error)) => -i64::from(error),
            Err(Stop::Waits) if self.call().is_repeated => return,
            Err(Stop::Waits) => i64::MIN,
        };
        let (now, thread) = (self.clock.now, self.thread().id);
        send_at_once(
            Message::Traced { now, thread, number, arguments: arguments.into(), path, result },
            None,
        );
    }

    /// The answer to a call that no table has.
    pub fn missing_call(&mut self, number: u64) -> Answer {
        // `uname` says Linux 5.15, which has no later call. It is built without `rseq`, which glibc always tries.
        if number <= process_mrelease && number != rseq {
            self.line.tell(Message::Trouble { trouble: Trouble::MissingCall { number } });
        }
        Err(ENOSYS)
    }

    /// Reports a flag, option or request that Linux has and the simulation has not, such as `ioctl TIOCSTI`. Returns `error`.
    pub fn refuse(&mut self, name: &str, error: Stop) -> Stop {
        self.line.tell(Message::Refused { name: name.into() });
        error
    }
}

/// The first path among the arguments of the usual calls, for a trace.
#[allow(non_upper_case_globals, reason = "system calls have the names of the manual")]
pub fn first_path(number: u64, [a, b, ..]: [u64; 6]) -> Vec<u8> {
    let address = match number {
        open | stat | lstat | access | readlink | execve | chdir | mkdir | rmdir | unlink | rename
        | statfs => a,
        openat | newfstatat | statx | faccessat | faccessat2 | readlinkat | mkdirat | unlinkat | renameat => {
            b
        }
        _ => return Vec::new(),
    };
    UserPtr::new(address).read_path().unwrap_or_default()
}
