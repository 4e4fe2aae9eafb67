//! The monitors of `servers_do_their_duties` for controllers, the metadata quorum and ZooKeeper's servers.

mod image;
mod kraft_controller;
mod quorum_member;
mod quorum_server;
mod zookeeper_controller;
mod zookeeper_election;
mod zookeeper_tree;

use trial_model::node::Role;

use self::{
    image::RebuiltImage, kraft_controller::KraftController, quorum_member::QuorumMember,
    quorum_server::QuorumServer, zookeeper_controller::ZooKeeperController, zookeeper_election::Election,
    zookeeper_tree::Znodes,
};
use super::{Breach, Finding, Inspect, Process, Rest};

/// Adds the monitors of a server's role to `others`.
pub(crate) fn with_control_plane(process: Process<'_>, others: impl Inspect + 'static) -> Box<dyn Inspect> {
    let image = RebuiltImage::default();
    match process.role {
        Role::ZooKeeper(_) => Box::new((others, (Election::among(process.voters), Znodes::default()))),
        _ if process.has_threads => Box::new((others, image)),
        Role::Controller(it) => {
            let quorum = (QuorumMember::new(it.into()), QuorumServer::new(it.into()));
            Box::new(((others, quorum), (KraftController::default(), image)))
        }
        Role::Broker(it) => Box::new((others, QuorumMember::new(it.into()))),
        _ => Box::new((others, (ZooKeeperController::default(), image))),
    }
}

#[inline]
fn demand(holds: bool, duty: &'static str, but: &str) -> Result<(), Breach> {
    if holds { Ok(()) } else { Err(Breach::new(Finding::DutyUndone, "does not", duty, but)) }
}
