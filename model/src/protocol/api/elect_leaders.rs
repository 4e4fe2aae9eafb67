//! ElectLeaders, key 43: starts leader elections. KIP-183, KIP-460.

use alloc::{format, string::String, vec::Vec};
use core::time::Duration;

use super::{ElectLeaders, Exchange, Party, Route, needs};
use crate::protocol::{ErrorCode, NamedPartition, admin::AdminCall};

/// The kind of election (KIP-460).
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum ElectionKind {
    /// Elects the preferred replica, if it is in sync.
    Preferred,
    /// Elects any live replica, if no in-sync replica is alive.
    Unclean,
}

/// Starts leader elections.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct ElectLeadersRequest {
    /// The kind of election.
    pub kind: ElectionKind,
    /// The partitions, by topic name; `None` for all.
    pub partitions: Option<Vec<NamedPartition>>,
    /// How long the controller may take.
    pub timeout: Duration,
}

/// One result for each partition.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct ElectLeadersResponse {
    /// An error for the whole request.
    pub error: Option<ErrorCode>,
    /// The results.
    pub partitions: Vec<(NamedPartition, Result<(), ErrorCode>)>,
}

impl Exchange for ElectLeaders {
    type Request = ElectLeadersRequest;
    type Response = ElectLeadersResponse;

    const ROUTES: &'static [Route] =
        &[(Party::Clients, Party::Brokers), (Party::Brokers, Party::Controllers)];

    fn refused(_: &ElectLeadersRequest, error: ErrorCode) -> ElectLeadersResponse {
        ElectLeadersResponse { error: Some(error), partitions: Vec::new() }
    }

    fn refuse(response: &mut ElectLeadersResponse, error: ErrorCode) {
        *response = ElectLeadersResponse { error: Some(error), partitions: Vec::new() };
    }

    fn has(response: &ElectLeadersResponse, error: ErrorCode) -> bool {
        response.error == Some(error)
    }
}

needs! { ElectLeaders: Alter on the cluster }

impl AdminCall for ElectLeaders {
    fn in_words(request: &ElectLeadersRequest) -> String {
        let kind = match request.kind {
            ElectionKind::Preferred => "preferred",
            ElectionKind::Unclean => "unclean",
        };
        match &request.partitions {
            None => format!("elect {kind} leaders"),
            Some(partitions) => format!("elect {kind} leaders of {} partitions", partitions.len()),
        }
    }

    /// The response names no partition if none needed an election.
    fn result(response: &ElectLeadersResponse) -> Result<(), ErrorCode> {
        let failed = response.partitions.iter().find_map(|(_, result)| result.err());
        response.error.or(failed).map_or(Ok(()), Err)
    }
}
