//! What the APIs that create, change and delete topics share.

use kacrab_protocol::{KafkaString, KafkaUuid};
use trial_model::{
    protocol::{ErrorCode, TopicName},
    units::NodeId,
};

use crate::{
    call::{Call, Echo, RefusedTopic},
    convert::*,
    messages,
};

/// The result for an invalid topic. An authorization error, `denied`, takes precedence.
pub(crate) fn refuse(
    name: &KafkaString,
    denied: Option<ErrorCode>,
    error: ErrorCode,
    why: &str,
) -> RefusedTopic {
    let (error, why) = denied.map_or_else(|| (error, why.into()), |it| (it, messages::general(it)));
    RefusedTopic { name: Some(name.clone()), id: KafkaUuid::ZERO, error: error.code(), why }
}

pub(crate) fn refused(call: &Call) -> &[RefusedTopic] {
    match &call.echo {
        Echo::Topics(refused) => refused,
        _ => &[],
    }
}

pub(crate) fn message<T>(
    topic: &TopicName,
    result: &Result<T, ErrorCode>,
    call: &Call,
) -> Option<KafkaString> {
    let error = *result.as_ref().err()?;
    Some(string(&messages::of_topic(topic, error, call.administrative.as_deref())))
}

pub(crate) fn replicas(numbers: &[i32]) -> Result<Vec<NodeId>, (ErrorCode, String)> {
    let replica = |number: &i32| {
        let why = || (ErrorCode::InvalidReplicaAssignment, format!("There is no broker {number}."));
        node(*number).ok_or_else(why)
    };
    numbers.iter().map(replica).collect()
}
