//! Requests on their way through a server that answers everything at once.

use alloc::vec;

use core::time::Duration;

use super::*;
use crate::{
    disk::{Content, DiskDone, DiskOp, DiskReply, FileKind},
    event::Event,
    protocol::{ErrorCode, metadata::MetadataRequest, produce::ProduceRequest},
    time::Timestamp,
    units::{CorrelationId, NodeId, Offset, TopicPartition},
};

const MILLI: Duration = Duration::from_millis(1);

/// A server that answers everything at once. A Produce first writes to a file named after its connection.
struct Bench {
    threads: RequestThreads,
    now: Now,
    /// The connections whose requests the server has begun with, in order.
    served: Vec<u64>,
    /// The connections that got their responses, with the milliseconds of the run.
    answered: Vec<(u64, u64)>,
    done: Vec<RequestTimes>,
}

fn file(connection: u64) -> FileName {
    FileName::of_log(TopicPartition::default(), FileKind::Segment(Offset(connection)))
}

impl Bench {
    fn new(network: u32, handlers: u32, queued: u32, costs: RequestCosts) -> Bench {
        Bench {
            threads: RequestThreads::new(ThreadCounts { network, handlers, queued }, costs),
            now: Now { monotonic: Instant::ZERO, wall: Timestamp(0) },
            served: Vec::new(),
            answered: Vec::new(),
            done: Vec::new(),
        }
    }

    fn input(&mut self, input: Input) {
        let mut effects = Effects::new();
        let served = &mut self.served;
        self.threads.step(self.now, input, &mut effects, &mut |input, effects| {
            let Input::Request { from, connection, correlation, request } = input else { return };
            served.push(connection.0);
            let caller = Caller { node: from, connection, correlation };
            if matches!(*request, Request::Produce(_)) {
                let op = DiskOp::Append(Content::Bytes(vec![1].into()));
                effects.disk.push(DiskRequest { tag: DiskTag(1), file: file(connection.0), op });
            }
            if !matches!(&*request, Request::Produce(it) if it.acks == Acks::None) {
                effects.reply(caller, request.refused(ErrorCode::UnknownServerError));
            }
        });
        for outgoing in effects.mail {
            if let Outgoing::Reply { connection, .. } = outgoing {
                self.answered.push((connection.0, self.now.monotonic.0 / 1_000_000));
            }
        }
        self.done.extend(effects.events.into_iter().filter_map(|event| match event {
            Event::RequestDone { times, .. } => Some(times),
            _ => None,
        }));
    }

    fn ask(&mut self, connection: u64) {
        let request = MetadataRequest { topics: None, allow_auto_topic_creation: false };
        self.send(connection, Request::Metadata(request));
    }

    fn produce(&mut self, connection: u64, acks: Acks) {
        let request =
            ProduceRequest { acks, timeout: Duration::ZERO, transaction: None, partitions: Vec::new() };
        self.send(connection, Request::Produce(request));
    }

    fn send(&mut self, connection: u64, request: Request) {
        let (from, correlation, request) = (NodeId::client(1), CorrelationId(0), Box::new(request));
        self.input(Input::Request { from, connection: ConnectionId(connection), correlation, request });
    }

    fn written(&mut self, connection: u64) {
        let (tag, file, outcome) = (DiskTag(1), file(connection), Ok(DiskDone::Written));
        self.input(Input::Disk(DiskReply { tag, file, outcome }));
    }

    /// Lets the threads work until they have nothing to do.
    fn run(&mut self) {
        while let Some(at) = self.threads.deadline() {
            self.now.monotonic = at.max(self.now.monotonic);
            self.input(Input::Deadline);
        }
    }
}

fn handling(each: Duration) -> RequestCosts {
    RequestCosts { others: Cost { each, per_mib: Duration::ZERO }, ..RequestCosts::default() }
}

#[test]
fn without_costs_a_request_is_answered_at_once() {
    let mut bench = Bench::new(1, 1, 1, RequestCosts::default());
    for connection in 1..4 {
        bench.ask(connection);
    }
    assert_eq!(bench.answered, [(1, 0), (2, 0), (3, 0)]);
    assert_eq!(bench.threads.deadline(), None);
}

#[test]
fn requests_wait_for_a_free_handler() {
    for (handlers, expected) in [(1, [(1, 10), (2, 20), (3, 30)]), (2, [(1, 10), (2, 10), (3, 20)])] {
        let mut bench = Bench::new(3, handlers, 500, handling(10 * MILLI));
        for connection in 1..4 {
            bench.ask(connection);
        }
        bench.run();
        assert_eq!(bench.answered, expected, "{handlers} handlers");
        let queued: Vec<Duration> = bench.done.iter().map(|times| times.request_queue).collect();
        let expected: Vec<Duration> = expected.iter().map(|(_, at)| MILLI * (*at as u32 - 10)).collect();
        assert_eq!(queued, expected);
        assert!(bench.done.iter().all(|times| times.local == 10 * MILLI));
    }
}

#[test]
fn a_handler_that_writes_is_busy_until_the_disk_is_done() {
    let mut bench = Bench::new(1, 1, 500, RequestCosts::default());
    bench.produce(1, Acks::Leader);
    bench.ask(2);
    assert_eq!(bench.served, [1], "the only handler waits for its disk");
    bench.now.monotonic = Instant::ZERO + 7 * MILLI;
    bench.written(1);
    assert_eq!(bench.served, [1, 2]);
    assert_eq!(bench.done.last().map(|times| times.request_queue), Some(7 * MILLI));
}

#[test]
fn a_producer_without_acks_holds_one_handler_at_a_time() {
    let mut bench = Bench::new(1, 2, 500, RequestCosts::default());
    bench.produce(1, Acks::None);
    bench.produce(1, Acks::None);
    bench.ask(2);
    assert_eq!(bench.served, [1, 2], "the second request is read when the first is written");
    bench.written(1);
    assert_eq!(bench.served, [1, 2, 1]);
}

#[test]
fn a_full_queue_stops_the_network_threads() {
    let mut bench = Bench::new(1, 1, 1, handling(10 * MILLI));
    // One is being worked on, one waits in the queue, and the network thread has the third in its hands.
    for connection in 1..6 {
        bench.ask(connection);
    }
    assert_eq!(bench.threads.queue.len(), 1);
    assert_eq!(bench.threads.network[0].readable.len(), 2);
    bench.run();
    assert_eq!(bench.served, [1, 2, 3, 4, 5]);
    assert!(bench.answered[0].1 >= 10, "{:?}", bench.answered);
}

#[test]
fn a_connection_has_one_request_in_progress() {
    let mut bench = Bench::new(3, 8, 500, handling(10 * MILLI));
    bench.ask(1);
    bench.ask(1);
    bench.ask(2);
    bench.run();
    assert_eq!(bench.answered, [(1, 10), (2, 10), (1, 20)]);
}

#[test]
fn a_request_whose_connection_is_closed_is_carried_out_and_not_answered() {
    let mut bench = Bench::new(1, 1, 500, handling(10 * MILLI));
    bench.ask(1);
    bench.ask(2);
    bench.ask(2);
    bench.input(Input::Closed { connection: ConnectionId(2) });
    bench.run();
    assert_eq!((bench.served, bench.answered), (vec![1, 2], vec![(1, 10)]));
    assert!(
        bench.threads.connections.is_empty() || !bench.threads.connections.contains_key(&ConnectionId(2))
    );
}
