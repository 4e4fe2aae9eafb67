//! The calls that send a signal, and those that take one without a handler.

use alloc::vec::Vec;

use super::{
    counters, ensure,
    signals::{Siginfo, bit, blockable},
};
use crate::{
    abi::{errno::*, process::*},
    line::{NEVER, ProcessMessage, Signal},
    program::{
        Process,
        clocks::{Timespec, timeout},
        io::{descriptors::Kind, transfer::Transfer},
        kernel::Answer,
        user::{Pod, UserPtr, bytes_of},
    },
};

pod! {
    struct SignalfdSiginfo {
        ssi_signo: i32, ssi_errno: i32, ssi_code: i32, ssi_pid: i32, ssi_uid: u32, ssi_fd: i32, ssi_tid: i32,
        ssi_band: u32, ssi_overrun: i32, ssi_trapno: u32, ssi_status: i32, ssi_int: i32, ssi_ptr: i64, rest: [u64; 9],
    }
}

impl SignalfdSiginfo {
    fn of(signal: &Signal) -> SignalfdSiginfo {
        let mut it = SignalfdSiginfo { ssi_signo: signal.number, ssi_code: signal.code, ..Self::default() };
        match signal.code {
            SI_TIMER => (it.ssi_tid, it.ssi_overrun) = (signal.sender, signal.overrun),
            _ => (it.ssi_pid, it.ssi_uid) = (signal.sender, Siginfo::of(signal).si_uid),
        }
        match signal.code {
            ..SI_USER => (it.ssi_int, it.ssi_ptr) = (signal.value as i32, signal.value),
            _ => it.ssi_status = signal.value as i32,
        }
        it
    }
}

impl Process {
    fn send_signal(&mut self, process: i32, signal: Signal) -> Answer {
        ensure((0..=_NSIG).contains(&signal.number), EINVAL)?;
        let signal = Signal { user: self.credentials.user.real, ..signal };
        // The simulator sends it to the others, and says whether this process is meant, too.
        let is_meant = self.is_own(process)
            || self.line.ask(ProcessMessage::Kill { process, signal: signal.clone() })? == 1;
        if is_meant && signal.number != 0 {
            let has_room = (self.signals.pending.len() as u64) < self.limit(RLIMIT_SIGPENDING);
            ensure(has_room || signal.number < SIGRTMIN || signal.code == SI_USER, EAGAIN)?;
            self.post(None, signal);
        }
        Ok(0)
    }

    /// Whether an id is that of this process, or of one of its threads.
    pub(super) fn is_own(&self, id: i32) -> bool {
        id == self.id || self.threads.iter().any(|thread| thread.id == id)
    }

    pub fn kill(&mut self, process: i32, number: i32) -> Answer {
        self.send_signal(process, Signal { number, sender: self.id, ..Signal::default() })
    }

    fn check_thread(&mut self, process: i32, thread: i32) -> Answer {
        ensure(process > 0 && thread > 0, EINVAL)?;
        ensure(process == thread || self.scheduling_in(process, thread, None).is_ok(), ESRCH)
    }

    pub(super) fn tgkill(&mut self, process: i32, thread: i32, number: i32) -> Answer {
        self.check_thread(process, thread)?;
        self.send_signal(
            process,
            Signal { number, code: SI_TKILL, sender: self.id, thread, ..Signal::default() },
        )
    }

    pub(super) fn sigqueue(
        &mut self,
        process: i32,
        thread: Option<i32>,
        number: i32,
        info: UserPtr<Siginfo>,
    ) -> Answer {
        let Siginfo { si_code: code, si_pid: sender, si_value: value, .. } = info.read()?;
        ensure(code < SI_USER && code != SI_TKILL || thread.unwrap_or(process) == self.thread().id, EPERM)?;
        thread.map_or(ensure(process > 0, ESRCH), |thread| self.check_thread(process, thread))?;
        self.send_signal(
            process,
            Signal { number, code, sender, value, thread: thread.unwrap_or(0), ..Signal::default() },
        )
    }

    pub(super) fn pidfd_send_signal(
        &mut self,
        descriptor: i32,
        number: i32,
        info: UserPtr<Siginfo>,
        flags: u32,
    ) -> Answer {
        ensure(flags == 0, EINVAL)?;
        let process = match self.descriptors.kind(descriptor) {
            Kind::Pidfd(process) => process,
            _ => {
                let path = self.descriptor_path(descriptor)?;
                str::from_utf8(&path)
                    .ok()
                    .and_then(|it| it.strip_prefix("/proc/")?.parse().ok())
                    .ok_or(EBADF)?
            }
        };
        if info.is_null() { self.kill(process, number) } else { self.sigqueue(process, None, number, info) }
    }

    pub(super) fn sigpending(&mut self, to: UserPtr, size: u64) -> Answer {
        let thread = &self.threads[self.current];
        let set = (self.signals.pending_for(0) | self.signals.pending_for(thread.id)) & thread.mask;
        to.write_all(set.as_bytes().get(..size as usize).ok_or(EINVAL)?).and(Ok(0))
    }

    fn take_signal_of(&mut self, set: u64) -> Option<Signal> {
        let id = self.thread().id;
        let at = self
            .signals
            .pending
            .iter()
            .position(|it| [0, id].contains(&it.thread) && set & bit(it.number) != 0)?;
        Some(self.take_signal(at))
    }

    pub(super) fn sigtimedwait(
        &mut self,
        set: UserPtr<u64>,
        info: UserPtr<Siginfo>,
        time: UserPtr<Timespec>,
    ) -> Answer {
        let (set, time) = (blockable(set.read()?), timeout(time)?);
        self.call().awaited = set;
        match self.take_signal_of(set) {
            Some(signal) => info.write_optional(Siginfo::of(&signal)).and(Ok(signal.number as u64)),
            None => self.wait_until(self.clock.now.saturating_add(time), Err(EAGAIN)),
        }
    }

    pub(super) fn signalfd(&mut self, descriptor: i32, set: UserPtr<u64>, flags: u32) -> Answer {
        let kind = Kind::Signals(blockable(set.read()?));
        let descriptor = match self.descriptors.kind(descriptor) {
            _ if descriptor == -1 => counters::create(flags.into())?,
            Kind::Signals(_) => descriptor as u64,
            _ => return counters::is_blocking(descriptor).and(Err(EINVAL)),
        };
        let is_shared = self.descriptors.is_shared(descriptor as i32);
        self.descriptors.set(descriptor, kind);
        if is_shared {
            self.descriptors.share(descriptor);
        }
        self.signals.has_descriptor = true;
        self.update_signal_descriptors();
        Ok(descriptor)
    }

    pub fn read_signal(&mut self, descriptor: i32, set: u64, to: &Transfer) -> Answer {
        let room = to.length() as usize / size_of::<SignalfdSiginfo>();
        ensure(room > 0, EINVAL)?;
        let taken: Vec<_> =
            (0..room).map_while(|_| self.take_signal_of(set)).map(|it| SignalfdSiginfo::of(&it)).collect();
        if taken.is_empty() {
            return self
                .wait_for_news(if counters::is_blocking(descriptor)? { NEVER } else { 0 }, Err(EAGAIN));
        }
        to.scatter(bytes_of(&taken))
    }

    /// A signalfd is readable while one of its signals is pending for the process that has the turn.
    pub(super) fn update_signal_descriptors(&mut self) {
        if !self.signals.has_descriptor {
            return;
        }
        let pending = self.signals.pending.iter().fold(0, |set, it| set | bit(it.number));
        let was_readable = core::mem::take(&mut self.signals.has_readable_descriptor);
        for (descriptor, kind) in self.descriptors.all() {
            match kind {
                Kind::Signals(set) if pending & set != 0 => {
                    counters::add(descriptor, 1);
                    self.signals.has_readable_descriptor = true;
                    self.scheduler.news += 1;
                }
                Kind::Signals(_) if was_readable || self.descriptors.is_shared(descriptor) => {
                    counters::clear(descriptor)
                }
                _ => {}
            }
        }
    }
}
