//! Simulated quorums: do the members keep Raft's promises while processes, links, disks and power fail?

mod cluster;
mod disk;
mod judge;

use core::time::Duration;
use std::{eprintln, string::String, vec, vec::Vec};

use self::cluster::Cluster;
use super::role::{Resigned, Role, VoteTally};
use crate::{
    event::{Event, HaltReason, QuorumRole},
    museum::Museum,
    protocol::ErrorCode,
    record::codec::BatchBuilder,
    units::{NodeId, NodeSet, Offset, Ratio},
};

/// One run: a client writes for twenty seconds under random faults. Then all faults are mended, and every
/// member must have all acknowledged records.
fn run_with_faults(seed: u64, museum: Museum) -> Result<Cluster, String> {
    let voters = if seed.is_multiple_of(3) { 5 } else { 3 };
    let first = seed.is_multiple_of(4).then_some(Duration::from_millis(10));
    let mut cluster =
        Cluster::with_first_election_timeout(seed, voters, 1 + (seed % 2) as u32, museum, first);
    let mut calm_at = 0;
    for _ in 0..400 {
        cluster.run(50);
        cluster.send_one();
        calm_at += 1;
        if cluster.rng.chance(Ratio(1, 6)) {
            inject_fault(&mut cluster);
        }
    }
    cluster.heal();
    for _ in 0..200 {
        cluster.run(50);
        if cluster.is_settled() && calm_at > 0 {
            break;
        }
    }
    cluster.send_one();
    cluster.run(3_000);
    cluster.judge_end();
    match cluster.broken.clone() {
        Some(broken) => Err(std::format!("{broken}\n{}", cluster.trace(60))),
        None => Ok(cluster),
    }
}

/// Injects a random fault, or mends some.
fn inject_fault(cluster: &mut Cluster) {
    let ids: Vec<NodeId> = cluster.members.keys().copied().collect();
    let one = *cluster.rng.pick(&ids).expect("the quorum has members");
    let other = *cluster.rng.pick(&ids).expect("the quorum has members");
    match cluster.rng.below(13) {
        0 | 1 => cluster.kill(one, false),
        2 => cluster.kill(one, true),
        3 => ids.iter().for_each(|id| cluster.kill(*id, true)),
        4 | 5 => {
            cluster.cut.insert((one, other));
        }
        6 => {
            for id in ids {
                cluster.cut.insert((one, id));
                cluster.cut.insert((id, one));
            }
        }
        7 => cluster.loss = Ratio(cluster.rng.below(30), 100),
        8 => cluster.disk_micros = cluster.rng.between(100, 60_000),
        9 => cluster.cut.clear(),
        10 => power_cycle_leader(cluster),
        _ => ids.iter().for_each(|id| cluster.restart(*id)),
    }
}

/// The leader loses power for a moment, perhaps during a write.
fn power_cycle_leader(cluster: &mut Cluster) {
    let Some(leader) = cluster.leader() else { return };
    let (before, dark) = (cluster.rng.between(4, 20), cluster.rng.between(1, 100));
    cluster.run(before);
    cluster.kill(leader, true);
    cluster.run(dark);
    cluster.restart(leader);
}

#[test]
fn raft_promises_hold_under_random_faults() {
    let (mut acked, mut epochs) = (0, 0);
    for seed in 0..crate::searched(50, 1_000) {
        match run_with_faults(seed, Museum::CLOSED) {
            Ok(cluster) => {
                acked += cluster.acked.len();
                epochs += cluster.members[&NodeId::controller(1)].quorum.epoch().0;
            }
            Err(why) => panic!("{why}"),
        }
    }
    eprintln!("{acked} records acknowledged, {epochs} epochs");
    assert!(acked > 5_000, "the faults must leave time for writes: {acked}");
    assert!(epochs > 250, "the faults must make leaders change: {epochs}");
}

/// A quorum whose members all follow one leader, and that leader.
fn settled(seed: u64, museum: Museum) -> (Cluster, NodeId) {
    let mut cluster = Cluster::new(seed, 3, 1, museum);
    cluster.run(3_000);
    assert!(cluster.is_settled(), "the quorum must settle: {}", cluster.trace(40));
    let leader = cluster.members.values().find_map(|m| m.quorum.leader()).expect("the quorum has a leader");
    (cluster, leader)
}

#[test]
fn only_the_first_election_uses_the_first_election_timeout() {
    let first = Some(Duration::from_millis(20));
    let within = |seed, first, millis| {
        let mut cluster = Cluster::with_first_election_timeout(seed, 3, 0, Museum::CLOSED, first);
        cluster.run_until(millis, |cluster| cluster.leader().is_some()).then_some(cluster)
    };
    // Without a first election timeout, no voter campaigns before an ordinary election timeout is over.
    assert!((0..20).all(|seed| within(seed, None, 199).is_none()));
    let soon = (0..20).filter_map(|seed| within(seed, first, 100)).collect::<Vec<_>>();
    assert!(soon.len() >= 18, "{} of 20 elected a leader within 100 ms", soon.len());
    let mut undisturbed = 0;
    for mut cluster in soon {
        // If the votes are split, the next election follows after an ordinary election timeout.
        cluster.run(500);
        let leader = cluster.leader().expect("one controller leads the quorum");
        undisturbed += u32::from(cluster.members[&leader].quorum.epoch().0 == 1);
        cluster.kill(leader, false);
        // The others know a leader epoch now. They wait for a whole fetch timeout before they campaign.
        assert!(
            !cluster.run_until(300, |cluster| cluster.leader().is_some()),
            "no leader may be elected before the first election timeout: {}",
            cluster.trace(40)
        );
        assert!(
            cluster.run_until(5_000, |cluster| cluster.leader().is_some()),
            "a leader must be elected after the first election timeout: {}",
            cluster.trace(40)
        );
    }
    assert!(undisturbed >= 15, "{undisturbed} of 20 first elections were the only ones");
}

#[test]
fn the_first_election_timeout_doubles_until_voters_answer() {
    // The other voters are down, so the pre-vote fails again and again.
    let mut cluster =
        Cluster::with_first_election_timeout(9, 3, 0, Museum::CLOSED, Some(Duration::from_millis(2)));
    for far in [2, 3].map(NodeId::controller) {
        cluster.kill(far, false);
    }
    cluster.run(4_000);
    let asked = cluster.events.iter().filter(|(_, id, event)| {
        *id == NodeId::controller(1)
            && matches!(event, Event::QuorumRoleChanged { role: QuorumRole::Prospective, .. })
    });
    let times: Vec<u64> = asked.map(|(at, ..)| *at).collect();
    let waits: Vec<u64> = times.windows(2).map(|pair| pair[1] - pair[0]).collect();
    assert!(
        waits.first().is_some_and(|wait| *wait < 40_000_000),
        "the first waiting time must be short: {waits:?}"
    );
    assert!(
        waits.iter().rev().take(5).all(|wait| *wait >= 200_000_000),
        "the last waiting times must be ordinary election timeouts: {waits:?}"
    );
}

/// Each role that a member has taken since a moment, with the time.
fn roles(cluster: &Cluster, of: NodeId, since: u64) -> Vec<(u64, QuorumRole)> {
    let role = |event: &Event| match event {
        Event::QuorumRoleChanged { role, .. } => Some(*role),
        _ => None,
    };
    let events = cluster.events.iter().filter(|(at, by, _)| *by == of && *at >= since);
    events.filter_map(|(at, _, event)| Some((*at, role(event)?))).collect()
}

/// Kafka: `KafkaRaftClient.pollCandidate`.
#[test]
fn a_candidate_that_has_lost_waits_for_its_election_timeout() {
    let (mut candidates, mut lost) = (0, 0);
    for seed in 0..60 {
        let mut cluster = Cluster::new(seed, 5, 0, Museum::CLOSED);
        cluster.run(2_000);
        for id in cluster.members.keys() {
            for pair in roles(&cluster, *id, 0).windows(2) {
                let [(began, QuorumRole::Candidate), (ended, next)] = pair else { continue };
                candidates += 1;
                lost += u32::from(*next != QuorumRole::Leader);
                if *next == QuorumRole::Prospective {
                    assert!(ended - began >= 200_000_000, "seed {seed}: {}", cluster.trace(40));
                }
            }
        }
    }
    assert!(lost > 5, "some of {candidates} candidates must lose");
}

/// Kafka: `QuorumState.transitionToUnattached`.
#[test]
fn a_voter_without_a_leader_keeps_the_timer_that_runs() {
    let (mut cluster, _) = settled(8, Museum::CLOSED);
    let now = cluster.clocks();
    let (own, soon) = (NodeId::controller(1), now.monotonic + Duration::from_millis(5));
    let member = cluster.members.get_mut(&own).expect("the node is a member of the quorum");
    let refused_by = |others: &[u32]| VoteTally {
        rejected: others.iter().copied().map(NodeId::controller).collect(),
        ..VoteTally::new(own, soon)
    };
    let resigned = Resigned { until: soon, unacknowledged: NodeSet::new(), successors: Vec::new() };
    for (role, keeps) in [
        (Role::Unattached { until: soon }, true),
        (Role::Prospective(refused_by(&[2])), true),
        (Role::Prospective(refused_by(&[2, 3])), false),
        (Role::Candidate(refused_by(&[2, 3])), true),
        (Role::Resigned(resigned), true),
    ] {
        member.quorum.role = role.clone();
        let until = member.quorum.waits_for_leader_until(now);
        let anew = until >= now.monotonic + Duration::from_millis(200);
        assert_eq!((until == soon, anew), (keeps, !keeps), "{role:?}");
    }
}

#[test]
fn a_leader_that_has_resigned_asks_for_pre_votes_as_soon_as_its_wait_is_over() {
    let (mut cluster, leader) = settled(9, Museum::CLOSED);
    let since = cluster.now;
    for other in (1..=3).map(NodeId::controller).filter(|id| *id != leader) {
        cluster.kill(other, false);
    }
    cluster.run(5_000);
    let roles = roles(&cluster, leader, since);
    assert_eq!(
        roles[..2].iter().map(|(_, role)| *role).collect::<Vec<_>>(),
        [QuorumRole::Resigned, QuorumRole::Unattached]
    );
    // From now on it always has a pre-vote open.
    for pair in roles[1..].as_chunks::<2>().0 {
        let [(waits, QuorumRole::Unattached), (asks, QuorumRole::Prospective)] = pair else {
            panic!("the member must alternate between two roles: {roles:?}")
        };
        assert_eq!(waits, asks);
    }
    assert!(roles.len() > 10, "{roles:?}");
}

/// The followers of a leader that resigns refuse pre-votes, because they have fetched from it (Kafka:
/// `FollowerState.canGrantVote`). Only the resigned leader and voters that were refused themselves grant them.
#[test]
fn among_five_voters_the_first_successor_is_refused() {
    let mut cluster = Cluster::new(10, 5, 0, Museum::CLOSED);
    assert!(cluster.run_until(5_000, Cluster::is_settled), "the quorum must settle: {}", cluster.trace(40));
    cluster.run(1_000);
    let (leader, since) = (cluster.leader().expect("the quorum has a leader"), cluster.now);
    cluster.step(leader, |quorum, now, cx| quorum.shut_down(now, cx));
    let replaced = |cluster: &Cluster| cluster.leader().is_some_and(|id| id != leader);
    assert!(cluster.run_until(1_000, replaced), "{}", cluster.trace(40));
    let others = (1..=5).map(NodeId::controller).filter(|id| *id != leader);
    let mut asked: Vec<_> = others.map(|id| roles(&cluster, id, since)).filter(|it| !it.is_empty()).collect();
    asked.sort_by_key(|roles| roles[0].0);
    let [(_, QuorumRole::Prospective), (_, next), ..] = asked[0][..] else { panic!("{asked:?}") };
    assert_eq!(next, QuorumRole::Follower, "{}", cluster.trace(40));
}

/// Cuts all links between `one` and the other voters.
fn cut_off(cluster: &mut Cluster, one: NodeId) {
    for other in (1..=5).map(NodeId::controller) {
        cluster.cut.insert((one, other));
        cluster.cut.insert((other, one));
    }
}

#[test]
fn a_leader_from_which_no_majority_fetches_steps_down() {
    let (mut cluster, leader) = settled(1, Museum::CLOSED);
    cut_off(&mut cluster, leader);
    // Check quorum: one and a half fetch timeouts.
    cluster.run(620);
    assert_eq!(cluster.leader_without_majority(600), None, "{}", cluster.trace(40));
    cluster.run(2_000);
    let others = cluster.members.values().filter(|m| m.quorum.leader().is_some_and(|l| l != leader)).count();
    assert!(others >= 2, "the other voters have a new leader: {}", cluster.trace(40));
}

#[test]
fn a_voter_that_was_cut_off_comes_back_without_raising_the_epoch() {
    let (mut cluster, leader) = settled(2, Museum::CLOSED);
    let follower = [1, 2, 3]
        .map(NodeId::controller)
        .into_iter()
        .find(|id| *id != leader)
        .expect("there are two other controllers");
    let epoch = cluster.members[&leader].quorum.epoch();
    cut_off(&mut cluster, follower);
    cluster.run(5_000);
    cluster.cut.clear();
    cluster.run(2_000);
    assert!(cluster.is_settled(), "the quorum must settle: {}", cluster.trace(40));
    assert_eq!(cluster.members[&leader].quorum.epoch(), epoch, "KIP-996");
}

#[test]
fn a_leader_that_resigns_hands_over_at_once() {
    let (mut cluster, leader) = settled(3, Museum::CLOSED);
    cluster.step(leader, |quorum, now, cx| quorum.shut_down(now, cx));
    // Far less than a fetch timeout: the most caught up voter campaigns as soon as it learns of the
    // resignation.
    cluster.run(150);
    let quorum = &cluster.members[&leader].quorum;
    assert!(quorum.may_stop(), "the controller must be allowed to stop: {}", cluster.trace(40));
    assert_ne!(quorum.leader(), Some(leader));
}

#[test]
fn only_the_leader_appends() {
    let (mut cluster, leader) = settled(4, Museum::CLOSED);
    let follower = [1, 2, 3]
        .map(NodeId::controller)
        .into_iter()
        .find(|id| *id != leader)
        .expect("there are two other controllers");
    let mut refused = None;
    cluster.step(follower, |quorum, now, cx| refused = quorum.append(now, vec!["x".into()], cx).err());
    assert_eq!(refused, Some(ErrorCode::NotController));
}

#[test]
fn a_leader_whose_disk_fails_halts_and_another_leads() {
    let (mut cluster, leader) = settled(5, Museum::CLOSED);
    cluster.failing_disk = Some(leader);
    cluster.send_one();
    cluster.run(50);
    assert!(!cluster.members[&leader].up, "the leader must halt when its disk fails: {}", cluster.trace(20));
    let failed = |(_, id, event): &(u64, NodeId, Event)| {
        *id == leader && matches!(event, Event::Halted { why: HaltReason::DiskFailed })
    };
    assert!(cluster.events.iter().any(failed));
    cluster.run(3_000);
    assert!(
        cluster.leader().is_some_and(|id| id != leader),
        "another controller must lead: {}",
        cluster.trace(40)
    );
}

#[test]
fn the_leader_describes_the_quorum() {
    let (mut cluster, leader) = settled(6, Museum::CLOSED);
    cluster.send_one();
    cluster.run(300);
    let quorum = &cluster.members[&leader].quorum;
    let description = quorum.describe(cluster.clocks());
    assert_eq!(description.error, None);
    assert_eq!((description.leader, description.epoch), (Some(leader), quorum.epoch()));
    assert_eq!(description.high_watermark, quorum.log_end());
    let voters: Vec<_> = (1..=3).map(|nth| (NodeId::controller(nth), quorum.log_end())).collect();
    assert_eq!(description.voters, voters);
    assert_eq!(description.observers.as_slice(), [NodeId::broker(1)]);

    let follower = &cluster.members[&NodeId::broker(1)].quorum;
    assert_eq!(follower.describe(cluster.clocks()).error, Some(ErrorCode::NotLeaderOrFollower));
}

#[test]
fn a_single_voter_elects_itself_and_commits() {
    let mut cluster = Cluster::new(7, 1, 1, Museum::CLOSED);
    assert!(cluster.run_until(2_000, Cluster::is_settled), "the quorum must settle: {}", cluster.trace(40));
    for _ in 0..50 {
        cluster.send_one();
        cluster.run(50);
    }
    cluster.kill(NodeId::controller(1), true);
    cluster.restart(NodeId::controller(1));
    cluster.run(2_000);
    cluster.judge_end();
    assert_eq!(cluster.broken, None);
    assert!(
        cluster.acked.len() > 50,
        "a single voter must commit more than 50 records: {}",
        cluster.acked.len()
    );
}

#[test]
fn delivery_ends_at_a_gap_in_the_log() {
    let (mut cluster, leader) = settled(3, Museum::CLOSED);
    cluster.step(leader, |quorum, now, cx| {
        let mut batch = BatchBuilder::new();
        batch.push(now.wall, None, Some(b"behind the gap"), &[]);
        let mut batch = batch.build();
        batch.assign(Offset(quorum.log.end().0 + 1), quorum.election.epoch);
        let appended = quorum.log.append_follower(now, batch, &mut cx.effects.disk, &mut Vec::new());
        appended.expect("a follower's log may have gaps");
        quorum.high_watermark = Some(quorum.log.end());
        quorum.deliver(cx);
        assert_eq!(quorum.poll(), None);
    });
}

/// Figure 8 of the Raft paper. A record of an earlier leader epoch reaches a majority under a later leader.
/// That leader dies before a record of its own epoch reaches a majority. Then a voter with a shorter but
/// newer log returns.
///
/// Returns the promise that was broken, if any; `None` if the random schedule did not produce this case.
fn figure_8(seed: u64, museum: Museum) -> Option<Result<(), String>> {
    let mut cluster = Cluster::new(seed, 5, 0, museum);
    assert!(cluster.run_until(9_000, Cluster::is_settled));
    let first = cluster.leader()?;
    // A record as large as a fetch response stays on the first leader only.
    cut_off(&mut cluster, first);
    cluster.step(first, |quorum, now, cx| {
        quorum.append(now, vec![vec![7; 900].into()], cx).expect("the controller still leads the quorum");
    });
    cluster.run(50);
    cluster.kill(first, false);
    // The leader-change record of the second leader stays on the second leader only.
    cluster.run_until(5_000, |c| c.leader().is_some());
    let second = cluster.leader()?;
    cut_off(&mut cluster, second);
    cluster.run(15);
    cluster.kill(second, false);
    // The first leader wins again: of the three voters that are up, the other two have shorter logs.
    cluster.cut.clear();
    let third = cluster.members.keys().copied().find(|id| ![first, second].contains(id))?;
    cluster.kill(third, false);
    cluster.restart(first);
    if !cluster.run_until(9_000, |c| c.leader() == Some(first)) {
        return None;
    }
    // It dies as soon as its high watermark advances.
    let old = cluster.members[&first].quorum.high_watermark();
    cluster.run_until(9_000, |c| c.members[&first].quorum.high_watermark() > old);
    cluster.kill(first, false);
    // The second leader returns, and leads if the others elect it.
    cluster.restart(second);
    cluster.run(3_000);
    cluster.heal();
    cluster.run(5_000);
    cluster.judge_end();
    Some(cluster.broken.map_or(Ok(()), Err))
}

#[test]
fn a_record_of_a_former_epoch_is_not_committed_by_counting() {
    let came_about: Vec<_> = (0..30).filter_map(|seed| figure_8(seed, Museum::CLOSED)).collect();
    assert!(came_about.len() > 5, "some random schedules must lead to the situation of the test");
    assert!(
        came_about.iter().all(Result::is_ok),
        "a record of a former epoch was committed too early: {came_about:?}"
    );
}

/// Planted bugs, each found by a promise that it breaks.
#[cfg(feature = "museum")]
mod museum {
    use core::ops::Range;

    use super::*;
    use crate::museum::Bug;

    /// The promise that `bug` breaks with the first of `seeds` that finds it. The same seed must pass without the
    /// bug. A range that begins near a seed that finds the bug saves time.
    // A range begins at or near a known seed. `--nocapture` prints the one that finds the bug now.
    fn broken_by(bug: Bug, seeds: Range<u64>) -> String {
        let (planted, most) = (Museum::CLOSED.with(bug), seeds.end);
        let mut seeds = seeds;
        seeds
            .find_map(|seed| Some((seed, run_with_faults(seed, planted).err()?)))
            .map(|(seed, why)| {
                std::println!("seed {seed} finds {}", bug.slug());
                assert!(run_with_faults(seed, Museum::CLOSED).is_ok(), "seed {seed} fails by itself");
                why
            })
            .unwrap_or_else(|| panic!("no seed up to {most} finds {}", bug.slug()))
    }

    #[test]
    fn leader_resumes_same_epoch() {
        broken_by(Bug::LeaderResumesSameEpoch, 0..200);
    }

    #[test]
    fn restarted_leader_votes_in_own_epoch() {
        broken_by(Bug::RestartedLeaderVotesInOwnEpoch, 2_273..5_000);
    }

    #[test]
    fn raft_ack_before_flush() {
        broken_by(Bug::RaftAckBeforeFlush, 0..200);
    }

    #[test]
    fn hw_before_own_epoch_record() {
        let planted = Museum::CLOSED.with(Bug::HwBeforeOwnEpochRecord);
        let broken = (0..30).filter_map(|seed| figure_8(seed, planted)?.err()).count();
        assert!(broken > 0, "the planted bug must overwrite a committed record");
    }

    #[test]
    fn snapshot_file_not_synced() {
        broken_by(Bug::SnapshotFileNotSynced, 0..200);
    }

    #[test]
    fn observer_becomes_candidate() {
        broken_by(Bug::ObserverBecomesCandidate, 0..200);
    }

    #[test]
    fn no_check_quorum() {
        let (mut cluster, leader) = settled(1, Museum::CLOSED.with(Bug::NoCheckQuorum));
        cut_off(&mut cluster, leader);
        cluster.run(620);
        assert_eq!(cluster.leader_without_majority(600), Some(leader));
    }
}
