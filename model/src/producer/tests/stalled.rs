//! A sender thread that stands still.

use core::time::Duration;

use super::*;

const STALL: NodeCommand = NodeCommand::StallThread(true);
const GO_ON: NodeCommand = NodeCommand::StallThread(false);

#[test]
fn records_wait_in_one_batch_until_the_last_stall_ends() {
    let mut script = started(config(), Museum::CLOSED);
    [STALL, STALL].into_iter().for_each(|it| script.tell(it));
    send(&mut script, [1, 2]);
    script.tell(GO_ON);
    script.pass(1_000);
    assert_eq!((script.take_events(EventKind::RecordSent).len(), script.unanswered(ApiKey::Produce)), (2, 0));
    script.tell(GO_ON);
    assert_eq!(values(&script.question(ApiKey::Produce)), ["record 1", "record 2"]);
}

#[test]
fn a_response_that_waits_in_the_socket_counts_after_the_timeout() {
    let mut script = started(config(), Museum::CLOSED);
    send(&mut script, [1]);
    script.tell(STALL);
    let question = script.question(ApiKey::Produce);
    answer(&mut script, &question, Ok(0));
    script.pass(200_000);
    assert_eq!(script.take_events(EventKind::RecordAcked), []);
    script.tell(GO_ON);
    assert_eq!(script.take_events(EventKind::RecordAcked).len(), 1);
    assert_eq!(script.take_events(EventKind::RecordFailed), []);
}

#[test]
fn a_send_without_memory_ends_after_max_block_ms() {
    let small = ProducerConfig {
        buffer_memory: 100,
        batch_size: 1,
        max_block_ms: Duration::from_secs(2),
        ..config()
    };
    let mut script = started(small, Museum::CLOSED);
    script.tell(STALL);
    send(&mut script, 1..=4);
    script.pass(1_999);
    assert_eq!(script.take_events(EventKind::RecordFailed), []);
    script.pass(1);
    assert_eq!(script.take_events(EventKind::RecordFailed).len(), 1);
}

#[test]
fn the_end_of_a_stall_from_before_the_start_changes_nothing() {
    let mut script = started(config(), Museum::CLOSED);
    script.tell(GO_ON);
    send(&mut script, [1]);
    assert_eq!(script.unanswered(ApiKey::Produce), 1);
}
