//! What a broker on real sockets must be told for its quotas: the client id of a connection, and how long it has
//! worked on them.

use trial_model::{
    command::NodeCommand,
    machine::ConnectionId,
    node::Node,
    protocol::quotas::{QuotaKind, Requester},
    units::UserName,
};
use trial_wire::new_requester;

use crate::faults::interference::SETUP_CLIENT;

/// The client of one connection, as the broker knows it.
#[derive(Debug, Default)]
pub(crate) struct NamedClient(Option<Requester>);

impl NamedClient {
    /// The command that names the sender of a request, unless the broker knows it already. This program's own requests have
    /// no quotas. `user` is the sender's in a secure cluster.
    pub(crate) fn of(
        &mut self,
        connection: ConnectionId,
        frame: &[u8],
        user: Option<&UserName>,
    ) -> Option<NodeCommand> {
        let client = self.0.insert(new_requester(frame, self.0.as_ref())?);
        user.inspect(|user| client.user = user.0.clone());
        (user.is_some() || &*client.client_id != SETUP_CLIENT)
            .then(|| NodeCommand::NameClient(connection, client.clone()))
    }
}

/// Whether a node must be told how long its threads have worked: while its cluster has a `request_percentage`.
pub(crate) fn needs_thread_time(node: &Node) -> bool {
    matches!(node, Node::Broker(it) if it.image().quotas().has(QuotaKind::RequestPercentage))
}
