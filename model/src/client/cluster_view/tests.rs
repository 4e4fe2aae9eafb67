//! Does the metadata only move forward, and is it requested when needed and no more often?

use alloc::vec;

use super::*;
use crate::{protocol::metadata::PartitionMetadata, rng::Rng};

fn view(museum: Museum) -> ClusterView {
    let backoff =
        Backoff::new(Duration::from_millis(100), Duration::from_millis(100), Rng::named(1, "metadata"));
    let bootstrap = [NodeId::broker(1)].into_iter().collect();
    ClusterView::new(bootstrap, Duration::from_secs(300), backoff, museum)
}

fn net() -> InFlight<()> {
    let backoff = Backoff::new(Duration::from_millis(50), Duration::from_millis(50), Rng::named(1, "r"));
    InFlight::new(crate::machine::Channel::MAIN, Duration::from_secs(30), backoff, Rng::named(1, "n"))
}

fn ms(millis: u64) -> Instant {
    Instant(millis * 1_000_000)
}

fn metadata_response(id: u64, leader: u32, epoch: u32) -> MetadataResponse {
    MetadataResponse {
        fenced: Default::default(),
        brokers: [1, 2, 3].map(NodeId::broker).into_iter().collect(),
        racks: vec![],
        topics: vec![TopicMetadata {
            topic: TopicRef::Name("orders".into()),
            error: None,
            name: Some("orders".into()),
            id: Some(TopicId(id)),
            partitions: [PartitionMetadata {
                partition: 0,
                error: None,
                leader: Some(NodeId::broker(leader)),
                leader_epoch: LeaderEpoch(epoch),
                replicas: vec![],
                isr: NodeSet::new(),
                offline: NodeSet::new(),
            }]
            .into(),
        }],
    }
}

fn missing() -> MetadataResponse {
    let mut response = metadata_response(1, 1, 1);
    response.topics[0].error = Some(ErrorCode::UnknownTopicOrPartition);
    response.topics[0].id = None;
    response.topics[0].partitions = [].into();
    response
}

fn leader(view: &ClusterView) -> Option<u32> {
    view.leadership(TopicIndex(0), 0).leader.map(NodeId::nth)
}

#[test]
fn an_older_leader_epoch_is_ignored_unless_the_topic_was_recreated() {
    let (mut view, mut effects) = (view(Museum::CLOSED), Effects::new());
    let orders = view.topic(&"orders".into());
    assert_eq!(view.learn(ms(1), &metadata_response(7, 2, 5), &mut effects), [(orders, 0)]);
    assert_eq!(effects.events.len(), 1);
    assert_eq!(view.learn(ms(2), &metadata_response(7, 1, 4), &mut effects), []);
    assert_eq!(leader(&view), Some(2));
    assert_eq!(view.learn(ms(3), &metadata_response(8, 3, 0), &mut effects), [(orders, 0)]);
    assert_eq!(leader(&view), Some(3));
    assert_eq!(view.by_id(TopicId(7)), None);
}

#[test]
#[cfg(feature = "museum")]
fn planted_bug_accepts_an_older_leader_epoch() {
    let (mut view, mut effects) = (view(Museum::CLOSED.with(Bug::MetadataAcceptsOlderEpoch)), Effects::new());
    view.topic(&"orders".into());
    view.learn(ms(1), &metadata_response(7, 2, 5), &mut effects);
    view.learn(ms(2), &metadata_response(7, 1, 4), &mut effects);
    assert_eq!(leader(&view), Some(1));
}

#[test]
#[cfg(feature = "museum")]
fn planted_bug_ignores_the_leader_of_a_recreated_topic() {
    let (mut view, mut effects) = (view(Museum::CLOSED.with(Bug::TopicRecreateEpochCompare)), Effects::new());
    view.topic(&"orders".into());
    view.learn(ms(1), &metadata_response(7, 2, 5), &mut effects);
    view.learn(ms(2), &metadata_response(8, 3, 0), &mut effects);
    assert_eq!(leader(&view), Some(2));
}

#[test]
fn a_missing_topic_has_no_leader_and_is_requested_again() {
    let (mut view, mut effects) = (view(Museum::CLOSED), Effects::new());
    let orders = view.topic(&"orders".into());
    view.ask(ms(1), &mut net(), (), |_, _| true, &mut effects);
    view.learn(ms(1), &metadata_response(7, 2, 5), &mut effects);
    assert_eq!(view.learn(ms(2), &missing(), &mut effects), [(orders, 0)]);
    assert_eq!((leader(&view), view.partition(orders, 0)), (None, None));
    assert_eq!(view.deadline(), Some(ms(102)));
    // The topic is back. Its old leader epoch still counts.
    assert_eq!(view.learn(ms(102), &metadata_response(7, 1, 4), &mut effects), [(orders, 0)]);
    assert_eq!(leader(&view), Some(2));
}

#[test]
fn a_leader_in_an_error_response_counts_if_its_epoch_is_newer() {
    let (mut view, mut effects) = (view(Museum::CLOSED), Effects::new());
    let orders = view.topic(&"orders".into());
    view.learn(ms(1), &metadata_response(7, 2, 5), &mut effects);
    let hint = |leader, epoch| LeaderHint { leader: Some(NodeId::broker(leader)), epoch: LeaderEpoch(epoch) };
    assert!(!view.learn_hint(orders, 0, hint(3, 5), &mut effects));
    assert!(view.learn_hint(orders, 0, hint(3, 6), &mut effects));
    assert_eq!(leader(&view), Some(3));
    assert!(
        view.learn_hint(orders, 0, hint(9, 7), &mut effects),
        "a newer leader is accepted even if its broker is not known yet"
    );
    assert_eq!(leader(&view), Some(9));
}

#[test]
fn a_newer_leader_epoch_makes_the_known_leader_doubtful() {
    let (mut view, mut effects) = (view(Museum::CLOSED), Effects::new());
    let orders = view.topic(&"orders".into());
    view.learn(ms(1), &metadata_response(7, 2, 5), &mut effects);
    view.saw_epoch((orders, 0), LeaderEpoch(5), &mut effects);
    assert_eq!(leader(&view), Some(2));
    view.saw_epoch((orders, 0), LeaderEpoch(6), &mut effects);
    assert_eq!(leader(&view), None);
    // A broker with old metadata does not help.
    assert_eq!(view.learn(ms(200), &metadata_response(7, 2, 5), &mut effects), []);
    assert_eq!(view.learn(ms(400), &metadata_response(7, 3, 6), &mut effects), [(orders, 0)]);
    assert_eq!(leader(&view), Some(3));
}

#[test]
fn updates_respect_the_backoff() {
    let (mut view, mut net, mut effects) = (view(Museum::CLOSED), net(), Effects::new());
    assert_eq!(view.deadline(), None);
    view.topic(&"orders".into());
    view.ask(ms(1), &mut net, (), |_, _| true, &mut effects);
    assert_eq!((net.count(NodeId::broker(1)), view.deadline()), (1, None));
    view.learn(ms(2), &metadata_response(7, 2, 5), &mut effects);
    assert_eq!(view.deadline(), Some(ms(2) + Duration::from_secs(300)));
    view.want_update();
    assert_eq!(view.deadline(), Some(ms(102)));
    // Metadata of a new topic is requested at once.
    view.topic(&"payments".into());
    assert_eq!(view.deadline(), Some(ms(0)));
}

#[test]
fn without_a_reachable_broker_the_request_waits() {
    let (mut view, mut net, mut effects) = (view(Museum::CLOSED), net(), Effects::new());
    view.topic(&"orders".into());
    net.broken(ms(0), NodeId::broker(1));
    view.ask(ms(1), &mut net, (), |_, _| true, &mut effects);
    assert!(effects.mail.is_empty());
    assert_eq!(view.deadline(), Some(ms(50)));
}

#[test]
fn a_topic_is_named_only_while_the_client_needs_it() {
    let mut view = view(Museum::CLOSED).creating_topics(true);
    let (mut net, mut effects) = (net(), Effects::new());
    view.topic(&"orders".into());
    let mut asks = |view: &mut ClusterView, at, needs: bool| {
        view.want_update();
        view.ask(ms(at), &mut net, (), |_, _| needs, &mut effects);
        match effects.mail.pop() {
            Some(crate::machine::Outgoing::Request { request, .. }) => match *request {
                Request::Metadata(request) => {
                    (request.topics.map(|topics| topics.len()), request.allow_auto_topic_creation)
                }
                other => panic!("expected a Metadata request: {other:?}"),
            },
            other => panic!("expected a request: {other:?}"),
        }
    };
    assert_eq!(asks(&mut view, 1, false), (Some(1), true), "no broker has answered about the topic yet");
    let learns = |view: &mut ClusterView, at, response| {
        view.learn(ms(at), &response, &mut Effects::new());
    };
    learns(&mut view, 2, metadata_response(7, 2, 5));
    assert_eq!(asks(&mut view, 1_000, false), (Some(0), true));
    learns(&mut view, 1_001, missing());
    assert_eq!(asks(&mut view, 2_000, true), (Some(1), true));
}
