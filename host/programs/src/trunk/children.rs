//! The real processes of a branch: the fork of the simulator, and the reaping of its children.
//!
//! The copies of the trunk's programs, and all that they fork, are children of the trunk. So the branch tells a thread of
//! the trunk of each process that starts or ends. That thread also ends those which outlive the branch. If the trunk is a
//! branch itself, the thread passes all of this on, because the copies are then children of the first trunk.

#![allow(unsafe_code, reason = "neither std nor rustix has `fork`, `_exit` and `wait4`")]

use std::{
    collections::BTreeSet,
    io::{self, Read, Write},
    os::unix::net::UnixStream,
    sync::{
        Arc, Barrier, Mutex, MutexGuard, PoisonError,
        atomic::{AtomicU32, Ordering},
    },
    thread::{self, JoinHandle},
    time::Duration,
};

use rustix::process::{
    Pid, Signal, WaitId, WaitIdOptions, getpid, getppid, kill_process, set_child_subreaper,
    set_parent_process_death_signal, waitid,
};

use super::{Branch, Forked, RunningBranch};
use crate::process::Process;

/// In a branch, the line to the trunk's thread. It carries the id of a new process, or the negated id of a killed one.
static REAPER: Mutex<Option<UnixStream>> = Mutex::new(None);
static DEPTH: AtomicU32 = AtomicU32::new(0);

/// That of the real kernel, and so of all programs.
pub fn page_size() -> u64 {
    // SAFETY: it takes no pointer.
    unsafe { libc::sysconf(libc::_SC_PAGESIZE) as u64 }
}

/// How many forks lie between this process and the first trunk.
pub fn depth() -> u32 {
    DEPTH.load(Ordering::Relaxed)
}

/// Only branches lock it. In the first trunk, another thread could hold it during a fork.
fn reaper() -> Option<MutexGuard<'static, Option<UnixStream>>> {
    (depth() > 0).then(|| REAPER.lock().unwrap_or_else(PoisonError::into_inner))
}

pub fn note_start(id: Pid) {
    tell_reaper(id.as_raw_pid());
}

/// Returns when a killed process is gone, even if it is a child of the trunk.
pub fn await_end(id: Pid) {
    reap(id);
    tell_reaper(-id.as_raw_pid());
}

fn tell_reaper(number: i32) {
    if let Some(Some(line)) = reaper().as_deref_mut()
        && line.write_all(&number.to_ne_bytes()).and_then(|()| line.read_exact(&mut [0])).is_err()
    {
        exit();
    }
}

/// Forks the simulator. `processes` belong to the branch afterwards.
pub(super) fn fork<'a>(processes: impl Iterator<Item = &'a mut Process>) -> io::Result<Forked> {
    let (trunk, results, ids) = (getpid(), UnixStream::pair()?, UnixStream::pair()?);
    set_child_subreaper(Some(trunk))?;
    // SAFETY: the child never resumes another thread. What such a thread was changing stays behind its lock.
    let forked = unsafe { libc::fork() };
    if forked < 0 {
        return Err(io::Error::last_os_error());
    }
    let Some(branch) = Pid::from_raw(forked) else {
        if set_parent_process_death_signal(Some(Signal::KILL)).is_err() || getppid() != Some(trunk) {
            exit();
        }
        // Ctrl-C in a terminal is for the trunk.
        let _ = rustix::process::setpgid(None, None);
        processes.for_each(|it| it.owner = Some(getpid()));
        DEPTH.fetch_add(1, Ordering::Relaxed);
        *reaper().expect("this is a branch") = Some(ids.1);
        return Ok(Forked::Branch(Branch { line: results.1, _exit: ExitOnDrop }));
    };
    note_start(branch);
    let processes: Vec<_> = processes.collect();
    let living = processes.iter().map(|it| it.real_id()).collect();
    // A thread that starts holds locks of the allocator, and the next fork may follow at once.
    let started = Arc::new(Barrier::new(2));
    let own = started.clone();
    let reaper = thread::Builder::new().spawn(move || {
        own.wait();
        serve(branch, ids.0, living)
    });
    let reaper = reaper.inspect_err(|_| _ = kill_and_reap(branch))?;
    started.wait();
    processes.into_iter().for_each(|it| it.owner = Some(branch));
    Ok(Forked::Trunk(RunningBranch { line: results.0, children: Children(Some((branch, reaper))) }))
}

/// Reaps processes until all of the branch's are gone. Returns their CPU time.
fn serve(branch: Pid, mut line: UnixStream, mut living: BTreeSet<i32>) -> Duration {
    let (mut time, mut number) = (Duration::ZERO, [0; 4]);
    let end = |id: i32| {
        let time = Pid::from_raw(id).map_or(Duration::ZERO, kill_and_reap);
        tell_reaper(-id);
        time
    };
    while line.read_exact(&mut number).is_ok() {
        match i32::from_ne_bytes(number) {
            id @ 0.. => {
                living.insert(id);
                tell_reaper(id);
            }
            negated => time += living.take(&-negated).map_or(Duration::ZERO, end),
        }
        let _ = line.write_all(&[0]);
    }
    // Its own children become the trunk's only when it is a zombie.
    let _ = rustix::io::retry_on_intr(|| {
        waitid(WaitId::Pid(branch), WaitIdOptions::EXITED | WaitIdOptions::NOWAIT)
    });
    time + living.into_iter().map(end).sum()
}

/// A branch and the thread that serves it. Dropping the value ends both.
pub(super) struct Children(Option<(Pid, JoinHandle<Duration>)>);

impl Children {
    /// Returns the CPU time of all processes of the branch.
    pub fn end(&mut self) -> Duration {
        let Some((branch, reaper)) = self.0.take() else { return Duration::ZERO };
        let _ = kill_process(branch, Signal::KILL);
        let time = reaper.join().unwrap_or_default() + reap(branch);
        tell_reaper(-branch.as_raw_pid());
        time
    }
}

impl Drop for Children {
    fn drop(&mut self) {
        self.end();
    }
}

/// Does nothing unless the process is a child. The id of any other may have been reused.
fn kill_and_reap(id: Pid) -> Duration {
    let options = WaitIdOptions::EXITED | WaitIdOptions::NOHANG | WaitIdOptions::NOWAIT;
    waitid(WaitId::Pid(id), options)
        .and_then(|_| kill_process(id, Signal::KILL))
        .map_or(Duration::ZERO, |()| reap(id))
}

/// Waits for a child. Returns its CPU time, with that of the children which it has reaped.
fn reap(id: Pid) -> Duration {
    // SAFETY: `rusage` has only numbers, and `wait4` writes nothing else.
    let usage = unsafe {
        let mut usage: libc::rusage = std::mem::zeroed();
        while libc::wait4(id.as_raw_pid(), std::ptr::null_mut(), 0, &mut usage) < 0
            && io::Error::last_os_error().kind() == io::ErrorKind::Interrupted
        {}
        usage
    };
    [usage.ru_utime, usage.ru_stime]
        .iter()
        .map(|it| Duration::new(it.tv_sec as u64, it.tv_usec as u32 * 1000))
        .sum()
}

pub(super) fn exit() -> ! {
    // SAFETY: it has no precondition.
    unsafe { libc::_exit(0) }
}

pub(super) struct ExitOnDrop;

impl Drop for ExitOnDrop {
    fn drop(&mut self) {
        exit();
    }
}
