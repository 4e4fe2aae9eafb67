//! Times and choices of the model that runs on Kafka 4.3.1 have shown.

use std::sync::{Arc, Mutex};

use serde_json::{Value, json};
use trial::{Options, Scenario, simulate};
use trial_library::scenario::values::Setting;
use trial_model::time::Instant;
use trial_sim::trace::{Reader, Step, names::RunNames, world_event::WorldEvent};
use trial_tests::scenario;

/// The time in milliseconds and the text of each event.
#[derive(Clone, Default)]
struct Timeline(Arc<Mutex<Vec<(u64, String)>>>);

impl Reader for Timeline {
    fn step(&mut self, step: Step<'_>, names: &RunNames) {
        for event in step.events {
            let text =
                format!("{} {} {}", names.node_name(step.node), event.kind().name(), event.show(names));
            self.0.lock().expect("no test has panicked").push((step.at.0 / 1_000_000, text));
        }
    }

    fn world(&mut self, _: Instant, _: &WorldEvent, _: &RunNames) {}
}

impl Timeline {
    fn of(scenario: &Scenario) -> Timeline {
        let timeline = Timeline::default();
        let run = simulate(
            scenario,
            1,
            Options { readers: vec![Box::new(timeline.clone())], ..Options::default() },
        );
        assert!(run.violations.is_empty(), "{:?}", run.violations);
        timeline
    }

    /// When the first event with this text comes, from a time on.
    fn first(&self, from: u64, text: &str) -> u64 {
        let all = self.0.lock().expect("no test has panicked");
        all.iter().find(|it| it.0 >= from && it.1.contains(text)).expect(text).0
    }

    fn count(&self, text: &str) -> usize {
        self.0.lock().expect("no test has panicked").iter().filter(|it| it.1.contains(text)).count()
    }
}

/// controller-3 is active, and is away from 4 s to 4.1 s.
fn failover(act: Value) -> Timeline {
    let mut it = scenario("regressions/active-controller-restarts-at-once");
    it.faults[0].act = serde_json::from_value(act).expect("the fault is valid");
    let timeline = Timeline::of(&it);
    assert!(timeline.first(0, "controller-3 controller.elected") < 4_000);
    timeline
}

#[test]
fn voters_campaign_when_the_leader_is_back_and_fence_after_one_session() {
    let timeline = failover(json!({ "crash": { "node": "controller:active" } }));
    let elected = timeline.first(4_000, "controller.elected");
    assert!(elected < 4_200, "{elected}");
    assert!((4_000..4_100).contains(&(timeline.first(elected, "broker.fenced") - elected)));
}

#[test]
fn requests_to_a_voter_wait_behind_a_fetch_on_a_dead_connection() {
    let timeline = failover(json!({ "crash": { "node": "controller:active", "lose_unsynced": true } }));
    let elected = timeline.first(4_000, "controller.elected");
    assert!(timeline.first(4_000, "controller-3 quorum.role follower") > elected + 900);
}

#[test]
fn a_controller_remembers_its_successor_after_a_controlled_shutdown() {
    let timeline = failover(json!({ "shutdown": { "node": "controller:active" } }));
    assert!(timeline.first(4_100, "controller-3 quorum.role follower") < 4_200);
}

#[test]
fn a_fetch_timeout_below_the_fetch_wait_deposes_the_leader_of_an_idle_quorum() {
    let mut it = scenario("elections/fetch-timeout-is-shorter-than-an-idle-fetch");
    assert!(Timeline::of(&it).count("controller.elected") > 3);
    it.topology.controller_config.insert("controller.quorum.fetch.max.wait.ms".into(), Setting("200".into()));
    assert_eq!(Timeline::of(&it).count("controller.elected"), 1);
}

#[test]
fn a_broker_in_controlled_shutdown_fetches_again_only_after_its_restart() {
    let timeline = Timeline::of(&scenario("regressions/broker-stops-fetching-in-its-shutdown"));
    let halted = timeline.first(3_000, "broker-1 node.halt");
    assert!(halted > 5_000 && timeline.first(3_200, "broker-1 log.append orders-0") > halted);
}

#[test]
fn logs_get_the_directories_that_kafka_chooses() {
    let timeline = Timeline::of(&scenario("regressions/log-stays-while-a-directory-is-offline"));
    for place in ["orders-2 on disk-1", "orders-0 on disk-2", "clicks-0 on disk-2"] {
        assert!(timeline.first(0, &format!("broker-1 log.place {place}")) < 3_000);
    }
    assert!(timeline.first(0, "to /data/a KAFKA_STORAGE_ERROR") >= 5_000);
}

#[test]
fn a_forwarded_request_fails_with_the_authentication_of_its_connection() {
    let timeline = Timeline::of(&scenario("regressions/forwarding-meets-an-expired-authority"));
    assert!(timeline.first(0, "create topic clicks UNKNOWN_SERVER_ERROR") < 3_500);
}

#[test]
fn a_share_fetch_waits_at_the_former_leader_until_it_expires() {
    let timeline = Timeline::of(&scenario("regressions/share-fetch-waits-at-the-former-leader"));
    let dropped = timeline.first(3_000, "broker-1 share.drop");
    assert!((300..600).contains(&(timeline.first(dropped, "broker-2 share.load") - dropped)));
}

#[test]
fn other_records_do_not_delay_a_no_op_record() {
    let timeline = Timeline::of(&scenario("regressions/broker-stops-fetching-in-its-shutdown"));
    let waited = timeline.first(400, "controller-1 log.append") - timeline.first(0, "controller.elected");
    assert!((500..530).contains(&waited), "{waited}");
}
