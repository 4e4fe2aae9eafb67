//! The checks on a broker that shows only its frames and one log.

use trial_model::{
    controller::record::{Record, TopicRecord},
    event::{NumbersAsNames, ReplicaRole, TruncateReason},
    machine::{ConnectionId, Input},
    protocol::{
        ErrorCode,
        produce::{Acks, PartitionProduce, ProduceRequest},
    },
    record::{batch::ProducerStamp, codec::BatchBuilder},
    time::Timestamp,
    units::{CorrelationId, ProducerEpoch, ProducerId, Sequence},
};

use super::*;
use crate::{
    Inspector, JudgeSetup,
    testing::{P, P1},
};

struct Broker {
    inspector: Inspector,
    batches: Vec<Batch>,
    uncleaned: Vec<Batch>,
    committed: u64,
    now: Instant,
    image: Image,
    config: BrokerConfig,
}

/// The batch with this offset and this sequence. There are two keys.
fn batch(nth: u32) -> Batch {
    let mut builder = BatchBuilder::new();
    builder.producer(ProducerStamp {
        id: ProducerId(7),
        epoch: ProducerEpoch(0),
        base_sequence: Sequence(nth),
    });
    builder.push(Timestamp(0), Some(&(nth % 2).to_be_bytes()[..]), Some(&b"value"[..]), &[]);
    let mut batch = builder.build();
    batch.assign(Offset(nth.into()), LeaderEpoch(0));
    batch
}

fn produce(nth: u32) -> Request {
    let partition = PartitionRef { topic: TopicRef::Id(P.topic), partition: P.partition };
    let partitions = vec![PartitionProduce { partition, batch: batch(nth) }];
    Request::Produce(ProduceRequest {
        acks: Acks::All,
        timeout: Duration::from_secs(5),
        partitions,
        transaction: None,
    })
}

impl Broker {
    /// A leader that has appended six batches.
    fn new(committed: u64) -> Broker {
        let mut inspector = Inspector::new(&JudgeSetup::default(), Box::new(NumbersAsNames));
        inspector.takes(Instant::ZERO, Now::default(), 0, &Input::Start);
        let batches: Vec<Batch> = (0..6).map(batch).collect();
        let appended = batches.iter().map(|it| Event::Appended {
            partition: P,
            role: ReplicaRole::Leader,
            base: it.base_offset(),
            end: it.end_offset(),
            epoch: LeaderEpoch(0),
            crc: it.header().crc,
            producer: it.header().producer,
            control: false,
            max_timestamp: Timestamp(0),
        });
        let events: Vec<Event> = appended.collect();
        let mut broker = Broker {
            inspector,
            batches,
            uncleaned: Vec::new(),
            committed,
            now: Instant::ZERO,
            image: Image::new(),
            config: BrokerConfig::default(),
        };
        assert_eq!(broker.step(&events, Vec::new()), None);
        broker
    }

    /// A step one second later. Returns the check that fails.
    fn step(&mut self, events: &[Event], exchanges: Vec<Exchange<'_>>) -> Option<&'static str> {
        let now = self.now + Duration::from_secs(1);
        self.now = now;
        let log = ShownLog {
            id: P,
            // It has no segment, so the first one ends with the log.
            directory: Path::new(env!("CARGO_MANIFEST_DIR")),
            batches: &self.batches,
            uncleaned: &self.uncleaned,
            start: Offset::ZERO,
            end: Offset(6),
            high_watermark: Offset(self.committed),
            leads: Some(LeaderEpoch(0)),
            in_sync: 2,
        };
        let outside = Outside {
            node: NodeId::broker(1),
            now: Now { monotonic: now, wall: Timestamp(now.since(Instant::ZERO).as_millis() as i64) },
            events,
            exchanges,
            rest: Some(now),
            image: &self.image,
            is_current: true,
            has_settings: true,
            are_disks_sound: true,
            is_older: false,
            first_config: &self.config,
            active: None,
            logs: vec![log],
            groups: Vec::new(),
        };
        self.inspector.observe(now, 0, &[], &outside);
        self.inspector.take_asides().first().map(|it| it.1.check)
    }
}

#[test]
fn a_leader_accepts_its_last_five_batches_and_the_next() {
    let is_wrong_to_refuse = |sequence: &u32| {
        let request = produce(*sequence);
        let response = request.refused(ErrorCode::OutOfOrderSequenceNumber);
        let exchange = Exchange { client: P1, request: &request, response: &response, images: &[] };
        Broker::new(6).step(&[], vec![exchange]) == Some("producers_are_remembered")
    };
    assert_eq!((0..9).filter(is_wrong_to_refuse).collect::<Vec<u32>>(), [1, 2, 3, 4, 5, 6]);
}

#[test]
fn a_write_waits_for_its_replicas_until_its_timeout() {
    for (committed, seconds) in [(6, 2), (5, 7)] {
        let mut broker = Broker::new(committed);
        let input = Input::Request {
            from: P1,
            connection: ConnectionId(1),
            correlation: CorrelationId(1),
            request: Box::new(produce(5)),
        };
        broker.inspector.takes(broker.now, Now { monotonic: broker.now, wall: Timestamp(0) }, 0, &input);
        let failed = (0..10).find_map(|second| Some((second, broker.step(&[], Vec::new())?)));
        assert_eq!(failed, Some((seconds, "requests_are_answered")));
    }
}

#[test]
fn a_cleaning_keeps_the_newest_record_of_each_key() {
    for (dropped, failed) in [(4, None), (5, Some("compaction_keeps_newest"))] {
        let mut broker = Broker::new(6);
        broker.uncleaned = broker.batches.clone();
        broker.batches.retain(|it| it.base_offset() >= Offset(dropped));
        let cleaned =
            Event::LogCleaned { partition: P, from: Offset::ZERO, to: Offset(6), kept: 6 - dropped, dropped };
        assert_eq!(broker.step(&[cleaned], Vec::new()), failed);
    }
}

#[test]
fn a_truncated_segment_may_be_as_old_as_its_file() {
    let overdue_after = |events: &[Event]| {
        let mut broker = Broker::new(6);
        broker
            .image
            .apply(Offset::ZERO, &Record::Topic(TopicRecord { topic: P.topic, name: "orders".into() }));
        broker.config.log_retention_ms = Some(Duration::from_secs(4));
        broker.config.log_retention_check_interval_ms = Duration::from_secs(1);
        broker.config.log_initial_task_delay_ms = Duration::ZERO;
        broker.step(events, Vec::new());
        (3..20).find(|_| broker.step(&[], Vec::new()) == Some("logs_are_maintained"))
    };
    let (from, to, why) = (Offset(7), Offset(6), TruncateReason::Diverged);
    let truncated = Event::Truncated { partition: P, from, to, why, high_watermark: to };
    assert_eq!([overdue_after(&[]), overdue_after(&[truncated])], [Some(8), Some(10)]);
}
