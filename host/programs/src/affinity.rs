//! Keeps a simulator and its programs on one real CPU.
//!
//! Only one of them runs at a time. Linux would wake each on an idle CPU, which costs an interrupt and cold caches. The
//! simulator is released now and then, so that Linux can move it away from a busy CPU. Its programs follow.

#![allow(unsafe_code, reason = "std has no CPU affinity")]

use std::{
    cell::RefCell,
    time::{Duration, Instant},
};

const PINNED_FOR: Duration = Duration::from_millis(200);
const FREE_TURNS: u32 = 4;
const THIS_THREAD: i32 = 0;

/// A `cpu_set_t`.
type CpuSet = [u64; 16];

enum Placement {
    Free { turns_left: u32 },
    Pinned { cpu: usize, since: Instant },
}

thread_local! {
    /// Inside [`on_one_cpu`]: the thread's own affinity, and where it runs now.
    static STATE: RefCell<Option<(CpuSet, Placement)>> = const { RefCell::new(None) };
}

/// Does work in which this thread shares one CPU with the programs that it runs. Threads that it starts meanwhile may
/// inherit that CPU. Work without programs is not affected, and no run changes.
pub fn on_one_cpu<T>(work: impl FnOnce() -> T) -> T {
    STATE.set(own_affinity().map(|it| (it, Placement::Free { turns_left: FREE_TURNS })));
    let result = work();
    if let Some((allowed, Placement::Pinned { .. })) = STATE.take() {
        set_affinity(THIS_THREAD, &allowed);
    }
    result
}

/// The CPU for the process whose turn begins. `None` leaves the process where it is.
pub(crate) fn cpu_for_turn(now: Instant) -> Option<usize> {
    STATE.with_borrow_mut(|state| {
        let (allowed, placement) = state.as_mut()?;
        match *placement {
            Placement::Pinned { cpu, since } if now - since < PINNED_FOR => return Some(cpu),
            Placement::Pinned { .. } => {
                set_affinity(THIS_THREAD, allowed);
                *placement = Placement::Free { turns_left: FREE_TURNS };
            }
            Placement::Free { turns_left: 0 } => {
                // SAFETY: it has no precondition.
                let cpu = usize::try_from(unsafe { libc::sched_getcpu() }).ok()?;
                pin(THIS_THREAD, cpu);
                *placement = Placement::Pinned { cpu, since: now };
                return Some(cpu);
            }
            Placement::Free { ref mut turns_left } => *turns_left -= 1,
        }
        None
    })
}

pub(crate) fn pin(id: i32, cpu: usize) {
    set_affinity(id, &std::array::from_fn(|word| u64::from(word == cpu / 64) << (cpu % 64)));
}

/// `None` on a machine with more CPUs than the set has.
fn own_affinity() -> Option<CpuSet> {
    let mut set = CpuSet::default();
    // SAFETY: it writes at most the given size.
    let result =
        unsafe { libc::sched_getaffinity(THIS_THREAD, size_of::<CpuSet>(), set.as_mut_ptr().cast()) };
    (result == 0).then_some(set)
}

/// A failure costs only speed.
fn set_affinity(id: i32, set: &CpuSet) {
    // SAFETY: it reads at most the given size.
    unsafe { libc::sched_setaffinity(id, size_of::<CpuSet>(), set.as_ptr().cast()) };
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_thread_is_pinned_only_for_a_while() {
        let (before, now) = (own_affinity(), Instant::now());
        let settle = || (0..=FREE_TURNS).find_map(|_| cpu_for_turn(now));
        assert_eq!(settle(), None);
        on_one_cpu(|| {
            assert!(settle().is_some());
            assert_eq!(own_affinity().iter().flatten().map(|it| it.count_ones()).sum::<u32>(), 1);
            assert_eq!((cpu_for_turn(now + PINNED_FOR), own_affinity()), (None, before));
            assert!(settle().is_some());
        });
        assert_eq!(own_affinity(), before);
    }
}
