//! Measures where the time of a request goes. The parts are those of Kafka's `RequestMetrics`.

use std::time::Duration;

use tokio::time::Instant;
use trial_model::event::RequestTimes;

/// A part of a request's time.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum TimePart {
    /// From the request's last byte until a request handler takes it.
    RequestQueue,
    /// At a request handler, with the time that the handler waits for the disk.
    Local,
    /// Waiting for other nodes or for records.
    Remote,
    /// Until the network thread begins with the response.
    ResponseQueue,
    /// Reading fetched records from the disk, and writing the response to the socket.
    ResponseSend,
}

/// The times of one request. It travels with the request and its response.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Stopwatch {
    times: RequestTimes,
    /// The part that runs, and since when.
    running: (TimePart, Instant),
    /// How long the network thread has worked for the connection since its last request, with sending that response.
    network_thread: Duration,
}

impl Stopwatch {
    /// Starts with the time in the request queue.
    pub(crate) fn start() -> Stopwatch {
        Stopwatch {
            times: RequestTimes::default(),
            network_thread: Duration::ZERO,
            running: (TimePart::RequestQueue, Instant::now()),
        }
    }

    /// Ends the part that runs, and begins `next`.
    pub(crate) fn switch(&mut self, next: TimePart) {
        let now = Instant::now();
        let (part, since) = std::mem::replace(&mut self.running, (next, now));
        *self.time_of(part) += now.saturating_duration_since(since);
    }

    /// Begins the running part anew. A link fault has held the message, and a server does not see that time.
    pub(crate) fn skip(&mut self) {
        self.running.1 = Instant::now();
    }

    /// The same with the work of the network thread until the request is in the queue.
    pub(crate) fn with_network_thread(self, network_thread: Duration) -> Stopwatch {
        Stopwatch { network_thread, ..self }
    }

    /// The time of both kinds of threads, once the handler is done. As in Kafka, waiting for the disk counts.
    pub(crate) fn thread_time(&self) -> Duration {
        self.network_thread + self.times.local
    }

    /// The times of all parts until now.
    pub(crate) fn stop(mut self) -> RequestTimes {
        self.switch(self.running.0);
        self.times
    }

    fn time_of(&mut self, part: TimePart) -> &mut Duration {
        match part {
            TimePart::RequestQueue => &mut self.times.request_queue,
            TimePart::Local => &mut self.times.local,
            TimePart::Remote => &mut self.times.remote,
            TimePart::ResponseQueue => &mut self.times.response_queue,
            TimePart::ResponseSend => &mut self.times.response_send,
        }
    }
}
