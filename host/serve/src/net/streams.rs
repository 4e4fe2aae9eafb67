//! The two halves of a connection, with or without TLS.
//!
//! In a secure cluster, nodes and clients use the same port. A node asks for the server name [`tls::NODES`], and both sides
//! show the certificate that only the nodes have.

use std::{io, ops::Deref, sync::Arc, time::Duration};

use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt, BufReader};
use tokio_rustls::{LazyConfigAcceptor, TlsConnector};
use trial_model::units::UserName;
use trial_secure::{
    Security,
    rustls::{pki_types::ServerName, server::Acceptor},
    tls,
};
use trial_wire::ClusterBook;

use crate::runtime::{TcpStream, split};

/// rustls asks for 4 KiB at a time. This buffer saves the system calls.
const TLS_BUFFER: usize = 64 << 10;

/// kafka-python drops a response if it reads the end of the connection with it.
const BEFORE_THE_END: Duration = Duration::from_millis(20);
/// How long a refused client has to close its side, and how many bytes it may still send.
const LINGER: (Duration, u64) = (Duration::from_secs(1), 64 << 10);

/// The reading and the writing half.
pub(crate) type Halves<'a> =
    (Box<dyn AsyncRead + Send + Unpin + 'a>, Box<dyn AsyncWrite + Send + Unpin + 'a>);

/// Where the nodes of a cluster are, and what a connection to them must prove.
#[derive(Clone, Debug)]
pub(crate) struct AddressBook {
    pub(crate) book: ClusterBook,
    pub(crate) security: Option<Arc<Security>>,
}

impl Deref for AddressBook {
    type Target = ClusterBook;

    fn deref(&self) -> &ClusterBook {
        &self.book
    }
}

/// The client of a connection, as far as TLS tells.
pub(crate) enum Opener {
    /// A node of this cluster, or this program's own client.
    Node,
    /// A client with this user, which is `ANONYMOUS` without a certificate.
    Client(UserName),
}

/// The halves of a connection without TLS.
pub(crate) fn plain(stream: &mut TcpStream) -> Halves<'_> {
    let (reader, writer) = split(stream);
    (Box::new(reader), Box::new(writer))
}

fn halves<'a>(stream: impl AsyncRead + AsyncWrite + Send + 'a) -> Halves<'a> {
    let (reader, writer) = tokio::io::split(stream);
    (Box::new(reader), Box::new(writer))
}

/// The halves of a connection that this process has opened to a node.
pub(crate) async fn to_node<'a>(stream: &'a mut TcpStream, book: &AddressBook) -> io::Result<Halves<'a>> {
    let (reader, writer) = plain(stream);
    let Some(security) = &book.security else { return Ok((reader, writer)) };
    let name = ServerName::try_from(tls::NODES).map_err(io::Error::other)?;
    let stream = tokio::io::join(BufReader::with_capacity(TLS_BUFFER, reader), writer);
    TlsConnector::from(Arc::clone(&security.for_nodes.1)).connect(name, stream).await.map(halves)
}

/// The halves of a connection to a secure listener. The error says why the client is refused. It is `None` if the client has
/// only left.
pub(crate) async fn accept<'a>(
    stream: &'a mut TcpStream,
    security: &Security,
) -> Result<(Halves<'a>, Opener), Option<String>> {
    let (mut reader, writer) = plain(stream);
    let first = reader.read_u8().await.map_err(|_| None)?;
    let reader = io::Cursor::new([first]).chain(reader);
    let protocol = security.listener.protocol;
    let other_protocol = || {
        Some(format!(
            "it speaks another protocol than the listener. Set security.protocol to {}",
            protocol.name()
        ))
    };
    if first != tls::FIRST_BYTE {
        let opener = Opener::Client(security.user_of(None)?);
        return if protocol.has_tls() {
            Err(other_protocol())
        } else {
            Ok(((Box::new(reader), writer), opener))
        };
    }
    let failed = |error: io::Error| {
        (error.kind() == io::ErrorKind::InvalidData).then(|| format!("TLS fails: {error}"))
    };
    let stream = tokio::io::join(BufReader::with_capacity(TLS_BUFFER, reader), writer);
    let hello = LazyConfigAcceptor::new(Acceptor::default(), stream).await.map_err(failed)?;
    if hello.client_hello().server_name() == Some(tls::NODES) {
        let stream = hello.into_stream(Arc::clone(&security.for_nodes.0)).await.map_err(failed)?;
        return Ok((halves(stream), Opener::Node));
    }
    let stream =
        hello.into_stream(security.for_clients.clone().ok_or_else(other_protocol)?).await.map_err(failed)?;
    let shown =
        stream.get_ref().1.peer_certificates().and_then(<[_]>::first).filter(|_| !protocol.has_sasl());
    let user = security.user_of(shown.map(|it| &it[..]))?;
    Ok((halves(stream), Opener::Client(user)))
}

/// Ends the connection of a refused client. A socket that is closed with unread bytes is reset, and the client could lose
/// the reason.
pub(crate) async fn close(reader: impl AsyncRead + Unpin, mut writer: impl AsyncWrite + Unpin) {
    let drain = async {
        tokio::time::sleep(BEFORE_THE_END).await;
        writer.shutdown().await?;
        tokio::io::copy(&mut reader.take(LINGER.1), &mut tokio::io::sink()).await
    };
    let _ = tokio::time::timeout(LINGER.0, drain).await;
}
