//! Tests of brokers in a small cluster, with real controllers.

mod cluster;
mod out_of_range;
#[cfg(feature = "museum")]
mod museum;

use self::cluster::{Cluster, records};
use crate::{
    command::NodeCommand,
    config::{BrokerConfig, MinInsyncReplicas},
    event::{Event, HaltReason},
    museum::Museum,
    protocol::{
        ErrorCode, Request, Response,
        configs::{
            ConfigChange, ConfigOrigin, ConfigOwner, DescribeConfigsRequest, IncrementalAlterConfigsRequest,
        },
        list_offsets::{ListOffsetsRequest, OffsetSpec, PartitionListOffsets},
        produce::Acks,
        producer_ids::InitProducerIdRequest,
        topics::{DeleteRecordsRequest, DeleteTopicsRequest},
    },
    units::{NodeId, Offset, TopicPartition},
};

const B1: NodeId = NodeId::broker(1);
const B2: NodeId = NodeId::broker(2);
const B3: NodeId = NodeId::broker(3);

fn config() -> BrokerConfig {
    let mut config = BrokerConfig::default();
    for (key, value) in [
        ("broker.heartbeat.interval.ms", "200"),
        ("broker.session.timeout.ms", "1000"),
        ("replica.lag.time.max.ms", "1000"),
        ("replica.fetch.backoff.ms", "100"),
        ("replica.high.watermark.checkpoint.interval.ms", "500"),
    ] {
        config.set(key, value).expect("the value is within the key's bounds");
    }
    config
}

fn three_brokers() -> Cluster {
    let mut cluster = Cluster::new(1, 3, &config(), Museum::CLOSED);
    cluster.settle();
    cluster
}

fn base_offset(answer: &crate::protocol::produce::PartitionProduced) -> Result<u64, ErrorCode> {
    answer.result.map(|produced| produced.base_offset.0)
}

#[test]
fn one_broker_appends_and_serves_records() {
    let mut cluster = Cluster::new(1, 1, &config(), Museum::CLOSED);
    cluster.settle();
    let partition = TopicPartition::new(cluster.create("orders", &[&[1]], &[]), 0);
    for (acks, at) in [(Acks::All, 0), (Acks::Leader, 3)] {
        assert_eq!(base_offset(&cluster.produced(B1, partition, acks, records(3, None))), Ok(at));
    }
    let fetched = cluster.fetched(B1, partition, 0, 0);
    assert_eq!((fetched.error, fetched.high_watermark, fetched.batches.len()), (None, Offset(6), 2));
}

#[test]
fn an_audit_finds_parts_that_do_not_fit() {
    use super::{Broker, Timer};
    let mut cluster = three_brokers();
    cluster.create("orders", &[&[1, 2], &[2, 1]], &[]);
    cluster.run(1_230);
    let crate::node::Node::Broker(broker) = &cluster.nodes[&B1] else { panic!("it is a broker") };
    assert_eq!(broker.audit(|_, _| true), Ok(()));
    assert_eq!(broker.audit(|to, _| to != B2), Err("give up a request that has ended"));
    let changes: [(fn(&mut Broker), &str); 5] = [
        (|it| _ = it.timers.cancel(&Timer::Retention), "schedule its regular tasks"),
        (|it| it.replicas = Default::default(), "cancel the timers of a removed replica"),
        (|it| it.sessions = Default::default(), "forget a former reader"),
        (|it| _ = it.fetchers.pop_due(crate::time::Instant::FOREVER), "go on fetching"),
        (|it| it.producer_ids.requested(it.correlation), "keep track of its request for producer ids"),
    ];
    for (change, duty) in changes {
        let mut changed = Broker::clone(broker);
        change(&mut changed);
        assert_eq!(changed.audit(|_, _| true), Err(duty));
    }
}

#[test]
fn acks_all_waits_for_the_whole_isr() {
    let mut cluster = three_brokers();
    let partition = TopicPartition::new(cluster.create("orders", &[&[1, 2, 3]], &[]), 0);
    assert_eq!(base_offset(&cluster.produced(B1, partition, Acks::All, records(3, None))), Ok(0));
    for broker in [B2, B3] {
        let written = |event: &Event| matches!(event, Event::Written { end, .. } if *end == Offset(3));
        assert!(
            cluster.has(broker, written),
            "every broker must have written the record: {}",
            cluster.event_log(broker)
        );
    }
    let before = cluster.now;
    assert_eq!(base_offset(&cluster.produced(B1, partition, Acks::All, records(2, None))), Ok(3));
    assert!(
        cluster.now - before < 3_000_000,
        "the fetch must return before its long poll ends: it took {} ns",
        cluster.now - before
    );
    cluster.run(1_000);
    assert_eq!(cluster.high_watermark(B1, partition), Some(Offset(5)));
    for broker in [B2, B3] {
        assert_eq!(cluster.high_watermark(broker, partition), Some(Offset(5)));
        let adopted =
            |event: &Event| matches!(event, Event::HighWatermarkAdopted { to, .. } if *to == Offset(5));
        assert!(
            cluster.has(broker, adopted),
            "every broker must have adopted the high watermark: {}",
            cluster.event_log(broker)
        );
    }
}

#[test]
fn a_consumer_waits_for_committed_records() {
    let mut cluster = three_brokers();
    let partition = TopicPartition::new(cluster.create("orders", &[&[1, 2, 3]], &[]), 0);
    let produced = cluster.produce(B1, partition, Acks::All, records(1, None));
    let fetched = cluster.fetched(B1, partition, 0, 5_000);
    assert_eq!(fetched.batches.len(), 1);
    assert!(cluster.reply(produced).is_some(), "the record is acknowledged once it is committed");
    let before = cluster.now;
    assert!(cluster.fetched(B1, partition, 1, 300).batches.is_empty());
    assert!(cluster.now - before >= 300_000_000, "the fetch waits for the whole of fetch.max.wait.ms");
}

#[test]
fn a_new_leader_has_all_acknowledged_records() {
    let mut cluster = three_brokers();
    let partition =
        TopicPartition::new(cluster.create("orders", &[&[1, 2, 3]], &[("min.insync.replicas", "2")]), 0);
    assert_eq!(base_offset(&cluster.produced(B1, partition, Acks::All, records(5, None))), Ok(0));
    cluster.kill(B1);
    cluster.wait(|cluster| cluster.leader(partition).is_some_and(|(leader, _)| leader != B1));
    let (leader, _) = cluster.leader(partition).expect("the partition has a leader");
    assert_eq!(base_offset(&cluster.produced(leader, partition, Acks::All, records(1, None))), Ok(5));
    let fetched = cluster.fetched(leader, partition, 0, 0);
    assert_eq!(fetched.high_watermark, Offset(6));
    cluster.start(B1);
    let full = |event: &Event| matches!(event, Event::IsrAdopted { isr, .. } if isr.len() == 3);
    cluster.events.clear();
    cluster.wait(|cluster| cluster.has(leader, full));
    assert!(cluster.has(B1, |event| matches!(event, Event::Recovered { end, .. } if *end == Offset(5))));
}

#[test]
fn a_follower_that_is_cut_off_leaves_the_isr_and_returns() {
    let mut cluster = three_brokers();
    let partition = TopicPartition::new(cluster.create("orders", &[&[1, 2, 3]], &[]), 0);
    assert_eq!(base_offset(&cluster.produced(B1, partition, Acks::All, records(1, None))), Ok(0));
    cluster.cut(B1, B3);
    assert_eq!(base_offset(&cluster.produced(B1, partition, Acks::All, records(1, None))), Ok(1));
    let isr =
        |len: usize| move |event: &Event| matches!(event, Event::IsrAdopted { isr, .. } if isr.len() == len);
    assert!(cluster.has(B1, isr(2)), "the follower must have left the ISR");
    cluster.events.clear();
    cluster.heal();
    cluster.wait(|cluster| cluster.has(B1, isr(3)));
    assert_eq!(base_offset(&cluster.produced(B1, partition, Acks::All, records(1, None))), Ok(2));
}

#[test]
fn a_follower_does_not_wait_for_a_response_that_its_leader_lost() {
    let mut config = config();
    config.set("request.timeout.ms", "500").expect("the value is within the key's bounds");
    let mut cluster = Cluster::new(1, 3, &config, Museum::CLOSED);
    cluster.settle();
    let partition = TopicPartition::new(cluster.create("orders", &[&[1, 2, 3]], &[]), 0);
    for other in [NodeId::controller(1), B2, B3] {
        cluster.cut(B1, other);
    }
    cluster.wait(|cluster| cluster.leader(partition).is_some_and(|(leader, _)| leader == B2));
    cluster.run(1_000);
    cluster.heal_keeping_connections();
    let isr =
        |len: usize| move |event: &Event| matches!(event, Event::IsrAdopted { isr, .. } if isr.len() == len);
    cluster.wait(|cluster| cluster.has(B2, isr(3)));
    cluster.kill(B2);
    cluster.wait(|cluster| cluster.leader(partition).is_some_and(|(leader, _)| leader == B1));
    cluster.events.clear();
    cluster.run(5_000);
    assert!(!cluster.has(B1, isr(1)), "broker-3 must stay in the ISR: {}", cluster.event_log(B1));
}

#[test]
fn acks_all_is_refused_below_min_isr() {
    let mut cluster = Cluster::new(1, 2, &config(), Museum::CLOSED);
    cluster.settle();
    let partition =
        TopicPartition::new(cluster.create("orders", &[&[1, 2]], &[("min.insync.replicas", "2")]), 0);
    assert_eq!(base_offset(&cluster.produced(B1, partition, Acks::All, records(1, None))), Ok(0));
    cluster.kill(B2);
    cluster.wait(|cluster| {
        cluster.has(B1, |event| matches!(event, Event::IsrAdopted { isr, .. } if isr.len() == 1))
    });
    let refused = cluster.produced(B1, partition, Acks::All, records(1, None));
    assert_eq!(base_offset(&refused), Err(ErrorCode::NotEnoughReplicas));
    assert_eq!(base_offset(&cluster.produced(B1, partition, Acks::Leader, records(1, None))), Ok(1));
    assert_eq!(
        cluster.fetched(B1, partition, 0, 0).high_watermark,
        Offset(1),
        "the high watermark does not advance below min.insync.replicas (KIP-966)"
    );
}

#[test]
fn a_repeated_batch_gets_its_first_offsets() {
    let mut cluster = three_brokers();
    let partition = TopicPartition::new(cluster.create("orders", &[&[1, 2, 3]], &[]), 0);
    let batch = records(3, Some((7, 0)));
    assert_eq!(base_offset(&cluster.produced(B1, partition, Acks::All, batch.clone())), Ok(0));
    assert_eq!(base_offset(&cluster.produced(B1, partition, Acks::All, batch)), Ok(0));
    assert!(cluster.has(B1, |event| matches!(event, Event::DuplicateAnswered { .. })));
    let gap = cluster.produced(B1, partition, Acks::All, records(1, Some((7, 9))));
    assert_eq!(base_offset(&gap), Err(ErrorCode::OutOfOrderSequenceNumber));
}

#[test]
fn a_follower_refuses_a_produce_and_names_the_leader() {
    let mut cluster = three_brokers();
    let partition = TopicPartition::new(cluster.create("orders", &[&[1, 2, 3]], &[]), 0);
    let refused = cluster.produced(B2, partition, Acks::All, records(1, None));
    assert_eq!(base_offset(&refused), Err(ErrorCode::NotLeaderOrFollower));
    assert_eq!(refused.leader.and_then(|hint| hint.leader), Some(B1));
    let unknown = TopicPartition::new(crate::units::TopicId(77_777), 0);
    let refused = cluster.produced(B2, unknown, Acks::All, records(1, None));
    assert_eq!(base_offset(&refused), Err(ErrorCode::UnknownTopicId));
}

#[test]
fn a_clean_shutdown_moves_leaderships_and_is_recognized_at_startup() {
    let mut cluster = three_brokers();
    let partition = TopicPartition::new(cluster.create("orders", &[&[1, 2, 3]], &[]), 0);
    assert_eq!(base_offset(&cluster.produced(B1, partition, Acks::All, records(3, None))), Ok(0));
    cluster.tell(B1, NodeCommand::Shutdown);
    cluster.wait(|cluster| cluster.halted(B1).is_some());
    assert_eq!(cluster.halted(B1), Some(HaltReason::Shutdown));
    assert!(cluster.leader(partition).is_some_and(|(leader, _)| leader != B1));
    cluster.events.clear();
    cluster.start(B1);
    cluster.settle_one(B1);
    assert!(
        cluster
            .has(B1, |event| matches!(event, Event::Recovered { clean: true, end, .. } if *end == Offset(3))),
        "broker-1 must recover its log as after a clean shutdown: {}",
        cluster.event_log(B1)
    );
}

#[test]
fn a_shutdown_before_the_unfencing_is_not_clean() {
    let mut cluster = three_brokers();
    let partition = TopicPartition::new(cluster.create("orders", &[&[1, 2, 3]], &[]), 0);
    assert_eq!(base_offset(&cluster.produced(B1, partition, Acks::All, records(3, None))), Ok(0));
    cluster.run(100);
    cluster.kill(B1);
    let starts = Event::BrokerStateChanged { state: crate::event::BrokerState::Starting };
    for _ in 0..2 {
        cluster.events.clear();
        cluster.start(B1);
        cluster.wait(|cluster| cluster.has(B1, |event| *event == starts));
        assert!(cluster.has(B1, |it| matches!(it, Event::Recovered { clean: false, end: Offset(3), .. })));
        cluster.tell(B1, NodeCommand::Shutdown);
        cluster.wait(|cluster| cluster.halted(B1).is_some());
    }
}

#[test]
fn deleting_a_topic_deletes_its_logs() {
    let mut cluster = three_brokers();
    let topic = cluster.create("orders", &[&[1, 2, 3], &[2, 3, 1]], &[]);
    let request =
        DeleteTopicsRequest::named(alloc::vec!["orders".into()], core::time::Duration::from_secs(5));
    cluster.ask(B2, Request::DeleteTopics(request));
    cluster.run(500);
    for broker in [B1, B2, B3] {
        let stopped = |event: &Event| matches!(event, Event::ReplicaStopped { deleted: true, .. });
        assert_eq!(cluster.count(broker, stopped), 2);
        let of_topic = |dir: crate::disk::Dir| matches!(dir, crate::disk::Dir::Log(p) if p.topic == topic);
        assert!(!cluster.disks[&broker].cache.keys().any(|file| of_topic(file.dir)));
    }
}

#[test]
fn delete_records_is_answered_after_all_replicas_have_deleted() {
    let mut cluster = three_brokers();
    let partition = TopicPartition::new(cluster.create("orders", &[&[1, 2, 3]], &[]), 0);
    assert_eq!(base_offset(&cluster.produced(B1, partition, Acks::All, records(3, None))), Ok(0));
    assert_eq!(base_offset(&cluster.produced(B1, partition, Acks::All, records(3, None))), Ok(3));
    let request = DeleteRecordsRequest {
        partitions: alloc::vec![(partition.into(), Some(Offset(3)))],
        timeout: core::time::Duration::from_secs(5),
    };
    let Response::DeleteRecords(response) = cluster.ask(B1, Request::DeleteRecords(request)) else {
        panic!("expected a DeleteRecords response")
    };
    assert_eq!(response.partitions[0].1, Ok(Offset(3)));
    for broker in [B2, B3] {
        assert!(cluster.has(broker, |event| matches!(event, Event::LogStartMoved { to: Offset(3), .. })));
    }
    assert_eq!(cluster.fetched(B1, partition, 0, 0).error, Some(ErrorCode::OffsetOutOfRange));
}

/// As in Kafka, a live follower that does not fetch delays the response.
#[test]
fn delete_records_waits_for_a_live_follower_until_it_times_out() {
    let mut cluster = three_brokers();
    let partition = TopicPartition::new(cluster.create("orders", &[&[1, 2, 3]], &[]), 0);
    assert_eq!(base_offset(&cluster.produced(B1, partition, Acks::All, records(3, None))), Ok(0));
    cluster.run(600);
    cluster.cut(B1, B3);
    let mut delete = |timeout: u64| {
        let timeout = core::time::Duration::from_millis(timeout);
        let partitions = alloc::vec![(partition.into(), Some(Offset(3)))];
        let before = cluster.now;
        let request = Request::DeleteRecords(DeleteRecordsRequest { partitions, timeout });
        let Response::DeleteRecords(response) = cluster.ask(B1, request) else {
            panic!("expected a DeleteRecords response")
        };
        let waited = (cluster.now - before) / 1_000_000;
        cluster.heal();
        (response.partitions[0].1, waited)
    };
    let (told, waited) = delete(700);
    assert_eq!(told, Err(ErrorCode::RequestTimedOut));
    assert!((700..710).contains(&waited), "the request must time out after 700 ms: it took {waited} ms");
    let (told, waited) = delete(5_000);
    assert_eq!(told, Ok(Offset(3)));
    assert!(waited < 2_000, "the request must be answered before its timeout: it took {waited} ms");
}

#[test]
fn list_offsets_finds_the_start_and_end_of_a_log() {
    let mut cluster = three_brokers();
    let partition = TopicPartition::new(cluster.create("orders", &[&[1, 2, 3]], &[]), 0);
    assert_eq!(base_offset(&cluster.produced(B1, partition, Acks::All, records(4, None))), Ok(0));
    let asked = |spec| PartitionListOffsets { partition: partition.into(), current_leader_epoch: None, spec };
    let request = ListOffsetsRequest {
        replica: None,
        partitions: alloc::vec![asked(OffsetSpec::Earliest), asked(OffsetSpec::Latest)],
        isolation: Default::default(),
    };
    let Response::ListOffsets(response) = cluster.ask(B1, Request::ListOffsets(request)) else {
        panic!("expected a ListOffsets response")
    };
    let found: alloc::vec::Vec<Option<u64>> = response
        .partitions
        .iter()
        .map(|found| {
            found.result.expect("the partition's leader answers with an offset").map(|found| found.offset.0)
        })
        .collect();
    assert_eq!(found, [Some(0), Some(4)]);
}

#[test]
fn each_producer_id_is_given_once() {
    let mut cluster = three_brokers();
    let mut given = alloc::collections::BTreeSet::new();
    for broker in [B1, B2, B1, B3] {
        let request = Request::InitProducerId(InitProducerIdRequest { current: None, transactional: None });
        let Response::InitProducerId(response) = cluster.ask(broker, request) else {
            panic!("expected an InitProducerId response")
        };
        assert!(given.insert(response.result.expect("the broker allocates a producer id").0));
    }
}

#[test]
fn a_follower_fetches_again_what_a_power_failure_took() {
    let mut cluster = three_brokers();
    let partition = TopicPartition::new(cluster.create("orders", &[&[1, 2, 3]], &[]), 0);
    assert_eq!(base_offset(&cluster.produced(B1, partition, Acks::All, records(5, None))), Ok(0));
    cluster.lose_power(B3);
    assert_eq!(base_offset(&cluster.produced(B1, partition, Acks::All, records(1, None))), Ok(5));
    cluster.events.clear();
    cluster.start(B3);
    let written = |event: &Event| matches!(event, Event::Written { end: Offset(6), .. });
    cluster.wait(|cluster| cluster.has(B3, written));
    let full = |event: &Event| matches!(event, Event::IsrAdopted { isr, .. } if isr.len() == 3);
    cluster.wait(|cluster| cluster.has(B1, full));
}

#[test]
fn a_deposed_leader_truncates_its_uncommitted_records() {
    let mut cluster = three_brokers();
    let partition = TopicPartition::new(cluster.create("orders", &[&[1, 2, 3]], &[]), 0);
    assert_eq!(base_offset(&cluster.produced(B1, partition, Acks::All, records(2, None))), Ok(0));
    for other in [B2, B3, NodeId::controller(1)] {
        cluster.cut(B1, other);
    }
    assert_eq!(base_offset(&cluster.produced(B1, partition, Acks::Leader, records(3, None))), Ok(2));
    cluster.wait(|cluster| cluster.leader(partition).is_some_and(|(leader, _)| leader != B1));
    let (leader, _) = cluster.leader(partition).expect("the partition has a leader");
    assert_eq!(base_offset(&cluster.produced(leader, partition, Acks::All, records(1, None))), Ok(2));
    cluster.heal();
    let cut = |event: &Event| matches!(event, Event::Truncated { from: Offset(5), to: Offset(2), .. });
    cluster.wait(|cluster| cluster.has(B1, cut));
    assert!(cluster.has(leader, |event| matches!(event, Event::DivergenceFound { end: Offset(2), .. })));
}

#[test]
fn a_fetch_names_only_partitions_that_have_changed() {
    let mut cluster = three_brokers();
    let assignment: alloc::vec::Vec<&[u32]> = alloc::vec![&[1, 2, 3]; 20];
    let topic = cluster.create("orders", &assignment, &[]);
    cluster.run(1_000);
    cluster.fetch_sizes.clear();
    let partition = TopicPartition::new(topic, 7);
    assert_eq!(base_offset(&cluster.produced(B1, partition, Acks::All, records(1, None))), Ok(0));
    cluster.run(2_000);
    let most = cluster.fetch_sizes.iter().copied().max();
    assert_eq!(
        most,
        Some(1),
        "a fetch names only the partitions that have changed: {:?}",
        cluster.fetch_sizes
    );
}

/// After a response with records of one partition, the next one begins with another.
#[test]
fn a_response_names_each_partition_once() {
    let mut cluster = Cluster::new(1, 1, &config(), Museum::CLOSED);
    cluster.settle();
    let topic = cluster.create("orders", &[&[1], &[1]], &[]);
    let [first, second] = [0, 1].map(|nth| TopicPartition::new(topic, nth));
    cluster.produced(B1, first, Acks::All, records(1, None));
    assert_eq!(cluster.fetched_together(B1, &[(first, 0), (second, 0)], 0).len(), 2);
    cluster.produced(B1, first, Acks::All, records(1, None));
    cluster.produced(B1, second, Acks::All, records(1, None));
    let fetched = cluster.fetched_together(B1, &[(first, 1), (second, 0)], 0);
    let with_records: alloc::vec::Vec<bool> = fetched.iter().map(|it| !it.batches.is_empty()).collect();
    assert_eq!(with_records, [true, true], "{fetched:?}");
}

#[test]
fn a_follower_that_does_not_fetch_stays_out_of_the_isr() {
    let mut cluster = three_brokers();
    let partition =
        TopicPartition::new(cluster.create("orders", &[&[1, 2, 3]], &[("min.insync.replicas", "3")]), 0);
    assert_eq!(base_offset(&cluster.produced(B1, partition, Acks::All, records(1, None))), Ok(0));
    cluster.cut(B1, B3);
    // With too few replicas in sync the high watermark does not move, so broker 3 has everything below it.
    assert_eq!(base_offset(&cluster.produced(B1, partition, Acks::Leader, records(1, None))), Ok(1));
    cluster.run(5_000);
    let proposed = |event: &Event| matches!(event, Event::IsrProposed { .. });
    assert_eq!(cluster.count(B1, proposed), 1, "{}", cluster.event_log(B1));
    cluster.heal();
    let full = |event: &Event| matches!(event, Event::IsrAdopted { isr, .. } if isr.len() == 3);
    cluster.events.clear();
    cluster.wait(|cluster| cluster.has(B1, full));
}

/// The value of a key as DescribeConfigs answers it, and where it is set.
fn set_to(
    cluster: &mut Cluster,
    at: NodeId,
    of: ConfigOwner,
    key: &str,
) -> Result<(alloc::string::String, ConfigOrigin), ErrorCode> {
    let resources = alloc::vec![(of, Some(alloc::vec![key.into()]))];
    match cluster.ask(at, Request::DescribeConfigs(DescribeConfigsRequest { resources })) {
        Response::DescribeConfigs(mut response) => response.resources.remove(0).1.map(|mut settings| {
            assert_eq!(settings.len(), 1, "{key}");
            let first = settings.remove(0).said.remove(0);
            (first.value, first.by)
        }),
        other => panic!("expected the description of one resource: {other:?}"),
    }
}

#[test]
fn a_topic_config_can_be_changed_while_records_are_produced() {
    let mut cluster = three_brokers();
    let partition = TopicPartition::new(cluster.create("orders", &[&[1, 2, 3]], &[]), 0);
    let orders = || ConfigOwner::Topic("orders".into());
    let key = "max.message.bytes";
    let before = set_to(&mut cluster, B2, orders(), key);
    assert_eq!(before, Ok(("1048588".into(), ConfigOrigin::Default)));
    assert_eq!(base_offset(&cluster.produced(B1, partition, Acks::All, records(1, None))), Ok(0));
    let change = alloc::vec![(key.into(), ConfigChange::Set("70".into()))];
    let request =
        IncrementalAlterConfigsRequest { resources: alloc::vec![(orders(), change)], validate_only: false };
    let Response::IncrementalAlterConfigs(response) =
        cluster.ask(B2, Request::IncrementalAlterConfigs(request))
    else {
        panic!("expected an IncrementalAlterConfigs response");
    };
    assert_eq!(response.resources, [(orders(), Ok(()))]);
    cluster.run(1_000);
    for broker in [B1, B2, B3] {
        assert_eq!(set_to(&mut cluster, broker, orders(), key), Ok(("70".into(), ConfigOrigin::Topic)));
    }
    let refused = base_offset(&cluster.produced(B1, partition, Acks::All, records(9, None)));
    assert_eq!(refused, Err(ErrorCode::MessageTooLarge));
}

/// KIP-966: `min.insync.replicas` is one value for the whole cluster and can be changed at run time.
#[test]
fn brokers_use_and_describe_the_cluster_wide_min_insync_replicas() {
    let mut config = config();
    config.set("min.insync.replicas", "3").expect("the value is within the key's bounds");
    let mut cluster = Cluster::with_min_insync(MinInsyncReplicas(Some(2)), 1, 3, &config, Museum::CLOSED);
    cluster.settle();
    let partition = TopicPartition::new(cluster.create("orders", &[&[1, 2, 3]], &[]), 0);
    let key = "min.insync.replicas";
    let of = [ConfigOwner::Topic("orders".into()), ConfigOwner::Broker(B1), ConfigOwner::AllBrokers];
    for of in of.clone() {
        assert_eq!(set_to(&mut cluster, B1, of, key), Ok(("2".into(), ConfigOrigin::AllBrokers)));
    }
    cluster.kill(B3);
    assert_eq!(base_offset(&cluster.produced(B1, partition, Acks::All, records(1, None))), Ok(0));
    cluster.kill(B2);
    cluster.wait(|cluster| {
        cluster.has(B1, |event| matches!(event, Event::IsrAdopted { isr, .. } if isr.len() == 1))
    });
    let refused = base_offset(&cluster.produced(B1, partition, Acks::All, records(1, None)));
    assert_eq!(refused, Err(ErrorCode::NotEnoughReplicas));

    let change = alloc::vec![(key.into(), ConfigChange::Set("1".into()))];
    let resources = alloc::vec![(ConfigOwner::AllBrokers, change)];
    let request = IncrementalAlterConfigsRequest { resources, validate_only: false };
    cluster.ask(B1, Request::IncrementalAlterConfigs(request));
    cluster.run(1_000);
    assert_eq!(base_offset(&cluster.produced(B1, partition, Acks::All, records(1, None))), Ok(1));
    for of in of {
        assert_eq!(set_to(&mut cluster, B1, of, key), Ok(("1".into(), ConfigOrigin::AllBrokers)));
    }
}

#[test]
fn a_broker_describes_its_own_config_only() {
    let mut cluster = three_brokers();
    let key = "replica.lag.time.max.ms";
    let own = set_to(&mut cluster, B1, ConfigOwner::Broker(B1), key);
    assert_eq!(own, Ok(("1000".into(), ConfigOrigin::Broker)));
    assert_eq!(set_to(&mut cluster, B1, ConfigOwner::Broker(B2), key), Err(ErrorCode::InvalidRequest));
    for (name, error) in
        [("nowhere", ErrorCode::UnknownTopicOrPartition), ("no where", ErrorCode::InvalidTopic)]
    {
        let nowhere = set_to(&mut cluster, B1, ConfigOwner::Topic(name.into()), "retention.ms");
        assert_eq!(nowhere, Err(error), "{name}");
    }
    // `GroupConfig`: the settings of a group have the broker's values as defaults.
    let group = set_to(&mut cluster, B1, ConfigOwner::Group("g".into()), "consumer.session.timeout.ms");
    assert_eq!(group, Ok(("45000".into(), ConfigOrigin::Default)));
}
