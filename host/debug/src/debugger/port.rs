//! A real port on 127.0.0.1. Threads read its connections, so a running world needs no system call to look at them.

use std::{
    io::{self, Read, Write},
    net::{Ipv4Addr, Shutdown, TcpListener, TcpStream},
    sync::{
        Arc,
        mpsc::{self, Receiver, SyncSender},
    },
    thread,
};

use crate::console::POLL;

pub struct Port {
    pub number: u16,
    arrivals: Receiver<(Peer, Vec<u8>)>,
}

/// One connection of a debugger.
#[derive(Clone)]
pub struct Peer(Arc<TcpStream>);

impl Port {
    pub fn open(number: u16) -> io::Result<Port> {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, number))?;
        let (number, (sender, arrivals)) = (listener.local_addr()?.port(), mpsc::sync_channel(64));
        thread::spawn(move || {
            for stream in listener.incoming().flatten() {
                let (_, sender) = (stream.set_nodelay(true), sender.clone());
                thread::spawn(move || Peer(Arc::new(stream)).read_all(&sender));
            }
        });
        Ok(Port { number, arrivals })
    }

    /// The next bytes of any connection. They are empty at its end. With `waits`, it blocks for a moment.
    pub fn receive(&self, waits: bool) -> Option<(Peer, Vec<u8>)> {
        if waits { self.arrivals.recv_timeout(POLL).ok() } else { self.arrivals.try_recv().ok() }
    }
}

impl Peer {
    fn read_all(self, to: &SyncSender<(Peer, Vec<u8>)>) {
        let mut part = [0; 1 << 16];
        while let Ok(length @ 1..) = (&*self.0).read(&mut part)
            && to.send((self.clone(), part[..length].to_vec())).is_ok()
        {}
        let _ = to.send((self, Vec::new()));
    }

    /// A failure shows as the end of the connection.
    pub fn send(&self, bytes: &[u8]) {
        let _ = (&*self.0).write_all(bytes);
    }

    pub fn close(&self) {
        let _ = self.0.shutdown(Shutdown::Write);
    }

    /// Whether [`close`](Peer::close) was called. Bytes may still arrive then.
    pub fn is_closed(&self) -> bool {
        (&*self.0).write(&[]).is_err()
    }
}

impl PartialEq for Peer {
    fn eq(&self, other: &Peer) -> bool {
        Arc::ptr_eq(&self.0, &other.0)
    }
}
