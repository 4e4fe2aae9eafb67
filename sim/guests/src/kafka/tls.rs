//! TLS on the sockets of one server. It ends at the server's machine, so faults and checks still see the frames.
//!
//! Each of two servers has its handshake with Trial. A [`HELLO`] in each direction makes it wait for the network and the peer.

use std::collections::BTreeMap;

use trial_model::{
    command::NodeCommand,
    machine::Input,
    security::{AuthFailure, Certificate, ClientAuth, Credentials},
    time::{Instant, Timestamp},
    units::NodeId,
};
use trial_programs::{SocketId, Sockets};
use trial_secure::tunnel::Tunnel;
use trial_world::{NodeIndex, World};

use super::Cluster;

/// An empty frame. It stands for the ClientHello or the ServerHello.
pub const HELLO: &[u8] = &[0; 4];

/// The credentials of each server's process, and its wall clock at the simulation's time zero.
#[derive(Default)]
pub struct ServerCredentials(BTreeMap<NodeId, (Credentials, i64)>);

fn millis(now: Instant) -> i64 {
    (now.0 / 1_000_000) as i64
}

impl ServerCredentials {
    pub fn certificate(&self, server: NodeId) -> Option<&Certificate> {
        self.0.get(&server).map(|it| &it.0.certificate)
    }

    /// Why `verifier` rejects a certificate.
    pub fn rejection(
        &self,
        verifier: NodeId,
        shown: &Certificate,
        of_server: bool,
        now: Instant,
    ) -> Option<AuthFailure> {
        let (own, zero) = self.0.get(&verifier)?;
        let clock = Timestamp(zero.saturating_add(millis(now)));
        let fault = shown.fault(&own.trusts, clock)?;
        Some(AuthFailure::Certificate { of_server, shown: shown.clone(), fault, clock })
    }

    /// Why a handshake between two servers fails.
    fn failure(&self, from: NodeId, to: NodeId, auth: ClientAuth, now: Instant) -> Option<AuthFailure> {
        let shown = self.certificate(from).filter(|_| auth != ClientAuth::None);
        self.rejection(from, self.certificate(to)?, true, now)
            .or_else(|| self.rejection(to, shown?, false, now))
    }
}

impl Cluster {
    /// Follows the credentials and the clock of a server that takes an input.
    pub(super) fn track_credentials(&mut self, world: &World, index: NodeIndex, input: &Input) -> Option<()> {
        world.slots[index].security.as_ref()?;
        let node = world.slots[index].id;
        for role in world.combined.all_roles(&[node]) {
            let slot = &world.slots[world.index_of(role)];
            let on_disk = &slot.security.as_ref()?.credentials;
            let known = &mut self.shared.credentials.0;
            let (own, zero) = known.entry(role).or_insert_with(|| (on_disk.clone(), 0));
            *zero = slot.clock.now(world.now()).wall.0.saturating_sub(millis(world.now()));
            match input {
                Input::Start => own.clone_from(on_disk),
                Input::Told(command) if role == node => {
                    if let NodeCommand::ChangeCredentials(change) = &**command {
                        own.apply(change);
                    }
                }
                _ => {}
            }
        }
        Some(())
    }
}

/// The sockets that have TLS. The bytes of all others pass as they are.
#[derive(Default)]
pub struct TlsSockets(BTreeMap<SocketId, TlsSocket>);

#[derive(Default)]
struct TlsSocket {
    /// `None` until the peer's hello arrives.
    tunnel: Option<Tunnel>,
    /// What the server has sent until then.
    held: Vec<u8>,
    auth: ClientAuth,
    owes_hello: bool,
    /// How the handshake is to end.
    failure: Option<AuthFailure>,
}

/// What a server has sent.
pub enum Decrypted {
    Plain(Vec<u8>),
    /// Its first bytes for another server.
    Hello,
    /// The end of a handshake that has failed.
    Failed(AuthFailure),
}

impl TlsSockets {
    /// A socket belongs to a connection between two servers. `tls` is that of the listener.
    pub(crate) fn await_hello(&mut self, socket: SocketId, tls: Option<ClientAuth>) {
        self.0.extend(tls.map(|auth| (socket, TlsSocket { auth, owes_hello: true, ..TlsSocket::default() })));
    }

    pub(crate) fn awaits_hello(&self, socket: SocketId) -> bool {
        self.0.get(&socket).is_some_and(|it| it.tunnel.is_none())
    }

    /// The peer's hello has arrived at `own`, which is the client or the server of the connection.
    pub(crate) fn take_hello(
        &mut self,
        socket: SocketId,
        own: NodeId,
        [client, server]: [NodeId; 2],
        credentials: &ServerCredentials,
        now: Instant,
        sockets: &mut Sockets,
    ) -> Result<(), String> {
        let Some(it) = self.0.get_mut(&socket) else { return Ok(()) };
        it.failure = credentials.failure(client, server, it.auth, now);
        let tunnel = match own == client {
            true => Tunnel::as_server(&server.to_string(), it.auth, it.failure.as_ref())?,
            false => Tunnel::as_client(&client.to_string(), it.failure.as_ref())?,
        };
        it.tunnel.insert(tunnel).decrypt(&it.held);
        self.write(socket, &[], sockets);
        Ok(())
    }

    /// Begins the handshake of a built-in client, with the next write.
    pub fn begin(
        &mut self,
        socket: SocketId,
        user: &str,
        failure: Option<AuthFailure>,
    ) -> Result<(), String> {
        let tunnel = Some(Tunnel::as_client(user, failure.as_ref())?);
        self.0.insert(socket, TlsSocket { tunnel, failure, ..TlsSocket::default() });
        Ok(())
    }

    /// Gives the server plain text.
    pub fn write(&mut self, socket: SocketId, plain: &[u8], sockets: &mut Sockets) {
        let encrypted = self.0.get_mut(&socket).and_then(|it| Some(it.tunnel.as_mut()?.encrypt(plain)));
        let bytes = encrypted.as_deref().unwrap_or(plain);
        if !bytes.is_empty() {
            sockets.receive(socket, bytes);
        }
    }

    /// Takes bytes of the server, and continues its handshake.
    pub fn read(&mut self, socket: SocketId, bytes: Vec<u8>, sockets: &mut Sockets) -> Decrypted {
        let Some(it) = self.0.get_mut(&socket) else { return Decrypted::Plain(bytes) };
        let plain = match &mut it.tunnel {
            Some(tunnel) => tunnel.decrypt(&bytes),
            None => {
                it.held.extend(bytes);
                None
            }
        };
        let read = match (std::mem::take(&mut it.owes_hello), plain) {
            (true, _) => Decrypted::Hello,
            (false, Some(plain)) => Decrypted::Plain(plain),
            (false, None) => it.failure.take().map_or(Decrypted::Plain(Vec::new()), Decrypted::Failed),
        };
        self.write(socket, &[], sockets);
        read
    }

    pub fn forget(&mut self, socket: SocketId) {
        self.0.remove(&socket);
    }
}
