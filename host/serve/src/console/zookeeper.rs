//! Asks ZooKeeper for the roles in typed commands: its leader, and the controller.

use std::time::Duration;

use tokio::net::TcpStream;
use trial_model::{
    protocol::{Request, Response},
    units::{CorrelationId, NodeId},
    zookeeper::{Operation, ZnodeRead, ZooKeeperRequest, ZooKeeperResponse, Zxid},
};
use trial_wire::{ClusterBook, zookeeper::between_nodes};

use crate::net::{
    duplex::LARGEST_FRAME,
    frames::{self, FrameReader},
};

/// How long a server may take for all answers.
const TIMEOUT: Duration = Duration::from_secs(1);

/// The server that leads.
pub(super) async fn leader(book: &ClusterBook) -> Option<NodeId> {
    for server in book.zookeepers() {
        if let [ZooKeeperResponse::Status(Some(status))] =
            ask(book, server, &[ZooKeeperRequest::Status]).await[..]
            && status.followers.is_some()
        {
            return Some(server);
        }
    }
    None
}

/// The broker that `/controller` names.
pub(super) async fn controller(book: &ClusterBook) -> Option<NodeId> {
    let requests = [
        ZooKeeperRequest::Connect { seen: Zxid(0), timeout: TIMEOUT, session: None },
        ZooKeeperRequest::Call(Operation::Read(ZnodeRead::Data, "/controller".into(), false)),
        ZooKeeperRequest::Call(Operation::Close),
    ];
    for server in book.zookeepers() {
        if let Some(ZooKeeperResponse::Done(answer)) = ask(book, server, &requests).await.get(1) {
            let (_, id) = str::from_utf8(answer.data()?.0).ok()?.split_once("\"brokerid\":")?;
            return id.split([',', '}']).next()?.parse().ok().map(NodeId::broker);
        }
    }
    None
}

/// Sends requests one after the other. Returns the answers that arrive in time.
async fn ask(book: &ClusterBook, server: NodeId, requests: &[ZooKeeperRequest]) -> Vec<ZooKeeperResponse> {
    let mut answers = Vec::new();
    let exchange = async {
        let endpoint = book.endpoints.get(&server)?;
        let mut stream = TcpStream::connect((endpoint.host.as_str(), endpoint.port)).await.ok()?;
        let mut reader = FrameReader::new(LARGEST_FRAME);
        frames::send(&mut stream, &between_nodes::greeting(NodeId::client(0))).await.ok()?;
        for (request, xid) in requests.iter().zip(1..) {
            let frame =
                between_nodes::write_request(CorrelationId(xid), &Request::ZooKeeper(request.clone()))
                    .ok()?;
            frames::send(&mut stream, &frame).await.ok()?;
            if let (_, Response::ZooKeeper(answer)) =
                between_nodes::read_response(&reader.next(&mut stream).await.ok()?).ok()?
            {
                answers.push(answer);
            }
        }
        Some(())
    };
    let _ = tokio::time::timeout(TIMEOUT, exchange).await;
    answers
}
