//! Which function carries out which system call. A call that is not listed here never reaches the real kernel.

use super::{
    Process,
    clocks::{from_timeval, span},
    descriptors::Kind,
    files::{CREATES, EMPTIES, NO_FOLLOWING},
    identity,
    kernel::{
        Answer, EINVAL, ENOSYS, EOPNOTSUPP, EPERM, bytes_mut, get, optional, pass, put, real, status, text,
    },
    memory,
    paths::{HERE, path_of},
    polling::milliseconds,
    transfer::Transfer,
    x86_64::nr::*,
};
use crate::line::{Change, Message, NEVER, Trouble, USER};

/// The loader's own call that starts the first program.
pub const START: u64 = 10_000;
/// The loader's own call for a thread that reads the clock in a loop.
pub const SPIN: u64 = 10_001;

#[allow(non_upper_case_globals, reason = "system calls have the names of the manual")]
impl Process {
    /// Whether a call takes time, and another thread may run after it.
    pub(super) fn is_turning_point(&self, number: u64, [descriptor, ..]: [u64; 6]) -> bool {
        match number {
            futex | clone | fork | vfork | wait4 | waitid | kill | sched_yield | SPIN | connect | accept
            | accept4 => true,
            poll | ppoll | select | pselect6 | epoll_wait | epoll_pwait | epoll_pwait2 | rt_sigtimedwait => {
                true
            }
            read | readv | write | writev | sendto | sendmsg | recvfrom | recvmsg => {
                let kind = self.descriptors.kind(descriptor as i32);
                matches!(
                    kind,
                    Kind::Pipe | Kind::Local | Kind::Stream(_) | Kind::Datagrams(_) | Kind::Timer(_)
                )
            }
            _ => false,
        }
    }

    pub(super) fn dispatch(&mut self, number: u64, arguments: [u64; 6]) -> Answer {
        let [a, b, c, d, e, f] = arguments;
        let descriptor = a as i32;
        match number {
            START => self.start(),
            SPIN | sched_yield => Ok(0),

            // Threads and processes.
            futex => self.futex(arguments),
            clone => self.clone_call(),
            fork | vfork => self.fork(),
            execve => self.execve(a, b, c),
            exit => self.end_thread(a),
            exit_group => self.exit((a as i32 & 0xff) << 8),
            wait4 => self.wait4(a as i32, b, c, d),
            waitid => self.waitid(arguments),
            set_tid_address => {
                self.thread().id_address = a;
                Ok(self.thread().id as u64)
            }
            gettid => Ok(self.thread().id as u64),
            getpid => Ok(self.id as u64),
            getppid => self.line.ask(&Message::Parent),
            getpgrp => self.line.ask(&Message::Group { process: 0 }),
            getpgid | getsid => self.line.ask(&Message::Group { process: a as i32 }),
            setpgid => self.line.ask(&Message::SetGroup { process: a as i32, group: b as i32 }),
            setsid => self.line.ask(&Message::SetGroup { process: 0, group: 0 }).and(Ok(self.id as u64)),
            arch_prctl => self.thread().context.control(a, b).then_some(0).ok_or(EINVAL),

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

            // Clocks and timers.
            clock_gettime => self.clock_gettime(a, b),
            clock_getres => answer_with(b, [0_u64, 1]),
            gettimeofday => self.gettimeofday(a, b),
            time => self.time(a),
            nanosleep => self.sleep(1, false, a),
            clock_nanosleep => self.sleep(a, b & 1 != 0, c),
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

            // Descriptors.
            close => self.close(descriptor),
            close_range => self.close_range(a as u32, b as u32, c),
            dup => self.duplicate(descriptor, 0, false),
            dup2 if descriptor == b as i32 => status(descriptor).and(Ok(b)),
            dup2 => self.dup3(descriptor, b as i32, 0),
            dup3 => self.dup3(descriptor, b as i32, c),
            fcntl => self.fcntl(descriptor, b, c),
            flock => self.flock(descriptor, b),
            ioctl => self.ioctl(descriptor, b, c),
            pipe => self.pipe(a, 0),
            pipe2 => self.pipe(a, b),
            eventfd | eventfd2 | epoll_create | epoll_create1 => {
                Ok(self.descriptors.set(pass(number, &arguments)?, Kind::Pipe))
            }
            memfd_create => Ok(self.descriptors.set(pass(number, &arguments)?, Kind::Plain)),

            // Reading, writing and waiting for either.
            read => self.read(descriptor, &Transfer::of(b, c)),
            readv => self.read(descriptor, &Transfer::of_list(b, c)),
            recvfrom => self.read(descriptor, &Transfer { flags: d, name: [e, f], ..Transfer::of(b, c) }),
            recvmsg => self.read(descriptor, &Transfer::of_header(b, c)),
            pread64 | preadv => pass(number, &arguments),
            write => self.write(descriptor, &Transfer::of(b, c)),
            writev => self.write(descriptor, &Transfer::of_list(b, c)),
            sendto => self.write(descriptor, &Transfer { flags: d, name: [e, 0], ..Transfer::of(b, c) }),
            sendmsg => self.write(descriptor, &Transfer::of_header(b, c)),
            sendmmsg => self.sendmmsg(descriptor, b, c, d),
            pwrite64 => self.write_file(descriptor, &Transfer::of(b, c), Some(d)),
            pwritev => self.write_file(descriptor, &Transfer::of_list(b, c), Some(d)),
            sendfile => self.sendfile(descriptor, b as i32, c, d),
            poll => self.poll(a, b, milliseconds(c), 0),
            ppoll => self.poll(a, b, span(c), d),
            select => self.select(a, [b, c, d], optional(e).map_or(NEVER, from_timeval), 0),
            pselect6 => self.select(a, [b, c, d], span(e), optional(f).unwrap_or(0)),
            epoll_wait => self.epoll_wait([a, b, c], milliseconds(d), 0),
            epoll_pwait => self.epoll_wait([a, b, c], milliseconds(d), e),
            epoll_pwait2 => self.epoll_wait([a, b, c], span(d), e),
            epoll_ctl => pass(number, &arguments).inspect(|_| self.scheduler.news += 1),

            // Sockets.
            socket => self.socket(a, b),
            socketpair => self.socketpair(a, b, d),
            bind => self.bind(descriptor, b, c & 0xffff_ffff),
            listen => self.listen(descriptor),
            connect => self.connect(descriptor, b, c & 0xffff_ffff),
            accept => self.accept(descriptor, [b, c], 0),
            accept4 => self.accept(descriptor, [b, c], d),
            shutdown => self.shutdown(descriptor, b),
            getsockname | getpeername => self.name_of(number, descriptor, [b, c]),
            setsockopt => self.setsockopt(arguments),
            getsockopt => self.getsockopt(arguments),

            // Files that are read.
            open => self.open(HERE, a, b, c),
            openat => self.open(a, b, c, d),
            stat => self.stat(HERE, a, b, 0),
            lstat => self.stat(HERE, a, b, NO_FOLLOWING),
            newfstatat => self.stat(a, b, c, d),
            fstat => self.fstat(descriptor, b),
            access => self.access(HERE, a, b),
            faccessat | faccessat2 => self.access(a, b, c),
            statfs => self.access(HERE, a, 0).and_then(|_| self.statfs(b)),
            fstatfs => self.statfs(b),
            readlink => self.readlink(HERE, a, b, c),
            readlinkat => self.readlink(a, b, c, d),
            getdents64 => self.getdents(descriptor, b, c & 0xffff_ffff),
            lseek => self.lseek(descriptor, b, c),
            getcwd => self.getcwd(a, b),
            chdir => self.enter(self.seen_path(HERE, text(a)?)?),
            fchdir => self.enter(self.seen_of(&path_of(a)?)),

            // Files that change.
            creat => self.open(HERE, a, 1 | CREATES | EMPTIES, b),
            truncate => self.truncate(a, b),
            ftruncate => self.ftruncate(descriptor, b),
            fallocate => self.fallocate(descriptor, b, c, d),
            fsync | fdatasync => self.sync(descriptor),
            sync | syncfs => self.sync(-1),
            mkdir => self.change_at(Change::Create, mkdirat, [HERE, a], &[b]),
            mkdirat => self.change_at(Change::Create, mkdirat, [a, b], &[c]),
            mknod => self.change_at(Change::Create, mknodat, [HERE, a], &[b & 0o117777, 0]),
            mknodat => self.change_at(Change::Create, mknodat, [a, b], &[c & 0o117777, 0]),
            unlink => self.change_at(Change::Remove, unlinkat, [HERE, a], &[0]),
            rmdir => self.change_at(Change::Remove, unlinkat, [HERE, a], &[0x200]),
            unlinkat => self.change_at(Change::Remove, unlinkat, [a, b], &[c]),
            rename => self.rename([HERE, a], [HERE, b], 0),
            renameat => self.rename([a, b], [c, d], 0),
            renameat2 => self.rename([a, b], [c, d], e),
            link => self.link([HERE, a], [HERE, b], 0),
            linkat => self.link([a, b], [c, d], e),
            symlink => self.symlink(a, [HERE, b]),
            symlinkat => self.symlink(a, [b, c]),
            chmod => self.change_at(Change::Attributes, fchmodat, [HERE, a], &[b]),
            fchmodat => self.change_at(Change::Attributes, fchmodat, [a, b], &[c]),
            fchmod => self.change_open_file(a, fchmod, &[b]),
            utimensat => self.set_times(a, b, optional(c), d),
            utimes => {
                let stamps = optional::<[[u64; 2]; 2]>(b)
                    .map(|it| it.map(|[seconds, micros]| [seconds, micros * 1000]));
                self.set_times(HERE, a, stamps, 0)
            }
            utime => self.set_times(HERE, a, (b != 0).then(|| get::<[u64; 2]>(b).map(|it| [it, 0])), 0),
            umask => real!(umask, a),

            // These succeed, and have no effect.
            set_robust_list
            | membarrier
            | setrlimit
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
            | msync
            | mlock
            | munlock
            | mlockall
            | munlockall
            | shmdt
            | chown
            | fchown
            | lchown
            | fchownat
            | fadvise64
            | readahead
            | sync_file_range => Ok(0),
            // Programs do without these, as on an older kernel or another file system.
            rseq | clone3 | statx | openat2 | fchmodat2 | copy_file_range | splice | preadv2 | pwritev2
            | io_uring_setup | pidfd_open | pkey_alloc | perf_event_open | mbind | get_mempolicy
            | set_mempolicy | mseal => Err(ENOSYS),
            setxattr | lsetxattr | fsetxattr | getxattr | lgetxattr | fgetxattr | listxattr | llistxattr
            | flistxattr => Err(EOPNOTSUPP),
            _ => {
                self.line.tell(&Message::Trouble { trouble: Trouble::MissingCall { number } });
                Err(ENOSYS)
            }
        }
    }
}

/// Ends a call whose result is a value in the program's memory.
fn answer_with<T>(address: u64, value: T) -> Answer {
    put(address, value);
    Ok(0)
}
