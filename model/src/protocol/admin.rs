//! The requests that an admin client makes for an operator.
//!
//! The file of each API says how its request reads in words, which broker must answer it, and how it ended. To let admin
//! clients use another API, implement [`AdminCall`] in its file, and add it to the list at the end.

use alloc::{boxed::Box, string::String, vec, vec::Vec};
use core::time::Duration;

use super::{
    ErrorCode, NamedPartition,
    api::{self, ApiKey, Exchange, Request, Response},
    procedure::Procedure,
};
use crate::units::{GroupId, NodeId};

/// `request.timeout.ms` of an admin client, which is also how long the servers may take for a change.
pub const REQUEST_TIMEOUT: Duration = Duration::from_secs(30);

/// The broker that must answer a request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum AnsweredBy {
    /// Any broker. Brokers forward changes of the cluster to the active controller.
    AnyBroker,
    /// This broker.
    Broker(NodeId),
    /// The leader of this partition.
    Leader(NamedPartition),
    /// The coordinator of this group.
    Coordinator(GroupId),
}

/// An API that operators use. Its file implements this beside [`Exchange`].
pub trait AdminCall: Exchange {
    /// What the request asks for, as events name it: `create topic orders`.
    fn in_words(request: &Self::Request) -> String;

    /// The broker that must answer.
    fn answered_by(_: &Self::Request) -> AnsweredBy {
        AnsweredBy::AnyBroker
    }

    /// How the request ended as a whole.
    fn result(response: &Self::Response) -> Result<(), ErrorCode>;

    /// How the request ended. If it asks for several things that can fail alone, each of them has its result, together
    /// with a request for just this thing.
    fn results(
        request: Self::Request,
        response: &Self::Response,
    ) -> Vec<(Self::Request, Result<(), ErrorCode>)> {
        vec![(request, Self::result(response))]
    }

    /// Adds what `other` asks for to a request. Both are from [`results`](AdminCall::results).
    fn add(_request: &mut Self::Request, _other: Self::Request) {}
}

/// The first error among the results for the parts of a request. A response without any result is an error, too.
pub(super) fn first_error(results: impl IntoIterator<Item = Option<ErrorCode>>) -> Result<(), ErrorCode> {
    let mut results = results.into_iter().peekable();
    if results.peek().is_none() {
        return Err(ErrorCode::UnknownServerError);
    }
    results.flatten().next().map_or(Ok(()), Err)
}

macro_rules! admin_requests {
    ($($name:ident,)*) => {
        /// A request that operators make. Trace digests contain the API's key.
        #[derive(Clone, Debug, PartialEq, Eq, Hash)]
        #[repr(i16)]
        pub enum AdminRequest {
            $(#[doc = concat!("[`", stringify!($name), "`](ApiKey::", stringify!($name), ").")]
            $name(<api::$name as Exchange>::Request) = ApiKey::$name as i16,)*
            /// Work that takes several requests, one after the other.
            Procedure(Box<Procedure>) = -1,
        }

        impl AdminRequest {
            /// The request as brokers get it. Of a procedure, the first one.
            pub fn to_request(&self) -> Request {
                match self { $(AdminRequest::$name(it) => Request::$name(it.clone()),)* AdminRequest::Procedure(it) => it.first_request() }
            }

            /// See [`AdminCall::in_words`].
            pub fn in_words(&self) -> String {
                match self { $(AdminRequest::$name(it) => api::$name::in_words(it),)* AdminRequest::Procedure(it) => it.in_words() }
            }

            /// See [`AdminCall::answered_by`].
            pub fn answered_by(&self) -> AnsweredBy {
                match self { $(AdminRequest::$name(it) => api::$name::answered_by(it),)* AdminRequest::Procedure(_) => AnsweredBy::AnyBroker }
            }

            /// See [`AdminCall::results`].
            pub fn results(self, response: &Response) -> Vec<(AdminRequest, Result<(), ErrorCode>)> {
                match (self, response) {
                    $((AdminRequest::$name(it), Response::$name(response)) => {
                        let results = api::$name::results(it, response).into_iter();
                        results.map(|(part, result)| (AdminRequest::$name(part), result)).collect()
                    })*
                    (request, _) => vec![(request, Err(ErrorCode::UnknownServerError))],
                }
            }

            /// See [`AdminCall::add`].
            pub fn add(&mut self, other: AdminRequest) {
                match (self, other) {
                    $((AdminRequest::$name(it), AdminRequest::$name(other)) => api::$name::add(it, other),)*
                    _ => {}
                }
            }
        }
    };
}

admin_requests! {
    CreateTopics,
    DeleteTopics,
    DeleteRecords,
    CreatePartitions,
    DeleteGroups,
    ElectLeaders,
    IncrementalAlterConfigs,
    AlterPartitionReassignments,
    OffsetDelete,
    UpdateFeatures,
    AlterClientQuotas,
    DescribeTopicPartitions,
    UnregisterBroker,
    CreateAcls,
    DeleteAcls,
    AlterUserScramCredentials,
}
