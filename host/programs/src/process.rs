//! One real process of a machine, and the simulator's end of its line.

use std::{
    collections::VecDeque,
    fs::File,
    io::{self, IoSlice, IoSliceMut, Write},
    mem::MaybeUninit,
    os::fd::{AsRawFd, BorrowedFd, OwnedFd},
    path::PathBuf,
    process::{Command, Stdio},
    sync::OnceLock,
    time::{Duration, Instant},
};

use rustix::{
    fs::{MemfdFlags, memfd_create},
    io::{Errno, retry_on_intr},
    net::{
        AddressFamily, RecvAncillaryBuffer, RecvAncillaryMessage, RecvFlags, SendAncillaryBuffer,
        SendAncillaryMessage, SendFlags, SocketFlags, SocketType, recvmsg, send, sendmsg, socketpair,
        sockopt::{Timeout, set_socket_timeout},
    },
    process::{Pid, getpid, kill_process},
};
use trial_loader::line::{Field, Message, PACKET_SIZE, first_frame};

use crate::{affinity, trunk::children};

const LONG_TURN: Duration = Duration::from_millis(300);

/// A real process that runs under the loader. Dropping it ends it.
pub struct Process {
    id: Pid,
    /// The simulator that ends it. A trunk and its branch leave each other's processes alone.
    pub owner: Option<Pid>,
    line: OwnedFd,
    packet: Vec<u8>,
    received: Vec<u8>,
    /// How much of `received` was read.
    taken: usize,
    /// Descriptors that came with messages.
    descriptors: VecDeque<OwnedFd>,
    /// Where the code of Go begins, if it has any.
    pub go_text: u64,
    /// The real time at which its turn began.
    waiting_since: Instant,
    /// The real CPU to which it was last pinned.
    cpu: Option<usize>,
    /// The CPU time that `take_cpu` has returned.
    counted: Duration,
}

/// A path of the loader. It is a file in memory, so no directory need allow executable files.
fn loader() -> io::Result<PathBuf> {
    static FILE: OnceLock<Result<File, String>> = OnceLock::new();
    let write = || {
        let mut file = File::from(memfd_create("trial-loader", MemfdFlags::CLOEXEC)?);
        file.write_all(trial_loader::LOADER).map(|()| file)
    };
    let file = FILE.get_or_init(|| write().map_err(|error| error.to_string())).as_ref();
    Ok(format!("/proc/self/fd/{}", file.map_err(|error| io::Error::other(error.clone()))?.as_raw_fd()).into())
}

impl Process {
    /// Starts the loader. It waits for its setup.
    pub fn start() -> io::Result<Process> {
        let (line, theirs) =
            socketpair(AddressFamily::UNIX, SocketType::SEQPACKET, SocketFlags::CLOEXEC, None)?;
        let mut command = Command::new(loader()?);
        command.env_clear().stdin(theirs).stdout(Stdio::null()).stderr(Stdio::null());
        Process::adopt(command.spawn()?.id() as i32, line)
    }

    /// Takes over a process that the loader has forked.
    pub fn adopt(id: i32, line: OwnedFd) -> io::Result<Process> {
        let id = Pid::from_raw(id.max(0)).ok_or(io::ErrorKind::InvalidData)?;
        children::note_start(id);
        let process = Process::new(id, Some(getpid()), line);
        set_socket_timeout(&process.line, Timeout::Recv, Some(LONG_TURN))?;
        Ok(process)
    }

    /// A second handle, for orders between turns. Dropping it leaves the process alive.
    pub fn borrowed(&self) -> io::Result<Process> {
        Ok(Process::new(self.id, None, self.line.try_clone()?))
    }

    fn new(id: Pid, owner: Option<Pid>, line: OwnedFd) -> Process {
        Process {
            id,
            owner,
            line,
            packet: vec![0; PACKET_SIZE],
            received: Vec::new(),
            taken: 0,
            descriptors: VecDeque::new(),
            go_text: 0,
            waiting_since: Instant::now(),
            cpu: None,
            counted: Duration::ZERO,
        }
    }

    pub fn begin_turn(&mut self) {
        self.waiting_since = Instant::now();
        if let Some(cpu) = affinity::cpu_for_turn(self.waiting_since)
            && self.cpu.replace(cpu) != Some(cpu)
        {
            affinity::pin(self.real_id(), cpu);
        }
    }

    pub fn send(&mut self, value: &impl Field) -> io::Result<()> {
        let mut frame = Vec::with_capacity(512);
        value.write_frame(&mut frame);
        for packet in frame.chunks(PACKET_SIZE) {
            retry_on_intr(|| send(&self.line, packet, SendFlags::NOSIGNAL))?;
        }
        Ok(())
    }

    /// Sends one byte with a descriptor.
    pub fn send_descriptor(&self, descriptor: BorrowedFd<'_>) -> io::Result<()> {
        let (rights, mut space) = ([descriptor], [MaybeUninit::uninit(); rustix::cmsg_space!(ScmRights(1))]);
        let mut control = SendAncillaryBuffer::new(&mut space);
        control.push(SendAncillaryMessage::ScmRights(&rights));
        retry_on_intr(|| sendmsg(&self.line, &[IoSlice::new(&[0])], &mut control, SendFlags::NOSIGNAL))?;
        Ok(())
    }

    /// Waits for the next message. Fails if `keeps_waiting` says no, which a long turn asks now and then.
    pub fn receive(
        &mut self,
        keeps_waiting: Option<&(dyn Fn() -> bool + Send + Sync)>,
    ) -> io::Result<Message> {
        loop {
            if let Some(mut frame) = first_frame(&self.received[self.taken..]) {
                self.taken += frame.len() + 4;
                return Message::read(&mut frame).ok_or(io::ErrorKind::InvalidData.into());
            }
            if self.waiting_since.elapsed() >= LONG_TURN {
                self.waiting_since = Instant::now();
                if keeps_waiting.is_some_and(|it| !it()) {
                    return Err(io::ErrorKind::Interrupted.into());
                }
            }
            self.received.drain(..std::mem::take(&mut self.taken));
            let mut space = [MaybeUninit::uninit(); rustix::cmsg_space!(ScmRights(1))];
            let mut control = RecvAncillaryBuffer::new(&mut space);
            let parts = &mut [IoSliceMut::new(&mut self.packet)];
            let length = match recvmsg(&self.line, parts, &mut control, RecvFlags::CMSG_CLOEXEC) {
                Err(Errno::AGAIN | Errno::INTR) => continue,
                received => received?.bytes,
            };
            if length == 0 {
                return Err(io::Error::other("its process has ended without a word"));
            }
            self.received.extend_from_slice(&self.packet[..length]);
            for message in control.drain() {
                if let RecvAncillaryMessage::ScmRights(descriptors) = message {
                    self.descriptors.extend(descriptors);
                }
            }
        }
    }

    /// The descriptor that came with the last message.
    pub fn descriptor(&mut self) -> io::Result<OwnedFd> {
        self.descriptors
            .pop_front()
            .ok_or_else(|| io::Error::other("Trial has too many open files: raise `ulimit -n`"))
    }

    pub fn real_id(&self) -> i32 {
        self.id.as_raw_nonzero().get()
    }

    /// A path that leads to one of the process's open files.
    pub fn open_file(&self, descriptor: i32) -> PathBuf {
        format!("/proc/{}/fd/{descriptor}", self.id.as_raw_nonzero()).into()
    }

    /// The real `/proc/PID/maps`.
    pub fn maps(&self) -> String {
        let bytes = std::fs::read(format!("/proc/{}/maps", self.id.as_raw_nonzero()));
        String::from_utf8_lossy(&bytes.unwrap_or_default()).into_owned()
    }

    /// Its CPU time since the last call.
    pub fn take_cpu(&mut self) -> Duration {
        let text = std::fs::read_to_string(format!("/proc/{}/schedstat", self.id.as_raw_nonzero()));
        let all = text.ok().and_then(|it| it.split(' ').next()?.parse().ok());
        let new = Duration::from_nanos(all.unwrap_or(0)).saturating_sub(self.counted);
        self.counted += new;
        new
    }
}

impl Drop for Process {
    /// Its locks and its sockets must be gone before the run goes on.
    fn drop(&mut self) {
        if self.owner == Some(getpid()) {
            let _ = kill_process(self.id, rustix::process::Signal::KILL);
            children::await_end(self.id);
        }
    }
}
