//! Records find their place and outcome.

use bytes::Bytes;
use trial_model::{
    event::RecordTag,
    time::Timestamp,
    units::{LeaderEpoch, TopicId},
};

use super::*;

#[test]
fn a_record_without_an_outcome_may_move_to_a_recreated_topic() {
    let (old, new, other) = [2, 3, 4].map(|topic| TopicPartition::new(TopicId(topic), 1)).into();
    let (p1, c1) = (NodeId::client(1), NodeId::client(2));
    let value = |tag: u64| Payload(Bytes::from(format!("p1/{tag:06}....")));
    let (timestamp, epoch) = (Timestamp(0), LeaderEpoch(0));
    let mut history = History::new(vec![]);
    for (id, name) in [(old, "orders"), (new, "orders"), (other, "clicks")] {
        let (topic, name) = (id.topic, TopicName::from(name));
        history.apply(Instant(0), p1, &Event::TopicCreated { topic, name, at: Offset(1), active: true });
    }
    for tag in 0..5 {
        let sent = Event::RecordSent { tag: RecordTag(tag), partition: old, value: value(tag), timestamp };
        history.apply(Instant(1), p1, &sent);
    }
    let acked =
        |tag, partition| Event::RecordAcked { tag: RecordTag(tag), partition, offset: Some(Offset(0)) };
    let mut place_of = |event: Option<Event>, at: TopicPartition, tag: u64| {
        event.iter().for_each(|event| history.apply(Instant(2), p1, event));
        let read =
            Event::Delivered { partition: at, offset: Offset(tag), epoch, value: value(tag), timestamp };
        history.apply(Instant(3), c1, &read);
        let record = history.latest.record;
        record.map(|record| history.partitions[history.records[record as usize].place as usize].id)
    };
    assert_eq!(place_of(None, new, 0), Some(new), "read before its producer is told");
    assert_eq!(place_of(Some(acked(1, new)), new, 1), Some(new));
    assert_eq!(
        place_of(Some(acked(2, old)), new, 2),
        None,
        "a record that was written to a deleted topic has no offset in the new one"
    );
    assert_eq!(place_of(None, other, 3), None, "a record has no offset in a topic with another name");
    assert_eq!(place_of(None, old, 3), Some(old));
    history.apply(Instant(4), p1, &Event::MetadataLearned { partition: new, leader: None, epoch });
    history.apply(Instant(5), p1, &acked(4, old));
    for (tag, is_found) in [(2, false), (4, true)] {
        let read =
            Event::Delivered { partition: new, offset: Offset(tag), epoch, value: value(tag), timestamp };
        history.apply(Instant(6), c1, &read);
        assert_eq!(history.latest.record.is_some(), is_found, "only the later record may have tried both");
    }
}

#[test]
fn a_record_is_unknown_if_its_producer_dies_without_a_response() {
    let (p1, id) = (NodeId::client(1), TopicPartition::new(TopicId(2), 0));
    let mut history = History::new(vec![]);
    for tag in 0..2u64 {
        let value = Payload(Bytes::from(format!("p1/{tag:06}....")));
        let event = Event::RecordSent { tag: RecordTag(tag), partition: id, value, timestamp: Timestamp(0) };
        history.apply(Instant(tag), p1, &event);
    }
    history.apply(
        Instant(5),
        p1,
        &Event::RecordAcked { tag: RecordTag(0), partition: id, offset: Some(Offset(9)) },
    );
    assert_eq!(history.records[0].acked_at, Some(Offset(9)));
    assert_eq!(history.oldest_pending(0).map(|sent| sent.at), Some(Instant(1)));
    assert_eq!(history.show(history.records[1].value), "\"p1/000001\"");
    let stopped =
        WorldEvent::NodeStopped { node: p1, how: trial_trace::world_event::Stop::Crash, lost_disk: false };
    history.world(Instant(6), &stopped);
    assert_eq!(history.records[1].outcome, SendOutcome::Unknown);
    assert!(history.oldest_pending(0).is_none());
}

#[test]
fn records_of_a_client_with_a_long_name_are_told_apart() {
    let mut history = History::new(vec![]);
    let name = format!("{}-12", "p".repeat(60));
    let value = |number: u64| Payload(Bytes::from(format!("{name}/{number:06}....")));
    let shown = [1, 2].map(|number| history.value(&value(number))).map(|value| history.show(value));
    assert_eq!(shown, [format!("\"{name}/000001\""), format!("\"{name}/000002\"")]);
}

#[test]
fn a_value_that_goes_on_shows_its_cut() {
    let mut history = History::default();
    for (whole, shown) in [("key/7MDENG".into(), "key/7…".into()), ("k".repeat(200), "k".repeat(NAMED) + "…")]
    {
        let value = history.value(&Payload(Bytes::from(whole)));
        assert_eq!(history.show(value), format!("\"{shown}\""));
    }
}
