//! The signals of the operating system that stop a cluster.

use std::io;

/// The signals that stop a cluster: ctrl-c, and SIGTERM on Unix.
pub(crate) struct Signals {
    #[cfg(unix)]
    all: [tokio::signal::unix::Signal; 2],
    #[cfg(windows)]
    all: [tokio::signal::windows::CtrlC; 1],
}

impl Signals {
    /// Begins to listen. The signals no longer end the process.
    pub(crate) fn new() -> io::Result<Signals> {
        #[cfg(unix)]
        {
            use tokio::signal::unix::{SignalKind, signal};

            Ok(Signals { all: [signal(SignalKind::terminate())?, signal(SignalKind::interrupt())?] })
        }
        #[cfg(windows)]
        Ok(Signals { all: [tokio::signal::windows::ctrl_c()?] })
    }

    /// Waits for the next signal.
    pub(crate) async fn received(&mut self) {
        std::future::poll_fn(|context| {
            let any = self.all.iter_mut().any(|signal| signal.poll_recv(context).is_ready());
            if any { std::task::Poll::Ready(()) } else { std::task::Poll::Pending }
        })
        .await;
    }
}
