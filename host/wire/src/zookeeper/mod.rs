//! The protocols of a cluster on ZooKeeper.
//!
//! - [`ClientSession`]: ZooKeeper's protocol for clients, as a server speaks it.
//! - [`Word`]: its four-letter words.
//! - [`between_nodes`]: what Trial's own nodes send each other there.

pub mod between_nodes;
mod identities;
mod jute;
mod requests;
mod session;
mod words;

pub use self::{
    session::{ClientSession, LARGEST_REQUEST, Received},
    words::Word,
};
