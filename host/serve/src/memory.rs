//! Makes the process return freed memory to the operating system.

#![allow(unsafe_code, reason = "glibc has no safe interface for its settings")]

/// Buffers of at least this size, in bytes, go back to the system as soon as they are freed.
#[cfg(all(target_os = "linux", target_env = "gnu"))]
const GIVEN_BACK: std::ffi::c_int = 128 << 10;

/// Keeps glibc from holding on to freed buffers.
///
/// glibc returns a freed buffer at once only if its size reaches a threshold. By default this threshold grows to the
/// size of the largest buffer that was ever freed, up to 32 MiB. Smaller buffers come from a heap of each thread and
/// stay there when they are freed. After many restarts of brokers, most of the process's memory would be unused. A
/// threshold that is set explicitly does not grow.
pub(crate) fn give_back() {
    #[cfg(all(target_os = "linux", target_env = "gnu"))]
    // SAFETY: `mallopt` takes two numbers, and may be called at any time.
    unsafe {
        libc::mallopt(libc::M_MMAP_THRESHOLD, GIVEN_BACK);
        libc::mallopt(libc::M_TRIM_THRESHOLD, GIVEN_BACK);
    }
}

/// Returns the free pages within glibc's heaps to the system, once a second. Never ends where glibc is used.
///
/// By itself glibc shrinks a heap only from its end, so one small buffer there keeps all free pages before it. Each
/// thread has a heap, and nodes move between threads. So every heap would stay near the largest size that it ever had.
/// A single heap would avoid that too, but all threads would share its lock.
pub(crate) async fn trim_heaps() {
    #[cfg(all(target_os = "linux", target_env = "gnu"))]
    loop {
        tokio::time::sleep(std::time::Duration::from_secs(1)).await;
        // SAFETY: `malloc_trim` takes a number, locks each heap, and touches only free memory.
        unsafe { libc::malloc_trim(0) };
    }
}
