//! Handles ctrl-c and SIGTERM: the current run ends early, and its results are saved.

use std::sync::{
    Once,
    atomic::{AtomicBool, Ordering},
};

static INTERRUPTED: AtomicBool = AtomicBool::new(false);
static LISTENING: Once = Once::new();

/// Installs the signal handler on the first call. A second signal ends the program at once.
pub fn listen() {
    LISTENING.call_once(|| {
        let heard = ctrlc::set_handler(|| {
            if INTERRUPTED.swap(true, Ordering::Relaxed) {
                std::process::exit(i32::from(trial_library::exit::Exit::Interrupted.code()));
            }
        });
        #[cfg(unix)]
        if std::env::var_os("TRIAL_ENDS_WITH_PARENT").is_some() {
            interrupt_when_orphaned();
        }
        if let Err(error) = heard {
            tracing::warn!("cannot handle ctrl-c, which will end the program without saving: {error}");
        }
    });
}

/// A campaign must not outlive the test that has started it.
#[cfg(unix)]
fn interrupt_when_orphaned() {
    use std::{os::unix::process::parent_id, thread, time::Duration};
    let parent = parent_id();
    thread::spawn(move || {
        while parent_id() == parent {
            thread::sleep(Duration::from_millis(200));
        }
        INTERRUPTED.store(true, Ordering::Relaxed);
    });
}

/// True after the first ctrl-c or SIGTERM.
pub fn interrupted() -> bool {
    INTERRUPTED.load(Ordering::Relaxed)
}
