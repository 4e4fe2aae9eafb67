//! Initialize-, Read-, Write- and DeleteShareGroupState and ReadShareGroupStateSummary, keys 83 to 87: what brokers ask of
//! share coordinators. All five have messages of the same form.

use alloc::vec::Vec;

use super::{
    DeleteShareGroupState, Exchange, InitializeShareGroupState, Party, ReadShareGroupState,
    ReadShareGroupStateSummary, Request, Response, Route, WriteShareGroupState, needs,
};
use crate::{
    protocol::{ErrorCode, share::ShareState},
    units::{GroupId, TopicPartition},
};

/// A request about the state of partitions in a group.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct ShareStateRequest {
    /// The group.
    pub group: GroupId,
    /// The partitions, each with the fields that the API has.
    pub partitions: Vec<(TopicPartition, ShareState)>,
}

/// One result for each partition, in order.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct ShareStateResponse {
    /// The partitions, each with the fields that the API has.
    pub partitions: Vec<(TopicPartition, Result<ShareState, ErrorCode>)>,
}

impl ShareStateRequest {
    /// The response if all partitions fail with `error`.
    pub fn refused(&self, error: ErrorCode) -> ShareStateResponse {
        ShareStateResponse { partitions: self.partitions.iter().map(|(it, _)| (*it, Err(error))).collect() }
    }
}

macro_rules! calls {
    ($($(#[$doc:meta])* $call:ident = $api:ident,)*) => {
        /// One of the five APIs.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
        pub enum ShareStateCall { $($(#[$doc])* $call,)* }

        impl ShareStateCall {
            /// A request of this API.
            pub fn request(self, request: ShareStateRequest) -> Request {
                match self { $(Self::$call => Request::$api(request),)* }
            }

            /// A response of this API.
            pub fn response(self, response: ShareStateResponse) -> Response {
                match self { $(Self::$call => Response::$api(response),)* }
            }

            /// The API and the content of a request, if it is one of the five.
            pub fn of_request(request: Request) -> Option<(ShareStateCall, ShareStateRequest)> {
                match request { $(Request::$api(it) => Some((Self::$call, it)),)* _ => None }
            }

            /// The same for a response.
            pub fn of_response(response: Response) -> Option<(ShareStateCall, ShareStateResponse)> {
                match response { $(Response::$api(it) => Some((Self::$call, it)),)* _ => None }
            }
        }

        $(impl Exchange for $api {
            type Request = ShareStateRequest;
            type Response = ShareStateResponse;

            const ROUTES: &'static [Route] = &[(Party::Brokers, Party::Brokers)];

            fn refused(request: &ShareStateRequest, error: ErrorCode) -> ShareStateResponse {
                request.refused(error)
            }
        }

        needs! { $api: ClusterAction on the cluster })*
    };
}

calls! {
    /// Replaces the state by a state epoch and a start.
    Initialize = InitializeShareGroupState,
    /// Returns the state, and fences the leaders before this one.
    Read = ReadShareGroupState,
    /// Adds a start and batches to the state.
    Write = WriteShareGroupState,
    /// Deletes the state.
    Delete = DeleteShareGroupState,
    /// Returns the state without its batches.
    Summarize = ReadShareGroupStateSummary,
}
