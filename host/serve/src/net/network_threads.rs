//! The `num.network.threads` of a node, and its queue of `queued.max.requests`.
//!
//! The connections share the network threads in turn, as in Kafka. A network thread is not a thread of the system: it
//! is the right to work, which one of its connections has at a time. A connection needs it to read, decode, encode and
//! write, and gives it up while its socket is not ready. It keeps it while the queue is full, and while its fetch reads
//! from the disk. The other connections of that thread then stand still.

use std::{future::poll_fn, pin::pin, sync::Arc, task::Poll, time::Duration};

use tokio::{
    sync::{Mutex, MutexGuard, OwnedSemaphorePermit, Semaphore},
    time::Instant,
};
use trial_model::threads::ThreadCounts;

use crate::metrics::{Busy, ThreadUse};

/// Hands out the network threads of a node to its connections.
pub(crate) struct NetworkThreads {
    count: usize,
    /// The threads that have had a connection.
    threads: Vec<Arc<NetworkThread>>,
    next: usize,
    queue: Arc<Semaphore>,
    usage: Option<Arc<ThreadUse>>,
}

impl NetworkThreads {
    /// `usage` is set if metrics are collected.
    pub(crate) fn new(counts: ThreadCounts, usage: Option<Arc<ThreadUse>>) -> NetworkThreads {
        let places = (counts.queued as usize).clamp(1, Semaphore::MAX_PERMITS);
        let (count, queue) = (counts.network.max(1) as usize, Arc::new(Semaphore::new(places)));
        NetworkThreads { count, threads: Vec::new(), next: 0, queue, usage }
    }

    /// The thread for a new connection.
    pub(crate) fn assign(&mut self) -> Arc<NetworkThread> {
        let nth = self.next;
        self.next = (nth + 1) % self.count;
        if nth == self.threads.len() {
            let (queue, usage) = (Arc::clone(&self.queue), self.usage.clone());
            self.threads.push(Arc::new(NetworkThread { turns: Mutex::new(()), queue, usage }));
        }
        Arc::clone(&self.threads[nth])
    }
}

/// One network thread.
pub(crate) struct NetworkThread {
    turns: Mutex<()>,
    /// The free places in the node's request queue.
    queue: Arc<Semaphore>,
    usage: Option<Arc<ThreadUse>>,
}

/// A network thread works for one connection until this is dropped.
struct Turn<'a> {
    since: Instant,
    _busy: Option<Busy>,
    _held: MutexGuard<'a, ()>,
}

/// A connection's share of its network thread. The connection keeps the thread until it frees it, or waits in
/// [`work`](ThreadShare::work).
pub(crate) struct ThreadShare<'a> {
    thread: &'a NetworkThread,
    turn: Option<Turn<'a>>,
    /// The time of all turns since the last request got its place in the queue.
    worked: Duration,
}

impl ThreadShare<'_> {
    pub(crate) fn of(thread: &NetworkThread) -> ThreadShare<'_> {
        ThreadShare { thread, turn: None, worked: Duration::ZERO }
    }

    /// Waits until this connection has the thread. Connections get it in the order in which they ask.
    pub(crate) async fn take(&mut self) {
        if self.turn.is_none() {
            let NetworkThread { turns, usage, .. } = self.thread;
            let held = match turns.try_lock() {
                Ok(held) => held,
                Err(_) => turns.lock().await,
            };
            self.turn =
                Some(Turn { since: Instant::now(), _busy: usage.as_ref().map(ThreadUse::busy), _held: held });
        }
    }

    /// Leaves the thread to other connections.
    pub(crate) fn free(&mut self) {
        self.worked += self.turn.take().map_or(Duration::ZERO, |turn| turn.since.elapsed());
    }

    /// Does `work` on the thread, and frees the thread whenever `work` waits. Cancel safe if `work` is.
    pub(crate) async fn work<T>(&mut self, work: impl Future<Output = T>) -> T {
        let mut work = pin!(work);
        loop {
            self.take().await;
            let done = poll_fn(|context| {
                // Without the thread, this is the wake-up of `work`. It needs a new turn.
                if self.turn.is_none() {
                    return Poll::Ready(None);
                }
                let outcome = work.as_mut().poll(context);
                if outcome.is_pending() {
                    self.free();
                }
                outcome.map(Some)
            });
            if let Some(outcome) = done.await {
                return outcome;
            }
        }
    }

    /// Takes a place in the request queue, and frees the thread. While the queue is full, the thread does nothing else.
    ///
    /// Also returns how long the thread has worked for this connection since the last call, without that wait.
    pub(crate) async fn place_in_queue(&mut self) -> (OwnedSemaphorePermit, Duration) {
        self.free();
        let queue = &self.thread.queue;
        let place = match Arc::clone(queue).try_acquire_owned() {
            Ok(place) => place,
            Err(_) => {
                self.take().await;
                Arc::clone(queue).acquire_owned().await.expect("the queue is never closed")
            }
        };
        self.turn = None;
        (place, std::mem::take(&mut self.worked))
    }
}

#[cfg(all(test, not(madsim)))]
mod tests {
    use tokio::time::timeout;

    use super::*;

    const LONG: Duration = Duration::from_secs(1);

    fn threads(network: u32, queued: u32) -> NetworkThreads {
        NetworkThreads::new(ThreadCounts { network, handlers: 1, queued }, None)
    }

    #[tokio::test(start_paused = true)]
    async fn a_full_queue_stops_the_connections_of_one_thread() {
        let mut threads = threads(2, 1);
        let assigned = [(); 3].map(|()| threads.assign());
        let [mut first, mut second, mut third] = assigned.each_ref().map(|thread| ThreadShare::of(thread));
        let only_place = first.place_in_queue().await;
        let mut blocked = pin!(first.place_in_queue());
        assert!(timeout(LONG, &mut blocked).await.is_err());
        assert!(timeout(LONG, second.work(async {})).await.is_ok(), "it has the other thread");
        assert!(timeout(LONG, third.work(async {})).await.is_err(), "it has the blocked thread");
        drop(only_place);
        let _place = blocked.await;
        assert!(timeout(LONG, third.work(async {})).await.is_ok());
    }

    #[tokio::test(start_paused = true)]
    async fn a_connection_that_waits_for_its_socket_holds_no_thread() {
        let thread = threads(1, 1).assign();
        let (mut one, mut other) = (ThreadShare::of(&thread), ThreadShare::of(&thread));
        let mut waiting = pin!(one.work(tokio::time::sleep(5 * LONG)));
        assert!(timeout(LONG, &mut waiting).await.is_err());
        timeout(LONG, other.take()).await.expect("the thread is free");
        assert!(timeout(10 * LONG, &mut waiting).await.is_err(), "it needs the thread to go on");
        other.free();
        assert!(timeout(LONG, waiting).await.is_ok());
        assert_eq!(other.place_in_queue().await.1, 10 * LONG, "only the time with the thread is work");
    }
}
