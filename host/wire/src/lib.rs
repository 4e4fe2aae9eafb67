//! Kafka's wire protocol: translates frames into the model's requests and responses, and back.
//!
//! A server decodes a frame with [`read_request`], passes the request to its node, and encodes the node's response with
//! [`write_response`]. A client, or a node that asks another node, encodes with [`write_request`] and decodes with
//! [`read_response`].
//!
//! The model's types leave out some fields of the protocol. Hosts and ports are in the [`ClusterBook`]. What a response
//! repeats from its request is in the [`Call`]. The id and epoch of a fetch session are in the [`FetchSession`]. Record
//! batches are passed on as they are: only their header and CRC are checked.
//!
//! [`refuse`] puts an error into a response in place of the node's answer, for tests of clients.
//!
//! These functions never panic, whatever the frame contains, and allocate only in proportion to its size. The exception
//! is a compressed message set of Kafka 3.9, which is decompressed.

// The APIs: one file each, and the list of them all.
mod api;
mod entry;

// Both sides of a connection.
mod server;
mod client;
mod refusal;
mod versions;
mod vocabulary;

// A client that asks other clusters what they have.
pub mod inventory;

// Authentication.
pub mod sasl;

// ZooKeeper's protocol, and the frames of a cluster on it.
pub mod zookeeper;

// What the APIs share.
mod frame;
mod convert;
mod directories;
mod releases;
mod legacy;
mod call;
mod book;
mod names;
mod topic_ids;
mod session;
mod shares;
mod messages;
mod permissions;
mod security;
mod topics;
mod configs;
mod groups;
mod member_host;
mod offsets;
mod transactions;
mod quorum;
mod quotas;
mod throttle;

#[cfg(test)]
mod tests;

pub use book::{ClusterBook, Endpoint};
pub use call::{Call, Volume};
pub use client::{carrying, read_response, usual_version, write_request, write_request_as};
pub use directories::directory_text;
pub use frame::{FrameError, SIZE_BYTES, client_id};
pub use member_host::note_member_host;
pub use names::TopicNames;
pub use refusal::{NamedParts, Refusal, RequestParts, named_parts, refuse, refuse_answer};
pub use releases::explain_unsupported_version;
pub use server::{ReceivedRequest, RequestReceiver, read_request, read_request_at, write_response};
pub use session::FetchSession;
pub use throttle::new_requester;
pub use topic_ids::{LearnedTopicIds, ListedTopicIds, cluster_id_of, random_cluster_id};
pub use versions::{Listener, SupportedApi, between_nodes, supported};
pub use vocabulary::{Api, KafkaError, UnknownName};
