//! Where the program's memory lies: at the same addresses in every run.
//!
//! | from | content |
//! |---|---|
//! | 0 | programs with fixed addresses, and what a program asks for |
//! | `HEAP` | `brk` |
//! | `STUBS` | the code of `direct_calls` |
//! | `MAPS` | `mmap`. The search for room goes on from the last mapping, and wraps around |
//! | `line::STACK` | the first thread's stack |
//! | `VDSO` | the vDSO. `execve` keeps everything from here on, and no call of the program changes it |
//! | `LOADER` | the loader's code, then its heap |

use alloc::vec::Vec;
use core::ops::Range;

use super::{
    ensure,
    mappings::{Mapping, Mappings, Origin},
};
use crate::{
    abi::{errno::*, process::*},
    line::STACK,
    program::{
        Process,
        arch::{STUBS, TASK_SIZE},
        kernel::{Answer, syscall},
        user::{UserPtr, page_size},
        vdso::VDSO,
    },
};

pub const MMAP_MIN_ADDR: u64 = 1 << 16;
const LOW_MAPS: Range<u64> = 1 << 30..1 << 31;
pub const HEAP: u64 = 0x1000_0000_0000;
const LARGEST_STACK: u64 = 1 << 30;
pub const MAPS: Range<u64> = 0x2000_0000_0000..STACK.0 - LARGEST_STACK;

#[derive(Default)]
pub struct Memory {
    pub mappings: Mappings,
    pub(super) paging: super::paging::Paging,
    #[cfg(target_arch = "x86_64")]
    pub direct_calls: crate::program::direct_calls::DirectCalls,
    /// The System V segments that the simulator knows to be attached.
    pub segments: Vec<i32>,
    /// The size of what `brk` has given out.
    heap: u64,
    /// Where the search for room begins.
    next: u64,
    /// `MCL_FUTURE`.
    locks_new: bool,
}

/// The pages of a range. `error` is for one that wraps around.
pub fn pages_of(at: u64, size: u64, error: Stop) -> Result<Range<u64>, Stop> {
    ensure(at.is_multiple_of(page_size()), EINVAL)?;
    Ok(at..size.checked_next_multiple_of(page_size()).and_then(|size| at.checked_add(size)).ok_or(error)?)
}

fn spares_stubs(at: u64, size: u64) -> bool {
    at >= STUBS.end || at.saturating_add(size) <= STUBS.start
}

impl Memory {
    /// Removes all memory of the program.
    pub fn clear(&mut self) {
        let _ = syscall!(munmap, 0, VDSO);
        *self = Memory { segments: core::mem::take(&mut self.segments), ..Memory::default() };
    }

    /// A child has no locks, and lacks what `MADV_DONTFORK` has marked.
    pub fn after_fork(&mut self) {
        let marked = self.mappings.all().filter(|(_, it)| it.is_locked || it.stays_in_parent);
        for (range, is_gone) in marked.map(|(range, it)| (range, it.stays_in_parent)).collect::<Vec<_>>() {
            match is_gone {
                true => self.mappings.remove(range),
                false => self.mappings.change(range, |it| it.is_locked = false),
            }
        }
        self.locks_new = false;
    }

    pub fn find_room(&mut self, size: u64) -> Answer {
        let ahead = self.mappings.gap(self.next.max(MAPS.start)..MAPS.end, size);
        ahead.or_else(|| self.mappings.gap(MAPS, size)).inspect(|at| self.next = at + size).ok_or(ENOMEM)
    }

    fn is_free(&self, at: u64, size: u64) -> bool {
        at >= MMAP_MIN_ADDR
            && spares_stubs(at, size)
            && at.saturating_add(size) <= VDSO
            && self.mappings.gap(at..at + size, size).is_some()
    }

    /// `mmap` of a real descriptor, whatever the limits are.
    pub fn map(&mut self, [wanted, size, protection, flags, descriptor, offset]: [u64; 6]) -> Answer {
        ensure(size > 0, EINVAL)?;
        // The machine has no huge pages.
        ensure(size < VDSO && flags & MAP_HUGETLB == 0, ENOMEM)?;
        let (size, hint) = (size.next_multiple_of(page_size()), wanted / page_size() * page_size());
        let at = if flags & (MAP_FIXED | MAP_FIXED_NOREPLACE) != 0 {
            ensure(pages_of(wanted, size, ENOMEM)?.end <= VDSO && spares_stubs(wanted, size), ENOMEM)?;
            ensure(wanted >= MMAP_MIN_ADDR, EPERM)?;
            ensure(flags & MAP_FIXED_NOREPLACE == 0 || self.is_free(wanted, size), EEXIST)?;
            wanted
        } else if self.is_free(hint, size) {
            hint
        } else if cfg!(target_arch = "x86_64") && flags & MAP_32BIT != 0 {
            self.mappings.gap(LOW_MAPS, size).ok_or(ENOMEM)?
        } else {
            self.find_room(size)?
        };
        // The real machine's free memory and limits must not count.
        let real_flags =
            flags & !(MAP_LOCKED | MAP_GROWSDOWN | MAP_FIXED_NOREPLACE) | MAP_FIXED | MAP_NORESERVE;
        syscall!(mmap, at, size, protection, real_flags, descriptor, offset)?;
        let (is_shared, is_locked) =
            (flags & MAP_TYPE != MAP_PRIVATE, self.locks_new || flags & MAP_LOCKED != 0);
        let base = if is_shared || flags & MAP_ANONYMOUS == 0 { at.wrapping_sub(offset) } else { 0 };
        self.mappings
            .insert(at..at + size, Mapping { base, protection, is_shared, is_locked, ..Mapping::default() });
        Ok(at)
    }

    pub fn map_anonymous(&mut self, at: u64, size: u64, protection: u64, flags: u64) -> Answer {
        self.map([at, size, protection, flags | MAP_PRIVATE | MAP_ANONYMOUS, u64::MAX, 0])
    }

    /// Notes what a new mapping is.
    pub fn label(&mut self, at: u64, size: u64, origin: &Origin) {
        self.mappings.change(at..at + size.next_multiple_of(page_size()), |it| it.origin = origin.clone());
    }

    fn unmap(&mut self, range: Range<u64>) -> Answer {
        if range.start < range.end {
            syscall!(munmap, range.start, range.end - range.start)?;
            self.mappings.remove(range);
        }
        Ok(0)
    }

    /// Makes the first thread's stack at least as large as its limit.
    pub fn grow_stack(&mut self, limit: u64, protection: u64) -> Answer {
        let bottom = STACK.1 - limit.min(LARGEST_STACK) / page_size() * page_size();
        let end = self.mappings.within(bottom..STACK.1).next().map_or(STACK.1, |it| it.0.start);
        if bottom < end {
            self.map_anonymous(bottom, end - bottom, protection, MAP_FIXED)?;
            self.label(bottom, end - bottom, &Origin::Stack);
        }
        Ok(0)
    }

    /// Fails with `error` if a range has a hole.
    pub fn check_mapped(&self, range: Range<u64>, error: Stop) -> Answer {
        ensure(self.mappings.mapped_until(range.clone()) == range.end, error)
    }

    pub fn madvise(&mut self, at: u64, size: u64, advice: u64) -> Answer {
        let range = pages_of(at, size, EINVAL)?;
        let advise = |advice| syscall!(madvise, at, range.end.min(VDSO).saturating_sub(at), advice);
        let any = |test: fn(&Mapping) -> bool| self.mappings.size_within(range.clone(), test) > 0;
        match advice {
            MADV_DONTNEED | MADV_FREE | MADV_REMOVE if any(|it| it.is_locked) => Err(EINVAL),
            MADV_FREE if any(|it| it.base != 0) => Err(EINVAL),
            // The real kernel would discard such pages only when it lacks memory.
            MADV_FREE => advise(MADV_DONTNEED),
            MADV_DONTNEED | MADV_REMOVE => advise(advice),
            MADV_WIPEONFORK | MADV_KEEPONFORK => advise(advice).inspect(|_| {
                self.mappings.change(range.clone(), |it| it.is_wiped_on_fork = advice == MADV_WIPEONFORK);
            }),
            MADV_DONTFORK | MADV_DOFORK => {
                self.mappings.change(range.clone(), |it| it.stays_in_parent = advice == MADV_DONTFORK);
                advise(advice)
            }
            // Harmless: these are about paging, huge pages and core dumps, and change no byte.
            MADV_NORMAL..=MADV_WILLNEED | MADV_MERGEABLE..=MADV_DODUMP | MADV_COLD..=MADV_POPULATE_WRITE => {
                Ok(0)
            }
            _ => Err(EINVAL),
        }?;
        self.check_mapped(range, ENOMEM)
    }

    /// Every page that is mapped is in memory.
    pub fn mincore(&self, at: u64, size: u64, to: UserPtr) -> Answer {
        self.check_mapped(pages_of(at, size, ENOMEM)?, ENOMEM)?;
        let (count, mut done) = (size.div_ceil(page_size()), 0);
        while done < count {
            done += to.at(done).write_up_to(count - done, &[1; 256])?;
        }
        Ok(0)
    }

    pub fn munlockall(&mut self) -> Answer {
        self.locks_new = false;
        self.mappings.change(0..VDSO, |it| it.is_locked = false);
        Ok(0)
    }
}

impl Process {
    /// Whether a limit allows the mappings of a kind to cover `size` more bytes, in place of `replaced`.
    fn has_room(&self, resource: u64, counts: fn(&Mapping) -> bool, size: u64, replaced: Range<u64>) -> bool {
        let (limit, all) = (self.limit(resource), &self.memory.mappings);
        limit == RLIM_INFINITY
            || (all.size(counts) - all.size_within(replaced, counts)).saturating_add(size) <= limit
    }

    fn check_limits(&self, size: u64, is_data: bool, replaced: Range<u64>) -> Answer {
        ensure(self.has_room(RLIMIT_AS, |it| it.origin != Origin::Stack, size, replaced.clone()), ENOMEM)?;
        ensure(!is_data || self.has_room(RLIMIT_DATA, Mapping::is_data, size, replaced), ENOMEM)
    }

    pub(super) fn check_growth(&self, size: u64, is_data: bool) -> Answer {
        self.check_limits(size, is_data, 0..0)
    }

    fn check_locking(&self, size: u64, replaced: Range<u64>, error: Stop) -> Answer {
        ensure(self.limit(RLIMIT_MEMLOCK) > 0, EPERM)?;
        ensure(self.has_room(RLIMIT_MEMLOCK, |it| it.is_locked, size, replaced), error)
    }

    pub(super) fn mmap(
        &mut self,
        arguments @ [at, size, protection, flags, descriptor, _]: [u64; 6],
    ) -> Answer {
        let replaced = if flags & MAP_FIXED != 0 { at..at.saturating_add(size) } else { 0..0 };
        self.check_limits(size, protection & PROT_WRITE != 0 && flags & MAP_TYPE == MAP_PRIVATE, replaced)?;
        if self.memory.locks_new || flags & MAP_LOCKED != 0 {
            self.check_locking(size, 0..0, EAGAIN)?;
        }
        let at = self.map(arguments)?;
        self.advise_paging(at, size, protection, flags);
        // Mappings lie side by side, so it has no room. Most programs never need any.
        if flags & MAP_GROWSDOWN != 0 {
            self.refuse("the growth of a MAP_GROWSDOWN mapping", ENOMEM);
        }
        if flags & MAP_ANONYMOUS == 0 {
            let path = self.descriptor_path(descriptor as i32).unwrap_or_default();
            #[cfg(target_arch = "x86_64")]
            self.trap_rdrand(&path, at, size);
            self.memory.label(at, size, &Origin::File(path.into()));
        }
        self.after_unmapping();
        Ok(at)
    }

    pub(super) fn munmap(&mut self, at: u64, size: u64) -> Answer {
        let end = pages_of(at, size, EINVAL)?.end;
        ensure(size > 0 && end <= TASK_SIZE, EINVAL)?;
        self.memory.unmap(at..end.min(VDSO)).inspect(|_| self.after_unmapping())
    }

    fn after_unmapping(&mut self) {
        if !self.memory.segments.is_empty() {
            self.tell_attached();
        }
    }

    pub(super) fn mprotect(&mut self, at: u64, size: u64, protection: u64) -> Answer {
        let (mut range, all) = (pages_of(at, size, ENOMEM)?, &self.memory.mappings);
        if protection & PROT_GROWSDOWN != 0 {
            range.start = all.at(at).filter(|it| it.1.origin == Origin::Stack).ok_or(EINVAL)?.0.start;
        }
        let protection = protection & !PROT_GROWSDOWN;
        // Linux changes the pages up to the first hole.
        let end = all.mapped_until(range.clone());
        if protection & PROT_WRITE != 0 {
            let private = all.size_within(range.clone(), |it| !it.is_shared);
            ensure(self.has_room(RLIMIT_DATA, Mapping::is_data, private, range.clone()), ENOMEM)?;
        }
        syscall!(mprotect, range.start, end - range.start, protection)?;
        self.memory.mappings.change(range.start..end, |it| it.protection = protection);
        ensure(end == range.end, ENOMEM)
    }

    pub(super) fn mremap(&mut self, [at, size, new_size, flags, wanted, _]: [u64; 6]) -> Answer {
        let old = pages_of(at, size, EINVAL)?;
        let (size, new_size) = (old.end - at, pages_of(0, new_size, EINVAL)?.end);
        let is_known = flags == 0 || flags & !(MREMAP_FIXED | MREMAP_DONTUNMAP) == MREMAP_MAYMOVE;
        ensure(is_known && new_size > 0, EINVAL)?;
        let mut mapping = self.memory.mappings.at(at).filter(|_| old.end <= VDSO).ok_or(EFAULT)?.1.clone();
        ensure(new_size < VDSO, ENOMEM)?;
        if new_size > size {
            self.check_growth(new_size - size, mapping.is_data())?;
        }
        let move_to = |to: u64| syscall!(mremap, at, size, new_size, flags | MREMAP_FIXED, to);
        let to = if flags & MREMAP_FIXED != 0 {
            ensure(wanted >= MMAP_MIN_ADDR && pages_of(wanted, new_size, EINVAL)?.end <= VDSO, EINVAL)?;
            move_to(wanted)?
        } else if flags & MREMAP_DONTUNMAP == 0 && new_size <= size {
            return self.memory.unmap(at + new_size..old.end).and(Ok(at));
        } else if flags & MREMAP_DONTUNMAP == 0 && self.memory.is_free(old.end, new_size - size) {
            syscall!(mremap, at, size, new_size, 0)?
        } else {
            ensure(flags != 0, ENOMEM)?;
            move_to(self.memory.find_room(new_size)?)?
        };
        if flags & MREMAP_DONTUNMAP == 0 {
            self.memory.mappings.remove(old);
        }
        if mapping.base != 0 {
            mapping.base = mapping.base.wrapping_add(to).wrapping_sub(at);
        }
        self.memory.mappings.insert(to..to + new_size, mapping);
        self.after_unmapping();
        Ok(to)
    }

    pub(super) fn brk(&mut self, wanted: u64) -> Answer {
        if (HEAP..MAPS.start).contains(&wanted)
            && self.resize_heap(wanted.next_multiple_of(page_size())).is_ok()
        {
            self.memory.heap = wanted - HEAP;
        }
        Ok(HEAP + self.memory.heap)
    }

    fn resize_heap(&mut self, new_end: u64) -> Answer {
        let end = (HEAP + self.memory.heap).next_multiple_of(page_size());
        let size @ 1.. = new_end.saturating_sub(end) else { return self.memory.unmap(new_end..end) };
        self.check_growth(size, true)?;
        self.memory.map_anonymous(end, size, PROT_READ | PROT_WRITE, MAP_FIXED_NOREPLACE)?;
        self.memory.label(end, size, &Origin::Heap);
        // A small tool uses little of its first heap.
        if end > HEAP {
            self.advise_paging(end, size, PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS);
        }
        Ok(end)
    }

    /// `mlock` and `munlock`. The machine has no swap, so a lock only counts against its limit.
    pub(super) fn lock_memory(&mut self, at: u64, size: u64, locks: bool) -> Answer {
        let range = pages_of(at / page_size() * page_size(), size.saturating_add(at % page_size()), EINVAL)?;
        if locks {
            self.check_locking(range.end - range.start, range.clone(), ENOMEM)?;
        }
        let end = self.memory.mappings.mapped_until(range.clone());
        self.memory.mappings.change(range.start..end, |it| it.is_locked = locks);
        ensure(end == range.end, ENOMEM)
    }

    pub(super) fn mlockall(&mut self, flags: u64) -> Answer {
        ensure((1..=MCL_CURRENT | MCL_FUTURE).contains(&(flags & !MCL_ONFAULT)), EINVAL)?;
        // Linux counts only the used part of the stack.
        let counts = |it: &Mapping| flags & MCL_CURRENT != 0 && it.origin != Origin::Stack;
        self.check_locking(self.memory.mappings.size(counts), 0..VDSO, ENOMEM)?;
        self.memory.mappings.change(0..VDSO, |it| it.is_locked |= counts(it));
        self.memory.locks_new = flags & MCL_FUTURE != 0;
        Ok(0)
    }
}
