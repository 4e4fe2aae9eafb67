//! How a member of a group in ZooKeeper gets its partitions. No member tells another what to do.
//!
//! Whenever a member comes or goes, each member releases all its partitions, reads the list of members, computes its own
//! share, and claims it. A claim fails while a slower member still has the partition. The member then starts over, up to
//! `rebalance.max.retries` times. After that it reads nothing until the group changes again.

use alloc::{collections::BTreeMap, format, string::String, vec::Vec};

use serde::{Deserialize, Serialize};

use super::{Call, ZooKeeperMembership};
use crate::{
    config::Assignor,
    consumer::{
        Consumer,
        assignor::{self, AssignorMember},
        group::{JoinPreparation, MembershipStage},
    },
    controller::zookeeper::znodes::{self, TopicData},
    event::{Event, MembershipEnd},
    flat::FlatMap,
    machine::Effects,
    protocol::{ErrorCode, NamedPartition, TopicName},
    time::Now,
    units::{MemberId, Offset},
    zookeeper::{Answer, Operation, ZnodeRead, ZnodeWrite},
};

/// The call of a rebalance that is in progress.
#[derive(Clone, Debug)]
pub(super) enum Rebalance {
    /// The member releases its partitions, registers if necessary, and lists the members.
    Listing,
    /// It reads the topics of these members, and the partitions of its own topics.
    Reading(Vec<MemberId>),
    /// It reads the offsets of its share, and then claims it.
    Claiming(Vec<NamedPartition>),
    /// It releases the part of its share that it has got.
    Retreating,
}

/// `/consumers/GROUP/ids/MEMBER`
#[derive(Serialize, Deserialize)]
struct MemberData {
    version: u32,
    /// The number of threads for each topic.
    subscription: BTreeMap<String, u32>,
    pattern: String,
}

fn create(path: String) -> Operation {
    Operation::Write(ZnodeWrite::create(path, ""))
}

fn data(path: String) -> Operation {
    Operation::Read(ZnodeRead::Data, path, false)
}

impl ZooKeeperMembership {
    /// Creates the znodes of the group, and the member's own. A member with other topics registers anew, so that all notice.
    fn registration(&mut self, topics: &[TopicName]) -> Vec<Operation> {
        let (root, own) = (&self.root, format!("{}/ids/{}", self.root, self.id));
        let mut writes: Vec<Operation> =
            ["/consumers".into(), root.clone(), format!("{root}/ids")].map(create).into();
        for kind in ["owners", "offsets"] {
            writes.push(create(format!("{root}/{kind}")));
            writes.extend(topics.iter().map(|topic| create(format!("{root}/{kind}/{topic}"))));
        }
        writes.extend(
            self.registered.replace(topics.into()).map(|_| Operation::Write(ZnodeWrite::delete(own.clone()))),
        );
        let subscription = topics.iter().map(|topic| (topic.as_str().into(), 1)).collect();
        let data = znodes::encode(&MemberData { version: 1, subscription, pattern: "static".into() });
        writes.push(Operation::Write(ZnodeWrite::create_ephemeral(own, data)));
        writes
    }

    fn read_members(&mut self, listed: &Answer) {
        let members: Vec<MemberId> = listed.children().iter().map(|name| name.as_str().into()).collect();
        let of_members = members.iter().map(|id| data(format!("{}/ids/{id}", self.root)));
        let watched = |topic: &TopicName| {
            [Operation::Read(ZnodeRead::Exists, znodes::topic(topic), true), data(znodes::topic(topic))]
        };
        let reads: Vec<_> = of_members.chain(self.registered.iter().flatten().flat_map(watched)).collect();
        self.begin(reads, Call::Rebalance(Rebalance::Reading(members)));
    }

    /// The partitions that this member gives itself, by what it has read.
    fn share(&self, how: Assignor, ids: &[MemberId], answers: &[Answer]) -> Vec<NamedPartition> {
        let (of_members, of_topics) = answers.split_at(ids.len());
        let member = |(id, answer): (&MemberId, &Answer)| {
            let data: MemberData = znodes::decode(answer.data()?.0)?;
            let topics = data.subscription.keys().map(|topic| topic.as_str().into()).collect();
            Some(AssignorMember {
                id: id.clone(),
                instance: None,
                topics,
                owned: Vec::new(),
                generation: -1,
                rack: None,
            })
        };
        let members: Vec<AssignorMember> = ids.iter().zip(of_members).filter_map(member).collect();
        let count = |(topic, [_, answer]): (&TopicName, &[Answer; 2])| {
            Some((topic.clone(), znodes::decode::<TopicData>(answer.data()?.0)?.assignment()?.len() as u32))
        };
        let counts =
            self.registered.iter().flatten().zip(of_topics.as_chunks::<2>().0).filter_map(count).collect();
        let shares = assignor::assign(how, &members, &counts, &FlatMap::new());
        shares.into_iter().find(|(id, _)| *id == self.id).map(|(_, share)| share).unwrap_or_default()
    }

    /// The offsets are read before the claims. The former owner may still commit in between, and its last records are then
    /// read again.
    fn claim(&mut self, share: Vec<NamedPartition>) {
        let offsets =
            share.iter().flat_map(|it| [create(self.path("offsets", it)), data(self.path("offsets", it))]);
        let claims = share.iter().flat_map(|it| {
            let claim = ZnodeWrite::create_ephemeral(self.path("owners", it), self.id.as_str());
            [Operation::Write(claim), data(self.path("owners", it))]
        });
        let operations: Vec<_> = offsets.chain(claims).collect();
        self.begin(operations, Call::Rebalance(Rebalance::Claiming(share)));
    }

    /// Returns whether the member has got its whole share.
    fn take_claims(&mut self, share: &[NamedPartition], answers: &[Answer]) -> bool {
        let (offsets, claims) = answers.as_chunks::<2>().0.split_at(share.len());
        let offset = |(partition, [_, read]): (&NamedPartition, &[Answer; 2])| {
            Some((partition.clone(), Offset(znodes::decode(read.data()?.0)?)))
        };
        self.offsets = share.iter().zip(offsets).filter_map(offset).collect();
        let is_own =
            |[_, read]: &[Answer; 2]| read.data().is_some_and(|it| it.0 == self.id.as_str().as_bytes());
        self.claimed =
            share.iter().zip(claims).filter(|(_, claim)| is_own(claim)).map(|it| it.0.clone()).collect();
        self.claimed.len() == share.len()
    }
}

impl Consumer {
    /// The part of a poll that concerns the group: begins a rebalance if one is due.
    pub(in crate::consumer) fn poll_zookeeper(&mut self, now: Now, effects: &mut Effects) {
        let Some(topics) = self.wanted_topics() else { return };
        let Some(own) = self.membership() else { return };
        let (has_changed, at) = (own.registered.as_ref().is_some_and(|it| *it != topics), own.rebalances_at);
        if has_changed {
            self.want_rejoin(effects);
        }
        let Some(group) = self.group.as_mut().filter(|group| group.rejoin && !group.is_rebalancing()) else {
            return;
        };
        if at > now.monotonic {
            return group.wait(at);
        }
        if !self.prepare_to_join(now, effects) {
            return;
        }
        let Some(group) = &mut self.group else { return };
        let Some(own) = group.zookeeper().filter(|own| own.is_free()) else { return };
        let mut operations = own.releases();
        if own.registered.as_ref() != Some(&topics) {
            operations.extend(own.registration(&topics));
        }
        operations.push(Operation::Read(ZnodeRead::Children, format!("{}/ids", own.root), true));
        own.begin(operations, Call::Rebalance(Rebalance::Listing));
        (group.stage, group.rejoin) = (MembershipStage::Joining, false);
        // A commit that still waits is of the partitions that the member has just given up.
        for commit in core::mem::take(&mut group.commits) {
            self.commit_failed(now, commit, ErrorCode::RebalanceInProgress, effects);
        }
    }

    pub(super) fn continue_rebalance(
        &mut self,
        now: Now,
        stage: Rebalance,
        answers: &[Answer],
        effects: &mut Effects,
    ) {
        let is_round_robin =
            self.config.partition_assignment_strategy.0.first() == Some(&Assignor::RoundRobin);
        let Some(group) = &mut self.group else { return };
        let has_left = !group.is_rebalancing();
        let Some(own) = group.zookeeper() else { return };
        match stage {
            Rebalance::Claiming(share) if has_left => drop(own.take_claims(&share, answers)),
            _ if has_left => {}
            Rebalance::Listing => answers.last().into_iter().for_each(|listed| own.read_members(listed)),
            Rebalance::Reading(members) => {
                let how = if is_round_robin { Assignor::RoundRobin } else { Assignor::Range };
                own.claim(own.share(how, &members, answers));
            }
            Rebalance::Claiming(share) if own.take_claims(&share, answers) => {
                own.failures = 0;
                (group.member, group.generation) = (own.id.clone(), group.generation.max(0) + 1);
                (group.stage, group.preparation) = (MembershipStage::Stable, JoinPreparation::Needed);
                group.owned_by = (group.member.clone(), group.generation);
                group.auto_commit_at = now.monotonic + self.config.auto_commit_interval_ms;
                let (member, generation) = group.owned_by.clone();
                effects.note(Event::GroupJoined {
                    group: group.id.clone(),
                    member,
                    generation,
                    leads: false,
                });
                self.set_owned(now, &share, false, effects);
            }
            Rebalance::Claiming(_) => {
                let releases = own.releases();
                own.begin(releases, Call::Rebalance(Rebalance::Retreating));
            }
            Rebalance::Retreating => {
                own.failures += 1;
                own.rebalances_at = now.monotonic + self.config.rebalance_backoff_ms;
                let gives_up = own.failures >= self.config.rebalance_max_retries;
                own.failures *= u32::from(!gives_up);
                (group.stage, group.rejoin) = (MembershipStage::Unjoined, group.rejoin || !gives_up);
                if gives_up {
                    group.report_membership_lost(MembershipEnd::Refused, effects);
                }
            }
        }
    }
}
