//! What the parent of `vfork` sees of its child's writes.
//!
//! The child has a copy of the memory, because it needs a loader of its own. When it executes a program or ends, the
//! bytes that it has changed go to the parent. That holds for the caller's stack, where `posix_spawn` leaves its error.
//! For the other memory it holds if there is little of it, and the child has mapped nothing. A part of a heap would be
//! worse than none.

use alloc::vec::Vec;
use core::ops::Range;

use super::{
    decoded,
    mappings::{Mapping, Mappings},
};
use crate::{
    abi::errno::*,
    line::{NEVER, Patch, ProcessMessage},
    program::{Process, kernel::Answer, user::UserPtr},
};

const RED_ZONE: u64 = 128;
const MOST_STACK: u64 = 1 << 16;
const MOST_DATA: u64 = 1 << 20;

/// The child's memory at its start.
#[derive(Default)]
pub struct Snapshot {
    stack: Option<Words>,
    data: Vec<Words>,
    mappings: Mappings,
}

struct Words(Range<u64>, Vec<u64>);

impl Words {
    fn of(range: Range<u64>) -> Option<Words> {
        let words = UserPtr::new(range.start).read_all((range.end - range.start) / 8).ok()?;
        Some(Words(range, words))
    }

    /// Only changed bytes count, because the parent's other threads go on meanwhile.
    fn add_changes(&self, patches: &mut Vec<Patch>) {
        let Some(Words(range, new)) = Words::of(self.0.clone()) else { return };
        for (at, (old, new)) in range.step_by(8).zip(self.1.iter().zip(&new)).filter(|(_, it)| it.0 != it.1) {
            let bytes = (at..).zip(old.to_ne_bytes().into_iter().zip(new.to_ne_bytes()));
            for (address, (_, byte)) in bytes.filter(|(_, it)| it.0 != it.1) {
                match patches.last_mut().filter(|it| it.address + it.bytes.len() as u64 == address) {
                    Some(last) => last.bytes.push(byte),
                    None => patches.push(Patch { address, bytes: alloc::vec![byte] }),
                }
            }
        }
    }
}

impl Process {
    pub(super) fn snapshot(&self, shares_memory: bool) -> Snapshot {
        let (pointer, all) =
            (self.threads[self.current].context.stack_pointer() / 8 * 8, &self.memory.mappings);
        let Some((stack, _)) = all.at(pointer).filter(|_| shares_memory) else { return Snapshot::default() };
        let stack = Words::of(stack.start.max(pointer - RED_ZONE)..stack.end.min(pointer + MOST_STACK));
        if all.size(Mapping::is_data) > MOST_DATA {
            return Snapshot { stack, ..Snapshot::default() };
        }
        let data = all.all().filter(|it| it.1.is_data()).filter_map(|it| Words::of(it.0)).collect();
        Snapshot { stack, data, mappings: all.clone() }
    }

    /// Lets the parent go on, if it waits.
    pub(super) fn end_vfork(&mut self) {
        let Some(it) = self.family.snapshot.take() else { return };
        let data = if it.mappings == self.memory.mappings { &it.data[..] } else { &[] };
        let mut written = Vec::new();
        it.stack.iter().chain(data).for_each(|words| words.add_changes(&mut written));
        self.line.tell(ProcessMessage::EndVfork { written });
        self.yield_to_simulator();
    }

    pub(super) fn await_vfork(&mut self) -> Answer {
        let thread = self.thread().id;
        let child = *self.family.vforked.get(&thread).ok_or(ECHILD)?;
        let Ok(reply) = self.line.reply_to(ProcessMessage::AwaitVfork { child }, None) else {
            return self.wait_for_news(NEVER, Ok(0));
        };
        self.family.vforked.remove(&thread);
        for patch in decoded::<Vec<Patch>>(&reply.data)? {
            let _ = UserPtr::new(patch.address).write_all(&patch.bytes);
        }
        Ok(child as u64)
    }
}
