//! What stands around a user's stack: HTTP, a schema registry, input with ids, and the search for those ids.

pub mod http;
mod coding;
pub mod registry;
pub mod ids;
pub mod input;
pub mod client;
pub mod recovery;
pub mod arrivals;
