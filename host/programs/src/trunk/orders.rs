//! What a resting process does for the simulator when the run branches.

use std::io;

use trial_loader::{
    abi::nr,
    line::{BranchOrder, Order, Reply},
};

use crate::process::Process;

/// A process of a machine.
pub struct Guest {
    /// Its simulated id.
    pub id: i32,
    pub process: Process,
}

impl Guest {
    pub fn order(&mut self, order: BranchOrder) -> io::Result<Reply> {
        let reply: Reply = self.process.order(self.id, Order::OfBranch { order }, |_| false)?;
        if reply.result < 0 { Err(io::Error::from_raw_os_error(-reply.result as i32)) } else { Ok(reply) }
    }

    /// Makes a real system call in the process.
    pub fn call(&mut self, number: u64, arguments: &[u64], buffer: Vec<u8>) -> io::Result<Reply> {
        self.order(BranchOrder::SystemCall { number, arguments: arguments.into(), buffer })
    }

    pub fn fcntl(&mut self, descriptor: i32, command: i32, value: u64) -> io::Result<u64> {
        Ok(self.call(nr::fcntl, &[descriptor as u64, command as u64, value], Vec::new())?.result as u64)
    }

    /// The child waits for a new description for each of `replaced`, and then sends one message.
    pub fn fork(&mut self, replaced: Vec<i32>) -> io::Result<Guest> {
        let real_id = self.order(BranchOrder::Fork { replaced })?.result as i32;
        Ok(Guest { id: self.id, process: Process::adopt(real_id, self.process.descriptor()?)? })
    }
}
