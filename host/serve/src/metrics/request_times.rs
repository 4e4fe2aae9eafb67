//! Where the time of a request goes: histograms of its parts, and the sizes of the queues.
//!
//! The parts have Kafka's names (`kafka.network.RequestMetrics`) and add up to `TotalTimeMs`.

use std::time::Duration;

use prometheus::{HistogramOpts, HistogramVec, IntGauge, Registry};
use trial_model::event::RequestTimes;

use super::{BUCKETS, register};

/// The histograms of a request's parts.
#[derive(Debug)]
pub(super) struct RequestParts {
    request_queue: HistogramVec,
    local: HistogramVec,
    remote: HistogramVec,
    response_queue: HistogramVec,
    response_send: HistogramVec,
    total: HistogramVec,
}

impl RequestParts {
    pub(super) fn new(registry: &Registry) -> RequestParts {
        let part = |name: &str, help: &str| {
            let opts = HistogramOpts::new(format!("kafka_network_requestmetrics_{name}timems"), help);
            register(registry, HistogramVec::new(opts.buckets(BUCKETS.to_vec()), &["node", "request"]))
        };
        RequestParts {
            request_queue: part("requestqueue", "Milliseconds that a request waits for a request handler."),
            local: part(
                "local",
                "Milliseconds that a request handler works on a request or waits for the disk.",
            ),
            remote: part("remote", "Milliseconds that a request waits for other nodes or for records."),
            response_queue: part(
                "responsequeue",
                "Milliseconds that a response waits for its network thread.",
            ),
            response_send: part(
                "responsesend",
                "Milliseconds that sending a response takes, with reading its records from the disk.",
            ),
            total: part("total", "Milliseconds from receiving a request to sending its response."),
        }
    }

    /// Records the times of a request. `labels` are the node and the kind of request.
    pub(super) fn observe(&self, labels: [&str; 2], times: RequestTimes) {
        let parts = [
            (&self.request_queue, times.request_queue),
            (&self.local, times.local),
            (&self.remote, times.remote),
            (&self.response_queue, times.response_queue),
            (&self.response_send, times.response_send),
        ];
        let total: Duration = parts.iter().map(|(_, time)| *time).sum();
        for (histogram, time) in parts.into_iter().chain([(&self.total, total)]) {
            histogram.with_label_values(&labels).observe(time.as_secs_f64() * 1_000.0);
        }
    }
}

/// Counts as one element of a queue until it is dropped. So a queue that is dropped with its node is empty.
#[derive(Debug)]
pub(crate) struct Queued(IntGauge);

impl Queued {
    pub(super) fn new(gauge: &IntGauge) -> Queued {
        gauge.inc();
        Queued(gauge.clone())
    }
}

impl Drop for Queued {
    fn drop(&mut self) {
        self.0.dec();
    }
}
