//! Calls that wait for several descriptors: `poll`, `select` and `epoll_wait`.

use crate::line::NEVER;
use crate::program::{
    Process,
    kernel::{Answer, EINVAL, bytes, copy_out, real},
};

const NO_TIME: &[u64; 2] = &[0, 0];

/// A timeout in milliseconds. A negative one is for ever.
pub fn milliseconds(timeout: u64) -> u64 {
    u64::try_from(timeout as i32).map_or(NEVER, |timeout| timeout * 1_000_000)
}

impl Process {
    fn wait_unless_ready(&mut self, ready: u64, timeout: u64, mask: u64) -> Answer {
        self.mask_during_call(mask);
        if ready > 0 { Ok(ready) } else { self.wait_for_news(timeout, Ok(0)) }
    }

    pub fn poll(&mut self, list: u64, count: u64, timeout: u64, mask: u64) -> Answer {
        let mut no_time = *NO_TIME;
        self.wait_unless_ready(real!(ppoll, list, count, &raw mut no_time, 0)?, timeout, mask)
    }

    pub fn epoll_wait(&mut self, [epoll, to, room]: [u64; 3], timeout: u64, mask: u64) -> Answer {
        self.wait_unless_ready(real!(epoll_pwait, epoll, to, room, 0, 0)?, timeout, mask)
    }

    /// The real call works on copies of the sets, because it clears them.
    pub fn select(&mut self, count: u64, sets: [u64; 3], timeout: u64, mask: u64) -> Answer {
        let size = u64::try_from(count as i32).map_err(|_| EINVAL)?.div_ceil(64) * 8;
        let mut copies =
            sets.map(|set| if set == 0 { alloc::vec![0; size as usize] } else { bytes(set, size).to_vec() });
        let [read, written, troubled] = copies.each_mut().map(|copy| copy.as_mut_ptr());
        let mut no_time = *NO_TIME;
        let ready = real!(pselect6, count, read, written, troubled, &raw mut no_time, 0)?;
        let ready = self.wait_unless_ready(ready, timeout, mask)?;
        for (set, copy) in sets.into_iter().zip(copies).filter(|(set, _)| *set != 0) {
            copy_out(&copy, set, size);
        }
        Ok(ready)
    }
}
