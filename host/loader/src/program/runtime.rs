//! What a C library would give the loader: memory, comparisons, and an end after a panic.
//!
//! The loader cannot have one. The thread pointer belongs to the program's.

#![allow(suspicious_runtime_symbol_definitions, reason = "pointers and `u64` are passed alike")]

use alloc::format;
use core::{
    alloc::{GlobalAlloc, Layout},
    panic::PanicInfo,
    sync::atomic::{AtomicU64, Ordering::Relaxed},
};

use super::{kernel::syscall, simulator, user::page_size};
use crate::{abi::threads::*, line::Trouble};

/// Where `build.rs` puts the loader's code, and how much room that has.
pub const LOADER: u64 = 0x6000_0000_0000;
pub const LOADER_SIZE: u64 = 1 << 24;
const LOADER_HEAP: u64 = LOADER + (1 << 32);

/// The end of what the loader has mapped for itself.
static MAPPED: AtomicU64 = AtomicU64::new(LOADER_HEAP);

/// New memory for the loader. It is never given back.
pub fn pages(size: u64) -> u64 {
    let at = MAPPED.fetch_add(size.next_multiple_of(page_size()), Relaxed);
    if map_at(at, size) { at } else { 0 }
}

/// Maps zeros at an address that is free.
pub fn map_at(address: u64, size: u64) -> bool {
    let flags = MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE | MAP_FIXED_NOREPLACE;
    syscall!(mmap, address, size, PROT_READ | PROT_WRITE, flags, -1, 0).is_ok()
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

/// # Safety
///
/// The block is unused, and has the size of the list's blocks.
unsafe fn push(list: &AtomicU64, block: u64) {
    // SAFETY: a block has at least 16 bytes.
    unsafe { (block as *mut u64).write(list.swap(block, Relaxed)) }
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
            // SAFETY: the pages are new.
            (first..first + size.max(page_size()))
                .step_by(size as usize)
                .for_each(|block| unsafe { push(list, block) });
        }
        // SAFETY: a free block begins with the address of the next one.
        list.swap(unsafe { (list.load(Relaxed) as *const u64).read() }, Relaxed) as *mut u8
    }

    unsafe fn dealloc(&self, block: *mut u8, layout: Layout) {
        // SAFETY: the caller gives the block up.
        unsafe { push(self.list(layout).0, block as u64) }
    }
}

#[panic_handler]
fn panic(info: &PanicInfo<'_>) -> ! {
    simulator::end_at_once(&Trouble::Panic { text: format!("{info}").into_bytes() })
}

#[unsafe(no_mangle)]
unsafe extern "C" fn memcmp(left: *const u8, right: *const u8, length: usize) -> i32 {
    // SAFETY: the caller passes `length` bytes twice.
    let difference = |at| unsafe { i32::from(*left.add(at)) - i32::from(*right.add(at)) };
    (0..length).map(difference).find(|it| *it != 0).unwrap_or(0)
}

#[unsafe(no_mangle)]
unsafe extern "C" fn bcmp(left: *const u8, right: *const u8, length: usize) -> i32 {
    // SAFETY: the contract is the same.
    unsafe { memcmp(left, right, length) }
}

#[unsafe(no_mangle)]
unsafe extern "C" fn strlen(text: u64) -> u64 {
    // SAFETY: the caller passes a C string. A volatile read keeps the compiler from calling `strlen` here.
    (0..).find(|at| unsafe { ((text + at) as *const u8).read_volatile() } == 0).unwrap_or(0)
}

// Rust's precompiled libraries name these two. Nothing calls them, because a panic does not unwind.
#[unsafe(no_mangle)]
extern "C" fn rust_eh_personality() {}

#[unsafe(no_mangle)]
extern "C" fn _Unwind_Resume() {}
