//! The system calls about processes, signals, timers and memory.

pub mod processes;
pub mod image;
pub mod signals;
pub mod timers;
pub mod memory;
pub mod identity;
pub mod procfs;

pub use self::procfs::ProcEntry;

use super::calls::answer_with;
use super::{Process, kernel::*};
use crate::abi::nr::*;
use crate::line::USER;

#[allow(non_upper_case_globals, reason = "system calls have the names of the manual")]
impl Process {
    pub fn process_call(&mut self, number: u64, arguments: [u64; 6]) -> Answer {
        let [a, b, c, d, ..] = arguments;
        let descriptor = a as i32;
        match number {
            fork | vfork => self.fork(),
            execve => self.execve(a, b, c),
            exit_group => self.exit((a as i32 & 0xff) << 8),
            wait4 => self.wait4(a as i32, b, c, d),
            waitid => self.waitid(arguments),
            getpid => Ok(self.id as u64),
            getppid => self.line.ask(crate::line::ProcessMessage::Parent),
            getpgrp => self.line.ask(crate::line::ProcessMessage::Group { process: 0 }),
            getpgid | getsid => self.line.ask(crate::line::ProcessMessage::Group { process: a as i32 }),
            setpgid => {
                self.line.ask(crate::line::ProcessMessage::SetGroup { process: a as i32, group: b as i32 })
            }
            setsid => self
                .line
                .ask(crate::line::ProcessMessage::SetGroup { process: 0, group: 0 })
                .and(Ok(self.id as u64)),
            // Signals.
            rt_sigaction => self.sigaction(a as i32, b, c),
            rt_sigprocmask => self.sigprocmask(a & 0xffff_ffff, b, c),
            rt_sigreturn => self.sigreturn(),
            rt_sigpending => self.sigpending(a),
            rt_sigtimedwait => self.sigtimedwait(a, b, c),
            rt_sigsuspend => self.suspend(a),
            pause => self.suspend(0),
            sigaltstack => self.sigaltstack(a, b),
            kill => self.kill(a as i32, b as i32),
            tkill => self.kill_thread(a as i32, b as i32),
            tgkill => self.kill_thread(b as i32, c as i32),
            signalfd => self.signalfd(descriptor, b, 0),
            signalfd4 => self.signalfd(descriptor, b, d),

            alarm => self.alarm(a as u32),
            getitimer => self.interval_timer(a, 0, b),
            setitimer => self.interval_timer(a, b, c),
            timer_create => self.timer_create(a, b, c),
            timer_settime => self.set_timer(a & 0xffff_ffff, b, c, d),
            timer_gettime => self.set_timer(a & 0xffff_ffff, 0, 0, b),
            timer_delete => self.timers.delete(a & 0xffff_ffff),
            timerfd_create => self.timerfd_create(a, b),
            timerfd_settime => self.set_timerfd(descriptor, b, c, d),
            timerfd_gettime => self.set_timerfd(descriptor, 0, 0, b),

            // Memory.
            mmap => self.map(arguments),
            mremap => self.memory.remap(arguments),
            brk => self.memory.brk(a),
            madvise => memory::advise(a, b, c),
            mincore => memory::resident_pages(a, b, c),
            munmap | mprotect => pass(number, &arguments),
            shmget => self.memory.create_segment(a, b, c),
            shmat => self.memory.segment(a),
            shmctl => self.memory.control_segment(a, b, c),

            // The machine.
            getrandom => Ok(self.entropy.fill(bytes_mut(a, b))),
            getuid | geteuid | getgid | getegid => Ok(USER.into()),
            getresuid | getresgid => identity::three_ids([a, b, c]),
            setuid | setgid => (a as u32 == USER).then_some(0).ok_or(EPERM),
            uname => self.uname(a),
            sysinfo => self.sysinfo(a),
            getrusage => self.getrusage(b),
            times => self.times(a),
            getrlimit => identity::limit(a, b),
            prlimit64 => identity::limit(b, d),
            sched_getaffinity => identity::affinity(b, c),
            sched_getparam => answer_with(b, 0_i32),
            getpriority => Ok(20),
            getcpu => Ok(identity::processor(a, b)),
            prctl => identity::control(a, b),
            capget => answer_with(b, [0_u32; 3]),

            setrlimit
            | setpriority
            | sched_setaffinity
            | sched_setparam
            | sched_setscheduler
            | sched_getscheduler
            | sched_get_priority_max
            | sched_get_priority_min
            | setreuid
            | setregid
            | setresuid
            | setresgid
            | getgroups
            | setgroups
            | personality
            | timer_getoverrun
            | mlock
            | munlock
            | mlockall
            | munlockall
            | shmdt => Ok(0),
            _ => self.missing_call(number),
        }
    }
}
