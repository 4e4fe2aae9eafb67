//! What a server of ZooKeeper owes to the others in a fast leader election.

use std::{collections::BTreeMap, mem};

use trial_model::{
    event::{EventKind, ZooKeeperRole},
    machine::Input,
    node::Node,
    protocol::{
        Request,
        api::zab::{Notification, Vote, ZabRequest},
    },
    quorum::ElectionTimer,
    time::Instant,
    units::NodeId,
};

use super::demand;
use crate::monitor::{Breach, InFlight, Inspect, Sent, Step};

const ELECT: &str = "follow the rules of ZooKeeper's elections";

#[derive(Default)]
pub(super) struct Election {
    servers: usize,
    /// Set while the server looks for a leader.
    timer: Option<(ElectionTimer, Instant)>,
    /// Its vote for itself, and the newest round with the best vote in it.
    own: Vote,
    best: (u64, Vote),
    /// The votes of the others in that round.
    votes: BTreeMap<NodeId, Vote>,
    /// Whether a majority has had the best vote.
    is_decided: bool,
    /// To how many servers it must send its vote in this step.
    owed: usize,
    /// Whether this step's input is from a server that has a leader.
    may_join: bool,
}

impl Election {
    pub fn among(servers: usize) -> Election {
        Election { servers, ..Election::default() }
    }

    fn hears(&mut self, from: NodeId, Notification { role, round, vote }: Notification) {
        self.may_join = role != ZooKeeperRole::Looking;
        if !self.may_join && (round, vote) > self.best {
            self.votes.retain(|_, _| round == self.best.0);
            (self.best, self.is_decided, self.owed) = ((round, vote.max(self.own)), false, self.servers - 1);
        } else {
            self.owed = usize::from(!self.may_join && (round, vote) < self.best);
        }
        if round == self.best.0 {
            self.votes.insert(from, vote);
            self.is_decided |= !self.may_join
                && self.votes.values().filter(|it| **it == self.best.1).count() >= self.servers / 2;
        }
    }
}

impl Inspect for Election {
    fn takes(&mut self, _: Instant, input: &Input, _: Option<Sent>) {
        if let (Some(_), Input::Request { from, request, .. }) = (self.timer, input)
            && let Request::Zab(ZabRequest::Notify(heard)) = **request
        {
            self.hears(*from, heard);
        }
    }

    fn stepped(&mut self, step: &Step<'_>, _: &InFlight) -> Result<(), Breach> {
        let (Node::ZooKeeper(server), 2..) = (step.state, self.servers) else { return Ok(()) };
        let timer = server.election_timer().filter(|it| it.0 != ElectionTimer::Sync);
        let sent = || {
            step.requests().filter_map(|(_, request)| match request {
                Request::Zab(ZabRequest::Notify(it)) => Some((it.round, it.vote)),
                _ => None,
            })
        };
        if timer.is_some() && step.has(EventKind::ZooKeeperRoleChanged) {
            let best = sent().last().unwrap_or_default();
            *self = Election { timer, own: best.1, best, ..Election::among(self.servers) };
            return Ok(());
        }
        let Some((_, due)) = mem::replace(&mut self.timer, timer) else { return Ok(()) };
        let (owed, may_join, is_due) =
            (mem::take(&mut self.owed), mem::take(&mut self.may_join), due <= step.now);
        demand(
            sent().all(|it| it == self.best),
            ELECT,
            "it does not send the best vote of the newest round",
        )?;
        demand(sent().count() >= owed, ELECT, "it keeps a better vote to itself")?;
        // A better vote ends the wait for one, and the next repetition may then be overdue.
        demand(
            sent().count() == owed || is_due || owed + 1 == self.servers,
            ELECT,
            "it repeats its vote without need",
        )?;
        match timer {
            Some((timer, _)) => {
                demand((timer == ElectionTimer::Finalize) == self.is_decided, ELECT, "it miscounts the votes")
            }
            None => {
                demand(may_join || is_due && self.is_decided, ELECT, "it does not wait for a better vote")
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_better_vote_goes_to_all_and_a_worse_one_is_answered() {
        let vote = |leader| Vote { leader: NodeId(leader), ..Vote::default() };
        let outcomes = [(1, 3), (1, 2), (1, 1), (0, 3), (2, 1)].map(|(round, leader)| {
            let mut election = Election { own: vote(2), best: (1, vote(2)), ..Election::among(3) };
            election
                .hears(NodeId(1), Notification { role: ZooKeeperRole::Looking, round, vote: vote(leader) });
            (election.owed, election.is_decided)
        });
        assert_eq!(outcomes, [(2, true), (0, true), (1, false), (1, false), (2, false)]);
    }
}
