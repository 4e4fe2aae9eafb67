//! What a broker on real sockets must be told for its quotas: the client id of a connection, and how long it has
//! worked on them.

use tokio::time::Instant;
use trial_model::{
    command::NodeCommand,
    machine::{ConnectionId, Input},
    node::Node,
    protocol::quotas::{QuotaKind, Requester},
};
use trial_wire::new_requester;

use crate::faults::interference::SETUP_CLIENT;

/// The client of one connection, as the broker knows it.
#[derive(Debug, Default)]
pub(crate) struct NamedClient(Option<Requester>);

impl NamedClient {
    /// The command that names the sender of a request, unless the broker knows it already. This program's own requests have
    /// no quotas.
    pub(crate) fn of(&mut self, connection: ConnectionId, frame: &[u8]) -> Option<NodeCommand> {
        let client = self.0.insert(new_requester(frame, self.0.as_ref())?);
        (&*client.client_id != SETUP_CLIENT).then(|| NodeCommand::NameClient(connection, client.clone()))
    }
}

/// Measures the steps in which a broker handles requests, while its cluster has a `request_percentage`.
#[derive(Debug, Default)]
pub(crate) struct HandlerTime {
    is_needed: bool,
    began: Option<(ConnectionId, Instant)>,
}

impl HandlerTime {
    /// The node begins a step.
    pub(crate) fn step_begins(&mut self, input: &Input) {
        if let (true, Input::Request { connection, .. }) = (self.is_needed, input) {
            self.began = Some((*connection, Instant::now()));
        }
    }

    /// The step has ended. Returns the command that tells the broker its time.
    pub(crate) fn step_ended(&mut self, node: &Node) -> Option<NodeCommand> {
        self.is_needed =
            matches!(node, Node::Broker(it) if it.image().quotas().has(QuotaKind::RequestPercentage));
        self.began.take().map(|(connection, began)| NodeCommand::Worked(connection, began.elapsed()))
    }
}
