//! RemoveRaftVoter (API key 81, KIP-853).

use std::ops::RangeInclusive;

use kacrab_protocol::generated::{
    remove_raft_voter_request::RemoveRaftVoterRequestData,
    remove_raft_voter_response::RemoveRaftVoterResponseData,
};
use trial_model::{
    protocol::{
        ErrorCode,
        api::{RemoveRaftVoter, remove_raft_voter::*},
    },
    security::Operation,
};

use super::{Caller, Codec, Instead};
use crate::{
    book::ClusterBook,
    call::Call,
    convert::*,
    directories,
    frame::{FrameError, impl_messages},
    messages,
    permissions::cluster_denial,
    refusal::{InjectedError, inject},
};

impl_messages!(RemoveRaftVoterRequestData, RemoveRaftVoterResponseData);

impl Codec for RemoveRaftVoter {
    type Node = Self;
    type RequestData = RemoveRaftVoterRequestData;
    type ResponseData = RemoveRaftVoterResponseData;

    const KEY: i16 = 81;
    const BROKERS: Option<RangeInclusive<i16>> = Some(0..=0);
    const CONTROLLERS: Option<RangeInclusive<i16>> = Some(0..=0);

    fn read_request(
        data: RemoveRaftVoterRequestData,
        call: &mut Call,
        Caller { book, .. }: Caller<'_>,
    ) -> Result<RemoveRaftVoterRequest, Instead<RemoveRaftVoterResponseData>> {
        if data.cluster_id.as_ref().is_some_and(|id| id.as_str() != book.cluster) {
            let response = RemoveRaftVoterResponse {
                error: cluster_denial(call, Operation::Alter).or(Some(ErrorCode::InconsistentClusterId)),
            };
            return Err(Instead::Answer(Self::write_response(&response, call, book)));
        }
        Ok(RemoveRaftVoterRequest {
            voter: some_node(data.voter_id)?,
            directory: directories::directory(data.voter_directory_id),
        })
    }

    fn write_response(
        response: &RemoveRaftVoterResponse,
        _: &Call,
        _: &ClusterBook,
    ) -> RemoveRaftVoterResponseData {
        RemoveRaftVoterResponseData {
            error_code: code(response.error),
            error_message: response.error.map(|error| string(&messages::of_voters(error))),
            ..Default::default()
        }
    }

    fn write_request(
        request: &RemoveRaftVoterRequest,
        _: &mut Call,
        book: &ClusterBook,
    ) -> RemoveRaftVoterRequestData {
        RemoveRaftVoterRequestData {
            // A client may not know it.
            cluster_id: (!book.cluster.is_empty()).then(|| string(&book.cluster)),
            voter_id: request.voter.0 as i32,
            voter_directory_id: directories::uuid(request.directory),
            ..Default::default()
        }
    }

    fn read_response(
        data: RemoveRaftVoterResponseData,
        _: &mut Call,
    ) -> Result<RemoveRaftVoterResponse, FrameError> {
        Ok(RemoveRaftVoterResponse { error: error(data.error_code) })
    }

    fn inject(data: &mut RemoveRaftVoterResponseData, error: &InjectedError) {
        inject!(error, data: error_code error_message);
    }

    #[cfg(test)]
    fn samples() -> Vec<(RemoveRaftVoterRequest, RemoveRaftVoterResponse)> {
        use crate::tests::samples::*;
        vec![(
            RemoveRaftVoterRequest { voter: C1, directory: trial_model::units::DirectoryId::of(C1, 0) },
            RemoveRaftVoterResponse { error: None },
        )]
    }
}
