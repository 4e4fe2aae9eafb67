//! Where the program's memory lies: at the same addresses in every run.
//!
//! | from | content |
//! |---|---|
//! | 0 | programs with fixed addresses, and what a program asks for |
//! | `HEAP` | `brk` |
//! | `MAPS` | `mmap`. An address is never used twice |
//! | `line::STACK` | the first thread's stack |
//! | `VDSO` | the vDSO. `execve` keeps everything from here on |
//! | `LOADER` | the loader's code, then its heap |

use alloc::vec::Vec;

use crate::line::Trouble;
use crate::program::{
    Process,
    kernel::{Answer, EEXIST, EINVAL, ENOENT, ENOMEM, bytes_mut, put, real},
    simulator,
};

pub const PAGE: u64 = 4096;
const HEAP: u64 = 0x1000_0000_0000;
const MAPS: u64 = 0x2000_0000_0000;
pub const VDSO: u64 = 0x5fff_ffff_0000;
pub const LOADER: u64 = 0x6000_0000_0000;
pub const LOADER_SIZE: u64 = 1 << 24;
pub const LOADER_HEAP: u64 = LOADER + (1 << 32);

pub const READ_WRITE: u64 = 3;
pub const FIXED: u64 = 0x10;
pub const ANONYMOUS_PRIVATE: u64 = 0x22 | NO_RESERVE;
const ANONYMOUS_SHARED: u64 = 0x21;
const NO_RESERVE: u64 = 0x4000;
const IN_32_BITS: u64 = 0x40;
const HUGE_PAGES: u64 = 0x40000;
const FIXED_IF_FREE: u64 = 0x100000;

#[derive(Default)]
pub struct Memory {
    /// The sizes of what `brk` and `mmap` have given out, and of what lies in the first 32 bits.
    heap: u64,
    mapped: u64,
    mapped_low: u64,
    /// The size and the address of each segment of `shmget`.
    segments: Vec<[u64; 2]>,
}

impl Memory {
    /// Removes all memory of the program.
    pub fn clear(&mut self) {
        let _ = real!(munmap, 0, VDSO);
        *self = Memory::default();
    }

    pub fn map(&mut self, [wanted, size, protection, flags, descriptor, offset]: [u64; 6]) -> Answer {
        let map_at = |at: u64, how: u64| real!(mmap, at, size, protection, flags | how, descriptor, offset);
        let is_below_loader = wanted.saturating_add(size) <= VDSO;
        // Whether a machine has huge pages must not change the run.
        if flags & HUGE_PAGES != 0 || size > MAPS {
            return Err(ENOMEM);
        }
        if flags & (FIXED | FIXED_IF_FREE) != 0 {
            return if is_below_loader { map_at(wanted, 0) } else { Err(ENOMEM) };
        }
        if wanted != 0
            && is_below_loader
            && let Ok(at) = map_at(wanted & !(PAGE - 1), FIXED_IF_FREE)
        {
            return Ok(at);
        }
        let (first, end, used) = match flags & IN_32_BITS {
            0 => (MAPS, crate::line::STACK.0, &mut self.mapped),
            _ => (1 << 30, 1 << 31, &mut self.mapped_low),
        };
        while first + *used + size < end {
            let result = map_at(first + *used, FIXED_IF_FREE);
            *used += size.next_multiple_of(PAGE);
            if result != Err(EEXIST) {
                return result;
            }
        }
        Err(ENOMEM)
    }

    pub fn map_anonymous(&mut self, size: u64, protection: u64) -> Answer {
        self.map([0, size, protection, ANONYMOUS_PRIVATE, u64::MAX, 0])
    }

    pub fn remap(&mut self, [at, size, new_size, flags, new_at, _]: [u64; 6]) -> Answer {
        const MAY_MOVE: u64 = 1;
        const MOVES_TO: u64 = 2;
        if flags != MAY_MOVE {
            return real!(mremap, at, size, new_size, flags, new_at);
        }
        real!(mremap, at, size, new_size, 0).or_else(|_| {
            real!(mremap, at, size, new_size, MAY_MOVE | MOVES_TO, self.map_anonymous(new_size, 0)?)
        })
    }

    pub fn brk(&mut self, wanted: u64) -> Answer {
        if (HEAP..MAPS).contains(&wanted) {
            let (end, new_end) = ((HEAP + self.heap).next_multiple_of(PAGE), wanted.next_multiple_of(PAGE));
            let changed = match new_end.cmp(&end) {
                core::cmp::Ordering::Less => real!(munmap, new_end, end - new_end),
                core::cmp::Ordering::Equal => Ok(0),
                core::cmp::Ordering::Greater => {
                    real!(mmap, end, new_end - end, READ_WRITE, ANONYMOUS_PRIVATE | FIXED_IF_FREE, -1_i64, 0)
                }
            };
            if changed.is_ok() {
                self.heap = wanted - HEAP;
            }
        }
        Ok(HEAP + self.heap)
    }

    /// `shmget`. A segment is shared with the children of `fork`, but no other process finds it by its key. A real one
    /// would outlive the run.
    pub fn create_segment(&mut self, key: u64, size: u64, flags: u64) -> Answer {
        const CREATES: u64 = 0o1000;
        if key as i32 != 0 && flags & CREATES == 0 {
            return Err(ENOENT);
        }
        let at = self.map([0, size, READ_WRITE, ANONYMOUS_SHARED, u64::MAX, 0])?;
        self.segments.push([size, at]);
        Ok(self.segments.len() as u64)
    }

    /// `shmat`.
    pub fn segment(&self, id: u64) -> Answer {
        self.segments.get((id as usize).wrapping_sub(1)).map(|[_, at]| *at).ok_or(EINVAL)
    }

    /// `shmctl`.
    pub fn control_segment(&self, id: u64, command: u64, to: u64) -> Answer {
        const STATUS: u64 = 2;
        self.segment(id)?;
        if command & 0xff == STATUS {
            let mut status = [0; 14];
            (status[6], status[11]) = (self.segments[id as usize - 1][0], 1);
            put(to, status);
        }
        Ok(0)
    }
}

pub fn advise(at: u64, size: u64, advice: u64) -> Answer {
    const DISCARD: u64 = 4;
    /// The real kernel discards such pages only when it lacks memory.
    const DISCARD_LATER: u64 = 8;
    const WIPE_ON_FORK: u64 = 18;
    match advice {
        DISCARD | DISCARD_LATER => real!(madvise, at, size, DISCARD),
        WIPE_ON_FORK => real!(madvise, at, size, advice),
        0..=25 => Ok(0),
        _ => Err(EINVAL),
    }
}

/// `mincore`: every page that is mapped is in memory.
pub fn resident_pages(at: u64, size: u64, to: u64) -> Answer {
    real!(mincore, at, size, to)?;
    bytes_mut(to, size.div_ceil(PAGE)).fill(1);
    Ok(0)
}

impl Process {
    /// Looks at the present size, not at the peak: that begins with the size of the simulator.
    pub fn end_if_too_large(&self) {
        let Ok(file) = real!(openat, 0, c"/proc/self/statm".as_ptr(), 0) else { return };
        let mut text = [0_u8; 128];
        let _ = (real!(read, file, text.as_mut_ptr(), text.len()), real!(close, file));
        let resident = text.split(|byte| *byte == b' ').nth(1).unwrap_or_default();
        let pages = resident.iter().fold(0, |number, digit| number * 10 + u64::from(digit & 15));
        if pages * PAGE > self.setup.memory_limit {
            simulator::end_at_once(&Trouble::TooMuchMemory);
        }
    }
}
