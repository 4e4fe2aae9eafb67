//! Vote (API key 52): asks for a vote in the metadata quorum.

use std::ops::RangeInclusive;

use kacrab_protocol::generated::{
    vote_request::{self, VoteRequestData},
    vote_response::{self, VoteResponseData},
};
use trial_model::{
    protocol::{
        Rare,
        api::Vote,
        fetch::EpochEnd,
        quorum::{VoteRequest, VoteResponse},
    },
    units::{LeaderEpoch, Offset},
};

use super::{Caller, Codec, Instead, since};
use crate::{
    book::ClusterBook,
    call::Call,
    convert::*,
    directories,
    frame::{FrameError, impl_messages},
    quorum::{only_partition, some_epoch, topics},
};

impl_messages!(VoteRequestData, VoteResponseData without throttle time);

impl Codec for Vote {
    type Node = Self;
    type RequestData = VoteRequestData;
    type ResponseData = VoteResponseData;

    const KEY: i16 = 52;
    const CONTROLLERS: Option<RangeInclusive<i16>> = Some(0..=2);

    fn read_request(
        data: VoteRequestData,
        _: &mut Call,
        _: Caller<'_>,
    ) -> Result<VoteRequest, Instead<VoteResponseData>> {
        let requested = only_partition!(data)?;
        // A negative number is refused with the same error as a log that is ahead of the candidate's epoch.
        let no_log = EpochEnd { epoch: LeaderEpoch(u32::MAX), end: Offset::ZERO };
        let last = epoch(requested.last_offset_epoch).filter(|_| requested.last_offset >= 0);
        Ok(VoteRequest {
            epoch: some_epoch(requested.replica_epoch)?,
            candidate: some_node(requested.replica_id)?,
            last: last.map_or(no_log, |epoch| EpochEnd { epoch, end: offset(requested.last_offset) }),
            pre_vote: requested.pre_vote,
            voter_directory: Rare(directories::directory(requested.voter_directory_id)),
        })
    }

    fn write_response(response: &VoteResponse, _: &Call, _: &ClusterBook) -> VoteResponseData {
        let partition = vote_response::PartitionData {
            error_code: code(response.error),
            leader_id: number(response.leader),
            leader_epoch: response.epoch.0 as i32,
            vote_granted: response.granted,
            ..Default::default()
        };
        VoteResponseData { topics: topics!(vote_response, partition), ..Default::default() }
    }

    fn write_request(request: &VoteRequest, call: &mut Call, book: &ClusterBook) -> VoteRequestData {
        let partition = vote_request::PartitionData {
            replica_epoch: request.epoch.0 as i32,
            replica_id: request.candidate.0 as i32,
            last_offset_epoch: request.last.epoch.0 as i32,
            last_offset: request.last.end.0 as i64,
            pre_vote: request.pre_vote && call.version >= 2,
            voter_directory_id: directories::uuid(if call.version >= 1 {
                *request.voter_directory
            } else {
                Default::default()
            }),
            ..Default::default()
        };
        VoteRequestData {
            cluster_id: Some(string(&book.cluster)),
            topics: topics!(vote_request, partition),
            ..Default::default()
        }
    }

    fn read_response(data: VoteResponseData, _: &mut Call) -> Result<VoteResponse, FrameError> {
        let top = error(data.error_code);
        let reported = only_partition!(data)?;
        Ok(VoteResponse {
            error: top.or(error(reported.error_code)),
            epoch: some_epoch(reported.leader_epoch)?,
            leader: node(reported.leader_id),
            granted: reported.vote_granted,
        })
    }

    /// The voter's disk since 1 (KIP-853), pre-votes since 2 (KIP-996).
    fn carrying(request: &VoteRequest) -> RangeInclusive<i16> {
        since(if request.pre_vote { 2 } else { i16::from(request.voter_directory != Rare::default()) })
    }

    #[cfg(test)]
    fn samples() -> Vec<(VoteRequest, VoteResponse)> {
        use crate::tests::samples::*;

        let request = VoteRequest {
            epoch: E3,
            candidate: C1,
            last: EpochEnd { epoch: LeaderEpoch(2), end: Offset(44) },
            pre_vote: true,
            voter_directory: Rare(trial_model::units::DirectoryId::of(C1, 1)),
        };
        let response = VoteResponse { error: None, epoch: E3, leader: Some(C1), granted: true };
        vec![(request, response)]
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Listener, tests::read};

    #[test]
    fn a_vote_with_a_negative_number_names_a_log_that_no_voter_accepts() {
        for (last_offset_epoch, last_offset, real) in [(3, 7, true), (-1, 7, false), (3, -1, false)] {
            let partition = vote_request::PartitionData {
                replica_id: 3001,
                replica_epoch: 4,
                last_offset_epoch,
                last_offset,
                ..Default::default()
            };
            let topics = topics!(vote_request, partition);
            let data = VoteRequestData { topics, ..Default::default() };
            let mut call = Call::new(Vote::KEY, 2, 1);
            let request =
                read::<Vote>(Listener::Controller, data, &mut call).expect("the request is complete");
            assert_eq!(request.last.epoch < request.epoch, real, "{request:?}");
        }
    }
}
