//! Tests of offset commits.

use core::time::Duration;

use super::{group::*, *};
use crate::{
    command::ApplicationBehaviour,
    event::{CommitReason, MembershipEnd},
};

fn calm() -> ApplicationBehaviour {
    ApplicationBehaviour::default()
}

/// The results of all commits so far, for instance `ack 5` or `NOT_COORDINATOR again`.
fn outcomes(play: &mut Play) -> Vec<String> {
    let shown = |event: &Event| match event {
        Event::CommitAcked { offset, .. } => Some(format!("ack {offset}")),
        Event::CommitFailed { error, retried, .. } => {
            Some(format!("{error}{}", if *retried { " again" } else { "" }))
        }
        _ => None,
    };
    let shown = play.events.iter().filter_map(shown).collect();
    play.events.clear();
    shown
}

#[test]
fn auto_commit_covers_the_records_of_earlier_polls() {
    let mut play = member(member_config(), calm(), &[0]);
    play.pass(4_000);
    records(&mut play, 5, 2);
    play.pass(999);
    assert_eq!(play.unanswered(ApiKey::OffsetCommit), 0);
    play.pass(1);
    let sent = play.take_events(EventKind::CommitSent);
    assert!(matches!(sent[..], [Event::CommitSent { offset: Offset(7), why: CommitReason::Auto, .. }]));
    heartbeat(&mut play, None);
    let (_, question) = next_fetch(&mut play);
    fetched(&mut play, &question, Ok(vec![]));
    assert_eq!(commit(&mut play, None), "me 1: 0@7");
    assert_eq!(outcomes(&mut play), ["ack 7"]);
    play.pass(5_000);
    assert_eq!(play.unanswered(ApiKey::OffsetCommit), 1);
}

#[test]
fn a_failed_auto_commit_is_followed_by_a_new_one() {
    let mut play = member(member_config(), calm(), &[0]);
    play.pass(3_000);
    heartbeat(&mut play, None);
    play.pass(2_000);
    commit(&mut play, Some(ErrorCode::CoordinatorLoadInProgress));
    assert_eq!(outcomes(&mut play), ["COORDINATOR_LOAD_IN_PROGRESS"]);
    play.pass(100);
    assert_eq!(commit(&mut play, None), "me 1: 0@5");
}

#[test]
fn a_synchronous_commit_is_tried_until_it_succeeds() {
    let config = ConsumerConfig { enable_auto_commit: false, ..member_config() };
    let mut play = member(config, calm(), &[0]);
    play.tell(NodeCommand::Commit(true));
    commit(&mut play, Some(ErrorCode::NotCoordinator));
    assert_eq!(outcomes(&mut play), ["NOT_COORDINATOR again"]);
    coordinator(&mut play, Ok(3));
    play.pass(100);
    assert_eq!(commit(&mut play, None), "me 1: 0@5");
    assert_eq!(outcomes(&mut play), ["ack 5"]);
}

#[test]
fn a_synchronous_commit_times_out() {
    let mut config = ConsumerConfig { enable_auto_commit: false, ..member_config() };
    config.default_api_timeout_ms = Duration::from_secs(1);
    let mut play = member(config, calm(), &[0]);
    play.tell(NodeCommand::Commit(true));
    for _ in 0..20 {
        if play.unanswered(ApiKey::OffsetCommit) > 0 {
            commit(&mut play, Some(ErrorCode::UnknownTopicOrPartition));
        }
        play.pass(100);
    }
    assert_eq!(outcomes(&mut play).last().expect("the commit has an outcome"), "REQUEST_TIMED_OUT");
    records(&mut play, 5, 1);
    assert_eq!(delivered(&mut play), [5], "the application polls again after the failed commit");
}

#[test]
fn an_asynchronous_commit_is_not_tried_again() {
    let config = ConsumerConfig { enable_auto_commit: false, ..member_config() };
    let mut play = member(config, calm(), &[0]);
    play.tell(NodeCommand::Commit(false));
    commit(&mut play, Some(ErrorCode::RequestTimedOut));
    assert_eq!(outcomes(&mut play), ["REQUEST_TIMED_OUT"]);
    coordinator(&mut play, Ok(1));
    play.pass(2_000);
    assert_eq!(play.unanswered(ApiKey::OffsetCommit), 0);
}

#[test]
fn a_commit_in_an_old_generation_fences_and_one_in_a_rebalance_does_not() {
    let config = ConsumerConfig { enable_auto_commit: false, ..member_config() };
    let mut play = member(config.clone(), calm(), &[0]);
    play.tell(NodeCommand::Commit(true));
    commit(&mut play, Some(ErrorCode::IllegalGeneration));
    assert_eq!(lost(&mut play), [MembershipEnd::Fenced]);
    assert_eq!(owned(&mut play), (vec![], true));
    let mut play = member(config, calm(), &[0]);
    play.tell(NodeCommand::Commit(true));
    commit(&mut play, Some(ErrorCode::RebalanceInProgress));
    assert_eq!(lost(&mut play), [MembershipEnd::Rebalance]);
    assert_eq!(owned(&mut play), (vec![], false));
}

#[test]
fn a_commit_between_two_generations_fails() {
    let mut config = cooperative();
    config.enable_auto_commit = false;
    let mut play = member(config, calm(), &[0]);
    play.pass(3_000);
    heartbeat(&mut play, Some(ErrorCode::RebalanceInProgress));
    assert_eq!(play.unanswered(ApiKey::JoinGroup), 1);
    play.events.clear();
    play.tell(NodeCommand::Commit(true));
    assert_eq!(
        (play.unanswered(ApiKey::OffsetCommit), outcomes(&mut play)),
        (0, vec!["REBALANCE_IN_PROGRESS".into()])
    );
}

#[test]
fn a_commit_before_a_rebalance_is_tried_within_the_rebalance_timeout() {
    let mut config = member_config();
    config.max_poll_interval_ms = Duration::from_secs(2);
    let mut play = member(config, calm(), &[0]);
    play.pass(3_000);
    heartbeat(&mut play, Some(ErrorCode::RebalanceInProgress));
    commit(&mut play, Some(ErrorCode::CoordinatorLoadInProgress));
    play.pass(100);
    assert_eq!(play.unanswered(ApiKey::JoinGroup), 0);
    // Records that arrive now must not be returned, or the position would get ahead of the commit.
    records(&mut play, 5, 2);
    assert_eq!(delivered(&mut play), [0; 0]);
    for _ in 0..30 {
        if play.unanswered(ApiKey::OffsetCommit) > 0 {
            commit(&mut play, Some(ErrorCode::CoordinatorLoadInProgress));
        }
        play.pass(100);
    }
    assert_eq!((play.unanswered(ApiKey::JoinGroup), owned(&mut play)), (1, (vec![], false)));
}

/// The application may have committed a later offset meanwhile. Repeating the original commit would take the
/// group back.
#[test]
fn a_repeated_commit_before_a_rebalance_uses_the_latest_position() {
    let application = ApplicationBehaviour { per_record: Duration::from_millis(200), ..calm() };
    let mut play = member(cooperative(), application, &[0]);
    play.pass(3_000);
    heartbeat(&mut play, Some(ErrorCode::RebalanceInProgress));
    records(&mut play, 5, 2);
    assert_eq!(commit(&mut play, Some(ErrorCode::CoordinatorLoadInProgress)), "me 1: 0@5");
    assert_eq!(
        outcomes(&mut play).last().expect("the commit has an outcome"),
        "COORDINATOR_LOAD_IN_PROGRESS again"
    );
    play.pass(399);
    assert_eq!(play.unanswered(ApiKey::OffsetCommit), 0, "the application is still processing");
    play.pass(1);
    assert_eq!(commit(&mut play, None), "me 1: 0@7");
    assert_eq!(play.unanswered(ApiKey::JoinGroup), 1);
}

#[test]
fn a_consumer_without_a_subscription_can_commit_to_a_group() {
    let mut play = Script::start(Consumer::new(setup(Museum::CLOSED), member_config()));
    play.tell(NodeCommand::Assign(vec![named(0)]));
    play.metadata(&[(2, 5)]);
    coordinator(&mut play, Ok(1));
    assert_eq!(committed(&mut play, Ok(Some(3))), [0]);
    assert_eq!(play.unanswered(ApiKey::JoinGroup), 0);
    play.tell(NodeCommand::Commit(true));
    assert_eq!(commit(&mut play, None), " -1: 0@3");
}

#[test]
fn a_commit_before_a_rebalance_is_dropped_when_the_member_is_fenced() {
    let rests = Duration::from_secs(5);
    let config = ConsumerConfig { retry_backoff_ms: rests, retry_backoff_max_ms: rests, ..member_config() };
    let mut play = member(config, calm(), &[0]);
    records(&mut play, 5, 2);
    play.pass(3_000);
    heartbeat(&mut play, Some(ErrorCode::RebalanceInProgress));
    assert_eq!(commit(&mut play, Some(ErrorCode::CoordinatorLoadInProgress)), "me 1: 0@7");
    play.pass(3_000);
    heartbeat(&mut play, Some(ErrorCode::UnknownMemberId));
    play.pass(6_000);
    assert_eq!(lost(&mut play), [MembershipEnd::Rebalance, MembershipEnd::Fenced]);
    assert_eq!(play.unanswered(ApiKey::OffsetCommit), 0);
}

#[test]
fn a_commit_is_not_tried_again_after_unsubscribing() {
    let config = ConsumerConfig {
        enable_auto_commit: false,
        group_instance_id: crate::config::TextSetting("i".into()),
        ..member_config()
    };
    let mut play = member(config, calm(), &[0]);
    play.tell(NodeCommand::Commit(true));
    commit(&mut play, Some(ErrorCode::CoordinatorLoadInProgress));
    play.tell(NodeCommand::Unsubscribe);
    play.pass(2_000);
    assert_eq!(outcomes(&mut play), ["COORDINATOR_LOAD_IN_PROGRESS again", "UNKNOWN_MEMBER_ID"]);
    assert_eq!(play.unanswered(ApiKey::OffsetCommit), 0);
}

/// Kafka sends this commit without a member id once it finds the coordinator. An empty group then goes back.
#[test]
fn a_commit_that_waits_for_the_coordinator_is_not_sent_after_unsubscribing() {
    let config = ConsumerConfig {
        enable_auto_commit: false,
        group_instance_id: crate::config::TextSetting("i".into()),
        ..member_config()
    };
    let mut play = member(config, calm(), &[0]);
    play.pass(3_000);
    heartbeat(&mut play, Some(ErrorCode::NotCoordinator));
    play.tell(NodeCommand::Commit(false));
    play.tell(NodeCommand::Unsubscribe);
    play.pass(200);
    coordinator(&mut play, Ok(1));
    play.pass(200);
    assert_eq!(outcomes(&mut play), ["UNKNOWN_MEMBER_ID"]);
    assert_eq!(play.unanswered(ApiKey::OffsetCommit), 0);
}
