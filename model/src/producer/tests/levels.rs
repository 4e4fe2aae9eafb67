//! A producer while an operator changes `transaction.version`, and one whose transaction took too long.

use core::time::Duration;

use super::{
    transactions::{COMMIT, added, coordinator, ended, failures, produced},
    *,
};
use crate::protocol::{
    features::ApiVersionsResponse,
    transactions::{TransactionResult, TransactionVersion},
};

const V1: TransactionVersion = TransactionVersion::V1;
const V2: TransactionVersion = TransactionVersion::V2;

fn billing(version: u32, timeout: u64) -> ProducerConfig {
    let mut config = ProducerConfig {
        transaction_version: version,
        transaction_timeout_ms: Duration::from_millis(timeout),
        ..config()
    };
    config.set("transactional.id", "billing").expect("any text is a transactional id");
    config
}

/// Brokers tell the level as of the metadata record at offset `epoch`, on every new connection.
fn told(script: &mut Script<Producer>, epoch: u64, transaction_version: TransactionVersion) {
    assert!(script.unanswered(ApiKey::ApiVersions) > 0, "the client has opened no connection");
    while script.unanswered(ApiKey::ApiVersions) > 0 {
        let question = script.question(ApiKey::ApiVersions);
        let response = ApiVersionsResponse {
            levels: Default::default(),
            release: Default::default(),
            epoch: Some(Offset(epoch)),
            transaction_version,
        };
        script.answer(&question, Response::ApiVersions(response));
    }
}

/// A producer that has asked brokers 1 and 3 for the level. Its own settings have another one.
fn following(level: TransactionVersion) -> Script<Producer> {
    let other = if level == V2 { 1 } else { 2 };
    let mut producer = Producer::new(setup(Museum::default()), billing(other, 60_000));
    producer.follow_cluster_level();
    let mut script = Script::start(producer);
    told(&mut script, 10, level);
    coordinator(&mut script);
    told(&mut script, 10, level);
    name(&mut script, 70, 0);
    script.client.view.topic(&"orders".into());
    script.step(Input::Deadline);
    script.metadata(&[(2, 5), (3, 5)]);
    assert_eq!(script.take_events(EventKind::TransactionRulesChanged).len(), 1);
    script
}

#[test]
fn a_transaction_ends_by_the_rules_that_it_began_with() {
    let mut script = following(V1);
    script.tell(NodeCommand::BeginTransaction);
    send(&mut script, [1]);
    added(&mut script);
    // The level was raised before the producer connects to broker 2.
    told(&mut script, 50, V2);
    assert_eq!(produced(&mut script, Ok(0)).transaction.map(|it| it.version), Some(TransactionVersion::V0));
    assert!(script.take_events(EventKind::TransactionRulesChanged).is_empty());
    script.tell(COMMIT);
    assert_eq!(script.take_events(EventKind::TransactionRulesChanged).len(), 1);
    assert_eq!(ended(&mut script, Ok(None)), (TransactionResult::Commit, 0, TransactionVersion::V0));
    // A new epoch keeps late records of the old transaction out of the next one.
    let question = script.question(ApiKey::InitProducerId);
    let Request::InitProducerId(request) = &question.request else { unreachable!("it was asked for") };
    assert_eq!(request.current, Some((ProducerId(70), ProducerEpoch(0))));
    let result = Ok((ProducerId(70), ProducerEpoch(1)));
    script.answer(&question, Response::InitProducerId(InitProducerIdResponse { result }));
    script.tell(NodeCommand::BeginTransaction);
    send(&mut script, [2]);
    let request = produced(&mut script, Ok(2));
    assert_eq!(request.transaction.map(|it| it.version), Some(V2));
    assert_eq!(request.partitions[0].batch.header().producer.map(|it| it.epoch), Some(ProducerEpoch(1)));
}

#[test]
fn after_a_downgrade_the_next_transaction_adds_its_partitions() {
    let mut script = following(V2);
    script.tell(NodeCommand::BeginTransaction);
    send(&mut script, [1]);
    told(&mut script, 50, V1);
    produced(&mut script, Ok(0));
    script.tell(COMMIT);
    assert_eq!(ended(&mut script, Ok(Some(1))), (TransactionResult::Commit, 0, V2));
    assert_eq!(script.unanswered(ApiKey::InitProducerId), 0);
    script.tell(NodeCommand::BeginTransaction);
    send(&mut script, [2]);
    assert_eq!(script.unanswered(ApiKey::Produce), 0);
    added(&mut script);
    assert_eq!(produced(&mut script, Ok(2)).transaction.map(|it| it.version), Some(TransactionVersion::V0));
}

#[test]
fn a_broker_with_old_metadata_is_not_believed() {
    let mut script = following(V2);
    script.tell(NodeCommand::BeginTransaction);
    send(&mut script, [1]);
    told(&mut script, 9, V1);
    produced(&mut script, Ok(0));
    script.tell(COMMIT);
    ended(&mut script, Ok(Some(1)));
    assert!(script.take_events(EventKind::TransactionRulesChanged).is_empty());
}

/// With the old rules the coordinator answers the same if another producer has taken over, and if the transaction has
/// timed out. Only the application knows how long it took.
#[test]
fn with_old_rules_a_producer_goes_on_if_its_transaction_took_too_long() {
    for (took, goes_on) in [(900, false), (1_000, true)] {
        let mut script = Script::start(Producer::new(setup(Museum::default()), billing(1, 1_000)));
        coordinator(&mut script);
        name(&mut script, 70, 0);
        script.client.view.topic(&"orders".into());
        script.step(Input::Deadline);
        script.metadata(&[(2, 5), (3, 5)]);
        script.tell(NodeCommand::BeginTransaction);
        send(&mut script, [1]);
        added(&mut script);
        produced(&mut script, Ok(0));
        script.pass(took);
        script.tell(COMMIT);
        ended(&mut script, Err(ErrorCode::ProducerFenced));
        assert_eq!(failures(&mut script), [(1, ErrorCode::ProducerFenced, true)]);
        script.pass(5_000);
        assert_eq!(script.unanswered(ApiKey::InitProducerId), usize::from(goes_on), "after {took} ms");
    }
}

/// The coordinator fences the producer when the transaction times out. The application learns of it only when its producer
/// raises the epoch, because a record has failed.
#[test]
fn with_old_rules_a_producer_goes_on_if_it_is_fenced_after_its_transaction() {
    for (took, goes_on) in [(900, false), (1_000, true)] {
        let mut script = Script::start(Producer::new(setup(Museum::default()), billing(1, 1_000)));
        coordinator(&mut script);
        name(&mut script, 70, 0);
        script.client.view.topic(&"orders".into());
        script.step(Input::Deadline);
        script.metadata(&[(2, 5), (3, 5)]);
        script.tell(NodeCommand::BeginTransaction);
        send(&mut script, [1]);
        added(&mut script);
        produced(&mut script, Err(ErrorCode::MessageTooLarge));
        script.pass(took);
        script.tell(COMMIT);
        assert_eq!(ended(&mut script, Ok(None)).0, TransactionResult::Abort);
        let question = script.question(ApiKey::InitProducerId);
        let result = Err(ErrorCode::ProducerFenced);
        script.answer(&question, Response::InitProducerId(InitProducerIdResponse { result }));
        script.pass(5_000);
        assert_eq!(script.unanswered(ApiKey::InitProducerId), usize::from(goes_on), "after {took} ms");
    }
}
