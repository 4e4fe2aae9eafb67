//! A background thread that stands still.

use core::time::Duration;

use super::{group::*, *};
use crate::{command::ApplicationBehaviour, config::GroupProtocolChoice, event::MembershipEnd};

const STALL: NodeCommand = NodeCommand::StallThread(true);
const GO_ON: NodeCommand = NodeCommand::StallThread(false);

#[test]
fn a_classic_member_reads_on_without_heartbeats() {
    let mut play = member(member_config(), ApplicationBehaviour::default(), &[0]);
    play.tell(STALL);
    play.pass(4_000);
    records(&mut play, 5, 2);
    assert_eq!((play.take_events(EventKind::Delivered).len(), play.unanswered(ApiKey::Heartbeat)), (2, 0));
    play.tell(GO_ON);
    assert_eq!(play.unanswered(ApiKey::Heartbeat), 1);
}

#[test]
fn only_the_heartbeat_thread_notices_a_late_poll() {
    let config = ConsumerConfig { max_poll_interval_ms: Duration::from_secs(2), ..member_config() };
    let mut play = member(config, ApplicationBehaviour::default(), &[0]);
    play.tell(STALL);
    play.tell(NodeCommand::Stall(Duration::from_secs(15)));
    play.pass(10_000);
    assert_eq!(lost(&mut play), []);
    play.tell(GO_ON);
    assert_eq!(lost(&mut play), [MembershipEnd::PollTooLate]);
}

#[test]
fn without_its_network_thread_a_modern_consumer_gets_nothing() {
    let mut play = reading(AutoOffsetReset::Earliest, Museum::CLOSED);
    play.client.config.group_protocol = GroupProtocolChoice::Consumer;
    play.tell(STALL);
    records(&mut play, 0, 30);
    play.pass(60_000);
    assert_eq!(play.take_events(EventKind::Delivered), []);
    play.tell(GO_ON);
    assert_ne!(play.take_events(EventKind::Delivered), []);
}
