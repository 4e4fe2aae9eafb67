//! The messages about processes, and about System V IPC.

use alloc::vec::Vec;

use super::{Credentials, Field, Message, Order};
use crate::abi::process::{CLD_CONTINUED, CLD_EXITED, CLD_KILLED, CLD_STOPPED, SIGCONT};

/// The id of the process that adopts orphans. It runs no program.
pub const INIT: i32 = 1;
/// The low byte of the wait status of a stopped child.
pub const W_STOPPED: i32 = 0x7f;
/// The wait status of a child that has continued.
pub const W_CONTINUED: i32 = 0xffff;

structs! {
    /// A signal with its origin.
    Signal {
        /// The signal.
        number: i32,
        /// `si_code`.
        code: i32,
        /// `si_pid` or `si_timerid`.
        sender: i32,
        /// `si_uid`.
        user: u32,
        /// `si_status` or `si_value`.
        value: i64,
        /// `si_overrun`.
        overrun: i32,
        /// The thread that it is for, or 0 for any.
        thread: i32,
    }

    /// A row of the machine's process table.
    ProcessRow {
        /// The process id.
        id: i32,
        /// The id of its parent.
        parent: i32,
        /// Its process group.
        group: i32,
        /// Its session.
        session: i32,
        /// The signal that its parent gets when it ends.
        exit_signal: i32,
        /// When it was forked.
        started: u64,
        /// Whether a signal has stopped it.
        is_stopped: bool,
        /// Whether it has ended.
        is_zombie: bool,
        /// Its name when it ended.
        name: Vec<u8>,
        /// What it and its children had used when it ended.
        usage: Usage,
        /// Its user, groups and capabilities.
        credentials: Credentials,
    }

    /// What `getrusage` counts.
    Usage {
        /// CPU time.
        time: u64,
        /// Resident bytes.
        memory: u64,
    }

    /// How a thread wants to be scheduled. It reads back, but the seed alone orders threads.
    Scheduling {
        /// The nice value.
        nice: i32,
        /// The policy, with `SCHED_RESET_ON_FORK`.
        policy: i32,
        /// The value of `ioprio_set`.
        io_priority: i32,
        /// The mode of `set_mempolicy`.
        numa_policy: i32,
        /// The CPUs of its affinity. Empty for all.
        cpus: Vec<u32>,
    }

    /// Bytes of a process's memory.
    Patch {
        /// Where they begin.
        address: u64,
        /// The bytes.
        bytes: Vec<u8>,
    }

    /// `struct sembuf`.
    SemaphoreOperation {
        /// `sem_num`.
        index: u16,
        /// `sem_op`.
        change: i32,
        /// `sem_flg`.
        flags: u32,
    }

    /// What `IPC_STAT` tells. Times are seconds since 1970.
    IpcStatus {
        /// The key.
        key: i32,
        /// The permissions, and `SHM_DEST`.
        mode: u32,
        /// The bytes of a segment, the semaphores of a set, or the capacity of a queue.
        size: u64,
        /// The attachments of a segment, or the messages of a queue.
        count: u64,
        /// The bytes in a queue.
        queued: u64,
        /// The last `shmat`, `semop` or `msgsnd`.
        used: u64,
        /// The last `shmdt` or `msgrcv`.
        released: u64,
        /// The creation, or the last change by a control call.
        changed: u64,
        /// The creator of a segment, or the last sender.
        first_process: i32,
        /// The last process that has attached, detached or received.
        last_process: i32,
        /// The real path of a segment's memory.
        path: Vec<u8>,
    }
}

enums! {
    /// What a process tells or asks the simulator about processes. A `process` is as in `kill` and `wait4`.
    ProcessMessage {
        /// The process has a child, or a sibling. Its line comes with the message. The result is its id.
        0 Fork { real_id: i32, exit_signal: i32, is_sibling: bool, limit: u64 },
        /// Sends a signal to other processes. The result is 1 if the sender is meant, too.
        1 Kill { process: i32, signal: Signal },
        /// `waitid`, without blocking. The reply has the child or 0, its status, and its `Usage`.
        2 Wait { process: i32, options: u32 },
        /// Asks for rows of the process table.
        3 Rows { process: i32 },
        /// Asks for the id of a new thread.
        30 NewThread,
        /// The process wakes a shared futex at this offset in its page. No reply.
        31 FutexWake { offset: u64 },
        /// `setpgid`.
        4 SetGroup { process: i32, group: i32 },
        /// `setsid`.
        5 NewSession,
        /// A signal stops the process after this turn.
        6 Stop { signal: i32 },
        /// Asks another process. The reply has its answer.
        7 Ask { process: i32, question: Question },
        /// Ends a turn that had a question. No reply.
        8 Answer { error: i32, data: Vec<u8> },
        /// Asks what a child of `vfork` has written. `EAGAIN` until it executes a program or ends.
        9 AwaitVfork { child: i32 },
        /// A child of `vfork` lets its parent go on. No reply.
        10 EndVfork { written: Vec<Patch> },
        /// The process has executed a program. No reply.
        11 Executed,
        /// The process is about to end. No reply.
        12 Ending { name: Vec<u8>, usage: Usage },
        /// Whether its children leave no zombies. No reply.
        13 Reaps { at_once: bool },
        /// `PR_SET_CHILD_SUBREAPER` and `PR_SET_PDEATHSIG`. No reply.
        14 Orphans { is_subreaper: bool, death_signal: i32 },
        /// A timerfd that other processes may have was set, or has expired. No reply.
        15 Timer { id: u64, due: u64, interval: u64 },
        /// Asks for the seed of the machine's start, its CPU time since then, and the last process id.
        16 Boot,
        /// About a System V object.
        17 Ipc { kind: IpcKind, id: i32, request: IpcRequest },
        /// The segments that the process has attached now. No reply.
        18 Attached { segments: Vec<i32> },
        /// Its credentials have changed. No reply.
        19 Becomes { credentials: Credentials },
    }

    /// What a process learns at the start of a turn.
    Notice {
        /// See `ProcessMessage::Timer`.
        0 Timer { id: u64, due: u64, interval: u64 },
        /// A process has ended.
        1 Ended { process: i32 },
        /// A new seed for the order of its threads and for its random bytes.
        9 Reseed { seed: u64 },
        /// The turn is only for this question. The program does not run, and no time passes.
        2 Asked { question: Question },
        /// See `ProcessMessage::FutexWake`.
        3 FutexWake { offset: u64 },
        /// The turn is only for this order.
        4 Ordered { order: Order },
    }

    /// What only a process itself knows. A list has a new value, or is empty. The answer is the old value.
    Question {
        /// A path below its directory in `/proc`.
        0 Proc { path: Vec<u8> },
        /// The soft and the hard limit of a resource.
        1 Limit { resource: u64, new: Vec<u64> },
        /// The scheduling of a thread.
        2 Scheduling { thread: i32, new: Vec<Scheduling> },
    }

    /// The kinds of System V objects.
    IpcKind {
        /// Shared memory.
        0 Segment,
        /// A set of semaphores.
        1 Semaphores,
        /// A message queue.
        2 Queue,
    }

    /// A call about a System V object. `EINPROGRESS` says that it blocks.
    IpcRequest {
        /// `shmget`, `semget` or `msgget`. The id is the key.
        0 Get { size: u64, flags: u32 },
        /// `IPC_STAT`.
        1 Status,
        /// `IPC_SET`.
        2 Set { mode: u32, capacity: u64 },
        /// `IPC_RMID`.
        3 Remove,
        /// The other commands of `semctl`.
        4 Control { command: i32, index: i32, values: Vec<u16> },
        /// `semop`. The thread repeats it while it blocks.
        5 Operate { thread: i32, operations: Vec<SemaphoreOperation> },
        /// A blocked `semop` is interrupted, or has timed out.
        6 Cancel { thread: i32 },
        /// `msgsnd`.
        7 Send { tag: i64, bytes: Vec<u8> },
        /// `msgrcv`. The reply has the type and the bytes.
        8 Receive { tag: i64, room: u64, flags: u32 },
    }

    /// What is at a path below `/proc` of another process.
    RemoteEntry {
        /// A file.
        0 File { bytes: Vec<u8> },
        /// A directory.
        1 Directory { names: Vec<Vec<u8>> },
        /// A symlink.
        2 Link { target: Vec<u8> },
    }
}

impl Signal {
    /// The signal about a child that has this wait status.
    pub fn of_child(number: i32, child: i32, status: i32) -> Signal {
        let (code, value) = match status & W_STOPPED {
            _ if status == W_CONTINUED => (CLD_CONTINUED, SIGCONT),
            0 => (CLD_EXITED, status >> 8),
            W_STOPPED => (CLD_STOPPED, status >> 8),
            signal => (CLD_KILLED, signal),
        };
        Signal { number, code, sender: child, value: value.into(), ..Signal::default() }
    }
}

/// A value as the `data` of a reply or an answer.
pub fn to_data(value: &impl Field) -> Vec<u8> {
    let mut data = Vec::new();
    value.write(&mut data);
    data
}

impl From<ProcessMessage> for Message {
    fn from(message: ProcessMessage) -> Message {
        Message::OfProcesses { message }
    }
}
