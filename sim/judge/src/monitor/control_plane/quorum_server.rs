//! How a controller answers the other members of the metadata quorum, and how it begins and ends its epoch.

use std::collections::BTreeMap;

use trial_model::{
    config::Release,
    event::{Event, QuorumRole},
    machine::{ConnectionId, Input, Outgoing, command::NodeCommand},
    node::Node,
    protocol::{ErrorCode, Request, Response},
    quorum::{Quorum, QuorumConfig},
    time::Instant,
    units::{CorrelationId, LeaderEpoch, NodeId, NodeRole, Offset},
};

use super::{demand, quorum_member::waits_for};
use crate::monitor::{Breach, InFlight, Inspect, Sent, Step};

const FETCH: &str = "answer fetches of the metadata on time";
const EPOCH: &str = "answer by the epoch of the quorum";
const LEAD: &str = "begin and end its epoch by the rules";

pub(super) struct QuorumServer {
    config: QuorumConfig,
    fetches: Vec<OpenFetch>,
    /// The open requests of elections, with their times of arrival.
    others: Vec<((ConnectionId, CorrelationId), Instant, Request)>,
    /// The epoch and the offset of each member's last fetch, and whether the leader has certainly counted it.
    positions: BTreeMap<NodeId, ((LeaderEpoch, Offset), bool)>,
    /// The high watermark that each member was sent last.
    told: BTreeMap<NodeId, (LeaderEpoch, Offset)>,
    announced: LeaderEpoch,
    /// Whether its voters can change, and are not from its log.
    lacks_voters: bool,
    is_stopping: bool,
}

struct OpenFetch {
    id: (ConnectionId, CorrelationId),
    from: NodeId,
    position: (LeaderEpoch, Offset),
    until: Instant,
    /// The high watermark with which it has begun to wait at the log end.
    parked: Option<Offset>,
}

/// Whether a response has the error, the epoch and the leader that its request demands.
fn fits(request: &Request, response: &Response, release: Release) -> bool {
    let (asked, error, epoch, knows) = match (request, response) {
        (Request::Vote(it), Response::Vote(done)) => match done.error {
            Some(ErrorCode::UnsupportedVersion) => return it.pre_vote && release == Release::V3_9,
            Some(ErrorCode::InvalidRequest) => {
                return it.last.epoch > it.epoch || it.last.epoch == it.epoch && !it.pre_vote;
            }
            error => (it.epoch, error, done.epoch, true),
        },
        (Request::BeginQuorumEpoch(it), Response::BeginQuorumEpoch(done)) => {
            (it.epoch, done.error, done.epoch, done.leader.is_some())
        }
        (Request::EndQuorumEpoch(it), Response::EndQuorumEpoch(done)) => {
            (it.epoch, done.error, done.epoch, done.leader.is_some())
        }
        _ => return true,
    };
    error.map_or(epoch == asked && knows, |it| it != ErrorCode::FencedLeaderEpoch || epoch > asked)
}

impl QuorumServer {
    pub fn new(config: QuorumConfig) -> QuorumServer {
        let (fetches, others, positions, told, announced, lacks_voters, is_stopping) = Default::default();
        QuorumServer { config, fetches, others, positions, told, announced, lacks_voters, is_stopping }
    }

    fn answers(
        &mut self,
        now: Instant,
        quorum: &Quorum,
        fetch: &OpenFetch,
        response: &Response,
    ) -> Result<(), Breach> {
        // The fetch on a member's former connection need not get the same news.
        self.fetches.iter_mut().filter(|it| it.from == fetch.from).for_each(|it| it.parked = None);
        let Response::Fetch(response) = response else { return Ok(()) };
        let Some(done) = response.partitions.first().filter(|it| it.error.is_none()) else { return Ok(()) };
        let told = (fetch.position.0, done.high_watermark);
        let is_news =
            self.told.insert(fetch.from, told) != Some(told) && self.config.release >= Release::V4_1;
        if done.diverging_epoch.is_some() || done.snapshot.is_some() {
            return Ok(());
        }
        self.positions.entry(fetch.from).and_modify(|it| it.1 |= it.0 == fetch.position);
        let has_cause =
            is_news || fetch.until <= now || !done.batches.is_empty() || fetch.position.1 != quorum.log_end();
        demand(has_cause, FETCH, "it has nothing new, and does not wait")
    }

    /// How far a voter has fetched in an epoch, if that is certain.
    fn progress(&self, voter: NodeId, epoch: LeaderEpoch) -> Option<Option<Offset>> {
        match self.positions.get(&voter) {
            Some(&((of, end), is_counted)) if of >= epoch => (of == epoch && is_counted).then_some(Some(end)),
            _ => Some(None),
        }
    }

    fn leads(&mut self, quorum: &Quorum, in_flight: &InFlight) -> Result<(), Breach> {
        let (epoch, end, committed) = (quorum.epoch(), quorum.log_end(), quorum.high_watermark());
        // Records that are not in memory take a read of the disk.
        let is_cached = |at| quorum.log().cached().next().is_some_and(|it| it.base_offset() <= at);
        let is_late = |it: &OpenFetch| it.parked.is_some() && it.position.1 < end && is_cached(it.position.1);
        demand(!self.fetches.iter().any(is_late), FETCH, "a fetch waits, and there are new records")?;
        if !quorum.is_settled() {
            return Ok(());
        }
        for fetch in self.fetches.iter_mut().filter(|it| it.position == (epoch, end)) {
            if fetch.parked.is_none() {
                self.positions.entry(fetch.from).and_modify(|it| it.1 |= it.0 == fetch.position);
            }
            let knows = *fetch.parked.get_or_insert(committed) == committed;
            demand(
                knows || self.config.release < Release::V4_1,
                FETCH,
                "a fetch waits, and the high watermark is new",
            )?;
        }
        if self.announced < epoch {
            self.announced = epoch;
            // The leader itself is among them.
            let unaware = quorum
                .voters()
                .iter()
                .filter(|it| self.progress(*it, epoch) == Some(None) && !waits_for(in_flight, *it));
            demand(unaware.count() <= 1, LEAD, "a voter gets no BeginQuorumEpoch")?;
        }
        demand(
            !self.lacks_voters || quorum.latest_snapshot().is_some(),
            LEAD,
            "its log does not name the voters",
        )?;
        demand(!self.is_stopping, LEAD, "it shuts down, and does not resign")
    }
}

impl Inspect for QuorumServer {
    fn takes(&mut self, now: Instant, input: &Input, _: Option<Sent>) {
        match input {
            Input::Request { from, connection, correlation, request } => match &**request {
                Request::Fetch(it) if it.is_for_metadata() && from.role() != NodeRole::Client => {
                    let Some(part) = it.partitions.first() else { return };
                    let position = (part.current_leader_epoch.unwrap_or_default(), part.fetch_offset);
                    let (id, from, until) = ((*connection, *correlation), *from, now + it.max_wait);
                    self.fetches.push(OpenFetch { id, from, position, until, parked: None });
                    let last = self.positions.entry(from).or_default();
                    if last.0.0 <= position.0 {
                        *last = (position, false);
                    }
                }
                it @ (Request::Vote(_) | Request::BeginQuorumEpoch(_) | Request::EndQuorumEpoch(_))
                    if from.role() == NodeRole::Controller =>
                {
                    self.others.push(((*connection, *correlation), now, it.clone()))
                }
                _ => {}
            },
            Input::Closed { connection } => {
                self.fetches.retain(|it| it.id.0 != *connection);
                self.others.retain(|it| it.0.0 != *connection);
            }
            Input::Told(it) => self.is_stopping |= matches!(**it, NodeCommand::Shutdown),
            _ => {}
        }
    }

    fn stepped(&mut self, step: &Step<'_>, in_flight: &InFlight) -> Result<(), Breach> {
        let Node::Controller(controller) = step.state else { return Ok(()) };
        let (now, quorum) = (step.now, controller.quorum());
        for event in step.events {
            match event {
                Event::VotersChanged { offset, .. } => self.lacks_voters = offset.is_none(),
                Event::ControllerActivated { epoch, .. } => self.announced = *epoch,
                Event::Halted { .. } => return Ok(()),
                _ => {}
            }
        }
        for mail in step.mail {
            let Outgoing::Reply { connection, correlation, response, .. } = mail else { continue };
            let id = (*connection, *correlation);
            if let Some(nth) = self.fetches.iter().position(|it| it.id == id) {
                let fetch = self.fetches.swap_remove(nth);
                self.answers(now, quorum, &fetch, response)?;
            } else if let Some(nth) = self.others.iter().position(|it| it.0 == id) {
                let (_, arrived, request) = self.others.swap_remove(nth);
                demand(
                    fits(&request, response, self.config.release),
                    EPOCH,
                    "its response does not fit the request",
                )?;
                if let (Request::EndQuorumEpoch(it), Response::EndQuorumEpoch(done)) = (&request, &**response)
                    && (arrived, done.error, in_flight.has_clock_jumped) == (now, None, false)
                    && (quorum.role(), quorum.epoch(), quorum.leader())
                        == (QuorumRole::Follower, it.epoch, Some(it.leader))
                {
                    let is_soon = quorum
                        .election_timer()
                        .is_none_or(|it| it.1 <= now + self.config.election_backoff_max);
                    demand(is_soon, EPOCH, "it keeps waiting for a leader that has resigned")?;
                }
            }
        }
        for (_, request) in step.requests() {
            match request {
                Request::BeginQuorumEpoch(it) => self.announced = it.epoch,
                // A voter that was added has fetched as an observer before.
                Request::EndQuorumEpoch(it) if !quorum.voters_can_change() => {
                    let ends = it
                        .preferred_successors
                        .iter()
                        .rev()
                        .filter_map(|voter| self.progress(*voter, it.epoch));
                    demand(ends.is_sorted(), LEAD, "it prefers a successor that has fetched less")?;
                }
                _ => {}
            }
        }
        if quorum.is_leader() {
            return self.leads(quorum, in_flight);
        }
        demand(!quorum.is_settled() || self.fetches.is_empty(), FETCH, "a fetch waits, and it does not lead")
    }
}

#[cfg(test)]
mod tests {
    use trial_model::protocol::quorum::{BeginQuorumEpochRequest, BeginQuorumEpochResponse};

    use super::*;

    #[test]
    fn a_new_leader_is_followed_unless_its_epoch_is_old() {
        let (leader, fenced) = (NodeId(1), Some(ErrorCode::FencedLeaderEpoch));
        let request = Request::BeginQuorumEpoch(BeginQuorumEpochRequest { epoch: LeaderEpoch(2), leader });
        let answers = [(None, 2), (fenced, 3), (None, 1), (fenced, 2)].map(|(error, epoch)| {
            let response =
                BeginQuorumEpochResponse { error, epoch: LeaderEpoch(epoch), leader: Some(leader) };
            fits(&request, &Response::BeginQuorumEpoch(response), Release::NEWEST)
        });
        assert_eq!(answers, [true, true, false, false]);
    }
}
