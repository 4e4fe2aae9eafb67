//! How a command or a debugger's session reaches the user.

use std::time::Duration;

/// A wait for the user looks for ctrl-c this often.
pub(crate) const POLL: Duration = Duration::from_millis(50);

/// The user's terminal.
#[derive(Clone, Copy)]
pub struct Console {
    /// Prints a note as a line of standard error.
    pub tell: fn(&str),
    /// Whether the user has pressed ctrl-c.
    pub is_interrupted: fn() -> bool,
}
