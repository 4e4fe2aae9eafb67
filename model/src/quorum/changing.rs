//! AddRaftVoter and RemoveRaftVoter (KIP-853), and a controller that asks for them itself (KIP-1186).
//!
//! The leader changes one voter at a time, and only after it has committed a record of its own leader epoch and the last
//! change. Each majority of the new voters then shares a member with each majority of the old ones (Raft, chapter 4).

use super::{Quorum, QuorumContext, Role, peers::PeerRequest, voters::VoterSet};
use crate::{
    machine::Caller,
    museum::Bug,
    protocol::{
        ErrorCode, Request, Response,
        features::ApiVersionsRequest,
        quorum::{
            AddRaftVoterRequest, AddRaftVoterResponse, RemoveRaftVoterRequest, RemoveRaftVoterResponse,
        },
    },
    time::{Instant, Now},
    units::Offset,
};

/// A change of the voters that the leader works on.
#[derive(Clone, Debug)]
pub(super) struct VoterChange {
    /// Who waits for the response. `None` once it is sent.
    caller: Option<Caller>,
    /// The voter that is added. `None` for a removal.
    adds: Option<AddRaftVoterRequest>,
    /// The offset of the record. `None` while the new voter has not answered.
    at: Option<Offset>,
    /// When the request times out. A record that is appended counts nevertheless.
    pub(super) until: Instant,
}

impl VoterChange {
    fn response(&mut self, error: Option<ErrorCode>) -> Option<(Caller, Response)> {
        let response = match self.adds {
            Some(_) => Response::AddRaftVoter(AddRaftVoterResponse { error }),
            None => Response::RemoveRaftVoter(RemoveRaftVoterResponse { error }),
        };
        Some((self.caller.take()?, response))
    }
}

impl Quorum {
    /// Begins a change, or refuses it.
    pub(super) fn on_voter_change(
        &mut self,
        now: Now,
        caller: Caller,
        request: &Request,
        cx: &mut QuorumContext<'_>,
    ) {
        let begun = self.changeable_voters().and_then(|voters| match request {
            Request::AddRaftVoter(request) => self.begin_adding(now, request, cx),
            Request::RemoveRaftVoter(request) => self.remove_voter(now, request, voters, cx),
            _ => Err(ErrorCode::InvalidRequest),
        });
        match (begun, &mut self.role) {
            (Ok(at), Role::Leader(leader)) => {
                let adds =
                    if let Request::AddRaftVoter(request) = request { Some(request.clone()) } else { None };
                let until = now.monotonic + self.config.request_timeout;
                leader.change = Some(VoterChange { caller: Some(caller), adds, at, until });
            }
            (begun, _) => self.reply_when_durable(
                caller,
                request.refused(begun.err().unwrap_or(ErrorCode::NotLeaderOrFollower)),
            ),
        }
    }

    /// The present voters, if this member may change them now.
    fn changeable_voters(&self) -> Result<VoterSet, ErrorCode> {
        let Role::Leader(leader) = &self.role else { return Err(ErrorCode::NotLeaderOrFollower) };
        if leader.change.is_some() || self.high_watermark() <= leader.epoch_start {
            return Err(ErrorCode::RequestTimedOut);
        }
        let membership = self.membership.as_ref().ok_or(ErrorCode::UnsupportedVersion)?;
        if membership.offset() >= self.high_watermark || !self.is_voter() {
            return Err(ErrorCode::RequestTimedOut);
        }
        Ok(membership.voters().clone())
    }

    /// Asks the new voter for its versions, which shows that the leader can reach it.
    fn begin_adding(
        &mut self,
        now: Now,
        request: &AddRaftVoterRequest,
        cx: &mut QuorumContext<'_>,
    ) -> Result<Option<Offset>, ErrorCode> {
        if self.voters.contains(request.voter) {
            return Err(ErrorCode::DuplicateVoter);
        }
        if !self.peers.is_ready(request.voter) {
            return Err(ErrorCode::RequestTimedOut);
        }
        self.send_request(
            now,
            request.voter,
            PeerRequest::ApiVersions,
            Request::ApiVersions(ApiVersionsRequest),
            cx,
        );
        Ok(None)
    }

    /// The new voter has answered. It is added if it has once caught up with this leader, on the disk that the request names.
    pub(super) fn on_new_voter_answers(
        &mut self,
        now: Now,
        from: crate::units::NodeId,
        cx: &mut QuorumContext<'_>,
    ) {
        let (Role::Leader(leader), Some(membership)) = (&self.role, &self.membership) else { return };
        let waiting = leader.change.as_ref().filter(|change| change.at.is_none());
        let Some(request) = waiting.and_then(|change| change.adds.clone()).filter(|it| it.voter == from)
        else {
            return;
        };
        let has_caught_up = leader.fetches.get(&from).is_some_and(|(fetches, _)| fetches.caught_up.is_some());
        if !has_caught_up || leader.directories.get(&from) != Some(&request.directory) {
            return self.end_voter_change(Some(ErrorCode::RequestTimedOut));
        }
        let mut voters = membership.voters().clone();
        voters.push((from, request.directory));
        voters.sort_unstable();
        let at = self.write_voters(now, voters, cx);
        if let Role::Leader(leader) = &mut self.role
            && let Some(change) = &mut leader.change
        {
            change.at = Some(at);
            self.deferred
                .replies
                .extend((!request.ack_when_committed).then(|| change.response(None)).flatten());
        }
    }

    /// Kafka does not ask whether the remaining voters have a majority that runs.
    fn remove_voter(
        &mut self,
        now: Now,
        request: &RemoveRaftVoterRequest,
        mut voters: VoterSet,
        cx: &mut QuorumContext<'_>,
    ) -> Result<Option<Offset>, ErrorCode> {
        let nth = voters
            .iter()
            .position(|it| *it == (request.voter, request.directory))
            .filter(|_| voters.len() > 1);
        voters.remove(nth.ok_or(ErrorCode::VoterNotFound)?);
        Ok(Some(self.write_voters(now, voters, cx)))
    }

    /// Appends the voters behind the records that wait, whose offsets are promised. Returns their offset.
    fn write_voters(&mut self, now: Now, voters: VoterSet, cx: &mut QuorumContext<'_>) -> Offset {
        self.append_pending(now, cx);
        let at = self.log.end();
        self.append_voters(now, voters, cx);
        self.recheck_parked(now, cx);
        self.flush_as_leader(now, cx);
        at
    }

    /// Answers a change that is committed or has timed out. A leader that has committed its own removal resigns: then there is
    /// more to do at once.
    pub(super) fn continue_voter_change(&mut self, now: Now) -> bool {
        let (Role::Leader(leader), Some(membership)) = (&self.role, &self.membership) else { return false };
        let is_removed = !self.is_voter() && membership.offset() < self.high_watermark;
        match &leader.change {
            Some(change) if change.at.is_some_and(|at| at < self.high_watermark()) => {
                self.end_voter_change(None)
            }
            Some(change) if change.until <= now.monotonic => {
                self.end_voter_change(Some(ErrorCode::RequestTimedOut))
            }
            _ => {}
        }
        // BUG(removed-leader-cannot-resign, KAFKA-17332): resigning is for voters only.
        assert!(
            !is_removed || !self.museum.has(Bug::RemovedLeaderCannotResign),
            "a member that is no voter cannot resign"
        );
        self.resigning |= is_removed;
        is_removed
    }

    /// Answers the change that is under way, if there is one.
    pub(super) fn end_voter_change(&mut self, error: Option<ErrorCode>) {
        if let Role::Leader(leader) = &mut self.role {
            self.deferred.replies.extend(leader.change.take().and_then(|mut change| change.response(error)));
        }
    }

    /// With `controller.quorum.auto.join.enable`, an observer removes its former disk from the voters, and then adds itself.
    /// It asks between two fetches, once in a fetch timeout.
    pub(super) fn join_voters(&mut self, now: Now, cx: &mut QuorumContext<'_>) {
        let is_due =
            self.membership.as_ref().and_then(|it| it.joins_at).is_some_and(|at| at <= now.monotonic);
        let follows = matches!(&self.role, Role::Follower(follower) if follower.has_fetched);
        if !is_due || !follows || self.is_voter() || self.voters.is_empty() || self.stopping {
            return;
        }
        let Some(leader) = self.election.leader.filter(|leader| self.peers.is_ready(*leader)) else { return };
        let voter = self.id;
        let request = if self.voters.contains(voter) {
            Request::RemoveRaftVoter(RemoveRaftVoterRequest { voter, directory: self.directory_of(voter) })
        } else {
            let (directory, timeout) = (self.directory(), self.config.request_timeout);
            Request::AddRaftVoter(AddRaftVoterRequest {
                voter,
                directory,
                timeout,
                ack_when_committed: false,
            })
        };
        self.membership
            .iter_mut()
            .for_each(|it| it.joins_at = Some(now.monotonic + self.config.fetch_timeout));
        self.send_request(now, leader, PeerRequest::Join, request, cx);
    }
}
