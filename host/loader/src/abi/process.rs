//! Constants about processes, signals, timers and memory.

constants! {
    general: i32 { SIGKILL 9 }
}
