//! How much of their time the network threads and the request handlers of a node are idle.

use std::{
    sync::{Arc, Mutex, MutexGuard, PoisonError, Weak},
    time::Duration,
};

use prometheus::{CounterVec, GaugeVec, Opts, Registry};
use tokio::time::Instant;
use trial_model::{
    threads::ThreadKind,
    units::{NodeId, NodeRole},
};

use super::register;

/// The idle share is that of the last one to two such times. Kafka's `metrics.sample.window.ms`.
const WINDOW: Duration = Duration::from_secs(30);

/// Adds up the idle time of a node's threads of one kind.
#[derive(Debug)]
pub(crate) struct ThreadUse {
    threads: u32,
    state: Mutex<UseState>,
}

#[derive(Debug)]
struct UseState {
    busy: u32,
    last: Reading,
    /// The readings at the beginning of the last window and of the current one.
    windows: [Reading; 2],
}

/// The idle time of all threads together, from their start until `at`.
#[derive(Clone, Copy, Debug)]
struct Reading {
    at: Instant,
    idle_nanos: u128,
}

/// One thread is busy until this is dropped.
#[derive(Debug)]
pub(crate) struct Busy(Arc<ThreadUse>);

impl ThreadUse {
    pub(super) fn new(threads: u32) -> ThreadUse {
        let last = Reading { at: Instant::now(), idle_nanos: 0 };
        ThreadUse {
            threads: threads.max(1),
            state: Mutex::new(UseState { busy: 0, last, windows: [last; 2] }),
        }
    }

    /// Counts a thread as busy.
    pub(crate) fn busy(self: &Arc<Self>) -> Busy {
        self.until_now().busy += 1;
        Busy(Arc::clone(self))
    }

    fn until_now(&self) -> MutexGuard<'_, UseState> {
        let mut state = self.state.lock().unwrap_or_else(PoisonError::into_inner);
        let (at, idle) = (Instant::now(), u128::from(self.threads.saturating_sub(state.busy)));
        let more = at.saturating_duration_since(state.last.at).as_nanos() * idle;
        state.last = Reading { at, idle_nanos: state.last.idle_nanos + more };
        if at.saturating_duration_since(state.windows[1].at) >= WINDOW {
            state.windows = [state.windows[1], state.last];
        }
        state
    }

    /// The recent idle share from 0 to 1, and the idle nanoseconds of an average thread since the start.
    fn idle(&self) -> (f64, f64) {
        let state = self.until_now();
        let (from, to, threads) = (state.windows[0], state.last, f64::from(self.threads));
        let share = match to.at.saturating_duration_since(from.at).as_nanos() {
            0 => 1.0,
            nanos => (to.idle_nanos - from.idle_nanos) as f64 / threads / nanos as f64,
        };
        (share, to.idle_nanos as f64 / threads)
    }
}

impl Drop for Busy {
    fn drop(&mut self) {
        self.0.until_now().busy -= 1;
    }
}

/// The threads of one kind of a node. They are gone when the node has stopped.
pub(super) type ThreadPool = (NodeId, ThreadKind, Weak<ThreadUse>);

/// The idle metrics of all running nodes, for one response.
pub(super) fn gauges(pools: &[ThreadPool]) -> Registry {
    let registry = Registry::new();
    let share = |name: &str, threads: &str| {
        let help = format!("Share of the last 30 to 60 seconds in which {threads} were idle, from 0 to 1.");
        register(&registry, GaugeVec::new(Opts::new(format!("{name}avgidle_percent"), help), &["node"]))
    };
    let total = |name: &str, thread: &str| {
        let help = format!("Nanoseconds in which an average {thread} was idle.");
        register(&registry, CounterVec::new(Opts::new(name, help), &["node"]))
    };
    let pool = "kafka_server_kafkarequesthandlerpool";
    let network = share("kafka_network_socketserver_networkprocessor", "the network threads");
    let handlers = share(&format!("{pool}_requesthandler"), "the request handlers");
    let of_broker = share(&format!("{pool}_brokerrequesthandler"), "a broker's request handlers");
    let of_controller = share(&format!("{pool}_controllerrequesthandler"), "a controller's request handlers");
    let network_total = total("kafka_server_socket_server_metrics_io_wait_time_ns_total", "network thread");
    let handlers_total = total(&format!("{pool}_requesthandleravgidlepercent_count"), "request handler");
    for (node, kind, usage) in pools {
        let Some((idle, nanos)) = usage.upgrade().map(|usage| usage.idle()) else { continue };
        let (shares, total) = match (kind, node.role()) {
            (ThreadKind::Network, _) => (vec![&network], &network_total),
            (ThreadKind::Handler, NodeRole::Controller) => (vec![&handlers, &of_controller], &handlers_total),
            (ThreadKind::Handler, _) => (vec![&handlers, &of_broker], &handlers_total),
        };
        let node = [node.to_string()];
        shares.into_iter().for_each(|share| share.with_label_values(&node).set(idle));
        total.with_label_values(&node).inc_by(nanos);
    }
    registry
}

#[cfg(all(test, not(madsim)))]
mod tests {
    use tokio::time::advance;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn the_idle_share_counts_work_in_progress_and_forgets_old_work() {
        let usage = Arc::new(ThreadUse::new(4));
        assert_eq!(usage.idle(), (1.0, 0.0));
        advance(Duration::from_secs(10)).await;
        let busy = [usage.busy(), usage.busy()];
        advance(Duration::from_secs(10)).await;
        assert_eq!(usage.idle(), (0.75, 15e9));
        drop(busy);
        advance(WINDOW).await;
        assert_eq!(usage.idle(), (0.9, 45e9));
        advance(WINDOW).await;
        assert_eq!(usage.idle(), (1.0, 75e9));
    }
}
