//! Shows a process to the simulator: its threads, its memory, and copies of it. The program notices nothing.

use alloc::vec::Vec;

use super::{
    Process,
    descriptors::{line, socket_pair},
    kernel::{Stop, syscall},
    process::limits::with_spare_descriptors,
    simulator::send_at_once,
    threads::Thread,
    user::UserPtr,
};
use crate::{
    abi::{
        files::O_RDWR,
        process::{CLONE_PARENT, MADV_DOFORK, MADV_DONTFORK, SIGCHLD},
    },
    line::{Message, Order, ProcessState, ThreadState, to_data},
};

fn state_of(thread: &Thread) -> ThreadState {
    let (registers, vectors) = thread.context.values();
    ThreadState {
        id: thread.id,
        name: thread.name.clone(),
        registers: registers.into(),
        thread_pointer: thread.context.thread_pointer,
        vectors: vectors.into(),
        is_in_call: thread.call.is_some(),
    }
}

impl Process {
    /// Carries out `Trace`, `Describe` or `Copy`. The answer is empty if that fails.
    pub fn obey(&mut self, order: &Order) {
        if let Order::Trace { resumption } = order {
            return self.take_resumption(resumption);
        }
        let answer =
            with_spare_descriptors(|| if *order == Order::Copy { self.fork_copy() } else { self.describe() });
        let (data, descriptor) = answer.ok().unzip();
        send_at_once(Message::Obeyed { data: data.unwrap_or_default() }, descriptor);
        let _ = descriptor.map(|it| syscall!(close, it));
    }

    /// A process may always open its own memory, whatever Yama allows to others.
    fn describe(&self) -> Result<(Vec<u8>, i32), Stop> {
        let arguments = &self.first_stack.arguments;
        let state = ProcessState {
            threads: self.threads.iter().filter(|_| !self.executable.is_empty()).map(state_of).collect(),
            current: self.threads.get(self.current).map_or(0, |it| it.id),
            auxiliary: self.first_stack.auxiliary.concat(),
            arguments: UserPtr::new(arguments.start)
                .read_all(arguments.end - arguments.start)
                .unwrap_or_default(),
        };
        Ok((to_data(&state), syscall!(openat, 0, c"/proc/self/mem", O_RDWR)? as i32))
    }

    fn fork_copy(&mut self) -> Result<(Vec<u8>, i32), Stop> {
        let [own, theirs] = socket_pair()?;
        let advise = |advice| {
            for (range, _) in self.memory.mappings.all().filter(|it| it.1.stays_in_parent) {
                let _ = syscall!(madvise, range.start, range.end - range.start, advice);
            }
        };
        advise(MADV_DOFORK);
        let forked = syscall!(clone, CLONE_PARENT | SIGCHLD as u64, 0, 0, 0, 0);
        advise(MADV_DONTFORK);
        if forked == Ok(0) {
            let _ = syscall!(dup3, own, line(), 0);
            self.become_copy();
        }
        let _ = (syscall!(close, own), forked.is_err().then(|| syscall!(close, theirs)));
        Ok((to_data(&(forked? as i32)), theirs))
    }
}
