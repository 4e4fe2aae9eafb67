//! Changes a voter as an operator does with `kafka-metadata-quorum`: `describe` tells the ids of the disks, then follow
//! `remove-controller` or `add-controller`, and `describe` again.

use alloc::{string::String, vec::Vec};

use super::procedures::{Progress, Setback, UNEXPECTED};
use crate::{
    protocol::{
        ErrorCode, Request, Response,
        admin::REQUEST_TIMEOUT,
        procedure::VoterChange,
        quorum::{
            AddRaftVoterRequest, DescribeQuorumRequest, DescribeQuorumResponse, RemoveRaftVoterRequest,
        },
    },
    units::NodeId,
};

/// A change that has not ended.
#[derive(Clone, Debug)]
pub(crate) struct ChangingVoter {
    voter: NodeId,
    change: VoterChange,
    /// The request that the last description calls for.
    next: Option<Request>,
    /// Whether the operator has asked for the change. It may have happened although the request failed.
    has_asked: bool,
}

impl ChangingVoter {
    pub(super) fn new(voter: NodeId, change: VoterChange) -> ChangingVoter {
        ChangingVoter { voter, change, next: None, has_asked: false }
    }

    pub(super) fn request(&self) -> Request {
        self.next.clone().unwrap_or(Request::DescribeQuorum(DescribeQuorumRequest {}))
    }

    pub(super) fn take(&mut self, response: Response, said: &mut Vec<String>) -> Result<Progress, Setback> {
        let error = match response {
            Response::DescribeQuorum(quorum) => return self.decide(&quorum),
            Response::AddRaftVoter(it) => it.error,
            Response::RemoveRaftVoter(it) => it.error,
            _ => return Err(UNEXPECTED),
        };
        match (error, &self.next, self.change) {
            (None, Some(Request::RemoveRaftVoter(_)), VoterChange::Replace) => {
                said.push("the former disk is removed".into());
                self.next = None;
                Ok(Progress::Next)
            }
            (None, ..) => Ok(Progress::Done),
            // An earlier attempt may have succeeded.
            (Some(error @ (ErrorCode::DuplicateVoter | ErrorCode::VoterNotFound)), ..) => {
                self.next = None;
                Err(Setback::Again(error))
            }
            (Some(error), ..) => Err(error.into()),
        }
    }

    fn decide(&mut self, quorum: &DescribeQuorumResponse) -> Result<Progress, Setback> {
        quorum.error.map_or(Ok(()), Err)?;
        if quorum.voter_directories.is_empty() {
            return Err(Setback::Final(ErrorCode::UnsupportedVersion));
        }
        let voter = self.voter;
        let votes = quorum.voter_directories.get(&voter).copied();
        let observes = quorum.observer_directories.get(&voter).copied().filter(|it| Some(*it) != votes);
        let done_or = |error| if self.has_asked { Ok(Progress::Done) } else { Err(Setback::Final(error)) };
        self.next = Some(match (self.change, votes, observes) {
            (VoterChange::Remove, Some(_), _) if quorum.voters.len() == 1 => {
                return Err(Setback::Final(ErrorCode::VoterNotFound));
            }
            (VoterChange::Remove, Some(directory), _) | (VoterChange::Replace, Some(directory), Some(_)) => {
                Request::RemoveRaftVoter(RemoveRaftVoterRequest { voter, directory })
            }
            (VoterChange::Remove, None, _) => return done_or(ErrorCode::VoterNotFound),
            (VoterChange::Add, Some(_), _) => return done_or(ErrorCode::DuplicateVoter),
            (VoterChange::Replace, Some(_), None) if self.has_asked => return Ok(Progress::Done),
            (_, None, Some(directory)) => Request::AddRaftVoter(AddRaftVoterRequest {
                voter,
                directory,
                timeout: REQUEST_TIMEOUT,
                ack_when_committed: true,
            }),
            // The controller has not fetched from this leader yet.
            (_, _, None) => return Err(Setback::Again(ErrorCode::RequestTimedOut)),
        });
        self.has_asked = true;
        Ok(Progress::Next)
    }
}
