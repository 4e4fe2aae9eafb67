//! Constants about files and directories.

constants! {
    general: i32 { AT_FDCWD -100 }
    general: u64 { O_NONBLOCK 0o4000 O_CLOEXEC 0o2000000 }
}
