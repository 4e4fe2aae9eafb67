//! The System V objects of a machine: shared memory, semaphores and message queues. They end when the machine stops.

use std::{
    collections::{BTreeMap, BTreeSet},
    os::fd::{AsRawFd, OwnedFd},
    time::Duration,
};

use rustix::{
    fs::{MemfdFlags, Mode, ftruncate, memfd_create},
    io::Errno,
};
use trial_loader::{
    abi::process::*,
    line::{IpcKind, IpcRequest, IpcStatus, Reply, SemaphoreOperation, Turn, to_data},
};

#[derive(Default)]
pub(super) struct Ipc {
    objects: BTreeMap<i32, Object>,
    last_id: i32,
    /// The segments of each process.
    attached: BTreeMap<i32, Vec<i32>>,
    /// The processes that wait for a change.
    pub blocked: BTreeSet<i32>,
    /// The results of blocked `semop` calls, by process and thread.
    results: Results,
}

type Results = BTreeMap<(i32, i32), Result<(), Errno>>;

struct Object {
    kind: IpcKind,
    status: IpcStatus,
    _memory: Option<OwnedFd>,
    set: SemaphoreSet,
    messages: Vec<(i64, Vec<u8>)>,
}

fn seconds(turn: &Turn) -> u64 {
    Duration::from_nanos(turn.now.wrapping_add(turn.wall_offset)).as_secs()
}

impl Ipc {
    pub fn segment_paths(&self) -> impl Iterator<Item = &std::path::Path> {
        let segments = self.objects.values().filter(|it| it.kind == IpcKind::Segment);
        segments.map(|it| crate::files::as_path(&it.status.path))
    }

    pub fn handle(
        &mut self,
        turn: &Turn,
        kind: IpcKind,
        id: i32,
        request: IpcRequest,
    ) -> Result<Reply, Errno> {
        let answer = match request {
            IpcRequest::Get { size, flags } => {
                self.get(turn, kind, id, size, flags).map(|id| (id.into(), Vec::new()))
            }
            IpcRequest::Operate { thread, .. } if self.results.contains_key(&(turn.process, thread)) => {
                self.results.remove(&(turn.process, thread)).transpose().map(|_| Default::default())
            }
            request => self.apply(turn, &kind, id, request),
        };
        if answer == Err(Errno::INPROGRESS) {
            self.blocked.insert(turn.process);
        }
        self.sweep();
        answer.map(|(result, data)| Reply { result, data, ..Reply::default() })
    }

    fn get(&mut self, turn: &Turn, kind: IpcKind, key: i32, size: u64, flags: u32) -> Result<i32, Errno> {
        match self
            .objects
            .iter()
            .find(|(_, it)| key != IPC_PRIVATE && it.kind == kind && it.status.key == key)
        {
            Some(_) if flags & IPC_CREAT != 0 && flags & IPC_EXCL != 0 => return Err(Errno::EXIST),
            Some((_, it)) if size > it.status.size => return Err(Errno::INVAL),
            Some((id, it)) => return it.permits(Mode::from_bits_truncate(flags) & Mode::RWXU).and(Ok(*id)),
            None if key != IPC_PRIVATE && flags & IPC_CREAT == 0 => return Err(Errno::NOENT),
            None if self.objects.len() >= SHMMNI => return Err(Errno::NOSPC),
            None => {}
        }
        let mut status =
            IpcStatus { key, mode: flags & 0o777, size, changed: seconds(turn), ..Default::default() };
        let (mut memory, mut set) = (None, SemaphoreSet::default());
        match kind {
            IpcKind::Queue => status.size = MSGMNB,
            IpcKind::Semaphores if (1..=SEMMSL).contains(&size) => {
                set.semaphores.resize(size as usize, Semaphore::default());
            }
            IpcKind::Segment if size > 0 => {
                let file = memory.insert(memfd_create("trial-segment", MemfdFlags::CLOEXEC)?);
                ftruncate(&file, size)?;
                status.path = format!("/proc/{}/fd/{}", std::process::id(), file.as_raw_fd()).into();
                status.first_process = turn.process;
            }
            _ => return Err(Errno::INVAL),
        }
        self.last_id += 1;
        self.objects
            .insert(self.last_id, Object { kind, status, _memory: memory, set, messages: Vec::new() });
        Ok(self.last_id)
    }

    fn apply(
        &mut self,
        turn: &Turn,
        kind: &IpcKind,
        id: i32,
        request: IpcRequest,
    ) -> Result<(i64, Vec<u8>), Errno> {
        let it = self.objects.get_mut(&id).filter(|it| it.kind == *kind).ok_or(Errno::INVAL)?;
        let (process, now) = (turn.process, seconds(turn));
        it.permits(match &request {
            IpcRequest::Set { .. } | IpcRequest::Remove | IpcRequest::Cancel { .. } => Mode::empty(),
            IpcRequest::Send { .. } | IpcRequest::Control { command: SETVAL | SETALL, .. } => Mode::WUSR,
            IpcRequest::Operate { operations, .. } if operations.iter().any(|it| it.change != 0) => {
                Mode::WUSR
            }
            _ => Mode::RUSR,
        })?;
        let status = &mut it.status;
        match request {
            IpcRequest::Get { .. } | IpcRequest::Status => return Ok((0, to_data(status))),
            IpcRequest::Set { mode, capacity } => {
                if *kind == IpcKind::Queue {
                    status.size = Some(capacity).filter(|it| *it <= MSGMNB).ok_or(Errno::PERM)?;
                }
                (status.mode, status.changed) = (status.mode & SHM_DEST | mode & 0o777, now);
            }
            IpcRequest::Remove => (status.key, status.mode) = (IPC_PRIVATE, status.mode | SHM_DEST),
            IpcRequest::Control { command: SETVAL | SETALL, index, values } => {
                let rest = it.set.semaphores.get_mut(index as usize..).filter(|it| !it.is_empty());
                for (semaphore, value) in rest.ok_or(Errno::INVAL)?.iter_mut().zip(values) {
                    *semaphore = Semaphore { value: value.into(), process, undo: BTreeMap::new() };
                }
                status.changed = now;
            }
            IpcRequest::Control { command: GETALL, .. } => {
                return Ok((
                    0,
                    it.set.semaphores.iter().flat_map(|it| (it.value as u16).to_ne_bytes()).collect(),
                ));
            }
            IpcRequest::Control { command, index, .. } => {
                return Ok((it.set.read(command, index)?.into(), Vec::new()));
            }
            IpcRequest::Operate { thread, operations } => {
                it.set.operate((process, thread), operations)?;
                status.used = now;
            }
            IpcRequest::Cancel { thread } => it.set.waiters.retain(|it| it.0 != (process, thread)),
            IpcRequest::Send { bytes, .. }
                if (status.queued + bytes.len() as u64).max(status.count + 1) > status.size =>
            {
                return Err(Errno::INPROGRESS);
            }
            IpcRequest::Send { tag, bytes } => {
                (status.queued, status.count) = (status.queued + bytes.len() as u64, status.count + 1);
                (status.used, status.first_process) = (now, process);
                it.messages.push((tag, bytes));
            }
            IpcRequest::Receive { tag, room, flags } => {
                let mut all = it.messages.iter().enumerate();
                let found = match tag {
                    0 => all.next(),
                    1.. => all.find(|(_, it)| (it.0 == tag) == (flags & MSG_EXCEPT == 0)),
                    _ => all.filter(|(_, it)| -it.0 >= tag).min_by_key(|(_, it)| it.0),
                };
                let (at, (_, bytes)) = found.ok_or(Errno::INPROGRESS)?;
                if bytes.len() as u64 > room && flags & MSG_NOERROR == 0 {
                    return Err(Errno::TOOBIG);
                }
                (status.queued, status.count) = (status.queued - bytes.len() as u64, status.count - 1);
                (status.released, status.last_process) = (now, process);
                return Ok(it.messages.remove(at));
            }
        }
        Ok(Default::default())
    }

    pub fn attach(&mut self, turn: &Turn, segments: Vec<i32>) {
        let before = self.attached.insert(turn.process, segments.clone()).unwrap_or_default();
        for (id, Object { status, .. }) in &mut self.objects {
            let [before, after] = [&before, &segments].map(|all| all.iter().filter(|it| *it == id).count());
            if before != after {
                *(if after > before { &mut status.used } else { &mut status.released }) = seconds(turn);
                status.last_process = turn.process;
            }
        }
        self.sweep();
    }

    pub fn inherit(&mut self, parent: i32, child: i32) {
        self.attached.extend(self.attached.get(&parent).map(|it| (child, it.clone())));
        self.sweep();
    }

    /// A process has ended.
    pub fn release(&mut self, process: i32) {
        self.attached.remove(&process);
        self.results.retain(|waiter, _| waiter.0 != process);
        for Object { set, .. } in self.objects.values_mut() {
            set.waiters.retain(|(waiter, _)| waiter.0 != process);
            for it in &mut set.semaphores {
                it.value = (it.value + it.undo.remove(&process).unwrap_or(0)).clamp(0, SEMVMX);
            }
        }
        self.sweep();
    }

    /// Counts attachments, completes blocked operations, and drops what is removed and not attached.
    fn sweep(&mut self) {
        self.objects.retain(|id, it| {
            it.set.complete(&mut self.results);
            let attachments = self.attached.values().flatten().filter(|it| *it == id).count();
            if it.kind == IpcKind::Segment {
                it.status.count = attachments as u64;
            }
            it.status.mode & SHM_DEST == 0 || attachments > 0
        });
    }
}

impl Object {
    fn permits(&self, wanted: Mode) -> Result<(), Errno> {
        Mode::from_bits_truncate(self.status.mode).contains(wanted).then_some(()).ok_or(Errno::ACCESS)
    }
}

#[derive(Default)]
struct SemaphoreSet {
    semaphores: Vec<Semaphore>,
    /// The blocked calls in their order, each with its process and thread.
    waiters: Vec<((i32, i32), Vec<SemaphoreOperation>)>,
}

#[derive(Clone, Default)]
struct Semaphore {
    value: i32,
    /// The process that has changed it last.
    process: i32,
    /// What the end of each process adds.
    undo: BTreeMap<i32, i32>,
}

impl SemaphoreSet {
    /// The first operation that cannot be done now, and the error of the call.
    fn obstacle<'a>(&self, operations: &'a [SemaphoreOperation]) -> Option<(&'a SemaphoreOperation, Errno)> {
        let mut values = BTreeMap::new();
        operations.iter().find_map(|it| {
            let value = values.entry(it.index).or_insert(self.semaphores[usize::from(it.index)].value);
            *value += it.change;
            if *value < 0 || it.change == 0 && *value != 0 {
                return Some((it, if it.flags & IPC_NOWAIT != 0 { Errno::AGAIN } else { Errno::INPROGRESS }));
            }
            (*value > SEMVMX).then_some((it, Errno::RANGE))
        })
    }

    /// Does all operations, or none.
    fn operate(&mut self, caller: (i32, i32), operations: Vec<SemaphoreOperation>) -> Result<(), Errno> {
        if operations.iter().any(|it| usize::from(it.index) >= self.semaphores.len()) {
            return Err(Errno::FBIG);
        }
        if let Some((_, error)) = self.obstacle(&operations) {
            if error == Errno::INPROGRESS && self.waiters.iter().all(|it| it.0 != caller) {
                self.waiters.push((caller, operations));
            }
            return Err(error);
        }
        for it in operations {
            let semaphore = &mut self.semaphores[usize::from(it.index)];
            (semaphore.value, semaphore.process) = (semaphore.value + it.change, caller.0);
            if it.flags & SEM_UNDO != 0 {
                let undo = semaphore.undo.entry(caller.0).or_default();
                *undo = (*undo - it.change).clamp(-SEMVMX, SEMVMX);
            }
        }
        Ok(())
    }

    fn complete(&mut self, results: &mut Results) {
        while let Some(at) =
            self.waiters.iter().position(|it| self.obstacle(&it.1).is_none_or(|it| it.1 != Errno::INPROGRESS))
        {
            let (waiter, operations) = self.waiters.remove(at);
            results.insert(waiter, self.operate(waiter, operations));
        }
    }

    fn read(&self, command: i32, index: i32) -> Result<i32, Errno> {
        let semaphore = self.semaphores.get(index as usize).ok_or(Errno::INVAL)?;
        let obstacles = self.waiters.iter().filter_map(|it| self.obstacle(&it.1));
        let here = obstacles.filter(|(it, _)| i32::from(it.index) == index);
        Ok(match command {
            GETVAL => semaphore.value,
            GETPID => semaphore.process,
            _ => here.filter(|(it, _)| (it.change == 0) == (command == GETZCNT)).count() as i32,
        })
    }
}
