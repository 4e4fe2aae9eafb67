//! Requests under way to the other voters: what was asked, when it times out, and when to try again.
//!
//! As in Kafka's raft client, a voter gets one request at a time and a pause after a failure. A response to a
//! request of a former role is ignored.

use alloc::vec::Vec;

use crate::{
    flat::FlatMap,
    machine::Channel,
    time::{Instant, earliest},
    units::{CorrelationId, NodeId, NodeSet},
};

/// The kind of a request to another voter.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum PeerRequest {
    /// Vote, as a pre-vote.
    PreVote,
    /// Vote.
    Vote,
    /// BeginQuorumEpoch.
    BeginQuorumEpoch,
    /// EndQuorumEpoch.
    EndQuorumEpoch,
    /// Fetch of the metadata log.
    Fetch,
    /// FetchSnapshot.
    FetchSnapshot,
    /// ApiVersions, to a controller that is to become a voter.
    ApiVersions,
    /// AddRaftVoter or RemoveRaftVoter, of a controller that joins by itself.
    Join,
}

impl PeerRequest {
    /// The connection that carries it.
    pub(super) fn channel(self) -> Channel {
        match self {
            PeerRequest::Fetch | PeerRequest::FetchSnapshot => Channel::FETCH,
            PeerRequest::PreVote
            | PeerRequest::Vote
            | PeerRequest::BeginQuorumEpoch
            | PeerRequest::EndQuorumEpoch
            | PeerRequest::ApiVersions
            | PeerRequest::Join => Channel::QUORUM,
        }
    }
}

#[derive(Clone, Debug, Default)]
struct Peer {
    /// The request whose response this member waits for.
    awaited: Option<(PeerRequest, CorrelationId)>,
    /// After a failure: no request before this time.
    paused_until: Option<Instant>,
    /// Every request without a response and the time when it times out, including requests of former roles.
    ///
    /// Suppose a response is lost on a dead connection. The follower suspects its leader, and returns to it
    /// after a failed pre-vote. If the change of role also removed the old timeout, the dead connection would
    /// never be closed.
    unanswered: Vec<(CorrelationId, Channel, Instant)>,
}

impl Peer {
    /// The connection is lost: no more responses will come on it.
    fn lost(&mut self, channel: Channel, until: Instant) {
        self.unanswered.retain(|(_, of, _)| *of != channel);
        if self.awaited.is_some_and(|(kind, _)| kind.channel() == channel) {
            (self.awaited, self.paused_until) = (None, Some(until));
        }
    }
}

/// The other controllers.
#[derive(Clone, Debug)]
pub(super) struct Peers {
    all: FlatMap<NodeId, Peer>,
}

impl Peers {
    /// Every controller except `id`.
    pub(super) fn new(voters: &NodeSet, id: NodeId) -> Peers {
        Peers { all: voters.iter().filter(|v| *v != id).map(|v| (v, Peer::default())).collect() }
    }

    /// The other controllers, in ascending order.
    pub(super) fn ids(&self) -> impl Iterator<Item = NodeId> + '_ {
        self.all.keys().copied()
    }

    /// True if this member awaits no response from `peer`, and `peer` has no pause after a failure.
    ///
    /// Kafka has one connection to each voter, with one request in flight. So a fetch of a former role counts, too.
    /// Suppose the leader loses power and is back at once: it gets no request until that fetch has timed out.
    pub(super) fn is_ready(&self, peer: NodeId) -> bool {
        let has_fetch = |p: &Peer| p.unanswered.iter().any(|(_, channel, _)| *channel == Channel::FETCH);
        self.all.get(&peer).is_some_and(|p| p.awaited.is_none() && p.paused_until.is_none() && !has_fetch(p))
    }

    /// True during the pause after a failure.
    pub(super) fn is_paused(&self, peer: NodeId) -> bool {
        self.all.get(&peer).is_some_and(|p| p.paused_until.is_some())
    }

    /// True while this member awaits the response to a Fetch or FetchSnapshot.
    pub(super) fn is_fetching(&self) -> bool {
        self.all.values().any(|p| p.awaited.is_some_and(|(kind, _)| kind.channel() == Channel::FETCH))
    }

    /// Every voter for which `is_ready` holds.
    pub(super) fn ready(&self) -> Vec<NodeId> {
        self.ids().filter(|peer| self.is_ready(*peer)).collect()
    }

    /// Notes a request to `peer`, which times out at `expires`.
    pub(super) fn sent(
        &mut self,
        peer: NodeId,
        kind: PeerRequest,
        correlation: CorrelationId,
        expires: Instant,
    ) {
        if let Some(peer) = self.all.get_mut(&peer) {
            peer.awaited = Some((kind, correlation));
            peer.unanswered.push((correlation, kind.channel(), expires));
        }
    }

    /// Notes a response. Returns the kind of its request, or `None` if the response must be ignored.
    pub(super) fn received(&mut self, peer: NodeId, correlation: CorrelationId) -> Option<PeerRequest> {
        let peer = self.all.get_mut(&peer)?;
        peer.unanswered.retain(|(of, ..)| *of != correlation);
        let (kind, _) = peer.awaited.filter(|(_, expected)| *expected == correlation)?;
        peer.awaited = None;
        Some(kind)
    }

    /// Handles a lost connection to `peer`. If this member awaited a response on that connection, `peer` gets
    /// no request before `until`.
    pub(super) fn disconnected(&mut self, peer: NodeId, channel: Channel, until: Instant) {
        if let Some(peer) = self.all.get_mut(&peer) {
            peer.lost(channel, until);
        }
    }

    /// Removes the timeouts of a connection, but still waits for the response. Only a planted bug does that.
    pub(super) fn drop_timeouts(&mut self, peer: NodeId, channel: Channel) {
        if let Some(peer) = self.all.get_mut(&peer) {
            peer.unanswered.retain(|(_, of, _)| *of != channel);
        }
    }

    /// Sends no request to `peer` before `until`.
    pub(super) fn pause(&mut self, peer: NodeId, until: Instant) {
        if let Some(peer) = self.all.get_mut(&peer) {
            peer.paused_until = Some(until);
        }
    }

    /// Ends pauses that are over. Returns the first connection with a request that has timed out. If this member
    /// still awaited a response on that connection, the voter gets no request before `until`.
    pub(super) fn expire(&mut self, now: Instant, until: Instant) -> Option<(NodeId, Channel)> {
        for (id, peer) in &mut self.all {
            peer.paused_until = peer.paused_until.filter(|until| *until > now);
            let overdue = peer.unanswered.iter().find(|(.., expires)| *expires <= now);
            if let Some((_, channel, _)) = overdue.copied() {
                peer.lost(channel, until);
                return Some((*id, channel));
            }
        }
        None
    }

    /// Ignores the responses to all requests so far, because the role has changed. Their timeouts stay.
    pub(super) fn ignore_responses(&mut self) {
        self.all.values_mut().for_each(|peer| (peer.awaited, peer.paused_until) = (None, None));
    }

    /// When each request times out.
    pub(super) fn timeouts(&mut self) -> impl Iterator<Item = &mut Instant> {
        self.all.values_mut().flat_map(|peer| &mut peer.unanswered).map(|it| &mut it.2)
    }

    /// When the next request times out or the next pause ends.
    pub(super) fn deadline(&self) -> Option<Instant> {
        self.all.values().fold(None, |due, peer| {
            let overdue = peer.unanswered.iter().map(|(.., expires)| *expires).min();
            earliest(due, earliest(peer.paused_until, overdue))
        })
    }
}

#[cfg(test)]
mod tests {
    use core::time::Duration;

    use super::*;

    #[test]
    fn a_request_times_out_even_after_a_change_of_role() {
        let (voters, leader) = ([NodeId(1), NodeId(2)].into_iter().collect(), NodeId(2));
        let at = |ms: u64| Instant::ZERO + Duration::from_millis(ms);
        let mut peers = Peers::new(&voters, NodeId(1));
        peers.sent(leader, PeerRequest::Fetch, CorrelationId(1), at(2_000));
        // The follower suspects its leader, and loses the pre-vote.
        peers.ignore_responses();
        assert!(!peers.is_ready(leader), "the fetch still occupies the connection");
        assert_eq!(peers.deadline(), Some(at(2_000)));
        assert_eq!(peers.expire(at(1_999), at(2_019)), None);
        assert_eq!(peers.expire(at(2_000), at(2_020)), Some((leader, Channel::FETCH)));
        assert!(peers.is_ready(leader));
        assert_eq!((peers.expire(at(2_020), at(2_040)), peers.deadline()), (None, None));
    }

    #[test]
    fn an_ignored_response_still_ends_the_timeout() {
        let (voters, leader) = ([NodeId(1), NodeId(2)].into_iter().collect(), NodeId(2));
        let at = |ms: u64| Instant::ZERO + Duration::from_millis(ms);
        let mut peers = Peers::new(&voters, NodeId(1));
        peers.sent(leader, PeerRequest::Fetch, CorrelationId(1), at(2_000));
        peers.ignore_responses();
        assert_eq!(peers.received(leader, CorrelationId(1)), None);
        assert_eq!((peers.expire(at(2_000), at(2_020)), peers.deadline()), (None, None));
    }
}
