//! Duties that a server at rest has always done: no input waits for it, no timer is due, and its disks are idle.
//!
//! The functions named `audit` compare the private parts of a state. Only checks call them.

/// The first duty that is not done. It continues the sentence "the server does not".
pub(crate) type Audit = Result<(), &'static str>;

/// Ends an audit unless the duty is done.
macro_rules! duty {
    ($what:literal, $is_done:expr) => {
        $is_done.then_some(()).ok_or($what)?
    };
}
pub(crate) use duty;
