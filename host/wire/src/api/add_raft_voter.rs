//! AddRaftVoter (API key 80, KIP-853).

use std::ops::RangeInclusive;

use kacrab_protocol::generated::{
    add_raft_voter_request::{AddRaftVoterRequestData, Listener},
    add_raft_voter_response::AddRaftVoterResponseData,
};
use trial_model::{
    protocol::{
        ErrorCode,
        api::{AddRaftVoter, add_raft_voter::*},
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

impl_messages!(AddRaftVoterRequestData, AddRaftVoterResponseData);

impl Codec for AddRaftVoter {
    type Node = Self;
    type RequestData = AddRaftVoterRequestData;
    type ResponseData = AddRaftVoterResponseData;

    const KEY: i16 = 80;
    const BROKERS: Option<RangeInclusive<i16>> = Some(0..=1);
    const CONTROLLERS: Option<RangeInclusive<i16>> = Some(0..=1);

    fn read_request(
        data: AddRaftVoterRequestData,
        call: &mut Call,
        Caller { book, .. }: Caller<'_>,
    ) -> Result<AddRaftVoterRequest, Instead<AddRaftVoterResponseData>> {
        if data.cluster_id.as_ref().is_some_and(|id| id.as_str() != book.cluster) {
            let response = AddRaftVoterResponse {
                error: cluster_denial(call, Operation::Alter).or(Some(ErrorCode::InconsistentClusterId)),
            };
            return Err(Instead::Answer(Self::write_response(&response, call, book)));
        }
        // The listeners are not needed: all nodes know the addresses of all controllers.
        Ok(AddRaftVoterRequest {
            voter: some_node(data.voter_id)?,
            directory: directories::directory(data.voter_directory_id),
            timeout: millis(data.timeout_ms),
            ack_when_committed: data.ack_when_committed,
        })
    }

    fn write_response(
        response: &AddRaftVoterResponse,
        _: &Call,
        _: &ClusterBook,
    ) -> AddRaftVoterResponseData {
        AddRaftVoterResponseData {
            error_code: code(response.error),
            error_message: response.error.map(|error| string(&messages::of_voters(error))),
            ..Default::default()
        }
    }

    fn write_request(
        request: &AddRaftVoterRequest,
        call: &mut Call,
        book: &ClusterBook,
    ) -> AddRaftVoterRequestData {
        let (host, port) = book.endpoint(request.voter);
        AddRaftVoterRequestData {
            // A client may not know it.
            cluster_id: (!book.cluster.is_empty()).then(|| string(&book.cluster)),
            timeout_ms: millis_number(request.timeout),
            voter_id: request.voter.0 as i32,
            voter_directory_id: directories::uuid(request.directory),
            listeners: vec![Listener {
                name: string("CONTROLLER"),
                host: string(host),
                port,
                ..Default::default()
            }],
            ack_when_committed: request.ack_when_committed || call.version == 0,
            ..Default::default()
        }
    }

    fn read_response(
        data: AddRaftVoterResponseData,
        _: &mut Call,
    ) -> Result<AddRaftVoterResponse, FrameError> {
        Ok(AddRaftVoterResponse { error: error(data.error_code) })
    }

    /// A response before the commit since 1 (KIP-1186).
    fn carrying(request: &AddRaftVoterRequest) -> RangeInclusive<i16> {
        super::since(i16::from(!request.ack_when_committed))
    }

    fn inject(data: &mut AddRaftVoterResponseData, error: &InjectedError) {
        inject!(error, data: error_code error_message);
    }

    #[cfg(test)]
    fn samples() -> Vec<(AddRaftVoterRequest, AddRaftVoterResponse)> {
        use crate::tests::samples::*;
        vec![(
            AddRaftVoterRequest {
                voter: C1,
                directory: trial_model::units::DirectoryId::of(C1, 1),
                timeout: MS(500),
                ack_when_committed: false,
            },
            AddRaftVoterResponse { error: None },
        )]
    }
}
