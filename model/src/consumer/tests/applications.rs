//! Tests of the application's poll loop.

use core::time::Duration;

use super::{group::*, *};
use crate::command::{ApplicationBehaviour, CommitTiming};

fn slow(commits: CommitTiming) -> ApplicationBehaviour {
    ApplicationBehaviour { per_record: Duration::from_secs(1), commits }
}

fn by_hand() -> ConsumerConfig {
    ConsumerConfig { enable_auto_commit: false, max_poll_records: 2, ..member_config() }
}

/// The processed records, shown as offset ranges: `5..7`.
fn processed(play: &mut Play) -> Vec<String> {
    let shown = |event| match event {
        Event::Processed { from, to, .. } => format!("{from}..{to}"),
        other => panic!("expected a consume.process event: {other:?}"),
    };
    play.take_events(EventKind::Processed).into_iter().map(shown).collect()
}

#[test]
fn the_application_processes_its_records_before_it_polls_again() {
    let mut play = member(by_hand(), slow(CommitTiming::Never), &[0]);
    records(&mut play, 5, 3);
    assert_eq!(delivered(&mut play), [5, 6]);
    play.pass(1_999);
    assert_eq!((delivered(&mut play), processed(&mut play)), (vec![], vec![]));
    play.pass(1);
    assert_eq!((delivered(&mut play), processed(&mut play)), (vec![7], vec!["5..7".into()]));
    play.pass(1_000);
    assert_eq!(processed(&mut play), ["7..8"]);
}

#[test]
fn it_commits_after_processing_and_waits_for_the_response() {
    let mut play = member(by_hand(), slow(CommitTiming::After), &[0]);
    records(&mut play, 5, 3);
    play.pass(1_999);
    assert_eq!(play.unanswered(ApiKey::OffsetCommit), 0);
    play.pass(1);
    assert_eq!(delivered(&mut play), [5, 6], "the application does not poll while it waits");
    assert_eq!(commit(&mut play, None), "me 1: 0@7");
    play.pass(0);
    assert_eq!(delivered(&mut play), [7]);
}

#[test]
fn an_application_can_commit_before_processing() {
    let mut play = member(by_hand(), slow(CommitTiming::Before), &[0]);
    records(&mut play, 5, 3);
    play.pass(10);
    assert_eq!(commit(&mut play, None), "me 1: 0@7");
    play.pass(1_999);
    assert_eq!(processed(&mut play), [] as [&str; 0]);
    play.pass(1);
    assert_eq!(processed(&mut play), ["5..7"]);
}

#[test]
fn it_commits_asynchronously_after_processing() {
    let mut play = member(by_hand(), slow(CommitTiming::AfterAsync), &[0]);
    records(&mut play, 5, 3);
    play.pass(2_000);
    assert_eq!(delivered(&mut play), [5, 6, 7]);
    assert_eq!(commit(&mut play, None), "me 1: 0@7");
}

#[test]
fn while_it_processes_it_sends_heartbeats_and_does_not_join() {
    let mut play = member(
        by_hand(),
        ApplicationBehaviour { per_record: Duration::from_secs(4), ..slow(CommitTiming::Never) },
        &[0],
    );
    records(&mut play, 5, 2);
    play.pass(3_000);
    heartbeat(&mut play, Some(ErrorCode::RebalanceInProgress));
    play.pass(3_000);
    heartbeat(&mut play, Some(ErrorCode::RebalanceInProgress));
    assert_eq!((lost(&mut play).len(), play.unanswered(ApiKey::JoinGroup)), (1, 0));
    play.pass(2_000);
    assert_eq!((processed(&mut play), play.unanswered(ApiKey::JoinGroup)), (vec!["5..7".into()], 1));
}

#[test]
fn an_assignment_that_arrives_during_processing_waits_for_the_next_poll() {
    let config = ConsumerConfig { enable_auto_commit: false, ..cooperative() };
    let mut play = member(config, slow(CommitTiming::Never), &[0]);
    play.pass(3_000);
    heartbeat(&mut play, Some(ErrorCode::RebalanceInProgress));
    records(&mut play, 5, 1);
    follow(&mut play, 2);
    assert_eq!(play.unanswered(ApiKey::SyncGroup), 0);
    play.pass(1_000);
    play.tell(NodeCommand::Stall(Duration::from_secs(1)));
    share(&mut play, &[1]);
    assert_eq!(play.take_events(EventKind::PartitionsOwned), []);
    play.pass(1_000);
    assert_eq!(owned(&mut play), (vec![1], false));
}

#[test]
fn a_commit_waits_until_the_records_are_processed() {
    let mut play = member(by_hand(), slow(CommitTiming::Never), &[0]);
    records(&mut play, 5, 2);
    play.tell(NodeCommand::Commit(true));
    play.pass(1_999);
    assert_eq!(play.unanswered(ApiKey::OffsetCommit), 0);
    play.pass(1);
    assert_eq!(commit(&mut play, None), "me 1: 0@7");
}

#[test]
fn without_a_group_a_stall_delays_the_next_poll() {
    let mut play = reading(AutoOffsetReset::Earliest, Museum::CLOSED);
    play.tell(NodeCommand::Stall(Duration::from_secs(2)));
    records(&mut play, 0, 2);
    assert_eq!(delivered(&mut play), [0; 0]);
    play.pass(2_000);
    assert_eq!(delivered(&mut play), [0, 1]);
}

#[test]
fn a_member_fenced_by_its_commit_stops_for_good() {
    let config = ConsumerConfig { group_instance_id: crate::config::TextSetting("i".into()), ..by_hand() };
    let mut play = member(config, slow(CommitTiming::After), &[0]);
    records(&mut play, 5, 1);
    play.pass(1_000);
    assert_eq!(commit(&mut play, Some(ErrorCode::FencedInstanceId)), "me 1: 0@6");
    play.pass(60_000);
    assert_eq!(lost(&mut play), [crate::event::MembershipEnd::InstanceFenced]);
}
