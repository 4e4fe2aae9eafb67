//! Connections: those that clients and other nodes open to a node, and those that a node opens.

pub mod frames;
pub mod streams;
pub mod authentication;
pub mod view;
pub mod admission;
pub mod refused_clients;
pub mod quotas;
pub mod stopwatch;
pub mod network_threads;
pub mod handlers;
pub mod acceptor;
pub mod connection;
pub mod duplex;
pub mod peer;
