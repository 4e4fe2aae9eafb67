//! The rules of a share partition, and how a coordinator merges its writes.

use alloc::{vec, vec::Vec};
use core::time::Duration;

use super::{SharePartition, ShareRules, Wanted, WriteId, coordinator::merge, record::*};
use crate::{
    config::BrokerConfig,
    controller::image::Image,
    museum::Museum,
    protocol::{
        ErrorCode,
        share::{
            Acknowledgement::{self, Accept, Release, Renew},
            AcknowledgementBatch,
            RecordState::{self, Acknowledged, Acquired, Archived, Available},
            ShareLimits, ShareState, StateBatch,
        },
    },
    record::codec::BatchBuilder,
    time::{Instant, Timestamp},
    units::{Offset, TopicId, TopicPartition},
};

fn batch(first: u64, last: u64, state: RecordState, deliveries: u16) -> StateBatch {
    StateBatch { first: Offset(first), last: Offset(last), state, deliveries }
}

/// A partition with one batch of 16 records, and Kafka's defaults.
struct Queue {
    records: SharePartition,
    rules: ShareRules,
    now: Instant,
}

impl Queue {
    fn loaded(batches: &[StateBatch]) -> Queue {
        let rules =
            ShareRules::of(&"g".into(), &Image::default(), &BrokerConfig::default(), Museum::default());
        Queue { records: SharePartition::load(Offset::ZERO, batches, &rules), rules, now: Instant::ZERO }
    }

    fn take(&mut self, member: &str, max_records: u32, is_exact: bool) -> Vec<StateBatch> {
        let mut log = BatchBuilder::new();
        (0..16).for_each(|_| _ = log.push(Timestamp(0), None, Some(b"job"), &[]));
        let limits = ShareLimits { max_records, batch_size: max_records, is_exact, ..ShareLimits::default() };
        let wanted = Wanted { member: &member.into(), limits, rules: &self.rules, now: self.now };
        let from = self.records.next_offset(&self.rules).expect("the window is open");
        self.records.acquire(wanted, from, &[log.build()])
    }

    fn say(
        &mut self,
        member: &str,
        (first, last): (i64, i64),
        kind: Acknowledgement,
    ) -> Result<Vec<StateBatch>, ErrorCode> {
        let said = AcknowledgementBatch { first, last, kinds: vec![kind as i8] };
        self.records.acknowledge(&member.into(), &[said], WriteId(1), (self.now, &self.rules))
    }

    fn write_ends(&mut self, has_failed: bool) {
        self.records.written(WriteId(1), has_failed, self.now, &self.rules);
    }

    fn wait(&mut self, seconds: u64) -> Vec<StateBatch> {
        self.now = self.now + Duration::from_secs(seconds);
        self.records.expire(self.now, &self.rules)
    }
}

#[test]
fn only_an_exact_limit_splits_a_batch() {
    assert_eq!(Queue::loaded(&[]).take("a", 3, false), [batch(0, 15, Acquired, 1)]);
    let mut it = Queue::loaded(&[]);
    assert_eq!(
        [it.take("a", 3, true), it.take("b", 2, true)],
        [[batch(0, 2, Acquired, 1)], [batch(3, 4, Acquired, 1)]]
    );
}

#[test]
fn only_the_holder_acknowledges_and_only_a_write_moves_the_start() {
    let mut it = Queue::loaded(&[]);
    it.take("a", 3, true);
    assert_eq!(it.say("b", (0, 2), Accept), Err(ErrorCode::InvalidRecordState));
    assert_eq!(it.say("a", (0, 16), Accept), Err(ErrorCode::InvalidRequest));
    for (has_failed, start) in [(true, 0), (false, 3)] {
        assert_eq!(it.say("a", (0, 2), Accept), Ok(vec![batch(0, 2, Acknowledged, 1)]));
        it.write_ends(has_failed);
        assert_eq!(it.records.start(), Offset(start));
    }
}

#[test]
fn a_lock_ends_30_seconds_after_its_last_renewal() {
    let mut it = Queue::loaded(&[]);
    it.take("a", 2, true);
    it.wait(20);
    assert!(it.say("a", (1, 1), Renew).is_ok());
    assert_eq!(
        [it.wait(10), it.wait(19), it.wait(1)],
        [vec![batch(0, 0, Available, 1)], vec![], vec![batch(1, 1, Available, 1)]]
    );
    assert_eq!(it.say("a", (1, 1), Accept), Err(ErrorCode::InvalidRecordState));
}

#[test]
fn a_failing_record_comes_with_ever_fewer_others_and_is_given_up() {
    let mut it = Queue::loaded(&[]);
    let mut written = Vec::new();
    for (last, deliveries) in [(15, 1), (15, 2), (15, 3), (7, 4), (0, 5)] {
        assert_eq!(it.take("a", 500, false), [batch(0, last, Acquired, deliveries)]);
        written = it.say("a", (0, last.cast_signed()), Release).expect("it holds them");
        it.write_ends(false);
    }
    assert_eq!((written, it.records.start()), (vec![batch(0, 0, Archived, 5)], Offset(1)));
}

#[test]
fn a_new_leader_delivers_the_gaps_between_written_records() {
    let mut it = Queue::loaded(&[batch(2, 13, Acknowledged, 1), batch(14, 14, Available, 1)]);
    assert_eq!(
        it.take("a", 500, false),
        [batch(0, 1, Acquired, 1), batch(14, 14, Acquired, 2), batch(15, 15, Acquired, 1)]
    );
}

#[test]
fn writes_give_the_same_state_in_any_order() {
    let writes = [batch(0, 9, Available, 1), batch(3, 5, Acknowledged, 1), batch(5, 7, Available, 2)];
    for order in [[0, 1, 2], [2, 1, 0], [1, 2, 0]] {
        let mut state = ShareState { start: Some(Offset(2)), ..ShareState::default() };
        order.iter().for_each(|nth| {
            merge(&mut state, ShareState { batches: vec![writes[*nth]], ..ShareState::default() })
        });
        let merged =
            [(2, 2, Available, 1), (3, 4, Acknowledged, 1), (5, 7, Available, 2), (8, 9, Available, 1)];
        assert_eq!(state.batches, merged.map(|(first, last, state, count)| batch(first, last, state, count)));
    }
}

#[test]
fn a_record_is_read_as_it_was_written_and_a_short_one_is_refused() {
    let batches = vec![batch(4, 6, Archived, 5)];
    let state = ShareState { state_epoch: 3, leader_epoch: 2, start: Some(Offset(1)), done: 3, batches };
    let value = Some(StateValue { snapshot: 7, times: Some((Timestamp(8), Timestamp(9))), state });
    let record = StateRecord { group: "g".into(), partition: TopicPartition::new(TopicId(5), 1), value };
    let (key, value) = (record.key(), record.value().expect("it is no tombstone"));
    assert_eq!(StateRecord::decode(&key, Some(&value)), Some(record));
    (0..value.len())
        .for_each(|length| assert_eq!(StateRecord::decode(&key, Some(&value[..length])), None, "{length}"));
}
