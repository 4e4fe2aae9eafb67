//! How far the high watermark moves (KIP-966).

use core::time::Duration;

use super::leader::{Leader, RemoteReplica};
use crate::{
    museum::{Bug, Museum},
    time::Instant,
    units::Offset,
};

/// What the high watermark depends on, besides the positions of the followers.
#[derive(Clone, Copy, Debug)]
pub struct HighWatermarkInputs {
    /// The current high watermark.
    pub current: Offset,
    /// The offset before which the leader has written everything.
    pub written: Offset,
    /// `min.insync.replicas`.
    pub min_isr: u32,
    /// The current time.
    pub now: Instant,
    /// `replica.lag.time.max.ms`.
    pub max_lag: Duration,
}

impl Leader {
    /// The new high watermark, or `None` if it does not move.
    ///
    /// The high watermark is the lowest written offset among the leader, the maximal ISR, and followers that
    /// are about to join the ISR. It never moves back.
    ///
    /// It does not move at all while the ISR is smaller than `min.insync.replicas`. So every committed record
    /// is on that many replicas (KIP-966).
    pub fn next_high_watermark(
        &self,
        bounds: HighWatermarkInputs,
        eligible: impl Fn(&RemoteReplica) -> bool,
        museum: Museum,
    ) -> Option<Offset> {
        // BUG(acks-all-without-min-isr, KAFKA-1555): commits records however small the ISR is.
        if !museum.has(Bug::AcksAllWithoutMinIsr) && self.is_under_min_isr(bounds.min_isr) {
            return None;
        }
        let mut end = bounds.written;
        for remote in self.remotes() {
            // BUG(hw-skips-unknown-follower, none: a mutant): skips a follower whose position is unknown.
            if remote.log_end.is_none() && museum.has(Bug::HwSkipsUnknownFollower) {
                continue;
            }
            if self.waits_for(remote, bounds, &eligible, museum) {
                end = end.min(remote.log_end?);
            }
        }
        // BUG(hw-goes-back, none: a mutant): moves the high watermark back when a slow follower is about to
        // join the ISR.
        let moves = end > bounds.current || museum.has(Bug::HwGoesBack) && end < bounds.current;
        moves.then_some(end)
    }

    /// Whether the high watermark waits for this follower.
    fn waits_for(
        &self,
        remote: &RemoteReplica,
        bounds: HighWatermarkInputs,
        eligible: &impl Fn(&RemoteReplica) -> bool,
        museum: Museum,
    ) -> bool {
        // BUG(hw-ignores-pending-isr, KIP-497): waits only for the ISR that the controller has confirmed.
        if museum.has(Bug::HwIgnoresPendingIsr) {
            return self.isr.committed().contains(remote.id);
        }
        // The controller may have accepted a proposed follower, and may even elect it, before this leader gets
        // the AlterPartition response.
        if self.isr.maximal().contains(remote.id) {
            return true;
        }
        // This follower has caught up and will be proposed for the ISR. If the high watermark did not wait, it
        // could move past the follower again and again, and the follower could never join.
        remote.log_end.is_some()
            && remote.is_caught_up(bounds.written, bounds.now, bounds.max_lag)
            && eligible(remote)
    }
}

#[cfg(test)]
mod tests {
    use super::{
        super::{isr::nodes, leader::tests::leader},
        *,
    };
    use crate::units::{LeaderEpoch, NodeId};

    fn bounds(current: u64, written: u64, min_isr: u32) -> HighWatermarkInputs {
        HighWatermarkInputs {
            current: Offset(current),
            written: Offset(written),
            min_isr,
            now: Instant(100),
            max_lag: Duration::from_nanos(10),
        }
    }

    fn no_follower(_: &RemoteReplica) -> bool {
        false
    }

    #[test]
    fn the_high_watermark_waits_for_the_whole_isr() {
        let mut leader = leader([1, 2, 3], Offset(0), LeaderEpoch(1));
        leader.fetched_for_test(2, Offset(9), Instant(1), Offset(9));
        assert_eq!(leader.next_high_watermark(bounds(0, 9, 1), no_follower, Museum::CLOSED), None);
        leader.fetched_for_test(3, Offset(7), Instant(1), Offset(9));
        assert_eq!(leader.next_high_watermark(bounds(0, 9, 1), no_follower, Museum::CLOSED), Some(Offset(7)));
        assert_eq!(leader.next_high_watermark(bounds(7, 9, 1), no_follower, Museum::CLOSED), None);
        assert_eq!(leader.next_high_watermark(bounds(0, 5, 1), no_follower, Museum::CLOSED), Some(Offset(5)));
    }

    #[test]
    fn it_waits_for_proposed_followers() {
        let mut leader = leader([1, 2], Offset(0), LeaderEpoch(1));
        leader.fetched_for_test(2, Offset(9), Instant(1), Offset(9));
        leader.fetched_for_test(3, Offset(4), Instant(1), Offset(9));
        leader.proposed(nodes([1, 2, 3]), Museum::CLOSED);
        assert_eq!(leader.next_high_watermark(bounds(0, 9, 1), no_follower, Museum::CLOSED), Some(Offset(4)));
        #[cfg(feature = "museum")]
        assert_eq!(
            leader.next_high_watermark(
                bounds(0, 9, 1),
                no_follower,
                Museum::CLOSED.with(Bug::HwIgnoresPendingIsr)
            ),
            Some(Offset(9))
        );
    }

    #[test]
    fn it_does_not_move_while_the_isr_is_too_small() {
        let mut leader = leader([1, 2], Offset(0), LeaderEpoch(1));
        leader.fetched_for_test(2, Offset(9), Instant(1), Offset(9));
        assert_eq!(leader.next_high_watermark(bounds(0, 9, 3), no_follower, Museum::CLOSED), None);
        assert_eq!(leader.next_high_watermark(bounds(0, 9, 2), no_follower, Museum::CLOSED), Some(Offset(9)));
    }

    #[test]
    fn it_waits_for_followers_that_are_about_to_join() {
        let mut leader = leader([1], Offset(0), LeaderEpoch(1));
        leader.fetched_for_test(2, Offset(6), Instant(99), Offset(6));
        let only_2 = |remote: &RemoteReplica| remote.id == NodeId(2);
        assert_eq!(leader.next_high_watermark(bounds(0, 9, 1), only_2, Museum::CLOSED), Some(Offset(6)));
        assert_eq!(leader.next_high_watermark(bounds(0, 9, 1), no_follower, Museum::CLOSED), Some(Offset(9)));
    }
}
