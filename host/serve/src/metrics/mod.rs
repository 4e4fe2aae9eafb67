//! Metrics under Kafka's names, for Prometheus.
//!
//! The names are those that Prometheus' JMX exporter derives from Kafka's MBeans with the usual rules:
//! `kafka.server:type=BrokerTopicMetrics,name=MessagesInPerSec` becomes
//! `kafka_server_brokertopicmetrics_messagesin_total`. Every metric has the label `node`, since a process may run
//! several nodes. Latencies are histograms here; the exporter has quantiles instead.
//!
//! `meter.rs` counts events, `request_times.rs` records the times of requests, `thread_use.rs` those of threads,
//! `sample.rs` reads gauges, and `http.rs` is the HTTP server that Prometheus scrapes.

mod http;
mod meter;
mod request_times;
mod sample;
mod thread_use;

use std::{
    collections::BTreeMap,
    net::SocketAddr,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
};

use prometheus::{IntCounterVec, IntGaugeVec, Opts, Registry, TextEncoder, core::Collector};
use trial_model::{printable::printable, threads::ThreadKind, units::NodeId};

pub(crate) use http::serve;
pub(crate) use meter::{Meter, RequestNames, Traffic};
pub(crate) use request_times::Queued;
use request_times::RequestParts;
use sample::Sample;
use thread_use::ThreadPool;
pub(crate) use thread_use::{Busy, ThreadUse};

/// The upper bounds of the latency buckets, in milliseconds.
const BUCKETS: [f64; 15] =
    [0.25, 0.5, 1.0, 2.0, 4.0, 8.0, 16.0, 32.0, 64.0, 128.0, 256.0, 512.0, 1_024.0, 4_096.0, 30_000.0];

/// The metrics of all nodes of this process.
#[derive(Debug)]
pub(crate) struct Metrics {
    registry: Registry,
    requests: IntCounterVec,
    parts: RequestParts,
    request_queue: IntGaugeVec,
    response_queue: IntGaugeVec,
    messages_in: IntCounterVec,
    bytes_in: IntCounterVec,
    bytes_out: IntCounterVec,
    replication_bytes_in: IntCounterVec,
    replication_bytes_out: IntCounterVec,
    produce_requests: IntCounterVec,
    fetch_requests: IntCounterVec,
    failed_produce: IntCounterVec,
    failed_fetch: IntCounterVec,
    isr_shrinks: IntCounterVec,
    isr_expands: IntCounterVec,
    failed_isr_updates: IntCounterVec,
    elections: IntCounterVec,
    unclean_elections: IntCounterVec,
    socket_in: IntCounterVec,
    socket_out: IntCounterVec,
    connections_created: IntCounterVec,
    connections_closed: IntCounterVec,
    connections: IntGaugeVec,
    samples: Mutex<BTreeMap<NodeId, Sample>>,
    pools: Mutex<Vec<ThreadPool>>,
}

impl Default for Metrics {
    fn default() -> Metrics {
        let registry = Registry::new();
        let counter = |name, help, labels: &[&str]| {
            register(&registry, IntCounterVec::new(Opts::new(name, help), labels))
        };
        let node = &["node"][..];
        let topic = &["node", "topic"][..];
        let queue = |name, help| register(&registry, IntGaugeVec::new(Opts::new(name, help), node));
        let connections =
            Opts::new("kafka_server_socket_server_metrics_connection_count", "Open connections.");
        Metrics {
            requests: counter(
                "kafka_network_requestmetrics_requests_total",
                "Requests received.",
                &["node", "request", "version"],
            ),
            parts: RequestParts::new(&registry),
            request_queue: queue(
                "kafka_network_requestchannel_requestqueuesize",
                "Requests that wait for a request handler. queued.max.requests is the limit.",
            ),
            response_queue: queue(
                "kafka_network_requestchannel_responsequeuesize",
                "Responses that wait for their network threads.",
            ),
            messages_in: counter(
                "kafka_server_brokertopicmetrics_messagesin_total",
                "Records appended by leaders.",
                topic,
            ),
            bytes_in: counter(
                "kafka_server_brokertopicmetrics_bytesin_total",
                "Bytes of record batches received from producers.",
                topic,
            ),
            bytes_out: counter(
                "kafka_server_brokertopicmetrics_bytesout_total",
                "Bytes of record batches sent to consumers.",
                topic,
            ),
            replication_bytes_in: counter(
                "kafka_server_brokertopicmetrics_replicationbytesin_total",
                "Bytes of record batches that followers received from leaders.",
                node,
            ),
            replication_bytes_out: counter(
                "kafka_server_brokertopicmetrics_replicationbytesout_total",
                "Bytes of record batches that leaders sent to followers.",
                node,
            ),
            produce_requests: counter(
                "kafka_server_brokertopicmetrics_totalproducerequests_total",
                "Produce requests, counted once for each partition.",
                topic,
            ),
            fetch_requests: counter(
                "kafka_server_brokertopicmetrics_totalfetchrequests_total",
                "Fetch requests of consumers, counted once for each partition.",
                topic,
            ),
            failed_produce: counter(
                "kafka_server_brokertopicmetrics_failedproducerequests_total",
                "Produce requests that failed, counted once for each failed partition.",
                topic,
            ),
            failed_fetch: counter(
                "kafka_server_brokertopicmetrics_failedfetchrequests_total",
                "Fetch requests that failed, counted once for each failed partition.",
                topic,
            ),
            isr_shrinks: counter(
                "kafka_server_replicamanager_isrshrinks_total",
                "ISR changes that removed a replica.",
                node,
            ),
            isr_expands: counter(
                "kafka_server_replicamanager_isrexpands_total",
                "ISR changes that added a replica.",
                node,
            ),
            failed_isr_updates: counter(
                "kafka_server_replicamanager_failedisrupdates_total",
                "ISR changes that the controller rejected, or that got no response.",
                node,
            ),
            elections: counter(
                "kafka_controller_controllerstats_leaderelectionrateandtimems_count",
                "Leader elections by the active controller.",
                node,
            ),
            unclean_elections: counter(
                "kafka_controller_controllerstats_uncleanleaderelections_total",
                "Unclean leader elections by the active controller.",
                node,
            ),
            socket_in: counter(
                "kafka_server_socket_server_metrics_incoming_byte_total",
                "Bytes of requests received.",
                node,
            ),
            socket_out: counter(
                "kafka_server_socket_server_metrics_outgoing_byte_total",
                "Bytes of responses sent.",
                node,
            ),
            connections_created: counter(
                "kafka_server_socket_server_metrics_connection_creation_total",
                "Connections opened.",
                node,
            ),
            connections_closed: counter(
                "kafka_server_socket_server_metrics_connection_close_total",
                "Connections closed.",
                node,
            ),
            connections: register(&registry, IntGaugeVec::new(connections, node)),
            samples: Mutex::default(),
            pools: Mutex::default(),
            registry,
        }
    }
}

/// Registers a new metric. The names are constants of this crate, so an invalid or repeated name is a bug and panics.
fn register<T: Collector + Clone + 'static>(registry: &Registry, made: prometheus::Result<T>) -> T {
    let made = made.expect("the name of a metric is valid");
    registry.register(Box::new(made.clone())).expect("the name of a metric is unique");
    made
}

impl Metrics {
    fn samples(&self) -> MutexGuard<'_, BTreeMap<NodeId, Sample>> {
        self.samples.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Replaces the gauges of a node.
    fn set_sample(&self, node: NodeId, sample: Sample) {
        self.samples().insert(node, sample);
    }

    /// Removes the gauges of a stopped node. Its counters stay.
    pub(crate) fn node_stopped(&self, node: NodeId) {
        self.samples().remove(&node);
    }

    /// Begins to measure `count` threads of a node that starts. Their metrics disappear with the returned value.
    pub(crate) fn threads(&self, node: NodeId, kind: ThreadKind, count: u32) -> Arc<ThreadUse> {
        let usage = Arc::new(ThreadUse::new(count));
        let mut pools = self.pools.lock().unwrap_or_else(PoisonError::into_inner);
        pools.retain(|pool| (pool.0, pool.1) != (node, kind));
        pools.push((node, kind, Arc::downgrade(&usage)));
        usage
    }

    /// All metrics in Prometheus' text format.
    pub(crate) fn text(&self) -> String {
        let mut families = self.registry.gather();
        families.extend(sample::gauges(&self.samples()).gather());
        let pools = self.pools.lock().unwrap_or_else(PoisonError::into_inner).clone();
        families.extend(thread_use::gauges(&pools).gather());
        families.sort_by(|a, b| a.name().cmp(b.name()));
        TextEncoder::new().encode_to_string(&families).unwrap_or_default()
    }
}

/// Parses the address of the metrics server: `HOST:PORT`, or `PORT` for 127.0.0.1.
///
/// Fails for anything else, and for unknown hosts.
pub fn address(text: &str) -> Result<SocketAddr, String> {
    use std::net::ToSocketAddrs;
    let text = text.strip_prefix(':').unwrap_or(text);
    let (host, port) = text.rsplit_once(':').unwrap_or(("127.0.0.1", text));
    let port: u16 = port.parse().map_err(|_| format!("`{}`: expected PORT or HOST:PORT", printable(text)))?;
    let host = host.trim_start_matches('[').trim_end_matches(']');
    let found =
        (host, port).to_socket_addrs().map_err(|error| format!("`{}`: {error}", printable(host)))?.next();
    found.ok_or_else(|| format!("`{host}` has no address"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_port_without_host_means_127_0_0_1() {
        assert_eq!(address("9404"), Ok(([127, 0, 0, 1], 9404).into()));
        assert_eq!(address(":9404"), address("9404"));
        assert_eq!(address("0.0.0.0:1"), Ok(([0, 0, 0, 0], 1).into()));
        assert_eq!(address("[::1]:1").map(|address| address.is_ipv6()), Ok(true));
        assert!(address("here").is_err() && address("localhost:").is_err() && address("70000").is_err());
    }
}
