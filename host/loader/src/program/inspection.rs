//! Shows a process to the simulator: its threads, its memory, and copies of it. The program notices nothing.

use alloc::vec::Vec;

use super::{
    Process,
    kernel::{Stop, syscall},
    process::limits::with_spare_descriptors,
    simulator::send_at_once,
    threads::Thread,
    user::UserPtr,
};
use crate::{
    abi::files::O_RDWR,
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
    /// Carries out an order that runs no code of the program. The answer is empty if that fails.
    pub fn obey(&mut self, order: &Order) {
        if let Order::Trace { resumption } = order {
            return self.take_resumption(resumption);
        }
        if let Order::OfBranch { order } = order {
            return self.obey_for_branch(order);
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
        let Some((id, line)) = self.fork_with_threads()? else { self.become_copy() };
        Ok((to_data(&id), line.keep() as i32))
    }
}
