//! The process's part in a branch of the run: a fork with all threads, and the contents of pipes.

use alloc::{format, vec, vec::Vec};

use super::{
    Process,
    descriptors::{Temporary, line, socket_pair},
    files::replace_real,
    io::receive_descriptors,
    kernel::{Answer, Argument, EAGAIN, Stop, await_events, pass, syscall},
    process::limits::with_spare_descriptors,
    simulator::{end, send_at_once},
    user::page_size,
};
use crate::{
    abi::{
        files::O_RDWR,
        io::{F_SETPIPE_SZ, O_NONBLOCK, SOCK_SEQPACKET, SPLICE_F_NONBLOCK},
        process::{
            CLONE_PARENT, MADV_DOFORK, MADV_DONTFORK, MADV_KEEPONFORK, MADV_WIPEONFORK, POLLIN, SIGCHLD,
        },
    },
    line::{BUFFER, BranchOrder, Message, PipeBuffer, Reply, to_data},
};

impl Process {
    pub fn obey_for_branch(&mut self, order: &BranchOrder) {
        let (mut data, mut new_line) = (Vec::new(), None);
        let answer = with_spare_descriptors(|| match order {
            BranchOrder::Line => Ok(line() as u64),
            BranchOrder::SystemCall { number, arguments, buffer } => {
                data.clone_from(buffer);
                let address = data.as_mut_slice().register();
                pass(
                    *number,
                    &Vec::from_iter(arguments.iter().map(|&it| if it == BUFFER { address } else { it })),
                )
            }
            BranchOrder::PeekPipe { descriptor } => {
                data = to_data(&Pipe::open(*descriptor)?.peek()?);
                Ok(0)
            }
            BranchOrder::FillPipe { descriptor, buffers } => Pipe::open(*descriptor)?.fill(buffers),
            BranchOrder::Fork { replaced } => {
                let Some((id, theirs)) = self.fork_with_threads()? else {
                    self.take_over();
                    replaced.iter().for_each(|it| _ = replace_from_line(*it).unwrap_or_else(|_| end()));
                    return Ok(0);
                };
                new_line = Some(theirs);
                Ok(id as u64)
            }
        });
        let reply = Reply { result: super::clocks::result_of(answer), data, ..Reply::default() };
        send_at_once(Message::Obeyed { data: to_data(&reply) }, new_line.as_ref().map(|it| it.0));
    }

    /// Forks with all memory. Returns the child's real id and the simulator's end of its line, or `None` in the child.
    pub fn fork_with_threads(&self) -> Result<Option<(i32, Temporary)>, Stop> {
        let [own, theirs] = socket_pair(SOCK_SEQPACKET)?.map(Temporary);
        let advise = |of_absent, of_wiped| {
            for (range, it) in self.memory.mappings.all() {
                for advice in it
                    .stays_in_parent
                    .then_some(of_absent)
                    .into_iter()
                    .chain(it.is_wiped_on_fork.then_some(of_wiped))
                {
                    let _ = syscall!(madvise, range.start, range.end - range.start, advice);
                }
            }
        };
        advise(MADV_DOFORK, MADV_KEEPONFORK);
        let forked = syscall!(clone, CLONE_PARENT | SIGCHLD as u64, 0, 0, 0, 0);
        advise(MADV_DONTFORK, MADV_WIPEONFORK);
        if let id @ 1.. = forked? {
            return Ok(Some((id as i32, theirs)));
        }
        syscall!(dup3, own.0, line(), 0).unwrap_or_else(|_| end());
        Ok(None)
    }
}

fn replace_from_line(descriptor: i32) -> Answer {
    await_events(line(), POLLIN);
    let new = receive_descriptors(line(), 1, 0)?.pop().ok_or(EAGAIN)?;
    replace_real(descriptor, new.0 as u64)
}

/// A pipe of the program, and one of the loader that holds a single buffer. `splice` moves a buffer as it is.
struct Pipe {
    both_ends: Temporary,
    reader: Temporary,
    writer: Temporary,
}

impl Pipe {
    fn open(descriptor: i32) -> Result<Pipe, Stop> {
        let (path, mut ends) = (format!("/proc/self/fd/{descriptor}\0"), [0_i32; 2]);
        let both_ends = Temporary(syscall!(openat, 0, path.as_bytes(), O_RDWR)? as i32);
        syscall!(pipe2, &mut ends, O_NONBLOCK)?;
        let [reader, writer] = ends.map(Temporary);
        syscall!(fcntl, writer.0, F_SETPIPE_SZ, page_size()).and(Ok(Pipe { both_ends, reader, writer }))
    }

    /// Takes all buffers out, and puts them back.
    fn peek(&self) -> Result<Vec<PipeBuffer>, Stop> {
        let (mut buffers, mut page) = (Vec::new(), vec![0_u8; page_size() as usize]);
        while let Ok(length @ 1..) =
            syscall!(splice, self.both_ends.0, 0, self.writer.0, 0, page_size(), SPLICE_F_NONBLOCK)
        {
            let sizes = (0..page_size().ilog2()).rev().map(|bit| 1_u64 << bit);
            let room = sizes.filter_map(|size| syscall!(write, self.writer.0, &page[..], size).ok()).sum();
            syscall!(read, self.reader.0, &mut page[..], page_size())?;
            buffers.push(PipeBuffer { bytes: page[..length as usize].into(), room });
        }
        self.fill(&buffers).and(Ok(buffers))
    }

    fn fill(&self, buffers: &[PipeBuffer]) -> Answer {
        for PipeBuffer { bytes, room } in buffers {
            let offset = (page_size() - room) as usize - bytes.len();
            let mut page = vec![0; offset];
            page.extend_from_slice(bytes);
            syscall!(write, self.writer.0, &page[..], page.len())?;
            syscall!(read, self.reader.0, &mut page[..], offset)?;
            syscall!(splice, self.reader.0, 0, self.both_ends.0, 0, page_size(), SPLICE_F_NONBLOCK)?;
        }
        Ok(0)
    }
}
