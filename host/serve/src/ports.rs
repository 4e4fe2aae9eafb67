//! Opens and reserves the ports of nodes on this machine.

use std::{
    collections::BTreeMap,
    io,
    net::{TcpListener, ToSocketAddrs},
};

use tokio::net::TcpSocket;
use trial_model::units::NodeId;
use trial_wire::{ClusterBook, Endpoint};

use crate::{files::home::StartError, layout::Layout};

impl Layout {
    /// Opens the port of every node. Returns the listeners and all addresses.
    ///
    /// Fails if a port is in use.
    pub(crate) fn bind(&self) -> Result<(BTreeMap<NodeId, TcpListener>, ClusterBook), StartError> {
        let mut listeners = BTreeMap::new();
        let mut endpoints = BTreeMap::new();
        for (node, nth) in self.nodes().zip(0u16..) {
            let port = match self.port {
                0 => 0,
                first => first.checked_add(nth).ok_or(StartError::Port)?,
            };
            let listener = bind(&self.host, port)?;
            let port =
                listener.local_addr().map_err(|error| StartError::bind(&self.host, port, error))?.port();
            endpoints.insert(node, Endpoint { host: self.host.clone(), port });
            listeners.insert(node, listener);
        }
        Ok((listeners, self.book_of(endpoints)))
    }
}

/// Opens a port.
pub(crate) fn bind(host: &str, port: u16) -> Result<TcpListener, StartError> {
    let bind = || -> io::Result<TcpListener> {
        let listener = TcpListener::bind((host, port))?;
        listener.set_nonblocking(true)?;
        Ok(listener)
    };
    bind().map_err(|error| StartError::bind(host, port, error))
}

/// Opens a port that this process has just closed, and waits up to a second for it. A child process that another thread
/// is starting has a copy of the old listener for a moment.
pub(crate) fn bind_again(host: &str, port: u16) -> Result<TcpListener, StartError> {
    for _ in 0..100 {
        if let Ok(listener) = bind(host, port) {
            return Ok(listener);
        }
        std::thread::sleep(std::time::Duration::from_millis(10));
    }
    bind(host, port)
}

/// Reserves a port without listening, so that connections to it are refused. The system does not give a reserved port
/// to other processes that ask for any free port.
pub(crate) fn reserve(host: &str, port: u16) -> io::Result<TcpSocket> {
    let address = (host, port).to_socket_addrs()?.next().ok_or(io::ErrorKind::AddrNotAvailable)?;
    let socket = if address.is_ipv4() { TcpSocket::new_v4()? } else { TcpSocket::new_v6()? };
    // As for a listener, old connections in TIME_WAIT must not block the port.
    socket.set_reuseaddr(true)?;
    socket.bind(address)?;
    Ok(socket)
}

/// Listens on a reserved port.
pub(crate) fn listen(reserved: TcpSocket) -> io::Result<TcpListener> {
    const BACKLOG: u32 = 128;
    reserved.listen(BACKLOG)?.into_std()
}

#[cfg(test)]
mod tests {
    use tokio::net::TcpStream;

    use super::*;

    #[test]
    fn a_restart_waits_for_the_last_copy_of_its_listener() -> io::Result<()> {
        let copy = std::net::TcpListener::bind("127.0.0.1:0")?;
        let port = copy.local_addr()?.port();
        std::thread::spawn(move || {
            std::thread::sleep(std::time::Duration::from_millis(50));
            drop(copy);
        });
        assert!(super::bind_again("127.0.0.1", port).is_ok());
        Ok(())
    }

    #[tokio::test]
    async fn a_reserved_port_refuses_connections_and_other_processes() -> io::Result<()> {
        let address = reserve("127.0.0.1", 0)?.local_addr()?;
        let reserved = reserve("127.0.0.1", address.port())?;
        let refused = TcpStream::connect(address).await.err().map(|error| error.kind());
        assert_eq!(refused, Some(io::ErrorKind::ConnectionRefused));
        let another = TcpSocket::new_v4()?.bind(address).err().map(|error| error.kind());
        assert_eq!(another, Some(io::ErrorKind::AddrInUse));
        let listener = listen(reserved)?;
        TcpStream::connect(address).await?;
        assert_eq!(listener.local_addr()?, address);
        Ok(())
    }
}
