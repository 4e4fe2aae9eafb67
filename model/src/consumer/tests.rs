//! Tests of the consumer. The test plays the brokers and writes their responses.

mod group;
mod joining;
mod leaving;
mod commits;
mod applications;
mod stalled;
#[cfg(feature = "museum")]
mod museum;

use alloc::{format, string::String, vec, vec::Vec};

use super::*;
use crate::{
    client::scripted::{Question, Script, orders, setup},
    config::AutoOffsetReset,
    event::{EventKind, ReadFailure},
    protocol::{
        ApiKey, PartitionRef, Request,
        fetch::{EpochEnd, FetchRequest, FetchResponse, PartitionFetched},
        list_offsets::{FoundOffset, ListOffsetsResponse, PartitionOffsets},
        offset_for_leader_epoch::{OffsetForLeaderEpochResponse, PartitionEpochEnd},
    },
    record::{batch::Batch, codec::BatchBuilder},
    time::Timestamp,
    units::LeaderEpoch,
};

fn named(partition: u32) -> NamedPartition {
    NamedPartition { topic: "orders".into(), partition }
}

fn config(reset: AutoOffsetReset) -> ConsumerConfig {
    ConsumerConfig {
        auto_offset_reset: reset,
        retry_backoff_max_ms: core::time::Duration::from_millis(100),
        reconnect_backoff_max_ms: core::time::Duration::from_millis(50),
        ..ConsumerConfig::default()
    }
}

/// A batch of `count` records, starting at offset `base`.
fn batch(base: u64, count: u64, epoch: u32, control: bool) -> Batch {
    let mut builder = BatchBuilder::new();
    for nth in 0..count {
        builder.push(Timestamp(0), None, Some(format!("r{}", base + nth).as_bytes()), &[]);
    }
    if control {
        builder.control();
    }
    let mut batch = builder.build();
    batch.assign(Offset(base), LeaderEpoch(epoch));
    batch
}

/// A consumer at offset 0 of partition 0, led by broker 2 in epoch 5.
fn reading(reset: AutoOffsetReset, museum: Museum) -> Script<Consumer> {
    let mut script = Script::start(Consumer::new(setup(museum), config(reset)));
    script.tell(NodeCommand::Assign(vec![named(0)]));
    script.tell(NodeCommand::Seek(named(0), Offset(0)));
    script.metadata(&[(2, 5), (3, 5)]);
    script
}

fn fetch(question: &Question) -> &FetchRequest {
    match &question.request {
        Request::Fetch(request) => request,
        other => panic!("expected a Fetch request: {other:?}"),
    }
}

/// The next fetch request, shown as `broker: partition@offset ...`.
fn next_fetch(script: &mut Script<Consumer>) -> (String, Question) {
    let question = script.question(ApiKey::Fetch);
    let mut shown = format!("{}:", question.to.nth());
    for partition in &fetch(&question).partitions {
        shown += &format!(" {}@{}", partition.partition.partition, partition.fetch_offset);
    }
    (shown, question)
}

fn fetched(script: &mut Script<Consumer>, question: &Question, result: Result<Vec<Batch>, ErrorCode>) {
    let answer = |partition: PartitionRef| PartitionFetched {
        partition,
        error: result.as_ref().err().copied(),
        high_watermark: Offset(100),
        log_start: Offset(0),
        diverging_epoch: None,
        snapshot: None,
        leader: None,
        batches: result.clone().unwrap_or_default().into(),
        transactions: None,
        preferred_read_replica: None,
    };
    let partitions = fetch(question).partitions.iter().map(|asked| answer(asked.partition.clone()));
    script.answer(question, Response::Fetch(FetchResponse { partitions: partitions.collect() }));
}

fn offset(script: &mut Script<Consumer>, result: Result<Option<(u64, u32)>, ErrorCode>) -> OffsetSpec {
    let question = script.question(ApiKey::ListOffsets);
    let Request::ListOffsets(request) = &question.request else { panic!("expected a ListOffsets request") };
    let found = result.map(|found| {
        found.map(|(offset, epoch)| FoundOffset {
            offset: Offset(offset),
            timestamp: None,
            leader_epoch: Some(LeaderEpoch(epoch)),
        })
    });
    let partitions = request
        .partitions
        .iter()
        .map(|asked| PartitionOffsets { partition: asked.partition.clone(), result: found });
    let response = ListOffsetsResponse { partitions: partitions.collect() };
    let spec = request.partitions[0].spec;
    script.answer(&question, Response::ListOffsets(response));
    spec
}

/// Answers an OffsetForLeaderEpoch request. Returns the epoch that it asks for.
fn epoch_end(script: &mut Script<Consumer>, result: Result<Option<(u32, u64)>, ErrorCode>) -> u32 {
    let question = script.question(ApiKey::OffsetForLeaderEpoch);
    let Request::OffsetForLeaderEpoch(request) = &question.request else {
        panic!("expected an OffsetForLeaderEpoch request")
    };
    let end =
        result.map(|end| end.map(|(epoch, end)| EpochEnd { epoch: LeaderEpoch(epoch), end: Offset(end) }));
    let partitions = request
        .partitions
        .iter()
        .map(|asked| PartitionEpochEnd { partition: asked.partition.clone(), result: end });
    let response = OffsetForLeaderEpochResponse { partitions: partitions.collect() };
    let asked = request.partitions[0].leader_epoch.0;
    script.answer(&question, Response::OffsetForLeaderEpoch(response));
    asked
}

fn delivered(script: &mut Script<Consumer>) -> Vec<u64> {
    let offset = |event| match event {
        Event::Delivered { partition, offset, value, .. } => {
            assert_eq!(partition, orders(0));
            assert_eq!(value.0, format!("r{offset}"));
            offset.0
        }
        other => panic!("expected a consume.read event: {other:?}"),
    };
    script.take_events(EventKind::Delivered).into_iter().map(offset).collect()
}

/// A consumer that has read offsets 0 to 9 in epoch 5, after which broker 3 was elected in epoch 6.
fn leader_changed(reset: AutoOffsetReset, museum: Museum) -> Script<Consumer> {
    let mut script = reading(reset, museum);
    let (_, question) = next_fetch(&mut script);
    fetched(&mut script, &question, Ok(vec![batch(0, 10, 5, false)]));
    assert_eq!(delivered(&mut script).len(), 10);
    let (_, question) = next_fetch(&mut script);
    script.pass(200);
    fetched(&mut script, &question, Err(ErrorCode::NotLeaderOrFollower));
    script.metadata(&[(3, 6), (3, 5)]);
    script
}

#[test]
fn a_new_partition_starts_where_auto_offset_reset_says() {
    for (reset, spec) in
        [(AutoOffsetReset::Earliest, OffsetSpec::Earliest), (AutoOffsetReset::Latest, OffsetSpec::Latest)]
    {
        let mut script = Script::start(Consumer::new(setup(Museum::CLOSED), config(reset)));
        script.tell(NodeCommand::Assign(vec![named(0)]));
        assert_eq!(script.take_events(EventKind::Assigned), [], "the topic id is not known yet");
        script.metadata(&[(2, 5)]);
        assert_eq!(
            script.take_events(EventKind::Assigned),
            [Event::Assigned { partitions: vec![orders(0)] }]
        );
        assert_eq!(offset(&mut script, Ok(Some((42, 5)))), spec);
        assert_eq!(next_fetch(&mut script).0, "2: 0@42");
        let moved =
            Event::PositionMoved { partition: orders(0), from: None, to: Offset(42), why: SeekReason::Reset };
        assert_eq!(script.take_events(EventKind::PositionMoved), [moved]);
    }
}

/// `by_duration` asks for a time that moves on (KIP-1106). Without a record that young, the next request follows after
/// `request.timeout.ms`: `OffsetFetcher.resetPositionsAsync`.
#[test]
fn a_reset_by_duration_asks_again_after_a_request_timeout() {
    let reset = AutoOffsetReset::ByDuration(core::time::Duration::from_secs(10));
    let mut script = Script::start(Consumer::new(setup(Museum::CLOSED), config(reset)));
    script.tell(NodeCommand::Assign(vec![named(0)]));
    script.metadata(&[(2, 5)]);
    let OffsetSpec::Time(first) = offset(&mut script, Ok(None)) else { panic!("expected a search by time") };
    script.pass(29_000);
    assert_eq!(script.unanswered(ApiKey::ListOffsets), 0);
    script.pass(1_001);
    let OffsetSpec::Time(second) = offset(&mut script, Ok(Some((42, 5)))) else {
        panic!("expected a search by time")
    };
    assert!((30_000..30_100).contains(&(second.0 - first.0)), "{first:?} {second:?}");
    assert_eq!(next_fetch(&mut script).0, "2: 0@42");
}

#[test]
fn without_a_reset_policy_it_waits_for_a_seek() {
    let mut script = Script::start(Consumer::new(setup(Museum::CLOSED), config(AutoOffsetReset::None)));
    script.tell(NodeCommand::Assign(vec![named(0)]));
    script.metadata(&[(2, 5)]);
    let error = ReadFailure::NoOffsetForPartition;
    let assigned = Event::Assigned { partitions: vec![orders(0)] };
    script.events.retain(|event| matches!(event, Event::Assigned { .. } | Event::ReadFailed { .. }));
    assert_eq!(script.events, [assigned, Event::ReadFailed { partition: orders(0), error }]);
    assert!(script.questions.is_empty());
    script.tell(NodeCommand::Seek(named(0), Offset(3)));
    assert_eq!(next_fetch(&mut script).0, "2: 0@3");
}

#[test]
fn records_before_the_position_and_control_batches_are_skipped() {
    let mut script = reading(AutoOffsetReset::Latest, Museum::CLOSED);
    script.tell(NodeCommand::Seek(named(0), Offset(3)));
    let (_, stale) = next_fetch(&mut script);
    fetched(&mut script, &stale, Ok(vec![batch(0, 5, 5, false)]));
    assert_eq!(delivered(&mut script), [0; 0], "the fetch was for another offset");
    let (shown, question) = next_fetch(&mut script);
    assert_eq!(shown, "2: 0@3");
    let batches = vec![batch(0, 5, 5, false), batch(5, 1, 6, true), batch(6, 2, 6, false)];
    fetched(&mut script, &question, Ok(batches));
    assert_eq!(delivered(&mut script), [3, 4, 6, 7]);
    assert_eq!(next_fetch(&mut script).0, "2: 0@8");
}

#[test]
fn one_fetch_is_in_flight_per_broker() {
    let mut script = reading(AutoOffsetReset::Latest, Museum::CLOSED);
    script.tell(NodeCommand::Assign(vec![named(0), named(1), named(2)]));
    script.tell(NodeCommand::Seek(named(1), Offset(9)));
    assert_eq!(script.unanswered(ApiKey::Fetch), 2, "one fetch is in flight to broker 2 and one to broker 3");
    script.pass(100);
    assert_eq!(script.unanswered(ApiKey::Fetch), 2);
    let (shown, question) = next_fetch(&mut script);
    assert_eq!(shown, "2: 0@0");
    fetched(&mut script, &question, Ok(vec![]));
    assert_eq!(next_fetch(&mut script).0, "3: 1@9");
    assert_eq!(next_fetch(&mut script).0, "2: 0@0");
}

#[test]
fn a_new_leader_confirms_the_position_before_it_is_fetched_from() {
    let mut script = leader_changed(AutoOffsetReset::Latest, Museum::CLOSED);
    assert_eq!(script.unanswered(ApiKey::Fetch), 0);
    assert_eq!(epoch_end(&mut script, Err(ErrorCode::UnknownLeaderEpoch)), 5);
    script.pass(100);
    assert_eq!(epoch_end(&mut script, Ok(Some((5, 12)))), 5);
    assert_eq!(next_fetch(&mut script).0, "3: 0@10");
    assert_eq!(script.take_events(EventKind::TruncationDetected), []);
}

#[test]
fn after_a_truncation_it_continues_at_the_end_of_the_common_log() {
    let mut script = leader_changed(AutoOffsetReset::Latest, Museum::CLOSED);
    epoch_end(&mut script, Ok(Some((5, 7))));
    let truncated =
        Event::TruncationDetected { partition: orders(0), position: Offset(10), to: Some(Offset(7)) };
    assert_eq!(script.take_events(EventKind::TruncationDetected), [truncated]);
    assert_eq!(next_fetch(&mut script).0, "3: 0@7");
}

#[test]
fn without_a_reset_policy_a_truncation_stops_the_partition() {
    let mut script = leader_changed(AutoOffsetReset::None, Museum::CLOSED);
    epoch_end(&mut script, Ok(Some((5, 7))));
    let error = ReadFailure::LogTruncation;
    assert_eq!(
        script.take_events(EventKind::ReadFailed),
        [Event::ReadFailed { partition: orders(0), error }]
    );
    script.pass(10_000);
    assert_eq!(script.unanswered(ApiKey::Fetch), 0);
}

#[test]
fn the_position_is_reset_if_the_leader_does_not_know_its_epoch() {
    let mut script = leader_changed(AutoOffsetReset::Earliest, Museum::CLOSED);
    epoch_end(&mut script, Ok(None));
    assert_eq!(offset(&mut script, Ok(Some((0, 6)))), OffsetSpec::Earliest);
    assert_eq!(next_fetch(&mut script).0, "3: 0@0");
}

#[test]
#[cfg(feature = "museum")]
fn no_truncation_check_after_leader_change() {
    let bug = Museum::CLOSED.with(crate::museum::Bug::NoTruncationCheckAfterLeaderChange);
    let mut script = leader_changed(AutoOffsetReset::Latest, bug);
    assert_eq!(next_fetch(&mut script).0, "3: 0@10");
}

#[test]
fn an_epoch_response_for_an_older_leader_is_ignored() {
    let mut script = leader_changed(AutoOffsetReset::Latest, Museum::CLOSED);
    script.client.view.want_update();
    script.pass(200);
    // The response for epoch 6 arrives after broker 2 was elected in epoch 7.
    let late = script.question(ApiKey::OffsetForLeaderEpoch);
    script.metadata(&[(2, 7), (3, 5)]);
    script.questions.insert(0, late);
    epoch_end(&mut script, Ok(Some((5, 7))));
    assert_eq!(script.take_events(EventKind::TruncationDetected), []);
    epoch_end(&mut script, Ok(Some((5, 10))));
    assert_eq!(next_fetch(&mut script).0, "2: 0@10");
}

#[test]
fn a_position_out_of_range_is_reset() {
    let mut script = reading(AutoOffsetReset::Earliest, Museum::CLOSED);
    let (_, question) = next_fetch(&mut script);
    fetched(&mut script, &question, Err(ErrorCode::OffsetOutOfRange));
    assert_eq!(offset(&mut script, Ok(Some((30, 5)))), OffsetSpec::Earliest);
    assert_eq!(next_fetch(&mut script).0, "2: 0@30");
    assert!(matches!(
        script.take_events(EventKind::PositionMoved)[..],
        [_, Event::PositionMoved { from: Some(Offset(0)), to: Offset(30), why: SeekReason::OutOfRange, .. }]
    ));
}

#[test]
fn a_seek_past_the_last_timestamp_goes_to_the_end() {
    let mut script = reading(AutoOffsetReset::Earliest, Museum::CLOSED);
    let time = OffsetSpec::Time(Timestamp(77));
    script.tell(NodeCommand::SeekTo(named(0), time));
    let (_, stale) = next_fetch(&mut script);
    fetched(&mut script, &stale, Ok(vec![batch(0, 5, 5, false)]));
    assert_eq!(delivered(&mut script), [0; 0]);
    assert_eq!(offset(&mut script, Ok(None)), time);
    assert_eq!(offset(&mut script, Ok(Some((20, 5)))), OffsetSpec::Latest);
    assert_eq!(next_fetch(&mut script).0, "2: 0@20");
}

#[test]
fn a_paused_partition_is_not_fetched_and_keeps_its_position() {
    let mut script = reading(AutoOffsetReset::Earliest, Museum::CLOSED);
    let (_, question) = next_fetch(&mut script);
    script.tell(NodeCommand::Pause(vec![named(0)]));
    fetched(&mut script, &question, Ok(vec![]));
    script.pass(10_000);
    assert_eq!((delivered(&mut script), script.unanswered(ApiKey::Fetch)), (vec![], 0));
    script.tell(NodeCommand::Resume(vec![named(0)]));
    assert_eq!(next_fetch(&mut script).0, "2: 0@0");
}

#[test]
fn records_of_a_paused_partition_are_kept_until_a_seek() {
    let mut script = reading(AutoOffsetReset::Earliest, Museum::CLOSED);
    let (_, question) = next_fetch(&mut script);
    script.tell(NodeCommand::Pause(vec![named(0)]));
    fetched(&mut script, &question, Ok(vec![batch(0, 5, 5, false)]));
    script.pass(10_000);
    assert_eq!((delivered(&mut script), script.unanswered(ApiKey::Fetch)), (vec![], 0));
    script.tell(NodeCommand::Resume(vec![named(0)]));
    assert_eq!(delivered(&mut script), [0, 1, 2, 3, 4]);
    let (shown, question) = next_fetch(&mut script);
    assert_eq!(shown, "2: 0@5");
    script.tell(NodeCommand::Pause(vec![named(0)]));
    fetched(&mut script, &question, Ok(vec![batch(5, 5, 5, false)]));
    script.tell(NodeCommand::Seek(named(0), Offset(3)));
    script.tell(NodeCommand::Resume(vec![named(0)]));
    assert_eq!(delivered(&mut script), [0; 0]);
    assert_eq!(next_fetch(&mut script).0, "2: 0@3");
}

/// A consumer that polls at most `max_poll_records` records. Broker 2 leads partition 0, and broker 3
/// partition 1.
fn polling(max_poll_records: u32) -> Script<Consumer> {
    let config = ConsumerConfig { max_poll_records, ..config(AutoOffsetReset::Earliest) };
    let mut script = Script::start(Consumer::new(setup(Museum::CLOSED), config));
    script.tell(NodeCommand::Assign(vec![named(0)]));
    script.tell(NodeCommand::Seek(named(0), Offset(0)));
    script.metadata(&[(2, 5), (3, 5)]);
    script
}

/// The next poll. Returns the offsets of its records.
fn next_poll(script: &mut Script<Consumer>) -> Vec<u64> {
    script.now += 1_000;
    script.step(Input::Deadline);
    delivered(script)
}

#[test]
fn a_poll_returns_at_most_max_poll_records() {
    let mut script = polling(3);
    let (_, question) = next_fetch(&mut script);
    fetched(&mut script, &question, Ok(vec![batch(0, 5, 5, false), batch(5, 2, 6, false)]));
    assert_eq!(delivered(&mut script), [0, 1, 2]);
    assert_eq!(script.client.partitions[0].position.map(|position| position.offset), Some(Offset(3)));
    assert_eq!(next_poll(&mut script), [3, 4, 5]);
    assert_eq!(
        script.unanswered(ApiKey::Fetch),
        0,
        "no fetch is sent while a fetched record waits for a poll"
    );
    assert_eq!(next_poll(&mut script), [6]);
    assert_eq!(next_fetch(&mut script).0, "2: 0@7");
}

#[test]
fn records_that_wait_for_a_poll_are_dropped_by_a_seek() {
    let mut script = polling(3);
    let (_, question) = next_fetch(&mut script);
    fetched(&mut script, &question, Ok(vec![batch(0, 5, 5, false)]));
    assert_eq!(delivered(&mut script), [0, 1, 2]);
    script.tell(NodeCommand::Seek(named(0), Offset(2)));
    assert_eq!(next_poll(&mut script), [0; 0]);
    assert_eq!(next_fetch(&mut script).0, "2: 0@2");
}

#[test]
fn another_partition_is_fetched_while_one_waits_for_a_poll() {
    let mut script = polling(3);
    script.tell(NodeCommand::Assign(vec![named(0), named(1)]));
    script.tell(NodeCommand::Seek(named(1), Offset(9)));
    let (_, question) = next_fetch(&mut script);
    fetched(&mut script, &question, Ok(vec![batch(0, 5, 5, false)]));
    assert_eq!(delivered(&mut script), [0, 1, 2]);
    assert_eq!(next_fetch(&mut script).0, "3: 1@9");
    assert_eq!(next_poll(&mut script), [3, 4]);
    assert_eq!(next_fetch(&mut script).0, "2: 0@5");
}

#[test]
fn only_partitions_that_stay_assigned_keep_their_position() {
    let mut script = reading(AutoOffsetReset::Earliest, Museum::CLOSED);
    let (_, question) = next_fetch(&mut script);
    fetched(&mut script, &question, Ok(vec![batch(0, 5, 5, false)]));
    script.tell(NodeCommand::Assign(vec![named(0), named(1)]));
    assert_eq!(next_fetch(&mut script).0, "2: 0@5");
    script.tell(NodeCommand::Assign(vec![named(1)]));
    script.tell(NodeCommand::Assign(vec![named(0), named(1)]));
    assert_eq!(script.client.partitions[0].position, None);
}

#[test]
fn after_a_disconnect_it_waits_and_fetches_again() {
    let mut script = reading(AutoOffsetReset::Earliest, Museum::CLOSED);
    let _ = next_fetch(&mut script);
    script.disconnect(2);
    assert_eq!(script.unanswered(ApiKey::Fetch), 0);
    script.pass(49);
    assert_eq!(script.unanswered(ApiKey::Fetch), 0);
    script.pass(1);
    assert_eq!(next_fetch(&mut script).0, "2: 0@0");
}

#[test]
fn an_end_offset_is_asked_for_until_it_is_known() {
    let mut script = reading(AutoOffsetReset::Earliest, Museum::CLOSED);
    script.tell(NodeCommand::EndOffset(named(1)));
    assert_eq!(offset(&mut script, Err(ErrorCode::OffsetNotAvailable)), OffsetSpec::Latest);
    script.pass(100);
    offset(&mut script, Ok(Some((12, 5))));
    let (partition, offset) = (orders(1), Some(Offset(12)));
    let listed = Event::OffsetListed { partition, latest: true, offset, asked_after: 0 };
    assert_eq!(script.take_events(EventKind::OffsetListed), [listed]);
    script.pass(1_000);
    assert_eq!(script.unanswered(ApiKey::ListOffsets), 0);
}

#[test]
fn an_end_offset_query_times_out() {
    let mut script = reading(AutoOffsetReset::Earliest, Museum::CLOSED);
    script.tell(NodeCommand::EndOffset(named(9)));
    for _ in 0..700 {
        script.pass(100);
        if script.unanswered(ApiKey::Metadata) > 0 {
            script.questions.retain(|question| question.request.api() != ApiKey::Fetch);
            script.metadata(&[(2, 5), (3, 5)]);
        }
    }
    assert!(script.client.end_queries.is_empty());
}
