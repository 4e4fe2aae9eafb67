//! What a leader knows of its followers.

use alloc::vec::Vec;
use core::time::Duration;

use super::isr::Isr;
use crate::{
    machine::ConnectionId,
    protocol::ErrorCode,
    time::{ClockJump, Instant},
    units::{BrokerEpoch, LeaderEpoch, NodeId, NodeSet, Offset, PartitionEpoch},
};

/// What a leader knows of one follower, from its fetches in this epoch.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RemoteReplica {
    /// The follower's broker.
    pub id: NodeId,
    /// The follower has written everything before this offset. `None` until it fetches.
    pub log_end: Option<Offset>,
    /// The follower's log start.
    pub log_start: Option<Offset>,
    /// The broker epoch that it fetches with (KIP-903).
    pub broker_epoch: Option<BrokerEpoch>,
    /// Whether these three are from an earlier leader epoch: it has not fetched in this one.
    pub is_from_old_epoch: bool,
    /// When it last had everything that the leader had.
    last_caught_up: Option<Instant>,
    /// When it last fetched, and where the leader's log ended then.
    last_fetch: Option<Instant>,
    end_at_last_fetch: Offset,
    /// The offsets in the last fetch response. They are not sent again on the same connection.
    pub announced: Option<AnnouncedOffsets>,
}

/// The leader's offsets that a fetch response contains besides the records.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct AnnouncedOffsets {
    /// The connection of the response.
    pub connection: ConnectionId,
    /// The leader's high watermark.
    pub high_watermark: Offset,
    /// The leader's log start.
    pub log_start: Offset,
}

impl RemoteReplica {
    fn new(id: NodeId, last_caught_up: Option<Instant>) -> RemoteReplica {
        RemoteReplica {
            id,
            log_end: None,
            log_start: None,
            broker_epoch: None,
            is_from_old_epoch: false,
            last_caught_up,
            last_fetch: None,
            end_at_last_fetch: Offset::ZERO,
            announced: None,
        }
    }

    /// Notes a fetch at time `at` that did not name this partition (KIP-227): the follower's position is
    /// unchanged. If it is the end of the leader's log, the follower was caught up at that time.
    pub fn note_unnamed_fetch(&mut self, leader_end: Offset, at: Instant) {
        if self.log_end == Some(leader_end) && !self.is_from_old_epoch {
            self.last_caught_up = self.last_caught_up.max(Some(at));
            self.last_fetch = self.last_fetch.max(Some(at));
            self.end_at_last_fetch = leader_end;
        }
    }

    /// When it last had everything that the leader had.
    pub fn last_caught_up(&self) -> Option<Instant> {
        self.last_caught_up
    }

    /// Whether the follower has everything up to `leader_end`, or had everything at some time within the last
    /// `max_lag`.
    pub fn is_caught_up(&self, leader_end: Offset, now: Instant, max_lag: Duration) -> bool {
        self.log_end == Some(leader_end) || self.last_caught_up.is_some_and(|at| now.since(at) <= max_lag)
    }
}

/// The position that a follower's fetch confirms.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FollowerPosition {
    /// The follower has written everything before this offset.
    pub log_end: Offset,
    /// The follower's log start.
    pub log_start: Option<Offset>,
    /// The broker epoch that it fetches with.
    pub broker_epoch: Option<BrokerEpoch>,
}

/// Which offsets of a follower have changed with a fetch.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct PositionChange {
    /// How far it has written.
    pub log_end: bool,
    /// Its log start.
    pub log_start: bool,
}

/// The state of a replica that leads.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Leader {
    me: NodeId,
    /// The leader epoch.
    pub epoch: LeaderEpoch,
    /// The end of the log when this epoch began. Records before it may be committed although the high
    /// watermark has not reached them yet.
    pub epoch_start: Offset,
    /// The version of the partition's metadata that has been applied.
    pub partition_epoch: PartitionEpoch,
    /// The in-sync replicas.
    pub isr: Isr,
    remotes: Vec<RemoteReplica>,
}

impl Leader {
    /// Broker `me` becomes leader in `epoch`, with a log that ends at `epoch_start`.
    ///
    /// The positions of the followers are unknown. Those in the ISR count as caught up now, which gives them
    /// `replica.lag.time.max.ms` to find the new leader.
    pub fn new(
        me: NodeId,
        epoch: LeaderEpoch,
        partition_epoch: PartitionEpoch,
        epoch_start: Offset,
        replicas: impl Iterator<Item = NodeId>,
        isr: NodeSet,
        now: Instant,
    ) -> Leader {
        let remotes = replicas
            .filter(|id| *id != me)
            .map(|id| RemoteReplica::new(id, isr.contains(id).then_some(now)))
            .collect();
        Leader { me, epoch, epoch_start, partition_epoch, isr: Isr::confirmed(isr), remotes }
    }

    /// The leader's own broker.
    pub fn me(&self) -> NodeId {
        self.me
    }

    /// All followers.
    pub fn remotes(&self) -> &[RemoteReplica] {
        &self.remotes
    }

    /// The follower on broker `id`.
    pub fn remote(&self, id: NodeId) -> Option<&RemoteReplica> {
        self.remotes.iter().find(|remote| remote.id == id)
    }

    /// The follower on broker `id`.
    pub fn remote_mut(&mut self, id: NodeId) -> Option<&mut RemoteReplica> {
        self.remotes.iter_mut().find(|remote| remote.id == id)
    }

    /// Keeps the positions that the followers had when this broker led in the epoch of `former`.
    ///
    /// Kafka 4.3.1: `Replica.resetReplicaState`. It does so even if another broker has led in between, unknown to this one.
    pub fn keep_positions(&mut self, former: &Leader) {
        for remote in &mut self.remotes {
            let Some(old) = former.remote(remote.id).filter(|old| old.log_end.is_some()) else { continue };
            (remote.log_end, remote.log_start) = (old.log_end, old.log_start);
            (remote.broker_epoch, remote.is_from_old_epoch) = (old.broker_epoch, true);
        }
    }

    /// Takes over the positions of followers from an earlier epoch. For a planted bug only.
    pub fn restore_positions(&mut self, remotes: Vec<RemoteReplica>) {
        for old in remotes {
            if let Some(remote) = self.remote_mut(old.id) {
                *remote = old;
            }
        }
    }

    /// The wall clock has jumped, so the followers' fetches seem older or newer. One before the origin counts as none.
    pub(crate) fn move_fetch_times(&mut self, jump: ClockJump) {
        for time in self.remotes.iter_mut().flat_map(|it| [&mut it.last_caught_up, &mut it.last_fetch]) {
            *time = time.map(|at| jump.moved(at)).filter(|at| *at > Instant::ZERO);
        }
    }

    /// Changes the set of replicas after a reassignment. Followers that stay keep their state.
    pub fn set_replicas(&mut self, replicas: impl Iterator<Item = NodeId>) {
        let me = self.me;
        let mut old = core::mem::take(&mut self.remotes);
        for id in replicas.filter(|id| *id != me) {
            let known = old.iter().position(|remote| remote.id == id);
            self.remotes.push(known.map_or_else(|| RemoteReplica::new(id, None), |at| old.swap_remove(at)));
        }
    }

    /// Takes the position from a follower's fetch at `now`, while the leader's log ends at `leader_end`.
    /// Returns what has changed.
    ///
    /// Refuses with `NotLeaderOrFollower` if `replica` is not a replica, and with `StaleBrokerEpoch` if a
    /// newer registration of the broker has fetched already (KIP-903).
    pub fn fetched(
        &mut self,
        replica: NodeId,
        position: FollowerPosition,
        now: Instant,
        leader_end: Offset,
    ) -> Result<PositionChange, ErrorCode> {
        let Some(remote) = self.remote_mut(replica) else { return Err(ErrorCode::NotLeaderOrFollower) };
        if position.broker_epoch.is_some() && position.broker_epoch < remote.broker_epoch {
            return Err(ErrorCode::StaleBrokerEpoch);
        }
        if position.log_end >= leader_end {
            remote.last_caught_up = remote.last_caught_up.max(Some(now));
        } else if position.log_end >= remote.end_at_last_fetch {
            // The follower has everything that existed at its previous fetch, so it was caught up at that time.
            remote.last_caught_up = remote.last_caught_up.max(remote.last_fetch);
        }
        let is_first = core::mem::take(&mut remote.is_from_old_epoch);
        let moved = PositionChange {
            log_end: is_first || remote.log_end != Some(position.log_end),
            log_start: remote.log_start != position.log_start,
        };
        remote.log_end = Some(position.log_end);
        remote.log_start = position.log_start;
        remote.broker_epoch = position.broker_epoch;
        remote.last_fetch = Some(now);
        remote.end_at_last_fetch = leader_end;
        Ok(moved)
    }

    /// The lowest log start of the leader, which is `own_start`, and of all followers that are `alive`
    /// (KIP-107).
    pub fn low_watermark(&self, own_start: Offset, alive: impl Fn(NodeId) -> bool) -> Offset {
        self.remotes
            .iter()
            .filter(|remote| alive(remote.id))
            .map(|remote| remote.log_start.unwrap_or(Offset::ZERO))
            .fold(own_start, Offset::min)
    }
}

#[cfg(test)]
pub(super) mod tests {
    use super::{super::isr::nodes, *};

    /// Broker 1 leads a partition with replicas on brokers 1 to 3.
    pub fn leader<const N: usize>(isr: [u32; N], epoch_start: Offset, epoch: LeaderEpoch) -> Leader {
        let replicas = (1..=3).map(NodeId::broker);
        Leader::new(
            NodeId::broker(1),
            epoch,
            PartitionEpoch(0),
            epoch_start,
            replicas,
            nodes(isr),
            Instant::ZERO,
        )
    }

    impl Leader {
        /// A fetch without a broker epoch, from a log that starts at zero.
        pub fn fetched_for_test(&mut self, replica: u32, at: Offset, now: Instant, leader_end: Offset) {
            let position =
                FollowerPosition { log_end: at, log_start: Some(Offset::ZERO), broker_epoch: None };
            self.fetched(NodeId(replica), position, now, leader_end).expect("the leader knows the replica");
        }
    }

    const LAG: Duration = Duration::from_nanos(10);

    #[test]
    fn a_follower_was_caught_up_when_it_fetched_what_it_has_now() {
        let mut leader = leader([1, 2, 3], Offset(0), LeaderEpoch(1));
        leader.fetched_for_test(2, Offset(4), Instant(20), Offset(6));
        leader.fetched_for_test(2, Offset(6), Instant(40), Offset(9));
        let remote = leader.remote(NodeId(2)).expect("the leader knows the replica");
        assert!(remote.is_caught_up(Offset(9), Instant(30), LAG));
        assert!(!remote.is_caught_up(Offset(9), Instant(31), LAG));
        assert!(remote.is_caught_up(Offset(6), Instant(99), LAG));
    }

    #[test]
    fn a_fetch_of_an_earlier_registration_is_refused() {
        let mut leader = leader([1, 2, 3], Offset(0), LeaderEpoch(1));
        let at = |end, epoch| FollowerPosition {
            log_end: Offset(end),
            log_start: None,
            broker_epoch: Some(BrokerEpoch(epoch)),
        };
        assert!(leader.fetched(NodeId(2), at(5, 8), Instant(1), Offset(5)).is_ok());
        assert_eq!(
            leader.fetched(NodeId(2), at(9, 7), Instant(2), Offset(9)),
            Err(ErrorCode::StaleBrokerEpoch)
        );
        assert_eq!(leader.remote(NodeId(2)).and_then(|r| r.log_end), Some(Offset(5)));
        assert_eq!(
            leader.fetched(NodeId(7), at(9, 9), Instant(2), Offset(9)),
            Err(ErrorCode::NotLeaderOrFollower)
        );
    }

    #[test]
    fn the_low_watermark_ignores_dead_followers() {
        let mut leader = leader([1, 2, 3], Offset(0), LeaderEpoch(1));
        leader.fetched_for_test(2, Offset(9), Instant(1), Offset(9));
        assert_eq!(leader.low_watermark(Offset(5), |_| true), Offset(0));
        assert_eq!(leader.low_watermark(Offset(5), |_| false), Offset(5));
    }
}
