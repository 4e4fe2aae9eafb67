//! How does the controller quorum agree? Elections, the majority that a leader needs, snapshots.

use std::time::Duration;

use trial_model::{
    event::{Event, EventKind, QuorumRole},
    node::Node,
    protocol::{ApiKey, Request, Response, fetch::EpochEnd, quorum::VoteRequest},
    time::Instant,
    units::{LeaderEpoch, NodeId, Offset},
};

use super::cluster::Cluster;

/// The active controller and the other controllers.
fn quorum(cluster: &Cluster) -> (NodeId, Vec<NodeId>) {
    let active = cluster.world.active().expect("one controller is active");
    let controllers = cluster.world.living().filter(|(_, node)| matches!(node, Node::Controller(_)));
    (active, controllers.map(|(id, _)| id).filter(|id| *id != active).collect())
}

fn epoch(cluster: &Cluster, controller: NodeId) -> LeaderEpoch {
    match cluster.world.node(controller) {
        Some(Node::Controller(controller)) => controller.quorum().epoch(),
        _ => panic!("{controller} is not a controller"),
    }
}

/// Each change of a controller's quorum role since a moment: time, node and new role.
fn roles(cluster: &Cluster, since: Instant) -> Vec<(Instant, NodeId, QuorumRole)> {
    let role = |event: &Event| match event {
        Event::QuorumRoleChanged { role, .. } => Some(*role),
        _ => None,
    };
    cluster.events_since(since).filter_map(|(at, by, event)| Some((*at, *by, role(event)?))).collect()
}

/// > Maximum time without a successful fetch from the current leader before becoming a candidate and triggering
/// > an election for voters;
///
/// `QuorumConfig.java`, `controller.quorum.fetch.timeout.ms`.
#[test]
pub fn a_voter_without_a_leader_starts_an_election() {
    let mut cluster = Cluster::with(3, 0, &[("controller.quorum.fetch.timeout.ms", "3000")]);
    let (active, _) = quorum(&cluster);
    cluster.run(2_000);
    let start = cluster.now();
    cluster.world.crash(active);
    // The last fetch response arrived up to half a second before the crash.
    cluster.run(2_400);
    assert_eq!(roles(&cluster, start), []);
    let is_candidate =
        |event: &Event| matches!(event, Event::QuorumRoleChanged { role: QuorumRole::Candidate, .. });
    let (at, _) = cluster.until(start, |_, event| is_candidate(event));
    // Before that the voter needs a pre-vote (KIP-996). The other voter grants it only after its own fetch timeout.
    assert!(
        at.since(start) < Duration::from_millis(3_600),
        "the election took too long: {:?}",
        at.since(start)
    );
    cluster.until(start, |_, event| event.kind() == EventKind::ControllerActivated);
}

/// > Maximum time a leader can go without receiving valid fetch or fetchSnapshot request from a majority of the
/// > quorum before resigning.
///
/// `QuorumConfig.java`, `controller.quorum.fetch.timeout.ms`; KIP-595.
#[test]
pub fn a_leader_without_a_majority_resigns() {
    let mut cluster = Cluster::with(3, 0, &[("controller.quorum.fetch.timeout.ms", "4000")]);
    let (active, others) = quorum(&cluster);
    let cut = |cluster: &mut Cluster, other: NodeId| cluster.world.hold(other, active, None);
    cut(&mut cluster, others[0]);
    cluster.run(20_000);
    assert_eq!(cluster.world.active(), Some(active), "the leader and one follower are a majority");
    let start = cluster.now();
    cut(&mut cluster, others[1]);
    let (at, by) = cluster.until(start, |_, event| event.kind() == EventKind::QuorumResigned);
    assert_eq!(by, active);
    // The leader waits 1.5 times the fetch timeout, so that its followers notice first.
    let after = at.since(start);
    assert!(
        after > Duration::from_millis(3_000) && after < Duration::from_millis(6_600),
        "the leader must resign after the fetch timeout: {after:?}"
    );
}

/// > 3. If majority votes granted, it will transition to candidate state.
/// > 4. If majority votes rejected or election times out, it will transition to unattached or follower state
/// > depending on if it knows the leader id and endpoints or not
///
/// `ProspectiveState.java`, as of commit 0bce33466c39; KIP-996.
#[test]
pub fn a_voter_becomes_a_candidate_only_after_it_won_the_pre_vote() {
    let mut cluster = Cluster::with(3, 0, &[]);
    let (active, others) = quorum(&cluster);
    let (alone, start, before) = (others[0], cluster.now(), epoch(&cluster, others[0]));
    for other in [active, others[1]] {
        cluster.world.cut(alone, other);
        cluster.world.cut(other, alone);
    }
    cluster.run(30_000);
    let taken: Vec<QuorumRole> = roles(&cluster, start)
        .into_iter()
        .filter(|(_, by, _)| *by == alone)
        .map(|(_, _, role)| role)
        .collect();
    assert!(
        taken.contains(&QuorumRole::Prospective) && !taken.contains(&QuorumRole::Candidate),
        "the voter must stay in the pre-vote: {taken:?}"
    );
    assert_eq!(epoch(&cluster, alone), before);
    // Its epoch is not higher, so it does not depose the leader when the network heals.
    cluster.world.heal();
    cluster.run(5_000);
    assert_eq!((cluster.world.active(), epoch(&cluster, active)), (Some(active), before));
    let start = cluster.now();
    cluster.world.crash(active);
    let (at, by) = cluster.until(start, |_, event| {
        matches!(event, Event::QuorumRoleChanged { role: QuorumRole::Candidate, .. })
    });
    let was_prospective = roles(&cluster, start)
        .into_iter()
        .any(|(then, of, role)| then <= at && of == by && role == QuorumRole::Prospective);
    assert!(was_prospective);
}

/// > This request includes the last offset in the log which electors use to tell whether or not to grant the
/// > vote.
///
/// `KafkaRaftClient.java`, of `VoteRequestData`.
#[test]
pub fn a_voter_refuses_a_candidate_with_a_shorter_log() {
    for (less, granted) in [(1, false), (0, true)] {
        let mut cluster = Cluster::with(3, 0, &[]);
        let (active, others) = quorum(&cluster);
        cluster.run(2_000);
        let voter = others[0];
        let Some(Node::Controller(controller)) = cluster.world.node(voter) else {
            panic!("the controller does not run")
        };
        let end = controller.quorum().log_end();
        cluster.world.crash(active);
        let next = epoch(&cluster, voter).next().next();
        let request = VoteRequest {
            voter_directory: Default::default(),
            epoch: next,
            candidate: others[1],
            last: EpochEnd { epoch: epoch(&cluster, voter), end: Offset(end.0 - less) },
            pre_vote: false,
        };
        match cluster.ask_for(100, voter, Request::Vote(request)) {
            Some(Response::Vote(response)) => assert_eq!(response.granted, granted),
            other => panic!("expected a Vote response: {other:?}"),
        }
    }
}

/// > This causes remaining voters to immediately begin a new election.
///
/// `KafkaRaftClient.java`, of `EndQuorumEpochRequestData`.
#[test]
pub fn a_leader_that_shuts_down_is_replaced_at_once() {
    let mut cluster = Cluster::with(3, 0, &[("controller.quorum.fetch.timeout.ms", "10000")]);
    let (active, _) = quorum(&cluster);
    let start = cluster.now();
    cluster.tell(active, trial_model::command::NodeCommand::Shutdown);
    let (at, by) =
        cluster.until(start, |by, event| by != active && event.kind() == EventKind::ControllerActivated);
    assert_ne!(by, active);
    assert!(
        at.since(start) < Duration::from_millis(1_500),
        "the election took too long: {:?}",
        at.since(start)
    );
}

/// > The Kafka node will generate a snapshot when either the maximum time interval is reached or the maximum bytes
/// > limit is reached.
///
/// `KRaftConfigs.java`, `metadata.log.max.record.bytes.between.snapshots` and
/// `metadata.log.max.snapshot.interval.ms`.
#[test]
pub fn a_metadata_snapshot_is_written_after_a_number_of_bytes_or_an_interval() {
    let bytes = "metadata.log.max.record.bytes.between.snapshots";
    let interval = "metadata.log.max.snapshot.interval.ms";
    let taken = |settings: &[(&str, &str)]| {
        let mut cluster = Cluster::with(1, 1, settings);
        cluster.orders(&[&[1]], &[]);
        cluster.run(20_000);
        [NodeId::controller(1), NodeId::broker(1)].map(|node| {
            let of_node = |(_, by, event): &&(Instant, NodeId, Event)| {
                *by == node && event.kind() == EventKind::SnapshotWritten
            };
            cluster.events_since(Instant::ZERO).filter(of_node).count()
        })
    };
    assert_eq!(taken(&[]), [0, 0]);
    assert!(taken(&[(bytes, "50"), (interval, "0")]).iter().all(|count| *count >= 1));
    let by_time = taken(&[(interval, "5000")]);
    assert!(
        by_time.iter().all(|count| (3..=5).contains(count)),
        "a snapshot must be written at regular intervals: {by_time:?}"
    );
}

/// > The number of milliseconds to keep a metadata log file or snapshot before deleting it.
///
/// `MetadataLogConfig.java`, `metadata.max.retention.ms`.
#[test]
pub fn an_old_metadata_snapshot_is_deleted_with_the_log_before_the_next_one() {
    let log_starts = |retention: &str| {
        let settings =
            [("metadata.log.max.snapshot.interval.ms", "5000"), ("metadata.max.retention.ms", retention)];
        let mut cluster = Cluster::with(1, 1, &settings);
        cluster.run(30_000);
        let moved = |(_, by, event): &&(Instant, NodeId, Event)| {
            *by == NodeId::controller(1) && event.kind() == EventKind::LogStartMoved
        };
        cluster.events_since(Instant::ZERO).filter(moved).count()
    };
    assert_eq!(log_starts("60000"), 0);
    // The snapshots of the first 20 seconds are old, and each has a newer one.
    assert!((3..=4).contains(&log_starts("7000")));
}

/// > This happens when a FetchResponse includes a snapshot ID due to the follower's log end offset being less
/// > than the leader's log start offset.
///
/// `KafkaRaftClient.java`, of `FetchSnapshotRequestData`; KIP-630.
#[test]
pub fn a_follower_behind_the_log_start_loads_a_snapshot() {
    let settings = [
        ("metadata.log.max.record.bytes.between.snapshots", "50"),
        ("metadata.log.segment.bytes", "300"),
        ("metadata.max.retention.bytes", "0"),
    ];
    let mut cluster = Cluster::with(3, 1, &settings);
    let (active, others) = quorum(&cluster);
    let late = others[0];
    cluster.world.lose_power(late, None);
    cluster.orders(&[&[1]], &[]);
    cluster.run(30_000);
    let start = cluster.now();
    cluster.world.start(late);
    cluster.run(5_000);
    let Some(Node::Controller(leader)) = cluster.world.node(active) else {
        panic!("the controller does not run")
    };
    assert!(leader.quorum().log().start() > Offset(0));
    assert!(!cluster.requests_of(late, ApiKey::FetchSnapshot).is_empty());
    assert!(
        cluster
            .events_since(start)
            .any(|(_, by, event)| *by == late && event.kind() == EventKind::SnapshotLoaded)
    );
    let Some(Node::Controller(follower)) = cluster.world.node(late) else {
        panic!("the controller does not run")
    };
    let topics = |controller: &trial_model::controller::Controller| controller.image().0.topics().count();
    assert_eq!((topics(follower), topics(leader)), (1, 1));
}

/// > This configuration controls how often the active controller should write no-op records to the metadata
/// > partition. If the value is 0, no-op records are not appended to the metadata partition.
///
/// `KRaftConfigs.java`, `metadata.max.idle.interval.ms`.
#[test]
pub fn an_idle_controller_writes_no_op_records_at_an_interval() {
    for (interval, written) in [("500", 18..=20), ("2000", 4..=5), ("0", 0..=0)] {
        let mut cluster = Cluster::with(1, 0, &[("metadata.max.idle.interval.ms", interval)]);
        cluster.run(1_000);
        let end = |cluster: &Cluster| match cluster.world.node(NodeId::controller(1)) {
            Some(Node::Controller(controller)) => controller.quorum().log_end().0,
            _ => panic!("controller-1 must be running"),
        };
        let before = end(&cluster);
        cluster.run(10_000);
        let count = end(&cluster) - before;
        assert!(written.contains(&count), "interval {interval} ms: {count} records in ten seconds");
    }
}

/// > A majority of the controllers must be alive in order to maintain availability.
///
/// `docs/ops.html`, Controllers.
#[test]
pub fn the_quorum_needs_a_majority_of_the_controllers_and_no_more() {
    for (controllers, may_fail) in [(3, 1), (5, 2)] {
        let mut cluster = Cluster::with(controllers, 1, &[]);
        for nth in 1..=may_fail {
            cluster.world.crash(NodeId::controller(nth));
        }
        cluster.run(10_000);
        assert!(cluster.world.active().is_some(), "{may_fail} of {controllers} controllers are down");
        cluster.orders(&[&[1]], &[]);
        cluster.world.crash(NodeId::controller(may_fail + 1));
        cluster.run(10_000);
        assert_eq!(cluster.world.active(), None, "{} of {controllers} controllers are down", may_fail + 1);
    }
}
