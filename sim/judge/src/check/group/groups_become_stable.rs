//! Does every group become stable? (`L-group`)

use std::collections::{BTreeMap, BTreeSet};

use trial_model::{
    event::GroupState,
    protocol::ApiKey,
    units::{GroupId, NodeId},
};

use super::{Check, ClientInfo, Finding, Label, Scene, Violation, Wait, declare};
use crate::state::groups::Group;

declare! {
    liveness(groups_become_stable, "L-group").about_groups().waiting_for_clients();
    about "Once faults are over, a group's generation has all running members and no others, and every partition that they read has an owner.";
    judged_by Check: GroupsBecomeStable;
    leads_to [];
    finds GroupUnknown "{group} has no coordinator";
    finds GroupUnstable "{group} stays in {detail}" ["group" "members"]
        as LeftGroupUnstable at [GroupStateChanged] but "the group never became stable";
    finds MemberLeftOut "{node} is not in {group}'s generation" ["group" "members"] as LeftGroupUnstable;
    finds DeadMemberKept "{group} has members that do not run" ["group" "members"]
        as LeftGroupUnstable at [GroupStateChanged] but "a member that does not run must be removed";
    finds PartitionWithoutOwner "nobody in {group} owns {partition}" ["group" "members"]
        as LeftGroupUnstable at [GroupStateChanged PartitionsOwned] but "a partition has no owner";
}

const MEMBERSHIP: &[ApiKey] = &[
    ApiKey::JoinGroup,
    ApiKey::SyncGroup,
    ApiKey::Heartbeat,
    ApiKey::ConsumerGroupHeartbeat,
    ApiKey::FindCoordinator,
];

struct GroupsBecomeStable;

impl Check for GroupsBecomeStable {
    fn unsettled(&self, scene: Scene<'_>) -> Option<Violation> {
        let members =
            || scene.setup.clients.iter().filter_map(|client| Some((&client.member.as_ref()?.group, client)));
        let mut groups: BTreeMap<&GroupId, Vec<&ClientInfo>> = BTreeMap::new();
        members().for_each(|(id, client)| groups.entry(id).or_default().push(client));
        let mut topics = PartitionsByTopic::new();
        for (nth, partition) in scene.cluster.partitions.iter().enumerate().filter(|_| !groups.is_empty()) {
            if let Some(name) = scene.cluster.topic_name(partition.id.topic) {
                topics.entry(name).or_default().push(nth);
            }
        }
        members().find_map(|(id, _)| look(scene, id, groups.remove(id)?, &topics))
    }
}

/// The positions in `Cluster::partitions`, by the name of the topic. With it a group costs as much as its own partitions.
type PartitionsByTopic<'a> = BTreeMap<&'a str, Vec<usize>>;

fn look(
    scene: Scene<'_>,
    id: &GroupId,
    mut running: Vec<&ClientInfo>,
    topics: &PartitionsByTopic<'_>,
) -> Option<Violation> {
    let groups = &scene.cluster.groups;
    // A member that was refused has not left on purpose: it needs an excuse.
    let was_refused = |node| scene.cluster.access.refused.get(node).is_some_and(|it| it.has_given_up);
    running.retain(|client| {
        scene.cluster.process(client.node).is_some_and(|process| process.is_running())
            && (!groups.left.contains(&client.node) || was_refused(&client.node))
    });
    if running.is_empty() || running.iter().any(|client| scene.excuses_absence(INFO.name, client.node)) {
        return None;
    }
    if scene.setup.is_member_in_zookeeper(running[0].node) {
        return in_zookeeper(scene, id, &running);
    }
    let Some(group) = groups.group(id) else {
        // A consumer whose pattern matches no topic does not join its group.
        let has_topics = |client: &&ClientInfo| {
            client.member.as_ref().is_some_and(|member| !member.topics.is_empty())
                || scene.cluster.partitions.iter().any(|it| groups.heard.get(client.node, it.id).is_some())
        };
        running.iter().copied().find(has_topics)?;
        return Some(
            Violation::new(Finding::GroupUnknown, format!("group {id} has no coordinator")).of_group(id),
        );
    };
    let told = |unsettled: Violation| {
        unsettled
            .of_group(id)
            .line(
                Label::Group,
                format!("{}, generation {}, since {}s", group.state, group.generation, group.since),
            )
            .line(
                Label::Members,
                format!("{} known to the coordinator, {} running", group.members.len(), running.len()),
            )
    };
    if scene.waits_for_wall_clock(group) || scene.excuses_epoch_of(INFO.name, group) {
        return None;
    }
    if group.state != GroupState::Stable {
        return Some(told(
            Violation::new(Finding::GroupUnstable, format!("group {id} stays in state {}", group.state))
                .detailed(group.state)
                .waiting(Wait::of(running[0].node, None, MEMBERSHIP)),
        ));
    }
    let members: BTreeSet<NodeId> = group.members.iter().filter_map(|it| group.node_of(it)).collect();
    for client in &running {
        let owner = groups.owner(client.node).filter(|owner| owner.group == *id);
        if !members.contains(&client.node) || owner.is_none_or(|it| it.generation != group.generation) {
            return Some(told(
                Violation::new(
                    Finding::MemberLeftOut,
                    format!("{} is not in the current generation of group {id}", client.name),
                )
                .by(client.node)
                .waiting(Wait::of(client.node, None, MEMBERSHIP)),
            ));
        }
    }
    if group.members.len() > running.len() {
        return Some(told(Violation::new(
            Finding::DeadMemberKept,
            format!("group {id} still has members that are not running"),
        )));
    }
    // A KIP-848 coordinator writes only the targets that change, so a diverged log may lack one until the next rebalance.
    let (log, ..) = group.coordinator;
    let lacks_target = || {
        group.is_modern()
            && !scene.setup.demands(INFO.name)
            && scene.cluster.partition(log).is_some_and(|it| scene.has_led_diverged(it, group.rebalanced_at))
    };
    orphan(scene, group, &running, topics).filter(|_| !lacks_target()).map(told)
}

/// A group in ZooKeeper has no generations. Every member needs a session, and every partition an owner.
fn in_zookeeper(scene: Scene<'_>, id: &GroupId, running: &[&ClientInfo]) -> Option<Violation> {
    let cluster = scene.cluster;
    if let Some(client) = running.iter().find(|client| !cluster.ensemble.has_session(client.node)) {
        let what = format!("{} of group {id} has no session in ZooKeeper", client.name);
        return Some(Violation::new(Finding::MemberLeftOut, what).by(client.node).of_group(id));
    }
    let is_read = |topic: &str| {
        running.iter().flat_map(|it| &it.member).any(|it| it.topics.iter().any(|it| it == topic))
    };
    let orphan = cluster.partitions.iter().find(|it| {
        !it.deleted
            && cluster.topic_name(it.id.topic).is_some_and(is_read)
            && cluster.groups.holders(id, it.id).next().is_none()
    })?;
    let what = format!("{} has no owner in group {id}", cluster.called(orphan.id));
    let left = scene
        .setup
        .clients
        .iter()
        .filter(|it| cluster.groups.left.contains(&it.node))
        .map(|it| it.name.as_str());
    let members = format!(
        "{} running; left or failed: {}",
        running.len(),
        left.reduce(|_, last| last).unwrap_or("none")
    );
    Some(
        Violation::new(Finding::PartitionWithoutOwner, what)
            .in_partition(orphan.id)
            .of_group(id)
            .line(Label::Members, members),
    )
}

/// A partition that the running members should read, but that no member owns.
fn orphan(
    scene: Scene<'_>,
    group: &Group,
    running: &[&ClientInfo],
    all: &PartitionsByTopic<'_>,
) -> Option<Violation> {
    let topics: BTreeSet<&str> = running
        .iter()
        .filter_map(|client| client.member.as_ref())
        .flat_map(|it| &it.topics)
        .map(String::as_str)
        .collect();
    let read: BTreeSet<usize> = topics.iter().filter_map(|topic| all.get(topic)).flatten().copied().collect();
    let orphan = read.into_iter().map(|nth| &scene.cluster.partitions[nth]).find(|partition| {
        // The group leader or the coordinator assigns the partitions. Both learn of a new partition only with their
        // next metadata refresh, which may take minutes.
        let groups = &scene.cluster.groups;
        let heard_by = |node: NodeId| {
            let began = scene.cluster.process(node)?.since;
            groups.heard.get(node, partition.id).map(|(at, _)| (*at, began.max(*at)))
        };
        // In a KIP-848 group the coordinator assigns. It knows the partition as soon as any member can.
        let heard = if group.is_modern() || group.is_as_downgraded() {
            running.iter().filter_map(|client| heard_by(client.node)).map(|(_, at)| at).min()
        } else {
            let leader = groups.leaders.iter().find(|(id, ..)| *id == group.id);
            leader.and_then(|(_, leader, joined)| {
                let (heard, at) = heard_by(*leader)?;
                (!scene.excuses_static_leader(group, *leader, *joined, heard)).then_some(at)
            })
        };
        let young = heard.is_none_or(|at| scene.at.since(at) <= scene.setup.patience.lag);
        let ambiguous = scene.is_ambiguous(partition.id.topic);
        !young
            && !ambiguous
            && groups.holders(&group.id, partition.id).next().is_none()
            && !scene.excuses_half_rebalance(group, partition.id)
            && !scene.has_forgotten_rebalance(group)
    })?;
    let what = format!("no member of group {} owns {}", group.id, scene.cluster.called(orphan.id));
    Some(Violation::new(Finding::PartitionWithoutOwner, what).in_partition(orphan.id))
}

#[cfg(test)]
mod tests {

    use trial_model::event::GroupState;
    use trial_trace::world_event::Phase;

    use super::INFO;
    use crate::testing::*;

    fn settled() -> Bench {
        let mut bench = Bench::of(INFO.name).begun();
        joins_as_leader(&mut bench);
        bench
            .phase(Phase::Settle)
            .wait(4)
            .named("orders")
            .coordinates(1, 4)
            .group(1, 4, GroupState::Stable, 5, &[C1])
            .owns(C1, 5, &[P]);
        bench
    }

    #[test]
    fn a_stable_group_passes() {
        assert_eq!(settled().unsettled(), Vec::<String>::new());
    }

    /// Broker 1 has written @0 again before it registered, and leads with that record.
    #[test]
    fn a_diverged_coordinator_must_assign_every_partition_in_its_next_rebalance() {
        use trial_model::{event::Event, units::LeaderEpoch};
        let reads_log = |setup: &mut crate::setup::JudgeSetup| {
            setup.clients[1].member.as_mut().unwrap().topics = vec!["__consumer_offsets".into()];
        };
        let mut bench = Bench::with(INFO.name, reads_log).begun();
        bench.named("__consumer_offsets").replicated(0, 1, 7, &[2, 3]).hw(1, 1, 1, &[1, 2, 3]);
        bench.stop(b(1), trial_trace::world_event::Stop::PowerLoss).start(b(1));
        bench.recovered(1, 0, None).append(b(1), Leader, 0, 1, 9).join(1);
        bench.elect(1, 4, &[1, 2, 3]).leads(1, 4);
        joins_as_leader(&mut bench);
        bench.phase(Phase::Settle).wait(4).group(1, 4, GroupState::Stable, 5, &[C1]).reconciles(
            1,
            4,
            C1,
            5,
            &[],
        );
        for (generation, unsettled) in [(5, 0), (6, 1)] {
            let (group, members, coordinator) = (GROUP.into(), vec![member(C1)], LeaderEpoch(4));
            let state = GroupState::Stable;
            bench.say(
                b(1),
                Event::GroupStateChanged { group, partition: P, coordinator, state, generation, members },
            );
            assert_eq!(bench.owns(C1, generation, &[]).unsettled().len(), unsettled, "{generation}");
        }
        // The same broker loads the group again, from a log that the rebalance has repaired.
        bench.elect(1, 5, &[1, 2, 3]).leads(1, 5).wait(4);
        let (group, members, coordinator) = (GROUP.into(), vec![member(C1)], LeaderEpoch(5));
        let (state, generation) = (GroupState::Stable, 6);
        bench.say(
            b(1),
            Event::GroupStateChanged { group, partition: P, coordinator, state, generation, members },
        );
        assert_eq!(bench.unsettled().len(), 1);
    }

    #[test]
    fn a_group_that_is_not_stable_is_reported() {
        let mut bench = settled();
        bench.group(1, 4, GroupState::PreparingRebalance, 5, &[C1]);
        assert_eq!(
            bench.unsettled(),
            ["groups_become_stable: group billing stays in state PreparingRebalance"]
        );
        bench.group(1, 4, GroupState::Stable, 6, &[C1]);
        assert_eq!(
            bench.unsettled(),
            ["groups_become_stable: c1 is not in the current generation of group billing"]
        );
        bench.owns(C1, 6, &[]);
        assert!(bench.unsettled()[0].contains("no member of group billing owns"));
    }
}
