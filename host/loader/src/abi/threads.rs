//! Constants about threads, futexes, clocks and the processor.

constants! {
    general: u64 { FUTEX_WAIT 0 }
}
