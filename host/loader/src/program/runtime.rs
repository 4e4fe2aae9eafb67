//! What a C library would give the loader: memory, comparisons, and an end after a panic.
//!
//! The loader cannot have one. The thread pointer belongs to the program's.

use alloc::format;
use core::{
    alloc::{GlobalAlloc, Layout},
    panic::PanicInfo,
    sync::atomic::{AtomicU64, Ordering::Relaxed},
};

use super::{
    kernel::{get, put, real},
    memory::{ANONYMOUS_PRIVATE, FIXED, LOADER_HEAP, PAGE, READ_WRITE},
    simulator,
};
use crate::line::Trouble;

/// The end of what the loader has mapped for itself.
static MAPPED: AtomicU64 = AtomicU64::new(LOADER_HEAP);

/// New memory for the loader. It is never given back.
pub fn pages(size: u64) -> u64 {
    let at = MAPPED.fetch_add(size.next_multiple_of(PAGE), Relaxed);
    real!(mmap, at, size, READ_WRITE, ANONYMOUS_PRIVATE | FIXED, -1_i64, 0).unwrap_or(0)
}

/// A list of free blocks for each power of two.
struct Heap([AtomicU64; 64]);

#[global_allocator]
static HEAP: Heap = Heap([const { AtomicU64::new(0) }; 64]);

impl Heap {
    fn list(&self, layout: Layout) -> (&AtomicU64, u64) {
        let size = layout.size().max(layout.align()).max(16).next_power_of_two();
        (&self.0[size.trailing_zeros() as usize], size as u64)
    }
}

fn push(list: &AtomicU64, block: u64) {
    put(block, list.swap(block, Relaxed));
}

// SAFETY: a block is aligned to its size or to a page, and is in no list while it is used. There is one real thread.
unsafe impl GlobalAlloc for Heap {
    unsafe fn alloc(&self, layout: Layout) -> *mut u8 {
        let (list, size) = self.list(layout);
        if list.load(Relaxed) == 0 {
            let first = pages(size);
            if first == 0 {
                return core::ptr::null_mut();
            }
            (first..first + size.max(PAGE)).step_by(size as usize).for_each(|block| push(list, block));
        }
        list.swap(get(list.load(Relaxed)), Relaxed) as *mut u8
    }

    unsafe fn dealloc(&self, block: *mut u8, layout: Layout) {
        push(self.list(layout).0, block as u64);
    }
}

#[panic_handler]
fn panic(info: &PanicInfo<'_>) -> ! {
    simulator::end_at_once(&Trouble::Panic { text: format!("{info}").into_bytes() })
}

#[unsafe(no_mangle)]
extern "C" fn memcmp(left: u64, right: u64, length: u64) -> i32 {
    let difference = |at: u64| i32::from(get::<u8>(left + at)) - i32::from(get::<u8>(right + at));
    (0..length).map(difference).find(|it| *it != 0).unwrap_or(0)
}

#[unsafe(no_mangle)]
extern "C" fn bcmp(left: u64, right: u64, length: u64) -> i32 {
    memcmp(left, right, length)
}

#[unsafe(no_mangle)]
extern "C" fn strlen(text: u64) -> u64 {
    // SAFETY: the caller passes a C string. A volatile read keeps the compiler from calling `strlen` here.
    (0..).find(|at| unsafe { ((text + at) as *const u8).read_volatile() } == 0).unwrap_or(0)
}

// Rust's precompiled libraries name these two. Nothing calls them, because a panic does not unwind.
#[unsafe(no_mangle)]
extern "C" fn rust_eh_personality() {}

#[unsafe(no_mangle)]
extern "C" fn _Unwind_Resume() {}
