//! What an operator mends once faults are over, because Kafka does not.
//!
//! A broker whose log directory has failed is restarted, as soon as the cluster has dealt with the failure. A node that is
//! too old for the features of the cluster gets the newest version.

use std::time::Duration;

use trial_model::{
    command::NodeCommand,
    config::Release,
    event::Event,
    units::{NodeId, NodeSet},
};

use super::{Control, view::ClusterView};
use crate::judge::mirror::{Directories, Versions};

/// What the operator knows, and has done.
#[derive(Default)]
pub(super) struct Repairs {
    directories: Directories,
    versions: Versions,
    /// The nodes whose next process will be in order.
    restarting: NodeSet,
}

impl Repairs {
    #[inline]
    pub(super) fn observe(&mut self, node: NodeId, event: &Event) {
        self.directories.apply(node, event);
        self.versions.apply(node, event);
    }

    pub(super) fn started(&mut self, node: NodeId) {
        self.directories.stopped(node);
        self.versions.started(node);
        self.restarting.remove(node);
    }

    /// Whether a node has yet to be mended.
    pub(super) fn are_open(&self) -> bool {
        !self.restarting.is_empty() || self.directories.with_failure().next().is_some()
    }

    /// What the operator does now.
    pub(super) fn due(&mut self, view: &ClusterView) -> Vec<Control> {
        let mut controls = Vec::new();
        for (node, ..) in self.versions.too_old() {
            if self.restarting.insert(node) {
                controls.push(Control::Upgrade { node, to: Release::NEWEST, down: Duration::ZERO });
            }
        }
        for node in self.directories.with_failure() {
            let is_ready = self.directories.troubles(node, |id| view.partition(id)).is_empty();
            if is_ready && self.restarting.insert(node) {
                controls.push(Control::Tell(node, NodeCommand::Shutdown));
            }
        }
        controls
    }
}
