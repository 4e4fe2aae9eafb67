//! The parser, and the server on loopback.

mod bodies;
mod server;
