//! What producers, consumers and the admin client share.
//!
//! `cluster_view` knows the brokers and the leaders, `in_flight` has the connections and the requests without
//! a response, `backoff` computes the waiting time after a failure, and `pattern` matches topic names with
//! regular expressions. `background` is the thread beside the application's.

pub mod background;
pub mod backoff;
pub mod in_flight;
pub mod pattern;
pub mod cluster_view;
pub mod invariants;
#[cfg(test)]
pub(crate) mod scripted;

use crate::protocol::ErrorCode;
pub use crate::{
    command::{ApplicationBehaviour, CommitTiming, NewRecord, NodeCommand, TopicSubscription},
    protocol::NamedPartition,
};

/// True if an error means that the client's metadata is wrong. Kafka: `InvalidMetadataException`.
pub fn is_invalid_metadata(error: ErrorCode) -> bool {
    matches!(
        error,
        ErrorCode::UnknownTopicOrPartition
            | ErrorCode::UnknownTopicId
            | ErrorCode::InconsistentTopicId
            | ErrorCode::LeaderNotAvailable
            | ErrorCode::NotLeaderOrFollower
            | ErrorCode::ReplicaNotAvailable
            | ErrorCode::KafkaStorageError
            | ErrorCode::FencedLeaderEpoch
            | ErrorCode::UnknownLeaderEpoch
            | ErrorCode::NetworkException
    )
}
