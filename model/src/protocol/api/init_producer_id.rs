//! InitProducerId, key 22: gets a producer id, or a new epoch for one. KIP-98, KIP-360.

use core::{
    hash::{Hash, Hasher},
    time::Duration,
};

use super::{Exchange, InitProducerId, needs};
use crate::{
    protocol::ErrorCode,
    units::{ProducerEpoch, ProducerId, TransactionalId},
};

/// Asks for a producer id and epoch.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct InitProducerIdRequest {
    /// The current id and epoch, to get the next epoch; `None` for a new id. An idempotent producer without
    /// transactions always asks for a new id, because it may raise its epoch itself (KIP-360).
    pub current: Option<(ProducerId, ProducerEpoch)>,
    /// The transactional id, and `transaction.timeout.ms`; `None` for a producer without transactions.
    pub transactional: Option<(TransactionalId, Duration)>,
}

/// Without a transactional id, only the other field is hashed: a run without transactions keeps its digest.
impl Hash for InitProducerIdRequest {
    fn hash<H: Hasher>(&self, state: &mut H) {
        let InitProducerIdRequest { current, transactional } = self;
        current.hash(state);
        if let Some(transactional) = transactional {
            transactional.hash(state);
        }
    }
}

/// The response to InitProducerId.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct InitProducerIdResponse {
    /// The producer id and epoch, or the error.
    pub result: Result<(ProducerId, ProducerEpoch), ErrorCode>,
}

impl Exchange for InitProducerId {
    type Request = InitProducerIdRequest;
    type Response = InitProducerIdResponse;

    fn refused(_: &InitProducerIdRequest, error: ErrorCode) -> InitProducerIdResponse {
        InitProducerIdResponse { result: Err(error) }
    }
}

needs! {
    InitProducerId(request, rights)
    whole match &request.transactional {
        Some((id, _)) => rights.transactional_id(Write, id),
        None if rights.may_write_some_topic() => Ok(()),
        None => rights.cluster(IdempotentWrite),
    };
}
