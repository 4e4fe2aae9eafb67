//! What every member of the metadata quorum owes to the voters (KIP-595, KIP-996).
//!
//! Messages wait while a member waits for its disk. So their effects are judged once it is settled.

use std::{collections::BTreeMap, mem};

use trial_model::{
    event::{
        Event,
        QuorumRole::{self, *},
    },
    machine::{Channel, Input, Outgoing},
    node::Node,
    protocol::{ErrorCode, Request, Response},
    quorum::{Quorum, QuorumConfig},
    time::Instant,
    units::{CorrelationId, LeaderEpoch, NodeId, NodeRole, NodeSet},
};

use super::demand;
use crate::monitor::{Breach, InFlight, Inspect, ROUNDING, Route, Sent, Step};

const ELECT: &str = "follow the rules of the quorum's elections";
const PACE: &str = "pace its requests to the voters";

pub(super) struct QuorumMember {
    config: QuorumConfig,
    place: (QuorumRole, LeaderEpoch, Option<NodeId>),
    was_settled: bool,
    timer: Option<Instant>,
    /// The newest epoch of an EndQuorumEpoch request, which shortens the fetch timeout.
    ended: Option<LeaderEpoch>,
    term: Term,
}

/// What has happened since the last change of role, epoch, leader or vote. Responses to earlier requests do not count.
#[derive(Default)]
struct Term {
    awaited: Vec<(Route, CorrelationId)>,
    failed: BTreeMap<NodeId, Instant>,
    /// The voters that have granted their vote or acknowledged the resignation, and those that have refused.
    agreed: NodeSet,
    refused: NodeSet,
    fetched: Option<Instant>,
    /// Whether a response demands another role.
    is_over: bool,
    /// Whether a response that waited may have gone with its connection.
    has_doubt: bool,
}

fn is_to_voter((peer, channel): Route) -> bool {
    matches!(channel, Channel::FETCH | Channel::QUORUM) && peer.role() == NodeRole::Controller
}

/// Whether a role sends such a request. One step may also have those of the former role.
fn is_of(role: QuorumRole, request: &Request) -> bool {
    match request {
        Request::Vote(_) => matches!(role, Prospective | Candidate),
        Request::BeginQuorumEpoch(_) | Request::ApiVersions(_) => role == Leader,
        Request::EndQuorumEpoch(_) => role == Resigned,
        _ => matches!(role, Follower | Unattached),
    }
}

pub(super) fn waits_for(in_flight: &InFlight, voter: NodeId) -> bool {
    in_flight.connections().iter().any(|(to, open)| to.0 == voter && is_to_voter(*to) && !open.is_empty())
}

impl Term {
    fn lose(&mut self, now: Instant, route: Route) {
        self.failed.extend(self.awaited.extract_if(.., |it| it.0 == route).map(|_| (route.0, now)));
    }

    fn has_answered(&self, voter: NodeId) -> bool {
        self.agreed.contains(voter) || self.refused.contains(voter)
    }

    /// Whether the election is won, and whether it is lost.
    fn outcome(&self, voters: usize) -> (bool, bool) {
        (self.agreed.len() >= voters / 2, self.refused.len() + voters / 2 >= voters)
    }
}

impl QuorumMember {
    pub fn new(config: QuorumConfig) -> QuorumMember {
        let (place, term) = ((Unattached, LeaderEpoch(0), None), Term::default());
        QuorumMember { config, place, was_settled: false, timer: None, ended: None, term }
    }

    fn hears(&mut self, now: Instant, from: NodeId, response: &Response) -> Option<()> {
        let (error, epoch, leader) = match response {
            Response::Fetch(it) => {
                let fetched = it.partitions.first()?;
                (fetched.error, fetched.leader?.epoch, fetched.leader?.leader)
            }
            Response::FetchSnapshot(it) => (it.error, it.epoch, it.leader),
            Response::Vote(it) => (it.error, it.epoch, it.leader),
            Response::BeginQuorumEpoch(it) => (it.error, it.epoch, it.leader),
            Response::EndQuorumEpoch(it) => (it.error, it.epoch, it.leader),
            _ => return None,
        };
        let ((role, own, known), term) = (self.place, &mut self.term);
        term.is_over |= epoch > own
            || epoch == own && leader == Some(from) && known.is_none() && role != Resigned
            || role == Prospective && error == Some(ErrorCode::UnsupportedVersion);
        match response {
            Response::Fetch(_) | Response::FetchSnapshot(_) if error.is_some() => {
                _ = term.failed.insert(from, now)
            }
            _ if error.is_some() || epoch != own => {}
            Response::Vote(it) if !it.granted => _ = term.refused.insert(from),
            Response::Vote(_) | Response::EndQuorumEpoch(_) => _ = term.agreed.insert(from),
            Response::Fetch(_) if known == Some(from) => term.fetched = Some(now),
            _ => {}
        }
        Some(())
    }

    fn may_change(&self, quorum: &Quorum, is_due: bool) -> bool {
        let ((role, epoch, leader), (is_won, is_lost)) =
            (self.place, self.term.outcome(quorum.voters().len()));
        match (role, quorum.role()) {
            (Prospective, Candidate) => is_won || self.term.is_over,
            (Prospective, Unattached | Follower) => {
                is_due || is_lost || (epoch, leader) != (quorum.epoch(), quorum.leader())
            }
            (Unattached | Follower | Candidate, Prospective | Candidate) => {
                is_due || self.ended >= Some(epoch)
            }
            _ => true,
        }
    }

    fn settles(&self, now: Instant, quorum: &Quorum, in_flight: &InFlight) -> Result<(), Breach> {
        let ((role, epoch, _), term) = (self.place, &self.term);
        demand(!term.is_over, ELECT, "it ignores the epoch, the leader or the version in a response")?;
        if let (Follower, Some(fetched), Some(until)) = (role, term.fetched, self.timer) {
            let waits = fetched + self.config.fetch_timeout <= until || self.ended >= Some(epoch);
            demand(waits || in_flight.has_clock_jumped, ELECT, "a fetch does not restart its fetch timeout")?;
        }
        let (is_won, is_lost) = term.outcome(quorum.voters().len());
        if !matches!(role, Prospective | Candidate | Resigned) || role == Candidate && is_lost {
            return Ok(());
        }
        demand(role == Resigned || !is_won && !is_lost, ELECT, "it goes on with a vote that is decided")?;
        // The member itself is among them.
        let unasked =
            quorum.voters().iter().filter(|it| !term.has_answered(*it) && !waits_for(in_flight, *it));
        let retries = quorum.deadline().is_some_and(|at| at <= now + self.config.retry_backoff);
        demand(unasked.count() <= 1 || retries, ELECT, "a voter hears nothing of its campaign or resignation")
    }
}

impl Inspect for QuorumMember {
    fn takes(&mut self, now: Instant, input: &Input, _: Option<Sent>) {
        match input {
            Input::Response { from, channel, correlation, response } => {
                if let Some(nth) =
                    self.term.awaited.iter().position(|it| *it == ((*from, *channel), *correlation))
                {
                    self.term.awaited.swap_remove(nth);
                    self.hears(now, *from, response);
                }
            }
            Input::Disconnected { peer, channel, .. } if is_to_voter((*peer, *channel)) => {
                self.term.has_doubt |= !self.was_settled;
                self.term.lose(now, (*peer, *channel));
            }
            Input::Request { request, .. } => {
                if let Request::EndQuorumEpoch(it) = &**request {
                    self.ended = self.ended.max(Some(it.epoch));
                }
            }
            _ => {}
        }
    }

    fn stepped(&mut self, step: &Step<'_>, in_flight: &InFlight) -> Result<(), Breach> {
        let (quorum, may_vote) = match step.state {
            Node::Controller(it) => (Some(it.quorum()), true),
            Node::Broker(it) => (it.quorum(), false),
            _ => (None, false),
        };
        let Some(quorum) = quorum else { return Ok(()) };
        let (now, place) = (step.now, (quorum.role(), quorum.epoch(), quorum.leader()));
        let is_change =
            |it: &Event| matches!(it, Event::QuorumRoleChanged { .. } | Event::QuorumVoted { .. });
        if place != self.place || may_vote && step.events.iter().any(is_change) {
            let is_due = in_flight.has_clock_jumped || self.timer.is_none_or(|at| at <= now);
            let has_cause = place == self.place || self.may_change(quorum, is_due);
            demand(has_cause, ELECT, "it changes its role before its timeout, and without the votes")?;
            (self.place, self.term) = (place, Term::default());
        }
        let (was_settled, term) = (mem::replace(&mut self.was_settled, quorum.is_settled()), &mut self.term);
        for mail in step.mail {
            match mail {
                Outgoing::Disconnect { peer, channel } => term.lose(now, (*peer, *channel)),
                Outgoing::Request { to, channel, correlation, request }
                    if is_to_voter((*to, *channel)) && is_of(place.0, request) =>
                {
                    let is_rival = |(peer, of): Route| peer == *to || of == *channel && of == Channel::FETCH;
                    demand(
                        !term.awaited.iter().any(|it| is_rival(it.0)),
                        PACE,
                        "it does not wait for the response",
                    )?;
                    let rest = term.failed.remove(to).map(|at| now.since(at) + ROUNDING);
                    demand(
                        rest.is_none_or(|it| it >= self.config.retry_backoff),
                        PACE,
                        "it does not back off",
                    )?;
                    demand(
                        term.has_doubt || !term.has_answered(*to),
                        PACE,
                        "it asks a voter that has answered",
                    )?;
                    term.awaited.push(((*to, *channel), *correlation));
                }
                Outgoing::Reply { response, .. } if may_vote && was_settled && !term.has_doubt => {
                    let grants = matches!(&**response, Response::Vote(it) if it.granted);
                    demand(
                        !grants || term.fetched.is_none(),
                        ELECT,
                        "it grants a vote, and fetches from a leader",
                    )?;
                }
                _ => {}
            }
        }
        self.timer = may_vote.then(|| Some(quorum.election_timer()?.1)).flatten();
        let is_judged = self.was_settled && !term.has_doubt && (may_vote || term.is_over);
        if is_judged { self.settles(now, quorum, in_flight) } else { Ok(()) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::voters;

    #[test]
    fn a_candidate_counts_its_own_vote() {
        let term = Term { agreed: voters(&[2]), refused: voters(&[3]), ..Term::default() };
        assert_eq!([3, 4].map(|it| term.outcome(it)), [(true, false), (false, false)]);
        let term = Term { refused: voters(&[2, 3]), ..Term::default() };
        assert_eq!([4, 5].map(|it| term.outcome(it)), [(false, true), (false, false)]);
    }
}
