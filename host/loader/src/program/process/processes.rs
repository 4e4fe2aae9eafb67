//! Child processes. The simulator gives them their ids, their turns and each other's signals.

use crate::line::{Message, NEVER};
use crate::program::{
    Process,
    descriptors::{LINE, socket_pair},
    kernel::{Answer, EINVAL, Stop, put, real},
};

const NO_WAITING: u64 = 1;

impl Process {
    /// Also stands for `vfork`: the child has a copy of the memory, and the parent goes on.
    pub fn fork(&mut self) -> Answer {
        /// CLONE_PARENT and SIGCHLD. Every process is a real child of the simulator, which can so wait for its end.
        const AS_SIBLING: u64 = 0x8000 | 17;
        self.end_if_too_large();
        let [ours, theirs] = socket_pair()?;
        self.descriptors.share_all();
        let forked = real!(clone, AS_SIBLING, 0, 0, 0, 0);
        if forked == Ok(0) {
            let _ = (real!(dup3, ours, LINE, 0), real!(close, ours), real!(close, theirs));
            self.line = Default::default();
            self.keep_only_this_thread();
            self.signals.forget_pending();
            self.timers.forget_all();
            self.take_over();
            self.take_first_turn();
            return Ok(0);
        }
        let reply = forked.and_then(|id| {
            self.line.reply_to(crate::line::ProcessMessage::Fork { real_id: id as i32 }, Some(theirs))
        });
        let _ = (real!(close, ours), real!(close, theirs));
        Ok(reply?.result as u64)
    }

    pub fn kill(&mut self, process: i32, number: i32) -> Answer {
        if !(0..=64).contains(&number) {
            return Err(EINVAL);
        }
        let signal = crate::line::Signal { number, sender: self.id, ..Default::default() };
        // The simulator sends it to the others, and says whether this process is meant, too.
        let is_meant = process == self.id
            || self.line.ask(crate::line::ProcessMessage::Kill { process, signal: number })? == 1;
        if is_meant && number != 0 {
            self.post(None, signal);
        }
        Ok(0)
    }

    /// The id and the status of a child that has ended. The id is 0 if none has, and `options` say not to wait.
    fn ended_child(&mut self, process: i32, options: u64) -> Result<(u64, i32), Stop> {
        const KEEPS: u64 = 0x100_0000;
        let reply = self
            .line
            .reply_to(crate::line::ProcessMessage::Wait { process, keeps: options & KEEPS != 0 }, None)?;
        if reply.result == 0 && options & NO_WAITING == 0 {
            self.wait_for_news(NEVER, Ok(0))?;
        }
        Ok((reply.result as u64, reply.status))
    }

    pub fn wait4(&mut self, process: i32, status: u64, options: u64, usage: u64) -> Answer {
        let (child, ended) = self.ended_child(process, options)?;
        if child != 0 {
            put(status, ended);
            put(usage, [0_u64; 18]);
        }
        Ok(child)
    }

    pub fn waitid(&mut self, [by, id, info, options, usage, _]: [u64; 6]) -> Answer {
        const SIGCHLD: i32 = 17;
        let process = match by {
            0 => -1,
            1 => id as i32,
            2 => -(id as i32),
            _ => return Err(EINVAL),
        };
        let (child, status) = self.ended_child(process, options)?;
        let (code, value) = if status & 0x7f == 0 { (1, status >> 8) } else { (2, status & 0x7f) };
        let user = crate::line::USER as i32;
        put(info, if child == 0 { [0; 7] } else { [SIGCHLD, 0, code, 0, child as i32, user, value] });
        put(usage, [0_u64; 18]);
        Ok(0)
    }
}

impl Process {
    pub fn clone_process(&mut self, it: &crate::program::clones::CloneArgs) -> Answer {
        use crate::abi::threads::*;
        if it.flags & CLONE_PIDFD != 0 {
            return Err(EINVAL);
        }
        let child = self.fork()?;
        if child == 0 && it.flags & CLONE_CHILD_SETTID != 0 {
            let _ = it.child_tid.write(self.id);
        }
        if child == 0 && it.stack != 0 {
            self.thread().context.set_stack_pointer(it.stack + it.stack_size);
        }
        Ok(child)
    }
}
