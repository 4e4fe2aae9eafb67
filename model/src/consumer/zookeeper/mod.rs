//! Groups without a coordinator, as the high-level consumer of Kafka 0.8 had them: `group.protocol=zookeeper`.
//!
//! | znode below `/consumers/GROUP` | content |
//! |---|---|
//! | `ids/MEMBER`, ephemeral | the topics of a member |
//! | `owners/TOPIC/N`, ephemeral | the member that reads a partition |
//! | `offsets/TOPIC/N` | the committed offset |
//!
//! There are no generations, and nothing fences a member. One whose session has expired goes on reading until it reaches
//! ZooKeeper again, while another member reads the same partitions. `rebalancing.rs` says how members get partitions.

mod rebalancing;

use alloc::{
    boxed::Box,
    format,
    string::{String, ToString},
    vec::Vec,
};

use self::rebalancing::Rebalance;
use super::{
    Consumer,
    committing::PendingCommit,
    group::{Group, JoinPreparation, Membership, MembershipStage},
    positions::FetchState,
};
use crate::{
    config::ConsumerConfig,
    event::MembershipEnd,
    flat::FlatMap,
    machine::{Effects, NodeSetup},
    protocol::{
        ErrorCode, NamedPartition, TopicName,
        offsets::{CommittedOffset, OffsetCommitResponse},
    },
    rng::Rng,
    time::{Instant, Now, earliest},
    units::{GroupId, MemberId, Offset},
    zookeeper::{
        Operation, ZnodeWrite,
        client::{Notice, ZooKeeperClient},
    },
};

/// The call that a member waits for.
#[derive(Clone, Debug)]
enum Call {
    Commit(Box<PendingCommit>),
    Rebalance(Rebalance),
    /// The deletion of its znodes.
    Leave,
}

/// A member of a group in ZooKeeper.
#[derive(Clone, Debug)]
pub(super) struct ZooKeeperMembership {
    pub client: ZooKeeperClient,
    /// Each process has another id.
    id: MemberId,
    root: String,
    call: Option<Call>,
    /// The topics in its znode. `None` if it has none in this session.
    registered: Option<Vec<TopicName>>,
    /// The partitions whose owner znodes it may have.
    claimed: Vec<NamedPartition>,
    /// The offsets that it has read in its last rebalance.
    offsets: FlatMap<NamedPartition, Offset>,
    /// How many attempts to rebalance have failed in a row, and when the next one may begin.
    failures: u32,
    rebalances_at: Instant,
}

impl ZooKeeperMembership {
    pub fn new(setup: &NodeSetup, config: &ConsumerConfig, group: &GroupId) -> ZooKeeperMembership {
        let random = Rng::named(setup.seed, &format!("{}/group/member", setup.id)).next_u64() as u32;
        let name = config.client_id.filled().map_or_else(|| setup.id.to_string(), |name| name.to_string());
        ZooKeeperMembership {
            client: ZooKeeperClient::new(setup, config.zookeeper_session_timeout_ms),
            id: format!("{group}_{name}-{random:08x}").as_str().into(),
            root: format!("/consumers/{group}"),
            call: None,
            registered: None,
            claimed: Vec::new(),
            offsets: FlatMap::new(),
            failures: 0,
            rebalances_at: Instant::ZERO,
        }
    }

    /// Whether a commit can be sent now.
    pub fn is_free(&self) -> bool {
        self.call.is_none()
    }

    /// Ends the session, and with it the membership. Returns whether that is done.
    pub fn close(&mut self) -> bool {
        (self.call, self.registered) = (None, None);
        self.client.close();
        self.client.is_closed()
    }

    fn begin(&mut self, operations: impl IntoIterator<Item = Operation>, call: Call) {
        self.client.call(operations.into_iter().collect());
        self.call = Some(call);
    }

    fn path(&self, kind: &str, partition: &NamedPartition) -> String {
        format!("{}/{kind}/{}/{}", self.root, partition.topic, partition.partition)
    }

    /// The deletions of the member's owner znodes.
    fn releases(&mut self) -> Vec<Operation> {
        let claimed = core::mem::take(&mut self.claimed);
        claimed.iter().map(|it| Operation::Write(ZnodeWrite::delete(self.path("owners", it)))).collect()
    }

    /// Writes the offsets, whoever owns their partitions by now.
    pub fn commit(&mut self, offsets: Vec<(NamedPartition, Offset)>, commit: PendingCommit) {
        let write = |(partition, offset): &(_, Offset)| {
            ZnodeWrite::set(self.path("offsets", partition), offset.to_string(), None)
        };
        let writes: Vec<_> = offsets.iter().map(write).map(Operation::Write).collect();
        self.begin(writes, Call::Commit(Box::new(commit)));
    }
}

impl Group {
    /// The state of a member of a group in ZooKeeper.
    pub fn zookeeper(&mut self) -> Option<&mut ZooKeeperMembership> {
        if let Membership::ZooKeeper(own) = &mut self.membership { Some(own) } else { None }
    }

    pub fn is_in_zookeeper(&self) -> bool {
        matches!(self.membership, Membership::ZooKeeper(_))
    }
}

impl Consumer {
    fn membership(&mut self) -> Option<&mut ZooKeeperMembership> {
        self.group.as_mut()?.zookeeper()
    }

    /// Takes what ZooKeeper has said since the last step.
    pub(super) fn hear_zookeeper(&mut self, now: Now, effects: &mut Effects) {
        while let Some(notice) = self.membership().and_then(|own| own.client.take_notice()) {
            match notice {
                Notice::Expired => self.lose_session(now, effects),
                Notice::NewSession | Notice::Fired(_) => self.want_rebalance(effects),
            }
        }
        while let Some(own) = self.membership().filter(|own| own.call.is_some())
            && let Some(answers) = own.client.take_answers()
        {
            match own.call.take() {
                Some(Call::Commit(commit)) => {
                    let errors = answers.iter().map(|it| it.error().map(|_| ErrorCode::UnknownServerError));
                    let response =
                        OffsetCommitResponse { partitions: commit.partitions().zip(errors).collect() };
                    self.commit_answered(now, *commit, &response, effects);
                }
                Some(Call::Rebalance(stage)) => self.continue_rebalance(now, stage, &answers, effects),
                Some(Call::Leave) | None => {}
            }
        }
    }

    /// Sends what waits for ZooKeeper.
    pub(super) fn tell_zookeeper(&mut self, now: Now, effects: &mut Effects) {
        let Some(group) = &mut self.group else { return };
        let has_left = group.topics.is_none();
        let Some(own) = group.zookeeper() else { return };
        if has_left && own.is_free() && own.registered.take().is_some() {
            let leave = Operation::Write(ZnodeWrite::delete(format!("{}/ids/{}", own.root, own.id)));
            let releases = own.releases();
            own.begin(releases.into_iter().chain([leave]), Call::Leave);
        }
        own.client.step(now.monotonic, effects);
        let deadline = own.client.deadline();
        group.wakes = earliest(group.wakes, deadline);
    }

    fn want_rebalance(&mut self, effects: &mut Effects) {
        if self.is_subscribed() {
            self.want_rejoin(effects);
        }
    }

    /// The member's znodes are gone. It forgets its partitions without a commit.
    fn lose_session(&mut self, now: Now, effects: &mut Effects) {
        let Some(own) = self.membership() else { return };
        own.client.drop_call();
        (own.registered, own.claimed, own.failures) = (None, Vec::new(), 0);
        let call = own.call.take();
        self.revoke_all(now, true, effects);
        if let Some(group) = self.group.as_mut().filter(|group| group.topics.is_some()) {
            group.report_membership_lost(MembershipEnd::Fenced, effects);
            (group.stage, group.preparation, group.rejoin) =
                (MembershipStage::Unjoined, JoinPreparation::Needed, true);
        }
        if let Some(Call::Commit(commit)) = call {
            self.commit_failed(now, *commit, ErrorCode::UnknownMemberId, effects);
        }
    }

    /// Gives up all partitions. The znodes are deleted next, or go with the session.
    pub(super) fn leave_zookeeper(&mut self, now: Now, why: MembershipEnd, effects: &mut Effects) {
        self.revoke_all(now, false, effects);
        if let Some(group) = &mut self.group {
            group.report_membership_lost(why, effects);
            (group.stage, group.preparation) = (MembershipStage::Unjoined, JoinPreparation::Needed);
        }
    }

    /// Starts new partitions at the offsets that the rebalance has read.
    pub(super) fn start_at_stored_offsets(&mut self, now: Now, effects: &mut Effects) {
        let Some(group) = &mut self.group else { return };
        for at in core::mem::take(&mut group.without_committed_offset) {
            let partition = &self.partitions[at.0];
            if !partition.assigned || partition.state != (FetchState::AwaitingCommitted { asked: None }) {
                continue;
            }
            let named = NamedPartition {
                topic: self.view.view(partition.topic).name().clone(),
                partition: partition.partition,
            };
            let offset = self.membership().and_then(|own| own.offsets.get(&named).copied());
            let committed = offset.map(|offset| CommittedOffset { offset, epoch: None, metadata: "".into() });
            self.start_at_committed(now, at, committed.as_ref(), effects);
        }
    }
}
