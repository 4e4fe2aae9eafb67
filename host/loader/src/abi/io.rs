//! Constants about descriptors, pipes and sockets.

constants! {
    net: i32 { SOL_SOCKET 1 SCM_RIGHTS 1 }
    general: u64 { UIO_MAXIOV 1024 }
}
