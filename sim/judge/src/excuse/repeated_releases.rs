//! A member of a group in ZooKeeper deletes the znode of an owner twice.

use std::collections::{BTreeMap, BTreeSet};

use trial_model::{
    event::{Event, EventKind},
    units::{GroupId, NodeId, TopicPartition},
    zookeeper::ZnodeEvent,
};

use super::{Excuse, ExcuseState, Hooks, OnKafka};
use crate::{scene::Scene, setup::JudgeSetup};

pub(super) const EXCUSE: Excuse = Excuse {
    name: "repeated_releases",
    is_bug: true,
    lasts: false,
    happens: "a member with `group.protocol=zookeeper` releases a partition, loses its connection before the response, and deletes the znode in `owners` again",
    then: "the second deletion removes the znode of the next owner, which does not notice that. Another member can then claim the partition, and two members read it",
    ticket: "",
    on_kafka: OnKafka::NotConfirmed("it needs ZooKeeper, and Trial runs Kafka with KRaft"),
};

/// What has happened to the znodes in `owners`, by path.
#[derive(Default)]
pub(super) struct RepeatedReleases(BTreeMap<String, OwnerZnode>);

impl ExcuseState for RepeatedReleases {
    fn hears(_: &JudgeSetup) -> Hooks {
        Hooks { before: &[EventKind::ZooKeeperApplied], ..Hooks::default() }
    }

    /// Kafka 0.8: `ZookeeperConsumerConnector.deletePartitionOwnershipFromZK` does not look whose znode it is.
    fn before(&mut self, scene: Scene<'_>, event: &Event) {
        let Event::ZooKeeperApplied { transaction } = event else { return };
        if transaction.call.zxid <= scene.cluster.ensemble.committed {
            return;
        }
        let client = transaction.client;
        for (what, path) in transaction.changes.iter().filter(|(_, path)| path.contains("/owners/")) {
            let znode = self.0.entry(path.clone()).or_default();
            match what {
                ZnodeEvent::NodeCreated => {
                    znode.holder = Some(client);
                    znode.released.remove(&client);
                    znode.robbed.remove(&client);
                }
                ZnodeEvent::NodeDeleted => {
                    let holder = znode.holder.take();
                    if holder == Some(client) {
                        znode.released.insert(client);
                    } else if znode.released.contains(&client) || znode.robbed.contains(&client) {
                        znode.robbed.extend(holder);
                    }
                }
                _ => {}
            }
        }
    }
}

#[derive(Default)]
struct OwnerZnode {
    /// The member that has created it last.
    holder: Option<NodeId>,
    /// Members that have deleted it since they last created it.
    released: BTreeSet<NodeId>,
    /// Members whose znode another one has deleted. They believe that they still have it, and delete it later, too.
    robbed: BTreeSet<NodeId>,
}

impl Scene<'_> {
    /// Whether a repeated deletion has taken the znode of `member` for this partition.
    pub(crate) fn has_lost_znode(&self, group: &GroupId, of: TopicPartition, member: NodeId) -> bool {
        let state = self.state::<RepeatedReleases>();
        let path = |topic| format!("/consumers/{group}/owners/{topic}/{}", of.partition);
        let znode = self.cluster.topic_name(of.topic).and_then(|topic| state.0.get(&path(topic)));
        self.grants(&EXCUSE, znode.is_some_and(|it| it.robbed.contains(&member)))
    }
}

#[cfg(test)]
mod tests {
    use trial_model::{
        event::{Event, SessionState},
        zookeeper::{
            SessionId,
            ZnodeEvent::{NodeCreated, NodeDeleted},
        },
    };
    use trial_scenario::file::Coordination;

    use crate::testing::*;

    /// c9 claims a partition after c1. Then a third client or c1 deletes the znode, and c1 claims the partition again.
    #[test]
    fn only_a_repeated_deletion_excuses_two_owners() {
        for (deletes, fired) in [(C1, 0), (P1, 1)] {
            let mut bench = Bench::with("one_owner_per_partition", |setup| {
                setup.coordination = Coordination::ZooKeeper;
                setup.clients.iter_mut().flat_map(|it| &mut it.member).for_each(|it| it.in_zookeeper = true);
            });
            for (zxid, client) in [(1, C1), (2, C9)] {
                let (session, state) = (SessionId(zxid), SessionState::Connected);
                bench.applies(1, Applied::after(zxid - 1, zxid).by(client).opening(session));
                bench.say(client, Event::ZooKeeperSessionChanged { session, state, server: z(1) });
            }
            let path = format!("/consumers/{GROUP}/owners/orders/0");
            let changes = [
                (C1, NodeCreated),
                (C1, NodeDeleted),
                (C9, NodeCreated),
                (deletes, NodeDeleted),
                (C1, NodeCreated),
            ];
            for (zxid, (client, what)) in (3..).zip(changes) {
                bench.applies(1, Applied::after(zxid - 1, zxid).by(client).changing(what, &path));
            }
            assert_eq!(bench.named("orders").owns(C9, 1, &[P]).owns(C1, 2, &[P]).fired(), fired);
        }
    }
}
