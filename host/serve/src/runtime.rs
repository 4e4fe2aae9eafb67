//! The sockets, task sets and disks of this machine. With the feature `madsim`, `simulated/runtime.rs` takes their place.

pub(crate) use tokio::{
    net::{TcpListener, TcpStream},
    task::JoinSet,
};

pub(crate) use crate::files::disk::FileDisk as NodeDisk;

/// The reading and the writing half of a connection.
pub(crate) fn split(
    stream: &mut TcpStream,
) -> (tokio::net::tcp::ReadHalf<'_>, tokio::net::tcp::WriteHalf<'_>) {
    stream.split()
}
